/* sql_table.c: encoded rows as an eponymous virtual table of SQLite.
 *
 * SQLite builds no automatic indexes on virtual tables, so a join would be quadratic. This table
 * therefore builds a hash table for a column when it is first searched for equality. The hash only
 * narrows the search, and SQLite checks the condition itself.
 *
 * SQLite groups rows by sorting them. For a map, the table brings equal rows together by hashing
 * instead, which is several times faster. */
#include "hash.h"
#include "value_type.h"
#include "sql_private.h"

#define ROW_COLUMN "#row" /* the primary key; a table without one would have a column `rowid` */
#define GROUP_COLUMNS_MAX 4
#define PREFETCH_ROWS 8u
#define CELL_MISSING UINT32_MAX
#define CELL_ROW (UINT32_MAX - 1)

struct table {
    sqlite3_vtab base;
    struct sql_engine *engine;
    struct sql_table *table;
    uint32_t count, width;  /* declared columns, and cells of a row */
    uint32_t total, mask;   /* rows; buckets of a hash table, minus one */
    const uint8_t **starts; /* of all rows, once there is a hash table */
    struct {
        uint32_t index, cell; /* in `table`, and in a row */
        uint32_t *chains;     /* the first row + 1 of each bucket, then the next of each row */
    } columns[];
};

struct cursor {
    sqlite3_vtab_cursor base;
    const uint32_t *next;  /* the chain of a hash table, or NULL */
    uint32_t *groups;      /* owned: from table_group */
    const uint32_t *order; /* the position in `groups`, or NULL */
    uint32_t row, segment, left;
    const uint8_t *at;
    struct sql_cell cells[];
};

struct attachment {
    struct sql_engine *engine;
    struct sql_table *table;
};

static int table_connect(sqlite3 *db, void *context, int argc, const char *const *argv,
                         sqlite3_vtab **out, char **error)
{
    const struct attachment *attachment = context;
    const struct sql_table *source = attachment->table;
    struct table *table = calloc(1, sizeof(*table) + (source->count + 1) * sizeof(*table->columns));
    sqlite3_str *schema = sqlite3_str_new(db);
    char *text;
    int code;

    (void)argc, (void)argv;
    sqlite3_str_appendall(schema, "CREATE TABLE x(");
    for (uint32_t i = 0; table && i < source->count; i++) {
        const struct sql_column *column = &source->columns[i];

        if (!sql_is_declared(column))
            continue;
        sqlite3_str_appendf(schema, "\"%w\" %s%s,", column->name, column->is_key ? "TEXT" : "BLOB",
                            column->is_hidden ? " HIDDEN" : "");
        table->columns[table->count].index = i;
        table->columns[table->count++].cell = column->is_needed ? table->width++ : CELL_MISSING;
    }
    sqlite3_str_appendall(schema, "\"" ROW_COLUMN "\" HIDDEN PRIMARY KEY) WITHOUT ROWID");
    text = sqlite3_str_finish(schema);
    code = table && text ? sqlite3_declare_vtab(db, text) : SQLITE_NOMEM;
    sqlite3_free(text);
    if (code != SQLITE_OK) {
        *error = sqlite3_mprintf("%s", sqlite3_errmsg(db));
        free(table);
        return code;
    }
    table->columns[table->count].cell = CELL_ROW;
    table->engine = attachment->engine;
    table->table = attachment->table;
    for (uint32_t i = 0; i < source->rows_count; i++)
        table->total += source->rows[i].count;
    *out = &table->base;
    return SQLITE_OK;
}

static int table_disconnect(sqlite3_vtab *base)
{
    struct table *table = (struct table *)base;

    for (uint32_t i = 0; i < table->count; i++)
        sqlite3_free(table->columns[i].chains);
    sqlite3_free(table->starts);
    free(table);
    return SQLITE_OK;
}

/* --- planning */

/* Returns whether a constraint compares a declared column in the usual way. */
static bool table_may_use(const struct table *table, sqlite3_index_info *info, int i)
{
    return info->aConstraint[i].usable && info->aConstraint[i].iColumn >= 0 &&
           info->aConstraint[i].iColumn < (int)table->count && !sqlite3_vtab_in(info, i, -1) &&
           strcasecmp(sqlite3_vtab_collation(info, i), "BINARY") == 0;
}

