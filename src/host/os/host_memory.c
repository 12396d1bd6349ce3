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
#include <sys/mman.h>
#include <unistd.h>

#define MAPPED_SIZE                                                                                \
    (4 << 20) /* bytes; larger blocks are mapped one by one, and given back at once */
#define SPARE_SIZE (8 << 20) /* bytes of free memory that are kept for what comes next */

#define TRIM_US INSTANT_S(10) /* between looks at free memory */
#define MUCH_SIZE (32 << 20)  /* bytes of free memory that are worth the work */

void host_memory_start(void)
{
    /* Sanitizers have allocators of their own, which refuse. */
    (void)mallopt(M_TOP_PAD, 0);
    (void)mallopt(M_MMAP_THRESHOLD, MAPPED_SIZE);
    (void)mallopt(M_TRIM_THRESHOLD, SPARE_SIZE);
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
