/* script_match.c: Lua's patterns, on which string.find, match, gmatch and gsub stand
 * (script_string.c). Lua's own matcher is not used: a?a?a?aaa takes it a time that grows
 * exponentially, and no bound would see it. Here each step counts as an instruction.
 *
 *   .  %a %d ..  [set]  a letter   one character; behind it * + - ? say how many
 *   %bxy  %f[set]  %1  ( )  ()  $  as in the manual of Lua 5.1, section 5.4.1 */
#include "script_room.h"
#include <ctype.h>

#define PATTERN_MAX 8192     /* bytes; each part may take a call, and that 300 bytes */
#define OPEN SIZE_MAX        /* size of a capture that has not ended */
#define PLACE (SIZE_MAX - 1) /* it is a place, not a text */

typedef const uint8_t *place;

static place match_here(struct script_match *match, place at, place pattern);

/* What is behind the character, class or set that begins at `pattern`. */
static place match_skip(const struct script_match *match, place pattern)
{
    uint8_t first = *pattern++;

    if (first == '%') {
        if (pattern == match->pattern_end)
            luaL_error(match->lua, "malformed pattern (ends with '%%')");
        return pattern + 1;
    }
    if (first != '[')
        return pattern;
    if (pattern < match->pattern_end && *pattern == '^')
        pattern++;
    do { /* a ] that comes first is one of the set */
        if ((match->pattern_end - pattern) % 4 == 0)
            script_work(match->script, 1);
        if (pattern == match->pattern_end)
            luaL_error(match->lua, "malformed pattern (missing ']')");
        if (*pattern++ == '%' && pattern < match->pattern_end)
            pattern++;
    } while (pattern == match->pattern_end || *pattern != ']');
    return pattern + 1;
}

static bool match_class(uint8_t byte, uint8_t class)
{
    bool is_in;

    switch (tolower(class)) {
    case 'a':
        is_in = isalpha(byte);
        break;
    case 'c':
        is_in = iscntrl(byte);
        break;
    case 'd':
        is_in = isdigit(byte);
        break;
    case 'l':
        is_in = islower(byte);
        break;
    case 'p':
        is_in = ispunct(byte);
        break;
    case 's':
        is_in = isspace(byte);
        break;
    case 'u':
        is_in = isupper(byte);
        break;
    case 'w':
        is_in = isalnum(byte);
        break;
    case 'x':
        is_in = isxdigit(byte);
        break;
    case 'z':
        is_in = byte == 0;
        break;
    default:
        return class == byte;
    }
    return is_in != !!isupper(class);
}

/* A set from its [ to behind its ]. */
static bool match_set(uint8_t byte, place set, place end)
{
    bool is_without = set[1] == '^';

    end--;
    for (set += 1 + is_without; set < end; set++) {
        if (*set == '%' && set + 1 < end) {
            if (match_class(byte, *++set))
                return !is_without;
        } else if (set + 2 < end && set[1] == '-') {
            if (set[0] <= byte && byte <= set[2])
                return !is_without;
            set += 2;
        } else if (*set == byte) {
            return !is_without;
        }
    }
    return is_without;
}

/* Whether the character at `at` is what the pattern has up to `end`. */
static bool match_one(struct script_match *match, place at, place pattern, place end)
{
    script_step(match->script);
    if (at == match->text_end)
        return false;
    switch (*pattern) {
    case '.':
        return true;
    case '%':
        return match_class(*at, pattern[1]);
    case '[':
        script_work(match->script, (uint64_t)(end - pattern) / 4);
        return match_set(*at, pattern, end);
    default:
        return *pattern == *at;
    }
}

/* As many as there are, then fewer. */
static place match_most(struct script_match *match, place at, place pattern, place end)
{
    place last = at;

    while (match_one(match, last, pattern, end))
        last++;
    for (;; last--) {
        place found = match_here(match, last, end + 1);

        if (found || last == at)
            return found;
    }
}

/* None, then more. */
static place match_least(struct script_match *match, place at, place pattern, place end)
{
    for (;; at++) {
        place found = match_here(match, at, end + 1);

        if (found || !match_one(match, at, pattern, end))
            return found;
    }
}

static place match_open(struct script_match *match, place at, place pattern, size_t kind)
{
    place found;

    if (match->count == SCRIPT_CAPTURES_MAX)
        luaL_error(match->lua, "too many captures");
    match->captures[match->count++] = (struct slice){at, kind};
    found = match_here(match, at, pattern);
    if (!found)
        match->count--;
    return found;
}

static place match_close(struct script_match *match, place at, place pattern)
{
    unsigned i = match->count;
    place found;

    while (i > 0 && match->captures[i - 1].size != OPEN)
        i--;
    if (i == 0)
        luaL_error(match->lua, "invalid pattern capture");
    match->captures[i - 1].size = (size_t)(at - match->captures[i - 1].data);
    found = match_here(match, at, pattern);
    if (!found)
        match->captures[i - 1].size = OPEN;
    return found;
}

