/* catalog_option.c: the syntax of route options. The API, the command line and the proxy all use
 * these functions, so they agree on what is valid. */
#include "catalog.h"
#include "field.h"
#include "hash.h"
#include "text.h"

#define DNS_NAME_MAX 253u
#define DNS_LABEL_MAX 63u
#define REDIRECT_MAX 1024u /* bytes */
#define MAPPED_BITS 96u

static const uint8_t mapped_prefix[MAPPED_BITS / 8] = {[10] = 0xff, [11] = 0xff};

bool route_line_next(struct slice *lines, struct slice *line)
{
    if (lines->size == 0)
        return false;
    *line = text_split(lines, '\n');
    line->size -= line->size > 0 && line->data[line->size - 1] == '\r';
    return true;
}

bool route_pair_next(struct slice *lines, struct slice *name, struct slice *value)
{
    if (!route_line_next(lines, value))
        return false;
    *name = text_split(value, ':');
    while (value->size > 0 && value->data[0] == ' ')
        *value = slice_of(value->data + 1, value->size - 1);
    return true;
}

/* --- names and URLs */

static bool option_is_label(struct slice label)
{
    return label.size > 0 && label.size <= DNS_LABEL_MAX && text_is_alnum(label, "-") &&
           label.data[0] != '-' && label.data[label.size - 1] != '-';
}

bool route_is_dns_name(struct slice host)
{
    struct slice label;

    if (host.size == 0 || host.size > DNS_NAME_MAX || host.data[host.size - 1] == '.')
        return false;
    do {
        label = text_split(&host, '.');
        if (!option_is_label(label))
            return false;
    } while (host.size > 0);
    return label.data[0] > '9'; /* no top-level domain starts with a digit, but an address does */
}

bool route_is_redirect(struct slice url)
{
    size_t scheme = slice_has_prefix(url, slice_text("https://"))  ? 8
                    : slice_has_prefix(url, slice_text("http://")) ? 7
                                                                   : 0;
    const uint8_t *star;

    if (url.size <= scheme || url.size > REDIRECT_MAX || !text_is_visible(url) ||
        memchr(url.data, '\\', url.size))
        return false;
    if (scheme > 0 ? strchr("/?#*", url.data[scheme]) != NULL
                   : url.data[0] != '/' || slice_has_prefix(url, slice_text("//")))
        return false;
    star = memchr(url.data, '*', url.size);
    return !star || (star == url.data + url.size - 1 && star[-1] == '/' &&
                     !memchr(url.data, '?', url.size) && !memchr(url.data, '#', url.size));
}

/* --- headers and users */

const char *route_header_check(struct slice name, struct slice value, bool is_request)
{
    static const char *const reserved[] = {"connection",
                                           "content-encoding",
                                           "content-length",
                                           "content-range",
                                           "expect",
                                           "keep-alive",
                                           "te",
                                           "trailer",
                                           "proxy-connection",
                                           "upgrade",
                                           "transfer-encoding"};

    if (!field_is_token(name))
        return "its name is invalid";
    if (!field_is_value(value))
        return "its value contains a control character";
    for (size_t i = 0; i < sizeof(reserved) / sizeof(reserved[0]); i++)
        if (text_is_word(name, reserved[i]))
            return "it controls the connection or the framing of the body";
    if (!is_request || !text_is_word(name, "host"))
        return NULL;
    for (size_t i = 0; i < value.size; i++)
        if (value.data[i] <= ' ' || value.data[i] >= 0x7f || strchr(",/@?#\\%", value.data[i]))
            return "its value is not a host";
    return value.size > 0 ? NULL : "a request must have a host";
}

bool route_is_user(struct slice name)
{
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] < ' ' || name.data[i] == 0x7f || name.data[i] == ':')
            return false;
    return name.size > 0 && name.size <= ROUTE_USER_MAX;
}

/* --- networks */

static void network_map(const struct address *address, uint8_t ip[16])
{
    memcpy(ip, address->ip, 16);
    if (address->family != 4)
        return;
    memcpy(ip, mapped_prefix, sizeof(mapped_prefix));
    memcpy(ip + sizeof(mapped_prefix), address->ip, 4);
}

/* Clears all but the first `bits` bits. */
static void network_mask(uint8_t ip[16], unsigned bits)
{
    for (unsigned i = bits / 8; i < 16; i++)
        ip[i] &= (uint8_t)(i == bits / 8 ? 0xff00u >> bits % 8 : 0);
}

bool route_network_parse(struct slice text, struct route_network *network)
{
    size_t size = text.size;
    struct slice host = text_split(&text, '/');
    struct address address;
    uint64_t bits = 0;

    if (host.size == 0 || !address_parse_host(host, &address) || text.size > 3 ||
        (host.size < size && !text_decimal(text, &bits)))
        return false;
    bits = text.size == 0 ? 128 : bits + (address.family == 4 ? MAPPED_BITS : 0);
    if (bits > 128)
        return false;
    network_map(&address, network->ip);
    network->bits = (uint8_t)bits;
    return route_network_has(network, &address);
}

bool route_network_has(const struct route_network *network, const struct address *address)
{
    uint8_t ip[16];

    network_map(address, ip);
    if (network->bits < MAPPED_BITS && memcmp(ip, mapped_prefix, sizeof(mapped_prefix)) == 0)
        return false;
    network_mask(ip, network->bits);
    return memcmp(ip, network->ip, sizeof(ip)) == 0;
}
