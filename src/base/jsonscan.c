/* jsonscan.c: each skip function returns the end of what begins at `at`, or NULL if that is not
 * well-formed. Bytes above ASCII are not checked. */
#include "jsonscan.h"
#include "field.h"

#include <endian.h>

static const uint8_t *skip_space(const uint8_t *at, const uint8_t *end)
{
    while (at < end && (*at == ' ' || *at == '\n' || *at == '\r' || *at == '\t'))
        at++;
    return at;
}

/* Returns the value of four hex digits, or -1. */
static int32_t read_hex4(const uint8_t *at, const uint8_t *end)
{
    uint64_t value;

    return end - at >= 4 && field_hex(slice_of(at, 4), &value) == 4 ? (int32_t)value : -1;
}

/* Skips the bytes of a string up to a quote, backslash or control character. It tests eight bytes
 * at a time, so it may stop early near the end of the text. */
static const uint8_t *skip_plain(const uint8_t *at, const uint8_t *end)
{
    const uint64_t ones = UINT64_MAX / 255;

    for (; end - at >= 8; at += 8) {
        uint64_t word, found;

        memcpy(&word, at, sizeof(word));
        word = le64toh(word);
        found =
            ((word - 0x20 * ones) | ((word ^ '"' * ones) - ones) | ((word ^ '\\' * ones) - ones)) &
            ~word & 0x80 * ones;
        if (found)
            return at + __builtin_ctzll(found) / 8;
    }
    return at;
}

static const uint8_t *skip_string(const uint8_t *at, const uint8_t *end)
{
    if (at == end || *at++ != '"')
        return NULL;
    for (; (at = skip_plain(at, end)) < end && *at != '"'; at++) {
        if (*at < 0x20)
            return NULL;
        if (*at != '\\')
            continue;
        if (++at == end ||
            (*at == 'u' ? read_hex4(at + 1, end) < 0 : !memchr("\"\\/bfnrt", *at, 8)))
            return NULL;
    }
    return at < end ? at + 1 : NULL;
}

static const uint8_t *skip_digits(const uint8_t *at, const uint8_t *end)
{
    const uint8_t *first = at;

    while (at < end && *at >= '0' && *at <= '9')
        at++;
    return at > first ? at : NULL;
}

static const uint8_t *skip_number(const uint8_t *at, const uint8_t *end)
{
    at += *at == '-';
    at = at < end && *at == '0' ? at + 1 : skip_digits(at, end);
    if (at && at < end && *at == '.')
        at = skip_digits(at + 1, end);
    if (at && at < end && (*at | 0x20) == 'e')
        at = skip_digits(at + 1 + (at + 1 < end && (at[1] == '+' || at[1] == '-')), end);
    return at;
}

static bool scan_step(struct jsonscan *scan);

/* The value may have `depth_max` levels of arrays and objects. */
static const uint8_t *skip_value(const uint8_t *at, const uint8_t *end, unsigned depth_max)
{
    if (at == end)
        return NULL;
    if (*at == '"')
        return skip_string(at, end);
    if (*at == '{' || *at == '[') {
        struct jsonscan inner = {
            .at = at + 1, .end = end, .close = *at == '{' ? '}' : ']', .depth_max = depth_max};

        while (depth_max > 0 && scan_step(&inner))
            continue;
        return inner.is_valid ? inner.at : NULL;
    }
    if (*at == 't' || *at == 'f' || *at == 'n') {
        struct slice word = slice_text(*at == 't' ? "true" : *at == 'f' ? "false" : "null");

        return slice_has_prefix(slice_of(at, (size_t)(end - at)), word) ? at + word.size : NULL;
    }
    return skip_number(at, end);
}

static bool scan_step(struct jsonscan *scan)
{
    const uint8_t *end = scan->end, *at = skip_space(scan->at, end), *stop;

    if (at < end && *at == scan->close) {
        scan->at = at + 1;
        scan->is_valid = true;
        return false;
    }
    if (scan->value.size > 0) {
        if (at == end || *at != ',')
            return false;
        at = skip_space(at + 1, end);
    }
    if (scan->close == '}') {
        stop = skip_string(at, end);
        if (!stop)
            return false;
        scan->name = slice_of(at, (size_t)(stop - at));
        at = skip_space(stop, end);
        if (at == end || *at != ':')
            return false;
        at = skip_space(at + 1, end);
    }
    stop = skip_value(at, end, scan->depth_max - 1);
    if (!stop)
        return false;
    scan->value = slice_of(at, (size_t)(stop - at));
    scan->at = stop;
    return true;
}

bool jsonscan_open(struct jsonscan *scan, struct slice text, uint8_t bracket)
{
    text = slice_skip_bom(text);
    *scan = (struct jsonscan){.close = bracket == '{' ? '}' : ']', .depth_max = JSONSCAN_DEPTH_MAX};
    if (text.size == 0)
        return false;
    scan->end = text.data + text.size;
    scan->at = skip_space(text.data, scan->end);
    return scan->at < scan->end && *scan->at++ == bracket;
}

