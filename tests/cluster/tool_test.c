/* tool_test.c: gossamer as people use it: typed at a shell, completed by one, at a terminal or in a
 * pipe, against three real peers. */
#include <netinet/in.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "redis.h"
#include "proc.h"
#include "terminal.h"

#define SAID_MAX 60000
#define TRIES 20 /* a peer may need longer than a completion waits */

static struct terminal terminal;
static char said[SAID_MAX];

/* The tool is found as any program, and asks peer 1. */
FIXTURE(find_tool)
{
    char addr[32];

    cluster_tool_in_path();
    snprintf(addr, sizeof addr, "%u", cluster.peers[0].http);
    setenv("GOSSAMER_ADDR", addr, 1);
    setenv("TERM", "dumb", 1);
    setenv("TMPDIR", cluster.directory, 1);
    return setenv("LC_ALL", "C.UTF-8", 1);
}

/* Runs a line of shell; returns its exit status, what it says is in `said`. */
static int shell(const char *line)
{
    char log[200], *argv[] = {"bash", "-c", (char *)(uintptr_t)line, NULL};
    FILE *file;
    int status;

    snprintf(log, sizeof log, "%s/said", cluster.directory);
    (void)unlink(log);
    status = proc_wait(proc_start(argv, log), 60000);
    file = fopen(log, "r");
    assert_non_null(file);
    said[fread(said, 1, sizeof said - 1, file)] = 0;
    fclose(file);
    return status;
}

/* Fails unless a line of shell ends with `code` and says `text`. */
static void expect(const char *line, int code, const char *text)
{
    int status = shell(line);

    if (status != code || !strstr(said, text))
        fail_msg("%s: status %d, not %d with \"%s\": %s", line, status, code, text, said);
}

/* --- completion */

/* Types a line with a tab in it until it does what the whole line would. */
static void expect_completed(const char *line, const char *shown)
{
    for (unsigned i = 0; i < TRIES; i++) {
        terminal_type(&terminal, line);
        if (terminal_shows(&terminal, shown, 2))
            return;
        terminal_type(&terminal, "\003"); /* an interrupt: a new line */
    }
    fail_msg("%s: %s", line, terminal.text);
}

static void complete_in(char *const argv[], const char *source)
{
    assert_int_equal(shell("gossamer set app/greeting good-day;"
                           "gossamer set app/user:7 Ada; gossamer set 'app/a b' spaced"),
                     0);
    terminal_start(&terminal, argv, 100);
    terminal_type(&terminal, source);
    terminal_type(&terminal, "echo it is' 'ready\n");
    assert_true(terminal_shows(&terminal, "it is ready", 60));
    expect_completed("gossamer jobs pau\t--help\n", "usage: gossamer jobs pause ID");
    expect_completed("gossamer get app/gre\t\n", "good-day");
    expect_completed("gossamer get app/user:\t\n", "Ada");
    expect_completed("gossamer get app/a\t\n", "spaced");
    expect_completed("gossamer kv get app/greeting --consistency=al\t\n", "good-day");
    terminal_type(&terminal, "exit\n");
    (void)terminal_end(&terminal);
}

TEST_WITH(test_bash_completes, find_tool, NULL)
{
    char *argv[] = {"bash", "--norc", "--noprofile", "-i", NULL};

    complete_in(argv, "source <(gossamer completion bash)\n");
}

TEST_WITH(test_zsh_completes, find_tool, NULL)
{
    char *argv[] = {"zsh", "-f", "-i", NULL};

    expect("zsh --version", 0, "zsh");
    complete_in(argv, "autoload -U compinit; compinit -u -D; source <(gossamer completion zsh)\n");
}

TEST_WITH(test_fish_completes, find_tool, NULL)
{
    expect("fish --version", 0, "fish");
    expect("gossamer set app/greeting good-day", 0, "");
    for (unsigned i = 0; i < TRIES; i++)
        if (shell("fish --no-config -c 'gossamer completion fish | source; "
                  "complete -C \"gossamer jobs pau\"; complete -C \"gossamer get app/gre\"'") ==
                0 &&
            strstr(said, "pause\t") && strstr(said, "app/greeting"))
            return;
    fail_msg("%s", said);
}

