/* cli_room.h: what the files of this room share. A command is a row of the table in cli_commands.c:
 * words, arguments, an example, the options it takes, the function that runs it. */
#ifndef GOSSAMER_CLI_ROOM_H
#define GOSSAMER_CLI_ROOM_H

#include <curl/curl.h>
#include <jansson.h>
#include <stdio.h>

#include "bytes.h"
#include "cli.h"
#include "text.h"
#include "types.h"

#define CLI_ARGUMENTS_MAX 4096   /* with those of a program that is run */
#define CLI_BODY_MAX (64u << 20) /* bytes of one reply; more is refused */
#define CLI_URL_MAX 8192         /* bytes: the longest key all in escapes, and a query */
#define CLI_NEXT_MAX 6000        /* bytes: a cursor with the longest row name, in base64 */
#define CLI_ADDRESSES_MAX 32     /* peers one import feeds */
#define CLI_GIVEN_MAX 256        /* options on one command line */
#define CLI_ADDRESS_DEFAULT "http://127.0.0.1:7480"
/* What the package and `gossamer init` put on a machine. */
#define CLI_ADMIN_SOCKET "/run/gossamer/api.sock"
#define CLI_ETC "/etc/gossamer"
#define CLI_ADMIN_TOKEN CLI_ETC "/admin.token"
#define CLI_CA CLI_ETC "/tls/ca.crt"
#define CLI_MACHINE_TOKEN "admin@" /* and a host name: the name of that token in the cluster */
#define CLI_TOKEN_MAX 256          /* bytes */

enum cli_option {
    OPTION_HELP,
    OPTION_ADDR,
    OPTION_OUTPUT,
    OPTION_TOKEN_FILE,
    OPTION_CA_FILE,
    OPTION_CERT_FILE,
    OPTION_TIMEOUT,
    OPTION_WAIT,
    OPTION_NS,
    OPTION_VERIFY,
    OPTION_CONNECTIONS,
    OPTION_LIMIT,
    OPTION_CONSISTENCY,
    OPTION_CONTEXT,
    OPTION_METHOD,
    OPTION_DATA,
    OPTION_TTL,
    OPTION_REPLACE,
    OPTION_FORCE,
    OPTION_WATCH,
    OPTION_USES,
    OPTION_PREFIX,
    OPTION_SLOPPY,
    OPTION_PORT,
    OPTION_ADDRESS,
    OPTION_ID,
    OPTION_TAGS,
    OPTION_WEIGHT,
    OPTION_HTTP_CHECK,
    OPTION_TCP_CHECK,
    OPTION_GRPC_CHECK,
    OPTION_TTL_CHECK,
    OPTION_INTERVAL,
    OPTION_NO_WAIT,
    OPTION_REASON,
    OPTION_PATH,
    OPTION_POLICY,
    OPTION_STICKY,
    OPTION_HEDGE,
    OPTION_READS,
    OPTION_WRITES,
    OPTION_MAX_REQUESTS,
    OPTION_CACHE,
    OPTION_RATE,
    OPTION_BURST,
    OPTION_TCP,
    OPTION_PROXY_PROTOCOL,
    OPTION_HTTPS,
    OPTION_HTTPS_REDIRECT,
    OPTION_NO_HTTPS_REDIRECT,
    OPTION_HTTPS_PORT,
    OPTION_REDIRECT,
    OPTION_REDIRECT_STATUS,
    OPTION_STRIP_PREFIX,
    OPTION_COMPRESS,
    OPTION_SET_HEADER,
    OPTION_REQUEST_HEADER,
    OPTION_BASIC_AUTH,
    OPTION_ALLOW,
    OPTION_DENY,
    OPTION_PUBLIC,
    OPTION_MAX_BODY,
    OPTION_RESPONSE_TIMEOUT,
    OPTION_CONNECT_TIMEOUT,
    OPTION_BACKEND_HTTP2,
    OPTION_BACKEND_TLS,
    OPTION_BACKEND_NAME,
    OPTION_BACKEND_CA,
    OPTION_RESET_OPTIONS,
    OPTION_UNSET,
    OPTION_REVOKE,
    OPTION_FORMAT,
    OPTION_KEY,
    OPTION_VALUE,
    OPTION_HEADER,
    OPTION_DELIMITER,
    OPTION_ENCODING,
    OPTION_DRY_RUN,
    OPTION_YES,
    OPTION_VERSION,
    OPTION_ALL,
    OPTION_TARGET,
    OPTION_TO,
    OPTION_WORDS,
    OPTION_OBSERVE,
    OPTION_ZONE,
    OPTION_MAX_DELAY,
    OPTION_FENCE,
    OPTION_MAN,
    OPTION_KEEP,
    OPTION_PARAMS,
    OPTION_MAP,
    OPTION_REDUCE,
    OPTION_PARTIAL,
    OPTION_VERBATIM,
    OPTION_NUMBERS,
    OPTION_TYPES,
    OPTION_ROW_NUMBERS,
    OPTION_RECURSIVE,
    OPTION_DOWNLOAD,
    OPTION_DELETE,
    OPTION_PRUNE,
    OPTION_BUCKET,
    OPTION_READ_ONLY,
    OPTION_PRIVILEGED,
    OPTION_LIST,
    OPTION_INCREMENTAL,
    OPTION_FULL_EVERY,
    OPTION_KEY_FILE,
    OPTION_NO_ENCRYPTION,
    OPTION_SINCE,
    OPTION_AT,
    OPTION_HOST,
    OPTION_QUOTA,
    OPTION_HISTORY,
    OPTION_FINISH,
    OPTION_ACME,
    OPTION_DATA_ONLY,
    OPTION_SAVE,
    OPTION_COUNT
};
typedef unsigned __int128 cli_option_set; /* one bit for each option */
#define OPTION(NAME) ((cli_option_set)1 << OPTION_##NAME)
#define OPTIONS_COMMON                                                                             \
    (OPTION(HELP) | OPTION(ADDR) | OPTION(OUTPUT) | OPTION(TOKEN_FILE) | OPTION(CA_FILE) |         \
     OPTION(CERT_FILE) | OPTION(TIMEOUT))
