/* sql_rewrite.c: gives each mention of a numeric column the form of the value that it needs
 * (docs/internals/sql.md#numbers-in-strings).
 *
 * A value is followed outward through the expressions that return it unchanged. If it arrives at a
 * result column or a group, it stays as it is, and the mentions of that column's alias are followed
 * too. Anywhere else it is wrapped in a function of sql_decimal.c:
 *
 *   SELECT v, v || '%' FROM t WHERE v = 1   becomes
 *   SELECT v, "#stored"(v) || '%' FROM t WHERE "#number"(v) = 1
 *
 * Those functions return other values unchanged, so a name that means something else in another
 * scope does no harm.
 *
 * A separate pass follows the results of ->, ->>, json_extract, json_each and split in the same
 * way. It wraps those that are sorted, compared or added in "#plain", and inserts nothing else. */
#include "sql_private.h"

#define MENTIONS_MAX 1000u /* each one may take a pass over the statement */
#define MATCHED_MAX 4096   /* tokens of ORDER BY that are compared with one result column */
#define COMPOUND "union except intersect"
#define TERM_ENDS ", ) from where group having window order limit " COMPOUND
#define NUMBER_TEXT (SEEN_DIGITS | SEEN_OTHER_NUMBER)
#define OPERATORS "and or not is in like glob match regexp between isnull notnull collate escape"
#define TEXT_FUNCTIONS                                                                             \
    "replace instr trim ltrim rtrim quote unicode json_quote json_array json_object json_set "     \
    "json_insert json_replace json_group_array json_group_object"

/* The functions around an expression, from the outermost to the innermost. */
enum wrap {
    WRAP_PLAIN,
    WRAP_STORED,
    WRAP_NUMBER,
    WRAP_RANK,
    WRAP_PAIR,
    WRAP_CHECK,
    WRAP_FILLED,
    WRAPS
};

/* What is inserted at one token. No two wrapped expressions begin or end at the same token. */
struct mark {
    bool is_followed, is_done;    /* the token is a name that may have a value of the column */
    uint8_t opens, closes;        /* bits of enum wrap, before and after the token */
    uint32_t refused;             /* the bits of `seen` for the "#plain" that closes here */
    bool needs_alias;             /* the name is a result column that "#plain" would rename */
    const struct sql_token *name; /* for the error messages of the functions that close here */
};

struct rewriter {
    const struct sql_text *texts[2]; /* the statement, and the reduce of a MapReduce */
    struct mark *marks[2];           /* one for each token */
    unsigned current;                /* the text that is being examined */
    bool has_pairs, has_checks;      /* some column is paired; "#check" has been inserted */
    bool is_unfit;                   /* a value goes where it cannot be followed */
    bool sorts_by_alias;             /* or by position, so that "#rank" cannot be inserted */
    bool follows_json, has_plain;    /* this is the pass for JSON; it has inserted "#plain" */
};

/* An expression that has the value of a name. */
struct flow {
    const struct sql_token *name, *first, *last;
    const struct sql_token *origin; /* the first token of the expression that ends with `name` */
    bool is_mixed;                  /* it may have another value instead, as from coalesce */
    bool is_number;                 /* it has been converted, so that its stored text is lost */
    bool is_json;                   /* it comes from ->, so that a string has quotes */
};

static struct mark *rewriter_mark(const struct rewriter *rewriter, const struct sql_token *token)
{
    return &rewriter->marks[rewriter->current][token - rewriter->texts[rewriter->current]->first];
}

static void rewriter_follow(struct rewriter *rewriter, struct slice name)
{
    for (unsigned i = 0; i < 2; i++) {
        const struct sql_text *text = rewriter->texts[i];

        for (const struct sql_token *token = text->first;
             (token = sql_tokens_name(token, text->end, name)); token++)
            rewriter->marks[i][token - text->first].is_followed = true;
    }
}

static const struct sql_token *rewrite_close(const struct sql_token *open)
{
    const struct sql_token *token = open + 1;

    while (token->depth > open->depth)
        token++;
    return token;
}

/* Returns the first of some words from a token on, at its depth and within its parentheses, or
 * NULL. `step` is 1 or -1. */
static const struct sql_token *rewrite_find(const struct sql_token *from, int step,
                                            const char *words)
{
    for (const struct sql_token *token = from;
         token->kind != TOKEN_END && token->depth >= from->depth; token += step)
        if (token->depth == from->depth && sql_token_is(token, words) &&
            !(sql_token_is(token, "from") && sql_token_is(token - 1, "distinct")))
            return token;
    return NULL;
}

/* Returns the CASE (for a `step` of -1) or the END that encloses a token. */
static const struct sql_token *rewrite_case(const struct sql_token *token, int step)
{
    for (int nesting = 0; token[step].kind != TOKEN_END; token += step)
        if ((nesting += step * (sql_token_is(token, "case") - sql_token_is(token, "end"))) < 0)
            break;
    return token;
}

