/* sql_dialect.c: makes a statement mean the same at every peer, whatever its time zone and its
 * version of SQLite. The dialect is that of 3.40, the oldest supported version, and local time is
 * UTC. sql_real.c and sql_format.c do the same for decimals, sql_document.h for JSON, and
 * sql_sum.c for sums. */
#include <float.h>
#include <gnu/libc-version.h>
#include <math.h>

#include "hash.h"
#include "sql_sqlite.h"

#define DIALECT_REVISION 8u /* raise it whenever the same map can give another output */

uint64_t sql_dialect_version(void)
{
    const char *sqlite = sqlite3_sourceid(), *libc = gnu_get_libc_version();
    uint64_t hash = hash_xxh64(DIALECT_REVISION << 8 | LDBL_MANT_DIG, sqlite, strlen(sqlite));

    return hash_xxh64(hash, libc, strlen(libc));
}

/* --- functions and syntax of later versions */

bool sql_dialect_has(const char *function)
{
    static const char FUNCTIONS[] =
        "-> ->> abs acos acosh asin asinh atan atan2 atanh avg ceil ceiling changes char coalesce "
        "cos cosh count cume_dist current_date current_time current_timestamp date datetime "
        "degrees dense_rank exp first_value floor format glob group_concat hex ifnull iif instr "
        "json json_array json_array_length json_extract json_group_array json_group_object "
        "json_insert json_object json_patch json_quote json_remove json_replace json_set json_type "
        "json_valid julianday lag last_insert_rowid last_value lead length like likelihood likely "
        "ln log log10 log2 lower ltrim match max min mod nth_value ntile nullif percent_rank pi "
        "pow power printf quote radians random randomblob rank replace round row_number rtrim sign "
        "sin sinh soundex sqlite_compileoption_get sqlite_compileoption_used sqlite_log "
        "sqlite_source_id sqlite_version sqrt strftime substr substring subtype sum tan tanh time "
        "total total_changes trim trunc typeof unicode unixepoch unlikely upper zeroblob "
        /* sql_decimal.c */
        "#check #number #pair #plain #rank #stored "
        /* sql_stats.c and sql_sum.c */
        "median moments moments_merge percentile stddev stddev_merge stddev_pop stddev_pop_merge "
        "total_merge variance variance_merge variance_pop variance_pop_merge";

    return sql_token_is(&(struct sql_token){.kind = TOKEN_WORD, .text = slice_text(function)},
                        FUNCTIONS);
}

bool sql_dialect_check(const struct sql_text *text, struct sql_error *error)
{
    for (const struct sql_token *token = text->first; token < text->end; token++) {
        if (token->kind == TOKEN_NUMBER && memchr(token->text.data, '_', token->text.size))
            return sql_fail(error, STATUS_BAD, "unrecognized token: \"%.*s\"",
                            (int)token->text.size, token->text.data);
        if (sql_token_is(token, "order") && token->open &&
            !sql_token_is(token->open + 1, "select with values") &&
            !sql_token_is(token->open - 1, "over as"))
            return sql_fail(error, STATUS_BAD,
                            "an aggregate cannot have ORDER BY; sort its rows in a subquery");
    }
    return true;
}

/* --- replacements of functions; the user data of each is the original */

static const struct vdbe_function *dialect_original(sqlite3_context *context)
{
    return sqlite3_user_data(context);
}

static const char *dialect_text(sqlite3_value *value)
{
    const void *text = sqlite3_value_type(value) > SQLITE_FLOAT ? sqlite3_value_text(value) : NULL;

    return text ? text : "";
}

/* 3.40 divides natural logarithms, so that log10(1000) is less than 3. */
static void dialect_log(sqlite3_context *context, sqlite3_value *value, double (*function)(double))
{
    if (sqlite3_value_numeric_type(value) <= SQLITE_FLOAT && sqlite3_value_double(value) > 0)
        sqlite3_result_double(context, function(sqlite3_value_double(value)));
}

static void dialect_log10(sqlite3_context *context, int count, sqlite3_value **values)
{
    (void)count;
    dialect_log(context, values[0], log10);
}

static void dialect_log2(sqlite3_context *context, int count, sqlite3_value **values)
{
    (void)count;
    dialect_log(context, values[0], log2);
}

/* With an empty pattern, 3.40 returns a number as it is. */
static void dialect_replace(sqlite3_context *context, int count, sqlite3_value **values)
{
    const unsigned char *pattern = sqlite3_value_text(values[1]);

    if (pattern && !*pattern && sqlite3_value_type(values[0]) <= SQLITE_FLOAT)
        sqlite3_result_value(context, values[0]);
    else
        dialect_original(context)->call(context, count, values);
}

/* For a window of one empty string, 3.40 returns NULL, and 3.46 a zero byte. */
static void dialect_concat_value(sqlite3_context *context)
{
    const struct vdbe_concat *state = sqlite3_aggregate_context(context, 0);

    if (state && state->rows > 0 && state->text.size == 0 && !state->text.error)
        sqlite3_result_text(context, "", 0, SQLITE_STATIC);
    else
        dialect_original(context)->value(context);
}

