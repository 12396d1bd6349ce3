/* cli_objects.c: records out of JSON. jansson reads one value after the other and so checks all of
 * it; what is stored is cut out of the text itself, so that 1.10 and numbers of thirty digits stay
 * as they were written.
 *
 *   [{...}, {...}]   a record each      key    the member of --key, else "key"
 *   {...} {...}      the same           value  the member of --value, else "value" where an object
 *                                              has these two only, else the object itself
 *   {"a": 1, ...}    keys and values
 *   {"data": [{...}]}  with --key, the records of the array
 *
 * Comments outside of strings are skipped. A string is stored as its text, anything else as JSON
 * without spaces. In an object of only a key and a value, "key_b64" and "value_b64" hold bytes.
 * An export adds "$expires", "$headers" and "$type" to such an object. */
#include "cli_import.h"

#include "jsonscan.h"

#define WRAPPER_DEPTH 3 /* levels of objects that are searched for an array of records */
#define OBJECTS_FLAGS                                                                              \
    (JSON_DISABLE_EOF_CHECK | JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL |         \
     JSON_REJECT_DUPLICATES)

struct objects {
    struct cli_source *source;
    size_t at;
    uint32_t line;      /* of `at` */
    struct slice value; /* the last one, as it was written */
};

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* Returns the offset of the first byte from `at` on that is not white space. */
static size_t text_skip_spaces(struct slice text, size_t at)
{
    while (at < text.size && is_space(text.data[at]))
        at++;
    return at;
}

/* --- values that jansson has found to be valid */

static struct jsonscan value_fields(struct slice object)
{
    struct jsonscan fields;

    (void)jsonscan_open(&fields, object, '{');
    fields.depth_max = JSON_PARSER_MAX_DEPTH;
    return fields;
}

/* Returns what is stored of a value, which is never longer than its text. */
static struct slice value_text(struct cli_records *records, struct slice value)
{
    struct slice kept = cli_records_keep(records, value);
    uint8_t *into = (uint8_t *)(uintptr_t)kept.data;

    if (!into)
        return kept;
    if (value.data[0] != '"')
        return slice_of(into, jsonscan_minify(value, into));
    return jsonscan_unquote(kept, into); /* in place: the output never overtakes the input */
}

/* --- the file */

/* Returns the offset after the string that begins at `at`, in a text that has not been checked. */
static size_t text_skip_string(struct slice text, size_t at)
{
    for (at++; at < text.size && text.data[at] != '"'; at++)
        at += text.data[at] == '\\';
    return at + 1;
}

/* Overwrites the comments (#, // and block comments) with spaces, keeping their line breaks. */
static void objects_uncomment(struct cli_source *source)
{
    struct slice text = source->text;
    uint8_t *bytes = (uint8_t *)(uintptr_t)text.data; /* in source->decoded */
    bool is_noted = false;

    for (size_t at = 0; at < text.size;) {
        struct slice rest = slice_of(bytes + at, text.size - at);
        const uint8_t *close = slice_has_prefix(rest, slice_text("/*"))
                                   ? memmem(rest.data + 2, rest.size - 2, "*/", 2)
                                   : NULL;

        if (!close && bytes[at] != '#' && !slice_has_prefix(rest, slice_text("//"))) {
            at = bytes[at] == '"' ? text_skip_string(text, at) : at + 1;
            continue;
        }
        if (!is_noted)
            fprintf(stderr, "note: skipping comments, the first on line %u\n",
                    cli_lines(slice_of(bytes, at)) + 1);
        is_noted = true;
        for (; close ? bytes + at < close + 2
                     : at < text.size && bytes[at] != '\n' && bytes[at] != '\r';
             at++)
            bytes[at] = is_space(bytes[at]) ? bytes[at] : ' ';
    }
}

