/* redis_hash_expiry_test.c: hash fields that expire. */
#include "prng.h"
#include "redis_call.h"

TEST(test_setting_and_reading_expiries)
{
    call_new();
    SAYS("hexpire k 5 fields 1 a", "*1 :-2");
    SAYS("hset k a 1 b 2 c 3", ":3");
    SAYS("hexpire k 5 xx fields 1 a", "*1 :0");
    SAYS("hexpire k 5 gt fields 1 a", "*1 :0");
    SAYS("hexpire k 5 lt fields 2 a x", "*2 :1 :-2");
    SAYS("hpexpire k 5000 fields 1 a", "*1 :1");
    SAYS("hpexpire k 9000 nx fields 2 a b", "*2 :0 :1");
    SAYS("hexpireat k 1004 gt fields 1 a", "*1 :0");
    SAYS("hpexpireat k 1004400 lt fields 1 a", "*1 :1");
    SAYS("httl k fields 4 a b c x", "*4 :4 :9 :-1 :-2");
    SAYS("hpttl k fields 1 a", "*1 :4400");
    SAYS("hexpiretime k fields 1 a", "*1 :1004");
    SAYS("hpexpiretime k fields 1 a", "*1 :1004400");
    assert_int_equal(redis_next_expiry(call_row()), 1004400);
    SAYS("hpersist k fields 3 a c x", "*3 :1 :-1 :-2");
    SAYS("hexpire k 0 fields 1 b", "*1 :2");
    assert_int_equal(call_row().data[0], 3); /* the form without expiring fields */
    SAYS("hexpire k -1 fields 1 a", "-ERR invalid expire time in 'hexpire' command");
    assert_non_null(strstr(call("hexpire k 1 fields 2 a"), "-ERR numfields"));
    assert_non_null(strstr(call("hexpire k 1 nx xx fields 1 a"), "not compatible"));
    SAYS("hpexpireat k 1 fields 2 a c", "*2 :2 :2");
    SAYS("exists k", ":0");
}

TEST(test_an_expiry_that_cannot_be_stored_is_refused)
{
    call_new();
    SAYS("hsetex k pxat 281474976710655 fields 1 a 1", ":1");
    SAYS("hpexpireat k 281474976710656 fields 1 a",
         "-ERR invalid expire time in 'hpexpireat' command");
    SAYS("hgetex k px 281474976710655 fields 1 a", "-ERR invalid expire time in 'hgetex' command");
    SAYS("hpexpiretime k fields 1 a", "*1 :281474976710655");
}

TEST(test_hsetex_and_hgetex)
{
    call_new();
    SAYS("hsetex k xx fields 1 a 1", ":0");
    SAYS("hsetex k fnx px 100 fields 2 a 1 fields 2", ":1");
    SAYS("hsetex k fnx fields 2 b 1 a 5", ":0");
    SAYS("hsetex k fxx fields 2 b 1 a 5", ":0");
    SAYS("hsetex k nx fields 1 b 1", ":0");
    SAYS("hsetex k fxx keepttl fields 1 a 5", ":1");
    SAYS("hsetex k fields 1 fields 3", ":1");
    SAYS("hgetex k fields 3 a fields b", "*3 $1 5 $1 3 $-1");
    SAYS("hpttl k fields 2 a fields", "*2 :100 :-1");
    SAYS("hgetex k ex 2 fields 1 fields", "*1 $1 3");
    SAYS("hgetex k persist fields 1 a", "*1 $1 5");
    SAYS("hpttl k fields 2 a fields", "*2 :-1 :2000");
    SAYS("hgetex k pxat 1 fields 2 a a", "*2 $1 5 $-1");
    SAYS("hsetex k ex 1 keepttl fields 1 a 1", "-ERR syntax error");
    SAYS("hgetex k ex fields 1 a", "-ERR syntax error");
    SAYS("hsetex k ex 0 fields 1 fields 9", ":1");
    SAYS("exists k", ":0");
}

TEST(test_an_expired_field_is_gone_for_every_command)
{
    call_new();
    SAYS("hsetex k px 10 fields 4 a 1 b 2 c 3 d 4", ":1");
    SAYS("hset k b 2", ":0");
    SAYS("hincrby k c 1", ":4");
    SAYS("hdel k d", ":1");
    SAYS("hsetnx k d 4", ":1");
    call_now += 9;
    SAYS("hlen k", ":4");
    call_now += 1;
    SAYS("hgetall k", "*4 $1 b $1 2 $1 d $1 4");
    SAYS("hscan k 0 novalues", "*2 $1 0 *2 $1 b $1 d");
    SAYS("httl k fields 1 a", "*1 :-2");
    assert_int_not_equal(redis_next_expiry(call_row()), 0); /* reads change nothing */
    SAYS("hincrby k c 1", ":1");
    assert_int_equal(redis_next_expiry(call_row()), 0);
    SAYS("pexpire k 500", ":1");
    SAYS("hpexpire k 5 fields 3 b c d", "*3 :1 :1 :1");
    call_now += 5;
    SAYS("type k", "+none");
    SAYS("lpush k x", ":1");
    SAYS("ttl k", ":-1");
}

