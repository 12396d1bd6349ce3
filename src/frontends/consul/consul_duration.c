/* consul_duration.c: parses durations in the format of Go: a sequence of decimal numbers, each with
 * a unit. */
#include "consul_impl.h"

#define SECOND_NS UINT64_C(1000000000)
#define DURATION_MAX_NS (UINT32_MAX * UINT64_C(1000000))

static const struct {
    const char *unit;
    uint64_t ns;
} units[] = {{"ms", 1000000}, {"us", 1000},     {"\xc2\xb5s", 1000},   {"\xce\xbcs", 1000},
             {"ns", 1},       {"s", SECOND_NS}, {"m", 60 * SECOND_NS}, {"h", 3600 * SECOND_NS}};

/* Adds a number of units to `ns`. Its fraction may have any length: Python sends up to 17 digits.
 */
static bool duration_add(struct slice number, uint64_t unit_ns, uint64_t *ns)
{
    uint64_t whole = 0, scale = unit_ns;
    size_t at = 0;

    for (; at < number.size && number.data[at] != '.'; at++) {
        whole = whole * 10 + (uint64_t)(number.data[at] - '0');
        if (whole > DURATION_MAX_NS / unit_ns)
            return false;
    }
    *ns += whole * unit_ns;
    for (at++; at < number.size; at++) {
        if (number.data[at] == '.')
            return false;
        scale /= 10;
        *ns += (uint64_t)(number.data[at] - '0') * scale;
    }
    return *ns <= DURATION_MAX_NS && number.size > 0 && !slice_equal(number, slice_text("."));
}

bool consul_duration(struct slice text, uint32_t *ms)
{
    size_t at = slice_equal(text, slice_text("0")) ? 1 : 0; /* only zero needs no unit */
    uint64_t ns = 0;

    while (at < text.size) {
        size_t start = at, unit = 0, count = sizeof units / sizeof units[0];

        while (at < text.size &&
               (text.data[at] == '.' || (text.data[at] >= '0' && text.data[at] <= '9')))
            at++;
        while (unit < count && !slice_has_prefix(slice_of(text.data + at, text.size - at),
                                                 slice_text(units[unit].unit)))
            unit++;
        if (unit == count ||
            !duration_add(slice_of(text.data + start, at - start), units[unit].ns, &ns))
            return false;
        at += strlen(units[unit].unit);
    }
    *ms = ns < 1000 || ns >= 1000000 ? (uint32_t)(ns / 1000000) : 1;
    return text.size > 0;
}
