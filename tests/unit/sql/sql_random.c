/* sql_random.c: see sql_random.h.
 *
 * The statements are built so that SQL determines their result. A group, DISTINCT, min and max may
 * return either of 1 and 1.0, so only operations that treat both alike are applied to them. Sums
 * that are filtered or sorted add multiples of 1/4, which is exact in any order. */
#include "sql_random.h"

#include <ctype.h>

#include "test.h"
#include "prng.h"

#define DEPTH_MAX 4
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

static struct prng prng;

void sql_random_seed(uint64_t seed)
{
    prng_init(&prng, seed);
}

unsigned sql_random_below(size_t bound)
{
    return (unsigned)prng_below(&prng, bound);
}

static bool chance(unsigned percent)
{
    return sql_random_below(100) < percent;
}

void text_add(char text[TEXT_MAX], const char *format, ...)
{
    size_t size = strlen(text);
    va_list arguments;

    va_start(arguments, format);
    size += (size_t)vsnprintf(text + size, TEXT_MAX - size, format, arguments);
    va_end(arguments);
    assert_true(size < TEXT_MAX);
}

/* Returns the n-th of the alternatives that are separated by ';', or an empty slice. */
static struct slice alternative(const char *list, unsigned n)
{
    for (; n > 0 && list; n--)
        list = strchr(list, ';') ? strchr(list, ';') + 1 : NULL;
    return list ? slice_of(list, strcspn(list, ";")) : SLICE_NONE;
}

static struct slice pick(const char *list)
{
    unsigned count = 1;

    for (const char *at = list; *at; at++)
        count += *at == ';';
    return alternative(list, sql_random_below(count));
}

#define SHOW(slice) (int)(slice).size, (const char *)(slice).data

/* --- documents */

/* No string is a number or empty, because unlike SQLite we read those as numbers or as NULL, or
 * refuse to compare them. sql_decimal_test.c covers them. */
#define MIXED                                                                                      \
    "1;1.0;2;-3;0;2.5;1e2;-0.125;true;false;null;\"01x\";\" \";\"a\";\"A\";\"2.5x\";\"é\";"        \
    "\"\\u00e9\";"                                                                                 \
    "\"it's\";\"a\\\"b\\\\c\\n\";\"\\ud83d\\ude00\";9007199254740992;9007199254740993;[1, \"a\"];" \
    "9007199254740992.0;-9223372036854775807;1.8446744073709552e19;{ \"x\" : [ ] }"

static const struct {
    const char *name, *values;
} FIELDS[] = {
    {"a", MIXED},
    {"b", MIXED},
    {"i", "0;1;2;3;-1;7;null"},
    {"n", "1;1.0;2;0.25;-7.5;1000;40;true;null"},
    {"r", "0.1;0.7;3.14159;-2.2;1e-3;123.456;5"},
    {"big", "9007199254740993;9007199254740995;36028797018963969;1"},
    {"s", "\"a\";\"A\";\"b\";\"B \";\"ab\";\"日本\";\"010x\";\"09x\";\"%_\";\" \";\"--\";null"},
    {"o", "{\"x\":1};{\"x\": \"a\", \"y\": [1, 2]};{\"x\":{\"z\":null}};[3,4.5];{};null"},
    {"größe", "1;2;\"L\""},
    {"order", "1;2;3"},
    {"count", "1;5"},
    {"first name", "\"a\";\"z\";4"},
};

void sql_random_document(char text[TEXT_MAX], bool is_complete)
{
    unsigned first = sql_random_below(COUNT(FIELDS));

    if (!is_complete && chance(8)) {
        struct slice value = pick("plain text;017x;[1,2];{\"a\":1;{};\"a\"");

        text_add(text, "%.*s", SHOW(value));
        return;
    }
    for (unsigned i = 0; i < COUNT(FIELDS); i++) {
        const char *name = FIELDS[(first + i) % COUNT(FIELDS)].name;
        struct slice value = pick(FIELDS[(first + i) % COUNT(FIELDS)].values);

        if (is_complete || i == 0 || chance(80))
            text_add(text, chance(80) ? "%s\"%s\":%.*s" : "%s\n\"%s\" : %.*s ", i ? "," : "{", name,
                     SHOW(value));
    }
    text_add(text, "}");
}

