/* node_events.c: what happened at this peer lately, for people who look through HTTP: the trace
 * points that a log would show. Who watches gets those that are remembered, and then each one as it
 * comes. */
#include <stdio.h>

#include "node_admin_impl.h"

#define EVENTS_ALIKE 8u /* of a kind that comes by the thousand: the first, and the latest */

/* Said of each partition, row or request: they would push out all the rest. */
static const bool events_are_many[TRACE_COUNT] = {
    [TRACE_LEFTOVER_DROPPED] = true, [TRACE_GC_PURGED] = true,  [TRACE_STRAY_OLD] = true,
    [TRACE_ROW_CORRUPT] = true,      [TRACE_ROW_MENDED] = true, [TRACE_REQUEST_FAILED] = true,
    [TRACE_STORE_FULL] = true,       [TRACE_STORE_ROOM] = true,
};

/* The name of a member, with the prefix of its id if another one has the same; of a stranger none.
 */
static struct label events_name(const struct node *node, uint64_t id8)
{
    const struct swim_view *found = id8 == 0 ? NULL : swim_find(node->swim, id8);
    char text[NAME_SIZE_MAX + 1];
    struct label name;

    if (!found)
        return (struct label){0};
    name = found->record->name;
    swim_each (view, node->swim) {
        if (id_prefix(&view->id) == id8 || !label_equal(&view->record->name, &name))
            continue;
        (void)snprintf(text, sizeof(text), "%.*s~%08x", (int)NAME_SIZE_MAX - 9, name.text,
                       (unsigned)(id8 >> 32));
        return label_make(slice_text(text));
    }
    return name;
}

void node_trace_names(const struct node *node, enum trace_code code, const uint64_t numbers[3],
                      struct label names[3])
{
    for (unsigned i = 0; i < 3; i++)
        names[i] = trace_is_peer(code, i) ? events_name(node, numbers[i]) : (struct label){0};
}

/* An event as it is shown: peers are named as they are called by now. */
static struct result_event events_told(struct node *node, const struct result_event *event)
{
    struct label *names = effects_alloc(node->fx, 3 * sizeof(*names));
    struct result_event told = *event;

    node_trace_names(node, event->code, event->numbers, names);
    told.names = names;
    return told;
}

/* Makes room for one more of such a kind: when there are enough the latest of them goes. Returns
 * how many the new one stands for beside itself. */
static uint32_t events_fold(struct node_events *events, enum trace_code code)
{
    uint64_t kept = events->count < EVENTS_MAX ? events->count : EVENTS_MAX, latest = 0;
    uint32_t alike = 0, folded;

    for (uint64_t back = 1; back <= kept; back++) {
        if (events->items[(events->count - back) % EVENTS_MAX].code != code)
            continue;
        latest = alike++ == 0 ? back : latest;
    }
    if (alike < EVENTS_ALIKE)
        return 0;
    folded = events->items[(events->count - latest) % EVENTS_MAX].folded + 1;
    for (; latest > 1; latest--)
        events->items[(events->count - latest) % EVENTS_MAX] =
            events->items[(events->count - latest + 1) % EVENTS_MAX];
    events->count--;
    return folded;
}

/* Records an event, and sends it to the clients that watch events. */
static void node_events_add(struct node *node, const struct result_event *event)
{
    static const struct op op = {.kind = OP_EVENTS};
    struct node_events *events = node->state.events;
    uint32_t folded = events_are_many[event->code] ? events_fold(events, event->code) : 0;
    struct result_event *told;

    events->items[events->count % EVENTS_MAX] = *event;
    events->items[events->count++ % EVENTS_MAX].folded = folded;
    if (events->watchers.count == 0 || !node->fx)
        return;
    told = effects_alloc(node->fx, sizeof(*told));
    *told = events_told(node, event);
    for (uint32_t i = 0; i < events->watchers.count; i++) {
        struct result *result =
            node_reply_status(node, &op, events->watchers.tickets[i], STATUS_OK);

        result->is_more = true;
        result->events.items = told;
        result->events.count = 1;
    }
}

void node_events_show(struct node *node, struct result *result)
{
    const struct node_events *events = node->state.events;
    uint32_t count = events->count < EVENTS_MAX ? (uint32_t)events->count : EVENTS_MAX;
    struct result_event *shown = effects_alloc(node->fx, (count + 1) * sizeof(*shown));

    for (uint32_t i = 0; i < count; i++)
        shown[i] = events_told(node, &events->items[(events->count - count + i) % EVENTS_MAX]);
    result->events.items = shown;
    result->events.count = count;
}

const struct node_subsystem node_events_subsystem = {.state_size = sizeof(struct node_events),
                                                     .traced = node_events_add};
