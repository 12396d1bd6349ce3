/* sql_plan.c: resolves the names in a statement, and chooses its map and reduce.
 *
 * Nothing is declared beforehand, so SQLite prepares the statement repeatedly, and each "no such
 * table" or "no such column" adds what was missing. With one namespace, an unknown name is assumed
 * to be a field. Otherwise, and for SELECT *, the fields of the namespaces must be listed first.
 * The maps report which names of the statement really occur, and sql_query.c plans again if that
 * differs from the plan. sql_doubt.c decides whether they must check all documents for that. */
#include <stdio.h>

#include "sql_private.h"
#include "token.h"

#define STAR_COLUMNS_MAX 500u

static const char *const BUILT_IN[SQL_BUILT_IN] = {"key",     "value",   "modified", "size",
                                                   "expires", "#fields", "#meta"};

/* --- namespaces */

static bool name_is_keyword(struct slice name)
{
    return sqlite3_keyword_check((const char *)name.data, (int)name.size);
}

/* Returns whether a token is probably a column or an alias. sql_doubt.c finds any other that
 * matters. */
static bool token_is_watched(const struct sql_token *token)
{
    if (token->kind == TOKEN_WORD && name_is_keyword(token->text))
        return sql_token_may_be_column(token) && !sql_token_is(token + 1, "by") &&
               (token[-1].kind == TOKEN_SYMBOL ||
                sql_token_is(token - 1, "select distinct where having on and or by case when then "
                                        "else between is"));
    return sql_token_is_name(token) && !sql_token_is(token + 1, "( .") &&
           !sql_token_is(token - 1, "as") && !sql_token_is_from(token - 1) &&
           (!sql_token_is(token, "true false") || sql_token_is(token - 1, "."));
}

