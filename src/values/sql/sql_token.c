/* sql_token.c: divides a statement into tokens by SQLite's rules. It rejects nothing, because
 * SQLite parses the statement too. */
#include <sodium.h>

#include "sql_private.h"
#include "text.h"

#define PADDING 4         /* tokens of the kind TOKEN_END on each side */
#define RESOLVED_MAX 256u /* names that are resolved; each takes a pass over the statement */
#define JSON_TABLES "json_each json_tree"

static bool is_word(char c)
{
    return text_is_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || c == '$' ||
           (c & 0x80);
}

static const char *skip_blanks(const char *at)
{
    for (;;) {
        const char *end;

        at += strspn(at, " \t\n\v\f\r");
        if (strncmp(at, "\xef\xbb\xbf", 3) == 0)
            at += 3;
        else if (at[0] == '-' && at[1] == '-')
            at += strcspn(at, "\n");
        else if (at[0] == '/' && at[1] == '*')
            at = (end = strstr(at + 2, "*/")) ? end + 2 : at + strlen(at);
        else
            return at;
    }
}

/* Reads a quoted token, whose contents go to `*names`. */
static const char *read_quoted(const char *at, struct sql_token *token, uint8_t **names)
{
    char close = *at == '[' ? ']' : *at;

    token->kind = *at == '\'' ? TOKEN_STRING : TOKEN_QUOTED;
    token->name.data = *names;
    for (at++; *at; at++) {
        if (*at == close && (*++at != close || close == ']'))
            break;
        (*names)[token->name.size++] = (uint8_t)*at;
    }
    *names += token->name.size;
    return at;
}

static const char *read_token(const char *at, struct sql_token *token, uint8_t **names)
{
    const char *start = at;

    if (strchr("'\"`[", *at))
        return read_quoted(at, token, names);
    if (text_is_digit(*at) || (*at == '.' && text_is_digit(at[1]))) {
        token->kind = TOKEN_NUMBER;
        while (is_word(*at) || *at == '.' ||
               ((*at == '+' || *at == '-') && (at[-1] | 0x20) == 'e' && (start[1] | 0x20) != 'x'))
            at++;
    } else if (strchr("?:@$", *at)) {
        token->kind = TOKEN_PARAMETER;
        for (at++; *start == '?' ? text_is_digit(*at) : is_word(*at);)
            at++;
    } else if (is_word(*at)) {
        token->kind = TOKEN_WORD;
        while (is_word(*at))
            at++;
    } else {
        token->kind = TOKEN_SYMBOL;
        at++;
    }
    token->name = slice_of(start, (size_t)(at - start));
    return at;
}

bool sql_token_is_from(const struct sql_token *token)
{
    return sql_token_is(token, "from join") && !sql_token_is(token - 1, "distinct");
}

/* Returns whether the name of a table may follow a token. */
static bool token_precedes_table(const struct sql_token *token)
{
    return sql_token_is_from(token) || (token->is_in_from && sql_token_is(token, ", ("));
}

/* Sets `is_in_from`. `open` is the innermost parenthesis that is open before the token. */
static void token_set_list(struct sql_token *token, const struct sql_token *open)
{
    if (sql_token_is(token, "("))
        token->is_in_from = token_precedes_table(token - 1);
    else if (open && sql_token_is(token, ")"))
        token->is_in_from = open[-1].is_in_from;
    else
        token->is_in_from =
            sql_token_is_from(token) ||
            (token[-1].is_in_from && !sql_token_is(token, "select by limit values"));
}

/* Reads all tokens, and stores them unless `tokens` is NULL. Returns their number. */
static size_t text_read(const struct sql_text *text, struct sql_token *tokens)
{
    uint8_t *names = text->names;
    const struct sql_token *open = NULL;
    uint32_t depth = 0;
    size_t count = 0;

    for (const char *at = skip_blanks(text->text), *end; *at; at = skip_blanks(end), count++) {
        struct sql_token token = {0};

        end = read_token(at, &token, &names);
        token.text = slice_of(at, (size_t)(end - at));
        depth -= *at == ')' && depth > 0;
        token.depth = depth;
        depth += *at == '(';
        if (!tokens)
            continue;
        token.open = *at == ')' && open ? open->open : open;
        tokens[count] = token;
        token_set_list(&tokens[count], open);
        open = *at == '(' ? &tokens[count] : token.open;
    }
    return count;
}

