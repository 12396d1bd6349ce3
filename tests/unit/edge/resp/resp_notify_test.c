/* resp_notify_test.c: which changes of keys clients hear. */
#include "resp/resp.h"
#include "resp_client.h"

TEST(test_letters)
{
    static const char *const rows[][2] = {{"KEA", "AKE"},       {"Ex", "xE"}, {"K$g", "g$K"},
                                          {"KE", "KE"},         {"A", "A"},   {"", ""},
                                          {"Elztxem", "lzxetE"}};
    char text[NOTIFY_TEXT];
    unsigned notify;

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_true(resp_notify_read(slice_text(rows[i][0]), &notify));
        assert_string_equal(resp_notify_text(notify, text), rows[i][1]);
    }
    assert_false(resp_notify_read(slice_text("KEq"), &notify));
}

#define EVERY "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15"

TEST(test_names_tell_which_keys)
{
    static const struct {
        const char *words, *ns, *database;
    } rows[] = {{"SUBSCRIBE __keyevent@0__:expired", "default", "0"},
                {"PSUBSCRIBE __keyspace@7__:user*", "default", "7"},
                {"SUBSCRIBE __keyevent@2__:del a __keyspace@11__:k", "default", "2 11"},
                {"PSUBSCRIBE a __key*__:*", "default", EVERY},
                {"PSUBSCRIBE __keyevent@1*", "default", EVERY},
                {"PSUBSCRIBE *", "default", EVERY},
                {"PSUBSCRIBE __keep*", "", ""},
                {"SUBSCRIBE __key*", "", ""}};

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct client client;

        redis_open(&client);
        assert_true(redis_ask(&client, rows[i].words));
        assert_slice(client.op.ns, rows[i].ns);
        assert_slice(client.op.subscribe.databases, rows[i].database);
        client_close(&client);
    }
}
