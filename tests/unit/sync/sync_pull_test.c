/* One partition being pulled: ranges, sub-ranges, answers that are none. */
#include "sync_fixture.h"

TEST(test_ten_thousand_rows_in_one_partition)
{
    struct mesh mesh;

    mesh_open(&mesh, 1);
    for (uint32_t i = 0; i < 10000; i++) {
        if (i % 10 != 3)
            mesh_put_number(&mesh.peers[0], 5, i, 1);
        if (i % 10 != 7)
            mesh_put_number(&mesh.peers[1], 5, i, 1);
    }
    mesh_pull(&mesh, 0, 1);
    (void)mesh_finish(&mesh);
    assert_int_equal(mesh.peers[0].last.status, STATUS_OK);
    assert_int_equal(mesh.peers[0].last.differed, 1);
    assert_int_equal(mesh.peers[0].last.rows, 1000);
    assert_int_equal(mesh.peers[0].store.count, 10000);
    assert_true(store_covers(&mesh.peers[0].store, &mesh.peers[1].store));
    assert_true(mesh.peers[1].lists >= 9);
    mesh_close(&mesh);
}

TEST(test_an_empty_asker_lists_nothing_of_its_own)
{
    struct mesh mesh;

    mesh_open(&mesh, 1);
    for (uint32_t i = 0; i < 2500; i++)
        mesh_put_number(&mesh.peers[1], 63, i, 1);
    mesh_pull(&mesh, 0, 1);
    mesh_run(&mesh);
    assert_int_equal(mesh.peers[0].last.rows, 2500);
    assert_int_equal(mesh.peers[0].lists, 0);
    assert_true(mesh.peers[1].fetches >= 2500 / SYNC_FETCH_MAX);
    mesh_close(&mesh);
}

TEST(test_lists_that_fail)
{
    for (unsigned who = 0; who < 2; who++) {
        struct mesh mesh;

        mesh_open(&mesh, 1);
        mesh_put_number(&mesh.peers[0], 1, 1, 1);
        mesh_put_number(&mesh.peers[1], 1, 2, 1);
        mesh.peers[who].list_status = STATUS_OVERLOAD;
        mesh_pull(&mesh, 0, 1);
        mesh_run(&mesh);
        assert_int_equal(mesh.peers[0].last.status, STATUS_OVERLOAD);
        assert_int_equal(mesh.peers[0].pulled[1], MESH_PARTITIONS - 1);
        mesh_close(&mesh);
    }
}

/* Answers in the wrong order, of another partition, beyond what was asked. */
static void mesh_forge_leaf(struct mesh *mesh, unsigned from, unsigned to,
                            const struct message *message)
{
    static uint8_t room[1 << 16], key[STORE_KEY_SIZE_MAX + 1];
    struct message forged = *message;
    struct writer out = writer_over(room, sizeof(room));

    if (message->kind != MESSAGE_AE_LEAF)
        return;
    ++*(unsigned *)mesh->watched;
    forged.ae_leaf.partition++;
    sync_receive(mesh->peers[to].sync, mesh->now, from + 1, MESH_LAYOUT, &forged);
    forged = *message;
    forged.ae_leaf.until = slice_of(key, sizeof(key));
    sync_receive(mesh->peers[to].sync, mesh->now, from + 1, MESH_LAYOUT, &forged);
    forged = *message;
    forged.ae_leaf.mask = slice_of("0123456789abcdef0", message->ae_leaf.mask.size ? 3 : 1);
    sync_receive(mesh->peers[to].sync, mesh->now, from + 1, MESH_LAYOUT, &forged);
    forged = *message;
    if (message->ae_leaf.keys.size) {
        write_slice(&out, message->ae_leaf.keys);
        write_slice(&out, message->ae_leaf.keys);
    } else {
        write_u16(&out, 3);
        write_bytes(&out, "abc", 3);
    }
    forged.ae_leaf.keys = writer_done(&out);
    sync_receive(mesh->peers[to].sync, mesh->now, from + 1, MESH_LAYOUT, &forged);
}

