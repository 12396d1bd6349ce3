/* edge_condition.c: conditions by entity tag (RFC 9110 sections 13.1.1 and 13.1.2). */
#include "edge_http.h"

/* Takes one entity tag off the list: optional W/, a quoted text, then a comma or the end. */
static bool edge_tag_next(struct slice *list, struct slice *tag, bool *is_weak)
{
    const uint8_t *at = list->data, *end = at + list->size, *close;

    *is_weak = end - at >= 2 && at[0] == 'W' && at[1] == '/';
    at += *is_weak ? 2 : 0;
    if (at == end || *at != '"')
        return false;
    close = memchr(at + 1, '"', (size_t)(end - at - 1));
    if (!close)
        return false;
    *tag = slice_of(at + 1, (size_t)(close - at - 1));
    for (at = close + 1; at < end && (*at == ' ' || *at == '\t'); at++) {
    }
    if (at < end && *at++ != ',')
        return false;
    for (; at < end && (*at == ' ' || *at == '\t' || *at == ','); at++) { /* also empty elements */
    }
    *list = slice_of(at, (size_t)(end - at));
    return true;
}

/* Tags that are none of ours match nothing; a condition without any tag left still stands. A weak
 * tag never fits If-Match (RFC 9110 section 13.1.1). */
static bool edge_tags_parse(struct op *op, struct slice list, bool takes_weak)
{
    struct slice tag;
    bool is_weak;
    uint64_t etag;

    if (list.size == 0)
        return false;
    while (list.size) {
        if (!edge_tag_next(&list, &tag, &is_weak))
            return false;
        if (tag.size == 16 &&
            (memcmp(tag.data + 11, "-gzip", 5) == 0 || memcmp(tag.data + 11, "-zstd", 5) == 0))
            tag.size = 11; /* the same value, as it was sent */
        if ((is_weak && !takes_weak) || !edge_etag_parse(tag, &etag))
            continue;
        if (op->etag_count == OP_ETAGS_MAX)
            return false;
        op->etags[op->etag_count++] = etag;
    }
    return true;
}

bool edge_condition_parse(struct edge_call *call)
{
    static const struct {
        enum edge_field field;
        uint8_t any, listed;
    } rows[] = {
        {EDGE_FIELD_IF_MATCH, CONDITION_EXISTS, CONDITION_MATCH},
        {EDGE_FIELD_IF_NONE_MATCH, CONDITION_ABSENT, CONDITION_NONE_MATCH},
    };
    struct op *op = call->op;

    for (size_t i = 0; i < 2; i++) {
        struct slice list = call->head->fields[rows[i].field];

        if (!call->head->seen[rows[i].field])
            continue;
        if (slice_equal(list, slice_text("*"))) {
            op->condition |= rows[i].any;
            continue;
        }
        if (op->condition & CONDITION_MATCH || !edge_tags_parse(op, list, i == 1))
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                               "If-Match and If-None-Match each take `*` or up to 8 entity tags, "
                               "but only one of the two headers may list tags");
        op->condition |= rows[i].listed;
    }
    return true;
}
