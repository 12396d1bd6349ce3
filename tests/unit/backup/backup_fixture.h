/* backup_fixture.h: rows of lists and files, and a cluster that answers the ops of a flow. Chunks
 * and extents are named by a letter, and each extent has one chunk. */
#ifndef TEST_BACKUP_FIXTURE_H
#define TEST_BACKUP_FIXTURE_H

#include "backup_impl.h"
#include "redis.h"
#include "test.h"

#define ROWS ((struct buffer){.max = SIZE_MAX})

static inline void put_value(struct buffer *rows, struct slice key, uint64_t revision,
                             struct crdt_value value)
{
    static struct crdt_object object;
    struct crdt_order order = {.revision = revision};
    uint8_t bytes[1000], meta[META_SIZE_MAX];
    struct writer out = writer_over(bytes, sizeof bytes);

    value.body_size = (uint32_t)value.body.size;
    crdt_object_clear(&object);
    assert_int_equal(crdt_object_write(&object, NULL, 7, revision, &value), STATUS_OK);
    crdt_order_close(&object, &order, revision, meta);
    assert_int_equal(crdt_object_encode(&object, &out), STATUS_OK);
    assert_true(backup_rows_append(rows, &(struct row){slice_text("n"), key, writer_done(&out)}));
}

static inline void put_list(struct buffer *rows, uint64_t revision, const char *chunks)
{
    uint8_t bytes[200] = {1}, name[CHUNK_NAME_SIZE] = {0};
    struct writer body = writer_over(bytes, sizeof bytes);

    body.size = 5; /* the type, and an empty sequence */
    for (; *chunks; chunks++) {
        name[CHUNK_NAME_SIZE - 1] = (uint8_t)*chunks;
        write_bytes(&body, name, sizeof name);
        write_u32(&body, 1);
    }
    put_value(rows, slice_text("list"), revision,
              (struct crdt_value){.kind = CRDT_REDIS, .body = writer_done(&body)});
}

static inline void put_list_chunks(struct buffer *rows, const char *chunks)
{
    uint8_t key[CHUNK_ROW_MAX], name[CHUNK_NAME_SIZE] = {0};

    for (; *chunks; chunks++) {
        name[CHUNK_NAME_SIZE - 1] = (uint8_t)*chunks;
        put_value(rows, chunk_row(slice_text("list"), name, key), 5,
                  (struct crdt_value){.kind = CRDT_VALUE, .body = slice_text("x")});
    }
}

static inline void put_file(struct buffer *rows, uint64_t revision, char extent)
{
    static const char meta[] = "\1\0\41application/vnd.gossamer.manifest\17\0\43"
                               "\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\7"
                               "\11\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1";
    char body[] = "\1\0\0\0\0\0\0?\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1\0\0\0\1";

    *(char *)memchr(body, '?', sizeof body) = extent;
    put_value(rows, slice_text("file"), revision,
              (struct crdt_value){.kind = CRDT_VALUE,
                                  .meta = slice_of(meta, sizeof meta - 1),
                                  .body = slice_of(body, sizeof body - 1)});
}

static inline void put_file_chunk(struct buffer *rows, char extent)
{
    char key[] = FILE_RESERVED "00000000000000000000000000000000/00000000";

    file_key_rename((uint8_t *)key, (uint8_t[FILE_ID_SIZE]){(uint8_t)extent});
    put_value(rows, slice_text(key), 5,
              (struct crdt_value){.kind = CRDT_VALUE, .body = slice_text("x")});
}

static inline void describe_list_chunk(void *out, const uint8_t *name)
{
    write_u8(out, name[CHUNK_NAME_SIZE - 1]);
}

/* Writes a word for each row: its letter for a chunk, "list:abc", "file:a", "upload", "garbage", or
 * else its key. */
static inline void describe(struct writer *out, struct slice rows)
{
    struct reader in = reader_over(rows);

    for (struct row row; row_read(&in, &row) == STATUS_OK; write_u8(out, ' ')) {
        struct row_info info = backup_row_info(&row, 0);

        if (slice_equal(row.ns, slice_text(FILES_NAMESPACE)))
            write_slice(out, slice_text(row.name.data[4] == 'g' ? "garbage" : "upload"));
        else if (chunk_name_of_row(row.name))
            describe_list_chunk(out, chunk_name_of_row(row.name));
        else if (info.kind == ROW_CHUNK)
            write_u8(out, info.id[0]);
        else
            write_slice(out, row.name);
        if (info.root.size > 0 || info.kind == ROW_MANIFEST)
            write_u8(out, ':');
        redis_list_chunks(info.root, describe_list_chunk, out);
        if (info.kind == ROW_MANIFEST)
            write_u8(out, info.extents.data[0]);
    }
}

/* Answers an OP_SCAN with all of `rows`, or with the one that it names. */
static inline struct result scan_result(const struct op *op, const struct buffer *rows)
{
    static struct result_item items[16];
    struct result result = {.kind = OP_SCAN, .scan.items = items};
    struct reader in = reader_over(buffer_slice(rows));

    for (struct row row; row_read(&in, &row) == STATUS_OK;)
        if (!op->scan.is_single_row || slice_equal(row.name, op->key))
            items[result.scan.item_count++] =
                (struct result_item){.ns = row.ns, .key = row.name, .object = row.object};
    return result;
}

#endif
