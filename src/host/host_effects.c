/* host_effects.c: what the node asks for, done. One line per effect. */
#include "checks/host_check.h"
#include "core/host_flow.h"
#include "core/host_room.h"
#include "ensure.h"
#include "hash.h"
#include "host_certs.h"
#include "host_loop.h"
#include "net/host_conn.h"
#include "net/host_link.h"
#include "net/host_resolve.h"
#include "net/host_udp.h"
#include "proxy/host_proxy.h"
#include "storage/host_keyring.h"

void host_log_opened(struct host *host, bool is_recovering, const char *detail)
{
    if (is_recovering)
        host_log(&host->log, LEVEL_WARN, "the store is incomplete: %s", detail);
    else if (detail[0] != 0)
        host_log(&host->log, LEVEL_INFO, "%s", detail);
}

void host_opened(struct host *host, bool is_recovering)
{
    const struct host_boot *boot = &host->directory.boot;
    struct event event = {.kind = EVENT_OPENED};

    event.opened.boot_counter = boot->counter;
    event.opened.actor = hash_actor(&host->directory.identity.id, boot->counter, boot->nonce);
    event.opened.is_recovering = is_recovering;
    event.opened.is_damaged = host_storage_has_lost_commits(host->storage);
    host_step(host, &event);
}

/* A commit failed: nothing more is written under the old actor. The new boot record comes first, so
 * that a crash between the two steps cannot bring the old actor back. */
static enum status host_reopen_store(struct host *host, bool *is_recovering, char *detail)
{
    enum status status = host_directory_boot(&host->directory, detail);

    return status == STATUS_OK ? host_storage_reopen(host->storage, is_recovering, detail) : status;
}

/* A store that finds no descriptor or memory is not lost: what clients have of them is its. */
static void host_reopen(struct host *host)
{
    char detail[HOST_DETAIL_SIZE] = "";
    bool is_recovering = false;
    enum status status = host_reopen_store(host, &is_recovering, detail);

    if (status == STATUS_MEMORY && host_http_shed(host->http)) {
        host_log(&host->log, LEVEL_WARN,
                 "disconnecting clients to free resources for the store: %s", detail);
        status = host_reopen_store(host, &is_recovering, detail);
    }
    if (status != STATUS_OK) {
        bool is_short = status == STATUS_MEMORY;

        host_log(&host->log, LEVEL_ERROR, "%s: %s",
                 is_short ? "the store needs more open files (ulimit -Hn, LimitNOFILE=) or memory"
                          : "the store failed and cannot be reopened",
                 detail);
        host_stop(host, is_short ? HOST_EXIT_FAILURE : HOST_EXIT_LOST);
        return;
    }
    host_log_opened(host, is_recovering, detail);
    host_refresh(host);
    host_poll_storage(host);
    host_opened(host, is_recovering);
}

static void host_count(struct host *host, const struct effect *effect)
{
    struct event event = {.kind = EVENT_COUNTED};

    event.counted.name = effect->count.name;
    event.counted.marked = effect->count.marked;
    event.counted.asker = effect->count.asker;
    event.counted.requests = host_proxy_traffic(host, effect->count.name).open;
    host_step(host, &event);
}

/* The ring is small and changes seldom: it is written while the loop waits. */
static void host_keep_keys(struct host *host, const struct effect *effect)
{
    const struct seal_keyring *ring = effect->keyring.ring;
    char detail[HOST_DETAIL_SIZE] = "";
    struct event event = {.kind = EVENT_KEYRING};

    event.keyring.stamp = ring->stamp;
    event.keyring.by = ring->by;
    event.keyring.status = host_keyring_save(ring, host->directory.path, detail);
    if (event.keyring.status != STATUS_OK)
        host_log(&host->log, LEVEL_ERROR, "%s", detail);
    host_step(host, &event);
}

static void host_reply(struct host *host, const struct effect *effect)
{
    if (effect->reply.result->kind == OP_METRICS) {
        (void)node_metrics(host->node); /* updates the gauges, which the front end reads in place */
        host_gauges(host);
    }
    if (!host_flow_reply(host, effect->reply.ticket, effect->reply.result))
        host_http_reply(host->http, effect->reply.ticket, effect->reply.result);
}

