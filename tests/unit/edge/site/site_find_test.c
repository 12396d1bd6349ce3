/* site_find_test.c: which file answers a request. The test is the store; a file's content is its
 * name within the deployment. */
#include "catalog.h"
#include "edge_client.h"

#define DEPLOYMENT "a.example/0123456789abcdef"

static const char *const SITE[] = {"/files/index.html",     "/gzip/index.html", "/files/a b.html",
                                   "/files/dir/index.html", "/files/404.html",  NULL};
static const char *const APP[] = {"/files/index.html", NULL};

static const char *faulty = ""; /* a read of this name gets `fault` */
static enum status fault;
static bool is_strong = true;

static bool is_ordered(void *context, struct slice ns)
{
    (void)context, (void)ns;
    return is_strong;
}

static void store_reply(struct client *client, const char *const *files)
{
    struct slice key = client->op.key;
    struct result_value value = {.type = TYPE_VALUE};
    struct result result = {.kind = OP_GET, .status = STATUS_MISSING, .values = &value};
    uint8_t inventory[64];
    struct writer out = writer_over(inventory, sizeof inventory);
    struct slice name;

    assert_int_equal(client->op.kind, OP_GET);
    assert_slice(client->op.ns, "sites");
    assert_true(slice_has_prefix(key, slice_text(DEPLOYMENT)));
    name = slice_of(key.data + strlen(DEPLOYMENT), key.size - strlen(DEPLOYMENT));
    for (; *files; files++) {
        if (slice_has_prefix(slice_text(*files), slice_text(SITE_FILES)))
            write_u64(&out, site_path_hash(slice_text(*files + strlen(SITE_FILES))));
        if (slice_equal(name, slice_text(*files)))
            value.body = slice_text(*files);
    }
    if (slice_equal(name, slice_text(SITE_INVENTORY)))
        value.body = writer_done(&out);
    value.size = (uint32_t)value.body.size;
    if (value.size > 0)
        result.status = slice_equal(name, slice_text(faulty)) ? fault : STATUS_OK;
    result.value_count = result.status == STATUS_OK;
    client_reply(client, &result);
}

static const char *ask(const char *const *files, const char *method, const char *path,
                       const char *fields)
{
    struct client client;
    const char *response;
    char line[2048];

    client_open(&client, "a token that sites do not need");
    client.edge->config.ordered = is_ordered;
    client_connect(&client, LISTENER_SITE);
    snprintf(line, sizeof line, "%s /" DEPLOYMENT "%s", method, path);
    for (bool has_op = client_ask(&client, line, fields); has_op;
         has_op = edge_conn_next(client.conn, &client.op, &client.slot))
        store_reply(&client, files);
    response = client_take(&client);
    client_close(&client);
    return response;
}

TEST(test_each_path_gets_its_file)
{
    static const struct {
        const char *const *files;
        const char *path, *fields, *status, *part;
    } rows[] = {
        {SITE, "/", "", "200", "\r\n\r\n/files/index.html"},
        {SITE, "/", "Accept-Encoding: br, zstd, gzip\r\n", "200", "\r\n\r\n/gzip/index.html"},
        {SITE, "/", "Accept-Encoding: gzip;q=0\r\n", "200", "\r\n\r\n/files/index.html"},
        {SITE, "/", "If-Modified-Since: Sat, 21 Nov 2099 10:00:00 GMT\r\n", "200", ""},
        {SITE, "/", "If-None-Match: *\r\n", "304", "ETag"},
        {SITE, "/", "If-Match: \"other\"\r\n", "412", ""},
        {SITE, "/", "Range: bytes=7-\r\n", "206", "\r\n\r\nindex.html"},
        {SITE, "/", "Range: bytes=17-\r\n", "416", "bytes */17"},
        {SITE, "/a%20b", "Accept-Encoding: gzip\r\n", "200", "\r\n\r\n/files/a b.html"},
        {SITE, "/d%69r?x=1", "", "301", "Location: /d%69r/?x=1\r\n"},
        {SITE, "/dir/", "", "200", "\r\n\r\n/files/dir/index.html"},
        {SITE, "//dir", "", "404", ""},
        {SITE, "/../gzip/index.html", "", "404", ""},
        {SITE, "/%00%ff", "", "404", "/files/404.html"},
        {SITE, "/x", "Range: bytes=1-2\r\nIf-None-Match: *\r\n", "404", "/files/404.html"},
        {SITE, "/%zz", "", "400", ""},
        {SITE, "0/", "", "400", ""},
        {APP, "/v1.2/users/7", "", "200", "/files/index.html"},
        {APP, "/app.js", "", "404", "Vary: Accept-Encoding, Accept\r\n"},
        {APP, "/users/j.doe", "Accept: text/html\r\n", "200", "Vary: Accept-Encoding, Accept\r\n"},
        {APP, "/.git/config", "Accept: text/html\r\n", "404", ""},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *response = ask(rows[i].files, "GET", rows[i].path, rows[i].fields);
        char status[16];

        snprintf(status, sizeof status, "HTTP/1.1 %s", rows[i].status);
        assert_has(response, status);
        assert_has(response, rows[i].part);
        assert_lacks(response, "sandbox");
        assert_lacks(response, "Last-Modified");
    }
}

TEST(test_other_methods_and_long_paths)
{
    char path[1500] = "/";

    assert_has(ask(SITE, "HEAD", "/", ""), "Content-Length: 17\r\n");
    assert_lacks(ask(SITE, "HEAD", "/", ""), "/files/");
    assert_has(ask(SITE, "HEAD", "/", "Range: bytes=7-\r\n"), "HTTP/1.1 200");
    assert_has(ask(SITE, "HEAD", "/a%20b", ""), "HTTP/1.1 200");
    assert_lacks(ask(APP, "HEAD", "/x.js", ""), "not found");
    assert_has(ask(SITE, "DELETE", "/index.html", ""), "Allow: GET, HEAD");
    memset(path + 1, 'a', sizeof path - 2);
    assert_has(ask(SITE, "GET", path, ""), "/files/404.html");
}

TEST(test_V5_a_file_that_cannot_be_read_is_not_reported_as_missing)
{
    static const struct {
        const char *const *files;
        const char *faulty, *path;
    } rows[] = {{SITE, SITE_INVENTORY, "/x"},          {SITE, "/files/index.html", "/"},
                {SITE, "/files/a b.html", "/a%20b"},   {SITE, "/files/a b.html", "/a%20b.html"},
                {SITE, "/files/404.html", "/x"},       {APP, SITE_INVENTORY, "/users/7"},
                {APP, "/files/index.html", "/users/7"}};

    for (size_t i = 0; i < 2 * (sizeof rows / sizeof rows[0]); i++) {
        const char *response;

        faulty = rows[i / 2].faulty;
        fault = i % 2 ? STATUS_BUSY : STATUS_MISSING;
        response = ask(rows[i / 2].files, "GET", rows[i / 2].path, "");
        assert_has(response, "HTTP/1.1 503");
        assert_has(response, "no-store");
        assert_has(response, i % 2 ? "cannot be read" : "missing or incomplete");
    }
    faulty = "";
    is_strong = false;
    assert_has(ask(SITE, "GET", "/", ""), "HTTP/1.1 503");
    is_strong = true;
}

TEST(test_the_hash_in_stored_inventories_does_not_change)
{
    assert_int_equal(site_path_hash(slice_text("a")), UINT64_C(0xe6c632b61e964e1f));
}
