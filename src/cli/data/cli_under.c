/* cli_under.c: runs a program under a lock, and ends it before somebody else can hold the lock:
 *
 *   renewal sent      a third: the next one    3/4: SIGTERM   15/16: SIGKILL   ttl: may be
 *        |------------------|------------------------|---------------|---------| somebody's
 *
 *   gossamer -------------> warden -------------------> program --> what that starts
 *   renews, in a thread     heeds the time, and ends
 *   hands signals on        when nobody is left
 *
 * The warden is the parent of all that the program leaves behind, so the lock outlasts them. It is
 * a process of its own, in a session of its own, for gossamer may be killed or stopped, with its
 * group or without. If the warden is killed its children are gossamer's, which kills them. */
#include "cli_lock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOOK_MS 1000  /* the machine may have slept */
#define AGAIN_MS 50   /* between two tries to renew, or to kill */
#define GRACE_MS 1000 /* of a program whose lock is somebody else's already */

/* In memory that gossamer and the warden share. What is not atomic is written by one of them. */
struct under {
    struct cli_lock *lock;
    pid_t holder, warden, program; /* the holder is gossamer */
    pthread_t keeper;
    int end;                 /* an eventfd that tells the keeper that all have ended */
    _Atomic int64_t sent;    /* as that of the lock */
    atomic_bool is_gone;     /* a peer said that the lock is lost */
    atomic_bool is_ended;    /* a signal says that this is all */
    _Atomic int64_t over_at; /* when the program has ended, with `status`; 0: it runs */
    int status;
    bool is_swept; /* what it has left behind was told to end */
    bool is_lost;  /* all were, for the lock's sake */
    int64_t kill_at;
    bool is_done; /* the warden has seen the last one end */
};

/* --- the keeper */

static void *under_keep(void *context)
{
    struct under *under = context;
    struct pollfd end = {.fd = under->end, .events = POLLIN};
    int64_t due = atomic_load(&under->sent) + under->lock->ttl_ms / 3;

    for (;;) {
        int64_t left = due - cli_lock_now();

        if (poll(&end, 1, left < 0 ? 0 : left > LOOK_MS ? LOOK_MS : (int)left) > 0)
            return NULL;
        if (cli_lock_now() < due)
            continue;
        switch (cli_lock_renew(under->lock)) {
        case LOCK_IS_HELD:
            atomic_store(&under->sent, atomic_load(&under->lock->sent));
            due = atomic_load(&under->sent) + under->lock->ttl_ms / 3;
            break;
        case LOCK_IS_LOST:
            atomic_store(&under->is_gone, true);
            (void)kill(under->holder, SIGCHLD); /* look again */
            return NULL;
        case LOCK_IS_BUSY:
        case LOCK_IS_SILENT:
        case LOCK_IS_FAILED:
            due = cli_lock_now() + AGAIN_MS;
            break;
        }
    }
}

/* --- the program */

/* Sends a signal to all that a process has started, and to itself unless it is us. Who waits for
 * a child is stopped first: a script would go on with its next line when the child ends. */
static void under_signal(pid_t process, int number)
{
    char path[80];
    struct dirent *thread;
    DIR *threads;
    int child;

    if (process != getpid() && number != SIGCONT)
        (void)kill(process, SIGSTOP);
    snprintf(path, sizeof(path), "/proc/%d/task", (int)process);
    threads = opendir(path);
    while (threads && (thread = readdir(threads))) {
        FILE *children;

        snprintf(path, sizeof(path), "/proc/%d/task/%.16s/children", (int)process, thread->d_name);
        children = thread->d_name[0] == '.' ? NULL : fopen(path, "re");
        while (children && fscanf(children, "%d", &child) == 1)
            under_signal(child, number);
        if (children)
            (void)fclose(children);
    }
    if (threads)
        (void)closedir(threads);
    if (process != getpid())
        (void)kill(process, number);
}

/* The same to all below us, who go on afterwards. */
static void under_tell(int number)
{
    under_signal(getpid(), number);
    under_signal(getpid(), SIGCONT);
}

