/* edge_query.c: query parameters. Unknown and repeated ones are refused with a hint: a parameter
 * that is silently ignored changes the meaning of a request without a word. "+" is a space, as
 * browsers and the libraries of most languages write it (the URL standard, section 5); "%2B" is a
 * plus. */
#include <stdio.h>
#include "edge_http.h"
#include "text.h"

bool edge_word_next(const char **list, struct slice *word)
{
    const char *start = *list ? *list : "";
    size_t size = 0;

    while (*start == ' ')
        start++;
    while (start[size] && start[size] != ' ')
        size++;
    *word = slice_of(start, size);
    *list = start + size;
    return size > 0;
}

bool edge_words_have(const char *list, struct slice name)
{
    struct slice word;

    while (edge_word_next(&list, &word))
        if (slice_equal(word, name))
            return true;
    return false;
}

/* Tells whether a route takes a parameter: a word that ends in "." takes all that begin so. */
static bool edge_query_takes(const char *list, struct slice name)
{
    struct slice word;

    while (edge_word_next(&list, &word)) {
        bool is_open = word.data[word.size - 1] == '.';

        if (is_open ? name.size > word.size && slice_has_prefix(name, word)
                    : slice_equal(word, name))
            return true;
    }
    return false;
}

static void edge_query_unknown(struct edge_call *call, struct slice name)
{
    char text[40], near[40] = "";
    const char *list = call->route->params;
    struct slice word;
    unsigned best = 3;

    edge_text_copy(text, sizeof text, name);
    while (edge_word_next(&list, &word)) {
        unsigned distance = text_distance(name, word, 2);

        if (distance < best && distance < word.size) {
            best = distance;
            edge_text_copy(near, sizeof near, word);
        }
    }
    edge_fault_set(call->fault, PROBLEM_UNKNOWN_PARAMETER, "unknown query parameter \"", text, "\"",
                   NULL);
    if (near[0])
        edge_fault_hint(call->fault, "did you mean \"", near, "\"?", NULL);
    else if (call->route->params[0])
        edge_fault_hint(call->fault, "this route takes: ", call->route->params, NULL);
    else
        edge_fault_hint(call->fault, "this route takes no parameters", NULL);
}

static bool edge_query_is_repeated(const struct edge_call *call, struct slice name)
{
    for (unsigned i = 0; i < call->param_count; i++)
        if (slice_equal(call->params[i].name, name))
            return true;
    return false;
}

static void edge_query_refuse(struct edge_call *call, struct slice name)
{
    char text[40];

    edge_text_copy(text, sizeof text, name);
    if (edge_query_is_repeated(call, name))
        edge_fault_set(call->fault, PROBLEM_BAD_REQUEST, "query parameter \"", text,
                       "\" is repeated", NULL);
    else if (edge_words_have(call->route->later, name))
        edge_fault_set(call->fault, PROBLEM_NOT_IMPLEMENTED, "the parameter \"", text,
                       "\" is not implemented", NULL);
    else
        edge_query_unknown(call, name);
}

static bool edge_query_one(struct edge_call *call, struct slice pair)
{
    struct slice name = text_split(&pair, '=');
    struct buffer *text = &call->slot->base.text;
    struct edge_param param;

    if (!edge_percent_decode(text, name, ' ', &param.name) ||
        !edge_percent_decode(text, pair, ' ', &param.value))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "invalid percent-encoding in the query");
    if (slice_equal(param.name, slice_text("_")))
        return true; /* jQuery and others make a URL new with it, and mean nothing */
    if (edge_query_takes(call->route->params, param.name) && call->param_count < EDGE_PARAMS_MAX &&
        !edge_query_is_repeated(call, param.name)) {
        call->letters |= 1u << param.name.data[0] % 32;
        call->params[call->param_count++] = param;
        return true;
    }
    if (edge_words_have(call->route->later, param.name) &&
        slice_equal(param.value, slice_text("false")))
        return true; /* what is not built does not happen */
    edge_query_refuse(call, param.name);
    return false;
}

bool edge_query_parse(struct edge_call *call)
{
    struct slice left = call->head->query;

    call->param_count = call->letters = 0;
    while (left.size) {
        struct slice pair = text_split(&left, '&');

        if (pair.size && !edge_query_one(call, pair))
            return false;
    }
    if (!edge_query_flag(call, "timing", &call->slot->is_timed))
        return false;
    if (call->slot->is_timed)
        edge_trace_make(call->edge, call->slot);
    return true;
}

bool edge_query_get(const struct edge_call *call, const char *name, struct slice *value)
{
    if (!(call->letters >> (uint8_t)name[0] % 32 & 1))
        return false;
    for (unsigned i = 0; i < call->param_count; i++) {
        if (!slice_equal(call->params[i].name, slice_text(name)))
            continue;
        *value = call->params[i].value;
        return true;
    }
    return false;
}

