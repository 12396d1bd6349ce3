/* sql_usage.c: how a statement uses its names, judged by the tokens next to them.
 *
 * In SQLite, text never equals a number and is greater than every number. Documents have no
 * declared types, so this decides how a string in a hash is read, and which statements are refused.
 *
 * A value is followed outward through the functions that return one of their arguments, and from a
 * result column to the places that refer to that column. A value that goes anywhere else has the
 * use USE_UNKNOWN, and may take part in any comparison of the statement. */
#include "sql_private.h"

#define ARITHMETIC "+ - * / % | &"
#define RETURNS_TEXT "substr substring replace printf format trim ltrim rtrim lower upper strftime"
#define TAKES_TEXT                                                                                 \
    "substr substring replace trim ltrim rtrim lower upper length instr split hex group_concat"
#define TAKES_NUMBERS                                                                              \
    "sum total avg variance variance_pop stddev stddev_pop median percentile abs round floor "     \
    "ceil ceiling trunc sign mod sqrt pow power exp ln log log2 log10"
#define RETURNS_NUMBER                                                                             \
    TAKES_NUMBERS " unixepoch julianday length count instr row_number rank dense_rank"
#define COMPARISONS "= < > ! is not in between like glob when"
#define DEPTHS 32u       /* deeper parentheses share the last level */
#define POSITIONS 64u    /* further result columns share the last position */
#define LONG_TOKENS 4096 /* in longer statements, searches for each name would take too long */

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

/* Returns whether an operand that begins or ends at a token is only a name. */
static bool usage_is_name(const struct sql_token *token)
{
    return sql_token_is_name(token) && !sql_token_is(token, "case end exists") &&
           !sql_token_is(token + 1, ARITHMETIC " (") &&
           !sql_token_is(token - (sql_token_is(token - 1, ".") ? 3 : 1), ARITHMETIC " collate");
}

/* Returns the token after a name, or after the call that begins with it. */
static const struct sql_token *usage_skip_call(const struct sql_token *name)
{
    const struct sql_token *token = name + 1;

    if (!sql_token_is(token, "("))
        return token;
    while (token[1].kind != TOKEN_END && token[1].depth > name[1].depth)
        token++;
    return token + 1 + (token[1].kind != TOKEN_END);
}

static bool usage_is_arithmetic(const struct sql_token *token)
{
    const struct sql_token *before = token - (sql_token_is(token - 1, ".") ? 3 : 1);
    const struct sql_token *after = usage_skip_call(token);

    return sql_token_is(before, "+ - * / %") ||
           (sql_token_is(after, "+ - * / %") && !sql_token_is(after + 1, ">"));
}

/* Returns whether the operand that begins or ends at a token may yield digits as text, which no
 * number equals. It may unless it is known not to. A column is judged by its values instead. */
static bool usage_may_be_digits(const struct sql_token *token)
{
    const struct sql_token *after;

    if (sql_token_is(token, ")") && sql_token_is(token - 1, "("))
        token -= 2;
    else if (sql_token_is(token, ")") && token[-1].open)
        token = token[-1].open - 1;
    if (sql_token_is(token, "over filter"))
        return usage_may_be_digits(token - 1);
    after = usage_skip_call(token);
    if (usage_touches(token, "| -", "| >") || usage_touches(after - 1, "| -", "| >"))
        return true;
    if (token->kind == TOKEN_NUMBER || usage_is_arithmetic(token))
        return false;
    if (token->kind == TOKEN_STRING)
        return jsonscan_is_decimal(token->name);
    if (after == token + 1)
        return sql_token_is(token, "key") || !(usage_is_name(token) || sql_token_is(token, "null"));
    if (sql_token_is(token, RETURNS_NUMBER " cast"))
        return usage_casts_to_text(token);
    if (token->kind == TOKEN_WORD &&
        !sql_token_is(token, "min max coalesce ifnull nullif iif lag lead first_value last_value "
                             "select where on and or not when by"))
        return true;
    for (const struct sql_token *item = token + 1; item < after - 1; item++)
        if ((item == token + 1 || (item->open == token + 1 && sql_token_is(item, ","))) &&
            !sql_token_is(item + 1, ")") &&
            usage_may_be_digits(item + 1 + sql_token_is(item + 1, "select") +
                                2 * sql_token_is(item + 2, ".")))
            return true;
    return false;
}

bool sql_usage_is_number(const struct sql_token *token)
{
    if (sql_token_is(token, ")") && token[-1].open && !sql_token_is(token - 1, "("))
        token = token[-1].open - 1;
    else if (token->kind != TOKEN_END && sql_token_is(token + 1, "."))
        token += 2;
    if (token->kind == TOKEN_END || usage_touches(token, "| - >", "| >"))
        return false;
    return token->kind == TOKEN_NUMBER || sql_token_is(token, "-") ||
           (sql_token_is(token, RETURNS_NUMBER) && sql_token_is(token + 1, "(")) ||
           (token->kind != TOKEN_SYMBOL && usage_is_arithmetic(token));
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
    if ((other->kind == TOKEN_STRING ||
         (sql_token_is(other, "key") && (is_equality || !sql_token_is_of_json_table(other))) ||
         (sql_token_is(other, RETURNS_TEXT) && sql_token_is(other + 1, "("))) &&
        !usage_is_arithmetic(other))
        return is_equality ? USE_EQUALS_TEXT : USE_RANGE_OF_TEXT;
    if (sql_token_is(other, "null"))
        return USE_WORDS;
    if (usage_is_name(other))
        return USE_EXPRESSION | (is_equality ? USE_CHARACTERS : USE_ORDER);
    return USE_EXPRESSION | USE_UNKNOWN | (usage_may_be_digits(other) ? USE_NEAR_TEXT : 0);
}

