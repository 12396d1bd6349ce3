/* wire_stream.c: the body of one message on a link.
 *
 *   | map head | key 1 | value | key 4 | value | ...      keys ascending, zero fields left out
 *
 * The body is a map, because messages on links have many fields, most of which are zero. */
#include "ensure.h"
#include "wire.h"
#include "wire_check.h"
#include "wire_field.h"
#include "wire_table.h"

static void wire_stream_pack(msgpack_packer *packer, const struct message *message)
{
    const struct wire_layout *layout = wire_layout_of(message->kind);
    ensure(layout != NULL);
    ensure((layout->carriers & WIRE_CARRIER_STREAM) != 0);
    const struct wire_field *filled[WIRE_FIELDS_MAX];
    unsigned count = 0;
    ensure(layout->field_count <= WIRE_FIELDS_MAX);
    for (unsigned i = 0; i < layout->field_count; i++)
        if (!wire_field_is_zero(&layout->fields[i], message))
            filled[count++] = &layout->fields[i];
    (void)msgpack_pack_map(packer, count);
    for (unsigned i = 0; i < count; i++) {
        (void)msgpack_pack_uint8(packer, filled[i]->key);
        wire_field_pack(packer, filled[i], message);
    }
}

size_t wire_stream_size(const struct message *message)
{
    size_t size = 0;
    msgpack_packer packer;
    wire_packer_count(&packer, &size);
    wire_stream_pack(&packer, message);
    ensure(size <= FRAME_BODY_MAX);
    return size;
}

enum status wire_stream_encode(struct writer *out, const struct message *message)
{
    struct writer before = *out;
    msgpack_packer packer;
    wire_packer_write(&packer, out);
    wire_stream_pack(&packer, message);
    if (out->is_full) {
        *out = before;
        return STATUS_FULL;
    }
    ensure(out->size - before.size <= FRAME_BODY_MAX);
    return STATUS_OK;
}

struct wire_pour {
    wire_sink *sink;
    void *context;
};

static int wire_packer_pour(void *context, const char *data, size_t size)
{
    const struct wire_pour *pour = context;
    pour->sink(pour->context, slice_of(data, size));
    return 0;
}

void wire_stream_pour(const struct message *message, wire_sink *sink, void *context)
{
    struct wire_pour pour = {sink, context};
    msgpack_packer packer;
    msgpack_packer_init(&packer, &pour, wire_packer_pour);
    wire_stream_pack(&packer, message);
}

static const struct wire_field *wire_stream_field(const struct wire_layout *layout, uint64_t key)
{
    for (unsigned i = 0; i < layout->field_count; i++)
        if (layout->fields[i].key == key)
            return &layout->fields[i];
    return NULL;
}

static void wire_stream_read(struct reader *in, const struct wire_layout *layout,
                             struct message *message)
{
    struct wire_token head, key;
    if (!wire_token_read(in, &head) || head.kind != WIRE_TOKEN_MAP)
        in->is_bad = true;
    uint64_t last = 0; /* keys start at 1 */
    for (uint64_t i = 0; i < head.value && !in->is_bad; i++) {
        if (!wire_token_read(in, &key) || key.kind != WIRE_TOKEN_UNSIGNED || key.value <= last) {
            in->is_bad = true;
            break;
        }
        last = key.value;
        const struct wire_field *field = wire_stream_field(layout, key.value);
        if (field)
            wire_field_unpack(in, field, message);
        else
            in->is_bad = true;
    }
}

enum status wire_stream_decode(unsigned type, struct slice body, struct message *message)
{
    memset(message, 0, sizeof *message);
    const struct wire_layout *layout = wire_layout_of(type);
    if (!layout || !(layout->carriers & WIRE_CARRIER_STREAM) || body.size > FRAME_BODY_MAX)
        return STATUS_BAD;
    struct reader in = reader_over(body);
    wire_stream_read(&in, layout, message);
    if (!reader_is_done(&in)) {
        memset(message, 0, sizeof *message);
        return STATUS_BAD;
    }
    message->kind = (enum message_kind)type;
    return STATUS_OK;
}
