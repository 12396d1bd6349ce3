/* sim_edge_history.c: checks the list-append history by its dependency graph (Adya; Kingsbury and
 * Alvaro's Elle). The final value of a key is the order of its writes, and every read must be a
 * prefix of it. That gives the write-write, write-read and read-write dependencies.
 *
 *   F1  an acknowledged transaction is applied exactly once, a refused one never, and any other
 *       completely or not at all
 *   F2  the dependencies and the order in real time have no cycle: strict serializability
 *   F3  that remains so with the order of the requests on each connection
 *
 * A transaction with an unknown outcome never completes, so nothing is ordered after it in time. */
#include "sim_edge_history.h"

#define KEYS_MAX 4096u
#define ACTIVE_KEYS 4u    /* per store */
#define RETIRE_LENGTH 20u /* a key of this length is replaced by a new one */
#define RETIRE_DRAWS 200u /* so is a key that was drawn this often */

struct history_key {
    enum front_store store;
    bool is_final; /* `order` is complete */
    uint32_t draws, length;
    size_t stored_size;                /* of the longest value on any disk */
    uint32_t order[FRONT_APPENDS_MAX]; /* the longest value that was read */
};

struct front_history {
    struct front *front;
    struct history_key keys[KEYS_MAX];
    uint32_t key_count;
    uint32_t active[FRONT_STORE_COUNT][ACTIVE_KEYS]; /* 0: none yet */
    uint32_t known[KEYS_MAX];                        /* the greatest length that was reported */
    struct front_txn txns[FRONT_IDS_MAX];            /* by id, from 1 */
    uint32_t txn_count;
    uint32_t completed[FRONT_IDS_MAX]; /* ids of successful transactions, in order of completion */
    uint32_t completed_count;
    uint32_t last_sent[FRONT_CLIENTS_MAX]; /* the id of each client's latest transaction */
};

struct front_history *front_history_new(struct front *front)
{
    struct front_history *history = calloc(1, sizeof(*history));

    ensure(history != NULL);
    history->front = front;
    return history;
}

void front_history_delete(struct front_history *history)
{
    free(history);
}

/* --- recording */

uint32_t front_history_new_key(struct front_history *history, enum front_store store)
{
    uint32_t key = ++history->key_count;

    ensure(key < KEYS_MAX);
    history->keys[key].store = store;
    return key;
}

void front_history_keys(struct front_history *history, enum front_store store, uint32_t *keys,
                        uint32_t count)
{
    uint32_t *active = history->active[store];

    ensure(count <= ACTIVE_KEYS);
    prng_shuffle(&history->front->rng, active, ACTIVE_KEYS, sizeof(*active));
    for (uint32_t i = 0; i < count; i++) {
        if (!active[i] || history->known[active[i]] >= RETIRE_LENGTH ||
            history->keys[active[i]].draws >= RETIRE_DRAWS)
            active[i] = front_history_new_key(history, store);
        history->keys[active[i]].draws++;
        keys[i] = active[i];
    }
}

enum front_store front_history_store(const struct front_history *history, uint32_t key)
{
    return history->keys[key].store;
}

struct front_txn *front_txn_begin(struct front_client *client)
{
    struct front_history *history = client->front->history;
    uint32_t id = ++history->txn_count, last = history->last_sent[client->index];

    ensure(id < FRONT_IDS_MAX);
    history->txns[id] =
        (struct front_txn){.id = id,
                           .client = client->index,
                           .session = client->session,
                           .previous = history->txns[last].session == client->session ? last : 0,
                           .after = history->completed_count};
    history->last_sent[client->index] = id;
    return &history->txns[id];
}

struct front_txn *front_txn_find(struct front_client *client, uint32_t id)
{
    return &client->front->history->txns[id];
}

struct front_op *front_txn_add(struct front_txn *txn, uint32_t key, bool is_append)
{
    ensure(txn->count < FRONT_OPS_MAX);
    txn->ops[txn->count] = (struct front_op){.key = key, .other = key, .is_append = is_append};
    return &txn->ops[txn->count++];
}

/* Notes that a read showed `token` at `index` of the key. */
static void history_see(struct front_client *client, uint32_t number, uint32_t index,
                        const char *token)
{
    struct front_history *history = client->front->history;
    struct history_key *key = &history->keys[number];
    char *end;
    unsigned long id = strtoul(token, &end, 10);

    if (end != token + FRONT_TOKEN_SIZE - 1 || *end != ',' || id == 0 || id > history->txn_count ||
        index >= FRONT_APPENDS_MAX)
        sim_fail(client->front->sim, "F1: k%u holds '%.6s', which no client wrote", number, token);
    else if (index == key->length)
        key->order[key->length++] = (uint32_t)id;
    else if (index < key->length && key->order[index] != id)
        sim_fail(
            client->front->sim,
            "F1: lost update: client-%u reads %lu at index %u of k%u, where %u was read before",
            client->index, id, index, number, key->order[index]);
}