TEST(test_a_damaged_dump_with_expiring_fields_is_refused)
{
    struct slice args[] = {slice_text("restore"), slice_text("k"), slice_text("0"), {0}};
    uint8_t dump[256] = "G1\3";

    call_new();
    SAYS("hsetex k px 10 fields 1 a 1", ":1");
    args[3] = slice_of(dump, 3 + call_value().size);
    memcpy(dump + 3, call_value().data, call_value().size);
    SAYS("del k", ":1");
    for (size_t at = 4; at < args[3].size; at++) { /* only the field's value may be anything */
        dump[at] ^= 1;
        if (dump[at] != '0')
            assert_non_null(strstr(call_bytes(args, 4), "-ERR DUMP payload"));
        dump[at] ^= 1;
    }
    assert_string_equal(call_bytes(args, 4), "+OK");
    SAYS("hpttl k fields 1 a", "*1 :10");
}

/* The hash is in chunks, half of which have to be fetched. */
TEST(test_random_commands_agree_with_a_model)
{
    enum { FIELDS = 600 };
    uint64_t expiry[FIELDS] = {0}; /* 0: absent */
    char line[200], reply[32];
    struct prng rng;

    call_new();
    call_pages(2048);
    prng_init(&rng, 1);
    for (unsigned step = 0; step < 6000; step++) {
        unsigned field = (unsigned)prng_below(&rng, FIELDS), count = 0;
        unsigned ttl = (unsigned)prng_between(&rng, 1, 3000), choice = step % 7;

        call_now += step % 1500 == 0 ? 1500 : 1;
        if (choice < 4)
            snprintf(line, sizeof line, "hsetex k px %u fields 1 field-%u value", ttl, field);
        else
            snprintf(line, sizeof line, choice < 6 ? "hset k field-%u v" : "hdel k field-%u",
                     field);
        (void)call(line);
        expiry[field] = choice < 4 ? call_now + ttl : choice < 6 ? UINT64_MAX : 0;
        call_now += 3;
        field = (unsigned)prng_below(&rng, FIELDS);
        snprintf(line, sizeof line, "hpexpiretime k fields 1 field-%u", field);
        snprintf(reply, sizeof reply, "*1 :%lld",
                 expiry[field] > call_now ? (long long)expiry[field] : -2);
        SAYS(line, reply);
        for (unsigned i = 0; i < FIELDS; i++)
            count += expiry[i] > call_now;
        snprintf(reply, sizeof reply, ":%u", count);
        SAYS("hlen k", reply);
    }
    assert_true(redis_has_chunks(call_row()) && call_fetched > 0);
}

/* So many are due that the hash is built again, from pages of which half must be fetched. */
TEST(test_many_fields_expire_together)
{
    char line[96];

    for (unsigned keeps = 0; keeps < 2; keeps++) {
        call_new();
        call_pages(32768);
        for (unsigned i = 0; i < 20000; i++) {
            (void)snprintf(line, sizeof line,
                           keeps && i % 4 == 0 ? "hset k f%u v" : "hsetex k px 10 fields 1 f%u v",
                           i * 7919 % 20011);
            call_queue(line);
            if (i % 50 == 49)
                (void)call_exec();
        }
        call_now += 10;
        SAYS("hlen k", keeps ? ":5000" : ":0");
        SAYS("hset k new 1", ":1");
        SAYS("hlen k", keeps ? ":5001" : ":1");
        SAYS("hexists k f0", keeps ? ":1" : ":0");
        SAYS("hexists k f7919", ":0");
    }
}

TEST(test_one_due_field_does_not_fetch_the_others)
{
    char line[2048];
    unsigned before;

    call_new();
    call_pages(1024);
    for (unsigned i = 0; i < 50; i++) {
        (void)snprintf(line, sizeof line, "hset k f%u %01500u", i, i);
        SAYS(line, ":1");
    }
    SAYS("hsetex k px 10 fields 1 due v", ":1");
    call_now += 10;
    before = call_fetched;
    SAYS("hlen k", ":50");
    assert_true(call_fetched - before < 5);
}
