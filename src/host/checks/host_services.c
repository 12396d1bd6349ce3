/* host_services.c: services that are registered by files. Each instance remembers the name of its
 * file, so that it goes with the file, also while the peer was not running. A file with a mistake
 * changes nothing of what it registered before. */
#include "host_services.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <libfyaml.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "bytes.h"
#include "catalog.h"
#include "core/host_flow.h"
#include "core/host_room.h"
#include "ensure.h"
#include "hash.h"
#include "host_services_json.h"
#include "os/host_file.h"
#include "os/host_file_decode.h"

#define FILE_SIZE_MAX (1u << 20)
#define READY_S .05               /* between two looks whether the peer takes them */
#define FILE_META "gossamer-file" /* as edge_services_read notes it */

/* An instance that a file names, or with an empty id a file that is not understood. */
struct told {
    char *file;               /* owned */
    struct blob *id, *record; /* owned */
};

struct host_services {
    struct host *host;
    ev_timer timer; /* until the peer takes registrations */
    struct told *told;
    uint32_t count, capacity;
    uint32_t turn; /* how often the files were read */
    bool is_trial; /* nothing is registered */
    bool is_wrong; /* some file has a mistake */
    const char *file;
    /* the first one of the last reading, and which files have others */
    char problem[EDGE_WHY_SIZE];
    bool has_others;
};

/* --- what files say */

static void services_forget(struct host_services *services, uint32_t from)
{
    while (services->count > from) {
        struct told *told = &services->told[--services->count];

        free(told->file);
        blob_drop(&told->id);
        blob_drop(&told->record);
    }
}

static void services_add(void *context, struct slice id, struct slice record)
{
    struct host_services *services = context;
    struct told *told;

    if (services->count == services->capacity) {
        services->capacity = services->capacity != 0 ? 2 * services->capacity : 16;
        services->told = realloc(services->told, services->capacity * sizeof *services->told);
        ensure(services->told);
    }
    told = &services->told[services->count++];
    *told = (struct told){strdup(services->file), blob_copy(id), blob_copy(record)};
    ensure(told->file);
}

/* Names one more file behind the problem of the first. */
static void services_also(struct host_services *services, const char *file)
{
    size_t size = strlen(services->problem), room = sizeof services->problem - size;
    const char *before = services->has_others ? ", " : "; see the log for errors in ";

    if (strlen(before) + strlen(file) + sizeof " ..." <= room)
        (void)snprintf(services->problem + size, room, "%s%s", before, file);
    else if (room >= sizeof " ..." && services->problem[size - 1] != '.')
        (void)snprintf(services->problem + size, room, " ...");
    services->has_others = true;
}

/* Something people have to look at in a file, whose name goes before the text. The log says it, and
 * the answer to a reload of the first of them. LEVEL_WARN: it is no mistake. */
__attribute__((format(printf, 4, 5))) static void services_complain(struct host_services *services,
                                                                    enum trace_level level,
                                                                    const char *file,
                                                                    const char *format, ...)
{
    char text[EDGE_WHY_SIZE];
    int size = snprintf(text, sizeof text, "%.255s", file);
    va_list values;

    va_start(values, format);
    (void)vsnprintf(text + size, sizeof text - (size_t)size, format, values);
    va_end(values);
    host_log(&services->host->log, level, "services.dir: %s", text);
    services->is_wrong |= level == LEVEL_ERROR;
    if (services->problem[0])
        services_also(services, file);
    else
        memcpy(services->problem, text, sizeof text);
}

/* One document of a file, as JSON. False: `why`. */
static bool services_document(struct host_services *services, const char *json,
                              char why[EDGE_WHY_SIZE])
{
    if (strncmp(json, "null", 4) == 0)
        return true; /* nothing, or comments */
    if (strstr(json, HOST_FILE_LOST)) {
        snprintf(why, EDGE_WHY_SIZE, "the file is not valid UTF-8: save it as UTF-8");
        return false;
    }
    return edge_services_read(slice_text(json), services->file, services_add, services, why);
}

