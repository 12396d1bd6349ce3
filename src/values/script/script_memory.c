/* script_memory.c: the memory of one script. Small blocks are cut from larger ones and kept by size
 * when they are given back; large ones are the system's. All are freed at once, so a script can be
 * dropped wherever it stands. */
#include "script_room.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define UNIT 16u
#define SMALL_MAX (UNIT * SCRIPT_CLASSES) /* bytes */
#define CHUNK_SIZE (32u << 10)            /* bytes that small blocks are cut from */
#define ALLOCATION_WORK 4u                /* units */

/* In front of what the system gave. */
struct script_block {
    struct script_block *next, *previous;
    size_t size; /* bytes behind it */
    size_t unused;
};

/* Returns whether a block is in the region that the script began with. */
static bool memory_began_with(const struct script_memory *memory, const void *block)
{
    return (uintptr_t)block - (uintptr_t)memory->region < SCRIPT_REGION_SIZE + memory->constant_max;
}

static bool memory_is_constant(const struct script_memory *memory, const void *block)
{
    return (uintptr_t)block - (uintptr_t)memory->region - SCRIPT_REGION_SIZE <
           memory->constant_size;
}

static void block_link(struct script_memory *memory, struct script_block *block)
{
    block->previous = NULL;
    block->next = memory->blocks;
    if (block->next)
        block->next->previous = block;
    memory->blocks = block;
    memory->size += block->size;
}

static void block_unlink(struct script_memory *memory, struct script_block *block)
{
    if (block->previous)
        block->previous->next = block->next;
    else
        memory->blocks = block->next;
    if (block->next)
        block->next->previous = block->previous;
    memory->size -= block->size;
}

/* A block of the system, or an old one with another size. */
static void *block_take(struct script *script, void *old, size_t size)
{
    struct script_memory *memory = &script->memory;
    struct script_block *block = old ? (struct script_block *)old - 1 : NULL, *fresh;
    size_t before = block ? block->size : 0;

    if (size > before && size - before > memory->max - memory->size)
        script_stop(script, memory->max, "bytes of memory");
    if (block)
        block_unlink(memory, block);
    fresh = realloc(block, sizeof *fresh + size);
    if (!fresh) {
        if (block)
            block_link(memory, block);
        script_stop(script, memory->max, "bytes of memory");
    }
    fresh->size = size;
    block_link(memory, fresh);
    script_walk(script, size); /* whoever takes much fills it */
    return fresh + 1;
}

static void *fresh_take(struct script_memory *memory, size_t whole)
{
    void *taken = memory->fresh;

    memory->fresh += whole;
    memory->fresh_size -= whole;
    return taken;
}

static inline void *small_take(struct script *script, size_t size)
{
    struct script_memory *memory = &script->memory;
    size_t class = (size - 1) / UNIT, whole = (class + 1) * UNIT;
    void *taken = memory->spare[class];

    if (taken) {
        memcpy(&memory->spare[class], taken, sizeof(void *));
        return taken;
    }
    if (whole > memory->fresh_size) {
        memory->fresh = block_take(script, NULL, CHUNK_SIZE);
        memory->fresh_size = CHUNK_SIZE;
    }
    return fresh_take(memory, whole);
}

static void *large_take(struct script *script, size_t size)
{
    struct script_memory *memory = &script->memory;
    size_t whole = (size + UNIT - 1) / UNIT * UNIT;

    return memory->is_opening && whole <= memory->fresh_size ? fresh_take(memory, whole)
                                                             : block_take(script, NULL, size);
}

/* Returns NULL if the constant area or the script's memory limit has no space for the block. */
static void *constant_take(struct script_memory *memory, size_t size)
{
    size_t whole = (size + 7) / 8 * 8;

    if (whole > memory->constant_max - memory->constant_size || whole > memory->max - memory->size)
        return NULL;
    memory->size += whole;
    memory->constant_size += whole;
    return memory->region + SCRIPT_REGION_SIZE + memory->constant_size - whole;
}

