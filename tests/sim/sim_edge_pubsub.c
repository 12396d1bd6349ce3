/* sim_edge_pubsub.c: Redis clients that subscribe to a channel, a pattern or a shard channel, and
 * others that publish numbered messages, in pipelines and in scripts.
 *
 *   E2  a subscriber receives every message whose PUBLISH succeeded after it subscribed, once and
 *       in the order of its publisher. Otherwise it is disconnected within 15 s, and before it
 *       receives a later message of that publisher. Without faults it stays connected. */
#include "sim_edge.h"

#define PUBSUB_SUBSCRIBERS 4u
#define PUBSUB_SHARD_RANK 3u /* the subscriber of the shard channel */
#define PUBSUB_DETECT_US INSTANT_S(15)

struct pubsub_message {
    enum front_outcome outcome;
    instant answered;
    uint32_t publisher, session; /* the publisher's rank and connection */
    bool is_shard;
    uint32_t received[PUBSUB_SUBSCRIBERS]; /* in which session */
};

struct pubsub_state {
    struct pubsub_message messages[FRONT_IDS_MAX];
    uint32_t count;
    struct pubsub_subscriber {
        uint32_t subscriptions;
        uint32_t first;                   /* all earlier messages are received or not due */
        uint32_t last[FRONT_CLIENTS_MAX]; /* the last message received from each publisher */
    } subscribers[PUBSUB_SUBSCRIBERS];
};

static void pubsub_check(const struct front_client *client)
{
    struct sim *sim = client->front->sim;
    struct pubsub_state *state = client->state;
    struct pubsub_subscriber *subscriber = &state->subscribers[client->rank];
    instant resumed = sim->nodes[client->peer].paused_until;

    for (uint32_t id = subscriber->first; id < state->count; id++) {
        const struct pubsub_message *message = &state->messages[id];
        uint32_t last = subscriber->last[message->publisher];

        if (message->received[client->rank] == client->session ||
            message->is_shard != (client->rank == PUBSUB_SHARD_RANK) ||
            (message->answered > 0 && message->outcome != FRONT_DONE))
            subscriber->first += id == subscriber->first;
        else if (message->answered == 0)
            continue;
        else if (last > id && state->messages[last].session == message->session)
            sim_fail(sim, "E2: client-%u has received %u without %u", client->index, last, id);
        else if (sim->now > message->answered + PUBSUB_DETECT_US &&
                 sim->now > resumed + PUBSUB_DETECT_US)
            sim_fail(sim, "E2: client-%u has missed %u and is still connected", client->index, id);
    }
}

static void pubsub_on_message(struct front_client *client, uint32_t tag,
                              const struct front_reply *reply)
{
    struct pubsub_state *state = client->state;
    uint32_t id =
        (uint32_t)front_number(json_array_get(reply->value, json_array_size(reply->value) - 1));
    struct pubsub_message *message = &state->messages[id];
    uint32_t *last = &state->subscribers[client->rank].last[message->publisher];

    (void)tag;
    if (message->outcome == FRONT_REFUSED || message->received[client->rank] == client->session ||
        (*last > id && state->messages[*last].session == message->session))
        sim_fail(client->front->sim,
                 "E2: client-%u receives %u, which is refused, repeated or late", client->index,
                 id);
    message->received[client->rank] = client->session;
    *last = id;
    pubsub_check(client);
}

static void pubsub_on_subscribe(struct front_client *client, uint32_t tag,
                                const struct front_reply *reply)
{
    struct pubsub_state *state = client->state;
    struct pubsub_subscriber *subscriber = &state->subscribers[client->rank];

    (void)tag;
    client->must_close |= reply->outcome != FRONT_DONE;
    if (client->must_close)
        return;
    *subscriber = (struct pubsub_subscriber){subscriber->subscriptions + 1, state->count, {0}};
    client->on_push = pubsub_on_message;
}

static void pubsub_on_publish(struct front_client *client, uint32_t id,
                              const struct front_reply *reply)
{
    struct pubsub_message *message = &((struct pubsub_state *)client->state)->messages[id];

    message->outcome = reply->outcome;
    message->answered = client->front->sim->now;
    client->successes += reply->outcome == FRONT_DONE;
    for (uint32_t i = 0; i < PUBSUB_SUBSCRIBERS; i++)
        if (reply->outcome == FRONT_REFUSED && message->received[i])
            sim_fail(client->front->sim, "E2: message %u was refused and delivered", id);
}

static void pubsub_publish(struct front_client *client)
{
    static const char *const forms[] = {
        "SPUBLISH news", "PUBLISH news", "PUBLISH news",
        "EVAL return\tredis.call('PUBLISH','news',ARGV[1]) 0",
        "EVAL redis.call('INCR',KEYS[1])redis.call('PUBLISH','news',ARGV[1]) 1 count"};
    struct pubsub_state *state = client->state;
    uint32_t form = front_pick(client, FRONT_COUNT(forms));

    ensure(state->count < FRONT_IDS_MAX);
    state->messages[state->count] = (struct pubsub_message){
        .publisher = client->rank, .session = client->session, .is_shard = form == 0};
    front_resp(client, FRONT_ON(pubsub_on_publish, state->count), "%s %u", forms[form],
               state->count);
    state->count++;
}

static void pubsub_next(struct front_client *client)
{
    static const char *const commands[PUBSUB_SUBSCRIBERS] = {"SUBSCRIBE news", "SUBSCRIBE news",
                                                             "PSUBSCRIBE n*", "SSUBSCRIBE news"};
    struct front *front = client->front;

    if (client->rank >= PUBSUB_SUBSCRIBERS) {
        for (uint64_t left = prng_between(&front->rng, 1, 3); left > 0; left--)
            pubsub_publish(client);
        /* After a long pause, no later message reveals that one was lost. */
        client->rest_until =
            front->sim->now +
            (!front->is_ending && prng_chance(&front->rng, 1, 20) ? INSTANT_S(6) : INSTANT_MS(50));
    } else if (client->on_push) {
        pubsub_check(client);
    } else {
        front_resp(client, FRONT_ON(pubsub_on_subscribe, 0), "%s", commands[client->rank]);
    }
}

static void pubsub_audit(struct front_client *first)
{
    struct sim *sim = first->front->sim;
    const struct pubsub_state *state = first->state;

    sim_samples(sim, sim->now + PUBSUB_DETECT_US + 1);
    for (const struct front_client *client = first; client < first + PUBSUB_SUBSCRIBERS; client++) {
        if (client->on_push)
            pubsub_check(client);
        if (sim->plan.is_calm && first->front->hang_ups == 0 &&
            (!client->on_push || state->subscribers[client->rank].subscriptions > 1))
            sim_fail(sim, "E2: client-%u was disconnected although nothing has failed",
                     client->index);
    }
}

const struct front_workload FRONT_PUBSUB = {"pubsub", FRONT_RESP, sizeof(struct pubsub_state),
                                            pubsub_next, pubsub_audit};
