/* cli_proxy_option.c: converts the flags that `route add` and `site deploy` share into the JSON
 * fields of a route. Passwords are hashed here, so they never reach a peer's API. */
#include "cli_room.h"

#include <sodium.h>

#include "catalog.h"

/* OWASP's recommended minimum for Argon2id. */
#define HASH_PASSES 2u
#define HASH_MEMORY (19u << 20) /* bytes */
#define FILE_MAX 65536u         /* bytes */

enum flag_kind { FLAG_TRUE, FLAG_FALSE, FLAG_TEXT, FLAG_SIZE, FLAG_TIME, FLAG_FILE, FLAG_LIST };

static const struct route_flag {
    const char *field;
    enum cli_option option;
    enum flag_kind kind;
} route_flags[] = {
    {"https", OPTION_HTTPS, FLAG_TRUE},
    {"https_redirect", OPTION_HTTPS_REDIRECT, FLAG_TRUE},
    {"https_redirect", OPTION_NO_HTTPS_REDIRECT, FLAG_FALSE},
    {"https_port", OPTION_HTTPS_PORT, FLAG_SIZE},
    {"redirect", OPTION_REDIRECT, FLAG_TEXT},
    {"redirect_status", OPTION_REDIRECT_STATUS, FLAG_SIZE},
    {"strip_prefix", OPTION_STRIP_PREFIX, FLAG_TRUE},
    {"compress", OPTION_COMPRESS, FLAG_TRUE},
    {"response_headers", OPTION_SET_HEADER, FLAG_LIST},
    {"request_headers", OPTION_REQUEST_HEADER, FLAG_LIST},
    {"basic_auth", OPTION_BASIC_AUTH, FLAG_LIST},
    {"allow", OPTION_ALLOW, FLAG_LIST},
    {"deny", OPTION_DENY, FLAG_LIST},
    {"public", OPTION_PUBLIC, FLAG_TRUE},
    {"max_body_bytes", OPTION_MAX_BODY, FLAG_SIZE},
    {"response_timeout_ms", OPTION_RESPONSE_TIMEOUT, FLAG_TIME},
    {"connect_timeout_ms", OPTION_CONNECT_TIMEOUT, FLAG_TIME},
    {"backend_http2", OPTION_BACKEND_HTTP2, FLAG_TRUE},
    {"backend_tls", OPTION_BACKEND_TLS, FLAG_TRUE},
    {"backend_name", OPTION_BACKEND_NAME, FLAG_TEXT},
    {"backend_ca", OPTION_BACKEND_CA, FLAG_FILE},
    {"sticky", OPTION_STICKY, FLAG_TRUE}, /* from here on, `routes` has a column for each */
    {"hedge", OPTION_HEDGE, FLAG_TRUE},
    {"path", OPTION_PATH, FLAG_TEXT},
    {"policy", OPTION_POLICY, FLAG_TEXT},
    {"key", OPTION_KEY, FLAG_TEXT},
    {"reads", OPTION_READS, FLAG_TEXT},
    {"writes", OPTION_WRITES, FLAG_TEXT},
    {"rate", OPTION_RATE, FLAG_TEXT},
    {"max_requests", OPTION_MAX_REQUESTS, FLAG_SIZE},
    {"burst", OPTION_BURST, FLAG_SIZE},
    {"cache_bytes", OPTION_CACHE, FLAG_SIZE},
    {"tcp", OPTION_TCP, FLAG_SIZE},
    {"proxy_protocol", OPTION_PROXY_PROTOCOL, FLAG_SIZE},
};
#define ROUTE_FLAGS (sizeof(route_flags) / sizeof(route_flags[0]))

const char *cli_route_option_field(unsigned index)
{
    return route_flags[index].option != OPTION_STICKY ? route_flags[index].field : NULL;
}

uint64_t cli_route_rank(const json_t *route)
{
    const char *host = cli_string(route, "host"), *path = cli_string(route, "path");

    return route_rank(slice_text(host ? host : ""), slice_text(path ? path : ""));
}

/* --- repeatable flags. Each function adds one value to an object or array. */

