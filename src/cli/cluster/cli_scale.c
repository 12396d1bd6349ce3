/* cli_scale.c: has a program start or stop instances of a service as their load asks for. It is
 * told how many there shall be, in words of the autoscaler of Kubernetes:
 *
 *      wanted = instances * load / target, rounded up
 *
 * Up at once, down only to the most that was wanted lately, and not at all when the load is within
 * a tenth of its target: else it would start and stop for ever. Instances that crash under their
 * load are fewer to count and no fewer that are wanted. Who is told a number that is there already
 * does nothing, so the program is run again as long as the instances are not. */
#include <errno.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>

#include "cli_room.h"

#define TARGET 70u        /* per cent, unless --target says more */
#define INTERVAL_MS 15000 /* between two looks, unless --interval does */

extern char **environ;

static unsigned scale_bound(const struct cli_scale *scale, unsigned long count)
{
    count = count < scale->min ? scale->min : count;
    return (unsigned)(count > scale->max ? scale->max : count);
}

unsigned cli_scale_wanted(struct cli_scale *scale, unsigned instances, long load)
{
    unsigned long target = scale->target, wanted = instances;
    unsigned long busy = (unsigned long)(load < 0 ? 0 : load);
    bool is_enough = load >= 0 && busy * 10 <= target * 11;

    if (load >= 0 && (!is_enough || busy * 10 < target * 9))
        wanted = (instances * busy + target - 1) / target;
    if (scale->looks == 0) { /* what was wanted before is not known: as many as there are */
        scale->last = scale_bound(scale, scale->last > instances ? scale->last : instances);
        for (unsigned i = 0; i < CLI_SCALE_LOOKS; i++)
            scale->lately[i] = scale->last;
    }
    if (!is_enough && wanted < scale->last)
        wanted = scale->last;
    scale->lately[scale->looks++ % CLI_SCALE_LOOKS] = scale_bound(scale, wanted);
    scale->last = 0;
    for (unsigned i = 0; i < CLI_SCALE_LOOKS; i++)
        scale->last = scale->lately[i] > scale->last ? scale->lately[i] : scale->last;
    return scale->last;
}

/* How many there are, with those that crashed: who said a load in the last minute was there. */
static unsigned scale_there(const json_t *instances)
{
    const json_t *instance;
    unsigned there = 0;
    size_t at;

    json_array_foreach (instances, at, instance) {
        const char *health = cli_string(instance, "health");

        there += !cli_is_true(instance, "draining") &&
                 (json_is_integer(json_object_get(instance, "load")) ||
                  (health && strcmp(health, "critical") != 0));
    }
    return there;
}

/* Runs the program with the number behind its arguments, and waits for it. */
static int scale_run(const struct cli *cli, unsigned wanted)
{
    char *words[CLI_ARGUMENTS_MAX + 2] = {NULL}, number[16];
    unsigned count = 0;
    int status = 0, error;
    pid_t pid;

    for (unsigned i = 3; i < cli->argument_count; i++)
        words[count++] = (char *)(uintptr_t)cli->arguments[i];
    (void)snprintf(number, sizeof(number), "%u", wanted);
    words[count] = number;
    error = posix_spawnp(&pid, words[0], NULL, NULL, words, environ);
    if (error)
        return cli_fail(CLI_USAGE, NULL, "cannot run %s: %s", words[0], strerror(error));
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    if (status != 0)
        fprintf(stderr, "%s failed; it will be retried after the next load check\n", words[0]);
    return CLI_DONE;
}

/* One look. What a peer does not tell changes nothing. */
static int scale_look(struct cli *cli, const char *path, struct cli_scale *scale)
{
    json_auto_t *json = NULL;
    json_t *load;
    unsigned instances, wanted;
    int code = cli_get_json(cli, path, &json, NULL);

    if (code != CLI_DONE)
        return code == CLI_UNREACHABLE || code == CLI_UNAVAILABLE ? CLI_DONE : code;
    load = json_object_get(json, "load");
    instances = (unsigned)cli_integer(json, "healthy");
    if (scale->looks == 0)
        scale->last = scale_there(json_object_get(json, "instances"));
    wanted = cli_scale_wanted(scale, instances,
                              json_is_integer(load) ? (long)json_integer_value(load) : -1);
    if (wanted != instances) {
        printf("%s: %u instances at %lld %% load, %u needed\n", cli->arguments[0], instances,
               (long long)json_integer_value(load), wanted);
        (void)fflush(stdout);
        code = scale_run(cli, wanted);
    }
    return code;
}

int cli_service_scale(struct cli *cli)
{
    const char *target = cli->options[OPTION_TARGET], *interval = cli->options[OPTION_INTERVAL];
    struct cli_scale scale = {.target = TARGET};
    long ms = INTERVAL_MS;
    char path[CLI_URL_MAX];
    int code = cli_service_path(cli->arguments[0], path);

    if (!cli_number(cli->arguments[1], 4096, &scale.min) ||
        !cli_number(cli->arguments[2], 4096, &scale.max) || scale.min > scale.max ||
        (target && (!cli_number(target, 1000, &scale.target) || scale.target == 0)) ||
        (interval && (!cli_duration_ms(interval, &ms) || ms == 0)))
        return cli_fail(CLI_USAGE, cli->command->example,
                        "expected MIN <= MAX <= 4096 instances, a --target from 1 to 1000, and an "
                        "--interval such as 15s");
    while (code == CLI_DONE) {
        code = scale_look(cli, path, &scale);
        if (code == CLI_DONE)
            cli_sleep_ms(ms);
    }
    return code;
}

int cli_service_load(struct cli *cli)
{
    unsigned long load;
    char what[32];

    if (!cli_number(cli->arguments[1], 1000, &load))
        return cli_fail(CLI_USAGE, cli->command->example, "\"%s\" is not a number from 0 to 1000",
                        cli->arguments[1]);
    (void)snprintf(what, sizeof(what), "/load?load=%lu", load);
    return cli_service_change(cli, "PUT", what, "reported");
}
