/* Addresses, escapes, and peers that are not there. */
#include "cli_fixture.h"

TEST(test_addresses)
{
    struct cli_peer peers[CLI_ADDRESSES_MAX];

    assert_int_equal(cli_peers_parse("127.0.0.1:7480,http://b:1/,unix:/run/x.sock", peers), 3);
    assert_string_equal(peers[0].base, "http://127.0.0.1:7480");
    assert_string_equal(peers[1].base, "http://b:1");
    assert_string_equal(peers[2].socket, "/run/x.sock");
    assert_string_equal(peers[2].base, "http://localhost");
    assert_int_equal(cli_peers_parse("35001,:35002,https://35003,https://b", peers), 4);
    assert_string_equal(peers[0].base, "http://127.0.0.1:35001"); /* not 0.0.136.185 */
    assert_string_equal(peers[1].base, "http://127.0.0.1:35002");
    assert_string_equal(peers[2].base, "https://127.0.0.1:35003");
    assert_string_equal(peers[3].base, "https://b");
    assert_int_equal(cli_peers_parse("a b", peers), 0);
    assert_int_equal(cli_peers_parse("user@host", peers), 0);
    assert_int_equal(cli_peers_parse("unix:", peers), 0);
}

TEST(test_escapes)
{
    char room[64];
    struct writer out = writer_over(room, sizeof(room));

    cli_escape(&out, slice_text("a/b ?%\xC3\xA9"), true);
    room[out.size] = 0;
    assert_string_equal(room, "a/b%20%3F%25%C3%A9");
    out = writer_over(room, sizeof(room));
    cli_escape(&out, slice_text("a/b& c+d"), false); /* a plus in a query would be a space */
    room[out.size] = 0;
    assert_string_equal(room, "a%2Fb%26%20c%2Bd");
}

TEST(test_nobody_there)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    stub_close(&stub);
    tool(&told, "members", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_UNREACHABLE);
    assert_has(told.err, "cannot reach gossamerd");
    assert_has(told.err, "hint:");
    stub_open(&stub);
    tool(&told, "curl", "/tls", "--addr", stub.addr, NULL);
    assert_has(told.out, "use https");
    tool(&told, "config", "log-level", "tls", "--addr", stub.addr, NULL);
    assert_has(told.err, "status 400: This port speaks TLS: use https://");
    assert_has(told.err, "hint: use --addr https://127.0.0.1:");
    stub_close(&stub);
    tool(&told, "members", "--addr", "unix:/nowhere/x.sock", NULL);
    assert_int_equal(told.code, CLI_UNREACHABLE);
    assert_has(told.err, "/nowhere/x.sock");
}

/* A peer gives up by itself, and earlier, if nobody tells it how long there is. */
/* An address that is nearly right: what is missing is said, and not whether a daemon runs. */
TEST(test_near_addresses)
{
    struct sockaddr_in here = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socklen_t size = sizeof(here);
    char addr[100], label[71] = "";
    struct told told;
    pid_t pid;

    assert_int_equal(bind(listener, (struct sockaddr *)&here, size) | listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&here, &size), 0);
    pid = fork();
    if (pid == 0) { /* what a peer says to a greeting of TLS */
        int fd = accept(listener, NULL, NULL);

        _exit(read(fd, addr, sizeof(addr)) < 0 ||
              write(fd, "HTTP/1.1 400 Bad Request\r\n\r\n", 28) < 0);
    }
    snprintf(addr, sizeof(addr), "https://127.0.0.1:%u", ntohs(here.sin_port));
    tool(&told, "members", "--addr", addr, NULL);
    assert_int_equal(told.code, CLI_UNREACHABLE);
    assert_has(told.err, "use http:// instead of https://");
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    close(listener);
    memset(label, 'x', sizeof(label) - 1); /* no name, so that nobody is asked for it */
    tool(&told, "members", "--addr", label, NULL);
    assert_int_equal(told.code, CLI_UNREACHABLE);
    assert_has(told.err, "the address has no port: peers listen on port 7480");
}

TEST(test_a_peer_knows_how_long_there_is)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "kv", "put", "app/a", "v", "--timeout", "20s", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "curl", "/v1/kv/app/a?timeout=18000ms", "--timeout", "5s", "--addr", stub.addr,
         NULL);
    assert_has(told.out, "v");
    tool(&told, "kv", "put", "app/b?", "w", "--ttl", "5m", "--timeout", "5m", "--addr", stub.addr,
         NULL);
    tool(&told, "curl", "/v1/kv/app/b%3F?ttl=5m&timeout=60000ms", "--addr", stub.addr, NULL);
    assert_has(told.out, "w");
    stub_close(&stub);
}

static void assert_secured(const char *token, const char *addresses, const char *expected)
{
    struct cli cli = {.addresses = addresses, .token = (char *)(uintptr_t)token};
    char buffer[CLI_URL_MAX];

    assert_string_equal(cli_secure_addresses(&cli, buffer), expected);
}

TEST(test_a_token_leaves_the_machine_in_clear_text_only_for_http)
{
    const char *local = "7480,:7480,127.0.0.9:1,localhost:1,[::1]:1,unix:/a,http://n1:1";

    assert_secured("t", local, local);
    assert_secured("t", "n1:1/,10.0.0.1:1,127.0.0.1.test:1,[2001:db8::1]:1",
                   "https://n1:1/,https://10.0.0.1:1,https://127.0.0.1.test:1,"
                   "https://[2001:db8::1]:1");
    assert_secured(NULL, "n1:1", "n1:1");
}

TEST(test_other_members_inherit_only_a_scheme_for_the_network)
{
    static const char *const cases[][3] = {
        {CLI_ADDRESS_DEFAULT, "n2:1", "https://n2:1"},
        {CLI_ADDRESS_DEFAULT, "127.0.0.1:2", "http://127.0.0.1:2"},
        {"unix:/a", "n2:1", "https://n2:1"},
        {"http://n1:1", "n2:1", "http://n2:1"},
        {"https://n1:1", "127.0.0.1:2", "https://127.0.0.1:2"}};
    char buffer[CLI_URL_MAX], token[] = "t";

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        assert_string_equal(
            cli_member_address(&(struct cli){.addresses = cases[i][0], .token = token}, cases[i][1],
                               buffer),
            cases[i][2]);
}

TEST(test_a_ca_rules_out_plain_http)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "curl", "/version", "--ca-file", "/dev/null", "--timeout", "200ms", "--addr",
         stub.addr, NULL);
    assert_int_equal(told.code, CLI_UNREACHABLE);
    assert_has(told.err, "at https://127.0.0.1");
    stub_close(&stub);
}
