/* sql_cell.c: the encodings of cells and sources, and the columns of a table.
 *
 *   source   wall ms u64 | width u16 | length u32 | map | shape
 *   shape    sql_dialect_version u64 | has star u8 | length u16 | prefix
 *            | n x (flags u8 | length u16 | column name) */
#include <sodium.h>
#include <math.h>
#include <stdio.h>

#include "field.h"
#include "sql_private.h"
#include "text.h"

#define SOURCE_HEADER 14u
#define VERSION_SIZE 8u
#define FLAG_STATE 3u
#define FLAG_HIDDEN 4u
#define FLAG_NEEDED 8u
#define FLAG_TEXT 16u
#define FLAG_CONVERTS 32u
#define FLAG_PAIRED 64u

bool sql_cell_put(struct buffer *out, const struct sql_cell *cell)
{
    bool has_bytes =
        cell->type == SQLITE_TEXT || cell->type == SQLITE_BLOB || cell->type == SQL_UNREADABLE;
    size_t size = has_bytes ? 5 + cell->bytes.size : cell->type == SQLITE_NULL ? 1 : 9;
    struct writer writer = buffer_writer(out, size);

    if (!writer.data)
        return false;
    write_u8(&writer, (uint8_t)cell->type);
    if (has_bytes) {
        write_u32(&writer, (uint32_t)cell->bytes.size);
        write_slice(&writer, cell->bytes);
    } else if (cell->type != SQLITE_NULL) {
        write_u64(&writer, (uint64_t)cell->integer); /* or the bits of the real */
    }
    out->size += size;
    return true;
}

const uint8_t *sql_cell_take(const uint8_t *at, struct sql_cell *cell)
{
    cell->type = *at++;
    if (cell->type == SQLITE_NULL)
        return at;
    if (cell->type == SQLITE_INTEGER || cell->type == SQLITE_FLOAT) {
        cell->integer = (int64_t)bytes_load_u64(at);
        return at + 8;
    }
    cell->bytes =
        slice_of(at + 4, (size_t)at[0] << 24 | (size_t)at[1] << 16 | (size_t)at[2] << 8 | at[3]);
    return at + 4 + cell->bytes.size;
}

bool sql_cells_are_valid(struct slice cells, uint64_t count)
{
    struct reader in = reader_over(cells);

    for (; count > 0 && !in.is_bad; count--) {
        uint8_t type = read_u8(&in);

        if (type == SQLITE_INTEGER || type == SQLITE_FLOAT)
            (void)read_u64(&in);
        else if (type == SQLITE_TEXT || type == SQLITE_BLOB)
            (void)read_slice(&in, read_u32(&in));
        else if (type != SQLITE_NULL)
            return false;
    }
    return reader_is_done(&in);
}

struct sql_cell sql_cell_of(sqlite3_value *value)
{
    struct sql_cell cell = {.type = sqlite3_value_type(value)};

    if (cell.type == SQLITE_INTEGER) {
        cell.integer = sqlite3_value_int64(value);
    } else if (cell.type == SQLITE_FLOAT) {
        cell.real = sqlite3_value_double(value);
    } else if (cell.type != SQLITE_NULL) {
        cell.bytes.data = sqlite3_value_blob(value);
        cell.bytes.size = (size_t)sqlite3_value_bytes(value);
    }
    return cell;
}

struct sql_cell sql_cell_text(struct slice bytes)
{
    return (struct sql_cell){.type = text_is_utf8(bytes) ? SQLITE_TEXT : SQLITE_BLOB,
                             .bytes = bytes};
}

static uint32_t escape_kind(uint64_t code)
{
    return code >= 0x80 ? 1 : code == '/' ? 2 : code == '<' || code == '>' || code == '&' ? 4 : 0;
}

uint32_t sql_escapes_seen(struct slice text)
{
    uint32_t escaped = 0, unescaped = 0;

    for (size_t i = 0; i < text.size; i++) {
        uint64_t code = text.data[i];

        if (code != '\\' || ++i == text.size) {
            unescaped |= escape_kind(code);
            continue;
        }
        code = text.data[i];
        if ((code | 0x20) == 'u' && text.size - i > 4) /* upper() makes it a U */
            (void)field_hex(slice_of(text.data + i + 1, 4), &code);
        escaped |= escape_kind(code);
    }
    return escaped * SEEN_ESCAPED | unescaped * SEEN_UNESCAPED;
}