/* Does the same for a comparison operator. It also recognizes a Unix time as text, and a time with
 * the T of RFC 3339. */
static unsigned usage_compared(const struct sql_token *other, bool is_equality)
{
    struct slice text = other->name;
    bool is_other = other->kind == TOKEN_STRING && ((text.size > 10 && text.data[10] == 'T') ||
                                                    (text.size > 4 && jsonscan_is_decimal(text)));
    unsigned uses;

    if (sql_token_is(other, "strftime"))
        is_other = slice_equal(other[2].name, slice_text("%s")) ||
                   slice_has_prefix(other[2].name, slice_text("%Y-%m-%dT"));
    uses = usage_operand(other, is_equality);
    return uses | (is_other ? USE_OTHER_TIME : 0) |
           (!is_equality && (uses & USE_EXPRESSION) ? USE_OPEN_RANGE : 0) |
           (!is_equality && usage_touches(other, "- >", ">") ? USE_JSON_RANGE : 0) |
           (!is_equality && sql_usage_is_number(other) ? USE_NUMBER_RANGE : 0);
}

/* Returns whether the argument that follows `comma` is one that printf formats with %s. */
static bool usage_is_printed(const struct sql_token *comma)
{
    const struct sql_token *open = comma->open;
    unsigned position = 0;
    struct slice format;

    if (!open || !sql_token_is(open - 1, "printf format") || open[1].kind != TOKEN_STRING)
        return false;
    for (const struct sql_token *token = open + 1; token <= comma; token++)
        position += token->open == open && sql_token_is(token, ",");
    format = open[1].name;
    for (size_t at = 0; at < format.size; at++) {
        if (format.data[at] != '%')
            continue;
        while (++at < format.size && strchr("-+ #!,.*0123456789l", format.data[at]))
            position -= format.data[at] == '*';
        if (at < format.size && format.data[at] != '%' && --position == 0)
            return strchr("sqQwz", format.data[at]) != NULL;
    }
    return false;
}

unsigned sql_usage_conversion(const struct sql_token *before, const struct sql_token *after)
{
    if (sql_token_is(after, "( .") || (sql_token_is(after, "-") && sql_token_is(after + 1, ">")))
        return 0;
    if (sql_token_is(before, "(") && sql_token_is(after, "as") && usage_casts_to_text(before - 1))
        return USE_CHARACTERS;
    if (sql_token_is(after + sql_token_is(after, "not"), "like glob") ||
        (sql_token_is(before, "|") && sql_token_is(before - 1, "|")) ||
        (sql_token_is(after, "|") && sql_token_is(after + 1, "|")))
        return USE_CHARACTERS;
    if (sql_token_is(before, ",") && sql_token_is(after, ", )") && usage_is_printed(before))
        return USE_CHARACTERS;
    if ((sql_token_is(before, ARITHMETIC) && !sql_token_is_star(before)) ||
        sql_token_is(after, ARITHMETIC))
        return USE_ARITHMETIC;
    if (sql_token_is(after, "= is") && !sql_token_is(before, "= < >") &&
        sql_token_is(after + 1 + sql_token_is(after + 1, "not ="), "true false"))
        return USE_ARITHMETIC; /* the text 'true' is not true */
    if ((sql_token_is(before, "where or not") ||
         (sql_token_is(before, "and") && !sql_token_between(before))) &&
        (after->kind == TOKEN_END || sql_token_is(after, "and or ) group order limit")) &&
        !sql_token_is(before - 1, "is"))
        return USE_ARITHMETIC; /* a condition is true if it is a number other than 0 */
    if (!sql_token_is(before, "( distinct then else") || !sql_token_is(after, ") , when else end"))
        return 0;
    before = after[-1].open;
    if (!before)
        return 0;
    while (sql_token_is(before, "(") && sql_token_is(before - 1, "coalesce ifnull"))
        before -= 2;
    if (!sql_token_is(before, "("))
        return 0;
    return sql_token_is(before - 1, TAKES_NUMBERS) ? USE_ARITHMETIC
           : sql_token_is(before - 1, TAKES_TEXT)  ? USE_CHARACTERS
                                                   : 0;
}

/* Examines all operands that `CASE name WHEN` compares with the name. */
static unsigned usage_cases(const struct sql_token *token)
{
    unsigned uses = 0;

    for (int nesting = 0; nesting >= 0 && token->kind != TOKEN_END; token++) {
        if (nesting == 0 && sql_token_is(token, "when"))
            uses |= usage_operand(token + 1 + sql_token_is(token + 1, "-"), true);
        nesting += sql_token_is(token, "case") - sql_token_is(token, "end");
    }
    return uses;
}