/* The options that `route add` and `site deploy` share. */
#define OPTIONS_ROUTE                                                                              \
    (OPTION(HTTPS) | OPTION(HTTPS_REDIRECT) | OPTION(NO_HTTPS_REDIRECT) | OPTION(HTTPS_PORT) |     \
     OPTION(SET_HEADER) | OPTION(BASIC_AUTH) | OPTION(ALLOW) | OPTION(DENY) | OPTION(UNSET) |      \
     OPTION(RESET_OPTIONS))
_Static_assert(OPTION_COUNT <= 128, "cli_option_set has one bit for each option");

struct cli;
/* Runs a command, and returns its exit code. */
typedef int cli_handler(struct cli *cli);
struct cli_command {
    const char *words;     /* "kv get" */
    const char *arguments; /* "NS/KEY" */
    const char *summary;
    const char *example;
    cli_option_set options; /* OPTION() bits beside the common ones */
    unsigned arguments_min, arguments_max;
    cli_handler *run;
};

struct cli_option_row {
    const char *name;  /* without the dashes */
    char letter;       /* 0: none */
    const char *value; /* what follows it; NULL: nothing */
    const char *help;
};

/* One call of the program. */
struct cli {
    const struct cli_command *command;
    const char *arguments[CLI_ARGUMENTS_MAX + 1]; /* NULL ends them, as execvp wants it */
    unsigned argument_count;
    const char *options[OPTION_COUNT]; /* value, "" for a flag, NULL when absent */
    struct cli_given {
        enum cli_option option;
        const char *value;
    } given[CLI_GIVEN_MAX]; /* every occurrence of an option, for those that are repeatable */
    unsigned given_count;
    const char *addresses; /* from --addr, GOSSAMER_ADDR, the login or the default */
    bool has_address;      /* from one of the first two */
    char respelled[32];    /* cli_respell */
    char *token;           /* owned; NULL: none */
    char at[32];           /* for cli_time_option */
    long timeout_ms;
    bool is_json, is_wide;
};

/* Another word for a command: typed in its place, or only known to mean it. */
struct cli_alias {
    const char *word, *command;
    bool is_short;
};

extern const struct cli_option_row cli_options[OPTION_COUNT];
extern const struct cli_alias cli_aliases[]; /* up to the one without a word */
/* A word and what it means, up to the one without a name. */
struct cli_fact {
    const char *name, *text;
};
extern const struct cli_fact cli_exits[], cli_variables[];
/* cli_command_at walks the table; NULL behind its end. */
const struct cli_command *cli_command_at(unsigned at);

/* --- words (cli_parse.c) */

/* cli_parse fills `cli` from the arguments; CLI_DONE, or CLI_USAGE after telling what is wrong.
 * `cli->command` is NULL when only help was asked for. */
int cli_parse(struct cli *cli, int argc, char **argv);
/* cli_command_find sets `cli->command` to what the first arguments name, and takes them away; NULL:
 * no command. CLI_USAGE after telling that there are too many. */
int cli_command_find(struct cli *cli);
/* cli_distance counts insertions, deletions, changes and swaps of neighbours between two words (at
 * most 63 bytes). */
unsigned cli_distance(const char *a, const char *b);
/* cli_duration_ms reads "250ms", "30s", "5m"; false on anything else. */
bool cli_duration_ms(const char *text, long *ms);
/* cli_long_duration_ms also accepts more than seven days. */
bool cli_long_duration_ms(const char *text, long *ms);
/* cli_number reads a decimal number up to `max`. */
bool cli_number(const char *text, unsigned long max, unsigned long *number);
/* cli_size reads bytes as people write them: 64MB, 64MiB, 64m. */
bool cli_size(const char *text, unsigned long *bytes);
/* cli_peer_name returns what the API knows a peer by: of NAME~ID, as its hints say, the id. */
const char *cli_peer_name(const char *text);
/* cli_split_key takes NS/KEY apart; false without a slash or with an empty part. */
bool cli_split_key(const char *text, struct slice *ns, struct slice *key);
/* cli_argument_key splits the first argument in this way. CLI_USAGE: it has printed an error. */
int cli_argument_key(const struct cli *cli, struct slice *ns, struct slice *key);
/* cli_comma_list returns the parts of "a,b" as an array, which is empty for NULL. */
json_t *cli_comma_list(const char *text);
/* cli_option_for describes an option as it applies to one command, or to any if that is NULL. */
struct cli_option_row cli_option_for(const struct cli_command *command, unsigned option);
/* cli_manual prints gossamer(1), cli_manual_json the table of commands. */
void cli_manual(void);
int cli_manual_json(void);