TEST_WITH(test_completion_of_the_daemon, find_tool, NULL)
{
    expect("source <(gossamerd completion bash); complete -p gossamerd", 0, "keygen");
    expect("zsh -f -c 'autoload -U compinit; compinit -u -D; "
           "source <(gossamerd completion zsh); echo $_comps[gossamerd]'",
           0, "_gossamerd");
    expect("fish --no-config -c 'gossamerd completion fish | source; "
           "complete -C \"gossamerd key\"'",
           0, "keygen");
}

/* --- several values */

/* Two writes that do not see each other. */
static void split(const char *path)
{
    struct client *one = &cluster.peers[0].client, *other = &cluster.peers[1].client;
    struct client_reply reply;
    char context[CLIENT_CONTEXT_MAX], all[100];

    snprintf(all, sizeof all, "%s?consistency=all", path);
    assert_true(client_put(one, all, "milk", NULL).status < 300);
    snprintf(all, sizeof all, "%s?siblings=all", path);
    reply = client_get(one, all);
    snprintf(context, sizeof context, "%s", reply.context);
    assert_int_equal(client_put(one, path, "milk,eggs", context).status, 204);
    assert_true(client_put(other, path, "milk,bread", context).status < 300);
}

TEST_WITH(test_more_conflicts_than_a_peer_remembers_are_listed, find_tool, NULL)
{
    char path[64];

    for (unsigned i = 0; i < 270; i++) {
        snprintf(path, sizeof path, "/v1/kv/split/%u", i);
        split(path);
    }
    expect("gossamer conflicts split | grep -c ^split/", 0, "270");
    expect("gossamer doctor", 1, "keys have conflicting values");
    for (unsigned i = 0; i < 270; i++) {
        snprintf(path, sizeof path, "/v1/kv/split/%u?consistency=all", i);
        assert_int_equal(client_put(&cluster.peers[0].client, path, "one", NULL).status, 204);
    }
}

TEST_WITH(test_conflicts_are_resolved, find_tool, NULL)
{
    split("/v1/kv/shop/cart");
    split("/v1/kv/shop/list");
    expect("gossamer conflicts", 0, "shop/cart ");
    expect("gossamer namespaces convert shop sorted", 8, "only the newest of its conflicting");
    expect("gossamer resolve shop/cart", 4, " | milk,");
    expect("gossamer resolve shop/cart --keep 2 && gossamer get shop/cart", 0, "milk,");
    expect("gossamer conflicts shop/cart", 0, "no key has conflicting values");
    expect("gossamer resolve shop/list milk,bread,eggs && gossamer get shop/list", 0,
           "milk,bread,eggs");
    expect("gossamer resolve shop/list", 0, "has one value");
}

TEST_WITH(test_a_conflict_of_values_with_a_zero_byte_is_resolved, find_tool, NULL)
{
    expect("U=http://127.0.0.1:$GOSSAMER_ADDR/v1/kv/shop/zero; gossamer set shop/zero x; "
           "C=$(curl -sI $U | grep Gossamer-Context | tr -d '\\r'); for n in 1 2; do "
           "printf 'a\\0b%s' $n | curl -sf -X PUT --data-binary @- -H \"$C\" $U; done; "
           "gossamer resolve shop/zero --keep 2 && gossamer get shop/zero | tr '\\0' 0",
           0, "a0b");
}

/* The editor is slower than somebody else: nothing is lost. */
TEST_WITH(test_editing, find_tool, NULL)
{
    expect("gossamer set app/motd 'good morning' && "
           "VISUAL='sed -i s/morning/day/' gossamer edit app/motd && gossamer get app/motd",
           0, "good day");
    expect("VISUAL='gossamer set app/motd other; sed -i s/day/night/' gossamer edit app/motd", 4,
           "your text was saved in ");
    expect("gossamer get app/motd", 0, "other");
    expect("VISUAL='echo new >' gossamer edit app/none && gossamer get app/none", 0, "new");
    expect("VISUAL='gossamer set app/motd third; echo >' gossamer edit app/motd", 4,
           "app/motd was changed by another client");
    expect("VISUAL='echo {broken >' gossamer edit app/a.json", 2, "invalid JSON at line 1");
    expect("VISUAL='echo [1] >' gossamer edit app/a.json && gossamer get app/a.json", 0, "[1]");
    expect("echo text | gossamer file put - notes/file && VISUAL='echo >' gossamer edit notes/file",
           4, "notes/file is a file");
    expect("gossamer set notes/key a && VISUAL='echo b >' gossamer edit notes/key", 0, "stored");
}

