/* balance.h: which of several peers we ask first, and when we give up on one for a while. It is
 * told what we sent and what came back; it never learns what a request was about, and it never
 * decides who may be asked: the caller passes owners that are alive. Prequal's hot/cold rule
 * (Wydrowski et al. 2024, section 4) over signals that ride on replies; outlier ejection by
 * failures in a row. */
#ifndef GOSSAMER_BALANCE_H
#define GOSSAMER_BALANCE_H

#include "bounds.h"
#include "message.h"
#include "status.h"
#include "types.h"

struct balance;
struct prng;

struct balance_config {
    uint32_t peers_max;    /* 1 or more records are kept */
    uint8_t hedge_percent; /* of reads: how many more are asked because one is slow */
    uint8_t retry_percent; /* of all: because one failed */
};
/* balance_new makes an empty record. NULL: no memory. */
struct balance *balance_new(const struct balance_config *config);
/* balance_delete frees it; `balance` may be NULL. */
void balance_delete(struct balance *balance);

/* Load as it travels in PING, ACK and replies: requests in flight u16, latency u16 in 16 us units.
 * balance_load_pack caps what does not fit. */
uint32_t balance_load_pack(uint32_t in_flight, uint32_t latency_us);

/* Requests that take alike: what is slow for one is usual for another. */
enum balance_class {
    BALANCE_WRITE, /* an operation that is no read, coordinated by the peer */
    BALANCE_READ,  /* a read it coordinates */
    BALANCE_COPY,  /* a look at its copy */
    BALANCE_CLASSES
};

/* How one of our requests to a peer ended. */
struct balance_result {
    enum balance_class class;
    uint32_t rtt_us; /* from sending to the answer, or to giving up */
    uint32_t load;   /* what the peer said of itself with the answer; read only if has_load */
    bool has_load;
    bool is_ok;   /* the peer answered. A timeout and a broken link are not ok; MISSING is */
    bool is_busy; /* is_ok, but it had too much to do: that was fast, and makes it no fast peer */
};

/* balance_started notes a request sent to the peer. Each must be matched by one balance_finished
 * or balance_cancelled. A stranger gets a record; if all records are taken, that of the idle peer
 * heard of least recently is given up; if none is idle, the peer goes unobserved. */
void balance_started(struct balance *balance, instant now, uint64_t id8);
/* balance_finished learns from the end of a request. The fifth failure in a row, or a failed trial,
 * ejects the peer. A finish without its start is learned from all the same. */
void balance_finished(struct balance *balance, instant now, uint64_t id8,
                      const struct balance_result *result);
/* balance_cancelled takes a request back that says nothing about the peer: our own client left. */
void balance_cancelled(struct balance *balance, uint64_t id8);
/* balance_outrun takes a request back because another peer's answer sufficed. That it took at least
 * `result->rtt_us` is learned, or a peer that is always outrun would look fast for ever. */
void balance_outrun(struct balance *balance, instant now, uint64_t id8,
                    const struct balance_result *result);
/* balance_broken ejects a peer whose connection broke while it had requests of ours, or that
 * refuses a new one (`is_refused`): it crashed, and five failures would take as many requests. */
void balance_broken(struct balance *balance, instant now, uint64_t id8, bool is_refused);
/* balance_heard learns a load that came on a PING or ACK. Strangers are ignored. */
void balance_heard(struct balance *balance, instant now, uint64_t id8, uint32_t load);
/* balance_forget drops the record of a peer that died or left. */
void balance_forget(struct balance *balance, uint64_t id8);

/* One peer that may be asked. */
struct balance_candidate {
    uint64_t id8;
    uint16_t weight; /* 1/256, not 0; only wrr looks at it */
    bool is_suspect; /* it was silent lately: whoever was not is asked before it (B1) */
    bool is_remote;  /* ranks after equally healthy candidates that are not, under every policy */
};

/* Whom to choose from, and by what. */
struct balance_choice {
    enum balance_policy policy; /* not BALANCE_DEFAULT */
    uint8_t count;              /* at most SET_MAX */
    const struct balance_candidate *candidates;
    uint64_t key, client; /* hashes: key_hash and ip_hash go by them */
    struct prng *prng;    /* the node's; least_conn, p2c_ewma and random draw from it */
};

/* balance_rank writes the indices 0 to count - 1 of the candidates to `order`, the best first.
 * Peers that are ejected come last, unless more than half of all are: then health says more about
 * us than about them and is ignored (B8). Suspects come before them, then what the policy says
 * (proto/balance.def), then id8. With hcl a peer is slower than it was if it is hot: if it has more
 * requests in flight than 84 % of the peers heard of in the last second, and than
 * BALANCE_HOT_ABOVE. A peer without record is cold and has no latency: it is tried. With rr and wrr
 * the first has had its turn. */
void balance_rank(struct balance *balance, instant now, const struct balance_choice *choice,
                  uint8_t *order);
/* --- what may be sent beyond first requests (balance_budget.c) */

/* balance_asked counts a first request: the others are a share of these. */
void balance_asked(struct balance *balance, instant now, bool is_read);
/* balance_hedge_after tells after how many microseconds an answer of a class is slow: more than 19
 * of 20 take, and at least 2 ms; 10 ms before anything is known. */
uint64_t balance_hedge_after(const struct balance *balance, enum balance_class class);
/* balance_may_hedge and balance_may_retry tell whether one more may be sent, and count it. */
bool balance_may_hedge(struct balance *balance);
bool balance_may_retry(struct balance *balance, instant now);

/* balance_is_ejected tells whether the peer is to be left alone at `now`. Once its time is over it
 * is not ejected while no request to it is in flight: that request is its trial. */
bool balance_is_ejected(const struct balance *balance, instant now, uint64_t id8);
/* balance_ejections counts how often a peer was ejected. */
uint64_t balance_ejections(const struct balance *balance);
/* balance_in_flight counts our own requests to the peer that have not ended. */
uint32_t balance_in_flight(const struct balance *balance, uint64_t id8);

#endif
