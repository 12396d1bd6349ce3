/* node_watch_index.c: finds watchers without scanning them all. Watchers of the same key or prefix
 * form a group. A changed key costs one lookup for the key, and one for each length that a watched
 * prefix has. */
#include <stdlib.h>

#include "node_watch_impl.h"

#define NAME_SIZE 13u
#define GROUP_NAME_MAX (2 + NS_SIZE_MAX + KEY_SIZE_MAX)
/* Other peers compare each commit with every prefix that they were sent. A namespace with more
 * groups than this is therefore requested as a whole. */
#define LISTED_MAX 256u

enum name_kind { NAME_ID, NAME_TICKET, NAME_ORIGIN };

void node_watch_index_init(struct node *node)
{
    struct node_watches *watches = node->state.watches;
    uint8_t seed[HASH_SEED_SIZE] = "watchers";

    bytes_store_u64(seed + 8, node->epoch);
    map_init(&watches->names, 2 * WATCHES_MAX, seed);
    map_init(&watches->groups, WATCHES_MAX, seed);
    map_init(&watches->spaces, NODE_WATCHERS_MAX, seed); /* all fit in one WATCH message */
}

/* --- by id and by client */

static struct slice index_name(enum name_kind kind, uint64_t first, uint32_t second,
                               uint8_t buffer[NAME_SIZE])
{
    struct writer out = writer_over(buffer, NAME_SIZE);

    write_u8(&out, (uint8_t)kind);
    write_u64(&out, first);
    write_u32(&out, second);
    return writer_done(&out);
}

static struct slice index_client(const struct node_watch *watch, uint8_t buffer[NAME_SIZE])
{
    return watch->origin ? index_name(NAME_ORIGIN, watch->origin, watch->origin_number, buffer)
                         : index_name(NAME_TICKET, watch->ticket, 0, buffer);
}

struct node_watch *node_watch_find(const struct node *node, uint64_t id)
{
    uint8_t buffer[NAME_SIZE];

    return map_get(&node->state.watches->names, index_name(NAME_ID, id, 0, buffer));
}

struct node_watch *node_watch_of_ticket(const struct node *node, ticket asker)
{
    uint8_t buffer[NAME_SIZE];

    return map_get(&node->state.watches->names, index_name(NAME_TICKET, asker, 0, buffer));
}

/* Returns the watcher that serves a peer of another cell, or NULL. */
struct node_watch *node_watch_of_origin(const struct node *node, uint64_t peer, uint32_t number)
{
    uint8_t buffer[NAME_SIZE];

    return map_get(&node->state.watches->names, index_name(NAME_ORIGIN, peer, number, buffer));
}

/* Indexes a watcher by its origin or its ticket. Without memory, it ends it and returns false. */
bool node_watch_index_client(struct node *node, struct node_watch *watch)
{
    uint8_t buffer[NAME_SIZE];

    if (map_put(&node->state.watches->names, index_client(watch, buffer), watch) == STATUS_OK)
        return true;
    node_watch_end(node, watch);
    return false;
}

/* --- by key */

static struct slice index_group_name(bool is_prefix, struct slice ns, struct slice key,
                                     uint8_t buffer[GROUP_NAME_MAX])
{
    struct writer out = writer_over(buffer, GROUP_NAME_MAX);

    write_u8(&out, is_prefix);
    write_sized8(&out, ns);
    write_slice(&out, key);
    return writer_done(&out);
}

/* Returns the group with this name, which is created if necessary. NULL: there is no space. */
static struct node_watch_group *index_group(struct map *map, struct slice name)
{
    struct node_watch_group *group = map_get(map, name);

    if (group || !(group = calloc(1, sizeof(*group))))
        return group;
    list_init(&group->watchers);
    if (map_put(map, name, group) == STATUS_OK)
        return group;
    free(group);
    return NULL;
}

/* Returns the part of a key or prefix that is indexed. */
static struct slice index_key(struct slice key)
{
    return slice_of(key.data, key.size < KEY_SIZE_MAX ? key.size : KEY_SIZE_MAX);
}

