/* s3_policy.c: the signed policy of a form. Each condition must hold, and each field needs one. */
#include <stdio.h>
#include <strings.h>

#include "s3_impl.h"

#define UNCHECKED_FIELDS "policy x-amz-signature awsaccesskeyid signature"

struct policy_check {
    struct s3_request *request;
    bool is_covered[S3_PAIRS_MAX], has_bucket;
};

static bool policy_malformed(struct s3_request *request)
{
    return s3_fail(request, S3_InvalidPolicyDocument,
                   "the policy must be JSON in base64, with a valid expiration and conditions");
}

static bool policy_denies(struct s3_request *request, const char *why, struct slice field)
{
    char name[80], message[160];

    (void)snprintf(message, sizeof message, "the field `%s` %s",
                   edge_text_copy(name, sizeof name, field), why);
    return s3_fail(request, S3_AccessDenied, message);
}

static bool policy_compare(struct slice value, const char *wanted, bool is_prefix)
{
    return is_prefix ? slice_has_prefix(value, slice_text(wanted)) : s3_is(value, wanted);
}

/* A Content-Type with commas is a list, of which browsers use the last entry. As in Amazon S3, each
 * entry must have the prefix. */
static bool policy_all_start_with(struct slice list, const char *prefix)
{
    do {
        if (!slice_has_prefix(s3_trim(s3_split(&list, ',')), slice_text(prefix)))
            return false;
    } while (list.size > 0);
    return true;
}

/* Checks every field with this name. An absent one counts as empty. */
static bool policy_field(struct policy_check *check, const char *name, const char *wanted,
                         bool is_prefix)
{
    struct s3_request *request = check->request;
    bool is_bucket = strcasecmp(name, "bucket") == 0, is_present = is_bucket;
    bool holds = !is_bucket || policy_compare(request->bucket, wanted, is_prefix);

    check->has_bucket |= is_bucket;
    for (uint32_t i = 0; i < request->headers.count; i++) {
        const struct s3_pair *field = &request->headers.items[i];

        if (!text_is_word(field->name, name))
            continue;
        is_present = check->is_covered[i] = true;
        if (is_prefix && s3_is(field->name, "content-type"))
            holds &= policy_all_start_with(field->value, wanted);
        holds &= policy_compare(field->value, wanted, is_prefix) ||
                 (s3_is(field->name, "key") && policy_compare(request->key, wanted, is_prefix));
    }
    return (holds && (is_present || !wanted[0])) ||
           policy_denies(request, "does not satisfy the policy", slice_text(name));
}

static bool policy_condition(struct policy_check *check, json_t *condition)
{
    struct s3_form *form = &check->request->form;
    const char *kind = "", *name = json_object_iter_key(json_object_iter(condition)), *wanted;
    json_int_t least, most;

    if (json_object_size(condition) == 1 && json_is_string(json_object_get(condition, name)))
        return policy_field(check, name, json_string_value(json_object_get(condition, name)),
                            false);
    if (json_unpack(condition, "[s, s, s !]", &kind, &name, &wanted) == 0 && name[0] == '$' &&
        (strcasecmp(kind, "eq") == 0 || strcasecmp(kind, "starts-with") == 0))
        return policy_field(check, name + 1, wanted, strcasecmp(kind, "eq") != 0);
    if (json_unpack(condition, "[s, I, I !]", &kind, &least, &most) != 0 ||
        strcasecmp(kind, "content-length-range") != 0 || least < 0 || most < least)
        return policy_malformed(check->request);
    form->size_min = (uint64_t)least > form->size_min ? (uint64_t)least : form->size_min;
    form->size_max = (uint64_t)most < form->size_max ? (uint64_t)most : form->size_max;
    return true;
}

static bool policy_holds(struct s3_request *request, json_t *policy)
{
    struct policy_check check = {.request = request};
    const char *expiration;
    uint64_t expires_ms;
    json_t *conditions;

    if (json_unpack(policy, "{s:s, s:o}", "expiration", &expiration, "conditions", &conditions) !=
            0 ||
        !date_read_utc(slice_text(expiration), &expires_ms) || json_array_size(conditions) == 0)
        return policy_malformed(request);
    if (!s3_knows_time(request))
        return false;
    if (expires_ms <= request->edge->wall_ms)
        return s3_fail(request, S3_AccessDenied, "the policy has expired");
    for (size_t i = 0; i < json_array_size(conditions); i++)
        if (!policy_condition(&check, json_array_get(conditions, i)))
            return false;
    for (uint32_t i = 0; i < request->headers.count; i++) {
        struct slice name = request->headers.items[i].name;

        if (!check.is_covered[i] && !edge_words_have(UNCHECKED_FIELDS, name) &&
            !slice_has_prefix(name, slice_text("x-ignore-")))
            return policy_denies(request, "has no condition in the policy", name);
    }
    return check.has_bucket ||
           policy_denies(request, "has no condition in the policy", slice_text("bucket"));
}

bool s3_policy_check(struct s3_request *request)
{
    struct slice code = s3_get(&request->headers, "policy");
    uint8_t *text = buffer_reserve(&request->response, code.size + 1);
    size_t size = text ? s3_base64(code, text, code.size) : SIZE_MAX;
    json_auto_t *policy = size != SIZE_MAX ? json_loadb((const char *)text, size, 0, NULL) : NULL;

    return policy_holds(request, policy);
}
