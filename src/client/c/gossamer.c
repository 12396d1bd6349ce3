/* gossamer.c: reading, changing and writing keys. */
#include "ask.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

struct gossamer_bytes gossamer_text(const char *text)
{
    return (struct gossamer_bytes){(char *)(uintptr_t)text, strlen(text)};
}

struct gossamer_bytes gossamer_copy(const void *data, size_t size)
{
    struct gossamer_bytes copy = {NULL, 0};

    (void)ask_grow(&copy, data, size);
    return copy;
}

void gossamer_free(struct gossamer_bytes *bytes)
{
    free(bytes->data);
    *bytes = (struct gossamer_bytes){NULL, 0};
}

/* Takes the addresses apart, without what stands around them: spaces, and a slash at the end. */
static void store_peers(struct gossamer *store)
{
    char *rest = store->peers, *peer;

    while (store->peer_count < ASK_PEERS_MAX && (peer = strsep(&rest, ", "))) {
        for (size_t size = strlen(peer); size > 0 && peer[size - 1] == '/'; size--)
            peer[size - 1] = 0;
        if (peer[0])
            store->peer[store->peer_count++] = peer;
    }
    if (store->peer_count == 0)
        store->peer[store->peer_count++] = "";
}

struct gossamer *gossamer_open(const char *space, const struct gossamer_options *options)
{
    struct gossamer *store = calloc(1, sizeof *store);
    char token[ASK_FIELD_MAX];

    if (!store)
        return NULL;
    if (options)
        store->options = *options;
    options = &store->options;
    snprintf(token, sizeof token, "Bearer %s", options->token ? options->token : "");
    token[strcspn(token, "\r\n")] = 0; /* a token that was read from a file ends with a newline */
    store->curl = curl_easy_init();
    store->pid = getpid();
    store->space = strdup(space);
    store->peers = strdup(options->peers ? options->peers : "127.0.0.1:7480");
    store->token = strdup(options->token && options->token[0] ? token : "");
    store->ca_file = strdup(options->ca_file ? options->ca_file : "");
    if (options->session)
        snprintf(store->session, sizeof store->session, "%s", options->session);
    store_peers(store);
    if (store->curl && store->space && store->peers && store->token && store->ca_file)
        return store;
    gossamer_close(store);
    return NULL;
}

void gossamer_close(struct gossamer *store)
{
    if (!store)
        return;
    if (store->curl && store->pid == getpid())
        curl_easy_cleanup(store->curl);
    free(store->space);
    free(store->peers);
    free(store->token);
    free(store->ca_file);
    free(store);
}

const char *gossamer_error(const struct gossamer *store)
{
    return store->error;
}

const char *gossamer_seen(const struct gossamer *store)
{
    return store->session[0] ? store->session : NULL;
}

/* --- reading */

/* Takes the values that live out of the document of a key that has several; the newest is first. */
static unsigned siblings_take(const json_t *document, struct gossamer_bytes *values)
{
    const json_t *list = json_object_get(document, "values"), *one;
    unsigned count = 0;
    size_t at;

    json_array_foreach (list, at, one) {
        const json_t *data = json_object_get(one, "data");
        const char *base64 = json_string_value(json_object_get(one, "data_b64"));

        values[count] = ask_value(json_string_value(data), json_string_length(data), base64);
        count += values[count].data != NULL;
    }
    return count;
}

/* Makes one value of several. */
static enum gossamer_outcome siblings_merge(struct gossamer *store, struct answer *answer)
{
    json_t *document = json_loadb(answer->body.data, answer->body.size, 0, NULL);
    size_t room = json_array_size(json_object_get(document, "values"));
    struct gossamer_bytes *values = calloc(room + 1, sizeof *values), merged = {NULL, 0};
    unsigned count = values ? siblings_take(document, values) : 0;
    const char *etag = json_string_value(
        json_object_get(json_array_get(json_object_get(document, "values"), 0), "etag"));
    bool is_made = values && etag;

    if (etag)
        snprintf(answer->etag, sizeof answer->etag, "\"%s\"", etag);
    json_decref(document);
    gossamer_free(&answer->body);
    answer->is_unmerged = count > 1 && !store->options.merge;
    if (count > 1 && store->options.merge)
        is_made = store->options.merge(store->options.context, values, count, &merged);
    else if (count > 0)
        merged = gossamer_copy(values[0].data, values[0].size);
    for (unsigned i = 0; i < count; i++)
        gossamer_free(&values[i]);
    free(values);
    answer->body = merged;
    if (is_made)
        return merged.data ? GOSSAMER_OK : GOSSAMER_MISSING;
    snprintf(store->error, sizeof store->error, "the concurrent values could not be merged");
    return GOSSAMER_REFUSED;
}

