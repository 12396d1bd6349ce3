/* cli_status.c: `gossamer status` summarizes the state of the cluster. */

#include <time.h>

#include "cli_cert.h"

#define KEY_COUNT_WAIT_NS 100000000 /* for the other peers to report their key counts */

/* How many cells there are, and who lives in them. */
static void status_cells(const json_t *json)
{
    const json_t *cells = json_object_get(json, "cells");
    json_int_t alive = 0, silent = 0;
    json_t *cell;
    size_t at;

    if (json_array_size(cells) == 0)
        return;
    json_array_foreach (cells, at, cell) {
        alive += cli_integer(cell, "alive");
        silent += !cli_is_true(cell, "answered");
    }
    cli_print("cells       %zu with %lld peers alive, %lld did not respond; except for keys, the "
              "lines below "
              "describe this cell, %s\n",
              json_array_size(cells), (long long)alive, (long long)silent,
              cli_string(json_array_get(cells, 0), "bits"));
}

/* Locks that are held, and what ended without being given back. */
static void status_leases(const json_t *json)
{
    const json_t *leases = json_object_get(json, "leases");
    json_int_t ended = cli_integer(leases, "ended");

    if (ended == 0 && cli_integer(leases, "tables") == 0)
        return;
    printf("leases      in %s tables and locks", CLI_TEXT(leases, "tables"));
    if (ended > 0)
        printf("; %s expired without being renewed, most recently %s s ago",
               CLI_TEXT(leases, "ended"), CLI_TEXT(leases, "ended_s"));
    putchar('\n');
}

/* One sentence: all is well, something is missing, or keys are out of reach. */
static void status_health(const json_t *json)
{
    char room[32];
    const char *health = cli_text(json, "health", room);

    cli_paint(stdout,
              strncmp(health, "healthy", 7) == 0                ? "green"
              : strncmp(health, "every key is served", 19) == 0 ? "yellow"
                                                                : "red",
              health);
    fputs("\n\n", stdout);
}

/* Keys by their number of live copies. The counts are never exact, because each peer reports its
 * own at a different time. */
static void status_keys(const json_t *json)
{
    const json_t *keys = json_object_get(json, "keys");
    const char *all = "all copies", *fewer = "fewer";
    json_t *warning;
    size_t at;

    json_array_foreach (json_object_get(json, "warnings"), at, warning) {
        if (cli_has_text(warning, "code", "too-few-peers"))
            all = "a copy on each peer that stores data";
        if (cli_has_text(warning, "code", "disk-full"))
            fewer = "fewer or a copy on a full disk";
    }
    if (cli_integer(keys, "total") > 0)
        cli_print("keys        about %s with %s, %s with %s, %s with one, %s with none\n"
                  "            (elements, chunks and idempotency records count as keys)\n",
                  CLI_TEXT(keys, "full"), all, CLI_TEXT(keys, "fewer"), fewer,
                  CLI_TEXT(keys, "single"), CLI_TEXT(keys, "none"));
}

/* A percentage that is 0 or 100 only if it is exactly so. */
static long long status_percent(const json_t *outage, long long part)
{
    long long all = cli_integer(outage, "partitions");
    long long percent = all > 0 ? (200 * part + all) / (2 * all) : 0;

    return part > 0 && percent == 0 ? 1 : part < all && percent == 100 ? 99 : percent;
}

/* The namespaces in which requests fail. Keys are spread evenly over the partitions. */
static void status_outages(const json_t *json)
{
    json_t *outage;
    char text[32];
    size_t at;

    json_array_foreach (json_object_get(json, "outages"), at, outage) {
        const char *name = cli_text(outage, "namespace", text);
        long long reads = cli_integer(outage, "unreadable");
        long long writes = cli_integer(outage, "unwritable");
        long long unrepairable = cli_integer(outage, "unrepairable");

        cli_print(
            "failing     %s: %s%lld %% of the keys cannot be read, %lld %% cannot be written\n",
            strcmp(name, "_default") == 0 ? "namespaces without settings" : name,
            unrepairable > 0 ? "up to " : "", status_percent(outage, reads + unrepairable),
            status_percent(outage, writes));
    }
}

static void status_numbers(const json_t *json)
{
    const json_t *members = json_object_get(json, "members");
    const json_t *partitions = json_object_get(json, "partitions");
    const json_t *tombstones = json_object_get(json, "tombstones");
    const json_t *hints = json_object_get(json, "hints");
    const json_t *scrub = json_object_get(json, "scrub");

    status_health(json);
    status_cells(json);
    status_outages(json);
    status_keys(json);
    cli_print("members     %s alive, %s suspect, %s dead, %s left\n", CLI_TEXT(members, "alive"),
              CLI_TEXT(members, "suspect"), CLI_TEXT(members, "dead"), CLI_TEXT(members, "left"));
    cli_print("partitions  %s, %s moving, %s under-replicated, %s unavailable\n",
              CLI_TEXT(partitions, "total"), CLI_TEXT(partitions, "moving"),
              CLI_TEXT(partitions, "under_replicated"), CLI_TEXT(partitions, "unavailable"));
    if (cli_integer(tombstones, "count") > 0)
        cli_print("tombstones  %s awaiting garbage collection%s%s\n", CLI_TEXT(tombstones, "count"),
                  json_is_string(json_object_get(tombstones, "waiting_for")) ? ", waiting for "
                                                                             : "",
                  json_is_string(json_object_get(tombstones, "waiting_for"))
                      ? CLI_TEXT(tombstones, "waiting_for")
                      : "");
    cli_print(
        "replicas    %s; %s partitions differed when last compared, all compared within %s s\n",
        CLI_TEXT(json, "replicas"), CLI_TEXT(partitions, "differing"),
        CLI_TEXT(partitions, "compared_s"));
    cli_print("divergence  %s partitions, %s keys with conflicting values\n",
              CLI_TEXT(partitions, "diverged"), CLI_TEXT(json, "siblings"));
    if (cli_integer(hints, "pending") > 0)
        cli_print("hints       %s writes await delivery to replicas, most of them to %s; the "
                  "oldest is %s s old\n",
                  CLI_TEXT(hints, "pending"), CLI_TEXT(hints, "waiting_for"),
                  CLI_TEXT(hints, "lag_s"));
    status_leases(json);
    if (scrub)
        cli_print("scrub       every row verified within %s s, %s damaged, %s repaired, %s "
                  "awaiting repair\n",
                  CLI_TEXT(scrub, "age_s"), CLI_TEXT(scrub, "corrupt"), CLI_TEXT(scrub, "repaired"),
                  CLI_TEXT(scrub, "quarantined"));
}

