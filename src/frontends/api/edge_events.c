/* edge_events.c: what happened at this peer lately, and as a stream what happens. */
#include "edge_api_impl.h"

/* What an event is about. Those that no row below names are about the store. */
enum event_topic { TOPIC_STORE, TOPIC_MEMBERS, TOPIC_RING, TOPIC_JOBS, TOPIC_CONFIG, TOPICS };

static const char *const topic_names[TOPICS] = {"store", "members", "ring", "jobs", "config"};

static enum event_topic event_topic(enum trace_code code)
{
    static const uint8_t topics[TRACE_COUNT] = {[TRACE_FOUNDED] = TOPIC_MEMBERS,
                                                [TRACE_JOINED] = TOPIC_MEMBERS,
                                                [TRACE_REJOINING] = TOPIC_MEMBERS,
                                                [TRACE_FOUNDING_CONFLICT] = TOPIC_MEMBERS,
                                                [TRACE_MEMBER_ALIVE] = TOPIC_MEMBERS,
                                                [TRACE_MEMBER_SUSPECT] = TOPIC_MEMBERS,
                                                [TRACE_MEMBER_DEAD] = TOPIC_MEMBERS,
                                                [TRACE_MEMBER_LEFT] = TOPIC_MEMBERS,
                                                [TRACE_MEMBER_TWIN] = TOPIC_MEMBERS,
                                                [TRACE_REFUTED] = TOPIC_MEMBERS,
                                                [TRACE_RELAYED] = TOPIC_MEMBERS,
                                                [TRACE_WRONG_KEY] = TOPIC_MEMBERS,
                                                [TRACE_INVITE_SHOWN] = TOPIC_MEMBERS,
                                                [TRACE_INVITE_TAKEN] = TOPIC_MEMBERS,
                                                [TRACE_PLACE_CHANGED] = TOPIC_RING,
                                                [TRACE_LAYOUT_CHANGED] = TOPIC_RING,
                                                [TRACE_CELL_CHANGED] = TOPIC_RING,
                                                [TRACE_FORGET_ASKED] = TOPIC_RING,
                                                [TRACE_FORGOTTEN] = TOPIC_RING,
                                                [TRACE_RECOVERED] = TOPIC_JOBS,
                                                [TRACE_HANDED_OVER] = TOPIC_JOBS,
                                                [TRACE_LEAVE_REFUSED] = TOPIC_JOBS,
                                                [TRACE_LEFTOVER_DROPPED] = TOPIC_JOBS,
                                                [TRACE_WEIGHS] = TOPIC_JOBS,
                                                [TRACE_WEIGHED] = TOPIC_JOBS,
                                                [TRACE_LABELLED] = TOPIC_JOBS,
                                                [TRACE_FORGET_TAKEN_OVER] = TOPIC_JOBS,
                                                [TRACE_TOKEN_CHANGED] = TOPIC_CONFIG,
                                                [TRACE_NAMESPACE_CHANGED] = TOPIC_CONFIG,
                                                [TRACE_KEYRING_CHANGED] = TOPIC_CONFIG,
                                                [TRACE_KEYRING_UNSAVED] = TOPIC_CONFIG};

    return (enum event_topic)topics[code];
}

/* topics=members,ring becomes a set in slot->wanted; 0: all. */
static bool events_topics(struct edge_call *call)
{
    struct slice list;

    if (!edge_query_get(call, "topics", &list))
        return true;
    while (list.size > 0) {
        const uint8_t *comma = memchr(list.data, ',', list.size);
        struct slice word = slice_of(list.data, comma ? (size_t)(comma - list.data) : list.size);
        unsigned topic = 0;

        while (topic < TOPICS && !slice_equal(word, slice_text(topic_names[topic])))
            topic++;
        if (topic == TOPICS)
            break;
        call->slot->wanted |= 1u << topic;
        list = slice_of(list.data + word.size, list.size - word.size);
        if (comma && list.size > 1)
            list = slice_of(list.data + 1, list.size - 1);
    }
    if (list.size == 0 && call->slot->wanted)
        return true;
    return edge_call_invalid(call, "`topics` must be a comma-separated list of event topics",
                             "allowed: members,ring,jobs,config,store");
}

static bool event_is_wanted(const struct edge_answer *answer, const struct result_event *event)
{
    uint64_t wanted = answer->slot->wanted;

    return wanted == 0 || wanted >> event_topic(event->code) & 1;
}

enum edge_verdict edge_events(struct edge_call *call)
{
    if (!events_topics(call))
        return VERDICT_FAULT;
    call->slot->is_stream = call->op->feed.is_followed = edge_stream_is_asked(call);
    return VERDICT_OP;
}

/* MEMBER_DEAD of proto/trace.def is "member-dead" here. */
static const char *event_name(enum trace_code code, char name[64])
{
    size_t at = 0;

    for (const char *text = trace_name(code); text[at] && at < 63; at++)
        name[at] = text[at] == '_' ? '-' : (char)(text[at] | 0x20);
    name[at] = 0;
    return name;
}

static json_t *event_json(const struct result_event *event)
{
    static const char *const levels[] = {"error", "warn", "info"};
    char text[512], name[64];
    size_t size;

    trace_words(event->code, event->numbers, event->names, text, sizeof text - 40);
    size = strlen(text);
    if (event->folded > 0)
        (void)snprintf(text + size, sizeof text - size, " (and %u similar events before it)",
                       event->folded);
    return EDGE_JSON({"at", edge_json_time(event->wall_ms)},
                     {"event", json_string(event_name(event->code, name))},
                     {"topic", json_string(topic_names[event_topic(event->code)])},
                     {"level", json_string(levels[trace_level_of(event->code) % 3u])},
                     {"text", json_string(text)},
                     {"count", json_integer((json_int_t)event->folded + 1)});
}

void edge_events_reply(struct edge_answer *answer, const struct result *result)
{
    json_t *events = result->is_more ? NULL : json_array();
    char name[64];

    if (result->is_more && !answer->slot->is_begun)
        edge_stream_begin(answer, result);
    array_each (const struct result_event, event, result->events.items, result->events.count) {
        if (!event_is_wanted(answer, event))
            continue;
        if (result->is_more)
            edge_stream_event(answer, event_name(event->code, name), NULL, event_json(event));
        else
            edge_json_add(events, event_json(event));
    }
    if (!result->is_more)
        edge_json_reply(
            answer, 200, result,
            EDGE_JSON({"peer", edge_json_label(&answer->edge->config.name)}, {"events", events}));
}
