/* node_pace.c: how many requests clients make through this peer and how long they take; now, and
 * for the last hour as one sample each ten seconds. To count is all that a request costs. Samples
 * have the same numbers at all peers, so that they can be laid beside each other.
 *
 *   counted since the start --.--------.-----.-----.-> now
 *                             |        |     |     |
 *                     sample begun   marks[0] [1]  |     rate now = (now - marks[0]) / time
 *
 * Marks move on when somebody asks, once a second. */
#include "node_request_impl.h"

#define MARK_US INSTANT_S(1)
#define MARK_OLD_US INSTANT_S(5)    /* nobody has asked for so long: the sample's begin will do */
#define RATE_MIN_US INSTANT_MS(500) /* one request in no time is no rate */

/* --- what happens */

static bool pace_is_failure(enum status status)
{
    static const enum status failures[] = {
        STATUS_DEADLINE, STATUS_OVERLOAD, STATUS_READ_ONLY,      STATUS_RECOVERING,
        STATUS_CORRUPT,  STATUS_IO,       STATUS_UNREACHABLE,    STATUS_NOT_READY,
        STATUS_NO_SPACE, STATUS_MEMORY,   STATUS_UNKNOWN_OUTCOME};

    for (unsigned i = 0; i < sizeof(failures) / sizeof(failures[0]); i++)
        if (status == failures[i])
            return true;
    return false;
}

/* Four places for each doubling of the time, in microseconds. */
static unsigned pace_place(uint64_t took_us)
{
    unsigned top = took_us < 4 ? 0 : 63u - (unsigned)__builtin_clzll(took_us);
    unsigned place =
        top < 2 ? (unsigned)took_us : (top - 1) * 4 + (unsigned)(took_us >> (top - 2) & 3);

    return place < PACE_TOOK ? place : PACE_TOOK - 1;
}

/* The middle of a place. */
static uint32_t pace_us(unsigned place)
{
    unsigned shift = place < 8 ? 0 : place / 4 - 1;

    return place < 4 ? place : ((4 + place % 4) << shift) + (1u << shift) / 2;
}

void node_pace_done(struct node *node, const struct op *op, instant started, enum status status)
{
    struct pace *now = &node->state.pace->now;

    if (node_op_is_write(op))
        now->writes++;
    else if (op->kind == OP_GET || op->kind == OP_LIST || op->kind == OP_COLLECTION)
        now->reads++;
    else
        return;
    now->errors += status != STATUS_OK && pace_is_failure(status);
    if (!op_may_wait(op))
        now->took[pace_place(node->now - started)]++;
}

void node_pace_came(struct node *node, uint64_t id8, const struct frame *frame,
                    const struct message *message)
{
    bool is_op = message->kind == MESSAGE_OP;
    struct node_peer *peer;

    if (!is_op && message->kind != MESSAGE_PUT_OBJ && message->kind != MESSAGE_GET_OBJ)
        return;
    peer = node_peer(node, id8);
    if (!peer)
        return;
    if (message->kind == MESSAGE_GET_OBJ ||
        (is_op && (message->op.kind == OP_GET || message->op.kind == OP_LIST ||
                   message->op.kind == OP_COLLECTION)))
        peer->flows.now.reads++;
    else if (!is_op && (frame->request == 0 || frame->priority == FRAME_PRIORITY_MAX))
        peer->flows.now.mended++; /* a read found it, or a hint was kept */
    else
        peer->flows.now.writes++;
}

/* --- samples */

static void pace_note(struct node *node, const struct pace_note *note)
{
    node->state.pace->notes[node->state.pace->note_count++ % PACE_NOTES] = *note;
}

/* A member has another rank now. */
static void node_pace_view(struct node *node, const struct swim_output *change)
{
    uint64_t id8 = change->id8, accuser = change->from;
    struct node_peer *peer = node_peer(node, id8);

    if (peer)
        peer->accuser = accuser;
    pace_note(node, &(struct pace_note){.sample = node->wall_ms / MESH_SAMPLE_MS,
                                        .peer = id8,
                                        .accuser = accuser,
                                        .is_view = true,
                                        .rank = (uint8_t)change->rank});
}

