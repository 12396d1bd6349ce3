/* site_reply.c: the responses of a site. Any URL may change with the next deployment, so browsers
 * and other caches must revalidate, which they can only do by ETag. */
#include "site_impl.h"

/* Unlike those of the API, the responses have no sandbox: a site has an origin of its own. */
static void reply_begin(struct edge_answer *answer, const struct site_request *request,
                        unsigned status)
{
    edge_answer_head_unsandboxed(answer, status);
    if (status == 503)
        edge_answer_no_store(answer);
    else
        EDGE_PUT(&answer->out, "Cache-Control: no-cache\r\n");
    edge_put_text(&answer->out, request->varies_by_accept ? "Vary: Accept-Encoding, Accept\r\n"
                                                          : "Vary: Accept-Encoding\r\n");
}

static void reply_text(struct edge_answer *answer, const struct site_request *request,
                       unsigned status, const char *text)
{
    struct edge_out *out = &answer->out;

    reply_begin(answer, request, status);
    if (status == 301) {
        EDGE_PUT(out, "Location: ");
        edge_put_slice(out, request->raw_path);
        edge_put_text(out, request->query.size > 0 ? "/?" : "/");
        edge_put_slice(out, request->query);
        EDGE_PUT(out, "\r\n");
    } else if (status == 405) {
        EDGE_PUT(out, "Allow: GET, HEAD\r\n");
    } else if (status == 416) {
        EDGE_PUT(out, "Content-Range: bytes */");
        edge_put_number(out, request->download.read.info.size);
        EDGE_PUT(out, "\r\n");
    }
    EDGE_PUT(out, "Content-Type: text/plain; charset=utf-8\r\n");
    edge_answer_body(answer, slice_text(text));
}

static void reply_file_head(struct edge_answer *answer, const struct site_request *request)
{
    const struct edge_download *download = &request->download;
    unsigned status = download->read.base.outcome == FILE_NOT_MODIFIED ? 304
                      : request->choice == SITE_NOT_FOUND              ? 404
                                                                       : download->status;
    struct edge_out *out = &answer->out;

    reply_begin(answer, request, status);
    if (status != 404)
        edge_file_put_etag(out, &download->read.info);
    if (status == 304)
        return;
    if (status != 404)
        EDGE_PUT(out, "Accept-Ranges: bytes\r\n");
    edge_put_value_field(
        out, "Content-Type: ", edge_meta_find(download->read.attributes, META_CONTENT_TYPE));
    if (request->is_gzip)
        EDGE_PUT(out, "Content-Encoding: gzip\r\n");
    edge_download_put_range(download, out);
}

void site_reply(struct edge_answer *answer, const struct result *result)
{
    struct site_request *request = answer->slot->route_data;
    struct edge_download *download = &request->download;

    (void)result;
    if (download->has_begun) {
        edge_download_send(download, answer);
    } else if (request->error) {
        reply_text(answer, request, request->status, request->error);
    } else if (request->choice == SITE_FOLDER) {
        reply_text(answer, request, 301, "moved\n");
    } else if (download->read.base.outcome == FILE_PRECONDITION) {
        reply_text(answer, request, 412, "a precondition is false\n");
    } else if (download->status == 416) {
        reply_text(answer, request, 416, "the range begins after the end of the file\n");
    } else {
        reply_file_head(answer, request);
        edge_download_send(download, answer);
    }
}
