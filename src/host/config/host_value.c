#include "host_value.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "bytes.h"
#include "edge.h"
#include "ensure.h"
#include "field.h"
#include "hash.h"
#include "os/host_network.h"
#include "seal.h"
#include "text.h"

#define NUMBER_DIGITS_MAX 15 /* far from overflow, also after the unit */

/* A unit and what it multiplies by, to bytes or milliseconds. */
struct host_unit {
    const char *name;
    uint64_t factor;
};

static const struct host_unit host_sizes[] = {
    {"B", 1},          {"KiB", 1u << 10},   {"MiB", 1u << 20},
    {"GiB", 1u << 30}, {"TiB", 1ull << 40}, {NULL, 0}};
static const struct host_unit host_durations[] = {
    {"ms", 1},          {"s", 1000},       {"m", 60000},       {"h", 3600000},
    {"d", 86400000},    {"sec", 1000},     {"second", 1000},   {"seconds", 1000},
    {"min", 60000},     {"minute", 60000}, {"minutes", 60000}, {"hour", 3600000},
    {"hours", 3600000}, {"day", 86400000}, {"days", 86400000}, {NULL, 0}};

bool host_value_is_list(enum host_kind kind)
{
    return kind == KIND_LIST || kind == KIND_ADDRESSES || kind == KIND_SEEDS || kind == KIND_TAGS ||
           kind == KIND_NETWORKS || kind == KIND_PORTS;
}

/* Writes the reason why a value is invalid, and returns false. */
__attribute__((format(printf, 2, 3))) static bool host_invalid(char *why, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(why, HOST_WHY_SIZE, format, arguments);
    va_end(arguments);
    return false;
}

/* Reads leading digits; returns what follows them, NULL when there are none or too many. */
static const char *host_digits(const char *text, uint64_t *number)
{
    struct slice rest = slice_text(text);
    size_t count = text_take_digits(&rest, number);

    return count == 0 || count > NUMBER_DIGITS_MAX ? NULL : text + count;
}

/* Writes a number with the largest unit that divides it. */
static void host_unit_text(const struct host_unit *units, uint64_t number, char into[32])
{
    const struct host_unit *best = &units[0];

    for (const struct host_unit *unit = units; unit->name; unit++)
        if (unit->factor > best->factor && number >= unit->factor && number % unit->factor == 0)
            best = unit;
    if (number == 0)
        snprintf(into, 32, "0");
    else
        snprintf(into, 32, "%" PRIu64 "%s", number / best->factor, best->name);
}

static bool host_in_range(const struct host_setting *setting, const struct host_unit *units,
                          uint64_t number, char *why)
{
    char low[32], high[32];

    if (number >= setting->low && number <= setting->high)
        return true;
    if (units) {
        host_unit_text(units, setting->low, low);
        host_unit_text(units, setting->high, high);
    } else {
        snprintf(low, sizeof low, "%" PRIu64, setting->low);
        snprintf(high, sizeof high, "%" PRIu64, setting->high);
    }
    return host_invalid(why, "must be from %s to %s", low, high);
}

/* 64MiB can also be written as 64M, 64MB, 64mb and 64Mi. Ambiguous units are rejected: M might
 * mean months, and Mb/s bits. */
static bool host_unit_is(const struct host_setting *setting, const char *unit, const char *name)
{
    if (setting->kind == KIND_DURATION)
        return strcasecmp(unit, name) == 0 && strcmp(unit, "M") != 0;
    if (setting->kind == KIND_RATE && strchr(unit, 'b'))
        return false;
    return strcasecmp(unit, name) == 0 || (strncasecmp(unit, name, 1) == 0 &&
                                           (unit[1] == 0 || strcasecmp(unit + 1, "B") == 0 ||
                                            (name[1] == 'i' && strcasecmp(unit + 1, "i") == 0)));
}

