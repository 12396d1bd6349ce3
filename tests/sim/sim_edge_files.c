/* sim_edge_files.c: the workloads of the profile `files`. Clients upload, replace, download and
 * delete the same few files through /v1/files and through S3, which also uploads in parts and
 * copies. They also empty the bucket. Chunks are tiny, so that a file has many.
 *
 *   V1  a download returns the bytes of one version that was sent for the path, and not refused
 *   V2  no version was acknowledged in between that version and the start of the download
 *   V3  within the grace period, no download misses a chunk; after the faults, every file is whole
 *   V4  after all files have been deleted and the records are due, the bucket has no key left
 *
 * A deletion is a version without content. The content of a version follows from its number, with
 * which it begins. */
#include <sodium.h>

#include "date.h"
#include "field.h"
#include "sim_files.h"

#define PATHS 4u
#define VERSIONS_MAX 8000u
#define NUMBER_SIZE 6u
#define CONTENT_MAX (40u * FILES_CHUNK_SIZE) /* more chunks than one record covers */
#define NEVER UINT64_MAX
#define FIXED_PATH PATHS /* the source of copies, which is written once */

enum { PARTS = 3 };
/* The steps of a multipart upload. Part 2 is first sent with other content, and part 3 is unused.
 */
enum upload_step {
    UPLOAD_NONE,
    UPLOAD_PART_2_WRONG,
    UPLOAD_PART_1,
    UPLOAD_PART_3,
    UPLOAD_PART_2,
    UPLOAD_COMPLETE
};

struct version {
    uint32_t path, size;  /* size 0: a deletion */
    uint32_t content;     /* the number of the version whose bytes it has */
    uint64_t sent, acked; /* ticks; NEVER: the outcome is unknown */
    bool is_refused;
};

struct files_state {
    struct version versions[VERSIONS_MAX];
    uint32_t count, fixed; /* `fixed` is the version of FIXED_PATH; 0: none yet */
    struct files_client {
        uint64_t sent;
        uint32_t path, first, version;
        enum upload_step step;
        char upload[2 * FILE_ID_SIZE + 1], etags[PARTS + 1][48];
    } clients[FRONT_CLIENTS_MAX];
};

/* Both workloads use the state of the first. */
static struct files_state *files_state(const struct front_client *client)
{
    return client->front->clients[0].state;
}

static struct files_client *files_own(const struct front_client *client)
{
    return &files_state(client)->clients[client->index];
}

static void files_content(uint32_t version, char text[CONTENT_MAX + 1])
{
    (void)snprintf(text, NUMBER_SIZE + 1, "%06u", version % 1000000);
    for (uint32_t i = NUMBER_SIZE; i < CONTENT_MAX; i++)
        text[i] = (char)('a' + ((version * 40503u + i) * 2654435761u >> 16) % 26);
}

/* --- requests */

/* Lists the x-amz- fields of a header section, which are in order, for the signature. */
static void files_signed_fields(const char *head, char *fields, char *names)
{
    for (const char *at = head; (at = strstr(at, "\nx-amz-")); at++) {
        int name = (int)strcspn(at + 1, ":"), value = (int)strcspn(at + name + 3, "\r");

        front_add(fields, "%.*s:%.*s\n", name, at + 1, value, at + name + 3);
        front_add(names, ";%.*s", name, at + 1);
    }
}

