/* host_peers.c: one configuration made into those of N peers on one host
 * (docs/how-to/operate.md#several-peers-on-one-machine).
 *
 *                  peer 1            peer 2            peer 3
 *   clients, dns, proxy ----------- one port, SO_REUSEPORT ----------------
 *   http as well   DIR/peer-1/api.sock, ..               reaches this peer and no other
 *   mesh           7440              7441              7442
 *   storage.dir    DIR/peer-1        DIR/peer-2        DIR/peer-3
 *   mesh.seeds     those configured and, once they were together, the others:
 *                  who lost his data joins again
 *   cluster key    as configured     that of peer 1 ..
 *   node.host      the same: no two of them hold copies of one key while
 *                  another host could
 */
#include "host_peers.h"

#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "ensure.h"
#include "host_setup.h"
#include "net/host_bind.h"
#include "net/host_socket.h"
#include "storage/host_identity.h"
#include "storage/host_keyring.h"

unsigned host_peers_size(const struct host_config *config)
{
    unsigned size = (unsigned)host_config_number(config, SETTING_NODE_PEERS);
    cpu_set_t cores;

    if (size == 0 && sched_getaffinity(0, sizeof cores, &cores) == 0)
        size = (unsigned)CPU_COUNT(&cores);
    return size == 0 ? 1 : size < HOST_PEERS_MAX ? size : HOST_PEERS_MAX;
}

void host_peers_directory(const struct host_config *config, unsigned number, char *path)
{
    char directory[HOST_PATH_SIZE], name[32];

    host_config_directory(config, directory);
    snprintf(name, sizeof name, "peer-%u", number);
    if (!host_file_path(path, directory, name))
        path[0] = 0; /* too long: opening it says so */
}

int host_peers_check_data(const struct host_config *config, struct host_log *log)
{
    bool is_several = host_config_number(config, SETTING_NODE_PEERS) != 1;
    char alone[HOST_PATH_SIZE], first[HOST_PATH_SIZE];

    host_config_directory(config, alone);
    host_peers_directory(config, 1, first);
    if (host_directory_is_used(is_several ? first : alone) ||
        !host_directory_is_used(is_several ? alone : first))
        return HOST_EXIT_OK;
    return host_log_exit(
        log, HOST_EXIT_CONFIG,
        is_several
            ? "%s contains the data of a single peer: start without --peers, or use another "
              "directory"
            : "%s contains the data of several peers: start with --peers, or use another directory",
        alone);
}

/* An address and the ports behind it that the other peers take. */
static bool host_peers_has_ports(const struct host_config *config, enum host_setting_id id,
                                 const struct host_endpoint *endpoint)
{
    if (id != SETTING_MESH_LISTEN)
        return endpoint->address.port != 0 || endpoint->path[0] != 0;
    return endpoint->address.port != 0 &&
           endpoint->address.port + host_peers_size(config) - 1 <= UINT16_MAX;
}

/* The socket that reaches one peer and no other; false: the path is too long for one of them. */
static bool host_peers_socket(const struct host_config *config, unsigned number,
                              struct sockaddr_un *address)
{
    char directory[HOST_PATH_SIZE], path[HOST_PATH_SIZE];

    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    host_peers_directory(config, host_peers_size(config), directory);
    if (!host_file_path(path, directory, "api.sock") || strlen(path) >= sizeof address->sun_path)
        return false;
    host_peers_directory(config, number, directory);
    (void)host_file_path(path, directory, "api.sock");
    memcpy(address->sun_path, path, strlen(path));
    return true;
}

