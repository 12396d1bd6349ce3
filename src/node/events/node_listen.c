/* node_listen.c: the clients of this peer that listen, and what to.
 *
 *   names["news"] --> channel --tap--tap--tap        a tap is one client on one name
 *                               |    |    |
 *   by_client[7]  --> listener -'    |    |          its ticket: what it hears is an answer to the
 *   by_client[9]  --> listener ------+----'          first question it ever asked
 *
 * Others need not know who listens here: node_publish.c tells why. */
#include <stdlib.h>

#include "glob.h"
#include "node_channel_impl.h"

#define MAP_ENTRY 128u /* bytes that a map needs for a name, beside the name */

struct node_channel {
    enum listen_kind kind;
    struct list taps;
    uint32_t count; /* of them */
    uint16_t size;
    uint8_t name[];
};

struct node_listener {
    uint64_t client; /* number of the edge's */
    ticket ticket;
    struct list taps;
    uint32_t counts[LISTEN_KINDS]; /* of them */
    instant since;                 /* it has had a channel or pattern without interruption */
};

struct node_tap {
    struct list in_channel, in_listener;
    struct node_channel *channel;
    struct node_listener *listener;
};

/* A request that is answered when all peers have begun to send their keyspace events. */
struct listen_delayed {
    struct list in_delayed;
    ticket ticket;
    struct op op;
    struct blob *memory;
};

static bool node_channels_open(struct node *node)
{
    struct node_channels *channels = node->state.channels;

    for (unsigned kind = 0; kind < LISTEN_KINDS; kind++)
        node_map_init(node, &channels->names[kind], LISTEN_BYTES_MAX / MAP_ENTRY);
    node_map_init(node, &channels->by_client, LISTENERS_MAX);
    node_map_init(node, &channels->by_ticket, LISTENERS_MAX);
    node_map_init(node, &channels->recent, NOTIFY_RECENT_MAX);
    node_map_init(node, &channels->streams, WITNESS_STREAMS_MAX);
    list_init(&channels->delayed);
    list_init(&channels->receivers);
    return true;
}

static struct slice listen_name(const struct node_channel *channel)
{
    return slice_of(channel->name, channel->size);
}

static size_t listen_cost(size_t name_size)
{
    return sizeof(struct node_channel) + MAP_ENTRY + 2 * name_size;
}

/* What its client is told that it listens to. */
static uint32_t listen_total(const struct node_listener *listener, enum listen_kind kind)
{
    return kind == LISTEN_SHARD || kind == LISTEN_KEYS
               ? listener->counts[kind]
               : listener->counts[LISTEN_CHANNEL] + listener->counts[LISTEN_PATTERN];
}

static bool listen_is_subscriber(const struct node_listener *listener)
{
    return listen_total(listener, LISTEN_CHANNEL) + listen_total(listener, LISTEN_SHARD) > 0;
}

bool node_listen_has_subscribers(const struct node *node)
{
    const struct map *names = node->state.channels->names;

    return names[LISTEN_CHANNEL].count + names[LISTEN_PATTERN].count + names[LISTEN_SHARD].count >
           0;
}

/* --- names */

/* Nobody listens to it any more, or somebody was about to. */
static void listen_forget(struct node_channels *channels, struct node_channel *channel)
{
    ensure(channel->count == 0);
    (void)map_remove(&channels->names[channel->kind], listen_name(channel));
    channels->bytes -= listen_cost(channel->size);
    free(channel);
}

static struct node_channel *listen_channel(struct node_channels *channels, enum listen_kind kind,
                                           struct slice name)
{
    struct node_channel *channel = map_get(&channels->names[kind], name);

    if (channel || name.size > CHANNEL_SIZE_MAX ||
        channels->bytes + listen_cost(name.size) > LISTEN_BYTES_MAX)
        return channel;
    channel = calloc(1, sizeof(*channel) + name.size);
    if (!channel)
        return NULL;
    channel->kind = kind;
    channel->size = (uint16_t)name.size;
    if (name.size > 0)
        memcpy(channel->name, name.data, name.size);
    list_init(&channel->taps);
    if (map_put(&channels->names[kind], listen_name(channel), channel) != STATUS_OK) {
        free(channel);
        return NULL;
    }
    channels->bytes += listen_cost(name.size);
    return channel;
}

