/* cli_chain_test.c: an incremental or encrypted archive yields exactly the rows that were put into
 * it, or fails. */
#include "cli_fixture.h"

#include "transfer/cli_backup.h"
#include "hash.h"
#include "rows.h"
#include "scratch.h"

static const uint8_t KEY[ARCHIVE_KEY_SIZE] = {1}, OTHER_KEY[ARCHIVE_KEY_SIZE] = {2};
static char folder[SCRATCH_SIZE], trouble[ARCHIVE_TROUBLE_MAX];
static struct buffer rows, late; /* of the next archive: before and after the end of the scan */

static const char *path_of(unsigned number)
{
    static char paths[CHAIN_LENGTH_MAX + 1][SCRATCH_SIZE + 12];

    snprintf(paths[number], sizeof(paths[number]), "%s/%u", folder, number);
    return paths[number];
}

/* Adds a row whose value does not compress. */
static void add(struct buffer *to, unsigned key, unsigned version)
{
    unsigned both[2] = {key, version};
    struct hash16 value = hash_sip128(KEY, both, sizeof(both));
    char name[16];

    snprintf(name, sizeof(name), "%u", key);
    assert_true(backup_rows_append(
        to, &(struct row){slice_text("n"), slice_text(name), slice_of(&value, sizeof(value))}));
}

/* Writes archive `number`, based on the previous one unless it is 0, and returns its size. */
static uint64_t save(unsigned number, const uint8_t *key)
{
    struct chain_writer writer = {0};

    assert_true(chain_create(&writer, path_of(number), key, number ? path_of(number - 1) : NULL));
    assert_true(chain_put(&writer, slice_of(rows.data, rows.size)));
    assert_true(chain_end_scan(&writer));
    assert_true(late.size == 0 || chain_put(&writer, slice_of(late.data, late.size)));
    assert_true(chain_finish(&writer));
    chain_writer_close(&writer);
    return writer.archive.at;
}

/* Returns whether an archive can be read. If so, it must contain exactly `rows` and `late`. */
static bool is_readable(unsigned number, const uint8_t *key)
{
    struct buffer all = {.max = SIZE_MAX};
    enum status status = STATUS_BAD;
    struct chain_reader chain;
    enum archive_kind kind;
    struct slice bytes;

    if (chain_open(&chain, path_of(number), key))
        for (uint64_t before = 0; (status = chain_next(&chain, &kind, &bytes)) == STATUS_OK;
             before = chain.totals.rows) {
            assert_true(bytes.size <= SCAN_BYTES_MAX || chain.totals.rows == before + 1);
            assert_true(kind != ARCHIVE_ROWS || buffer_append(&all, bytes.data, bytes.size));
        }
    memcpy(trouble, chain.archive.trouble, sizeof(trouble));
    chain_close(&chain);
    if (status == STATUS_END) {
        assert_int_equal(all.size, rows.size + late.size);
        assert_memory_equal(all.data, rows.data, rows.size);
        if (late.size > 0)
            assert_memory_equal(all.data + rows.size, late.data, late.size);
    }
    buffer_close(&all);
    return status == STATUS_END;
}

static size_t load(unsigned number, uint8_t bytes[1000])
{
    FILE *file = fopen(path_of(number), "rb");
    size_t size = fread(bytes, 1, 1000, file);

    fclose(file);
    assert_in_range(size, 100, 999);
    return size;
}

static void store(unsigned number, const uint8_t *bytes, size_t size)
{
    FILE *file = fopen(path_of(number), "r+b"); /* truncating to 0 would make ext4 sync it */

    assert_int_equal(fwrite(bytes, 1, size, file), size);
    fclose(file);
    assert_int_equal(truncate(path_of(number), (off_t)size), 0);
}

/* Saves a full archive and two incremental ones. */
static void save_three(const uint8_t *key)
{
    for (unsigned number = 0; number < 3; number++) {
        rows.size = late.size = 0;
        for (unsigned i = 0; i < 5 - number; i++)
            add(&rows, i, i == number);
        save(number, key);
    }
    assert_true(is_readable(2, key));
}