const char *sql_random_field(unsigned index)
{
    return index < COUNT(FIELDS) ? FIELDS[index].name : NULL;
}

/* --- statements. They are first written as words separated by single spaces:
 *
 *   %e      an alternative of the rule e; with %ex, its fields are qualified by the table x
 *   $name   a field, and &name any other name; '~' stands for a space
 *   #7      a constant, which becomes a literal or a parameter; # is a random one */

static const struct {
    const char *sql, *json;
} CONSTANTS[] = {
    {"0", "0"},
    {"1", "1"},
    {"2", "2"},
    {"3", "3"},
    {"7", "7"},
    {"-1", "-1"},
    {"1.0", "1.0"},
    {".25e1", "2.5"},
    {"0x28", "40"},
    {"NULL", "null"},
    {"TRUE", "true"},
    {"'1'", "\"1\""},
    {"'a'", "\"a\""},
    {"''", "\"\""},
    {"'é'", "\"\\u00e9\""},
    {"'it''s'", "\"it's\""},
    {"'k1'", "\"k1\""},
    {"'ü/4'", "\"ü/4\""},
    {"'a%'", "\"a%\""},
    {"') FROM t -- ?'", "\") FROM t -- ?\""},
    {"9007199254740993", "9007199254740993"},
};

/* The first alternative of each rule leads to no recursion. */
static const char *const RULES[128] = {
    ['f'] = "$a;$a;$b;$i;$i;$n;$s;$s;$r;$big;$o;$größe;$order;$first~name;$key;$size;$value;"
            "$count",
    /* an expression with a field in it, and any expression */
    ['x'] =
        "%f;%f;%f;%f;%f + %e;%e - %f;%f * %e;%f / %e;$i % #2;%f || %e;- %f;( %x );( %p );"
        "coalesce ( %x , %e );nullif ( %x , %e );typeof ( %x );length ( %x );upper ( %x );"
        "max ( %x , %e );min ( %e , %x , %e );substr ( %x , #1 , #2 );CAST ( %x AS TEXT ) || '';"
        "CAST ( %x AS INTEGER );CAST ( %x AS REAL );( $o ->> 'x' );( $o -> '$.y[0]' );quote ( %x );"
        "CASE WHEN %p THEN %e ELSE %e END;CASE %f WHEN %e THEN %e END;json_array ( %f , # )",
    ['e'] = "%f;#;#;%x",
    ['c'] = "=;==;<>;!=;<;<=;>;>=;IS;IS NOT;IS DISTINCT FROM;IS NOT DISTINCT FROM",
    ['p'] = "%f %c #;%x %c %e;%e %c %x;%f;%f IS NULL;%f NOTNULL;%f NOT NULL;%p AND %p;%p OR %p;"
            "NOT %p;( %p OR %p ) AND %p;%f IN ( # , # , # );%f NOT IN ( # , %e );%f LIKE #18;"
            "%f BETWEEN # AND %e;%f GLOB '[a1]*';$i > #0;$n < #8;%k;%k AND %p",
    ['k'] = "$key = #16;#17 = $key;$key IN ( #16 , 'k0' , #16 , # );$key > #16;$key LIKE 'K1%';"
            "$key = #16 OR %p;$key = 'k' || #1;$key = #16 IS NOT TRUE;"
            "%f IN ( SELECT value FROM json_each ( '[1,2.5,\"k1\",\"a\"]' ) );"
            "$i BETWEEN #0 AND $key = #16;$key NOT IN ( #16 )",
    /* Inside min or max, a collation would make 'a' and 'A' interchangeable. */
    ['w'] = ";;;;;;WHERE %p;WHERE %p;WHERE %p;WHERE %p;WHERE %p;WHERE %p;"
            "WHERE $s = #12 COLLATE NOCASE AND %p;WHERE $key = 'K1' COLLATE NOCASE",
    /* a number whose sums are exact */
    ['n'] = "$n;$i;$n * $i;$n + #1;$i > #1;length ( %f );coalesce ( $n , #7 );CAST ( $s AS REAL "
            ");$order",
    ['F'] = ";;;;FILTER ( WHERE %p )",
    /* an aggregate with an exact value and type */
    ['a'] = "count ( * ) %F;count ( );count ( %e ) %F;count ( ALL %x );count ( DISTINCT %x ) %F;"
            "sum ( %n ) %F;sum ( $big );total ( %n ) %F;avg ( %n ) %F;sum ( DISTINCT $i );"
            "avg ( DISTINCT $i );median ( %n );percentile ( %n , 25 );min ( $s );max ( $i ) %F;"
            "length ( group_concat ( %x ) );length ( group_concat ( $s , #12 ) );"
            "json_array_length ( json_group_array ( $s ) );count ( DISTINCT $s COLLATE NOCASE );"
            "lower ( max ( $s COLLATE NOCASE ) );%a + %a;%a / #2;typeof ( %a );%a || #;%a %c #;"
            "max ( %a , %a );CAST ( %a AS TEXT );CASE WHEN %a > #1 THEN %a END",
    /* one that may return 1 or 1.0, and one that is subject to rounding */
    ['m'] = "%a;%a;min ( %x ) %F;max ( %x ) %F;max ( DISTINCT %x );coalesce ( min ( %x ) , # )",
    ['r'] =
        "sum ( $r ) %F;avg ( $r );total ( $r * $i );avg ( $big );total ( $big );"
        "variance ( $r ) %F;variance ( %n );stddev ( %n );variance_pop ( $r );stddev_pop ( $n );"
        "percentile ( $r , 90 );sum ( $r ) / count ( * );variance ( DISTINCT $i )",
    ['d'] = ";;ASC;DESC;DESC;NULLS LAST;DESC NULLS FIRST",
    ['l'] = ";;LIMIT #3;LIMIT #4 OFFSET #2;LIMIT #1 , #3;LIMIT #0;LIMIT #5 OFFSET #3;LIMIT #1 + #1",
    ['j'] = "JOIN;LEFT JOIN;INNER JOIN;CROSS JOIN;FULL JOIN;RIGHT JOIN",
    ['u'] = "UNION;UNION ALL;INTERSECT;EXCEPT",
    ['W'] = "row_number ( );sum ( %n );count ( %x );lag ( %x );first_value ( %x );ntile ( 3 )",
};