/* Indexes a watcher by its id and its keys. If that fails, it must still be removed. */
bool node_watch_index_add(struct node *node, struct node_watch *watch)
{
    struct node_watches *watches = node->state.watches;
    struct slice ns = watch->op.ns, key = index_key(op_key_prefix(&watch->op));
    bool is_prefix = watch->op.kind != OP_GET;
    uint8_t buffer[GROUP_NAME_MAX];
    struct node_watch_group *group;

    group = index_group(&watches->groups, index_group_name(is_prefix, ns, key, buffer));
    if (!group)
        return false;
    watch->group = group;
    list_push_back(&group->watchers, &watch->in_group);
    if (!group->space) {
        group->space = index_group(&watches->spaces, ns);
        if (!group->space)
            return false;
        group->space->count++;
        watches->prefixes[key.size] = (uint16_t)(watches->prefixes[key.size] + is_prefix);
    }
    return map_put(&watches->names, index_name(NAME_ID, watch->id, 0, buffer), watch) == STATUS_OK;
}

void node_watch_index_remove(struct node *node, struct node_watch *watch)
{
    struct node_watches *watches = node->state.watches;
    struct slice ns = watch->op.ns, key = index_key(op_key_prefix(&watch->op));
    struct node_watch_group *group = watch->group;
    bool is_prefix = watch->op.kind != OP_GET;
    uint8_t buffer[GROUP_NAME_MAX];

    (void)map_remove(&watches->names, index_name(NAME_ID, watch->id, 0, buffer));
    if (map_get(&watches->names, index_client(watch, buffer)) == watch)
        (void)map_remove(&watches->names, index_client(watch, buffer));
    list_remove(&watch->in_group);
    if (!group || !list_is_empty(&group->watchers))
        return;
    if (group->space)
        watches->prefixes[key.size] = (uint16_t)(watches->prefixes[key.size] - is_prefix);
    if (group->space && --group->space->count == 0)
        free(map_remove(&watches->spaces, ns));
    free(map_remove(&watches->groups, index_group_name(is_prefix, ns, key, buffer)));
}

static void index_visit(struct node *node, struct slice name, node_watch_visit *visit,
                        const void *context)
{
    struct node_watch_group *group = map_get(&node->state.watches->groups, name);

    if (group)
        list_each (struct node_watch, watch, &group->watchers, in_group)
            visit(node, watch, context);
}

/* Visits the watchers of a key and of its prefixes. The visitor must not end a watcher. */
void node_watch_each(struct node *node, struct slice ns, struct slice key, node_watch_visit *visit,
                     const void *context)
{
    uint8_t buffer[GROUP_NAME_MAX];
    struct slice name;

    if (!map_get(&node->state.watches->spaces, ns))
        return;
    key = index_key(key);
    index_visit(node, index_group_name(false, ns, key, buffer), visit, context);
    name = index_group_name(true, ns, key, buffer);
    for (size_t size = 0; size <= key.size; size++)
        if (node->state.watches->prefixes[size] > 0)
            index_visit(node, slice_of(name.data, name.size - key.size + size), visit, context);
}

/* --- for other peers */

static void index_write(struct writer *out, struct slice ns, struct slice prefix)
{
    write_sized8(out, ns);
    write_sized16(out, prefix);
}

/* Writes the namespaces that have more than `listed_max` groups, and the groups of the others. */
static void index_list(const struct node_watches *watches, uint32_t listed_max, struct writer *out)
{
    const struct map_entry *at = NULL;
    struct slice ns;
    void *value;

    while ((at = map_next(&watches->spaces, at, &ns, &value)))
        if (((struct node_watch_group *)value)->count > listed_max)
            index_write(out, ns, SLICE_NONE);
    while ((at = map_next(&watches->groups, at, NULL, &value))) {
        const struct node_watch_group *group = value;
        const struct op *op = &list_entry(group->watchers.next, struct node_watch, in_group)->op;

        if (group->space->count <= listed_max)
            index_write(out, op->ns, op_key_prefix(op));
    }
}

/* Returns the field `wanted` of a WATCH message, which covers the keys of all watchers. */
struct slice node_watch_wanted(struct node *node)
{
    struct writer out = effects_writer(node->fx, WATCH_WANTED_MAX);

    index_list(node->state.watches, LISTED_MAX, &out);
    if (out.is_full) {
        out = writer_over(out.data, WATCH_WANTED_MAX);
        index_list(node->state.watches, 0, &out);
    }
    ensure(!out.is_full);
    return writer_done(&out);
}
