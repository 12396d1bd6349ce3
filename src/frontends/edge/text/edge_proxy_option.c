/* edge_proxy_option.c: the options of a proxy route as JSON. An empty list is refused, because an
 * empty `allow` or `basic_auth` could mean either no restriction or no access. */
#include "edge_proxy_option.h"

#include <stddef.h>
#include <stdio.h>

#include "catalog.h"
#include "edge_json.h"
#include "edge_problem.h"
#include "hash.h"

#define TIMEOUT_MIN_MS 100
#define TIMEOUT_MAX_MS 86400000
#define CONNECT_TIMEOUT_MAX_MS 60000
#define BODY_LIMIT_MAX (INT64_C(1) << 53)

enum option_kind {
    KIND_FLAG,
    KIND_U16,
    KIND_U32,
    KIND_U64,
    KIND_URL,
    KIND_NAME,
    KIND_PEM,
    KIND_REQUEST_HEADERS,
    KIND_RESPONSE_HEADERS,
    KIND_USERS,
    KIND_NETWORKS
};

/* The kinds of route that may have an option, besides an HTTP route to a service. */
#define FOR_SITE 1u
#define FOR_REDIRECT 2u
#define FOR_TCP 4u
#define FOR_HTTP (FOR_SITE | FOR_REDIRECT)

#define AT(member) offsetof(struct route, member)

static const struct option_row {
    const char *name;
    size_t offset; /* in struct route */
    enum option_kind kind;
    unsigned routes;
    json_int_t least, most; /* of a number */
} option_rows[] = {
    {"https", AT(is_https), KIND_FLAG, FOR_HTTP, 0, 0},
    {"https_redirect", AT(redirects_to_https), KIND_FLAG, FOR_HTTP, 0, 0},
    {"https_port", AT(https_port), KIND_U16, FOR_HTTP, 1, UINT16_MAX},
    {"redirect", AT(redirect), KIND_URL, FOR_REDIRECT, 0, 0},
    {"redirect_status", AT(redirect_status), KIND_U16, FOR_REDIRECT, 301, 308},
    {"strip_prefix", AT(strips_prefix), KIND_FLAG, 0, 0, 0},
    {"compress", AT(compresses), KIND_FLAG, 0, 0, 0},
    {"request_headers", AT(request_headers), KIND_REQUEST_HEADERS, 0, 0, 0},
    {"response_headers", AT(response_headers), KIND_RESPONSE_HEADERS, FOR_HTTP, 0, 0},
    {"basic_auth", AT(users), KIND_USERS, FOR_HTTP, 0, 0},
    {"allow", AT(allow), KIND_NETWORKS, FOR_HTTP | FOR_TCP, 0, 0},
    {"deny", AT(deny), KIND_NETWORKS, FOR_HTTP | FOR_TCP, 0, 0},
    {"public", AT(is_public), KIND_FLAG, FOR_HTTP, 0, 0},
    {"max_body_bytes", AT(max_body), KIND_U64, 0, 1, BODY_LIMIT_MAX},
    {"response_timeout_ms", AT(timeout_ms), KIND_U32, 0, TIMEOUT_MIN_MS, TIMEOUT_MAX_MS},
    {"connect_timeout_ms", AT(connect_timeout_ms), KIND_U32, 0, TIMEOUT_MIN_MS,
     CONNECT_TIMEOUT_MAX_MS},
    {"backend_http2", AT(backend.is_http2), KIND_FLAG, 0, 0, 0},
    {"backend_tls", AT(backend.is_tls), KIND_FLAG, 0, 0, 0},
    {"backend_name", AT(backend.name), KIND_NAME, 0, 0, 0},
    {"backend_ca", AT(backend.ca), KIND_PEM, 0, 0, 0},
};
#define OPTION_ROWS (sizeof(option_rows) / sizeof(option_rows[0]))

static const struct option_row *option_row_of(const char *name)
{
    for (size_t i = 0; i < OPTION_ROWS; i++)
        if (strcmp(name, option_rows[i].name) == 0)
            return &option_rows[i];
    return NULL;
}

bool edge_proxy_option_is(const char *name)
{
    return option_row_of(name) != NULL;
}

/* --- reading. Each function returns NULL, or what the value must be. */

static const char *option_read_number(const struct option_row *row, const json_t *value,
                                      void *member, struct edge_proxy_lists *lists)
{
    json_int_t number = json_integer_value(value);

    if (row->offset == AT(redirect_status) &&
        (number < row->least || number > row->most || (number > 303 && number < 307)))
        return "301, 302, 303, 307 or 308";
    if (number < row->least || number > row->most) {
        (void)snprintf(lists->message, sizeof(lists->message), "a number from %lld to %lld",
                       row->least, row->most);
        return lists->message;
    }
    if (row->kind == KIND_U16)
        *(uint16_t *)member = (uint16_t)number;
    else if (row->kind == KIND_U32)
        *(uint32_t *)member = (uint32_t)number;
    else
        *(uint64_t *)member = (uint64_t)number;
    return NULL;
}

static bool option_contains(struct slice text, const char *part)
{
    return text.size > 0 && memmem(text.data, text.size, part, strlen(part));
}

