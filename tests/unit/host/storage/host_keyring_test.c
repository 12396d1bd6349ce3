#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "bytes.h"
#include "storage/host_keyring.h"
#include "scratch.h"

static enum status open_ring(struct seal_keyring *ring, const char *directory, const char *secret,
                             bool has_seeds)
{
    char detail[HOST_DETAIL_SIZE] = "";
    enum status status = host_keyring_open(ring, directory, secret, has_seeds, detail);

    assert_true(status == STATUS_OK || detail[0] != 0);
    return status;
}

TEST(test_a_founder_draws_a_key)
{
    char directory[SCRATCH_SIZE], other[SCRATCH_SIZE], path[HOST_PATH_SIZE];
    struct seal_keyring drawn, again, copied;
    struct stat info;

    scratch_make(directory);
    scratch_make(other);
    assert_int_equal(open_ring(&drawn, directory, NULL, false), STATUS_OK);
    assert_int_equal(drawn.count, 1);
    assert_non_null(host_file_path(path, directory, "cluster.key"));
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_mode & 0777, 0600);
    assert_int_equal(open_ring(&again, directory, "", false), STATUS_OK);
    assert_memory_equal(again.cluster_id, drawn.cluster_id, sizeof drawn.cluster_id);
    assert_memory_equal(again.keys[0].key, drawn.keys[0].key, SEAL_KEY_SIZE);

    /* another peer is given the file, and from then on has its own */
    assert_int_equal(open_ring(&copied, other, path, true), STATUS_OK);
    assert_memory_equal(copied.keys[0].key, drawn.keys[0].key, SEAL_KEY_SIZE);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(open_ring(&copied, other, path, true), STATUS_OK);
    assert_memory_equal(copied.cluster_id, drawn.cluster_id, sizeof drawn.cluster_id);
    scratch_remove(directory);
    scratch_remove(other);
}

TEST(test_seeds_without_a_key)
{
    char directory[SCRATCH_SIZE], path[HOST_PATH_SIZE];
    struct seal_keyring ring;

    scratch_make(directory);
    assert_int_equal(open_ring(&ring, directory, NULL, true), STATUS_MISSING);
    assert_int_equal(open_ring(&ring, directory, "/nowhere/key", false), STATUS_MISSING);
    assert_non_null(host_file_path(path, directory, "cluster.key"));
    assert_int_equal(access(path, F_OK), -1); /* no cluster was founded by mistake */
    scratch_remove(directory);
}

TEST(test_bad_files)
{
    char directory[SCRATCH_SIZE], path[HOST_PATH_SIZE];
    struct seal_keyring ring;

    scratch_make(directory);
    assert_int_equal(host_file_replace(directory, "cluster.key", slice_text("nonsense\n")),
                     STATUS_OK);
    assert_int_equal(open_ring(&ring, directory, NULL, false), STATUS_CORRUPT);
    assert_int_equal(host_file_replace(directory, "cluster.key", SLICE_NONE), STATUS_OK);
    assert_int_equal(open_ring(&ring, directory, NULL, false), STATUS_CORRUPT);
    assert_int_equal(
        host_file_replace(directory, "cluster.key", slice_text("gossamer-cluster-key 3\n")),
        STATUS_OK);
    assert_int_equal(open_ring(&ring, directory, NULL, false), STATUS_UNSUPPORTED);
    assert_non_null(host_file_path(path, directory, "cluster.key"));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(open_ring(&ring, directory, NULL, false), STATUS_OK);
    assert_int_equal(chmod(path, 0644), 0);
    assert_int_equal(open_ring(&ring, directory, NULL, false), STATUS_PERMISSION);
    scratch_remove(directory);
}

/* Who copies the file by hand may lose its last line end, or gain marks of another system. */
TEST(test_a_key_that_was_copied_by_hand)
{
    char directory[SCRATCH_SIZE], other[SCRATCH_SIZE], path[HOST_PATH_SIZE], text[600], copy[600];
    struct seal_keyring drawn, copied;
    size_t size = 0, used;

    scratch_make(directory);
    scratch_make(other);
    assert_int_equal(open_ring(&drawn, directory, NULL, false), STATUS_OK);
    assert_non_null(host_file_path(path, directory, "cluster.key"));
    assert_int_equal(host_file_read(path, text, sizeof text, &size), STATUS_OK);
    assert_int_equal(host_file_replace(other, "cluster.key", slice_of(text, size - 1)), STATUS_OK);
    assert_int_equal(open_ring(&copied, other, NULL, true), STATUS_OK);
    assert_memory_equal(&copied, &drawn, sizeof drawn);
    used = (size_t)snprintf(copy, sizeof copy, "\xef\xbb\xbf");
    for (size_t i = 0; i < size; i++) {
        if (text[i] == '\n')
            copy[used++] = '\r';
        copy[used++] = text[i];
    }
    assert_int_equal(host_file_replace(other, "cluster.key", slice_of(copy, used)), STATUS_OK);
    assert_int_equal(open_ring(&copied, other, NULL, true), STATUS_OK);
    assert_memory_equal(&copied, &drawn, sizeof drawn);
    scratch_remove(directory);
    scratch_remove(other);
}
