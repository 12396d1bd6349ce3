/* edge_service.h: what the files about services share. */
#ifndef GOSSAMER_EDGE_SERVICE_H
#define GOSSAMER_EDGE_SERVICE_H

#include "catalog.h"
#include "edge_api_impl.h"

/* Metadata of an instance that a file registers: the name of the file. No client sets it. */
#define SERVICE_FILE_META "gossamer-file"

/* --- edge_service_body.c */

/* A registration as a JSON object says it. */
struct edge_service_said {
    struct slice name, id; /* of a file, which has no path to say them; they live as the object */
    const char *file;      /* NULL: a client says it */
    size_t size;
    uint8_t record[SERVICE_RECORD_MAX];
};
/* edge_service_say checks every field and writes the record; false: `fault` names the field. */
bool edge_service_say(const json_t *object, struct edge_service_said *said,
                      struct edge_fault *fault);

/* --- edge_service.c */

/* The load of the service of a name whose instances begin at `*at`, or are none; goes behind them.
 */
struct service_load edge_load_of(const struct edge *edge, struct slice name, uint32_t *at);
/* A load; null: it is not known. */
json_t *edge_load_json(uint16_t load);
/* Adds to an instance how busy it is, and returns what this peer's proxy has there. */
struct edge_traffic edge_load_put(const struct edge *edge, const struct catalog_instance *instance,
                                  json_t *object);

#endif