static int flag_add_header(json_t *headers, const char *text, bool is_request)
{
    const char *colon = strchr(text, ':'), *reason, *other;
    struct slice name, value;
    json_t *known;

    if (!colon)
        return cli_fail(CLI_USAGE, "write 'NAME: VALUE', or 'NAME:' to remove a header",
                        "a header needs a colon");
    name = slice_of(text, (size_t)(colon - text));
    value = slice_text(colon + 1 + strspn(colon + 1, " \t"));
    reason = route_header_check(name, value, is_request);
    json_object_foreach (headers, other, known) {
        if (service_name_compare(slice_text(other), name) == 0)
            reason = "it appears twice; join the values with commas";
    }
    if (!reason &&
        json_object_setn_new(headers, text, name.size, json_string((const char *)value.data)) != 0)
        reason = "its value is not UTF-8";
    return reason ? cli_fail(CLI_USAGE, NULL, "cannot set the header \"%.*s\": %s", (int)name.size,
                             text, reason)
                  : CLI_DONE;
}

static int flag_add_networks(json_t *networks, const char *text)
{
    for (size_t size;; text += size + 1) {
        struct route_network network;

        size = strcspn(text, ",");
        if (!route_network_parse(slice_of(text, size), &network))
            return cli_fail(CLI_USAGE,
                            "write 192.0.2.7, 10.0.0.0/8 or fd00::/8, with no bits set after the "
                            "prefix",
                            "invalid network \"%.*s\"", (int)size, text);
        if (json_array_size(networks) == ROUTE_NETWORKS_MAX ||
            json_array_append_new(networks, json_stringn(text, size)) != 0)
            return cli_fail(CLI_USAGE, NULL, "a list can have at most %u networks",
                            ROUTE_NETWORKS_MAX);
        if (!text[size])
            return CLI_DONE;
    }
}

/* Hashes from an htpasswd file must not be mistaken for passwords. */
static bool flag_is_other_hash(struct slice password)
{
    static const char *const prefixes[] = {"$argon2", "$2a$", "$2b$", "$2y$", "$apr1$",
                                           "$1$",     "$5$",  "$6$",  "$y$",  "{SHA}"};

    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
        if (slice_has_prefix(password, slice_text(prefixes[i])))
            return true;
    return false;
}

/* Messages never quote the entry, because it may be a password. */
int cli_route_user_add(json_t *users, struct slice entry)
{
    const uint8_t *colon = entry.size > 0 ? memchr(entry.data, ':', entry.size) : NULL;
    struct slice name = slice_of(entry.data, colon ? (size_t)(colon - entry.data) : 0), password;
    char hash[crypto_pwhash_STRBYTES] = "";

    if (!colon || !route_is_user(name) || !text_is_utf8(name))
        return cli_fail(CLI_USAGE, NULL,
                        "--basic-auth needs USER:PASSWORD, with a user name of 1 to %u bytes",
                        ROUTE_USER_MAX);
    password = slice_of(colon + 1, entry.size - name.size - 1);
    if (password.size == 0 || password.size > ROUTE_PASSWORD_MAX)
        return cli_fail(CLI_USAGE, NULL, "a password must have 1 to %u bytes", ROUTE_PASSWORD_MAX);
    if (slice_equal(password, slice_text("(hidden)")))
        return cli_fail(
            CLI_USAGE, "list the routes with a token that has the scope write",
            "the password was hidden, because the route was read with a read-only token");
    if (json_object_size(users) == ROUTE_USERS_MAX ||
        json_object_getn(users, (const char *)name.data, name.size))
        return cli_fail(CLI_USAGE, NULL, "a route can have at most %u users, each listed once",
                        ROUTE_USERS_MAX);
    if (route_is_password_hash(password))
        (void)snprintf(hash, sizeof(hash), "%.*s", (int)password.size, (const char *)password.data);
    else if (flag_is_other_hash(password))
        return cli_fail(CLI_USAGE, "give the password itself",
                        "only Argon2id hashes with at most m=65536,t=4,p=1 are supported");
    else if (sodium_init() < 0 ||
             crypto_pwhash_str_alg(hash, (const char *)password.data, password.size, HASH_PASSES,
                                   HASH_MEMORY, crypto_pwhash_ALG_ARGON2ID13) != 0)
        return cli_fail(CLI_FAILURE, NULL, "cannot hash the password: out of memory");
    return json_object_setn_new(users, (const char *)name.data, name.size, json_string(hash)) == 0
               ? CLI_DONE
               : cli_out_of_memory();
}