#define URL "U=http://127.0.0.1:$GOSSAMER_ADDR/v1/kv/app/kept; "
#define PUT "curl -sf -X PUT -H 'Gossamer-Meta-Who: me' -H 'Cache-Control: max-age=9' -d one "
#define BESIDE                                                                                     \
    URL "C=$(curl -sI $U | grep Gossamer-Context | tr -d '\\r'); " PUT "-H \"$C\" $U?ttl=2h; "     \
        "curl -sf -X PUT -d two -H \"$C\" $U?ttl=1h; "

/* Fails unless app/kept has the fields of PUT, and about two hours to live. */
static void expect_kept(void)
{
    expect(URL "curl -sI $U", 0, "Gossamer-Meta-Who: me\r\n");
    assert_non_null(strstr(said, "Cache-Control: max-age=9\r\n"));
    assert_null(strstr(said, "Gossamer-Siblings"));
    expect(URL "E=$(curl -sI $U | sed -n 's/^Gossamer-Expires: //p' | tr -d '\\r'); "
               "echo $((($(date -d \"$E\" +%s) - $(date +%s) + 1800) / 3600)) hours",
           0, "2 hours");
}

TEST_WITH(test_a_changed_value_keeps_its_fields_and_its_time_to_live, find_tool, NULL)
{
    expect(URL PUT "$U?ttl=2h; VISUAL='echo other >' gossamer edit app/kept", 0, "stored");
    expect_kept();
    expect(BESIDE "gossamer resolve app/kept --keep 2", 0, "replacing 2 values");
    expect_kept();
    expect(BESIDE "gossamer resolve app/kept merged", 0, "replacing 2 values");
    expect_kept();
}

TEST_WITH(test_a_changed_value_does_not_get_a_later_ttl_of_its_namespace, find_tool, NULL)
{
    expect("gossamer set aging/k v; gossamer namespaces set aging ttl=1h;"
           "VISUAL='echo other >' gossamer edit aging/k && "
           "curl -si http://127.0.0.1:$GOSSAMER_ADDR/v1/kv/aging/k",
           0, "other");
    assert_null(strstr(said, "Gossamer-Expires"));
}

/* --- at a terminal */

static void expect_shown(const char *line, unsigned columns, const char *text)
{
    char *argv[] = {"bash", "-c", (char *)(uintptr_t)line, NULL};

    terminal_start(&terminal, argv, columns);
    if (!terminal_shows(&terminal, text, 60))
        fail_msg("%s: no \"%s\" in: %s", line, text, terminal.text);
    (void)terminal_end(&terminal);
}

/* Last: a peer is missing afterwards. */
/* A browser is started where somebody sits, by the desktop's own way, and never from a script. */
TEST_WITH(test_page, find_tool, NULL)
{
    static const char desktop[] = "DISPLAY=:7 WAYLAND_DISPLAY= BROWSER= PATH=$TMPDIR/bin:$PATH";
    static const char wait[] = "i=0; until [ -s $TMPDIR/opened ] || [ $((i += 1)) -gt 100 ]; do "
                               "sleep 0.1; done; cat $TMPDIR/opened";
    char line[600];

    expect("gossamer ui && curl -s --noproxy '*' \"$(gossamer ui)\"", 0, "<title>");
    expect("mkdir $TMPDIR/bin && cd $TMPDIR/bin && "
           "printf '#!/bin/sh\\necho \"opened $*\" >$TMPDIR/opened\\n' >xdg-open && "
           "cp xdg-open browser && chmod +x xdg-open browser",
           0, "");
    snprintf(line, sizeof line, "%s gossamer ui && sleep 0.5; ls $TMPDIR/opened", desktop);
    expect(line, 2, "No such file");
    snprintf(line, sizeof line, "%s gossamer ui; %s", desktop, wait);
    expect_shown(line, 80, "opened http://127.0.0.1:");
    expect("command -v xdg-open", 0, "xdg-open");
    snprintf(line, sizeof line,
             "rm $TMPDIR/opened; DISPLAY= WAYLAND_DISPLAY= BROWSER=$TMPDIR/bin/browser "
             "gossamer ui; %s",
             wait);
    expect_shown(line, 80, "opened http://127.0.0.1:");
}

