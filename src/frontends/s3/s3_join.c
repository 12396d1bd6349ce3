/* s3_join.c: computes the checksum of a multipart object from the stored checksums of its parts,
 * and verifies those that CompleteMultipartUpload names. S3 defines two types:
 *
 *   COMPOSITE     the checksum of the parts' checksums, followed by "-" and their number
 *   FULL_OBJECT   the checksum of the content; only CRCs can be combined in this way
 *
 * The upload's attribute FILE_CHECKSUM_PLAN holds the algorithm and the type, as in
 * "CRC32 COMPOSITE". In the object, FILE_CHECKSUM replaces it. */
#include <stdio.h>

#include "s3_impl.h"

/* --- CreateMultipartUpload */

bool s3_join_plan(struct s3_request *request)
{
    const struct slice *type = s3_find(&request->headers, "x-amz-checksum-type");
    enum s3_algorithm algorithm =
        s3_algorithm_named(s3_get(&request->headers, "x-amz-checksum-algorithm"));
    bool is_composite = type ? s3_is(*type, "COMPOSITE") : algorithm != SUM_CRC64NVME;
    char text[96];

    if (algorithm == SUM_NONE)
        return !type || s3_fail(request, S3_InvalidRequest,
                                "x-amz-checksum-type needs x-amz-checksum-algorithm");
    if (is_composite ? algorithm == SUM_CRC64NVME : !s3_algorithm_is_crc(algorithm))
        return s3_fail(request, S3_InvalidRequest,
                       "CRC64NVME cannot be COMPOSITE, and SHA1 and SHA256 cannot be FULL_OBJECT");
    (void)snprintf(text, sizeof text, "%s %s", s3_algorithm_name(algorithm),
                   s3_checksum_type(is_composite));
    s3_attribute_put(&request->attributes, FILE_CHECKSUM_PLAN, slice_text(text));
    s3_put_header(request, "x-amz-checksum-algorithm: ", slice_text(s3_algorithm_name(algorithm)));
    s3_put_header(request, "x-amz-checksum-type: ", slice_text(s3_checksum_type(is_composite)));
    return true;
}

void s3_join_read_plan(struct s3_request *request)
{
    struct slice plan = s3_attribute(request->write.attributes, FILE_CHECKSUM_PLAN);

    request->join.algorithm = s3_algorithm_named(s3_split(&plan, ' '));
    request->join.is_composite = s3_is(plan, "COMPOSITE");
}

/* --- CompleteMultipartUpload */

/* Returns the checksum of the object that the request names, or NULL. */
static const struct slice *join_claim(const struct s3_request *request,
                                      enum s3_algorithm *algorithm)
{
    for (uint32_t i = 0; i < request->headers.count; i++)
        if ((*algorithm = s3_checksum_named(request->headers.items[i].name)) != SUM_NONE)
            return &request->headers.items[i].value;
    return NULL;
}

/* A client may leave out the number of parts that ends a composite checksum. */
bool s3_join_verify(struct s3_request *request)
{
    const struct slice *type = s3_find(&request->headers, "x-amz-checksum-type");
    const struct slice *named = s3_find(&request->headers, "x-amz-checksum-algorithm");
    struct s3_stored_sum stored = s3_checksum_stored(request->write.attributes);
    enum s3_algorithm algorithm = SUM_NONE;
    const struct slice *claim = join_claim(request, &algorithm);
    struct slice rest = stored.value, bare = s3_split(&rest, '-');

    if (s3_find(&request->headers, "x-amz-mp-object-size") &&
        request->write.expected_size != request->write.info.size)
        return s3_fail(request, S3_InvalidRequest,
                       "the object does not match x-amz-mp-object-size");
    if (named && s3_algorithm_named(*named) != stored.algorithm)
        return s3_fail(request, S3_InvalidRequest,
                       "the upload was not created with this checksum algorithm");
    if (type && !s3_is(*type, s3_checksum_type(stored.is_composite)))
        return s3_fail(request, S3_BadDigest, "the upload was created with another checksum type");
    if (claim && (algorithm != stored.algorithm ||
                  !(slice_equal(*claim, stored.value) || slice_equal(*claim, bare))))
        return s3_fail(request, S3_BadDigest, "the object does not match its checksum");
    return true;
}

/* An upload without a plan can still have a full-object CRC, if each of its parts has that CRC. */
static bool join_begin(struct s3_request *request)
{
    struct s3_join *join = &request->join;

    s3_join_read_plan(request);
    if (join->algorithm == SUM_NONE && join_claim(request, &join->algorithm) &&
        !s3_algorithm_is_crc(join->algorithm))
        return s3_fail(request, S3_InvalidRequest,
                       "the upload was not created with this checksum algorithm");
    s3_checksum_begin(&join->checksum, join->algorithm, request->edge->states[LISTENER_S3]);
    return true;
}

static bool join_verify_part(struct s3_request *request, const json_t *xml,
                             const struct s3_stored_sum *stored)
{
    const char *name;
    json_t *elements;

    json_object_foreach ((json_t *)xml, name, elements) {
        struct slice claim = s3_trim(s3_xml_text(json_array_get(elements, 0)));

        if (strncmp(name, "Checksum", 8) != 0)
            continue;
        if (json_array_size(elements) > 1)
            return s3_fail(request, S3_MalformedXML, "a listed part repeats a checksum");
        if (claim.size == 0)
            continue;
        if (s3_algorithm_named(slice_text(name + 8)) != stored->algorithm ||
            !slice_equal(claim, stored->value))
            return s3_fail(request, S3_InvalidPart, "a listed part has another checksum");
    }
    return true;
}

static bool join_add(struct s3_request *request, const struct s3_stored_sum *stored, uint64_t size)
{
    struct s3_join *join = &request->join;
    uint8_t digest[S3_SHA256_SIZE];
    size_t digest_size = s3_base64(stored->value, digest, sizeof digest);

    if (join->algorithm == SUM_NONE)
        return true;
    if (stored->algorithm != join->algorithm || digest_size == SIZE_MAX)
        return s3_fail(request, S3_InvalidPart,
                       "a listed part was uploaded without the object's checksum algorithm");
    if (join->is_composite)
        s3_checksum_add(&join->checksum, slice_of(digest, digest_size));
    else
        s3_checksum_combine(&join->checksum, slice_of(digest, digest_size), size);
    return true;
}

static bool join_end(struct s3_request *request)
{
    struct file_write *write = &request->write;
    struct s3_join *join = &request->join;
    char line[S3_CHECKSUM_LINE];

    request->attributes.size = 0;
    s3_attributes_mix(&request->attributes, SLICE_NONE, write->attributes,
                      1u << FILE_CHECKSUM_PLAN);
    s3_checksum_end(&join->checksum, join->is_composite ? write->part_count : 0, line);
    s3_attribute_put(&request->attributes, FILE_CHECKSUM, slice_text(line));
    write->attributes = s3_slice(&request->attributes);
    return s3_join_verify(request);
}

bool s3_join_part(struct file_write *write, uint32_t index, struct slice attributes, uint64_t size)
{
    struct s3_request *request = list_entry(write, struct s3_request, write);
    const json_t *xml = json_array_get(json_object_get(request->xml, "Part"), index);
    struct s3_stored_sum stored = s3_checksum_stored(attributes);

    return (index > 0 || join_begin(request)) && join_verify_part(request, xml, &stored) &&
           join_add(request, &stored, size) && (index + 1 < write->part_count || join_end(request));
}
