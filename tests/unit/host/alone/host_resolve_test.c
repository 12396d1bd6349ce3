#include "hash.h"
#include "host_world.h"

static struct address seeds[SEEDS_MAX];

static void keep(struct node *node, const struct event *event, struct effects *effects)
{
    (void)node;
    (void)effects;
    if (event->kind == EVENT_SEEDS)
        memcpy(seeds, event->seeds.addresses, event->seeds.count * sizeof seeds[0]);
}

static void resolve(const char *names)
{
    effects_push(&world.effects, EFFECT_RESOLVE)->resolve.names = slice_text(names);
    host_effects_perform(&world);
}

static void expect_literal(const char *text, const char *address)
{
    char room[ADDRESS_TEXT_MAX];
    struct address found;

    assert_true(host_resolve_literal(slice_text(text), &found));
    assert_string_equal(address_format(&found, room), address);
}

TEST(test_literals)
{
    static const char *const names[] = {"",      "localhost", "a.example:7",
                                        "1.2.3", "[::1",      "1.2.3.4:x"};
    struct address found;

    expect_literal("1.2.3.4", "1.2.3.4:7440");
    expect_literal("1.2.3.4:5", "1.2.3.4:5");
    expect_literal("::1", "[::1]:7440");
    expect_literal("[::1]", "[::1]:7440");
    expect_literal("[::1]:5", "[::1]:5");
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        assert_false(host_resolve_literal(slice_text(names[i]), &found));
}

TEST_WITH(test_literals_need_no_thread, world_open, world_close)
{
    world_node.answer = keep;
    resolve("1.2.3.4,1.2.3.4:7440,,[::1]:9");
    world_turn_until(EVENT_SEEDS, 1);
    assert_int_equal(world_node.last[EVENT_SEEDS].seeds.count, 2); /* the same one once */
    assert_int_equal(seeds[1].port, 9);
}

TEST_WITH(test_names, world_open, world_close)
{
    world_node.answer = keep;
    resolve("localhost:81,1.2.3.4,localhost:x");
    world_turn_until(EVENT_SEEDS, 1);
    assert_true(world_node.last[EVENT_SEEDS].seeds.count >= 2);
    assert_int_equal(seeds[0].port, 81);
    assert_true(address_is_loopback(&seeds[0]));
    resolve(""); /* none is an answer too */
    world_turn_until(EVENT_SEEDS, 2);
    assert_int_equal(world_node.last[EVENT_SEEDS].seeds.count, 0);
}

/* A stop does not wait for the thread. */
TEST_WITH(test_abandoned, world_open, world_close)
{
    resolve("localhost");
}
