/* s3_lifecycle.c: validates a bucket's lifecycle configuration, and compiles its enabled rules for
 * file_expire. An element that it does not know is refused, because it could narrow a rule. */
#include "s3_impl.h"

#define RULES_MAX 1000u
#define RULE_ID_MAX 255u /* bytes */
#define DAYS_MAX 1000000u
#define KEPT_MAX 100u
#define DAY_MS 86400000u

static bool rule_invalid(struct s3_request *request, const char *message)
{
    return s3_fail(request, S3_InvalidArgument, message);
}

/* Reads the child `name` if there is one, and otherwise leaves the number. */
static bool rule_number(struct s3_request *request, const json_t *element, const char *name,
                        uint64_t most, uint64_t *number)
{
    return !s3_xml_element(element, name) ||
           (text_decimal(s3_xml_word(element, name), number) && *number >= 1 && *number <= most) ||
           rule_invalid(request, "a number of days, versions or bytes is out of range");
}

static bool rule_read_sizes(struct s3_request *request, const json_t *filter,
                            struct file_rule *rule)
{
    bool has_least = s3_xml_element(filter, "ObjectSizeGreaterThan") != NULL;

    if (!s3_is(s3_xml_word(filter, "ObjectSizeGreaterThan"), "0") &&
        !rule_number(request, filter, "ObjectSizeGreaterThan", INT64_MAX, &rule->size_least))
        return false;
    rule->size_least += has_least;
    return rule_number(request, filter, "ObjectSizeLessThan", INT64_MAX, &rule->size_below);
}

/* The tags go to request->folders. */
static bool rule_read_filter(struct s3_request *request, const json_t *xml, struct file_rule *rule)
{
    const json_t *filter = s3_xml_element(xml, "Filter"), *all = s3_xml_element(filter, "And"),
                 *tags;
    struct buffer *out = &request->folders;

    if (!s3_xml_has_only(request, filter,
                         "Prefix Tag ObjectSizeGreaterThan ObjectSizeLessThan And") ||
        !s3_xml_has_only(request, all, "Prefix Tag ObjectSizeGreaterThan ObjectSizeLessThan"))
        return false;
    if ((all && json_object_size(filter) > 2) || (filter && s3_xml_child(xml, "Prefix").size > 0))
        return s3_fail(request, S3_MalformedXML,
                       "a rule must have all its conditions in one place");
    if (s3_trim(s3_xml_text(filter)).size + s3_trim(s3_xml_text(all)).size > 0)
        return s3_fail(request, S3_MalformedXML, "a Filter must contain only elements");
    filter = all ? all : filter;
    if (!s3_xml_has_only(request, s3_xml_element(filter ? filter : xml, "Prefix"), ""))
        return false;
    rule->prefix = s3_xml_child(filter ? filter : xml, "Prefix");
    tags = json_object_get(filter, "Tag");
    out->size = 0;
    for (size_t i = 0; i < json_array_size(tags); i++) {
        s3_put(out, i > 0 ? "&" : "");
        s3_put_encoded(out, s3_xml_child(json_array_get(tags, i), "Key"), "");
        s3_put(out, "=");
        s3_put_encoded(out, s3_xml_child(json_array_get(tags, i), "Value"), "");
    }
    rule->tags = s3_slice(out);
    if (rule->prefix.size > KEY_SIZE_MAX || rule->tags.size > UINT16_MAX)
        return rule_invalid(request, "the prefix or the tags of a rule are too long");
    return rule_read_sizes(request, filter, rule);
}

static bool rule_read_expiration(struct s3_request *request, const json_t *xml,
                                 struct file_rule *rule)
{
    if (!s3_xml_has_only(request, xml, "Days Date ExpiredObjectDeleteMarker") ||
        !rule_number(request, xml, "Days", DAYS_MAX, &rule->days))
        return false;
    if (s3_xml_element(xml, "Date") &&
        (!date_read_rfc3339(s3_xml_word(xml, "Date"), &rule->date_ms) || rule->date_ms == 0 ||
         rule->date_ms % DAY_MS != 0))
        return rule_invalid(request, "a Date must be midnight UTC, in ISO 8601");
    rule->removes_markers = s3_xml_is_true(xml, "ExpiredObjectDeleteMarker");
    return rule->days == 0 || rule->date_ms == 0 ||
           s3_fail(request, S3_MalformedXML, "an Expiration has either Days or a Date");
}

static bool rule_read(struct s3_request *request, const json_t *xml, struct file_rule *rule)
{
    const json_t *old = s3_xml_element(xml, "NoncurrentVersionExpiration");
    const json_t *uploads = s3_xml_element(xml, "AbortIncompleteMultipartUpload");

    if (!s3_xml_has_only(request, xml,
                         "ID Status Prefix Filter Expiration NoncurrentVersionExpiration "
                         "AbortIncompleteMultipartUpload") ||
        !s3_xml_has_only(request, old, "NoncurrentDays NewerNoncurrentVersions") ||
        !s3_xml_has_only(request, uploads, "DaysAfterInitiation") ||
        !rule_read_filter(request, xml, rule) ||
        !rule_read_expiration(request, s3_xml_element(xml, "Expiration"), rule) ||
        !rule_number(request, old, "NoncurrentDays", DAYS_MAX, &rule->noncurrent_days) ||
        !rule_number(request, old, "NewerNoncurrentVersions", KEPT_MAX, &rule->kept_versions) ||
        !rule_number(request, uploads, "DaysAfterInitiation", DAYS_MAX, &rule->upload_days))
        return false;
    if ((old && rule->noncurrent_days == 0) || (uploads && rule->upload_days == 0) ||
        (!old && !uploads && !s3_xml_element(xml, "Expiration")))
        return s3_fail(request, S3_InvalidRequest,
                       "a rule needs an action, with its number of days");
    if ((uploads || rule->removes_markers) &&
        rule->tags.size + rule->size_least + rule->size_below > 0)
        return s3_fail(request, S3_InvalidRequest,
                       "a rule for uploads or delete markers can only filter by prefix");
    return !request->versioning.is_protected || (!old && !rule->removes_markers) ||
           s3_succeeded(request, &(struct file_flow){.outcome = FILE_PROTECTED});
}

bool s3_lifecycle_accept(struct s3_request *request)
{
    json_auto_t *ids = json_object();
    const json_t *rules;

    if (!s3_xml_read(request, "LifecycleConfiguration"))
        return false;
    rules = json_object_get(request->xml, "Rule");
    if (json_array_size(rules) - 1 >= RULES_MAX)
        return s3_fail(request, S3_MalformedXML, "there must be 1 to 1000 rules");
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *xml = json_array_get(rules, i);
        struct slice id = s3_xml_child(xml, "ID"), status = s3_xml_word(xml, "Status");
        struct file_rule rule = {.may_erase = request->access.may_erase};

        if (id.size > RULE_ID_MAX ||
            (id.size > 0 && json_object_getn(ids, (const char *)id.data, id.size)))
            return rule_invalid(request, "the ID of a rule must be unique, and at most 255 bytes");
        (void)json_object_setn_new(ids, (const char *)id.data, id.size, json_true());
        if (!edge_words_have("Enabled Disabled", status))
            return s3_fail(request, S3_MalformedXML, "the Status must be Enabled or Disabled");
        if (!rule_read(request, xml, &rule))
            return false;
        if (s3_is(status, "Enabled"))
            file_rule_put(&request->attributes, &rule);
    }
    return true;
}
