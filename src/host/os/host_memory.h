/* host_memory.h: what a peer has resident while it has nothing to do. */
#ifndef GOSSAMER_HOST_MEMORY_H
#define GOSSAMER_HOST_MEMORY_H

#include "types.h"

/* host_memory_start tells the allocator how to grow. Before anything is allocated. */
void host_memory_start(void);
/* host_memory_started lets go of the code that only the start needed, of the program and of its
 * libraries. Whatever is used again comes back from the page cache. */
void host_memory_started(void);
/* host_memory_trim gives free memory back to the system when there is much of it; every ten
 * seconds, however often it is called. For the loop's thread. */
void host_memory_trim(instant now);

#endif
