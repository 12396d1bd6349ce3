/* cli_hash.c: exports and imports Redis hashes with the expiry times of their fields, through
 * /v1/redis. A query returns only the fields and values, so an export requests the times. */
#include "cli_import.h"

#include <sodium.h>
#include <stdlib.h>

#include "date.h"
#include "jsonscan.h"

#define HASH_NAMES_SIZE 1500u /* bytes of field names in one URL, before percent-encoding */

/* Converts a scanned JSON value to an argument of a command, which has the same form as a reply. */
static json_t *hash_argument(struct slice scanned)
{
    size_t capacity = sodium_base64_ENCODED_LEN(scanned.size, sodium_base64_VARIANT_ORIGINAL);
    uint8_t *space = malloc(scanned.size + capacity);
    struct slice bytes;
    json_t *json;

    if (!space)
        return NULL;
    bytes = scanned.data[0] == '"' ? jsonscan_unquote(scanned, space) : scanned;
    json = json_stringn((const char *)bytes.data, bytes.size);
    if (!json)
        json = json_pack("{s:s}", "b64",
                         sodium_bin2base64((char *)space + scanned.size, capacity, bytes.data,
                                           bytes.size, sodium_base64_VARIANT_ORIGINAL));
    free(space);
    return json;
}

/* Returns the command HPEXPIRETIME for an array of field names. */
static json_t *hash_times_command(json_t *names)
{
    json_t *command =
        json_pack("[s,s,I]", "HPEXPIRETIME", "FIELDS", (json_int_t)json_array_size(names));

    (void)json_array_extend(command, names);
    return command;
}

/* --- export */

static void hash_share(void *share, CURL *curl)
{
    curl_easy_setopt(curl, CURLOPT_SHARE, share);
}

/* Adds the fields among `names` that expire to `times`. Returns NULL, or why it cannot. */
static const char *hash_read_times(const struct cli *cli, CURLSH *share, struct slice key,
                                   json_t *names, json_t *times)
{
    json_auto_t *commands = json_pack("[o]", hash_times_command(names)), *answer = NULL;
    char url[CLI_URL_MAX], time[CLI_TIME_SIZE] = "", *text = json_dumps(commands, JSON_COMPACT);
    struct cli_request request = {
        .method = "GET", .path = url, .prepare = hash_share, .taker = share};
    cli_reply_auto reply = {0};
    json_t *results, *name;
    size_t at;

    cli_url_key(url, "/v1/redis/", slice_text(cli->arguments[0]), key);
    cli_url_param(url, "do", text);
    free(text);
    if (!cli_url_is_full(url) && cli_ask_checked(cli, &request, &reply) == CLI_DONE)
        answer = cli_reply_parse(&reply);
    results = json_array_get(json_object_get(answer, "results"), 0);
    if (json_array_size(results) != json_array_size(names))
        return "the expiry of its fields could not be read";
    json_array_foreach (names, at, name) {
        json_int_t ms = json_integer_value(json_array_get(results, at));

        if (ms == -1)
            continue;
        date_rfc3339(ms > 0 ? (uint64_t)ms : 0, time); /* -2: it is gone since the query */
        if (!json_is_string(name) || strlen(json_string_value(name)) < json_string_length(name) ||
            json_object_set_new(times, json_string_value(name), json_string(time)) != 0)
            return "the name of a field that expires is not text";
    }
    return NULL;
}

const char *cli_hash_read_expiry(const struct cli *cli, CURLSH *share,
                                 const struct cli_record *record, char **text)
{
    json_auto_t *names = json_array(), *times = json_object();
    const char *reason = NULL;
    struct jsonscan scan;
    bool has_next = jsonscan_open(&scan, record->value, '{') && jsonscan_next(&scan);

    while (has_next && !reason) {
        size_t size = 0;

        (void)json_array_clear(names);
        do {
            size += scan.name.size + 1;
            reason = json_array_append_new(names, hash_argument(scan.name)) ? "no memory" : reason;
            has_next = jsonscan_next(&scan);
        } while (has_next && size + scan.name.size < HASH_NAMES_SIZE);
        reason = reason ? reason : hash_read_times(cli, share, record->key, names, times);
    }
    *text = NULL;
    if (!reason && json_object_size(times) > 0 && !(*text = json_dumps(times, JSON_COMPACT)))
        reason = "no memory";
    return reason;
}

/* --- import */

bool cli_hash_is_kept(const struct cli *cli, const struct cli_record *record)
{
    return slice_equal(record->type, slice_text("hash")) &&
           (!cli->options[OPTION_FORCE] || record->field_expires.size > 0);
}

/* The fields of a record, as three arrays of the same size. A time is -1 if there is none. */
struct hash_fields {
    json_t *names, *values, *times;
};

static void hash_fields_close(struct hash_fields *fields)
{
    json_decref(fields->names);
    json_decref(fields->values);
    json_decref(fields->times);
}

