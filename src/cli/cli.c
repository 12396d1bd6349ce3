/* cli.c: the table of commands. Help, did-you-mean and dispatch are made of it. */
#include "cron/cli_cron.h"
#include "data/cli_lock.h"

#include <locale.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

const struct cli_option_row cli_options[OPTION_COUNT] = {
    [OPTION_HELP] = {"help", 'h', NULL, "show this help"},
    [OPTION_ADDR] = {"addr", 0, "ADDR",
                     "peer to connect to: http[s]://host:port or unix:/path (or GOSSAMER_ADDR)"},
    [OPTION_OUTPUT] = {"output", 'o', "table|wide|json",
                       "output format; `json` prints the API response unchanged"},
    [OPTION_TOKEN_FILE] = {"token-file", 0, "FILE",
                           "read the API token from this file (or set GOSSAMER_TOKEN)"},
    [OPTION_CA_FILE] = {"ca-file", 0, "FILE",
                        "PEM file with the CA certificates to trust (or GOSSAMER_CA)"},
    [OPTION_CERT_FILE] = {"cert-file", 0, "FILE",
                          "PEM file with a client certificate and key (or GOSSAMER_CERT)"},
    [OPTION_TIMEOUT] = {"timeout", 0, "TIME", "request timeout (default 10s)"},
    [OPTION_WAIT] = {"wait", 0, "TIME", "how long to wait for the peer or the lock (at most 7d)"},
    [OPTION_NS] = {"ns", 0, "NS", "namespace (import defaults to \"packages\")"},
    [OPTION_VERIFY] = {"verify", 0, NULL,
                       "check imported values (import), a file (backup) or replicas (ring lookup)"},
    [OPTION_CONNECTIONS] = {"connections", 0, "N", "number of concurrent requests (default 32)"},
    [OPTION_LIMIT] = {"limit", 0, "N",
                      "maximum number of keys to list (ls: 100000), or of holders of a lock"},
    [OPTION_CONSISTENCY] = {"consistency", 0, "one|quorum|all", "how many replicas must respond"},
    [OPTION_CONTEXT] = {"context", 0, "TOKEN",
                        "causal context (ETag) of the values that this write replaces"},
    [OPTION_METHOD] = {"method", 'X', "METHOD", "HTTP method (default GET)"},
    [OPTION_DATA] = {"data", 'd', "TEXT", "request body"},
    [OPTION_FORCE] = {"force", 0, NULL,
                      "proceed even if peers lack an encryption key, or most peers are down"},
    [OPTION_REPLACE] = {"replace", 0, NULL,
                        "overwrite existing keys (restore), or keep the last duplicate (import)"},
    [OPTION_WATCH] = {"watch", 0, NULL, "keep refreshing the output"},
    [OPTION_TTL] = {"ttl", 0, "TIME", "time to live, such as 30s, 12h or 7d"},
    [OPTION_USES] = {"uses", 0, "N", "number of peers that may join with the invite (default 1)"},
    [OPTION_REVOKE] = {"revoke", 0, NULL,
                       "expel the peer, even if it is alive, and never admit its identity again"},
    [OPTION_PREFIX] = {"prefix", 0, NULL, "apply to all keys that start with the given prefix"},
    [OPTION_FORMAT] = {"format", 0, "FORMAT",
                       "lines, csv, tsv, json, ndjson or env (default: detected)"},
    [OPTION_KEY] = {"key", 0, "COLUMN",
                    "key columns (import), header to hash (route add) or one NS/KEY (restore)"},
    [OPTION_VALUE] = {"value", 0, "COLUMN",
                      "column that holds the values (default: the whole row as JSON)"},
    [OPTION_HEADER] = {"header", 0, "yes|no", "whether the first row contains column names"},
    [OPTION_DELIMITER] = {"delimiter", 0, "CHAR", "column delimiter, such as ';' or tab"},
    [OPTION_ENCODING] = {"encoding", 0, "NAME",
                         "character encoding of the file, such as WINDOWS-1252 (default UTF-8)"},
    [OPTION_DRY_RUN] = {"dry-run", 0, NULL,
                        "show what would be stored or lost without changing anything"},
    [OPTION_YES] = {"yes", 'y', NULL,
                    "do not prompt; required in scripts for `del --prefix` and `forget --force`"},
    [OPTION_VERSION] = {"version", 0, NULL, "print the version of this program"},
    [OPTION_ALL] = {"all", 0, NULL, "also list namespaces that have no settings"},
    [OPTION_WORDS] = {"words", 0, "TEXT",
                      "text that identifies the lock holder to others, such as an address"},
    [OPTION_OBSERVE] = {"observe", 0, NULL,
                        "print each new leader without taking part in the election"},
    [OPTION_ZONE] = {"zone", 0, "ZONE",
                     "time zone of the schedule, such as Europe/Berlin (default UTC)"},
    [OPTION_MAX_DELAY] = {"max-delay", 0, "TIME",
                          "skip a scheduled run that cannot start within this time (default 1m)"},
    [OPTION_FENCE] = {"fence", 0, "LOCK:TOKEN",
                      "write only if the lock is still held with this fencing token"},
    [OPTION_SINCE] = {"since", 0, "TIME",
                      "start this long ago, such as 2h, or at a time such as 2026-11-21T10:00:00Z"},
    [OPTION_AT] = {"at", 0, "TIME",
                   "read the past: '10m ago', a local time such as 14:30, or an RFC 3339 time"},
    [OPTION_MAN] = {"man", 0, NULL, "print the man page: `gossamer help --man | man -l -`"},
    [OPTION_KEEP] = {"keep", 0, "N",
                     "keep value number N (resolve), or the newest N backups (backup)"},
    [OPTION_PARAMS] = {"params", 0, "JSON",
                       "query parameters: an array for `?`, or an object for `:name`"},
    [OPTION_MAP] = {"map", 0, "SQL", "MapReduce: the statement that each peer runs on its data"},
    [OPTION_REDUCE] = {"reduce", 0, "SQL",
                       "MapReduce: the statement that combines the rows, `FROM map`"},
    [OPTION_PARTIAL] = {"partial", 0, NULL,
                        "if some data is unreachable, query the rest and print a warning"},
    [OPTION_VERBATIM] =
        {"verbatim", 0, NULL,
         "keep the apostrophe in cells such as '=A1, and treat `$key` as an ordinary column"},
    [OPTION_NUMBERS] = {"numbers", 0, NULL,
                        "store cells such as 9.50 as JSON numbers, and empty cells as null"},
    [OPTION_TYPES] = {"types", 0, "[COLUMN=]TYPE,...",
                      "text, number, boolean or auto, as in auto,zip=text (repeatable)"},
    [OPTION_ROW_NUMBERS] = {"row-numbers", 0, NULL,
                            "use 1, 2, 3, ... as the keys, for a table without a unique column"},
    [OPTION_TARGET] = {"target", 0, "PERCENT", "target load per instance (default 70)"},
    [OPTION_SLOPPY] = {"sloppy", 0, NULL,
                       "let other peers store the write temporarily if replicas are down"},
    [OPTION_PORT] = {"port", 0, "N", "port of the instance"},
    [OPTION_ADDRESS] = {"address", 0, "HOST",
                        "address of the instance (default: the peer's address)"},
    [OPTION_ID] =
        {"id", 0, "ID",
         "id of the instance or route to add or replace (for an instance, NAME-PORT by default)"},
    [OPTION_TAGS] = {"tags", 0, "TAG,...", "tags by which the instance can be selected"},
    [OPTION_WEIGHT] = {"weight", 0, "N",
                       "share of requests relative to other instances (default 1)"},
    [OPTION_HTTP_CHECK] = {"http-check", 0, "PATH",
                           "health check: an HTTP GET of this path must return a 2xx status"},
    [OPTION_TCP_CHECK] = {"tcp-check", 0, NULL, "health check: the port must accept connections"},
    [OPTION_GRPC_CHECK] = {"grpc-check", 0, NULL,
                           "health check: use the gRPC health checking protocol"},
    [OPTION_TTL_CHECK] = {"ttl-check", 0, "TIME",
                          "health check: a heartbeat must arrive at least this often"},
    [OPTION_INTERVAL] = {"interval", 0, "TIME",
                         "time between health checks (default 10s) or load checks (default 15s)"},
    [OPTION_REASON] = {"reason", 0, "TEXT", "explanation to show with the instance's state"},
    [OPTION_NO_WAIT] =
        {"no-wait", 0, NULL,
         "do not wait for the first health check (service add) or the build (index add)"},
    [OPTION_PATH] = {"path", 0, "PATH", "match requests with this path prefix (default /)"},
    [OPTION_POLICY] = {"policy", 0, "POLICY",
                       "least_conn, round_robin, weighted, latency, client, key, random or first"},
    [OPTION_READS] = {"reads", 0, "TAG",
                      "send GET, HEAD and OPTIONS only to instances with this tag"},
    [OPTION_WRITES] = {"writes", 0, "TAG",
                       "send all but GET, HEAD and OPTIONS only to instances with this tag"},
    [OPTION_MAX_REQUESTS] =
        {"max-requests", 0, "N",
         "most requests that a peer sends to one instance at once; others wait"},
    [OPTION_CACHE] = {"cache", 0, "SIZE",
                      "cache responses, up to this size on each peer, such as 64MB"},
    [OPTION_RATE] = {"rate", 0, "N/s|N/m", "rate limit per client"},
    [OPTION_BURST] = {"burst", 0, "N",
                      "requests that a client may send at once (default: the number in --rate)"},
    [OPTION_TCP] = {"tcp", 0, "PORT",
                    "make every peer forward TCP connections that arrive at this port"},
    [OPTION_PROXY_PROTOCOL] = {"proxy-protocol", 0, "1|2",
                               "send a PROXY protocol header to the instances of a TCP route"},
    [OPTION_HTTPS] = {"https", 0, NULL,
                      "obtain a certificate for the host, and redirect HTTP to HTTPS"},
    [OPTION_HTTPS_REDIRECT] = {"https-redirect", 0, NULL,
                               "redirect HTTP to HTTPS, for a host with a certificate of your own"},
    [OPTION_NO_HTTPS_REDIRECT] = {"no-https-redirect", 0, NULL,
                                  "with --https, also serve plain HTTP"},
    [OPTION_HTTPS_PORT] = {"https-port", 0, "PORT",
                           "port in redirects to HTTPS (default: that of proxy.tls_listen)"},
    [OPTION_REDIRECT] = {"redirect", 0, "URL",
                         "redirect requests to this URL; the route then has no service"},
    [OPTION_REDIRECT_STATUS] = {"redirect-status", 0, "STATUS",
                                "status for --redirect: 301, 302, 303, 307 or 308 (default)"},
    [OPTION_STRIP_PREFIX] = {"strip-prefix", 0, NULL,
                             "remove the --path prefix from forwarded requests"},
    [OPTION_COMPRESS] = {"compress", 0, NULL, "compress text responses with gzip or zstd"},
    [OPTION_SET_HEADER] = {"set-header", 0, "NAME:VALUE",
                           "set a response header, or remove it if VALUE is empty (repeatable)"},
    [OPTION_REQUEST_HEADER] = {"request-header", 0, "NAME:VALUE",
                               "set a request header, or remove it if VALUE is empty (repeatable)"},
    [OPTION_BASIC_AUTH] = {"basic-auth", 0, "USER:PASSWORD",
                           "require a login; @FILE reads one user per line (repeatable)"},
    [OPTION_ALLOW] = {"allow", 0, "NETWORK,...",
                      "accept only clients in these networks (repeatable)"},
    [OPTION_DENY] = {"deny", 0, "NETWORK,...", "refuse clients in these networks (repeatable)"},
    [OPTION_MAX_BODY] = {"max-body", 0, "SIZE",
                         "refuse request bodies above this size, such as 10MB"},
    [OPTION_RESPONSE_TIMEOUT] = {"response-timeout", 0, "TIME",
                                 "how long to wait for an instance (default: proxy.timeout)"},
    [OPTION_CONNECT_TIMEOUT] = {"connect-timeout", 0, "TIME",
                                "how long to wait for a connection to an instance (default 2s)"},
    [OPTION_BACKEND_HTTP2] = {"backend-http2", 0, NULL, "use HTTP/2 to the instances"},
    [OPTION_BACKEND_TLS] = {"backend-tls", 0, NULL,
                            "use TLS to the instances, and verify their certificates"},
    [OPTION_BACKEND_NAME] = {"backend-name", 0, "NAME",
                             "name to verify (default: the instance's host name or address)"},
    [OPTION_BACKEND_CA] = {"backend-ca", 0, "FILE",
                           "PEM file with the CAs of the instances (default: the system's)"},
    [OPTION_RESET_OPTIONS] = {"reset-options", 0, NULL,
                              "remove the site's earlier HTTPS, header and access options"},
    [OPTION_TO] = {"to", 0, "TIME",
                   "return to '10m ago', a local time such as 14:30, or an RFC 3339 time"},
    [OPTION_STICKY] = {"sticky", 0, NULL, "use a cookie to keep each client on the same instance"},
    [OPTION_HEDGE] = {"hedge", 0, NULL,
                      "resend a read to another instance if the first instance hangs"},
    [OPTION_RECURSIVE] = {"recursive", 'r', NULL, "include all files in the folder and below it"},
    [OPTION_DOWNLOAD] = {"download", 0, NULL,
                         "sync from the cluster; the arguments are then BUCKET[/PREFIX] DIR"},
    [OPTION_PRUNE] = {"prune", 0, NULL, "remove the routes and sites that are not in the file"},
    [OPTION_DELETE] = {"delete", 0, NULL,
                       "delete files at the destination that the source does not have"},
    [OPTION_BUCKET] = {"bucket", 0, "BUCKET", "restrict the access key to this bucket"},
    [OPTION_READ_ONLY] = {"read-only", 0, NULL, "allow the access key only to read"},
    [OPTION_LIST] = {"list", 0, NULL, "list the backups in a directory or below an S3 prefix"},
    [OPTION_INCREMENTAL] = {"incremental", 0, NULL,
                            "store only the changes since the previous backup"},
    [OPTION_FULL_EVERY] = {"full-every", 0, "N",
                           "with --incremental, make every Nth backup a full one (default 7)"},
    [OPTION_NO_ENCRYPTION] = {"no-encryption", 0, NULL,
                              "add an unencrypted backup even if earlier ones may be encrypted"},
    [OPTION_KEY_FILE] = {"key-file", 0, "FILE",
                         "encrypt or decrypt the backup with the key in this file"},
};

