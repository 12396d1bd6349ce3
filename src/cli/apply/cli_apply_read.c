/* cli_apply_read.c: turns the YAML or JSON of a file into entries. A field's value gets the type
 * that it has in YAML, and a fallback in case the API wants another one. Values inside a list or a
 * mapping, such as passwords and headers, stay text. */
#include "cli_apply.h"

#include <libfyaml.h>
#include <limits.h>
#include <strings.h>

#include "transfer/cli_import.h"

#define DEPTH_MAX 8u       /* levels of nesting and of aliases; a route has fewer */
#define VALUES_MAX 500000u /* in a file, with aliases expanded */

struct reading {
    struct apply *apply;
    unsigned line;   /* of the last scalar, for nodes that have no position of their own */
    unsigned values; /* so far */
    bool is_secret;  /* the present field may hold credentials */
};

static void read_locate(struct reading *in, struct fy_node *node)
{
    struct fy_token *token =
        node && fy_node_is_scalar(node) ? fy_node_get_scalar_token(node) : NULL;
    const struct fy_mark *mark = token ? fy_token_start_mark(token) : NULL;

    if (mark)
        in->line = (unsigned)mark->line + 1;
}

static bool read_is_among(const char *word, const char *a, const char *b, const char *c)
{
    return strcasecmp(word, a) == 0 || strcasecmp(word, b) == 0 || strcasecmp(word, c) == 0;
}

static const char *read_text(struct fy_node *node)
{
    const char *text = fy_node_get_scalar0(node);

    return text ? text : "";
}

static bool read_is_null(struct fy_node *node)
{
    return !node || (fy_node_is_scalar(node) && fy_node_get_style(node) == FYNS_PLAIN &&
                     read_is_among(read_text(node), "", "~", "null"));
}

/* Replaces an alias by its target, and refuses what JSON cannot express. */
static int read_resolve(struct reading *in, struct fy_node **node, unsigned depth)
{
    size_t size = 0;
    const char *text;

    read_locate(in, *node);
    if (depth > DEPTH_MAX || ++in->values > VALUES_MAX)
        return cli_apply_fail(in->apply, in->line, "too many values, or values nested too deeply");
    if (*node && fy_node_is_alias(*node)) {
        struct fy_anchor *anchor =
            fy_document_lookup_anchor(fy_node_document(*node), read_text(*node), (size_t)-1);

        if (!anchor)
            return cli_apply_fail(in->apply, in->line,
                                  "unknown alias; put a value that begins with * in quotes");
        *node = fy_anchor_node(anchor);
    }
    text = *node ? fy_node_get_tag(*node, &size) : NULL;
    if (text && !slice_equal(slice_of(text, size), slice_text("tag:yaml.org,2002:str")))
        return cli_apply_fail(in->apply, in->line,
                              "tags are not supported; put a value that begins with ! in quotes");
    text = *node && fy_node_is_scalar(*node) ? fy_node_get_scalar(*node, &size) : NULL;
    if (text && (memchr(text, 0, size) || !text_is_utf8(slice_of(text, size))))
        return cli_apply_fail(in->apply, in->line, "the value contains an invalid character");
    return CLI_DONE;
}

/* Reads the key and the value of a pair. The parser has refused duplicate keys. */
static int read_pair(struct reading *in, struct fy_node_pair *pair, const char **name,
                     struct fy_node **value, unsigned depth)
{
    struct fy_node *key = fy_node_pair_key(pair);
    int code = read_resolve(in, &key, depth);
    unsigned line = in->line;

    *name = "";
    *value = fy_node_pair_value(pair);
    if (code != CLI_DONE)
        return code;
    if (!key || !fy_node_is_scalar(key) || !read_text(key)[0])
        return cli_apply_fail(in->apply, in->line, "a key must be a name");
    *name = read_text(key);
    code = read_resolve(in, value, depth);
    in->line = line;
    return code;
}

static int read_expand(const struct reading *in, const char *text, json_t **json)
{
    return cli_apply_expand(in->apply, (struct apply_place){in->line, in->is_secret}, text, json);
}

/* Expands the variables in a key of a mapping. `seen` has the earlier keys. */
static int read_key(const struct reading *in, const char *name, const json_t *seen, json_t **key)
{
    int code = read_expand(in, name, key);

    if (code == CLI_DONE && json_object_get(seen, json_string_value(*key)))
        return cli_apply_fail(in->apply, in->line, "duplicate key \"%s\"", json_string_value(*key));
    return code;
}

