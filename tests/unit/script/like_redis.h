/* like_redis.h: scripts whose replies are Redis' own. tests/unit/script/NAME.txt has them:
 *
 *   eval   a script; KEYS are k1 and k2, ARGV a1 and 2
 *   ask    a command that it calls
 *   told   what Redis replies to it
 *   resp2  what the client gets, and `resp3` after HELLO 3
 *
 * With the socket of a redis-server that has nothing else to do in REDIS_SOCKET the tests ask it,
 * and write the files anew from their lines `eval`. Some errors have the wording of Valkey 9
 * instead, which must be restored afterwards. */
#ifndef GOSSAMER_TEST_LIKE_REDIS_H
#define GOSSAMER_TEST_LIKE_REDIS_H

#include "script.h"

/* assert_like_redis runs every script of a file. */
void assert_like_redis(const char *name);

/* run_script runs one that calls nothing, and returns its reply as text. */
const char *run_script(const char *text);
/* run_script_within does so with another bound, and counts how often the script paused. */
const char *run_script_within(const char *text, uint64_t instructions, unsigned *pauses);

#endif
