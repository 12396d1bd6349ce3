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
    const struct service *stored; /* supplies what the object leaves out; NULL: the defaults do */
    size_t size;
    uint8_t record[SERVICE_RECORD_MAX];
};
/* edge_service_say checks every field and writes the record; false: `fault` names the field. */
bool edge_service_say(const json_t *object, struct edge_service_said *said,
                      struct edge_fault *fault);

#endif
