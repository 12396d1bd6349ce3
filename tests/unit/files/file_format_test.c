/* The stored formats must not change, so this test spells them out. */
#include "files_impl.h"
#include "test.h"

static const uint8_t ID[FILE_ID_SIZE] = {0xab, [15] = 1};

static void assert_bytes(struct slice bytes, const char *expected, size_t size)
{
    assert_int_equal(bytes.size, size);
    assert_memory_equal(bytes.data, expected, size);
}
#define ASSERT_BYTES(bytes, literal) assert_bytes(bytes, literal, sizeof(literal) - 1)

TEST(test_keys)
{
    uint8_t buffer[FILE_KEY_SIZE], id[FILE_ID_SIZE];
    enum record_kind kind;
    struct slice bucket;

    ASSERT_BYTES(chunk_key(buffer, ID, 258), "\1\1files/ab000000000000000000000000000001/00000102");
    ASSERT_BYTES(part_key(buffer, ID, 17), "p/ab000000000000000000000000000001/00017");
    assert_int_equal(part_key_decode(part_key(buffer, ID, 10000)), 10000);
    ASSERT_BYTES(record_key(buffer, slice_text("b"), RECORD_GARBAGE, ID),
                 "r/b/gab000000000000000000000000000001");
    assert_true(record_key_decode(slice_of(buffer, 37), &bucket, &kind, id));
    ASSERT_BYTES(bucket, "b");
    assert_int_equal(kind, RECORD_GARBAGE);
    assert_memory_equal(id, ID, sizeof id);
    assert_false(record_key_decode(slice_of(buffer, 36), &bucket, &kind, id));
}

TEST(test_a_manifest_and_its_metadata)
{
    struct file_info info = {
        .size = 5, .modified_ms = 7, .md5 = {9}, .parts = 1, .is_chunked = true};
    struct buffer body = {.max = SIZE_MAX}, meta = {.max = SIZE_MAX};
    struct result_value value = {.type = TYPE_VALUE};
    const struct result result = {.values = &value, .value_count = 1};
    struct manifest content = {.attributes = slice_text("A")};
    uint8_t extent[EXTENT_SIZE];
    char etag[FILE_ETAG_SIZE];

    extent_put(extent, &(struct extent){.id = {1}, .size = 5, .chunk_size = 2});
    content.extents = slice_of(extent, sizeof extent);
    value.body = manifest_encode(&body, &content);
    value.meta = file_meta_encode(&meta, &info, content.attributes);
    ASSERT_BYTES(value.body, "\1\0\0\0\0\0\1A\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
                             "\0\0\0\0\0\0\0\5\0\0\0\2");
    ASSERT_BYTES(value.meta,
                 "\1\0\41application/vnd.gossamer.manifest\17\0\43"
                 "\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0\7\11\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1\1");
    assert_int_equal(file_decode(&result, &info, &content), FILE_OK);
    assert_string_equal(file_etag(&info, etag), "09000000000000000000000000000000-1");
    while (value.body.size-- > 0) /* a manifest that another API has shortened */
        assert_int_equal(file_decode(&result, &info, &content), FILE_WRONG_TYPE);
    buffer_close(&body);
    buffer_close(&meta);
}

TEST(test_conditions)
{
#define TAG "00000000000000000000000000000000"
    static const struct {
        const char *match, *none_match;
        uint64_t modified_since, unmodified_since;
        enum file_outcome present, absent;
    } rows[] = {
        {"", "", 0, 0, FILE_OK, FILE_OK},
        {"*", "", 0, 0, FILE_OK, FILE_PRECONDITION},
        {"\"x\", \"" TAG "\"", "", 0, 1, FILE_OK, FILE_PRECONDITION},
        {"W/\"" TAG "\"", "", 0, 0, FILE_PRECONDITION, FILE_PRECONDITION},
        {"", "W/\"" TAG "\"", 0, 0, FILE_NOT_MODIFIED, FILE_OK},
        {"", TAG, 0, 0, FILE_NOT_MODIFIED, FILE_OK},
        {"", "\"x\"", 99, 0, FILE_OK, FILE_OK},
        {"", "", 6, 6, FILE_NOT_MODIFIED, FILE_OK},
        {"", "", 5, 0, FILE_OK, FILE_OK},
        {"", "", 0, 5, FILE_PRECONDITION, FILE_OK},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct file_condition condition = {slice_text(rows[i].match),
                                           slice_text(rows[i].none_match),
                                           rows[i].modified_since,
                                           rows[i].unmodified_since,
                                           0,
                                           0,
                                           0};

        assert_int_equal(file_condition_check(&condition, &(struct file_info){.modified_ms = 5999}),
                         rows[i].present);
        assert_int_equal(file_condition_check(&condition, NULL), rows[i].absent);
    }
}

TEST(test_a_write_in_the_first_millisecond_of_versioning_is_a_version)
{
    struct file_info before = {.written_ms = 99, .revision = 5}, first = before;

    first.written_ms = 100;
    file_version_resolve(&before, 100);
    file_version_resolve(&first, 100);
    assert_true(file_version_is_null(&before.version));
    assert_false(file_version_is_null(&first.version));
}

static struct slice copied(struct slice meta, uint64_t size)
{
    static uint8_t bytes[256];
    struct writer out = writer_over(bytes, sizeof bytes);

    file_meta_copy(meta, size, 77, &out);
    return writer_done(&out);
}

TEST(test_a_copy_gets_no_lock_no_version_and_no_invalid_field)
{
    static const char fields[] = "\1\0\3a/b"
                                 "\2\0\4x\r\ny"
                                 "\4\0\4a: b"
                                 "\4\0\3a b"
                                 "\20\0\1x"
                                 "\21\0\4lock"
                                 "\5\0\01012345678"
                                 "\3\0\11short";
    struct file_info info = {.size = 5, .modified_ms = 1, .md5 = {9}, .version.has_id = true};
    struct result_value value = {.size = 5};
    struct buffer meta;

    ASSERT_BYTES(copied(slice_of(fields, sizeof fields - 1), 5), "\1\0\3a/b\4\0\4a: b");
    buffer_init(&meta, 256);
    assert_int_equal(copied(file_meta_encode(&meta, &info, SLICE_NONE), 6).size, 0);
    value.meta = copied(buffer_slice(&meta), 5);
    (void)file_info_decode(&value, &info);
    assert_true(!info.is_plain && info.modified_ms == 77 && info.md5[0] == 9);
    assert_false(info.version.has_id);
    info.is_chunked = true;
    assert_false(file_value_is_manifest(copied(file_meta_encode(&meta, &info, SLICE_NONE), 5)));
    buffer_close(&meta);
}

/* A flush deletes keys in order, and must reach an upload's marker before the chunks of its parts.
 */
TEST(test_the_chunks_of_a_part_sort_after_the_marker_although_a_clock_is_behind)
{
    struct file_write write = {.part = 1, .upload = {[5] = 9, 0xff, 0xff, 0xff}, .id = {[5] = 8}};
    uint8_t marker[FILE_KEY_SIZE], chunk[FILE_KEY_SIZE];

    file_write_start(&write);
    assert_true(slice_compare(marker_key(marker, write.upload), chunk_key(chunk, write.id, 0)) < 0);
    file_write_close(&write);
}
