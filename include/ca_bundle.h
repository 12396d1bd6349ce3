/* ca_bundle.h: where the system keeps its trusted CA certificates. OpenSSL and libcurl know only
 * the location of the distribution that built them, which is wrong for the archive of `make tar` on
 * other distributions. */
#ifndef GOSSAMER_CA_BUNDLE_H
#define GOSSAMER_CA_BUNDLE_H

/* The file beside ca.crt that has the system's CAs and that of the cluster (host_bundle.h). */
#define APP_CA_BUNDLE "ca-bundle.crt"

/* ca_bundle_find returns the file that SSL_CERT_FILE names, else the first of the usual files that
 * exists, else NULL. This module does no I/O, so pass getenv and access. */
const char *ca_bundle_find(char *(*get_variable)(const char *), int (*check)(const char *, int));

#endif
