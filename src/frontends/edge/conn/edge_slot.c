/* edge_slot.c: the ring of a connection's requests. Results may arrive in any order. The oldest
 * request renders straight into the output, and any other keeps its reply in its slot.
 *
 *        head                         tail
 *     ... [OPEN] [DONE] [OPEN] [READING] ...
 */
#include <stdlib.h>
#include "edge_conn.h"

#define BODY_KEEP_MAX 256u     /* bytes; enough for a typical small request */
#define RING_CAPACITY_FIRST 1u /* most clients wait for each reply */

static bool ring_grow(struct edge_ring *ring)
{
    size_t size = ring->protocol->slot_size;
    struct edge_ring wider = *ring;

    wider.capacity = ring->capacity ? ring->capacity * 2 : RING_CAPACITY_FIRST;
    wider.slots = calloc(wider.capacity, size);
    if (!wider.slots)
        return false;
    for (uint32_t number = ring->head; number != ring->tail; number++)
        memcpy(edge_ring_cell(&wider, number), edge_ring_cell(ring, number), size);
    free(ring->slots);
    *ring = wider;
    return true;
}

struct edge_slot *edge_ring_push(struct edge_ring *ring, uint32_t *number)
{
    struct edge_slot *slot;

    if (edge_ring_count(ring) == ring->capacity && !ring_grow(ring))
        return NULL;
    *number = ring->tail++;
    slot = edge_ring_cell(ring, *number);
    if (slot->text.max == 0) {
        buffer_init(&slot->text, EDGE_HEAD_MAX * 4);
        buffer_init(&slot->body, VALUE_SIZE_MAX);
        buffer_init(&slot->reply, EDGE_REPLY_MAX);
    }
    buffer_clear(&slot->text, EDGE_KEEP_MAX);
    buffer_clear(&slot->body, BODY_KEEP_MAX);
    buffer_clear(&slot->reply, 0);
    if (ring->protocol->release)
        ring->protocol->release(slot);
    memset(slot + 1, 0, ring->protocol->slot_size - sizeof *slot);
    slot->state = SLOT_READING;
    return slot;
}

bool edge_ring_flush(struct edge_ring *ring, struct buffer *output)
{
    while (ring->head != ring->tail) {
        struct edge_slot *slot = edge_ring_cell(ring, ring->head);

        if (!buffer_append(output, slot->reply.data, slot->reply.size))
            return false;
        buffer_clear(&slot->reply, 0);
        if (slot->state != SLOT_DONE)
            return true; /* any bytes that it had are the start of a stream */
        slot->state = SLOT_FREE;
        ring->head++;
    }
    return true;
}

void edge_ring_close(struct edge_ring *ring)
{
    for (uint32_t i = 0; i < ring->capacity; i++) {
        struct edge_slot *slot = edge_ring_cell(ring, i);

        buffer_close(&slot->text);
        buffer_close(&slot->body);
        buffer_close(&slot->reply);
        if (ring->protocol->release)
            ring->protocol->release(slot);
    }
    free(ring->slots);
    *ring = (struct edge_ring){.protocol = ring->protocol};
}