static void memory_give(struct script_memory *memory, void *old, size_t size)
{
    struct script_block *block = (struct script_block *)old - 1;

    if (memory_is_constant(memory, old))
        return; /* it must not be reused for an object that changes */
    if (size <= SMALL_MAX) {
        memcpy(old, &memory->spare[(size - 1) / UNIT], sizeof(void *));
        memory->spare[(size - 1) / UNIT] = old;
        return;
    }
    if (memory_began_with(memory, old))
        return; /* it goes with the region */
    block_unlink(memory, block);
    free(block);
}

/* The general case of script_allocate. Inlining it would slow down the common case. */
[[gnu::noinline]] static void *memory_change(struct script *script, void *old, size_t old_size,
                                             size_t size)
{
    void *fresh;

    if (size == 0) {
        if (old_size > 0)
            memory_give(&script->memory, old, old_size);
        return NULL;
    }
    script_work(script, ALLOCATION_WORK);
    if (old_size == 0 && script->memory.is_constant &&
        (fresh = constant_take(&script->memory, size)))
        return fresh;
    if (old_size > SMALL_MAX && size > SMALL_MAX && !memory_began_with(&script->memory, old))
        return block_take(script, old, size);
    if (old_size > 0 && size <= SMALL_MAX && (old_size - 1) / UNIT == (size - 1) / UNIT &&
        !memory_is_constant(&script->memory, old))
        return old;
    fresh = size > SMALL_MAX ? large_take(script, size) : small_take(script, size);
    if (old_size > 0) {
        memcpy(fresh, old, old_size < size ? old_size : size);
        memory_give(&script->memory, old, old_size);
    }
    return fresh;
}

void *script_allocate(void *owner, void *old, size_t old_size, size_t size)
{
    struct script *script = owner;

    if (old_size == 0 && size == 0)
        return NULL;
    if (old_size > 0 || size > SMALL_MAX || script->memory.is_constant ||
        script->work + ALLOCATION_WORK > script->work_due)
        return memory_change(script, old, old_size, size);
    script->work += ALLOCATION_WORK;
    return small_take(script, size);
}

void script_free_all(struct script_memory *memory)
{
    struct script_block *next;

    for (struct script_block *block = memory->blocks; block; block = next) {
        next = block->next;
        free(block);
    }
    *memory = (struct script_memory){.max = memory->max};
}

static uint8_t *text_reserve(struct script *script, struct script_text *text, size_t size)
{
    size_t capacity = text->capacity ? text->capacity : SMALL_MAX / 2;

    if (size > script->memory.max)
        script_stop(script, script->memory.max, "bytes of memory");
    script_work(script, 1 + size / 64);
    while (capacity - text->size < size)
        capacity *= 2;
    if (capacity > text->capacity)
        text->data = script_allocate(script, text->data, text->capacity, capacity);
    text->capacity = capacity;
    return text->data + text->size;
}

void script_put(struct script *script, struct script_text *text, struct slice bytes)
{
    if (bytes.size > 0)
        memcpy(text_reserve(script, text, bytes.size), bytes.data, bytes.size);
    text->size += bytes.size;
}

void script_put_byte(struct script *script, struct script_text *text, uint8_t byte)
{
    *text_reserve(script, text, 1) = byte;
    text->size++;
}

struct slice script_decimal(int64_t number, uint8_t buffer[static SCRIPT_DECIMAL_SIZE])
{
    uint64_t rest = number < 0 ? -(uint64_t)number : (uint64_t)number;
    size_t at = SCRIPT_DECIMAL_SIZE;

    do
        buffer[--at] = (uint8_t)('0' + rest % 10);
    while ((rest /= 10) > 0);
    if (number < 0)
        buffer[--at] = '-';
    return slice_of(buffer + at, SCRIPT_DECIMAL_SIZE - at);
}

bool script_is_whole(double number, double limit)
{
    return number > -limit && number < limit && number == (double)(int64_t)number &&
           (number != 0 || !signbit(number));
}

void script_put_format(struct script *script, struct script_text *text, const char *format, ...)
{
    char room[400];
    va_list arguments;
    int size;

    script_work(script, 20);
    va_start(arguments, format);
    size = vsnprintf(room, sizeof room, format, arguments);
    va_end(arguments);
    if (size > 0)
        script_put(script, text,
                   slice_of(room, (size_t)size < sizeof room ? (size_t)size : sizeof room - 1));
}