/* Forms that the functions below do not build. ORDER BY at the end is always a total order. */
static const char *const FORMS =
    "SELECT $key , %x , max ( $key ) FROM &t %w;"
    "SELECT $i , %x , min ( $key ) , count ( * ) FROM &t %w GROUP BY $i;"
    "SELECT %x , %a FROM &t %w GROUP BY $key;"
    "SELECT $order + $i * 2 , $order - $i - 1 , %a FROM &t GROUP BY $order + $i , $i - 1 , $i , "
    "$order;"
    "SELECT lower ( $s ) , %a FROM &t %w GROUP BY $s COLLATE NOCASE;"
    "SELECT $s , %a FROM &t GROUP BY $s ORDER BY $s COLLATE NOCASE %d , 1 %l;"
    "SELECT $s COLLATE NOCASE AS &z , $key FROM &t %w ORDER BY &z %d , 2 %l;"
    "SELECT %a FROM &t GROUP BY CAST ( $i AS TEXT ) HAVING CAST ( $i AS TEXT ) %c #1;"
    "SELECT CAST ( $i AS TEXT ) AS &z , %a FROM &t GROUP BY &z HAVING &z %c #1;"
    "SELECT $i , $i %c CAST ( # AS TEXT ) , json_array ( $o -> 'x' ) FROM &t GROUP BY $i , $o , $o "
    "-> 'x';"
    "SELECT count ( * ) FROM ( SELECT DISTINCT $s COLLATE NOCASE FROM &t %w );"
    "SELECT count ( * ) FROM ( SELECT %x FROM &t %w LIMIT #3 );"
    "SELECT # FROM &t %w %l;"
    "SELECT $key , %x FROM &t %w ORDER BY ( SELECT # ) , #2 %d , 1 %l;"
    "SELECT %x , min ( $key ) , count ( DISTINCT %x ) FROM &t %w GROUP BY $i HAVING min ( $key ) > "
    "'k1';"
    "SELECT $i * 2 AS &z , %a FROM &t %w GROUP BY &z HAVING sum ( &z ) > #2;"
    "SELECT $i * 2 AS &z FROM &t GROUP BY $i ORDER BY count ( DISTINCT &z ) , total ( &z ) , 1 %l;"
    "SELECT json_array ( max ( $o -> '$.y' ) , %a ) FROM &t %w;"
    "SELECT %x FROM &t %w ORDER BY %a;"
    "SELECT %ex , %ey FROM &t &x %j &t AS &y ON %fx = %fy AND %py WHERE %px;"
    "SELECT &x . &key , &y . &key FROM &t &x %j &t &y ON %xx = %fy ORDER BY 1 , 2 %l;"
    "SELECT &x . &i , count ( * ) , sum ( %ny ) FROM &t &x %j &t &y USING ( &s ) GROUP BY 1;"
    "SELECT count ( * ) FROM &t &x , &t &y WHERE %fx %c %fy COLLATE NOCASE AND ( %px ) AND ( %py );"
    "SELECT $key FROM &t WHERE %x IN ( SELECT %x FROM &t %w );"
    "SELECT $key , %x FROM &t WHERE $n > ( SELECT avg ( %n ) FROM &t %w );"
    "SELECT %xx , ( SELECT count ( * ) FROM &t &y WHERE %fy = %fx ) FROM &t &x WHERE %px;"
    "SELECT &x . &key FROM &t &x WHERE NOT EXISTS ( SELECT 1 FROM &t &y WHERE %fy > %fx AND %py );"
    "SELECT &z , count ( * ) FROM ( SELECT %x AS &z FROM &t %w ) WHERE &z %c # GROUP BY &z;"
    "WITH &c AS ( SELECT $i , %a AS &z FROM &t %w GROUP BY $i ) SELECT * FROM &c ORDER BY 1 %l;"
    "SELECT %x , %e FROM &t %w %u SELECT %e , %x FROM &t %w;"
    "SELECT %x FROM &t %w %u SELECT %m FROM &t %w ORDER BY 1 %d %l;"
    "SELECT $key , %W OVER ( PARTITION BY %x ORDER BY %x %d , $key ) FROM &t %w;"
    "SELECT $key , rank ( ) OVER &w FROM &t %w WINDOW &w AS ( ORDER BY %x ) ORDER BY 2 , 1 %l;"
    "SELECT $key , count ( %x ) OVER ( ORDER BY $key ROWS #2 PRECEDING ) FROM &t %w;"
    "SELECT $i , sum ( count ( * ) ) OVER ( ORDER BY $i ) FROM &t %w GROUP BY $i;"
    "SELECT &x . &key , &j . &value FROM &t &x , json_each ( &x . &o ) &j WHERE %px";

