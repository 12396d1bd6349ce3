/* node_core.h: the interface of core, on which all other folders of a node are built. A node is one
 * struct (node_state.h); an event changes it and produces effects. Core keeps peers, links and the
 * lists that all peers share, finds the owners of a key, reads and writes rows, builds replies and
 * schedules tasks. It reaches higher folders only through task handlers and node_above.h. */
#ifndef GOSSAMER_NODE_CORE_H
#define GOSSAMER_NODE_CORE_H

#include "node_broadcast.h"
#include "node_replicated.h"
#include "node_state.h"
#include "node_walk.h"
#include "node_value.h"
#include "node_journal.h"

/* Splits a row key like store_key_split, but omits the hash prefix. False: the key is invalid. */
static inline bool node_row_split(struct slice row_key, struct slice *ns, struct slice *name)
{
    uint64_t prefix;

    return store_key_split(row_key, &prefix, ns, name) == STATUS_OK;
}

/* Gets only the namespace of a row key. False: the key is invalid. */
static inline bool node_row_namespace(struct slice row_key, struct slice *ns)
{
    return node_row_split(row_key, ns, &(struct slice){0});
}

/* Returns the row key of a task. `buffer` has STORE_KEY_SIZE_MAX bytes. */
static inline struct slice node_task_key(const struct node_task *task, uint8_t *buffer)
{
    return store_key_obj(task->hash_prefix, task->op.ns, task->op.key, buffer);
}

/* --- node_atomic.c */

/* Joins all writes among the effects from index `first` on into one atomic write. There must be
 * at least one. Each of them still finishes in node_stored, with the same status. */
void node_atomic_join(struct node *node, uint32_t first);
/* Returns the newest queued write of a row, or NULL. */
const struct node_write *node_row_write(const struct node *node, struct slice row_key);

/* --- node_balance.c */

/* Callback of quorum: returns whether it may query one more owner. */
bool node_quorum_may_ask(void *context, enum quorum_why why);
/* Callback of quorum: records how a query to an owner ended, and how long it took. */
void node_quorum_ended(void *context, uint64_t to, enum quorum_end end, uint64_t took_us);
/* Sorts the owners of a request in the order in which to query them, this peer first. */
void node_balance_order(struct node *node, const struct node_task *task,
                        struct quorum_request *request, struct quorum_owner *owners);
/* Writes the order in which to query the peers `ids` for a task. */
void node_balance_rank(struct node *node, const struct node_task *task, const uint64_t *ids,
                       uint8_t count, uint8_t *order);
/* Returns whether a member is in another zone than this peer. */
bool node_peer_is_remote(const struct node *node, uint64_t id8);
/* Counts a request to an owner. False: the budget for hedges or retries is used up. */
bool node_may_ask(struct node *node, enum quorum_why why, bool is_read);

/* --- node_core.c */

/* A trace point: for the log, and for people who look at what happened lately. */
void node_trace(struct node *node, enum trace_code code, uint64_t a, uint64_t b, uint64_t c);
/* Returns a number that cannot be predicted. node_map_init seeds a map with such numbers. */
uint64_t node_random(struct node *node);
void node_map_init(struct node *node, struct map *map, uint32_t capacity);
/* The next stamp of the hybrid clock. */
uint64_t node_stamp(struct node *node);
/* A hash that stands for a founding; 0: it cannot be written. */
uint64_t node_founding_sum(const struct founding_record *record);
/* The same of our own; 0: we belong to no cluster yet. */
uint64_t node_founding_hash(const struct node *node);
/* Tells whether an operator has expelled a peer for good. */
bool node_is_expelled(const struct node *node, uint64_t id8);
/* Tells whether this peer joins with an invite and has no key of the cluster yet. */
bool node_is_guest(const struct node *node);
/* Returns whether a live member has this address. */
bool node_is_alive_at(const struct node *node, const struct address *address);
/* Wall clock as most peers have it, ms since 1970. */
uint64_t node_wall_ms(const struct node *node);

/* --- node_acks.c */

/* Tells a peer that what it asked to be stored is durable here, with all that is in this turn. */
void node_ack(struct node *node, uint64_t to, uint64_t request);

/* --- node_class.c */

/* The class of replicas of a namespace. */
unsigned node_class(const struct node *node, struct slice ns);
/* What the row keys of a key begin with, under the settings we know. */
uint64_t node_key_prefix(const struct node *node, struct slice ns, struct slice key);
/* Tells whether a row lies in a partition that is not of its namespace's class. */
bool node_row_is_misplaced(const struct node *node, struct slice row_key);

/* --- node_clock.c */

/* The object as a client would see it now: `object` itself, or a copy of it in scratch. What is
 * stored keeps the bytes of expired values. */
const struct crdt_object *node_seen(struct node *node, const struct op *op,
                                    const struct crdt_object *object);
/* Takes the wall clock of an event. What it returns is what everything in the node goes by. */
uint64_t node_clock_take(struct node *node, uint64_t wall_ms);
/* Returns the time `ms` milliseconds ago, or 0 if that was before 1970. */
uint64_t node_wall_ago(const struct node *node, uint64_t ms);
#define CLOCK_SKEW_MS 2000u /* each of two peers may be a second away from the agreed time */
/* Tells what time it is here, and by most clocks. */
void node_clock_tell(const struct node *node, struct message_ack *ack);
/* An answer to a PING of ours. */
void node_clock_heard(struct node *node, const struct swim_from *sender,
                      const struct message_ack *ack);
/* Tells whether it is known what time it is; brings what most clocks say up to date. */
bool node_clock_is_known(struct node *node);
/* Returns whether idempotency records count although they have expired, because the time may have
 * jumped forward during their life: this peer has seen a jump, or has restarted. */
bool node_clock_keeps_retries(const struct node *node);
/* Makes the time unknown and discards all samples. node_wall continues from the previous time. */
void node_clock_doubt(struct node *node);
/* Another peer can be asked now. */
void node_clock_reached(struct node *node);
/* Returns whether the time is unknown and a value of the object expires, so that a request must be
 * refused. CONSISTENCY_ONE allows stale values, so it only counts values that appear expired. */
