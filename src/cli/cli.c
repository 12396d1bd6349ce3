/* cli.c: the table of commands. Help, did-you-mean and dispatch are made of it. */
#include "cli_lock.h"

#include <locale.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

const struct cli_option_row cli_options[OPTION_COUNT] = {
    [OPTION_HELP] = {"help", 'h', NULL, "show this help"},
    [OPTION_ADDR] = {"addr", 0, "ADDR", "http[s]://host:port or unix:/path (or GOSSAMER_ADDR)"},
    [OPTION_OUTPUT] = {"output", 'o', "table|wide|json", "json is the body of the API itself"},
    [OPTION_TOKEN_FILE] = {"token-file", 0, "FILE", "token to send (or GOSSAMER_TOKEN)"},
    [OPTION_CA_FILE] = {"ca-file", 0, "FILE", "PEM; whom https trusts (or GOSSAMER_CA)"},
    [OPTION_CERT_FILE] = {"cert-file", 0, "FILE",
                          "PEM; certificate and key to show (or GOSSAMER_CERT)"},
    [OPTION_TIMEOUT] = {"timeout", 0, "TIME", "give up after this long (10s)"},
    [OPTION_WAIT] = {"wait", 0, "TIME", "wait so long for the peer or the lock (7d at most)"},
    [OPTION_NS] = {"ns", 0, "NS", "namespace (of an import: packages)"},
    [OPTION_VERIFY] = {"verify", 0, NULL, "compare, or check"},
    [OPTION_CONNECTIONS] = {"connections", 0, "N", "requests in flight (32)"},
    [OPTION_LIMIT] = {"limit", 0, "N", "at most so many: keys, or holders of a lock"},
    [OPTION_CONSISTENCY] = {"consistency", 0, "one|quorum|all", "owners that must answer"},
    [OPTION_CONTEXT] = {"context", 0, "TOKEN", "what the write replaces"},
    [OPTION_METHOD] = {"method", 'X', "METHOD", "HTTP method (GET)"},
    [OPTION_DATA] = {"data", 'd', "TEXT", "body to send"},
    [OPTION_FORCE] = {"force", 0, NULL,
                      "keys: leave behind who has not acknowledged; forget: though most are away"},
    [OPTION_REPLACE] = {"replace", 0, NULL,
                        "of two, the archive's row, or the file's last, counts"},
    [OPTION_WATCH] = {"watch", 0, NULL, "show it again and again, until nothing is left"},
    [OPTION_TTL] = {"ttl", 0, "TIME", "how long it lives: 30s, 12h, 7d"},
    [OPTION_USES] = {"uses", 0, "N", "newcomers it admits (1)"},
    [OPTION_REVOKE] = {"revoke", 0, NULL,
                       "expel it, dead or alive: its key is never admitted again"},
    [OPTION_PREFIX] = {"prefix", 0, NULL, "all keys that begin so"},
    [OPTION_FORMAT] = {"format", 0, "FORMAT", "lines, csv, tsv, json or ndjson (found out)"},
    [OPTION_KEY] = {"key", 0, "COLUMN",
                    "column with the keys; header field that is compared; restore: NS/KEY"},
    [OPTION_VALUE] = {"value", 0, "COLUMN", "and of the one with the values (all, as JSON)"},
    [OPTION_HEADER] = {"header", 0, "yes|no", "whether the first line names the columns"},
    [OPTION_DELIMITER] = {"delimiter", 0, "CHAR", "what parts the columns, such as ';' or tab"},
    [OPTION_ENCODING] = {"encoding", 0, "NAME", "of the text, such as WINDOWS-1252 (UTF-8)"},
    [OPTION_DRY_RUN] = {"dry-run", 0, NULL,
                        "show what would be stored or lost, and change nothing"},
    [OPTION_YES] = {"yes", 'y', NULL,
                    "do not ask; scripts need it for del --prefix and forget --force"},
    [OPTION_VERSION] = {"version", 0, NULL, "the version of this program"},
    [OPTION_ALL] = {"all", 0, NULL, "show namespaces without settings, too"},
    [OPTION_WORDS] = {"words", 0, "TEXT", "who holds the lock, for others to see: an address"},
    [OPTION_OBSERVE] = {"observe", 0, NULL, "show each new leader, and do not run for it"},
    [OPTION_FENCE] = {"fence", 0, "LOCK:TOKEN", "write only while this token holds the lock"},
    [OPTION_MAN] = {"man", 0, NULL, "as a manual page: gossamer help --man | man -l -"},
    [OPTION_KEEP] = {"keep", 0, "N", "of several values this one, as resolve counts them"},
    [OPTION_TARGET] = {"target", 0, "PERCENT", "load that instances shall have (70)"},
    [OPTION_SLOPPY] = {"sloppy", 0, NULL, "peers that own no copy may stand in for owners"},
    [OPTION_PORT] = {"port", 0, "N", "where it listens"},
    [OPTION_ADDRESS] = {"address", 0, "HOST", "of the service (that of the peer)"},
    [OPTION_ID] = {"id", 0, "ID", "its id (made of name and port, or host and path)"},
    [OPTION_TAGS] = {"tags", 0, "TAG,...", "what it can be asked for by"},
    [OPTION_WEIGHT] = {"weight", 0, "N", "share of the requests beside others (1)"},
    [OPTION_HTTP_CHECK] = {"http-check", 0, "PATH", "it is healthy while this answers 2xx"},
    [OPTION_TCP_CHECK] = {"tcp-check", 0, NULL, "it is healthy while its port takes connections"},
    [OPTION_GRPC_CHECK] = {"grpc-check", 0, NULL, "it is healthy while it says so by gRPC"},
    [OPTION_TTL_CHECK] = {"ttl-check", 0, "TIME", "it is healthy while heartbeats come so often"},
    [OPTION_INTERVAL] = {"interval", 0, "TIME",
                         "between two checks (10s), or looks at the load (15s)"},
    [OPTION_REASON] = {"reason", 0, "TEXT", "shown to others"},
    [OPTION_NO_WAIT] = {"no-wait", 0, NULL, "do not wait for the first look of its checks"},
    [OPTION_PATH] = {"path", 0, "PATH", "requests whose path begins so (/)"},
    [OPTION_POLICY] = {"policy", 0, "POLICY",
                       "least_conn, round_robin, weighted, latency, client, key, random or first"},
    [OPTION_READS] = {"reads", 0, "TAG", "instances that get GET, HEAD and OPTIONS (all)"},
    [OPTION_WRITES] = {"writes", 0, "TAG", "instances that get all other requests (all)"},
    [OPTION_MAX_REQUESTS] = {"max-requests", 0, "N",
                             "that an instance has of one peer at once; more wait (any)"},
    [OPTION_CACHE] = {"cache", 0, "SIZE", "answers that each peer keeps: 64MB"},
    [OPTION_RATE] = {"rate", 0, "N/s|N/m", "requests that a client may make"},
    [OPTION_BURST] = {"burst", 0, "N", "and at once (N of the rate)"},
    [OPTION_TCP] = {"tcp", 0, "PORT", "connections to this port of the peers, whatever they speak"},
    [OPTION_PROXY_PROTOCOL] = {"proxy-protocol", 0, "1|2",
                               "tell instances of TCP who the client is"},
    [OPTION_STICKY] = {"sticky", 0, NULL, "a cookie brings clients back to their instance"},
    [OPTION_HEDGE] = {"hedge", 0, NULL, "resend a read to another instance if the first hangs"},
};

