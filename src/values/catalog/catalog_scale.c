/* catalog_scale.c: services whose load has been outside a band for so long that somebody should
 * start or end instances.
 *
 *   in the band --> above or below it --after--> call --pause--> call, if it still is ...
 *
 * All peers that have somebody to call follow every service alike, and the lowest of them that
 * lives makes the calls. When it dies the next one knows what it knew. */
#include <stdlib.h>

#include "catalog.h"

/* A service that is outside the band, or somebody was called for lately. */
struct scale_row {
    struct list in_rows; /* in the order of the catalog */
    enum scale_side side;
    instant since;   /* it is on this side */
    instant rest;    /* until then nobody is called again */
    uint64_t number; /* of the last call; 0: none */
    uint8_t size;
    uint8_t name[SERVICE_NAME_MAX];
};

static void row_drop(struct scale_row *row)
{
    list_remove(&row->in_rows);
    free(row);
}

/* The row of a service; those before it are of services that are gone. NULL: there is none. */
static struct scale_row *row_find(struct scales *scales, struct list **at, struct slice name)
{
    while (*at != &scales->rows) {
        struct scale_row *row = list_entry(*at, struct scale_row, in_rows);
        int order = service_name_compare(slice_of(row->name, row->size), name);

        if (order > 0)
            return NULL;
        *at = (*at)->next;
        if (order == 0)
            return row;
        row_drop(row);
    }
    return NULL;
}

static struct scale_row *row_new(struct list *before, struct slice name)
{
    struct scale_row *row = calloc(1, sizeof(*row));

    if (!row)
        return NULL; /* the next look tries it again */
    row->size = (uint8_t)name.size;
    memcpy(row->name, name.data, name.size);
    list_push_back(before, &row->in_rows);
    return row;
}

/* Instances that have just crashed are wanted: without them there are not too many, and if nobody
 * is left to say a load, it is what it was. */
static enum scale_side side_of(const struct scale_look *look, const struct service_load *load,
                               enum scale_side before)
{
    if (load->mean == LOAD_UNKNOWN)
        return load->lost > 0 ? before : SCALE_FITS;
    if (load->mean > look->high)
        return SCALE_ABOVE;
    return load->mean < look->low && load->lost == 0 ? SCALE_BELOW : SCALE_FITS;
}

/* Whether this is the lowest of the peers that live and can call. */
static bool look_calls(const struct scale_look *look)
{
    catalog_peer_each (peer, look->catalog)
        if (peer->is_alive && peer->is_scaler)
            return peer->id8 == look->self;
    return false;
}

void scales_look(struct scales *scales, const struct scale_look *look, scale_call *call,
                 void *context)
{
    bool is_caller = look_calls(look);
    struct list *next = scales->rows.next;

    for (uint32_t at = 0; at < catalog_count(look->catalog);) {
        struct slice name = catalog_at(look->catalog, at)->service.name;
        struct service_load load = catalog_load_of(look->catalog, name, &at);
        struct scale_row *row = row_find(scales, &next, name);
        enum scale_side side = side_of(look, &load, row ? row->side : SCALE_FITS);

        if (!row && side != SCALE_FITS)
            row = row_new(next, name);
        if (!row)
            continue;
        if (row->side != side)
            row->since = look->now;
        row->side = side;
        if (row->rest > look->now)
            continue;
        if (side == SCALE_FITS) {
            row_drop(row);
        } else if (load.mean != LOAD_UNKNOWN && look->now - row->since >= look->after) {
            row->rest = look->now + look->pause;
            row->number = ++scales->number;
            if (is_caller)
                call(context, &(struct scale_news){name, side, load, row->number});
        }
    }
    while (next != &scales->rows) {
        struct scale_row *row = list_entry(next, struct scale_row, in_rows);

        next = next->next;
        row_drop(row);
    }
}

void scales_failed(struct scales *scales, uint64_t number, instant again)
{
    list_each (struct scale_row, row, &scales->rows, in_rows)
        if (row->number == number && row->rest > again)
            row->rest = again;
}

void scales_open(struct scales *scales)
{
    list_init(&scales->rows);
}

void scales_close(struct scales *scales)
{
    list_each_safe (struct scale_row, row, &scales->rows, in_rows)
        row_drop(row);
}