void files_sign(const struct front_client *client, char *head, const char *method,
                const char *target)
{
    const struct sim *sim = client->front->sim;
    const struct sim_node *peer = &sim->nodes[client->peer];
    char names[FRONT_TEXT_SIZE] = "host";
    int path = (int)strcspn(target, "?");
    char text[FRONT_TEXT_SIZE] = "", iso[24], time[17], hex[65] = "";
    const char *steps[] = {time, "any", "s3", "aws4_request", text};
    uint8_t key[32] = "AWS4" FILES_SECRET, hash[32];
    char later[FRONT_TEXT_SIZE] = "", *split = head;

    while (*split && (strncmp(split, "x-amz-", 6) != 0 || strcmp(split, "x-amz-date") < 0))
        split = strchr(split, '\n') + 1;
    date_rfc3339(peer->node ? node_wall(peer->node, sim_wall_ms(sim, peer)) : 0, iso);
    (void)snprintf(time, sizeof time, "%.4s%.2s%.2sT%.2s%.2s%.2sZ", iso, iso + 5, iso + 8, iso + 11,
                   iso + 14, iso + 17);
    front_add(text, "%s\n%.*s\n%s\nhost:localhost\n", method, path, target,
              target + path + (target[path] != 0));
    /* The date goes between the fields that sort before it and those that sort after it. */
    front_add(later, "%s", split);
    *split = 0;
    front_add(head, "x-amz-date: %s\r\n%s", time, later);
    files_signed_fields(head, text, names);
    front_add(text, "\n%s\nUNSIGNED-PAYLOAD", names);
    crypto_hash_sha256(hash, (const uint8_t *)text, strlen(text));
    field_put_hex(hash, sizeof hash, hex);
    text[0] = 0;
    front_add(text, "AWS4-HMAC-SHA256\n%s\n%.8s/any/s3/aws4_request\n%s", time, time, hex);
    for (uint32_t i = 0; i < FRONT_COUNT(steps); i++) {
        crypto_auth_hmacsha256(hash, (const uint8_t *)steps[i], i ? strlen(steps[i]) : 8, key);
        memcpy(key, hash, sizeof key);
    }
    field_put_hex(key, sizeof key, hex);
    front_add(head,
              "x-amz-content-sha256: UNSIGNED-PAYLOAD\r\nAuthorization: "
              "AWS4-HMAC-SHA256 Credential=" FILES_KEY_ID "/%.8s/any/s3/aws4_request, "
              "SignedHeaders=%s, Signature=%s\r\n",
              time, names, hex);
}

struct files_request {
    const char *method, *query, *headers, *source;
    uint32_t path;
    struct slice body;
};

static void files_send(struct front_client *client, struct front_request on,
                       struct files_request request)
{
    bool is_s3 = client->workload->protocol == FRONT_S3;
    bool is_chunked = request.body.size > 0 && prng_chance(&client->front->rng, 1, 4);
    char head[FRONT_TEXT_SIZE] = "", target[FRONT_TEXT_SIZE] = "";
    const char *tail = is_chunked ? "\r\n0\r\n\r\n" : "";
    struct buffer bytes;

    front_add(target, "%s/" FILES_BUCKET "/f%u%s", is_s3 ? "" : "/v1/files", request.path,
              request.query ? request.query : "");
    front_add(head, "%s %s HTTP/1.1\r\nHost: localhost\r\n%s", request.method, target,
              request.headers ? request.headers : "");
    if (is_s3 && request.source)
        front_add(head, "x-amz-copy-source: %s\r\n", request.source);
    if (is_s3)
        files_sign(client, head, request.method, target);
    if (is_chunked)
        front_add(head, "Transfer-Encoding: chunked\r\n\r\n%zx\r\n", request.body.size);
    else
        front_add(head, "Content-Length: %zu\r\n\r\n", request.body.size);
    buffer_init(&bytes, SIZE_MAX);
    if (!buffer_append(&bytes, head, strlen(head)) ||
        !buffer_append(&bytes, request.body.data, request.body.size) ||
        !buffer_append(&bytes, tail, strlen(tail)))
        ensure_unreachable();
    front_send(client, on, slice_of(bytes.data, bytes.size));
    buffer_close(&bytes);
}

/* --- checking reads */

/* Returns whether a request that was sent at the tick `sent` may find this version. */
static bool files_may_find(const struct files_state *state, uint32_t number, uint64_t sent)
{
    const struct version *found = &state->versions[number];

    for (uint32_t i = 0; i < state->count && !found->is_refused; i++)
        if (state->versions[i].path == found->path && state->versions[i].sent > found->acked &&
            state->versions[i].acked < sent)
            return false;
    return !found->is_refused;
}

