/* consul_txn_reply.c: the responses to /v1/txn, and to a PUT with `acquire` or `release`. */
#include "consul_txn.h"

#define WHAT_SIZE (KEY_SIZE_MAX + 128)

/* Describes why an operation has failed. Clients look for "invalid session" at the start, and for
 * "index is stale", "lock is already held" and "doesn't exist". */
static struct slice reply_what(const struct consul_verb *verb, char text[WHAT_SIZE])
{
    static const char *const reasons[] = {
        [VERB_STALE] = ": index is stale",
        [VERB_MISSING] = " doesn't exist",
        [VERB_EXISTS] = " exists",
        [VERB_HELD] = ": lock is already held",
        [VERB_DELAYED] = " cannot be locked due to lock delay",
        [VERB_NOT_HOLDER] = ": lock isn't held, or is held by another session",
    };

    if (verb->error == VERB_NO_SESSION && verb->session_text[0] == 0)
        return slice_text("missing session");
    if (verb->error == VERB_NO_SESSION)
        (void)snprintf(text, WHAT_SIZE, "invalid session \"%s\"", verb->session_text);
    else
        (void)snprintf(text, WHAT_SIZE, "key \"%.*s\"%s", (int)verb->key->size,
                       (const char *)verb->key->data, reasons[verb->error]);
    return slice_text(text);
}

static void reply_errors(struct edge_out *out, const struct consul_txn *txn)
{
    char what[WHAT_SIZE], separator = '[';

    EDGE_PUT(out, "{\"Results\":null,\"Errors\":");
    for (uint32_t i = 0; i < txn->verb_count; i++) {
        if (txn->verbs[i].error == VERB_OK)
            continue;
        edge_put_char(out, separator);
        separator = ',';
        EDGE_PUT(out, "{\"OpIndex\":");
        edge_put_number(out, i);
        EDGE_PUT(out, ",\"What\":");
        edge_put_json(out, reply_what(&txn->verbs[i], what));
        EDGE_PUT(out, "}");
    }
    EDGE_PUT(out, "]}\n");
}

static void reply_results(struct edge_out *out, const struct consul_txn *txn)
{
    struct consul_txn_row row;

    EDGE_PUT(out, "{\"Results\":[");
    for (size_t at = 0; at < txn->rows.size && !out->is_full; at += sizeof row) {
        memcpy(&row, txn->rows.data + at, sizeof row);
        if (row.state.is_written && row.state.exists) {
            row.state.entry.created = row.key->now.entry.created;
            row.state.entry.modified = row.key->now.entry.modified;
        }
        edge_put_text(out, at > 0 ? ",{\"KV\":" : "{\"KV\":");
        consul_entry_put(out, blob_slice(row.key->name), &row.state.entry, row.state.value);
        EDGE_PUT(out, "}");
    }
    EDGE_PUT(out, "],\"Errors\":null}\n");
}

static void reply_document(struct edge_answer *answer, const struct consul_txn *txn)
{
    struct buffer text;
    struct edge_out out;

    buffer_init(&text, EDGE_REPLY_MAX);
    edge_out_begin(&out, &text, 0);
    (txn->has_errors ? reply_errors : reply_results)(&out, txn);
    consul_reply_head(answer, txn->has_errors ? 409 : 200, 0);
    EDGE_PUT(&answer->out, "Content-Type: application/json\r\n");
    edge_answer_buffer(answer, &text, edge_out_end(&out, 0));
}

/* Answers with the error and returns true, unless the transaction was evaluated to its end. */
static bool reply_failure(struct edge_answer *answer, const struct result *result)
{
    return consul_keys_refuse(answer) ||
           (!consul_ask_of(answer->slot)->keys.txn->is_done && consul_has_failed(answer, result));
}

void consul_txn_reply(struct edge_answer *answer, const struct result *result)
{
    struct consul_keys *keys = &consul_ask_of(answer->slot)->keys;

    if (!reply_failure(answer, result))
        reply_document(answer, keys->txn);
    consul_txn_close(keys); /* an idle connection would keep it */
}

static void reply_lock(struct edge_answer *answer, const struct consul_verb *verb)
{
    char what[WHAT_SIZE];

    answer->is_expected = true; /* Consul gives this client error the status 500 */
    if (verb->error == VERB_NO_SESSION)
        edge_answer_text(answer, 500, "text/plain; charset=utf-8", reply_what(verb, what));
    else
        edge_answer_text(answer, 200, "application/json",
                         slice_text(verb->error == VERB_OK ? "true\n" : "false\n"));
}

void consul_txn_lock_reply(struct edge_answer *answer, const struct result *result)
{
    struct consul_keys *keys = &consul_ask_of(answer->slot)->keys;

    if (!reply_failure(answer, result))
        reply_lock(answer, keys->txn->verbs);
    consul_txn_close(keys);
}