/* Examines the comparison that follows a name if `step` is 1, or precedes it if `step` is -1. */
static unsigned usage_comparison(const struct sql_token *token, int step)
{
    const char *operators = step > 0 ? COMPARISONS : "= < > !";
    const struct sql_token *first = token;
    unsigned less = 0, greater = 0, uses = 0;

    if (step > 0 && sql_token_is(first, "when")) /* or else it is the end of a THEN */
        return sql_token_is(first - (sql_token_is(first - 2, ".") ? 4 : 2), "case")
                   ? usage_cases(first)
                   : 0;
    for (; sql_token_is(token, operators) ||
           (step > 0 && token != first && sql_token_is(token, "distinct from"));
         token += step) {
        less += sql_token_is(token, "< between");
        greater += sql_token_is(token, ">");
    }
    if (token == first || less > 1 || greater > 1 || (step < 0 && sql_token_is(token, "-")))
        return 0; /* no operator, a shift, or an arrow */
    if (step < 0) {
        if (sql_token_is(token, ")")) /* go to the name of the function */
            for (token--; token->depth > first->depth || sql_token_is(token, "(");)
                token--;
        return usage_compared(token, less == greater);
    }
    if (sql_token_is(token - 1, "like glob"))
        return USE_WORDS;
    do {
        token += sql_token_is(token, "( ,");
        token += sql_token_is(token, "- select");
        if (token->kind != TOKEN_END && sql_token_is(token + 1, "."))
            token += 2;
        uses |= usage_compared(token, less == greater);
    } while (token->kind != TOKEN_END && token->depth > first->depth && sql_token_is(++token, ","));
    return uses;
}

/* Returns the kinds of range of a name that is a bound of BETWEEN, or is followed by BETWEEN.
 * usage_comparison examines only the lower bound. */
static unsigned usage_bounds(const struct sql_token *before, const struct sql_token *after)
{
    const struct sql_token *between = after + sql_token_is(after, "not"), *token = between;

    if (sql_token_is(before, "between") || sql_token_between(before))
        return USE_OPEN_RANGE;
    if (!sql_token_is(between, "between"))
        return 0;
    while (token->kind != TOKEN_END &&
           !(token->depth == between->depth && sql_token_is(token, "and")))
        token++;
    if (token->kind == TOKEN_END || token[1].kind == TOKEN_END)
        return 0;
    token += sql_token_is(token + 2, ".") ? 3 : 1;
    return usage_compared(token, false) & (USE_OPEN_RANGE | USE_JSON_RANGE | USE_NUMBER_RANGE);
}

/* --- mentions of a name */

/* A mention of a name, together with the calls around it that only pass its value on. */
struct mention {
    const struct sql_token *before, *after;
    unsigned uses;
    bool is_consumed; /* its value goes no further than the operator or function next to it */
};

bool sql_usage_has_default(const struct sql_token *open)
{
    const struct sql_token *last;

    if (!sql_token_is(open - 1, "coalesce ifnull"))
        return false;
    for (last = usage_skip_call(open - 1) - 1; sql_token_is(last, ")");)
        last--;
    if (last->kind != TOKEN_NUMBER)
        return false;
    for (last--; last > open && sql_token_is(last, "( - +");)
        last--;
    return sql_token_is(last, ",") && last->open == open;
}

/* Extends a mention to the enclosing parentheses or call, if that can have the same value. */
static bool mention_widen(struct mention *mention)
{
    const struct sql_token *open = mention->after[-1].open, *close = mention->after;
    bool is_first = mention->before == open, is_call = true;

    if (sql_token_is(close, "collate")) {
        mention->after += 2;
        return true;
    }
    if (!open || !sql_token_is(mention->before, "( , distinct") || !sql_token_is(close, ") ,"))
        return false;
    if (sql_token_is(open - 1, "min max"))
        mention->uses |= USE_ORDER | USE_EXTREME;
    else if (is_first && sql_token_is(open - 1, "nullif"))
        mention->uses |= usage_operand(close + 1, true);
    else if (is_first && sql_token_is(close, ")") &&
             (open[-1].kind == TOKEN_SYMBOL ||
              sql_token_is(open - 1, "select distinct on where and or not by when then else")))
        is_call = false;
    else if (!sql_token_is(open - 1, is_first ? "coalesce ifnull" : "coalesce ifnull iif"))
        return false;
    mention->uses |= sql_usage_has_default(open) ? USE_DEFAULT : 0;
    while (close->depth > open->depth)
        close++;
    mention->before = open - 1 - is_call;
    mention->after = close + 1;
    return true;
}

static struct mention mention_at(const struct sql_token *name)
{
    struct mention mention = {.before = name - (sql_token_is(name - 1, ".") ? 3 : 1),
                              .after = name + 1};
    const struct sql_token *before, *after;
    unsigned uses;

