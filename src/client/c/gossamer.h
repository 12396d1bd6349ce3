/* gossamer.h: keys of a Gossamer cluster, for C.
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
 * The library asks one peer, goes on with the next when that is silent or busy, and repeats what
 * may be repeated until `patience_ms` is over. One thread at a time may use a store. cc program.c
 * $(pkg-config --cflags --libs libgossamer) */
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
    GOSSAMER_MISSING, /* there is no value; of gossamer_create: there is one already */
    GOSSAMER_REFUSED, /* the request is wrong, or not allowed: gossamer_error says why */
    GOSSAMER_SILENT   /* no peer could do it in time; a write may appear later */
};

/* A value. One that the library gives ends in a zero byte, which does not count, and belongs to the
 * caller: gossamer_free. */
struct gossamer_bytes {
    char *data; /* NULL: no value */
    size_t size;
};

/* Makes one value of `count` that were written without seeing each other. `made` is allocated by
 * malloc, which gossamer_copy does. False gives the request up. */
typedef bool gossamer_merge(void *context, const struct gossamer_bytes *values, unsigned count,
                            struct gossamer_bytes *made);
/* Makes a new value of the present one, whose data is NULL if there is none. */
typedef bool gossamer_update(void *context, const struct gossamer_bytes *now,
                             struct gossamer_bytes *made);
/* Is told a key and its value, or one without data when the key is gone. False ends the watch. */
typedef bool gossamer_hear(void *context, const char *key, const struct gossamer_bytes *value);

struct gossamer_options {
    const char *peers;     /* URLs, host:port, or ports of this machine, with commas between;
                              NULL: http://127.0.0.1:7480 */
    const char *token;     /* NULL: none */
    const char *session;   /* "new", or what gossamer_seen of another store said; NULL: none */
    gossamer_merge *merge; /* NULL: the newest value counts */
    void *context;         /* of `merge` */
    unsigned patience_ms;  /* 0: ten seconds */
};

/* gossamer_open returns the keys of a namespace, NULL without memory. Options may be NULL. */
struct gossamer *gossamer_open(const char *space, const struct gossamer_options *options);
void gossamer_close(struct gossamer *store);
/* gossamer_error says why the last call failed. It lives until the next. */
const char *gossamer_error(const struct gossamer *store);
/* gossamer_seen returns the token of the session: a store elsewhere that is opened with it reads
 * what this one has written, and nothing older than it has read. NULL: there is no session. */
const char *gossamer_seen(const struct gossamer *store);

/* gossamer_get reads a key. `value` is set whatever comes. */
enum gossamer_outcome gossamer_get(struct gossamer *store, const char *key,
                                   struct gossamer_bytes *value);
/* gossamer_put stores a value in place of whatever is there. `ttl`, such as "30m", ends its life;
 * NULL: it stays. */
enum gossamer_outcome gossamer_put(struct gossamer *store, const char *key,
                                   struct gossamer_bytes value, const char *ttl);
/* gossamer_create stores a value if there is none. Two at the same moment may both be told OK, but
 * not in a namespace that is strong. */
enum gossamer_outcome gossamer_create(struct gossamer *store, const char *key,
                                      struct gossamer_bytes value, const char *ttl);
/* gossamer_change stores what `update` makes in place of what it was made of. What somebody else
 * writes meanwhile stays beside it, until `merge` unites both. In a namespace that is strong
 * `update` is called again, with that; REFUSED if others were first until the patience was over. */
enum gossamer_outcome gossamer_change(struct gossamer *store, const char *key,
                                      gossamer_update *update, void *context);
/* gossamer_delete deletes a key; one that is not there is no error. */
enum gossamer_outcome gossamer_delete(struct gossamer *store, const char *key);
/* gossamer_add adds to a counter, once, and tells its value; `sum` may be NULL. */
enum gossamer_outcome gossamer_add(struct gossamer *store, const char *key, int64_t amount,
                                   int64_t *sum);
/* gossamer_watch tells each key that begins with `prefix`, then each change, until `hear` ends it.
 * Keys with a zero byte are left out. */
enum gossamer_outcome gossamer_watch(struct gossamer *store, const char *prefix,
                                     gossamer_hear *hear, void *context);

/* gossamer_text makes bytes of a text, and copies nothing. */
struct gossamer_bytes gossamer_text(const char *text);
/* gossamer_copy allocates a copy; its data is NULL without memory. */
struct gossamer_bytes gossamer_copy(const void *data, size_t size);
void gossamer_free(struct gossamer_bytes *bytes);

#ifdef __cplusplus
}
#endif

#endif
