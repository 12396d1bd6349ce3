#include "host_config.h"

#include <errno.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ensure.h"
#include "os/host_file.h"
#include "os/host_memory.h"
#include "seal.h"

/* The default of storage.memory leaves most memory to the page cache and to other programs. */
#define MEMORY_PART 8u
#define MEMORY_DEFAULT_MIN (UINT64_C(192) << 20)

static const struct host_setting host_settings[SETTING_COUNT] = {
#define SETTING(NAME, key, kind, initial, low, high, flags, choices, help)                         \
    {key, KIND_##kind, initial, low, high, flags, choices, help},
#include "config.def"
#undef SETTING
};

const struct host_setting *host_setting(enum host_setting_id id)
{
    return &host_settings[id];
}

int host_setting_find(const char *key)
{
    for (int i = 0; i < SETTING_COUNT; i++)
        if (strcmp(host_settings[i].key, key) == 0)
            return i;
    return -1;
}

/* Returns what follows `prefix` and a dot in `key`, NULL if it does not begin so. */
static const char *host_setting_below(const char *key, const char *prefix)
{
    size_t size = strlen(prefix);

    if (size == 0)
        return key;
    return strncmp(key, prefix, size) == 0 && key[size] == '.' ? key + size + 1 : NULL;
}

bool host_setting_is_group(const char *prefix)
{
    for (int i = 0; i < SETTING_COUNT; i++)
        if (prefix[0] != 0 && host_setting_below(host_settings[i].key, prefix))
            return true;
    return false;
}

/* A walk over the names one step below a group. */
struct host_setting_walk {
    const char *group;
    int at;
    char names[SETTING_COUNT][64]; /* every one is kept: the best is returned by address */
};

static const char *host_setting_next(void *context)
{
    struct host_setting_walk *walk = context;

    while (walk->at < SETTING_COUNT) {
        char *name = walk->names[walk->at];
        const char *rest = host_setting_below(host_settings[walk->at++].key, walk->group);

        if (!rest)
            continue;
        snprintf(name, sizeof walk->names[0], "%.*s", (int)strcspn(rest, "."), rest);
        return name;
    }
    return NULL;
}

bool host_setting_suggest(const char *group, const char *word, char suggestion[64])
{
    struct host_setting_walk walk = {.group = group};
    const char *name = host_suggest(word, host_setting_next, &walk);

    snprintf(suggestion, 64, "%s", !name ? "" : name);
    return name != NULL;
}

const char *host_setting_elsewhere(const char *name)
{
    for (int i = 0; i < SETTING_COUNT; i++) {
        const char *dot = strrchr(host_settings[i].key, '.');

        if (dot && strcmp(dot + 1, name) == 0)
            return host_settings[i].key;
    }
    return NULL;
}

/* --- values */

struct host_config *host_config_new(void)
{
    struct host_config *config = calloc(1, sizeof *config);
    struct host_place nowhere = {.source = "the built-in defaults"};

    if (!config || !host_problems_init(&config->problems)) {
        free(config);
        return NULL;
    }
    for (int i = 0; i < SETTING_COUNT; i++)
        if (host_settings[i].initial[0] != 0)
            host_config_add(config, i, host_settings[i].initial, &nowhere);
    ensure(config->problems.errors == 0);
    return config;
}

void host_config_delete(struct host_config *config)
{
    if (!config)
        return;
    for (int i = 0; i < SETTING_COUNT; i++)
        host_config_clear(config, i, NULL);
    for (unsigned i = 0; i < config->source_count; i++)
        free(config->sources[i]);
    host_problems_close(&config->problems);
    free(config);
}

const char *host_config_source(struct host_config *config, const char *name)
{
    for (unsigned i = 0; i < config->source_count; i++)
        if (strcmp(config->sources[i], name) == 0)
            return config->sources[i];
    if (config->source_count == HOST_SOURCES_MAX)
        return "another source";
    config->sources[config->source_count] = strdup(name);
    ensure(config->sources[config->source_count] != NULL);
    return config->sources[config->source_count++];
}

void host_config_clear(struct host_config *config, int id, const char *from)
{
    struct host_value *value = &config->values[id];

    for (unsigned i = 0; i < value->count; i++)
        free(value->items[i]);
    *value = (struct host_value){.from = from};
}

/* Bytes of the tags as other peers are told them. */
static size_t host_tags_size(const struct host_value *value)
{
    size_t size = 0;

    for (unsigned i = 0; i < value->count; i++)
        size += 1 + strlen(value->items[i]);
    return size;
}

/* Commands read kB, MB, GB and TB as powers of 1,000, and settings as powers of 1,024. */
static void host_warn_decimal_unit(struct host_config *config, const struct host_setting *setting,
                                   const char *text, const struct host_place *place)
{
    const char *unit = text + strspn(text, "0123456789 ");

    if ((setting->kind == KIND_SIZE || setting->kind == KIND_RATE) && unit[0] &&
        (unit[1] == 'B' || unit[1] == 'b'))
        host_problem(&config->problems, HOST_WARNING, place,
                     "%s: %.2s means %ciB here, a power of 1,024; write that unit instead",
                     setting->key, unit, toupper((unsigned char)unit[0]));
}

void host_config_add(struct host_config *config, int id, const char *text,
                     const struct host_place *place)
{
    const struct host_setting *setting = &host_settings[id];
    struct host_value *value = &config->values[id];
    char why[HOST_WHY_SIZE] = "", word[HOST_WORD_SIZE];

    if (!host_value_parse(setting, text, &value->number, why)) {
        host_problem(&config->problems, HOST_ERROR, place, "%s: %s", setting->key, why);
        return;
    }
    if (value->count == (host_value_is_list(setting->kind) ? HOST_ITEMS_MAX : 1u)) {
        host_problem(&config->problems, HOST_ERROR, place, "%s: too many values", setting->key);
        return;
    }
    if (setting->kind == KIND_TAGS && host_tags_size(value) + strlen(text) + 1 > TAGS_SIZE_MAX) {
        host_problem(&config->problems, HOST_ERROR, place, "%s: more than %d bytes in total",
                     setting->key, TAGS_SIZE_MAX);
        return;
    }
    host_warn_decimal_unit(config, setting, text, place);
    host_value_text(setting, text, value->number, word);
    value->items[value->count] = strdup(word[0] != 0 ? word : text);
    ensure(value->items[value->count] != NULL);
    value->count++;
}

const char *host_config_text(const struct host_config *config, enum host_setting_id id)
{
    return config->values[id].count == 0 ? "" : config->values[id].items[0];
}

uint64_t host_config_number(const struct host_config *config, enum host_setting_id id)
{
    return config->values[id].number;
}

bool host_config_is_set(const struct host_config *config, enum host_setting_id id)
{
    return config->values[id].from != NULL;
}

uint64_t host_config_memory(const struct host_config *config, unsigned peers)
{
    uint64_t memory = host_config_number(config, SETTING_STORAGE_MEMORY);

    if (memory > 0)
        return memory / peers;
    memory = host_memory_limit("") / MEMORY_PART / peers;
    return memory > MEMORY_DEFAULT_MIN ? memory : MEMORY_DEFAULT_MIN;
}

/* After an I/O error the directory may hold our data, so no other one must be chosen. */
static bool config_may_write(const char *path)
{
    enum status status = access(path, W_OK) == 0 ? STATUS_OK : host_file_status(errno);

    return status != STATUS_MISSING && status != STATUS_PERMISSION;
}

void host_config_directory(const struct host_config *config, char *path)
{
    const char *set = host_config_text(config, SETTING_STORAGE_DIR);
    const char *data = getenv("XDG_DATA_HOME"), *home = getenv("HOME");

    if (set[0] != 0)
        snprintf(path, HOST_PATH_SIZE, "%s", set);
    else if (geteuid() == 0 || !home || config_may_write("/var/lib/gossamer"))
        snprintf(path, HOST_PATH_SIZE, "/var/lib/gossamer");
    else if (data && data[0] == '/')
        snprintf(path, HOST_PATH_SIZE, "%s/gossamer", data);
    else
        snprintf(path, HOST_PATH_SIZE, "%s/.local/share/gossamer", home);
}

/* --- printing */

/* Prints the groups of a key that its predecessor is not in, and returns the depth. */
static unsigned host_print_groups(FILE *out, const char *before, const char *key)
{
    unsigned depth = 0;
    const char *at = key, *dot;

    while ((dot = strchr(at, '.'))) {
        size_t size = (size_t)(dot - key) + 1;

        if (strncmp(before, key, size) != 0)
            fprintf(out, "%s%*s%.*s:\n", depth == 0 ? "\n" : "", (int)depth * 2, "",
                    (int)(dot - at), at);
        depth++;
        at = dot + 1;
    }
    return depth;
}

/* So that it is read back as what it is: "null" and "~" would be nothing, and "-" begins a list. */
static void host_print_scalar(FILE *out, const char *text)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/+=-";

    if (text[0] != 0 && text[0] != '-' && text[0] != '=' && strcmp(text, "null") != 0 &&
        strspn(text, plain) == strlen(text)) {
        fputs(text, out);
        return;
    }
    fputc('"', out);
    for (; *text != 0; text++) {
        if (*text == '"' || *text == '\\')
            fputc('\\', out);
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            fprintf(out, "\\x%02x", (unsigned)(unsigned char)*text);
        else
            fputc(*text, out);
    }
    fputc('"', out);
}

