/* cli_file_test.c: names of files, and transfers with a peer that misbehaves. */
#include <sys/stat.h>

#include "cli_fixture.h"
#include "files/cli_file.h"
#include "scratch.h"

#define HELLO_MD5 "5d41402abc4b2a76b9719d911017c592"
#define REPLY(status, etag, length, body)                                                          \
    "HTTP/1.1 " status "\r\nETag: \"" etag "\"\r\nContent-Length: " #length "\r\n\r\n" body
#define CUT_AFTER_TWO REPLY("200 OK", HELLO_MD5, 5, "he")
#define RESUMED "If-Match: \"" HELLO_MD5 "\"\r\nRange: bytes=2-\r\n"

TEST(test_names)
{
    char text[KEY_SIZE_MAX + 4] = "b/", url[CLI_URL_MAX];
    struct file_name name;

    assert_null(cli_file_name_parse("media/a b/%?#+\xC3\xA4", &name));
    cli_file_url(&name, url);
    assert_string_equal(url, "/v1/files/media/a%20b/%25%3F%23%2B%C3%A4");
    assert_null(cli_file_name_parse("media/../x", &name));
    cli_file_url(&name, url);
    assert_string_equal(url, "/v1/files/media/..%2Fx");
    assert_null(cli_file_name_folder(&name));
    assert_null(cli_file_name_folder(&name));
    assert_string_equal(name.path, "../x/");
    assert_null(cli_file_name_parse("media", &name));
    assert_null(cli_file_name_folder(&name));
    assert_string_equal(name.path, "");
    assert_non_null(cli_file_name_parse("", &name));
    assert_non_null(cli_file_name_parse("./x", &name));
    assert_non_null(cli_file_name_parse("s3://media/x", &name));
    assert_non_null(cli_file_name_parse("media/\xFF", &name));
    memset(text + 2, 'x', KEY_SIZE_MAX);
    assert_null(cli_file_name_parse(text, &name));
    assert_non_null(cli_file_name_folder(&name));
}

TEST(test_relative_paths)
{
    static const char *const bad[] = {"", ".", "..", "/a", "a/", "a//b", "a/./b", "a/..", "../a"};

    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_false(cli_file_is_relative(bad[i]));
    assert_true(cli_file_is_relative(".a/.../..b/c."));
}

TEST(test_types)
{
    assert_string_equal(cli_file_type("a.b/PHOTO.JPG"), "image/jpeg");
    assert_null(cli_file_type("a.jpg/photo"));
}

TEST(test_parent_does_not_follow_links)
{
    char directory[SCRATCH_SIZE];
    int root, parent;

    scratch_make(directory);
    root = open(directory, O_RDONLY);
    parent = cli_file_parent(root, "a/b/file", true);
    assert_true(parent >= 0);
    assert_int_equal(symlinkat("a", root, "link"), 0);
    assert_int_equal(cli_file_parent(root, "link/b/file", true), -1);
    assert_int_equal(cli_file_parent(root, "a/../file", true), -1);
    close(parent);
    close(root);
    scratch_remove(directory);
}

/* --- a scripted peer */

/* The peer waits until the request contains `expected`, and then sends `reply`. */
struct exchange {
    const char *expected, *reply;
};

static void script_serve(int listener, const struct exchange *script)
{
    for (; script->expected; script++) {
        int fd = accept(listener, NULL, NULL);
        char request[4096] = "";
        size_t size = 0;

        while (!strstr(request, script->expected) || !strstr(request, "\r\n\r\n")) {
            ssize_t got = read(fd, request + size, sizeof(request) - 1 - size);

            if (got <= 0)
                _exit(1);
            size += (size_t)got;
        }
        (void)!write(fd, script->reply, strlen(script->reply));
        close(fd);
    }
    _exit(0);
}

static void script_open(struct stub *stub, const struct exchange *script)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(name);
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(bind(listener, (struct sockaddr *)&name, sizeof(name)), 0);
    assert_int_equal(listen(listener, 8), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&name, &size), 0);
    snprintf(stub->addr, sizeof(stub->addr), "127.0.0.1:%u", ntohs(name.sin_port));
    stub->pid = fork();
    assert_true(stub->pid >= 0);
    if (stub->pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        script_serve(listener, script);
    }
    close(listener);
}

/* Runs `file get` or `file put` on a local file that holds "old", with two peers. Afterwards the
 * directory must contain only that file, with `content`. */