/* Converts a resolved node. The caller frees `json`, also after an error. */
static int read_value(struct reading *in, struct fy_node *node, json_t **json, unsigned depth)
{
    struct fy_node_pair *pair;
    struct fy_node *item;
    int code = CLI_DONE;
    void *at = NULL;

    if (read_is_null(node)) {
        *json = json_null();
        return CLI_DONE;
    }
    if (fy_node_is_scalar(node))
        return read_expand(in, read_text(node), json);
    *json = fy_node_is_sequence(node) ? json_array() : json_object();
    while (code == CLI_DONE && json_is_array(*json) &&
           (item = fy_node_sequence_iterate(node, &at))) {
        json_t *value = NULL;

        code = read_resolve(in, &item, depth + 1);
        code = code == CLI_DONE ? read_value(in, item, &value, depth + 1) : code;
        (void)json_array_append_new(*json, value);
    }
    while (code == CLI_DONE && json_is_object(*json) &&
           (pair = fy_node_mapping_iterate(node, &at))) {
        json_auto_t *key = NULL;
        json_t *value = NULL;
        const char *name;

        code = read_pair(in, pair, &name, &item, depth + 1);
        if (code == CLI_DONE && strcmp(name, "<<") == 0)
            code = cli_apply_fail(in->apply, in->line, "<< cannot be used inside a field");
        code = code == CLI_DONE ? read_key(in, name, *json, &key) : code;
        code = code == CLI_DONE ? read_value(in, item, &value, depth + 1) : code;
        (void)json_object_set_new(*json, json_string_value(key), value);
    }
    return code;
}

/* Reads a duration or a size, as the name of the field says, or a whole number that a JSON library
 * has written as 20.0. */
static bool read_quantity(const char *name, const char *text, unsigned long *number)
{
    const char *unit = strrchr(name, '_');
    size_t size = strlen(text);
    char digits[20];
    long ms;

    if (size >= 3 && size - 2 < sizeof(digits) && strcmp(text + size - 2, ".0") == 0) {
        (void)snprintf(digits, sizeof(digits), "%.*s", (int)size - 2, text);
        return cli_number(digits, LONG_MAX, number);
    }
    if (!unit || strcmp(unit, "_ms") != 0)
        return (strstr(name, "bytes") || strstr(name, "quota")) && cli_size(text, number);
    if (!cli_duration_ms(text, &ms))
        return false;
    *number = (unsigned long)ms;
    return true;
}

/* Gives a scalar field the type of a boolean or a number, either first or as its fallback. */
static void read_type(struct apply_entry *entry, const char *name, const char *text, bool is_first)
{
    unsigned long number;
    json_t *typed;

    if (read_is_among(text, "true", "yes", "on") || read_is_among(text, "false", "no", "off")) {
        typed = json_boolean(read_is_among(text, "true", "yes", "on"));
        is_first &= strcmp(text, "true") == 0 || strcmp(text, "false") == 0;
    } else if (cli_number(text, LONG_MAX, &number)) {
        typed = json_integer((json_int_t)number);
    } else if (read_quantity(name, text, &number)) {
        typed = json_integer((json_int_t)number);
        is_first = false; /* some fields take the text */
    } else {
        return;
    }
    (void)json_object_set_new(is_first ? entry->fields : entry->fallbacks, name, typed);
    (void)json_object_set_new(is_first ? entry->fallbacks : entry->fields, name, json_string(text));
}

static int read_field(struct reading *in, struct apply_entry *entry, const char *name,
                      struct fy_node *node)
{
    json_auto_t *value = NULL;
    int code;

    if (json_object_get(entry->fields, name))
        return CLI_DONE; /* the entry overrides what it merges */
    if (read_is_null(node))
        return cli_apply_fail(in->apply, in->line, "\"%s\" has no value", name);
    entry->line = entry->line > 0 ? entry->line : in->line;
    (void)json_object_set_new(entry->lines, name, json_integer(in->line));
    in->is_secret = strcmp(name, APPLY_USERS) == 0 || strcmp(name, APPLY_HEADERS) == 0;
    code = read_value(in, node, &value, 0);
    in->is_secret = false;
    if (code == CLI_DONE && json_object_set(entry->fields, name, value) != 0)
        code = cli_out_of_memory();
    if (code == CLI_DONE && json_is_string(value))
        read_type(entry, name, json_string_value(value), fy_node_get_style(node) == FYNS_PLAIN);
    if (code == CLI_DONE && json_is_string(json_object_get(entry->fields, name)) &&
        !json_object_get(entry->fallbacks, name) && strstr(name, "_bytes") &&
        strchr(json_string_value(value), '.'))
        code = cli_apply_fail(in->apply, in->line,
                              "%s must be a whole number, with or without a unit, such as 1500MB",
                              name);
    return code;
}

