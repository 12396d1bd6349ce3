/* sim_files.h: the profile `files`. sim_files.c has its plan, its faults and the collectors, and
 * sim_edge_files.c its clients and invariants. */
#ifndef GOSSAMER_SIM_FILES_H
#define GOSSAMER_SIM_FILES_H

#include "files.h"
#include "sim_edge.h"

#define FILES_BUCKET "bucket"
#define FILES_KEY_ID "KEY"
#define FILES_SECRET "secret"
#define FILES_CHUNK_SIZE 100u
#define FILES_GRACE_MS 3000u
#define FILES_DAY_MS 2000u

extern const struct front_workload FRONT_FILES, FRONT_OBJECTS, FRONT_DEPLOYS, FRONT_VISITS,
    FRONT_VERSIONS, FRONT_RETENTION, FRONT_ATTACKS;
extern const struct files_config FILES_CONFIG;

/* Stores the access key of the S3 clients. */
void files_add_key(struct sim *sim);
/* Appends the headers that sign a request of S3. `target` has its query in canonical form, and
 * the x-amz- fields in `head` are sorted. */
void files_sign(const struct front_client *client, char *head, const char *method,
                const char *target);
/* Returns whether the collectors of this run have right clocks, and keep to the stated times. */
bool files_has_grace(const struct sim *sim);
/* Runs until no peer stores a record or a part. */
void files_wait_for_collectors(struct sim *sim);
/* Ends the passes that apply lifecycle rules. */
void files_stop_rules(struct sim *sim);
/* Frees what the visitors of the profile `sites` own. */
void sites_close_proxies(struct front *front);

#endif
