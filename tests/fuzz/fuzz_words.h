/* fuzz_words.h: makes half of libFuzzer's mutations replace a few words by words of another input.
 * That keeps far more inputs valid than changing bytes does. A target includes this file once. */
#ifndef GOSSAMER_TESTS_FUZZ_WORDS_H
#define GOSSAMER_TESTS_FUZZ_WORDS_H

#include "fuzz.h"
#include "prng.h"

#define WORDS_DONORS 64u
#define WORDS_SIZE_MAX 4096u

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max);

/* Returns the start of the word that is `count` words after the offset `at`. */
static size_t words_skip(const uint8_t *data, size_t size, size_t at, uint64_t count)
{
    while (at < size && count > 0)
        count -= data[at++] <= ' ';
    return at;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max, unsigned seed)
{
    static struct donor {
        size_t size;
        uint8_t data[WORDS_SIZE_MAX];
    } donors[WORDS_DONORS]; /* a sample of earlier inputs */
    struct donor *donor = &donors[seed / 2 % WORDS_DONORS];
    size_t gap, gap_end, from, to;
    struct prng rng;

    prng_init(&rng, seed);
    if (size <= WORDS_SIZE_MAX && prng_between(&rng, 0, 7) == 0)
        memcpy(donor->data, data, donor->size = size);
    gap = words_skip(data, size, prng_between(&rng, 0, size), 1);
    gap_end = words_skip(data, size, gap, prng_between(&rng, 0, 2));
    from = words_skip(donor->data, donor->size, prng_between(&rng, 0, donor->size), 1);
    to = words_skip(donor->data, donor->size, from, 1u << prng_between(&rng, 0, 3));
    if (seed % 2 || from == to || size + to - from > max)
        return LLVMFuzzerMutate(data, size, max);
    memmove(data + gap + to - from, data + gap_end, size - gap_end);
    memcpy(data + gap, donor->data + from, to - from);
    return size - (gap_end - gap) + to - from;
}

#endif
