/* edge_slot_test.c: the ring grows, keeps its order and its numbers. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

TEST(test_numbers_survive_growth)
{
    struct edge_ring ring = {.protocol = edge_listener(LISTENER_HTTP)->protocol};
    struct buffer output;
    uint32_t numbers[100];

    buffer_init(&output, 1000);
    for (unsigned i = 0; i < 100; i++) {
        struct http_slot *slot = (struct http_slot *)edge_ring_push(&ring, &numbers[i]);

        slot->limit = i;
    }
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(http_slot_at(&ring, numbers[i])->limit, i);
    for (unsigned i = 100; i > 0; i--) {
        struct buffer *target = &edge_ring_at(&ring, numbers[i - 1])->reply;
        uint8_t byte = (uint8_t)i;

        assert_true(buffer_append(target, &byte, 1));
        http_slot_at(&ring, numbers[i - 1])->base.state = SLOT_DONE;
        assert_true(edge_ring_flush(&ring, &output));
    }
    assert_int_equal(output.size, 100);
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(output.data[i], i + 1);
    assert_int_equal(edge_ring_count(&ring), 0);
    buffer_close(&output);
    edge_ring_close(&ring);
}

TEST(test_slot_comes_back_empty)
{
    struct edge_ring ring = {.protocol = edge_listener(LISTENER_HTTP)->protocol};
    struct buffer output;
    uint32_t number;

    buffer_init(&output, 100);
    for (unsigned i = 0; i < 20; i++) {
        struct http_slot *slot = (struct http_slot *)edge_ring_push(&ring, &number);

        assert_int_equal(slot->allow, 0);
        assert_int_equal(slot->base.text.size, 0);
        slot->allow = 1;
        assert_true(buffer_append(&slot->base.text, "abc", 3));
        slot->base.state = SLOT_DONE;
        assert_true(edge_ring_flush(&ring, &output));
    }
    buffer_close(&output);
    edge_ring_close(&ring);
}
