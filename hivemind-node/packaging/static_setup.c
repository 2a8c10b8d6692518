// Configures the glibc of the static program.

#include <malloc.h>
#include <nss.h>

#if !__GLIBC_PREREQ(2, 34)
#error "the static program needs glibc 2.34 or newer; build it on a newer system"
#endif

// Ignores /etc/nsswitch.conf. That file names modules such as `systemd` or `myhostname`. glibc loads them as shared libraries, which crashes
// a static program. `files` and `dns` are part of glibc itself since version 2.34.
__attribute__((constructor)) static void use_only_builtin_lookups(void) {
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
    __nss_configure_lookup("initgroups", "files");
    __nss_configure_lookup("services", "files");
    __nss_configure_lookup("hosts", "files dns");
}

// By default, both limits grow with the largest buffer that was freed. A voter would then keep the memory of its snapshots.
__attribute__((constructor)) static void return_large_buffers(void) {
    mallopt(M_MMAP_THRESHOLD, 1 << 20);
    mallopt(M_TRIM_THRESHOLD, 1 << 20);
}

// Requests come in batches, and each has some larger buffers. For each of these, glibc would first merge all its "fast bins".
__attribute__((constructor)) static void use_no_fast_bins(void) {
    mallopt(M_MXFAST, 0);
}
