#include "test.h"
#include "net/host_admit.h"

#define CLIENTS_MAX 4000u

/* Clients that ask again as soon as they are answered, and a peer that answers `speed` requests per
 * ms at most, each `delay` ms after it came in. Refusing one costs half of that. */
struct model {
    unsigned clients, speed, delay;
    unsigned good, late, refused; /* answers within 500 ms, later ones */
};

struct client {
    struct host_waiter waiter;
    instant asked, due;
    bool is_working;
};

static struct client clients[CLIENTS_MAX];

static void answer(struct model *model, struct host_admit *admit, struct client *client,
                   instant now)
{
    *(now - client->asked <= INSTANT_MS(500) ? &model->good : &model->late) += 1;
    client->is_working = false;
    host_admit_end(admit, 1, 0, false);
}

/* Runs for so many turns of 1 ms. */
static void run(struct model *model, struct host_admit *admit, unsigned turns)
{
    instant now = INSTANT_S(100);
    uint64_t busy_us = 0;

    for (unsigned i = 0; i < model->clients; i++) {
        clients[i] = (struct client){.asked = now};
        list_init(&clients[i].waiter.in_waiting);
    }
    for (unsigned turn = 0; turn < turns; turn++, now += INSTANT_MS(1)) {
        unsigned left = 2 * model->speed; /* halves of a request */
        struct host_waiter *waiter;
        enum host_turn next;

        for (unsigned i = 0; i < model->clients; i++) {
            struct client *client = &clients[(i + turn * 37) % model->clients];

            if (left >= 2 && client->is_working && client->due <= now) {
                answer(model, admit, client, now);
                left -= 2;
            }
        }
        for (unsigned i = 0; i < model->clients; i++) {
            struct client *client = &clients[i];

            if (client->is_working || !list_is_empty(&client->waiter.in_waiting))
                continue;
            client->asked = now;
            if (host_admit_enter(admit, &client->waiter, now)) {
                host_admit_begin(admit, 1, 0);
                client->is_working = true;
                client->due = now + INSTANT_MS(model->delay);
            }
        }
        busy_us += INSTANT_MS(1) - INSTANT_MS(1) * left / (2 * model->speed);
        if (host_admit_wants_look(admit, now))
            host_admit_look(admit, now, busy_us);
        while ((next = host_admit_next(admit, now, &waiter)) != HOST_TURN_NONE) {
            struct client *client = list_entry(waiter, struct client, waiter);

            if (next == HOST_TURN_SERVE) {
                host_admit_begin(admit, 1, 0);
                client->is_working = true;
                client->due = now + INSTANT_MS(model->delay);
            } else {
                model->refused++;
            }
        }
        (void)host_admit_turn(admit);
    }
}

/* Twice as many clients as are answered in time: nearly all that is done is in time. */
TEST(test_overload)
{
    struct model model = {.clients = 4000, .speed = 4, .delay = 1};
    struct host_admit admit;

    host_admit_init(&admit, 250);
    run(&model, &admit, 3000);
    assert_true(model.good > 3000 * 4 * 8 / 10);
    assert_true(model.late < model.good / 20);
    assert_true(model.refused > 100 && model.refused < model.good / 10);
}

/* A peer that waits for its disk takes in whatever comes, and refuses nobody. */
TEST(test_idle)
{
    struct model model = {.clients = 3000, .speed = 50, .delay = 100};
    struct host_admit admit;

    host_admit_init(&admit, 250);
    run(&model, &admit, 3000);
    assert_int_equal(model.refused, 0);
    assert_true(model.good > 3000 * 30 * 7 / 10); /* 30 per ms when all are in work */
}

TEST(test_a_limit_above_the_number_of_clients_falls_when_the_peer_is_busy)
{
    struct model model = {.clients = 500, .speed = 4, .delay = 1};
    struct host_admit admit;

    host_admit_init(&admit, 1);
    admit.limit = 2 * model.clients;
    run(&model, &admit, 3000);
    assert_true(admit.limit < 100);
    assert_true(model.refused > 0);
}

/* Who waits is served in the order of coming. */
TEST(test_order)
{
    struct host_waiter waiters[2] = {{.size = 1}, {.size = 1}}, *next;
    struct host_admit admit;

    host_admit_init(&admit, 250);
    while (host_admit_enter(&admit, &waiters[0], 1))
        host_admit_begin(&admit, 1, 0);
    assert_false(host_admit_enter(&admit, &waiters[1], 2));
    assert_int_equal(host_admit_next(&admit, 3, &next), HOST_TURN_NONE);
    host_admit_end(&admit, 1, 0, true); /* counts until the turn is over */
    assert_int_equal(host_admit_next(&admit, 3, &next), HOST_TURN_NONE);
    assert_true(host_admit_turn(&admit));
    assert_int_equal(host_admit_next(&admit, 4, &next), HOST_TURN_SERVE);
    assert_ptr_equal(next, &waiters[0]);
    host_admit_begin(&admit, 1, 0);
    assert_false(host_admit_turn(&admit));
}

