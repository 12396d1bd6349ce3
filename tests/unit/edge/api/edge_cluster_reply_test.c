/* edge_cluster_reply_test.c: peers and ring as JSON with the names of the API. */
#include "edge_client.h"

static struct client client;

static json_t *ask(const char *line, const struct result *result)
{
    assert_true(client_ask(&client, line, ""));
    client_reply(&client, result);
    return client_json(client_take(&client));
}

static void expect_text(const json_t *object, const char *name, const char *text)
{
    assert_non_null(json_string_value(json_object_get(object, name)));
    assert_string_equal(json_string_value(json_object_get(object, name)), text);
}

static struct result_member members[3];

static struct result make_members(void)
{
    static const char *const names[] = {"peer-1", "peer-2", "abcd"};

    for (unsigned i = 0; i < 3; i++) {
        members[i] = (struct result_member){.rank = (enum member_rank)i,
                                            .weight = 256,
                                            .place_state = PLACE_ACTIVE,
                                            .http_port = 17001,
                                            .is_self = i == 0};
        members[i].name = label_make(slice_text(names[i]));
        members[i].id.bytes[0] = 0xab;
        members[i].id.bytes[1] = (uint8_t)i;
        members[i].mesh = (struct address){.family = 4, .ip = {127, 0, 0, 1}, .port = 18001};
    }
    return (struct result){.kind = OP_MEMBERS, .view.member_count = 3, .view.members = members};
}

/* So many of the members of `result` are shown. */
static void expect_members(const char *request, const struct result *result, size_t count)
{
    json_t *json = ask(request, result);

    assert_int_equal(json_array_size(json_object_get(json, "members")), count);
    json_decref(json);
}

TEST(test_rtt)
{
    struct result_member peers[] = {{.is_self = true, .rtt_us = 1},
                                    {.rtt_us = 1500, .rtt_var_us = 250},
                                    {.rank = RANK_DEAD, .rtt_us = 9}};
    struct result result = {.kind = OP_MEMBERS, .view.members = peers, .view.member_count = 3};
    json_t *json, *to;

    client_open(&client, NULL);
    json = ask("GET /v1/rtt", &result);
    expect_text(json, "peer", "peer-1");
    to = json_object_get(json, "to");
    assert_int_equal(json_array_size(to), 1);
    assert_int_equal(json_real_value(json_object_get(json_array_get(to, 0), "rtt_ms")) * 100, 150);
    json_decref(json);
    assert_null(json_object_get(json = ask("GET /v1/members", &result), "cell"));
    json_decref(json);
    result.view.cells = &(struct result_cell){.id8 = 5ull << 61, .bits = 3, .alive = 12};
    result.view.cell_count = 1;
    json = ask("GET /v1/members", &result);
    expect_text(json_object_get(json, "cell"), "bits", "101");
    json_decref(json);
    expect_members("GET /v1/members?state=alive&zone=elsewhere", &result, 0);
    client_close(&client);
}

TEST(test_members)
{
    struct result result = make_members();
    json_t *json, *member;

    result.view.digest = 0xff;
    client_open(&client, NULL);
    json = ask("GET /v1/members", &result);
    assert_int_equal(json_array_size(json_object_get(json, "members")), 3);
    expect_text(json, "digest", "00000000000000ff");
    member = json_array_get(json_object_get(json, "members"), 1);
    expect_text(member, "name", "peer-2");
    expect_text(member, "state", "suspect");
    expect_text(member, "mesh", "127.0.0.1:18001");
    expect_text(member, "http", "127.0.0.1:17001");
    assert_int_equal(json_integer_value(json_object_get(member, "weight")), 1);
    json_decref(json);
    json = ask("GET /v1/members?state=dead", &result);
    assert_int_equal(json_array_size(json_object_get(json, "members")), 1);
    assert_int_equal(json_integer_value(json_object_get(json_object_get(json, "counts"), "alive")),
                     1);
    json_decref(json);
    client_close(&client);
}

TEST(test_members_with_tags)
{
    struct result result = make_members();
    json_t *json, *member;

    members[1].tags = slice_text("\7role=db\6rack=3");
    members[2].tags = slice_text("\6rack=3");
    client_open(&client, NULL);
    expect_members("GET /v1/members?tag.rack=3", &result, 2);
    json = ask("GET /v1/members?tag.rack=3&tag.role=db", &result);
    assert_int_equal(json_array_size(json_object_get(json, "members")), 1);
    member = json_array_get(json_object_get(json, "members"), 0);
    expect_text(member, "name", "peer-2");
    expect_text(json_object_get(member, "tags"), "role", "db");
    expect_text(json_object_get(member, "tags"), "rack", "3");
    json_decref(json);
    expect_members("GET /v1/members?tag.rack=", &result, 0);
    client_close(&client);
}

