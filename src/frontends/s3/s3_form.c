/* s3_form.c: uploads from an HTML form (multipart/form-data). The fields before the one named
 * "file" take the place of the request's headers. The file is streamed; what follows is ignored.
 * request->document holds the bytes that cannot be passed on yet. */
#include <strings.h>

#include "s3_impl.h"

#define FIELDS_SIZE_MAX (32u << 10) /* bytes before the content of the file */
#define BOUNDARY_MAX 70u
#define SIGNATURE_FIELDS "x-amz-algorithm x-amz-credential x-amz-signature"

static bool form_malformed(struct s3_request *request, const char *message)
{
    return s3_fail(request, S3_MalformedPOSTRequest, message);
}

/* Returns the offset of `wanted` in `text`, or the size of `text`. */
static size_t form_search(struct slice text, struct slice wanted)
{
    const uint8_t *found =
        text.size ? memmem(text.data, text.size, wanted.data, wanted.size) : NULL;

    return found ? (size_t)(found - text.data) : text.size;
}

/* Returns a parameter of a header, such as the name in `form-data; name="key"`. */
static struct slice form_parameter(struct slice header, const char *name)
{
    (void)s3_split(&header, ';');
    while (header.size > 0) {
        struct slice found = s3_trim(s3_split(&header, '=')), value;

        if (slice_has_prefix(header, slice_text("\""))) {
            (void)s3_split(&header, '"');
            value = s3_split(&header, '"');
            (void)s3_split(&header, ';');
        } else {
            value = s3_trim(s3_split(&header, ';'));
        }
        if (text_is_word(found, name))
            return value;
    }
    return slice_text("");
}

static struct slice form_disposition(struct slice lines)
{
    static const char name[] = "content-disposition:";

    while (lines.size > 0) {
        struct slice line = s3_split(&lines, '\n');

        if (line.size >= sizeof name &&
            strncasecmp((const char *)line.data, name, sizeof name - 1) == 0)
            return line;
    }
    return slice_text("");
}

/* --- the file */

/* Passes on the bytes that cannot belong to the boundary. Returns whether more are wanted. */
static bool form_drain(struct s3_request *request)
{
    struct s3_form *form = &request->form;
    struct slice pending = s3_slice(&request->document);
    size_t size = form_search(pending, form->boundary), taken;
    bool has_end = size < pending.size;

    if (!has_end)
        size = size > form->boundary.size ? size - form->boundary.size : 0;
    if (request->write.info.size + size > form->size_max)
        return s3_fail(request, S3_EntityTooLarge, "the file is larger than the policy allows");
    taken = s3_write_feed(request, slice_of(pending.data, size));
    buffer_consume(&request->document, taken);
    form->is_file_complete = has_end && taken == size;
    return request->write.wants_content;
}

static size_t form_take_file(struct s3_request *request, struct slice bytes)
{
    if (!request->form.is_file_complete) {
        s3_add(&request->document, bytes);
        (void)form_drain(request);
    }
    return bytes.size;
}

static bool form_end_file(struct s3_request *request)
{
    if (!request->form.is_file_complete && !form_drain(request))
        return request->error == S3_OK;
    if (!request->form.is_file_complete)
        return form_malformed(request, "the form ends within the file");
    if (request->write.info.size < request->form.size_min)
        return s3_fail(request, S3_EntityTooSmall, "the file is smaller than the policy allows");
    return s3_write_end(request);
}

static bool form_read_tags(struct s3_request *request)
{
    const struct slice *tagging = s3_find(&request->headers, "tagging");

    if (!tagging)
        return true;
    if (s3_find(&request->headers, "x-amz-tagging"))
        return s3_fail(request, S3_InvalidArgument, "a form may have only one field with tags");
    request->xml = s3_xml_parse(*tagging, "Tagging", prng_next(&request->edge->prng));
    return s3_tags_from_xml(request, request->xml, S3_TAGS_MAX);
}

