/* sim_past_model.c: the model of the profile `history` (sim_past.h). It learns the time of each
 * version from lists of versions, and checks that time against the true time of the write.
 *
 *   Y1  a read at a time shows the version that was current then
 *   Y2  it shows the same whenever it is repeated
 *   Y3  the accounts of a bank add up to zero at any time, also in a backup
 *   Y4  lists of versions agree with each other, and have every acknowledged PUT
 *   Y5  a version's time is that of its write, within the error of the clocks
 *   Y8  a purged value is never shown again
 *
 * A write that was not acknowledged before a read began may be missing in a backup. Under faults,
 * the same holds for a read of an eventual key. */
#include <inttypes.h>

#include "sim_past.h"

#define NAME(key) PAST_NAMESPACES[PAST_NAMES[key].space], PAST_NAMES[key].text

const char *const PAST_NAMESPACES[PAST_SPACES] = {FRONT_NS, "loose", "plain"};

const struct past_name PAST_NAMES[PAST_KEYS] = {
    {PAST_STRONG, PAST_ACCOUNT, "a0"},    {PAST_STRONG, PAST_ACCOUNT, "a1"},
    {PAST_STRONG, PAST_ACCOUNT, "a2"},    {PAST_STRONG, PAST_ACCOUNT, "b0"},
    {PAST_PLAIN, PAST_ACCOUNT, "b1"},     {PAST_PLAIN, PAST_ACCOUNT, "b2"},
    {PAST_STRONG, PAST_VALUE, "v0"},      {PAST_STRONG, PAST_VALUE, "v1"},
    {PAST_STRONG, PAST_VALUE, "v2"},      {PAST_STRONG, PAST_VALUE, "v3"},
    {PAST_STRONG, PAST_COUNTER, "c"},     {PAST_PLAIN, PAST_COUNTER, "c"},
    {PAST_EVENTUAL, PAST_VALUE, "v0"},    {PAST_EVENTUAL, PAST_VALUE, "v1"},
    {PAST_EVENTUAL, PAST_VALUE, "v2"},    {PAST_EVENTUAL, PAST_VALUE, "v3"},
    {PAST_EVENTUAL, PAST_VALUE, "v4"},    {PAST_EVENTUAL, PAST_COUNTER, "c"},
    {PAST_STRONG, PAST_SECRET, "secret"}, {PAST_EVENTUAL, PAST_SECRET, "secret"}};

/* The clocks of peers differ by up to 2 s, and an HLC starts up to 10 s ahead after a restart. */
uint64_t past_clock_error_ms(const struct past_world *world)
{
    const struct sim *sim = world->sim;

    return 2u + (sim->plan.has_equal_clocks ? 0u : 2000u) + (sim->plan.is_calm ? 0u : 10000u);
}

bool past_is_kept(const struct past_world *world, enum past_space space, uint64_t ms)
{
    uint64_t error = past_clock_error_ms(world);

    return space != PAST_PLAIN && world->on_at[space] != 0 && world->bytes_max == 0 &&
           !world->is_off &&
           ms > sim_true_ms(world->sim, world->on_at[space]) + error +
                    (world->sim->plan.skew ? CRDT_CLOCK_AHEAD_MS : 0) &&
           ms + world->keep_ms > sim_true_ms(world->sim, world->sim->now) + error;
}

/* Returns whether reads of a key must match its versions exactly. */
static bool model_is_exact(const struct past_world *world, uint32_t key)
{
    return PAST_NAMES[key].kind != PAST_SECRET &&
           (PAST_NAMES[key].space != PAST_EVENTUAL || world->sim->plan.is_calm);
}

uint32_t past_add_moment(struct past_world *world, uint64_t time)
{
    struct past_moment *moment = &world->moments[world->moment_count];

    if (world->moment_count == PAST_MOMENTS_MAX)
        return PAST_MOMENTS_MAX - 1;
    moment->time = time;
    for (uint32_t i = 0; i < PAST_KEYS; i++)
        moment->values[i] = PAST_UNREAD;
    return world->moment_count++;
}

/* Returns the write whose value a request has shown, or NULL if the run has failed. */
static struct past_write *model_shown(struct past_world *world, uint32_t key, int64_t id,
                                      instant asked)
{
    struct past_write *write = id > 0 && id < world->write_count ? &world->writes[id] : NULL;

    if (!write || write->key != key || write->is_delete || write->state == WRITE_REFUSED)
        sim_fail(world->sim, "Y1: %s/%s shows %" PRId64 ", which was not written", NAME(key), id);
    else if (write->purged != 0 && write->purged < asked)
        sim_fail(world->sim, "Y8: %s/%s shows %" PRId64 " after a purge", NAME(key), id);
    return world->sim->failure[0] ? NULL : write;
}

