/* edge_policy.c: validates and evaluates bucket policies. Wherever a policy has a list, it may have
 * a single value instead. */
#include "edge_policy.h"

#include "edge_http.h"

#define ARN "arn:aws:s3:::"

static const char *const POLICY_NAMES[POLICY_ACTIONS] = {"s3:GetObject", "s3:GetObjectVersion",
                                                         "s3:ListBucket", "s3:GetBucketLocation"};

static const json_t *policy_item(const json_t *list, size_t index)
{
    return json_is_array(list) ? json_array_get(list, index) : index == 0 ? list : NULL;
}

#define policy_each(item, list)                                                                    \
    for (const json_t *item##_list = (list), *item; item##_list; item##_list = NULL)               \
        for (size_t item##_at = 0; (item = policy_item(item##_list, item##_at)); item##_at++)

static bool policy_text_is(const json_t *value, const char *text)
{
    return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

/* Returns POLICY_ACTIONS for any other action. */
static unsigned policy_action_of(const json_t *name)
{
    unsigned action = 0;

    while (action < POLICY_ACTIONS && !text_is_word(edge_json_slice(name), POLICY_NAMES[action]))
        action++;
    return action;
}

/* Returns what follows the bucket in a resource: nothing, or "/" and a pattern. NULL: the resource
 * is not in this bucket. */
static const char *policy_resource(const json_t *resource, struct slice bucket)
{
    const char *text = json_is_string(resource) ? json_string_value(resource) : "";

    if (strncmp(text, ARN, sizeof ARN - 1) != 0 ||
        !slice_has_prefix(slice_text(text + sizeof ARN - 1), bucket))
        return NULL;
    text += sizeof ARN - 1 + bucket.size;
    return !text[0] || text[0] == '/' ? text : NULL;
}

/* --- validating */

/* Variables such as ${aws:username} would need users. */
static bool policy_are_texts(const json_t *list)
{
    policy_each (text, list)
        if (!json_is_string(text) || strstr(json_string_value(text), "${"))
            return false;
    return policy_item(list, 0) != NULL;
}

static bool policy_is_anyone(const json_t *principal)
{
    if (json_object_size(principal) == 1)
        principal = json_object_get(principal, "AWS");
    return policy_text_is(policy_item(principal, 0), "*") && !policy_item(principal, 1);
}

static bool policy_is_condition(const json_t *condition)
{
    const json_t *test = json_object_iter_value(json_object_iter((json_t *)(uintptr_t)condition));

    return json_object_size(condition) == 1 &&
           !edge_json_unknown(condition, "StringEquals StringLike") &&
           json_object_size(test) == 1 && policy_are_texts(json_object_get(test, "s3:prefix"));
}

static const char *policy_check_statement(const json_t *statement, struct slice bucket)
{
    const json_t *actions = json_object_get(statement, "Action");
    const json_t *resources = json_object_get(statement, "Resource");
    const json_t *condition = json_object_get(statement, "Condition");
    bool applies = false;

    if (edge_json_unknown(statement, "Sid Effect Principal Action Resource Condition") ||
        !policy_text_is(json_object_get(statement, "Effect"), "Allow") ||
        !policy_is_anyone(json_object_get(statement, "Principal")) || !policy_are_texts(actions) ||
        !policy_are_texts(resources))
        return "a statement must have the Effect Allow, the Principal \"*\", an Action and a "
               "Resource without variables; only public reads are supported";
    policy_each (action, actions) {
        if (policy_action_of(action) == POLICY_ACTIONS)
            return "the only actions are s3:GetObject, s3:GetObjectVersion, s3:ListBucket and "
                   "s3:GetBucketLocation";
        if (condition &&
            (policy_action_of(action) != POLICY_LIST || !policy_is_condition(condition)))
            return "the only Condition is StringEquals or StringLike on s3:prefix, for "
                   "s3:ListBucket";
    }
    policy_each (resource, resources) {
        const char *rest = policy_resource(resource, bucket);

        if (!rest)
            return "a Resource must be " ARN "BUCKET or " ARN "BUCKET/PATTERN, for this bucket";
        policy_each (action, actions)
            applies |= (policy_action_of(action) >= POLICY_LIST) == !rest[0];
    }
    return applies ? NULL
                   : "no Action applies to a Resource: reading needs BUCKET/PATTERN, and listing "
                     "needs BUCKET";
}

static json_t *policy_parse(struct slice text)
{
    return text.size > 0 && text.size <= POLICY_SIZE_MAX
               ? json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL)
               : NULL;
}

const char *edge_policy_check(struct slice text, struct slice bucket)
{
    json_auto_t *policy = policy_parse(text);
    const json_t *statements = json_object_get(policy, "Statement");
    const char *reason = NULL;

    if (!policy_item(statements, 0) || edge_json_unknown(policy, "Version Id Statement"))
        return "a policy must be at most 20 KiB of JSON, with a Statement";
    policy_each (statement, statements)
        reason = reason ? reason : policy_check_statement(statement, bucket);
    return reason;
}

/* --- evaluating */

/* In a pattern, "*" matches any text, and "?" one character. */
static bool policy_matches(const char *pattern, struct slice text)
{
    const char *star = NULL;
    size_t resume = 0;

    for (size_t at = 0; at < text.size;) {
        if (*pattern == '*') {
            star = ++pattern;
            resume = at;
        } else if (*pattern == '?') {
            for (pattern++, at++; at < text.size && (text.data[at] & 0xc0) == 0x80;)
                at++;
        } else if (*pattern && (uint8_t)*pattern == text.data[at]) {
            pattern++;
            at++;
        } else if (star) {
            pattern = star;
            at = ++resume;
        } else {
            return false;
        }
    }
    return !pattern[strspn(pattern, "*")];
}

static bool policy_prefix_holds(const json_t *condition, struct slice prefix)
{
    policy_each (text, json_object_get(json_object_get(condition, "StringEquals"), "s3:prefix"))
        if (slice_equal(edge_json_slice(text), prefix))
            return true;
    policy_each (text, json_object_get(json_object_get(condition, "StringLike"), "s3:prefix"))
        if (policy_matches(json_string_value(text), prefix))
            return true;
    return !condition;
}

static bool policy_statement_allows(const json_t *statement, struct slice bucket,
                                    enum policy_action wanted, struct slice name)
{
    bool has_action = false, has_resource = false;

    policy_each (action, json_object_get(statement, "Action"))
        has_action |= policy_action_of(action) == wanted;
    policy_each (resource, json_object_get(statement, "Resource")) {
        const char *rest = policy_resource(resource, bucket);

        has_resource |=
            wanted >= POLICY_LIST ? !rest[0] : rest[0] && policy_matches(rest + 1, name);
    }
    return has_action && has_resource &&
           policy_prefix_holds(json_object_get(statement, "Condition"), name);
}

/* The stored policy is validated again, because a restore may have brought it from elsewhere. */
bool edge_policy_allows(struct slice text, struct slice bucket, enum policy_action action,
                        struct slice name)
{
    json_auto_t *policy = policy_parse(text);
    bool is_allowed = false;

    policy_each (statement, json_object_get(policy, "Statement")) {
        if (policy_check_statement(statement, bucket))
            return false;
        is_allowed |= policy_statement_allows(statement, bucket, action, name);
    }
    return is_allowed;
}
