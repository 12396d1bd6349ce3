/* host_demo_view.c: what the terminal shows of a demo. */
#include <string.h>
#include <sys/ioctl.h>

#include "host_demo.h"

#define LINE_END "\033[K\n" /* what stood there before goes */
#define PAGE_MAX 4000       /* bytes */
#define COLUMNS_USUAL 80
#define COLUMNS_LEAST 20

static const char *demo_state(const struct demo_peer *peer)
{
    return peer->pid == 0            ? (peer->has_served ? "killed" : "pending")
           : peer->is_cut            ? "cut off"
           : !peer->facts.is_known   ? "starting"
           : peer->facts.unavailable ? "waiting"
           : !peer->has_joined       ? "joining"
                                     : "running";
}

/* How the data is, as a peer tells that most others see. */
static const char *demo_health(const struct demo *demo)
{
    const struct demo_facts *best = &demo->peers[0].facts;

    for (unsigned i = 1; i < DEMO_PEERS; i++)
        if (demo->peers[i].facts.alive > best->alive)
            best = &demo->peers[i].facts;
    if (!best->is_known || (best->alive < (long)DEMO_PEERS && !demo->peers[4].has_served))
        return "The peers are starting.";
    if (best->unavailable > 0)
        return "Some keys are unavailable: restart or reconnect a peer.";
    if (best->lacking > 0 || best->alive < (long)DEMO_PEERS)
        return "Every key is available. Some lack a replica until all peers are back.";
    for (unsigned i = 0; i < DEMO_PEERS; i++)
        if (!demo->peers[i].has_joined)
            return "The peers are rebalancing their data.";
    return "Your data is safe. Every key has three replicas.";
}

/* Returns the peer that clients should use. */
static const struct demo_peer *demo_entry(const struct demo *demo)
{
    unsigned at = 0;

    while (at < DEMO_PEERS && !demo->peers[at].facts.is_known)
        at++;
    return &demo->peers[at % DEMO_PEERS]; /* the first one while none is known */
}

static void demo_draw_peer(const struct demo *demo, unsigned at, FILE *out)
{
    const struct demo_peer *peer = &demo->peers[at];

    fprintf(out, "%s peer-%u  127.0.0.1:%-6u %-9s", at == demo->chosen ? ">" : " ", at + 1,
            peer->http, demo_state(peer));
    if (peer->facts.is_known)
        fprintf(out, "%4ld %6ld %11ld", peer->facts.alive, peer->facts.keys, peer->rate);
    fputc('\n', out);
}

/* Who asked for a port looks for the peers there. */
static void demo_draw_taken(const struct demo *demo, FILE *out)
{
    if (demo->taken)
        fprintf(out, "Port %u or a following one is in use: peer-1 uses %u.\n", demo->taken,
                demo->peers[0].http);
}

static void demo_draw_all(const struct demo *demo, FILE *out)
{
    const struct demo_traffic *traffic = &demo->traffic;

    fprintf(out, "%s\n", demo_health(demo));
    demo_draw_taken(demo, out);
    fputc('\n', out);
    fprintf(out, "web UI http://127.0.0.1:%u/ui/    redis-cli -p %u\n", demo_entry(demo)->http,
            demo_entry(demo)->resp);
    fprintf(out, "shell  export GOSSAMER_ADDR=%u; gossamer status\n", demo_entry(demo)->http);
    fprintf(out, "files  %s\n\n", demo->directory);
    fputs("  PEER    ADDRESS          STATE    SEES   KEYS  REQUESTS/S\n", out);
    for (unsigned i = 0; i < DEMO_PEERS; i++)
        demo_draw_peer(demo, i, out);
    fprintf(out,
            "\nwritten through one peer, read through another: %lu good, %lu failed, %lu wrong\n",
            traffic->good, traffic->failed, traffic->wrong);
    if (traffic->good > 0)
        fprintf(out, "latest: peer-%u to peer-%u in %lu.%lu ms\n", traffic->from + 1,
                traffic->to + 1, (unsigned long)(traffic->took_us / 1000),
                (unsigned long)(traffic->took_us / 100 % 10));
    fputs("\n"
          "1-5 select a peer   k kill   r restart   c disconnect or reconnect   q quit",
          out);
}

/* Lines that are too long for the terminal go on below where a word ends. */
static void demo_put(const char *page, unsigned columns, FILE *out)
{
    fputs("\033[H", out);
    while (*page) {
        size_t size = strcspn(page, "\n"), whole = size;

        if (size > columns)
            for (size = columns; size > 0 && page[size] != ' '; size--)
                continue;
        if (size == 0 && whole > 0)
            size = whole < columns ? whole : columns; /* one long word */
        fprintf(out, "%.*s", (int)size, page);
        page += size;
        page += size == whole ? *page == '\n' : strspn(page, " ");
        fputs(*page ? LINE_END : "\033[K\033[J", out);
    }
}

static unsigned demo_columns(FILE *out)
{
    struct winsize size = {0};

    if (ioctl(fileno(out), TIOCGWINSZ, &size) != 0 || size.ws_col == 0)
        return COLUMNS_USUAL;
    return size.ws_col < COLUMNS_LEAST ? COLUMNS_LEAST : size.ws_col;
}

void demo_draw(const struct demo *demo, FILE *out, bool is_terminal)
{
    static char last[400];
    char line[400];

    if (is_terminal) {
        char text[PAGE_MAX] = "";
        FILE *page = fmemopen(text, sizeof text, "w");

        if (!page)
            return; /* the next one comes soon */
        demo_draw_all(demo, page);
        (void)fclose(page);
        demo_put(text, demo_columns(out), out);
        fflush(out);
        return;
    }
    if (!last[0])
        demo_draw_taken(demo, out);
    snprintf(line, sizeof line, "%s  http://127.0.0.1:%u/ui/ ", demo_health(demo),
             demo_entry(demo)->http);
    for (unsigned i = 0; i < DEMO_PEERS; i++)
        snprintf(line + strlen(line), sizeof line - strlen(line), " %u %s", i + 1,
                 demo_state(&demo->peers[i]));
    if (strcmp(line, last) == 0)
        return;
    snprintf(last, sizeof last, "%s", line);
    fprintf(out, "%s\n", line);
    fflush(out);
}
