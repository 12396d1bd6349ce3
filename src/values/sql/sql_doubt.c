/* sql_doubt.c: finds the namespaces whose unknown fields could change what a statement means.
 *
 * A name that a table lacks can still be valid: as an alias, or as a column of another table or of
 * an enclosing query. If a document has a field of that name after all, SQLite must use that field
 * instead. So the statement is prepared once more, on tables that also have a column for each of
 * its other names. A name that SQLite then takes for such a column is in doubt until all documents
 * have been checked for it. If there is none, no field can change the plan. */
#include "sql_private.h"

/* The extra columns have the state COLUMN_ASSUMED here, and COLUMN_WATCHED once in doubt. */
struct probe {
    struct sql_table tables[SQL_TABLES_MAX];
    uint32_t count, extras;
    struct buffer scans;
};

static bool probe_lacks(const struct sql_input *input, struct slice name)
{
    const struct sql_column *column = sql_column_find(&input->table, name);

    return !input->is_empty && (!column || (column >= &input->table.columns[SQL_BUILT_IN] &&
                                            !sql_is_declared(column) && !input->is_complete));
}

/* The extra columns come first, because SQLite reports the use of only 63 columns exactly. */
static bool probe_add_table(struct probe *probe, const struct sql_text *text,
                            const struct sql_input *input)
{
    struct sql_table *table = &probe->tables[probe->count++];
    struct sql_column *copy;

    memcpy(table->name, input->table.name, sizeof(table->name));
    table->scans = &probe->scans;
    for (const struct sql_token *token = text->first; token < text->end; token++) {
        if (!sql_token_may_be_column(token) || !probe_lacks(input, token->name) ||
            sql_column_find(table, token->name))
            continue;
        if (!(copy = sql_column_add(table, token->name, COLUMN_ASSUMED)))
            return false;
        copy->is_hidden = true;
        probe->extras++;
    }
    for (uint32_t i = 0; table->count > 0 && i < input->table.count; i++) {
        const struct sql_column *column = &input->table.columns[i];

        if (!sql_is_declared(column))
            continue;
        if (!(copy = sql_column_add(table, slice_text(column->name), COLUMN_KNOWN)))
            return false;
        copy->is_hidden = column->is_hidden;
    }
    return true;
}

/* Puts a name in doubt in all tables, because the field of an inner query hides those of outer
 * ones. Returns whether that is new. */
static bool probe_doubt(struct probe *probe, struct slice name)
{
    bool is_new = false;

    for (uint32_t t = 0; t < probe->count; t++) {
        struct sql_column *column = sql_column_find(&probe->tables[t], name);

        if (column && column->state == COLUMN_ASSUMED) {
            column->state = COLUMN_WATCHED;
            is_new = true;
        }
    }
    return is_new;
}

/* Marks the columns that the statement uses as needed. Returns false if that cannot be known. */
static bool probe_prepare(struct probe *probe, struct sql_plan *plan, struct sql_engine *engine)
{
    const struct sql_token *ambiguous;
    sqlite3_stmt *statement = NULL;
    int code;

    engine->observed = probe->tables;
    engine->observed_count = probe->count;
    do {
        code = SQLITE_OK;
        for (uint32_t t = 0; code == SQLITE_OK && t < probe->count; t++)
            code = sql_table_attach(engine, probe->tables[t].count > 0 ? &probe->tables[t]
                                                                       : &plan->inputs[t].table);
        if (code == SQLITE_OK)
            code = sqlite3_prepare_v2(engine->db, plan->given.text, -1, &statement, NULL);
        ambiguous = code ? sql_ambiguous_column(&plan->given, sqlite3_errmsg(engine->db)) : NULL;
    } while (ambiguous && probe_doubt(probe, ambiguous->name));
    (void)sqlite3_finalize(statement);
    engine->observed_count = 0;
    for (uint32_t t = 0; t < probe->count; t++)
        sql_table_detach(engine, &probe->tables[t]);
    return code == SQLITE_OK;
}

/* Returns whether a subquery passes on all fields with *, which omits the hidden extra columns. */
static bool text_has_inner_star(const struct sql_text *text)
{
    for (const struct sql_token *token = text->first; token < text->end; token++)
        if (token->open && sql_token_is_star(token) && !sql_token_is(token->open - 1, "exists"))
            return true;
    return false;
}

/* Has the maps of an input watch for the names that are in doubt. */
static bool probe_report(const struct sql_table *table, struct sql_input *input)
{
    for (uint32_t i = 0; i < table->count; i++) {
        struct slice name = slice_text(table->columns[i].name);

        if (table->columns[i].state != COLUMN_WATCHED)
            continue;
        input->is_in_doubt = true;
        if (sql_column_find(&input->table, name))
            continue;
        input->is_complete = false;
        if (!sql_column_add(&input->table, name, COLUMN_WATCHED))
            return false;
    }
    return true;
}

bool sql_doubt_find(struct sql_plan *plan, struct sql_engine *engine)
{
    struct probe probe = {.scans.max = SQL_VALUE_MAX};
    bool is_ok = true, is_exact;

    for (uint32_t t = 0; is_ok && t < plan->input_count; t++)
        is_ok = probe_add_table(&probe, &plan->given, &plan->inputs[t]);
    is_exact = is_ok && probe.extras > 0 && !text_has_inner_star(&plan->given) &&
               probe_prepare(&probe, plan, engine);
    for (const struct sql_table *table = probe.tables; table < probe.tables + probe.count; table++)
        for (uint32_t i = 0; i < table->count; i++)
            if (table->columns[i].state == COLUMN_ASSUMED &&
                (!is_exact || table->columns[i].is_needed))
                (void)probe_doubt(&probe, slice_text(table->columns[i].name));
    for (uint32_t t = 0; t < probe.count; t++) {
        plan->inputs[t].is_in_doubt = false;
        is_ok = is_ok && probe_report(&probe.tables[t], &plan->inputs[t]);
        sql_table_close(&probe.tables[t]);
    }
    buffer_close(&probe.scans);
    return is_ok;
}
