/* certs_mirror.c: this peer's copy of the records. It passes each change on to the TLS server and
 * to a local file, and knows which names need an order. */
#include <stdarg.h>
#include <stdlib.h>

#include "catalog.h"
#include "certs_impl.h"
#include "hash.h"

#define EXPIRING_MS (UINT64_C(21) * 86400000) /* or a quarter of the lifetime, if that is less */

void certs_log(const struct certs *certs, bool is_warning, const char *format, ...)
{
    char text[CERT_ERROR_MAX + CERT_NAME_MAX + 100];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    certs->config.log(certs->config.context, is_warning, text);
}

struct certs *certs_new(const struct certs_config *config)
{
    struct certs *certs = calloc(1, sizeof *certs);
    uint8_t seed[HASH_SEED_SIZE];

    if (!certs)
        return NULL;
    certs->config = *config;
    certs->acme.base.certs = certs;
    config->crypto.random(seed, sizeof seed);
    map_init(&certs->entries, CERTS_MAX + 2, seed);
    list_init(&certs->stale);
    return certs;
}

static void mirror_free(struct certs *certs, struct cert_entry *entry)
{
    (void)map_remove(&certs->entries, slice_text(entry->key));
    list_remove(&entry->in_stale);
    json_decref(entry->record);
    free(entry);
}

void certs_delete(struct certs *certs)
{
    void *entry;

    if (!certs)
        return;
    acme_close(&certs->acme);
    while (map_next(&certs->entries, NULL, NULL, &entry))
        mirror_free(certs, entry);
    map_close(&certs->entries);
    sodium_memzero(certs->data_key, sizeof certs->data_key);
    free(certs);
}

void certs_set_wall(struct certs *certs, uint64_t wall_ms)
{
    if (wall_ms + CERT_SKEW_MS < certs->wall_ms)
        certs->acme.paused_until = 0;
    certs->wall_ms = wall_ms;
}

bool certs_is_ready(const struct certs *certs)
{
    return !certs || certs->is_filled || !certs->config.is_needed ||
           !certs->config.is_needed(certs->config.context);
}

/* A pass lists all records, so its cost per second stays bounded. */
uint32_t certs_interval_ms(const struct certs *certs)
{
    return 1000 + certs->entries.count;
}

struct cert_entry *certs_entry(struct certs *certs, const char *key, bool adds)
{
    struct cert_entry *entry = map_get(&certs->entries, slice_text(key));

    if (entry || !adds || !(entry = calloc(1, sizeof *entry + strlen(key) + 1)))
        return entry;
    memcpy(entry->key, key, strlen(key));
    list_init(&entry->in_stale);
    entry->wanted_ms = certs->wall_ms;
    if (map_put(&certs->entries, slice_text(key), entry) == STATUS_OK)
        return entry;
    free(entry);
    return NULL;
}

const char *certs_name(const struct cert_entry *entry)
{
    return strncmp(entry->key, KEY_NAME, strlen(KEY_NAME)) == 0 ? entry->key + strlen(KEY_NAME)
                                                                : NULL;
}

/* --- serving */

static uint64_t mirror_hash(const char *text)
{
    return text[0] ? hash_xxh64(0, text, strlen(text)) | 1 : 0;
}

bool certs_is_served(const struct cert_entry *entry)
{
    return entry->served == mirror_hash(cert_text(entry->record, "chain"));
}

/* A name may be too long for a file name. */
static void mirror_save(const struct certs *certs, struct cert_entry *entry)
{
    json_auto_t *file =
        json_pack("{s:s, s:O?}", "name", certs_name(entry), "record", entry->record);
    char *text = entry->served ? json_dumps(file, JSON_COMPACT) : NULL, name[80];

    (void)snprintf(name, sizeof name, "%.40s-%016llx.json", certs_name(entry),
                   (unsigned long long)mirror_hash(entry->key));
    entry->is_unsaved =
        !certs->config.save(certs->config.context, name, text ? slice_text(text) : SLICE_NONE);
    free(text);
}

static void mirror_serve(struct certs *certs, struct cert_entry *entry)
{
    const char *chain = cert_text(entry->record, "chain");
    struct buffer key = {0};

    if (mirror_hash(chain) != entry->served &&
        (!chain[0] || certs_open(certs, cert_text(entry->record, "key"), &key))) {
        certs->config.serve(certs->config.context, certs_name(entry), slice_text(chain),
                            buffer_slice(&key));
        entry->served = mirror_hash(chain);
        if (!entry->served)
            certs_log(certs, false, "the certificate of %s has been removed", certs_name(entry));
        if (entry->etag != 0 || !entry->record)
            mirror_save(certs, entry);
    }
    certs_wipe(&key);
}

static void mirror_challenge(struct certs *certs, struct cert_entry *entry)
{
    const char *text = cert_text(json_object_get(entry->record, "order"), "digest");
    buffer_auto digest = {0};

    if (mirror_hash(text) == entry->challenged)
        return;
    entry->challenged = mirror_hash(text);
    certs->config.challenge(
        certs->config.context, certs_name(entry),
        certs_unbase64(text, &digest) && digest.size == CERT_DIGEST_SIZE ? digest.data : NULL);
}

