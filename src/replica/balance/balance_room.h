/* balance_room.h: what the files of this room share: the records of peers. */
#ifndef GOSSAMER_BALANCE_ROOM_H
#define GOSSAMER_BALANCE_ROOM_H

#include "balance.h"

/* What is known of one peer. */
struct balance_peer {
    uint64_t id8;
    instant heard;         /* last answer, load or start */
    instant load_at;       /* when `reported` came; 0: never */
    instant ejected_until; /* meaningful while times > 0 */
    uint64_t latency_us;   /* moving average of round trips over time; 0: none yet */
    uint64_t peak_us;      /* the greatest, which comes down slowly */
    instant latency_at;    /* last sample */
    int64_t credit;        /* turns it is owed, in weights (balance_rank.c) */
    uint32_t in_flight;    /* our own requests */
    uint32_t reported;     /* requests in flight by the peer's own account */
    uint8_t failures;      /* in a row */
    uint8_t times;         /* ejections in a row; 0: not ejected */
};

/* What went out beyond first requests (balance_budget.c). */
struct balance_budget {
    uint64_t tail_us[BALANCE_CLASSES]; /* 19 of 20 requests of a class take less */
    uint32_t hedges;                   /* that may be sent now, in 1/100 */
    instant since;                     /* when the present window began */
    uint32_t asked, retries;           /* in it */
    uint32_t asked_before;             /* in the one before */
};

struct balance {
    struct balance_config config;
    struct balance_peer *peers; /* owned, ascending by id8 */
    uint32_t count;
    uint64_t ejections;
    uint32_t hot_above; /* requests in flight that are many, as last counted (balance_rank.c) */
    instant hot_at;     /* when that was */
    struct balance_budget budget;
};

/* balance_find returns the record of a peer, NULL for a stranger; until the next is added. */
struct balance_peer *balance_find(const struct balance *balance, uint64_t id8);
/* balance_find_or_add makes one as well; NULL: every record is of a busy peer. */
struct balance_peer *balance_find_or_add(struct balance *balance, instant now, uint64_t id8);
/* balance_budget_init makes the first guesses of what is slow. */
void balance_budget_init(struct balance *balance);
/* balance_tail_learn takes the time of one request of a class into account. */
void balance_tail_learn(struct balance *balance, enum balance_class class, uint64_t took_us);
/* balance_faded gives what is left at `now` of a latency that was true at the last sample. */
uint64_t balance_faded(const struct balance_peer *peer, instant now, uint64_t latency_us);
/* balance_load gives the requests in flight at a peer, as far as is known. */
uint64_t balance_load(const struct balance_peer *peer, instant now);
/* balance_is_out tells whether the peer is ejected, or on trial. */
bool balance_is_out(const struct balance_peer *peer, instant now);

#endif
