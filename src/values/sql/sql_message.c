/* sql_message.c: errors with a place or a suggestion, and warnings. */
#include <stdio.h>

#include "sql_private.h"
#include "text.h"

#define NO_COLUMN "no such column: "
/* Newer versions of SQLite write: no such column: "x" - should this be a string literal...? */
#define ADVICE "\" - should this be a string literal"

static bool message_begins(const char *message, const char *start)
{
    return strncmp(message, start, strlen(start)) == 0;
}

/* Returns the name in a message with that advice, or no data. */
static struct slice message_advised_name(const char *message)
{
    const char *name = message_begins(message, NO_COLUMN "\"") ? message + sizeof NO_COLUMN : NULL;
    const char *advice = name ? strstr(name, ADVICE) : NULL;

    return advice ? slice_of(name, (size_t)(advice - name)) : SLICE_NONE;
}

bool sql_fail_at(struct sql_engine *engine, const struct sql_plan *plan,
                 const struct sql_text *text)
{
    const char *message = sqlite3_errmsg(engine->db), *stage = "";
    struct slice name = message_advised_name(message);
    int offset = sqlite3_error_offset(engine->db), code = sqlite3_errcode(engine->db);
    unsigned line = 1, column = 1;

    if (code == SQLITE_AUTH)
        return sql_fail(engine->error, STATUS_BAD, "a query can only read: use SELECT");
    if (strcmp(message, "incomplete input") == 0 && text->end > text->first)
        offset = (int)((const char *)text->end[-1].text.data - text->text) +
                 (int)text->end[-1].text.size;
    if (code != SQLITE_ERROR || offset < 0 || (size_t)offset > strlen(text->text))
        return sql_engine_fail(engine);
    for (int i = 0; i < offset; i++) {
        line += text->text[i] == '\n';
        column = text->text[i] == '\n' ? 1 : column + ((text->text[i] & 0xc0) != 0x80);
    }
    if (strstr(message, "syntax error"))
        (void)snprintf(engine->error->hint, sizeof(engine->error->hint),
                       "the dialect is SQLite's; a name that is a keyword or contains \"-\" needs "
                       "double quotes");
    if (strstr(message, "not authorized to use function"))
        (void)snprintf(engine->error->hint, sizeof(engine->error->hint),
                       "every peer offers the functions of SQLite 3.40, except load_extension");
    if (plan->is_map_reduce)
        stage = text == &plan->given ? "map, " : "reduce, ";
    if (name.data)
        return sql_fail(engine->error, STATUS_BAD, "%sline %u, column %u: " NO_COLUMN "%.*s", stage,
                        line, column, (int)name.size, name.data);
    return sql_fail(engine->error, STATUS_BAD, "%sline %u, column %u: %s", stage, line, column,
                    message);
}

/* Returns the longest name of a statement with which a part of a message ends. */
static const struct sql_token *message_name(const struct sql_text *text, const char *message,
                                            const char *end)
{
    const struct sql_token *found = NULL;

    for (const struct sql_token *token = text->first; end && token < text->end; token++) {
        const char *start =
            token->name.size < (size_t)(end - message) ? end - token->name.size : NULL;

        if (start && sql_token_is_name(token) &&
            memcmp(start, token->name.data, token->name.size) == 0 &&
            (start[-1] == ' ' || start[-1] == '.') &&
            (!found || token->name.size > found->name.size))
            found = token;
    }
    return found;
}

const struct sql_token *sql_unknown_column(const struct sql_text *text, const char *message)
{
    struct slice name = message_advised_name(message);
    const struct sql_token *found =
        name.data ? sql_tokens_name(text->first, text->end, name) : NULL;

    if (message_begins(message, "cannot join using column "))
        return message_name(text, message, strstr(message, " - column not present"));
    return found || !message_begins(message, NO_COLUMN)
               ? found
               : message_name(text, message, message + strlen(message));
}

const struct sql_token *sql_ambiguous_column(const struct sql_text *text, const char *message)
{
    return message_begins(message, "ambiguous column name: ")
               ? message_name(text, message, message + strlen(message))
               : NULL;
}

