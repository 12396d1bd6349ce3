/* What a start refuses, `config check` refuses, with the same status and before anything is made.
 */
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "host_setup.h"
#include "scratch.h"
#include "config/host_yaml.h"
#include "launch/host_setup_check.h"

static char scratch[SCRATCH_SIZE], data[SCRATCH_SIZE + 8], token[SCRATCH_SIZE + 8];

static void write_token(const char *text, mode_t mode)
{
    FILE *file = fopen(token, "w");

    assert_non_null(file);
    fputs(text, file);
    fclose(file);
    assert_int_equal(chmod(token, mode), 0);
}

/* Checks flags as on the command line; `said` gets the lines. */
static int check(char *const *flags, char said[2048])
{
    struct host_config *config = host_config_new();
    struct host_log log;
    FILE *out = tmpfile();
    int exit;

    assert_non_null(out);
    host_log_init(&log, out, LEVEL_WARN, HOST_LOG_HUMAN);
    host_config_set(config, SETTING_STORAGE_DIR, data, "test");
    host_config_set(config, SETTING_MESH_LISTEN, "127.0.0.1:7440", "test");
    for (; *flags; flags += 2)
        host_config_set(config, host_setting_find(flags[0]), flags[1], "test");
    assert_string_equal(host_problems_text(&config->problems), "");
    exit = host_setup_check(config, &log, false);
    rewind(out);
    said[fread(said, 1, 2047, out)] = 0;
    fclose(out);
    host_config_delete(config);
    return exit;
}

#define expect(exit, text, ...)                                                                    \
    do {                                                                                           \
        char said[2048];                                                                           \
                                                                                                   \
        assert_int_equal(check((char *const[]){__VA_ARGS__, NULL}, said), exit);                   \
        if ((text)[0] == 0)                                                                        \
            assert_string_equal(said, "");                                                         \
        else                                                                                       \
            assert_non_null(strstr(said, text));                                                   \
    } while (0)

TEST(test_what_a_start_refuses)
{
    expect(HOST_EXIT_OK, "", "node.name", "n1");
    expect(HOST_EXIT_CONFIG, "without a token", "http.listen", "0.0.0.0:1");
    expect(HOST_EXIT_CONFIG, "/t does not exist", "http.admin_token_file", token);
    write_token("0123456789abcdef0123456789abcdef", 0644);
    expect(HOST_EXIT_PERMISSION, "other users can access it", "http.admin_token_file", token);
    assert_int_equal(chmod(token, 0600), 0);
    expect(HOST_EXIT_OK, "", "http.admin_token_file", token);
    expect(HOST_EXIT_CONFIG, "without TLS", "http.admin_token_file", token, "http.listen",
           "0.0.0.0:1");
    expect(HOST_EXIT_CONFIG, "https URL", "acme.directory", "http://ca.example/");
    expect(HOST_EXIT_CONFIG, "set together", "acme.eab_id", "x");
    expect(HOST_EXIT_CONFIG, "cannot read /none: No such file", "acme.ca_file", "/none");
    expect(HOST_EXIT_CONFIG, "holds no certificate", "acme.ca_file", token);
    expect(HOST_EXIT_CONFIG, "cert_file and key_file", "http.tls.cert_file", token);
    expect(HOST_EXIT_CONFIG, "/none does not exist", "mesh.secret_file", "/none");
    expect(HOST_EXIT_CONFIG, "proxy.log: cannot write /none/a: No such file", "proxy.log",
           "/none/a");
    expect(HOST_EXIT_CONFIG, "Is a directory", "proxy.log", scratch);
    expect(HOST_EXIT_OK, "", "proxy.log", data);
    expect(HOST_EXIT_CONFIG, "keygen FILE", "mesh.secret_file", "/none");
    expect(HOST_EXIT_CONFIG, "Copy it from a peer", "mesh.secret_file", "/none", "mesh.seeds",
           "n1");
    expect(HOST_EXIT_CONFIG, "seeds but no cluster key", "mesh.seeds", "10.0.0.1");
    expect(HOST_EXIT_CONFIG, "mesh.advertise", "mesh.advertise", "0.0.0.0:1");
    expect(HOST_EXIT_BIND, "cannot listen on 192.0.2.1:1", "http.listen", "192.0.2.1:1",
           "http.admin_token_file", token, "http.allow_plaintext", "true");
    expect(HOST_EXIT_BIND, "http.listen: cannot listen on 127.0.0.1:7480", "http.listen",
           "127.0.0.1:7480,127.0.0.1:7480");
    expect(HOST_EXIT_BIND, "resp.listen: cannot listen on 127.0.0.1:7480", "http.listen",
           "127.0.0.1:7480", "resp.listen", "127.0.0.1:7480");
    expect(HOST_EXIT_BIND, "consul.listen: cannot listen on 127.0.0.1:7480", "http.listen",
           "127.0.0.1:7480", "consul.listen", "127.0.0.1:7480");
    expect(HOST_EXIT_CONFIG, "http.listen: cannot add 127.0.0.1:5", "http.listen",
           "127.0.0.1:1,127.0.0.1:2,127.0.0.1:3,127.0.0.1:4,127.0.0.1:5");
    expect(HOST_EXIT_OK, "", "http.listen", "127.0.0.1:7480,127.0.0.2:7480,[::1]:7480");
    expect(HOST_EXIT_CONFIG, "for 3 peers: the peers need", "node.peers", "3", "mesh.listen",
           "127.0.0.1:65535");
    expect(HOST_EXIT_FAILURE, "storage.dir", "storage.dir", token);
    assert_int_not_equal(access(data, F_OK), 0); /* nothing was made */
    assert_int_equal(unlink(token), 0);
}

