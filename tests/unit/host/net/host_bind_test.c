#include "test.h"
#include "net/host_bind.h"
#include "scratch.h"
#include "config/host_yaml.h"

static const char *cert = "", *redis = "", *dns = "", *domain = "consul", *redis_tls = "false";

static int check(const char *listen, const char *hosts, bool is_plain, bool has_token)
{
    struct host_config *config = host_config_new();
    struct host_log log;
    FILE *nowhere = fopen("/dev/null", "w");
    int status;

    host_log_init(&log, nowhere, LEVEL_ERROR, HOST_LOG_LOGFMT);
    host_config_set(config, SETTING_HTTP_LISTEN, listen, "test");
    host_config_set(config, SETTING_RESP_LISTEN, redis, "test");
    host_config_set(config, SETTING_RESP_TLS, redis_tls, "test");
    host_config_set(config, SETTING_DNS_LISTEN, dns, "test");
    host_config_set(config, SETTING_DNS_DOMAIN, domain, "test");
    host_config_set(config, SETTING_HTTP_HOSTS, hosts, "test");
    host_config_set(config, SETTING_HTTP_ALLOW_PLAINTEXT, is_plain ? "true" : "false", "test");
    host_config_set(config, SETTING_HTTP_TLS_CERT_FILE, cert, "test");
    status = host_bind_check(config, has_token, &log);
    fclose(nowhere);
    host_config_delete(config);
    return status;
}

TEST(test_safety)
{
    assert_int_equal(check("127.0.0.1:1,[::1]:2,unix:/tmp/x", "", false, false), HOST_EXIT_OK);
    assert_int_equal(check("127.0.0.1:1,0.0.0.0:2", "", true, false), HOST_EXIT_CONFIG);
    assert_int_equal(check("[::]:2", "", false, true), HOST_EXIT_CONFIG);
    assert_int_equal(check("10.0.0.1:2", "", true, true), HOST_EXIT_OK);
    cert = "/etc/x.crt"; /* with TLS nothing else has to be allowed, but a token is needed still */
    assert_int_equal(check("[::]:2", "", false, true), HOST_EXIT_OK);
    assert_int_equal(check("[::]:2", "", false, false), HOST_EXIT_CONFIG);
    cert = "";
    assert_int_equal(check("127.0.0.1:1", "*", false, false), HOST_EXIT_CONFIG);
    assert_int_equal(check("127.0.0.1:1", "*", false, true), HOST_EXIT_OK);
}

/* Beyond loopback, the Redis listener needs resp.tls or permission for plaintext. */
TEST(test_safety_of_redis_clients)
{
    static const struct {
        const char *listen;
        bool is_plain, has_token;
        int exit;
    } rows[] = {{"127.0.0.1:1,unix:/tmp/x", false, false, HOST_EXIT_OK},
                {"0.0.0.0:1", true, false, HOST_EXIT_CONFIG},
                {"0.0.0.0:1", false, true, HOST_EXIT_CONFIG},
                {"0.0.0.0:1", true, true, HOST_EXIT_OK}};

    cert = "/etc/x.crt";
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        redis = rows[i].listen;
        assert_int_equal(check("127.0.0.1:1", "", rows[i].is_plain, rows[i].has_token),
                         rows[i].exit);
    }
    redis_tls = "true";
    assert_int_equal(check("127.0.0.1:1", "", false, true), HOST_EXIT_OK);
    cert = redis = "";
    assert_int_equal(check("127.0.0.1:1", "", true, true), HOST_EXIT_CONFIG);
    redis_tls = "false";
}

TEST(test_pairs_and_failures)
{
    struct host_config *config = host_config_new();
    struct host_sockets first, second;
    struct host_log log;
    FILE *nowhere = fopen("/dev/null", "w");
    char text[128];

    host_log_init(&log, nowhere, LEVEL_ERROR, HOST_LOG_LOGFMT);
    host_config_set(config, SETTING_MESH_LISTEN, "127.0.0.1:0", "test");
    host_config_set(config, SETTING_HTTP_LISTEN, "127.0.0.1:0", "test");
    host_config_set(config, SETTING_DNS_LISTEN, "127.0.0.1:0", "test");
    assert_int_equal(host_bind(&first, config, &log), HOST_EXIT_OK);
    assert_true(first.mesh[0].port != 0 && first.http_at[0].address.port != 0);
    assert_true(first.dns_count == 1 && first.dns[0].port != 0);
    assert_int_equal(first.advertised_count, 1);
    assert_int_equal(first.advertised[0].port, first.mesh[0].port);
    assert_memory_equal(host_bind_text(&first.http_at[0], "https", text), "https://127.0.0.1:", 18);
    host_config_set(config, SETTING_HTTP_LISTEN,
                    host_bind_text(&first.http_at[0], "http", text) + 7,
                    "test"); /* without http:// */
    assert_int_equal(host_bind(&second, config, &log), HOST_EXIT_BIND);
    assert_int_equal(second.mesh_count, 0); /* nothing is left open */
    host_config_set(config, SETTING_HTTP_LISTEN, "127.0.0.1:0", "test");
    host_config_set(config, SETTING_MESH_ADVERTISE, "0.0.0.0:1", "test");
    assert_int_equal(host_bind(&second, config, &log), HOST_EXIT_CONFIG);
    host_config_set(config, SETTING_MESH_LISTEN, "unix:/tmp/x", "test");
    assert_int_equal(host_bind(&second, config, &log), HOST_EXIT_CONFIG);
    host_bind_close(&first);
    fclose(nowhere);
    host_config_delete(config);
}

TEST(test_dns_has_ip_addresses_and_a_domain)
{
    static const struct {
        const char *listen, *domain;
        int exit;
    } rows[] = {{"0.0.0.0:8600,[::1]:8600", "svc.example.net", HOST_EXIT_OK},
                {"unix:/tmp/x", "consul", HOST_EXIT_CONFIG},
                {"127.0.0.1:8600", "a..b", HOST_EXIT_CONFIG}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        dns = rows[i].listen;
        domain = rows[i].domain;
        assert_int_equal(check("127.0.0.1:1", "", false, false), rows[i].exit);
    }
    dns = "";
    domain = "consul";
}

TEST(test_the_admin_socket_stays_when_http_listen_is_set)
{
    struct host_config *config = host_config_new();
    char scratch[SCRATCH_SIZE], named[SCRATCH_SIZE + 32];
    const char *path = named + strlen("unix:");
    const char *const lists[] = {"127.0.0.1:0,127.0.0.1:0,127.0.0.1:0,127.0.0.1:0", named};
    struct host_sockets sockets;
    struct host_log log;

    scratch_make(scratch);
    snprintf(named, sizeof named, "unix:%s/api.sock", scratch);
    host_log_init(&log, stderr, LEVEL_ERROR, HOST_LOG_LOGFMT);
    host_config_set(config, SETTING_MESH_LISTEN, "127.0.0.1:0", "test");
    for (unsigned i = 0; i < 2; i++) {
        host_config_set(config, SETTING_HTTP_LISTEN, lists[i], "test");
        assert_int_equal(host_bind_with(&sockets, config, path, &log), HOST_EXIT_OK);
        assert_int_equal(sockets.http_count, i == 0 ? 5 : 1);
        assert_string_equal(sockets.http_at[sockets.http_count - 1].path, path);
        host_bind_close(&sockets);
    }
    scratch_remove(scratch);
    host_config_delete(config);
}
