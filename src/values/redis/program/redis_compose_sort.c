/* redis_compose_sort.c: SORT and SORT_RO. This file reads the keys that BY and GET name, and
 * redis_sort.c orders the elements. */
#include "redis_job.h"

/* The arguments of SORT. */
struct sort_options {
    bool is_descending, is_alpha;
    struct slice offset, limit;
    const struct slice *by; /* NULL: the option is absent */
    uint32_t store_at;      /* the argument that names the destination, or 0 */
    struct slice *patterns; /* of GET */
    uint32_t pattern_count;
};

static bool sort_read_options(struct compose *c, struct sort_options *sort)
{
    int64_t number;

    if (!(sort->patterns = compose_alloc(c, c->count / 2 * sizeof *sort->patterns)))
        return false;
    for (uint32_t i = 2; i < c->count; i++) {
        struct slice word = c->args[i];
        uint32_t left = c->count - 1 - i;

        if (redis_word(word, "asc") || redis_word(word, "desc")) {
            sort->is_descending = redis_word(word, "desc");
        } else if (redis_word(word, "alpha")) {
            sort->is_alpha = true;
        } else if (redis_word(word, "limit") && left > 1) {
            sort->offset = c->args[++i];
            sort->limit = c->args[++i];
            if (!redis_integer(sort->offset, &number) || !redis_integer(sort->limit, &number))
                return compose_fail(c, REPLY_NO_INTEGER);
        } else if (redis_word(word, "store") && left > 0 && c->call->command->writes) {
            sort->store_at = ++i;
        } else if (redis_word(word, "by") && left > 0) {
            sort->by = &c->args[++i];
        } else if (redis_word(word, "get") && left > 0) {
            sort->patterns[sort->pattern_count++] = c->args[++i];
        } else {
            return compose_fail(c, REPLY_SYNTAX);
        }
    }
    return true;
}

static const uint8_t *sort_find_star(struct slice pattern)
{
    return pattern.size > 0 ? memchr(pattern.data, '*', pattern.size) : NULL;
}

/* Returns the string that a pattern names for an element, with NULL as its data if there is none.
 * The element replaces the star, and `->` introduces the field of a hash. */
static struct slice sort_look_up(struct compose *c, struct slice pattern, struct slice element)
{
    const uint8_t *star = sort_find_star(pattern), *end, *arrow;
    struct writer key = writer_local(KEY_SIZE_MAX);
    struct part_reply value;

    if (!star)
        return slice_equal(pattern, slice_text("#")) ? element : SLICE_NONE;
    end = pattern.data + pattern.size;
    arrow = memmem(star, (size_t)(end - 1 - star), "->", 2);
    write_slice(&key, slice_of(pattern.data, (size_t)(star - pattern.data)));
    write_slice(&key, element);
    write_slice(&key, slice_of(star + 1, (size_t)((arrow ? arrow : end) - star - 1)));
    if (key.is_full || key.size == 0)
        return SLICE_NONE;
    value = arrow ? TRY_PART(c, "hget", writer_done(&key),
                             slice_of(arrow + 2, (size_t)(end - arrow - 2)))
                  : TRY_PART(c, "get", writer_done(&key));
    return slice_has_prefix(value.whole, slice_text("-WRONGTYPE")) ? SLICE_NONE
                                                                   : compose_check(c, value).text;
}

/* Adds the weight of each element to the collected part. */
static void sort_add_weights(struct compose *c, struct slice pattern)
{
    struct slice elements =
        PART(c, "sorted", c->args[1], slice_text("n"), slice_text("0"), slice_text("-1")).text;

    while (elements.size > 0 && !c->has_failed) {
        struct slice weight = sort_look_up(c, pattern, compose_take(&elements).text);
        uint8_t *word = weight.data ? compose_alloc(c, 1 + weight.size) : NULL;

        if (word) {
            word[0] = '=';
            memcpy(word + 1, weight.data, weight.size);
        }
        compose_add(c, word ? slice_of(word, 1 + weight.size) : SLICE_NONE);
    }
}

/* Collects the part SORTED, with its options in `letters`. */
static void sort_collect(struct compose *c, const struct sort_options *sort, struct writer *letters)
{
    bool has_weights = sort->by && sort_find_star(*sort->by);

    if (sort->is_descending)
        write_u8(letters, 'd');
    if (sort->is_alpha)
        write_u8(letters, 'a');
    if (sort->by)
        write_u8(letters, has_weights ? 'b' : 'n');
    if (sort->store_at)
        write_u8(letters, 's');
    if (sort->store_at && sort->pattern_count == 0)
        write_u8(letters, 'v');
    compose_begin(c, "sorted", c->args[1]);
    compose_add(c, writer_done(letters));
    compose_add(c, sort->offset);
    compose_add(c, sort->limit);
    if (has_weights)
        sort_add_weights(c, *sort->by);
}

/* Runs the collected part, and replies with what the patterns name for its elements, or adds that
 * to a selection. */
static void sort_get(struct compose *c, const struct sort_options *sort, struct buffer *selection)
{
    struct part_reply sorted = compose_finish(c);

    if (!selection)
        reply_list(&c->out, (uint64_t)sorted.number * sort->pattern_count);
    while (sorted.text.size > 0 && !c->has_failed &&
           (selection ? selection->size <= SELECTION_SIZE_MAX : !c->out.is_too_long)) {
        struct slice element = compose_take(&sorted.text).text;

        compose_charge(c, sort->pattern_count);
        array_each (const struct slice, pattern, sort->patterns, sort->pattern_count) {
            struct slice value = sort_look_up(c, *pattern, element);

            if (selection)
                redis_selection_add(selection, SLICE_NONE, value);
            else
                compose_put_string(c, (struct part_reply){.is_null = !value.data, .text = value});
        }
    }
}

/* Returns whether the elements must be sorted now. A job would wait for each missing key of BY and
 * GET in turn, so with those it begins only when they have been read. */
static bool sort_is_due(struct compose *c, const struct sort_options *sort)
{
    bool reads_keys = sort->by && sort_find_star(*sort->by);

    array_each (const struct slice, pattern, sort->patterns, sort->pattern_count)
        reads_keys |= sort_find_star(*pattern) != NULL;
    if (!sort->store_at || !reads_keys)
        return !sort->store_at || compose_select(c, 1, sort->store_at);
    if (!c->run->job)
        PART(c, "exists", c->args[sort->store_at]); /* as compose_select does */
    return !c->run->job;
}

void compose_sort(struct compose *c)
{
    struct sort_options sort = {.offset = slice_text("0"), .limit = slice_text("-1")};
    struct writer letters = writer_local(8);
    buffer_auto selection = {};

    if (!sort_read_options(c, &sort))
        return;
    if (sort_is_due(c, &sort)) {
        sort_collect(c, &sort, &letters);
        if (sort.pattern_count > 0)
            sort_get(c, &sort, sort.store_at ? &selection : NULL);
        else if (sort.store_at)
            compose_finish_into(c, &selection);
        else
            compose_forward(c);
    }
    if (sort.store_at)
        compose_store(c, sort.store_at, REDIS_LIST, &selection);
}
