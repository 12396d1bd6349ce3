/* s3_public.c: requests without a signature, and ACLs. Only the bucket's policy makes anything
 * public. An ACL is a view of that policy: it can be read, and set to what it already is. */
#include "s3_impl.h"

#define ALL_USERS "http://acs.amazonaws.com/groups/global/AllUsers"
#define GRANTEE "<Grant><Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type="

static bool public_allows(const struct s3_request *request, enum policy_action action,
                          struct slice name)
{
    return edge_policy_allows(s3_slice(&request->setting), request->bucket, action, name);
}

/* --- anonymous requests */

static bool public_refuse(struct s3_request *request)
{
    if (request->access.buckets[0])
        return s3_fail(request, S3_AccessDenied, "this access key is limited to another bucket");
    return s3_fail(request, S3_AccessDenied,
                   "the request is not signed, and no policy makes this public; `gossamer s3 key "
                   "add NAME` makes an access key");
}

static bool public_policy_read(struct s3_request *request)
{
    bool is_object = request->operation->target == TARGET_OBJECT;
    enum policy_action action = request->version.has_id                 ? POLICY_GET_VERSION
                                : is_object                             ? POLICY_GET
                                : s3_find(&request->params, "location") ? POLICY_LOCATION
                                                                        : POLICY_LIST;

    if (!public_allows(request, action,
                       is_object ? request->key : s3_get(&request->params, "prefix")))
        return public_refuse(request);
    array_each (const struct s3_pair, param, request->params.items, request->params.count)
        if (slice_has_prefix(param->name, slice_text("response-")))
            return s3_fail(request, S3_InvalidRequest,
                           "only a signed request can choose the headers of the response");
    return request->then(request);
}

bool s3_public_check(struct s3_request *request, s3_stage *then)
{
    request->then = then;
    return request->operation->flags & S3_PUBLIC
               ? s3_setting_read(request, FILE_POLICY_KEY, public_policy_read)
               : public_refuse(request);
}

/* --- the settings */

bool s3_policy_accept(struct s3_request *request)
{
    const char *reason = edge_policy_check(s3_slice(&request->document), request->bucket);

    return !reason || s3_fail(request, S3_MalformedPolicy, reason);
}

/* No ACL makes anything public, so the two flags about ACLs always hold. */
bool s3_block_accept(struct s3_request *request)
{
    if (!s3_xml_read(request, "PublicAccessBlockConfiguration") ||
        !s3_xml_has_only(
            request, request->xml,
            "BlockPublicAcls IgnorePublicAcls BlockPublicPolicy RestrictPublicBuckets"))
        return false;
    return (!s3_xml_is_true(request->xml, "BlockPublicPolicy") &&
            !s3_xml_is_true(request->xml, "RestrictPublicBuckets")) ||
           s3_fail(request, S3_NotImplemented,
                   "policies cannot be blocked; a bucket without a policy is private");
}

static bool public_status_read(struct s3_request *request)
{
    s3_xml_begin(&request->response, "PolicyStatus");
    s3_xml_flag(&request->response, "IsPublic", request->setting.size > 0);
    s3_put(&request->response, "</PolicyStatus>");
    return false;
}

bool s3_get_policy_status(struct s3_request *request)
{
    return s3_setting_read(request, FILE_POLICY_KEY, public_status_read);
}

/* --- ACLs. The permission READ means to read an object, or to list a bucket. */

static bool acl_is_public(const struct s3_request *request)
{
    return public_allows(request,
                         request->key.size == 0 ? POLICY_LIST
                         : request->version.has_id && request->source_key.size == 0
                             ? POLICY_GET_VERSION
                             : POLICY_GET,
                         request->key);
}

static bool acl_mismatch(struct s3_request *request)
{
    return s3_fail(request, S3_NotImplemented,
                   "an ACL must match the bucket's policy; PutBucketPolicy or `gossamer s3 public "
                   "add` makes objects public");
}

static bool acl_canned_checked(struct s3_request *request)
{
    return acl_is_public(request) ? request->after_check(request) : acl_mismatch(request);
}

/* As in Amazon S3, the ACL `private` of a new object does not exempt it from the policy. */
bool s3_acl_admit(struct s3_request *request)
{
    return request->operation->flags & S3_WRITES &&
                   s3_is(s3_get(&request->headers, "x-amz-acl"), "public-read")
               ? s3_setting_read(request, FILE_POLICY_KEY, acl_canned_checked)
               : request->after_check(request);
}

static bool acl_show(struct s3_request *request)
{
    struct buffer *out = &request->response;

    s3_xml_begin(out, "AccessControlPolicy");
    s3_put(out, "<Owner>" S3_OWNER "</Owner><AccessControlList>");
    if (acl_is_public(request))
        s3_put(out, GRANTEE "\"Group\"><URI>" ALL_USERS
                            "</URI></Grantee><Permission>READ</Permission></Grant>");
    s3_put(out, GRANTEE "\"CanonicalUser\">" S3_OWNER "</Grantee><Permission>FULL_CONTROL"
                        "</Permission></Grant></AccessControlList></AccessControlPolicy>");
    return false;
}

static bool acl_compare(struct s3_request *request)
{
    struct slice canned = s3_get(&request->headers, "x-amz-acl");
    bool is_public = s3_is(canned, "public-read"), has_owner = canned.size > 0;
    const json_t *grants;

    if ((canned.size == 0 || request->document.size > 0) &&
        !s3_xml_read(request, "AccessControlPolicy"))
        return false;
    grants = json_object_get(s3_xml_element(request->xml, "AccessControlList"), "Grant");
    for (size_t i = 0; i < json_array_size(grants); i++) {
        const json_t *grantee = s3_xml_element(json_array_get(grants, i), "Grantee");
        struct slice permission = s3_xml_word(json_array_get(grants, i), "Permission");

        if (s3_is(s3_xml_word(grantee, "ID"), S3_OWNER_ID) && s3_is(permission, "FULL_CONTROL"))
            has_owner = true;
        else if (s3_is(s3_xml_word(grantee, "URI"), ALL_USERS) && s3_is(permission, "READ"))
            is_public = true;
        else
            return acl_mismatch(request);
    }
    return (!has_owner || is_public != acl_is_public(request)) && acl_mismatch(request);
}

static bool acl_target_found(struct s3_request *request)
{
    return (request->key.size == 0 || s3_version_was_read(request)) &&
           s3_setting_read(request, FILE_POLICY_KEY,
                           request->method == EDGE_PUT ? acl_compare : acl_show);
}

bool s3_acl(struct s3_request *request)
{
    return request->key.size > 0 ? s3_read_metadata(request, acl_target_found)
                                 : acl_target_found(request);
}