static void expand_words(char out[TEXT_MAX], struct slice words, char table, unsigned depth)
{
    const char *at = (const char *)words.data, *end = at + words.size;

    for (int size; at < end; at += size + 1) {
        size = (int)strcspn(at, " ;");
        if (size > 1 && at[0] == '%') {
            const char *rule = RULES[(int)at[1]];

            expand_words(out, depth < DEPTH_MAX ? pick(rule) : alternative(rule, 0),
                         size > 2 ? at[2] : table, depth + 1);
        } else if (at[0] == '$' && table) {
            text_add(out, "&%c . &%.*s ", table, size - 1, at + 1);
        } else if (size == 1 && at[0] == '#') {
            text_add(out, "#%u ", sql_random_below(COUNT(CONSTANTS)));
        } else if (size > 0) {
            text_add(out, "%.*s ", size, at);
        }
    }
}

static void expand(char out[TEXT_MAX], const char *list)
{
    expand_words(out, pick(list), 0, 0);
}

/* Ends a result column. Returns whether it can be referred to as &zN. An alias may also hide a
 * field, which changes the meaning of that name in ORDER BY only. */
static bool alias_make(struct random_statement *s, unsigned column)
{
    unsigned kind = sql_random_below(10);

    if (kind < 4)
        text_add(s->words, "%s&z%u ", kind < 3 ? "AS " : "", column);
    else if (kind == 4 && !s->is_rounded[column])
        expand(s->words, "AS &a;AS &i;&s;AS &n;AS &c1;AS 'x'");
    return kind < 4;
}

