/* sql_split.c: divides a simple statement on one table into a map and a reduce.
 *
 * The map applies WHERE. The reduce is the statement itself without WHERE, on a table with the same
 * name and columns, so aliases and column numbers keep their meaning. Where that is correct, the
 * map also shrinks its output:
 *
 *   aggregates        it groups, and returns one row of each group with the partial aggregates
 *                     "#1", "#2", ..., which the reduce merges
 *   DISTINCT          it returns one row for each distinct result
 *   LIMIT             it sorts, and returns only as many rows as the limit and the offset
 *
 * Such a map also gets a combiner, which shrinks the outputs of many maps in the same way. */
#include <stdio.h>

#include "sql_private.h"
#include "text.h"

#define LIMIT_DIGITS_MAX 9u

enum clause { ITEMS, FROM, WHERE, GROUP, HAVING, ORDER, LIMIT, CLAUSES };

struct span {
    const struct sql_token *from, *to;
};

/* Each %s in `merge` is one partial. An aggregate without partials needs all rows. */
static const struct aggregate {
    const char *name, *partials[2], *merge;
} AGGREGATES[] = {
    {"count", {"count"}, "coalesce(sum(%s), 0)"},
    {"sum", {"total", "sum"}, "iif(total_merge(%s) IS NULL, NULL, sum(%s))"},
    {"total", {"total"}, "total_merge(%s)"},
    {"avg", {"total", "count"}, "(total_merge(%s) / sum(%s))"},
    {"min", {"min"}, "min(%s)"},
    {"max", {"max"}, "max(%s)"},
    {"variance", {"moments"}, "variance_merge(%s)"},
    {"variance_pop", {"moments"}, "variance_pop_merge(%s)"},
    {"stddev", {"moments"}, "stddev_merge(%s)"},
    {"stddev_pop", {"moments"}, "stddev_pop_merge(%s)"},
    {"median group_concat string_agg percentile json_group_array json_group_object moments "
     "jsonb_group_array jsonb_group_object variance_merge variance_pop_merge stddev_merge "
     "stddev_pop_merge moments_merge total_merge",
     {NULL},
     NULL},
};

struct splitter {
    struct sql_input *input;
    struct span clauses[CLAUSES]; /* without their keywords; NULL: absent */
    bool is_distinct, has_aggregates, is_random;
    bool needs_rows;  /* an aggregate cannot be computed from partial ones */
    bool is_grouping; /* the map computes partial aggregates */
    bool is_ok;
    uint32_t partial_count, extreme_count;
    const struct sql_token *extremes[SQL_COLUMNS_MAX]; /* by partial: its call of min or max */
    sqlite3_str *map, *reduce, *partials, *groups;
    sqlite3_str *merges; /* what the combiner selects in place of `partials` */
};

static const char *const KEYWORDS[CLAUSES] = {"SELECT", "FROM",  "WHERE", "GROUP",
                                              "HAVING", "ORDER", "LIMIT"};

/* --- recognizing */

static const struct sql_token *closing(const struct sql_token *open)
{
    const struct sql_token *token = open + 1;

    while (token->depth > open->depth)
        token++;
    return token;
}

/* Returns the first comma of a list, or its end. */
static const struct sql_token *comma(const struct sql_token *from, const struct sql_token *to)
{
    const struct sql_token *token = from;

    while (token < to && !(token->depth == from->depth && sql_token_is(token, ",")))
        token++;
    return token;
}

/* Returns the aggregate that is called at a token, or NULL, and the end of the call. */
static const struct aggregate *aggregate_at(const struct sql_token *token,
                                            const struct sql_token **end)
{
    struct sql_token word = {.kind = TOKEN_WORD, .text = token->name};

    if (!sql_token_is_name(token) || !sql_token_is(token + 1, "("))
        return NULL;
    *end = closing(token + 1);
    if (sql_token_is(&word, "min max") && comma(token + 2, *end) < *end)
        return NULL; /* with several arguments, these are scalar functions */
    *end = sql_token_is(*end + 1, "filter") && sql_token_is(*end + 2, "(") ? closing(*end + 2) + 1
                                                                           : *end + 1;
    for (size_t i = 0; i < SQL_COUNT(AGGREGATES); i++)
        if (sql_token_is(&word, AGGREGATES[i].name))
            return &AGGREGATES[i];
    return NULL;
}

const struct sql_token *sql_aggregate_end(const struct sql_token *token)
{
    const struct sql_token *end;

    return aggregate_at(token, &end) ? end : NULL;
}

