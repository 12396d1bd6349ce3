#include <sys/stat.h>

#include "cert.h"
#include "os/host_entropy.h"
#include "storage/host_keyring.h"
#include "net/host_tls.h"
#include "host_world.h"

static int token_of(const char *text, mode_t mode, char *token)
{
    char path[SCRATCH_SIZE + 8];
    FILE *file;

    snprintf(path, sizeof path, "%s/t", world_scratch);
    file = fopen(path, "w");
    fputs(text, file);
    fclose(file);
    chmod(path, mode);
    host_config_set(world_config, SETTING_HTTP_ADMIN_TOKEN_FILE, path, "test");
    return host_setup_token(world_config, token, &world.log);
}

TEST_WITH(test_token, world_open, world_close)
{
    static const char good[] = "0123456789abcdef0123456789abcdef\n";
    char token[HOST_TOKEN_SIZE];

    world.log.out = fopen("/dev/null", "w");
    assert_int_equal(host_setup_token(world_config, token, &world.log), HOST_EXIT_OK);
    assert_string_equal(token, ""); /* none is configured */
    assert_int_equal(token_of(good, 0600, token), HOST_EXIT_OK);
    assert_int_equal(strlen(token), 32);
    assert_int_equal(token_of("\xef\xbb\xbf"
                              "0123456789abcdef0123456789abcdef\r\n",
                              0600, token),
                     HOST_EXIT_OK); /* as Windows saves it */
    assert_int_equal(strlen(token), 32);
    assert_int_equal(token_of(good, 0644, token), HOST_EXIT_PERMISSION);
    assert_int_equal(token_of("short\n", 0600, token), HOST_EXIT_CONFIG);
    assert_int_equal(token_of("0123456789abcdef 0123456789abcdef", 0600, token), HOST_EXIT_CONFIG);
    host_config_set(world_config, SETTING_HTTP_ADMIN_TOKEN_FILE, "/nonexistent/t", "test");
    assert_int_equal(host_setup_token(world_config, token, &world.log), HOST_EXIT_CONFIG);
    fclose(world.log.out);
}

TEST_WITH(test_proxy_certificates, world_open, world_close)
{
    char files[2 * SCRATCH_SIZE + 32];

    host_config_set(world_config, SETTING_PROXY_TLS_LISTEN, "127.0.0.1:0", "test");
    assert_int_equal(host_setup_tls(&world), HOST_EXIT_OK); /* certificates can be added later */
    assert_false(host_tls_has_files(world.certs));
    host_tls_close(world.certs);
    world.certs = NULL;
    cert_make(world_scratch, "a");
    snprintf(files, sizeof files, "%s/a.crt,%s/b.crt", world_scratch, world_scratch);
    host_config_set(world_config, SETTING_PROXY_CERTIFICATES, files, "test");
    assert_int_equal(host_setup_tls(&world), HOST_EXIT_CONFIG); /* the second is missing */
    host_tls_close(world.certs);
    world.certs = NULL;
    cert_make(world_scratch, "b");
    assert_int_equal(host_setup_tls(&world), HOST_EXIT_OK);
    assert_non_null(host_tls_next(world.certs));
    host_tls_close(world.certs);
    world.certs = NULL;
}

TEST_WITH(test_tls, world_open, world_close)
{
    char path[SCRATCH_SIZE + 8];

    world.log.out = fopen("/dev/null", "w");
    cert_make(world_scratch, "x");
    assert_int_equal(host_setup_tls(&world), HOST_EXIT_OK);
    assert_null(world.tls); /* none is configured */
    (void)snprintf(path, sizeof path, "%s/x.crt", world_scratch);
    host_config_set(world_config, SETTING_HTTP_TLS_CERT_FILE, path, "test");
    assert_int_equal(host_setup_tls(&world), HOST_EXIT_CONFIG); /* half a pair */
    (void)snprintf(path, sizeof path, "%s/x.key", world_scratch);
    host_config_set(world_config, SETTING_HTTP_TLS_KEY_FILE, path, "test");
    assert_int_equal(host_setup_tls(&world), HOST_EXIT_OK);
    assert_non_null(world.tls);
    host_tls_close(world.tls);
    world.tls = NULL;
    (void)chmod(path, 0644);
    assert_int_equal(host_setup_tls(&world), HOST_EXIT_PERMISSION);
    fclose(world.log.out);
}