static void from_make(struct random_statement *s)
{
    s->table = chance(20) ? "u" : "t";
    expand(s->words, s->table[0] == 'u' ? "FROM &t &u %w;FROM &t AS &u %w" : "FROM &t %w");
}

/* Sorts by the terms in `list`, then by all exact columns, so that tied rows are equal. */
static void order_make(struct random_statement *s, const char *list, unsigned columns,
                       unsigned aliases)
{
    text_add(s->words, "ORDER BY ");
    for (unsigned i = sql_random_below(3); i > 0; i--) {
        unsigned column = sql_random_below(columns);

        if (aliases >> column & 1 && !s->is_rounded[column])
            text_add(s->words, chance(70) ? "&z%u " : "&z%u IS NULL ", column);
        else
            expand(s->words, list);
        expand(s->words, "%d ,");
    }
    for (unsigned i = 0; i < columns; i++) {
        if (!s->is_rounded[i]) {
            text_add(s->words, "%s%u ", i ? ", " : "", i + 1);
            expand(s->words, "%d");
        }
    }
    expand(s->words, s->keeps_types ? ", $key %l" : "%l");
    s->is_ordered = true;
}

static void rows_make(struct random_statement *s)
{
    unsigned columns = 1 + sql_random_below(4), aliases = 0;

    s->keeps_types = chance(70);
    expand(s->words, s->keeps_types ? "SELECT;SELECT;SELECT ALL" : "SELECT DISTINCT");
    for (unsigned i = 0; i < columns; i++) {
        expand(s->words, i ? ", %x;, %e" : "%x");
        aliases |= (unsigned)alias_make(s, i) << i;
    }
    if (aliases & 1 && chance(30))
        expand(s->words, "FROM &t WHERE &z0 %c #;FROM &t WHERE %p AND &z0");
    else
        from_make(s);
    if (chance(60)) {
        order_make(s, s->keeps_types ? "%x;%x;%f COLLATE NOCASE;#1" : "1", columns, aliases);
    } else if (chance(30)) {
        expand(s->words, "%l");
        s->is_any_subset = true;
    }
}

static void groups_make(struct random_statement *s)
{
    unsigned terms = sql_random_below(3), shown = chance(80) ? terms : 0, aliases = 0;
    unsigned columns = shown + (shown ? sql_random_below(4) : 1 + sql_random_below(3));
    bool is_distinct = chance(10);
    static char term[2][TEXT_MAX], list[TEXT_MAX];

    text_add(s->words, is_distinct ? "SELECT DISTINCT " : "SELECT ");
    snprintf(list, sizeof(list), "%s", is_distinct ? "1" : "%m");
    for (unsigned i = 0; i < terms; i++) {
        term[i][0] = 0;
        expand(term[i], "%f;%x;$i;$s");
        if (!is_distinct)
            text_add(list, ";( %s)", term[i]);
    }
    for (unsigned i = 0; i < columns; i++) {
        text_add(s->words, "%s%s", i ? ", " : "", i < shown ? term[i] : "");
        s->is_rounded[i] = i > 0 && i >= shown && shown == terms && !is_distinct && chance(30);
        if (i >= shown)
            expand(s->words, s->is_rounded[i] ? "%r" : "%m");
        aliases |= (unsigned)alias_make(s, i) << i;
    }
    from_make(s);
    for (unsigned i = 0; i < terms; i++) {
        text_add(s->words, i ? ", " : "GROUP BY ");
        if (aliases >> i & 1 && shown && chance(50))
            text_add(s->words, "&z%u ", i);
        else if (shown && chance(30))
            text_add(s->words, "%u ", i + 1);
        else
            text_add(s->words, "%s", term[i]);
    }
    if (chance(35)) {
        text_add(s->words, "HAVING ");
        expand(s->words, aliases & 1 && chance(40) ? "&z0" : is_distinct ? "%m" : list);
        expand(s->words, "%c #;> #1;NOTNULL;> #0 OR %m %c #");
    }
    if (chance(60))
        order_make(s, list, columns, aliases);
}

