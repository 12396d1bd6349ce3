/* sql_format.c: writes reals for SQLite, whose versions differ in the last digits.
 *
 * SQLite formats every real that a statement can see with sqlite3_str_appendf: for CAST, ||, quote,
 * strftime and printf. The linker directs that function to this file, which handles the conversions
 * f, e, E, g and G by the rules of 3.40, and leaves the others to SQLite. */
#include <math.h>
#include <stdarg.h>

#include "sql_sqlite.h"

#define PRECISION_MAX 100000000 /* SQLite's limit */

/* A conversion of printf. */
struct format {
    char conversion;
    char plus;                                   /* the sign of a positive number, or 0 */
    bool is_left, has_zeros, has_hash, has_bang; /* the flags - 0 # ! */
    int width, precision;                        /* the precision is -1 by default */
};

/* Returns the next argument of SQL's printf, or NULL. */
static sqlite3_value *format_argument(struct vdbe_arguments *arguments)
{
    return arguments->used < arguments->count ? arguments->values[arguments->used++] : NULL;
}

/* Reads a width or precision, which may be an asterisk. */
static int64_t format_number(const char **at, struct vdbe_arguments *arguments)
{
    uint32_t number = 0;

    if (**at == '*') {
        sqlite3_value *value = format_argument(arguments);

        ++*at;
        return value ? sqlite3_value_int(value) : 0;
    }
    for (; **at >= '0' && **at <= '9'; ++*at)
        number = number * 10 + (uint32_t)(**at - '0');
    return number & INT32_MAX;
}

/* Reads what follows a percent sign, and returns the position of the conversion's letter. */
static const char *format_read(const char *at, struct vdbe_arguments *arguments,
                               struct format *format)
{
    int64_t width, precision = -1;

    *format = (struct format){0};
    for (; *at && strchr("-+ #!0,", *at); at++) {
        if (*at == '+' || *at == ' ')
            format->plus = *at;
        format->is_left |= *at == '-';
        format->has_zeros |= *at == '0';
        format->has_hash |= *at == '#';
        format->has_bang |= *at == '!';
    }
    width = format_number(&at, arguments);
    if (*at == '.') {
        at++;
        precision = llabs(format_number(&at, arguments));
    }
    at += *at != 'l' ? 0 : at[1] == 'l' ? 2 : 1;
    format->is_left |= width < 0;
    format->width = (int)(llabs(width) & INT32_MAX);
    format->precision = (int)(precision < PRECISION_MAX ? precision : PRECISION_MAX);
    format->conversion = *at;
    return at;
}

static void put_repeated(sqlite3_str *out, int count, char c)
{
    if (count > 0)
        sqlite3_str_appendchar(out, count, c);
}

/* Appends `count` digits from the position `from` on. Those outside of the decimal are zeros. */
static void put_digits(sqlite3_str *out, const struct sql_decimal *decimal, int from, int count)
{
    int before = from >= 0 ? 0 : -from < count ? -from : count, own;

    from += before;
    own = decimal->count - from < count - before ? decimal->count - from : count - before;
    put_repeated(out, before, '0');
    if (own > 0)
        sqlite3_str_append(out, decimal->digits + from, own);
    put_repeated(out, count - before - (own > 0 ? own : 0), '0');
}

/* Writes an exponent such as e+05, and returns its length. */
static int format_exponent(char *into, char conversion, int exponent)
{
    int size = abs(exponent) < 100 ? 4 : 5;

    into[0] = conversion == 'E' || conversion == 'G' ? 'E' : 'e';
    into[1] = exponent < 0 ? '-' : '+';
    for (int i = size, rest = abs(exponent); i-- > 2; rest /= 10)
        into[i] = (char)('0' + rest % 10);
    return size;
}

