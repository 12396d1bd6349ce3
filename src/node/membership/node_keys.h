/* node_keys.h: the state of the keyring (node_keys.c). */
#ifndef GOSSAMER_NODE_KEYS_H
#define GOSSAMER_NODE_KEYS_H

#include "runtime/node_core.h"

#define NODE_KEYS_ASKERS 8 /* who asked while our ring was on its way to the disk */

struct node_keys {
    uint64_t saved_stamp, saved_by; /* the change that is on our disk */
    bool is_saving;
    uint32_t round; /* of questions to the members: an answer names it */
    struct {
        uint64_t peer, request;
        uint32_t round;
    } askers[NODE_KEYS_ASKERS];
    uint32_t asker_count;
    uint64_t seen;      /* a key id that another peer has used, and this one lacks */
    instant seen_until; /* when it is no longer reported */
    struct address from;
};

/* --- node_keys.c */

/* Takes a ring of keys over and has it written. */
void node_keys_adopt(struct node *node, const struct seal_keyring *ring);
/* Our ring as it travels. */
struct message node_keys_message(struct node *node);
/* Sends our ring to a peer whose own is of an older change. */
void node_keys_tell(struct node *node, uint64_t peer, uint64_t stamp, uint64_t by);
/* Tells whether the ring in use is on our disk. */
bool node_keys_are_saved(const struct node *node);
/* Somebody uses a key we do not have. */
void node_keys_foreign(struct node *node, uint16_t key_id, const struct address *from);

#endif
