/* host_proxy_revalidate.h: background requests for stale-while-revalidate (RFC 5861). */
#ifndef GOSSAMER_HOST_PROXY_REVALIDATE_H
#define GOSSAMER_HOST_PROXY_REVALIDATE_H

#include "host_proxy.h"

/* host_proxy_revalidate starts the background request for the stale response that `client` is about
 * to receive. If resources are short it does nothing, and a later request tries again. */
void host_proxy_revalidate(struct host_proxy_client *client, const struct proxy_head *head);
/* host_proxy_revalidate_end disconnects a background client. It ignores other clients. */
void host_proxy_revalidate_end(struct host_proxy_client *client);

#endif