/* Checks that a path has had this content from the byte `first` on, or none if it is NULL. */
static void files_check(struct front_client *client, const char *body, uint32_t first)
{
    const struct files_state *state = files_state(client);
    const struct files_client *own = files_own(client);
    size_t size = body ? strlen(body) : 0;
    char content[CONTENT_MAX + 1];
    bool was_sent = false;

    for (uint32_t i = state->count; i-- > 0;) {
        const struct version *version = &state->versions[i];

        if (version->path != own->path || version->size != (body ? first + size : 0))
            continue;
        files_content(version->content, content);
        if (body && memcmp(content + first, body, size) != 0)
            continue;
        if (files_may_find(state, i, own->sent))
            return;
        was_sent |= !version->is_refused;
    }
    sim_fail(client->front->sim, "V%u: f%u has %s: %zu bytes from %u, %.6s", was_sent ? 2 : 1,
             own->path, was_sent ? "a replaced version" : "content that was never stored", size,
             first, body ? body : "none");
}

static void files_on_read(struct front_client *client, uint32_t tag,
                          const struct front_reply *reply)
{
    struct front *front = client->front;
    bool is_in_time = files_has_grace(front->sim) &&
                      front->sim->now - client->sent_at < INSTANT_MS(FILES_GRACE_MS) / 2;

    if (reply->status == 200 || reply->status == 206)
        files_check(client, reply->body, reply->status == 206 ? files_own(client)->first : 0);
    else if (reply->status == 404 && !strstr(reply->body, "bucket"))
        files_check(client, NULL, 0);
    else if (is_in_time && (strstr(reply->body, "chunk of the file is missing") ||
                            (reply->status == 0 && front->sim->plan.is_calm && !front->hang_ups)))
        sim_fail(front->sim, "V3: a download of f%u misses a chunk", files_own(client)->path);
    client->successes += reply->status / 100 == 2;
    if (tag)
        front_keep(client, tag, reply);
}

static void files_read(struct front_client *client, uint32_t path, uint32_t first, bool is_kept)
{
    struct files_client *own = files_own(client);
    char range[FRONT_TEXT_SIZE] = "";

    own->path = path;
    own->first = first;
    own->sent = ++client->front->ticks;
    if (first > 0)
        front_add(range, "Range: bytes=%u-\r\n", first);
    files_send(client, FRONT_ON(files_on_read, is_kept),
               (struct files_request){.method = "GET", .path = path, .headers = range});
}

/* --- writes */

static uint32_t files_add(struct front_client *client, uint32_t path, uint32_t size)
{
    struct files_state *state = files_state(client);

    if (state->count == 0) /* no path has a file at first */
        for (; state->count <= FIXED_PATH; state->count++)
            state->versions[state->count].path = state->count;
    ensure(state->count < VERSIONS_MAX);
    state->versions[state->count] = (struct version){.path = path,
                                                     .size = size,
                                                     .content = state->count,
                                                     .sent = ++client->front->ticks,
                                                     .acked = NEVER};
    files_own(client)->path = path;
    files_own(client)->sent = client->front->ticks;
    return state->count++;
}

static void files_on_write(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    struct files_state *state = files_state(client);
    struct version *version = &state->versions[tag];

    if (reply->status / 100 == 2) {
        version->acked = ++client->front->ticks;
        state->fixed = version->path == FIXED_PATH ? tag : state->fixed;
        client->successes++;
    }
    version->is_refused = reply->status / 100 == 4 || reply->outcome == FRONT_REFUSED;
    if (!client->front->sim->are_clients_on)
        front_keep(client, tag, reply);
}

static void files_on_create(struct front_client *client, uint32_t tag,
                            const struct front_reply *reply)
{
    if (reply->status / 100 == 2)
        files_check(client, NULL, 0);
    files_on_write(client, tag, reply);
}

