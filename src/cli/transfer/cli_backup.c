/* cli_backup.c: everything a cluster holds, or one namespace of it, into an archive, page by page
 * through any peer. A page that cannot be read at a quorum is asked for again, through the next
 * address if there are several; if it stays so the backup fails and leaves no file behind. */
#include "cli_backup.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "cli_destination.h"
#include "cli_s3.h"
#include "date.h"

#define ROW_OVERHEAD 100 /* bytes of a row beside its value, roughly */
#define FULL_EVERY 7     /* the default of --full-every */

/* One run of `gossamer backup`. */
struct backup {
    const struct cli *cli;
    struct cli_backup_key key;
    unsigned long keep;   /* backups; 0 keeps all */
    bool has_destination; /* otherwise, the argument is a file */
    struct destination destination;
    struct destination_plan plan;
    struct chain_writer writer;
    struct cli_snapshot snapshot;
    uint64_t loss_ms; /* the cluster's last loss before the first row was read; 0: none is known */
    unsigned incomplete; /* large files that lack chunks in the archive */
    bool has_misdated;   /* some strong keys could not be read at the time of the snapshot */
};

/* --- showing */

const char *cli_backup_note(const struct archive_totals *totals, double started_s, char room[80])
{
    double took = cli_now_s() - started_s;

    snprintf(room, 80, "%llu rows, %.1f MB, %.1f MB/s", (unsigned long long)totals->rows,
             (double)totals->bytes / 1e6, took > 0 ? (double)totals->bytes / 1e6 / took : 0);
    return room;
}

/* --- the header */

/* What the archive says about itself. NULL: told already. */
static json_t *backup_header(const struct cli *cli, int *code)
{
    time_t now = (time_t)(cli_cluster_ms() / 1000);
    struct tm utc;
    char date[32];
    json_auto_t *self = NULL;
    json_t *header = NULL;

    *code = cli_get_json(cli, "/v1/self", &self, NULL);
    if (*code != CLI_DONE)
        return NULL;
    (void)gmtime_r(&now, &utc);
    strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%SZ", &utc);
    header = json_pack(
        "{s:s, s:i, s:O?, s:O*, s:O?, s:s, s:s?, s:s}", "program", "gossamer", "format", 1,
        "cluster_id", json_object_get(self, "cluster_id"), "founding_id",
        json_object_get(self, "founding_id"), "version", json_object_get(self, "version"), "date",
        date, "namespace", cli->options[OPTION_NS], "promise",
        "contains every write acknowledged before this date, and possibly some later ones");
    (void)json_object_set(header, "listeners", json_object_get(self, "listeners"));
    return header;
}

/* Returns about how many bytes the rows have before compression, or UINT64_MAX if the peers' counts
 * are missing or incomplete. */
static uint64_t backup_estimate(const struct cli *cli)
{
    json_auto_t *counts = cli_census_counted(cli);
    json_t *list = json_object_get(counts, "namespaces"), *space;
    bool is_complete = list && !cli_is_true(counts, "truncated") &&
                       !cli_is_true(counts, "counting") && cli_integer(counts, "peers_silent") == 0;
    uint64_t bytes = 0;
    size_t at;

    json_array_foreach (list, at, space) {
        bytes += (uint64_t)cli_integer(space, "bytes") +
                 (uint64_t)cli_integer(space, "keys") * ROW_OVERHEAD;
    }
    return is_complete ? bytes : UINT64_MAX;
}

/* Refuses to overwrite an archive of another cluster, or with another key, unless the user has
 * confirmed it. After the loss of a cluster, a script would otherwise destroy its last backup. */