    while (mention_widen(&mention))
        continue;
    before = mention.before;
    after = mention.after;
    uses = sql_usage_conversion(before, after);
    if (uses == 0 && sql_token_is(before - sql_token_is(before, "distinct"), "(") &&
        sql_token_is(before - 1 - sql_token_is(before, "distinct"), "count cast") &&
        sql_token_is(after, ") as"))
        mention.uses |= USE_PRESENCE;
    mention.is_consumed =
        sql_token_is(before, ARITHMETIC " as") || sql_token_is(after, ARITHMETIC " ( .") ||
        (sql_token_is(before, "(") && sql_token_is(before - 1, "json_extract json_array_length")) ||
        (sql_token_is(before, "(") && sql_token_is(before - 1, "cast count sum total avg") &&
         sql_token_is(after, ") as"));
    if (!mention.is_consumed) {
        uses |= usage_comparison(after, 1) | usage_comparison(before, -1);
        mention.uses |= usage_bounds(before, after);
    }
    if (uses == 0 && sql_token_is(before, "distinct") && sql_token_is(before - 1, "("))
        uses = USE_CHARACTERS | (sql_token_is(before - 2, "json_group_array") ? USE_RETURNED : 0);
    if (name->open && sql_token_is(name->open - 1, "using"))
        uses |= USE_EXPRESSION | USE_CHARACTERS;
    if (uses == 0 && !mention.is_consumed && sql_token_is(before, "select distinct") &&
        before->open && sql_token_is(before->open - 1, "in"))
        uses = usage_operand(before->open - 2 - sql_token_is(before->open - 2, "not"), true);
    mention.is_consumed |= uses != 0;
    mention.uses |= uses;
    return mention;
}

bool sql_usage_is_table(const struct sql_token *open)
{
    const struct sql_token *token = open - 1;

    if (!sql_token_is(token, ","))
        return sql_token_is(token, "from join as materialized") &&
               !sql_token_is(token - 1, "distinct");
    while (token->depth > open->depth || (token->depth == open->depth && token->kind != TOKEN_END &&
                                          !sql_token_is(token, "select from by values")))
        token--;
    return token->depth == open->depth && sql_token_is(token, "from") &&
           !sql_token_is(token - 1, "distinct");
}

/* Returns the use of a value that no operator or function consumes. */
static unsigned mention_in_clause(const struct mention *mention, const struct sql_token *clause)
{
    bool is_term = mention->before->depth == clause->depth &&
                   sql_token_is(mention->before, "select distinct all by ,") &&
                   (mention->after->kind != TOKEN_SYMBOL || sql_token_is(mention->after, ", )"));

    if (sql_token_is(clause, "group partition"))
        return is_term ? USE_CHARACTERS : USE_CHARACTERS | USE_UNKNOWN;
    if (is_term && sql_token_is(clause, "order"))
        return USE_ORDER;
    /* usage_of_results follows a result column, unless the subquery is an operand. */
    return is_term && sql_token_is(clause, "select") &&
                   (!clause->open || sql_usage_is_table(clause->open))
               ? 0
               : USE_UNKNOWN;
}

/* Returns whether a number in quotes or `key` may be compared with a value that was not followed.
 */
static bool usage_is_loose_text(const struct sql_token *token)
{
    const struct sql_token *other = token - (sql_token_is(token - 1, ".") ? 3 : 1);
    bool is_key = sql_token_is(token, "key");

    if (!is_key && (token->kind != TOKEN_STRING || !jsonscan_is_decimal(token->name)))
        return false;
    if (sql_token_is(other, "( ,") && token->open && sql_token_is(token->open - 1, "in"))
        other = token->open - 1;
    else if (sql_token_is(other, "and") && sql_token_is(other - 2, "between"))
        other -= 2;
    if (sql_token_is(other, COMPARISONS)) {
        while (sql_token_is(other, COMPARISONS))
            other--;
        if (!sql_token_is(other, ")"))
            return sql_token_is(other, "end");
        return !other[-1].open ||
               !sql_token_is(other[-1].open - 1, TAKES_TEXT " strftime date cast");
    }
    for (other = token + 1; sql_token_is(other, COMPARISONS);)
        other++;
    if (other == token + 1)
        return !is_key;
    other += sql_token_is(other, "(") && sql_token_is(other - 1, "in");
    /* A name finds its other operand only behind a symbol such as =. */
    return other->kind != TOKEN_STRING && other->kind != TOKEN_NUMBER &&
           !sql_token_is(other, "select null") &&
           !(usage_is_name(other) && sql_token_is(other - 1, "= < > like glob"));
}

/* Returns the uses that a value with USE_UNKNOWN may have. */
static unsigned usage_indirect(const struct sql_text *text)
{
    unsigned uses = 0;

    for (const struct sql_token *token = text->first; token < text->end; token++) {
        if (sql_token_is(token, "order < between min max") ||
            (sql_token_is(token, ">") && !sql_token_is(token - 1, "- >")))
            uses |= USE_ORDER;
        if (usage_is_loose_text(token))
            uses |= USE_NEAR_TEXT;
    }
    return uses;
}

static void usage_add(struct sql_column *column, unsigned uses)
{
    /* Keys are often sorted on purpose. */
    if (!(uses & USE_NUMBER) && strcasecmp(column->name, "key") == 0)
        uses &= ~(unsigned)USE_ORDER;
    column->uses |= uses;
}

static uint64_t usage_position_bit(size_t position)
{
    return UINT64_C(1) << (position < POSITIONS ? position : POSITIONS - 1);
}

/* Returns a bit for each result column that may have digits as text, in any SELECT or VALUES from
 * a token to the end of its statement or subquery. */
