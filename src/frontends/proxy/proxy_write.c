/* proxy_write.c: a head as the next one shall see it. What is meant for one connection ends here
 * (RFC 9110 section 7.6.1), the length of the body is said by us, and who asked is what we know, or
 * what a proxy says that we were told to believe. */
#include <strings.h>

#include "proxy_private.h"

/* How the body ends, in words. */
static void write_framing(const struct proxy_head *head, struct writer *out)
{
    if (head->is_chunked) {
        proxy_put_text(out, "Transfer-Encoding: chunked\r\n");
    } else if (head->has_length) {
        proxy_put_text(out, "Content-Length: ");
        proxy_put_number(out, head->length);
        proxy_put_text(out, "\r\n");
    }
}

/* --- requests */

/* Whether the client's route sets or removes a header. */
static bool route_sets(const struct proxy_client *client, struct slice name)
{
    return client->headers.size > 0 && proxy_headers_have(client->headers, name);
}

static void write_route_headers(struct slice headers, struct writer *out)
{
    struct slice name, value;

    while (route_pair_next(&headers, &name, &value))
        if (value.size > 0) {
            write_slice(out, name);
            proxy_put_field(out, ": ", value);
        }
}

static void write_forwarded_for(const struct proxy_head *head, const struct proxy_client *client,
                                struct writer *out)
{
    proxy_put_text(out, "X-Forwarded-For: ");
    for (unsigned i = 0; client->is_trusted && i < head->count; i++)
        if (head->fields[i].known == PROXY_FORWARDED_FOR && head->fields[i].value.size > 0) {
            write_slice(out, head->fields[i].value);
            proxy_put_text(out, ", ");
        }
    proxy_put_field(out, "", client->address);
}

static void write_forwarded(const struct proxy_head *head, const struct proxy_client *client,
                            struct writer *out)
{
    if (!route_sets(client, slice_text("x-forwarded-for")))
        write_forwarded_for(head, client, out);
    if ((!client->is_trusted || !proxy_value(head, "x-forwarded-proto").data) &&
        !route_sets(client, slice_text("x-forwarded-proto")))
        proxy_put_text(out, client->is_tls ? "X-Forwarded-Proto: https\r\n"
                                           : "X-Forwarded-Proto: http\r\n");
    if ((!client->is_trusted || !proxy_value(head, "x-forwarded-host").data) &&
        !route_sets(client, slice_text("x-forwarded-host")))
        proxy_put_field(out, "X-Forwarded-Host: ", head->authority);
}

static bool request_passes(const struct proxy_head *head, const struct proxy_field *field,
                           bool is_trusted)
{
    switch (field->known) {
    case PROXY_OTHER:
    case PROXY_COOKIE:
    case PROXY_VIA:
        return !proxy_is_hop_by_hop(head, field->name);
    case PROXY_FORWARDED:
        return is_trusted;
    case PROXY_EXPECT:
        return !head->is_http10; /* it could not be told to go on */
    case PROXY_HOP:
    case PROXY_CONNECTION:
    case PROXY_FORWARDED_FOR:
    case PROXY_HOST:
    case PROXY_LENGTH:
    case PROXY_CODING:
    case PROXY_UPGRADE:
    case PROXY_TE:
        return false;
    }
    return false;
}

/* HTTP/2 in clear is no protocol to go on in: requests in it would pass without being looked at. */
static bool is_http2(struct slice upgrade)
{
    for (size_t i = 0; i + 3 <= upgrade.size; i++)
        if (strncasecmp((const char *)upgrade.data + i, "h2c", 3) == 0)
            return true;
    return false;
}

/* What both sides of the next connection have to agree on. */
static void write_wishes(const struct proxy_head *head, struct writer *out)
{
    struct slice upgrade = proxy_value(head, "upgrade");

    if (head->is_upgrade && upgrade.size > 0 && !is_http2(upgrade)) {
        proxy_put_field(out, "Upgrade: ", upgrade);
        proxy_put_text(out, "Connection: upgrade\r\n");
    } else if (text_is_word(proxy_value(head, "te"), "trailers")) {
        proxy_put_text(out, "TE: trailers\r\nConnection: TE\r\n");
    }
}

void proxy_request_write(const struct proxy_head *head, const struct proxy_client *client,
                         struct writer *out)
{
    write_slice(out, head->method);
    write_u8(out, ' ');
    write_slice(out, head->target);
    proxy_put_text(out, " HTTP/1.1\r\n");
    if (!route_sets(client, slice_text("host")))
        proxy_put_field(out, "Host: ", head->authority);
    if (client->headers.size > 0)
        write_route_headers(client->headers, out);
    for (unsigned i = 0; i < head->count; i++)
        if (request_passes(head, &head->fields[i], client->is_trusted) &&
            !route_sets(client, head->fields[i].name))
            proxy_put_field(out, "", head->fields[i].line);
    write_framing(head, out);
    write_forwarded(head, client, out);
    write_wishes(head, out);
    write_slice(out, client->lines);
    proxy_put_text(out,
                   route_sets(client, slice_text("via")) ? "\r\n" : "Via: 1.1 gossamer\r\n\r\n");
}

/* --- answers */

static bool answer_passes(const struct proxy_head *head, const struct proxy_field *field)
{
    switch (field->known) {
    case PROXY_HOP:
    case PROXY_CONNECTION:
    case PROXY_LENGTH:
    case PROXY_CODING:
    case PROXY_TE:
        return false;
    case PROXY_UPGRADE:
        return head->status == 101 || head->status == 426;
    case PROXY_OTHER:
    case PROXY_FORWARDED:
    case PROXY_FORWARDED_FOR:
    case PROXY_HOST:
    case PROXY_EXPECT:
    case PROXY_COOKIE:
    case PROXY_VIA:
        return !proxy_is_hop_by_hop(head, field->name);
    }
    return false;
}

void proxy_answer_write(const struct proxy_head *head, const struct proxy_told *told,
                        struct writer *out)
{
    proxy_put_text(out, "HTTP/1.1 ");
    proxy_put_number(out, head->status);
    proxy_put_field(out, " ", head->reason);
    for (unsigned i = 0; i < head->count; i++)
        if (answer_passes(head, &head->fields[i]))
            proxy_put_field(out, "", head->fields[i].line);
    if (!head->is_chunked || !told->is_http10)
        write_framing(head, out);
    if (head->status == 101)
        proxy_put_text(out, "Connection: upgrade\r\n");
    else if (told->is_closing && head->status >= 200)
        proxy_put_text(out, "Connection: close\r\n");
    if (told->served_by.size > 0 && head->status >= 200)
        proxy_put_field(out, "X-Served-By: ", told->served_by);
    if (head->status >= 200)
        write_slice(out, told->lines);
    if (told->cookie.size > 0 && head->status >= 200) {
        proxy_put_text(out, "Set-Cookie: " PROXY_COOKIE_NAME "=");
        write_slice(out, told->cookie);
        proxy_put_text(out, "; Path=");
        write_slice(out, told->cookie_path);
        proxy_put_text(out, told->is_tls ? "; Secure" : "");
        proxy_put_text(out, "; HttpOnly; SameSite=Lax\r\n");
    }
    proxy_put_text(out, "\r\n");
}