static struct flow flow_at(const struct sql_token *name)
{
    const struct sql_token *first = name - (sql_token_is(name - 1, ".") ? 2 : 0);

    return (struct flow){.name = name, .first = first, .last = name, .origin = first};
}

/* In the pass for JSON, makes the origin of a flow fail if it has one of these bits of `seen`. */
static void flow_refuse(struct rewriter *rewriter, const struct flow *flow, uint32_t seen)
{
    if (!rewriter->follows_json)
        return;
    rewriter_mark(rewriter, flow->origin)->opens |= 1u << WRAP_PLAIN;
    rewriter_mark(rewriter, flow->name)->closes |= 1u << WRAP_PLAIN;
    rewriter_mark(rewriter, flow->name)->refused |= seen;
    rewriter->has_plain = true;
}

static void flow_wrap(struct rewriter *rewriter, const struct flow *flow, enum wrap wrap)
{
    if (rewriter->follows_json)
        return;
    rewriter_mark(rewriter, flow->first)->opens |= (uint8_t)(1u << wrap);
    rewriter_mark(rewriter, flow->last)->closes |= (uint8_t)(1u << wrap);
    rewriter_mark(rewriter, flow->last)->name = flow->name;
}

/* Makes empty text NULL at the name itself, so that coalesce replaces it. */
static void flow_skip_blank(struct rewriter *rewriter, const struct flow *flow, enum wrap wrap)
{
    struct flow name = flow_at(flow->name);

    rewriter->has_checks |= wrap == WRAP_CHECK;
    flow_wrap(rewriter, &name, wrap);
}

static void flow_extend(struct rewriter *rewriter, struct flow *flow, const struct sql_token *first,
                        const struct sql_token *last, bool is_mixed)
{
    while (sql_token_is(last + 1, "filter over") &&
           (sql_token_is(last + 2, "(") || sql_token_is_name(last + 2)))
        last = sql_token_is(last + 2, "(") ? rewrite_close(last + 2) : last + 2;
    flow->first = first;
    flow->last = last;
    flow->is_mixed |= is_mixed;
    if (is_mixed && rewriter->has_pairs && !flow->is_number)
        flow_wrap(rewriter, flow, WRAP_PAIR);
    else if (is_mixed && rewriter->has_pairs)
        flow_wrap(rewriter, flow, WRAP_NUMBER);
}

/* Extends a flow that is a whole argument to the call, if that returns one of its arguments. */
static bool flow_leave_call(struct rewriter *rewriter, struct flow *flow,
                            const struct sql_token *open)
{
    const struct sql_token *call = open - 1, *after = flow->last + 1;
    bool is_first = !sql_token_is(flow->first - 1, ","), is_extreme = sql_token_is(call, "min max");
    bool is_only = is_first && sql_token_is(after, ")");
    bool is_default = !is_first && sql_token_is(call, "lag lead") &&
                      rewrite_find(open + 1, 1, ",") != flow->first - 1;

    if (is_only && (call->kind == TOKEN_SYMBOL ||
                    sql_token_is(call, "select distinct on where having and or not by when then "
                                       "else between case"))) {
        flow_extend(rewriter, flow, open, after, false);
        return true;
    }
    if (is_extreme) {
        flow_skip_blank(rewriter, flow, WRAP_CHECK);
        flow_refuse(rewriter, flow, NUMBER_TEXT);
    }
    if (sql_usage_has_default(open))
        flow_skip_blank(rewriter, flow, WRAP_FILLED);
    if ((is_extreme && !is_only) || (is_first && sql_token_is(call, "nullif") &&
                                     (after[1].kind != TOKEN_STRING || after[1].name.size > 0))) {
        flow_wrap(rewriter, flow, WRAP_NUMBER);
        flow->is_number = true;
    } else if (!is_default &&
               !sql_token_is(call, is_first ? "coalesce ifnull nullif min max lag lead first_value "
                                              "last_value nth_value"
                                            : "coalesce ifnull iif")) {
        return false;
    }
    flow_extend(rewriter, flow, call, rewrite_close(open),
                !is_only && !sql_token_is(call, "nullif"));
    return true;
}

/* Extends a flow to the enclosing expression, if that can have the same value. */
static bool flow_widen(struct rewriter *rewriter, struct flow *flow)
{
    const struct sql_token *before = flow->first - 1, *after = flow->last + 1;

    if (sql_token_is(before, "then else") && sql_token_is(after, "when else end")) {
        flow_extend(rewriter, flow, rewrite_case(before, -1), rewrite_case(after, 1), true);
        return true;
    }
    return flow->first->open && !sql_token_is(flow->first->open + 1, "select with") &&
           sql_token_is(before, "( , distinct") && sql_token_is(after, ") ,") &&
           flow_leave_call(rewriter, flow, flow->first->open);
}

