/* proxy_fill.c: what an instance answers to a request at the cache: it is taken in, or says that a
 * copy still holds (RFC 9111 section 4.3), or fails, and then the copy may be better than that. */
#include "date.h"
#include "proxy_private.h"

/* The head as an instance would say it again: without what is for one connection, without the age
 * it had, and with a date (RFC 9110 section 6.6.1). */
static struct blob *head_of_copy(struct proxy_head *head, uint64_t wall_ms)
{
    SCRATCH uint8_t room[PROXY_HEAD_MAX];
    struct writer out = writer_over(room, sizeof(room) - 1);
    char date[] = "Date: Sat, 21 Nov 2026 10:00:00 GMT\r\n";
    struct proxy_told told = {0};
    SCRATCH struct proxy_head again;

    date_http(wall_ms, date + 6);
    if (!proxy_value(head, "date").data)
        told.lines = slice_text(date);
    proxy_field_drop(head, slice_text("age"));
    head->is_chunked = head->has_length = false;
    proxy_answer_write(head, &told, &out);
    if (out.is_full || proxy_answer_read(&again, writer_done(&out)) != STATUS_OK)
        return NULL; /* with a date it has too many fields */
    return blob_copy(writer_done(&out));
}

/* Begins to take an answer in; `head` is changed. */
static void visit_fill(struct proxy_visit *visit, struct proxy_head *head,
                       const struct proxy_moment *when)
{
    struct proxy_copy *copy = proxy_copy_new(visit->page);
    SCRATCH uint8_t room[PROXY_HEAD_MAX], way[PROXY_HEAD_MAX];
    struct writer names = writer_over(room, sizeof(room)), values = writer_over(way, sizeof(way));
    SCRATCH struct proxy_head request;

    if (!copy)
        return;
    copy->terms = visit->page->cache->is_immutable
                      ? proxy_site_terms(head->status)
                      : proxy_terms_of(head, visit->shown, when->wall_ms);
    copy->since = when->asked;
    copy->changes = visit->changes;
    copy->framing = proxy_body_of_answer(head, false);
    copy->framing.is_plain = true;
    copy->is_spoilt = !copy->terms.is_kept || head->length > copy->body.max ||
                      proxy_request_read(&request, blob_slice(visit->asked)) != STATUS_OK;
    if (!copy->is_spoilt && request.is_http10 && head->is_chunked)
        copy->framing.framing = PROXY_ENDLESS; /* its chunks are taken apart for the client */
    if (!copy->is_spoilt) {
        proxy_vary_write(head, &names);
        proxy_way_write(&request, writer_done(&names), &values);
        copy->vary = names.size > 0 ? blob_copy(writer_done(&names)) : NULL;
        copy->asked = names.size > 0 ? blob_copy(writer_done(&values)) : NULL;
        copy->head = head_of_copy(head, when->wall_ms);
        copy->is_spoilt = !copy->head || names.is_full || values.is_full ||
                          (names.size > 0 && (!copy->vary || !copy->asked));
    }
    if (copy->is_spoilt)
        proxy_copy_drop(copy);
    else
        visit->fill = copy;
}

/* The stored entity tag stays, because a weak one must not become strong. */
static bool is_updated(const struct proxy_field *field)
{
    return field->known == PROXY_OTHER && !text_is_word(field->name, "etag");
}

/* Section 4.3.4: fields of the news replace those of the copy. A tag that is another one says that
 * the instance speaks of something else: then the copy is told once more, and forgotten. News that
 * must not be kept, such as a cookie, are for the one who asked. */
