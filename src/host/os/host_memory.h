/* host_memory.h: how much memory a peer may use, and how it returns unused memory. */
#ifndef GOSSAMER_HOST_MEMORY_H
#define GOSSAMER_HOST_MEMORY_H

#include "types.h"

/* host_memory_start tells the allocator how to grow. Before anything is allocated. */
void host_memory_start(void);
/* host_memory_started lets go of the code that only the start needed, of the program and of its
 * libraries. Whatever is used again comes back from the page cache. */
void host_memory_started(void);
/* host_memory_resident returns the bytes of this process that are in memory, or 0 if unknown. */
uint64_t host_memory_resident(void);
/* host_memory_wants_trim returns whether host_memory_trim is worth its cost, given the bytes that
 * are resident, that the store uses, and that storage.memory allows. */
bool host_memory_wants_trim(uint64_t resident, uint64_t store, uint64_t budget);
/* host_memory_wants_huge returns whether the heap should use transparent huge pages, given the same
 * numbers. They save TLB misses in large memtables and caches. */
bool host_memory_wants_huge(uint64_t resident, uint64_t store, uint64_t budget);
/* host_memory_advise applies that choice, also to the part by which the heap has grown. It makes a
 * system call only after a change. For the loop's thread. */
void host_memory_advise(bool is_huge);
/* host_memory_trim gives free memory back to the system when there is much of it; every ten
 * seconds, however often it is called. For the loop's thread. */
void host_memory_trim(instant now);
/* host_memory_limit returns the bytes of memory that this process may use: those of the machine, or
 * the lowest limit of its cgroup and that cgroup's ancestors. `root` is "", or for tests a
 * directory that contains proc and sys. */
uint64_t host_memory_limit(const char *root);

#endif
