/* host_grpc.c: two messages of protobuf, each behind a byte that says whether it is compressed and
 * four that say how long it is.
 *
 *   HealthCheckRequest  { string service = 1; }    00 len32 0a size text
 *   HealthCheckResponse { ServingStatus status = 1; }    00 len32 08 status
 */
#include "host_grpc.h"

#include <stdio.h>

#define SERVICE_TAG 0x0a /* field 1, bytes */
#define STATUS_TAG 0x08  /* field 1, a number */
#define SERVING 1u

enum wire { WIRE_NUMBER, WIRE_8, WIRE_BYTES, WIRE_4 = 5 };

/* Seven bits a byte, the lowest first. */
static void grpc_write_number(struct writer *out, uint64_t number)
{
    for (; number >= 0x80; number >>= 7)
        write_u8(out, (uint8_t)(number | 0x80));
    write_u8(out, (uint8_t)number);
}

static uint64_t grpc_read_number(struct reader *in)
{
    uint64_t number = 0;

    for (unsigned shift = 0; shift < 64; shift += 7) {
        uint8_t byte = read_u8(in);

        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return number;
    }
    in->is_bad = true;
    return 0;
}

void host_grpc_ask(struct slice service, struct writer *out)
{
    struct writer size = writer_local(8);

    grpc_write_number(&size, service.size);
    write_u8(out, 0);
    write_u32(out, service.size > 0 ? (uint32_t)(1 + size.size + service.size) : 0);
    if (service.size == 0)
        return;
    write_u8(out, SERVICE_TAG);
    write_slice(out, writer_done(&size));
    write_slice(out, service);
}

/* The status in a reply; what it does not say is 0. False: it is no such message. */
static bool grpc_read_status(struct slice reply, uint64_t *status)
{
    struct reader in = reader_over(reply);
    uint8_t is_compressed = read_u8(&in);
    uint32_t size = read_u32(&in);

    in = reader_over(read_slice(&in, size));
    *status = 0;
    if (is_compressed || reply.size < 5 + (size_t)size)
        return false;
    while (reader_left(&in) > 0) {
        uint64_t tag = grpc_read_number(&in), number = 0;

        switch ((enum wire)(tag & 7)) {
        case WIRE_NUMBER:
            number = grpc_read_number(&in);
            *status = tag == STATUS_TAG ? number : *status;
            break;
        case WIRE_8:
            (void)read_u64(&in);
            break;
        case WIRE_BYTES:
            number = grpc_read_number(&in);
            (void)read_slice(&in, (size_t)number);
            break;
        case WIRE_4:
            (void)read_u32(&in);
            break;
        default:
            return false;
        }
    }
    return !in.is_bad;
}

enum health host_grpc_judge(const struct host_grpc_answer *answer, char *text, size_t size)
{
    static const char *const names[] = {"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"};
    uint64_t status;

    if (answer->status < 0)
        snprintf(text, size, "not a gRPC response: %.*s", (int)answer->message.size,
                 (const char *)answer->message.data);
    else if (answer->status > 0)
        snprintf(text, size, "grpc-status %d%s%.*s", answer->status,
                 answer->message.size > 0 ? ": " : "", (int)answer->message.size,
                 (const char *)answer->message.data);
    else if (!grpc_read_status(answer->reply, &status))
        snprintf(text, size, "not a grpc.health.v1.Health response");
    else
        snprintf(text, size, "%s", status < sizeof names / sizeof names[0] ? names[status] : "?");
    return answer->status == 0 && strcmp(text, names[SERVING]) == 0 ? HEALTH_PASSING
                                                                    : HEALTH_CRITICAL;
}