/* --- reads */

static void model_check_bank(struct past_world *world, uint32_t moment, uint32_t first)
{
    const int64_t *values = world->moments[moment].values + first;
    int64_t sum = 0;

    for (uint32_t i = 0; i < PAST_ACCOUNTS; i++) {
        if (values[i] == PAST_UNREAD)
            return;
        sum += values[i];
    }
    if (sum != 0)
        sim_fail(world->sim, "Y3: the accounts from %s/%s on hold %" PRId64 " at moment %u",
                 NAME(first), sum, moment);
}

void past_note_read(struct past_world *world, const struct past_read *read)
{
    int64_t *before = &world->moments[read->moment].values[read->key];
    enum past_kind kind = PAST_NAMES[read->key].kind;

    world->sim->reads++;
    if (world->sim->is_verbose)
        fprintf(stderr, "%10.6f past %s/%s at moment %u (%" PRIx64 ") is %" PRId64 "\n",
                (double)world->sim->now / 1e6, NAME(read->key), read->moment,
                world->moments[read->moment].time, read->value);
    if ((kind == PAST_VALUE || kind == PAST_SECRET) && read->value != 0)
        (void)model_shown(world, read->key, read->value, read->begun);
    if (*before != PAST_UNREAD && *before != read->value && model_is_exact(world, read->key))
        sim_fail(world->sim, "Y2: %s/%s at moment %u was %" PRId64 ", and is now %" PRId64,
                 NAME(read->key), read->moment, *before, read->value);
    *before = read->value;
    if (kind == PAST_ACCOUNT)
        model_check_bank(world, read->moment, read->key - read->key % PAST_ACCOUNTS);
    if (world->read_count < PAST_READS_MAX)
        world->reads[world->read_count++] = *read;
}

static void model_check_exact(struct past_world *world, const struct past_read *read)
{
    const struct past_key *key = &world->keys[read->key];
    uint64_t time = world->moments[read->moment].time;
    /* A version of an eventual counter lacks concurrent increments. model_check_counter has the
     * upper bound. */
    bool may_exceed =
        PAST_NAMES[read->key].kind == PAST_COUNTER && PAST_NAMES[read->key].space == PAST_EVENTUAL;

    for (uint32_t i = 0; i < key->version_count; i++) {
        const struct past_version *version = &key->versions[i];
        bool has_expired = version->expires_ms != 0 && version->expires_ms <= op_time_ms(time);
        int64_t expected = has_expired ? 0 : version->value;

        if (version->time == 0 && op_time_ms(time) < world->since_ms[PAST_NAMES[read->key].space])
            continue; /* only the policy of a backup has covered that time */
        if (version->time <= time && (time < version->until || version->time + 1 == key->current) &&
            (may_exceed ? read->value < expected : read->value != expected))
            sim_fail(world->sim, "Y1: %s/%s at moment %u is %" PRId64 ", expected %" PRId64,
                     NAME(read->key), read->moment, read->value, expected);
    }
}

/* An eventual key has one writer. Checks a read against the last write that it had to see. */
static void model_check_eventual(struct past_world *world, const struct past_read *read)
{
    uint64_t ms = op_time_ms(world->moments[read->moment].time);
    const struct past_write *shown = &world->writes[read->value], *last = NULL;
    bool may_be_replaced = false, has_late_write = false;

    for (uint32_t id = 1; id < world->write_count; id++) {
        const struct past_write *write = &world->writes[id];

        if (write->key != read->key || write->state == WRITE_REFUSED)
            continue;
        has_late_write |= write->is_blind && write->state != WRITE_ACKED;
        may_be_replaced |= write->time_ms <= ms || write->was_repeated;
        if (write->done != 0 && write->done < read->begun && write->time_ms - 1 < ms) {
            last = write;
            may_be_replaced = false;
        }
    }
    if (!last || shown == last)
        return;
    if (read->value != 0
            ? shown < last && shown->done != 0 && shown->etag == read->etag
            : !last->is_delete && !may_be_replaced && !has_late_write && last->expires_ms - 1 >= ms)
        sim_fail(world->sim, "Y1: %s/%s at moment %u is %" PRId64 ", and misses write %td",
                 NAME(read->key), read->moment, read->value, last - world->writes);
}

