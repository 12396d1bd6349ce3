/* etcd_field.c: fields of requests, as the JSON mapping of protocol buffers has them. Clients write
 * them in several ways: "TTL": 30 and "TTL": "30", range_end and rangeEnd, "MOD" and 2. */
#include "etcd_impl.h"

bool etcd_refuse(struct etcd_in *in, enum edge_problem problem, const char *why)
{
    return edge_refuse(in->call->fault, problem, why);
}

bool etcd_in_open(struct etcd_in *in, struct edge_call *call, struct slice body)
{
    *in = (struct etcd_in){.call = call, .bytes.max = ETCD_BODY_MAX * 2};
    /* Reserved at once, so that slices into it stay. */
    if (!buffer_reserve(&in->bytes, body.size + 4))
        return etcd_refuse(in, PROBLEM_OVERLOADED, "out of memory");
    in->json = edge_json_read(call, body.size > 0 ? body : slice_text("{}"));
    return in->json;
}

void etcd_in_close(struct etcd_in *in)
{
    json_decref(in->json);
    buffer_close(&in->bytes);
}

json_t *etcd_field(const json_t *object, const char *name)
{
    json_t *value = json_object_get(object, name);
    char other[32];
    size_t at = 0;

    for (const char *c = name; !value && *c && at + 1 < sizeof other; c++) {
        bool is_next = *c == '_' && c[1] != 0;

        c += is_next;
        other[at++] = is_next ? (char)(*c - 'a' + 'A') : *c;
    }
    if (!value) {
        other[at] = 0;
        value = json_object_get(object, other);
    }
    return json_is_null(value) ? NULL : value;
}

static bool field_refuse(struct etcd_in *in, const char *name, const char *wanted)
{
    return edge_refuse(in->call->fault, PROBLEM_BAD_REQUEST, "the field ", name, " must be ",
                       wanted);
}

bool etcd_field_bytes(struct etcd_in *in, const json_t *object, const char *name,
                      struct slice *value)
{
    const json_t *text = etcd_field(object, name);

    *value = SLICE_NONE;
    if (!text)
        return true;
    if (!json_is_string(text))
        return field_refuse(in, name, "a base64 string");
    return edge_base64_plain(&in->bytes, edge_json_slice(text), value) ||
           field_refuse(in, name, "illegal base64 data: use the standard alphabet with padding");
}

bool etcd_field_number(struct etcd_in *in, const json_t *object, const char *name, uint64_t *number)
{
    const json_t *value = etcd_field(object, name);
    int64_t read = 0;

    *number = 0;
    if (json_is_integer(value))
        read = json_integer_value(value);
    else if (value && !edge_number_parse(edge_json_slice(value), &read))
        return field_refuse(in, name, "a 64-bit integer");
    *number = (uint64_t)read;
    return true;
}

bool etcd_field_revision(struct etcd_in *in, const json_t *object, const char *name,
                         uint64_t *revision)
{
    bool is_valid = etcd_field_number(in, object, name, revision);

    if (*revision > INT64_MAX)
        *revision = 0;
    return is_valid;
}

bool etcd_field_is_list(struct etcd_in *in, const json_t *object, const char *name)
{
    const json_t *value = etcd_field(object, name);

    /* Lua encodes an empty list as {}. */
    return !value || json_is_array(value) ||
           (json_is_object(value) && json_object_size(value) == 0) ||
           field_refuse(in, name, "a list");
}

bool etcd_field_flag(struct etcd_in *in, const json_t *object, const char *name, bool *is_set)
{
    const json_t *value = etcd_field(object, name);

    *is_set = json_is_true(value);
    return !value || json_is_boolean(value) || field_refuse(in, name, "true or false");
}

bool etcd_field_word(struct etcd_in *in, const json_t *value, const char *words, uint8_t *index)
{
    const char *list = words;
    struct slice word;

    *index = 0;
    if (!value)
        return true;
    for (uint8_t i = 0; edge_word_next(&list, &word); i++)
        if (json_is_integer(value) ? json_integer_value(value) == i
                                   : json_is_string(value) &&
                                         slice_equal(word, slice_text(json_string_value(value)))) {
            *index = i;
            return true;
        }
    return edge_refuse(in->call->fault, PROBLEM_BAD_REQUEST, "expected one of: ", words);
}

bool etcd_field_range(struct etcd_in *in, const json_t *object, struct table_range *range)
{
    static const uint8_t second[2];

    if (!etcd_field_bytes(in, object, "key", &range->from) ||
        !etcd_field_bytes(in, object, "range_end", &range->to))
        return false;
    if (range->from.size == 0)
        return etcd_refuse(in, PROBLEM_BAD_REQUEST, "etcdserver: key is not provided");
    if (range->from.size > TABLE_NAME_MAX || range->to.size > TABLE_NAME_MAX)
        return etcd_refuse(in, PROBLEM_BAD_REQUEST, "a key may have at most 1024 bytes");
    /* One zero byte is the mark of the table (etcd_turn.c); the next name has two. */
    if (range->from.size == 1 && range->from.data[0] == 0) {
        if (range->to.size == 0)
            return etcd_refuse(in, PROBLEM_BAD_REQUEST,
                               "the key that consists of a single zero byte is reserved");
        range->from = slice_of(second, sizeof second);
    }
    return true;
}