static void copy_freshen(struct proxy_visit *visit, const struct proxy_head *news,
                         const struct proxy_moment *when)
{
    struct proxy_copy *copy = visit->copy;
    struct slice tag = proxy_value(news, "etag"), vary = proxy_value(news, "vary");
    SCRATCH struct proxy_head head;
    struct proxy_terms terms;
    struct blob *text;

    if (proxy_answer_read(&head, blob_slice(copy->head)) != STATUS_OK ||
        (tag.size > 0 && !proxy_tags_match(tag, proxy_value(&head, "etag"))) ||
        (vary.size > 0 && !slice_equal(vary, proxy_value(&head, "vary")))) {
        proxy_copy_forget(copy);
        return;
    }
    for (unsigned i = 0; i < news->count; i++) {
        struct slice said = news->fields[i].name;

        if (is_updated(&news->fields[i]) &&
            proxy_field_find(news, said).data == news->fields[i].value.data)
            proxy_field_drop(&head, said); /* the first of its name: the old ones go */
    }
    for (unsigned i = 0; i < news->count && head.count < PROXY_FIELDS_MAX; i++)
        if (is_updated(&news->fields[i]))
            head.fields[head.count++] = news->fields[i];
    terms = proxy_terms_of(&head, visit->shown, when->wall_ms);
    text = head_of_copy(&head, when->wall_ms);
    if (!text || !terms.is_kept) {
        visit->own = text;
        proxy_copy_forget(copy);
        return;
    }
    copy->terms = terms;
    copy->since = when->asked;
    copy->retry_at = 0;
    blob_drop(&copy->head);
    copy->head = text;
}

/* RFC 5861 section 4: an answer that says so is told instead of an error for a while. */
static bool copy_hides_error(const struct proxy_copy *copy, unsigned status, instant now)
{
    const struct proxy_terms *terms = &copy->terms;

    return terms->may_fail && !terms->is_strict &&
           (status == 500 || (status >= 502 && status <= 504)) &&
           proxy_copy_age(copy, now) < (uint64_t)terms->lifetime + terms->stale_error;
}

/* Handles a 304 to the client's own conditions. It has no body to store, but its headers show
 * whether the next request should fetch one. */
static void visit_not_modified(struct proxy_visit *visit, const struct proxy_head *head,
                               const struct proxy_moment *when)
{
    SCRATCH struct proxy_head full;
    struct proxy_terms terms;

    full = *head;
    full.status = 200;
    terms = proxy_terms_of(&full, visit->shown, when->wall_ms);
    if (terms.is_kept && !terms.is_asked_for && (terms.lifetime > 0 || terms.stale_while > 0))
        proxy_page_mark_cacheable(visit->page, &terms, when->now);
    else if (visit->is_first || !visit->shown)
        proxy_page_mark(visit->page, when->now);
}

bool proxy_cache_answer(struct proxy_visit *visit, const struct proxy_head *head,
                        const struct proxy_moment *when, struct list *woken)
{
    SCRATCH struct proxy_head kept;

    if (visit->is_change && head->status >= 200 && head->status < 400) { /* section 4.4 */
        proxy_page_empty(visit->page);
        proxy_page_tell(visit->page);
        proxy_page_wake(visit->page, woken); /* what is asked for now may be old */
    }
    visit->is_change = false;
    if (visit->copy && ((visit->asked && head->status == 304) ||
                        copy_hides_error(visit->copy, head->status, when->now))) {
        visit->is_told = true;
        visit->status = head->status;
        if (head->status == 304)
            copy_freshen(visit, head, when);
        proxy_visit_wake(visit, woken);
        return true;
    }
    if (!visit->asked || head->status == 101)
        return false;
    if (head->status == 304) {
        visit_not_modified(visit, head, when);
        proxy_visit_wake(visit, woken);
        return false;
    }
    kept = *head;
    visit_fill(visit, &kept, when);
    /* During a background request, the stale response is served until the new one is complete. */
    if (visit->copy && head->status < 500 && !(visit->is_background && visit->fill))
        proxy_copy_forget(visit->copy);
    if (!visit->fill && head->status < 500 && (visit->is_first || !visit->shown))
        proxy_page_mark(visit->page, when->now);
    if (!visit->fill)
        proxy_visit_wake(visit, woken);
    visit->page->is_begun |= visit->is_first && visit->changes == visit->page->changes;
    return false;
}

void proxy_cache_take(struct proxy_visit *visit, const uint8_t *bytes, size_t size)
{
    if (visit->fill)
        proxy_copy_take(visit->fill, bytes, size);
}

/* Section 4.2.4: nobody can be asked. */
bool proxy_cache_saves(struct proxy_visit *visit, instant now)
{
    const struct proxy_terms *terms = visit->copy ? &visit->copy->terms : NULL;

    if (!terms || terms->is_strict || visit->is_told ||
        (terms->may_fail &&
         proxy_copy_age(visit->copy, now) >= (uint64_t)terms->lifetime + terms->stale_error))
        return false;
    visit->is_told = true;
    visit->why = NULL;
    return true;
}