void certs_serve_all(struct certs *certs)
{
    void *entry;

    for (const struct map_entry *at = NULL; (at = map_next(&certs->entries, at, NULL, &entry));)
        if (certs_name(entry))
            mirror_serve(certs, entry);
}

void certs_save_again(struct certs *certs)
{
    void *entry;

    if (certs->is_key_unsaved)
        certs_save_key(certs);
    for (const struct map_entry *at = NULL; (at = map_next(&certs->entries, at, NULL, &entry));)
        if (((struct cert_entry *)entry)->is_unsaved)
            mirror_save(certs, entry);
}

/* Two flows may read the same key, and the older value may arrive last. */
void certs_apply(struct certs *certs, const char *key, json_t *record, const struct result *result)
{
    const struct result_value *read = record && result->kind == OP_GET ? result->values : NULL;
    uint64_t revision = read ? read->revision : record ? result->revision : 0;
    struct cert_entry *entry = certs_entry(certs, key, record != NULL);

    if (entry)
        list_remove(&entry->in_stale);
    if (!entry || (record && revision < entry->revision)) {
        json_decref(record);
        return;
    }
    json_decref(entry->record);
    entry->record = record;
    entry->revision = revision;
    entry->etag = read ? read->etag : record ? result->etag : 0;
    entry->seen = ++certs->serial;
    if (certs_name(entry)) {
        mirror_serve(certs, entry);
        mirror_challenge(certs, entry);
    } else if (strcmp(key, KEY_ACCOUNT) == 0) {
        certs->config.account(certs->config.context, slice_text(cert_text(record, "thumbprint")));
    } else if (strcmp(key, KEY_DATA) == 0 && record) {
        (void)certs_unwrap_key(certs, record);
    }
}

bool certs_load(struct certs *certs, struct slice bytes)
{
    json_auto_t *file = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
    json_t *record = json_object_get(file, "record");
    struct cert_entry *entry = NULL;
    char key[CERT_NAME_MAX + 8];

    (void)snprintf(key, sizeof key, KEY_NAME "%s", cert_text(file, "name"));
    if (json_is_object(record))
        entry = certs_entry(certs, key, true);
    if (entry && !entry->record) {
        entry->record = json_incref(record);
        mirror_serve(certs, entry);
    }
    return entry || certs_load_key(certs, file);
}

/* --- what is due */

json_t *certs_record(const struct certs *certs, const char *chain, struct slice key,
                     const struct cert_facts *facts)
{
    return json_pack("{s:s, s:o, s:o?, s:I, s:I}", "chain", chain, "key", certs_seal(certs, key),
                     "issuer", json_string(facts->issuer), "not_before",
                     (json_int_t)facts->not_before_ms, "not_after",
                     (json_int_t)facts->not_after_ms);
}

bool certs_is_old(const struct certs *certs, const json_t *record)
{
    return certs->wall_ms + cert_lifetime(record) / 3 >= cert_number(record, "not_after");
}

static enum cert_state mirror_state(const struct certs *certs, const json_t *record)
{
    uint64_t end = cert_number(record, "not_after"), margin = cert_lifetime(record) / 4;

    if (end == 0)
        return CERT_PENDING;
    if (certs->wall_ms >= end)
        return CERT_EXPIRED;
    return end - certs->wall_ms < (margin < EXPIRING_MS ? margin : EXPIRING_MS) ? CERT_EXPIRING
                                                                                : CERT_VALID;
}

static bool mirror_is_manual(const json_t *record)
{
    return strcmp(cert_text(record, "source"), "manual") == 0;
}

bool certs_is_covered(struct certs *certs, const struct cert_entry *entry)
{
    const char *parent = strchr(certs_name(entry), '.');
    const struct cert_entry *wildcard;
    char key[CERT_NAME_MAX + 8];

    (void)snprintf(key, sizeof key, KEY_NAME "*%s", parent ? parent : "");
    wildcard = certs_entry(certs, key, false);
    return wildcard && mirror_state(certs, wildcard->record) == CERT_VALID;
}

/* Returns whether the data key of a certificate has been lost, and the cluster has another. */
static bool mirror_is_unusable(struct certs *certs, const struct cert_entry *entry)
{
    const struct cert_entry *key;

    if (certs_is_served(entry))
        return false;
    key = certs_entry(certs, KEY_DATA, false);
    return key && certs_has_key(certs, key->record);
}

/* A certificate of the operator's is replaced only when it is about to expire. */
bool certs_needs_order(struct certs *certs, const struct cert_entry *entry)
{
    const json_t *record = entry->record;

    if (!entry->is_wanted)
        return false;
    if (mirror_is_unusable(certs, entry))
        return true;
    if (mirror_is_manual(record))
        return mirror_state(certs, record) != CERT_VALID;
    return acme_is_renewal_due(certs, record) &&
           !(certs_is_old(certs, record) && certs_is_covered(certs, entry));
}

