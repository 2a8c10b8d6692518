// For LD_PRELOAD: lets writes or syncs of a Raft log fail, and checks what follows.
//
// $FAULTY_LOG is the folder of the log. Files in the folder $FAULTS control and report:
//   write, sync  while it exists, such calls fail with EIO
//   lost         the offset of a record whose sync has failed. Linux would never write it, unless it is written again
//   repeated     a sync has succeeded while a record was lost
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static __thread long last_offset;

static const char *fault(const char *name) {
    static __thread char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", getenv("FAULTS"), name);
    return path;
}

static int exists(const char *name) {
    return access(fault(name), F_OK) == 0;
}

static void report(const char *name) {
    FILE *file = fopen(fault(name), "w");
    fprintf(file, "%ld", last_offset);
    fclose(file);
}

static int is_log(int fd) {
    char link[32];
    char path[PATH_MAX] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, getenv("FAULTY_LOG")) && strstr(path, ".raftlog");
}

ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t offset) {
    if (is_log(fd)) {
        if (exists("write")) {
            errno = EIO;
            return -1;
        }
        last_offset = offset;
        FILE *file = fopen(fault("lost"), "r");
        if (file) {
            long lost;
            if (fscanf(file, "%ld", &lost) == 1 && offset <= lost && lost < offset + (long)length) {
                unlink(fault("lost"));
            }
            fclose(file);
        }
    }
    return syscall(SYS_pwrite64, fd, bytes, length, offset);
}

ssize_t pwrite(int fd, const void *bytes, size_t length, off_t offset) {
    return pwrite64(fd, bytes, length, offset);
}

int fsync(int fd) {
    if (is_log(fd)) {
        if (exists("sync")) {
            if (!exists("lost")) {
                report("lost");
            }
            errno = EIO;
            return -1;
        }
        if (exists("lost")) {
            report("repeated");
        }
    }
    return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
    return fsync(fd);
}
