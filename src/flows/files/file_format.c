/* file_format.c: how files are stored. Integers are big-endian.
 *
 *   metadata   attributes, unless the file is chunked | info, with the tag META_DESCRIPTION
 *   info       size u64 | modified_ms u64 | MD5 | parts u16 | flags u8 | [version id] | [removed
 * id] manifest   1 u8 | size u16 | path | size u32 | attributes | n x extent extent     id | size
 * u64 | size of a chunk u32
 *
 * Other APIs show a manifest with a media type of its own, so that it is not taken for content. */
#include <stdio.h>

#include "digest.h"
#include "field.h"
#include "files_impl.h"

#define MANIFEST_FORMAT 1u
#define INFO_SIZE (8u + 8u + FILE_MD5_SIZE + 3u)
#define INFO_CHUNKED 1u
#define INFO_PLAIN 2u
#define INFO_ID 4u
#define INFO_REMOVED 8u
#define INFO_VOID 16u
#define INFO_SIZE_MAX (INFO_SIZE + 2 * FILE_ID_SIZE)
#define TAG_SIZE 3u /* bytes before the text of a tag */
#define PART_PREFIX "p/"
#define PART_DIGITS 5u

/* --- extents and manifests */

void extent_put(uint8_t bytes[EXTENT_SIZE], const struct extent *extent)
{
    struct writer out = writer_over(bytes, EXTENT_SIZE);

    write_bytes(&out, extent->id, FILE_ID_SIZE);
    write_u64(&out, extent->size);
    write_u32(&out, extent->chunk_size);
}

struct extent extent_at(struct slice extents, size_t index)
{
    struct reader in = reader_over(slice_of(extents.data + index * EXTENT_SIZE, EXTENT_SIZE));
    struct extent extent;

    ensure(index < extents.size / EXTENT_SIZE);
    read_bytes(&in, extent.id, FILE_ID_SIZE);
    extent.size = read_u64(&in);
    extent.chunk_size = read_u32(&in);
    return extent;
}

bool extents_have(struct slice extents, const uint8_t id[FILE_ID_SIZE])
{
    for (size_t at = 0; at < extents.size; at += EXTENT_SIZE)
        if (memcmp(extents.data + at, id, FILE_ID_SIZE) == 0)
            return true;
    return false;
}

static struct extent extents_last(const struct buffer *extents)
{
    return extent_at(slice_of(extents->data + extents->size - EXTENT_SIZE, EXTENT_SIZE), 0);
}

struct slice extents_last_key(uint8_t *buffer, const struct buffer *extents)
{
    struct extent last = extents_last(extents);

    return chunk_key(buffer, last.id, (last.size - 1) / last.chunk_size);
}

bool extents_drop_last(struct buffer *extents)
{
    struct extent last = extents_last(extents);

    last.size = (last.size - 1) / last.chunk_size * last.chunk_size;
    extent_put(extents->data + extents->size - EXTENT_SIZE, &last);
    extents->size -= last.size == 0 ? EXTENT_SIZE : 0;
    return last.size == 0;
}

struct slice manifest_encode(struct buffer *out, const struct manifest *manifest)
{
    struct writer to;

    out->size = 0;
    to = buffer_writer(out, 7 + manifest->path.size + manifest->attributes.size +
                                manifest->extents.size);
    write_u8(&to, MANIFEST_FORMAT);
    write_u16(&to, (uint16_t)manifest->path.size);
    write_slice(&to, manifest->path);
    write_u32(&to, (uint32_t)manifest->attributes.size);
    write_slice(&to, manifest->attributes);
    write_slice(&to, manifest->extents);
    ensure(!to.is_full);
    out->size = to.size;
    return buffer_slice(out);
}

bool manifest_decode(struct slice bytes, struct manifest *manifest)
{
    struct reader in = reader_over(bytes);
    bool is_valid = read_u8(&in) == MANIFEST_FORMAT;

    manifest->path = read_slice(&in, read_u16(&in));
    manifest->attributes = read_slice(&in, read_u32(&in));
    manifest->extents = read_slice(&in, reader_left(&in));
    for (size_t i = 0; i < manifest->extents.size / EXTENT_SIZE; i++) {
        struct extent extent = extent_at(manifest->extents, i);

        is_valid &= extent.chunk_size > 0 && extent.size > 0 && extent.size <= 2 * FILE_BYTES_MAX;
    }
    return is_valid && !in.is_bad && manifest->extents.size % EXTENT_SIZE == 0 &&
           manifest->path.size <= KEY_SIZE_MAX;
}

