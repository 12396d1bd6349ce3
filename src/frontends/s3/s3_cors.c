/* s3_cors.c: a bucket's rules for cross-origin requests, stored as the XML that the client sent. */
#include <strings.h>

#include "s3_impl.h"

#define RULES_SIZE_MAX (64u << 10)
#define RULES_MAX 100u
#define METHODS "GET HEAD PUT POST DELETE"

/* --- applying the rules */

/* A pattern may have one "*". Case is ignored. */
static bool cors_matches(struct slice pattern, struct slice text)
{
    struct slice tail = pattern, head = s3_split(&tail, '*');

    if (head.size == pattern.size ? text.size != head.size : text.size < head.size + tail.size)
        return false;
    return strncasecmp((const char *)text.data, (const char *)head.data, head.size) == 0 &&
           strncasecmp((const char *)text.data + text.size - tail.size, (const char *)tail.data,
                       tail.size) == 0;
}

/* Returns the first pattern among the elements `name` of a rule that matches, or nothing. */
static struct slice cors_find(const json_t *rule, const char *name, struct slice text)
{
    const json_t *patterns = json_object_get(rule, name);

    for (size_t i = 0; i < json_array_size(patterns); i++)
        if (cors_matches(s3_trim(s3_xml_text(json_array_get(patterns, i))), text))
            return s3_trim(s3_xml_text(json_array_get(patterns, i)));
    return SLICE_NONE;
}

static void cors_put(struct s3_request *request, const char *header, struct slice value)
{
    if (value.size > 0 && field_is_value(value))
        s3_put_header(request, header, value);
}

/* Writes a header that lists the elements `name` of a rule. */
static void cors_put_list(struct s3_request *request, const char *header, const json_t *rule,
                          const char *name)
{
    const json_t *items = json_object_get(rule, name);
    struct buffer *list = &request->folders;

    for (size_t i = 0; i < json_array_size(items); i++) {
        s3_put(list, i > 0 ? ", " : "");
        s3_add(list, s3_trim(s3_xml_text(json_array_get(items, i))));
    }
    cors_put(request, header, s3_slice(list));
    list->size = 0;
}

static struct slice cors_method(const struct s3_request *request)
{
    struct slice head = s3_slice(&request->text);

    return request->method == EDGE_OPTIONS
               ? s3_get(&request->headers, "access-control-request-method")
               : s3_split(&head, ' ');
}

/* Adds the headers of a rule, if it applies. */
static bool cors_apply(struct s3_request *request, const json_t *rule)
{
    struct slice origin = s3_get(&request->headers, "origin");
    struct slice asked = s3_get(&request->headers, "access-control-request-headers");
    struct slice allowed = cors_find(rule, "AllowedOrigin", origin);
    bool is_any = s3_is(allowed, "*");

    if (allowed.size == 0 || cors_find(rule, "AllowedMethod", cors_method(request)).size == 0)
        return false;
    for (struct slice rest = asked; rest.size > 0;)
        if (cors_find(rule, "AllowedHeader", s3_trim(s3_split(&rest, ','))).size == 0)
            return false;
    cors_put(request, "Access-Control-Allow-Origin: ", is_any ? allowed : origin);
    s3_put(&request->extra, is_any ? "" : "Access-Control-Allow-Credentials: true\r\n");
    cors_put(request, "Access-Control-Allow-Headers: ", asked);
    cors_put_list(request, "Access-Control-Allow-Methods: ", rule, "AllowedMethod");
    cors_put_list(request, "Access-Control-Expose-Headers: ", rule, "ExposeHeader");
    cors_put_list(request, "Access-Control-Max-Age: ", rule, "MaxAgeSeconds");
    return true;
}

static bool cors_rules_read(struct s3_request *request)
{
    json_auto_t *xml = s3_xml_parse(s3_slice(&request->setting), "CORSConfiguration",
                                    prng_next(&request->edge->prng));
    const json_t *rules = json_object_get(xml, "CORSRule");
    bool is_allowed = false;

    for (size_t i = 0; !is_allowed && i < json_array_size(rules); i++)
        is_allowed = cors_apply(request, json_array_get(rules, i));
    s3_put(&request->extra,
           "Vary: Origin, Access-Control-Request-Headers, Access-Control-Request-Method\r\n");
    if (request->method != EDGE_OPTIONS)
        return request->then(request);
    return !is_allowed &&
           s3_fail(request, S3_AccessForbidden, "no CORS rule of the bucket allows this request");
}

bool s3_cors_check(struct s3_request *request, s3_stage *then)
{
    bool has_origin = s3_get(&request->headers, "origin").size > 0;

    if (request->method == EDGE_OPTIONS && (!has_origin || cors_method(request).size == 0))
        return s3_fail(request, S3_BadRequest,
                       "a preflight request needs Origin and Access-Control-Request-Method");
    if (!has_origin && request->signature.is_absent) /* a cache may keep a public object */
        s3_put(&request->extra, "Vary: Origin\r\n");
    if (!has_origin || request->bucket.size == 0)
        return then(request);
    request->then = then;
    return s3_setting_read(request, FILE_CORS_KEY, cors_rules_read);
}

/* --- checking new rules */

static bool cors_is_rule(const json_t *rule)
{
    const json_t *methods = json_object_get(rule, "AllowedMethod");

    for (size_t i = 0; i < json_array_size(methods); i++)
        if (!edge_words_have(METHODS, s3_trim(s3_xml_text(json_array_get(methods, i)))))
            return false;
    return methods && json_object_get(rule, "AllowedOrigin");
}

bool s3_cors_accept(struct s3_request *request)
{
    const json_t *rules;
    size_t valid = 0;

    if (!s3_xml_read(request, "CORSConfiguration"))
        return false;
    rules = json_object_get(request->xml, "CORSRule");
    for (size_t i = 0; i < json_array_size(rules); i++)
        valid += cors_is_rule(json_array_get(rules, i));
    if (valid == 0 || valid < json_array_size(rules) || valid > RULES_MAX ||
        request->document.size > RULES_SIZE_MAX)
        return s3_fail(request, S3_MalformedXML,
                       "there must be 1 to 100 rules in 64 KiB, each with an AllowedOrigin and an "
                       "AllowedMethod of " METHODS);
    return true;
}