/* Returns the alias, or a keyword such as DESC, that follows a flow, or NULL. */
static const struct sql_token *flow_alias(const struct flow *flow)
{
    const struct sql_token *token = flow->last + 1;

    if (sql_token_is(token, "as"))
        return token + 1;
    return (sql_token_is_name(token) || token->kind == TOKEN_STRING) &&
                   !sql_token_is(token, TERM_ENDS " " OPERATORS)
               ? token
               : NULL;
}

/* Returns the keyword of the clause in whose list a flow is a whole term, or NULL. */
static const struct sql_token *flow_clause(const struct flow *flow)
{
    const struct sql_token *after = flow->last + 1;

    if (!sql_token_is(flow->first - 1, "select distinct all by ,") ||
        (sql_token_is(after, "collate") &&
         (sql_token_is(after + 2, OPERATORS) ||
          (after[2].kind == TOKEN_SYMBOL && !sql_token_is(after + 2, ", )")))))
        return NULL;
    if (after->kind != TOKEN_END && !sql_token_is(after, TERM_ENDS " collate") && !flow_alias(flow))
        return NULL;
    return rewrite_find(flow->first, -1, "select from group order partition limit values");
}

/* Returns whether the result columns of a SELECT are compared or renamed by a compound. */
static bool rewrite_is_compound(const struct rewriter *rewriter, const struct sql_token *select)
{
    const struct sql_token *first =
        select->open ? select->open + 1 : rewriter->texts[rewriter->current]->first;
    const struct sql_token *token = rewrite_find(first, 1, COMPOUND);
    bool is_last = !select->open && (rewriter->current == 1 || !rewriter->texts[1]->first);

    if (!token)
        return false;
    while (token && sql_token_is(token + 1, "all"))
        token = rewrite_find(token + 1, 1, COMPOUND " order");
    return token || !is_last;
}

/* Follows the names in `WITH t(a, b) AS (`, which ends with the token `open`. */
static void rewriter_follow_list(struct rewriter *rewriter, const struct sql_token *open)
{
    const struct sql_token *token = open - 1;

    while (sql_token_is(token, "materialized not"))
        token--;
    if (!sql_token_is(token, "as") || !sql_token_is(--token, ")"))
        return;
    for (const struct sql_token *name = token[-1].open + 1; name < token; name += 2)
        rewriter_follow(rewriter, name->name);
}

bool sql_is_in_compound(const struct sql_token *token)
{
    return rewrite_find(token, -1, COMPOUND) || rewrite_find(token, 1, COMPOUND);
}

/* Returns the first SELECT of the compound statement that has a SELECT. */
static const struct sql_token *rewrite_first_select(const struct sql_token *select)
{
    const struct sql_token *first = select;

    for (; select->kind != TOKEN_END && select->depth >= first->depth; select--)
        first = select->depth == first->depth && sql_token_is(select, "select") ? select : first;
    return first;
}

/* The tokens of one item of a list, and the token after them. */
struct item {
    const struct sql_token *first, *end;
};

/* Returns the item that begins at a token, and ends before one of some words. */
static struct item item_at(const struct sql_token *first, const char *ends)
{
    struct item item = {first, first};

    while (item.end->kind != TOKEN_END && item.end->depth >= first->depth &&
           (item.end->depth > first->depth || item.end == first || !sql_token_is(item.end, ends) ||
            sql_token_is(item.end - 1, "distinct .")))
        item.end++;
    return item;
}

/* Returns the result column at a position, counting from 1, or the last one if there are fewer. */
static struct item item_of_select(const struct sql_token *select, unsigned position)
{
    struct item item = {.end = select + sql_token_is(select + 1, "distinct all")};

    do
        item = item_at(item.end + 1, ", from where group order limit " COMPOUND);
    while (--position > 0 && sql_token_is(item.end, ","));
    return item;
}

/* Returns the position of the result column with a token, if no * precedes it. */
static unsigned rewrite_position(const struct sql_token *token)
{
    unsigned position = 1;

    for (; (token = rewrite_find(token - 1, -1, "select ,")) && sql_token_is(token, ",");)
        position++;
    return position;
}

/* Returns whether a term of ORDER BY is the name or the expression of a result column. */
static bool item_matches(struct item term, struct item column)
{
    const struct sql_token *name = term.end - 1, *last = column.end - 1;

    last -= sql_token_is(last - 1, "collate") ? 2 : 0;
    if (sql_token_is_name(name) && flow_at(name).first == term.first &&
        (term.first == name || flow_at(last).first == last) &&
        sql_tokens_name(last, last + 1, name->name))
        return true;
    for (; term.first < term.end; term.first++, column.first++)
        if (column.first == column.end ||
            !(slice_equal(term.first->text, column.first->text) ||
              (sql_token_is_name(term.first) &&
               sql_tokens_name(column.first, column.first + 1, term.first->name))))
            return false;
    return column.first == column.end || sql_token_is(column.first, "as collate") ||
           column.first + 1 == column.end;
}

/* Returns whether ORDER BY may sort the result column at a position of a SELECT. After a *, the
 * column may also be at any later position. */
