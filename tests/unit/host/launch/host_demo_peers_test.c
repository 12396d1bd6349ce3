/* Ports and files of a demo; tests/cluster/demo_test.c runs its processes. */
#include <arpa/inet.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "launch/host_demo.h"
#include "proc.h"
#include "scratch.h"

TEST(test_ports)
{
    static struct demo demo, other;
    unsigned first = proc_port();

    assert_true(demo_ports(&demo, first));
    for (unsigned i = 0; i < DEMO_PEERS; i++) {
        assert_int_not_equal(demo.peers[i].http, 0);
        assert_int_not_equal(demo.peers[i].mesh, 0);
        assert_int_not_equal(demo.peers[i].resp, 0);
        for (unsigned j = 0; j < i; j++)
            assert_int_not_equal(demo.peers[i].http, demo.peers[j].http);
    }
    assert_true(demo_ports(&other, 0)); /* any */
    assert_int_not_equal(other.peers[0].http, 0);
}

/* Somebody listens at the fourth port: all five are others. */
TEST(test_a_row_of_ports)
{
    unsigned first = 0, next = 0;
    int held = -1;

    while (next == 0) { /* another test may take one meanwhile */
        struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};

        first = demo_row(proc_port());
        name.sin_port = htons((uint16_t)(first + 3));
        held = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (bind(held, (struct sockaddr *)&name, sizeof name) == 0 && listen(held, 1) == 0)
            next = demo_row(first);
        close(held);
    }
    assert_true(next >= first + 10 && (next - first) % 10 == 0);
    assert_int_equal(demo_row(UINT16_MAX), 0);
}

TEST(test_nothing_stays)
{
    static struct demo demo;
    char path[SCRATCH_SIZE + 10];
    struct stat none;

    scratch_make(demo.directory);
    snprintf(path, sizeof path, "%s/a", demo.directory);
    assert_int_equal(mkdir(path, 0700), 0);
    snprintf(path, sizeof path, "%s/a/b", demo.directory);
    fclose(fopen(path, "w"));
    demo_remove(&demo);
    assert_int_equal(stat(demo.directory, &none), -1);
}
