/* edge_files.c: the routes under /v1/files (docs/reference/files.md). */
#include <sodium.h>
#include <stdlib.h>

#include "edge_api_impl.h"

struct files_request {
    struct edge_transfer transfer;
    const struct edge *edge;
    struct file_flow *current; /* the flow whose outcome is the request's */
    struct file_flow creation; /* of the bucket */
    struct file_write write;
    struct edge_download download;
    struct file_list list;
    json_t *files, *prefixes; /* owned */
    bool has_md5;
    uint8_t md5[FILE_MD5_SIZE]; /* from Content-MD5 */
};

static void files_close(struct edge_transfer *transfer)
{
    struct files_request *request = (struct files_request *)transfer;

    file_flow_close(&request->creation);
    file_write_close(&request->write);
    file_read_close(&request->download.read);
    file_flow_close(&request->list.base);
    json_decref(request->files);
    json_decref(request->prefixes);
}

/* Reads the bucket, and the path if `has_path`. It returns NULL after setting call->fault. */
static struct files_request *files_open(struct edge_call *call, enum op_kind kind, bool has_path)
{
    struct http_slot *slot = call->slot;
    struct files_request *request;

    edge_kv_kind(call, kind);
    if (!edge_call_ns(call) || (has_path && (!edge_path_key(call, call->parts[1], &slot->key) ||
                                             !edge_file_is_path(call->fault, slot->key))))
        return NULL;
    call->op->key = slot->key; /* for the check of the token */

    request = calloc(1, sizeof *request);
    if (!request)
        return edge_call_null(call, PROBLEM_OVERLOADED, "out of memory for the request");
    request->edge = call->edge;
    request->transfer.close = files_close;
    (void)edge_call_transfer(call, &request->transfer);
    return request;
}

static enum edge_verdict files_run(struct files_request *request, struct file_flow *flow,
                                   flow_step *step)
{
    request->current = flow;
    request->transfer.flow.step = step;
    edge_transfer_adopt(&request->transfer, &flow->flow);
    return VERDICT_OP;
}

static bool files_step(struct flow *flow, const struct result *result)
{
    struct files_request *request = (struct files_request *)flow;

    return edge_transfer_resume(&request->transfer, &request->current->flow, result);
}

/* Renders the error, if the request has one. Only after a result does a peer know for certain
 * whether a namespace is strong. */
static bool files_refuse(struct edge_answer *answer)
{
    const struct file_flow *flow = ((struct files_request *)answer->slot->route_data)->current;
    struct edge_fault fault;

    if (flow->outcome != FILE_FAILED && flow->outcome != FILE_NOT_STRONG &&
        answer->slot->kind != OP_PUT && !edge_is_strong(answer->edge, answer->slot->ns))
        edge_fault_set(&fault, PROBLEM_NOT_FOUND, "there is no such bucket", NULL);
    else if (flow->outcome == FILE_MISSING && answer->slot->kind == OP_PUT) /* If-Match */
        edge_fault_set(&fault, PROBLEM_PRECONDITION_FAILED, "there is no such file", NULL);
    else if (flow->outcome == FILE_CANCELLED) /* by put_end */
        edge_fault_set(&fault, PROBLEM_BAD_REQUEST, "the body does not match Content-MD5", NULL);
    else if (flow->outcome != FILE_OK && flow->outcome != FILE_NOT_MODIFIED)
        edge_file_fault(&fault, flow);
    else
        return false;
    edge_answer_fault(answer, &fault, flow->outcome == FILE_FAILED ? &flow->error : NULL);
    return true;
}

/* Unlike other keys, a path is shown unescaped even if it has control characters. */
static json_t *files_name(struct slice path)
{
    json_t *text = json_stringn((const char *)path.data, path.size);

    return text ? text : edge_json_name(path); /* another API has written it */
}

static json_t *files_json(struct slice path, const struct file_info *info)
{
    char etag[FILE_ETAG_SIZE];

    return EDGE_JSON({"path", files_name(path)}, {"size", edge_json_number(info->size)},
                     {"etag", json_string(file_etag(info, etag))},
                     {"modified", edge_json_time(info->modified_ms)});
}

/* --- PUT */