static bool select_sorts(const struct sql_token *select, unsigned position, bool follows_star)
{
    const struct sql_token *order = rewrite_find(select, 1, "order");
    ptrdiff_t budget = MATCHED_MAX;

    for (select = order ? rewrite_first_select(select) : NULL; select;
         select = rewrite_find(select + 1, 1, "select")) {
        struct item column = item_of_select(select, position);

        for (const struct sql_token *start = order + 1; start && !sql_token_is(start, "limit");
             start = rewrite_find(start + 1, 1, ", limit")) {
            struct item term = item_at(start + 1, ", asc desc nulls collate limit");
            bool is_position = term.first + 1 == term.end && term.first->kind == TOKEN_NUMBER;

            if ((budget -= term.end - start) < 0 ||
                (!is_position   ? item_matches(term, column)
                 : follows_star ? sql_real(term.first->text) >= position
                                : sql_real(term.first->text) == position))
                return true;
        }
    }
    return false;
}

bool sql_is_sorted_result(const struct sql_token *token)
{
    const struct sql_token *select = rewrite_find(token, -1, "select");
    unsigned position = rewrite_position(token);
    bool follows_star = false, is_sorted;

    for (const struct sql_token *other = select; other < token; other++)
        follows_star |= other->depth == select->depth && sql_token_is_star(other);
    while (!(is_sorted = select_sorts(select, position, follows_star)) && select->open &&
           sql_token_is(select->open - 1, "from") && sql_token_is(select->open - 2, "*") &&
           sql_token_is(select->open - 3 - sql_token_is(select->open - 3, "distinct"), "select"))
        select =
            select->open - 3 - sql_token_is(select->open - 3, "distinct"); /* SELECT * FROM ( */
    return is_sorted;
}

/* Follows the name under which other statements read a result column. In a compound statement, that
 * is its name in the first SELECT. */
static void flow_export(struct rewriter *rewriter, const struct flow *flow,
                        const struct sql_token *select)
{
    const struct sql_text *text = rewriter->texts[rewriter->current];
    const struct sql_token *from = select->open ?: text->first;
    const struct sql_token *to = select->open ? rewrite_close(from) : text->end;
    const struct sql_token *name =
        item_of_select(rewrite_first_select(select), rewrite_position(flow->first)).end - 1;

    for (unsigned i = 0; i < 2 && sql_token_is_name(name); i++) {
        text = rewriter->texts[i];
        for (const struct sql_token *token = text->first;
             (token = sql_tokens_name(token, text->end, name->name)); token++)
            rewriter->marks[i][token - text->first].is_followed |=
                i > rewriter->current || (i == rewriter->current && (token < from || token > to));
    }
}

/* Handles a flow that is a result column. Returns whether it continues as a scalar subquery. */
static bool flow_select(struct rewriter *rewriter, struct flow *flow,
                        const struct sql_token *select)
{
    const struct sql_token *open = select->open, *after = flow->last + 1;
    const struct sql_token *alias = flow_alias(flow);
    bool is_operand = open && !sql_usage_is_table(open);

    if (alias) {
        rewriter_follow(rewriter, alias->name);
        rewriter_mark(rewriter, alias)->is_done = true;
    }
    if (rewriter->follows_json && !is_operand)
        flow_export(rewriter, flow, select);
    if (rewriter->follows_json && sql_is_sorted_result(flow->first)) {
        flow_refuse(rewriter, flow, NUMBER_TEXT);
        rewriter_mark(rewriter, flow->name)->needs_alias =
            !alias && flow->last == flow->name && flow->first == flow_at(flow->name).first &&
            sql_token_is_name(flow->name) && !sql_token_is(after, "collate");
    }
    if (is_operand && sql_token_is(open - 1, "in exists")) {
        flow_wrap(rewriter, flow, WRAP_NUMBER);
        return false;
    }
    rewriter->is_unfit |= sql_token_is(after, "collate") || rewrite_is_compound(rewriter, select);
    if (is_operand) {
        rewriter->is_unfit |= sql_token_is(rewrite_find(select, 1, ", from") ?: select, ",");
        flow_extend(rewriter, flow, open, rewrite_close(open), false);
        return true;
    }
    rewriter->is_unfit |= flow->is_number;
    if (open)
        rewriter_follow_list(rewriter, open);
    return false;
}

/* Returns whether a flow is only a name that the SELECT of an ORDER BY defines. Within a function,
 * a field of the same name would take precedence. */
static bool flow_is_alias(const struct flow *flow, const struct sql_token *order)
{
    const struct sql_token *first = flow->first;

    while (sql_token_is(first, "("))
        first++;
    for (const struct sql_token *token = order;
         first == flow->name && token->kind != TOKEN_END && token->depth >= order->depth; token--)
        if (token->depth == order->depth && sql_tokens_name(token, token + 1, flow->name->name) &&
            sql_token_defines_name(token))
            return true;
    return false;
}

