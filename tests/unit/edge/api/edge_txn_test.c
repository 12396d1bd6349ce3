/* edge_txn_test.c: what a transaction may say, and what it is then. */
#include "txn_client.h"

static struct txn txn;

FIXTURE(setup)
{
    txn_open(&txn);
    return 0;
}

FIXTURE(teardown)
{
    client_close(&txn.client);
    return 0;
}

#define OK(body) assert_has(txn_do(&txn, body), "\"succeeded\":true")
#define ELSE(body) assert_has(txn_do(&txn, body), "\"succeeded\":false")

TEST_ANEW(test_every_condition)
{
    OK("{\"then\":[{\"put\":\"a\",\"data\":\"x\"}]}"); /* at 101 */
    OK("{\"if\":[{\"name\":\"a\",\"exists\":true},{\"name\":\"b\",\"exists\":false}]}");
    ELSE("{\"if\":[{\"name\":\"b\",\"exists\":true}]}");
    OK("{\"if\":[{\"name\":\"a\",\"data\":\"x\"}]}");
    OK("{\"if\":[{\"name\":\"a\",\"data_b64\":\"eA==\"}]}");
    ELSE("{\"if\":[{\"name\":\"a\",\"data\":\"x\",\"is\":\"!=\"}]}");
    OK("{\"if\":[{\"name\":\"a\",\"created\":\"101\"},{\"name\":\"a\",\"changed\":101}]}");
    OK("{\"if\":[{\"name\":\"a\",\"version\":0,\"is\":\">\"}]}");
    ELSE("{\"if\":[{\"name\":\"\",\"prefix\":true,\"changed\":\"101\",\"is\":\"<\"}]}");
}

TEST_ANEW(test_every_act)
{
    const char *reply;

    OK("{\"then\":[{\"grant\":\"5s\"},{\"put\":\"a/1\",\"data\":\"x\",\"lease\":\"new\"},"
       "{\"put\":\"a/2\",\"data\":\"\"},{\"put\":\"b\",\"data_b64\":\"/w==\"}]}");
    reply = txn_do(&txn, "{\"then\":[{\"get\":\"\",\"prefix\":true}]}");
    assert_has(reply, "\"name\":\"a/1\",\"data\":\"x\"");
    assert_has(reply, "\"lease\":\"101\"");
    assert_has(reply, "\"data_b64\":\"/w==\"");
    OK("{\"then\":[{\"renew\":\"101\"}]}");
    reply = txn_do(&txn, "{\"then\":[{\"revoke\":101},{\"get\":\"a/1\"}]}");
    assert_has(reply, "\"entries\":[]");
    assert_has(txn_do(&txn, "{\"then\":[{\"delete\":\"a/\",\"prefix\":true}]}"), "\"deleted\":1");
}

/* A mistake is named, and nothing is done. */
TEST_ANEW(test_mistakes)
{
    static const char *const BAD[] = {
        "[]",
        "{\"when\":[]}",
        "{\"then\":{}}",
        "{\"then\":[1]}",
        "{\"then\":[{}]}",
        "{\"then\":[{\"put\":\"a\"}]}",
        "{\"then\":[{\"put\":\"\",\"data\":\"x\"}]}",
        "{\"then\":[{\"put\":\"a\",\"data\":1}]}",
        "{\"then\":[{\"put\":\"a\",\"data_b64\":\"?\"}]}",
        "{\"then\":[{\"put\":\"a\",\"value\":\"x\"}]}",
        "{\"then\":[{\"put\":\"a\",\"data\":\"x\",\"lease\":\"mine\"}]}",
        "{\"then\":[{\"get\":\"a\",\"data\":\"x\"}]}",
        "{\"then\":[{\"grant\":\"5\"}]}",
        "{\"then\":[{\"grant\":\"10ms\"}]}",
        "{\"then\":[{\"renew\":\"new\"}]}",
        "{\"if\":[{\"name\":\"a\"}]}",
        "{\"if\":[{\"name\":\"a\",\"version\":1,\"data\":\"x\"}]}",
        "{\"if\":[{\"name\":\"a\",\"version\":-1}]}",
        "{\"if\":[{\"name\":\"a\",\"version\":\"1x\"}]}",
        "{\"if\":[{\"name\":\"a\",\"version\":1,\"is\":\"~\"}]}",
    };

    for (unsigned i = 0; i < sizeof BAD / sizeof *BAD; i++)
        if (!strstr(txn_do(&txn, BAD[i]), " 400 "))
            fail_msg("taken: %s", BAD[i]);
    assert_int_equal(txn.core.revision, 100);
}
