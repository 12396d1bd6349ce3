/* sql_part.c: computes the digest of a part, and extracts the columns of its documents.
 *
 * The digest is the sum of the fingerprints of the roots that hold a value, and of such elements of
 * their collections. Expired values count, so that the digest does not depend on a clock.
 * Tombstones count only for strong keys, whose deletion may have reached just one replica and never
 * be chosen. Otherwise they are left out, because replicas drop them at different times. */
#include "date.h"
#include "keyname.h"
#include "redis.h"
#include "sql_private.h"
#include "txn.h"

#define DATE_SIZE 23u
#define DOUBLE_DIGITS 17u

struct sql_extractor *sql_extractor_new(const struct sql_space *space,
                                        const struct sql_source *source, struct sql_table *table)
{
    size_t count = table ? table->count : 0;
    struct sql_extractor *x = calloc(1, sizeof(*x) + 2 * count * sizeof(*x->fields));

    if (!x)
        return NULL;
    x->space = space;
    x->source = source;
    x->table = table;
    x->fields = (struct slice *)(x + 1);
    x->field_names = x->fields + count;
    for (size_t i = 0; i < count; i++)
        x->field_names[i] = sql_column_field(&table->columns[i]);
    buffer_init(&x->name, KEY_SIZE_MAX);
    buffer_init(&x->scratch, SQL_VALUE_MAX);
    buffer_init(&x->names, SQL_VALUE_MAX);
    buffer_init(&x->meta, SQL_VALUE_MAX);
    buffer_init(&x->pair, SQL_VALUE_MAX);
    sql_json_init(&x->json);
    return x;
}

void sql_extractor_delete(struct sql_extractor *x)
{
    if (!x)
        return;
    buffer_close(&x->cells);
    buffer_close(&x->deferred);
    buffer_close(&x->name);
    buffer_close(&x->scratch);
    buffer_close(&x->names);
    buffer_close(&x->meta);
    buffer_close(&x->pair);
    sql_json_close(&x->json);
    free(x);
}

void sql_extractor_begin(struct sql_extractor *x)
{
    x->header = (struct sql_part_header){.until_ms = UINT64_MAX};
    x->status = STATUS_OK;
    x->is_collection = x->is_shown = false;
    x->sync_digest = x->rows = 0;
    x->cells.size = x->deferred.size = 0;
    x->cells.max = x->deferred.max = x->bytes_max;
    for (uint32_t i = 0; x->table && i < x->table->count; i++)
        x->table->columns[i].seen = 0;
}

/* --- fields */

/* Assigns one field of a document to the columns that it matches. As in SQL, case is ignored, but
 * the exact spelling is preferred. Of repeated fields the last counts, as in most JSON parsers.
 * Returns the bits of the counts that the field raises. */
static unsigned fields_match(struct sql_extractor *x, struct slice name, struct slice value)
{
    unsigned counts = x->source->has_star ? 1u << COUNT_UNLISTED : 0;

    for (uint32_t i = 0; i < x->table->count; i++) {
        struct sql_column *column = &x->table->columns[i];
        struct slice field = x->field_names[i];

        if (name.size != field.size ||
            (name.size > 0 && (name.data[0] | 0x20) != (field.data[0] | 0x20)) ||
            strncasecmp((const char *)name.data, (const char *)field.data, name.size) != 0)
            continue;
        if (i == SQL_KEY && value.size == x->name.size + 2 &&
            memcmp(value.data + 1, x->name.data, x->name.size) == 0)
            continue; /* a copy of the key */
        column->seen |= SEEN_FIELD;
        if (i < SQL_BUILT_IN) {
            counts |= (unsigned)column->is_needed << COUNT_SHADOWED;
            continue;
        }
        counts &= ~((unsigned)sql_is_declared(column) << COUNT_UNLISTED);
        if (x->fields[i].size > 0 && column->is_needed && !slice_equal(x->fields[i], value)) {
            column->seen |= SEEN_TWICE;
            counts |= (unsigned)x->source->has_star << COUNT_UNLISTED;
        }
        if (x->fields[i].size == 0 || slice_equal(field, name))
            x->fields[i] = value;
    }
    return counts;
}