/* --- metadata */

bool file_is_inlined(struct slice attributes)
{
    return attributes.size + TAG_SIZE + INFO_SIZE_MAX <= META_GIVEN_MAX;
}

static void info_write(struct writer *to, const struct file_info *info)
{
    const struct file_version *version = &info->version;

    write_u8(to, META_DESCRIPTION);
    write_u16(to,
              (uint16_t)(INFO_SIZE + (0u + version->has_id + version->has_removed) * FILE_ID_SIZE));
    write_u64(to, info->size);
    write_u64(to, info->modified_ms);
    write_bytes(to, info->md5, FILE_MD5_SIZE);
    write_u16(to, info->parts);
    write_u8(to, (info->is_chunked ? INFO_CHUNKED : 0) | (info->is_plain ? INFO_PLAIN : 0) |
                     (version->has_id ? INFO_ID : 0) | (version->has_removed ? INFO_REMOVED : 0) |
                     (version->is_void ? INFO_VOID : 0));
    write_bytes(to, version->id, version->has_id ? FILE_ID_SIZE : 0);
    write_bytes(to, version->removed, version->has_removed ? FILE_ID_SIZE : 0);
}

struct slice file_meta_encode(struct buffer *out, const struct file_info *info,
                              struct slice attributes)
{
    struct writer to;

    out->size = 0;
    to = buffer_writer(out,
                       2 * TAG_SIZE + INFO_SIZE_MAX + sizeof FILE_MANIFEST_TYPE + attributes.size);
    if (info->is_chunked) {
        write_u8(&to, META_CONTENT_TYPE);
        write_u16(&to, sizeof FILE_MANIFEST_TYPE - 1);
        write_slice(&to, slice_text(FILE_MANIFEST_TYPE));
    } else {
        write_slice(&to, attributes);
    }
    info_write(&to, info);
    ensure(!to.is_full);
    out->size = to.size;
    return buffer_slice(out);
}

static bool info_read(struct slice bytes, struct file_info *info)
{
    struct reader in = reader_over(bytes);
    uint8_t flags;

    info->size = read_u64(&in);
    info->modified_ms = read_u64(&in);
    read_bytes(&in, info->md5, FILE_MD5_SIZE);
    info->parts = read_u16(&in);
    flags = read_u8(&in);
    info->is_chunked = flags & INFO_CHUNKED;
    info->is_plain = flags & INFO_PLAIN;
    info->version = (struct file_version){.has_id = flags & INFO_ID,
                                          .has_removed = flags & INFO_REMOVED,
                                          .is_void = flags & INFO_VOID};
    if (info->version.has_id)
        read_bytes(&in, info->version.id, FILE_ID_SIZE);
    if (info->version.has_removed)
        read_bytes(&in, info->version.removed, FILE_ID_SIZE);
    return !in.is_bad;
}

void file_meta_drop_version(struct slice meta, uint64_t modified_ms, struct writer *out)
{
    for (struct reader in = reader_over(meta); reader_left(&in) > 0 && !in.is_bad;) {
        size_t start = in.at;
        uint8_t tag = read_u8(&in);
        struct slice text = read_slice(&in, read_u16(&in));
        struct file_info info;

        if (tag != META_DESCRIPTION || !info_read(text, &info)) {
            write_bytes(out, meta.data + start, in.at - start);
            continue;
        }
        info.version.has_id = info.version.has_removed = false;
        info.modified_ms = modified_ms ? modified_ms : info.modified_ms;
        info_write(out, &info);
    }
}

struct slice file_attribute(struct slice attributes, enum file_attribute wanted)
{
    for (struct reader in = reader_over(attributes); reader_left(&in) > 0 && !in.is_bad;) {
        uint8_t tag = read_u8(&in);
        struct slice text = read_slice(&in, read_u16(&in));

        if (tag == wanted)
            return text;
    }
    return SLICE_NONE;
}

static bool attribute_is_copied(uint8_t tag, struct slice text)
{
    const uint8_t *colon = tag == META_USER ? memchr(text.data, ':', text.size) : NULL;

    if (tag == META_USER &&
        !(colon && field_is_token(slice_of(text.data, (size_t)(colon - text.data)))))
        return false;
    if ((tag >= META_CONTENT_TYPE && tag <= META_USER) || tag == FILE_TAGS)
        return field_is_value(text);
    /* The lines of these two are checked when they are sent. */
    return tag == FILE_HEADERS || tag == FILE_CHECKSUM ||
           (tag == META_FLAGS && text.size == sizeof(uint64_t));
}

