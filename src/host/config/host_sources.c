#include "host_sources.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bounds.h"
#include "hash.h"
#include "host_yaml.h"
#include "os/host_file.h"

#define FILE_DEFAULT "/etc/gossamer/gossamer.yaml"
#define VARIABLE_PREFIX "GOSSAMER_"

/* --- environment */

/* GOSSAMER_MESH__LISTEN is mesh.listen. */
static void host_variable_key(const char *name, char *key, size_t room)
{
    size_t used = 0;

    for (; *name != 0 && used + 1 < room; name++) {
        bool is_dot = name[0] == '_' && name[1] == '_';

        key[used++] = is_dot ? '.' : (char)tolower((unsigned char)*name);
        name += is_dot;
    }
    key[used] = 0;
}

/* GOSSAMER_MESH_LISTEN is as well: the setting that has the same letters, or -1. */
static int host_variable_resembles(const char *name)
{
    for (int i = 0; i < SETTING_COUNT; i++) {
        const char *key = host_setting((enum host_setting_id)i)->key, *at = name;

        do {
            key += strspn(key, "._");
            at += strspn(at, "_");
        } while (*key != 0 && *key++ == tolower((unsigned char)*at++));
        if (*key == 0 && *at == 0)
            return i;
    }
    return -1;
}

/* Variables of the command line tool and of scripts name no group and are not ours. Those that a
 * container platform makes for a service may: only what resembles a setting is worth a line. */
static void host_variable_unknown(struct host_config *config, const char *name, char *key)
{
    struct host_place place = {.source = name};
    char *dot = strrchr(key, '.'), near[64];
    bool is_proper = dot != NULL;

    if (!dot)
        dot = strchr(key, '_');
    if (!dot)
        return;
    *dot = 0;
    if (host_setting_is_group(key) && host_setting_suggest(key, dot + 1, near))
        host_problem(&config->problems, HOST_WARNING, &place,
                     "there is no setting \"%s.%s\" (did you mean \"%s.%s\"?)", key, dot + 1, key,
                     near);
    else if (is_proper)
        host_problem(&config->problems, HOST_WARNING, &place, "there is no setting \"%s.%s\"", key,
                     dot + 1);
}

/* The proper names come last, so that they decide where somebody sets both. */
static void host_variable_apply(struct host_config *config, const char *variable, bool is_proper)
{
    const char *equals = strchr(variable, '=');
    char key[64], name[80];
    int id, near;

    if (!equals)
        return;
    snprintf(name, sizeof name, "%.*s", (int)(equals - variable), variable);
    host_variable_key(name + strlen(VARIABLE_PREFIX), key, sizeof key);
    id = host_setting_find(key);
    near = id < 0 ? host_variable_resembles(name + strlen(VARIABLE_PREFIX)) : -1;
    if (is_proper != (near < 0))
        return;
    if (id >= 0 || near >= 0)
        host_config_set(config, id >= 0 ? id : near, equals + 1, name);
    else
        host_variable_unknown(config, name, key);
}

void host_environment_apply(struct host_config *config, char **environment)
{
    for (unsigned is_proper = 0; is_proper < 2; is_proper++)
        for (char **at = environment; *at; at++)
            if (strncmp(*at, VARIABLE_PREFIX, strlen(VARIABLE_PREFIX)) == 0)
                host_variable_apply(config, *at, is_proper != 0);
}

/* --- files */

/* What somebody may take for a file of settings. */
static int host_is_yaml(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');

    return entry->d_name[0] != '.' && dot &&
           (strcasecmp(dot, ".yaml") == 0 || strcasecmp(dot, ".yml") == 0);
}

/* Reads one file of conf.d. */
static void host_file_apply(struct host_config *config, const char *directory, const char *name)
{
    char path[HOST_PATH_SIZE];
    struct host_place place = {.source = path};

    snprintf(path, sizeof path, "%s/%s", directory, name);
    if (strcmp(strrchr(name, '.'), ".yaml") == 0)
        host_yaml_file(config, path);
    else
        host_problem(&config->problems, HOST_WARNING, &place,
                     "ignored, because its name does not end in .yaml");
}

/* Reports a path of settings that cannot be read. A missing one is normal, and so is one of another
 * user. After an I/O error, the defaults could make the peer start with another data directory. */
