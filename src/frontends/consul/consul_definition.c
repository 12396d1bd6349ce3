/* consul_definition.c: a check as a registration describes it. What the catalog cannot do is
 * refused with a word about what it can: a check that is silently left out would look like good
 * health. */
#include <strings.h>

#include "consul_entity.h"

#define INTERVAL_MIN_MS 1000u
#define TIMEOUT_DEFAULT_MS 10000u
#define GONE_MIN_S 60u
#define HEADER_MAX 1024u /* bytes of all header fields of a check */
#define TARGET_MAX 2048u /* bytes of a URL or address */

static const struct {
    const char *name;
    enum check_kind kind;
} kinds[] = {{"HTTP", CHECK_HTTP}, {"TCP", CHECK_TCP}, {"GRPC", CHECK_GRPC}, {"TTL", CHECK_TTL}};

/* Kinds that Consul has and that are not built. */
static const char *const others[] = {"UDP",        "H2PING",       "Args",
                                     "ScriptArgs", "Script",       "DockerContainerID",
                                     "AliasNode",  "AliasService", "OSService"};

/* Options that are refused, because a check without them could pass when it should fail. */
static const char *const unsupported[] = {"Body", "TLSServerName", "TCPUseTLS"};

/* "DeregisterCriticalServiceAfter" and "deregister_critical_service_after" are one name. */
static bool is_named(const char *key, const char *name)
{
    for (; *key; key++) {
        if (*key == '_')
            continue;
        if (strncasecmp(key, name, 1) != 0)
            return false;
        name++;
    }
    return *name == 0;
}

json_t *consul_field(const json_t *object, const char *name)
{
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)object, key, value) {
        if (is_named(key, name) && !json_is_null(value))
            return value;
    }
    return NULL;
}

bool consul_text(struct edge_call *call, const json_t *object, const char *name, size_t max,
                 struct slice *text)
{
    const json_t *value = consul_field(object, name);
    char most[EDGE_NUMBER_TEXT];

    *text = SLICE_NONE;
    if (!value)
        return true;
    if (json_is_string(value) && json_string_length(value) <= max) {
        *text = edge_json_slice(value);
        return true;
    }
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, name, " must be a string of at most ",
                       edge_text_number(most, max), " bytes");
}

/* Empty values say nothing, as Go and Java write what was not set. */
static bool is_set(const json_t *value)
{
    return value && (json_string_length(value) > 0 || json_array_size(value) > 0 ||
                     json_is_true(value) || json_is_number(value));
}

bool consul_definition_is_empty(const json_t *json)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (is_set(consul_field(json, kinds[i].name)))
            return false;
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (is_set(consul_field(json, others[i])))
            return false;
    return !is_set(consul_field(json, "Interval"));
}

/* A duration as text, or as a number of nanoseconds. Absent leaves `ms` alone. */
static bool definition_duration(struct edge_call *call, const json_t *json, const char *name,
                                uint32_t *ms)
{
    const json_t *value = consul_field(json, name);
    json_int_t number = json_integer_value(value);

    if (!is_set(value))
        return true;
    if (json_is_string(value) && consul_duration(slice_text(json_string_value(value)), ms))
        return true;
    if (json_is_integer(value) && number >= 0 && number / 1000000 <= UINT32_MAX) {
        *ms = (uint32_t)(number / 1000000);
        return true;
    }
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, name,
                       " must be a duration such as 10s, 1m30s or 500ms");
}

/* How many results in a row change the state. */
static bool definition_row(struct edge_call *call, const json_t *json, const char *name,
                           uint8_t *count)
{
    const json_t *value = consul_field(json, name);
    json_int_t number = json_integer_value(value);

    *count = number > 0 ? (uint8_t)number : 1;
    if ((!value || json_is_integer(value)) && number >= 0 && number <= UINT8_MAX)
        return true;
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, name, " must be a number from 0 to 255");
}

/* Consul's default is to warn no earlier than a check becomes critical, which is all that the
 * catalog can do. */
static bool definition_warning(struct edge_call *call, const json_t *json, uint8_t fails)
{
    json_int_t warns = json_integer_value(consul_field(json, "FailuresBeforeWarning"));

    if (warns <= 0 || warns >= fails)
        return true;
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       "FailuresBeforeWarning below FailuresBeforeCritical is not supported");
}

