/* watch.c: a list of keys, then what changes, told by a stream that may move from peer to peer. */
#include "ask.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#define QUIET_S 25L    /* a live watch sends a heartbeat every 10 seconds */
#define RELIST_MS 1000 /* before a listing that has failed is repeated */

struct watch {
    struct gossamer *store;
    const char *prefix; /* escaped */
    gossamer_hear *hear;
    void *context;
    json_t *known; /* an object with the keys that are there */
    char since[ASK_FIELD_MAX], event[16], id[ASK_FIELD_MAX];
    struct gossamer_bytes line; /* what has come of it */
    bool is_over;               /* the caller has heard enough */
    enum gossamer_outcome outcome;
};

/* The key in a document, which says in key_b64 what is no text. No data: it has a zero byte, and C
 * no text for it. */
static struct gossamer_bytes watch_key(const json_t *item)
{
    const json_t *text = json_object_get(item, "key");
    const char *base64 = json_string_value(json_object_get(item, "key_b64"));
    struct gossamer_bytes key =
        ask_value(base64 ? NULL : json_string_value(text), json_string_length(text), base64);

    if (key.data && strlen(key.data) != key.size)
        gossamer_free(&key);
    return key;
}

static void watch_tell_gone(struct watch *watch, const char *key)
{
    const struct gossamer_bytes none = {NULL, 0};

    if (json_object_del(watch->known, key) == 0)
        watch->is_over = !watch->hear(watch->context, key, &none);
}

/* Adds a page of a set or map to the earlier ones. Returns a new reference. */
static json_t *watch_join(json_t *earlier, json_t *page)
{
    const char *name;
    json_t *part;

    if (json_is_object(earlier) && json_is_object(page)) {
        json_object_foreach (page, name, part)
            json_object_set_new(earlier, name, watch_join(json_object_get(earlier, name), part));
        return json_incref(earlier);
    }
    return json_incref(json_array_extend(earlier, page) == 0 ? earlier : page);
}

/* Reads all pages of a CRDT, and returns its value as JSON. No data: it is gone, or has failed. */
static struct gossamer_bytes watch_read_crdt(struct watch *watch, const char *key)
{
    char query[ASK_URL_MAX / 2] = "";
    struct ask ask = {.room = "crdt", .key = key, .query = query};
    json_auto_t *value = NULL;
    char *text;

    do {
        struct answer answer;
        enum gossamer_outcome outcome = ask_peers(watch->store, &ask, &answer);
        json_auto_t *page =
            outcome == GOSSAMER_OK ? json_loads(answer.body.data, JSON_ALLOW_NUL, NULL) : NULL;
        json_auto_t *earlier = value;
        const char *next = json_string_value(json_object_get(page, "next"));

        gossamer_free(&answer.body);
        value =
            watch_join(earlier, json_object_get(page, answer.status == 300 ? "parts" : "value"));
        snprintf(query, sizeof query, "%s%s", next ? "next=" : "", next ? next : "");
        if (outcome == GOSSAMER_SILENT)
            watch->outcome = outcome;
    } while (query[0]);
    text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    return (struct gossamer_bytes){text, text ? strlen(text) : 0};
}

static bool watch_is_crdt(const char *type)
{
    static const char *const types[] = {"counter", "flag", "register", "mvregister",
                                        "set",     "map",  "hll"};

    for (size_t i = 0; type && i < sizeof types / sizeof types[0]; i++)
        if (strcmp(type, types[i]) == 0)
            return true;
    return false;
}

/* Reports a key and its value. Anything but a plain value or a CRDT counts as absent. */
static void watch_tell(struct watch *watch, const char *key, const json_t *item, bool is_single)
{
    const char *type = json_string_value(json_object_get(item, "type"));
    const char *media = json_string_value(json_object_get(item, "content_type"));
    const json_t *data = json_object_get(item, "data");
    const char *base64 = json_string_value(json_object_get(item, "data_b64"));
    struct gossamer_bytes value = {NULL, 0};

    if (watch_is_crdt(type)) {
        value = watch_read_crdt(watch, key);
    } else if (!type || strcmp(type, "value") != 0 ||
               (media && strcmp(media, "application/vnd.gossamer.manifest") == 0)) {
        watch_tell_gone(watch, key);
    } else {
        if (is_single)
            value = ask_value(json_string_value(data), json_string_length(data), base64);
        if (!value.data && gossamer_get(watch->store, key, &value) == GOSSAMER_SILENT)
            watch->outcome = GOSSAMER_SILENT;
    }
    if (value.data) {
        json_object_set_new_nocheck(watch->known, key, json_true());
        watch->is_over = !watch->hear(watch->context, key, &value);
    }
    gossamer_free(&value);
}

/* --- the list */

/* Tells a page of keys. Returns its successor, which the caller frees; NULL after the last. */
static char *watch_page(struct watch *watch, const char *next, json_t *listed)
{
    char query[ASK_URL_MAX / 2];
    struct answer answer;
    json_t *page, *item;
    char *after = NULL;
    size_t at;

    snprintf(query, sizeof query, "values=true&prefix=%s%s%s", watch->prefix, next ? "&next=" : "",
             next ? next : "");
    watch->outcome = ask_peers(watch->store, &(struct ask){.query = query}, &answer);
    page = answer.body.data ? json_loadb(answer.body.data, answer.body.size, 0, NULL) : NULL;
    gossamer_free(&answer.body);
    if (!watch->since[0] && json_object_get(page, "cursor"))
        snprintf(watch->since, sizeof watch->since, "%s",
                 json_string_value(json_object_get(page, "cursor")));
    json_array_foreach (json_object_get(page, "items"), at, item) {
        struct gossamer_bytes key = watch_key(item);

        if (key.data && !watch->is_over && watch->outcome == GOSSAMER_OK) {
            json_object_set_new_nocheck(listed, key.data, json_true());
            watch_tell(watch, key.data, item,
                       json_integer_value(json_object_get(item, "siblings")) <= 1);
        }
        gossamer_free(&key);
    }
    if (json_is_string(json_object_get(page, "next")))
        after = curl_easy_escape(watch->store->curl,
                                 json_string_value(json_object_get(page, "next")), 0);
    json_decref(page);
    return after;
}

