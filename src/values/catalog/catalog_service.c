/* catalog_service.c: a registration in bytes. Whoever reads one checks every list in it, so that
 * nobody who walks them later has to.
 *
 *   version u8 = 1 | name | address | port u16 | weight u16 | tags u16 | meta u16 | checks u16
 *
 * Names and addresses are u8 size | text; the lists are u16 size | what catalog.h says. */
#include "catalog.h"

#include <stdio.h>

#include <strings.h>

#define VERSION 1u

static void write_text(struct writer *out, struct slice text)
{
    write_u8(out, (uint8_t)text.size);
    write_slice(out, text);
}

static struct slice read_text(struct reader *in)
{
    return read_slice(in, read_u8(in));
}

static void write_list(struct writer *out, struct slice list)
{
    write_u16(out, (uint16_t)list.size);
    write_slice(out, list);
}

static struct slice read_list(struct reader *in)
{
    return read_slice(in, read_u16(in));
}

void service_write(const struct service *service, struct writer *out)
{
    write_u8(out, VERSION);
    write_text(out, service->name);
    write_text(out, service->address);
    write_u16(out, service->port);
    write_u16(out, service->weight);
    write_list(out, service->tags);
    write_list(out, service->meta);
    write_list(out, service->checks);
}

static bool lists_are_sound(const struct service *service)
{
    struct reader tags = reader_over(service->tags), meta = reader_over(service->meta);
    struct reader checks = reader_over(service->checks);
    struct service_check check;

    while (!tags.is_bad && reader_left(&tags) > 0)
        (void)read_text(&tags);
    while (!meta.is_bad && reader_left(&meta) > 0) {
        (void)read_text(&meta);
        (void)read_list(&meta);
    }
    while (service_check_next(&checks, &check))
        continue;
    return !tags.is_bad && !meta.is_bad && reader_is_done(&checks);
}

bool service_read(struct slice record, struct service *service)
{
    struct reader in = reader_over(record);

    if (read_u8(&in) != VERSION)
        return false;
    *service = (struct service){.name = read_text(&in)};
    service->address = read_text(&in);
    service->port = read_u16(&in);
    service->weight = read_u16(&in);
    service->tags = read_list(&in);
    service->meta = read_list(&in);
    service->checks = read_list(&in);
    return reader_is_done(&in) && service_name_is_good(service->name) && lists_are_sound(service);
}

void service_check_write(const struct service_check *check, struct writer *out)
{
    bool is_grpc = check->kind == CHECK_GRPC;

    write_u8(out, (uint8_t)(is_grpc ? CHECK_HTTP : check->kind));
    write_text(out, check->id);
    write_text(out, check->name);
    write_list(out, check->target);
    write_text(out, is_grpc ? slice_text(CHECK_GRPC_METHOD) : check->method);
    write_list(out, check->headers);
    write_u32(out, check->interval_ms);
    write_u32(out, check->timeout_ms);
    write_u8(out, check->passes);
    write_u8(out, check->fails);
    write_u32(out, check->gone_s);
    write_u8(out, (uint8_t)check->first);
}

bool service_check_next(struct reader *checks, struct service_check *check)
{
    uint8_t kind, first;

    if (reader_left(checks) == 0)
        return false;
    kind = read_u8(checks);
    *check = (struct service_check){.id = read_text(checks)};
    check->name = read_text(checks);
    check->target = read_list(checks);
    check->method = read_text(checks);
    check->headers = read_list(checks);
    check->interval_ms = read_u32(checks);
    check->timeout_ms = read_u32(checks);
    check->passes = read_u8(checks);
    check->fails = read_u8(checks);
    check->gone_s = read_u32(checks);
    first = read_u8(checks);
    if (kind < CHECK_TTL || kind > CHECK_HTTP || first > HEALTH_PASSING ||
        check->interval_ms == 0 || check->passes == 0 || check->fails == 0 || check->id.size == 0)
        checks->is_bad = true;
    check->kind = (enum check_kind)kind;
    if (check->kind == CHECK_HTTP && slice_equal(check->method, slice_text(CHECK_GRPC_METHOD)))
        check->kind = CHECK_GRPC;
    check->first = (enum health)first;
    return !checks->is_bad;
}

uint16_t service_weight(const struct service *service, enum health health)
{
    const struct slice field = slice_text("{\"Warning\":");
    struct reader in = reader_over(service->meta);

    if (health != HEALTH_WARNING)
        return service->weight;
    while (reader_left(&in) > 0) {
        struct slice name = read_slice(&in, read_u8(&in));
        struct slice json = read_slice(&in, read_u16(&in));
        uint16_t weight = 0;

        if (!slice_equal(name, slice_text(CONSUL_EXTRA)) || !slice_has_prefix(json, field))
            continue;
        for (size_t i = field.size; i < json.size && json.data[i] >= '0' && json.data[i] <= '9';
             i++)
            weight = (uint16_t)(weight * 10 + (json.data[i] - '0'));
        return weight;
    }
    return service->weight > 0;
}

bool service_speaks_http2(const struct service *service)
{
    struct reader in = reader_over(service->checks);
    struct service_check check;

    while (service_check_next(&in, &check)) {
        struct slice target = check.target;
        char port[16];
        size_t size = (size_t)snprintf(port, sizeof(port), ":%u/", service->port);

        if (check.kind != CHECK_GRPC || target.size == 0)
            continue;
        if (target.data[0] == '/')
            return true;
        if (!slice_has_prefix(target, slice_text("http://")))
            continue;
        if (memmem(target.data, target.size, port, size) ||
            (target.size >= size &&
             memcmp(target.data + target.size - size + 1, port, size - 1) == 0))
            return true;
    }
    return false;
}

const char *health_text(enum health health)
{
    static const char *const texts[] = {
        [HEALTH_CRITICAL] = "critical", [HEALTH_WARNING] = "warning", [HEALTH_PASSING] = "passing"};

    return texts[health];
}

bool health_read(struct slice text, enum health *health)
{
    for (enum health i = HEALTH_CRITICAL; i <= HEALTH_PASSING; i++)
        if (slice_equal(text, slice_text(health_text(i)))) {
            *health = i;
            return true;
        }
    return false;
}

bool service_has_check(struct slice checks, struct slice id)
{
    struct reader in = reader_over(checks);
    struct service_check check;

    while (service_check_next(&in, &check))
        if (slice_equal(check.id, id))
            return true;
    return false;
}

void service_meta_write(const char *name, struct slice value, struct writer *out)
{
    write_text(out, slice_text(name));
    write_list(out, value);
}

bool service_has_tag(const struct service *service, struct slice tag)
{
    struct reader in = reader_over(service->tags);

    while (reader_left(&in) > 0)
        if (service_name_compare(read_text(&in), tag) == 0)
            return true;
    return false;
}

int service_name_compare(struct slice a, struct slice b)
{
    size_t common = a.size < b.size ? a.size : b.size;
    int order = common ? strncasecmp((const char *)a.data, (const char *)b.data, common) : 0;

    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

bool service_name_is_good(struct slice name)
{
    bool is_good = name.size >= 1 && name.size <= SERVICE_NAME_MAX;

    for (size_t i = 0; is_good && i < name.size; i++)
        is_good = name.data[i] > 0x20 && name.data[i] != 0x7f;
    return is_good;
}
