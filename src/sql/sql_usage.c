/* sql_usage.c: how a statement uses its names, judged by the tokens next to them.
 *
 * In SQLite, text never equals a number and is greater than every number. Documents have no
 * declared types, so this decides how a string in a hash is read, and which results get a warning.
 */
#include "sql_private.h"

#define ARITHMETIC "+ - * / % | &"
#define TEXT_NAMES "key substr substring replace printf format trim ltrim rtrim lower upper"
#define TAKES_TEXT "substr substring replace trim ltrim rtrim lower upper length instr split"
#define TAKES_NUMBERS                                                                              \
    "sum total avg variance variance_pop stddev stddev_pop median percentile abs round"
#define RETURNS_NUMBER TAKES_NUMBERS " unixepoch julianday length count"

/* Returns whether a token is next to an operator of two symbols, such as || or the start of ->>. */
static bool usage_touches(const struct sql_token *token, const char *first, const char *second)
{
    return (sql_token_is(token + 1, first) && sql_token_is(token + 2, second)) ||
           (sql_token_is(token - 1, second) && sql_token_is(token - 2, first));
}

static bool usage_casts_to_text(const struct sql_token *cast)
{
    const struct sql_token *token = cast + 2;

    if (!sql_token_is(cast, "cast") || !sql_token_is(cast + 1, "("))
        return false;
    while (token->kind != TOKEN_END &&
           !(sql_token_is(token, "as") && token->depth == cast->depth + 1))
        token++;
    return token->kind != TOKEN_END && sql_token_is(token + 1, "text varchar char");
}

/* Returns the use of a name that is compared with the operand that begins or ends at `other`. */
static unsigned usage_operand(const struct sql_token *other, bool is_equality)
{
    if (usage_touches(other, "- >", ">"))
        return USE_EXPRESSION | USE_NEAR_TEXT;
    if (usage_touches(other, "|", "|") || usage_casts_to_text(other))
        return is_equality ? USE_EQUALS_TEXT : USE_RANGE_OF_TEXT;
    if (sql_token_is(other, RETURNS_NUMBER) && sql_token_is(other + 1, "("))
        return USE_EXPRESSION | (is_equality ? USE_NUMBER : USE_NUMBER | USE_ORDER);
    if (other->kind == TOKEN_STRING &&
        (sql_name_equal(other->name, "true") || sql_name_equal(other->name, "false")))
        return USE_WORDS | USE_QUOTED_BOOLEAN;
    if (other->kind == TOKEN_NUMBER || sql_token_is(other, "true false"))
        return is_equality ? USE_NUMBER : USE_NUMBER | USE_ORDER;
    if (other->kind == TOKEN_STRING && !jsonscan_is_decimal(other->name))
        return USE_WORDS;
    if (other->kind == TOKEN_STRING || sql_token_is(other, TEXT_NAMES))
        return is_equality ? USE_EQUALS_TEXT : USE_RANGE_OF_TEXT;
    return sql_token_is(other, "null") ? USE_WORDS : USE_EXPRESSION;
}

/* Recognizes an operand with a Unix time as text, or with the T of RFC 3339. */
static unsigned usage_time(const struct sql_token *other)
{
    struct slice text = other->name;
    bool is_other = other->kind == TOKEN_STRING && ((text.size > 10 && text.data[10] == 'T') ||
                                                    (text.size > 4 && jsonscan_is_decimal(text)));

    if (sql_token_is(other, "strftime"))
        is_other = slice_equal(other[2].name, slice_text("%s")) ||
                   slice_has_prefix(other[2].name, slice_text("%Y-%m-%dT"));
    return is_other ? USE_OTHER_TIME : 0;
}

