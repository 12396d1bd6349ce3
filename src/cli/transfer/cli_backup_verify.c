/* cli_backup_verify.c: finds the archive that a command names, and checks all of it. */
#include "cli_backup.h"

#include "cli_destination.h"
#include "rows.h"

static int verify_locate(const struct cli *cli, char path[ARCHIVE_PATH_MAX])
{
    struct destination destination;
    int code;

    snprintf(path, ARCHIVE_PATH_MAX, "%s", cli->arguments[0]);
    if (!destination_is_path(path))
        return CLI_DONE;
    code = destination_open(&destination, path);
    if (code == CLI_DONE)
        code = destination_newest(&destination, cli, path);
    if (code == CLI_DONE && !cli->options[OPTION_VERIFY])
        fprintf(stderr, "note: the newest backup is %s\n", path);
    destination_close(&destination);
    return code;
}

/* An archive that was chosen as the newest of a destination must be the one that its name says. */
static bool verify_has_own_name(const struct cli *cli, const struct cli_backup_source *source)
{
    const char *id = cli_string(source->header, "id");

    return !destination_is_path(cli->arguments[0]) || (id && destination_has_id(source->path, id));
}

/* The newest backup lacks the keys that the cluster had lost before it. */
static void verify_warn_of_loss(const struct cli *cli, const json_t *header)
{
    const char *first = cli_string(header, "first_after_loss");
    struct destination destination;
    char path[ARCHIVE_PATH_MAX];

    if (!first || !destination_is_path(cli->arguments[0]))
        return;
    if (destination_open(&destination, cli->arguments[0]) == CLI_DONE &&
        destination_before(&destination, first, path))
        fprintf(stderr,
                "warning: the cluster may have lost keys before this backup; to get them back, "
                "restore %s\n",
                path);
    destination_close(&destination);
}

int cli_archive_verify(const struct cli *cli, struct cli_backup_source *source,
                       cli_archive_visit *visit, void *context)
{
    int code = cli_backup_key_read(cli, &source->key);
    enum status status = STATUS_BAD;
    struct chain_reader chain;
    enum archive_kind kind;
    struct slice bytes;

    if (code != CLI_DONE || (code = verify_locate(cli, source->path)) != CLI_DONE)
        return code;
    if (chain_open(&chain, source->path, source->key.bytes))
        while ((status = chain_next(&chain, &kind, &bytes)) == STATUS_OK) {
            if (kind == ARCHIVE_HEADER && !source->header)
                source->header = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
            source->is_torn |= kind == ARCHIVE_TORN;
            visit(context, kind, bytes);
        }
    if (status != STATUS_END)
        code =
            cli_fail(CLI_FAILURE,
                     cli->options[OPTION_VERIFY] ? NULL : "nothing was restored from this backup",
                     "%s", chain.archive.trouble);
    else if (!verify_has_own_name(cli, source))
        code = cli_fail(CLI_FAILURE, "name an archive that `gossamer backup --list` shows",
                        "%s was replaced by another backup", source->path);
    else if (source->is_torn && !cli->options[OPTION_FORCE])
        code = cli_fail(cli->options[OPTION_VERIFY] ? CLI_PARTIAL : CLI_CONFLICT,
                        "use another backup, or restore this one with --force",
                        "%s may contain part of a transaction, because clocks were wrong",
                        source->path);
    else
        verify_warn_of_loss(cli, source->header);
    source->totals = chain.totals;
    memcpy(source->salt, chain.archive.salt, sizeof(source->salt));
    chain_close(&chain);
    return code;
}

int cli_archive_reopen(const struct cli_backup_source *source, struct chain_reader *chain)
{
    if (!chain_open(chain, source->path, source->key.bytes))
        return cli_fail(CLI_FAILURE, NULL, "%s", chain->archive.trouble);
    if (memcmp(chain->archive.salt, source->salt, sizeof(source->salt)) != 0)
        return cli_fail(CLI_FAILURE, NULL, "%s was replaced after it was verified", source->path);
    return CLI_DONE;
}

static void verify_name_incomplete(void *context, const struct row *manifest)
{
    (void)context;
    cli_file_report("incomplete in the backup", manifest);
}

unsigned cli_archive_incomplete(struct backup_restore *restore)
{
    restore->base.on_incomplete = verify_name_incomplete;
    return backup_restore_incomplete(restore);
}

struct survey {
    struct backup_restore restore;
    const char *unseen; /* the namespace of --ns, until a row of it is found */
};

static void backup_survey(void *context, enum archive_kind kind, struct slice bytes)
{
    struct survey *survey = context;
    struct reader in = reader_over(bytes);

    for (struct row row; kind == ARCHIVE_ROWS && row_read(&in, &row) == STATUS_OK;) {
        (void)backup_restore_survey(&survey->restore, &row);
        if (survey->unseen && slice_equal(row.ns, slice_text(survey->unseen)))
            survey->unseen = NULL;
    }
}

int cli_backup_verify(const struct cli *cli)
{
    struct cli_backup_source source = {0};
    struct survey survey = {.unseen = cli->options[OPTION_NS]};
    const char *snapshot;
    unsigned incomplete;
    int code;

    cli_flow_prepare(&survey.restore.base, NULL);
    backup_restore_open(&survey.restore);
    code = cli_archive_verify(cli, &source, backup_survey, &survey);
    if (code == CLI_DONE && survey.unseen &&
        strcmp(CLI_TEXT(source.header, "namespace"), survey.unseen) != 0)
        code = cli_fail(CLI_NOT_FOUND, NULL, "%s is intact, but has no keys of the namespace %s",
                        source.path, survey.unseen);
    if (code == CLI_DONE)
        code = cli_flow_report(&survey.restore.base);
    if (code == CLI_DONE && (incomplete = cli_archive_incomplete(&survey.restore)) > 0)
        code =
            cli_fail(CLI_PARTIAL, "all other data in it can be restored", "%u %s incomplete in %s",
                     incomplete, incomplete == 1 ? "file is" : "files are", source.path);
    backup_restore_close(&survey.restore);
    if (code == CLI_DONE)
        cli_plan_report_verified(cli, &source);
    snapshot = cli_string(source.header, "snapshot");
    if (code == CLI_DONE && cli->is_json)
        code = cli_put_json(json_pack(
            "{s:o?, s:I, s:I, s:O?, s:O?, s:s?}", "file", json_string(source.path), "rows",
            (json_int_t)source.totals.rows, "bytes", (json_int_t)source.totals.bytes, "cluster_id",
            json_object_get(source.header, "cluster_id"), "date",
            json_object_get(source.header, "date"), "snapshot", snapshot));
    else if (code == CLI_DONE)
        printf("%s is intact: %llu rows, %.1f MB, from cluster %s, taken %s, %s%s\n", source.path,
               (unsigned long long)source.totals.rows, (double)source.totals.bytes / 1e6,
               CLI_TEXT(source.header, "cluster_id"), CLI_TEXT(source.header, "date"),
               snapshot ? "strong namespaces as of " : "without a snapshot",
               snapshot ? snapshot : "");
    json_decref(source.header);
    return code;
}