/* Tells all keys, and which of those that were known are gone. */
static void watch_list(struct watch *watch)
{
    json_t *listed = json_object(), *before = json_copy(watch->known), *unused;
    char *next = NULL;
    const char *key;

    do {
        char *after = watch_page(watch, next, listed);

        curl_free(next);
        next = after;
    } while (next && !watch->is_over && watch->outcome == GOSSAMER_OK);
    curl_free(next);
    if (watch->outcome == GOSSAMER_OK)
        json_object_foreach (before, key, unused)
            if (!watch->is_over && !json_object_get(listed, key))
                watch_tell_gone(watch, key);
    json_decref(before);
    json_decref(listed);
}

/* --- the stream */

/* After a reset changes may be missing; the stream goes on meanwhile, and has all from there on. */
static void watch_event(struct watch *watch, const char *data)
{
    json_t *change = json_loads(data, 0, NULL);
    struct gossamer_bytes key = watch_key(change);

    if (watch->id[0])
        memcpy(watch->since, watch->id, sizeof watch->since);
    if (strcmp(watch->event, "reset") == 0)
        watch_list(watch);
    else if (key.data && strcmp(watch->event, "delete") == 0)
        watch_tell_gone(watch, key.data);
    else if (key.data &&
             (strcmp(watch->event, "put") == 0 || strcmp(watch->event, "conflict") == 0))
        watch_tell(watch, key.data, change, watch->event[0] == 'p');
    gossamer_free(&key);
    json_decref(change);
}

/* Server-sent events: `event: put`, `id: ...`, `data: {...}`. */
static void watch_line(struct watch *watch, char *line)
{
    line[strcspn(line, "\r")] = 0;
    if (strncmp(line, "event: ", 7) == 0)
        snprintf(watch->event, sizeof watch->event, "%.15s", line + 7);
    else if (strncmp(line, "id: ", 4) == 0)
        snprintf(watch->id, sizeof watch->id, "%s", line + 4);
    else if (strncmp(line, "data: ", 6) == 0)
        watch_event(watch, line + 6);
    else if (strncmp(line, ": {", 3) == 0) /* a refusal has the form of a comment */
        watch->outcome = GOSSAMER_SILENT;
}

static size_t watch_on_body(char *data, size_t one, size_t size, void *context)
{
    struct watch *watch = context;
    size_t left = one * size;

    while (left > 0) {
        char *end = memchr(data, '\n', left);
        size_t piece = end ? (size_t)(end - data) : left;

        if (!ask_grow(&watch->line, data, piece))
            return 0;
        if (!end)
            break;
        watch_line(watch, watch->line.data);
        gossamer_free(&watch->line);
        if (watch->is_over || watch->outcome != GOSSAMER_OK)
            return 0;
        data += piece + 1;
        left -= piece + 1;
    }
    return size;
}

/* Reads one stream until it ends or is quiet for too long. */
static void watch_stream(struct watch *watch)
{
    struct gossamer *store = watch->store;
    char url[ASK_URL_MAX], query[ASK_URL_MAX / 2];
    struct ask ask = {.room = "watch", .query = query};
    struct curl_slist *fields = ask_fields(store, &ask);
    CURL *curl = curl_easy_init(); /* another one: values are asked for meanwhile */
    long status = 0;

    snprintf(query, sizeof query, "values=true&prefix=%s&since=%s", watch->prefix, watch->since);
    if (curl && ask_url(store, &ask, url)) {
        fields = curl_slist_append(fields, "Accept: text/event-stream");
        curl_easy_setopt(curl, CURLOPT_URL, url);
        ask_trust(store, curl);
        curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
        curl_easy_setopt(curl, CURLOPT_HTTPHEADER, fields);
        curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
        curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, QUIET_S);
        curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, watch_on_body);
        curl_easy_setopt(curl, CURLOPT_WRITEDATA, watch);
        (void)curl_easy_perform(curl); /* however it ends: it is opened again */
        curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    }
    if (curl)
        curl_easy_cleanup(curl);
    curl_slist_free_all(fields);
    gossamer_free(&watch->line);
    if (status / 100 == 4)
        watch->since[0] = 0; /* the list says why */
    else if (status / 100 == 5)
        watch->outcome = GOSSAMER_SILENT;
    if (watch->is_over)
        return;
    store->at = (store->at + 1) % store->peer_count;
    ask_pause(50);
}

enum gossamer_outcome gossamer_watch(struct gossamer *store, const char *prefix,
                                     gossamer_hear *hear, void *context)
{
    struct watch watch = {.store = store, .hear = hear, .context = context, .known = json_object()};
    char *escaped = curl_easy_escape(store->curl, prefix, 0);

    watch.prefix = escaped ? escaped : "";
    watch_list(&watch);
    while (!watch.is_over && watch.outcome == GOSSAMER_OK) {
        if (!watch.since[0])
            watch_list(&watch);
        else
            watch_stream(&watch);
        if (watch.outcome == GOSSAMER_SILENT) { /* a request has failed, so list again */
            watch.outcome = GOSSAMER_OK;
            watch.since[0] = 0;
            ask_pause(RELIST_MS);
        }
    }
    json_decref(watch.known);
    curl_free(escaped);
    return watch.outcome;
}
