/* route_fuzz.c: one route of the proxy, with its options and its cache. The input is the options as
 * JSON, and then pairs of a request and the instance's response, all separated by zero bytes.
 *
 * The options must survive being stored. Each message that the proxy writes must be valid, and have
 * the body that came in. The cache may return only what an instance has allowed it to store. */
#include <zlib.h>
#include <zstd.h>

#include "fuzz_words.h"
#include "proxy.h"
#include "text/edge_proxy_option.h"

#define BUFFER_SIZE (4u * PROXY_HEAD_MAX)
#define EXCHANGES_MAX 4u

static struct proxy *proxy;
static struct proxy_head request, response, again;

/* The bodies that the cache may have stored. */
static struct {
    unsigned count;
    struct slice bodies[EXCHANGES_MAX];
    uint8_t bytes[EXCHANGES_MAX][BUFFER_SIZE];
} storable;

/* Adds the route to the catalog, unless its options are invalid. */
static bool route_add(struct catalog *catalog, json_t *json)
{
    static uint8_t record[SERVICE_RECORD_MAX];
    struct writer out = writer_over(record, sizeof record);
    struct route route = {.host = slice_text("a.example"), .path = slice_text("/p")};
    struct edge_proxy_lists lists = {0};
    json_t *before, *after, *value;
    struct service service;
    const char *name;

    json_object_foreach (json, name, value)
        if (!edge_proxy_option_is(name) || edge_proxy_option_read(name, value, &route, &lists))
            return false;
    if (edge_proxy_options_finish(json, &route))
        return false;
    route.cache = route.redirect.size > 0 ? 0 : 1u << 20;
    route.service = route.redirect.size > 0 ? route.service : slice_text("web");
    route_write(&route, &out);
    if (out.is_full)
        return false;
    ensure(service_read(writer_done(&out), &service));
    edge_proxy_options_put(&route, true, before = json_object());
    route = route_read(&service);
    edge_proxy_options_put(&route, true, after = json_object());
    ensure(json_equal(before, after));
    json_decref(before);
    json_decref(after);
    ensure(catalog_take(catalog, &(struct message_service){.home = ROUTE_HOME,
                                                           .id = slice_text("r"),
                                                           .stamp = 1,
                                                           .record = writer_done(&out)}) ==
           STATUS_OK);
    return true;
}

/* Reads a response, and decodes the framing of its body into `buffer`. */
static bool response_read(struct proxy_head *head, struct slice bytes, struct slice *body,
                          uint8_t *buffer)
{
    struct proxy_body framing;
    size_t taken;

    if (proxy_answer_read(head, bytes) != STATUS_OK || head->status < 200)
        return false;
    framing = proxy_body_of_answer(head, slice_equal(request.method, slice_text("HEAD")));
    framing.is_plain = true;
    bytes = fuzz_after(bytes, head->size);
    body->data = memcpy(buffer, bytes.data, bytes.size);
    return proxy_body_pass(&framing, buffer, bytes.size, &taken, &body->size) && framing.is_done;
}

static struct slice decompress(enum proxy_coding coding, struct slice body, uint8_t *buffer)
{
    z_stream gzip = {.next_in = (uint8_t *)(uintptr_t)body.data,
                     .avail_in = (unsigned)body.size,
                     .next_out = buffer,
                     .avail_out = BUFFER_SIZE};

    if (coding == PROXY_ZSTD)
        return slice_of(buffer, ZSTD_decompress(buffer, BUFFER_SIZE, body.data, body.size));
    ensure(inflateInit2(&gzip, 31) == Z_OK && inflate(&gzip, Z_FINISH) == Z_STREAM_END);
    inflateEnd(&gzip);
    return slice_of(buffer, gzip.total_out);
}

/* Passes a response with this body through the route's filter. */
static void check_filtered(const struct proxy_options *options, struct writer *out,
                           struct slice body)
{
    static uint8_t framed[BUFFER_SIZE], plain[BUFFER_SIZE];
    struct proxy_filter *filter =
        proxy_filter_new(options, slice_equal(request.method, slice_text("HEAD")));
    struct slice seen;
    int64_t growth;

    ensure(!out->is_full && response_read(&again, writer_done(out), &seen, framed));
    ensure(slice_equal(seen, body));
    ensure(proxy_filter_take(filter, out->data, out->size, &growth));
    ensure(response_read(&again, proxy_filter_output(filter), &seen, framed));
    if (again.is_chunked && seen.size > 0)
        seen = decompress(options->coding, seen, plain);
    ensure(slice_equal(seen, body));
    proxy_filter_delete(filter);
}

/* Returns whether a field has exactly this value. */
static bool response_has(const char *name, const char *value)
{
    return slice_equal(proxy_field_find(&response, slice_text(name)), slice_text(value));
}