/* Replaces `why` if the text has a common mistake that the YAML parser explains poorly. */
static void services_explain(const char *text, char why[EDGE_WHY_SIZE])
{
    for (int line = 1; *text; line++) {
        size_t size = strcspn(text, "\n");
        const char *mistake =
            *text == '\t' ? "begins with a tab: indent it with spaces"
            : strncmp(text + strspn(text, " "), "//", 2) == 0 ? "begins with //: use # for comments"
            : memmem(text, size, ":\xc2\xa0", 3) || memmem(text, size, "\xc2\xa0:", 3)
                ? "has a no-break space next to a colon: remove it"
                : NULL;

        if (mistake) {
            snprintf(why, EDGE_WHY_SIZE, "line %d %s", line, mistake);
            return;
        }
        text += size + (text[size] != 0);
    }
}

/* Says what is wrong with a name, if that is what people mistake most. */
static void services_name(struct fy_node *service, char why[EDGE_WHY_SIZE])
{
    struct fy_node_pair *pair =
        fy_node_is_mapping(service)
            ? fy_node_mapping_lookup_pair_by_simple_key(service, "name", FY_NT)
            : NULL;
    struct fy_node *name = pair ? fy_node_pair_value(pair) : NULL;
    const char *text = name ? fy_node_get_scalar0(name) : NULL;

    if (text && strpbrk(text, " \t"))
        snprintf(why, EDGE_WHY_SIZE, "the name \"%.128s\" has a space, which is not allowed", text);
    else if (text && strncmp(text, "\xe2\x80", 2) == 0)
        snprintf(why, EDGE_WHY_SIZE, "the name %.128s has curly quotes: write it without quotes",
                 text);
    else if (pair &&
             (!text || !text[0] ||
              (fy_node_get_style(name) == FYNS_PLAIN && strcmp(text, "null") == 0)) &&
             (!name || fy_node_is_scalar(name)))
        snprintf(why, EDGE_WHY_SIZE, "the name is empty: write it as in \"name: web\"");
}

/* Same, of all services of a document. */
static void services_names(struct fy_node *root, char why[EDGE_WHY_SIZE])
{
    struct fy_node *list =
        fy_node_is_mapping(root) ? fy_node_mapping_lookup_by_string(root, "services", FY_NT) : root;
    struct fy_node *service;
    void *at = NULL;

    if (!list)
        services_name(root, why);
    while (fy_node_is_sequence(list) && (service = fy_node_sequence_iterate(list, &at)))
        services_name(service, why);
}

/* Each document of a YAML text, which JSON is as well. False: `why`. */
static bool services_text(struct host_services *services, const char *text, struct fy_diag *diag,
                          char why[EDGE_WHY_SIZE])
{
    const struct fy_parse_cfg parse = {
        .flags = FYPCF_QUIET | FYPCF_DEFAULT_VERSION_1_2 | FYPCF_RESOLVE_DOCUMENT, .diag = diag};
    struct fy_parser *parser = fy_parser_create(&parse);
    struct fy_document *document;
    struct fy_diag_error *error;
    bool is_good = true;
    void *at = NULL;

    ensure(parser && fy_parser_set_string(parser, text, FY_NT) == 0);
    while (is_good && (document = fy_parse_load_document(parser))) {
        char *json = host_services_json(fy_document_root(document));

        is_good = json && services_document(services, json, why);
        free(json);
        if (!is_good)
            services_names(fy_document_root(document), why);
        fy_parse_document_destroy(parser, document);
    }
    error = is_good ? fy_diag_errors_iterate(diag, &at) : NULL;
    if (error)
        snprintf(why, EDGE_WHY_SIZE, "line %d, column %d: %s", error->line, error->column,
                 error->msg);
    is_good = is_good && !error && !fy_parser_get_stream_error(parser);
    if (error || (!is_good && text[strspn(text, " \r\n")] == '/'))
        services_explain(text, why);
    fy_parser_destroy(parser);
    return is_good;
}

