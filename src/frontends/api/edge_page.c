/* edge_page.c: pages this peer answers from itself: /livez, welcome, the web UI, build
 * facts, one page per error. They work before the peer has joined anything. */
#include "hash.h"
#include "edge_api_impl.h"

#define PAGE_TYPE "text/plain; charset=utf-8"
#define PAGE_MAX 65536u /* bytes */

enum edge_verdict edge_page_build(struct edge_call *call)
{
    struct slice value;

    call->slot->is_verbose =
        edge_query_get(call, "verbose", &value) && !slice_equal(value, slice_text("false"));
    return VERDICT_LOCAL;
}

/* There is one check; who leaves it out is told of none. */
enum edge_verdict edge_page_alive(struct edge_call *call)
{
    int excluded = edge_query_choice(call, "exclude", "loop");

    if (excluded == -2)
        return VERDICT_FAULT;
    (void)edge_page_build(call);
    call->slot->is_verbose = call->slot->is_verbose && excluded == -1;
    return VERDICT_LOCAL;
}

enum edge_verdict edge_page_reserved(struct edge_call *call)
{
    return edge_call_fault(call, PROBLEM_NOT_IMPLEMENTED,
                           "this path is reserved and not implemented");
}

enum edge_verdict edge_page_problem(struct edge_call *call)
{
    enum edge_problem problem = edge_problem_find(call->parts[0]);

    if (problem == PROBLEM_NONE)
        return edge_call_fault(call, PROBLEM_NOT_FOUND, "there is no such problem");
    call->slot->wanted = problem;
    return VERDICT_LOCAL;
}

void edge_page_live(struct edge_answer *answer, const struct result *result)
{
    const char *text = "ok\n";

    (void)result;
    if (answer->slot->is_verbose) /* gossamer ignores the Date header of an unconfirmed clock */
        text = answer->edge->wall_status == STATUS_OK ? "[+]loop ok\nok\n"
                                                      : "[+]loop ok\n[+]clock unconfirmed\nok\n";
    edge_answer_text(answer, 200, PAGE_TYPE, slice_text(text));
}

void edge_page_allow(struct edge_answer *answer, const struct result *result)
{
    (void)result;
    edge_answer_head(answer, 204);
    edge_answer_route(answer, NULL);
    edge_put_methods(&answer->out, "Allow: ", answer->slot->allow);
    edge_cors_allow(answer);
    edge_answer_no_store(answer);
    edge_answer_empty(answer);
}

void edge_page_welcome(struct edge_answer *answer, const struct result *result)
{
    struct edge_scratch text;
    struct edge_out *out = edge_scratch_open(&text, 2048, PAGE_MAX);

    (void)result;
    EDGE_PUT(out, "This is Gossamer, peer ");
    edge_put_label(out, &answer->edge->config.name);
    EDGE_PUT(out, ". Any peer serves any key. Try these commands, with this peer's address in "
                  "place of HERE:\n\n"
                  "  curl -X PUT --data-binary 'hello' http://HERE/v1/kv/app/greeting\n"
                  "  curl http://HERE/v1/kv/app/greeting\n"
                  "  curl 'http://HERE/v1/kv/app?prefix=gr&limit=10'\n"
                  "  curl http://HERE/v1/members\n"
                  "  curl http://HERE/v1/cluster\n"
                  "  curl 'http://HERE/v1/ring/lookup?ns=app&key=greeting&verify=true'\n\n"
                  "Health: /livez /readyz?verbose   Metrics: /metrics   Errors: /problems   "
                  "Web UI: /ui/\n");
    edge_answer_scratch(answer, 200, PAGE_TYPE, &text);
}

void edge_page_version(struct edge_answer *answer, const struct result *result)
{
    (void)result;
    edge_json_reply(answer, 200, NULL,
                    json_pack("{s:s, s:s, s:[s]}", "name", "gossamer", "version",
                              answer->edge->config.version, "api", "v1"));
}

void edge_page_problems(struct edge_answer *answer, const struct result *result)
{
    struct edge_scratch text;
    struct edge_out *out = edge_scratch_open(&text, 2048, PAGE_MAX);

    (void)result;
    for (enum edge_problem i = PROBLEM_NONE + 1; i < PROBLEM_COUNT; i++) {
        const struct edge_problem_row *row = edge_problem_row(i);

        edge_put_number(out, row->status);
        edge_put_texts(out, "  /problems/", row->slug, "  ", row->title, "\n", NULL);
    }
    edge_answer_scratch(answer, 200, PAGE_TYPE, &text);
}

void edge_page_problem_one(struct edge_answer *answer, const struct result *result)
{
    const struct edge_problem_row *row = edge_problem_row((enum edge_problem)answer->slot->wanted);
    struct edge_scratch text;
    struct edge_out *out = edge_scratch_open(&text, 2048, PAGE_MAX);

    (void)result;
    edge_put_texts(out, row->title, " (", row->slug, ", status ", NULL);
    edge_put_number(out, row->status);
    edge_put_texts(out, ")\n\n", row->text, NULL);
    edge_put_text(out, row->is_retryable ? "\n\nTrying again later can help.\n"
                                         : "\n\nThe same request will fail again.\n");
    edge_answer_scratch(answer, 200, PAGE_TYPE, &text);
}