bool sql_split_knows(const char *aggregate)
{
    struct sql_token word = {.kind = TOKEN_WORD, .text = slice_text(aggregate)};

    for (size_t i = 0; i < SQL_COUNT(AGGREGATES); i++)
        if (sql_token_is(&word, AGGREGATES[i].name))
            return true;
    return false;
}

static bool split_clauses(struct splitter *splitter, const struct sql_text *text)
{
    struct span *clauses = splitter->clauses, *from = &clauses[FROM];
    unsigned current = ITEMS;

    if (!sql_token_is(text->first, "select") ||
        sql_tokens_find(text->first + 1, text->end,
                        "values with over window union except intersect join collate"))
        return false;
    splitter->is_distinct = sql_token_is(text->first + 1, "distinct");
    clauses[ITEMS].from = text->first + 1 + sql_token_is(text->first + 1, "distinct all");
    for (const struct sql_token *token = clauses[ITEMS].from; token < text->end; token++) {
        if (sql_token_is(token, "in") && !sql_token_is(token + 1, "("))
            return false; /* IN table */
        if (sql_token_is(token, "select") && (current != WHERE || sql_list_at(token - 1).size == 0))
            return false;
        for (unsigned next = current + 1; token->depth == 0 && next < CLAUSES; next++) {
            if (!sql_token_is(token, KEYWORDS[next]) || sql_token_is(token - 1, "distinct"))
                continue; /* IS DISTINCT FROM */
            clauses[current].to = token;
            current = next;
            clauses[current].from = token + (next == GROUP || next == ORDER ? 2 : 1);
        }
    }
    clauses[current].to = text->end;
    return from->from && sql_token_is_name(from->from) &&
           sql_name_equal(from->from->name, splitter->input->table.name) &&
           from->to - from->from <= 2 + sql_token_is(from->from + 1, "as");
}

static bool is_json_call(const struct sql_token *token)
{
    return token->name.size >= 4 && sql_name_equal(slice_of(token->name.data, 4), "json") &&
           sql_token_is(token + 1, "(");
}

/* Returns whether an expression has a JSON function or the operator ->. */
static bool may_be_json(const struct sql_token *from, const struct sql_token *to)
{
    for (; from < to; from++)
        if (is_json_call(from) || (sql_token_is(from, "-") && sql_token_is(from + 1, ">") &&
                                   !sql_token_is(from + 2, ">")))
            return true;
    return false;
}

/* Returns whether an alias of a JSON value appears within a JSON function in a clause. */
static bool split_has_json_alias(const struct splitter *splitter, enum clause clause)
{
    struct span items = splitter->clauses[ITEMS], span = splitter->clauses[clause];

    for (const struct sql_token *item = items.from, *end; item < items.to; item = end + 1) {
        end = comma(item, items.to);
        if (sql_token_is(end - 1, ")") || !may_be_json(item, end))
            continue;
        for (const struct sql_token *token = span.from, *call; token < span.to; token++) {
            if (!is_json_call(token))
                continue;
            call = token;
            token = closing(call + 1);
            if (sql_tokens_name(call, token, end[-1].name))
                return true;
        }
    }
    return false;
}

static void split_survey(struct splitter *splitter, struct span span)
{
    const struct sql_token *json_end = span.from;

    for (const struct sql_token *token = span.from, *end; token < span.to; token++) {
        const struct aggregate *aggregate = aggregate_at(token, &end);

        if (token >= json_end && is_json_call(token))
            json_end = closing(token + 1);
        /* SQLite marks values as JSON for its JSON functions. A partial minimum loses that mark. */
        splitter->needs_rows |= aggregate && token < json_end && may_be_json(token, end);
        splitter->is_random |=
            sql_name_equal(token->name, "random") || sql_name_equal(token->name, "randomblob");
        splitter->has_aggregates |= aggregate != NULL;
        splitter->needs_rows |=
            aggregate &&
            (!aggregate->merge || (sql_token_is(token + 2, "distinct") &&
                                   (aggregate != AGGREGATES || end != closing(token + 1) + 1)));
    }
}

/* Returns the limit plus the offset if both are plain numbers, and otherwise UINT64_MAX. */
static uint64_t split_limit(struct span span)
{
    uint64_t sum = 0;

    if (span.to - span.from != 1 &&
        (span.to - span.from != 3 || !sql_token_is(span.from + 1, "offset ,")))
        return UINT64_MAX;
    for (const struct sql_token *token = span.from; token < span.to; token += 2) {
        uint64_t number;

        if (token->text.size > LIMIT_DIGITS_MAX || !text_decimal(token->text, &number))
            return UINT64_MAX;
        sum += number;
    }
    return sum;
}

