/* edge_policy.h: bucket policies, in the JSON of Amazon S3 (docs/reference/s3.md#public-reads).
 *
 * All access keys have one owner, so a policy can only let anyone read. Every other policy is
 * invalid, because storing it would promise a restriction or a right that does not exist. */
#ifndef GOSSAMER_EDGE_POLICY_H
#define GOSSAMER_EDGE_POLICY_H

#include "bytes.h"

#define POLICY_SIZE_MAX 20480u /* bytes, as in Amazon S3 */

enum policy_action { POLICY_GET, POLICY_GET_VERSION, POLICY_LIST, POLICY_LOCATION, POLICY_ACTIONS };

/* edge_policy_check returns NULL if `policy` is valid for the bucket, and otherwise the reason. */
const char *edge_policy_check(struct slice policy, struct slice bucket);
/* edge_policy_allows returns whether a policy, which may be empty, lets anyone take an action.
 * `name` is the key of an object, or the prefix of a listing. */
bool edge_policy_allows(struct slice policy, struct slice bucket, enum policy_action action,
                        struct slice name);

#endif