/* --- taps */

/* Many clients listen to one name, and one client to many; seldom both. */
static struct node_tap *listen_find(const struct node_listener *listener,
                                    const struct node_channel *channel)
{
    if (listener->counts[channel->kind] < channel->count) {
        list_each (struct node_tap, tap, &listener->taps, in_listener)
            if (tap->channel == channel)
                return tap;
        return NULL;
    }
    list_each (struct node_tap, tap, &channel->taps, in_channel)
        if (tap->listener == listener)
            return tap;
    return NULL;
}

/* False: there is no room. */
static bool listen_begin(struct node_channels *channels, struct node_listener *listener,
                         enum listen_kind kind, struct slice name)
{
    struct node_channel *channel = listen_channel(channels, kind, name);
    struct node_tap *tap = channel ? listen_find(listener, channel) : NULL;

    if (!channel || tap)
        return channel != NULL;
    if (channels->bytes + sizeof(*tap) <= LISTEN_BYTES_MAX)
        tap = calloc(1, sizeof(*tap));
    if (!tap) {
        if (channel->count == 0)
            listen_forget(channels, channel);
        return false;
    }
    channels->bytes += sizeof(*tap);
    tap->channel = channel;
    tap->listener = listener;
    list_push_back(&channel->taps, &tap->in_channel);
    list_push_back(&listener->taps, &tap->in_listener);
    channel->count++;
    listener->counts[kind]++;
    return true;
}

static void listen_end(struct node_channels *channels, struct node_tap *tap)
{
    struct node_channel *channel = tap->channel;

    list_remove(&tap->in_channel);
    list_remove(&tap->in_listener);
    tap->listener->counts[channel->kind]--;
    channels->bytes -= sizeof(*tap);
    free(tap);
    if (--channel->count == 0)
        listen_forget(channels, channel);
}

/* --- clients */

static struct slice listen_key(const uint64_t *number)
{
    return slice_of(number, sizeof(*number));
}

static void listener_free(struct node_channels *channels, struct node_listener *listener)
{
    while (!list_is_empty(&listener->taps))
        listen_end(channels, list_entry(listener->taps.next, struct node_tap, in_listener));
    (void)map_remove(&channels->by_client, listen_key(&listener->client));
    (void)map_remove(&channels->by_ticket, listen_key(&listener->ticket));
    free(listener);
}

static struct node_listener *listener_new(struct node_channels *channels, uint64_t client,
                                          ticket asker)
{
    struct node_listener *listener = calloc(1, sizeof(*listener));

    if (!listener)
        return NULL;
    listener->client = client;
    listener->ticket = asker;
    list_init(&listener->taps);
    if (map_put(&channels->by_client, listen_key(&client), listener) == STATUS_OK &&
        map_put(&channels->by_ticket, listen_key(&asker), listener) == STATUS_OK)
        return listener;
    listener_free(channels, listener);
    return NULL;
}

static void listen_delayed_free(struct node_channels *channels, struct listen_delayed *delayed)
{
    channels->delayed_count--;
    list_remove(&delayed->in_delayed);
    blob_drop(&delayed->memory);
    free(delayed);
}

/* A client has gone. */
static void node_listen_cancel(struct node *node, ticket asker)
{
    struct node_channels *channels = node->state.channels;
    struct node_listener *listener = map_get(&channels->by_ticket, listen_key(&asker));
    uint32_t before = channels->delayed_count;

    list_each_safe (struct listen_delayed, delayed, &channels->delayed, in_delayed)
        if (delayed->ticket == asker)
            listen_delayed_free(channels, delayed);
    if (listener)
        listener_free(channels, listener);
    if (listener || channels->delayed_count < before)
        node_notes_rest(node);
}