static int flag_add_users(json_t *users, const char *text)
{
    size_t before = json_object_size(users);
    struct slice lines, line;
    buffer_auto file = {.max = FILE_MAX};
    int code;

    if (text[0] != '@')
        return cli_route_user_add(users, slice_text(text));
    code = cli_read_file(text + 1, &file) ? CLI_DONE : CLI_FAILURE;
    lines = slice_skip_bom(buffer_slice(&file));
    while (code == CLI_DONE && route_line_next(&lines, &line))
        if (line.size > 0 && line.data[0] != '#')
            code = cli_route_user_add(users, line);
    return code == CLI_DONE && json_object_size(users) == before
               ? cli_fail(CLI_USAGE, NULL, "%s has no line of the form USER:PASSWORD", text + 1)
               : code;
}

static int flag_read_list(const struct cli *cli, enum cli_option option, json_t **value)
{
    bool is_array = option == OPTION_ALLOW || option == OPTION_DENY;
    int code = CLI_DONE;

    *value = is_array ? json_array() : json_object();
    for (unsigned i = 0; code == CLI_DONE && i < cli->given_count; i++) {
        const char *text = cli->given[i].value;

        if (cli->given[i].option == option)
            code = is_array ? flag_add_networks(*value, text)
                   : option == OPTION_BASIC_AUTH
                       ? flag_add_users(*value, text)
                       : flag_add_header(*value, text, option == OPTION_REQUEST_HEADER);
    }
    return code;
}

/* --- all flags */

static int flag_read_file(const char *path, json_t **value)
{
    buffer_auto file = {.max = FILE_MAX};
    bool is_read;

    is_read = cli_read_file(path, &file);
    if (is_read)
        *value = json_stringn(file.size > 0 ? (const char *)file.data : "", file.size);
    return is_read ? CLI_DONE : CLI_FAILURE;
}

/* Leaves `value` NULL if the text is invalid. */
static int flag_read(const struct cli *cli, const struct route_flag *flag, json_t **value)
{
    const char *text = cli->options[flag->option];
    unsigned long size;
    long ms;

    switch (flag->kind) {
    case FLAG_TRUE:
    case FLAG_FALSE:
        *value = json_boolean(flag->kind == FLAG_TRUE);
        break;
    case FLAG_TEXT:
        *value = json_string(text);
        break;
    case FLAG_SIZE:
        *value = cli_size(text, &size) ? json_integer((json_int_t)size) : NULL;
        break;
    case FLAG_TIME:
        *value = cli_duration_ms(text, &ms) ? json_integer(ms) : NULL;
        break;
    case FLAG_FILE:
        return flag_read_file(text, value);
    case FLAG_LIST:
        return flag_read_list(cli, flag->option, value);
    }
    return CLI_DONE;
}

/* --unset accepts the names of options and of fields. */
static bool flag_has_name(const struct route_flag *flag, struct slice name)
{
    return slice_equal(name, slice_text(flag->field)) ||
           slice_equal(name, slice_text(cli_options[flag->option].name));
}

static bool flag_is_access_list(const struct route_flag *flag)
{
    return flag->option == OPTION_BASIC_AUTH || flag->option == OPTION_ALLOW ||
           flag->option == OPTION_DENY;
}

/* Sets the fields that --unset names to null. An access list that is also given stays, and then
 * replaces the stored one. */
static int flag_unset(json_t *route, const char *text)
{
    for (struct slice list = slice_text(text); list.data;) {
        struct slice name = text_split(&list, ',');
        const struct route_flag *flag = route_flags;

        while (flag < route_flags + ROUTE_FLAGS && !flag_has_name(flag, name))
            flag++;
        if (flag < route_flags + ROUTE_FLAGS && flag_is_access_list(flag) &&
            json_object_get(route, flag->field))
            continue;
        if (flag == route_flags + ROUTE_FLAGS || json_object_get(route, flag->field))
            return cli_fail(CLI_USAGE,
                            "name an option that you do not set, as in `--unset basic-auth`",
                            "cannot unset \"%.*s\"", (int)name.size, (const char *)name.data);
        (void)json_object_set_new(route, flag->field, json_null());
    }
    return CLI_DONE;
}