static json_int_t hash_time(struct slice text)
{
    uint64_t ms;

    return date_read_rfc3339(text, &ms) ? (json_int_t)ms : -1;
}

/* Returns false if the record is not valid. */
static bool hash_fields_read(const struct cli_record *record, struct hash_fields *fields)
{
    struct slice text = record->field_expires.size > 0 ? record->field_expires : slice_text("{}");
    json_auto_t *times = json_loadb((const char *)text.data, text.size, 0, NULL);
    struct jsonscan scan;
    bool is_valid = json_is_object(times) && jsonscan_open(&scan, record->value, '{');

    *fields = (struct hash_fields){json_array(), json_array(), json_array()};
    while (is_valid && jsonscan_next(&scan)) {
        json_auto_t *name = hash_argument(scan.name);
        const json_t *time =
            json_object_getn(times, json_string_value(name), json_string_length(name));
        json_int_t ms = json_is_string(time) ? hash_time(slice_text(json_string_value(time))) : -1;

        is_valid = (!time || ms >= 0) && json_array_append(fields->names, name) == 0 &&
                   json_array_append_new(fields->values, hash_argument(scan.value)) == 0 &&
                   json_array_append_new(fields->times, json_integer(ms)) == 0;
    }
    return is_valid && scan.is_valid && json_array_size(fields->names) > 0;
}

bool cli_hash_is_valid(const struct cli_record *record)
{
    __attribute__((cleanup(hash_fields_close))) struct hash_fields fields;

    return hash_fields_read(record, &fields);
}

/* The commands run atomically, and `expect` makes the request fail as a whole if one of them does.
 * The peer drops the fields whose time has passed, so the local clock does not matter. */
static json_t *hash_write_body(const struct cli_record *record, const struct hash_fields *fields)
{
    json_auto_t *set = json_pack("[s]", "HSET"), *commands = json_pack("[[s],O]", "DEL", set);
    json_auto_t *expect = json_array();
    bool is_good = true;
    json_t *name;
    size_t at;

    json_array_foreach (fields->names, at, name) {
        json_t *time = json_array_get(fields->times, at);

        is_good &= json_array_append(set, name) == 0 &&
                   json_array_append(set, json_array_get(fields->values, at)) == 0;
        if (json_integer_value(time) >= 0)
            is_good &= json_array_append_new(commands, json_pack("[s,O,s,i,O]", "HPEXPIREAT", time,
                                                                 "FIELDS", 1, name)) == 0;
    }
    if (record->expires.size > 0)
        is_good &= json_array_append_new(
                       commands, json_pack("[s,I]", "PEXPIREAT", hash_time(record->expires))) == 0;
    for (size_t i = 0; i < json_array_size(commands); i++)
        is_good &= json_array_append_new(expect, json_true()) == 0;
    return is_good ? json_pack("{s:O,s:O}", "do", commands, "expect", expect) : NULL;
}

static json_t *hash_read_body(const struct hash_fields *fields)
{
    json_t *get = json_pack("[s]", "HMGET");

    (void)json_array_extend(get, fields->names);
    return json_pack("{s:[[s],[s],o,o]}", "do", "HLEN", "PEXPIRETIME", get,
                     hash_times_command(fields->names));
}

char *cli_hash_body(const struct cli_record *record, bool is_reading)
{
    __attribute__((cleanup(hash_fields_close))) struct hash_fields fields;
    json_auto_t *body = NULL;

    if (hash_fields_read(record, &fields))
        body = is_reading ? hash_read_body(&fields) : hash_write_body(record, &fields);
    return json_dumps(body, JSON_COMPACT);
}

bool cli_hash_is_found(const struct cli_record *record, struct slice reply)
{
    __attribute__((cleanup(hash_fields_close))) struct hash_fields fields;
    json_auto_t *json = json_loadb((const char *)reply.data, reply.size, JSON_ALLOW_NUL, NULL);
    json_int_t now_ms = (json_int_t)cli_cluster_ms(), key_ms = hash_time(record->expires);
    json_int_t count = 0, found_ms = 0;
    json_t *values = NULL, *times = NULL, *time;
    bool is_equal =
        hash_fields_read(record, &fields) &&
        json_unpack(json, "{s:[I,I,o,o]}", "results", &count, &found_ms, &values, &times) == 0 &&
        (count == 0 || found_ms == key_ms);
    size_t at;

    json_array_foreach (fields.times, at, time) {
        json_int_t ms = json_integer_value(time);

        if (json_is_null(json_array_get(values, at))) {
            is_equal &= (ms >= 0 && ms <= now_ms) || (key_ms >= 0 && key_ms <= now_ms);
            continue;
        }
        count--;
        is_equal &= json_equal(json_array_get(values, at), json_array_get(fields.values, at)) &&
                    json_equal(json_array_get(times, at), time);
    }
    return is_equal && count == 0;
}