static bool header_is_good(struct slice name, struct slice value)
{
    return name.size > 0 && text_is_visible(name) && !memchr(name.data, ':', name.size) &&
           field_is_value(value);
}

/* {"Accept": ["a", "b"]} becomes lines. */
static bool definition_headers(struct edge_call *call, const json_t *json, struct writer *out)
{
    json_t *fields = consul_field(json, "Header"), *values;
    const char *name;

    json_object_foreach (fields, name, values) {
        if (!json_is_array(values) && !json_is_null(values))
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                               "each field of Header must be a list of strings");
        for (size_t i = 0; i < json_array_size(values); i++) {
            const json_t *value = json_array_get(values, i);
            struct slice text = edge_json_slice(value);

            if (!json_is_string(value) || !header_is_good(slice_text(name), text))
                return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                                   "Header has a field that HTTP does not allow");
            write_slice(out, slice_text(name));
            write_slice(out, slice_text(": "));
            write_slice(out, text);
            write_slice(out, slice_text("\r\n"));
        }
    }
    if (out->is_full)
        (void)edge_call_fault(call, PROBLEM_BAD_REQUEST, "Header has more than 1024 bytes");
    return !out->is_full;
}

/* "host:port/service" becomes a URL. */
static bool definition_grpc(struct edge_call *call, const json_t *json, char url[TARGET_MAX],
                            struct slice *target)
{
    const char *scheme = is_set(consul_field(json, "GRPCUseTLS")) ? "https" : "http";
    struct slice text;

    if (!consul_text(call, json, "GRPC", TARGET_MAX - 9, &text))
        return false;
    (void)snprintf(url, TARGET_MAX, "%s://%.*s", scheme, (int)text.size, (const char *)text.data);
    *target = slice_text(url);
    return true;
}

static bool definition_kind(struct edge_call *call, const json_t *json, char url[TARGET_MAX],
                            struct service_check *check)
{
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (is_set(consul_field(json, others[i])))
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "a check of type ", others[i],
                               " is not supported; use HTTP, TCP, GRPC or TTL");
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0] && !check->kind; i++)
        if (is_set(consul_field(json, kinds[i].name)))
            check->kind = kinds[i].kind;
    if (!check->kind)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "a check needs HTTP, TCP, GRPC or TTL");
    for (size_t i = 0; i < sizeof unsupported / sizeof unsupported[0]; i++)
        if (is_set(consul_field(json, unsupported[i])))
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, unsupported[i],
                               " is not supported in checks");
    if (check->kind == CHECK_TTL)
        return definition_duration(call, json, "TTL", &check->interval_ms);
    if (check->kind == CHECK_GRPC)
        return definition_grpc(call, json, url, &check->target);
    return consul_text(call, json, check->kind == CHECK_HTTP ? "HTTP" : "TCP", TARGET_MAX,
                       &check->target);
}

static bool definition_times(struct edge_call *call, const json_t *json,
                             struct service_check *check)
{
    uint32_t gone_ms = 0, ttl_ms = 0;

    check->timeout_ms = TIMEOUT_DEFAULT_MS;
    if ((check->kind != CHECK_TTL &&
         !definition_duration(call, json, "Interval", &check->interval_ms)) ||
        !definition_duration(call, json, "TTL", &ttl_ms) ||
        !definition_duration(call, json, "Timeout", &check->timeout_ms) ||
        !definition_duration(call, json, "DeregisterCriticalServiceAfter", &gone_ms))
        return false;
    if (check->interval_ms == 0 || (check->kind != CHECK_TTL && ttl_ms > 0))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "a check needs the field Interval or the field TTL, but not both");
    if (check->kind != CHECK_TTL && check->interval_ms < INTERVAL_MIN_MS)
        check->interval_ms = INTERVAL_MIN_MS;
    if (check->timeout_ms == 0)
        check->timeout_ms = TIMEOUT_DEFAULT_MS;
    check->gone_s = gone_ms / 1000;
    if (gone_ms > 0 && check->gone_s < GONE_MIN_S)
        check->gone_s = GONE_MIN_S;
    return true;
}

static bool definition_first(struct edge_call *call, const json_t *json, enum health *first)
{
    struct slice status;

    if (!consul_text(call, json, "Status", 16, &status))
        return false;
    *first = HEALTH_CRITICAL;
    if (status.size == 0 || health_read(status, first))
        return true;
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       "Status must be passing, warning or critical");
}

