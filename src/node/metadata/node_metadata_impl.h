/* node_metadata_impl.h: what only the files of metadata share. */
#ifndef GOSSAMER_NODE_METADATA_IMPL_H
#define GOSSAMER_NODE_METADATA_IMPL_H

#include "node_metadata.h"

#define SPACE_DEFAULT "_default"

/* node_factor.c */
struct node_factor_plan {
    struct space_settings settings; /* to be stored: `replicas` names the class */
    struct place_resize resize;     /* to be started; all zero: nothing */
};
/* Plans an OP_SPACE_PUT. MISMATCH: it would affect other namespaces. UNSUPPORTED: no class is
 * left for the namespace. Otherwise the result is that of node_resize_check. */
enum status node_factor_plan(struct node *node, const struct op *op, bool is_empty,
                             struct node_factor_plan *plan);
/* Names the other namespaces whose replicas change with those of `ns`. If they include all that do
 * not set `replicas`, the first name is _default, and only those that this peer knows of follow. */
void node_factor_others(struct node *node, const struct op *op, struct result *result);

/* node_expel.c */
void node_expel_learned(struct node *node, uint64_t id8);

/* node_tokens.c, node_tokens_sync.c */
#define TOKENS_PREFIX "token/"
#define TOKENS_ASKED_MAX 8u
/* What a starting peer needs to fetch the tokens. */
struct node_tokens {
    uint64_t asked[TOKENS_ASKED_MAX]; /* the peers whose reply is missing */
    uint32_t open, next;              /* their number; the index of the member to ask next */
    bool has_booted;
};
/* Moves a token to a later state, and stores it. STALE: it has reached that state. OK: `task`, if
 * it is not 0, learns of the commit. OVERLOAD: it is stored later. */
enum status node_tokens_advance(struct node *node, const struct token *token,
                                enum token_state state, uint64_t task);
/* Asks this cell, and the subtrees from the bucket `from` on, to confirm all revocations. */
void node_tokens_confirm(struct node *node, struct node_task *task, uint8_t from);
void node_tokens_poll(struct node *node, uint64_t peer, const struct frame *frame,
                      struct slice body);
void node_tokens_booted(struct node *node);
void node_tokens_timer(struct node *node);
void node_tokens_peer_lost(struct node *node, uint64_t id8, link_id unsent);

/* node_settings.c */
enum status node_space_check(struct node *node, const struct op *op);
bool node_space_sets_history(const struct op *op);
bool node_space_changes_policy(const struct node *node, const struct op *op);
void node_space_end_snapshots(struct node *node, struct slice ns);
enum status node_space_publish(struct node *node, const struct op *op,
                               const struct space_settings *settings);
bool node_space_moves_keys(const struct node *node, const struct op *op);
enum status node_space_store(struct node *node, const struct op *request, bool is_empty);
bool node_space_needs_listing(struct node *node, const struct op *op);

/* node_settings_show.c */
struct space_settings node_space_own(const struct space_record *record);
bool node_space_is_there(const struct space_record *record);
void node_space_describe(struct node *node, struct slice name, struct result_space *shown);

#endif
