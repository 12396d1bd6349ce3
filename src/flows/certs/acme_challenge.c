/* acme_challenge.c: proves control of a name (RFC 8555 section 7.5).
 *
 * The status of a challenge does not show whether it has been answered. Boulder (Let's Encrypt)
 * keeps it `pending` during the validation, and counts a failure for every answer. step-ca
 * validates before it responds, and after most failures leaves the challenge `pending` with an
 * `error`. So the record notes the answer before it is sent, and the order never sends a second one
 * unless the first may have been lost. */
#include "certs_impl.h"

#define NEW_ACCOUNT_MS 30000u
#define VALIDATION_MS 40000u /* an authority has finished a validation after this time */

static struct acme_action challenge_fail(struct acme *acme, const json_t *challenge)
{
    char reason[CERT_ERROR_MAX];
    const char *type = cert_text(challenge, "type");

    return acme_fail(acme, ACME_REFUSED, "%s has failed: %s",
                     type[0] ? type : cert_text(acme_order(acme), "challenge"),
                     acme_reason(json_object_get(challenge, "error"), reason));
}

static bool challenge_has_error(const json_t *challenge)
{
    return json_is_object(json_object_get(challenge, "error"));
}

/* --- answering */

struct acme_action acme_answered(struct acme *acme)
{
    cert_set(acme_order(acme), "accepted", json_true());
    if (cert_has_status(acme->reply, "pending") && challenge_has_error(acme->reply))
        return challenge_fail(acme, acme->reply);
    return acme_wait(acme);
}

static struct acme_action challenge_send(struct acme *acme)
{
    return acme_post(acme, cert_text(acme_order(acme), "answer"), json_object(), acme_answered);
}

static struct acme_action challenge_answer(struct acme *acme)
{
    cert_set(acme_order(acme), "answered", acme_time(acme, 0));
    return acme_save(acme, challenge_send);
}

/* The authority may connect to any peer, so all of them must first have synchronized. They answer
 * HTTP-01 from the account alone. */
static struct acme_action challenge_announced(struct acme *acme)
{
    const struct certs *certs = acme->base.certs;

    return cert_text(acme_order(acme), "digest")[0] ||
                   certs->wall_ms < cert_number(acme->account, "created") + NEW_ACCOUNT_MS
               ? acme_sleep(acme, 2 * certs_interval_ms(certs), challenge_answer)
               : challenge_answer(acme);
}

static struct acme_action challenge_announce(struct acme *acme, const json_t *challenge)
{
    json_t *order = acme_order(acme);

    cert_set(order, "challenge", json_string(cert_text(challenge, "type")));
    cert_set(order, "answer", json_string(cert_text(challenge, "url")));
    cert_set(order, "had_error", json_boolean(challenge_has_error(challenge)));
    if (strcmp(cert_text(challenge, "type"), "tls-alpn-01") == 0) {
        json_auto_t *proof = json_sprintf("%s.%s", cert_text(challenge, "token"),
                                          cert_text(acme->account, "thumbprint"));

        cert_set(order, "digest", acme_digest(proof));
    }
    return acme_save(acme, challenge_announced);
}

/* --- reading an authorization */

/* Prefers the type that this order has used already, and then one that has not just failed. */
static const json_t *challenge_choose(const struct acme *acme)
{
    const json_t *challenge, *best = NULL;
    unsigned best_rank = 0;
    size_t i;

    json_array_foreach (json_object_get(acme->reply, "challenges"), i, challenge) {
        const char *type = cert_text(challenge, "type");
        unsigned bit = strcmp(type, "http-01") == 0       ? ACME_HTTP_01
                       : strcmp(type, "tls-alpn-01") == 0 ? ACME_TLS_ALPN_01
                                                          : 0;
        unsigned rank = !(bit & acme->base.certs->config.challenges) ? 0
                        : strcmp(type, cert_text(acme->record, "failed_challenge")) == 0
                            ? 1
                            : 2u + (bit == ACME_HTTP_01);

        if (strcmp(type, cert_text(acme_order(acme), "challenge")) == 0)
            return challenge;
        if (rank > best_rank) {
            best = challenge;
            best_rank = rank;
        }
    }
    return best;
}

/* Fails an order that cannot succeed, with the most specific reason that the authority gives. */
static struct acme_action challenge_explain(struct acme *acme)
{
    const json_t *challenge, *error = json_object_get(acme->polled, "error");
    char reason[CERT_ERROR_MAX];
    size_t i;

    if (!cert_has_status(acme->reply, "valid"))
        json_array_foreach (json_object_get(acme->reply, "challenges"), i, challenge) {
            if (challenge_has_error(challenge))
                return challenge_fail(acme, challenge);
        }
    if (json_is_object(error))
        return acme_fail(acme, ACME_REFUSED, "the order is invalid: %s",
                         acme_reason(error, reason));
    return acme_fail(acme, ACME_REFUSED, "the order is invalid, and its authorization is %s",
                     cert_text(acme->reply, "status"));
}

/* Continues with a challenge that is `pending`, whether or not it has been answered. */
static struct acme_action challenge_continue(struct acme *acme, const json_t *challenge)
{
    const json_t *order = acme_order(acme);
    uint64_t answered = cert_number(order, "answered"), now = acme->base.certs->wall_ms;

    if (answered == 0)
        return challenge_announce(acme, challenge);
    if (challenge_has_error(challenge) && !json_is_true(json_object_get(order, "had_error")))
        return challenge_fail(acme, challenge);
    return json_object_get(order, "accepted") || now < answered + VALIDATION_MS
               ? acme_wait(acme)
               : challenge_announce(acme, challenge);
}

struct acme_action acme_authorize(struct acme *acme)
{
    const json_t *challenge = challenge_choose(acme);
    bool is_valid = cert_has_status(acme->reply, "valid");

    if (cert_has_status(acme->polled, "invalid") ||
        !(is_valid || cert_has_status(acme->reply, "pending")))
        return challenge_explain(acme);
    if (is_valid)
        return acme_wait(acme);
    if (!challenge)
        return acme_fail(acme, ACME_REFUSED, "the authority offers no challenge that may be used");
    if (cert_has_status(challenge, "invalid") ||
        (challenge_has_error(challenge) && acme->polls >= ACME_POLLS_MAX))
        return challenge_fail(acme, challenge);
    return cert_has_status(challenge, "pending") ? challenge_continue(acme, challenge)
                                                 : acme_wait(acme);
}
