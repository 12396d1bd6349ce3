/* sanitizer.c: makes AddressSanitizer faster, without changing what it detects. It is linked into
 * every program that is built with sanitizers.
 *
 * By default, ASan returns the shadow pages of each large allocation to the kernel, and faults them
 * in again for the next one. Peers, connections and scripts reserve large buffers, so those faults
 * took half of the time of many tests. The content of the shadow memory is the same either way.
 *
 * The replaced functions are private, and are known to mean this only in clang 14. Other versions
 * keep their own. */
#include <stddef.h>
#include <stdint.h>

const char *__asan_default_options(void);

/* Clears up to 64 MiB of shadow memory with memset instead of mapping new pages. */
const char *__asan_default_options(void)
{
    return "clear_shadow_mmap_threshold=67108864";
}

#if __clang_major__ == 14
/* The memmove of the C library, which ASan has intercepted. NULL while ASan starts. */
extern void *(*_ZN14__interception12real_memmoveE)(void *to, const void *from, size_t size);
void *__real__ZN11__sanitizer16internal_memmoveEPvPKvm(void *to, const void *from, size_t size);
void *__wrap__ZN11__sanitizer16internal_memmoveEPvPKvm(void *to, const void *from, size_t size);
void __wrap__ZN6__asan29FlushUnneededASanShadowMemoryEmm(uintptr_t address, uintptr_t size);

/* Replaces the function that releases shadow pages after they have been cleared. */
void __wrap__ZN6__asan29FlushUnneededASanShadowMemoryEmm(uintptr_t address, uintptr_t size)
{
    (void)address;
    (void)size;
}

/* Replaces the loop over single bytes with which ASan moves memory after it has checked it. */
__attribute__((no_sanitize("address", "undefined"))) void *
__wrap__ZN11__sanitizer16internal_memmoveEPvPKvm(void *to, const void *from, size_t size)
{
    return _ZN14__interception12real_memmoveE
               ? _ZN14__interception12real_memmoveE(to, from, size)
               : __real__ZN11__sanitizer16internal_memmoveEPvPKvm(to, from, size);
}
#endif