/* Every client with a read token can see a route, so it must not hold a private key. */
static const char *option_check_text(enum option_kind kind, struct slice text)
{
    struct address address;

    if (kind == KIND_URL && !route_is_redirect(text))
        return "an http:// or https:// URL or a path, of at most 1024 visible ASCII characters, "
               "with * only in a final /*";
    if (kind == KIND_NAME &&
        (text.size == 0 || (!route_is_dns_name(text) && !address_parse_host(text, &address))))
        return "a DNS name or an IP address";
    if (kind == KIND_PEM && (text.size > ROUTE_BACKEND_CA_MAX ||
                             !option_contains(text, "-----BEGIN CERTIFICATE-----") ||
                             !option_contains(text, "-----END CERTIFICATE-----") ||
                             option_contains(text, "PRIVATE KEY")))
        return "certificates in PEM format, of at most 8192 bytes and without a private key";
    return NULL;
}

static void option_write_pair(struct writer *out, const char *name, const char *separator,
                              struct slice value, const char *end)
{
    write_slice(out, slice_text(name));
    write_slice(out, slice_text(separator));
    write_slice(out, value);
    write_slice(out, slice_text(end));
}

static bool option_has_header(struct slice lines, struct slice name)
{
    struct slice other, value;

    while (route_pair_next(&lines, &other, &value))
        if (service_name_compare(other, name) == 0)
            return true;
    return false;
}

static const char *option_read_headers(const json_t *object, bool is_request, struct writer *out,
                                       struct edge_proxy_lists *lists)
{
    const char *name;
    json_t *value;
    char shown[48];

    json_object_foreach ((json_t *)(uintptr_t)object, name, value) {
        const char *reason =
            !json_is_string(value) ? "its value must be a string; \"\" removes the header"
            : is_request && strcmp(json_string_value(value), EDGE_PROXY_HIDDEN) == 0
                ? "its value was hidden, because the route was read with a read-only token"
            : option_has_header(slice_of(out->data, out->size), slice_text(name))
                ? "it appears twice"
                : route_header_check(slice_text(name), edge_json_slice(value), is_request);

        if (reason) {
            (void)snprintf(lists->message, sizeof(lists->message), "without the header %s: %s",
                           edge_text_copy(shown, sizeof(shown), slice_text(name)), reason);
            return lists->message;
        }
        option_write_pair(out, name, ": ", edge_json_slice(value), "\r\n");
    }
    return out->size > 0 && out->size <= ROUTE_HEADERS_MAX
               ? NULL
               : "an object of header names and values, with 1 to 2048 bytes in total";
}

static const char *option_read_users(const json_t *object, struct writer *out)
{
    const char *name;
    json_t *value;

    if (json_object_size(object) == 0 || json_object_size(object) > ROUTE_USERS_MAX)
        return "an object of 1 to 32 user names and their password hashes";
    json_object_foreach ((json_t *)(uintptr_t)object, name, value) {
        if (!route_is_user(slice_text(name)))
            return "an object whose user names have 1 to 64 bytes and no colon";
        if (!route_is_password_hash(edge_json_slice(value)))
            return "an object of Argon2id hashes (at most m=65536,t=4,p=1), not of passwords; "
                   "`gossamer route add --basic-auth` computes them";
        option_write_pair(out, name, ":", edge_json_slice(value), "\n");
    }
    return NULL;
}

static const char *option_read_networks(const json_t *array, struct writer *out)
{
    struct route_network network;

    if (json_array_size(array) == 0 || json_array_size(array) > ROUTE_NETWORKS_MAX)
        return "an array of 1 to 64 addresses or networks";
    for (size_t i = 0; i < json_array_size(array); i++) {
        struct slice text = edge_json_slice(json_array_get(array, i));

        if (!route_network_parse(text, &network))
            return "an array of addresses or networks such as 10.0.0.0/8, with no bits set after "
                   "the prefix";
        option_write_pair(out, "", "", text, "\n");
    }
    return NULL;
}

const char *edge_proxy_option_read(const char *name, const json_t *value, struct route *route,
                                   struct edge_proxy_lists *lists)
{
    const struct option_row *row = option_row_of(name);
    void *member = (uint8_t *)route + row->offset;
    struct writer out = writer_over(lists->bytes + lists->size, sizeof(lists->bytes) - lists->size);
    const char *wanted = NULL;

    switch (row->kind) {
    case KIND_FLAG:
        *(bool *)member = json_is_true(value);
        return json_is_boolean(value) ? NULL : "true or false";
    case KIND_U16:
    case KIND_U32:
    case KIND_U64:
        return option_read_number(row, value, member, lists);
    case KIND_URL:
    case KIND_NAME:
    case KIND_PEM:
        *(struct slice *)member = edge_json_slice(value);
        return option_check_text(row->kind, edge_json_slice(value));
    case KIND_REQUEST_HEADERS:
    case KIND_RESPONSE_HEADERS:
        wanted = option_read_headers(value, row->kind == KIND_REQUEST_HEADERS, &out, lists);
        break;
    case KIND_USERS:
        wanted = option_read_users(value, &out);
        break;
    case KIND_NETWORKS:
        wanted = option_read_networks(value, &out);
        break;
    }
    *(struct slice *)member = slice_of(out.data, out.size);
    lists->size += out.size;
    return out.is_full ? "smaller, because a route is limited to 15 KiB" : wanted;
}

