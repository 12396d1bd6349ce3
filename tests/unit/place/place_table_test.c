/* Tables: even load, few moves, the same owners for everybody, sharing. */
#include "place_fixture.h"
#include "prng.h"

static uint64_t checksum(struct place *place)
{
    uint64_t sum = 0xcbf29ce484222325;

    for (uint32_t p = 0; p < place_partition_count(place); p++) {
        struct place_owners owners = place_owners(place, p);

        for (unsigned i = 0; i < owners.count; i++)
            sum = (sum ^ owners.peers[i].id8) * 0x100000001b3;
    }
    return sum;
}

/* Counts the slots of peers 0 to count - 1. */
static void count_slots(struct place *place, unsigned count, unsigned *slots)
{
    for (uint32_t p = 0; p < place_partition_count(place); p++) {
        struct place_owners owners = place_owners(place, p);

        for (unsigned i = 0; i < count; i++)
            slots[i] += fixture_owns(&owners, fixture_id8(i));
    }
}

TEST(test_five_peers_share_evenly)
{
    struct place_cache *cache = place_cache_new(2);
    struct place *place = fixture_place(cache, 5);
    unsigned slots[5] = {0}, largest = 0, total = 0;

    count_slots(place, 5, slots);
    for (unsigned i = 0; i < 5; i++) {
        total += slots[i];
        largest = slots[i] > largest ? slots[i] : largest;
    }
    assert_int_equal(total, 3 * FIXTURE_PARTITIONS);
    assert_true(largest * 5ull * 100 <= total * 105ull);
    place_delete(place);
    place_cache_delete(cache);
}

/* K11: 20 peers with weights 1 to 4, none above 1/(2N) of the total: within 10 %. At 2^16, because
 * at 2^14 the chance of a share of 2 % alone (one standard deviation: 3 %) fills that margin. */
TEST(test_weights_are_respected)
{
    struct place_cache *cache = place_cache_new(2);
    struct place_config config = fixture_config(cache);
    struct place *place;
    unsigned slots[20] = {0}, total = 0;

    config.partition_bits = 16;
    place = place_new(&config);
    for (uint32_t i = 0; i < 20; i++) {
        struct place_record record = fixture_record(i);

        record.weight = (uint16_t)(256 * (1 + i % 4));
        total += record.weight;
        fixture_put(place, &record);
    }
    count_slots(place, 20, slots);
    for (uint32_t i = 0; i < 20; i++) {
        uint64_t ideal = 3ull * 65536 * 256 * (1 + i % 4) / total;

        assert_in_range(slots[i], ideal * 90 / 100, ideal * 110 / 100);
    }
    place_delete(place);
    place_cache_delete(cache);
}

static void join_moves_little(uint32_t count, uint32_t hosts)
{
    struct place_cache *cache = place_cache_new(2);
    struct place *before = fixture_place(cache, 0);
    struct place *after = fixture_place(cache, 0);
    unsigned moved, ideal = 3 * FIXTURE_PARTITIONS / (count + 1);

    for (uint32_t i = 0; i <= count; i++) {
        struct place_record record = fixture_record(i);

        record.host = fixture_label("host", (int)(i % hosts));
        record.zone = fixture_label("zone", (int)(i % hosts % 3));
        if (i < count)
            fixture_put(before, &record);
        fixture_put(after, &record);
    }
    moved = fixture_moved(before, after);
    assert_in_range(moved, ideal * 80 / 100, ideal * 120 / 100);
    place_delete(before);
    place_delete(after);
    place_cache_delete(cache);
}

/* K8: at most 1.2 times the optimum, spread classes included. */
TEST(test_join_moves_little)
{
    join_moves_little(5, 1000);
    join_moves_little(10, 1000);
    join_moves_little(11, 6);
}

/* Without spread a leave moves exactly what the peer held, and nothing between others. */
TEST(test_leave_moves_only_what_was_held)
{
    struct place_cache *cache = place_cache_new(2);
    struct place *before = fixture_place(cache, 6);
    struct place *after = fixture_place(cache, 5);
    unsigned slots[6] = {0};

    count_slots(before, 6, slots);
    assert_int_equal(fixture_moved(before, after), slots[5]);
    place_delete(before);
    place_delete(after);
    place_cache_delete(cache);
}

