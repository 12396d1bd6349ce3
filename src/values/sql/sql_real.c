/* sql_real.c: converts between decimal text and doubles, for documents and for SQLite.
 *
 * SQLite's sqlite3AtoF can be off in the last bit, so `a = 32.345167` would miss that very number.
 * And its versions round differently: 2.675, which as a double is slightly less, has the two
 * decimals 2.68 in 3.40 and 2.67 in 3.46. The linker therefore directs sqlite3AtoF to this file,
 * and sql_format.c takes its digits from here. */
#include <math.h>
#include <stdio.h>

#include "ensure.h"
#include "sql_sqlite.h"

#define WORK_DIGITS 30     /* of the integers in which decimals are rounded */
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
    static const uint64_t POWERS[] = {1,
                                      10,
                                      100,
                                      1000,
                                      10000,
                                      100000,
                                      1000000,
                                      10000000,
                                      100000000,
                                      1000000000,
                                      10000000000,
                                      100000000000,
                                      1000000000000,
                                      10000000000000,
                                      100000000000000,
                                      1000000000000000,
                                      10000000000000000};

    return (unsigned __int128)POWERS[exponent / 2] * POWERS[exponent - exponent / 2];
}

/* Does the work of real_digits for a number from 2^-11 to 2^63, whose whole part and fraction each
 * fit in 64 bits. */
static unsigned __int128 real_digits_quickly(double magnitude, int *point)
{
    uint64_t whole = (uint64_t)magnitude,
             fraction = (uint64_t)((magnitude - (double)whole) * 0x1p64);
    unsigned __int128 digits = whole;

    for (*point = 0; whole >= real_power_of_ten(*point);)
        ++*point;
    while (whole == 0 && (unsigned __int128)fraction * 10 >> 64 == 0) {
        fraction *= 10;
        --*point;
    }
    for (int missing = WORK_DIGITS - (whole ? *point : 0); missing > 0;
         missing -= WORK_DIGITS / 2) {
        uint64_t power =
            (uint64_t)real_power_of_ten(missing < WORK_DIGITS / 2 ? missing : WORK_DIGITS / 2);

        digits = digits * power + ((unsigned __int128)fraction * power >> 64);
        fraction *= power;
    }
    return digits;
}

/* Returns WORK_DIGITS digits of a positive number, and the position of its decimal point. */
static unsigned __int128 real_digits(double magnitude, int *point)
{
    unsigned __int128 digits = 0;
    char text[WORK_DIGITS + 16];

    if (magnitude >= 0x1p-11 && magnitude < 0x1p63)
        return real_digits_quickly(magnitude, point);
    (void)snprintf(text, sizeof(text), "%.*e", WORK_DIGITS - 1, magnitude);
    for (int i = 0; i <= WORK_DIGITS; i += 1 + (i == 0))
        digits = digits * 10 + (unsigned)(text[i] - '0');
    *point = (int)sql_real(slice_text(text + WORK_DIGITS + 2)) + 1;
    return digits;
}

/* Writes half of the WORK_DIGITS digits. */
static void real_put_half(char *into, uint64_t digits)
{
    memset(into, '0', WORK_DIGITS / 2);
    for (int i = WORK_DIGITS / 2; digits > 0; digits /= 10)
        into[--i] = (char)('0' + digits % 10);
}

void sql_real_decimal(struct sql_decimal *out, double real, int precision, int digits_max)
{
    const unsigned __int128 half = real_power_of_ten(WORK_DIGITS / 2);
    unsigned __int128 digits;
    int kept;

    *out = (struct sql_decimal){.point = 1};
    if (real == 0)
        return;
    digits = real_digits(fabs(real), &out->point);
    if (precision <= 0 && ilogb(real) / 3 - precision < 15)
        digits += digits * 3 / real_power_of_ten(16);
    kept = precision > 0 ? precision : out->point - precision;
    if (kept >= 0 && kept < WORK_DIGITS)
        digits += 5 * real_power_of_ten(WORK_DIGITS - kept - 1);
    if (digits >= real_power_of_ten(WORK_DIGITS)) {
        digits /= 10;
        out->point++;
        kept++;
    }
    real_put_half(out->digits, (uint64_t)(digits / half));
    if (kept > WORK_DIGITS / 2)
        real_put_half(out->digits + WORK_DIGITS / 2, (uint64_t)(digits % half));
    out->count = kept < 0 ? 0 : kept < digits_max ? kept : digits_max;
    while (out->count > 0 && out->digits[out->count - 1] == '0')
        out->count--;
}

void sql_real_round(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql_decimal decimal;
    char text[SQL_DIGITS + 16];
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
        sql_real_decimal(&decimal, real, decimals < 30 ? -decimals : -30, SQL_DIGITS);
        (void)snprintf(text, sizeof(text), "%c0.%.*se%d", real < 0 ? '-' : '+', decimal.count,
                       decimal.digits, decimal.point);
        real = strtod(text, NULL);
    }
    sqlite3_result_double(context, real);
}
