/* host_demo_peers.c: the processes of a demo, each a gossamerd like any other, with all that they
 * keep below one temporary directory. They end with the demo, however that ends. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "host.h"
#include "host_demo.h"

#define TEXT 200
#define ROWS_TRIED 100u
#define ROW_STEP 10u        /* a cluster of this machine may get more peers behind its last */
#define OPEN_MAX_REMOVED 16 /* directories that are open while one is removed */

/* Binds TCP and UDP of 127.0.0.1, 0: any port. Returns the port, 0: taken; the sockets stay open
 * until all ports are chosen. */
static uint16_t demo_bind(uint16_t port, int held[2])
{
    struct sockaddr_in name = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof name;
    const int yes = 1;

    held[0] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    held[1] = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    (void)setsockopt(held[0], SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (bind(held[0], (struct sockaddr *)&name, sizeof name) != 0 || listen(held[0], 1) != 0 ||
        getsockname(held[0], (struct sockaddr *)&name, &size) != 0 ||
        bind(held[1], (struct sockaddr *)&name, sizeof name) != 0)
        return 0;
    return ntohs(name.sin_port);
}

unsigned demo_row(unsigned first)
{
    for (unsigned tries = 0; tries < ROWS_TRIED && first + DEMO_PEERS <= UINT16_MAX;
         tries++, first += ROW_STEP) {
        int held[DEMO_PEERS][2];
        unsigned count = 0;
        bool is_free = true;

        for (; is_free && count < DEMO_PEERS; count++)
            is_free = demo_bind((uint16_t)(first + count), held[count]) != 0;
        while (count-- > 0) {
            close(held[count][0]);
            close(held[count][1]);
        }
        if (is_free)
            return first;
    }
    return 0;
}

bool demo_ports(struct demo *demo, unsigned first)
{
    int held[6 * DEMO_PEERS][2];
    unsigned count = 0;
    bool is_good = true;

    for (unsigned i = 0; i < DEMO_PEERS; i++) {
        struct demo_peer *peer = &demo->peers[i];

        if (peer->http == 0 && first != 0)
            peer->http = demo_bind((uint16_t)(first + i), held[count++]);
        if (peer->http == 0)
            peer->http = demo_bind(0, held[count++]);
        if (peer->mesh == 0)
            peer->mesh = demo_bind(0, held[count++]);
        if (peer->resp == 0 && first != 0 && first + DEMO_RESP + i <= UINT16_MAX)
            peer->resp = demo_bind((uint16_t)(first + DEMO_RESP + i), held[count++]);
        if (peer->resp == 0)
            peer->resp = demo_bind(0, held[count++]);
        is_good &= peer->http != 0 && peer->mesh != 0 && peer->resp != 0;
    }
    for (unsigned i = 0; i < count; i++) {
        close(held[i][0]);
        close(held[i][1]);
    }
    return is_good;
}

/* In the new process: becomes gossamerd with these arguments. What the environment sets is not for
 * peers of a demo. */
static _Noreturn void demo_become(pid_t parent, const char *log, char *const arguments[])
{
    static char *environment[64];
    unsigned count = 0;
    sigset_t none;
    int fd = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600), in = open("/dev/null", O_RDONLY);

    for (char **at = environ; *at && count < 63; at++)
        if (strncmp(*at, "GOSSAMER_", 9) != 0 && strncmp(*at, "NOTIFY_SOCKET=", 14) != 0)
            environment[count++] = *at;
    sigemptyset(&none);
    if (fd >= 0 && in >= 0 && dup2(in, 0) >= 0 && dup2(fd, 1) >= 0 && dup2(fd, 2) >= 0 &&
        setpgid(0, 0) == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0 &&
        getppid() == parent && sigprocmask(SIG_SETMASK, &none, NULL) == 0)
        execve("/proc/self/exe", arguments, environment);
    _exit(HOST_EXIT_FAILURE);
}

static pid_t demo_run(const struct demo *demo, const char *log_name, char *const arguments[])
{
    char log[TEXT];
    pid_t parent = getpid(), pid;

    snprintf(log, sizeof log, "%s/%s", demo->directory, log_name);
    pid = fork();
    if (pid == 0)
        demo_become(parent, log, arguments);
    return pid < 0 ? 0 : pid;
}

