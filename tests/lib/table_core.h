/* table_core.h: a stub of the node that stores one table. It applies requests one after the other,
 * as the owners of a strong key do. */
#ifndef GOSSAMER_TEST_TABLE_CORE_H
#define GOSSAMER_TEST_TABLE_CORE_H

#include "test.h"
#include "table.h"

struct table_core {
    uint64_t revision, latest; /* of the last request; of the last change */
    unsigned changes;          /* requests that were made */
    size_t size;               /* of the table; 0: there is none */
    uint8_t value[1u << 20], reply[1u << 20];
};

/* What hung on leases leaves nothing behind; any other table stays, empty. */
static inline bool table_core_is_over(const struct table *table)
{
    return table->entry_count + table->lease_count == 0 &&
           (table->event_count == 0 || table->events[table->event_count - 1].entry.lease != 0);
}

/* Does what a request asks for, and returns the reply. */
static inline struct slice table_core_change(struct table_core *core, struct slice request)
{
    static struct table table;
    static uint8_t before[sizeof core->value];
    struct writer reply = writer_over(core->reply, sizeof core->reply);
    struct writer out = writer_over(core->value, sizeof core->value);

    memcpy(before, core->value, core->size);
    assert_true(table_request_is_valid(request));
    assert_true(table_read(slice_of(before, core->size), &table));
    table.latest = core->latest;
    core->changes++;
    if (table_change(&table, request, ++core->revision, &reply)) {
        core->latest = core->revision;
        assert_in_range(table_encoded_max(&table), 1, sizeof core->value);
        table_write(&table, &out);
        core->size = table_core_is_over(&table) ? 0 : out.size;
    }
    return writer_done(&reply);
}

#endif
