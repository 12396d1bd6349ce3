#include "host_yaml.h"

#include <libfyaml.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "bytes.h"
#include "ensure.h"
#include "os/host_file.h"
#include "os/host_file_decode.h"

#define KEY_TEXT_SIZE 256 /* bytes of a key with its groups, its zero included */
#define DEPTH_MAX 4       /* levels of groups; the table has three */

/* One text being read. */
struct host_yaml {
    struct host_config *config;
    const char *source;
    const char *text;
    bool is_set[SETTING_COUNT]; /* by this text */
};

static struct host_place host_yaml_place(const struct host_yaml *yaml, struct fy_node *node)
{
    struct host_place place = {.source = yaml->source, .text = yaml->text};
    struct fy_token *token = fy_node_is_scalar(node) ? fy_node_get_scalar_token(node) : NULL;
    const struct fy_mark *start = !token ? NULL : fy_token_start_mark(token);
    const struct fy_mark *end = !token ? NULL : fy_token_end_mark(token);

    if (!start)
        return place;
    place.line = (unsigned)start->line + 1;
    place.column = (unsigned)start->column + 1;
    if (end && end->line == start->line && end->column > start->column)
        place.width = (unsigned)(end->column - start->column);
    return place;
}

/* Reports an error, and returns false. */
static bool host_yaml_fail(struct host_yaml *yaml, const struct host_place *place, const char *text)
{
    host_problem(&yaml->config->problems, HOST_ERROR, place, "%s", text);
    return false;
}

/* Refuses what was typed in another encoding: the place is that of the first such character. */
static bool host_yaml_is_lost(struct host_yaml *yaml, struct fy_node *node, struct host_place place)
{
    struct fy_token *token = fy_node_get_scalar_token(node);
    const struct fy_mark *start = !token ? NULL : fy_token_start_mark(token);
    const char *text = yaml->text, *lost;
    size_t size = 0;
    const char *value = fy_node_get_scalar(node, &size);

    if (size == 0 || !memmem(value, size, HOST_FILE_LOST, strlen(HOST_FILE_LOST)))
        return false;
    lost = !start ? NULL : strstr(text + start->input_pos, HOST_FILE_LOST);
    if (lost)
        place = host_place_at(yaml->source, text, lost);
    host_problem(&yaml->config->problems, HOST_ERROR, &place,
                 "this character is not UTF-8: save the file as UTF-8");
    return true;
}

/* Nothing is written in three ways; the library knows the first. */
static bool host_yaml_is_null(struct fy_node *node)
{
    const char *text;
    size_t size = 0;

    if (!node || fy_node_is_null(node))
        return true;
    if (!fy_node_is_scalar(node) || fy_node_get_style(node) != FYNS_PLAIN)
        return false;
    text = fy_node_get_scalar(node, &size);
    return (size == 1 && text[0] == '~') || (size == 4 && memcmp(text, "null", 4) == 0);
}

/* Copies a scalar; false with a problem if it is none, or holds what no setting can. */
static bool host_yaml_scalar(struct host_yaml *yaml, struct fy_node *node, char *into, size_t room)
{
    struct host_place place = host_yaml_place(yaml, node);
    const char *text;
    size_t size = 0;

    if (!fy_node_is_scalar(node))
        return host_yaml_fail(yaml, &place, "expected a single value");
    if (fy_node_is_alias(node))
        return host_yaml_fail(yaml, &place, "aliases are not allowed here");
    if (host_yaml_is_lost(yaml, node, place))
        return false;
    text = fy_node_get_scalar(node, &size);
    if (size >= room || (size != 0 && memchr(text, 0, size)))
        return host_yaml_fail(yaml, &place, "the value is too long");
    if (size != 0)
        memcpy(into, text, size);
    into[size] = 0;
    return true;
}

