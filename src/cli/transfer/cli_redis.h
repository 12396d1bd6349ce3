/* cli_redis.h: what the parts of `redis copy` share. */
#ifndef GOSSAMER_CLI_REDIS_H
#define GOSSAMER_CLI_REDIS_H

#include "cli_room.h"

#include <hiredis/hiredis.h>

#define COPY_WHY_SIZE 200 /* bytes of an error of a server */
#define COPY_ID_SIZE 64   /* of a cursor, or the id of an entry */

/* Two servers, and what has become of the keys of one. */
struct copy {
    redisContext *old, *new;
    bool is_apart, is_same; /* it has shown that they have other data, or the same */
    unsigned long copied;
    json_t *left; /* {"key", "why"} each: what stays behind */
};

/* --- cli_redis_ask.c */
/* cli_redis_hear returns the next reply, to be freed. NULL: an error, or the server has gone; `why`
 * says so unless it has a reason already. cli_redis_ask sends a command first, as hiredis spells
 * it, and sends none while `why` has a reason. */
redisReply *cli_redis_hear(redisContext *server, char why[COPY_WHY_SIZE]);
redisReply *cli_redis_ask(redisContext *server, char why[COPY_WHY_SIZE], const char *format, ...);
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
