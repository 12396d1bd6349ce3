/* cli_redis_key.c: the keys of one answer to SCAN on their way to another server. They go together,
 * in rounds: the old server is asked about each, then the new one is told, then it is heard.
 *
 *   LOOK --> PAGES --> END --> RENAME --> OVER          after an error: CLEAR --> OVER
 *
 * Each page of a hash is followed by a round of FIELDS, which copies the TTLs of its fields.
 *
 * What the new server has under a name stays until the copy is whole: that grows under a spare
 * name, and is renamed. Where RENAME is refused (peers move up to 8 MiB) the spare one has shown
 * that the key fits, and it is written once more in its place. An error that may pass begins the
 * key anew; after any other what was written of it is deleted. */
#include "bounds.h"
#include "cli_redis.h"
#include "files.h"
#include "hash.h"
#include "keyname.h"

#include <stdlib.h>
#include <sys/random.h>

#define ITEMS 200u               /* of a page, unless they are too large for one answer */
#define PAGE_SIZE_MAX (4u << 20) /* bytes of the largest page of a set, hash or sorted set */
#define ITEM_OVERHEAD 32u
#define COMMAND_SIZE (1u << 20) /* bytes from which a command takes no more items */
#define COMMAND_ITEMS 1000u     /* the same in items: small collections come as one page */
#define PIECE_SIZE (1u << 20)   /* bytes of a string that are sent at once */
#define SPARE_FRONT 480u        /* bytes of a key in its spare name; each may count twice */
#define SPARE_SIZE (SPARE_FRONT + 32u)
#define TTL_GONE (-2)

enum copy_way {
    WAY_VALUE, /* all of it */
    WAY_RANK,  /* from a rank on */
    WAY_SCAN,  /* with a cursor */
    WAY_ENTRY  /* entries of a stream, from an id on; each is a command */
};

struct copy_kind {
    const char *type, *read, *write;
    enum copy_way way;
    unsigned width; /* words of an item */
    bool is_scored; /* a member comes before its score, and is written behind it */
};

static const struct copy_kind KINDS[] = {
    {"string", "GET", "SET", WAY_VALUE, 1, false},
    {"list", "LRANGE", "RPUSH", WAY_RANK, 1, false},
    {"set", "SSCAN", "SADD", WAY_SCAN, 1, false},
    {"hash", "HSCAN", "HSET", WAY_SCAN, 2, false},
    {"zset", "ZSCAN", "ZADD", WAY_SCAN, 2, true},
    {"stream", "XRANGE", "XADD", WAY_ENTRY, 1, false},
};

enum copy_stage {
    STAGE_LOOK,   /* its type, and whether the new server has the name */
    STAGE_PAGES,  /* what it holds */
    STAGE_FIELDS, /* the TTLs of the fields in the last page of a hash */
    STAGE_END,    /* what a stream has beside, and its end of life */
    STAGE_RENAME, /* the spare name becomes its own */
    STAGE_CLEAR,  /* what was written is deleted */
    STAGE_OVER
};

struct copy_key {
    struct slice name, to; /* `to` is where it is written: the name, or in `spare` */
    char spare[SPARE_SIZE];
    const struct copy_kind *kind;
    enum copy_stage stage, next; /* next: when all of this round is well */
    bool is_begun;               /* `to` is ours: something has been sent there */
    bool is_in_place;            /* RENAME was refused */
    bool is_limited;             /* a page was too large, so pages grow no more */
    double expires_s;            /* by cli_now_s; 0: the key has no TTL, or it has been sent */
    double began_s;              /* when its first page was sent */
    char from[COPY_ID_SIZE];     /* where the next page begins; empty: at the first */
    size_t rank;
    redisReply *page; /* owned; the last page of a hash, or NULL */
    unsigned items, sent, tries;
    char why[COPY_WHY_SIZE];    /* the error of this round */
    char reason[COPY_WHY_SIZE]; /* the one for which it stays behind */
};

/* --- names */

