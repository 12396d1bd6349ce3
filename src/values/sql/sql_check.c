/* sql_check.c: compares what a statement does with its columns and what the maps have found in
 * them. If the result could be wrong, the query runs again with another plan, or is refused. */
#include <stdio.h>

#include "sql_private.h"

#define TAKES_AS_NUMBER (USE_ARITHMETIC | USE_NUMBER_RANGE)

static bool columns_may_meet(const struct sql_plan *plan, const struct sql_column *a,
                             const struct sql_column *b)
{
    return ((a->uses | b->uses) & USE_INDIRECT) ||
           sql_usage_compares(&plan->bound, a->name, b->name) ||
           sql_usage_compares(&plan->bound_reduce, a->name, b->name);
}

static bool table_compares_digits(const struct sql_plan *plan, const struct sql_table *table,
                                  const struct sql_column *other)
{
    /* A value that the analysis has lost can only meet a column with an unknown operand. */
    unsigned uses = USE_EXPRESSION | (other->uses & USE_EXPRESSION ? 0 : USE_UNKNOWN);

    for (const struct sql_column *column = table->columns; column < table->columns + table->count;
         column++)
        if (column != other && (column->uses & uses) == uses &&
            ((column->seen & SEEN_DIGITS) || (column->uses & USE_DEFINES_DIGITS)) &&
            columns_may_meet(plan, column, other))
            return true;
    return false;
}

/* Returns whether a column may be compared with another one that has numbers stored as text. */
static bool column_meets_digits(const struct sql_plan *plan, const struct sql_column *column)
{
    for (uint32_t i = 0; (column->uses & (USE_EXPRESSION | USE_UNKNOWN)) && i < plan->input_count;
         i++)
        if (table_compares_digits(plan, &plan->inputs[i].table, column) ||
            (plan->is_map_reduce && table_compares_digits(plan, &plan->inputs[i].output, column)))
            return true;
    return false;
}

/* Returns whether numeric strings were read in a form that the statement may not mean. */
static bool column_is_misread(const struct sql_plan *plan, const struct sql_column *column)
{
    bool is_in_hash = column->seen & SEEN_IN_HASH;

    if ((column->seen & SEEN_OTHER_NUMBER) && (column->uses & USE_NUMBER) && !column->is_key)
        return true;
    if (!(column->seen & (SEEN_IN_HASH | SEEN_QUOTED)))
        return false;
    if (!is_in_hash && !sql_converts_strings(column))
        return (column->uses & USE_NUMBER) ||
               ((column->uses & USE_RANGE_OF_TEXT) && !(column->seen & (SEEN_CODE | SEEN_WORDS)));
    if ((column->uses & USE_RANGE_OF_TEXT) ||
        (sql_needs_text(column) && (column->seen & SEEN_NUMBER)))
        return true;
    if (sql_keeps_text(column))
        return column->uses & NEEDS_NUMBER;
    if ((column->uses & USE_NEAR_TEXT) || column_meets_digits(plan, column))
        return true;
    if (column->is_paired)
        return (column->uses & (USE_NUMBER | USE_EXPRESSION)) && (column->seen & SEEN_OTHER_NUMBER);
    return ((column->uses & (USE_CHARACTERS | USE_RETURNED)) && (column->seen & SEEN_LOSSY)) ||
           ((column->uses & (NEEDS_NUMBER | USE_CHARACTERS)) && (column->seen & SEEN_OTHER_NUMBER));
}

/* Returns whether reading such strings as text gives the result that the statement means. */
static bool column_may_be_text(const struct sql_column *column)
{
    if (sql_keeps_text(column) || (column->uses & USE_NUMBER))
        return false;
    if (column->seen & SEEN_IN_HASH)
        return !(column->uses & MAY_NEED_NUMBER);
    if (column->seen & (SEEN_CODE | SEEN_WORDS))
        return (column->seen & SEEN_CODE) || !(column->uses & USE_EXTREME);
    return !(column->uses & USE_RANGE_OF_TEXT) &&
           (!(column->uses & USE_ORDER) || (column->uses & USE_NEAR_TEXT));
}

/* Returns whether a field has identifiers such as 3fa9 that the statement only sorts, so that those
 * without letters are text too. `value` is exempt, because unrelated kinds of keys share it. */