static size_t put_take(struct edge_transfer *transfer, struct slice bytes)
{
    return edge_file_feed(transfer, &((struct files_request *)transfer)->write, bytes);
}

static void put_end(struct edge_transfer *transfer)
{
    struct files_request *request = (struct files_request *)transfer;
    struct file_write *write = &request->write;
    uint8_t md5[FILE_MD5_SIZE];

    write->base.flow.elapsed = transfer->flow.elapsed;
    if (file_write_digest(write)) { /* this is called again afterwards */
        edge_file_follow(transfer, write);
        return;
    }
    file_write_md5(write, md5);
    if (request->has_md5 && memcmp(md5, request->md5, sizeof md5) != 0)
        file_write_cancel(write);
    else
        file_write_end(write);
    edge_file_follow(transfer, write);
}

static bool put_step(struct flow *flow, const struct result *result)
{
    struct files_request *request = (struct files_request *)flow;

    return files_step(flow, result) && edge_file_follow(&request->transfer, &request->write);
}

static bool put_begin(struct files_request *request)
{
    file_write_start(&request->write);
    files_run(request, &request->write.base, put_step);
    return edge_file_follow(&request->transfer, &request->write);
}

static bool put_create_step(struct flow *flow, const struct result *result)
{
    struct files_request *request = (struct files_request *)flow;

    if (files_step(flow, result))
        return true;
    request->creation.error.outcome = OUTCOME_NOT_STORED;
    return request->creation.outcome == FILE_OK && put_begin(request);
}

/* Returns false if the request has a Content-MD5 header that is malformed. */
static bool put_read_md5(struct files_request *request, const struct edge_head *head)
{
    struct slice text = head->fields[EDGE_FIELD_CONTENT_MD5];
    size_t size = 0;

    request->has_md5 = head->seen[EDGE_FIELD_CONTENT_MD5] > 0;
    return !request->has_md5 ||
           (text.size > 0 &&
            sodium_base642bin(request->md5, sizeof request->md5, (const char *)text.data, text.size,
                              NULL, &size, NULL, sodium_base64_VARIANT_ORIGINAL) == 0 &&
            size == sizeof request->md5);
}

enum edge_verdict edge_files_put(struct edge_call *call)
{
    struct files_request *request = files_open(call, OP_PUT, true);
    struct file_write *write = request ? &request->write : NULL;

    if (!request || !edge_meta_encode(call, &write->attributes))
        return VERDICT_FAULT;
    if (call->head->length > FILE_BYTES_MAX)
        return edge_call_fault(call, PROBLEM_TOO_LARGE, "a file may have at most 1 TiB");
    if (!put_read_md5(request, call->head))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "Content-MD5 must be 16 bytes in base64");
    edge_file_prepare(call->edge, &write->base, call->slot->ns, call->slot->key);
    file_id_make(write->id, call->edge->wall_ms, &call->edge->prng);
    write->condition = edge_file_condition(call);
    write->expected_size = call->head->length;
    request->transfer.take = put_take;
    request->transfer.end = put_end;
    if (edge_is_strong(call->edge, call->slot->ns)) {
        put_begin(request);
        return VERDICT_OP;
    }
    edge_file_prepare(call->edge, &request->creation, call->slot->ns, SLICE_NONE);
    file_bucket_create(&request->creation, edge_bucket_is_reserved(call->edge, call->slot->ns)
                                               ? BUCKET_NO
                                               : BUCKET_YES);
    return files_run(request, &request->creation, put_create_step);
}

void edge_files_put_reply(struct edge_answer *answer, const struct result *result)
{
    const struct file_write *write = &((struct files_request *)answer->slot->route_data)->write;
    json_t *file;

    if (files_refuse(answer))
        return;
    file = files_json(write->base.path, &write->info);
    edge_answer_uncached(answer, write->is_created ? 201 : 200, result);
    edge_file_put_etag(&answer->out, &write->info);
    edge_answer_json(answer, file);
}

/* --- DELETE */

/* The first result is that of a read, and nothing must be deleted outside a bucket. */
static bool delete_step(struct flow *flow, const struct result *result)
{
    struct files_request *request = (struct files_request *)flow;

    return files_step(flow, result) && edge_is_strong(request->edge, request->current->bucket);
}

