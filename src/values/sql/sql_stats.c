/* sql_stats.c: the statistical aggregates that SQLite lacks.
 *
 * Variances use Welford's method. A map computes `moments(x)`, and a reduce combines those with the
 * formula of Chan, Golub and LeVeque in `variance_merge` and its relatives. */
#include <math.h>

#include "sql_private.h"

#define IS_POPULATION 1u
#define IS_DEVIATION 2u
#define MOMENTS_SIZE 24u

struct moments {
    double count, mean, squares; /* the sum of squared deviations from the mean */
};

static void moments_add(sqlite3_context *context, const struct moments *other)
{
    struct moments *sum = sqlite3_aggregate_context(context, sizeof(*sum));
    double delta, share;

    if (!sum) {
        sqlite3_result_error_nomem(context);
        return;
    }
    delta = other->mean - sum->mean;
    share = other->count / (sum->count + other->count);
    sum->squares += other->squares + (sum->count > 0 ? delta * delta * sum->count * share : 0);
    sum->mean += delta * share;
    sum->count += other->count;
}

static void moments_step(sqlite3_context *context, int argc, sqlite3_value **argv)
{
    (void)argc;
    if (sqlite3_value_type(argv[0]) != SQLITE_NULL)
        moments_add(context, &(struct moments){1, sqlite3_value_double(argv[0]), 0});
}

static void moments_merge(sqlite3_context *context, int argc, sqlite3_value **argv)
{
    const uint8_t *bytes = sqlite3_value_blob(argv[0]);
    struct moments other;
    uint64_t bits[3];

    (void)argc;
    if (!bytes || sqlite3_value_bytes(argv[0]) != MOMENTS_SIZE)
        return;
    for (unsigned i = 0; i < 3; i++)
        bits[i] = bytes_load_u64(bytes + 8 * i);
    memcpy(&other, bits, sizeof(other));
    moments_add(context, &other);
}

static void moments_final(sqlite3_context *context)
{
    const struct moments *sum = sqlite3_aggregate_context(context, 0);
    uint8_t bytes[MOMENTS_SIZE];
    uint64_t bits[3];

    if (!sum)
        return;
    memcpy(bits, sum, sizeof(bits));
    for (unsigned i = 0; i < 3; i++)
        bytes_store_u64(bytes + 8 * i, bits[i]);
    sqlite3_result_blob(context, bytes, sizeof(bytes), SQLITE_TRANSIENT);
}

static void variance_final(sqlite3_context *context)
{
    const struct moments *sum = sqlite3_aggregate_context(context, 0);
    uintptr_t form = (uintptr_t)sqlite3_user_data(context);
    double divisor = !sum ? 0 : sum->count - !(form & IS_POPULATION);

    if (divisor > 0)
        sqlite3_result_double(context, form & IS_DEVIATION ? sqrt(sum->squares / divisor)
                                                           : sum->squares / divisor);
}

/* --- percentiles, by linear interpolation between the two nearest values */

struct sample {
    double *values;
    size_t count, capacity;
    double percent;
};

static void percentile_step(sqlite3_context *context, int argc, sqlite3_value **argv)
{
    struct sample *sample = sqlite3_aggregate_context(context, sizeof(*sample));
    double percent = argc == 1 ? 50 : sqlite3_value_double(argv[1]);

    if ((argc > 1 && sqlite3_value_numeric_type(argv[1]) > SQLITE_FLOAT) || percent < 0 ||
        percent > 100 || (sample && sample->count > 0 && percent != sample->percent)) {
        sqlite3_result_error(
            context, "the second argument of percentile must be a constant from 0 to 100", -1);
        return;
    }
    if (sqlite3_value_type(argv[0]) == SQLITE_NULL)
        return;
    if (sample && sample->count == sample->capacity) {
        size_t capacity = 2 * sample->capacity + 8;
        double *values = sqlite3_realloc64(sample->values, capacity * sizeof(*values));

        if (values) {
            sample->values = values;
            sample->capacity = capacity;
        }
    }
    if (!sample || sample->count == sample->capacity) {
        sqlite3_result_error_nomem(context);
        return;
    }
    sample->percent = percent;
    sample->values[sample->count++] = sqlite3_value_double(argv[0]);
}

static int percentile_compare(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static void percentile_final(sqlite3_context *context)
{
    struct sample *sample = sqlite3_aggregate_context(context, 0);
    const double *low;
    double rank, fraction;

    if (!sample || sample->count == 0)
        return;
    qsort(sample->values, sample->count, sizeof(double), percentile_compare);
    rank = sample->percent * (double)(sample->count - 1) / 100;
    low = &sample->values[(size_t)rank];
    fraction = rank - floor(rank);
    sqlite3_result_double(context, fraction > 0 ? low[0] + (low[1] - low[0]) * fraction : low[0]);
    sqlite3_free(sample->values);
}

int sql_stats_register(sqlite3 *db)
{
    static const struct {
        const char *name;
        int arguments;
        uintptr_t form;
        sql_function *step;
        void (*final)(sqlite3_context *);
    } FUNCTIONS[] = {
        {"variance", 1, 0, moments_step, variance_final},
        {"variance_pop", 1, IS_POPULATION, moments_step, variance_final},
        {"stddev", 1, IS_DEVIATION, moments_step, variance_final},
        {"stddev_pop", 1, IS_DEVIATION | IS_POPULATION, moments_step, variance_final},
        {"moments", 1, 0, moments_step, moments_final},
        {"moments_merge", 1, 0, moments_merge, moments_final},
        {"variance_merge", 1, 0, moments_merge, variance_final},
        {"variance_pop_merge", 1, IS_POPULATION, moments_merge, variance_final},
        {"stddev_merge", 1, IS_DEVIATION, moments_merge, variance_final},
        {"stddev_pop_merge", 1, IS_DEVIATION | IS_POPULATION, moments_merge, variance_final},
        {"median", 1, 0, percentile_step, percentile_final},
        {"percentile", 2, 0, percentile_step, percentile_final},
    };
    int code = SQLITE_OK;

    for (size_t i = 0; code == SQLITE_OK && i < SQL_COUNT(FUNCTIONS); i++)
        code = sqlite3_create_function(
            db, FUNCTIONS[i].name, FUNCTIONS[i].arguments, SQLITE_UTF8 | SQLITE_DETERMINISTIC,
            (void *)FUNCTIONS[i].form, NULL, FUNCTIONS[i].step, FUNCTIONS[i].final);
    return code;
}
