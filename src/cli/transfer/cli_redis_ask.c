/* cli_redis_ask.c: a pipelined connection to a Redis server, with or without TLS. */
#include "cli_redis.h"

#include <poll.h>
#include <stdarg.h>
#include <unistd.h>

#define TRIES 7u        /* after the first: five seconds */
#define READ_SIZE 16384 /* bytes: one TLS record */
#define IDLE_MS 60000   /* without --timeout */
#define POLL_MS 1000    /* limits the wait if TLS needs the socket in the other direction */

CURLcode cli_redis_connect(const struct cli *cli, struct copy_link *server, const char *host_port,
                           bool is_tls)
{
    char url[COPY_ADDRESS_SIZE + sizeof "https://"];

    buffer_init(&server->output, SIZE_MAX / 2);
    server->idle_ms = cli->options[OPTION_TIMEOUT] ? cli->timeout_ms : IDLE_MS;
    server->reader = redisReaderCreate();
    server->curl = curl_easy_init();
    if (!server->reader || !server->curl)
        return CURLE_OUT_OF_MEMORY;
    /* With CURLOPT_CONNECT_ONLY, the scheme only selects TLS. No HTTP is sent. */
    snprintf(url, sizeof url, "http%s://%s", is_tls ? "s" : "", host_port);
    curl_easy_setopt(server->curl, CURLOPT_URL, url);
    curl_easy_setopt(server->curl, CURLOPT_CONNECT_ONLY, 1L);
    curl_easy_setopt(server->curl, CURLOPT_SSL_ENABLE_ALPN, 0L);
    curl_easy_setopt(server->curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(server->curl, CURLOPT_CONNECTTIMEOUT_MS, cli->timeout_ms);
    cli_trust(cli, server->curl);
    return curl_easy_perform(server->curl);
}

void cli_redis_close(struct copy_link *server)
{
    curl_easy_cleanup(server->curl);
    if (server->reader)
        redisReaderFree(server->reader);
    buffer_close(&server->output);
}

void cli_redis_queue_bytes(struct copy_link *server, const void *bytes, size_t size)
{
    if (!server->error && !buffer_append(&server->output, bytes, size))
        server->error = "out of memory";
}

static void link_queue(struct copy_link *server, const char *format, va_list arguments)
{
    char *command = NULL;
    int size = redisvFormatCommand(&command, format, arguments);

    if (size < 0)
        server->error = "out of memory";
    else
        cli_redis_queue_bytes(server, command, (size_t)size);
    redisFreeCommand(command);
}

void cli_redis_queue(struct copy_link *server, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    link_queue(server, format, arguments);
    va_end(arguments);
}

/* Handles the result of a send or receive: waits for the socket, or records the failure. */
static void link_check(struct copy_link *server, CURLcode outcome, short events)
{
    struct pollfd wait = {.events = events};

    if (outcome != CURLE_AGAIN)
        server->silent_since_s = 0;
    else if (server->silent_since_s == 0)
        server->silent_since_s = cli_now_s();
    if (outcome == CURLE_AGAIN &&
        (cli_now_s() - server->silent_since_s) * 1000 >= (double)server->idle_ms)
        server->error = "the server does not respond within the timeout";
    else if (outcome == CURLE_AGAIN &&
             curl_easy_getinfo(server->curl, CURLINFO_ACTIVESOCKET, &wait.fd) == CURLE_OK)
        (void)poll(&wait, 1, server->idle_ms < POLL_MS ? (int)server->idle_ms : POLL_MS);
    else if (outcome != CURLE_OK)
        server->error = curl_easy_strerror(outcome);
}

static void link_send(struct copy_link *server)
{
    struct buffer *output = &server->output;

    for (size_t at = 0, sent; at < output->size && !server->error; at += sent) {
        sent = 0;
        link_check(server,
                   curl_easy_send(server->curl, output->data + at, output->size - at, &sent),
                   POLLOUT);
    }
    buffer_clear(output, SIZE_MAX);
}

/* Returns the next reply, which may be an error reply, or NULL if the connection has failed. */
static redisReply *link_receive(struct copy_link *server)
{
    void *reply = NULL;

    while (!server->error && redisReaderGetReply(server->reader, &reply) == REDIS_OK && !reply) {
        char bytes[READ_SIZE];
        size_t size = 0;
        CURLcode outcome;

        link_send(server);
        if (server->error)
            break;
        outcome = curl_easy_recv(server->curl, bytes, sizeof bytes, &size);
        link_check(server, outcome, POLLIN);
        if (outcome == CURLE_OK && size == 0)
            server->error = "the server closed the connection";
        (void)redisReaderFeed(server->reader, bytes, size); /* a failure stays in the reader */
    }
    if (server->reader->err)
        server->error = server->reader->errstr;
    return reply;
}

redisReply *cli_redis_hear(struct copy_link *server, char why[COPY_WHY_SIZE])
{
    redisReply *reply = link_receive(server);

    if (reply && reply->type != REDIS_REPLY_ERROR)
        return reply;
    if (!why[0])
        snprintf(why, COPY_WHY_SIZE, "%s", reply ? reply->str : server->error);
    freeReplyObject(reply);
    return NULL;
}

redisReply *cli_redis_ask(struct copy_link *server, char why[COPY_WHY_SIZE], const char *format,
                          ...)
{
    va_list arguments;

    if (why[0])
        return NULL;
    va_start(arguments, format);
    link_queue(server, format, arguments);
    va_end(arguments);
    return cli_redis_hear(server, why);
}

bool cli_redis_is_passing(const char *why, unsigned tries)
{
    return tries < TRIES && (strncmp(why, "NOQUORUM", 8) == 0 || strncmp(why, "LOADING", 7) == 0 ||
                             strncmp(why, "OVERLOADED", 10) == 0);
}

void cli_redis_rest(unsigned tries)
{
    if (tries > 0)
        usleep(20000u << tries);
}
