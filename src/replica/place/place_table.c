/* place_table.c: the table partition -> owners and the cache that shares it.
 *
 * A table is a pure function of its input, so it is named by a hash of the input. A row is made
 * when it is first asked for and never changes: all of them at once are milliseconds in which
 * nobody is served, at every peer in the same moment. Nodes of one process (the simulator has many)
 * and the two sets of one node meet at the same table; a change that is taken back finds the old
 * one. Rows hold u16 indices into the table's own peer list: at 2^14 partitions and 3 owners 96
 * KiB.
 *
 * A cluster changes by one peer at a time, so a new table is mostly an old one: a peer that goes
 * leaves rows alone that it is not in, one that comes those in which it would be picked at no rank
 * (place_spread_keeps). Only the other rows are drawn anew, some 3/n of them. For that a new table
 * begins with a copy of the old one's rows. */
#include "place_private.h"

#include <stdlib.h>

#include "bytes.h"
#include "ensure.h"
#include "hash.h"
#include "list.h"

enum row_state {
    ROW_NONE,
    ROW_NEAR, /* as in a table of one peer more or less, with that one's indices */
    ROW_MADE
};

struct place_table {
    struct list in_tables; /* all tables of the cache, the one dropped last at the end */
    struct hash16 name;    /* hash of the input */
    uint32_t references;   /* 0: kept in case it is wanted again */
    uint32_t count;        /* peers */
    uint32_t first;        /* partition of the first row */
    uint32_t row_count;    /* partitions */
    uint32_t group_size;   /* of partitions with the same scores */
    unsigned width;        /* owners per row: min(replicas, count) */
    uint8_t seed[HASH_SEED_SIZE];
    struct place_peer *peers;   /* by index, ascending by id8 */
    uint64_t *marks;            /* by index: hash of all that rows depend on of a peer, and seed */
    struct place_spread spread; /* to make rows with */
    uint16_t *rows;             /* row_count x width */
    uint8_t *states;            /* enum row_state, by row */
    uint16_t odd;               /* of rows that are NEAR: the index of the peer more or less, */
    bool is_more;               /* in this table or (false) in the other */
};

struct place_cache {
    struct list tables;
    uint32_t tables_max; /* tables without reference that are kept */
    uint32_t unused;     /* such tables now */
};

struct place_cache *place_cache_new(uint32_t tables_max)
{
    struct place_cache *cache = calloc(1, sizeof *cache);

    if (!cache)
        return NULL;
    list_init(&cache->tables);
    cache->tables_max = tables_max;
    return cache;
}

static void place_table_delete(struct place_table *table)
{
    if (!table)
        return;
    place_spread_close(&table->spread);
    free(table->peers);
    free(table->marks);
    free(table->rows);
    free(table->states);
    free(table);
}

void place_cache_delete(struct place_cache *cache)
{
    if (!cache)
        return;
    list_drain (struct place_table, table, &cache->tables, in_tables) {
        ensure(table->references == 0);
        place_table_delete(table);
    }
    free(cache);
}

/* A chain of hashes over everything a table depends on. */
static struct hash16 place_table_name(const struct place_input *input)
{
    uint8_t block[16 + NODE_ID_SIZE + 2 + 2 * (NAME_SIZE_MAX + 1)];
    struct writer writer = writer_over(block, sizeof block);
    struct hash16 name;

    write_u32(&writer, input->first);
    write_u32(&writer, input->row_count);
    write_u32(&writer, input->group_size);
    write_u8(&writer, input->replicas);
    write_u32(&writer, input->count);
    name = hash_sip128(input->seed, block, writer.size);
    pointer_each (const struct place_record, record, input->records, input->count) {
        writer = writer_over(block, sizeof block);
        write_bytes(&writer, name.bytes, sizeof name.bytes);
        write_bytes(&writer, record->id.bytes, NODE_ID_SIZE);
        write_u16(&writer, record->weight);
        write_label(&writer, &record->host);
        write_label(&writer, &record->zone);
        ensure(!writer.is_full);
        name = hash_sip128(input->seed, block, writer.size);
    }
    return name;
}