/* Reads the fields of a mapping, and then those that it merges with "<<". */
static int read_fields(struct reading *in, struct apply_entry *entry, struct fy_node *node,
                       unsigned depth)
{
    struct fy_node *value, *merged = NULL;
    struct fy_node_pair *pair;
    int code = CLI_DONE;
    const char *name;
    void *at = NULL;

    if (!node || !fy_node_is_mapping(node))
        return cli_apply_fail(in->apply, in->line, "expected the fields of a %s, as `name: value`",
                              cli_apply_kind(entry));
    while (code == CLI_DONE && (pair = fy_node_mapping_iterate(node, &at))) {
        code = read_pair(in, pair, &name, &value, depth);
        if (code == CLI_DONE && strcmp(name, "<<") == 0 && value)
            merged = value;
        else if (code == CLI_DONE)
            code = read_field(in, entry, name, value);
    }
    entry->line = entry->line > 0 ? entry->line : in->line;
    if (code == CLI_DONE && merged && fy_node_is_sequence(merged))
        return cli_apply_fail(in->apply, in->line,
                              "<< takes one anchor, which may merge another one itself");
    return code == CLI_DONE && merged ? read_fields(in, entry, merged, depth + 1) : code;
}

static int read_list(struct reading *in, struct fy_node *node, enum apply_kind kind)
{
    struct fy_node *item;
    int code = CLI_DONE;
    void *at = NULL;

    if (!fy_node_is_sequence(node))
        return cli_apply_fail(in->apply, in->line, "expected a list; begin each entry with \"- \"");
    while (code == CLI_DONE && (item = fy_node_sequence_iterate(node, &at))) {
        struct apply_entry *entry = cli_apply_add(in->apply, kind, 0);

        if (!entry)
            return cli_out_of_memory();
        code = read_resolve(in, &item, 0);
        code = code == CLI_DONE ? read_fields(in, entry, item, 0) : code;
    }
    return code;
}

/* Adds a namespace, and records its name in `seen`. */
static int read_namespace(struct reading *in, struct fy_node_pair *pair, json_t *seen)
{
    struct apply_entry *entry;
    struct fy_node *value;
    json_auto_t *key = NULL;
    const char *name;
    int code = read_pair(in, pair, &name, &value, 0);

    code = code == CLI_DONE ? read_key(in, name, seen, &key) : code;
    entry = code == CLI_DONE ? cli_apply_add(in->apply, APPLY_NAMESPACE, in->line) : NULL;
    if (entry) {
        (void)snprintf(entry->name, sizeof(entry->name), "%s", json_string_value(key));
        (void)json_object_set_new(seen, entry->name, json_true());
        code = read_fields(in, entry, value, 0);
    } else if (code == CLI_DONE) {
        code = cli_out_of_memory();
    }
    return code;
}

static int read_namespaces(struct reading *in, struct fy_node *node)
{
    struct fy_node_pair *pair;
    int code = CLI_DONE;
    void *at = NULL;
    json_auto_t *seen = NULL;

    if (!fy_node_is_mapping(node))
        return cli_apply_fail(in->apply, in->line,
                              "expected names with their settings, such as `app: {ttl: 1h}`");
    seen = json_object();
    while (code == CLI_DONE && (pair = fy_node_mapping_iterate(node, &at)))
        code = read_namespace(in, pair, seen);
    return code;
}