bool node_clock_may_misjudge(struct node *node, const struct crdt_object *object,
                             enum consistency consistency);
/* Decides whether this peer's clock can be trusted for an operation. Returns OK or the refusal.
 * node_clock_admits lets a task wait for the time first; false: the task was paused or has failed.
 */
enum status node_clock_check(struct node *node, const struct op *op);
bool node_clock_admits(struct node *node, struct node_task *task);
/* Returns whether requests must wait for the clocks of other peers, and asks for them if so. */
bool node_clock_waits(struct node *node);
/* Does the same, and pauses the task if it must wait. It also returns true after it has failed a
 * task that needs a quorum while the time is unknown and the clocks differ. */
bool node_clock_holds(struct node *node, struct node_task *task);
/* Records that the HLC has fallen from the timestamp `from`, so that timestamps can repeat. */
void node_rewind_note(struct node *node, uint64_t from);
/* The clock that is farthest from that of most, for people. */
void node_clock_show(struct node *node, struct result_cluster *cluster);

/* --- node_contact.c */

/* Reads contacts from a message, `max` at most. */
unsigned node_overlay_unpack(struct slice packed, struct contact *contacts, unsigned max);
/* Looks for ourselves, beginning with those that are named: by the seed when we join, and with
 * nobody new for as long as none of our cell has told us its list. */
void node_overlay_seek(struct node *node, struct slice packed);
/* Remembers where a peer outside our view is. */
bool node_overlay_remember(struct node *node, const struct contact *contact);
/* Some contact that shares so many bits with us; 0: none. */
uint64_t node_overlay_outside(struct node *node, unsigned bucket);
/* Returns a contact in the subtree of cells whose ids first differ from this peer's at bit
 * `bucket`, or 0 if none is known. It is the same one while its link lasts, so messages keep their
 * order. */
uint64_t node_cell_contact(struct node *node, unsigned bucket);
/* Replaces that contact, because it has not answered. */
void node_cell_contact_failed(struct node *node, unsigned bucket);

/* --- node_effects.c */

/* effects_keep returns bytes that live until reset: those given, when they lie in the arena, in a
 * pin or in a blob that is held, else a copy. */
struct slice effects_keep(struct effects *effects, struct slice bytes);

/* Copies an array into the arena. */
void *effects_copy_items(struct effects *effects, const void *items, size_t size);

/* --- node_cache.c */

/* Allocates the row cache. False: no memory. */
bool node_cache_open(struct node *node, uint64_t seed);
void node_cache_close(struct node *node);
/* Returns the bytes that the cache may use. */
uint64_t node_cache_limit(const struct node *node);
/* Returns a reference that keeps a cached record valid, or NULL. */
struct blob *node_cache_get(struct node *node, struct slice row_key, struct slice *record);
/* Caches a record that was committed. NULL or an empty one only removes the previous record. */
void node_cache_stored(struct node *node, struct slice row_key, struct blob *record);
/* Verifies and caches a record or a head that the engine has returned. Status as of
 * store_record_open. */
enum status node_cache_loaded(struct node *node, const struct store_row *row, struct slice *object);
/* Remove one row from the cache, or all rows. */
void node_cache_drop(struct node *node, struct slice row_key);
void node_cache_clear(struct node *node);
/* Decodes the row that a task has loaded, which may be only its metadata. */
enum status node_head_decode(const struct node_task *task, struct slice row,
                             struct crdt_object *object);

/* --- node_lacking.c */
/* Returns whether a peer's full disk has refused writes that anti-entropy has not made up for. */
bool node_available_misses(struct node *node, uint64_t id8);
/* Returns a hash of the peers for which node_available_misses is true; 0 if there are none. */
uint64_t node_available_missing(struct node *node);
/* Sends the first report of a recovery without waiting for the next tick. */
void node_available_recovers(struct node *node);
/* A peer has sent the bitmap of the partitions that it is recovering; empty: none. A `count` of 1
 * means that it misses writes. */
void node_available_reported(struct node *node, uint64_t peer, const struct message_mesh *report);
/* Returns a hash of who is recovering which partitions: the same at every peer, 0 if none is. */
uint64_t node_available_recovery(const struct node *node);
/* Returns whether a peer is known to be recovering a partition. */
bool node_available_lacks(const struct node *node, uint64_t id8, uint32_t partition);
/* Returns whether a peer is known to be recovering any partition. */
bool node_available_is_recovering(const struct node *node, uint64_t id8);
/* Returns how many peers are recovering, among this one and those for which `counts` is true. */
uint32_t node_recovering_count(struct node *node, bool (*counts)(struct node *node, uint64_t id8));
/* This peer has recovered one partition, or all. */
void node_lack_end(struct node *node, uint32_t partition);
void node_lack_none(struct node *node);

/* --- node_late.c */

/* Spells a moment of our clock for a frame, never 0. */
uint32_t node_late_spell(instant deadline);
/* What is left at the sender of such a moment: ms, 0 or less when it has passed. */
int32_t node_late_left(struct node_late *late, uint32_t deadline_ms);

/* --- node_layout.c */

/* A record as it travels. */
struct message node_place_message(struct node *node, const struct place_record *record);
/* node_view_basis stands for the layout and who of its peers is there; never 0. */
uint64_t node_view_basis(struct node *node, bool (*is_there)(struct node *node, uint64_t id8));
/* How the placement list is made, for the list itself and for a copy to try things on. */
struct place_config node_place_config(const struct node *node);
/* Tells whether a peer is on our list. */
bool node_is_in_cell(const struct node *node, const struct node_id *id);
/* Tells whether we know the owners of a key. */
bool node_key_is_in_cell(const struct node *node, uint64_t hash_prefix);
/* How many first bits the ids on our list share; it may be of two cells. */
unsigned node_cell_view(const struct node *node);
/* Returns whether an id lacks those bits. */
bool node_is_other_cell(const struct node *node, uint64_t id8);
/* Whoever needs the owners of all partitions waits here after a change of the layout: they are
 * found a few at a time. True: `subsystem` is woken again. */
