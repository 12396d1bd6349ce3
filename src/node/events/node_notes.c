/* node_notes.c: publishes changes of keys to the Redis clients of this peer, as keyspace
 * notifications and for CLIENT TRACKING.
 *
 *   "__keyspace@0__:cart" gets the message "set", and "__keyevent@0__:set" the message "cart".
 *
 * Keyspace events come from the peers that commit the changes (node_notify.c). A watch of the
 * namespace (events/node_watch.c) is the source of everything else: of tracking, and of expiry in
 * eventual namespaces. Nothing runs without a subscriber. After a gap, subscribers are
 * disconnected: Redis has no other way to report one. */
#include "keyname.h"
#include "node_channel_impl.h"
#include "redis.h"
#include "node_watch.h"

#define NOTES_KEYS_MAX (8u * WATCH_KEYS_MAX) /* changed keys that may wait for their events */

#define NOTES_WANTED_MAX 4096u /* bytes of the list of namespaces in NOTIFY_ASK */
#define NOTES_TICK_US INSTANT_S(1)
#define NOTES_FLUSH_TICKS 5u
#define NOTES_WAIT_TICKS 2u /* for a watch to go live. Then tracking starts anyway. */
#define NOTES_CHANNELS (NOTIFY_KEYSPACE | NOTIFY_KEYEVENT)

static const struct {
    const char *name;
    unsigned class;
} NOTES_EVENTS[KEY_EVENT_COUNT] = {
#define KEY_EVENT(id, name, class) [KEY_EVENT_##id] = {name, class},
#include "key_events.def"
};

unsigned node_event_class(uint8_t event)
{
    return event < KEY_EVENT_COUNT ? NOTES_EVENTS[event].class : 0;
}

static struct slice notes_ns(const struct node_note *note)
{
    return slice_of(note->ns, note->ns_size);
}

/* Returns the classes of events that are published. */
static unsigned notes_classes(const struct node_channels *channels)
{
    return channels->notify & NOTES_CHANNELS ? channels->notify & ~NOTES_CHANNELS : 0;
}

/* Starts or stops the watch of a namespace as needed. False: there is no free watch, or the cluster
 * is divided into cells, whose peers cannot all be asked for their events. */
static bool notes_watch(struct node *node, struct node_note *note)
{
    struct op op = {.kind = OP_WATCH, .ns = notes_ns(note), .watch.awaits_gc = !note->is_keys};
    unsigned classes = notes_classes(node->state.channels);

    if (classes != 0 && !note->is_keys && node_cell_depth(node) > 0)
        return false;
    /* The databases of an application are strong, also those that it has not created yet. */
    classes &=
        note->prefix.size > 0 || node_space_is_strong(node, op.ns, SLICE_NONE) ? 0 : NOTIFY_EXPIRED;
    if (classes == 0 && !note->is_keys) {
        node_watch_stop(node, note->watch);
        note->watch = 0;
        return true;
    }
    /* Tracking can flush everything after an overflow, but keyspace events would be lost. */
    if (note->watch == 0)
        note->watch = node_watch_start(node, &op, note->is_keys ? WATCH_KEYS_MAX : NOTES_KEYS_MAX,
                                       node_notes_tell);
    return note->watch != 0;
}

/* Disconnects the subscribers to the keyspace events of a database. */
static void notes_fail(struct node *node, const struct node_note *note)
{
    static const char *const kinds[] = {"__keyspace@", "__keyevent@"};

    for (unsigned i = 0; i < 2; i++) {
        struct writer prefix = writer_local(32 + 2 * NAME_SIZE_MAX);

        write_slice(&prefix, label_slice(&note->prefix));
        write_slice(&prefix, slice_text(kinds[i]));
        write_bytes(&prefix, note->database.text, note->database.size);
        write_slice(&prefix, slice_text("__:"));
        if (node->state.channels->notify & (i == 0 ? NOTIFY_KEYSPACE : NOTIFY_KEYEVENT))
            node_listen_fail(node, writer_done(&prefix));
    }
}

