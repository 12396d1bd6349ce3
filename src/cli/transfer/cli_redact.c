/* cli_redact.c: removes the secrets of routes for an archive that is not encrypted. A route is not
 * simply left out, because a route with a shorter path could then serve its requests without a
 * password. It keeps its users, with hashes that no password matches. */
#include "cli_backup.h"

#include <stdlib.h>
#include <strings.h>

#include "catalog.h"

/* Returns whether a header is a standard one that sets a policy for browsers and caches. */
static bool redact_is_policy(const char *name)
{
    static const char *const prefixes[] = {"Access-Control-",
                                           "Cache-Control",
                                           "Content-",
                                           "Cross-Origin-",
                                           "Referrer-Policy",
                                           "Strict-Transport-Security",
                                           "Permissions-Policy",
                                           "Vary",
                                           "X-Content-Type-Options",
                                           "X-Frame-Options",
                                           "X-Robots-Tag"};

    for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++)
        if (strncasecmp(name, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return false;
}

/* An empty value removes the header, so a client cannot supply it in place of the proxy. */
static bool redact_headers(json_t *headers)
{
    bool is_changed = false;
    const char *name;
    json_t *value;

    json_object_foreach (headers, name, value)
        if (json_string_length(value) > 0 && !redact_is_policy(name))
            is_changed |= json_string_set(value, "") == 0;
    return is_changed;
}

/* Sets the salt and the digest, which follow the fourth $ of a hash, to zero. */
static void redact_hash(json_t *value)
{
    char hash[ROUTE_HASH_MAX + 1];
    unsigned fields = 0;

    snprintf(hash, sizeof(hash), "%s", json_is_string(value) ? json_string_value(value) : "");
    for (char *at = hash; *at; at++)
        if (*at == '$')
            fields++;
        else if (fields >= 4)
            *at = 'A';
    (void)json_string_set(value, hash);
}

bool cli_redact_route(json_t *route)
{
    json_t *users = json_object_get(route, "basic_auth"), *hash;
    bool is_changed = redact_headers(json_object_get(route, "request_headers"));
    const char *name;

    is_changed |= redact_headers(json_object_get(route, "response_headers"));
    json_object_foreach (users, name, hash)
        redact_hash(hash);
    return is_changed || json_object_size(users) > 0;
}

/* The marker is padded with spaces to its size, so the rest of its row stays as it is. */
static bool redact_marker(uint8_t *body, size_t size)
{
    json_auto_t *marker = json_loadb((const char *)body, size, 0, NULL);
    size_t used;

    if (!cli_redact_route(json_object_get(marker, "route")))
        return true;
    memset(body, ' ', size);
    used = json_dumpb(marker, (char *)body, size, JSON_COMPACT);
    return used > 0 && used <= size;
}

bool cli_redact_rows(struct buffer *rows)
{
    struct reader in = reader_over(buffer_slice(rows));
    bool is_done = true;

    for (struct row row; is_done && row_read(&in, &row) == STATUS_OK;) {
        struct slice body = backup_site_marker(&row);

        if (body.size > 0)
            is_done = redact_marker(rows->data + (body.data - rows->data), body.size);
    }
    return is_done;
}