static bool column_sorts_identifiers(const struct sql_table *table, const struct sql_column *column)
{
    return (column->seen & SEEN_IDENTIFIER) && (column->seen & SEEN_STRINGS) &&
           column != &table->columns[SQL_VALUE] && !sql_keeps_text(column) &&
           (column->uses & USE_ORDER) &&
           !(column->uses &
             (USE_NUMBER | USE_EXPRESSION | USE_ARITHMETIC | USE_EXTREME | USE_UNKNOWN));
}

/* Returns whether a column has numbers in strings, and the statement needs them in both forms. */
static bool column_needs_pairs(const struct sql_column *column, unsigned seen)
{
    if (sql_keeps_text(column) ||
        !(seen & (sql_converts_strings(column) ? SEEN_STRINGS : SEEN_IN_HASH)))
        return false;
    return (column->uses & USE_RETURNED) ||
           ((column->uses & MAY_NEED_NUMBER) && (column->uses & (USE_CHARACTERS | USE_UNKNOWN)) &&
            (seen & SEEN_LOSSY)) ||
           ((column->uses & USE_ORDER) && (seen & SEEN_OTHER_NUMBER));
}

/* Returns whether a column of numbers has text that SQLite would take for 0, or for greater than
 * every number. */
static bool column_needs_checks(const struct sql_column *column, unsigned seen)
{
    bool calculates = column->uses & USE_ARITHMETIC;
    bool compares = (column->uses & USE_ORDER) && !sql_keeps_text(column);

    if (column->is_key)
        return false;
    if ((column->uses & USE_DEFAULT) && (seen & SEEN_BLANK) &&
        (!(seen & SEEN_WORDS) || (seen & SEEN_STRINGS)))
        return true;
    if (seen & SEEN_WORDS)
        return (column->uses & TAKES_AS_NUMBER) || (compares && (seen & SEEN_STRINGS)) ||
               (compares && (seen & SEEN_NUMBER) &&
                (column->uses & (USE_EXTREME | USE_EXPRESSION)));
    if (!(seen & SEEN_BLANK))
        return false;
    if (seen & (SEEN_NUMBER | SEEN_DIGITS | SEEN_OTHER_NUMBER))
        return calculates || compares || (column->uses & (USE_EXTREME | USE_PRESENCE));
    return calculates || (compares && (column->uses & (USE_NUMBER | USE_EXPRESSION)));
}

bool sql_blanks_are_in_doubt(const struct sql_table *table)
{
    array_each (const struct sql_column, column, table->columns, table->count)
        if ((column->seen & (SEEN_BLANK | SEEN_WORDS)) == SEEN_BLANK &&
            (column->uses & (USE_EXTREME | USE_PRESENCE)) && !(column->uses & USE_ARITHMETIC))
            return true;
    return false;
}

/* Has the statement rewritten for a column if it needs that. Returns whether this is a change. */
static bool column_rewrite(const struct sql_plan *plan, struct sql_column *column,
                           bool is_last_chance)
{
    /* The plan of a stream cannot change later, so it must allow for any document. */
    unsigned seen =
        column->seen | (is_last_chance && !column->is_key &&
                                (column->uses & (USE_NUMBER | USE_ARITHMETIC | USE_DEFAULT))
                            ? SEEN_STRINGS | SEEN_LOSSY | SEEN_BLANK
                            : 0);
    bool is_paired = column->is_paired || column_needs_pairs(column, seen);
    bool is_numeric = column->is_numeric || is_paired || column_needs_checks(column, seen);

    if ((is_paired == column->is_paired && is_numeric == column->is_numeric) ||
        !sql_rewrite_fits(plan, column))
        return false;
    column->is_paired = is_paired;
    column->is_numeric = is_numeric;
    return true;
}

static bool column_refuse(const struct sql_table *table, const struct sql_column *column,
                          struct sql_error *error)
{
    if (column == &table->columns[SQL_VALUE])
        (void)snprintf(error->hint, sizeof(error->hint),
                       "write value || '' for the stored text, or value + 0 for the number");
    else
        (void)snprintf(
            error->hint, sizeof(error->hint),
            "write value ->> '$.\"%.32s\"' || '' for the stored text; for the number, write "
            "\"%.32s\" + 0 and compare it with numbers without quotes",
            sql_column_field(column).data, column->name);
    return sql_fail(error, STATUS_BAD,
                    "%s.%s has numbers in %s, and it is unclear whether the statement means them "
                    "as numbers or as text",
                    table->name, column->name, column->seen & SEEN_IN_HASH ? "hashes" : "strings");
}

