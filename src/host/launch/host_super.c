/* host_super.c: gossamerd --peers N. This process starts N others, each a peer like any other, and
 * only waits: one that crashes is started again, signals are passed on.
 *
 *      STARTED --ran 5 s--> LASTED --ends, not by itself--> PAUSE --> STARTED
 *         |                    |                            100 ms, doubled up to 30 s
 *         | exits at once      | exits with 0:              while it does not last
 *         v                    v it left the cluster
 *       OVER: somebody has to look, or wanted it so. When all are over we are too.
 *
 * Each begins with an exec, so no two have the same addresses in memory, nor has the next life of
 * one. When we are killed the kernel sends them SIGTERM. */
#include "host_super.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "host_peers.h"
#include "host_setup_check.h"
#include "host_shared.h"
#include "os/host_clock.h"
#include "os/host_notify.h"
#include "secret.h"

#define PAUSE_MIN_US INSTANT_MS(100)
#define PAUSE_MAX_US INSTANT_S(30)
#define LASTING_US INSTANT_S(5)   /* a start has gone well: a wrong setting shows at once */
#define PATIENCE_US INSTANT_S(30) /* of a stop: longer than a peer takes for its own */
#define LOOK_US INSTANT_MS(50)    /* between two looks whether peer 1 serves */

struct host_super {
    const struct host_config *config;
    char **arguments; /* our own, ended by NULL */
    unsigned argument_count;
    struct host_log log;
    struct host_child children[HOST_PEERS_MAX];
    unsigned count;
    bool is_formed;           /* they were together: all may start at once */
    sigset_t signals, before; /* that we wait for; the mask we were started with */
    instant stop_at;          /* when those that still run are killed; 0: nobody stops */
    uint64_t watch_us;        /* how often systemd wants to hear of us; 0: never */
    unsigned ready;           /* so many of them were seen to serve, one after the other */
    instant ready_at;         /* when that is told at the latest; 0: it was told */
    int exit;                 /* the first that was not 0 */
};

void host_child_ended(struct host_child *child, int status, instant now)
{
    bool lasted = now - child->started >= LASTING_US;

    child->pid = 0;
    child->has_lasted |= lasted;
    child->due = INSTANT_NEVER;
    if (WIFEXITED(status) && (WEXITSTATUS(status) == 0 || !child->has_lasted))
        return;
    child->pause = lasted || child->pause == 0 ? PAUSE_MIN_US : 2 * child->pause;
    if (child->pause > PAUSE_MAX_US)
        child->pause = PAUSE_MAX_US;
    child->due = now + child->pause;
}

static bool host_child_is_over(const struct host_child *child)
{
    return child->pid == 0 && child->due == INSTANT_NEVER;
}

/* --- starting */

/* Moves an invite from the arguments to the environment, which other users cannot read. */
static bool host_super_hide_invite(char **argv)
{
    char **kept = argv + 1;

    for (char **at = argv + 1; *at; at++) {
        char *invite = secret_find(*at);
        bool is_seed = invite && (strcmp(at[-1], "--join") == 0 || strstr(*at, "--join=") ||
                                  strstr(*at, "mesh.seeds="));

        if (!is_seed)
            *kept++ = *at;
        else if (setenv("GOSSAMER_MESH__SEEDS", invite, 1) != 0)
            return false;
        else if (strncmp(*at, "--", 2) != 0)
            kept--; /* the option that it belongs to */
    }
    *kept = NULL;
    return true;
}

/* In the new process: becomes the peer, or ends. */
static _Noreturn void host_super_become(const struct host_super *super, pid_t parent, char **argv)
{
    /* A group of its own: an interrupt from the terminal comes to us alone, who pass it on. */
    if (setpgid(0, 0) == 0 && prctl(PR_SET_PDEATHSIG, SIGTERM, 0, 0, 0) == 0 &&
        getppid() == parent && sigprocmask(SIG_SETMASK, &super->before, NULL) == 0 &&
        unsetenv("NOTIFY_SOCKET") == 0 && unsetenv("WATCHDOG_USEC") == 0 &&
        host_super_hide_invite(argv))
        execv("/proc/self/exe", argv);
    _exit(HOST_EXIT_FAILURE);
}

