/* dns.h: what a DNS server says of the services people run, as one function from the bytes of a
 * query to those of its answer. No sockets, no clock, no memory of earlier queries.
 *
 *   [TAG.]NAME.service.DOMAIN   NAME's instances that answer: A, AAAA, SRV
 *   _NAME._tcp.service.DOMAIN   the same (RFC 2782); _NAME._TAG: those with the tag
 *   NODE.node.DOMAIN            the address of a peer
 *   HEX.addr.DOMAIN             that very address: what SRV records of other machines point to
 *   DOMAIN                      SOA, NS
 *
 * The name of the datacenter may stand before the domain: NAME.service.DATACENTER.DOMAIN.
 *
 * Queries are read as RFC 1035, 2181, 6891 and 9619 say. */
#ifndef GOSSAMER_DNS_H
#define GOSSAMER_DNS_H

#include "bytes.h"
#include "types.h"

#define DNS_UDP_MAX 1232u    /* bytes of an answer: it crosses any network in one piece */
#define DNS_TCP_MAX 65535u   /* bytes: its size is told in 16 bits */
#define DNS_DOMAIN_MAX 128u  /* bytes; names below it need the rest of 255 */
#define DNS_NEAREST_MAX 3u   /* addresses: a client tries them one by one */
#define DNS_SERVERS_MAX 512u /* of SRV records; 64 KiB hold about so many */

/* What came of a query: the codes of RFC 1035 and 6891. */
enum dns_code {
    DNS_OK = 0, /* also: the name is known, and has nothing of that type */
    DNS_MALFORMED = 1,
    DNS_FAILURE = 2, /* nothing is known yet: others may know */
    DNS_UNKNOWN = 3, /* there is no such name */
    DNS_UNSUPPORTED = 4,
    DNS_REFUSED = 5, /* another domain, or another class */
    DNS_VERSION = 16,
    DNS_SILENCE = 256 /* it was no query: there is no answer */
};

/* A domain as it stands in messages, its final zero included. */
struct dns_domain {
    uint8_t size, labels;
    uint8_t bytes[DNS_DOMAIN_MAX];
};

struct catalog;

/* What answers are made from; all of it borrowed. */
struct dns {
    const struct catalog *catalog;
    struct slice datacenter; /* may stand before the domain, as Consul has it */
    bool is_blind;           /* the catalog has not been read yet, so what it lacks may exist */
    bool is_partial;         /* another cell has not answered, so an unknown name may exist there */
    struct dns_domain domain;
    uint64_t self; /* id8 of this peer: it names itself as the server */
    /* How far a peer is, in microseconds there and back; UINT32_MAX: unknown. */
    uint32_t (*distance)(const void *context, uint64_t id8);
    const void *context;
};

struct dns_ask {
    struct slice query;
    bool is_stream; /* it came over TCP, without the two bytes of its size */
    uint64_t draw;  /* random: among equally near instances chance decides */
};

/* dns_domain_read reads "consul" or "svc.example.net."; false: it is no domain, or too long. */
bool dns_domain_read(struct slice text, struct dns_domain *domain);

/* dns_answer writes the answer to `out`, which is empty and has room for DNS_UDP_MAX or DNS_TCP_MAX
 * bytes, and tells its code. With DNS_SILENCE nothing is written. */
enum dns_code dns_answer(const struct dns *dns, const struct dns_ask *ask, struct writer *out);

#endif
