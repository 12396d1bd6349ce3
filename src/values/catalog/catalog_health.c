/* catalog_health.c: who checks what, and what is made of it. While home lives, its word counts. Of
 * up to three that stand in for a dead one two must agree, or one whose own way to the instance is
 * broken would take it out for everybody:
 *
 *      passing  passing  critical  -> passing        passing  critical  critical  -> critical
 *
 * Until so many have spoken, what home said last holds. */
#include "catalog_private.h"

#include <stdlib.h>

#include "ensure.h"
#include "hash.h"
#include "bisect.h"

/* --- peers */

static uint32_t peer_search(const struct catalog *catalog, uint64_t id8)
{
    uint32_t at;

    BISECT(at, catalog->peer_count, catalog->peers[at].id8 < id8);
    return at;
}

const struct catalog_peer *catalog_peer(const struct catalog *catalog, uint64_t id8)
{
    uint32_t at = peer_search(catalog, id8);

    return at < catalog->peer_count && catalog->peers[at].id8 == id8 ? &catalog->peers[at] : NULL;
}

bool catalog_peer_is_gone(const struct catalog *catalog, const struct catalog_peer *peer)
{
    if (!peer->is_removed || catalog_node(catalog, peer->id8))
        return false;
    for (uint32_t i = 0; i < catalog_count(catalog); i++)
        if (catalog_at(catalog, i)->home == peer->id8)
            return false;
    return true;
}

const struct catalog_peer *catalog_peer_named(const struct catalog *catalog, struct slice name)
{
    const struct catalog_peer *named = NULL;

    catalog_peer_each (peer, catalog)
        if (peer->name.size == name.size && (!named || (peer->is_alive && !named->is_alive)) &&
            service_name_compare(slice_of(peer->name.text, peer->name.size), name) == 0 &&
            !catalog_peer_is_gone(catalog, peer))
            named = peer;
    return named;
}

bool catalog_peer_is_hidden(const struct catalog *catalog, const struct catalog_peer *peer)
{
    return !peer->is_alive &&
           (catalog_peer_is_gone(catalog, peer) ||
            catalog_peer_named(catalog, slice_of(peer->name.text, peer->name.size))->is_alive);
}

uint32_t catalog_peer_count(const struct catalog *catalog)
{
    return catalog->peer_count;
}

const struct catalog_peer *catalog_peer_at(const struct catalog *catalog, uint32_t index)
{
    ensure(index < catalog->peer_count);
    return &catalog->peers[index];
}

struct address catalog_address(const struct catalog *catalog,
                               const struct catalog_instance *instance)
{
    const struct catalog_peer *home = catalog_peer(catalog, instance->home);
    struct slice host = catalog_host(catalog, instance);
    struct address address = {0};

    if (host.size > 0)
        (void)address_parse_host(host, &address);
    else if (home)
        address = home->address;
    address.port = instance->service.port;
    return address;
}

static bool home_lives(const struct catalog *catalog, uint64_t home)
{
    const struct catalog_peer *peer = catalog_peer(catalog, home);

    return peer && peer->is_alive;
}

bool catalog_meet(struct catalog *catalog, const struct catalog_peer *peer)
{
    uint32_t at = peer_search(catalog, peer->id8);

    if (at == catalog->peer_count || catalog->peers[at].id8 != peer->id8) {
        if (catalog->peer_count == catalog->peer_capacity) {
            uint32_t capacity = catalog->peer_capacity ? 2 * catalog->peer_capacity : 16;
            struct catalog_peer *more = realloc(catalog->peers, capacity * sizeof(*more));

            if (!more)
                return false;
            catalog->peers = more;
            catalog->peer_capacity = capacity;
        }
        memmove(catalog->peers + at + 1, catalog->peers + at,
                (catalog->peer_count++ - at) * sizeof(*catalog->peers));
        catalog->peers[at] = (struct catalog_peer){.id8 = peer->id8};
    }
    catalog->peers[at].incarnation = peer->incarnation;
    if (catalog->peers[at].is_alive == peer->is_alive &&
        catalog->peers[at].is_failed == peer->is_failed &&
        catalog->peers[at].is_removed == peer->is_removed &&
        catalog->peers[at].is_remote == peer->is_remote &&
        catalog->peers[at].is_scaler == peer->is_scaler &&
        label_equal(&catalog->peers[at].name, &peer->name) &&
        address_equal(&catalog->peers[at].address, &peer->address))
        return true;
    catalog->peers[at] = *peer;
    catalog->changed++;
    for (uint32_t i = 0; i < catalog->nodes.count; i++) /* their exported rows depend on peers */
        catalog->nodes.at[i]->hashed_at = 0;
    pointer_each (struct catalog_entry, entry, catalog->live.at,
                  catalog->live.count) /* others check those of the dead now */
        if (entry->shown.home == peer->id8 || (!peer->is_remote && !entry->shown.is_remote &&
                                               !home_lives(catalog, entry->shown.home)))
            catalog_touch(catalog, entry);
    return true;
}