static void history_note_length(struct front_client *client, struct front_op *op, size_t length)
{
    uint32_t *known = &client->front->history->known[op->key];

    op->has_length = true;
    op->length = (uint32_t)length;
    *known = op->length > *known ? op->length : *known;
}

void front_txn_observe_text(struct front_client *client, struct front_op *op, const char *text)
{
    size_t size = strlen(text);

    for (uint32_t i = 0; i * FRONT_TOKEN_SIZE < size; i++)
        history_see(client, op->key, i, text + i * FRONT_TOKEN_SIZE);
    history_note_length(client, op, size / FRONT_TOKEN_SIZE);
}

void front_txn_observe(struct front_client *client, struct front_op *op, const json_t *value)
{
    bool is_list = front_history_store(client->front->history, op->key) == FRONT_LISTS;

    if (json_is_integer(value)) {
        history_note_length(client, op,
                            (size_t)front_number(value) / (is_list ? 1 : FRONT_TOKEN_SIZE));
    } else if (json_is_array(value)) {
        for (uint32_t i = 0; i < json_array_size(value); i++)
            history_see(client, op->key, i, front_text(json_array_get(value, i)));
        history_note_length(client, op, json_array_size(value));
    } else {
        front_txn_observe_text(client, op, front_text(value));
    }
}

void front_txn_end(struct front_client *client, struct front_txn *txn, enum front_outcome outcome)
{
    struct front_history *history = client->front->history;

    txn->outcome = outcome;
    if (client->front->sim->is_verbose)
        fprintf(stderr, "           client-%u transaction %u: %s\n", client->index, txn->id,
                outcome == FRONT_DONE      ? "done"
                : outcome == FRONT_REFUSED ? "refused"
                                           : "unknown");
    if (outcome != FRONT_DONE)
        return;
    history->completed[history->completed_count++] = txn->id;
    for (uint32_t i = 0; i < txn->count; i++)
        client->successes += txn->ops[i].is_append;
}

void front_history_stored(struct front_history *history, struct slice name, struct slice value)
{
    char text[FRONT_VALUE_SIZE], *end;
    unsigned long key;
    uint32_t id;

    (void)snprintf(text, sizeof(text), "%.*s", (int)name.size, name.data);
    key = strtoul(text + 1, &end, 10);
    if (text[0] != 'k' || *end || key == 0 || key > history->key_count ||
        history->keys[key].store != FRONT_STRINGS || value.size <= history->keys[key].stored_size)
        return;
    history->keys[key].stored_size = value.size;
    id = ++history->txn_count;
    ensure(id < FRONT_IDS_MAX);
    history->txns[id] = (struct front_txn){.id = id, .outcome = FRONT_DONE};
    (void)snprintf(text, sizeof(text), "%.*s", (int)value.size, value.data);
    front_txn_observe_text(&history->front->clients[0],
                           front_txn_add(&history->txns[id], (uint32_t)key, false), text);
    history->completed[history->completed_count++] = id;
    if (history->front->sim->is_verbose)
        fprintf(stderr, "           transaction %u: k%lu is stored as %s\n", id, key, text);
}

void front_history_audit(struct front_client *client, enum front_store store,
                         json_t *(*read)(struct front_client *client, uint32_t key))
{
    struct front_history *history = client->front->history;
    struct sim *sim = client->front->sim;

    for (uint32_t i = 1; i <= history->key_count && !sim->failure[0]; i++) {
        struct history_key *key = &history->keys[i];
        struct front_op op = {.key = i};
        json_t *value;

        if (key->store != store || key->is_final || !(value = read(client, i)))
            continue;
        front_txn_observe(client, &op, value);
        json_decref(value);
        key->is_final = true;
        if (op.length < history->known[i])
            sim_fail(sim, "F1: lost update: k%u ends with %u elements, but it had %u before", i,
                     op.length, history->known[i]);
    }
}

/* --- F1: which transactions were applied */

/* Returns how often the transaction appears in the key, and its last index there. */
static uint32_t history_count(const struct history_key *key, uint32_t id, uint32_t *index)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < key->length; i++)
        if (key->order[i] == id) {
            *index = i;
            count++;
        }
    return count;
}

/* Checks that the reads of a transaction see its own earlier appends and not its later ones. */
static void history_check_own(struct front_history *history, const struct front_txn *txn,
                              uint32_t append, uint32_t index)
{
    for (uint32_t i = 0; i < txn->count; i++) {
        const struct front_op *op = &txn->ops[i];

        if (op->has_length && op->key == txn->ops[append].key &&
            op->length != index + (i >= append))
            sim_fail(
                history->front->sim,
                "F1: transaction %u is at index %u of k%u, but saw the length %u %s its append",
                txn->id, index, op->key, op->length, i >= append ? "after" : "before");
    }
}

