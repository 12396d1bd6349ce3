/* host_demo.c: five peers, one terminal. Values are written and read all the time, so that whoever
 * kills a peer sees what that means: nothing. Interrupted, it leaves nothing behind. */
#include "host_demo.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#include "host.h"
#include "os/host_clock.h"

#define TURN_MS 100
#define LOOK_US INSTANT_MS(500) /* between two looks at the peers */

/* What a key does to the peer that is chosen; false: it ends the demo. */
static bool demo_key(struct demo *demo, char key)
{
    struct demo_peer *peer = &demo->peers[demo->chosen];

    if (key >= '1' && key < '1' + (int)DEMO_PEERS)
        demo->chosen = (unsigned)(key - '1');
    else if (key == 'k')
        demo_kill(peer);
    else if (key == 'r')
        demo_start(demo, demo->chosen);
    else if (key == 'c' && peer->facts.is_known)
        demo_cut(demo, demo->chosen, !peer->is_cut);
    return key != 'q';
}

/* Waits for keys and signals; false: somebody wants the end. */
static bool demo_wait(struct demo *demo, struct pollfd watched[2])
{
    char keys[16];
    ssize_t got = 0;

    if (poll(watched, 2, TURN_MS) <= 0)
        return true;
    if (watched[0].revents)
        return false;
    if (watched[1].revents)
        got = read(watched[1].fd, keys, sizeof keys);
    if (watched[1].revents && got <= 0)
        watched[1].fd = -1; /* nobody types any more */
    for (ssize_t i = 0; i < got; i++)
        if (!demo_key(demo, keys[i]))
            return false;
    return true;
}

/* The first peer founds the cluster; the others start when it serves. */
static void demo_form(struct demo *demo)
{
    if (!demo->peers[0].has_served || demo->peers[1].pid != 0 || demo->peers[1].has_served)
        return;
    for (unsigned i = 1; i < DEMO_PEERS; i++)
        demo_start(demo, i);
}

static void demo_live(struct demo *demo, int signals, bool is_terminal)
{
    struct pollfd watched[2] = {{signals, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}};
    instant looked = 0;

    for (unsigned number = 0; demo_wait(demo, watched); number++) {
        instant now = host_clock_now();

        if (!demo_ended(demo)) {
            demo->trouble = "a peer failed to start";
            return;
        }
        if (now - looked >= LOOK_US) {
            for (unsigned i = 0; i < DEMO_PEERS; i++)
                demo_look(&demo->peers[i], looked ? now - looked : 0);
            looked = now;
            demo_form(demo);
        }
        if (demo->peers[DEMO_PEERS - 1].has_served)
            demo_try(demo, number);
        demo_draw(demo, stdout, is_terminal);
    }
}

/* Shows what a peer said last: the directory goes. */
static void demo_complain(const struct demo *demo)
{
    char path[DEMO_PATH + 24], line[500];

    fprintf(stderr, "error: %s\n", demo->trouble);
    for (unsigned i = 0; i < DEMO_PEERS; i++) {
        FILE *log;

        snprintf(path, sizeof path, "%s/peer-%u.log", demo->directory, i + 1);
        log = demo->peers[i].has_served || demo->peers[i].pid != 0 ? NULL : fopen(path, "r");
        while (log && fgets(line, sizeof line, log))
            fputs(line, stderr);
        if (log)
            fclose(log);
    }
}

/* One key at a time, and a screen of its own. */
static void demo_screen(bool is_open)
{
    static struct termios before;
    struct termios raw;

    if (!is_open) {
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &before);
        fputs("\033[?25h\033[?1049l", stdout);
    } else if (tcgetattr(STDIN_FILENO, &before) == 0) {
        raw = before;
        raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &raw);
        fputs("\033[?1049h\033[?25l\033[2J", stdout);
    }
    fflush(stdout);
}

int host_demo(const char *port)
{
    static const int ends[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
    bool is_terminal = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
    unsigned long first = port ? strtoul(port, NULL, 10) : DEMO_PORT;
    struct demo demo = {0};
    sigset_t signals;
    unsigned row;
    int fd;

    if (first == 0 || first > UINT16_MAX - DEMO_PEERS) {
        fprintf(stderr, "error: invalid port \"%s\"\nhint: for example, gossamerd demo 17001\n",
                port);
        return HOST_EXIT_USAGE;
    }
    row = demo_row((unsigned)first);
    demo.taken = row == first ? 0 : (unsigned)first;
    sigemptyset(&signals);
    for (unsigned i = 0; i < sizeof ends / sizeof ends[0]; i++)
        sigaddset(&signals, ends[i]);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    fd = signalfd(-1, &signals, SFD_CLOEXEC);
    if (fd < 0 || !demo_ports(&demo, row) || !demo_make(&demo)) {
        fprintf(stderr, "error: cannot start the demo: %s\n", strerror(errno));
        demo_remove(&demo);
        return HOST_EXIT_FAILURE;
    }
    demo_start(&demo, 0);
    if (is_terminal)
        demo_screen(true);
    demo_live(&demo, fd, is_terminal);
    if (is_terminal)
        demo_screen(false);
    if (demo.trouble)
        demo_complain(&demo);
    demo_remove(&demo);
    close(fd);
    puts("the demo has ended; its peers were stopped and its files removed");
    return demo.trouble ? HOST_EXIT_FAILURE : HOST_EXIT_OK;
}
