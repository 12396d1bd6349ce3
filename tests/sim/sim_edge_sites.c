/* sim_edge_sites.c: the workloads of the profile `sites`. Deployers upload deployments of one site,
 * switch its route and delete deployments, sometimes even the live one. Each visitor runs the pure
 * part of the proxy, with its cache, on the catalog of its peer, and sends the misses to that
 * peer's listener `site`.
 *
 *   V5  a response is an error, or the whole and right one for the deployment that the peer's route
 *       named when the request arrived
 *
 * The files of a deployment follow from its number, which is also its id. */
#include "field.h"
#include "proxy.h"
#include "sim_files.h"

#define HOST "site.example"
#define CONTENT_MAX (3u * FILES_CHUNK_SIZE)

enum site_file { INDEX, INDEX_GZIP, PAGE, FOLDER, NOT_FOUND, SITE_FILE_COUNT };

static const char *const FILE_NAMES[] = {"files/index.html", "gzip/index.html", "files/page.html",
                                         "files/folder/index.html", "files/404.html"};
static const char *const PATHS[] = {"/", "/page.html", "/page", "/folder", "/folder/", "/other"};

/* The steps of a deployer. Each range has one step per file. Files are deleted before the
 * inventory, which is also the state of a deployment that is being restored. */
enum {
    STEP_INVENTORY,
    STEP_UPLOAD,
    STEP_SWITCH = STEP_UPLOAD + SITE_FILE_COUNT,
    STEP_DELETE,
    STEP_DELETE_INVENTORY = STEP_DELETE + SITE_FILE_COUNT,
    STEP_END
};

struct sites_state {
    uint32_t count;       /* of deployments that were begun */
    uint32_t last_victim; /* no deployment with a higher number has lost a file */
    struct sites_client {
        uint32_t step, deployment, earlier, victim; /* a visitor only uses `deployment` */
        struct proxy *proxy;                        /* owned; for the connection `session` */
        struct proxy_visit visit;
        uint32_t session, boot, path;
        bool accepts_gzip;
    } clients[FRONT_CLIENTS_MAX];
};

/* Both workloads use the state of the first. */
static struct sites_state *sites_state(const struct front *front)
{
    return front->clients[0].state;
}

static struct sites_client *sites_own(const struct front_client *client)
{
    return &sites_state(client->front)->clients[client->index];
}

static bool sites_has(uint32_t deployment, enum site_file file)
{
    return file == INDEX || (deployment * 2654435761u >> (16 + file)) % 4 != 0;
}

static void sites_content(uint32_t deployment, enum site_file file, char text[CONTENT_MAX + 1])
{
    size_t size = 40 + (deployment * 71 + file * 97) % (CONTENT_MAX - 40);
    size_t at = (size_t)snprintf(text, CONTENT_MAX, "%u %s ", deployment, FILE_NAMES[file]);

    for (; at < size; at++)
        text[at] = (char)('a' + (deployment + at * 7) % 26);
    text[at] = 0;
}

/* --- deployers */

static void deploy_on_step(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    bool is_done = reply->status / 100 == 2 || (tag >= STEP_DELETE && reply->status == 404);

    sites_own(client)->step += is_done;
    client->successes += is_done;
    client->step = is_done && tag != STEP_SWITCH; /* it continues without a pause */
}

/* Entries of other paths come first, so that the real ones are sometimes split between chunks. */
static void deploy_inventory(struct front_client *client, struct front_request on,
                             uint32_t deployment)
{
    uint8_t entries[2 * FILES_CHUNK_SIZE], bytes[FRONT_TEXT_SIZE];
    struct writer body = writer_over(entries, sizeof entries),
                  out = writer_over(bytes, sizeof bytes);
    char head[FRONT_TEXT_SIZE] = "";

    for (uint32_t i = 0; i < deployment * 5 % 14; i++)
        write_u64(&body, i);
    for (enum site_file file = INDEX; file < SITE_FILE_COUNT; file++)
        if (file != INDEX_GZIP && sites_has(deployment, file))
            write_u64(&body, site_path_hash(slice_text(strchr(FILE_NAMES[file], '/') + 1)));
    front_add(head,
              "PUT /v1/files/sites/" HOST "/%016x" SITE_INVENTORY
              " HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n",
              deployment, body.size);
    write_slice(&out, slice_text(head));
    write_slice(&out, writer_done(&body));
    front_send(client, on, writer_done(&out));
}

