/* redis_room.h: what the files of redis share. */
#ifndef GOSSAMER_REDIS_ROOM_H
#define GOSSAMER_REDIS_ROOM_H

#include "blob.h"
#include "redis.h"

/* Numbers are on disk: the first byte of a CRDT_REDIS. */
enum redis_type {
    REDIS_NONE = 0,
    REDIS_LIST = 1,
    REDIS_SET = 2,
    REDIS_HASH = 3,
    REDIS_ZSET = 4,
    REDIS_STREAM = 5,
    REDIS_STRING = 6,      /* a CRDT_VALUE, not a CRDT_REDIS */
    REDIS_LONG_STRING = 8, /* redis_long_string.c */
    REDIS_TYPES = 9,
};
/* The first byte of a hash with expiring fields. It is a REDIS_HASH in every other respect. */
#define REDIS_EXPIRING_HASH 7u
/* Returns whether the values of a type consist of sequences. */
static inline bool redis_has_parts(uint64_t type)
{
    return (type > REDIS_NONE && type < REDIS_STRING) || type == REDIS_LONG_STRING;
}
/* Returns the type of a CRDT_REDIS value, or REDIS_NONE if this version does not know it. */
enum redis_type redis_type_of(struct slice body);

/* A command at work. Its function reads the arguments, changes the value and writes one reply. */
struct redis_call {
    const struct redis_edit *edit;
    struct redis_value *value;
    const struct slice *args; /* args[0] is the name, args[1] the key */
    uint32_t count;
    bool is_resp3;
    struct buffer *reply;
    uint8_t *text;                  /* the copy of a string that the command has made, or NULL */
    bool is_too_long;               /* the reply, by now */
    uint64_t changes;               /* commands that write, in these steps: each draws other lots */
    const enum key_event *reported; /* in place of the command's own event; NULL: none */
    enum key_event side_event;      /* that the command has caused beside its own */
    uint64_t samples;               /* SRANDMEMBER and the like so far: each draws other numbers */
};

/* Returns whether a chunk is missing, so that the command will run again. */
static inline bool redis_is_void(const struct redis_call *call)
{
    return call->edit->chunks && call->edit->chunks->is_missing;
}

/* --- redis_table.c: a command packed as n x (size u32 | argument) */
bool redis_call_is_sound(struct slice text);
bool redis_call_writes(struct slice text);
/* redis_call_read takes the arguments out of it, redis_call_make carries them out; the reply says
 * what was wrong with them. */
void redis_call_read(struct redis_call *call, struct slice text);
void redis_call_make(struct redis_call *call);
#define ARITY_ERROR "-ERR wrong number of arguments\r\n" /* of redis_call_make */

/* --- redis_event.c */
/* redis_event_add records a keyspace event of the value, if the caller of the edit wants them. */
void redis_event_add(struct redis_call *call, enum key_event event);
/* redis_event_run runs the handler of the write command `name`, and records its events. */
void redis_event_run(struct redis_call *call, const char *name,
                     void (*handler)(struct redis_call *call));

enum { SCOPE_NONE, SCOPE_READ, SCOPE_WRITE, SCOPE_ADMIN }; /* of redis_commands.def */

/* Declares the handler of every command. */
#define HANDLER(name, arity, scope, form, handler) void handler(struct redis_call *call);
#include "redis_commands.def"

/* --- redis_value.c */
/* redis_room returns uncleared bytes that live as long as the value. */
void *redis_room(const struct redis_call *call, size_t size);
/* redis_put replaces the value; redis_drop deletes it. What was nothing before lives as long as
 * values do of which nobody says when they end. */
void redis_put(struct redis_call *call, enum redis_type type, struct slice body);
void redis_drop(struct redis_call *call);
/* redis_end is the time so many ms from now; redis_until lets the value end, which may be at once.
 */
uint64_t redis_end(const struct redis_call *call, int64_t after_ms);
void redis_until(struct redis_call *call, uint64_t wall_ms);
/* redis_is tells whether the value is of a type, or there is none; false: WRONGTYPE is replied. */
bool redis_is(struct redis_call *call, enum redis_type type);