/* Returns whether a WITH clause may define a name. */
static bool text_defines_table(const struct sql_text *text, struct slice name)
{
    for (const struct sql_token *token = text->first;
         (token = sql_tokens_name(token, text->end, name)); token++)
        if (sql_token_is(token + 1, "(") ||
            (sql_token_is(token + 1, "as") && sql_token_is(token + 2, "( not materialized")))
            return true;
    return false;
}

/* Returns the namespace or function that a qualifier means in the whole statement, or NULL.
 */
static const struct sql_token *text_table(const struct sql_text *text, struct slice qualifier)
{
    const struct sql_token *found = NULL;

    for (const struct sql_token *token = text->first;
         (token = sql_tokens_name(token, text->end, qualifier)); token++) {
        const struct sql_token *table = token;

        if (!token->is_in_from || sql_token_is(token + 1, "."))
            continue;
        if (!token_precedes_table(token - 1))
            table -= 1 + sql_token_is(token - 1, "as");
        if (sql_token_is(table, ")") && table[-1].open)
            table = table[-1].open - 1;
        if (!sql_token_is_name(table) || !token_precedes_table(table - 1) ||
            sql_token_is_from(table) || (found && !sql_tokens_name(found, found + 1, table->name)))
            return NULL;
        found = table;
    }
    return found && (sql_token_is(found, JSON_TABLES) || !text_defines_table(text, found->name))
               ? found
               : NULL;
}

/* Returns the json_each or json_tree that the SELECT around an unqualified name reads. Returns NULL
 * if there is none, or if the name may have another meaning. */
static const struct sql_token *select_json_table(const struct sql_token *name)
{
    const struct sql_token *token = name, *found = NULL;
    uint32_t depth = name->depth;

    for (; token->kind != TOKEN_END && !(token->depth <= depth && sql_token_is(token, "select"));
         token--)
        depth = token->depth < depth ? token->depth : depth;
    for (token++; token->kind != TOKEN_END && token->depth >= depth; token++) {
        if (token->depth > depth)
            continue;
        if (sql_token_is(token, "select"))
            break;
        if (sql_token_is(token, "using natural") ||
            (sql_tokens_name(token, token + 1, name->name) && sql_token_defines_name(token)))
            return NULL;
        found = sql_token_is(token, JSON_TABLES) ? token : found;
    }
    return found;
}

/* Sets `table` in the names of columns, because several tables may have the same one. */
static void text_resolve(struct sql_text *text)
{
    bool has_json = sql_tokens_find(text->first, text->end, JSON_TABLES);
    unsigned count = 0;

    for (struct sql_token *token = text->first; token < text->end && count < RESOLVED_MAX;
         token++) {
        if (sql_token_is(token - 1, "."))
            token->table = text_table(text, token[-2].name);
        else if (has_json && sql_token_is(token, "key value"))
            token->table = select_json_table(token);
        else
            continue;
        count++;
    }
}

bool sql_text_open(struct sql_text *text, struct slice statement)
{
    size_t count;

    *text = (struct sql_text){.text = calloc(1, statement.size + 1),
                              .names = malloc(statement.size + 1)};
    if (!text->text || !text->names)
        return false;
    if (statement.size > 0)
        memcpy(text->text, statement.data, statement.size);
    count = text_read(text, NULL);
    text->tokens = calloc(count + 2 * PADDING, sizeof(*text->tokens));
    if (!text->tokens)
        return false;
    text->first = text->tokens + PADDING;
    text->end = text->first + text_read(text, text->first);
    while (sql_token_is(text->end - 1, ";"))
        *--text->end = (struct sql_token){0};
    text_resolve(text);
    return true;
}

void sql_text_close(struct sql_text *text)
{
    free(text->text);
    free(text->names);
    free(text->tokens);
    *text = (struct sql_text){0};
}

