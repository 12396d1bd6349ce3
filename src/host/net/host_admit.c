/* host_admit.c: admission control (docs/internals/requests.md#admission).
 *
 * While the thread always has something to do, a peer has as many requests in work as it completes
 * in SPAN_US: they take about that long, however slow the machine is (Little's law). While it has
 * time left the limit grows, for then requests wait for a disk or for other peers. Requests that it
 * answers alone count until the turn of the loop ends, so that a turn is not longer than that.
 *
 * While the store is stalled, the limit is what the peer completes in STALL_SPAN_US. That is long
 * enough for group commit on a slow disk, and short enough for requests not to time out.
 *
 * Clients beyond the limit wait, the first comes first. When the first has waited for too long the
 * queue will not get shorter by itself: from then on the last comes first, who can still be
 * answered in time, and those at the other end are refused, a few for many that are served.
 *
 * A value of a megabyte is as much work as hundreds of small requests. Such clients have a queue of
 * their own and are let in by bytes: with as many in work as keep disks and peers busy each is done
 * before its time is over, and small requests do not stand behind them. */
#include "host_admit.h"

#include "ensure.h"
#include "hash.h"

#define LIMIT_MIN 64u
#define LIMIT_MAX 8192u
#define GROUP_SHARE 8u   /* requests in flight, up to which a namespace may use the reserve */
#define RESERVE 64u      /* requests beyond the limit */
#define LIMIT_START 256u /* before anything is known */
#define LOOK_US INSTANT_MS(100) /* between looks: a slice of the scheduler is some ms */
#define SPAN_US INSTANT_MS(20)
#define STALL_SPAN_US INSTANT_MS(600)
#define REFUSE_EVERY 16u /* requests served for one that is refused */
#define LADEN_SIZE (64u << 10)
#define LOAD_MAX (4u << 20) /* bytes: at 2 MB/s they are done in the default time of a request */
#define LADEN_WAIT_US                                                                              \
    INSTANT_S(10) /* who has sent so much would rather wait than send it again                     \
                   */

void host_admit_init(struct host_admit *admit, uint64_t wait_max_ms)
{
    *admit = (struct host_admit){.wait_max_us = INSTANT_MS(wait_max_ms), .limit = LIMIT_START};
    list_init(&admit->waiting);
    list_init(&admit->laden);
}

bool host_admit_counts(const struct op *op)
{
    return (op_is_kv(op) && !op_may_wait(op)) || op->kind == OP_UPDATE || op->kind == OP_PROGRAM ||
           op->kind == OP_LIST || op->kind == OP_COLLECTION || op->kind == OP_SCAN ||
           op->kind == OP_RESTORE;
}

uint8_t host_admit_group(const struct op *op)
{
    return (uint8_t)(hash_xxh64(0, op->ns.data, op->ns.size) % UINT8_MAX + 1);
}

bool host_admit_is_laden(size_t size)
{
    return size > LADEN_SIZE;
}

void host_admit_begin(struct host_admit *admit, uint8_t group, size_t size)
{
    admit->by_group[group]++;
    admit->working++;
    admit->load += size;
}

void host_admit_end(struct host_admit *admit, uint8_t group, size_t size, bool is_same_turn)
{
    admit->by_group[group]--;
    ensure(admit->load >= size);
    admit->load -= size;
    ensure(admit->working > admit->answered);
    admit->answered += is_same_turn;
    admit->working -= !is_same_turn;
    admit->done++;
    if (admit->credit < REFUSE_EVERY * LIMIT_MIN)
        admit->credit++;
}

bool host_admit_turn(struct host_admit *admit)
{
    admit->working -= admit->answered;
    admit->answered = 0;
    return (!list_is_empty(&admit->waiting) && admit->working < admit->limit) ||
           (!list_is_empty(&admit->laden) && admit->load < LOAD_MAX);
}

