/* cli_restore_seeded.c: finds the rows of an archive that depend on the hash seed of their cluster,
 * and warns if they are restored into another one. A backup does not contain that secret. */
#include <time.h>

#include "cli_backup.h"
#include "crdt.h"
#include "date.h"
#include "rows.h"
#include "txn.h"

void cli_seeded_open(struct cli_seeded *seeded)
{
    *seeded = (struct cli_seeded){0};
    buffer_init(&seeded->sketches, ARCHIVE_BLOCK_MAX);
}

void cli_seeded_close(struct cli_seeded *seeded)
{
    buffer_close(&seeded->sketches);
}

/* The record of an idempotent write is named KEY 0 0 'I' HASH. A mutex has no hash. */
static bool seeded_is_idempotency_key(const struct row *row)
{
    size_t path = cli_row_key(row->name).size + 1;

    if (txn_is_record(row->ns))
        return !txn_is_record_row(row->ns, row->name);
    return row->name.size > path + 2 && row->name.data[path] == 0 &&
           row->name.data[path + 1] == 'I';
}

void cli_seeded_note(struct cli_seeded *seeded, struct row row, const struct crdt_object *object)
{
    struct crdt_hll hll;

    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].expires > seeded->retries_until_ms && seeded_is_idempotency_key(&row))
            seeded->retries_until_ms = object->values[i].expires;
    if (!(crdt_object_types(object) & 1u << CRDT_HLL))
        return;
    crdt_hll_of_object(&hll, object);
    row.object.size = 1; /* only the name is needed, but an object is never empty */
    if (!crdt_hll_is_portable(&hll))
        (void)cli_rows_append(&seeded->sketches, &row);
}

static bool seeded_is_same_cluster(const struct cli *cli, const json_t *header)
{
    json_t *self = cli_ask_peer(cli, "", "/v1/self");
    const char *id = json_object_get(header, "founding_id") ? "founding_id" : "cluster_id";
    bool is_same = json_equal(json_object_get(self, id), json_object_get(header, id));

    json_decref(self);
    return is_same;
}

void cli_seeded_report(const struct cli_seeded *seeded, const struct cli *cli, const json_t *header)
{
    struct reader in = reader_over(slice_of(seeded->sketches.data, seeded->sketches.size));
    bool may_be_retried = seeded->retries_until_ms > (uint64_t)time(NULL) * 1000;
    char until[24];

    if ((!may_be_retried && seeded->sketches.size == 0) || seeded_is_same_cluster(cli, header))
        return;
    if (may_be_retried) {
        date_rfc3339(seeded->retries_until_ms, until);
        fprintf(stderr,
                "warning: an Idempotency-Key is valid in one cluster only, and the backup comes "
                "from another. Until %.24s, its clients may still retry writes that it contains. "
                "Do not let them retry here: the writes would be applied again.\n",
                until);
    }
    if (seeded->sketches.size > 0)
        fputs("warning: an older version created these HyperLogLogs in another cluster. Their "
              "counts are correct, but an element that is added again counts twice. Delete and "
              "rebuild those that still receive elements:\n",
              stderr);
    for (struct row row; row_read(&in, &row) == STATUS_OK;) {
        struct slice key = cli_row_key(row.name);

        fprintf(stderr, "  %.*s/", (int)row.ns.size, (const char *)row.ns.data);
        cli_plain(stderr, key, false);
        fputs(key.size < row.name.size ? " (a field of this map)\n" : "\n", stderr);
    }
}
