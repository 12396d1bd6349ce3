/* host_yaml.h: settings out of YAML 1.2 by libfyaml, with the exact place of every problem. */
#ifndef GOSSAMER_HOST_YAML_H
#define GOSSAMER_HOST_YAML_H

#include "host_config.h"

#define HOST_YAML_SIZE_MAX (1u << 20) /* bytes of a configuration file; no reason but a bound */

/* host_yaml_file takes over what a file says; problems are noted in the configuration. */
void host_yaml_file(struct host_config *config, const char *path);
/* host_yaml_text is the same for its bytes, `source` being its name. */
void host_yaml_text(struct host_config *config, struct slice bytes, const char *source);
/* host_config_set sets a value from one line of text as flags and variables give it; lists are
 * separated by commas, or in YAML's brackets. */
void host_config_set(struct host_config *config, int id, const char *text, const char *source);

#endif
