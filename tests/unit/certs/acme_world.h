/* acme_world.h: one peer, a store in memory, and an authority whose responses the test writes. */
#ifndef GOSSAMER_TESTS_ACME_WORLD_H
#define GOSSAMER_TESTS_ACME_WORLD_H

#include "catalog.h"
#include "certs_impl.h"
#include "seal.h"
#include "test.h"

#define CA "https://ca/"
#define START_MS UINT64_C(1767225600000) /* 2026-01-01 */
#define HOUR_MS UINT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)
#define PROBLEM(type, detail) "{'type':'urn:ietf:params:acme:error:" type "','detail':'" detail "'}"
#define ORDER(status, more)                                                                        \
    "{'status':'" status "','authorizations':['" CA "authz'],'finalize':'" CA                      \
    "finalize','certificate':'" CA "chain'" more "}"
#define CHALLENGE(status, more)                                                                    \
    "{'type':'http-01','url':'" CA "answer','status':'" status "'" more "}"
#define AUTHZ(status, challenge) "{'status':'" status "','challenges':[" challenge "]}"

static struct catalog *catalog;
static struct certs *certs;
static struct acme_action action;
static json_t *store;
static uint64_t last_revision;

static void fake_random(void *into, size_t size)
{
    memset(into, 7, size);
}

static bool fake_new_key(struct buffer *key)
{
    return buffer_append(key, "key", 3);
}

static bool fake_public_key(struct slice key, uint8_t point[64])
{
    memset(point, 1, 64);
    return key.size > 0;
}

static bool fake_sign(struct slice key, struct slice message, uint8_t signature[64])
{
    return message.size > 0 && fake_public_key(key, signature);
}

static bool fake_request(struct slice key, const char *name, struct buffer *der)
{
    return key.size > 0 && buffer_append(der, name, strlen(name));
}

/* Every certificate is valid for 90 days from the start, and has the identifier "aQ.AIc". */
static const char *fake_inspect(struct slice chain, struct slice key, struct cert_facts *facts)
{
    *facts = (struct cert_facts){
        START_MS, START_MS + 90 * DAY_MS, .issuer_key = "i",  .serial = {0, 0x87}, 1,
        2,        .name_count = 1,        .names = {"a.test"}};
    return chain.size > 0 && key.size > 0 ? NULL : "empty";
}

static void fake_serve(void *context, const char *name, struct slice chain, struct slice key)
{
    assert_true(!context && name && chain.size > 0 && key.size > 0);
}

static void fake_account(void *context, struct slice thumbprint)
{
    assert_true(!context && thumbprint.size > 0);
}

static bool fake_save(void *context, const char *file, struct slice bytes)
{
    return !context && file && bytes.size > 0;
}

static void fake_log(void *context, bool is_warning, const char *text)
{
    (void)is_warning;
    assert_true(!context && text[0]);
}

static void want(const char *host)
{
    uint8_t record[256];
    struct writer out = writer_over(record, sizeof record);

    route_write(
        &(struct route){.service = slice_text("a"), .host = slice_text(host), .is_https = true},
        &out);
    assert_int_equal(catalog_take(catalog, &(struct message_service){.home = ROUTE_HOME,
                                                                     .id = slice_text(host),
                                                                     .stamp = 1,
                                                                     .record = writer_done(&out)}),
                     STATUS_OK);
}

static bool store_run(struct flow *flow, uint64_t revision)
{
    const struct op *op = &flow->op;
    const char *key = certs->acme.base.key, *text = json_string_value(json_object_get(store, key));
    struct result_value value = {
        .etag = revision, .revision = revision, .body = slice_text(text ? text : "")};
    struct result result = {
        .kind = op->kind, .etag = revision, .revision = revision, .values = &value};

    if (op->kind == OP_PUT)
        cert_set(store, key, json_stringn((const char *)op->kv.body.data, op->kv.body.size));
    else if (op->kind == OP_GET && !text)
        result.status = STATUS_MISSING;
    return flow_resume(flow, &result, 0);
}

/* Runs flows and sleeps until the peer sends a request or is idle. */
static void advance(struct acme_action next)
{
    for (action = next; action.kind == ACME_FLOW || action.kind == ACME_SLEEP;
         action = acme_continue(certs)) {
        while (action.kind == ACME_FLOW && store_run(action.flow, ++last_revision))
            continue;
        certs_set_wall(certs, certs->wall_ms + action.sleep_ms);
    }
}

/* Expects a request for a path, and responds with JSON in which ' stands for ". */
static void respond_after(const char *path, unsigned status, const char *json, const char *pause)
{
    char body[1024];

    assert_int_equal(action.kind, ACME_HTTP);
    assert_string_equal(action.url + strlen(CA), path);
    (void)snprintf(body, sizeof body, "%s", json);
    for (char *c = body; (c = strchr(c, '\''));)
        *c = '"';
    advance(
        acme_respond(certs, &(struct acme_response){status, slice_text(body), slice_text("n"),
                                                    slice_text(CA "order"), slice_text(pause)}));
}

static void respond(const char *path, unsigned status, const char *json)
{
    respond_after(path, status, json, "");
}

/* Lets time pass, and returns whether the peer then contacts the authority. */
static bool starts_after(uint64_t ms)
{
    assert_int_equal(action.kind, ACME_IDLE);
    certs_set_wall(certs, certs->wall_ms + ms);
    advance(acme_start(certs));
    return action.kind == ACME_HTTP;
}

static void respond_directory(void)
{
    respond("directory", 200,
            "{'newAccount':'" CA "account','newOrder':'" CA "new','renewalInfo':'" CA "ari/'}");
    if (strcmp(action.url, CA "account") == 0)
        respond("account", 201, "{}");
}

static const json_t *record_of_a(void)
{
    return certs_entry(certs, KEY_NAME "a.test", false)->record;
}

/* The peer has a route for a.test, and is about to request a new order. */
FIXTURE(setup)
{
    static const struct seal_keyring keyring = {.count = 1, .keys[0] = {1, {1}}};

    catalog = catalog_new();
    store = json_object();
    certs = certs_new(&(struct certs_config){
        {fake_random, fake_new_key, fake_public_key, fake_sign, fake_request, fake_inspect},
        catalog,
        &keyring,
        1,
        CA "directory",
        "",
        "",
        "",
        ACME_HTTP_01,
        .serve = fake_serve,
        .account = fake_account,
        .save = fake_save,
        .log = fake_log});
    action = (struct acme_action){0};
    want("a.test");
    assert_true(starts_after(START_MS));
    respond_directory();
    return 0;
}

FIXTURE(teardown)
{
    certs_delete(certs);
    catalog_delete(catalog);
    json_decref(store);
    return 0;
}

#endif
