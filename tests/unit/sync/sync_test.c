/* The door: bounds, fingerprints, forgetting, and a node that calls back in the middle. */
#include "sync_fixture.h"

TEST(test_rounds_are_bounded)
{
    struct mesh mesh;

    mesh_open(&mesh, 1);
    mesh_pull(&mesh, 0, 1);
    assert_int_equal(sync_pull(mesh.peers[0].sync, mesh.now, 2, MESH_LAYOUT), STATUS_BUSY);
    for (unsigned i = 1; i < SYNC_ROUNDS_MAX; i++)
        mesh.peers[0].sync->rounds[i].state = ROUND_ROOT;
    assert_int_equal(sync_pull(mesh.peers[0].sync, mesh.now, 3, MESH_LAYOUT), STATUS_FULL);
    mesh_close(&mesh);
}

TEST(test_changes_show_in_the_fingerprint)
{
    static const struct hash16 none;
    struct hash16 fingerprint = {{1}}, other = {{2}};
    struct mesh mesh;
    uint32_t count;

    mesh_open(&mesh, 1);
    sync_change(mesh.peers[0].sync, 3, 0, &none, &fingerprint);
    fingerprint = sync_fingerprint(mesh.peers[0].sync, 3, &count);
    assert_int_equal(count, 1);
    assert_int_equal(fingerprint.bytes[0], 1);
    sync_change(mesh.peers[0].sync, 3, 0, &fingerprint, &other);
    fingerprint = sync_fingerprint(mesh.peers[0].sync, 3, &count);
    assert_int_equal(count, 1);
    assert_int_equal(fingerprint.bytes[0], 2);
    sync_change(mesh.peers[0].sync, 3, 0, &other, &none);
    fingerprint = sync_fingerprint(mesh.peers[0].sync, 3, &count);
    assert_int_equal(count, 0);
    assert_true(sync_fingerprint_is_none(&fingerprint));
    mesh_close(&mesh);
}

/* What is kept of a digest must not outlive what it was made of. */
TEST(test_no_digest_changes_without_the_version)
{
    struct hash16 none = {{0}}, fingerprint = {{1}};
    struct sync_ballot ballot = {.number = 9};
    struct mesh mesh;
    struct sync *sync;
    uint64_t versions[6], digests[6];

    mesh_open(&mesh, 1);
    sync = mesh.peers[0].sync;
    for (unsigned i = 0; i < 6; i++) {
        if (i == 1)
            sync_change(sync, 3, 0, &none, &fingerprint);
        if (i == 2)
            sync_ballot_set(sync, 4, &ballot);
        if (i == 3)
            sync_sum_put(sync, 5, &(struct sync_sum){.sum = fingerprint, .count = 1});
        if (i == 4)
            sync_use(sync, 4);
        if (i == 5)
            sync_reset(sync);
        versions[i] = sync_version(sync);
        digests[i] = sync_digest(sync, 1, MESH_LAYOUT);
        assert_true(sync_digest(sync, 1, MESH_LAYOUT) == digests[i]);
        assert_true(i == 0 || (versions[i] != versions[i - 1] && digests[i] != digests[i - 1]));
    }
    mesh_close(&mesh);
}

TEST(test_reset_ends_rounds_and_forgets)
{
    struct mesh mesh;
    uint32_t count;

    mesh_open(&mesh, 1);
    for (uint32_t i = 0; i < 100; i++)
        mesh_put_number(&mesh.peers[1], i % 4, i, 1);
    mesh_pull(&mesh, 0, 1);
    for (unsigned i = 0; i < 12; i++)
        assert_true(mesh_step(&mesh));
    sync_reset(mesh.peers[0].sync);
    assert_int_equal(mesh.peers[0].last.status, STATUS_CLOSED);
    (void)sync_fingerprint(mesh.peers[0].sync, 0, &count);
    assert_int_equal(count, 0);
    sync_reset(mesh.peers[1].sync);
    mesh_run(&mesh);
    assert_int_equal(mesh.peers[0].ended, 1);
    mesh_close(&mesh);
}

/* A node that answers from within the output it is handed. */
static void hasty_emit(void *context, const struct sync_output *output)
{
    struct mesh_ear *ear = context;
    struct sync *sync = ear->mesh->peers[ear->self].sync;

    if (output->kind == SYNC_LIST)
        sync_listed(sync, ear->mesh->now, output->token,
                    &(struct sync_page){.status = STATUS_OVERLOAD, .is_last = true});
    else if (output->kind == SYNC_PULLED && output->partition == 1)
        sync_peer_lost(sync, output->peer);
    else
        mesh_emit(context, output);
}

TEST(test_calls_from_within_an_output)
{
    struct mesh mesh;

    mesh_open(&mesh, 1);
    for (uint32_t i = 0; i < 8; i++) {
        mesh_put_number(&mesh.peers[0], 10 + i, i, 1);
        mesh_put_number(&mesh.peers[1], 10 + i, i, 2);
    }
    mesh.peers[1].sync->config.emit = hasty_emit;
    mesh_pull(&mesh, 0, 1);
    mesh_run(&mesh);
    assert_int_equal(mesh.peers[0].last.status, STATUS_OVERLOAD);
    assert_int_equal(mesh.peers[0].pulled[1], MESH_PARTITIONS - 8);
    mesh.peers[0].sync->config.emit = hasty_emit;
    mesh_pull(&mesh, 0, 1);
    mesh_run(&mesh);
    assert_int_equal(mesh.peers[0].last.status, STATUS_UNREACHABLE);
    assert_int_equal(mesh.peers[0].pulled[1], 32 + 1); /* below equal nodes; partition 0 */
    mesh_close(&mesh);
}

static bool share_nothing(void *context, uint64_t peer, uint16_t partition)
{
    (void)context;
    (void)peer;
    (void)partition;
    return false;
}

TEST(test_nothing_shared_ends_at_once)
{
    struct mesh mesh;

    mesh_open(&mesh, 1);
    mesh.peers[0].sync->config.is_shared = share_nothing;
    mesh_pull(&mesh, 0, 1);
    assert_int_equal(mesh.peers[0].ended, 1);
    assert_int_equal(mesh.peers[0].last.status, STATUS_OK);
    assert_null(mesh.first);
    mesh_close(&mesh);
}

TEST(test_messages_of_others_are_dropped)
{
    struct mesh mesh;
    struct message message = {.kind = MESSAGE_PING};

    mesh_open(&mesh, 1);
    sync_receive(mesh.peers[0].sync, mesh.now, 2, MESH_LAYOUT, &message);
    for (unsigned kind = MESSAGE_AE_DIFF; kind <= MESSAGE_AE_NODES; kind++) {
        message = (struct message){.kind = (enum message_kind)kind};
        sync_receive(mesh.peers[0].sync, mesh.now, 2, MESH_LAYOUT, &message);
    }
    sync_listed(mesh.peers[0].sync, mesh.now, 5, &(struct sync_page){.is_last = true});
    sync_merged(mesh.peers[0].sync, mesh.now, 5, STATUS_OK);
    assert_null(mesh.first);
    mesh_close(&mesh);
}
