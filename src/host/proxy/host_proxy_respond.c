/* host_proxy_respond.c: the responses that the proxy sends itself, such as errors and redirects. */
#include "host_proxy.h"

static const char *status_name(unsigned status)
{
    static const struct {
        unsigned status;
        const char *name;
    } rows[] = {{200, "OK"},
                {301, "Moved Permanently"},
                {302, "Found"},
                {303, "See Other"},
                {307, "Temporary Redirect"},
                {308, "Permanent Redirect"},
                {400, "Bad Request"},
                {401, "Unauthorized"},
                {403, "Forbidden"},
                {404, "Not Found"},
                {408, "Request Timeout"},
                {413, "Content Too Large"},
                {429, "Too Many Requests"},
                {431, "Request Header Fields Too Large"},
                {501, "Not Implemented"},
                {502, "Bad Gateway"},
                {503, "Service Unavailable"},
                {504, "Gateway Timeout"},
                {505, "HTTP Version Not Supported"}};

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (rows[i].status == status)
            return rows[i].name;
    return "Error";
}

/* Sends `body`, or `text` and a newline if `text` is not NULL. */
static void respond_send(struct host_proxy_client *client, unsigned status, struct slice lines,
                         const char *text, struct slice body)
{
    struct host_proxy_room *out;
    struct writer writer;
    char start[256];

    host_proxy_cache_leave(client, false);
    client->is_asking = client->is_answered = true;
    client->is_closing |= !client->up.body.is_done;
    client->down.body = (struct proxy_body){.is_done = true};
    metric_add(&client->proxy->host->metrics,
               status >= 502 && status <= 504 ? METRIC_PROXY_FAILED
               : status == 429                ? METRIC_PROXY_LIMITED
               : status >= 400                ? METRIC_PROXY_REFUSED
                                              : METRIC_PROXY_ANSWERED,
               1);
    host_proxy_room_drop(client->down.rooms, &client->down.out);
    out = host_proxy_room(client->down.rooms, &client->down.out);
    if (!out) {
        client->is_closing = true;
        return;
    }
    snprintf(start, sizeof start,
             "HTTP/1.1 %u %s\r\nContent-Type: text/plain; charset=utf-8\r\n"
             "Content-Length: %zu\r\nCache-Control: no-store\r\n"
             "X-Content-Type-Options: nosniff\r\n",
             status, status_name(status), text ? strlen(text) + 1 : body.size);
    writer = writer_over(out->bytes, HOST_PROXY_BYTES);
    write_slice(&writer, slice_text(start));
    write_slice(&writer, lines);
    write_slice(&writer, slice_text(client->is_closing ? "Connection: close\r\n\r\n" : "\r\n"));
    host_proxy_log_head(client, status, writer.size);
    if (!client->is_head)
        write_slice(&writer, text ? slice_text(text) : body);
    if (!client->is_head && text)
        write_u8(&writer, '\n');
    out->ready = out->size = (uint32_t)writer.size;
}

void host_proxy_failure_log(struct host_proxy *proxy, const char *text)
{
    uint64_t second = proxy->host->now / INSTANT_S(1);

    if (proxy->failures.second != second)
        proxy->failures = (struct host_log_site){.second = second};
    if (proxy->failures.count++ < HOST_LOG_RATE)
        host_log(&proxy->host->log, LEVEL_WARN, "proxy: %s", text);
}

void host_proxy_client_tell(struct host_proxy_client *client, unsigned status, const char *text)
{
    if (status == 502) {
        host_proxy_failure_log(client->proxy, text);
        text = "the service did not return a valid response";
    }
    if (client->port > 0) { /* a TCP client would not understand a response */
        client->is_asking = client->is_answered = client->is_closing = true;
        client->up.body.is_done = client->down.body.is_done = true;
        metric_add(&client->proxy->host->metrics, METRIC_PROXY_FAILED, 1);
    } else if (status < 502 || status > 504 || !host_proxy_cache_saves(client)) {
        respond_send(client, status, SLICE_NONE, text, SLICE_NONE);
    }
}

void host_proxy_client_respond(struct host_proxy_client *client,
                               const struct proxy_admission *response)
{
    respond_send(client, response->status, response->lines, response->text, response->body);
}
