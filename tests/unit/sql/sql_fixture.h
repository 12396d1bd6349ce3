/* sql_fixture.h: runs queries against rows in one store, as a cluster of one peer would. */
#ifndef GOSSAMER_SQL_FIXTURE_H
#define GOSSAMER_SQL_FIXTURE_H

#include <jansson.h>

#include "crdt.h"
#include "sql.h"

#define SQL_FIXTURE_NOW 1790000000000ull /* ms */

struct sql_fixture {
    const struct crdt_value *sibling; /* if set, new rows also get this concurrent value */
    struct store_memory *memory;
    struct store store;
    struct sql_space space;
    uint64_t stamp, wall_ms, sql_memory;
    uint32_t rows_max; /* of each map; with a small number, many maps contribute to a result */
    const char *scope;
    bool is_configured, combines_early;
    /* of the last query */
    struct sql_error error;
    uint32_t gathers, maps, pages;
};

void sql_fixture_open(struct sql_fixture *fixture);
void sql_fixture_close(struct sql_fixture *fixture);
void sql_fixture_put(struct sql_fixture *fixture, const char *ns, const char *key,
                     const char *value);
/* Stores a row with one value. The name may be that of an element. */
void sql_fixture_row(struct sql_fixture *fixture, const char *ns, struct slice name,
                     const struct crdt_value *value);
/* Runs the body of a request. Returns {"columns", "rows", "warnings"}, or NULL with `error` set. */
json_t *sql_fixture_request(struct sql_fixture *fixture, const char *body);
/* Does the same for a statement without parameters. */
json_t *sql_fixture_query(struct sql_fixture *fixture, const char *statement);

/* Returns whether the last query was refused for something that plain SQLite answers wrongly: it
 * takes text for a number, or an alias for a column. */
bool sql_fixture_was_ambiguous(const struct sql_fixture *fixture);

#endif