/* cli_respell replaces another spelling of a command, in the first arguments, by its name. */
void cli_respell(struct cli *cli);
/* cli_login_apply fills in the address, CA and token of the login or the local peer, unless the
 * user has named an address. */
int cli_login_apply(struct cli *cli);
/* cli_local_token reads this machine's admin token, if the user may. */
bool cli_local_token(char token[CLI_TOKEN_MAX]);

/* --- printed secrets (cli_secret.c). An int is an exit code. */

/* cli_secret_is_printed returns whether the command prints a secret. */
bool cli_secret_is_printed(const struct cli *cli);
/* cli_secret_begin protects the standard output of such a command, or redirects it for --save. */
int cli_secret_begin(const struct cli *cli);
/* cli_secret_commit makes the file of --save durable and gives it its name, unless nothing was
 * printed. Later output goes to the original standard output. */
int cli_secret_commit(void);

/* --- help (cli_help.c) */

/* cli_help lists the commands of a group such as "kv". Without one, it prints the overview, or all.
 */
void cli_help(const char *group, bool is_all);
void cli_help_command(const struct cli_command *command);
/* cli_help_topic lists the commands for a task or a word. False: there are none. */
bool cli_help_topic(const char *topic);
/* cli_group_first returns the first command of a group, or NULL if there is no such group. */
const struct cli_command *cli_group_first(const char *group);

/* --- what a shell asks (cli_complete.c) */

#define COMPLETE_FILES ":files" /* in place of words: any file */
/* cli_complete prints what the last argument may become, behind those between it and the first:
 * lines "word<tab>what it is". */
void cli_complete(const struct cli *cli);

/* --- paths and queries (cli_url.c) */

/* cli_escape appends `text` percent-escaped for a path (slashes stay) or a query. */
void cli_escape(struct writer *out, struct slice text, bool is_path);
/* cli_url writes a route such as "/v1/kv/" and an escaped name. cli_url_key writes ROUTE NS/KEY. */
void cli_url(char url[CLI_URL_MAX], const char *route, struct slice name);
void cli_url_key(char url[CLI_URL_MAX], const char *route, struct slice ns, struct slice key);
/* cli_url_append appends a text as it is. cli_url_add also appends an escaped value, whose slashes
 * cli_url_add_path keeps. */
void cli_url_append(char url[CLI_URL_MAX], const char *text);
void cli_url_add(char url[CLI_URL_MAX], const char *text, struct slice value);
void cli_url_add_path(char url[CLI_URL_MAX], const char *text, struct slice value);
/* cli_url_param appends a query parameter after `?` or `&`, unless its value is NULL. */
void cli_url_param(char url[CLI_URL_MAX], const char *name, const char *value);
/* cli_url_is_full returns whether any of these has run out of space. */
bool cli_url_is_full(const char url[CLI_URL_MAX]);

/* --- HTTP (cli_http.c) */

/* Where a peer listens: the base of its URLs, and a socket for unix: addresses. */
struct cli_peer {
    char base[256];
    char socket[128]; /* empty: TCP */
};

struct cli_request {
    const char *method; /* "GET" */
    const char *path;   /* with query, escaped */
    struct slice body;
    const char *type;   /* of the body; NULL: none */
    const json_t *json; /* cli_ask sends it in place of `body` and `type`; NULL: none */
    const char *context;
    const char *once;     /* Idempotency-Key; NULL: none */
    unsigned first;       /* the address to try first, modulo their number */
    const char *etag;     /* of the answer that is known, as it came; NULL: none */
    const char *if_match; /* write only in place of the value with this tag; NULL: of any */
    bool is_new;          /* write only where there is none */
    const char *accept;   /* media type that is wanted; NULL: any */
    const char *fields;   /* more of them, each with a line end; NULL: none */
    /* Takes the body of a good answer piece by piece, however long that goes on; false ends it.
     * NULL: it is gathered in the reply. */
    bool (*take)(void *taker, struct slice bytes);
    /* Sets further options, such as a streamed body, before the request is sent; may be NULL. */
    void (*prepare)(void *taker, CURL *curl);
    void *taker;
    long expected;       /* an error status that is not reported as a problem; 0: none */
    bool is_quiet;       /* a peer that cannot be reached is no news */
    bool (*stops)(void); /* tells that nobody wants the answer any more; NULL: it is waited for */
};

