/* catalog_route.c: a route in the record of a registration: its service is the name, the host the
 * address, and the other fields are in the metadata. */
#include "catalog.h"

#include <stddef.h>

static const char *const policy_names[ROUTE_POLICIES] = {
    [ROUTE_LEAST_CONN] = "least_conn", [ROUTE_ROUND_ROBIN] = "round_robin",
    [ROUTE_WEIGHTED] = "weighted",     [ROUTE_LATENCY] = "latency",
    [ROUTE_CLIENT] = "client",         [ROUTE_KEY] = "key",
    [ROUTE_RANDOM] = "random",         [ROUTE_FIRST] = "first",
};

const char *route_policy_text(enum route_policy policy)
{
    return policy_names[policy];
}

bool route_policy_read(struct slice text, enum route_policy *policy)
{
    for (unsigned i = 0; i < ROUTE_POLICIES; i++)
        if (slice_equal(text, slice_text(policy_names[i]))) {
            *policy = (enum route_policy)i;
            return true;
        }
    return false;
}

/* --- options. Each is a metadata field that is omitted if the option is not set. */

enum option_type { OPTION_FLAG, OPTION_TEXT, OPTION_U16, OPTION_U32, OPTION_U64 };

static const struct option_field {
    const char *name; /* stored, so it must not change */
    size_t offset;    /* in struct route */
    enum option_type type;
} option_fields[] = {
    {"https", offsetof(struct route, is_https), OPTION_FLAG},
    {"compress", offsetof(struct route, compresses), OPTION_FLAG},
    {"timeout", offsetof(struct route, timeout_ms), OPTION_U32},
    {"connect-timeout", offsetof(struct route, connect_timeout_ms), OPTION_U32},
    {"https-redirect", offsetof(struct route, redirects_to_https), OPTION_FLAG},
    {"plain-http", offsetof(struct route, allows_http), OPTION_FLAG},
    {"https-port", offsetof(struct route, https_port), OPTION_U16},
    {"strip", offsetof(struct route, strips_prefix), OPTION_FLAG},
    {"redirect", offsetof(struct route, redirect), OPTION_TEXT},
    {"redirect-status", offsetof(struct route, redirect_status), OPTION_U16},
    {"request-headers", offsetof(struct route, request_headers), OPTION_TEXT},
    {"response-headers", offsetof(struct route, response_headers), OPTION_TEXT},
    {"users", offsetof(struct route, users), OPTION_TEXT},
    {"allow", offsetof(struct route, allow), OPTION_TEXT},
    {"deny", offsetof(struct route, deny), OPTION_TEXT},
    {"public", offsetof(struct route, is_public), OPTION_FLAG},
    {"max-body", offsetof(struct route, max_body), OPTION_U64},
    {"backend-http2", offsetof(struct route, backend.is_http2), OPTION_FLAG},
    {"backend-tls", offsetof(struct route, backend.is_tls), OPTION_FLAG},
    {"backend-name", offsetof(struct route, backend.name), OPTION_TEXT},
    {"backend-ca", offsetof(struct route, backend.ca), OPTION_TEXT},
};
#define OPTION_FIELDS (sizeof(option_fields) / sizeof(option_fields[0]))

/* Returns the stored form of an option, or an empty slice if it is not set. Flags and numbers are
 * stored as 8 big-endian bytes. */
static struct slice option_encode(const struct route *route, const struct option_field *field,
                                  uint8_t buffer[8])
{
    const void *member = (const uint8_t *)route + field->offset;
    uint64_t number = 0;

    switch (field->type) {
    case OPTION_TEXT:
        return *(const struct slice *)member;
    case OPTION_FLAG:
        number = *(const bool *)member;
        break;
    case OPTION_U16:
        number = *(const uint16_t *)member;
        break;
    case OPTION_U32:
        number = *(const uint32_t *)member;
        break;
    case OPTION_U64:
        number = *(const uint64_t *)member;
        break;
    }
    bytes_store_u64(buffer, number);
    return slice_of(buffer, number > 0 ? 8 : 0);
}

static void option_decode(struct route *route, const struct option_field *field, struct slice value)
{
    void *member = (uint8_t *)route + field->offset;
    uint64_t number = value.size == 8 ? bytes_load_u64(value.data) : 0;

    switch (field->type) {
    case OPTION_TEXT:
        *(struct slice *)member = value;
        break;
    case OPTION_FLAG:
        *(bool *)member = number > 0;
        break;
    case OPTION_U16:
        *(uint16_t *)member = (uint16_t)number;
        break;
    case OPTION_U32:
        *(uint32_t *)member = (uint32_t)number;
        break;
    case OPTION_U64:
        *(uint64_t *)member = number;
        break;
    }
}

static void options_write(const struct route *route, struct writer *meta)
{
    uint8_t buffer[8];

    for (size_t i = 0; i < OPTION_FIELDS; i++) {
        struct slice value = option_encode(route, &option_fields[i], buffer);

        if (value.size > 0)
            service_meta_write(option_fields[i].name, value, meta);
    }
}