void file_meta_copy(struct slice meta, uint64_t size, uint64_t wall_ms, struct writer *out)
{
    for (struct reader in = reader_over(meta); reader_left(&in) > 0;) {
        size_t start = in.at;
        uint8_t tag = read_u8(&in);
        struct slice text = read_slice(&in, read_u16(&in));
        struct file_info info;

        if (in.is_bad)
            return;
        if (attribute_is_copied(tag, text)) {
            write_bytes(out, meta.data + start, in.at - start);
        } else if (tag == META_DESCRIPTION && info_read(text, &info) && !info.is_chunked &&
                   info.size == size) {
            info.modified_ms = wall_ms;
            info.version = (struct file_version){0};
            info_write(out, &info);
        }
    }
}

/* A value that an earlier release edited may have a stale META_DESCRIPTION with another size. */
struct slice file_info_decode(const struct result_value *value, struct file_info *info)
{
    struct reader in = reader_over(value->meta);
    size_t before = 0;

    info->revision = value->revision;
    info->written_ms = value->modified_ms;
    info->expires_ms = value->expires_ms;
    for (; reader_left(&in) > 0; before = in.at) {
        uint8_t tag = read_u8(&in);
        struct slice text = read_slice(&in, read_u16(&in));

        if (tag != META_DESCRIPTION)
            continue;
        if (info_read(text, info) && (info->is_chunked || info->size == value->size))
            return slice_of(value->meta.data, before);
        break;
    }
    *info = (struct file_info){.revision = value->revision,
                               .written_ms = value->modified_ms,
                               .expires_ms = value->expires_ms,
                               .size = value->size,
                               .modified_ms = value->modified_ms,
                               .is_plain = true};
    bytes_store_u64(info->md5, value->etag);
    return slice_of(value->meta.data, before);
}

enum file_outcome file_decode(const struct result *result, struct file_info *info,
                              struct manifest *content)
{
    uint64_t size = 0;

    if (file_is_absent(result))
        return FILE_MISSING;
    if (result->status == STATUS_TYPE ||
        (result->status == STATUS_OK && result->values[0].type != TYPE_VALUE))
        return FILE_WRONG_TYPE;
    if (result->status != STATUS_OK)
        return FILE_FAILED;
    *content = (struct manifest){.attributes = file_info_decode(&result->values[0], info)};
    if (!info->is_chunked)
        return FILE_OK;
    if (!manifest_decode(result->values[0].body, content))
        return FILE_WRONG_TYPE;
    for (size_t i = 0; i < content->extents.size / EXTENT_SIZE; i++)
        size += extent_at(content->extents, i).size;
    return size == info->size ? FILE_OK : FILE_WRONG_TYPE;
}

bool file_list_extents(struct slice meta, struct slice body, file_extent_visit *visit,
                       void *context)
{
    struct result_value value = {.size = (uint32_t)body.size, .meta = meta};
    struct manifest manifest;
    struct file_info info;

    (void)file_info_decode(&value, &info);
    if (!info.is_chunked || !manifest_decode(body, &manifest) || manifest.extents.size == 0)
        return false;
    for (size_t i = 0; visit && i < manifest.extents.size / EXTENT_SIZE; i++) {
        struct extent extent = extent_at(manifest.extents, i);

        visit(context, manifest.extents.data + i * EXTENT_SIZE,
              (extent.size - 1) / extent.chunk_size + 1);
    }
    return true;
}

/* Clients of S3 take a tag without a dash for the MD5 of the content. */
char *file_etag(const struct file_info *info, char text[FILE_ETAG_SIZE])
{
    field_put_hex(info->md5, FILE_MD5_SIZE, text);
    text[2 * FILE_MD5_SIZE] = 0;
    if (info->parts > 0 || info->is_plain)
        (void)snprintf(text + 2 * FILE_MD5_SIZE, FILE_ETAG_SIZE - 2 * FILE_MD5_SIZE, "-%u",
                       (unsigned)info->parts);
    return text;
}

void file_id_make(uint8_t id[FILE_ID_SIZE], uint64_t wall_ms, struct prng *prng)
{
    bytes_store_u64(id, wall_ms << 16 | (prng_next(prng) & 0xffff));
    bytes_store_u64(id + 8, prng_next(prng));
}

