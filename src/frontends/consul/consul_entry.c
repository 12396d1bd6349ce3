/* consul_entry.c: the fields of a Consul key: how they are stored in the metadata of its value, and
 * how they appear in JSON. The JSON is written by hand, because jansson has no unsigned integers of
 * 64 bits for Flags. */
#include "consul_impl.h"

#include "files.h"
#include "keyname.h"

#define REVISION_LOW_BITS 16u /* of a revision, below the millisecond of its ballot */
#define LOCK_SIZE 23u         /* bytes of META_LOCK */

/* --- indexes */

static uint64_t entry_index(uint64_t ms, uint64_t low)
{
    return ms << CONSUL_INDEX_BITS | (low & CONSUL_INDEX_MASK);
}

uint64_t consul_revision_index(uint64_t revision)
{
    return entry_index(revision >> REVISION_LOW_BITS, revision);
}

uint64_t consul_kv_index(const struct result_value *value)
{
    return value->revision ? consul_revision_index(value->revision)
                           : entry_index(value->modified_ms, value->etag);
}

/* A tombstone is collected within seconds, but the index that a client sees should not fall. No
 * write has an index whose low bits are zero, so such an index stands for an absent key. */
uint64_t consul_missing_index(uint64_t known, uint64_t deleted)
{
    uint64_t index = deleted > 1 ? consul_revision_index(deleted) : CONSUL_INDEX_MISSING;

    return index >= known ? index : (known + CONSUL_INDEX_MASK) & ~(uint64_t)CONSUL_INDEX_MASK;
}

/* --- metadata */

bool consul_item_is_key(const struct result_item *item)
{
    return item->value.type == TYPE_VALUE && !file_value_is_manifest(item->value.meta) &&
           !file_key_is_internal(item->key);
}

const struct result_value *consul_value_of(const struct result *result)
{
    bool is_there = result->status == STATUS_OK && result->value_count > 0 &&
                    !result->values[0].is_tombstone && !(result->types & ~(1u << TYPE_VALUE));

    return is_there ? &result->values[0] : NULL;
}

struct consul_entry consul_entry_of(const struct result_value *value)
{
    struct consul_entry entry = {.modified = consul_kv_index(value)};
    struct slice meta = value->meta, field;
    unsigned tag;

    while (edge_meta_next(&meta, &tag, &field)) {
        struct reader in = reader_over(field);

        if (tag == META_CREATED && field.size == sizeof(uint64_t)) {
            entry.created = consul_revision_index(read_u64(&in));
        } else if (tag == META_FLAGS) {
            entry.flags = read_u64(&in);
        } else if (tag == META_LOCK && field.size == LOCK_SIZE) {
            entry.lock.deletes = read_u8(&in) != 0;
            read_bytes(&in, &entry.lock.session, sizeof entry.lock.session);
            entry.lock.delay_ms = read_u16(&in);
            entry.lock.index = read_u32(&in);
        }
    }
    /* This covers META_RECREATED, and a key whose ModifyIndex was lowered by a restore. */
    if (entry.created == 0 || entry.created > entry.modified)
        entry.created = entry.modified;
    return entry;
}

/* META_CREATED comes last, where the core expects it. */
struct slice consul_entry_meta(const struct consul_entry *entry, bool sets_lock,
                               uint8_t buffer[CONSUL_META_MAX])
{
    struct writer out = writer_over(buffer, CONSUL_META_MAX);

    if (entry->flags != 0) {
        write_u8(&out, META_FLAGS);
        write_u16(&out, sizeof(uint64_t));
        write_u64(&out, entry->flags);
    }
    if (sets_lock) {
        write_u8(&out, META_LOCK);
        write_u16(&out, LOCK_SIZE);
        write_u8(&out, entry->lock.deletes);
        write_bytes(&out, &entry->lock.session, sizeof entry->lock.session);
        write_u16(&out, entry->lock.delay_ms);
        write_u32(&out, entry->lock.index);
    }
    write_u8(&out, META_CREATED);
    write_u16(&out, sizeof(uint64_t));
    write_u64(&out, entry->is_recreated ? META_RECREATED : 0);
    ensure(!out.is_full);
    return writer_done(&out);
}

