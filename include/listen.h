/* listen.h: what clients listen to, and what they hear. Parts of an op and a result (op.h). Types,
 * no functions. */
#ifndef GOSSAMER_LISTEN_H
#define GOSSAMER_LISTEN_H

#include "types.h"

/* What a client can listen to. LISTEN_KINDS: all of it. */
enum listen_kind {
    LISTEN_CHANNEL,
    LISTEN_PATTERN,
    LISTEN_SHARD,
    LISTEN_KEYS, /* changes in a namespace: what is said is the name of a key, or nothing when any
                  * may have changed */
    LISTEN_KINDS
};

/* The shard channel on which SCRIPT FLUSH is announced to all peers. */
#define SCRIPT_FLUSH_CHANNEL "__gossamer__:script-flush"

/* Which changes of keys are told, and how (events/node_notes.c). */
#define NOTIFY_KEYSPACE 1u /* "__keyspace@0__:key" says what happened */
#define NOTIFY_KEYEVENT 2u /* "__keyevent@0__:set" says to which key */
#define NOTIFY_GENERIC 4u
#define NOTIFY_STRING 8u
#define NOTIFY_SET 16u
#define NOTIFY_HASH 32u
#define NOTIFY_EXPIRED 64u
#define NOTIFY_OTHER 128u
#define NOTIFY_LIST 256u
#define NOTIFY_ZSET 512u
#define NOTIFY_STREAM 1024u
#define NOTIFY_EVICTED 2048u
#define NOTIFY_UNSUPPORTED 4096u /* the classes "new" and "keymiss" */

enum key_event {
    KEY_EVENT_NONE,
    KEY_EVENT_LOST, /* stands for events that are not known; subscribers are disconnected */
#define KEY_EVENT(id, name, class) KEY_EVENT_##id,
#include "key_events.def"
    KEY_EVENT_COUNT
};

/* The events of one atomic change of a key, in order. If there are more, the last one is LOST. */
#define KEY_EVENTS_MAX 8192u
struct key_events {
    uint32_t count;
    uint8_t items[KEY_EVENTS_MAX]; /* enum key_event */
};

/* What somebody said, for a client that listens. */
struct result_heard {
    enum listen_kind kind; /* of what it listens to */
    struct slice channel, body;
    struct slice pattern; /* PATTERN: the one that fits */
    uint64_t revision;    /* KEYS: of a strong key that has not expired; otherwise 0 */
};

/* Somebody listens to it. */
struct result_channel {
    struct slice name;
    uint32_t count; /* OP_CHANNELS: clients; OP_SUBSCRIBE: what its client listens to then */
};

#endif
