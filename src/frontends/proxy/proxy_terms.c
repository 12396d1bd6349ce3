/* proxy_terms.c: what an answer says of its keeping (RFC 9111 sections 3, 4.2 and 5.2), and what a
 * request wants. Stricter than the RFC where applications are known to forget a word: nothing is
 * kept that does not say for how long, and who shows who he is, by a password or by a cookie, gets
 * only what is marked for all. */
#include "date.h"
#include "proxy_dictionary.h"
#include "proxy_private.h"

#define SECONDS_MAX 2147483648u /* RFC 9111 section 1.2.2: more is as good as this */

/* --- Cache-Control */

static const struct {
    const char *name;
    enum proxy_word word;
} words[] = {{"max-age", WORD_MAX_AGE},
             {"s-maxage", WORD_S_MAXAGE},
             {"no-cache", WORD_NO_CACHE},
             {"no-store", WORD_NO_STORE},
             {"public", WORD_PUBLIC},
             {"private", WORD_PRIVATE},
             {"must-revalidate", WORD_STRICT},
             {"proxy-revalidate", WORD_STRICT},
             {"stale-if-error", WORD_STALE_ERROR},
             {"stale-while-revalidate", WORD_STALE_WHILE},
             {"max-stale", WORD_MAX_STALE},
             {"min-fresh", WORD_MIN_FRESH},
             {"only-if-cached", WORD_ONLY_CACHED}};

struct slice proxy_list_next(struct slice *list)
{
    struct slice part = *list;
    bool is_quoted = false;
    size_t size = 0;

    for (; size < list->size && (is_quoted || list->data[size] != ','); size++) {
        is_quoted ^= list->data[size] == '"';
        size += is_quoted && list->data[size] == '\\' && size + 1 < list->size;
    }
    part.size = size;
    size += size < list->size;
    if (size > 0)
        *list = slice_of(list->data + size, list->size - size);
    return text_trim(part);
}

/* Seconds; 0 where it is no number, so that the answer is old at once (section 4.2.1). */
static uint32_t seconds_of(struct slice text)
{
    uint64_t seconds;

    if (text.size >= 2 && text.data[0] == '"')
        text = slice_of(text.data + 1, text.size - 2);
    (void)text_take_digits(&text, &seconds);
    if (text.size > 0)
        return 0;
    return (uint32_t)(seconds < SECONDS_MAX ? seconds : SECONDS_MAX);
}

static void control_take(struct proxy_control *control, struct slice part)
{
    struct slice name = text_split(&part, '=');

    for (unsigned i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        enum proxy_word word = words[i].word;

        if (!text_is_word(name, words[i].name) || control->said >> word & 1)
            continue; /* of two the first counts */
        control->said |= 1u << word;
        if (part.data)
            control->seconds[word] = seconds_of(part);
        else if (word == WORD_MAX_STALE)
            control->seconds[word] = SECONDS_MAX;
    }
}

static struct proxy_control control_read(const struct proxy_head *head, const char *name)
{
    struct proxy_control control = {0};

    for (unsigned i = 0; i < head->count; i++) {
        struct slice list = head->fields[i].value;

        while (text_is_word(head->fields[i].name, name) && list.size > 0)
            control_take(&control, proxy_list_next(&list));
    }
    return control;
}

struct proxy_control proxy_control_of(const struct proxy_head *head)
{
    return control_read(head, "cache-control");
}

bool proxy_says(const struct proxy_control *control, enum proxy_word word)
{
    return control->said >> word & 1;
}

/* --- CDN-Cache-Control (RFC 9213) */

#define TARGETED "cdn-cache-control"

/* The last member with a key counts. Returns false if a duration is not a whole number. */
static bool targeted_take(struct proxy_control *control, const struct proxy_member *member)
{
    struct slice value = member->value;

    for (unsigned i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        enum proxy_word word = words[i].word;
        bool is_duration = word == WORD_MAX_AGE || word == WORD_S_MAXAGE ||
                           word == WORD_STALE_ERROR || word == WORD_STALE_WHILE;

        if (!text_is_word(member->key, words[i].name))
            continue;
        if (is_duration && (!text_is_digit(value.data[0]) || memchr(value.data, '.', value.size)))
            return false;
        control->said &= ~(1u << word);
        control->said |= slice_equal(value, slice_text("?0")) ? 0 : 1u << word;
        control->seconds[word] = is_duration ? seconds_of(value) : 0;
    }
    return true;
}

/* Returns false if the field is absent, empty or invalid. */
static bool targeted_read(const struct proxy_head *answer, struct proxy_control *control)
{
    struct proxy_member member;
    bool has_member = false;

    *control = (struct proxy_control){0};
    for (unsigned i = 0; i < answer->count; i++) {
        struct slice text = answer->fields[i].value;

        while (text_is_word(answer->fields[i].name, TARGETED) && text.size > 0) {
            if (!proxy_dictionary_next(&text, &member) || !targeted_take(control, &member))
                return false;
            has_member = true;
        }
    }
    return has_member;
}

/* Reads the directives of a response, and returns whether they are those of CDN-Cache-Control. An
 * invalid field is ignored, but a typing error in it must not make a private response shared. */
static bool response_control(const struct proxy_head *answer, struct proxy_control *control)
{
    if (targeted_read(answer, control))
        return true;
    *control = proxy_control_of(answer);
    control->said |= control_read(answer, TARGETED).said &
                     (1u << WORD_PRIVATE | 1u << WORD_NO_STORE | 1u << WORD_NO_CACHE);
    return false;
}