void node_notes_lost(struct node *node)
{
    for (uint32_t i = 0; i < node->state.channels->note_count; i++)
        if (!node->state.channels->notes[i].is_keys)
            notes_fail(node, &node->state.channels->notes[i]);
}

/* Adapts the watches and the request for events to the subscriptions and to the cluster. */
static void notes_update(struct node *node)
{
    struct node_channels *channels = node->state.channels;
    struct writer wanted = writer_local(NOTES_WANTED_MAX);
    bool ticks = false;

    array_each (struct node_note, note, channels->notes, channels->note_count) {
        ticks |= note->is_keys;
        if (note->is_keys)
            continue;
        if (!notes_watch(node, note))
            notes_fail(node, note);
        if (notes_classes(channels) == 0)
            continue;
        write_u8(&wanted, note->ns_size);
        write_slice(&wanted, notes_ns(note));
    }
    ticks |= wanted.size > 0;
    if (!ticks || !channels->is_ticking)
        node_wake(node, SUBSYSTEM_CHANNELS, ticks ? node->now + NOTES_TICK_US : INSTANT_NEVER);
    channels->is_ticking = ticks;
    node_notify_request(node, writer_done(&wanted), notes_classes(channels));
}

/* Garbage collection reports expired keys, but pauses while a replica is down. Tracking clients
 * then discard everything regularly, so that they do not keep serving such a key. */
static void notes_flush_tracking(struct node *node)
{
    struct node_channels *channels = node->state.channels;
    bool is_degraded = false;

    place_each (record, node->place)
        is_degraded |= place_is_in_base(record->state) && !node_owner_is_up(node, record);
    for (uint32_t i = 0; is_degraded && i < channels->note_count; i++)
        if (channels->notes[i].is_keys)
            node_listen_changed(node, notes_ns(&channels->notes[i]), SLICE_NONE, 0);
}

void node_notes_tick(struct node *node)
{
    if (node->place && ++node->state.channels->tick_count % NOTES_FLUSH_TICKS == 0)
        notes_flush_tracking(node);
    array_each (struct node_note, note, node->state.channels->notes,
                node->state.channels->note_count)
        note->waits = note->waits > 0 ? note->waits - 1 : 0;
    node_listen_resume(node);
    node->state.channels->is_ticking = false;
    notes_update(node);
    node_notify_renew(node);
}

static size_t notes_wanted_size(const struct node_channels *channels)
{
    size_t size = 0;

    array_each (const struct node_note, note, channels->notes, channels->note_count)
        size += note->is_keys ? 0 : 1u + note->ns_size;
    return size;
}

/* The place of a note, which is begun if need be. False: there are too many. */
static bool notes_begin(struct node *node, const struct node_note *wanted, struct slice ns)
{
    struct node_channels *channels = node->state.channels;
    struct node_note *note = channels->notes, *end = note + channels->note_count;

    ensure(ns.size <= NS_SIZE_MAX);
    while (note < end && (note->is_keys != wanted->is_keys ||
                          (note->is_keys ? !slice_equal(notes_ns(note), ns)
                                         : !label_equal(&note->database, &wanted->database) ||
                                               !label_equal(&note->prefix, &wanted->prefix))))
        note++;
    if (note == channels->notes + NODE_NOTES_MAX ||
        (note == end && !wanted->is_keys &&
         notes_wanted_size(channels) + 1 + ns.size > NOTES_WANTED_MAX))
        return false;
    if (note == end) {
        *note = *wanted;
        note->ns_size = (uint8_t)ns.size;
        memcpy(note->ns, ns.data, ns.size);
        channels->note_count++;
    }
    return notes_watch(node, note);
}

/* Watches one database. Number 0 is the namespace of the op, and number 3 is "db3". Those of an
 * application begin with its name. */