/* Returns the implicit conversion of the operand that is between two tokens. */
static unsigned usage_conversion(const struct sql_token *before, const struct sql_token *after)
{
    if (sql_token_is(after, "( .") || (sql_token_is(after, "-") && sql_token_is(after + 1, ">")))
        return 0;
    if (sql_token_is(after + sql_token_is(after, "not"), "like glob") ||
        (sql_token_is(before, "|") && sql_token_is(before - 1, "|")) ||
        (sql_token_is(after, "|") && sql_token_is(after + 1, "|")))
        return USE_CHARACTERS;
    if ((sql_token_is(before, ARITHMETIC) && !sql_token_is_star(before)) ||
        sql_token_is(after, ARITHMETIC))
        return USE_ARITHMETIC;
    if ((sql_token_is(before, "where or not") ||
         (sql_token_is(before, "and") && !sql_token_is(before - 2, "between"))) &&
        (after->kind == TOKEN_END || sql_token_is(after, "and or ) group order limit")) &&
        !sql_token_is(before - 1, "is"))
        return USE_ARITHMETIC; /* a condition is true if it is a number other than 0 */
    if (!sql_token_is(before, "( distinct then else") || !sql_token_is(after, ") , when else end"))
        return 0;
    for (uint32_t depth = after[-1].depth; depth > 0 && before->depth >= depth;)
        before--; /* to the parenthesis of the enclosing call */
    while (sql_token_is(before, "(") && sql_token_is(before - 1, "coalesce ifnull"))
        before -= 2;
    if (!sql_token_is(before, "("))
        return 0;
    return sql_token_is(before - 1, TAKES_NUMBERS) ? USE_ARITHMETIC
           : sql_token_is(before - 1, TAKES_TEXT)  ? USE_CHARACTERS
                                                   : 0;
}

/* Examines the comparison that follows a name if `step` is 1, or precedes it if `step` is -1. */
static unsigned usage_comparison(const struct sql_token *token, int step)
{
    const char *operators = step > 0 ? "= < > ! is not in between like glob when" : "= < > !";
    const struct sql_token *first = token;
    unsigned less = 0, greater = 0, uses = 0;

    for (; sql_token_is(token, operators); token += step) {
        less += sql_token_is(token, "< between");
        greater += sql_token_is(token, ">");
    }
    if (token == first || less > 1 || greater > 1 || (step < 0 && sql_token_is(token, "-")) ||
        (sql_token_is(first, "when") && !sql_token_is(first - 2, "case .")))
        return 0; /* no operator, a shift, an arrow, or the end of a THEN */
    if (step < 0) {
        if (sql_token_is(token, ")")) /* go to the name of the function */
            for (token--; token->depth > first->depth || sql_token_is(token, "(");)
                token--;
        return usage_operand(token, less == greater) | usage_time(token);
    }
    if (sql_token_is(token - 1, "like glob"))
        return USE_WORDS;
    do {
        token += sql_token_is(token, "( ,");
        token += sql_token_is(token, "- select");
        if (token->kind != TOKEN_END && sql_token_is(token + 1, "."))
            token += 2;
        uses |= usage_operand(token, less == greater) | usage_time(token);
    } while (token->kind != TOKEN_END && token->depth > first->depth && sql_token_is(++token, ","));
    return uses;
}

/* Returns the uses that a column may have through an alias, a function or a subquery. */
static unsigned usage_indirect(const struct sql_text *text, bool *has_column_number)
{
    bool is_in_order = false;
    unsigned uses = 0;

    for (const struct sql_token *token = text->first; token < text->end; token++) {
        is_in_order =
            sql_token_is(token, "order") || (is_in_order && !sql_token_is(token, "limit"));
        *has_column_number |= is_in_order && token->kind == TOKEN_NUMBER;
        if (is_in_order || sql_token_is(token, "< between min max") ||
            (sql_token_is(token, ">") && !sql_token_is(token - 1, "- >")))
            uses |= USE_ORDER;
        if (token->kind == TOKEN_STRING && jsonscan_is_decimal(token->name))
            uses |= USE_NEAR_TEXT;
    }
    return uses;
}

