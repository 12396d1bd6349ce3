/* catalog_path.c: path normalization for routes. It combines what common servers do: RFC 3986
 * section 6.2.2, merged slashes and "%2F" as a slash (nginx, WSGI), backslashes (IIS, WHATWG URLs)
 * and path parameters (servlet containers). */
#include "catalog.h"
#include "field.h"

struct path_state {
    struct writer *out;
    size_t root, segment; /* offsets in `out`: after the first slash, and of the current segment */
    bool keeps_parents;
    bool has_parent;  /* there was a ".." */
    bool has_dialect; /* there was syntax that only some servers interpret */
};

/* Ends the current segment, and removes it if it is "." or "..". */
static void path_end_segment(struct path_state *path, bool has_slash)
{
    struct writer *out = path->out;
    struct slice name = slice_of(out->data + path->segment, out->size - path->segment);
    bool is_parent = slice_equal(name, slice_text(".."));

    if (is_parent || slice_equal(name, slice_text(".")))
        out->size = path->segment;
    else if (has_slash && name.size > 0)
        write_u8(out, '/');
    else if (has_slash)
        path->has_dialect = true;
    if (is_parent && !path->keeps_parents && out->size > path->root)
        for (out->size--; out->data[out->size - 1] != '/'; out->size--)
            continue;
    path->has_parent |= is_parent;
    path->segment = out->size;
}

bool route_path_normalize(struct slice target, bool keeps_parents, struct writer *out)
{
    struct path_state path = {.out = out, .keeps_parents = keeps_parents};
    bool is_parameter = false;

    if (target.size == 0 || target.data[0] != '/')
        return false;
    write_u8(out, '/');
    path.root = path.segment = out->size;
    for (size_t i = 1; i < target.size && target.data[i] != '?' && !out->is_full; i++) {
        uint8_t sent = target.data[i], byte = sent;
        uint64_t number;

        is_parameter = sent == ';' || (is_parameter && sent != '/');
        path.has_dialect |= is_parameter;
        if (is_parameter)
            continue;
        if (sent == '%' && target.size - i > 2 &&
            field_hex(slice_of(target.data + i + 1, 2), &number) == 2) {
            byte = (uint8_t)number;
            i += 2;
        }
        if (byte == '/' || byte == '\\') {
            path.has_dialect |= sent != '/';
            path_end_segment(&path, true);
        } else {
            write_u8(out, byte);
        }
    }
    path_end_segment(&path, false);
    return path.has_parent && path.has_dialect;
}
