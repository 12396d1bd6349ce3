/* cli_forget.c: removes a dead peer from the cluster. If too many replicas are unreachable, that
 * loses acknowledged writes. The command finds the affected keys first: afterwards the survivors'
 * copies count as the truth, and nothing distinguishes them. */
#include "transfer/cli_backup.h"

#include <stdio.h>

#include "crdt.h"
#include "keyname.h"
#include "rows.h"
#include "txn.h"

#define KEYS_SHOWN 10u /* before the question */

/* What is lost if the unreachable peers never return. */
struct forget_risk {
    json_t *keys;         /* NS/KEY of those that may be stale, escaped as in a URL path */
    json_int_t degraded;  /* unavailable partitions */
    json_int_t ownerless; /* partitions without a readable replica */
    json_int_t lost;      /* an estimate of their keys; -1: there is none yet */
    json_int_t partitions;
    bool is_listed; /* `keys` is complete */
};

/* --- finding the affected keys */

static void risk_add(struct forget_risk *risk, const struct row *row)
{
    static struct crdt_object object;
    size_t size = strnlen((const char *)row->name.data, row->name.size);
    size_t count = json_array_size(risk->keys);
    uint8_t buffer[KEY_SIZE_MAX];
    char name[CLI_URL_MAX];
    struct writer out = writer_over(name, sizeof(name));
    json_auto_t *key = NULL;

    /* Chunks and idempotency records have a second zero byte after the key. */
    if (size > KEY_SIZE_MAX || txn_is_record(row->ns) ||
        (row->name.size > size + 1 && row->name.data[size + 1] == 0) ||
        crdt_object_decode(row->object, &object) != STATUS_OK || crdt_object_is_dead(&object, 0))
        return;
    write_slice(&out, row->ns);
    write_u8(&out, '/');
    cli_escape(&out, keyname_key(slice_of(row->name.data, size), buffer), true);
    key = json_stringn(name, out.size);
    if (count == 0 || !json_equal(key, json_array_get(risk->keys, count - 1)))
        (void)json_array_append(risk->keys, key);
}

/* Reads the degraded partitions from their survivors. It returns false if that fails. */
static bool risk_list(const struct cli *cli, struct forget_risk *risk)
{
    char path[CLI_URL_MAX], next[CLI_NEXT_MAX] = "";
    struct cli_request request = {.method = "POST", .path = path, .is_quiet = true};
    struct cli patient = *cli;
    bool is_good = true, is_last = false;

    patient.timeout_ms = 35000;
    while (is_good && !is_last) {
        cli_reply_auto reply = {0};
        struct reader in;
        struct row row;

        cli_url(path, "/v1/backup?timeout=30s&degraded=true", SLICE_NONE);
        cli_url_param(path, "after", next[0] ? next : NULL);
        is_good = cli_ask(&patient, &request, &reply) == CLI_DONE && reply.status == 200;
        in = reader_over(buffer_slice(&reply.body));
        while (is_good && row_read(&in, &row) == STATUS_OK)
            risk_add(risk, &row);
        is_last = !reply.next[0];
        is_good &= is_last || strcmp(reply.next, next) != 0;
        snprintf(next, sizeof(next), "%s", reply.next);
    }
    return is_good;
}

static int risk_find(const struct cli *cli, struct forget_risk *risk)
{
    json_auto_t *cluster = NULL;
    json_t *partitions;
    int code = cli_get_cluster(cli, false, &cluster, NULL);

    partitions = json_object_get(cluster, "partitions");
    risk->partitions = cli_integer(partitions, "total");
    risk->degraded = cli_integer(partitions, "unavailable");
    risk->ownerless = cli_integer(partitions, "ownerless");
    risk->lost = cli_integer(json_object_get(cluster, "keys"), "none");
    if (cli_integer(json_object_get(cluster, "members"), "suspect") > 0 && risk->ownerless > 0)
        risk->lost = -1; /* the copies of suspected peers still count */
    risk->is_listed = code == CLI_DONE && risk_list(cli, risk);
    return code;
}

static bool risk_exists(const struct forget_risk *risk)
{
    return json_array_size(risk->keys) > 0 || risk->ownerless > 0 ||
           (!risk->is_listed && risk->degraded > 0);
}

