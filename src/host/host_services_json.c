/* host_services_json.c: converts the YAML of a service file to the JSON of a registration. */
#include "host_services_json.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 8 /* levels of nesting; a registration has fewer */

/* Tells whether `word` is one of `words`, which are each enclosed in spaces. */
static bool services_is_among(const char *word, const char *words)
{
    char spaced[16];

    return strlen(word) < sizeof spaced - 2 && !strchr(word, ' ') &&
           snprintf(spaced, sizeof spaced, " %.13s ", word) > 0 && strcasestr(words, spaced);
}

/* Converts a scalar to the type of its field, so that quotes make no difference: port: "8080" is a
 * number, and version: 1.10 is text as written. */
static json_t *services_scalar(struct fy_node *node, const char *field)
{
    size_t size = 0, digits;
    const char *text = fy_node_get_scalar(node, &size);
    char word[12] = "";

    if (text && size < sizeof word && !memchr(text, 0, size))
        memcpy(word, text, size);
    digits = strspn(word, "0123456789");
    if (!text || (fy_node_get_style(node) != FYNS_SINGLE_QUOTED &&
                  fy_node_get_style(node) != FYNS_DOUBLE_QUOTED &&
                  (size == 0 || services_is_among(word, " ~ null "))))
        return json_null();
    if (services_is_among(field, " port weight passes fails ") && digits > 0 &&
        (!word[digits] || strcmp(word + digits, ".0") == 0))
        return json_integer(strtoll(word, NULL, 10));
    if (services_is_among(field, " tcp grpc ") && services_is_among(word, " true yes on "))
        return json_true();
    return json_stringn_nocheck(text, size);
}

/* Converts the value of `field` to JSON. The fields inside meta and headers are all text. */
static json_t *services_json(struct fy_node *node, const char *field, unsigned depth)
{
    bool is_text = services_is_among(field, " meta headers ");
    struct fy_node_pair *pair;
    struct fy_node *item;
    void *at = NULL;
    json_t *json;

    if (!node || depth > DEPTH_MAX)
        return json_null();
    if (fy_node_is_scalar(node))
        return services_scalar(node, field);
    json = fy_node_is_sequence(node) ? json_array() : json_object();
    while (json_is_array(json) && (item = fy_node_sequence_iterate(node, &at)))
        (void)json_array_append_new(json, services_json(item, "", depth + 1));
    while (json_is_object(json) && (pair = fy_node_mapping_iterate(node, &at))) {
        const char *name = fy_node_get_scalar0(fy_node_pair_key(pair));

        name = name ? name : "";
        (void)json_object_set_new_nocheck(
            json, name, services_json(fy_node_pair_value(pair), is_text ? "" : name, depth + 1));
    }
    return json;
}

char *host_services_json(struct fy_node *root)
{
    json_t *json = services_json(root, "", 0);
    char *text = json_dumps(json, JSON_ENCODE_ANY | JSON_COMPACT);

    json_decref(json);
    return text;
}
