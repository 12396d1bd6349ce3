/* sql_map.c: runs the map statement over the parts that have the expected digests. Each run takes a
 * bounded number of documents, so that it ends soon and needs little memory. */
#include "rows.h"
#include "sql_private.h"

#define PART_BYTES (6u << 20)    /* a larger part must be read in pages by the entry peer */
#define OUTPUT_BYTES (12u << 20) /* fits in one message */

#define REFUSAL "a peer cannot read the plan of the query"

struct mapping {
    struct sql_map *map;
    struct sql_source source;
    struct sql_table table;
    struct sql_engine *engine;
};

static const struct sql_part_header *columns_header(const struct blob *columns)
{
    return (const void *)columns->data;
}

static bool put_u32(struct buffer *out, size_t number)
{
    uint8_t bytes[8];

    bytes_store_u64(bytes, number);
    return buffer_append(out, bytes + 4, 4);
}

/* Writes all of the output that precedes the rows, and finds the cells of each part. */
static bool mapping_summarize(struct mapping *mapping, const struct sql_part *parts, uint32_t count,
                              struct sql_rows *rows)
{
    struct buffer *out = &mapping->map->output;
    uint32_t counts[SQL_COUNTS] = {0}, seen_size = 4 * mapping->table.count, deferred = 0;
    uint8_t seen[4 * SQL_COLUMNS_MAX] = {0};
    bool is_ok = buffer_append(out, (uint8_t[]){STATUS_OK}, 1);

    for (uint32_t i = 0; i < count; i++) {
        const struct sql_part_header *header;
        size_t skipped;

        rows[i] = (struct sql_rows){0};
        if (parts[i].state != SQL_PART_DONE || !parts[i].columns)
            continue;
        header = columns_header(parts[i].columns);
        for (unsigned c = 0; c < SQL_COUNTS; c++)
            counts[c] += header->counts[c];
        for (uint32_t c = 0; c < seen_size; c++)
            seen[c] |= ((const uint8_t *)(header + 1))[c];
        deferred += header->deferred_size;
        skipped = sizeof(*header) + seen_size + header->deferred_size;
        rows[i].cells =
            slice_of(parts[i].columns->data + skipped, parts[i].columns->size - skipped);
        rows[i].count = header->counts[COUNT_DOCUMENTS];
    }
    for (unsigned c = 0; c < SQL_COUNTS; c++)
        is_ok &= put_u32(out, counts[c]);
    is_ok = is_ok && put_u32(out, 0) && /* for the escapes, which mapping_evaluate sets */
            buffer_append(out, seen, seen_size) && put_u32(out, deferred);
    for (uint32_t i = 0; is_ok && deferred > 0 && i < count; i++) {
        if (parts[i].state == SQL_PART_DONE && parts[i].columns) {
            size_t size = columns_header(parts[i].columns)->deferred_size;

            is_ok = buffer_append(out, rows[i].cells.data - size, size);
        }
    }
    return is_ok && put_u32(out, 0);
}

/* If ORDER BY repeats GROUP BY, SQLite relies on a table to deliver the groups sorted, but does not
 * tell it so. Hashing is therefore used only for statements without any ORDER BY. */
static int map_prepare(struct sql_engine *engine, struct slice map, sqlite3_stmt **statement)
{
    struct sql_text text;
    int code;

    engine->may_hash_groups =
        sql_text_open(&text, map) && !sql_tokens_find(text.first, text.end, "order");
    sql_text_close(&text);
    code = sqlite3_prepare_v2(engine->db, (const char *)map.data, (int)map.size, statement, NULL);
    engine->may_hash_groups = false;
    return code;
}

bool sql_map_evaluate(struct sql_engine *engine, struct slice map, uint32_t width,
                      struct buffer *out, uint32_t *rows)
{
    sqlite3_stmt *statement = NULL;
    int code = map_prepare(engine, map, &statement), count = sqlite3_column_count(statement);
    bool is_ok = true;

