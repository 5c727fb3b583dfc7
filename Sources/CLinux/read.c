#define _GNU_SOURCE
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

// read(2) for everything that is linked into the program, the event loops above all. Linux hands the error of a lost route
// to the next read of a TCP session, and for a null route (`ip route add blackhole`) that error is EINVAL. The event loops
// take EINVAL for a mistake of the program and end it, with every session of every client. It is a lost connection, and so
// it is called here. Hidden: shared libraries go on with the C library's own.
__attribute__((visibility("hidden"))) ssize_t pgb_read(int fd, void *buffer, size_t size) __asm__("read");

ssize_t pgb_read(int fd, void *buffer, size_t size) {
    ssize_t count = syscall(SYS_read, fd, buffer, size);
    if (count >= 0 || errno != EINVAL) return count;
    int type = 0;
    socklen_t length = sizeof type;
    int is_stream = getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &length) == 0 && type == SOCK_STREAM;
    errno = is_stream ? ECONNRESET : EINVAL;
    return count;
}
