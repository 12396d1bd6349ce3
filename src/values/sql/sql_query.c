/* sql_query.c: the steps of a query at its entry peer.
 *
 *   plan --> gather each namespace --> do the documents agree with the plan? --> reduce
 *    ^ |                                   | no
 *    | '--> list the fields of a sample,   |
 *    |      or of all documents --.        |
 *    '----------------------------'--------'
 *
 * Every repetition knows more than the last, so a query ends. */
#include <stdio.h>

#include "sql_private.h"

#define SAMPLE_DOCUMENTS 1000u
#define POSITION_DIGITS 8u        /* they precede the name of each listed field */
#define STREAM_BYTES (256u << 10) /* of gathered rows, from which a stream sends them */

struct query {
    struct sql_query base;
    struct sql_request request;
    struct sql_plan plan;
    struct sql_engine engine;
    struct sql_input *input; /* that is being gathered; NULL before the first run */
    bool is_listing;         /* its fields, and not its rows */
    bool has_listed_lookup;
    bool has_sent;        /* rows, so that the plan cannot change any more */
    size_t combined_size; /* of the gathered rows after the last run of the combiner */
    struct buffer source;
    uint8_t bytes[]; /* of the request */
};

/* --- the request */

static bool query_open_text(struct query *query, struct sql_text *text, struct slice quoted)
{
    uint8_t *scratch = malloc(quoted.size);
    bool is_ok = scratch && sql_text_open(text, jsonscan_unquote(quoted, scratch));

    free(scratch);
    return is_ok || sql_fail_rows(&query->base.error);
}

/* Replaces a leading EXPLAIN by spaces, which keeps the places of errors. */
static void query_take_explain(struct sql_plan *plan)
{
    struct sql_text *text = &plan->given;

    plan->is_explain = sql_token_is(text->first, "explain");
    while (plan->is_explain && sql_token_is(text->first, "explain query plan")) {
        memset(text->text + ((const char *)text->first->text.data - text->text), ' ',
               text->first->text.size);
        *text->first++ = (struct sql_token){0};
    }
}

static bool query_check_text(const struct sql_text *text, struct sql_error *error)
{
    if (text->first == text->end)
        return sql_fail(error, STATUS_BAD, "the statement is empty");
    if (sql_tokens_find(text->first, text->end, ";"))
        return sql_fail(error, STATUS_BAD, "a request may have only one statement");
    if (sql_token_is(text->first, "show describe desc pragma .") ||
        sql_tokens_find(text->first, text->end, "sqlite_master sqlite_schema information_schema")) {
        (void)snprintf(error->hint, sizeof(error->hint),
                       SQL_LIST_HINT ", and SELECT * shows the fields of one");
        return sql_fail(error, STATUS_BAD, "there is no schema to query");
    }
    if (sql_token_is(text->first, "create drop") && sql_token_is(text->first + 1, "index unique"))
        (void)snprintf(error->hint, sizeof(error->hint), "`gossamer index` manages indexes");
    if (sql_token_is(text->first, "alter analyze attach begin commit create delete detach drop end "
                                  "explain insert reindex release replace rollback "
                                  "savepoint update vacuum"))
        return sql_fail(error, STATUS_BAD, "a query can only read: use SELECT");
    return sql_dialect_check(text, error);
}

static bool query_parse(struct query *query)
{
    struct slice sql = slice_text("\"\""), reduce = slice_text("\"SELECT * FROM map\"");
    struct sql_error *error = &query->base.error;
    struct sql_plan *plan = &query->plan;
    struct slice params = SLICE_NONE;
    struct jsonscan scan;
    uint8_t scratch[64];

    for (bool is_open = jsonscan_open(&scan, query->request.body, '{');
         is_open && jsonscan_next(&scan);) {
        struct slice name =
            scan.name.size <= sizeof(scratch) ? jsonscan_unquote(scan.name, scratch) : SLICE_NONE;

        if (sql_name_equal(name, "params"))
            params = scan.value;
        else if (sql_name_equal(name, "omit_large"))
            query->base.omits_large = scan.value.data[0] == 't';
        else if (scan.value.data[0] == '"')
            *(sql_name_equal(name, "reduce") ? &reduce : &sql) = scan.value;
        plan->is_map_reduce |= sql_name_equal(name, "map");
    }
    if (!query_open_text(query, &plan->given, sql) ||
        !query_open_text(query, &plan->given_reduce, reduce))
        return false;
    query_take_explain(plan);
    plan->may_assume = !plan->is_explain; /* no map would disprove a misspelled name */
    for (const struct sql_token *token = plan->given.first; token < plan->given.end; token++)
        plan->has_star |= sql_token_is_star(token) || sql_token_is(token, "natural");
    return query_check_text(&plan->given, error) && query_check_text(&plan->given_reduce, error) &&
           sql_bind(plan, params, error) && sql_plan_check_reserved(&plan->given, error);
}