TEST(test_a_redis_client_waits_where_another_is_refused)
{
    for (unsigned is_patient = 0; is_patient < 2; is_patient++) {
        struct host_waiter waiter = {.size = 1, .is_patient = is_patient}, *next;
        struct host_admit admit;

        host_admit_init(&admit, 250);
        while (host_admit_enter(&admit, &waiter, 1))
            host_admit_begin(&admit, 1, 0);
        admit.is_busy = true;
        admit.credit = 100;
        assert_int_equal(host_admit_next(&admit, INSTANT_S(9), &next),
                         is_patient ? HOST_TURN_NONE : HOST_TURN_REFUSE);
        assert_int_equal(host_admit_next(&admit, INSTANT_S(11), &next),
                         is_patient ? HOST_TURN_REFUSE : HOST_TURN_NONE);
    }
}

/* Clients that bring a megabyte each: a few at once, in turn, and nobody small behind them. Only
 * who has waited for very long is refused. */
TEST(test_laden)
{
    struct host_waiter waiters[40], small = {.size = 100}, *next;
    struct host_admit admit;
    unsigned entered = 0, served = 0;

    host_admit_init(&admit, 250);
    for (unsigned i = 0; i < 40; i++) {
        waiters[i] = (struct host_waiter){.size = 1 << 20};
        if (host_admit_enter(&admit, &waiters[i], 1)) {
            host_admit_begin(&admit, 1, 1 << 20);
            entered++;
        }
    }
    assert_in_range(entered, 1, 8);
    assert_true(host_admit_enter(&admit, &small, 1));
    assert_int_equal(host_admit_next(&admit, INSTANT_S(5), &next), HOST_TURN_NONE);
    for (; served < 20; served++) {
        host_admit_end(&admit, 1, 1 << 20, false);
        assert_int_equal(host_admit_next(&admit, INSTANT_S(5), &next), HOST_TURN_SERVE);
        assert_ptr_equal(next, &waiters[entered + served]);
        host_admit_begin(&admit, 1, 1 << 20);
        assert_int_equal(host_admit_next(&admit, INSTANT_S(5), &next), HOST_TURN_NONE);
    }
    assert_int_equal(host_admit_next(&admit, INSTANT_S(60), &next), HOST_TURN_REFUSE);
    assert_ptr_equal(next, &waiters[entered + served]);
}

/* The disk completes 1,000 requests a second, and clients always fill the limit. */
TEST(test_a_stalled_store_lowers_the_limit)
{
    struct host_admit admit;

    host_admit_init(&admit, 250);
    admit.limit = 8192;
    for (instant now = INSTANT_S(1); now < INSTANT_S(4); now += INSTANT_MS(1)) {
        while (admit.working < admit.limit && admit.working < 3000)
            host_admit_begin(&admit, 1, 0);
        host_admit_end(&admit, 1, 0, false);
        admit.stalled_us += INSTANT_MS(1);
        if (host_admit_wants_look(&admit, now))
            host_admit_look(&admit, now, 0);
    }
    assert_in_range(admit.limit, 500, 700);
}

/* Whoever only waits for news, or looks after the cluster, is no work to be refused. */
TEST(test_counts)
{
    assert_true(host_admit_counts(&(struct op){.kind = OP_PUT}));
    assert_true(host_admit_counts(&(struct op){.kind = OP_GET}));
    assert_false(host_admit_counts(&(struct op){.kind = OP_GET, .wait_ms = 1000}));
    assert_false(host_admit_counts(&(struct op){.kind = OP_WATCH}));
    assert_false(host_admit_counts(&(struct op){.kind = OP_READY}));
    assert_false(host_admit_counts(&(struct op){.kind = OP_FORGET}));
}

TEST(test_a_slow_namespace_does_not_keep_the_others_out)
{
    struct host_waiter slow = {.group = 1}, other = {.group = 2};
    struct host_admit admit;
    unsigned passed = 0;

    host_admit_init(&admit, 100);
    while (admit.working < admit.limit)
        host_admit_begin(&admit, slow.group, 0);
    assert_false(host_admit_enter(&admit, &slow, 1));
    for (; host_admit_enter(&admit, &other, 1); passed++)
        host_admit_begin(&admit, other.group, 0);
    assert_int_equal(passed, 8);
}