static const char *table_operator(unsigned op)
{
    return op == SQLITE_INDEX_CONSTRAINT_EQ   ? "="
           : op == SQLITE_INDEX_CONSTRAINT_GT ? ">"
           : op == SQLITE_INDEX_CONSTRAINT_GE ? ">="
           : op == SQLITE_INDEX_CONSTRAINT_LT ? "<"
           : op == SQLITE_INDEX_CONSTRAINT_LE ? "<="
                                              : NULL;
}

/* Records the used columns, and the comparisons with constants as an SQL condition. */
static int table_record(struct table *table, sqlite3_index_info *info)
{
    struct sql_table *source = table->table;
    sqlite3_str *text = sqlite3_str_new(NULL);
    size_t offset = source->scans->size;
    int used = 0;
    bool is_ok;

    for (uint32_t i = 0; i < table->count; i++)
        source->columns[table->columns[i].index].is_needed |=
            info->colUsed >> (i < 63 ? i : 63) & 1;
    for (int i = 0; i < info->nConstraint; i++) {
        const char *symbol = table_operator(info->aConstraint[i].op);
        const struct sql_column *column;
        sqlite3_value *value;
        int type;

        if (!symbol || !table_may_use(table, info, i) || sqlite3_vtab_rhs_value(info, i, &value))
            continue;
        type = sqlite3_value_type(value);
        column = &source->columns[table->columns[info->aConstraint[i].iColumn].index];
        /* SQLite reports 7.0 as an integer, whose text is another key. */
        if (type != SQLITE_TEXT && (type != SQLITE_INTEGER || column->is_key))
            continue;
        sqlite3_str_appendall(text, used ? " AND " : "");
        if (column->is_paired)
            sqlite3_str_appendall(text, type == SQLITE_TEXT ? "\"#stored\"" : "\"#number\"");
        sqlite3_str_appendf(text, column->is_paired ? "(\"%w\")" : "\"%w\"", column->name);
        sqlite3_str_appendf(text, type == SQLITE_TEXT ? " %s %Q" : " %s %s", symbol,
                            sqlite3_value_text(value));
        info->aConstraintUsage[i].argvIndex = ++used;
    }
    is_ok =
        sqlite3_str_errcode(text) == SQLITE_OK &&
        buffer_append(source->scans, sqlite3_str_value(text), (size_t)sqlite3_str_length(text)) &&
        buffer_append(source->scans, "", 1);
    sqlite3_free(sqlite3_str_finish(text));
    info->estimatedCost = used ? 1e3 : 1e6;
    info->idxStr =
        sqlite3_mprintf(SQL_SCAN_MARK "%llu %s", (unsigned long long)offset, source->name);
    info->needToFreeIdxStr = 1;
    return is_ok && info->idxStr ? SQLITE_OK : SQLITE_NOMEM;
}

/* Offers to bring the rows of each group together. A negative plan number lists the cells of the
 * GROUP BY, plus one, in 7 bits each. */
static void table_offer_groups(const struct table *table, sqlite3_index_info *info)
{
    int cells = 0;

    if (sqlite3_vtab_distinct(info) != 1 || info->nOrderBy > GROUP_COLUMNS_MAX)
        return;
    for (int i = 0; i < info->nOrderBy; i++) {
        if (info->aOrderBy[i].iColumn < 0 || table->columns[info->aOrderBy[i].iColumn].cell >= 127)
            return;
        cells = cells << 7 | (int)(table->columns[info->aOrderBy[i].iColumn].cell + 1);
    }
    info->idxNum = -cells;
    info->orderByConsumed = cells != 0;
}

static int table_best_index(sqlite3_vtab *base, sqlite3_index_info *info)
{
    struct table *table = (struct table *)base;

    if (table->table->scans)
        return table_record(table, info);
    info->estimatedRows = table->total + 1ll;
    info->estimatedCost = table->total + 20.;
    if (table->engine->may_hash_groups)
        table_offer_groups(table, info);
    for (int i = 0; table->table->is_joined && i < info->nConstraint; i++) {
        sqlite3_value *value;

        if (info->aConstraint[i].op != SQLITE_INDEX_CONSTRAINT_EQ ||
            !table_may_use(table, info, i) ||
            table->columns[info->aConstraint[i].iColumn].cell == CELL_MISSING)
            continue;
        /* The maps have applied comparisons with constants, so they no longer narrow anything. */
        if (sqlite3_vtab_rhs_value(info, i, &value) == SQLITE_OK)
            continue;
        info->aConstraintUsage[i].argvIndex = 1;
        info->idxNum = info->aConstraint[i].iColumn + 1;
        info->estimatedRows = 4;
        info->estimatedCost = 10;
        break;
    }
    return SQLITE_OK;
}