struct cli_reply {
    long status; /* 0: none came */
    struct buffer body;
    char context[2100], siblings[24], route[512], etag[48];
    char type[128], date[32], expires[32];
    char unconfirmed[640]; /* the peers that have not confirmed a revocation */
    char clock[16];        /* Gossamer-Clock: not empty if `date` is unconfirmed */
    char kept[3600]; /* the other fields that are stored with a value, as `fields` of a request */
    char next[CLI_NEXT_MAX], partitions[32], later_rows[32]; /* of a backup */
};

/* cli_peers_parse reads a comma separated list; 0 and a message when it is not one. */
unsigned cli_peers_parse(const char *text, struct cli_peer peers[CLI_ADDRESSES_MAX]);
/* cli_secure_addresses copies `cli->addresses` to `buffer`. An address without a scheme gets
 * https:// if a CA is configured, or if the command would exchange a secret with another machine.
 */
const char *cli_secure_addresses(const struct cli *cli, char buffer[CLI_URL_MAX]);
/* cli_member_address does the same for the HTTP address of a member, which inherits the scheme of
 * the user's address. But http:// at a loopback address permits no clear text on the network. */
const char *cli_member_address(const struct cli *cli, const char *http, char buffer[CLI_URL_MAX]);
/* cli_trust tells whom a connection with https trusts, and who we are. */
void cli_trust(const struct cli *cli, CURL *curl);
/* cli_trust_hint returns advice for a failure caused by a certificate, and NULL for any other. */
const char *cli_trust_hint(CURLcode outcome);
#define CLI_PATIENCE_MAX 40 /* bytes */
/* cli_patience writes the query parameter that tells a peer what --timeout leaves it, behind
 * `mark`; nothing without that option. */
const char *cli_patience(const struct cli *cli, char mark, char room[CLI_PATIENCE_MAX]);
/* cli_ask sends one request to the first address that takes connections. CLI_DONE for any reply;
 * else told already. */
int cli_ask(const struct cli *cli, const struct cli_request *request, struct cli_reply *reply);
/* cli_ask_checked also prints an error response other than request->expected, and returns its exit
 * code. */
int cli_ask_checked(const struct cli *cli, const struct cli_request *request,
                    struct cli_reply *reply);
/* cli_get_quietly returns the JSON at a path, or NULL if the request fails. It prints no error. */
json_t *cli_get_quietly(const struct cli *cli, const char *path);
/* cli_get_optional sets `json` to the JSON at a path, or to NULL if the status is not 200. It
 * reports an error status other than `expected`, or none with CLI_ANY_STATUS. */
#define CLI_ANY_STATUS (-1)
int cli_get_optional(const struct cli *cli, const char *path, long expected, json_t **json);
/* cli_ask_with_json is cli_ask for a request with a JSON body. */
int cli_ask_with_json(const struct cli *cli, const char *method, const char *path,
                      const json_t *body, struct cli_reply *reply);
/* cli_no_timeout is a request's `prepare` for a response that may take any time. */
void cli_no_timeout(void *taker, CURL *curl);
/* cli_ask_at sends one request to one peer and prints nothing. The caller closes `reply`. */
CURLcode cli_ask_at(const struct cli *cli, const struct cli_request *request,
                    const struct cli_peer *peer, struct cli_reply *reply);
/* cli_unreachable prints why a request to a peer failed, and returns CLI_UNREACHABLE. */
int cli_unreachable(const struct cli_peer *peer, CURLcode outcome);
void cli_reply_close(struct cli_reply *reply);
#define cli_reply_auto __attribute__((cleanup(cli_reply_close))) struct cli_reply
/* cli_reply_parse returns the body as JSON, or NULL. Its strings may contain zero bytes.
 * cli_reply_json also prints an error if the body is not JSON. */
json_t *cli_reply_parse(const struct cli_reply *reply);
int cli_reply_json(const struct cli_reply *reply, json_t **json);
/* cli_ask_json sends a request, and either parses the response or prints its error. Free the result
 * with json_decref. cli_get_json does that for a GET of a path. `reply` may be NULL. */
int cli_ask_json(const struct cli *cli, const struct cli_request *request, json_t **json,
                 struct cli_reply *reply);
int cli_get_json(const struct cli *cli, const char *path, json_t **json, struct cli_reply *reply);
/* cli_get_cluster is cli_get_json for /v1/cluster, with key counts that are up to date. If
 * `is_thorough`, the warnings also cover quotas and jobs. */
int cli_get_cluster(const struct cli *cli, bool is_thorough, json_t **json,
                    struct cli_reply *reply);
/* Prints a line for each job in progress, with the time that remains. */
void cli_jobs_summary(const struct cli *cli);

/* cli_reach_peers prepares a copy of `cli` for requests to other peers. On the admin socket, it
 * gets this machine's admin token and CA, and the scheme https in place of its address. */
void cli_reach_peers(struct cli *cli);
/* cli_ask_peer asks the peer that serves HTTP at `http`, "" the one of --addr, without telling
 * problems; NULL: no good answer. "at" is the address that gave it. Free with json_decref. */
