/* page.h: parts of the manual that are printed from tables of the code. A test prints them; the
 * page must have exactly that. With MANUAL=write in the environment the page is made so: `make
 * manual`. */
#ifndef GOSSAMER_TESTS_PAGE_H
#define GOSSAMER_TESTS_PAGE_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

struct page {
    const char *path, *head;
    char *text; /* what is printed */
    size_t size;
    FILE *out; /* into `text` */
};

/* page_begin begins a table whose first line is `head`, "| key | default |", or a block of plain
 * text that begins with the line `head`. Both name the part of the page that is compared. */
void page_begin(struct page *page, const char *path, const char *head);
/* page_row prints a row of a table: texts up to NULL. */
void page_row(struct page *page, const char *cell, ...) __attribute__((sentinel));
/* page_end fails the test where page and code differ, and tells the first line that does. */
void page_end(struct page *page);

/* page_top compares the first paragraphs of a page. */
void page_top(const char *path, const char *text);
/* page_fill breaks a paragraph into lines as pages have them; `text` is changed. */
char *page_fill(char *text);

/* page_count spells a number as people read it, page_size bytes, page_time milliseconds. The text
 * is good until the eighth call after. */
const char *page_count(uint64_t number);
const char *page_size(uint64_t bytes);
const char *page_time(uint64_t ms);

#endif
