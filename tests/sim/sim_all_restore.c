/* sim_all_restore.c: an operator restores keys while the faults and the other commands of the
 * profile `all` continue (sim_all.h). Each cycle takes a new key through the steps below, in an
 * eventual or a strong namespace. A write that fails may take effect later, so it ends the cycle.
 *
 *   U5  a restore brings back an archived key that is absent, and keeps a newer value */
#include "rows.h"
#include "sim_all.h"

enum restore_step { MAKE_STRONG, WRITE, BACK_UP, CHANGE, RESTORE, CHECK };

struct restorer {
    struct prng rng;
    enum restore_step step;
    uint32_t cycle, checked, peer;
    bool is_strong, deletes;
    ticket asked; /* 0: no op is in flight */
    uint8_t row[1024];
    size_t row_size;
};

static void restorer_continue(struct sim *sim, enum restore_step step)
{
    struct restorer *own = sim->state;
    uint64_t most = step == RESTORE ? INSTANT_S(4) : INSTANT_MS(100); /* GC may or may not run */

    if (step == WRITE) {
        own->cycle++;
        own->is_strong = prng_chance(&own->rng, 1, 2);
        own->deletes = prng_chance(&own->rng, 2, 3);
    }
    own->step = step;
    own->asked = 0;
    (void)sim_after(sim, prng_between(&own->rng, 1, most), SIM_PROFILE, SLICE_NONE);
}

static struct op restorer_op(const struct restorer *own, struct slice key)
{
    struct op op = {.ns = slice_text(own->is_strong ? "restored-strong" : "restored"), .key = key};

    switch (own->step) {
    case MAKE_STRONG:
        return (struct op){.kind = OP_SPACE_PUT,
                           .ns = slice_text("restored-strong"),
                           .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    case WRITE:
    case CHANGE:
        op.kind = own->step == CHANGE && own->deletes ? OP_DELETE : OP_PUT;
        if (op.kind == OP_PUT)
            op.kv.body = slice_text(own->step == WRITE ? "archived" : "newer");
        return op;
    case BACK_UP:
        op.kind = OP_SCAN;
        op.scan.is_single_row = true;
        return op;
    case RESTORE:
        return (struct op){.kind = OP_RESTORE, .restore.rows = slice_of(own->row, own->row_size)};
    case CHECK:
        op.kind = OP_GET;
        return op;
    }
    ensure_unreachable();
}

static void restorer_act(struct sim *sim, const struct sim_event *due)
{
    struct restorer *own = sim->state;
    struct sim_node *peer = &sim->nodes[prng_below(&own->rng, sim->node_count)];
    struct event event = {.kind = EVENT_REQUEST};
    char key[16];

    (void)due;
    if (!peer->node || peer->paused_until > sim->now || !sim->are_clients_on) {
        restorer_continue(sim, own->step);
        return;
    }
    (void)snprintf(key, sizeof key, "k%u", own->cycle);
    own->peer = peer->index;
    event.request.op = restorer_op(own, slice_text(key));
    event.request.ticket = own->asked = ++sim->tickets;
    sim_step(sim, peer, &event);
}

static void restorer_failed(struct sim *sim)
{
    const struct restorer *own = sim->state;

    restorer_continue(sim, own->step == CHANGE ? WRITE : own->step);
}

static void restorer_archive(struct sim *sim, const struct result_scan *scan)
{
    struct restorer *own = sim->state;
    struct writer out = writer_over(own->row, sizeof own->row);

    if (scan->item_count != 1) {
        sim_fail(sim, "U5: a backup of k%u has %u rows", own->cycle, scan->item_count);
        return;
    }
    row_write(&out, &(struct row){scan->items->ns, scan->items->key, scan->items->object});
    ensure(!out.is_full);
    own->row_size = out.size;
}

static void restorer_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                           const struct result *result)
{
    struct restorer *own = sim->state;
    const char *expected = own->deletes ? "archived" : "newer";

    (void)peer;
    if (asked != own->asked)
        return;
    if (own->step == CHECK && (result->status == STATUS_OK || result->status == STATUS_MISSING)) {
        if (result->status != STATUS_OK ||
            !slice_equal(result->values[0].body, slice_text(expected)))
            sim_fail(sim, "U5: k%u (strong: %d) does not have the %s value after a restore",
                     own->cycle, own->is_strong, expected);
        own->checked++;
        restorer_continue(sim, WRITE);
    } else if (result->status != STATUS_OK || (own->step != RESTORE && result->is_repeat)) {
        restorer_failed(sim);
    } else {
        if (own->step == BACK_UP)
            restorer_archive(sim, &result->scan);
        restorer_continue(sim, own->step + 1);
    }
}

static void restorer_lost(struct sim *sim, const struct sim_node *peer)
{
    const struct restorer *own = sim->state;

    if (own && own->asked && own->peer == peer->index)
        restorer_failed(sim);
}

static void restorer_start(struct sim *sim)
{
    struct restorer *own = sim->state = calloc(1, sizeof *own);

    ensure(own);
    prng_init(&own->rng, sim->seed ^ 0x7e5704eull);
    restorer_continue(sim, MAKE_STRONG);
}

static void restorer_final(struct sim *sim)
{
    if (((struct restorer *)sim->state)->checked == 0)
        sim_fail(sim, "U5: no restore has succeeded");
}

static void restorer_close(struct sim *sim)
{
    free(sim->state);
}

const struct sim_profile ALL_RESTORES = {.start = restorer_start,
                                         .act = restorer_act,
                                         .reply = restorer_reply,
                                         .lost = restorer_lost,
                                         .final = restorer_final,
                                         .close = restorer_close};
