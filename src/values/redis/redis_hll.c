/* redis_hll.c: how many different elements there are, estimated as redis-server does and kept in a
 * string as it has it:
 *
 *   "HYLL" | form u8 | 3 x 0 | count u64, little-endian, highest bit: out of date | registers
 *
 * There are 16384 registers: an element picks one by 14 bits of its hash, which keeps the longest
 * run of zeros that the others began with. Dense they have 6 bits each; sparse they are runs:
 * 00nnnnnn: n + 1 zeros; 01nnnnnn nnnnnnnn: n + 1 zeros; 1vvvvvnn: n + 1 times v + 1. */
#include "redis_room.h"

#include <math.h>

#define HLL_BITS 14u
#define HLL_SIZE (1u << HLL_BITS)
#define HLL_RUN_MAX (64 - HLL_BITS + 1)
#define HLL_HEAD 16u
#define HLL_DENSE (HLL_HEAD + HLL_SIZE * 6 / 8)
#define HLL_SPARSE_MAX 3000u /* bytes of runs */
#define HLL_SPARSE_RUN 32u
#define HLL_STALE 128u
#define HLL_VISITS 1000u /* as which the work of reading all registers counts */
#define NO_HLL "WRONGTYPE Key is not a valid HyperLogLog string value."

struct hll {
    uint8_t runs[HLL_SIZE];
    bool is_dense;
};

/* --- as bytes */

static bool hll_read_sparse(struct hll *hll, struct slice text)
{
    uint32_t into = 0;

    for (size_t at = HLL_HEAD; at < text.size; at++) {
        uint8_t byte = text.data[at], value = 0;
        uint32_t count = (byte & 63u) + 1;

        if (byte & 128) {
            value = (uint8_t)((byte >> 2 & 31) + 1);
            count = (byte & 3u) + 1;
        } else if (byte & 64) {
            if (++at == text.size)
                return false;
            count = (((uint32_t)byte & 63) << 8 | text.data[at]) + 1;
        }
        if (count > HLL_SIZE - into)
            return false;
        memset(hll->runs + into, value, count);
        into += count;
    }
    return into == HLL_SIZE;
}

/* Returns the error for a text that hll_read rejects. */
static const char *hll_error(struct slice text)
{
    return text.size >= HLL_HEAD && memcmp(text.data, "HYLL\1", 5) == 0
               ? "INVALIDOBJ Corrupted HLL object detected"
               : NO_HLL;
}

static bool hll_is_dense(struct slice text)
{
    return text.size == HLL_DENSE && memcmp(text.data, "HYLL", 5) == 0;
}

/* Returns the three bytes that hold a dense register and its three neighbours, as one number. */
static uint32_t hll_group(struct slice text, uint32_t index)
{
    const uint8_t *at = text.data + HLL_HEAD + index / 4 * 3;

    return at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16;
}

/* An empty text is no element. */
static bool hll_read(struct hll *hll, struct slice text)
{
    memset(hll, 0, sizeof *hll);
    if (text.size == 0)
        return true;
    if (text.size < HLL_HEAD || memcmp(text.data, "HYLL", 4) != 0 || text.data[4] > 1)
        return false;
    hll->is_dense = text.data[4] == 0;
    if (!hll->is_dense)
        return hll_read_sparse(hll, text);
    if (text.size != HLL_DENSE)
        return false;
    for (uint32_t i = 0; i < HLL_SIZE; i += 4) {
        uint32_t bits = hll_group(text, i);
        const uint8_t runs[] = {bits & 63, bits >> 6 & 63, bits >> 12 & 63, bits >> 18 & 63};

        memcpy(hll->runs + i, runs, sizeof runs);
    }
    return true;
}

