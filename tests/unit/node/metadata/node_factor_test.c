/* node_factor_test.c: the setting `placement`, and how it combines with other settings. */
#include "net.h"

#define TOGETHER ((struct space_settings){.placement = PLACEMENT_TOGETHER})
#define PREFERRED                                                                                  \
    ((struct space_settings){                                                                      \
        .set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG, .placement = PLACEMENT_PREFERRED})
#define SPREAD ((struct space_settings){.placement = PLACEMENT_SPREAD})
#define LWW ((struct space_settings){.set = SPACE_CONFLICT, .conflict = CONFLICT_LWW})
#define REPLICAS(n) ((struct space_settings){.set = SPACE_REPLICAS, .replicas = (n)})

static enum status set(struct net *net, const char *ns, struct space_settings settings)
{
    struct op op = {.kind = OP_SPACE_PUT, .ns = slice_text(ns), .space.settings = settings};
    enum status status = net_do(net, 0, &op)->status;

    net_run(net, 200);
    return status;
}

static struct space_settings shown(struct net *net, const char *ns)
{
    struct space_settings settings;

    node_space_settings(net->peers[1].node, slice_text(ns), &settings);
    return settings;
}

static struct place_owners owners_of(struct node *node, const char *ns, const char *key)
{
    struct place_owners owners = place_owners(
        node->place,
        place_partition(node->place, node_key_prefix(node, slice_text(ns), slice_text(key))));

    return owners;
}

/* A cluster that could split has 64 partitions, and so four groups. */
static struct net *formed_with_groups(unsigned count)
{
    net_cell_max = 100;
    return net_formed(count, 3);
}

TEST(test_keys_and_log_share_their_owners)
{
    struct net *net = formed_with_groups(5);
    struct node *node = net->peers[2].node;
    struct place_owners log, owners;
    uint32_t first, count, seen = 0;
    char key[16];

    assert_int_equal(set(net, "n", TOGETHER), STATUS_OK);
    assert_true(node_is_together(node, slice_text("n")) && node_is_ordered(node, slice_text("n")));
    assert_true(node_is_ordered(node, slice_text(LOG_NAMESPACE)));
    assert_false(node_is_together(node, slice_text(LOG_NAMESPACE)));
    node_space_partitions(node, slice_text("n"), &first, &count);
    log = owners_of(node, LOG_NAMESPACE, "n");
    assert_int_equal(log.count, 3);
    net_fill(net, 5, 24);
    for (unsigned i = 0; i < 24; i++) {
        uint32_t partition;

        (void)snprintf(key, sizeof(key), "k%u", i);
        partition =
            place_partition(node->place, node_key_prefix(node, slice_text("n"), slice_text(key)));
        assert_in_range(partition, first, first + count - 1);
        seen |= 1u << (partition - first);
        owners = owners_of(node, "n", key);
        assert_memory_equal(&owners, &log, sizeof(log));
        assert_int_equal(net_value(net, i % 5, key)->status, STATUS_OK);
    }
    assert_true(count == 2 && seen == 3);
    assert_int_equal(set(net, "n", SPREAD), STATUS_CONFLICT);
    net_kill(net, 1);
    net_boot(net, 1);
    net_run(net, 100);
    assert_int_equal(shown(net, "n").placement, PLACEMENT_TOGETHER);
    net_delete(net);
    net_cell_max = 0;
}

TEST(test_the_log_keeps_its_owners_without_a_namespace)
{
    struct net *net = net_formed(4, 3);
    struct place_owners before, after;

    assert_int_equal(set(net, "n", TOGETHER), STATUS_OK);
    before = owners_of(net->peers[1].node, LOG_NAMESPACE, "n");
    assert_int_equal(
        net_do(net, 0, &(struct op){.kind = OP_SPACE_DELETE, .ns = slice_text("n")})->status,
        STATUS_OK);
    net_run(net, 200);
    assert_int_equal(shown(net, "n").placement, PLACEMENT_SPREAD);
    assert_false(place_spaces_has_together(net->peers[1].node->spaces));
    after = owners_of(net->peers[1].node, LOG_NAMESPACE, "n");
    assert_memory_equal(&before, &after, sizeof(after));
    net_delete(net);
}

