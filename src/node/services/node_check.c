/* node_check.c: the checks this peer makes: of what registered here, and of what a dead peer looked
 * after, where the hash says so (catalog_checkers). A check that is no longer ours ends, one that
 * still is goes on as it was. Only a state that changes is told to others.
 *
 *   due -> CHECK --> CHECKED -> so many in a row say otherwise? -> HEALTH to everybody
 *    ^                 |
 *    +---- interval ---+                 TTL: due when heartbeats have failed to come for so long
 */
#include "node_service_impl.h"

#include <stdlib.h>

#define SPREAD_US INSTANT_MS(200) /* the first runs of new checks begin within this time */
#define SLACK_US INSTANT_S(5)     /* the driver answers within the timeout and a second */
#define SOON_US INSTANT_S(1) /* an application that has just registered may still be starting */
#define WHY_US INSTANT_S(10) /* between two reasons that are told of an ill instance */
#define KEY_SIZE_MAX_OF_CHECK (8 + 1 + SERVICE_ID_MAX + 255)

struct node_check {
    struct heap_node in_due;
    uint64_t home;
    struct blob *id, *check;   /* owned: of the instance, and of the check */
    enum health health, other; /* other: what the last looks said */
    uint8_t row;               /* so many of them, one after the other */
    bool is_other;             /* the output is not the one that was told */
    instant told_at;
    bool is_told;           /* others know that we look: our word counts, not that of before */
    uint64_t asked;         /* number of the look under way; 0: none */
    instant critical_since; /* 0: it is not */
    instant new_since;      /* it has not passed since it registered here; 0: it has */
    struct blob *output;    /* owned */
    uint32_t turn;
};

static struct slice check_key(uint64_t home, struct slice id, struct slice check, uint8_t *room)
{
    struct writer out = writer_over(room, KEY_SIZE_MAX_OF_CHECK);

    write_u64(&out, home);
    write_sized8(&out, id);
    write_slice(&out, check);
    return writer_done(&out);
}

static struct node_check *check_find(struct node *node, const struct catalog_instance *instance,
                                     struct slice check)
{
    uint8_t room[KEY_SIZE_MAX_OF_CHECK];

    return map_get(&node->state.services->checks,
                   check_key(instance->home, instance->id, check, room));
}

/* Ignores the result of the probe that is running, if there is one. */
static void check_abandon(struct node *node, struct node_check *check)
{
    if (check->asked)
        (void)map_remove(&node->state.services->asked,
                         slice_of(&check->asked, sizeof(check->asked)));
}

static void check_delete(struct node *node, struct node_check *check)
{
    struct node_services *services = node->state.services;
    uint8_t room[KEY_SIZE_MAX_OF_CHECK];

    heap_remove(&services->due, &check->in_due);
    (void)map_remove(&services->checks,
                     check_key(check->home, blob_slice(check->id), blob_slice(check->check), room));
    check_abandon(node, check);
    blob_drop(&check->id);
    blob_drop(&check->check);
    blob_drop(&check->output);
    free(check);
}

void node_checks_close(struct node *node)
{
    void *value;

    while (map_next(&node->state.services->checks, NULL, NULL, &value))
        check_delete(node, value);
    map_close(&node->state.services->checks);
    map_close(&node->state.services->asked);
    heap_close(&node->state.services->due);
}

/* What a check is by its registration; false: it is in none any more. */
static bool check_read(const struct catalog_instance *instance, struct slice id,
                       struct service_check *check)
{
    struct reader in = reader_over(instance ? instance->service.checks : SLICE_NONE);

    while (service_check_next(&in, check))
        if (slice_equal(check->id, id))
            return true;
    return false;
}

/* --- which are ours */

static void checks_tell(struct node *node, const struct catalog_instance *instance);

/* Returns whether the check is a new TTL check that is not critical. Its state must be reported,
 * or a peer that restarts would take it for critical. */
static bool check_add(struct node *node, const struct catalog_instance *instance,
                      const struct service_check *said)
{
    struct node_check *check = check_find(node, instance, said->id);
    uint8_t room[KEY_SIZE_MAX_OF_CHECK];
    uint64_t interval = INSTANT_MS(said->interval_ms);
    uint64_t wait = said->kind == CHECK_TTL ? interval : prng_below(&node->prng, SPREAD_US);
    struct slice output;

    if (check) {
        check->turn = node->state.services->turn;
        return false;
    }
    check = calloc(1, sizeof(*check));
    if (!check)
        return false; /* it is looked for again with the next change */
    check->home = instance->home;
    check->id = blob_copy(instance->id);
    check->check = blob_copy(said->id);
    check->turn = node->state.services->turn;
    check->health = catalog_check_health(node->catalog, instance, said, &output);
    if (check->health == HEALTH_CRITICAL && instance->home == node->self)
        check->new_since = node->now;
    check->output = blob_keep(output);
    if (!check->id || !check->check ||
        map_put(&node->state.services->checks,
                check_key(instance->home, instance->id, said->id, room), check) != STATUS_OK) {
        blob_drop(&check->id);
        blob_drop(&check->check);
        blob_drop(&check->output);
        free(check);
        return false;
    }
    heap_set(&node->state.services->due, &check->in_due, node->now + wait);
    return said->kind == CHECK_TTL && check->health != HEALTH_CRITICAL;
}

