/* route_options_test.c: the options of routes, set with the command line and checked with curl over
 * HTTP/1.1 and HTTP/2. Commands go to the first peer, and requests to the proxy of the second. */
#include <limits.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"

#include "cluster.h"
#include "proc.h"

#define TEXT_LINES 60000u /* of /text, which is the output of `seq 60000` */

static char output[8192];
static int listener;
static pthread_t acceptor;

/* --- the backend. It handles one request per connection. */

static void backend_text(FILE *out, bool is_chunked)
{
    char *text = NULL;
    size_t size = 0;
    FILE *memory = open_memstream(&text, &size);

    for (unsigned i = 1; i <= TEXT_LINES; i++)
        fprintf(memory, "%u\n", i);
    fclose(memory);
    fputs("Cache-Control: public, max-age=60\r\nETag: \"v1\"\r\n", out);
    if (is_chunked)
        fprintf(out, "Transfer-Encoding: chunked\r\n\r\n%zx\r\n%s\r\n0\r\n\r\n", size, text);
    else
        fprintf(out, "Content-Length: %zu\r\n\r\n%s", size, text);
    free(text);
}

/* Reads and discards a body. A chunked body must not contain an empty line. */
static void backend_skip_body(FILE *in, const char *head)
{
    const char *length = strstr(head, "Content-Length: ");
    char line[256];

    for (long left = length ? strtol(length + 16, NULL, 10) : 0; left > 0 && fgetc(in) >= 0; left--)
        continue;
    while (strstr(head, "chunked\r\n") && fgets(line, sizeof line, in) && strcmp(line, "\r\n") != 0)
        continue;
}

/* /text and /chunks return a long text, /slow nothing, /broken garbage, and others the request. */
static void *backend_serve(void *context)
{
    FILE *in = context, *out = fdopen(dup(fileno(in)), "w");
    char head[4096] = "";

    while (!strstr(head, "\r\n\r\n") &&
           fgets(head + strlen(head), (int)(sizeof head - strlen(head)), in))
        continue;
    backend_skip_body(in, head);
    if (strstr(head, " /slow ")) {
        (void)fgetc(in);
    } else if (strstr(head, " /broken ")) {
        fputs("garbage\r\n\r\n", out);
    } else {
        fputs("HTTP/1.1 200 OK\r\nConnection: close\r\nServer: backend\r\n"
              "Content-Type: text/plain\r\n",
              out);
        if (strstr(head, " /text ") || strstr(head, " /chunks "))
            backend_text(out, strstr(head, " /chunks "));
        else
            fprintf(out, "Content-Length: %zu\r\n\r\n%s", strlen(head), head);
    }
    fclose(out);
    fclose(in);
    return NULL;
}

