/* resp_flush.c: FLUSHDB, and FLUSHALL, which flushes one database after the other.
 *
 *   LIST --strong, up to 10,000 keys--> TXN deletes all atomically --> LIST, for new keys
 *     '--else--> ERASE, a job of the core --another job runs--> PAGES: list some, delete each
 *
 * With large values, or after a transaction was refused, TXN runs without a record (txn.h).
 * Keys that are written after the reply stay. */
#include <stdlib.h>

#include "keyname.h"
#include "resp.h"
#include "txn.h"

#define FLUSH_PAGE 1000u
#define FLUSH_TXNS_MAX 3u /* for one database: clients may keep creating keys */

enum flush_phase { FLUSH_LIST, FLUSH_TXN, FLUSH_ERASE, FLUSH_PAGES };

struct resp_flush {
    enum flush_phase phase;
    bool is_drop;  /* TXN: without a record */
    unsigned txns; /* that this database has had */
    unsigned next; /* FLUSHALL: number of the next database */
    char ns[NS_SIZE_MAX + 1];
};

/* Advances to the next database that the client's token covers. False: there is none. */
static bool flush_advance(struct resp_call *call, struct resp_flush *flush)
{
    struct slice selected = slice_of(call->resp->ns, call->resp->ns_size);
    struct resp_call probe = *call;
    struct op op = {.kind = OP_ERASE};

    probe.op = &op;
    while (strcmp(call->command->name, "flushall") == 0 && flush->next <= RESP_DATABASE_LAST) {
        unsigned number = flush->next;

        *flush = (struct resp_flush){.next = number + 1};
        if (number == 0)
            (void)snprintf(flush->ns, sizeof flush->ns, "%s", call->conn->edge->config.resp_ns);
        else
            (void)snprintf(flush->ns, sizeof flush->ns, "db%u", number);
        op.ns = slice_text(flush->ns);
        if (!slice_equal(op.ns, selected) && resp_reaches(&probe))
            return true;
    }
    return false;
}

/* --- PAGES: the names of a page wait in the slot's text, each as size u16 | bytes */

static struct slice flush_name(const struct resp_call *call, size_t at)
{
    const struct buffer *text = &call->slot->base.text;
    struct reader in = reader_over(slice_of(text->data, text->size));

    in.at = at;
    return read_slice(&in, read_u16(&in));
}

static void flush_page_ask(struct resp_call *call)
{
    const struct edge_resp_work *work = &call->slot->resp;

    call->op->kind = work->size < call->slot->base.text.size ? OP_DELETE : OP_LIST;
    call->op->awaits_job = call->op->kind != OP_LIST;
    if (call->op->kind == OP_DELETE) {
        call->op->key = flush_name(call, work->size);
        return;
    }
    call->op->list.limit = FLUSH_PAGE;
    if (call->slot->base.text.size > 0)
        call->op->list.after = flush_name(call, work->last);
}

static enum resp_verdict flush_page_hear(struct resp_call *call, const struct result *result)
{
    struct edge_resp_work *work = &call->slot->resp;
    struct buffer *text = &call->slot->base.text;

    if (work->size < text->size) { /* one is deleted */
        work->last = (uint32_t)work->size;
        work->size += 2 + flush_name(call, work->size).size;
    } else {
        text->max = VALUE_SIZE_MAX;
        text->size = work->size = 0;
        work->number = result->list.is_truncated && result->list.item_count > 0;
        for (uint32_t i = 0; i < result->list.item_count; i++) {
            struct slice key = result->list.items[i].key;
            uint8_t size[2] = {(uint8_t)(key.size >> 8), (uint8_t)key.size};

            if (!buffer_append(text, size, 2) || !buffer_append(text, key.data, key.size))
                return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
        }
    }
    return work->size < text->size || work->number ? RESP_OP : RESP_DONE;
}

/* --- one database */

