/* edge_crdt_body.c: the body of an update, {"counter":{"add":1}}, becomes a list of changes of
 * rows. The list is made here because only the edge knows JSON; the core gets names of rows, types
 * and arguments, and no document ever travels between peers. */
#include <string.h>
#include "edge_crdt.h"

unsigned edge_type_find(struct slice name)
{
    for (unsigned i = TYPE_VALUE; i <= TYPE_HLL; i++)
        if (i != TYPE_TOMBSTONE && slice_equal(name, slice_text(edge_type_text(i))))
            return i;
    return TYPE_COUNT;
}

/* --- the list */

/* Appends one change at the present place. */
static bool edge_crdt_add(struct edge_changes *changes, enum value_type type, struct slice arg)
{
    struct writer out = buffer_writer(changes->list, 7 + changes->place.size + arg.size);

    write_u16(&out, (uint16_t)changes->place.size);
    write_bytes(&out, changes->place.bytes, changes->place.size);
    write_u8(&out, (uint8_t)type);
    write_u32(&out, (uint32_t)arg.size);
    write_slice(&out, arg);
    if (out.is_full)
        return edge_refuse(changes->call->fault, PROBLEM_TOO_LARGE, "the update is too large");
    changes->list->size += out.size;
    changes->count++;
    return true;
}

static bool place_push(struct edge_changes *changes, struct slice bytes)
{
    struct edge_place *place = &changes->place;

    if (bytes.size > sizeof place->bytes - place->size)
        return edge_refuse(changes->call->fault, PROBLEM_TOO_LARGE,
                           "the field and member names of one path exceed 2304 bytes");
    if (bytes.size)
        memcpy(place->bytes + place->size, bytes.data, bytes.size);
    place->size += bytes.size;
    return true;
}

static bool place_push_byte(struct edge_changes *changes, unsigned byte)
{
    uint8_t one = (uint8_t)byte;

    return place_push(changes, slice_of(&one, 1));
}

/* Whether so many more members and fields may be named: asked before anything is done with them. */
static bool body_has_room(struct edge_changes *changes, size_t count)
{
    return count <= CRDT_CHANGES_MAX - changes->elements ||
           edge_refuse(changes->call->fault, PROBLEM_TOO_LARGE,
                       "an update may name at most 1000 members and fields");
}

/* Members, fields and elements: text as in keys, and not too many in all. */
static bool body_name(struct edge_changes *changes, struct slice name)
{
    if (!body_has_room(changes, 1))
        return false;
    changes->elements++;
    if (name.size > KEY_SIZE_MAX)
        return edge_refuse(changes->call->fault, PROBLEM_TOO_LARGE,
                           "a member or field name may have at most 1024 bytes");
    if (name.size == 0 || !edge_is_utf8(name))
        return edge_call_invalid(
            changes->call,
            "a member or field name must be 1 to 1024 bytes of UTF-8 without control characters",
            NULL);
    return true;
}

/* --- simple types */

/* The one field `name` of an object with no other; NULL: call->fault. */
static json_t *body_only(struct edge_changes *changes, const json_t *update, const char *name)
{
    json_t *value = json_object_get(update, name);

    if (value && json_object_size(update) == 1)
        return value;
    return edge_call_null(changes->call, PROBLEM_BAD_REQUEST, "this type takes {\"", name,
                          "\": ...} and nothing else");
}

static bool body_counter(struct edge_changes *changes, const json_t *update)
{
    json_t *add = body_only(changes, update, "add");
    uint8_t arg[8];

    if (!add)
        return false;
    if (!json_is_integer(add))
        return edge_call_invalid(changes->call,
                                 "the `add` field of a counter must be a 64-bit integer", NULL);
    bytes_store_u64(arg, (uint64_t)json_integer_value(add));
    return edge_crdt_add(changes, TYPE_COUNTER, slice_of(arg, sizeof arg));
}

static bool body_flag(struct edge_changes *changes, const json_t *update)
{
    uint8_t arg = json_is_true(update);

    if (!json_is_boolean(update))
        return edge_call_invalid(changes->call, "a flag must be true or false", NULL);
    return edge_crdt_add(changes, TYPE_FLAG, slice_of(&arg, 1));
}

static bool body_register(struct edge_changes *changes, const json_t *update, enum value_type type)
{
    json_t *set = body_only(changes, update, "set");

    if (!set)
        return false;
    if (!json_is_string(set))
        return edge_call_invalid(changes->call, "a register holds a string", NULL);
    return edge_crdt_add(changes, type, edge_json_slice(set));
}