static int read_root(struct reading *in, struct fy_node *root)
{
    struct fy_node_pair *pair;
    struct fy_node *value;
    int code = CLI_DONE;
    const char *name;
    void *at = NULL;

    read_locate(in, root);
    if (!fy_node_is_mapping(root) || fy_node_mapping_item_count(root) == 0)
        return cli_apply_fail(in->apply, in->line, "expected `routes:`, `sites:` or `namespaces:`");
    while (code == CLI_DONE && (pair = fy_node_mapping_iterate(root, &at))) {
        code = read_pair(in, pair, &name, &value, 0);
        if (code != CLI_DONE)
            return code;
        if (strcmp(name, "routes") == 0 || strcmp(name, "sites") == 0)
            code = read_is_null(value)
                       ? CLI_DONE
                       : read_list(in, value, name[0] == 'r' ? APPLY_ROUTE : APPLY_SITE);
        else if (strcmp(name, "namespaces") == 0)
            code = read_is_null(value) ? CLI_DONE : read_namespaces(in, value);
        else
            code = cli_apply_fail(in->apply, in->line,
                                  "unknown key \"%s\"; the valid keys are routes, sites and "
                                  "namespaces",
                                  name);
    }
    return code;
}

/* Returns advice for a syntax error in a line that has a variable, or "". */
static const char *read_advice(struct slice text, int line)
{
    for (size_t at = 0; at + 1 < text.size; line -= text.data[at++] == '\n')
        if (line == 1 && text.data[at] == '$' && text.data[at + 1] == '{')
            return "; inside {...} or [...], put a value with ${NAME} in quotes";
    return "";
}

static int read_documents(struct apply *apply, struct slice text, struct fy_parser *parser,
                          struct fy_diag *diag)
{
    struct reading in = {.apply = apply, .line = 1};
    struct fy_document *document;
    struct fy_diag_error *error;
    unsigned count = 0;
    int code = CLI_DONE;
    void *at = NULL;

    while (code == CLI_DONE && (document = fy_parse_load_document(parser))) {
        struct fy_node *root = fy_document_root(document);
        const struct fy_mark *start =
            fy_document_state_start_mark(fy_document_get_document_state(document));

        if (!read_is_null(root))
            code = count++ == 0 ? read_root(&in, root)
                                : cli_apply_fail(apply, (unsigned)start->line + 1,
                                                 "a second YAML document begins here");
        fy_parse_document_destroy(parser, document);
    }
    error = code == CLI_DONE ? fy_diag_errors_iterate(diag, &at) : NULL;
    if (error)
        return cli_apply_fail(apply, error->line > 0 ? (unsigned)error->line : 1,
                              "invalid YAML: %s%s", error->msg, read_advice(text, error->line));
    if (code == CLI_DONE && fy_parser_get_stream_error(parser))
        return cli_apply_fail(apply, in.line, "invalid YAML after this line");
    return code == CLI_DONE && count == 0 ? cli_apply_fail(apply, 1, "the file is empty") : code;
}

static int read_yaml(struct apply *apply, struct slice text)
{
    struct fy_parse_cfg config = {.flags = FYPCF_QUIET | FYPCF_DEFAULT_VERSION_1_2};
    struct fy_diag_cfg diag_config;
    struct fy_parser *parser;
    int code;

    fy_diag_cfg_default(&diag_config);
    diag_config.fp = NULL;
    config.diag = fy_diag_create(&diag_config);
    if (!config.diag)
        return cli_out_of_memory();
    fy_diag_set_collect_errors(config.diag, true);
    parser = fy_parser_create(&config);
    code = parser && fy_parser_set_string(parser, (const char *)text.data, text.size) == 0
               ? read_documents(apply, text, parser, config.diag)
               : cli_out_of_memory();
    if (parser)
        fy_parser_destroy(parser);
    fy_diag_destroy(config.diag);
    return code;
}

int cli_apply_read(struct apply *apply, struct slice bytes)
{
    const char *encoding = cli_encoding_mark(&bytes);
    buffer_auto text = {.max = 2 * bytes.size};
    const uint8_t *nul;
    bool is_valid;
    size_t bad;
    int code;

    if (bytes.size == 0)
        return cli_apply_fail(apply, 1, "the file is empty");
    is_valid = cli_encoding_read(bytes, encoding ? encoding : "UTF-8", &text, &bad);
    nul = text.size > 0 ? memchr(text.data, 0, text.size) : NULL; /* the parser would stop there */
    if (nul)
        text.size = (size_t)(nul - text.data);
    if (is_valid && !nul)
        code = read_yaml(apply, buffer_slice(&text));
    else
        code = cli_apply_fail(apply, cli_lines(buffer_slice(&text)) + 1,
                              "invalid character; save the file as UTF-8");
    return code;
}
