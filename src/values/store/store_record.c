/* store_record.c: the wrapper around every stored value.
 *
 *   | check u32 | body ... |
 *
 * The engine's own checksums find flipped bits in its blocks. This one also finds the right bytes
 * in the wrong place, because the family and the row key are part of it: a block written to another
 * block's place passes the engine's check and fails ours. It guards against accidents, not against
 * somebody who can write to the disk; so it needs no key (docs/internals/storage.md#checksums). */
#include "store.h"

#include "bytes.h"
#include "ensure.h"
#include "hash.h"

/* The hash of family and row key seeds that of the body: it takes its input in one piece, and the
 * body should not be copied. */
static uint32_t store_record_check(enum store_family family, struct slice row_key,
                                   struct slice body)
{
    uint64_t place = hash_xxh64((uint64_t)family, row_key.data, row_key.size);

    return (uint32_t)hash_xxh64(place, body.data, body.size);
}

struct blob *store_record_new(size_t size, struct writer *body)
{
    struct blob *record;

    ensure(size <= SIZE_MAX - STORE_RECORD_HEADER);
    record = blob_new(STORE_RECORD_HEADER + size);
    if (record)
        *body = writer_over(record->data + STORE_RECORD_HEADER, size);
    return record;
}

void store_record_seal_at(enum store_family family, struct slice row_key, uint8_t *record,
                          size_t size)
{
    struct writer header = writer_over(record, STORE_RECORD_HEADER);
    struct slice body = slice_of(record + STORE_RECORD_HEADER, size - STORE_RECORD_HEADER);

    ensure(row_key.size <= STORE_KEY_SIZE_MAX);
    write_u32(&header, store_record_check(family, row_key, body));
}

void store_record_seal(enum store_family family, struct slice row_key, struct blob *record)
{
    store_record_seal_at(family, row_key, record->data, record->size);
}

struct blob *store_record_write(enum store_family family, struct slice row_key, struct slice body)
{
    struct writer writer;
    struct blob *record = store_record_new(body.size, &writer);

    if (!record)
        return NULL;
    write_slice(&writer, body);
    store_record_seal(family, row_key, record);
    return record;
}

enum status store_record_open(enum store_family family, struct slice row_key, struct slice record,
                              struct slice *body)
{
    struct reader reader = reader_over(record);
    uint32_t check = read_u32(&reader);
    struct slice rest = read_slice(&reader, reader_left(&reader));

    if (reader.is_bad || row_key.size > STORE_KEY_SIZE_MAX ||
        check != store_record_check(family, row_key, rest))
        return STATUS_CORRUPT;
    *body = rest;
    return STATUS_OK;
}