static uint64_t usage_digit_positions(const struct sql_token *from)
{
    const struct sql_token *clause = from;
    uint64_t bits = 0;
    size_t position = 0;

    for (const struct sql_token *token = from;
         token->kind != TOKEN_END && token->depth >= from->depth; token++) {
        const struct sql_token *item = token + 1;
        bool is_row;

        if (token->depth == from->depth && !sql_token_is(token - 1, "distinct") &&
            sql_token_is(token, "select values from where group order limit"))
            clause = token;
        is_row = sql_token_is(clause, "values");
        if (token->depth == from->depth && sql_token_is(token, is_row ? "(" : "select"))
            position = 0;
        else if (token->depth == from->depth + is_row && sql_token_is(token, ",") &&
                 sql_token_is(clause, "select values"))
            position++;
        else
            continue;
        item += sql_token_is(item, "distinct all -");
        item += 2 * (item->kind != TOKEN_END && sql_token_is(item + 1, "."));
        if (item->kind == TOKEN_END || sql_token_is_star(item))
            return UINT64_MAX;
        bits |= usage_may_be_digits(item) ? usage_position_bit(position) : 0;
    }
    return bits;
}

/* Returns whether another SELECT of a compound may put digits as text under an alias. */
static bool usage_alias_has_digits(const struct sql_token *alias)
{
    const struct sql_token *token = alias;
    size_t position = 0;

    for (; token->kind != TOKEN_END && token->depth >= alias->depth; token--) {
        if (token->depth == alias->depth && sql_token_is(token, "select"))
            return usage_digit_positions(token) & usage_position_bit(position);
        position += token->depth == alias->depth && sql_token_is(token, ",");
    }
    return false;
}

/* Returns whether the statement defines a name, at this token, in a way that may give it digits as
 * text. */
static bool usage_defines_digits(const struct sql_text *text, const struct sql_token *name,
                                 bool has_compound)
{
    bool is_long = text->end - text->first > LONG_TOKENS;
    const struct sql_token *close = name + 1, *body;

    if (sql_token_defines_name(name))
        return usage_may_be_digits(name - 1 - sql_token_is(name - 1, "as")) ||
               (has_compound && (is_long || usage_alias_has_digits(name)));
    if (has_compound && name->name.size > 6 &&
        sql_name_equal(slice_of(name->name.data, 6), "column"))
        for (body = text->first; (body = sql_tokens_find(body, text->end, "values")); body++)
            if (is_long || usage_digit_positions(body) != 0)
                return true;
    for (unsigned i = 0; i < POSITIONS && sql_token_is(close, ",") && sql_token_is_name(close + 1);
         i++)
        close += 2;
    if (!name->open || !sql_token_is(name - 1, "( ,") || !sql_token_is(close, ")") ||
        !sql_token_is(close + 1, "as") || !sql_token_is(close + 2, "( not materialized"))
        return false;
    for (body = close + 2; sql_token_is(body, "( not materialized");) /* WITH t(name) AS (body) */
        body++;
    return usage_digit_positions(body) & usage_position_bit((size_t)(name - name->open) / 2);
}

/* Returns the name with which a name is compared if nothing else is involved, or NULL. */
static const struct sql_token *usage_partner(const struct sql_token *name)
{
    const struct sql_token *other = name + 1;

    while (sql_token_is(other, "= < > ! is") ||
           (sql_token_is(other, "not") && sql_token_is(other - 1, "is")))
        other++;
    if (other == name + 1 || other->kind == TOKEN_END)
        return NULL;
    other += 2 * sql_token_is(other + 1, ".");
    return usage_is_name(name) && usage_is_name(other) &&
                   !sql_token_is(other, "null distinct true false")
               ? other
               : NULL;
}

bool sql_usage_compares(const struct sql_text *text, const char *a, const char *b)
{
    for (const struct sql_token *token = text->first, *other; token < text->end; token++)
        if ((sql_name_equal(token->name, a) || sql_name_equal(token->name, b)) &&
            (other = usage_partner(token)) &&
            sql_name_equal(other->name, sql_name_equal(token->name, a) ? b : a))
            return true;
    return false;
}

/* Returns the name of the CTE whose body begins at the parenthesis `open`, or NULL. */
static const struct sql_token *usage_cte_name(const struct sql_token *open)
{
    const struct sql_token *token = open - 1;

    while (sql_token_is(token, "materialized not"))
        token--;
    if (!sql_token_is(token--, "as"))
        return NULL;
    return sql_token_is(token, ")") && token[-1].open ? token[-1].open - 1 : token;
}

/* Returns whether a simple SELECT gives a name to the result of a calculation. */
static bool usage_selects_number(const struct sql_token *select, struct slice name)
{
    bool is_number = false;

    for (const struct sql_token *token = select;
         token->kind != TOKEN_END && token->depth >= select->depth; token++) {
        const struct sql_token *last =
            token - 1 - (token > select && sql_token_is(token - 1, "as"));

        if (token->depth > select->depth)
            continue;
        if (sql_token_is(token, "union except intersect") || sql_token_is_star(token))
            return false;
        if (sql_tokens_name(token, token + 1, name) && sql_token_defines_name(token))
            is_number = !usage_may_be_digits(last) &&
                        (sql_token_is(last, ")") && last[-1].open
                             ? sql_token_is(last[-1].open - 1, RETURNS_NUMBER " cast")
                             : usage_is_arithmetic(last));
    }
    return is_number;
}

/* Returns whether a name means such a number instead of the column, as in `CAST(a AS real) AS a`:
 * in ORDER BY, or in a SELECT whose only table is the subquery or CTE that defines it. */