#define IDLE_HELP "how long a transfer may make no progress (default 30s)"

/* What an option that several commands share means to each of them. A row without a command applies
 * to the remaining ones. */
static const struct {
    enum cli_option option;
    const char *command, *value, *help;
} option_meanings[] = {
    {OPTION_OUTPUT, "sql", "table|wide|json|ndjson|csv",
     "output format; in JSON, each row is an object"},
    {OPTION_OUTPUT, "export", "ndjson|csv", "output format (default ndjson)"},
    {OPTION_TIMEOUT, "sql", "TIME", "time limit of a query (default 60s, at most 1h)"},
    {OPTION_TIMEOUT, "export", "TIME",
     "time limit for each page of keys (default 60s, at most 1h)"},
    {OPTION_NO_WAIT, "service add", NULL, "do not wait for the first health check result"},
    {OPTION_NO_WAIT, "index add", NULL, "do not wait until the index is built"},
    {OPTION_WAIT, "health", "TIME", "how long to wait for the peer to become ready (at most 7d)"},
    {OPTION_WAIT, "lock", "TIME", "how long to wait for the lock (at most 7d; default: no limit)"},
    {OPTION_NS, "kv import", "NS", "namespace to store the keys in (default \"packages\")"},
    {OPTION_NS, "backup", "NS", "back up only this namespace"},
    {OPTION_NS, "restore", "NS", "restore only this namespace; omit NS/ from keys and prefixes"},
    {OPTION_VERIFY, "kv import", NULL, "read every value back and compare it"},
    {OPTION_VERIFY, "ring lookup", NULL, "check that the key's replicas agree"},
    {OPTION_VERIFY, "backup", NULL, "check an existing backup file instead of writing one"},
    {OPTION_KEEP, "backup", "N", "afterwards, delete all but the newest N backups"},
    {OPTION_KEEP, NULL, "N", "keep value number N from the list that `gossamer resolve` prints"},
    {OPTION_LIMIT, "kv ls", "N", "maximum number of keys to list"},
    {OPTION_LIMIT, "history", "N", "maximum number of versions to list (default 100)"},
    {OPTION_VERSION, "file get", "ID", "read this version, as listed by `gossamer history`"},
    {OPTION_VERSION, "kv get", "ID", "read this version, as listed by `gossamer history`"},
    {OPTION_YES, "purge", NULL, "do not prompt; required in scripts"},
    {OPTION_LIMIT, "lock", "N", "number of clients that may hold the lock at once (default 1)"},
    {OPTION_TTL, "lock", "TIME", "the lock expires this long after its holder dies (default 10s)"},
    {OPTION_TTL, "elect", "TIME", "a leader that dies is replaced after this long (default 10s)"},
    {OPTION_TTL, "cron", "TIME", "a runner that dies is replaced after this long (default 10s)"},
    {OPTION_REPLACE, "cron", NULL, "change the job's schedule, zone and maximum delay"},
    {OPTION_TTL, "invite", "TIME", "how long the invite is valid (default 1h)"},
    {OPTION_TTL, "token add", "TIME", "how long the token is valid, such as 12h or 30d"},
    {OPTION_REPLACE, "kv import", NULL, "if a key appears several times, keep its last record"},
    {OPTION_REPLACE, "restore", NULL, "also overwrite keys that exist in the cluster"},
    {OPTION_FORCE, "forget", NULL, "proceed even if most peers are down; this can lose writes"},
    {OPTION_FORCE, NULL, NULL, "proceed even if some peers have not acknowledged the keys"},
    {OPTION_PREFIX, "kv del", NULL, "treat KEY as a prefix and delete every key that has it"},
    {OPTION_PREFIX, "restore", NULL, "restore only the keys that start with NS/PREFIX"},
    {OPTION_ID, "service add", "ID", "id of the instance (default: from its name and port)"},
    {OPTION_ID, "route add", "ID", "id of the route (default: from its host and path)"},
    {OPTION_INTERVAL, "service add", "TIME", "time between health checks (default 10s)"},
    {OPTION_INTERVAL, "service scale", "TIME", "time between load checks (default 15s)"},
    {OPTION_KEY, "kv import", "COLUMN", "column that holds the keys"},
    {OPTION_KEY, "route add", "HEADER", "header that `--policy key` hashes (default: the path)"},
    {OPTION_KEY, "restore", "NS/KEY", "restore only this key"},
    {OPTION_KEY, "rollback", "NS/KEY", "roll back only this key"},
    {OPTION_VERSION, "rollback", "ID", "with --key, return to this version of `gossamer history`"},
    {OPTION_DRY_RUN, "apply", NULL, "show the difference, and change nothing"},
    {OPTION_DRY_RUN, "rollback", NULL, "show what would change, and change nothing"},
    {OPTION_YES, "rollback", NULL, "do not preview or prompt; required in scripts"},
    {OPTION_DRY_RUN, "kv import", NULL, "show what would be stored without storing anything"},
    {OPTION_DRY_RUN, "forget", NULL, "show what would be lost without changing anything"},
    {OPTION_YES, "kv del", NULL, "do not prompt; required in scripts for `del --prefix`"},
    {OPTION_DRY_RUN, "file sync", NULL, "show what would be copied or deleted, and change nothing"},
    {OPTION_TIMEOUT, "redis copy", "TIME", "how long a server may be silent (default 60s)"},
    {OPTION_TIMEOUT, "file put", "TIME", IDLE_HELP},
    {OPTION_TIMEOUT, "file get", "TIME", IDLE_HELP},
    {OPTION_TIMEOUT, "file sync", "TIME", IDLE_HELP},
    {OPTION_YES, "file rm", NULL, "do not prompt; required in scripts with --recursive"},
    {OPTION_YES, "file sync", NULL,
     "do not prompt; required in scripts for --delete with an empty DIR"},
    {OPTION_FORCE, "backup", NULL, "let --keep delete the backups from before a loss of data"},
    {OPTION_KEY, "kv import", "COLUMN,...", "columns that hold the key, which are joined with /"},
    {OPTION_YES, "apply", NULL, "do not prompt; required in scripts"},
    {OPTION_YES, "site rm", NULL, "do not prompt; required in scripts"},
    {OPTION_YES, "forget", NULL, "do not prompt; required in scripts with --force"},
    {OPTION_YES, "namespaces set", NULL,
     "do not prompt if `replicas` changes for other namespaces too"},
    {OPTION_YES, NULL, NULL, "do not prompt for confirmation"},
    {OPTION_WORDS, "elect", "TEXT", "text that identifies the leader, such as its address"},
};