static bool notes_want_one(struct node *node, const struct op *op, struct slice number)
{
    struct slice app = op->subscribe.app;
    struct node_note wanted = {.database = label_make(number), .prefix = app_channel_prefix(app)};
    struct writer ns = writer_local(NS_SIZE_MAX);

    if (app.size == 0 && slice_equal(number, slice_text("0")))
        return notes_begin(node, &wanted, op->ns);
    write_slice(&ns, app);
    write_slice(&ns, slice_text(app.size > 0 ? APP_DATABASE : "db"));
    write_slice(&ns, number);
    if (app.size > 0 && !slice_equal(app_of(writer_done(&ns)), app))
        return true; /* there is no such database */
    return notes_begin(node, &wanted, writer_done(&ns));
}

bool node_notes_want(struct node *node, const struct op *op)
{
    struct slice databases = op->subscribe.databases;
    struct node_channels *channels = node->state.channels;
    uint32_t before = channels->note_count;
    bool is_good = true;

    for (size_t from = 0, to = 0; from < databases.size && is_good; from = ++to) {
        while (to < databases.size && databases.data[to] != ' ')
            to++;
        is_good = notes_want_one(node, op, slice_of(databases.data + from, to - from));
    }
    while (!is_good && channels->note_count > before)
        node_watch_stop(node, channels->notes[--channels->note_count].watch);
    notes_update(node);
    return is_good;
}

bool node_notes_keys(struct node *node, struct slice ns)
{
    static const struct node_note wanted = {.is_keys = true, .waits = NOTES_WAIT_TICKS};

    if (!notes_begin(node, &wanted, ns))
        return false;
    notes_update(node);
    return true;
}

/* Only a sequencer's revisions follow the time. Those of a Paxos round follow its ballot. */
uint64_t node_notes_floor(struct node *node, struct slice ns)
{
    return node_space_is_together(node, ns) && node_clock_is_known(node) &&
                   node_wall_ms(node) > CLOCK_SKEW_MS
               ? crdt_stamp_of(node_wall_ms(node) - CLOCK_SKEW_MS)
               : 1;
}

bool node_notes_delays(const struct node *node, const struct op *op)
{
    const struct node_channels *channels = node->state.channels;

    if (op->kind == OP_NOTIFY || op->subscribe.listen != LISTEN_KEYS)
        return channels->confirm_until != 0 &&
               (op->kind == OP_NOTIFY || op->subscribe.databases.size > 0);
    array_each (const struct node_note, note, channels->notes, channels->note_count)
        if (note->is_keys && slice_equal(notes_ns(note), op->ns))
            return op->subscribe.is_subscribe && note->waits > 0;
    return false;
}

void node_notes_rest(struct node *node)
{
    struct node_channels *channels = node->state.channels;
    uint32_t left = 0;

    for (uint32_t i = 0; i < channels->note_count; i++) {
        struct node_note note = channels->notes[i];

        if (note.is_keys ? node_listen_count(node, LISTEN_KEYS, notes_ns(&note)) > 0 ||
                               (note.waits > 0 && channels->delayed_count > 0)
                         : channels->by_client.count + channels->delayed_count > 0)
            channels->notes[left++] = note;
        else
            node_watch_stop(node, note.watch);
    }
    if (left == channels->note_count)
        return;
    channels->note_count = left;
    notes_update(node);
}

void node_notes_reply(struct node *node, const struct op *op, ticket asker)
{
    (void)node_reply_status(node, op, asker, STATUS_OK);
}

unsigned node_notify_mask(const struct node *node)
{
    return node->state.channels->notify;
}

void node_notes_set(struct node *node, const struct op *op, ticket asker)
{
    node->state.channels->notify = op->notify.mask;
    notes_update(node);
    if (node->state.channels->confirm_until == 0 || !node_listen_delay(node, op, asker))
        node_notes_reply(node, op, asker);
}

/* A watch does not know which command has changed a key, so this returns the usual event for the
 * key's type. */
