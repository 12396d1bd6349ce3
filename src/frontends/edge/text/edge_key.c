/* edge_key.c: keys in documents. Most are text. A program written for Redis may have put any bytes
 * into one, which JSON cannot hold. Such a key is shown as it stands in a path, and is there whole:
 *
 *   {"key": "celery%06%163", "key_b64": "Y2VsZXJ5BhYz"} */
#include "edge_text.h"
#include "files.h"
#include "keyname.h"

json_t *edge_json_name(struct slice name)
{
    uint8_t room[KEY_SIZE_MAX];
    struct slice key = keyname_key(name, room);
    struct edge_scratch escaped;

    if (edge_is_utf8(key))
        return edge_json_text(key);
    edge_put_escaped(edge_scratch_open(&escaped, 3 * key.size, 3 * KEY_SIZE_MAX), key);
    return edge_scratch_json(&escaped);
}

void edge_json_key(json_t *object, struct slice name)
{
    uint8_t room[KEY_SIZE_MAX];
    struct slice key = keyname_key(name, room);

    edge_json_put(object, "key", edge_json_name(name));
    if (!edge_is_utf8(key))
        edge_json_put(object, "key_b64", edge_json_base64(key));
}

bool edge_ns_check(struct edge_fault *fault, struct slice raw)
{
    bool is_good = raw.size >= 1 && raw.size <= NS_SIZE_MAX &&
                   text_is_alnum(slice_of(raw.data, 1), "") && text_is_alnum(raw, "._-");

    if (raw.size && raw.data[0] == '_')
        return edge_refuse(fault, PROBLEM_FORBIDDEN, "namespaces that begin with _ are reserved");
    if (!is_good)
        return edge_refuse(
            fault, PROBLEM_BAD_REQUEST,
            "a namespace name must be a letter or digit followed by up to 63 of A-Z a-z 0-9 . _ -");
    return true;
}

static const char *const EDGE_TYPES[TYPE_COUNT] = {
    [0] = "value",
    [TYPE_VALUE] = "value",
    [TYPE_TOMBSTONE] = "tombstone",
    [TYPE_SET] = "set",
    [TYPE_MAP] = "map",
    [TYPE_COUNTER] = "counter",
    [TYPE_FLAG] = "flag",
    [TYPE_REGISTER] = "register",
    [TYPE_MVREGISTER] = "mvregister",
    [TYPE_HLL] = "hll",
    [TYPE_END] = "type that can expire",
    [TYPE_TABLE] = "table",
    [TYPE_REDIS] = "value of Redis clients",
};

const char *edge_type_text(unsigned type)
{
    if (type == TYPE_MANIFEST)
        return "file";
    return type < TYPE_COUNT && EDGE_TYPES[type] ? EDGE_TYPES[type] : "unknown";
}
