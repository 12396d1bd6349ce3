/* The list: merge laws, the two sets, layout and digest. */
#include "place_fixture.h"

/* A few records of one peer that differ in each field; merging any sequence must end alike. */
#define VARIANTS 8
static struct place_record variant(unsigned number)
{
    struct place_record record = fixture_record(1);

    record.stamp = number & 1 ? 2 : 1;
    record.by = number & 2 ? 9 : 8;
    record.state = number & 4 ? PLACE_LEAVING : PLACE_ACTIVE;
    return record;
}

struct outcome {
    uint64_t digest, layout;
    bool is_moving;
};

static struct outcome merge_all(struct place_cache *cache, const unsigned *order, unsigned count)
{
    struct place *place = fixture_place(cache, 0);
    struct outcome outcome;

    for (unsigned i = 0; i < count; i++) {
        struct place_record record = variant(order[i]);
        enum status status = place_merge(place, &record);

        assert_true(status == STATUS_OK || status == STATUS_STALE);
    }
    outcome = (struct outcome){place_digest(place), place_layout(place), place_is_moving(place)};
    place_delete(place);
    return outcome;
}

/* Merging is the maximum of a total order: commutative, associative and idempotent. All sequences
 * of three out of eight records, repetitions included. */
TEST(test_merge_laws_exhaustively)
{
    struct place_cache *cache = place_cache_new(0);

    for (unsigned i = 0; i < VARIANTS * VARIANTS * VARIANTS; i++) {
        unsigned a = i % VARIANTS, b = i / VARIANTS % VARIANTS, c = i / VARIANTS / VARIANTS;
        struct outcome one = merge_all(cache, (unsigned[]){a, b, c}, 3);
        struct outcome other = merge_all(cache, (unsigned[]){c, b, a, b, a}, 5);

        assert_int_equal(one.digest, other.digest);
        assert_int_equal(one.layout, other.layout);
        assert_int_equal(one.is_moving, other.is_moving);
    }
    place_cache_delete(cache);
}

/* Any two of the records are ordered: one replaces the other, never both or neither. */
TEST(test_order_is_total)
{
    struct place_cache *cache = place_cache_new(0);

    for (unsigned a = 0; a < VARIANTS; a++)
        for (unsigned b = 0; b < VARIANTS; b++) {
            struct place *place = fixture_place(cache, 0);
            struct place *mirror = fixture_place(cache, 0);
            struct place_record first = variant(a), second = variant(b);
            bool is_b_newer, is_a_newer;

            fixture_put(place, &first);
            fixture_put(mirror, &second);
            is_b_newer = place_merge(place, &second) == STATUS_OK;
            is_a_newer = place_merge(mirror, &first) == STATUS_OK;
            assert_int_equal(is_a_newer + is_b_newer, a != b);
            place_delete(place);
            place_delete(mirror);
        }
    place_cache_delete(cache);
}

TEST(test_last_writer_wins)
{
    struct place_cache *cache = place_cache_new(0);
    struct place *place = fixture_place(cache, 1);
    struct place_record record = fixture_record(0);

    assert_int_equal(place_merge(place, &record), STATUS_STALE);
    record.stamp = 5;
    record.weight = 512;
    assert_int_equal(place_merge(place, &record), STATUS_OK);
    record.stamp = 4;
    record.weight = 1024;
    assert_int_equal(place_merge(place, &record), STATUS_STALE);
    assert_int_equal(place_find(place, fixture_id8(0))->weight, 512);
    record.stamp = 5;
    record.by = 2;
    assert_int_equal(place_merge(place, &record), STATUS_OK);
    assert_int_equal(place_find(place, fixture_id8(0))->weight, 1024);
    record.by = 1; /* larger bytes lose against a larger writer */
    record.state = PLACE_OUT;
    assert_int_equal(place_merge(place, &record), STATUS_STALE);
    place_delete(place);
    place_cache_delete(cache);
}

