/* node_channel_impl.h: what the files of channel offer each other. */
#ifndef GOSSAMER_NODE_CHANNEL_IMPL_H
#define GOSSAMER_NODE_CHANNEL_IMPL_H

#include "node_channel.h"

/* node_listen_tell tells the clients of this peer that listen, and returns how many times. */
uint32_t node_listen_tell(struct node *node, enum listen_kind kind, struct slice channel,
                          struct slice body);
/* node_listen_reach returns what node_listen_tell would, and sends nothing. */
uint32_t node_listen_reach(struct node *node, enum listen_kind kind, struct slice channel);
/* node_listen_fail disconnects the clients whose channel or pattern may cover a name that begins
 * with `prefix`, because they have missed messages. */
void node_listen_fail(struct node *node, struct slice prefix);
/* node_notes_want publishes the keyspace events of `databases`, which are numbers separated by
 * spaces. `first` is the namespace of database 0. False: too many namespaces or watches. */
bool node_notes_want(struct node *node, struct slice first, struct slice databases);
/* node_notes_keys has them told to LISTEN_KEYS; false: there is no room. */
bool node_notes_keys(struct node *node, struct slice ns);
/* node_notes_rest ends what nobody listens to. */
void node_notes_rest(struct node *node);

#endif
