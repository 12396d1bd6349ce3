/* redis_sort.c: SORT, which is made of
 *
 *   SORTED key letters offset count weight ...
 *
 * (redis_compose_sort.c). The letters are options:
 *
 *   a  by text, not by number       n  as they lie
 *   d  the other way round          s  they are to be stored
 *   v  replied as a selection       b  by the weights that follow: `=` and a text for each element
 *                                      as it lies, '' where there is none */
#include <stdlib.h>

#include "ensure.h"
#include "redis_zset.h"

struct sort_element {
    struct slice element, weight;
    bool has_weight, is_text; /* to be compared by: the weight, not the score */
    double score;
    uint64_t rank;
};

struct sort {
    bool is_text, is_down, is_left, is_stored, is_value, has_weights;
    int64_t offset, limit;         /* below 0: all */
    struct sort_element *elements; /* owned */
    uint64_t count;
};

static void sort_letters(struct sort *sort, struct slice letters)
{
    for (size_t i = 0; i < letters.size; i++) {
        sort->is_text |= letters.data[i] == 'a';
        sort->is_down |= letters.data[i] == 'd';
        sort->is_left |= letters.data[i] == 'n';
        sort->is_stored |= letters.data[i] == 's';
        sort->is_value |= letters.data[i] == 'v';
        sort->has_weights |= letters.data[i] == 'b';
    }
}

static void sort_read(struct redis_call *call, struct sort *sort)
{
    enum redis_type type = call->value->type;
    struct redis_parts parts;
    struct redis_at at = {0};
    struct redis_seq *seq;

    if (type != REDIS_SET && type != REDIS_ZSET)
        type = REDIS_LIST;
    if (!redis_open(call, type, &parts))
        return;
    seq = &parts.seqs[type == REDIS_ZSET];
    sort->elements = malloc((seq->count + 1) * sizeof *sort->elements);
    ensure(sort->elements);
    for (; redis_seq_read(seq, &at); redis_seq_next(seq, &at)) {
        struct sort_element *element = &sort->elements[sort->count];

        *element = (struct sort_element){.element = type == REDIS_LIST ? at.item : at.key,
                                         .rank = sort->count++};
        if (type == REDIS_ZSET)
            element->element = zset_read(&parts, seq, &at).member;
    }
    if (sort->is_left && sort->is_stored && type == REDIS_SET) {
        sort->is_left = false; /* a set lies in no order that could be stored */
        sort->is_text = true;
    }
    if (sort->is_left && type == REDIS_SET)
        sort->is_down = false;
}

/* Reads a weight as Redis does: an empty one is 0, and white space may precede a number. */
static bool sort_score(struct slice text, double *score)
{
    const uint8_t *end = text.size > 0 ? memchr(text.data, 0, text.size) : NULL;

    if (end)
        text.size = (size_t)(end - text.data);
    while (text.size > 1 && (*text.data == ' ' || (*text.data >= '\t' && *text.data <= '\r')))
        text = slice_of(text.data + 1, text.size - 1);
    *score = 0;
    return text.size == 0 || redis_double(text, score);
}

/* Notes by what each element is compared; false: an error is replied. */
static bool sort_weigh(struct redis_call *call, struct sort *sort)
{
    if (sort->has_weights && call->count - 5 != sort->count)
        return reply_refuse(call, REPLY_SYNTAX);
    for (uint64_t i = 0; i < sort->count; i++) {
        struct sort_element *element = &sort->elements[i];
        struct slice text = element->element;

        element->has_weight = true;
        if (sort->has_weights) {
            text = call->args[5 + i];
            element->has_weight = text.size > 0;
            text = element->has_weight ? slice_of(text.data + 1, text.size - 1) : text;
        }
        element->weight = text;
        element->is_text = sort->is_text;
        if (!sort->is_text && element->has_weight && !sort_score(text, &element->score))
            return reply_refuse(call, "ERR One or more scores can't be converted into double");
    }
    return true;
}

static int sort_compare(const void *a, const void *b)
{
    const struct sort_element *left = a, *right = b;
    int order;

    if (!left->is_text && left->score != right->score)
        return left->score < right->score ? -1 : 1;
    if (!left->is_text)
        order = slice_compare(left->element, right->element);
    else if (!left->has_weight || !right->has_weight)
        order = left->has_weight - right->has_weight;
    else
        order = slice_compare(left->weight, right->weight);
    return order != 0 ? order : (left->rank > right->rank) - (left->rank < right->rank);
}

/* Tells so many elements from one on, in the order that was asked for. */
static void sort_tell(struct redis_call *call, const struct sort *sort, uint64_t from,
                      uint64_t count)
{
    struct buffer selection = {};

    if (!sort->is_value)
        reply_list(call, count);
    for (uint64_t i = from; i < from + count; i++) {
        uint64_t at = sort->is_down ? sort->count - 1 - i : i;

        if (sort->is_value)
            redis_selection_add(&selection, SLICE_NONE, sort->elements[at].element);
        else
            reply_bulk(call, sort->elements[at].element);
    }
    if (sort->is_value)
        redis_selection_reply(call, &selection);
}

static void sort_run(struct redis_call *call, struct sort *sort)
{
    uint64_t from, count;

    if (!sort->is_left && sort->count > 1)
        qsort(sort->elements, sort->count, sizeof *sort->elements, sort_compare);
    from = sort->offset < 0 ? 0 : (uint64_t)sort->offset;
    from = from > sort->count ? sort->count : from;
    count = sort->count - from;
    count = sort->limit >= 0 && (uint64_t)sort->limit < count ? (uint64_t)sort->limit : count;
    sort_tell(call, sort, from, count);
}

void redis_cmd_sorted(struct redis_call *call)
{
    struct sort sort = {.count = 0};

    sort_letters(&sort, call->args[2]);
    if (!redis_arg_integer(call, 3, &sort.offset) || !redis_arg_integer(call, 4, &sort.limit))
        return;
    sort_read(call, &sort);
    if (sort.elements && !redis_is_void(call) && (sort.is_left || sort_weigh(call, &sort)))
        sort_run(call, &sort);
    free(sort.elements);
}