/* Both versions would omit the separator after such a window. */
static void dialect_concat_inverse(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct vdbe_concat *state = sqlite3_aggregate_context(context, 0);

    dialect_original(context)->inverse(context, count, values);
    if (state && state->rows > 0)
        state->text.capacity_max = SQL_VALUE_MAX;
}

/* --- dates and times */

/* Returns whether 3.40 lacks a time value or a modifier, such as '+0001-02-03'. */
static bool dialect_is_newer_time(const char *text, bool is_modifier)
{
    size_t digits = *text == '+' || *text == '-' ? strspn(text + 1, "0123456789") : 0;

    return strncasecmp(text, "subsec", 6) == 0 || strcasecmp(text, "ceiling") == 0 ||
           strcasecmp(text, "floor") == 0 || (is_modifier && digits > 0 && text[digits + 1] == '-');
}

/* Calls the original function, or leaves the result NULL where 3.40 does. The modifiers that would
 * read the peer's time zone are refused. */
static void dialect_call_date(sqlite3_context *context, int count, sqlite3_value **values, int time)
{
    sqlite3_value *changed[3] = {0};

    for (int i = time; i < count; i++) {
        const char *text = dialect_text(values[i]);

        if (dialect_is_newer_time(text, i > time))
            return;
        if (i > time && (strcasecmp(text, "localtime") == 0 || strcasecmp(text, "utc") == 0)) {
            sqlite3_result_error(context,
                                 "'localtime' and 'utc' need your time zone, which the peers do "
                                 "not know; write an offset such as '+9 hours'",
                                 -1);
            return;
        }
    }
    /* Without any modifier, later versions move 31 February and the end of a month's last second to
     * the next month. For text with a date, 'auto' changes nothing else. */
    if (SQLITE_VERSION_NUMBER < 3041000 || count != time + 1 ||
        strspn(dialect_text(values[time]), "0123456789") != 4 ||
        dialect_text(values[time])[4] != '-') {
        dialect_original(context)->call(context, count, values);
    } else if (!(changed[count] = sqlite3ValueNew(NULL))) {
        sqlite3_result_error_nomem(context);
    } else {
        changed[0] = values[0];
        changed[time] = values[time];
        sqlite3ValueSetStr(changed[count], -1, "auto", SQLITE_UTF8, SQLITE_STATIC);
        dialect_original(context)->call(context, count + 1, changed);
        sqlite3_value_free(changed[count]);
    }
}

static void dialect_date(sqlite3_context *context, int count, sqlite3_value **values)
{
    dialect_call_date(context, count, values, 0);
}

static void dialect_strftime(sqlite3_context *context, int count, sqlite3_value **values)
{
    for (const char *at = count > 0 ? dialect_text(values[0]) : ""; (at = strchr(at, '%')); at += 2)
        if (!at[1] || !strchr("dfHjJmMsSwWY%", at[1]))
            return;
    dialect_call_date(context, count, values, 1);
}

int sql_dialect_register(sqlite3 *db)
{
    static const struct {
        const char *name;
        int arguments;
        int since; /* the oldest version of SQLite that needs the replacement */
        sql_function *call;
    } REPLACED[] = {{"round", 2, 0, sql_real_round},
                    {"log", 1, 0, dialect_log10},
                    {"log10", 1, 0, dialect_log10},
                    {"log2", 1, 0, dialect_log2},
                    {"replace", 3, 3041000, dialect_replace},
                    {"strftime", -1, 0, dialect_strftime},
                    {"date", -1, 0, dialect_date},
                    {"time", -1, 0, dialect_date},
                    {"datetime", -1, 0, dialect_date},
                    {"julianday", -1, 0, dialect_date},
                    {"unixepoch", -1, 0, dialect_date}};
    int code = SQLITE_OK;

    for (size_t i = 0; code == SQLITE_OK && i < SQL_COUNT(REPLACED); i++)
        if (SQLITE_VERSION_NUMBER >= REPLACED[i].since)
            code = sqlite3_create_function(
                db, REPLACED[i].name, REPLACED[i].arguments, SQLITE_UTF8 | SQLITE_DETERMINISTIC,
                sqlite3FindFunction(db, REPLACED[i].name, abs(REPLACED[i].arguments), SQLITE_UTF8,
                                    0),
                REPLACED[i].call, NULL, NULL);
    for (int arguments = 1; code == SQLITE_OK && arguments <= 2; arguments++) {
        struct vdbe_function *concat =
            sqlite3FindFunction(db, "group_concat", arguments, SQLITE_UTF8, 0);

        code = sqlite3_create_window_function(db, "group_concat", arguments, SQLITE_UTF8, concat,
                                              concat->call, concat->final, dialect_concat_value,
                                              dialect_concat_inverse, NULL);
    }
    return code;
}