static void flow_sort(struct rewriter *rewriter, const struct flow *flow,
                      const struct sql_token *order)
{
    if (flow_is_alias(flow, order)) {
        rewriter->sorts_by_alias = true;
        return;
    }
    flow_refuse(rewriter, flow, NUMBER_TEXT);
    if (flow->is_mixed)
        flow_skip_blank(rewriter, flow, WRAP_FILLED);
    flow_wrap(rewriter, flow, WRAP_RANK);
}

/* Returns the nearest token of the other operand if <, <=, >, >= or BETWEEN begins (for a `step` of
 * 1) or ends at a token, and otherwise NULL. */
static const struct sql_token *rewrite_range(const struct sql_token *token, int step)
{
    unsigned signs = 0;

    token += step > 0 && sql_token_is(token, "not");
    token = step < 0 ? sql_token_between(token) ?: token : token;
    for (; sql_token_is(token, "< > = between"); token += step)
        signs += !sql_token_is(token, "=");
    return signs == 1 && !(step < 0 && sql_token_is(token, "-")) ? token : NULL;
}

/* Returns whether =, <> or IN compares a flow only with strings. */
static bool flow_equals_strings(const struct flow *flow)
{
    const struct sql_token *token = flow->last + 1;

    if (sql_token_is(flow->first - 1, "=") && flow->first[-2].kind == TOKEN_STRING)
        return true;
    while (sql_token_is(token, "= ! < > not in"))
        token++;
    if (!sql_token_is(token - 1, "in"))
        return sql_token_is(token - 1, "= >") && token->kind == TOKEN_STRING;
    while (sql_token_is(token, "( ,") && token[1].kind == TOKEN_STRING)
        token += 2;
    return sql_token_is(token, ")");
}

/* Returns whether =, <> or IN compares a flow with a number. */
static bool flow_equals_number(const struct flow *flow)
{
    const struct sql_token *token = flow->last + 1;

    if (sql_token_is(flow->first - 1, "=") && flow->first[-2].kind == TOKEN_NUMBER)
        return true;
    while (sql_token_is(token, "= ! < > not in"))
        token++;
    if (token == flow->last + 1)
        return false;
    while (sql_token_is(token, "( -"))
        token++;
    return token->kind == TOKEN_NUMBER;
}

/* Returns whether the result of -> is compared with a string that no JSON string can equal. */
static bool flow_lacks_quotes(const struct flow *flow)
{
    const struct sql_token *token = flow->last + 1;

    while (sql_token_is(token, "= ! < > not in ("))
        token++;
    token = token->kind == TOKEN_STRING ? token : flow->first - 2;
    return flow->is_json && token->kind == TOKEN_STRING &&
           (!jsonscan_is_valid(token->name) || jsonscan_is_decimal(token->name));
}

/* Returns whether a flow is an operand of -> or ->>, which bind more tightly than the rest. */
static bool flow_touches_arrow(const struct flow *flow)
{
    const struct sql_token *before = flow->first - 1, *after = flow->last + 1;

    return (sql_token_is(after, "-") && sql_token_is(after + 1, ">")) ||
           (sql_token_is(before, ">") &&
            sql_token_is(before - 1 - sql_token_is(before - 1, ">"), "-"));
}

/* Returns whether a flow is one of the names in `a = b`. A join needs them without functions to use
 * a hash table, and may mean either their numbers or their texts. */
static bool flow_is_joined(const struct flow *flow)
{
    const struct sql_token *before = flow->first - 1, *after = flow->last + 1;

    return flow->last == flow->name &&
           ((sql_token_is(after, "=") && sql_token_is_name(after + 1) &&
             !sql_token_is(after + 1, "true false") && !sql_token_is(after + 2, "( + - * /")) ||
            (sql_token_is(before, "=") && sql_token_is_name(before - 1)));
}

/* Handles a flow that is the operand of an operator or function. */
static void flow_consume(struct rewriter *rewriter, const struct flow *flow)
{
    const struct sql_token *before = flow->first - 1, *open = flow->first->open;
    const struct sql_token *after = flow->last + (sql_token_is(flow->last + 1, "collate") ? 3 : 1);
    const struct sql_token *other = rewrite_range(after, 1) ?: rewrite_range(before, -1);
    bool is_argument =
        open && sql_token_is(before, "( , distinct") && sql_token_is(after, ") , as");
    const struct sql_token *call = is_argument ? open - 1 : &(struct sql_token){};
    unsigned use = sql_usage_conversion(before, after);

    if (!use && flow_equals_strings(flow) && flow_lacks_quotes(flow))
        flow_refuse(rewriter, flow, SEEN_WORDS);
    if (use == USE_CHARACTERS || sql_token_is(before, "like glob") || flow_touches_arrow(flow) ||
        sql_token_is(call, TEXT_FUNCTIONS) ||
        (!use && (other ? other->kind == TOKEN_STRING : flow_equals_strings(flow)))) {
        rewriter->is_unfit |= flow->is_number;
        flow_wrap(rewriter, flow, WRAP_STORED);
        return;
    }
    if (!use && (other || flow_equals_number(flow)))
        flow_refuse(rewriter, flow, NUMBER_TEXT);
    if (use == USE_ARITHMETIC || (other && sql_usage_is_number(other)))
        flow_refuse(rewriter, flow, SEEN_WORDS);
    if (use == USE_ARITHMETIC || other)
        flow_skip_blank(rewriter, flow, WRAP_CHECK);
    else if (sql_token_is(call, "count cast"))
        flow_skip_blank(rewriter, flow, WRAP_FILLED);
    rewriter->is_unfit |= flow_is_joined(flow) || sql_token_is(call, "using");
    if (!sql_token_is(call, "count"))
        flow_wrap(rewriter, flow, WRAP_NUMBER);
}