const struct cli_alias cli_aliases[] = {
    {"get", "kv get", true},     {"set", "kv put", true},     {"put", "kv put", true},
    {"ls", "kv ls", true},       {"del", "kv del", true},     {"rm", "kv del", false},
    {"delete", "kv del", false}, {"list", "kv ls", false},    {"import", "kv import", false},
    {"peers", "members", false}, {"nodes", "members", false}, {"info", "status", false},
    {"remove", "forget", false}, {NULL, NULL, false},
};

/* Locks need such a namespace; said again it changes nothing. */
#define STRONG "gossamer namespaces set strong conflict=strong && "

static const struct cli_command commands[] = {
    {"members", "", "who is in the mesh", "gossamer members", 0, 0, 0, cli_members},
    {"rtt", "", "round trips between all peers", "gossamer rtt", 0, 0, 0, cli_rtt},
    {"status", "", "one screen: health, members, warnings", "gossamer status", 0, 0, 0, cli_status},
    {"doctor", "", "what is wrong with keys, peers, disks, clocks and network, and what to do",
     "gossamer doctor", 0, 0, 0, cli_doctor},
    {"kv get", "NS/KEY", "write a value to standard output", "gossamer kv get app/img/7 >photo.jpg",
     OPTION(CONSISTENCY), 1, 1, cli_kv_get},
    {"kv put", "NS/KEY [VALUE|-|@FILE]", "store a value", "gossamer kv put app/greeting hello",
     OPTION(CONSISTENCY) | OPTION(CONTEXT) | OPTION(TTL) | OPTION(SLOPPY) | OPTION(FENCE) |
         OPTION(YES),
     1, 2, cli_kv_put},
    {"kv del", "NS/KEY", "delete a key, or with --prefix many", "gossamer kv del app/greeting",
     OPTION(CONSISTENCY) | OPTION(CONTEXT) | OPTION(PREFIX) | OPTION(SLOPPY) | OPTION(FENCE) |
         OPTION(YES),
     1, 1, cli_kv_del},
    {"kv ls", "NS[/PREFIX]", "list keys in byte order", "gossamer kv ls app/img/ --limit 20",
     OPTION(LIMIT) | OPTION(CONSISTENCY), 1, 1, cli_kv_ls},
    {"edit", "NS/KEY", "change a value in your editor", "gossamer edit app/motd", 0, 1, 1,
     cli_edit},
    {"conflicts", "[NS[/PREFIX]]", "keys with several values: writes that did not see each other",
     "gossamer conflicts", 0, 0, 1, cli_conflicts},
    {"resolve", "NS/KEY [VALUE|-|@FILE]", "show such values side by side; keep one, or merge them",
     "gossamer resolve app/cart", OPTION(KEEP), 1, 2, cli_resolve},
    {"ui", "", "the address of the page for browsers, and open it if there is one", "gossamer ui",
     0, 0, 0, cli_ui},
    {"kv import", "FILE", "store many: CSV, TSV, JSON, lines KEY<tab>VALUE, stanzas with Package:",
     "gossamer kv import prices.csv --ns shop --key sku --dry-run",
     OPTION(NS) | OPTION(VERIFY) | OPTION(CONNECTIONS) | OPTION(FORMAT) | OPTION(KEY) |
         OPTION(VALUE) | OPTION(HEADER) | OPTION(DELIMITER) | OPTION(ENCODING) | OPTION(REPLACE) |
         OPTION(DRY_RUN),
     1, 1, cli_kv_import},
    {"crdt get", "NS/KEY", "what a counter, set, map, flag, register or sketch holds",
     "gossamer crdt get app/tags", OPTION(CONSISTENCY), 1, 1, cli_crdt_get},
    {"crdt incr", "NS/KEY [N]", "add to a counter (1)", "gossamer crdt incr app/hits 5",
     OPTION(CONSISTENCY), 1, 2, cli_crdt_incr},
    {"crdt sadd", "NS/KEY MEMBER...", "add members to a set",
     "gossamer crdt sadd app/tags red blue", OPTION(CONSISTENCY), 2, 64, cli_crdt_sadd},
    {"crdt srem", "NS/KEY MEMBER...", "remove members of a set", "gossamer crdt srem app/tags red",
     OPTION(CONSISTENCY) | OPTION(CONTEXT), 2, 64, cli_crdt_srem},
    {"crdt hset", "NS/KEY FIELD VALUE", "set a field of a map",
     "gossamer crdt hset app/user/7 name Ada", OPTION(CONSISTENCY), 3, 3, cli_crdt_hset},
    {"crdt hdel", "NS/KEY FIELD...", "remove fields of a map", "gossamer crdt hdel app/user/7 name",
     OPTION(CONSISTENCY) | OPTION(CONTEXT), 2, 64, cli_crdt_hdel},
    {"crdt flag", "NS/KEY true|false", "enable or disable a flag", "gossamer crdt flag app/on true",
     OPTION(CONSISTENCY) | OPTION(CONTEXT), 2, 2, cli_crdt_flag},
    {"crdt set", "NS/KEY VALUE", "set a register: the newest wins",
     "gossamer crdt set app/motto onward", OPTION(CONSISTENCY), 2, 2, cli_crdt_set},
    {"crdt observe", "NS/KEY ELEMENT...", "add to a sketch that counts different elements",
     "gossamer crdt observe app/visitors ada", OPTION(CONSISTENCY), 2, 64, cli_crdt_observe},
    {"crdt del", "NS/KEY", "delete a key of any type, with all that is in it",
     "gossamer crdt del app/tags", OPTION(CONSISTENCY) | OPTION(CONTEXT), 1, 1, cli_crdt_del},
    {"events", "", "what happened at the peer lately", "gossamer events", 0, 0, 0, cli_events},
    {"top", "", "keys that clients of the peer ask for most", "gossamer top", 0, 0, 0, cli_top},
    {"trace", "[ID]", "slow and traced requests of the peer; of one, where its time went",
     "gossamer trace 4bf92f35", 0, 0, 1, cli_trace},
    {"config show", "", "settings of the peer, and where each comes from", "gossamer config show",
     0, 0, 0, cli_config_show},
    {"config reload", "", "let the peer read its settings again", "gossamer config reload", 0, 0, 0,
     cli_config_reload},
    {"config log-level", "LEVEL", "log more or less: error, warn, info, debug, trace",
     "gossamer config log-level debug", 0, 1, 1, cli_log_level},
    {"ring show", "", "who owns how much", "gossamer ring show", 0, 0, 0, cli_ring_show},
    {"ring lookup", "NS/KEY", "who owns a key", "gossamer ring lookup app/greeting --verify",
     OPTION(VERIFY), 1, 1, cli_ring_lookup},
    {"ring preview", "add=N|remove=PEER|weight=PEER:N...", "what would move, and between whom",
     "gossamer ring preview add=1", 0, 1, 3, cli_ring_preview},
    {"overlay lookup", "NS/KEY", "find a key's place step by step",
     "gossamer overlay lookup app/greeting", 0, 1, 1, cli_overlay_lookup},
    {"backup", "FILE", "everything there is into a file; --verify checks one, no cluster needed",
     "gossamer backup /backup/monday.gossamer", OPTION(NS) | OPTION(VERIFY) | OPTION(YES), 1, 1,
     cli_backup},
    {"restore", "FILE [NS/PREFIX]", "bring back the keys of an archive that are absent",
     "gossamer restore /backup/monday.gossamer",
     OPTION(NS) | OPTION(KEY) | OPTION(PREFIX) | OPTION(REPLACE) | OPTION(YES), 1, 2, cli_restore},
    {"watch", "NS[/PREFIX]", "every change of keys as it happens", "gossamer watch app/img/", 0, 1,
     1, cli_watch},
    {"lock", "NS/NAME -- PROGRAM...", "run a program while nobody else holds the lock",
     STRONG "gossamer lock strong/backup -- ./backup.sh",
     OPTION(TTL) | OPTION(WAIT) | OPTION(LIMIT) | OPTION(WORDS), 2, CLI_ARGUMENTS_MAX, cli_lock},
    {"elect", "NS/NAME [-- PROGRAM...]", "run a program whenever this machine leads",
     STRONG "gossamer elect strong/primary --words 10.0.0.7:80 -- ./primary",
     OPTION(TTL) | OPTION(WORDS) | OPTION(OBSERVE), 1, CLI_ARGUMENTS_MAX, cli_elect},
    {"locks", "NS[/PREFIX]", "who holds which lock, and who waits", "gossamer locks strong", 0, 1,
     1, cli_locks},
    {"namespaces list", "", "namespaces with settings of their own", "gossamer namespaces list",
     OPTION(ALL), 0, 0, cli_space_list},
    {"namespaces show", "NS", "what holds for a namespace", "gossamer namespaces show app", 0, 1, 1,
     cli_space_show},
    {"namespaces set", "NS NAME=VALUE...",
     "change settings: consistency, conflict, ttl, replicas, quota_bytes, balance, sloppy",
     "gossamer namespaces set app conflict=lww ttl=12h", 0, 2, 8, cli_space_set},
    {"namespaces del", "NS", "back to the defaults; the namespace must be empty",
     "gossamer namespaces del app", 0, 1, 1, cli_space_del},
    {"namespaces convert", "OLD NEW",
     "copy what Redis clients keep into a strong namespace, where all their commands work",
     "gossamer namespaces convert default redis", 0, 2, 2, cli_space_convert},
    {"redis copy", "FROM TO", "copy a database of a Redis server to a peer, or back",
     "gossamer redis copy redis://10.0.0.7:6379 redis://127.0.0.1:19001", 0, 2, 2, cli_redis_copy},
    {"services", "[NAME]", "services people run: instances, health, where they are",
     "gossamer services --watch", OPTION(WATCH), 0, 1, cli_services},
    {"service add", "NAME", "register an instance at this peer, which checks it",
     "gossamer service add web --port 8080 --http-check /health",
     OPTION(PORT) | OPTION(ADDRESS) | OPTION(ID) | OPTION(TAGS) | OPTION(WEIGHT) |
         OPTION(HTTP_CHECK) | OPTION(TCP_CHECK) | OPTION(GRPC_CHECK) | OPTION(TTL_CHECK) |
         OPTION(INTERVAL) | OPTION(NO_WAIT),
     1, 1, cli_service_add},
    {"service remove", "ID[@PEER]", "take an instance out", "gossamer service remove web-8080", 0,
     1, 1, cli_service_remove},
    {"service drain", "ID[@PEER]",
     "send nothing new to an instance, and wait until it has no request",
     "gossamer service drain web-8080", 0, 1, 1, cli_service_drain},
    {"service maintenance", "ID[@PEER]", "count an instance as critical, whatever its checks say",
     "gossamer service maintenance web-8080 --reason upgrade", OPTION(REASON), 1, 1,
     cli_service_hold},
    {"service resume", "ID[@PEER]", "end draining and maintenance",
     "gossamer service resume web-8080", 0, 1, 1, cli_service_resume},
    {"service beat", "ID[@PEER] [STATE]", "a heartbeat: passing, warning or critical",
     "gossamer service beat web-8080", OPTION(REASON), 1, 2, cli_service_beat},
    {"service load", "ID[@PEER] PERCENT", "tell how busy an instance is",
     "gossamer service load web-8080 75", 0, 2, 2, cli_service_load},
    {"service scale", "NAME MIN MAX PROGRAM...",
     "run a program with the number of instances that the load asks for",
     "gossamer service scale web 2 10 ./set-instances", OPTION(TARGET) | OPTION(INTERVAL), 4, 64,
     cli_service_scale},
    {"routes", "", "which requests the proxy sends to which service", "gossamer routes", 0, 0, 0,
     cli_routes},
    {"route add", "[HOST] SERVICE",
     "send requests of a host, or * for all, or connections to a port, to a service",
     "gossamer route add shop.example shop --path /api",
     OPTION(PATH) | OPTION(POLICY) | OPTION(KEY) | OPTION(STICKY) | OPTION(HEDGE) | OPTION(ID) |
         OPTION(READS) | OPTION(WRITES) | OPTION(MAX_REQUESTS) | OPTION(CACHE) | OPTION(RATE) |
         OPTION(BURST) | OPTION(TCP) | OPTION(PROXY_PROTOCOL),
     1, 2, cli_route_add},
    {"route rm", "ID", "take a route out", "gossamer route rm shop.example-api", 0, 1, 1,
     cli_route_remove},
    {"leave", "", "hand the peer's data over, then stop it", "gossamer leave", OPTION(YES), 0, 0,
     cli_leave},
    {"forget", "PEER", "give up a dead peer at once; others take over its share",
     "gossamer forget peer-4", OPTION(REVOKE) | OPTION(FORCE) | OPTION(DRY_RUN) | OPTION(YES), 1, 1,
     cli_forget},
    {"weight", "PEER N", "change a peer's share of the data, 0 to 64; 0: it stores nothing",
     "gossamer weight peer-4 2", 0, 2, 2, cli_weight},
    {"keys list", "", "keys of the cluster, and who has them", "gossamer keys list", 0, 0, 0,
     cli_keys_list},
    {"keys add", "", "install a new key at all members; it opens, and seals nothing yet",
     "gossamer keys add", 0, 0, 0, cli_keys_add},
    {"keys use", "ID", "seal with this key from now on", "gossamer keys use 5ad1", OPTION(FORCE), 1,
     1, cli_keys_use},
    {"keys remove", "ID", "take a key away: it opens nothing from now on",
     "gossamer keys remove 07c2", OPTION(FORCE) | OPTION(YES), 1, 1, cli_keys_remove},
    {"invite", "", "make a token that admits a new peer: gossamerd --join TOKEN",
     "gossamer invite --ttl 1h --uses 1", OPTION(TTL) | OPTION(USES), 0, 0, cli_invite},
    {"token list", "", "API tokens, without their secrets", "gossamer token list", 0, 0, 0,
     cli_tokens_list},
    {"token add", "NAME SCOPES [NS/PREFIX]",
     "make an API token with some of read,write,metrics,admin",
     "gossamer token add ci read,write app/builds/ --ttl 30d", OPTION(TTL), 2, 3, cli_tokens_add},
    {"token revoke", "ID|NAME", "no peer lets it in any more", "gossamer token revoke ci",
     OPTION(YES), 1, 1, cli_tokens_revoke},
    {"jobs pause", "ID", "let a deletion or a move of data pause",
     "gossamer jobs pause delete-peer-1", 0, 1, 1, cli_jobs_pause},
    {"jobs resume", "ID", "let it go on", "gossamer jobs resume delete-peer-1", 0, 1, 1,
     cli_jobs_resume},
    {"jobs cancel", "ID", "end a deletion of many keys before it is done",
     "gossamer jobs cancel delete-peer-1", 0, 1, 1, cli_jobs_cancel},
    {"jobs", "", "what moves, how far it is, time left", "gossamer jobs --watch", OPTION(WATCH), 0,
     0, cli_jobs},
    {"rejoin", "", "let the peer forget all members and join again; its data stays",
     "gossamer rejoin", 0, 0, 0, cli_rejoin},
    {"drain", "", "let other peers coordinate; /readyz says 503", "gossamer drain", 0, 0, 0,
     cli_drain},
    {"undrain", "", "undo drain", "gossamer undrain", 0, 0, 0, cli_undrain},
    {"join", "ADDR...|TOKEN", "join the cluster of these mesh addresses, or of an invite",
     "gossamer join 10.0.0.7:7440", 0, 1, 64, cli_join},
    {"block", "PEER,...", "drop mesh traffic with these peers (for tests)",
     "gossamer block peer-4,peer-5", 0, 1, 1, cli_block},
    {"unblock", "", "undo block", "gossamer unblock", 0, 0, 0, cli_unblock},
    {"health", "", "exit 0 when the peer is ready, else 1", "gossamer health --wait 30s",
     OPTION(WAIT), 0, 0, cli_health},
    {"version", "", "versions of this program and of the peer", "gossamer version", 0, 0, 0,
     cli_version},
    {"completion", "bash|zsh|fish", "what a shell sources to complete words",
     "source <(gossamer completion bash)", 0, 1, CLI_ARGUMENTS_MAX, cli_completion},
    {"help", "[COMMAND]", "all commands, or the options of one", "gossamer help kv put",
     OPTION(MAN), 0, 3, cli_help_show},
    {"curl", "PATH", "one raw request", "gossamer curl /v1/self", OPTION(METHOD) | OPTION(DATA), 1,
     1, cli_curl},
};

