/* cli_doctor.c: one line for everything that is wrong, with what to do about it. What the cluster
 * knows comes first; then each peer tells of its machine, and the ways between them are looked at.
 *
 *   exit  0  nothing to do
 *         1  warnings
 *         6  keys or peers are out of reach
 */
#include "cli_doctor.h"

#include <stdarg.h>

#include "cli_cert.h"

#define TEXT_MAX 600

void doctor_find(const struct doctor *doctor, const char *level, const char *next,
                 const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    (void)json_array_append_new(
        doctor->findings, json_pack("{s:s,s:s,s:s}", "level", level, "text", text, "next", next));
}

/* --- the cluster */

static bool doctor_is_away(const json_t *member)
{
    return cli_has_text(member, "state", "dead") || cli_has_text(member, "state", "suspect");
}

static size_t doctor_away(const struct doctor *doctor)
{
    size_t away = 0, at;
    json_t *member;

    json_array_foreach (doctor->members, at, member)
        away += doctor_is_away(member);
    return away;
}

/* Where half of the peers are away, it may be the network that is broken: nobody is given up. */
static bool doctor_may_forget(const struct doctor *doctor)
{
    return 2 * doctor_away(doctor) < json_array_size(doctor->members);
}

static void doctor_members(const struct doctor *doctor)
{
    json_t *member;
    size_t at;

    json_array_foreach (doctor->members, at, member) {
        const char *name = cli_string(member, "name");

        if (name && doctor_is_away(member))
            doctor_find(doctor, "problem",
                        doctor_may_forget(doctor)
                            ? "start the peer or fix its network; if it is gone "
                              "for good, run `gossamer forget PEER`"
                            : "start the peer or fix its network",
                        "%s is %s", name, cli_string(member, "state"));
    }
}

static const char *have(json_int_t keys)
{
    return keys == 1 ? "key has" : "keys have";
}

/* Which keys lack copies; none at all is worse. */
static void doctor_keys(const struct doctor *doctor, const json_t *cluster)
{
    const json_t *keys = json_object_get(cluster, "keys");
    json_int_t fewer = cli_integer(keys, "fewer");
    json_int_t single = cli_integer(keys, "single");
    json_int_t none = cli_integer(keys, "none");
    json_int_t split = cli_integer(cluster, "siblings");
    const char *next =
        doctor_away(doctor) == 0    ? "run `gossamer jobs` to see the transfers in progress"
        : doctor_may_forget(doctor) ? "restart the dead peers, or run `gossamer forget` so that "
                                      "other peers take over their data"
                                    : "restart the dead peers";

    if (none > 0)
        doctor_find(doctor, "problem", "restart the peers that store these keys",
                    "%lld %s no reachable replica", (long long)none, have(none));
    if (single > 0)
        doctor_find(doctor, "problem", next, "%lld %s only one replica", (long long)single,
                    have(single));
    if (fewer > 0)
        doctor_find(doctor, "warning", next, "%lld %s a replica", (long long)fewer,
                    fewer == 1 ? "key lacks" : "keys lack");
    if (split > 0)
        doctor_find(doctor, "warning", "run `gossamer conflicts`, then `gossamer resolve NS/KEY`",
                    "%lld %s conflicting values", (long long)split, have(split));
}

static void doctor_upkeep(const struct doctor *doctor, const json_t *cluster)
{
    json_auto_t *self = cli_get_quietly(doctor->cli, "/v1/self");

    if (cli_integer(cluster, "others_draining") > 0 || cli_has_text(self, "state", "draining"))
        doctor_find(doctor, "warning", "after the maintenance, run `gossamer undrain` there",
                    "a peer is drained");
}

static int doctor_cluster(const struct doctor *doctor)
{
    json_auto_t *cluster = NULL;
    json_t *warning;
    int code = cli_get_cluster(doctor->cli, true, &cluster, NULL);
    size_t at;

    doctor_keys(doctor, cluster);
    doctor_upkeep(doctor, cluster);
    json_array_foreach (json_object_get(cluster, "warnings"), at, warning) {
        const char *kind = cli_string(warning, "code");
        const char *next = cli_string(warning, "next");
        const char *text = cli_string(warning, "text");

        if (kind && strncmp(kind, "members-", 8) == 0)
            continue; /* each was named */
        doctor_find(doctor,
                    kind && (strcmp(kind, "partitions-unavailable") == 0 ||
                             strcmp(kind, "namespace-moving") == 0 ||
                             strcmp(kind, "network-partition") == 0)
                        ? "problem"
                        : "warning",
                    next ? next : "", "%s", text ? text : "");
    }
    return code;
}

static void doctor_certificates(const struct doctor *doctor)
{
    json_auto_t *warnings = cli_cert_warnings(doctor->cli);
    json_t *warning;
    size_t at;

    json_array_foreach (warnings, at, warning)
        (void)json_object_set_new(warning, "level", json_string("warning"));
    (void)json_array_extend(doctor->findings, warnings);
}