/* K7: the same records in any order give the same list, layout, digest and owners. */
TEST(test_order_of_peers_does_not_matter)
{
    struct place_cache *cache = place_cache_new(0), *other_cache = place_cache_new(0);
    struct place *up = fixture_place(cache, 9), *down = fixture_place(other_cache, 0);

    for (uint32_t i = 9; i-- > 0;) {
        struct place_record record = fixture_record(i);

        fixture_put(down, &record);
    }
    assert_int_equal(place_layout(up), place_layout(down));
    assert_int_equal(place_digest(up), place_digest(down));
    assert_int_equal(fixture_moved(up, down), 0);
    for (uint32_t i = 0; i < 9; i++)
        assert_true(id_equal(&place_at(up, i)->id, &place_at(down, i)->id));
    for (uint32_t i = 1; i < 9; i++)
        assert_true(id_prefix(&place_at(up, i - 1)->id) < id_prefix(&place_at(up, i)->id));
    place_delete(up);
    place_delete(down);
    place_cache_delete(cache);
    place_cache_delete(other_cache);
}

TEST(test_empty_list_has_no_owners)
{
    struct place_cache *cache = place_cache_new(0);
    struct place *place = fixture_place(cache, 0);
    struct place_owners owners;

    assert_int_equal(place_layout(place), 0);
    assert_int_equal(place_digest(place), 0);
    owners = place_owners(place, FIXTURE_PARTITIONS - 1);
    assert_int_equal(owners.count, 0);
    assert_int_equal(owners.base_count, 0);
    assert_int_equal(owners.target_count, 0);
    assert_null(place_find(place, fixture_id8(1)));
    place_delete(place);
    place_cache_delete(cache);
}

TEST(test_fewer_peers_give_fewer_owners)
{
    struct place_cache *cache = place_cache_new(0);

    for (uint32_t count = 1; count <= 4; count++) {
        struct place *place = fixture_place(cache, count);
        struct place_owners owners = place_owners(place, 0);

        assert_int_equal(owners.count, count < 3 ? count : 3);
        for (unsigned i = 0; i < owners.count; i++)
            assert_true(owners.peers[i].is_base && owners.peers[i].is_target);
        place_delete(place);
    }
    place_cache_delete(cache);
}

TEST(test_weight_zero_and_out_own_nothing)
{
    struct place_cache *cache = place_cache_new(0);
    struct place *place = fixture_place(cache, 2);
    struct place_record record = fixture_record(2);
    struct place_owners owners;

    record.weight = 0;
    fixture_put(place, &record);
    fixture_set_state(place, 1, PLACE_OUT);
    owners = place_owners(place, 5);
    assert_int_equal(owners.count, 1);
    assert_int_equal(owners.peers[0].id8, fixture_id8(0));
    assert_int_equal(place_count(place), 3);
    place_delete(place);
    place_cache_delete(cache);
}

/* Whether one of the two sets of any partition differs between two lists. */
static void compare_sets(struct place *a, struct place *b, bool *base, bool *target)
{
    *base = *target = false;
    for (uint32_t p = 0; p < 512; p++) {
        struct place_owners x, y;
        uint64_t sum[4] = {0};

        x = place_owners(a, p);
        y = place_owners(b, p);
        for (unsigned i = 0; i < x.count; i++) {
            sum[0] += x.peers[i].is_base ? x.peers[i].id8 : 0;
            sum[1] += x.peers[i].is_target ? x.peers[i].id8 : 0;
        }
        for (unsigned i = 0; i < y.count; i++) {
            sum[2] += y.peers[i].is_base ? y.peers[i].id8 : 0;
            sum[3] += y.peers[i].is_target ? y.peers[i].id8 : 0;
        }
        *base = *base || sum[0] != sum[2];
        *target = *target || sum[1] != sum[3];
    }
}

/* The life of a peer: each step moves exactly one of the two sets. */
TEST(test_each_step_moves_one_set)
{
    static const enum place_state life[] = {PLACE_OUT, PLACE_JOINING, PLACE_ACTIVE, PLACE_LEAVING,
                                            PLACE_OUT};
    static const bool moves_base[] = {false, true, false, true};
    struct place_cache *cache = place_cache_new(4);
    struct place *before = fixture_place(cache, 6), *after = fixture_place(cache, 6);

    fixture_set_state(before, 5, PLACE_OUT);
    for (unsigned step = 0; step < 4; step++) {
        bool base, target;

        fixture_set_state(after, 5, life[step + 1]);
        compare_sets(before, after, &base, &target);
        assert_int_equal(base, moves_base[step]);
        assert_int_equal(target, !moves_base[step]);
        assert_int_equal(place_is_moving(after), step % 2 == 0);
        assert_true(place_layout(before) != place_layout(after));
        fixture_set_state(before, 5, life[step + 1]);
    }
    place_delete(before);
    place_delete(after);
    place_cache_delete(cache);
}