/* --- the page at /ui/ for people with a browser: the files of src/ui, which are part of the
 * program. They are served by exact name and to everybody; what they show they ask of the API, with
 * the rights of who looks.
 *
 * Their names stay the same from version to version, so that a page begun at one peer can be
 * completed by another one of another version: browsers ask each time whether their copy is still
 * good. */

/* What the page may do, and nothing else: names and keys in it come from strangers (H8 of
 * docs/internals/invariants.md). Pictures that are values it has read, and makes into a blob. */
#define UI_POLICY                                                                                  \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob:; "              \
    "frame-ancestors 'none'; base-uri 'none'; form-action 'none'; connect-src 'self'"

#define UI_PEERS_MAX                                                                               \
    64 /* peers the page may go on with when its own dies; 24 bytes of head each                   \
        */

/* src/ui/embed.S: each file as the sizes of its path and of itself, then both; a 0 ends them. */
extern const uint8_t ui_files[];

struct ui_file {
    struct slice path; /* behind /ui */
    struct slice body;
};

/* The file at an index; false, and an empty one: there are not so many. */
static bool ui_file(uint64_t index, struct ui_file *file)
{
    const uint8_t *at = ui_files;
    uint32_t sizes[2];

    for (;; index--) {
        memcpy(sizes, at, sizeof sizes);
        if (sizes[0] == 0) {
            *file = (struct ui_file){0};
            return false;
        }
        file->path = slice_of(at + sizeof sizes, sizes[0]);
        file->body = slice_of(file->path.data + sizes[0], sizes[1]);
        if (index == 0)
            return true;
        at += (sizeof sizes + sizes[0] + sizes[1] + 3) & ~(size_t)3;
    }
}

static const char *ui_type(struct slice path)
{
    static const char *const types[][2] = {{".js", "text/javascript; charset=utf-8"},
                                           {".css", "text/css; charset=utf-8"},
                                           {".svg", "image/svg+xml"}};

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        struct slice end = slice_text(types[i][0]);

        if (path.size > end.size &&
            memcmp(path.data + path.size - end.size, end.data, end.size) == 0)
            return types[i][1];
    }
    return "text/html; charset=utf-8";
}

/* Other peers, as a policy names them. It has no word for an IPv6 address. */
static void ui_put_peers(struct edge_out *out, const struct edge_config *config)
{
    struct address http;
    char text[ADDRESS_TEXT_MAX];
    unsigned count = 0;

    for (uint32_t i = 0; config->member && config->member(config->context, i, &http); i++)
        if (http.family == 4 && count++ < UI_PEERS_MAX)
            edge_put_texts(out, " ", address_format(&http, text), NULL);
}

static uint64_t ui_etag(const struct ui_file *file)
{
    return hash_xxh64(0, file->body.data, file->body.size);
}

/* Whether the client has this very file. */
static bool ui_is_known(const struct op *op, uint64_t etag)
{
    for (unsigned i = 0; i < op->etag_count; i++)
        if ((op->condition & CONDITION_NONE_MATCH) && op->etags[i] == etag)
            return true;
    return false;
}

enum edge_verdict edge_ui(struct edge_call *call)
{
    struct slice path = call->parts[0].size ? call->parts[0] : slice_text("/");
    struct ui_file file;

    if (!edge_condition_parse(call))
        return VERDICT_FAULT;
    call->slot->tags = edge_call_copy(call, call->head->fields[EDGE_FIELD_IF_NONE_MATCH]);
    for (uint32_t i = 0; call->edge->config.has_ui && ui_file(i, &file); i++) {
        if (!slice_equal(path, file.path))
            continue;
        call->slot->wanted = i;
        call->slot->is_known = ui_is_known(call->op, ui_etag(&file));
        return VERDICT_LOCAL;
    }
    return edge_call_fault(call, PROBLEM_NOT_FOUND,
                           call->edge->config.has_ui
                               ? "the web UI has no such file"
                               : "the web UI is disabled on this peer (http.ui)");
}

void edge_ui_reply(struct edge_answer *answer, const struct result *result)
{
    struct edge_out *out = &answer->out;
    enum edge_coding coding = answer->slot->coding;
    struct ui_file file;

    (void)result;
    (void)ui_file(answer->slot->wanted, &file);
    if (answer->slot->is_known)
        coding = edge_coding_held(answer->slot, ui_etag(&file), coding);
    edge_answer_head_unsandboxed(answer, answer->slot->is_known ? 304 : 200);
    edge_answer_route(answer, NULL);
    EDGE_PUT(out, "Cache-Control: no-cache\r\nETag: ");
    edge_put_etag(out, ui_etag(&file), edge_coding_name(coding));
    EDGE_PUT(out, "\r\nContent-Security-Policy: " UI_POLICY);
    ui_put_peers(out, &answer->edge->config);
    EDGE_PUT(out, "\r\nReferrer-Policy: no-referrer\r\n");
    edge_put_header(out, "Content-Type: ", slice_text(ui_type(file.path)));
    if (answer->slot->is_known) {
        EDGE_PUT(out, "Vary: Accept-Encoding\r\n");
        edge_answer_empty(answer);
    } else {
        edge_answer_document(answer, file.body);
    }
}