/* The file of settings is there so that none of this machine is read. */
static bool demo_settings(const struct demo *demo)
{
    char path[TEXT];
    FILE *file;

    snprintf(path, sizeof path, "%s/demo.yaml", demo->directory);
    file = fopen(path, "w");
    if (!file)
        return false;
    fprintf(file,
            "mesh:\n  profile: local\n  secret_file: %s/cluster.key\n"
            "resp:\n  namespace: redis\n  conflict: strong\n",
            demo->directory);
    return fclose(file) == 0;
}

bool demo_make(struct demo *demo)
{
    const char *room = getenv("TMPDIR");
    char key[TEXT], *arguments[] = {"gossamerd", "keygen", key, NULL};
    int status = -1;
    pid_t pid;

    if (!room || !room[0] || strlen(room) > DEMO_PATH - 24)
        room = "/tmp";
    snprintf(demo->directory, sizeof demo->directory, "%s/gossamer-demo-XXXXXX", room);
    if (!mkdtemp(demo->directory)) {
        demo->directory[0] = 0;
        return false;
    }
    snprintf(key, sizeof key, "%s/cluster.key", demo->directory);
    pid = demo_run(demo, "keygen.log", arguments);
    return demo_settings(demo) && pid != 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

void demo_start(struct demo *demo, unsigned at)
{
    struct demo_peer *peer = &demo->peers[at];
    char name[24], data[TEXT], http[32], mesh[32], seeds[TEXT] = "", file[TEXT], host[40], log[32],
                                                   resp[48];
    char *arguments[] = {"gossamerd", "--config", file, "--name", name,  "--data",
                         data,        "--http",   http, "--mesh", mesh,  "--set",
                         host,        "--set",    resp, "--join", seeds, NULL};

    if (peer->pid != 0)
        return;
    snprintf(name, sizeof name, "peer-%u", at + 1);
    snprintf(log, sizeof log, "%s.log", name);
    snprintf(host, sizeof host, "node.host=%s", name);
    snprintf(data, sizeof data, "%s/%s", demo->directory, name);
    snprintf(file, sizeof file, "%s/demo.yaml", demo->directory);
    snprintf(http, sizeof http, "127.0.0.1:%u", peer->http);
    snprintf(mesh, sizeof mesh, "127.0.0.1:%u", peer->mesh);
    snprintf(resp, sizeof resp, "resp.listen=127.0.0.1:%u", peer->resp);
    for (unsigned i = 0; i < DEMO_PEERS; i++)
        if (i != at)
            snprintf(seeds + strlen(seeds), sizeof seeds - strlen(seeds), "%s127.0.0.1:%u",
                     seeds[0] ? "," : "", demo->peers[i].mesh);
    if (at == 0 && !peer->has_served)
        arguments[15] = NULL; /* it founds the cluster */
    (void)mkdir(data, 0700);
    peer->is_cut = false;
    peer->pid = demo_run(demo, log, arguments);
}

void demo_kill(struct demo_peer *peer)
{
    if (peer->pid == 0)
        return;
    kill(peer->pid, SIGKILL);
    while (waitpid(peer->pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    peer->pid = 0;
    peer->is_cut = false;
    peer->facts = (struct demo_facts){0};
}

bool demo_ended(struct demo *demo)
{
    int status;

    for (unsigned i = 0; i < DEMO_PEERS; i++) {
        struct demo_peer *peer = &demo->peers[i];

        if (peer->pid == 0 || waitpid(peer->pid, &status, WNOHANG) != peer->pid)
            continue;
        peer->pid = 0;
        peer->facts = (struct demo_facts){0};
        if (peer->has_served)
            continue;
        if (!WIFEXITED(status) || WEXITSTATUS(status) != HOST_EXIT_BIND)
            return false;
        peer->http = peer->mesh = peer->resp = 0; /* somebody was faster */
        if (!demo_ports(demo, 0))
            return false;
        demo_start(demo, i);
    }
    return true;
}

static int demo_unlink(const char *path, const struct stat *about, int kind, struct FTW *place)
{
    (void)about;
    (void)kind;
    (void)place;
    (void)remove(path);
    return 0;
}

void demo_remove(struct demo *demo)
{
    for (unsigned i = 0; i < DEMO_PEERS; i++)
        demo_kill(&demo->peers[i]);
    if (demo->directory[0])
        (void)nftw(demo->directory, demo_unlink, OPEN_MAX_REMOVED, FTW_DEPTH | FTW_PHYS);
}