/* Returns whether a clause may refer to a result column, by its number or its alias. */
static bool split_refers_to_items(const struct splitter *splitter, enum clause clause)
{
    struct span items = splitter->clauses[ITEMS], span = splitter->clauses[clause];

    for (const struct sql_token *token = span.from; clause != WHERE && token < span.to; token++)
        if (token->kind == TOKEN_NUMBER)
            return true;
    for (const struct sql_token *item = items.from, *end; item < items.to; item = end + 1) {
        end = comma(item, items.to);
        if (end - item > 1 && !sql_token_is(end - 2, ".") &&
            sql_tokens_name(span.from, span.to, end[-1].name))
            return true;
    }
    return false;
}

/* --- the reduce */

/* Adds a column to the output of the map, and writes its quoted name. */
static void split_partial(struct splitter *splitter, char name[16])
{
    struct sql_column *column;

    (void)snprintf(name, 16, "\"#%u\"", ++splitter->partial_count);
    column = sql_column_add(&splitter->input->output, slice_of(name + 1, strlen(name) - 2),
                            COLUMN_KNOWN);
    splitter->is_ok &=
        column && !sql_column_find(&splitter->input->table, slice_text(column->name));
    if (column)
        column->is_hidden = column->is_needed = true;
    sqlite3_str_appendf(splitter->partials, " AS %s, ", name);
}

/* Returns the aggregate that merges several results of a partial aggregate into one. */
static const char *partial_merge(const char *partial)
{
    if (strcmp(partial, "count") == 0)
        return "sum";
    if (strcmp(partial, "total") == 0)
        return "total_merge";
    return strcmp(partial, "moments") == 0 ? "moments_merge" : partial;
}

static bool tokens_are_equal(const struct sql_token *a, const struct sql_token *b)
{
    static const char LITERALS[] = "true false null"; /* in quotes, these are columns */

    if (!sql_token_is_name(a))
        return slice_equal(a->text, b->text);
    return sql_tokens_name(b, b + 1, a->name) &&
           sql_token_is(a, LITERALS) == sql_token_is(b, LITERALS);
}

static bool calls_are_equal(struct span call, const struct sql_token *other)
{
    if (sql_aggregate_end(other) - other != call.to - call.from)
        return false;
    for (const struct sql_token *token = call.from; token < call.to; token++, other++)
        if (!tokens_are_equal(token, other))
            return false;
    return true;
}

/* SQLite evaluates equal calls once, and takes columns outside aggregates from the row of the last
 * min or max. So equal calls must share a partial, or the map and the reduce would choose by
 * different ones. Returns the number of that partial, or 0 if the call needs a new one. */
static uint32_t split_repeated_extreme(struct splitter *splitter, struct span call)
{
    if (splitter->partial_count >= SQL_COLUMNS_MAX)
        return 0;
    for (uint32_t i = 0; i < splitter->partial_count; i++)
        if (splitter->extremes[i] && calls_are_equal(call, splitter->extremes[i]))
            return i + 1;
    splitter->extremes[splitter->partial_count] = call.from;
    splitter->extreme_count++;
    return 0;
}

static void split_aggregate(struct splitter *splitter, const struct aggregate *aggregate,
                            struct span call)
{
    char names[2][16] = {""};
    uint32_t same = sql_token_is(call.from, "min max") ? split_repeated_extreme(splitter, call) : 0;

    if (same > 0) {
        sqlite3_str_appendf(splitter->reduce, "%s(\"#%u\")", aggregate->name, same);
        return;
    }
    if (sql_token_is(call.from + 2, "distinct")) { /* count: the map groups by the argument too */
        sql_tokens_put(splitter->partials, call.from + 3, call.to - 1);
        split_partial(splitter, names[0]);
        sqlite3_str_appendf(splitter->merges, "%s, ", names[0]);
        sqlite3_str_appendf(splitter->groups, "%s%s",
                            sqlite3_str_length(splitter->groups) ? ", " : "", names[0]);
        sqlite3_str_appendf(splitter->reduce, "count(DISTINCT %s)", names[0]);
        return;
    }
    for (unsigned i = 0; i < 2 && aggregate->partials[i]; i++) {
        sqlite3_str_appendall(splitter->partials, aggregate->partials[i]);
        sql_tokens_put(splitter->partials, call.from + 1, call.to);
        split_partial(splitter, names[i]);
        sqlite3_str_appendf(splitter->merges, "%s(%s), ", partial_merge(aggregate->partials[i]),
                            names[i]);
    }
    sqlite3_str_appendf(splitter->reduce, aggregate->merge, names[0], names[1]);
}

