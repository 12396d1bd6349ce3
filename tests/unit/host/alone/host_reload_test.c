/* host_reload_test.c: what is read again is taken over, waits, or changes nothing. */
#include "host_reload.h"
#include "host_world.h"

static char path[SCRATCH_SIZE + 16], why[EDGE_WHY_SIZE];

static bool reload(const char *text)
{
    static char *arguments[] = {"gossamerd", "--config", path, NULL};
    FILE *file;

    snprintf(path, sizeof path, "%s/g.yaml", world_scratch);
    file = fopen(path, "we");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
    world_config->argc = 3;
    world_config->argv = arguments;
    return host_reload(&world, NULL, NULL, why);
}

static enum edge_change change(enum host_setting_id id)
{
    return world.settings[id].change;
}

TEST_WITH(test_a_file_is_read_again, world_open, world_close)
{
    assert_true(reload("sync: {rate_max: 1MiB/s}\nnode: {zone: b}\n"));
    assert_int_equal(change(SETTING_SYNC_RATE_MAX), CHANGE_APPLIED);
    assert_int_equal(change(SETTING_NODE_ZONE), CHANGE_WAITS);
    assert_int_equal(change(SETTING_LOG_LEVEL), CHANGE_NONE);
    assert_int_equal(world_told.sync_rate, 1 << 20);
    assert_string_equal(world.settings[SETTING_SYNC_RATE_MAX].from, path);
    assert_string_equal(host_config_text(world_config, SETTING_NODE_ZONE), "default");
    assert_true(reload(""));
    assert_int_equal(change(SETTING_SYNC_RATE_MAX), CHANGE_APPLIED);
    assert_int_equal(change(SETTING_NODE_ZONE), CHANGE_NONE);
    assert_int_equal(world_told.sync_rate, 16 << 20);
}

/* What the birth of the cluster has fixed waits for no start. */
TEST_WITH(test_what_is_born_stays, world_open, world_close)
{
    assert_true(reload("defaults: {ttl: 1h}\ncluster: {partitions: 1024}\nnode: {zone: b}\n"));
    assert_int_equal(change(SETTING_DEFAULTS_TTL), CHANGE_NONE);
    assert_int_equal(change(SETTING_CLUSTER_PARTITIONS), CHANGE_NONE);
    assert_int_equal(change(SETTING_NODE_ZONE), CHANGE_WAITS);
}

TEST_WITH(test_a_mistake_changes_nothing, world_open, world_close)
{
    assert_true(reload("sync: {rate_max: 1MiB/s}\n"));
    assert_false(reload("sync: {rate_max: 2MiB/s}\nlog: {lefel: warn}\n"));
    assert_non_null(strstr(why, "g.yaml:2:7: error: unknown key \"lefel\""));
    assert_null(strchr(why, '\n'));
    assert_int_equal(world_told.sync_rate, 1 << 20);
}

TEST_WITH(test_one_setting, world_open, world_close)
{
    assert_true(host_reload(&world, "log.level", "trace", why));
    assert_int_equal(world.log.level, LEVEL_TRACE);
    assert_int_equal(change(SETTING_LOG_LEVEL), CHANGE_APPLIED);
    assert_false(host_reload(&world, "log.level", "loud", why));
    assert_int_equal(world.log.level, LEVEL_TRACE);
    assert_true(host_reload(&world, "log.level", "error", why));
}
