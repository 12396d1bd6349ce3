/* redis_table.h: the command table, which has every row of redis_commands.def. */
#ifndef GOSSAMER_REDIS_TABLE_H
#define GOSSAMER_REDIS_TABLE_H

#include "redis_room.h"

#define REDIS_ARGS_MAX 1048576u /* of a command, including its name */
#define REDIS_NAME_SIZE 24u     /* more than the bytes of any command's name */

struct compose; /* program/redis_compose.h */

/* Declares the handler of every composed command. */
#define COMPOSER(handler) void handler(struct compose *c);
#include "redis_commands.def"

/* A command. redis_commands.def describes most fields. */
struct redis_command {
    char name[REDIS_NAME_SIZE]; /* in lower case, padded with zeros */
    int arity;
    unsigned flags;     /* CMD_* bits */
    bool reads, writes; /* the scope that it needs */
    bool is_internal;   /* the front end does not know it */
    enum : uint8_t { JOIN_ONE, JOIN_SUM, JOIN_LIST, JOIN_OK } join;
    uint8_t width;
    enum : uint8_t { NO_HANDLER, KEY_1, KEY_2, EACH_KEY, READ_PART } form;
    uint8_t key;                           /* index of the handler's key; 0: there is no handler */
    void (*run)(struct redis_call *call);  /* the handler for one key, or NULL */
    void (*compose)(struct compose *call); /* the handler for several keys, or NULL */
};

/* Returns the row of a name in any case, or NULL. */
const struct redis_command *redis_command_find(struct slice name);

/* Returns whether a row has this name, which is a literal in lower case. */
static inline bool redis_command_is(const struct redis_command *command, const char *name)
{
    return memcmp(command->name, name, strlen(name) + 1) == 0;
}

#endif