/* Returns whether SELECT names this namespace with a number from 1 to 15. */
static bool doctor_is_database(const char *name)
{
    unsigned long number;

    return strncmp(name, "db", 2) == 0 && name[2] != '0' && cli_number(name + 2, 15, &number);
}

static void doctor_databases(const struct doctor *doctor)
{
    json_auto_t *self = cli_ask_peer(doctor->cli, "", "/v1/self");
    json_auto_t *list = cli_ask_peer(doctor->cli, "", "/v1/namespaces");
    json_t *space;
    json_t *first = json_object_get(json_object_get(self, "listeners"), "redis");
    char text[32];
    size_t at;

    json_array_foreach (json_object_get(list, "namespaces"), at, space) {
        const char *name = cli_text(space, "namespace", text);

        if ((json_equal(first, json_object_get(space, "namespace")) || doctor_is_database(name)) &&
            cli_has_text(space, "conflict", "strong") &&
            cli_has_text(space, "placement", "spread") && !cli_is_true(space, "moving"))
            (void)json_array_append_new(
                doctor->suggestions,
                json_sprintf("the Redis database %s is spread over all peers; if it fits on one "
                             "machine, `gossamer namespaces move %s together` makes scripts, "
                             "transactions and pipelines faster (clients wait during the move)",
                             name, name));
    }
}

/* --- every peer */

static void doctor_peers(const struct doctor *doctor)
{
    struct cli_request request = {.method = "GET", .path = "/metrics", .is_quiet = true};
    json_auto_t *seen = NULL;
    json_t *peer;
    unsigned silent;
    const char *name;

    (void)cli_each_peer(doctor->cli, "/v1/members", &seen, &silent);
    if (silent > 0)
        doctor_find(doctor, "warning", CLI_SILENT_HINT,
                    "the machines of %u peers cannot be checked from here", silent);
    json_object_foreach (seen, name, peer) {
        struct cli asked = *doctor->cli;
        cli_reply_auto reply = {0};

        cli_reach_peers(&asked);
        asked.addresses = cli_string(peer, "at");
        if (cli_ask(&asked, &request, &reply) == CLI_DONE && reply.status == 200 &&
            buffer_append(&reply.body, "", 1))
            doctor_machine(doctor, name, (const char *)reply.body.data);
    }
    doctor_pairs(doctor, seen);
}

/* --- telling */

/* Who has left is still shown for a while, and is none of the peers. */
static unsigned doctor_count(const json_t *members)
{
    unsigned count = 0;
    json_t *member;
    size_t at;

    json_array_foreach (members, at, member)
        count += !cli_has_text(member, "state", "left");
    return count;
}

static int doctor_tell(const struct doctor *doctor)
{
    size_t at, count = json_array_size(doctor->findings);
    int code = count > 0 ? CLI_FAILURE : CLI_DONE;
    json_t *finding;

    json_array_foreach (doctor->findings, at, finding) {
        const char *level = cli_string(finding, "level");
        char room[CLI_SAY_MAX];
        const char *next = cli_say(cli_string(finding, "next"), room);

        if (strcmp(level, "problem") == 0)
            code = CLI_UNAVAILABLE;
        if (doctor->cli->is_json)
            continue;
        cli_paint(stdout, strcmp(level, "problem") == 0 ? "red" : "yellow", level);
        fputs(": ", stdout);
        cli_plain(stdout, slice_text(cli_string(finding, "text")), false);
        fputs(next[0] ? "; " : "", stdout);
        cli_plain_line(stdout, "", slice_text(next));
    }
    if (doctor->cli->is_json)
        (void)cli_put_json(json_pack("{s:O, s:O}", "findings", doctor->findings, "suggestions",
                                     doctor->suggestions));
    else if (count == 0)
        printf("%u peers checked, no problems found\n", doctor_count(doctor->members));
    for (at = 0; !doctor->cli->is_json && at < json_array_size(doctor->suggestions); at++)
        fprintf(stderr, "note: %s\n", json_string_value(json_array_get(doctor->suggestions, at)));
    return code;
}

int cli_doctor(struct cli *cli)
{
    struct doctor doctor = {.cli = cli, .findings = json_array(), .suggestions = json_array()};
    json_auto_t *json = NULL;
    int code = cli_get_json(cli, "/v1/members", &json, NULL);

    doctor.members = json_object_get(json, "members");
    if (code == CLI_DONE) {
        doctor_members(&doctor);
        code = doctor_cluster(&doctor);
    }
    if (code == CLI_DONE) {
        doctor_certificates(&doctor);
        doctor_databases(&doctor);
        doctor_peers(&doctor);
        doctor_network(&doctor);
        code = doctor_tell(&doctor);
    }
    json_decref(doctor.findings);
    json_decref(doctor.suggestions);
    return code;
}
