/* edge_redis.h: values of Redis clients as JSON (edge_redis.c). */
#ifndef GOSSAMER_EDGE_REDIS_H
#define GOSSAMER_EDGE_REDIS_H

#include <jansson.h>

#include "types.h"

/* edge_redis_value makes JSON of all that it holds; to be given back. NULL: it is too much.
 * It sets *is_long if a score needs EDGE_DIGITS_EXACT digits. */
json_t *edge_redis_value(struct slice body, uint64_t wall_ms, bool *is_long);

#endif