bool sql_token_is(const struct sql_token *token, const char *words)
{
    if (token->kind != TOKEN_WORD && token->kind != TOKEN_SYMBOL)
        return false;
    for (size_t size; *words; words += size + (words[size] == ' ')) {
        for (size = 1; words[size] > ' ';)
            size++;
        if (size == token->text.size && (*words | 0x20) == (token->text.data[0] | 0x20) &&
            !strncasecmp(words, (const char *)token->text.data, size))
            return true;
    }
    return false;
}

bool sql_token_is_name(const struct sql_token *token)
{
    return token->kind == TOKEN_WORD || token->kind == TOKEN_QUOTED ||
           (token->kind == TOKEN_STRING &&
            (sql_token_is(token - 1, ".") ||
             (token->open && sql_token_is(token->open - 1, "using"))));
}

bool sql_token_defines_name(const struct sql_token *name)
{
    const struct sql_token *previous = name - 1;

    if (previous->kind == TOKEN_WORD)
        return sql_token_is(previous, "as end null key") ||
               !sqlite3_keyword_check((const char *)previous->text.data, (int)previous->text.size);
    return previous->kind != TOKEN_SYMBOL || sql_token_is(previous, ")");
}

bool sql_token_may_be_column(const struct sql_token *token)
{
    /* SQLite accepts most other keywords as names. */
    static const char RESERVED[] =
        "all and as between case collate distinct else escape except exists from group having in "
        "intersect is isnull join limit not notnull null on or order select then union using "
        "values "
        "when where current_date current_time current_timestamp true false";

    return sql_token_is_name(token) && !sql_token_is(token + 1, "( .") &&
           (sql_token_is(token - 1, ".") ||
            (!sql_token_is(token, RESERVED) && !sql_token_defines_name(token) &&
             !sql_token_is_from(token - 1) && !sql_token_is(token - 1, "group order")));
}

bool sql_token_is_star(const struct sql_token *token)
{
    return sql_token_is(token, "*") && sql_token_is(token - 1, "select distinct all , .");
}

bool sql_token_is_table(const struct sql_token *token)
{
    const struct sql_token *before = sql_token_is(token - 1, ".") ? token - 3 : token - 1;

    return !sql_token_is(token + 1, "( .") &&
           (sql_token_is(before, "in") || token_precedes_table(before));
}

bool sql_token_is_foreign(const struct sql_token *name, const struct sql_table *table)
{
    return name->table && !sql_name_equal(name->table->name, table->name);
}

bool sql_token_is_of_json_table(const struct sql_token *name)
{
    return name->table && sql_token_is(name->table, JSON_TABLES);
}

const struct sql_token *sql_token_between(const struct sql_token *token)
{
    uint32_t depth = token->depth;

    if (!sql_token_is(token, "and"))
        return NULL;
    for (token--; token->kind != TOKEN_END && token->depth >= depth; token--)
        if (token->depth == depth && sql_token_is(token, "and between"))
            return sql_token_is(token, "between") ? token : NULL;
    return NULL;
}

const struct sql_token *sql_tokens_find(const struct sql_token *from, const struct sql_token *to,
                                        const char *words)
{
    for (; from < to; from++)
        if (sql_token_is(from, words))
            return from;
    return NULL;
}

const struct sql_token *sql_tokens_name(const struct sql_token *from, const struct sql_token *to,
                                        struct slice name)
{
    for (; from < to; from++)
        if (from->name.size == name.size && sql_token_is_name(from) &&
            strncasecmp((const char *)from->name.data, (const char *)name.data, name.size) == 0)
            return from;
    return NULL;
}

/* Appends one token, and a space if a blank or a comment follows it. */
static void token_put(sqlite3_str *out, const struct sql_token *token, bool is_last)
{
    sqlite3_str_append(out, (const char *)token->text.data, (int)token->text.size);
    if (!is_last && token[1].text.data != token->text.data + token->text.size)
        sqlite3_str_appendchar(out, 1, ' ');
}

