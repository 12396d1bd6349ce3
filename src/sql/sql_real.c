/* sql_real.c: converts between decimal text and doubles, for documents and for SQLite.
 *
 * SQLite's sqlite3AtoF can be off in the last bit, so `a = 32.345167` would miss that very number.
 * And its versions round differently: 2.675, which as a double is slightly less, has the two
 * decimals 2.68 in 3.40 and 2.67 in 3.46. The linker therefore directs both conversions to this
 * file. */
#include <math.h>
#include <stdio.h>

#include "ensure.h"
#include "sql_sqlite.h"

#define WORK_DIGITS 30 /* of the integers in which decimals are rounded */
#define ROUND_DIGITS 16
#define EXACT_SIZE_MAX 16u /* with a point: 15 digits, which a double holds exactly */

/* Converts a short number with a point and no exponent. The dividend and the divisor are exact, so
 * their quotient is the nearest double. */
static bool real_of_short(struct slice text, double *real)
{
    bool is_negative = text.size > 0 && text.data[0] == '-';
    int64_t digits = 0, divisor = 0;

    if (text.size > EXACT_SIZE_MAX)
        return false;
    for (size_t i = is_negative; i < text.size; i++) {
        if (text.data[i] == '.' && divisor == 0) {
            divisor = 1;
            continue;
        }
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        digits = digits * 10 + (text.data[i] - '0');
        divisor *= 10;
    }
    if (divisor < 10)
        return false;
    *real = (double)digits / (double)(is_negative ? -divisor : divisor);
    return true;
}

double sql_real(struct slice text)
{
    static const char DECIMAL[] = "0123456789.+-eE \t\n\v\f\r";
    char small[64], *copy;
    size_t size = 0;
    double real;

    if (real_of_short(text, &real))
        return real;
    /* strtod would also accept hexadecimal numbers, "inf" and "nan". */
    while (size < text.size && memchr(DECIMAL, text.data[size], sizeof(DECIMAL) - 1))
        size++;
    if (size == 0)
        return 0;
    copy = size < sizeof(small) ? small : malloc(size + 1);
    ensure(copy);
    ((char *)memcpy(copy, text.data, size))[size] = 0;
    real = strtod(copy, NULL);
    if (copy != small)
        free(copy);
    return real;
}

bool sql_is_number(struct slice text)
{
    double real;

    return __real_sqlite3AtoF((const char *)text.data, &real, (int)text.size, SQLITE_UTF8) > 0;
}

/* The original still decides whether the text is an integer, a real or no number. */
__attribute__((used)) int __wrap_sqlite3AtoF(const char *text, double *real, int size,
                                             unsigned char encoding)
{
    int kind = __real_sqlite3AtoF(text, real, size, encoding);

    if (encoding == SQLITE_UTF8)
        *real = sql_real(slice_of(text, (size_t)size));
    return kind;
}

/* --- from doubles to text */

static unsigned __int128 real_power_of_ten(int exponent)
{
    unsigned __int128 power = 1;

    while (exponent-- > 0)
        power *= 10;
    return power;
}

/* Returns WORK_DIGITS digits of a positive number, and the position of its decimal point. */
static unsigned __int128 real_digits(double magnitude, int *point)
{
    unsigned __int128 digits = 0;
    char text[WORK_DIGITS + 16];

    (void)snprintf(text, sizeof(text), "%.*e", WORK_DIGITS - 1, magnitude);
    for (int i = 0; i <= WORK_DIGITS; i += 1 + (i == 0))
        digits = digits * 10 + (unsigned)(text[i] - '0');
    *point = (int)sql_real(slice_text(text + WORK_DIGITS + 2)) + 1;
    return digits;
}

/* Rounds to `precision` significant digits, or to minus so many decimals if it is not positive.
 * SQLite calls this from 3.43 on, but the rules are those of 3.40: a half is rounded away from
 * zero, digits beyond `digits_max` are cut off, and a number that is rounded to few decimals is
 * first increased by 3e-16 of itself. */
__attribute__((used)) void __wrap_sqlite3FpDecode(struct vdbe_decimal *out, double real,
                                                  int precision, int digits_max)
{
    unsigned __int128 digits, unit;
    int64_t kept;

    *out = (struct vdbe_decimal){real < 0 ? '-' : '+', 0, 1, 1, out->buffer, "0"};
    out->special = (char)(isnan(real) ? 2 : isinf(real) ? 1 : 0);
    if (real == 0 || out->special)
        return;
    digits = real_digits(fabs(real), &out->point);
    if (precision <= 0 && ilogb(real) / 3 - (int64_t)precision < 15)
        digits += digits * 3 / real_power_of_ten(16);
    kept = precision > 0 ? precision : (int64_t)out->point - precision;
    unit = real_power_of_ten(kept < 0             ? WORK_DIGITS + 1
                             : kept < WORK_DIGITS ? WORK_DIGITS - (int)kept
                                                  : 0);
    digits = (digits + unit / 2) / unit * unit;
    if (digits >= real_power_of_ten(WORK_DIGITS)) {
        digits /= 10;
        out->point++;
    }
    out->count = digits_max < (int)sizeof(out->buffer) ? digits_max : (int)sizeof(out->buffer);
    digits /= real_power_of_ten(WORK_DIGITS - out->count);
    for (int i = out->count; i-- > 0; digits /= 10)
        out->buffer[i] = (char)('0' + digits % 10);
}

void sql_real_round(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct vdbe_decimal decimal;
    char text[ROUND_DIGITS + 16];
    double real;
    int decimals;

    (void)count;
    if (sqlite3_value_type(values[0]) == SQLITE_NULL ||
        sqlite3_value_type(values[1]) == SQLITE_NULL)
        return;
    real = sqlite3_value_double(values[0]);
    decimals = sqlite3_value_int(values[1]);
    if (fabs(real) <= 0x1p52 && decimals <= 0) {
        real = (double)(int64_t)(real + (real < 0 ? -0.5 : 0.5));
    } else if (fabs(real) <= 0x1p52) {
        __wrap_sqlite3FpDecode(&decimal, real, decimals < 30 ? -decimals : -30, ROUND_DIGITS);
        (void)snprintf(text, sizeof(text), "%c.%.*se%d", decimal.sign, decimal.count,
                       decimal.digits, decimal.point);
        real = strtod(text, NULL);
    }
    sqlite3_result_double(context, real);
}