static bool cell_is_amount(struct slice text)
{
    bool has_digit = false;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] > ':' && text.data[i] < 0x80)
            return false;
        has_digit |= text.data[i] >= '0' && text.data[i] <= '9';
    }
    return has_digit;
}

static uint32_t cell_words_seen(struct slice text)
{
    if (cell_is_amount(text))
        return SEEN_AMOUNT;
    return text.data[0] >= '0' && text.data[0] <= '9' && !memchr(text.data, ' ', text.size)
               ? SEEN_IDENTIFIER
               : 0;
}

uint32_t sql_cell_seen(const struct sql_cell *cell)
{
    struct slice text = cell->bytes;

    if (cell->type != SQLITE_TEXT)
        return cell->type == SQLITE_INTEGER || cell->type == SQLITE_FLOAT ? SEEN_NUMBER : 0;
    if (text.size == 0)
        return SEEN_BLANK;
    if (text.data[0] < ' ' && sql_pair_open(&(struct sql_cell){.type = SQLITE_TEXT, .bytes = text}))
        return SEEN_NUMBER;
    if (jsonscan_is_decimal(text))
        return SEEN_DIGITS;
    /* Most text begins with a letter, and this runs for every row. */
    if (text.data[0] > '9' || !sql_is_number(text))
        return SEEN_WORDS | cell_words_seen(text);
    return SEEN_OTHER_NUMBER | (text.data[0] == '0' ? SEEN_CODE : 0) |
           (text.size > 18 && fabs(sql_real(text)) >= 0x1p63 ? SEEN_HUGE_TEXT : 0);
}

/* Writes the shortest of 15 to 17 digits that read as the same number, so that a field comes back
 * as it was stored. */
static bool cell_json_real(struct buffer *out, double real)
{
    char text[32] = "-9e999";

    if (real - real != 0)
        return buffer_append(out, text + (real > 0), 6u - (real > 0));
    for (int digits = 15; digits <= 17; digits++) {
        (void)snprintf(text, sizeof(text), "%.*g", digits, real);
        if (digits == 17 || sql_real(slice_text(text)) == real)
            break;
    }
    return buffer_append(out, text, strlen(text)) &&
           (text[strcspn(text, ".e")] || buffer_append(out, ".0", 2));
}

bool sql_cell_json(struct buffer *out, const struct sql_cell *cell)
{
    char text[24] = "null", *code;
    size_t size;

    if (cell->type == SQLITE_FLOAT)
        return cell_json_real(out, cell->real);
    if (cell->type == SQLITE_INTEGER)
        (void)snprintf(text, sizeof(text), "%lld", (long long)cell->integer);
    if (cell->type == SQLITE_INTEGER || cell->type == SQLITE_NULL)
        return buffer_append(out, text, strlen(text));
    if (cell->type == SQLITE_TEXT && text_is_utf8(cell->bytes))
        return jsonscan_quote(out, cell->bytes);
    size = sodium_base64_ENCODED_LEN(cell->bytes.size, sodium_base64_VARIANT_ORIGINAL);
    code = buffer_append(out, "{\"b64\":\"", 8) ? (char *)buffer_reserve(out, size) : NULL;
    if (!code)
        return false;
    out->size += strlen(sodium_bin2base64(code, size, cell->bytes.data, cell->bytes.size,
                                          sodium_base64_VARIANT_ORIGINAL));
    return buffer_append(out, "\"}", 2);
}

bool sql_keys_add(struct buffer *keys, struct slice key)
{
    return buffer_append(keys, (uint8_t[]){(uint8_t)(key.size >> 8), (uint8_t)key.size}, 2) &&
           buffer_append(keys, key.data, key.size);
}

/* --- columns */

struct sql_column *sql_column_add(struct sql_table *table, struct slice name,
                                  enum sql_column_state state)
{
    struct sql_column *columns;
    char *copy;

