/* host_rocks_stub.c: the value that RocksDB holds for a record whose body is in a volume.
 *
 *   magic 8 | extent | size u32 | the record before its body | size u32 | the record after it |
 * head
 *
 * No object begins with the fifth byte of the magic number, so no record looks like a stub. A stub
 * has no checksum of its own: the record that is put together from it has one, and so has the head.
 */
#include <stdlib.h>

#include "host_rocks_impl.h"

#define MAGIC ((struct slice){(const uint8_t *)"\0\0\0\0\1vol", 8})

struct blob *host_stub_new(struct slice record, struct slice body, struct host_extent extent,
                           struct slice head)
{
    struct slice before = slice_of(record.data, (size_t)(body.data - record.data));
    struct slice after = slice_of(body.data + body.size, record.size - before.size - body.size);
    struct blob *stub =
        blob_new(MAGIC.size + HOST_EXTENT_SIZE + 8 + before.size + after.size + head.size);
    struct writer out;

    if (!stub)
        return NULL;
    out = writer_over(stub->data, stub->size);
    write_slice(&out, MAGIC);
    host_extent_write(&out, extent);
    write_u32(&out, (uint32_t)before.size);
    write_slice(&out, before);
    write_u32(&out, (uint32_t)after.size);
    write_slice(&out, after);
    write_slice(&out, head);
    return stub;
}

struct blob *host_stub_moved(struct slice value, struct host_extent extent)
{
    struct blob *stub = blob_keep(value);
    struct writer out = writer_over(stub->data + MAGIC.size, HOST_EXTENT_SIZE);

    host_extent_write(&out, extent);
    return stub;
}

bool host_stub_decode(struct slice value, struct host_stub *stub)
{
    struct reader in = reader_over(value);

    if (!slice_equal(read_slice(&in, MAGIC.size), MAGIC))
        return false;
    stub->extent = host_extent_read(&in);
    stub->before = read_slice(&in, read_u32(&in));
    stub->after = read_slice(&in, read_u32(&in));
    stub->head = read_slice(&in, reader_left(&in));
    stub->size = (uint32_t)(stub->before.size + stub->extent.size + stub->after.size);
    return !in.is_bad && stub->extent.size <= OBJECT_SIZE_MAX;
}

struct blob *host_stub_load(const char *directory, const struct host_stub *stub)
{
    struct blob *record = blob_new(stub->size);
    uint8_t *body = record ? record->data + stub->before.size : NULL;

    if (!body || host_volume_read(directory, stub->extent, body) == STATUS_IO) {
        blob_drop(&record);
        return NULL;
    }
    memcpy(record->data, stub->before.data, stub->before.size);
    memcpy(body + stub->extent.size, stub->after.data, stub->after.size);
    return record;
}
