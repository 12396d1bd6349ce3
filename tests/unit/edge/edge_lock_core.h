/* edge_lock_core.h: a core that knows one lock answers its clients. */
#ifndef GOSSAMER_TESTS_EDGE_LOCK_CORE_H
#define GOSSAMER_TESTS_EDGE_LOCK_CORE_H

#include "edge_client.h"
#include "table_core.h"

/* Ends a lease that nobody renews. */
static inline void core_expire(struct table_core *core, uint64_t token)
{
    struct table_op act = {.kind = TABLE_REVOKE, .lease = token};
    struct table_builder ask;
    uint8_t room[128];

    table_build_begin(&ask, room, sizeof room);
    table_build_then(&ask);
    table_build_op(&ask, &act);
    table_build_else(&ask);
    (void)table_core_change(core, table_build_end(&ask));
}

/* Answers the client's op at a time; returns whether it asks on. */
static inline bool core_answer(struct table_core *core, struct client *client, instant now)
{
    struct result_value value = {.type = TYPE_TABLE, .body = slice_of(core->value, core->size)};
    struct result result = {.kind = client->op.kind, .value_count = 1, .values = &value};

    if (client->op.kind == OP_UPDATE && client->op.kv.update == UPDATE_TABLE) {
        assert_true(client->op.kv.returns_value);
        value.type = TYPE_VALUE;
        value.body = table_core_change(core, client->op.kv.body);
    } else if (client->op.kind != OP_GET) {
        result.value_count = 0;
    } else if (core->size == 0) {
        result.status = STATUS_MISSING;
        result.value_count = 0;
    } else if ((client->op.condition & CONDITION_NONE_MATCH) &&
               client->op.etags[0] == core->latest) {
        result.status = STATUS_NOT_MODIFIED;
    }
    result.etag = core->latest;
    edge_conn_reply(client->conn, client->slot, now, &result);
    return edge_conn_next(client->conn, &client->op, &client->slot);
}

/* Goes on until the client waits or has its answer, which is returned; it waits: "". */
static inline const char *core_run(struct table_core *core, struct client *client, instant now)
{
    while (core_answer(core, client, now) && client->op.wait_ms == 0) {
    }
    return client_take(client);
}

/* Sends a request with a body and goes on likewise. */
static inline const char *core_ask(struct table_core *core, struct client *client, const char *line,
                                   const char *body)
{
    char text[2048];

    snprintf(text, sizeof text, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n%s",
             line, strlen(body), body);
    return client_send(client, text) ? core_run(core, client, 0) : client_take(client);
}

#endif