void sql_tokens_put(sqlite3_str *out, const struct sql_token *from, const struct sql_token *to)
{
    for (; from < to; from++)
        token_put(out, from, from + 1 == to);
}

/* --- parameters */

/* Appends {"b64": "..."}, as results have it, as a blob. Returns false for any other value. */
static bool literal_put_blob(sqlite3_str *out, struct slice value, uint8_t *scratch)
{
    struct slice code;
    struct jsonscan scan;
    size_t size;

    if (!jsonscan_open(&scan, value, '{') || !jsonscan_next(&scan) || scan.value.data[0] != '"' ||
        !slice_equal(scan.name, slice_text("\"b64\"")))
        return false;
    code = jsonscan_unquote(scan.value, scratch);
    if (jsonscan_next(&scan) ||
        sodium_base642bin(scratch, value.size, (const char *)code.data, code.size, NULL, &size,
                          NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
        return false;
    sqlite3_str_appendall(out, "x'");
    for (size_t i = 0; i < size; i++)
        sqlite3_str_appendf(out, "%02x", scratch[i]);
    sqlite3_str_appendall(out, "'");
    return true;
}

/* Appends a JSON value as an SQL literal. `scratch` has space for the value. */
static void literal_put(sqlite3_str *out, struct slice value, uint8_t *scratch)
{
    uint8_t first = value.data[0];

    if (literal_put_blob(out, value, scratch))
        return;
    if (first == '"' || first == '{' || first == '[') {
        struct slice text = first == '"' ? jsonscan_unquote(value, scratch)
                                         : slice_of(scratch, jsonscan_minify(value, scratch));

        sqlite3_str_appendf(out, "'%.*q'", (int)text.size, text.data);
    } else if (first == 't' || first == 'f') {
        sqlite3_str_appendall(out, first == 't' ? "1" : "0");
    } else {
        sqlite3_str_append(out, (const char *)value.data, (int)value.size);
    }
}

struct parameters {
    struct jsonscan *values; /* the state of the scan at each value */
    size_t count, highest;   /* the highest number that was used */
    bool is_named;
    uint8_t *scratch;
};

static struct slice parameter_value(struct parameters *params, const struct sql_token *token)
{
    struct slice name = slice_of(token->text.data + 1, token->text.size - 1);
    size_t number = name.size > 0 ? 0 : params->highest + 1;

    if (params->is_named == (token->text.data[0] == '?'))
        return SLICE_NONE;
    for (size_t i = 0; params->is_named && i < params->count; i++)
        if (slice_equal(jsonscan_unquote(params->values[i].name, params->scratch), name))
            return params->values[i].value;
    for (size_t i = 0; !params->is_named && i < name.size && number <= params->count; i++)
        number = number * 10 + (size_t)(name.data[i] - '0');
    if (params->is_named || number == 0 || number > params->count)
        return SLICE_NONE;
    params->highest = number > params->highest ? number : params->highest;
    return params->values[number - 1].value;
}

static bool parameters_put(sqlite3_str *out, const struct sql_text *text, struct parameters *params,
                           struct sql_error *error)
{
    const struct sql_token *by = NULL; /* in its list, an integer alone is the number of a column */

    for (const struct sql_token *token = text->first; token < text->end; token++) {
        struct slice value;
        bool is_sorting;

        if (by && (token->depth < by->depth ||
                   (token->depth == by->depth && sql_token_is(token, "limit select"))))
            by = NULL;
        if (!by && sql_token_is(token, "by"))
            by = token;
        /* The bounds of a window frame must not be function calls. */
        is_sorting = by && !sql_token_is(token + 1, "preceding following");
        if (token->kind != TOKEN_PARAMETER) {
            token_put(out, token, token + 1 == text->end);
            continue;
        }
        value = parameter_value(params, token);
        if (value.size == 0 && token->text.size == 1 && token->text.data[0] == ':')
            return sql_fail(error, STATUS_BAD,
                            "unexpected \":\"; a cast is written CAST(x AS type)");
        if (value.size == 0)
            return sql_fail(error, STATUS_BAD, "`params` has no value for the parameter %.*s",
                            (int)token->text.size, token->text.data);
        sqlite3_str_appendall(out, is_sorting ? " coalesce(NULL, " : " ");
        literal_put(out, value, params->scratch);
        sqlite3_str_appendall(out, is_sorting ? ") " : " ");
    }
    return true;
}

static bool text_bind(struct sql_text *bound, const struct sql_text *text,
                      struct parameters *params, struct sql_error *error)
{
    sqlite3_str *out = sqlite3_str_new(NULL);
    bool is_ok =
        parameters_put(out, text, params, error) && sqlite3_str_errcode(out) == SQLITE_OK &&
        sql_text_open(bound, slice_of(sqlite3_str_value(out), (size_t)sqlite3_str_length(out)));

    sqlite3_free(sqlite3_str_finish(out));
    return is_ok;
}

bool sql_bind(struct sql_plan *plan, struct slice params, struct sql_error *error)
{
    struct parameters values = {.scratch = malloc(params.size + 1)};
    struct buffer scans = {.max = SQL_VALUE_MAX};
    struct jsonscan scan;
    bool is_ok = values.scratch != NULL;

    values.is_named = jsonscan_open(&scan, params, '{');
    if (values.is_named || jsonscan_open(&scan, params, '['))
        for (; is_ok && jsonscan_next(&scan); values.count++)
            is_ok = buffer_append(&scans, &scan, sizeof(scan));
    values.values = (void *)scans.data;
    is_ok = is_ok && text_bind(&plan->bound, &plan->given, &values, error) &&
            text_bind(&plan->bound_reduce, &plan->given_reduce, &values, error) &&
            (values.is_named || values.highest == values.count ||
             sql_fail(error, STATUS_BAD, "`params` has more values than the statement uses"));
    buffer_close(&scans);
    free(values.scratch);
    return is_ok || sql_fail_rows(error);
}

/* --- lists */

struct slice sql_list_at(const struct sql_token *open)
{
    static const char *const FORM[SQL_LIST_TOKENS] = {"(", "select", "value", "from", "json_each",
                                                      "(", NULL,     ")",     ")"};
    struct slice list = SLICE_NONE;
    struct jsonscan scan;

    for (unsigned i = 0; i < SQL_LIST_TOKENS; i++) {
        if (FORM[i] ? !sql_token_is(open + i, FORM[i]) : open[i].kind != TOKEN_STRING)
            return SLICE_NONE;
        list = FORM[i] ? list : open[i].name;
    }
    return sql_token_is(open - 1, "in") && jsonscan_is_valid(list) &&
                   jsonscan_open(&scan, list, '[')
               ? list
               : SLICE_NONE;
}

static bool list_put(sqlite3_str *out, struct slice list)
{
    uint8_t *scratch = malloc(list.size);
    struct jsonscan scan;
    bool is_ok = scratch && jsonscan_open(&scan, list, '[');

    sqlite3_str_appendall(out, "(");
    for (const char *comma = ""; is_ok && jsonscan_next(&scan); comma = ",") {
        sqlite3_str_appendall(out, comma);
        literal_put(out, scan.value, scratch);
    }
    sqlite3_str_appendall(out, ")");
    free(scratch);
    return is_ok;
}

bool sql_text_expand(struct sql_text *copy, const struct sql_token *from,
                     const struct sql_token *to)
{
    sqlite3_str *out = sqlite3_str_new(NULL);
    bool is_ok = true;

    *copy = (struct sql_text){0};
    while (is_ok && from < to) {
        struct slice list = sql_list_at(from);

        if (list.size > 0)
            is_ok = list_put(out, list);
        else
            token_put(out, from, from + 1 == to);
        from += list.size > 0 ? SQL_LIST_TOKENS : 1;
    }
    is_ok = is_ok && sqlite3_str_errcode(out) == SQLITE_OK &&
            sql_text_open(copy, slice_of(sqlite3_str_value(out), (size_t)sqlite3_str_length(out)));
    sqlite3_free(sqlite3_str_finish(out));
    return is_ok;
}
