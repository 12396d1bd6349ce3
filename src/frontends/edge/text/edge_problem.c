/* edge_problem.c: the one table of errors, and which answer of the core is which of them. */
#include "edge_text.h"
#include <stdarg.h>
#include <stdio.h>
#include "bytes.h"
#include "date.h"
#include "ensure.h"
#include "table.h"

static const struct edge_problem_row EDGE_PROBLEM_ROWS[] = {
    [PROBLEM_NONE] = {500, false, "internal", "", ""},
#define PROBLEM(NAME, status, slug, is_retryable, title, text)                                     \
    [PROBLEM_##NAME] = {(status), (is_retryable), slug, title, text},
#include "edge_problem.def"
#undef PROBLEM
};

const struct edge_problem_row *edge_problem_row(enum edge_problem problem)
{
    ensure(problem < PROBLEM_COUNT);
    return &EDGE_PROBLEM_ROWS[problem];
}

enum edge_problem edge_problem_find(struct slice slug)
{
    for (enum edge_problem i = PROBLEM_NONE + 1; i < PROBLEM_COUNT; i++)
        if (slice_equal(slug, slice_text(EDGE_PROBLEM_ROWS[i].slug)))
            return i;
    return PROBLEM_NONE;
}

enum edge_problem edge_problem_of(enum status status)
{
    /* What is not listed means that the core answered what no client can act upon. */
    static const uint8_t problems[] = {
        [STATUS_BAD] = PROBLEM_BAD_REQUEST,
        [STATUS_TOO_LARGE] = PROBLEM_TOO_LARGE,
        [STATUS_FULL] = PROBLEM_OVERLOADED,
        [STATUS_MISSING] = PROBLEM_NOT_FOUND,
        [STATUS_CORRUPT] = PROBLEM_STORAGE_FAILED,
        [STATUS_LAYOUT] = PROBLEM_NOT_READY,
        [STATUS_NOT_OWNER] = PROBLEM_NOT_READY,
        [STATUS_DEADLINE] = PROBLEM_QUORUM_TIMEOUT,
        [STATUS_OVERLOAD] = PROBLEM_OVERLOADED,
        [STATUS_READ_ONLY] = PROBLEM_READ_ONLY,
        [STATUS_RECOVERING] = PROBLEM_QUORUM_UNREACHABLE,
        [STATUS_SIBLING_LIMIT] = PROBLEM_SIBLING_LIMIT,
        [STATUS_TYPE] = PROBLEM_TYPE_MISMATCH,
        [STATUS_OVERFLOW] = PROBLEM_COUNTER_OVERFLOW,
        [STATUS_CONTEXT] = PROBLEM_INVALID_CONTEXT,
        [STATUS_UNKNOWN_OUTCOME] = PROBLEM_STORAGE_FAILED,
        [STATUS_UNSUPPORTED] = PROBLEM_NOT_IMPLEMENTED,
        [STATUS_UNREACHABLE] = PROBLEM_QUORUM_UNREACHABLE,
        [STATUS_PRECONDITION] = PROBLEM_PRECONDITION_FAILED,
        [STATUS_NOT_READY] = PROBLEM_NOT_READY,
        [STATUS_CONFLICT] = PROBLEM_CONFLICT,
        [STATUS_FOREIGN] = PROBLEM_ALREADY_CLUSTERED,
        [STATUS_IO] = PROBLEM_STORAGE_FAILED,
        [STATUS_NO_SPACE] = PROBLEM_STORAGE_FULL,
        [STATUS_BUSY] = PROBLEM_OVERLOADED,
        [STATUS_PERMISSION] = PROBLEM_FORBIDDEN,
        [STATUS_MEMORY] = PROBLEM_OVERLOADED,
        [STATUS_CLOSED] = PROBLEM_NOT_READY,
        [STATUS_MISMATCH] = PROBLEM_IDEMPOTENCY_MISMATCH,
        [STATUS_SESSION] = PROBLEM_INVALID_SESSION,
        [STATUS_SESSION_BEHIND] = PROBLEM_SESSION_BEHIND,
        [STATUS_QUOTA] = PROBLEM_QUOTA_EXCEEDED,
        [STATUS_ONE_ORDER] = PROBLEM_ONE_ORDER,
        [STATUS_NO_ORDER] = PROBLEM_NO_ORDER,
        [STATUS_NO_HISTORY] = PROBLEM_NO_HISTORY,
        [STATUS_MISDATED] = PROBLEM_NO_HISTORY,
        [STATUS_FUTURE] = PROBLEM_FUTURE_TIME,
        [STATUS_HISTORY_BYTES] = PROBLEM_CONFLICT,
        [STATUS_EXPIRED] = PROBLEM_CONFLICT,
        [STATUS_OBJECT_LOCK] = PROBLEM_CONFLICT,
    };
    size_t index = (size_t)status;

    if (index >= sizeof problems || problems[index] == PROBLEM_NONE)
        return PROBLEM_INTERNAL;
    return (enum edge_problem)problems[index];
}

static void edge_text_join(char *into, size_t size, va_list texts)
{
    size_t at = 0;

    for (const char *text = va_arg(texts, const char *); text; text = va_arg(texts, const char *))
        for (; *text && at + 1 < size; text++)
            into[at++] = *text;
    into[at] = 0;
}

void edge_fault_set(struct edge_fault *fault, enum edge_problem problem, ...)
{
    va_list texts;

    fault->problem = problem;
    fault->hint[0] = 0;
    va_start(texts, problem);
    edge_text_join(fault->detail, sizeof fault->detail, texts);
    va_end(texts);
}

void edge_fault_hint(struct edge_fault *fault, ...)
{
    va_list texts;

    va_start(texts, fault);
    edge_text_join(fault->hint, sizeof fault->hint, texts);
    va_end(texts);
}

bool edge_fault_lookup(struct edge_fault *fault, const struct edge_refusal *table,
                       enum status status)
{
    for (; table->detail; table++) {
        if (table->status != status)
            continue;
        edge_fault_set(fault, table->problem, table->detail, NULL);
        edge_fault_hint(fault, table->hint, NULL);
        return true;
    }
    return false;
}

char *edge_text_copy(char *into, size_t size, struct slice text)
{
    bool is_utf8 = edge_is_utf8(text);
    size_t at = 0;

    for (; at < text.size && at + 1 < size; at++)
        into[at] =
            (text.data[at] >= 0x20 && text.data[at] < 0x7f) || is_utf8 ? (char)text.data[at] : '?';
    while (is_utf8 && at > 0 && at < text.size && (text.data[at] & 0xc0) == 0x80)
        at--; /* no half of a character */
    into[at] = 0;
    return into;
}

char *edge_text_number(char into[EDGE_NUMBER_TEXT], uint64_t number)
{
    size_t at = EDGE_NUMBER_TEXT - 1;

    into[at] = 0;
    do {
        into[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number);
    return into + at;
}

/* What is the matter with the owner that is named. */
static const char *edge_absent_text(enum edge_problem problem, enum member_rank rank)
{
    if (problem == PROBLEM_STORAGE_FULL && rank == RANK_ALIVE)
        return " has reached its storage.min_free or storage.memory_max";
    if (problem == PROBLEM_READ_ONLY)
        return " is temporarily read-only";
    if (problem == PROBLEM_OVERLOADED)
        return " is overloaded";
    switch (rank) {
    case RANK_ALIVE:
        return " did not answer in time";
    case RANK_SUSPECT:
        return " is suspected to be dead";
    case RANK_DEAD:
        return " is dead";
    case RANK_LEFT:
        return " has left";
    }
    return " did not answer";
}

/* "1 of 2 required owners (3 in all) answered within 2000 ms; peer-3 is dead; peer-4 is dead".
 * Where all that are required answer, they have more to do than the time is enough for. */
static void edge_fault_count(struct edge_fault *fault, const struct result *result)
{
    char acks[EDGE_NUMBER_TEXT], required[EDGE_NUMBER_TEXT], total[EDGE_NUMBER_TEXT];
    char took[EDGE_NUMBER_TEXT], within[EDGE_NUMBER_TEXT + 16] = "";
    char absent[EDGE_DETAIL_MAX] = "";
    const char *cause =
        fault->problem == PROBLEM_STORAGE_FULL ? "not enough free disk space: " : "";
    size_t size = 0;

    if (fault->problem == PROBLEM_QUORUM_TIMEOUT && result->acks >= result->required &&
        result->required > 0) {
        edge_fault_set(fault, fault->problem,
                       "enough replicas are responding, but took longer than ",
                       edge_text_number(took, result->took_ms), " ms", NULL);
        return;
    }
    for (uint8_t i = 0; i < result->absent_count && size < sizeof absent; i++)
        size += (size_t)snprintf(absent + size, sizeof absent - size, "; %.*s%s",
                                 (int)result->absent[i].name.size, result->absent[i].name.text,
                                 edge_absent_text(fault->problem, result->absent[i].rank));
    if (result->lacks_time && size < sizeof absent)
        snprintf(absent + size, sizeof absent - size, "; no majority confirms this peer's clock");
    if (result->took_ms)
        snprintf(within, sizeof within, " within %s ms", edge_text_number(took, result->took_ms));
    if (result->required == 0) { /* the request needed several quorums, or reached no coordinator */
        edge_fault_set(fault, fault->problem, cause, "too few owners answered", within, absent,
                       NULL);
        return;
    }
    edge_fault_set(fault, fault->problem, cause, edge_text_number(acks, result->acks), " of ",
                   edge_text_number(required, result->required), " required owners (",
                   edge_text_number(total, result->total), " in all) answered", within, absent,
                   NULL);
}

/* "the namespace holds 999900 of 1000000 bytes" */
static void edge_fault_quota(struct edge_fault *fault, const struct result *result)
{
    char used[EDGE_NUMBER_TEXT], quota[EDGE_NUMBER_TEXT];

    if (result->quota && result->quota_used == 0) /* this peer may have no total yet */
        edge_fault_set(fault, fault->problem, "the write would exceed the quota of ",
                       edge_text_number(quota, result->quota), " bytes", NULL);
    else if (result->quota)
        edge_fault_set(fault, fault->problem, "the namespace holds ",
                       edge_text_number(used, result->quota_used), " of ",
                       edge_text_number(quota, result->quota), " bytes", NULL);
    edge_fault_hint(
        fault,
        "delete keys and shorten any history, or raise the namespace's `quota_bytes` setting",
        NULL);
}

static void edge_fault_history(struct edge_fault *fault, const struct result *result)
{
    char since[25] = "";

    if (result->since_ms == 0) {
        edge_fault_hint(fault, "`gossamer namespaces set NS history=7d` keeps history from now on",
                        NULL);
        return;
    }
    date_rfc3339(result->since_ms, since);
    edge_fault_set(fault, fault->problem, "the oldest time that can be read is ", since, NULL);
}

/* Whoever deletes a lock that is held would let others in beside its holder. */
static bool edge_fault_lock(struct edge_fault *fault, const struct result *result)
{
    if (result->kind != OP_DELETE || result->status != STATUS_PRECONDITION ||
        result->value_count == 0 || result->values[0].type != TYPE_TABLE ||
        !table_is_lock(result->values[0].body))
        return false;
    edge_fault_set(fault, PROBLEM_LOCKED, "the key is a lock that is currently held", NULL);
    edge_fault_hint(fault,
                    "`gossamer locks NS` shows the lock's token; `DELETE "
                    "/v1/locks/NS/KEY?token=TOKEN` releases the lock",
                    NULL);
    return true;
}

bool edge_fault_of_cell(struct edge_fault *fault, const struct result *result)
{
    if (!result->lacks_cell)
        return false;
    edge_fault_set(fault, PROBLEM_QUORUM_UNREACHABLE,
                   "another cell of the cluster did not answer, so the result would be incomplete",
                   NULL);
    edge_fault_hint(fault, "retry; that cell is unreachable", NULL);
    return true;
}

void edge_fault_of_result(struct edge_fault *fault, const struct result *result)
{
    if (edge_fault_lock(fault, result) || edge_fault_of_cell(fault, result))
        return;
    fault->problem = edge_problem_of(result->status);
    if (result->is_nslock) {
        edge_fault_set(fault, fault->problem,
                       result->status == STATUS_OVERLOAD
                           ? "the namespace is locked by a flush, large deletion, listing or move"
                           : "the lock on the namespace was lost: a peer stopped or was too slow",
                       NULL);
        return;
    }
    if (result->cause != STATUS_OK) {
        edge_fault_set(fault, fault->problem,
                       "some elements were changed, and another was refused: ",
                       status_text(result->cause), NULL);
        edge_fault_hint(fault, "read the key before you retry", NULL);
        return;
    }
    if (result->is_final) {
        edge_fault_set(fault, fault->problem,
                       "an earlier attempt may have been applied, but its result is not on record",
                       NULL);
        edge_fault_hint(fault, "read the key to find out whether it was changed", NULL);
        return;
    }
    if (fault->problem == PROBLEM_QUORUM_TIMEOUT || fault->problem == PROBLEM_QUORUM_UNREACHABLE ||
        result->acks < result->required ||
        (fault->problem == PROBLEM_STORAGE_FULL && result->required > 0))
        edge_fault_count(fault, result);
    else
        edge_fault_set(fault, fault->problem, status_text(result->status), NULL);
    if (fault->problem == PROBLEM_QUORUM_TIMEOUT || fault->problem == PROBLEM_QUORUM_UNREACHABLE) {
        const char *repeat = result->kind == OP_PUT      ? "repeat the same PUT, or send it"
                             : result->kind == OP_DELETE ? "repeat the same DELETE, or send it"
                                                         : "retry, or read";
        bool is_rows = result->kind == OP_SCAN || result->kind == OP_RESTORE ||
                       result->kind == OP_VERSIONS || result->kind == OP_SNAPSHOT;

        edge_fault_hint(fault,
                        is_rows ? "run `gossamer status` to see which peers are down, then retry"
                                : repeat,
                        is_rows ? "" : " with consistency=one", NULL);
    }
    if (result->status == STATUS_NO_SPACE &&
        (result->kind == OP_SERVICE || result->kind == OP_TOKENS || result->kind == OP_SPACE_PUT ||
         result->kind == OP_SPACE_DELETE || result->kind == OP_INDEXES ||
         result->kind == OP_FORGET))
        edge_fault_set(fault, fault->problem,
                       "the change is in effect, but is not saved until the disk has free space",
                       NULL);
    if (result->status == STATUS_NO_HISTORY)
        edge_fault_history(fault, result);
    if (fault->problem == PROBLEM_QUOTA_EXCEEDED)
        edge_fault_quota(fault, result);
    if (fault->problem == PROBLEM_PRECONDITION_FAILED)
        edge_fault_hint(fault, "read the key again, then write with its new ETag", NULL);
    if (fault->problem == PROBLEM_SIBLING_LIMIT)
        edge_fault_hint(fault,
                        "read the key with `siblings=all`, merge the values, and write the result "
                        "with the returned context",
                        NULL);
}
