/* cli_pages.c: iterates over the keys of a namespace, and fetches the pages of the listing. */
#include "cli_room.h"

static void pages_fetch(const struct cli *cli, struct cli_pages *pages, const char *next)
{
    char path[CLI_URL_MAX];

    cli_url(path, "/v1/kv/", slice_text(pages->ns));
    cli_url_add(path, "?limit=1000&prefix=", slice_text(pages->prefix));
    cli_url_param(path, "next", next);
    json_decref(pages->page);
    pages->page = NULL;
    pages->at = 0;
    pages->code = cli_url_is_full(path) ? cli_fail(CLI_USAGE, NULL, "the prefix is too long")
                                        : cli_get_json(cli, path, &pages->page, NULL);
}

json_t *cli_pages_next(const struct cli *cli, struct cli_pages *pages)
{
    while (pages->code == CLI_DONE) {
        json_t *item = json_array_get(json_object_get(pages->page, "items"), pages->at++);
        const char *next = cli_string(pages->page, "next");

        if (item)
            return item;
        if (pages->page && !next)
            break;
        pages_fetch(cli, pages, next);
    }
    json_decref(pages->page);
    pages->page = NULL;
    return NULL;
}
