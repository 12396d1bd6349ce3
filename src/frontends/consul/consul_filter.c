/* consul_filter.c: the expressions of ?filter=, evaluated over rows as they are answered.
 *
 *   any    = each { "or" each }            Service.Meta.env == "prod" and not Service.Tags is empty
 *   each   = term { "and" term }
 *   term   = "not" term | "(" any ")" | test
 *   test   = field ("==" | "!=") value     field ["not"] "contains" value
 *          | field "is" ["not"] "empty"    value ["not"] "in" field
 *
 * What a list of objects holds fits when one of them does. Everything is read twice: once with the
 * request, without a row, so that what cannot be evaluated is refused; then for each row. */
#include "consul_impl.h"

#define DEPTH_MAX 32u
#define VALUE_MAX 256u /* bytes of a value in quotes */

enum test { TEST_EQUAL, TEST_HAS, TEST_EMPTY };

struct filter {
    struct slice text;
    size_t at;
    const char *fields; /* NULL: it was checked */
    const json_t *row;
    unsigned depth;
    const char *why;           /* NULL: all is well so far */
    char about[EDGE_HINT_MAX]; /* the word `why` speaks of */
};

/* A word as it stands, or a value without its quotes. */
struct lexeme {
    bool is_value;
    size_t size;
    char text[VALUE_MAX + 1];
};

static bool filter_fail(struct filter *filter, const char *why, const char *about)
{
    if (!filter->why) {
        filter->why = why;
        edge_text_copy(filter->about, sizeof filter->about, slice_text(about));
    }
    filter->at = filter->text.size;
    return false;
}

static int filter_peek(const struct filter *filter)
{
    return filter->at < filter->text.size ? filter->text.data[filter->at] : -1;
}

static void filter_skip(struct filter *filter)
{
    while (filter_peek(filter) == ' ' || filter_peek(filter) == '\t' ||
           filter_peek(filter) == '\n' || filter_peek(filter) == '\r')
        filter->at++;
}

static bool lexeme_add(struct lexeme *lexeme, int c)
{
    if (lexeme->size == VALUE_MAX)
        return false;
    lexeme->text[lexeme->size++] = (char)c;
    lexeme->text[lexeme->size] = 0;
    return true;
}

static int escape_read(int c)
{
    return c == 'n' ? '\n' : c == 't' ? '\t' : c == 'r' ? '\r' : c == '"' || c == '\\' ? c : -1;
}

static bool lexeme_quoted(struct filter *filter, struct lexeme *lexeme)
{
    int quote = filter_peek(filter), c;

    lexeme->is_value = true;
    for (filter->at++; (c = filter_peek(filter)) != quote; filter->at++) {
        if (c == '\\' && quote == '"') {
            filter->at++;
            c = escape_read(filter_peek(filter));
            if (c < 0 && filter_peek(filter) >= 0)
                return filter_fail(filter, "the only escapes are \\n, \\t, \\r, \\\" and \\\\", "");
        }
        if (c < 0)
            return filter_fail(filter, "a quote is not closed", "");
        if (!lexeme_add(lexeme, c))
            return filter_fail(filter, "a value has more than 256 bytes", "");
    }
    filter->at++;
    return true;
}

static bool is_word_char(int c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c > 0 && strchr("_.-/:", c));
}

/* A word, with keys in brackets: Meta["a b"]. */
static bool lexeme_word(struct filter *filter, struct lexeme *lexeme)
{
    bool is_key = false;
    int c;

    while ((c = filter_peek(filter)) >= 0 && (is_key || c == '[' || is_word_char(c))) {
        if (is_key &&
            (c == '\\' || (lexeme->text[lexeme->size - 1] == '[' && (c == '`' || c <= ' '))))
            return filter_fail(filter, "write a key as [\"key\"], without escapes", "");
        is_key = c == '[' || (is_key && c != ']');
        if (!lexeme_add(lexeme, c))
            return filter_fail(filter, "a name has more than 256 bytes", "");
        filter->at++;
    }
    return !is_key || filter_fail(filter, "a bracket is not closed", "");
}

/* The next lexeme; empty at the end. */
static bool lexeme_next(struct filter *filter, struct lexeme *lexeme)
{
    int c;

    *lexeme = (struct lexeme){.size = 0};
    filter_skip(filter);
    c = filter_peek(filter);
    if (c == '"' || c == '`')
        return lexeme_quoted(filter, lexeme);
    if (c == '(' || c == ')') {
        filter->at++;
        return lexeme_add(lexeme, c);
    }
    if (c == '=' || c == '!') {
        filter->at++;
        (void)lexeme_add(lexeme, c);
        if (filter_peek(filter) != '=')
            return filter_fail(filter, "the only comparison operators are == and !=", "");
        filter->at++;
        return lexeme_add(lexeme, '=');
    }
    if (c >= 0 && !is_word_char(c))
        return filter_fail(filter, "unexpected character", (char[2]){(char)c, 0});
    return lexeme_word(filter, lexeme);
}

