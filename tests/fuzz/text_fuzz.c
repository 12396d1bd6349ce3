/* text_fuzz.c: short texts from the network that need no target of their own. The first byte of the
 * input selects the parser, and the function of that name describes the rest. */
#include "acme_world.h"
#include "date.h"
#include "edge.h"
#include "fuzz_words.h"
#include "proxy_private.h"
#include "token.h"

/* A route's prefix, a newline and a request target. A target that is below a plain prefix byte for
 * byte must stay there in the lenient reading, unless it is reported as ambiguous. */
static void fuzz_path(struct slice target)
{
    static uint8_t buffers[3][PROXY_HEAD_MAX];
    struct slice prefix = fuzz_cut(&target, '\n'), lenient;
    struct writer normal = writer_over(buffers[2], PROXY_HEAD_MAX);
    bool is_ambiguous, is_again_ambiguous;

    if (target.size > PROXY_HEAD_MAX || !slice_has_prefix(target, slice_text("/")))
        return;
    (void)route_path_normalize(target, prefix.size % 2, &normal);
    lenient = proxy_path_lenient(target, buffers[0], &is_ambiguous);
    ensure(normal.size <= target.size && lenient.size <= target.size);
    ensure(slice_equal(proxy_path_lenient(lenient, buffers[1], &is_again_ambiguous), lenient));
    ensure(!is_again_ambiguous);
    if (proxy_path_is_below(prefix, target) && !is_ambiguous && text_is_alnum(prefix, "/-_") &&
        !fuzz_find(prefix, "//"))
        ensure(route_path_matches(prefix, lenient));
}

/* The field Retry-After, a newline and the renewal information of an ACME server. Whatever it
 * suggests, the certificate must be renewed in time, and the next check must follow within a day.
 */
static void fuzz_renewal(struct slice body)
{
    struct slice pause = fuzz_cut(&body, '\n');
    uint64_t check;

    (void)setup(NULL);
    respond("new", 201, ORDER("valid", ""));
    respond("chain", 200, "chain");
    respond_directory();
    ensure(action.kind == ACME_HTTP && strstr(action.url, "/ari/"));
    advance(acme_respond(certs, &(struct acme_response){pause.size % 8 == 7 ? 503 : 200, body,
                                                        slice_text("n"), SLICE_NONE, pause}));
    check = cert_number(json_object_get(record_of_a(), "renewal"), "check");
    ensure(check > START_MS && check <= certs->wall_ms + DAY_MS);
    certs_set_wall(certs, START_MS + 63 * DAY_MS);
    ensure(acme_is_renewal_due(certs, record_of_a()));
    (void)teardown(NULL);
}

static bool admin_is_strong(void *context, struct slice ns)
{
    (void)context;
    return slice_equal(ns, slice_text("bucket"));
}

/* A record about backups is stored and shown. No key exists, and other requests time out. */
static void admin_answer(struct edge_conn *conn, const struct op *op, uint32_t slot)
{
    struct result_backup records[BACKUP_RECORDS] = {0};
    struct result result = {.kind = op->kind,
                            .status = op->kind == OP_GET ? STATUS_MISSING : STATUS_DEADLINE};

    if (op->kind == OP_BACKUPS) {
        struct slice body = op->backups.body;
        json_auto_t *json = json_loadb((const char *)body.data, body.size, 0, NULL);

        ensure(body.size <= BACKUP_RECORD_MAX && (body.size == 0 || json_is_object(json)));
        records[op->backups.record].body = body;
        result = (struct result){.kind = OP_BACKUPS, .backups = records};
    }
    edge_conn_reply(conn, slot, 0, &result);
}

/* "METHOD TARGET", a newline and the JSON body of a request to the HTTP API. The response to a
 * stored backup plan must not show its secrets. */
static void fuzz_admin(struct slice body)
{
    struct slice line = fuzz_cut(&body, '\n'), output;
    struct metrics metrics = {0};
    struct tokens *tokens = tokens_new();
    struct edge *edge = edge_new(&(struct edge_config){.version = "1",
                                                       .admin_token = "secret",
                                                       .tokens = tokens,
                                                       .value_max = 4096,
                                                       .ordered = admin_is_strong,
                                                       .metrics = {&metrics}});
    struct edge_conn *conn = edge_conn_new(edge, LISTENER_HTTP, true, 0);
    const char *prefixes[] = {"/v1/backups", "/v1/s3/", "/v1/apps", "/v1/tokens", "/v1/namespaces"};
    bool is_known = false;
    char head[512];
    struct op op;
    uint32_t slot;

    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        is_known |= fuzz_find(line, prefixes[i]) != NULL;
    snprintf(head, sizeof head,
             "%.*s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
             "Authorization: Bearer secret\r\nContent-Length: %zu\r\n\r\n",
             FUZZ_TEXT(line), body.size);
    edge_set_wall(edge, START_MS);
    if (is_known && edge_conn_receive(conn, 0, slice_text(head)) == STATUS_OK &&
        edge_conn_receive(conn, 0, body) == STATUS_OK)
        for (unsigned i = 0; i < 100 && edge_conn_next(conn, &op, &slot); i++)
            admin_answer(conn, &op, slot);
    output = edge_conn_output(conn);
    if (slice_equal(line, slice_text("PUT /v1/backups/plan")) &&
        slice_has_prefix(output, slice_text("HTTP/1.1 200")))
        ensure(!fuzz_find(output, "\"key\":") && !fuzz_find(output, "\"environment\":"));
    edge_conn_delete(conn);
    edge_delete(edge);
    tokens_delete(tokens);
}

/* A time in RFC 3339, as in renewal information, backup records and S3. */
static void fuzz_time(struct slice text)
{
    uint64_t ms, again;
    char written[24];

    if (!date_read_rfc3339(text, &ms) || ms >= UINT64_C(253402300800000)) /* the year 10000 */
        return;
    date_rfc3339(ms, written);
    ensure(date_read_rfc3339(slice_of(written, sizeof written), &again) && again == ms);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const parsers[])(struct slice) = {fuzz_path, fuzz_renewal, fuzz_admin, fuzz_time};

    json_object_seed(1);
    if (size > 0)
        parsers[data[0] % (sizeof parsers / sizeof *parsers)](slice_of(data + 1, size - 1));
    return 0;
}
