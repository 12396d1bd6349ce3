/* edge_service_body.c: a registration in JSON, from a client or from a file, becomes the record
 * that all peers keep (catalog.h). Every field is checked here, and named when it is wrong. */
#include "edge_service.h"

#include <stdlib.h>

#include "hash.h"

#define TAG_MAX 255u
#define META_MAX 64u        /* fields */
#define META_NAME_MAX 128u  /* bytes */
#define META_VALUE_MAX 512u /* bytes */
#define INTERVAL_MS 10000u  /* of a check that names none */
#define TIMEOUT_MS 2000u    /* same */
#define GONE_MAX_MS (UINT64_C(365) * 86400000)
#define ROW_MAX 100u /* results in a row */

struct draft {
    struct edge_fault *fault;
    const char *file;
    struct slice name, id;
    char where[32];                 /* "checks[0]." */
    struct service service, stored; /* `stored` is empty unless the object is a patch */
    struct service_check check;
    struct writer tags, meta, checks, headers;
    uint8_t tags_room[SERVICE_RECORD_MAX], meta_room[SERVICE_RECORD_MAX];
    uint8_t checks_room[SERVICE_RECORD_MAX], headers_room[SERVICE_TARGET_MAX];
    char url[SERVICE_TARGET_MAX + 1];
};

/* A field of an object: how it is taken, and what it has to be. */
struct draft_field {
    const char *name;
    bool (*take)(struct draft *draft, const json_t *value);
    const char *wanted;
};

static bool draft_refuse(struct draft *draft, const char *name, const char *wanted)
{
    return edge_refuse(draft->fault, PROBLEM_BAD_REQUEST, "the field \"", draft->where, name,
                       "\" must be ", wanted);
}

static bool draft_object(struct draft *draft, const json_t *object,
                         const struct draft_field *fields, const char *hint)
{
    const char *name;
    json_t *value;
    char text[40];

    if (!json_is_object(object))
        return draft_refuse(draft, "", "an object");
    json_object_foreach ((json_t *)(uintptr_t)object, name, value) {
        const struct draft_field *field = fields;

        edge_text_copy(text, sizeof text, slice_text(name));
        while (field->name && strcmp(field->name, name) != 0)
            field++;
        if (!field->name) {
            edge_fault_set(draft->fault, PROBLEM_UNKNOWN_PARAMETER, "unknown field \"",
                           draft->where, text, "\"", NULL);
            edge_fault_hint(draft->fault, hint, NULL);
            return false;
        }
        if (field->take(draft, value))
            continue;
        if (draft->fault->problem == PROBLEM_NONE) /* what an inner field found is more exact */
            (void)draft_refuse(draft, text, field->wanted);
        return false;
    }
    return true;
}

/* --- values */

static bool value_text(const json_t *value, size_t max, struct slice *text)
{
    *text = edge_json_slice(value);
    return json_is_string(value) && text->size >= 1 && text->size <= max && edge_is_utf8(*text);
}

static bool value_is_within(const json_t *value, json_int_t low, json_int_t high)
{
    return json_is_integer(value) && json_integer_value(value) >= low &&
           json_integer_value(value) <= high;
}

static bool value_duration(const json_t *value, uint64_t low_ms, uint64_t high_ms, uint64_t *ms)
{
    return edge_duration_ms(edge_json_slice(value), ms) && *ms >= low_ms && *ms <= high_ms;
}

/* No spaces: such a text stands in a line of a request, or is an address. */
static bool value_word(const json_t *value, size_t max, struct slice *text)
{
    return value_text(value, max, text) && text_is_visible(*text);
}

/* --- checks */

static bool check_kind(struct draft *draft, enum check_kind kind)
{
    if (draft->check.kind != 0)
        return edge_refuse(draft->fault, PROBLEM_BAD_REQUEST,
                           "a check must have exactly one of http, tcp, grpc and ttl: ",
                           draft->where, " has several; list them as separate checks");
    draft->check.kind = kind;
    return true;
}

static bool check_http(struct draft *draft, const json_t *value)
{
    struct slice *target = &draft->check.target;

    return check_kind(draft, CHECK_HTTP) && value_word(value, SERVICE_TARGET_MAX, target) &&
           (target->data[0] == '/' || slice_has_prefix(*target, slice_text("http://")) ||
            slice_has_prefix(*target, slice_text("https://")));
}