/* Makes the tables; node_channels_close frees them. */
static void node_channels_close(struct node *node)
{
    struct node_channels *channels = node->state.channels;
    const struct map_entry *entry;
    void *listener;

    while ((entry = map_next(&channels->by_client, NULL, NULL, &listener)))
        listener_free(channels, listener);
    while (channels->delayed_count > 0)
        listen_delayed_free(channels,
                            list_entry(channels->delayed.next, struct listen_delayed, in_delayed));
    node_notify_close(node);
    node_witness_close(node);
    for (unsigned kind = 0; kind < LISTEN_KINDS; kind++)
        map_close(&channels->names[kind]);
    map_close(&channels->by_client);
    map_close(&channels->by_ticket);
}

/* --- what a client asks */

static struct result_channel listen_row(struct node *node, struct slice name, uint32_t total)
{
    return (struct result_channel){.name = effects_copy(node->fx, name), .count = total};
}

/* Ends all that a client listens to, of one kind or of any. */
static void listen_end_all(struct node *node, struct node_listener *listener, enum listen_kind kind,
                           struct result *result)
{
    uint32_t most = listener->counts[LISTEN_CHANNEL] + listener->counts[LISTEN_PATTERN] +
                    listener->counts[LISTEN_SHARD] + listener->counts[LISTEN_KEYS];
    struct result_channel *rows = effects_alloc(node->fx, (most + 1) * sizeof(*rows));

    result->channels.items = rows;
    list_each_safe (struct node_tap, tap, &listener->taps, in_listener) {
        enum listen_kind its = tap->channel->kind;

        if (kind != LISTEN_KINDS && its != kind)
            continue;
        rows[result->channels.count++] =
            listen_row(node, listen_name(tap->channel), listen_total(listener, its) - 1);
        listen_end(node->state.channels, tap);
    }
}

/* Begins or ends one after the other, as far as there is room. */
static enum status listen_each(struct node *node, struct node_listener *listener,
                               const struct op *op, struct result *result)
{
    struct node_channels *channels = node->state.channels;
    struct reader in = reader_over(op->subscribe.names), ahead = in;
    struct result_channel *rows;
    uint32_t count = 0;

    for (; reader_left(&ahead) > 0; count++)
        (void)read_slice(&ahead, read_u32(&ahead));
    result->channels.items = rows = effects_alloc(node->fx, (count + 1) * sizeof(*rows));
    while (reader_left(&in) > 0) {
        struct slice name = read_slice(&in, read_u32(&in));
        struct node_channel *channel = map_get(&channels->names[op->subscribe.listen], name);
        struct node_tap *tap = channel && listener ? listen_find(listener, channel) : NULL;

        if (op->subscribe.is_subscribe &&
            !listen_begin(channels, listener, op->subscribe.listen, name))
            return STATUS_OVERLOAD;
        if (!op->subscribe.is_subscribe && tap)
            listen_end(channels, tap);
        rows[result->channels.count++] =
            listen_row(node, name, listener ? listen_total(listener, op->subscribe.listen) : 0);
    }
    return STATUS_OK;
}

/* Starts the watch that a subscription to changes of keys needs. False: that is not possible. */
static bool listen_watch_keys(struct node *node, const struct op *op)
{
    if (op->subscribe.listen == LISTEN_KEYS)
        return node_notes_keys(node, op->ns);
    if (op->ns.size == 0)
        return true;
    node->state.channels->notify = op->subscribe.notify_mask;
    return node_notes_want(node, op);
}

