/* proxy_redirect.c: redirects, and the responses to ACME HTTP-01 challenges. The parser has already
 * refused control characters and spaces in the host and the target that these responses repeat. */
#include "ensure.h"
#include "proxy_private.h"

#define CHALLENGE_PATH "/.well-known/acme-challenge/"
#define TOKEN_MAX 128u /* bytes */

/* --- ACME (RFC 8555 section 8.3). The response depends only on the token and the account key, so
 * every peer can send it without knowing about the order. */

void proxy_acme_account(struct proxy *proxy, struct slice thumbprint)
{
    ensure(thumbprint.size <= sizeof(proxy->thumbprint));
    if (thumbprint.size > 0)
        memcpy(proxy->thumbprint, thumbprint.data, thumbprint.size);
    proxy->thumbprint_size = thumbprint.size;
}

static bool acme_is_token(struct slice token)
{
    return token.size > 0 && token.size <= TOKEN_MAX && text_is_alnum(token, "-_");
}

static bool acme_has_host(const struct proxy *proxy, struct slice host)
{
    for (uint32_t i = 0; i < proxy->route_count; i++)
        if (proxy->routes[i].route.is_https &&
            service_name_compare(proxy->routes[i].route.host, host) == 0)
            return true;
    return false;
}

bool proxy_acme_respond(const struct proxy *proxy, const struct proxy_head *head,
                        struct proxy_admission *admission)
{
    const struct slice path = slice_text(CHALLENGE_PATH);
    struct writer body;
    struct slice token;

    if (proxy->thumbprint_size == 0 || !slice_has_prefix(head->target, path) ||
        !proxy_is_read(head))
        return false;
    token = slice_of(head->target.data + path.size, head->target.size - path.size);
    if (!acme_is_token(token) || !acme_has_host(proxy, proxy_host_trim(head->host)))
        return false;
    body = writer_over(admission->buffer, sizeof(admission->buffer));
    write_slice(&body, token);
    write_u8(&body, '.');
    write_bytes(&body, proxy->thumbprint, proxy->thumbprint_size);
    (void)proxy_respond(admission, 200, NULL);
    admission->body = writer_done(&body);
    return true;
}

/* --- redirects */

void proxy_https_port(struct proxy *proxy, uint16_t port)
{
    proxy->https_port = port;
}

static struct writer location_begin(struct proxy_admission *admission)
{
    struct writer out = writer_over(admission->buffer, sizeof(admission->buffer));

    proxy_put_text(&out, "Location: ");
    return out;
}

static void location_end(struct proxy_admission *admission, unsigned status, struct writer *out)
{
    proxy_put_text(out, "\r\n");
    (void)proxy_respond(admission, status, "redirecting");
    admission->lines = writer_done(out);
}

/* The scheme that the client used according to a trusted proxy, or an empty slice. */
static struct slice forwarded_scheme(const struct proxy_ask *ask)
{
    struct slice value = ask->is_trusted ? proxy_value(ask->head, "x-forwarded-proto") : SLICE_NONE;

    return text_trim(text_split(&value, ','));
}

bool proxy_https_respond(const struct proxy *proxy, const struct route *route,
                         const struct proxy_ask *ask, struct proxy_admission *admission)
{
    struct slice scheme = forwarded_scheme(ask), target = ask->head->target;
    /* The clients of another proxy do not connect to this peer's port. */
    uint16_t port = route->https_port ? route->https_port : scheme.size ? 443 : proxy->https_port;
    struct writer out;

    if (scheme.size > 0 ? text_is_word(scheme, "https") || text_is_word(scheme, "wss")
                        : ask->is_tls)
        return false;
    if (ask->head->host.size == 0) {
        (void)proxy_respond(admission, 400, "this site requires HTTPS");
        return true;
    }
    out = location_begin(admission);
    proxy_put_text(&out, "https://");
    write_slice(&out, ask->head->host);
    if (port != 443) {
        write_u8(&out, ':');
        proxy_put_number(&out, port);
    }
    write_slice(&out, target.data[0] == '/' ? target : slice_text("/"));
    location_end(admission, 308, &out);
    return true;
}

/* Without the slash, a browser would resolve the relative links of the page outside the prefix.
 * Requests that are not for a page are forwarded, because API clients rarely follow redirects. */
bool proxy_slash_respond(const struct proxy_route *route, const struct proxy_head *head,
                         size_t prefix_size, struct proxy_admission *admission)
{
    struct slice rest = slice_of(head->target.data + prefix_size, head->target.size - prefix_size);
    struct slice path = route->route.path, accept = proxy_value(head, "accept");
    struct writer out;

    if (accept.size == 0 || !memmem(accept.data, accept.size, "text/html", strlen("text/html")))
        return false;
    if (prefix_size == 0 || (rest.size > 0 && rest.data[0] == '/') || head->is_upgrade ||
        !proxy_is_read(head))
        return false;
    /* The route's own path is used, because browsers would read "//app/" as a host. */
    while (path.size > 0 && (path.data[0] == '/' || path.data[0] == '\\'))
        path = slice_of(path.data + 1, path.size - 1);
    out = location_begin(admission);
    write_u8(&out, '/');
    write_slice(&out, path);
    if (path.size > 0 && path.data[path.size - 1] != '/')
        write_u8(&out, '/');
    write_slice(&out, rest);
    location_end(admission, 308, &out);
    return true;
}

