/* host_gauges.c: what only the machine knows of itself, looked at whenever somebody asks. */
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <time.h>

#include "core/host_room.h"
#include "host_certs.h"
#include "host_loop.h"
#include "os/host_files.h"
#include "os/host_memory.h"

#define USAGE_INTERVAL_US INSTANT_S(5)

struct edge_memory host_memory(void *context)
{
    struct edge_memory memory = {.now = host_memory_resident()};
    struct rusage usage;

    (void)context;
    if (getrusage(RUSAGE_SELF, &usage) != 0)
        return memory;
    memory.most = (uint64_t)usage.ru_maxrss * 1024;
    memory.user_us = INSTANT_S((uint64_t)usage.ru_utime.tv_sec) + (uint64_t)usage.ru_utime.tv_usec;
    memory.system_us =
        INSTANT_S((uint64_t)usage.ru_stime.tv_sec) + (uint64_t)usage.ru_stime.tv_usec;
    return memory;
}

void host_gauges(struct host *host)
{
    struct statvfs disk;

    metric_set(&host->metrics, METRIC_FILES_MAX, (uint64_t)host_files_limit());
    metric_set(&host->metrics, METRIC_STORE_COMMIT_TOOK, host_storage_took_us(host->storage));
    metric_set(&host->metrics, METRIC_STORE_STALLED, host_storage_stalled_us(host->storage));
    metric_set(&host->metrics, METRIC_STORE_MEMORY,
               host_storage_memory(host->storage) + node_cache_size(host->node));
    metric_set(&host->metrics, METRIC_STORE_MEMORY_BUDGET, host_storage_budget(host->storage));
    host_certs_gauges(host);
    if (statvfs(host->directory.path, &disk) != 0)
        return;
    metric_set(&host->metrics, METRIC_DISK_SIZE, (uint64_t)disk.f_blocks * disk.f_frsize);
    metric_set(&host->metrics, METRIC_DISK_FREE, (uint64_t)disk.f_bavail * disk.f_frsize);
}

static void gauges_tend_heap(struct host *host, uint64_t resident)
{
    uint64_t store = host->metrics.values[METRIC_STORE_MEMORY];
    uint64_t budget = host->metrics.values[METRIC_STORE_MEMORY_BUDGET];

    host->wants_huge_pages = host_memory_wants_huge(resident, store, budget);
    if (host_memory_wants_trim(resident, store, budget))
        host_memory_trim(host->now);
}

void host_usage(struct host *host)
{
    uint64_t elapsed_us = host->now - host->usage_at, cpu_us;
    struct timespec cpu;

    if ((host->usage_at && elapsed_us < USAGE_INTERVAL_US) ||
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu) != 0)
        return;
    cpu_us = INSTANT_S(cpu.tv_sec) + (uint64_t)cpu.tv_nsec / 1000;
    if (host->usage_at) { /* a rate needs two measurements */
        struct mesh_usage usage = {
            .cpu = (uint32_t)((cpu_us - host->usage_cpu_us) * 1000 / elapsed_us),
            .memory = host_memory(NULL).now};

        host_gauges(host);
        usage.disk_free = host->metrics.values[METRIC_DISK_FREE];
        usage.disk_size = host->metrics.values[METRIC_DISK_SIZE];
        node_set_usage(host->node, &usage);
        gauges_tend_heap(host, usage.memory);
    }
    host->usage_at = host->now;
    host->usage_cpu_us = cpu_us;
}
