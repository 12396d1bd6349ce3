/* host_loop.h: the event loop, the effects that it performs, and signals. */
#ifndef GOSSAMER_HOST_LOOP_H
#define GOSSAMER_HOST_LOOP_H

#include "core/host_room.h"

/* --- host_loop.c */

/* host_loop_open makes the loop and its watchers; false without memory. host_loop_close ends it. */
bool host_loop_open(struct host *host);
void host_loop_close(struct host *host);
/* host_loop_run turns until the peer has stopped. */
void host_loop_run(struct host *host);
/* host_stop begins a graceful stop that ends with the exit status; the second call ends at once. */
void host_stop(struct host *host, int status);
/* host_wake_loop is the host_wake of threads: `context` is the host. */
void host_wake_loop(void *context);
/* host_memory tells how much memory the process has. */
struct edge_memory host_memory(void *context);
/* host_gauges sets the metrics of disk, files and commits. */
void host_gauges(struct host *host);
/* host_usage measures CPU, memory and disk for the node, at most once every five seconds. */
void host_usage(struct host *host);
/* host_poll_storage hands completions of the store to the node. */
void host_poll_storage(struct host *host);

/* --- host_effects.c */

/* host_effects_perform does what the node asked for since the last call. */
void host_effects_perform(struct host *host);
/* host_effects_reset ends the life of what was performed. */
void host_effects_reset(struct host *host);
/* host_opened tells the node that its store is open under the present boot record. */
void host_opened(struct host *host, bool is_recovering);
/* Logs the `detail` of a successful open of the store, if there is any. */
void host_log_opened(struct host *host, bool is_recovering, const char *detail);

/* --- host_signal.c */

/* host_signals_start watches SIGTERM, SIGINT and SIGHUP, and the files of the certificate;
 * host_signals_stop ends that. */
void host_signals_start(struct host *host);
void host_signals_stop(struct host *host);

#endif