/* A name that nobody has. It begins like the key, for tokens that are for some keys only. */
static struct slice key_spare(struct copy_key *key, uint64_t number)
{
    size_t size = key->name.size < SPARE_FRONT ? key->name.size : SPARE_FRONT;

    memcpy(key->spare, key->name.data, size);
    size += (size_t)snprintf(key->spare + size, SPARE_SIZE - size, ":gossamer-copy:%016llx",
                             (unsigned long long)number);
    return slice_of(key->spare, size);
}

/* Always the same spare one, so that the next copy clears what a broken one has left. */
static void key_set_aside(struct copy_key *key)
{
    if (!key->is_in_place)
        key->to = key_spare(key, hash_xxh64(0, key->name.data, key->name.size));
}

static void key_leave(struct copy *copy, struct copy_key *key, const char *why)
{
    json_t *name = json_stringn((const char *)key->name.data, key->name.size);
    json_t *text = json_string(why);

    copy->needs_password |= strncmp(why, "NOAUTH", 6) == 0;
    if (!name)
        name = json_string("(binary name)");
    if (!text)
        text = json_string("(binary error message)");
    (void)json_array_append_new(copy->left, json_pack("{s:o, s:o}", "key", name, "why", text));
    key->stage = STAGE_OVER;
}

/* Addresses do not tell whether two servers have the same data; a key does, which is made at one
 * and looked for at the other. */
static void key_probe(struct copy *copy, struct copy_key *key)
{
    uint64_t number = 0;
    redisReply *seen = NULL, *ttl;
    struct slice probe;
    unsigned tries = 0;

    (void)!getrandom(&number, sizeof number, 0);
    probe = key_spare(key, number);
    do {
        cli_redis_rest(tries);
        key->why[0] = 0;
        freeReplyObject(cli_redis_ask(copy->new, key->why, "SET %b 1", probe.data, probe.size));
        ttl = cli_redis_ask(copy->new, key->why, "PTTL %b", probe.data, probe.size);
        copy->default_ttl_ms = !ttl ? 0 : ttl->integer == TTL_GONE ? 1 : ttl->integer;
        freeReplyObject(ttl);
        freeReplyObject(
            cli_redis_ask(copy->new, key->why, "SET %b 1 PX 60000", probe.data, probe.size));
        seen = cli_redis_ask(copy->old, key->why, "EXISTS %b", probe.data, probe.size);
    } while (cli_redis_is_passing(key->why, tries++));
    freeReplyObject(
        cli_redis_ask(copy->new, (char[COPY_WHY_SIZE]){""}, "DEL %b", probe.data, probe.size));
    copy->is_same = seen && seen->integer != 0;
    copy->is_apart = seen && seen->integer == 0;
    if (!seen)
        key_leave(copy, key, key->why);
    freeReplyObject(seen);
}

/* --- writing */

static void put_word(struct copy_link *server, const void *text, size_t size)
{
    char head[32];

    cli_redis_queue_bytes(server, head, (size_t)snprintf(head, sizeof head, "$%zu\r\n", size));
    cli_redis_queue_bytes(server, text ? text : "", size);
    cli_redis_queue_bytes(server, "\r\n", 2);
}

/* Queues the start of a command, which needs `more` words after its key. */
static void put_command(struct copy_link *server, const char *verb, struct slice name, size_t more)
{
    char head[32];

    cli_redis_queue_bytes(server, head, (size_t)snprintf(head, sizeof head, "*%zu\r\n", more + 2));
    put_word(server, verb, strlen(verb));
    put_word(server, name.data, name.size);
}

/* The same for a command to the new server, whose reply is read at the end of the round. */
static void key_say(const struct copy *copy, struct copy_key *key, const char *verb, size_t more)
{
    put_command(copy->new, verb, key->to, more);
    key->sent++;
}

