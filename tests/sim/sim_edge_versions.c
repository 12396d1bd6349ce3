/* sim_edge_versions.c: the workload of the profile `versions`. S3 clients write and delete a few
 * objects in a bucket with versioning, and read, list and delete their versions.
 *
 *   V6  a version has the content that was sent with it, and is listed, until it is deleted by its
 *       id; it is neither returned nor listed once that was acknowledged
 *   V7  the current object is the newest version, and a delete marker hides it
 *
 * The content of a version follows from its number, with which it begins. */
#include "sim_files.h"

#define PATHS 3u
#define VERSIONS_MAX 4000u
#define LIVE_MAX 5u /* of one path; a listing of more would not fit into one reply */
#define ID_SIZE (2 * FILE_ID_SIZE)
#define CONTENT_MAX (3u * FILES_CHUNK_SIZE)
#define NEVER UINT64_MAX
#define BUCKET "/" FILES_BUCKET

/* All times are ticks. A write whose outcome is unknown has no id, and may take effect at any time.
 */
struct version {
    uint32_t path;
    bool is_marker;
    uint64_t sent, acked;
    uint64_t erase_sent, erase_acked; /* of the first request that deletes it by its id */
    char id[ID_SIZE + 1];
};

struct versions_state {
    struct version versions[VERSIONS_MAX];
    uint32_t count;
    enum { SETUP_CREATE, SETUP_ENABLE, SETUP_DONE } setup;
    uint64_t sent[FRONT_CLIENTS_MAX];
};

static uint64_t versions_tick(const struct front_client *client)
{
    return ++client->front->ticks;
}

static void versions_content(uint32_t number, char text[CONTENT_MAX + 1])
{
    size_t size = number % 3 == 0 ? CONTENT_MAX : 20;

    memset(text, 'a' + (int)(number % 26), size);
    text[snprintf(text, CONTENT_MAX, "%u", number)] = '.';
    text[size] = 0;
}

static void versions_send(struct front_client *client, struct front_request on, const char *method,
                          const char *target, const char *body)
{
    char text[FRONT_TEXT_SIZE] = "";

    ((struct versions_state *)client->state)->sent[client->index] = versions_tick(client);
    front_add(text, "%s %s HTTP/1.1\r\nHost: localhost\r\n", method, target);
    files_sign(client, text, method, target);
    front_add(text, "Content-Length: %zu\r\n\r\n%s", strlen(body), body);
    front_send(client, on, slice_text(text));
}

static void versions_send_to(struct front_client *client, struct front_request on,
                             const char *method, const struct version *version, const char *body)
{
    char target[FRONT_TEXT_SIZE] = "";

    front_add(target, BUCKET "/f%u%s%s", version->path, version->id[0] ? "?versionId=" : "",
              version->id);
    versions_send(client, on, method, target, body);
}

static uint64_t versions_sent(const struct front_client *client)
{
    return ((const struct versions_state *)client->state)->sent[client->index];
}

/* Returns whether a version has existed during the whole of the client's request. */
static bool versions_must_exist(const struct front_client *client, const struct version *version)
{
    return version->id[0] && version->acked < versions_sent(client) && version->erase_sent == NEVER;
}

/* --- writes */

static void versions_on_write(struct front_client *client, uint32_t tag,
                              const struct front_reply *reply)
{
    static const char name[] = "x-amz-version-id: ";
    struct versions_state *state = client->state;
    struct version *version = &state->versions[tag];
    const char *id = reply->status / 100 == 2
                         ? memmem(reply->head.data, reply->head.size, name, strlen(name))
                         : NULL;

    if (id && strncmp(id + strlen(name), "null", 4) != 0) {
        memcpy(version->id, id + strlen(name), ID_SIZE);
        version->acked = versions_tick(client);
        client->successes++;
    } else if (reply->status / 100 == 2) {
        sim_fail(client->front->sim, "V6: write %u has no version id", tag);
    }
}

static void versions_write(struct front_client *client, uint32_t path, bool is_marker)
{
    struct versions_state *state = client->state;
    struct version *version = &state->versions[state->count];
    char content[CONTENT_MAX + 1] = "";

    ensure(state->count < VERSIONS_MAX);
    *version = (struct version){path, is_marker, versions_tick(client), NEVER, NEVER, NEVER, ""};
    if (!is_marker)
        versions_content(state->count, content);
    versions_send_to(client, FRONT_ON(versions_on_write, state->count++),
                     is_marker ? "DELETE" : "PUT", version, content);
}

static void versions_on_erase(struct front_client *client, uint32_t tag,
                              const struct front_reply *reply)
{
    struct versions_state *state = client->state;
    struct version *version = &state->versions[tag];

    if (reply->status == 204 && version->erase_acked == NEVER)
        version->erase_acked = versions_tick(client);
}

/* --- reads */

static void versions_on_read(struct front_client *client, uint32_t tag,
                             const struct front_reply *reply)
{
    const struct version *version = &((struct versions_state *)client->state)->versions[tag];
    char content[CONTENT_MAX + 1];

    versions_content(tag, content);
    if (reply->status == 200 && strcmp(reply->body, content) != 0)
        sim_fail(client->front->sim, "V6: version %u has the content %.12s", tag, reply->body);
    else if (reply->status == 200 && version->erase_acked < versions_sent(client))
        sim_fail(client->front->sim, "V6: version %u is returned after its deletion", tag);
    else if (reply->status == 404 && versions_must_exist(client, version))
        sim_fail(client->front->sim, "V6: version %u is missing", tag);
}

