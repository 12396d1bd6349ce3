/* cli_site_inventory.c: the list of the files that belong to a deployment. A marker does not prove
 * that they exist, because a backup or a restore copies the keys of a bucket in no fixed order. */
#include "cli_site.h"

#include <stdlib.h>

#define ENTRY_SIZE ((size_t)8) /* bytes */

int cli_site_inventory_write(struct site *site, const char *id, const json_t *paths)
{
    size_t count = json_array_size(paths);
    uint8_t *entries = calloc(count, ENTRY_SIZE);
    struct cli_request request = {.method = "PUT",
                                  .type = "application/octet-stream",
                                  .body = slice_of(entries, count * ENTRY_SIZE)};
    cli_reply_auto reply = {0};
    int code;

    if (!entries)
        return cli_out_of_memory();
    for (size_t i = 0; i < count; i++)
        bytes_store_u64(entries + i * ENTRY_SIZE,
                        site_path_hash(slice_text(json_string_value(json_array_get(paths, i)))));
    code = cli_site_ask(site, cli_site_name(site, id, SITE_INVENTORY), request, &reply, 0);
    free(entries);
    return code;
}

struct inventory_check {
    uint8_t *entries; /* sorted */
    size_t count, found;
    size_t prefix; /* bytes of HOST/ID/files/ */
};

static int inventory_compare(const void *a, const void *b)
{
    return memcmp(a, b, ENTRY_SIZE);
}

static int inventory_visit(void *context, json_t *page)
{
    struct inventory_check *check = context;
    const json_t *files = json_object_get(page, "files");

    for (size_t i = 0; i < json_array_size(files); i++) {
        const char *path = cli_file_text(json_array_get(files, i), "path");
        uint8_t entry[ENTRY_SIZE];

        bytes_store_u64(entry, site_path_hash(slice_text(path + strnlen(path, check->prefix))));
        check->found +=
            bsearch(entry, check->entries, check->count, ENTRY_SIZE, inventory_compare) != NULL;
    }
    return CLI_DONE;
}

int cli_site_inventory_check(struct site *site, const char *id, size_t *missing)
{
    struct file_name prefix = cli_site_name(site, id, SITE_FILES);
    struct inventory_check check = {.prefix = strlen(prefix.path)};
    struct file_listing listing = {
        .is_recursive = true, .visit = inventory_visit, .context = &check};
    struct cli_reply reply;
    int code = cli_site_ask(site, cli_site_name(site, id, SITE_INVENTORY),
                            (struct cli_request){.method = "GET"}, &reply, 404);

    *missing = 1;
    if (code == CLI_DONE && reply.status == 200 && reply.body.size > 0 &&
        reply.body.size % ENTRY_SIZE == 0) {
        check.entries = reply.body.data;
        check.count = reply.body.size / ENTRY_SIZE;
        qsort(check.entries, check.count, ENTRY_SIZE, inventory_compare);
        code = cli_file_list(&site->client, &prefix, &listing);
        *missing = check.count - check.found;
    }
    cli_reply_close(&reply);
    return code;
}
