/* cli_fuzz.c: what the command line tool reads from its user and from files. The first byte of the
 * input selects the parser, and the function of that name describes the rest. The linker directs
 * the tool's requests to this file, so nothing is sent anywhere. */
#include <sys/stat.h>
#include <unistd.h>

#include "apply/cli_apply.h"
#include "backup_impl.h"
#include "fuzz_words.h"
#include "http/edge_http.h"
#include "jsonscan.h"
#include "scratch.h"
#include "transfer/cli_backup.h"
#include "transfer/cli_destination.h"
#include "transfer/cli_import.h"

#define TEXT_MAX 4096u

static char directory[SCRATCH_SIZE], home[SCRATCH_SIZE + 32];
static FILE *quiet;         /* takes the messages of the tool */
static char text[TEXT_MAX]; /* the input as a string */
static struct cli cli;

/* --- the peer, which has no items and accepts all */

int __wrap_cli_ask(const struct cli *asker, const struct cli_request *request,
                   struct cli_reply *reply);
json_t *__wrap_cli_get_quietly(const struct cli *asker, const char *path);
int __wrap_curl_easy_perform(void *curl);

int __wrap_cli_ask(const struct cli *asker, const struct cli_request *request,
                   struct cli_reply *reply)
{
    static const char body[] = "{\"founding_id\":\"1\",\"routes\":[{\"id\":\"r\"}],\"tokens\":[{}],"
                               "\"certificates\":[{\"name\":\"@ca\",\"issuer\":\"i\"}]}";

    (void)asker;
    ensure(text_is_visible(slice_text(request->path)));
    *reply = (struct cli_reply){.status = 200, .body.max = sizeof body};
    ensure(buffer_append(&reply->body, body, sizeof body - 1));
    return CLI_DONE;
}

json_t *__wrap_cli_get_quietly(const struct cli *asker, const char *path)
{
    (void)asker, (void)path;
    return json_object();
}

int __wrap_curl_easy_perform(void *curl)
{
    (void)curl;
    ensure_unreachable();
}

/* --- the parsers */

/* A value in a file of `gossamer apply`. If each "${" is escaped, it must be used as it is. */
static void fuzz_variables(struct slice input)
{
    const struct apply apply = {.cli = &cli, .path = "file"};
    struct apply_place place = {1, input.size & 1};
    struct writer escaped = writer_local(2 * TEXT_MAX);
    json_auto_t *expanded = NULL, *literal = NULL;

    if (!text_is_utf8(slice_text(text)))
        return;
    ensure((cli_apply_expand(&apply, place, text, &expanded) == CLI_DONE) == (expanded != NULL));
    for (const char *at = text; *at; at++) {
        write_slice(&escaped, slice_text(strncmp(at, "${", 2) == 0 ? "$" : ""));
        write_u8(&escaped, (uint8_t)*at);
    }
    write_u8(&escaped, 0);
    place.is_secret = false;
    ensure(cli_apply_expand(&apply, place, (const char *)escaped.data, &literal) == CLI_DONE);
    ensure(strcmp(json_string_value(literal), text) == 0);
}

/* A key, which the peer must find in its URL. It is also tried as the name of a backup file. */
static void fuzz_url(struct slice key)
{
    buffer_auto decoded = {.max = 2 * TEXT_MAX};
    char url[CLI_URL_MAX];
    struct slice found;

    (void)destination_is_member(text);
    cli_url_key(url, "/", slice_text("n"), key);
    ensure(text_is_visible(slice_text(url)) && !strpbrk(url, "?#"));
    if (!cli_url_is_full(url)) {
        ensure(buffer_reserve(&decoded, TEXT_MAX));
        ensure(edge_percent_decode(&decoded, slice_text(url + 3), '+', &found));
        ensure(slice_equal(found, key));
    }
    cli_url_param(url, "prefix", text);
    ensure(text_is_visible(slice_text(url)) && !strpbrk(url, "&#"));
}