/* Ends a check. If it was removed from a registration of this peer, the other states are reported
 * without it, so that a new check with the same id does not inherit its state. */
static void check_end(struct node *node, struct node_check *check)
{
    const struct catalog_instance *instance =
        catalog_find(node->catalog, check->home, blob_slice(check->id));

    check_delete(node, check);
    if (instance && instance->home == node->self && !(instance->flags & SERVICE_GONE))
        checks_tell(node, instance);
}

static void checks_find(struct node *node)
{
    struct node_services *services = node->state.services;
    uint32_t instances = catalog_count(node->catalog);
    const struct map_entry *at = NULL;
    void *value;

    services->is_stale = false;
    services->turn++;
    for (uint32_t i = 0; i < instances + catalog_nodes(node->catalog); i++) {
        const struct catalog_instance *instance =
            i < instances ? catalog_at(node->catalog, i)
                          : catalog_node_at(node->catalog, i - instances);
        struct reader in = reader_over(instance->service.checks);
        uint64_t checkers[CATALOG_CHECKERS];
        unsigned count = catalog_checkers(node->catalog, instance, checkers);
        struct service_check said;
        bool is_ours = false, is_news = false;

        for (unsigned k = 0; k < count; k++)
            is_ours |= checkers[k] == node->self;
        while (is_ours && service_check_next(&in, &said))
            if (said.kind != CHECK_TTL || instance->home == node->self)
                is_news |= check_add(node, instance, &said);
        if (is_news)
            checks_tell(node, instance);
    }
    at = map_next(&services->checks, NULL, NULL, &value);
    while (at) {
        struct node_check *check = value;

        at = map_next(&services->checks, at, NULL, &value);
        if (check->turn != services->turn)
            check_end(node, check);
    }
}

/* Returns a timestamp above all reports on an instance, even if a wrong clock has dated them. */
static uint64_t check_stamp(struct node *node, const struct catalog_instance *instance)
{
    struct message_health report;
    uint64_t latest = 0;

    for (unsigned i = 0; catalog_said(instance, i, &report); i++)
        latest = report.stamp > latest ? report.stamp : latest;
    return node_services_stamp(node, latest);
}

/* --- what they say */

/* Tells everybody how all our checks of an instance stand. */
static void checks_tell(struct node *node, const struct catalog_instance *instance)
{
    struct writer out = effects_writer(node->fx, SERVICE_STATES_MAX);
    struct reader in = reader_over(instance->service.checks);
    struct message message = {.kind = MESSAGE_HEALTH};
    struct service_check said;

    while (service_check_next(&in, &said)) {
        const struct node_check *check = check_find(node, instance, said.id);
        struct slice output = check ? blob_slice(check->output) : SLICE_NONE;

        if (!check)
            continue;
        write_sized8(&out, said.id);
        write_u8(&out, (uint8_t)check->health);
        write_sized16(&out, output);
    }
    message.health = (struct message_health){.home = instance->home,
                                             .id = instance->id,
                                             .checker = node->self,
                                             .stamp = check_stamp(node, instance),
                                             .states = writer_done(&out)};
    node_send_all(node, &message);
    node_services_news(node);
    if (catalog_hear(node->catalog, &message.health) == STATUS_OK)
        node_trace(node, TRACE_SERVICE_HEALTH, instance->home,
                   catalog_health(node->catalog, instance),
                   catalog_name(instance->home, instance->id));
}

/* Runs once after a start. If no peer remembers this peer's report on a TTL check, the check is
 * critical. That must be reported, because other peers end a Consul session only on a report. */
static void checks_report_lost(struct node *node)
{
    struct node_services *services = node->state.services;
    const struct map_entry *at = NULL;
    void *value;

    services->has_reported = true;
    while ((at = map_next(&services->checks, at, NULL, &value))) {
        const struct node_check *check = value;
        const struct catalog_instance *instance =
            catalog_find(node->catalog, check->home, blob_slice(check->id));
        struct service_check said;

        if (check_read(instance, blob_slice(check->check), &said) && said.kind == CHECK_TTL &&
            catalog_reported(node->catalog, instance) == 0)
            checks_tell(node, instance);
    }
}

