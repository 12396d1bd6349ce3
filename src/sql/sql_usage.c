/* sql_usage.c: how a statement uses its names, judged by the tokens next to them.
 *
 * In SQLite, text never equals a number and is greater than every number. Documents have no
 * declared types, so this decides how a string in a hash is read, and which results get a warning.
 */
#include "sql_private.h"

#define ARITHMETIC "+ - * / % | &"

/* Returns the use of a name that is compared with the operand at `other`. */
static unsigned usage_operand(const struct sql_token *other, bool is_equality)
{
    bool is_text = sql_token_is(other, "key substr substring replace printf format trim") ||
                   (other->kind == TOKEN_STRING && jsonscan_is_decimal(other->name));

    if (other->kind == TOKEN_NUMBER)
        return USE_NUMBER;
    return is_text ? USE_TEXT | (is_equality ? USE_EQUALS_TEXT : 0) : 0;
}

/* Examines the comparison that follows a name if `step` is 1, or precedes it if `step` is -1. */
static unsigned usage_comparison(const struct sql_token *token, int step)
{
    const struct sql_token *first = token;
    unsigned less = 0, greater = 0, uses = 0;

    for (; sql_token_is(token, step > 0 ? "= < > ! is not in between" : "= < > !"); token += step) {
        less += sql_token_is(token, "< between");
        greater += sql_token_is(token, ">");
    }
    if (token == first || less > 1 || greater > 1 || (step < 0 && sql_token_is(token, "-")))
        return 0; /* no operator, a shift, or an arrow */
    if (step < 0)
        return usage_operand(token, less == greater);
    do {
        token += sql_token_is(token, "( ,");
        token += sql_token_is(token, "-");
        if (token->kind != TOKEN_END && sql_token_is(token + 1, "."))
            token += 2;
        uses |= usage_operand(token, less == greater);
    } while (token->kind != TOKEN_END && token->depth > first->depth && sql_token_is(++token, ","));
    return uses;
}

static unsigned usage_at(const struct sql_token *name, bool is_in_order)
{
    const struct sql_token *before = name - (sql_token_is(name - 1, ".") ? 3 : 1);
    bool is_sorted = is_in_order && sql_token_is(before, "by ,");

    if (sql_token_is(before, ARITHMETIC) || sql_token_is(name + 1, ARITHMETIC " ( ."))
        return 0;
    is_sorted |= sql_token_is(before, "(") && sql_token_is(before - 1, "min max");
    return usage_comparison(name + 1, 1) | usage_comparison(before, -1) |
           (is_sorted ? USE_SORTED : 0);
}

void sql_usage_find(const struct sql_text *text, struct sql_table *table)
{
    const struct sql_token *order = NULL;

    for (const struct sql_token *token = text->first; token < text->end; token++) {
        unsigned uses =
            sql_token_is_name(token) ? usage_at(token, order && order->depth == token->depth) : 0;
        struct sql_column *column = uses ? sql_column_find(table, token->name) : NULL;

        if (column)
            column->uses |= (uint8_t)uses;
        if (sql_token_is(token, "order select"))
            order = sql_token_is(token, "order") ? token : NULL;
    }
}

bool sql_usage_groups_by_alias(const struct sql_text *text, const char *name)
{
    bool is_alias = false, is_grouping = false;

    for (const struct sql_token *token = text->first; token < text->end; token++) {
        if (sql_token_is(token, "group having order select"))
            is_grouping = sql_token_is(token, "group having");
        if (!sql_token_is_name(token) || !sql_name_equal(token->name, name))
            continue;
        if (is_alias && is_grouping)
            return true;
        is_alias |= sql_token_is(token - 1, "as ) end");
    }
    return false;
}