/* Finds the JSON text of each column in a value. Returns false if memory runs out. */
static bool fields_find(struct sql_extractor *x, struct slice value)
{
    bool has_names = x->table->columns[SQL_FIELDS].is_needed, is_ok = true;
    uint8_t *scratch = buffer_reserve(&x->scratch, value.size + 1);
    struct jsonscan scan;
    unsigned counts = 0;

    memset(x->fields, 0, x->table->count * sizeof(*x->fields));
    x->names.size = 0;
    if (scratch && jsonscan_open(&scan, value, '{')) {
        while (jsonscan_next(&scan)) {
            counts |= fields_match(x, jsonscan_unquote(scan.name, scratch), scan.value);
            is_ok &= !has_names || (buffer_append(&x->names, x->names.size ? "," : "[", 1) &&
                                    buffer_append(&x->names, scan.name.data, scan.name.size));
        }
    }
    if (scratch && !scan.is_valid) {
        memset(x->fields, 0, x->table->count * sizeof(*x->fields));
        x->names.size = 0;
        counts = 1u << COUNT_PLAIN;
    }
    for (unsigned i = 0; counts >> i; i++)
        x->header.counts[i] += counts >> i & 1;
    return scratch && is_ok && (x->names.size == 0 || buffer_append(&x->names, "]", 1));
}

/* Returns whether a number has more significant digits than any double. */
static bool number_is_long(struct slice text)
{
    size_t digits = 0;

    for (size_t i = 0; text.size > DOUBLE_DIGITS && i < text.size && (text.data[i] | 0x20) != 'e';
         i++) {
        digits += text.data[i] >= (digits > 0 ? '0' : '1');
        if (digits > DOUBLE_DIGITS && text.data[i] > '0')
            return true;
    }
    return false;
}

static bool number_is_integer(struct slice text)
{
    return !memchr(text.data, '.', text.size) && !memchr(text.data, 'e', text.size) &&
           !memchr(text.data, 'E', text.size);
}

struct sql_cell sql_number_cell(struct slice text, uint32_t *seen)
{
    bool is_negative = text.data[0] == '-';
    uint64_t number = 0, most = (uint64_t)INT64_MAX + is_negative;

    for (size_t i = is_negative; i < text.size; i++) {
        unsigned digit = text.data[i] - (unsigned)'0';

        if (digit > 9 || number > most / 10 || number * 10 + digit > most) {
            if (number_is_long(text))
                *seen |= number_is_integer(text) ? SEEN_ROUNDED | SEEN_HUGE : SEEN_ROUNDED;
            return (struct sql_cell){.type = SQLITE_FLOAT, .real = sql_real(text)};
        }
        number = number * 10 + digit;
    }
    return (struct sql_cell){.type = SQLITE_INTEGER,
                             .integer = (int64_t)(is_negative ? 0 - number : number)};
}

/* Returns whether the number of a decimal may be written in another way. SQLite writes a real with
 * at most 15 digits, without trailing zeros, and with an exponent if it is below 0.0001. */
static bool decimal_is_lossy(struct slice text)
{
    size_t sign = text.data[0] == '-';
    struct slice digits = slice_of(text.data + sign, text.size - sign);

    if (memchr(digits.data, 'e', digits.size))
        return true;
    if (!memchr(digits.data, '.', digits.size))
        return sign && digits.data[0] == '0';
    return digits.size > 16 || digits.data[digits.size - 1] == '0' ||
           slice_has_prefix(digits, slice_text("0.0000"));
}

/* Reads a string that is a plain decimal as a number, unless the statement needs its text.
 * document_put_cell turns the strings of a paired column into pairs. */
static struct sql_cell string_cell(struct sql_column *column, struct slice text, bool is_in_hash)
{
    if (!jsonscan_is_decimal(text))
        return sql_cell_text(text);
    column->seen |= is_in_hash ? SEEN_IN_HASH : SEEN_QUOTED;
    if (!column->is_paired && (is_in_hash ? column->is_text : !column->converts))
        return sql_cell_text(text);
    column->seen |= decimal_is_lossy(text) ? SEEN_LOSSY : 0;
    return column->is_paired ? sql_cell_text(text) : sql_number_cell(text, &column->seen);
}

/* Converts the JSON text of a field as SQLite's ->> operator does, except for numeric strings. An
 * integer beyond 64 bits keeps its digits as text if the statement needs no number. */
static struct sql_cell field_cell(struct sql_extractor *x, uint32_t index)
{
    struct sql_column *column = &x->table->columns[index];
    struct slice text = x->fields[index];
    uint8_t first = text.size > 0 ? text.data[0] : 'n', *scratch = x->scratch.data;
    struct sql_cell number;
    uint32_t seen = 0;