/* The file login.json. */
static void fuzz_login(struct slice input)
{
    static struct cli_peer peers[CLI_ADDRESSES_MAX];
    char path[SCRATCH_SIZE + 32];
    FILE *file;

    snprintf(path, sizeof path, "%s/gossamer/login.json", directory);
    ensure((file = fopen(path, "w")));
    ensure(fwrite(input.data, 1, input.size, file) == input.size && fclose(file) == 0);
    cli.command = &(const struct cli_command){0};
    if (cli_login_apply(&cli) == CLI_DONE)
        ensure(cli_peers_parse(cli.addresses, peers) <= CLI_ADDRESSES_MAX);
    free(cli.token);
}

/* The words of a command, with spaces between them. */
static void fuzz_words(struct slice input)
{
    (void)input;
    for (char *rest = text; rest && cli.argument_count < CLI_ARGUMENTS_MAX;)
        cli.arguments[cli.argument_count++] = strsep(&rest, " ");
    cli_respell(&cli);
    ensure(cli.argument_count > 0);
    (void)cli_command_find(&cli);
}

/* A line with --types, one with --key, and a file to import. Each JSON value must be valid. */
static void fuzz_import(struct slice input)
{
    char *rest = text, *types = strsep(&rest, "\n"), *key = strsep(&rest, "\n");
    struct cli_source source = {0};

    (void)fuzz_cut(&input, '\n');
    (void)fuzz_cut(&input, '\n');
    cli.arguments[cli.argument_count++] = "file.csv";
    cli.options[OPTION_KEY] = key && key[0] ? key : NULL;
    cli.options[OPTION_NUMBERS] = input.size % 2 ? "" : NULL;
    if (types[0])
        cli.given[cli.given_count++] =
            (struct cli_given){OPTION_TYPES, cli.options[OPTION_TYPES] = types};
    if (cli_source_read(&source, &cli, input) == CLI_DONE)
        array_each (const struct cli_record, record, source.records.items, source.records.count)
            ensure(!record->is_json || jsonscan_is_valid(record->value));
    cli_source_close(&source);
}

/* The metadata blocks of a backup, one in each line. */
static void fuzz_metadata(struct slice input)
{
    json_auto_t *saved = json_object();

    while (input.size > 0)
        cli_metadata_note(saved, fuzz_cut(&input, '\n'));
    (void)cli_metadata_restore(&cli, NULL, saved);
}

/* The rows of a backup. */
static void fuzz_rows(struct slice input)
{
    struct reader in = reader_over(input);

    for (struct row row; row_read(&in, &row) == STATUS_OK;) {
        struct row_info info = backup_row_info(&row, 0);

        ensure(info.extents.size <= info.body.size && info.body.size <= row.object.size);
    }
}

static void fuzz_close(void)
{
    scratch_remove(directory);
}

static void fuzz_open(void)
{
    json_object_seed(1);
    ensure((quiet = fopen("/dev/null", "w")));
    scratch_make(directory);
    ensure(atexit(fuzz_close) == 0);
    snprintf(home, sizeof home, "%s/gossamer", directory);
    ensure(mkdir(home, S_IRWXU) == 0);
    snprintf(home, sizeof home, "XDG_CONFIG_HOME=%s", directory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const parsers[])(struct slice) = {
        fuzz_variables, fuzz_url, fuzz_login, fuzz_words, fuzz_import, fuzz_metadata, fuzz_rows};
    static char *own[] = {home, "A=a", "EMPTY=", "LINES=a\nb", "NESTED=${A}", NULL};
    FILE *errors = stderr;
    char **variables = environ;

    if (size == 0 || size > TEXT_MAX)
        return 0;
    if (!quiet)
        fuzz_open();
    snprintf(text, sizeof text, "%.*s", FUZZ_TEXT(slice_of(data + 1, size - 1)));
    cli = (struct cli){.addresses = "peer"};
    stderr = quiet;
    environ = own; /* the input can name any variable */
    parsers[data[0] % (sizeof parsers / sizeof *parsers)](slice_of(data + 1, size - 1));
    stderr = errors;
    environ = variables;
    return 0;
}
