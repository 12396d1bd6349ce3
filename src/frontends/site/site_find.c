/* site_find.c: maps a request to a file of one deployment.
 *
 *   read the exact file --missing--> scan the inventory --> read the first choice that it lists
 *
 * A deployment lacks files while it is being deleted or restored. Therefore only its inventory
 * decides whether it has a file, and a listed file that is missing is an error. */
#include <stdlib.h>

#include "site_impl.h"

static flow_step find_on_read, find_on_inventory;

/* --- reads */

static bool find_fail(struct site_request *request, unsigned status, const char *error)
{
    request->status = status;
    request->error = error;
    return false;
}

static bool find_is_folder(struct slice path)
{
    return path.size == 0 || path.data[path.size - 1] == '/';
}

/* Returns the path of the current choice in the bucket, or nothing if no file can have it. */
static struct slice find_name(struct site_request *request, const char *variant)
{
    static const char *const suffixes[] = {[SITE_EXACT] = "",
                                           [SITE_FOLDER] = "/index.html",
                                           [SITE_PAGE] = ".html",
                                           [SITE_NOT_FOUND] = "404.html",
                                           [SITE_APP] = "index.html"};
    struct writer out = writer_over(request->name, sizeof request->name);
    bool is_index = request->choice == SITE_EXACT && find_is_folder(request->path);
    struct edge_fault fault;

    write_slice(&out, request->deployment);
    write_slice(&out, slice_text(variant));
    if (request->choice < SITE_NOT_FOUND)
        write_slice(&out, request->path);
    write_slice(&out, slice_text(is_index ? "index.html" : suffixes[request->choice]));
    return !out.is_full && edge_file_is_path(&fault, writer_done(&out)) ? writer_done(&out)
                                                                        : SLICE_NONE;
}

/* The conditions and the range apply neither to the inventory nor to a 404 page. */
static bool find_start(struct site_request *request, struct slice name, flow_step *step)
{
    struct edge_download *download = &request->download;

    file_read_close(&download->read);
    *download = request->wanted;
    if (step != find_on_read || request->choice == SITE_NOT_FOUND) {
        download->read.condition = (struct file_condition){0};
        download->range = download->if_range = SLICE_NONE;
    }
    download->is_head &= step == find_on_read;
    edge_file_prepare(request->edge, &download->read.base, slice_text(SITE_BUCKET), name);
    file_read_start(&download->read);
    request->transfer.flow.step = step;
    return edge_transfer_adopt(&request->transfer, &download->read.base.flow);
}

/* Passes a result to the read. Returns whether that continues, and sets `error` if it has failed.
 */
static bool find_resume(struct site_request *request, const struct result *result)
{
    bool continues = edge_download_resume(&request->download, &request->transfer, result);
    enum file_outcome outcome = request->download.read.base.outcome;

    if (edge_is_strong(request->edge, slice_text(SITE_BUCKET)) &&
        (continues || outcome == FILE_OK || outcome == FILE_MISSING ||
         outcome == FILE_NOT_MODIFIED || outcome == FILE_PRECONDITION))
        return continues;
    return find_fail(request, 503, "the files of this site cannot be read at present\n");
}

static bool find_is_missing(const struct site_request *request)
{
    return request->download.read.base.outcome == FILE_MISSING;
}

/* --- the choices */

/* A missing script or image must not be answered with the application's HTML. */
static bool find_is_app_path(struct site_request *request)
{
    struct slice path = request->path;
    bool has_extension = false;

    for (size_t i = 0; i < path.size; i++) {
        if (path.data[i] == '.' && (i == 0 || path.data[i - 1] == '/'))
            return false;
        has_extension = path.data[i] == '.' || (has_extension && path.data[i] != '/');
    }
    request->varies_by_accept = has_extension;
    return !has_extension || request->accepts_html;
}

static bool find_inventory(struct site_request *request)
{
    size_t prefix = request->deployment.size + strlen(SITE_FILES);
    struct writer out = writer_over(request->name, sizeof request->name);

    for (request->choice = SITE_EXACT; request->choice < SITE_NOTHING; request->choice++) {
        struct slice name = find_name(request, SITE_FILES);

        if (name.size > 0)
            request->hashes[request->choice] =
                site_path_hash(slice_of(name.data + prefix, name.size - prefix));
    }
    write_slice(&out, request->deployment);
    write_slice(&out, slice_text(SITE_INVENTORY));
    return find_start(request, writer_done(&out), find_on_inventory);
}

/* Only the exact choice can have an invalid name, because the others are listed. */
static bool find_read(struct site_request *request, bool is_gzip)
{
    struct slice name = find_name(request, is_gzip ? SITE_GZIP : SITE_FILES);

    request->is_gzip = is_gzip;
    return name.size > 0 ? find_start(request, name, find_on_read) : find_inventory(request);
}