int host_peers_check(const struct host_config *config, struct host_log *log)
{
    uint64_t least = host_setting(SETTING_STORAGE_MEMORY)->low;
    struct sockaddr_un socket;

    for (enum host_setting_id id = 0; id < SETTING_COUNT; id++) {
        const struct host_value *value = &config->values[id];

        for (unsigned j = 0; host_bind_is_listen(id) && j < value->count; j++) {
            struct host_endpoint endpoint;
            char why[HOST_WHY_SIZE];

            if (host_endpoint_parse(value->items[j], &endpoint, why) &&
                host_peers_has_ports(config, id, &endpoint))
                continue;
            host_log(log, LEVEL_ERROR, "%s: cannot use %s for %u peers: %s", host_setting(id)->key,
                     value->items[j], host_peers_size(config),
                     id == SETTING_MESH_LISTEN ? "the peers need consecutive fixed ports"
                                               : "the peers need a fixed port to share");
            return HOST_EXIT_CONFIG;
        }
    }
    if (host_config_memory(config, host_peers_size(config)) < least)
        return host_log_exit(log, HOST_EXIT_CONFIG,
                             "storage.memory: each of the %u peers needs at least %u MiB",
                             host_peers_size(config), (unsigned)(least >> 20));
    if (host_peers_socket(config, 1, &socket))
        return HOST_EXIT_OK;
    return host_log_exit(log, HOST_EXIT_CONFIG,
                         "storage.dir: the path is too long for the Unix sockets of the peers");
}

/* --- texts of several parts */

struct host_text {
    FILE *out;
    char *text;
    size_t size;
    bool is_list; /* something stands there: a comma comes first */
};

static void host_text_begin(struct host_text *text, const char *key)
{
    *text = (struct host_text){0};
    text->out = open_memstream(&text->text, &text->size);
    ensure(text->out != NULL);
    fprintf(text->out, "%s=", key);
}

static void host_text_add(struct host_text *text, const char *item)
{
    fprintf(text->out, "%s%s", text->is_list ? "," : "", item);
    text->is_list = true;
}

static void host_text_end(struct host_text *text, struct host_flags *flags)
{
    static char set[] = "--set";

    ensure(fclose(text->out) == 0 && text->text);
    ensure(flags->count + 2 <= 2 * HOST_PEERS_FLAGS);
    flags->items[flags->count++] = set;
    flags->items[flags->count++] = text->text;
}

static void host_flag(struct host_flags *flags, const char *key, const char *value)
{
    struct host_text text;

    host_text_begin(&text, key);
    host_text_add(&text, value);
    host_text_end(&text, flags);
}

/* --- the settings of one peer */

/* An address of the mesh, for peer `number`. */
static struct address host_peers_address(const char *item, unsigned number)
{
    struct host_endpoint endpoint;
    char why[HOST_WHY_SIZE];

    ensure(host_endpoint_parse(item, &endpoint, why));
    endpoint.address.port = (uint16_t)(endpoint.address.port + number - 1);
    return endpoint.address;
}

static void host_peers_addresses(const struct host_config *config, enum host_setting_id id,
                                 unsigned number, struct host_flags *flags)
{
    const struct host_value *value = &config->values[id];
    struct host_text text;

    if (value->count == 0)
        return;
    host_text_begin(&text, host_setting(id)->key);
    for (unsigned i = 0; i < value->count; i++) {
        struct address address = host_peers_address(value->items[i], number);
        char item[ADDRESS_TEXT_MAX];

        host_text_add(&text, address_format(&address, item));
    }
    host_text_end(&text, flags);
}

static bool host_peers_is_invited(const struct host_config *config)
{
    return seal_invite_is(slice_text(host_config_text(config, SETTING_MESH_SEEDS)));
}

/* An invite admits the first peer, and the others come through it. While the others are not there
 * the first asks only whom it would ask alone. */
static void host_peers_seeds(const struct host_config *config,
                             const struct host_peers_member *place, struct host_flags *flags)
{
    const struct host_value *seeds = &config->values[SETTING_MESH_SEEDS];
    bool is_invited = host_peers_is_invited(config);
    unsigned number = place->number, size = place->size;
    struct host_text text;

    if (size == 1 || (number == 1 && (is_invited || !place->is_formed)))
        return;
    host_text_begin(&text, "mesh.seeds");
    for (unsigned i = 0; !is_invited && i < seeds->count; i++)
        host_text_add(&text, seeds->items[i]);
    for (unsigned i = 1; i <= size && seeds->count + i < HOST_ITEMS_MAX; i++) {
        struct address address =
            host_peers_address(host_config_text(config, SETTING_MESH_LISTEN), i);
        char item[ADDRESS_TEXT_MAX];

        if (i == number)
            continue;
        address = host_socket_advertise(&address);
        host_text_add(&text, address_format(&address, item));
    }
    host_text_end(&text, flags);
}

