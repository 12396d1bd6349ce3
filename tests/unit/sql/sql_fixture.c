/* sql_fixture.c: see sql_fixture.h. */
#include "sql_fixture.h"

#include <stdlib.h>
#include <string.h>

#include "ensure.h"

#define PARTITION_BITS 4u
#define PARTITIONS (1u << PARTITION_BITS)

void sql_fixture_open(struct sql_fixture *fixture)
{
    *fixture = (struct sql_fixture){.memory = store_memory_new(1u << 30),
                                    .space.cut.bits = PARTITION_BITS,
                                    .stamp = crdt_stamp_of(SQL_FIXTURE_NOW - 1000),
                                    .wall_ms = SQL_FIXTURE_NOW,
                                    .sql_memory = 512u << 20,
                                    .rows_max = SQL_ROUND_ROWS,
                                    .scope = ""};
    fixture->store = store_memory_ports(fixture->memory);
}

void sql_fixture_close(struct sql_fixture *fixture)
{
    store_memory_delete(fixture->memory);
}

void sql_fixture_row(struct sql_fixture *fixture, const char *ns, struct slice name,
                     const struct crdt_value *value)
{
    static struct crdt_object object;
    struct hash16 hash = hash_key(fixture->space.seed, slice_text(ns), name);
    uint8_t key[STORE_KEY_SIZE_MAX];
    struct store_row rows[2] = {{.family = STORE_OBJ}, {.family = STORE_IDX}};
    struct blob *record;
    struct writer out;

    crdt_object_clear(&object);
    ensure(crdt_object_write(&object, NULL, 1, fixture->stamp += 2, value) == STATUS_OK);
    if (fixture->sibling)
        ensure(crdt_object_write(&object, &(struct crdt_context){0}, 2, fixture->stamp += 2,
                                 fixture->sibling) == STATUS_OK);
    record = store_record_new(crdt_object_size(&object), &out);
    ensure(crdt_object_encode(&object, &out) == STATUS_OK);
    rows[0].key = store_key_obj(prefix_of(&fixture->space.cut, hash_key_prefix(&hash), 0),
                                slice_text(ns), name, key);
    store_record_seal(STORE_OBJ, rows[0].key, record);
    rows[0].value = blob_slice(record);
    rows[1].key = store_key_listed(rows[0].key);
    ensure(fixture->store.apply(fixture->store.context, rows, rows[1].key.size ? 2 : 1) ==
           STATUS_OK);
    blob_drop(&record);
}

void sql_fixture_put(struct sql_fixture *fixture, const char *ns, const char *key,
                     const char *value)
{
    sql_fixture_row(fixture, ns, slice_text(key),
                    &(struct crdt_value){.kind = CRDT_VALUE, .body = slice_text(value)});
}

/* Pretends that memory is short, so that even a few rows are combined. */
static bool fixture_has_enough(const struct sql_fixture *fixture, struct sql_query *query)
{
    size_t bytes_max = query->bytes_max;
    bool has_enough;

    query->bytes_max = fixture->combines_early ? 0 : bytes_max;
    has_enough = sql_query_has_enough(query);
    query->bytes_max = bytes_max;
    return has_enough;
}

/* Maps partitions from `*next` on, until the gather is complete or has enough. */
static bool fixture_gather(struct sql_fixture *fixture, struct sql_query *query, uint32_t *next)
{
    bool is_ok = true;

    while (is_ok && *next < PARTITIONS && !fixture_has_enough(fixture, query)) {
        struct sql_part parts[PARTITIONS] = {{0}};
        struct slice deferred;
        struct sql_map map;

        sql_map_init(&map);
        map.space = fixture->space;
        map.space.ns = query->gather.ns;
        map.source = query->gather.source;
        map.memory = fixture->sql_memory;
        map.rows_max = fixture->rows_max;
        map.parts = parts;
        for (; *next + map.part_count < PARTITIONS; map.part_count++)
            parts[map.part_count].partition = *next + map.part_count;
        map.work.run(&map.work, &fixture->store);
        is_ok = sql_query_add(query, slice_of(map.output.data, map.output.size), &deferred);
        for (uint32_t i = 0; i < map.part_count; i++) {
            ensure(parts[i].state <= SQL_PART_DONE);
            *next += parts[i].state == SQL_PART_DONE;
            blob_drop(&parts[i].columns);
        }
        buffer_close(&map.output);
        fixture->maps++;
    }
    query->is_gathered = *next == PARTITIONS;
    return is_ok;
}

static json_t *fixture_json(const uint8_t *text, size_t size)
{
    json_t *json = json_loadb((const char *)text, size, JSON_ALLOW_NUL, NULL);

    ensure(json);
    return json;
}

static void fixture_take_rows(struct sql_query *query, json_t *rows)
{
    for (size_t at = 0, size; at < query->rows.size; at += size + 1) {
        const uint8_t *line = query->rows.data + at;

        size = (size_t)((const uint8_t *)memchr(line, '\n', query->rows.size - at) - line);
        json_array_append_new(rows, fixture_json(line, size));
    }
    query->rows.size = 0;
}

json_t *sql_fixture_request(struct sql_fixture *fixture, const char *body)
{
    struct sql_query *query =
        sql_query_new(&(struct sql_request){.body = slice_text(body),
                                            .scope = slice_text(fixture->scope),
                                            .wall_ms = fixture->wall_ms,
                                            .memory = fixture->sql_memory});
    json_t *rows = json_array(), *result = NULL;
    uint32_t next = 0;

    fixture->gathers = fixture->maps = fixture->pages = 0;
    query->namespaces = slice_text("\5users\6orders");
    query->is_configured = fixture->is_configured;
    query->bytes_max = fixture->sql_memory / 4;
    do {
        query->work.run(&query->work, &fixture->store);
        if (query->next == SQL_GATHER) {
            fixture->gathers++;
            next = 0;
        } else if (query->next != SQL_FAILED) {
            fixture->pages++;
            fixture_take_rows(query, rows);
        }
    } while (query->next <= SQL_CONTINUE && fixture_gather(fixture, query, &next));
    if (query->next == SQL_DONE)
        result = json_pack("{sosOso}", "columns",
                           fixture_json(query->columns.data, query->columns.size), "rows", rows,
                           "warnings", fixture_json(query->warnings.data, query->warnings.size));
    fixture->error = query->error;
    json_decref(rows);
    sql_query_delete(query);
    return result;
}

json_t *sql_fixture_query(struct sql_fixture *fixture, const char *statement)
{
    json_t *request = json_pack("{ss}", "sql", statement), *result;
    char *body = json_dumps(request, 0);

    result = sql_fixture_request(fixture, body);
    free(body);
    json_decref(request);
    return result;
}

bool sql_fixture_was_ambiguous(const struct sql_fixture *fixture)
{
    static const char *const PARTS[] = {"not a plain number",     "split returns the string",
                                        "which equals no number", "which equal no text",
                                        "compared with a number", "choose another alias",
                                        "the pattern would miss"};

    for (size_t i = 0; i < sizeof(PARTS) / sizeof(*PARTS); i++)
        if (strstr(fixture->error.detail, PARTS[i]))
            return true;
    return false;
}
