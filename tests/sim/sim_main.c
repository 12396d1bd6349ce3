/* sim_main.c: the command line of the simulator.
 *
 *   simtest --seeds 1-300            the swarm; prints `N passed, N failed`
 *   simtest --seed 17 [--verbose]    one seed, its trace hash, and what happened
 *   simtest --canary                 a check that always fails: the runner must say so
 *   simtest --seeds A-B --reached    how often each trace point and feature was reached
 */
#include <sodium.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>

#include "sim.h"

struct main_args {
    uint64_t first, last;
    const char *profile, *without;
    bool is_verbose, is_canary, is_twice, is_reached;
    uint64_t reached[TRACE_COUNT]; /* how often each trace point was passed, all seeds together */
    uint64_t exercised[FEATURE_COUNT];
};

static bool main_parse(int argc, char **argv, struct main_args *args)
{
    *args = (struct main_args){.first = 1, .last = 20};
    for (int i = 1; i < argc; i++) {
        char *end = NULL;

        if (!strcmp(argv[i], "--verbose"))
            args->is_verbose = true;
        else if (!strcmp(argv[i], "--canary"))
            args->is_canary = true;
        else if (!strcmp(argv[i], "--twice"))
            args->is_twice = true;
        else if (!strcmp(argv[i], "--reached"))
            args->is_reached = true;
        else if (i + 1 < argc && !strcmp(argv[i], "--profile"))
            args->profile = argv[++i];
        else if (i + 1 < argc && !strcmp(argv[i], "--without"))
            args->without = argv[++i];
        else if (i + 1 < argc && !strncmp(argv[i], "--seed", 6)) {
            args->first = args->last = strtoull(argv[++i], &end, 10);
            if (*end == '-')
                args->last = strtoull(end + 1, &end, 10);
            if (*end)
                return false;
        } else {
            return false;
        }
    }
    return true;
}

static void main_report(const struct sim *sim, uint64_t seed, const struct main_args *args)
{
    const struct sim_plan *plan = &sim->plan;

    if (sim->failure[0])
        printf("FAIL seed %llu profile %s at %.3f s: %s\n"
               "     reproduce: simtest --seed %llu%s%s --verbose\n",
               (unsigned long long)seed, plan->profile, (double)sim->now / 1e6, sim->failure,
               (unsigned long long)seed, args->profile ? " --profile " : "",
               args->profile ? args->profile : "");
    if (args->first == args->last)
        printf("seed %llu profile %s peers %u replicas %u steps %llu trace %016llx acked %llu "
               "reads %llu "
               "unknown %llu refused %llu crashes %llu\n",
               (unsigned long long)seed, plan->profile, plan->peers, plan->replicas,
               (unsigned long long)sim->steps, (unsigned long long)sim->trace_hash,
               (unsigned long long)sim->acked, (unsigned long long)sim->reads,
               (unsigned long long)sim->unknown, (unsigned long long)sim->refused,
               (unsigned long long)sim->crashes);
    if (args->first == args->last && plan->gc_ms)
        printf("     deletes %llu rows dropped %llu\n", (unsigned long long)sim->deleted,
               (unsigned long long)sim->collected);
}

static void main_reached(const struct main_args *args)
{
    static const char *const features[FEATURE_COUNT] = {
        [FEATURE_TOGETHER] = "together",         [FEATURE_LARGE_BODIES] = "large-bodies",
        [FEATURE_APPLICATIONS] = "applications", [FEATURE_LIFECYCLE] = "lifecycle",
        [FEATURE_OBJECT_LOCK] = "object-lock",   [FEATURE_CERTIFICATES] = "certificates",
        [FEATURE_AUDIT_LOG] = "audit-log"};

    for (unsigned i = 0; args->is_reached && i < FEATURE_COUNT; i++)
        printf("exercised %s %llu\n", features[i], (unsigned long long)args->exercised[i]);
    for (unsigned i = 0; args->is_reached && i < TRACE_COUNT; i++)
        printf("reached %s %llu\n", trace_name((enum trace_code)i),
               (unsigned long long)args->reached[i]);
}

int main(int argc, char **argv)
{
    struct sim *sim = calloc(1, sizeof(*sim));
    struct main_args args;
    unsigned passed = 0, failed = 0;
    uint64_t total_us = 0, suspended_us = 0;

    if (!sim || sodium_init() < 0 || !main_parse(argc, argv, &args)) {
        fprintf(stderr, "usage: simtest [--seeds A-B | --seed S] [--profile P] [--verbose] "
                        "[--without ID] [--canary] [--twice] [--reached]\n");
        free(sim);
        return 2;
    }
    /* Rooms reserve more than they touch: a thousand peers fit only if that stays with the kernel,
     * which costs three times the time. The sanitizers' allocator has no such settings. */
    if (args.profile && strcmp(args.profile, "scale") == 0)
        (void)(mallopt(M_MMAP_THRESHOLD, 64 << 10) && mallopt(M_MMAP_MAX, INT32_MAX));
    for (uint64_t seed = args.first; seed <= args.last; seed++) {
        uint64_t trace;
        bool is_good;

        sim->is_verbose = args.is_verbose;
        sim->without = args.without;
        is_good = sim_swarm_seed(sim, seed, args.profile, args.is_canary);
        trace = sim->trace_hash;
        total_us += sim->now;
        suspended_us += sim->suspended_us;
        main_report(sim, seed, &args);
        for (unsigned i = 0; i < TRACE_COUNT; i++)
            args.reached[i] += sim->reached[i];
        for (unsigned i = 0; i < FEATURE_COUNT; i++)
            args.exercised[i] += sim->exercised[i];
        sim_close(sim);
        if (is_good && args.is_twice) {
            is_good = sim_swarm_seed(sim, seed, args.profile, false) && sim->trace_hash == trace;
            if (!is_good)
                printf("FAIL seed %llu: two runs differ\n", (unsigned long long)seed);
            sim_close(sim);
        }
        passed += is_good;
        failed += !is_good;
        fflush(stdout);
    }
    main_reached(&args);
    if (suspended_us > 0)
        printf("%.1f days of cluster time, of which %.3f hours were not suspended\n",
               (double)total_us / 86400e6, (double)(total_us - suspended_us) / 3600e6);
    printf("%u passed, %u failed\n", passed, failed);
    free(sim);
    return failed ? 1 : 0;
}
