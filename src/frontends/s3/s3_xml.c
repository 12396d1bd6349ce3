/* s3_xml.c: reads XML with expat, and writes it. A document with a DOCTYPE is refused, so there are
 * no entities other than the predefined ones. Attributes and namespaces are ignored. */
#include <expat.h>
#include <stdio.h>

#include "s3_impl.h"

#define DEPTH_MAX 8u
#define ELEMENTS_MAX (8u * FILE_PARTS_MAX)
#define TEXT "" /* the member of an element's object that holds its text */

struct parse {
    XML_Parser parser;
    json_t *stack[DEPTH_MAX + 1];
    unsigned depth, count;
    struct buffer text; /* since the last tag */
};

static void parse_start(void *context, const XML_Char *name, const XML_Char **attributes)
{
    struct parse *parse = context;
    json_t *parent = parse->stack[parse->depth], *siblings, *element;
    const char *colon = strchr(name, ':');

    (void)attributes;
    name = colon ? colon + 1 : name;
    if (parse->depth == DEPTH_MAX || ++parse->count > ELEMENTS_MAX || !name[0]) {
        (void)XML_StopParser(parse->parser, XML_FALSE);
        return;
    }
    if (!json_object_get(parent, name))
        (void)json_object_set_new(parent, name, json_array());
    siblings = json_object_get(parent, name);
    element = json_object();
    parse->stack[++parse->depth] = json_array_append_new(siblings, element) == 0 ? element : NULL;
    parse->text.size = 0;
}

static void parse_end(void *context, const XML_Char *name)
{
    struct parse *parse = context;

    (void)name;
    if (parse->depth > 0)
        edge_json_put(parse->stack[parse->depth--], TEXT, edge_json_text(s3_slice(&parse->text)));
    parse->text.size = 0;
}

static void parse_text(void *context, const XML_Char *text, int size)
{
    s3_add(&((struct parse *)context)->text, slice_of(text, (size_t)size));
}

static void parse_other(void *context, const XML_Char *text, int size)
{
    if (slice_has_prefix(slice_of(text, (size_t)size), slice_text("<!DOCTYPE")))
        (void)XML_StopParser(((struct parse *)context)->parser, XML_FALSE);
}

/* Without a salt, Expat would read random bytes from the system. */
static void set_salt(XML_Parser parser, uint64_t salt)
{
#if XML_MAJOR_VERSION * 100 + XML_MINOR_VERSION >= 208
    const uint64_t words[2] = {salt, ~salt};

    (void)XML_SetHashSalt16Bytes(parser, (const uint8_t *)words);
#else
    (void)XML_SetHashSalt(parser, (unsigned long)salt | 1);
#endif
}

json_t *s3_xml_parse(struct slice document, const char *root, uint64_t salt)
{
    struct parse parse = {.parser = XML_ParserCreate(NULL), .stack = {json_object()}};
    json_t *found = NULL;

    buffer_init(&parse.text, SIZE_MAX);
    if (parse.parser && document.size > 0) {
        set_salt(parse.parser, salt);
        XML_SetUserData(parse.parser, &parse);
        XML_SetElementHandler(parse.parser, parse_start, parse_end);
        XML_SetCharacterDataHandler(parse.parser, parse_text);
        XML_SetDefaultHandler(parse.parser, parse_other);
        if (XML_Parse(parse.parser, (const char *)document.data, (int)document.size, XML_TRUE) ==
            XML_STATUS_OK)
            found = json_incref(json_array_get(json_object_get(parse.stack[0], root), 0));
    }
    XML_ParserFree(parse.parser);
    json_decref(parse.stack[0]);
    buffer_close(&parse.text);
    return found;
}

bool s3_xml_read(struct s3_request *request, const char *root)
{
    request->xml =
        s3_xml_parse(s3_trim(s3_slice(&request->document)), root, prng_next(&request->edge->prng));
    return request->xml || s3_fail(request, S3_MalformedXML, "the body is not the expected XML");
}

struct slice s3_xml_text(const json_t *element)
{
    const json_t *text = json_object_get(element, TEXT);