    if (first == '"')
        return string_cell(column, jsonscan_unquote(text, scratch),
                           x->winner.kind == CRDT_MAP || x->winner.kind == CRDT_REDIS);
    if (first == '{' || first == '[') {
        column->seen |= sql_escapes_seen(text);
        return sql_cell_text(slice_of(scratch, jsonscan_minify(text, scratch)));
    }
    if (first == 'n')
        return (struct sql_cell){.type = SQLITE_NULL};
    if (first == 't' || first == 'f')
        return (struct sql_cell){.type = SQLITE_INTEGER, .integer = first == 't'};
    number = sql_number_cell(text, &seen);
    if ((seen & SEEN_HUGE) && column->is_text)
        return sql_cell_text(text);
    column->seen |= seen;
    return number;
}

/* --- documents */

/* Returns a time in the format of SQLite's date functions, or NULL for 0. */
static struct sql_cell date_cell(uint64_t wall_ms, uint8_t *into)
{
    if (wall_ms == 0)
        return (struct sql_cell){.type = SQLITE_NULL};
    date_rfc3339(wall_ms, (char *)into);
    into[10] = ' ';
    return (struct sql_cell){.type = SQLITE_TEXT, .bytes = slice_of(into, DATE_SIZE)};
}

static struct sql_cell document_cell(struct sql_extractor *x, uint32_t column,
                                     const struct sql_cell *value, uint8_t into[KEY_SIZE_MAX])
{
    bool has_bytes = value->type == SQLITE_TEXT;

    if (value->type == SQL_UNREADABLE &&
        (column == SQL_VALUE || column == SQL_SIZE ||
         (column >= SQL_BUILT_IN && (sql_is_hash(&x->winner) || sql_is_manifest(&x->winner)))))
        return x->omits_large ? (struct sql_cell){.type = SQLITE_NULL} : *value;
    switch (column) {
    case SQL_KEY:
        return sql_cell_text(keyname_key(buffer_slice(&x->name), into));
    case SQL_VALUE:
        return has_bytes ? string_cell(&x->table->columns[column], value->bytes, false) : *value;
    case SQL_MODIFIED:
        return date_cell(crdt_stamp_ms(x->winner.changed ? x->winner.changed : x->winner.stamp),
                         into);
    case SQL_SIZE:
        return (struct sql_cell){.type = SQLITE_INTEGER,
                                 .integer = has_bytes ? (int64_t)value->bytes.size : 8};
    case SQL_EXPIRES:
        return date_cell(x->winner.expires, into);
    case SQL_FIELDS:
        return (struct sql_cell){.type = x->names.size ? SQLITE_TEXT : SQLITE_NULL,
                                 .bytes = buffer_slice(&x->names)};
    case SQL_META:
        return sql_cell_text(buffer_slice(&x->meta));
    default:
        return field_cell(x, column);
    }
}

static bool extractor_needs(const struct sql_extractor *x, unsigned column)
{
    return x->table->columns[column].is_needed;
}

static bool extractor_needs_fields(const struct sql_extractor *x)
{
    return x->table->count > SQL_BUILT_IN || extractor_needs(x, SQL_FIELDS);
}

/* Returns whether the columns depend on the contents of a collection. */
static bool extractor_needs_contents(const struct sql_extractor *x, bool has_fields)
{
    return extractor_needs(x, SQL_VALUE) || extractor_needs(x, SQL_SIZE) ||
           (has_fields && extractor_needs_fields(x));
}

static bool document_put_cell(struct sql_extractor *x, struct sql_column *column,
                              struct sql_cell cell)
{
    uint32_t seen = sql_cell_seen(&cell);

    if (column->is_paired && (seen & (SEEN_NUMBER | SEEN_DIGITS | SEEN_OTHER_NUMBER))) {
        if (seen & SEEN_DIGITS)
            (void)sql_number_cell(cell.bytes, &column->seen); /* it may be rounded */
        seen = seen & SEEN_DIGITS ? SEEN_NUMBER : seen;
        if (!sql_pair_make(&x->pair, &cell))
            return false;
    }
    column->seen |= seen;
    return sql_cell_put(&x->cells, &cell);
}