/* With as many peers as copies nothing can move, and something is lost all the same. */
TEST_WITH(test_preview, find_tool, NULL)
{
    expect("gossamer ring preview remove=peer-3", 0, "every key would have 2 copies instead of 3");
    expect("gossamer ring preview add=1 remove=peer-3 | grep -c 'in place of'", 1, "0");
}

TEST_WITH(test_nothing_is_said, find_tool, NULL)
{
    expect("gossamer del app/never", 0, "no such key: app/never");
    expect("gossamer crdt del app/never", 0, "no such key: app/never");
    expect("gossamer crdt incr app/visits; gossamer del app/visits", 0, "deleted app/visits");
    expect("gossamer token list", 0, "there are no tokens");
    expect("gossamer locks app", 0, "no client holds or waits for a lock");
    expect("gossamer token list 2>/dev/null | wc -c", 0, "0");
}

/* What others have written gives no orders here; a pipe gets it as it is. */
TEST_WITH(test_text_of_others, find_tool, NULL)
{
    expect("printf 'a\\033[2Jb' | gossamer set app/evil -", 0, "");
    expect_shown("gossamer get app/evil", 80, "a\\x1B[2Jb");
    expect("gossamer get app/evil", 0, "a\033[2Jb");
    expect("printf 'a\\0b' | gossamer set app/binary -", 0, "");
    expect_shown("gossamer get app/binary", 80,
                 "the value is binary (3 bytes); save it with `gossamer get app/binary >FILE`");
}

TEST_WITH(test_near_misses, find_tool, NULL)
{
    expect("gossamer set app/greeting good-day", 0, "");
    expect_shown("gossamer get app/greting", 80, "did you mean \"greeting\"?");
    expect_shown("gossamer get appp/greeting", 80, "did you mean \"app\"?");
    expect("gossamer mebmers", 2, "did you mean \"gossamer members\"?");
    expect("gossamer get app/greeting --consistancy one", 2, "did you mean \"--consistency\"?");
}

TEST_WITH(test_colours_and_width, find_tool, NULL)
{
    expect_shown("TERM=xterm gossamer members", 200, "\033[32malive\033[0m");
    expect_shown("TERM=xterm NO_COLOR=1 gossamer members", 200, "alive");
    assert_null(strstr(terminal.text, "\033["));
    expect_shown("gossamer members", 60, "some columns are hidden; use `-o wide`");
}

TEST_WITH(test_json, find_tool, NULL)
{
    expect("gossamer health -o json", 0, "{\"ready\":true,\"checks\":{");
    expect("gossamer ui -o json", 0, "{\"url\":");
    expect("gossamer overlay lookup app/greeting", 0, "peer-");
}

TEST_WITH(test_restore_replaces_a_policy_that_evicts_no_less, find_tool, NULL)
{
    expect("gossamer namespaces set lfu conflict=strong placement=together && "
           "gossamer namespaces set lfu eviction=volatile-ttl quota_bytes=100000 && "
           "gossamer set lfu/k v && f=$(mktemp) && gossamer backup $f --ns lfu && "
           "gossamer namespaces set lfu eviction=allkeys-lfu && "
           "gossamer restore $f --replace --yes && rm $f && gossamer namespaces show lfu",
           0, "volatile-ttl");
}

/* --- redis copy: from the namespace `from` at one peer to `to` at another */

static uint16_t copy_ports[2];
static int old, new; /* clients of these */

FIXTURE(find_servers)
{
    int failure = find_tool(state);

    if (copy_ports[0] == 0) {
        char listen[48];
        /* Its limit is lower than the source's, so that it refuses some elements. */
        const char *const target[] = {
            "--set", listen, "--set", "resp.namespace=to", "--set", "http.value_max=1MiB", NULL};

        copy_ports[0] = redis_start(cluster_add(), "resp.namespace=from");
        copy_ports[1] = proc_port();
        snprintf(listen, sizeof listen, "resp.listen=127.0.0.1:%u", copy_ports[1]);
        peer_start_with(cluster_add(), target);
        cluster_await_full(5);
        expect("gossamer namespaces set from conflict=strong && gossamer namespaces set to "
               "conflict=strong",
               0, "");
        old = redis_connect(copy_ports[0]);
        new = redis_connect(copy_ports[1]);
    }
    assert_string_equal(redis_ask(old, "FLUSHDB"), "+OK\r\n");
    assert_string_equal(redis_ask(new, "FLUSHDB"), "+OK\r\n");
    return failure;
}

