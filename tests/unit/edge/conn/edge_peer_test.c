/* edge_peer_test.c: where other peers listen, as their tags tell. */
#include "edge_client.h"
#include "http/edge_http.h"

/* A member at 10.0.0.`last` that says where it listens. */
static struct result_member member(uint8_t last, char *tags, const char *url)
{
    struct result_member made = {.mesh = {.family = 4, .port = 7440, .ip = {10, 0, 0, last}}};

    tags[0] = 3;
    memcpy(tags + 1, "a=b", 3);
    tags[4] = (char)snprintf(tags + 5, 59, "redis=%s", url);
    made.tags = slice_of(tags, (size_t)tags[4] + 5);
    return made;
}

TEST(test_where_a_member_listens)
{
    static const struct {
        const char *url, *reached; /* NULL: not by others */
        uint8_t from;
    } cases[] = {{"redis://0.0.0.0:7490", "10.0.0.2:7490", 1},
                 {"redis://10.9.9.9:7491", "10.9.9.9:7491", 1},
                 {"redis://[::]:7490", "10.0.0.2:7490", 1},
                 {"redis://127.0.0.1:7490", NULL, 1},
                 {"redis://[::1]:7490", NULL, 1},
                 {"redis://127.0.0.1:7490", "127.0.0.1:7490", 2},
                 {"", NULL, 1},
                 {"redis://", NULL, 1}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char tags[2][64], text[ADDRESS_TEXT_MAX];
        struct result_member self = member(cases[i].from, tags[0], "redis://0.0.0.0:1");
        struct result_member other = member(2, tags[1], cases[i].url);
        struct address at;
        struct slice scheme;

        assert_int_equal(edge_member_listens(&other, &self, "redis=", &scheme, &at),
                         cases[i].reached != NULL);
        if (cases[i].reached) {
            assert_string_equal(address_format(&at, text), cases[i].reached);
            assert_slice(scheme, "redis://");
        }
        assert_false(edge_member_listens(&other, &self, "etcd=", &scheme, &at));
    }
}