/* Returns whether a read may find a version current, or none if `found` is NULL. */
static bool versions_may_be_current(const struct front_client *client, uint32_t path,
                                    const struct version *found)
{
    const struct versions_state *state = client->state;

    for (const struct version *other = state->versions; other < state->versions + state->count;
         other++)
        if (other->path == path && versions_must_exist(client, other) &&
            (!found || other->sent > found->acked))
            return false;
    return !found || found->erase_acked > versions_sent(client);
}

static void versions_on_current(struct front_client *client, uint32_t path,
                                const struct front_reply *reply)
{
    const struct versions_state *state = client->state;
    bool is_right =
        reply->status == 404 ? versions_may_be_current(client, path, NULL) : reply->status != 200;
    char content[CONTENT_MAX + 1];

    for (uint32_t i = 0; i < state->count && !is_right; i++) {
        const struct version *version = &state->versions[i];

        versions_content(i, content);
        is_right = version->path == path && version->is_marker == (reply->status == 404) &&
                   (version->is_marker || strcmp(reply->body, content) == 0) &&
                   versions_may_be_current(client, path, version);
    }
    if (!is_right)
        sim_fail(client->front->sim, "V7: f%u is %.12s, which is not its newest version", path,
                 reply->status == 200 ? reply->body : "absent");
}

static void versions_on_list(struct front_client *client, uint32_t path,
                             const struct front_reply *reply)
{
    const struct versions_state *state = client->state;

    for (uint32_t i = 0; reply->status == 200 && i < state->count; i++) {
        const struct version *version = &state->versions[i];
        bool is_listed = version->id[0] && strstr(reply->body, version->id);

        if (version->path == path && (is_listed ? version->erase_acked < versions_sent(client)
                                                : versions_must_exist(client, version)))
            sim_fail(client->front->sim, "V6: version %u is %s", i,
                     is_listed ? "listed after its deletion" : "not listed");
    }
    if (!client->front->sim->are_clients_on)
        front_keep(client, path, reply);
}

static void versions_list(struct front_client *client, uint32_t path)
{
    char target[FRONT_TEXT_SIZE] = "";

    front_add(target, BUCKET "?prefix=f%u&versions=", path);
    versions_send(client, FRONT_ON(versions_on_list, path), "GET", target, "");
}

/* --- the bucket */

static void versions_on_setup(struct front_client *client, uint32_t tag,
                              const struct front_reply *reply)
{
    struct versions_state *state = client->state;

    if (reply->status == 200)
        state->setup = tag == SETUP_CREATE ? SETUP_ENABLE : SETUP_DONE;
}

static void versions_set_up(struct front_client *client)
{
    const struct versions_state *state = client->state;

    if (state->setup == SETUP_CREATE)
        versions_send(client, FRONT_ON(versions_on_setup, SETUP_CREATE), "PUT", BUCKET, "");
    else
        versions_send(client, FRONT_ON(versions_on_setup, SETUP_ENABLE), "PUT",
                      BUCKET "?versioning=",
                      "<VersioningConfiguration><Status>Enabled</Status>"
                      "</VersioningConfiguration>");
}

/* --- the workload */

/* Returns a version of a path that has an id, and counts those that no client has deleted. */
static uint32_t versions_pick(const struct front_client *client, uint32_t path, uint32_t *live)
{
    const struct versions_state *state = client->state;
    uint32_t picked = VERSIONS_MAX, count = 0;

    *live = 0;
    for (uint32_t i = 0; i < state->count; i++) {
        const struct version *version = &state->versions[i];

        if (version->path != path || !version->id[0] ||
            (version->erase_acked != NEVER && i + 20 < state->count))
            continue;
        *live += version->erase_acked == NEVER;
        if (prng_below(&client->front->rng, ++count) == 0)
            picked = i;
    }
    return picked;
}

static void versions_next(struct front_client *client)
{
    struct versions_state *state = client->state;
    struct prng *rng = &client->front->rng;
    uint32_t path = (uint32_t)prng_below(rng, PATHS), draw = (uint32_t)prng_below(rng, 10), live;
    uint32_t picked = versions_pick(client, path, &live);
    struct version *version = &state->versions[picked % VERSIONS_MAX];

    if (state->setup != SETUP_DONE) {
        if (client->rank == 0)
            versions_set_up(client);
    } else if (picked == VERSIONS_MAX || (draw < 4 && live < LIVE_MAX)) {
        versions_write(client, path, draw == 0);
    } else if (draw < 6) {
        if (version->erase_sent == NEVER)
            version->erase_sent = versions_tick(client);
        versions_send_to(client, FRONT_ON(versions_on_erase, picked), "DELETE", version, "");
    } else if (draw == 6 && !version->is_marker) {
        versions_send_to(client, FRONT_ON(versions_on_read, picked), "GET", version, "");
    } else if (draw == 7) {
        versions_send_to(client, FRONT_ON(versions_on_current, path), "GET",
                         &(struct version){.path = path}, "");
    } else {
        versions_list(client, path);
    }
}

static void versions_audit(struct front_client *client)
{
    for (uint32_t path = 0; path < PATHS && front_await(client, versions_list, path); path++)
        ;
}

const struct front_workload FRONT_VERSIONS = {"versions", FRONT_S3, sizeof(struct versions_state),
                                              versions_next, versions_audit};
