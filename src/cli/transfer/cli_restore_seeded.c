/* cli_restore_seeded.c: finds the rows of an archive that depend on the hash seed of their cluster,
 * and warns if they are restored into another one. A backup does not contain that secret. */

#include "cli_backup.h"
#include "date.h"
#include "rows.h"

void cli_seeded_note(struct cli_seeded *seeded, struct row row, const struct crdt_object *object)
{
    struct row_retry retry;
    struct crdt_hll hll;

    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].expires > seeded->retries_until_ms && row_is_retry(&row) &&
            !row_retry_read(row.ns, object->values[i].meta, object->values[i].body, &retry))
            seeded->retries_until_ms = object->values[i].expires;
    if (!(crdt_object_types(object) & 1u << CRDT_HLL))
        return;
    crdt_hll_of_object(&hll, object);
    row.object.size = 1; /* only the name is needed, but an object is never empty */
    if (!crdt_hll_is_portable(&hll))
        (void)backup_rows_append(&seeded->sketches, &row);
}

void cli_seeded_report(const struct cli_seeded *seeded)
{
    struct reader in = reader_over(buffer_slice(&seeded->sketches));
    bool may_be_retried = seeded->retries_until_ms > cli_cluster_ms();
    char until[24];

    if (may_be_retried) {
        date_rfc3339(seeded->retries_until_ms, until);
        fprintf(stderr,
                "warning: an older version took part in writes with an Idempotency-Key, which "
                "their clients may retry until %.24s. If the backup is from another cluster, do "
                "not let them retry here: the writes would be applied again.\n",
                until);
    }
    if (seeded->sketches.size > 0)
        fputs("warning: an older version created these HyperLogLogs. Their counts are correct, "
              "but if the backup is from another cluster, an element that is added again counts "
              "twice. In that case, delete and rebuild those that still receive elements:\n",
              stderr);
    for (struct row row; row_read(&in, &row) == STATUS_OK;) {
        struct slice key = backup_row_key(row.name);

        fprintf(stderr, "  %.*s/", (int)row.ns.size, (const char *)row.ns.data);
        cli_plain(stderr, key, false);
        fputs(key.size < row.name.size ? " (a field of this map)\n" : "\n", stderr);
    }
}