/* Writes runs and returns how many bytes they take; 0: too many, or a run is too long for them. */
static size_t hll_write_sparse(const struct hll *hll, uint8_t *into)
{
    size_t size = 0;

    for (uint32_t at = 0, next; at < HLL_SIZE; at = next) {
        uint8_t value = hll->runs[at];
        uint32_t most = value > 0 ? 4 : HLL_SIZE;

        for (next = at + 1; next < HLL_SIZE && next - at < most && hll->runs[next] == value;)
            next++;
        if (value > HLL_SPARSE_RUN || size + 2 > HLL_SPARSE_MAX)
            return 0;
        if (value > 0) {
            into[size++] = (uint8_t)(128u | (value - 1u) << 2 | (next - at - 1));
        } else if (next - at <= 64) {
            into[size++] = (uint8_t)(next - at - 1);
        } else {
            into[size++] = (uint8_t)(64u | (next - at - 1) >> 8);
            into[size++] = (uint8_t)(next - at - 1);
        }
    }
    return size;
}

static void hll_write(struct redis_call *call, const struct hll *hll, bool is_stale)
{
    uint8_t *room = redis_room(call, HLL_DENSE), *into = room + HLL_HEAD;
    size_t size = hll->is_dense ? 0 : hll_write_sparse(hll, into);

    memset(room, 0, HLL_HEAD);
    memcpy(room, "HYLL", 4);
    room[4] = size > 0;
    room[15] = is_stale ? HLL_STALE : 0;
    if (size == 0) {
        size = HLL_DENSE - HLL_HEAD;
        memset(into, 0, size);
        for (uint32_t i = 0; i < HLL_SIZE; i++) {
            uint32_t bits = (uint32_t)hll->runs[i] << i * 6 % 8;

            into[i * 6 / 8] |= (uint8_t)bits;
            if (bits > 255)
                into[i * 6 / 8 + 1] |= (uint8_t)(bits >> 8);
        }
    }
    redis_put(call, REDIS_STRING, slice_of(room, HLL_HEAD + size));
}

static struct hll *hll_open(struct redis_call *call)
{
    struct hll *hll = redis_room(call, sizeof *hll);

    if (!redis_is(call, REDIS_STRING))
        return NULL;
    call->value->visits += HLL_VISITS;
    if ((call->value->type == REDIS_NONE ||
         (call->value->type == REDIS_STRING && call->value->body.size > 0)) &&
        hll_read(hll, call->value->body))
        return hll;
    reply_error(call, hll_error(call->value->body));
    return NULL;
}

/* --- elements */

/* MurmurHash64A, whose numbers these are. */
static uint64_t hll_hash(struct slice text)
{
    const uint64_t factor = UINT64_C(0xc6a4a7935bd1e995);
    uint64_t hash = UINT64_C(0xadc83b19) ^ (text.size * factor);

    for (size_t at = 0; at < text.size; at += 8) {
        size_t size = text.size - at < 8 ? text.size - at : 8;
        uint64_t word = 0;

        for (size_t i = 0; i < size; i++)
            word |= (uint64_t)text.data[at + i] << (8 * i);
        if (size == 8) {
            word *= factor;
            word = (word ^ word >> 47) * factor;
        }
        hash = (hash ^ word) * factor;
    }
    hash = (hash ^ hash >> 47) * factor;
    return hash ^ hash >> 47;
}

/* Returns the length of an element's run, and sets its register. */
static uint32_t hll_run_of(struct slice element, uint32_t *index)
{
    uint64_t hash = hll_hash(element);

    *index = hash % HLL_SIZE;
    return (uint32_t)__builtin_ctzll(hash >> HLL_BITS | UINT64_C(1) << (64 - HLL_BITS)) + 1;
}

/* These return whether an element changes a register. The second one changes the dense string of
 * the command, without decoding it. */
static bool hll_add(struct hll *hll, struct slice element)
{
    uint32_t index, length = hll_run_of(element, &index);

    if (length <= hll->runs[index])
        return false;
    hll->runs[index] = (uint8_t)length;
    return true;
}

static bool hll_add_dense(struct redis_call *call, struct slice element)
{
    uint32_t index, length = hll_run_of(element, &index), shift = index % 4 * 6;
    uint32_t old = hll_group(call->value->body, index),
             new = (old & ~(63u << shift)) | length << shift;
    const uint8_t bytes[] = {(uint8_t)new, (uint8_t)(new >> 8), (uint8_t)(new >> 16)};

    return new > old &&
           redis_text_write(call, HLL_HEAD + index / 4 * 3, slice_of(bytes, sizeof bytes));
}

