/* redis_open_value.h: a collection that stays decoded between commands. The functions implement
 * those of value_type.h with the same names. */
#ifndef GOSSAMER_REDIS_OPEN_VALUE_H
#define GOSSAMER_REDIS_OPEN_VALUE_H

#include "redis_room.h"

struct value_open {
    struct redis_parts parts; /* `count` is 0 if the key has no collection */
    uint64_t summaries;       /* so far */
    /* redis_open_value.c: memory that is freed all at once */
    struct open_area *areas;
    struct open_page *pages; /* the chunks that were read */
    uint8_t *free;
    size_t free_size, memory;
    uint32_t page_count; /* chunks that its body has listed */
    /* redis_change.c */
    struct buffer changes;    /* pending */
    struct change_undo *undo; /* of the latest of them */
    struct change_cursor {
        const struct redis_tree *tree;
        struct redis_extent position;
    } cursor;                 /* of the latest of them */
    struct redis_tree *spare; /* unused trees */
    uint32_t spare_count;
    struct buffer *text;   /* NULL: none was lent */
    const uint8_t *lent;   /* the string that may be copied into it */
    struct buffer patches; /* pending */
};

/* --- redis_open_value.c */

/* Returns the open value of a key, which is created if necessary. */
struct value_open *redis_open_of(struct value_open **open);
/* Decodes a copy of a body, which may be empty. False: it is damaged. */
bool redis_open_decode(struct value_open *open, enum redis_type type, struct slice body,
                       struct redis_parts *parts);
/* Makes commands on a value use the open collection of its key, and opens that if necessary. */
void redis_open_attach(struct redis_value *value, struct value_open **open);
struct slice redis_open_encode(const struct redis_edit *edit);
bool redis_open_load(const struct redis_edit *edit);
size_t redis_open_encoded_size(const struct value_open *open);
size_t redis_open_memory(const struct value_open *open);
void redis_open_close(struct value_open *open);

/* --- redis_change.c */

/* Ends steps that have changed the value. The body of a collection becomes a summary. False: the
 * collection is damaged. */
bool redis_change_finish(struct redis_call *call);
const void *redis_change_savepoint(const struct value_open *open);
void redis_change_rollback(struct value_open *open, const void *savepoint);
struct slice redis_change_pending(const struct value_open *open);
void redis_change_commit(struct value_open *open);
void redis_change_lend(struct value_open **open, struct slice body, struct buffer *text);
struct slice redis_change_patches(const struct value_open *open);
/* Writes into a string in place, as redis_text_write does. False: it must be copied instead. */
bool redis_change_patch(struct redis_call *call, size_t from, struct slice bytes);
bool redis_change_replay(const struct redis_edit *edit, struct slice changes, struct slice *body);

#endif
