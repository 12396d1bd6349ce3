/* group_net.h: updates and reads of sets and maps. */
#ifndef TEST_NODE_GROUP_NET_H
#define TEST_NODE_GROUP_NET_H

#include "net.h"

#define PATH(text) text, sizeof(text) - 1

/* A list of changes as the edge makes it. */
struct list_of {
    uint8_t bytes[16384];
    struct writer out;
};

NET_MAYBE void list_start(struct list_of *list)
{
    list->out = writer_over(list->bytes, sizeof(list->bytes));
}

NET_MAYBE void list_add(struct list_of *list, const void *path, size_t size, enum value_type type,
                        struct slice arg)
{
    write_u16(&list->out, (uint16_t)size);
    write_bytes(&list->out, path, size);
    write_u8(&list->out, (uint8_t)type);
    write_u32(&list->out, (uint32_t)arg.size);
    write_slice(&list->out, arg);
    assert_false(list->out.is_full);
}

NET_MAYBE const struct net_reply *update(struct net *net, unsigned index, const char *key,
                                         const struct list_of *list, struct slice context)
{
    struct op op = net_op(OP_UPDATE, key, NULL);

    op.kv.is_multi_row = true;
    op.kv.body = writer_done(&list->out);
    op.kv.context = context;
    return net_do(net, index, &op);
}

NET_MAYBE const struct net_reply *page(struct net *net, unsigned index, const char *key,
                                       uint32_t limit, struct slice after)
{
    struct op op = net_op(OP_COLLECTION, key, NULL);

    op.collection.limit = limit;
    op.collection.after = after;
    return net_do(net, index, &op);
}

#endif
