/* cli_s3_public.c: `gossamer s3 public`, which edits the policy of a bucket. The write depends on
 * the entity tag, so that it cannot undo a concurrent change. */
#include "cli_file.h"

#define ARN "arn:aws:s3:::"
#define ATTEMPTS_MAX 50u /* each failure means that another client has succeeded */

struct public_policy {
    char path[CLI_URL_MAX];
    const char *prefix;
    json_t *json, *resource; /* the second stands for the objects with the prefix */
    struct cli_reply reply;
};

static void public_close(struct public_policy *policy)
{
    json_decref(policy->json);
    json_decref(policy->resource);
    cli_reply_close(&policy->reply);
}
#define public_auto __attribute__((cleanup(public_close))) struct public_policy

/* Returns a member of a policy as an array, into which it turns a single value. */
static json_t *public_list(json_t *object, const char *name)
{
    json_t *value = json_object_get(object, name);

    if (!json_is_array(value))
        (void)json_object_set_new(object, name, json_pack("[O]", value));
    return json_object_get(object, name);
}

static int public_read(const struct cli *cli, struct public_policy *policy)
{
    const char *text = cli->arguments[0];
    size_t size = strcspn(text, "/");

    policy->prefix = text + size + (text[size] == '/');
    policy->resource = json_pack("s+%+++", ARN, text, size, "/", policy->prefix, "*");
    if (size == 0 || !policy->resource || strpbrk(text, "*?") || strstr(text, "${"))
        return cli_fail(CLI_USAGE, cli->command->example,
                        "give BUCKET or BUCKET/PREFIX, without *, ? or ${");
    cli_url(policy->path, "/v1/s3/buckets/", slice_of(text, size));
    cli_url_append(policy->path, "/policy");
    return cli_ask_json(cli, &(struct cli_request){.method = "GET", .path = policy->path},
                        &policy->json, &policy->reply);
}

/* Reads the policy, edits it and writes it, until no other client has changed it meanwhile. `edit`
 * returns the message for a success, or NULL if the policy lacks what it should remove. */
static int public_change(const struct cli *cli, const char *(*edit)(struct public_policy *policy))
{
    for (unsigned attempt = 1;; attempt++) {
        public_auto policy = {0};
        cli_reply_auto reply = {0};
        int code = public_read(cli, &policy);
        const char *done = code == CLI_DONE ? edit(&policy) : NULL;
        bool is_empty = json_array_size(public_list(policy.json, "Statement")) == 0;
        struct cli_request request = {.method = is_empty ? "DELETE" : "PUT",
                                      .path = policy.path,
                                      .json = is_empty ? NULL : policy.json,
                                      .if_match = policy.reply.etag[0] ? policy.reply.etag : NULL,
                                      .is_new = !policy.reply.etag[0],
                                      .expected = attempt < ATTEMPTS_MAX ? 412 : 0};

        if (code != CLI_DONE)
            return code;
        if (!done)
            return cli_fail(CLI_NOT_FOUND, "`gossamer s3 public list BUCKET` shows what is public",
                            "the policy does not name %s", cli->arguments[0]);
        code = cli_ask_checked(cli, &request, &reply);
        if (code != CLI_DONE || reply.status != 412)
            return code == CLI_DONE ? cli_put_done(cli, &reply, done) : code;
    }
}

/* Removes a value from a list, and returns whether it was there. */
static bool public_remove(json_t *list, const json_t *value)
{
    size_t size = json_array_size(list);

    for (size_t i = size; i-- > 0;)
        if (json_equal(json_array_get(list, i), value))
            (void)json_array_remove(list, i);
    return json_array_size(list) < size;
}

/* Removes the prefix from the resources and the conditions, and returns whether it was in one. */
static bool public_drop(struct public_policy *policy)
{
    json_t *statements = public_list(policy->json, "Statement");
    json_auto_t *prefix = json_string(policy->prefix),
                *pattern = json_pack("s+", policy->prefix, "*");
    bool is_found = false;

    for (size_t i = json_array_size(statements); i-- > 0;) {
        json_t *statement = json_array_get(statements, i);
        json_t *resources = public_list(statement, "Resource");
        json_t *test =
            json_object_iter_value(json_object_iter(json_object_get(statement, "Condition")));
        json_t *prefixes = public_list(test, "s3:prefix");

        is_found |= public_remove(resources, policy->resource);
        is_found |= public_remove(prefixes, prefix);
        is_found |= public_remove(prefixes, pattern);
        if (json_array_size(resources) == 0 || (test && json_array_size(prefixes) == 0))
            (void)json_array_remove(statements, i);
    }
    return is_found;
}

static const char *public_add(struct public_policy *policy)
{
    json_auto_t *statement =
        json_pack("{s:s, s:{s:[s]}, s:[s], s:[O]}", "Effect", "Allow", "Principal", "AWS", "*",
                  "Action", "s3:GetObject", "Resource", policy->resource);
    json_t *statements = public_list(policy->json, "Statement");

    (void)public_remove(statements, statement);
    (void)json_array_append(statements, statement);
    return "anyone can now read all objects whose names start like this, but not list them";
}

static const char *public_end(struct public_policy *policy)
{
    if (!policy->prefix[0] ? !policy->reply.etag[0] : !public_drop(policy))
        return NULL;
    if (!policy->prefix[0])
        (void)json_array_clear(public_list(policy->json, "Statement"));
    return json_array_size(public_list(policy->json, "Statement")) == 0
               ? "the bucket is private"
               : "removed; `gossamer s3 public list` shows what is still public";
}

int cli_s3_public_add(struct cli *cli)
{
    return public_change(cli, public_add);
}

int cli_s3_public_remove(struct cli *cli)
{
    return public_change(cli, public_end);
}

int cli_s3_public_list(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"ACTION", "action", false}, {"RESOURCE", "resource", false}, {"CONDITION", "if", false}};
    public_auto policy = {0};
    json_auto_t *rows = json_array();
    int code = public_read(cli, &policy);
    json_t *statement, *action, *resource;
    size_t i, j, k;

    if (code != CLI_DONE || cli->is_json)
        return code != CLI_DONE ? code : cli_put_json(json_incref(policy.json));
    json_array_foreach (public_list(policy.json, "Statement"), i, statement) {
        char condition[256] = "";

        (void)json_dumpb(json_object_get(statement, "Condition"), condition, sizeof(condition) - 1,
                         0);
        json_array_foreach (public_list(statement, "Action"), j, action)
            json_array_foreach (public_list(statement, "Resource"), k, resource)
                (void)json_array_append_new(rows, json_pack("{s:O, s:O, s:o*}", "action", action,
                                                            "resource", resource, "if",
                                                            json_string(condition)));
    }
    return cli_list(rows, COLUMNS(columns), "the bucket is private");
}