struct cli_option_row cli_option_for(const struct cli_command *command, unsigned option)
{
    struct cli_option_row row = cli_options[option];

    for (size_t i = 0; command && i < sizeof(option_meanings) / sizeof(option_meanings[0]); i++) {
        const char *words = option_meanings[i].command;

        if (option_meanings[i].option == option && (!words || strcmp(words, command->words) == 0)) {
            row.value = option_meanings[i].value;
            row.help = option_meanings[i].help;
            break;
        }
    }
    return row;
}

const struct cli_alias cli_aliases[] = {
    {"get", "kv get", true},     {"set", "kv put", true},     {"put", "kv put", true},
    {"ls", "kv ls", true},       {"del", "kv del", true},     {"rm", "kv del", false},
    {"delete", "kv del", false}, {"list", "kv ls", false},    {"import", "kv import", true},
    {"peers", "members", false}, {"nodes", "members", false}, {"info", "status", false},
    {"remove", "forget", false}, {NULL, NULL, false},
};

/* Locks need such a namespace; said again it changes nothing. */
#define STRONG "gossamer namespaces set strong conflict=strong && "

static const struct cli_command commands[] = {
    {"members", "", "list the peers of the cluster", "gossamer members", 0, 0, 0, cli_members},
    {"rtt", "", "show round-trip times between all peers", "gossamer rtt", 0, 0, 0, cli_rtt},
    {"status", "", "show cluster health, warnings and members", "gossamer status", 0, 0, 0,
     cli_status},
    {"doctor", "", "check keys, peers, disks, clocks and the network, and suggest fixes",
     "gossamer doctor", 0, 0, 0, cli_doctor},
    {"kv get", "NS/KEY", "write a value to standard output", "gossamer kv get app/img/7 >photo.jpg",
     OPTION(CONSISTENCY) | OPTION(AT) | OPTION(VERSION), 1, 1, cli_kv_get},
    {"kv put", "NS/KEY [VALUE|-|@FILE]", "store a value", "gossamer kv put app/greeting hello",
     OPTION(CONSISTENCY) | OPTION(CONTEXT) | OPTION(TTL) | OPTION(SLOPPY) | OPTION(FENCE) |
         OPTION(YES),
     1, 2, cli_kv_put},
    {"kv del", "NS/KEY", "delete a key, or with --prefix all keys that start with a prefix",
     "gossamer kv del app/greeting",
     OPTION(CONSISTENCY) | OPTION(CONTEXT) | OPTION(PREFIX) | OPTION(SLOPPY) | OPTION(FENCE) |
         OPTION(YES),
     1, 1, cli_kv_del},
    {"kv ls", "NS[/PREFIX]", "list keys in byte order", "gossamer kv ls app/img/ --limit 20",
     OPTION(LIMIT) | OPTION(CONSISTENCY) | OPTION(AT), 1, 1, cli_kv_ls},
    {"history", "NS/KEY", "list the versions of a key, newest first",
     "gossamer history app/greeting", OPTION(LIMIT), 1, 1, cli_history},
    {"purge", "NS/KEY", "erase a key together with its history", "gossamer purge app/user/17 --yes",
     OPTION(YES), 1, 1, cli_purge},
    {"edit", "NS/KEY", "edit a value in your text editor", "gossamer edit app/motd", 0, 1, 1,
     cli_edit},
    {"rollback", "[NS[/PREFIX]]", "give keys the values that they had at an earlier time",
     "gossamer rollback app/img/ --to '10m ago'",
     OPTION(TO) | OPTION(KEY) | OPTION(VERSION) | OPTION(DRY_RUN) | OPTION(YES), 0, 1,
     cli_rollback},
    {"conflicts", "[NS[/PREFIX]]", "list keys that have conflicting values from concurrent writes",
     "gossamer conflicts", 0, 0, 1, cli_conflicts},
    {"resolve", "NS/KEY [VALUE|-|@FILE]",
     "compare a key's conflicting values, then keep one or merge them", "gossamer resolve app/cart",
     OPTION(KEEP), 1, 2, cli_resolve},
    {"ui", "", "print the URL of the web UI and open it in a browser if possible", "gossamer ui", 0,
     0, 0, cli_ui},
    {"kv import", "FILE",
     "import keys from CSV, TSV, JSON, .env, KEY<tab>VALUE lines or Debian package lists",
     "gossamer kv import prices.csv --ns shop --key sku --dry-run",
     OPTION(NS) | OPTION(VERIFY) | OPTION(CONNECTIONS) | OPTION(FORMAT) | OPTION(KEY) |
         OPTION(VALUE) | OPTION(HEADER) | OPTION(DELIMITER) | OPTION(ENCODING) | OPTION(REPLACE) |
         OPTION(DRY_RUN) | OPTION(VERBATIM) | OPTION(NUMBERS) | OPTION(TYPES) | OPTION(ROW_NUMBERS),
     1, 1, cli_kv_import},
    {"export", "NS", "write all keys and values of a namespace as NDJSON or CSV",
     "gossamer export app -o csv >app.csv", 0, 1, 1, cli_export},
    {"sql", "[STATEMENT]", "run a SQL query; without one, read standard input or open a prompt",
     "gossamer sql \"SELECT key, size FROM app ORDER BY size DESC LIMIT 10\"",
     OPTION(PARAMS) | OPTION(MAP) | OPTION(REDUCE) | OPTION(PARTIAL) | OPTION(AT), 0, 1, cli_sql},
    {"index add", "NS FIELD", "index a JSON field, for queries that compare it with = or IN",
     "gossamer index add app city", OPTION(NO_WAIT), 2, 2, cli_index_add},
    {"index ls", "", "list the indexes and their state", "gossamer index ls", 0, 0, 0,
     cli_index_list},
    {"index rm", "NS FIELD", "remove an index", "gossamer index rm app city", 0, 2, 2,
     cli_index_remove},
    {"crdt get", "NS/KEY", "show the value of a counter, set, map, flag, register or sketch",
     "gossamer crdt get app/tags", OPTION(CONSISTENCY) | OPTION(AT), 1, 1, cli_crdt_get},
    {"crdt incr", "NS/KEY [N]", "add N (default 1) to a counter", "gossamer crdt incr app/hits 5",
     OPTION(CONSISTENCY), 1, 2, cli_crdt_incr},
    {"crdt sadd", "NS/KEY MEMBER...", "add members to a set",
     "gossamer crdt sadd app/tags red blue", OPTION(CONSISTENCY), 2, 64, cli_crdt_sadd},
    {"crdt srem", "NS/KEY MEMBER...", "remove members from a set",
     "gossamer crdt srem app/tags red", OPTION(CONSISTENCY) | OPTION(CONTEXT), 2, 64,
     cli_crdt_srem},
    {"crdt hset", "NS/KEY FIELD VALUE", "set a field of a map",
     "gossamer crdt hset app/user/7 name Ada", OPTION(CONSISTENCY), 3, 3, cli_crdt_hset},
    {"crdt hdel", "NS/KEY FIELD...", "remove fields from a map",
     "gossamer crdt hdel app/user/7 name", OPTION(CONSISTENCY) | OPTION(CONTEXT), 2, 64,
     cli_crdt_hdel},
    {"crdt flag", "NS/KEY true|false", "enable or disable a flag", "gossamer crdt flag app/on true",
     OPTION(CONSISTENCY) | OPTION(CONTEXT), 2, 2, cli_crdt_flag},
    {"crdt set", "NS/KEY VALUE", "set a last-write-wins register",
     "gossamer crdt set app/motto onward", OPTION(CONSISTENCY), 2, 2, cli_crdt_set},
    {"crdt observe", "NS/KEY ELEMENT...",
     "add elements to a sketch that estimates the number of distinct elements",
     "gossamer crdt observe app/visitors ada", OPTION(CONSISTENCY), 2, 64, cli_crdt_observe},
    {"crdt del", "NS/KEY", "delete a key of any type, including its contents",
     "gossamer crdt del app/tags", OPTION(CONSISTENCY) | OPTION(CONTEXT), 1, 1, cli_crdt_del},
    {"events", "", "show the peer's recent events", "gossamer events", 0, 0, 0, cli_events},
    {"top", "", "show the most requested keys at this peer", "gossamer top", 0, 0, 0, cli_top},
    {"trace", "[ID]", "list slow and traced requests, or show the timing of one request",
     "gossamer trace 4bf92f35", 0, 0, 1, cli_trace},
    {"config show", "", "show the peer's settings and the source of each", "gossamer config show",
     0, 0, 0, cli_config_show},
    {"config reload", "", "reload the peer's configuration", "gossamer config reload", 0, 0, 0,
     cli_config_reload},
    {"config log-level", "LEVEL", "set the log level: error, warn, info, debug or trace",
     "gossamer config log-level debug", 0, 1, 1, cli_log_level},
    {"ring show", "", "show each peer's share of the data", "gossamer ring show", 0, 0, 0,
     cli_ring_show},
    {"ring lookup", "NS/KEY", "show which peers store a key",
     "gossamer ring lookup app/greeting --verify", OPTION(VERIFY), 1, 1, cli_ring_lookup},
    {"ring preview", "add=N|remove=PEER|weight=PEER:N...",
     "show how much data a membership change would move", "gossamer ring preview add=1", 0, 1, 3,
     cli_ring_preview},
    {"overlay lookup", "NS/KEY", "show each routing step of the lookup of a key",
     "gossamer overlay lookup app/greeting", 0, 1, 1, cli_overlay_lookup},
    {"backup", "FILE|DIR|S3-URL", "back up the cluster; --verify checks a backup offline",
     "gossamer backup /backup/monday.gossamer",
     OPTION(NS) | OPTION(VERIFY) | OPTION(YES) | OPTION(LIST) | OPTION(KEEP) | OPTION(INCREMENTAL) |
         OPTION(FULL_EVERY) | OPTION(KEY_FILE) | OPTION(NO_ENCRYPTION) | OPTION(FORCE),
     1, 1, cli_backup},
    {"restore", "FILE|DIR|S3-URL [--prefix NS/PREFIX]",
     "restore keys that are in a backup but missing from the cluster",
     "gossamer restore /backup/monday.gossamer",
     OPTION(NS) | OPTION(KEY) | OPTION(PREFIX) | OPTION(REPLACE) | OPTION(YES) | OPTION(KEY_FILE),
     1, 2, cli_restore},
    {"file put", "FILE|- BUCKET[/PATH]", "upload a file of any size",
     "gossamer file put photo.jpg media/2026/", 0, 2, 2, cli_file_put},
    {"file get", "BUCKET/PATH [FILE|-]", "download a file",
     "gossamer file get media/2026/photo.jpg copy.jpg", OPTION(AT) | OPTION(VERSION), 1, 2,
     cli_file_get},
    {"file ls", "BUCKET[/PREFIX]", "list files and folders", "gossamer file ls media/2026/",
     OPTION(RECURSIVE) | OPTION(AT), 1, 1, cli_file_ls},
    {"file rm", "BUCKET/PATH", "delete a file, or with --recursive a folder",
     "gossamer file rm media/2026/photo.jpg", OPTION(RECURSIVE) | OPTION(YES), 1, 1, cli_file_rm},
    {"file sync", "DIR BUCKET[/PREFIX]",
     "upload new and changed files; to download, use `--download BUCKET[/PREFIX] DIR`",
     "gossamer file sync ./public media/site --dry-run",
     OPTION(DOWNLOAD) | OPTION(DELETE) | OPTION(DRY_RUN) | OPTION(YES), 2, 2, cli_file_sync},
    {"s3 key add", "NAME", "create an access key for S3 clients",
     "gossamer s3 key add backups --bucket media", OPTION(BUCKET) | OPTION(READ_ONLY), 1, 1,
     cli_s3_key_add},
    {"s3 key list", "", "list S3 access keys (without their secrets)", "gossamer s3 key list", 0, 0,
     0, cli_s3_key_list},
    {"s3 key rm", "ID", "revoke an S3 access key", "gossamer s3 key rm GK7Q2MXH4TB5ZJ3WNC6D",
     OPTION(YES), 1, 1, cli_s3_key_remove},
    {"site deploy", "DIR HOST", "publish a folder as a static site at every peer's proxy",
     "gossamer site deploy ./public www.example.org", OPTIONS_ROUTE | OPTION(RESET_OPTIONS), 2, 2,
     cli_site_deploy},
    {"site rollback", "HOST [DEPLOYMENT]", "switch a site to the previous or the given deployment",
     "gossamer site rollback www.example.org", 0, 1, 2, cli_site_rollback},
    {"site ls", "[HOST]", "list the sites, or the deployments of one", "gossamer site ls", 0, 0, 1,
     cli_site_ls},
    {"site rm", "HOST", "remove a site and all of its deployments",
     "gossamer site rm www.example.org --yes", OPTION(YES), 1, 1, cli_site_rm},
    {"watch", "NS[/PREFIX]", "print changes to keys as they happen", "gossamer watch app/img/", 0,
     1, 1, cli_watch},
    {"lock", "NS/NAME -- PROGRAM...", "run a program while holding a distributed lock",
     STRONG "gossamer lock strong/backup -- ./backup.sh",
     OPTION(TTL) | OPTION(WAIT) | OPTION(LIMIT) | OPTION(WORDS), 2, CLI_ARGUMENTS_MAX, cli_lock},
    {"elect", "NS/NAME [-- PROGRAM...]",
     "take part in a leader election and run a program while leader",
     STRONG "gossamer elect strong/primary --words 10.0.0.7:80 -- ./primary",
     OPTION(TTL) | OPTION(WORDS) | OPTION(OBSERVE), 1, CLI_ARGUMENTS_MAX, cli_elect},
    {"locks", "NS[/PREFIX]", "list locks with their holders and waiters", "gossamer locks strong",
     0, 1, 1, cli_locks},
    {"cron list", "[NS[/PREFIX]]", "list scheduled jobs with their last and next runs",
     "gossamer cron list", 0, 0, 1, cli_cron_list},
    {"cron rm", "NS/NAME", "remove a scheduled job and stop its runners",
     "gossamer cron rm strong/report", 0, 1, 1, cli_cron_remove},
    {"cron", "NS/NAME SCHEDULE -- PROGRAM...",
     "run a program on a schedule, on one of the machines that run this command",
     STRONG "gossamer cron strong/report '*/5 * * * *' -- ./report.sh",
     OPTION(ZONE) | OPTION(MAX_DELAY) | OPTION(TTL) | OPTION(REPLACE), 3, CLI_ARGUMENTS_MAX,
     cli_cron},
    {"namespaces list", "", "list namespaces that have their own settings",
     "gossamer namespaces list", OPTION(ALL), 0, 0, cli_space_list},
    {"namespaces show", "NS", "show the effective settings of a namespace",
     "gossamer namespaces show app", 0, 1, 1, cli_space_show},
    {"namespaces set", "NS NAME=VALUE...",
     "change settings: consistency, conflict, placement, ttl, replicas, quota_bytes, eviction, "
     "history, history_bytes, balance, sloppy",
     "gossamer namespaces set app conflict=lww ttl=12h", OPTION(YES), 2, 8, cli_space_set},
    {"namespaces del", "NS", "reset an empty namespace to the default settings",
     "gossamer namespaces del app", 0, 1, 1, cli_space_del},
    {"namespaces move", "NS together|spread",
     "change the placement of a strong namespace that has keys; its clients wait meanwhile",
     "gossamer namespaces move redis together", OPTION(YES), 2, 2, cli_space_move},
    {"namespaces convert", "OLD NEW",
     "copy Redis data into a strong namespace, where more Redis commands work",
     "gossamer namespaces convert default redis", 0, 2, 2, cli_space_convert},
    {"redis copy", "FROM TO",
     "copy a database between a Redis server and a peer, in either direction",
     "gossamer redis copy redis://10.0.0.7:6379 redis://127.0.0.1:19001", 0, 2, 2, cli_redis_copy},
    {"services", "[NAME]", "list services, or the instances of one service, with their health",
     "gossamer services --watch", OPTION(WATCH), 0, 1, cli_services},
    {"service add", "NAME",
     "register a service instance with this peer, which runs its health checks",
     "gossamer service add web --port 8080 --http-check /health",
     OPTION(PORT) | OPTION(ADDRESS) | OPTION(ID) | OPTION(TAGS) | OPTION(WEIGHT) |
         OPTION(HTTP_CHECK) | OPTION(TCP_CHECK) | OPTION(GRPC_CHECK) | OPTION(TTL_CHECK) |
         OPTION(INTERVAL) | OPTION(NO_WAIT),
     1, 1, cli_service_add},
    {"service remove", "ID[@PEER]", "deregister an instance", "gossamer service remove web-8080", 0,
     1, 1, cli_service_remove},
    {"service drain", "ID[@PEER]",
     "stop sending new requests to an instance and wait for active ones to finish",
     "gossamer service drain web-8080", 0, 1, 1, cli_service_drain},
    {"service maintenance", "ID[@PEER]",
     "mark an instance as critical regardless of its health checks",
     "gossamer service maintenance web-8080 --reason upgrade", OPTION(REASON), 1, 1,
     cli_service_hold},
    {"service resume", "ID[@PEER]", "take an instance out of draining or maintenance",
     "gossamer service resume web-8080", 0, 1, 1, cli_service_resume},
    {"service beat", "ID[@PEER] [STATE]",
     "send a heartbeat; STATE is `passing`, `warning` or `critical`",
     "gossamer service beat web-8080", OPTION(REASON), 1, 2, cli_service_beat},
    {"service load", "ID[@PEER] PERCENT", "report the load of an instance",
     "gossamer service load web-8080 75", 0, 2, 2, cli_service_load},
    {"service scale", "NAME MIN MAX PROGRAM...",
     "autoscale: call a program with the number of instances that the load requires",
     "gossamer service scale web 2 10 ./set-instances", OPTION(TARGET) | OPTION(INTERVAL), 4, 64,
     cli_service_scale},
    {"routes", "", "list the proxy's routes", "gossamer routes", 0, 0, 0, cli_routes},
    {"route add", "[HOST] SERVICE",
     "route requests for a host (* for any) or a TCP port to a service",
     "gossamer route add shop.example shop --path /api",
     OPTION(PATH) | OPTION(POLICY) | OPTION(KEY) | OPTION(STICKY) | OPTION(HEDGE) | OPTION(ID) |
         OPTION(READS) | OPTION(WRITES) | OPTION(MAX_REQUESTS) | OPTION(CACHE) | OPTION(RATE) |
         OPTION(BURST) | OPTION(TCP) | OPTION(PROXY_PROTOCOL) | OPTIONS_ROUTE | OPTION(REDIRECT) |
         OPTION(REDIRECT_STATUS) | OPTION(STRIP_PREFIX) | OPTION(COMPRESS) |
         OPTION(REQUEST_HEADER) | OPTION(MAX_BODY) | OPTION(RESPONSE_TIMEOUT) |
         OPTION(CONNECT_TIMEOUT) | OPTION(BACKEND_HTTP2) | OPTION(BACKEND_TLS) |
         OPTION(BACKEND_NAME) | OPTION(BACKEND_CA),
     1, 2, cli_route_add},
    {"route rm", "ID", "remove a route", "gossamer route rm shop.example-api", 0, 1, 1,
     cli_route_remove},
    {"apply", "FILE", "make routes, sites and namespaces match a YAML or JSON file",
     "gossamer apply cluster.yaml --dry-run", OPTION(DRY_RUN) | OPTION(YES) | OPTION(PRUNE), 1, 1,
     cli_apply},
    {"leave", "", "hand the peer's data over to other peers, then stop it", "gossamer leave",
     OPTION(YES), 0, 0, cli_leave},
    {"forget", "PEER", "remove a dead peer now; other peers take over its data",
     "gossamer forget peer-4", OPTION(REVOKE) | OPTION(FORCE) | OPTION(DRY_RUN) | OPTION(YES), 1, 1,
     cli_forget},
    {"weight", "PEER N", "change a peer's share of the data (0 to 64; 0 stores nothing)",
     "gossamer weight peer-4 2", 0, 2, 2, cli_weight},
    {"keys list", "", "list the cluster's encryption keys and which peers have them",
     "gossamer keys list", 0, 0, 0, cli_keys_list},
    {"keys add", "", "install a new encryption key on all peers, at first only for decrypting",
     "gossamer keys add", 0, 0, 0, cli_keys_add},
    {"keys use", "ID", "encrypt with this key from now on", "gossamer keys use 5ad1", OPTION(FORCE),
     1, 1, cli_keys_use},
    {"keys remove", "ID", "remove an encryption key from all peers", "gossamer keys remove 07c2",
     OPTION(FORCE) | OPTION(YES), 1, 1, cli_keys_remove},
    {"invite", "", "create a token that lets a new peer join: `gossamerd --join TOKEN`",
     "gossamer invite --ttl 1h --uses 1", OPTION(TTL) | OPTION(USES), 0, 0, cli_invite},
    {"token list", "", "list API tokens (without their secrets)", "gossamer token list", 0, 0, 0,
     cli_tokens_list},
    {"token add", "NAME SCOPES [NS/PREFIX]",
     "create an API token; SCOPES is any of read,write,metrics,admin",
     "gossamer token add ci read,write app/builds/ --ttl 30d", OPTION(TTL), 2, 3, cli_tokens_add},
    {"token revoke", "ID|NAME", "revoke an API token on all peers", "gossamer token revoke ci",
     OPTION(YES), 1, 1, cli_tokens_revoke},
    {"cert list", "", "list the proxy's certificates and when they expire", "gossamer cert list", 0,
     0, 0, cli_cert_list},
    {"cert add", "CHAIN.pem [KEY.pem]", "store your own certificate for the proxy on all peers",
     "gossamer cert add fullchain.pem privkey.pem", 0, 1, 2, cli_cert_add},
    {"cert rm", "NAME", "remove the certificate of a name", "gossamer cert rm shop.example", 0, 1,
     1, cli_cert_remove},
    {"audit", "", "show who changed settings, tokens, keys, routes or members, or deleted in bulk",
     "gossamer audit --since 24h", OPTION(SINCE) | OPTION(CONSISTENCY), 0, 0, cli_audit},
    {"jobs pause", "ID", "pause a bulk delete or a data transfer",
     "gossamer jobs pause delete-peer-1", 0, 1, 1, cli_jobs_pause},
    {"jobs resume", "ID", "resume a paused job", "gossamer jobs resume delete-peer-1", 0, 1, 1,
     cli_jobs_resume},
    {"jobs cancel", "ID", "cancel a bulk delete, a rollback or a change of replicas",
     "gossamer jobs cancel delete-peer-1", 0, 1, 1, cli_jobs_cancel},
    {"jobs", "", "show the progress of data transfers and bulk deletes", "gossamer jobs --watch",
     OPTION(WATCH), 0, 0, cli_jobs},
    {"rejoin", "", "clear the peer's member list and join again, keeping its data",
     "gossamer rejoin", 0, 0, 0, cli_rejoin},
    {"drain", "", "make /readyz return 503, so that clients move to other peers", "gossamer drain",
     0, 0, 0, cli_drain},
    {"undrain", "", "undo drain", "gossamer undrain", 0, 0, 0, cli_undrain},
    {"join", "ADDR...|TOKEN", "join a cluster through these mesh addresses or with an invite",
     "gossamer join 10.0.0.7:7440", 0, 1, 64, cli_join},
    {"block", "PEER,...", "drop all traffic to and from these peers (for testing)",
     "gossamer block peer-4,peer-5", 0, 1, 1, cli_block},
    {"unblock", "", "undo block", "gossamer unblock", 0, 0, 0, cli_unblock},
    {"health", "", "exit with 0 if the peer is ready, and with 1 otherwise",
     "gossamer health --wait 30s", OPTION(WAIT), 0, 0, cli_health},
    {"version", "", "print the versions of this program and of the peer", "gossamer version", 0, 0,
     0, cli_version},
    {"completion", "bash|zsh|fish", "print a shell completion script",
     "source <(gossamer completion bash)", 0, 1, CLI_ARGUMENTS_MAX, cli_completion},
    {"help", "[COMMAND]", "list all commands, or show the options of one command",
     "gossamer help kv put", OPTION(MAN), 0, 3, cli_help_show},
    {"curl", "PATH", "send a raw HTTP request to the API", "gossamer curl /v1/self",
     OPTION(METHOD) | OPTION(DATA), 1, 1, cli_curl},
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
        text = text ? text + strlen(text) - slice_skip_bom(slice_text(text)).size : "";
        cli->token = text[0] ? strndup(text, strcspn(text, "\r\n")) : NULL;
        return true;
    }
    buffer_init(&file, 4096);
    if (!cli_read_file(path, &file))
        return false;
    /* The token is the first word. Editors may add a byte order mark, or save it as UTF-16. */
    for (size_t i = 0; i < file.size; i++)
        if (file.data[i] > ' ' && file.data[i] < 0x7F)
            file.data[size++] = file.data[i];
        else if (size > 0 && file.data[i] != 0)
            break;
    cli->token = size ? calloc(1, size + 1) : NULL;
    if (cli->token)
        memcpy(cli->token, file.data, size);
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
    char addresses[CLI_URL_MAX];
    int code;

    cli_hear_pipe();
    code = cli_parse(&cli, argc, argv);
    if (code != CLI_DONE || !cli.command)
        return code;
    (void)setlocale(LC_CTYPE, "C.UTF-8"); /* or tables show names in hex */
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        return cli_fail(CLI_FAILURE, NULL, "cannot initialize libcurl");
    cli_table_whole(cli.is_wide);
    cli.addresses = cli_secure_addresses(&cli, addresses);
    code = cli_token(&cli) ? cli.command->run(&cli) : CLI_USAGE;
    if ((fflush(stdout) != 0 || ferror(stdout)) && code == CLI_DONE)
        code = cli_unwritten();
    free(cli.token);
    curl_global_cleanup();
    return code;
}