static bool usage_is_shadowed(const struct sql_text *text, const struct sql_token *name,
                              const struct sql_token *clause)
{
    const struct sql_token *select = clause, *table, *after;

    if (text->end - text->first > LONG_TOKENS)
        return false;
    while (select > text->first && select->depth >= clause->depth &&
           !(select->depth == clause->depth && sql_token_is(select, "select")))
        select--;
    if (!sql_token_is(select, "select") || select->depth != clause->depth ||
        sql_token_is(name - 1, "."))
        return false;
    if (sql_token_is(clause, "order") && name->depth == clause->depth &&
        sql_token_is(name - 1, "by ,") &&
        (name[1].kind == TOKEN_END || sql_token_is(name + 1, ", ) asc desc limit")) &&
        usage_selects_number(select, name->name))
        return true;
    for (table = select + 1; table->depth > select->depth || !sql_token_is_from(table); table++)
        if (table->kind == TOKEN_END || table->depth < select->depth ||
            (table->depth == select->depth && sql_token_is(table, "select")))
            return false;
    after = sql_token_is(table + 1, "(") ? usage_skip_call(table) : table + 2;
    if (table[1].kind == TOKEN_END ||
        (after->kind != TOKEN_END && !sql_token_is(after, ") where group order limit")))
        return false;
    if (sql_token_is(++table, "("))
        return usage_selects_number(table + 1, name->name);
    for (const struct sql_token *open = text->first; open < select; open++)
        if (sql_token_is(open, "(") && (after = usage_cte_name(open)) &&
            sql_tokens_name(after, after + 1, table->name))
            return sql_token_is(after + 1, "as") && usage_selects_number(open + 1, name->name);
    return false;
}

static void usage_of_names(const struct sql_text *text, struct sql_table *table)
{
    const struct sql_token *clauses[DEPTHS] = {text->first}, *partner = NULL;
    unsigned indirect = usage_indirect(text);
    /* The maps do not report the types in the columns of these tables. */
    bool has_function_table = sql_tokens_find(text->first, text->end, "json_each json_tree split");
    bool has_compound = sql_tokens_find(text->first, text->end, "union values");

    for (const struct sql_token *token = text->first; token < text->end; token++) {
        const struct sql_token **clause =
            &clauses[token->depth < DEPTHS ? token->depth : DEPTHS - 1];
        struct sql_column *column;
        struct mention mention;
        bool is_direct;

        if (sql_token_is(token, "select from where group having order partition") &&
            !sql_token_is(token - 1, "distinct"))
            *clause = token;
        if (sql_token_is(token, "(") && token->depth + 1 < DEPTHS)
            clause[1] = *clause;
        is_direct = token == partner;
        if (sql_token_is_name(token) && !sql_token_is(token + 1, "."))
            partner = usage_partner(token);
        if (!sql_token_is_name(token) || sql_token_is_foreign(token, table) ||
            !(column = sql_column_find(table, token->name)))
            continue;
        column->uses |= usage_defines_digits(text, token, has_compound) ? USE_DEFINES_DIGITS : 0;
        if (sql_token_defines_name(token) || usage_is_shadowed(text, token, *clause))
            continue;
        mention = mention_at(token);
        mention.uses |= mention.is_consumed ? 0 : mention_in_clause(&mention, *clause);
        if (has_function_table && (mention.uses & USE_EXPRESSION) &&
            (mention.uses & USE_CHARACTERS))
            mention.uses |= USE_NEAR_TEXT;
        if (mention.uses & USE_UNKNOWN)
            mention.uses |= indirect;
        else if (column->is_key) /* a name that is compared with it has USE_EQUALS_TEXT */
            mention.uses &= ~(unsigned)USE_EXPRESSION;
        if (!is_direct && !partner && (mention.uses & (USE_EXPRESSION | USE_UNKNOWN)))
            mention.uses |= USE_INDIRECT;
        usage_add(column, mention.uses);
    }
}

/* --- result columns */

static unsigned usage_of_name(const struct sql_table *table, struct slice name)
{
    const struct sql_column *column = table ? sql_column_find(table, name) : NULL;

    return column ? column->uses : 0;
}

/* Adds the uses of a result column to a column that may be its value. */
static void usage_pass(struct sql_column *column, unsigned uses)
{
    unsigned kept = USE_NUMBER | USE_EXPRESSION | USE_ORDER | USE_NEAR_TEXT | USE_ARITHMETIC |
                    USE_CHARACTERS | USE_UNKNOWN | USE_RETURNED | USE_EXTREME | USE_PRESENCE |
                    USE_DEFAULT | USE_NUMBER_RANGE | USE_OPEN_RANGE;

    column->uses |= uses & (USE_EXPRESSION | USE_UNKNOWN) ? USE_INDIRECT : 0;
    usage_add(column,
              (uses & kept) | (uses & (USE_EQUALS_TEXT | USE_RANGE_OF_TEXT) ? USE_NEAR_TEXT : 0));
}

/* A statement or subquery, which may be a compound of several SELECTs. */
struct scope {
    const struct sql_token *from, *to;
    struct sql_table *table;
    const struct sql_table *result;
    unsigned of_all, of_position[POSITIONS]; /* the uses of its result columns */
    bool is_sorted_compound;
};

static unsigned *scope_position(struct scope *scope, double position)
{
    return &scope->of_position[position < POSITIONS ? (size_t)position : POSITIONS - 1];
}

