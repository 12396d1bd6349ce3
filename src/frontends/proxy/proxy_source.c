/* proxy_source.c: the PROXY protocol, by which a proxy tells the next one who the client is. It is
 * expected or not, never guessed. Both versions are read; what follows the addresses in the second
 * is passed over.
 *
 *   PROXY TCP4 192.0.2.1 198.51.100.1 56324 443 CRLF
 *   signature 12 | version and command | family | size u16 | addresses, ports, more
 */
#include <stdio.h>

#include "hash.h"
#include "proxy.h"
#include "text.h"

#define SOURCE_LINE_MAX 107u /* bytes of version 1, with its end */
#define HEAD_SIZE 16u        /* of version 2, before the addresses */

static const uint8_t signature[12] = {'\r', '\n', '\r', '\n', 0,   '\r',
                                      '\n', 'Q',  'U',  'I',  'T', '\n'};

static enum status line_read(struct slice bytes, struct address *from, size_t *size)
{
    const uint8_t *end = memchr(
        bytes.data, '\n', bytes.size < SOURCE_LINE_MAX ? bytes.size : (size_t)SOURCE_LINE_MAX);
    struct slice line, kind, source, port;
    char text[ADDRESS_TEXT_MAX + 8];
    bool is_v6;

    if (!end)
        return bytes.size < SOURCE_LINE_MAX ? STATUS_INCOMPLETE : STATUS_BAD;
    *size = (size_t)(end - bytes.data) + 1;
    if (*size < 15 || end[-1] != '\r')
        return STATUS_BAD;
    line = slice_of(bytes.data + 6, *size - 8);
    kind = text_split(&line, ' ');
    if (slice_equal(kind, slice_text("UNKNOWN")))
        return STATUS_OK;
    is_v6 = slice_equal(kind, slice_text("TCP6"));
    source = text_split(&line, ' ');
    (void)text_split(&line, ' ');
    port = text_split(&line, ' ');
    if ((!is_v6 && !slice_equal(kind, slice_text("TCP4"))) || source.size >= ADDRESS_TEXT_MAX - 8 ||
        port.size > 5 || line.size == 0)
        return STATUS_BAD;
    (void)snprintf(text, sizeof(text), is_v6 ? "[%.*s]:%.*s" : "%.*s:%.*s", (int)source.size,
                   (const char *)source.data, (int)port.size, (const char *)port.data);
    return address_parse(slice_text(text), from) && from->family == (is_v6 ? 6 : 4) ? STATUS_OK
                                                                                    : STATUS_BAD;
}

static enum status head_read(struct slice bytes, struct address *from, size_t *size)
{
    const uint8_t *head = bytes.data, *addresses = head + HEAD_SIZE;
    size_t length, ip_size;

    if (bytes.size < HEAD_SIZE)
        return STATUS_INCOMPLETE;
    length = (size_t)head[14] << 8 | head[15];
    *size = HEAD_SIZE + length;
    if (head[12] != 0x20 && head[12] != 0x21)
        return STATUS_BAD;
    if (bytes.size < *size)
        return STATUS_INCOMPLETE;
    /* 0x20 is LOCAL: the proxy asks for itself. 0x11 and 0x21 are TCP over IPv4 and IPv6. */
    if (head[12] == 0x20 || (head[13] != 0x11 && head[13] != 0x21))
        return STATUS_OK;
    ip_size = head[13] == 0x11 ? 4 : 16;
    if (length < 2 * ip_size + 4)
        return STATUS_BAD;
    from->family = head[13] == 0x11 ? 4 : 6;
    from->port = (uint16_t)(addresses[2 * ip_size] << 8 | addresses[2 * ip_size + 1]);
    memcpy(from->ip, addresses, ip_size);
    return STATUS_OK;
}

enum status proxy_source_read(struct slice bytes, struct address *from, size_t *size)
{
    size_t known = bytes.size < sizeof(signature) ? bytes.size : sizeof(signature);

    *from = (struct address){0};
    if (bytes.size == 0)
        return STATUS_INCOMPLETE;
    if (memcmp(bytes.data, signature, known) == 0)
        return head_read(bytes, from, size);
    known = bytes.size < 6 ? bytes.size : 6;
    return memcmp(bytes.data, "PROXY ", known) == 0 ? line_read(bytes, from, size) : STATUS_BAD;
}

/* The address as text, without its port. */
static struct slice host_text(const struct address *address, char text[ADDRESS_TEXT_MAX])
{
    struct address bare = *address;
    size_t size;

    bare.port = 0;
    size = strlen(address_format(&bare, text)) - 2; /* without ":0" */
    return address->family == 6 ? slice_of(text + 1, size - 2) : slice_of(text, size);
}

void proxy_source_write(unsigned version, const struct address *from, const struct address *to,
                        struct writer *out)
{
    bool is_v6 = from->family == 6;
    size_t size = is_v6 ? 16 : 4;
    char source[ADDRESS_TEXT_MAX], own[ADDRESS_TEXT_MAX], ports[24];
    const struct address unspecified = {.family = from->family, .port = to->port};

    if (from->family != to->family) /* the header has one family, and the client's matters more */
        to = &unspecified;
    if (version == 1 && from->family == 0) {
        write_slice(out, slice_text("PROXY UNKNOWN\r\n"));
        return;
    }
    if (version == 1) {
        write_slice(out, slice_text(is_v6 ? "PROXY TCP6 " : "PROXY TCP4 "));
        write_slice(out, host_text(from, source));
        write_u8(out, ' ');
        write_slice(out, host_text(to, own));
        (void)snprintf(ports, sizeof(ports), " %u %u\r\n", from->port, to->port);
        write_slice(out, slice_text(ports));
        return;
    }
    write_bytes(out, signature, sizeof(signature));
    if (from->family == 0) {
        write_u32(out, 0x20000000); /* LOCAL */
        return;
    }
    write_u8(out, 0x21);
    write_u8(out, is_v6 ? 0x21 : 0x11);
    write_u16(out, (uint16_t)(2 * size + 4));
    write_bytes(out, from->ip, size);
    write_bytes(out, to->ip, size);
    write_u16(out, from->port);
    write_u16(out, to->port);
}