static void host_yaml_add(struct host_yaml *yaml, int id, struct fy_node *node)
{
    char text[HOST_PATH_SIZE];
    struct host_place place = host_yaml_place(yaml, node);

    if (host_yaml_scalar(yaml, node, text, sizeof text))
        host_config_add(yaml->config, id, text, &place);
}

/* key: value is the tag key=value. */
static void host_yaml_tag(struct host_yaml *yaml, int id, struct fy_node_pair *pair)
{
    char key[KEY_TEXT_SIZE], value[KEY_TEXT_SIZE], text[2 * KEY_TEXT_SIZE];
    struct host_place place = host_yaml_place(yaml, fy_node_pair_key(pair));

    if (!host_yaml_scalar(yaml, fy_node_pair_key(pair), key, sizeof key) ||
        !host_yaml_scalar(yaml, fy_node_pair_value(pair), value, sizeof value))
        return;
    snprintf(text, sizeof text, "%s=%s", key, value);
    host_config_add(yaml->config, id, text, &place);
}

/* A list may also be written as the one value it has; an empty value changes nothing. */
static void host_yaml_setting(struct host_yaml *yaml, int id, struct fy_node *node)
{
    enum host_kind kind = host_setting((enum host_setting_id)id)->kind;
    bool is_list = host_value_is_list(kind);
    struct fy_node_pair *pair;
    struct fy_node *item;
    void *at = NULL;

    if (host_yaml_is_null(node) || kind == KIND_ANY)
        return;
    host_config_clear(yaml->config, id, yaml->source);
    if (kind == KIND_TAGS && fy_node_is_mapping(node)) {
        while ((pair = fy_node_mapping_iterate(node, &at)))
            host_yaml_tag(yaml, id, pair);
        return;
    }
    if (!is_list || !fy_node_is_sequence(node)) {
        host_yaml_add(yaml, id, node);
        return;
    }
    while ((item = fy_node_sequence_iterate(node, &at)))
        host_yaml_add(yaml, id, item);
}

/* A setting under its key. It may stand once: under its group, or with the group in its name. */
static void host_yaml_known(struct host_yaml *yaml, int id, struct fy_node *value,
                            const struct host_place *place)
{
    const struct host_setting *setting = host_setting((enum host_setting_id)id);
    struct host_problems *problems = &yaml->config->problems;

    if (yaml->is_set[id])
        host_problem(problems, HOST_ERROR, place, "%s is set twice", setting->key);
    else if (!value || fy_node_is_null(value))
        host_problem(problems, HOST_WARNING, place, "%s has no value and is ignored", setting->key);
    if (!yaml->is_set[id])
        host_yaml_setting(yaml, id, value);
    yaml->is_set[id] = true;
}

/* Why a key may be unknown, "" when nobody can tell. */
static void host_yaml_reason(const char *group, const char *name, char why[HOST_WHY_SIZE])
{
    const char *elsewhere = host_setting_elsewhere(name);
    char near[64];

    why[0] = 0;
    for (const char *at = name; *at != 0; at++)
        if ((unsigned char)*at >= 0x80) {
            snprintf(
                why, HOST_WHY_SIZE,
                ": it contains a non-ASCII character, which may look like a space or a letter");
            return;
        }
    if (elsewhere)
        snprintf(why, HOST_WHY_SIZE, " here (did you mean \"%s\"?)", elsewhere);
    else if (host_setting_suggest(group, name, near))
        snprintf(why, HOST_WHY_SIZE, " (did you mean \"%s\"?)", near);
}

static void host_yaml_unknown(struct host_yaml *yaml, const char *group, const char *name,
                              const struct host_place *place)
{
    bool is_strict = host_config_number(yaml->config, SETTING_STRICT) != 0;
    char why[HOST_WHY_SIZE];

    host_yaml_reason(group, name, why);
    host_problem(&yaml->config->problems, is_strict ? HOST_ERROR : HOST_WARNING, place,
                 "unknown key \"%s\"%s", name, why);
}