int edge_query_choice(struct edge_call *call, const char *name, const char *words)
{
    struct slice value, word;
    const char *list = words;
    int index = 0;

    if (!edge_query_get(call, name, &value))
        return -1;
    for (; edge_word_next(&list, &word); index++)
        if (slice_equal(word, value))
            return index;
    edge_fault_set(call->fault, PROBLEM_BAD_REQUEST, "the parameter \"", name,
                   "\" has an invalid value", NULL);
    edge_fault_hint(call->fault, "allowed: ", words, NULL);
    return -2;
}

bool edge_query_flag(struct edge_call *call, const char *name, bool *is_true)
{
    int choice = edge_query_choice(call, name, "true false");

    *is_true = choice == 0;
    return choice != -2;
}

bool edge_query_bool(struct edge_call *call, const char *name, bool *is_true)
{
    int choice = edge_query_choice(call, name, "false true");

    *is_true = choice == 1;
    return choice != -2;
}

bool edge_query_prefix(struct edge_call *call, struct slice *prefix)
{
    return !edge_query_get(call, "prefix", prefix) || prefix->size == 0 ||
           edge_call_key(call, prefix);
}

static const struct {
    const char *unit;
    uint64_t ms;
} EDGE_UNITS[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", 86400000}};

bool edge_duration_ms(struct slice text, uint64_t *ms)
{
    uint64_t number;
    struct slice unit = text;
    size_t digits = text_take_digits(&unit, &number);

    for (size_t i = 0; digits > 0 && digits <= 18 && i < sizeof EDGE_UNITS / sizeof EDGE_UNITS[0];
         i++) {
        if (!slice_equal(unit, slice_text(EDGE_UNITS[i].unit)))
            continue;
        *ms = number * EDGE_UNITS[i].ms;
        return number <= INT64_MAX / EDGE_UNITS[i].ms;
    }
    return false;
}

char *edge_duration_text(char into[EDGE_NUMBER_TEXT], uint64_t ms)
{
    size_t unit = sizeof EDGE_UNITS / sizeof EDGE_UNITS[0] - 1;
    char number[EDGE_NUMBER_TEXT];

    while (unit > 0 && ms % EDGE_UNITS[unit].ms)
        unit--;
    snprintf(into, EDGE_NUMBER_TEXT, "%.16s%s", edge_text_number(number, ms / EDGE_UNITS[unit].ms),
             EDGE_UNITS[unit].unit);
    return into;
}

const char *edge_history_text(char into[EDGE_NUMBER_TEXT], uint64_t ms)
{
    return ms == 0 ? "off" : ms >= HISTORY_FOREVER_MS ? "forever" : edge_duration_text(into, ms);
}

static bool edge_query_no_duration(struct edge_call *call, const char *name, uint64_t low,
                                   uint64_t high)
{
    char from[EDGE_NUMBER_TEXT], to[EDGE_NUMBER_TEXT];

    edge_fault_set(call->fault, PROBLEM_BAD_REQUEST, "the parameter \"", name,
                   "\" must be a duration from ", edge_duration_text(from, low), " to ",
                   edge_duration_text(to, high), NULL);
    edge_fault_hint(call->fault, "for example 250ms, 2s, 1m, 12h or 7d", NULL);
    return false;
}

bool edge_query_duration(struct edge_call *call, const char *name, const uint32_t range[2],
                         uint32_t *ms)
{
    struct slice value;
    uint64_t wide;

    if (!edge_query_get(call, name, &value))
        return true;
    if (!edge_duration_ms(value, &wide) || wide < range[0] || wide > range[1])
        return edge_query_no_duration(call, name, range[0], range[1]);
    *ms = (uint32_t)wide;
    return true;
}

bool edge_query_timeout(struct edge_call *call)
{
    static const uint32_t range[2] = {10, REQUEST_TIMEOUT_MAX_MS};

    return edge_query_duration(call, "timeout", range, &call->op->timeout_ms);
}

bool edge_query_ttl(struct edge_call *call, uint64_t *ms)
{
    struct slice value;

    if (!edge_query_get(call, "ttl", &value))
        return true;
    if (edge_duration_ms(value, ms) && *ms >= TTL_MIN_MS && *ms <= TTL_MAX_MS)
        return true;
    return edge_query_no_duration(call, "ttl", TTL_MIN_MS, TTL_MAX_MS);
}

bool edge_query_number(struct edge_call *call, const char *name, uint32_t max, uint32_t *number)
{
    struct slice value;
    char most[EDGE_NUMBER_TEXT];
    uint64_t wide;

    if (!edge_query_get(call, name, &value))
        return true;
    if (value.size <= 18 && text_decimal(value, &wide) && wide >= 1 && wide <= max) {
        *number = (uint32_t)wide;
        return true;
    }
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "the parameter \"", name,
                       "\" must be a number from 1 to ", edge_text_number(most, max));
}