/* Base stands first in rank order, then those only in target, nobody twice. */
TEST(test_owners_are_a_union)
{
    struct place_cache *cache = place_cache_new(4);
    struct place *place = fixture_place(cache, 8);
    unsigned differing = 0;

    assert_int_equal(place_owns(place, 0, fixture_id8(1)), /* asked before it changes, too */
                     place_owns(place, 0, fixture_id8(1)));
    fixture_set_state(place, 7, PLACE_LEAVING);
    fixture_set_state(place, 6, PLACE_OUT);
    fixture_set_state(place, 6, PLACE_JOINING); /* later, so it waits */
    for (uint32_t p = 0; p < FIXTURE_PARTITIONS; p++) {
        unsigned base = 0, target = 0;
        struct place_owners owners = place_owners(place, p);

        for (unsigned i = 0; i < owners.count; i++) {
            base += owners.peers[i].is_base;
            target += owners.peers[i].is_target;
            assert_int_equal(owners.peers[i].is_base, i < owners.base_count);
            assert_true(owners.peers[i].is_base || owners.peers[i].is_target);
            assert_true(owners.peers[i].id8 != fixture_id8(6) || !owners.peers[i].is_base);
            assert_true(owners.peers[i].id8 != fixture_id8(7) || !owners.peers[i].is_target);
            for (unsigned j = 0; j < i; j++)
                assert_true(owners.peers[i].id8 != owners.peers[j].id8);
        }
        assert_int_equal(base, 3);
        assert_int_equal(target, 3);
        assert_int_equal(owners.base_count, 3);
        assert_int_equal(owners.target_count, 3);
        for (unsigned i = 0; i < 9; i++) /* one more than there are */
            assert_int_equal(place_owns(place, p, fixture_id8(i)),
                             place_owners_find(&owners, fixture_id8(i)) >= 0);
        differing += owners.count > 3;
    }
    assert_true(differing > FIXTURE_PARTITIONS / 3);
    place_delete(place);
    place_cache_delete(cache);
}

/* The layout names what owners depend on; who wrote it when is the digest's. */
TEST(test_layout_ignores_stamps)
{
    struct place_cache *cache = place_cache_new(0);
    struct place *place = fixture_place(cache, 3);
    struct place_record record = fixture_record(1);
    uint64_t layout = place_layout(place), digest = place_digest(place);

    record.stamp = 77;
    fixture_put(place, &record);
    assert_int_equal(place_layout(place), layout);
    assert_true(place_digest(place) != digest);
    record.stamp = 78;
    record.zone = fixture_label("z", 1);
    fixture_put(place, &record);
    assert_true(place_layout(place) != layout);
    fixture_set_state(place, 0, PLACE_OUT);
    fixture_set_state(place, 1, PLACE_OUT);
    fixture_set_state(place, 2, PLACE_OUT);
    assert_int_equal(place_layout(place), 0);
    assert_true(place_digest(place) != 0);
    place_delete(place);
    place_cache_delete(cache);
}

TEST(test_bounds_and_bad_records)
{
    struct place_cache *cache = place_cache_new(0);
    struct place_config config = fixture_config(cache);
    struct place *place;
    struct place_record record = fixture_record(0);

    config.peers_max = 2;
    place = place_new(&config);
    record.state = 0;
    assert_int_equal(place_merge(place, &record), STATUS_BAD);
    record.state = PLACE_WEIGHING + 1;
    assert_int_equal(place_merge(place, &record), STATUS_BAD);
    record = fixture_record(0);
    record.zone.size = NAME_SIZE_MAX + 1;
    assert_int_equal(place_merge(place, &record), STATUS_BAD);
    assert_int_equal(place_count(place), 0);
    for (uint32_t i = 0; i < 3; i++) {
        record = fixture_record(i);
        assert_int_equal(place_merge(place, &record), i < 2 ? STATUS_OK : STATUS_FULL);
    }
    record = fixture_record(1);
    record.stamp = 9; /* a full list still takes news of those on it */
    assert_int_equal(place_merge(place, &record), STATUS_OK);
    place_delete(place);
    place_delete(NULL);
    place_cache_delete(cache);
}

