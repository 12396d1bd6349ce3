/* proxy_background.c: the request that revalidates a stale response after a client has received it
 * (RFC 5861 section 3). It repeats that client's request, so that it selects the same variant. */
#include "proxy_private.h"

#define RETRY_US INSTANT_S(1) /* between the starts of two attempts, if the first one fails */

static bool background_repeats(const struct proxy_field *field)
{
    return field->known != PROXY_HOST && !text_is_word(field->name, "range") &&
           !text_is_word(field->name, "if-range");
}

/* The request is parsed again, because the options of the route may have changed `head`. */
bool proxy_cache_background_write(const struct proxy_head *head, struct writer *out)
{
    SCRATCH struct proxy_head request;

    if (proxy_request_read(&request, slice_of(head->text, head->size)) != STATUS_OK)
        return false;
    proxy_put_text(out, "GET ");
    write_slice(out, request.target);
    proxy_put_field(out, " HTTP/1.1\r\nHost: ", request.authority);
    for (unsigned i = 0; i < request.count; i++)
        if (background_repeats(&request.fields[i]))
            proxy_put_field(out, "", request.fields[i].line);
    proxy_put_text(out, "\r\n");
    return !out->is_full;
}

void proxy_cache_background_begin(const struct proxy_visit *hit, instant now,
                                  struct proxy_visit *background)
{
    struct proxy_page *page = hit->page;

    *background = (struct proxy_visit){.page = page,
                                       .copy = hit->copy,
                                       .why = "stale",
                                       .shown = hit->shown,
                                       .changes = page->changes,
                                       .is_first = !page->is_asked,
                                       .is_known = true,
                                       .is_background = true};
    page->holders++;
    page->is_asked = true;
    hit->copy->holders++;
    hit->copy->is_revalidating = true;
    hit->copy->retry_at = instant_add(now, RETRY_US);
}

bool proxy_cache_is_filling(const struct proxy_visit *visit)
{
    return visit->fill && !visit->fill->is_spoilt;
}
