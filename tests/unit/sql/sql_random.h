/* sql_random.h: random JSON documents, and random statements on the namespace "t" that holds them.
 */
#ifndef GOSSAMER_SQL_RANDOM_H
#define GOSSAMER_SQL_RANDOM_H

#include "bytes.h"

#define COLUMNS_MAX 16
#define TEXT_MAX 16384

struct random_statement {
    char words[TEXT_MAX], sql[TEXT_MAX], params[TEXT_MAX];
    const char *table;  /* may qualify the fields */
    bool is_ordered;    /* the order of the rows is determined */
    bool is_any_subset; /* only the number of rows is determined */
    bool keeps_types;   /* 1 and 1.0 are different results */
    bool is_rounded[COLUMNS_MAX];
};

void sql_random_seed(uint64_t seed);
unsigned sql_random_below(size_t bound);
/* Returns the name of a field of the documents, or NULL after the last. */
const char *sql_random_field(unsigned index);
/* Appends a document. A complete one is an object with every field. */
void sql_random_document(char text[TEXT_MAX], bool is_complete);
void sql_random_statement(struct random_statement *s);
/* Appends to a string, and fails the test if that does not fit. */
__attribute__((format(printf, 2, 3))) void text_add(char text[TEXT_MAX], const char *format, ...);

#endif
