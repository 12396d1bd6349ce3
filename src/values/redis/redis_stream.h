/* redis_stream.h: what the files of streams share. A stream has four sequences:
 *
 *   entries   id                      the texts of an entry (stream_tell)
 *   groups    ""                      what is known of the whole stream
 *             "c" group | name        a consumer
 *             "g" name                a group
 *             "n" consumer            its name
 *   pending   group | id              what a group has given out and nobody has acknowledged
 *   theirs    consumer | id           the same by consumer
 *
 * Groups and consumers have numbers of 32 bits, which are never used again. How many entries are
 * pending is counted by rank (redis_seq_rank), and stored nowhere. */
#ifndef GOSSAMER_REDIS_STREAM_H
#define GOSSAMER_REDIS_STREAM_H

#include "redis_room.h"

typedef unsigned __int128 stream_id; /* ms and a number within it, 64 bits each */
#define STREAM_ID_MAX (~(stream_id)0)
#define STREAM_KEY_SIZE 20u

enum { STREAM_ENTRIES, STREAM_GROUPS, STREAM_PENDING, STREAM_THEIRS };

struct stream {
    struct redis_call *call;
    struct redis_parts parts;
    stream_id last, deleted; /* the highest ids that were ever added and removed */
    int64_t added;           /* entries, ever */
    int64_t origin;          /* of these, when it was last empty */
    uint32_t numbers;        /* that were given to groups and consumers */
    bool is_there;
};

struct stream_group {
    struct slice name;
    uint32_t number;
    stream_id last;
    int64_t read; /* entries that it has read, -1: nobody knows */
};

struct stream_consumer {
    struct slice name;
    uint32_t number;
    int64_t seen; /* wall ms */
};

struct stream_pending {
    uint32_t consumer;
    int64_t given, times; /* wall ms of the last time, and how often it was */
};

/* A subcommand of XGROUP or XINFO. A list of them ends with a NULL name. */
struct stream_subcommand {
    const char *name;
    int arity; /* as in redis_commands.def */
    void (*run)(struct redis_call *call);
};

/* --- redis_stream.c */
/* stream_open takes the value apart; false: an error is replied. stream_close makes it the value
 * again. */
bool stream_open(struct redis_call *call, struct stream *stream);
void stream_close(struct stream *stream);
/* stream_is_valid returns whether the sequences of a DUMP payload agree with each other. */
bool stream_is_valid(struct stream *stream);
/* stream_key writes the key of what is pending, the last 16 bytes of which are that of an entry. */
struct slice stream_key(uint8_t *room, uint32_t number, stream_id id);
stream_id stream_key_id(struct slice key);
bool stream_find(const struct stream *stream, stream_id id, struct redis_at *at);
/* stream_count counts what is pending for a group or a consumer, from one id to another. */
uint64_t stream_count(const struct redis_seq *seq, uint32_t number, stream_id from, stream_id to);
/* stream_first and stream_top are the first and the last id, 0: there is no entry. */
stream_id stream_first(const struct stream *stream);
stream_id stream_top(const struct stream *stream);
void stream_add(struct stream *stream, stream_id id, struct slice item);

/* Groups and consumers are found by name. stream_drop_* forget them with what is pending, of which
 * stream_drop_consumer tells how much it was. */
bool stream_group(struct stream *stream, struct slice name, struct stream_group *group);
void stream_put_group(struct stream *stream, const struct stream_group *group);
void stream_drop_group(struct stream *stream, const struct stream_group *group);
bool stream_consumer(struct stream *stream, const struct stream_group *group, struct slice name,
                     struct stream_consumer *consumer);
/* stream_meet finds or makes a consumer who is at work now, and returns its number. */
uint32_t stream_meet(struct stream *stream, const struct stream_group *group, struct slice name);
uint64_t stream_drop_consumer(struct stream *stream, const struct stream_group *group,
                              const struct stream_consumer *consumer);
struct slice stream_name(struct stream *stream, uint32_t consumer);
/* stream_groups and stream_consumers are where the first one stands, stream_each_* read the next
 * one; false: there is none. */
struct redis_at stream_groups(struct stream *stream);
bool stream_each_group(struct stream *stream, struct redis_at *at, struct stream_group *group);
struct redis_at stream_consumers(struct stream *stream, const struct stream_group *group);
bool stream_each_consumer(struct stream *stream, const struct stream_group *group,
                          struct redis_at *at, struct stream_consumer *consumer);

bool stream_pending(const struct stream *stream, uint32_t group, stream_id id,
                    struct stream_pending *pending);
void stream_put_pending(struct stream *stream, uint32_t group, stream_id id,
                        const struct stream_pending *pending);
bool stream_drop_pending(struct stream *stream, uint32_t group, stream_id id);

/* --- redis_stream_say.c: words of commands, and replies */
/* stream_parse reads an id whose second number may be missing; false: it is none. */
#define STREAM_STRICT 1u /* neither "-" nor "+" */
#define STREAM_END 2u    /* the second number is the highest if it is missing */
#define STREAM_AUTO 4u   /* "5-*" is 5-0 */
bool stream_parse(struct slice text, unsigned flags, stream_id *id);
/* stream_arg reads one of a command, stream_bound one that may stand behind a "(": then `id` is the
 * one behind it, or with STREAM_END the one before. stream_args reads all from `index` on. False or
 * NULL: an error is replied. */
bool stream_arg(struct redis_call *call, uint32_t index, unsigned flags, stream_id *id);
bool stream_bound(struct redis_call *call, uint32_t index, unsigned flags, stream_id *id);
const stream_id *stream_args(struct redis_call *call, uint32_t index);
/* stream_pack makes the item of an entry of the arguments from `index` on. */
struct slice stream_pack(const struct redis_call *call, uint32_t index);
void stream_say_id(struct redis_call *call, stream_id id);
/* stream_say_one begins the reply to XREAD of one key, whose entries follow. */
void stream_say_one(struct redis_call *call);
void stream_say_entry(struct redis_call *call, const struct redis_at *at);
/* stream_say_range replies the entries between two ids, at most `most`, 0: all of them. */
struct stream_range {
    stream_id from, to;
    uint64_t most;
    bool is_back;
};
void stream_say_range(const struct stream *stream, const struct stream_range *range);
/* stream_refuse replies an error with a name for each "%". stream_sub runs a subcommand, or refuses
 * it if it is unknown or has the wrong number of arguments. */
void stream_refuse(struct redis_call *call, const char *text, struct slice a, struct slice b);
void stream_sub(struct redis_call *call, const struct stream_subcommand *subs);
void stream_refuse_sub(struct redis_call *call);

/* --- redis_stream_group.c */
/* stream_read_by is how many entries of all there ever were come up to an id, -1: nobody knows. */
int64_t stream_read_by(const struct stream *stream, stream_id id);
/* stream_has_gaps tells whether entries behind an id may have been removed. */
bool stream_has_gaps(const struct stream *stream, stream_id id);

#endif