/* Returns whether a statement sorts, or has a bound to which a huge integer may be rounded. */
static bool text_orders_huge(const struct sql_text *text)
{
    for (const struct sql_token *token = text->first; token < text->end; token++)
        if (sql_token_is(token, "order min max") ||
            (token->kind == TOKEN_NUMBER && sql_real(token->text) >= 0x1p63))
            return true;
    return false;
}

/* Returns whether the statement depends on digits that an integer has lost as a real. */
static bool column_needs_digits(const struct sql_plan *plan, const struct sql_column *column)
{
    if (!(column->seen & SEEN_HUGE))
        return false;
    if (column->uses & (USE_RETURNED | USE_CHARACTERS | USE_EXPRESSION))
        return true;
    return column->uses & USE_ORDER
               ? text_orders_huge(&plan->bound) || text_orders_huge(&plan->bound_reduce)
               : column->uses & USE_NUMBER;
}

static bool column_refuse_text(const struct sql_table *table, const struct sql_column *column,
                               struct sql_error *error)
{
    if (column == &table->columns[SQL_VALUE])
        (void)snprintf(error->hint, sizeof(error->hint),
                       "write CAST(nullif(value || '', '') AS numeric) for the number");
    else
        (void)snprintf(error->hint, sizeof(error->hint),
                       "write CAST(nullif(value ->> '$.\"%.32s\"', '') AS numeric) for the number",
                       sql_column_field(column).data);
    return sql_fail(error, STATUS_BAD,
                    "%s.%s has text that is not a plain number, and this statement would take it "
                    "for one",
                    table->name, column->name);
}

static bool column_read_as_text(struct sql_column *column)
{
    column->is_text = true;
    column->is_numeric = column->is_paired = false;
    column->seen = 0;
    return false;
}

/* Does the work of sql_check_types for a column that is not rewritten any further. */
static bool column_check(const struct sql_plan *plan, const struct sql_input *input,
                         struct sql_column *column, bool may_repeat, struct sql_error *error)
{
    bool needs_digits = column_needs_digits(plan, column);

    if (needs_digits && (!may_repeat || (column->uses & MAY_NEED_NUMBER)))
        return sql_fail(error, STATUS_BAD,
                        "%s.%s has integers beyond 64 bits, which this statement would "
                        "round; value -> '$.\"FIELD\"' is their exact text, and FIELD + 0 "
                        "rounds them",
                        input->table.name, column->name);
    if (needs_digits || column_is_misread(plan, column))
        return may_repeat && column_may_be_text(column)
                   ? column_read_as_text(column)
                   : column_refuse(&input->table, column, error);
    if (!column->is_numeric && column_needs_checks(column, column->seen))
        return column_refuse_text(&input->table, column, error);
    return true;
}

bool sql_check_types(struct sql_plan *plan, bool may_repeat, bool is_last_chance,
                     struct sql_error *error)
{
    bool is_ok = true;

    array_each (struct sql_input, input, plan->inputs, plan->input_count) {
        array_each (struct sql_column, column, input->table.columns, input->table.count) {
            if (may_repeat && column_sorts_identifiers(&input->table, column)) {
                is_ok = column_read_as_text(column);
            } else if (may_repeat && column_rewrite(plan, column, is_last_chance)) {
                column->seen = 0;
                is_ok = false;
            } else {
                is_ok &= column_check(plan, input, column, may_repeat, error);
            }
            if (error->status != STATUS_OK)
                return false;
        }
    }
    return is_ok;
}

/* --- results that may be wrong */

static bool plan_mentions(const struct sql_plan *plan, const char *name)
{
    return sql_tokens_name(plan->given.first, plan->given.end, slice_text(name)) ||
           sql_tokens_name(plan->given_reduce.first, plan->given_reduce.end, slice_text(name));
}

