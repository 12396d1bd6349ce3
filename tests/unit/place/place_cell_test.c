/* Cells: each step moves one owner set, or none; who missed steps finds its cell; two become one.
 */
#include "place_fixture.h"

#define BITS 6
#define PARTITIONS (1u << BITS)
#define PEERS 16

/* The list as the peer `self` has it, with all peers in one cell. */
static struct place *list(struct place_cache *cache, uint32_t self)
{
    struct place_config config = fixture_config(cache);
    struct place *place;

    config.self8 = fixture_id8(self);
    config.partition_bits = BITS;
    place = place_new(&config);
    for (uint32_t i = 0; i < PEERS; i++) {
        struct place_record record = fixture_record(i);

        fixture_put(place, &record);
    }
    return place;
}

/* A peer of the half 0 or 1 by first bits. */
static uint32_t peer_of(unsigned half)
{
    uint32_t number = 0;

    while (fixture_id8(number) >> 63 != half)
        number++;
    return number;
}

static uint64_t cell(uint32_t epoch, uint8_t depth, uint8_t view)
{
    return place_cell_pack(&(struct place_cell){.epoch = epoch, .depth = depth, .view = view});
}

/* One step of the cell in the record of a peer: begun, or made. */
static void step(struct place *place, uint32_t author, uint64_t to, bool is_made)
{
    static uint64_t stamp = 100;
    struct place_record record = fixture_record(author);

    record.state = is_made ? PLACE_ACTIVE : PLACE_WEIGHING;
    record.is_begun = !is_made;
    record.weight_next = is_made ? 0 : record.weight;
    record.cell = to;
    record.stamp = ++stamp;
    fixture_put(place, &record);
}

static void owners_of(struct place *place, struct place_owners owners[PARTITIONS])
{
    for (uint32_t p = 0; p < PARTITIONS; p++)
        owners[p] = place_owners(place, p);
}

/* Tells whether the owners of one set are those of another, in whatever order. */
static bool is_same(const struct place_owners *a, bool a_is_base, const struct place_owners *b,
                    bool b_is_base)
{
    unsigned found = 0, count = a_is_base ? a->base_count : a->target_count;

    for (unsigned i = 0; i < a->count; i++) {
        int at = place_owners_find(b, a->peers[i].id8);

        if (a_is_base ? a->peers[i].is_base : a->peers[i].is_target)
            found += at >= 0 && (b_is_base ? b->peers[at].is_base : b->peers[at].is_target);
    }
    return found == count && count == (b_is_base ? b->base_count : b->target_count);
}

TEST(test_spelling)
{
    struct place_cell got;

    assert_int_equal(place_cell_pack(&(struct place_cell){0}), 0);
    assert_true(place_cell_unpack(cell(7, 3, 2), &got));
    assert_true(got.epoch == 7 && got.depth == 3 && got.view == 2);
    assert_false(place_cell_unpack(cell(7, 3, 1), &got)); /* two steps apart */
    assert_false(place_cell_unpack(cell(7, 2, 3), &got));
    assert_false(place_cell_unpack(cell(0, 1, 1), &got)); /* nobody made it */
    assert_false(place_cell_unpack(cell(7, CELL_DEPTH_MAX + 1, CELL_DEPTH_MAX + 1), &got));
    assert_false(place_cell_unpack((uint64_t)1 << 48, &got));
}

TEST(test_K7_a_split_moves_one_set_at_a_time)
{
    static struct place_owners one[PARTITIONS], begun[PARTITIONS], made[PARTITIONS];
    struct place_cache *cache = place_cache_new(8);
    struct place *place = list(cache, 1);
    uint64_t layout = place_layout(place);

    owners_of(place, one);
    step(place, 3, cell(1, 1, 0), false);
    assert_int_equal(place_current(place), fixture_id8(3));
    assert_int_not_equal(place_layout(place), layout);
    owners_of(place, begun);
    step(place, 3, cell(1, 1, 0), true);
    assert_int_equal(place_cell(place)->depth, 1);
    owners_of(place, made);
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        assert_true(is_same(&begun[p], true, &one[p], true));
        assert_true(is_same(&made[p], true, &begun[p], false));
        assert_true(is_same(&made[p], true, &made[p], false));
        assert_int_equal(made[p].base_count, 3);
        for (unsigned i = 0; i < made[p].count; i++)
            assert_int_equal(made[p].peers[i].id8 >> 63, p >> (BITS - 1));
    }
    place_delete(place);
    place_cache_delete(cache);
}

/* K2: what one cell leaves to another is there, and nothing else is. */
TEST(test_K2_each_partition_is_of_one_cell)
{
    static struct place_owners before[PARTITIONS], after[PARTITIONS];
    struct place_cache *cache = place_cache_new(8);
    unsigned ours[PARTITIONS] = {0};

    for (unsigned half = 0; half < 2; half++) {
        struct place *place = list(cache, peer_of(half));

        step(place, peer_of(0), cell(1, 1, 0), true);
        owners_of(place, before);
        step(place, peer_of(0), cell(2, 1, 1), false);
        owners_of(place, after);
        assert_memory_equal(before, after, sizeof(before)); /* nobody's rows move */
        step(place, peer_of(0), cell(2, 1, 1), true);
        owners_of(place, after);
        for (uint32_t p = 0; p < PARTITIONS; p++) {
            ours[p] += place_is_ours(place, p);
            assert_int_equal(place_is_ours(place, p), p >> (BITS - 1) == half);
            assert_int_equal(after[p].count, place_is_ours(place, p) ? before[p].count : 0);
            if (place_is_ours(place, p))
                assert_true(is_same(&after[p], true, &before[p], true));
            assert_int_equal(place_partition(place, place_partition_hash(place, p)), p);
        }
        for (uint32_t i = 0; i < place_count(place); i++)
            assert_int_equal(id_prefix(&place_at(place, i)->id) >> 63, half);
        place_delete(place);
    }
    for (uint32_t p = 0; p < PARTITIONS; p++)
        assert_int_equal(ours[p], 1);
    place_cache_delete(cache);
}

