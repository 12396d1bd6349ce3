/* gossamerd demo at a terminal, as somebody uses it who sees Gossamer for the first time. */
#include <arpa/inet.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"
#include "terminal.h"

#define SAFE "Your data is safe."

static struct terminal terminal;
static char home[SCRATCH_SIZE], said[4000];

FIXTURE(set_up)
{
    scratch_make(home);
    return setenv("TMPDIR", home, 1) | setenv("TERM", "xterm", 1);
}

FIXTURE(tear_down)
{
    scratch_remove(home);
    return unsetenv("TMPDIR");
}

static void expect(const char *text)
{
    if (!terminal_shows(&terminal, text, 60))
        fail_msg("no \"%s\" in: %s", text,
                 terminal.text + (terminal.size > 3000 ? terminal.size - 3000 : 0));
}

static bool home_is_empty(void)
{
    return rmdir(home) == 0 && mkdir(home, 0700) == 0;
}

TEST_WITH(test_kill_restart_cut, set_up, tear_down)
{
    char port[16], *argv[] = {(char *)(uintptr_t)cluster_daemon(), "demo", port, NULL};
    unsigned first = proc_port();
    struct client client = client_at((uint16_t)first);

    snprintf(port, sizeof port, "%u", first);
    terminal_start(&terminal, argv, 100);
    expect(SAFE);
    expect("/ui/");
    expect("latest: peer-"); /* some are good */
    assert_int_equal(client_get(&client, "/ui/").status, 200);
    client_close(&client);
    expect("redis-cli -p ");
    terminal_type(&terminal, "2k");
    expect("killed");
    expect("Every key is available.");
    terminal_type(&terminal, "r");
    expect(SAFE);
    terminal_type(&terminal, "3c");
    expect("cut off");
    expect("Every key is available.");
    terminal_type(&terminal, "c");
    expect(SAFE);
    assert_null(strstr(terminal.text, " 1 wrong"));
    terminal_type(&terminal, "\003");
    assert_int_equal(terminal_end(&terminal), 0);
    assert_true(home_is_empty());
}

/* Somebody else listens where the first peer would; and there is no terminal. */
TEST_WITH(test_taken_ports_and_a_signal, set_up, tear_down)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    char port[16], url[64], log[SCRATCH_SIZE + 8];
    char *argv[] = {(char *)(uintptr_t)cluster_daemon(), "demo", port, NULL};
    int taken = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socklen_t size = sizeof name;
    uint64_t end;
    FILE *file;
    pid_t pid;

    assert_int_equal(bind(taken, (struct sockaddr *)&name, size) | listen(taken, 1), 0);
    assert_int_equal(getsockname(taken, (struct sockaddr *)&name, &size), 0);
    snprintf(port, sizeof port, "%u", ntohs(name.sin_port));
    snprintf(log, sizeof log, "%s/log", home);
    pid = proc_start(argv, log);
    for (end = proc_now_ms() + 60000; !strstr(said, SAFE) && proc_now_ms() < end;) {
        proc_pause(100);
        file = fopen(log, "r");
        said[file ? fread(said, 1, sizeof said - 1, file) : 0] = 0;
        if (file)
            fclose(file);
    }
    assert_int_equal(proc_end(pid, SIGTERM), 0);
    close(taken);
    assert_non_null(strstr(said, SAFE));
    snprintf(url, sizeof url, "127.0.0.1:%s", port);
    assert_null(strstr(said, url));
    snprintf(url, sizeof url, "Port %s or a following one is in use", port);
    assert_non_null(strstr(said, url));
    assert_int_equal(unlink(log), 0);
    assert_true(home_is_empty());
}

TEST_WITH(test_mistakes, set_up, tear_down)
{
    char *argv[] = {(char *)(uintptr_t)cluster_daemon(), "demo", "http", NULL};

    terminal_start(&terminal, argv, 100);
    expect("invalid port \"http\"");
    assert_int_equal(terminal_end(&terminal), 2);
}
