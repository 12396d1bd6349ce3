/* edge_file.c: uploads and downloads over HTTP, for /v1/files and for S3. */
#include "edge_http.h"

void edge_file_prepare(const struct edge *edge, struct file_flow *flow, struct slice bucket,
                       struct slice path)
{
    if (edge->config.files)
        flow->config = *edge->config.files;
    flow->bucket = bucket;
    flow->path = path;
    flow->wall_ms = edge->wall_ms;
    flow->quota = edge->config.quota ? edge->config.quota(edge->config.context, bucket) : 0;
}

bool edge_file_is_path(struct edge_fault *fault, struct slice path)
{
    json_auto_t *text =
        json_stringn((const char *)path.data, path.size); /* NULL unless it is UTF-8 */
    bool is_text = text && !memchr(path.data, 0, path.size) && !memchr(path.data, 1, path.size);

    if (path.size > KEY_SIZE_MAX)
        edge_fault_set(fault, PROBLEM_URI_TOO_LONG, "a path may have at most 1024 bytes", NULL);
    else if (path.size == 0 || !is_text)
        edge_fault_set(fault, PROBLEM_BAD_REQUEST,
                       "a path must be UTF-8, not empty, and without the bytes 0 and 1", NULL);
    return path.size > 0 && path.size <= KEY_SIZE_MAX && is_text;
}

bool edge_bucket_serves_clients(const struct edge *edge, struct slice ns)
{
    const struct edge_config *config = &edge->config;

    return (config->awaited && edge_database_number(edge, SLICE_NONE, ns) >= 0) ||
           (config->etcd_ns && slice_equal(ns, slice_text(config->etcd_ns))) ||
           slice_equal(ns, slice_text(config->consul_ns ? config->consul_ns : CONSUL_KV_NS));
}

bool edge_bucket_is_reserved(const struct edge *edge, struct slice ns)
{
    return edge_words_have("default redis etcd gossamer-backup " CONSUL_KV_NS, ns) ||
           edge_database_number(edge, SLICE_NONE, ns) >= 0 ||
           edge_bucket_serves_clients(edge, ns) ||
           (app_of(ns).size > 0 && app_of(ns).size < ns.size);
}

enum bucket_mark edge_bucket_mark(const struct edge *edge, struct slice ns)
{
    return edge->config.bucket ? edge->config.bucket(edge->config.context, ns) : BUCKET_NO;
}

enum file_bucket_rule edge_bucket_rule(const struct edge *edge, struct slice ns)
{
    const struct edge_config *config = &edge->config;

    if (app_has_tokens(config->tokens, ns, false))
        return FILE_BUCKET_ALWAYS;
    return edge_bucket_is_reserved(edge, ns) ||
                   (config->together && config->together(config->context, ns))
               ? FILE_BUCKET_IF_ALL
               : FILE_BUCKET_IF_ANY;
}

bool edge_is_bucket(const struct edge *edge, struct slice ns)
{
    enum bucket_mark mark = edge_bucket_mark(edge, ns);

    return mark == BUCKET_UNSET ? edge_bucket_rule(edge, ns) != FILE_BUCKET_IF_ALL
                                : mark == BUCKET_YES;
}

struct file_condition edge_file_condition(struct edge_call *call)
{
    edge_since_parse(call);
    return (struct file_condition){
        .match = edge_call_copy(call, call->head->fields[EDGE_FIELD_IF_MATCH]),
        .none_match = edge_call_copy(call, call->head->fields[EDGE_FIELD_IF_NONE_MATCH]),
        .modified_since = call->slot->modified,
        .unmodified_since = call->slot->unmodified};
}

void edge_file_fault(struct edge_fault *fault, const struct file_flow *flow)
{
    static const struct {
        enum edge_problem problem;
        const char *detail, *hint;
    } rows[FILE_OUTCOMES] = {
        [FILE_MISSING] = {PROBLEM_NOT_FOUND, "there is no such file", ""},
        [FILE_WRONG_TYPE] = {PROBLEM_TYPE_MISMATCH, "the key holds something other than a file",
                             ""},
        [FILE_PRECONDITION] = {PROBLEM_PRECONDITION_FAILED, "a precondition is false", ""},
        [FILE_NOT_MODIFIED] = {PROBLEM_PRECONDITION_FAILED, "a precondition is false", ""},
        [FILE_TOO_LARGE] = {PROBLEM_TOO_LARGE, "a file may have at most 1 TiB", ""},
        [FILE_OVER_QUOTA] = {PROBLEM_QUOTA_EXCEEDED, "the file is larger than the bucket's quota",
                             "raise the namespace's `quota_bytes` setting"},
        [FILE_NOT_STRONG] = {PROBLEM_NO_ORDER, "a namespace of this name exists and is not strong",
                             "choose another name, or run `gossamer namespaces set NAME "
                             "conflict=strong` if it is empty"},
        [FILE_NOT_EMPTY] = {PROBLEM_CONFLICT, "the bucket is not empty", ""},
        [FILE_HAS_TTL] = {PROBLEM_CONFLICT,
                          "a namespace with a TTL cannot hold large files or multipart uploads",
                          ""},
        [FILE_EXPIRED] = {PROBLEM_REQUEST_TIMEOUT,
                          "the upload made no progress for too long, or its bucket was emptied",
                          "send the file again"},
        [FILE_CHUNK_GONE] = {PROBLEM_STORAGE_FAILED, "a chunk of the file is missing",
                             "retry if the file has been replaced meanwhile; otherwise restore it"},
        [FILE_NO_UPLOAD] = {PROBLEM_NOT_FOUND, "there is no such multipart upload", ""},
        [FILE_BAD_PART] = {PROBLEM_BAD_REQUEST, "a listed part is missing or has another ETag", ""},
        [FILE_SMALL_PART] = {PROBLEM_BAD_REQUEST, "only the last part may be below 5 MiB", ""},
        [FILE_NO_VERSION] = {PROBLEM_NOT_FOUND, "there is no such version", ""},
        [FILE_CANCELLED] = {PROBLEM_BAD_REQUEST, "the upload was cancelled", ""},
        [FILE_PROTECTED] = {PROBLEM_FORBIDDEN,
                            "this access key cannot erase history that the operator has set up",
                            "`gossamer s3 key add NAME --privileged` creates one that can"},
        [FILE_LOCKED] = {PROBLEM_FORBIDDEN, "Object Lock protects this version", ""},
        [FILE_EPHEMERAL] =
            {PROBLEM_CONFLICT,
             "the version cannot be locked, because it has a TTL or is being deleted", ""},
    };

    if (flow->outcome == FILE_FAILED && flow->error.status == STATUS_FULL) {
        edge_fault_set(fault, PROBLEM_CONFLICT,
                       "a bucket is a namespace, and " EDGE_TOO_MANY_SPACES, NULL);
    } else if (flow->outcome == FILE_FAILED) {
        edge_fault_of_result(fault, &flow->error);
        if (fault->problem != PROBLEM_QUOTA_EXCEEDED)
            fault->hint[0] = 0; /* those hints are about keys */
    } else {
        ensure(rows[flow->outcome].detail);
        edge_fault_set(fault, rows[flow->outcome].problem, rows[flow->outcome].detail, NULL);
        edge_fault_hint(fault, rows[flow->outcome].hint, NULL);
    }
}