/* Starts with an invite for seeds, spelled by `text`, and `key` in the directory (NULL: none). */
static int keys_by(const char *text, const struct seal_keyring *key)
{
    char detail[HOST_DETAIL_SIZE], path[HOST_PATH_SIZE];
    char *seeds = world.seeds;
    int exit;

    snprintf(world.directory.path, sizeof world.directory.path, "%s", world_scratch);
    snprintf(path, sizeof path, "%s/cluster.key", world_scratch);
    (void)unlink(path);
    if (key)
        assert_int_equal(host_keyring_save(key, world_scratch, detail), STATUS_OK);
    world.seeds = strdup(text);
    exit = host_setup_keys(&world, host_keyring_open);
    if (exit == HOST_EXIT_OK)
        assert_string_equal(world.seeds, "10.0.0.1:7440");
    free(world.seeds);
    world.seeds = seeds;
    (void)unlink(path);
    return exit;
}

TEST_WITH(test_an_invite_stands_in_for_a_key, world_open, world_close)
{
    struct seal_entropy entropy = host_entropy();
    struct seal_ticket made = {.expires = 1, .uses = 1};
    struct seal_keyring before = world.keyring, ring, other;
    char text[SEAL_INVITE_TEXT_MAX] = "";
    struct writer out = writer_over(text, sizeof text - 1);

    world.log.out = fopen("/dev/null", "w");
    seal_keyring_make(&ring, &entropy);
    seal_keyring_make(&other, &entropy);
    assert_int_equal(seal_invite_write(&ring, &made, slice_text("10.0.0.1:7440"), &out), STATUS_OK);
    assert_int_equal(keys_by(text, NULL), HOST_EXIT_OK);
    assert_int_equal(world.keyring.ticket.uses, 1);
    assert_int_equal(keys_by(text, &ring), HOST_EXIT_OK); /* who has the key uses that */
    assert_int_equal(world.keyring.ticket.uses, 0);
    assert_int_equal(keys_by(text, &other), HOST_EXIT_CONFIG);
    text[60] ^= 1;
    assert_int_equal(keys_by(text, &ring), HOST_EXIT_CONFIG);
    world.keyring = before;
    fclose(world.log.out);
}

TEST_WITH(test_names, world_open, world_close)
{
    struct label name, machine;

    host_setup_names(&world, &name, &machine);
    assert_true(name.size > 0 && machine.size > 0); /* there always is one */
    assert_true(name.text[0] >= 'a' && name.text[0] <= 'z');
    host_config_set(world_config, SETTING_NODE_NAME, "n1", "test");
    host_config_set(world_config, SETTING_NODE_HOST, "Rack_7", "test");
    host_setup_names(&world, &name, &machine);
    assert_string_equal(name.text, "n1");
    assert_string_equal(machine.text, "Rack_7");
}

TEST_WITH(test_what_rooms_are_told, world_open, world_close)
{
    struct node_config node;
    struct host_storage_config storage = host_setup_storage(&world);

    assert_true(storage.is_memory);
    assert_true(storage.min_free == 512u << 20);
    host_config_set(world_config, SETTING_CLUSTER_PARTITIONS, "1024", "test");
    host_config_set(world_config, SETTING_MESH_PROFILE, "wan", "test");
    host_config_set(world_config, SETTING_NODE_WEIGHT, "0.25", "test");
    node = host_setup_node(&world, &world_at);
    assert_int_equal(node.partition_bits, 10);
    assert_int_equal(node.profile, PROFILE_WAN);
    assert_int_equal(node.weight, 64);
    assert_int_equal(node.http_port, world_at.http_at[0].address.port);
    assert_int_equal(node.address_count, 1);
}

TEST_WITH(test_directory, world_open, world_close)
{
    char path[HOST_PATH_SIZE];

    host_config_set(world_config, SETTING_STORAGE_DIR, "/some/where", "test");
    host_config_directory(world_config, path);
    assert_string_equal(path, "/some/where");
    host_config_clear(world_config, SETTING_STORAGE_DIR, NULL);
    host_config_directory(world_config, path);
    assert_int_equal(path[0], '/');
}