/* --- reporting them */

static void risk_warn(const struct forget_risk *risk)
{
    fputs("warning: acknowledged writes may be lost, in strong namespaces even if the unreachable "
          "peers return:\n",
          stderr);
    if (risk->lost < 0)
        fprintf(stderr,
                "  lost: the keys of %lld of %lld partitions. Their number is unknown while peers "
                "are suspected.\n",
                (long long)risk->ownerless, (long long)risk->partitions);
    else if (risk->ownerless > 0)
        fprintf(stderr,
                "  lost: about %lld key%s (%lld of %lld partitions). No surviving peer knows their "
                "names.\n",
                (long long)risk->lost, risk->lost == 1 ? "" : "s", (long long)risk->ownerless,
                (long long)risk->partitions);
    fprintf(stderr,
            "  possibly stale: %zu keys whose surviving replicas may have missed the latest write "
            "or delete, even in strong namespaces. New keys that those replicas never received are "
            "lost.\n",
            json_array_size(risk->keys));
    fputs("  A peer that was forgotten earlier can now bring back deleted keys. Erase its data "
          "directory before it runs again.\n",
          stderr);
    if (!risk->is_listed)
        fputs("  The list of these keys is incomplete: the surviving replicas could not be read.\n",
              stderr);
}

/* Shows the first keys to a person who is about to be asked. */
static void risk_preview(const struct forget_risk *risk)
{
    size_t count = json_array_size(risk->keys);

    for (size_t i = 0; i < count && i < KEYS_SHOWN; i++)
        fprintf(stderr, "    %s\n", json_string_value(json_array_get(risk->keys, i)));
    if (count > KEYS_SHOWN)
        fputs("    ... use --dry-run to list all of them\n", stderr);
}

/* Writes the peer's reply (NULL: it was not asked) with the risk added to it. */
static int forget_report_json(const struct forget_risk *risk, const struct cli_reply *reply)
{
    json_t *json = reply ? cli_reply_parse(reply) : NULL;

    json = json ? json : json_object();
    (void)json_object_update_new(
        json, json_pack("{s:I, s:o, s:O, s:b}", "lost_partitions", risk->ownerless,
                        "lost_keys_about", risk->lost < 0 ? json_null() : json_integer(risk->lost),
                        "stale_keys", risk->keys, "stale_keys_complete", risk->is_listed));
    return cli_put_json(json);
}

/* Writes the outcome: one JSON object, or the keys on standard output, one on each line. */
static int forget_report(const struct cli *cli, const struct forget_risk *risk, const char *done,
                         const struct cli_reply *reply)
{
    json_t *key;
    size_t at;

    if (cli->is_json)
        return forget_report_json(risk, reply);
    json_array_foreach (risk->keys, at, key)
        puts(json_string_value(key));
    if (fflush(stdout) != 0)
        return cli_unwritten();
    fprintf(stderr, "%s\n", done);
    if (risk_exists(risk) && reply)
        fprintf(stderr,
                "warning: the %zu keys on standard output may be stale%s. Keep this list: it "
                "cannot be generated again.\n"
                "hint: `gossamer restore FILE` restores keys from a backup, but not their history: "
                "earlier times can no longer be read or rolled back to\n",
                json_array_size(risk->keys),
                risk->ownerless > 0 ? ", and the keys of the lost partitions are gone" : "");
    return CLI_DONE;
}

/* --- the command */

/* Says how much others have to copy. */
static int forget_consent(struct cli *cli, const json_t *member)
{
    const char *id = cli_string(member, "id");
    long long partitions = 0;
    json_auto_t *ring = NULL;
    json_t *peer;
    size_t at;
    int code;

    if (!cli_is_asked(cli))
        return CLI_DONE;
    code = cli_get_json(cli, "/v1/ring", &ring, NULL);
    json_array_foreach (json_object_get(ring, "peers"), at, peer) {
        const char *prefix = cli_string(peer, "id");

        if (prefix && id && strncmp(id, prefix, strlen(prefix)) == 0)
            partitions = cli_integer(peer, "partitions");
    }
    if (code == CLI_DONE)
        code =
            cli_consent(cli,
                        "%s is %s and holds a replica of %lld of %s partitions; other peers will "
                        "rebuild those replicas%s.",
                        CLI_TEXT(member, "name"), CLI_TEXT(member, "state"), partitions,
                        CLI_TEXT(ring, "partitions"),
                        cli->options[OPTION_REVOKE] ? ", and it will never be admitted again" : "");
    return code;
}