enum edge_verdict edge_files_delete(struct edge_call *call)
{
    struct files_request *request = files_open(call, OP_DELETE, true);

    if (!request)
        return VERDICT_FAULT;
    edge_file_prepare(call->edge, &request->write.base, call->slot->ns, call->slot->key);
    request->write.condition = edge_file_condition(call);
    file_delete(&request->write);
    return files_run(request, &request->write.base, delete_step);
}

void edge_files_delete_reply(struct edge_answer *answer, const struct result *result)
{
    if (!files_refuse(answer))
        edge_answer_no_content(answer, result);
}

/* --- GET */

static bool get_step(struct flow *flow, const struct result *result)
{
    struct files_request *request = (struct files_request *)flow;

    return edge_download_resume(&request->download, &request->transfer, result);
}

enum edge_verdict edge_files_get(struct edge_call *call)
{
    struct files_request *request = files_open(call, OP_GET, true);

    if (!request || !edge_query_at(call) || !edge_query_version(call))
        return VERDICT_FAULT;
    edge_file_prepare(call->edge, &request->download.read.base, call->slot->ns, call->slot->key);
    edge_download_init(&request->download, call);
    request->download.read.past = (struct file_past){call->op->at, call->op->kv.version};
    file_read_start(&request->download.read);
    return files_run(request, &request->download.read.base, get_step);
}

void edge_files_get_reply(struct edge_answer *answer, const struct result *result)
{
    struct edge_download *download = &((struct files_request *)answer->slot->route_data)->download;

    if (!download->has_begun && files_refuse(answer))
        return;
    if (download->status == 416) {
        answer->slot->body_size = download->read.info.size;
        edge_answer_problem(answer, NULL, PROBLEM_RANGE_NOT_SATISFIABLE,
                            "the range begins after the end of the file", NULL);
        return;
    }
    if (!download->has_begun) {
        edge_download_begin(download, answer);
        edge_answer_route(answer, result);
        edge_meta_describe(&answer->out, download->read.attributes);
        edge_meta_cache(&answer->out,
                        answer->slot->is_past ? SLICE_NONE : download->read.attributes);
    }
    edge_download_send(download, answer);
}

/* --- listings */

static void list_visit(void *context, struct slice path, const struct file_info *info)
{
    struct files_request *request = context;

    edge_json_add(info ? request->files : request->prefixes,
                  info ? files_json(path, info) : files_name(path));
}

/* Reads a parameter that is a path or a part of one, and may be empty. */
static bool list_text(struct edge_call *call, const char *name, struct slice *text)
{
    return !edge_query_get(call, name, text) || text->size == 0 ||
           edge_file_is_path(call->fault, *text);
}

enum edge_verdict edge_files_list(struct edge_call *call)
{
    struct files_request *request = files_open(call, OP_LIST, false);
    struct file_list *list = request ? &request->list : NULL;

    if (!request)
        return VERDICT_FAULT;
    list->limit = LIST_LIMIT_DEFAULT;
    if (!edge_query_at(call) || !list_text(call, "prefix", &list->prefix) ||
        !list_text(call, "start_after", &list->after) ||
        !list_text(call, "delimiter", &list->delimiter) ||
        !edge_query_number(call, "limit", LIST_LIMIT_MAX, &list->limit))
        return VERDICT_FAULT;
    call->op->list.prefix = list->prefix;
    request->files = json_array();
    request->prefixes = json_array();
    list->at = call->op->at;
    list->visit = list_visit;
    list->context = request;
    edge_file_prepare(call->edge, &list->base, call->slot->ns, SLICE_NONE);
    file_list_start(list);
    return files_run(request, &list->base, files_step);
}

void edge_files_list_reply(struct edge_answer *answer, const struct result *result)
{
    struct files_request *request = answer->slot->route_data;
    const struct file_list *list = &request->list;

    if (!files_refuse(answer))
        edge_json_reply(answer, 200, result,
                        json_pack("{s:O, s:O, s:o}", "files", request->files, "prefixes",
                                  request->prefixes, "next",
                                  list->is_truncated ? files_name(list->last) : json_null()));
}