/* --- gathering */

static uint32_t table_width(const struct sql_table *table)
{
    uint32_t width = 0;

    for (uint32_t i = 0; i < table->count; i++)
        width += table->columns[i].is_needed;
    return width;
}

static uint32_t query_width(const struct query *query)
{
    return query->is_listing ? 1 : table_width(&query->input->output);
}

static void query_gather(struct query *query, struct sql_input *input, const char *map)
{
    struct sql_source source = {.wall_ms = query->request.wall_ms,
                                .map = slice_text(map),
                                .prefix = input->prefix,
                                .has_star = query->plan.has_star && !query->is_listing};
    bool is_short = query->is_listing ? !input->is_sampled : query->plan.limit != UINT64_MAX;
    bool may_look_up = !query->is_listing || input->lists_lookup;

    query->input = input;
    query->combined_size = 0;
    source.width = query_width(query);
    query->source.size = input->cells.size = input->rows.count = 0;
    memset(input->counts, 0, sizeof(input->counts));
    input->escapes = 0;
    for (uint32_t i = 0; i < input->table.count; i++)
        input->table.columns[i].seen = 0;
    if (!sql_source_put(&query->source, &source, &input->table))
        (void)sql_fail_rows(&query->base.error);
    query->base.next = SQL_GATHER;
    query->base.gather = (struct sql_gather){
        .ns = slice_text(input->table.name),
        .source = buffer_slice(&query->source),
        .rows_max = is_short ? SAMPLE_DOCUMENTS : SQL_ROUND_ROWS,
        .is_whole = query->is_listing,
        .has_keys = input->has_keys && may_look_up,
        .keys = buffer_slice(&input->keys),
        .terms =
            slice_of(input->terms.data, may_look_up && !input->must_scan ? input->terms.size : 0)};
}

/* Gathers the names of the fields: first of a sample, and the next time of all documents. */
static void query_list_fields(struct query *query, struct sql_input *input)
{
    char map[NS_SIZE_MAX + 256];

    for (uint32_t i = 0; i < input->table.count; i++)
        input->table.columns[i].is_needed = i == SQL_FIELDS;
    (void)snprintf(map, sizeof(map),
                   "SELECT substr(1000000000 + max(j.key), -%u) || j.value FROM (SELECT DISTINCT "
                   "\"#fields\" AS f FROM \"%s\"), json_each(f) AS j GROUP BY j.value ORDER BY 1 "
                   "LIMIT %u",
                   POSITION_DIGITS, input->table.name, SQL_COLUMNS_MAX);
    query->is_listing = true;
    query_gather(query, input, map);
}

bool sql_query_add(struct sql_query *base, struct slice output, struct slice *deferred)
{
    struct query *query = (struct query *)base;
    struct sql_input *input = query->input;
    struct reader in = reader_over(output);
    enum status status = status_from_wire(read_u8(&in));
    struct slice cells;
    uint32_t count;

    *deferred = SLICE_NONE;
    if (status != STATUS_OK)
        return sql_fail(&base->error, status == STATUS_BAD ? status : STATUS_TOO_LARGE, "%.*s",
                        (int)reader_left(&in), output.data + 1);
    for (unsigned i = 0; i < SQL_COUNTS; i++)
        input->counts[i] += read_u32(&in);
    input->escapes |= read_u32(&in);
    for (uint32_t i = 0; i < input->table.count; i++)
        if (input->table.columns[i].state != COLUMN_IGNORED)
            input->table.columns[i].seen |= read_u32(&in);
    *deferred = read_slice(&in, read_u32(&in));
    count = read_u32(&in);
    cells = read_slice(&in, reader_left(&in));
    if (in.is_bad || !sql_cells_are_valid(cells, (uint64_t)count * query_width(query)))
        return sql_fail(&base->error, STATUS_BAD, "a peer has sent an invalid result");
    if (sql_query_size(base) + cells.size > base->bytes_max ||
        count > INT32_MAX - input->rows.count ||
        !buffer_append(&input->cells, cells.data, cells.size))
        return sql_fail_rows(&base->error);
    input->rows.count += count;
    return true;
}

