/* host_link.h: TCP connections between peers. */
#ifndef GOSSAMER_HOST_LINK_H
#define GOSSAMER_HOST_LINK_H

#include "core/host_room.h"

/* host_links_open takes over `count` listening sockets; at most `links_max` links at once. */
struct host_links *host_links_open(struct host *host, const int *sockets, unsigned count,
                                   uint32_t links_max);
void host_links_close(struct host_links *links);
/* host_link_connect, _stream, _shut perform the effects of the same names; the bytes of a stream
 * must live until host_links_flush. */
void host_link_connect(struct host_links *links, link_id id, const struct address *address);
void host_link_stream(struct host_links *links, link_id id, struct slice bytes);
void host_link_shut(struct host_links *links, link_id id);
/* host_links_settle tells the node about links that broke while effects were performed; false when
 * there were none. */
bool host_links_settle(struct host_links *links);
/* host_links_flush writes what was queued, one call per link. */
void host_links_flush(struct host_links *links);

#endif