static int backup_check_replaced(const struct backup *backup, const json_t *header)
{
    const char *path = backup->cli->arguments[0];
    bool is_encrypted = archive_may_be_encrypted(path);
    json_auto_t *old = destination_header(path, is_encrypted ? backup->key.bytes : NULL);
    const json_t *cluster = json_object_get(old, "founding_id");
    bool is_superseded =
        old ? !cluster || json_equal(cluster, json_object_get(header, "founding_id"))
            : !is_encrypted;

    if (is_superseded || backup->cli->options[OPTION_YES] || cli_is_asked(backup->cli))
        return CLI_DONE;
    return cli_fail(CLI_CONFLICT, "choose another file name, or pass --yes",
                    "the backup in %s %s; it was not overwritten", path,
                    old ? "is from another cluster" : "has another key");
}

static int backup_create(struct backup *backup, const json_t *header)
{
    struct destination_plan *plan = &backup->plan;
    char text[32];
    int code = CLI_DONE;

    plan->cluster = cli_string(header, "founding_id");
    if (!plan->cluster && backup->cli->options[OPTION_KEEP])
        return cli_fail(CLI_CONFLICT, "wait until the peer has joined, or omit --keep",
                        "the peer does not report which cluster it belongs to, so --keep could "
                        "delete the backups of another one");
    if (!plan->cluster) /* the peer has no cluster yet */
        plan->cluster = cli_text(header, "cluster_id", text);
    plan->ns = backup->cli->options[OPTION_NS];
    plan->key = backup->key.bytes;
    plan->needs_plain = !backup->key.bytes && !backup->cli->options[OPTION_NO_ENCRYPTION];
    if (backup->has_destination)
        code = destination_plan(&backup->destination, plan);
    else
        snprintf(plan->path, sizeof(plan->path), "%s", backup->cli->arguments[0]);
    if (!backup->has_destination && archive_identify(plan->path) == STATUS_OK)
        code = backup_check_replaced(backup, header);
    if (code != CLI_DONE || chain_create(&backup->writer, plan->path, backup->key.bytes,
                                         plan->parent[0] ? plan->parent : NULL))
        return code;
    return cli_fail(CLI_FAILURE,
                    plan->parent[0] ? "a backup without --incremental needs no earlier one" : NULL,
                    "%s", backup->writer.archive.trouble);
}

/* Records in the header which loss of data precedes this backup. After a failure, --keep takes the
 * backup for an earlier one. */
static void backup_note_loss(struct backup *backup, json_t *header)
{
    json_auto_t *cluster = cli_get_quietly(backup->cli, "/v1/cluster");
    json_t *loss = json_object_get(cluster, "last_loss");

    if (json_is_string(loss) &&
        date_read_rfc3339(slice_text(json_string_value(loss)), &backup->loss_ms))
        destination_note_loss(&backup->destination, header, loss, backup->key.bytes);
}

/* Writes the header, and sets `spaces` to the cluster's namespaces. The snapshot is opened only
 * after the ancestors of an incremental backup were read, which may take long. */
static int backup_begin(struct backup *backup, json_t **spaces)
{
    struct archive *archive = &backup->writer.archive;
    int code = CLI_DONE;
    json_auto_t *header = backup_header(backup->cli, &code);
    char *text;

    if (code == CLI_DONE)
        code = backup_create(backup, header);
    if (code == CLI_DONE && archive->s3)
        archive->s3->part_size = cli_s3_part_size(backup_estimate(backup->cli));
    if (code == CLI_DONE && backup->has_destination)
        backup_note_loss(backup, header);
    if (code == CLI_DONE)
        *spaces = cli_settings_list(backup->cli, &code);
    if (code == CLI_DONE && cli_settings_have_strong(backup->cli, *spaces))
        code = cli_snapshot_open(&backup->snapshot, backup->cli);
    if (backup->snapshot.time[0])
        (void)json_object_set_new(header, "snapshot", json_string(backup->snapshot.time));
    (void)json_object_set_new(header, "format", json_integer(archive_version(archive)));
    if (backup->has_destination)
        (void)json_object_set_new(header, "id", json_string(backup->destination.added.id));
    text = json_dumps(header, JSON_COMPACT);
    if (code == CLI_DONE && !text)
        code = cli_out_of_memory();
    if (code == CLI_DONE && !archive_put(archive, ARCHIVE_HEADER, slice_text(text)))
        code = cli_fail(CLI_FAILURE, NULL, "%s", archive->trouble);
    free(text);
    return code;
}

