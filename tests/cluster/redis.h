/* redis.h: a small client of Redis' protocol for the tests at real peers: it sends a command and an
 * ECHO behind it, which tells where the reply ends. */
#ifndef GOSSAMER_TESTS_REDIS_H
#define GOSSAMER_TESTS_REDIS_H

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define REDIS_END "$3\r\nend\r\n" /* what ECHO says behind each reply */

/* Starts a peer that Redis clients can reach, by default with eventual databases; returns the port.
 */
static inline uint16_t redis_start(struct peer *peer, const char *engine)
{
    char listen[48];
    const char *const extras[] = {"--set", listen, "--set", "resp.conflict=none",
                                  "--set", engine, NULL};
    uint16_t port = proc_port();

    snprintf(listen, sizeof listen, "resp.listen=127.0.0.1:%u", port);
    peer_start_with(peer, extras);
    return port;
}

static inline int redis_connect(uint16_t port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    const struct timeval limit = {20, 0};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

static inline void redis_send(int fd, const char *text, size_t size)
{
    assert_int_equal(send(fd, text, size, MSG_NOSIGNAL), size);
}

/* Appends words, separated by spaces, as a command. '~' stands for a space, "" for an empty one. */
static inline size_t redis_spell(char *text, size_t size, const char *words)
{
    size_t count = 1, at;

    for (const char *c = words; *c; c++)
        count += *c == ' ';
    at = (size_t)snprintf(text, size, "*%zu\r\n", count);
    for (size_t length; count > 0; count--, words += length + 1) {
        bool is_empty = strncmp(words, "\"\"", 2) == 0;

        length = strcspn(words, " ");
        at += (size_t)snprintf(text + at, size - at, "$%zu\r\n", is_empty ? 0 : length);
        for (size_t i = 0; i < length && !is_empty; i++)
            text[at++] = words[i] == '~' ? ' ' : words[i];
        at += (size_t)snprintf(text + at, size - at, "\r\n");
    }
    return at;
}

/* Reads until `end` stands at the end of what came; NULL: until the peer closes. */
static inline const char *redis_read(int fd, const char *end)
{
    static char text[1 << 16];
    size_t size = 0;
    ssize_t more;

    while ((more = recv(fd, text + size, sizeof text - 1 - size, 0)) > 0) {
        size += (size_t)more;
        text[size] = 0;
        if (end && size >= strlen(end) && strcmp(text + size - strlen(end), end) == 0) {
            text[size - strlen(end)] = 0;
            return text;
        }
    }
    assert_true(!end && more == 0);
    text[size] = 0;
    return text;
}

static inline const char *redis_ask(int fd, const char *words)
{
    char text[4096];
    size_t size = redis_spell(text, sizeof text, words);

    size += redis_spell(text + size, sizeof text - size, "ECHO end");
    redis_send(fd, text, size);
    return redis_read(fd, REDIS_END);
}

#endif
