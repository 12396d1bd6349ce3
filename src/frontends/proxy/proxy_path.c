/* proxy_path.c: the two extreme ways in which an instance might read a request path. Routing uses
 * the normal form of route_path_normalize, which lies between them.
 *
 *   strict    the bytes as they were sent, as Express and many other routers compare them
 *   lenient   after every decoding and trimming that some server or framework performs */
#include "field.h"
#include "proxy_private.h"

/* Returns the size of the escape "%2F" or "%u002F" (IIS) that starts a text, or 0. */
static size_t path_escape(const uint8_t *text, size_t size, uint64_t *value)
{
    if (size >= 3 && text[0] == '%' && field_hex(slice_of(text + 1, 2), value) == 2)
        return 3;
    return size >= 6 && text[0] == '%' && (text[1] | 0x20) == 'u' &&
                   field_hex(slice_of(text + 2, 4), value) == 4 && *value < 0x80
               ? 6
               : 0;
}

/* Returns whether a byte is a slash, or one that clients have no reason to escape. */
static bool path_is_plain(uint8_t byte)
{
    return ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z') || (byte >= '-' && byte <= '9') ||
           byte == '_';
}

bool proxy_path_is_below(struct slice prefix, struct slice target)
{
    size_t at = 0;

    if (prefix.size <= 1)
        return true;
    for (size_t i = 0; i < prefix.size; i++) {
        uint8_t byte = prefix.data[i];
        uint64_t value;

        if (at < target.size && target.data[at] == byte && byte != '%' && byte != ';' &&
            byte != '?')
            at++;
        else if (!path_is_plain(byte) &&
                 path_escape(target.data + at, target.size - at, &value) == 3 && value == byte)
            at += 3;
        else
            return false;
    }
    return at == target.size || prefix.data[prefix.size - 1] == '/' || target.data[at] == '/' ||
           target.data[at] == '?';
}

/* Decodes a path until no escape is left, and drops tabs and line breaks, as URL parsers do.
 * Returns its size. Sets `is_ambiguous` if a backslash or an escaped slash follows a semicolon,
 * because servers disagree about whether that ends the parameter. */
static size_t path_decode(struct slice target, uint8_t *out, bool *is_ambiguous)
{
    bool has_parameter = false;
    size_t size = 0;

    for (size_t i = 0; i < target.size && target.data[i] != '?'; i++) {
        uint64_t value;

        out[size++] = target.data[i];
        for (;;) {
            size_t escape = size >= 3 && path_escape(out + size - 3, 3, &value)        ? 3
                            : size >= 6 && path_escape(out + size - 6, 6, &value) == 6 ? 6
                                                                                       : 0;

            if (escape == 0)
                break;
            size -= escape;
            if (value != '\t' && value != '\n' && value != '\r')
                out[size++] = (uint8_t)value;
        }
        has_parameter |= size > 0 && out[size - 1] == ';';
        *is_ambiguous |= has_parameter && target.data[i] != '/' &&
                         (out[size - 1] == '/' || out[size - 1] == '\\');
    }
    return size;
}

/* Returns the name in a decoded segment. It ends at a parameter, a query, a fragment or a NUL, and
 * has no blanks around it, nor dots at its end (Windows). */
static struct slice path_name(struct slice segment, bool *is_parent)
{
    size_t start = 0, end = 0, dots = 0;

    while (end < segment.size && !memchr(";?#", segment.data[end], sizeof ";?#"))
        end++;
    for (; end > 0 && (segment.data[end - 1] <= ' ' || segment.data[end - 1] == '.'); end--)
        dots += segment.data[end - 1] == '.';
    while (start < end && segment.data[start] <= ' ')
        start++;
    *is_parent = end == 0 && dots >= 2;
    return slice_of(segment.data + start, end - start);
}

struct slice proxy_path_lenient(struct slice target, uint8_t buffer[PROXY_HEAD_MAX],
                                bool *is_ambiguous)
{
    size_t size, kept = 0;

    *is_ambiguous = false;
    size = target.size > 0 && target.data[0] == '/' ? path_decode(target, buffer, is_ambiguous) : 0;
    for (size_t start = 1, end; start <= size; start = end + 1) {
        struct slice name;
        bool is_parent;

        for (end = start; end < size && buffer[end] != '/' && buffer[end] != '\\'; end++)
            continue;
        name = path_name(slice_of(buffer + start, end - start), &is_parent);
        /* A URL parser reads the first segment of "//a/b" as a host. */
        *is_ambiguous |= is_parent || (end == 1 && size > 1);
        if (name.size > 0 || end == size) {
            buffer[kept++] = '/';
            memmove(buffer + kept, name.data, name.size);
            kept += name.size;
        }
    }
    return slice_of(buffer, kept);
}