static void rewriter_trace(struct rewriter *rewriter, struct flow flow)
{
    const struct sql_token *clause;

    do {
        while (flow_widen(rewriter, &flow))
            continue;
        clause = flow_clause(&flow);
    } while (clause && sql_token_is(clause, "select") && flow_select(rewriter, &flow, clause));
    if (!clause || sql_token_is(clause, "from limit values"))
        flow_consume(rewriter, &flow);
    else if (sql_token_is(clause, "order"))
        flow_sort(rewriter, &flow, clause);
}

static bool rewrite_is_mention(const struct sql_token *name)
{
    const struct sql_token *close = name + 1;

    while (sql_token_is(close, ",") && sql_token_is_name(close + 1))
        close += 2;
    if (sql_token_is(close, ")") && sql_token_is(close + 1, "as") &&
        sql_token_is(close + 2, "( not materialized"))
        return false; /* WITH t(name) AS ( */
    return sql_token_may_be_column(name) && !sql_token_is_table(name) &&
           !(sql_token_is(name + 1, "as") && sql_token_is(name + 2, "( not materialized"));
}

/* Finds the places where a statement uses columns without their names. */
static void rewriter_survey(struct rewriter *rewriter)
{
    const struct sql_text *text = rewriter->texts[rewriter->current];

    for (const struct sql_token *token = text->first; token < text->end; token++) {
        const struct sql_token *open = token->open;

        rewriter->is_unfit |= sql_token_is(token, "natural") ||
                              (sql_token_is(token, "in") && !sql_token_is(token + 1, "("));
        if (token->kind == TOKEN_NUMBER && sql_token_is(token - 1, "by ,") &&
            !rewriter->sorts_by_alias && (!open || sql_token_is(open + 1, "select with")))
            rewriter->sorts_by_alias = sql_token_is(
                rewrite_find(token, -1, "select group order limit values") ?: token, "order");
        if (token->kind == TOKEN_QUOTED && memchr(token->name.data, '(', token->name.size))
            rewriter_mark(rewriter, token)->is_followed = true; /* such as "max(v)" */
        if (!sql_token_is_star(token) || (open && sql_token_is(open - 1, "exists")))
            continue;
        if (rewrite_is_compound(rewriter, token) || (open && !sql_usage_is_table(open)))
            rewriter->is_unfit = true;
        else if (open)
            rewriter_follow_list(rewriter, open);
    }
}

/* Handles the mentions that have been found since the last call, and returns their number. */
static unsigned rewriter_pass(struct rewriter *rewriter)
{
    const struct sql_text *text = rewriter->texts[rewriter->current];
    unsigned count = 0;

    for (const struct sql_token *token = text->first; token < text->end && count <= MENTIONS_MAX;
         token++) {
        struct mark *mark = rewriter_mark(rewriter, token);

        if (!mark->is_followed || mark->is_done)
            continue;
        mark->is_done = true;
        count++;
        if (rewrite_is_mention(token))
            rewriter_trace(rewriter, flow_at(token));
    }
    return count;
}

static void rewriter_run(struct rewriter *rewriter)
{
    unsigned total = 0, before;

    for (rewriter->current = 0; rewriter->current < 2; rewriter->current++)
        rewriter_survey(rewriter);
    do {
        before = total;
        for (rewriter->current = 0; rewriter->current < 2; rewriter->current++)
            total += rewriter_pass(rewriter);
    } while (total > before && total <= MENTIONS_MAX);
    rewriter->is_unfit |= total > MENTIONS_MAX;
}

