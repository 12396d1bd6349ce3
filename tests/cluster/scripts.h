/* scripts.h: local clusters of cluster-scripts, beside those that people run: ports, directory and
 * programs of their own. */
#ifndef GOSSAMER_CLUSTER_SCRIPTS_H
#define GOSSAMER_CLUSTER_SCRIPTS_H

#include "scratch.h"

/* scripts_begin makes the directory `home` and lets every script that is run from now on keep its
 * peers there, up to `peers` and one more, with the programs in $BUILD. */
void scripts_begin(char home[SCRATCH_SIZE], unsigned peers);
/* scripts_end stops the peers and removes the directory. */
void scripts_end(const char *home);
/* scripts_port returns the port N when peers listen from 17000 on, as it is here. */
unsigned scripts_port(unsigned port);
/* scripts_run runs a program with what it says in `said`, cut at `size` bytes; `arguments` end with
 * NULL. Returns its exit status, -1 when it has not ended after `seconds`. */
int scripts_run(const char *const arguments[], unsigned seconds, char *said, size_t size);

#endif
