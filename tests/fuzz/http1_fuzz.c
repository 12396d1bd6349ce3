/* http1_fuzz.c: gives the same pipelined requests to both HTTP/1 parsers, the API's and the
 * proxy's. If both accept a request, they must agree on its method, target, header fields and body,
 * and on where it ends. The API must also read the same body in what the proxy forwards. */
#include "fuzz.h"
#include "http/edge_http.h"
#include "proxy.h"

#define INPUT_MAX 8192u

struct reading {
    enum status status;
    const char *fault; /* if the status is BAD */
    size_t head_size, size;
    struct slice body;
};

static struct edge_head api;
static struct edge_body api_body;
static struct proxy_head proxied;

/* Follows edge_serve.c. */
static struct reading api_read(struct slice bytes)
{
    size_t skipped = slice_has_prefix(bytes, slice_text("\r\n")) ? 2 : 0, used;
    struct reading read = {.status = STATUS_OK};
    struct edge_scan scan = {0};
    llhttp_t parser;

    bytes = fuzz_after(bytes, skipped);
    if (!edge_head_again(&api, &scan, bytes)) {
        read.status = edge_scan_feed(&scan, bytes.data, bytes.size);
        if (read.status != STATUS_OK)
            return (struct reading){.status = read.status, .fault = scan.detail};
        if (edge_head_parse(&api, &scan, slice_of(bytes.data, scan.at), &parser) != STATUS_OK)
            return (struct reading){.status = STATUS_BAD, .fault = api.detail};
    }
    if (api.is_foreign)
        return (struct reading){.status = STATUS_BAD, .fault = "unknown method"};
    bytes = fuzz_after(bytes, scan.at);
    if (api.is_chunked) {
        edge_body_begin(&api_body, &parser, UINT64_C(1) << 40, true);
        read.status = edge_body_feed(&api_body, bytes, &used);
        read.fault = api_body.detail;
        read.body = slice_of(api_body.bytes.data, api_body.bytes.size);
    } else {
        used = api.length < bytes.size ? api.length : bytes.size;
        read.status = used < api.length ? STATUS_INCOMPLETE : STATUS_OK;
        read.body = slice_of(bytes.data, used);
    }
    read.head_size = skipped + scan.at;
    read.size = read.head_size + used;
    return read;
}

/* The body is left in `buffer`, without its chunked framing if `is_plain`. */
static struct reading proxy_read(struct slice bytes, bool is_plain, uint8_t *buffer)
{
    struct reading read = {.status = proxy_request_read(&proxied, bytes)};
    struct proxy_body body = proxy_body_of_request(&proxied);

    read.fault = proxied.fault;
    if (read.status != STATUS_OK)
        return read;
    bytes = fuzz_after(bytes, proxied.size);
    memcpy(buffer, bytes.data, bytes.size);
    body.is_plain = is_plain;
    if (!proxy_body_pass(&body, buffer, bytes.size, &read.size, &read.body.size))
        return (struct reading){.status = STATUS_BAD, .fault = "malformed body"};
    read.status = body.is_done ? STATUS_OK : STATUS_INCOMPLETE;
    read.body.data = buffer;
    read.head_size = proxied.size;
    read.size += proxied.size;
    return read;
}

/* The API joins the lines of a field, and leaves out the empty ones. */
static void compare_field(enum edge_field index, const char *name)
{
    static uint8_t buffer[INPUT_MAX];
    struct writer joined = writer_over(buffer, sizeof buffer);
    bool is_present = false;

    for (unsigned i = 0; i < proxied.count; i++) {
        const struct proxy_field *field = &proxied.fields[i];

        if (field->name.size != strlen(name) ||
            strncasecmp((const char *)field->name.data, name, field->name.size) != 0)
            continue;
        is_present = true;
        write_slice(&joined, slice_text(joined.size > 0 && field->value.size > 0 ? ", " : ""));
        write_slice(&joined, field->value);
    }
    ensure(is_present == (api.seen[index] > 0));
    ensure(slice_equal(writer_done(&joined), api.fields[index]));
}

static void compare_heads(void)
{
    static const char *const methods[] = {"GET",    "HEAD",    "PUT",  "POST",
                                          "DELETE", "OPTIONS", "PATCH"};
    struct slice query = proxied.target, path = fuzz_cut(&query, '?');

    for (unsigned i = 0; i < sizeof methods / sizeof *methods; i++)
        ensure((api.method == 1u << i) == slice_equal(proxied.method, slice_text(methods[i])));
    ensure(slice_equal(api.path, path) && slice_equal(api.query, query));
    ensure(slice_equal(api.is_absolute ? api.authority : api.fields[EDGE_FIELD_HOST],
                       proxied.authority));
    ensure(api.is_http10 == proxied.is_http10 && api.is_chunked == proxied.is_chunked);
    ensure(api.has_length == proxied.has_length && api.length == proxied.length);
    ensure(api.is_closing == (proxied.is_closing || api.seen[EDGE_FIELD_UPGRADE]));
#define COMPARE(NAME, name, is_list) compare_field(EDGE_FIELD_##NAME, name);
    EDGE_FIELDS(COMPARE)
}

static void compare_forwarded(struct slice bytes, struct slice body)
{
    static uint8_t buffer[4 * INPUT_MAX], framed[INPUT_MAX];
    struct writer out = writer_over(buffer, sizeof buffer);
    struct reading read = proxy_read(bytes, false, framed);

    proxy_request_write(&proxied, &(struct proxy_client){.address = slice_text("::1")}, &out);
    write_slice(&out, read.body);
    if (proxied.count + 5 > EDGE_FIELDS_MAX) /* the proxy adds up to five fields */
        return;
    read = api_read(writer_done(&out));
    ensure(read.status == STATUS_OK && read.size == out.size && slice_equal(read.body, body));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t body[INPUT_MAX];
    struct slice bytes = slice_of(data, size < INPUT_MAX ? size : INPUT_MAX);

    for (api.known_size = 0; bytes.size > 0;) {
        struct reading ours = api_read(bytes), theirs = proxy_read(bytes, true, body);

        if (ours.status == STATUS_BAD || theirs.status == STATUS_BAD)
            break;
        ensure(ours.status == theirs.status);
        if (ours.status != STATUS_OK)
            break;
        compare_heads();
        ensure(ours.head_size == theirs.head_size && ours.size == theirs.size);
        ensure(slice_equal(ours.body, theirs.body));
        if (ours.size == bytes.size) /* this replaces the fields that the API remembers */
            compare_forwarded(bytes, theirs.body);
        bytes = fuzz_after(bytes, ours.size);
    }
    edge_body_close(&api_body);
    return 0;
}
