/* node_keep.c: a PUT that keeps the expiry (OP_EXPIRES_KEPT) or the stored headers (META_KEEP) of
 * the value that it replaces. The coordinator copies them, so no client's clock is involved. */
#include "node_request_impl.h"
#include "files.h"

#define KEEP_FIELD_SIZE 3u /* bytes of a field's tag and length */
#define KEEP_SPARE 256u    /* bytes of metadata that a copy or a strong key may add */

static bool keep_wants_meta(const struct op *op)
{
    return op->kv.meta.size >= KEEP_FIELD_SIZE && op->kv.meta.data[0] == META_KEEP;
}

bool node_keep_is_wanted(const struct op *op)
{
    return op->kv.expires_ms == OP_EXPIRES_KEPT || keep_wants_meta(op);
}

/* Appends the fields of `meta` that have a tag. Returns whether there was one. */
static bool keep_fields(struct writer *out, struct slice meta, unsigned tag)
{
    size_t before = out->size;

    for (struct reader in = reader_over(meta); reader_left(&in) > 0 && !in.is_bad;) {
        uint8_t found = read_u8(&in);
        struct slice field = read_slice(&in, read_u16(&in));

        if (found == tag && !in.is_bad) {
            write_u8(out, found);
            write_sized16(out, field);
        }
    }
    return out->size > before;
}

bool node_keep_apply(struct node *node, const struct op *op, const struct crdt_value *old,
                     struct crdt_value *value)
{
    struct writer out;

    value->expires =
        old && op->kv.expires_ms == OP_EXPIRES_KEPT ? old->expires : node_expiry(node, op);
    value->meta = op->kv.meta;
    if (!keep_wants_meta(op))
        return true;
    /* The metadata of a large file marks the body as a list of chunks. */
    if (old && (old->kind != CRDT_VALUE || file_value_is_manifest(old->meta)))
        old = NULL;
    out = effects_writer(node->fx, META_SIZE_MAX - KEEP_SPARE);
    /* node_created_keep carries META_CREATED and META_LOCK. A description is of the old body. */
    for (unsigned tag = META_CONTENT_TYPE; tag <= META_FLAGS; tag++)
        if (tag != META_CREATED && tag != META_DESCRIPTION &&
            !keep_fields(&out, op->kv.meta, tag) && old)
            (void)keep_fields(&out, old->meta, tag);
    value->meta = writer_done(&out);
    return !out.is_full;
}
