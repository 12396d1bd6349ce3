/* sanitizer.c: makes AddressSanitizer faster, without changing what it detects. It is linked into
 * every program that is built with sanitizers.
 *
 * By default, ASan returns the shadow pages of each large allocation to the kernel, and faults them
 * in again for the next one. Peers, connections and scripts reserve large buffers, so those faults
 * took half of the time of many tests. The content of the shadow memory is the same either way. */

const char *__asan_default_options(void);

/* Clears up to 64 MiB of shadow memory with memset instead of mapping new pages. */
const char *__asan_default_options(void)
{
    return "clear_shadow_mmap_threshold=67108864";
}