/* --- conditions */

/* Returns whether a list of entity tags, with or without their quotes, names the file. */
static bool condition_lists(struct slice list, const struct file_info *info, bool allows_weak)
{
    char text[FILE_ETAG_SIZE];
    struct slice etag = info ? slice_text(file_etag(info, text)) : SLICE_NONE;

    for (size_t at = 0, end; info && at < list.size; at = end + 1) {
        struct slice tag;
        bool is_weak;

        for (end = at; end < list.size && !strchr(", \t", list.data[end]);)
            end++;
        tag = slice_of(list.data + at, end - at);
        if (slice_equal(tag, slice_text("*")))
            return true;
        is_weak = slice_has_prefix(tag, slice_text("W/"));
        tag = is_weak ? slice_of(tag.data + 2, tag.size - 2) : tag;
        if (tag.size >= 2 && tag.data[0] == '"' && tag.data[tag.size - 1] == '"')
            tag = slice_of(tag.data + 1, tag.size - 2);
        if ((allows_weak || !is_weak) && slice_equal(tag, etag))
            return true;
    }
    return false;
}

enum file_outcome file_condition_check(const struct file_condition *condition,
                                       const struct file_info *info)
{
    uint64_t modified = info ? info->modified_ms / 1000 + 1 : 0;

    if ((condition->revision > 0 && (!info || condition->revision != info->revision)) ||
        (condition->modified_at > 0 && condition->modified_at != modified) ||
        (condition->size > 0 && (!info || condition->size - 1 != info->size)))
        return FILE_PRECONDITION;
    if (condition->match.size > 0
            ? !condition_lists(condition->match, info, false)
            : condition->unmodified_since > 0 && modified > condition->unmodified_since)
        return FILE_PRECONDITION;
    if (condition->none_match.size > 0 ? condition_lists(condition->none_match, info, true)
                                       : info && modified <= condition->modified_since)
        return FILE_NOT_MODIFIED;
    return FILE_OK;
}

/* --- keys */

static void key_put_hex(struct writer *out, const uint8_t *bytes, size_t size)
{
    char *text = (char *)write_room(out, 2 * size);

    ensure(text);
    field_put_hex(bytes, size, text);
}

static bool key_read_id(const uint8_t *digits, uint8_t id[FILE_ID_SIZE])
{
    for (size_t i = 0; i < 2; i++) {
        uint64_t half;

        if (field_hex(slice_of(digits + 16 * i, 16), &half) != 16)
            return false;
        bytes_store_u64(id + 8 * i, half);
    }
    return true;
}

struct slice marker_key(uint8_t *buffer, const uint8_t id[FILE_ID_SIZE])
{
    struct writer out = writer_over(buffer, FILE_KEY_SIZE);

    write_slice(&out, slice_text(FILE_RESERVED));
    key_put_hex(&out, id, FILE_ID_SIZE);
    write_u8(&out, '/');
    return writer_done(&out);
}

struct slice chunk_key(uint8_t *buffer, const uint8_t id[FILE_ID_SIZE], uint64_t index)
{
    struct writer out = writer_over(buffer, FILE_KEY_SIZE);
    uint8_t number[8];

    bytes_store_u64(number, index);
    out.size = marker_key(buffer, id).size;
    key_put_hex(&out, number + 4, 4);
    return writer_done(&out);
}

bool file_key_extent(struct slice key, uint8_t id[FILE_ID_SIZE])
{
    return key.size >= FILE_MARKER_SIZE && slice_has_prefix(key, slice_text(FILE_RESERVED)) &&
           key_read_id(key.data + sizeof FILE_RESERVED - 1, id);
}

bool file_key_is_marker(struct slice key)
{
    uint8_t id[FILE_ID_SIZE];

    return key.size == FILE_MARKER_SIZE && file_key_extent(key, id);
}

bool file_key_is_chunk(struct slice key)
{
    uint8_t id[FILE_ID_SIZE];

    return key.size == FILE_MARKER_SIZE + 8 && file_key_extent(key, id);
}

bool file_key_is_internal(struct slice key)
{
    return file_key_is_setting(key) || file_key_is_marker(key) || file_key_is_chunk(key) ||
           slice_has_prefix(key, slice_text(LOCK_PREFIX));
}

bool file_key_bars_history_limit(struct slice key)
{
    return slice_has_prefix(key, slice_text(FILE_RESERVED)) &&
           (!file_key_is_setting(key) || slice_equal(key, slice_text(FILE_VERSIONING_KEY)));
}