static void host_super_start(struct host_super *super, unsigned number)
{
    struct host_child *child = &super->children[number - 1];
    const struct host_peers_member place = {number, super->count, super->is_formed};
    pid_t parent = getpid(), pid = -1;
    struct host_flags flags;
    char **argv = calloc(super->argument_count + 2 * HOST_PEERS_FLAGS + 1, sizeof *argv);

    host_peers_flags(super->config, &place, &flags);
    if (argv) {
        memcpy(argv, super->arguments, super->argument_count * sizeof *argv);
        memcpy(argv + super->argument_count, flags.items, flags.count * sizeof *argv);
        pid = fork();
    }
    if (pid == 0)
        host_super_become(super, parent, argv);
    free(argv);
    host_peers_drop(&flags);
    child->started = host_clock_now();
    child->due = pid < 0 ? child->started + PAUSE_MAX_US : INSTANT_NEVER;
    child->pid = pid < 0 ? 0 : pid;
    if (pid < 0)
        host_log(&super->log, LEVEL_ERROR, "cannot start peer %u: %s", number, strerror(errno));
    else
        host_log(&super->log, LEVEL_INFO, "peer %u is running as process %d", number, (int)pid);
}

/* Starts who is due; the others wait until peer 1 serves. Returns when to look again. */
static instant host_super_start_due(struct host_super *super, instant now)
{
    instant next = INSTANT_NEVER;

    if (!super->is_formed && super->children[0].pid != 0)
        super->is_formed = host_peers_is_ready(super->config, 1);
    for (unsigned number = 1; number <= super->count; number++) {
        struct host_child *child = &super->children[number - 1];

        if (child->due <= now && (number == 1 || super->is_formed))
            host_super_start(super, number);
        else if (child->due <= now && host_child_is_over(&super->children[0]))
            child->due = INSTANT_NEVER; /* there is nobody to join */
        next = instant_min(next, child->due > now ? child->due : now + LOOK_US);
    }
    return next;
}

/* --- ending */

static void host_super_ended(struct host_super *super, pid_t pid, int status)
{
    for (unsigned number = 1; number <= super->count; number++) {
        struct host_child *child = &super->children[number - 1];
        int code = WIFEXITED(status) ? WEXITSTATUS(status) : HOST_EXIT_FAILURE;

        if (child->pid != pid)
            continue;
        host_child_ended(child, status, host_clock_now());
        if (super->stop_at != 0)
            child->due = INSTANT_NEVER;
        if (super->exit == HOST_EXIT_OK && child->due == INSTANT_NEVER)
            super->exit = code;
        host_log(&super->log, code == HOST_EXIT_OK ? LEVEL_INFO : LEVEL_ERROR,
                 "peer %u ended with %s %d%s", number, WIFEXITED(status) ? "status" : "signal",
                 WIFEXITED(status) ? code : WTERMSIG(status),
                 child->due != INSTANT_NEVER ? "; restarting it"
                 : super->stop_at != 0       ? ""
                                             : "; not restarting it");
    }
}

static void host_super_pass(const struct host_super *super, int number)
{
    for (unsigned i = 0; i < super->count; i++)
        if (super->children[i].pid != 0)
            kill(super->children[i].pid, number);
}

static void host_super_signal(struct host_super *super, int number, instant now)
{
    pid_t pid;
    int status;

    while (number == SIGCHLD && (pid = waitpid(-1, &status, WNOHANG)) > 0)
        host_super_ended(super, pid, status);
    if (number == SIGHUP)
        host_super_pass(super, SIGHUP);
    if (number != SIGTERM && number != SIGINT)
        return;
    if (super->stop_at == 0)
        host_notify("STOPPING=1");
    super->stop_at = now + PATIENCE_US;
    for (unsigned i = 0; i < super->count; i++)
        super->children[i].due = INSTANT_NEVER;
    host_super_pass(super, SIGTERM);
}

