#include "host_clock.h"

#include <stdio.h>
#include <time.h>

#include "ensure.h"

static uint64_t clock_us(clockid_t clock)
{
    struct timespec time;

    ensure(clock_gettime(clock, &time) == 0);
    return INSTANT_S(time.tv_sec) + (uint64_t)time.tv_nsec / 1000;
}

instant host_clock_now(void)
{
    return clock_us(CLOCK_BOOTTIME);
}

uint64_t host_clock_wall_us(void)
{
    return clock_us(CLOCK_REALTIME);
}

uint64_t host_clock_wall_ms(void)
{
    return host_clock_wall_us() / 1000;
}

uint64_t host_clock_busy_us(void)
{
    unsigned long long ran = 0, waited = 0;
    struct timespec time;
    FILE *file = fopen("/proc/self/schedstat", "re");

    /* The first number is what the clock says, but only as of the last tick. */
    if (!file)
        return 0;
    if (fscanf(file, "%llu %llu", &ran, &waited) != 2)
        waited = 0;
    fclose(file);
    ensure(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time) == 0);
    return INSTANT_S(time.tv_sec) + ((uint64_t)time.tv_nsec + waited) / 1000;
}
