/* cli_sheet.h: a table that is being imported. A function that returns an int returns an exit code,
 * and has printed any error. */
#ifndef GOSSAMER_CLI_SHEET_H
#define GOSSAMER_CLI_SHEET_H

#include "cli_import.h"

enum cli_column_type {
    COLUMN_UNTYPED, /* --types does not cover it */
    COLUMN_TEXT,
    COLUMN_NUMBER,
    COLUMN_BOOLEAN,
    COLUMN_AUTO, /* one of the three above, depending on all its cells */
    COLUMN_TYPES
};

#define COLUMN_NONE CSV_COLUMNS_MAX
#define KEY_COLUMNS_MAX 16

struct sheet {
    struct cli_source *source;
    struct cli_csv csv;
    bool has_header;
    bool has_unescaped; /* the note about apostrophes has been printed */
    bool has_points;    /* some number has a point that can only be a decimal point */
    bool has_commas;    /* some cell looks like an amount with a comma */
    bool has_booleans;  /* the note about true and false has been printed */
    unsigned columns;   /* of the header, or the first row */
    unsigned value;     /* COLUMN_NONE: all of them */
    unsigned keys[KEY_COLUMNS_MAX], key_count; /* 0: the key is the number of the row */
    struct slice names[CSV_COLUMNS_MAX];
    struct sheet_types {
        enum cli_column_type type;
        bool is_numeric;                   /* untyped, and all its cells are numbers or missing */
        bool is_inferred;                  /* `type` was COLUMN_AUTO */
        uint32_t numbers, booleans, texts; /* how many cells are of each kind */
        uint32_t markers;                  /* cells such as NA that were stored as null */
        uint32_t amounts;                  /* texts that look like a number in another notation */
        uint32_t line;                     /* of the first text */
        uint32_t grouped; /* numbers such as 1.250, whose point may separate thousands */
    } types[CSV_COLUMNS_MAX];
};

/* --- rows and columns (cli_sheet.c) */

/* cli_sheet_trim removes the spaces at both ends. */
struct slice cli_sheet_trim(struct slice text);
/* cli_sheet_next_item removes and returns the first item of a comma-separated list. After the last
 * one, the list has no data. */
struct slice cli_sheet_next_item(struct slice *list);
/* cli_sheet_is_key returns whether a column is part of the key. */
bool cli_sheet_is_key(const struct sheet *sheet, unsigned column);
/* cli_sheet_cell returns the text of a cell of the current row. */
struct slice cli_sheet_cell(struct sheet *sheet, unsigned column);
/* cli_sheet_column finds a column by its name or number. The current row must be the first. */
int cli_sheet_column(struct sheet *sheet, struct slice text, unsigned *column);

/* --- types (cli_sheet_types.c) */

/* cli_sheet_next_type removes the first item from a value of --types. It returns the item's column,
 * which is empty if the item applies to all. `type` is COLUMN_UNTYPED if the item is invalid. */
struct slice cli_sheet_next_type(struct slice *list, enum cli_column_type *type);
/* cli_sheet_choose_types applies --types. The current row must be the header. */
int cli_sheet_choose_types(struct sheet *sheet);
/* cli_sheet_put_field appends a cell of the current row to an open JSON object. */
int cli_sheet_put_field(struct sheet *sheet, unsigned column, struct buffer *object);
/* cli_sheet_warn_of_types reports doubts about a column, after the last row. */
void cli_sheet_warn_of_types(const struct sheet *sheet, unsigned column);

#endif
