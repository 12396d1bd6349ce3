/* node_txn_record.c: where the record of a transaction is stored (docs/internals/transactions.md).
 *
 * A peer that finds a locked key knows only the transaction's name, so the name says where the
 * record is. A plain name means the namespace `_txn`, which has the cluster's number of replicas.
 * A marked name has an odd timestamp, and its actor ends in NAME_MARK and a number of replicas: the
 * record is in `_txn1` to `_txn7`. Clocks issue odd timestamps only above one from the far future.
 * The name of a large transaction is marked too, so that other peers wait longer for its locks. */
#include "field.h"
#include "node_txn_impl.h"

#define NAME_SUFFIX UINT64_C(0xffff) /* the bits of the actor that a marked name replaces */
#define NAME_MARK UINT64_C(0x5ad0)
#define NAME_REPLICAS UINT64_C(7)
#define NAME_LARGE UINT64_C(8) /* set if the transaction has more than TXN_PARTS_MAX keys */
#define NAME_TRIES 8u          /* for each peer, to find a name whose record is well placed */
#define NAME_PEERS_MAX 16u

_Static_assert(REPLICAS_MAX <= NAME_REPLICAS, "a name holds a number of replicas");

static bool name_is_marked(const struct dot *name)
{
    return name->stamp & 1 &&
           (name->actor & NAME_SUFFIX & ~(NAME_REPLICAS | NAME_LARGE)) == NAME_MARK;
}

bool node_txn_is_large(const struct dot *name)
{
    return name_is_marked(name) && name->actor & NAME_LARGE;
}

bool node_txn_is_from(const struct dot *name, uint64_t actor)
{
    uint64_t ignored = name_is_marked(name) ? NAME_SUFFIX : 0;

    return (name->actor | ignored) == (actor | ignored);
}

struct txn_part node_txn_record(const struct dot *name, char key[TXN_RECORD_NAME])
{
    uint8_t bytes[TXN_RECORD_NAME / 2];
    uint64_t replicas = name_is_marked(name) ? name->actor & NAME_REPLICAS : 0;

    bytes_store_u64(bytes, name->actor);
    bytes_store_u64(bytes + 8, name->stamp);
    field_put_hex(bytes, sizeof(bytes), key);
    return (struct txn_part){.ns = txn_record_namespace((uint8_t)replicas),
                             .key = slice_of(key, TXN_RECORD_NAME)};
}

bool node_txn_record_name(struct slice key, struct dot *name)
{
    return field_hex(slice_of(key.data, 16), &name->actor) == 16 &&
           field_hex(slice_of(key.data + 16, key.size - 16), &name->stamp) == 16;
}

uint8_t node_txn_replicas(const struct node *node, struct slice request)
{
    struct reader in = reader_over(request);
    struct txn_part part;
    unsigned most = 0;

    while (txn_part_take(&in, &part)) {
        unsigned class = node_class(node, part.ns);

        most = class > most ? class : most;
    }
    return most > node->founding.replicas && node_cell_depth(node) == 0 ? (uint8_t)most : 0;
}

/* Returns the class for the record of a request: the one with the most replicas. Idempotency keys
 * cannot use this function, because a retry must find them after a change of replicas too. */
static uint8_t record_class(const struct node *node, struct slice request)
{
    struct reader in = reader_over(request);
    struct txn_part part;
    unsigned best = 0;

    if (place_factors(node->place) == 0)
        return node_txn_replicas(node, request);
    while (txn_part_take(&in, &part)) {
        unsigned class = node_class(node, part.ns);

        if (place_replicas(node->place, class) > place_replicas(node->place, best))
            best = class;
    }
    return (uint8_t)best;
}

struct txn_owners node_txn_owners(struct node *node, struct slice ns, struct slice key)
{
    uint64_t prefix = node_key_prefix(node, ns, key);
    struct txn_owners count = {0};
    struct place_owners owners;

    if (!node->place || !node_key_is_in_cell(node, prefix))
        return count;
    owners = place_owners(node->place, place_partition(node->place, prefix));
    count.quorum = owners.base_count > 0 ? (uint8_t)(owners.base_count / 2 + 1) : 0;
    for (uint8_t i = 0; i < owners.base_count; i++) {
        uint64_t id8 = owners.peers[i].id8;

        if (node_peer_is_up(node, id8))
            count.reachable++;
    }
    count.is_first = owners.base_count > 0 && owners.peers[0].id8 == node->self;
    count.has_spare = count.reachable > count.quorum;
    return count;
}

static struct dot name_next(struct node *node, const struct node_txn *txn, uint8_t replicas)
{
    uint64_t stamp = node_order_next(node, txn->name_floor);
    uint64_t mark = replicas | (txn->count > TXN_PARTS_MAX ? NAME_LARGE : 0);

    if (mark == 0)
        return (struct dot){node->actor, stamp};
    return (struct dot){(node->actor & ~NAME_SUFFIX) | NAME_MARK | mark, stamp | 1};
}

/* The coordinator does not seek to be an owner that the record's quorum cannot do without: its
 * failure would then leave the transaction's keys locked until it returns. */
void node_txn_name(struct node *node, struct node_txn *txn, bool will_commit)
{
    uint8_t replicas = record_class(node, blob_slice(txn->request));
    struct dot name = txn->name = name_next(node, txn, replicas);
    uint32_t peers = will_commit ? place_count(node->place) : 0;

    for (uint32_t i = 0; i < NAME_TRIES * (peers < NAME_PEERS_MAX ? peers : NAME_PEERS_MAX); i++) {
        char key[TXN_RECORD_NAME];
        struct txn_part record = node_txn_record(&name, key);
        struct txn_owners owners = node_txn_owners(node, record.ns, record.key);

        if (owners.reachable >= owners.quorum) {
            txn->name = name;
            if (owners.is_first && owners.quorum > 1)
                node->above->prepare_record(node, record.ns, record.key);
            if (owners.is_first || !owners.has_spare)
                return;
        }
        name = name_next(node, txn, replicas);
    }
}