/* Labels become numbers: the index of the first peer that carries the label. */
static void place_table_peers(const struct place_input *input, struct place_peer *peers)
{
    for (uint32_t i = 0; i < input->count; i++) {
        const struct place_record *record = input->records[i];
        struct place_peer *peer = &peers[i];

        *peer = (struct place_peer){.id8 = id_prefix(&record->id), .weight = record->weight};
        while (!label_equal(&input->records[peer->host]->host, &record->host))
            peer->host++;
        while (!label_equal(&input->records[peer->zone]->zone, &record->zone))
            peer->zone++;
    }
}

/* --- the rows */

static void place_row_draw(struct place_table *table, uint32_t row, uint32_t peer)
{
    uint32_t partition = (table->first + row) & ~(table->group_size - 1);

    table->spread.draws[peer] = place_draw(table->seed, table->peers[peer].id8, partition);
}

/* Turns a row of the near table into one of this, if it holds here. */
static bool place_row_keeps(struct place_table *table, uint32_t row, uint16_t *owners)
{
    uint16_t odd = table->odd;

    for (unsigned i = 0; i < table->width; i++) {
        if (!table->is_more && owners[i] == odd)
            return false;
        if (!table->is_more) {
            owners[i] = (uint16_t)(owners[i] - (owners[i] > odd));
            continue;
        }
        owners[i] = (uint16_t)(owners[i] + (owners[i] >= odd));
        place_row_draw(table, row, owners[i]);
    }
    if (!table->is_more)
        return true;
    place_row_draw(table, row, odd);
    return place_spread_keeps(&table->spread, owners, table->width, odd);
}

static void place_row_make(struct place_table *table, uint32_t row, uint16_t *owners)
{
    bool is_near = table->states[row] == ROW_NEAR;

    table->states[row] = ROW_MADE;
    if (is_near && place_row_keeps(table, row, owners))
        return;
    for (uint32_t i = 0; i < table->count; i++)
        place_row_draw(table, row, i);
    place_spread_pick(&table->spread, table->width, owners);
}

static uint64_t place_table_mark(const struct place_input *input, const struct place_record *record)
{
    uint8_t block[NODE_ID_SIZE + 2 + 2 * (NAME_SIZE_MAX + 1)];
    struct writer writer = writer_over(block, sizeof block);

    write_bytes(&writer, record->id.bytes, NODE_ID_SIZE);
    write_u16(&writer, record->weight);
    write_label(&writer, &record->host);
    write_label(&writer, &record->zone);
    ensure(!writer.is_full);
    return hash_sip64(input->seed, block, writer.size);
}

/* Tells whether two tables differ by one peer, and which index it has where it is. */
static bool place_table_is_near(const struct place_table *a, const struct place_table *b,
                                uint16_t *odd)
{
    const struct place_table *more = a->count > b->count ? a : b, *less = more == a ? b : a;
    uint32_t at = 0;

    if (more->count != less->count + 1 || a->width != b->width || a->first != b->first ||
        a->row_count != b->row_count || a->group_size != b->group_size)
        return false;
    while (at < less->count && more->marks[at] == less->marks[at])
        at++;
    *odd = (uint16_t)at;
    return memcmp(more->marks + at + 1, less->marks + at,
                  (less->count - at) * sizeof *less->marks) == 0;
}

/* Begins with the rows of a table that differs by one peer, if there is one. */
static void place_table_begin(const struct place_cache *cache, struct place_table *table)
{
    list_each (const struct place_table, near, &cache->tables, in_tables) {
        if (!place_table_is_near(table, near, &table->odd))
            continue;
        table->is_more = table->count > near->count;
        memcpy(table->rows, near->rows,
               (size_t)table->row_count * table->width * sizeof *table->rows);
        for (uint32_t row = 0; row < table->row_count; row++)
            table->states[row] = near->states[row] == ROW_MADE ? ROW_NEAR : ROW_NONE;
        return;
    }
}

