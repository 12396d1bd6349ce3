/* node_large_test.c: values that take several frames are the same at every owner, wherever the cuts
 * fall. */
#include "net.h"
#include "room.h"

static char value[3 * FRAME_CHUNK_MAX];

static void expect_equal_rows(struct net *net, const char *key, size_t size)
{
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_row_key(net->peers[0].node, slice_text("n"), slice_text(key), room);
    struct store_pin pins[3];

    for (unsigned i = 0; i < 3; i++) {
        struct store store = store_memory_ports(net->peers[i].memory);

        assert_int_equal(store.get(store.context, STORE_OBJ, row_key, &pins[i]), STATUS_OK);
        assert_true(slice_equal(pins[i].value, pins[0].value));
        assert_true(pins[i].value.size > size);
        assert_memory_equal(pins[i].value.data + pins[i].value.size - size, value, size);
    }
    for (unsigned i = 0; i < 3; i++) {
        struct store store = store_memory_ports(net->peers[i].memory);

        store.release(store.context, &pins[i]);
    }
}

TEST(test_any_length_arrives)
{
    struct net *net = net_formed(3, 3);

    for (size_t i = 0; i < sizeof(value); i++)
        value[i] = (char)('a' + i % 23 + i / 1000 % 3);
    for (size_t frames = 1; frames <= 2; frames++) {
        for (size_t less = 0; less < 130; less++) { /* the rest of the message takes some bytes */
            size_t size = frames * FRAME_CHUNK_MAX + 10 - less;
            struct op op = net_op(OP_PUT, "k", NULL);

            op.kv.body = slice_of(value, size);
            assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
            net_run(net, 5);
            expect_equal_rows(net, "k", size);
        }
    }
    net_delete(net);
}
