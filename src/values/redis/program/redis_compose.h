/* redis_compose.h: commands with several keys, which are composed of commands on one key, their
 * parts (docs/internals/scripts.md#composed-commands).
 *
 * The first error or interruption ends the command, and the interpreter undoes its changes. Later
 * parts do not run and return null, and whatever the handler writes to `out` is discarded. A
 * handler therefore need not check each part. */
#ifndef GOSSAMER_REDIS_COMPOSE_H
#define GOSSAMER_REDIS_COMPOSE_H

#include "redis_run.h"

/* A composed command while it runs. */
struct compose {
    struct redis_run *run;
    const struct run_call *call;
    const struct slice *args; /* of the call; args[0] is the name */
    uint32_t count;
    bool has_resp3_parts;  /* the parts reply in RESP3; false at first */
    bool is_untracked;     /* the parts add no PROGRAM_READ, because their keys have one */
    bool has_failed;       /* it has ended with `error`, or was interrupted if that is empty */
    struct slice error;    /* the text of an error reply */
    char message[256];     /* holds that of compose_fail */
    struct redis_call out; /* receives the reply */
    struct buffer words;   /* the slices that compose_add has collected */
    void *blocks;          /* of compose_alloc; each begins with a pointer to the next */
    uint64_t memory, work; /* bytes of those, and units (script.h) besides those of the steps */
};

/* A decoded reply. Its bytes are valid until the composed command ends. */
struct part_reply {
    struct slice whole;
    uint8_t kind; /* the first byte */
    bool is_null;
    int64_t number;    /* an integer, the size of a string, or the length of an array or map */
    struct slice text; /* a string, or all that follows the first line of another reply */
};

/* Returns whether the command has this name. */
static inline bool compose_is(const struct compose *c, const char *name)
{
    return redis_command_is(c->call->command, name);
}

/* Ends the command with an error such as "ERR no such key". Returns false. */
bool compose_fail(struct compose *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Ends the command if a reply is an error. Returns the reply, or null in that case. */
struct part_reply compose_check(struct compose *c, struct part_reply reply);
/* Counts work (script.h), and ends the command if it has had too much. */
void compose_charge(struct compose *c, uint64_t work);
/* Returns memory that lasts until the command ends, or NULL if the command has failed. */
void *compose_alloc(struct compose *c, uint64_t size);
/* Returns a number as text in such memory. */
struct slice compose_digits(struct compose *c, int64_t number);

/* Runs the command `args`, whose key is args[1], and returns its reply, which may be an error. */
struct part_reply compose_try(struct compose *c, const struct slice *args, size_t count);
#define TRY_PART(c, name, ...)                                                                     \
    compose_try(c, (const struct slice[]){slice_text(name), __VA_ARGS__},                          \
                1 + sizeof (const struct slice[]){__VA_ARGS__} / sizeof(struct slice))
/* The same, but an error ends the composed command. */
#define PART(c, ...) compose_check(c, TRY_PART(c, __VA_ARGS__))
/* Runs a part that replies with a string, which replaces the contents of a buffer and does not
 * count as memory of the command. False: the command has failed. */
bool compose_read(struct compose *c, const struct slice *args, size_t count, struct buffer *string);

/* A part with a variable number of arguments is collected first: its name and key, then one word
 * or the client's arguments from index `from` up to `to`. Other parts may run meanwhile. */
void compose_begin(struct compose *c, const char *name, struct slice key);
void compose_add(struct compose *c, struct slice word);
void compose_add_args(struct compose *c, uint32_t from, uint32_t to);
/* Runs the collected part like PART. */
struct part_reply compose_finish(struct compose *c);
/* Runs it, and gives the client its reply. */
void compose_forward(struct compose *c);
/* Runs it like compose_read. */
void compose_finish_into(struct compose *c, struct buffer *string);

/* Decodes the next element of an array, and removes it from `rest`. It must not be nested. */
struct part_reply compose_take(struct slice *rest);
/* Appends encoded bytes to the reply. */
void compose_put(struct compose *c, struct slice bytes);
/* Appends a string or null. */
void compose_put_string(struct compose *c, struct part_reply string);

#endif
