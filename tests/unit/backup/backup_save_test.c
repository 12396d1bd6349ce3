/* backup_save_test.c: the scan finds the rows `scanned`, and a later read those of `present`. */
#include "backup_fixture.h"

static struct buffer scanned, present;
static struct backup_save save;

static bool put_block(void *out, struct slice block)
{
    describe(out, block);
    return true;
}

static bool put_scan_end(void *out)
{
    write_slice(out, slice_text("| "));
    return true;
}

static void reset(void)
{
    scanned = present = ROWS;
    save = (struct backup_save){.put = put_block, .end_scan = put_scan_end};
}

/* Takes the backup, and describes the archive. */
static const char *saved(void)
{
    static char text[200];
    struct writer out = writer_over(memset(text, 0, sizeof text), sizeof text - 1);
    const struct op *op = &save.base.flow.op;

    save.base.flow.context = &out;
    for (bool has_op = backup_save_start(&save); has_op;) {
        struct result result = scan_result(op, op->scan.is_onward ? &scanned : &present);

        has_op = flow_resume(&save.base.flow, &result, 0);
    }
    backup_save_close(&save);
    buffer_close(&scanned);
    buffer_close(&present);
    return text;
}

TEST(test_a_list_that_changes_is_read_again)
{
    reset();
    put_list(&scanned, 10, "abc");
    put_list_chunks(&scanned, "ac");
    put_value(&scanned, slice_text("next"), 10, (struct crdt_value){.kind = CRDT_VALUE});
    put_list(&present, 11, "adc");
    put_list_chunks(&present, "acd");
    assert_string_equal(saved(), "a c d list:adc next | ");
    assert_int_equal(save.base.outcome, BACKUP_OK);
}

TEST(test_a_list_that_is_gone_is_left_out)
{
    reset();
    put_list(&scanned, 10, "a");
    assert_string_equal(saved(), "| ");
    assert_int_equal(save.base.outcome, BACKUP_OK);
}

TEST(test_a_list_that_lacks_a_chunk_fails_the_backup)
{
    reset();
    put_list(&scanned, 10, "a");
    put_list(&present, 10, "a");
    (void)saved();
    assert_int_equal(save.base.outcome, BACKUP_LACKS_CHUNKS);
}

TEST(test_a_snapshot_has_only_the_chunks_of_its_root)
{
    reset();
    save.snapshot = 99;
    put_list(&scanned, 10, "ab");
    put_list_chunks(&scanned, "ad");
    put_list(&present, 11, "ad");
    put_list_chunks(&present, "b");
    assert_string_equal(saved(), "a | b list:ab ");
}

TEST(test_a_manifest_follows_the_chunks_that_the_scan_has_missed)
{
    reset();
    put_file(&scanned, 10, 'a');
    put_file_chunk(&present, 'a');
    assert_string_equal(saved(), "| a file:a ");
}

TEST(test_a_replaced_file_is_saved_in_its_new_version)
{
    reset();
    save.snapshot = 99;
    put_file(&scanned, 10, 'a');
    put_file(&present, 11, 'b');
    put_file_chunk(&present, 'b');
    assert_string_equal(saved(), "| b file:b ");
    assert_int_equal(save.later, 1);
    assert_int_equal(save.incomplete, 0);
}

TEST(test_an_incomplete_file_is_saved_and_counted)
{
    reset();
    put_file(&scanned, 10, 'a');
    put_file(&present, 10, 'a');
    assert_string_equal(saved(), "| file:a ");
    assert_int_equal(save.incomplete, 1);
}

TEST(test_a_failed_op_ends_the_flow)
{
    reset();
    assert_true(backup_save_start(&save));
    assert_false(flow_resume(&save.base.flow, &(struct result){.status = STATUS_UNREACHABLE}, 0));
    assert_int_equal(save.base.outcome, BACKUP_FAILED);
    assert_int_equal(save.base.status, STATUS_UNREACHABLE);
    backup_save_close(&save);
}