/* While one list holds two cells, a move in one of them is nothing to the other. */
TEST(test_each_half_has_moves_of_its_own)
{
    struct place_cache *cache = place_cache_new(8);
    struct place *place = list(cache, peer_of(0));
    uint32_t near = peer_of(0), far = peer_of(1);

    step(place, near, cell(1, 1, 0), true);
    fixture_set_state(place, far, PLACE_LEAVING);
    assert_int_equal(place_current(place), 0);
    fixture_set_state(place, near, PLACE_LEAVING);
    assert_int_equal(place_current(place), fixture_id8(near));
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        struct place_owners owners = place_owners(place, p);

        for (unsigned i = 0; i < owners.count; i++)
            if (owners.peers[i].id8 == fixture_id8(p >> (BITS - 1) ? far : near))
                assert_true(owners.peers[i].is_base && !owners.peers[i].is_target);
    }
    place_delete(place);
    place_cache_delete(cache);
}

TEST(test_two_cells_become_one)
{
    static struct place_owners one[PARTITIONS], begun[PARTITIONS], made[PARTITIONS];
    struct place_cache *cache = place_cache_new(8);
    struct place *place = list(cache, peer_of(0)), *other = list(cache, peer_of(1));

    owners_of(place, one);
    step(place, peer_of(0), cell(2, 1, 1), true);
    step(other, peer_of(1), cell(2, 1, 1), true);
    assert_int_equal(place_count(place) + place_count(other), PEERS);
    step(place, peer_of(0), cell(5, 1, 0), true); /* the lists may be one */
    for (uint32_t i = 0; i < place_count(other); i++)
        fixture_put(place, place_at(other, i));
    assert_int_equal(place_count(place), PEERS);
    assert_int_equal(place_cell(place)->epoch, 5);
    step(place, peer_of(1), cell(6, 0, 0), false);
    assert_int_equal(place_current(place), fixture_id8(peer_of(1))); /* a move of both */
    owners_of(place, begun);
    step(place, peer_of(1), cell(6, 0, 0), true);
    owners_of(place, made);
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        assert_true(is_same(&begun[p], false, &one[p], true));
        assert_true(is_same(&made[p], true, &one[p], true));
    }
    place_delete(place);
    place_delete(other);
    place_cache_delete(cache);
}

/* Who sees to a step and is forgotten: others take over its share and end the step with it. */
TEST(test_a_step_outlives_its_peer)
{
    struct place_cache *cache = place_cache_new(8);
    struct place *place = list(cache, 1);
    struct place_record record;
    struct place_cell next;

    step(place, 3, cell(1, 1, 0), false);
    record = *place_find(place, fixture_id8(3));
    record.state = PLACE_GONE;
    record.is_begun = false;
    record.weight_next = 0;
    record.stamp++;
    fixture_put(place, &record);
    assert_true(place_cell_next(place, &next) && next.depth == 1);
    assert_int_equal(place_cell(place)->depth, 0);
    record.state = PLACE_OUT;
    record.stamp++;
    fixture_put(place, &record);
    assert_int_equal(place_cell(place)->depth, 1);
    place_delete(place);
    place_cache_delete(cache);
}

TEST(test_who_missed_steps_finds_its_cell)
{
    struct place_cache *cache = place_cache_new(8);
    struct place *place = list(cache, peer_of(0));
    uint64_t near = fixture_id8(peer_of(0)) ^ 1, far = ~near;

    assert_false(place_hear(place, 0, far));
    assert_false(place_hear(place, cell(9, 7, 7), near)); /* deeper than there are partitions */
    assert_true(place_hear(place, cell(4, 2, 2), far));   /* so ours has parted from it */
    assert_int_equal(place_cell(place)->view, 1);
    assert_false(place_shares(place, cell(4, 2, 2), far));
    assert_true(place_hear(place, cell(4, 2, 2), near));
    assert_int_equal(place_cell(place)->view, 2);
    assert_true(place_shares(place, cell(4, 2, 2), near));
    assert_false(place_hear(place, cell(1, 1, 0), near)); /* older */
    assert_false(place_hear(place, cell(1, 1, 0), far));
    place_delete(place);
    place_cache_delete(cache);
}

/* The cell beside ours cannot make us share a list; it can ask. */
TEST(test_a_cell_calls_the_one_beside_it)
{
    struct place_cache *cache = place_cache_new(8);
    struct place *place = list(cache, peer_of(0));
    uint64_t far = ~fixture_id8(peer_of(0));

    step(place, peer_of(0), cell(2, 1, 1), true);
    assert_true(place_is_beside(place, far));
    assert_false(place_calls(place, cell(1, 1, 0), far)); /* it has missed that we parted */
    assert_true(place_calls(place, cell(2, 1, 0), far));  /* both cells took their second step */
    assert_false(place_hear(place, cell(2, 1, 0), far));
    assert_true(place_calls(place, cell(3, 1, 0), far));
    assert_false(place_hear(place, cell(3, 1, 0), far));
    assert_int_equal(place_cell(place)->view, 1);
    assert_true(place_hear(place, cell(4, 0, 0), far)); /* merged: most of us agreed */
    assert_int_equal(place_cell(place)->depth, 0);
    place_delete(place);
    place_cache_delete(cache);
}