json_t *cli_ask_peer(const struct cli *cli, const char *http, const char *path);
/* cli_by_name puts rows in the order of the names in `member`, peer-2 before peer-10, and returns
 * them. */
json_t *cli_by_name(json_t *rows, const char *member);
/* cli_each_peer asks all peers that are alive: an object of their answers by name (free with
 * json_decref, in any case), and how many gave none. */
int cli_each_peer(const struct cli *cli, const char *path, json_t **answers, unsigned *silent);
/* cli_report_silent prints an error and returns CLI_PARTIAL, unless `silent` is 0. */
int cli_report_silent(unsigned silent);
/* Returns `code`. After a success, it warns that the other peers of --peers have not changed. */
int cli_warn_of_shared_port(const struct cli *cli, int code);
#define CLI_SILENT_HINT                                                                            \
    "if they use TLS or tokens, pass --ca-file and --token-file; for tokens without TLS, pass "    \
    "--addr http://HOST:PORT with a network address; if they accept only local connections, run "  \
    "this command on each machine"

/* --- values (cli_kv.c, cli_edit.c) */

/* cli_key_path makes the path of the NS/KEY that is the first argument, with what the options ask
 * for. CLI_USAGE: told already. */
int cli_key_path(const struct cli *cli, char path[CLI_URL_MAX]);
/* cli_key_route does the same for another route, such as "/v1/history/". */
int cli_key_route(const struct cli *cli, const char *route, char path[CLI_URL_MAX]);
/* cli_is_missing tells whether there certainly is no key NS/KEY, the first argument, of any type.
 */
bool cli_is_missing(const struct cli *cli);
/* cli_value makes the body of a request of a text, - for standard input or @FILE, which goes into
 * `file`; false after telling. */
bool cli_value(const char *value, struct buffer *file, struct cli_request *request);
#define CLI_EDIT_PATH 256 /* bytes */
/* cli_editor lets somebody change a text in a new file; `path` is "" where there is none. Its end
 * removes the file once the text is stored, or says where it is. */
int cli_editor(struct buffer *text, char path[CLI_EDIT_PATH]);
void cli_editor_end(const char *path, bool is_stored);
/* cli_editor_check refuses a text that is no JSON where the key NS/KEY, or its type, says that it
 * is and the text `before` was. CLI_USAGE: told already. */
int cli_editor_check(const struct cli *cli, const char *type, struct slice before,
                     struct slice text);
/* cli_rewrite sends a PUT whose value takes over the time to live and the fields of the one with
 * this tag (NULL: none), and tells `done`. CLI_CONFLICT: somebody else has changed the key. */
int cli_rewrite(const struct cli *cli, const struct cli_request *request, const char *etag,
                const char *done);

/* --- options of routes (cli_proxy_option.c) */

/* cli_route_options sets the fields of `route` for the options on the command line. It returns an
 * exit code, and has printed the error unless that is CLI_DONE. */
int cli_route_options(const struct cli *cli, const char *host, json_t *route);
/* cli_route_check_lists fails if `options` would drop a user or an allowed network of the `stored`
 * route, which may be NULL. cli_route_merge_deny adds that route's deny list to the one there. */
int cli_route_check_lists(const struct cli *cli, const json_t *stored, json_t *options);
int cli_route_merge_deny(const json_t *stored, json_t *options);
/* cli_route_adds_deny returns whether --deny adds to the stored list instead of replacing it. */
bool cli_route_adds_deny(const struct cli *cli);
/* cli_route_warn_https warns if the peer lacks a setting that --https needs for `host`. */
void cli_route_warn_https(const struct cli *cli, const char *host);
/* cli_route_user_add adds USER:PASSWORD to the object `users`, with the password as a hash. */
int cli_route_user_add(json_t *users, struct slice entry);
/* cli_route_option_field returns the names of those fields by index, and NULL after the last. */
const char *cli_route_option_field(unsigned index);
/* cli_route_rank returns the route_rank of a route. Storing routes in ascending order of it ensures
 * that none is active before the access rules that it inherits. */
uint64_t cli_route_rank(const json_t *route);

/* --- times (cli_time.c) */

#define CLI_TIME_SIZE 25 /* bytes of "2026-11-21T10:00:00.000Z" and its terminator */
/* cli_time_parse reads RFC 3339, `now`, `10m ago`, or a local time such as `2026-11-21 14:30` or
 * `14:30` (today). It returns NULL, or what is wrong with the text. */
const char *cli_time_parse(const char *text, uint64_t now_ms, uint64_t *wall_ms);
/* cli_time converts such a text to RFC 3339 in UTC, which needs no escaping in a query, and prints
 * on standard error how it read it. It returns CLI_USAGE after printing an error. */
int cli_time(const char *text, char utc[CLI_TIME_SIZE]);
/* cli_time_option replaces the value of --at, if there is one, by the result of cli_time. */
int cli_time_option(struct cli *cli);
/* cli_cluster_ms returns the cluster's time in milliseconds since 1970, which decides what has
 * expired. It returns this machine's time until cli_cluster_time_learn has found a peer whose
 * clock is confirmed. */