int cli_route_options(const struct cli *cli, const char *host, json_t *route)
{
    if (cli->options[OPTION_HTTPS] && !route_is_dns_name(slice_text(host)))
        return cli_fail(CLI_USAGE,
                        "with a certificate of your own, use --https-redirect instead of --https",
                        "--https needs an exact DNS name such as shop.example: letters, digits "
                        "and hyphens, with no scheme, port, path, wildcard or final dot");
    if (cli->options[OPTION_HTTPS_REDIRECT] && cli->options[OPTION_NO_HTTPS_REDIRECT])
        return cli_fail(CLI_USAGE, NULL, "--https-redirect conflicts with --no-https-redirect");
    for (size_t i = 0; i < ROUTE_FLAGS; i++) {
        const struct cli_option_row *row = &cli_options[route_flags[i].option];
        json_t *value = NULL;
        int code;

        if (!cli->options[route_flags[i].option])
            continue;
        code = flag_read(cli, &route_flags[i], &value);
        if (json_object_set_new(route, route_flags[i].field, value) != 0 && code == CLI_DONE)
            code = cli_fail(CLI_USAGE, NULL, "--%s needs a valid %s", row->name, row->value);
        if (code != CLI_DONE)
            return code;
    }
    array_each (const struct cli_given, given, cli->given, cli->given_count)
        if (given->option == OPTION_UNSET && flag_unset(route, given->value) != CLI_DONE)
            return CLI_USAGE;
    return CLI_DONE;
}

/* --- the access lists of an existing route */

static bool flag_is_unset(const struct cli *cli, const struct route_flag *flag)
{
    array_each (const struct cli_given, given, cli->given, cli->given_count)
        for (struct slice list = slice_text(given->value);
             given->option == OPTION_UNSET && list.data;)
            if (flag_has_name(flag, text_split(&list, ',')))
                return true;
    return cli->options[OPTION_RESET_OPTIONS];
}

static bool flag_list_has(const json_t *list, const json_t *wanted)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), wanted))
            return true;
    return false;
}

/* A list of users or allowed networks that omits an entry may be meant to add access or to revoke
 * it. Either guess would be wrong for some users, so the command is refused. */
static int flag_check_list(const struct route_flag *flag, json_t *stored, json_t *given)
{
    const char *name = cli_options[flag->option].name, *lost = NULL, *user;
    char hint[120];
    json_t *entry;
    size_t at;

    json_object_foreach (stored, user, entry)
        lost = json_object_get(given, user) ? lost : user;
    json_array_foreach (stored, at, entry)
        lost = flag_list_has(given, entry) ? lost : json_string_value(entry);
    snprintf(hint, sizeof(hint),
             "repeat the entries that should stay, or add `--unset %s` to replace the list", name);
    return lost
               ? cli_fail(CLI_CONFLICT, hint, "--%s would remove \"%s\" from the route", name, lost)
               : CLI_DONE;
}

bool cli_route_adds_deny(const struct cli *cli)
{
    array_each (const struct route_flag, flag, route_flags, ROUTE_FLAGS)
        if (flag->option == OPTION_DENY)
            return cli->options[OPTION_DENY] && !flag_is_unset(cli, flag);
    return false;
}

int cli_route_merge_deny(const json_t *stored, json_t *options)
{
    json_t *given = json_object_get(options, "deny"), *entry;
    size_t at;

    json_array_foreach (json_object_get(stored, "deny"), at, entry)
        if (!flag_list_has(given, entry) && json_array_append(given, entry) != 0)
            return cli_out_of_memory();
    return CLI_DONE;
}

int cli_route_check_lists(const struct cli *cli, const json_t *stored, json_t *options)
{
    int code = CLI_DONE;

    array_each (const struct route_flag, flag, route_flags, ROUTE_FLAGS)
        if (code == CLI_DONE && flag_is_access_list(flag) && flag->option != OPTION_DENY &&
            cli->options[flag->option] && !flag_is_unset(cli, flag))
            code = flag_check_list(flag, json_object_get(stored, flag->field),
                                   json_object_get(options, flag->field));
    return code;
}