/* --- the rows */

static bool backup_check_written(const struct chain_writer *writer, bool is_written)
{
    if (!is_written)
        (void)cli_fail(CLI_FAILURE, NULL, "%s", writer->archive.trouble);
    return is_written;
}

static bool backup_put_block(void *context, struct slice rows)
{
    struct chain_writer *writer = context;
    buffer_auto copy = {.max = SIZE_MAX};

    if (writer->archive.is_encrypted)
        return backup_check_written(writer, chain_put(writer, rows));
    if (buffer_append(&copy, rows.data, rows.size) && cli_redact_rows(&copy))
        return backup_check_written(writer, chain_put(writer, buffer_slice(&copy)));
    (void)cli_out_of_memory();
    return false;
}

static bool backup_put_scan_end(void *writer)
{
    return backup_check_written(writer, chain_end_scan(writer));
}

static void backup_name_incomplete(void *context, const struct row *manifest)
{
    (void)context;
    cli_file_report("incomplete", manifest);
}

/* Runs the flow, and shows its progress after each page. */
static int backup_drive(struct backup *backup, struct backup_save *save)
{
    const struct op *op = &save->base.flow.op;
    bool has_op = backup_save_start(save);
    double started = cli_now_s();
    unsigned long done = 0;
    struct cli_bar bar;
    int code = CLI_DONE;
    char note[80];

    cli_bar_begin(&bar, "backup", 1);
    while (has_op) {
        struct cli_exchange exchange;

        code = cli_op_run(backup->cli, op, &exchange);
        if (code == CLI_DONE && op->scan.is_onward) {
            done = exchange.result.scan.partition;
            bar.total = exchange.result.scan.partition_count;
        }
        has_op = code == CLI_DONE && cli_flow_resume(&save->base, &exchange);
        if (code == CLI_DONE)
            code = cli_flow_report(&save->base);
        cli_exchange_close(&exchange);
        bar.note = cli_backup_note(&backup->writer.totals, started, note);
        if (!has_op || op->scan.is_onward)
            cli_bar_show(&bar, done, code == CLI_DONE && !has_op);
    }
    return code;
}

static int backup_rows(struct backup *backup)
{
    const char *ns = backup->cli->options[OPTION_NS];
    struct backup_save save = {.base.on_incomplete = backup_name_incomplete,
                               .ns = ns ? slice_text(ns) : SLICE_NONE,
                               .snapshot = backup->snapshot.at,
                               .put = backup_put_block,
                               .end_scan = backup_put_scan_end};
    int code;

    cli_flow_prepare(&save.base, &backup->writer);
    code = backup_drive(backup, &save);
    if (save.later > 0)
        fprintf(stderr,
                "warning: the backup has a later state than its snapshot for %llu %s, whose "
                "version was deleted through S3 meanwhile or was dated by a wrong clock\n",
                (unsigned long long)save.later, save.later == 1 ? "key" : "keys");
    backup->incomplete = save.incomplete;
    backup->has_misdated = save.has_misdated;
    backup_save_close(&save);
    return code;
}

/* --- commands */

/* A misspelt namespace is found out before all partitions are read for it. */
static int backup_nothing(const struct cli *cli)
{
    const char *ns = cli->options[OPTION_NS];
    char hint[CLI_HINT_MAX];

    return cli_fail(CLI_NOT_FOUND, cli_census_hint(cli, ns, cli->timeout_ms, hint),
                    "namespace \"%s\" is empty", ns);
}

/* Only an earlier backup is overwritten. It may be the only one, so a user at a terminal is asked.
 */
