#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "config/host_args.h"
#include "scratch.h"
#include "config/host_sources.h"

static char scratch[SCRATCH_SIZE];

static void write_file(const char *name, const char *text)
{
    char path[SCRATCH_SIZE + 64];
    FILE *file;

    snprintf(path, sizeof path, "%s/%s", scratch, name);
    file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

/* Loads with --config, an environment and one more argument; returns the exit status. */
static int load(struct host_config *config, char **environment, char *more)
{
    char path[SCRATCH_SIZE + 64];
    char *argv[] = {"gossamerd", "--config", path, more, NULL};

    snprintf(path, sizeof path, "%s/main.yaml", scratch);
    return host_config_load(config, !more ? 3 : 4, argv, environment);
}

TEST(test_precedence)
{
    char *none[] = {NULL};
    char *some[] = {"GOSSAMER_NODE__ZONE=env", "GOSSAMER_LOG__LEVEL=debug", NULL};
    struct host_config *config = host_config_new();
    char path[SCRATCH_SIZE + 64];

    scratch_make(scratch);
    snprintf(path, sizeof path, "%s/conf.d", scratch);
    mkdir(path, 0700);
    write_file("main.yaml", "node: { name: main, zone: main, host: main }\n");
    write_file("conf.d/20.yaml", "node: { host: twenty, zone: twenty }\n");
    write_file("conf.d/10.yaml", "node: { host: ten }\n");
    write_file("conf.d/30.txt", "not read");
    assert_int_equal(load(config, none, NULL), HOST_RUN);
    assert_string_equal(host_config_text(config, SETTING_NODE_NAME), "main");
    assert_string_equal(host_config_text(config, SETTING_NODE_HOST), "twenty");
    assert_int_equal(load(config, some, "--name=flag"), HOST_RUN);
    assert_string_equal(host_config_text(config, SETTING_NODE_NAME), "flag");
    assert_string_equal(host_config_text(config, SETTING_NODE_ZONE), "env");
    assert_true(host_config_number(config, SETTING_LOG_LEVEL) == 3);
    assert_string_equal(config->values[SETTING_NODE_ZONE].from, "GOSSAMER_NODE__ZONE");
    host_config_delete(config);
    scratch_remove(scratch);
}

TEST(test_environment)
{
    char *variables[] = {"GOSSAMER_STORAGE__REQUIRED=true", "GOSSAMER_NODE__NMAE=x",       "HOME=/",
                         "GOSSAMER_ADDR=http://x",          "GOSSAMER_MESH__SEEDS=[a, b]", NULL};
    struct host_config *config = host_config_new();

    host_environment_apply(config, variables);
    assert_int_equal(config->problems.errors, 0);
    assert_int_equal(config->problems.warnings, 2);
    assert_non_null(strstr(host_problems_text(&config->problems),
                           "GOSSAMER_NODE__NMAE: warning: there is no setting \"node.nmae\" (did "
                           "you mean \"node.name\"?)"));
    assert_int_equal(config->values[SETTING_MESH_SEEDS].count, 2);
    host_config_delete(config);
}

TEST(test_settings_that_contradict_each_other)
{
    char *variables[] = {"GOSSAMER_SERVICES__SCALE_LOW=80", NULL};
    struct host_config *config = host_config_new();

    scratch_make(scratch);
    write_file("main.yaml", "services: { scale_high: 90 }\n");
    assert_int_equal(load(config, variables, NULL), HOST_RUN);
    write_file("main.yaml", "services: { scale_high: 80 }\n");
    assert_int_equal(load(config, variables, NULL), HOST_EXIT_CONFIG);
    assert_non_null(strstr(host_problems_text(&config->problems),
                           "services.scale_low (80) must be below services.scale_high (80)"));
    host_config_delete(config);
    scratch_remove(scratch);
}

/* Every setting may be written with one underscore for two; the proper name has the last word. */
TEST(test_variables_with_one_underscore)
{
    char *variables[] = {"GOSSAMER_NODE__ZONE=proper",
                         "GOSSAMER_NODE_ZONE=near",
                         "GOSSAMER_MESH_SEEDS=a,b",
                         "GOSSAMER_HTTP_TLS_CERT_FILE=/c",
                         "GOSSAMER_HTTP_SERVICE_HOST=10.0.0.1", /* of a container platform */
                         "GOSSAMER_PORT_BASE=1",
                         NULL};
    struct host_config *config = host_config_new();

    host_environment_apply(config, variables);
    assert_string_equal(host_problems_text(&config->problems), "");
    assert_string_equal(host_config_text(config, SETTING_NODE_ZONE), "proper");
    assert_int_equal(config->values[SETTING_MESH_SEEDS].count, 2);
    assert_string_equal(config->values[SETTING_MESH_SEEDS].from, "GOSSAMER_MESH_SEEDS");
    assert_string_equal(host_config_text(config, SETTING_HTTP_TLS_CERT_FILE), "/c");
    host_config_delete(config);
    config = host_config_new();
    for (int i = 0; i < SETTING_COUNT; i++) {
        const char *key = host_setting((enum host_setting_id)i)->key;
        char variable[96] = "GOSSAMER_", *one[] = {variable, NULL};
        size_t size = strlen(variable);

        for (; *key != 0; key++)
            variable[size++] = *key == '.' ? '_' : (char)(*key - (*key >= 'a' ? 32 : 0));
        memcpy(variable + size, "=", 2);
        host_config_clear(config, i, NULL);
        host_environment_apply(config, one);
        assert_non_null(config->values[i].from); /* this one and no other */
    }
    host_config_delete(config);
}

TEST(test_files_that_are_not_read)
{
    char *none[] = {NULL};
    struct host_config *config = host_config_new();
    char path[SCRATCH_SIZE + 64];

    scratch_make(scratch);
    snprintf(path, sizeof path, "%s/conf.d", scratch);
    mkdir(path, 0700);
    write_file("main.yaml", "node: { name: main }\n");
    write_file("conf.d/10.yml", "node: { name: ten }\n");
    assert_int_equal(load(config, none, NULL), HOST_RUN);
    assert_string_equal(host_config_text(config, SETTING_NODE_NAME), "main");
    assert_non_null(strstr(host_problems_text(&config->problems),
                           "10.yml: warning: ignored, because its name does not end"));
    host_config_delete(config);
    scratch_remove(scratch);
}

TEST(test_exit_statuses)
{
    char *none[] = {NULL};
    struct host_config *config = host_config_new();
    char path[SCRATCH_SIZE + 64];
    char *keygen[] = {"gossamerd", "keygen", path, NULL};
    struct stat info;

    scratch_make(scratch);
    assert_int_equal(load(config, none, NULL), HOST_EXIT_CONFIG); /* no such file */
    assert_int_equal(load(config, none, "--wrong"), HOST_EXIT_USAGE);
    snprintf(path, sizeof path, "%s/key", scratch);
    assert_int_equal(host_config_load(config, 3, keygen, none), HOST_EXIT_OK);
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_mode & 0777, 0600);
    assert_int_equal(host_config_load(config, 3, keygen, none), HOST_EXIT_FAILURE); /* never over */
    host_config_delete(config);
    scratch_remove(scratch);
}
