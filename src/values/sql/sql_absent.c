/* sql_absent.c: declares columns for names that no document has. That is allowed in an empty
 * namespace, and if the statement expects the field to be missing, as in `deleted_at IS NULL`. Any
 * other such name is probably misspelled, and stays an error. */
#include "sql_private.h"

/* Returns whether a token is in an argument of coalesce or ifnull other than the last. */
static bool absent_has_default(const struct sql_token *token)
{
    for (const struct sql_token *open = token->open; open && !sql_token_is(open + 1, "select with");
         open = open->open) {
        if (!sql_token_is(open - 1, "coalesce ifnull"))
            continue;
        for (const struct sql_token *next = token; next->depth > open->depth; next++)
            if (next->open == open && sql_token_is(next, ","))
                return true;
    }
    return false;
}

static bool absent_is_tested(const struct sql_token *name)
{
    const struct sql_token *before = name - (sql_token_is(name - 1, ".") ? 3 : 1);
    const struct sql_token *after = name + 1;

    while (sql_token_is(after, "-") && sql_token_is(after + 1, ">")) {
        after += 2 + sql_token_is(after + 2, ">");
        after += after->kind != TOKEN_END;
    }
    before -= sql_token_is(before, "distinct");
    if (sql_token_is(before, "(") && sql_token_is(before - 1, "count typeof") &&
        sql_token_is(after, ")"))
        return true;
    for (; sql_token_is(before, "(") && sql_token_is(after, ")"); after++)
        before -= 1 + (before[-1].kind == TOKEN_WORD && sql_token_is(before - 2, "("));
    return sql_token_is(after, "is isnull notnull") ||
           (sql_token_is(after, "not") && sql_token_is(after + 1, "null"));
}

static bool absent_is_expected(const struct sql_text *text, struct slice name)
{
    for (const struct sql_token *token = text->first;
         (token = sql_tokens_name(token, text->end, name)); token++)
        if (sql_token_may_be_column(token) &&
            (absent_is_tested(token) || absent_has_default(token)))
            return true;
    return false;
}

/* Declares columns, and keeps them if the statement then no longer fails with the same error. */
static bool absent_try(struct sql_plan *plan, struct sql_engine *engine,
                       struct sql_column **columns, uint32_t count)
{
    char *error = sqlite3_mprintf("%s", sqlite3_errmsg(engine->db));
    int offset = sqlite3_error_offset(engine->db);
    sqlite3_stmt *statement = NULL;
    bool is_progress;

    for (uint32_t i = 0; i < count; i++)
        columns[i]->state = COLUMN_KNOWN;
    is_progress = sql_plan_prepare(plan, engine, &statement) == SQLITE_OK || !error ||
                  offset != sqlite3_error_offset(engine->db) ||
                  strcmp(error, sqlite3_errmsg(engine->db)) != 0;
    for (uint32_t i = 0; i < count; i++) {
        columns[i]->state = is_progress ? COLUMN_KNOWN : COLUMN_WATCHED;
        columns[i]->is_absent = is_progress;
    }
    (void)sqlite3_finalize(statement);
    sqlite3_free(error);
    return is_progress;
}

bool sql_absent_declare(struct sql_plan *plan, struct sql_engine *engine, struct slice name)
{
    bool is_expected = absent_is_expected(&plan->given, name);
    struct sql_column *columns[SQL_TABLES_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < 2 * plan->input_count; i++) { /* the empty namespaces first */
        const struct sql_input *input = &plan->inputs[i % plan->input_count];
        struct sql_column *column = sql_column_find(&input->table, name);

        if (column && !sql_is_declared(column) && !column->is_absent &&
            (i < plan->input_count ? input->is_empty : !input->is_empty && is_expected))
            columns[count++] = column;
    }
    for (uint32_t i = 0; i < count; i++)
        if (absent_try(plan, engine, &columns[i], 1))
            return true;
    return count > 1 && absent_try(plan, engine, columns, count); /* for USING */
}

bool sql_absent_withdraw(struct sql_plan *plan, struct slice name)
{
    for (uint32_t i = 0; i < plan->input_count; i++) {
        struct sql_column *column = sql_column_find(&plan->inputs[i].table, name);

        if (column && column->is_absent && sql_is_declared(column)) {
            column->state = COLUMN_WATCHED;
            return true;
        }
    }
    return false;
}