bool host_peers_has_formed(const struct host_config *config)
{
    char path[HOST_PATH_SIZE];

    host_peers_directory(config, 2, path);
    return host_config_number(config, SETTING_STORAGE_ENGINE) == 0 && /* rocksdb */
           host_directory_is_used(path);
}

bool host_peers_is_ready(const struct host_config *config, unsigned number)
{
    static const char question[] = "GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n";
    static const char yes[] = "HTTP/1.1 200";
    const struct timeval patience = {.tv_usec = 200000};
    struct sockaddr_un address;
    char answer[sizeof yes - 1];
    bool is_ready;
    int fd;

    if (!host_peers_socket(config, number, &address))
        return false;
    fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    is_ready = fd >= 0 &&
               setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) == 0 &&
               connect(fd, (struct sockaddr *)&address, sizeof address) == 0 &&
               send(fd, question, sizeof question - 1, MSG_NOSIGNAL) > 0 &&
               recv(fd, answer, sizeof answer, MSG_WAITALL) == (ssize_t)sizeof answer &&
               memcmp(answer, yes, sizeof answer) == 0;
    if (fd >= 0)
        close(fd);
    return is_ready;
}

int host_peers_key(const struct host_config *config, struct host_log *log)
{
    const char *secret = host_config_text(config, SETTING_MESH_SECRET_FILE);
    char path[HOST_PATH_SIZE], found[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE] = "";
    struct seal_keyring ring;
    enum status status;

    if (host_peers_is_invited(config))
        return HOST_EXIT_OK;
    host_peers_directory(config, 1, path);
    status = host_directory_make(path, detail);
    if (status == STATUS_OK)
        status = host_keyring_open(&ring, path,
                                   secret[0] == 0 ? secret : host_setup_secret(secret, found),
                                   host_config_is_set(config, SETTING_MESH_SEEDS), detail);
    seal_keyring_wipe(&ring);
    if (status == STATUS_OK)
        return HOST_EXIT_OK;
    host_log(log, LEVEL_ERROR, "%s", detail);
    return status == STATUS_PERMISSION ? HOST_EXIT_PERMISSION : HOST_EXIT_CONFIG;
}

void host_peers_flags(const struct host_config *config, const struct host_peers_member *place,
                      struct host_flags *flags)
{
    unsigned number = place->number;
    struct label name, machine;
    char text[HOST_PATH_SIZE], first[HOST_PATH_SIZE];

    *flags = (struct host_flags){0};
    host_flag(flags, "node.peers", "1");
    host_flag(flags, "http.shares_port", "true");
    host_setup_machine(config, &name, &machine);
    host_flag(flags, "node.host", machine.size == 0 ? "localhost" : machine.text);
    if (name.size != 0) {
        snprintf(text, sizeof text, "%.*s-%u", (int)(NAME_SIZE_MAX - 3), name.text, number);
        host_flag(flags, "node.name", text);
    }
    host_peers_directory(config, number, text);
    host_flag(flags, "storage.dir", text);
    snprintf(text, sizeof text, "%lluKiB",
             (unsigned long long)host_config_memory(config, place->size) >> 10);
    host_flag(flags, "storage.memory", text);
    host_peers_addresses(config, SETTING_MESH_LISTEN, number, flags);
    host_peers_addresses(config, SETTING_MESH_ADVERTISE, number, flags);
    host_peers_seeds(config, place, flags);
    if (number == 1)
        return;
    host_peers_directory(config, 1, first);
    if (!host_file_path(text, first, "cluster.key"))
        text[0] = 0;
    host_flag(flags, "mesh.secret_file", text);
    /* An instance id belongs to one peer, so the first peer holds all those of the machine. */
    host_flag(flags, "consul.listen", "");
    snprintf(text, sizeof text, "%.*s-1", (int)(NAME_SIZE_MAX - 3), name.text);
    host_flag(flags, "services.home", name.size != 0 ? text : "");
}

void host_peers_drop(struct host_flags *flags)
{
    for (unsigned i = 1; i < flags->count; i += 2)
        free(flags->items[i]);
    flags->count = 0;
}
