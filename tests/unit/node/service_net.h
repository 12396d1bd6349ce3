/* service_net.h: applications that register in a small cluster. */
#ifndef TEST_NODE_SERVICE_NET_H
#define TEST_NODE_SERVICE_NET_H

#include "net.h"

#include "catalog.h"

/* An operation on the instance `id`, sent to a peer. */
NET_MAYBE enum status service_do(struct net *net, unsigned index, enum service_step step,
                                 const char *id, bool is_on)
{
    struct op op = {.kind = OP_SERVICE, .service.step = step, .service.is_enabled = is_on};

    op.service.id = slice_text(id);
    return net_do(net, index, &op)->status;
}

/* Registers an instance of `web` with a check. */
NET_MAYBE void service_put_check(struct net *net, unsigned index, const char *id,
                                 struct service_check check)
{
    struct service service = {.name = slice_text("web"), .port = 80, .weight = 1};
    struct op op = {.kind = OP_SERVICE, .service.step = SERVICE_PUT, .service.id = slice_text(id)};
    uint8_t checks[256], record[512];
    struct writer list = writer_over(checks, sizeof(checks));
    struct writer out = writer_over(record, sizeof(record));

    check.id = slice_text("up");
    check.timeout_ms = 500;
    check.passes = 1;
    check.fails = 2;
    if (check.kind == CHECK_HTTP)
        check.target = slice_text("/health");
    service_check_write(&check, &list);
    service.checks = writer_done(&list);
    service_write(&service, &out);
    op.service.record = writer_done(&out);
    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
}

NET_MAYBE void service_put_every(struct net *net, unsigned index, const char *id,
                                 enum check_kind kind, uint32_t interval_ms)
{
    service_put_check(net, index, id,
                      (struct service_check){.kind = kind, .interval_ms = interval_ms});
}

/* Same, each second. */
NET_MAYBE void service_put(struct net *net, unsigned index, const char *id, enum check_kind kind)
{
    service_put_every(net, index, id, kind, 1000);
}

/* How good a peer takes an instance for; -1: it knows none of this id. */
NET_MAYBE int service_health(struct net *net, unsigned index, const char *id)
{
    const struct catalog *catalog = node_catalog(net->peers[index].node);

    for (uint32_t i = 0; i < catalog_count(catalog); i++)
        if (slice_equal(catalog_at(catalog, i)->id, slice_text(id)))
            return (int)catalog_health(catalog, catalog_at(catalog, i));
    return -1;
}

#endif