static void deploy_next(struct front_client *client)
{
    struct sites_client *own = sites_own(client);
    struct front_request on;
    char body[FRONT_TEXT_SIZE] = "";

    if (own->step == STEP_END || own->deployment == 0) {
        own->earlier = own->deployment;
        own->deployment = ++sites_state(client->front)->count;
        own->victim = prng_chance(&client->front->rng, 1, 3) ? own->deployment : own->earlier;
        own->step = STEP_INVENTORY;
    }
    while (own->step >= STEP_UPLOAD && own->step < STEP_SWITCH &&
           !sites_has(own->deployment, own->step - STEP_UPLOAD))
        own->step++;
    on = FRONT_ON(deploy_on_step, own->step);
    if (own->step == STEP_INVENTORY) {
        deploy_inventory(client, on, own->deployment);
    } else if (own->step < STEP_SWITCH) {
        sites_content(own->deployment, own->step - STEP_UPLOAD, body);
        front_http(client, on, body, "PUT /v1/files/sites/" HOST "/%016x/%s", own->deployment,
                   FILE_NAMES[own->step - STEP_UPLOAD]);
    } else if (own->step == STEP_SWITCH) {
        front_add(body, "{\"host\":\"" HOST "\",\"deployment\":\"%016x\"}", own->deployment);
        front_http(client, on, body, "PUT /v1/routes/site");
    } else if (own->step < STEP_DELETE_INVENTORY) {
        if (own->victim > sites_state(client->front)->last_victim)
            sites_state(client->front)->last_victim = own->victim;
        front_http(client, on, "", "DELETE /v1/files/sites/" HOST "/%016x/%s", own->victim,
                   FILE_NAMES[STEP_DELETE_INVENTORY - 1 - own->step]);
    } else {
        front_http(client, on, "", "DELETE /v1/files/sites/" HOST "/%016x" SITE_INVENTORY,
                   own->victim);
    }
}

/* --- visitors */

/* Returns the status that the request must get, and the file unless that is 301. */
static unsigned visit_expect(const struct sites_client *own, enum site_file *file)
{
    const char *path = PATHS[own->path];
    enum site_file index =
        own->accepts_gzip && sites_has(own->deployment, INDEX_GZIP) ? INDEX_GZIP : INDEX;

    *file = path[1] == 'p' ? PAGE : path[1] == 'f' ? FOLDER : index;
    if (path[1] != 'o' && sites_has(own->deployment, *file))
        return strcmp(path, "/folder") == 0 ? 301 : 200;
    *file = sites_has(own->deployment, NOT_FOUND) ? NOT_FOUND : index;
    if (*file != NOT_FOUND && strchr(path, '.'))
        *file = SITE_FILE_COUNT; /* the built-in text */
    return *file >= NOT_FOUND ? 404 : 200;
}

static void visit_check(struct front_client *client, unsigned status, struct slice body)
{
    const struct sites_client *own = sites_own(client);
    char content[CONTENT_MAX + 1] = "not found\n";
    enum site_file file;
    unsigned expected = visit_expect(own, &file);

    if (file == INDEX_GZIP && own->deployment <= sites_state(client->front)->last_victim &&
        !memmem(body.data, body.size, "gzip/", 5))
        file = INDEX; /* the variant may have been deleted first */
    if (file != SITE_FILE_COUNT)
        sites_content(own->deployment, file, content);
    if (status != expected || (status != 301 && !slice_equal(body, slice_text(content))))
        sim_fail(client->front->sim, "V5: %s of deployment %u got %u %.*s, expected %u %.30s",
                 PATHS[own->path], own->deployment, status, (int)(body.size < 30 ? body.size : 30),
                 (const char *)body.data, expected, content);
    client->successes++;
}

