/* cli_under_test.c: a program runs while its lock is held, and no longer. */
#include "cli_fixture.h"
#include "data/cli_lock.h"

#include <poll.h>
#include <sys/syscall.h>

static struct stub stub;
static struct told told;

static int setup(void **state)
{
    (void)state;
    stub_open(&stub);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    stub_close(&stub);
    return 0;
}

TEST_ANEW(test_the_program_knows_its_lock)
{
    tool(&told, "lock", "app/free", "--addr", stub.addr, "--", "sh", "-c",
         "echo $GOSSAMER_LOCK $GOSSAMER_LOCK_TOKEN $GOSSAMER_FENCE; exit 7", NULL);
    assert_int_equal(told.code, 7);
    assert_string_equal(told.out, "app/free 7 app/free:7\n");
    tool(&told, "lock", "app/free", "--addr", stub.addr, "--", "sh", "-c", "echo $@", "sh", "one",
         "two", NULL);
    assert_string_equal(told.out, "one two\n");
    tool(&told, "lock", "app/free", "--addr", stub.addr, "--", "sh", "-c", "kill -9 $$", NULL);
    assert_int_equal(told.code, 128 + SIGKILL);
    tool(&told, "lock", "app/free", "--addr", stub.addr, "--", "/none", NULL);
    assert_int_equal(told.code, LOCK_EXIT_NONE);
    tool(&told, "lock", "app/free", "--addr", stub.addr, "--", "/", NULL);
    assert_int_equal(told.code, LOCK_EXIT_CANNOT);
}

/* The exit code of a program that nothing but SIGKILL ends. It runs in a process of its own: all
 * children of the tool are killed, and the peer of this test is one of ours. */
static int deaf(const char *lock)
{
    static const char *const script =
        "trap '' TERM; (trap '' TERM; sleep 600; echo late) & sleep 600; echo late";
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        tool(&told, "lock", lock, "--ttl", "3s", "--addr", stub.addr, "--", "sh", "-c", script,
             NULL);
        if (strstr(told.err, "was lost") && !told.out[0])
            _exit(told.code);
        fputs(told.err, stderr);
        _exit(1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WEXITSTATUS(status);
}

TEST_ANEW(test_a_lost_lock_ends_the_program)
{
    assert_int_equal(deaf("app/lost"), LOCK_EXIT_LOST);
    assert_int_equal(deaf("app/mute"), LOCK_EXIT_LOST);
}

TEST_ANEW(test_signals_are_handed_on)
{
    tool(&told, "lock", "app/free", "--addr", stub.addr, "--", "sh", "-c",
         "trap 'echo heard; exit 3' TERM; kill $PPID; while :; do sleep 0.01; done", NULL);
    assert_int_equal(told.code, 3);
    assert_string_equal(told.out, "heard\n");
}

/* --- what the program has started */

/* A tool in a process of its own. Its program writes to `out`, which ends when all have, and reads
 * descriptor 9, which ends with `in`. */
struct job {
    pid_t pid, warden;
    FILE *out;
    int in;
};

/* The script says its $PPID when it is ready. */
static struct job job_start(const char *command, const char *script)
{
    const char *words[] = {"gossamer", command, "app/free", "--ttl", "3s",   "--addr",
                           stub.addr,  "--",    "sh",       "-c",    script, NULL};
    struct job job = {0};
    int in[2], out[2];
    char line[32];

    assert_int_equal(pipe2(in, O_CLOEXEC) | pipe2(out, O_CLOEXEC), 0);
    fflush(NULL);
    job.pid = fork();
    if (job.pid == 0) {
        setpgid(0, 0);
        close(in[1]);
        dup2(out[1], STDOUT_FILENO);
        dup2(out[1], STDERR_FILENO);
        dup2(fcntl(in[0], F_DUPFD_CLOEXEC, 10), 9);
        _exit(cli_run(11, (char **)(uintptr_t)words));
    }
    close(in[0]);
    close(out[1]);
    job.in = in[1];
    job.out = fdopen(out[0], "r");
    setvbuf(job.out, NULL, _IONBF, 0);
    assert_non_null(fgets(line, sizeof(line), job.out));
    job.warden = (pid_t)strtol(line, NULL, 10);
    assert_true(job.warden > 1);
    return job;
}

static void job_says(const struct job *job, const char *text)
{
    char line[300];

    do
        assert_int_equal(poll(&(struct pollfd){fileno(job->out), POLLIN, 0}, 1, 30000), 1);
    while (fgets(line, sizeof(line), job->out) && !(text && strstr(line, text)));
    assert_int_equal(feof(job->out) != 0, !text); /* NULL: nobody is left who could */
}

static int job_end(const struct job *job)
{
    int status;

    job_says(job, NULL);
    close(job->in);
    fclose(job->out);
    assert_int_equal(waitpid(job->pid, &status, 0), job->pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

#define DEAF "setsid sh -c \"trap '' TERM; echo $PPID; read x <&9\""
#define CHILD "sh -c \"echo $PPID; read x <&9\""

TEST_ANEW(test_the_lock_outlasts_what_the_program_has_started)
{
    for (int is_ended = 0; is_ended < 2; is_ended++) {
        struct job job = job_start("lock", is_ended ? DEAF "; echo late" : CHILD " & exit 7");

        if (is_ended)
            kill(job.pid, SIGTERM);
        job_says(&job, "holding app/free until");
        assert_int_equal(write(job.in, "\n", 1), 1);
        assert_int_equal(job_end(&job), is_ended ? 128 + SIGTERM : 7);
    }
}

TEST_ANEW(test_what_is_left_of_an_ended_program_is_told_to_end)
{
    struct job job = job_start("lock", CHILD "; echo late");

    kill(job.pid, SIGTERM);
    assert_int_equal(job_end(&job), 128 + SIGTERM);
    job = job_start("elect", "read x <&9 & echo $PPID; exit 126"); /* is not run again */
    assert_int_equal(job_end(&job), LOCK_EXIT_CANNOT);
}

TEST_ANEW(test_nothing_outlives_a_tool_that_is_killed)
{
    for (int sign = -1; sign <= 1; sign += 2) { /* with its group, and alone */
        struct job job = job_start("lock", DEAF " & wait");

        kill(sign * job.pid, SIGKILL);
        assert_int_equal(job_end(&job), -SIGKILL);
    }
}

TEST_ANEW(test_nothing_outlives_its_warden)
{
    struct job job = job_start("lock", DEAF " & wait");

    kill(job.warden, SIGKILL);
    assert_int_equal(job_end(&job), LOCK_EXIT_FAILED);
}

TEST_ANEW(test_the_program_ends_while_the_tool_stands_still)
{
    struct job job = job_start("lock", DEAF " & wait");
    struct pollfd warden = {(int)syscall(SYS_pidfd_open, job.warden, 0), POLLIN, 0};
    int ended;

    kill(job.pid, SIGSTOP);
    ended = poll(&warden, 1, 30000);
    kill(job.pid, SIGCONT);
    close(warden.fd);
    assert_int_equal(ended, 1);
    assert_int_equal(job_end(&job), LOCK_EXIT_LOST);
}