static bool services_take(struct host_services *services, struct slice bytes,
                          char why[EDGE_WHY_SIZE])
{
    char *text = host_file_decode(bytes);
    struct fy_diag_cfg config;
    struct fy_diag *diag;
    bool is_good;

    snprintf(why, EDGE_WHY_SIZE, "not a text file");
    if (!text)
        return false;
    if (bytes.size == 0) { /* more likely half written than meant so */
        snprintf(why, EDGE_WHY_SIZE, "the file is empty: delete it to deregister its services");
        free(text);
        return false;
    }
    fy_diag_cfg_default(&config);
    config.fp = NULL;
    diag = fy_diag_create(&config);
    ensure(diag);
    fy_diag_set_collect_errors(diag, true);
    is_good = services_text(services, text, diag, why);
    fy_diag_destroy(diag);
    free(text);
    return is_good;
}

/* Reads a plain file: a pipe would keep the peer waiting. NULL: `why`. The caller frees it. */
static uint8_t *services_load(const char *path, size_t *size, char why[EDGE_WHY_SIZE])
{
    struct stat about;
    uint8_t *bytes;
    enum status status;

    snprintf(why, EDGE_WHY_SIZE, "not a regular file");
    if (stat(path, &about) == 0 && !S_ISREG(about.st_mode))
        return NULL;
    bytes = malloc(FILE_SIZE_MAX);
    ensure(bytes);
    status = host_file_read(path, bytes, FILE_SIZE_MAX, size);
    snprintf(why, EDGE_WHY_SIZE, "%s", status_text(status));
    if (status == STATUS_OK)
        return bytes;
    free(bytes);
    return NULL;
}

static void services_file(struct host_services *services, const char *directory, const char *name)
{
    char path[HOST_PATH_SIZE], why[EDGE_WHY_SIZE] = "the path is too long";
    uint32_t before = services->count;
    uint8_t *bytes = NULL;
    size_t size = 0;

    services->file = name;
    if (host_file_path(path, directory, name))
        bytes = services_load(path, &size, why);
    if (!bytes || !services_take(services, slice_of(bytes, size), why)) {
        services_complain(services, LEVEL_ERROR, name, ": %s%s", why,
                          services->is_trial ? "" : "; its existing registrations are unchanged");
        services_forget(services, before);
        services_add(services, SLICE_NONE, SLICE_NONE);
    }
    free(bytes);
}

/* What editors and package managers leave beside a file is none of ours. */
static int services_is_shown(const struct dirent *entry)
{
    static const char *const left[] = {"*~",     "*.bak",  "*.orig",     "*.rej",
                                       "*.swp",  "*.tmp",  "*.dpkg-old", "*.dpkg-new",
                                       "*.save", "README", "*.README"};
    bool is_shown = entry->d_name[0] != '.';

    for (size_t i = 0; i < sizeof left / sizeof left[0]; i++)
        is_shown &= fnmatch(left[i], entry->d_name, 0) != 0;
    return is_shown;
}

static bool services_is_named(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot && (strcasecmp(dot, ".yaml") == 0 || strcasecmp(dot, ".yml") == 0 ||
                   strcasecmp(dot, ".json") == 0);
}

static struct slice services_file_of(const struct catalog_instance *instance)
{
    struct reader in = reader_over(instance->service.meta);

    while (reader_left(&in) > 0) {
        struct slice name = read_slice(&in, read_u8(&in));
        struct slice value = read_slice(&in, read_u16(&in));

        if (slice_equal(name, slice_text(FILE_META)))
            return value;
    }
    return SLICE_NONE;
}

/* Whether a file has registered something here before. */
static bool services_is_known(const struct host_services *services)
{
    const struct catalog *catalog = services->is_trial ? NULL : node_catalog(services->host->node);
    uint64_t self = id_prefix(&services->host->directory.identity.id);

    catalog_each (instance, catalog)
        if (instance->home == self && !(instance->flags & SERVICE_GONE) &&
            services_file_of(instance).size > 0)
            return true;
    return false;
}

