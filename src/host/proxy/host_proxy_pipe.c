/* host_proxy_pipe.c: the buffers of one direction. `out` is
 *
 *   | has left | may leave | not understood yet | room |
 *              at          ready                size
 *
 * Buffers that become free are used again first, so that short requests find theirs in the cache of
 * the processor. */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "host_proxy.h"
#include "net/host_tls.h"
#include "os/host_sys.h"

#define FREE_MAX 64u   /* buffers that are kept for the next ones: 2 MiB */
#define FILL_MIN 4096u /* bytes: for less nothing is read */

#define CHUNK_LINE 6u                /* bytes: "7fe0 CRLF" */
#define CHUNK_LAST "0\r\n\r\n"       /* there is always room for it */
#define CHUNK_MORE (CHUNK_LINE + 2u) /* bytes that a chunk has around it */

/* --- buffers */

struct host_proxy_room *host_proxy_room(struct host_proxy_rooms *rooms,
                                        struct host_proxy_room **room)
{
    if (*room)
        return *room;
    *room = rooms->free;
    if (*room) {
        rooms->free = (*room)->next;
        rooms->count--;
    } else {
        *room = malloc(HOST_PROXY_ROOM);
    }
    if (*room)
        (*room)->at = (*room)->ready = (*room)->size = 0;
    return *room;
}

void host_proxy_room_drop(struct host_proxy_rooms *rooms, struct host_proxy_room **room)
{
    if (!*room)
        return;
    if (rooms->count < FREE_MAX) {
        (*room)->next = rooms->free;
        rooms->free = *room;
        rooms->count++;
    } else {
        free(*room);
    }
    *room = NULL;
}

void host_proxy_rooms_close(struct host_proxy_rooms *rooms)
{
    while (rooms->free) {
        struct host_proxy_room *next = rooms->free->next;

        free(rooms->free);
        rooms->free = next;
    }
    rooms->count = 0;
}

void host_proxy_pipe_close(struct host_proxy_pipe *pipe)
{
    host_proxy_room_drop(pipe->rooms, &pipe->unread);
    host_proxy_room_drop(pipe->rooms, &pipe->out);
    proxy_filter_delete(pipe->filter);
    pipe->filter = NULL;
}

/* --- sockets */

static ssize_t end_read(const struct host_proxy_end *from, void *into, size_t size)
{
    return from->ssl ? host_tls_socket_read(from->ssl, from->fd, into, size)
                     : host_sys_read(from->metrics, from->fd, into, size);
}

static ssize_t end_write(const struct host_proxy_end *to, const void *bytes, size_t size)
{
    return to->ssl ? host_tls_socket_write(to->ssl, to->fd, bytes, size)
                   : host_sys_write(to->metrics, to->fd, bytes, size);
}

/* --- heads */

ssize_t host_proxy_hear(struct host_proxy_pipe *pipe, const struct host_proxy_end *from)
{
    struct host_proxy_room *room = host_proxy_room(pipe->rooms, &pipe->unread);
    ssize_t size;

    errno = ENOMEM;
    if (!room)
        return -1;
    if (room->at > 0) { /* the end of what came with the request before */
        memmove(room->bytes, room->bytes + room->at, room->size - room->at);
        room->size -= room->at;
        room->at = 0;
    }
    errno = EMSGSIZE;
    if (room->size == HOST_PROXY_BYTES)
        return -1;
    size = end_read(from, room->bytes + room->size, HOST_PROXY_BYTES - room->size);
    if (size > 0)
        room->size += (uint32_t)size;
    else if (room->size == 0)
        host_proxy_room_drop(pipe->rooms, &pipe->unread);
    return size;
}

struct slice host_proxy_unread(const struct host_proxy_pipe *pipe)
{
    const struct host_proxy_room *room = pipe->unread;

    return room ? slice_of(room->bytes + room->at, room->size - room->at) : SLICE_NONE;
}

void host_proxy_took(struct host_proxy_pipe *pipe, size_t size)
{
    pipe->unread->at += (uint32_t)size;
    if (pipe->unread->at == pipe->unread->size)
        host_proxy_room_drop(pipe->rooms, &pipe->unread);
}

