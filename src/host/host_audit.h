/* host_audit.h: stores the entries of the audit log in the background. */
#ifndef GOSSAMER_HOST_AUDIT_H
#define GOSSAMER_HOST_AUDIT_H

#include "edge.h"

/* host_audit is the hook for edge_config; its context is the host. */
edge_audit_hook host_audit;

#endif
