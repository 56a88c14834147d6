// SPDX-License-Identifier: Apache-2.0
/* static.c - adapts static programs to the Linux distribution on which they run */
#include <nss.h>
#include <stdlib.h>
#include <unistd.h>

/* The licences of the linked libraries require their notices in every copy. `strings` shows them,
 * and packaging/install saves them as a file. static.mk defines the path. */
#ifdef AURORA_NOTICE
__asm__(".pushsection .rodata\n.byte 10\n.incbin \"" AURORA_NOTICE "\"\n.byte 0\n.popsection");
#endif

/* By default, glibc loads the modules listed in /etc/nsswitch.conf, such as libnss_resolve.so.
 * Modules for a different version of glibc would crash the program, so use only `files` and `dns`,
 * which are built in. */
__attribute__((constructor)) static void use_built_in_modules(void)
{
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
    __nss_configure_lookup("initgroups", "files");
}

/* Distributions keep the certificate authorities that they trust in different files. OpenSSL would
 * only look where Debian has them. */
__attribute__((constructor)) static void find_authorities(void)
{
    static const char *const files[] = {
        "/etc/ssl/certs/ca-certificates.crt", /* Debian, Ubuntu, Alpine, Arch */
        "/etc/pki/tls/certs/ca-bundle.crt",   /* Fedora */
        "/etc/ssl/ca-bundle.pem",             /* openSUSE */
    };
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        if (access(files[i], R_OK) == 0) {
            setenv("SSL_CERT_FILE", files[i], 0);
            return;
        }
}
