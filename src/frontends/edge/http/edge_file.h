/* edge_file.h: what the APIs for files have in common: the flows of files.h as transfers. */
#ifndef GOSSAMER_EDGE_FILE_H
#define GOSSAMER_EDGE_FILE_H

#include "edge_transfer.h"
#include "files.h"

/* Holds the access keys of S3 under their ids, as JSON with the fields of /v1/s3/keys. */
#define S3_KEYS_NAMESPACE "_s3"
#define S3_KEY_SIZE_MAX 128u /* bytes of the id of an access key, and of its secret */
#define S3_KEY_BUCKETS_MAX 16u

/* edge_file_prepare sets the parameters that every flow has. */
void edge_file_prepare(const struct edge *edge, struct file_flow *flow, struct slice bucket,
                       struct slice path);
/* edge_file_is_path returns whether a file may have this name. If not, it sets `fault`. */
bool edge_file_is_path(struct edge_fault *fault, struct slice path);
/* edge_bucket_serves_clients returns whether Redis, etcd or Consul clients rely on the namespace.
 */
bool edge_bucket_serves_clients(const struct edge *edge, struct slice ns);
/* edge_bucket_is_reserved returns whether a name is meant for those clients, at this peer or by
 * default, or for an application's keys. Only the operator can make it a bucket. */
bool edge_bucket_is_reserved(const struct edge *edge, struct slice ns);
/* edge_bucket_mark returns the mark of a strong namespace, and BUCKET_NO for any other. */
enum bucket_mark edge_bucket_mark(const struct edge *edge, struct slice ns);
/* edge_bucket_rule returns how the keys of a namespace without a mark show it to be a bucket. */
enum file_bucket_rule edge_bucket_rule(const struct edge *edge, struct slice ns);
/* edge_is_bucket returns whether a namespace has the mark of a bucket, or is likely to get it. */
bool edge_is_bucket(const struct edge *edge, struct slice ns);
/* edge_file_condition copies the conditions of a request. */
struct file_condition edge_file_condition(struct edge_call *call);
/* edge_file_fault explains an outcome other than FILE_OK. */
void edge_file_fault(struct edge_fault *fault, const struct file_flow *flow);
/* edge_file_put_etag writes the ETag header. */
void edge_file_put_etag(struct edge_out *out, const struct file_info *info);

/* edge_file_feed and edge_file_follow connect a write to a transfer. The first passes content to
 * the write, and the second takes over its op, or its wish for more content. */
size_t edge_file_feed(struct edge_transfer *transfer, struct file_write *write, struct slice bytes);
bool edge_file_follow(struct edge_transfer *transfer, const struct file_write *write);

/* A read that becomes the response. Its header section waits for the first byte of the content. */
struct edge_download {
    struct file_read read;
    struct slice range, if_range; /* of the request */
    uint32_t part;                /* not 0: only this part is requested */
    bool is_head;
    unsigned status;     /* 200, 206 or 416, once the file has been found */
    uint64_t first, end; /* of the content that the response describes */
    bool has_begun;      /* the header section has been rendered */
};

/* edge_download_init takes the conditions and the range from a request. */
void edge_download_init(struct edge_download *download, struct edge_call *call);
/* edge_download_resume passes a result to the read, and returns whether it continues. */
bool edge_download_resume(struct edge_download *download, struct edge_transfer *transfer,
                          const struct result *result);
/* edge_download_begin renders the start of the header section, to which the caller adds the stored
 * headers. edge_download_send ends that section if necessary, and renders the latest content. If
 * the read has failed since it began, the connection is cut, so that the client notices. */
void edge_download_begin(struct edge_download *download, struct edge_answer *answer);
void edge_download_send(struct edge_download *download, struct edge_answer *answer);
/* edge_download_put_range writes Content-Range if the status is 206; edge_download_begin calls it.
 */
void edge_download_put_range(const struct edge_download *download, struct edge_out *out);

#endif