/* A backup also has every increment that was acknowledged before it began. */
static void model_check_counter(struct past_world *world, const struct past_read *read)
{
    const struct past_moment *moment = &world->moments[read->moment];
    uint64_t ms = op_time_ms(moment->time);
    uint64_t error = past_clock_error_ms(world);
    int64_t least = 0, most = 0;

    for (uint32_t id = 1; id < world->write_count; id++) {
        const struct past_write *write = &world->writes[id];

        if (write->key != read->key || write->state == WRITE_REFUSED)
            continue;
        most += sim_true_ms(world->sim, write->begun) <= ms + error;
        least += write->done != 0 && write->done < read->begun &&
                 (sim_true_ms(world->sim, write->done) + error < ms ||
                  (write->done < moment->opened && PAST_NAMES[read->key].space != PAST_EVENTUAL));
    }
    /* An eventual increment without an idempotency key may count twice after a failover. */
    if (read->value < least || (read->value > most && model_is_exact(world, read->key)))
        sim_fail(world->sim,
                 "Y1: %s/%s at moment %u is %" PRId64 ", expected %" PRId64 " to %" PRId64,
                 NAME(read->key), read->moment, read->value, least, most);
}

static void model_check_value(struct past_world *world, const struct past_read *read)
{
    const struct past_write *write = &world->writes[read->value];
    uint64_t ms = op_time_ms(world->moments[read->moment].time);

    if (read->value != 0 &&
        ((write->time_ms > ms && write->etag == read->etag) ||
         sim_true_ms(world->sim, write->begun) > ms + past_clock_error_ms(world)))
        sim_fail(world->sim, "Y1: %s/%s at moment %u is %" PRId64 ", which was written later",
                 NAME(read->key), read->moment, read->value);
    if (PAST_NAMES[read->key].space == PAST_EVENTUAL)
        model_check_eventual(world, read);
}

void past_check_reads(struct past_world *world)
{
    for (uint32_t i = 0; i < world->read_count && !world->sim->failure[0]; i++) {
        const struct past_read *read = &world->reads[i];
        enum past_kind kind = PAST_NAMES[read->key].kind;

        if (kind != PAST_ACCOUNT && model_is_exact(world, read->key) &&
            world->moments[read->moment].opened == 0)
            model_check_exact(world, read);
        if (kind == PAST_COUNTER)
            model_check_counter(world, read);
        if (kind == PAST_VALUE)
            model_check_value(world, read);
    }
}

/* --- lists of versions */

/* Returns the write of a version, or NULL. A DELETE is recognized by its entity tag. */
static struct past_write *model_write_of(struct past_world *world, const struct past_actor *walker,
                                         const struct result_version *version, int64_t value)
{
    enum past_kind kind = PAST_NAMES[walker->key].kind;

    if (kind != PAST_VALUE && kind != PAST_SECRET)
        return NULL;
    if (value != 0)
        return model_shown(world, walker->key, value, walker->begun);
    for (uint32_t id = 1; id < world->write_count; id++)
        if (world->writes[id].key == walker->key && world->writes[id].is_delete &&
            world->writes[id].etag == version->value.etag)
            return &world->writes[id];
    return NULL;
}

/* Returns whether a DELETE with this token may have made a version that shows a sibling. An HLC
 * that is ahead gives both the same millisecond. */
static bool model_may_outlive(const struct past_world *world, uint32_t key, uint32_t writer)
{
    for (uint32_t id = 1; !world->sim->plan.is_calm && id < world->write_count; id++)
        if (world->writes[id].key == key && world->writes[id].is_delete &&
            world->writes[id].writer == writer && PAST_NAMES[key].space == PAST_EVENTUAL)
            return true;
    return false;
}

static void model_note_write(struct past_world *world, const struct past_actor *walker,
                             struct past_write *write, const struct result_version *version)
{
    uint64_t ms = op_time_ms(version->id.stamp);
    uint64_t error = past_clock_error_ms(world);
    uint64_t since = world->since_ms[PAST_NAMES[walker->key].space];

