/* backup_row.c: packs rows, and recognizes those of large collections and files. */
#include "backup_impl.h"
#include "catalog.h"
#include "redis.h"

/* A restored record would make the collector delete chunks whose file is restored later. Access
 * keys and certificates are secrets, and are left out like tokens. A restore must not change the
 * audit log, or revive a Consul session. */
bool backup_includes(struct slice ns)
{
    static const char EXCLUDED[][NS_SIZE_MAX + 1] = {
        FILES_NAMESPACE, SESSIONS_NAMESPACE, AUDIT_NAMESPACE, LOG_NAMESPACE,
        RESP_NAMESPACE,  CERTS_NAMESPACE,    APPS_NAMESPACE,  "_s3"};

    for (size_t i = 0; i < sizeof EXCLUDED / sizeof *EXCLUDED; i++)
        if (slice_equal(ns, slice_text(EXCLUDED[i])))
            return false;
    return true;
}

struct slice backup_row_key(struct slice name)
{
    return slice_of(name.data, strnlen((const char *)name.data, name.size));
}

bool backup_rows_append(struct buffer *rows, const struct row *row)
{
    struct writer out = buffer_writer(rows, row_size(row));

    row_write(&out, row);
    rows->size += out.size;
    return out.data;
}

struct row backup_row_at(const struct buffer *rows, size_t at)
{
    struct reader in = reader_over(buffer_slice(rows));
    struct row row;

    in.at = at;
    return row_read(&in, &row) == STATUS_OK ? row : (struct row){0};
}

struct slice backup_full_name(struct slice ns, struct slice name, uint8_t buffer[FULL_NAME_MAX])
{
    struct writer out = writer_over(buffer, FULL_NAME_MAX);

    write_slice(&out, ns);
    write_u8(&out, '/');
    write_slice(&out, name);
    return writer_done(&out);
}

struct slice backup_strong_object(struct buffer *buffer, struct crdt_value value)
{
    struct crdt_order order = {.revision = 2}; /* 1 marks a key that was not yet strong */
    struct crdt_object object;
    uint8_t meta[META_SIZE_MAX];
    struct writer out;

    value.kind = CRDT_VALUE;
    value.body_size = (uint32_t)value.body.size;
    crdt_object_clear(&object);
    if (crdt_object_write(&object, NULL, CRDT_SHOWN_ACTOR, order.revision, &value) != STATUS_OK)
        return SLICE_NONE;
    crdt_order_close(&object, &order, order.revision, meta);
    out = buffer_writer(buffer, crdt_object_size(&object));
    return crdt_object_encode(&object, &out) == STATUS_OK ? writer_done(&out) : SLICE_NONE;
}

/* --- decoding */

/* The extents are the end of a manifest, and each begins with its id. */
static void info_note_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    struct row_info *info = context;

    (void)chunks;
    if (info->extents.size == 0)
        info->extents = slice_of(id, (size_t)(info->body.data + info->body.size - id));
}

static bool is_chunk_or_marker(struct slice name, uint8_t id[FILE_ID_SIZE])
{
    return (name.size == FILE_MARKER_SIZE || name.size == FILE_CHUNK_KEY_SIZE) &&
           file_key_extent(name, id) && name.data[FILE_MARKER_SIZE - 1] == '/';
}

static void info_read_strong(struct row_info *info, struct slice name, struct crdt_object *object)
{
    struct crdt_order order;

    info->kind = ROW_STRONG;
    info->revision = crdt_order_revision(object);
    if (!info->is_dead) {
        crdt_order_open(object, &order);
        info->origin = crdt_order_origin(&order);
        info->meta = object->values[0].meta;
        info->body = object->values[0].body;
    }
    if (is_chunk_or_marker(name, info->id))
        info->kind = !info->is_dead && name.size == FILE_CHUNK_KEY_SIZE ? ROW_CHUNK : ROW_UNUSED;
    else if (!info->is_dead && file_list_extents(info->meta, info->body, info_note_extent, info))
        info->kind = ROW_MANIFEST;
}

struct row_info backup_row_info(const struct row *row, uint64_t now_ms)
{
    struct row_info info = {.kind = ROW_EVENTUAL};
    struct crdt_object object;

    if (crdt_object_decode(row->object, &object) != STATUS_OK)
        return info;
    info.is_valid = true;
    info.is_dead = crdt_object_is_dead(&object, now_ms);
    info.has_values = crdt_object_live_count(&object) > 0;
    info.has_types = crdt_object_types(&object) != 0;
    info.has_elements = !info.is_dead && crdt_object_types(&object) & CRDT_ROOT_TYPES;
    if (object.value_count == 1 && object.values[0].kind == CRDT_REDIS &&
        redis_has_chunks(object.values[0].body))
        info.root = object.values[0].body;
    if (crdt_order_is_closed(&object))
        info_read_strong(&info, row->name, &object);
    return info;
}

struct slice backup_collection_root(struct slice object)
{
    return backup_row_info(&(struct row){.object = object}, 0).root;
}

struct slice backup_site_marker(const struct row *row)
{
    const uint8_t *slash = memchr(row->name.data, '/', row->name.size);
    struct row_info info;

    if (!slice_equal(row->ns, slice_text(SITE_BUCKET)) || !slash ||
        !site_is_id(slice_of(slash + 1, (size_t)(row->name.data + row->name.size - slash - 1))))
        return SLICE_NONE;
    info = backup_row_info(row, 0);
    return info.kind == ROW_STRONG && info.root.size == 0 ? info.body : SLICE_NONE;
}
