/* consul_reply_test.c: which instances are in an answer, and in which order. */
#include "consul_client.h"

static struct consul consul;

FIXTURE(setup)
{
    consul_open(&consul);
    consul_add(&consul, HOME, 0, WEB1);
    consul_add(&consul, OTHER, 0, WEB2);
    return 0;
}

FIXTURE(teardown)
{
    consul_close(&consul);
    return 0;
}

/* The nearest first: what is registered at the peer that is asked, or at the one that is named. */
TEST(test_near)
{
    json_t *json = consul_get(&consul, "/v1/catalog/service/web?near=peer-2");

    assert_text(json, "0.Node", "peer-2");
    json_decref(json);
    json = consul_get(&consul, "/v1/catalog/service/web?near=_agent");
    assert_text(json, "0.Node", "peer-1");
    json_decref(json);
}

TEST_FILE(setup, teardown);