/* So many of 100 took no longer. */
static uint32_t pace_took(const struct pace *now, const struct pace *was, unsigned percent)
{
    uint64_t all = 0, seen = 0;

    for (unsigned i = 0; i < PACE_TOOK; i++)
        all += now->took[i] - was->took[i];
    for (unsigned i = 0; i < PACE_TOOK; i++) {
        seen += now->took[i] - was->took[i];
        if (all > 0 && seen * 100 >= all * percent)
            return pace_us(i);
    }
    return MESH_NONE;
}

static struct mesh_sample pace_since(const struct pace *now, const struct pace *was)
{
    return (struct mesh_sample){.reads = now->reads - was->reads,
                                .writes = now->writes - was->writes,
                                .errors = now->errors - was->errors,
                                .median_us = pace_took(now, was, 50),
                                .slow_us = pace_took(now, was, 99)};
}

/* Notes the largest flows of the sample that ends. */
static void pace_note_flows(struct node *node)
{
    for (unsigned i = 0; i < PACE_NOTED_FLOWS; i++) {
        struct pace_note note = {.sample = node->state.pace->sample};
        struct node_peer *from = NULL;

        list_each (struct node_peer, peer, &node->peer_list, in_peers) {
            uint32_t moved = peer->flows.now.moved - peer->flows.sample.moved;
            uint32_t mended = peer->flows.now.mended - peer->flows.sample.mended;

            if ((uint64_t)moved + mended <= (uint64_t)note.moved + note.mended)
                continue;
            note.moved = moved;
            note.mended = mended;
            from = peer;
        }
        if (!from)
            break;
        note.peer = from->id8;
        from->flows.sample = from->flows.now; /* the next is the next smaller */
        pace_note(node, &note);
    }
    list_each (struct node_peer, peer, &node->peer_list, in_peers) {
        struct node_flows *flows = &peer->flows;

        flows->sample = flows->now;
    }
}

/* Ends a sample when its time is up; called each second. */
static void node_pace_tick(struct node *node)
{
    struct node_pace *pace = node->state.pace;
    uint64_t number = node->wall_ms / MESH_SAMPLE_MS;

    if (number == pace->sample)
        return;
    if (number > pace->sample && pace->sample > 0) { /* else the clock was set back */
        struct mesh_sample *sample = &pace->samples[pace->sample % MESH_SAMPLES];

        *sample = pace_since(&pace->now, &pace->begun.was);
        sample->number = pace->sample;
        pace_note_flows(node);
    }
    pace->sample = number;
    pace->begun = (struct pace_mark){.at = node->now, .was = pace->now};
}

/* --- now */

/* The time that rates go by; marks move on. */
uint64_t node_pace_mark(struct node *node)
{
    struct node_pace *pace = node->state.pace;
    bool is_old = node->now - pace->marks[1].at > MARK_OLD_US;

    if (is_old || node->now - pace->marks[1].at >= MARK_US) {
        pace->marks[0] = is_old ? pace->begun : pace->marks[1];
        pace->marks[1] = (struct pace_mark){.at = node->now, .was = pace->now};
        list_each (struct node_peer, peer, &node->peer_list, in_peers) {
            struct node_flows *flows = &peer->flows;

            flows->marks[0] = is_old ? flows->sample : flows->marks[1];
            flows->marks[1] = flows->now;
        }
    }
    return node->now - pace->marks[0].at > RATE_MIN_US ? node->now - pace->marks[0].at
                                                       : RATE_MIN_US;
}

uint32_t node_pace_rate(uint64_t count, uint64_t time_us)
{
    uint64_t rate = count * 1000000u / (time_us / 1000u);

    return rate < UINT32_MAX ? (uint32_t)rate : UINT32_MAX;
}

struct mesh_sample node_pace_now(struct node *node, uint64_t time_us)
{
    struct mesh_sample now = pace_since(&node->state.pace->now, &node->state.pace->marks[0].was);

    now.reads = node_pace_rate(now.reads, time_us);
    now.writes = node_pace_rate(now.writes, time_us);
    now.errors = node_pace_rate(now.errors, time_us);
    return now;
}

void node_set_usage(struct node *node, const struct mesh_usage *usage)
{
    node->state.pace->usage = *usage;
}

const struct node_pace *node_pace(const struct node *node)
{
    return node->state.pace;
}

const struct node_subsystem node_pace_subsystem = {
    .state_size = sizeof(struct node_pace), .tick = node_pace_tick, .rank_changed = node_pace_view};
