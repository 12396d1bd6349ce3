/* manual_test.c: the commands of the manual, as they stand there, against a cluster of their own.
 *
 * A page becomes a shell script, one step for each command:
 *
 *   ```sh                                          AT='docs/tutorial/first-cluster.md:12'
 *   gossamer get app/note     # prints hello  -->  { gossamer get app/note     # prints hello
 *   ```                                            } >"$SAID" 2>&1
 *                                                  grep -qF -- 'hello' "$SAID"
 *
 * A line that is indented, or that ends a loop, belongs to the command before it. Blocks of Python
 * are run as a whole. Every step has to succeed. */
#include <ctype.h>
#include <stdbool.h>
#include <sys/stat.h>

#include "test.h"
#include "proc.h"
#include "scripts.h"

#define PEERS 5
#define SECONDS 300
#define LINE_MAX_SIZE 4096
#define PRINTS "# prints "

static const char HEAD[] = "set -e\n"
                           "SAID=$GOSSAMER_RUN.step\n"
                           "exec 3>&1\n" /* a step that fails leaves its own output redirected */
                           "trap 'test $? = 0 || { echo \"$AT failed\"; cat \"$SAID\"; } >&3\n"
                           "      kill $(jobs -p) 2>/dev/null || true' EXIT\n";

/* What `load` stores when no file is named: as much as it asks for, not what this machine has. */
static const char PACKAGES[] = "#!/bin/sh\n"
                               "seq 1200 | sed 's/.*/Package: name&\\nDescription: text &\\n/'\n";

static char home[SCRATCH_SIZE];
static unsigned app_ports[2]; /* replace 8081 and 8082 */

/* --- a page as a script */

/* Returns the test's port for a number on a page, or 0 if the number is not a known port. */
static unsigned test_port(unsigned long number)
{
    if (number == 8081 || number == 8082)
        return app_ports[number - 8081];
    if (number > 17000 && number < 23000 && (number - 1) % 1000 <= PEERS)
        return scripts_port((unsigned)number);
    return 0;
}

/* Copies a line, replacing the default ports and programs with those of this test. */
static void copy_line(FILE *out, const char *line)
{
    static const struct {
        const char *usual, *ours;
    } WORDS[] = {
        {"make up", "cluster-scripts/up 5"},
        {"make down", "cluster-scripts/down"},
        {"make check", "true"}, /* it runs this test */
        {"$PWD/build", "$BUILD"},
        {"build/gossamer", "$BUILD/gossamer"},
    };

    while (*line) {
        size_t i = 0, count = sizeof(WORDS) / sizeof(WORDS[0]);

        while (i < count && strncmp(line, WORDS[i].usual, strlen(WORDS[i].usual)) != 0)
            i++;
        if (i < count) {
            fputs(WORDS[i].ours, out);
            line += strlen(WORDS[i].usual);
        } else if (isdigit((unsigned char)*line)) {
            size_t digits = strspn(line, "0123456789");
            unsigned port = test_port(strtoul(line, NULL, 10));

            if (port)
                fprintf(out, "%u", port);
            else
                fwrite(line, 1, digits, out);
            line += digits;
        } else {
            fputc(*line++, out);
        }
    }
}

struct step {
    FILE *out;
    char prints[LINE_MAX_SIZE]; /* "": nothing is asked of what it says */
    bool is_open;
};

static void step_end(struct step *step)
{
    if (!step->is_open)
        return;
    fputs("} >\"$SAID\" 2>&1\n", step->out);
    if (step->prints[0]) {
        fputs("grep -qF -- '", step->out);
        copy_line(step->out, step->prints);
        fputs("' \"$SAID\"\n", step->out);
    }
    step->is_open = false;
    step->prints[0] = 0;
}

static void step_line(struct step *step, const char *path, unsigned number, const char *line)
{
    bool goes_on = isspace((unsigned char)line[0]) || line[0] == '}' || !strncmp(line, "done", 4);
    const char *prints = strstr(line, PRINTS);

    if (!goes_on || !step->is_open) {
        step_end(step);
        fprintf(step->out, "AT='%s:%u'\n{ ", path, number);
        step->is_open = true;
    }
    copy_line(step->out, line);
    if (prints)
        sscanf(prints + strlen(PRINTS), "%4095[^\n]", step->prints);
}

/* Writes the code blocks of the page at `path` as a script. Returns the number of their lines. */
static unsigned page_script(const char *path, const char *script)
{
    enum { TEXT, SHELL, PYTHON, OTHER } block = TEXT;
    struct step step = {.out = fopen(script, "w")};
    FILE *page = fopen(path, "r");
    char line[LINE_MAX_SIZE];
    unsigned steps = 0;

    assert_non_null(page);
    assert_non_null(step.out);
    fputs(HEAD, step.out);
    for (unsigned number = 1; fgets(line, sizeof(line), page); number++) {
        if (!strncmp(line, "```", 3)) {
            if (block == PYTHON)
                fputs("PAGE\n", step.out);
            step_end(&step);
            block = block != TEXT                  ? TEXT
                    : !strcmp(line, "```sh\n")     ? SHELL
                    : !strcmp(line, "```python\n") ? PYTHON
                                                   : OTHER;
            if (block == PYTHON)
                step_line(&step, path, number, "python3 - <<'PAGE'\n");
        } else if (block == SHELL && line[0] != '\n') {
            step_line(&step, path, number, line);
            steps++;
        } else if (block == PYTHON) {
            copy_line(step.out, line);
            steps++;
        }
    }
    fclose(page);
    assert_int_equal(fclose(step.out), 0);
    return steps;
}

static void follow(const char *path)
{
    static char said[20000];
    char script[SCRATCH_SIZE + 8];
    const char *const arguments[] = {"bash", script, NULL};

    for (size_t i = 0; i < 2; i++) {
        do /* The scripts use the first ports of each thousand above their base. */
            app_ports[i] = proc_port();
        while (app_ports[i] >= scripts_port(17000) &&
               (app_ports[i] - scripts_port(17000)) % 1000 <= PEERS + 1);
    }
    snprintf(script, sizeof(script), "%s/page", home);
    assert_true(page_script(path, script) > 0);
    if (scripts_run(arguments, SECONDS, said, sizeof(said)) != 0)
        fail_msg("%s", said);
}

/* --- tests */

FIXTURE(set_up)
{
    char path[2 * SCRATCH_SIZE + 4096];
    FILE *file;

    scripts_begin(home, PEERS);
    snprintf(path, sizeof(path), "%s/apt-cache", home);
    file = fopen(path, "w");
    assert_non_null(file);
    fputs(PACKAGES, file);
    fclose(file);
    assert_int_equal(chmod(path, 0700), 0);
    snprintf(path, sizeof(path), "%s:%s", home, getenv("PATH"));
    setenv("PATH", path, 1);
    return 0;
}

FIXTURE(tear_down)
{
    scripts_end(home);
    return 0;
}

TEST(test_readme)
{
    follow("README.md");
}

TEST(test_first_cluster)
{
    follow("docs/tutorial/first-cluster.md");
}

TEST(test_redis_application)
{
    follow("docs/tutorial/redis-application.md");
}

TEST(test_service_behind_proxy)
{
    follow("docs/tutorial/service-behind-proxy.md");
}

TEST(test_clients)
{
    follow("docs/reference/clients.md");
}

TEST(test_locks)
{
    follow("docs/reference/locks.md");
}

TEST_FILE(set_up, tear_down);