static void *backend_accept(void *context)
{
    pthread_t thread;
    int fd;

    while ((fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0)
        if (pthread_create(&thread, NULL, backend_serve, fdopen(fd, "r")) == 0)
            pthread_detach(thread);
    return context;
}

/* --- the shell. `get HOST PATH ARGUMENTS...` requests a URL through the proxy. `tool` runs a
 * command, and waits until both peers have the same routes. */

static const char prelude[] =
    "cd \"$WORK\"; set -o pipefail\n"
    "get() { curl -sS --noproxy '*' -m 20 $VERSION -H \"Host: $1\" -H Expect: --path-as-is "
    "\"${@:3}\" "
    "\"http://127.0.0.1:$PROXY$2\"; }\n"
    "status() { get \"$@\" -o /dev/null -w '<%{http_code}>'; }\n"
    "headers() { get \"$@\" -o /dev/null -D - | tr A-Z a-z; }\n"
    "routes() { \"$TOOL\" routes -o json \"$@\"; }\n"
    "tool() { \"$TOOL\" \"$@\" || return; "
    "until [ \"$(routes)\" = \"$(routes --addr $SECOND)\" ]; do sleep .02; done; }\n";

static int shell(const char *line)
{
    char script[2048], log[200], *arguments[] = {"bash", "-c", script, NULL};
    FILE *file;
    int status;

    snprintf(script, sizeof script, "%s%s", prelude, line);
    snprintf(log, sizeof log, "%s/output", cluster.directory);
    (void)unlink(log);
    status = proc_wait(proc_start(arguments, log), 60000);
    file = fopen(log, "r");
    assert_non_null(file);
    output[fread(output, 1, sizeof output - 1, file)] = 0;
    fclose(file);
    return status;
}

static void run(const char *line)
{
    if (shell(line) != 0)
        fail_msg("`%s` failed: %s", line, output);
}

/* Checks that a command prints a text, or with a leading "!" does not, in both HTTP versions. */
static void expect(const char *line, const char *text)
{
    static const char *const versions[] = {"--http1.1", "--http2-prior-knowledge"};
    bool is_wanted = text[0] != '!';

    for (unsigned i = 0; i < 2; i++) {
        setenv("VERSION", versions[i], 1);
        if ((shell(line) != 0 && !is_wanted) ||
            (strstr(output, text + !is_wanted) != NULL) != is_wanted)
            fail_msg("`%s` with %s should print %s, but printed: %s", line, versions[i], text,
                     output);
    }
}

static void set_number(const char *name, unsigned number)
{
    char text[16];

    snprintf(text, sizeof text, "%u", number);
    setenv(name, text, 1);
}

FIXTURE(setup)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    unsigned port = proc_port();
    char setting[48];

    signal(SIGPIPE, SIG_IGN);
    name.sin_port = htons(proc_port());
    listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&name, sizeof name), 0);
    assert_int_equal(listen(listener, 16), 0);
    assert_int_equal(pthread_create(&acceptor, NULL, backend_accept, NULL), 0);
    snprintf(setting, sizeof setting, "proxy.listen=127.0.0.1:%u", port);
    cluster_open(1);
    peer_start_with(cluster_add(), (const char *const[]){"--set", setting, "--set",
                                                         "proxy.trusted=127.0.0.2", NULL});
    cluster_await_full(2);
    setenv("TOOL", cluster_tool(), 1);
    setenv("WORK", cluster.directory, 1);
    set_number("PROXY", port);
    set_number("BACKEND", ntohs(name.sin_port));
    set_number("GOSSAMER_ADDR", cluster.peers[0].http);
    set_number("SECOND", cluster.peers[1].http);
    run("tool service add web --id secret-name --port $BACKEND --addr $SECOND");
    return 0;
}

FIXTURE(teardown)
{
    (void)shutdown(listener, SHUT_RDWR);
    pthread_join(acceptor, NULL);
    close(listener);
    return cluster_down(NULL);
}

TEST(test_requests_are_redirected)
{
    run("tool route add s.test web --https --https-port 8443 && tool route add old.test "
        "--redirect https://new.test --redirect-status 301");
    expect("headers s.test '/a?b' -H 'X-Forwarded-Proto: https'",
           "location: https://s.test:8443/a?b\r");
    expect("status s.test / -H 'X-Forwarded-Proto: https' --interface 127.0.0.2", "<200>");
    expect("get old.test '/a?b' -w '%{http_code} %{redirect_url}'", "301 https://new.test/a?b");
    expect("tool route add t.test web --https", "acme.directory is not set");
    expect("tool route add s.test. web", "s.test");
    run("! tool routes | grep -F s.test.");
    expect("tool route add '*.test' web --https", "needs an exact DNS name");
    expect("tool routes", "https,https_redirect,https_port");
}

TEST(test_paths_and_headers_are_rewritten)
{
    run("tool route add h.test web --path /api --strip-prefix --set-header 'X-A: 1' "
        "--set-header Server: --request-header 'X-B: 2' --request-header 'Host: inner'");
    expect("get h.test '/api/x?y' -H 'X-B: forged' | tr -d '\\r' | tr '\\n' '|'",
           "GET /x?y HTTP/1.1|X-B: 2|Host: inner|X-Forwarded-Prefix: /api|");
    expect("get h.test /api -H 'X-B: forged' -H 'X_B: forged'", "!forged");
    expect("headers h.test /api", "x-a: 1\r");
    expect("headers h.test /api", "!server:");
    /* The first instance refuses connections, so the rewritten request is routed again. */
    run("tool service add two --id a --port 1 --addr $SECOND && "
        "tool service add two --id b --port $BACKEND --addr $SECOND && "
        "tool route add r.test two --path /api --strip-prefix --policy round_robin");
    expect("for i in 1 2 3 4; do status r.test /api/x; done", "<200><200><200><200>");
}