/* Appends tokens to the reduce, and has the map return the columns that they may name. */
static void split_keep(struct splitter *splitter, struct span span)
{
    const struct sql_table *table = &splitter->input->table;
    bool has_star = false;

    for (const struct sql_token *token = span.from; token < span.to; token++)
        has_star |= sql_token_is_star(token);
    for (uint32_t i = 0; i < table->count; i++) {
        const struct sql_column *column = &table->columns[i];

        splitter->input->output.columns[i].is_needed |=
            column->is_needed && ((has_star && !column->is_hidden) ||
                                  sql_tokens_name(span.from, span.to, slice_text(column->name)));
    }
    sql_tokens_put(splitter->reduce, span.from, span.to);
}

static void split_reduce_clause(struct splitter *splitter, enum clause clause)
{
    struct span span = splitter->clauses[clause];
    const struct sql_token *end;

    if (!span.from || clause == WHERE)
        return;
    if (clause != ITEMS)
        sqlite3_str_appendf(splitter->reduce, " %s %s", KEYWORDS[clause],
                            clause == GROUP || clause == ORDER ? "BY " : "");
    for (const struct sql_token *token = span.from; splitter->is_grouping && token < span.to;) {
        const struct aggregate *aggregate = aggregate_at(token, &end);

        if (!aggregate) {
            token++;
            continue;
        }
        split_keep(splitter, (struct span){span.from, token});
        sqlite3_str_appendchar(splitter->reduce, token > span.from, ' ');
        split_aggregate(splitter, aggregate, (struct span){token, end});
        sqlite3_str_appendchar(splitter->reduce, end < span.to && !sql_token_is(end, ", )"), ' ');
        span.from = token = end;
    }
    split_keep(splitter, span);
}

/* SQLite numbers the aggregates of ORDER BY before those of HAVING, and so must the map. */
static void split_reduce(struct splitter *splitter)
{
    sqlite3_str *reduce = splitter->reduce, *order = sqlite3_str_new(NULL);

    sqlite3_str_appendall(reduce, splitter->is_distinct ? "SELECT DISTINCT " : "SELECT ");
    for (unsigned clause = ITEMS; clause < HAVING; clause++)
        split_reduce_clause(splitter, clause);
    splitter->reduce = order;
    split_reduce_clause(splitter, ORDER);
    split_reduce_clause(splitter, LIMIT);
    splitter->reduce = reduce;
    split_reduce_clause(splitter, HAVING);
    sqlite3_str_appendf(reduce, "%s", sqlite3_str_value(order));
    splitter->is_ok &= sqlite3_str_errcode(order) == SQLITE_OK;
    sqlite3_free(sqlite3_str_finish(order));
}

/* --- the map */

/* Appends the result columns of the statement, with NULL for each that has an aggregate. */
static void split_map_items(struct splitter *splitter)
{
    struct span items = splitter->clauses[ITEMS];

    for (const struct sql_token *item = items.from, *end, *call; item < items.to; item = end + 1) {
        const struct sql_token *token = item;

        for (end = comma(item, items.to); token < end && !aggregate_at(token, &call);)
            token++;
        if (token < end)
            sqlite3_str_appendall(splitter->map, "NULL");
        else
            sql_tokens_put(splitter->map, item, end);
        sqlite3_str_appendall(splitter->map, ", ");
    }
}

static void split_map_clause(struct splitter *splitter, enum clause clause, const char *keywords)
{
    struct span span = splitter->clauses[clause];

    if (!span.from)
        return;
    sqlite3_str_appendall(splitter->map, keywords);
    sql_tokens_put(splitter->map, span.from, span.to);
}

/* Begins the map. Its last columns are those of the output. */
static void split_map_select(struct splitter *splitter, bool has_items)
{
    const struct sql_input *input = splitter->input;
    sqlite3_str *list = splitter->map;
    char *text;

    if (has_items)
        split_map_items(splitter);
    for (uint32_t i = 0; i < input->table.count; i++)
        if (input->output.columns[i].is_needed)
            sqlite3_str_appendf(list, "\"%w\", ", input->table.columns[i].name);
    sqlite3_str_appendf(list, "%s", sqlite3_str_value(splitter->partials));
    splitter->is_ok &= sqlite3_str_errcode(list) == SQLITE_OK;
    text = sqlite3_str_finish(list);
    splitter->map = sqlite3_str_new(NULL);
    sqlite3_str_appendf(splitter->map, "SELECT %.*s", text && *text ? (int)strlen(text) - 2 : 4,
                        text && *text ? text : "NULL");
    sqlite3_free(text);
    split_map_clause(splitter, FROM, " FROM ");
    split_map_clause(splitter, WHERE, " WHERE ");
}