static void host_print_value(FILE *out, const struct host_setting *setting,
                             const struct host_value *value)
{
    if (!host_value_is_list(setting->kind)) {
        if (value->count != 0)
            host_print_scalar(out, value->items[0]);
        return;
    }
    fputc('[', out);
    for (unsigned i = 0; i < value->count; i++) {
        fputs(i == 0 ? "" : ", ", out);
        host_print_scalar(out, value->items[i]);
    }
    fputc(']', out);
}

/* Prints the description of a setting as a comment, wrapped at 100 columns. */
static void host_print_help(FILE *out, const struct host_setting *setting, int indent)
{
    bool has_choices = setting->kind == KIND_CHOICE;
    char help[512];

    snprintf(help, sizeof help, "%s%s%s%s%s", setting->help, has_choices ? " (" : "",
             has_choices ? setting->choices : "", has_choices ? ")" : "",
             setting->flags & SETTING_BORN ? "; applies only when the cluster is created" : "");
    for (const char *rest = help; *rest; rest += strspn(rest, " ")) {
        const char *space =
            strlen(rest) > (size_t)(98 - indent) ? memrchr(rest, ' ', (size_t)(99 - indent)) : NULL;
        int size = (int)(space ? (size_t)(space - rest) : strlen(rest));

        fprintf(out, "%*s# %.*s\n", indent, "", size, rest);
        rest += size;
    }
}