/* The best match for a misspelled name so far. */
struct suggestion {
    struct slice wanted, best;
    unsigned distance;
};

static struct slice lower_case(struct slice text, uint8_t into[NS_SIZE_MAX])
{
    text.size = text.size < NS_SIZE_MAX ? text.size : NS_SIZE_MAX;
    for (size_t i = 0; i < text.size; i++)
        into[i] = text_lower(text.data[i]);
    return slice_of(into, text.size);
}

static void suggestion_consider(struct suggestion *suggestion, struct slice name)
{
    uint8_t a[NS_SIZE_MAX], b[NS_SIZE_MAX];
    unsigned most = suggestion->wanted.size < 3 ? 1 : suggestion->wanted.size < 9 ? 2 : 3;
    unsigned distance = text_distance(lower_case(name, a), lower_case(suggestion->wanted, b), most);

    if (distance <= most && !slice_equal(name, suggestion->wanted) &&
        (suggestion->best.size == 0 || distance < suggestion->distance)) {
        suggestion->best = name;
        suggestion->distance = distance;
    }
}

static void suggestion_put(const struct suggestion *suggestion, struct sql_error *error,
                           const char *otherwise)
{
    if (suggestion->best.size > 0)
        (void)snprintf(error->hint, sizeof(error->hint), "did you mean \"%.*s\"?",
                       (int)suggestion->best.size, suggestion->best.data);
    else
        (void)snprintf(error->hint, sizeof(error->hint), "%s", otherwise);
}

static struct suggestion suggestion_of_column(const struct sql_plan *plan, struct slice name)
{
    struct suggestion suggestion = {.wanted = name};

    for (uint32_t t = 0; t < plan->input_count; t++) {
        const struct sql_table *table = &plan->inputs[t].table;

        for (uint32_t i = 0; i < table->count; i++)
            if (i != SQL_FIELDS && i != SQL_META && table->columns[i].state != COLUMN_WATCHED &&
                table->columns[i].name[0] != '$' && !table->columns[i].is_absent)
                suggestion_consider(&suggestion, slice_text(table->columns[i].name));
    }
    return suggestion;
}

void sql_suggest_column(struct sql_error *error, const struct sql_plan *plan,
                        const struct sql_token *name)
{
    struct suggestion suggestion = suggestion_of_column(plan, name->name);

    suggestion_put(&suggestion, error,
                   sql_token_is(name - 1, ".")
                       ? "check the name before the dot; a nested field is written a ->> 'b'"
                       : "SELECT * shows the fields of a namespace; a string needs single quotes");
}

void sql_describe_unknown(struct sql_input *input, struct slice namespaces)
{
    struct suggestion suggestion = {.wanted = slice_text(input->table.name)};
    struct reader in = reader_over(namespaces);

    while (reader_left(&in) > 0)
        suggestion_consider(&suggestion, read_slice(&in, read_u8(&in)));
    suggestion_put(&suggestion, &input->unknown, SQL_LIST_HINT);
    (void)sql_fail(&input->unknown, STATUS_BAD,
                   "no such namespace: %s (it has no keys and no settings), so it counts as empty",
                   input->table.name);
}

static bool input_needs_fields(const struct sql_input *input)
{
    for (uint32_t i = SQL_BUILT_IN; i < input->table.count; i++)
        if (input->table.columns[i].is_needed)
            return true;
    return false;
}

static bool warning_put(struct buffer *out, const char *text)
{
    return (out->size == 1 || buffer_append(out, ",", 1)) && jsonscan_quote(out, slice_text(text));
}

static bool warning_put_error(struct buffer *out, const struct sql_error *error)
{
    char text[sizeof(error->detail) + sizeof(error->hint) + 2];

    (void)snprintf(text, sizeof(text), "%s; %s", error->detail, error->hint);
    return warning_put(out, text);
}

