/* cli_service_outage.c: warns when a command leaves a service without instances. */
#include "cli_service_outage.h"

#include <strings.h>

#include "cli_room.h"

/* Returns whether an instance with a tag gets requests. A NULL tag stands for any instance. */
static bool outage_is_served(const json_t *service, const char *tag)
{
    const json_t *instance, *other;
    size_t at, i;

    json_array_foreach (json_object_get(service, "instances"), at, instance) {
        if (cli_is_true(instance, "draining") || cli_has_text(instance, "health", "critical") ||
            cli_has_text(instance, "weight", "0"))
            continue;
        if (!tag)
            return true;
        json_array_foreach (json_object_get(instance, "tags"), i, other) {
            if (json_is_string(other) && strcasecmp(json_string_value(other), tag) == 0)
                return true;
        }
    }
    return false;
}

void cli_service_warn_outage(const struct cli *cli, const char *path, bool only_if_routed)
{
    const size_t start = strlen("/v1/services/");
    char service_path[CLI_URL_MAX];
    json_auto_t *service = NULL, *routes = cli_ask_peer(cli, "", "/v1/routes");
    json_t *route;
    bool is_routed = false, is_served;
    const char *name;
    size_t at;

    (void)snprintf(service_path, sizeof service_path, "%.*s",
                   (int)(start + strcspn(path + start, "/")), path);
    service = cli_ask_peer(cli, "", service_path);
    name = cli_string(service, "name");
    is_served = outage_is_served(service, NULL);
    json_array_foreach (json_object_get(routes, "routes"), at, route) {
        const char *tag = cli_string(route, "writes");

        if (!name || strcasecmp(CLI_TEXT(route, "service"), name) != 0)
            continue;
        is_routed = true;
        if (is_served && !outage_is_served(service, tag))
            fprintf(stderr,
                    "warning: no healthy instance of %s with the tag %s is left, so writes to the "
                    "route %s fail\n",
                    name, tag, CLI_TEXT(route, "id"));
    }
    if (name && !is_served && (is_routed || !only_if_routed))
        fprintf(stderr, "warning: no healthy instance of %s is left to receive requests%s\n", name,
                is_routed ? ", so its routes are down" : "");
}