static int backup_consent(const struct backup *backup)
{
    const struct cli *cli = backup->cli;
    const char *path = cli->arguments[0],
               *hint = "choose another file name, or remove the file first";
    struct stat before;
    enum status status;

    if (stat(path, &before) != 0)
        return errno == ENOENT
                   ? CLI_DONE
                   : cli_fail(CLI_FAILURE, NULL, "cannot write %s: %s", path, strerror(errno));
    if (!S_ISREG(before.st_mode) || before.st_size == 0)
        return CLI_DONE;
    status = archive_identify(path);
    if (status == STATUS_BAD)
        return cli_fail(CLI_FAILURE, hint,
                        "%s exists and is not a Gossamer backup; it was not overwritten", path);
    if (status != STATUS_OK)
        return cli_fail(CLI_FAILURE, hint,
                        "%s exists and cannot be read (%s); it was not overwritten", path,
                        strerror(errno));
    if (destination_is_member(path))
        return cli_fail(CLI_USAGE,
                        "name its directory to add a backup, or pass --verify to check it",
                        "%s belongs to a series of backups; it was not overwritten", path);
    if (!backup->key.bytes && archive_may_be_encrypted(path))
        return cli_fail(CLI_USAGE, "pass --key-file, choose another file name, or remove the file",
                        "%s is encrypted, but the new backup has no key; it was not overwritten",
                        path);
    return cli_consent(cli, "This will overwrite %s (%lld bytes).", path,
                       (long long)before.st_size);
}

static int backup_options(struct backup *backup)
{
    const char *const *options = backup->cli->options, *path = backup->cli->arguments[0];
    const char *keep = options[OPTION_KEEP], *every = options[OPTION_FULL_EVERY];
    unsigned long *length = &backup->plan.length_max;
    bool adds = keep || options[OPTION_INCREMENTAL];

    if (strcmp(path, "now") == 0 || strcmp(path, "show") == 0 || strcmp(path, "off") == 0)
        return cli_fail(CLI_USAGE, "for a file with this name, put ./ before it",
                        "did you mean the command \"backups %s\"?", path);
    *length = options[OPTION_INCREMENTAL] ? FULL_EVERY : 1;
    backup->has_destination = destination_is_path(path);
    if (adds + !!options[OPTION_VERIFY] + !!options[OPTION_LIST] > 1)
        return cli_fail(CLI_USAGE, NULL,
                        "--verify and --list cannot be combined with each other, or with --keep or "
                        "--incremental");
    if (!backup->has_destination &&
        (adds || options[OPTION_LIST] || (cli_s3_is_url(path) && !options[OPTION_VERIFY])))
        return cli_fail(
            CLI_USAGE,
            cli_s3_is_url(path)
                ? "name a prefix without the ending .gossamer; the command names the archives"
                : "name a directory that exists, or s3://BUCKET/PREFIX",
            "%s is not a destination for backups", path);
    if (options[OPTION_NO_ENCRYPTION] && options[OPTION_KEY_FILE])
        return cli_fail(CLI_USAGE, NULL, "give either --key-file or --no-encryption");
    if (options[OPTION_FORCE] && !keep)
        return cli_fail(CLI_USAGE, NULL, "--force needs --keep");
    if (keep && (!cli_number(keep, 1000000, &backup->keep) || backup->keep == 0))
        return cli_fail(CLI_USAGE, NULL, "--keep takes a number of backups from 1 to 1000000");
    if (every && (!options[OPTION_INCREMENTAL] || !cli_number(every, CHAIN_LENGTH_MAX, length) ||
                  *length == 0))
        return cli_fail(CLI_USAGE, NULL,
                        "--full-every needs --incremental and a number from 1 to %u",
                        CHAIN_LENGTH_MAX);
    return CLI_DONE;
}

static bool backup_is_torn(const struct backup *backup)
{
    return backup->snapshot.has_clock_error || backup->has_misdated;
}