static void expect_copy(const char *path, int code, const char *text)
{
    char line[200];

    snprintf(line, sizeof line, "gossamer redis copy redis://127.0.0.1:%u redis://127.0.0.1:%u%s",
             copy_ports[0], copy_ports[1], path);
    expect(line, code, text);
}

static void write_all(int server, const char *const *commands)
{
    for (; *commands; commands++) {
        const char *reply = redis_ask(server, *commands);

        if (reply[0] == '-')
            fail_msg("%s: %s", *commands, reply);
    }
}

static void expect_same(const char *const *commands)
{
    static char was[SAID_MAX];

    for (; *commands; commands++) {
        snprintf(was, sizeof was, "%s", redis_ask(old, *commands));
        assert_string_equal(redis_ask(new, *commands), was);
    }
}

#define COMMANDS(...) ((const char *const[]){__VA_ARGS__, NULL})

TEST_WITH(test_keepttl_does_not_add_the_ttl_of_an_eventual_namespace, find_servers, NULL)
{
    int client = redis_connect(copy_ports[0]);

    write_all(client, COMMANDS("SELECT later", "SET k 1"));
    expect("gossamer namespaces set later ttl=1h", 0, "");
    write_all(client, COMMANDS("SET k 2 KEEPTTL"));
    assert_string_equal(redis_ask(client, "TTL k"), ":-1\r\n");
    close(client);
}

/* The list takes 1,000 synced writes in a row. */
TEST_WITH(test_redis_copy_skips_a_key_that_could_expire_on_the_way, find_servers, NULL)
{
    for (unsigned i = 0; i < 40; i++)
        write_all(old, COMMANDS("EVAL local~t={}for~i=1,5000~do~t[i]=i~end~"
                                "return~redis.call('rpush',KEYS[1],unpack(t)) 1 long"));
    expect("gossamer namespaces set to ttl=1s", 0, "");
    expect_copy("", 8, "too long for the `ttl`");
    expect("gossamer namespaces set to ttl=none", 0, "");
}

/* What Redis clients see at both servers after it. */
TEST_WITH(test_redis_copy, find_servers, NULL)
{
    write_all(old, COMMANDS("SET text hello", "SET brief x PX 600000",
                            "SETRANGE wide 2000000 x", /* more than a peer takes at once */
                            "RPUSH list a b c", "PEXPIRE list 600000", "SADD set a b",
                            "HSET hash f v g w", "ZADD zset 1.5 m 2 n",
                            "EVAL for~i=1,1000~do~redis.call('rpush',KEYS[1],i)end 1 long"));
    for (unsigned i = 0; i < 2; i++) { /* again: the same */
        expect_copy("", 0, "copied 8 keys");
        expect_same(COMMANDS("GET text", "GET brief", "LRANGE list 0 -1", "LRANGE long 0 -1",
                             "SMEMBERS set", "HGETALL hash", "ZRANGE zset 0 -1 WITHSCORES",
                             "TTL text", "TTL set", "STRLEN wide", "GETRANGE wide 2000000 -1"));
        assert_string_not_equal(redis_ask(new, "TTL brief"), ":-1\r\n");
        assert_string_not_equal(redis_ask(new, "TTL list"), ":-1\r\n");
    }
}

TEST_WITH(test_redis_copy_keeps_the_ttls_of_hash_fields, find_servers, NULL)
{
    char line[200];

    expect("gossamer namespaces set expiring conflict=strong placement=together && "
           "gossamer namespaces set kept conflict=strong placement=spread",
           0, "");
    write_all(old, COMMANDS("SELECT expiring",
                            "EVAL for~i=1,900~do~redis.call('hset',KEYS[1],i,i)end 1 h",
                            "HEXPIRE h 600 FIELDS 2 1 900"));
    write_all(new, COMMANDS("SELECT kept"));
    snprintf(line, sizeof line,
             "gossamer redis copy redis://127.0.0.1:%u/expiring redis://127.0.0.1:%u/kept",
             copy_ports[0], copy_ports[1]);
    for (unsigned i = 0; i < 2; i++) { /* the second copy is renamed */
        expect(line, 0, "copied 1 keys");
        assert_string_equal(redis_ask(new, "HLEN h"), ":900\r\n");
        assert_string_equal(redis_ask(new, "HPERSIST h FIELDS 3 1 2 900"),
                            "*3\r\n:1\r\n:-1\r\n:1\r\n");
    }
    write_all(old, COMMANDS("DEL h", "SELECT 0"));
    write_all(new, COMMANDS("DEL h", "SELECT 0"));
}