/* --- redis_long_string.c. The value must be a string of either kind, or absent. */
size_t redis_text_size(struct redis_call *call);
/* Returns those of the bytes that exist. They are valid until the next write. */
struct slice redis_text_read(struct redis_call *call, size_t from, size_t size);
/* Fills any gap before `from` with zeros. False: an error is replied. */
bool redis_text_write(struct redis_call *call, uint64_t from, struct slice bytes);
/* Turns a plain string that is too large for a row into a long one. Other values stay. */
void redis_text_split(struct redis_call *call);

/* --- redis_page.c: the chunks that hold the blocks of large sequences */
/* A page is one chunk and its patches, or several if it has an entry that is too large for one. */
struct redis_page {
    const uint8_t *chunks; /* chunk_count x PAGE_HEAD_SIZE bytes, as the body lists them */
    const uint8_t *data;   /* NULL until they are read */
    uint32_t size, chunk_count;
    uint32_t patch_count;    /* among those chunks */
    uint32_t live, place;    /* while a value is encoded: the bytes in use, and its index */
    bool is_missing;         /* it was requested, and is not in memory */
    struct value_open *open; /* which keeps `data` between steps, or NULL */
};
struct redis_shelf {
    struct redis_page *pages;
    uint32_t count;
};

/* --- redis_tree.c: the blocks of a sequence */
/* A number of entries and their bytes. As a position, it describes the entries before it. */
struct redis_extent {
    uint64_t count, size;
};
/* Consecutive entries of a sequence. */
struct redis_block {
    const uint8_t *data; /* NULL: its chunk has not been read yet */
    uint32_t size, count;
    struct redis_node *leaf;
    struct redis_page *page; /* the chunk that has these bytes at `from`; NULL: it is inline */
    uint32_t from;
    uint32_t capacity; /* 0: the bytes are borrowed, and are copied before a change */
    /* Entry i begins at starts[i] - starts[0]. NULL: the block has not been indexed yet. */
    uint32_t *starts, start_capacity;
    struct redis_block *previous, *next;
};
struct redis_tree {
    struct redis_node *root;
    struct redis_block *first, *last;
    struct redis_extent all;
    uint64_t encoded_size;   /* of its blocks */
    struct value_open *open; /* which supplies the memory and records the changes, or NULL */
    uint32_t block_count;
    uint8_t number; /* of the sequence in that value */
};
#define BLOCK_HEAD_SIZE 8u      /* bytes of an encoded block, apart from its entries */
#define BLOCK_PLACE_SIZE 8u     /* bytes that stand for the entries of a block in a chunk */
#define BLOCK_PAGED 0x80000000u /* in the count of such a block */
#define PAGE_HEAD_SIZE (CHUNK_NAME_SIZE + 4u)
#define PAGE_CONTINUED 0x80000000u /* in the size of each chunk of a page but the first */
#define PAGE_PATCH 0xC0000000u     /* instead, in the size that a patch gives its page */
#define PAGE_PATCHES_MAX 15u
struct redis_seq;
/* Fills an empty tree with an array of blocks. */
void redis_tree_build(const struct redis_seq *seq, struct redis_block *blocks, uint32_t count);
/* Adds a block after another one, or at the start if that is NULL. */
void redis_tree_insert(const struct redis_seq *seq, struct redis_block *previous,
                       struct redis_block *block);
void redis_tree_remove(struct redis_tree *tree, struct redis_block *block);
/* Sets the count and the size of a block that is in a tree. */
void redis_tree_resize(struct redis_tree *tree, struct redis_block *block, uint32_t count,
                       uint32_t size);
/* Must follow a change of a block's first key. */
void redis_tree_rekey(struct redis_block *block);
/* Finds the last block whose first key is not larger than `key`, or else the first one. False: it
 * has found a block whose chunk is missing instead. */
bool redis_tree_search(const struct redis_seq *seq, struct slice key, struct redis_block **found);
/* Returns the position of a block. */
struct redis_extent redis_tree_position(const struct redis_block *block);
/* Returns the block with the entry `wanted`, or with that byte if `is_offset` is set, and sets its
 * position. Returns NULL beyond the end. */
struct redis_block *redis_tree_find(const struct redis_tree *tree, uint64_t wanted, bool is_offset,
                                    struct redis_extent *position);

