#include "host_setup.h"

#include <ctype.h>
#include <string.h>
#include <unistd.h>

#include "bytes.h"
#include "hash.h"
#include "host_loop.h"
#include "host_order.h"
#include "net/host_conn.h"
#include "proxy/host_proxy.h"
#include "storage/host_rocks_sizes.h"

#define MARK_INTERVAL_MS 1000u
#define MEMBERS_MAX (CELL_MAX + CELL_MAX / 4) /* one full view, and who comes while it splits */
#define OPERATIONS_MAX 4096u
#define LOG_MEMORY_PART 2u /* of the budget for caches, which shrink as it is used */

int host_setup_exit(enum status status)
{
    if (status == STATUS_PERMISSION)
        return HOST_EXIT_PERMISSION;
    if (status == STATUS_BUSY)
        return HOST_EXIT_BUSY;
    if (status == STATUS_CORRUPT || status == STATUS_FOREIGN || status == STATUS_UNSUPPORTED)
        return HOST_EXIT_DATA;
    return HOST_EXIT_FAILURE;
}

/* --- names */

/* Makes a host name fit: lower case, the first part only. */
static struct label host_name_made(const char *text)
{
    char name[NAME_SIZE_MAX + 1];
    size_t size = 0;

    for (; *text != 0 && *text != '.' && size < NAME_SIZE_MAX; text++) {
        int letter = tolower((unsigned char)*text);

        if (isalnum(letter) || letter == '-')
            name[size++] = (char)letter;
    }
    return label_make(slice_of(name, size));
}

void host_setup_machine(const struct host_config *config, struct label *name, struct label *machine)
{
    const char *name_set = host_config_text(config, SETTING_NODE_NAME);
    const char *host_set = host_config_text(config, SETTING_NODE_HOST);
    char text[256] = "";

    if (gethostname(text, sizeof text - 1) != 0)
        text[0] = 0;
    *name = name_set[0] != 0 ? label_make(slice_text(name_set)) : host_name_made(text);
    *machine = host_set[0] != 0 ? label_make(slice_text(host_set)) : host_name_made(text);
    if (!islower((unsigned char)name->text[0]))
        name->size = 0;
}

void host_setup_names(const struct host *host, struct label *name, struct label *machine)
{
    char text[32];

    host_setup_machine(host->config, name, machine);
    if (name->size == 0) {
        snprintf(text, sizeof text, "peer-%08x",
                 (unsigned)(id_prefix(&host->directory.identity.id) >> 32));
        *name = label_make(slice_text(text));
    }
    if (machine->size == 0)
        *machine = *name;
}

/* --- what the rooms are told */

static uint64_t host_number(const struct host *host, enum host_setting_id id)
{
    return host_config_number(host->config, id);
}

struct host_storage_config host_setup_storage(struct host *host)
{
    return (struct host_storage_config){
        .is_memory = host_number(host, SETTING_STORAGE_ENGINE) == 1,
        .memory_max = host_number(host, SETTING_STORAGE_MEMORY_MAX),
        .directory = host->directory.path,
        .memory = host_config_memory(host->config, 1),
        .cache_size = host_number(host, SETTING_STORAGE_CACHE),
        .min_free = host_number(host, SETTING_STORAGE_MIN_FREE),
        .commit_ops = (uint32_t)host_number(host, SETTING_STORAGE_COMMIT_OPS),
        .commit_bytes = (uint32_t)host_number(host, SETTING_STORAGE_COMMIT_BYTES),
        .mark_interval_ms = MARK_INTERVAL_MS,
        .is_compressed = host_number(host, SETTING_STORAGE_COMPRESSION) == 1,
        .may_refill = host_number(host, SETTING_STORAGE_REFILL) != 0,
        .wake = host_wake_loop,
        .wake_context = host,
    };
}

static uint16_t host_http_port(const struct host_sockets *sockets)
{
    for (unsigned i = 0; i < sockets->http_count; i++)
        if (!sockets->http_is_unix[i] && sockets->http_listener[i] == LISTENER_HTTP)
            return sockets->http_at[i].address.port;
    return 0;
}

/* What namespace `_default` of a new cluster sets: only what differs from what is built in. */
static struct space_settings host_defaults(const struct host *host)
{
    struct space_settings defaults = {0};
    uint64_t consistency = host_number(host, SETTING_DEFAULTS_CONSISTENCY) + CONSISTENCY_ONE;
    uint64_t conflict = host_number(host, SETTING_DEFAULTS_CONFLICT) + CONFLICT_SIBLINGS;

