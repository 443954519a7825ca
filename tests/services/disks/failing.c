/* A library for LD_PRELOAD. Each sync of history.db fails while the file named by FAILING exists. Other files work. */

#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int fsync(int fd) {
    char link[64];
    char path[4096] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const char *name = readlink(link, path, sizeof path - 1) > 0 ? strrchr(path, '/') : NULL;
    if (name != NULL && strcmp(name, "/history.db") == 0 && access(getenv("FAILING"), F_OK) == 0) {
        errno = EIO;
        return -1;
    }
    return 0;
}

int fdatasync(int fd) {
    return fsync(fd);
}
