/* cli_preview.c: the output of `kv import --dry-run`. */
#include "cli_import.h"

#include <stdlib.h>

#define PREVIEW_ROWS 10
#define PREVIEW_TEXT 60 /* bytes of a value */

/* Shortens a text, and quotes it if it is empty or has a space at either end. */
static json_t *preview_text(struct slice text)
{
    const char *quote =
        text.size == 0 || text.data[0] == ' ' || text.data[text.size - 1] == ' ' ? "\"" : "";
    char room[PREVIEW_TEXT + 6];
    size_t size = text.size < PREVIEW_TEXT ? text.size : PREVIEW_TEXT;

    while (size < text.size && size > 0 && (text.data[size] & 0xC0) == 0x80)
        size--; /* not in the middle of a character */
    snprintf(room, sizeof(room), "%s%.*s%s%s", quote, (int)size, (const char *)text.data,
             size < text.size ? "..." : "", quote);
    return json_string(room);
}

/* Records are ordered by key for the check; people know the order of the file. */
static int preview_order(const void *a, const void *b)
{
    const struct cli_record *left = a, *right = b;

    return (left->order > right->order) - (left->order < right->order);
}

int cli_source_preview(struct cli_source *source)
{
    static const struct cli_column columns[] = {{"KEY", "key", false}, {"VALUE", "value", false}};
    const struct cli_records *records = &source->records;
    json_auto_t *rows = json_array();
    int code = CLI_DONE;

    qsort(records->items, records->count, sizeof(*records->items), preview_order);
    for (uint32_t i = 0; i < records->count && code == CLI_DONE; i++) {
        if (source->cli->is_json && !cli_record_print(&records->items[i]))
            code = cli_out_of_memory();
        else if (!source->cli->is_json && i < PREVIEW_ROWS)
            json_array_append_new(rows, json_pack("{s:o?,s:o?}", "key",
                                                  preview_text(records->items[i].key), "value",
                                                  preview_text(records->items[i].value)));
    }
    if (!source->cli->is_json)
        code = cli_table(rows, columns, 2);
    fprintf(stderr, "dry run: nothing was stored%s\n",
            records->count > PREVIEW_ROWS && !source->cli->is_json
                ? "; these are the first ten records; `-o json` shows all"
                : "");
    return code;
}
