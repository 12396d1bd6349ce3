/* redis.h: what Redis' clients ask of one key with one order, made by the owner that runs its
 * round: steps (edit.h), and among them whole commands. A command is a pure function of the value,
 * its arguments and the time; the reply is what the client gets, byte for byte.
 *
 *   bytes of a client -> edge/resp -> EDIT_CALL "LPUSH jobs a" -> redis_edit -> ":1\r\n"
 *
 * A string is a value like any other. Lists, sets, hashes, sorted sets and streams are a
 * CRDT_REDIS, whose bytes are told in redis_seq.c. */
#ifndef GOSSAMER_REDIS_H
#define GOSSAMER_REDIS_H

#include "bytes.h"
#include "crdt.h"
#include "date.h"
#include "edit.h"

/* Where pieces of a large collection lie, which are too many to be written anew with each change:
 * beside its value, which has their names (redis_seq.c). */
#define REDIS_PAGE_NAME 16u
struct redis_pages {
    /* The bytes of a page; false: they are not at hand. What comes of the steps then is void. */
    bool (*read)(void *context, const uint8_t name[REDIS_PAGE_NAME], struct slice *bytes);
    /* Keeps bytes as a page and names it. */
    void (*write)(void *context, struct slice bytes, uint8_t name[REDIS_PAGE_NAME]);
    void *context;
    uint32_t inside_max; /* bytes of pieces that may lie in the value */
    bool is_missing;     /* one was not at hand */
};

struct redis_edit {
    struct slice steps;
    struct redis_pages *pages; /* NULL: there are none, and all lies in the value */
    uint64_t wall_ms;
    struct date_clock *clock; /* for TIME in scripts; NULL: it reports `wall_ms` */
    uint64_t ends; /* wall ms: of a new value of which nobody says when it ends, 0: never */
    uint64_t seed; /* of what is drawn by lot */
    struct script_texts *texts; /* script.h; NULL: none */
    /* Room that lives as long as the object; never NULL. */
    void *(*room)(void *context, size_t size);
    void *context;
};

/* redis_steps_are_sound tells whether bytes are steps. */
bool redis_steps_are_sound(struct slice steps);
/* redis_steps_only_read tells whether steps can change nothing. */
bool redis_steps_only_read(struct slice steps);
/* redis_edit makes all steps on an object of at most one value (ensured), as one write under `dot`,
 * and appends their answers. OK; NOT_MODIFIED: they changed nothing, and are answered; TYPE: it is
 * of a type that Redis does not have; TOO_LARGE: the answers have no room; COLD: again when the
 * pages are there that were asked for; else as
 * crdt_object_write. The object is unchanged unless OK. */
enum status redis_edit(struct crdt_object *object, const struct dot *dot,
                       const struct redis_edit *edit, struct buffer *answers) MUST_USE;

/* --- a private copy of one key, without pages */

struct redis_copy;
/* redis_copy_new makes one from the payload of DUMP (empty: the key does not exist) and its expiry.
 * `wall_ms` and `ends` are as in struct redis_edit. NULL: no memory, or an invalid payload. */
struct redis_copy *redis_copy_new(struct slice dump, uint64_t expires, uint64_t wall_ms,
                                  uint64_t ends);
/* redis_copy_run runs one EDIT_CALL step, and returns the reply and the work (script.h). The reply
 * is valid until the next step. False: it is too large. */
bool redis_copy_run(struct redis_copy *copy, struct slice step, struct slice *reply,
                    uint64_t *work) MUST_USE;
/* redis_copy_put takes in `steps` the writes from before the copy was made, and extends or replaces
 * them so that they make the key equal to the copy. False: that is not possible, or too large. */
bool redis_copy_put(struct redis_copy *copy, struct slice key, struct buffer *steps) MUST_USE;
/* redis_copy_size returns the bytes of memory that it holds; 0 for NULL. */
size_t redis_copy_size(const struct redis_copy *copy);
/* redis_copy_delete frees it. NULL is none. */
void redis_copy_delete(struct redis_copy *copy);

/* --- commands */

/* redis_call_put packs a command as the text of a step: its arguments, the name first. */
void redis_call_put(struct writer *out, const struct slice *args, uint32_t count);
/* redis_step_put appends a command or a script as a step; false: no memory, or more than `steps`
 * may hold. */
bool redis_step_put(struct buffer *steps, enum edit_kind kind, bool is_resp3,
                    const struct slice *args, uint32_t count) MUST_USE;
#define REDIS_ARG_SIZE 4u /* bytes of one beside itself */
/* redis_key_at tells which argument of a command is its key; 0: it is not made here. */
unsigned redis_key_at(struct slice name);
/* redis_writes tells whether a command may change its key. */
bool redis_writes(struct slice name);
/* redis_pages_of tells the names of all pages of a value, from the bytes of a CRDT_REDIS. */
void redis_pages_of(struct slice body, void (*tell)(void *context, const uint8_t *name),
                    void *context);
bool redis_is_paged(struct slice body); /* there are some */
/* redis_weight returns the bytes of all entries of a CRDT_REDIS value, including those in pages. */
uint64_t redis_weight(struct slice body);
/* redis_page_row is the name of the row that a page of a key lies in. redis_page_of_row finds the
 * page's name in such a one; NULL: it is another row. */
#define REDIS_PAGE_ROW_MAX (KEY_SIZE_MAX + 3u + REDIS_PAGE_NAME)
struct slice redis_page_row(struct slice key, const uint8_t *name,
                            uint8_t room[REDIS_PAGE_ROW_MAX]);
const uint8_t *redis_page_of_row(struct slice row);
/* redis_whole makes such bytes into some that have no pages. OK; COLD as above; TOO_LARGE: they
 * would be more than `most`. */
enum status redis_whole(const struct redis_edit *edit, struct slice *body, size_t most) MUST_USE;
#define REDIS_SHOWN_MAX (1u << 20) /* bytes of a value that people are shown */
#define REDIS_DRAFT_MAX (1u << 20) /* of one that scripts may have a copy of (DRAFTED) */
/* redis_show appends all that the bytes of a CRDT_REDIS hold, as LRANGE, SMEMBERS, HGETALL, ZRANGE
 * or XRANGE reply it in the newer protocol; of `edit` the room is used. False: it is too much, or
 * of a type that this version does not know, or has pages. */
bool redis_show(struct slice body, const struct redis_edit *edit, struct buffer *reply) MUST_USE;
/* redis_type_name is what TYPE tells of the bytes of a CRDT_REDIS. */
const char *redis_type_name(struct slice body);

#endif