/* Cuts what a check said to what is kept, between two characters. */
static struct slice check_cut(struct slice output)
{
    size_t size = output.size < SERVICE_OUTPUT_MAX ? output.size : SERVICE_OUTPUT_MAX;

    while (size < output.size && size > 0 && (output.data[size] & 0xC0) == 0x80)
        size--;
    return slice_of(output.data, size);
}

static bool is_digit(struct slice text, size_t at)
{
    return at < text.size && text.data[at] >= '0' && text.data[at] <= '9';
}

/* Whether two texts give one reason: "after 9 ms" and "after 12 ms" do, for they differ in numbers
 * alone. The status of an answer, "HTTP/1.1 503", is a reason. */
static bool check_is_same(struct slice a, struct slice b)
{
    size_t i = slice_has_prefix(a, slice_text("HTTP/")) ? strlen("HTTP/1.1 503") : 0, k = i;

    if (a.size < i || b.size < i || !slice_equal(slice_of(a.data, i), slice_of(b.data, i)))
        return false;
    while (i < a.size && k < b.size) {
        if (is_digit(a, i) && is_digit(b, k)) {
            while (is_digit(a, ++i))
                continue;
            while (is_digit(b, ++k))
                continue;
        } else if (a.data[i++] != b.data[k++]) {
            return false;
        }
    }
    return i == a.size && k == b.size;
}

static void check_keep(struct node_check *check, struct slice output)
{
    struct blob *kept = blob_keep(check_cut(output));

    check->is_other |= !check_is_same(blob_slice(check->output), blob_slice(kept));
    blob_drop(&check->output);
    check->output = kept;
}

/* One more result. */
static void check_result(struct node *node, const struct catalog_instance *instance,
                         struct node_check *check, const struct service_check *said,
                         enum health health)
{
    bool is_news;

    check->row = (uint8_t)(check->other == health && check->row < UINT8_MAX ? check->row + 1 : 1);
    check->other = health;
    is_news = health != check->health &&
              check->row >= (health > check->health ? said->passes : said->fails);
    if (is_news)
        check->health = health;
    if (check->health != HEALTH_CRITICAL)
        check->critical_since = check->new_since = 0;
    else if (check->critical_since == 0)
        check->critical_since = node->now;
    if (health != HEALTH_PASSING && check->is_other && node->now >= check->told_at + WHY_US)
        is_news = true; /* it is ill for another reason */
    if (!is_news && check->is_told)
        return;
    checks_tell(node, instance);
    check->is_told = true;
    check->is_other = false;
    check->told_at = node->now;
}

/* Removes an instance of this peer that has been critical for its deregistration time. */
static bool check_is_over(struct node *node, const struct catalog_instance *instance,
                          const struct node_check *check, const struct service_check *said)
{
    if (said->gone_s == 0 || check->critical_since == 0 || instance->home != node->self ||
        instance == catalog_node(node->catalog, node->self) ||
        node->now - check->critical_since < INSTANT_S(said->gone_s))
        return false;
    return node_services_remove(node, instance) == STATUS_OK;
}

/* What is new is looked at again after as long as it has been there. */
static void check_next(struct node *node, struct node_check *check,
                       const struct service_check *said)
{
    instant wait = INSTANT_MS(said->interval_ms), age = node->now - check->new_since;

    if (check->new_since && said->kind != CHECK_TTL && age < wait)
        wait = age > SOON_US ? age : wait < SOON_US ? wait : SOON_US;
    heap_set(&node->state.services->due, &check->in_due, node->now + wait);
}

void node_check_done(struct node *node, const struct event *event)
{
    uint64_t number = event->checked.number;
    struct node_check *check =
        map_remove(&node->state.services->asked, slice_of(&number, sizeof(number)));
    const struct catalog_instance *instance;
    struct service_check said;

    if (!check)
        return; /* it is not ours any more */
    check->asked = 0;
    instance = catalog_find(node->catalog, check->home, blob_slice(check->id));
    if (!check_read(instance, blob_slice(check->check), &said))
        return;
    check_keep(check, event->checked.output);
    check_result(node, instance, check, &said, (enum health)event->checked.health);
    check_next(node, check, &said);
    (void)check_is_over(node, instance, check, &said);
    node_services_news(node); /* the timer is set anew */
}