static bool lexeme_is(const struct lexeme *lexeme, const char *word)
{
    return !lexeme->is_value && strcmp(lexeme->text, word) == 0;
}

/* Takes the next lexeme if it is this word. */
static bool filter_takes(struct filter *filter, const char *word)
{
    struct filter before = *filter;
    struct lexeme lexeme;

    if (lexeme_next(filter, &lexeme) && lexeme_is(&lexeme, word))
        return true;
    *filter = before;
    return false;
}

/* --- fields of a row */

/* The next step of a path: a name, or a key in brackets. False: the path is at its end. */
static bool path_step(const char **path, struct slice *step)
{
    const char *at = *path;

    if (!*at)
        return false;
    if (*at == '[') {
        size_t size = strcspn(at, "]");

        *path = at + size + (at[size] == ']');
        at += 1 + (at[1] == '"');
        size = strcspn(at, "\"]");
        *step = slice_of(at, size);
    } else {
        at += *at == '.';
        *step = slice_of(at, strcspn(at, ".["));
        *path = at + step->size;
    }
    return true;
}

/* What kind of field the path names, as the list of fields says: s n l m; 0: none of them. */
static char field_kind(const char *fields, const char *path)
{
    struct slice word;

    while (edge_word_next(&fields, &word)) {
        size_t size = word.size - 2;
        char kind = (char)word.data[size + 1];

        if (strncmp(path, (const char *)word.data, size) != 0)
            continue;
        if (path[size] == 0)
            return kind;
        if (kind == 'm' && (path[size] == '.' || path[size] == '['))
            return 's';
    }
    return 0;
}

/* Returns true if the value is one of Go's spellings of this boolean. */
static bool lexeme_is_boolean(const struct lexeme *lexeme, bool truth)
{
    return edge_words_have(truth ? "true True TRUE t T 1" : "false False FALSE f F 0",
                           slice_of(lexeme->text, lexeme->size));
}

/* Returns true for a boolean, and for a decimal number without leading zeros. */
static bool lexeme_is_scalar(const struct lexeme *lexeme)
{
    return lexeme_is_boolean(lexeme, true) || lexeme_is_boolean(lexeme, false) ||
           (lexeme->text[0] > '0' && strspn(lexeme->text, "0123456789") == lexeme->size);
}

static bool value_equals(const json_t *value, const struct lexeme *lexeme)
{
    char text[EDGE_NUMBER_TEXT];

    if (json_is_integer(value))
        return strcmp(edge_text_number(text, (uint64_t)json_integer_value(value)), lexeme->text) ==
               0;
    if (json_is_boolean(value))
        return lexeme_is_boolean(lexeme, json_is_true(value));
    return json_is_string(value) && json_string_length(value) == lexeme->size &&
           memcmp(json_string_value(value), lexeme->text, lexeme->size) == 0;
}

static bool value_has(const json_t *value, const struct lexeme *lexeme)
{
    const json_t *item;
    size_t i;

    if (json_is_string(value))
        return memmem(json_string_value(value), json_string_length(value), lexeme->text,
                      lexeme->size) != NULL;
    json_array_foreach (value, i, item) {
        if (value_equals(item, lexeme))
            return true;
    }
    return json_object_get(value, lexeme->text) != NULL;
}

static bool value_is_empty(const json_t *value)
{
    return json_is_string(value) ? json_string_length(value) == 0
                                 : json_array_size(value) + json_object_size(value) == 0;
}

struct condition {
    enum test test;
    bool is_not;
    struct lexeme value;
};

static bool condition_holds(const struct condition *condition, const json_t *value)
{
    bool is_true = condition->test == TEST_EQUAL ? value_equals(value, &condition->value)
                   : condition->test == TEST_HAS ? value_has(value, &condition->value)
                                                 : value_is_empty(value);

    return is_true != condition->is_not;
}

static bool path_fits(const json_t *value, const char *path, const struct condition *condition)
{
    struct slice step;
    const json_t *item;
    size_t i;
    char name[VALUE_MAX + 1];

    if (!*path)
        return condition_holds(condition, value);
    if (json_is_array(value)) {
        json_array_foreach (value, i, item) {
            if (path_fits(item, path, condition))
                return true;
        }
        return false;
    }
    if (!path_step(&path, &step))
        return false;
    memcpy(name, step.data, step.size);
    name[step.size] = 0;
    return path_fits(json_object_get(value, name), path, condition);
}

