/* node_notes.c: changes of keys, for clients that listen to them as Redis tells them.
 *
 *   owners --- CHANGED ---> watch of a namespace (watch/node_watch.c) --- key_changed --->
 *        "__keyspace@0__:cart" says "set"       to the listeners of this peer: each peer
 *        "__keyevent@0__:set"  says "cart"      that has some watches for itself
 *
 * One watch serves all listeners of a peer, and there is none while nobody listens. When the watch
 * has missed changes, subscribers are disconnected: Redis has no other way to report a gap. */
#include "keyname.h"
#include "node_channel_impl.h"
#include "redis.h"
#include "watch/node_watch.h"

#define NOTES_KEYS_MAX (8u * WATCH_KEYS_MAX) /* changed keys that may wait for their events */

/* Starts the watch of a namespace if it needs one. False: there is no free watch. */
static bool notes_watch(struct node *node, struct node_note *note)
{
    struct op op = {.kind = OP_WATCH, .ns = slice_of(note->ns, note->ns_size)};

    if (note->watch != 0 || (node->channels->notify == 0 && !note->is_keys))
        return true;
    /* Tracking can flush everything after an overflow, but keyspace events would be lost. */
    note->watch = node_watch_start(node, &op, note->is_keys ? WATCH_KEYS_MAX : NOTES_KEYS_MAX);
    return note->watch != 0;
}

/* Disconnects the subscribers to the keyspace events of a database. */
static void notes_fail(struct node *node, const struct node_note *note)
{
    static const char *const kinds[] = {"__keyspace@", "__keyevent@"};

    for (unsigned i = 0; i < 2; i++) {
        uint8_t buffer[32 + NAME_SIZE_MAX];
        struct writer prefix = writer_over(buffer, sizeof(buffer));

        write_slice(&prefix, slice_text(kinds[i]));
        write_bytes(&prefix, note->database.text, note->database.size);
        write_slice(&prefix, slice_text("__:"));
        if (node->channels->notify & (i == 0 ? NOTIFY_KEYSPACE : NOTIFY_KEYEVENT))
            node_listen_fail(node, writer_done(&prefix));
    }
}

/* Channels hear of nothing any more. */
static void notes_stop(struct node *node)
{
    struct node_channels *channels = node->channels;

    for (uint32_t i = 0; i < channels->note_count; i++) {
        if (channels->notes[i].is_keys)
            continue;
        node_watch_stop(node, channels->notes[i].watch);
        channels->notes[i].watch = 0;
    }
}

static struct slice notes_ns(const struct node_note *note)
{
    return slice_of(note->ns, note->ns_size);
}

/* The place of a note, which is begun if need be. False: there are too many. */
static bool notes_begin(struct node *node, const struct node_note *wanted, struct slice ns)
{
    struct node_channels *channels = node->channels;
    struct node_note *note = channels->notes, *end = note + channels->note_count;

    ensure(ns.size <= NS_SIZE_MAX);
    while (note < end && (note->is_keys != wanted->is_keys ||
                          (note->is_keys ? !slice_equal(notes_ns(note), ns)
                                         : !label_equal(&note->database, &wanted->database))))
        note++;
    if (note == channels->notes + NODE_NOTES_MAX)
        return false;
    if (note == end) {
        *note = *wanted;
        note->ns_size = (uint8_t)ns.size;
        memcpy(note->ns, ns.data, ns.size);
        channels->note_count++;
    }
    return notes_watch(node, note);
}

/* Watches one database. Number 0 is the namespace `first`, and number 3 is "db3". */
static bool notes_want_one(struct node *node, struct slice first, struct slice number)
{
    struct node_note wanted = {.database = label_make(number)};
    uint8_t buffer[NS_SIZE_MAX];
    struct writer ns = writer_over(buffer, sizeof(buffer));

    write_slice(&ns, slice_text("db"));
    write_slice(&ns, number);
    return notes_begin(node, &wanted,
                       slice_equal(number, slice_text("0")) ? first : writer_done(&ns));
}

bool node_notes_want(struct node *node, struct slice first, struct slice databases)
{
    struct node_channels *channels = node->channels;
    uint32_t before = channels->note_count;
    bool is_good = true;

    for (size_t from = 0, to = 0; from < databases.size && is_good; from = ++to) {
        while (to < databases.size && databases.data[to] != ' ')
            to++;
        is_good = notes_want_one(node, first, slice_of(databases.data + from, to - from));
    }
    while (!is_good && channels->note_count > before)
        node_watch_stop(node, channels->notes[--channels->note_count].watch);
    return is_good;
}

