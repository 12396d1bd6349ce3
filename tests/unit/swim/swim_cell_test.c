/* A view gets narrower and wider: who is outside is forgotten, not dead. */
#include "network.h"

#define COUNT 12u

static struct network *network_met(unsigned count)
{
    struct network *network = network_new(count, 5);

    for (unsigned i = 1; i < count; i++)
        network_introduce(network, i, 0);
    network_run(network, network->now + INSTANT_S(10));
    for (unsigned i = 0; i < count; i++)
        assert_int_equal(swim_alive_count(network->peers[i].swim), count);
    return network;
}

static bool is_beside(const struct network *network, unsigned a, unsigned b)
{
    return (network->peers[a].id8 ^ network->peers[b].id8) >> 63 == 0;
}

static void assert_halves(const struct network *network)
{
    for (unsigned i = 0; i < COUNT; i++) {
        unsigned own = 0;

        for (unsigned j = 0; j < COUNT; j++) {
            const struct swim_view *view = swim_find(network->peers[i].swim, network->peers[j].id8);

            own += is_beside(network, i, j);
            assert_int_equal(view != NULL, is_beside(network, i, j));
            assert_true(!view || view->rank == RANK_ALIVE);
        }
        assert_int_equal(swim_count(network->peers[i].swim), own);
        assert_int_equal(swim_alive_count(network->peers[i].swim), own);
        assert_int_equal(network->peers[i].deaths_seen, 0);
        for (unsigned j = 0; j < COUNT; j++)
            if (is_beside(network, i, j))
                assert_int_equal(swim_digest(network->peers[i].swim),
                                 swim_digest(network->peers[j].swim));
    }
}

TEST(test_M10_halves_go_their_own_way)
{
    struct network *network = network_met(COUNT);

    for (unsigned i = 0; i < COUNT; i++)
        swim_cell(network->peers[i].swim, 1);
    assert_halves(network);
    network_run(network, network->now + INSTANT_S(30));
    assert_halves(network);
    network_delete(network);
}

/* Members that stay are watched on: their slots moved, and what went by them with it. */
TEST(test_M1_a_death_is_seen_afterwards)
{
    struct network *network = network_met(COUNT);
    unsigned dead = COUNT - 1, witness = 0;

    while (!is_beside(network, witness, dead))
        witness++;
    assert_true(witness < dead);
    network->peers[dead].is_up = false;
    network_run(network, network->now + INSTANT_S(1)); /* probes and suspicions are under way */
    for (unsigned i = 0; i < dead; i++)
        swim_cell(network->peers[i].swim, 1);
    network_run(network, network->now + INSTANT_S(30));
    assert_int_equal(swim_find(network->peers[witness].swim, network->peers[dead].id8)->rank,
                     RANK_DEAD);
    for (unsigned i = 0; i < dead; i++)
        assert_int_equal(network->peers[i].deaths_seen, is_beside(network, i, dead));
    network_delete(network);
}

TEST(test_two_views_become_one)
{
    struct network *network = network_met(COUNT);
    unsigned other = 1;

    while (is_beside(network, 0, other))
        other++;
    for (unsigned i = 0; i < COUNT; i++)
        swim_cell(network->peers[i].swim, 1);
    for (unsigned i = 0; i < COUNT; i++)
        swim_cell(network->peers[i].swim, 0);
    network_introduce(network, 0, other);
    network_run(network, network->now + INSTANT_S(30));
    for (unsigned i = 0; i < COUNT; i++)
        assert_int_equal(swim_alive_count(network->peers[i].swim), COUNT);
    network_delete(network);
}