    if (code == SQLITE_OK && (count < (int)width || !statement))
        (void)sql_fail(engine->error, STATUS_BAD, "the map has too few columns");
    else if (code == SQLITE_OK)
        for (; is_ok && (code = sqlite3_step(statement)) == SQLITE_ROW; ++*rows)
            for (int i = count - (int)width; is_ok && i < count; i++) {
                struct sql_cell cell = sql_cell_of(sqlite3_column_value(statement, i));

                is_ok = sql_cell_put(out, &cell);
            }
    if (is_ok && code != SQLITE_DONE)
        (void)sql_engine_fail(engine);
    (void)sqlite3_finalize(statement);
    return is_ok;
}

/* Appends the rows of the statement. Returns false if they do not fit. */
static bool mapping_evaluate(struct mapping *mapping)
{
    struct sql_engine *engine = mapping->engine;
    struct buffer *out = &mapping->map->output;
    size_t count_at = out->size - 4;
    uint32_t rows = 0;
    bool is_ok = true;

    if (sql_table_attach(engine, &mapping->table) == SQLITE_OK)
        is_ok = sql_map_evaluate(engine, mapping->source.map, mapping->source.width, out, &rows);
    else
        (void)sql_engine_fail(engine);
    write_u32(&(struct writer){.data = out->data + count_at, .capacity = 4}, rows);
    out->data[4 * (COUNT_MIXED + 1)] = engine->has_mixed_types; /* the last byte of that count */
    out->data[4 * (COUNT_CODES + 1)] = engine->has_mixed_codes;
    out->data[4 * (COUNT_WORDS + 1)] = engine->has_mixed_words;
    out->data[4 * (COUNT_ROUNDED + 1)] = engine->has_rounded;
    write_u32(&(struct writer){.data = out->data + 1 + 4 * SQL_COUNTS, .capacity = 4},
              engine->escapes | engine->latest_escapes);
    return is_ok;
}

/* Maps the parts that are done. While the output is too large, half of them are left for later. */
static void mapping_run(struct mapping *mapping, struct sql_part *parts, uint32_t count)
{
    struct sql_rows *rows = malloc((count + 1) * sizeof(*rows));

    mapping->table.rows = rows;
    mapping->table.rows_count = count;
    while (rows && !(mapping_summarize(mapping, parts, count, rows) && mapping_evaluate(mapping))) {
        uint32_t done = 0, kept = 0;

        mapping->map->output.size = 0;
        for (uint32_t i = 0; i < count; i++)
            done += parts[i].state == SQL_PART_DONE && parts[i].columns;
        if (done == 0 || !mapping->map->parts) {
            (void)sql_fail_rows(mapping->engine->error);
            break;
        }
        for (uint32_t i = 0; i < count; i++)
            if (parts[i].state == SQL_PART_DONE && parts[i].columns && ++kept > done / 2)
                parts[i].state = done == 1 ? SQL_PART_TOO_LARGE : SQL_PART_SKIPPED;
    }
    if (!rows)
        (void)sql_fail_rows(mapping->engine->error);
    free(rows);
}

static void mapping_parts(struct mapping *mapping, const struct store *store,
                          struct sql_extractor *extractor)
{
    struct sql_map *map = mapping->map;
    struct sql_budget budget = {.rows = map->rows_max, .bytes = map->bytes_max};

    for (uint32_t i = 0; i < map->part_count && budget.rows > 0 && budget.bytes > 0; i++) {
        const struct blob *columns = map->parts[i].columns;

        if (!columns)
            continue;
        map->parts[i].state = SQL_PART_DONE;
        budget.rows -= columns_header(columns)->counts[COUNT_DOCUMENTS];
        budget.bytes -= (int64_t)(columns->size - sizeof(struct sql_part_header));
    }
    extractor->bytes_max = PART_BYTES;
    map->output.max = OUTPUT_BYTES;
    sql_read(map, store, extractor, &budget);
    if (extractor->source)
        mapping_run(mapping, map->parts, map->part_count);
}

