/* A library for LD_PRELOAD. It notes each connection on stderr, so a test knows whether a caller reached its member. */

#define _GNU_SOURCE
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

int connect(int fd, const void *address, socklen_t length) {
    int result = syscall(SYS_connect, fd, address, length);
    if (result == 0) {
        fputs("[connected]", stderr);
    }
    return result;
}
