/* sql_real.c: converts decimal text to the nearest double, for documents and for SQLite.
 *
 * SQLite's JSON functions call strtod. Its literals, CAST and round call sqlite3AtoF, whose result
 * can differ in the last bit, so `value ->> 'a' = 32.345167` would miss that very number. SQLite is
 * therefore linked statically, and the linker directs those calls to the function below. */
#include "ensure.h"
#include "sql_private.h"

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

int __real_sqlite3AtoF(const char *text, double *real, int size, unsigned char encoding);
int __wrap_sqlite3AtoF(const char *text, double *real, int size, unsigned char encoding);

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