/* Warns of a namespace that does not exist, or of the fields that none of its documents has. */
static bool warn_of_absence(struct buffer *out, const struct sql_plan *plan,
                            const struct sql_input *input)
{
    if (input->unknown.status != STATUS_OK && input->counts[COUNT_DOCUMENTS] == 0)
        return warning_put_error(out, &input->unknown);
    for (uint32_t i = 0; !input->is_empty && i < input->table.count; i++) {
        const struct sql_column *column = &input->table.columns[i];
        struct suggestion suggestion;
        struct sql_error error = {0};

        if (!column->is_absent || !sql_is_declared(column) || column->seen)
            continue;
        suggestion = suggestion_of_column(plan, slice_text(column->name));
        suggestion_put(&suggestion, &error, "SELECT * shows the fields of a namespace");
        (void)sql_fail(&error, STATUS_BAD,
                       NO_COLUMN "%.64s (no document of %s has this field), so it counts as NULL",
                       column->name, input->table.name);
        if (!warning_put_error(out, &error))
            return false;
    }
    return true;
}

static bool warn_of_columns(struct buffer *out, const struct sql_table *table)
{
    array_each (const struct sql_column, column, table->columns, table->count) {
        const char *fault = NULL;
        char text[384];

        if (column->seen & SEEN_ROUNDED)
            fault = "numbers of more than 17 digits, which are rounded; value -> '$.\"FIELD\"' is "
                    "their exact text";
        else if ((column->seen & (SEEN_WORDS | SEEN_NUMBER | SEEN_STRINGS)) == SEEN_WORDS &&
                 (column->uses & USE_NUMBER) && !column->is_key && !column->is_numeric)
            fault = "only text, which equals no number";
        else
            continue;
        (void)snprintf(text, sizeof(text), "%s.%.64s has %s", table->name, column->name, fault);
        if (!warning_put(out, text))
            return false;
    }
    return true;
}

/* Appends "$.key" and the like to `text` for each hidden field. Returns whether there is one. */
static bool shadowed_put(const struct sql_plan *plan, const struct sql_table *table, char *text,
                         size_t capacity)
{
    size_t size = strlen(text);

    array_each (const struct sql_column, column, table->columns, SQL_BUILT_IN)
        if (sql_column_hides_field(plan, column))
            (void)snprintf(text + strlen(text), capacity - strlen(text), " \"$.%s\"", column->name);
    return strlen(text) > size;
}

bool sql_warnings(const struct sql_plan *plan, const struct sql_engine *engine, struct buffer *out)
{
    static const char *const TEXTS[COUNT_MIXED] = {
        [COUNT_SIBLINGS] = "with concurrent values, of which the newest was used",
        [COUNT_PLAIN] = "whose value is not a JSON object, so that all fields are NULL",
        [COUNT_UNLISTED] = "with fields for which SELECT * has no column; they are in `value`",
        [COUNT_SHADOWED] =
            "with a field that has the name of a built-in column; to read it, write"};
    bool is_ok = buffer_append(out, "[", 1), is_rounded = engine->has_rounded;

    array_each (const struct sql_input, input, plan->inputs, plan->input_count) {
        is_ok = is_ok && warn_of_absence(out, plan, input);
        is_rounded |= input->counts[COUNT_ROUNDED] > 0;
        for (unsigned i = COUNT_SIBLINGS; is_ok && i < COUNT_MIXED; i++) {
            char text[256];

            if (input->counts[i] == 0 || (i == COUNT_PLAIN && !input_needs_fields(input)))
                continue;
            (void)snprintf(text, sizeof(text), "%s has %llu key%s %s", input->table.name,
                           (unsigned long long)input->counts[i], input->counts[i] == 1 ? "" : "s",
                           TEXTS[i]);
            if (i != COUNT_SHADOWED || shadowed_put(plan, &input->table, text, sizeof(text)))
                is_ok = warning_put(out, text);
        }
        is_ok = is_ok && warn_of_columns(out, &input->table);
    }
    if (is_ok && is_rounded)
        is_ok = warning_put(out, "a JSON function reads numbers of more than 17 digits, which are "
                                 "rounded; the operator -> returns their exact text");
    return is_ok && buffer_append(out, "]", 1);
}