bool sql_query_has_enough(const struct sql_query *base)
{
    const struct query *query = (const struct query *)base;
    const struct sql_input *input = query->input;

    if (query->is_listing)
        return !input->is_sampled && input->counts[COUNT_DOCUMENTS] >= SAMPLE_DOCUMENTS;
    if (query->plan.combine)
        return input->cells.size > base->bytes_max / 4 &&
               input->cells.size > 2 * query->combined_size;
    if (query->plan.is_stream)
        return input->cells.size + input->rows.count >= STREAM_BYTES;
    return input->counts[COUNT_DOCUMENTS] > 0 && input->rows.count >= query->plan.limit;
}

size_t sql_query_size(const struct sql_query *base)
{
    const struct sql_plan *plan = &((const struct query *)base)->plan;
    size_t size = base->rows.size;

    for (uint32_t i = 0; i < plan->input_count; i++)
        size += plan->inputs[i].cells.size;
    return size;
}

/* Makes the gathered rows of an input available as a table. */
static int query_attach(struct query *query, struct sql_input *input, bool is_joined)
{
    input->rows.cells = buffer_slice(&input->cells);
    input->output.rows = &input->rows;
    input->output.rows_count = 1;
    input->output.is_joined = is_joined;
    return sql_table_attach(&query->engine, &input->output);
}

/* Replaces the gathered rows by those of the combiner, unless there is no memory for both. */
static void query_combine(struct query *query)
{
    struct sql_input *input = query->input;
    size_t size = input->cells.size, most = query->base.bytes_max;
    struct buffer cells = {.max = most > size ? most - size : 0};
    uint32_t count = 0;

    if (query_attach(query, input, false) != SQLITE_OK) {
        (void)sql_engine_fail(&query->engine);
    } else if (sql_map_evaluate(&query->engine, slice_text(query->plan.combine), query_width(query),
                                &cells, &count)) {
        struct buffer gathered = input->cells;

        input->cells = cells;
        input->cells.max = gathered.max;
        input->rows.count = count;
        cells = gathered;
    }
    buffer_close(&cells);
    query->combined_size = input->cells.size;
    query->base.next = SQL_CONTINUE;
}

/* --- results */

static bool query_put_row(struct query *query, const struct sql_cell *cells, uint32_t count)
{
    struct buffer *out = &query->base.rows;
    bool is_ok = true;

    for (uint32_t i = 0; is_ok && i < count; i++)
        is_ok = buffer_append(out, i ? "," : "[", 1) && sql_cell_json(out, &cells[i]);
    return (is_ok && buffer_append(out, "]\n", 2) &&
            sql_query_size(&query->base) <= query->base.bytes_max) ||
           sql_fail_rows(&query->base.error);
}

static void query_finish(struct query *query)
{
    query->base.next = SQL_DONE;
    if (!sql_warnings(&query->plan, &query->engine, &query->base.warnings))
        (void)sql_fail_rows(&query->base.error);
}

static bool query_uses_index(const struct query *query, const struct sql_input *input)
{
    struct slice terms = buffer_slice(&input->terms);

    return sql_terms_use(terms, slice_text(input->table.name), query->base.indexes).size > 0;
}

static void query_explain_stage(struct query *query, const char *stage, const char *place,
                                const char *statement)
{
    struct sql_cell cells[] = {sql_cell_text(slice_text(stage)), sql_cell_text(slice_text(place)),
                               sql_cell_text(slice_text(statement))};

    (void)query_put_row(query, cells, SQL_COUNT(cells));
}

static void query_explain(struct query *query)
{
    static const char COLUMNS[] = "[\"stage\",\"runs_on\",\"statement\"]";
    const struct sql_plan *plan = &query->plan;

    query->base.columns.size = 0;
    (void)buffer_append(&query->base.columns, COLUMNS, strlen(COLUMNS));
    for (uint32_t i = 0; i < plan->input_count; i++) {
        const struct sql_input *input = &plan->inputs[i];
        const char *place = "one replica of each partition";

        if (input->has_keys)
            place = "the entry peer, which reads only the named keys";
        else if (query_uses_index(query, input))
            place = "the entry peer, which reads the keys from an index unless they are too many";
        query_explain_stage(query, "map", place, input->map);
        memset(query->plan.inputs[i].counts, 0, sizeof(input->counts));
    }
    query_explain_stage(query, "reduce",
                        plan->is_stream ? "the entry peer, as rows arrive" : "the entry peer",
                        plan->reduce);
    query_finish(query);
}