unsigned catalog_checkers(const struct catalog *catalog, const struct catalog_instance *instance,
                          uint64_t checkers[CATALOG_CHECKERS])
{
    uint64_t scores[CATALOG_CHECKERS], name = catalog_name(instance->home, instance->id);
    unsigned count = 0;

    if (instance->is_remote)
        return 0;
    if (home_lives(catalog, instance->home)) {
        checkers[0] = instance->home;
        return 1;
    }
    if (catalog_external(catalog, instance->home))
        return 0;
    for (uint32_t i = 0; i < catalog->peer_count; i++) { /* rendezvous hashing */
        uint64_t id8 = catalog->peers[i].id8, score = hash_xxh64(name, &id8, sizeof(id8));
        unsigned at = count;

        if (!catalog->peers[i].is_alive || catalog->peers[i].is_remote)
            continue;
        for (; at > 0 && scores[at - 1] < score; at--) {
            if (at == CATALOG_CHECKERS)
                continue;
            scores[at] = scores[at - 1];
            checkers[at] = checkers[at - 1];
        }
        if (at == CATALOG_CHECKERS)
            continue;
        scores[at] = score;
        checkers[at] = id8;
        count += count < CATALOG_CHECKERS;
    }
    return count;
}

/* --- what checkers say */

static struct catalog_word *word_find(const struct catalog_entry *entry, uint64_t checker)
{
    for (unsigned i = 0; i < entry->said_count; i++)
        if (entry->said[i].checker == checker)
            return (struct catalog_word *)&entry->said[i];
    return NULL;
}

static bool word_is_before(const struct catalog_word *word, uint64_t checker, uint64_t stamp)
{
    return word->stamp != stamp ? word->stamp < stamp : word->checker < checker;
}

/* Returns the slot for a new checker's report, which may replace the oldest one, or NULL if it is
 * the oldest itself. All peers keep the same reports, in whatever order they receive them. */
static struct catalog_word *word_place(struct catalog_entry *entry, uint64_t checker,
                                       uint64_t stamp)
{
    struct catalog_word *oldest = NULL;

    for (unsigned i = 0; i < entry->said_count; i++)
        if (entry->said[i].checker != entry->shown.home &&
            (!oldest || word_is_before(&entry->said[i], oldest->checker, oldest->stamp)))
            oldest = &entry->said[i];
    if (entry->said_count - (word_find(entry, entry->shown.home) != NULL) < CATALOG_CHECKERS ||
        checker == entry->shown.home)
        return &entry->said[entry->said_count++];
    return oldest && word_is_before(oldest, checker, stamp) ? oldest : NULL;
}

struct check_state {
    struct slice id, output;
    enum health health;
};

static bool state_next(struct reader *in, struct check_state *state)
{
    uint8_t health;

    if (reader_left(in) == 0)
        return false;
    state->id = read_slice(in, read_u8(in));
    health = read_u8(in);
    state->output = read_slice(in, read_u16(in));
    if (health > HEALTH_PASSING)
        in->is_bad = true;
    state->health = (enum health)health;
    return !in->is_bad;
}

enum status catalog_hear(struct catalog *catalog, const struct message_health *told)
{
    struct catalog_entry *entry =
        (struct catalog_entry *)catalog_find(catalog, told->home, told->id);
    struct reader in = reader_over(told->states);
    struct catalog_word *word;
    struct check_state state;
    struct blob *states;

    while (state_next(&in, &state))
        continue;
    if (in.is_bad || told->states.size > SERVICE_STATES_MAX)
        return STATUS_BAD;
    if (!entry || entry->shown.is_remote)
        return STATUS_MISSING;
    word = word_find(entry, told->checker);
    if (word && word->stamp >= told->stamp)
        return STATUS_STALE;
    states = blob_copy(told->states);
    if (!states)
        return STATUS_MEMORY;
    catalog->digest -= catalog_print(&entry->shown);
    if (!word)
        word = word_place(entry, told->checker, told->stamp);
    if (word) {
        blob_drop(&word->states);
        *word = (struct catalog_word){told->checker, told->stamp, states};
    } else {
        blob_drop(&states);
    }
    catalog->digest += catalog_print(&entry->shown);
    if (!word)
        return STATUS_STALE;
    catalog_touch(catalog, entry);
    return STATUS_OK;
}

bool catalog_said(const struct catalog_instance *instance, unsigned index,
                  struct message_health *said)
{
    const struct catalog_entry *entry = (const struct catalog_entry *)instance;

    if (index >= entry->said_count)
        return false;
    *said = (struct message_health){.home = instance->home,
                                    .id = instance->id,
                                    .checker = entry->said[index].checker,
                                    .stamp = entry->said[index].stamp,
                                    .states = blob_slice(entry->said[index].states)};
    return true;
}

uint64_t catalog_reported(const struct catalog *catalog, const struct catalog_instance *instance)
{
    const struct catalog_word *word =
        word_find((const struct catalog_entry *)instance, instance->home);

    return catalog_external(catalog, instance->home) ? instance->stamp : word ? word->stamp : 0;
}

