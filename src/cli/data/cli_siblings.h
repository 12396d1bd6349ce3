/* cli_siblings.h: several values of one key, for who chooses or merges. */
#ifndef GOSSAMER_CLI_SIBLINGS_H
#define GOSSAMER_CLI_SIBLINGS_H

#include "cli_room.h"

#define CLI_SIBLINGS_MAX 64 /* of one key */
#define CLI_MARK "<<<<<<<"  /* begins what has to be decided */

struct cli_sibling {
    struct slice text;
    struct buffer bytes; /* of a value that is no UTF-8 */
    const char *type, *modified, *etag;
    const char *expires;      /* NULL: never */
    bool is_text, is_deleted; /* deleted: while others wrote */
};

struct cli_siblings {
    json_t *json; /* owned; what the texts point into */
    struct cli_sibling items[CLI_SIBLINGS_MAX];
    unsigned count;
};

/* cli_siblings_show prints them: two texts side by side, others one below the other. */
void cli_siblings_show(const struct cli_siblings *siblings);
/* cli_siblings_mark writes them as one text with marks where they differ; false: not all are texts.
 */
bool cli_siblings_mark(const struct cli_siblings *siblings, struct buffer *into);

/* A line of two texts; -1: one of them has none there. */
struct cli_pair {
    int left, right;
    bool is_same;
};
/* The lines of a text. */
struct cli_lines {
    struct slice *items;
    unsigned count;
};
/* cli_lines_of parts a text into lines without their ends; free `items`. */
struct cli_lines cli_lines_of(struct slice text);
/* cli_compare pairs the lines of two texts so that as many as possible are the same. The caller
 * frees the pairs; `count` of them. NULL: no memory. */
struct cli_pair *cli_compare(const struct cli_lines *left, const struct cli_lines *right,
                             unsigned *count);

#endif