/* --- bodies */

/* Gives back what came behind the end of the message. */
static bool pipe_return(struct host_proxy_pipe *pipe, const uint8_t *bytes, uint32_t size)
{
    struct host_proxy_room *room = pipe->unread;

    if (room) { /* it was taken from there */
        room->at -= size;
        return true;
    }
    room = host_proxy_room(pipe->rooms, &pipe->unread);
    if (!room)
        return false;
    memcpy(room->bytes, bytes, size);
    room->size = size;
    return true;
}

/* Makes a chunk of what came since the last time. */
static void pipe_cut(struct host_proxy_pipe *pipe)
{
    struct host_proxy_room *out = pipe->out;
    uint8_t *bytes = out->bytes + out->ready;
    uint32_t size = out->size - out->ready;
    char line[CHUNK_LINE + 1];

    if (pipe->visit)
        proxy_cache_take(pipe->visit, bytes, size);
    memmove(bytes + CHUNK_LINE, bytes, size);
    (void)snprintf(line, sizeof line, "%04x\r\n", size & 0xffff);
    memcpy(bytes, line, CHUNK_LINE);
    memcpy(bytes + CHUNK_LINE + size, "\r\n", 2);
    out->ready = out->size = out->size + CHUNK_MORE;
}

/* Looks at what came since the last time. */
static bool pipe_pass(struct host_proxy_pipe *pipe)
{
    struct host_proxy_room *out = pipe->out;
    uint8_t *bytes = out->bytes + out->ready;
    size_t taken, kept;
    uint32_t rest;

    if (pipe->body.is_cut) {
        pipe_cut(pipe);
        return true;
    }
    if (!proxy_body_pass(&pipe->body, bytes, out->size - out->ready, &taken, &kept))
        return false;
    rest = out->size - out->ready - (uint32_t)taken;
    if (rest > 0 && pipe->body.is_done) {
        if (!pipe_return(pipe, bytes + taken, rest))
            return false;
        rest = 0;
    }
    if (rest > 0 && taken != kept)
        memmove(bytes + kept, bytes + taken, rest);
    if (pipe->visit)
        proxy_cache_take(pipe->visit, bytes, kept);
    out->ready += (uint32_t)kept;
    out->size = out->ready + rest;
    return true;
}

/* Room at the end. What has left makes place, and then it cannot be sent again. */
static uint32_t pipe_room(struct host_proxy_pipe *pipe)
{
    struct host_proxy_room *out = host_proxy_room(pipe->rooms, &pipe->out);
    uint32_t kept = pipe->body.is_cut ? CHUNK_MORE + sizeof CHUNK_LAST - 1 : 0;

    if (!out)
        return 0;
    if (out->at > 0 && (!pipe->is_kept || out->size == HOST_PROXY_BYTES) &&
        (out->at == out->size || out->size > HOST_PROXY_BYTES / 2)) {
        memmove(out->bytes, out->bytes + out->at, out->size - out->at);
        out->ready -= out->at;
        out->size -= out->at;
        out->at = 0;
        pipe->is_kept = false;
    }
    return out->size + kept < HOST_PROXY_BYTES ? HOST_PROXY_BYTES - out->size - kept : 0;
}

bool host_proxy_has_room(const struct host_proxy_pipe *pipe)
{
    const struct host_proxy_room *out = pipe->out, *unread = pipe->unread;

    if (pipe->body.is_done)
        return !unread || unread->size - unread->at < HOST_PROXY_BYTES;
    return !unread && (!out || out->size - out->at <= HOST_PROXY_BYTES - FILL_MIN);
}

/* Takes as much of the body from `unread` to `out` as there is room for. */
static bool pipe_carry(struct host_proxy_pipe *pipe)
{
    while (pipe->unread && !pipe->body.is_done) {
        struct host_proxy_room *from = pipe->unread;
        uint32_t size = from->size - from->at, room = pipe_room(pipe);

        if (!pipe->out)
            return false;
        size = size < room ? size : room;
        if (size == 0)
            return true;
        memcpy(pipe->out->bytes + pipe->out->size, from->bytes + from->at, size);
        pipe->out->size += size;
        from->at += size;
        if (!pipe_pass(pipe))
            return false;
        if (from->at == from->size)
            host_proxy_room_drop(pipe->rooms, &pipe->unread);
    }
    return true;
}

