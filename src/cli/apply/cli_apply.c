/* cli_apply.c: the command `gossamer apply FILE`. */
#include "cli_apply.h"

#include <unistd.h>

#include "catalog.h"
#include "files/cli_file.h"

#define APPLY_FILE_MAX (4u << 20) /* bytes; several times the size of 1,024 usual routes */

static int apply_plan_entry(const struct apply *apply, struct apply_entry *entry)
{
    switch (entry->kind) {
    case APPLY_NAMESPACE:
        return cli_apply_namespace_plan(apply, entry);
    case APPLY_ROUTE:
        return cli_apply_route_plan(apply, entry);
    case APPLY_SITE:
        return cli_apply_site_plan(apply, entry);
    }
    return CLI_FAILURE;
}

static int apply_check_limit(const struct apply *apply)
{
    size_t count = json_object_size(apply->routes);

    for (size_t i = 0; i < apply->count; i++)
        count = count + !apply->entries[i].before - !apply->entries[i].after;
    return count <= CATALOG_ROUTES_MAX
               ? CLI_DONE
               : cli_fail(CLI_CONFLICT, NULL,
                          "the cluster would have %zu routes and sites; the limit is %u", count,
                          (unsigned)CATALOG_ROUTES_MAX);
}

/* Reports every invalid entry, but stops at an error of any other kind. */
static int apply_plan(struct apply *apply)
{
    size_t count = apply->count;
    int code = cli_apply_routes_read(apply);

    for (size_t i = 0; i < count && (code == CLI_DONE || code == CLI_USAGE); i++) {
        int planned = apply_plan_entry(apply, &apply->entries[i]);

        code = planned != CLI_DONE ? planned : code;
    }
    if (code == CLI_DONE && apply->cli->options[OPTION_PRUNE])
        code = cli_apply_routes_prune(apply);
    for (size_t i = 0; i < count && code == CLI_DONE; i++)
        if (apply->entries[i].kind != APPLY_NAMESPACE)
            code = cli_apply_route_check(apply, &apply->entries[i]);
    return code == CLI_DONE ? apply_check_limit(apply) : code;
}

/* If the cluster has no capacity for a new route, one that would be pruned later is removed now. */
static int apply_make_space(const struct apply *apply)
{
    int code = CLI_DONE;

    for (size_t i = 0; i < apply->count && code == CLI_DONE; i++)
        if (!apply->entries[i].after && json_object_size(apply->routes) >= CATALOG_ROUTES_MAX)
            code = cli_apply_route_remove(apply, apply->entries[i].id);
    return code;
}

/* Two routes cannot serve the same requests, so a route that is in the way is removed first. The
 * plan either prunes that route, or stores it later with another host or path. */
static int apply_run_route(const struct apply *apply, const struct apply_entry *entry)
{
    json_auto_t *known = json_incref(cli_apply_route_find(apply, entry->after));
    int code = known && strcmp(cli_file_text(known, "id"), entry->id) != 0
                   ? cli_apply_route_remove(apply, cli_file_text(known, "id"))
                   : CLI_DONE;

    if (code == CLI_DONE && !json_object_get(apply->routes, entry->id))
        code = apply_make_space(apply);
    if (code == CLI_DONE)
        code = entry->kind == APPLY_SITE ? cli_apply_site_run(apply, entry)
                                         : cli_apply_route_put(apply, entry);
    (void)json_object_set(apply->routes, entry->id, entry->after);
    return code;
}

/* Namespaces come first, because their changes are the most likely to be refused. Existing routes
 * come before new ones, which may take over their hosts. Removals come last. */
static unsigned apply_phase(const struct apply_entry *entry)
{
    return entry->kind == APPLY_NAMESPACE ? 0 : !entry->after ? 3 : entry->before ? 1 : 2;
}

static int apply_run(const struct apply *apply, size_t total)
{
    size_t done = 0;

    for (unsigned phase = 0; phase <= 3; phase++)
        array_each (const struct apply_entry, entry, apply->entries, apply->count) {
            int code;

            if (apply_phase(entry) != phase || !cli_apply_is_change(entry))
                continue;
            code = entry->kind == APPLY_NAMESPACE ? cli_apply_namespace_run(apply, entry)
                   : entry->after                 ? apply_run_route(apply, entry)
                                                  : cli_apply_route_remove(apply, entry->id);
            if (code != CLI_DONE)
                return cli_fail(done > 0 ? CLI_PARTIAL : code,
                                "fix the cause, and run the command again to continue",
                                "stopped at the %s %s, after %zu of %zu changes",
                                cli_apply_kind(entry), entry->name, done, total);
            done++;
        }
    fprintf(stderr, "applied %zu change%s\n", total, total == 1 ? "" : "s");
    return CLI_DONE;
}

static int apply_finish(const struct apply *apply, bool is_json)
{
    json_auto_t *changes = cli_apply_json(apply);
    size_t total = json_array_size(changes);
    bool applies = total > 0 && !apply->cli->options[OPTION_DRY_RUN];
    int code = CLI_DONE;

    if (!is_json)
        cli_apply_show(apply, stdout);
    if (applies && cli_is_asked(apply->cli) && (is_json || !isatty(STDOUT_FILENO)))
        cli_apply_show(apply, stderr);
    if (!applies)
        fputs(total > 0 ? "dry run: nothing was changed\n" : "no changes\n", stderr);
    else if ((code = cli_consent_possible(apply->cli)) == CLI_DONE)
        code =
            cli_consent(apply->cli, "This will make %zu change%s.", total, total == 1 ? "" : "s");
    if (applies && code == CLI_DONE)
        code = apply_run(apply, total);
    if (is_json && code == CLI_DONE)
        code = cli_put_json(json_pack("{s:O, s:b}", "changes", changes, "applied", applies));
    return code;
}

int cli_apply(struct cli *cli)
{
    struct apply apply = {.cli = cli, .path = cli->arguments[0]};
    bool is_json = cli->is_json;
    buffer_auto file = {.max = APPLY_FILE_MAX};
    int code;

    cli->is_json = false; /* the steps must not print JSON documents of their own */
    code = cli_read_file(apply.path, &file) ? cli_apply_read(&apply, buffer_slice(&file))
                                            : CLI_FAILURE;
    code = code == CLI_DONE ? apply_plan(&apply) : code;
    if (code == CLI_DONE)
        code = apply_finish(&apply, is_json);
    else
        fputs("nothing was changed\n", stderr);
    cli_apply_close(&apply);
    return code;
}