/* Passes uses on to the columns behind an alias, and `sorted` to those behind a star. */
static void usage_of_results(const struct sql_text *text, struct sql_table *table, unsigned sorted)
{
    for (const struct sql_token *token = text->first; token < text->end; token++) {
        struct sql_column *column, *alias;

        for (uint32_t i = SQL_BUILT_IN; sql_token_is_star(token) && i < table->count; i++)
            table->columns[i].uses |= (uint16_t)sorted;
        if (sql_token_is(token, "as") && sql_token_is(token - 2, "select distinct , .") &&
            (column = sql_column_find(table, token[-1].name)) &&
            (alias = sql_column_find(table, token[1].name)))
            column->uses |= alias->uses & (USE_ARITHMETIC | USE_CHARACTERS);
    }
}

static void usage_of_names(const struct sql_text *text, struct sql_table *table)
{
    bool has_column_number = false;
    unsigned indirect = usage_indirect(text, &has_column_number);
    const struct sql_token *clause = text->first;
    bool compares_selects = sql_tokens_find(text->first, text->end, "except intersect");

    for (uint32_t i = 0; i < table->count; i++)
        table->columns[i].uses = 0;
    for (const struct sql_token *token = text->first; token < text->end; token++) {
        const struct sql_token *before = token - (sql_token_is(token - 1, ".") ? 3 : 1);
        struct sql_column *column;
        unsigned uses;

        if (sql_token_is(token, "select from where group having order"))
            clause = token;
        if (!sql_token_is_name(token) || !(column = sql_column_find(table, token->name)))
            continue;
        /* As a whole term of ORDER BY, an alias takes precedence over a column. */
        if (column->state == COLUMN_WATCHED && sql_token_is(clause, "where group having order") &&
            !(sql_token_is(clause, "order") && sql_token_is(before, "by ,") &&
              (token + 1 == text->end || sql_token_is(token + 1, ", asc desc limit"))))
            column->uses |= USE_AS_ALIAS;
        column->uses |= (uint16_t)usage_conversion(before, token + 1);
        if (sql_token_is(before, ARITHMETIC " as") || sql_token_is(token + 1, ARITHMETIC " ( .") ||
            (sql_token_is(before, "(") && sql_token_is(before - 1, "cast count sum total avg")))
            continue;
        uses = usage_comparison(token + 1, 1) | usage_comparison(before, -1);
        if (sql_token_is(before - 1, "using") ||
            (sql_token_is(before, "select") && sql_token_is(before - 2, "in")) ||
            (compares_selects && sql_token_is(before, "select distinct") &&
             sql_token_is(token + 1, "from")))
            uses |= USE_EXPRESSION;
        /* A plain result column or group is not compared. Keys are often sorted on purpose. */
        if ((uses & ~(unsigned)USE_EXPRESSION) == 0 && !sql_token_is(clause, "group") &&
            !column->is_key &&
            (has_column_number || token->depth > 0 || !sql_token_is(clause, "select") ||
             !sql_token_is(token + 1, ", from")))
            uses |= indirect;
        column->uses |= (uint16_t)uses;
    }
    usage_of_results(text, table, has_column_number ? indirect : 0);
}

static void usage_of_list(const struct sql_token *open, struct sql_table *table)
{
    const struct sql_token *name = open - (sql_token_is(open - 2, "not") ? 3 : 2);
    struct slice list = sql_list_at(open);
    struct sql_column *column =
        list.size > 0 && sql_token_is_name(name) ? sql_column_find(table, name->name) : NULL;
    struct jsonscan scan;

    if (column && jsonscan_open(&scan, list, '['))
        while (jsonscan_next(&scan))
            column->uses |= strchr("-0123456789", scan.value.data[0]) ? USE_NUMBER_LIST : 0;
}

bool sql_usage_find(const struct sql_text *text, struct sql_table *table)
{
    struct sql_text expanded;
    bool is_ok = sql_text_expand(&expanded, text->first, text->end);

    if (is_ok)
        usage_of_names(&expanded, table);
    sql_text_close(&expanded);
    for (const struct sql_token *token = text->first; token < text->end; token++)
        usage_of_list(token, table);
    return is_ok;
}

