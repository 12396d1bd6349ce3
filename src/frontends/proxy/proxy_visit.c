/* proxy_visit.c: a request at the cache of its route (RFC 9111). Of several that ask for the same
 * one goes to an instance, and the others wait for what it brings. Where that turned out to be for
 * one client only nobody waits for a while.
 */
#include "date.h"
#include "proxy_private.h"

#define KEY_MAX (PROXY_HEAD_MAX + 64u)
#define WAITS_MAX 2u          /* of one request */
#define MARK_US INSTANT_S(60) /* so long nobody waits for answers that were not kept */

/* --- which copy */

uint64_t proxy_copy_age(const struct proxy_copy *copy, instant now)
{
    return copy->terms.age + (now - copy->since) / INSTANT_S(1);
}

static bool copy_fits(const struct proxy_copy *copy, const struct proxy_ask *ask, uint8_t shown)
{
    SCRATCH_WRITER(way, PROXY_HEAD_MAX);

    if (copy->is_mark || !proxy_is_for(&copy->terms, shown))
        return false;
    if (copy->vary)
        proxy_way_write(ask->head, blob_slice(copy->vary), &way);
    return !way.is_full && slice_equal(writer_done(&way), blob_slice(copy->asked));
}

/* Section 4, and what the request wants of it (section 5.2.1). */
static bool copy_may(const struct proxy_copy *copy, const struct proxy_control *wish, instant now)
{
    const struct proxy_terms *terms = &copy->terms;
    uint64_t age = proxy_copy_age(copy, now), late;

    if (terms->is_asked_for || proxy_says(wish, WORD_NO_CACHE) ||
        (proxy_says(wish, WORD_MAX_AGE) && age > wish->seconds[WORD_MAX_AGE]))
        return false;
    if (age + wish->seconds[WORD_MIN_FRESH] < terms->lifetime)
        return true;
    if (terms->is_strict || age < terms->lifetime)
        return false;
    late = age - terms->lifetime;
    return proxy_says(wish, WORD_MAX_STALE) && late <= wish->seconds[WORD_MAX_STALE];
}

/* Whether stale-while-revalidate applies (RFC 5861 section 3). It does not if the client asks for
 * a fresh response, or if its login belongs to its connection and so cannot be repeated. */
static bool copy_may_be_stale(const struct proxy_copy *copy, const struct proxy_control *wish,
                              const struct proxy_ask *ask)
{
    uint64_t age = proxy_copy_age(copy, ask->now);

    return age >= copy->terms.lifetime && age - copy->terms.lifetime < copy->terms.stale_while &&
           !proxy_says(wish, WORD_NO_CACHE) && !proxy_says(wish, WORD_MAX_AGE) &&
           !proxy_says(wish, WORD_MIN_FRESH) && !proxy_says(wish, WORD_NO_STORE) &&
           !ask->is_authenticated;
}

static struct slice tag_opaque(struct slice tag)
{
    return slice_has_prefix(tag, slice_text("W/")) ? slice_of(tag.data + 2, tag.size - 2) : tag;
}

bool proxy_tags_match(struct slice a, struct slice b)
{
    return a.size > 0 && slice_equal(tag_opaque(a), tag_opaque(b));
}

/* Whether the client has the same already (section 4.3.2, RFC 9110 section 13.2.2). */
static bool copy_is_known(const struct proxy_copy *copy, const struct proxy_ask *ask)
{
    struct slice tags = proxy_value(ask->head, "if-none-match");
    struct slice since = proxy_value(ask->head, "if-modified-since");
    uint64_t known, modified;
    SCRATCH struct proxy_head head;

    if ((!tags.data && !since.data) ||
        proxy_answer_read(&head, blob_slice(copy->head)) != STATUS_OK || head.status != 200)
        return false;
    for (struct slice rest = tags; rest.size > 0;)
        if (proxy_tags_match(proxy_list_next(&rest), proxy_value(&head, "etag")))
            return true;
    if (tags.data)
        return slice_equal(tags, slice_text("*"));
    return date_read(since, 0, &known) &&
           date_read(proxy_value(&head, "last-modified"), 0, &modified) && modified <= known;
}

/* The part that a request wants, if it has seen the same before (RFC 9110 section 13.1.5). */
static struct proxy_part copy_part(const struct proxy_copy *copy, const struct proxy_ask *ask)
{
    struct slice seen = proxy_value(ask->head, "if-range"), range = proxy_value(ask->head, "range");
    SCRATCH struct proxy_head head;

    if (!range.data || !proxy_is_method(ask->head, "GET") ||
        proxy_answer_read(&head, blob_slice(copy->head)) != STATUS_OK || head.status != 200 ||
        (seen.data && !slice_equal(seen, proxy_value(&head, "last-modified")) &&
         (slice_has_prefix(seen, slice_text("W/")) ||
          !slice_equal(seen, proxy_value(&head, "etag")))))
        range = SLICE_NONE;
    return proxy_part_of(range, copy->body.size);
}

