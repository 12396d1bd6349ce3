/* host_files.h: file descriptors, and who may have how many of them. */
#ifndef GOSSAMER_HOST_FILES_H
#define GOSSAMER_HOST_FILES_H

#include <stdbool.h>
#include <stdint.h>

/* host_files_raise permits as many as the system lets us have; before anything is opened. */
void host_files_raise(void);
/* host_files_limit returns how many files the process may have open. */
int host_files_limit(void);
/* host_files_of_store returns how many files the store may keep open. A store with more files
 * closes the least recently used ones. */
int host_files_of_store(void);
/* host_files_for_clients tells the first descriptor that a client may not have. The system gives
 * the lowest that is free: so as many as lie above it are left for the store and for peers. */
int host_files_for_clients(void);
/* host_files_are_out tells whether `error` says that there are no descriptors, or no memory for
 * them: whoever accepts has to rest, for the listener stays ready. */
bool host_files_are_out(int error);

#endif
