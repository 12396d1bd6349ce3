/* host_peers_test.c: one configuration becomes those of several peers. */
#include <unistd.h>

#include "test.h"
#include "storage/host_identity.h"
#include "launch/host_peers.h"
#include "scratch.h"
#include "config/host_yaml.h"

static struct host_config *config;
static char directory[SCRATCH_SIZE];

FIXTURE(setup)
{
    scratch_make(directory);
    config = host_config_new();
    host_config_set(config, SETTING_STORAGE_DIR, directory, "test");
    host_config_set(config, SETTING_NODE_NAME, "box", "test");
    host_config_set(config, SETTING_NODE_HOST, "rack1", "test");
    host_config_set(config, SETTING_MESH_LISTEN, "127.0.0.1:7440", "test");
    return 0;
}

FIXTURE(teardown)
{
    host_config_delete(config);
    scratch_remove(directory);
    return 0;
}

/* A setting with DIR in the place of the directory. */
static void shorten(char text[256], const char *item)
{
    const char *at = strstr(item, directory);

    snprintf(text, 256, "%.*s%s%s", at ? (int)(at - item) : (int)strlen(item), item,
             at ? "DIR" : "", at ? at + strlen(directory) : "");
}

/* Peer `number` of `size` is told these settings, `expected` a list of "key=value". */
static void expect_flags(unsigned number, unsigned size, const char *const *expected)
{
    const struct host_peers_member place = {number, size, true};
    struct host_flags flags;

    host_peers_flags(config, &place, &flags);
    for (unsigned i = 0; expected[i]; i++) {
        bool is_there = false;
        char text[256];

        for (unsigned j = 0; j < flags.count; j += 2) {
            assert_string_equal(flags.items[j], "--set");
            shorten(text, flags.items[j + 1]);
            is_there |= strcmp(text, expected[i]) == 0;
        }
        if (!is_there)
            fail_msg("%s is missing", expected[i]);
    }
    host_peers_drop(&flags);
}

TEST_ANEW(test_each_has_its_own)
{
    static const char *const first[] = {"node.peers=1",
                                        "http.shares_port=true",
                                        "node.name=box-1",
                                        "node.host=rack1",
                                        "storage.dir=DIR/peer-1",
                                        "mesh.listen=127.0.0.1:7440",
                                        "mesh.seeds=127.0.0.1:7441,127.0.0.1:7442",
                                        NULL};
    static const char *const last[] = {"node.name=box-3",
                                       "node.host=rack1",
                                       "storage.dir=DIR/peer-3",
                                       "mesh.listen=127.0.0.1:7442",
                                       "mesh.seeds=127.0.0.1:7440,127.0.0.1:7441",
                                       "mesh.secret_file=DIR/peer-1/cluster.key",
                                       "services.home=box-1",
                                       "consul.listen=",
                                       NULL};

    expect_flags(1, 3, first);
    expect_flags(3, 3, last);
}

TEST_ANEW(test_seeds_and_addresses)
{
    static const char *const second[] = {"mesh.seeds=far:7440,127.0.0.1:7440",
                                         "mesh.advertise=10.0.0.1:9001", NULL};

    host_config_set(config, SETTING_MESH_SEEDS, "far:7440", "test");
    host_config_set(config, SETTING_MESH_ADVERTISE, "10.0.0.1:9000", "test");
    expect_flags(2, 2, second);
}

/* Two that found a cluster part for good, so at first only peer 1 may, alone. */
TEST_ANEW(test_the_first_does_not_wait_for_the_others)
{
    struct host_peers_member place = {1, 3, false};
    char detail[HOST_DETAIL_SIZE], second[SCRATCH_SIZE + 8];
    struct host_directory used;
    struct host_flags flags;

    host_peers_flags(config, &place, &flags);
    for (unsigned i = 1; i < flags.count; i += 2)
        assert_null(strstr(flags.items[i], "mesh.seeds"));
    host_peers_drop(&flags);
    assert_false(host_peers_is_ready(config, 1));
    assert_false(host_peers_has_formed(config));
    snprintf(second, sizeof second, "%s/peer-2", directory);
    assert_int_equal(host_directory_open(&used, second, detail), STATUS_OK);
    host_directory_close(&used);
    assert_true(host_peers_has_formed(config));
    host_config_set(config, SETTING_STORAGE_ENGINE, "memory", "test"); /* it remembers nothing */
    assert_false(host_peers_has_formed(config));
}

