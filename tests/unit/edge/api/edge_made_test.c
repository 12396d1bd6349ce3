/* edge_made_test.c: keys that are made. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

TEST(test_made_keys_rise)
{
    struct client client;
    char last[EDGE_MADE_KEY_SIZE] = "", key[EDGE_MADE_KEY_SIZE];

    client_open(&client, NULL);
    for (unsigned i = 0; i < 5000; i++) {
        if (i % 100 == 0)
            edge_set_wall(client.edge, CLIENT_WALL_MS + i);
        edge_made_key(client.edge, key);
        assert_true(memcmp(last, key, sizeof key) < 0);
        memcpy(last, key, sizeof key);
    }
    edge_set_wall(client.edge, 1); /* the clock was set back */
    edge_made_key(client.edge, key);
    assert_true(memcmp(last, key, sizeof key) < 0);
    client_close(&client);
}