/* False: nobody knows what is in there. */
static bool services_directory(struct host_services *services)
{
    const struct host_config *config = services->host->config;
    const char *file = config->file ? config->file : "", *slash = strrchr(file, '/');
    bool is_set = host_config_is_set(config, SETTING_SERVICES_DIR);
    char directory[HOST_PATH_SIZE];
    struct dirent **entries = NULL;
    int count;

    if (host_config_text(config, SETTING_SERVICES_HOME)[0] != 0)
        return true;
    if (is_set)
        snprintf(directory, sizeof directory, "%s", host_config_text(config, SETTING_SERVICES_DIR));
    else
        snprintf(directory, sizeof directory, "%.*sservices.d",
                 !slash ? 0 : (int)(slash - file) + 1, file);
    count = scandir(directory, &entries, services_is_shown, alphasort);
    if (count < 0 && (is_set || errno != ENOENT || services_is_known(services))) {
        services_complain(services, LEVEL_ERROR, directory, ": %s%s", strerror(errno),
                          services->is_trial ? "" : "; its existing registrations are unchanged");
        return false;
    }
    for (int i = 0; i < count; i++) {
        if (services_is_named(entries[i]->d_name))
            services_file(services, directory, entries[i]->d_name);
        else
            services_complain(services, LEVEL_WARN, entries[i]->d_name,
                              " was ignored: its name does not end in .yaml or .json");
        free(entries[i]);
    }
    free(entries);
    return true;
}

/* --- what the peer has */

/* One registration or removal in flight. All those of one reading run concurrently. */
struct services_change {
    struct flow flow;
    uint32_t turn, index; /* in `told` of that reading; UINT32_MAX for a removal */
};

static void services_done(struct flow *flow, const struct result *result)
{
    struct services_change *change = (struct services_change *)flow;
    struct host_services *services = flow->context;

    if (result && result->status != STATUS_OK && change->turn == services->turn)
        host_log(&services->host->log, LEVEL_ERROR, "services.dir: %s: %s (reload to retry)",
                 change->index < services->count ? services->told[change->index].file
                                                 : "an instance whose file was removed",
                 status_text(result->status));
    free(change);
}

static void services_ask(struct host_services *services, enum service_step step, struct slice id,
                         uint32_t index)
{
    struct services_change *change = malloc(sizeof *change);
    struct op op = {.kind = OP_SERVICE};

    ensure(change);
    op.service.step = step;
    op.service.id = id;
    if (step == SERVICE_PUT)
        op.service.record = blob_slice(services->told[index].record);
    else
        op.service.peer = slice_of(services->host->log.peer.text, services->host->log.peer.size);
    *change = (struct services_change){{.op = op, .context = services}, services->turn, index};
    host_flow_run(services->host, &change->flow, services_done);
}

/* Whether the file of an instance still names it, or is not understood. */
static bool services_has(const struct host_services *services,
                         const struct catalog_instance *instance)
{
    struct slice file = services_file_of(instance);

    for (uint32_t i = 0; i < services->count; i++) {
        struct slice id = blob_slice(services->told[i].id);

        if (slice_equal(id, instance->id) ||
            (id.size == 0 && slice_equal(slice_text(services->told[i].file), file)))
            return true;
    }
    return file.size == 0;
}

/* Tells whether this is the file that an id belongs to: that of the instance which has it, or else
 * the first. */
static bool services_is_owner(struct host_services *services, uint32_t index, struct slice file)
{
    const struct told *told = &services->told[index], *owner = NULL;
    struct slice id = blob_slice(told->id);

    for (uint32_t i = 0; i < services->count && id.size > 0; i++) {
        const struct told *other = &services->told[i];

        if (slice_equal(blob_slice(other->id), id) &&
            (!owner || (slice_equal(slice_text(other->file), file) &&
                        !slice_equal(slice_text(owner->file), file))))
            owner = other;
    }
    if (!owner || owner == told)
        return true;
    services_complain(services, LEVEL_ERROR, told->file,
                      " has the id %.*s %s%s: choose a different id", (int)id.size, id.data,
                      strcmp(owner->file, told->file) == 0 ? "twice" : "that is also in ",
                      strcmp(owner->file, told->file) == 0 ? "" : owner->file);
    return false;
}

