/* cli_records.c: keys and values to store, and the two formats that need no options. Debian's
 * package lists are stanzas: fields, ended by an empty line, the name in "Package:". Lines are key,
 * tab, value; a line without a tab is its own key. */
#include "cli_import.h"

#include <stdlib.h>

#include "field.h"
#include "jsonscan.h"

#define PACKAGE "Package: "
#define CHUNK_SIZE (256u << 10) /* bytes; what is longer has a chunk of its own */

struct cli_chunk {
    struct cli_chunk *next;
    size_t size, capacity;
    uint8_t data[];
};

/* --- keeping */

struct slice cli_records_keep(struct cli_records *records, struct slice text)
{
    struct cli_chunk *chunk = records->chunks;
    uint8_t *place;

    if (!chunk || chunk->capacity - chunk->size < text.size) {
        size_t capacity = text.size < CHUNK_SIZE ? CHUNK_SIZE : text.size;

        chunk = malloc(sizeof(*chunk) + capacity);
        if (!chunk)
            return SLICE_NONE;
        *chunk = (struct cli_chunk){.next = records->chunks, .capacity = capacity};
        records->chunks = chunk;
    }
    place = chunk->data + chunk->size;
    if (text.size > 0)
        memcpy(place, text.data, text.size);
    chunk->size += text.size;
    return slice_of(place, text.size);
}

struct slice cli_records_keep_base64(struct cli_records *records, struct slice text)
{
    struct slice kept = SLICE_NONE;
    buffer_auto bytes = {.max = text.size + 1};

    if (cli_base64_read(text, &bytes))
        kept = cli_records_keep(records, buffer_slice(&bytes));
    return kept;
}

bool cli_records_add(struct cli_records *records, struct cli_record record)
{
    if (records->count == records->room) {
        uint32_t room = records->room * 2 + 1024;
        struct cli_record *items = realloc(records->items, room * sizeof(*items));

        if (!items)
            return false;
        records->items = items;
        records->room = room;
    }
    record.order = records->count;
    records->items[records->count++] = record;
    return true;
}

static int records_order(const void *a, const void *b)
{
    const struct cli_record *left = a, *right = b;
    int order = slice_compare(left->key, right->key);

    return order ? order : (left->order > right->order) - (left->order < right->order);
}

const struct cli_record *cli_records_twice(struct cli_records *records)
{
    if (records->count > 0)
        qsort(records->items, records->count, sizeof(*records->items), records_order);
    for (uint32_t i = 1; i < records->count; i++)
        if (slice_equal(records->items[i - 1].key, records->items[i].key))
            return &records->items[i];
    return NULL;
}

/* Of equal keys only the last one stays: what an import in order would leave behind. */
uint32_t cli_records_unite(struct cli_records *records)
{
    uint32_t kept = 0, all = records->count;

    if (!cli_records_twice(records))
        return 0;
    for (uint32_t i = 0; i < all; i++) {
        if (kept && slice_equal(records->items[kept - 1].key, records->items[i].key))
            kept--;
        records->items[kept++] = records->items[i];
    }
    records->count = kept;
    return all - kept;
}

void cli_records_note_spaces(const struct cli_records *records)
{
    for (uint32_t i = 0; i < records->count; i++) {
        struct slice key = records->items[i].key;

        if (key.size > 0 && (key.data[0] == ' ' || key.data[key.size - 1] == ' ')) {
            fputs("note: spaces at the start or end of a key are kept, as in \"", stderr);
            cli_plain(stderr, key, false);
            fputs("\"\n", stderr);
            return;
        }
    }
}

void cli_records_close(struct cli_records *records)
{
    while (records->chunks) {
        struct cli_chunk *chunk = records->chunks;

        records->chunks = chunk->next;
        free(chunk);
    }
    free(records->items);
    *records = (struct cli_records){0};
}

/* --- as JSON */

bool cli_key_is_text(struct slice key)
{
    for (size_t i = 0; i < key.size; i++)
        if (key.data[i] < ' ' || key.data[i] == 0x7f)
            return false;
    return text_is_utf8(key);
}

struct slice *cli_record_attribute(struct cli_record *record, enum cli_builtin column)
{
    return column == BUILTIN_EXPIRES   ? &record->expires
           : column == BUILTIN_HEADERS ? &record->headers
           : column == BUILTIN_TYPE    ? &record->type
                                       : &record->field_expires;
}

const char *cli_record_type(const struct cli_record *record)
{
    return record->is_json     ? "application/json"
           : record->is_binary ? "application/octet-stream"
                               : "text/plain; charset=utf-8";
}