/* Returns the only dead member with a name, or NULL. A reinstalled machine has the name of its
 * predecessor, but a peer that runs or has been removed cannot be forgotten. */
static json_t *forget_find_dead(const struct cli *cli, const char *name)
{
    json_auto_t *list = cli_get_quietly(cli, "/v1/members");
    json_t *member, *found = NULL;
    size_t at, count = 0;

    json_array_foreach (json_object_get(list, "members"), at, member) {
        if (cli_has_text(member, "name", name) && cli_has_text(member, "state", "dead")) {
            found = member;
            count++;
        }
    }
    return count == 1 ? json_incref(found) : NULL;
}

/* Looks up a peer by its name or the beginning of its id. */
static int forget_member(struct cli *cli, const char *name, json_t **member)
{
    char path[CLI_URL_MAX];

    if (strlen(name) > 64 || strpbrk(name, "/?#% "))
        return cli_fail(CLI_USAGE, cli->command->example, "invalid peer \"%s\"", name);
    if (!cli->options[OPTION_REVOKE] && (*member = forget_find_dead(cli, name)))
        return CLI_DONE;
    (void)snprintf(path, sizeof(path), "/v1/members/%s", cli_peer_name(name));
    return cli_get_json(cli, path, member, NULL);
}

static int forget_send(const struct cli *cli, const json_t *member, const struct forget_risk *risk)
{
    char path[CLI_URL_MAX], text[32];
    struct cli_request request = {.method = "DELETE", .path = path};
    bool is_expelled = cli->options[OPTION_REVOKE] != NULL;
    const char *id = cli_text(member, "id", text);
    cli_reply_auto reply = {0};
    int code;

    (void)snprintf(path, sizeof(path), "/v1/members/%.64s?confirm=%.64s%s%s", id, id,
                   is_expelled ? "&revoke=true" : "",
                   cli->options[OPTION_FORCE] ? "&force=true" : "");
    code = cli_ask_checked(cli, &request, &reply);
    if (code == CLI_DONE)
        code =
            forget_report(cli, risk,
                          is_expelled ? "expelled: its admin token is revoked, and other peers are "
                                        "taking over its data. It still has the cluster key; "
                                        "rotate that key with `gossamer keys`"
                                      : "forgotten: other peers are taking over its data",
                          &reply);
    if (code == CLI_DONE && cli->options[OPTION_FORCE] && !is_expelled)
        fprintf(stderr,
                "warning: if this peer returns, it brings back its old writes, even after `restore "
                "--replace`; to prevent that, run `gossamer forget --revoke %.64s`\n",
                id);
    return cli_report_unconfirmed(&reply, code);
}

int cli_forget(struct cli *cli)
{
    bool is_dry = cli->options[OPTION_DRY_RUN] != NULL;
    struct forget_risk risk = {.keys = json_array()};
    json_auto_t *member = NULL;
    int code = is_dry || !cli->options[OPTION_FORCE] ? CLI_DONE : cli_consent_possible(cli);

    if (code == CLI_DONE)
        code = forget_member(cli, cli->arguments[0], &member);
    if (code == CLI_DONE)
        code = risk_find(cli, &risk);
    if (code == CLI_DONE && risk_exists(&risk))
        risk_warn(&risk);
    if (code == CLI_DONE && is_dry) {
        code = forget_report(cli, &risk,
                             risk_exists(&risk)
                                 ? "dry run: nothing was changed"
                                 : "dry run: no acknowledged write is at risk; nothing was changed",
                             NULL);
    } else if (code == CLI_DONE) {
        if (cli_is_asked(cli))
            risk_preview(&risk);
        code = forget_consent(cli, member);
        if (code == CLI_DONE)
            code = forget_send(cli, member, &risk);
    }
    json_decref(risk.keys);
    return code;
}
