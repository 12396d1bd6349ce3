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
#define ATTEMPTS 15u        /* the default of AWS_MAX_ATTEMPTS; the pauses take 86 to 172 s */
#define BRIEF_ATTEMPTS 6u   /* after a failure that is probably permanent; 4 to 8 s */
#define FIRST_PAUSE_MS 250u /* it doubles with each attempt */
#define PAUSE_MAX_MS 20000u
#define RETRY_AFTER_MAX_S 60
#define IDLE_S 60L       /* without progress, after which a request fails */
#define IDLE_POST_S 600L /* a server may need minutes to complete a multipart upload */
#define BUCKET_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* What all requests of this process have learned about the server. */
static struct {
    bool has_responded;
    time_t clock_offset; /* seconds by which its clock is ahead */
} s3_server;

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
    const char *text = s3_variable("AWS_MAX_ATTEMPTS", NULL);
    unsigned long attempts = ATTEMPTS;

    if (text && (!cli_number(text, 1000000, &attempts) || attempts == 0))
        return cli_s3_fail(s3, "AWS_MAX_ATTEMPTS must be a number from 1 to 1000000");
    s3->attempts = (unsigned)attempts;
    if (!s3_variable(names[0], NULL) || !s3_variable(names[1], NULL))
        return cli_s3_fail(s3, "set %s and %s", names[0], names[1]);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct slice value = slice_text(s3_variable(names[i], ""));

        if (field_plain_size(value) < value.size)
            return cli_s3_fail(s3, "%s contains a character that is not printable ASCII", names[i]);
    }
    return true;
}

/* Returns the part of a URL after its scheme. */
static const char *s3_authority(const char *url)
{
    return strstr(url, "://") + 3;
}

/* Leaves out a default port, which a proxy in front of the server might remove after signing. */
static void s3_set_host(struct cli_s3 *s3)
{
    const char *host = s3_authority(s3->bucket), *port = s3->bucket[4] == 's' ? ":443" : ":80";
    size_t size = strcspn(host, "/");

    if (size > strlen(port) && memcmp(host + size - strlen(port), port, strlen(port)) == 0)
        size -= strlen(port);
    snprintf(s3->host, sizeof(s3->host), "%.*s", (int)size, host);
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
    s3_set_host(s3);
    return strlen(s3->key) <= 1024 || cli_s3_fail(s3, "the key is too long");
}

struct cli_s3 *cli_s3_connect(const char *url, char trouble[ARCHIVE_TROUBLE_MAX])
{
    struct cli_s3 *s3 = calloc(1, sizeof(*s3));

    if (!s3 || sodium_init() < 0 || !(s3->curl = curl_easy_init())) {
        snprintf(trouble, ARCHIVE_TROUBLE_MAX, "out of memory");
        free(s3);
        return NULL;
    }
    s3->trouble = trouble;
    s3->part_size = cli_s3_part_size(UINT64_MAX);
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
    s3->attempts = s3->attempts < BRIEF_ATTEMPTS ? s3->attempts : BRIEF_ATTEMPTS;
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
    const char *text = cli_string(s3->xml, name);

    return text ? text : "";
}

/* --- requests */

static size_t s3_receive(char *data, size_t one, size_t size, void *body)
{
    (void)one;
    return buffer_append(body, data, size) ? size : 0;
}

/* Sets the URL, and returns the signed headers or NULL. */
static struct curl_slist *s3_set_target(struct cli_s3 *s3, const struct cli_s3_request *request)
{
    char url[2 * CLI_URL_MAX];
    struct writer out = writer_over(url, sizeof(url) - 1);
    struct curl_slist *headers;

    write_slice(&out, slice_text(s3->bucket));
    if (!request->is_for_bucket) {
        write_u8(&out, '/');
        cli_escape(&out, slice_text(s3->key), true);
    }
    url[out.size] = 0;
    headers = cli_s3_sign(&(struct cli_s3_signing){
        .method = request->method,
        .host = s3->host,
        .path = strchr(s3_authority(url), '/'),
        .query = request->query ? request->query : "",
        .body = request->body,
        .region = s3_variable("AWS_REGION", s3_variable("AWS_DEFAULT_REGION", "us-east-1")),
        .key_id = s3_variable("AWS_ACCESS_KEY_ID", ""),
        .secret = s3_variable("AWS_SECRET_ACCESS_KEY", ""),
        .token = s3_variable("AWS_SESSION_TOKEN", NULL),
        .time = time(NULL) + s3_server.clock_offset});
    if (request->query) {
        write_u8(&out, '?');
        write_slice(&out, slice_text(request->query));
    }
    url[out.size] = 0;
    curl_easy_setopt(s3->curl, CURLOPT_URL, url);
    curl_easy_setopt(s3->curl, CURLOPT_HTTPHEADER, headers);
    return headers;
}

