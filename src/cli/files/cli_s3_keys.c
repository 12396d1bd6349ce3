/* cli_s3_keys.c: `gossamer s3 key`. This program generates the id and the secret of a key. */
#include "cli_file.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "text.h"

/* Characters, as many as in the keys of AWS. */
#define S3_ID_SIZE 20
#define S3_SECRET_SIZE 40

/* Writes `size` random characters of 5 bits each, and a NUL. */
static bool key_random(char *text, size_t size)
{
    if (getrandom(text, size, 0) != (ssize_t)size)
        return false;
    for (size_t i = 0; i < size; i++)
        text[i] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"[(uint8_t)text[i] % 32];
    text[size] = 0;
    return true;
}

static bool key_limit(json_t *key, const char *list)
{
    json_t *names = json_array();
    bool is_valid = true;

    for (struct slice rest = slice_text(list); rest.data;) {
        struct slice name = text_split(&rest, ',');

        is_valid &=
            json_array_append_new(names, json_stringn((const char *)name.data, name.size)) == 0;
    }
    return json_object_set_new(key, "buckets", names) == 0 && is_valid;
}

int cli_s3_key_add(struct cli *cli)
{
    char id[S3_ID_SIZE + 1] = "GK", secret[S3_SECRET_SIZE + 1], path[64], *body;
    struct cli_request request = {.method = "PUT", .path = path, .type = "application/json"};
    const char *bucket = cli->options[OPTION_BUCKET];
    json_t *key;
    int code;

    if (!key_random(id + 2, S3_ID_SIZE - 2) || !key_random(secret, S3_SECRET_SIZE))
        return cli_fail(CLI_FAILURE, NULL, "cannot get random bytes: %s", strerror(errno));
    key = json_pack("{s:s, s:s, s:b, s:o*}", "name", cli->arguments[0], "secret_access_key", secret,
                    "read_only", cli->options[OPTION_READ_ONLY] != NULL, "privileged",
                    cli->options[OPTION_PRIVILEGED] ? json_true() : NULL);
    body = bucket && !key_limit(key, bucket) ? NULL : json_dumps(key, JSON_COMPACT);
    json_decref(key);
    if (!body)
        return cli_fail(CLI_USAGE, NULL, "the name and the bucket must be valid UTF-8");
    snprintf(path, sizeof(path), "/v1/s3/keys/%s", id);
    request.body = slice_text(body);
    code = cli_ask_json(cli, &request, &key, NULL);
    free(body);
    if (code != CLI_DONE)
        return code;
    (void)json_object_set_new(key, "secret_access_key", json_string(secret));
    if (cli->is_json)
        return cli_put_json(key);
    json_decref(key);
    printf("AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", id, secret);
    (void)fflush(stdout);
    fprintf(stderr, "created access key %s; its secret will not be shown again\n", id);
    return CLI_DONE;
}

int cli_s3_key_list(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"ID", "access_key_id", false}, {"NAME", "name", false},
        {"BUCKET", "bucket", false},    {"READ-ONLY", "read_only", false},
        {"CREATED", "created", false},  {"PRIVILEGED", "privileged", false}};
    json_auto_t *json = NULL;
    int code = cli_get_answer(cli, "/v1/s3/keys", &json);
    json_t *key, *name;
    size_t at, i;

    json_array_foreach (json_object_get(json, "keys"), at, key)
        json_array_foreach (json_object_get(key, "buckets"), i, name)
            if (i > 0 && !cli->is_json)
                (void)json_object_set_new(
                    key, "bucket",
                    json_pack("s++", cli_string(key, "bucket"), ",", json_string_value(name)));
    if (json)
        code = cli_list(json_object_get(json, "keys"), COLUMNS(columns),
                        "there are no access keys; create one with `gossamer s3 key add NAME`");
    if (cli_is_true(json, "truncated"))
        code = cli_fail(CLI_PARTIAL, NULL, "there are more access keys than the peer can list");
    return code;
}

int cli_s3_key_remove(struct cli *cli)
{
    char path[CLI_URL_MAX];
    struct writer out = writer_over(path, sizeof(path) - 1);
    int code;

    write_slice(&out, slice_text("/v1/s3/keys/"));
    /* The peer does not decode the id, and an imported one may contain characters such as +. */
    for (const char *at = cli->arguments[0]; *at; at++)
        if (*at <= ' ' || *at > '~' || strchr("/%?#", *at))
            return cli_fail(CLI_USAGE, "`gossamer s3 key list` shows the ids",
                            "invalid access key id \"%s\"", cli->arguments[0]);
    write_slice(&out, slice_text(cli->arguments[0]));
    path[out.size] = 0;
    code = cli_consent(cli, "Clients that use access key %s will be refused from now on.",
                       cli->arguments[0]);
    if (code != CLI_DONE)
        return code;
    return cli_change(cli, &(struct cli_request){.method = "DELETE", .path = path}, "revoked");
}