static bool find_gone(struct site_request *request)
{
    return find_fail(request, 503, "the deployment of this site is missing or incomplete\n");
}

static bool find_on_read(struct flow *flow, const struct result *result)
{
    struct site_request *request = (struct site_request *)flow;

    if (find_resume(request, result))
        return true;
    if (request->error || !find_is_missing(request))
        return false;
    if (request->is_gzip)
        return find_read(request, false);
    return request->choice == SITE_EXACT ? find_inventory(request) : find_gone(request);
}

/* An entry may span two chunks of the inventory. */
static void find_scan(struct site_request *request, struct slice bytes)
{
    for (size_t at = 0; at < bytes.size; at++) {
        request->entry = request->entry << 8 | bytes.data[at];
        if (++request->scanned % sizeof request->entry != 0 || request->entry == 0)
            continue;
        for (unsigned choice = 0; choice < SITE_NOTHING; choice++)
            request->is_listed[choice] |= request->entry == request->hashes[choice];
    }
}

static bool find_choose(struct site_request *request)
{
    if (request->is_listed[SITE_EXACT])
        return find_gone(request);
    for (request->choice = SITE_FOLDER; request->choice < SITE_NOTHING; request->choice++) {
        bool applies = request->choice == SITE_APP
                           ? find_is_app_path(request)
                           : request->choice == SITE_NOT_FOUND || !find_is_folder(request->path);

        if (applies && request->is_listed[request->choice])
            return request->choice != SITE_FOLDER && find_read(request, request->accepts_gzip);
    }
    return find_fail(request, 404, "not found\n");
}

static bool find_on_inventory(struct flow *flow, const struct result *result)
{
    struct site_request *request = (struct site_request *)flow;
    bool continues = find_resume(request, result);

    request->transfer.has_output = false;
    if (request->error)
        return false;
    find_scan(request, request->download.read.output);
    if (continues)
        return true;
    if (request->scanned == 0 || request->scanned % sizeof request->entry != 0)
        return find_gone(request);
    return find_choose(request);
}

/* --- the request */

/* edge_coding_asked alone would prefer zstd, which deployments do not have. */
static bool find_accepts_gzip(struct slice list)
{
    while (list.size > 0)
        if (edge_coding_asked(text_split(&list, ',')) == CODING_GZIP)
            return true;
    return false;
}

static bool find_parse(struct site_request *request, struct edge_call *call)
{
    struct slice target = edge_call_copy(call, call->head->path), rest = target, host;

    if (!(call->head->method & (EDGE_GET | EDGE_HEAD)))
        return find_fail(request, 405, "a site only accepts GET and HEAD\n");
    (void)text_split(&rest, '/');
    host = text_split(&rest, '/');
    if (!site_is_host(host) || !site_is_id(text_split(&rest, '/')) || !rest.data ||
        !edge_percent_decode(&call->slot->base.text, rest, '+', &request->path))
        return find_fail(request, 400, "the path is not correctly encoded\n");
    request->deployment = slice_of(host.data, host.size + 1 + SITE_ID_SIZE);
    request->raw_path = slice_of(rest.data - 1, rest.size + 1);
    request->query = edge_call_copy(call, call->head->query);
    request->accepts_gzip = find_accepts_gzip(call->head->fields[EDGE_FIELD_ACCEPT_ENCODING]);
    request->accepts_html = edge_accepts(call, "text/html");
    edge_download_init(&request->wanted, call);
    if (call->slot->is_head) /* RFC 9110 defines ranges only for GET, and the cache follows it */
        request->wanted.range = SLICE_NONE;
    /* A rollback makes files older, so their times say nothing about a client's copy. */
    request->wanted.read.condition.modified_since = 0;
    request->wanted.read.condition.unmodified_since = 0;
    return true;
}

static void find_close(struct edge_transfer *transfer)
{
    file_read_close(&((struct site_request *)transfer)->download.read);
}

static enum edge_verdict find_build(struct edge_call *call)
{
    struct site_request *request = calloc(1, sizeof *request);

    if (!request)
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    request->edge = call->edge;
    request->transfer.close = find_close;
    call->slot->route_data = request;
    if (!find_parse(request, call))
        return VERDICT_LOCAL;
    (void)find_read(request, request->accepts_gzip);
    return edge_call_transfer(call, &request->transfer);
}

static const struct edge_route ROUTE = {.pattern = "/{site}/{deployment}/{path...}",
                                        .scope = SCOPE_READ,
                                        .build = find_build,
                                        .reply = site_reply};

const struct edge_routes site_routes = {
    .routes = &ROUTE, .count = 1, .state_size = 1, .is_self_routing = true};
