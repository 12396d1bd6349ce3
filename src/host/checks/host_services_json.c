/* host_services_json.c: converts the YAML of a service file to the JSON of a registration. */
#include "host_services_json.h"

#include <stdio.h>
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

static void services_string(FILE *out, const char *text, size_t size)
{
    fputc('"', out);
    for (size_t i = 0; i < size; i++)
        if (text[i] == '"' || text[i] == '\\' || (unsigned char)text[i] < ' ')
            fprintf(out, "\\u%04x", (unsigned)text[i]);
        else
            fputc(text[i], out);
    fputc('"', out);
}

/* Writes a scalar with the type of its field, so that quotes make no difference: port: "8080" is a
 * number, and version: 1.10 is text as written. */
static void services_scalar(FILE *out, struct fy_node *node, const char *field)
{
    size_t size = 0, digits;
    const char *text = fy_node_get_scalar(node, &size);
    bool is_quoted = fy_node_get_style(node) == FYNS_SINGLE_QUOTED ||
                     fy_node_get_style(node) == FYNS_DOUBLE_QUOTED;
    char word[12] = "";

    if (text && size < sizeof word && !memchr(text, 0, size))
        memcpy(word, text, size);
    digits = strspn(word, "0123456789");
    if (!text || (!is_quoted && (size == 0 || services_is_among(word, " ~ null "))))
        fputs("null", out);
    else if (services_is_among(field, " port weight passes fails ") && digits > 0 &&
             (!word[digits] || strcmp(word + digits, ".0") == 0))
        fprintf(out, "%lld", strtoll(word, NULL, 10));
    else if (services_is_among(field, " tcp grpc ") && services_is_among(word, " true yes on "))
        fputs("true", out);
    else
        services_string(out, text, size);
}

/* Writes the value of `field`. The fields inside meta and headers are all text. */
static void services_value(FILE *out, struct fy_node *node, const char *field, unsigned depth)
{
    bool is_text = services_is_among(field, " meta headers ");
    struct fy_node_pair *pair;
    struct fy_node *item;
    void *at = NULL;

    if (!node || depth > DEPTH_MAX) {
        fputs("null", out);
    } else if (fy_node_is_scalar(node)) {
        services_scalar(out, node, field);
    } else if (fy_node_is_sequence(node)) {
        fputc('[', out);
        for (unsigned i = 0; (item = fy_node_sequence_iterate(node, &at)); i++) {
            fputs(i > 0 ? "," : "", out);
            services_value(out, item, "", depth + 1);
        }
        fputc(']', out);
    } else {
        fputc('{', out);
        for (unsigned i = 0; (pair = fy_node_mapping_iterate(node, &at)); i++) {
            const char *name = fy_node_get_scalar0(fy_node_pair_key(pair));

            name = name ? name : "";
            fputs(i > 0 ? "," : "", out);
            services_string(out, name, strlen(name));
            fputc(':', out);
            services_value(out, fy_node_pair_value(pair), is_text ? "" : name, depth + 1);
        }
        fputc('}', out);
    }
}

char *host_services_json(struct fy_node *root)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    if (!out)
        return NULL;
    services_value(out, root, "", 0);
    (void)fclose(out);
    return text;
}
