/* cli_s3_request.c: sends signed requests to an S3 endpoint and parses the responses. It contacts
 * no other host: there is no default endpoint, and proxies and redirects are not used. */
#include "cli_s3.h"

#include <expat.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "ca_bundle.h"
#include "field.h"

#define SCHEME "s3://"
#define ATTEMPTS 6u
#define FIRST_PAUSE_US 250000u /* it doubles with each attempt */
#define IDLE_S 60L             /* without progress, after which a request fails */
#define IDLE_POST_S 600L       /* a server may need minutes to complete a multipart upload */
#define BUCKET_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

bool cli_s3_is_url(const char *path)
{
    return strncmp(path, SCHEME, strlen(SCHEME)) == 0;
}

bool cli_s3_fail(struct cli_s3 *s3, const char *format, ...)
{
    int size = snprintf(s3->trouble, ARCHIVE_TROUBLE_MAX, "%.500s: ", s3->url);
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(s3->trouble + size, ARCHIVE_TROUBLE_MAX - (size_t)size, format, arguments);
    va_end(arguments);
    return false;
}

/* --- configuration */

/* Returns an environment variable, or `fallback` if it is unset or empty. */
static const char *s3_variable(const char *name, const char *fallback)
{
    const char *value = getenv(name);

    return value && value[0] ? value : fallback;
}

/* The messages show no values, because a value may be a secret. */
static bool s3_check_variables(struct cli_s3 *s3)
{
    static const char *const names[] = {
        "AWS_ACCESS_KEY_ID",  "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN",  "AWS_REGION",
        "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL",      "AWS_ENDPOINT_URL_S3"};

    if (!s3_variable(names[0], NULL) || !s3_variable(names[1], NULL))
        return cli_s3_fail(s3, "set %s and %s", names[0], names[1]);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct slice value = slice_text(s3_variable(names[i], ""));

        if (field_plain_size(value) < value.size)
            return cli_s3_fail(s3, "%s contains a character that is not printable ASCII", names[i]);
    }
    return true;
}

static bool s3_locate(struct cli_s3 *s3)
{
    const char *endpoint = s3_variable("AWS_ENDPOINT_URL_S3", s3_variable("AWS_ENDPOINT_URL", ""));
    const char *bucket = s3->url + strlen(SCHEME);
    size_t size = strlen(endpoint), bucket_size = strspn(bucket, BUCKET_CHARACTERS);

    while (size > 0 && endpoint[size - 1] == '/')
        size--;
    if ((strncmp(endpoint, "https://", 8) != 0 && strncmp(endpoint, "http://", 7) != 0) ||
        size <= 8 || size > 500 || strpbrk(endpoint, "@?# "))
        return cli_s3_fail(
            s3,
            "set AWS_ENDPOINT_URL to the URL of the S3 server, with https:// or http://, such as "
            "https://s3.eu-west-1.amazonaws.com");
    if (bucket_size == 0 || bucket_size > 255 || bucket[bucket_size] != '/')
        return cli_s3_fail(s3, "invalid bucket name");
    snprintf(s3->bucket, sizeof(s3->bucket), "%.*s/%.*s", (int)size, endpoint, (int)bucket_size,
             bucket);
    s3->key = bucket + bucket_size + 1;
    return strlen(s3->key) <= 1024 || cli_s3_fail(s3, "the key is too long");
}

struct cli_s3 *cli_s3_connect(const char *url, char trouble[ARCHIVE_TROUBLE_MAX])
{
    struct cli_s3 *s3 = calloc(1, sizeof(*s3));

    if (!s3 || !(s3->curl = curl_easy_init())) {
        snprintf(trouble, ARCHIVE_TROUBLE_MAX, "out of memory");
        free(s3);
        return NULL;
    }
    s3->trouble = trouble;
    snprintf(s3->url, sizeof(s3->url), "%s", url);
    buffer_init(&s3->body, CLI_BODY_MAX);
    buffer_init(&s3->part, SIZE_MAX);
    buffer_init(&s3->parts, SIZE_MAX);
    if (s3_locate(s3) && s3_check_variables(s3))
        return s3;
    cli_s3_close(s3);
    return NULL;
}