struct slice consul_meta_release(struct slice meta, uint8_t buffer[META_SIZE_MAX])
{
    struct slice rest = meta, field;
    unsigned tag;

    ensure(meta.size > 0 && meta.size <= META_SIZE_MAX);
    memcpy(buffer, meta.data, meta.size);
    while (edge_meta_next(&rest, &tag, &field))
        if (tag == META_LOCK && field.size == LOCK_SIZE)
            memset(buffer + (field.data - meta.data), 0, LOCK_SIZE - sizeof(uint32_t));
    return slice_of(buffer, meta.size);
}

/* --- text */

void consul_name_put(struct edge_out *out, struct slice key)
{
    uint8_t buffer[KEY_SIZE_MAX];
    struct slice text = keyname_key(key, buffer);

    if (edge_is_utf8(text)) {
        edge_put_json(out, text);
        return;
    }
    EDGE_PUT(out, "\"");
    edge_put_escaped(out, text);
    EDGE_PUT(out, "\"");
}

void consul_entry_put(struct edge_out *out, struct slice key, const struct consul_entry *entry,
                      struct slice value)
{
    char id[CONSUL_UUID_TEXT];

    EDGE_PUT(out, "{\"LockIndex\":");
    edge_put_number(out, entry->lock.index);
    EDGE_PUT(out, ",\"Key\":");
    consul_name_put(out, key);
    EDGE_PUT(out, ",\"Flags\":");
    edge_put_number(out, entry->flags);
    edge_put_text(out, value.size > 0 ? ",\"Value\":\"" : ",\"Value\":null");
    if (value.size > 0) {
        edge_put_base64_padded(out, value);
        EDGE_PUT(out, "\"");
    }
    if (consul_is_held(&entry->lock)) {
        EDGE_PUT(out, ",\"Session\":");
        edge_put_json(out, slice_text(consul_id_text(&entry->lock.session, id)));
    }
    EDGE_PUT(out, ",\"CreateIndex\":");
    edge_put_number(out, entry->created);
    EDGE_PUT(out, ",\"ModifyIndex\":");
    edge_put_number(out, entry->modified);
    EDGE_PUT(out, "}");
}

static bool entry_is_hyphen(size_t at)
{
    return at == 8 || at == 13 || at == 18 || at == 23;
}

bool consul_id_read(struct slice text, struct consul_id *id)
{
    uint8_t digits[2 * sizeof id->bytes];
    bool is_valid = text.size == CONSUL_UUID_TEXT - 1;
    size_t count = 0;

    for (size_t i = 0; is_valid && i < text.size; i++) {
        uint8_t c = text.data[i];

        is_valid = entry_is_hyphen(i) == (c == '-');
        if (!entry_is_hyphen(i))
            digits[count++] = c >= 'A' && c <= 'F' ? (uint8_t)(c | 0x20) : c;
    }
    if (is_valid && edge_hex_read(slice_of(digits, count), id->bytes))
        return true;
    memset(id, text.size > 0 ? 0xff : 0, sizeof *id);
    return false;
}

char *consul_id_text(const struct consul_id *id, char text[CONSUL_UUID_TEXT])
{
    for (size_t at = 0, digit = 0; at < CONSUL_UUID_TEXT - 1; at++) {
        text[at] = '-';
        if (entry_is_hyphen(at))
            continue;
        text[at] = "0123456789abcdef"[id->bytes[digit / 2] >> (digit % 2 ? 0 : 4) & 15];
        digit++;
    }
    text[CONSUL_UUID_TEXT - 1] = 0;
    return text;
}