    return text ? edge_json_slice(text) : slice_text("");
}

const json_t *s3_xml_element(const json_t *element, const char *name)
{
    return json_array_get(json_object_get(element, name), 0);
}

struct slice s3_xml_child(const json_t *element, const char *name)
{
    return s3_xml_text(s3_xml_element(element, name));
}

bool s3_xml_has_only(struct s3_request *request, const json_t *element, const char *names)
{
    const char *name;
    json_t *children;

    json_object_foreach ((json_t *)(uintptr_t)element, name, children) {
        if (name[0] && !edge_words_have(names, slice_text(name)))
            return s3_refuse(request, "element", slice_text(name));
        if (json_array_size(children) > 1 && strcmp(name, "Tag") != 0)
            return s3_fail(request, S3_MalformedXML, "an element is repeated");
    }
    return true;
}

/* --- writing */

void s3_xml_begin(struct buffer *out, const char *root)
{
    s3_put(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<");
    s3_put(out, root);
    s3_put(out, strcmp(root, "Error") == 0 ? ">" : S3_XMLNS ">");
}

void s3_xml_put(struct buffer *out, const char *name, struct slice text)
{
    char escape[8];

    s3_put(out, "<");
    s3_put(out, name);
    s3_put(out, ">");
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];

        if (c < ' ')
            (void)snprintf(escape, sizeof escape, "&#%u;", (unsigned)c);
        s3_add(out, c < ' '    ? slice_text(escape)
                    : c == '&' ? slice_text("&amp;")
                    : c == '<' ? slice_text("&lt;")
                    : c == '>' ? slice_text("&gt;")
                               : slice_of(&c, 1));
    }
    s3_put(out, "</");
    s3_put(out, name);
    s3_put(out, ">");
}

void s3_xml_number(struct buffer *out, const char *name, uint64_t number)
{
    char text[EDGE_NUMBER_TEXT];

    s3_xml_put(out, name, slice_text(edge_text_number(text, number)));
}

/* Clients compare this with Last-Modified, which has whole seconds. */
void s3_xml_time(struct buffer *out, const char *name, uint64_t wall_ms)
{
    char text[24];

    date_rfc3339(wall_ms / 1000 * 1000, text);
    s3_xml_put(out, name, slice_of(text, sizeof text));
}

void s3_xml_etag(struct buffer *out, const struct file_info *info)
{
    char etag[FILE_ETAG_SIZE];

    s3_put(out, "<ETag>&quot;");
    s3_put(out, file_etag(info, etag));
    s3_put(out, "&quot;</ETag>");
}

void s3_xml_flag(struct buffer *out, const char *name, bool is_true)
{
    s3_xml_put(out, name, slice_text(is_true ? "true" : "false"));
}

void s3_xml_sum(struct buffer *out, const struct s3_stored_sum *sum, bool with_type)
{
    char name[24];

    (void)snprintf(name, sizeof name, "Checksum%s", s3_algorithm_name(sum->algorithm));
    s3_xml_put(out, name, sum->value);
    if (with_type)
        s3_xml_put(out, "ChecksumType", slice_text(s3_checksum_type(sum->is_composite)));
}

void s3_xml_checksum(struct buffer *out, const struct file_write *write)
{
    struct s3_stored_sum stored = s3_checksum_stored(write->attributes);

    if (stored.algorithm != SUM_NONE && !write->info.is_plain)
        s3_xml_sum(out, &stored, write->part == 0);
}

void s3_xml_object(struct s3_request *request, const char *root)
{
    struct buffer *out = &request->response;

    s3_xml_begin(out, root);
    s3_put(out, "<Location>/");
    s3_add(out, request->bucket);
    s3_put(out, "/");
    s3_put_encoded(out, request->key, "/");
    s3_put(out, "</Location>");
    s3_xml_put(out, "Bucket", request->bucket);
    s3_xml_put(out, "Key", request->key);
    s3_xml_etag(out, &request->write.info);
    s3_xml_checksum(out, &request->write);
    s3_put(out, "</");
    s3_put(out, root);
    s3_put(out, ">");
}
