/* node_version.c: the rows of retained versions (node_history.h).
 *
 *   name    key | 0 | 0xFF | hash of the head's name | ~time | revision
 *           | revision and time of the previous version | hash of the contents      (u64 each)
 *   value   the encoded object, under the dot (VERSION_ACTOR + writer, until)
 *
 * An eventual key has its latest stamp in place of the previous time, so that a write sorts before
 * its merges with concurrent ones.
 *
 * The versions of a head are adjacent, and the newest sorts first. All replicas give one version
 * the same name and contents, so their rows merge like any others. `writer` identifies the token of
 * the write that replaced the version, and the actor also holds a hash of that write's revision,
 * because two proposals can have the same time. An object above VALUE_SIZE_MAX continues in a
 * second value. An ordinary write of the row erases the version, and a delete purges it.
 *
 * A sequencer's row may have a run of later versions as a last value (log/node_log_run.c). Its name
 * has ~size of the run in place of the hash, so the longest of several attempts sorts first. */
#include "node_core_impl.h"

#define VERSION_ACTOR (UINT64_C(1) << 48)
#define VERSION_REST (UINT64_C(1) << 32) /* in the actor of the second value */
#define VERSION_TAG_SHIFT 33             /* of the revision's hash, which has 15 bits */
#define VERSION_FIELDS_SIZE 40u          /* of a name, from its time on */
/* The actor of a run. No revision has so high a hash. */
#define VERSION_RUN (VERSION_ACTOR | UINT64_C(0x7FFF) << VERSION_TAG_SHIFT)

static uint64_t version_tag(uint64_t revision)
{
    return revision % 32749;
}

struct slice node_version_prefix(struct slice head, uint64_t time, uint8_t buffer[VERSION_NAME_MAX])
{
    struct writer out = writer_over(buffer, VERSION_NAME_MAX);

    write_slice(&out, store_name_key(head));
    write_u8(&out, 0);
    write_u8(&out, STORE_PATH_VERSION);
    write_u64(&out, hash_xxh64(0, head.data, head.size));
    write_u64(&out, ~time);
    return writer_done(&out);
}

struct slice node_version_name(struct slice head, const struct version *version,
                               uint8_t buffer[VERSION_NAME_MAX])
{
    struct writer out = writer_over(buffer, VERSION_NAME_MAX);

    out.size = node_version_prefix(head, version->time, buffer).size;
    write_u64(&out, version->revision);
    write_u64(&out, version->previous.actor);
    write_u64(&out, version->revision ? version->previous.stamp : version->sequence);
    write_u64(&out, version->run.size > 0
                        ? ~(uint64_t)version->run.size
                        : hash_xxh64(0, version->object.data, version->object.size));
    return writer_done(&out);
}

bool node_version_locate(struct slice name, uint64_t *head_hash, uint64_t *time)
{
    struct reader in = reader_over(name);

    if (name.size < VERSION_FIELDS_SIZE + 8)
        return false;
    in.at = name.size - VERSION_FIELDS_SIZE - 8;
    *head_hash = read_u64(&in);
    *time = ~read_u64(&in);
    return true;
}

/* Leaves only what all replicas have in common for one revision of a strong key. */
static void version_of_strong(struct crdt_object *object, struct version *version,
                              uint8_t meta[META_SIZE_MAX])
{
    SCRATCH struct crdt_order order;

    crdt_order_open(object, &order);
    if (order.revision <= 1) {
        crdt_object_clear(object);
        return;
    }
    version->time = order.time;
    version->sequence = version->revision = order.revision;
    version->previous = order.previous;
    order.count = order.forgot_count = 0;
    order.forgotten = order.closed = 0;
    order.lock = order.date = (struct dot){0};
    crdt_order_close(object, &order, order.revision, meta);
}

uint64_t node_version_gone(const struct crdt_object *object)
{
    uint64_t gone_ms = crdt_object_gone(object);
    uint64_t written_ms = crdt_stamp_ms(crdt_object_time(object));

    return gone_ms > 1 && gone_ms < written_ms && !crdt_order_is_closed(object) ? written_ms
                                                                                : gone_ms;
}

