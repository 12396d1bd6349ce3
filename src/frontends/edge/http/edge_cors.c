/* edge_cors.c: pages of other origins that may call (the Fetch standard, section 3.3). Browsers ask
 * before anything but a plain read, and keep from a page what the answer does not release:
 *
 *   page                      peer
 *    |-- OPTIONS, Origin ------>|   may a PUT with these fields come?
 *    |<- 204, Allow-Methods ----|
 *    |-- PUT, Origin ---------->|   its token, its scope, as from anybody
 *    |<- 201, Allow-Origin -----|
 *
 * Nobody may without http.cors_origins, but for the pages at /ui/ of this cluster. "*" stands for
 * pages nobody has heard of: they get in only where a token is asked for, never by the trust that
 * this machine has. */
#include <strings.h>
#include "edge_http.h"
#include "hash.h"

/* Fields of answers that a page may read besides the few that every page may. */
#define CORS_EXPOSED                                                                               \
    "ETag, Location, Link, Retry-After, Content-Range, Content-Encoding, Date, Age, Vary, "        \
    "Server-Timing, WWW-Authenticate, Gossamer-Context, Gossamer-Session, Gossamer-Siblings, "     \
    "Gossamer-Revision, Gossamer-Token, "                                                          \
    "Gossamer-Modified, Gossamer-Expires, Gossamer-Acks, Gossamer-Unconfirmed, "                   \
    "Gossamer-Route, Gossamer-Served-By, "                                                         \
    "Gossamer-Trace-Id, Gossamer-Next, Gossamer-Rows, Gossamer-Partitions, *"

/* Where the page of an origin came from. "localhost" is this machine, as browsers have it. */
static bool cors_address(struct slice origin, struct address *address)
{
    static const char local[] = "localhost";
    bool is_tls = slice_has_prefix(origin, slice_text("https://"));
    size_t scheme = is_tls ? 8 : 7;
    char text[ADDRESS_TEXT_MAX];
    struct slice host;

    if (!is_tls && !slice_has_prefix(origin, slice_text("http://")))
        return false;
    host = slice_of(origin.data + scheme, origin.size - scheme);
    if (slice_has_prefix(host, slice_text(local)) && host.size < sizeof text - 1) {
        (void)snprintf(text, sizeof text, "127.0.0.1%.*s", (int)(host.size - strlen(local)),
                       (const char *)host.data + strlen(local));
        host = slice_text(text);
    }
    if (address_parse(host, address))
        return true;
    if (!address_parse_host(host, address))
        return false;
    address->port = is_tls ? 443 : 80;
    return true;
}

/* The page at /ui/ of a member goes on with this peer when its own has died. Where no token is
 * asked for, all that counts is to be on this machine: then the page has to be from here too, or a
 * machine that took the address of a member would get that trust. */
static bool cors_is_member(const struct edge_config *config, struct slice origin)
{
    struct address page, http;

    if (!config->member || !config->has_ui || !cors_address(origin, &page))
        return false;
    if (!edge_auth_is_required(config) && !(page.family == 4 && page.ip[0] == 127))
        return false;
    for (uint32_t i = 0; config->member(config->context, i, &http); i++)
        if (address_equal(&page, &http))
            return true;
    return false;
}

/* An origin as browsers write it, and one of the list; a slash at its end does no harm. */
static bool cors_is_listed(struct slice origin, const char *listed)
{
    size_t size = strlen(listed);

    size -= size > 0 && listed[size - 1] == '/';
    return size == origin.size && strncasecmp((const char *)origin.data, listed, size) == 0;
}

void edge_cors_read(struct edge_call *call)
{
    const struct edge_config *config = &call->edge->config;
    struct slice origin = call->head->fields[EDGE_FIELD_ORIGIN];
    bool may = false;

    for (uint32_t i = 0; origin.size && i < config->origin_count; i++)
        may = may ||
              (strcmp(config->origins[i], "*") == 0 ? edge_auth_is_required(config)
                                                    : cors_is_listed(origin, config->origins[i]));
    if (!may && !cors_is_member(config, origin))
        return;
    call->slot->origin = edge_call_copy(call, origin);
    if (call->head->method == EDGE_OPTIONS)
        call->slot->type =
            edge_call_copy(call, call->head->fields[EDGE_FIELD_ACCESS_CONTROL_REQUEST_HEADERS]);
}

void edge_cors_put(struct edge_answer *answer)
{
    struct edge_out *out = &answer->out;

    EDGE_PUT(out, "Vary: Origin\r\n");
    if (answer->slot->origin.size == 0)
        return;
    edge_put_value_field(out, "Access-Control-Allow-Origin: ", answer->slot->origin);
    EDGE_PUT(out, "Access-Control-Expose-Headers: " CORS_EXPOSED "\r\n");
}

void edge_cors_allow(struct edge_answer *answer)
{
    if (answer->slot->origin.size == 0)
        return;
    EDGE_PUT(&answer->out, "Access-Control-Max-Age: 600\r\nAccess-Control-");
    edge_put_methods(&answer->out, "Allow-Methods: ", answer->slot->allow);
    edge_put_value_field(&answer->out, "Access-Control-Allow-Headers: ", answer->slot->type);
}
