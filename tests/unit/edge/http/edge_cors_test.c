/* edge_cors_test.c: pages of other origins; tests/http/cases/59-cors.txt has the whole exchange. */
#include "edge_client.h"
#include "api/edge_api_impl.h"
#include "hash.h"

static bool may(const char *listed, const char *token, const char *origin)
{
    struct edge edge = {.config = {.origins = &listed, .origin_count = 1, .admin_token = token}};
    struct edge_head head = {.method = EDGE_GET};
    uint8_t room[200];
    struct http_slot slot = {
        .base.text = {.data = room, .capacity = sizeof room, .max = sizeof room}};
    struct edge_call call = {.edge = &edge, .head = &head, .slot = &slot};

    head.fields[EDGE_FIELD_ORIGIN] = slice_text(origin);
    edge_cors_read(&call);
    return slot.origin.size > 0;
}

/* Two members: one on this machine, one elsewhere. */
static bool member_at(void *context, uint32_t index, struct address *http)
{
    const char *const at[] = {"127.0.0.1:17001", "10.0.0.2:7480"};

    (void)context;
    return index < 2 && address_parse(slice_text(at[index]), http);
}

static bool page_may(const char *token, const char *origin, bool has_ui)
{
    struct edge edge = {.config = {.admin_token = token, .member = member_at, .has_ui = has_ui}};
    struct edge_head head = {.method = EDGE_GET};
    uint8_t room[200];
    struct http_slot slot = {
        .base.text = {.data = room, .capacity = sizeof room, .max = sizeof room}};
    struct edge_call call = {.edge = &edge, .head = &head, .slot = &slot};

    head.fields[EDGE_FIELD_ORIGIN] = slice_text(origin);
    edge_cors_read(&call);
    return slot.origin.size > 0;
}

/* The page at /ui/ of a peer that died goes on with another one of the same cluster. */
TEST(test_the_page_of_a_member_may)
{
    assert_true(page_may("", "http://127.0.0.1:17001", true));
    assert_true(page_may("", "http://localhost:17001", true));
    assert_false(page_may("", "http://127.0.0.1:17001", false));
    assert_false(page_may("", "http://127.0.0.1:17002", true));
    assert_false(page_may("", "http://127.0.0.1", true));
    assert_false(page_may("", "http://localhost.evil.example:17001", true));
    assert_false(page_may("", "ftp://127.0.0.1:17001", true));
    assert_false(page_may("", "null", true));
}

/* Whoever took the address of a member gets no rights by it: neither those of this machine, nor a
 * token. */
TEST(test_a_page_from_another_machine_needs_a_token)
{
    assert_false(page_may("", "http://10.0.0.2:7480", true));
    assert_true(page_may("secret", "http://10.0.0.2:7480", true));
    assert_true(page_may("secret", "https://10.0.0.2:7480", true));
    assert_false(page_may("secret", "https://10.0.0.2", true));
    assert_false(page_may("secret", "http://10.0.0.3:7480", true));
}

TEST(test_who_may)
{
    assert_true(may("https://a.example", "", "https://a.example"));
    assert_true(may("https://A.example/", "", "https://a.example"));
    assert_false(may("https://a.example", "", "http://a.example"));
    assert_false(may("https://a.example", "", "https://a.example:8443"));
    assert_false(may("https://a.example", "", "https://b.a.example"));
    assert_false(may("https://a.example", "", "null"));
    assert_false(may("", "", ""));
    assert_false(may("/", "", ""));
    assert_false(may("*", "", "https://a.example"));
    assert_true(may("*", "secret", "https://a.example"));
}
