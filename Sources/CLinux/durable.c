// Files that survive a power loss, or are not there at all. An interrupted call is repeated; only close never is, since Linux
// lets go of the descriptor all the same.
#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int open_again(const char *path, int flags, mode_t mode) {
    int fd;
    do fd = open(path, flags | O_CLOEXEC, mode);
    while (fd < 0 && errno == EINTR);
    return fd;
}

static int flush(int fd) {
    int result;
    do result = fsync(fd);
    while (result != 0 && errno == EINTR);
    return result;
}

// Removes a file that is of no use and returns -1 with the errno of what went wrong before.
static int give_up(const char *path) {
    int saved = errno;
    unlink(path);
    errno = saved;
    return -1;
}

// The directory that `path` is in, as text in `parent`.
static int parent_of(const char *path, char parent[PATH_MAX]) {
    if (strlen(path) >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return -1;
    }
    strcpy(parent, path);
    char *slash = strrchr(parent, '/');
    if (slash == NULL) strcpy(parent, ".");
    else slash[slash == parent ? 1 : 0] = '\0';
    return 0;
}

// What root writes belongs to the owner of its directory, so that the service user can read and remove it.
static void give_to_owner(const char *path, int fd) {
    char parent[PATH_MAX];
    struct stat status;
    if (geteuid() != 0 || parent_of(path, parent) != 0 || stat(parent, &status) != 0 || status.st_uid == 0) return;
    // A file system without owners refuses, and then there is nothing to give.
    if (fchown(fd, status.st_uid, status.st_gid) != 0) return;
}

int pgb_create_file(const char *path, mode_t mode) {
    int fd = open_again(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, mode);
    if (fd < 0) return -1;
    give_to_owner(path, fd);
    if (fchmod(fd, mode) == 0) return fd;
    int saved = errno;
    close(fd);
    errno = saved;
    return give_up(path);
}

int pgb_write_all(int fd, const void *bytes, size_t count) {
    const char *rest = bytes;
    while (count > 0) {
        ssize_t written = write(fd, rest, count);
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) return -1;
        rest += written;
        count -= (size_t)written;
    }
    return 0;
}

static int close_durably(int fd) {
    int result = flush(fd), saved = errno;
    // A network file system may tell of a failed write only now.
    if (close(fd) != 0 && errno != EINTR && result == 0) return -1;
    errno = saved;
    return result;
}

int pgb_fsync_path(const char *path) {
    int fd = open_again(path, O_RDONLY, 0);
    return fd < 0 ? -1 : close_durably(fd);
}

int pgb_sync_disk(const char *path) {
    int fd = open_again(path, O_RDONLY, 0);
    if (fd < 0) return -1;
    int result = syncfs(fd), saved = errno;
    close(fd);
    errno = saved;
    return result;
}

static int write_new(const char *path, const void *bytes, size_t count, mode_t mode, int lasts) {
    int fd = pgb_create_file(path, mode);
    if (fd < 0) return -1;
    int result = pgb_write_all(fd, bytes, count), saved = errno;
    if (result == 0 && lasts) return close_durably(fd) == 0 ? 0 : give_up(path);
    close(fd);
    errno = saved;
    return result == 0 ? 0 : give_up(path);
}

static int replace(const char *path, const void *bytes, size_t count, mode_t mode, int lasts) {
    // Two writers of one file do not disturb each other: the last rename wins.
    static atomic_uint number;
    char parent[PATH_MAX], temporary[PATH_MAX];
    if (parent_of(path, parent) != 0) return -1;
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    int size = snprintf(temporary, sizeof temporary, "%.*s.%s.partial-%d-%u", (int)(name - path), path, name, (int)getpid(),
        atomic_fetch_add(&number, 1));
    if (size >= (int)sizeof temporary) {
        errno = ENAMETOOLONG;
        return -1;
    }
    // Left by a process that had this number before a crash.
    unlink(temporary);
    if (write_new(temporary, bytes, count, mode, lasts) != 0) return -1;
    if (rename(temporary, path) != 0) return give_up(temporary);
    return lasts ? pgb_fsync_path(parent) : 0;
}

int pgb_write_durably(const char *path, const void *bytes, size_t count, mode_t mode) { return replace(path, bytes, count, mode, 1); }

int pgb_write_at_once(const char *path, const void *bytes, size_t count, mode_t mode) { return replace(path, bytes, count, mode, 0); }