static void transfer(struct told *told, bool is_get, const struct exchange scripts[2][3],
                     const char *content)
{
    char directory[SCRATCH_SIZE], path[SCRATCH_SIZE + 8], addresses[100], text[16];
    struct stub peers[2];
    FILE *file;

    scratch_make(directory);
    snprintf(path, sizeof(path), "%s/f", directory);
    file = fopen(path, "w");
    fputs("old", file);
    fclose(file);
    script_open(&peers[0], scripts[0]);
    script_open(&peers[1], scripts[1]);
    snprintf(addresses, sizeof(addresses), "%s,%s", peers[0].addr, peers[1].addr);
    tool(told, "file", is_get ? "get" : "put", is_get ? "b/f" : path, is_get ? path : "b/f",
         "--addr", addresses, "--timeout", "5s", NULL);
    stub_close(&peers[0]);
    stub_close(&peers[1]);
    told_read(fopen(path, "r"), text, sizeof(text));
    assert_string_equal(text, content);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(directory), 0);
}

TEST(test_get_resumes_at_another_peer)
{
    static const struct exchange scripts[2][3] = {
        {{"GET /v1/files/b/f ", CUT_AFTER_TWO}},
        {{RESUMED, REPLY("206 Partial Content", HELLO_MD5, 3, "llo")}}};
    static struct told told;

    transfer(&told, true, scripts, "hello");
    assert_int_equal(told.code, CLI_DONE);
}

TEST(test_failed_get_keeps_the_old_file)
{
    static const struct {
        const char *reply, *message;
        int code;
    } cases[] = {
        {REPLY("206 Partial Content", HELLO_MD5, 3, "LLO"), "MD5", CLI_FAILURE},
        {REPLY("206 Partial Content", HELLO_MD5, 2, "ll"), "unexpected", CLI_FAILURE},
        {REPLY("206 Partial Content", "other-2", 3, "llo"), "unexpected", CLI_FAILURE},
        {REPLY("200 OK", HELLO_MD5, 5, "hello"), "unexpected", CLI_FAILURE},
        {REPLY("412 Precondition Failed", "", 0, ""), "replaced", CLI_CONFLICT},
        {"", "stopped after 2 of 5 bytes", CLI_UNREACHABLE},
    };
    static struct told told;

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct exchange scripts[2][3] = {{{"GET", CUT_AFTER_TWO}},
                                               {{RESUMED, cases[i].reply}}};

        transfer(&told, true, scripts, "old");
        assert_has(told.err, cases[i].message);
        assert_int_equal(told.code, cases[i].code);
    }
}

TEST(test_put_fails_over_and_verifies)
{
    static const struct exchange good[2][3] = {
        {{"\r\nold", REPLY("503 Service Unavailable", "", 0, "")}},
        {{"\r\nold", REPLY("201 Created", "", 52,
                           "{\"size\":3,\"etag\":\"149603e6c03516362a8da23f624db945\"}")}}};
    static const struct exchange bad[2][3] = {
        {{"\r\nold", REPLY("201 Created", "", 52, "{\"size\":3,\"etag\":\"" HELLO_MD5 "\"}")}}};
    static struct told told;

    transfer(&told, false, good, "old");
    assert_int_equal(told.code, CLI_DONE);
    transfer(&told, false, bad, "old");
    assert_has(told.err, "differs in size or MD5");
    assert_int_equal(told.code, CLI_FAILURE);
}

#define PAGE(body) "HTTP/1.1 200 OK\r\n\r\n" body

TEST(test_ls_reads_all_pages)
{
    static const struct exchange script[] = {
        {"prefix=&delimiter=%2F&start_after= ",
         PAGE("{\"files\":[{\"path\":\"b\"}],\"prefixes\":[\"a/\",\"c+/\"],\"next\":\"c+/\"}")},
        {"start_after=c%2B%2F ",
         PAGE("{\"files\":[{\"path\":\"d\"}],\"prefixes\":[],\"next\":null}")},
        {NULL, NULL}};
    static struct told told;
    struct stub peer;

    script_open(&peer, script);
    tool(&told, "file", "ls", "b", "--addr", peer.addr, "-o", "json", NULL);
    stub_close(&peer);
    assert_string_equal(
        told.out,
        "{\"files\":[{\"path\":\"b\"},{\"path\":\"d\"}],\"prefixes\":[\"a/\",\"c+/\"]}\n");
}

TEST(test_rm_reports_a_file_that_remains)
{
    static const struct exchange script[] = {
        {"prefix=d%2F&", PAGE("{\"files\":[{\"path\":\"d/f\"}]}")},
        {"DELETE /v1/files/b/d/f ", "HTTP/1.1 204 No Content\r\n\r\n"},
        {"prefix=d%2F&", PAGE("{\"files\":[{\"path\":\"d/f\"}]}")},
        {NULL, NULL}};
    static struct told told;
    struct stub peer;

    script_open(&peer, script);
    tool(&told, "file", "rm", "-r", "b/d", "--yes", "--addr", peer.addr, NULL);
    stub_close(&peer);
    assert_has(told.err, "still contains d/f");
    assert_int_equal(told.code, CLI_PARTIAL);
}