TEST(test_responses_are_compressed_also_from_the_cache)
{
    run("seq 60000 >text && tool route add c.test web --compress --cache 8MB");
    expect("get c.test /chunks -H 'Accept-Encoding: gzip' | gunzip | cmp - text && echo same",
           "same");
    expect("get c.test /text --compressed -H 'Accept-Encoding: zstd' -D seen | cmp - text && "
           "tr A-Z a-z <seen",
           "content-encoding: zstd");
    expect("get c.test /text | cmp - text && headers c.test /text", "gossamer; hit");
    expect("headers c.test /text -H 'Accept-Encoding: gzip' -H 'If-None-Match: W/\"v1\"' | "
           "grep -c -e ' 304' -e '^etag: w/' -e '^vary: accept-encoding'",
           "3");
    expect("get c.test /text -H 'Accept-Encoding: gzip' -r 0-5", "1\n2\n3\n");
}

TEST(test_access_is_restricted_also_for_cached_responses)
{
    run("echo 'bob:open sesame' >users && tool route add a.test web --cache 8MB --basic-auth "
        "ann:swordfish --basic-auth @users --deny 127.0.0.3 --allow 127.0.0.0/30,10.0.0.0/8");
    expect("status a.test /text -u ann:swordfish; status a.test /text -u 'bob:open sesame'; "
           "status a.test /text; status a.test /text -u bob:swordfish",
           "<200><200><401><401>");
    expect("headers a.test /text -u ann:swordfish", "gossamer; hit");
    expect("for from in 127.0.0.3 127.0.0.4; do status a.test /text -u ann:swordfish --interface "
           "$from; done",
           "<403><403>");
    expect("for from in 10.1.1.1 11.1.1.1; do status a.test / -u ann:swordfish --interface "
           "127.0.0.2 -H \"X-Forwarded-For: $from\"; done",
           "<200><403>");
    expect("routes", "!swordfish");
    cluster_keeps_secret("swordfish");
}

TEST(test_limits_apply_and_errors_name_no_instance)
{
    run("head -c 100000 /dev/zero >fits && head -c 100001 /dev/zero >large && "
        "tool route add l.test web --max-body 100KB && "
        "tool route add u.test web --response-timeout 100ms");
    expect("status l.test / -T fits; status l.test / -T large", "<200><413>");
    expect("status l.test /x -T - <fits; status l.test /x -T - <large", "<200><413>");
    expect("status u.test /slow; status u.test /", "<504><200>");
    expect("get l.test /broken -w '<%{http_code}>'; status l.test /",
           "did not return a valid response\n<502>");
    setenv("LOG", cluster.peers[1].log, 1);
    run("grep 'invalid response from secret-name' \"$LOG\"");
}

TEST(test_adding_a_route_again_keeps_its_options)
{
    run("tool route add k.test web --basic-auth ann:x --set-header 'X-A: 1' --set-header 'X-B: 1' "
        "--rate 1000/s --deny 127.0.0.3 && tool route add k.test web --compress && "
        "tool route add k.test web --set-header 'x-b: 2' --rate 2000/s");
    expect("status k.test /; status k.test / -u ann:x --interface 127.0.0.3", "<401><403>");
    expect("headers k.test / -u ann:x | grep ^x- | sort | tr -d '\\r\\n'", "x-a: 1x-b: 2");
    expect("tool curl /v1/routes/k.test", "\"rate\":\"2000/s\",\"burst\":2000");
    run("! tool route add k.test web --unset pasword && "
        "tool route add k.test web --unset basic-auth,rate");
    expect("status k.test /; status k.test / --interface 127.0.0.3", "<200><403>");
    run("tool route add k.test --redirect https://new.test --unset compress");
    expect("status k.test /; status k.test / --interface 127.0.0.3", "<308><403>");
    run("tool route add k.test web && tool route add k.test web --reset-options");
    expect("status k.test / --interface 127.0.0.3", "<200>");
}

