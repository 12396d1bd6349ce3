/* sim_all_large.c: HTTP clients write and read values of 32 KiB or more (sim_all.h). Such values
 * travel over bulk links, and a store may keep their bodies apart from their rows.
 *
 *   G4  a read returns every byte of the last acknowledged value, and a listing shows its size
 *
 * Each client is alone on its key. Odd ranks use a strong namespace and overwrite the key. Even
 * ranks use an eventual one, where a retried write can return as a sibling, so they delete the key
 * and take a new one. Every client takes a new key after a write that has failed. */
#include "sim_all.h"

#define SIZE_MAX_BYTES (3u * STORE_BODY_MIN)
#define REST_US INSTANT_MS(150)

struct large_key {
    uint32_t number;
    uint32_t sent, stored; /* serial numbers of values; `stored` is 0 while the key has none */
};

static struct large_key *large_key(const struct front_client *client)
{
    return &((struct large_key *)client->state)[client->rank];
}

static const char *large_namespace(const struct front_client *client)
{
    return client->rank % 2 ? ALL_LARGE_NS : "large-eventual";
}

/* Generates the value with a serial number. The result is valid until the next call. */
static struct slice large_value(const struct front_client *client, uint32_t serial)
{
    static uint8_t bytes[SIZE_MAX_BYTES];
    struct prng rng;
    size_t size;

    prng_init(&rng, (uint64_t)serial * FRONT_CLIENTS_MAX + client->rank);
    size = prng_between(&rng, STORE_BODY_MIN, SIZE_MAX_BYTES);
    for (size_t at = 0; at < size; at += sizeof(uint64_t))
        bytes_store_u64(bytes + at, prng_next(&rng));
    return slice_of(bytes, size);
}

static void large_on_write(struct front_client *client, uint32_t serial,
                           const struct front_reply *reply)
{
    struct large_key *key = large_key(client);

    key->stored = reply->status / 100 == 2 ? serial : 0;
    key->number += key->stored == 0;
}

static void large_write(struct front_client *client)
{
    struct large_key *key = large_key(client);
    struct slice value = large_value(client, ++key->sent);
    char head[FRONT_TEXT_SIZE] = "";

    front_add(head, "PUT /v1/kv/%s/%u-%u. HTTP/1.1\r\nHost: localhost\r\n", large_namespace(client),
              client->rank, key->number);
    front_add(head, "Content-Length: %zu\r\n\r\n", value.size);
    front_send(client, FRONT_ON(large_on_write, key->sent), slice_text(head));
    front_conn_send(client->conn, value);
}

static void large_on_read(struct front_client *client, uint32_t serial,
                          const struct front_reply *reply)
{
    struct sim *sim = client->front->sim;

    if (!sim->are_clients_on)
        front_keep(client, serial, reply);
    if (reply->outcome != FRONT_DONE)
        return;
    if (!slice_equal(slice_of(reply->body, reply->body_size), large_value(client, serial)))
        sim_fail(sim, "G4: client-%u got status %u and %zu bytes that are not its value %u",
                 client->index, reply->status, reply->body_size, serial);
    client->successes++;
    sim->exercised[FEATURE_LARGE_BODIES]++;
}

static void large_read(struct front_client *client, uint32_t serial)
{
    front_http(client, FRONT_ON(large_on_read, serial), "", "GET /v1/kv/%s/%u-%u.",
               large_namespace(client), client->rank, large_key(client)->number);
}

static void large_on_list(struct front_client *client, uint32_t serial,
                          const struct front_reply *reply)
{
    const json_t *item = json_array_get(json_object_get(reply->value, "items"), 0);

    if (reply->outcome == FRONT_DONE &&
        front_number(json_object_get(item, "size")) != (int64_t)large_value(client, serial).size)
        sim_fail(client->front->sim, "G4: client-%u got the listing %.200s for its value %u",
                 client->index, reply->body, serial);
}

static void large_next(struct front_client *client)
{
    struct large_key *key = large_key(client);
    uint64_t draw = prng_below(&client->front->rng, 5);

    client->rest_until = client->front->sim->now + REST_US;
    if (!key->stored || (draw == 0 && client->rank % 2))
        large_write(client);
    else if (draw == 0)
        front_http(client, FRONT_ON(large_on_write, 0), "", "DELETE /v1/kv/%s/%u-%u.",
                   large_namespace(client), client->rank, key->number);
    else if (draw == 1)
        front_http(client, FRONT_ON(large_on_list, key->stored), "", "GET /v1/kv/%s?prefix=%u-%u.",
                   large_namespace(client), client->rank, key->number);
    else
        large_read(client, key->stored);
}

static void large_audit(struct front_client *first)
{
    for (struct front_client *client = first; client->workload == first->workload; client++)
        if (large_key(client)->stored)
            (void)front_await(client, large_read, large_key(client)->stored);
}

const struct front_workload ALL_LARGE = {
    "large", FRONT_HTTP, FRONT_CLIENTS_MAX * sizeof(struct large_key), large_next, large_audit};
