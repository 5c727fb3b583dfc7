#define _GNU_SOURCE
#include "CLinux.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// The base name or path a /proc link points at, without the mark of a deleted file. 0 when it cannot be read.
static int read_link(pid_t pid, const char *name, char *out, size_t size) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    ssize_t length = readlink(path, out, size - 1);
    if (length <= 0) return 0;
    out[length] = '\0';
    static const char deleted[] = " (deleted)";
    size_t suffix = sizeof deleted - 1;
    if ((size_t)length > suffix && strcmp(out + length - suffix, deleted) == 0) out[length - suffix] = '\0';
    return 1;
}

// The kernel's PF_EXITING and PF_SIGNALED.
enum { ENDING_FLAGS = 0x4 | 0x400 };

typedef struct {
    char state;
    pid_t parent;
    unsigned flags;
    unsigned long pending;  // signals of the main thread; a SIGKILL shows in every thread
} process_stat;

// The name in parentheses may contain anything, hence strrchr.
static int read_stat(pid_t pid, process_stat *found) {
    char path[64], text[1024];
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    ssize_t size = read(fd, text, sizeof text - 1);
    close(fd);
    if (size <= 0) return 0;
    text[size] = '\0';
    const char *end = strrchr(text, ')');
    int length = 0;
    if (end == NULL || sscanf(end + 1, " %c %d %*d %*d %*d %*d %u%n", &found->state, &found->parent, &found->flags, &length) != 3) return 0;
    // From field 9, the flags, to field 31.
    const char *field = end + 1 + length;
    for (int number = 10; number < 31 && field != NULL; number++) field = strchr(field + 1, ' ');
    found->pending = field == NULL ? 0 : strtoul(field, NULL, 10);
    return 1;
}

static int has_kill_pending(const process_stat *found) { return (found->pending >> (SIGKILL - 1)) & 1; }

static int has_executable(pid_t pid, const pgb_sweep_request *request) {
    char path[PATH_MAX];
    if (!read_link(pid, "exe", path, sizeof path)) return 0;
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    return strcmp(name, "postgres") == 0 || (request->program != NULL && strcmp(name, request->program) == 0);
}

// A process with SIGSTOP pending runs none of its own code any more, even if it waits for a disk or a processor before it stops.
static int has_stop_pending(pid_t pid) {
    char path[64], line[256];
    snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
    FILE *file = fopen(path, "re");
    if (file == NULL) return 0;
    unsigned long long pending = 0;
    while (fgets(line, sizeof line, file) != NULL && sscanf(line, "ShdPnd: %llx", &pending) != 1) continue;
    fclose(file);
    return (pending >> (SIGSTOP - 1)) & 1;
}

// In this order, because a process that takes the signal between the two readings must count as stopped. One that is exiting takes no
// signal, and may need long to give its memory back, but it never returns to its own code.
static int is_stopped(pid_t pid) {
    process_stat found;
    return has_stop_pending(pid) || !read_stat(pid, &found) || found.state == 'T' || (found.flags & ENDING_FLAGS) != 0;
}

static int belongs(pid_t pid, const pgb_sweep_request *request, process_stat *found) {
    if (!read_stat(pid, found) || found->state == 'Z' || found->state == 'X') return 0;
    if (pid == request->postmaster) return 1;
    if (request->postmaster > 0 && found->parent == request->postmaster) return 1;
    if (!has_executable(pid, request)) return 0;
    if (request->reaper > 0 && found->parent == request->reaper) return 1;
    char directory[PATH_MAX];
    return read_link(pid, "cwd", directory, sizeof directory) && strcmp(directory, request->data_directory) == 0;
}

// The process is looked at again behind its pidfd, so that a number used anew is never hit.
static void signal_if_ours(pid_t pid, const pgb_sweep_request *request) {
    process_stat found;
    int pidfd = pgb_pidfd_open(pid);
    if (pidfd < 0) {
        if (errno != ESRCH && belongs(pid, request, &found)) kill(pid, request->signal);
        return;
    }
    if (belongs(pid, request, &found)) pgb_pidfd_signal(pidfd, request->signal);
    close(pidfd);
}

// Children of the postmaster first: by far the quickest way to most processes.
static void signal_children(const pgb_sweep_request *request) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)request->postmaster, (int)request->postmaster);
    FILE *file = fopen(path, "re");
    if (file == NULL) return;
    int pid;
    while (fscanf(file, "%d", &pid) == 1) signal_if_ours(pid, request);
    fclose(file);
}

int pgb_sweep(pgb_sweep_request *request) {
    process_stat found;
    if (request->witness > 0 && belongs(request->witness, request, &found)) return 1;
    request->witness = 0;
    int suspends = request->signal == SIGSTOP;
    if (request->postmaster > 0 && request->signal != 0 && !suspends) signal_children(request);
    DIR *processes = opendir("/proc");
    if (processes == NULL) return -1;
    pid_t self = getpid();
    int count = 0, are_dying = request->signal == SIGKILL;
    pid_t last = 0;
    for (struct dirent *entry; (entry = readdir(processes)) != NULL;) {
        if (entry->d_name[0] < '0' || entry->d_name[0] > '9') continue;
        pid_t pid = (pid_t)atoi(entry->d_name);
        if (pid == self || !belongs(pid, request, &found) || (suspends && is_stopped(pid))) continue;
        count++;
        last = pid;
        if (has_kill_pending(&found)) continue;
        if ((found.flags & ENDING_FLAGS) == 0) are_dying = 0;
        if (request->signal != 0) signal_if_ours(pid, request);
    }
    closedir(processes);
    if (are_dying) request->witness = last;
    return count;
}
