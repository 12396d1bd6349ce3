/* cli_redis.h: what the parts of `redis copy` share. */
#ifndef GOSSAMER_CLI_REDIS_H
#define GOSSAMER_CLI_REDIS_H

#include "cli_room.h"

#include <hiredis/hiredis.h>

#define COPY_WHY_SIZE 200     /* bytes of an error of a server */
#define COPY_ADDRESS_SIZE 300 /* of host:port */
#define COPY_ID_SIZE 64       /* of a cursor, or the id of an entry */

/* A connection to a server. libcurl provides TCP and TLS; hiredis only encodes and parses. */
struct copy_link {
    CURL *curl;
    redisReader *reader;
    struct buffer output;  /* queued commands, which are sent when a reply is needed */
    const char *error;     /* why the connection is no longer usable, or NULL */
    long idle_ms;          /* how long the server may be silent */
    double silent_since_s; /* 0: the last send or receive has made progress */
};

/* Two servers, and what has become of the keys of one. */
struct copy {
    struct copy_link *old, *new;
    bool is_apart, is_same;   /* it has shown that they have other data, or the same */
    bool is_from_peer;        /* the old server is a Gossamer peer */
    bool lacks_field_ttls;    /* hash fields cannot expire at the old server */
    bool needs_password;      /* the new server has replied NOAUTH */
    long long default_ttl_ms; /* that the new server gives to new keys; not positive: none */
    unsigned long copied;
    json_t *left; /* {"key", "why"} each: what stays behind */
};

/* --- cli_redis_ask.c */
/* cli_redis_connect opens a zeroed link, which must be closed even if this fails. */
CURLcode cli_redis_connect(const struct cli *cli, struct copy_link *server, const char *host_port,
                           bool is_tls);
void cli_redis_close(struct copy_link *server);
/* cli_redis_queue queues a command in the format of hiredis, and cli_redis_queue_bytes a part of an
 * encoded one. The next cli_redis_hear reports a failure. */
void cli_redis_queue(struct copy_link *server, const char *format, ...);
void cli_redis_queue_bytes(struct copy_link *server, const void *bytes, size_t size);
/* cli_redis_hear returns the next reply, to be freed. NULL: an error, or the server has gone; `why`
 * says so unless it has a reason already. cli_redis_ask sends a command first, as hiredis spells
 * it, and sends none while `why` has a reason. */
redisReply *cli_redis_hear(struct copy_link *server, char why[COPY_WHY_SIZE]);
redisReply *cli_redis_ask(struct copy_link *server, char why[COPY_WHY_SIZE], const char *format,
                          ...);
/* cli_redis_is_passing tells whether an error may be over in a moment, and is worth one more try;
 * cli_redis_rest waits for that, longer after each. */
bool cli_redis_is_passing(const char *why, unsigned tries);
void cli_redis_rest(unsigned tries);

/* --- cli_redis_key.c */
/* cli_redis_keys copies the keys that a list names. False: no memory. */
bool cli_redis_keys(struct copy *copy, const redisReply *names);

/* --- cli_redis_stream.c */
/* cli_redis_stream gives `to` all that the stream `name` has but its entries, or says why not. */
void cli_redis_stream(const struct copy *copy, struct slice name, struct slice to,
                      char why[COPY_WHY_SIZE]);

#endif