/* --- life */

static bool host_super_is_over(const struct host_super *super)
{
    for (unsigned i = 0; i < super->count; i++)
        if (!host_child_is_over(&super->children[i]))
            return false;
    return true;
}

/* Waits for a signal until `due`; 0: none came. */
static int host_super_wait(const struct host_super *super, instant due)
{
    instant now = host_clock_now();
    uint64_t left = due <= now ? 0 : due - now;
    struct timespec time = {.tv_sec = (time_t)(left / 1000000),
                            .tv_nsec = (long)(left % 1000000 * 1000)};
    int number = sigtimedwait(&super->signals, NULL, due == INSTANT_NEVER ? NULL : &time);

    return number < 0 ? 0 : number;
}

/* Tells who waits for us when all serve: the port is theirs together. Returns when to look again.
 */
static instant host_super_tell(struct host_super *super, instant now)
{
    if (super->ready_at == 0 || super->stop_at != 0)
        return INSTANT_NEVER;
    while (super->ready < super->count && host_peers_is_ready(super->config, super->ready + 1))
        super->ready++;
    if (super->ready < super->count && now < super->ready_at)
        return now + LOOK_US;
    host_notify("READY=1");
    super->ready_at = 0;
    return INSTANT_NEVER;
}

static void host_super_turn(struct host_super *super)
{
    instant now = host_clock_now(), due = host_super_start_due(super, now);
    int number;

    if (super->stop_at != 0 && now >= super->stop_at) {
        host_super_pass(super, SIGKILL);
        super->stop_at = now + PATIENCE_US;
    }
    if (super->stop_at != 0)
        due = super->stop_at;
    due = instant_min(due, host_super_tell(super, now));
    if (super->watch_us != 0) {
        host_notify("WATCHDOG=1");
        due = instant_min(due, now + super->watch_us);
    }
    number = host_super_wait(super, due);
    if (number != 0)
        host_super_signal(super, number, host_clock_now());
}

static void host_super_prepare(struct host_super *super)
{
    static const int numbers[] = {SIGCHLD, SIGTERM, SIGINT, SIGHUP};
    const char *watchdog = getenv("WATCHDOG_USEC");

    sigemptyset(&super->signals);
    for (unsigned i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        sigaddset(&super->signals, numbers[i]);
    sigprocmask(SIG_BLOCK, &super->signals, &super->before);
    signal(SIGCHLD, SIG_DFL); /* where it was ignored nobody would tell how they ended */
    super->watch_us = !watchdog ? 0 : strtoull(watchdog, NULL, 10) / 2;
}

int host_super_run(struct host_config *config, int argc, char **argv)
{
    struct host_super super = {
        .config = config, .arguments = argv, .argument_count = (unsigned)argc};
    int exit;

    host_log_init(&super.log, stderr,
                  (enum trace_level)host_config_number(config, SETTING_LOG_LEVEL),
                  (enum host_log_format)host_config_number(config, SETTING_LOG_FORMAT));
    exit = host_setup_check(config, &super.log, true);
    if (exit == HOST_EXIT_OK && host_config_number(config, SETTING_NODE_PEERS) == 1)
        return HOST_RUN;
    super.count = host_peers_size(config);
    if (exit == HOST_EXIT_OK)
        exit = host_peers_key(config, &super.log);
    if (exit != HOST_EXIT_OK)
        return exit;
    if (!host_shared_create())
        return host_log_exit(&super.log, HOST_EXIT_FAILURE, "cannot create shared memory: %s",
                             strerror(errno));
    super.is_formed = host_peers_has_formed(config);
    host_super_prepare(&super);
    super.ready_at = host_clock_now() + HOST_READY_US;
    while (!host_super_is_over(&super))
        host_super_turn(&super);
    return super.exit;
}