/* Records the types in the rows that the map of a MapReduce has produced. */
static void input_classify(struct sql_input *input)
{
    uint32_t width = table_width(&input->output);
    const uint8_t *at = input->cells.data;
    struct sql_cell cell;

    for (uint32_t row = 0; row < input->rows.count; row++) {
        for (uint32_t i = 0; i < width; i++) {
            at = sql_cell_take(at, &cell);
            input->output.columns[i].seen |= sql_cell_seen(&cell);
        }
    }
}

/* Runs the reduce on the gathered rows, and frees them. */
static void query_reduce(struct query *query)
{
    struct sql_plan *plan = &query->plan;
    struct sql_cell *cells = malloc(plan->column_count * sizeof(*cells));
    sqlite3_stmt *statement = NULL;
    int code = cells ? SQLITE_OK : SQLITE_NOMEM;

    if (plan->is_map_reduce)
        input_classify(plan->inputs);
    for (uint32_t i = 0; code == SQLITE_OK && i < plan->input_count; i++)
        code = query_attach(query, &plan->inputs[i], true);
    if (code == SQLITE_OK)
        code = sqlite3_prepare_v2(query->engine.db, plan->reduce, -1, &statement, NULL);
    while (statement && (code = sqlite3_step(statement)) == SQLITE_ROW) {
        for (uint32_t i = 0; i < plan->column_count; i++) {
            cells[i] = sql_cell_of(sqlite3_column_value(statement, (int)i));
            (void)sql_pair_open(&cells[i]);
        }
        if (!query_put_row(query, cells, plan->column_count))
            break;
    }
    if (code != SQLITE_DONE)
        (void)sql_engine_fail(&query->engine);
    else
        (void)sql_check_result(plan, &query->engine);
    (void)sqlite3_finalize(statement);
    free(cells);
    for (uint32_t i = 0; i < plan->input_count; i++) {
        buffer_clear(&plan->inputs[i].cells, 0);
        plan->inputs[i].rows.count = 0;
    }
    query->has_sent = true;
    if (plan->is_stream && !query->base.is_gathered)
        query->base.next = SQL_CONTINUE;
    else
        query_finish(query);
}

/* --- steps */

/* Returns whether the fields must be listed, because the query itself will not read the documents
 * that decide what its names mean. */
static bool query_must_list(const struct query *query, const struct sql_input *input)
{
    const struct sql_plan *plan = &query->plan;

    if (plan->is_explain && !input->is_sampled)
        return true;
    if (input->is_complete)
        return false;
    /* A natural join depends on fields that the statement does not name. */
    return sql_tokens_find(plan->given.first, plan->given.end, "natural") ||
           (input->is_in_doubt && (query->request.is_split || input->has_keys ||
                                   query_uses_index(query, input) || plan->limit != UINT64_MAX));
}

static void query_plan(struct query *query)
{
    struct sql_plan *plan = &query->plan;
    struct sql_input *wanted;

    query->is_listing = query->engine.has_mixed_types = query->engine.has_rounded = false;
    query->engine.has_mixed_codes = query->engine.has_mixed_words = false;
    query->engine.escapes = query->engine.latest_escapes = 0;
    for (uint32_t i = 0; i < plan->input_count; i++)
        buffer_clear(&plan->inputs[i].cells, 0);
    if (sql_plan(plan, &query->engine, &query->base.columns, &wanted) == PLAN_FAILED)
        return;
    for (uint32_t i = 0; !wanted && i < plan->input_count; i++)
        wanted = query_must_list(query, &plan->inputs[i]) ? &plan->inputs[i] : NULL;
    if (query->request.is_split && plan->input_count != 1)
        (void)sql_fail(&query->base.error, STATUS_BAD,
                       "the parameter `split` needs a statement on one namespace");
    else if (wanted)
        query_list_fields(query, wanted);
    else if (plan->is_explain)
        query_explain(query);
    else if (plan->input_count > 0)
        query_gather(query, plan->inputs, plan->inputs->map);
    else
        query_reduce(query);
}

