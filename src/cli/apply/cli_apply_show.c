/* cli_apply_show.c: the difference between the file and the cluster, as text and as JSON. */
#include "cli_apply.h"

#include <stdlib.h>

#define FILES_SHOWN 10u /* of one site */

bool cli_apply_is_change(const struct apply_entry *entry)
{
    return !json_equal(entry->before, entry->after);
}

const char *cli_apply_kind(const struct apply_entry *entry)
{
    return entry->kind == APPLY_NAMESPACE ? "namespace"
           : entry->kind == APPLY_ROUTE   ? "route"
                                          : "site";
}

static void show_value(FILE *out, const json_t *value)
{
    char *json = value && !json_is_string(value) ? json_dumps(value, JSON_ENCODE_ANY) : NULL;
    const char *text = json ? json : json_string_value(value);

    cli_plain(out, slice_text(text ? text : "(not set)"), false);
    free(json);
}

/* Shows only the names, because the output often ends up in the log of a build. */
static void show_names(FILE *out, json_t *before, json_t *after)
{
    const char *name, *separator = "";
    json_auto_t *all = json_object();
    json_t *value;

    (void)json_object_update(all, before);
    (void)json_object_update(all, after);
    json_object_foreach (all, name, value) {
        const json_t *old = json_object_get(before, name);

        if (json_equal(old, json_object_get(after, name)))
            continue;
        fprintf(out, "%s%s ", separator, !old ? "+" : json_object_get(after, name) ? "~" : "-");
        cli_plain(out, slice_text(name), false);
        separator = ", ";
    }
    fputc('\n', out);
}

static void show_field(FILE *out, const struct apply_entry *entry, const char *name)
{
    json_t *before = json_object_get(entry->before, name);
    json_t *after = json_object_get(entry->after, name);

    if (json_equal(before, after) || strcmp(name, "id") == 0 ||
        (!entry->before && !json_object_get(entry->lines, name)))
        return; /* of a new route, the defaults are left out */
    fputs("    ", out);
    cli_plain(out, slice_text(name), false);
    fputs(": ", out);
    if (strcmp(name, APPLY_USERS) == 0 || strcmp(name, APPLY_HEADERS) == 0) {
        show_names(out, before, after);
        return;
    }
    if (entry->before) {
        show_value(out, before);
        fputs(" -> ", out);
    }
    show_value(out, after);
    fputc('\n', out);
}

static void show_files(FILE *out, json_t *files)
{
    const char *path;
    size_t count = 0;
    json_t *sign;

    json_object_foreach (files, path, sign) {
        if (count++ >= FILES_SHOWN)
            continue;
        fprintf(out, "    %s ", json_string_value(sign));
        cli_plain_line(out, "", slice_text(path));
    }
    if (count > FILES_SHOWN)
        fprintf(out, "    and %zu more\n", count - FILES_SHOWN);
}

static void show_entry(FILE *out, const struct apply_entry *entry)
{
    const char *name;
    json_t *value;

    if (!entry->after)
        cli_paint(out, "red", "-");
    else
        cli_paint(out, entry->before ? "yellow" : "green", entry->before ? "~" : "+");
    fprintf(out, " %s ", cli_apply_kind(entry));
    cli_plain(out, slice_text(entry->name), false);
    fputs(!entry->after && entry->kind == APPLY_SITE ? " (its files are kept)\n" : "\n", out);
    if (!entry->after)
        return;
    json_object_foreach (entry->after, name, value)
        show_field(out, entry, name);
    json_object_foreach (entry->before, name, value) {
        if (!json_object_get(entry->after, name))
            show_field(out, entry, name);
    }
    show_files(out, entry->files);
}

void cli_apply_show(const struct apply *apply, FILE *out)
{
    for (size_t i = 0; i < apply->count; i++)
        if (cli_apply_is_change(&apply->entries[i]))
            show_entry(out, &apply->entries[i]);
    (void)fflush(out);
}

json_t *cli_apply_json(const struct apply *apply)
{
    json_t *changes = json_array();

    array_each (const struct apply_entry, entry, apply->entries, apply->count)
        if (cli_apply_is_change(entry))
            (void)json_array_append_new(
                changes, json_pack("{s:s, s:s, s:O?, s:O?, s:O*}", "kind", cli_apply_kind(entry),
                                   "name", entry->name, "before", entry->before, "after",
                                   entry->after, "files", entry->files));
    return changes;
}