    write->listed = walker->walk;
    if (ms != version->value.modified_ms)
        return; /* it has no time, or has outlived the deletion of a sibling */
    if (version->writer != 0 && version->writer != write->writer &&
        !model_may_outlive(world, walker->key, version->writer))
        sim_fail(world->sim, "Y4: write %td is listed with the token %u, not %u",
                 write - world->writes, version->writer, write->writer);
    if (write->done == 0)
        return;
    if (!write->is_delete && write->revision != version->id.actor)
        sim_fail(world->sim, "Y4: write %td is listed with another revision",
                 write - world->writes);
    if (write->etag != version->value.etag)
        return; /* an eventual write was applied twice */
    write->time_ms = ms;
    if (world->sim->plan.skew && write->begun < world->on_at[PAST_NAMES[walker->key].space])
        return; /* a write from before the history has the time of an HLC, which may be far ahead */
    /* If the HLC is ahead when history is turned on, the history begins that much later. */
    if (ms + error < sim_true_ms(world->sim, write->begun) ||
        (ms > sim_true_ms(world->sim, write->done) + error && since != 0 && ms > since))
        sim_fail(world->sim, "Y5: write %td is dated %" PRId64 " ms after it began",
                 write - world->writes, (int64_t)(ms - sim_true_ms(world->sim, write->begun)));
}

static void model_keep_version(struct past_world *world, uint32_t index,
                               const struct past_version *version)
{
    struct past_key *key = &world->keys[index];

    for (uint32_t i = 0; i < key->version_count; i++) {
        struct past_version *known = &key->versions[i];

        if (known->revision != version->revision ||
            (version->revision == 0 && known->time != version->time))
            continue;
        if (known->time != version->time || known->value != version->value ||
            (known->until != 0 && version->until != 0 && known->until != version->until))
            sim_fail(world->sim, "Y4: two lists disagree about the version %" PRIx64 " of %s/%s",
                     version->time, NAME(index));
        known->until = version->until ? version->until : known->until;
        return;
    }
    if (key->version_count < PAST_VERSIONS_MAX)
        key->versions[key->version_count++] = *version;
}

void past_note_version(struct past_world *world, struct past_actor *walker,
                       const struct result_version *version)
{
    struct past_version listed = {.revision = version->id.actor,
                                  .time = version->id.stamp,
                                  .until = walker->newer,
                                  .expires_ms = version->value.expires_ms,
                                  .value = version->number};
    struct past_write *write;

    if (version->value.is_tombstone)
        listed.value = 0;
    else if (version->value.meta.size > 3)
        listed.value =
            past_number(slice_of(version->value.meta.data + 3, version->value.meta.size - 3));
    if (world->sim->is_verbose)
        fprintf(stderr, "%10.6f past %s/%s lists %" PRIx64 " from %" PRIx64 ": %" PRId64 "\n",
                (double)world->sim->now / 1e6, NAME(walker->key), listed.revision, listed.time,
                listed.value);
    if (walker->newer != 0 && listed.time >= walker->newer)
        sim_fail(world->sim, "Y4: the versions of %s/%s are out of order", NAME(walker->key));
    if (walker->newer == 0 && world->is_final)
        world->keys[walker->key].current = listed.time + 1;
    walker->newer = listed.time;
    write = model_write_of(world, walker, version, listed.value);
    if (write)
        model_note_write(world, walker, write, version);
    /* The replicas of an eventual key answer at different times, so a list may have a version that
     * was written during the walk, and lack the one before. */
    if (PAST_NAMES[walker->key].space == PAST_EVENTUAL &&
        op_time_ms(listed.until) + past_clock_error_ms(world) >=
            sim_true_ms(world->sim, walker->begun))
        listed.until = 0;
    if (model_is_exact(world, walker->key))
        model_keep_version(world, walker->key, &listed);
}

/* Returns a time that the horizon has not passed. */
static uint64_t model_horizon_ms(const struct past_world *world, enum past_space space)
{
    return world->keep_ms == HISTORY_FOREVER_MS && world->bytes_max == 0 && world->since_ms[space]
               ? world->since_ms[space]
               : UINT64_MAX;
}

void past_check_walk(struct past_world *world, const struct past_actor *walker)
{
    const struct past_name *name = &PAST_NAMES[walker->key];

    for (uint32_t id = 1; name->kind == PAST_VALUE && id < world->write_count; id++) {
        const struct past_write *write = &world->writes[id];

        if (write->key == walker->key && !write->is_delete && write->done != 0 &&
            write->done < walker->begun && write->listed < walker->walk &&
            (write->time_ms > model_horizon_ms(world, name->space) ||
             past_is_kept(world, name->space, sim_true_ms(world->sim, write->begun))))
            sim_fail(world->sim, "Y4: the versions of %s/%s lack write %u", NAME(walker->key), id);
    }
}