static bool host_parse_units(const struct host_setting *setting, const char *text, uint64_t *number,
                             char *why)
{
    bool is_size = setting->kind != KIND_DURATION;
    const struct host_unit *units = is_size ? host_sizes : host_durations;
    const char *unit = host_digits(text, number);
    char name[HOST_WHY_SIZE / 4];
    const char *example = is_size ? "64KiB, 1MiB or 2GiB" : "250ms, 2s, 5m, 1h or 7d";

    if (!unit)
        return host_invalid(why, "expected a %s such as %s", is_size ? "size" : "duration",
                            example);
    if (*unit == '.' || *unit == ',')
        return host_invalid(why,
                            "expected a whole number; for a fraction use a smaller unit, as in %s",
                            is_size ? "1536MiB" : "1500ms");
    unit += strspn(unit, " ");
    if (*unit == 0 && *number != 0)
        return host_invalid(why, "a %s needs a unit: write it as %s", is_size ? "size" : "duration",
                            example);
    snprintf(name, sizeof name, "%s", unit);
    if (setting->kind == KIND_RATE && strlen(name) > 2 && !strcmp(name + strlen(name) - 2, "/s"))
        name[strlen(name) - 2] = 0; /* a second, said or not */
    for (; *unit != 0 && units->name && !host_unit_is(setting, name, units->name);)
        units++;
    if (*unit != 0 && !units->name)
        return host_invalid(why, "unknown unit \"%.20s\": write it as %s", unit, example);
    if (*unit != 0 && *number > UINT64_MAX / units->factor)
        *number = UINT64_MAX;
    else if (*unit != 0)
        *number *= units->factor;
    return host_in_range(setting, is_size ? host_sizes : host_durations, *number, why);
}

static bool host_parse_count(const struct host_setting *setting, const char *text, uint64_t *number,
                             char *why)
{
    const char *rest = host_digits(text, number);

    if (setting->choices[0] != 0 && strcasecmp(text, setting->choices) == 0)
        return true; /* 0 */
    if (!rest || *rest != 0)
        return host_invalid(why, "expected a whole number%s%s",
                            setting->choices[0] != 0 ? " or " : "", setting->choices);
    if (setting->kind == KIND_POWER && (*number & (*number - 1)) != 0)
        return host_invalid(why, "must be a power of two");
    return host_in_range(setting, NULL, *number, why);
}

/* From 0 to `most`, up to four digits behind the point; the result is rounded down to 1/`parts`. */
static bool host_parse_fraction(const char *text, uint64_t most, uint64_t parts, uint64_t *number,
                                char *why)
{
    uint64_t fraction = 0, scale = 1;
    const char *rest = host_digits(text, number);

    snprintf(why, HOST_WHY_SIZE, "expected a number from 0 to %" PRIu64 ", such as 1 or 0.5", most);
    if (!rest)
        return false;
    if (*rest == '.') {
        const char *end = host_digits(rest + 1, &fraction);

        if (!end || end - rest > 5)
            return false;
        for (const char *at = rest + 1; at < end; at++)
            scale *= 10;
        rest = end;
    }
    if (*rest != 0 || *number > most)
        return false;
    *number = *number * parts + fraction * parts / scale;
    return *number <= most * parts;
}

static bool host_parse_choice(const char *choices, const char *text, uint64_t *number, char *why)
{
    size_t size = strlen(text);
    const char *at = choices;

    for (*number = 0; at && *at != 0; ++*number) {
        if (strcspn(at, "|") == size && strncasecmp(at, text, size) == 0)
            return true;
        at = strchr(at, '|');
        at = !at ? NULL : at + 1;
    }
    return host_invalid(why, "must be one of %s", choices);
}