/* Writes the map. Returns whether its output can shrink further when it is combined with others. */
static bool split_map(struct splitter *splitter, struct sql_plan *plan)
{
    const struct span *clauses = splitter->clauses;
    bool is_plain = !splitter->has_aggregates && !clauses[GROUP].from;
    bool is_distinct = is_plain && splitter->is_distinct && !splitter->is_random;
    uint64_t limit = is_plain && !splitter->is_distinct && !splitter->is_random
                         ? split_limit(clauses[LIMIT])
                         : UINT64_MAX;

    split_map_select(splitter,
                     is_distinct || split_refers_to_items(splitter, WHERE) ||
                         (splitter->is_grouping && split_refers_to_items(splitter, GROUP)) ||
                         (limit != UINT64_MAX && split_refers_to_items(splitter, ORDER)));
    for (uint32_t i = 1; is_distinct && i <= plan->column_count; i++)
        sqlite3_str_appendf(splitter->map, "%s%u", i == 1 ? " GROUP BY " : ", ", i);
    if (splitter->is_grouping && sqlite3_str_length(splitter->groups) > 0)
        sqlite3_str_appendf(splitter->map, " GROUP BY %s", sqlite3_str_value(splitter->groups));
    else if (splitter->is_grouping) /* a row of NULLs would pass for a document */
        sqlite3_str_appendall(splitter->map, " HAVING count(*) > 0");
    if (limit != UINT64_MAX) {
        split_map_clause(splitter, ORDER, " ORDER BY ");
        sqlite3_str_appendf(splitter->map, " LIMIT %llu", (unsigned long long)limit);
    }
    plan->limit = clauses[ORDER].from ? UINT64_MAX : limit;
    plan->is_stream =
        is_plain && !splitter->is_distinct && !clauses[ORDER].from && !clauses[LIMIT].from;
    return splitter->is_grouping || is_distinct || (limit != UINT64_MAX && clauses[ORDER].from);
}

static char *split_finish(struct splitter *splitter, sqlite3_str *text)
{
    splitter->is_ok &= sqlite3_str_errcode(text) == SQLITE_OK;
    return sqlite3_str_finish(text);
}

/* The combiner is the map without WHERE, on the table that the reduce reads. */
static void split_combine(struct splitter *splitter, struct sql_plan *plan)
{
    struct splitter combiner = *splitter;

    combiner.map = sqlite3_str_new(NULL);
    combiner.partials = splitter->merges;
    combiner.clauses[WHERE] = (struct span){0};
    (void)split_map(&combiner, plan);
    plan->combine = split_finish(&combiner, combiner.map);
    splitter->is_ok = combiner.is_ok;
}

bool sql_split(struct sql_plan *plan)
{
    struct sql_input *input = &plan->inputs[0];
    struct splitter splitter = {.input = input, .is_ok = true};
    const struct span *clauses = splitter.clauses;
    struct sql_text where;

    if (!split_clauses(&splitter, plan->run))
        return false;
    for (unsigned clause = ITEMS; clause < CLAUSES; clause++)
        if (clause != WHERE)
            split_survey(&splitter, clauses[clause]);
    splitter.needs_rows |=
        split_has_json_alias(&splitter, HAVING) || split_has_json_alias(&splitter, ORDER);
    splitter.is_grouping = (splitter.has_aggregates || clauses[GROUP].from) &&
                           !splitter.needs_rows && !splitter.is_random;
    splitter.map = sqlite3_str_new(NULL);
    splitter.reduce = sqlite3_str_new(NULL);
    splitter.partials = sqlite3_str_new(NULL);
    splitter.merges = sqlite3_str_new(NULL);
    splitter.groups = sqlite3_str_new(NULL);
    for (uint32_t i = 0; i < input->output.count; i++)
        input->output.columns[i].is_needed = false;
    sql_tokens_put(splitter.groups, clauses[GROUP].from, clauses[GROUP].to);
    split_reduce(&splitter);
    plan->extreme_count = splitter.extreme_count;
    if (split_map(&splitter, plan))
        split_combine(&splitter, plan);
    input->map = split_finish(&splitter, splitter.map);
    plan->reduce = split_finish(&splitter, splitter.reduce);
    sqlite3_free(split_finish(&splitter, splitter.partials));
    sqlite3_free(split_finish(&splitter, splitter.merges));
    sqlite3_free(split_finish(&splitter, splitter.groups));
    splitter.is_ok &= sql_text_expand(&where, clauses[WHERE].from, clauses[WHERE].to);
    sql_lookup(input, where.first, where.end);
    sql_text_close(&where);
    return splitter.is_ok;
}