ssize_t host_proxy_fill(struct host_proxy_pipe *pipe, const struct host_proxy_end *from)
{
    size_t room = pipe_room(pipe);
    ssize_t size;

    errno = ENOMEM;
    if (room == 0)
        return -1;
    if (pipe->body.framing == PROXY_SIZED && pipe->body.left < room)
        room = (size_t)pipe->body.left; /* what follows is not of this message */
    size = end_read(from, pipe->out->bytes + pipe->out->size, room);
    if (size <= 0)
        return size;
    pipe->out->size += (uint32_t)size;
    errno = EBADMSG;
    return pipe_pass(pipe) ? size : -1;
}

bool host_proxy_end(struct host_proxy_pipe *pipe)
{
    struct host_proxy_room *out;

    if (pipe->body.is_cut) {
        out = host_proxy_room(pipe->rooms, &pipe->out);
        if (!out || out->size + sizeof CHUNK_LAST > HOST_PROXY_BYTES)
            return false;
        memcpy(out->bytes + out->size, CHUNK_LAST, sizeof CHUNK_LAST - 1);
        out->ready = out->size = out->size + (uint32_t)sizeof CHUNK_LAST - 1;
    }
    pipe->body.is_done = true;
    return true;
}

void host_proxy_reset(int fd)
{
    const struct linger none = {.l_onoff = 1, .l_linger = 0};

    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &none, sizeof none);
}

size_t host_proxy_left(const struct host_proxy_pipe *pipe)
{
    return (pipe->out ? pipe->out->ready - pipe->out->at : 0) +
           (pipe->filter ? proxy_filter_output(pipe->filter).size : 0);
}

/* host_proxy_drain for a pipe with a filter, which takes more only when its output has left. */
static enum status pipe_drain_filtered(struct host_proxy_pipe *pipe,
                                       const struct host_proxy_end *to)
{
    for (;;) {
        struct slice output = proxy_filter_output(pipe->filter);
        ssize_t size = output.size > 0 ? end_write(to, output.data, output.size) : 0;
        int64_t growth;
        size_t left;

        if (size < 0)
            return errno == EAGAIN ? STATUS_OK : STATUS_CLOSED;
        proxy_filter_sent(pipe->filter, (size_t)size);
        pipe->sent += (uint64_t)size;
        if ((size_t)size < output.size)
            return STATUS_OK;
        if (!pipe_carry(pipe))
            return STATUS_BAD;
        left = host_proxy_left(pipe);
        if (left == 0)
            return STATUS_OK;
        if (!proxy_filter_take(pipe->filter, pipe->out->bytes + pipe->out->at, left, &growth))
            return STATUS_BAD;
        pipe->sent -= (uint64_t)growth;
        pipe->out->at += (uint32_t)left;
        if (pipe->out->at == pipe->out->size)
            host_proxy_room_drop(pipe->rooms, &pipe->out);
    }
}

enum status host_proxy_drain(struct host_proxy_pipe *pipe, const struct host_proxy_end *to)
{
    if (pipe->filter)
        return pipe_drain_filtered(pipe, to);
    do {
        size_t left;
        ssize_t size;

        if (!pipe_carry(pipe))
            return STATUS_BAD;
        left = host_proxy_left(pipe);
        if (left == 0)
            return STATUS_OK;
        size = end_write(to, pipe->out->bytes + pipe->out->at, left);
        if (size < 0)
            return errno == EAGAIN ? STATUS_OK : STATUS_CLOSED;
        pipe->out->at += (uint32_t)size;
        pipe->sent += (uint64_t)size;
        if ((size_t)size < left)
            return STATUS_OK;
        if (!pipe->is_kept && pipe->out->at == pipe->out->size)
            host_proxy_room_drop(pipe->rooms, &pipe->out);
    } while (pipe->unread && !pipe->body.is_done);
    return STATUS_OK;
}
