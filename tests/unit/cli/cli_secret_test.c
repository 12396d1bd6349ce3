/* Files and command lines that hold secrets. */
#include "cli_fixture.h"
#include "secret.h"

#define INVITE "gossamer_0123456789-abcdefghijklmnopqrstuvwxyz_ABC"

static mode_t mode_of(const char *path)
{
    struct stat file;

    assert_int_equal(stat(path, &file), 0);
    return file.st_mode & 0777;
}

static void assert_holds(const char *path, const char *expected)
{
    char text[200];

    told_read(fopen(path, "r"), text, sizeof(text));
    assert_string_equal(text, expected);
}

TEST(test_a_redirected_secret_becomes_private)
{
    char path[] = "/tmp/gossamer-secret-XXXXXX";
    int fd = mkstemp(path), output = dup(STDOUT_FILENO), code;
    const char *words[] = {"gossamer", "backups", "keygen", NULL};

    assert_int_equal(fchmod(fd, 0664) + (int)write(fd, "x", 1), 1);
    fflush(stdout);
    dup2(fd, STDOUT_FILENO);
    code = cli_run(3, (char **)(uintptr_t)words);
    dup2(output, STDOUT_FILENO);
    assert_int_equal(code, CLI_DONE);
    assert_int_equal(mode_of(path), 0600);
    assert_int_equal(close(fd) + close(output) + unlink(path), 0);
    assert_int_equal(secret_mode(&(struct stat){.st_gid = getegid(), .st_mode = 0640}), 0600);
    assert_int_equal(secret_mode(&(struct stat){.st_gid = getegid() + 1, .st_mode = 0644}), 0600);
    assert_int_equal(secret_mode(&(struct stat){.st_gid = getegid() + 1, .st_mode = 0640}), 0640);
}

TEST(test_save_never_destroys_a_secret)
{
    char folder[] = "/tmp/gossamer-secret-XXXXXX", path[64];
    struct stub stub;
    struct told told;
    FILE *file;

    snprintf(path, sizeof(path), "%s/secret", mkdtemp(folder));
    stub_open(&stub);
    tool(&told, "token", "add", "refused", "read", "--save", path, "--addr", stub.addr, NULL);
    assert_int_not_equal(told.code, CLI_DONE);
    assert_int_equal(access(path, F_OK), -1);
    tool(&told, "invite", "--save", path, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_string_equal(told.out, "");
    assert_int_equal(mode_of(path), 0600);
    tool(&told, "invite", "--uses", "2", "--save", path, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_CONFLICT);
    tool(&told, "app", "rotate", "shop", "--save", path, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_CONFLICT);
    assert_holds(path, "gossamer_1h1\n");
    file = fopen(path, "w");
    fputs("# ours\nOWN=a=b\nexport A=\"old\"\r\nGOSSAMER_NAMESPACE=shop_db1\nAWS_ENDPOINT_URL=s\n"
          "REDIS_URL=redis://:old@h:1/2?x=1",
          file);
    fclose(file);
    tool(&told, "app", "rotate", "sho", "--save", path, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_CONFLICT);
    stub_close(&stub);
    stub_override = (struct stub_override){
        "POST /v1/apps/shop/rotate", "200 OK",
        "{\"environment\":{\"A\":\"new\",\"REDIS_URL\":\"redis://:new@h:1/0\","
        "\"AWS_ENDPOINT_URL_S3\":\"s\",\"GOSSAMER_NAMESPACE\":\"shop_kv\"}}",
        NULL};
    stub_open(&stub);
    tool(&told, "app", "rotate", "shop", "--save", path, "--addr", stub.addr, NULL);
    assert_holds(path, "# ours\nOWN=a=b\nexport A=\"new\"\r\nGOSSAMER_NAMESPACE=shop_db1\n"
                       "REDIS_URL=redis://:new@h:1/2?x=1\nAWS_ENDPOINT_URL_S3=s\n");
    stub_close(&stub);
    assert_int_equal(unlink(path) + rmdir(folder), 0); /* no temporary file is left */
}

TEST(test_the_command_line_hides_secrets)
{
    static const char *const cases[][2] = {{"gossamer", "gossamer"},
                                           {"--join=" INVITE, NULL},
                                           {INVITE, NULL},
                                           {"redis://u:p@ss@n1:1", "redis://xxxxxx@n1:1"},
                                           {"--basic-auth", "--basic-auth"},
                                           {"a:b", "xxx"},
                                           {"--request-header=A:b", "--request-header=xxx"},
                                           {"--data", "--data"},
                                           {"gossamer_data", "gossamer_data"}};
    enum { COUNT = sizeof(cases) / sizeof(*cases) };
    char words[COUNT][80], *argv[COUNT], **copy;

    for (int i = 0; i < COUNT; i++)
        snprintf(argv[i] = words[i], sizeof(words[i]), "%s", cases[i][0]);
    copy = secret_hide_arguments(COUNT, argv);
    for (int i = 0; i < COUNT; i++) {
        assert_string_equal(copy[i], cases[i][0]);
        assert_true(cases[i][1] ? strcmp(argv[i], cases[i][1]) == 0 : !strstr(argv[i], "0123"));
    }
    assert_null(copy[COUNT]);
    free(copy);
}
