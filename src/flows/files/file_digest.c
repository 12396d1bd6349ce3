/* file_digest.c: hashes the content of a write, a chunk at a time. All but small amounts are hashed
 * by OP_DIGEST, off the event loop. */
#include "files_impl.h"

#include "digest.h"
#include "ensure.h"

/* The state that travels with the op. */
struct digest_state {
    MD5_CTX md5;
    void (*update)(void *state, struct slice bytes);
    _Alignas(8) uint8_t other[FILE_DIGEST_SIZE];
};

_Static_assert(sizeof(MD5_CTX) <= sizeof(((struct file_write *)0)->md5), "the state of MD5");

static void digest_update(void *context, struct slice bytes)
{
    struct digest_state *state = context;

    (void)MD5_Update(&state->md5, bytes.data, bytes.size);
    if (state->update)
        state->update(state->other, bytes);
}

static void digest_save(const struct file_write *write, struct digest_state *state)
{
    ensure(write->digest.size <= FILE_DIGEST_SIZE);
    *state = (struct digest_state){.update = write->digest.update};
    memcpy(&state->md5, write->md5, sizeof(state->md5));
    if (state->update)
        memcpy(state->other, write->digest.state, write->digest.size);
}

static void digest_restore(struct file_write *write, const struct digest_state *state)
{
    memcpy(write->md5, &state->md5, sizeof(state->md5));
    if (state->update)
        memcpy(write->digest.state, state->other, write->digest.size);
    write->hashed = write->chunk.size;
}

static struct slice digest_rest(const struct file_write *write)
{
    return slice_of(write->chunk.data + write->hashed, write->chunk.size - write->hashed);
}

static void digest_now(struct file_write *write)
{
    struct digest_state state;

    if (write->hashed == write->chunk.size)
        return;
    digest_save(write, &state);
    digest_update(&state, digest_rest(write));
    digest_restore(write, &state);
}

void file_digest_begin(struct file_write *write)
{
    (void)MD5_Init((MD5_CTX *)write->md5);
}

bool file_digest_chunk(struct file_write *write, flow_step *step)
{
    struct op *op = &write->base.flow.op;
    struct digest_state state;

    if (write->chunk.size - write->hashed < write->base.config.digest_min) {
        digest_now(write);
        return false;
    }
    digest_save(write, &state);
    file_op(&write->base, step, OP_DIGEST, SLICE_NONE, SLICE_NONE);
    op->digest.update = digest_update;
    op->digest.state = file_keep(&write->value, slice_of(&state, sizeof(state)));
    op->digest.bytes = digest_rest(write);
    return true;
}

bool file_digest_take(struct file_write *write, const struct result *result)
{
    struct digest_state state;

    if (result->status != STATUS_OK)
        return false;
    ensure(result->digest.size == sizeof(state));
    memcpy(&state, result->digest.data, sizeof(state));
    digest_restore(write, &state);
    return true;
}

void file_write_md5(struct file_write *write, uint8_t md5[FILE_MD5_SIZE])
{
    MD5_CTX state;

    digest_now(write);
    memcpy(&state, write->md5, sizeof(state));
    (void)MD5_Final(md5, &state);
}