static void listen_serve(struct node *node, const struct op *op, ticket asker, bool is_watched)
{
    struct node_listener *listener =
        map_get(&node->state.channels->by_client, listen_key(&op->subscribe.subscriber));
    struct result *result = node_reply_status(node, op, asker, STATUS_OK);

    ensure(op->subscribe.listen < LISTEN_KINDS ||
           (!op->subscribe.is_subscribe && op->subscribe.names.size == 0));
    if (!listener && op->subscribe.is_subscribe) {
        listener = listener_new(node->state.channels, op->subscribe.subscriber, asker);
        result->is_more = listener != NULL;
    }
    if (listener && !listen_is_subscriber(listener))
        listener->since = node->now;
    if (!node_listen_has_subscribers(node))
        node->state.channels->verified = node->now;
    if (op->subscribe.is_subscribe && (!listener || !is_watched))
        result->status = listener && op->subscribe.databases.size > 0 && node_cell_depth(node) > 0
                             ? STATUS_NO_ORDER
                             : STATUS_OVERLOAD;
    else if (op->subscribe.names.size > 0)
        result->status = listen_each(node, listener, op, result);
    else if (listener)
        listen_end_all(node, listener, op->subscribe.listen, result);
    if (listener)
        result->channels.subscriptions = listen_total(listener, op->subscribe.listen);
    if (op->subscribe.listen == LISTEN_KEYS)
        result->revision = node_notes_floor(node, op->ns);
    if (!op->subscribe.is_subscribe)
        node_notes_rest(node);
}

bool node_listen_delay(struct node *node, const struct op *op, ticket asker)
{
    struct node_channels *channels = node->state.channels;
    struct listen_delayed *delayed =
        channels->delayed_count < LISTENERS_MAX ? calloc(1, sizeof(*delayed)) : NULL;

    if (!delayed || !node_op_keep(&delayed->op, &delayed->memory, op)) {
        free(delayed);
        return false;
    }
    delayed->ticket = asker;
    list_push_back(&channels->delayed, &delayed->in_delayed);
    channels->delayed_count++;
    return true;
}

void node_listen_resume(struct node *node)
{
    list_each_safe (struct listen_delayed, delayed, &node->state.channels->delayed, in_delayed) {
        if (node_notes_delays(node, &delayed->op))
            continue;
        if (delayed->op.kind == OP_NOTIFY)
            node_notes_reply(node, &delayed->op, delayed->ticket);
        else
            listen_serve(node, &delayed->op, delayed->ticket, true);
        listen_delayed_free(node->state.channels, delayed);
    }
}

void node_listen(struct node *node, const struct op *op, ticket asker)
{
    bool is_watched = !op->subscribe.is_subscribe || listen_watch_keys(node, op);

    if (!is_watched || !node_notes_delays(node, op))
        listen_serve(node, op, asker, is_watched);
    else if (!node_listen_delay(node, op, asker))
        listen_serve(node, op, asker, false);
}

uint32_t node_listen_count(const struct node *node, enum listen_kind kind, struct slice name)
{
    const struct node_channel *channel = map_get(&node->state.channels->names[kind], name);

    return channel ? channel->count : 0;
}

/* --- what they hear */

/* Sends one shared reply to all subscribers of a name. A status other than OK disconnects them. */
static uint32_t listen_hear(struct node *node, struct node_channel *channel,
                            struct result_heard *what, enum status status)
{
    struct result *result = effects_alloc(node->fx, sizeof(*result));
    struct result_heard *heard = effects_alloc(node->fx, sizeof(*heard));

    what->channel = effects_keep(node->fx, what->channel);
    what->body = effects_keep(node->fx, what->body); /* the next answer has the same bytes */
    *heard = *what;
    heard->kind = channel->kind;
    if (channel->kind == LISTEN_PATTERN)
        heard->pattern = effects_copy(node->fx, listen_name(channel));
    *result = (struct result){
        .kind = OP_PUBLISH, .status = status, .is_more = true, .publish.heard = heard};
    list_each (struct node_tap, tap, &channel->taps, in_channel) {
        struct effect *effect = effects_push(node->fx, EFFECT_REPLY);

        effect->reply.ticket = tap->listener->ticket;
        effect->reply.result = result;
    }
    return channel->count;
}

static bool listen_is_wild(uint8_t c)
{
    return c == '*' || c == '?' || c == '[' || c == '\\';
}

/* Tells whether a name differs from a pattern before the first of its wildcards: most do. */
static bool listen_is_other(struct slice pattern, struct slice name)
{
    size_t i = 0;

    while (i < pattern.size && i < name.size && !listen_is_wild(pattern.data[i]) &&
           pattern.data[i] == name.data[i])
        i++;
    return i < pattern.size && !listen_is_wild(pattern.data[i]);
}