static uint32_t files_size(struct prng *rng)
{
    if (prng_chance(rng, 1, 25))
        return CONTENT_MAX;
    if (prng_chance(rng, 1, 4))
        return FILES_CHUNK_SIZE * (uint32_t)prng_between(rng, 1, 3);
    return (uint32_t)prng_between(rng, NUMBER_SIZE, 4 * FILES_CHUNK_SIZE);
}

static void files_put(struct front_client *client, uint32_t path, bool only_creates)
{
    uint32_t size = path == FIXED_PATH ? 3 * FILES_CHUNK_SIZE + 1 : files_size(&client->front->rng);
    uint32_t version = files_add(client, path, size);
    char content[CONTENT_MAX + 1];

    if (path == FIXED_PATH)
        files_state(client)->versions[version].content = 0;
    files_content(files_state(client)->versions[version].content, content);
    files_send(client, FRONT_ON(only_creates ? files_on_create : files_on_write, version),
               (struct files_request){.method = "PUT",
                                      .path = path,
                                      .headers = only_creates ? "If-None-Match: *\r\n" : NULL,
                                      .body = slice_of(content, size)});
}

static void files_delete(struct front_client *client, uint32_t path)
{
    files_send(client, FRONT_ON(files_on_write, files_add(client, path, 0)),
               (struct files_request){.method = "DELETE", .path = path});
}

static void files_copy(struct front_client *client, uint32_t path)
{
    struct files_state *state = files_state(client);
    uint32_t version = files_add(client, path, state->versions[state->fixed].size);

    state->versions[version].content = 0;
    files_send(client, FRONT_ON(files_on_write, version),
               (struct files_request){.method = "PUT", .path = path, .source = FILES_BUCKET "/f4"});
}

static void files_on_emptied(struct front_client *client, uint32_t tag,
                             const struct front_reply *reply)
{
    struct files_state *state = files_state(client);

    for (uint32_t path = 0; path <= FIXED_PATH && reply->status == 200; path++)
        state->versions[tag + path].acked = ++client->front->ticks;
    state->fixed = 0;
}

/* Deletes all keys of the bucket with a job, while the other clients upload. */
static void files_empty(struct front_client *client)
{
    uint32_t first = files_add(client, 0, 0);

    for (uint32_t path = 1; path <= FIXED_PATH; path++)
        (void)files_add(client, path, 0);
    front_http(client, FRONT_ON(files_on_emptied, first), "",
               "DELETE /v1/kv/" FILES_BUCKET "?confirm=" FILES_BUCKET "&await=true");
}

/* --- multipart uploads. After any error, the client leaves the upload to the collector. */

static uint32_t upload_part_of(enum upload_step step)
{
    return step == UPLOAD_PART_1 ? 1 : step == UPLOAD_PART_3 ? 3 : 2;
}

static void upload_on_step(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    struct files_client *own = files_own(client);
    const char *id = strstr(reply->body, "<UploadId>");

    if (id)
        memcpy(own->upload, id + strlen("<UploadId>"), 2 * FILE_ID_SIZE);
    memcpy(own->etags[upload_part_of(tag)], reply->etag, sizeof reply->etag);
    own->step = reply->status == 200 ? tag + 1 : UPLOAD_NONE;
}

static void upload_next(struct front_client *client)
{
    struct files_client *own = files_own(client);
    struct version *version = &files_state(client)->versions[own->version];
    uint32_t part = upload_part_of(own->step), half = version->size / 2;
    char query[FRONT_TEXT_SIZE] = "", body[CONTENT_MAX + 1] = "";
    struct files_request request = {.method = "PUT", .path = version->path, .query = query};
    struct front_request on = FRONT_ON(upload_on_step, own->step);

    if (own->step != UPLOAD_COMPLETE) {
        front_add(query, "?partNumber=%u&uploadId=%s", part, own->upload);
        files_content(own->version + (own->step == UPLOAD_PART_2_WRONG), body);
        request.body =
            part == 1 ? slice_of(body, half) : slice_of(body + half, version->size - half);
    } else if (prng_chance(&client->front->rng, 1, 6)) {
        front_add(query, "?uploadId=%s", own->upload);
        request.method = "DELETE";
    } else {
        front_add(query, "?uploadId=%s", own->upload);
        front_add(body, "<CompleteMultipartUpload>");
        for (part = 1; part <= 2; part++)
            front_add(body, "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>", part,
                      own->etags[part]);
        front_add(body, "</CompleteMultipartUpload>");
        request.method = "POST";
        request.body = slice_text(body);
        version->is_refused = false;
        version->sent = ++client->front->ticks;
        on = FRONT_ON(files_on_write, own->version);
    }
    own->step = UPLOAD_NONE;
    files_send(client, on, request);
}