/* Reads one value and goes behind it and the spaces there. */
static json_t *objects_next(struct objects *objects, int *code)
{
    struct slice text = objects->source->text;
    struct slice rest = slice_of(text.data + objects->at, text.size - objects->at);
    json_error_t error;
    json_t *json = json_loadb((const char *)rest.data, rest.size, OBJECTS_FLAGS, &error);

    if (!json) {
        *code = cli_source_fail(objects->source, objects->line + (uint32_t)error.line - 1,
                                "if the file is not JSON, specify its format with --format", "%s",
                                error.text);
        return NULL;
    }
    objects->value = slice_of(rest.data, (size_t)error.position);
    return json;
}

/* Goes on by `size` bytes and the spaces behind them; true if something follows. */
static bool objects_skip(struct objects *objects, size_t size)
{
    struct slice text = objects->source->text;
    size_t from = objects->at;

    objects->at = text_skip_spaces(text, from + size);
    objects->line += cli_lines(slice_of(text.data + from, objects->at - from));
    return objects->at < text.size;
}

/* Adds a record whose key and value are still JSON text. */
static int objects_add(struct objects *objects, struct cli_record record)
{
    struct cli_records *records = &objects->source->records;

    record.line = objects->line;
    record.is_json = record.value.data[0] != '"';
    record.key = value_text(records, record.key);
    record.value = value_text(records, record.value);
    for (enum cli_builtin i = BUILTIN_EXPIRES; i < BUILTIN_COUNT; i++) {
        struct slice *text = cli_record_attribute(&record, i);

        if (text->size > 0 && !(*text = value_text(records, *text)).data)
            return cli_out_of_memory();
    }
    if (!record.key.data || !record.value.data)
        return cli_out_of_memory();
    if (record.has_binary_key)
        record.key = cli_records_keep_base64(records, record.key);
    if (record.is_binary)
        record.value = cli_records_keep_base64(records, record.value);
    if (!record.key.data || !record.value.data)
        return cli_source_fail(objects->source, objects->line, NULL, "%s_b64 is not valid base64",
                               record.key.data ? "value" : "key");
    return cli_records_add(records, record) ? CLI_DONE : cli_out_of_memory();
}

/* Counts the fields of an object, except those that describe an exported key. */
static size_t objects_size(const json_t *object)
{
    size_t size = json_object_size(object);

    for (enum cli_builtin i = BUILTIN_EXPIRES; i < BUILTIN_COUNT; i++)
        size -= json_object_get(object, cli_builtins[i]) != NULL;
    return size;
}

/* Returns whether an object of two fields has the string `encoded` in place of the field `plain`.
 */
static bool objects_has_base64(const json_t *object, const char *encoded, const char *plain)
{
    return objects_size(object) == 2 && json_is_string(json_object_get(object, encoded)) &&
           !json_object_get(object, plain);
}

/* The names of an object, for a hint. */
static const char *objects_names(const json_t *object, char room[200])
{
    size_t size = (size_t)snprintf(room, 200, "choose the key field with --key NAME, one of:");
    size_t empty = size;
    const char *name;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)object, name, value) {
        if (size < 160 && (json_is_string(value) || json_is_number(value)))
            size += (size_t)snprintf(room + size, 200 - size, " %.30s", name);
    }
    return size == empty ? "--key must name such a field; extract nested records first, with jq"
                         : room;
}