static bool check_tcp(struct draft *draft, const json_t *value)
{
    struct slice *target = &draft->check.target;

    if (!check_kind(draft, CHECK_TCP))
        return false;
    return json_is_true(value) ||
           (value_word(value, 255 + 6, target) && memchr(target->data, ':', target->size) &&
            !memchr(target->data, '/', target->size));
}

/* "/shop.Cart", "127.0.0.1:9000/shop.Cart", or the latter as a URL. */
static bool check_grpc(struct draft *draft, const json_t *value)
{
    struct slice *target = &draft->check.target;
    int size;

    if (!check_kind(draft, CHECK_GRPC))
        return false;
    *target = slice_text("/");
    if (json_is_true(value))
        return true;
    if (!value_word(value, SERVICE_TARGET_MAX - 7, target))
        return false;
    if (target->data[0] == '/' || slice_has_prefix(*target, slice_text("http://")) ||
        slice_has_prefix(*target, slice_text("https://")))
        return true;
    size = snprintf(draft->url, sizeof draft->url, "http://%s", json_string_value(value));
    *target = slice_of(draft->url, (size_t)size);
    return memchr(target->data + 7, ':', target->size - 7) != NULL;
}

static bool check_interval(struct draft *draft, const json_t *value)
{
    uint64_t ms = 0;

    if (!value_duration(value, SERVICE_INTERVAL_MIN_MS, SERVICE_INTERVAL_MAX_MS, &ms))
        return false;
    draft->check.interval_ms = (uint32_t)ms;
    return true;
}

static bool check_ttl(struct draft *draft, const json_t *value)
{
    return check_kind(draft, CHECK_TTL) && check_interval(draft, value);
}

static bool check_id(struct draft *draft, const json_t *value)
{
    return value_word(value, SERVICE_ID_MAX, &draft->check.id);
}

static bool check_name(struct draft *draft, const json_t *value)
{
    return value_text(value, 255, &draft->check.name);
}

static bool check_method(struct draft *draft, const json_t *value)
{
    const char *text = json_string_value(value);

    draft->check.method = slice_of(text, json_string_length(value));
    return text && text[0] && strlen(text) <= 16 &&
           strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == strlen(text);
}