void cli_s3_close(struct cli_s3 *s3)
{
    char ignored[ARCHIVE_TROUBLE_MAX]; /* the caller reports why the upload failed */

    if (!s3)
        return;
    s3->trouble = ignored;
    if (s3->upload[0])
        (void)cli_s3_send(s3, &(struct cli_s3_request){.method = "DELETE", .query = s3->upload});
    curl_easy_cleanup(s3->curl);
    json_decref(s3->xml);
    buffer_close(&s3->body);
    buffer_close(&s3->part);
    buffer_close(&s3->parts);
    free(s3);
}

/* --- XML */

struct s3_parser {
    json_t *xml;
    struct buffer text; /* since the last tag */
    bool has_failed;
};

static void s3_xml_start(void *context, const char *name, const char **attributes)
{
    struct s3_parser *parser = context;

    (void)name;
    (void)attributes;
    parser->text.size = 0;
}

static void s3_xml_text(void *context, const char *text, int size)
{
    struct s3_parser *parser = context;

    parser->has_failed |= !buffer_append(&parser->text, text, (size_t)size);
}

static void s3_xml_end(void *context, const char *name)
{
    struct s3_parser *parser = context;
    const char *text = parser->text.size > 0 ? (const char *)parser->text.data : "";
    json_t *xml = parser->xml;

    if (strcmp(name, "Contents") == 0)
        parser->has_failed |= json_array_append_new(json_object_get(xml, name),
                                                    json_pack("[O, O]", json_object_get(xml, "Key"),
                                                              json_object_get(xml, "Size"))) != 0;
    else
        parser->has_failed |=
            json_object_set_new(xml, name, json_stringn(text, parser->text.size)) != 0;
    parser->text.size = 0;
}

/* Returns NULL if the body is not XML. */
static json_t *s3_xml_parse(const struct buffer *body)
{
    struct s3_parser parser = {.xml = json_pack("{s:[]}", "Contents"), .text.max = CLI_BODY_MAX};
    XML_Parser expat = XML_ParserCreate(NULL);
    size_t start = 0;

    /* A server may send white space before the declaration, to keep the connection alive. */
    while (start < body->size && body->data[start] <= ' ')
        start++;
    if (expat) {
        XML_SetUserData(expat, &parser);
        XML_SetElementHandler(expat, s3_xml_start, s3_xml_end);
        XML_SetCharacterDataHandler(expat, s3_xml_text);
    }
    if (!expat || start == body->size ||
        XML_Parse(expat, (const char *)body->data + start, (int)(body->size - start), 1) !=
            XML_STATUS_OK ||
        parser.has_failed) {
        json_decref(parser.xml);
        parser.xml = NULL;
    }
    XML_ParserFree(expat);
    buffer_close(&parser.text);
    return parser.xml;
}

const char *cli_s3_text(const struct cli_s3 *s3, const char *name)
{
    const char *text = json_string_value(json_object_get(s3->xml, name));

    return text ? text : "";
}

/* --- requests */

static size_t s3_receive(char *data, size_t one, size_t size, void *body)
{
    (void)one;
    return buffer_append(body, data, size) ? size : 0;
}

/* libcurl 7.88 does not send the hash of the body by itself. The server verifies the hash. */
static struct curl_slist *s3_headers(const struct cli_s3_request *request)
{
    const char *token = s3_variable("AWS_SESSION_TOKEN", NULL);
    uint8_t hash[crypto_hash_sha256_BYTES];
    char hex[2 * sizeof(hash) + 1], line[16384];
    struct curl_slist *list = curl_slist_append(NULL, "Content-Type: application/octet-stream");

    crypto_hash_sha256(hash, request->body.data, request->body.size);
    snprintf(line, sizeof(line), "x-amz-content-sha256: %s",
             sodium_bin2hex(hex, sizeof(hex), hash, sizeof(hash)));
    list = curl_slist_append(list, line);
    snprintf(line, sizeof(line), "x-amz-security-token: %s", token ? token : "");
    return token ? curl_slist_append(list, line) : list;
}