/* Sends items of a page, in as many commands as their size wants. */
static void key_write_items(const struct copy *copy, struct copy_key *key, const redisReply *items)
{
    size_t width = key->kind->width, end = 0;

    for (size_t at = 0; at + width <= items->elements; at = end) {
        for (size_t size = 0;
             end + width <= items->elements && size < COMMAND_SIZE && end - at < COMMAND_ITEMS;)
            for (size_t k = 0; k < width; k++)
                size += items->element[end++]->len;
        key_say(copy, key, key->kind->write, end - at);
        for (size_t i = at; i < end; i++) {
            const redisReply *item = items->element[i ^ key->kind->is_scored];

            put_word(copy->new, item->str, item->len);
        }
    }
}

static int item_compare(const void *left, const void *right)
{
    const redisReply *a = *(redisReply *const *)left, *b = *(redisReply *const *)right;

    return slice_compare(slice_of(a->str, a->len), slice_of(b->str, b->len));
}

/* A peer stores a large collection in sorted chunks, and a scan returns items in random order. So
 * pages grow and are sorted, or each command would rewrite a chunk for each of its items. */
static void key_sort_page(struct copy_key *key, const redisReply *items)
{
    size_t width = key->kind->width, size = 0;

    if (key->items > ITEMS && items->elements > 0)
        qsort(items->element, items->elements / width, width * sizeof(*items->element),
              item_compare);
    for (size_t i = 0; i < items->elements; i++)
        size += ITEM_OVERHEAD + items->element[i]->len;
    if (!key->is_limited && items->elements / width >= key->items / 2 && size < PAGE_SIZE_MAX / 2)
        key->items *= 2;
}

static void key_write_entries(const struct copy *copy, struct copy_key *key,
                              const redisReply *entries)
{
    for (size_t i = 0; i < entries->elements; i++) {
        const redisReply *id = entries->element[i]->element[0],
                         *fields = entries->element[i]->element[1];

        key_say(copy, key, "XADD", 1 + fields->elements);
        put_word(copy->new, id->str, id->len);
        for (size_t k = 0; k < fields->elements; k++)
            put_word(copy->new, fields->element[k]->str, fields->element[k]->len);
        snprintf(key->from, sizeof key->from, "(%s", id->str);
    }
}

/* The servers' clocks may differ, so the TTL is sent as a duration. */
static long long key_ttl_ms(const struct copy_key *key)
{
    long long left = (long long)((key->expires_s - cli_now_s()) * 1000);

    return left > 0 ? left : 1;
}

/* Sends a string, a large one in pieces: a peer takes 1 MiB at a time. A small one is one command,
 * which is made whole or not at all. */
static void key_write_value(const struct copy *copy, struct copy_key *key, const redisReply *value)
{
    size_t at = 0;

    if (value->len > PIECE_SIZE) {
        key_set_aside(key);
        key->is_begun = true;
    } else if (key->expires_s > 0) {
        cli_redis_queue(copy->new, "SET %b %b PX %lld", key->to.data, key->to.size, value->str,
                        value->len, key_ttl_ms(key));
        key->sent++;
        key->expires_s = 0;
        return;
    }
    do {
        size_t size = value->len - at < PIECE_SIZE ? value->len - at : PIECE_SIZE;

        key_say(copy, key, at == 0 ? "SET" : "APPEND", 1);
        put_word(copy->new, value->str + at, size);
        at += size;
    } while (at < value->len);
}

/* Sends what was read. Returns whether there is more. */
static bool key_write_page(const struct copy *copy, struct copy_key *key, const redisReply *page)
{
    if (!key->from[0])
        key->began_s = cli_now_s();
    if (!key->from[0] && key->kind->way != WAY_VALUE) {
        key_say(copy, key, "DEL", 0);
        key->is_begun = true;
    }
    switch (key->kind->way) {
    case WAY_VALUE:
        key_write_value(copy, key, page);
        return false;
    case WAY_RANK:
        key->rank += page->elements;
        snprintf(key->from, sizeof key->from, "%zu", key->rank);
        key_write_items(copy, key, page);
        return page->elements == key->items;
    case WAY_SCAN:
        snprintf(key->from, sizeof key->from, "%s", page->element[0]->str);
        key_sort_page(key, page->element[1]);
        key_write_items(copy, key, page->element[1]);
        return strcmp(key->from, "0") != 0;
    case WAY_ENTRY:
        key_write_entries(copy, key, page);
        return page->elements == key->items;
    }
    return false;
}