static void host_yaml_group(struct host_yaml *yaml, const char *group, struct fy_node *node,
                            unsigned depth);

static void host_yaml_pair(struct host_yaml *yaml, const char *group, struct fy_node_pair *pair,
                           unsigned depth)
{
    char name[KEY_TEXT_SIZE / 2], key[KEY_TEXT_SIZE];
    struct fy_node *value = fy_node_pair_value(pair);
    struct host_place place = host_yaml_place(yaml, fy_node_pair_key(pair));
    int id;

    if (!host_yaml_scalar(yaml, fy_node_pair_key(pair), name, sizeof name))
        return;
    snprintf(key, sizeof key, "%s%s%s", group, group[0] == 0 ? "" : ".", name);
    id = host_setting_find(key);
    if (id >= 0) {
        host_yaml_known(yaml, id, value, &place);
    } else if (!host_setting_is_group(key) || depth == DEPTH_MAX) {
        host_yaml_unknown(yaml, group, name, &place);
    } else if (value && fy_node_is_mapping(value)) {
        host_yaml_group(yaml, key, value, depth + 1);
    } else if (!host_yaml_is_null(value)) {
        host_problem(&yaml->config->problems, HOST_ERROR, &place,
                     "\"%s\" is a group: indent its settings below it", name);
    }
}

static void host_yaml_group(struct host_yaml *yaml, const char *group, struct fy_node *node,
                            unsigned depth)
{
    struct fy_node_pair *pair;
    void *at = NULL;

    while ((pair = fy_node_mapping_iterate(node, &at)))
        host_yaml_pair(yaml, group, pair, depth);
}

/* What the library says about a text that is not YAML. */
static void host_yaml_explain(struct host_yaml *yaml, struct fy_diag *diag)
{
    struct fy_diag_error *error;
    struct host_place place = {.source = yaml->source, .text = yaml->text};
    void *at = NULL;

    while ((error = fy_diag_errors_iterate(diag, &at))) {
        place.line = error->line > 0 ? (unsigned)error->line : 0;
        place.column = error->column > 0 ? (unsigned)error->column : 1;
        host_problem(&yaml->config->problems, HOST_ERROR, &place, "%s", error->msg);
    }
}

/* Hands the root of each document that says something to `visit`; there may be one. */
static void host_yaml_documents(struct host_yaml *yaml, int id, struct fy_parser *parser,
                                void (*visit)(struct host_yaml *, int, struct fy_node *))
{
    struct fy_document *document;
    bool is_first = true;

    while ((document = fy_parse_load_document(parser))) {
        struct fy_node *root = fy_document_root(document);
        const struct fy_mark *start =
            fy_document_state_start_mark(fy_document_get_document_state(document));

        if (!host_yaml_is_null(root) && is_first) {
            visit(yaml, id, root);
            is_first = false;
        } else if (!host_yaml_is_null(root)) {
            struct host_place place =
                host_place_at(yaml->source, yaml->text, yaml->text + start->input_pos);

            host_problem(&yaml->config->problems, HOST_ERROR, &place,
                         "a second YAML document begins here: remove the \"---\" or \"...\" "
                         "between the settings");
        }
        fy_parse_document_destroy(parser, document);
    }
}

/* Parses a text; the library's own complaints come last, for it reads on until it has one. */
static void host_yaml_parse(struct host_yaml *yaml, int id,
                            void (*visit)(struct host_yaml *, int, struct fy_node *))
{
    struct fy_diag_cfg diag_config;
    struct fy_diag *diag;
    struct fy_parse_cfg parse = {.flags = FYPCF_QUIET | FYPCF_DEFAULT_VERSION_1_2};
    struct fy_parser *parser;

    fy_diag_cfg_default(&diag_config);
    diag_config.fp = NULL;
    diag = fy_diag_create(&diag_config);
    ensure(diag != NULL);
    fy_diag_set_collect_errors(diag, true);
    parse.diag = diag;
    parser = fy_parser_create(&parse);
    ensure(parser && fy_parser_set_string(parser, yaml->text, strlen(yaml->text)) == 0);
    host_yaml_documents(yaml, id, parser, visit);
    if (fy_parser_get_stream_error(parser))
        host_yaml_explain(yaml, diag);
    fy_parser_destroy(parser);
    fy_diag_destroy(diag);
}