/* An object that is a record. */
static int objects_record(struct objects *objects, const json_t *object)
{
    const char *const *options = objects->source->cli->options;
    const char *key = options[OPTION_KEY] ? options[OPTION_KEY] : "key";
    const char *value = options[OPTION_VALUE];
    struct cli_record found = {0};
    char room[200];

    if (!json_is_object(object))
        return cli_source_fail(objects->source, objects->line,
                               "each record must be an object, such as {\"key\":\"a\",\"value\":1}",
                               "expected an object, got %.*s",
                               (int)(objects->value.size < 40 ? objects->value.size : 40),
                               (const char *)objects->value.data);
    if (!value && objects_size(object) == 2 && json_object_get(object, "value"))
        value = "value";
    found.is_binary = !value && objects_has_base64(object, "value_b64", "value");
    value = found.is_binary ? "value_b64" : value;
    found.has_binary_key = !options[OPTION_KEY] && objects_has_base64(object, "key_b64", "key");
    key = found.has_binary_key ? "key_b64" : key;
    for (struct jsonscan member = value_fields(objects->value); jsonscan_next(&member);) {
        json_auto_t *name = json_loadb((const char *)member.name.data, member.name.size,
                                       JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
        enum cli_builtin column = cli_builtin_named(slice_text(json_string_value(name)));

        if (strcmp(json_string_value(name), key) == 0)
            found.key = member.value;
        else if (value && strcmp(json_string_value(name), value) == 0)
            found.value = member.value;
        else if (value && column >= BUILTIN_EXPIRES && column < BUILTIN_COUNT &&
                 member.value.data[0] != 'n')
            *cli_record_attribute(&found, column) = member.value;
    }
    if (!json_is_string(json_object_get(object, key)) &&
        !json_is_number(json_object_get(object, key)))
        return cli_source_fail(objects->source, objects->line, objects_names(object, room),
                               "this object has no string or number field \"%s\" to use as its key",
                               key);
    if (!value)
        found.value = objects->value;
    if (!found.value.data)
        return cli_source_fail(objects->source, objects->line,
                               "--value must name a field that every record has",
                               "this object has no field \"%s\"", value);
    return objects_add(objects, found);
}

/* An object of keys and values. */
static int objects_pairs(struct objects *objects)
{
    struct jsonscan member = value_fields(objects->value);
    int code = CLI_DONE;

    while (code == CLI_DONE && jsonscan_next(&member))
        code = objects_add(objects, (struct cli_record){.key = member.name, .value = member.value});
    snprintf(objects->source->format, sizeof(objects->source->format),
             "a JSON object of keys and values");
    return code;
}

/* Records with commas between them, up to the bracket. */
static int objects_list(struct objects *objects)
{
    struct slice text = objects->source->text;
    bool goes_on = objects_skip(objects, 1);
    int code = CLI_DONE;

    while (goes_on && text.data[objects->at] != ']') {
        json_auto_t *json = objects_next(objects, &code);

        if (json)
            code = objects_record(objects, json);
        if (code != CLI_DONE)
            return code;
        goes_on = objects_skip(objects, objects->value.size);
        if (goes_on && text.data[objects->at] == ',')
            goes_on = objects_skip(objects, 1);
        else if (goes_on && text.data[objects->at] != ']')
            return cli_source_fail(objects->source, objects->line, NULL, "a comma is missing");
    }
    if (!goes_on)
        return cli_source_fail(objects->source, objects->line, NULL, "the array is not closed");
    return CLI_DONE;
}

/* The fields of an object that may hold the records, as in {"data": [{...}], "count": 1}. */
struct wrapper {
    unsigned arrays;       /* arrays of objects */
    struct jsonscan field; /* the first of them, or else a container with a name such as "data" */
};

static void wrapper_find(struct slice object, unsigned depth, struct wrapper *wrapper)
{
    static const char names[] = "\"data\"items\"records\"results\"rows\"";

    for (struct jsonscan member = value_fields(object); jsonscan_next(&member);) {
        uint8_t first = member.value.data[0];

        if (first == '[' && member.value.data[text_skip_spaces(member.value, 1)] == '{') {
            wrapper->field = wrapper->arrays++ == 0 ? member : wrapper->field;
            continue;
        }
        if ((first == '[' || first == '{') && depth == 1 && !wrapper->field.name.data &&
            memmem(names, strlen(names), member.name.data, member.name.size))
            wrapper->field = member;
        if (first == '{' && depth < WRAPPER_DEPTH)
            wrapper_find(member.value, depth + 1, wrapper);
    }
}

/* Reads the records of a wrapper if --key names a field of theirs; otherwise asks what is meant. */
static int objects_wrapped(struct objects *objects, const json_t *object,
                           const struct wrapper *wrapper)
{
    const char *const *options = objects->source->cli->options;
    struct slice name = wrapper->field.name, array = wrapper->field.value;
    int shown = (int)(name.size < 60 ? name.size : 60);
    json_auto_t *first = wrapper->arrays != 1 ? NULL
                                              : json_loadb((const char *)array.data + 1,
                                                           array.size - 1, OBJECTS_FLAGS, NULL);
    bool is_outer = options[OPTION_KEY] && json_object_get(object, options[OPTION_KEY]);
    bool is_inner = options[OPTION_KEY] && json_object_get(first, options[OPTION_KEY]);
    char names[200], hint[400];

    snprintf(hint, sizeof(hint), "to store %s; to import the nested records, %s",
             is_outer ? "the whole object as one record, use --format ndjson"
                      : "each top-level field as a key, use --format json",
             !first     ? "extract them first, for example with jq"
             : is_outer ? "use --format json"
                        : objects_names(first, names));
    if (is_outer && !is_inner)
        return objects_record(objects, object);
    if (!is_inner || (is_outer && !options[OPTION_FORMAT]))
        return cli_source_fail(
            objects->source, objects->line, hint, "the records seem to be inside the field %.*s%s",
            shown, (const char *)name.data, wrapper->arrays > 1 ? " or another array" : "");
    snprintf(objects->source->format, sizeof(objects->source->format), "JSON objects in %.*s",
             shown, (const char *)name.data);
    (void)objects_skip(objects, (size_t)(array.data - objects->value.data));
    return objects_list(objects);
}

/* A single object: one record, a wrapper around the records, or many keys and values. */
static int objects_alone(struct objects *objects, const json_t *object)
{
    const char *const *options = objects->source->cli->options;
    struct wrapper wrapper = {0};

    if (objects_size(object) == 2 && json_object_size(object) > 2)
        return objects_record(objects, object);
    wrapper_find(objects->value, 1, &wrapper);
    if (options[OPTION_KEY])
        return wrapper.arrays > 0 ? objects_wrapped(objects, object, &wrapper)
                                  : objects_record(objects, object);
    if ((json_object_get(object, "key") || json_object_get(object, "key_b64")) &&
        !options[OPTION_FORMAT])
        return cli_source_fail(
            objects->source, objects->line,
            "use --format ndjson for one record, or --format json to store each field as a key",
            "cannot tell whether this object is one record or a map of keys to values");
    if (wrapper.field.name.data && !options[OPTION_FORMAT])
        return objects_wrapped(objects, object, &wrapper);
    return objects_pairs(objects);
}

bool cli_objects_accepts(struct slice text)
{
    json_t *json = cli_is_container(text)
                       ? json_loadb((const char *)text.data, text.size, OBJECTS_FLAGS, NULL)
                       : NULL;
    bool is_accepted = json;

    json_decref(json);
    return is_accepted;
}

int cli_objects_read(struct cli_source *source, bool is_lines)
{
    struct objects objects = {.source = source, .line = 1};
    bool goes_on, is_first = true;
    int code = CLI_DONE;

    objects_uncomment(source);
    goes_on = objects_skip(&objects, 0);
    snprintf(source->format, sizeof(source->format), "JSON objects");
    if (goes_on && !is_lines && source->text.data[objects.at] == '[') {
        code = objects_list(&objects);
        if (code == CLI_DONE && objects_skip(&objects, 1))
            return cli_source_fail(source, objects.line, NULL, "unexpected text after the array");
        return code;
    }
    while (code == CLI_DONE && goes_on) {
        json_auto_t *json = objects_next(&objects, &code);
        struct objects here = objects;

        if (json) {
            goes_on = objects_skip(&objects, objects.value.size);
            if (goes_on && source->text.data[objects.at] == ',')
                goes_on = objects_skip(&objects, 1);
            code = is_first && !goes_on && !is_lines && json_is_object(json)
                       ? objects_alone(&here, json)
                       : objects_record(&here, json);
        }
        is_first = false;
    }
    return code;
}