/* Names that Consul gives to checks without. */
static void definition_names(const struct consul_definitions *all, struct service_check *check,
                             char id[256], char name[256])
{
    int id_size = (int)all->id.size, name_size = (int)all->service.size;

    if (check->id.size == 0) {
        if (all->count > 1)
            (void)snprintf(id, 256, "service:%.*s:%u", id_size, (const char *)all->id.data,
                           all->at);
        else
            (void)snprintf(id, 256, "service:%.*s", id_size, (const char *)all->id.data);
        check->id = slice_text(id);
    }
    if (check->name.size == 0) {
        (void)snprintf(name, 256, "Service '%.*s' check", name_size,
                       (const char *)all->service.data);
        check->name = slice_text(name);
    }
}

static void definition_add(const json_t *json, const struct service_check *check,
                           struct consul_definitions *all)
{
    json_t *notes = consul_field(json, "Notes");

    service_check_write(check, &all->out);
    if (json_string_length(notes) > 0)
        (void)json_object_setn(all->notes, (const char *)check->id.data, check->id.size, notes);
}

bool consul_definition(struct edge_call *call, const json_t *json, struct consul_definitions *all)
{
    struct service_check check = {.kind = 0};
    uint8_t buffer[sizeof CHECK_FOLLOW_HEADER + sizeof CHECK_INSECURE_HEADER + HEADER_MAX];
    struct writer lines = writer_local(HEADER_MAX);
    struct writer headers = writer_over(buffer, sizeof buffer);
    char id[256], name[256], url[TARGET_MAX];

    all->at++;
    if (!definition_kind(call, json, url, &check) || !definition_times(call, json, &check) ||
        !definition_first(call, json, &check.first) ||
        !definition_row(call, json, "SuccessBeforePassing", &check.passes) ||
        !definition_row(call, json, "FailuresBeforeCritical", &check.fails) ||
        !definition_warning(call, json, check.fails) || !definition_headers(call, json, &lines) ||
        !consul_text(call, json, "CheckID", SERVICE_ID_MAX, &check.id) ||
        !consul_text(call, json, "Name", UINT8_MAX, &check.name) ||
        !consul_text(call, json, "Method", 16, &check.method))
        return false;
    if (check.kind == CHECK_HTTP && !is_set(consul_field(json, "DisableRedirects")))
        write_slice(&headers, slice_text(CHECK_FOLLOW_HEADER));
    if (json_is_true(consul_field(json, "TLSSkipVerify")))
        write_slice(&headers, slice_text(CHECK_INSECURE_HEADER));
    write_slice(&headers, writer_done(&lines));
    check.headers = writer_done(&headers);
    definition_names(all, &check, id, name);
    definition_add(json, &check, all);
    return true;
}

bool consul_check_id(struct edge_call *call, const json_t *json, struct slice *id)
{
    static const char *const names[] = {"CheckID", "ID", "Name"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (!consul_text(call, json, names[i], SERVICE_ID_MAX, id))
            return false;
        if (id->size > 0)
            return true;
    }
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "Missing check name");
}

bool consul_static_check(struct edge_call *call, const json_t *json, struct consul_definitions *all)
{
    struct service_check check = {
        .kind = CHECK_TTL, .interval_ms = SERVICE_INTERVAL_MAX_MS, .passes = 1, .fails = 1};
    struct slice service;

    if (!consul_check_id(call, json, &check.id) || !definition_first(call, json, &check.first) ||
        !consul_text(call, json, "ServiceID", SERVICE_ID_MAX, &service) ||
        !consul_text(call, json, "Name", UINT8_MAX, &check.name) ||
        !consul_text(call, json, "Output", EDGE_JSON_SIZE_MAX, &check.target))
        return false;
    if (service_has_check(slice_of(all->out.data, all->out.size), check.id))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "two checks have the same CheckID");
    if (check.target.size > SERVICE_OUTPUT_MAX)
        check.target.size = SERVICE_OUTPUT_MAX;
    while (check.target.size > 0 && (check.target.data[check.target.size] & 0xC0) == 0x80)
        check.target.size--; /* to the start of a character; jansson terminates its strings */
    all->at++;
    definition_add(json, &check, all);
    return true;
}
