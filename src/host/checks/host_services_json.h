/* host_services_json.h: converts the YAML of a service file to the JSON of a registration. */
#ifndef GOSSAMER_HOST_SERVICES_JSON_H
#define GOSSAMER_HOST_SERVICES_JSON_H

#include <libfyaml.h>

/* host_services_json returns a document as JSON text, in which each scalar has the type that its
 * field requires, whether or not it was quoted. The caller frees the text; NULL without memory. */
char *host_services_json(struct fy_node *root);

#endif
