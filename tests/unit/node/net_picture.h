/* net_picture.h: copies what all peers together told a client out of the effect, for net_world.c.
 */
#ifndef TEST_NODE_NET_PICTURE_H
#define TEST_NODE_NET_PICTURE_H

#include "net.h"

NET_MAYBE uint32_t net_picture_count(uint32_t count, uint32_t room)
{
    return count < room ? count : room;
}

NET_MAYBE void net_reply_picture(struct net_picture *picture, const struct result_mesh *mesh)
{
    uint32_t peers = net_picture_count(mesh->peer_count, NET_PEERS);
    uint32_t samples = net_picture_count(mesh->sample_count, NET_PICTURE);

    memset(picture, 0, sizeof(*picture));
    picture->mesh = *mesh;
    for (uint32_t i = 0; i < peers; i++) {
        picture->peers[i] = mesh->peers[i];
        if (mesh->peers[i].rtt_us)
            memcpy(picture->rtt_us[i], mesh->peers[i].rtt_us, peers * sizeof(uint32_t));
        if (mesh->peers[i].samples)
            memcpy(picture->samples[i], mesh->peers[i].samples,
                   samples * sizeof(struct mesh_sample));
    }
    memcpy(picture->doubts, mesh->doubts,
           net_picture_count(mesh->doubt_count, NET_PICTURE) * sizeof(struct mesh_doubt));
    memcpy(picture->views, mesh->views,
           net_picture_count(mesh->view_count, NET_PICTURE) * sizeof(struct mesh_doubt));
    memcpy(picture->flows, mesh->flows,
           net_picture_count(mesh->flow_count, NET_PICTURE) * sizeof(struct mesh_flow));
    memcpy(picture->moves, mesh->moves,
           net_picture_count(mesh->move_count, NET_PICTURE) * sizeof(struct mesh_flow));
    if (mesh->conflict_count > 0)
        (void)snprintf(picture->conflict, sizeof(picture->conflict), "%.*s",
                       (int)mesh->conflict[0].key.size, (const char *)mesh->conflict[0].key.data);
    if (mesh->hot_count > 0)
        (void)snprintf(picture->hot, sizeof(picture->hot), "%.*s", (int)mesh->hot[0].key.size,
                       (const char *)mesh->hot[0].key.data);
}

NET_MAYBE void net_reply_shared(struct net_reply *reply, const struct result *result)
{
    bool has_jobs =
        result->kind == OP_JOBS || result->kind == OP_ERASE || result->kind == OP_DELETE;

    if (result->kind == OP_MESH && result->mesh)
        net_reply_picture(&reply->picture, result->mesh);
    reply->job_count = has_jobs ? result->jobs.count : 0;
    for (uint32_t i = 0; i < reply->job_count && i < 16; i++)
        reply->jobs[i] = result->jobs.items[i];
    reply->silent = result->silent_count;
    if (result->kind != OP_SPACE_GET && result->kind != OP_SPACE_PUT &&
        result->kind != OP_SPACE_LIST)
        return;
    reply->is_counting = result->spaces.is_counting;
    reply->space_count = result->spaces.count;
    for (uint32_t i = 0; i < result->spaces.count && i < 8; i++) {
        const struct result_space *space = &result->spaces.items[i];

        (void)snprintf(reply->spaces[i].name, sizeof(reply->spaces[i].name), "%.*s",
                       (int)space->name.size, (const char *)space->name.data);
        reply->spaces[i].keys = space->keys;
        reply->spaces[i].is_exact = space->is_exact;
        reply->spaces[i].bytes = space->bytes;
        reply->spaces[i].set = space->own.set;
    }
}

#endif
