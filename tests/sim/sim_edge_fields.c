/* sim_edge_fields.c: the profile `fields`. Redis clients add expiring fields to shared hashes, make
 * some of them permanent, and read them back with commands and scripts. All clocks are right.
 *
 *   X5  a field exists until its expiry, and not afterwards; HPERSIST keeps it
 *   X6  a hash whose fields have all expired disappears without being used, even a large one */
#include "sim_edge.h"

#define WRITERS 5u
#define KEPT 16u            /* fields that a client remembers */
#define SLACK INSTANT_MS(5) /* for the rounding of times */
#define SWEEP_US INSTANT_S(30)

struct fields_writer {
    struct fields_entry {
        uint32_t number;     /* in its name; 0: its state is unknown */
        instant from, until; /* it expires between these times */
    } kept[KEPT];
    uint32_t count;
    instant asked_at;
};

static struct fields_writer *fields_writer_of(const struct front_client *client)
{
    return (struct fields_writer *)client->state + client->rank;
}

static void fields_on_set(struct front_client *client, uint32_t at, const struct front_reply *reply)
{
    struct fields_writer *writer = fields_writer_of(client);
    struct fields_entry *entry = &writer->kept[at];

    entry->number = reply->outcome == FRONT_DONE ? writer->count : 0;
    entry->until = entry->from + (client->front->sim->now - writer->asked_at);
}

static void fields_judge(struct front_client *client, const struct fields_entry *entry, bool exists)
{
    struct sim *sim = client->front->sim;

    client->successes++;
    if (exists ? fields_writer_of(client)->asked_at > instant_add(entry->until, SLACK)
               : sim->now + SLACK < entry->from)
        sim_fail(sim, "X5: field %u:%u %s", client->rank, entry->number,
                 exists ? "has outlived its expiry" : "has disappeared early");
}

static void fields_on_read(struct front_client *client, uint32_t at,
                           const struct front_reply *reply)
{
    if (reply->outcome == FRONT_DONE)
        fields_judge(client, &fields_writer_of(client)->kept[at], front_number(reply->value) == 1);
}

static void fields_on_persist(struct front_client *client, uint32_t at,
                              const struct front_reply *reply)
{
    struct fields_entry *entry = &fields_writer_of(client)->kept[at];
    bool exists = front_number(json_array_get(reply->value, 0)) != -2;

    if (reply->outcome == FRONT_DONE)
        fields_judge(client, entry, exists);
    else
        entry->number = 0;
    if (exists)
        entry->from = entry->until = INSTANT_NEVER;
}

/* Fields with an even index are in `mixed`, and may become permanent. The others are in `brief`. */
static void fields_next(struct front_client *client)
{
    struct fields_writer *writer = fields_writer_of(client);
    struct prng *rng = &client->front->rng;
    uint32_t at = (uint32_t)prng_below(rng, KEPT), choice = (uint32_t)prng_below(rng, 8);
    uint32_t ttl_ms = (uint32_t)prng_between(rng, 1, prng_chance(rng, 1, 2) ? 300 : 6000);
    struct fields_entry *entry = &writer->kept[at];
    const char *key = at % 2 ? "brief" : "mixed";

    writer->asked_at = client->front->sim->now;
    if (entry->number == 0 || choice < 2) {
        entry->from = writer->asked_at + INSTANT_MS(ttl_ms);
        front_resp(client, FRONT_ON(fields_on_set, at), "HSETEX %s PX %u FIELDS 1 %u:%u %0*u", key,
                   ttl_ms, client->rank, ++writer->count, client->front->sim->seed % 2 ? 1500 : 1,
                   0u);
    } else if (choice == 2 && at % 2 == 0) {
        front_resp(client, FRONT_ON(fields_on_persist, at), "HPERSIST %s FIELDS 1 %u:%u", key,
                   client->rank, entry->number);
    } else {
        front_resp(client, FRONT_ON(fields_on_read, at), "%s %s %u:%u",
                   choice < 6 ? "HEXISTS" : "EVAL return\tredis.call('HEXISTS',KEYS[1],ARGV[1]) 1",
                   key, client->rank, entry->number);
    }
}

static void fields_ask_keys(struct front_client *client, uint32_t tag)
{
    front_resp(client, FRONT_ON(front_keep, tag), "KEYS brief");
}

static void fields_audit(struct front_client *client)
{
    struct sim *sim = client->front->sim;
    const struct front_reply *reply;

    sim_samples(sim, sim->now + SWEEP_US);
    reply = front_await(client, fields_ask_keys, 0);
    if (reply && json_array_size(reply->value) > 0)
        sim_fail(sim, "X6: a hash has outlived its fields");
}

static const struct front_workload FRONT_FIELDS = {
    "fields", FRONT_RESP, WRITERS * sizeof(struct fields_writer), fields_next, fields_audit};

static void fields_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed, plan);
    plan->is_together = plan->has_equal_clocks = true;
    plan->skew = 0;
}

static void fields_start(struct sim *sim)
{
    struct front *front = front_open(sim);

    front_add_clients(front, &FRONT_FIELDS, WRITERS);
    front_make_strong(front);
}

const struct sim_profile SIM_FIELDS = {.name = "fields",
                                       .draw = fields_draw,
                                       .start = fields_start,
                                       .run = front_run,
                                       .act = front_act,
                                       .reply = front_reply,
                                       .lost = front_lost,
                                       .close = front_close};
