/* proxy_admit.c: decides whether a request is forwarded. This happens before the cache lookup, so
 * a cached response has the same protection as one from an instance. */
#include "hash.h"
#include "proxy_private.h"

#define CHALLENGE "WWW-Authenticate: Basic realm=\"Restricted\", charset=\"UTF-8\"\r\n"

/* The state of the checks of one request against restricted routes. */
struct admit_check {
    const struct proxy *proxy;
    const struct proxy_ask *ask;
    struct proxy_options *options;
    struct proxy_admission *admission;
    enum proxy_login_state login;
};

enum proxy_decision proxy_respond(struct proxy_admission *admission, unsigned status,
                                  const char *text)
{
    admission->status = status;
    admission->text = text;
    admission->lines = admission->body = SLICE_NONE;
    return PROXY_RESPOND;
}

/* --- address lists */

static bool admit_is_listed(const struct route_network *networks, uint32_t count,
                            const struct address *address)
{
    for (uint32_t i = 0; i < count; i++)
        if (route_network_has(&networks[i], address))
            return true;
    return false;
}

/* A client whose address cannot be parsed is refused. */
static bool admit_is_allowed(const struct proxy_route *route, struct slice client)
{
    struct address address;

    if (!route->networks)
        return true;
    if (route->deny_count + route->allow_count == 0 || client.size == 0 ||
        (!address_parse_host(client, &address) && !address_parse(client, &address)))
        return false;
    return !admit_is_listed(route->networks, route->deny_count, &address) &&
           (route->allow_count == 0 ||
            admit_is_listed(route->networks + route->deny_count, route->allow_count, &address));
}

bool proxy_port_admits(struct proxy *proxy, const struct proxy_ask *ask)
{
    if (!proxy_refresh(proxy, ask->now))
        return false;
    for (uint32_t i = 0; proxy->has_options && i < proxy->route_count; i++)
        if (proxy->routes[i].route.port == ask->port &&
            !admit_is_allowed(&proxy->routes[i], ask->client))
            return false;
    return true;
}

static bool admit_visit_address(const struct proxy_route *route, void *context)
{
    const struct admit_check *check = context;

    return admit_is_allowed(route, proxy_asker(check->ask));
}

/* --- the other checks */

/* Checks the login, and lowers the body limit to that of the route. */
static bool admit_visit_login(const struct proxy_route *route, void *context)
{
    struct admit_check *check = context;
    struct proxy_options *options = check->options;
    uint64_t max_body = route->route.max_body;

    if (max_body > 0 && (options->max_body == 0 || max_body < options->max_body))
        options->max_body = max_body;
    if (route->route.users.size == 0)
        return true;
    options->is_private = true;
    check->login = proxy_login_check(check->proxy, route->route.users, check->ask->head,
                                     &check->admission->login);
    return check->login == LOGIN_ACCEPTED;
}

static enum proxy_decision admit_rate(struct proxy *proxy, const struct proxy_ask *ask,
                                      struct proxy_admission *admission)
{
    struct writer lines;
    uint32_t seconds = 0;

    if (!proxy->buckets || proxy_rate_admits(proxy, ask, &seconds))
        return PROXY_FORWARD;
    lines = writer_over(admission->buffer, sizeof(admission->buffer));
    proxy_put_text(&lines, "Retry-After: ");
    proxy_put_number(&lines, seconds);
    proxy_put_text(&lines, "\r\n");
    (void)proxy_respond(admission, 429, "rate limit exceeded");
    admission->lines = writer_done(&lines);
    return PROXY_RESPOND;
}

/* Returns whether the rules of any route might apply to a request. A path that matches its route
 * only after normalization may also belong to a route of another service. */
static bool admit_is_restricted(const struct proxy *proxy, const struct proxy_route *route,
                                const struct proxy_head *head)
{
    return proxy->services[route->service].is_restricted ||
           !proxy_path_is_below(blob_slice(route->path), head->target) ||
           memmem(head->target.data, head->target.size, "..", 2) ||
           memchr(head->target.data, '%', head->target.size);
}

/* The rate limit comes before authentication, so that it also limits password guessing. */
static enum proxy_decision admit_options(struct proxy *proxy, const struct proxy_route *route,
                                         bool is_counted, struct admit_check *check)
{
    bool is_restricted = admit_is_restricted(proxy, route, check->ask->head);
    struct proxy_admission *admission = check->admission;
    struct proxy_options *options = check->options;
    struct proxy_head *head = check->ask->head;
    const struct proxy_search addresses = {true, admit_visit_address, check};
    const struct proxy_search logins = {true, admit_visit_login, check};

    if (is_restricted && !proxy_routes_visit(proxy, head, &addresses))
        return proxy_respond(admission, 403, "access from this address is not allowed");
    if (route->route.redirects_to_https &&
        proxy_https_respond(proxy, &route->route, check->ask, admission))
        return PROXY_RESPOND;
    if (!is_counted && admit_rate(proxy, check->ask, admission) == PROXY_RESPOND)
        return PROXY_RESPOND;
    if (is_restricted && !proxy_routes_visit(proxy, head, &logins)) {
        (void)proxy_respond(admission, 401, "authentication is required");
        admission->lines = slice_text(CHALLENGE);
        return check->login == LOGIN_UNVERIFIED ? PROXY_VERIFY : PROXY_RESPOND;
    }
    if (route->route.redirect.size > 0) {
        proxy_redirect_respond(route, check->ask, admission);
        return PROXY_RESPOND;
    }
    if (options->max_body > 0 && head->length > options->max_body)
        return proxy_respond(admission, 413, "the request body is too large");
    if (!route->route.strips_prefix)
        return PROXY_FORWARD;
    if (!proxy_prefix_find(route, head->target, &options->prefix_size))
        return proxy_respond(admission, 400, "the request path is not in normal form");
    return proxy_slash_respond(route, head, options->prefix_size, admission) ? PROXY_RESPOND
                                                                             : PROXY_FORWARD;
}

enum proxy_decision proxy_request_admit(struct proxy *proxy, const struct proxy_ask *ask,
                                        bool is_counted, struct proxy_options *options,
                                        struct proxy_admission *admission)
{
    const struct proxy_route *route = NULL;

    proxy_options_close(options);
    if (!proxy_refresh(proxy, ask->now))
        return proxy_respond(admission, 503, "this peer is out of memory");
    if (proxy->has_options) {
        if (proxy_acme_respond(proxy, ask->head, admission))
            return PROXY_RESPOND;
        route = proxy_route_of(proxy, ask->head);
    }
    if (!route || (!route->has_options && !admit_is_restricted(proxy, route, ask->head)))
        return is_counted ? PROXY_FORWARD : admit_rate(proxy, ask, admission);
    proxy_options_open(options, route, ask->head);
    return admit_options(proxy, route, is_counted,
                         &(struct admit_check){proxy, ask, options, admission, LOGIN_ACCEPTED});
}
