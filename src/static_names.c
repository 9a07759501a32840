/* Makes a static program ignore /etc/nsswitch.conf. For other sources than these, the C library loads modules of the
   machine that it runs on, and crashes if they are from another release. */

#include <nss.h>

#if !__GLIBC_PREREQ(2, 34)
#error "Build the static binary with glibc 2.34 or newer: older releases load modules even for files and DNS."
#endif

__attribute__((constructor)) static void use_built_in_sources(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
    __nss_configure_lookup("services", "files");
}