/* --- redis_seq.c: a sequence of entries, each of which has a key and an item */
struct redis_seq {
    const struct redis_call *call;
    struct redis_tree *tree;
    uint64_t count; /* entries */
};
/* A position between entries. Zero is the start. redis_seq_read sets `key` and `item`. */
struct redis_at {
    struct redis_block *block;
    uint32_t index, offset;
    struct slice key, item;
};
/* Reads an encoded entry, and returns all its bytes, or none if it is malformed. */
struct slice redis_entry_take(struct reader *in, struct slice *key, struct slice *item);
/* Appends an encoded entry, whose key is `prefix` and `key`, to a buffer that has no limit. */
void redis_entry_put(struct buffer *out, struct slice prefix, struct slice key, struct slice item);
/* Fills the empty tree of a sequence with encoded blocks. `shelf` has their chunks, or is NULL.
 * Returns false if they are malformed. */
bool redis_seq_decode(struct redis_seq *seq, struct slice bytes, const struct redis_shelf *shelf);
/* Checks every entry of a sequence from outside, which must have no chunks. */
bool redis_seq_is_sound(const struct redis_seq *seq);
/* Returns memory that lasts as long as the tree. */
void *redis_seq_alloc(const struct redis_seq *seq, size_t size);
/* Compares the first key of a block with another. False: a chunk is missing. */
bool redis_seq_compare_first(const struct redis_seq *seq, struct redis_block *block,
                             struct slice other, int *order);
/* Returns whether the bytes of a block are in memory, and requests them otherwise. */
bool redis_seq_has(const struct redis_seq *seq, struct redis_block *block);
/* Returns the position after the last entry. */
struct redis_at redis_seq_end(const struct redis_seq *seq);
/* redis_seq_read looks at the entry behind a place; false: it is the end. redis_seq_next goes
 * beyond it. redis_seq_back goes before the entry in front of a place, and reads it; false: it is
 * the beginning. */
bool redis_seq_read(const struct redis_seq *seq, struct redis_at *at);
void redis_seq_next(const struct redis_seq *seq, struct redis_at *at);
bool redis_seq_back(const struct redis_seq *seq, struct redis_at *at);
/* redis_seq_nth is the place before entry `rank`, the end if there are not so many; redis_seq_rank
 * counts those before a place. */
struct redis_at redis_seq_nth(const struct redis_seq *seq, uint64_t rank);
uint64_t redis_seq_rank(const struct redis_seq *seq, const struct redis_at *at);
/* redis_seq_find is for entries in the order of their keys: the place before the first whose key is
 * not smaller. True: it is that key. False, too, where a page is missing that tells where to look.
 */
bool redis_seq_find(const struct redis_seq *seq, struct slice key, struct redis_at *at);
/* redis_seq_insert puts an entry at a place, which is before it then; redis_seq_remove takes the
 * one behind a place out, redis_seq_remove_many as many as there are; redis_seq_replace gives it
 * another item. What they get lies elsewhere: bytes of the sequence move. */
void redis_seq_insert(struct redis_seq *seq, struct redis_at *at, struct slice key,
                      struct slice item);
void redis_seq_remove(struct redis_seq *seq, struct redis_at *at);
void redis_seq_remove_many(struct redis_seq *seq, struct redis_at *at, uint64_t count);
void redis_seq_replace(struct redis_seq *seq, struct redis_at *at, struct slice item);

/* redis_seq_put sets the item of a key in a sorted sequence, and returns whether the key is new.
 * redis_seq_drop removes a key, and returns whether it existed. */
bool redis_seq_put(struct redis_seq *seq, struct slice key, struct slice item);
bool redis_seq_drop(struct redis_seq *seq, struct slice key);

/* These change a sequence at a position whose byte offset is known, so they read no chunk, and they
 * record nothing. They return false if the position or the extent does not fit the sequence. The
 * entries to insert are those of `block`, which may be in a chunk. */
bool redis_seq_insert_at(struct redis_seq *seq, struct redis_extent position,
                         const struct redis_block *block);
bool redis_seq_remove_at(struct redis_seq *seq, struct redis_extent position,
                         struct redis_extent removed);