bool host_admit_enter(struct host_admit *admit, struct host_waiter *waiter, instant now)
{
    bool is_laden = host_admit_is_laden(waiter->size);
    struct list *queue = is_laden ? &admit->laden : &admit->waiting;

    if ((is_laden ? admit->load < LOAD_MAX : admit->working < admit->limit) && list_is_empty(queue))
        return true;
    /* The slow requests of one namespace must not keep the others out. */
    if (!is_laden && waiter->group != 0 && admit->by_group[waiter->group] < GROUP_SHARE &&
        admit->working < (admit->limit > LIMIT_START ? admit->limit : LIMIT_START) + RESERVE)
        return true;
    waiter->since = now;
    list_push_back(queue, &waiter->in_waiting);
    return false;
}

static enum host_turn host_admit_next_laden(struct host_admit *admit, instant now,
                                            struct host_waiter **waiter)
{
    bool is_late;

    if (list_is_empty(&admit->laden))
        return HOST_TURN_NONE;
    *waiter = list_entry(admit->laden.next, struct host_waiter, in_waiting);
    is_late = now > (*waiter)->since + LADEN_WAIT_US;
    if (admit->load >= LOAD_MAX && !is_late)
        return HOST_TURN_NONE;
    list_remove(&(*waiter)->in_waiting);
    return is_late ? HOST_TURN_REFUSE : HOST_TURN_SERVE;
}

enum host_turn host_admit_next(struct host_admit *admit, instant now, struct host_waiter **waiter)
{
    struct list *first = admit->waiting.next, *last = admit->waiting.prev;
    enum host_turn turn = host_admit_next_laden(admit, now, waiter);
    bool is_late;

    if (turn != HOST_TURN_NONE || list_is_empty(&admit->waiting))
        return turn;
    *waiter = list_entry(first, struct host_waiter, in_waiting);
    is_late = admit->is_busy &&
              now > (*waiter)->since + ((*waiter)->is_patient ? LADEN_WAIT_US : admit->wait_max_us);
    if (is_late && admit->credit >= REFUSE_EVERY) {
        admit->credit -= REFUSE_EVERY;
        list_remove(first);
        return HOST_TURN_REFUSE;
    }
    if (admit->working >= admit->limit)
        return HOST_TURN_NONE;
    if (is_late)
        *waiter = list_entry(last, struct host_waiter, in_waiting);
    list_remove(&(*waiter)->in_waiting);
    return HOST_TURN_SERVE;
}

static bool host_admit_is_full(const struct host_admit *admit)
{
    return admit->working >= admit->limit || !list_is_empty(&admit->waiting);
}

/* A limit that has grown must be able to fall again without being reached. */
bool host_admit_wants_look(const struct host_admit *admit, instant now)
{
    return (host_admit_is_full(admit) || admit->working >= LIMIT_START ||
            admit->stalled_us > admit->stalled_before) &&
           now >= admit->looked + LOOK_US;
}

void host_admit_look(struct host_admit *admit, instant now, uint64_t busy_us)
{
    uint64_t past = now - admit->looked, limit = admit->limit;
    bool is_stalled = past < 4 * LOOK_US && admit->stalled_us - admit->stalled_before >= past / 2;

    /* After a time without need to look this is the first look of a row. */
    admit->is_busy = past < 4 * LOOK_US && busy_us - admit->busy_us >= past / 4 * 3;
    if (admit->is_busy)
        limit = (3 * limit + admit->done * SPAN_US / past) / 4;
    else if (is_stalled)
        limit = (3 * limit + admit->done * STALL_SPAN_US / past) / 4;
    else if (past < 4 * LOOK_US && host_admit_is_full(admit))
        limit += limit / 2;
    admit->is_busy |= is_stalled;
    admit->stalled_before = admit->stalled_us;
    admit->limit = (uint32_t)(limit < LIMIT_MIN   ? LIMIT_MIN
                              : limit > LIMIT_MAX ? LIMIT_MAX
                                                  : limit);
    admit->looked = now;
    admit->busy_us = busy_us;
    admit->done = 0;
}