bool node_move_prepares(struct node *node, enum subsystem subsystem);
/* The layout changed: everybody who carries rows looks at it anew, now. */
void node_move_wake(struct node *node);
/* sync asks: do we and a peer both own a partition? */
bool node_sync_shares(void *context, uint64_t peer, uint16_t partition);
/* Tells whether the owners in `said`, bits in their order, speak for all: everybody who is there,
 * and a write quorum of both sets. Who is away hears of it as of any write it missed. */
bool node_handoff_is_enough(struct node *node, const struct place_owners *owners, uint16_t said);
/* Tells whether rows are to rest where they are for now. */
bool node_moves_are_paused(const struct node *node);
void node_moves_pause(struct node *node, bool is_paused);
/* Returns whether node_move_wake was called after node_layout_seen. */
bool node_layout_is_new(const struct node *node);
void node_layout_seen(struct node *node);

/* --- node_link.c */

/* The link of this id; NULL: it has ended. */
struct node_link *node_link_find(struct node *node, link_id id);
/* Ends a link; whoever waited for an answer over it is told. */
void node_link_close(struct node *node, struct node_link *link, enum status reason);
/* Begins to connect; NULL: no room for a link. */
struct node_link *node_link_dial(struct node *node, const struct address *address);
/* Begins the handshake on a connection that stands. */
void node_link_up(struct node *node, const struct event *event);
/* The driver lost a connection, or got none. */
void node_link_down(struct node *node, const struct event *event);
/* Bytes came over a connection. */
void node_link_bytes(struct node *node, const struct event *event);

/* --- node_op.c */

/* Copies what an op's slices point at, so that it outlives the event. */
bool node_op_keep(struct op *kept, struct blob **memory, const struct op *op);
/* Returns the one byte in which MESSAGE_OP and idempotency records encode the kind of an update, or
 * what an OP_DELETE deletes. */
uint8_t node_op_type_byte(const struct op *op);
#define TYPE_BYTE_EMPTIED 15 /* an OP_DELETE with kv.is_emptied */
/* Names the operation: equal for every try, different for every namespace, key and client token.
 * All clients are one as long as there is one token. */
void node_idempotency_name(struct node *node, struct node_task *task);
/* Returns that hash for the Idempotency-Key `text` of a request. */
struct hash16 node_idempotency_hash(const struct node *node, struct slice ns, struct slice key,
                                    struct slice text);
/* Returns the hash for one row of a request for several, whose own hash is `request`. */
struct hash16 node_idempotency_row_hash(struct node *node, struct slice request, struct slice name);
/* Returns whether a read belongs to a backup. */
bool node_past_is_backup(const struct op *op);
/* Returns whether it is a delete that leaves no history. */
bool node_op_is_purge(const struct op *op);
/* Tells whether an operation writes: it has an outcome, and may have an idempotency key. */
bool node_op_is_write(const struct op *op);
/* Returns CRDT_SET or CRDT_MAP if a row is an element of such a collection, and otherwise 0. */
uint8_t node_row_collection(struct slice name);
/* Returns whether a write has no id for a Paxos round. */
bool node_op_is_eventual_write(const struct op *op);
/* Tells whether it is steps that change a string (edit.h) or a request to a table (table.h): only
 * keys with one order take them, and the answer is one of its own. */
bool node_op_is_edit(const struct op *op);
/* Returns whether a request concerns a whole `together` namespace, and runs at its sequencer. */
bool node_op_is_direct(const struct op *op);
/* Returns whether a request must go through the sequencer of a `together` namespace. */
bool node_op_needs_log(const struct node *node, const struct op *op);
/* Returns whether a request or a task concerns the register that holds the tail of a log. */
bool node_op_is_of_log(const struct op *op);
/* Returns whether an operation on a strong key needs every replica. Edits and purges need only a
 * majority, even at consistency=all. */
bool node_op_needs_all(const struct op *op);
/* Checks a request's conditions against what is there. */
bool node_condition_holds(const struct op *op, const struct crdt_object *object);
/* When the value of a PUT will expire, 0 for never. Asked once, by the coordinator: had every owner
 * its own opinion, one dot would have several contents. */
uint64_t node_expiry(const struct node *node, const struct op *op);

/* --- node_owners.c */

/* Returns whether these peers are a quorum of every partition of a replica class. */
bool node_list_covers(struct node *node, unsigned class, enum consistency consistency,
                      const uint64_t *peers, unsigned count);
/* Return whether this peer is an owner of a partition, or an owner in its base set. */
bool node_is_owner(struct node *node, uint32_t partition);
bool node_is_base_owner(struct node *node, uint32_t partition);
/* Returns whether this peer is in the base set of these owners. */
bool node_is_in_base(const struct node *node, const struct place_owners *owners);
/* Fills in a quorum request with the owners of a task's partition. */
void node_coord_request(struct node *node, struct node_task *task, struct quorum_request *request,
                        struct quorum_owner *room);
/* Makes such a request need a quorum of the base set only. */
void node_request_only_base(struct quorum_request *request, struct quorum_owner *owners);
/* Starts a quorum read of a damaged row in the base set, the fastest owners first. */
enum status node_owners_ask(struct node *node, struct node_task *task);
/* Returns the last of the consecutive partitions that have the same owners as this one. */
uint32_t node_gather_last(struct node *node, uint32_t partition);
/* Returns the cached owners of a partition of another cell, or NULL. */
struct node_found *node_owners_found(struct node *node, uint32_t partition);
/* Returns the entry of that cache that expires first, to be replaced. */
struct node_found *node_owners_slot(struct node *node);
/* Gets the owners of a partition and their layout. False: they must be located first. */
bool node_owners_known(struct node *node, uint32_t partition, struct place_owners *owners,
                       uint64_t *layout);
