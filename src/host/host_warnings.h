/* host_warnings.h: the warnings of GET /v1/cluster about this daemon's own files and ports. */
#ifndef GOSSAMER_HOST_WARNINGS_H
#define GOSSAMER_HOST_WARNINGS_H

#include "edge.h"

edge_warnings_of host_warnings; /* its context is the struct host */

#endif