void file_key_rename(uint8_t *key, const uint8_t id[FILE_ID_SIZE])
{
    field_put_hex(id, FILE_ID_SIZE, (char *)key + sizeof FILE_RESERVED - 1);
}

struct slice record_key(uint8_t *buffer, struct slice bucket, enum record_kind kind,
                        const uint8_t id[FILE_ID_SIZE])
{
    struct writer out = writer_over(buffer, FILE_KEY_SIZE);

    write_slice(&out, slice_text(RECORD_PREFIX));
    write_slice(&out, bucket);
    write_u8(&out, '/');
    write_u8(&out, (uint8_t)kind);
    if (id)
        key_put_hex(&out, id, FILE_ID_SIZE);
    return writer_done(&out);
}

struct slice file_record_key(uint8_t key[FILE_KEY_SIZE], bool is_garbage, struct slice bucket,
                             struct slice extents)
{
    return record_key(key, bucket, is_garbage ? RECORD_GARBAGE : RECORD_UPLOAD, extents.data);
}

struct slice file_record_value(struct buffer *out, struct slice path, struct slice extents)
{
    return manifest_encode(out, &(struct manifest){.path = path, .extents = extents});
}

bool record_key_decode(struct slice key, struct slice *bucket, enum record_kind *kind,
                       uint8_t id[FILE_ID_SIZE])
{
    const size_t start = sizeof RECORD_PREFIX - 1, tail = 2 + 2 * FILE_ID_SIZE;
    const uint8_t *digits;

    if (key.size <= start + tail || key.size > start + NS_SIZE_MAX + tail)
        return false;
    digits = key.data + key.size - 2 * FILE_ID_SIZE;
    *bucket = slice_of(key.data + start, key.size - start - tail);
    *kind = (enum record_kind)digits[-1];
    return key_read_id(digits, id);
}

struct slice file_record_bucket(struct slice key)
{
    uint8_t id[FILE_ID_SIZE];
    enum record_kind kind;
    struct slice bucket;

    return slice_has_prefix(key, slice_text(RECORD_PREFIX)) &&
                   record_key_decode(key, &bucket, &kind, id)
               ? bucket
               : SLICE_NONE;
}

static struct slice key_put_version(struct writer *out, struct slice path, const uint8_t *id)
{
    uint8_t hash[FILE_MD5_SIZE];
    MD5_CTX md5;

    (void)MD5_Init(&md5);
    (void)MD5_Update(&md5, path.data, path.size);
    (void)MD5_Final(hash, &md5);
    key_put_hex(out, hash, sizeof hash);
    if (id)
        key_put_hex(out, id, FILE_ID_SIZE);
    return writer_done(out);
}

struct slice fence_key(uint8_t *buffer, const struct file_flow *flow, const uint8_t *id)
{
    struct writer out = writer_over(buffer, FILE_KEY_SIZE);

    write_slice(&out, slice_text("f/"));
    write_slice(&out, flow->bucket);
    write_u8(&out, '/');
    return key_put_version(&out, flow->path, id);
}

struct slice lock_key(uint8_t *buffer, const struct file_flow *flow, const uint8_t id[FILE_ID_SIZE])
{
    struct writer out = writer_over(buffer, FILE_KEY_SIZE);

    write_slice(&out, slice_text(LOCK_PREFIX));
    return key_put_version(&out, flow->path, id);
}

struct slice part_key(uint8_t *buffer, const uint8_t upload[FILE_ID_SIZE], uint16_t number)
{
    struct writer out = writer_over(buffer, FILE_KEY_SIZE);
    char digits[PART_DIGITS + 1];

    write_slice(&out, slice_text(PART_PREFIX));
    key_put_hex(&out, upload, FILE_ID_SIZE);
    write_u8(&out, '/');
    (void)snprintf(digits, sizeof digits, "%05u", (unsigned)number);
    write_bytes(&out, digits, number > 0 ? PART_DIGITS : 0);
    return writer_done(&out);
}

uint16_t part_key_decode(struct slice key)
{
    unsigned number = 0;

    for (size_t i = key.size > PART_DIGITS ? key.size - PART_DIGITS : key.size; i < key.size; i++)
        number = 10 * number + (uint8_t)(key.data[i] - '0');
    return number <= FILE_PARTS_MAX ? (uint16_t)number : 0;
}
