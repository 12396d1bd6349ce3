/* host_bundle.h: the file APP_CA_BUNDLE, which has the system's CAs and that of the cluster. It is
 * for programs that accept only one complete list of CAs. */
#ifndef GOSSAMER_HOST_BUNDLE_H
#define GOSSAMER_HOST_BUNDLE_H

#include "status.h"
#include "types.h"

/* host_bundle_update writes the bundle in `folder` if it is missing, or if the cluster's CA `chain`
 * or the system's file has changed. `version` remembers them between calls, and begins as 0. The
 * old bundle stays if this fails. */
enum status host_bundle_update(const char *folder, struct slice chain, uint64_t *version) MUST_USE;

#endif
