/* cli_restore_test.c: rows are sent only from an archive that is whole. */
#include "cli_fixture.h"

#include <sys/mman.h>

#include "transfer/cli_backup.h"
#include "redis.h"
#include "rows.h"

static char name[40];

static void archive_make(const char *addr)
{
    struct told told;
    int fd;

    snprintf(name, sizeof(name), "/tmp/gossamer-res-XXXXXX");
    fd = mkstemp(name);
    assert_true(fd >= 0);
    close(fd);
    tool(&told, "backup", name, "--addr", addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
}

TEST(test_rows_are_sent)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    archive_make(stub.addr);
    tool(&told, "restore", name, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "restored 0 of 2 rows");
    assert_has(told.err, "restore 2/2");
    assert_has(told.out, "left alone because the cluster has another version");
    assert_has(told.err, "left alone: n/a\n");
    assert_has(told.err, "`gossamer restore --replace` overwrites these keys");
    tool(&told, "restore", name, "--ns", "n", "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "\"rows\":1,");
    assert_has(told.out, "\"unchanged\":1}");
    assert_has(told.out, "\"kept_keys\":[{\"namespace\":\"n\",\"key\":\"a\"}]");
    tool(&told, "restore", name, "--ns", "nothing", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_NOT_FOUND);
    assert_has(told.err, "these namespaces have keys: full, n, m");
    tool(&told, "restore", name, "--replace", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_null(strstr(told.err, "hint: `gossamer restore --replace"));
    tool_asked(&told, "n\n", "restore", name, "--replace", "--ns", "n", "--addr", stub.addr, NULL);
    assert_has(told.err, "backup of \"n\" will overwrite"); /* not those of all */
    stub_close(&stub);
    unlink(name);
}

/* Shared with the stub, which is another process. */
static struct {
    uint8_t received[4096];
    size_t received_size;
    struct slice present; /* the row that the cluster has of the large collection */
} *shared;

static void receive(int fd, struct slice rows)
{
    memcpy(shared->received + shared->received_size, rows.data, rows.size);
    shared->received_size += rows.size;
    stub_json(fd, "200 OK", "{\"kept\":0}");
}

static uint64_t row_expires_ms;

/* Appends a row of namespace "large" with one value. */
static void put_row(struct writer *rows, struct slice key, enum crdt_kind kind, struct slice body)
{
    const struct crdt_value value = {
        .kind = kind, .body = body, .body_size = (uint32_t)body.size, .expires = row_expires_ms};
    static struct crdt_object object;
    uint8_t bytes[1000], meta[META_SIZE_MAX];
    struct writer out = writer_over(bytes, sizeof(bytes));
    struct crdt_order order = {.revision = 500};

    crdt_object_clear(&object);
    assert_int_equal(crdt_object_write(&object, NULL, 7, 500, &value), STATUS_OK);
    if (kind == CRDT_REDIS)
        crdt_order_close(&object, &order, 500, meta);
    assert_int_equal(crdt_object_encode(&object, &out), STATUS_OK);
    row_write(rows, &(struct row){slice_text("large"), key, writer_done(&out)});
}

static void archive_of(struct slice rows)
{
    static struct archive archive;

    snprintf(name, sizeof(name), "/tmp/gossamer-res-XXXXXX");
    close(mkstemp(name));
    memset(&archive, 0, sizeof(archive));
    assert_true(archive_create(&archive, name, NULL, false) &&
                archive_put(&archive, ARCHIVE_ROWS, rows) && archive_finish(&archive));
    archive_close(&archive);
}

/* The keys of the rows received since the last call. */
static const char *received_keys(void)
{
    static char text[200];
    struct reader in = reader_over(slice_of(shared->received, shared->received_size));
    struct row row;
    int at = 0;

    text[0] = 0;
    while (row_read(&in, &row) == STATUS_OK)
        at += snprintf(text + at, sizeof(text) - (size_t)at, "%.*s ", (int)row.name.size,
                       (const char *)row.name.data);
    shared->received_size = 0;
    return text;
}

TEST(test_a_sketch_with_the_seed_of_another_cluster_is_reported)
{
    for (unsigned is_portable = 0; is_portable < 2; is_portable++) {
        uint8_t bytes[1000];
        struct writer rows = writer_over(bytes, sizeof(bytes));
        struct stub stub;
        struct told told;

        put_row(&rows, slice_text("h"), CRDT_HLL,
                slice_of(is_portable ? "\1\0\0\43" : "\1\0\0\1", 4));
        archive_of(writer_done(&rows));
        stub_restored = receive;
        stub_open(&stub);
        tool(&told, "restore", name, "--addr", stub.addr, NULL);
        assert_int_equal(told.code, CLI_DONE);
        assert_string_equal(received_keys(), "h ");
        assert_int_equal(strstr(told.err, "elements:\n  large/h\n") == NULL, is_portable);
        stub_close(&stub);
        stub_restored = NULL;
        unlink(name);
    }
}

TEST(test_an_idempotency_key_of_another_cluster_is_reported_until_it_expires)
{
    for (unsigned is_live = 0; is_live < 2; is_live++) {
        uint8_t bytes[1000];
        struct writer rows = writer_over(bytes, sizeof(bytes));
        struct stub stub;
        struct told told;

        row_expires_ms = is_live ? UINT64_C(4102444800000) : 1000;
        put_row(&rows, slice_of("k\0\0I0123456789abcdef", 20), CRDT_VALUE, slice_text("v"));
        row_expires_ms = 0;
        archive_of(writer_done(&rows));
        stub_restored = receive;
        stub_open(&stub);
        tool(&told, "restore", name, "--addr", stub.addr, NULL);
        assert_string_equal(received_keys(), "k ");
        assert_int_equal(strstr(told.err, "Idempotency-Key") != NULL, is_live);
        assert_int_equal(strstr(told.err, "until 2100-01-01T00:00:00.000Z") != NULL, is_live);
        stub_close(&stub);
        stub_restored = NULL;
        unlink(name);
    }
}

TEST(test_hidden_types_of_a_field_are_not_sent)
{
    uint8_t bytes[1000];
    struct writer rows = writer_over(bytes, sizeof(bytes));
    struct stub stub;
    struct told told;

    put_row(&rows, slice_of("a\0\4f\0\3m", 7), CRDT_VALUE, SLICE_NONE);
    put_row(&rows, slice_of("a\0\4f\0\3n", 7), CRDT_VALUE, SLICE_NONE);
    put_row(&rows, slice_of("a\0\4f\0\7", 6), CRDT_REGISTER, slice_text("v"));
    put_row(&rows, slice_of("b\0\4f\0\3m", 7), CRDT_VALUE, SLICE_NONE);
    put_row(&rows, slice_of("b\0\4f\0\7", 6), CRDT_TOMBSTONE, SLICE_NONE);
    put_row(&rows, slice_of("c\0\4f\0\7", 6), CRDT_REGISTER, slice_text("v"));
    archive_of(writer_done(&rows));
    stub_restored = receive;
    stub_open(&stub);
    tool(&told, "restore", name, "--addr", stub.addr, NULL);
    assert_string_equal(received_keys(), "a b b c ");
    tool(&told, "restore", name, "--replace", "--addr", stub.addr, NULL);
    assert_string_equal(received_keys(), "a b c b ");
    stub_close(&stub);
    stub_restored = NULL;
    unlink(name);
}

TEST(test_one_key_or_prefix)
{
    uint8_t bytes[1000];
    struct writer rows = writer_over(bytes, sizeof(bytes));
    struct stub stub;
    struct told told;

    put_row(&rows, slice_text("a"), CRDT_SET, SLICE_NONE);
    put_row(&rows, slice_of("a\0\3m", 4), CRDT_VALUE, SLICE_NONE);
    put_row(&rows, slice_text("ab"), CRDT_VALUE, slice_text("v"));
    put_row(&rows, slice_text("gone"), CRDT_TOMBSTONE, SLICE_NONE);
    archive_of(writer_done(&rows));
    stub_restored = receive;
    stub_override = (struct stub_override){"GET /v1/kv/large?", "200 OK", "{\"items\":[]}", NULL};
    stub_open(&stub);
    tool(&told, "restore", name, "--key", "large/a", "--addr", stub.addr, NULL);
    assert_string_equal(received_keys(), "a a ");
    tool(&told, "restore", name, "--ns", "large", "--key", "ab", "--addr", stub.addr, NULL);
    assert_string_equal(received_keys(), "ab ");
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "restore", name, "--prefix", "large/a", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_string_equal(received_keys(), "a a ab ");
    tool(&told, "restore", name, "--key", "large/gone", "--replace", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_NOT_FOUND);
    tool(&told, "restore", name, "--prefix", "large/x", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_NOT_FOUND);
    tool(&told, "restore", name, "--key", "large", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "restore", name, "large/a", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "restore", name, "--prefix", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_string_equal(received_keys(), "");
    stub_close(&stub);
    stub_restored = NULL;
    unlink(name);
}

TEST(test_replacing_reports_what_it_deletes)
{
    uint8_t bytes[1000];
    struct writer rows = writer_over(bytes, sizeof(bytes));
    struct stub stub;
    struct told told;

    put_row(&rows, slice_text("gone"), CRDT_TOMBSTONE, SLICE_NONE);
    put_row(&rows, slice_text("live"), CRDT_VALUE, slice_text("v"));
    archive_of(writer_done(&rows));
    stub_restored = receive;
    stub_open(&stub);
    tool(&told, "restore", name, "--replace", "--addr", stub.addr, NULL);
    assert_string_equal(received_keys(), "live gone ");
    assert_has(told.err, "warning: 1 rows of the backup are deleted or expired");
    assert_has(told.out, "deleted 1 rows");
    tool(&told, "restore", name, "--replace", "-o", "json", "--addr", stub.addr, NULL);
    assert_string_equal(received_keys(), "live gone ");
    assert_has(told.out, "\"written\":2,\"deleted\":1,");
    tool(&told, "restore", name, "--replace", "--key", "large/live", "--addr", stub.addr, NULL);
    assert_string_equal(received_keys(), "live ");
    assert_null(strstr(told.err, "warning"));
    stub_close(&stub);
    stub_restored = NULL;
    unlink(name);
}

static void show_present(int fd, const char *path)
{
    (void)path;
    stub_reply(fd, "200 OK", "Gossamer-Partitions: 8/8\r\n", (const char *)shared->present.data,
               shared->present.size);
}

static void copy_name(void *into, const uint8_t *chunk)
{
    memcpy(into, chunk, CHUNK_NAME_SIZE);
}

/* The cluster may still be deleting the chunks under their old names. */
TEST(test_chunks_get_new_names)
{
    /* A list: its type, an empty sequence, the name and size of one chunk. */
    static const char root[] = "\1\0\0\0\0"
                               "0123456789abcdef"
                               "\0\0\0\1";
    uint8_t bytes[1000], chunk[CHUNK_ROW_MAX], named[CHUNK_NAME_SIZE];
    struct writer rows = writer_over(bytes, sizeof(bytes));
    struct stub stub;
    struct told told;
    struct reader in;
    struct row first, second;
    size_t root_at;

    put_row(&rows, chunk_row(slice_text("k"), (const uint8_t *)root + 5, chunk), CRDT_VALUE,
            slice_text("x"));
    root_at = rows.size;
    put_row(&rows, slice_text("k"), CRDT_REDIS, slice_of(root, sizeof(root) - 1));
    archive_of(writer_done(&rows));
    stub_restored = receive;
    stub_large = show_present;
    stub_open(&stub);
    tool(&told, "restore", name, "--addr", stub.addr, NULL);
    in = reader_over(slice_of(shared->received, shared->received_size));
    assert_int_equal(row_read(&in, &first), STATUS_OK);
    assert_int_equal(row_read(&in, &second), STATUS_OK);
    redis_list_chunks(backup_collection_root(second.object), copy_name, named);
    assert_memory_equal(named, chunk_name_of_row(first.name), CHUNK_NAME_SIZE);
    assert_memory_not_equal(named, root + 5, CHUNK_NAME_SIZE);
    assert_string_equal(received_keys(), "k k ");
    shared->present = slice_of(bytes + root_at, rows.size - root_at);
    tool(&told, "restore", name, "--addr", stub.addr, NULL);
    assert_has(told.out, "restored 0 of 2 rows");
    assert_string_equal(received_keys(), "");
    tool(&told, "restore", name, "--replace", "--addr", stub.addr, NULL);
    assert_string_equal(received_keys(), "k k ");
    stub_close(&stub);
    stub_restored = NULL;
    stub_large = NULL;
    unlink(name);
}

TEST(test_nothing_is_sent_of_a_damaged_file)
{
    struct stub stub;
    struct told told;
    FILE *file;

    stub_open(&stub);
    archive_make(stub.addr);
    stub_close(&stub);
    file = fopen(name, "r+b");
    fseek(file, -3, SEEK_END);
    fputc('x', file);
    fclose(file);
    tool(&told, "restore", name, "--addr", "unix:/nowhere/api.sock",
         NULL); /* it is not even asked */
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "is damaged");
    assert_int_equal(truncate(name, 90), 0);
    tool(&told, "restore", name, "--addr", "unix:/nowhere/api.sock", NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "truncated");
    unlink(name);
}

FIXTURE(share_memory)
{
    shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    return shared == MAP_FAILED;
}

TEST_FILE(share_memory, NULL);