TEST_WITH(test_redis_copy_warns_about_functions, find_servers, NULL)
{
    write_all(old,
              COMMANDS("FUNCTION LOAD #!lua~name=a\nredis.register_function('f',function()end)"));
    expect_copy("", 0, "function libraries are not copied");
    write_all(old, COMMANDS("FUNCTION FLUSH"));
}

TEST_WITH(test_redis_copy_onto_itself, find_servers, NULL)
{
    write_all(old, COMMANDS("EVAL for~i=1,1000~do~redis.call('rpush',KEYS[1],i)end 1 long"));
    expect_copy("/from", 2, "are the same database");
    assert_string_equal(redis_ask(old, "LLEN long"), ":1000\r\n");
    assert_string_equal(redis_ask(old, "KEYS *copy*"), "*0\r\n");
}

TEST_WITH(test_redis_copy_leaves_no_part, find_servers, NULL)
{
#define UNFIT "EVAL return~redis.call('rpush',KEYS[1],'a',string.rep('x',2000000),'b') 1 "
    write_all(old, COMMANDS(UNFIT "fresh", UNFIT "taken"));
    write_all(new, COMMANDS("SADD taken mine"));
    expect_copy("", 8, "2 keys could not be copied");
    assert_string_equal(redis_ask(new, "KEYS *"), "*1\r\n$5\r\ntaken\r\n");
    assert_string_equal(redis_ask(new, "SMEMBERS taken"), "*1\r\n$4\r\nmine\r\n");
}

TEST_WITH(test_redis_copy_of_streams, find_servers, NULL)
{
    write_all(old, COMMANDS("EVAL for~i=1,400~do~redis.call('xadd',KEYS[1],i,'f',i)end 1 log",
                            "XGROUP CREATE log g 0", "XGROUP CREATECONSUMER log g idle",
                            "XREADGROUP GROUP g c COUNT 210 STREAMS log >", "XACK log g 1 3 4",
                            "XDEL log 400", "XADD gone 5-5 f v", "XDEL gone 5-5",
                            "EVAL local~t={}for~i=1,1200~do~t[i]=i~end~"
                            "redis.call('xadd',KEYS[1],1,unpack(t)) 1 wide"));
    expect_copy("", 0, "copied 3 keys");
    expect_same(COMMANDS("XRANGE log - +", "XRANGE wide - +", "XINFO STREAM gone",
                         "XINFO GROUPS log", "XPENDING log g", "XADD log 400 f v",
                         "XREADGROUP GROUP g c COUNT 2 STREAMS log 0",
                         "XREADGROUP GROUP g c COUNT 2 STREAMS log >"));
}

/* No page of 200 elements fits into an answer, and RENAME takes neither. */
TEST_WITH(test_redis_copy_above_8_MiB, find_servers, NULL)
{
    for (unsigned i = 0; i < 18; i++)
        write_all(old, COMMANDS("EVAL for~i=1,5~do~redis.call('rpush',KEYS[1],"
                                "string.rep(i,100000))end 1 heavy",
                                "EVAL for~i=1,50~do~redis.call('hset',KEYS[1],"
                                "redis.call('hlen',KEYS[1]),string.rep('x',10000))end 1 hash"));
    write_all(new, COMMANDS("SET heavy light"));
    expect_copy("", 0, "copied 2 keys");
    expect_same(COMMANDS("LLEN heavy", "HLEN hash", "HGET hash 899", "KEYS *",
                         "EVAL return~redis.sha1hex(redis.call('lindex',KEYS[1],88)) 1 heavy"));
}

static bool is_counted(void *context)
{
    (void)context;
    return strstr(redis_ask(old, "INFO keyspace"), "db5:") != NULL;
}

TEST_WITH(test_redis_copy_names_other_databases, find_servers, NULL)
{
    write_all(old, COMMANDS("SELECT 5", "SET k v", "SELECT 0"));
    cluster_await(is_counted, NULL, 30, "the key of database 5 is counted");
    expect_copy("", 0, "database 5 also has keys");
}