static void visit_on_reply(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    struct proxy_visit *visit = &sites_own(client)->visit;
    struct front *front = client->front;
    struct proxy_head head;

    (void)tag;
    if (reply->status != 0 && proxy_answer_read(&head, reply->head) == STATUS_OK) {
        (void)proxy_cache_answer(visit, &head, &(struct proxy_moment){0}, NULL);
        proxy_cache_take(visit, (const uint8_t *)reply->body, strlen(reply->body));
    }
    proxy_cache_leave(visit, reply->status != 0, NULL);
    if (reply->outcome == FRONT_DONE)
        visit_check(client, reply->status, slice_text(reply->body));
    else if (strstr(reply->body, "missing or incomplete"))
        front->errors--; /* the deployers cause this, not a fault */
}

/* Returns the deployment that the route names at the visitor's peer, or 0. */
static uint32_t visit_deployment(const struct catalog *catalog)
{
    const struct catalog_instance *route = catalog_find(catalog, ROUTE_HOME, slice_text("site"));
    uint64_t number = 0;

    if (route)
        (void)field_hex(route_read(&route->service).deployment, &number);
    return (uint32_t)number;
}

static void visit_next(struct front_client *client)
{
    const struct sim_node *peer = &client->front->sim->nodes[client->peer];
    struct sites_client *own = sites_own(client);
    uint8_t buffer[PROXY_SITE_TARGET_MAX], bytes[FRONT_TEXT_SIZE];
    struct writer target = writer_over(buffer, sizeof buffer),
                  out = writer_over(bytes, sizeof bytes);
    char text[FRONT_TEXT_SIZE] = "";
    struct proxy_head head;

    if (!peer->node || (own->session == client->session && own->boot != peer->boot)) {
        front_client_disconnect(client); /* the catalog of its proxy is gone */
        return;
    }
    if (own->session != client->session) {
        proxy_delete(own->proxy);
        own->proxy = proxy_new(node_catalog(peer->node), (const uint8_t[HASH_SEED_SIZE]){1});
        own->session = client->session;
        own->boot = peer->boot;
    }
    own->deployment = visit_deployment(node_catalog(peer->node));
    if (own->deployment == 0)
        return;
    own->path = (uint32_t)prng_below(&client->front->rng, FRONT_COUNT(PATHS));
    own->accepts_gzip = prng_chance(&client->front->rng, 1, 2);
    front_add(text, "GET %s HTTP/1.1\r\nHost: " HOST "\r\n%s\r\n", PATHS[own->path],
              own->accepts_gzip ? "Accept-Encoding: zstd, gzip\r\n" : "");
    if (!own->proxy || proxy_request_read(&head, slice_text(text)) != STATUS_OK)
        ensure_unreachable();
    if (proxy_cache_enter(own->proxy, &(struct proxy_ask){.head = &head}, &own->visit) ==
        PROXY_CACHE_HIT) {
        proxy_cache_tell(&own->visit, &head);
        visit_check(client, head.status, proxy_cache_body(&own->visit));
        proxy_cache_leave(&own->visit, true, NULL);
        return;
    }
    if (!proxy_site_rewrite(own->proxy, &head, &target))
        sim_fail(client->front->sim, "V5: the proxy does not take the route for a site");
    proxy_request_write(&head, &(struct proxy_client){.address = slice_text("::1")}, &out);
    front_send(client, FRONT_ON(visit_on_reply, 0), writer_done(&out));
}

void sites_close_proxies(struct front *front)
{
    for (uint32_t i = 0; i < front->client_count; i++) {
        proxy_cache_leave(&sites_state(front)->clients[i].visit, false, NULL);
        proxy_delete(sites_state(front)->clients[i].proxy);
    }
}

const struct front_workload FRONT_DEPLOYS = {"deploys", FRONT_HTTP, sizeof(struct sites_state),
                                             deploy_next, NULL};
const struct front_workload FRONT_VISITS = {"visits", FRONT_SITE, 1, visit_next, NULL};