/* --- hash fields that expire */

static void key_ask_fields(const struct copy *copy, const struct copy_key *key)
{
    const redisReply *items = key->page->element[1];
    char count[32];

    put_command(copy->old, "HPTTL", key->name, 2 + items->elements / 2);
    put_word(copy->old, "FIELDS", 6);
    put_word(copy->old, count, (size_t)snprintf(count, sizeof count, "%zu", items->elements / 2));
    for (size_t i = 0; i + 1 < items->elements; i += 2)
        put_word(copy->old, items->element[i]->str, items->element[i]->len);
}

/* Sends the TTLs of the last page, and deletes the fields that have expired since it was read. */
static void key_take_fields(struct copy *copy, struct copy_key *key)
{
    redisReply *ttls = cli_redis_hear(copy->old, key->why);
    const redisReply *items = key->page->element[1];

    if (strstr(key->why, "unknown command") || strstr(key->why, "conflict=strong")) {
        copy->lacks_field_ttls = true; /* Redis before 7.4, or an eventual namespace */
        key->why[0] = 0;
    }
    for (size_t i = 0; ttls && i < ttls->elements && 2 * i < items->elements; i++) {
        const redisReply *field = items->element[2 * i];
        long long ttl = ttls->element[i]->integer;

        if (ttl == TTL_GONE)
            cli_redis_queue(copy->new, "HDEL %b %b", key->to.data, key->to.size, field->str,
                            field->len);
        else if (ttl >= 0)
            cli_redis_queue(copy->new, "HPEXPIRE %b %lld FIELDS 1 %b", key->to.data, key->to.size,
                            ttl, field->str, field->len);
        else
            continue;
        key->sent++;
        key->is_limited = true; /* each field has a reply, and a peer buffers only 1 MiB of them */
    }
    key->next = strcmp(key->from, "0") != 0 ? STAGE_PAGES : STAGE_END;
    freeReplyObject(ttls);
}

/* --- a round */

static void key_ask(const struct copy *copy, const struct copy_key *key)
{
    struct slice name = key->name;

    if (key->stage == STAGE_LOOK)
        cli_redis_queue(copy->old, "TYPE %b", name.data, name.size);
    if (key->stage == STAGE_FIELDS)
        key_ask_fields(copy, key);
    if (key->stage != STAGE_PAGES)
        return;
    switch (key->kind->way) {
    case WAY_VALUE:
        cli_redis_queue(copy->old, "GET %b", name.data, name.size);
        break;
    case WAY_RANK:
        cli_redis_queue(copy->old, "LRANGE %b %llu %llu", name.data, name.size,
                        (unsigned long long)key->rank,
                        (unsigned long long)key->rank + key->items - 1);
        break;
    case WAY_SCAN:
        cli_redis_queue(copy->old, "%s %b %s COUNT %u", key->kind->read, name.data, name.size,
                        key->from[0] ? key->from : "0", key->items);
        break;
    case WAY_ENTRY:
        cli_redis_queue(copy->old, "XRANGE %b %s + COUNT %u", name.data, name.size,
                        key->from[0] ? key->from : "-", key->items);
        break;
    }
    cli_redis_queue(copy->old, "PTTL %b", name.data, name.size); /* it may end on its way */
}