TEST_WITH(test_redis_copy_gives_up_on_a_silent_server, find_servers, NULL)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int silent = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socklen_t size = sizeof address;
    char line[200];

    assert_int_equal(bind(silent, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(silent, (struct sockaddr *)&address, &size), 0);
    snprintf(line, sizeof line,
             "gossamer redis copy --timeout 300ms redis://127.0.0.1:%u redis://127.0.0.1:%u",
             ntohs(address.sin_port), copy_ports[1]);
    expect(line, 5, "Connection refused");
    assert_int_equal(listen(silent, 1), 0);
    expect(line, 5, "does not respond within the timeout");
    close(silent);
}

TEST_WITH(test_redis_copy_tells_no_password, find_servers, NULL)
{
    static const struct {
        const char *from;
        int code;
    } rows[] = {{"redis://:secret@127.0.0.1:%u/No!", 7},
                {"rediss://:secret@127.0.0.1:%u", 5},
                {"rediss://127.0.0.1:1/secret@127.0.0.1:%u", 2},
                {"redis://127.0.0.1:1/secret@127.0.0.1:%u", 2},
                {"redis://:secret@127.0.0.1:1/%u", 5}};

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *port = strchr(rows[i].from, '%');
        char line[200];

        snprintf(line, sizeof line, "gossamer redis copy '%.*s%u%s' redis://127.0.0.1:%u",
                 (int)(port - rows[i].from), rows[i].from, copy_ports[0], port + 2, copy_ports[1]);
        expect(line, rows[i].code, "error:");
        assert_null(strstr(said, "secret"));
    }
}

/* Fails unless every line of the last output is a warning about the machine that runs the test,
 * whose disk may really be full or slow. */