TEST(test_forged_answers_are_dropped)
{
    struct mesh mesh;
    unsigned leaves = 0;

    mesh_open(&mesh, 1);
    for (uint32_t i = 0; i < 600; i++) {
        mesh_put_number(&mesh.peers[1], 2, i, 1);
        if (i >= 300)
            mesh_put_number(&mesh.peers[0], 2, i, 1);
    }
    mesh.watch = mesh_forge_leaf;
    mesh.watched = &leaves;
    mesh_pull(&mesh, 0, 1);
    (void)mesh_finish(&mesh);
    /* no location at any try, a mask, and more keys than are given at once */
    assert_int_equal(leaves, 3 + 300 / SYNC_RETRY_ROWS);
    assert_int_equal(mesh.peers[0].last.status, STATUS_OK);
    assert_int_equal(mesh.peers[0].last.rows, 300);
    assert_true(store_covers(&mesh.peers[0].store, &mesh.peers[1].store));
    mesh_close(&mesh);
}

struct counts {
    unsigned sums, fingerprints, named;
    size_t fingerprints_size;
};

static void mesh_count(struct mesh *mesh, unsigned from, unsigned to, const struct message *message)
{
    struct counts *counts = mesh->watched;

    (void)from;
    (void)to;
    counts->named += message->kind == MESSAGE_AE_LEAF && message->ae_leaf.keys.size > 0;
    if (message->kind != MESSAGE_AE_LEAF_GET)
        return;
    counts->sums += message->ae_leaf_get.sums.size > 0;
    counts->fingerprints += message->ae_leaf_get.fingerprints.size > 0;
    counts->fingerprints_size += message->ae_leaf_get.fingerprints.size;
}

/* With many rows or partitions, only the sub-ranges that differ are listed. Two rows differ in each
 * partition, because a single one would be located by its digest. */
TEST(test_sub_ranges_spare_rows)
{
    static const uint32_t wide[] = {1, 1, SYNC_WHOLE_MAX, SYNC_WHOLE_MAX + 1};
    static const uint32_t rows[] = {SYNC_WHOLE_ROWS, SYNC_WHOLE_ROWS + 1, 60, 60};

    for (unsigned i = 0; i < 4; i++) {
        struct counts counts = {0};
        struct mesh mesh;

        mesh_open(&mesh, 1);
        for (uint32_t p = 0; p < wide[i]; p++) {
            for (uint32_t k = 0; k < rows[i]; k++) {
                mesh_put_number(&mesh.peers[0], p, p * 1000 + k, 1);
                mesh_put_number(&mesh.peers[1], p, p * 1000 + k, k == 5 || k == 6 ? 3 : 1);
            }
        }
        mesh.watch = mesh_count;
        mesh.watched = &counts;
        mesh_pull(&mesh, 0, 1);
        (void)mesh_finish(&mesh);
        assert_int_equal(mesh.peers[0].last.rows, 2 * wide[i]);
        assert_int_equal(mesh.peers[0].pulled[1], MESH_PARTITIONS);
        assert_true(store_covers(&mesh.peers[0].store, &mesh.peers[1].store));
        assert_int_equal(counts.sums, i % 2 ? wide[i] : 0);
        assert_int_equal(counts.fingerprints, wide[i]);
        assert_int_equal(counts.named, 0);
        if (i % 2)
            assert_true(counts.fingerprints_size <= wide[i] * 8 * 20);
        else
            assert_int_equal(counts.fingerprints_size, wide[i] * rows[i] * 8);
        mesh_close(&mesh);
    }
}

/* The other side's rows take many pages where ours take one. */
TEST(test_pages_that_do_not_match)
{
    for (unsigned few = 0; few < 2; few++) {
        struct mesh mesh;

        mesh_open(&mesh, 1);
        for (uint32_t i = 0; i < 5000; i++) {
            mesh_put_number(&mesh.peers[few], 3, i, 1);
            if (i % 10 == 0)
                mesh_put_number(&mesh.peers[1 - few], 3, i, i % 20 ? 1 : 2);
        }
        mesh_pull(&mesh, 0, 1);
        (void)mesh_finish(&mesh);
        assert_int_equal(mesh.peers[0].last.status, STATUS_OK);
        assert_int_equal(mesh.peers[0].last.rows, few ? 4750 : 250);
        assert_true(store_covers(&mesh.peers[0].store, &mesh.peers[1].store));
        mesh_close(&mesh);
    }
}
