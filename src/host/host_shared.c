#include "host_shared.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/host_flow.h"
#include "ensure.h"

#define SHARED_VARIABLE "_GOSSAMER_SHARED_FD"

bool host_shared_create(void)
{
    const unsigned unset = EDGE_NOTIFY_UNSET;
    int fd = memfd_create("gossamer", 0);
    char text[16];

    (void)snprintf(text, sizeof text, "%d", fd);
    return fd >= 0 && write(fd, &unset, sizeof unset) == sizeof unset &&
           setenv(SHARED_VARIABLE, text, 1) == 0;
}

_Atomic unsigned *host_shared_map(void)
{
    const char *text = getenv(SHARED_VARIABLE);
    int fd = text ? (int)strtol(text, NULL, 10) : -1;
    void *memory;

    if (!text)
        return NULL;
    memory = mmap(NULL, sizeof(unsigned), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    ensure(memory != MAP_FAILED);
    close(fd);
    return memory;
}

static void shared_applied(struct flow *flow, const struct result *result)
{
    (void)result; /* after a failure, the next poll tries again */
    free(flow);
}

void host_shared_poll(struct host *host)
{
    unsigned mask = host->shared_notify ? *host->shared_notify : EDGE_NOTIFY_UNSET;
    struct flow *flow;

    if (mask == EDGE_NOTIFY_UNSET || mask == node_notify_mask(host->node))
        return;
    flow = malloc(sizeof *flow);
    ensure(flow);
    *flow = (struct flow){.op = {.kind = OP_NOTIFY, .is_brief = true, .notify.mask = mask}};
    host_flow_run(host, flow, shared_applied);
}
