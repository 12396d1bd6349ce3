/* node_keys.h: the door of keys: which keys seal what travels, who has them (node_keys.c), who is
 * let in (node_invite.c, node_tokens.c) and who never again (node_expel.c). */
#ifndef GOSSAMER_NODE_KEYS_H
#define GOSSAMER_NODE_KEYS_H

#include "core/node_core.h"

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
/* A ring came from a peer. */
void node_keys_received(struct node *node, uint64_t peer, const struct message_keyring *message);
/* Sends our ring to a peer whose own is of an older change. */
void node_keys_tell(struct node *node, uint64_t peer, uint64_t stamp, uint64_t by);
/* Whether a ring is on the disk. If not it is tried again each second; until then it is used and
 * not acknowledged. True: those who asked for it are to hear. */
bool node_keys_saved(struct node *node, const struct event *event);
/* Tells whether the ring in use is on our disk. */
bool node_keys_are_saved(const struct node *node);
/* Has a ring written that could not be. */
void node_keys_tick(struct node *node);
/* Somebody uses a key we do not have. */
void node_keys_foreign(struct node *node, uint16_t key_id, const struct address *from);
/* A connection ended in the middle of the handshake: if the other side showed a key that we lack,
 * that is why. */
void node_keys_refused(struct node *node, const struct node_link *link);

/* --- node_expel.c */

/* OK; MISSING: nobody knows the peer; CONFLICT: it is this one; NOT_READY; FULL. */
enum status node_expel(struct node *node, const struct node_id *id);
/* Whoever is expelled has no place. It may have taken one through a peer that had not heard. */
void node_expel_watch(struct node *node);

/* --- node_invite.c */

/* Makes an invite, as an operator asks. */
void node_invite_make(struct node *node, struct node_task *task);
/* Somebody has proved the secret of an invite. The link carries one answer and ends. */
enum status node_invite_shown(struct node *node, struct node_link *link, uint64_t id8);
/* Asking again mends a member that is busy, and nothing else. */
void node_invite_refused(struct node *node, uint64_t peer, enum status status);

/* --- node_tokens.c */

/* A change of tokens is durable, or not: answers who asked for it. */
void node_tokens_stored(struct node *node, struct node_task *task, enum status status);
/* Lists, makes or revokes tokens, as an operator asks. */
void node_tokens_begin(struct node *node, struct node_task *task);

#define NODE_SEED_ADDRESSES_MAX 64 /* resolved seeds */

struct node_join {
    char *seeds_text;    /* owned: comma separated */
    bool are_seeds_kept; /* none were given, so these are from an earlier start */
    struct address seeds[NODE_SEED_ADDRESSES_MAX];
    uint32_t seed_count, seeds_open;              /* addresses; those yet to answer this attempt */
    uint32_t seeds_silent, seeds_new, seeds_self; /* how the others have answered */
    bool is_resolving, is_new_smallest;
    unsigned round;      /* attempts without success */
    bool is_uncounted;   /* rows were found while no founding was known */
    bool is_gossiping;   /* swim has started */
    instant split_until; /* until then, the status warns of a second cluster with the same key */
};

#endif
