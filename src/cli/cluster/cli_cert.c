/* cli_cert.c: the proxy's certificates: list, add, rm, and the warnings of status and doctor. */
#include "cli_cert.h"

#include <ctype.h>

#define CERT_PATH "/v1/certificates"
#define CERT_FILE_MAX (1u << 20) /* bytes */
#define CERT_NAME_MAX 253u       /* bytes of a DNS name */
#define CERT_WARNINGS_MAX 5u     /* further ones are only counted */

static const struct cli_column cert_columns[] = {
    {"NAME", "name", false},        {"STATE", "state", false},
    {"SOURCE", "source", false},    {"EXPIRES", "not_after", false},
    {"ISSUER", "issuer", false},    {"VALID FROM", "not_before", false},
    {"FAILURES", "failures", true}, {"NEXT ATTEMPT", "next_attempt", false}};
#define CERT_COLUMNS_NARROW 5u /* without -o wide */

/* Errors are too long for a column, so they follow the table. */
static void cert_print_errors(const json_t *certs)
{
    json_t *cert;
    char name[32];
    size_t at;

    json_array_foreach (certs, at, cert) {
        if (!cli_string(cert, "error"))
            continue;
        cli_paint(stdout, "yellow", "warning: ");
        cli_plain(stdout, slice_text(cli_text(cert, "name", name)), false);
        cli_plain_line(stdout, ": ", slice_text(cli_string(cert, "error")));
    }
}

int cli_cert_list(struct cli *cli)
{
    json_auto_t *json = NULL;
    json_t *certs;
    int code = cli_get_answer(cli, CERT_PATH, &json);

    if (!json)
        return code;
    certs = cli_by_name(json_object_get(json, "certificates"), "name");
    code = cli_list(certs, cert_columns,
                    cli->is_wide ? sizeof cert_columns / sizeof *cert_columns : CERT_COLUMNS_NARROW,
                    "there are no certificates; add a route with --https, or run "
                    "`gossamer cert add CHAIN.pem KEY.pem`");
    cert_print_errors(certs);
    return code;
}

/* --- add */

/* Reads a file as a string. PEM is ASCII, so dropping zero bytes also decodes UTF-16. */
static bool cert_read(const char *path, struct buffer *text)
{
    size_t size = 0;

    if (!cli_read_file(path, text))
        return false;
    for (size_t i = 0; i < text->size; i++)
        if (text->data[i] != 0)
            text->data[size++] = text->data[i];
    text->size = size;
    if (buffer_append(text, "", 1))
        return true;
    (void)cli_fail(CLI_USAGE, NULL, "%s is too large for a certificate", path);
    return false;
}

/* Sets the member "chain" or "key" of a request from the text of a file. */
static int cert_take(json_t *body, const char *path, const struct buffer *text,
                     enum cli_pem_kind kind)
{
    buffer_auto pem = {.max = CERT_FILE_MAX};
    int count;

    count = cli_pem_extract(path, (const char *)text->data, kind, &pem);
    if (count > 0)
        (void)json_object_set_new(body, kind == CLI_PEM_KEY ? "key" : "chain",
                                  json_stringn((const char *)pem.data, pem.size));
    if (!text->data[0])
        return cli_fail(CLI_USAGE, NULL, "%s is empty", path);
    if (count == 0)
        return cli_fail(CLI_USAGE,
                        strstr((const char *)text->data, "-----BEGIN ")
                            ? "name the chain first, then the key: gossamer cert add "
                              "fullchain.pem privkey.pem"
                            : "convert DER with `openssl x509` or `openssl pkey`, and PKCS #12 "
                              "with `openssl pkcs12 -noenc`",
                        "%s contains no PEM %s", path,
                        kind == CLI_PEM_KEY ? "private key" : "certificate");
    if (count > 1 && kind == CLI_PEM_KEY)
        return cli_fail(CLI_USAGE, "keep only the key of this certificate",
                        "%s contains %d private keys", path, count);
    return count > 0 ? CLI_DONE : CLI_USAGE;
}