static void services_put(struct host_services *services, uint32_t index)
{
    const struct told *told = &services->told[index];
    uint64_t self = id_prefix(&services->host->directory.identity.id);
    const struct catalog_instance *known =
        catalog_find(node_catalog(services->host->node), self, blob_slice(told->id));

    if (!services_is_owner(services, index, known ? services_file_of(known) : SLICE_NONE))
        return;
    if (!known || known->flags & SERVICE_GONE ||
        !slice_equal(known->record, blob_slice(told->record)))
        services_ask(services, SERVICE_PUT, blob_slice(told->id), index);
}

void host_services_read(struct host_services *services)
{
    const struct catalog *catalog;
    uint64_t self;

    if (!services || !node_is_ready(services->host->node))
        return; /* the timer does it */
    catalog = node_catalog(services->host->node);
    self = id_prefix(&services->host->directory.identity.id);
    services->turn++;
    services_forget(services, 0);
    services->problem[0] = 0;
    services->has_others = false;
    if (!services_directory(services))
        return;
    for (uint32_t i = 0; i < services->count; i++)
        if (blob_slice(services->told[i].id).size > 0)
            services_put(services, i);
    for (uint32_t i = catalog_count(catalog); i-- > 0;) { /* those that go are behind */
        const struct catalog_instance *instance = catalog_at(catalog, i);

        if (instance->home == self && !services_has(services, instance))
            services_ask(services, SERVICE_REMOVE, instance->id, UINT32_MAX);
    }
}

bool host_services_check(struct host *host)
{
    struct host_services trial = {.host = host, .is_trial = true};

    (void)services_directory(&trial);
    for (uint32_t i = 0; i < trial.count; i++)
        (void)services_is_owner(&trial, i, SLICE_NONE);
    services_forget(&trial, 0);
    free(trial.told);
    return !trial.is_wrong;
}

const char *host_services_problem(const struct host_services *services)
{
    return services ? services->problem : "";
}

void host_services_trace(struct host *host, uint64_t name)
{
    const struct catalog *catalog = node_catalog(host->node);
    const struct catalog_instance *instance = catalog_named(catalog, name);
    struct service_check check;
    struct slice output = SLICE_NONE;
    struct reader checks;
    enum health health;
    char text[SERVICE_OUTPUT_MAX + 1];

    if (!instance)
        return;
    health = catalog_health(catalog, instance);
    checks = reader_over(instance->service.checks);
    while (output.size == 0 && service_check_next(&checks, &check))
        if (catalog_check_health(catalog, instance, &check, &output) != health)
            output = SLICE_NONE;
    for (size_t i = 0; i < output.size && i < SERVICE_OUTPUT_MAX; i++) /* one line of the log */
        text[i] = output.data[i] < ' ' || output.data[i] == 0x7f ? ' ' : (char)output.data[i];
    text[output.size < SERVICE_OUTPUT_MAX ? output.size : SERVICE_OUTPUT_MAX] = 0;
    host_log(&host->log, health == HEALTH_PASSING ? LEVEL_INFO : LEVEL_WARN,
             "instance %.*s of the service %.*s is %s%s%s", (int)instance->id.size,
             instance->id.data, (int)instance->service.name.size, instance->service.name.data,
             health_text(health), output.size > 0 ? ": " : "", text);
}

/* --- life */

static void services_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_services *services = watcher->data;

    (void)events;
    if (!node_is_ready(services->host->node))
        return;
    ev_timer_stop(loop, watcher);
    host_services_read(services);
}

struct host_services *host_services_open(struct host *host)
{
    struct host_services *services = calloc(1, sizeof *services);

    if (!services)
        return NULL;
    services->host = host;
    ev_timer_init(&services->timer, services_on_timer, READY_S, READY_S);
    services->timer.data = services;
    ev_timer_start(host->loop, &services->timer);
    return services;
}

void host_services_close(struct host_services *services)
{
    if (!services)
        return;
    ev_timer_stop(services->host->loop, &services->timer);
    services_forget(services, 0);
    free(services->told);
    free(services);
}
