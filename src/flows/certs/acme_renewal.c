/* acme_renewal.c: asks the authority when a certificate should be renewed (RFC 9773). That is how
 * the cluster learns of a revocation.
 *
 *   postpone the next check --> directory --> renewal information --> store the time of renewal
 *
 * The first write is a compare-and-swap, so one peer makes the check. It also sets the pause that
 * follows a failure or a crash. A failed check changes nothing else. */
#include <stdlib.h>

#include "certs_impl.h"
#include "date.h"

#define CHECK_MS 21600000u /* unless the authority sends Retry-After */
#define CHECK_MIN_MS 10000u
#define CHECK_MAX_MS 86400000u
#define CHECK_RETRY_MS 60000u /* after a failure; it triples up to CHECK_MS */
/* The least time between two early renewals, in case the authority asks for one every time. */
#define EARLY_PAUSE_MS 3600000u

static json_t *renewal_of(const json_t *record)
{
    return json_object_get(record, "renewal");
}

static uint64_t renewal_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Returns the time at which a percentage of a certificate's lifetime is left. */
static uint64_t renewal_left(const json_t *record, unsigned percent)
{
    return cert_number(record, "not_after") - cert_lifetime(record) * percent / 100;
}

bool acme_is_renewal_due(const struct certs *certs, const json_t *record)
{
    uint64_t at = cert_number(renewal_of(record), "at");

    return at ? certs->wall_ms >= at : certs_is_old(certs, record);
}

bool acme_is_check_due(const struct certs *certs, const struct cert_entry *entry)
{
    uint64_t check = cert_number(renewal_of(entry->record), "check");

    return entry->is_wanted && entry->etag &&
           strcmp(cert_text(entry->record, "source"), "acme") == 0 &&
           !acme_is_renewal_due(certs, entry->record) &&
           (check <= certs->wall_ms || check > certs->wall_ms + CHECK_MAX_MS + CERT_SKEW_MS);
}

json_t *acme_renewal_new(const struct acme *acme)
{
    bool is_offered = cert_text(acme->directory, "renewalInfo")[0];
    bool is_early = acme->base.certs->wall_ms < renewal_left(acme->record, 50);

    return json_pack("{s:o, s:o*}", "check", acme_time(acme, is_offered ? 0 : CHECK_MS), "earliest",
                     is_early ? acme_time(acme, EARLY_PAUSE_MS) : NULL);
}

/* --- a check. It ends idle, so a peer makes at most one for each pass of the mirror. */

static struct acme_action renewal_store(struct acme *acme, uint64_t pause_ms, acme_step *then)
{
    cert_set(renewal_of(acme->record), "check", acme_time(acme, pause_ms));
    return acme_write(acme, then);
}

struct acme_action acme_check_fail(struct acme *acme, const char *reason)
{
    uint64_t pause = renewal_min(acme->retry_after_ms, CHECK_MAX_MS);

    certs_log(acme->base.certs, true, "cannot get the renewal information for %s: %s", acme->name,
              reason);
    return acme->base.certs->wall_ms + pause > cert_number(renewal_of(acme->record), "check")
               ? renewal_store(acme, pause, acme_end)
               : acme_end(acme);
}

/* Picks a random time in a new window, but early enough to finish before the certificate counts as
 * `expiring`. */
static void renewal_schedule(struct acme *acme, uint64_t start, uint64_t end)
{
    const struct certs *certs = acme->base.certs;
    json_t *renewal = renewal_of(acme->record);
    uint64_t earliest =
        renewal_min(cert_number(renewal, "earliest"), renewal_left(acme->record, 33));
    uint64_t at;

    certs->config.crypto.random(&at, sizeof at);
    at = start + at % (end - start);
    earliest = renewal_min(earliest, certs->wall_ms + EARLY_PAUSE_MS);
    at = renewal_min(at > earliest ? at : earliest, renewal_left(acme->record, 30));
    cert_set(renewal, "start", json_integer((json_int_t)start));
    cert_set(renewal, "end", json_integer((json_int_t)end));
    cert_set(renewal, "at", json_integer((json_int_t)(at ? at : 1)));
    if (end <= certs->wall_ms)
        certs_log(certs, true, "the authority asks to replace the certificate of %s now",
                  acme->name);
}

static struct acme_action renewal_read(struct acme *acme)
{
    const json_t *window = json_object_get(acme->reply, "suggestedWindow");
    json_t *renewal = renewal_of(acme->record);
    uint64_t start, end, pause = acme->retry_after_ms ? acme->retry_after_ms : CHECK_MS;

    if (!date_read_rfc3339(slice_text(cert_text(window, "start")), &start) ||
        !date_read_rfc3339(slice_text(cert_text(window, "end")), &end) || end <= start)
        return acme_check_fail(acme, "the response has no valid window");
    if (start != cert_number(renewal, "start") || end != cert_number(renewal, "end"))
        renewal_schedule(acme, start, end);
    cert_set(renewal, "id", json_string(strrchr(json_string_value(acme->url), '/') + 1));
    json_object_del(renewal, "attempts");
    return renewal_store(
        acme, pause < CHECK_MIN_MS ? CHECK_MIN_MS : renewal_min(pause, CHECK_MAX_MS), acme_end);
}

/* Returns the URL of the certificate's renewal information, or NULL if it has no identifier. */
static json_t *renewal_url(const struct acme *acme, const char *base)
{
    const struct certs *certs = acme->base.certs;
    struct cert_facts *facts = malloc(sizeof *facts);
    struct slice chain = slice_text(cert_text(acme->record, "chain"));
    json_t *url = NULL;
    struct buffer key;

    if (certs_open(certs, cert_text(acme->record, "key"), &key) && facts &&
        !certs->config.crypto.inspect(chain, buffer_slice(&key), facts) &&
        facts->issuer_key_size > 0 && facts->serial_size > 0) {
        json_auto_t *issuer = certs_base64(slice_of(facts->issuer_key, facts->issuer_key_size));
        json_auto_t *serial = certs_base64(slice_of(facts->serial, facts->serial_size));

        url = json_sprintf("%s%s%s.%s", base, base[strlen(base) - 1] == '/' ? "" : "/",
                           json_string_value(issuer), json_string_value(serial));
    }
    certs_wipe(&key);
    free(facts);
    return url;
}

static struct acme_action renewal_directory_read(struct acme *acme)
{
    const char *base = cert_text(acme->reply, "renewalInfo");

    acme->directory = json_incref(acme->reply);
    acme->url = base[0] ? renewal_url(acme, base) : NULL;
    if (acme->url)
        return acme_get(acme, json_string_value(acme->url), renewal_read);
    json_object_del(renewal_of(acme->record), "attempts");
    return renewal_store(acme, CHECK_MS, acme_end);
}

static struct acme_action renewal_claimed(struct acme *acme)
{
    return acme_get(acme, acme->base.certs->config.directory, renewal_directory_read);
}

struct acme_action acme_check(struct acme *acme)
{
    uint64_t attempts = cert_number(renewal_of(acme->record), "attempts") + 1;

    acme->is_check = true;
    if (!json_is_object(renewal_of(acme->record)))
        cert_set(acme->record, "renewal", json_object());
    cert_set(renewal_of(acme->record), "attempts", json_integer((json_int_t)attempts));
    return renewal_store(acme, acme_backoff(CHECK_RETRY_MS, CHECK_MS, attempts), renewal_claimed);
}