    if (consistency != CONSISTENCY_QUORUM) {
        defaults.set |= SPACE_CONSISTENCY;
        defaults.consistency = (uint8_t)consistency;
    }
    if (conflict != CONFLICT_SIBLINGS) {
        defaults.set |= SPACE_CONFLICT;
        defaults.conflict = (uint8_t)conflict;
    }
    if (host_config_is_set(host->config, SETTING_DEFAULTS_TTL)) {
        defaults.set |= SPACE_TTL;
        defaults.ttl_ms = host_number(host, SETTING_DEFAULTS_TTL);
    }
    if (host_number(host, SETTING_DEFAULTS_SLOPPY)) {
        defaults.set |= SPACE_SLOPPY;
        defaults.sloppy = SLOPPY_YES;
    }
    /* Redis databases are `together`, unless a lower cell_max shows that cells are wanted. */
    if ((host_number(host, SETTING_RESP_CONFLICT) == RESP_CONFLICT_STRONG ||
         (host_number(host, SETTING_RESP_CONFLICT) == RESP_CONFLICT_AUTO &&
          host->config->values[SETTING_RESP_LISTEN].count > 0)) &&
        host_number(host, SETTING_MESH_CELL_MAX) == CELL_MAX)
        defaults.placement = PLACEMENT_PREFERRED;
    return defaults;
}

static bool host_has_consul(const struct host *host)
{
    return host->config->values[SETTING_CONSUL_LISTEN].count > 0;
}

/* The configured namespace of Consul's keys; NULL: the cluster decides. */
static const char *host_consul_ns(const struct host *host)
{
    return host_config_is_set(host->config, SETTING_CONSUL_NAMESPACE)
               ? host_config_text(host->config, SETTING_CONSUL_NAMESPACE)
               : NULL;
}

/* A new cluster makes the namespace of Consul's keys strong, unless all clients share that. */
static const char *host_strong_ns(const struct host *host)
{
    const char *ns = host_consul_ns(host) ? host_consul_ns(host) : CONSUL_KV_NS;

    return host_has_consul(host) && strcmp(ns, "default") != 0 ? ns : NULL;
}

/* What may change while the node runs: settings without SETTING_RESTART. */
static void host_setup_changing(const struct host *host, struct node_config *node)
{
    node->request_timeout_ms = (uint32_t)host_number(host, SETTING_HTTP_REQUEST_TIMEOUT);
    node->sync_interval_ms = (uint32_t)host_number(host, SETTING_SYNC_INTERVAL);
    node->forget_after_ms = host_number(host, SETTING_CLUSTER_FORGET_AFTER);
    node->scrub_period_s = (uint32_t)(host_number(host, SETTING_STORAGE_SCRUB_PERIOD) / 1000);
    node->sql_memory = host_number(host, SETTING_SQL_MEMORY);
    node->sync_rate = host_number(host, SETTING_SYNC_RATE_MAX);
    node->rebalance_rate = host_number(host, SETTING_REBALANCE_RATE_MAX);
    node->is_rebalance_paused = node->rebalance_rate == 0;
    node->balance = (enum balance_policy)(host_number(host, SETTING_BALANCE_POLICY) + BALANCE_RR);
}

void host_setup_traces(struct host *host)
{
    edge_trace_policy(host->edge, INSTANT_MS(host_number(host, SETTING_TRACE_SLOW)),
                      (uint32_t)host_number(host, SETTING_TRACE_SAMPLE));
}

void host_setup_running(struct host *host)
{
    struct node_config node = {0};

    host_setup_changing(host, &node);
    node_configure(host->node, &node);
    host_setup_traces(host);
    host->log.level = (enum trace_level)host_number(host, SETTING_LOG_LEVEL);
}

/* Advertises the first TCP socket of a listener to other peers
 * (src/frontends/edge/conn/edge_peer.c). */
static void host_tag_listener(const struct host *host, const struct host_sockets *sockets,
                              enum edge_listener_id listener, struct writer *out)
{
    const char *name = edge_listener(listener)->tag;
    char tag[16 + 128], url[128];