enum sql_alias_use sql_usage_of_alias(const struct sql_text *text, const char *name)
{
    enum sql_alias_use use = ALIAS_UNUSED;
    bool is_alias = false, is_in_clause = false;

    for (const struct sql_token *token = text->first; token < text->end; token++) {
        if (sql_token_is(token, "select from where group having order over"))
            is_in_clause = sql_token_is(token, "where group having over") ||
                           (sql_token_is(token, "order") && token->depth > 0);
        if (!sql_token_is_name(token) || !sql_name_equal(token->name, name))
            continue;
        if (is_alias && is_in_clause && !sql_token_is(token - 1, "."))
            return ALIAS_IN_CLAUSE;
        use = is_alias ? ALIAS_SELECTED : use;
        is_alias |= sql_token_is(token - 1, "as ) end");
    }
    return use;
}

/* Examines one SELECT without its subqueries. */
static bool usage_select_misses_alias(const struct sql_token *select,
                                      const struct sql_column *column)
{
    const struct sql_token *clause = select, *end;
    bool has_aggregate = false, is_alias = false;

    for (const struct sql_token *token = select + 1;
         token->kind != TOKEN_END && token->depth >= select->depth; token++) {
        bool is_top = token->depth == select->depth;

        if (sql_token_is(token, "select")) {
            for (uint32_t depth = token->depth;
                 token[1].kind != TOKEN_END && token[1].depth >= depth;)
                token++;
        } else if ((end = sql_aggregate_end(token))) {
            /* A name that is no field may be a column of a subquery, as in sum(n) AS n. */
            has_aggregate |=
                column->is_needed || sql_tokens_name(token + 1, end, slice_text(column->name));
            token = end - 1;
        } else if (is_top && sql_token_is(token, ",")) {
            has_aggregate = false;
        } else if (is_top && sql_token_is(token, "from where group having window order") &&
                   !sql_token_is(token - 1, "distinct")) {
            clause = token;
        } else if (sql_token_is_name(token) && sql_name_equal(token->name, column->name) &&
                   !sql_token_is(token - 1, ".") && !sql_token_is(token + 1, "( .")) {
            bool is_term = is_top && sql_token_is(token - 1, "by ,") &&
                           (token[1].kind == TOKEN_END ||
                            sql_token_is(token + 1, ", ) asc desc nulls collate limit"));

            if (is_alias && !is_term && !sql_token_is(clause, "from where group"))
                return true;
            is_alias |= clause == select && has_aggregate && is_top &&
                        sql_token_is(token + 1, ", from") &&
                        (token[-1].kind != TOKEN_SYMBOL || sql_token_is(token - 1, ")"));
        }
    }
    return false;
}

bool sql_usage_misses_key_alias(const struct sql_text *text)
{
    bool is_alias = false, is_in_group = false;

    for (const struct sql_token *token = text->first; token < text->end; token++) {
        if (sql_token_is(token, "select group having order limit"))
            is_in_group = sql_token_is(token, "group");
        is_alias &= !sql_token_is(token, "select");
        if (!sql_token_is_name(token) || !sql_name_equal(token->name, "key"))
            continue;
        if (is_alias && is_in_group && sql_token_is(token - 1, "by ,") &&
            !sql_token_is(token + 1, "( ."))
            return true;
        is_alias |= sql_token_is(token - 1, "as") && !sql_name_equal(token[-2].name, "key");
    }
    return false;
}

bool sql_usage_misses_alias(const struct sql_text *text, const struct sql_column *column)
{
    struct slice name = slice_text(column->name);
    const struct sql_token *first = sql_tokens_name(text->first, text->end, name);

    if (!first || !sql_tokens_name(first + 1, text->end, name))
        return false;
    for (const struct sql_token *token = text->first; token < text->end; token++)
        if (sql_token_is(token, "select") && usage_select_misses_alias(token, column))
            return true;
    return false;
}
