/* A library for LD_PRELOAD. Each sync takes as many milliseconds as the file named by SYNC_TIME has bytes. */

#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { STEP_MS = 50 };

int fsync(int fd) {
    (void)fd;
    struct stat file;
    for (off_t waited = 0; stat(getenv("SYNC_TIME"), &file) == 0 && waited < file.st_size; waited += STEP_MS) {
        usleep(STEP_MS * 1000);
    }
    return 0;
}

int fdatasync(int fd) {
    return fsync(fd);
}