static void host_effect_stop(struct host *host, const struct effect *effect)
{
    enum status reason = effect->stop.reason;
    bool is_refused = reason == STATUS_INVITE_OLD || reason == STATUS_INVITE_SPENT ||
                      reason == STATUS_INVITE_UNKNOWN || reason == STATUS_EXPELLED ||
                      reason == STATUS_CONFLICT;

    host->is_ended = true;
    if (reason == STATUS_OK || reason == STATUS_EXPELLED) /* it is no longer a member */
        host_certs_leave(host);
    if (reason == STATUS_IO)
        host_log(&host->log, LEVEL_ERROR, "cannot read the store; check the disk");
    if (reason == STATUS_CONFLICT)
        host_log(&host->log, LEVEL_ERROR,
                 "stopping the peer: another process is running with the same identity, because "
                 "its machine or its data directory was copied. To make this a new peer, delete "
                 "everything in %s and run `gossamer join` with an invite. To replace the other "
                 "process, stop that one first",
                 host->directory.path);
    else
        host_log(&host->log, is_refused ? LEVEL_ERROR : LEVEL_INFO, "stopping the peer: %s",
                 status_text(reason));
    host_stop(host, is_refused            ? HOST_EXIT_CONFIG
                    : reason == STATUS_OK ? HOST_EXIT_OK
                                          : HOST_EXIT_FAILURE);
}

static void host_seeds_found(void *context, const struct address *addresses, uint32_t count)
{
    struct host *host = context;
    struct event event = {.kind = EVENT_SEEDS, .seeds = {.addresses = addresses, .count = count}};

    host->resolve = NULL;
    host_step(host, &event);
}

static void host_find_seeds(struct host *host, struct slice names)
{
    const struct host_resolve_query query = {names, true, host_seeds_found, host};

    ensure(!host->resolve); /* the node waits for the result before it repeats the request */
    host->resolve = host_resolve_start(host->loop, &query);
    if (!host->resolve)
        host_seeds_found(host, NULL, 0); /* the node will retry */
}

static void host_effect(struct host *host, const struct effect *effect)
{
    switch (effect->kind) {
    case EFFECT_DATAGRAM:
        host->is_sending = true;
        host_udp_send(host->udp, &effect->datagram.to, effect->datagram.bytes);
        return;
    case EFFECT_CONNECT:
        host_link_connect(host->links, effect->link.link, &effect->link.address);
        return;
    case EFFECT_CLOSE:
        host_link_shut(host->links, effect->link.link);
        return;
    case EFFECT_STREAM:
        host->is_sending = true;
        host_link_stream(host->links, effect->stream.link, effect->stream.bytes);
        return;
    case EFFECT_WRITE:
        host_storage_write(host->storage, effect->write.write, effect->write.rows,
                           effect->write.count);
        return;
    case EFFECT_READ:
        host_storage_read(host->storage, effect->read.read, effect->read.is_point,
                          &effect->read.range);
        return;
    case EFFECT_WORK:
        host_storage_work(host->storage, effect->work);
        return;
    case EFFECT_REPLY:
        host_reply(host, effect);
        return;
    case EFFECT_RESOLVE:
        host_find_seeds(host, effect->resolve.names);
        return;
    case EFFECT_REOPEN:
        host_reopen(host);
        return;
    case EFFECT_KEYRING:
        host_keep_keys(host, effect);
        return;
    case EFFECT_STOP:
        host_effect_stop(host, effect);
        return;
    case EFFECT_COUNT:
        host_count(host, effect);
        return;
    case EFFECT_SPENT:
        host_proxy_spent(host, &effect->spent);
        return;
    case EFFECT_CHECK:
        host_check_begin(host->checks, effect, SLICE_NONE);
        return;
    }
    ensure_unreachable();
}

void host_effects_perform(struct host *host)
{
    /* Performing may add effects and move the list: each is copied first. */
    while (host->performed < host->effects.count) {
        struct effect effect = host->effects.items[host->performed++];

        host_effect(host, &effect);
    }
}

void host_effects_reset(struct host *host)
{
    effects_reset(&host->effects);
    host->performed = 0;
    host->is_sending = false;
}
