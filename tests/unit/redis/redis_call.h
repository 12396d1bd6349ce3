/* redis_call.h: a key that commands of Redis are tried on. */
#ifndef REDIS_CALL_H
#define REDIS_CALL_H

#include "redis.h"
#include "test.h"

#define CALL_NOW 1000000u /* wall ms */

extern uint64_t call_now; /* the time of the next commands; call_new resets it to CALL_NOW */
/* call_new forgets the value, and the seed and the protocol that a test has chosen. */
void call_new(void);
void call_seed(uint64_t seed);
void call_protocol(int version);
/* call_pages says when pieces of the value become pages (redis.h); before that all do at once.
 * Half of them have to be asked for first. */
void call_pages(uint32_t inline_max);
extern uint32_t call_plain_max; /* as in struct redis_edit; call_new resets it */
extern size_t call_written;     /* bytes of pages since then */
extern size_t call_reply_size;  /* of the last reply, which may contain zeros */
extern size_t call_roomed;      /* bytes of room that commands have asked for */
extern uint32_t call_fetched;   /* pages that had to be asked for */
extern uint32_t call_looked;    /* times that somebody asked for one */
/* call makes a command, words with a space between them ('' is an empty one), and returns its reply
 * with a space for each end of a line: "*2 $1 a $1 b". It is good until the next call. */
const char *call(const char *line);
/* call_bytes does so with arguments that may be any bytes. */
const char *call_bytes(const struct slice *args, uint32_t count);
/* call_queue keeps a command, and call_exec makes all of them as one: their replies in a row. */
void call_queue(const char *line);
const char *call_exec(void);

/* call_value is what the key holds by now, of a collection; call_row without its pages. */
struct slice call_value(void);
struct slice call_row(void);

/* Makes a command and compares the reply. */
#define SAYS(line, reply) assert_string_equal(call(line), reply)

#endif