/* --- hash tables */

/* Values that may compare as equal get the same hash. After a CAST, SQLite compares text that looks
 * like a number as that number. */
static uint32_t table_hash(struct table *table, const struct sql_cell *cell)
{
    double number = cell->type == SQLITE_INTEGER ? (double)cell->integer : cell->real;

    if (cell->type == SQLITE_TEXT || cell->type == SQLITE_BLOB) {
        if (!sql_is_number(cell->bytes))
            return (uint32_t)hash_xxh64(0, cell->bytes.data, cell->bytes.size) & table->mask;
        number = sql_real(cell->bytes);
    }
    number += 0.0; /* -0 equals 0 */
    return (uint32_t)hash_xxh64(1, &number, sizeof(number)) & table->mask;
}

static bool table_find_rows(struct table *table)
{
    struct sql_cell cell;
    uint32_t row = 0;

    table->starts = sqlite3_malloc64((table->total + 1ull) * sizeof(*table->starts));
    for (uint32_t i = 0; table->starts && i < table->table->rows_count; i++) {
        const uint8_t *at = table->table->rows[i].cells.data;

        for (uint32_t left = table->table->rows[i].count; left > 0; left--) {
            table->starts[row++] = at;
            for (uint32_t c = 0; c < table->width; c++)
                at = sql_cell_take(at, &cell);
        }
    }
    while (table->mask < table->total)
        table->mask = table->mask * 2 + 1;
    return table->starts != NULL;
}

static uint32_t *table_chains(struct table *table, int column)
{
    uint32_t *chains = table->columns[column].chains;

    if (chains || (!table->starts && !table_find_rows(table)))
        return chains;
    chains = sqlite3_malloc64((table->mask + 1ull + table->total) * sizeof(*chains));
    if (!chains)
        return NULL;
    memset(chains, 0, (table->mask + 1ull) * sizeof(*chains));
    for (uint32_t row = table->total; row-- > 0;) {
        const uint8_t *at = table->starts[row];
        struct sql_cell cell;
        uint32_t bucket;

        for (uint32_t c = 0; c <= table->columns[column].cell; c++)
            at = sql_cell_take(at, &cell);
        if (cell.type == SQLITE_NULL)
            continue;
        bucket = table_hash(table, &cell);
        chains[table->mask + 1 + row] = chains[bucket];
        chains[bucket] = row + 1;
    }
    return table->columns[column].chains = chains;
}

/* --- groups */

/* Reads the cells of a row that a plan number lists, so that equal values have equal cells. */
static void group_key(const uint8_t *row, int listed, struct sql_cell *key)
{
    for (; listed > 0; listed >>= 7, key++) {
        const uint8_t *at = row;

        for (int c = listed & 127; c > 0; c--)
            at = sql_cell_take(at, key);
        if (key->type == SQLITE_FLOAT && key->real >= -0x1p63 && key->real < 0x1p63 &&
            (double)(int64_t)key->real == key->real)
            *key = (struct sql_cell){.type = SQLITE_INTEGER, .integer = (int64_t)key->real};
    }
}

static uint64_t group_hash(int listed, const struct sql_cell *key)
{
    uint64_t hash = 0;

    for (; listed > 0; listed >>= 7, key++) {
        if (key->type == SQLITE_TEXT || key->type == SQLITE_BLOB)
            hash = hash_xxh64(hash, key->bytes.data, key->bytes.size);
        else if (key->type != SQLITE_NULL)
            hash = hash_xxh64(hash, &key->integer, sizeof(key->integer));
    }
    return hash;
}

