/* cli_s3.h: a client for S3 servers, which stores backups at s3://BUCKET/KEY. The endpoint and the
 * credentials come only from the AWS_* environment variables. A function that returns false has
 * written the reason to `trouble`. */
#ifndef GOSSAMER_CLI_S3_H
#define GOSSAMER_CLI_S3_H

#include <time.h>

#include "cli_archive.h"
#include "cli_room.h"

/* One object that is read or written sequentially, or one prefix that is listed. */
struct cli_s3 {
    CURL *curl;
    char *trouble;              /* the caller's; ARCHIVE_TROUBLE_MAX bytes */
    char url[ARCHIVE_PATH_MAX]; /* s3://BUCKET/KEY */
    const char *key;            /* points into `url` */
    char bucket[1024];          /* its HTTP URL */
    char host[512];             /* the value of the Host header */
    unsigned attempts;          /* of a request that keeps failing temporarily */
    long status;                /* of the last response */
    struct buffer body;         /* of the last response */
    json_t *xml;                /* the same, parsed; see cli_s3_send */
    /* Reading: */
    uint64_t offset; /* of the next range to request */
    size_t consumed; /* bytes of `body` */
    bool is_at_end;
    /* Writing: */
    struct buffer part;  /* bytes that have not been sent */
    struct buffer parts; /* XML that lists the parts that have been sent */
    size_t part_size;    /* of every part but the last */
    unsigned part_count;
    char upload[3200]; /* "uploadId=ID" while a multipart upload is open */
};

struct cli_s3_request {
    const char *method;
    const char *query; /* may be NULL. It is signed as it is, so it must be in canonical form:
                          sorted, escaped, and with = after every name. */
    const char *range; /* "FIRST-LAST", or NULL */
    const char *root;  /* the root element of a successful XML response, or NULL */
    struct slice body;
    bool is_for_bucket; /* the request names no key */
};

/* --- signatures (cli_s3_sign.c) */

/* What a signature covers. `path` and `query` are in canonical form. */
struct cli_s3_signing {
    const char *method, *host, *path, *query;
    struct slice body;
    const char *region, *key_id, *secret;
    const char *token; /* of temporary credentials, or NULL */
    time_t time;
};
/* cli_s3_sign returns the headers of a request, with its checksums and its signature, or NULL if
 * there is no memory. The caller frees them. */
struct curl_slist *cli_s3_sign(const struct cli_s3_signing *request);

/* --- requests (cli_s3_request.c) */

/* cli_s3_is_url returns whether a path begins with s3://. */
bool cli_s3_is_url(const char *path);
/* cli_s3_connect prepares requests for a URL, and sends none yet. It returns NULL on failure. */
struct cli_s3 *cli_s3_connect(const char *url, char trouble[ARCHIVE_TROUBLE_MAX]);
/* cli_s3_send sends a request, and repeats it after temporary failures. If request->root is set,
 * s3->xml maps the names of the response's elements to their text, and "Contents" to an array of
 * [Key, Size] pairs. */
bool cli_s3_send(struct cli_s3 *s3, const struct cli_s3_request *request);
/* cli_s3_text returns the text of an element of the last response, or "". */
const char *cli_s3_text(const struct cli_s3 *s3, const char *name);
/* cli_s3_fail writes "URL: reason" to `trouble`, and returns false. */
bool cli_s3_fail(struct cli_s3 *s3, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* cli_s3_close aborts an unfinished upload and frees `s3`, which may be NULL. */
void cli_s3_close(struct cli_s3 *s3);

/* --- objects (cli_s3_object.c) */

/* cli_s3_read reads the next bytes. `got` is less than `size` only at the end of the object. */
bool cli_s3_read(struct cli_s3 *s3, uint8_t *into, size_t size, size_t *got);
/* cli_s3_part_size returns a size of parts that suffices for an object of about `expected` bytes,
 * or of an unknown size if that is UINT64_MAX. Set s3->part_size before the first part is full. */
size_t cli_s3_part_size(uint64_t expected);
/* cli_s3_write appends to a new object, which becomes visible only through cli_s3_commit. */
bool cli_s3_write(struct cli_s3 *s3, struct slice bytes);
bool cli_s3_commit(struct cli_s3 *s3);
/* cli_s3_list visits the objects directly below a URL that ends with a slash. It fails if `visit`
 * returns false, which means that there is no memory. */
typedef bool cli_s3_visit(void *context, const char *name, uint64_t size);
bool cli_s3_list(struct cli_s3 *s3, cli_s3_visit *visit, void *context);

#endif
