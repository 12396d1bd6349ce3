/* ca_bundle.c: finds the system's file of trusted CA certificates. */
#include "ca_bundle.h"

#include <stddef.h>

const char *ca_bundle_find(char *(*get_variable)(const char *), int (*check)(const char *, int))
{
    static const char paths[][52] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch, Gentoo */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL, Amazon Linux */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* their older releases */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem"};                                /* Alpine */
    const char *chosen = get_variable("SSL_CERT_FILE");

    if (chosen && chosen[0])
        return chosen;
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (check(paths[i], 0) == 0) /* the mode F_OK */
            return paths[i];
    return NULL;
}
