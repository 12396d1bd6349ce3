/* txn_client.h: a client of tables, and a table that answers it in place of a cluster. */
#ifndef TEST_EDGE_TXN_CLIENT_H
#define TEST_EDGE_TXN_CLIENT_H

#include "edge_client.h"
#include "table_core.h"

struct txn {
    struct client client;
    struct table_core core;
};

static inline void txn_open(struct txn *txn)
{
    memset(&txn->core, 0, sizeof txn->core);
    txn->core.revision = 100;
    client_open(&txn->client, NULL);
}

/* Does the op as the core would. */
static inline void txn_answer(struct txn *txn)
{
    struct result_value value = {.type = TYPE_VALUE};
    struct result result = {
        .kind = OP_UPDATE, .status = STATUS_OK, .value_count = 1, .values = &value};

    assert_int_equal(txn->client.op.kv.update, UPDATE_TABLE);
    value.body = table_core_change(&txn->core, txn->client.op.kv.body);
    client_reply(&txn->client, &result);
}

/* Sends a transaction and returns the whole answer. */
static inline const char *txn_do(struct txn *txn, const char *body)
{
    char fields[64];

    (void)snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", strlen(body));
    if (client_ask(&txn->client, "POST /v1/txn/app/shop", fields) ||
        client_send(&txn->client, body))
        txn_answer(txn);
    return client_take(&txn->client);
}

#endif