/* --- redis_value.c: a collection is a few sequences */
#define REDIS_SEQS_MAX 4u
struct redis_parts {
    enum redis_type type;
    uint32_t count; /* sequences */
    struct redis_seq seqs[REDIS_SEQS_MAX];
    uint64_t next_expiry; /* of a field; 0: none has one */
};
struct redis_value {
    enum redis_type type;
    struct slice body, meta; /* of a collection with its first byte; empty while it is only parts */
    struct redis_parts parts; /* as the last command has left it; count 0: nobody took it apart */
    uint64_t expires;         /* wall ms, 0: never */
    uint64_t revision;
    struct value_open **open; /* where the collection of a key stays open, or NULL */
    bool is_changed;
    bool has_expired_fields; /* they were removed here, but that is no change yet */
    bool was_absent;         /* a command has found no value, so the present one is new */
    uint32_t event_count;    /* of edit->events: a rollback of the value also discards its events */
    uint64_t expired_fields; /* how many were removed because of their expiry */
    uint64_t visits;         /* entries that were read: the work of a script's command */
};
/* Decodes a collection into `parts`, whose trees must be empty. An empty body is an empty one. */
bool redis_parts_decode(const struct redis_call *call, struct slice body,
                        struct redis_parts *parts);
/* Returns an empty collection that uses an array of redis_tree_count(type) zeroed trees. */
struct redis_parts redis_parts_new(const struct redis_call *call, enum redis_type type,
                                   struct redis_tree *trees);
uint32_t redis_tree_count(enum redis_type type);
/* Sets the earliest expiry of a hash, which decides how many sequences are stored. */
void redis_parts_set_expiry(struct redis_parts *parts, uint64_t expiry);
/* Returns a body that has only the type, expiry and weight of a collection, and a number that
 * distinguishes it from the other summaries of that key. It is never stored. */
struct slice redis_summary(const struct redis_call *call, const struct redis_parts *parts,
                           uint64_t number);
bool redis_is_summary(struct slice body);
/* redis_is_sound tells whether bytes from outside are a value of a type. */
bool redis_is_sound(const struct redis_call *call, enum redis_type type, struct slice body);
/* redis_open takes the value apart; false: WRONGTYPE is replied. Who changes the parts has to call
 * redis_close, which makes them the value; without entries in its first sequence it is deleted,
 * unless it is a stream. */
bool redis_open(struct redis_call *call, enum redis_type type, struct redis_parts *parts);
void redis_close(struct redis_call *call, struct redis_parts *parts);
/* Returns the encoded value. */
struct slice redis_body(const struct redis_call *call, const struct redis_value *value);
/* Encodes a collection without chunks. The results are those of redis_inline_chunks. */
enum status redis_parts_inline(const struct redis_call *call, const struct redis_parts *parts,
                               size_t most, struct slice *body);
/* Encodes the changed value of a key, and moves entries into chunks if the body would be large. */
struct slice redis_body_to_store(struct redis_call *call);

/* --- redis_page.c */
/* The blocks of a collection that is being encoded. */
struct redis_layout {
    const struct redis_parts *parts;
    struct redis_block **blocks[REDIS_SEQS_MAX];
    uint32_t counts[REDIS_SEQS_MAX];
    struct redis_page **pages; /* after redis_layout_list_pages */
    uint32_t page_count, chunk_count;
    bool is_inlined; /* the blocks in chunks are encoded like the others */
};
/* Reads the list of chunks. */
void redis_shelf_read(const struct redis_call *call, struct reader *in, struct redis_shelf *shelf);
/* Returns the contents of a page, or NULL if it is not in memory. */
const uint8_t *redis_page_data(const struct redis_call *call, struct redis_page *page);
/* Returns the first chunk of a page for the current step, or nothing if it is not in memory. */
struct slice redis_page_start(const struct redis_call *call, const struct redis_page *page);
/* Returns the size of the chunks into which a new page with `count` entries is cut. */
uint32_t redis_page_chunk_size(const struct redis_edit *edit, uint32_t count, uint32_t size);
/* Completes the head of a chunk, which begins with its name, and is at an offset of its page. */
void redis_page_put_size(uint8_t *head, uint32_t offset, uint32_t size);
struct redis_layout redis_layout_of(const struct redis_call *call, const struct redis_parts *parts);
/* Lists the chunks in the order of their first blocks, and counts their bytes in use. */
void redis_layout_list_pages(const struct redis_call *call, struct redis_layout *layout);
/* Moves blocks into new chunks if too many bytes are inline. That changes only the layout. */
void redis_pages_make(const struct redis_call *call, struct redis_layout *layout);
struct slice redis_layout_encode(const struct redis_call *call, struct redis_layout *layout);