TEST(test_only_a_default_placement_yields_to_another_conflict)
{
    struct net *net = net_formed(3, 3);

    assert_int_equal(set(net, "n", TOGETHER), STATUS_OK);
    assert_int_equal(set(net, "n", LWW), STATUS_ONE_ORDER);
    assert_int_equal(set(net, "a", PREFERRED), STATUS_OK);
    assert_int_equal(set(net, "a", REPLICAS(3)), STATUS_OK);
    assert_int_equal(shown(net, "a").placement, PLACEMENT_PREFERRED);
    assert_int_equal(set(net, "n", REPLICAS(2)), STATUS_MISMATCH);
    assert_int_equal(set(net, "a", LWW), STATUS_OK);
    assert_int_equal(shown(net, "a").placement, PLACEMENT_SPREAD);
    assert_int_equal(shown(net, "a").conflict, CONFLICT_LWW);
    assert_int_equal(set(net, "b", PREFERRED), STATUS_OK);
    assert_int_equal(set(net, "b", REPLICAS(1)), STATUS_MISMATCH);
    assert_int_equal(shown(net, "b").placement, PLACEMENT_PREFERRED);
    net_delete(net);
}

TEST(test_a_namespace_keeps_its_replicas_in_either_placement)
{
    struct net *net = net_formed(4, 3);

    assert_int_equal(set(net, "n", REPLICAS(2)), STATUS_OK);
    assert_int_equal(set(net, "n", TOGETHER), STATUS_OK);
    net_run(net, 20000);
    assert_int_equal(shown(net, "n").replicas, 2);
    assert_int_equal(owners_of(net->peers[1].node, LOG_NAMESPACE, "n").count, 2);
    assert_int_equal(shown(net, "other").replicas, 3);
    assert_int_equal(set(net, "n", SPREAD), STATUS_OK);
    assert_int_equal(node_class(net->peers[1].node, slice_text("n")), 2);
    assert_int_equal(shown(net, "n").conflict, CONFLICT_STRONG);
    net_delete(net);
}

TEST(test_together_inherits_the_default_replicas_unless_it_sets_them)
{
    struct net *net = net_formed(4, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("_default"),
                    .space = {.is_forced = true, .settings = REPLICAS(4)}};

    assert_int_equal(set(net, "n", TOGETHER), STATUS_OK);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    net_run(net, 20000);
    assert_int_equal(shown(net, "n").replicas, 4);
    assert_int_equal(set(net, "n", REPLICAS(1)), STATUS_OK);
    net_run(net, 20000);
    assert_int_equal(shown(net, "n").replicas, 1);
    assert_int_equal(set(net, "a", TOGETHER), STATUS_MISMATCH);
    assert_int_equal(set(net, "a", PREFERRED), STATUS_OK);
    assert_int_equal(shown(net, "a").replicas, 4);
    assert_int_equal(set(net, "n", SPREAD), STATUS_OK);
    assert_int_equal(set(net, "b", TOGETHER), STATUS_OK);
    net_run(net, 20000);
    assert_int_equal(shown(net, "n").replicas, 1);
    assert_int_equal(shown(net, "b").replicas, 4);
    net_delete(net);
}

TEST(test_together_namespaces_keep_a_confirmed_factor_when_one_leaves)
{
    struct net *net = net_formed(4, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("n"),
                    .space = {.is_forced = true, .settings = REPLICAS(4)}};

    assert_int_equal(set(net, "n", TOGETHER), STATUS_OK);
    assert_int_equal(set(net, "other", PREFERRED), STATUS_OK);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    net_run(net, 10000);
    assert_int_equal(set(net, "new", TOGETHER), STATUS_OK);
    assert_int_equal(shown(net, "new").replicas, 4);
    assert_int_equal(set(net, "n", SPREAD), STATUS_OK);
    net_run(net, 10000);
    assert_int_equal(shown(net, "other").replicas, 4);
    assert_int_equal(shown(net, "other").placement, PLACEMENT_PREFERRED);
    assert_int_equal(set(net, "n", TOGETHER), STATUS_OK);
    net_delete(net);
}

TEST(test_together_is_the_default_if_the_settings_prefer_it)
{
    struct net *net = net_formed(3, 3);

    assert_int_equal(set(net, "a", PREFERRED), STATUS_OK);
    assert_int_equal(shown(net, "a").placement, PLACEMENT_SPREAD);
    assert_int_equal(shown(net, "a").conflict, CONFLICT_STRONG);
    net->peers[0].node->config.defaults.placement = PLACEMENT_PREFERRED;
    assert_int_equal(set(net, "b", PREFERRED), STATUS_OK);
    assert_int_equal(shown(net, "b").placement, PLACEMENT_PREFERRED);
    net_delete(net);
}