/* Appends the cells of the current document. Its bytes have the type SQLITE_TEXT, valid or not. */
static void document_put(struct sql_extractor *x, const struct sql_cell *value)
{
    SCRATCH uint8_t into[KEY_SIZE_MAX];
    bool is_ok = true, needs_any = extractor_needs_fields(x);

    for (unsigned i = 0; i < SQL_BUILT_IN; i++)
        needs_any |= extractor_needs(x, i);
    if (needs_any)
        is_ok = fields_find(x, value->type == SQLITE_TEXT ? value->bytes : SLICE_NONE);
    x->meta.size = 0;
    if (extractor_needs(x, SQL_META))
        is_ok &= sql_json_meta(&x->meta, &x->winner, x->has_siblings);
    for (uint32_t i = 0; is_ok && i < x->table->count; i++)
        if (extractor_needs(x, i))
            is_ok = document_put_cell(x, &x->table->columns[i], document_cell(x, i, value, into));
    x->header.counts[COUNT_DOCUMENTS]++;
    x->header.counts[COUNT_SIBLINGS] += x->has_siblings;
    if (!is_ok)
        x->status = STATUS_TOO_LARGE;
}

static void document_put_json(struct sql_extractor *x, bool is_complete)
{
    if (is_complete)
        document_put(x,
                     &(struct sql_cell){.type = SQLITE_TEXT, .bytes = buffer_slice(&x->json.text)});
    else
        x->status = STATUS_TOO_LARGE;
}

/* Leaves a key to the entry peer, whose read resolves its lock or fetches its chunks. */
static void document_defer(struct sql_extractor *x, struct slice name)
{
    if (!sql_keys_add(&x->deferred, name))
        x->status = STATUS_TOO_LARGE;
}

/* Limits the time for which the part is valid, by the earliest expiry of a hash's fields. Later
 * expiries are unknown, so after that one it is valid only now. */
static void extractor_note_fields(struct sql_extractor *x, uint64_t expiry)
{
    uint64_t now = x->source->wall_ms, until = expiry > now ? expiry : now + 1;

    if (expiry != 0 && until < x->header.until_ms)
        x->header.until_ms = until;
    if (expiry != 0 && expiry <= now)
        x->header.from_ms = now;
}

/* Makes the decoded row what a client would see. Returns false if nothing in it is live. */
static bool extractor_show(struct sql_extractor *x)
{
    struct crdt_object *object = &x->object;
    uint64_t now = x->source->wall_ms;
    bool may_expire = false;

    for (unsigned i = 0; i < object->value_count; i++) {
        uint64_t expires = object->values[i].expires;

        may_expire |= expires > 0 || object->values[i].kind == CRDT_END;
        if (expires > now && expires < x->header.until_ms)
            x->header.until_ms = expires;
        if (expires <= now && expires > x->header.from_ms)
            x->header.from_ms = expires;
        if (object->values[i].kind == CRDT_REDIS)
            extractor_note_fields(x, redis_next_expiry(object->values[i].body));
    }
    if (may_expire)
        (void)crdt_object_expire(object, now);
    return crdt_object_types(object) != 0;
}

static bool row_has_siblings(const struct crdt_object *object)
{
    return object->value_count > 1 && crdt_object_live_count(object) > 1;
}

/* Returns whether all fields of a hash have expired. Its row stays until the next sweep. */
static bool document_has_expired(struct sql_extractor *x, const struct crdt_value *value)
{
    uint64_t expiry = value->kind == CRDT_REDIS ? redis_next_expiry(value->body) : 0;

    return expiry != 0 && expiry <= x->source->wall_ms && !redis_has_chunks(value->body) &&
           sql_json_redis(&x->json, value->body, x->source->wall_ms) &&
           slice_equal(buffer_slice(&x->json.text), slice_text("{}"));
}