static bool form_begin_file(struct s3_request *request)
{
    if (!s3_attributes_read(request) || !form_read_tags(request))
        return false;
    s3_write_begin(request, s3_write_done);
    return s3_body_stream(request, form_take_file, form_end_file);
}

/* --- the fields */

static bool form_authenticated(struct s3_request *request)
{
    struct s3_pairs *fields = &request->headers;
    uint32_t kept = 0;

    if (!s3_policy_check(request))
        return false;
    for (uint32_t i = 0; i < fields->count; i++) {
        if (s3_is(fields->items[i].name, "acl"))
            fields->items[i].name = slice_text("x-amz-acl");
        if ((slice_has_prefix(fields->items[i].name, slice_text("x-amz-checksum-")) &&
             fields->items[i].value.size > 0) ||
            s3_is(fields->items[i].name, "content-md5"))
            return s3_fail(request, S3_NotImplemented, "a form cannot have a checksum");
        if (!edge_words_have(SIGNATURE_FIELDS, fields->items[i].name))
            fields->items[kept++] = fields->items[i];
    }
    fields->count = kept;
    return s3_headers_accept(request) && s3_check_bucket(request, form_begin_file);
}

/* Makes the key from its field, in which ${filename} stands for the name of the uploaded file. */
static bool form_read_key(struct s3_request *request, struct slice filename)
{
    const struct slice variable = slice_text("${filename}");
    struct slice key = s3_get(&request->headers, "key");
    size_t at = form_search(key, variable);
    struct edge_fault fault;

    s3_add(&request->folders, slice_of(key.data, at));
    if (at < key.size) {
        s3_add(&request->folders, filename);
        s3_add(&request->folders,
               slice_of(key.data + at + variable.size, key.size - at - variable.size));
    }
    request->key = s3_slice(&request->folders);
    return edge_file_is_path(&fault, request->key) ||
           s3_fail(request, S3_InvalidArgument,
                   "the form needs a valid field `key` before the file");
}

static bool form_authenticate(struct s3_request *request)
{
    struct s3_signature *signature = &request->signature;
    const struct s3_pairs *fields = &request->headers;

    if (!s3_find(fields, "policy"))
        return s3_fail(request, S3_AccessDenied, "the form has no signed policy");
    signature->key_id = s3_get(fields, "awsaccesskeyid");
    signature->signature = s3_get(fields, "signature");
    signature->is_v2 = signature->key_id.size > 0 && signature->signature.size > 0;
    if (signature->is_v2)
        return s3_authenticate(request, form_authenticated);
    edge_text_copy(signature->time, sizeof signature->time, s3_get(fields, "x-amz-date"));
    signature->signature = s3_get(fields, "x-amz-signature");
    if (!s3_is(s3_get(fields, "x-amz-algorithm"), "AWS4-HMAC-SHA256") ||
        !s3_credential_read(signature, s3_get(fields, "x-amz-credential")) ||
        signature->signature.size == 0)
        return s3_fail(request, S3_InvalidArgument,
                       "the form needs x-amz-algorithm, x-amz-credential, x-amz-date and "
                       "x-amz-signature, or AWSAccessKeyId and signature");
    return s3_authenticate(request, form_authenticated);
}

/* Consumes the complete fields in the document. Returns true when the file comes next. */
static bool form_read_fields(struct s3_request *request)
{
    struct s3_form *form = &request->form;

    for (;;) {
        struct slice rest = s3_slice(&request->document), disposition, name;
        size_t start = form_search(rest, form->boundary), content, size;

        content =
            start +
            form_search(slice_of(rest.data + start, rest.size - start), slice_text("\r\n\r\n")) + 4;
        if (content > rest.size || form->size + content > FIELDS_SIZE_MAX)
            return false;
        disposition = form_disposition(slice_of(rest.data + start, content - start));
        name = form_parameter(disposition, "name");
        if (text_is_word(name, "file")) {
            bool has_key = form_read_key(request, form_parameter(disposition, "filename"));

            buffer_consume(&request->document, content);
            return has_key;
        }
        size = form_search(slice_of(rest.data + content, rest.size - content), form->boundary);
        if (content + size == rest.size || form->size + content + size > FIELDS_SIZE_MAX)
            return false;
        s3_add(&form->text, slice_of(rest.data + content, size));
        if (!s3_header_add(request, &form->text, name,
                           slice_of(form->text.data + form->text.size - size, size)))
            return false;
        form->size += content + size;
        buffer_consume(&request->document, content + size);
    }
}