#define TWO_SPELLINGS                                                                              \
    "JSON that is compared with and without escapes such as K\\u00f6ln, so equal values have "     \
    "different text; compare their parts, with ->> or json_each"

/* Returns whether a statement compares or groups JSON text in which only some have escapes. */
static bool text_has_two_spellings(const struct sql_text *text, uint32_t seen, uint32_t uses)
{
    if ((uses & USE_CHARACTERS) && sql_escapes_differ(seen, seen) &&
        sql_tokens_find(text->first, text->end,
                        "group partition distinct join union except intersect"))
        return true;
    for (const struct sql_token *token = text->first;
         (uses & (USE_WORDS | USE_EXPRESSION)) && token < text->end; token++)
        if (token->kind == TOKEN_STRING &&
            (sql_token_is_json(token) ||
             (token->open && sql_token_is(token->open - 1, "json_array json_object"))) &&
            sql_escapes_differ(seen, sql_escapes_seen(token->name)))
            return true;
    return false;
}

/* Returns whether a range may compare a column of words with numbers, or a column of numbers with
 * words from JSON. A column that has both is checked row by row instead. */
static bool column_may_span_types(const struct sql_column *column)
{
    unsigned seen = column->seen & (SEEN_NUMBER | SEEN_WORDS | SEEN_AMOUNT);

    return (column->uses & USE_OPEN_RANGE) &&
           (seen == SEEN_WORDS || (seen == SEEN_NUMBER && (column->uses & USE_JSON_RANGE)));
}

static bool text_has_huge_integer(const struct sql_text *text)
{
    for (const struct sql_token *token = text->first; token < text->end; token++)
        if (token->kind == TOKEN_NUMBER && sql_real(token->text) > 0x1p63 &&
            strspn((const char *)token->text.data, "0123456789") == token->text.size)
            return true;
    return false;
}

/* Returns what a column has and what to write instead, if the statement misreads its values. */
static const char *column_fault(const struct sql_plan *plan, const struct sql_column *column,
                                bool is_checked, bool has_mixed_words)
{
    if (!column->is_needed)
        return NULL;
    if (column->is_key && (column->uses & USE_NUMBER_LIST))
        return "text, which equals no number from json_each; pass the keys as strings";
    if (column->is_key && (column->uses & USE_NUMBER_RANGE))
        return "text, but is compared with a number; write CAST(key AS numeric) for its number, or "
               "quote the bound for byte order";
    if ((column->seen & SEEN_NUMBER) &&
        (column->uses & (USE_QUOTED_BOOLEAN | USE_NUMBER)) == USE_QUOTED_BOOLEAN)
        return "numbers or booleans, which equal no text; write true and false without quotes";
    if ((column->seen & SEEN_NUMBER) && (column->uses & USE_RANGE_OF_TEXT))
        return "numbers, which equal no text; append + 0 to both sides to compare numbers, or || "
               "'' to compare text";
    if ((column->seen & SEEN_WORDS) && (column->uses & TAKES_AS_NUMBER) && !is_checked)
        return "text that is not a plain number, and this statement would take it for one; CAST it "
               "AS numeric to use its leading digits";
    if (text_has_two_spellings(&plan->bound, column->seen, column->uses))
        return TWO_SPELLINGS;
    if ((column->seen & (SEEN_HUGE | SEEN_HUGE_TEXT)) && (column->uses & USE_PRESENCE) &&
        sql_tokens_find(plan->bound.first, plan->bound.end, "int integer bigint"))
        return "numbers that do not fit into 64 bits, which CAST would change";
    if ((column->seen & (SEEN_HUGE | SEEN_HUGE_TEXT)) && text_has_huge_integer(&plan->bound))
        return "long numbers, and the statement has an integer beyond 64 bits, which would be "
               "rounded; compare FIELD || '' with its digits in quotes, or append .0 to round it";
    if ((column->seen & SEEN_TWICE) && plan_mentions(plan, column->name))
        return "two values in one document, whose field names differ at most in case; "
               "value ->> 'FIELD' reads the first with that exact name";
    if (has_mixed_words && column_may_span_types(column))
        return "a range in which words meet numbers, which equal no text, and are less than any; "
               "CAST the words AS numeric, or append || '' to the numbers";
    if ((column->uses & USE_OTHER_TIME) &&
        (strcasecmp(column->name, "modified") == 0 || strcasecmp(column->name, "expires") == 0))
        return "times such as '2026-01-31 08:00:00.000', which are compared as text; convert the "
               "other side with datetime()";
    return NULL;
}