/* Drops the cached owners of a key of another cell. */
void node_locate_forget(struct node *node, uint64_t prefix);

/* --- node_peer.c */

/* Finds or adds the record of another peer. NULL: `id8` is this peer, or the pool is full. */
struct node_peer *node_peer(struct node *node, uint64_t id8);
/* Returns the record of a peer without adding one, or NULL. */
struct node_peer *node_peer_find(const struct node *node, uint64_t id8);
void node_peer_remove(struct node *node, struct node_peer *peer);
/* Where a peer is reached; false: nobody has told. */
bool node_peer_address(struct node *node, uint64_t id8, struct address *address);
/* Tells whether a peer is there for all we know. */
bool node_peer_is_reachable(struct node *node, uint64_t id8);
/* The same, but this peer counts too. */
bool node_peer_is_up(struct node *node, uint64_t id8);
/* Returns a peer of the placement list that is down, or 0. */
uint64_t node_any_down(struct node *node);
/* Returns whether a peer of the placement list owns partitions, and is this peer or reachable. */
bool node_owner_is_up(struct node *node, const struct place_record *record);
/* Something came from a peer: it does not stand still. */
void node_peer_heard(struct node *node, uint64_t id8);
/* Tells whether nothing came since a change waited for it in vain (kv/node_forward.c). */
bool node_peer_is_silent(struct node *node, uint64_t id8);
/* Returns whether this peer, or another one that is alive, reports a full disk. */
bool node_peer_is_full(struct node *node, uint64_t id8);
/* Notes the load in a reply, which shows whether the peer is draining. */
void node_peer_note_load(struct node *node, uint64_t id8, uint32_t load);
void node_peer_note_draining(struct node *node, uint64_t id8, bool is_draining);
bool node_peer_is_draining(struct node *node, uint64_t id8);
/* Tells whether this peer and those that count are more than half of the placement list. */
bool node_has_majority(struct node *node, bool (*counts)(struct node *node, uint64_t id8));
/* Returns when this peer last resumed after a stall, or regained contact with a majority. */
instant node_in_touch_since(const struct node *node);
/* Tells whether nothing may pass between us and a peer: by a test, or since it was expelled. */
bool node_is_blocked(const struct node *node, uint64_t id8);
/* Records that a peer at this address has another PEER_PROTOCOL, or has completed a handshake. */
void node_release_refuse(struct node *node, const struct address *from);
void node_release_accept(struct node *node, struct node_peer *peer, const struct address *from);
/* Returns whether a member was recently seen running another release. */
bool node_release_differs(const struct node *node, uint64_t id8);
/* Ends the waits for a peer's replies after a link has failed. `unsent` is that link if all its
 * messages were still queued, and otherwise 0. */
void node_peer_lost(struct node *node, uint64_t id8, bool was_ready, link_id unsent);
/* The name of a member; of a stranger its id. */
struct label node_peer_name(struct node *node, uint64_t id8);
/* Finds a peer by name or by the first hex digits of its id. */
uint64_t node_peer_named(struct node *node, struct slice text);
/* Blocks the peers of a list of names, and no others any more. MISSING: one is no member's. */
enum status node_block(struct node *node, struct slice names);
uint32_t node_blocked_count(const struct node *node);
/* The rank of a member; -1: a stranger. */
int node_rank(const struct node *node, uint64_t id8);
/* The rank of a member as people are told it: who died and has been given up, or never had a place,
 * is gone like one that left. Nobody waits for it. */
enum member_rank node_rank_told(const struct node *node, const struct swim_view *view);
/* How busy this peer is, as answers tell it. */
uint32_t node_load(struct node *node);

/* --- node_persist.c */

/* Fills in the row of node_owed.c. */
void node_persist_owed(struct node *node, struct store_row *row);
/* One row of `sys`; the name and the body are copied. */
void node_persist_row(struct node *node, struct store_row *row, struct slice key,
                      struct slice body);
/* One record of the placement list, at once: rows that are written after it, and acknowledged, were
 * counted under it, and must not be found by a start that knows only an older list. */
void node_persist_place(struct node *node, const struct place_record *record);
/* At once, like a placement record. Those who went from the lists with it stay on the disk, and are
 * passed over when it is read. */
void node_persist_cell(struct node *node);
/* The lists changed: they are written within a second. */
void node_persist_soon(struct node *node);
/* Writes what changed since the last time: the member and placement lists as a whole, they are
 * small; the clock's limit and the incarnation when they are due. */
void node_persist(struct node *node);
/* The next write stores the limit of the HLC anew, even a lower one; or that and all lists. */
void node_persist_clock(struct node *node);
void node_persist_again(struct node *node);
/* Returns how far the restart of any peer can move the HLC ahead of the wall clock. */
uint64_t node_restart_lead_ms(const struct node *node);
/* Stores this peer's incarnation at once. Others would take a start below it for a replay. */
void node_persist_incarnation(struct node *node, uint64_t incarnation);
uint64_t node_persisted_incarnation(const struct node *node);
/* Notes a change of a list, and returns whether all such changes are durable. */
void node_persist_changed(struct node *node, enum synced_list list);
bool node_persist_is_synced(const struct node *node, enum synced_list list);
/* Return the bounds for promises about absent rows: of earlier starts, and the durable one. */
uint64_t node_promised_before(const struct node *node);
uint64_t node_promised_synced(const struct node *node);
/* Writes the lists now, and reports the outcome to a task with node_task_stored. */
void node_persist_for(struct node *node, const struct node_task *task);

/* --- node_policy.c */