/* A partial backup gets a name of its own if it would overwrite a file, which may be better. */
static bool backup_finish(struct backup *backup)
{
    struct archive *archive = &backup->writer.archive;
    size_t size = strlen(archive->path);

    if ((backup_is_torn(backup) || backup->incomplete > 0) && !backup->has_destination &&
        archive_identify(archive->path) == STATUS_OK) {
        snprintf(archive->path + size, sizeof(archive->path) - size, ".%08x", randombytes_random());
        memcpy(backup->plan.path, archive->path, sizeof(archive->path));
    }
    return (!backup_is_torn(backup) || archive_put(archive, ARCHIVE_TORN, slice_text(""))) &&
           chain_finish(&backup->writer);
}

static int backup_write(struct backup *backup)
{
    const struct cli *cli = backup->cli;
    struct chain_writer *writer = &backup->writer;
    json_auto_t *spaces = NULL;
    int code = backup_begin(backup, &spaces);
    uint64_t size = writer->archive.at;
    bool may_be_empty;

    if (code == CLI_DONE)
        code = cli_settings_put(cli, spaces, &writer->archive);
    may_be_empty = !cli->options[OPTION_NS] || writer->archive.at > size; /* it has settings */
    if (code == CLI_DONE && !may_be_empty && cli_census_is_empty(cli, cli->options[OPTION_NS]))
        code = backup_nothing(cli);
    if (code == CLI_DONE && !cli->options[OPTION_NS])
        code = cli_metadata_put(cli, &writer->archive);
    if (code == CLI_DONE)
        code = backup_rows(backup);
    cli_snapshot_close(&backup->snapshot);
    if (code == CLI_DONE && !may_be_empty && writer->totals.rows == 0)
        code = backup_nothing(cli);
    if (code == CLI_DONE && !backup_finish(backup))
        code = cli_fail(CLI_FAILURE, NULL, "%s", writer->archive.trouble);
    return code == CLI_DONE && backup->has_destination ? destination_confirm(&backup->destination)
                                                       : code;
}

static int backup_report(const struct backup *backup)
{
    const struct destination_plan *plan = &backup->plan;
    const struct chain_writer *writer = &backup->writer;
    const char *time = backup->has_misdated ? "" : backup->snapshot.time;
    int code = CLI_DONE;

    if (backup->cli->is_json)
        code = cli_put_json(json_pack(
            "{s:o?, s:I, s:I, s:I, s:o*, s:s?}", "file", json_string(plan->path), "rows",
            (json_int_t)writer->totals.rows, "bytes", (json_int_t)writer->totals.bytes, "packed",
            (json_int_t)writer->archive.at, "parent",
            plan->parent[0] ? json_string(plan->parent) : NULL, "snapshot", time[0] ? time : NULL));
    else
        printf("%s: %llu rows, %.1f MB, %.1f MB %s%s%s\n", plan->path,
               (unsigned long long)writer->totals.rows, (double)writer->totals.bytes / 1e6,
               (double)writer->archive.at / 1e6,
               plan->parent[0] ? "of compressed changes" : "compressed",
               time[0] ? ", strong namespaces as of " : "", time);
    fflush(stdout);
    if (code == CLI_DONE && backup->incomplete > 0)
        code = cli_fail(CLI_PARTIAL,
                        "all other data is in the backup; if these files cannot be downloaded "
                        "either, upload them again or delete them",
                        "%u %s incomplete in the backup, because chunks are missing from the "
                        "cluster or were replaced too often",
                        backup->incomplete, backup->incomplete == 1 ? "file is" : "files are");
    if (code == CLI_DONE && backup_is_torn(backup))
        code = cli_fail(
            CLI_PARTIAL,
            backup->has_misdated
                ? "correct the clocks. If they were ahead, set history=off, write the keys that "
                  "are "
                  "dated in the future again, and turn history on again"
                : "make sure that most peers' clocks are right, and back up again a minute later",
            "the backup was written, but its strong namespaces are not from one moment");
    return code;
}