/* --- combinations */

/* Whether `json` sets an option that this kind of route cannot have. */
static bool options_exceed(const json_t *json, unsigned kind)
{
    for (size_t i = 0; i < OPTION_ROWS; i++) {
        const json_t *value = json_object_get(json, option_rows[i].name);

        if (value && !json_is_false(value) && !(option_rows[i].routes & kind))
            return true;
    }
    return false;
}

static const char *options_finish_redirect(const json_t *json, struct route *route)
{
    if (options_exceed(json, FOR_REDIRECT) || route->cache > 0 || route->max > 0 ||
        route->key.size + route->reads.size + route->writes.size > 0 || route->is_sticky ||
        route->is_hedged || route->policy != ROUTE_LEAST_CONN ||
        (route->service.size > 0 &&
         !slice_equal(route->service, slice_text(ROUTE_REDIRECT_SERVICE))))
        return "a route with `redirect` forwards nothing, so it cannot have a service or options "
               "for forwarding";
    route->service = slice_text(ROUTE_REDIRECT_SERVICE);
    return NULL;
}

const char *edge_proxy_options_finish(const json_t *json, struct route *route)
{
    if (!json_object_get(json, "https_redirect"))
        route->redirects_to_https = route->is_https;
    route->allows_http = !route->is_https && json_is_false(json_object_get(json, "https_redirect"));
    if (route->port > 0 && options_exceed(json, FOR_TCP))
        return "a TCP route can have `allow` and `deny`, but no options for HTTP or backends";
    if (route->deployment.size > 0 && options_exceed(json, FOR_SITE))
        return "a site cannot have `redirect` or options for forwarding; it is already compressed";
    if (route->is_https && !route_is_dns_name(route->host))
        return "`https` needs an exact DNS name as the host, not a wildcard, an IP address or a "
               "name with a trailing dot";
    if (route->https_port > 0 && !route->redirects_to_https)
        return "`https_port` requires the redirect to HTTPS";
    if (route->strips_prefix && route->path.size <= 1)
        return "`strip_prefix` requires a `path`";
    if (route->backend.name.size + route->backend.ca.size > 0 && !route->backend.is_tls)
        return "`backend_name` and `backend_ca` require `backend_tls`";
    if (route->redirect.size > 0)
        return options_finish_redirect(json, route);
    return route->redirect_status > 0 ? "`redirect_status` requires `redirect`" : NULL;
}

/* --- writing */

static json_t *option_pairs_json(struct slice lines, bool shows_values)
{
    json_t *object = lines.size > 0 ? json_object() : NULL;
    struct slice name, value;

    while (object && route_pair_next(&lines, &name, &value))
        (void)json_object_setn_new(object, (const char *)name.data, name.size,
                                   value.size == 0 ? json_string("")
                                   : shows_values  ? edge_json_text(value)
                                                   : json_string(EDGE_PROXY_HIDDEN));
    return object;
}

static json_t *option_lines_json(struct slice lines)
{
    json_t *array = lines.size > 0 ? json_array() : NULL;
    struct slice line;

    while (array && route_line_next(&lines, &line))
        edge_json_add(array, edge_json_text(line));
    return array;
}

/* Returns NULL if the option is not set. */
static json_t *option_json(const struct option_row *row, const void *member, bool shows_secrets)
{
    const struct slice *text = NULL;
    uint64_t number = 0;

    switch (row->kind) {
    case KIND_FLAG:
        return *(const bool *)member ? json_true() : NULL;
    case KIND_U16:
        number = *(const uint16_t *)member;
        break;
    case KIND_U32:
        number = *(const uint32_t *)member;
        break;
    case KIND_U64:
        number = *(const uint64_t *)member;
        break;
    case KIND_URL:
    case KIND_NAME:
    case KIND_PEM:
        text = member;
        return text->size > 0 ? edge_json_text(*text) : NULL;
    case KIND_REQUEST_HEADERS:
    case KIND_RESPONSE_HEADERS:
    case KIND_USERS:
        return option_pairs_json(*(const struct slice *)member,
                                 shows_secrets || row->kind == KIND_RESPONSE_HEADERS);
    case KIND_NETWORKS:
        return option_lines_json(*(const struct slice *)member);
    }
    return number > 0 ? json_integer((json_int_t)number) : NULL;
}

void edge_proxy_options_put(const struct route *route, bool shows_secrets, json_t *object)
{
    array_each (const struct option_row, row, option_rows, OPTION_ROWS) {
        json_t *value = option_json(row, (const uint8_t *)route + row->offset, shows_secrets);

        if (value)
            edge_json_put(object, row->name, value);
    }
    if (route->allows_http || (route->is_https && !route->redirects_to_https))
        edge_json_put(object, "https_redirect", json_false());
}