/* Finds the uses of result columns by their position. */
static void scope_survey(struct scope *scope)
{
    const struct sql_token *from = scope->from;
    unsigned uses = 0, position = 0;

    if (sql_token_is(from - 2, "as") && sql_token_is(from - 3, ")")) /* WITH t(a, b) AS ( */
        for (const struct sql_token *name = from[-4].open + 1; name < from - 3; name += 2)
            *scope_position(scope, ++position) |= usage_of_name(scope->table, name->name);
    for (const struct sql_token *token = from; token < scope->to; token++) {
        if (token->depth != from->depth)
            continue;
        if (sql_token_is(token, "union except intersect"))
            scope->of_all |=
                sql_token_is(token + 1, "all") ? USE_UNKNOWN : USE_EXPRESSION | USE_CHARACTERS;
        if (sql_token_is(token, "values") && usage_digit_positions(token) != 0)
            scope->of_all |= USE_NEAR_TEXT;
        if (sql_token_is(token, "select group having order limit"))
            uses = sql_token_is(token, "group")   ? USE_CHARACTERS
                   : sql_token_is(token, "order") ? USE_ORDER
                                                  : 0;
        if (sql_token_is(token, "order") && scope->to - from <= LONG_TOKENS)
            scope->is_sorted_compound = sql_is_in_compound(token);
        if (token->kind == TOKEN_NUMBER && sql_token_is(token - 1, "by ,"))
            *scope_position(scope, sql_real(token->text)) |= uses;
    }
}

/* Returns whether the result of a call is a direct operand of a comparison. */
static bool usage_call_is_compared(const struct sql_token *name)
{
    const struct sql_token *after = usage_skip_call(name);

    while (sql_token_is(after, "filter over"))
        after = sql_token_is(after + 1, "(") ? usage_skip_call(after) : after + 2;
    return sql_token_is(name - 1, "= < >") ||
           (sql_token_is(after, COMPARISONS) && !sql_token_is(after, "when"));
}

/* Within a result column, skips a call or clause whose names cannot be the value of that column,
 * such as the terms of a window. Returns `token` itself if none begins there. */
static const struct sql_token *usage_skip_opaque(const struct sql_token *token)
{
    const struct sql_token *end = token + 1;

    if (sql_token_is(token, "where having limit") ||
        (sql_token_is(token, "group order partition") && sql_token_is(end, "by"))) {
        while (end->kind != TOKEN_END && end->depth >= token->depth &&
               !(end->depth == token->depth && sql_token_is(end, "select")))
            end++;
        return end;
    }
    if (token->kind != TOKEN_WORD || !sql_token_is(end, "("))
        return token;
    return (sql_token_is(token, RETURNS_NUMBER " ntile strftime cast") &&
            !usage_casts_to_text(token)) ||
                   usage_call_is_compared(token)
               ? usage_skip_call(token)
               : token;
}

/* Returns the uses of a result column that do not reach a mention in it. */
static unsigned mention_hides(const struct mention *mention)
{
    const struct sql_token *open = mention->after[-1].open;
    unsigned numeric = USE_NUMBER | USE_NUMBER_RANGE | USE_OPEN_RANGE | USE_ARITHMETIC;

    if (sql_token_is(mention->before, "(") &&
        sql_token_is(mention->before - 1, "typeof json_type json_valid json_each json_tree"))
        return numeric | USE_CHARACTERS;
    /* The text of a minimum or maximum is that of the number. */
    return (mention->uses & USE_ORDER ? USE_CHARACTERS : 0) |
           ((open && sql_token_is(open - 1, "in unicode")) ||
                    sql_token_is(mention->before, "like glob") ||
                    sql_token_is(mention->after, "isnull notnull")
                ? numeric
                : 0);
}

/* Passes the uses of the result column from `item` to `end` on to the names in it. */
static void scope_pass(struct scope *scope, const struct sql_token *item,
                       const struct sql_token *end, unsigned uses)
{
    struct sql_table *table = scope->table;

    for (uint32_t i = 0; sql_token_is_star(end - 1) && i < table->count; i++) {
        struct sql_column *column = &table->columns[i];
        /* These uses belong to some position of the result, and hardly to that of the key. */
        unsigned others = column->is_key ? USE_NUMBER_RANGE | USE_ARITHMETIC : 0;

        if (sql_is_declared(column) && !column->is_hidden)
            usage_pass(column,
                       (uses & ~others) | usage_of_name(scope->result, slice_text(column->name)));
    }
    for (const struct sql_token *token = item; uses != 0 && token < end; token++) {
        const struct sql_token *next = usage_skip_opaque(token);
        struct sql_column *column =
            sql_token_is_name(token) ? sql_column_find(table, token->name) : NULL;
        struct mention mention;

        if (next != token) {
            token = next - 1;
            continue;
        }
        if (!column || sql_token_is_foreign(token, table) || sql_token_defines_name(token) ||
            (mention = mention_at(token)).is_consumed)
            continue;
        usage_pass(column, uses & ~mention_hides(&mention));
    }
}

