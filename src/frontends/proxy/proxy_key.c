/* proxy_key.c: what tells requests apart at the cache: the URL, as the instance sees it, and the
 * fields that an answer depends on. Texts are compared, not hashes: who finds two of one hash could
 * put a page of his own in the place of another. */
#include "field.h"
#include "hash.h"
#include "proxy_private.h"

/* --- words */

void proxy_put_text(struct writer *out, const char *text)
{
    write_slice(out, slice_text(text));
}

void proxy_put_number(struct writer *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof(digits);

    do
        digits[--at] = (char)('0' + number % 10);
    while ((number /= 10) > 0);
    write_bytes(out, digits + at, sizeof(digits) - at);
}

/* "Name: value" */
void proxy_put_field(struct writer *out, const char *name, struct slice value)
{
    proxy_put_text(out, name);
    write_slice(out, value);
    proxy_put_text(out, "\r\n");
}

bool proxy_is_method(const struct proxy_head *head, const char *method)
{
    return slice_equal(head->method, slice_text(method));
}

bool proxy_is_read(const struct proxy_head *head)
{
    return proxy_is_method(head, "GET") || proxy_is_method(head, "HEAD");
}

bool proxy_is_among(struct slice text, const char *const *words)
{
    while (*words && !text_is_word(text, *words))
        words++;
    return *words != NULL;
}

bool proxy_begins_with(struct slice text, const char *word)
{
    return text.size >= strlen(word) && text_is_word(slice_of(text.data, strlen(word)), word);
}

struct slice proxy_value(const struct proxy_head *head, const char *name)
{
    return proxy_field_find(head, slice_text(name));
}

struct slice proxy_query(const struct proxy_head *head)
{
    struct slice target = head->target;
    const uint8_t *mark = target.size > 0 ? memchr(target.data, '?', target.size) : NULL;

    return mark ? slice_of(mark, target.size - (size_t)(mark - target.data)) : SLICE_NONE;
}

/* --- what is asked for */

/* All values of a field, separated by line feeds. */
static void values_write(const struct proxy_head *head, const char *name, struct writer *out)
{
    unsigned count = 0;

    for (unsigned i = 0; i < head->count; i++)
        if (text_is_word(head->fields[i].name, name)) {
            proxy_put_text(out, count++ > 0 ? "\n" : "");
            write_slice(out, head->fields[i].value);
        }
}

/* https | shop.example | /path, and what a trusted proxy says of these. */
void proxy_key_write(const struct proxy_ask *ask, struct writer *key)
{
    static const char *const said[] = {"x-forwarded-proto", "x-forwarded-host", "x-forwarded-port"};
    size_t start;

    proxy_put_text(key, ask->is_tls ? "https" : "http");
    write_u8(key, 0);
    start = key->size;
    write_slice(key, ask->head->authority);
    for (size_t i = start; i < key->size; i++)
        key->data[i] = text_lower(key->data[i]);
    write_u8(key, 0);
    write_slice(key, ask->head->target);
    for (unsigned i = 0; ask->is_trusted && i < sizeof(said) / sizeof(said[0]); i++) {
        write_u8(key, 0);
        values_write(ask->head, said[i], key);
    }
}

/* Responses are stored under the exact URL: an instance that does not normalize would otherwise
 * let "/x/../a" store its 404 for "/a". Invalidation may safely cover too much, so it ignores the
 * scheme, the port, case, escapes and a trailing slash. */
uint64_t proxy_url_hash(const struct proxy_head *head, uint64_t seed)
{
    SCRATCH uint8_t buffer[PROXY_HEAD_MAX];
    struct writer url = writer_over(buffer, sizeof(buffer));
    struct slice query = proxy_query(head);

    write_slice(&url, proxy_host_trim(head->host));
    (void)route_path_normalize(head->target, false, &url);
    url.size -= url.size > 0 && buffer[url.size - 1] == '/';
    for (size_t i = 0; query.size > 1 && i < query.size; i++) {
        uint64_t byte = query.data[i], number;

        if (byte == '%' && query.size - i > 2 &&
            field_hex(slice_of(query.data + i + 1, 2), &number) == 2) {
            byte = number;
            i += 2;
        }
        write_u8(&url, byte == '+' ? ' ' : (uint8_t)byte);
    }
    for (size_t i = 0; i < url.size; i++)
        buffer[i] = text_lower(buffer[i]);
    return hash_xxh64(seed, buffer, url.size);
}

/* What the fields that an answer depends on say in a request (section 4.1): each line of a field is
 * an item of its list, and one that is not there differs from one that says nothing. Only some
 * instances read "Accept_Language" as the field, so that spelling is a variant of its own. A field
 * that is not forwarded counts as absent. */
void proxy_way_write(const struct proxy_head *request, struct slice names, struct writer *out)
{
    while (names.size > 0) {
        struct slice name = text_split(&names, '\n');

        array_each (const struct proxy_field, field, request->fields, request->count) {
            if (!proxy_is_same_name(field->name, name) || proxy_is_hop_by_hop(request, field->name))
                continue;
            if (service_name_compare(field->name, name) != 0) {
                write_u8(out, '\r');
                write_slice(out, field->name);
            }
            write_u8(out, ',');
            write_slice(out, field->value);
        }
        write_u8(out, '\n');
    }
}

/* The names in Vary, a line each; empty: there is none. */
void proxy_vary_write(const struct proxy_head *answer, struct writer *out)
{
    for (unsigned i = 0; i < answer->count; i++) {
        struct slice list = answer->fields[i].value;

        while (list.size > 0 && text_is_word(answer->fields[i].name, "vary")) {
            struct slice name = text_trim(text_split(&list, ','));

            write_slice(out, name);
            if (name.size > 0)
                write_u8(out, '\n');
        }
    }
}

struct slice proxy_asker(const struct proxy_ask *ask)
{
    struct slice text = ask->client;

    for (unsigned i = 0; ask->is_trusted && i < ask->head->count; i++)
        if (ask->head->fields[i].known == PROXY_FORWARDED_FOR)
            text = ask->head->fields[i].value;
    for (size_t i = text.size; i > 0; i--)
        if (text.data[i - 1] == ',')
            return text_trim(slice_of(text.data + i, text.size - i));
    return text;
}
