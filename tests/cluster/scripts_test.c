/* cluster-scripts with real peers: which processes are theirs, and what becomes of a newcomer that
 * cannot join yet. */
#include "test.h"
#include "proc.h"
#include "scripts.h"

#define PEERS 3
#define LOG_MAX 20000

static char home[SCRATCH_SIZE], said[LOG_MAX];

/* Runs a script with what it says in `said`; returns its exit status. */
static int script(const char *name, const char *argument, const char *more)
{
    char path[64];
    const char *const arguments[] = {path, argument, more, NULL};

    snprintf(path, sizeof(path), "cluster-scripts/%s", name);
    return scripts_run(arguments, 100, said, sizeof(said));
}

static void assert_said(const char *text)
{
    if (!strstr(said, text))
        fail_msg("no \"%s\" in: %s", text, said);
}

FIXTURE(set_up)
{
    scripts_begin(home, PEERS);
    if (script("up", "3", NULL) != 0)
        fail_msg("%s", said);
    return 0;
}

FIXTURE(tear_down)
{
    scripts_end(home);
    return 0;
}

/* --- tests */

/* Its pid files name the processes of the original. */
TEST(test_a_copy_has_no_peers_running)
{
    char original[SCRATCH_SIZE + 16], copy[SCRATCH_SIZE + 16];
    char *argv[] = {"cp", "-r", original, copy, NULL};

    snprintf(original, sizeof(original), "%s/run", home);
    snprintf(copy, sizeof(copy), "%s/copy", home);
    assert_int_equal(proc_wait(proc_start(argv, "/dev/null"), 60000), 0);
    setenv("GOSSAMER_RUN", copy, 1);
    assert_int_equal(script("down", NULL, NULL), 0);
    assert_said("stopped 0 peers");
    setenv("GOSSAMER_RUN", original, 1);
    assert_int_equal(script("up", "3", NULL), 0);
    assert_said("all 3 peers were already running");
}

/* Another shell need not know the ports, and whoever reads a pid file finds one number in it. */
TEST(test_the_directory_tells_what_runs)
{
    const char *base = getenv("GOSSAMER_PORT_BASE");
    char path[SCRATCH_SIZE + 32], kept[16], more;
    FILE *file;
    int pid = 0;

    snprintf(kept, sizeof(kept), "%s", base ? base : "");
    unsetenv("GOSSAMER_PORT_BASE");
    assert_int_equal(script("status", NULL, NULL), 0);
    setenv("GOSSAMER_PORT_BASE", kept, 1);
    assert_said("ready");
    snprintf(path, sizeof(path), "%s/run/peer-1/pid", home);
    file = fopen(path, "r");
    assert_non_null(file);
    assert_int_equal(fscanf(file, "%d %c", &pid, &more), 1);
    fclose(file);
    snprintf(path, sizeof(path), "peer-1    %8d  ready", pid);
    assert_said(path);
}

static void expect_failed_add_to_keep_its_peer(void)
{
    assert_int_equal(script("kill", "2", "STOP"), 0);
    assert_int_equal(script("kill", "3", "STOP"), 0);
    setenv("GOSSAMER_READY_S", "3", 1);
    assert_int_equal(script("add", NULL, NULL), 1);
    unsetenv("GOSSAMER_READY_S");
    assert_said("no progress for 3 s");
    assert_said("peer-4 was kept");
    assert_int_equal(script("kill", "2", "CONT"), 0);
    assert_int_equal(script("kill", "3", "CONT"), 0);
    assert_int_equal(script("up", "4", NULL), 0);
    assert_said("all 4 peers were already running");
}

/* The members wait for a joining peer, so its data must stay. The second one reuses the name. */
TEST(test_a_newcomer_that_is_known_stays)
{
    expect_failed_add_to_keep_its_peer();
    assert_int_equal(script("remove", "4", NULL), 0);
    expect_failed_add_to_keep_its_peer();
}

/* This test comes last, because the cluster requires a token afterwards. */
TEST(test_up_uses_the_token)
{
    char line[400];
    const char *const arguments[] = {"/bin/sh", "-c", line, NULL};

    snprintf(line, sizeof(line),
             "T=$(curl -s 127.0.0.1:%u/v1/tokens -d '{\"name\":\"a\",\"scopes\":[\"admin\"]}' | "
             "jq -r .token) && GOSSAMER_TOKEN=$T cluster-scripts/up 4",
             scripts_port(17001));
    assert_int_equal(scripts_run(arguments, 100, said, sizeof(said)), 0);
    assert_int_equal(script("up", "4", NULL), 1);
    assert_said("requires a token");
}

TEST_FILE(set_up, tear_down);