/* Returns the number of the transaction's appends that are in the final state. */
static uint32_t history_check_applied(struct front_history *history, struct front_txn *txn)
{
    struct sim *sim = history->front->sim;
    uint32_t appends = 0, applied = 0;

    for (uint32_t i = 0; i < txn->count; i++) {
        struct front_op *op = &txn->ops[i];
        uint32_t index = 0, count;

        if (!op->is_append)
            continue;
        count = history_count(&history->keys[op->key], txn->id, &index);
        if (count == 0 && txn->outcome != FRONT_DONE) {
            op->key = op->other;
            count = history_count(&history->keys[op->key], txn->id, &index);
        }
        appends++;
        applied += count;
        if (count > 1)
            sim_fail(sim, "F1: transaction %u was applied to k%u twice", txn->id, op->key);
        else if (count == 0 && txn->outcome == FRONT_DONE)
            sim_fail(sim, "F1: lost update: k%u lacks the acknowledged transaction %u", op->key,
                     txn->id);
        else if (count == 1 && txn->outcome == FRONT_REFUSED)
            sim_fail(sim, "F1: transaction %u was refused, but k%u has it", txn->id, op->key);
        else if (count == 1)
            history_check_own(history, txn, i, index);
    }
    if (applied != 0 && applied != appends)
        sim_fail(sim, "F1: transaction %u was applied to %u of its %u keys", txn->id, applied,
                 appends);
    return applied;
}

/* --- F2, F3: the graph. Nodes 1 to txn_count are the transactions. Real time is a chain of further
 * nodes, one for each completion, so that it needs no edge for every pair of transactions. */

struct history_edge {
    uint32_t from, to;
    uint32_t next;     /* the next edge with the same `from`, or 0 */
    const char *label; /* the kind of dependency */
    uint32_t key;      /* of a dependency through data, else 0 */
};

struct history_graph {
    struct history_edge *edges; /* from index 1 */
    uint32_t edge_count, node_count;
    uint32_t *first; /* each node's first outgoing edge */
    uint32_t *via;   /* for a search: the edge by which each node was reached */
    uint32_t *queue; /* for a search */
};

static void graph_add(struct history_graph *graph, struct history_edge edge)
{
    if (edge.from == edge.to)
        return;
    edge.next = graph->first[edge.from];
    graph->first[edge.from] = ++graph->edge_count;
    graph->edges[graph->edge_count] = edge;
}

/* Searches breadth-first for a path from `start` to itself, which `via` then holds backwards. */
static bool graph_has_cycle_at(struct history_graph *graph, uint32_t start)
{
    uint32_t head = 0, tail = 0;

    memset(graph->via, 0, graph->node_count * sizeof(*graph->via));
    graph->queue[tail++] = start;
    while (head < tail && !graph->via[start])
        for (uint32_t e = graph->first[graph->queue[head++]]; e; e = graph->edges[e].next)
            if (!graph->via[graph->edges[e].to]) {
                graph->via[graph->edges[e].to] = e;
                graph->queue[tail++] = graph->edges[e].to;
            }
    return graph->via[start] != 0;
}

/* Tells whether a topological sort (Kahn's algorithm) reaches every node. */
static bool graph_is_acyclic(struct history_graph *graph)
{
    uint32_t *inputs = graph->via, head = 0, tail = 0;

    memset(inputs, 0, graph->node_count * sizeof(*inputs));
    for (uint32_t e = 1; e <= graph->edge_count; e++)
        inputs[graph->edges[e].to]++;
    for (uint32_t node = 0; node < graph->node_count; node++)
        if (inputs[node] == 0)
            graph->queue[tail++] = node;
    while (head < tail)
        for (uint32_t e = graph->first[graph->queue[head++]]; e; e = graph->edges[e].next)
            if (--inputs[graph->edges[e].to] == 0)
                graph->queue[tail++] = graph->edges[e].to;
    return tail == graph->node_count;
}

/* Tells whether the graph has a cycle, and describes one in `text` (FRONT_TEXT_SIZE bytes). */
static bool history_find_cycle(const struct front_history *history, struct history_graph *graph,
                               char *text)
{
    uint32_t start = 1, node;

    if (graph_is_acyclic(graph))
        return false;
    while (!graph_has_cycle_at(graph, start))
        start++;
    node = start;
    text[0] = 0;
    do {
        const struct history_edge *edge = &graph->edges[graph->via[node]];

        if (node <= history->txn_count && edge->key)
            front_add(text, "%u follows (%s k%u) ", node, edge->label, edge->key);
        else if (node <= history->txn_count)
            front_add(text, "%u follows (%s) ", node, edge->label);
        node = edge->from;
    } while (node != start && strlen(text) < FRONT_TEXT_SIZE / 2);
    front_add(text, "%u", start);
    return true;
}

