/* host_collector.h: runs the collector of files.h, which deletes the chunks that no file uses,
 * and applies lifecycle rules. */
#ifndef GOSSAMER_HOST_COLLECTOR_H
#define GOSSAMER_HOST_COLLECTOR_H

struct host;
struct host_collector;

/* host_collector_open returns NULL if memory runs out. Close the host's flows before closing it. */
struct host_collector *host_collector_open(struct host *host);
void host_collector_close(struct host_collector *collector);

#endif
