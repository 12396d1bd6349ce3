/* host_admit.h: who is served when there is more to do than can be done. Others wait unread: a
 * request that is not read costs nothing, one that is refused costs half of one that is served. */
#ifndef GOSSAMER_HOST_ADMIT_H
#define GOSSAMER_HOST_ADMIT_H

#include "list.h"
#include "op.h"

/* A client with something to read. */
struct host_waiter {
    struct list in_waiting;
    instant since;
    size_t size;     /* bytes that came since its last request */
    uint8_t group;   /* host_admit_group of that request; 0: it has sent none */
    bool is_patient; /* its client would treat a refusal as a failure, and not retry */
};

enum host_turn { HOST_TURN_NONE, HOST_TURN_SERVE, HOST_TURN_REFUSE };

struct host_admit {
    uint64_t wait_max_us;
    struct list waiting; /* struct host_waiter, the longest first */
    struct list laden;   /* same, those that bring much */
    uint64_t load;       /* bytes that requests in work have brought */
    uint32_t working;    /* requests in work, those that were answered in this turn among them */
    uint32_t answered;   /* in the turn in which they came */
    uint32_t by_group[UINT8_MAX + 1]; /* requests in flight */
    uint32_t limit;                   /* beyond so many, clients wait */
    uint32_t credit;                  /* completed since somebody was refused */
    uint64_t stalled_us;              /* host_storage_stalled_us; the caller keeps it current */
    bool is_busy; /* before the last look, the thread had no time left or the store was stalled */
    /* Since that look: */
    instant looked;
    uint64_t busy_us;        /* the argument of host_admit_look then */
    uint64_t stalled_before; /* stalled_us then */
    uint32_t done;           /* requests completed */
};

/* host_admit_init: who waits longer than wait_max_ms may be refused. */
void host_admit_init(struct host_admit *admit, uint64_t wait_max_ms);
/* host_admit_counts: the request is work on data. Others wait for news, or look after the cluster:
 * they are not counted in `working`, and never refused. */
bool host_admit_counts(const struct op *op);
/* host_admit_group returns a hash of the request's namespace, which is never 0. */
uint8_t host_admit_group(const struct op *op);
/* host_admit_is_laden: so many bytes take longer than the work on any request without. */
bool host_admit_is_laden(size_t size);
/* host_admit_begin and host_admit_end tell of a request in work that brought `size` bytes, and that
 * it is answered. */
void host_admit_begin(struct host_admit *admit, uint8_t group, size_t size);
void host_admit_end(struct host_admit *admit, uint8_t group, size_t size, bool is_same_turn);
/* host_admit_turn ends a turn of the loop: true when clients wait that may be served in the next,
 * which then must not wait. */
bool host_admit_turn(struct host_admit *admit);
/* host_admit_enter: true when the client may be read at once. Otherwise it waits; its turn comes
 * from host_admit_next, unless it is taken out of its list. */
bool host_admit_enter(struct host_admit *admit, struct host_waiter *waiter, instant now);
/* host_admit_next takes out who is to be read next, to be served or refused. */
enum host_turn host_admit_next(struct host_admit *admit, instant now, struct host_waiter **waiter);
/* host_admit_wants_look: it is time for host_admit_look, which sets the limit. `busy_us` is the
 * time for which this thread has run or wanted to run, since any moment. */
bool host_admit_wants_look(const struct host_admit *admit, instant now);
void host_admit_look(struct host_admit *admit, instant now, uint64_t busy_us);

#endif
