/* cli_backup_large_test.c: a list whose pages are replaced while it is saved. Pages are named by a
 * letter here. */
#include "cli_fixture.h"

#include "transfer/cli_archive.h"
#include "redis.h"
#include "rows.h"

static const char *later; /* the pages that the list names when it is read again */

static void put_row(struct writer *out, struct slice name, uint8_t kind, struct slice body)
{
    static struct crdt_object object;
    uint8_t room[300];
    struct writer bytes = writer_over(room, sizeof(room));

    crdt_object_clear(&object);
    if (crdt_object_write(&object, NULL, 1, 1, &(struct crdt_value){.kind = kind, .body = body}) ==
            STATUS_OK &&
        crdt_object_encode(&object, &bytes) == STATUS_OK)
        row_write(out, &(struct row){slice_text("large"), name, writer_done(&bytes)});
}

static void put_list(struct writer *out, const char *pages)
{
    uint8_t room[200], name[CHUNK_NAME_SIZE] = {0};
    struct writer body = writer_over(room, sizeof(room));

    write_u8(&body, 1);
    write_u32(&body, 0);
    for (; *pages; pages++) {
        name[0] = (uint8_t)*pages;
        write_bytes(&body, name, sizeof(name));
        write_u32(&body, 4);
    }
    put_row(out, slice_text("k"), CRDT_REDIS, writer_done(&body));
}

static void put_page(struct writer *out, uint8_t letter)
{
    uint8_t room[CHUNK_ROW_MAX], name[CHUNK_NAME_SIZE] = {letter};

    put_row(out, chunk_row(slice_text("k"), name, room),
            letter == 'b' ? CRDT_TOMBSTONE : CRDT_VALUE,
            letter == 'b' ? SLICE_NONE : slice_text("page"));
}

/* Page b is deleted between the two pages of the backup. */
static void answer(int fd, const char *path)
{
    const char *row = strstr(path, "row="), *head = "Gossamer-Partitions: 8/8\r\n";
    uint8_t room[1000];
    struct writer out = writer_over(room, sizeof(room));

    if (row && strcmp(row, "row=k") == 0) {
        put_list(&out, later);
    } else if (row) {
        put_page(&out, (uint8_t)row[strlen("row=k%00%00P")]);
    } else if (strstr(path, "after=")) {
        put_page(&out, 'b');
        put_page(&out, 'c');
    } else {
        put_list(&out, "abc");
        put_page(&out, 'a');
        head = FIRST_PAGE;
    }
    stub_reply(fd, "200 OK", head, (const char *)room, out.size);
}

static void note_page(void *context, const uint8_t *name)
{
    write_u8(context, name[0]);
}

/* Makes a backup, and spells the rows in it. */
static const char *saved(const char *pages, struct told *told)
{
    static struct archive archive;
    static struct crdt_object object;
    static char text[100];
    struct writer out = writer_over(memset(text, 0, sizeof(text)), sizeof(text) - 1);
    char file[] = "/tmp/gossamer-bak-XXXXXX";
    enum archive_kind kind;
    struct slice rows;
    struct stub stub;
    struct row row;

    close(mkstemp(file));
    later = pages;
    stub_large = answer;
    stub_open(&stub);
    tool(told, "backup", file, "--ns", "large", "--addr", stub.addr, NULL);
    stub_close(&stub);
    for (bool is_open = told->code == CLI_DONE && archive_open(&archive, file, NULL);
         is_open && archive_next(&archive, &kind, &rows) == STATUS_OK;)
        for (struct reader in = reader_over(rows);
             kind == ARCHIVE_ROWS && row_read(&in, &row) == STATUS_OK;) {
            assert_int_equal(crdt_object_decode(row.object, &object), STATUS_OK);
            write_u8(&out, chunk_name_of_row(row.name) ? chunk_name_of_row(row.name)[0] : ':');
            redis_list_chunks(object.values[0].body, note_page, &out);
        }
    if (told->code == CLI_DONE)
        archive_close(&archive);
    unlink(file);
    return text;
}

TEST(test_a_value_is_saved_behind_all_that_it_names)
{
    struct told told;

    assert_string_equal(saved("adc", &told), "acd:adc");
}

TEST(test_a_value_that_lacks_a_page_is_named)
{
    struct told told;

    (void)saved("abc", &told);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "parts of large/k are missing");
}