    if (table->count == SQL_COLUMNS_MAX || name.size > UINT16_MAX)
        return NULL;
    columns = realloc(table->columns, (table->count + 1) * sizeof(*columns));
    if (!columns)
        return NULL;
    table->columns = columns;
    copy = calloc(1, name.size + 1);
    if (!copy)
        return NULL;
    if (name.size > 0)
        memcpy(copy, name.data, name.size);
    columns[table->count] = (struct sql_column){.name = copy, .state = state};
    return &columns[table->count++];
}

struct sql_column *sql_column_find(const struct sql_table *table, struct slice name)
{
    for (uint32_t i = 0; i < table->count; i++)
        if (sql_name_equal(name, table->columns[i].name))
            return &table->columns[i];
    return NULL;
}

void sql_table_close(struct sql_table *table)
{
    while (table->count > 0)
        free(table->columns[--table->count].name);
    free(table->columns);
    table->columns = NULL;
}

/* --- sources */

bool sql_source_put(struct buffer *out, const struct sql_source *source,
                    const struct sql_table *table)
{
    size_t size = SOURCE_HEADER + source->map.size + 3 + source->prefix.size + VERSION_SIZE;
    struct writer writer;

    for (uint32_t i = 0; i < table->count; i++)
        size += 3 + strlen(table->columns[i].name);
    writer = buffer_writer(out, size);
    if (!writer.data)
        return false;
    write_u64(&writer, source->wall_ms);
    write_u16(&writer, (uint16_t)source->width);
    write_u32(&writer, (uint32_t)source->map.size);
    write_slice(&writer, source->map);
    write_u64(&writer, sql_dialect_version());
    write_u8(&writer, source->has_star);
    write_u16(&writer, (uint16_t)source->prefix.size);
    write_slice(&writer, source->prefix);
    array_each (const struct sql_column, column, table->columns, table->count) {
        if (column->state == COLUMN_IGNORED)
            continue;
        write_u8(&writer, (uint8_t)((sql_is_declared(column) ? COLUMN_KNOWN : COLUMN_WATCHED) |
                                    (column->is_hidden ? FLAG_HIDDEN : 0) |
                                    (column->is_needed ? FLAG_NEEDED : 0) |
                                    (sql_keeps_text(column) ? FLAG_TEXT : 0) |
                                    (column->is_paired ? FLAG_PAIRED : 0) |
                                    (sql_converts_strings(column) ? FLAG_CONVERTS : 0)));
        write_u16(&writer, (uint16_t)strlen(column->name));
        write_slice(&writer, slice_text(column->name));
    }
    out->size += writer.size;
    return true;
}

bool sql_source_take(struct slice bytes, struct sql_source *source, struct sql_table *table)
{
    struct reader in = reader_over(bytes);

    source->wall_ms = read_u64(&in);
    source->width = read_u16(&in);
    source->map = read_slice(&in, read_u32(&in));
    if (read_u64(&in) != sql_dialect_version())
        return false;
    source->has_star = read_u8(&in);
    source->prefix = read_slice(&in, read_u16(&in));
    while (reader_left(&in) > 0) {
        uint8_t flags = read_u8(&in);
        uint16_t size = read_u16(&in);
        struct sql_column *column;

        column = sql_column_add(table, read_slice(&in, size), flags & FLAG_STATE);
        if (!column)
            return false;
        column->is_key = table->count == SQL_KEY + 1;
        column->is_hidden = flags & FLAG_HIDDEN;
        column->is_text = flags & FLAG_TEXT;
        column->is_paired = flags & FLAG_PAIRED;
        column->converts = flags & FLAG_CONVERTS;
        column->is_needed = (flags & FLAG_NEEDED) && sql_is_declared(column);
    }
    return reader_is_done(&in) && table->count >= SQL_BUILT_IN;
}

struct slice sql_source_shape(struct slice source)
{
    struct reader in = reader_over(source);

    (void)read_slice(&in, SOURCE_HEADER - 4);
    (void)read_slice(&in, read_u32(&in));
    return read_slice(&in, reader_left(&in));
}

bool sql_columns_are_current(const struct blob *columns, uint64_t digest, struct slice source)
{
    const struct sql_part_header *header = (const void *)columns->data;
    struct reader in = reader_over(source);
    uint64_t wall_ms = read_u64(&in);

    return header->digest == digest && header->from_ms <= wall_ms && wall_ms < header->until_ms;
}