static bool name_is_namespace(struct slice name)
{
    static const char CHARACTERS[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

    return name.size > 0 && name.size <= NS_SIZE_MAX && !memchr("._-", name.data[0], 3) &&
           strspn((const char *)name.data, CHARACTERS) == name.size;
}

/* Finds the keys of a namespace that the client's token allows. */
static bool plan_authorize(const struct sql_plan *plan, struct sql_input *input)
{
    struct slice ns = slice_text(input->table.name), scope = plan->scope;
    struct token token = {.prefix_size = (uint8_t)scope.size};

    if (scope.size > 0)
        memcpy(token.prefix, scope.data, scope.size);
    if (token_key_prefix(&token, ns).size > 0)
        input->prefix = slice_of(scope.data + ns.size + 1, scope.size - ns.size - 1);
    return token_covers(&token, ns, input->prefix);
}

static bool plan_fail_names(struct sql_error *error)
{
    return sql_fail(error, STATUS_TOO_LARGE, "a statement may have at most %u names",
                    SQL_COLUMNS_MAX - SQL_BUILT_IN);
}

/* Fails if the statement needs a built-in column that an alias has hidden, and a clause could mean
 * either of them. */
static bool plan_check_alias(const struct sql_plan *plan, struct slice name,
                             struct sql_error *error)
{
    for (unsigned i = SQL_VALUE; i < SQL_FIELDS; i++)
        if (sql_name_equal(name, BUILT_IN[i]) &&
            sql_usage_of_alias(&plan->given, BUILT_IN[i]) == ALIAS_IN_CLAUSE)
            return sql_fail(error, STATUS_BAD,
                            "%s is both a built-in column and an alias: choose another alias",
                            BUILT_IN[i]);
    return true;
}

static bool plan_add_input(struct sql_plan *plan, const char *name, struct sql_error *error)
{
    struct sql_input *input = &plan->inputs[plan->input_count];
    bool is_ok = true;

    if (!name_is_namespace(slice_text(name)))
        return sql_fail(error, STATUS_BAD, "no such namespace: %s", name);
    if (plan->input_count == SQL_TABLES_MAX)
        return sql_fail(error, STATUS_TOO_LARGE, "a query may read at most %u namespaces",
                        SQL_TABLES_MAX);
    plan->input_count++;
    (void)snprintf(input->table.name, sizeof(input->table.name), "%s", name);
    buffer_init(&input->keys, SQL_VALUE_MAX);
    buffer_init(&input->terms, SQL_VALUE_MAX);
    buffer_init(&input->cells, SIZE_MAX / 2);
    if (!plan_authorize(plan, input))
        return sql_fail(error, STATUS_PERMISSION,
                        "this token is limited to certain keys, and does not allow access to %s",
                        name);
    for (unsigned i = 0; is_ok && i < SQL_BUILT_IN; i++) {
        /* SQLite prefers a column to an alias, but the author may not know of a hidden column. */
        bool is_alias = i != SQL_KEY && !(i == SQL_VALUE && plan->has_star) &&
                        sql_usage_of_alias(&plan->given, BUILT_IN[i]) != ALIAS_UNUSED;

        /* The subquery would otherwise take the alias from its enclosing query. */
        if (is_alias && sql_subquery_mentions(&plan->given, name, BUILT_IN[i])) {
            if (!plan_check_alias(plan, slice_text(BUILT_IN[i]), error))
                return false;
            is_alias = false;
        }
        is_ok = sql_column_add(&input->table, slice_text(BUILT_IN[i]),
                               is_alias ? COLUMN_WATCHED : COLUMN_KNOWN);
        if (is_ok) {
            input->table.columns[i].is_key = i == SQL_KEY;
            input->table.columns[i].is_hidden = i != SQL_KEY;
        }
    }
    for (const struct sql_token *token = plan->given.first; is_ok && token < plan->given.end;
         token++) {
        if (sql_name_equal(token->name, name) && !slice_equal(token->name, slice_text(name)) &&
            sql_token_is_table(token))
            return sql_fail(error, STATUS_BAD, "the namespace %s appears in two spellings", name);
        if (token_is_watched(token) && !sql_column_find(&input->table, token->name))
            is_ok = sql_column_add(&input->table, token->name, COLUMN_WATCHED);
    }
    return is_ok || plan_fail_names(error);
}

bool sql_plan_check_reserved(const struct sql_text *text, struct sql_error *error)
{
    static const char *const RESERVED[] = {
        "json_each",          "json_tree",         "split", "sqlite_master", "sqlite_schema",
        "sqlite_temp_master", "sqlite_temp_schema"};

    for (size_t i = 0; i < sizeof(RESERVED) / sizeof(RESERVED[0]); i++) {
        bool is_table = false, is_defined = false;

        for (const struct sql_token *token = text->first; token < text->end; token++) {
            if (!sql_name_equal(token->name, RESERVED[i]))
                continue;
            is_table |= sql_token_is_table(token);
            is_defined |= sql_token_is(token - 1, "with recursive") ||
                          (sql_token_is(token + 1, "as") && sql_token_is(token + 2, "("));
        }
        if (is_table && !is_defined)
            return sql_fail(error, STATUS_BAD,
                            "no such table: %s is a reserved name, so SQL cannot read a namespace "
                            "that has it",
                            RESERVED[i]);
    }
    return true;
}

/* --- columns */

/* Declares or ignores a column. One that was not declared moves to the end, so that SELECT * has
 * the order of the documents. */
static void plan_learn_column(struct sql_plan *plan, struct sql_table *table, struct slice name,
                              bool is_shown)
{
    struct sql_column *column = sql_column_find(table, name), moved;

    if (column && column->state == COLUMN_KNOWN)
        return;
    if (!column && sql_tokens_name(plan->given.first, plan->given.end, name)) {
        (void)sql_column_add(table, name, COLUMN_KNOWN);
    } else if (!column && table->count < STAR_COLUMNS_MAX) {
        (void)sql_column_add(table, name, is_shown ? COLUMN_KNOWN : COLUMN_IGNORED);
    } else if (column && column->state != COLUMN_IGNORED) {
        moved = *column;
        moved.state = COLUMN_KNOWN;
        memmove(column, column + 1,
                (size_t)(table->columns + table->count - column - 1) * sizeof(*column));
        table->columns[table->count - 1] = moved;
    }
}

/* Returns whether a column of this name would replace the statement's literal TRUE or FALSE. */
static bool plan_has_literal(const struct sql_plan *plan, struct slice name)
{
    return (sql_name_equal(name, "true") || sql_name_equal(name, "false")) &&
           sql_tokens_name(plan->given.first, plan->given.end, name);
}

bool sql_plan_is_full(const struct sql_input *input)
{
    return input->table.count >= STAR_COLUMNS_MAX;
}

void sql_plan_learn(struct sql_plan *plan, struct sql_input *input, struct slice field)
{
    const struct sql_column *column = sql_column_find(&input->table, field);
    bool is_reserved =
        (column ? column < &input->table.columns[SQL_BUILT_IN] : plan_has_literal(plan, field)) ||
        slice_has_prefix(field, slice_text("$.")) || slice_has_prefix(field, slice_text("#"));
    char *path = sqlite3_mprintf("$.%.*s", (int)field.size, field.data);

    if (path && !memchr(field.data, 0, field.size)) {
        if (!is_reserved)
            plan_learn_column(plan, &input->table, field, plan->has_star);
        plan_learn_column(plan, &input->table, slice_text(path), plan->has_star && is_reserved);
    }
    sqlite3_free(path);
}

/* Declares an unknown name as a column if that is allowed. Otherwise it finds an input whose fields
 * are not known well enough to report an error. */
static bool plan_assume(struct sql_plan *plan, struct slice name, struct sql_input **wanted)
{
    array_each (struct sql_input, input, plan->inputs, plan->input_count) {
        struct sql_column *column = sql_column_find(&input->table, name);
        bool is_known;

        if (!column) { /* a keyword */
            column = sql_column_add(&input->table, name, COLUMN_WATCHED);
            input->is_complete = input->is_empty;
        }
        if (!column || sql_is_declared(column))
            continue;
        is_known = column < &input->table.columns[SQL_BUILT_IN];
        if (is_known || (plan->may_assume && plan->input_count == 1)) {
            column->state = is_known ? COLUMN_KNOWN : COLUMN_ASSUMED;
            *wanted = NULL;
            return true;
        }
        if (!input->is_sampled ? !*wanted || (*wanted)->is_sampled
                               : !input->is_complete && !*wanted)
            *wanted = input;
    }
    return false;
}

/* Returns whether a statement is one SELECT from one table, which has no other columns than its
 * own and the aliases. */
static bool plan_is_simple(const struct sql_text *text)
{
    const struct sql_token *from = sql_tokens_find(text->first, text->end, "from"), *token = from;

    if (!from || !sql_token_is(text->first, "select") ||
        sql_tokens_find(text->first + 1, text->end, "select") ||
        sql_tokens_find(from + 1, text->end, "from"))
        return false;
    while (token < text->end && !sql_token_is(token, "where group order limit"))
        token++;
    return !sql_tokens_find(from, token, ", ( join");
}

/* Assumes at once the names that SQLite would report as unknown one by one: those that appear only
 * where an expression begins, and so are not aliases. */
static void plan_assume_operands(const struct sql_text *text, struct sql_table *table)
{
    for (uint32_t i = SQL_BUILT_IN; i < table->count; i++)
        if (!name_is_keyword(slice_text(table->columns[i].name)))
            table->columns[i].state = COLUMN_ASSUMED;
    for (const struct sql_token *token = text->first; token < text->end; token++) {
        struct sql_column *column = sql_column_find(table, token->name);

        if (column && column->state == COLUMN_ASSUMED &&
            (token[1].kind == TOKEN_STRING || /* the x of a blob */
             !sql_token_is(token - 1, "select distinct where and or by , ( = < > + - /")))
            column->state = COLUMN_WATCHED;
    }
}

/* --- preparing */

int sql_plan_prepare(struct sql_plan *plan, struct sql_engine *engine, sqlite3_stmt **statement)
{
    int code = SQLITE_OK;

    for (uint32_t i = 0; code == SQLITE_OK && i < plan->input_count; i++)
        code = sql_table_attach(engine, &plan->inputs[i].table);
    return code ? code : sqlite3_prepare_v2(engine->db, plan->given.text, -1, statement, NULL);
}

static bool plan_has_input(const struct sql_plan *plan, const char *name)
{
    for (uint32_t i = 0; i < plan->input_count; i++)
        if (strcasecmp(plan->inputs[i].table.name, name) == 0)
            return true;
    return false;
}

/* Returns whether an error may arise because SQLite has taken an undeclared field for something
 * else of that name: an alias, or the columns of other tables. */
static bool error_may_be_of_binding(const char *message)
{
    static const char *const PARTS[] = {"ambiguous",     "aggregate", "misuse of",
                                        "ORDER BY term", "ON clause", "row value"};

    for (size_t i = 0; i < SQL_COUNT(PARTS); i++)
        if (strstr(message, PARTS[i]))
            return true;
    return false;
}

/* Returns an input without a sample, or else one that may have unknown fields, or else NULL. */
static struct sql_input *plan_least_known(struct sql_plan *plan)
{
    struct sql_input *found = NULL;

    for (struct sql_input *input = plan->inputs; input < plan->inputs + plan->input_count; input++)
        if (!input->is_complete && (!found || !input->is_sampled))
            found = input;
    return found;
}

/* Prepares the statement as it was given. Returns NULL if it fails or `wanted` is set. */
static sqlite3_stmt *plan_prepare(struct sql_plan *plan, struct sql_engine *engine,
                                  struct sql_input **wanted)
{
    static const char NO_TABLE[] = "no such table: ";
    const struct sql_token *unknown, *ambiguous;
    sqlite3_stmt *statement = NULL;

    while (sql_plan_prepare(plan, engine, &statement) != SQLITE_OK) {
        const char *message = sqlite3_errmsg(engine->db);

        if (engine->work->is_cancelled) {
            (void)sql_engine_fail(engine);
            return NULL;
        }
        if (strncmp(message, NO_TABLE, sizeof(NO_TABLE) - 1) == 0 &&
            !plan_has_input(plan, message + sizeof(NO_TABLE) - 1)) {
            if (!plan_add_input(plan, message + sizeof(NO_TABLE) - 1, engine->error))
                return NULL;
            if (plan->may_assume && plan->input_count == 1 && !plan->has_star &&
                plan_is_simple(&plan->given))
                plan_assume_operands(&plan->given, &plan->inputs->table);
            continue;
        }
        /* Any error may come from the columns that SELECT * lacks so far. */
        for (uint32_t i = 0; plan->has_star && i < plan->input_count; i++)
            *wanted = plan->inputs[i].is_sampled ? *wanted : &plan->inputs[i];
        if (!*wanted && error_may_be_of_binding(message))
            *wanted = plan_least_known(plan);
        ambiguous = sql_ambiguous_column(&plan->given, message);
        if (ambiguous && !*wanted && sql_absent_withdraw(plan, ambiguous->name))
            continue;
        unknown = *wanted ? NULL : sql_unknown_column(&plan->given, message);
        if (unknown && !plan_check_alias(plan, unknown->name, engine->error))
            return NULL;
        if (unknown && (plan_assume(plan, unknown->name, wanted) ||
                        (!*wanted && sql_absent_declare(plan, engine, unknown->name))))
            continue;
        if (!*wanted)
            (void)sql_fail_at(engine, plan, &plan->given);
        if (!*wanted && unknown)
            sql_suggest_column(engine->error, plan, unknown);
        return NULL;
    }
    for (uint32_t i = 0; plan->has_star && i < plan->input_count; i++)
        *wanted = plan->inputs[i].is_sampled ? *wanted : &plan->inputs[i];
    if (!statement)
        (void)sql_fail(engine->error, STATUS_BAD, "the statement is empty");
    if (!*wanted)
        return statement;
    (void)sqlite3_finalize(statement);
    return NULL;
}

static bool plan_name_columns(struct sql_plan *plan, sqlite3_stmt *statement, struct buffer *out)
{
    bool is_ok = true;

    out->size = 0;
    plan->column_count = (uint32_t)sqlite3_column_count(statement);
    for (int i = 0; is_ok && i < (int)plan->column_count; i++) {
        const char *name = sqlite3_column_name(statement, i);

        is_ok =
            name && buffer_append(out, i ? "," : "[", 1) && jsonscan_quote(out, slice_text(name));
    }
    return is_ok && buffer_append(out, "]", 1);
}

/* --- the general path: the maps only select rows and columns */

/* Makes the output of an input a table with the same name and columns. */
static bool plan_copy_table(struct sql_input *input)
{
    sql_table_close(&input->output);
    memcpy(input->output.name, input->table.name, sizeof(input->table.name));
    array_each (const struct sql_column, column, input->table.columns, input->table.count) {
        struct sql_column *copy =
            sql_column_add(&input->output, slice_text(column->name), column->state);

        if (!copy)
            return false;
        copy->is_key = column->is_key;
        copy->is_hidden = column->is_hidden;
        copy->is_needed = column->is_needed;
    }
    return true;
}

/* Appends the conditions of all scans of a table in a program of SQLite. A row that meets none of
 * them cannot affect the result. */
static void plan_put_conditions(sqlite3_str *out, sqlite3_stmt *program,
                                const struct sql_table *table, const struct buffer *scans)
{
    sqlite3_str *conditions = sqlite3_str_new(NULL);
    bool is_restricted = true;

    while (sqlite3_step(program) == SQLITE_ROW) {
        const char *code = (const char *)sqlite3_column_text(program, 1);
        const char *text = (const char *)sqlite3_column_text(program, 5);
        size_t offset = 0;

        if (!code || strcmp(code, "VFilter") != 0 || !text ||
            strncmp(text, SQL_SCAN_MARK, strlen(SQL_SCAN_MARK)) != 0)
            continue;
        for (text += strlen(SQL_SCAN_MARK); *text != ' '; text++)
            offset = offset * 10 + (size_t)(*text - '0');
        if (strcmp(text + 1, table->name) != 0)
            continue;
        is_restricted &= scans->data[offset] != 0;
        sqlite3_str_appendf(conditions, "%s%s", sqlite3_str_length(conditions) ? " OR " : "",
                            scans->data + offset);
    }
    if (sqlite3_reset(program) == SQLITE_OK && is_restricted &&
        sqlite3_str_errcode(conditions) == SQLITE_OK && sqlite3_str_length(conditions) > 0)
        sqlite3_str_appendf(out, " WHERE %s", sqlite3_str_value(conditions));
    sqlite3_free(sqlite3_str_finish(conditions));
}

/* Finds the keys or index terms in the conditions of a map. */
static bool plan_look_up(struct sql_input *input)
{
    struct sql_text text;
    bool is_ok = sql_text_open(&text, slice_text(input->map));
    const struct sql_token *where = sql_tokens_find(text.first, text.end, "where");

    if (is_ok && where)
        sql_lookup(input, where + 1, text.end);
    sql_text_close(&text);
    return is_ok;
}

static void plan_forget_maps(struct sql_plan *plan)
{
    array_each (struct sql_input, input, plan->inputs, plan->input_count) {
        sqlite3_free(input->map);
        input->map = NULL;
        input->has_keys = false;
        input->keys.size = input->terms.size = 0;
    }
    sqlite3_free(plan->reduce);
    sqlite3_free(plan->combine);
    plan->reduce = plan->combine = NULL;
    plan->is_stream = false;
    plan->limit = UINT64_MAX;
}

static bool plan_general(struct sql_plan *plan, struct sql_engine *engine,
                         const struct buffer *scans)
{
    /* After a CAST, a comparison converts the column too. The recorded conditions would not. */
    bool has_cast = sql_tokens_find(plan->bound.first, plan->bound.end, "cast");
    char *explain = sqlite3_mprintf("EXPLAIN %s", plan->bound.text);
    sqlite3_stmt *program = NULL;
    bool is_ok = explain && !sqlite3_prepare_v2(engine->db, explain, -1, &program, NULL);

    plan_forget_maps(plan);
    for (uint32_t t = 0; is_ok && t < plan->input_count; t++) {
        struct sql_input *input = &plan->inputs[t];
        sqlite3_str *map = sqlite3_str_new(NULL);

        for (uint32_t i = 0; i < input->table.count; i++)
            if (input->table.columns[i].is_needed)
                sqlite3_str_appendf(map, "%s\"%w\"", sqlite3_str_length(map) ? ", " : "SELECT ",
                                    input->table.columns[i].name);
        sqlite3_str_appendf(map, "%s FROM \"%w\"", sqlite3_str_length(map) ? "" : "SELECT NULL",
                            input->table.name);
        if (!has_cast)
            plan_put_conditions(map, program, &input->table, scans);
        input->map = sqlite3_str_finish(map);
        is_ok = input->map && plan_copy_table(input) && plan_look_up(input);
    }
    plan->reduce = is_ok ? sqlite3_mprintf("%s", plan->run->text) : NULL;
    if (!plan->reduce)
        (void)sql_engine_fail(engine);
    (void)sqlite3_finalize(program);
    sqlite3_free(explain);
    return plan->reduce != NULL;
}

/* Returns whether SQLite takes the calls of min and max in a map for different too. It does not for
 * max(a) and max((a)), and the map and the reduce would then choose different rows of a group. */
static bool plan_has_extremes(const struct sql_plan *plan, struct sql_engine *engine)
{
    char *explain = sqlite3_mprintf("EXPLAIN %s", plan->inputs->map);
    sqlite3_stmt *program = NULL;
    uint32_t count = 0;

    if (explain)
        (void)sqlite3_prepare_v2(engine->db, explain, -1, &program, NULL);
    while (program && sqlite3_step(program) == SQLITE_ROW) {
        const char *code = (const char *)sqlite3_column_text(program, 1);
        const char *text = (const char *)sqlite3_column_text(program, 5);

        count += code && text && strcmp(code, "AggFinal") == 0 &&
                 (strcmp(text, "min(1)") == 0 || strcmp(text, "max(1)") == 0);
    }
    (void)sqlite3_finalize(program);
    sqlite3_free(explain);
    return count == plan->extreme_count;
}

/* Splits the statement if possible. The map is invalid if an aggregate uses an alias. */
static bool plan_split(struct sql_plan *plan, struct sql_engine *engine)
{
    sqlite3_stmt *map = NULL;
    bool is_split = plan->input_count == 1 && plan_copy_table(plan->inputs) && sql_split(plan) &&
                    sqlite3_prepare_v2(engine->db, plan->inputs->map, -1, &map, NULL) == SQLITE_OK;

    (void)sqlite3_finalize(map);
    return is_split && (plan->extreme_count < 3 || plan_has_extremes(plan, engine));
}

/* --- MapReduce */

static bool plan_map_reduce(struct sql_plan *plan, struct sql_engine *engine, sqlite3_stmt *map,
                            struct buffer *columns)
{
    struct sql_input *input = plan->inputs;
    sqlite3_stmt *reduce = NULL;
    unsigned mentions = 0;
    bool is_ok = true;

    for (const struct sql_token *token = plan->given.first; token < plan->given.end; token++)
        mentions +=
            sql_token_is(token - 1, "from join") && sql_name_equal(token->name, input->table.name);
    if (plan->input_count != 1 || mentions > 1)
        return sql_fail(engine->error, STATUS_BAD, "the map must read one namespace, once");
    sql_table_close(&input->output);
    (void)snprintf(input->output.name, sizeof(input->output.name), "map");
    for (int i = 0; i < sqlite3_column_count(map); i++) {
        struct slice name = slice_text(sqlite3_column_name(map, i));

        if (sql_column_find(&input->output, name) ||
            !sql_column_add(&input->output, name, COLUMN_KNOWN))
            return sql_fail(engine->error, STATUS_BAD,
                            "the map must have at most %u columns, with different names",
                            SQL_COLUMNS_MAX);
        input->output.columns[i].is_needed = true;
    }
    sql_table_detach(engine, &input->table);
    if (sql_table_attach(engine, &input->output) ||
        sqlite3_prepare_v2(engine->db, plan->given_reduce.text, -1, &reduce, NULL))
        return sql_fail_at(engine, plan, &plan->given_reduce);
    for (const struct sql_token *token = plan->given_reduce.first; token < plan->given_reduce.end;
         token++) /* the aliases of the reduce have uses too */
        if (token_is_watched(token) && !sql_column_find(&input->output, token->name))
            (void)sql_column_add(&input->output, token->name, COLUMN_WATCHED);
    is_ok = plan_name_columns(plan, reduce, columns) &&
            sql_usage_find(&plan->bound_reduce, &input->output, NULL) &&
            (input->map = sqlite3_mprintf("%s", plan->run->text)) &&
            (plan->reduce = sqlite3_mprintf("%s", plan->run_reduce->text));
    (void)sqlite3_finalize(reduce);
    return is_ok || sql_fail_rows(engine->error);
}

enum sql_plan_result sql_plan(struct sql_plan *plan, struct sql_engine *engine,
                              struct buffer *columns, struct sql_input **wanted)
{
    sqlite3_stmt *statement;
    struct buffer scans = {.max = SQL_VALUE_MAX};

    *wanted = NULL;
    plan_forget_maps(plan);
    for (uint32_t t = 0; t < SQL_TABLES_MAX; t++) {
        struct sql_table *table = &plan->inputs[t].table;

        table->scans = &scans;
        for (uint32_t i = 0; i < table->count; i++)
            table->columns[i].is_needed = false;
    }
    statement = plan_prepare(plan, engine, wanted);
    if (statement && (!plan_name_columns(plan, statement, columns) || !sql_rewrite(plan)))
        (void)sql_fail_rows(engine->error);
    else if (statement && plan->is_map_reduce)
        (void)plan_map_reduce(plan, engine, statement, columns);
    else if (statement && !plan_split(plan, engine))
        (void)plan_general(plan, engine, &scans);
    for (uint32_t t = 0; statement && t < plan->input_count; t++)
        if (engine->work->is_cancelled ||
            !sql_usage_find(&plan->bound, &plan->inputs[t].table,
                            plan->is_map_reduce ? &plan->inputs[t].output : NULL))
            (void)sql_fail_rows(engine->error);
    (void)sqlite3_finalize(statement);
    if (statement && engine->error->status == STATUS_OK && !sql_doubt_find(plan, engine))
        (void)plan_fail_names(engine->error);
    buffer_close(&scans);
    return engine->error->status != STATUS_OK ? PLAN_FAILED
           : *wanted                          ? PLAN_NEEDS_FIELDS
                                              : PLAN_READY;
}

void sql_plan_close(struct sql_plan *plan)
{
    plan_forget_maps(plan);
    array_each (struct sql_input, input, plan->inputs, plan->input_count) {
        sql_table_close(&input->table);
        sql_table_close(&input->output);
        buffer_close(&input->keys);
        buffer_close(&input->terms);
        buffer_close(&input->cells);
    }
    sql_text_close(&plan->given);
    sql_text_close(&plan->bound);
    sql_text_close(&plan->given_reduce);
    sql_text_close(&plan->bound_reduce);
    sql_text_close(&plan->rewritten);
    sql_text_close(&plan->rewritten_reduce);
}
