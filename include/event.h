/* event.h: everything that can happen to a node, as plain structs. A recorded list of events is a
 * reproduction. The caller keeps what it passes; the core copies what it retains. */
#ifndef GOSSAMER_EVENT_H
#define GOSSAMER_EVENT_H

#include "op.h"
#include "store.h"
#include "work.h"

/* Names one TCP connection between peers. Outbound ones are numbered by the core (bit 31 clear),
 * inbound ones by the driver (bit 31 set). Never reused within one process. */
typedef uint32_t link_id;
#define LINK_INBOUND 0x80000000u
#define LINK_RELAYED 0x40000000u /* no connection of the driver's: the core relays it */

enum event_kind {
    EVENT_OPENED, /* the store is open under a new actor: the first event, and again after REOPEN */
    EVENT_SEEDS,  /* resolved addresses: the answer to EFFECT_RESOLVE */
    EVENT_DATAGRAM, /* a UDP packet, still sealed */
    EVENT_REFUSED,  /* the kernel says that nobody listens at an address: evidence, not proof */
    EVENT_LINK_UP,  /* a connection stands (inbound: somebody dialled us) */
    EVENT_LINK_DOWN,
    EVENT_STREAM,    /* bytes of a link as they came, still sealed */
    EVENT_LINK_ROOM, /* the kernel took bytes: credit for bulk transfer */
    EVENT_REQUEST,   /* a client's operation */
    EVENT_CANCEL,    /* the client is gone; a write already sent goes on */
    EVENT_STORED,    /* exactly one per EFFECT_WRITE */
    EVENT_LOADED,    /* exactly one per EFFECT_READ */
    EVENT_KEYRING,   /* exactly one per EFFECT_KEYRING */
    EVENT_TIMER,     /* nothing but the time; early or late is harmless */
    EVENT_DRAIN,     /* the process will end soon: other peers should coordinate requests */
    EVENT_STOP,      /* the process is to end: answered by EFFECT_STOP, with CLOSED */
    EVENT_TAKEN,     /* the client took all that was said under a ticket that stays open */
    EVENT_COUNTED,   /* exactly one per EFFECT_COUNT, at once */
    EVENT_CHECKED,   /* exactly one per EFFECT_CHECK, within its timeout and a second */
    EVENT_SPENT,  /* requests that clients of the proxy made: EFFECT_SPENT follows, or does not */
    EVENT_WORKED, /* exactly one per EFFECT_WORK; the driver may have cancelled it */
};

/* What a client of the proxy has asked for, at a route with a rate (bucket.h). */
struct spent {
    uint64_t name;
    uint64_t level;    /* EFFECT: of all peers together */
    uint32_t requests; /* EVENT: here, since the last time */
    uint32_t rate;     /* he may make so many a minute; 0: `name` is a page that has changed */
};

struct event {
    enum event_kind kind;
    instant now; /* monotonic, us */
    uint64_t
        wall_ms; /* wall clock; only ever advances the hybrid clock and dates things for people */
    uint16_t wall_us; /* microseconds within that millisecond */
    union {
        struct {
            uint64_t boot_counter;
            uint64_t actor;     /* new at every opening, never 0 */
            bool is_recovering; /* the store may lack rows: takes writes, does not count in reads */
            bool is_damaged;    /* it is known to have lost commits, which a crash does not cause */
        } opened;
        struct {
            const struct address *addresses;
            uint32_t count;
        } seeds;
        struct {
            struct address from;
            struct slice bytes;
        } datagram;
        struct {
            struct address address;
        } refused;
        struct {
            link_id link;
            struct address address; /* LINK_UP inbound: the remote's; not a mesh address */
            enum status reason;     /* LINK_DOWN: CLOSED, REFUSED, UNREACHABLE, IO */
        } link;
        struct {
            link_id link;
            struct slice bytes;
        } stream;
        struct {
            link_id link;
            uint32_t unsent; /* bytes still queued in the driver */
        } room;
        struct {
            ticket ticket;
            struct op op;
        } request;
        struct {
            ticket ticket;
        } cancel; /* CANCEL, TAKEN */
        struct {
            uint64_t write;     /* write ticket */
            enum status status; /* OK durable; NO_SPACE certainly not; UNKNOWN_OUTCOME */
        } stored;
        struct {
            uint64_t stamp, by; /* of the ring that was to be written */
            enum status status; /* OK durable; else it is not */
        } keyring;
        struct {
            uint64_t name, marked, asker; /* as the effect has them */
            uint32_t requests;
        } counted;
        struct {
            const struct spent *rows;
            uint32_t count;
        } spent;
        struct {
            uint64_t number;
            uint8_t health;      /* enum health */
            struct slice output; /* what it said, or why it did not answer */
        } checked;
        struct {
            uint64_t read;      /* read ticket */
            enum status status; /* OK more follows, END, MISSING (point), CORRUPT, IO */
            const struct store_row *rows;
            uint32_t count;
        } loaded;
        const struct work *work;
    };
};

#endif