static void mirror_want(struct certs *certs)
{
    const struct catalog *catalog = certs->config.catalog;
    char key[CERT_NAME_MAX + 8];
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(&certs->entries, at, NULL, &value));)
        ((struct cert_entry *)value)->is_wanted = false;
    for (uint32_t i = 0; i < catalog_routes(catalog); i++) {
        struct route route = route_read(&catalog_route(catalog, i)->service);
        struct cert_entry *entry;

        if (!route.is_https || route.host.size > CERT_NAME_MAX)
            continue;
        (void)snprintf(key, sizeof key, KEY_NAME "%.*s", (int)route.host.size, route.host.data);
        if ((entry = certs_entry(certs, key, true)))
            entry->is_wanted = true;
    }
}

/* Returns until when the record of an entry pauses all orders, or 0. The entry may be NULL. */
static uint64_t mirror_limit(const struct certs *certs, const struct cert_entry *entry)
{
    uint64_t until = entry ? cert_number(entry->record, "limited_until") : 0;

    return until > certs->wall_ms &&
                   cert_number(entry->record, "written") <= certs->wall_ms + CERT_SKEW_MS
               ? until
               : 0;
}

void certs_follow_routes(struct certs *certs)
{
    uint64_t changed = catalog_changed(certs->config.catalog, SLICE_NONE);
    void *value, *next;

    if (changed != certs->catalog_seen)
        mirror_want(certs);
    certs->catalog_seen = changed;
    certs->limited = NULL;
    for (const struct map_entry *at = map_next(&certs->entries, NULL, NULL, &value); at;
         value = next) {
        struct cert_entry *entry = value;

        at = map_next(&certs->entries, at, NULL, &next);
        if (mirror_limit(certs, entry) > mirror_limit(certs, certs->limited))
            certs->limited = entry;
        if (entry->is_wanted || entry->wanted_ms == 0)
            entry->wanted_ms = certs->wall_ms;
        if (!entry->is_wanted && !entry->record && list_is_empty(&entry->in_stale))
            mirror_free(certs, entry);
    }
}

static struct cert_view mirror_view(struct certs *certs, const struct cert_entry *entry)
{
    const json_t *record = entry->record;
    struct cert_view view = {.name = certs_name(entry),
                             .issuer = json_string_value(json_object_get(record, "issuer")),
                             .error = json_string_value(json_object_get(record, "error")),
                             .state = mirror_state(certs, record),
                             .is_manual = mirror_is_manual(record),
                             .not_before_ms = cert_number(record, "not_before"),
                             .not_after_ms = cert_number(record, "not_after"),
                             .next_attempt_ms = cert_number(record, "next_attempt"),
                             .failures = (uint32_t)cert_number(record, "failures"),
                             .chain = cert_text(record, "chain"),
                             .sealed_key = cert_text(record, "key")};

    if (view.state != CERT_PENDING && !certs_is_served(entry))
        view.error = "this peer cannot decrypt the private key";
    else if (!view.error && view.state != CERT_VALID && entry->is_wanted &&
             !certs->config.directory[0])
        view.error = "ACME is off at this peer; set acme.directory and a proxy listener, or add a "
                     "certificate";
    else if (certs->obstacle && certs_needs_order(certs, entry))
        view.error = certs->obstacle;
    if (mirror_limit(certs, certs->limited) > view.next_attempt_ms &&
        certs_needs_order(certs, entry)) {
        view.next_attempt_ms = mirror_limit(certs, certs->limited);
        view.error = view.error ? view.error : cert_text(certs->limited->record, "error");
    }
    if (certs->acme.paused_until > certs->wall_ms &&
        certs->acme.paused_until > view.next_attempt_ms && certs_needs_order(certs, entry)) {
        view.next_attempt_ms = certs->acme.paused_until;
        view.error = view.error
                         ? view.error
                         : "the authority is unavailable, so this peer has paused all orders";
    }
    return view;
}

json_t *certs_export_key(const struct certs *certs, const struct cert_view *view)
{
    struct buffer key = {0};
    json_t *text = certs_open(certs, view->sealed_key, &key)
                       ? json_stringn((const char *)key.data, key.size)
                       : NULL;

    certs_wipe(&key);
    return text;
}

void certs_each(struct certs *certs, void (*visit)(void *context, const struct cert_view *view),
                void *context)
{
    void *value;

    certs_follow_routes(certs);
    for (const struct map_entry *at = NULL; (at = map_next(&certs->entries, at, NULL, &value));) {
        const struct cert_entry *entry = value;
        struct cert_view view;

        if (!certs_name(entry) ||
            !(cert_text(entry->record, "chain")[0] || certs_needs_order(certs, entry)))
            continue;
        view = mirror_view(certs, entry);
        visit(context, &view);
    }
}