const struct cli_command *cli_command_at(unsigned at)
{
    return at < sizeof(commands) / sizeof(commands[0]) ? &commands[at] : NULL;
}

/* Reads the token once, so that no command needs to know where it came from. */
static bool cli_token(struct cli *cli)
{
    const char *path = cli->options[OPTION_TOKEN_FILE], *text = getenv("GOSSAMER_TOKEN");
    struct buffer file;
    size_t size = 0;

    if (!path) {
        cli->token = text && text[0] ? strdup(text) : NULL;
        return true;
    }
    buffer_init(&file, 4096);
    if (!cli_read_file(path, &file))
        return false;
    while (size < file.size && file.data[size] > ' ' && file.data[size] < 0x7F)
        size++;
    cli->token = size ? strndup((const char *)file.data, size) : NULL;
    buffer_close(&file);
    return true;
}

static void cli_heard(int signal)
{
    (void)signal;
}

/* A write into a pipe that nobody reads fails, and work goes on. Programs that we start get back
 * what they are used to. */
static void cli_hear_pipe(void)
{
    struct sigaction before;

    if (sigaction(SIGPIPE, NULL, &before) == 0 && before.sa_handler == SIG_DFL)
        (void)sigaction(SIGPIPE, &(struct sigaction){.sa_handler = cli_heard}, NULL);
}

int cli_run(int argc, char **argv)
{
    struct cli cli = {0};
    int code;

    cli_hear_pipe();
    code = cli_parse(&cli, argc, argv);
    if (code != CLI_DONE || !cli.command)
        return code;
    (void)setlocale(LC_CTYPE, "C.UTF-8"); /* or tables show names in hex */
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        return cli_fail(CLI_FAILURE, NULL, "libcurl does not start");
    cli_table_whole(cli.is_wide);
    code = cli_token(&cli) ? cli.command->run(&cli) : CLI_USAGE;
    if ((fflush(stdout) != 0 || ferror(stdout)) && code == CLI_DONE)
        code = cli_unwritten();
    free(cli.token);
    curl_global_cleanup();
    return code;
}
