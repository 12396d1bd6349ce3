/* host_rocks_pages.c: transparent huge pages for large memtables. An insert follows dozens of
 * pointers, and with 4 KiB pages nearly each of them misses the TLB.
 *
 * RocksDB can only request reserved huge pages (MAP_HUGETLB), which few machines have. The linker
 * puts this function in the place of its calls to mmap (--wrap, see the Makefile). */
#include "host_rocks_pages.h"

#include <sys/mman.h>

#include "host_rocks_sizes.h"

void *host_rocks_map(void *at, size_t size, int access, int flags, int fd, off_t offset)
{
    uint8_t *area;
    size_t before;

    if ((flags & MAP_HUGETLB) == 0)
        return host_rocks_map_own(at, size, access, flags, fd, offset);
    area = host_rocks_map_own(at, size + HOST_HUGE_PAGE, access, flags & ~MAP_HUGETLB, fd, offset);
    if (area == MAP_FAILED)
        return area;
    /* A huge page must be aligned, which older kernels leave to the caller. */
    before = -(uintptr_t)area % HOST_HUGE_PAGE;
    if (before > 0)
        (void)munmap(area, before);
    (void)munmap(area + before + size, HOST_HUGE_PAGE - before);
    (void)madvise(area + before, size, MADV_HUGEPAGE); /* if refused, small pages serve as well */
    return area + before;
}
