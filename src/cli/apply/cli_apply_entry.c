/* cli_apply_entry.c: the list of entries, and their validation. Only the peer knows the fields of
 * routes and namespaces, so it validates each entry in a dry run of the request that stores it. */
#include "cli_apply.h"

#include <stdarg.h>
#include <stdlib.h>

struct apply_entry *cli_apply_add(struct apply *apply, enum apply_kind kind, unsigned line)
{
    struct apply_entry *entries = reallocarray(apply->entries, apply->count + 1, sizeof(*entries));

    if (!entries)
        return NULL;
    apply->entries = entries;
    entries[apply->count] = (struct apply_entry){.kind = kind,
                                                 .line = line,
                                                 .fields = json_object(),
                                                 .fallbacks = json_object(),
                                                 .lines = json_object()};
    return &entries[apply->count++];
}

void cli_apply_close(struct apply *apply)
{
    array_each (struct apply_entry, entry, apply->entries, apply->count) {
        json_decref(entry->fields);
        json_decref(entry->fallbacks);
        json_decref(entry->lines);
        json_decref(entry->before);
        json_decref(entry->after);
        json_decref(entry->files);
        free(entry->folder);
    }
    free(apply->entries);
    json_decref(apply->routes);
}

int cli_apply_fail(const struct apply *apply, unsigned line, const char *format, ...)
{
    char text[CLI_SAY_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    return cli_fail(CLI_USAGE, NULL, "%s:%u: %s", apply->path, line, text);
}

unsigned cli_apply_line(const struct apply_entry *entry, const char *field)
{
    const json_t *line = field ? json_object_get(entry->lines, field) : NULL;

    return line ? (unsigned)json_integer_value(line) : entry->line;
}

const char *cli_apply_text(const struct apply_entry *entry, const char *field)
{
    const char *text = cli_string(entry->fields, field);

    return text ? text : cli_string(entry->fallbacks, field);
}

/* Returns the field whose name is the first quoted word of the peer's message, or NULL. */
static const char *validate_field(const struct apply_entry *entry, const char *detail)
{
    const char *start = strchr(detail, '"'), *end = start ? strchr(start + 1, '"') : NULL, *name;
    json_t *value;

    json_object_foreach (entry->fields, name, value) {
        if (end && slice_equal(slice_text(name), slice_of(start + 1, (size_t)(end - start - 1))))
            return name;
    }
    return NULL;
}

/* Handles a rejection. Returns CLI_DONE if the field has another type to try. */
static int validate_rejected(const struct apply *apply, struct apply_entry *entry,
                             const json_t *problem)
{
    const char *detail = cli_string(problem, "detail");
    const char *hint = cli_string(problem, "hint");
    const char *field = validate_field(entry, detail);
    json_t *fallback = field ? json_object_get(entry->fallbacks, field) : NULL;

    if (field && strstr(detail, "\" must be removed;"))
        return cli_apply_fail(apply, cli_apply_line(entry, field),
                              "unknown key \"%s\" in a %s; the keys are the fields of the API, "
                              "such as max_body_bytes, not the flags",
                              field, cli_apply_kind(entry));
    if (hint && strstr(hint, "force=true"))
        return cli_apply_fail(apply, cli_apply_line(entry, "replicas"),
                              "%s; use `gossamer namespaces set %s replicas=%lld`", detail,
                              entry->name, cli_integer(entry->fields, "replicas"));
    if (!fallback)
        return cli_apply_fail(apply, cli_apply_line(entry, field), "%s%s%s", detail,
                              hint ? "; " : "", hint ? hint : "");
    (void)json_object_set(entry->fields, field, fallback);
    (void)json_object_del(entry->fallbacks, field);
    return CLI_DONE;
}

int cli_apply_validate(const struct apply *apply, struct apply_entry *entry, const char *path,
                       json_t **shown)
{
    char url[CLI_URL_MAX + 16];
    int code = CLI_DONE;

    (void)snprintf(url, sizeof(url), "%s%cdry_run=true", path, strchr(path, '?') ? '&' : '?');
    *shown = NULL;
    for (bool is_valid = false; code == CLI_DONE && !is_valid;) {
        cli_reply_auto reply = {0};
        json_auto_t *json = NULL;

        code = cli_ask_with_json(apply->cli, "PUT", url, entry->fields, &reply);
        json = cli_reply_parse(&reply);
        is_valid = code == CLI_DONE && reply.status < 300;
        if (is_valid)
            *shown = json_incref(json);
        else if (code == CLI_DONE &&
                 (reply.status == 400 || reply.status == 409 || reply.status == 413) &&
                 json_is_string(json_object_get(json, "detail")))
            code = validate_rejected(apply, entry, json);
        else if (code == CLI_DONE)
            code = cli_fail(cli_problem(apply->cli, &reply), NULL, "%s:%u: cannot check this %s",
                            apply->path, entry->line, cli_apply_kind(entry));
    }
    return code;
}