static bool check_headers(struct draft *draft, const json_t *value)
{
    static const char token[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
    const char *name;
    json_t *given;

    if (!json_is_object(value))
        return false;
    json_object_foreach ((json_t *)(uintptr_t)value, name, given) {
        struct slice text = edge_json_slice(given);

        if (!name[0] || strspn(name, token) != strlen(name) || !json_is_string(given) ||
            !field_is_value(text))
            return false;
        write_slice(&draft->headers, slice_text(name));
        write_slice(&draft->headers, slice_text(": "));
        write_slice(&draft->headers, text);
        write_slice(&draft->headers, slice_text("\r\n"));
    }
    draft->check.headers = writer_done(&draft->headers);
    return !draft->headers.is_full;
}

static bool check_timeout(struct draft *draft, const json_t *value)
{
    uint64_t ms = 0;

    if (!value_duration(value, SERVICE_TIMEOUT_MIN_MS, SERVICE_TIMEOUT_MAX_MS, &ms))
        return false;
    draft->check.timeout_ms = (uint32_t)ms;
    return true;
}

static bool check_passes(struct draft *draft, const json_t *value)
{
    draft->check.passes = (uint8_t)json_integer_value(value);
    return value_is_within(value, 1, ROW_MAX);
}

static bool check_fails(struct draft *draft, const json_t *value)
{
    draft->check.fails = (uint8_t)json_integer_value(value);
    return value_is_within(value, 1, ROW_MAX);
}

static bool check_gone(struct draft *draft, const json_t *value)
{
    uint64_t ms = 0;

    if (!value_duration(value, 1000, GONE_MAX_MS, &ms))
        return false;
    draft->check.gone_s = (uint32_t)(ms / 1000);
    return true;
}

static bool check_first(struct draft *draft, const json_t *value)
{
    const char *text = json_string_value(value);

    draft->check.first = text && strcmp(text, "passing") == 0 ? HEALTH_PASSING : HEALTH_CRITICAL;
    return text && (strcmp(text, "passing") == 0 || strcmp(text, "critical") == 0);
}

#define DURATION_INTERVAL "a duration from 200ms to 1d"
static const struct draft_field check_fields[] = {
    {"http", check_http, "a path such as /health, or a URL with http:// or https://"},
    {"tcp", check_tcp, "true for the port of the service, or host:port"},
    {"grpc", check_grpc, "true for the port of the service, /SERVICE, or host:port/SERVICE"},
    {"ttl", check_ttl, DURATION_INTERVAL ", the longest time between heartbeats"},
    {"interval", check_interval, DURATION_INTERVAL},
    {"timeout", check_timeout, "a duration from 10ms to 1m"},
    {"id", check_id, "1 to 128 visible ASCII characters"},
    {"name", check_name, "1 to 255 bytes of text"},
    {"method", check_method, "an HTTP method in capitals"},
    {"headers", check_headers, "an object of header fields, 2048 bytes in all"},
    {"passes", check_passes, "a number from 1 to 100"},
    {"fails", check_fails, "a number from 1 to 100"},
    {"remove_after", check_gone, "a duration from 1s to 365d"},
    {"starts", check_first, "passing or critical"},
    {NULL, NULL, NULL}};

static const char *const check_names[] = {"", "ttl", "tcp", "http", "grpc"};

/* Starts a check from the defaults, or from the stored check that it changes. */
static void check_begin(struct draft *draft, const json_t *object)
{
    struct reader in = reader_over(draft->stored.checks);
    const json_t *id = json_object_get(object, "id");
    struct service_check *check = &draft->check;

    while (service_check_next(&in, check))
        if (json_object_get(object, check_names[check->kind]) &&
            !service_has_check(writer_done(&draft->checks), check->id) &&
            (!id || slice_equal(check->id, edge_json_slice(id)))) {
            check->kind = 0;
            check->target = SLICE_NONE;
            return;
        }
    *check = (struct service_check){.interval_ms = INTERVAL_MS,
                                    .timeout_ms = TIMEOUT_MS,
                                    .passes = 1,
                                    .fails = 1,
                                    .first = HEALTH_CRITICAL};
}

/* A check without an id gets that of its kind: "http", then "http-2". */
static bool check_finish(struct draft *draft)
{
    struct service_check *check = &draft->check;
    char made[48], number[EDGE_NUMBER_TEXT];

    if (check->kind == 0)
        return draft_refuse(draft, "http", "set, unless the check has tcp, grpc or ttl");
    if (check->id.size == 0) {
        (void)snprintf(made, sizeof made, "%s", check_names[check->kind]);
        for (uint64_t i = 2; service_has_check(writer_done(&draft->checks), slice_text(made)); i++)
            (void)snprintf(made, sizeof made, "%s-%s", check_names[check->kind],
                           edge_text_number(number, i));
        check->id = slice_text(made);
    }
    if (service_has_check(writer_done(&draft->checks), check->id))
        return draft_refuse(draft, "id", "unique among the checks of the instance");
    service_check_write(check, &draft->checks);
    return true;
}

static bool take_checks(struct draft *draft, const json_t *value)
{
    size_t count = json_array_size(value);

    if (!json_is_array(value) || count > SERVICE_CHECKS_MAX)
        return false;
    for (size_t i = 0; i < count; i++) {
        char number[EDGE_NUMBER_TEXT];

        (void)snprintf(draft->where, sizeof draft->where, "checks[%s].",
                       edge_text_number(number, i));
        draft->headers = writer_over(draft->headers_room, sizeof draft->headers_room);
        check_begin(draft, json_array_get(value, i));
        if (!draft_object(draft, json_array_get(value, i), check_fields,
                          "a check needs one of `http`, `tcp`, `grpc` and `ttl`; its other fields "
                          "are interval, timeout, passes, fails, remove_after, starts, id, name, "
                          "method, headers") ||
            !check_finish(draft))
            return false;
    }
    draft->where[0] = 0;
    return true;
}

/* --- the instance */

static bool take_name(struct draft *draft, const json_t *value)
{
    return draft->file && value_text(value, SERVICE_NAME_MAX, &draft->name) &&
           service_name_is_good(draft->name) &&
           !slice_has_prefix(draft->name, slice_text("\xe2\x80")); /* quotes of a word processor */
}

static bool take_id(struct draft *draft, const json_t *value)
{
    return draft->file && value_word(value, SERVICE_ID_MAX, &draft->id);
}

static bool take_port(struct draft *draft, const json_t *value)
{
    draft->service.port = (uint16_t)json_integer_value(value);
    return value_is_within(value, 0, UINT16_MAX);
}

static bool take_weight(struct draft *draft, const json_t *value)
{
    draft->service.weight = (uint16_t)json_integer_value(value);
    return value_is_within(value, 1, UINT16_MAX);
}

static bool take_address(struct draft *draft, const json_t *value)
{
    struct slice *text = &draft->service.address;
    struct address address;

    if (!value_word(value, 255, text) || memchr(text->data, '/', text->size))
        return false;
    if (address_parse_host(*text, &address))
        return address_is_host(&address);
    return !memchr(text->data, ':', text->size);
}

static bool take_tags(struct draft *draft, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(value); i++) {
        struct slice tag;

        if (!value_text(json_array_get(value, i), TAG_MAX, &tag))
            return false;
        write_u8(&draft->tags, (uint8_t)tag.size);
        write_slice(&draft->tags, tag);
    }
    return json_is_array(value);
}

