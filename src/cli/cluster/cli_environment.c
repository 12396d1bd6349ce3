/* cli_environment.c: reads and updates an application's environment file. */
#include "cli_environment.h"

#include <stdio.h>

#include "text.h"

#define TEXT_OF(slice) (int)(slice).size, (const char *)(slice).data

struct assignment {
    struct slice name, value; /* within the line; both are empty if it assigns nothing */
};

static struct slice environment_skip(struct slice text, const char *prefix)
{
    size_t size = slice_has_prefix(text, slice_text(prefix)) ? strlen(prefix) : 0;

    return size > 0 ? slice_of(text.data + size, text.size - size) : text;
}

static struct assignment environment_parse(struct slice line)
{
    struct slice value =
        environment_skip(text_trim(environment_skip(line, "\xEF\xBB\xBF")), "export ");
    struct slice name = text_trim(text_split(&value, '='));

    if (!value.data)
        return (struct assignment){0};
    value = text_trim(text_split(&value, '\r'));
    if (value.size >= 2 && (value.data[0] == '"' || value.data[0] == '\'') &&
        value.data[value.size - 1] == value.data[0])
        value = slice_of(value.data + 1, value.size - 2);
    return (struct assignment){name, value};
}

struct slice cli_environment_value(struct slice file, const char *name)
{
    struct slice value = SLICE_NONE;

    while (file.size > 0) {
        struct assignment line = environment_parse(text_split(&file, '\n'));

        value = slice_equal(line.name, slice_text(name)) ? line.value : value;
    }
    return value;
}

/* Returns the size of a URL's scheme and authority. */
static size_t environment_origin(struct slice url)
{
    size_t size = 0;

    for (unsigned slashes = 0; size < url.size && url.data[size] != '?'; size++)
        if (url.data[size] == '/' && ++slashes == 3)
            break;
    return size;
}

/* Prints a line with a new value. The database and the options in REDIS_URL are the user's. */
static void environment_replace(struct slice line, struct assignment old, struct slice value)
{
    size_t replaced = old.value.size, start = (size_t)(old.value.data - line.data);

    if (slice_equal(old.name, slice_text("REDIS_URL"))) {
        replaced = environment_origin(old.value);
        value.size = environment_origin(value);
    }
    printf("%.*s%.*s%.*s\n", (int)start, (const char *)line.data, TEXT_OF(value),
           TEXT_OF(slice_of(old.value.data + replaced, line.size - start - replaced)));
}

void cli_environment_print(const json_t *variables, struct slice old)
{
    json_auto_t *missing = json_deep_copy(variables);
    /* Files of 0.3.0 have the S3 endpoint under a name that redirects every AWS service. */
    bool has_old_endpoint = cli_environment_value(old, "AWS_ENDPOINT_URL_S3").size == 0 &&
                            json_object_get(variables, "AWS_ENDPOINT_URL_S3");
    const char *name;
    json_t *value;

    while (old.size > 0) {
        struct slice line = text_split(&old, '\n');
        struct assignment found = environment_parse(line);

        if (has_old_endpoint && slice_equal(found.name, slice_text("AWS_ENDPOINT_URL")))
            continue;
        value = json_object_getn(variables, (const char *)found.name.data, found.name.size);
        if (value && !slice_equal(found.name, slice_text("AWS_REGION")) &&
            !slice_equal(found.name, slice_text("GOSSAMER_NAMESPACE")))
            environment_replace(line, found, slice_text(json_string_value(value)));
        else
            printf("%.*s\n", TEXT_OF(line));
        (void)json_object_deln(missing, (const char *)found.name.data, found.name.size);
    }
    json_object_foreach (missing, name, value)
        printf("%s=%s\n", name, json_string_value(value));
}