/* Fails while the cluster warns that it has lost rows, which only the older backups may have.
 * Otherwise sets `loss_ms` to when it last lost any, or to 0. */
static int backup_check_loss(const struct cli *cli, uint64_t *loss_ms)
{
    json_auto_t *cluster = NULL;
    json_t *warning;
    int code = cli_get_json(cli, "/v1/cluster", &cluster, NULL);
    const char *loss = cli_string(cluster, "last_loss");
    size_t at;

    *loss_ms = 0;
    if (code == CLI_DONE && (!json_is_array(json_object_get(cluster, "warnings")) ||
                             (loss && !date_read_rfc3339(slice_text(loss), loss_ms))))
        code = cli_not_a_peer("the response does not describe a cluster, so no backup was deleted");
    json_array_foreach (json_object_get(cluster, "warnings"), at, warning) {
        const char *kind = cli_string(warning, "code");

        if (kind && strcmp(kind, "rows-lost") == 0)
            code = cli_fail(CLI_PARTIAL,
                            "see `gossamer status`; restore what is missing, then restart the peer "
                            "that it names",
                            "the backup was written, but no older one was deleted, because the "
                            "cluster may have lost rows");
    }
    return code;
}

static int backup_prune(struct backup *backup)
{
    struct destination *destination = &backup->destination;
    const struct destination_entry *spare_before = NULL;
    unsigned long spared = 0;
    uint64_t loss_ms;
    char date[24], path[ARCHIVE_PATH_MAX] = "FILE", hint[ARCHIVE_PATH_MAX + 96];
    int code = backup_check_loss(backup->cli, &loss_ms);

    if (loss_ms > 0 && loss_ms != backup->loss_ms)
        spare_before = &destination->added; /* the loss happened while this backup ran */
    else if (backup->loss_ms > 0)
        spare_before = &destination->after_loss;
    destination->is_plain = !backup->key.bytes;
    if (code == CLI_DONE)
        code = destination_prune(destination, backup->keep,
                                 backup->cli->options[OPTION_FORCE] ? NULL : spare_before, &spared);
    if (code != CLI_DONE || spared == 0 || !spare_before)
        return code;
    date_rfc3339(loss_ms > 0 ? loss_ms : backup->loss_ms, date);
    (void)destination_before(destination, spare_before->name, path);
    snprintf(hint, sizeof(hint), "run `gossamer restore %s`, then add --force once to delete them",
             path);
    return cli_fail(CLI_PARTIAL, hint,
                    "the backup was written, but %lu older %s not deleted, because the cluster may "
                    "have lost rows at %.24s",
                    spared, spared == 1 ? "one was" : "ones were", date);
}

/* A partial backup deletes no older ones, because those may be better. */
static int backup_run(struct backup *backup)
{
    int code = cli_backup_key_read(backup->cli, &backup->key);

    if (code == CLI_DONE && !backup->has_destination)
        code = backup_consent(backup);
    if (code == CLI_DONE) {
        cli_cluster_time_learn(backup->cli);
        code = backup_write(backup);
    }
    if (code == CLI_DONE)
        code = backup_report(backup);
    if (code == CLI_DONE && backup->keep > 0)
        code = backup_prune(backup);
    chain_writer_close(&backup->writer);
    return code;
}

int cli_backup(struct cli *cli)
{
    struct backup backup = {.cli = cli};
    int code = backup_options(&backup);

    if (code == CLI_DONE && cli->options[OPTION_VERIFY])
        return cli_backup_verify(cli);
    if (code == CLI_DONE && backup.has_destination)
        code = destination_open(&backup.destination, cli->arguments[0]);
    if (code == CLI_DONE)
        code = cli->options[OPTION_LIST] ? destination_print(&backup.destination, cli)
                                         : backup_run(&backup);
    destination_close(&backup.destination);
    return code;
}
