/* cli_file.c: `gossamer file put`, `get`, `ls` and `rm`. */
#include "cli_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

/* Reports a finished transfer. */
static int file_report(const struct cli *cli, const char *verb, const struct file_name *name,
                       json_t *file)
{
    if (cli->is_json)
        return cli_put_json(json_incref(file));
    fprintf(stderr, "%s %s/", verb, name->bucket);
    cli_plain(stderr, slice_text(name->path), false);
    fprintf(stderr, " (%s bytes)\n", CLI_TEXT(file, "size"));
    return CLI_DONE;
}

/* Appends the name of the local file if the remote name is a bucket or a folder. */
static int put_name(const struct cli *cli, struct file_name *name)
{
    const char *source = cli->arguments[0], *invalid = NULL;

    if (!cli_file_base(name->path)[0])
        invalid = strcmp(source, "-") == 0 ? "standard input needs a file name"
                                           : cli_file_name_append(name, cli_file_base(source));
    if (!invalid && !cli_file_is_relative(name->path))
        invalid = "the path must not have an empty, \".\" or \"..\" segment";
    return invalid ? cli_fail(CLI_USAGE, cli->command->example, "cannot upload to \"%s\": %s",
                              cli->arguments[1], invalid)
                   : CLI_DONE;
}

/* Returns the size of the file that the data of a pipe would replace, and otherwise 0. */
static json_int_t put_size_replaced(struct file_client *client, const struct file_name *name,
                                    int fd)
{
    char url[CLI_URL_MAX];
    cli_reply_auto reply = {0};
    json_auto_t *page = NULL;
    const json_t *first;
    struct stat about;

    if (fstat(fd, &about) != 0 || !S_ISFIFO(about.st_mode))
        return 0;
    cli_file_list_url(name, false, "", url);
    if (cli_file_try(client, &(struct cli_request){.method = "GET", .path = url}, &reply) == 200)
        page = cli_reply_parse(&reply);
    first = json_array_get(json_object_get(page, "files"), 0);
    return cli_has_text(first, "path", name->path) ? cli_integer(first, "size") : 0;
}

/* The end of a pipe looks the same whether its writer has finished or failed. */
static void put_warn_if_shrunk(const json_t *file, json_int_t before)
{
    if (2 * cli_integer(file, "size") < before)
        fprintf(stderr,
                "warning: %lld bytes replaced a file of %lld; check that the program which wrote "
                "them succeeded\nhint: in a bucket with history, `gossamer file get --at TIME` "
                "reads the earlier file\n",
                cli_integer(file, "size"), before);
}

/* Waits until a pipe has data, and returns true if it is closed instead. */
static bool put_pipe_is_empty(int fd)
{
    struct pollfd pipe = {.fd = fd, .events = POLLIN};

    return poll(&pipe, 1, -1) == 1 && !(pipe.revents & POLLIN);
}