/* Returns the policy with this name, or NULL. */
struct history_policy *node_policy(const struct node *node, struct slice name);
bool node_policy_is_backup(const struct history_policy *policy);
bool node_policy_is_complete(const struct history_policy *policy);
/* Returns where the policy with this name is among all policies, or would be inserted. */
uint32_t node_policy_index(const struct node *node, struct slice name);
/* Returns the earliest time that a policy allows to be read, or UINT64_MAX. */
uint64_t node_policy_since(const struct history_policy *policy);
/* Returns whether the versions of a namespace are retained, also if only for a backup. */
bool node_history_is_on(const struct node *node, struct slice ns);
/* Returns whether a namespace has the setting `history`. */
bool node_history_is_set(const struct node *node, struct slice ns);
/* Returns whether a namespace has Object Lock (docs/internals/files.md#object-lock). */
bool node_history_is_locked(const struct node *node, struct slice ns);
/* Returns whether a client's request could change such a namespace without regard to its locks. */
bool node_history_forbids(const struct node *node, const struct op *op);
/* Returns the setting `history_bytes` of a namespace, or 0 if it has none. */
uint64_t node_history_limit(const struct node *node, struct slice ns);
/* Returns whether a value that expired at `gone_ms` has been counted towards that limit. */
bool node_history_has_counted(const struct node *node, struct slice ns, uint32_t partition,
                              uint64_t gone_ms);
/* Returns the time from which versions can be read, or UINT64_MAX. An empty `ns` stands for the
 * backups. */
uint64_t node_history_since(const struct node *node, struct slice ns);
bool node_history_covers(const struct node *node, struct slice ns, uint64_t time);
/* Notes that keys of some replica classes (bits) were lost, together with their history. */
void node_history_note_loss(struct node *node, unsigned classes);
/* Returns the wall clock time at which a read evaluates expiry. */
uint64_t node_op_time_ms(const struct node *node, const struct op *op);
/* Raises the floor, and writes it to the disk. node_history_save_floor repeats a failed write. */
void node_history_raise(struct node *node, uint64_t time);
void node_history_save_floor(struct node *node);
/* Prepares this replica for a read at `time`; 0 is the present. LAYOUT: ask again. NO_SPACE: it
 * cannot store its floor, so ask another replica. */
enum status node_history_admits(struct node *node, struct slice ns, uint64_t time);
/* Returns whether only a wrong wall clock can have given a time that far in the future. */
bool node_history_is_far(const struct node *node, uint64_t time);
/* Advances the HLC to the timestamp of a record, unless that is far in the future. Such a record
 * would move it a minute ahead whenever it is received, and its next change is above it anyway. */
void node_observe(struct node *node, uint64_t stamp);
/* Gives a new revision of a strong key the present date if its ballot or ids are that far ahead. */
void node_order_date(const struct node *node, struct crdt_order *order);
/* Returns a time after every write that the peers had dated when they last sent a message, except
 * those with a far time. */
uint64_t node_history_latest(struct node *node);
/* Returns the time of the fastest clock in the cluster that counts as right. */
uint64_t node_history_now_ms(const struct node *node);
/* Gives a new write of an eventual key that time, if its stamp is ahead of it.
 * `before` is the time of the row that it has replaced. It fails like a merge. */
enum status node_history_date(const struct node *node, struct slice ns, struct crdt_object *object,
                              uint64_t before) MUST_USE;
/* Returns the time that the next version in a namespace must exceed. */
uint64_t node_history_floor(const struct node *node, struct slice ns);
/* Returns the time for a change of a strong key, above `after` and above that floor. */
uint64_t node_history_next_time(struct node *node, struct slice ns, uint64_t after);
/* Returns whether rows with this name have versions. Idempotency records have none. */
bool node_history_keeps_row(struct slice name);
/* Returns a bit for a namespace, which others may share. */
uint64_t node_history_bit(struct slice ns);
/* Returns whether history needs a retained version or a dead head. Unless the row is unrelated,
 * `bit` is set to that of its namespace. */
enum history_need { HISTORY_UNRELATED, HISTORY_NEEDED, HISTORY_OVER };
enum history_need node_history_need(const struct node *node, struct slice row_key,
                                    const struct crdt_object *object, uint64_t *bit);

/* --- node_read.c */

/* Passes a page from the disk to its reader. */
void node_loaded(struct node *node, const struct event *event);
/* Begins to read a range; NULL: no room for one more. */
struct node_read *node_read_start(struct node *node, node_read_loaded *loaded,
                                  const struct store_range *range);
/* Returns whether less than half of the possible reads are in flight. */
bool node_reads_are_few(const struct node *node);
/* The rows of a partition, a page of them; `bounds` is room for where it begins and ends. */
struct store_range node_partition_rows(const struct node *node, uint32_t partition,
                                       uint8_t bounds[16]);
/* How the row keys of the cluster begin. */
struct prefix_cut node_cut(const struct node *node);
/* Goes on with a read. */
void node_read_page(struct node *node, struct node_read *read, const struct store_range *range);
/* Ends a read, and what it keeps. */
void node_read_end(struct node *node, struct node_read *read);
/* Makes a task wait for a cold row; readers of one row share one read. */
bool node_row_wait(struct node *node, struct node_task *task, struct slice row_key);
/* The read of this row that tasks wait for, or NULL: a newcomer must queue behind them. */
struct node_read *node_row_read(const struct node *node, struct slice row_key);
/* Return the smallest key after `key`. That of node_key_after lasts until the end of the step. */
struct blob *node_key_behind(struct slice key);
struct slice node_key_after(struct node *node, struct slice key);

/* --- node_relay.c */

/* Bytes for a third peer, or from one. */
void node_relay_message(struct node *node, uint64_t peer, const struct message *message);

/* --- node_reply.c */

/* Converts a stored value to the form that clients see. */
void node_value_show(const struct crdt_value *value, struct result_value *shown);
/* Adds the values of an encoded object, winner first, and the context that covers them. */
void node_reply_values(struct node *node, const struct op *op, struct slice bytes, uint64_t age_ms,
                       struct result *result);
/* Returns the request's own session token, or an empty slice if it has no valid one. */
struct slice node_session_same(struct node *node, const struct op *op);
/* Adds the types of an object, and its reading as a counter, HyperLogLog or flag. */
void node_update_show(const struct crdt_object *object, struct result *result);
/* Replies to a client of this peer. The slices of the outcome must last until the end of this step.
 * The caller may add to the result. */
