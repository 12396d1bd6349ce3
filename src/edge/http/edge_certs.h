/* edge_certs.h: the handlers of the routes under /v1/certificates. */
#ifndef GOSSAMER_EDGE_CERTS_H
#define GOSSAMER_EDGE_CERTS_H

#include "edge_http.h"

enum edge_verdict edge_certs_list(struct edge_call *call);
void edge_certs_list_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_certs_add(struct edge_call *call);
enum edge_verdict edge_certs_add_body(struct edge_call *call, struct slice body);
/* edge_certs_add_audit appends the certificate's names to the target of the audit entry. */
void edge_certs_add_audit(struct edge_conn *conn, const struct http_slot *slot);
void edge_certs_add_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_certs_remove(struct edge_call *call);
void edge_certs_remove_reply(struct edge_answer *answer, const struct result *result);

#endif
