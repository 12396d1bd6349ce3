/* place_record.c: one record of the placement list: what it may say, which of two is the newer, and
 * what it adds to the sums over the list. */
#include "bytes.h"
#include "ensure.h"
#include "hash.h"
#include "place_private.h"

/* Bytes of one record in its canonical form; for comparing and hashing only, never sent. */
#define PLACE_FORM_SIZE_MAX (1 + NODE_ID_SIZE + 2 + 4 + 4 * (NAME_SIZE_MAX + 1) + 38)

bool place_may_step(unsigned state)
{
    return state == PLACE_WEIGHING || state == PLACE_GONE;
}

/* The part of a record that decides owners, then (for the whole form) who wrote it when. */
static struct slice place_form(const struct place_record *record, bool is_whole, uint8_t *into)
{
    struct writer writer = writer_over(into, PLACE_FORM_SIZE_MAX);

    write_u8(&writer, is_whole);
    write_bytes(&writer, record->id.bytes, NODE_ID_SIZE);
    write_u8(&writer, record->state);
    write_u8(&writer, record->is_begun);
    write_u16(&writer, record->weight);
    if (record->state == PLACE_WEIGHING)
        write_u16(&writer, record->weight_next);
    write_label(&writer, &record->host);
    write_label(&writer, &record->zone);
    if (record->has_labels_next) {
        write_label(&writer, &record->host_next);
        write_label(&writer, &record->zone_next);
    }
    if (record->cell && (is_whole || place_may_step(record->state)))
        write_u64(&writer, record->cell);
    if (record->life)
        write_u32(&writer, record->life);
    if (record->resize.replicas) {
        write_u8(&writer, record->resize.class);
        write_u8(&writer, record->resize.replicas);
    }
    if (record->factors && is_whole)
        write_u64(&writer, record->factors);
    if (is_whole) {
        write_u64(&writer, record->stamp);
        write_u64(&writer, record->by);
    }
    ensure(!writer.is_full);
    return writer_done(&writer);
}

uint64_t place_record_hash(const struct place *place, const struct place_record *record,
                           bool is_whole)
{
    uint8_t form[PLACE_FORM_SIZE_MAX];
    struct slice bytes = place_form(record, is_whole, form);

    return hash_sip64(place->config.seed, bytes.data, bytes.size);
}

bool place_is_newer(const struct place_record *a, const struct place_record *b)
{
    uint8_t form_a[PLACE_FORM_SIZE_MAX], form_b[PLACE_FORM_SIZE_MAX];

    if (a->stamp != b->stamp)
        return a->stamp > b->stamp;
    if (a->by != b->by)
        return a->by > b->by;
    return slice_compare(place_form(a, true, form_a), place_form(b, true, form_b)) > 0;
}

bool place_record_is_valid(const struct place_record *record)
{
    return record->state >= PLACE_JOINING && record->state <= PLACE_WEIGHING &&
           (record->state == PLACE_WEIGHING ||
            (record->weight_next == 0 && !record->has_labels_next &&
             record->resize.replicas == 0)) &&
           record->resize.class < PREFIX_CLASSES && record->resize.replicas <= REPLICAS_MAX &&
           (place_may_begin(record->state) || !record->is_begun) &&
           record->host.size <= NAME_SIZE_MAX && record->zone.size <= NAME_SIZE_MAX &&
           record->host_next.size <= NAME_SIZE_MAX && record->zone_next.size <= NAME_SIZE_MAX;
}
