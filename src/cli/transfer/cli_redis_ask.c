/* cli_redis_ask.c: commands to a Redis server, where the first error counts. */
#include "cli_redis.h"

#include <stdarg.h>
#include <unistd.h>

#define TRIES 7u /* after the first: five seconds */

redisReply *cli_redis_hear(redisContext *server, char why[COPY_WHY_SIZE])
{
    void *heard = NULL;
    redisReply *reply = redisGetReply(server, &heard) == REDIS_OK ? heard : NULL;

    if (reply && reply->type != REDIS_REPLY_ERROR)
        return reply;
    if (!why[0])
        snprintf(why, COPY_WHY_SIZE, "%s", reply ? reply->str : server->errstr);
    freeReplyObject(reply);
    return NULL;
}

redisReply *cli_redis_ask(redisContext *server, char why[COPY_WHY_SIZE], const char *format, ...)
{
    va_list arguments;

    if (why[0])
        return NULL;
    va_start(arguments, format);
    redisvAppendCommand(server, format, arguments);
    va_end(arguments);
    return cli_redis_hear(server, why);
}

bool cli_redis_is_passing(const char *why, unsigned tries)
{
    return tries < TRIES && (strncmp(why, "NOQUORUM", 8) == 0 || strncmp(why, "LOADING", 7) == 0 ||
                             strncmp(why, "OVERLOADED", 10) == 0);
}

void cli_redis_rest(unsigned tries)
{
    if (tries > 0)
        usleep(20000u << tries);
}
