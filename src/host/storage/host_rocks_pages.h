/* host_rocks_pages.h: replaces mmap in the daemon. The linker gives these names to its two ends. */
#ifndef GOSSAMER_HOST_ROCKS_PAGES_H
#define GOSSAMER_HOST_ROCKS_PAGES_H

#include <sys/types.h>

/* host_rocks_map is mmap, except that MAP_HUGETLB gives transparent huge pages. `size` must then be
 * a multiple of HOST_HUGE_PAGE. */
void *host_rocks_map(void *at, size_t size, int access, int flags, int fd,
                     off_t offset) __asm__("__wrap_mmap");
/* host_rocks_map_own is the C library's mmap. */
void *host_rocks_map_own(void *at, size_t size, int access, int flags, int fd,
                         off_t offset) __asm__("__real_mmap");

#endif