static int cert_body(const struct cli *cli, json_t *body)
{
    const char *chain = cli->arguments[0], *key = cli->arguments[cli->argument_count - 1];
    buffer_auto text = {.max = CERT_FILE_MAX};
    int code;

    code = cert_read(chain, &text) ? cert_take(body, chain, &text, CLI_PEM_CHAIN) : CLI_USAGE;
    if (code == CLI_DONE && strcmp(chain, key) != 0) {
        text.size = 0;
        code = cert_read(key, &text) ? CLI_DONE : CLI_USAGE;
    }
    if (code == CLI_DONE)
        code = cert_take(body, key, &text, CLI_PEM_KEY);
    return code;
}

int cli_cert_add(struct cli *cli)
{
    json_auto_t *json = NULL, *body = json_object();
    json_t *name;
    const struct cli_request request = {.method = "POST", .path = CERT_PATH, .json = body};
    int code = cert_body(cli, body);
    size_t at;

    if (code == CLI_DONE)
        code = body ? cli_answer(cli, &request, &json) : cli_out_of_memory();
    json_array_foreach (json_object_get(json, "names"), at, name) {
        cli_plain_line(stderr, "stored the certificate for ",
                       slice_of(json_string_value(name), json_string_length(name)));
    }
    if (json)
        fputs("note: the other peers start to serve it within a few seconds\n", stderr);
    return code;
}

/* --- rm */

int cli_cert_remove(struct cli *cli)
{
    const char *given = cli->arguments[0];
    size_t size = strlen(given);
    char name[CERT_NAME_MAX + 1] = "", path[CLI_URL_MAX], done[CERT_NAME_MAX + 40];

    size -= size > 0 && given[size - 1] == '.';
    for (size_t i = 0; i < size && size <= CERT_NAME_MAX; i++)
        name[i] = (char)tolower((uint8_t)given[i]);
    if (!name[0] || name[0] == '.' ||
        name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.*@")])
        return cli_fail(CLI_USAGE, "`gossamer cert list` shows the names",
                        "\"%.300s\" is not a DNS name", given);
    snprintf(path, sizeof path, CERT_PATH "/%s", name);
    snprintf(done, sizeof done, "removed the certificate for %s", name);
    return cli_change(cli, &(struct cli_request){.method = "DELETE", .path = path}, done);
}

/* --- warnings */

/* Returns the warning about one certificate, or NULL if it needs none. */
static json_t *cert_warning(const json_t *cert)
{
    char texts[4][32];
    const char *name = cli_text(cert, "name", texts[0]), *state = cli_text(cert, "state", texts[1]);
    const char *until = cli_text(cert, "not_after", texts[2]), *error = cli_string(cert, "error");
    bool is_expired = strcmp(state, "expired") == 0;
    const char *next = cli_has_text(cert, "source", "manual")
                           ? "replace it with `gossamer cert add CHAIN.pem KEY.pem`"
                           : "check the acme settings, and that the name leads to the proxy on "
                             "port 80 or 443; `gossamer cert list -o wide` shows the next attempt";
    json_t *text;

    if (!error && !is_expired && strcmp(state, "expiring") != 0)
        return NULL;
    if (strcmp(state, "pending") == 0)
        text = json_sprintf("%s has no certificate yet: %s", name, error);
    else
        text = json_sprintf("the certificate for %s %s at %s%s%s", name,
                            is_expired ? "expired" : "expires", until,
                            error ? ", and its renewal is failing: " : "", error ? error : "");
    return json_pack("{s:o,s:s}", "text", text, "next", next);
}

json_t *cli_cert_warnings(const struct cli *cli)
{
    json_auto_t *json = cli_ask_peer(cli, "", CERT_PATH);
    json_t *warnings = json_array(), *cert;
    size_t at, expired = 0, count;

    json_array_foreach (json_object_get(json, "certificates"), at, cert) {
        json_t *warning = cert_warning(cert);

        if (warning && cli_has_text(cert, "state", "expired"))
            (void)json_array_insert_new(warnings, expired++, warning); /* the worst come first */
        else if (warning)
            (void)json_array_append_new(warnings, warning);
    }
    count = json_array_size(warnings);
    if (count <= CERT_WARNINGS_MAX + 1)
        return warnings;
    while (json_array_size(warnings) > CERT_WARNINGS_MAX)
        (void)json_array_remove(warnings, json_array_size(warnings) - 1);
    (void)json_array_append_new(
        warnings,
        json_pack("{s:o,s:s}", "text",
                  json_sprintf("%zu more certificates need attention", count - CERT_WARNINGS_MAX),
                  "next", "run `gossamer cert list`"));
    return warnings;
}
