/* host_https.h: one HTTPS request to a certificate authority, on a thread of its own. */
#ifndef GOSSAMER_HOST_HTTPS_H
#define GOSSAMER_HOST_HTTPS_H

#include <ev.h>

#include "certs.h"

#define HOST_EAB_KEY_SIZE 512u /* of the key for external account binding, as text */

struct host_https;

/* Is called on the event loop. The response and the request are freed afterwards. */
typedef void host_https_done(void *context, const struct acme_response *response);

struct host_https_config {
    struct ev_loop *loop;
    const char *ca_file; /* the roots to trust; empty: those of the system */
    host_https_done *done;
    void *context;
};

/* host_https_has_roots returns whether a file holds CA certificates. */
bool host_https_has_roots(const char *ca_file);
/* host_https_start sends a POST with `body`, or a GET if that is empty. The response arrives within
 * about ACME_TIMEOUT_MS. NULL: there is no memory or no thread. */
struct host_https *host_https_start(const struct host_https_config *config, const char *url,
                                    struct slice body);
/* host_https_cancel abandons a request without waiting for it. It accepts NULL. */
void host_https_cancel(struct host_https *request);

#endif
