/* clients_test.c: software that people run finds services through a peer, with the settings of
 * docs/reference/consul.md and docs/reference/dns.md, and follows them as they come and go. The
 * instances are the API ports of the two peers; registrations go to the first, each client asks the
 * second. */
#include <signal.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define PATIENCE_S 60 /* a client may have to start */

static uint16_t consul, dns;
static struct client client; /* what the program under test listens at */
static pid_t pid;            /* it */

FIXTURE(setup)
{
    char at_consul[48], at_dns[48];
    const char *const extras[] = {"--set", at_consul, "--set", at_dns, NULL};

    consul = proc_port();
    dns = proc_port();
    snprintf(at_consul, sizeof at_consul, "consul.listen=127.0.0.1:%u", consul);
    snprintf(at_dns, sizeof at_dns, "dns.listen=127.0.0.1:%u", dns);
    cluster_open(1);
    peer_start_with(cluster_add(), extras);
    cluster_await_full(2);
    (void)setenv("HOME", cluster.directory, 1); /* no settings of whoever runs this */
    return 0;
}

FIXTURE(end_program)
{
    if (pid != 0)
        (void)proc_end(pid, SIGTERM);
    pid = 0;
    client_close(&client);
    return 0;
}

/* --- what the tests share */

/* Starts a program that a variable of the environment may name; its log is shown when it fails. */
static void run_program(const char *variable, const char *name, char *const argv[])
{
    char log[SCRATCH_SIZE + 32], *all[16] = {getenv(variable)};
    unsigned count = 1;

    if (!all[0])
        all[0] = (char *)(uintptr_t)name;
    while (*argv)
        all[count++] = *argv++;
    snprintf(log, sizeof log, "%s/%s.log", cluster.directory, name);
    pid = proc_start(all, log);
}

/* A file of the running test; `path` has SCRATCH_SIZE + 32 bytes. */
static void write_file(char *path, const char *name, const char *text)
{
    FILE *file;

    snprintf(path, SCRATCH_SIZE + 32, "%s/%s", cluster.directory, name);
    file = fopen(path, "we");
    assert_non_null(file);
    fputs(text, file);
    assert_int_equal(fclose(file), 0);
}

/* The instance `index` of a service comes, or goes. */
static void change(const char *service, unsigned index, bool is_there)
{
    char path[64], body[64];
    const struct client_request request = {
        .method = is_there ? "PUT" : "DELETE",
        .path = path,
        .body = is_there ? body : NULL,
        .body_size = (size_t)snprintf(body, sizeof body, "{\"port\":%u,\"tags\":[\"a\"]}",
                                      cluster.peers[index].http)};

    snprintf(path, sizeof path, "/v1/services/%s/%s-%u", service, service, index);
    assert_in_range(client_ask(&cluster.peers[0].client, &request).status, 200, 204);
}

/* Two instances come one after the other, and go. `sees` is asked until the client has as many. */
static void follow(const char *service, cluster_condition *sees)
{
    static const unsigned counts[] = {1, 2, 1, 0};

    for (unsigned i = 0; i < 4; i++) {
        change(service, i % 2, i < 2);
        cluster_await(sees, (void *)(uintptr_t)counts[i], PATIENCE_S, service);
    }
}

/* --- Prometheus */

static bool scrapes(void *count)
{
    json_t *json = client_json(&client, "/api/v1/targets?state=active"), *target;
    json_t *targets = json_object_get(json_object_get(json, "data"), "activeTargets");
    uintptr_t up = 0;
    size_t i;

    json_array_foreach (targets, i, target) {
        const char *found =
            json_string_value(json_object_get(json_object_get(target, "labels"), "found"));
        const char *health = json_string_value(json_object_get(target, "health"));

        up += health && found && strcmp(health, "up") == 0 && strcmp(found, "scraped;,a,;dc1") == 0;
    }
    i = json_array_size(targets);
    json_decref(json);
    return json && up == (uintptr_t)count && i == up;
}

