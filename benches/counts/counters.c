// Counts the allocations and syncs of all daemons that load it, in the file that COUNTERS names: two numbers of 64 bits.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

extern void *__libc_malloc(size_t bytes);
extern void *__libc_calloc(size_t count, size_t bytes);
extern void *__libc_realloc(void *former, size_t bytes);

struct counters {
    _Atomic uint64_t allocations;
    _Atomic uint64_t syncs;
};

static struct counters of_other_programs;
static struct counters *counters = &of_other_programs;

__attribute__((constructor)) static void open_counters(void) {
    if (strcmp(program_invocation_short_name, "hivemind-node") != 0) {
        return;
    }
    counters = mmap(NULL, sizeof *counters, PROT_READ | PROT_WRITE, MAP_SHARED, open(getenv("COUNTERS"), O_RDWR | O_CLOEXEC), 0);
    if (counters == MAP_FAILED) {
        abort();
    }
}

void *malloc(size_t bytes) {
    counters->allocations++;
    return __libc_malloc(bytes);
}

void *calloc(size_t count, size_t bytes) {
    counters->allocations++;
    return __libc_calloc(count, bytes);
}

void *realloc(void *former, size_t bytes) {
    counters->allocations++;
    return __libc_realloc(former, bytes);
}

int fdatasync(int file) {
    counters->syncs++;
    return syscall(SYS_fdatasync, file);
}

int fsync(int file) {
    counters->syncs++;
    return syscall(SYS_fsync, file);
}