/* %bxy: up to the y that belongs to the x. */
static place match_balance(struct script_match *match, place at, place pattern)
{
    size_t depth = 1;

    if (match->pattern_end - pattern < 2)
        luaL_error(match->lua, "unbalanced pattern");
    if (at == match->text_end || *at != pattern[0])
        return NULL;
    while (++at < match->text_end) {
        script_step(match->script);
        if (*at == pattern[1]) {
            if (--depth == 0)
                return at + 1;
        } else if (*at == pattern[0]) {
            depth++;
        }
    }
    return NULL;
}

/* %1: what was captured before, once more. */
static place match_again(const struct script_match *match, place at, uint8_t digit)
{
    unsigned i = digit - '1';
    struct slice before;

    if (digit == '0' || i >= match->count || match->captures[i].size == OPEN)
        luaL_error(match->lua, "invalid capture index");
    before = match->captures[i];
    if (before.size <= (size_t)(match->text_end - at))
        script_work(match->script, 1 + before.size / 256);
    if (before.size > (size_t)(match->text_end - at) || memcmp(before.data, at, before.size) != 0)
        return NULL;
    return at + before.size;
}

/* %f[set]: a character of the set begins here; beyond both ends of the text are zeros. */
static bool match_border(struct script_match *match, place at, place pattern, place *end)
{
    uint8_t before = at == match->text ? 0 : at[-1], here = at == match->text_end ? 0 : *at;

    if (pattern == match->pattern_end || *pattern != '[')
        luaL_error(match->lua, "missing '[' after '%%f' in pattern");
    *end = match_skip(match, pattern);
    script_work(match->script, 1 + (uint64_t)(*end - pattern) / 2);
    return !match_set(before, pattern, *end) && match_set(here, pattern, *end);
}

/* A single character with its mark; false: `found` is what came of the rest. */
static bool match_marked(struct script_match *match, place *at, place *pattern, place *found)
{
    place end = match_skip(match, *pattern);
    uint8_t mark = end < match->pattern_end ? *end : 0;
    bool is_here;

    if (mark == '*' || mark == '-') {
        *found = mark == '*' ? match_most(match, *at, *pattern, end)
                             : match_least(match, *at, *pattern, end);
        return false;
    }
    is_here = match_one(match, *at, *pattern, end);
    *found = NULL;
    if (mark == '+') {
        if (is_here)
            *found = match_most(match, *at + 1, *pattern, end);
        return false;
    }
    if (mark == '?') {
        if (is_here && (*found = match_here(match, *at + 1, end + 1)))
            return false;
        *pattern = end + 1;
        return true;
    }
    ++*at;
    *pattern = end;
    return is_here;
}

/* The end of the match of the rest of the pattern at `at`; NULL: there is none. */
static place match_here(struct script_match *match, place at, place pattern)
{
    while (at && pattern < match->pattern_end) {
        uint8_t next = pattern + 1 < match->pattern_end ? pattern[1] : 0;
        place found;

        if (*pattern == '(' && next == ')')
            return match_open(match, at, pattern + 2, PLACE);
        if (*pattern == '(')
            return match_open(match, at, pattern + 1, OPEN);
        if (*pattern == ')')
            return match_close(match, at, pattern + 1);
        if (*pattern == '$' && pattern + 1 == match->pattern_end)
            return at == match->text_end ? at : NULL;
        if (*pattern == '%' && next == 'b') {
            at = match_balance(match, at, pattern + 2);
            pattern += 4;
        } else if (*pattern == '%' && next == 'f') {
            if (!match_border(match, at, pattern + 2, &pattern))
                return NULL;
        } else if (*pattern == '%' && isdigit(next)) {
            at = match_again(match, at, next);
            pattern += 2;
        } else if (!match_marked(match, &at, &pattern, &found)) {
            return found;
        }
    }
    return at;
}

const uint8_t *script_match_at(struct script_match *match, const uint8_t *at)
{
    if (match->pattern_end - match->pattern > PATTERN_MAX)
        luaL_error(match->lua, "pattern too complex");
    match->count = 0;
    script_work(match->script, 1);
    return match_here(match, at, match->pattern);
}

void script_match_push(const struct script_match *match, unsigned i, struct slice whole)
{
    struct slice capture = i < match->count ? match->captures[i] : whole;

    if (i >= match->count && i > 0)
        luaL_error(match->lua, "invalid capture index");
    if (capture.size == OPEN)
        luaL_error(match->lua, "unfinished capture");
    if (capture.size == PLACE)
        lua_pushinteger(match->lua, capture.data - match->text + 1);
    else
        lua_pushlstring(match->lua, (const char *)capture.data, capture.size);
}