/* Starts the program in the process group of gossamer, and moves the warden to a new session. The
 * program waits for that, because a signal to the group must not kill the warden once the program
 * may have children. */
static pid_t under_start(const struct cli_lock *lock, const char *const *words,
                         const sigset_t *signals)
{
    char fence[1200];
    pid_t parent = getpid(), program;
    int gate[2];

    snprintf(fence, sizeof(fence), "%s:%s", lock->name, lock->token);
    (void)setenv("GOSSAMER_LOCK", lock->name, 1);
    (void)setenv("GOSSAMER_LOCK_TOKEN", lock->token, 1);
    (void)setenv("GOSSAMER_FENCE", fence, 1);
    if (pipe2(gate, O_CLOEXEC) != 0 || (program = fork()) < 0)
        return -1;
    if (program > 0)
        (void)setsid();
    (void)close(gate[1]);
    if (program == 0)
        (void)!read(gate[0], &(char){0}, 1); /* until the warden has closed its end */
    (void)close(gate[0]);
    if (program > 0)
        return program;
    (void)sigprocmask(SIG_SETMASK, signals, NULL);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() == parent)
        (void)execvp(words[0], (char *const *)(uintptr_t)words);
    (void)cli_fail(0, NULL, "cannot run %s: %s", words[0], strerror(errno));
    _exit(errno == ENOENT ? LOCK_EXIT_NONE : LOCK_EXIT_CANNOT);
}

/* --- the warden */

/* What the time says. Returns when to look again. */
static int64_t under_judge(struct under *under)
{
    int64_t now = cli_lock_now(), sent = atomic_load(&under->sent);
    int64_t ttl = under->lock->ttl_ms, last = sent + ttl / 16 * 15;

    if (getppid() != under->holder) {
        under->is_lost = true;
        under->kill_at = now;
    }
    if (!under->is_lost && (atomic_load(&under->is_gone) || now >= sent + ttl / 4 * 3)) {
        under->is_lost = true;
        under->kill_at = now + GRACE_MS < last ? now + GRACE_MS : last;
        if (!atomic_load(&under->is_gone))
            under->kill_at = last;
        under_tell(SIGTERM);
    }
    if (!under->is_lost)
        return sent + ttl / 4 * 3;
    if (now < under->kill_at)
        return under->kill_at;
    under_signal(getpid(), SIGKILL);
    return now + AGAIN_MS;
}

/* Takes in who has ended. False: the program runs on, or anything it has started. */
static bool under_is_over(struct under *under)
{
    pid_t pid;
    int status;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
        if (pid == under->program) {
            under->status = status;
            atomic_store(&under->over_at, cli_lock_now());
        }
    return pid < 0 && errno == ECHILD;
}

/* What a job leaves behind may finish its work. What is left of one that was ended is told to end,
 * and so is the rest of a leader, which would keep all others from leading. */
static void under_sweep(struct under *under)
{
    if (!atomic_load(&under->over_at) || under->is_swept || under->is_lost)
        return;
    under->is_swept =
        atomic_load(&under->is_ended) || WIFSIGNALED(under->status) || under->lock->is_election;
    if (under->is_swept)
        under_tell(SIGTERM);
}

/* Waits so long for a signal, and returns the one that is to be handed on, or 0. One from the
 * terminal has reached the program as well. */
static int under_wait(struct under *under, const sigset_t *signals, int64_t ms)
{
    int64_t left = ms > LOOK_MS ? LOOK_MS : ms < 1 ? 1 : ms;
    struct timespec pause = {left / 1000, left % 1000 * 1000000};
    siginfo_t signal;

    if (sigtimedwait(signals, &signal, &pause) <= 0 || signal.si_signo == SIGCHLD)
        return 0;
    if (signal.si_signo != SIGUSR1 && signal.si_signo != SIGUSR2)
        atomic_store(&under->is_ended, true);
    return signal.si_code == SI_KERNEL ? 0 : signal.si_signo;
}

