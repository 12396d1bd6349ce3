/* catalog_route.c: a route in the record of a registration: its service is the name, the host the
 * address, and the rest stands in the metadata, where an older peer passes on what it does not
 * know.
 */
#include "catalog.h"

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

static void write_field(struct writer *out, const char *name, struct slice value)
{
    write_u8(out, (uint8_t)strlen(name));
    write_slice(out, slice_text(name));
    write_u16(out, (uint16_t)value.size);
    write_slice(out, value);
}

void route_write(const struct route *route, struct writer *out)
{
    uint8_t room[SERVICE_ROUTE_MAX], number[8];
    struct writer meta = writer_over(room, sizeof(room));

    write_field(&meta, "path", route->path);
    write_field(&meta, "policy", slice_text(policy_names[route->policy]));
    if (route->key.size > 0)
        write_field(&meta, "key", route->key);
    if (route->reads.size > 0)
        write_field(&meta, "reads", route->reads);
    if (route->writes.size > 0)
        write_field(&meta, "writes", route->writes);
    if (route->deployment.size > 0)
        write_field(&meta, "deployment", route->deployment);
    if (route->max > 0)
        write_field(&meta, "max",
                    slice_of((uint8_t[]){(uint8_t)(route->max >> 8), (uint8_t)route->max}, 2));
    if (route->cache > 0) {
        bytes_store_u64(number, route->cache);
        write_field(&meta, "cache", slice_of(number, sizeof(number)));
    }
    if (route->rate > 0) {
        bytes_store_u64(number, (uint64_t)route->rate << 32 | route->burst);
        write_field(&meta, "rate", slice_of(number, sizeof(number)));
    }
    if (route->proxy_protocol > 0)
        write_field(&meta, "proxy", slice_of(&route->proxy_protocol, 1));
    if (route->is_sticky)
        write_field(&meta, "sticky", SLICE_NONE);
    if (route->is_hedged)
        write_field(&meta, "hedge", SLICE_NONE);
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
        else if (slice_equal(name, slice_text("deployment")))
            route.deployment = value;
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
    }
    for (size_t i = 1; i < route.host.size && route.host.data[0] == ':'; i++)
        route.port = (uint16_t)(route.port * 10 + route.host.data[i] - '0');
    return route;
}