/* Records what a gather has shown about its namespace. Returns whether the plan agrees with it. */
static bool query_verify(struct query *query, bool is_complete)
{
    struct sql_input *input = query->input;
    bool is_confirmed = true;

    input->is_complete |= is_complete;
    if (is_complete && input->counts[COUNT_DOCUMENTS] == 0) {
        input->is_empty = input->is_sampled = true;
        if (!query->base.is_configured && input->prefix.size == 0)
            sql_describe_unknown(input,
                                 query->plan.scope.size ? SLICE_NONE : query->base.namespaces);
        return true;
    }
    for (uint32_t i = SQL_BUILT_IN; i < input->table.count; i++) {
        struct sql_column *column = &input->table.columns[i];

        if (column->state == COLUMN_ASSUMED && !column->seen) {
            query->plan.may_assume = is_confirmed = false;
            column->state = COLUMN_WATCHED;
        } else if (column->seen) {
            is_confirmed &= column->state != COLUMN_WATCHED;
            column->state = COLUMN_KNOWN;
        }
    }
    return is_confirmed;
}

static struct slice field_name(const struct slice *field)
{
    return slice_of(field->data + POSITION_DIGITS, field->size - POSITION_DIGITS);
}

static int field_by_position(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static int field_by_name(const void *a, const void *b)
{
    int order = slice_compare(field_name(a), field_name(b));

    return order ? order : field_by_position(b, a);
}

/* Declares the listed fields by their highest position in any document, and then by name. That
 * order does not depend on which replica has listed what. */
static void query_learn_fields(struct query *query)
{
    struct sql_input *input = query->input;
    struct slice *fields = malloc((input->rows.count + 1ull) * sizeof(*fields));
    const uint8_t *at = input->cells.data;
    size_t count = 0, distinct = 0;
    struct sql_cell cell;

    if (!fields) {
        (void)sql_fail_rows(&query->base.error);
        return;
    }
    for (uint32_t i = 0; i < input->rows.count; i++) {
        at = sql_cell_take(at, &cell);
        if (cell.type == SQLITE_TEXT && cell.bytes.size >= POSITION_DIGITS)
            fields[count++] = cell.bytes;
    }
    qsort(fields, count, sizeof(*fields), field_by_name);
    for (size_t i = 0; i < count; i++)
        if (i == 0 || !slice_equal(field_name(&fields[i]), field_name(&fields[distinct - 1])))
            fields[distinct++] = fields[i];
    qsort(fields, distinct, sizeof(*fields), field_by_position);
    for (size_t i = 0; i < distinct; i++)
        sql_plan_learn(&query->plan, input, field_name(&fields[i]));
    free(fields);
}

static void query_listed(struct query *query)
{
    struct sql_input *input = query->input;
    size_t count = input->table.count;

    query_learn_fields(query);
    for (uint32_t i = SQL_BUILT_IN; i < count; i++)
        if (input->table.columns[i].state == COLUMN_ASSUMED)
            input->table.columns[i].state = COLUMN_WATCHED;
    input->table.columns[SQL_VALUE].is_hidden &= !sql_plan_is_full(input) &&
                                                 input->counts[COUNT_PLAIN] == 0 &&
                                                 input->counts[COUNT_DOCUMENTS] > 0;
    input->is_listed |= query->base.is_gathered && !query->base.is_lookup;
    (void)query_verify(query, query->base.is_gathered && !query->base.is_lookup);
    query->has_listed_lookup |= input->lists_lookup;
    input->lists_lookup = false;
    input->is_sampled = true;
    if (query->base.error.status == STATUS_OK)
        query_plan(query);
}

/* Returns whether SELECT * lacks a column for the documents that were read, or may lack one for
 * those that follow the first rows of a stream. */
static bool query_star_is_short(const struct query *query)
{
    const struct sql_input *input = query->input;

    return query->plan.has_star && !query->has_sent &&
           (input->counts[COUNT_UNLISTED] > 0 ||
            (input->counts[COUNT_PLAIN] > 0 && input->table.columns[SQL_VALUE].is_hidden) ||
            (query->plan.is_stream && !query->base.is_gathered && !input->is_listed));
}

static void query_gathered(struct query *query)
{
    struct sql_input *input = query->input;
    struct sql_plan *plan = &query->plan;
    bool is_confirmed = query_verify(query, query->base.is_gathered && !query->base.is_lookup &&
                                                !query->request.is_split);
    bool is_short;

    if (query->base.is_lookup && !input->has_keys && !input->must_scan && !query->has_sent &&
        sql_blanks_are_in_doubt(&input->table)) {
        input->must_scan = true;
        is_confirmed = false;
    } else if (query->base.error.status == STATUS_OK) {
        is_confirmed &=
            sql_check_types(plan, !query->has_sent, plan->is_stream && !query->base.is_gathered,
                            &query->base.error);
    }
    if (query->base.error.status != STATUS_OK)
        return;
    is_short = query_star_is_short(query);
    input->lists_lookup = is_short && query->base.is_lookup && !query->has_listed_lookup;
    if (is_short && input->is_listed && input->table.columns[SQL_VALUE].is_hidden)
        is_confirmed = input->table.columns[SQL_VALUE].is_hidden = false; /* it has all fields */
    if (!is_confirmed && query->has_sent)
        (void)sql_fail(&query->base.error, STATUS_BAD,
                       "an alias in the statement is also the name of a field: choose another");
    else if ((is_short && !input->is_listed) ||
             (input->counts[COUNT_DOCUMENTS] == 0 && !input->is_sampled))
        query_list_fields(query, input); /* in the second case, to learn whether it exists */
    else if (!is_confirmed)
        query_plan(query);
    else if (input + 1 < plan->inputs + plan->input_count)
        query_gather(query, input + 1, input[1].map);
    else
        query_reduce(query);
}

/* Maps the last rows of a gather. Returns false if the query has failed. */
static bool query_map_given(struct query *query)
{
    struct sql_query *base = &query->base;
    struct sql_map map = {.space = base->space,
                          .source = base->gather.source,
                          .given = base->given,
                          .is_final = true,
                          .omits_large = base->omits_large,
                          .memory = query->request.memory};
    struct slice deferred;

    sql_map_run(&map, NULL, &query->engine);
    if (base->error.status == STATUS_OK)
        (void)!sql_query_add(base, buffer_slice(&map.output), &deferred);
    buffer_close(&map.output);
    return base->error.status == STATUS_OK;
}

/* The connection stays open between runs, because opening it costs as much as a small query. */
static void query_run(struct work *work, const struct store *store)
{
    struct query *query = (struct query *)work;

    (void)store;
    if (!query->input) {
        if (sql_engine_open(&query->engine) && query_parse(query))
            query_plan(query);
    } else if (query->base.given.size == 0 || query_map_given(query)) {
        if (query->is_listing)
            query_listed(query);
        else if (query->plan.combine && !query->base.is_gathered)
            query_combine(query);
        else
            query_gathered(query);
    }
    for (uint32_t i = 0; i < query->plan.input_count; i++) /* to free its hash tables */
        sql_table_detach(&query->engine, &query->plan.inputs[i].output);
    if (query->base.error.status != STATUS_OK)
        query->base.next = SQL_FAILED;
    if (query->base.next == SQL_DONE || query->base.next == SQL_FAILED)
        sql_engine_close(&query->engine);
}

struct sql_query *sql_query_new(const struct sql_request *request)
{
    size_t size = request->body.size + request->scope.size;
    struct query *query = calloc(1, sizeof(*query) + size);
    struct writer out;

    if (!query)
        return NULL;
    out = writer_over(query->bytes, size);
    write_slice(&out, request->body);
    write_slice(&out, request->scope);
    query->request = *request;
    query->request.body.data = query->bytes;
    query->plan.scope = slice_of(query->bytes + request->body.size, request->scope.size);
    query->base.work.run = query_run;
    query->engine = (struct sql_engine){.wall_ms = request->wall_ms,
                                        .memory = request->memory,
                                        .work = &query->base.work,
                                        .error = &query->base.error};
    buffer_init(&query->base.columns, SQL_VALUE_MAX);
    buffer_init(&query->base.warnings, SQL_VALUE_MAX);
    buffer_init(&query->base.rows, SIZE_MAX / 2);
    buffer_init(&query->source, SQL_SOURCE_MAX);
    return &query->base;
}

void sql_query_delete(struct sql_query *base)
{
    struct query *query = (struct query *)base;

    if (!query)
        return;
    sql_engine_close(&query->engine);
    sql_plan_close(&query->plan);
    buffer_close(&base->columns);
    buffer_close(&base->warnings);
    buffer_close(&base->rows);
    buffer_close(&query->source);
    free(query);
}
