/* gossamer.h: a Gossamer client for C.
 *
 *   struct gossamer_options options = {.peers = "http://n1:7480,http://n2:7480"};
 *   struct gossamer *shop = gossamer_open("shop", &options);
 *   struct gossamer_bytes value;
 *
 *   gossamer_put(shop, "greeting", gossamer_text("hello"), "1h");
 *   if (gossamer_get(shop, "greeting", &value) == GOSSAMER_OK)
 *       puts(value.data);
 *   gossamer_free(&value);
 *   gossamer_close(shop);
 *
 * A store sends each request to one peer. If that peer is unreachable or overloaded, it retries at
 * the next one for up to `patience_ms`. Use each store from only one thread at a time. A forked
 * process may continue to use it.
 *
 *   cc program.c $(pkg-config --cflags --libs libgossamer) */
#ifndef GOSSAMER_CLIENT_H
#define GOSSAMER_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum gossamer_outcome {
    GOSSAMER_OK,
    GOSSAMER_MISSING, /* the key does not exist; for gossamer_create, it already exists */
    GOSSAMER_REFUSED, /* the request is invalid or not permitted; see gossamer_error */
    GOSSAMER_SILENT   /* no peer completed the request in time; a write may still take effect */
};

/* A value. Values returned by the library end in a zero byte that `size` does not include. The
 * caller releases them with gossamer_free. */
struct gossamer_bytes {
    char *data; /* NULL: no value */
    size_t size;
};

/* Combines `count` concurrent values into `made`, which must be allocated with malloc or
 * gossamer_copy. Returning false aborts the request. */
typedef bool gossamer_merge(void *context, const struct gossamer_bytes *values, unsigned count,
                            struct gossamer_bytes *made);
/* Computes the new value from the current one, whose data is NULL if the key does not exist. */
typedef bool gossamer_update(void *context, const struct gossamer_bytes *now,
                             struct gossamer_bytes *made);
/* Receives a key and its value, whose data is NULL after a delete. Return false to stop. */
typedef bool gossamer_hear(void *context, const char *key, const struct gossamer_bytes *value);

struct gossamer_options {
    const char *peers;     /* comma-separated URLs, host:port pairs or local ports; NULL means
                              127.0.0.1:7480 */
    const char *token;     /* an API token, or NULL */
    const char *session;   /* "new", the result of gossamer_seen, or NULL for no session */
    gossamer_merge *merge; /* if NULL, reads return the newest of concurrent values */
    void *context;         /* passed to `merge` */
    unsigned patience_ms;  /* how long to keep retrying a request; 0 means ten seconds */
    const char *ca_file;   /* a PEM file of the certificate authorities to trust in place of the
                              system's, or NULL. With it, peers without a scheme use HTTPS. */
};

/* gossamer_open returns a client for one namespace, or NULL if memory runs out. `options` may be
 * NULL. */
struct gossamer *gossamer_open(const char *space, const struct gossamer_options *options);
void gossamer_close(struct gossamer *store);
/* gossamer_error returns the reason why the last call failed. It is valid until the next call. */
const char *gossamer_error(const struct gossamer *store);
/* gossamer_seen returns the session token, or NULL without a session. A store opened with this
 * token sees this store's writes and never reads anything older than this store has read. */
const char *gossamer_seen(const struct gossamer *store);

/* gossamer_get reads a key. It sets `value` in every case. */
enum gossamer_outcome gossamer_get(struct gossamer *store, const char *key,
                                   struct gossamer_bytes *value);
/* gossamer_put stores a value, replacing any existing one. It expires after `ttl`, such as "30m",
 * unless that is NULL. */
enum gossamer_outcome gossamer_put(struct gossamer *store, const char *key,
                                   struct gossamer_bytes value, const char *ttl);
/* gossamer_create stores a value if the key does not exist. Of concurrent calls, at most one
 * does. */
enum gossamer_outcome gossamer_create(struct gossamer *store, const char *key,
                                      struct gossamer_bytes value, const char *ttl);
/* gossamer_change atomically replaces the value by the result of `update`. If another client
 * changes the key first, `update` is called again; the result is GOSSAMER_REFUSED if no attempt
 * succeeds within `patience_ms`. The key keeps its expiry and its stored headers. Of concurrent
 * values, `update` receives what gossamer_get returns, and without `merge` the others stay. */
enum gossamer_outcome gossamer_change(struct gossamer *store, const char *key,
                                      gossamer_update *update, void *context);
/* gossamer_delete deletes a key. It is not an error if the key does not exist. */
enum gossamer_outcome gossamer_delete(struct gossamer *store, const char *key);
/* gossamer_add adds to a counter exactly once. Unless `sum` is NULL, it receives the value that
 * this addition produced. */
enum gossamer_outcome gossamer_add(struct gossamer *store, const char *key, int64_t amount,
                                   int64_t *sum);
/* gossamer_watch calls `hear` for each existing key with `prefix` and then for each change, until
 * `hear` returns false. After its first listing, it outlasts any outage. The value of a CRDT is its
 * JSON, such as 3 for a counter. Keys that contain a zero byte are skipped. */
enum gossamer_outcome gossamer_watch(struct gossamer *store, const char *prefix,
                                     gossamer_hear *hear, void *context);

/* gossamer_text wraps a string without copying it. */
struct gossamer_bytes gossamer_text(const char *text);
/* gossamer_copy allocates a copy; its data is NULL if memory runs out. */
struct gossamer_bytes gossamer_copy(const void *data, size_t size);
void gossamer_free(struct gossamer_bytes *bytes);

#ifdef __cplusplus
}
#endif

#endif