/* Passes a heartbeat on to the home of its instance. */
static enum status check_pass(struct node *node, const struct catalog_instance *instance,
                              const struct message_beat *beat)
{
    const struct catalog_peer *home = catalog_peer(node->catalog, instance->home);
    struct reader in = reader_over(instance->service.checks);
    struct message message = {.kind = MESSAGE_BEAT, .beat = *beat};
    struct service_check said;
    struct slice output;
    bool waits = false, is_news = false;

    while (service_check_next(&in, &said)) {
        if (said.kind != CHECK_TTL || (beat->check.size > 0 && !slice_equal(said.id, beat->check)))
            continue;
        waits = true;
        is_news |= catalog_check_health(node->catalog, instance, &said, &output) != beat->health;
    }
    if (!waits)
        return STATUS_MISSING;
    if (!home || !home->is_alive)
        return STATUS_NOT_OWNER;
    message.beat.output = check_cut(beat->output);
    if (!node_send_plain(node, instance->home, &message))
        return STATUS_OVERLOAD;
    return is_news ? STATUS_INCOMPLETE : STATUS_OK;
}

enum status node_check_beat(struct node *node, const struct catalog_instance *instance,
                            const struct message_beat *beat)
{
    struct reader in = reader_over(instance->service.checks);
    struct slice id = beat->check;
    enum status status = STATUS_MISSING;
    struct service_check said;

    if (instance->home != node->self)
        return check_pass(node, instance, beat);
    if (node->state.services->is_stale) /* the instance may have registered since the last tick */
        checks_find(node);
    while (service_check_next(&in, &said)) {
        struct node_check *check = check_find(node, instance, said.id);

        if (said.kind != CHECK_TTL || !check || (id.size > 0 && !slice_equal(said.id, id)))
            continue;
        check_next(node, check, &said);
        check_keep(check, beat->output);
        check_result(node, instance, check, &said, (enum health)beat->health);
        status = STATUS_OK;
    }
    return status;
}

/* --- looking */

/* The whole address of what a check looks at: the registration may leave out what it says already,
 * "/health" or nothing at all. */
static struct slice check_target(struct node *node, const struct catalog_instance *instance,
                                 const struct service_check *said)
{
    struct writer out = effects_writer(node->fx, said->target.size + 512);
    struct address address = catalog_address(node->catalog, instance);
    char text[ADDRESS_TEXT_MAX];

    if (said->target.size > 0 && said->target.data[0] != '/')
        return said->target;
    if (said->kind != CHECK_TCP)
        write_slice(&out, slice_text("http://"));
    if (address.family == 0)
        write_slice(&out, instance->service.address);
    (void)address_format(&address, text);
    write_slice(&out, slice_text(address.family ? text : strrchr(text, ':')));
    write_slice(&out, said->target);
    return writer_done(&out);
}

static void check_look(struct node *node, const struct catalog_instance *instance,
                       struct node_check *check, const struct service_check *said)
{
    struct node_services *services = node->state.services;
    struct effect *effect = effects_push(node->fx, EFFECT_CHECK);

    check_abandon(node, check);
    check->asked = ++services->number;
    if (map_put(&services->asked, slice_of(&check->asked, sizeof(check->asked)), check) !=
        STATUS_OK)
        check->asked = 0; /* its answer is nobody's, and it is made again */
    effect->check.number = services->number;
    effect->check.target = check_target(node, instance, said);
    effect->check.service = effects_copy(node->fx, instance->service.name);
    effect->check.method = effects_copy(node->fx, said->method);
    effect->check.headers = effects_copy(node->fx, said->headers);
    effect->check.timeout_ms = said->timeout_ms;
    heap_set(&services->due, &check->in_due, node->now + INSTANT_MS(said->timeout_ms) + SLACK_US);
}

static void check_due(struct node *node, struct node_check *check)
{
    const struct catalog_instance *instance =
        catalog_find(node->catalog, check->home, blob_slice(check->id));
    struct service_check said;

    heap_remove(&node->state.services->due, &check->in_due);
    if (!check_read(instance, blob_slice(check->check), &said))
        return; /* is_stale: it ends at once */
    if (said.kind != CHECK_TTL) {
        check_look(node, instance, check, &said);
        return;
    }
    check_next(node, check, &said);
    check->row = said.fails; /* silence needs no second look */
    check->other = HEALTH_CRITICAL;
    check_keep(check, slice_text("no heartbeat was received in time"));
    check_result(node, instance, check, &said, HEALTH_CRITICAL);
    (void)check_is_over(node, instance, check, &said);
}

instant node_checks_run(struct node *node)
{
    struct node_services *services = node->state.services;
    struct heap_node *first;

    if (services->is_stale)
        checks_find(node);
    if (services->has_compared && !services->has_reported)
        checks_report_lost(node);
    while ((first = heap_first(&services->due)) && first->when <= node->now)
        check_due(node, list_entry(first, struct node_check, in_due));
    return services->is_stale ? node->now : heap_deadline(&services->due);
}