static void status_backup(const json_t *backup)
{
    long long age_s = cli_integer(backup, "age_s");
    const char *plan = cli_is_true(backup, "daily") ? "" : "; daily backups are off";

    if (cli_string(backup, "verified"))
        cli_print("backup      the last verified one is %lld h %lld min old%s\n", age_s / 3600,
                  age_s / 60 % 60, plan);
    else if (backup)
        cli_print("backup      none has been verified%s\n", plan);
}

/* Who is dead or given up: that peer's share is missing until somebody takes it over. */
static void status_away(const json_t *json)
{
    const json_t *forgetting = json_object_get(json, "forgetting");
    json_t *name;
    size_t at;

    if (json_array_size(json_object_get(json, "away")) == 0)
        return;
    printf("down        ");
    json_array_foreach (json_object_get(json, "away"), at, name)
        printf("%s%s", at ? ", " : "", json_string_value(name));
    if (json_is_object(forgetting))
        printf("; forgetting %s is waiting for %s", CLI_TEXT(forgetting, "peer"),
               CLI_TEXT(forgetting, "waits_for"));
    putchar('\n'); /* what to do stands with the warnings: giving up is the last of it */
}

static void status_warnings(const json_t *warnings)
{
    size_t at;
    json_t *warning;

    json_array_foreach (warnings, at, warning) {
        char room[2][32], next[CLI_SAY_MAX];

        putchar('\n');
        cli_paint(stdout, "yellow", "warning:");
        putchar(' ');
        cli_plain(stdout, slice_text(cli_text(warning, "text", room[0])), false);
        if (json_object_get(warning, "code"))
            printf(" [%s]", CLI_TEXT(warning, "code"));
        printf("\n   next: %s\n", cli_say(cli_text(warning, "next", room[1]), next));
    }
}

/* Lists the configured seeds if some do not respond and the token may read the configuration. */
static void status_seeds(const struct cli *cli, const json_t *json)
{
    json_auto_t *config = NULL;
    json_t *seeds, *seed;
    size_t at;

    if (cli_integer(json, "seeds_silent") == 0)
        return;
    config = cli_ask_peer(cli, "", "/v1/config");
    seeds = json_object_get(json_object_get(config, "settings"), "mesh.seeds");
    printf("seeds       %s not responding", CLI_TEXT(json, "seeds_silent"));
    json_array_foreach (json_object_get(seeds, "value"), at, seed) {
        if (json_is_string(seed))
            printf("%s%s", at ? ", " : "; mesh.seeds is ", json_string_value(seed));
    }
    putchar('\n');
}

/* A peer replies with the key counts that it fetched for the previous request, however long ago
 * that was. So the first request only refreshes them. */
int cli_get_cluster(const struct cli *cli, bool is_thorough, json_t **json, struct cli_reply *reply)
{
    json_auto_t *first = NULL;
    int code = cli_get_json(cli, "/v1/cluster", &first, NULL);

    *json = NULL;
    if (code != CLI_DONE)
        return code;
    if (cli_integer(first, "size") > 1)
        nanosleep(&(struct timespec){.tv_nsec = KEY_COUNT_WAIT_NS}, NULL);
    return cli_get_json(cli, is_thorough ? "/v1/cluster?check=true" : "/v1/cluster", json, reply);
}

/* Whether some keys cannot be served, or the peer has no cluster to serve any from. */
static bool status_is_unavailable(const json_t *json)
{
    char text[32];

    return cli_integer(json_object_get(json, "partitions"), "unavailable") > 0 ||
           slice_has_prefix(slice_text(cli_text(json, "health", text)),
                            slice_text("the peer has not "));
}

/* Keys that are out of reach are a failure, however the answer is shown. */
int cli_status(struct cli *cli)
{
    cli_reply_auto reply = {0};
    json_auto_t *json = NULL;
    int code = cli_get_cluster(cli, true, &json, &reply);
    bool is_short = status_is_unavailable(json);

    if (code == CLI_DONE && cli->is_json) {
        code = cli_put_body(&reply);
    } else if (code == CLI_DONE) {
        json_auto_t *certificates = cli_cert_warnings(cli);

        status_numbers(json);
        status_backup(json_object_get(json, "backup"));
        status_away(json);
        status_seeds(cli, json);
        cli_jobs_summary(cli);
        status_warnings(json_object_get(json, "warnings"));
        status_warnings(certificates);
        putchar('\n');
        code = cli_members(cli);
    }
    return code == CLI_DONE && is_short ? CLI_UNAVAILABLE : code;
}
