/* A library for LD_PRELOAD, which imitates two rules of macOS. */

#define _GNU_SOURCE
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* macOS sets no option on a socket whose other end has closed: see sosetoptlock in XNU's uipc_socket.c. */
int setsockopt(int fd, int level, int name, const void *value, socklen_t length) {
    struct pollfd watched = {.fd = fd};
    struct sockaddr_storage peer;
    socklen_t peer_length = sizeof peer;
    int was_connected = getpeername(fd, (struct sockaddr *)&peer, &peer_length) == 0;
    if (was_connected && poll(&watched, 1, 0) == 1 && (watched.revents & POLLHUP)) {
        errno = EINVAL;
        return -1;
    }
    return syscall(SYS_setsockopt, fd, level, name, value, length);
}

/*
 * Rust's standard library calls this where on macOS it would use F_FULLFSYNC. It fails with the number in FULL_SYNC_ERROR.
 * The program's plain fsync does not pass through the C library on Linux, and so still works.
 */
int fsync(int fd) {
    const char *error = getenv("FULL_SYNC_ERROR");
    if (error != NULL) {
        errno = atoi(error);
        return -1;
    }
    return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
    return fsync(fd);
}