uint64_t cli_cluster_ms(void);
void cli_cluster_time_learn(const struct cli *cli);
/* cli_reply_time sets `ms` to the time in the Date header of a reply. If there is none, or if the
 * peer's clock is unconfirmed, it returns false and sets `ms` to cli_cluster_ms. */
bool cli_reply_time(const struct cli_reply *reply, uint64_t *ms);

/* --- consent (cli_consent.c) */

/* cli_is_asked tells whether somebody sits there who can be asked, and has not said --yes. */
bool cli_is_asked(const struct cli *cli);
/* cli_consent says what would happen and asks. CLI_DONE: go on; also where nobody is asked. */
int cli_consent(const struct cli *cli, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* cli_consent_possible reports an error and returns CLI_USAGE if there is neither a terminal nor
 * --yes. Every command that destroys data calls it before cli_consent. */
int cli_consent_possible(const struct cli *cli);

/* --- namespaces (cli_space.c) */

/* cli_space_path makes the path of a namespace's settings. CLI_USAGE: told already. */
int cli_space_path(const char *name, char path[CLI_URL_MAX]);
/* cli_space_own makes an object of what a namespace, shown by /v1/namespaces, sets itself. */
json_t *cli_space_own(const json_t *shown);
/* cli_space_patch changes the settings that `patch` names; null resets one. If the cluster has
 * cells, it reads all settings and replaces them. The caller checks and closes
 * `reply`. */
int cli_space_patch(const struct cli *cli, const char *path, json_t *patch, bool is_forced,
                    struct cli_reply *reply);

/* --- which namespaces there are (cli_census.c) */

#define CLI_HINT_MAX 700 /* bytes */

/* cli_census_counted returns all namespaces as the peers count them; NULL if the request
 * fails. */
json_t *cli_census_counted(const struct cli *cli);
/* A listing of keys. The caller sets `ns` and `prefix`, and may set `code` to end it early. */
struct cli_pages {
    const char *ns, *prefix;
    json_t *page;
    size_t at;
    int code; /* an exit code */
};
/* Returns the next item, which is valid until the next call. Call it until it returns NULL. */
json_t *cli_pages_next(const struct cli *cli, struct cli_pages *pages);

/* cli_census returns an object whose members are the namespaces with keys, or none where nobody may
 * know; free with json_decref. It looks no longer than --timeout, at `percent` of all partitions.
 */
json_t *cli_census(const struct cli *cli, unsigned *percent);
/* cli_census_count sets "keys" and "bytes" of a namespace (`into` may be NULL); false: no key. */
bool cli_census_count(const struct cli *cli, const char *ns, json_t *into);
/* cli_census_is_empty tells whether a namespace certainly has no key. */
bool cli_census_is_empty(const struct cli *cli, const char *ns);
/* cli_near_name writes which of some names was meant, or a few of them; NULL when there are none.
 */
const char *cli_near_name(const char *word, json_t *names, char hint[CLI_HINT_MAX]);
/* cli_census_hint writes what may have been meant by a namespace without keys, after looking for
 * `wait_ms` and --timeout at most; NULL: nobody knows. */
const char *cli_census_hint(const struct cli *cli, const char *ns, long wait_ms,
                            char hint[CLI_HINT_MAX]);
/* cli_near_key writes which key of a namespace was probably meant, of its first 1,000; NULL: none.
 */
const char *cli_near_key(const struct cli *cli, const char *ns, const char *key,
                         char hint[CLI_HINT_MAX]);
/* cli_census_note adds the namespaces of packed rows to such an object. */
void cli_census_note(json_t *names, struct slice rows);

/* --- text of others (cli_plain.c) */

/* cli_plain_size returns how many bytes at the beginning of a text are characters that only stand
 * where they are written. */
size_t cli_plain_size(struct slice text);
/* cli_plain_line writes a line: `before` as it is, and then `text` as cli_plain does. */
void cli_plain_line(FILE *out, const char *before, struct slice text);
/* cli_plain writes a text, all other characters as numbers; `has_lines` lets line ends and tabs
 * pass. */
void cli_plain(FILE *out, struct slice text, bool has_lines);

/* --- base64 (cli_base64.c) */

/* cli_base64_write writes bytes as padded base64. */
void cli_base64_write(FILE *out, struct slice bytes);
/* cli_base64_read appends the decoded bytes. It accepts both alphabets, with or without padding,
 * and returns false if the text is invalid or the buffer is full. */
bool cli_base64_read(struct slice text, struct buffer *into);

/* --- colours (cli_color.c) */

/* cli_has_color tells whether colours may be written there: a terminal, and nobody said no. */
bool cli_has_color(FILE *out);
/* cli_color_of returns the colour of a state such as "dead", NULL for all other words. */
const char *cli_color_of(const char *word);
/* cli_paint writes a text, in a colour if there may be one: green, yellow, red, bold, NULL. */
void cli_paint(FILE *out, const char *color, const char *text);

/* --- telling (cli_tell.c) */

/* cli_fail prints "error: ..." and "hint: ..." (NULL: none) and returns `code`. */
int cli_fail(int code, const char *hint, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* These call cli_fail. cli_not_a_peer reports a response that no peer would give. */
int cli_out_of_memory(void);
int cli_not_a_peer(const char *message);
#define CLI_SAY_MAX 2048 /* bytes */
#define CLI_SAY_TIME "use a duration such as 500ms, 30s, 5m, 12h or 7d"
/* cli_say writes what the API says in the words of this tool: commands in place of routes. NULL
 * stays NULL. */
const char *cli_say(const char *text, char room[CLI_SAY_MAX]);
/* cli_exit_of_status gives the exit code of an HTTP status. */
int cli_exit_of_status(long status);
/* cli_problem tells the problem in a reply of 400 and more and returns its exit code. */
int cli_problem(const struct cli *cli, const struct cli_reply *reply);
/* cli_unwritten tells that standard output takes no more; CLI_DONE without a word where it is a
 * pipe that nobody reads any more: `| head` is no mistake. */
int cli_unwritten(void);
/* cli_put_body writes the body as it came, with a newline at the end of JSON. */
int cli_put_body(const struct cli_reply *reply);
/* cli_put_json writes a document on one line and drops it. */
int cli_put_json(json_t *json);
/* cli_put_done tells that something was done: `done` on stderr, or with -o json the body of the
 * answer; if it has none, {"done": `done`, "status": ...}. */
int cli_put_done(const struct cli *cli, const struct cli_reply *reply, const char *done);
/* cli_route_peers lists the names of the peers that served a request, such as "via n1, n5". With
 * -o wide or -o json it returns the whole Gossamer-Route header. */
const char *cli_route_peers(const struct cli *cli, const struct cli_reply *reply,
                            char buffer[CLI_SAY_MAX]);
/* cli_report_unconfirmed names the peers that have not confirmed a revocation. It returns
 * CLI_PARTIAL if one of them may be running, and otherwise `code`. */
int cli_report_unconfirmed(const struct cli_reply *reply, int code);
/* cli_change sends a request that changes something, and tells the problem or that it is done.
 * Returns the exit code. */
int cli_change(const struct cli *cli, const struct cli_request *request, const char *done);
/* cli_answer sends a request and tells problems. With -o json it shows the body as it came and
 * leaves NULL in `json`, else the parsed answer; free with json_decref. */
int cli_answer(const struct cli *cli, const struct cli_request *request, json_t **json);
/* cli_get_answer is cli_answer for a GET of a path. */
int cli_get_answer(const struct cli *cli, const char *path, json_t **json);
/* cli_left names the first of {"key", "why"} rows, what a copy has left behind. Returns how many
 * there are. */
size_t cli_left(const json_t *left);
/* cli_text returns a member of an object as text for people: "-" when absent; numbers are written
 * into `room`. */
const char *cli_text(const json_t *object, const char *name, char room[32]);

/* CLI_TEXT is cli_text with a buffer that lasts until the end of the enclosing statement or block.
 */
#define CLI_TEXT(object, name) cli_text(object, name, (char[32]){0})
/* cli_join_strings writes the strings of an array with a separator between them, and returns
 * `text`. */
const char *cli_join_strings(const json_t *strings, const char *separator, char *text, size_t size);

/* These return a member of an object, or NULL, 0 or false if it is absent or has another type. */
static inline const char *cli_string(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static inline json_int_t cli_integer(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

static inline bool cli_is_true(const json_t *object, const char *name)
{
    return json_is_true(json_object_get(object, name));
}

/* cli_has_text returns whether cli_text gives this text. */
bool cli_has_text(const json_t *object, const char *name, const char *text);

/* cli_past sets a time of an object to the present one if it lies a little ahead. A value is
 * stamped by a clock that never goes back, and so begins some seconds ahead after a crash: whoever
 * has just written it does not want to read that it comes from the future. */
void cli_past(json_t *object, const char *name);

/* A column of a table: title, member of the object, right aligned or not. */
struct cli_column {
    const char *title, *member;
    bool is_number;
};
/* The arguments `columns` and `count` for an array. */
#define COLUMNS(columns) columns, sizeof(columns) / sizeof(columns[0])
/* cli_table prints an array of objects; at a terminal so that they fit, unless cli_table_whole says
 * otherwise. */
int cli_table(const json_t *rows, const struct cli_column *columns, unsigned count);
/* cli_table_more prints more rows of a table that stands there already. */
int cli_table_more(const json_t *rows, const struct cli_column *columns, unsigned count);
void cli_table_whole(bool is_whole);
/* cli_list does the same; of an empty array it says `none` on standard error. */
int cli_list(const json_t *rows, const struct cli_column *columns, unsigned count,
             const char *none);
/* cli_width returns how many characters a text takes on the screen, cli_columns how many there are.
 */
size_t cli_width(const char *text);
size_t cli_columns(void);

/* cli_fold writes a text in lines of at most `columns` characters, broken where a word ends if
 * there is one; what goes on below has `indent` spaces before it, or none for 0. */
void cli_fold(FILE *out, const char *text, size_t columns, unsigned indent);
/* cli_print writes "name    text" to standard output, at a terminal folded to its width: the text
 * goes on below itself. */
void cli_print(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* --- services (cli_service.c, cli_scale.c) */

#define CLI_SAY_PEER "specify the instance as ID@PEER; `gossamer services` shows the peers"

/* cli_service_path makes "/v1/services", with a name that of one. CLI_USAGE: told already. */
int cli_service_path(const char *name, char path[CLI_URL_MAX]);
/* cli_is_ascii tells whether a text can be the id of an instance or a route. */
bool cli_is_ascii(const char *text);
/* cli_service_change sends `what`, "/drain", of the instance that the first argument names. */
int cli_service_change(struct cli *cli, const char *method, const char *what, const char *done);

#define CLI_SCALE_LOOKS 20u /* that want fewer instances in a row, before there are */

struct cli_scale {
    unsigned long min, max, target; /* instances; per cent that they shall be busy */
    unsigned lately[CLI_SCALE_LOOKS];
    unsigned last; /* what the last look told; before the first one: how many there are */
    unsigned long looks;
};
/* cli_scale_wanted tells how many instances there shall be; `load` in per cent, -1: not known. */
unsigned cli_scale_wanted(struct cli_scale *scale, unsigned instances, long load);

/* --- commands, by the folder that defines them */

cli_handler cli_help_show, cli_completion, cli_login, cli_logout;
/* apply/ */
cli_handler cli_apply;
/* cluster/ */
cli_handler cli_leave, cli_rejoin, cli_drain, cli_undrain, cli_join, cli_block, cli_unblock,
    cli_config_reload, cli_log_level, cli_curl, cli_audit, cli_cert_list, cli_cert_add,
    cli_cert_remove, cli_top, cli_trace, cli_doctor, cli_forget, cli_jobs, cli_jobs_pause,
    cli_jobs_resume, cli_jobs_cancel, cli_weight, cli_ring_preview, cli_keys_list, cli_keys_add,
    cli_keys_use, cli_keys_remove, cli_invite, cli_routes, cli_route_add, cli_route_remove, cli_rtt,
    cli_service_scale, cli_service_load, cli_services, cli_service_remove, cli_service_drain,
    cli_service_resume, cli_service_hold, cli_service_beat, cli_service_add, cli_members,
    cli_health, cli_version, cli_ring_lookup, cli_ring_show, cli_overlay_lookup, cli_events,
    cli_config_show, cli_init, cli_app_add, cli_app_list, cli_app_show, cli_app_rotate,
    cli_app_remove, cli_status, cli_tokens_list, cli_tokens_add, cli_tokens_off, cli_tokens_revoke,
    cli_ui;
/* data/ */
cli_handler cli_conflicts, cli_crdt_get, cli_crdt_incr, cli_crdt_sadd, cli_crdt_srem, cli_crdt_hset,
    cli_crdt_hdel, cli_crdt_flag, cli_crdt_set, cli_crdt_observe, cli_crdt_del, cli_edit,
    cli_kv_erase, cli_history, cli_purge, cli_kv_get, cli_kv_put, cli_kv_del, cli_kv_ls,
    cli_rollback, cli_resolve, cli_space_list, cli_space_show, cli_space_del, cli_space_set,
    cli_space_move, cli_watch;
/* files/ */
cli_handler cli_file_put, cli_file_get, cli_file_ls, cli_file_rm, cli_file_sync, cli_s3_key_add,
    cli_s3_key_list, cli_s3_key_remove, cli_s3_public_add, cli_s3_public_list, cli_s3_public_remove,
    cli_site_deploy, cli_site_rollback, cli_site_ls, cli_site_rm;
/* sql/ */
cli_handler cli_export, cli_index_add, cli_index_list, cli_index_remove, cli_sql;
/* transfer/ */
cli_handler cli_backup, cli_space_convert, cli_kv_import, cli_redis_copy, cli_restore,
    cli_plan_show, cli_plan_set, cli_plan_now, cli_plan_off, cli_plan_run, cli_backup_keygen;

/* --- files and progress */

/* cli_read_file reads a file, or standard input for "-"; false after telling. */
bool cli_read_file(const char *path, struct buffer *into);
/* cli_bar shows done of total on standard error: a bar on a terminal, else a line now and then. */
struct cli_bar {
    const char *what, *note; /* note: stands in place of the rate */
    unsigned long total;
    double started_s, shown_s; /* monotonic seconds */
    bool is_terminal;
};
void cli_bar_begin(struct cli_bar *bar, const char *what, unsigned long total);
void cli_bar_show(struct cli_bar *bar, unsigned long done, bool is_end);
double cli_now_s(void);
/* cli_sleep_ms pauses, and returns early after a signal. */
void cli_sleep_ms(int64_t ms);

#endif