/* --- redis_patch.c */
/* Returns the patch that turns a page into these blocks, or nothing if they need another page. */
struct slice redis_patch_make(const struct redis_call *call, const struct redis_page *page,
                              struct redis_block **blocks, uint32_t count);
/* Fills `out` with the result of a chunk and its patches. False: they are malformed. */
bool redis_patch_apply(const struct slice *chunks, uint32_t patch_count, struct writer *out);

/* --- redis_open_value.c and redis_change.c. redis_open_value.h has the rest. */
/* Returns uncleared memory that lives until the value is stored or closed. */
void *redis_open_alloc(struct value_open *open, size_t size);
/* Takes over a reference to the contents of a page, for as long as the open value uses it. */
void redis_open_keep_page(struct redis_page *page, struct blob *bytes);
/* Replaces the open value of a call by the collection in its body, or by an empty one. */
bool redis_change_reset(const struct redis_call *call, enum redis_type type,
                        struct redis_parts *parts);
/* Record a change to a sequence of an open value: an entry that was inserted, and a part of a block
 * that is about to be removed. */
void redis_change_inserted(const struct redis_seq *seq, struct redis_extent position,
                           struct slice entry);
void redis_change_removing(const struct redis_seq *seq, struct redis_extent position,
                           const struct redis_block *part);

/* --- redis_key.c */
/* redis_dump serializes a value that is encoded and has no chunks. redis_dumped parses such a
 * payload; the type is NONE if it is invalid. */
struct slice redis_dump(const struct redis_call *call, const struct redis_value *value);
struct redis_value redis_dumped(const struct redis_call *call, struct slice dump);

/* --- redis_window.c */
#define WINDOW_SIZE_MAX (1u << 20)
#define SELECTION_SIZE_MAX (64u << 20)
/* A collection, and a position in one of its sequences. It never leaves the peer. */
struct redis_window {
    enum redis_type type;
    uint32_t seq_count;
    uint64_t next_expiry, weight;
    uint64_t count, rank; /* the entries of the sequence, and those before the position */
};
/* A selection is the encoded entries that a command such as ZRANGESTORE is to store. It begins as a
 * zeroed buffer, and stops growing once it exceeds SELECTION_SIZE_MAX. Replying frees it. */
void redis_selection_add(struct buffer *selection, struct slice key, struct slice item);
void redis_selection_reply(struct redis_call *call, struct buffer *selection);

/* --- redis_pick.c */
/* redis_scan answers HSCAN and its kind, redis_lot HRANDFIELD and its kind, of the first sequence.
 * `tell` writes the item of an entry; NULL: there are none. `with` is the option that asks for
 * items. */
void redis_scan(struct redis_call *call, enum redis_type type,
                void (*tell)(struct redis_call *call, struct slice item));
void redis_lot(struct redis_call *call, enum redis_type type, unsigned with,
               void (*tell)(struct redis_call *call, struct slice item));

/* --- redis_hash_expiry.c */
/* The sequences of a hash. Without expiring fields, only the first is stored. */
enum { HASH_FIELDS, HASH_EXPIRIES, HASH_SCHEDULE, HASH_SEQS };
/* Sets or, with 0, removes the expiry of an existing field. Returns whether that is a change. */
bool hash_set_expiry(struct redis_parts *hash, struct slice field, uint64_t expiry);
/* Removes a field and its expiry. Returns whether it existed. */
bool hash_drop(struct redis_parts *hash, struct slice field);
/* Returns the earliest expiry in the schedule, or 0. */
uint64_t hash_first_expiry(const struct redis_parts *hash);
/* Returns whether the three sequences of a hash from outside agree. */
bool hash_is_sound(const struct redis_parts *hash);
/* Returns the value's earliest field expiry, or 0. */
uint64_t hash_next_expiry(const struct redis_value *value);
/* Removes the fields that have expired. That changes the value only if the caller `writes`. */
void hash_expire(struct redis_call *call, bool writes);

