/* host_manual.h: the manual page and shell completion of gossamerd. */
#ifndef GOSSAMER_HOST_MANUAL_H
#define GOSSAMER_HOST_MANUAL_H

#include <stdbool.h>
#include <stdio.h>

/* host_manual prints gossamerd(8). */
void host_manual(FILE *out);
/* host_completion prints what a shell sources to complete words; false: there is no such shell. */
bool host_completion(FILE *out, const char *shell);

#endif
