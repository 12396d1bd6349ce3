/* node_slow_test.c: B8 by the clock of a small world: five peers, one of which stands still for
 * four fifths of the time, reads at a fixed rate through the other four. What a policy is worth is
 * what it makes of the slowest of a hundred reads. */
#include "net.h"
#include "room.h"

#define SLOW 4
#define KEYS 40
#define READS_A_MS 8
#define RUN_MS 1000
#define LEARN_MS 300 /* not counted */

static int slow_compare(const void *a, const void *b)
{
    const uint32_t *left = a, *right = b;

    return *left < *right ? -1 : *left > *right;
}

/* The 99th percentile of the reads' times, in ms. */
static uint32_t slow_tail(struct net *net, enum balance_policy policy, bool is_slow)
{
    static uint32_t took[RUN_MS * READS_A_MS];
    static instant asked[RUN_MS * READS_A_MS];
    ticket first = net->tickets + 1;
    uint32_t count = 0, counted = 0;
    char key[8] = "k0";

    for (unsigned ms = 0; ms < RUN_MS; ms++) {
        if (is_slow && ms % 50 == 0)
            net->peers[SLOW].sleeps_until = net->now + INSTANT_MS(40);
        for (unsigned i = 0; i < READS_A_MS; i++) {
            struct op op = net_op(OP_GET, key, NULL);

            (void)snprintf(key, sizeof(key), "k%u", count * 7 % KEYS);
            op.key = slice_text(key);
            op.balance = (uint8_t)policy;
            asked[count] = net->now;
            net_ask(net, count % SLOW, &op);
            count++;
        }
        net_run(net, 1);
    }
    net_run(net, 2500);
    for (uint32_t i = LEARN_MS * READS_A_MS; i < count; i++) {
        assert_true(net->answered[(first + i) % NET_ANSWERS] >= asked[i]);
        took[counted++] = (uint32_t)((net->answered[(first + i) % NET_ANSWERS] - asked[i]) / 1000);
    }
    qsort(took, counted, sizeof(took[0]), slow_compare);
    return took[counted * 99 / 100];
}

TEST(test_B8_one_slow_peer_is_hardly_noticed)
{
    uint32_t none, hcl, rr;
    struct net *net;

    net_operations_max = 1024;
    net = net_formed(5, 3);
    net_fill(net, 1, KEYS);
    none = slow_tail(net, BALANCE_HCL, false);
    hcl = slow_tail(net, BALANCE_HCL, true);
    rr = slow_tail(net, BALANCE_RR, true);
    print_message("p99: %u ms without, hcl %u ms, rr %u ms\n", none, hcl, rr);
    assert_true(2 * hcl <= 3 * none);
    assert_true(rr >= 5 * hcl);
    net_delete(net);
}
