/* host_sources.h: reads settings from files, the environment and the command line. */
#ifndef GOSSAMER_HOST_SOURCES_H
#define GOSSAMER_HOST_SOURCES_H

#include "host_args.h"

/* host_environment_apply sets what GOSSAMER_GROUP__NAME=value variables say. */
void host_environment_apply(struct host_config *config, char **environment);
/* host_config_read applies all sources in order of precedence. Problems are noted in `config`. */
void host_config_read(struct host_config *config, const struct host_args *args, char **environment);
/* host_config_gather also prints the problems to stderr. Returns false if one is an error. */
bool host_config_gather(struct host_config *config, const struct host_args *args,
                        char **environment);
/* host_config_reread gathers the sources of `old` into `fresh`. Returns false on an error. */
bool host_config_reread(struct host_config *fresh, const struct host_config *old);

#endif
