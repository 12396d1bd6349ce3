/* cli_site.h: what the `gossamer site` commands share (docs/internals/sites.md). Functions that
 * return an exit code have printed the error.
 *
 * The *marker* of a deployment is a small JSON file. Every change to it is conditional, so a
 * deployment cannot be deleted while another command makes it live. */
#ifndef GOSSAMER_CLI_SITE_H
#define GOSSAMER_CLI_SITE_H

#include "catalog.h"
#include "cli_file.h"

/* The states of a marker. */
#define SITE_UPLOADING "uploading"
#define SITE_SWITCHING "switching" /* complete, and a command is about to write the route */
#define SITE_READY "ready"

/* The file HOST/latest holds the id of the deployment to which a command last switched the site. */
#define SITE_LATEST "latest"

struct site {
    struct file_client client;
    char host[SITE_HOST_MAX + 1];
    json_t *route;    /* owned; as of the last cli_site_route_read, and NULL if there was none */
    json_t *options;  /* owned: the fields that `site deploy` sets in the route; NULL: none */
    json_t *fields;   /* replace all fields of the route at the next switch; may be NULL */
    bool is_id_taken; /* at that time, some route had the id site-HOST */
};

struct site_marker {
    char id[SITE_ID_SIZE + 1];
    char etag[48]; /* of the stored version; empty if there is none */
    json_t *json;  /* owned: "state", "created", "files", "bytes", "previous", "route" */
};

/* cli_site_publish deploys a folder. `fields` is as in struct site. */
int cli_site_publish(const struct cli *cli, const char *folder, const char *host, json_t *fields);

/* --- cli_site_route.c */

/* cli_site_route_read updates site->route. With `must_be_free`, it fails if a route that is not a
 * site is in the way. */
int cli_site_route_read(struct site *site, bool must_be_free);
/* cli_site_live returns the deployment that site->route names, or "". */
const char *cli_site_live(const struct site *site);
/* cli_site_route_await reads the route until it names the deployment of the latest switch, for at
 * most the request timeout. `is_current` is false if it has not, or if there is no route. */
int cli_site_route_await(struct site *site, bool *is_current);
/* cli_site_route_delete deletes the route, even if this peer has not received it yet. */
int cli_site_route_delete(struct site *site);
/* cli_site_route_repair_if_dead does nothing unless the route's deployment has no marker. It then
 * switches to the newest remaining deployment, or deletes the route if there is none. */
int cli_site_route_repair_if_dead(struct site *site);
/* cli_site_switch makes a deployment live, unless it is incomplete. The route keeps its other
 * settings, except those that site->options and --reset-options change. */
int cli_site_switch(struct site *site, struct site_marker *marker);

/* --- cli_site_store.c */

/* cli_site_has_users returns whether a route has users whose password hashes are hidden, or are
 * not. Markers hide them, because a token with only the scope read can see the bucket. */
bool cli_site_has_users(const json_t *route, bool are_hidden);

/* cli_site_name returns the name HOST/ID in the bucket, followed by `suffix`. */
struct file_name cli_site_name(const struct site *site, const char *id, const char *suffix);
/* cli_site_ask is cli_file_ask for the file `name`. */
int cli_site_ask(struct site *site, struct file_name name, struct cli_request request,
                 struct cli_reply *reply, long expected);
/* cli_site_marker_read leaves `json` NULL if the marker does not exist. */
int cli_site_marker_read(struct site *site, const char *id, struct site_marker *marker);
/* cli_site_marker_write returns CLI_CONFLICT, without a message, if the stored marker has changed.
 * If the quota or the disks are full, it leaves the marker of a complete deployment as it is and
 * succeeds, so that a rollback is still possible. */
int cli_site_marker_write(struct site *site, struct site_marker *marker, const char *state);
/* cli_site_deployments appends the markers to the array `rows`, the most recently changed first,
 * with the further members "id", "etag" and "modified". It appends the ids that have files to
 * `folders`, unless that is NULL. */
int cli_site_deployments(struct site *site, json_t *rows, json_t *folders);
/* cli_site_discard deletes a deployment, unless `etag` is not NULL and its marker has another. */
int cli_site_discard(struct site *site, const char *id, const char *etag);
/* cli_site_prune deletes old and abandoned deployments, or with `is_all` every one. */
int cli_site_prune(struct site *site, bool is_all);

/* --- cli_site_inventory.c */

/* cli_site_inventory_write stores the inventory of a deployment that consists of `paths`. */
int cli_site_inventory_write(struct site *site, const char *id, const json_t *paths);
/* cli_site_inventory_check counts the missing files of a deployment. A missing inventory is one. */
int cli_site_inventory_check(struct site *site, const char *id, size_t *missing);

/* --- cli_site_upload.c */

/* cli_site_scan appends the paths below the directory `root` that are published to `paths`. */
int cli_site_scan(const struct site *site, int root, json_t *paths);
/* cli_site_upload stores those files and their inventory, and counts them in the marker's JSON. */
int cli_site_upload(struct site *site, int root, const json_t *paths, struct site_marker *marker);

#endif