bool jsonscan_next(struct jsonscan *scan)
{
    if (scan_step(scan))
        return true;
    scan->is_valid = scan->is_valid && skip_space(scan->at, scan->end) == scan->end;
    return false;
}

bool jsonscan_is_valid(struct slice text)
{
    const uint8_t *end, *stop;

    if (text.size == 0)
        return false;
    end = text.data + text.size;
    stop = skip_value(skip_space(text.data, end), end, JSONSCAN_DEPTH_MAX);
    return stop && skip_space(stop, end) == end;
}

static size_t put_utf8(uint8_t *into, uint32_t code)
{
    size_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;

    for (size_t i = size - 1; i > 0; i--, code >>= 6)
        into[i] = (uint8_t)(0x80 | (code & 0x3f));
    into[0] = (uint8_t)(size == 1 ? code : 0xff00u >> size | code);
    return size;
}

/* Reads a valid \u escape, or a surrogate pair of them, and returns its code point. */
static uint32_t read_escape(const uint8_t **at, const uint8_t *end)
{
    const uint8_t *next = *at + 6;
    int32_t code = read_hex4(*at + 2, end);
    int32_t low =
        end - next >= 6 && next[0] == '\\' && next[1] == 'u' ? read_hex4(next + 2, end) : 0;

    if (code >> 10 == 0x36 && low >> 10 == 0x37) {
        code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
        next += 6;
    }
    *at = next;
    return code >> 11 == 0x1b ? 0xfffdu : (uint32_t)code;
}

/* The escapes of two characters, and what they stand for. */
static const char NAMES[] = "\"\\/bfnrt", BYTES[] = "\"\\/\b\f\n\r\t";

struct slice jsonscan_unquote(struct slice quoted, uint8_t *into)
{
    const uint8_t *at = quoted.data + 1, *end = quoted.data + quoted.size - 1;
    size_t size = 0;

    if (!memchr(at, '\\', quoted.size - 2))
        return slice_of(at, quoted.size - 2);
    while (at < end) {
        if (*at != '\\') {
            into[size++] = *at++;
            continue;
        }
        if (at[1] != 'u') {
            into[size++] = (uint8_t)BYTES[strchr(NAMES, at[1]) - NAMES];
            at += 2;
            continue;
        }
        size += put_utf8(into + size, read_escape(&at, end));
    }
    return slice_of(into, size);
}

size_t jsonscan_minify(struct slice value, uint8_t *into)
{
    const uint8_t *at = value.data, *end = at + value.size;
    size_t size = 0;

    while ((at = skip_space(at, end)) < end) {
        size_t length = *at == '"' ? (size_t)(skip_string(at, end) - at) : 1;

        memcpy(into + size, at, length);
        size += length;
        at += length;
    }
    return size;
}

bool jsonscan_quote(struct buffer *out, struct slice text)
{
    bool is_ok = buffer_append(out, "\"", 1);
    size_t plain = 0;

    for (size_t i = 0; i < text.size && is_ok; i++) {
        uint8_t c = text.data[i];
        char escape[6] = {'\\', 'u', '0', '0', (char)('0' + c / 16), "0123456789ABCDEF"[c % 16]};

        if (c >= 0x20 && c != '"' && c != '\\')
            continue;
        if (c >= 0x20 || (c >= '\b' && c <= '\r'))
            escape[1] = c >= 0x20 ? (char)c : "btnufr"[c - '\b'];
        is_ok = buffer_append(out, text.data + plain, i - plain) &&
                buffer_append(out, escape, escape[1] == 'u' ? 6 : 2);
        plain = i + 1;
    }
    return is_ok &&
           (plain == text.size || buffer_append(out, text.data + plain, text.size - plain)) &&
           buffer_append(out, "\"", 1);
}

#define DIGITS_MAX 18u      /* of an integer that certainly fits in 64 bits */
#define REAL_DIGITS_MAX 24u /* 17 significant ones after some zeros */

bool jsonscan_is_decimal(struct slice text)
{
    size_t digits = 0, points = 0;

    for (size_t i = text.size > 0 && text.data[0] == '-'; i < text.size; i++) {
        /* An exponent counts only with a sign, because 1e5 may be hexadecimal. */
        if (text.data[i] == 'e' && i + 2 < text.size && text.size <= i + 5 &&
            (text.data[i + 1] == '-' || text.data[i + 1] == '+'))
            break;
        if (text.data[i] != '.' && (text.data[i] < '0' || text.data[i] > '9'))
            return false;
        *(text.data[i] == '.' ? &points : &digits) += 1;
    }
    if (digits == DIGITS_MAX + 1 && text.size == digits + (text.data[0] == '-'))
        return memcmp(text.data + text.size - digits, "9223372036854775807", digits) <= 0 &&
               jsonscan_is_valid(text);
    return digits > 0 && digits <= (points ? REAL_DIGITS_MAX : DIGITS_MAX) &&
           jsonscan_is_valid(text);
}
