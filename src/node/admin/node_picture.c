/* node_picture.c: what one peer says of itself and the others to whoever draws the mesh: a MESH
 * about the picture. node_canvas.c puts together what all say.
 *
 *   keys u64 | bytes u64 | conflicts u64 | rates
 *   u16 x (id8 | rank u8 | rtt u32 | accuser u64)                  the others, as it sees them
 *   u16 x (id8 | reads u32 | writes u32 | moved u32 | mended u32)  what they ask and give it
 *   u8 x (ns size u8 | ns | key size u16 | key | rate u64)         hot keys
 *   u8 x (ns size u8 | ns | key size u16 | key | since u64)        conflicts
 *   u16 x (number u64 | rates)                                     samples
 *   u16 x (number u64 | id8 | is_view u8 | rank u8 | accuser u64 | moved u32 | mended u32)  notes
 *   cpu u32 | memory u64 | disk free u64 | disk size u64           usage
 *
 * `rates` are reads u32 | writes u32 | errors u32 | median u32 | slow u32: thousandths a second,
 * and microseconds. What moves is bytes a second. */
#include "node_admin_impl.h"
#include "repair/node_repair.h"

#define NAMED_MAX 8u /* keys of a kind; longer names are left out */
#define NAMED_SIZE_MAX 256u
#define MEMBERS_MAX 2048u /* that are told of */

/* Notes are read until too few bytes remain for another. */
_Static_assert(PICTURE_USAGE < PICTURE_NOTE, "the usage must not be read as a note");

static void picture_rates(struct writer *out, const struct mesh_sample *rates)
{
    write_u32(out, rates->reads);
    write_u32(out, rates->writes);
    write_u32(out, rates->errors);
    write_u32(out, rates->median_us);
    write_u32(out, rates->slow_us);
}

/* How many members are told of, us among them. */
static uint32_t picture_count(const struct node *node)
{
    uint32_t count = swim_count(node->swim);

    return count < MEMBERS_MAX ? count : MEMBERS_MAX;
}

static void picture_members(struct node *node, struct writer *out)
{
    uint32_t count = picture_count(node);

    write_u16(out, (uint16_t)(count - 1)); /* all but us */
    for (uint32_t i = 0; i < count; i++) {
        const struct swim_view *view = swim_at(node->swim, i);
        uint64_t id8 = id_prefix(&view->id);
        const struct node_peer *peer = id8 == node->self ? NULL : node_peer(node, id8);

        if (id8 == node->self)
            continue;
        write_u64(out, id8);
        write_u8(out, (uint8_t)view->rank);
        write_u32(out, view->rtt_us);
        write_u64(out, peer && view->rank != RANK_ALIVE ? peer->accuser : 0);
    }
}

static void picture_flows(struct node *node, struct writer *out, uint64_t time_us)
{
    size_t at = out->size;
    uint16_t count = 0;

    write_u16(out, 0);
    list_each (const struct node_peer, peer, &node->peer_list, in_peers) {
        const struct node_flow *now = &peer->flows.now, *was = &peer->flows.marks[0];

        if (memcmp(now, was, sizeof(*now)) == 0 || count == picture_count(node))
            continue;
        write_u64(out, peer->id8);
        write_u32(out, node_pace_rate(now->reads - was->reads, time_us));
        write_u32(out, node_pace_rate(now->writes - was->writes, time_us));
        write_u32(out, (uint32_t)((now->moved - was->moved) * 1000ull / (time_us / 1000u)));
        write_u32(out, node_pace_rate(now->mended - was->mended, time_us));
        count++;
    }
    out->data[at] = (uint8_t)(count >> 8);
    out->data[at + 1] = (uint8_t)count;
}

static void picture_keys(struct writer *out, const struct result *named)
{
    size_t at = out->size;
    uint8_t count = 0;

    write_u8(out, 0);
    for (uint32_t i = 0; i < named->found.count && count < NAMED_MAX; i++) {
        const struct result_key *key = &named->found.items[i];

        if (key->key.size > NAMED_SIZE_MAX || store_name_is_element(key->key))
            continue;
        write_sized8(out, key->ns);
        write_sized16(out, key->key);
        write_u64(out, key->rate + key->since_ms); /* it has one of them */
        count++;
    }
    out->data[at] = count;
}

/* Samples behind one, the oldest first, and what was noted in them. */
static void picture_past(struct node *node, struct writer *out, const struct message_mesh *ask)
{
    const struct node_pace *pace = node_pace(node);
    uint64_t first = pace->sample > MESH_SAMPLES ? pace->sample - MESH_SAMPLES : 1, end;
    uint64_t notes = pace->note_count < PACE_NOTES ? pace->note_count : PACE_NOTES;
    uint32_t count = ask->count < MESH_SAMPLES ? ask->count : MESH_SAMPLES;
    size_t at = out->size;
    uint16_t told = 0;

    first = ask->since >= first ? ask->since + 1 : first;
    while (first < pace->sample && pace->samples[first % MESH_SAMPLES].number != first)
        first++;
    end = first + count;
    write_u16(out, 0);
    for (uint64_t n = first; n < end && n < pace->sample; n++) {
        const struct mesh_sample *sample = &pace->samples[n % MESH_SAMPLES];

        if (sample->number != n)
            continue;
        write_u64(out, n);
        picture_rates(out, sample);
        told++;
    }
    out->data[at] = (uint8_t)(told >> 8);
    out->data[at + 1] = (uint8_t)told;
    for (uint64_t i = pace->note_count - notes; told > 0 && i < pace->note_count; i++) {
        const struct pace_note *note = &pace->notes[i % PACE_NOTES];

        if (note->sample < first || note->sample >= end)
            continue;
        write_u64(out, note->sample);
        write_u64(out, note->peer);
        write_u8(out, note->is_view);
        write_u8(out, note->rank);
        write_u64(out, note->accuser);
        write_u32(out, note->moved);
        write_u32(out, note->mended);
    }
}

struct slice node_picture_tell(struct node *node, const struct message_mesh *ask)
{
    size_t named = 2 * (1 + NAMED_MAX * (NS_SIZE_MAX + NAMED_SIZE_MAX + 11));
    size_t past = ask->count ? MESH_SAMPLES * PICTURE_SAMPLE + PACE_NOTES * PICTURE_NOTE : 0;
    struct writer out = effects_writer(
        node->fx,
        64 + PICTURE_USAGE + picture_count(node) * (PICTURE_MEMBER + PICTURE_FLOW) + named + past);
    struct result hot = {.kind = OP_HOT}, conflicts = {.kind = OP_CONFLICTS};
    uint64_t time_us = node_pace_mark(node);
    struct mesh_sample now = node_pace_now(node, time_us);

    write_u64(&out, node->keys - sync_dead_total(node->sync) - node_audit_keys(node));
    write_u64(&out, node->bytes);
    node_conflicts_show(node, &conflicts);
    write_u64(&out, conflicts.found.total);
    picture_rates(&out, &now);
    picture_members(node, &out);
    picture_flows(node, &out, time_us);
    node_hot_show(node, &hot);
    picture_keys(&out, &hot);
    picture_keys(&out, &conflicts);
    picture_past(node, &out, ask);
    write_u32(&out, node_pace(node)->usage.cpu);
    write_u64(&out, node_pace(node)->usage.memory);
    write_u64(&out, node_pace(node)->usage.disk_free);
    write_u64(&out, node_pace(node)->usage.disk_size);
    ensure(!out.is_full);
    return writer_done(&out);
}
