/* host_memory.c: half of what an idle peer would have resident is code that runs at the start
 * alone, or never: libraries are mapped in pieces of 64 KiB. It is let go of once. A segment that
 * is written to keeps its pages: they differ from the file. So do a debugger's breakpoints: those
 * set before that have to be set again.
 *
 * The rest is tables, sized for the largest cluster and mostly never used. The allocator clears
 * what it has taken from the system ahead of need, and so makes it resident; hence no byte ahead.
 */
#include "host_memory.h"

#include <link.h>
#include <malloc.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "host_file.h"

#define MAPPED_SIZE                                                                                \
    (4 << 20) /* bytes; larger blocks are mapped one by one, and given back at once */
#define SPARE_SIZE (8 << 20)    /* bytes of free memory that are kept for what comes next */
#define GROWTH_SIZE (128 << 10) /* or a growing cache costs a system call for every page */

#define TRIM_US INSTANT_S(10)       /* between looks at free memory */
#define MUCH_SIZE (32 << 20)        /* bytes of free memory that are worth the work */
#define BUDGET_MARGIN 16u           /* trimming begins this part below the budget */
#define HUGE_STORE_SIZE (96u << 20) /* from here, the heap uses huge pages */
#define HUGE_GROWTH_SIZE (32 << 20) /* only memory that is untouched when advised gets them */

static struct {
    uintptr_t start, advised_end;
    bool is_huge;
} heap;

void host_memory_start(void)
{
    heap.start = (uintptr_t)sbrk(0) & -(uintptr_t)sysconf(_SC_PAGESIZE);
    /* Sanitizers have allocators of their own, which refuse. */
    (void)mallopt(M_TOP_PAD, 0);
    (void)mallopt(M_MMAP_THRESHOLD, MAPPED_SIZE);
    (void)mallopt(M_TRIM_THRESHOLD, SPARE_SIZE);
    /* Any thread may add an entry to the store's cache and evict that of another thread. With an
     * arena per thread, the freed memory would stay in an arena that no longer needs it. */
    (void)mallopt(M_ARENA_MAX, 1);
}

static int host_memory_drop(struct dl_phdr_info *object, size_t size, void *context)
{
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);

    (void)size;
    (void)context;
    for (unsigned i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *part = &object->dlpi_phdr[i];
        uintptr_t from = object->dlpi_addr + part->p_vaddr, until = from + part->p_memsz;

        from -= from % page;
        if (part->p_type == PT_LOAD && (part->p_flags & PF_W) == 0)
            (void)madvise((void *)from, until - from, MADV_DONTNEED); /* refused: nothing is lost */
    }
    return 0;
}

void host_memory_started(void)
{
    (void)dl_iterate_phdr(host_memory_drop, NULL);
    (void)mallopt(M_TOP_PAD, GROWTH_SIZE); /* the tables exist by now */
}

uint64_t host_memory_resident(void)
{
    FILE *file = fopen("/proc/self/statm", "re");
    unsigned long pages = 0;

    if (!file)
        return 0;
    if (fscanf(file, "%*u %lu", &pages) != 1)
        pages = 0;
    (void)fclose(file);
    return (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* A trim walks all free blocks, which stops the loop for 0.3 s beside a cache of 1.4 GiB. If most
 * of the memory is the store's, it will soon reuse those blocks, and only the budget matters. */
bool host_memory_wants_trim(uint64_t resident, uint64_t store, uint64_t budget)
{
    return store < resident / 2 || resident > budget - budget / BUDGET_MARGIN;
}

/* The kernel would fill the holes that a trim has left, so the two exclude each other. */
bool host_memory_wants_huge(uint64_t resident, uint64_t store, uint64_t budget)
{
    return store >= HUGE_STORE_SIZE && !host_memory_wants_trim(resident, store, budget);
}

void host_memory_advise(bool is_huge)
{
    uintptr_t end = (uintptr_t)sbrk(0);

    if (is_huge != heap.is_huge)
        (void)mallopt(M_TOP_PAD, is_huge ? HUGE_GROWTH_SIZE : GROWTH_SIZE);
    else if (!is_huge || end == heap.advised_end)
        return;
    heap.is_huge = is_huge;
    heap.advised_end = end;
    /* If the kernel refuses, small pages serve as well. */
    (void)madvise((void *)heap.start, end - heap.start, is_huge ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
}

/* What is freed between pieces still in use stays resident otherwise. */
void host_memory_trim(instant now)
{
    static instant next;

    if (now < next)
        return;
    next = instant_add(now, TRIM_US);
    if (mallinfo2().fordblks > MUCH_SIZE)
        (void)malloc_trim(SPARE_SIZE);
}

/* Lowers `limit` to the numbers in the file `name` of `group` and of its ancestors. In a container
 * only some of these directories exist. */
static uint64_t memory_of_group(const char *mount, const char *group, const char *name,
                                uint64_t limit)
{
    for (int size = (int)strlen(group); size >= 0; size--) {
        char path[2 * HOST_PATH_SIZE], text[32] = "";
        uint64_t found;
        size_t got;

        if (group[size] != '/' && group[size] != 0)
            continue;
        snprintf(path, sizeof path, "%s%.*s/%s", mount, size, group, name);
        if (host_file_read(path, text, sizeof text - 1, &got) != STATUS_OK)
            continue;
        found = strtoull(text, NULL, 10); /* "max" gives 0 */
        limit = found > 0 && found < limit ? found : limit;
    }
    return limit;
}

uint64_t host_memory_limit(const char *root)
{
    uint64_t limit = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    char path[HOST_PATH_SIZE], line[HOST_PATH_SIZE / 2];
    FILE *groups;

    snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    groups = fopen(path, "re");
    while (groups && fgets(line, sizeof line, groups)) {
        const char *v1 = strstr(line, ":memory:");

        line[strcspn(line, "\n")] = 0;
        snprintf(path, sizeof path, "%s/sys/fs/cgroup%s", root, v1 ? "/memory" : "");
        if (v1) {
            limit = memory_of_group(path, v1 + strlen(":memory:"), "memory.limit_in_bytes", limit);
        } else if (strncmp(line, "0::", 3) == 0) {
            limit = memory_of_group(path, line + 3, "memory.max", limit);
            limit = memory_of_group(path, line + 3, "memory.high", limit);
        }
    }
    if (groups)
        (void)fclose(groups);
    return limit;
}