/* `strict` decides how the rest is judged, so it is looked at first. */
static void host_yaml_root(struct host_yaml *yaml, int id, struct fy_node *root)
{
    struct fy_node *strict;
    struct host_place place = {.source = yaml->source, .text = yaml->text};

    (void)id;
    if (!fy_node_is_mapping(root)) {
        host_problem(&yaml->config->problems, HOST_ERROR, &place,
                     "expected settings, such as \"node: { name: n1 }\"");
        return;
    }
    strict = fy_node_mapping_lookup_by_string(root, "strict", strlen("strict"));
    if (strict)
        host_yaml_setting(yaml, SETTING_STRICT, strict);
    host_yaml_group(yaml, "", root, 1);
}

/* Every text comes by here: of files, flags and variables. */
static void host_yaml_read(struct host_yaml *yaml, struct slice bytes, int id,
                           void (*visit)(struct host_yaml *, int, struct fy_node *))
{
    struct host_place place = {.source = yaml->source};
    char *text = host_file_decode(bytes);

    yaml->text = text;
    if (!text)
        host_problem(&yaml->config->problems, HOST_ERROR, &place, "this is not a text file");
    else
        host_yaml_parse(yaml, id, visit);
    free(text);
}

void host_yaml_text(struct host_config *config, struct slice bytes, const char *source)
{
    struct host_yaml yaml = {.config = config, .source = host_config_source(config, source)};

    host_yaml_read(&yaml, bytes, 0, host_yaml_root);
}

/* Adds each text between commas. */
static void host_config_split(struct host_config *config, int id, const char *text,
                              const struct host_place *place)
{
    char *copy = strdup(text), *rest = copy, *item;

    ensure(copy != NULL);
    while ((item = strsep(&rest, ","))) {
        item += strspn(item, " ");
        item[strcspn(item, " ")] = 0;
        if (item[0] != 0)
            host_config_add(config, id, item, place);
    }
    free(copy);
}

void host_config_set(struct host_config *config, int id, const char *text, const char *source)
{
    struct host_place place = {.source = host_config_source(config, source)};
    const struct host_setting *setting = host_setting((enum host_setting_id)id);
    size_t size = strlen(text);
    bool is_flow = size >= 2 && ((text[0] == '[' && text[size - 1] == ']') ||
                                 (text[0] == '{' && text[size - 1] == '}'));

    host_config_clear(config, id, place.source);
    if (is_flow || text[0] == '"' || text[0] == '\'')
        host_yaml_read(&(struct host_yaml){.config = config, .source = place.source},
                       slice_text(text), id, host_yaml_setting);
    else if (host_value_is_list(setting->kind))
        host_config_split(config, id, text, &place);
    else
        host_config_add(config, id, text, &place);
}

void host_yaml_file(struct host_config *config, const char *path)
{
    struct host_place place = {.source = path};
    uint8_t *bytes = malloc(HOST_YAML_SIZE_MAX);
    enum status status;
    struct stat info;
    size_t size = 0;

    ensure(bytes != NULL);
    status = host_file_read(path, bytes, HOST_YAML_SIZE_MAX, &size);
    if (status != STATUS_OK)
        host_problem(&config->problems, HOST_ERROR, &place, "cannot read it: %s",
                     host_file_status_text(status));
    else if (size == 0 && stat(path, &info) == 0 && S_ISREG(info.st_mode))
        host_problem(&config->problems, HOST_WARNING, &place, "the file is empty");
    else
        host_yaml_text(config, slice_of(bytes, size), path);
    free(bytes);
}
