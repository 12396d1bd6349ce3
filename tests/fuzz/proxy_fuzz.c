/* proxy_fuzz.c: bytes as a request, as an answer, and as chunks. What the proxy writes it reads as
 * the same message, so nobody behind it is told another length or host. */
#include "ensure.h"
#include "proxy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct proxy_head head, again;
static uint8_t room[3 * PROXY_HEAD_MAX];

static void fuzz_same(struct slice written, enum status status)
{
    ensure(status == STATUS_OK && again.size == written.size);
    ensure(again.is_chunked == head.is_chunked && again.has_length == head.has_length);
    ensure(again.length == head.length && again.status == head.status);
    ensure(slice_equal(again.target, head.target) && slice_equal(again.method, head.method));
    ensure(slice_equal(again.authority, head.authority));
}

static void fuzz_request(struct slice bytes)
{
    const struct proxy_client client = {.address = slice_text("::1"),
                                        .is_trusted = bytes.size % 2 != 0};
    struct writer out = writer_over(room, sizeof room);

    if (proxy_request_read(&head, bytes) != STATUS_OK)
        return;
    ensure(proxy_request_read(&again, slice_of(bytes.data, head.size / 2)) == STATUS_INCOMPLETE);
    ensure(head.size <= bytes.size && !(head.is_chunked && head.has_length));
    proxy_request_write(&head, &client, &out);
    if (!out.is_full && head.count < PROXY_FIELDS_MAX - 10 && out.size < PROXY_HEAD_MAX)
        fuzz_same(writer_done(&out), proxy_request_read(&again, writer_done(&out)));
}

static void fuzz_answer(struct slice bytes)
{
    const struct proxy_told told = {.served_by = slice_text("a"), .is_closing = true};
    struct writer out = writer_over(room, sizeof room);

    if (proxy_answer_read(&head, bytes) != STATUS_OK)
        return;
    proxy_answer_write(&head, &told, &out);
    if (!out.is_full && head.count < PROXY_FIELDS_MAX - 10 && out.size < PROXY_HEAD_MAX)
        fuzz_same(writer_done(&out), proxy_answer_read(&again, writer_done(&out)));
}

/* Whole, and in two pieces: the same leaves. */
static void fuzz_body(const uint8_t *data, size_t size)
{
    struct proxy_body body = {.framing = PROXY_CHUNKED}, halves = body;
    size_t taken, kept, first, sent, rest = 0, more = 0, half = size / 2;
    static uint8_t whole[PROXY_HEAD_MAX];
    bool is_good;

    if (size > sizeof whole)
        return;
    memcpy(whole, data, size);
    memcpy(room, data, size);
    is_good = proxy_body_pass(&body, whole, size, &taken, &kept);
    ensure(kept <= taken && taken <= size);
    ensure(is_good == (proxy_body_pass(&halves, room, half, &first, &sent) &&
                       proxy_body_pass(&halves, room + first, size - first, &rest, &more)));
    if (!is_good)
        return;
    ensure(first + rest == taken && sent + more == kept && halves.is_done == body.is_done);
    ensure(memcmp(room, whole, sent) == 0 && memcmp(room + first, whole + sent, more) == 0);
}

static void fuzz_source(struct slice bytes)
{
    struct address from, read;
    size_t used = 0;

    if (proxy_source_read(bytes, &from, &used) != STATUS_OK)
        return;
    ensure(used > 0 && used <= bytes.size);
    ensure(proxy_source_read(slice_of(bytes.data, used - 1), &read, &used) == STATUS_INCOMPLETE);
    for (unsigned version = 1; version <= 2; version++) {
        struct writer out = writer_over(room, sizeof room);

        proxy_source_write(version, &from, &from, &out);
        if (from.port > 0 || from.family == 0) {
            ensure(proxy_source_read(writer_done(&out), &read, &used) == STATUS_OK);
            ensure(used == out.size && read.port == from.port);
            ensure(read.family != from.family || memcmp(read.ip, from.ip, sizeof from.ip) == 0);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_source(slice_of(data, size));
    fuzz_request(slice_of(data, size));
    fuzz_answer(slice_of(data, size));
    fuzz_body(data, size);
    return 0;
}
