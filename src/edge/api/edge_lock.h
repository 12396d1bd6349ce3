/* edge_lock.h: locks, semaphores and elections (docs/internals/tables.md#locks): who wants one puts
 * an entry into a table, and is served in the order of arrival. What an entry says, requests that
 * change the table, and the list of those who are in it. */
#ifndef GOSSAMER_EDGE_LOCK_H
#define GOSSAMER_EDGE_LOCK_H

#include "edge_api_impl.h"
#include "table.h"

#define LOCK_WORDS_MAX 1024u                     /* bytes */
#define LOCK_REQUEST_MAX (LOCK_WORDS_MAX + 512u) /* bytes: the longest one has the words once */

/* Who holds a lock, or waits for it. */
struct lock_place {
    uint64_t token;    /* revision at which it came; those of the others behind it are larger */
    uint64_t changed;  /* revision of its words */
    uint64_t since_ms; /* wall clock of the peer that was asked */
    uint64_t sender;   /* hash of an Idempotency-Key; 0: there was none */
    uint32_t limit;    /* so many may hold the lock at once */
    struct slice words;
};

struct lock_list {
    uint64_t revision;       /* of the request that was answered; 0: the table was only read */
    bool is_done;            /* the tests of that request held */
    bool is_known;           /* the places were told: not of a request that was done before */
    uint32_t count, holders; /* the first of them hold the lock */
    struct lock_place places[TABLE_ENTRIES_MAX + 1];
};

/* What a lock is asked for. */
struct lock_claim {
    uint64_t token; /* 0: there is none yet */
    uint64_t spare; /* a second place of the same client, which goes, or stands in; 0: none */
    uint64_t since_ms, sender;
    uint32_t ttl_ms, limit;
    bool has_words; /* of a place that is there: they are to be changed */
    uint16_t words_size;
    uint8_t words[LOCK_WORDS_MAX];
    uint8_t request[LOCK_REQUEST_MAX]; /* what the op points at */
};

/* --- edge_lock_ask.c */
/* lock_join asks for a place, lock_renew renews that of the token (and gives it other words),
 * lock_leave ends it. Each is answered with all places. The op's body is in the claim. */
void lock_join(struct lock_claim *claim, struct op *op);
void lock_renew(struct lock_claim *claim, struct op *op);
void lock_leave(struct lock_claim *claim, struct op *op);
/* lock_look reads the places by a request that changes nothing: it fails where there are no locks.
 */
void lock_look(struct lock_claim *claim, struct op *op);
/* lock_read makes `op` a read of the lock that is as new as can be. */
void lock_read(struct op *op);
/* lock_list_read lists the places that an answer shows. OK; TYPE: the key holds no lock; TOO_LARGE:
 * too many wait; else why there was no answer. A lock that nobody wants has no place. */
enum status lock_list_read(const struct result *result, struct lock_list *list);
/* lock_list_find returns the place of a token; NULL: it is lost. */
const struct lock_place *lock_list_find(const struct lock_list *list, uint64_t token);

/* --- edge_lock.c: what the routes share */
/* lock_begin reads namespace, name, ttl and timeout of a request; `size` bytes of state, all 0, are
 * in slot->asked_for then. NULL: call->fault. */
void *lock_begin(struct edge_call *call, size_t size);
/* lock_words takes a body as words; false: call->fault. */
bool lock_words(struct edge_call *call, struct lock_claim *claim, struct slice body);
/* lock_token reads the parameter `token`; false: call->fault. lock_token_read a text. */
bool lock_token(struct edge_call *call, uint64_t *token);
bool lock_token_read(struct slice text, uint64_t *token);
/* lock_refuse tells why there is no answer: a status as of lock_list_read. */
void lock_refuse(struct edge_answer *answer, enum status status, const struct result *result);
/* lock_lost tells that a token is of no use any more. */
void lock_lost(struct edge_answer *answer, const struct result *result);
/* lock_place_json shows who holds a lock, or waits for it. */
json_t *lock_place_json(const struct lock_place *place);

#endif
