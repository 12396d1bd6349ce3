/* node_log_pack.c: compresses the pages of the redo log and the runs of history. Both repeat the
 * same names, times and fields, and a page is sent and written several times. */
#include <zstd.h>

#include "node_log_impl.h"

#define PACK_LEVEL 1
#define PACK_SIZE_MIN 1024u
#define PACK_SIZE_MAX (4u << 20) /* more would stall the loop */
#define SAVED_PART 8u            /* of the size, below which the bytes stay as they are */

struct slice node_log_pack(struct node *node, struct slice bytes)
{
    struct node_logs *logs = node->state.logs;
    size_t size = bytes.size - bytes.size / SAVED_PART;
    struct blob *frame;

    if (bytes.size < instant_min(PACK_SIZE_MIN, node_log_memory(node) / 256) ||
        bytes.size > PACK_SIZE_MAX || (!logs->packer && !(logs->packer = ZSTD_createCCtx())) ||
        !(frame = blob_new(size)))
        return SLICE_NONE;
    effects_hold_blob(node->fx, frame);
    size = ZSTD_compressCCtx(logs->packer, frame->data, size, bytes.data, bytes.size, PACK_LEVEL);
    return ZSTD_isError(size) ? SLICE_NONE : slice_of(frame->data, size);
}

struct blob *node_log_unpack(struct slice frame)
{
    uint64_t size = ZSTD_getFrameContentSize(frame.data, frame.size);
    struct blob *bytes;

    if (size > PACK_SIZE_MAX) /* as its error codes are */
        return NULL;
    bytes = blob_new(size);
    ensure(bytes);
    if (ZSTD_decompress(bytes->data, size, frame.data, frame.size) != size)
        blob_drop(&bytes);
    return bytes;
}

void node_log_packer_close(struct node_logs *logs)
{
    (void)ZSTD_freeCCtx(logs->packer);
}