/* --- the expression */

/* field is the path; the condition was read. */
static bool test_run(struct filter *filter, const char *path, const struct condition *condition)
{
    char kind;

    if (!filter->fields)
        return path_fits(filter->row, path, condition);
    kind = field_kind(filter->fields, path);
    if (!kind)
        return filter_fail(filter, "the results of this endpoint have no field ", path);
    if (condition->test == TEST_EQUAL ? kind == 'l' || kind == 'm' : kind == 'n')
        return filter_fail(filter, "the operator does not apply to the field ", path);
    if (kind == 'n' && !lexeme_is_scalar(&condition->value))
        return filter_fail(filter, "expected a decimal number or a boolean for the field ", path);
    return true;
}

/* Behind the first word of a test: "value in field", or an operator. */
static bool test_read(struct filter *filter, struct lexeme *first)
{
    struct condition condition = {.test = TEST_HAS};
    struct lexeme word, field;

    if (!lexeme_next(filter, &word))
        return false;
    if (lexeme_is(&word, "is")) {
        condition.test = TEST_EMPTY;
        condition.is_not = filter_takes(filter, "not");
        return filter_takes(filter, "empty") ? test_run(filter, first->text, &condition)
                                             : filter_fail(filter, "\"is\" wants \"empty\"", "");
    }
    condition.is_not = lexeme_is(&word, "not") || lexeme_is(&word, "!=");
    if (lexeme_is(&word, "not") && !lexeme_next(filter, &word))
        return false;
    if (lexeme_is(&word, "in")) {
        condition.value = *first;
        return lexeme_next(filter, &field) && test_run(filter, field.text, &condition);
    }
    if (lexeme_is(&word, "matches"))
        return filter_fail(filter, "regular expressions are not supported", "");
    if (lexeme_is(&word, "==") || lexeme_is(&word, "!="))
        condition.test = TEST_EQUAL;
    else if (!lexeme_is(&word, "contains"))
        return filter_fail(filter, "an operator is missing after ", first->text);
    if (first->is_value)
        return filter_fail(filter, "expected a field before the operator, not ", first->text);
    if (!lexeme_next(filter, &condition.value))
        return false;
    if (condition.value.size == 0 && !condition.value.is_value)
        return filter_fail(filter, "a value is missing at the end", "");
    return test_run(filter, first->text, &condition);
}

static bool filter_any(struct filter *filter);

static bool filter_term(struct filter *filter)
{
    struct lexeme lexeme;
    bool is_true;

    if (++filter->depth > DEPTH_MAX)
        return filter_fail(filter, "it is nested too deeply", "");
    if (!lexeme_next(filter, &lexeme))
        return false;
    if (lexeme_is(&lexeme, "not")) {
        is_true = !filter_term(filter);
    } else if (lexeme_is(&lexeme, "(")) {
        is_true = filter_any(filter);
        if (!filter_takes(filter, ")"))
            return filter_fail(filter, "a parenthesis is not closed", "");
    } else if (lexeme.size == 0 && !lexeme.is_value) {
        return filter_fail(filter, "the expression is incomplete", "");
    } else {
        is_true = test_read(filter, &lexeme);
    }
    filter->depth--;
    return is_true;
}

static bool filter_each(struct filter *filter)
{
    bool is_true = filter_term(filter);

    while (filter_takes(filter, "and"))
        is_true = filter_term(filter) && is_true;
    return is_true;
}

static bool filter_any(struct filter *filter)
{
    bool is_true = filter_each(filter);

    while (filter_takes(filter, "or"))
        is_true = filter_each(filter) || is_true;
    return is_true;
}

bool consul_filter_check(struct edge_fault *fault, struct slice text, const char *fields)
{
    struct filter filter = {.text = text, .fields = fields};

    if (text.size == 0)
        return true;
    (void)filter_any(&filter);
    filter_skip(&filter);
    if (!filter.why && filter.at < text.size)
        (void)filter_fail(&filter, "unexpected text after the expression", "");
    if (!filter.why)
        return true;
    edge_fault_set(fault, PROBLEM_BAD_REQUEST, "the filter cannot be evaluated: ", filter.why,
                   filter.about, NULL);
    edge_fault_hint(
        fault, "use the JSON fields of the results, and the operators in docs/reference/consul.md",
        NULL);
    return false;
}

bool consul_filter_fits(struct slice text, const json_t *row)
{
    struct filter filter = {.text = text, .row = row};

    return text.size == 0 || filter_any(&filter);
}
