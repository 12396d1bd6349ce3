#include "host_network.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

bool host_network_has(const struct host_network *network, const struct address *address)
{
    const uint8_t *a = network->address.ip, *b = address->ip;
    unsigned whole = network->bits / 8, rest = network->bits % 8;

    return network->address.family == address->family && memcmp(a, b, whole) == 0 &&
           (rest == 0 || (a[whole] ^ b[whole]) >> (8 - rest) == 0);
}

bool host_network_parse(const char *text, struct host_network *network)
{
    const char *slash = strchr(text, '/');
    size_t size = slash ? (size_t)(slash - text) : strlen(text);
    char name[INET6_ADDRSTRLEN];
    uint8_t start[16] = {0};
    bool is_v6;

    *network = (struct host_network){0};
    if (size >= sizeof name)
        return false;
    memcpy(name, text, size);
    name[size] = 0;
    is_v6 = strchr(name, ':') != NULL;
    network->address.family = is_v6 ? 6 : 4;
    network->bits = is_v6 ? 128 : 32;
    if (inet_pton(is_v6 ? AF_INET6 : AF_INET, name, network->address.ip) != 1)
        return false;
    if (slash) {
        size_t digits = strspn(slash + 1, "0123456789");
        unsigned long bits = strtoul(slash + 1, NULL, 10);

        if (digits == 0 || digits > 3 || slash[1 + digits] != 0 || bits > network->bits)
            return false;
        network->bits = (unsigned)bits;
    }
    /* 10.1.2.3/8 is a mistake: it means less, or more */
    memcpy(start, network->address.ip, network->bits / 8);
    if (network->bits % 8 != 0)
        start[network->bits / 8] =
            (uint8_t)(network->address.ip[network->bits / 8] & (0xff00u >> network->bits % 8));
    return memcmp(start, network->address.ip, sizeof start) == 0;
}