TEST(test_a_deny_list_keeps_the_entries_of_a_concurrent_change)
{
    run("tool route add d.test web --deny 10.0.0.1");
    expect("tool curl -X PATCH '/v1/routes/d.test?add_deny=true' -d '{\"deny\":[\"10.0.0.2\"]}'",
           "\"deny\":[\"10.0.0.2\",\"10.0.0.1\"]");
}

TEST(test_concurrent_commands_on_one_route_all_take_effect)
{
    run("for i in $(seq 12); do (tool route add dc.test web --deny 10.0.0.$i || touch failed) & "
        "done; wait; test ! -e failed");
    expect("tool curl /v1/routes/dc.test | grep -o 10.0.0 | wc -l", "12");
}

TEST(test_all_paths_of_a_host_redirect_to_https)
{
    run("tool route add p.test web --path /early && tool route add p.test web --https "
        "--https-port 8443 && tool route add p.test web --path /late --compress && "
        "tool route add p.test web --path /plain --no-https-redirect && "
        "tool route add p.test web --path /plain --compress && "
        "tool route add '*.q.test' web --https-redirect && tool route add a.q.test web --path /a");
    expect("status p.test /early; status p.test /plain; status a.q.test /a", "<308><200><308>");
    expect("headers p.test /late", "location: https://p.test:8443/late\r");
    run("tool route add p.test web --unset https");
    expect("status p.test /; status p.test /late", "<200><200>");
}

TEST(test_https_turns_the_redirect_on_again)
{
    run("mkdir secure && echo one >secure/index.html && "
        "tool route add x.test web --https --no-https-redirect && "
        "tool site deploy secure y.test --https --no-https-redirect && "
        "tool route add x.test web --compress && tool site deploy secure y.test");
    expect("status x.test /; status y.test /", "<200><200>");
    run("tool route add x.test web --https && tool site deploy secure y.test --https");
    expect("status x.test /; status y.test /", "<308><308>");
}

TEST(test_a_route_inherits_access_rules_in_either_order)
{
    run("tool route add n.test web --path /text --cache 8MB && get n.test /text >/dev/null && "
        "tool route add n.test web --basic-auth ann:x --deny 127.0.0.3");
    expect("status n.test /text; status n.test /text -u ann:x --interface 127.0.0.3", "<401><403>");
    expect("headers n.test /text -u ann:x", "gossamer; hit");
    expect("headers n.test /text -u ann:x | grep ^cache-control", "private");
    run("tool route add n.test web --path /late");
    expect("status n.test /late; status n.test /late -u ann:x", "<401><200>");
    expect("tool routes | grep ^n.test-late", "basic_auth(n.test),deny(n.test)");
    expect("tool curl /v1/routes/n.test-late",
           "\"inherited\":{\"basic_auth\":\"n.test\",\"deny\":\"n.test\"}");
    run("tool route add n.test web --path /open --public && "
        "tool route add n.test web --path /open --compress && "
        "tool route add n.test web --path /open/more");
    expect("status n.test /open; status n.test /open/more --interface 127.0.0.3", "<200><200>");
    run("tool route add n.test web --path /open --unset public");
    expect("status n.test /open; status n.test /open/more", "<401><401>");
}