static struct place_table *place_table_new(const struct place_cache *cache,
                                           const struct place_input *input)
{
    struct place_table *table = calloc(1, sizeof *table);

    if (!table)
        return NULL;
    table->count = input->count;
    table->first = input->first;
    table->row_count = input->row_count;
    table->group_size = input->group_size;
    table->width = input->replicas < input->count ? input->replicas : input->count;
    memcpy(table->seed, input->seed, sizeof table->seed);
    table->peers = calloc(input->count + 1u, sizeof *table->peers);
    table->marks = calloc(input->count + 1u, sizeof *table->marks);
    table->rows = calloc((size_t)table->row_count * table->width + 1u, sizeof *table->rows);
    table->states = calloc(table->row_count, sizeof *table->states);
    if (!table->peers || !table->marks || !table->rows || !table->states ||
        place_spread_init(&table->spread, table->peers, input->count) != STATUS_OK) {
        place_table_delete(table);
        return NULL;
    }
    place_table_peers(input, table->peers);
    for (uint32_t i = 0; i < input->count; i++)
        table->marks[i] = place_table_mark(input, input->records[i]);
    place_table_begin(cache, table);
    return table;
}

static struct place_table *place_cache_find(struct place_cache *cache, const struct hash16 *name)
{
    list_each (struct place_table, table, &cache->tables, in_tables)
        if (memcmp(table->name.bytes, name->bytes, sizeof name->bytes) == 0)
            return table;
    return NULL;
}

struct place_table *place_cache_take(struct place_cache *cache, const struct place_input *input)
{
    struct hash16 name = place_table_name(input);
    struct place_table *table = place_cache_find(cache, &name);

    ensure(input->count <= UINT16_MAX);
    if (table) {
        if (table->references++ == 0)
            cache->unused--;
        return table;
    }
    table = place_table_new(cache, input);
    if (!table)
        return NULL;
    table->name = name;
    table->references = 1;
    list_push_back(&cache->tables, &table->in_tables);
    return table;
}

/* The table that has been unused for the longest time makes room. */
static void place_cache_trim(struct place_cache *cache)
{
    list_each_safe (struct place_table, table, &cache->tables, in_tables) {
        if (cache->unused <= cache->tables_max)
            return;
        if (table->references > 0)
            continue;
        list_remove(&table->in_tables);
        place_table_delete(table);
        cache->unused--;
    }
}

void place_cache_drop(struct place_cache *cache, struct place_table *table)
{
    if (!table)
        return;
    ensure(table->references > 0);
    if (--table->references > 0)
        return;
    list_remove(&table->in_tables);
    list_push_back(&cache->tables, &table->in_tables);
    cache->unused++;
    place_cache_trim(cache);
}

bool place_table_covers(const struct place_table *table, uint32_t partition)
{
    return partition - table->first < table->row_count;
}

const uint16_t *place_table_row(struct place_table *table, uint32_t partition, unsigned *width)
{
    uint32_t row = partition - table->first;
    uint16_t *owners = &table->rows[(size_t)row * table->width];

    ensure(row < table->row_count);
    *width = table->width;
    if (table->states[row] != ROW_MADE)
        place_row_make(table, row, owners);
    return owners;
}

unsigned place_table_next(struct place_table *table, uint32_t partition,
                          uint64_t next[FALLBACKS_MAX])
{
    uint16_t ranks[REPLICAS_MAX + FALLBACKS_MAX];
    unsigned wanted = table->width + FALLBACKS_MAX;

    wanted = wanted < table->count ? wanted : table->count;
    for (uint32_t i = 0; i < table->count; i++)
        place_row_draw(table, partition - table->first, i);
    place_spread_pick(&table->spread, wanted, ranks);
    for (unsigned i = table->width; i < wanted; i++)
        next[i - table->width] = place_table_id(table, ranks[i]);
    return wanted - table->width;
}

bool place_table_has(struct place_table *table, uint32_t partition, uint64_t id8)
{
    unsigned width;
    const uint16_t *row = place_table_row(table, partition, &width);

    for (unsigned i = 0; i < width; i++)
        if (table->peers[row[i]].id8 == id8)
            return true;
    return false;
}

uint64_t place_table_id(const struct place_table *table, uint16_t index)
{
    ensure(index < table->count);
    return table->peers[index].id8;
}