/* All of it is said in one run. */
TEST(test_memory_settings_without_effect_cause_warnings)
{
    expect(HOST_EXIT_OK, "", "storage.memory", "256Mi", "storage.cache", "64MiB");
    expect(HOST_EXIT_OK, "its limit is", "storage.memory", "1GiB", "storage.engine", "memory");
    expect(HOST_EXIT_OK, "its budget is", "storage.memory_max", "1GiB");
    expect(HOST_EXIT_OK, "more than this machine", "storage.memory", "16384GiB");
    expect(HOST_EXIT_OK, "overrides it", "storage.memory", "256MiB", "storage.cache", "1GiB");
}

TEST(test_everything_at_once)
{
    expect(HOST_EXIT_CONFIG, "without a token", "http.listen", "0.0.0.0:1", "mesh.secret_file",
           "/none");
    expect(HOST_EXIT_CONFIG, "/none does not exist", "http.listen", "0.0.0.0:1", "mesh.secret_file",
           "/none");
}

TEST(test_files_of_services)
{
    char directory[SCRATCH_SIZE + 8], path[SCRATCH_SIZE + 24];
    FILE *file;

    (void)snprintf(directory, sizeof directory, "%s/s", scratch);
    expect(HOST_EXIT_CONFIG, "No such file or directory", "services.dir", directory);
    assert_int_equal(mkdir(directory, 0700), 0);
    (void)snprintf(path, sizeof path, "%s/web.yaml", directory);
    file = fopen(path, "we");
    assert_non_null(file);
    fputs("name: web\nport: [\n", file);
    fclose(file);
    expect(HOST_EXIT_CONFIG, "web.yaml: line 3, column 1: ", "services.dir", directory);
    assert_int_equal(unlink(path), 0);
    expect(HOST_EXIT_OK, "", "services.dir", directory);
    assert_int_equal(rmdir(directory), 0);
}

TEST(test_data_that_is_there)
{
    struct host_directory directory;
    char detail[HOST_DETAIL_SIZE], path[HOST_PATH_SIZE];

    assert_int_equal(host_directory_open(&directory, data, detail), STATUS_OK);
    host_directory_close(&directory);
    expect(HOST_EXIT_OK, "", "node.name", "n1");
    expect(HOST_EXIT_CONFIG, "contains the data of a single peer", "node.peers", "2");
    assert_non_null(host_file_path(path, data, "identity.key"));
    assert_int_equal(truncate(path, 3), 0);
    expect(HOST_EXIT_DATA, "is damaged", "node.name", "n1");
    assert_int_equal(unlink(path), 0);
    expect(HOST_EXIT_DATA, "is missing from a data directory that has been used", "node.name",
           "n1");
}

FIXTURE(open_scratch)
{
    scratch_make(scratch);
    (void)snprintf(data, sizeof data, "%s/data", scratch);
    (void)snprintf(token, sizeof token, "%s/t", scratch);
    return 0;
}

FIXTURE(close_scratch)
{
    scratch_remove(scratch);
    return 0;
}

TEST_FILE(open_scratch, close_scratch);
