/* cli_backup_few.c: a namespace of few keys. A backup asks the owners of all 16,384 partitions, one
 * group after the other, whatever they hold; here a listing says where to look. It does not show
 * deleted keys that some owner may still have to hear of, nor what a strong namespace remembers of
 * locks. Where there may be any, or something is not as expected, the backup goes its usual way. */
#include <stdio.h>

#include "cli_backup.h"
#include "rows.h"

#define FEW 100u     /* keys; more of them cost as much as looking everywhere */
#define PEER_MS 1000 /* a peer that we cannot reach costs no more than that */

struct few {
    const struct cli *cli;
    json_t *missing;     /* an object: keys whose rows have not come yet */
    json_t *partitions;  /* an object: where they lie */
    struct buffer *rows; /* of these, packed */
};

/* Asks for something of the namespace; NULL: no good answer. `key` may be NULL. */
static json_t *few_ask(const struct few *few, const char *route, const char *key, const char *rest)
{
    char path[CLI_URL_MAX];
    struct writer out = writer_over(path, sizeof(path) - 1);

    write_slice(&out, slice_text(route));
    cli_escape(&out, slice_text(few->cli->options[OPTION_NS]), false);
    write_slice(&out, slice_text(rest));
    if (key)
        cli_escape(&out, slice_text(key), false);
    path[out.size] = 0;
    return out.is_full ? NULL : cli_ask_peer(few->cli, "", path);
}

/* Tells whether no peer knows of deleted keys that are still to be collected. */
static bool few_is_clean(const struct few *few)
{
    struct cli quick = *few->cli;
    json_t *members = cli_ask_peer(&quick, "", "/v1/members"), *member;
    bool is_clean = members != NULL;
    size_t at;

    quick.timeout_ms = PEER_MS;
    json_array_foreach(json_object_get(members, "members"), at, member)
    {
        const char *http = json_string_value(json_object_get(member, "http"));
        const char *state = json_string_value(json_object_get(member, "state"));
        json_t *answer;

        if (!is_clean || !state || strcmp(state, "alive") != 0)
            continue;
        answer = http && http[0] ? cli_ask_peer(&quick, http, "/v1/cluster") : NULL;
        member = json_object_get(json_object_get(answer, "tombstones"), "count");
        is_clean = json_is_integer(member) && json_integer_value(member) == 0;
        json_decref(answer);
    }
    json_decref(members);
    return is_clean;
}

/* A strong namespace has rows that no listing shows. */
static bool few_is_strong(const struct few *few)
{
    json_t *settings = few_ask(few, "/v1/namespaces/", NULL, "");
    const char *conflict;
    bool is_strong;

    if (!settings)
        settings = cli_ask_peer(few->cli, "", "/v1/namespaces/_default");
    conflict = json_string_value(json_object_get(settings, "conflict"));
    is_strong = !conflict || strcmp(conflict, "strong") == 0;
    json_decref(settings);
    return is_strong;
}

/* Finds all keys and their partitions; false: there are too many, or not all can be found. */
static bool few_find(const struct few *few)
{
    json_t *page = few_ask(few, "/v1/kv/", NULL, "?limit=101"), *item;
    const json_t *items = json_object_get(page, "items");
    bool is_good = json_is_array(items) && json_array_size(items) <= FEW &&
                   !json_is_string(json_object_get(page, "next"));
    char number[24];
    size_t at;

    json_array_foreach((json_t *)(uintptr_t)items, at, item)
    {
        const char *key = json_string_value(json_object_get(item, "key"));
        json_t *place = NULL;

        if (is_good && key && !json_object_get(item, "key_b64"))
            place = few_ask(few, "/v1/ring/lookup?ns=", key, "&key=");
        is_good &= json_is_integer(json_object_get(place, "partition"));
        snprintf(number, sizeof(number), "%lld",
                 (long long)json_integer_value(json_object_get(place, "partition")));
        (void)json_object_set_new(few->partitions, number, json_true());
        (void)json_object_set_new(few->missing, key ? key : "", json_true());
        json_decref(place);
    }
    json_decref(page);
    return is_good;
}

/* Reads what the namespace has in one partition. */
static bool few_read(const struct few *few, const char *partition)
{
    char path[CLI_URL_MAX], next[CLI_NEXT_MAX] = "";
    struct cli_request request = {.method = "POST", .path = path, .is_quiet = true};
    bool is_good = true;

    do {
        struct writer out = writer_over(path, sizeof(path) - 1);
        struct cli_reply reply;

        write_slice(&out, slice_text("/v1/backup?timeout=2s&ns="));
        cli_escape(&out, slice_text(few->cli->options[OPTION_NS]), false);
        write_slice(&out, slice_text("&partition="));
        write_slice(&out, slice_text(partition));
        write_slice(&out, slice_text(next[0] ? "&after=" : ""));
        write_slice(&out, slice_text(next)); /* base64url */
        path[out.size] = 0;
        is_good = cli_ask(few->cli, &request, &reply) == CLI_DONE && reply.status == 200 &&
                  strcmp(next, reply.next[0] ? reply.next : "-") != 0 &&
                  buffer_append(few->rows, reply.body.data, reply.body.size);
        snprintf(next, sizeof(next), "%s", reply.next);
        cli_reply_close(&reply);
    } while (is_good && next[0]);
    return is_good;
}

/* Tells whether a row has come of every key that was listed. */
static bool few_is_whole(const struct few *few)
{
    struct reader in = reader_over(slice_of(few->rows->data, few->rows->size));
    enum status status;
    struct row row;

    while ((status = row_read(&in, &row)) == STATUS_OK)
        (void)json_object_deln(few->missing, (const char *)row.name.data, row.name.size);
    return status == STATUS_END && json_object_size(few->missing) == 0;
}

bool cli_backup_few(const struct cli *cli, struct buffer *rows)
{
    struct few few = {
        .cli = cli, .missing = json_object(), .partitions = json_object(), .rows = rows};
    bool is_good =
        cli->options[OPTION_NS] && !few_is_strong(&few) && few_find(&few) && few_is_clean(&few);
    const char *partition;
    json_t *unused;

    json_object_foreach(few.partitions, partition, unused) is_good =
        is_good && few_read(&few, partition);
    is_good = is_good && few_is_whole(&few);
    json_decref(few.missing);
    json_decref(few.partitions);
    return is_good;
}
