/* host_setup.h: settings made into what the rooms are told. */
#ifndef GOSSAMER_HOST_SETUP_H
#define GOSSAMER_HOST_SETUP_H

#include "core/host_room.h"
#include "net/host_bind.h"
#include "storage/host_keyring.h"

#define HOST_TOKEN_SIZE 512 /* bytes of an admin token, its zero included */

/* --- host_secrets.c */
/* host_setup_token reads http.admin_token_file into `token` (HOST_TOKEN_SIZE bytes, "" when none is
 * configured). HOST_EXIT_OK, _PERMISSION or _CONFIG with a line that says why. */
int host_setup_token(const struct host_config *config, char *token, struct host_log *log);
/* host_setup_tls reads the certificate into host->tls, NULL when none is configured. HOST_EXIT_OK,
 * _PERMISSION or _CONFIG with a line that says why. */
int host_setup_tls(struct host *host);
/* host_setup_log tells whether proxy.log can be written. HOST_EXIT_OK, or _CONFIG with a line. */
int host_setup_log(const struct host_config *config, struct host_log *log);
/* host_setup_secret finds a file of secrets: a relative name among the credentials systemd hands
 * over, then where we are. Returns `path`. */
const char *host_setup_secret(const char *name, char path[HOST_PATH_SIZE]);
/* host_setup_seeds returns mesh.seeds as one text for struct host, NULL without memory. */
char *host_setup_seeds(const struct host_config *config);
/* host_setup_keys takes the cluster key from `source`, which makes it when this peer founds a
 * cluster. HOST_EXIT_OK, _PERMISSION, _DATA or _CONFIG with a line. */
int host_setup_keys(struct host *host, host_keyring_source *source);

/* --- host_setup.c */
/* host_setup_exit is the status to leave with when the data directory or the store gave `status`.
 */
int host_setup_exit(enum status status);
/* host_setup_machine gives the name and the machine's name as far as settings and the system know
 * them, empty otherwise; host_setup_names falls back on the identity. */
void host_setup_machine(const struct host_config *config, struct label *name,
                        struct label *machine);
void host_setup_names(const struct host *host, struct label *name, struct label *machine);
/* host_setup_storage, _node and _edge fill what the rooms are told; what they point at lives as
 * long as the host. */
struct host_storage_config host_setup_storage(struct host *host);
struct node_config host_setup_node(struct host *host, const struct host_sockets *sockets);
/* host_setup_traces tells the edge which requests are traced. */
void host_setup_traces(struct host *host);
/* host_setup_running tells them again what may change while they run. */
void host_setup_running(struct host *host);
struct edge_config host_setup_edge(struct host *host, const char *token);

#endif