static void key_take_type(const struct copy *copy, struct copy_key *key)
{
    redisReply *type = cli_redis_hear(copy->old, key->why);

    key->kind = NULL;
    for (size_t k = 0; type && k < sizeof KINDS / sizeof KINDS[0]; k++)
        if (strcmp(KINDS[k].type, type->str) == 0)
            key->kind = &KINDS[k];
    if (type && !key->kind && strcmp(type->str, "none") != 0)
        snprintf(key->why, sizeof key->why, "unsupported type %.60s", type->str);
    if (key->kind && key->kind->way != WAY_VALUE)
        key_say(copy, key, "EXISTS", 0);
    key->next = key->kind ? STAGE_PAGES : STAGE_OVER;
    freeReplyObject(type);
}

static void key_take_page(const struct copy *copy, struct copy_key *key)
{
    redisReply *page = cli_redis_hear(copy->old, key->why);
    redisReply *ttl = cli_redis_hear(copy->old, key->why);

    key->next = STAGE_PAGES;
    if (!page && key->items > 1 && strncmp(key->why, "ERR", 3) == 0) {
        key->items /= 3; /* too much for one answer, perhaps */
        key->items += key->items == 0;
        key->is_limited = true;
        key->why[0] = 0;
    } else if (page && ttl && (page->type == REDIS_REPLY_NIL || ttl->integer == TTL_GONE)) {
        key->next = key->is_begun ? STAGE_CLEAR : STAGE_OVER;
        key->is_in_place = false;
    } else if (page && page->len > STRING_SIZE_MAX) {
        snprintf(key->why, sizeof key->why, "the value is larger than 64 MiB");
    } else if (page && ttl) {
        key->expires_s = ttl->integer < 0 ? 0 : cli_now_s() + (double)ttl->integer / 1000;
        key->next = key_write_page(copy, key, page) ? STAGE_PAGES : STAGE_END;
        if (strcmp(key->kind->type, "hash") == 0 && !copy->lacks_field_ttls &&
            page->element[1]->elements > 0) {
            freeReplyObject(key->page);
            key->page = page;
            page = NULL;
            key->next = STAGE_FIELDS;
        }
    }
    freeReplyObject(page);
    freeReplyObject(ttl);
}

/* Takes what the old server has said, and tells the new one. */
static void key_tell(struct copy *copy, struct copy_key *key)
{
    switch (key->stage) {
    case STAGE_LOOK:
        key_take_type(copy, key);
        break;
    case STAGE_PAGES:
        key_take_page(copy, key);
        break;
    case STAGE_FIELDS:
        key_take_fields(copy, key);
        break;
    case STAGE_END:
        if (key->expires_s > 0) {
            cli_redis_queue(copy->new, "PEXPIRE %b %lld", key->to.data, key->to.size,
                            key_ttl_ms(key));
            key->sent++;
        }
        key->next = key->to.data == key->name.data ? STAGE_OVER : STAGE_RENAME;
        break;
    case STAGE_RENAME:
        key_say(copy, key, "RENAME", 1);
        put_word(copy->new, key->name.data, key->name.size);
        key->next = STAGE_OVER;
        break;
    case STAGE_CLEAR:
        key_say(copy, key, "DEL", 0);
        key->next = STAGE_OVER;
        break;
    case STAGE_OVER:
        break;
    }
}

static void key_hear(const struct copy *copy, struct copy_key *key)
{
    for (; key->sent > 0; key->sent--) {
        redisReply *reply = cli_redis_hear(copy->new, key->why);

        if (key->stage == STAGE_LOOK && reply && reply->integer != 0)
            key_set_aside(key);
        freeReplyObject(reply);
    }
}

static void key_begin(struct copy_key *key)
{
    key->stage = STAGE_PAGES;
    key->from[0] = 0;
    key->rank = 0;
}

/* What was written is deleted, or cannot be. */
static void key_cleared(struct copy *copy, struct copy_key *key)
{
    char why[2 * COPY_WHY_SIZE];

    if (key->why[0]) {
        snprintf(why, sizeof why, "%s; the target may have a partial copy%s",
                 key->reason[0] ? key->reason : key->why,
                 key->to.data == key->name.data ? ""
                                                : ", under a name that contains :gossamer-copy:");
        key_leave(copy, key, why);
    } else if (key->reason[0]) {
        key_leave(copy, key, key->reason);
    } else if (key->is_in_place) {
        key->to = key->name;
        key->is_begun = false;
        key_begin(key);
    } else {
        key->stage = STAGE_OVER; /* its time was up */
    }
}