static bool body_hll(struct edge_changes *changes, const json_t *update)
{
    json_t *add = body_only(changes, update, "add"), *item;
    buffer_auto arg = {.max = CRDT_CHANGES_MAX * (2 + KEY_SIZE_MAX)};
    bool is_good = json_is_array(add);
    size_t i;

    if (!add)
        return false;
    if (!is_good)
        return edge_call_invalid(changes->call,
                                 "the `add` field of an hll must be a list of strings", NULL);
    json_array_foreach (add, i, item) {
        uint8_t size[2] = {(uint8_t)(json_string_length(item) >> 8),
                           (uint8_t)json_string_length(item)};

        is_good = is_good && body_name(changes, edge_json_slice(item)) &&
                  buffer_append(&arg, size, sizeof size) &&
                  buffer_append(&arg, json_string_value(item), json_string_length(item));
    }
    is_good = is_good && edge_crdt_add(changes, TYPE_HLL, slice_of(arg.data, arg.size));
    return is_good;
}

/* --- collections */

/* Appends the change of a set's member at the present place. */
static bool edge_crdt_member(struct edge_changes *changes, enum value_type type,
                             struct slice member)
{
    size_t before = changes->place.size;
    bool is_good = body_name(changes, member) && place_push_byte(changes, TYPE_SET) &&
                   place_push(changes, member) && edge_crdt_add(changes, type, SLICE_NONE);

    changes->place.size = before;
    return is_good;
}

static bool body_members(struct edge_changes *changes, const json_t *list, enum value_type type)
{
    const json_t *item;
    size_t i;

    if (list && !json_is_array(list))
        return edge_call_invalid(
            changes->call, "the `add` and `remove` fields of a set must be lists of strings", NULL);
    json_array_foreach (list, i, item) {
        if (!json_is_string(item))
            return edge_call_invalid(changes->call, "set members must be strings", NULL);
        if (!edge_crdt_member(changes, type, edge_json_slice(item)))
            return false;
    }
    return true;
}

/* Changes of one request run side by side: a member cannot be in both lists, which are checked. */
static bool body_overlaps(const json_t *add, const json_t *remove)
{
    json_auto_t *added = json_object();
    const json_t *item;
    bool is_found = false;
    size_t i;

    json_array_foreach (add, i, item)
        edge_json_put(added, json_string_value(item), json_true());
    json_array_foreach (remove, i, item)
        is_found = is_found || json_object_get(added, json_string_value(item));
    return is_found;
}

static bool body_knows(struct edge_changes *changes, const json_t *update, const char *first,
                       const char *second)
{
    json_t *a = json_object_get(update, first), *b = json_object_get(update, second);

    if (json_is_object(update) && json_object_size(update) == (size_t)(a != NULL) + (b != NULL))
        return true;
    return edge_refuse(changes->call->fault, PROBLEM_UNKNOWN_PARAMETER,
                       "an update of this type may have only the fields \"", first, "\" and \"",
                       second, "\"");
}

static bool body_set(struct edge_changes *changes, const json_t *update)
{
    json_t *add = json_object_get(update, "add"), *remove = json_object_get(update, "remove");
    unsigned before = changes->count;

    if (!body_knows(changes, update, "add", "remove") ||
        !body_has_room(changes, json_array_size(add) + json_array_size(remove)) ||
        !body_members(changes, add, TYPE_VALUE) || !body_members(changes, remove, TYPE_TOMBSTONE))
        return false;
    if (body_overlaps(add, remove))
        return edge_call_invalid(changes->call, "one request cannot both add and remove a member",
                                 NULL);
    return changes->count > before || changes->place.size > 0 ||
           edge_crdt_add(changes, TYPE_SET, SLICE_NONE);
}

/* One field: its path is its name, a zero byte, and what it holds. */
static bool body_field(struct edge_changes *changes, struct slice field, const json_t *update)
{
    size_t before = changes->place.size;
    bool is_good = body_name(changes, field) && place_push_byte(changes, TYPE_MAP) &&
                   place_push(changes, field) && place_push_byte(changes, 0);

    if (is_good && update)
        is_good = edge_crdt_changes(changes, update);
    else if (is_good)
        is_good = edge_crdt_add(changes, TYPE_TOMBSTONE, SLICE_NONE);
    changes->place.size = before;
    return is_good;
}

