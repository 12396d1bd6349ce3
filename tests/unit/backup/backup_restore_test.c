/* backup_restore_test.c: which rows of `archived` a restore sends to a cluster with the rows
 * `present`, and in which order. */
#include "backup_fixture.h"

static struct buffer archived, present, sent;
static struct backup_restore restore;
static bool loses_chunks, loses_records;

static void reset(void)
{
    buffer_close(&sent);
    archived = present = sent = ROWS;
    restore = (struct backup_restore){.number = UINT64_C(0x0101010101010101)};
    loses_chunks = loses_records = false;
}

/* A probe of the records is described as "?". */
static struct result answer(const struct op *op, struct writer *out)
{
    struct result result = {.kind = op->kind};

    if (op->kind == OP_SCAN)
        return scan_result(op, &present);
    if (op->kind == OP_GET) {
        write_slice(out, slice_text("check "));
        result.status = loses_chunks ? STATUS_MISSING : STATUS_OK;
    } else if (op->kind == OP_RESTORE && !restore.is_sending && !op->restore.replace_id) {
        write_slice(out, slice_text("? "));
        result.restore.known_count = !loses_records;
    } else if (op->kind == OP_RESTORE) {
        describe(out, op->restore.rows);
        if (restore.is_sending)
            assert_true(buffer_append(&sent, op->restore.rows.data, op->restore.rows.size));
    }
    return result;
}

static void drive(bool has_op, struct writer *out)
{
    while (has_op) {
        struct result result = answer(&restore.base.flow.op, out);

        has_op = flow_resume(&restore.base.flow, &result, 0);
    }
}

/* Restores the archive, and describes the writes and the checks. */
static const char *restored(void)
{
    static char text[200];
    struct writer out = writer_over(memset(text, 0, sizeof text), sizeof text - 1);
    struct reader in = reader_over(buffer_slice(&archived));

    backup_restore_open(&restore);
    for (struct row row; row_read(&in, &row) == STATUS_OK;)
        (void)backup_restore_survey(&restore, &row);
    drive(backup_restore_send(&restore, buffer_slice(&archived)), &out);
    drive(backup_restore_finish(&restore), &out);
    backup_restore_close(&restore);
    buffer_close(&archived);
    buffer_close(&present);
    return text;
}

static void archive_file(void)
{
    reset();
    put_file(&archived, 10, 'a');
    put_file_chunk(&archived, 'a');
}

TEST(test_deletions_follow_the_values_and_are_counted)
{
    reset();
    put_value(&archived, slice_text("gone"), 10, (struct crdt_value){.kind = CRDT_TOMBSTONE});
    put_value(&archived, slice_text("live"), 10, (struct crdt_value){.kind = CRDT_VALUE});
    assert_string_equal(restored(), "live gone ");
    assert_int_equal(restore.live, 1);
    assert_int_equal(restore.deleted, 1);
}

TEST(test_the_chunks_of_a_list_get_new_names_and_orphans_are_left_out)
{
    reset();
    put_list_chunks(&archived, "a");
    put_list(&archived, 10, "a");
    assert_string_equal(restored(), "a list:a ");
    assert_int_equal(chunk_name_of_row(backup_row_at(&sent, 0).name)[0], 1);
    reset();
    put_list_chunks(&archived, "a");
    assert_string_equal(restored(), "");
}

TEST(test_a_newer_list_is_kept)
{
    reset();
    put_list_chunks(&archived, "a");
    put_list(&archived, 10, "a");
    put_list(&present, 11, "b");
    assert_string_equal(restored(), "");
    assert_int_equal(restore.kept, 1);
    assert_int_equal(restore.unchanged, 2);
}

TEST(test_a_manifest_is_sent_last_between_two_checks)
{
    struct row chunk;

    archive_file();
    restore.ns = slice_text("n");
    restore.name = slice_text("file");
    assert_string_equal(restored(), "upload a ? upload check file:a ? upload check ");
    assert_int_equal(restore.base.outcome, BACKUP_OK);
    chunk = backup_row_at(&sent, 0);
    assert_int_equal(backup_row_info(&chunk, 0).id[8], 1);
}

TEST(test_the_same_file_is_only_repaired)
{
    archive_file();
    put_file(&present, 12, 'a');
    assert_string_equal(restored(), "upload a ? upload ? upload check ");
}

TEST(test_the_chunks_of_an_overwritten_file_go_to_the_collector)
{
    archive_file();
    put_file(&present, 12, 'b');
    assert_string_equal(restored(), "");
    assert_int_equal(restore.kept, 1);
    archive_file();
    put_file(&present, 12, 'b');
    restore.is_replacing = true;
    assert_string_equal(restored(),
                        "upload a ? upload check upload file:a garbage ? upload check ");
}

TEST(test_a_file_without_its_chunks_is_not_restored)
{
    reset();
    put_file(&archived, 10, 'a');
    assert_string_equal(restored(), "");
    archive_file();
    loses_chunks = true;
    assert_string_equal(restored(), "upload a ? upload check ");
    assert_int_equal(restore.base.outcome, BACKUP_FILE_NOT_SENT);
    archive_file();
    loses_records = true;
    assert_string_equal(restored(), "upload a ? ");
    assert_int_equal(restore.base.outcome, BACKUP_RECORD_LOST);
}