static void expect_host_warnings(void)
{
    char *rest;

    assert_true(said[0] != 0);
    for (char *line = strtok_r(said, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        if (!strstr(line, "GB are free on the disk of") && !strstr(line, "ms to commit a write") &&
            !strstr(line, "files and connections"))
            fail_msg("gossamer doctor: %s", line);
}

TEST_WITH(test_doctor, find_tool, NULL)
{
    expect("curl -s --noproxy '*' http://127.0.0.1:$GOSSAMER_ADDR/metrics | "
           "grep -E '^gossamer_(files_max|disk_(size|free)_bytes|store_commit_microseconds) [1-9]' "
           "| wc -l",
           0, "4");
    if (shell("gossamer doctor") == 0)
        assert_non_null(strstr(said, "5 peers checked, no problems found"));
    else
        expect_host_warnings();
    peer_kill(&cluster.peers[2]);
    for (unsigned i = 0; i < 100 && shell("gossamer doctor") != 6; i++)
        proc_pause(200);
    expect("gossamer doctor", 6, "start the peer or fix its network");
}

/* Keys of all types that Redis clients make where keys have no order. */
TEST_WITH(test_convert, find_tool, NULL)
{
    assert_int_equal(
        shell("P=http://127.0.0.1:$GOSSAMER_ADDR/v1; set -e;"
              "gossamer set old/text hello; gossamer set old/brief x --ttl 90d;"
              "head -c 100000 /dev/urandom >$TMPDIR/big; curl -sfT $TMPDIR/big $P/kv/old/big;"
              "gossamer crdt incr old/count 41; gossamer crdt sadd old/set a 'b c';"
              "gossamer crdt hset old/hash f v; gossamer crdt flag old/flag true;"
              "curl -sf $P/crdt/old/hash -d '{\"map\":{\"update\":{\"n\":"
              "{\"counter\":{\"add\":5}}}}}'"),
        0);
    expect("gossamer namespaces convert old new", 8,
           "copied 6 keys from old to new; 0 already existed");
    assert_non_null(strstr(said, "skipped: flag: it has the type flag"));
    expect("gossamer get new/text", 0, "hello");
    expect("curl -s http://127.0.0.1:$GOSSAMER_ADDR/v1/kv/new/big | cmp - $TMPDIR/big && echo same",
           0, "same");
    expect("curl -si http://127.0.0.1:$GOSSAMER_ADDR/v1/kv/new/brief", 0, "Gossamer-Expires: ");
    expect("curl -s http://127.0.0.1:$GOSSAMER_ADDR/v1/redis/new/count -d '{\"do\":[[\"INCR\"]]}'",
           0, "{\"results\":[42]}");
    expect("gossamer crdt get new/set -o json", 0, "\"value\":[\"a\",\"b c\"]");
    expect("gossamer crdt get new/hash -o json", 0, "{\"f\":\"v\",\"n\":\"5\"}");
    expect("for i in $(seq 21); do gossamer crdt sadd pages/large $(seq ${i}00 ${i}49); done "
           "2>/dev/null;"
           "gossamer crdt get pages/large -o json | jq '.value | length'",
           0, "1050");
    /* Again: what has changed there stays, what was missing comes. */
    expect("gossamer kv del new/text; gossamer namespaces convert old new -o json", 8,
           "\"copied\":1,\"there\":5,");
    expect("gossamer get new/count", 0, "42");
    expect("gossamer crdt get old/count", 0, "41");
    /* Keys that are no text were passed over without a word. */
    expect("P=http://127.0.0.1:$GOSSAMER_ADDR/v1/kv; curl -sfX PUT -d held $P/odd/a%00%FF%25 && "
           "gossamer namespaces convert odd even && curl -sf $P/even/a%00%FF%25",
           0, "held");
    expect("head -c 2000000 /dev/zero | gossamer file put - bucket/large && "
           "echo text | gossamer file put - bucket/small && "
           "gossamer namespaces convert bucket copy",
           8, "skipped: large: it is a large file");
    expect("gossamer ls copy -o json | jq -c '[.. | .key? // empty]'", 0, "[\"small\"]");
    expect("gossamer namespaces convert none new", 3, "there is nothing in namespace");
    expect("gossamer namespaces set weak ttl=1h; gossamer namespaces convert old weak", 4,
           "weak already has settings and is not strong");
}

TEST_WITH(test_convert_copies_text_with_a_zero_byte, find_servers, NULL)
{
    char line[400];

    snprintf(line, sizeof line,
             "export GOSSAMER_ADDR=%u; gossamer set zero/x 1 && "
             "printf '%%s\\n' 'SELECT zero' 'HSET h f \"a\\x00b\"' | redis-cli -p %u && "
             "gossamer namespaces convert zero zero2 && gossamer crdt get zero2/h | tr '\\0' 0",
             cluster.peers[3].http, copy_ports[0]);
    expect(line, 0, "f\ta0b");
}

TEST_WITH(test_convert_does_not_take_a_nested_map_for_bytes, find_servers, NULL)
{
    char line[600];

    snprintf(line, sizeof line,
             "export GOSSAMER_ADDR=%u; curl -sf 127.0.0.1:$GOSSAMER_ADDR/v1/crdt/nest/h -d "
             "'{\"map\":{\"update\":{\"f\":{\"map\":{\"update\":"
             "{\"b64\":{\"register\":{\"set\":\"/w==\"}}}}}}}}' && "
             "printf '%%s\\n' 'SELECT nest' 'HSET h g \"\\xff\"' | redis-cli -p %u && "
             "gossamer namespaces convert nest nest2",
             cluster.peers[3].http, copy_ports[0]);
    expect(line, 8, "types that Redis does not have");
    snprintf(line, sizeof line, "curl -sf 127.0.0.1:%u/v1/crdt/nest2/h", cluster.peers[3].http);
    expect(line, 0, "\"value\":{\"g\":{\"b64\":\"/w==\"}}");
}

/* This test comes last, because the cluster requires a token afterwards. */
TEST_WITH(test_redis_copy_stops_if_the_target_needs_a_token, find_servers, NULL)
{
    char line[400];

    write_all(old, COMMANDS("SET a 1", "SET b 2"));
    snprintf(line, sizeof line,
             "T=$(gossamer --addr %u token add ops admin,read,write | "
             "grep -om1 'gos_[A-Za-z0-9_-]*') && "
             "gossamer redis copy redis://:$T@127.0.0.1:%u redis://127.0.0.1:%u",
             cluster.peers[3].http, copy_ports[0], copy_ports[0]);
    expect(line, 7, "requires a password");
    assert_null(strstr(said, "could not be copied"));
}

/* With five peers, `namespaces convert` takes a round trip for each partition. */
static const char *const FEW_PARTITIONS[] = {"--set", "cluster.partitions=1024", NULL};

TEST_CLUSTER(3, FEW_PARTITIONS);