static enum key_event notes_event(const struct result *result)
{
    static const struct {
        const char *type;
        enum key_event event;
    } usual[] = {{"list", KEY_EVENT_RPUSH},
                 {"set", KEY_EVENT_SADD},
                 {"hash", KEY_EVENT_HSET},
                 {"zset", KEY_EVENT_ZADD},
                 {"stream", KEY_EVENT_XADD}};
    unsigned type = result->value_count > 0 ? result->values[0].type : TYPE_VALUE;
    const char *name = type == TYPE_REDIS ? redis_type_name(result->values[0].body)
                       : type == TYPE_SET ? "set"
                       : type == TYPE_MAP ? "hash"
                                          : "string";

    if (result->watch.event == WATCH_DELETE)
        return result->watch.reason == REASON_EXPIRED ? KEY_EVENT_EXPIRED : KEY_EVENT_DEL;
    for (size_t i = 0; i < sizeof usual / sizeof usual[0]; i++)
        if (strcmp(name, usual[i].type) == 0)
            return usual[i].event;
    return type == TYPE_HLL ? KEY_EVENT_PFADD : KEY_EVENT_SET;
}

/* Says `body` to who listens to "__keyspace@0__:cart". */
static void notes_say(struct node *node, const char *what, const struct node_note *note,
                      const struct slice texts[2])
{
    SCRATCH_WRITER(out, 32 + 2 * NAME_SIZE_MAX + KEY_SIZE_MAX);

    write_slice(&out, label_slice(&note->prefix));
    write_slice(&out, slice_text(what));
    write_slice(&out, label_slice(&note->database));
    write_slice(&out, slice_text("__:"));
    write_slice(&out, texts[0]);
    ensure(!out.is_full);
    (void)node_listen_tell(node, LISTEN_CHANNEL, writer_done(&out), texts[1]);
}

static void notes_publish(struct node *node, const struct node_note *note, struct slice name,
                          uint8_t event)
{
    unsigned notify = node->state.channels->notify;
    uint8_t buffer[KEY_SIZE_MAX];
    struct slice key = keyname_key(name, buffer), text;

    if (node_event_class(event) == 0)
        notes_fail(node, note);
    if ((notify & node_event_class(event)) == 0)
        return;
    text = slice_text(NOTES_EVENTS[event].name);
    if (notify & NOTIFY_KEYSPACE)
        notes_say(node, "__keyspace@", note, (struct slice[]){key, text});
    if (notify & NOTIFY_KEYEVENT)
        notes_say(node, "__keyevent@", note, (struct slice[]){text, key});
}

void node_notes_publish(struct node *node, struct slice ns, struct slice key, struct slice events)
{
    array_each (const struct node_note, note, node->state.channels->notes,
                node->state.channels->note_count) {
        if (note->is_keys || !slice_equal(notes_ns(note), ns))
            continue;
        for (size_t k = 0; k < events.size; k++)
            notes_publish(node, note, key, events.data[k]);
    }
}

/* A namespace that has become strong keeps its watch until the next tick. */
void node_notes_tell(struct node *node, uint64_t watch, const struct result *result)
{
    struct node_channels *channels = node->state.channels;
    enum key_event event = notes_event(result);

    array_each (struct node_note, note, channels->notes, channels->note_count) {
        /* A watch can go live while it is being started, before the note has its id. */
        if (result->watch.event == WATCH_READY && (note->watch == watch || note->watch == 0))
            note->waits = 0;
        if (note->watch != watch)
            continue;
        if (note->is_keys)
            node_listen_changed(node, notes_ns(note), result->watch.key,
                                event == KEY_EVENT_EXPIRED ? 0 : result->revision);
        else if (result->watch.event == WATCH_RESET)
            notes_fail(node, note);
        else if (result->watch.key.size > 0 &&
                 !node_space_is_strong(node, notes_ns(note), SLICE_NONE) &&
                 node_notify_is_new_expiry(node, notes_ns(note), result))
            notes_publish(node, note, result->watch.key, (uint8_t)event);
    }
    if (result->watch.event == WATCH_READY)
        node_listen_resume(node);
}