/* `before` are the signals that the program has blocked. */
static _Noreturn void under_ward(struct under *under, const char *const *words,
                                 const sigset_t *signals, const sigset_t *before)
{
    (void)prctl(PR_SET_NAME, "lock-warden"); /* who kills by name shall not get both */
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    (void)prctl(PR_SET_PDEATHSIG, SIGCHLD);
    under->program = under_start(under->lock, words, before);
    if (under->program < 0)
        _exit(cli_fail(1, NULL, "cannot start a process: %s", strerror(errno)));
    for (int number = 0; !under_is_over(under);) {
        if (number && !atomic_load(&under->over_at))
            (void)kill(under->program, number);
        else if (number)
            under_tell(number);
        under->is_swept |= atomic_load(&under->over_at) && number == SIGTERM;
        under_sweep(under);
        number = under_wait(under, signals, under_judge(under) - cli_lock_now());
    }
    under->is_done = true;
    _exit(0);
}

/* --- gossamer */

/* Hands signals on until the warden has ended; SIGCHLD lets it look again. */
static void under_watch(struct under *under, const sigset_t *signals, const char *program)
{
    bool is_told = false;

    for (int number = 0; waitpid(under->warden, NULL, WNOHANG) == 0;) {
        int64_t over_at = atomic_load(&under->over_at);

        (void)kill(under->warden, number ? number : SIGCHLD);
        if (!is_told && over_at && cli_lock_now() - over_at >= LOOK_MS) {
            fprintf(stderr, "%s has exited; holding %s until its child processes have exited too\n",
                    program, under->lock->name);
            is_told = true;
        }
        number = under_wait(under, signals, LOOK_MS);
    }
}

/* Without a warden nothing may run. */
static void under_kill(struct under *under, const sigset_t *signals)
{
    while (!under_is_over(under)) {
        under_signal(getpid(), SIGKILL);
        (void)under_wait(under, signals, AGAIN_MS);
    }
}

static void under_hold(struct under *under, const char *const *words)
{
    static const int handed[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGCHLD};
    sigset_t signals, before;
    struct sigaction hangup;
    pid_t warden;
    bool is_kept;

    (void)sigemptyset(&signals);
    for (size_t i = 0; i < sizeof(handed) / sizeof(handed[0]); i++)
        (void)sigaddset(&signals, handed[i]);
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler == SIG_IGN) /* nohup */
        (void)sigdelset(&signals, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &signals, &before);
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    (void)fflush(stdout);
    warden = fork();
    if (warden == 0)
        under_ward(under, words, &signals, &before);
    under->warden = warden;
    is_kept = warden > 0 && pthread_create(&under->keeper, NULL, under_keep, under) == 0;
    if (is_kept)
        under_watch(under, &signals, words[0]);
    if (warden > 0 && !(is_kept && under->is_done))
        under_kill(under, &signals);
    (void)eventfd_write(under->end, 1);
    if (is_kept)
        (void)pthread_join(under->keeper, NULL);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
}

int cli_under_run(struct cli_lock *lock, const char *const *words, bool *is_ended)
{
    struct under *under =
        mmap(NULL, sizeof(*under), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int code;

    if (under == MAP_FAILED)
        return cli_fail(LOCK_EXIT_FAILED, NULL, "cannot start a process: %s", strerror(errno));
    under->lock = lock;
    under->holder = getpid();
    atomic_store(&under->sent, atomic_load(&lock->sent));
    under->end = eventfd(0, EFD_CLOEXEC);
    if (under->end >= 0) {
        under_hold(under, words);
        (void)close(under->end);
    }
    *is_ended |= atomic_load(&under->is_ended);
    code = WIFEXITED(under->status) ? WEXITSTATUS(under->status) : 128 + WTERMSIG(under->status);
    if (!under->is_done)
        code =
            cli_fail(LOCK_EXIT_FAILED, NULL,
                     "%s is not running: its supervisor process was killed or could not be started",
                     words[0]);
    else if (under->is_lost)
        code = cli_fail(LOCK_EXIT_LOST,
                        "it was deleted, this process was paused, or no peer responded in time; "
                        "see `gossamer status`",
                        "the lock %s was lost, so %s was terminated", lock->name, words[0]);
    (void)munmap(under, sizeof(*under));
    return code;
}