/* Whether answers of this page were for one client only a moment ago. */
static bool page_is_marked(const struct proxy_page *page, instant now)
{
    list_each (const struct proxy_copy, copy, &page->copies, in_copies)
        if (copy->is_mark && !copy->terms.is_kept && now - copy->since < MARK_US)
            return true;
    return false;
}

/* Whether a 304 has shown that the response to such a client could be cached. */
static bool page_is_cacheable(const struct proxy_page *page, uint8_t shown)
{
    list_each (const struct proxy_copy, copy, &page->copies, in_copies)
        if (copy->is_mark && copy->terms.is_kept && proxy_is_for(&copy->terms, shown))
            return true;
    return false;
}

/* Whether a page has had an answer for those who say who they are as this one does. */
static bool page_is_for(const struct proxy_page *page, uint8_t shown)
{
    list_each (struct proxy_copy, copy, &page->copies, in_copies)
        if (proxy_is_for(&copy->terms, shown))
            return true;
    return shown == 0;
}

/* Whether one answer may do for several clients. Of those who say who they are that is known only
 * where it has done so before. */
static bool visit_is_shared(const struct proxy_visit *visit, instant now)
{
    const struct proxy_copy *copy = visit->copy;

    if (page_is_marked(visit->page, now) || !page_is_for(visit->page, visit->shown))
        return false;
    return !copy || (!copy->terms.is_asked_for && copy->terms.lifetime > 0);
}

/* --- the way in */

/* Conditions of these kinds are for the instance. */
static bool is_for_instance(const struct proxy_head *head)
{
    return proxy_value(head, "if-match").data || proxy_value(head, "if-unmodified-since").data ||
           head->is_chunked || head->length > 0 || head->is_upgrade;
}

static void visit_find(struct proxy_visit *visit, const struct proxy_ask *ask)
{
    visit->why = "uri-miss";
    list_each (struct proxy_copy, copy, &visit->page->copies, in_copies) {
        if (copy_fits(copy, ask, visit->shown)) {
            copy->holders++;
            visit->copy = copy;
            return;
        }
        visit->why = copy->is_mark ? visit->why : "vary-miss";
    }
}

/* An instance has to be asked, unless somebody does. */
static enum proxy_cached visit_ask(struct proxy_visit *visit, const struct proxy_ask *ask)
{
    struct proxy_page *page = visit->page;
    bool is_shared = visit_is_shared(visit, ask->now);

    if (is_shared && page->is_asked && !visit->is_alone && visit->waits < WAITS_MAX) {
        visit->waits++;
        return PROXY_CACHE_WAIT;
    }
    visit->is_first = is_shared && !page->is_asked;
    page->is_asked |= visit->is_first;
    visit->changes = page->changes;
    visit->asked = blob_copy(slice_of(ask->head->text, ask->head->size));
    return PROXY_CACHE_ASK;
}

static enum proxy_cached visit_begin(struct proxy_visit *visit, const struct proxy_ask *ask)
{
    bool is_immutable = visit->page->cache->is_immutable;
    struct proxy_control wish =
        is_immutable ? (struct proxy_control){0} : proxy_control_of(ask->head);

    visit->shown =
        (uint8_t)(proxy_shown_by(ask->head) | (ask->is_authenticated ? SHOWN_PASSWORD : 0));
    visit_find(visit, ask);
    if (visit->copy) {
        bool is_stale = copy_may_be_stale(visit->copy, &wish, ask);

        visit->is_known = copy_is_known(visit->copy, ask);
        if (is_stale || copy_may(visit->copy, &wish, ask->now)) {
            visit->wants_background = is_stale && !visit->copy->is_revalidating &&
                                      ask->now >= visit->copy->retry_at &&
                                      !proxy_says(&wish, WORD_ONLY_CACHED);
            visit->why = NULL;
            visit->is_told = true;
            visit->part = copy_part(visit->copy, ask);
            proxy_copy_used(visit->copy);
            return PROXY_CACHE_HIT;
        }
        visit->why = proxy_copy_age(visit->copy, ask->now) < visit->copy->terms.lifetime ? "request"
                                                                                         : "stale";
    }
    if (proxy_says(&wish, WORD_ONLY_CACHED))
        return PROXY_CACHE_ONLY;
    if (proxy_is_method(ask->head, "HEAD") || proxy_says(&wish, WORD_NO_STORE) ||
        proxy_value(ask->head, "range").data) /* parts are not kept */
        return PROXY_CACHE_ASK;
    if (is_immutable && proxy_value(ask->head, "if-none-match").data)
        return PROXY_CACHE_ASK; /* after a deployment, an unchanged file still gets a 304 */
    return visit_ask(visit, ask);
}

/* Only the S3 API can tell whether a signature is valid, and whether its object is public. */
static bool may_be_signed(const struct proxy_route *route, const struct proxy_head *head)
{
    return slice_equal(route->route.service, slice_text(S3_SERVICE)) &&
           (proxy_shown_by(head) & SHOWN_PASSWORD ||
            memchr(head->target.data, '?', head->target.size));
}