struct result *node_reply_client(struct node *node, const struct op *op, ticket asker,
                                 const struct node_outcome *outcome);
/* The same for an outcome that has only a status. */
struct result *node_reply_status(struct node *node, const struct op *op, ticket asker,
                                 enum status status);
/* Encodes a session token in the arena of this step. */
void node_session_put(struct node *node, const struct crdt_session *session, struct slice *text);

/* --- node_retain.c */

/* Retains a copy from another replica that will not become the head here. `head` is what does.
 * It may overwrite the node's scratch objects. If the task is writing the head, the copy waits for
 * node_retain_stored: a write that the disk refuses must not become a version. */
void node_retain_copy(struct node *node, struct node_task *task, struct slice copy,
                      const struct crdt_object *head);
void node_retain_stored(struct node *node, const struct node_task *task, enum status status);
/* Adds a mark to a policy, and returns whether it is new. node_policy_bytes adds them up. */
bool node_policy_mark(struct history_policy *policy, struct history_mark mark);
uint64_t node_policy_bytes(const struct history_policy *policy);
/* Counts this replica's share of a version that was replaced or has expired at `until`. */
void node_policy_count(struct node *node, struct slice ns, uint32_t partition, uint64_t bytes,
                       uint64_t until);
/* Turns this peer's unmarked bytes into a mark, if they are enough for one. `row_bytes` of them
 * belong to a row that has just been counted. */
void node_policy_add_up(struct node *node, struct history_policy *policy, uint64_t row_bytes);
/* Returns whether a rollback has held the horizon less than `ms` ago. */
bool node_policy_is_held(const struct node *node, const struct history_policy *policy, uint64_t ms);

/* --- node_send.c */

/* What a cookie is mixed with, so that its echo proves the address it was sent to. */
uint64_t node_cookie_mask(const struct address *address);
/* Sends messages in one datagram, with room for news of members. */
void node_send_datagram(struct node *node, uint64_t to, const struct address *address,
                        const struct message *messages, unsigned count);
/* The same without news: nothing may be added. */
void node_send_bare(struct node *node, uint64_t to, const struct address *address,
                    const struct message *messages, unsigned count);
/* Seals the frames that wait as one record. */
void node_send_packed(struct node *node, struct node_link *link);
/* Sends over a link; false: it is no more. */
bool node_send_link(struct node *node, struct node_link *link, const struct frame *head,
                    const struct message *message);
/* Sends over a link to a peer, which is made if there is none; false: there is no way. */
bool node_send(struct node *node, uint64_t to, const struct frame *head,
               const struct message *message);
/* The same for a message that nobody waits for. */
bool node_send_plain(struct node *node, uint64_t to, const struct message *message);
/* Answers a request of a peer. */
void node_send_reply(struct node *node, uint64_t to, uint64_t request,
                     const struct message *message);

/* --- node_space.c */

/* What holds for a namespace. */
void node_space_settings(const struct node *node, struct slice ns, struct space_settings *settings);
/* Fills in what a request leaves to its namespace. Asked by whoever coordinates it. */
void node_space_complete(const struct node *node, struct op *op);
/* Makes a request use at least a strict quorum. */
void node_space_require_quorum(const struct node *node, struct op *op);
/* Returns whether one replica's answer completes the request. */
bool node_space_needs_one(const struct node *node, const struct op *op);
/* Returns whether a write, with its namespace's defaults, may wait for a read quorum. */
bool node_space_needs_quorum(const struct node *node, const struct op *op);
/* Tells whether of concurrent values of a key only the newest stays. A row of an element belongs to
 * a type that merges by its own rules. */
bool node_space_is_lww(const struct node *node, struct slice ns, struct slice key);
/* Tells whether a key is a register with one order of changes. Costs next to nothing where no
 * namespace ever was strong or had replicas of its own. Rows of elements are none. */
bool node_space_is_strong(const struct node *node, struct slice ns, struct slice key);
/* Returns whether a namespace has placement=together (docs/internals/log.md). */
bool node_space_is_together(const struct node *node, struct slice ns);
/* Returns the partitions of such a namespace, which are consecutive and have the same owners. */
void node_space_partitions(const struct node *node, struct slice ns, uint32_t *first,
                           uint32_t *count);
/* Returns whether the keys of a namespace are moving to another placement. It then serves no
 * request (docs/internals/namespaces.md#moving-keys). An empty `ns` means any namespace. */
bool node_space_is_moving(const struct node *node, struct slice ns);
/* Ends all such moves. Every peer must have carried its misplaced rows. */
void node_space_moved(struct node *node);
/* Returns whether the class of `together` namespaces has the default number of replicas, because
 * none of them sets its own. */
bool node_together_inherits(const struct node *node);
/* Tells whether there is a namespace with such keys. */
bool node_has_strong(const struct node *node);
/* Applies the namespace's policy to concurrent values. All owners come to the same object, in
 * whatever order they merge. Where there is no room to remember more, siblings stay. */
void node_space_resolve(const struct node *node, const struct op *op, struct crdt_object *object);
/* Sums up the lists that are the same in all cells. */
uint64_t node_lists_common(const struct node *node);
/* What pings say of all lists together. */
void node_lists_digest(struct node *node);
/* Tells whether a change gives a namespace another class, or makes it strong or not strong any
 * more. Both stay what they are unless they are named, or it is deleted. */
bool node_space_moves(const struct node *node, struct slice name,
                      const struct space_settings *settings, bool is_deleted);
/* Sends the settings of a namespace to a peer, if it has any. */
void node_space_send(struct node *node, uint64_t peer, struct slice name);
/* Returns a message with new settings, which this peer adopts only when another sends them back. */
struct message node_space_proposal(struct node *node, struct slice name,
                                   const struct space_settings *settings, bool is_deleted);
