/* cli_environment.h: an application's environment file, to which users add lines of their own. */
#ifndef CLI_ENVIRONMENT_H
#define CLI_ENVIRONMENT_H

#include <jansson.h>

#include "bytes.h"

/* cli_environment_value returns the last value of a variable in a file, without its quotes. */
struct slice cli_environment_value(struct slice file, const char *name);
/* cli_environment_print prints the file `old`, which may be empty, with these variables set. */
void cli_environment_print(const json_t *variables, struct slice old);

#endif
