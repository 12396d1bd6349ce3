#include <arpa/inet.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "proc.h"
#include "scripts.h"

#define STEP 1000  /* between the ports of two listeners of a peer */
#define KINDS 8    /* of listeners */
#define LENT 32768 /* from here on the kernel lends ports to whoever connects */
#define USUAL 17000
#define BASE_MIN 22000 /* below it, the scripts move ports that the usual cluster might need */

static unsigned port_base;
static char log_path[SCRATCH_SIZE + 8];

static bool is_free(unsigned port)
{
    struct sockaddr_in name = {.sin_family = AF_INET,
                               .sin_port = htons((uint16_t)port),
                               .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_good = bind(fd, (struct sockaddr *)&name, sizeof(name)) == 0;

    close(fd);
    return is_good;
}

/* A base whose ports for one peer more are all free, and are lent to nobody meanwhile. */
static void choose_ports(unsigned peers)
{
    char text[16];
    bool is_good = false;

    while (!is_good) {
        port_base = proc_port() - 1u;
        is_good = port_base >= BASE_MIN && port_base + (KINDS - 1) * STEP + peers + 1 < LENT;
        for (unsigned i = 0; is_good && i < KINDS * (peers + 1); i++)
            is_good = is_free(port_base + i % KINDS * STEP + i / KINDS + 1);
    }
    snprintf(text, sizeof(text), "%u", port_base);
    setenv("GOSSAMER_PORT_BASE", text, 1);
}

void scripts_begin(char home[SCRATCH_SIZE], unsigned peers)
{
    const char *build = getenv("BUILD");
    char text[4096], *whole;

    scratch_make(home);
    snprintf(log_path, sizeof(log_path), "%s/said", home);
    choose_ports(peers);
    whole = realpath(build ? build : "build", NULL);
    assert_non_null(whole);
    setenv("BUILD", whole, 1);
    free(whole);
    snprintf(text, sizeof(text), "%s/run", home);
    setenv("GOSSAMER_RUN", text, 1);
}

void scripts_end(const char *home)
{
    static const char *const down[] = {"cluster-scripts/down", "--wipe", NULL};
    char said[256];

    (void)scripts_run(down, 100, said, sizeof(said));
    scratch_remove(home);
}

unsigned scripts_port(unsigned port)
{
    return port - USUAL + port_base;
}

int scripts_run(const char *const arguments[], unsigned seconds, char *said, size_t size)
{
    size_t got;
    FILE *file;
    pid_t pid;
    int status;

    unlink(log_path);
    pid = proc_start((char *const *)(uintptr_t)arguments, log_path);
    status = proc_wait(pid, seconds * 1000);
    if (status < 0)
        (void)proc_end(pid, SIGTERM);
    file = fopen(log_path, "r");
    assert_non_null(file);
    got = fread(said, 1, size - 1, file);
    said[got] = 0;
    fclose(file);
    return status;
}