void edge_file_put_etag(struct edge_out *out, const struct file_info *info)
{
    char etag[FILE_ETAG_SIZE];

    edge_put_texts(out, "ETag: \"", file_etag(info, etag), "\"\r\n", NULL);
}

/* --- uploads */

bool edge_file_follow(struct edge_transfer *transfer, const struct file_write *write)
{
    transfer->wants_body = write->wants_content;
    transfer->held = write->chunk.size;
    return write->wants_content || edge_transfer_adopt(transfer, &write->base.flow);
}

size_t edge_file_feed(struct edge_transfer *transfer, struct file_write *write, struct slice bytes)
{
    size_t taken;

    write->base.flow.elapsed = transfer->flow.elapsed;
    taken = file_write_feed(write, bytes);
    metric_add(transfer->metrics, METRIC_FILE_BYTES_IN, taken);
    edge_file_follow(transfer, write);
    return taken;
}

/* --- downloads */

/* If-Range names the version of which the client has the beginning. */
static bool download_is_same(const struct edge_download *download)
{
    const struct file_info *info = &download->read.info;
    struct file_condition same = {.match = download->if_range};
    uint64_t date_ms;

    if (date_read(download->if_range, download->read.base.wall_ms, &date_ms))
        return date_ms / 1000 == info->modified_ms / 1000;
    return file_condition_check(&same, info) == FILE_OK;
}

static void download_select(struct file_read *read)
{
    struct edge_download *download = (struct edge_download *)read;

    download->status = 200;
    if (download->part > 0)
        download->status = !file_read_part(read, download->part) ? 416
                           : read->end > read->first             ? 206
                                                                 : 200;
    else if (download_is_same(download))
        download->status = edge_range_select(download->range, &read->first, &read->end);
    download->first = read->first;
    download->end = read->end;
    if (download->is_head || download->status == 416)
        read->first = read->end = 0;
}

void edge_download_init(struct edge_download *download, struct edge_call *call)
{
    download->read.condition = edge_file_condition(call);
    download->read.select = download_select;
    download->range = edge_call_copy(call, call->head->fields[EDGE_FIELD_RANGE]);
    download->if_range = edge_call_copy(call, call->head->fields[EDGE_FIELD_IF_RANGE]);
    download->is_head = call->slot->is_head;
}

bool edge_download_resume(struct edge_download *download, struct edge_transfer *transfer,
                          const struct result *result)
{
    bool continues = edge_transfer_resume(transfer, &download->read.base.flow, result);

    transfer->has_output = download->read.output.size > 0;
    return continues;
}

void edge_download_begin(struct edge_download *download, struct edge_answer *answer)
{
    const struct file_info *info = &download->read.info;
    bool is_known = download->read.base.outcome == FILE_NOT_MODIFIED;
    struct edge_out *out = &answer->out;
    char date[29];

    edge_answer_head(answer, is_known ? 304 : download->status);
    edge_file_put_etag(out, info);
    date_http(info->modified_ms, date);
    edge_put_value_field(out, "Last-Modified: ", slice_of(date, sizeof date));
    EDGE_PUT(out, "Accept-Ranges: bytes\r\n");
    edge_download_put_range(download, out);
}

void edge_download_put_range(const struct edge_download *download, struct edge_out *out)
{
    if (download->status == 206)
        edge_put_content_range(out, download->first, download->end, download->read.info.size);
}

void edge_download_send(struct edge_download *download, struct edge_answer *answer)
{
    if (download->read.base.outcome == FILE_NOT_MODIFIED) {
        edge_answer_empty(answer);
        return;
    }
    if (!download->has_begun) {
        EDGE_PUT(&answer->out, "Content-Length: ");
        edge_put_number(&answer->out, download->end - download->first);
        EDGE_PUT(&answer->out, "\r\n\r\n");
    }
    download->has_begun = true;
    edge_put_slice(&answer->out, download->read.output);
    metric_add(answer->edge->config.metrics[0], METRIC_FILE_BYTES_OUT, download->read.output.size);
    answer->out.is_full |= download->read.base.outcome != FILE_OK;
}