void host_config_example(FILE *out)
{
    struct host_config *config = host_config_new();
    const char *before = "";

    ensure(config != NULL);
    fputs("# Every setting of gossamerd, with its default value. No setting is required.\n"
          "# Durations and sizes need a unit, such as 250ms, 2s, 5m, 1h, 7d, 64KiB or 1MiB.\n",
          out);
    for (int i = 0; i < SETTING_COUNT; i++) {
        const struct host_setting *setting = &host_settings[i];
        int indent = (int)host_print_groups(out, before, setting->key) * 2;
        const char *dot = strrchr(setting->key, '.');

        fputs(!dot ? "\n" : "", out);
        host_print_help(out, setting, indent);
        fprintf(out, "%*s%s%s: ", indent, "", !dot ? "" : "# ", !dot ? setting->key : dot + 1);
        host_print_value(out, setting, &config->values[i]);
        fputc('\n', out);
        before = setting->key;
    }
    host_config_delete(config);
}

void host_config_dump(const struct host_config *config, FILE *out)
{
    const char *before = "";

    for (int i = 0; i < SETTING_COUNT; i++) {
        const struct host_setting *setting = &host_settings[i];
        const struct host_value *value = &config->values[i];
        const char *dot = strrchr(setting->key, '.');

        if (value->count == 0 && !value->from)
            continue;
        fprintf(out, "%*s%s: ", (int)host_print_groups(out, before, setting->key) * 2, "",
                !dot ? setting->key : dot + 1);
        host_print_value(out, setting, value);
        fprintf(out, "%s%s\n", !value->from ? "" : "  # ", !value->from ? "" : value->from);
        before = setting->key;
    }
}

void host_config_show(const struct host_config *config, struct edge_setting settings[SETTING_COUNT])
{
    static const char *const secret[] = {"(an invite)"};

    for (int i = 0; i < SETTING_COUNT; i++) {
        const struct host_setting *setting = &host_settings[i];
        const struct host_value *value = &config->values[i];
        bool is_secret = value->count > 0 && seal_invite_is(slice_text(value->items[0]));

        settings[i] = (struct edge_setting){
            .key = setting->key,
            .items = is_secret ? secret : (const char *const *)value->items,
            .count = is_secret ? 1 : value->count,
            .is_list = host_value_is_list(setting->kind),
            .is_plain = setting->kind == KIND_BOOL || setting->kind == KIND_COUNT ||
                        setting->kind == KIND_POWER,
            .from = value->from,
            .is_fixed = (setting->flags & (SETTING_RESTART | SETTING_BORN)) != 0};
    }
}
