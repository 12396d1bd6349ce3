/* redis_text.c: BITOP and LCS, which are made of commands whose arguments are the texts of all keys
 * (redis_compose_string.c). The key lends its owner, and nothing else. */
#include "redis_room.h"

/* --- BITJOINED key word text ... */

void redis_cmd_bitjoined(struct redis_call *call)
{
    bool is_not = redis_word(call->args[2], "not"), is_and = redis_word(call->args[2], "and");
    bool is_or = redis_word(call->args[2], "or");
    struct slice first = call->args[3];
    size_t size = 0;
    uint8_t *room;

    for (uint32_t i = 3; i < call->count; i++)
        size = call->args[i].size > size ? call->args[i].size : size;
    room = redis_room(call, size);
    memset(room, 0, size);
    if (first.size > 0)
        memcpy(room, first.data, first.size);
    for (size_t at = 0; at < size && is_not; at++)
        room[at] = (uint8_t)~room[at];
    for (uint32_t i = 4; i < call->count && !is_not; i++) {
        struct slice text = call->args[i];

        for (size_t at = 0; at < size; at++) {
            uint8_t byte = at < text.size ? text.data[at] : 0;

            room[at] = is_and ? room[at] & byte : is_or ? room[at] | byte : room[at] ^ byte;
        }
    }
    reply_bulk(call, slice_of(room, size));
}

/* --- LCSOF key text text [LEN] [IDX] [MINMATCHLEN n] [WITHMATCHLEN] */

#define CELLS_MAX (64u << 20) /* pairs of bytes that are compared: 0.1 s */

struct common {
    struct slice a, b;
    uint8_t *is_up; /* a bit for each pair: the way back drops a byte of a, not of b */
    uint32_t size;
    bool has_size, has_places, has_sizes; /* options */
    int64_t least;
};

static bool common_options(struct redis_call *call, struct common *common)
{
    for (uint32_t i = 4; i < call->count; i++) {
        if (redis_word(call->args[i], "len")) {
            common->has_size = true;
        } else if (redis_word(call->args[i], "idx")) {
            common->has_places = true;
        } else if (redis_word(call->args[i], "withmatchlen")) {
            common->has_sizes = true;
        } else if (i + 1 == call->count || !redis_word(call->args[i], "minmatchlen")) {
            return reply_refuse(call, REPLY_SYNTAX);
        } else if (!redis_arg_integer(call, ++i, &common->least)) {
            return false;
        }
    }
    if (common->has_size && common->has_places)
        reply_error(call, "ERR If you want both the length and indexes, please just use IDX.");
    return !common->has_size || !common->has_places;
}

/* Fills the table row by row, of which only two are kept. */
static void common_find(const struct redis_call *call, struct common *common)
{
    size_t width = common->b.size, pair = 0;
    uint32_t *rows = redis_room(call, 2 * (width + 1) * sizeof *rows);
    uint32_t *above = rows, *row = rows + width + 1;

    common->is_up = redis_room(call, common->a.size * width / 8 + 1);
    memset(common->is_up, 0, common->a.size * width / 8 + 1);
    memset(rows, 0, 2 * (width + 1) * sizeof *rows);
    for (size_t i = 0; i < common->a.size; i++) {
        uint32_t *old = above;

        for (size_t j = 0; j < width; j++, pair++) {
            bool is_up = above[j + 1] > row[j];

            row[j + 1] = common->a.data[i] == common->b.data[j] ? above[j] + 1
                         : is_up                                ? above[j + 1]
                                                                : row[j];
            common->is_up[pair / 8] |= (uint8_t)(is_up << pair % 8);
        }
        above = row;
        row = old;
    }
    common->size = above[width];
}

/* A run of equal bytes, from the end of both texts on. */
struct common_run {
    size_t a, b, size;
};

/* Finds the next run before a place in both, which ends up in front of it; false: there is none. */
static bool common_next(const struct common *common, size_t *i, size_t *j, struct common_run *run)
{
    run->size = 0;
    while (*i > 0 && *j > 0) {
        size_t pair = (*i - 1) * common->b.size + *j - 1;

        if (common->a.data[*i - 1] == common->b.data[*j - 1]) {
            run->a = --*i;
            run->b = --*j;
            run->size++;
        } else if (run->size > 0) {
            return true;
        } else if (common->is_up[pair / 8] >> pair % 8 & 1) {
            --*i;
        } else {
            --*j;
        }
    }
    return run->size > 0;
}

static void common_tell_text(struct redis_call *call, const struct common *common)
{
    size_t i = common->a.size, j = common->b.size, at = common->size;
    uint8_t *room = redis_room(call, at);
    struct common_run run;

    while (common_next(common, &i, &j, &run)) {
        at -= run.size;
        memcpy(room + at, common->a.data + run.a, run.size);
    }
    reply_bulk(call, slice_of(room, common->size));
}

static void common_tell_places(struct redis_call *call, const struct common *common)
{
    size_t i = common->a.size, j = common->b.size;
    struct common_run run;
    uint64_t count = 0;

    while (common_next(common, &i, &j, &run))
        count += (int64_t)run.size >= common->least;
    reply_pairs(call, 2);
    reply_bulk(call, slice_text("matches"));
    reply_list(call, count);
    for (i = common->a.size, j = common->b.size; common_next(common, &i, &j, &run);) {
        if ((int64_t)run.size < common->least)
            continue;
        reply_list(call, 2 + common->has_sizes);
        reply_list(call, 2);
        reply_number(call, (int64_t)run.a);
        reply_number(call, (int64_t)(run.a + run.size - 1));
        reply_list(call, 2);
        reply_number(call, (int64_t)run.b);
        reply_number(call, (int64_t)(run.b + run.size - 1));
        if (common->has_sizes)
            reply_number(call, (int64_t)run.size);
    }
    reply_bulk(call, slice_text("len"));
    reply_number(call, common->size);
}

void redis_cmd_lcsof(struct redis_call *call)
{
    struct common common = {.a = call->args[2], .b = call->args[3]};

    if (!common_options(call, &common))
        return;
    if (common.a.size > 0 && common.b.size > CELLS_MAX / common.a.size) {
        reply_error(call, "ERR the strings are too long for LCS: the product of their lengths must "
                          "not exceed 67108864");
        return;
    }
    common_find(call, &common);
    if (common.has_size)
        reply_number(call, common.size);
    else if (common.has_places)
        common_tell_places(call, &common);
    else
        common_tell_text(call, &common);
}
