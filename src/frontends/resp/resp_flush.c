/* resp_flush.c: FLUSHDB and FLUSHALL. The strong ones among their databases are locked (OP_NSLOCK),
 * so that no other client sees them while they are emptied:
 *
 *   CHECK that those outside the token are empty --> LOCK --> strong --> unlock --> eventual
 *
 *   LIST --strong, up to 10,000 keys--> TXN deletes all atomically --no lock--> LIST, for new keys
 *     '--else--> ERASE, a job of the core --another job runs--> PAGES: list some, delete each
 *
 * Under the lock, all strong databases are listed first, and one TXN or one ERASE empties them, so
 * the history shows one time. Their clients continue during an ERASE (node_flush.c). ERASE also
 * replaces TXN for ASYNC, for a bucket with chunks or settings, for large values, and after a
 * transaction was refused. Without the lock, TXN runs without a record in the last two cases
 * (txn.h). Held locks stay, and so do keys that are written after the reply. */
#include <stdlib.h>

#include "files.h"
#include "keyname.h"
#include "resp.h"
#include "txn.h"

#define FLUSH_PAGE 1000u
/* A transaction rewrites each value to lock its key. A deletion of more than this many bytes
 * therefore runs without a record (txn.h), and a failure can leave it done in part. */
#define FLUSH_TXN_BYTES (1u << 20)
#define FLUSH_TXNS_MAX 3u /* for one database: clients may keep creating keys */

#define FLUSH_DATABASES (DATABASE_LAST + 2) /* the numbered ones, and one selected by name */

enum flush_pass { PASS_UNCOVERED, PASS_STRONG, PASS_EVENTUAL };
/* FLUSH_SYNC is a listing that succeeds only if a quorum agrees on which databases are strong.
 * FLUSH_LOCK also unlocks. */
enum flush_phase {
    FLUSH_SYNC,
    FLUSH_CHECK,
    FLUSH_LOCK,
    FLUSH_LIST,
    FLUSH_TXN,
    FLUSH_ERASE,
    FLUSH_PAGES
};

struct resp_flush {
    enum flush_pass pass;
    enum flush_phase phase;
    bool is_async;
    bool is_relocking;  /* the lock lacks a database that has become strong */
    bool is_drop;       /* TXN: without a record */
    bool has_deleted;   /* an error may leave a partial result */
    unsigned txns;      /* that this database has had */
    uint32_t listed;    /* keys for the transaction under the lock */
    uint64_t bytes;     /* of their values */
    unsigned at, count; /* the present database, and how many there are */
    struct {
        char ns[NS_SIZE_MAX + 1];
        enum flush_pass pass;
    } databases[FLUSH_DATABASES];
    /* The names to lock, each after a space. */
    char strong[FLUSH_DATABASES * (NS_SIZE_MAX + 1) + 1];
};

static struct slice flush_ns(const struct resp_flush *flush)
{
    return slice_text(flush->databases[flush->at].ns);
}

static void flush_add(struct resp_call *call, struct resp_flush *flush, struct slice ns)
{
    struct op op = {.kind = OP_ERASE, .ns = ns};
    struct resp_call probe = *call;

    for (unsigned i = 0; i < flush->count; i++)
        if (slice_equal(ns, slice_text(flush->databases[i].ns)))
            return; /* it is the selected one, or resp.namespace is a name such as db1 */
    probe.op = &op;
    memcpy(flush->databases[flush->count].ns, ns.data, ns.size);
    flush->databases[flush->count++].pass = resp_reaches(&probe) ? PASS_EVENTUAL : PASS_UNCOVERED;
}

/* Adds the databases that are strong by now to those to lock. Returns whether it has added any. */
static bool flush_add_strong(const struct resp_call *call, struct resp_flush *flush)
{
    size_t before = strlen(flush->strong), size = before;

    for (unsigned i = 0; i < flush->count; i++) {
        struct slice ns = slice_text(flush->databases[i].ns);

        if (flush->databases[i].pass != PASS_EVENTUAL || !edge_is_strong(call->conn->edge, ns))
            continue;
        flush->databases[i].pass = PASS_STRONG;
        flush->strong[size] = ' ';
        memcpy(flush->strong + size + 1, ns.data, ns.size);
        size += 1 + ns.size;
    }
    return size > before;
}

/* Advances to the first database of this pass from `at` on, or else to the next pass. False: the
 * command is complete. */
static bool flush_advance(struct resp_call *call, struct resp_flush *flush, unsigned at)
{
    while (at < flush->count && flush->databases[at].pass != flush->pass)
        at++;
    if (at >= flush->count && flush->listed > 0) {
        flush->phase = FLUSH_TXN;
        return true;
    }
    flush->txns = 0;
    flush->at = at < flush->count ? at : 0;
    if (at < flush->count && call->resp->atomic.lock &&
        (flush->is_async || flush->listed >= TXN_PARTS_MAX))
        flush->phase = FLUSH_ERASE;
    else if (at < flush->count)
        flush->phase = flush->pass == PASS_UNCOVERED ? FLUSH_CHECK : FLUSH_LIST;
    else if (flush->pass++ == PASS_EVENTUAL)
        return false;
    else if (flush->pass == PASS_STRONG ? flush->strong[0] != 0 : call->resp->atomic.lock != 0)
        flush->phase = FLUSH_LOCK;
    else
        return flush_advance(call, flush, 0);
    return true;
}