static void history_add_data(struct front_history *history, struct history_graph *graph,
                             const struct front_txn *txn)
{
    for (const struct front_op *op = txn->ops; op < txn->ops + txn->count; op++) {
        const struct history_key *key = &history->keys[op->key];

        if (op->is_append || !op->has_length)
            continue;
        if (op->length > 0)
            graph_add(graph, (struct history_edge){key->order[op->length - 1], txn->id, 0,
                                                   "write-read", op->key});
        if (op->length < key->length)
            graph_add(graph, (struct history_edge){txn->id, key->order[op->length], 0, "read-write",
                                                   op->key});
    }
}

static void history_add_time(struct front_history *history, struct history_graph *graph,
                             const bool *is_applied)
{
    uint32_t base = history->txn_count; /* node base + n: n transactions have completed */

    for (uint32_t n = 1; n <= history->completed_count; n++) {
        graph_add(graph, (struct history_edge){history->completed[n - 1], base + n, 0, "time", 0});
        if (n > 1)
            graph_add(graph, (struct history_edge){base + n - 1, base + n, 0, "time", 0});
    }
    for (uint32_t id = 1; id <= history->txn_count; id++)
        if (is_applied[id] && history->txns[id].after > 0)
            graph_add(graph,
                      (struct history_edge){base + history->txns[id].after, id, 0, "real time", 0});
}

static void history_add_sessions(struct front_history *history, struct history_graph *graph,
                                 const bool *is_applied)
{
    for (uint32_t id = 1; id <= history->txn_count; id++) {
        uint32_t previous = history->txns[id].previous;

        while (previous && history->txns[previous].outcome != FRONT_DONE)
            previous = history->txns[previous].previous;
        if (is_applied[id] && previous)
            graph_add(graph, (struct history_edge){previous, id, 0, "same connection", 0});
    }
}

static void history_check_graph(struct front_history *history, const bool *is_applied)
{
    char cycle[FRONT_TEXT_SIZE];
    uint32_t nodes = 1 + history->txn_count + history->completed_count;
    struct history_graph graph = {
        .edges =
            calloc(1 + (size_t)history->txn_count * (2 * FRONT_OPS_MAX + 4), sizeof(*graph.edges)),
        .node_count = nodes,
        .first = calloc(nodes, sizeof(uint32_t)),
        .via = calloc(nodes, sizeof(uint32_t)),
        .queue = calloc(nodes + 1, sizeof(uint32_t))};

    ensure(graph.edges && graph.first && graph.via && graph.queue);
    for (uint32_t i = 1; i <= history->key_count; i++)
        for (uint32_t *at = history->keys[i].order + 1;
             at < history->keys[i].order + history->keys[i].length; at++)
            graph_add(&graph, (struct history_edge){at[-1], *at, 0, "write-write", i});
    for (uint32_t id = 1; id <= history->txn_count; id++)
        if (is_applied[id])
            history_add_data(history, &graph, &history->txns[id]);
    if (history_find_cycle(history, &graph, cycle))
        sim_fail(history->front->sim, "F2: not serializable: transaction %s", cycle);
    history_add_time(history, &graph, is_applied);
    if (history_find_cycle(history, &graph, cycle))
        sim_fail(history->front->sim, "F2: not strictly serializable: transaction %s", cycle);
    history_add_sessions(history, &graph, is_applied);
    if (history_find_cycle(history, &graph, cycle))
        sim_fail(history->front->sim,
                 "F3: requests of a connection ran out of order: transaction %s", cycle);
    free(graph.edges);
    free(graph.first);
    free(graph.via);
    free(graph.queue);
}

void front_history_check(struct front_history *history)
{
    struct sim *sim = history->front->sim;
    uint32_t stored = 0, explained = 0;
    bool *is_applied;

    for (uint32_t i = 1; i <= history->key_count; i++) {
        if (!history->keys[i].is_final) {
            sim_fail(sim, "F9: k%u has had no final read", i);
            return;
        }
        stored += history->keys[i].length;
    }
    is_applied = calloc(history->txn_count + 1, sizeof(*is_applied));
    ensure(is_applied != NULL);
    for (uint32_t id = 1; id <= history->txn_count; id++) {
        uint32_t applied = history_check_applied(history, &history->txns[id]);

        is_applied[id] = applied > 0 || history->txns[id].outcome == FRONT_DONE;
        explained += applied;
    }
    if (stored != explained)
        sim_fail(sim, "F1: %u elements are in keys that their transactions did not append to",
                 stored - explained);
    if (!sim->failure[0] && stored == explained)
        history_check_graph(history, is_applied);
    free(is_applied);
}