static void mapping_given(struct mapping *mapping, struct sql_extractor *extractor)
{
    struct reader in = reader_over(mapping->map->given);
    struct sql_part part = {.state = SQL_PART_DONE};
    struct row row;

    extractor->bytes_max = mapping->map->output.max = mapping->map->memory / 4;
    extractor->is_final = mapping->map->is_final;
    extractor->omits_large = mapping->map->omits_large;
    sql_extractor_begin(extractor);
    while (row_read(&in, &row) == STATUS_OK) {
        if (crdt_object_decode(row.object, &extractor->object) != STATUS_OK)
            extractor->status = STATUS_CORRUPT;
        sql_extractor_row(extractor, row.name);
    }
    part.columns = sql_extractor_end(extractor);
    if (extractor->status == STATUS_OK)
        mapping_run(mapping, &part, 1);
    else
        (void)sql_fail(mapping->engine->error, STATUS_TOO_LARGE,
                       "a collection exceeds %u MiB as JSON, or a partition a quarter of the "
                       "setting sql.memory",
                       SQL_VALUE_MAX >> 20);
    blob_drop(&part.columns);
}

void sql_map_run(struct sql_map *map, const struct store *store, struct sql_engine *engine)
{
    struct mapping mapping = {.map = map, .engine = engine};
    struct sql_extractor *extractor = NULL;

    memcpy(mapping.table.name, map->space.ns.data, map->space.ns.size);
    if (map->source.size == 0) {
        extractor = sql_extractor_new(&map->space, NULL, NULL);
    } else if (!sql_source_take(map->source, &mapping.source, &mapping.table)) {
        (void)sql_fail(engine->error, STATUS_BAD, REFUSAL);
    } else {
        engine->wall_ms = mapping.source.wall_ms;
        if (engine->db || sql_engine_open(engine))
            extractor = sql_extractor_new(&map->space, &mapping.source, &mapping.table);
    }
    if (!extractor)
        (void)sql_fail_rows(engine->error);
    else if (map->parts)
        mapping_parts(&mapping, store, extractor);
    else
        mapping_given(&mapping, extractor);
    sql_extractor_delete(extractor);
    sql_table_detach(engine, &mapping.table);
    sql_table_close(&mapping.table);
}

static void map_run(struct work *work, const struct store *store)
{
    struct sql_map *map = (struct sql_map *)work;
    struct sql_error error = {0};
    struct sql_engine engine = {.memory = map->memory, .work = work, .error = &error};

    sql_map_run(map, store, &engine);
    sql_engine_close(&engine);
    if (error.status == STATUS_OK)
        return;
    for (uint32_t i = 0; i < map->part_count; i++)
        map->parts[i].is_read = false; /* its columns must not be cached */
    map->output.size = 0;
    map->output.max = OUTPUT_BYTES > map->output.max ? OUTPUT_BYTES : map->output.max;
    if (buffer_append(&map->output, (uint8_t[]){(uint8_t)error.status}, 1))
        (void)buffer_append(&map->output, error.detail, strlen(error.detail));
}

bool sql_output_is_refusal(struct slice output)
{
    return output.size > 0 && output.data[0] == STATUS_BAD &&
           slice_equal(slice_of(output.data + 1, output.size - 1), slice_text(REFUSAL));
}

static int part_compare(const void *partition, const void *part)
{
    return (int)*(const uint32_t *)partition - (int)((const struct sql_part *)part)->partition;
}

struct sql_part *sql_map_part(const struct sql_map *map, uint32_t partition)
{
    return bsearch(&partition, map->parts, map->part_count, sizeof(*map->parts), part_compare);
}

bool sql_part_differs(const struct sql_part *part)
{
    return part->check == SQL_EXPECT && part->digest != part->expected &&
           part->sync_digest != part->expected;
}

void sql_map_init(struct sql_map *map)
{
    *map = (struct sql_map){
        .work.run = map_run, .rows_max = SQL_ROUND_ROWS, .bytes_max = SQL_ROUND_BYTES};
}