/* Reads a key: the answer's body is its merged value. */
static enum gossamer_outcome store_read(struct gossamer *store, const char *key,
                                        struct answer *answer)
{
    struct ask ask = {.key = key, .query = "siblings=all"};
    enum gossamer_outcome outcome = ask_peers(store, &ask, answer);

    if (outcome == GOSSAMER_MISSING)
        gossamer_free(&answer->body);
    if (outcome == GOSSAMER_OK && answer->status == 300)
        return siblings_merge(store, answer);
    if (outcome == GOSSAMER_OK && !answer->body.data)
        answer->body = gossamer_copy("", 0);
    return outcome;
}

enum gossamer_outcome gossamer_get(struct gossamer *store, const char *key,
                                   struct gossamer_bytes *value)
{
    struct answer answer;
    enum gossamer_outcome outcome = store_read(store, key, &answer);

    *value = answer.body;
    return outcome;
}

/* --- writing */

static enum gossamer_outcome store_write(struct gossamer *store, const struct ask *ask)
{
    struct answer answer;
    enum gossamer_outcome outcome = ask_peers(store, ask, &answer);

    gossamer_free(&answer.body);
    return outcome;
}

enum gossamer_outcome gossamer_put(struct gossamer *store, const char *key,
                                   struct gossamer_bytes value, const char *ttl)
{
    return store_write(store,
                       &(struct ask){.method = "PUT", .key = key, .body = value, .ttl = ttl});
}

enum gossamer_outcome gossamer_create(struct gossamer *store, const char *key,
                                      struct gossamer_bytes value, const char *ttl)
{
    return store_write(store, &(struct ask){.method = "PUT",
                                            .key = key,
                                            .body = value,
                                            .ttl = ttl,
                                            .is_once = true,
                                            .is_first = true});
}

/* Reads, changes and writes once. `is_late`: another write came first, so nothing was stored. */
static enum gossamer_outcome store_change(struct gossamer *store, const char *key,
                                          gossamer_update *update, void *context, bool *is_late)
{
    struct answer shown, answer = {0};
    enum gossamer_outcome outcome = store_read(store, key, &shown);
    struct ask ask = {.method = "PUT",
                      .key = key,
                      .query = "ttl=keep&headers=keep",
                      .context =
                          outcome == GOSSAMER_OK && !shown.is_unmerged ? shown.context : NULL,
                      .etag = outcome == GOSSAMER_OK ? shown.etag : NULL,
                      .is_first = outcome == GOSSAMER_MISSING,
                      .is_once = true};

    if (outcome == GOSSAMER_OK || outcome == GOSSAMER_MISSING) {
        outcome = GOSSAMER_REFUSED;
        snprintf(store->error, sizeof store->error, "the update function returned no new value");
        if (update(context, &shown.body, &ask.body) && ask.body.data)
            outcome = ask_peers(store, &ask, &answer);
    }
    *is_late = answer.status == 412;
    gossamer_free(&shown.body);
    gossamer_free(&answer.body);
    gossamer_free(&ask.body);
    return outcome;
}

enum gossamer_outcome gossamer_change(struct gossamer *store, const char *key,
                                      gossamer_update *update, void *context)
{
    for (struct patience patience = ask_patience(store);; ask_rest(&patience)) {
        bool is_late;
        enum gossamer_outcome outcome = store_change(store, key, update, context, &is_late);

        if (!is_late)
            return outcome;
        if (!ask_is_patient(&patience))
            break;
    }
    snprintf(store->error, sizeof store->error, "every attempt lost to a concurrent write (412)");
    return GOSSAMER_REFUSED;
}

enum gossamer_outcome gossamer_delete(struct gossamer *store, const char *key)
{
    enum gossamer_outcome outcome =
        store_write(store, &(struct ask){.method = "DELETE", .key = key});

    return outcome == GOSSAMER_MISSING ? GOSSAMER_OK : outcome;
}

enum gossamer_outcome gossamer_add(struct gossamer *store, const char *key, int64_t amount,
                                   int64_t *sum)
{
    char body[64];
    struct ask ask = {.method = "POST", .room = "crdt", .key = key, .is_once = true};
    struct answer answer;
    enum gossamer_outcome outcome;
    json_t *document;

    snprintf(body, sizeof body, "{\"counter\":{\"add\":%" PRId64 "}}", amount);
    ask.body = gossamer_text(body);
    if (!sum)
        return store_write(store, &ask);
    ask.query = "return=body";
    outcome = ask_peers(store, &ask, &answer);
    document = answer.body.data ? json_loads(answer.body.data, 0, NULL) : NULL;
    if (outcome == GOSSAMER_OK && !document)
        outcome = GOSSAMER_SILENT;
    if (outcome == GOSSAMER_OK)
        *sum = json_integer_value(json_object_get(document, "value"));
    json_decref(document);
    gossamer_free(&answer.body);
    return outcome;
}