    for (unsigned i = 0; name && i < sockets->http_count; i++) {
        if (sockets->http_listener[i] != listener || sockets->http_is_unix[i])
            continue;
        snprintf(tag, sizeof tag, "%s=%s", name, host_bind_url(sockets, i, host->config, url));
        if (out->size + strlen(tag) + 1 > TAGS_SIZE_MAX)
            return; /* clients know this peer by their configuration only */
        write_u8(out, (uint8_t)strlen(tag));
        write_slice(out, slice_text(tag));
        return;
    }
}

static struct slice host_setup_tags(struct host *host, const struct host_sockets *sockets)
{
    const struct host_value *tags = &host->config->values[SETTING_NODE_TAGS];
    struct writer out = writer_over(host->tags, sizeof host->tags);

    for (unsigned i = 0; i < tags->count; i++) {
        write_u8(&out, (uint8_t)strlen(tags->items[i]));
        write_slice(&out, slice_text(tags->items[i]));
    }
    for (unsigned i = LISTENER_COUNT; i > 0; i--)
        host_tag_listener(host, sockets, (enum edge_listener_id)(i - 1), &out);
    return writer_done(&out);
}

struct node_config host_setup_node(struct host *host, const struct host_sockets *sockets)
{
    const char *zone = host_config_text(host->config, SETTING_NODE_ZONE);
    struct node_config node = {
        .identity = &host->directory.identity,
        .keyring = &host->keyring,
        .zone = label_make(slice_text(zone)),
        .tags = host_setup_tags(host, sockets),
        .features =
            host_config_is_set(host->config, SETTING_SERVICES_SCALE_URL) ? FEATURE_SCALES : 0,
        .reads_catalog = sockets->dns_count > 0 || sockets->proxy_count > 0 ||
                         host_config_is_set(host->config, SETTING_SERVICES_SCALE_URL),
        .weight = (uint16_t)host_number(host, SETTING_NODE_WEIGHT),
        .address_count = (uint8_t)sockets->advertised_count,
        .has_fixed_address = host_config_is_set(host->config, SETTING_MESH_ADVERTISE),
        .http_port = host_http_port(sockets),
        .profile = (enum profile)host_number(host, SETTING_MESH_PROFILE),
        .replicas = (uint8_t)host_number(host, SETTING_DEFAULTS_REPLICAS),
        .defaults = host_defaults(host),
        .strong_ns = host_strong_ns(host),
        .partition_bits = (uint8_t)__builtin_ctzll(host_number(host, SETTING_CLUSTER_PARTITIONS)),
        .seeds = host->seeds,
        .are_seeds_volatile = host->are_seeds_volatile,
        .members_max = MEMBERS_MAX,
        .cell_max = (uint32_t)host_number(host, SETTING_MESH_CELL_MAX),
        .operations_max = OPERATIONS_MAX,
        .links_max = HOST_LINKS_MAX,
        .value_max = (uint32_t)host_number(host, SETTING_HTTP_VALUE_MAX),
        .hints_count_max = (uint32_t)host_number(host, SETTING_HINTS_COUNT_MAX),
        .hints_age_max_ms = host_number(host, SETTING_HINTS_AGE_MAX),
        .gc_interval_ms = 200, /* a few partitions a second, eight times that when much waits */
        .hedge_percent = (uint8_t)host_number(host, SETTING_BALANCE_HEDGE_PERCENT),
        .retry_percent = (uint8_t)host_number(host, SETTING_BALANCE_RETRY_PERCENT),
        .tables = host->tables,
    };

    node.log_memory =
        host_rocks_budget(host_config_memory(host->config, 1)).cache_size / LOG_MEMORY_PART;
    host_setup_changing(host, &node);
    host_setup_names(host, &node.name, &node.host);
    memcpy(node.addresses, sockets->advertised, sizeof node.addresses);
    return node;
}

static struct node *host_node(void *context)
{
    return ((struct host *)context)->node;
}

static uint32_t host_distance_to(void *context, uint64_t id8)
{
    return node_distance(host_node(context), id8);
}

static bool host_member_at(void *context, uint32_t index, struct address *http)
{
    return node_http_at(host_node(context), index, http);
}

static bool host_is_ordered(void *context, struct slice ns)
{
    return node_is_ordered(host_node(context), ns);
}

static enum bucket_mark host_bucket_mark(void *context, struct slice ns)
{
    return node_bucket_mark(host_node(context), ns);
}

static bool host_is_together(void *context, struct slice ns)
{
    return node_is_together(host_node(context), ns);
}

