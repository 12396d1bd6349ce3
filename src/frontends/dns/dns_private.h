/* dns_private.h: what the files of this room share: a query that was read (dns.c), whom its name
 * means (dns_find.c), and the records of the answer (dns_record.c). */
#ifndef GOSSAMER_DNS_PRIVATE_H
#define GOSSAMER_DNS_PRIVATE_H

#include "catalog.h"
#include "dns.h"

#define HEAD_SIZE 12u /* bytes before the question */
#define LABELS_MAX 128u

enum dns_type {
    TYPE_A = 1,
    TYPE_NS = 2,
    TYPE_CNAME = 5,
    TYPE_SOA = 6,
    TYPE_AAAA = 28,
    TYPE_SRV = 33,
    TYPE_OPT = 41,
    TYPE_IXFR = 251,
    TYPE_AXFR = 252,
    TYPE_ANY = 255
};

struct dns_query {
    uint16_t id, flags;
    struct slice question; /* name, type and class; empty: it could not be read */
    uint8_t labels[LABELS_MAX];
    unsigned label_count; /* where they begin in the question, the root not among them */
    uint16_t type, class;
    bool has_opt, wants_dnssec; /* as RFC 3225 has it: the bit is copied */
    uint8_t version;            /* of EDNS */
    uint16_t room;              /* bytes of an answer over UDP */
};

/* dns_label returns the text of a label of the question. */
struct slice dns_label(const struct dns_query *query, unsigned index);

/* --- dns_find.c */

/* A place where a service, or a peer, can be reached. */
struct dns_server {
    const struct catalog_peer *peer; /* its address is that of a peer, whose name finds it */
    struct address address;          /* family 0: it is known by `host` alone */
    struct slice host;
    uint16_t port, weight;
    bool is_service; /* only instances have SRV records */
    bool is_again;   /* an earlier one has the same address */
    uint16_t named;  /* where its name stands in the answer; 0: too far for a pointer */
};

struct dns_found {
    bool is_known; /* the name exists, whatever there is of it */
    unsigned count, max;
    uint16_t type;     /* that is asked for */
    bool has_address;  /* of whatever family */
    struct slice host; /* the nearest one that has only a name */
    uint64_t host_key;
    uint64_t keys[DNS_SERVERS_MAX]; /* the nearer the less, then by chance */
    uint64_t prints[DNS_SERVERS_MAX], places[DNS_SERVERS_MAX]; /* hashes: with the port, without */
    struct dns_server servers[DNS_SERVERS_MAX];
};

/* dns_find tells what the first `count` labels of a question mean, those before the domain. */
void dns_find(const struct dns *dns, const struct dns_query *query, uint64_t draw, unsigned count,
              struct dns_found *found);

/* --- dns_record.c */

struct dns_reply {
    const struct dns *dns;
    struct writer *out;
    uint16_t owner;  /* the offset of the name that is being answered: after a CNAME, its target */
    uint16_t domain; /* where it stands in the question */
    uint16_t counts[3]; /* answers, authority, additional records */
    unsigned section;   /* of them, the one that is written */
    bool is_cut;
};

/* Each of these appends one record to the present section; false: it does not fit, and nothing was
 * written. */
bool dns_write_address(struct dns_reply *reply, const struct dns_server *server);
bool dns_write_srv(struct dns_reply *reply, struct dns_server *server);
/* dns_write_alias takes an encoded name, and makes it the owner of further answers. */
bool dns_write_alias(struct dns_reply *reply, struct slice name);
bool dns_write_soa(struct dns_reply *reply, bool is_denial);
/* The server of the domain is this peer; `named` is filled in for its address. */
bool dns_write_ns(struct dns_reply *reply, struct dns_server *self);
/* dns_write_host spells a name that somebody registered; false: it is none. */
bool dns_write_host(struct writer *out, struct slice host);

#endif