static void option_read(struct route *route, struct slice name, struct slice value)
{
    for (size_t i = 0; i < OPTION_FIELDS; i++)
        if (slice_equal(name, slice_text(option_fields[i].name)))
            option_decode(route, &option_fields[i], value);
}

/* --- the record. Routes that 0.3.0 stored may have a placeholder as their name, the service in the
 * field "service", and the deployment in "site". */

void route_write(const struct route *route, struct writer *out)
{
    uint8_t number[8];
    SCRATCH_WRITER(meta, ROUTE_FIELDS_MAX);

    options_write(route, &meta);
    service_meta_write("path", route->path, &meta);
    service_meta_write("policy", slice_text(policy_names[route->policy]), &meta);
    if (route->key.size > 0)
        service_meta_write("key", route->key, &meta);
    if (route->reads.size > 0)
        service_meta_write("reads", route->reads, &meta);
    if (route->writes.size > 0)
        service_meta_write("writes", route->writes, &meta);
    if (route->deployment.size > 0)
        service_meta_write("deployment", route->deployment, &meta);
    if (route->max > 0)
        service_meta_write(
            "max", slice_of((uint8_t[]){(uint8_t)(route->max >> 8), (uint8_t)route->max}, 2),
            &meta);
    if (route->cache > 0) {
        bytes_store_u64(number, route->cache);
        service_meta_write("cache", slice_of(number, sizeof(number)), &meta);
    }
    if (route->rate > 0) {
        bytes_store_u64(number, (uint64_t)route->rate << 32 | route->burst);
        service_meta_write("rate", slice_of(number, sizeof(number)), &meta);
    }
    if (route->proxy_protocol > 0)
        service_meta_write("proxy", slice_of(&route->proxy_protocol, 1), &meta);
    if (route->is_sticky)
        service_meta_write("sticky", SLICE_NONE, &meta);
    if (route->is_hedged)
        service_meta_write("hedge", SLICE_NONE, &meta);
    service_write(&(struct service){.name = route->service,
                                    .address = route->host,
                                    .meta = writer_done(&meta)},
                  out);
    out->is_full |= meta.is_full;
}

struct route route_read(const struct service *record)
{
    struct route route = {.service = record->name, .host = record->address};
    struct reader in = reader_over(record->meta);

    while (reader_left(&in) > 0) {
        struct slice name = read_slice(&in, read_u8(&in));
        struct slice value = read_slice(&in, read_u16(&in));

        if (slice_equal(name, slice_text("path")))
            route.path = value;
        else if (slice_equal(name, slice_text("key")))
            route.key = value;
        else if (slice_equal(name, slice_text("reads")))
            route.reads = value;
        else if (slice_equal(name, slice_text("writes")))
            route.writes = value;
        else if (slice_equal(name, slice_text("deployment")) ||
                 slice_equal(name, slice_text("site")))
            route.deployment = value;
        else if (slice_equal(name, slice_text("service")) && service_name_is_good(value))
            route.service = value;
        else if (slice_equal(name, slice_text("max")) && value.size == 2)
            route.max = (uint16_t)(value.data[0] << 8 | value.data[1]);
        else if (slice_equal(name, slice_text("cache")) && value.size == 8)
            route.cache = bytes_load_u64(value.data);
        else if (slice_equal(name, slice_text("rate")) && value.size == 8) {
            route.rate = (uint32_t)(bytes_load_u64(value.data) >> 32);
            route.burst = (uint32_t)bytes_load_u64(value.data);
        } else if (slice_equal(name, slice_text("proxy")) && value.size == 1)
            route.proxy_protocol = value.data[0];
        else if (slice_equal(name, slice_text("sticky")))
            route.is_sticky = true;
        else if (slice_equal(name, slice_text("hedge")))
            route.is_hedged = true;
        else if (slice_equal(name, slice_text("policy")))
            (void)route_policy_read(value, &route.policy);
        else
            option_read(&route, name, value);
    }
    for (size_t i = 1; i < route.host.size && route.host.data[0] == ':'; i++)
        route.port = (uint16_t)(route.port * 10 + route.host.data[i] - '0');
    return route;
}

bool route_host_matches(struct slice pattern, struct slice host)
{
    if (pattern.size > 0 && pattern.data[0] == '*') {
        pattern = slice_of(pattern.data + 1, pattern.size - 1);
        if (host.size <= pattern.size)
            return false;
        host = slice_of(host.data + host.size - pattern.size, pattern.size);
    }
    return pattern.size == 0 ||
           (pattern.size == host.size && service_name_compare(pattern, host) == 0);
}

bool route_path_matches(struct slice prefix, struct slice path)
{
    return prefix.size <= 1 || (slice_has_prefix(path, prefix) &&
                                (path.size == prefix.size || prefix.data[prefix.size - 1] == '/' ||
                                 path.data[prefix.size] == '/'));
}
