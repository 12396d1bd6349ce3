/* edge_proxy_option.h: converts the options of a proxy route from and to JSON. */
#ifndef GOSSAMER_EDGE_PROXY_OPTION_H
#define GOSSAMER_EDGE_PROXY_OPTION_H

#include <jansson.h>

#include "bounds.h"
#include "bytes.h"

struct route;

#define EDGE_PROXY_HIDDEN "(hidden)" /* in place of a secret */

/* Storage for reading options. It must start as zeros, and outlive the route. */
struct edge_proxy_lists {
    uint8_t bytes[SERVICE_RECORD_MAX]; /* the headers, users and networks */
    size_t size;
    char message[256];
};

/* edge_proxy_option_is returns whether a JSON field is one of the options that this file reads. */
bool edge_proxy_option_is(const char *name);
/* edge_proxy_option_read sets such an option. It returns NULL, or what the value must be. The route
 * then points into `value` or `lists`. */
const char *edge_proxy_option_read(const char *name, const json_t *value, struct route *route,
                                   struct edge_proxy_lists *lists);
/* edge_proxy_options_finish sets the defaults for the fields that `json` omits. It returns NULL, or
 * why the options do not fit together. */
const char *edge_proxy_options_finish(const json_t *json, struct route *route);
/* edge_proxy_options_put adds the options to an object, in the form in which they are read. Without
 * `shows_secrets`, it hides the values of request headers and the password hashes. */
void edge_proxy_options_put(const struct route *route, bool shows_secrets, json_t *object);

#endif