static bool listen_may_cover(const struct node_channel *channel, struct slice prefix)
{
    for (size_t i = 0; i < prefix.size && i < channel->size; i++) {
        if (channel->kind == LISTEN_PATTERN && listen_is_wild(channel->name[i]))
            return true;
        if (channel->name[i] != prefix.data[i])
            return false;
    }
    return channel->size >= prefix.size;
}

void node_listen_fail(struct node *node, struct slice prefix)
{
    static const enum listen_kind kinds[] = {LISTEN_CHANNEL, LISTEN_PATTERN};

    for (unsigned i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        const struct map_entry *entry = NULL;
        void *channel;

        while ((entry = map_next(&node->state.channels->names[kinds[i]], entry, NULL, &channel)))
            if (listen_may_cover(channel, prefix))
                (void)listen_hear(node, channel,
                                  &(struct result_heard){.channel = listen_name(channel)},
                                  STATUS_OVERLOAD);
    }
}

void node_listen_missed(struct node *node, instant sent)
{
    static const struct result_heard nothing = {.kind = LISTEN_CHANNEL};
    static const struct result failure = {.kind = OP_PUBLISH,
                                          .status = STATUS_UNREACHABLE,
                                          .is_more = true,
                                          .publish.heard = &nothing};
    const struct map_entry *entry = NULL;
    void *value;

    while ((entry = map_next(&node->state.channels->by_client, entry, NULL, &value))) {
        const struct node_listener *listener = value;
        struct effect *effect;

        if (!listen_is_subscriber(listener) || listener->since > sent)
            continue;
        effect = effects_push(node->fx, EFFECT_REPLY);
        effect->reply.ticket = listener->ticket;
        effect->reply.result = &failure;
    }
}

/* Counts the subscriptions that cover a name, and sends them `what` unless that is NULL. */
static uint32_t listen_match(struct node *node, enum listen_kind kind, struct slice name,
                             struct result_heard *what)
{
    struct node_channels *channels = node->state.channels;
    struct node_channel *channel = map_get(&channels->names[kind], name);
    const struct map_entry *entry = NULL;
    struct slice pattern;
    uint32_t count = 0;
    void *value;

    if (channel)
        count = what ? listen_hear(node, channel, what, STATUS_OK) : channel->count;
    while (kind == LISTEN_CHANNEL &&
           (entry = map_next(&channels->names[LISTEN_PATTERN], entry, &pattern, &value))) {
        channel = value;
        if (!listen_is_other(pattern, name) && glob_matches(pattern, name))
            count += what ? listen_hear(node, channel, what, STATUS_OK) : channel->count;
    }
    return count;
}

uint32_t node_listen_tell(struct node *node, enum listen_kind kind, struct slice name,
                          struct slice body)
{
    return listen_match(node, kind, name, &(struct result_heard){.channel = name, .body = body});
}

void node_listen_changed(struct node *node, struct slice ns, struct slice key, uint64_t revision)
{
    (void)listen_match(node, LISTEN_KEYS, ns,
                       &(struct result_heard){.channel = ns, .body = key, .revision = revision});
}

uint32_t node_listen_reach(struct node *node, enum listen_kind kind, struct slice name)
{
    return listen_match(node, kind, name, NULL);
}

const struct map *node_listen_names(const struct node *node, unsigned kind)
{
    return &node->state.channels->names[kind];
}

static void channels_rank_changed(struct node *node, const struct swim_output *change)
{
    if (change->rank == RANK_ALIVE)
        node_witness_query(node); /* in a rolling restart, the next peer may stop at once */
}

const struct node_subsystem node_channels_subsystem = {.state_size = sizeof(struct node_channels),
                                                       .open = node_channels_open,
                                                       .close = node_channels_close,
                                                       .timer = node_notes_tick,
                                                       .tick = node_witness_tick,
                                                       .ticks_always = true,
                                                       .cancel = node_listen_cancel,
                                                       .rank_changed = channels_rank_changed};
