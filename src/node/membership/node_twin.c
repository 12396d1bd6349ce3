/* node_twin.c: stops one of two processes that have the same identity, because a machine or its
 * data directory was copied (docs/internals/membership.md#clones).
 *
 * A peer stores the address that it advertises. If a start finds another address there, it dials
 * that one before it reads the rest of `sys`, and so before it gossips, votes or serves clients. If
 * another process answers with its identity, it stops. Twins that miss each other in this check
 * meet in gossip (swim_self.c). */
#include "node_membership_impl.h"

#define CHECK_US INSTANT_S(2) /* delays a start if packets to the former address are dropped */

struct node_twin {
    struct address former; /* the stored address; family 0: there is none */
    link_id link;          /* to that address, while the check runs; otherwise 0 */
    bool is_checked;
    bool has_moved;                    /* this process did not answer at that address */
    bool has_lost;                     /* it stops, and `former` is its twin's address */
    void (*resume)(struct node *node); /* continues the start */
};

bool node_twin_check(struct node *node, struct slice row, void (*resume)(struct node *node))
{
    struct node_twin *twin = node->state.twin;
    struct reader in = reader_over(row);
    struct address former;
    struct node_link *link;

    wire_address_read(&in, &former);
    if (twin->is_checked || in.is_bad)
        return twin->link != 0;
    twin->is_checked = true;
    twin->former = former;
    if ((address_equal(&former, &node->config.addresses[0]) && !node->config.has_fixed_address) ||
        !(link = node_link_dial(node, &former)))
        return false;
    link->is_join = true;
    twin->link = link->id;
    twin->resume = resume;
    node_join_remember(node, &former); /* another member may have that address now */
    node_wake(node, SUBSYSTEM_TWIN, node->now + CHECK_US);
    return true;
}

/* The twin goes on without this store, so a later start must recover. */
static void twin_stop(struct node *node)
{
    node_trace(node, TRACE_MEMBER_TWIN, node->self, 0, 0);
    node_lack_all(node);
    node->phase = NODE_STOPPED;
    effects_push(node->fx, EFFECT_STOP)->stop.reason = STATUS_CONFLICT;
}

static void twin_checked(struct node *node, enum status reason)
{
    struct node_twin *twin = node->state.twin;

    if (!twin->link)
        return;
    twin->link = 0;
    twin->has_moved = reason != STATUS_OURSELVES;
    if (reason == STATUS_CONFLICT)
        twin_stop(node);
    else
        twin->resume(node);
}

static void twin_give_up(struct node *node)
{
    if (node->state.twin->link)
        node_link_close(node, node_link_find(node, node->state.twin->link), STATUS_DEADLINE);
}

/* Another peer has answered at the former address. */
static void twin_linked(struct node *node, struct node_link *link)
{
    if (link->id == node->state.twin->link)
        twin_give_up(node);
}

/* A process that began earlier has a lower boot counter, and its records are known to the peer
 * through which this one joined. Any other may have voted in place of this one. */
void node_twin_overtaken(struct node *node, uint64_t boot_counter)
{
    /* The others reject our datagrams since they have heard from the other process. */
    node_send_all(
        node, &(struct message){.kind = MESSAGE_SELF, .self.record = swim_own_record(node->swim)});
    if (node->is_joined || boot_counter >= node->boot_counter)
        node_outdated(node, boot_counter);
}

/* The former address stays until the other members know the new one. */
static void twin_persist(struct node *node, struct node_sys_rows *out)
{
    const struct node_twin *twin = node->state.twin;
    bool is_known = twin->former.family == 0 || node->is_joined || swim_count(node->swim) <= 1;
    struct writer body = writer_local(WIRE_ADDRESS_SIZE_MAX);

    if (!node->is_founded)
        return;
    wire_address_write(&body,
                       is_known && !twin->has_lost ? &node->config.addresses[0] : &twin->former);
    node_persist_row(node, &out->rows[out->count++], slice_text(NODE_SYS_ADDRESS),
                     writer_done(&body));
}

static void twin_stored(struct node *node, const struct node_write *write, enum status status)
{
    (void)write, (void)status;
    twin_stop(node);
}

/* Stores the twin's address, so that the next start stops before it votes. */
void node_twin_lost(struct node *node, const struct address *address)
{
    struct node_twin *twin = node->state.twin;
    struct node_sys_rows out = {.rows = effects_alloc(node->fx, sizeof(*out.rows))};
    struct node_write *write;

    if (twin->has_lost)
        return;
    twin->has_lost = true;
    twin->former = *address;
    node_lack_all(node); /* it votes no more */
    twin_persist(node, &out);
    write = node->is_read_only || out.count == 0 ? NULL : node_write_start(node, out.rows, 1);
    if (write)
        write->done = twin_stored;
    else
        twin_stop(node);
}

static void twin_show(struct node *node, struct result_cluster *status)
{
    if (node->state.twin->has_moved && !node->is_joined)
        status->former_address = node->state.twin->former;
}

const struct node_subsystem node_twin_subsystem = {.state_size = sizeof(struct node_twin),
                                                   .timer = twin_give_up,
                                                   .show = twin_show,
                                                   .persist = twin_persist,
                                                   .seed_linked = twin_linked,
                                                   .seed_failed = twin_checked};
