/* proxy_site.c: requests for static sites. The proxy puts the site and its deployment in front of
 * the path, so a client cannot name either. Each version of a route has a cache of its own, and a
 * deployment never changes, so cached responses never expire. */
#include "proxy_private.h"

/* No other header can affect the response, and none reaches the front end. */
static const char *const site_fields[] = {
    "accept", "accept-encoding", "if-match", "if-none-match", "if-range", "range", NULL};

bool proxy_site_rewrite(const struct proxy *proxy, struct proxy_head *head, struct writer *target)
{
    const struct proxy_route *found = proxy_route_of(proxy, head);
    unsigned kept = 0;

    if (!found || found->route.deployment.size == 0)
        return false;
    write_u8(target, '/');
    write_slice(target, found->route.host.size > 0 ? found->route.host : slice_text("*"));
    write_u8(target, '/');
    write_slice(target, found->route.deployment);
    write_slice(target, head->target);
    head->target = slice_of(target->data, target->size);
    for (unsigned i = 0; i < head->count; i++)
        if (proxy_is_among(head->fields[i].name, site_fields))
            head->fields[kept++] = head->fields[i];
    head->count = kept;
    return true;
}

bool proxy_is_for_s3(const struct proxy *proxy, struct proxy_head *head)
{
    const struct proxy_route *found = proxy_route_of(proxy, head);

    return found && slice_equal(found->route.service, slice_text(S3_SERVICE));
}

struct proxy_terms proxy_site_terms(unsigned status)
{
    return (struct proxy_terms){.is_kept = status == 200 || status == 301 || status == 404,
                                .is_for_all = true,
                                .lifetime = INT32_MAX};
}