static size_t form_take_fields(struct s3_request *request, struct slice bytes)
{
    s3_add(&request->document, bytes);
    if (form_read_fields(request)) {
        request->transfer.wants_body = false;
        s3_settle(request, form_authenticate(request));
    } else if (request->form.size + request->document.size > 2 * FIELDS_SIZE_MAX) {
        (void)form_malformed(request, "the fields before the file exceed 32 KiB");
    }
    return bytes.size;
}

static bool form_end_fields(struct s3_request *request)
{
    return form_malformed(request, "the form has no field `file` within its first 32 KiB");
}

bool s3_post_object(struct s3_request *request)
{
    struct slice type = s3_get(&request->headers, "content-type");
    struct slice boundary = form_parameter(type, "boundary");
    struct s3_form *form = &request->form;

    if (!text_is_word(s3_trim(s3_split(&type, ';')), "multipart/form-data") || boundary.size == 0 ||
        boundary.size > BOUNDARY_MAX)
        return form_malformed(request, "a POST to a bucket must be multipart/form-data");
    if (s3_find(&request->headers, "if-match") || s3_find(&request->headers, "if-none-match") ||
        s3_find(&request->headers, "content-md5"))
        return s3_fail(request, S3_NotImplemented,
                       "a form upload takes neither conditions nor a Content-MD5 header");
    buffer_init(&form->text, SIZE_MAX);
    if (!buffer_reserve(&form->text, FIELDS_SIZE_MAX + BOUNDARY_MAX + 4))
        return s3_fail(request, S3_SlowDown, "out of memory for the form");
    request->transfer.held = sizeof *request + 3 * FIELDS_SIZE_MAX; /* until the file begins */
    s3_put(&form->text, "\r\n--");
    s3_add(&form->text, boundary);
    form->boundary = s3_slice(&form->text);
    form->size_max = FILE_BYTES_MAX;
    s3_put(&request->document, "\r\n"); /* the first boundary has no line before it */
    request->headers.count = 0;
    request->body = (struct s3_body){0};
    request->write.condition = (struct file_condition){0};
    return s3_body_stream(request, form_take_fields, form_end_fields);
}

/* --- the response */

static void form_redirect(struct s3_request *request, struct slice url)
{
    struct buffer *out = &request->extra;
    char etag[FILE_ETAG_SIZE];

    s3_put(out, "Location: ");
    s3_add(out, url);
    s3_put(out, memchr(url.data, '?', url.size) ? "&bucket=" : "?bucket=");
    s3_add(out, request->bucket);
    s3_put(out, "&key=");
    s3_put_encoded(out, request->key, "");
    s3_put(out, "&etag=%22");
    s3_put(out, file_etag(&request->write.info, etag));
    s3_put(out, "%22\r\n");
}

void s3_post_object_reply(struct s3_request *request, struct edge_answer *answer)
{
    struct slice url = s3_get(&request->headers, "success_action_redirect");
    struct slice asked = s3_get(&request->headers, "success_action_status");
    unsigned status = url.size > 0 && field_is_value(url) ? 303
                      : s3_is(asked, "200")               ? 200
                      : s3_is(asked, "201")               ? 201
                                                          : 204;

    if (status == 303)
        form_redirect(request, url);
    if (status == 201)
        s3_xml_object(request, "PostResponse");
    s3_reply_head(request, answer, status);
    edge_file_put_etag(&answer->out, &request->write.info);
    if (status == 204)
        edge_answer_empty(answer);
    else
        s3_reply_document(request, answer);
}