static void format_finite(sqlite3_str *out, const struct format *format, char sign, double real)
{
    bool is_general = (format->conversion | 0x20) == 'g', is_fixed = format->conversion == 'f';
    int decimals = format->precision < 0 ? 6 : format->precision, point, whole, padding,
        exponent_size = 0;
    struct sql_decimal decimal;
    char exponent[5];
    bool has_point;

    decimals -= is_general && decimals > 0;
    sql_real_decimal(&decimal, real, is_fixed ? -decimals : decimals + 1,
                     format->has_bang ? SQL_DIGITS_MAX : SQL_DIGITS);
    point = decimal.point;
    if (is_general && point > -4 && point <= decimals + 1) {
        decimals -= point - 1;
    } else if (!is_fixed) {
        exponent_size = format_exponent(exponent, format->conversion, point - 1);
        point = 1;
    }
    if (is_general ? !format->has_hash : format->has_bang) { /* no trailing zeros */
        decimals = decimal.count - point < decimals ? decimal.count - point : decimals;
        decimals = decimals > 0 && decimal.count > 0 ? decimals : format->has_bang;
    }
    has_point = decimals > 0 || format->has_hash || format->has_bang;
    whole = point > 0 ? point : 1;
    padding = format->width - (sign != 0) - whole - has_point - decimals - exponent_size;
    put_repeated(out, format->is_left || format->has_zeros ? 0 : padding, ' ');
    put_repeated(out, sign != 0, sign);
    put_repeated(out, !format->is_left && format->has_zeros ? padding : 0, '0');
    put_digits(out, &decimal, point - whole, whole);
    put_repeated(out, has_point, '.');
    put_digits(out, &decimal, point, decimals);
    if (exponent_size > 0)
        sqlite3_str_append(out, exponent, exponent_size);
    put_repeated(out, format->is_left ? padding : 0, ' ');
}

static void format_real(sqlite3_str *out, const struct format *format, double real)
{
    char sign = (char)(real < 0 ? '-' : format->plus), infinity[] = {sign, 'I', 'n', 'f', 0};
    const char *word = isnan(real) ? "NaN" : infinity + !sign;
    int padding = format->width - (int)strlen(word);

    if (isfinite(real)) {
        format_finite(out, format, sign, real);
        return;
    }
    put_repeated(out, format->is_left ? 0 : padding, ' ');
    sqlite3_str_appendall(out, word);
    put_repeated(out, format->is_left ? padding : 0, ' ');
}

/* Calls SQLite's own formatter. */
static void format_original(sqlite3_str *out, const char *text, ...)
{
    va_list list;

    va_start(list, text);
    sqlite3_str_vappendf(out, text, list);
    va_end(list);
}

/* Does the work of SQL's printf. SQLite gets the parts of the format between the reals. */
static void format_printf(sqlite3_str *out, const char *text, struct vdbe_arguments *arguments)
{
    char *copy = sqlite3_mprintf("%s", text), *part = copy;
    struct vdbe_arguments none = {0};
    struct format format;

    if (!copy) {
        sqlite3StrAccumSetError(out, SQLITE_NOMEM);
        return;
    }
    for (char *at = copy; (at = strchr(at, '%'));) {
        size_t size = (size_t)(format_read(at + 1, &none, &format) - at) + 1;

        if (!format.conversion || !strchr("feEgGdiuoxXprcszqQwn%", format.conversion))
            break; /* SQLite stops there */
        if (strchr("feEgG", format.conversion)) {
            sqlite3_value *value;

            *at = 0;
            format_original(out, part, arguments);
            (void)format_read(at + 1, arguments, &format);
            value = format_argument(arguments);
            format_real(out, &format, value ? sqlite3_value_double(value) : 0);
            part = at + size;
        }
        at += size;
    }
    format_original(out, part, arguments);
    sqlite3_free(copy);
}

/* Apart from printf, SQLite formats a real with a format that has only this conversion. */
__attribute__((used)) void __wrap_sqlite3_str_appendf(sqlite3_str *out, const char *text, ...)
{
    struct format format = {0};
    const char *last =
        *text == '%' ? format_read(text + 1, &(struct vdbe_arguments){0}, &format) : "";
    va_list list;

    va_start(list, text);
    if (((const struct vdbe_text *)out)->flags & VDBE_TEXT_IS_PRINTF) {
        format_printf(out, text, va_arg(list, struct vdbe_arguments *));
    } else if (*last && !last[1] && strchr("feg", *last) && !strchr(text, '*')) {
        double real = va_arg(list, double);

        /* Only quote uses the conversion e, and its result must be a literal. */
        if (isinf(real) && *last == 'e')
            sqlite3_str_appendall(out, real < 0 ? "-9.0e+999" : "9.0e+999");
        else
            format_real(out, &format, real);
    } else {
        sqlite3_str_vappendf(out, text, list);
    }
    va_end(list);
}