static bool take_meta(struct draft *draft, const json_t *value)
{
    const char *name;
    json_t *given;

    if (!json_is_object(value) || json_object_size(value) > META_MAX)
        return false;
    json_object_foreach ((json_t *)(uintptr_t)value, name, given) {
        struct slice text = edge_json_slice(given);

        if (!name[0] || strlen(name) > META_NAME_MAX || !edge_is_utf8(slice_text(name)) ||
            !json_is_string(given) || text.size > META_VALUE_MAX || !edge_is_utf8(text) ||
            strcmp(name, SERVICE_FILE_META) == 0)
            return false;
        service_meta_write(name, text, &draft->meta);
    }
    return true;
}

static const struct draft_field service_fields[] = {
    {"name", take_name,
     "given in the URL path, or in a file as a string without spaces or curly quotes (put a number "
     "in quotes)"},
    {"id", take_id,
     "given in the URL path, or in a file as a string of visible ASCII (put a number in quotes)"},
    {"port", take_port, "a number from 0 to 65535"},
    {"address", take_address,
     "the IP address of one machine or the name of a host, without a port"},
    {"tags", take_tags, "a list of strings of 1 to 255 bytes"},
    {"meta", take_meta,
     "an object of at most 64 strings, with names of up to 128 bytes and values of up to 512"},
    {"weight", take_weight, "a number from 1 to 65535"},
    {"checks", take_checks, "a list of at most 16 checks"},
    {NULL, NULL, NULL}};

/* Whether a check that leaves out the port could have one. */
static bool draft_has_port(struct draft *draft)
{
    struct reader in = reader_over(draft->service.checks);
    struct service_check check;

    while (draft->service.port == 0 && service_check_next(&in, &check))
        if (check.kind != CHECK_TTL && (check.target.size == 0 || check.target.data[0] == '/'))
            return draft_refuse(draft, "port",
                                "set, because a health check needs a port to connect to");
    return true;
}

/* Adds the stored tags and metadata unless the patch has others, and the checks that it lacks. */
static bool draft_keep(struct draft *draft, const json_t *patch)
{
    struct reader in = reader_over(draft->stored.checks);
    size_t count = json_array_size(json_object_get(patch, "checks"));
    struct service_check check;

    if (!json_object_get(patch, "tags"))
        write_slice(&draft->tags, draft->stored.tags);
    if (!json_object_get(patch, "meta"))
        write_slice(&draft->meta, draft->stored.meta);
    while (service_check_next(&in, &check))
        if (!service_has_check(writer_done(&draft->checks), check.id)) {
            service_check_write(&check, &draft->checks);
            count++;
        }
    return count <= SERVICE_CHECKS_MAX || draft_refuse(draft, "checks", "at most 16 in all");
}

