/* A library for LD_PRELOAD that records what each sync has made durable. disk.rs reads the record.
 *
 * DISK_RECORD names its directory, on the same file system as the synced files. It contains:
 *
 *   fINODE      the content of a file at its last sync
 *   dINODE      the entries of a directory at its last sync, as lines "fINODE NAME" or "dINODE NAME"
 *   pin-fINODE  a hard link to a recorded file
 *   flaw        optionally a symbolic link to the text "ignore PATTERN" or "kill N PATTERN" */

#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BLOCK_BYTES = 16 * 1024 };

typedef struct {
    char text[PATH_MAX];
} Path;

static void require(bool holds, const char *what) {
    if (!holds) {
        fprintf(stderr, "disk.c cannot %s: %s\n", what, strerror(errno));
        abort();
    }
}

static const char *record(void) {
    const char *directory = getenv("DISK_RECORD");
    require(directory != NULL, "find DISK_RECORD");
    return directory;
}

static Path in_record(const char *prefix, ino_t inode) {
    Path path;
    snprintf(path.text, sizeof path.text, "%s/%s%ju", record(), prefix, (uintmax_t)inode);
    return path;
}

static Path of_descriptor(int fd) {
    Path path;
    snprintf(path.text, sizeof path.text, "/proc/self/fd/%d", fd);
    return path;
}

/* Links a file into the record, so that no later file gets its inode. False if it was deleted. */
static bool pin(int fd, ino_t inode) {
    Path from = of_descriptor(fd), to = in_record("pin-f", inode);
    int linked = linkat(AT_FDCWD, from.text, AT_FDCWD, to.text, AT_SYMLINK_FOLLOW);
    require(linked == 0 || errno == EEXIST || errno == ENOENT, "link a file");
    return linked == 0 || errno == EEXIST;
}

/* Copies the blocks that have changed. A kill meanwhile leaves a torn write, as on a real disk. */
static void record_file(int fd, ino_t inode) {
    static char current[BLOCK_BYTES], recorded[BLOCK_BYTES];
    /* Closing a second descriptor would release SQLite's locks, so open one only if needed. */
    bool is_readable = (fcntl(fd, F_GETFL) & O_ACCMODE) != O_WRONLY;
    int from = is_readable ? fd : open(of_descriptor(fd).text, O_RDONLY | O_CLOEXEC);
    int to = open(in_record("f", inode).text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    require(from >= 0 && to >= 0, "open a file");
    off_t at = 0;
    for (ssize_t size; (size = pread(from, current, BLOCK_BYTES, at)) != 0; at += size) {
        require(size > 0, "read a file");
        if (pread(to, recorded, size, at) != size || memcmp(current, recorded, size) != 0) {
            require(pwrite(to, current, size, at) == size, "copy a file");
        }
    }
    require(lseek(to, 0, SEEK_END) == at || ftruncate(to, at) == 0, "shorten a copy");
    close(to);
    if (!is_readable) {
        close(from);
    }
}

/* Lists a file or a directory. False if another thread has just renamed or deleted it. */
static bool list_entry(FILE *list, int directory, const char *name) {
    struct stat found;
    int fd = openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        require(errno == ENOENT, "open an entry");
        return false;
    }
    require(fstat(fd, &found) == 0, "inspect an entry");
    bool is_file = S_ISREG(found.st_mode), exists = !is_file || pin(fd, found.st_ino);
    if (is_file || S_ISDIR(found.st_mode)) {
        fprintf(list, "%c%ju %s\n", is_file ? 'f' : 'd', (uintmax_t)found.st_ino, name);
    }
    close(fd);
    return exists;
}

/* Replaces the list of a directory's entries in one step. */
static void record_directory(int fd, ino_t inode) {
    Path draft = in_record("draft-d", inode);
    for (bool is_whole = false; !is_whole;) {
        DIR *entries = opendir(of_descriptor(fd).text);
        FILE *list = fopen(draft.text, "we");
        require(entries != NULL && list != NULL, "list a directory");
        is_whole = true;
        for (struct dirent *entry; is_whole && (entry = readdir(entries)) != NULL;) {
            if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
                is_whole = list_entry(list, fd, entry->d_name);
            }
        }
        closedir(entries);
        require(fclose(list) == 0, "write a list");
    }
    require(rename(draft.text, in_record("d", inode).text) == 0, "replace a list");
}

/* Applies the disk's flaw to the sync of a path. False if the sync is to have no effect. */
static bool passes_flaw(const char *path) {
    static int matches;
    char link[PATH_MAX], flaw[256] = "", pattern[sizeof flaw];
    int fatal;
    snprintf(link, sizeof link, "%s/flaw", record());
    if (readlink(link, flaw, sizeof flaw - 1) < 0) {
        return true;
    }
    bool kills = sscanf(flaw, "kill %d %255s", &fatal, pattern) == 2;
    if (kills && fnmatch(pattern, path, 0) == 0 && ++matches == fatal) {
        raise(SIGKILL);
    }
    return sscanf(flaw, "ignore %255s", pattern) != 1 || fnmatch(pattern, path, 0) != 0;
}

int fsync(int fd) {
    static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;
    struct stat found;
    char path[PATH_MAX] = "";
    if (fstat(fd, &found) != 0 || readlink(of_descriptor(fd).text, path, sizeof path - 1) < 0) {
        return -1;
    }
    pthread_mutex_lock(&turn);
    if (passes_flaw(path)) {
        if (S_ISDIR(found.st_mode)) {
            record_directory(fd, found.st_ino);
        } else if (S_ISREG(found.st_mode) && pin(fd, found.st_ino)) {
            record_file(fd, found.st_ino);
        }
    }
    pthread_mutex_unlock(&turn);
    return 0;
}

int fdatasync(int fd) {
    return fsync(fd);
}
