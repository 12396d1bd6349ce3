/* rows.c: the bytes come out of archives and from strangers' clients, so every length is checked.
 */
#include "rows.h"

#include "prefix.h"

#include "bounds.h"
#include "txn.h"

/* Tells whether a row of this namespace and name may be. */
static bool row_is_named(const struct row *row)
{
    const uint8_t *zero;

    if (row->ns.size == 0 || row->ns.size > NS_SIZE_MAX || row->name.size == 0 ||
        row->name.size > ROW_NAME_SIZE_MAX)
        return false;
    for (size_t i = 0; i < row->ns.size; i++)
        if (row->ns.data[i] < PREFIX_CLASSES) /* these end a namespace in a row key */
            return false;
    zero = memchr(row->name.data, 0, row->name.size);
    if (!zero)
        return row->name.size <= KEY_SIZE_MAX;
    return zero > row->name.data && (size_t)(zero - row->name.data) <= KEY_SIZE_MAX;
}

static bool row_is_bounded(const struct row *row)
{
    return row_is_named(row) && row->object.size > 0 && row->object.size <= OBJECT_SIZE_MAX;
}

size_t row_size(const struct row *row)
{
    return ROWS_OVERHEAD + row->ns.size + row->name.size + row->object.size;
}

void row_write(struct writer *out, const struct row *row)
{
    if (!row_is_bounded(row) || out->is_full || out->capacity - out->size < row_size(row)) {
        out->is_full = true;
        return;
    }
    write_u8(out, (uint8_t)row->ns.size);
    write_slice(out, row->ns);
    write_u16(out, (uint16_t)row->name.size);
    write_slice(out, row->name);
    write_u32(out, (uint32_t)row->object.size);
    write_slice(out, row->object);
}

enum status row_read(struct reader *in, struct row *row)
{
    *row = (struct row){0};
    if (!in->is_bad && reader_left(in) == 0)
        return STATUS_END;
    row->ns = read_slice(in, read_u8(in));
    row->name = read_slice(in, read_u16(in));
    row->object = read_slice(in, read_u32(in));
    if (!in->is_bad && row_is_bounded(row))
        return STATUS_OK;
    *row = (struct row){0};
    in->is_bad = true;
    return STATUS_BAD;
}

/* The name is "once-" and hex digits for a transaction, and otherwise KEY 0 0 'I' HASH. */
bool row_is_retry(const struct row *row)
{
    const uint8_t *path = memchr(row->name.data, 0, row->name.size);

    if (txn_is_record(row->ns))
        return !txn_is_record_row(row->ns, row->name) && row->name.size > 2 * sizeof(struct hash16);
    return path && row->name.data + row->name.size - path == 3 + sizeof(struct hash16) &&
           path[1] == 0 && path[2] == 'I';
}

void row_retry_write(struct writer *out, const struct row_retry *retry)
{
    write_u8(out, ROW_RETRY_TAG);
    write_u16(out, (uint16_t)(sizeof(retry->request) + 1 + retry->text.size + retry->scope.size));
    write_bytes(out, &retry->request, sizeof(retry->request));
    write_u8(out, (uint8_t)retry->text.size);
    write_slice(out, retry->text);
    write_slice(out, retry->scope);
}

bool row_retry_read(struct slice ns, struct slice meta, struct slice body, struct row_retry *retry)
{
    struct reader in = reader_over(txn_is_record(ns) ? body : meta);

    (void)read_slice(&in, txn_is_record(ns) ? ROW_RETRY_TXN_AT : 0);
    if (read_u8(&in) != ROW_RETRY_TAG)
        return false;
    in = reader_over(read_slice(&in, read_u16(&in)));
    read_bytes(&in, &retry->request, sizeof(retry->request));
    retry->text = read_slice(&in, read_u8(&in));
    retry->scope = read_slice(&in, reader_left(&in));
    return !in.is_bad && retry->text.size <= IDEMPOTENCY_SIZE_MAX &&
           retry->scope.size <= (txn_is_record(ns) ? NS_SIZE_MAX : ROW_NAME_SIZE_MAX);
}