TEST(test_any_changes_are_reproduced_up_to_the_longest_chain)
{
    unsigned versions[200] = {0}, seed = 1;

    for (unsigned number = 0; number <= CHAIN_LENGTH_MAX; number++) {
        rows.size = late.size = 0;
        for (unsigned i = 0; i < 200 && number != 20; i++) {
            unsigned choice = (unsigned)rand_r(&seed) % 60, other = (unsigned)rand_r(&seed) % 200;

            versions[i] += choice == 0;
            if (choice != 1) /* deleted */
                add(choice == 2 ? &late : &rows, i, versions[i]);
            if (choice == 3 && number % 4 == 0) /* a duplicate that is out of order */
                add(&rows, other, versions[other]);
        }
        save(number, KEY);
        assert_int_equal(is_readable(number, KEY), number < CHAIN_LENGTH_MAX);
    }
}

TEST(test_a_row_that_the_parents_scan_missed_costs_only_itself)
{
    uint64_t full;

    rows.size = late.size = 0;
    for (unsigned i = 0; i < 2000; i++)
        add(i == 3 || i >= 1500 ? &late : &rows, i, 0);
    full = save(0, NULL);
    rows.size = late.size = 0;
    for (unsigned i = 0; i < 2000; i++)
        add(i >= 1500 ? &late : &rows, i, 0);
    assert_true(save(1, NULL) < full / 100);
    assert_true(is_readable(1, NULL));
}

TEST(test_the_largest_row_gets_a_block_of_its_own)
{
    uint8_t *object = calloc(1, OBJECT_SIZE_MAX);

    save_three(KEY);
    assert_true(backup_rows_append(&rows, &(struct row){slice_text("n"), slice_text("large"),
                                                        slice_of(object, OBJECT_SIZE_MAX)}));
    add(&rows, 9, 0);
    free(object);
    save(3, KEY);
    assert_true(is_readable(3, KEY));
}

TEST(test_every_damage_to_any_archive_of_a_chain_is_noticed)
{
    for (unsigned i = 0; i < 6; i++) {
        const uint8_t *key = i < 3 ? NULL : KEY;
        uint8_t bytes[1000];
        size_t size;

        save_three(key);
        size = load(i % 3, bytes);
        for (size_t at = 0; at < size; at++) {
            bytes[at] ^= 2;
            store(i % 3, bytes, size);
            assert_false(is_readable(2, key));
            bytes[at] ^= 2;
            store(i % 3, bytes, at);
            assert_false(is_readable(2, key));
        }
    }
}

TEST(test_a_missing_or_replaced_parent_is_named)
{
    save_three(NULL);
    save(0, NULL);
    assert_false(is_readable(2, NULL));
    assert_has(trouble, "/0 was replaced");
    unlink(path_of(0));
    assert_false(is_readable(2, NULL));
    assert_has(trouble, "needs its parent: cannot read");
}

/* Makes the checks of an archive match its bytes again. */
static void recompute_checks(uint8_t *bytes, size_t size)
{
    const uint8_t *previous = bytes + 16;

    for (size_t at = ARCHIVE_PREFACE_SIZE; at < size;) {
        size_t packed = (size_t)(bytes[at + 10] << 8 | bytes[at + 11]);
        struct hash16 hash = hash_sip128(previous, bytes + at + ARCHIVE_BLOCK_HEAD, packed);

        memcpy(bytes + at + 12, &hash, sizeof(hash));
        hash = hash_sip128(previous, bytes + at, ARCHIVE_BLOCK_HEAD);
        previous = memcpy(bytes + at + 12, &hash, sizeof(hash));
        at += ARCHIVE_BLOCK_HEAD + packed;
    }
}

TEST(test_a_change_with_valid_checks_is_noticed)
{
    for (unsigned encrypts = 0; encrypts < 2; encrypts++) {
        uint8_t bytes[1000];
        size_t size;

        save_three(encrypts ? KEY : NULL);
        size = load(0, bytes);
        bytes[ARCHIVE_PREFACE_SIZE + 1] = 1; /* a reserved byte of the first block */
        recompute_checks(bytes, size);
        store(0, bytes, size);
        assert_false(is_readable(2, encrypts ? KEY : NULL));
        assert_has(trouble, encrypts ? "cannot decrypt" : "/0 was replaced");
    }
}