static void s3_set_options(struct cli_s3 *s3, const struct cli_s3_request *request)
{
    const char *ca = s3_variable("AWS_CA_BUNDLE", ca_bundle_find(getenv, access));
    bool is_post = strcmp(request->method, "POST") == 0;
    CURL *curl = s3->curl;

    curl_easy_reset(curl); /* the connection stays open */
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

/* Returns the value of a header of the last response, or "". */
static const char *s3_header(const struct cli_s3 *s3, const char *name)
{
    struct curl_header *header;

    return curl_easy_header(s3->curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK
               ? header->value
               : "";
}

/* Makes later signatures use the server's time. Returns false if the response does not have it. */
static bool s3_adopt_clock(const struct cli_s3 *s3)
{
    time_t theirs = curl_getdate(s3_header(s3, "Date"), NULL);

    if (theirs != -1)
        s3_server.clock_offset = theirs - time(NULL);
    return theirs != -1;
}

/* Returns how many attempts a request deserves whose last response was an error. */
static unsigned s3_attempts_after_error(const struct cli_s3 *s3)
{
    static const char *const temporary[] = {"InternalError",
                                            "OperationAborted",
                                            "PriorRequestNotComplete",
                                            "RequestLimitExceeded",
                                            "RequestTimeout",
                                            "ServiceUnavailable",
                                            "SlowDown",
                                            "Throttling",
                                            "ThrottlingException"};
    const char *code = cli_s3_text(s3, "Code");

    for (size_t i = 0; i < sizeof(temporary) / sizeof(*temporary); i++)
        if (strcmp(code, temporary[i]) == 0)
            return s3->attempts;
    if (s3->status == 408 || s3->status == 429 || (s3->status >= 500 && s3->status != 501))
        return s3->attempts;
    if (s3->status / 100 == 2 || strcmp(code, "BadDigest") == 0 ||
        strcmp(code, "XAmzContentSHA256Mismatch") == 0)
        return BRIEF_ATTEMPTS;
    return strcmp(code, "RequestTimeTooSkewed") == 0 && s3_adopt_clock(s3) ? BRIEF_ATTEMPTS : 1;
}

/* Any response but a range of an object may be an error, even with the status 200. */
static bool s3_check_response(struct cli_s3 *s3, const struct cli_s3_request *request)
{
    s3->xml = s3->status == 206 ? NULL : s3_xml_parse(&s3->body);
    if (json_object_get(s3->xml, "Error"))
        return cli_s3_fail(s3, "%s failed with %s: %s", request->method, cli_s3_text(s3, "Code"),
                           cli_s3_text(s3, "Message"));
    if (s3->status / 100 == 2 && (!request->root || json_object_get(s3->xml, request->root)))
        return true;
    return cli_s3_fail(s3, "%s got a response with status %ld that is not from an S3 server",
                       request->method, s3->status);
}

/* Signs and sends the request once. If it fails, `limit` is set to the attempts that it deserves.
 */
static bool s3_attempt(struct cli_s3 *s3, const struct cli_s3_request *request, unsigned *limit)
{
    struct curl_slist *headers = s3_set_target(s3, request);
    CURLcode outcome;

    s3->body.size = 0;
    s3->status = 0;
    json_decref(s3->xml);
    s3->xml = NULL;
    outcome = headers ? curl_easy_perform(s3->curl) : CURLE_OUT_OF_MEMORY;
    curl_easy_setopt(s3->curl, CURLOPT_HTTPHEADER, NULL);
    curl_slist_free_all(headers);
    if (outcome != CURLE_OK) {
        *limit = cli_trust_hint(outcome) || outcome == CURLE_URL_MALFORMAT ? 1
                 : s3_server.has_responded ? s3->attempts
                                           : BRIEF_ATTEMPTS; /* the endpoint may be misspelt */
        return cli_s3_fail(s3, "the request to %s failed: %s", s3->bucket,
                           curl_easy_strerror(outcome));
    }
    s3_server.has_responded = true;
    curl_easy_getinfo(s3->curl, CURLINFO_RESPONSE_CODE, &s3->status);
    if (s3_check_response(s3, request))
        return true;
    *limit = s3_attempts_after_error(s3);
    return false;
}

/* Waits after `count` attempts: capped exponential backoff with jitter, and at least Retry-After.
 */
static void s3_pause(const struct cli_s3 *s3, unsigned count)
{
    uint32_t ms = count < 8 ? FIRST_PAUSE_MS << (count - 1) : PAUSE_MAX_MS;
    curl_off_t after_s = 0;

    ms = ms / 2 + randombytes_uniform(ms / 2);
    curl_easy_getinfo(s3->curl, CURLINFO_RETRY_AFTER, &after_s);
    if (after_s > ms / 1000)
        ms = 1000 * (uint32_t)(after_s < RETRY_AFTER_MAX_S ? after_s : RETRY_AFTER_MAX_S);
    if (ms >= 4000)
        fprintf(stderr, "note: %s; trying again in %u s\n", s3->trouble, ms / 1000);
    cli_sleep_ms(ms);
}

bool cli_s3_send(struct cli_s3 *s3, const struct cli_s3_request *request)
{
    s3_set_options(s3, request);
    for (unsigned count = 1, limit; !s3_attempt(s3, request, &limit); count++) {
        if (count >= limit || count >= s3->attempts)
            return false;
        s3_pause(s3, count);
    }
    return true;
}
