/* sql_sum.c: sum, total and avg with Neumaier's compensated summation. SQLite's own functions use
 * that only from 3.43 on, so their last digits would depend on the version. */
#include <math.h>

#include "sql_private.h"

struct sum {
    double real, error; /* the sum, and what rounding has removed from it */
    int64_t integer, count;
    bool has_real, has_overflowed;
};

static void sum_add(struct sum *sum, double term)
{
    double next = sum->real + term;

    sum->error += fabs(sum->real) >= fabs(term) ? sum->real - next + term : term - next + sum->real;
    sum->real = next;
}

static double sum_real(const struct sum *sum)
{
    return isfinite(sum->error) ? sum->real + sum->error : sum->real;
}

/* Adds a value if `sign` is 1, or removes it from a window if `sign` is -1. */
static void sum_change(sqlite3_context *context, sqlite3_value *value, int sign)
{
    struct sum *sum = sqlite3_aggregate_context(context, sizeof(*sum));
    int type = sqlite3_value_numeric_type(value);

    if (!sum || type == SQLITE_NULL)
        return;
    sum->count += sign;
    if (type == SQLITE_INTEGER) {
        int64_t term = sqlite3_value_int64(value), low = term % 4096; /* both parts are exact */

        sum_add(sum, sign * (double)(term - low));
        sum_add(sum, sign * (double)low);
        if (sign < 0)
            (void)__builtin_sub_overflow(sum->integer, term, &sum->integer);
        else if (__builtin_add_overflow(sum->integer, term, &sum->integer))
            sum->has_overflowed |= !sum->has_real;
    } else {
        sum_add(sum, sign * sqlite3_value_double(value));
        sum->has_real = true;
    }
}

static void sum_step(sqlite3_context *context, int count, sqlite3_value **values)
{
    (void)count;
    sum_change(context, values[0], 1);
}

static void sum_inverse(sqlite3_context *context, int count, sqlite3_value **values)
{
    (void)count;
    sum_change(context, values[0], -1);
}

/* Adds a partial total. One that is NULL stands for NaN, as from infinities of both signs. */
static void sum_merge(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sum *sum = sqlite3_aggregate_context(context, sizeof(*sum));
    bool is_null = sqlite3_value_type(values[0]) == SQLITE_NULL;

    (void)count;
    if (sum)
        sum_add(sum, is_null ? NAN : sqlite3_value_double(values[0]));
}

static void sum_result(sqlite3_context *context)
{
    const struct sum *sum = sqlite3_aggregate_context(context, 0);

    if (!sum || sum->count == 0)
        return;
    if (sum->has_overflowed)
        sqlite3_result_error(context, "integer overflow", -1);
    else if (sum->has_real)
        sqlite3_result_double(context, sum_real(sum));
    else
        sqlite3_result_int64(context, sum->integer);
}

static void sum_total(sqlite3_context *context)
{
    const struct sum *sum = sqlite3_aggregate_context(context, 0);

    sqlite3_result_double(context, sum ? sum_real(sum) : 0);
}

static void sum_average(sqlite3_context *context)
{
    const struct sum *sum = sqlite3_aggregate_context(context, 0);

    if (sum && sum->count > 0)
        sqlite3_result_double(context, sum_real(sum) / (double)sum->count);
}

int sql_sum_register(sqlite3 *db)
{
    static const struct {
        const char *name;
        void (*result)(sqlite3_context *);
    } FUNCTIONS[] = {{"sum", sum_result}, {"total", sum_total}, {"avg", sum_average}};
    int flags = SQLITE_UTF8 | SQLITE_DETERMINISTIC;
    int code =
        sqlite3_create_function(db, "total_merge", 1, flags, NULL, NULL, sum_merge, sum_total);

    for (size_t i = 0; code == SQLITE_OK && i < SQL_COUNT(FUNCTIONS); i++)
        code = sqlite3_create_window_function(db, FUNCTIONS[i].name, 1, flags, NULL, sum_step,
                                              FUNCTIONS[i].result, FUNCTIONS[i].result, sum_inverse,
                                              NULL);
    return code;
}