static bool draft_write(struct draft *draft, struct edge_service_said *said)
{
    struct writer out = writer_over(said->record, sizeof said->record);
    char max[EDGE_NUMBER_TEXT];

    if (draft->file)
        service_meta_write(SERVICE_FILE_META, slice_text(draft->file), &draft->meta);
    draft->service.tags = writer_done(&draft->tags);
    draft->service.meta = writer_done(&draft->meta);
    draft->service.checks = writer_done(&draft->checks);
    if (!draft_has_port(draft))
        return false;
    service_write(&draft->service, &out);
    if (out.is_full || draft->tags.is_full || draft->meta.is_full || draft->checks.is_full)
        return edge_refuse(draft->fault, PROBLEM_BAD_REQUEST, "a registration may have at most ",
                           edge_text_number(max, SERVICE_RECORD_MAX), " bytes");
    said->size = out.size;
    return true;
}

bool edge_service_say(const json_t *object, struct edge_service_said *said,
                      struct edge_fault *fault)
{
    struct draft *draft = calloc(1, sizeof *draft);
    bool is_good;

    *fault = (struct edge_fault){.problem = PROBLEM_NONE};
    if (!draft)
        return edge_refuse(fault, PROBLEM_OVERLOADED, "out of memory");
    draft->fault = fault;
    draft->file = said->file;
    draft->service = draft->stored = said->stored ? *said->stored : (struct service){.weight = 1};
    draft->tags = writer_over(draft->tags_room, sizeof draft->tags_room);
    draft->meta = writer_over(draft->meta_room, sizeof draft->meta_room);
    draft->checks = writer_over(draft->checks_room, sizeof draft->checks_room);
    is_good = draft_object(draft, object, service_fields,
                           said->file
                               ? "a service has name, id, port, address, tags, meta, weight, checks"
                               : "a service has port, address, tags, meta, weight, checks");
    if (said->file) {
        said->name = draft->name;
        said->id = draft->id;
    }
    draft->service.name = said->name;
    is_good = is_good && draft_keep(draft, object) && draft_write(draft, said);
    free(draft);
    return is_good;
}

/* --- files */

/* Who names no id gets that of the command line: "web-8080". */
static struct slice file_id(const struct edge_service_said *said, char made[SERVICE_ID_MAX + 8])
{
    char number[EDGE_NUMBER_TEXT];
    struct service service;

    if (said->id.size > 0 || !service_read(slice_of(said->record, said->size), &service))
        return said->id;
    (void)snprintf(made, SERVICE_ID_MAX + 8, "%.*s%s%s", SERVICE_ID_MAX - 6,
                   (const char *)said->name.data, service.port ? "-" : "",
                   service.port ? edge_text_number(number, service.port) : "");
    return slice_text(made);
}

bool edge_services_read(struct slice json, const char *file, edge_registration *tell, void *context,
                        char why[EDGE_WHY_SIZE])
{
    struct edge_service_said *said = calloc(1, sizeof *said);
    json_auto_t *only = NULL, *whole = json_loadb((const char *)json.data, json.size,
                                                  JSON_REJECT_DUPLICATES, NULL);
    json_t *list = json_is_object(whole) ? json_object_get(whole, "services") : whole;
    bool is_good = said && whole;
    struct edge_fault fault = {.detail = "it contains no service"};
    char made[SERVICE_ID_MAX + 8], number[EDGE_NUMBER_TEXT];
    size_t at = 0;

    if (whole && !list)
        list = only = json_pack("[O]", whole);
    is_good = is_good && json_is_array(list);
    while (is_good && at < json_array_size(list)) {
        *said = (struct edge_service_said){.file = file};
        is_good = edge_service_say(json_array_get(list, at++), said, &fault) &&
                  (said->name.size > 0 ||
                   edge_refuse(&fault, PROBLEM_BAD_REQUEST, "a service needs a name"));
        if (is_good)
            tell(context, file_id(said, made), slice_of(said->record, said->size));
    }
    if (!is_good)
        (void)snprintf(why, EDGE_WHY_SIZE, "%s%s%s%.270s%s%.190s",
                       at > 0 && !only ? "service " : "",
                       at > 0 && !only ? edge_text_number(number, at) : "",
                       at > 0 && !only ? " of the list: " : "", fault.detail,
                       fault.hint[0] ? ": " : "", fault.hint);
    free(said);
    return is_good;
}
