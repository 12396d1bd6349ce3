/* wire_datagram.c: many small messages in one packet.
 *
 *   | type u8 | array head | field 1 | field 2 | ... | type u8 | array head | ...
 *
 * The body is an array of all fields, because the keys of a map would be a third of a ping. */
#include "ensure.h"
#include "wire.h"
#include "wire_check.h"
#include "wire_field.h"
#include "wire_table.h"

enum status wire_datagram_append(struct writer *out, const struct message *message)
{
    const struct wire_layout *layout = wire_layout_of(message->kind);
    ensure(layout != NULL);
    ensure((layout->carriers & WIRE_CARRIER_DATAGRAM) != 0);
    struct writer before = *out;
    msgpack_packer packer;
    wire_packer_write(&packer, out);
    write_u8(out, (uint8_t)message->kind);
    (void)msgpack_pack_array(&packer, layout->field_count);
    for (unsigned i = 0; i < layout->field_count && !out->is_full; i++)
        wire_field_pack(&packer, &layout->fields[i], message);
    if (!out->is_full)
        return STATUS_OK;
    *out = before;
    return STATUS_FULL;
}

enum status wire_datagram_next(struct reader *in, struct message *message)
{
    memset(message, 0, sizeof *message);
    if (reader_left(in) == 0)
        return in->is_bad ? STATUS_BAD : STATUS_END;
    uint8_t type = read_u8(in);
    const struct wire_layout *layout = wire_layout_of(type);
    struct wire_token head;
    if (!layout || !(layout->carriers & WIRE_CARRIER_DATAGRAM) || !wire_token_read(in, &head) ||
        head.kind != WIRE_TOKEN_ARRAY || head.value != layout->field_count)
        in->is_bad = true;
    for (unsigned i = 0; !in->is_bad && i < layout->field_count; i++)
        wire_field_unpack(in, &layout->fields[i], message);
    if (in->is_bad) {
        memset(message, 0, sizeof *message);
        return STATUS_BAD;
    }
    message->kind = (enum message_kind)type;
    return STATUS_OK;
}