/* When the list is full the oldest of those that are OUT gives way, unless what comes is older. */
TEST(test_a_full_list_can_do_without_the_oldest_that_is_out)
{
    struct place_cache *cache = place_cache_new(0);
    struct place_config config = fixture_config(cache);
    struct place_record record, newcomer = fixture_record(7);
    struct place *place;
    uint64_t digest;

    config.peers_max = 4;
    place = place_new(&config);
    for (uint32_t i = 0; i < 4; i++) {
        assert_null(place_spare(place, &newcomer));
        record = fixture_record(i);
        record.stamp = 10 - i;
        record.state = i < 2 ? PLACE_ACTIVE : PLACE_OUT;
        digest = place_digest(place);
        assert_int_equal(place_merge(place, &record), STATUS_OK);
    }
    newcomer.stamp = 1; /* who is no owner any more leaves to whoever is one, of whatever time */
    assert_int_equal(id_prefix(&place_spare(place, &newcomer)->id), fixture_id8(3));
    newcomer.state = PLACE_OUT;
    assert_null(place_spare(place, &newcomer));
    assert_int_equal(place_merge(place, &newcomer), STATUS_FULL);
    assert_null(place_spare(place, &record)); /* it has a place */
    place_remove(place, fixture_id8(3));
    assert_null(place_find(place, fixture_id8(3)));
    assert_int_equal(place_count(place), 3);
    assert_int_equal(place_digest(place), digest);
    place_delete(place);
    place_cache_delete(cache);
}

/* Who is forgotten leaves base at once; its rank stands empty, and only target closes up. */
TEST(test_a_forgotten_peer_leaves_its_rank_empty)
{
    struct place_cache *cache = place_cache_new(2);
    struct place *before = fixture_place(cache, 5), *place = fixture_place(cache, 5);
    unsigned seen = 0;

    fixture_set_state(place, 2, PLACE_GONE);
    assert_int_equal(place_current(place), fixture_id8(2));
    for (uint32_t p = 0; p < place_partition_count(place); p++) {
        struct place_owners was, is;

        was = place_owners(before, p);
        is = place_owners(place, p);
        assert_false(fixture_owns(&is, fixture_id8(2)));
        for (unsigned i = 0; i < 5; i++)
            assert_int_equal(place_owns(place, p, fixture_id8(i)),
                             place_owners_find(&is, fixture_id8(i)) >= 0);
        assert_int_equal(is.gone_count, fixture_owns(&was, fixture_id8(2)));
        assert_int_equal(is.base_count + is.gone_count, was.base_count);
        assert_int_equal(is.target_count, was.base_count);
        for (uint8_t i = 0; i < is.count; i++) /* nobody moved up into base */
            assert_true(!is.peers[i].is_base || fixture_owns(&was, is.peers[i].id8));
        seen += is.gone_count;
    }
    assert_true(seen > 0);
    place_delete(before);
    place_delete(place);
    place_cache_delete(cache);
}

/* Who comes later waits, whatever it is: the move under way keeps its target set. */
TEST(test_moves_wait_in_line)
{
    struct place_cache *cache = place_cache_new(4);
    struct place *before = fixture_place(cache, 6), *place = fixture_place(cache, 6);
    bool base, target;

    fixture_set_state(before, 5, PLACE_JOINING);
    fixture_set_state(place, 5, PLACE_JOINING);
    fixture_set_state(place, 3, PLACE_ACTIVE);
    fixture_set_state(place, 3, PLACE_LEAVING); /* later */
    assert_int_equal(place_current(place), fixture_id8(5));
    compare_sets(before, place, &base, &target);
    assert_true(!base && !target);
    fixture_set_state(place, 5, PLACE_ACTIVE);
    assert_int_equal(place_current(place), fixture_id8(3));
    place_delete(before);
    place_delete(place);
    place_cache_delete(cache);
}