static bool host_parse_name(const char *text, char *why)
{
    size_t size = strlen(text);

    if (size >= 1 && size <= 63 && text[0] >= 'a' && text[0] <= 'z' &&
        strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-") == size)
        return true;
    return host_invalid(
        why, "a name must have 1 to 63 characters from a-z, 0-9 and -, and start with a letter");
}

static bool host_parse_tag(const char *text, char *why)
{
    size_t size = strlen(text), name = strcspn(text, "=");

    snprintf(why, HOST_WHY_SIZE, "expected key=value in printable ASCII, such as role=cache");
    return text_is_visible(slice_text(text)) && name >= 1 && name < size;
}

static bool host_parse_label(const char *text, char *why)
{
    size_t size = strlen(text);

    snprintf(why, HOST_WHY_SIZE, "expected 1 to 63 bytes without spaces or quotes");
    for (size_t i = 0; i < size; i++)
        if ((unsigned char)text[i] <= ' ' || text[i] == 0x7f || strchr("\"\\,", text[i]))
            return false;
    return size >= 1 && size <= 63;
}

bool host_endpoint_parse(const char *text, struct host_endpoint *endpoint, char *why)
{
    char full[96];

    *endpoint = (struct host_endpoint){0};
    snprintf(why, HOST_WHY_SIZE,
             "expected an address with a port, such as 127.0.0.1:7480, [::]:7440 or "
             "unix:/run/gossamer/api.sock");
    if (strncmp(text, "unix:", 5) == 0) {
        size_t size = strlen(text + 5);

        if (size == 0 || size >= sizeof endpoint->path)
            return false;
        memcpy(endpoint->path, text + 5, size + 1);
        return true;
    }
    if (strlen(text) > 80)
        return false;
    if (strncmp(text, "localhost:", 10) == 0)
        snprintf(full, sizeof full, "127.0.0.1%s", text + 9);
    else if (text[0] == ':')
        snprintf(full, sizeof full, "[::]%s", text);
    else
        snprintf(full, sizeof full, "%s", text);
    return address_parse(slice_text(full), &endpoint->address);
}

/* Letters, digits, hyphens and dots; the underscore is in no host name, and in many a name server.
 * What consists of digits and dots is an address, or nothing. */
static bool host_is_name(const char *text, size_t size)
{
    static const char digits[] = "0123456789.";
    char name[256];
    struct in_addr address;

    if (size == 0 || size >= sizeof name)
        return false;
    memcpy(name, text, size);
    name[size] = 0;
    if (strspn(name, digits) == size)
        return inet_aton(name, &address) != 0;
    return strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_0123456789.") ==
           size;
}

/* host, host:port, an address of either family with a port or without, or an invite. */
static bool host_parse_seed(const char *text, char *why)
{
    const char *colon = strrchr(text, ':');
    size_t name = !colon ? strlen(text) : (size_t)(colon - text);
    struct in6_addr bare;
    struct address address;
    char full[80];
    uint64_t port = 0;

    if (seal_invite_is(slice_text(text)) || inet_pton(AF_INET6, text, &bare) == 1)
        return true;
    snprintf(full, sizeof full, "%.64s:1", text);
    if (text[0] == '[' && address_parse(slice_text(full), &address))
        return true;
    if (strstr(text, "://"))
        return host_invalid(why, "a seed must be host or host:port, without http:// or a path");
    snprintf(why, HOST_WHY_SIZE,
             "expected host or host:port, such as 10.0.0.1 or n1.example.org:7440");
    if (colon) {
        const char *end = host_digits(colon + 1, &port);

        if (!end || *end != 0)
            return false;
        if (port == 0 || port > UINT16_MAX)
            return host_invalid(why, "invalid port %" PRIu64 ": it must be from 1 to 65535", port);
        snprintf(why, HOST_WHY_SIZE, "\"%.*s\" is neither a host name nor an address",
                 (int)(name < 100 ? name : 100), text);
    }
    return (text[0] == '[' && address_parse(slice_text(text), &address)) ||
           host_is_name(text, name);
}

/* YAML 1.1 had all of these, and other programs still do. */
static bool host_parse_bool(const char *text, uint64_t *number, char *why)
{
    static const char *const words[][2] = {{"false", "true"}, {"no", "yes"}, {"off", "on"}};

    for (unsigned i = 0; i < sizeof words / sizeof words[0]; i++)
        for (*number = 0; *number < 2; ++*number)
            if (strcasecmp(text, words[i][*number]) == 0)
                return true;
    *number = 0;
    return host_invalid(why, "expected true or false");
}

void host_value_text(const struct host_setting *setting, const char *text, uint64_t number,
                     char into[HOST_WORD_SIZE])
{
    const char *choice = setting->choices;

    into[0] = 0;
    if (setting->kind == KIND_BOOL)
        snprintf(into, HOST_WORD_SIZE, "%s", number != 0 ? "true" : "false");
    else if ((setting->kind == KIND_COUNT || setting->kind == KIND_POWER) &&
             strspn(text, "0123456789") == strlen(text))
        snprintf(into, HOST_WORD_SIZE, "%" PRIu64, number);
    else if (setting->kind == KIND_CHOICE || setting->kind == KIND_COUNT) {
        for (uint64_t i = 0; i < number && setting->kind == KIND_CHOICE; i++)
            choice += strcspn(choice, "|") + 1;
        snprintf(into, HOST_WORD_SIZE, "%.*s", (int)strcspn(choice, "|"), choice);
    }
}

/* What a shell would have read otherwise is not taken for the name of a file: nobody means a
 * directory called `~`. Whoever does writes `./~`. */
static bool host_parse_path(const char *text, char *why)
{
    static const char *const quotes[] = {"\"",     "'",      "`",      "\u201c", "\u201d", "\u201e",
                                         "\u2018", "\u2019", "\u201a", "\u00ab", "\u00bb"};

    snprintf(why, HOST_WHY_SIZE, "must not be empty");
    if (text[0] == '~')
        snprintf(why, HOST_WHY_SIZE, "~ is not expanded here: use the full path");
    for (size_t i = 0; i < sizeof quotes / sizeof *quotes; i++)
        if (strncmp(text, quotes[i], strlen(quotes[i])) == 0)
            return host_invalid(why, "must not begin with a quotation mark");
    return text[0] != 0 && text[0] != '~';
}

bool host_ports_parse(const char *text, uint16_t *first, uint16_t *last)
{
    uint64_t low = 0, high;
    const char *end = host_digits(text, &low);

    high = low;
    if (end && *end == '-')
        end = host_digits(end + 1, &high);
    *first = (uint16_t)low;
    *last = (uint16_t)high;
    return end && *end == 0 && low > 0 && low <= high && high <= UINT16_MAX;
}

static bool host_is_url(const char *text)
{
    const char *host = strncmp(text, "http://", 7) == 0    ? text + 7
                       : strncmp(text, "https://", 8) == 0 ? text + 8
                                                           : "";

    return host[0] != 0 && !strchr("/:?#", host[0]) && !strchr(text, ' ') &&
           field_plain_size(slice_text(text)) == strlen(text);
}

bool host_value_parse(const struct host_setting *setting, const char *text, uint64_t *number,
                      char *why)
{
    struct host_endpoint endpoint;
    struct host_network network;
    uint16_t first, last;

    *number = 0;
    switch (setting->kind) {
    case KIND_NAME:
        return host_parse_name(text, why);
    case KIND_LABEL:
        return host_parse_label(text, why);
    case KIND_BOOL:
        return host_parse_bool(text, number, why);
    case KIND_COUNT:
    case KIND_POWER:
        return host_parse_count(setting, text, number, why);
    case KIND_SIZE:
    case KIND_RATE:
    case KIND_DURATION:
        return host_parse_units(setting, text, number, why);
    case KIND_WEIGHT:
        return host_parse_fraction(text, 64, 256, number, why);
    case KIND_SHARE:
        return host_parse_fraction(text, 1, EDGE_SHARE_ALL, number, why);
    case KIND_CHOICE:
        return host_parse_choice(setting->choices, text, number, why);
    case KIND_ADDRESSES:
        return host_endpoint_parse(text, &endpoint, why);
    case KIND_SEEDS:
        return host_parse_seed(text, why);
    case KIND_TAGS:
        return host_parse_tag(text, why);
    case KIND_NETWORKS:
        snprintf(why, HOST_WHY_SIZE,
                 "expected a network such as 10.0.0.0/8, fd00::/8 or 192.0.2.7");
        return host_network_parse(text, &network);
    case KIND_PORTS:
        snprintf(why, HOST_WHY_SIZE, "expected a port or a range, such as 5432 or 20000-20099");
        return host_ports_parse(text, &first, &last);
    case KIND_URL:
        snprintf(why, HOST_WHY_SIZE, "expected a URL such as https://host.example/path");
        return host_is_url(text);
    case KIND_PATH:
        return host_parse_path(text, why);
    case KIND_LIST:
        snprintf(why, HOST_WHY_SIZE, "must not be empty");
        return text[0] != 0;
    case KIND_TEXT:
    case KIND_ANY:
        return true;
    }
    ensure_unreachable();
}