/* --- the estimate: "New cardinality estimation algorithms for HyperLogLog sketches", O. Ertl */

static double hll_sigma(double x)
{
    double y = 1, z = x, before;

    if (x == 1)
        return INFINITY;
    do {
        x *= x;
        before = z;
        z += x * y;
        y += y;
    } while (before != z);
    return z;
}

static double hll_tau(double x)
{
    double y = 1, z = 1 - x, before;

    if (x == 0 || x == 1)
        return 0;
    do {
        x = sqrt(x);
        before = z;
        y *= 0.5;
        z -= (1 - x) * (1 - x) * y;
    } while (before != z);
    return z / 3;
}

static int64_t hll_count(const struct hll *hll)
{
    uint32_t lanes[4][64] = {0}; /* so that equal neighbours need not wait for each other */
    uint32_t counts[64];
    double size = HLL_SIZE, z;

    for (uint32_t i = 0; i < HLL_SIZE; i += 4) {
        lanes[0][hll->runs[i]]++;
        lanes[1][hll->runs[i + 1]]++;
        lanes[2][hll->runs[i + 2]]++;
        lanes[3][hll->runs[i + 3]]++;
    }
    for (uint32_t i = 0; i < 64; i++)
        counts[i] = lanes[0][i] + lanes[1][i] + lanes[2][i] + lanes[3][i];
    z = size * hll_tau((size - counts[HLL_RUN_MAX]) / size);
    for (unsigned i = HLL_RUN_MAX - 1; i >= 1; i--)
        z = (z + counts[i]) * 0.5;
    z += size * hll_sigma(counts[0] / size);
    return (int64_t)(0.721347520444481703680 * size * size / z + 0.5);
}

/* --- commands */

void redis_cmd_pfadd(struct redis_call *call)
{
    bool is_new = call->value->type == REDIS_NONE, is_changed = false;
    bool is_dense = call->value->type == REDIS_STRING && hll_is_dense(call->value->body);
    struct hll *hll = is_dense ? NULL : hll_open(call);

    if (!is_dense && !hll)
        return;
    for (uint32_t i = 2; i < call->count; i++)
        is_changed |= is_dense ? hll_add_dense(call, call->args[i]) : hll_add(hll, call->args[i]);
    if (is_dense && is_changed)
        (void)redis_text_write(call, HLL_HEAD - 1, slice_of(&(uint8_t){HLL_STALE}, 1));
    else if (is_new || is_changed)
        hll_write(call, hll, is_changed);
    reply_number(call, is_new || is_changed);
}

/* Takes in what other keys hold, from an argument on; false: an error is replied. */
static bool hll_join(struct redis_call *call, struct hll *hll)
{
    struct hll *other = redis_room(call, sizeof *other);

    for (uint32_t i = 2; i < call->count; i++) {
        if (!hll_read(other, call->args[i]))
            return reply_refuse(call, hll_error(call->args[i]));
        hll->is_dense |= other->is_dense;
        for (uint32_t j = 0; j < HLL_SIZE; j++)
            if (other->runs[j] > hll->runs[j])
                hll->runs[j] = other->runs[j];
    }
    return true;
}

void redis_cmd_pfcount(struct redis_call *call)
{
    struct hll *hll = hll_open(call);

    if (hll && hll_join(call, hll))
        reply_number(call, hll_count(hll));
}

void redis_cmd_pfjoin(struct redis_call *call)
{
    struct hll *hll = hll_open(call);

    if (!hll || !hll_join(call, hll))
        return;
    hll_write(call, hll, true);
    reply_text(call, "+OK\r\n");
}

void redis_cmd_pftext(struct redis_call *call)
{
    if (!hll_open(call))
        return;
    if (call->value->type == REDIS_NONE)
        reply_null(call);
    else
        reply_bulk(call, call->value->body);
}

/* PFCOUNT and PFMERGE of several keys are made of the last three (redis_compose_string.c): the
 * texts of the other keys are arguments, '' where there is none. */