/* Writes the settings of a name anew: here, to the disk, and to everybody. OK; FULL. */
enum status node_space_write(struct node *node, struct slice name,
                             const struct space_settings *settings, bool is_deleted);

/* --- node_store.c */

/* The record of a row as merges see it, or as clients do. The bytes live until effects_reset.
 * OK, MISSING, COLD, CORRUPT, IO. */
enum status node_row_get(struct node *node, struct slice row_key, bool is_merge,
                         struct slice *object);
/* Verifies the checksum of a stored row and decodes its object, which is a head if the row is.
 * False: the row is damaged. */
bool node_row_decode(const struct store_row *row, struct crdt_object *object);
/* Begins to write rows; the caller fills in who waits. NULL: no room for one more. */
struct node_write *node_write_start(struct node *node, const struct store_row *rows,
                                    uint32_t count);
/* Rows of our own (`sys`): nobody waits for them. */
void node_write_rows(struct node *node, const struct store_row *rows, uint32_t count);
/* Writes `object` (encoded as `bytes`) for the key of a task: the object row, and the index row
 * where a key has none yet, in one batch. `before` is the fingerprint of what it replaces, zero for
 * nothing. OK; OVERLOAD; READ_ONLY. The task hears node_task_stored. */
enum status node_write_object(struct node *node, struct node_task *task, struct slice bytes,
                              const struct crdt_object *object, const struct hash16 *before);
/* The same at once, in a store that waits for nothing, when nothing is queued for the key. OK;
 * OVERLOAD, NO_SPACE: nothing is written. */
enum status node_write_now(struct node *node, const struct node_task *task, struct slice row_key,
                           const struct crdt_object *object, const struct hash16 *before);
/* A write of a row has finished. Notifies the subsystems, and frees what `done` holds. */
void node_row_stored(struct node *node, struct node_write *done, struct slice row_key,
                     enum status status);
/* Returns the number of the latest write, which is the upper half of its ticket. */
uint64_t node_last_write(const struct node *node);
/* The store was opened, for the first time or again. Nothing that was read before is cached. */
void node_store_opened(struct node *node);
/* A row is no more what somebody may be reading from the disk. */
void node_row_changed(struct node *node, struct slice row_key);
/* Opens the store again once what is on its way is through. Nothing is written before. */
void node_store_reopen(struct node *node);
/* The write of the same row that was queued next; it holds what `done` held. NULL: none. */
struct node_write *node_write_next(struct node *node, uint64_t write_ticket, struct slice row_key);
/* Tells whether clients see several values of a key. Types of CRDT keep theirs apart as a matter of
 * course. */
bool node_object_is_split(const struct crdt_object *object);
/* Returns whether a key has several values in that sense, or values of several types. */
bool node_object_has_conflict(const struct crdt_object *object);

/* --- node_table.c */

/* To a peer of another cell, or about ours alone: nobody's rows. */
void node_table_brief(struct node *node, uint64_t peer, bool is_reply);
/* Lists what we have in these ranges of ids for a peer to compare. */
void node_table_send(struct node *node, uint64_t peer, bool is_reply, uint64_t ranges);
/* Sums up all ranges for a peer to compare. */
void node_table_send_sums(struct node *node, uint64_t peer, bool is_reply);
/* The ranges in which a peer may hold something else. */
uint64_t node_table_differs(struct node *node, const struct message_table *table);
/* Compares tables with a peer, but not all the time. */
void node_table_soon(struct node *node, uint64_t id8);
/* Sends the placement records of ours that the brief list lacks or has older. Both are in the order
 * of ids; a list that is not makes us send what is known. */
void node_table_places(struct node *node, uint64_t peer, uint64_t ranges, struct slice brief);
/* A peer acts under another layout: it gets the newest record there is, ahead of any answer. What
 * differs is that, as a rule; tables tell the rest. */
void node_place_differs(struct node *node, uint64_t id8);

/* --- node_tasks.c */

/* Gives a task a request number that no answer of the past can carry: its place in the pool and a
 * serial number. Nothing is ever used again, however late an answer comes; the serial begins at a
 * number drawn at the start, so that an answer to our last life is none to this one. */
void node_task_number(struct node *node, struct node_task *task);
/* A piece of work; NULL: no room for one more. */
struct node_task *node_task_new(struct node *node, enum node_task_kind kind);
/* Marks a task that only waits for a key to change. It no longer counts as load. */
void node_task_park(struct node *node, struct node_task *task);
/* These return the number of the other tasks, and their limit. */
uint32_t node_tasks_active(const struct node *node);
uint32_t node_tasks_max(const struct node *node);
/* A task with its own copy of an operation. NULL: the pool is full, or there is no memory. */
struct node_task *node_task_for(struct node *node, enum node_task_kind kind, const struct op *op);
/* An operation that this peer asks for as a client would, ready to begin; NULL: the same. */
struct node_task *node_own_task(struct node *node, const struct op *op, instant deadline);
/* Takes a task to another step, and looks whether its kind can be in it as it is. */
void node_task_go(struct node_task *task, enum node_task_step step);
/* The task of a request number; NULL: it has ended. */
struct node_task *node_task_find(struct node *node, uint64_t id);
/* Tells whether a task runs an operation; the others see to one row. */
bool node_task_runs(const struct node_task *task);
/* Gives back what a task keeps. */
void node_task_free(struct node_task *task);
void node_task_free_past(struct node_task *task);
/* Returns the time that the requests of clients and coordinators have spent here so far. */
uint64_t node_busy_us(const struct node *node);
/* Ends a task without a word. */
void node_task_end(struct node *node, struct node_task *task);
/* Gives a task its own copy of an operation; false: no memory. */
bool node_task_keep(struct node_task *task, const struct op *op);
/* Finds out where the key of a task belongs. */
void node_task_hash(struct node *node, struct node_task *task);
/* The deadline of the whole request; every hop and every try lies within it. */
void node_task_timed(struct node *node, struct node_task *task, uint32_t timeout_ms);
/* Layouts differed. Whoever knew less was sent the newest record, ahead of what we send now: so at
 * once first. If that was not all, tables are compared, and we try less and less often. */