static void host_files_hidden(struct host_config *config, const char *path)
{
    struct host_place place = {.source = path};

    if (errno != ENOENT && errno != ENOTDIR)
        host_problem(&config->problems, errno == EACCES ? HOST_WARNING : HOST_ERROR, &place,
                     "cannot read its settings: %s", strerror(errno));
}

/* Reads the configuration file and then conf.d beside it, in name order. `path`
 * NULL: /etc/gossamer/gossamer.yaml, if it is there. */
static void host_files_apply(struct host_config *config, const char *path)
{
    const char *main_path = !path ? FILE_DEFAULT : path;
    const char *slash = strrchr(main_path, '/');
    struct dirent **entries = NULL;
    char directory[HOST_PATH_SIZE / 2];
    int count;

    if (path || access(main_path, F_OK) == 0)
        host_yaml_file(config, main_path);
    else
        host_files_hidden(config, main_path);
    snprintf(directory, sizeof directory, "%.*sconf.d", !slash ? 0 : (int)(slash - main_path) + 1,
             main_path);
    count = scandir(directory, &entries, host_is_yaml, alphasort);
    if (count < 0)
        host_files_hidden(config, directory);
    for (int i = 0; i < count; i++) {
        host_file_apply(config, directory, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
}

/* What two settings say together. */
static void host_config_agree(struct host_config *config)
{
    const char *from = config->values[SETTING_SERVICES_SCALE_HIGH].from;
    const struct host_place place = {
        .source = from ? from : config->values[SETTING_SERVICES_SCALE_LOW].from};

    if (config->problems.errors == 0 && host_config_number(config, SETTING_SERVICES_SCALE_LOW) >=
                                            host_config_number(config, SETTING_SERVICES_SCALE_HIGH))
        host_problem(&config->problems, HOST_ERROR, &place,
                     "services.scale_low (%s) must be below services.scale_high (%s)",
                     host_config_text(config, SETTING_SERVICES_SCALE_LOW),
                     host_config_text(config, SETTING_SERVICES_SCALE_HIGH));
}

static void host_warn_tags(struct host_config *config)
{
    const struct host_value *tags = &config->values[SETTING_NODE_TAGS];
    const size_t most = TAGS_SIZE_MAX - sizeof "etcd=https://[]:65535" - 39; /* IPv6 in full */
    size_t size = 0;

    for (unsigned i = 0; i < tags->count; i++)
        size += 1 + strlen(tags->items[i]);
    if (config->values[SETTING_ETCD_LISTEN].count > 0 && size > most)
        host_problem(&config->problems, HOST_WARNING, &(struct host_place){.source = tags->from},
                     "node.tags: more than %zu bytes may leave no space to announce etcd.listen, "
                     "so this peer may be missing from etcd's member list",
                     most);
}

static void host_warn_public_dns(struct host_config *config)
{
    const struct host_value *listen = &config->values[SETTING_DNS_LISTEN];
    struct host_endpoint endpoint;
    char why[HOST_WHY_SIZE];

    for (unsigned i = 0; i < listen->count; i++)
        if (host_endpoint_parse(listen->items[i], &endpoint, why) && !endpoint.path[0] &&
            !address_is_loopback_or_private(&endpoint.address))
            host_problem(&config->problems, HOST_WARNING,
                         &(struct host_place){.source = listen->from},
                         "dns.listen: if the Internet can reach %s, anyone can look up the "
                         "services and use this peer to amplify traffic; use a private address",
                         listen->items[i]);
}

void host_config_read(struct host_config *config, const struct host_args *args, char **environment)
{
    config->file = host_config_source(config, args->config ? args->config : FILE_DEFAULT);
    host_files_apply(config, args->config);
    host_environment_apply(config, environment);
    host_args_apply(args, config);
    host_config_agree(config);
    host_warn_tags(config);
    host_warn_public_dns(config);
}

bool host_config_gather(struct host_config *config, const struct host_args *args,
                        char **environment)
{
    host_config_read(config, args, environment);
    fputs(host_problems_text(&config->problems), stderr);
    return config->problems.errors == 0;
}

bool host_config_reread(struct host_config *fresh, const struct host_config *old)
{
    struct host_args *args = calloc(1, sizeof *args);
    bool is_valid = args && host_args_read(args, old->argc, old->argv, stderr) &&
                    host_config_gather(fresh, args, old->environment);

    free(args);
    return is_valid;
}