/* --- redis_reply.c */
void reply_text(struct redis_call *call, const char *bytes); /* as it is */
void reply_number(struct redis_call *call, int64_t number);
void reply_bulk(struct redis_call *call, struct slice bytes);
void reply_null(struct redis_call *call);
void reply_no_list(struct redis_call *call); /* nothing where a list would be */
void reply_double(struct redis_call *call, double number);
/* reply_digits replies a double that is written already. */
void reply_digits(struct redis_call *call, const char *text);
void reply_list(struct redis_call *call, uint64_t count);
void reply_pairs(struct redis_call *call, uint64_t count);   /* a map */
void reply_members(struct redis_call *call, uint64_t count); /* a set */
/* reply_error replies an error, whose first word is its kind: "ERR no such key". */
void reply_error(struct redis_call *call, const char *text);
/* reply_refuse does the same and returns false, so that a failed check can return it. */
bool reply_refuse(struct redis_call *call, const char *text);
#define REPLY_SYNTAX "ERR syntax error"
#define REPLY_WRONG_TYPE "WRONGTYPE Operation against a key holding the wrong kind of value"
#define REPLY_NO_INTEGER "ERR value is not an integer or out of range"
#define REPLY_NOT_POSITIVE "ERR value is out of range, must be positive"
#define REPLY_SELECTION_TOO_LARGE "ERR the elements to store exceed 64 MiB"
#define REPLY_NO_FLOAT "ERR value is not a valid float"

/* --- redis_option.c */
enum {
    OPTION_NX = 1,
    OPTION_XX = 2,
    OPTION_GT = 4,
    OPTION_LT = 8,
    OPTION_GET = 16,
    OPTION_KEEPTTL = 32,
    OPTION_EX = 64,
    OPTION_PX = 128,
    OPTION_EXAT = 256,
    OPTION_PXAT = 512,
    OPTION_PERSIST = 1024,
    OPTION_CH = 2048,
    OPTION_INCR = 4096,
    OPTION_WITHSCORES = 8192,
    OPTION_WITHVALUES = 16384,
    OPTION_POSITIVE = 32768, /* to redis_when: only times from now on */
    OPTION_IFEQ = 65536,
    OPTION_FNX = 131072,
    OPTION_FXX = 262144,
    OPTION_NOT_NEGATIVE = 524288, /* to redis_when */
    OPTION_UNCLAMPED = 1048576,   /* to redis_when: refuse a time after CRDT_EXPIRES_MAX */
    OPTIONS_TIME = OPTION_EX | OPTION_PX | OPTION_EXAT | OPTION_PXAT,
};
/* redis_option returns the bit of a word, 0: it is none of these. */
unsigned redis_option(struct slice text);
/* Reads the conditions NX, XX, GT and LT of an expiry, from argument 3 up to `end`. False: an error
 * is replied. */
bool redis_expiry_conditions(struct redis_call *call, uint32_t end, unsigned *has);
/* Returns whether those conditions let the expiry `old`, 0 for none, become `when`. */
bool redis_expiry_is_allowed(unsigned has, uint64_t old, uint64_t when);
/* Checks the arguments `FIELDS count ...`, which begin at index `at`, have `width` words for each
 * field and end the command. False: an error is replied. */
bool redis_arg_fields(struct redis_call *call, uint32_t at, uint32_t width);
/* redis_when reads a time that is meant as one of OPTIONS_TIME; false: an error is replied. */
bool redis_when(struct redis_call *call, uint32_t index, unsigned unit, uint64_t *wall_ms);

/* --- redis_number.c: numbers as Redis spells them */
#define REDIS_NUMBER_ROOM 64u
/* redis_integer reads a whole number of 64 bits: no spaces, no plus, no zero in front. */
bool redis_integer(struct slice text, int64_t *number);
/* redis_arg_integer reads one of a command; false: an error is replied. */
bool redis_arg_integer(struct redis_call *call, uint32_t index, int64_t *number);
/* redis_arg_pop_count reads the optional count of SPOP and ZPOPMIN. False: an error is replied. */
bool redis_arg_pop_count(struct redis_call *call, int64_t *count);
/* redis_digits writes a number and returns it; `room` has REDIS_NUMBER_ROOM bytes. */
struct slice redis_digits(int64_t number, uint8_t *room);
/* redis_add_decimal adds two decimal numbers exactly. NULL; or the error. */
const char *redis_add_decimal(struct slice a, struct slice b, uint8_t *room, struct slice *sum);
/* redis_double reads a number that may have a fraction or be infinite. */
bool redis_double(struct slice text, double *number);
/* redis_draw draws a number below `bound` by lot, another one for each `turn`. */
uint64_t redis_draw(const struct redis_call *call, uint64_t turn, uint64_t bound);
/* redis_word compares an argument with a word in lower case. */
bool redis_word(struct slice text, const char *word);

#endif