TEST(test_an_inherited_rule_ends_only_on_request)
{
    run("tool route add o.test web --path /a && tool route add o.test web --basic-auth ann:x");
    expect("tool route rm o.test", "\"o.test-a\" would lose the `basic_auth`");
    expect("tool route add moved.test web --id o.test", "would lose");
    expect("tool route add moved.test web --id o.test --reset-options --public", "would lose");
    run("tool route add '*.m.test' web --allow 10.0.0.0/8 && tool route add a.m.test web && "
        "tool route add b.m.test web --path /b");
    expect("tool route add '*.m.test' other", "would lose the `allow`");
    expect("tool route add a.m.test other", "would lose the `allow`");
    expect("tool route add b.m.test other", "would lose the `allow`");
    expect("status o.test /a; status a.m.test /; status b.m.test /b", "<401><403><403>");
    run("tool route add o.test web --unset basic-auth && tool route rm o.test && "
        "tool route add b.m.test other --public");
    expect("status o.test /a; status b.m.test /b", "<200><200>");
}

TEST(test_a_list_of_an_existing_route_loses_no_entry_unless_it_is_unset)
{
    static const char *const commands[][2] = {{"route add li.test web", "li.test"},
                                              {"site deploy lists ls.test", "ls.test"}};
    static const char probe[] =
        "for i in 3 4 5 6 9; do status $H / -u ann:x --interface 127.0.0.$i; done; "
        "status $H / -u bob:y --interface 127.0.0.6";

    run("mkdir lists && echo one >lists/index.html");
    for (unsigned i = 0; i < 2; i++) {
        setenv("ADD", commands[i][0], 1);
        setenv("H", commands[i][1], 1);
        run("tool $ADD --deny 127.0.0.3 --deny 127.0.0.4 --allow 127.0.0.0/29 --basic-auth ann:x "
            "&& tool $ADD --deny 127.0.0.5");
        expect("tool $ADD --basic-auth bob:y", "would remove \"ann\"");
        expect("tool $ADD --allow 127.0.0.9", "would remove \"127.0.0.0/29\"");
        expect(probe, "<403><403><403><200><403><401>");
        run("tool $ADD --allow 127.0.0.9,127.0.0.0/29 --unset deny --deny 127.0.0.4");
        expect(probe, "<200><403><200><200><200><401>");
        run("tool $ADD --basic-auth bob:y --unset basic-auth");
        expect(probe, "<401><403><401><401><401><200>");
    }
}

TEST(test_a_final_slash_does_not_make_a_second_route_by_accident)
{
    run("tool route add sl.test web --path /api --id api && tool route add sl.test web --path /b/");
    expect("tool route add sl.test web --path /api/", "the route api has the path /api,");
    expect("tool route add sl.test web --path /b", "the route sl.test-b has the path /b/,");
    expect("echo \"<$(tool routes | grep -c sl.test)>\"", "<2>");
    run("tool route add sl.test --path /b --redirect https://sl.test/b/ && "
        "tool route add sl.test web --path /b/ --compress && "
        "tool route add sl.test web --path /apis && tool route add sl.test web --path /api/ --id "
        "b");
}

TEST(test_deny_lists_add_up)
{
    run("tool route add da.test web --deny 127.0.0.3,$(seq -s, -f 10.0.0.%g 63) && "
        "tool route add da.test web --path /a --deny 127.0.0.4 && "
        "tool route add da.test web --path /a/b --deny 127.0.0.5 --allow 127.0.0.0/8 && "
        "tool route add da.test web --path /open --public --deny 127.0.0.4 && "
        "tool route add da.test web --path /open/b --deny 127.0.0.5");
    expect("for i in 3 4 5 6; do status da.test /a/b --interface 127.0.0.$i; done",
           "<403><403><403><200>");
    expect("for i in 3 4 5; do status da.test /a --interface 127.0.0.$i; done", "<403><403><200>");
    expect("for i in 3 4 5; do status da.test /open/b --interface 127.0.0.$i; done",
           "<200><403><403>");
    expect("tool routes | grep '^da.test-a '", "deny,deny(da.test)");
    expect("tool route rm da.test", "would lose the `deny` that it inherits from \"da.test\"");
    expect("tool route add da.test web --reset-options", "would lose the `deny`");
    expect("tool route rm da.test-a", "would lose the `deny` that it inherits from \"da.test-a\"");
    run("tool route add da.test web --path /a/b --deny 127.0.0.4 && tool route rm da.test-a && "
        "tool route add da.test web --unset deny");
    expect("for i in 3 4; do status da.test /a/b --interface 127.0.0.$i; done", "<200><403>");
}

