/* edge_ring.c: GET /v1/ring, who owns how much; as lines, who owns each partition. */
#include <stdio.h>
#include <stdlib.h>

#include "edge_api_impl.h"

enum edge_verdict edge_ring(struct edge_call *call)
{
    struct slice ns;

    if (edge_query_get(call, "ns", &ns) && !edge_path_ns(call, ns, &call->op->ns))
        return VERDICT_FAULT;
    call->slot->is_lines = call->op->ring.with_partitions =
        edge_accepts(call, "application/x-ndjson");
    return VERDICT_OP;
}

static json_t *ring_share(uint64_t part, uint64_t whole)
{
    return edge_json_thousandths(whole ? 1000 * part / whole : 0);
}

static json_t *ring_peers(const struct result_ring *ring)
{
    json_t *peers = json_array();

    array_each (const struct result_share, share, ring->shares, ring->share_count)
        edge_json_add(peers,
                      EDGE_JSON({"peer", edge_json_label(&share->name)},
                                {"id", edge_json_u64(share->id8)},
                                {"host", edge_json_label(&share->host)},
                                {"zone", edge_json_label(&share->zone)},
                                {"weight", edge_json_thousandths(share->weight * 1000u / 256)},
                                {"partitions", json_integer(share->partitions)},
                                {"first", json_integer(share->first)},
                                {"share", ring_share(share->partitions, ring->partitions)}));
    return peers;
}

/* Copies of partitions by zone. */
static json_t *ring_zones(const struct result_ring *ring)
{
    json_t *zones = json_object();

    array_each (const struct result_share, share, ring->shares, ring->share_count) {
        char zone[NAME_SIZE_MAX + 1];

        snprintf(zone, sizeof zone, "%.*s", (int)share->zone.size, share->zone.text);
        (void)json_object_set_new(
            zones, zone,
            json_integer(json_integer_value(json_object_get(zones, zone)) + share->partitions));
    }
    return zones;
}

/* {"partition":7,"owners":["peer-3","peer-1"]} for each; names are spelled once. */
static void ring_lines(struct edge_answer *answer, const struct result_ring *ring, uint32_t count)
{
    struct buffer text, names;
    struct edge_out out;
    size_t *ends = calloc(ring->share_count + 1, sizeof *ends);
    bool is_good = ends != NULL;

    buffer_init(&text, EDGE_REPLY_MAX);
    buffer_init(&names, EDGE_REPLY_MAX);
    for (uint32_t i = 0; is_good && i < ring->share_count; i++) {
        json_auto_t *name = json_pack("[o]", edge_json_label(&ring->shares[i].name));

        is_good = edge_json_dump(&names, name);
        ends[i + 1] = names.size;
    }
    edge_out_begin(&out, &text, 4096);
    for (uint32_t i = 0; is_good && i < count; i++) {
        const struct result_part *part = &ring->parts[i];

        if (part->count == 0)
            continue;
        EDGE_PUT(&out, "{\"partition\":");
        edge_put_number(&out, ring->first + i);
        for (unsigned k = 0; k < part->count; k++) {
            size_t start = ends[part->owners[k]], end = ends[part->owners[k] + 1];

            edge_put_text(&out, k ? "," : ",\"owners\":[");
            edge_put(&out, names.data + start + 1, end - start - 3); /* of ["peer-3"] LF */
        }
        EDGE_PUT(&out, "]}\n");
    }
    EDGE_PUT(&answer->out, "Content-Type: application/x-ndjson\r\n");
    edge_answer_buffer(answer, &text, edge_out_end(&out, 0) && is_good);
    buffer_close(&names);
    free(ends);
}

void edge_ring_all_reply(struct edge_answer *answer, const struct result *result)
{
    const struct result_ring *ring = result->ring.shares;

    if (answer->slot->is_lines) {
        edge_answer_uncached(answer, 200, result);
        ring_lines(answer, ring, result->ring.partition_count);
        return;
    }
    edge_json_reply(answer, 200, result,
                    EDGE_JSON({"ring_version", edge_json_u64(result->ring.layout)},
                              {"partitions", json_integer(ring->partitions)},
                              {"moving", json_integer(ring->moving)},
                              {"under_replicated", json_integer(ring->under)},
                              {"unavailable", json_integer(ring->unavailable)},
                              {"peers", ring_peers(ring)}, {"zones", ring_zones(ring)}));
}

/* --- /v1/ring/preview: what would move if a peer came, went or changed its weight. */

/* Appends one change to the packed list in the slot's echo buffer. */
static bool preview_change(struct edge_call *call, struct slice name, uint16_t weight)
{
    uint8_t head[3];
    struct writer out = writer_over(head, sizeof head);

    if (name.size == 0 || name.size > EDGE_ID_TEXT)
        return false;
    write_u16(&out, weight);
    write_u8(&out, (uint8_t)name.size);
    return buffer_append(&call->slot->base.body, head, sizeof head) &&
           buffer_append(&call->slot->base.body, name.data, name.size);
}

/* A comma separated list: names, or with `has_weight` name:weight. */
static bool preview_list(struct edge_call *call, struct slice list, bool has_weight)
{
    do {
        struct slice item = text_split(&list, ','), name = text_split(&item, ':');
        uint16_t weight = 0;

        if (has_weight != (item.data != NULL) ||
            (has_weight && !edge_weight_parse(item, &weight)) ||
            !preview_change(call, name, weight))
            return false;
    } while (list.data);
    return true;
}

enum edge_verdict edge_preview(struct edge_call *call)
{
    struct slice value;
    uint64_t add = 0;
    bool is_good =
        !edge_query_get(call, "add", &value) || (value.size <= 2 && text_decimal(value, &add));

    if (is_good && edge_query_get(call, "remove", &value))
        is_good = preview_list(call, value, false);
    if (is_good && edge_query_get(call, "weight", &value))
        is_good = preview_list(call, value, true);
    if (!is_good || add > PREVIEW_ADDED_MAX || call->param_count == 0)
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "specify the change to preview with `add=N`, `remove=PEER,..` or `weight=PEER:N,..`");
    call->op->preview.added_peers = (uint32_t)add;
    call->op->preview.weights = slice_of(call->slot->base.body.data, call->slot->base.body.size);
    return VERDICT_OP;
}

void edge_preview_reply(struct edge_answer *answer, const struct result *result)
{
    static const struct edge_refusal refusals[] = {
        {STATUS_MISSING, PROBLEM_NOT_FOUND, "no member has this name or id", NULL}, {0}};
    json_t *moves;

    if (edge_answer_listed(answer, result, refusals))
        return;
    moves = json_array();
    array_each (const struct result_flow, flow, result->preview.flows, result->preview.flow_count)
        edge_json_add(
            moves, EDGE_JSON({"from", flow->from.size ? edge_json_label(&flow->from) : json_null()},
                             {"to", edge_json_label(&flow->to)},
                             {"partitions", json_integer(flow->partitions)},
                             {"bytes", json_integer((json_int_t)flow->bytes)}));
    edge_json_reply(answer, 200, result,
                    EDGE_JSON({"ring_version", edge_json_u64(result->preview.layout)},
                              {"partitions", json_integer(result->preview.moved)},
                              {"of", json_integer(result->preview.slots)},
                              {"share", ring_share(result->preview.moved, result->preview.slots)},
                              {"bytes", json_integer((json_int_t)result->preview.moved_bytes)},
                              {"moves", moves}));
}