bool node_notes_keys(struct node *node, struct slice ns)
{
    static const struct node_note wanted = {.is_keys = true};

    return notes_begin(node, &wanted, ns);
}

void node_notes_rest(struct node *node)
{
    struct node_channels *channels = node->channels;
    uint32_t left = 0;

    for (uint32_t i = 0; i < channels->note_count; i++) {
        struct node_note note = channels->notes[i];

        if (note.is_keys ? node_listen_count(node, LISTEN_KEYS, notes_ns(&note)) > 0
                         : channels->by_client.count > 0)
            channels->notes[left++] = note;
        else
            node_watch_stop(node, note.watch);
    }
    channels->note_count = left;
}

void node_notes_set(struct node *node, const struct op *op, ticket asker)
{
    static const struct node_outcome outcome = {.status = STATUS_OK};

    node->channels->notify = op->notify.mask;
    if (op->notify.mask == 0)
        notes_stop(node);
    for (uint32_t i = 0; i < node->channels->note_count; i++)
        if (!notes_watch(node, &node->channels->notes[i]) && !node->channels->notes[i].is_keys)
            notes_fail(node, &node->channels->notes[i]);
    (void)node_reply_client(node, op, asker, &outcome);
}

/* What Redis calls a change, and the class it belongs to. Which command made it nobody remembers:
 * the name is that of the usual one. */
static const char *notes_event(const struct result *result, unsigned *class)
{
    static const struct {
        const char *type, *event;
        unsigned class;
    } usual[] = {{"list", "rpush", NOTIFY_LIST},
                 {"set", "sadd", NOTIFY_SET},
                 {"hash", "hset", NOTIFY_HASH},
                 {"zset", "zadd", NOTIFY_ZSET},
                 {"stream", "xadd", NOTIFY_STREAM}};
    unsigned type = result->value_count > 0 ? result->values[0].type : TYPE_VALUE;
    const char *name = type == TYPE_REDIS ? redis_type_name(result->values[0].body)
                       : type == TYPE_SET ? "set"
                       : type == TYPE_MAP ? "hash"
                                          : "string";

    if (result->watch.event == WATCH_DELETE) {
        *class = result->watch.reason == REASON_EXPIRED ? NOTIFY_EXPIRED : NOTIFY_GENERIC;
        return result->watch.reason == REASON_EXPIRED ? "expired" : "del";
    }
    for (size_t i = 0; i < sizeof usual / sizeof usual[0]; i++) {
        *class = usual[i].class;
        if (slice_equal(slice_text(name), slice_text(usual[i].type)))
            return usual[i].event;
    }
    *class = type == TYPE_HLL ? NOTIFY_OTHER : NOTIFY_STRING;
    return "set";
}

/* Says `body` to who listens to "__keyspace@0__:cart". */
static void notes_say(struct node *node, const char *what, const struct label *database,
                      const struct slice texts[2])
{
    SCRATCH uint8_t room[32 + NAME_SIZE_MAX + KEY_SIZE_MAX];
    struct writer out = writer_over(room, sizeof(room));

    write_slice(&out, slice_text(what));
    write_bytes(&out, database->text, database->size);
    write_slice(&out, slice_text("__:"));
    write_slice(&out, texts[0]);
    ensure(!out.is_full);
    (void)node_listen_tell(node, LISTEN_CHANNEL, writer_done(&out), texts[1]);
}

void node_notes_tell(struct node *node, uint64_t watch, const struct result *result)
{
    const struct node_channels *channels = node->channels;
    unsigned class;
    struct slice event = slice_text(notes_event(result, &class));
    uint8_t room[KEY_SIZE_MAX];
    struct slice key = keyname_key(result->watch.key, room);

    for (uint32_t i = 0; i < channels->note_count; i++) {
        const struct node_note *note = &channels->notes[i];

        if (note->watch == watch && note->is_keys)
            (void)node_listen_tell(node, LISTEN_KEYS, notes_ns(note), result->watch.key);
        else if (note->watch == watch && result->watch.event == WATCH_RESET)
            notes_fail(node, note);
        if (note->watch != watch || note->is_keys || result->watch.key.size == 0 ||
            (channels->notify & class) == 0)
            continue;
        if (channels->notify & NOTIFY_KEYSPACE)
            notes_say(node, "__keyspace@", &note->database, (struct slice[]){key, event});
        if (channels->notify & NOTIFY_KEYEVENT)
            notes_say(node, "__keyevent@", &note->database, (struct slice[]){event, key});
    }
}