enum proxy_cached proxy_cache_enter(struct proxy *proxy, const struct proxy_ask *ask,
                                    struct proxy_visit *visit)
{
    struct proxy_visit again = {.waits = visit->waits, .is_alone = visit->is_alone};
    const struct proxy_route *route;
    SCRATCH_WRITER(key, KEY_MAX);

    if (visit->is_background) {
        visit->asked = blob_copy(slice_of(ask->head->text, ask->head->size));
        return PROXY_CACHE_ASK;
    }
    if (visit->page)
        proxy_cache_leave(visit, false, NULL);
    *visit = again;
    if (!proxy_refresh(proxy, ask->now) || list_is_empty(&proxy->caches))
        return PROXY_CACHE_ASK;
    route = proxy_route_of(proxy, ask->head);
    proxy_key_write(ask, &key);
    if (!route || !route->cache || key.is_full)
        return PROXY_CACHE_ASK;
    visit->page =
        proxy_page_hold(route->cache, writer_done(&key), proxy_url_hash(ask->head, route->name));
    if (!visit->page)
        return PROXY_CACHE_ASK;
    proxy_page_heed(visit->page);
    if (proxy_is_read(ask->head)) {
        visit->why = "bypass";
        return is_for_instance(ask->head) || may_be_signed(route, ask->head)
                   ? PROXY_CACHE_ASK
                   : visit_begin(visit, ask);
    }
    visit->why = "method";
    visit->is_change = !route->cache->is_immutable && !proxy_is_method(ask->head, "OPTIONS") &&
                       !proxy_is_method(ask->head, "TRACE");
    return PROXY_CACHE_ASK;
}

struct list *proxy_cache_waiting(const struct proxy_visit *visit)
{
    return &visit->page->waiting;
}

bool proxy_cache_is_slow(const struct proxy_visit *visit)
{
    return visit->page && visit->page->is_begun;
}

/* Section 4.3.1. Without a stored response, the client's conditions are forwarded, unless the full
 * response is known to be worth fetching for the cache. */
void proxy_cache_ask(const struct proxy_visit *visit, struct proxy_head *head, struct writer *lines)
{
    SCRATCH struct proxy_head kept;
    struct slice tag, modified;

    if (!visit->asked || (!visit->copy && !page_is_cacheable(visit->page, visit->shown)))
        return;
    proxy_field_drop(head, slice_text("if-none-match"));
    proxy_field_drop(head, slice_text("if-modified-since"));
    if (!visit->copy || proxy_answer_read(&kept, blob_slice(visit->copy->head)) != STATUS_OK)
        return;
    tag = proxy_value(&kept, "etag");
    modified = proxy_value(&kept, "last-modified");
    if (tag.size > 0)
        proxy_put_field(lines, "If-None-Match: ", tag);
    if (modified.size > 0)
        proxy_put_field(lines, "If-Modified-Since: ", modified);
}

/* --- the answer of an instance */

void proxy_page_wake(struct proxy_page *page, struct list *woken)
{
    struct list *link;

    page->is_asked = page->is_begun = false;
    while (woken && (link = list_pop_front(&page->waiting)))
        list_push_back(woken, link);
}

/* Those who wait go on. After a change they wait for another one. */
void proxy_visit_wake(struct proxy_visit *visit, struct list *woken)
{
    if (visit->is_first && visit->changes == visit->page->changes)
        proxy_page_wake(visit->page, woken);
    visit->is_first = false;
}

void proxy_page_mark_cacheable(struct proxy_page *page, const struct proxy_terms *terms,
                               instant now)
{
    struct proxy_copy *mark = page_is_marked(page, now) ? NULL : proxy_copy_new(page);

    if (!mark)
        return;
    mark->is_mark = true;
    mark->terms = *terms;
    mark->since = now;
    proxy_copy_keep(mark);
    proxy_copy_drop(mark);
}

/* Nobody has to wait for the next ones. */
void proxy_page_mark(struct proxy_page *page, instant now)
{
    proxy_page_mark_cacheable(page, &(struct proxy_terms){.is_kept = false}, now);
}

/* --- the end */

void proxy_cache_leave(struct proxy_visit *visit, bool is_whole, struct list *woken)
{
    if (!visit->page)
        return;
    if (visit->is_change) /* no response came, but the instance may have applied it */
        proxy_page_tell(visit->page);
    if (visit->is_background) {
        visit->copy->is_revalidating = false;
        if (visit->fill && (is_whole || visit->fill->is_spoilt))
            proxy_copy_forget(visit->copy);
    }
    if (visit->fill && visit->fill->is_spoilt)
        proxy_page_mark(visit->page, visit->fill->since);
    else if (visit->fill && is_whole)
        proxy_copy_keep(visit->fill);
    proxy_visit_wake(visit, woken);
    proxy_copy_drop(visit->fill);
    proxy_copy_drop(visit->copy);
    blob_drop(&visit->asked);
    blob_drop(&visit->own);
    proxy_page_drop(visit->page);
    *visit = (struct proxy_visit){0};
}
