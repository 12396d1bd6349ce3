/* proxy_log.c: a line for each request, as web servers write them ("combined"), and behind that the
 * host that was asked for, the instance that answered, and how many seconds it took:
 *
 *   192.0.2.7 - - [21/Nov/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512 "-" "curl/8" "shop"
 * "web-1" 0.012
 *
 * What clients say is escaped: no request can add a line, or a field. */
#include <stdio.h>

#include "date.h"
#include "field.h"
#include "proxy_private.h"

#define TEXT_MAX 1024u /* bytes of a field; more is cut off */

static struct slice log_cut(struct slice text, size_t most)
{
    return slice_of(text.data, text.size < most ? text.size : most);
}

static void log_quote(struct writer *out, struct slice text)
{
    text = log_cut(text, TEXT_MAX);
    write_u8(out, '"');
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        char digits[2];

        if (byte == '"' || byte == '\\')
            write_u8(out, '\\');
        if (byte >= ' ' && byte < 0x7f) {
            write_u8(out, byte);
            continue;
        }
        proxy_put_text(out, "\\x");
        field_put_hex(&byte, 1, digits);
        write_slice(out, slice_of(digits, 2));
    }
    if (text.size == 0)
        write_u8(out, '-');
    write_u8(out, '"');
}

/* "[21/Nov/2026:10:00:00 +0000]" */
static void log_date(struct writer *out, uint64_t wall_ms)
{
    char date[29]; /* "Sat, 21 Nov 2026 10:00:00 GMT" */

    date_http(wall_ms, date);
    date[7] = date[11] = '/';
    date[16] = ':';
    write_u8(out, '[');
    write_slice(out, slice_of(date + 5, 20));
    proxy_put_text(out, " +0000]");
}

void proxy_log_begin(const struct proxy_ask *ask, bool is_http2, uint64_t wall_ms,
                     struct writer *out)
{
    const struct proxy_head *head = ask->head;
    struct slice client = proxy_asker(ask);
    struct address address;
    uint8_t room[TEXT_MAX];
    struct writer line = writer_over(room, sizeof(room));

    write_slice(out, address_parse_host(client, &address) ? client : ask->client);
    proxy_put_text(out, " - - ");
    log_date(out, wall_ms);
    write_u8(out, ' ');
    if (head->target.size > 0) { /* else it could not be read */
        write_slice(&line, log_cut(head->method, 32));
        write_u8(&line, ' ');
        write_slice(&line, log_cut(head->target, TEXT_MAX - 64));
        proxy_put_text(&line, is_http2 ? " HTTP/2.0" : head->is_http10 ? " HTTP/1.0" : " HTTP/1.1");
    }
    log_quote(out, writer_done(&line));
    write_u8(out, '\n'); /* what is known at the end stands here */
    log_quote(out, proxy_value(head, "referer"));
    write_u8(out, ' ');
    log_quote(out, proxy_value(head, "user-agent"));
    write_u8(out, ' ');
    log_quote(out, head->host);
}

void proxy_log_end(struct slice begun, const struct proxy_logged *logged, struct writer *out)
{
    struct slice before = text_split(&begun, '\n');
    char seconds[32];

    write_slice(out, before);
    write_u8(out, ' ');
    proxy_put_number(out, logged->status);
    write_u8(out, ' ');
    proxy_put_number(out, logged->bytes);
    write_u8(out, ' ');
    write_slice(out, begun);
    write_u8(out, ' ');
    log_quote(out, logged->instance);
    (void)snprintf(seconds, sizeof(seconds), " %llu.%03u\n",
                   (unsigned long long)(logged->us / 1000000),
                   (unsigned)(logged->us / 1000 % 1000));
    proxy_put_text(out, seconds);
}