/* Fails a key that may have expired between two pieces, and was then created again. */
static void key_check_time(const struct copy *copy, struct copy_key *key)
{
    double took_ms = (cli_now_s() - key->began_s) * 1000;

    if (key->is_begun && !key->why[0] && key->stage <= STAGE_END && copy->default_ttl_ms > 0 &&
        2 * took_ms >= (double)copy->default_ttl_ms)
        snprintf(key->why, sizeof key->why, "it takes too long for the `ttl` of the target");
}

/* Tells what comes next. Returns after how many tries it has to rest, 0: it has not. */
static unsigned key_turn(struct copy *copy, struct copy_key *key)
{
    if (cli_redis_is_passing(key->why, key->tries)) {
        if (key->stage != STAGE_LOOK && key->stage != STAGE_CLEAR)
            key_begin(key);
        return ++key->tries;
    }
    if (key->stage == STAGE_CLEAR) {
        key_cleared(copy, key);
    } else if (!key->why[0]) {
        copy->copied += key->stage >= STAGE_END && key->next == STAGE_OVER;
        key->stage = key->next;
    } else if (key->is_begun) {
        key->is_in_place = key->stage == STAGE_RENAME && !cli_redis_is_passing(key->why, 0);
        if (!key->is_in_place)
            memcpy(key->reason, key->why, sizeof key->reason);
        key->stage = STAGE_CLEAR;
        key->tries = 0;
    } else {
        key_leave(copy, key, key->why);
    }
    return 0;
}

/* False: all are over. */
static bool keys_round(struct copy *copy, struct copy_key *keys, size_t count)
{
    unsigned rest = 0;
    bool is_open = false;

    for (size_t i = 0; i < count; i++)
        key_ask(copy, &keys[i]);
    for (size_t i = 0; i < count; i++)
        key_tell(copy, &keys[i]);
    for (size_t i = 0; i < count; i++)
        key_hear(copy, &keys[i]);
    for (struct copy_key *key = keys; key < keys + count; key++) {
        unsigned tries;

        if (key->stage == STAGE_PAGES && key->next == STAGE_END && key->kind->way == WAY_ENTRY)
            cli_redis_stream(copy, key->name, key->to, key->why);
        key_check_time(copy, key);
        tries = key->stage == STAGE_OVER ? 0 : key_turn(copy, key);
        rest = tries > rest ? tries : rest;
        key->why[0] = 0;
        is_open |= key->stage != STAGE_OVER;
    }
    cli_redis_rest(rest);
    return is_open;
}

/* Returns whether a key holds a chunk of a large file, or a setting of a bucket. */
static bool key_is_internal(struct slice key)
{
    uint8_t buffer[KEY_SIZE_MAX];
    struct slice name;

    return keyname_of(key, buffer, &name) && file_key_is_internal(name);
}

bool cli_redis_keys(struct copy *copy, const redisReply *names)
{
    struct copy_key *keys = calloc(names->elements + 1, sizeof *keys);

    if (!keys)
        return false;
    for (size_t i = 0; i < names->elements && !copy->is_same; i++) {
        keys[i].name = keys[i].to = slice_of(names->element[i]->str, names->element[i]->len);
        keys[i].items = ITEMS;
        if (copy->is_from_peer && key_is_internal(keys[i].name))
            keys[i].stage = STAGE_OVER;
        else if (!copy->is_apart)
            key_probe(copy, &keys[i]);
    }
    while (copy->is_apart && keys_round(copy, keys, names->elements))
        continue;
    for (size_t i = 0; i < names->elements; i++)
        freeReplyObject(keys[i].page);
    free(keys);
    return true;
}