/* Returns the first token of a chain of ->, ->> and || that ends with the token `last`. */
static const struct sql_token *rewrite_chain(const struct sql_token *last)
{
    for (;;) {
        const struct sql_token *first = flow_at(last).first;

        if (sql_token_is(last, ")")) {
            first = sql_token_is(last - 1, "(") ? last - 1 : last[-1].open;
            first -=
                first[-1].kind == TOKEN_WORD &&
                !sql_token_is(first - 1, "select distinct all on where having and or not by "
                                         "when then else between case is like glob limit from");
        } else if (sql_token_is(last, "end")) {
            first = rewrite_case(last - 1, -1);
        }
        if (first < last && sql_token_is(first, "over filter") && !sql_token_is(first + 1, "."))
            last = first - 1;
        else if (sql_token_is(first - 1, "over collate"))
            last = first - 2;
        else if (sql_token_is(first - 1, ">") && sql_token_is(first - 2, ">") &&
                 sql_token_is(first - 3, "-"))
            last = first - 4;
        else if ((sql_token_is(first - 1, ">") && sql_token_is(first - 2, "-")) ||
                 (sql_token_is(first - 1, "|") && sql_token_is(first - 2, "|")))
            last = first - 3;
        else
            return first;
    }
}

/* Returns the flow of the ->, ->> or json_extract at a token. It has no `name` if there is none, or
 * if another such operator takes its result. */
static struct flow flow_of_json(const struct sql_token *token)
{
    const struct sql_token *first = token, *last;
    bool is_json = sql_token_is(token, "-") && !sql_token_is(token + 2, ">");

    if (sql_token_is(token, "json_extract") && sql_token_is(token + 1, "(")) {
        last = rewrite_close(token + 1);
    } else if (sql_token_is(token, "-") && sql_token_is(token + 1, ">")) {
        last = token + 3 - is_json;
        last += sql_token_is(last, "-");
        last += sql_token_is(last + 1, ".")
                    ? 2
                    : sql_token_is_name(last) && sql_token_is(last + 1, "(");
        last = sql_token_is(last, "(") ? rewrite_close(last) : last;
        first = NULL;
    } else {
        return (struct flow){};
    }
    if ((sql_token_is(last + 1, "- |") && sql_token_is(last + 2, "> |")) ||
        sql_token_is(last, "case"))
        return (struct flow){};
    first = first ?: rewrite_chain(token - 1);
    return (struct flow){
        .name = last, .first = first, .last = last, .origin = first, .is_json = is_json};
}

/* Runs the pass for JSON, and keeps only the calls that it has inserted. */
static void rewriter_run_json(struct rewriter *rewriter)
{
    bool has_rows = false, has_parts = false;
    unsigned count = 0;

    rewriter->follows_json = true;
    for (rewriter->current = 0; rewriter->current < 2; rewriter->current++) {
        const struct sql_text *text = rewriter->texts[rewriter->current];

        for (const struct sql_token *token = text->first; token < text->end && count < MENTIONS_MAX;
             token++) {
            struct flow flow = flow_of_json(token);

            rewriter_mark(rewriter, token)->is_followed |=
                sql_token_is_of_json_table(token) && sql_name_equal(token->name, "key");
            has_parts |= sql_token_is(token, "split") && sql_token_is(token + 1, "(");
            has_rows |= sql_token_is(token, "json_each json_tree") &&
                        !(token->open && sql_list_at(token->open).size > 0);
            if (!flow.name)
                continue;
            count++;
            rewriter_trace(rewriter, flow);
        }
    }
    if (has_rows) {
        rewriter_follow(rewriter, slice_text("value"));
        rewriter_follow(rewriter, slice_text("atom"));
    }
    if (has_parts)
        rewriter_follow(rewriter, slice_text("part"));
    if (has_rows || has_parts || count > 0)
        rewriter_run(rewriter);
    for (unsigned i = 0; i < 2; i++)
        for (ptrdiff_t at = 0; at < rewriter->texts[i]->end - rewriter->texts[i]->first; at++)
            rewriter->marks[i][at].is_followed = rewriter->marks[i][at].is_done = false;
    rewriter->follows_json = rewriter->is_unfit = false;
}

static bool rewriter_open(struct rewriter *rewriter, const struct sql_plan *plan)
{
    static const struct sql_text NO_TEXT;

    *rewriter = (struct rewriter){
        .texts = {&plan->bound, plan->is_map_reduce ? &plan->bound_reduce : &NO_TEXT}};
    rewriter->marks[0] =
        calloc((size_t)(plan->bound.end - plan->bound.first) + 1, sizeof(struct mark));
    rewriter->marks[1] = calloc((size_t)(plan->bound_reduce.end - plan->bound_reduce.first) + 1,
                                sizeof(struct mark));
    return rewriter->marks[0] && rewriter->marks[1];
}

static void rewriter_close(struct rewriter *rewriter)
{
    free(rewriter->marks[0]);
    free(rewriter->marks[1]);
}

/* SQLite names a result column without an alias after its text, which rewriting changes. If such a
 * column of a subquery ends at `last` and the statement refers to it, this keeps its name. */
