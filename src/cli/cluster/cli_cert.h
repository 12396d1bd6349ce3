/* cli_cert.h: the proxy's certificates, as far as other commands need them. */
#ifndef GOSSAMER_CLI_CERT_H
#define GOSSAMER_CLI_CERT_H

#include "cli_room.h"

enum cli_pem_kind { CLI_PEM_CHAIN, CLI_PEM_KEY };

/* cli_cert_warnings returns an array of {"text", "next"} about certificates that expire or cannot
 * be obtained. It is empty if the peer does not list certificates. Free it with json_decref. */
json_t *cli_cert_warnings(const struct cli *cli);
/* cli_pem_extract appends the certificates or the private keys in `text` to `into`, as canonical
 * PEM, and returns their number. It returns -1 after printing an error about the file `path`. */
int cli_pem_extract(const char *path, const char *text, enum cli_pem_kind kind,
                    struct buffer *into);

#endif