/* Chooses the databases, beginning with the selected one. False: call->fault. */
static bool flush_open(struct resp_call *call, struct resp_flush *flush)
{
    struct slice selected = resp_ns(call->resp);
    bool is_all = strcmp(call->command->name, "flushall") == 0;

    flush->is_async = call->count == 2 && resp_is_word(call->args[1], "async");
    flush_add(call, flush, selected);
    if (flush->databases[0].pass == PASS_UNCOVERED)
        return false;
    edge_audit_begin(call->conn, is_all ? "flushall" : "flushdb", call->resp->token, SLICE_NONE);
    edge_audit_target(call->conn, is_all ? label_slice(&call->resp->app) : selected);
    for (unsigned number = 0; is_all && number <= DATABASE_LAST; number++) {
        struct label ns = resp_database(call->resp, number);

        flush_add(call, flush, label_slice(&ns));
    }
    if (flush_add_strong(call, flush))
        for (flush->at = 0; flush->at < flush->count; flush->at++)
            if (flush->databases[flush->at].pass == PASS_EVENTUAL)
                return true; /* in FLUSH_SYNC */
    return flush_advance(call, flush, 0);
}

/* --- PAGES: the names of a page wait in the slot's text, each as size u16 | bytes */

static struct slice flush_name(const struct resp_call *call, size_t at)
{
    struct reader in = reader_over(buffer_slice(&call->slot->base.text));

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
        call->op->kv.bulk = BULK_YES;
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

            if (file_key_is_setting(key))
                continue; /* the bucket may have history (node_value_survives_erase) */
            if (!resp_sized_append(text, key))
                return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
        }
    }
    return work->size < text->size || work->number ? RESP_OP : RESP_DONE;
}

/* --- one database */

/* Adds the listed keys to the transaction that deletes them. False: there can be none. */
static bool flush_group(struct resp_call *call, struct resp_flush *flush,
                        const struct result *result)
{
    struct slice ns = flush_ns(flush);
    bool is_locked = call->resp->atomic.lock != 0, is_good;
    uint64_t bytes = flush->bytes;

    for (uint32_t i = 0; i < result->list.item_count; i++)
        bytes += result->list.items[i].value.size;
    flush->is_drop = bytes > FLUSH_TXN_BYTES;
    is_good = !result->list.is_truncated && !(flush->is_drop && is_locked) &&
              edge_is_strong(call->conn->edge, ns);
    if (flush->listed == 0)
        call->resp->deletes.size = 0;
    if (is_good && is_locked) {
        flush->listed += result->list.item_count;
        flush->bytes = bytes;
    }
    for (uint32_t i = 0; is_good && i < result->list.item_count; i++) {
        uint8_t buffer[KEY_SIZE_MAX];
        const struct slice args[] = {slice_text("del"),
                                     keyname_key(result->list.items[i].key, buffer)};
        buffer_auto steps = {.max = 2 * KEY_SIZE_MAX};
        struct slice name;

        is_good = resp_key_name(call, args[1], &name) && !file_key_is_internal(name) &&
                  slice_equal(name, result->list.items[i].key) &&
                  redis_step_put(&steps, EDIT_CALL, false, args, 2) &&
                  txn_part_append(
                      &call->resp->deletes,
                      &(struct txn_part){ns, name, UPDATE_EDIT, buffer_slice(&steps), SLICE_NONE});
    }
    return is_good;
}

/* Only an empty database can become strong. If that was after the lock, its keys are newer than the
 * flush. Without a lock, this peer may just have been late to learn of it, and now takes one. */
static enum resp_verdict flush_became_strong(const struct resp_call *call, struct resp_flush *flush)
{
    if (flush->strong[0] != 0)
        return RESP_DONE;
    (void)flush_add_strong(call, flush);
    flush->pass = PASS_STRONG;
    flush->phase = FLUSH_LOCK;
    return RESP_OP;
}