/* Prepares the transaction that deletes the listed keys. False: there can be none. */
static bool flush_group(struct resp_call *call, struct resp_flush *flush,
                        const struct result *result)
{
    struct slice ns = slice_text(flush->ns);
    uint64_t bytes = 0;
    bool is_good;

    for (uint32_t i = 0; i < result->list.item_count; i++)
        bytes += result->list.items[i].value.size;
    flush->is_drop = bytes > RESP_DELETE_TXN_BYTES;
    is_good = !result->list.is_truncated && edge_is_strong(call->conn->edge, ns) &&
              resp_group_open(call, ns, result->list.item_count);
    for (uint32_t i = 0; is_good && i < result->list.item_count; i++) {
        uint8_t buffer[KEY_SIZE_MAX];
        const struct slice args[] = {slice_text("del"),
                                     keyname_key(result->list.items[i].key, buffer)};
        struct slice name;

        is_good = resp_key_name(call, args[1], &name) &&
                  slice_equal(name, result->list.items[i].key) && resp_group_add(call, args, 2);
    }
    return is_good;
}

/* DONE: the database is flushed. */
static enum resp_verdict flush_hear(struct resp_call *call, struct resp_flush *flush,
                                    const struct result *result)
{
    if (flush->phase == FLUSH_TXN && result->status == STATUS_OK) {
        flush->phase = FLUSH_LIST;
        return ++flush->txns == FLUSH_TXNS_MAX ? RESP_DONE : RESP_OP;
    }
    if (flush->phase == FLUSH_TXN && !flush->is_drop && result->outcome == OUTCOME_NOT_STORED) {
        flush->is_drop = true;
        return RESP_OP;
    }
    if (flush->phase == FLUSH_TXN && result->status == STATUS_TYPE) {
        flush->phase = FLUSH_ERASE; /* the database holds a lock of the HTTP API */
        return RESP_OP;
    }
    if (flush->phase == FLUSH_ERASE &&
        (result->status == STATUS_CONFLICT || result->status == STATUS_OVERLOAD)) {
        flush->phase = FLUSH_PAGES;
        call->slot->base.text.size = call->slot->resp.size = 0;
        return RESP_OP;
    }
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    if (flush->phase == FLUSH_PAGES)
        return flush_page_hear(call, result);
    if (flush->phase == FLUSH_ERASE || (result->list.item_count == 0 && !result->list.is_truncated))
        return RESP_DONE;
    flush->phase = flush_group(call, flush, result) ? FLUSH_TXN : FLUSH_ERASE;
    return RESP_OP;
}

RESP_BUILD(resp_flush)
{
    struct resp_flush *flush = call->slot->asked_for;

    if (call->count > 2 || (call->count == 2 && !resp_is_word(call->args[1], "sync") &&
                            !resp_is_word(call->args[1], "async")))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (!flush) {
        flush = call->slot->asked_for = calloc(1, sizeof *flush);
        if (!flush)
            return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
        memcpy(flush->ns, call->resp->ns, call->resp->ns_size);
    }
    call->op->ns = slice_text(flush->ns);
    if (flush->phase == FLUSH_TXN && resp_group_ask(call) != RESP_OP)
        flush->phase = FLUSH_ERASE; /* the names pass 8 MiB */
    if (flush->phase == FLUSH_TXN) {
        call->op->kv.txn.is_drop = flush->is_drop;
    } else if (flush->phase == FLUSH_LIST) {
        call->op->kind = OP_LIST;
        call->op->list.limit = edge_is_strong(call->conn->edge, call->op->ns) ? TXN_PARTS_MAX : 1;
    } else if (flush->phase == FLUSH_ERASE) {
        call->op->kind = OP_ERASE;
        call->op->erase = (struct op_erase){0};
        call->op->awaits_job = true;
    } else if (flush->phase == FLUSH_PAGES) {
        flush_page_ask(call);
    }
    return RESP_OP;
}

RESP_RENDER(resp_flushed)
{
    struct resp_flush *flush = call->slot->asked_for;
    enum resp_verdict verdict = flush_hear(call, flush, result);

    if (verdict == RESP_FAULT && (flush->phase != FLUSH_LIST || flush->txns > 0 || flush->next > 0))
        return resp_atomic_partly(call, result);
    if (verdict != RESP_DONE)
        return verdict;
    if (flush_advance(call, flush))
        return RESP_OP;
    EDGE_PUT(call->out, "+OK\r\n");
    return RESP_DONE;
}