TEST_ANEW(test_the_key_is_made_once)
{
    FILE *nowhere = fopen("/dev/null", "w");
    char other[SCRATCH_SIZE + 8], key[SCRATCH_SIZE + 32];
    struct host_log log;

    snprintf(other, sizeof other, "%s/other", directory);
    snprintf(key, sizeof key, "%s/peer-1/cluster.key", directory);
    host_log_init(&log, nowhere, LEVEL_ERROR, HOST_LOG_LOGFMT);
    assert_int_equal(host_peers_key(config, &log), HOST_EXIT_OK);
    assert_int_equal(access(key, F_OK), 0);
    assert_int_equal(host_peers_key(config, &log), HOST_EXIT_OK);
    host_config_set(config, SETTING_MESH_SEEDS, "far:7440", "test");
    host_config_set(config, SETTING_STORAGE_DIR, other, "test"); /* seeds, and no key for them */
    assert_int_equal(host_peers_key(config, &log), HOST_EXIT_CONFIG);
    fclose(nowhere);
}

TEST_ANEW(test_sizes_and_ports)
{
    FILE *nowhere = fopen("/dev/null", "w");
    struct host_log log;

    host_log_init(&log, nowhere, LEVEL_ERROR, HOST_LOG_LOGFMT);
    assert_int_equal(host_peers_size(config), 1);
    host_config_set(config, SETTING_NODE_PEERS, "32", "test");
    assert_int_equal(host_peers_size(config), 32);
    host_config_set(config, SETTING_NODE_PEERS, "auto", "test");
    assert_in_range(host_peers_size(config), 1, 32);
    assert_int_equal(host_peers_check(config, &log), HOST_EXIT_OK);
    host_config_set(config, SETTING_HTTP_LISTEN, "unix:/tmp/x,127.0.0.1:0", "test");
    assert_int_equal(host_peers_check(config, &log), HOST_EXIT_CONFIG);
    host_config_set(config, SETTING_HTTP_LISTEN, "unix:/tmp/x,127.0.0.1:1", "test");
    assert_int_equal(host_peers_check(config, &log), HOST_EXIT_OK);
    host_config_set(config, SETTING_MESH_LISTEN, "unix:/tmp/x", "test");
    assert_int_equal(host_peers_check(config, &log), HOST_EXIT_CONFIG);
    host_config_set(config, SETTING_MESH_LISTEN, "127.0.0.1:65504", "test");
    assert_int_equal(host_peers_check(config, &log), HOST_EXIT_OK);
    host_config_set(config, SETTING_NODE_PEERS, "32", "test");
    assert_int_equal(host_peers_check(config, &log), HOST_EXIT_OK);
    host_config_set(config, SETTING_MESH_LISTEN, "127.0.0.1:65505", "test");
    assert_int_equal(host_peers_check(config, &log), HOST_EXIT_CONFIG);
    fclose(nowhere);
}

TEST_ANEW(test_peers_share_the_memory_budget)
{
    static const char *const third[] = {"storage.memory=1048576KiB", NULL};
    FILE *nowhere = fopen("/dev/null", "we");
    struct host_log log;

    host_log_init(&log, nowhere, LEVEL_ERROR, HOST_LOG_LOGFMT);
    assert_true(host_config_memory(config, 32) >= 192u << 20);
    host_config_set(config, SETTING_STORAGE_MEMORY, "3GiB", "test");
    expect_flags(2, 3, third);
    host_config_set(config, SETTING_NODE_PEERS, "24", "test");
    assert_int_equal(host_peers_check(config, &log), HOST_EXIT_OK);
    host_config_set(config, SETTING_NODE_PEERS, "25", "test");
    assert_int_equal(host_peers_check(config, &log), HOST_EXIT_CONFIG);
    fclose(nowhere);
}

/* Whoever starts with another number of peers by mistake must not find an empty store. */
TEST_ANEW(test_data_of_one_and_of_several)
{
    FILE *nowhere = fopen("/dev/null", "w");
    char detail[HOST_DETAIL_SIZE], first[SCRATCH_SIZE + 8];
    struct host_directory used;
    struct host_log log;

    snprintf(first, sizeof first, "%s/peer-1", directory);
    host_log_init(&log, nowhere, LEVEL_ERROR, HOST_LOG_LOGFMT);
    assert_int_equal(host_peers_check_data(config, &log), HOST_EXIT_OK);
    assert_int_equal(host_directory_open(&used, first, detail), STATUS_OK);
    host_directory_close(&used);
    assert_int_equal(host_peers_check_data(config, &log), HOST_EXIT_CONFIG);
    host_config_set(config, SETTING_NODE_PEERS, "auto", "test");
    assert_int_equal(host_peers_check_data(config, &log), HOST_EXIT_OK);
    host_config_set(config, SETTING_STORAGE_DIR, first, "test");
    assert_int_equal(host_peers_check_data(config, &log), HOST_EXIT_CONFIG);
    host_config_set(config, SETTING_NODE_PEERS, "1", "test");
    assert_int_equal(host_peers_check_data(config, &log), HOST_EXIT_OK);
    fclose(nowhere);
}
