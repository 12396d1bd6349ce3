/* sql_alias.c: finds the aliases that have the name of a column. SQLite prefers the column in most
 * clauses, but the author of a statement may not know that it exists. */
#include "sql_private.h"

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

static bool subquery_mentions(const struct sql_token *select, const char *table, const char *name)
{
    bool is_mentioned = false, has_table = false;

    for (const struct sql_token *token = select + 1;
         token->kind != TOKEN_END && token->depth >= select->depth; token++) {
        bool is_top = token->depth == select->depth;

        if (is_top && sql_token_is(token, "select"))
            break;
        if (sql_token_is(token, "select")) {
            for (uint32_t depth = token->depth;
                 token[1].kind != TOKEN_END && token[1].depth >= depth;)
                token++;
        } else if (is_top && token->is_in_from && sql_token_is(token, ", join")) {
            return false;
        } else if (sql_token_is_from(token - 1)) {
            has_table = sql_name_equal(token->name, table);
        } else if (sql_name_equal(token->name, name) && !sql_token_is(token - 1, ".")) {
            if (sql_token_defines_name(token))
                return false;
            is_mentioned |= sql_token_may_be_column(token);
        }
    }
    return is_mentioned && has_table;
}

bool sql_subquery_mentions(const struct sql_text *text, const char *table, const char *name)
{
    for (const struct sql_token *token = text->first; token < text->end; token++)
        if (token->open && sql_token_is(token, "select") && subquery_mentions(token, table, name))
            return true;
    return false;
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
