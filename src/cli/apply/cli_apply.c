/* cli_apply.c: the command `gossamer apply FILE`. */
#include "cli_apply.h"

#include <stdlib.h>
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

static const char *const RULES[] = {APPLY_USERS, "allow", "deny"};
#define RULE_COUNT (sizeof(RULES) / sizeof(RULES[0]))

static bool apply_drops(const struct apply_entry *entry, const char *rule)
{
    return json_object_get(entry->before, rule) && !json_object_get(entry->after, rule);
}

/* Returns whether a route that the plan does not cover may inherit a rule from the route `id`. The
 * API names only the nearest source of a deny list, so any source counts for that rule. */
static bool apply_has_unlisted_heir(const struct apply *apply, const json_t *routes, const char *id,
                                    const char *rule)
{
    for (size_t i = 0; i < json_array_size(routes); i++) {
        const json_t *route = json_array_get(routes, i);
        const json_t *source = json_object_get(json_object_get(route, "inherited"), rule);
        bool is_unlisted = json_is_string(source) && (strcmp(rule, "deny") == 0 ||
                                                      strcmp(json_string_value(source), id) == 0);

        for (size_t k = 0; is_unlisted && k < apply->count; k++)
            is_unlisted = apply->entries[k].kind == APPLY_NAMESPACE ||
                          strcmp(apply->entries[k].id, CLI_TEXT(route, "id")) != 0;
        if (is_unlisted)
            return true;
    }
    return false;
}

/* A peer lifts an inherited rule only if its field is null. The file asks for that by omitting the
 * rule, but only for the routes that it lists or prunes. */
static int apply_unset_rules(const struct apply *apply, const struct apply_entry *entry)
{
    json_auto_t *json = NULL;

    for (size_t i = 0; i < RULE_COUNT; i++) {
        int code;

        if (!apply_drops(entry, RULES[i]))
            continue;
        code = json ? CLI_DONE : cli_get_json(apply->cli, "/v1/routes", &json, NULL);
        if (code != CLI_DONE)
            return code;
        if (!apply_has_unlisted_heir(apply, json_object_get(json, "routes"), entry->id, RULES[i]))
            (void)json_object_set_new(entry->fields, RULES[i], json_null());
    }
    return CLI_DONE;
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
        code = apply_unset_rules(apply, entry);
    if (code == CLI_DONE)
        code = entry->kind == APPLY_SITE ? cli_apply_site_run(apply, entry)
                                         : cli_apply_route_put(apply, entry);
    (void)json_object_set(apply->routes, entry->id, entry->after);
    return code;
}

/* Returns whether an entry takes an access rule from its route. */
static bool apply_lifts_rule(const struct apply_entry *entry)
{
    for (size_t i = 0; i < RULE_COUNT; i++)
        if (apply_drops(entry, RULES[i]))
            return true;
    return cli_is_true(entry->after, "public") && !cli_is_true(entry->before, "public");
}

/* Namespaces come first, because their changes are the most likely to be refused. Existing routes
 * come before new ones, which may take over their hosts. An access rule is lifted only after the
 * rules that replace it exist. Removals come last. */
static unsigned apply_phase(const struct apply_entry *entry)
{
    return entry->kind == APPLY_NAMESPACE ? 0
           : !entry->after                ? 4
           : apply_lifts_rule(entry)      ? 3
           : entry->before                ? 1
                                          : 2;
}

/* A route is stored after the routes from which it inherits, and removed before them. */
static uint64_t apply_rank(const struct apply_entry *entry)
{
    return entry->after ? cli_route_rank(entry->after) : ~cli_route_rank(entry->before);
}

/* Compares pointers to entries. Equal ones keep the order of the file. */
static int apply_compare(const void *a, const void *b)
{
    const struct apply_entry *one = *(const struct apply_entry *const *)a;
    const struct apply_entry *other = *(const struct apply_entry *const *)b;

    if (apply_phase(one) != apply_phase(other))
        return apply_phase(one) < apply_phase(other) ? -1 : 1;
    if (apply_rank(one) != apply_rank(other))
        return apply_rank(one) < apply_rank(other) ? -1 : 1;
    return (one > other) - (one < other);
}

static int apply_run_entry(const struct apply *apply, const struct apply_entry *entry)
{
    return entry->kind == APPLY_NAMESPACE ? cli_apply_namespace_run(apply, entry)
           : entry->after                 ? apply_run_route(apply, entry)
                                          : cli_apply_route_remove(apply, entry->id);
}

static int apply_run(const struct apply *apply)
{
    const struct apply_entry **changes = calloc(apply->count, sizeof(*changes));
    size_t total = 0, done = 0;
    int code = CLI_DONE;

    if (!changes)
        return cli_out_of_memory();
    array_each (const struct apply_entry, entry, apply->entries, apply->count)
        if (cli_apply_is_change(entry))
            changes[total++] = entry;
    qsort(changes, total, sizeof(*changes), apply_compare);
    while (done < total && (code = apply_run_entry(apply, changes[done])) == CLI_DONE)
        done++;
    if (code == CLI_DONE)
        fprintf(stderr, "applied %zu change%s\n", total, total == 1 ? "" : "s");
    else
        code = cli_fail(done > 0 ? CLI_PARTIAL : code,
                        "fix the cause, and run the command again to continue",
                        "stopped at the %s %s, after %zu of %zu changes",
                        cli_apply_kind(changes[done]), changes[done]->name, done, total);
    free(changes);
    return code;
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
        code = apply_run(apply);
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