/* Checks the columns of a table, which is the namespace of an input or the output of its map. */
static bool table_check(const struct sql_plan *plan, const struct sql_engine *engine,
                        const struct sql_table *table, const struct sql_input *input)
{
    const struct sql_table *origin = &input->table;

    array_each (const struct sql_column, column, table->columns, table->count) {
        const struct sql_column *source =
            table == origin ? column : sql_column_find(origin, slice_text(column->name));
        const char *fault =
            column_fault(plan, column, source && source->is_numeric && source->is_checked,
                         engine->has_mixed_words || input->counts[COUNT_WORDS] > 0);

        if (engine->work->is_cancelled)
            break;
        if (fault)
            return sql_fail(engine->error, STATUS_BAD, "%s.%.64s has %s", table->name, column->name,
                            fault);
        if (sql_usage_misses_alias(table == origin ? &plan->given : &plan->given_reduce, column))
            return sql_fail(engine->error, STATUS_BAD,
                            "%.64s is both a column and the alias of an aggregate, and HAVING or "
                            "an expression would use the column of one row: choose another alias",
                            column->name);
    }
    return true;
}

/* Returns the next column that SELECT * shows, from `*at` on, or NULL. */
static const struct sql_column *table_next_shown(const struct sql_table *table, uint32_t *at)
{
    while (*at < table->count) {
        const struct sql_column *column = &table->columns[(*at)++];

        if (sql_is_declared(column) && !column->is_hidden)
            return column;
    }
    return NULL;
}

/* Returns whether SELECT * gives two tables as many columns, but not the same ones in order. */
static bool tables_are_misaligned(const struct sql_table *first, const struct sql_table *second)
{
    bool differs = false;

    for (uint32_t i = 0, j = 0;;) {
        const struct sql_column *a = table_next_shown(first, &i), *b = table_next_shown(second, &j);

        if (!a || !b)
            return differs && !a && !b;
        differs |= strcasecmp(a->name, b->name) != 0;
    }
}

/* Returns whether a SELECT with * reads a table first, or is in a compound if `table` is NULL. */
static bool text_has_star(const struct sql_text *text, const struct sql_table *table)
{
    bool is_star = false;

    for (const struct sql_token *token = text->first; token < text->end; token++) {
        is_star |=
            sql_token_is_star(token) && !(token->open && sql_token_is(token->open - 1, "exists"));
        if (!is_star || !sql_token_is_from(token))
            continue;
        if (table ? sql_name_equal(token[1].name, table->name) : sql_is_in_compound(token))
            return true;
        is_star = false;
    }
    return false;
}

/* A compound statement pairs columns by their position, which documents do not define. */
static bool plan_pairs_other_fields(const struct sql_plan *plan)
{
    if (plan->input_count < 2 || !text_has_star(&plan->given, NULL))
        return false;
    for (uint32_t i = 0; i < plan->input_count; i++)
        for (uint32_t j = 0; j < i; j++)
            if (tables_are_misaligned(&plan->inputs[i].table, &plan->inputs[j].table) &&
                text_has_star(&plan->given, &plan->inputs[i].table) &&
                text_has_star(&plan->given, &plan->inputs[j].table))
                return true;
    return false;
}

/* Returns whether a statement has one of some words, or a range. */
static bool text_compares(const struct sql_text *text, const char *words)
{
    for (const struct sql_token *token = text->first; token < text->end; token++)
        if (sql_token_is(token, words) || sql_token_is(token, "between in min max") ||
            (sql_token_is(token, "<") && !sql_token_is(token + 1, ">")) ||
            (sql_token_is(token, ">") && !sql_token_is(token - 1, "- < >")))
            return true;
    return false;
}

/* Returns whether a comparison of a number with text may have decided the result. SQLite also
 * compares values to group them, which is harmless. So is finding that 7 is not '555-1234'. */
