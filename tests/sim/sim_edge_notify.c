/* sim_edge_notify.c: Redis clients that subscribe to keyspace notifications, and others that write.
 * Each write uses a new key. Some also push to a shared list, so that proposers compete and retry.
 *
 *   F17 a subscriber that stays connected receives the events of every later write exactly once,
 *       with the names that Redis uses, and none of a write that was refused */
#include "sim_edge.h"

#define SUBSCRIBERS 3u
#define DETECT_US INSTANT_S(7) /* after which a gap has disconnected the subscriber */

static const struct notify_form {
    const char *before, *after; /* the command, around the number of the key */
    const char *events;         /* of that key, each followed by a space */
    bool is_shared;             /* it also causes one lpush on the shared list */
} notify_forms[] = {{"SET n", " 1 EX 999999999", "set expire ", false},
                    {"EVAL redis.call('RPUSH',KEYS[1],1)redis.call('LPOP',KEYS[1]) 1 n", "",
                     "rpush lpop del ", false},
                    {"EVAL redis.call('INCR',KEYS[1])redis.call('LPUSH',KEYS[2],1) 2 n", " shared",
                     "incrby ", true},
                    {"EVAL redis.call('SADD',KEYS[1],1)redis.call('RENAME',KEYS[1],'to') 1 n", "",
                     "sadd rename_from ", false},
                    {NULL, NULL, "", true}};

struct notify_write {
    const struct notify_form *form;
    enum front_outcome outcome;
    instant sent;
    uint8_t received[SUBSCRIBERS]; /* bytes of the form's events, in the subscriber's session */
    uint32_t session[SUBSCRIBERS];
};

struct notify_state {
    struct notify_write writes[FRONT_IDS_MAX];
    uint32_t count;
    struct notify_subscriber {
        instant since;   /* when its subscription was confirmed */
        uint32_t shared; /* events of the shared list since then */
    } subscribers[SUBSCRIBERS];
};

static void notify_on_event(struct front_client *client, uint32_t tag,
                            const struct front_reply *reply)
{
    struct notify_state *state = client->state;
    const char *key = strchr(front_text(json_array_get(reply->value, 2)), ':') + 1;
    const char *event = front_text(json_array_get(reply->value, 3)), *expected;
    struct notify_write *write = &state->writes[strtoul(key + 1, NULL, 10)];
    uint8_t *received = &write->received[client->rank];

    (void)tag;
    state->subscribers[client->rank].shared += key[0] == 's';
    if (key[0] != 'n')
        return;
    if (write->session[client->rank] != client->session)
        *received = 0;
    write->session[client->rank] = client->session;
    expected = write->form->events + *received;
    if (write->outcome == FRONT_REFUSED || strncmp(expected, event, strlen(event)) != 0)
        sim_fail(client->front->sim, "F17: client-%u receives %s for %s, and expects \"%s\"",
                 client->index, event, key, write->outcome == FRONT_REFUSED ? "" : expected);
    else
        *received = (uint8_t)(*received + strlen(event) + 1);
}

static void notify_on_subscribe(struct front_client *client, uint32_t tag,
                                const struct front_reply *reply)
{
    (void)tag;
    client->must_close |= reply->outcome != FRONT_DONE;
    if (client->must_close)
        return;
    ((struct notify_state *)client->state)->subscribers[client->rank] =
        (struct notify_subscriber){.since = client->front->sim->now};
    client->on_push = notify_on_event;
}

static void notify_on_write(struct front_client *client, uint32_t id,
                            const struct front_reply *reply)
{
    struct notify_write *write = &((struct notify_state *)client->state)->writes[id];

    write->outcome = reply->outcome;
    client->successes += reply->outcome == FRONT_DONE;
}

static void notify_next(struct front_client *client)
{
    struct notify_state *state = client->state;
    const struct notify_form *form = &notify_forms[front_pick(client, FRONT_COUNT(notify_forms))];

    if (client->rank < SUBSCRIBERS) {
        if (client->on_push)
            return;
        front_resp(client, FRONT_IGNORE, "CONFIG SET notify-keyspace-events KA");
        front_resp(client, FRONT_ON(notify_on_subscribe, 0), "PSUBSCRIBE __keyspace@0__:*");
        return;
    }
    ensure(state->count < FRONT_IDS_MAX);
    state->writes[state->count] =
        (struct notify_write){.form = form, .sent = client->front->sim->now};
    if (form->before)
        front_resp(client, FRONT_ON(notify_on_write, state->count), "%s%u%s", form->before,
                   state->count, form->after);
    else
        front_resp(client, FRONT_ON(notify_on_write, state->count), "LPUSH shared 1");
    state->count++;
}

static void notify_check(const struct front_client *client)
{
    const struct notify_state *state = client->state;
    const struct notify_subscriber *subscriber = &state->subscribers[client->rank];
    uint32_t least = 0, most = 0;

    for (const struct notify_write *write = state->writes; write < state->writes + state->count;
         write++) {
        bool is_due = write->outcome == FRONT_DONE && write->sent > subscriber->since;
        uint8_t received =
            write->session[client->rank] == client->session ? write->received[client->rank] : 0;

        least += is_due && write->form->is_shared;
        most += write->form->is_shared && write->outcome != FRONT_REFUSED;
        if (is_due && write->form->events[received])
            sim_fail(client->front->sim, "F17: client-%u has missed \"%s\" of n%td", client->index,
                     write->form->events + received, write - state->writes);
    }
    if (subscriber->shared < least || subscriber->shared > most)
        sim_fail(client->front->sim, "F17: client-%u has received %u events for %u to %u pushes",
                 client->index, subscriber->shared, least, most);
}

static void notify_audit(struct front_client *first)
{
    struct sim *sim = first->front->sim;

    sim_samples(sim, sim->now + DETECT_US);
    for (const struct front_client *client = first; client < first + SUBSCRIBERS; client++)
        if (client->on_push)
            notify_check(client);
        else if (sim->plan.is_calm && first->front->hang_ups == 0)
            sim_fail(sim, "F17: client-%u was disconnected although nothing has failed",
                     client->index);
}

const struct front_workload FRONT_NOTIFY = {"notify", FRONT_RESP, sizeof(struct notify_state),
                                            notify_next, notify_audit};
