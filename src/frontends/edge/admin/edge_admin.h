/* edge_admin.h: the handlers of the HTTP API for what an operator sets up: namespaces, credentials,
 * the applications that are made of both, and the plan for backups. Their routes are in
 * api/edge_route.c. */
#ifndef GOSSAMER_EDGE_ADMIN_H
#define GOSSAMER_EDGE_ADMIN_H

#include "http/edge_http.h"

/* --- edge_space.c */
/* edge_space_policy reads the name of a balancing policy; 0: there is none of this name. */
uint8_t edge_space_policy(struct slice name);
/* edge_space_field reads one setting of a namespace into call->op. False: call->fault. */
bool edge_space_field(struct edge_call *call, const char *name, const json_t *value);
json_t *edge_space_json(const struct edge *edge, const struct result_space *space, bool is_sized);
bool edge_space_refuse(struct edge_answer *answer, const struct result *result);
edge_build edge_space_list, edge_space_name, edge_space_put;
edge_finish edge_space_body;
edge_render edge_space_reply, edge_space_list_reply;

/* --- edge_tokens.c */
/* edge_token_json describes a token without its secret. */
json_t *edge_token_json(const struct token *token);
/* edge_tokens_check_first refuses the token of call->op if it would be the first and lacks the
 * scope admin, because no client could create or revoke tokens afterwards. False: call->fault. */
bool edge_tokens_check_first(struct edge_call *call);
edge_build edge_tokens_list, edge_tokens_off, edge_tokens_revoke;
edge_finish edge_tokens_body;
edge_render edge_tokens_reply;

/* --- edge_s3.c */
edge_build edge_s3_key, edge_s3_keys, edge_s3_lock, edge_s3_policy;
edge_finish edge_s3_key_body, edge_s3_policy_body;
edge_render edge_s3_key_reply, edge_s3_keys_reply, edge_s3_lock_reply, edge_s3_policy_reply;

/* --- edge_apps.c, edge_apps_show.c */
/* edge_app_environment returns the variables with which an application reaches this peer's
 * listeners at `host`, with a new token whose text is `secret`. */
json_t *edge_app_environment(const struct edge *edge, const char *host, const struct token *token,
                             struct slice secret);
edge_build edge_apps_list, edge_app_add, edge_app_rotate, edge_app_remove;
edge_finish edge_app_add_body;
edge_render edge_apps_reply, edge_app_changed;

/* --- edge_backup_plan.c */
edge_build edge_backups_get, edge_backups_put;
edge_finish edge_backups_body;
edge_render edge_backups_reply;

#endif