static void upload_begin(struct front_client *client, uint32_t path)
{
    struct files_client *own = files_own(client);

    own->version = files_add(client, path, 2 * NUMBER_SIZE + files_size(&client->front->rng) / 2);
    files_state(client)->versions[own->version].is_refused = true; /* until it is completed */
    files_send(client, FRONT_ON(upload_on_step, UPLOAD_NONE),
               (struct files_request){.method = "POST", .path = path, .query = "?uploads="});
}

/* --- the workloads */

static void files_next(struct front_client *client)
{
    struct prng *rng = &client->front->rng;
    bool is_s3 = client->workload->protocol == FRONT_S3;
    uint32_t path = (uint32_t)prng_below(rng, PATHS), draw = (uint32_t)prng_below(rng, 12);

    if (files_own(client)->step > UPLOAD_NONE && files_own(client)->step <= UPLOAD_COMPLETE)
        upload_next(client);
    else if (files_state(client)->fixed == 0 && !is_s3)
        files_put(client, FIXED_PATH, false); /* this also creates the bucket */
    else if (files_state(client)->fixed == 0)
        return;
    else if (draw < 5)
        files_read(client, path, draw < 2 ? (uint32_t)prng_below(rng, 2 * FILES_CHUNK_SIZE) : 0,
                   false);
    else if (draw == 5 && client->index == 0 && files_state(client)->count % 3 == 0)
        files_empty(client);
    else if (draw == 5)
        files_delete(client, path);
    else if (draw == 6 && is_s3)
        files_copy(client, path);
    else if (draw <= 8 && is_s3)
        upload_begin(client, path);
    else
        files_put(client, path, draw == 11);
}

static void audit_read(struct front_client *client, uint32_t path)
{
    files_read(client, path, 0, true);
}

static void audit_list(struct front_client *client, uint32_t tag)
{
    front_http(client, FRONT_ON(front_keep, tag), "", "GET /v1/kv/" FILES_BUCKET "?limit=1");
}

static void audit_delete_by_prefix(struct front_client *client, uint32_t tag)
{
    front_http(client, FRONT_ON(front_keep, tag), "",
               "DELETE /v1/kv/" FILES_BUCKET "?confirm=" FILES_BUCKET "&prefix=f&await=true");
}

/* The collectors first get the time to delete whatever they take for garbage. */
static void files_audit(struct front_client *client)
{
    struct sim *sim = client->front->sim;
    const struct front_reply *reply;

    sim_samples(sim, sim->now + INSTANT_MS(3 * FILES_GRACE_MS));
    for (uint32_t path = 0; path <= FIXED_PATH; path++)
        if (!front_await(client, audit_read, path) ||
            (path < FIXED_PATH && !front_await(client, files_delete, path)))
            return;
    if (!front_await(client, audit_delete_by_prefix, 0))
        return;
    if (!files_has_grace(sim))
        return; /* a chunk may arrive after an early collector has finished */
    files_wait_for_collectors(sim);
    reply = front_await(client, audit_list, 0);
    if (reply && json_array_size(json_object_get(reply->value, "items")) > 0)
        sim_fail(sim, "V4: a key is left in the bucket: %.150s", reply->body);
}

const struct front_workload FRONT_FILES = {"files", FRONT_HTTP, sizeof(struct files_state),
                                           files_next, files_audit};
const struct front_workload FRONT_OBJECTS = {"objects", FRONT_S3, 1, files_next, NULL};