/* --- requests */

/* Whether a Cookie says only which instance the client had: we have set that one ourselves. */
static bool is_our_cookie(struct slice value)
{
    return value.size == sizeof(PROXY_COOKIE_NAME) + PROXY_COOKIE_SIZE &&
           slice_has_prefix(value, slice_text(PROXY_COOKIE_NAME "="));
}

uint8_t proxy_shown_by(const struct proxy_head *request)
{
    uint8_t shown = 0;

    array_each (const struct proxy_field, field, request->fields, request->count) {
        if (field->known == PROXY_COOKIE && !is_our_cookie(field->value))
            shown |= SHOWN_COOKIE;
        if (text_is_word(field->name, "authorization"))
            shown |= SHOWN_PASSWORD;
    }
    return shown;
}

bool proxy_is_for(const struct proxy_terms *terms, uint8_t shown)
{
    return terms->is_for_all || shown == 0 || (shown == SHOWN_COOKIE && terms->is_by_cookie);
}

/* --- answers */

/* What section 9.3.1 and chapter 15 of RFC 9110 let a cache keep, without parts of documents and
 * failures of servers. */
static bool is_kept_status(unsigned status)
{
    static const uint16_t kept[] = {200, 203, 204, 300, 301, 302, 307,
                                    308, 404, 405, 410, 414, 451, 501};

    for (unsigned i = 0; i < sizeof(kept) / sizeof(kept[0]); i++)
        if (kept[i] == status)
            return true;
    return false;
}

/* False: it says by what we cannot tell requests apart. The fields about the client are ours. */
static bool vary_read(const struct proxy_head *answer, struct proxy_terms *terms)
{
    for (unsigned i = 0; i < answer->count; i++) {
        struct slice list = answer->fields[i].value;

        while (text_is_word(answer->fields[i].name, "vary") && list.size > 0) {
            struct slice name = proxy_list_next(&list);

            terms->is_by_cookie |= text_is_word(name, "cookie");
            if (text_is_word(name, "*") || text_is_word(name, "x-forwarded-for") ||
                text_is_word(name, "x-real-ip") || text_is_word(name, "forwarded"))
                return false;
        }
    }
    return true;
}

/* Section 4.2.1. False: nothing is said of it. */
static bool lifetime_read(const struct proxy_head *answer, const struct proxy_control *control,
                          struct slice expires, uint64_t wall_ms, uint32_t *lifetime)
{
    uint64_t end = 0, date = wall_ms;

    *lifetime = 0;
    if (proxy_says(control, WORD_S_MAXAGE))
        *lifetime = control->seconds[WORD_S_MAXAGE];
    else if (proxy_says(control, WORD_MAX_AGE))
        *lifetime = control->seconds[WORD_MAX_AGE];
    else if (!expires.data)
        return proxy_says(control, WORD_NO_CACHE); /* it is revalidated each time */
    else if (date_read(expires, wall_ms, &end)) {
        (void)date_read(proxy_value(answer, "date"), wall_ms, &date);
        end = end > date ? (end - date) / 1000 : 0;
        *lifetime = end < SECONDS_MAX ? (uint32_t)end : SECONDS_MAX;
    }
    return true;
}

struct proxy_terms proxy_terms_of(const struct proxy_head *answer, uint8_t shown, uint64_t wall_ms)
{
    struct proxy_control control;
    struct slice expires =
        response_control(answer, &control) ? SLICE_NONE : proxy_value(answer, "expires");
    struct slice age = proxy_value(answer, "age");
    struct proxy_terms terms = {
        .is_for_all = proxy_says(&control, WORD_PUBLIC) || proxy_says(&control, WORD_S_MAXAGE),
        .is_asked_for = proxy_says(&control, WORD_NO_CACHE),
        .is_strict = proxy_says(&control, WORD_STRICT) || proxy_says(&control, WORD_S_MAXAGE) ||
                     proxy_says(&control, WORD_NO_CACHE),
        .may_fail = proxy_says(&control, WORD_STALE_ERROR),
        .stale_error = control.seconds[WORD_STALE_ERROR],
        .age = seconds_of(proxy_list_next(&age))};

    /* s-maxage also forbids stale responses, but applications combine it with this directive. */
    if (!proxy_says(&control, WORD_STRICT) && !terms.is_asked_for)
        terms.stale_while = control.seconds[WORD_STALE_WHILE];
    terms.is_kept = is_kept_status(answer->status) && !proxy_says(&control, WORD_NO_STORE) &&
                    !proxy_says(&control, WORD_PRIVATE) &&
                    !proxy_value(answer, "set-cookie").data && vary_read(answer, &terms) &&
                    lifetime_read(answer, &control, expires, wall_ms, &terms.lifetime) &&
                    proxy_is_for(&terms, shown);
    /* A response that is never fresh is only useful with a validator. Unless it is public, it may
     * depend on a login that the proxy cannot see, so the application must approve each use. */
    if ((terms.lifetime == 0 && terms.stale_while == 0) || terms.is_asked_for) {
        terms.is_kept &=
            proxy_value(answer, "etag").data || proxy_value(answer, "last-modified").data;
        terms.is_strict |= !terms.is_for_all;
    }
    return terms;
}