/* Owners are part of the protocol; this value changes only with a new protocol version. */
TEST(test_owners_never_change)
{
    struct place_cache *cache = place_cache_new(0);
    struct place *place = fixture_place(cache, 7);

    assert_int_equal(checksum(place), 0xe11522df0c12a487);
    place_delete(place);
    place_cache_delete(cache);
}

TEST(test_cache_shares_and_keeps)
{
    struct place_cache *cache = place_cache_new(1);
    struct place *a = fixture_place(cache, 4);
    struct place *b = fixture_place(cache, 4);
    uint64_t sum = checksum(a);

    assert_int_equal(checksum(b), sum);
    place_delete(a);
    assert_int_equal(checksum(b), sum); /* b still holds its reference */
    for (unsigned i = 0; i < 6; i++) {  /* more unused tables than are kept come and go */
        fixture_set_state(b, 3, i % 2 ? PLACE_ACTIVE : PLACE_LEAVING);
        assert_int_equal(checksum(b) == sum, i % 2);
    }
    place_delete(b);
    place_cache_delete(cache);
}

/* A table that is made of the one before equals one that is made alone, whatever comes and goes. */
TEST(test_a_table_made_of_another_is_the_same)
{
    struct place_cache *cache = place_cache_new(1);
    struct place *grown = fixture_place(cache, 0);
    struct place_record records[24];
    struct prng prng;

    prng_init(&prng, 7);
    for (uint32_t i = 0; i < 24; i++) {
        records[i] = fixture_record(i);
        records[i].state = PLACE_OUT;
        records[i].host = fixture_label("host", (int)prng_below(&prng, 9));
        records[i].zone = fixture_label("zone", (int)prng_below(&prng, 3));
        records[i].weight = (uint16_t)(prng_chance(&prng, 1, 3) ? 512 : 256);
    }
    for (unsigned step = 0; step < 60; step++) {
        struct place_record *record = &records[prng_below(&prng, 24)];
        struct place_cache *alone;
        struct place *made;

        record->state = record->state == PLACE_ACTIVE && step > 20 ? PLACE_OUT : PLACE_ACTIVE;
        record->stamp++;
        fixture_put(grown, record);
        if (step % 3 == 0) { /* the next table begins with part of this one's rows */
            (void)place_prepare(grown, (uint32_t)prng_below(&prng, FIXTURE_PARTITIONS));
            continue;
        }
        alone = place_cache_new(1);
        made = fixture_place(alone, 0);
        for (uint32_t i = 0; i < 24; i++)
            fixture_put(made, &records[i]);
        assert_int_equal(checksum(grown), checksum(made));
        place_delete(made);
        place_cache_delete(alone);
    }
    place_delete(grown);
    place_cache_delete(cache);
}

/* A table must not outlive the weight, host or zone it was made of. */
TEST(test_each_label_and_weight_makes_its_own_table)
{
    struct place_cache *cache = place_cache_new(8);
    struct place *place = fixture_place(cache, 6);
    struct place_record record = fixture_record(0);
    uint64_t sum = checksum(place), last = sum;

    for (unsigned step = 0; step < 3; step++) {
        record.stamp++;
        if (step == 0)
            record.weight = 512;
        if (step == 1)
            record.host = fixture_label("host", 1);
        if (step == 2)
            record.zone = fixture_label("zone", 1);
        fixture_put(place, &record);
        assert_true(checksum(place) != last);
        last = checksum(place);
    }
    record = fixture_record(0);
    record.stamp = 99;
    fixture_put(place, &record);
    assert_int_equal(checksum(place), sum);
    place_delete(place);
    place_cache_delete(cache);
}

/* Other seeds, bits and replica counts must never meet at one table. */
TEST(test_cache_tells_inputs_apart)
{
    struct place_cache *cache = place_cache_new(4);
    struct place_config config = fixture_config(cache);
    uint64_t sums[4];

    for (unsigned i = 0; i < 4; i++) {
        struct place *place;

        config.seed[0] = (uint8_t)(i == 1 ? 99 : 0);
        config.partition_bits = i == 2 ? 8 : 9;
        config.replicas = i == 3 ? 2 : 3;
        place = place_new(&config);
        for (uint32_t j = 0; j < 5; j++) {
            struct place_record record = fixture_record(j);

            fixture_put(place, &record);
        }
        sums[i] = checksum(place);
        for (unsigned j = 0; j < i; j++)
            assert_true(sums[i] != sums[j]);
        place_delete(place);
    }
    place_cache_delete(cache);
}