void node_task_pause(struct node *node, struct node_task *task);
/* Tries a task again after a while, or ends it when its time is up. */
void node_task_pause_for(struct node *node, struct node_task *task, uint64_t pause_us);
/* A task for one key; `object` is what is to be merged, empty when nothing is. NULL: no room. */
struct node_task *node_replica_task(struct node *node, enum node_task_kind kind,
                                    const struct op *op, struct slice object);
/* Starts a task, or its next attempt. */
void node_task_begin(struct node *node, struct node_task *task);
/* Calls the task's `loaded` handler with its row, at once or after a read from the disk. */
void node_task_load(struct node *node, struct node_task *task);
/* Finishes a task with an error. */
void node_task_fail(struct node *node, struct node_task *task, enum status status);
/* Finishes an operation with its outcome. A client's task may be retried instead. */
void node_finish(struct node *node, struct node_task *task, const struct node_outcome *outcome);
/* Continues a task with a row from the disk, or with a newer one that was queued meanwhile. */
void node_task_loaded(struct node *node, struct node_task *task, struct slice row_key,
                      enum status status, struct slice object);
/* Continues the task `id` after its write was committed or has failed. */
void node_task_stored(struct node *node, uint64_t id, enum status status);
/* Returns whether an operation needs a quorum read, either as its result or before its write. */
bool node_coord_reads_first(const struct node_task *task);
/* Makes a task work for other work of this peer: `done` receives its outcome, and finds `parent`
 * and `part` in the task. */
void node_task_child(struct node_task *child, node_task_done *done, uint64_t parent, uint32_t part);

/* --- node_trail.c */

/* Rows are to be compared with a peer: one of us may have written without the other. */
void node_trail_begin(struct node *node, uint64_t id8);
/* We were away. */
void node_trail_all(struct node *node);
/* A step begins, so long after the last one. */
void node_trail_step(struct node *node, uint64_t since_us);
/* Rows were compared with a peer, as they were then. */
void node_trail_end(struct node *node, struct node_peer *peer, instant compared);
/* Tells whether a write has to see what other owners hold before it replaces what is here. */
bool node_trail_is_behind(struct node *node, const struct node_task *task);

/* --- node_trust.c */

/* The engine refuses a block: nobody knows which rows were in it, and neither scans nor compactions
 * pass it. The driver copies what can be read into a new store (EFFECT_REOPEN), and this peer is in
 * recovery afterwards. False: that did not help, and what is there must do. */
bool node_store_damaged(struct node *node);
/* This peer may lack rows of all partitions. */
void node_lack_all(struct node *node);
/* The same, and some rows are known to be lost or unreadable. */
void node_lack_damaged(struct node *node);
/* The same, because others remember a later opening of this store: `boot_seen`, 0 if unknown. */
void node_outdated(struct node *node, uint64_t boot_seen);
/* It may lack rows of one. */
void node_lack(struct node *node, uint32_t partition);
/* Tells whether it may. */
bool node_lacks(const struct node *node, uint32_t partition);
/* The same for the partition of a key. */
bool node_lacks_prefix(const struct node *node, uint64_t hash_prefix);
/* Tells whether the sums stand for the rows that are there: what may be concluded from them. */
bool node_is_counted(const struct node *node);
/* Returns the sync_partition_hash of a task's partition, or 0 if it may not describe the task's row
 * as that is now. Peers with the same hash hold the same values in that row. */
uint64_t node_partition_hash(const struct node *node, const struct node_task *task);
/* Tells whether a row is in quarantine (repair/node_quarantine.c). */
bool node_row_is_quarantined(const struct node *node, struct slice row_key);
/* The same for the row of a task. */
bool node_task_is_quarantined(const struct node *node, const struct node_task *task);
/* The number of the last round of collection in the partition of a key. */
uint32_t node_gc_number(struct node *node, uint64_t hash_prefix);
/* Tells whether a peer may hold nothing of a partition that was collected: it took no part in the
 * last round. It is told what holds there with each row. */
bool node_gc_is_new(const struct node *node, uint32_t partition, uint64_t id8);
/* What this peer says of its ballot in a partition. */
struct slice node_sloppy_says(struct node *node, uint32_t partition,
                              uint8_t room[SYNC_BALLOT_SIZE_MAX]);

/* --- node_version.c. Results live until the end of the step. */

/* Returns when a row becomes history by expiring: crdt_object_gone, or the time of the write if an
 * eventual value had already expired by then. */
uint64_t node_version_gone(const struct crdt_object *object);
/* Describes an encoded head as a version. False: it is damaged. */
bool node_version_of(struct node *node, struct slice head, struct version *version);
/* Returns the name of a version's row. The prefix sorts just before all versions up to `time`. */
struct slice node_version_name(struct slice head, const struct version *version,
                               uint8_t buffer[VERSION_NAME_MAX]);
struct slice node_version_prefix(struct slice head, uint64_t time,
                                 uint8_t buffer[VERSION_NAME_MAX]);
/* Builds the row of a version, and returns it encoded; empty: it would be too large. `writer` and
 * `revision` are those of the write that replaced it, or 0. */
struct slice node_version_wrap(struct node *node, const struct version *version, uint32_t writer,
                               uint64_t revision, struct crdt_object *row);
/* Decodes a scanned row into `row`, and describes it. False: it is no version. */
bool node_version_open(struct node *node, const struct result_item *item, struct crdt_object *row,
                       struct version *version);
/* Returns whether a value of such a row holds a version, rather than erasing it. */
bool node_version_is_intact(const struct crdt_value *value);
/* Returns the writer of the version with this revision and time, if it replaced the one in `row`;
 * or 0. */
uint32_t node_version_writer(const struct crdt_object *row, struct dot id);
/* Reads the name of a version's row. False: it is too short. */
bool node_version_locate(struct slice name, uint64_t *head_hash, uint64_t *time);

#endif