static void s3_set_url(struct cli_s3 *s3, const struct cli_s3_request *request)
{
    char url[2 * CLI_URL_MAX];
    struct writer out = writer_over(url, sizeof(url) - 1);

    write_slice(&out, slice_text(s3->bucket));
    if (!request->is_for_bucket) {
        write_u8(&out, '/');
        cli_escape(&out, slice_text(s3->key), true);
    }
    if (request->query) {
        write_u8(&out, '?');
        write_slice(&out, slice_text(request->query));
    }
    url[out.size] = 0;
    curl_easy_setopt(s3->curl, CURLOPT_URL, url);
}

static void s3_set_options(struct cli_s3 *s3, const struct cli_s3_request *request)
{
    const char *ca = s3_variable("AWS_CA_BUNDLE", ca_bundle_find(getenv, access));
    bool is_post = strcmp(request->method, "POST") == 0;
    CURL *curl = s3->curl;
    char provider[100];

    curl_easy_reset(curl); /* the connection stays open */
    s3_set_url(s3, request);
    snprintf(provider, sizeof(provider), "aws:amz:%.64s:s3",
             s3_variable("AWS_REGION", s3_variable("AWS_DEFAULT_REGION", "us-east-1")));
    curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, provider);
    curl_easy_setopt(curl, CURLOPT_USERNAME, getenv("AWS_ACCESS_KEY_ID"));
    curl_easy_setopt(curl, CURLOPT_PASSWORD, getenv("AWS_SECRET_ACCESS_KEY"));
    if (ca)
        curl_easy_setopt(curl, CURLOPT_CAINFO, ca);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, IDLE_S);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, is_post ? IDLE_POST_S : IDLE_S);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "gossamer/" GOSSAMER_VERSION);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    curl_easy_setopt(curl, CURLOPT_RANGE, request->range);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, s3_receive);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &s3->body);
    if (is_post || request->body.size > 0) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->body.size);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS,
                         request->body.data ? request->body.data : (const uint8_t *)"");
    }
}

/* Sends the request once. If it fails, `is_temporary` is set to whether a retry may help. */
static bool s3_attempt(struct cli_s3 *s3, const struct cli_s3_request *request, bool *is_temporary)
{
    CURLcode outcome;

    s3->body.size = 0;
    s3->status = 0;
    outcome = curl_easy_perform(s3->curl);
    if (outcome != CURLE_OK) {
        *is_temporary = !cli_trust_hint(outcome) && outcome != CURLE_URL_MALFORMAT;
        return cli_s3_fail(s3, "the request to %s failed: %s", s3->bucket,
                           curl_easy_strerror(outcome));
    }
    curl_easy_getinfo(s3->curl, CURLINFO_RESPONSE_CODE, &s3->status);
    if (s3->status / 100 == 2 && !request->root)
        return true;
    json_decref(s3->xml);
    s3->xml = s3_xml_parse(&s3->body);
    if (s3->status / 100 == 2 && json_object_get(s3->xml, request->root))
        return true;
    /* CompleteMultipartUpload may report an error with the status 200. */
    *is_temporary = s3->status >= 500 || s3->status == 429 ||
                    strcmp(cli_s3_text(s3, "Code"), "RequestTimeout") == 0 ||
                    strcmp(cli_s3_text(s3, "Code"), "InternalError") == 0;
    if (!json_object_get(s3->xml, "Error"))
        return cli_s3_fail(s3, "%s got a response with status %ld that is not from an S3 server",
                           request->method, s3->status);
    return cli_s3_fail(s3, "%s failed with %s: %s", request->method, cli_s3_text(s3, "Code"),
                       cli_s3_text(s3, "Message"));
}

bool cli_s3_send(struct cli_s3 *s3, const struct cli_s3_request *request)
{
    struct curl_slist *headers = s3_headers(request);
    bool is_done = false, is_temporary = true;

    s3_set_options(s3, request);
    curl_easy_setopt(s3->curl, CURLOPT_HTTPHEADER, headers);
    for (unsigned i = 0; i < ATTEMPTS && !is_done && is_temporary; i++) {
        if (i > 0)
            usleep(FIRST_PAUSE_US << (i - 1));
        is_done = s3_attempt(s3, request, &is_temporary);
    }
    curl_slist_free_all(headers);
    return is_done;
}
