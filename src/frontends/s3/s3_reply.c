/* s3_reply.c: responses and errors. */
#include "s3_impl.h"

static const struct {
    const char *code;
    unsigned status;
} ERRORS[] = {
#define S3_ERROR(Code, status) [S3_##Code] = {#Code, status},
#include "s3_errors.def"
};

void s3_reply_head(const struct s3_request *request, struct edge_answer *answer, unsigned status)
{
    edge_answer_head(answer, status);
    edge_put_slice(&answer->out, s3_slice(&request->extra));
}

void s3_reply_document(const struct s3_request *request, struct edge_answer *answer)
{
    if (request->response.size > 0)
        edge_put_text(&answer->out, request->response.data[0] == '{' /* a policy */
                                        ? "Content-Type: application/json\r\n"
                                        : "Content-Type: application/xml\r\n");
    edge_answer_body(answer, s3_slice(&request->response));
}

void s3_reply_ok(struct s3_request *request, struct edge_answer *answer)
{
    s3_reply_head(request, answer, 200);
    s3_reply_document(request, answer);
}

void s3_reply_empty(struct s3_request *request, struct edge_answer *answer)
{
    s3_reply_head(request, answer, 204);
    edge_answer_empty(answer);
}

void s3_put_error(struct buffer *xml, const struct s3_request *request)
{
    s3_xml_put(xml, "Code", slice_text(ERRORS[request->error].code));
    s3_xml_put(xml, "Message", slice_text(request->message));
}

static void reply_error(struct s3_request *request, struct edge_answer *answer)
{
    struct buffer *xml = &request->response;
    char id[2 * sizeof answer->slot->trace.bytes];

    edge_trace_make(answer->edge, answer->slot);
    field_put_hex(answer->slot->trace.bytes, sizeof answer->slot->trace.bytes, id);
    xml->size = 0;
    s3_xml_begin(xml, "Error");
    s3_put_error(xml, request);
    s3_xml_put(xml, "RequestId", slice_of(id, sizeof id));
    s3_put(xml, "</Error>");
    s3_reply_head(request, answer, ERRORS[request->error].status);
    edge_put_value_field(&answer->out, "x-amz-request-id: ", slice_of(id, sizeof id));
    s3_reply_document(request, answer);
}

void s3_reply(struct edge_answer *answer, const struct result *result)
{
    struct s3_request *request = answer->slot->route_data;

    (void)result;
    if (request->error != S3_OK && !request->download.has_begun)
        reply_error(request, answer);
    else
        request->operation->reply(request, answer);
}

/* Renders the errors of HTTP itself, such as a malformed or slow body. */
unsigned s3_put_fault(struct edge_out *out, const struct edge_fault *fault)
{
    enum s3_error error = fault->problem == PROBLEM_REQUEST_TIMEOUT ? S3_RequestTimeout
                          : fault->problem == PROBLEM_OVERLOADED    ? S3_SlowDown
                                                                    : S3_InvalidRequest;
    buffer_auto xml = {.max = SIZE_MAX};

    s3_xml_begin(&xml, "Error");
    s3_xml_put(&xml, "Code", slice_text(ERRORS[error].code));
    s3_xml_put(&xml, "Message", slice_text(fault->detail));
    s3_put(&xml, "</Error>");
    edge_put_slice(out, s3_slice(&xml));
    return ERRORS[error].status;
}