static bool group_has(const uint8_t *first, int listed, const struct sql_cell *key)
{
    struct sql_cell cells[GROUP_COLUMNS_MAX], *cell = cells;

    group_key(first, listed, cells);
    for (; listed > 0; listed >>= 7, key++, cell++)
        if (cell->type != key->type ||
            (key->type == SQLITE_TEXT || key->type == SQLITE_BLOB
                 ? !slice_equal(cell->bytes, key->bytes)
                 : key->type != SQLITE_NULL && cell->integer != key->integer))
            return false;
    return true;
}

/* Sets `leaders` to the first row of each row's group. Returns false if memory runs out. */
static bool table_find_leaders(const struct table *table, int listed, uint32_t *leaders)
{
    size_t size = 2 * (table->mask + 1ull);
    uint32_t *buckets = calloc(size, sizeof(*buckets)); /* a leader + 1 */

    if (!buckets)
        return false;
    for (uint32_t row = 0; row < table->total; row++) {
        struct sql_cell key[GROUP_COLUMNS_MAX];
        size_t at;

        group_key(table->starts[row], listed, key);
        at = group_hash(listed, key) & (size - 1);
        while (buckets[at] && !group_has(table->starts[buckets[at] - 1], listed, key))
            at = (at + 1) & (size - 1);
        if (!buckets[at])
            buckets[at] = row + 1;
        leaders[row] = buckets[at] - 1;
    }
    free(buckets);
    return true;
}

/* Returns the numbers of all rows after a counting sort by group, followed by `total`. */
static uint32_t *table_group(struct table *table, int listed)
{
    size_t total = table->total;
    uint32_t *order = sqlite3_malloc64((total + 1) * sizeof(*order));
    uint32_t *leaders = calloc(2 * total + 1, sizeof(*leaders)), *offsets;

    if (!order || !leaders || (!table->starts && !table_find_rows(table)) ||
        !table_find_leaders(table, listed, leaders)) {
        sqlite3_free(order);
        free(leaders);
        return NULL;
    }
    offsets = leaders + total;
    for (uint32_t row = 0; row < total; row++)
        offsets[leaders[row] + 1]++;
    for (uint32_t row = 0; row < total; row++)
        offsets[row + 1] += offsets[row];
    for (uint32_t row = 0; row < total; row++)
        order[offsets[leaders[row]]++] = row;
    order[total] = table->total;
    free(leaders);
    return order;
}

/* --- cursors */

static int cursor_open(sqlite3_vtab *base, sqlite3_vtab_cursor **out)
{
    struct cursor *cursor =
        calloc(1, sizeof(*cursor) + ((struct table *)base)->width * sizeof(*cursor->cells));

    if (!cursor)
        return SQLITE_NOMEM;
    *out = &cursor->base;
    return SQLITE_OK;
}

static int cursor_close(sqlite3_vtab_cursor *cursor)
{
    sqlite3_free(((struct cursor *)cursor)->groups);
    free(cursor);
    return SQLITE_OK;
}

/* Moves to a row, which in a full scan is the next one. A number beyond the rows ends the scan. */
static int cursor_load(struct cursor *cursor, uint32_t row)
{
    const struct table *table = (struct table *)cursor->base.pVtab;

    cursor->row = row;
    if (row >= table->total)
        return SQLITE_OK;
    /* The rows of a group are scattered, so each would miss the CPU cache twice. */
    if (cursor->order && cursor->order - cursor->groups + 2 * PREFETCH_ROWS < table->total) {
        __builtin_prefetch(&table->starts[cursor->order[2 * PREFETCH_ROWS]]);
        __builtin_prefetch(table->starts[cursor->order[PREFETCH_ROWS]]);
        __builtin_prefetch(table->starts[cursor->order[PREFETCH_ROWS]] + 32);
    }
    if (cursor->next || cursor->order) {
        cursor->at = table->starts[row];
    } else {
        for (; cursor->left == 0; cursor->segment++) {
            cursor->left = table->table->rows[cursor->segment].count;
            cursor->at = table->table->rows[cursor->segment].cells.data;
        }
        cursor->left--;
    }
    for (uint32_t i = 0; i < table->width; i++)
        cursor->at = sql_cell_take(cursor->at, &cursor->cells[i]);
    return SQLITE_OK;
}

