/* What the terminal says of a demo. */
#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "test.h"
#include "launch/host_demo.h"

static const char *drawn(const struct demo *demo, bool is_terminal)
{
    static char text[4000];
    FILE *out = fmemopen(text, sizeof text, "w");

    memset(text, 0, sizeof text);
    demo_draw(demo, out, is_terminal);
    fclose(out);
    return text;
}

static struct demo running(void)
{
    struct demo demo = {.directory = "/tmp/x", .chosen = 1};

    for (unsigned i = 0; i < DEMO_PEERS; i++)
        demo.peers[i] = (struct demo_peer){.pid = 7,
                                           .http = (uint16_t)(17001 + i),
                                           .has_served = true,
                                           .has_joined = true,
                                           .facts = {.is_known = true, .alive = DEMO_PEERS}};
    return demo;
}

TEST(test_sentences)
{
    struct demo demo = running();

    assert_non_null(strstr(drawn(&demo, true), "Your data is safe. Every key has three replicas."));
    demo.peers[0].pid = 0;
    demo.peers[0].facts = (struct demo_facts){0};
    for (unsigned i = 1; i < DEMO_PEERS; i++)
        demo.peers[i].facts.alive--;
    assert_non_null(strstr(drawn(&demo, true), "Every key is available."));
    assert_non_null(strstr(drawn(&demo, true), "http://127.0.0.1:17002/ui/"));
    assert_non_null(strstr(drawn(&demo, true), "  peer-1  127.0.0.1:17001  killed"));
    assert_non_null(strstr(drawn(&demo, true), "> peer-2  127.0.0.1:17002  running"));
    demo.peers[1].facts.unavailable = 9;
    assert_non_null(strstr(drawn(&demo, true), "Some keys are unavailable"));
    demo = running();
    demo.peers[3].has_joined = false; /* all are alive, and two of them may own everything */
    assert_non_null(strstr(drawn(&demo, true), "The peers are rebalancing their data."));
    assert_non_null(strstr(drawn(&demo, true), "  peer-4  127.0.0.1:17004  joining"));
    assert_null(strstr(drawn(&demo, true), "taken"));
    demo.taken = 16991;
    assert_non_null(
        strstr(drawn(&demo, true), "Port 16991 or a following one is in use: peer-1 uses 17001"));
    demo = (struct demo){0};
    assert_non_null(strstr(drawn(&demo, true), "The peers are starting."));
    assert_null(strstr(drawn(&demo, true), "killed")); /* nobody did that */
}

/* Nothing is drawn behind the edge, where a terminal would break it in the middle of a word. */
TEST(test_it_fits)
{
    struct demo demo = running();
    struct winsize size = {.ws_row = 40, .ws_col = 60};
    int person = posix_openpt(O_RDWR | O_NOCTTY), terminal;
    char text[4000] = "";
    ssize_t got;
    FILE *out;

    assert_int_equal(grantpt(person) + unlockpt(person), 0);
    terminal = open(ptsname(person), O_RDWR | O_NOCTTY);
    assert_int_equal(ioctl(terminal, TIOCSWINSZ, &size), 0);
    demo.peers[0].pid = 0;
    demo.peers[2].facts.alive = 4;
    out = fdopen(terminal, "w");
    demo_draw(&demo, out, true);
    got = read(person, text, sizeof text - 1);
    assert_true(got > 0);
    for (const char *line = text; *line; line += strcspn(line, "\n"), line += *line == '\n') {
        size_t width = strcspn(line + (line[0] == '\033' ? 3 : 0), "\033\r\n");

        if (width > 60)
            fail_msg("%zu columns: %s", width, line);
    }
    fclose(out);
    close(person);
}

TEST(test_a_pipe_gets_news_only)
{
    struct demo demo = running();

    assert_non_null(strstr(drawn(&demo, false), "1 running 2 running"));
    assert_string_equal(drawn(&demo, false), "");
    demo.peers[2].is_cut = true;
    assert_non_null(strstr(drawn(&demo, false), "3 cut off"));
}