static bool plan_confuses_types(const struct sql_plan *plan, const struct sql_engine *engine)
{
    bool is_mixed = engine->has_mixed_types, has_codes = engine->has_mixed_codes;
    const char *words;

    array_each (const struct sql_input, input, plan->inputs, plan->input_count) {
        is_mixed |= input->counts[COUNT_MIXED] > 0;
        has_codes |= input->counts[COUNT_CODES] > 0;
    }
    words = is_mixed ? "= < is case nullif using natural union except intersect" : "";
    return (is_mixed || has_codes) &&
           (text_compares(&plan->bound, words) || text_compares(&plan->bound_reduce, words));
}

/* Returns whether a token is a whole operand of an equality or of IN. */
static bool token_is_equated(const struct sql_token *token)
{
    return !sql_token_is(token + 1, "-") &&
           (sql_token_is(token - 1, "= is not") ||
            (sql_token_is(token - 1, ">") && sql_token_is(token - 2, "<")) ||
            (!sql_token_is(token - 1, ">") && sql_token_is(token + 1, "= ! < is")) ||
            (token->open && sql_token_is(token->open - 1, "in")));
}

/* Returns whether the statement compares or groups JSON that its functions have extracted in two
 * spellings. */
static bool plan_extracts_two_spellings(const struct sql_plan *plan,
                                        const struct sql_engine *engine)
{
    uint32_t seen = engine->escapes | engine->latest_escapes;
    const struct sql_text *text = &plan->bound;

    array_each (const struct sql_input, input, plan->inputs, plan->input_count)
        seen |= input->escapes;
    for (const struct sql_token *token = text->first; token < text->end; token++)
        if (token->kind == TOKEN_STRING && sql_token_is_json(token) && token_is_equated(token) &&
            sql_escapes_differ(seen, sql_escapes_seen(token->name)))
            return true;
    return text_has_two_spellings(text, seen, USE_CHARACTERS) ||
           text_has_two_spellings(&plan->bound_reduce, seen, USE_CHARACTERS);
}

bool sql_column_hides_field(const struct sql_plan *plan, const struct sql_column *column)
{
    char field[16];

    (void)snprintf(field, sizeof(field), "$.%s", column->name);
    return column->is_needed && (column->seen & SEEN_FIELD) && plan_mentions(plan, column->name) &&
           !plan_mentions(plan, field);
}

/* Fails if `size`, `modified` or `expires` may mean a field. It does not if it is only returned
 * together with the whole value, as in an export. */
static bool table_check_hidden(const struct sql_plan *plan, const struct sql_table *table,
                               struct sql_error *error)
{
    for (unsigned i = SQL_MODIFIED; i <= SQL_EXPIRES; i++) {
        const char *name = table->columns[i].name;

        if (sql_column_hides_field(plan, &table->columns[i]) &&
            (table->columns[i].uses != USE_RETURNED ||
             !(table->columns[SQL_VALUE].uses & USE_RETURNED)))
            return sql_fail(
                error, STATUS_BAD,
                "%s.%s is both a built-in column and a field: write \"$.%s\" for the "
                "field; in a statement that has \"$.%s\" too, %s is the built-in column",
                table->name, name, name, name, name);
    }
    return true;
}

bool sql_check_result(const struct sql_plan *plan, const struct sql_engine *engine)
{
    const char *fault = NULL;

    array_each (const struct sql_input, input, plan->inputs, plan->input_count)
        if (!table_check_hidden(plan, &input->table, engine->error) ||
            !table_check(plan, engine, &input->table, input) ||
            (plan->is_map_reduce && !table_check(plan, engine, &input->output, input)))
            return false;
    if (plan_pairs_other_fields(plan))
        fault = "SELECT * gives these namespaces different columns, or another order, and a "
                "compound statement pairs them by position; name the columns";
    else if (plan->input_count > 0 && sql_usage_misses_key_alias(&plan->given))
        fault =
            "GROUP BY key would use the built-in column and not the alias: choose another alias";
    else if (plan_extracts_two_spellings(plan, engine))
        fault = "the statement extracts " TWO_SPELLINGS;
    else if (plan_confuses_types(plan, engine))
        fault = "the statement compares a number with text such as '25', which equals no number; "
                "append + 0 to the text to compare numbers, or || '' to the number to compare text";
    return !fault || sql_fail(engine->error, STATUS_BAD, "%s", fault);
}
