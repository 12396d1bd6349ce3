/* sql_message.c: errors with a place or a suggestion, and warnings. */
#include <stdio.h>

#include "sql_private.h"
#include "text.h"

bool sql_fail_at(struct sql_engine *engine, const struct sql_plan *plan,
                 const struct sql_text *text)
{
    const char *message = sqlite3_errmsg(engine->db), *stage = "";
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
    if (plan->is_map_reduce)
        stage = text == &plan->given ? "map, " : "reduce, ";
    return sql_fail(engine->error, STATUS_BAD, "%sline %u, column %u: %s", stage, line, column,
                    message);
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
        into[i] = text.data[i] >= 'A' && text.data[i] <= 'Z' ? text.data[i] | 0x20 : text.data[i];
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

void sql_suggest_column(struct sql_error *error, const struct sql_plan *plan,
                        const struct sql_token *name)
{
    struct suggestion suggestion = {.wanted = name->name};

    for (uint32_t t = 0; t < plan->input_count; t++) {
        const struct sql_table *table = &plan->inputs[t].table;

        for (uint32_t i = 0; i < table->count; i++)
            if (i != SQL_FIELDS && table->columns[i].state != COLUMN_WATCHED &&
                table->columns[i].name[0] != '$')
                suggestion_consider(&suggestion, slice_text(table->columns[i].name));
    }
    suggestion_put(&suggestion, error,
                   sql_token_is(name - 1, ".")
                       ? "check the name before the dot; a nested field is written a ->> 'b'"
                       : "SELECT * shows the fields of a namespace; a string needs single quotes");
}

bool sql_fail_namespace(struct sql_error *error, const char *name, struct slice namespaces)
{
    struct suggestion suggestion = {.wanted = slice_text(name)};
    struct reader in = reader_over(namespaces);

    while (reader_left(&in) > 0)
        suggestion_consider(&suggestion, read_slice(&in, read_u8(&in)));
    suggestion_put(&suggestion, error, SQL_LIST_HINT);
    return sql_fail(error, STATUS_BAD, "no such namespace: %s (it has no keys and no settings)",
                    name);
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

bool sql_check_types(const struct sql_table *table, struct sql_error *error)
{
    for (const struct sql_column *column = table->columns; column < table->columns + table->count;
         column++) {
        if (!(column->seen & SEEN_IN_HASH) ||
            !((column->uses & USE_RANGE_OF_TEXT) ||
              ((column->uses & USE_EQUALS_TEXT) &&
               (column->uses & (USE_NUMBER | USE_EXPRESSION | USE_ORDER)))))
            continue;
        (void)snprintf(error->hint, sizeof(error->hint),
                       "compare it with numbers, without quotes, or use value ->> '%.32s' for the "
                       "stored text",
                       column->name);
        return sql_fail(error, STATUS_BAD,
                        "%s.%s has numbers in hashes, and it is unclear whether the statement "
                        "means them as numbers or as text",
                        table->name, column->name);
    }
    return true;
}

/* Returns whether a column that is compared with an expression has numbers stored as text. */
static bool plan_compares_digits(const struct sql_plan *plan, const struct sql_column *other)
{
    for (const struct sql_input *input = plan->inputs; input < plan->inputs + plan->input_count;
         input++)
        for (uint32_t i = 0; i < input->table.count; i++)
            if (&input->table.columns[i] != other &&
                (input->table.columns[i].uses & USE_EXPRESSION) &&
                (input->table.columns[i].seen & SEEN_DIGITS))
                return true;
    return false;
}

/* Warns if the statement takes text for numbers, or numbers for text. */
static bool warn_of_types(struct buffer *out, const struct sql_plan *plan,
                          const struct sql_table *table, const struct sql_column *column)
{
    unsigned as_text =
        USE_EQUALS_TEXT | USE_RANGE_OF_TEXT | (column->seen & SEEN_IN_HASH ? USE_NEAR_TEXT : 0);
    unsigned as_number = column->is_key ? 0 : USE_NUMBER;
    bool is_time = column->is_needed && (column == &table->columns[SQL_MODIFIED] ||
                                         column == &table->columns[SQL_EXPIRES]);
    const char *fault = NULL;
    char text[384];

    if (column->is_key && (column->uses & USE_NUMBER_LIST))
        fault = "text, which equals no number from json_each; pass the keys as strings";
    else if ((column->seen & SEEN_NUMBER) &&
             ((column->uses & as_text) ||
              ((column->uses & USE_EXPRESSION) && plan_compares_digits(plan, column))))
        fault =
            "numbers, which equal no text; use numbers on both sides, or CAST the text AS numeric";
    else if ((column->seen & SEEN_NUMBER) && (column->uses & USE_QUOTED_BOOLEAN))
        fault = "numbers or booleans, which equal no text; write true and false without quotes";
    else if ((column->seen & SEEN_DIGITS) && (column->uses & (as_number | USE_ORDER)))
        fault = "numbers stored as text, which sort alphabetically and equal no number; CAST them "
                "AS numeric";
    else if ((column->seen & SEEN_TEXT) && (column->uses & as_number))
        fault = "text, but is compared with a number; all text counts as greater";
    else if ((column->seen & SEEN_WORDS) && (column->uses & USE_ARITHMETIC))
        fault = "text that is not a number; a calculation uses only its leading digits, so that "
                "'1,234' counts as 1 and 'n/a' as 0";
    else if ((column->seen & SEEN_REAL_IN_HASH) && (column->uses & USE_CHARACTERS))
        fault = "decimals in hashes, which are read as numbers, so that 1.10 becomes 1.1; value "
                "->> 'FIELD' gives the stored text";
    else if (is_time && (column->uses & USE_OTHER_TIME))
        fault = "times such as '2026-01-31 08:00:00.000', which are compared as text; convert the "
                "other side with datetime()";
    if (fault)
        (void)snprintf(text, sizeof(text), "%s.%.64s has %s", table->name, column->name, fault);
    return !fault || warning_put(out, text);
}

static bool warn_of_aliases(struct buffer *out, const struct work *work,
                            const struct sql_text *statement, const struct sql_table *table)
{
    char text[320];

    for (uint32_t i = 0; i < table->count && !work->is_cancelled; i++) {
        if (!sql_usage_misses_alias(statement, &table->columns[i]))
            continue;
        (void)snprintf(text, sizeof(text),
                       "%.64s is both a column and the alias of an aggregate; in HAVING and in "
                       "expressions it means the column of one row, so choose another alias",
                       table->columns[i].name);
        return memmem(out->data, out->size, text, strlen(text)) || warning_put(out, text);
    }
    return true;
}

bool sql_warnings(const struct sql_plan *plan, const struct work *work, struct buffer *out)
{
    static const char *const TEXTS[SQL_COUNTS] = {
        [COUNT_SIBLINGS] = "with concurrent values, of which the newest was used",
        [COUNT_PLAIN] = "whose value is not a JSON object, so that all fields are NULL",
        [COUNT_UNLISTED] = "with fields that SELECT * does not show; name them, or select `value`",
        [COUNT_SHADOWED] = "with a field that has the name of a built-in column; to read it, write",
        [COUNT_AMBIGUOUS] =
            "with several fields for one column, whose names differ at most in case"};
    bool is_ok = buffer_append(out, "[", 1);

    for (uint32_t t = 0; t < plan->input_count; t++) {
        const struct sql_input *input = &plan->inputs[t];

        for (unsigned i = COUNT_SIBLINGS; is_ok && i < SQL_COUNTS; i++) {
            char text[256];

            if (input->counts[i] == 0 || (i == COUNT_PLAIN && !input_needs_fields(input)))
                continue;
            (void)snprintf(text, sizeof(text), "%s has %llu key%s %s", input->table.name,
                           (unsigned long long)input->counts[i], input->counts[i] == 1 ? "" : "s",
                           TEXTS[i]);
            for (unsigned c = 0; i == COUNT_SHADOWED && c < SQL_BUILT_IN; c++)
                if (input->table.columns[c].is_needed &&
                    (input->table.columns[c].seen & SEEN_FIELD))
                    (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), " \"$.%s\"",
                                   input->table.columns[c].name);
            is_ok = warning_put(out, text);
        }
        for (uint32_t i = 0; is_ok && i < input->table.count; i++)
            is_ok = warn_of_types(out, plan, &input->table, &input->table.columns[i]);
        is_ok = is_ok &&
                (!plan->is_map_reduce ||
                 warn_of_aliases(out, work, &plan->given_reduce, &input->output)) &&
                warn_of_aliases(out, work, &plan->given, &input->table);
    }
    if (is_ok && plan->input_count > 0 && sql_usage_misses_key_alias(&plan->given))
        is_ok = warning_put(out, "GROUP BY key means the built-in column and not the alias, so "
                                 "choose another alias");
    return is_ok && buffer_append(out, "]", 1);
}
