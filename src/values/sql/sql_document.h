/* sql_document.h: JSON documents and paths, for the JSON functions of SQL.
 *
 * SQLite's own JSON functions accept other input and give other results in each version, so
 * sql_json_call.c and sql_json_each.c replace them. Functions that return an int return a result
 * code of SQLite. */
#ifndef GOSSAMER_SQL_DOCUMENT_H
#define GOSSAMER_SQL_DOCUMENT_H

#include "sql_private.h"

#define SQL_JSON_SUBTYPE 'J'          /* distinguishes JSON text from a string */
#define SQL_MALFORMED SQLITE_MISMATCH /* the code for a document that is not JSON */
#define SQL_BAD_PATH SQLITE_FORMAT    /* the code for a syntax error in a path */

/* --- sql_document.c */

/* A value in a document. The offsets refer to the document's text. */
struct sql_node {
    uint32_t at, size;
    uint32_t name_at, name_size; /* with its quotes; the size is 0 unless the value is a field */
    uint32_t first, count; /* its elements among the nodes; `first` is 0 until it is expanded */
};

/* A copy of valid JSON text. Node 0 is the root, and the other nodes are added on demand. */
struct sql_document {
    struct sql_engine *engine;
    uint8_t *text; /* if it has escapes, as much space for decoding a name follows */
    size_t size, capacity;
    struct sql_node *nodes;
    uint32_t node_count, node_capacity;
};

/* Replaces the content of a document, which is zeroed at first except for its engine. */
int sql_document_read(struct sql_document *document, struct slice text);
void sql_document_close(struct sql_document *document);
/* Reads text through the engine's cache. The result outlives SQL_DOCUMENTS - 1 further calls. */
int sql_document_cached(struct sql_engine *engine, struct slice text, struct sql_document **result);
/* Adds the elements of an array or object to the nodes, which may move. */
int sql_document_expand(struct sql_document *document, uint32_t node);

static inline struct slice sql_node_text(const struct sql_document *document, uint32_t node)
{
    return slice_of(document->text + document->nodes[node].at, document->nodes[node].size);
}

static inline struct slice sql_node_quoted_name(const struct sql_document *document, uint32_t node)
{
    return slice_of(document->text + document->nodes[node].name_at,
                    document->nodes[node].name_size);
}

/* Returns the first byte of a value, which shows its type. */
static inline uint8_t sql_node_kind(const struct sql_document *document, uint32_t node)
{
    return document->text[document->nodes[node].at];
}

static inline bool sql_node_is_container(const struct sql_document *document, uint32_t node)
{
    return sql_node_kind(document, node) == '{' || sql_node_kind(document, node) == '[';
}

/* Returns the decoded name of a field, which is valid until the next call for this document. */
struct slice sql_node_name(struct sql_document *document, uint32_t node);
/* Returns the name of a value's type, as json_type does. */
const char *sql_node_type(const struct sql_document *document, uint32_t node);
/* Sets the result to a value, converted as json_extract does. */
void sql_node_result(sqlite3_context *context, struct sql_document *document, uint32_t node);
/* Sets the result to the minified JSON text of a value. */
void sql_node_result_json(sqlite3_context *context, struct sql_document *document, uint32_t node);

/* Returns empty text with space for a short result. */
sqlite3_str *sql_output(sqlite3_context *context);
/* Appends JSON text without its white space. The text must begin outside of a string. */
void sql_put_minified(sqlite3_str *out, struct slice text);
/* Appends text as a JSON string. */
void sql_put_quoted(sqlite3_str *out, struct slice text);
/* Frees `out`, and sets the result to its text or its error. */
void sql_result_text(sqlite3_context *context, sqlite3_str *out);

/* --- sql_path.c */

/* The state of a lookup. */
struct sql_path {
    struct sql_document *document;
    const char *rest;      /* the steps that have not been followed, or the place of an error */
    uint32_t node, parent; /* the value that has been reached, and the one that contains it */
    struct slice label;    /* of the last step, as it is written; empty for an index */
    enum {
        PATH_FOUND,
        PATH_ADDABLE, /* the last step names a new field of `node`, or the end of that array */
        PATH_MISSING
    } state;
};

/* Follows the next step. The state must be PATH_FOUND. */
int sql_path_step(struct sql_path *path);
/* Follows a path from the root. As in SQLite, the steps after a missing value are not checked. */
int sql_path_find(struct sql_path *path, struct sql_document *document, const char *text);
/* Does the same for the operand of -> or ->>, which may also be a bare name or index. */
int sql_path_find_operand(struct sql_path *path, struct sql_document *document, const char *text,
                          bool is_number);
/* Reads the label that begins at `text` into `label`, and sets `rest` to what follows it. */
int sql_path_read_label(struct sql_path *path, const char *text);
/* Appends `label` as the name of a new field, with the colon. */
void sql_path_put_label(const struct sql_path *path, sqlite3_str *out);
/* Returns the message for SQL_MALFORMED or SQL_BAD_PATH, to be freed with sqlite3_free, or NULL. */
char *sql_path_message(const struct sql_path *path, int code);

#endif
