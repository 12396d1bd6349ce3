/* certs_secret_test.c: the data key through rotations of the cluster key. */
#include "certs_impl.h"
#include "seal.h"
#include "test.h"

static struct seal_keyring keyring;
static char saved[200];
static bool is_disk_full;

static void count_up(void *into, size_t size)
{
    static uint8_t next;

    memset(into, ++next, size);
}

static bool save(void *context, const char *file, struct slice bytes)
{
    (void)context;
    (void)file;
    (void)snprintf(saved, sizeof saved, "%.*s", is_disk_full ? 0 : (int)bytes.size, bytes.data);
    return !is_disk_full;
}

static struct certs *peer_new(void)
{
    return certs_new(
        &(struct certs_config){.crypto.random = count_up, .keyring = &keyring, .save = save});
}

static void use_cluster_key(uint8_t id)
{
    keyring = (struct seal_keyring){.count = 1, .keys[0] = {id, {id}}};
}

TEST(test_a_restarted_peer_repairs_a_data_key_whose_cluster_key_is_gone)
{
    struct certs *first = peer_new(), *restarted = peer_new(), *joiner = peer_new();
    json_t *old, *new, *sealed;
    struct buffer plain;

    use_cluster_key(1);
    old = certs_wrap_key(first);
    sealed = certs_seal(first, slice_text("private"));
    assert_false(certs_must_rewrap(first, old));
    use_cluster_key(2);
    assert_false(certs_unwrap_key(joiner, old));
    assert_false(certs_must_rewrap(joiner, old));
    assert_false(certs_open(joiner, json_string_value(sealed), &plain));
    certs_wipe(&plain);
    assert_false(certs_load(restarted, slice_of(saved, strlen(saved) - 3)));
    assert_true(certs_load(restarted, slice_text(saved)));
    assert_true(certs_must_rewrap(restarted, old));
    new = certs_wrap_key(restarted);
    assert_true(certs_unwrap_key(joiner, new));
    assert_true(certs_open(joiner, json_string_value(sealed), &plain));
    assert_true(slice_equal(buffer_slice(&plain), slice_text("private")));
    certs_wipe(&plain);
    json_decref(old);
    json_decref(new);
    json_decref(sealed);
    certs_delete(first);
    certs_delete(restarted);
    certs_delete(joiner);
}

TEST(test_a_lost_record_and_an_unwritten_file_are_written_again)
{
    struct certs *peer = peer_new();

    use_cluster_key(1);
    assert_false(certs_must_rewrap(peer, NULL));
    is_disk_full = true;
    json_decref(certs_wrap_key(peer));
    assert_true(certs_must_rewrap(peer, NULL));
    is_disk_full = false;
    certs_save_again(peer);
    assert_non_null(strstr(saved, "data_key"));
    certs_delete(peer);
}