static bool host_reads_one(void *context, struct slice ns)
{
    return node_reads_one(host_node(context), ns);
}

static bool host_is_out_of_quota(void *context, struct slice ns)
{
    return node_is_out_of_quota(host_node(context), ns);
}

static uint64_t host_quota_of(void *context, struct slice ns)
{
    return node_quota_limit(host_node(context), ns);
}

static bool host_is_isolated(void *context)
{
    return node_is_isolated(host_node(context));
}

static bool host_is_joined(void *context)
{
    return node_is_joined(host_node(context));
}

static bool host_is_awaited(void *context, struct slice ns)
{
    const struct host *host = context;

    return host_order_is_due(host->order, ns);
}

struct edge_config host_setup_edge(struct host *host, const char *token)
{
    const struct host_value *hosts = &host->config->values[SETTING_HTTP_HOSTS];
    const struct host_value *origins = &host->config->values[SETTING_HTTP_CORS_ORIGINS];
    struct edge_config edge = {
        .name = host->log.peer,
        .version = GOSSAMER_VERSION,
        .value_max = (uint32_t)host_number(host, SETTING_HTTP_VALUE_MAX),
        .resp_value_max =
            host_config_is_set(host->config, SETTING_HTTP_VALUE_MAX) ? 0 : VALUE_SIZE_MAX,
        .hosts = (const char *const *)hosts->items,
        .host_count = hosts->count,
        .origins = (const char *const *)origins->items,
        .origin_count = origins->count,
        .admin_token = token,
        .tokens = node_tokens(host->node),
        .catalog = node_catalog(host->node),
        .flushes = node_script_flushes(host->node),
        .certs = host->certificates,
        .id8 = id_prefix(&host->directory.identity.id),
        .distance = host_distance_to,
        .ordered = host_is_ordered,
        .together = host_is_together,
        .reads_one = host_reads_one,
        .bucket = host_bucket_mark,
        .full = host_is_out_of_quota,
        .quota = host_quota_of,
        .isolated = host_is_isolated,
        .awaited = host_number(host, SETTING_RESP_CONFLICT) != 0 ? host_is_awaited : NULL,
        .eventual = host_order_is_off,
        .member = host_member_at,
        .memory = host_memory,
        .header_timeout_us = INSTANT_MS(host_number(host, SETTING_HTTP_HEADER_TIMEOUT)),
        .idle_timeout_us = INSTANT_MS(host_number(host, SETTING_HTTP_IDLE_TIMEOUT)),
        .has_ui = host_number(host, SETTING_HTTP_UI) != 0,
        .pipeline_max = HOST_PIPELINE_MAX,
        .settings = host->settings,
        .setting_count = SETTING_COUNT,
        .clients = host_http_clients,
        .closed = host_http_closed,
        .disconnect = host_http_disconnect,
        .traffic = host_proxy_traffic,
        .tally = host_proxy_tally,
        .context = host,
        .resp_notify = host_config_text(host->config, SETTING_RESP_NOTIFY),
        .resp_masters = (const char *const *)host->config->values[SETTING_RESP_MASTERS].items,
        .resp_master_count = host->config->values[SETTING_RESP_MASTERS].count,
        .resp_ns = host_config_text(host->config, SETTING_RESP_NAMESPACE),
        .etcd_ns = host_config_text(host->config, SETTING_ETCD_NAMESPACE),
        .files = &host->files,
        .is_in_memory = host_number(host, SETTING_STORAGE_ENGINE) == 1,
        .services_home =
            label_make(slice_text(host_config_text(host->config, SETTING_SERVICES_HOME))),
        .consul_ns = host_consul_ns(host),
        .has_consul = host_has_consul(host),
        .joined = host_is_joined,
        .datacenter = host_config_text(host->config, SETTING_CONSUL_DATACENTER),
        .write_timeout_us = INSTANT_MS(host_number(host, SETTING_HTTP_WRITE_TIMEOUT)),
        .metrics = {&host->edge_metrics, (struct metrics *)node_metrics(host->node),
                    &host->metrics},
    };

    host->files = (struct files_config){.grace_ms = host_number(host, SETTING_FILES_GRACE),
                                        .day_ms = host_number(host, SETTING_FILES_LIFECYCLE_DAY)};
    host_config_show(host->config, host->settings);
    host_random(&edge.seed, sizeof edge.seed);
    return edge;
}