/* What a word (NULL: none) says of a check; false: nothing. */
static bool word_of(const struct catalog_word *word, struct slice check, struct check_state *state)
{
    struct reader in = reader_over(word ? blob_slice(word->states) : SLICE_NONE);
    struct check_state said;

    while (state_next(&in, &said)) {
        if (!slice_equal(said.id, check))
            continue;
        *state = said;
        return true;
    }
    return false;
}

/* --- what follows */

/* The latest word of a stand-in before `before` and since home last spoke; NULL: there is none. */
static const struct catalog_word *word_before(const struct catalog_entry *entry, uint64_t before)
{
    const struct catalog_word *home = word_find(entry, entry->shown.home), *latest = home;

    for (unsigned i = 0; i < entry->said_count; i++)
        if (entry->said[i].stamp < before && (!latest || entry->said[i].stamp > latest->stamp))
            latest = &entry->said[i];
    return latest == home ? NULL : latest;
}

/* What stand-ins say of a check, the best first; returns how many. Who stands in today counts;
 * while fewer than `needed` of them have looked, also who did before. */
static unsigned stand_ins(const struct catalog_entry *entry, const uint64_t *checkers,
                          unsigned count, struct slice check, struct check_state *said)
{
    unsigned needed = count < 2 ? count : 2, spoken = 0;

    for (unsigned pass = 0; pass < 2; pass++) {
        const struct catalog_word *word = word_before(entry, UINT64_MAX);

        for (; word && (pass == 0 || spoken < needed); word = word_before(entry, word->stamp)) {
            struct check_state state;
            unsigned at = spoken;
            bool is_now = false;

            for (unsigned i = 0; i < count; i++)
                is_now |= checkers[i] == word->checker;
            if (is_now != (pass == 0) || !word_of(word, check, &state))
                continue;
            for (; at > 0 && said[at - 1].health < state.health; at--)
                said[at] = said[at - 1];
            said[at] = state;
            spoken++;
        }
    }
    return spoken;
}

enum health catalog_check_health(const struct catalog *catalog,
                                 const struct catalog_instance *instance,
                                 const struct service_check *check, struct slice *output)
{
    const struct catalog_entry *entry = (const struct catalog_entry *)instance;
    struct check_state said[SAID_MAX], home = {.health = check->first};
    uint64_t checkers[CATALOG_CHECKERS];
    unsigned count = catalog_checkers(catalog, instance, checkers), needed = count < 2 ? count : 2;

    if (catalog_external(catalog, instance->home)) {
        *output = check->target;
        return check->first;
    }
    if (check->kind == CHECK_TTL && entry->is_restored)
        home.health = HEALTH_CRITICAL;
    (void)word_of(word_find(entry, instance->home), check->id, &home);
    *output = home.output;
    if (instance->is_remote || home_lives(catalog, instance->home))
        return home.health;         /* a copy has the states that its own cell has computed */
    if (check->kind == CHECK_TTL) { /* its heartbeats went there */
        *output = slice_text("the peer that receives its heartbeats is dead");
        return HEALTH_CRITICAL;
    }
    if (needed == 0 || stand_ins(entry, checkers, count, check->id, said) < needed)
        return home.health;
    *output = said[needed - 1].output;
    return said[needed - 1].health;
}

/* Returns the worst state of the checks of one registration. */
static enum health health_of_checks(const struct catalog *catalog,
                                    const struct catalog_instance *instance)
{
    struct reader checks = reader_over(instance->service.checks);
    enum health least = HEALTH_PASSING;
    struct service_check check;
    struct slice output;

    while (service_check_next(&checks, &check)) {
        enum health health = catalog_check_health(catalog, instance, &check, &output);

        least = health < least ? health : least;
    }
    return least;
}

enum health catalog_health(const struct catalog *catalog, const struct catalog_instance *instance)
{
    const struct catalog_instance *node = catalog_node(catalog, instance->home);
    enum health own, shared;

    if (instance->flags & SERVICE_HELD)
        return HEALTH_CRITICAL;
    if (instance->service.checks.size == 0 && !home_lives(catalog, instance->home) &&
        !catalog_external(catalog, instance->home))
        return HEALTH_CRITICAL; /* nobody else can tell */
    own = health_of_checks(catalog, instance);
    shared = node ? health_of_checks(catalog, node) : HEALTH_PASSING;
    return own < shared ? own : shared;
}

struct service_load catalog_load_of(const struct catalog *catalog, struct slice name, uint32_t *at)
{
    struct service_load load = {.mean = LOAD_UNKNOWN};
    uint32_t sum = 0, told = 0;

    for (; *at < catalog_count(catalog); ++*at) {
        const struct catalog_instance *instance = catalog_at(catalog, *at);

        if (service_name_compare(instance->service.name, name) != 0)
            break;
        load.instances++;
        if (instance->flags & SERVICE_DRAINING)
            continue;
        if (catalog_health(catalog, instance) == HEALTH_CRITICAL) {
            load.lost += instance->load != LOAD_UNKNOWN;
            continue;
        }
        load.healthy++;
        told += instance->load != LOAD_UNKNOWN;
        sum += instance->load != LOAD_UNKNOWN ? instance->load : 0;
    }
    if (told > 0)
        load.mean = (uint16_t)((sum + told / 2) / told);
    return load;
}