/* DONE: the database is flushed, or its keys are in the transaction under the lock. */
static enum resp_verdict flush_hear(struct resp_call *call, struct resp_flush *flush,
                                    const struct result *result)
{
    if (flush->phase == FLUSH_TXN && result->status == STATUS_OK) {
        flush->phase = FLUSH_LIST;
        return ++flush->txns == FLUSH_TXNS_MAX || call->resp->atomic.lock ? RESP_DONE : RESP_OP;
    }
    if (flush->phase == FLUSH_TXN && !flush->is_drop && result->outcome == OUTCOME_NOT_STORED) {
        flush->is_drop = true;
        flush->phase = call->resp->atomic.lock ? FLUSH_ERASE : FLUSH_TXN;
        return RESP_OP;
    }
    if (flush->phase == FLUSH_TXN && result->status == STATUS_TYPE) {
        flush->phase = FLUSH_ERASE; /* the database holds a lock of the HTTP API, or a large file */
        return RESP_OP;
    }
    if (flush->phase == FLUSH_LIST && result->status == STATUS_DEADLINE &&
        call->resp->atomic.lock) {
        flush->phase = FLUSH_ERASE; /* the values are too large for a listing of this length */
        return RESP_OP;
    }
    if (flush->phase == FLUSH_ERASE && !call->resp->atomic.lock &&
        (result->status == STATUS_CONFLICT || result->status == STATUS_OVERLOAD)) {
        flush->phase = FLUSH_PAGES;
        call->slot->base.text.size = call->slot->resp.size = 0;
        return RESP_OP;
    }
    if (flush->phase == FLUSH_PAGES && result->status == STATUS_PRECONDITION)
        return flush_page_hear(call, result); /* the key is a held lock */
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    if (flush->phase == FLUSH_SYNC) {
        (void)flush_add_strong(call, flush);
        return flush_advance(call, flush, 0) ? RESP_OP : RESP_DONE;
    }
    if (flush->pass == PASS_EVENTUAL && edge_is_strong(call->conn->edge, flush_ns(flush)))
        return flush_became_strong(call, flush);
    if (flush->phase == FLUSH_PAGES)
        return flush_page_hear(call, result);
    if (flush->phase == FLUSH_ERASE || (result->list.item_count == 0 && !result->list.is_truncated))
        return RESP_DONE;
    if (flush->phase == FLUSH_CHECK)
        return resp_fault(call, PROBLEM_FORBIDDEN,
                          "this token does not cover all databases that have keys: use FLUSHDB");
    flush->phase = flush_group(call, flush, result) ? FLUSH_TXN : FLUSH_ERASE;
    return flush->phase == FLUSH_TXN && call->resp->atomic.lock ? RESP_DONE : RESP_OP;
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
        if (!flush_open(call, flush))
            return RESP_FAULT;
    }
    call->op->ns = flush_ns(flush);
    if (flush->phase == FLUSH_LOCK) {
        call->op->kind = OP_NSLOCK;
        call->op->nslock.names = slice_text(flush->strong + 1);
    } else if (flush->phase == FLUSH_TXN) {
        resp_txn_ask(call, buffer_slice(&call->resp->deletes));
        call->op->kv.txn.is_drop = flush->is_drop;
    } else if (flush->phase <= FLUSH_LIST) {
        call->op->kind = OP_LIST;
        if (flush->phase == FLUSH_SYNC)
            call->op->consistency = CONSISTENCY_QUORUM;
        call->op->list.limit = flush->pass == PASS_STRONG ? TXN_PARTS_MAX - flush->listed : 1;
    } else if (flush->phase == FLUSH_ERASE) {
        call->op->kind = OP_ERASE;
        call->op->erase = (struct op_erase){0};
        call->op->awaits_job = true;
    } else {
        flush_page_ask(call);
    }
    return RESP_OP;
}

/* Takes or releases the lock. Namespaces that are not strong are flushed without it. */
static enum resp_verdict flush_lock_hear(struct resp_call *call, struct resp_flush *flush,
                                         const struct result *result)
{
    if (result->status != STATUS_OK && result->status != STATUS_UNSUPPORTED)
        return resp_refused(call, result);
    call->resp->atomic.lock =
        result->status == STATUS_OK && call->resp->atomic.lock == 0 ? result->lock : 0;
    if (call->resp->atomic.lock)
        flush->is_relocking = flush_add_strong(call, flush);
    else if (result->status != STATUS_OK)
        flush->is_relocking = false;
    return flush->is_relocking ? RESP_OP : RESP_DONE;
}

RESP_RENDER(resp_flushed)
{
    struct resp_flush *flush = call->slot->asked_for;
    bool is_lock = flush->phase == FLUSH_LOCK, is_deleting = flush->phase > FLUSH_LIST;
    enum resp_verdict verdict;

    flush->has_deleted |= is_deleting;
    verdict = is_lock ? flush_lock_hear(call, flush, result) : flush_hear(call, flush, result);
    if (verdict == RESP_FAULT && flush->has_deleted)
        return resp_atomic_partly(call, result);
    if (verdict != RESP_DONE)
        return verdict;
    if (is_deleting && call->resp->atomic.lock) {
        flush->at = flush->count; /* the other databases are empty too, or have new keys */
        flush->listed = 0;
    }
    if (flush_advance(call, flush, is_lock ? 0 : flush->at + 1))
        return RESP_OP;
    return resp_ok(call);
}