bool node_version_of(struct node *node, struct slice head, struct version *version)
{
    SCRATCH struct crdt_object object;
    SCRATCH uint8_t meta[META_SIZE_MAX];
    struct writer out;

    *version = (struct version){.until = VERSION_CURRENT, .object = head};
    if (crdt_object_decode(head, &object) != STATUS_OK)
        return false;
    if (!crdt_order_is_closed(&object)) {
        version->time = crdt_object_time(&object);
        version->sequence = crdt_object_stamp_max(&object);
        version->gone_ms = node_version_gone(&object);
        return true;
    }
    version_of_strong(&object, version, meta);
    version->gone_ms = crdt_object_gone(&object);
    out = effects_writer(node->fx, crdt_object_size(&object) + 1);
    if (crdt_object_encode(&object, &out) != STATUS_OK)
        ensure_unreachable();
    version->object = writer_done(&out);
    return true;
}

static void version_add_value(struct crdt_object *row, uint64_t actor, uint64_t until,
                              struct slice body)
{
    row->values[row->value_count] = (struct crdt_value){.actor = actor,
                                                        .stamp = until,
                                                        .kind = CRDT_VALUE,
                                                        .body_size = (uint32_t)body.size,
                                                        .body = body};
    row->entries[row->entry_count++] = (struct crdt_entry){
        .actor = actor, .seen = until, .value_first = row->value_count++, .value_count = 1};
}

struct slice node_version_wrap(struct node *node, const struct version *version, uint32_t writer,
                               uint64_t revision, struct crdt_object *row)
{
    struct reader in = reader_over(version->object);
    struct writer out;

    crdt_object_clear(row);
    do {
        size_t size = reader_left(&in) < VALUE_SIZE_MAX ? reader_left(&in) : VALUE_SIZE_MAX;
        uint64_t actor = VERSION_ACTOR | row->value_count * VERSION_REST | writer |
                         (writer ? version_tag(revision) << VERSION_TAG_SHIFT : 0);

        version_add_value(row, actor, version->until, read_slice(&in, size));
    } while (reader_left(&in) > 0);
    if (version->run.size > 0)
        version_add_value(row, VERSION_RUN, version->until, version->run);
    if (crdt_object_size(row) > OBJECT_SIZE_MAX)
        return SLICE_NONE;
    out = effects_writer(node->fx, crdt_object_size(row));
    if (crdt_object_encode(row, &out) != STATUS_OK)
        ensure_unreachable();
    return writer_done(&out);
}

bool node_version_is_intact(const struct crdt_value *value)
{
    return value->actor >> 48 == 1;
}

uint32_t node_version_writer(const struct crdt_object *row, struct dot id)
{
    uint64_t wanted = VERSION_ACTOR >> VERSION_TAG_SHIFT | version_tag(id.actor);

    for (unsigned i = 0; i < row->entry_count; i++)
        if (row->entries[i].actor >> VERSION_TAG_SHIFT == wanted &&
            row->entries[i].seen == id.stamp && (uint32_t)row->entries[i].actor != 0)
            return (uint32_t)row->entries[i].actor;
    return 0;
}

bool node_version_open(struct node *node, const struct result_item *item, struct crdt_object *row,
                       struct version *version)
{
    struct slice rest = SLICE_NONE;
    struct reader in = reader_over(item->key);

    if (item->key.size < VERSION_FIELDS_SIZE ||
        crdt_object_decode(item->object, row) != STATUS_OK || row->value_count == 0)
        return false;
    in.at = item->key.size - VERSION_FIELDS_SIZE;
    *version = (struct version){.time = ~read_u64(&in), .until = crdt_object_stamp_max(row)};
    version->revision = read_u64(&in);
    version->previous.actor = read_u64(&in);
    *(version->revision ? &version->previous.stamp : &version->sequence) = read_u64(&in);
    for (unsigned i = 0; i < row->value_count; i++) {
        version->is_erased |= !node_version_is_intact(&row->values[i]);
        version->is_purged |= row->values[i].kind == CRDT_TOMBSTONE;
    }
    if (version->is_erased)
        return true;
    for (uint16_t i = 0; i < row->value_count; i++)
        *(row->values[i].actor == VERSION_RUN   ? &version->run
          : row->values[i].actor & VERSION_REST ? &rest
                                                : &version->object) = row->values[i].body;
    if (rest.size > 0) {
        struct writer out = effects_writer(node->fx, version->object.size + rest.size);

        write_slice(&out, version->object);
        write_slice(&out, rest);
        version->object = writer_done(&out);
    }
    return true;
}
