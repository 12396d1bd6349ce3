#include "test.h"

#include "net/host_reach.h"
#include "config/host_yaml.h"

TEST(test_only_the_cluster_and_what_is_named)
{
    struct host_config *config = host_config_new();
    struct catalog *catalog = catalog_new();
    const struct address here = {.family = 4, .ip = {127, 0, 0, 1}, .port = 80};
    const struct address peer = {.family = 4, .ip = {10, 0, 0, 1}, .port = 80};
    const struct address other = {.family = 4, .ip = {10, 0, 0, 2}, .port = 80};

    assert_true(catalog_meet(
        catalog, &(struct catalog_peer){.id8 = 1, .address = {4, {10, 0, 0, 1}, 7440}}));
    assert_true(host_may_reach(config, catalog, &here));
    assert_true(host_may_reach(config, catalog, &peer));
    assert_false(host_may_reach(config, catalog, &other));
    host_config_set(config, SETTING_SERVICES_CHECK_NETWORKS, "10.0.0.0/24", "test");
    assert_true(host_may_reach(config, catalog, &other));
    catalog_delete(catalog);
    host_config_delete(config);
}
