/* cli_sql.h: the commands that use POST /v1/sql. Rows arrive as lines of JSON and are processed one
 * at a time. Cells remain JSON text, so that numbers keep all their digits. */
#ifndef GOSSAMER_CLI_SQL_H
#define GOSSAMER_CLI_SQL_H

#include "cli_room.h"
#include "jsonscan.h"

#define SQL_LINE_MAX (1u << 30) /* bytes of one row */
#define SQL_INTERRUPTED 130     /* exit code */

/* --- the request and its response (cli_query.c) */

struct cli_query {
    const char *sql; /* NULL: use --map and --reduce */
    /* Receives a valid JSON array: first the column names, then each row, with as many cells.
     * Any result but CLI_DONE has been reported, and ends the query. */
    int (*take)(void *taker, struct slice array, bool is_header);
    /* Called once after the last row, and only if the result is complete. */
    int (*finish)(void *taker);
    void *taker;
    const char *ignored;  /* warnings that contain this text are not printed; may be NULL */
    bool omits_large;     /* Redis collections that are too large to read are NULL */
    bool needs_namespace; /* the warning that it does not exist is an error */
    bool prints_rows; /* `take` prints, so progress must not appear between rows on a terminal */
};

/* cli_query_run runs a query with the options of `cli`. It prints progress, warnings and errors,
 * and returns an exit code. */
int cli_query_run(const struct cli *cli, const struct cli_query *query);
/* cli_query_interrupt is a signal handler that cancels the running query. */
void cli_query_interrupt(int signal);
/* cli_query_bytes returns the content of a cell: the text of a string, the bytes of {"b64": ...},
 * or else the cell itself. The result may point into `space`. It has no data after an error, which
 * has been reported. */
struct slice cli_query_bytes(struct slice cell, struct buffer *space);

/* --- aligned text (cli_grid.c) */

struct cli_grid_column {
    size_t width;  /* of the widest cell so far */
    size_t shown;  /* the width in the output */
    bool has_text; /* some cell is neither a number nor NULL */
};

/* A table that is being collected. Zero it before use. */
struct cli_grid {
    struct cli_grid_column *columns; /* owned */
    size_t count;                    /* of columns */
    FILE *cells;                     /* writes `text`; NULL while there are no cells */
    char *text;                      /* owned: the escaped cells, each followed by a zero byte */
    size_t size;                     /* of `text` */
    struct buffer space;             /* for decoding a cell */
    bool has_printed;                /* the header has been printed */
    bool is_cut;                     /* some cell was truncated */
};

/* cli_grid_add adds the header or a row. It prints what it has when that takes too much memory. */
int cli_grid_add(struct cli_grid *grid, struct slice array, size_t width);
/* cli_grid_print prints the collected rows. It truncates long text so that a line fits in `width`
 * columns, if possible. */
int cli_grid_print(struct cli_grid *grid, size_t width);
void cli_grid_close(struct cli_grid *grid);
/* cli_grid_fit returns how many bytes of a text fit in `*width` columns, and sets `*width` to the
 * number of columns that they take. */
size_t cli_grid_fit(struct slice text, size_t *width);

/* --- statements (cli_sql.c, cli_prompt.c) */

/* cli_prompt reads statements from the terminal and passes each to `run`, until the input ends. */
int cli_prompt(const struct cli *cli, int (*run)(const struct cli *cli, const char *sql));

#endif