TEST(test_an_incremental_archive_does_not_pass_for_format_1)
{
    uint8_t bytes[1000];
    size_t size;

    save_three(NULL);
    size = load(2, bytes);
    assert_int_equal(bytes[9], 2);
    bytes[9] = 1;
    bytes[10] = 0;
    store(2, bytes, size);
    assert_false(is_readable(2, NULL));
}

TEST(test_only_the_right_key_reads_an_archive)
{
    const struct hash16 value = hash_sip128(KEY, (unsigned[2]){1, 0}, 2 * sizeof(unsigned));
    uint8_t bytes[1000];

    save_three(NULL);
    assert_non_null(memmem(bytes, load(0, bytes), &value, 8));
    assert_int_equal(bytes[9], 1);
    assert_false(is_readable(2, KEY));
    assert_has(trouble, "is not encrypted");
    save_three(KEY);
    assert_null(memmem(bytes, load(0, bytes), &value, 8));
    assert_int_equal(bytes[9], 2);
    assert_false(is_readable(2, NULL));
    assert_has(trouble, "pass its key with --key-file");
    assert_false(is_readable(2, OTHER_KEY));
    assert_has(trouble, "the key is wrong");
}

/* The first two archives of save_three(KEY), as the first version with format 2 wrote them. */
TEST(test_archives_of_an_earlier_version_are_read)
{
    static const char *const archives[] = {
        "R09TU0FSQwoAAgEAAAAAAKAc6FZ0g0S1yDonoguCm74CAAAAAAAAfQAAAImtFyQ724PAQzqlUE2rN0157QE2SoeN"
        "NocJI1sXtRwC7xXSxeJDmSgTcwrFLL5Y053WPCvPJpkIaPpC7xE0eXplT634YdcmQuUPo/40pNMY1BnHRzNimnpp"
        "kRGHvrqIs6M6KK0VMqZ7yplulsOEMJA7ct+dNXpD6j/jW4KmHPGf9sqfNDUpqakT2/iMF9PZ1XnmbzhVekLPZWsF"
        "AAAAAAAAAAAAABkLFpK6xOJHzhvXjHBs2hDW2rhgPKEB0kt+Mr3QreZtYNFeNDIIryOJMQMAAAAAAAAUAAAAKdof"
        "+pJ/9nao82OKdlj23cAWTLSgha8yrPaBK17EpbdegMLpr6BhPFcDBZ7lAdGg8N8SicR1aWAU6w==",
        "R09TU0FSQwoAAgMAAAAAABNCmil68sJb0YKFkDwQM+QGAAAAAAAAMQAAAEpKB6F/MWJSiBTKsFGzLN1EaNqD6kD9"
        "Eqcm9eGjraOm2LWxu1Yf46jHagbbAJU0iXSY/nt/f02VJLYyz0LTKqrOQ9/E+b2vomOsU0b+gsmY8mev3iT59R0M"
        "m28HAAAAAAAAVgAAAGDDyPktvYz3opi60gQ76Ufh3x6YvZaKF6rRx80dyShaeBbGCh8dBk/F5AVb9dZVqjjgCQQH"
        "riESRCaylSiP2ropEd6OPBmnF17+GSX+nF0igd/5xWJSr+k15Yb9g/oqYszcTfBMy7bzUagMsmoM46BrBQAAAAAA"
        "AAAAAAAZWunac4HAFoCOfdOYKtuW380woJGpIJJ/vesaj/U6KnlfvxysAFwkfMcDAAAAAAAAFAAAACESOM1/s05r"
        "V9X39Ni5jONnd3Bz8HqTXm/jdtmQsEDDnSV9CarlAfgfV514aj+LsTC3"};

    save_three(KEY);
    for (unsigned i = 0; i < 2; i++) {
        rows.size = 0;
        assert_true(cli_base64_read(slice_text(archives[i]), &rows));
        store(i, rows.data, rows.size);
    }
    rows.size = 0;
    for (unsigned i = 0; i < 4; i++)
        add(&rows, i, i == 1);
    assert_true(is_readable(1, KEY));
}

FIXTURE(folder_make)
{
    scratch_make(folder);
    rows.max = late.max = SIZE_MAX;
    return 0;
}

FIXTURE(folder_remove)
{
    scratch_remove(folder);
    buffer_close(&rows);
    buffer_close(&late);
    return 0;
}

TEST_FILE(folder_make, folder_remove);