static bool body_map(struct edge_changes *changes, const json_t *update)
{
    json_t *fields = json_object_get(update, "update"), *remove = json_object_get(update, "remove");
    unsigned before = changes->count;
    const char *field;
    json_t *item;
    size_t i;

    if (!body_knows(changes, update, "update", "remove"))
        return false;
    if ((fields && !json_is_object(fields)) || (remove && !json_is_array(remove)))
        return edge_call_invalid(changes->call,
                                 "a map takes {\"update\":{field: ...},\"remove\":[field]}", NULL);
    if (++changes->place.depth > CRDT_LEVELS_MAX)
        return edge_call_invalid(changes->call, "maps nest at most 8 levels deep", NULL);
    json_object_foreach (fields, field, item) {
        if (!body_field(changes, slice_text(field), item))
            return false;
    }
    json_array_foreach (remove, i, item) {
        if (!json_is_string(item) || json_object_get(fields, json_string_value(item)))
            return edge_call_invalid(changes->call,
                                     "fields to remove must be strings, and cannot also be updated",
                                     NULL);
        if (!body_field(changes, edge_json_slice(item), NULL))
            return false;
    }
    changes->place.depth--;
    return changes->count > before || changes->place.size > 0 ||
           edge_crdt_add(changes, TYPE_MAP, SLICE_NONE);
}

static bool body_typed(struct edge_changes *changes, unsigned type, const json_t *update)
{
    switch ((enum value_type)type) {
    case TYPE_COUNTER:
        return body_counter(changes, update);
    case TYPE_FLAG:
        return body_flag(changes, update);
    case TYPE_REGISTER:
    case TYPE_MVREGISTER:
        return body_register(changes, update, (enum value_type)type);
    case TYPE_HLL:
        return body_hll(changes, update);
    case TYPE_SET:
        return body_set(changes, update);
    case TYPE_MAP:
        return body_map(changes, update);
    case TYPE_VALUE:
    case TYPE_TOMBSTONE:
    case TYPE_END:
    case TYPE_TABLE:
    case TYPE_REDIS:
        break;
    }
    return edge_call_invalid(changes->call, "unknown type name",
                             "types: counter flag register mvregister set map hll");
}

/* {"type": update}. Inside a map a simple child's row is named by its type. */
bool edge_crdt_changes(struct edge_changes *changes, const json_t *json)
{
    json_t *object = (json_t *)(uintptr_t)json;
    void *first = json_object_iter(object);
    size_t before = changes->place.size;
    unsigned type;
    bool is_good;

    if (!json_is_object(json) || json_object_size(json) != 1)
        return edge_call_invalid(changes->call, "an update must be an object with exactly one type",
                                 "for example {\"counter\":{\"add\":1}}");
    type = edge_type_find(slice_text(json_object_iter_key(first)));
    if (changes->place.size > 0 && type >= TYPE_COUNTER && type < TYPE_COUNT &&
        !place_push_byte(changes, type))
        return false;
    is_good = body_typed(changes, type, json_object_iter_value(first));
    changes->place.size = before;
    return is_good;
}

/* --- shorthand for curl: ?add=1, ?add_member=a, ?remove_member=a, ?set=v */

bool edge_crdt_short(struct edge_changes *changes)
{
    static const char *const names[] = {"add", "add_member", "remove_member", "set"};
    struct slice value = SLICE_NONE, other;
    unsigned at = 4;
    uint8_t arg[8];
    int64_t number;

    for (unsigned i = 0; i < 4; i++) {
        if (!edge_query_get(changes->call, names[i], i < at ? &value : &other))
            continue;
        if (at < 4)
            return edge_call_invalid(changes->call, "the query string can hold only one update",
                                     "send several as JSON");
        at = i;
    }
    if (at == 4)
        return true;
    if (at == 1 || at == 2)
        return edge_crdt_member(changes, at == 1 ? TYPE_VALUE : TYPE_TOMBSTONE, value);
    if (at == 3) {
        unsigned type = edge_query_get(changes->call, "type", &other) ? edge_type_find(other)
                                                                      : (unsigned)TYPE_REGISTER;

        if (type != TYPE_REGISTER && type != TYPE_MVREGISTER)
            return edge_call_invalid(
                changes->call, "the parameter `set` applies only to a register or an mvregister",
                NULL);
        return edge_crdt_add(changes, (enum value_type)type, value);
    }
    if (!edge_number_parse(value, &number))
        return edge_call_invalid(changes->call, "the parameter `add` must be a 64-bit integer",
                                 NULL);
    bytes_store_u64(arg, (uint64_t)number);
    return edge_crdt_add(changes, TYPE_COUNTER, slice_of(arg, sizeof arg));
}