TEST(test_a_reset_does_not_open_the_routes_below)
{
    run("tool route add re.test web --basic-auth ann:x && tool route add re.test web --path /a");
    expect("tool route add re.test web --reset-options",
           "\"re.test-a\" would lose the `basic_auth`");
    expect("tool route add re.test web --reset-options --public", "would lose");
    run("tool route add re.test web --reset-options --basic-auth bob:y");
    expect("status re.test /; status re.test /a; status re.test /a -u bob:y", "<401><401><200>");
    run("tool route add re.test web --reset-options --unset basic-auth");
    expect("status re.test /; status re.test /a", "<200><200>");
}

TEST(test_apply_opens_only_the_routes_in_its_file)
{
    run("tool route add ap.test web --allow 10.0.0.0/8 && tool route add ap.test web --path /a && "
        "printf 'routes:\\n  - {host: ap.test, service: web}\\n' >ap.yaml");
    expect("tool apply ap.yaml --yes", "would lose the `allow`");
    expect("status ap.test /a", "<403>");
    run("echo '  - {host: ap.test, path: /a, service: web}' >>ap.yaml && tool apply ap.yaml --yes");
    expect("status ap.test /a", "<200>");
}

TEST(test_a_route_inherits_from_a_site)
{
    run("mkdir team && echo one >team/index.html && tool route add v.test web --path /api && "
        "tool site deploy team v.test --basic-auth ann:x");
    expect("status v.test /api; status v.test /api -u ann:x", "<401><200>");
    expect("tool site rm v.test --yes", "would lose");
    expect("tool site deploy team v.test --reset-options", "would lose");
    expect("status v.test /api; get v.test / -u ann:x", "<401>one");
    run("tool site deploy team v.test --unset basic-auth");
    expect("status v.test /api", "<200>");
}

TEST(test_adding_an_instance_again_keeps_its_options)
{
    run("tool service add kept --port $BACKEND --tags a --http-check /one --interval 7s --no-wait "
        "&& tool service add kept --port $BACKEND --weight 3 --ttl-check 9s --no-wait && "
        "tool service add kept --port $BACKEND --http-check /two --no-wait");
    expect("tool services kept -o json | grep -oE '.(weight|tags|target|interval_ms).:[^,]*' | "
           "tr -d '\"' | tr '\\n' ' '",
           "weight:3 tags:[a] target:/two interval_ms:7000 target: interval_ms:9000 ");
    run("tool service add kept --port $BACKEND --reset-options");
    expect("tool services kept -o json", "\"checks\":[]");
}

TEST(test_a_site_keeps_its_options)
{
    run("mkdir site && echo one >site/index.html && "
        "tool site deploy site w.test --basic-auth ann:x --set-header 'X-A: 1' && "
        "echo two >site/index.html && tool site deploy site w.test");
    expect("status w.test /; get w.test / -u ann:x", "<401>two");
    run("tool site rollback w.test");
    expect("status w.test /; get w.test / -u ann:x", "<401>one");
    run("id=$(tool site ls w.test | awk '$2 == \"live\" {print $1}') && "
        "tool route rm site-w.test && ! tool site rollback w.test $id && "
        "! tool site deploy site w.test && tool site deploy site w.test --basic-auth ann:x");
    expect("status w.test /; get w.test / -u ann:x", "<401>two");
    expect("headers w.test / -u ann:x", "x-a: 1\r");
    run("tool site deploy site w.test --set-header 'X-B: 2' --unset basic-auth");
    expect("headers w.test / | grep ^x-[ab] | sort | tr -d '\\r\\n'", "x-a: 1x-b: 2");
    run("tool site deploy site w.test --basic-auth ann:x && "
        "tool site deploy site w.test --reset-options");
    expect("get w.test /", "two");
}

TEST_FILE(setup, teardown);
