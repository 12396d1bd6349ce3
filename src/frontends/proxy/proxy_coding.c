/* proxy_coding.c: decides which responses are compressed, and with which content coding. */
#include "proxy_private.h"

#define COMPRESS_MIN 256u /* bytes; a smaller body gains less than the added headers cost */

/* Removes and returns the trimmed text before the first `separator`. */
static struct slice coding_split(struct slice *text, uint8_t separator)
{
    return text_trim(text_split(text, separator));
}

bool proxy_list_has(const struct proxy_head *head, const char *name, const char *word)
{
    for (unsigned i = 0; i < head->count; i++) {
        struct slice list = head->fields[i].value;

        while (list.size > 0 && text_is_word(head->fields[i].name, name))
            if (text_is_word(coding_split(&list, ','), word))
                return true;
    }
    return false;
}

/* Converts "q=0.5" to 500 (RFC 9110 section 12.4.2). An invalid weight counts as 0. */
static int coding_weight(struct slice parameter)
{
    int weight = 0, unit = 1000;

    if (parameter.size == 0)
        return 1000;
    if (!text_is_word(coding_split(&parameter, '='), "q"))
        return 0;
    for (size_t i = 0; i < parameter.size; i++) {
        if (i == 1 && parameter.data[i] == '.')
            continue;
        if (!text_is_digit(parameter.data[i]))
            return 0;
        weight += (parameter.data[i] - '0') * unit;
        unit /= 10;
    }
    return weight;
}

/* The weight of a coding in Accept-Encoding, or -1 if it is not listed. */
static int coding_find(const struct proxy_head *request, const char *coding)
{
    for (unsigned i = 0; i < request->count; i++) {
        struct slice list = request->fields[i].value;

        while (list.size > 0 && text_is_word(request->fields[i].name, "accept-encoding")) {
            struct slice item = coding_split(&list, ',');

            if (text_is_word(coding_split(&item, ';'), coding))
                return coding_weight(text_trim(item));
        }
    }
    return -1;
}

/* HTTP/1.0 has no chunks, which a body of unknown length needs. */
enum proxy_coding proxy_coding_accepted(const struct proxy_head *request)
{
    int gzip = coding_find(request, "gzip"), zstd = coding_find(request, "zstd");
    int best;

    gzip = gzip < 0 ? coding_find(request, "*") : gzip;
    best = zstd > gzip ? zstd : gzip;
    if (best <= 0 || best < coding_find(request, "identity") || request->is_http10 ||
        proxy_list_has(request, "cache-control", "no-transform"))
        return PROXY_IDENTITY;
    return zstd == best ? PROXY_ZSTD : PROXY_GZIP;
}

static bool coding_is_text(struct slice value)
{
    static const char *const subtypes[] = {"json",     "xml",  "javascript", "x-javascript", "wasm",
                                           "x-ndjson", "yaml", "ttf",        "otf",          NULL};
    struct slice subtype = coding_split(&value, ';'), type = coding_split(&subtype, '/');
    struct slice base = coding_split(&subtype, '+'); /* leaves "xml" of "svg+xml" */

    if (text_is_word(type, "text"))
        return !text_is_word(base, "event-stream");
    return !proxy_begins_with(base, "grpc") &&
           proxy_is_among(subtype.size > 0 ? subtype : base, subtypes);
}

bool proxy_describes_bytes(struct slice name)
{
    static const char *const names[] = {
        "content-encoding", "content-range", "content-md5", "content-digest",
        "repr-digest",      "digest",        NULL};

    return proxy_is_among(name, names);
}

bool proxy_is_compressible(const struct proxy_head *response)
{
    unsigned status = response->status;

    if (status < 200 || (status >= 204 && status <= 206) || status == 304 ||
        (response->has_length && response->length < COMPRESS_MIN))
        return false;
    for (unsigned i = 0; i < response->count; i++)
        if (proxy_describes_bytes(response->fields[i].name) ||
            text_is_word(response->fields[i].name, "trailer"))
            return false;
    return coding_is_text(proxy_value(response, "content-type")) &&
           !proxy_list_has(response, "cache-control", "no-transform");
}