static bool response_is_private(void)
{
    bool is_overridden = proxy_field_find(&response, slice_text("cdn-cache-control")).size > 0;

    return proxy_field_find(&response, slice_text("set-cookie")).data ||
           response_has("vary", "*") || response_has("cdn-cache-control", "private") ||
           (!is_overridden && (response_has("cache-control", "private") ||
                               response_has("cache-control", "no-store")));
}

static void check_cached(const struct proxy_visit *visit)
{
    struct slice body = proxy_cache_body(visit);
    bool is_found = false;

    for (unsigned i = 0; i < storable.count; i++) {
        struct slice stored = storable.bodies[i];

        if (visit->part.is_part && visit->part.first + visit->part.size <= stored.size)
            stored = slice_of(stored.data + visit->part.first, visit->part.size);
        is_found |= visit->is_known || slice_equal(stored, body);
    }
    ensure(is_found);
}

/* Forwards the request, and returns the body of the response if it is complete. */
static bool forward(const struct proxy_options *options, struct proxy_visit *visit,
                    struct slice reply, instant now)
{
    static uint8_t buffers[3][BUFFER_SIZE];
    struct writer lines = writer_over(buffers[0], BUFFER_SIZE);
    struct writer target = writer_over(buffers[1], BUFFER_SIZE);
    struct writer out = writer_over(buffers[2], BUFFER_SIZE);
    struct slice *body = &storable.bodies[storable.count];

    proxy_cache_ask(visit, &request, &lines);
    proxy_options_apply(options, &request, &target);
    proxy_request_write(&request,
                        &(struct proxy_client){.address = slice_text("10.0.0.1"),
                                               .lines = writer_done(&lines),
                                               .headers = blob_slice(options->request_headers)},
                        &out);
    ensure(proxy_request_read(&again, writer_done(&out)) == STATUS_OK && again.size == out.size);
    ensure(again.length == request.length && again.is_chunked == request.is_chunked);
    if (!response_read(&response, reply, body, storable.bytes[storable.count]) ||
        response.count > PROXY_FIELDS_MAX / 2)
        return false;
    if (!proxy_cache_answer(visit, &response, &(struct proxy_moment){now, now, 784111777000}, NULL))
        proxy_cache_take(visit, body->data, body->size);
    return true;
}

static void exchange(struct slice text, struct slice reply, instant now)
{
    static struct proxy_admission admission;
    static uint8_t buffers[2][BUFFER_SIZE];
    struct writer lines = writer_over(buffers[0], BUFFER_SIZE);
    struct writer out = writer_over(buffers[1], BUFFER_SIZE);
    struct proxy_ask ask = {.head = &request, .client = slice_text("10.0.0.1"), .now = now};
    struct proxy_visit visit = {.is_alone = true};
    struct proxy_options options = {0};
    bool is_answered = false;
    struct slice body;

    ask.is_tls = text.size % 2;
    if (proxy_request_read(&request, text) != STATUS_OK || request.count > PROXY_FIELDS_MAX / 2)
        return;
    if (proxy_request_admit(proxy, &ask, false, &options, &admission) == PROXY_FORWARD) {
        enum proxy_cached cached = proxy_cache_enter(proxy, &ask, &visit);

        is_answered = cached == PROXY_CACHE_HIT ||
                      (cached == PROXY_CACHE_ASK && forward(&options, &visit, reply, now));
    }
    proxy_cache_lines(&visit, now, &lines);
    if (is_answered && visit.is_told) {
        check_cached(&visit);
        body =
            slice_equal(request.method, slice_text("HEAD")) ? SLICE_NONE : proxy_cache_body(&visit);
        (void)proxy_cache_write(&visit, &(struct proxy_told){.lines = writer_done(&lines)}, &out);
    } else if (is_answered) {
        body = storable.bodies[storable.count];
        storable.count += !response_is_private();
        response.is_chunked = false;
        response.has_length = true;
        response.length = body.size;
        proxy_answer_write(&response, &(struct proxy_told){.lines = writer_done(&lines)}, &out);
    }
    if (is_answered) {
        write_slice(&out, body);
        check_filtered(&options, &out, body);
    }
    proxy_cache_leave(&visit, is_answered, NULL);
    proxy_options_close(&options);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice input = slice_of(data, size < 4096 ? size : 4096), text = fuzz_cut(&input, 0);
    struct catalog *catalog = catalog_new();
    json_t *options;

    json_object_seed(1);
    options = json_loadb((const char *)text.data, text.size, 0, NULL);
    storable.count = 0;
    if (route_add(catalog, options)) {
        proxy = proxy_new(catalog, (const uint8_t[HASH_SEED_SIZE]){0});
        for (unsigned i = 0; i < EXCHANGES_MAX && input.size > 0; i++) {
            text = fuzz_cut(&input, 0);
            exchange(text, fuzz_cut(&input, 0), INSTANT_S(1000 + 5 * i));
        }
        proxy_delete(proxy);
    }
    json_decref(options);
    catalog_delete(catalog);
    return 0;
}