static int cursor_filter(sqlite3_vtab_cursor *base, int column, const char *text, int argc,
                         sqlite3_value **argv)
{
    struct cursor *cursor = (struct cursor *)base;
    struct table *table = (struct table *)base->pVtab;
    const uint32_t *chains;
    struct sql_cell cell;

    (void)text, (void)argc;
    cursor->next = cursor->order = NULL;
    cursor->segment = cursor->left = 0;
    if (column == 0)
        return cursor_load(cursor, 0);
    if (column < 0) {
        cursor->order = cursor->groups =
            cursor->groups ? cursor->groups : table_group(table, -column);
        return cursor->order ? cursor_load(cursor, *cursor->order) : SQLITE_NOMEM;
    }
    chains = table_chains(table, column - 1);
    if (!chains)
        return SQLITE_NOMEM;
    cursor->next = chains + table->mask + 1;
    cell = sql_cell_of(argv[0]);
    return cursor_load(cursor,
                       (cell.type == SQLITE_NULL ? 0 : chains[table_hash(table, &cell)]) - 1);
}

static int cursor_next(sqlite3_vtab_cursor *base)
{
    struct cursor *cursor = (struct cursor *)base;

    if (cursor->order)
        return cursor_load(cursor, *++cursor->order);
    return cursor_load(cursor, cursor->next ? cursor->next[cursor->row] - 1 : cursor->row + 1);
}

static int cursor_is_done(sqlite3_vtab_cursor *base)
{
    return ((struct cursor *)base)->row >= ((struct table *)base->pVtab)->total;
}

static void cursor_refuse(const struct table *table, sqlite3_context *context, struct slice key)
{
    (void)sql_fail(table->engine->error, STATUS_TOO_LARGE,
                   "the file or Redis collection \"%.*s\" exceeds %u MiB or was uploaded in parts, "
                   "so a query cannot read its "
                   "contents or size; exclude that key with WHERE, in its first condition",
                   (int)key.size, key.data, VALUE_INLINED_MAX >> 20);
    sqlite3_result_error_toobig(context);
}

static int cursor_column(sqlite3_vtab_cursor *base, sqlite3_context *context, int column)
{
    const struct cursor *cursor = (struct cursor *)base;
    uint32_t index = ((struct table *)base->pVtab)->columns[column].cell;
    const struct sql_cell *cell = index < CELL_ROW ? &cursor->cells[index] : NULL;

    if (index == CELL_ROW)
        sqlite3_result_int64(context, cursor->row);
    else if (!cell)
        sqlite3_result_error(context, "the statement uses a column that was not read", -1);
    else if (cell->type == SQL_UNREADABLE)
        cursor_refuse((struct table *)base->pVtab, context, cell->bytes);
    else if (cell->type == SQLITE_INTEGER)
        sqlite3_result_int64(context, cell->integer);
    else if (cell->type == SQLITE_FLOAT)
        sqlite3_result_double(context, cell->real);
    else if (cell->type == SQLITE_TEXT)
        sqlite3_result_text(context, (const char *)cell->bytes.data, (int)cell->bytes.size,
                            SQLITE_STATIC);
    else if (cell->type == SQLITE_BLOB)
        sqlite3_result_blob(context, cell->bytes.data, (int)cell->bytes.size, SQLITE_STATIC);
    return SQLITE_OK;
}

static const sqlite3_module TABLE_MODULE = {.xConnect = table_connect,
                                            .xBestIndex = table_best_index,
                                            .xDisconnect = table_disconnect,
                                            .xOpen = cursor_open,
                                            .xClose = cursor_close,
                                            .xFilter = cursor_filter,
                                            .xNext = cursor_next,
                                            .xEof = cursor_is_done,
                                            .xColumn = cursor_column};

int sql_table_attach(struct sql_engine *engine, struct sql_table *table)
{
    struct attachment *attachment = malloc(sizeof(*attachment));

    if (!attachment)
        return SQLITE_NOMEM;
    *attachment = (struct attachment){engine, table};
    return sqlite3_create_module_v2(engine->db, table->name, &TABLE_MODULE, attachment, free);
}

void sql_table_detach(struct sql_engine *engine, const struct sql_table *table)
{
    if (engine->db)
        (void)sqlite3_create_module(engine->db, table->name, NULL, NULL);
}