static void scope_select(struct scope *scope, const struct sql_token *select)
{
    const struct sql_token *end = select + sql_token_is(select + 1, "distinct all");
    unsigned of_all = scope->of_all | (sql_token_is(end, "distinct") ? USE_CHARACTERS : 0);
    unsigned position = 0;

    do {
        const struct sql_token *item = ++end;
        unsigned *uses = scope_position(scope, ++position);

        while (end < scope->to &&
               (end->depth > select->depth || sql_token_is(end - 1, "distinct") ||
                !sql_token_is(end, ", from where group order limit union except intersect")))
            end++;
        for (unsigned i = 0; sql_token_is_star(end - 1) && i < POSITIONS; i++)
            of_all |= scope->of_position[i]; /* the positions are unknown from here on */
        if (sql_token_is_name(end - 1) && (select->depth > 0 || sql_token_defines_name(end - 1)))
            *uses |= usage_of_name(scope->table, end[-1].name);
        if (select->depth > 0 && end - item > 1) /* its text can be its name, as in "max(v)" */
            *uses |=
                usage_of_name(scope->table, slice_of(item->text.data,
                                                     (size_t)(end[-1].text.data - item->text.data) +
                                                         end[-1].text.size));
        *uses |= usage_of_name(scope->result, end[-1].name);
        if (scope->is_sorted_compound && sql_is_sorted_result(item))
            *uses |= USE_ORDER;
        if ((scope->of_all & USE_EXPRESSION) && !sql_token_is_star(end - 1) &&
            usage_may_be_digits(item + 2 * sql_token_is(item + 1, ".")))
            *uses |= USE_NEAR_TEXT; /* UNION, EXCEPT or INTERSECT compares it */
        scope_pass(scope, item, end, *uses | of_all);
    } while (end < scope->to && sql_token_is(end, ","));
}

/* Returns the parenthesis before the SELECT * whose FROM clause has a token, or NULL. */
static const struct sql_token *usage_star_around(const struct sql_token *table)
{
    for (const struct sql_token *token = table; table->open && token > table->open; token--)
        if (token->depth == table->depth && sql_token_is(token, "from select"))
            return sql_token_is_star(token - 1) ? table->open : NULL;
    return NULL;
}

/* Returns the uses of the subquery at `open` where a whole table is an operand, and no column is
 * named: in `IN name`, and through SELECT *. `budget` ends the search in recursive CTEs. */
static unsigned usage_of_table(const struct sql_text *text, const struct sql_token *open,
                               unsigned *budget)
{
    const struct sql_token *name = usage_cte_name(open), *token = name ? text->first : open;
    unsigned uses = 0;

    for (; name ? (token = sql_tokens_name(token, text->end, name->name)) != NULL : token == open;
         token++) {
        const struct sql_token *operand = name && sql_token_is(token - 1, "in") ? token
                                          : !name || sql_token_is_table(token)
                                              ? usage_star_around(token)
                                              : NULL;

        if (!operand || sql_token_is(operand - 1, "exists"))
            continue;
        if (operand != token && sql_usage_is_table(operand)) {
            if (*budget == 0)
                return uses | USE_UNKNOWN;
            --*budget;
            uses |= operand == open ? 0 : usage_of_table(text, operand, budget);
            continue;
        }
        uses |= USE_UNKNOWN;
        if (sql_token_is(operand - 1, "in"))
            uses |= USE_EXPRESSION |
                    usage_operand(operand - 2 - sql_token_is(operand - 2, "not"), true);
    }
    return uses;
}

/* A subquery ends before whatever reads its result does, so the scopes are visited from the end. */
static void usage_of_results(const struct sql_text *text, struct sql_table *table,
                             const struct sql_table *result)
{
    unsigned indirect = usage_indirect(text);

    for (const struct sql_token *to = text->end; to > text->first; to--) {
        const struct sql_token *from = to == text->end ? text->first : NULL;
        unsigned budget = DEPTHS;
        struct scope scope;

        if (!from && sql_token_is(to, ")") && to[-1].open)
            from = to[-1].open + 1;
        if (!from || !sql_token_is(from, "select with"))
            continue;
        scope = (struct scope){from, to, table, to == text->end ? result : NULL, 0, {0}, false};
        scope.of_all = to == text->end && !result ? USE_RETURNED : 0;
        if (to != text->end && sql_usage_is_table(from - 1))
            scope.of_all = usage_of_table(text, from - 1, &budget);
        scope.of_all |= scope.of_all & USE_UNKNOWN ? indirect : 0;
        scope_survey(&scope);
        /* The second pass gives each SELECT of a compound the uses from the later ones. */
        for (int pass = 0; pass < (scope.of_all & USE_EXPRESSION ? 2 : 1); pass++)
            for (const struct sql_token *token = from; token < to; token++)
                if (token->depth == from->depth && sql_token_is(token, "select"))
                    scope_select(&scope, token);
    }
}

/* --- the whole statement */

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

bool sql_usage_find(const struct sql_text *text, struct sql_table *table,
                    const struct sql_table *result)
{
    bool is_natural = sql_tokens_find(text->first, text->end, "natural"); /* joins on any name */
    struct sql_text expanded;
    bool is_ok = sql_text_expand(&expanded, text->first, text->end);

    for (uint32_t i = 0; i < table->count; i++)
        table->columns[i].uses =
            is_natural ? USE_INDIRECT | USE_EXPRESSION | USE_CHARACTERS | USE_UNKNOWN : 0;
    if (is_ok) {
        usage_of_names(&expanded, table);
        usage_of_results(&expanded, table, result);
    }
    sql_text_close(&expanded);
    for (const struct sql_token *token = text->first; token < text->end; token++)
        usage_of_list(token, table);
    return is_ok;
}
