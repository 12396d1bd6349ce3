/* node_large.c: a message of more than one frame. Its bytes are cut into chunks while they are
 * made: a value of a megabyte is not put together first, only to be taken apart again. */
#include "node_core_impl.h"

struct large {
    struct node *node;
    struct node_link *link;
    struct frame frame;
    size_t left; /* bytes of the message that have not come yet */
    size_t size; /* of the chunk so far */
    bool is_sent;
    uint8_t plain[FRAME_HEADER_SIZE + FRAME_CHUNK_MAX];
};

static void large_chunk(struct large *large)
{
    size_t size = wire_frame_size(&large->frame);
    struct writer header = writer_over(large->plain, size);

    large->frame.length = (uint32_t)large->size;
    large->frame.flags = (uint8_t)(large->left > 0 ? large->frame.flags | FRAME_MORE
                                                   : large->frame.flags & ~FRAME_MORE);
    wire_frame_write(&header, &large->frame);
    large->is_sent = large->is_sent && node_send_frame(large->node, large->link,
                                                       slice_of(large->plain, size + large->size));
    large->size = 0;
}

static void large_take(void *context, struct slice bytes)
{
    struct large *large = context;
    uint8_t *body = large->plain + wire_frame_size(&large->frame);

    ensure(bytes.size <= large->left);
    while (bytes.size > 0) {
        size_t room = FRAME_CHUNK_MAX - large->size;
        size_t part = bytes.size < room ? bytes.size : room;

        memcpy(body + large->size, bytes.data, part);
        bytes = slice_of(bytes.data + part, bytes.size - part);
        large->size += part;
        large->left -= part;
        if (large->size == FRAME_CHUNK_MAX || large->left == 0)
            large_chunk(large);
    }
}

/* Sends a message under the head that all its frames have in common. False: there is no room. */
bool node_send_large(struct node *node, struct node_link *link, const struct frame *head,
                     const struct message *message)
{
    SCRATCH struct large large;

    large.node = node;
    large.link = link;
    large.frame = *head;
    large.left = wire_stream_size(message);
    large.size = 0;
    large.is_sent = true;
    wire_stream_pour(message, large_take, &large);
    ensure(large.left == 0);
    return large.is_sent;
}
