/* edge_warnings.h: the warnings of GET /v1/cluster about what runs on the cluster: backups,
 * services, routes, certificates and quotas. `gossamer status`, `gossamer doctor` and the web UI
 * only show them (docs/how-to/troubleshoot.md). */
#ifndef GOSSAMER_EDGE_WARNINGS_H
#define GOSSAMER_EDGE_WARNINGS_H

#include "edge_admin.h"

/* Adds a warning to a JSON array. `next` says what to do about it. Beyond the first few with the
 * same code, one warning stands for all others. */
void edge_warnings_add(json_t *warnings, const char *code, const char *next, const char *format,
                       ...) __attribute__((format(printf, 4, 5)));
/* Adds the warnings that this peer knows without asking others. Only an admin may see why a backup
 * has failed, because the error can name its destination. */
void edge_warnings_collect(json_t *warnings, const struct edge *edge,
                           const struct result_cluster *cluster, bool is_admin);

#endif
