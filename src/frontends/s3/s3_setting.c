/* s3_setting.c: the settings of a bucket that a client stores as a document, such as its CORS
 * rules. Each is one key of the bucket, so it is linearizable, and a backup contains it:
 *
 *   the document as it was sent | [0 u8 | a compiled form, for readers that parse no XML] */
#include "s3_impl.h"

#define DOCUMENT_SIZE_MAX (512u << 10)
#define BUCKET_TAGS_MAX 50u

static s3_stage setting_check_encryption;

static const struct setting {
    const char *selector, *key, *audited;
    enum s3_error missing;
    /* Returns whether request->document is valid. It may compile it into request->attributes. */
    s3_stage *check;
} SETTINGS[] = {
    {"cors", FILE_CORS_KEY, "bucket.cors", S3_NoSuchCORSConfiguration, s3_cors_accept},
    {"tagging", FILE_TAGGING_KEY, "bucket.tagging", S3_NoSuchTagSet, s3_tagging_accept},
    {"encryption", FILE_ENCRYPTION_KEY, "bucket.encryption",
     S3_ServerSideEncryptionConfigurationNotFoundError, setting_check_encryption},
    {"policy", FILE_POLICY_KEY, "bucket.policy", S3_NoSuchBucketPolicy, s3_policy_accept},
    {"publicAccessBlock", FILE_BLOCK_KEY, "bucket.public-access-block",
     S3_NoSuchPublicAccessBlockConfiguration, s3_block_accept},
    {"object-lock", FILE_RETENTION_KEY, "bucket.object-lock",
     S3_ObjectLockConfigurationNotFoundError, s3_default_accept},
    {"lifecycle", FILE_LIFECYCLE_KEY, "bucket.lifecycle", S3_NoSuchLifecycleConfiguration,
     s3_lifecycle_accept},
};

static const struct setting *setting_of(const struct s3_request *request)
{
    array_each (const struct setting, setting, SETTINGS, sizeof SETTINGS / sizeof *SETTINGS)
        if (strcmp(setting->selector, request->operation->selector) == 0)
            return setting;
    return NULL;
}

const char *s3_setting_audited(const struct s3_request *request)
{
    return setting_of(request) ? setting_of(request)->audited : NULL;
}

/* --- reading */

static bool setting_shown(struct s3_request *request)
{
    struct slice value = s3_slice(&request->setting);

    if (value.size == 0)
        return s3_fail(request, setting_of(request)->missing, "the bucket has no such setting");
    s3_add(&request->response, s3_split(&value, 0));
    if (setting_of(request)->check == s3_lifecycle_accept) /* Terraform waits for this default */
        s3_put(&request->extra,
               "x-amz-transition-default-minimum-object-size: all_storage_classes_128K\r\n");
    return false;
}

bool s3_get_setting(struct s3_request *request)
{
    return s3_setting_read(request, setting_of(request)->key, setting_shown);
}

/* --- writing */

static bool setting_written(struct flow *flow, const struct result *result)
{
    return result->status != STATUS_OK && result->status != STATUS_MISSING &&
           s3_op_failed((struct s3_request *)flow, result);
}

bool s3_setting_store(struct s3_request *request, const char *key)
{
    request->setting.size = 0;
    s3_add(&request->setting, s3_trim(s3_slice(&request->document)));
    s3_add(&request->setting, slice_of("", request->attributes.size > 0));
    s3_add(&request->setting, s3_slice(&request->attributes));
    s3_run_op(request, setting_written, OP_PUT, request->bucket, slice_text(key));
    request->transfer.flow.op.kv.body = s3_slice(&request->setting);
    request->transfer.flow.op.kv.needs_strong = true; /* the bucket may have been deleted */
    file_put_permanently(&request->transfer.flow.op);
    return true;
}

bool s3_put_setting(struct s3_request *request)
{
    const struct setting *setting = setting_of(request);
    struct slice document = s3_trim(s3_slice(&request->document));

    if (document.size > DOCUMENT_SIZE_MAX ||
        (document.size > 0 && memchr(document.data, 0, document.size)))
        return s3_fail(request, S3_MalformedXML, "the body must be at most 512 KiB of UTF-8");
    return setting->check(request) && s3_setting_store(request, setting->key);
}

bool s3_delete_setting(struct s3_request *request)
{
    return s3_run_op(request, setting_written, OP_DELETE, request->bucket,
                     slice_text(setting_of(request)->key));
}

/* --- settings that have no effect */

bool s3_tagging_accept(struct s3_request *request)
{
    bool is_valid =
        s3_xml_read(request, "Tagging") && s3_tags_from_xml(request, request->xml, BUCKET_TAGS_MAX);

    request->attributes.size = 0;
    return is_valid;
}

static bool setting_check_encryption(struct s3_request *request)
{
    const json_t *rule, *method;

    if (!s3_xml_read(request, "ServerSideEncryptionConfiguration"))
        return false;
    rule = s3_xml_element(request->xml, "Rule");
    method = s3_xml_element(rule, "ApplyServerSideEncryptionByDefault");
    if (!s3_encryption_accept(request, s3_xml_word(method, "SSEAlgorithm")))
        return false;
    /* Keys that clients provide are refused anyway, so they may be blocked. */
    return s3_xml_has_only(request, request->xml, "Rule") &&
           s3_xml_has_only(request, method, "SSEAlgorithm") &&
           s3_xml_has_only(request, rule,
                           "ApplyServerSideEncryptionByDefault BucketKeyEnabled "
                           "BlockedEncryptionTypes");
}