static void rewriter_keep_name(const struct rewriter *rewriter, const struct sql_token *last,
                               sqlite3_str *out)
{
    const struct sql_text *text = rewriter->texts[rewriter->current];
    const struct sql_token *first, *clause;
    bool is_changed = false;
    struct slice name;

    if (!last->open || !sql_token_is(last + 1, TERM_ENDS) || sql_token_is(last, "( distinct") ||
        !(first = rewrite_find(last, -1, "select ,")) ||
        (sql_token_is_name(last) && !sql_token_is(last, "end null") &&
         sql_token_defines_name(last)))
        return;
    first += 1 + sql_token_is(first + 1, "distinct all");
    for (const struct sql_token *token = first; token <= last; token++)
        is_changed |= rewriter_mark(rewriter, token)->opens != 0;
    if (!is_changed)
        return;
    name =
        slice_of(first->text.data, (size_t)(last->text.data - first->text.data) + last->text.size);
    clause = rewrite_find(last, -1, "select from where group having window order limit values");
    if (clause && sql_token_is(clause, "select") && sql_usage_is_table(last->open) &&
        first < last && sql_tokens_name(text->first, text->end, name))
        sqlite3_str_appendf(out, " AS \"%.*w\"", (int)name.size, name.data);
}

static bool rewriter_write(struct rewriter *rewriter, unsigned index, struct sql_text *into)
{
    static const char *const OPENS[WRAPS] = {" \"#plain\"(", " \"#stored\"(", " \"#number\"(",
                                             " \"#rank\"(",  " \"#pair\"(",   " \"#check\"(",
                                             " nullif("};
    const struct sql_text *text = rewriter->texts[index];
    sqlite3_str *out = sqlite3_str_new(NULL);
    const char *copied = text->text;
    bool is_ok;

    rewriter->current = index;
    for (const struct sql_token *token = text->first; token < text->end; token++) {
        const struct mark *mark = rewriter_mark(rewriter, token);
        const char *start = (const char *)token->text.data;

        sqlite3_str_append(out, copied, (int)(start - copied));
        for (unsigned wrap = 0; wrap < WRAPS; wrap++)
            sqlite3_str_appendall(out, mark->opens >> wrap & 1 ? OPENS[wrap] : "");
        sqlite3_str_append(out, start, (int)token->text.size);
        copied = start + token->text.size;
        for (unsigned wrap = WRAPS; wrap-- > 0;) {
            if (!(mark->closes >> wrap & 1))
                continue;
            if (wrap == WRAP_RANK || wrap == WRAP_CHECK)
                sqlite3_str_appendf(out, ", '%.*q'", (int)mark->name->name.size,
                                    mark->name->name.data);
            if (wrap == WRAP_PLAIN)
                sqlite3_str_appendf(out, ", %d", mark->refused);
            sqlite3_str_appendall(out, wrap == WRAP_FILLED ? ", '')" : ")");
        }
        if (mark->needs_alias)
            sqlite3_str_appendf(out, " AS \"%.*w\"", (int)token->name.size, token->name.data);
        else
            rewriter_keep_name(rewriter, token, out);
    }
    sql_text_close(into);
    is_ok = sqlite3_str_errcode(out) == SQLITE_OK &&
            sql_text_open(into, slice_of(sqlite3_str_value(out), (size_t)sqlite3_str_length(out)));
    sqlite3_free(sqlite3_str_finish(out));
    return is_ok;
}

bool sql_rewrite_fits(const struct sql_plan *plan, struct sql_column *column)
{
    struct rewriter rewriter;
    bool is_ok = rewriter_open(&rewriter, plan);

    if (is_ok) {
        rewriter_follow(&rewriter, slice_text(column->name));
        rewriter_run(&rewriter);
    }
    rewriter_close(&rewriter);
    column->is_checked = rewriter.has_checks;
    return is_ok && !rewriter.is_unfit &&
           !(rewriter.sorts_by_alias && (column->seen & SEEN_AMOUNT) && (column->uses & USE_ORDER));
}

bool sql_rewrite(struct sql_plan *plan)
{
    struct rewriter rewriter;
    bool is_ok = rewriter_open(&rewriter, plan), is_needed = false;

    if (is_ok)
        rewriter_run_json(&rewriter);
    for (uint32_t i = 0; is_ok && i < plan->input_count; i++) {
        const struct sql_table *table = &plan->inputs[i].table;

        array_each (const struct sql_column, column, table->columns, table->count) {
            if (column->is_numeric)
                rewriter_follow(&rewriter, slice_text(column->name));
            is_needed |= column->is_numeric;
            rewriter.has_pairs |= column->is_paired;
        }
    }
    if (is_needed)
        rewriter_run(&rewriter);
    is_needed |= rewriter.has_plain;
    if (is_needed) {
        is_ok = !rewriter.is_unfit && rewriter_write(&rewriter, 0, &plan->rewritten) &&
                (!plan->is_map_reduce || rewriter_write(&rewriter, 1, &plan->rewritten_reduce));
    }
    plan->run = is_needed ? &plan->rewritten : &plan->bound;
    plan->run_reduce = is_needed ? &plan->rewritten_reduce : &plan->bound_reduce;
    rewriter_close(&rewriter);
    return is_ok;
}