TEST(test_one_member)
{
    struct result result = make_members();
    json_t *json;

    client_open(&client, NULL);
    json = ask("GET /v1/members/peer-2", &result);
    expect_text(json, "name", "peer-2");
    json_decref(json);
    json = ask("GET /v1/members/ab01", &result);
    expect_text(json, "name", "peer-2");
    json_decref(json);
    json = ask("GET /v1/members/ab0", &result);
    assert_int_equal(json_integer_value(json_object_get(json, "status")), 404);
    json_decref(json);
    members[1].id.bytes[1] = 0;
    members[1].rank = RANK_DEAD;
    json = ask("GET /v1/members/ab00", &result);
    assert_int_equal(json_integer_value(json_object_get(json, "status")), 400);
    expect_text(json, "hint", "one of: peer-1~ab000000, peer-2~ab000000 (dead)");
    json_decref(json);
    client_close(&client);
}

TEST(test_self)
{
    struct result_self self = {
        .name = label_make(slice_text("peer-1")), .weight = 128, .is_ready = true, .keys = 7};
    struct result result = {.kind = OP_SELF, .view.self = &self};
    json_t *json;

    client_open(&client, NULL);
    json = ask("GET /v1/self", &result);
    expect_text(json, "name", "peer-1");
    expect_text(json, "version", "1.2.3");
    expect_text(json, "state", "ready");
    assert_int_equal(json_string_length(json_object_get(json, "id")), 64);
    assert_int_equal(json_integer_value(json_object_get(json_object_get(json, "store"), "keys")),
                     7);
    json_decref(json);
    client_close(&client);
}

TEST(test_ring)
{
    struct result_owner owners[2] = {{.etag = 42, .is_base = true}, {.etag = 43, .is_base = true}};
    struct result result = {.kind = OP_LOOKUP,
                            .lookup.owner_count = 2,
                            .lookup.owners = owners,
                            .lookup.partition = 9,
                            .lookup.layout = 0xabc};
    json_t *json, *list;

    owners[0].name = label_make(slice_text("peer-4"));
    client_open(&client, NULL);
    json = ask("GET /v1/ring/lookup?ns=a&key=b&verify=true", &result);
    assert_int_equal(json_integer_value(json_object_get(json, "partition")), 9);
    expect_text(json, "ring_version", "0000000000000abc");
    assert_true(json_is_false(json_object_get(json, "agree")));
    list = json_object_get(json, "owners");
    expect_text(json_array_get(list, 0), "peer", "peer-4");
    expect_text(json_array_get(list, 0), "etag", "AAAAAAAAACo");
    json_decref(json);
    owners[1].etag = 42;
    json = ask("GET /v1/ring/lookup?ns=a&key=b&verify=true", &result);
    assert_true(json_is_true(json_object_get(json, "agree")));
    json_decref(json);
    client_close(&client);
}

TEST(test_overlay_and_refusal)
{
    struct result_hop hop = {.rtt_us = 250, .contacts = 8, .prefix = 5, .is_answered = true};
    struct result result = {.kind = OP_OVERLAY, .overlay.hop_count = 1, .overlay.hops = &hop};
    json_t *json;

    client_open(&client, NULL);
    json = ask("GET /v1/overlay/lookup?ns=a&key=b", &result);
    assert_int_equal(json_array_size(json_object_get(json, "steps")), 1);
    json_decref(json);
    result.status = STATUS_NOT_READY;
    json = ask("GET /v1/overlay/lookup?ns=a&key=b", &result);
    assert_int_equal(json_integer_value(json_object_get(json, "status")), 503);
    json_decref(json);
    client_close(&client);
}

/* Whoever is told no hears why, and what to do instead. */
TEST(test_refusals_name_their_cause)
{
#define SUBJECT "70451163390b682c70451163390b682c70451163390b682c70451163390b682c"
    static const struct {
        const char *line;
        enum op_kind kind;
        enum status status;
        int code;
        const char *says;
    } cases[] = {
        {"DELETE /v1/members/" SUBJECT "?confirm=" SUBJECT, OP_FORGET, STATUS_CONFLICT, 409,
         "only suspected"},
        {"DELETE /v1/members/" SUBJECT "?confirm=" SUBJECT, OP_FORGET, STATUS_UNREACHABLE, 409,
         "cannot reach a majority"},
        {"DELETE /v1/self/block", OP_BLOCK, STATUS_MISSING, 404, "no member"},
        {"POST /v1/cluster/leave", OP_LEAVE, STATUS_CONFLICT, 409, "no other peer would"},
        {"POST /v1/self/rejoin", OP_REJOIN, STATUS_CONFLICT, 409, "no other peer"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct result refused = {.kind = cases[i].kind, .status = cases[i].status};
        json_t *body;

        client_open(&client, NULL);
        body = ask(cases[i].line, &refused);
        assert_int_equal(json_integer_value(json_object_get(body, "status")), cases[i].code);
        assert_non_null(strstr(json_string_value(json_object_get(body, "detail")), cases[i].says));
        assert_non_null(json_object_get(body, "hint"));
        json_decref(body);
        client_close(&client);
    }
}