json_t *cli_record_headers(const struct cli_record *record)
{
    json_auto_t *headers = record->headers.size > 0
                               ? json_loadb((const char *)record->headers.data,
                                            record->headers.size, JSON_REJECT_DUPLICATES, NULL)
                               : json_pack("{s:s}", "Content-Type", cli_record_type(record));
    const char *name;
    json_t *value;

    json_object_foreach (headers, name, value) {
        if (!json_is_string(value) || !field_is_value(slice_text(json_string_value(value))) ||
            !field_is_token(slice_text(name)) ||
            (strncasecmp(name, "Gossamer-Meta-", 14) != 0 &&
             strcasecmp(name, "Content-Type") != 0 && strcasecmp(name, "Content-Encoding") != 0 &&
             strcasecmp(name, "Cache-Control") != 0))
            return NULL;
    }
    return json_is_object(headers) ? json_incref(headers) : NULL;
}

static bool records_print_field(const char *name, struct slice bytes, bool is_text)
{
    buffer_auto quoted = {.max = bytes.size * 6 + 2};
    bool is_good;

    printf(is_text ? "\"%s\":" : "\"%s_b64\":\"", name);
    if (!is_text) {
        cli_base64_write(stdout, bytes);
        putchar('"');
        return true;
    }
    is_good = jsonscan_quote(&quoted, bytes);
    if (is_good)
        (void)fwrite(quoted.data, 1, quoted.size, stdout);
    return is_good;
}

bool cli_record_print(const struct cli_record *record)
{
    putchar('{');
    if (!records_print_field("key", record->key, cli_key_is_text(record->key)))
        return false;
    putchar(',');
    if (record->is_json)
        printf("\"value\":%.*s", (int)record->value.size, (const char *)record->value.data);
    else if (!records_print_field("value", record->value, text_is_utf8(record->value)))
        return false;
    if (record->expires.size > 0)
        printf(",\"$expires\":\"%.*s\"", (int)record->expires.size, record->expires.data);
    if (record->headers.size > 0)
        printf(",\"$headers\":%.*s", (int)record->headers.size, record->headers.data);
    if (record->type.size > 0 &&
        (putchar(',') < 0 || !records_print_field("$type", record->type, true)))
        return false;
    if (record->field_expires.size > 0)
        printf(",\"$field_expires\":%.*s", (int)record->field_expires.size,
               record->field_expires.data);
    puts("}");
    return true;
}

/* --- lines and stanzas */

static struct slice records_trim(struct slice text)
{
    while (text.size > 0 && (text.data[text.size - 1] == ' ' || text.data[text.size - 1] == '\t'))
        text.size--;
    return text;
}

bool cli_records_are_stanzas(struct slice file)
{
    size_t at = cli_env_skip(file, 0);

    return at < file.size &&
           slice_has_prefix(slice_of(file.data + at, file.size - at), slice_text(PACKAGE));
}

static bool records_stanza(struct slice *rest, struct cli_record *record)
{
    const uint8_t *start = rest->data;

    record->key = SLICE_NONE;
    while (rest->size) {
        struct slice line = text_split(rest, '\n');

        if (records_trim(line).size == 0)
            break;
        record->value = slice_of(start, (size_t)(line.data + line.size - start));
        if (!record->key.size && slice_has_prefix(line, slice_text(PACKAGE)))
            record->key = records_trim(
                slice_of(line.data + sizeof(PACKAGE) - 1, line.size - sizeof(PACKAGE) + 1));
    }
    return record->key.size > 0;
}

static bool records_pair(struct slice *rest, struct cli_record *record)
{
    struct slice line = text_split(rest, '\n');
    const uint8_t *tab = line.size ? memchr(line.data, '\t', line.size) : NULL;

    record->key = tab ? slice_of(line.data, (size_t)(tab - line.data)) : line;
    record->value = tab ? slice_of(tab + 1, line.size - record->key.size - 1) : line;
    return record->key.size > 0 && records_trim(line).size > 0;
}

bool cli_records_split(struct slice file, struct cli_records *records, uint32_t *twice)
{
    bool has_stanzas = cli_records_are_stanzas(file);
    struct slice rest = file;

    *records = (struct cli_records){0};
    while (rest.size) {
        struct cli_record record = {0};

        if ((has_stanzas ? records_stanza(&rest, &record) : records_pair(&rest, &record)) &&
            !cli_records_add(records, record)) {
            cli_records_close(records);
            return false;
        }
    }
    *twice = cli_records_unite(records);
    return records->count > 0;
}