/* Returns the host and port of a redirect URL, or an empty slice if the URL is only a path. */
static struct slice redirect_authority(struct slice url)
{
    const uint8_t *start = url.data[0] == '/' ? NULL : memmem(url.data, url.size, "//", 2);
    size_t size = 0;

    if (!start)
        return slice_of(url.data, 0);
    for (start += 2; start + size < url.data + url.size && !memchr("/?#*", start[size], 4);)
        size++;
    return slice_of(start, size);
}

/* Returns the path and query of a redirect URL, without a final `*`. */
static struct slice redirect_target(struct slice url)
{
    struct slice authority = redirect_authority(url);
    const uint8_t *start = authority.data + authority.size, *end = url.data + url.size;
    const uint8_t *fragment = memchr(start, '#', (size_t)(end - start));

    end = fragment ? fragment : end - (end[-1] == '*');
    return slice_of(start, (size_t)(end - start));
}

bool proxy_redirect_covers(const struct proxy_route *route, struct slice host, struct slice path)
{
    return route->destination && route_path_matches(blob_slice(route->destination), path) &&
           (route->route.redirect.data[0] == '/' ||
            service_name_compare(redirect_authority(route->route.redirect), host) == 0);
}

bool proxy_redirect_prepare(struct proxy_route *route)
{
    SCRATCH_WRITER(out, PROXY_HEAD_MAX);
    struct slice own = blob_slice(route->path), path;

    if (route->route.redirect.size == 0)
        return true;
    (void)route_path_normalize(redirect_target(route->route.redirect), false, &out);
    path = writer_done(&out);
    /* An absolute URL with the route's own path can still change the scheme. */
    if (path.size == 0 || !route_path_matches(own, path) ||
        (path.size == own.size && route->route.redirect.data[0] != '/'))
        return true;
    if (path.size > own.size + 1 && path.data[path.size - 1] == '/' &&
        route->route.redirect.data[route->route.redirect.size - 1] == '*')
        path.size--; /* or else /docs/v2 would be sent to /docs/v2/v2 */
    route->destination = blob_copy(path);
    return route->destination != NULL;
}

/* Whether a URL is only a scheme and an authority, such as "https://example.org". */
static bool redirect_is_origin(struct slice url)
{
    unsigned slashes = 0;

    for (size_t i = 0; i < url.size; i++) {
        if (url.data[i] == '?' || url.data[i] == '#')
            return false;
        slashes += url.data[i] == '/';
    }
    return url.data[0] != '/' && slashes == 2;
}

/* Returns whether `url`, followed by `rest`, is the absolute URL of the request itself. */
static bool redirect_is_loop(const struct proxy_ask *ask, struct slice url, struct slice rest)
{
    struct slice scheme = forwarded_scheme(ask), authority = redirect_authority(url);
    struct slice start = redirect_target(url), target = ask->head->target;

    if (scheme.size == 0)
        scheme = slice_text(ask->is_tls ? "https" : "http");
    return authority.size > 0 &&
           (size_t)(authority.data - url.data) == scheme.size + strlen("://") &&
           service_name_compare(slice_of(url.data, scheme.size), scheme) == 0 &&
           service_name_compare(authority, ask->head->authority) == 0 &&
           slice_has_prefix(target, start) &&
           slice_equal(slice_of(target.data + start.size, target.size - start.size), rest);
}

void proxy_redirect_respond(const struct proxy_route *route, const struct proxy_ask *ask,
                            struct proxy_admission *admission)
{
    const struct proxy_head *head = ask->head;
    struct slice url = route->route.redirect, rest = SLICE_NONE;
    struct slice target = head->target.data[0] == '/' ? head->target : slice_text("/");
    struct writer out = location_begin(admission);
    uint16_t skipped;

    if (url.data[url.size - 1] == '*') {
        if (!proxy_prefix_find(route, target, &skipped)) {
            (void)proxy_respond(admission, 400, "the request path is not in normal form");
            return;
        }
        /* Browsers would read "//x" and "/\x" as the host x. */
        while (skipped < target.size &&
               (target.data[skipped] == '/' || target.data[skipped] == '\\'))
            skipped++;
        url.size--;
        rest = slice_of(target.data + skipped, target.size - skipped);
    } else if (redirect_is_origin(url)) {
        rest = target;
    }
    if (redirect_is_loop(ask, url, rest)) {
        (void)proxy_respond(admission, 404,
                            "the route redirects this URL to itself; add a route that serves it");
        return;
    }
    write_slice(&out, url);
    write_slice(&out, rest);
    location_end(admission, route->route.redirect_status ? route->route.redirect_status : 308,
                 &out);
}