static void name_render(struct random_statement *s, const char *word, int size)
{
    struct slice quotes = pick("\"\";``;[]");
    bool is_upper = chance(10);
    bool is_quoted = chance(20) || memchr(word, '~', (size_t)size) || !strncmp(word, "order ", 6);

    text_add(s->sql, "%.*s", is_quoted, (const char *)quotes.data);
    for (int i = 0; i < size; i++) { /* the names of namespaces are case-sensitive */
        bool is_changed = is_upper && word[i] >= 'a' && word[i] <= 'z' && strncmp(word, "t ", 2);

        text_add(s->sql, "%c", word[i] == '~' ? ' ' : is_changed ? word[i] - 'a' + 'A' : word[i]);
    }
    text_add(s->sql, "%.*s", is_quoted, (const char *)quotes.data + 1);
}

/* `style` is the first character of this statement's parameters, or a space for none. */
static void constant_render(struct random_statement *s, unsigned index, char style)
{
    char name[16];

    snprintf(name, sizeof(name), "\"p%u\"", index);
    if (style == ' ' || chance(40)) {
        text_add(s->sql, "%s", CONSTANTS[index].sql);
    } else if (style == '?') {
        text_add(s->sql, "?");
        text_add(s->params, "%s%s", s->params[0] ? "," : "[", CONSTANTS[index].json);
    } else {
        text_add(s->sql, ":p%u", index);
        if (!strstr(s->params, name))
            text_add(s->params, "%s%s:%s", s->params[0] ? "," : "{", name, CONSTANTS[index].json);
    }
}

/* Turns the words into SQL, with random spacing, comments, quotes and case. */
static void statement_render(struct random_statement *s)
{
    char style = "  ?:"[sql_random_below(4)];
    bool is_odd = chance(40);

    for (const char *at = s->words, *next; *at; at = next) {
        int size = (int)strcspn(at, " ");
        struct slice space =
            pick(is_odd ? " ; ; ; ;\n;\t ;/**/; /* ' ) FROM */ ; -- ?, \"\n" : " ");
        bool is_lower = is_odd && at[0] != '\'' && chance(50);

        next = at + size + 1;
        if (at[0] == '$' && s->table && chance(15))
            text_add(s->sql, "%s.", s->table);
        if (at[0] == '$' || at[0] == '&')
            name_render(s, at + 1, size - 1);
        else if (at[0] == '#')
            constant_render(s, (unsigned)strtoul(at + 1, NULL, 10), style);
        else
            for (int i = 0; i < size; i++)
                text_add(s->sql, "%c", is_lower ? tolower(at[i]) : at[i]);
        if (!(strchr("(),.", at[0]) || strchr("(),.", next[0])) || chance(30))
            text_add(s->sql, "%.*s", SHOW(space));
    }
    text_add(s->sql, "%s", chance(10) ? ";" : "");
    if (s->params[0])
        text_add(s->params, style == '?' ? "]" : "}");
}

void sql_random_statement(struct random_statement *s)
{
    unsigned kind = sql_random_below(10);

    memset(s, 0, sizeof(*s));
    if (kind < 3) {
        rows_make(s);
    } else if (kind < 7) {
        groups_make(s);
    } else {
        struct slice form = pick(FORMS);

        expand_words(s->words, form, 0, 0);
        s->is_ordered = memcmp(form.data + form.size - 2, "%l", 2) == 0;
    }
    statement_render(s);
}
