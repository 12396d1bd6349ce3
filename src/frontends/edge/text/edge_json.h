/* edge_json.h: JSON bodies, made and read by jansson. */
#ifndef GOSSAMER_EDGE_JSON_H
#define GOSSAMER_EDGE_JSON_H

#include <jansson.h>
#include "edge_out.h"
#include "status.h"
#include "types.h"

/* edge_json_text makes a string; bytes that are no UTF-8 give an empty one. */
json_t *edge_json_text(struct slice text);
/* edge_scratch_json makes a string of a scratch text, and frees that. NULL: it did not fit. */
json_t *edge_scratch_json(struct edge_scratch *scratch);
/* edge_json_base64 makes a string of padded base64. NULL: it is too long for a reply. */
json_t *edge_json_base64(struct slice bytes);
/* edge_json_slice returns the bytes of a string, or SLICE_NONE for any other value or NULL. */
static inline struct slice edge_json_slice(const json_t *value)
{
    return slice_of(json_string_value(value), json_string_length(value));
}
/* edge_json_field does the same for a field of an object. */
static inline struct slice edge_json_field(const json_t *object, const char *name)
{
    return edge_json_slice(json_object_get(object, name));
}
/* edge_json_key puts the key of a row name (keyname.h) as "key". One that is no text is shown there
 * as in a path, and stands beside it in base64, as "key_b64". edge_json_name makes the text alone.
 */
void edge_json_key(json_t *object, struct slice name);
json_t *edge_json_name(struct slice name);
json_t *edge_json_label(const struct label *label);
/* edge_json_number makes a number; of one that JSON cannot hold, its lower 63 bits. */
json_t *edge_json_number(uint64_t number);
/* edge_json_decimal makes a string of all 64 bits, because JavaScript would round a number. */
json_t *edge_json_decimal(uint64_t number);
/* edge_json_hex makes a string of hex digits, edge_json_u64 one of 16 of them. */
json_t *edge_json_hex(const void *data, size_t size);
json_t *edge_json_u64(uint64_t number);
/* edge_json_etag makes the text of an entity tag, without quotes; 0 makes null. */
json_t *edge_json_etag(uint64_t etag);
/* edge_json_time makes an RFC 3339 time, edge_json_address "ip:port". */
json_t *edge_json_time(uint64_t wall_ms);
json_t *edge_json_address(const struct address *address);
/* edge_json_time_or_null makes null of the time 0. */
json_t *edge_json_time_or_null(uint64_t wall_ms);
/* edge_json_host makes the same without a port, empty without an address (NULL, family 0). */
json_t *edge_json_host(const struct address *address);
/* edge_json_tags and edge_json_pairs make a list and an object of those of a struct service. */
json_t *edge_json_tags(struct slice tags);
json_t *edge_json_pairs(struct slice meta);
/* edge_json_thousandths makes a number with three decimals. */
json_t *edge_json_thousandths(uint64_t thousandths);
/* edge_json_dump appends the document; "</" and the two line separators of JavaScript are escaped,
 * so that it is harmless inside a page (H8). False when no memory is left. */
bool edge_json_dump(struct buffer *into, const json_t *body);
/* edge_json_dump_digits does the same with `digits` significant digits for real numbers. */
#define EDGE_DIGITS_SHORT 15u /* the default, which prints thousandths without rounding noise */
#define EDGE_DIGITS_EXACT 17u /* preserves every double, such as the score of a sorted set */
bool edge_json_dump_digits(struct buffer *into, const json_t *body, unsigned digits);

/* edge_msgpack_is_named tells whether Content-Type or Accept names msgpack, and not JSON before it.
 */
bool edge_msgpack_is_named(struct slice types);
/* edge_msgpack_read appends a body in msgpack to the empty `text` as JSON. OK; BAD: it is none, or
 * JSON has nothing like it; TOO_LARGE for `text`. */
enum status edge_msgpack_read(struct slice packed, struct buffer *text) MUST_USE;
/* edge_msgpack_dump appends the document in msgpack. False when no memory is left. */
bool edge_msgpack_dump(struct buffer *into, const json_t *body);

/* edge_json_put sets a field of our own naming and takes over `value`; without memory the document
 * lacks it. */
static inline void edge_json_put(json_t *object, const char *name, json_t *value)
{
    (void)json_object_set_new_nocheck(object, name, value);
}

/* edge_json_add appends to a list in the same way. */
static inline void edge_json_add(json_t *list, json_t *value)
{
    (void)json_array_append_new(list, value);
}

/* EDGE_JSON({"name", value}, ...) makes an object, and takes over the values. A field whose value
 * is NULL is left out. The values are evaluated in any order. */
struct edge_json_pair {
    const char *name;
    json_t *value;
};
json_t *edge_json_object(const struct edge_json_pair *pairs);
#define EDGE_JSON(...) edge_json_object((const struct edge_json_pair[]){__VA_ARGS__, {0}})

#endif
