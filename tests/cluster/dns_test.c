/* dns_test.c: dig, a client we have not written, asks one real peer for a service that another one
 * was told of. */
#include "test.h"
#include "cluster.h"
#include "proc.h"

static uint16_t port; /* of the second peer's DNS */

FIXTURE(setup)
{
    char listen[48];
    const char *const extras[] = {"--set", listen, NULL};

    port = proc_port();
    snprintf(listen, sizeof listen, "dns.listen=127.0.0.1:%u", port);
    cluster_open(1);
    peer_start_with(cluster_add(), extras);
    cluster_await_full(2);
    return 0;
}

/* What dig says to a question of at most three words. */
static const char *dig(const char *name, const char *type, const char *option)
{
    static char said[4096];
    char log[SCRATCH_SIZE + 16], at[8];
    char *const argv[] = {"dig",        "@127.0.0.1", "-p",           at,
                          (char *)name, (char *)type, (char *)option, "+noall",
                          "+comments",  "+answer",    "+nocookie",    NULL};
    FILE *file;
    size_t size;

    snprintf(at, sizeof at, "%u", port);
    snprintf(log, sizeof log, "%s/dig", cluster.directory);
    (void)remove(log);
    assert_int_equal(proc_wait(proc_start(argv, log), 20000), 0);
    file = fopen(log, "re");
    assert_non_null(file);
    size = fread(said, 1, sizeof said - 1, file);
    said[size] = 0;
    fclose(file);
    return said;
}

static bool is_told(void *context)
{
    (void)context;
    return strstr(dig("web.service.consul", "A", "+notcp"), "\tA\t127.0.0.1\n");
}

/* Until it has heard of the cluster it knows nothing, and says so. */
static bool is_denied(void *context)
{
    (void)context;
    return strstr(dig("web.service.consul", "A", "+notcp"), "status: NXDOMAIN");
}

TEST(test_a_service_is_found_at_a_peer_that_was_not_told_of_it)
{
    static const char body[] = "{\"port\":8080}";
    char target[64];

    cluster_await(is_denied, NULL, 20, "a denial");
    assert_in_range(
        client_put(&cluster.peers[0].client, "/v1/services/web/web-1", body, NULL).status, 200,
        201);
    cluster_await(is_told, NULL, 20, "an address");
    snprintf(target, sizeof target, "\tSRV\t1 1 8080 %s.node.consul.\n", cluster.peers[0].name);
    assert_non_null(strstr(dig("_web._tcp.service.consul", "SRV", "+notcp"), target));
    assert_non_null(strstr(dig("_WEB._tcp.service.consul", "SRV", "+tcp"), target));
    assert_non_null(strstr(dig("web.service.consul", "AAAA", "+notcp"), "status: NOERROR"));
    assert_non_null(strstr(dig("other.service.consul", "A", "+tcp"), "status: NXDOMAIN"));
    assert_non_null(strstr(dig("example.net", "A", "+notcp"), "status: REFUSED"));
}

TEST_FILE(setup, cluster_down);