/* A new weight counts in target first, then in base; a peer that waits has its old one. */
TEST(test_a_weight_changes_one_set_at_a_time)
{
    struct place_cache *cache = place_cache_new(4);
    struct place *before = fixture_place(cache, 5), *place = fixture_place(cache, 5);
    struct place_record record = fixture_record(2), other = fixture_record(3);
    bool base, target;

    record.state = PLACE_WEIGHING;
    record.is_begun = true;
    record.weight_next = 4 * record.weight;
    record.stamp = 100;
    fixture_put(place, &record);
    compare_sets(before, place, &base, &target);
    assert_true(!base && target);
    assert_int_equal(place_current(place), fixture_id8(2));
    other.state = PLACE_LEAVING; /* was there first */
    other.is_begun = true;
    other.stamp = 99;
    fixture_put(place, &other);
    fixture_put(before, &other);
    compare_sets(before, place, &base, &target);
    assert_true(!base && !target);
    other.state = PLACE_ACTIVE;
    other.is_begun = false;
    other.stamp = 102;
    fixture_put(place, &other);
    fixture_put(before, &record);
    record.state = PLACE_ACTIVE;
    record.is_begun = false;
    record.weight = record.weight_next;
    record.weight_next = 0;
    record.stamp = 103;
    other.stamp = 104;
    fixture_put(before, &other);
    fixture_put(place, &record);
    compare_sets(before, place, &base, &target);
    assert_true(base && !target);
    record.weight_next = 1;
    record.stamp = 105;
    assert_int_equal(place_merge(place, &record), STATUS_BAD); /* one spelling */
    place_delete(before);
    place_delete(place);
    place_cache_delete(cache);
}

/* The same of a peer that is carried to another host. */
TEST(test_a_host_changes_one_set_at_a_time)
{
    struct place_cache *cache = place_cache_new(4);
    struct place *before = fixture_place(cache, 5), *place = fixture_place(cache, 5);
    struct place_record record = fixture_record(2);
    bool base, target;

    record.state = PLACE_WEIGHING;
    record.is_begun = record.has_labels_next = true;
    record.weight_next = record.weight;
    record.host_next = fixture_record(3).host;
    record.stamp = 100;
    fixture_put(place, &record);
    compare_sets(before, place, &base, &target);
    assert_true(!base && target);
    fixture_put(before, &record);
    record.state = PLACE_ACTIVE;
    record.is_begun = record.has_labels_next = false;
    record.weight_next = 0;
    record.host = record.host_next;
    record.host_next = (struct label){0};
    record.stamp = 101;
    fixture_put(place, &record);
    compare_sets(before, place, &base, &target);
    assert_true(base && !target);
    record.has_labels_next = true;
    record.stamp = 102;
    assert_int_equal(place_merge(place, &record), STATUS_BAD);
    place_delete(before);
    place_delete(place);
    place_cache_delete(cache);
}

/* Looked at a few at a time or asked at once: the answers are those of the present list. */
TEST(test_preparing_changes_no_answer)
{
    struct place_cache *cache = place_cache_new(2);
    struct place *place = fixture_place(cache, 5);
    unsigned steps = 0;

    for (uint32_t stamp = 2; stamp < 5; stamp++) {
        while (place_prepare(place, 1000) && ++steps % 11 != 0)
            continue;
        for (uint32_t p = 0; p < FIXTURE_PARTITIONS; p++) {
            struct place_owners owners = place_owners(place, p);

            assert_int_equal(place_owns(place, p, fixture_id8(1)),
                             place_owners_find(&owners, fixture_id8(1)) >= 0);
        }
        fixture_set_state(place, 3, stamp % 2 ? PLACE_ACTIVE : PLACE_LEAVING);
    }
    assert_int_equal(steps, 11 + 11 + 11);
    place_delete(place);
    place_cache_delete(cache);
}

/* Who stands in for an owner is who owns when that one has gone. While a partition moves nobody
 * does. */
TEST(test_fallbacks_are_the_next_ranks)
{
    struct place_cache *cache = place_cache_new(2);
    struct place *place = fixture_place(cache, 5), *after = fixture_place(cache, 5);
    struct place *small = fixture_place(cache, 4);
    uint64_t next[FALLBACKS_MAX];

    fixture_set_state(after, 2, PLACE_OUT);
    for (uint32_t p = 0; p < 1000; p++) {
        struct place_owners was, is;

        was = place_owners(place, p);
        is = place_owners(after, p);
        assert_int_equal(place_fallbacks(place, p, next), 2);
        assert_true(next[0] != next[1]);
        assert_false(fixture_owns(&was, next[0]) || fixture_owns(&was, next[1]));
        if (fixture_owns(&was, fixture_id8(2)))
            assert_true(fixture_owns(&is, next[0]));
        assert_int_equal(place_fallbacks(small, p, next), 1);
    }
    fixture_set_state(place, 2, PLACE_LEAVING);
    for (uint32_t p = 0; p < 1000; p++)
        assert_int_equal(place_fallbacks(place, p, next),
                         place_owns(place, p, fixture_id8(2)) ? 0 : 2);
    place_delete(place);
    place_delete(after);
    place_delete(small);
    place_cache_delete(cache);
}