static void document_begin(struct sql_extractor *x, struct slice name)
{
    struct crdt_object *object = &x->object;
    struct sql_cell value = {.type = SQLITE_NULL};
    SCRATCH struct crdt_order order;
    uint16_t index;

    if (x->space->is_strong && slice_has_prefix(name, slice_text(FILE_RESERVED)))
        return; /* a chunk of a file, or a setting of the bucket */
    if (crdt_order_is_locked(object) && !x->is_final) { /* a read may pass a lock */
        document_defer(x, name);
        return;
    }
    if (crdt_order_is_closed(object))
        crdt_order_open(object, &order);
    if (x->space->is_lww && object->value_count > 1)
        (void)!crdt_object_newest(object); /* if that fails, the siblings stay, as for a read */
    if (!extractor_show(x) || !crdt_object_winner(object, &index) ||
        document_has_expired(x, &object->values[index]))
        return;
    x->winner = object->values[index];
    x->has_siblings = row_has_siblings(object);
    if (x->winner.kind == CRDT_SET || x->winner.kind == CRDT_MAP) {
        x->is_shown = extractor_needs_contents(x, x->winner.kind == CRDT_MAP) ||
                      extractor_needs(x, SQL_MODIFIED);
        if (!x->is_shown)
            document_put(x, &value);
        else if (!sql_json_begin(&x->json, x->winner.kind))
            x->status = STATUS_TOO_LARGE;
    } else if (sql_is_manifest(&x->winner)) {
        if (x->is_final || !extractor_needs_contents(x, true))
            document_put(x, &(struct sql_cell){.type = SQL_UNREADABLE, .bytes = name});
        else
            document_defer(x, name); /* only the entry peer knows whether to omit it */
    } else if (x->winner.kind == CRDT_REDIS &&
               extractor_needs_contents(x, sql_is_hash(&x->winner))) {
        if (redis_has_chunks(x->winner.body) && x->is_final)
            document_put(x, &(struct sql_cell){.type = SQL_UNREADABLE, .bytes = name});
        else if (redis_has_chunks(x->winner.body))
            document_defer(x, name);
        else
            document_put_json(x, sql_json_redis(&x->json, x->winner.body, x->source->wall_ms));
    } else {
        if (x->winner.kind < CRDT_END && !sql_value_number(object, x->winner.kind, &value))
            value = (struct sql_cell){.type = SQLITE_TEXT, .bytes = x->winner.body};
        document_put(x, &value);
    }
}

static void document_end(struct sql_extractor *x)
{
    if (x->is_shown && x->status == STATUS_OK)
        document_put_json(x, sql_json_end(&x->json));
    x->is_collection = x->is_shown = false;
}

static void extractor_digest(struct sql_extractor *x, struct slice name)
{
    struct hash16 fingerprint = crdt_object_fingerprint(x->space->seed, name, &x->object);

    x->header.digest += bytes_load_u64(fingerprint.bytes);
    x->rows++;
}

static void extractor_element(struct sql_extractor *x, struct slice name, struct slice path)
{
    uint64_t stamp;

    if (!x->is_collection || path.size == 0 ||
        (path.data[0] != CRDT_SET && path.data[0] != CRDT_MAP) ||
        crdt_object_is_dead(&x->object, 0) ||
        !slice_equal(store_name_key(name), buffer_slice(&x->name)))
        return;
    extractor_digest(x, name);
    if (!x->is_shown || path.data[0] != x->winner.kind || !extractor_show(x))
        return;
    x->has_siblings |= path.data[path.size - 1] == CRDT_MVREGISTER && row_has_siblings(&x->object);
    stamp = crdt_object_stamp_max(&x->object);
    x->winner.stamp = stamp > x->winner.stamp ? stamp : x->winner.stamp;
    if (!sql_json_element(&x->json, path, &x->object))
        x->status = STATUS_TOO_LARGE;
}

void sql_extractor_row(struct sql_extractor *x, struct slice name)
{
    struct slice key = store_name_key(name);

    if (key.size == name.size)
        document_end(x);
    if (x->status != STATUS_OK)
        return;
    if (key.size < name.size) {
        extractor_element(x, name, slice_of(name.data + key.size + 1, name.size - key.size - 1));
        return;
    }
    if (crdt_object_is_dead(&x->object, 0) &&
        (!crdt_order_is_closed(&x->object) || x->object.value_count == 0))
        return;
    extractor_digest(x, name);
    x->is_collection = crdt_object_types(&x->object) & CRDT_ROOT_TYPES;
    x->name.size = 0;
    if (!buffer_append(&x->name, name.data, name.size))
        x->status = STATUS_TOO_LARGE;
    else if (x->source && slice_has_prefix(name, x->source->prefix))
        document_begin(x, name);
}

struct blob *sql_extractor_end(struct sql_extractor *x)
{
    struct blob *columns;
    struct writer out;

    document_end(x);
    if (!x->source || x->status != STATUS_OK || x->rows == 0)
        return NULL;
    x->header.deferred_size = (uint32_t)x->deferred.size;
    columns = blob_new(sizeof(x->header) + x->table->count * sizeof(uint32_t) + x->deferred.size +
                       x->cells.size);
    if (!columns) {
        x->status = STATUS_TOO_LARGE;
        return NULL;
    }
    out = writer_over(columns->data, columns->size);
    write_bytes(&out, &x->header, sizeof(x->header));
    for (uint32_t i = 0; i < x->table->count; i++)
        write_u32(&out, x->table->columns[i].seen);
    write_bytes(&out, x->deferred.data, x->deferred.size);
    write_bytes(&out, x->cells.data, x->cells.size);
    return columns;
}