int cli_file_put(struct cli *cli)
{
    const char *source = cli->arguments[0];
    bool is_input = strcmp(source, "-") == 0;
    struct file_client client;
    struct file_name name;
    struct stat about;
    json_auto_t *file = NULL;
    json_int_t before;
    int fd, code = cli_file_begin(&client, cli, cli->arguments[1], &name);

    if (code == CLI_DONE && !is_input && stat(source, &about) == 0 && S_ISDIR(about.st_mode))
        code = cli_fail(CLI_USAGE, "use `gossamer file sync` to upload a directory",
                        "%s is a directory", source);
    if (code == CLI_DONE)
        code = put_name(cli, &name);
    if (code != CLI_DONE)
        return code;
    fd = is_input ? STDIN_FILENO : open(source, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return cli_fail(CLI_FAILURE, NULL, "cannot read %s: %s", source, strerror(errno));
    if (isatty(fd))
        fputs("Type the content, then press Enter and Ctrl-D.\n", stderr);
    client.type = cli_file_type(source);
    before = put_size_replaced(&client, &name, fd);
    if (before > 0 && put_pipe_is_empty(fd))
        code = cli_fail(CLI_USAGE, "to empty the file, upload /dev/null",
                        "the pipe is empty; nothing was changed");
    else
        code = cli_file_upload(&client, &name, fd, &file);
    if (!is_input)
        close(fd);
    if (code != CLI_DONE)
        return code;
    put_warn_if_shrunk(file, before);
    return file_report(cli, "uploaded", &name, file);
}

/* --- get */

static int get_into(struct file_client *client, const struct file_name *name, const char *folder,
                    const char *base, json_t **file)
{
    int directory, code;

    if (!cli_file_is_relative(base))
        return cli_fail(CLI_USAGE, "pass the name of a local file as the second argument",
                        "\"%s\" cannot be the name of a local file", base);
    directory = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return cli_fail(CLI_FAILURE, NULL, "cannot write to %s: %s", folder, strerror(errno));
    code = cli_file_save(client, name, directory, base, file);
    close(directory);
    return code;
}

/* `target` is what the user typed, so symbolic links in it are followed. */
static int get_to(struct file_client *client, const struct file_name *name, const char *target,
                  json_t **file)
{
    char path[PATH_MAX], folder[PATH_MAX];
    struct stat about;
    bool exists = stat(target, &about) == 0;
    const char *base;
    int fd, code;

    if (exists ? S_ISDIR(about.st_mode) : !cli_file_base(target)[0])
        return get_into(client, name, target, cli_file_base(name->path), file);
    if (exists && !S_ISREG(about.st_mode)) { /* a device or a pipe must not be replaced */
        fd = open(target, O_WRONLY | O_CLOEXEC);
        if (fd < 0)
            return cli_fail(CLI_FAILURE, NULL, "cannot write %s: %s", target, strerror(errno));
        code = cli_file_download(client, name, fd, file);
        close(fd);
        return code;
    }
    if (exists && realpath(target, path))
        target = path;
    base = cli_file_base(target);
    snprintf(folder, sizeof(folder), "%.*s.", (int)(base - target), target);
    return get_into(client, name, folder, base, file);
}

int cli_file_get(struct cli *cli)
{
    const char *target = cli->argument_count > 1 ? cli->arguments[1] : ".";
    bool is_output = strcmp(target, "-") == 0 || strcmp(target, "/dev/stdout") == 0;
    struct file_client client;
    struct file_name name;
    json_auto_t *file = NULL;
    int code = cli_file_begin(&client, cli, cli->arguments[0], &name);

    if (code != CLI_DONE || (code = cli_time_option(cli)) != CLI_DONE)
        return code;
    if (!name.path[0] || (!cli_file_base(name.path)[0] && cli->argument_count == 1))
        return cli_fail(CLI_USAGE, "use `gossamer file sync --download` for a bucket or a folder",
                        "expected BUCKET/PATH, got \"%s\"", cli->arguments[0]);
    if (is_output)
        cli->is_json = false; /* an error document would be mistaken for content */
    code = is_output ? cli_file_download(&client, &name, STDOUT_FILENO, &file)
                     : get_to(&client, &name, target, &file);
    if (code == CLI_DONE && file && !is_output)
        return file_report(cli, "downloaded", &name, file);
    return code;
}

/* --- ls */

struct ls_output {
    json_t *whole; /* all pages so far, with -o json; otherwise NULL */
    size_t count;
};

static int ls_visit(void *context, json_t *page)
{
    static const struct cli_column columns[] = {
        {"PATH", "path", false}, {"SIZE", "size", true}, {"MODIFIED", "modified", false}};
    struct ls_output *output = context;
    json_auto_t *rows = NULL;
    json_t *row;
    int code = CLI_DONE;
    size_t at;

    if (output->whole) {
        (void)json_array_extend(json_object_get(output->whole, "prefixes"),
                                json_object_get(page, "prefixes"));
        return cli_file_collect(json_object_get(output->whole, "files"), page);
    }
    rows = cli_file_rows(page);
    json_array_foreach (rows, at, row)
        cli_past(row, "modified");
    if (json_array_size(rows) > 0)
        code = (output->count ? cli_table_more : cli_table)(rows, columns, 3);
    output->count += json_array_size(rows);
    (void)fflush(stdout);
    return code;
}

static int ls_buckets(const struct cli *cli)
{
    json_auto_t *json = NULL, *buckets = json_array();
    json_t *space;
    size_t at;
    int code;

    if (cli->options[OPTION_RECURSIVE] || cli->options[OPTION_AT])
        return cli_fail(CLI_USAGE, cli->command->example, "--recursive and --at need a bucket");
    code = cli_get_json(cli, "/v1/namespaces", &json, NULL);
    json_array_foreach (json_object_get(json, "namespaces"), at, space)
        if (cli_has_text(space, "conflict", "strong") && CLI_TEXT(space, "namespace")[0] != '_' &&
            !json_is_false(json_object_get(space, "bucket")))
            (void)json_array_append(buckets, json_object_get(space, "namespace"));
    if (code != CLI_DONE || cli->is_json)
        return code == CLI_DONE ? cli_put_json(json_pack("{s:O}", "buckets", buckets)) : code;
    json_array_foreach (buckets, at, space)
        cli_print("%s/\n", json_string_value(space));
    if (json_array_size(buckets) == 0)
        fputs("note: there are no buckets; `gossamer file put` creates one\n", stderr);
    return CLI_DONE;
}

static int ls_files(struct cli *cli)
{
    struct ls_output output = {0};
    struct file_listing listing = {.is_recursive = cli->options[OPTION_RECURSIVE] != NULL,
                                   .visit = ls_visit,
                                   .context = &output};
    struct file_client client;
    struct file_name prefix;
    int code = cli_file_begin(&client, cli, cli->arguments[0], &prefix);

    if (code != CLI_DONE || (code = cli_time_option(cli)) != CLI_DONE)
        return code;
    if (cli->is_json)
        output.whole = json_pack("{s:[], s:[]}", "files", "prefixes");
    code = cli_file_list(&client, &prefix, &listing);
    if (code == CLI_DONE && cli->is_json)
        return cli_put_json(output.whole);
    json_decref(output.whole);
    if (code == CLI_DONE && output.count == 0)
        fprintf(stderr, "note: no file starts with %s\n", cli->arguments[0]);
    return code;
}

int cli_file_ls(struct cli *cli)
{
    return cli->argument_count == 0 ? ls_buckets(cli) : ls_files(cli);
}

/* --- rm */

static int rm_find_folder(struct file_client *client, struct file_name *name, json_t *files)
{
    struct file_listing listing = {
        .is_recursive = true, .visit = cli_file_collect, .context = files};
    const char *invalid = cli_file_name_folder(name);
    int code =
        invalid ? cli_fail(CLI_USAGE, NULL, "%s", invalid) : cli_consent_possible(client->cli);

    if (code == CLI_DONE)
        code = cli_file_list(client, name, &listing);
    if (code != CLI_DONE || json_array_size(files) == 0)
        return code;
    return cli_consent(client->cli, "This will delete %zu files in %s/%s, starting with %s.",
                       json_array_size(files), name->bucket, name->path,
                       cli_file_text(json_array_get(files, 0), "path"));
}

/* Deleting a missing file succeeds, so only another listing shows that the folder is empty. */
static int rm_verify(struct file_client *client, const struct file_name *folder)
{
    json_t *files = json_array();
    struct file_listing listing = {
        .is_recursive = true, .visit = cli_file_collect, .context = files};
    int code = cli_file_list(client, folder, &listing);

    if (code == CLI_DONE && json_array_size(files) > 0)
        code = cli_fail(CLI_PARTIAL, "another client may be uploading files",
                        "the folder still contains %s",
                        cli_file_text(json_array_get(files, 0), "path"));
    json_decref(files);
    return code;
}

static int rm_folder(struct file_client *client, struct file_name *name)
{
    const struct cli *cli = client->cli;
    json_t *files = json_array();
    int code = rm_find_folder(client, name, files);
    size_t count = json_array_size(files), done;
    struct file_batch batch = {
        .items = files, .step = cli_file_delete_step, .context = name, .label = "deleting"};

    if (code == CLI_DONE && count == 0)
        code = cli_fail(CLI_NOT_FOUND, "omit --recursive to delete a single file",
                        "there are no files in %s/%s", name->bucket, name->path);
    if (code == CLI_DONE)
        code = cli_file_batch(client, &batch);
    done = batch.done;
    json_decref(files);
    if (code != CLI_DONE)
        return done == 0 ? code
                         : cli_fail(CLI_PARTIAL, "run the same command again to continue",
                                    "deleted only %zu of %zu files", done, count);
    code = rm_verify(client, name);
    if (code != CLI_DONE)
        return code;
    if (cli->is_json)
        return cli_put_json(json_pack("{s:I}", "deleted", (json_int_t)done));
    fprintf(stderr, "deleted %zu file%s in %s\n", done, done == 1 ? "" : "s", cli->arguments[0]);
    return CLI_DONE;
}

int cli_file_rm(struct cli *cli)
{
    static const char hint[] = "use --recursive to delete all files in a folder or a bucket";
    struct file_client client;
    struct file_name name;
    int code = cli_file_begin(&client, cli, cli->arguments[0], &name);

    if (code != CLI_DONE)
        return code;
    if (cli->options[OPTION_RECURSIVE])
        return rm_folder(&client, &name);
    if (!name.path[0])
        return cli_fail(CLI_USAGE, hint, "expected BUCKET/PATH, got \"%s\"", cli->arguments[0]);
    if (cli_file_is_missing(&client, &name))
        return cli_fail(CLI_NOT_FOUND, hint, "there is no file %s", cli->arguments[0]);
    code = cli_file_delete(&client, &name);
    if (code == CLI_DONE && cli->is_json)
        return cli_put_json(json_pack("{s:i}", "deleted", 1));
    if (code == CLI_DONE)
        fprintf(stderr, "deleted %s\n", cli->arguments[0]);
    return code;
}
