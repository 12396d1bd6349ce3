/* edge_text.h: the door of text: how things are spelled for clients, and read. Nothing here knows
 * of a request. Appending stands in edge_out.h, JSON and msgpack in edge_json.h, errors and their
 * words in edge_problem.h. */
#ifndef GOSSAMER_EDGE_TEXT_H
#define GOSSAMER_EDGE_TEXT_H

#include "date.h"
#include "edge_json.h"
#include "edge_out.h"
#include "edge_problem.h"
#include "edge_proxy_option.h"
#include "field.h"
#include "text.h"

/* --- edge_path.c */
/* edge_percent_decode appends the decoded text to `text`, whose room must suffice; "+" becomes
 * `plus`. False when an escape is bad. */
bool edge_percent_decode(struct buffer *text, struct slice raw, char plus, struct slice *decoded);
/* edge_decimal reads a number of 64 bits; no digits are 0. False: it is none, or larger. */
bool edge_decimal(struct slice text, uint64_t *number);
/* edge_is_utf8 tells whether bytes are valid UTF-8 without control characters. */
bool edge_is_utf8(struct slice text);
/* edge_path_takes goes behind `letter`, which stands at `at` as it is or as an escape (RFC 3986
 * section 6.2.2.2); an escaped slash is none. False: something else stands there. */
bool edge_path_takes(struct slice path, size_t *at, char letter);
/* edge_key_check tells whether a key is text, as those in documents are; false: the fault. */
bool edge_key_check(struct edge_fault *fault, struct slice key);
/* edge_ns_check returns whether a client may use a namespace name. If not, it sets `fault`. */
bool edge_ns_check(struct edge_fault *fault, struct slice raw);
/* edge_type_text names a type: "counter"; "value" for bytes of /v1/kv. */
const char *edge_type_text(unsigned type);

/* --- edge_code.c */
/* edge_base64_decode appends decoded base64url text to `text`; false when it is none. */
bool edge_base64_decode(struct buffer *text, struct slice code, struct slice *decoded);
/* edge_base64_plain decodes padded base64 in place in `text`, which is empty. */
bool edge_base64_plain(struct buffer *text, struct slice code, struct slice *decoded);
/* edge_hex_read reads two lowercase hex digits for each byte; false when they are none. */
bool edge_hex_read(struct slice text, uint8_t *bytes);
/* edge_etag_parse reads the 11 characters of an entity tag (without quotes). */
bool edge_etag_parse(struct slice text, uint64_t *etag);
/* edge_number_parse reads a whole number of 64 bits with its sign. */
bool edge_number_parse(struct slice text, int64_t *number);

#endif