TEST_WITH(test_prometheus_scrapes_what_is_registered, NULL, end_program)
{
    uint16_t port = proc_port();
    char path[SCRATCH_SIZE + 32], config[SCRATCH_SIZE + 64], data[SCRATCH_SIZE + 64], listen[64];
    char text[512];

    snprintf(text, sizeof text,
             "scrape_configs:\n"
             "  - job_name: found\n"
             "    scrape_interval: 1s\n"
             "    consul_sd_configs:\n"
             "      - server: 127.0.0.1:%u\n"
             "        services: [scraped]\n"
             "        refresh_interval: 1s\n"
             "    relabel_configs:\n"
             "      - source_labels: [__meta_consul_service, __meta_consul_tags, "
             "__meta_consul_dc]\n"
             "        target_label: found\n",
             consul);
    write_file(path, "prometheus.yml", text);
    snprintf(config, sizeof config, "--config.file=%s", path);
    snprintf(data, sizeof data, "--storage.tsdb.path=%s/prometheus", cluster.directory);
    snprintf(listen, sizeof listen, "--web.listen-address=127.0.0.1:%u", port);
    run_program("PROMETHEUS", "prometheus", (char *[]){config, data, listen, NULL});
    client = client_at(port);
    follow("scraped", scrapes);
}

/* --- consul-template */

static char rendered[SCRATCH_SIZE + 32];

static bool renders(void *count)
{
    FILE *file = fopen(rendered, "re");
    char line[64], wanted[64];
    uintptr_t lines = 0;

    if (!file)
        return false;
    while (fgets(line, sizeof line, file)) {
        bool is_one = false;

        for (unsigned i = 0; i < 2; i++) {
            snprintf(wanted, sizeof wanted, "listed-%u 127.0.0.1:%u\n", i, cluster.peers[i].http);
            is_one |= strcmp(line, wanted) == 0;
        }
        lines += is_one ? 1 : 100;
    }
    fclose(file);
    return lines == (uintptr_t)count;
}

TEST_WITH(test_consul_template_writes_what_is_registered, NULL, end_program)
{
    char path[SCRATCH_SIZE + 32], pair[2 * SCRATCH_SIZE + 64], server[32];

    write_file(path, "list.ctmpl",
               "{{range service \"listed\"}}{{.ID}} {{.Address}}:{{.Port}}\n{{end}}");
    snprintf(rendered, sizeof rendered, "%s/list", cluster.directory);
    snprintf(pair, sizeof pair, "%s:%s", path, rendered);
    snprintf(server, sizeof server, "127.0.0.1:%u", consul);
    run_program(
        "CONSUL_TEMPLATE", "consul-template",
        (char *[]){"-consul-addr", server, "-vault-renew-token=false", "-template", pair, NULL});
    follow("listed", renders);
}

/* --- HAProxy */

/* The peer that answers through it; 2: none does. */
static unsigned who_answers(void)
{
    json_t *json = client_json(&client, "/v1/members"), *member;
    unsigned who = 2;
    size_t i;

    json_array_foreach (json_object_get(json, "members"), i, member) {
        const char *name = json_string_value(json_object_get(member, "name"));

        if (name && json_is_true(json_object_get(member, "self")))
            who = strcmp(name, cluster.peers[1].name) == 0;
    }
    json_decref(json);
    client_close(&client); /* the next request may go elsewhere */
    return who;
}

static bool balances(void *count)
{
    unsigned seen[3] = {0};

    for (unsigned i = 0; i < 4; i++)
        seen[who_answers()]++;
    return (uintptr_t)count == (seen[0] > 0) + (seen[1] > 0) && (!count || seen[2] == 0);
}

/* The resolver is called "default": otherwise HAProxy makes one of that name of the machine's own.
 */
TEST_WITH(test_haproxy_balances_what_is_registered, NULL, end_program)
{
    uint16_t port = proc_port();
    char path[SCRATCH_SIZE + 32], text[1024];

    snprintf(text, sizeof text,
             "resolvers default\n"
             "    nameserver peer tcp@127.0.0.1:%u\n"
             "    accepted_payload_size 65535\n"
             "    timeout resolve 1s\n"
             "    hold valid 1s\n"
             "    hold nx 1s\n"
             "    hold other 1s\n"
             "defaults\n"
             "    mode http\n"
             "    timeout connect 5s\n"
             "    timeout client 20s\n"
             "    timeout server 20s\n"
             "frontend all\n"
             "    bind 127.0.0.1:%u\n"
             "    default_backend balanced\n"
             "backend balanced\n"
             "    balance roundrobin\n"
             "    server-template s 20 _balanced._tcp.service.consul resolvers default "
             "init-addr none\n",
             dns, port);
    write_file(path, "haproxy.cfg", text);
    run_program("HAPROXY", "haproxy", (char *[]){"-db", "-f", path, NULL});
    client = client_at(port);
    follow("balanced", balances);
}

TEST_FILE(setup, cluster_down);
