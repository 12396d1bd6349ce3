/* redis_compose_join.c: unions, intersections and differences of sets and sorted sets, as jobs
 * (redis_job.h). The first sequence of both types is sorted by member, so each is a merge join. A
 * sorted set also needs its members by score, which are sorted in runs and then merged. The
 * commands that store a selection, such as ZRANGESTORE, use only those later phases. */
#include "ensure.h"
#include "redis_job.h"
#include "redis_zset.h"

#include <math.h>
#include <stdlib.h>

#define RESULT_SIZE_MAX (128u << 20)
#define FAR 32u          /* a source that is so many times larger than the first is searched */
#define RUN_LENGTH 4096u /* members */
#define MEMBER_WORK 10u  /* units (script.h) */
#define SORT_WORK 30u
#define BYTES_PER_WORK 16u
#define SELECTING_SIZE                                                                             \
    96u /* bytes of memory that a selection may need for an entry of its source */
#define SELECTING_SIZE_MAX (96u << 20)

enum join_way { JOIN_UNION, JOIN_INTER, JOIN_DIFF };
enum join_result { JOIN_MEMBERS, JOIN_COUNT, JOIN_STORE };
enum join_phase { PHASE_MERGE, PHASE_SORT, PHASE_BY_MEMBER, PHASE_BY_SCORE, PHASE_END };

/* A command and its options. */
struct join {
    struct compose *c;
    struct compose_job *job;
    enum join_way way;
    enum join_result result;
    enum redis_type type; /* of the result */
    uint32_t key_at;      /* the argument that names its key, if it is stored */
    bool is_zset, has_scores;
    int pick;            /* of two scores: 0: the sum, -1: the lower, 1: the higher */
    uint32_t weights_at; /* the argument with the first weight, or 0 */
    int64_t limit;       /* of the count; 0: none */
};

/* --- arguments */

static struct join join_of(struct compose *c)
{
    const char *name = c->call->command->name;

    return (struct join){.c = c,
                         .job = c->run->job,
                         .type = name[0] == 'z' ? REDIS_ZSET : REDIS_SET,
                         .key_at = 1,
                         .is_zset = name[0] == 'z',
                         .way = name[1] == 'u'   ? JOIN_UNION
                                : name[1] == 'i' ? JOIN_INTER
                                                 : JOIN_DIFF,
                         .result = c->call->command->writes ? JOIN_STORE
                                   : strstr(name, "card")   ? JOIN_COUNT
                                                            : JOIN_MEMBERS};
}

/* Reads the options that follow `count` keys, from args[at] on. */
static bool join_read_options(struct join *join, uint32_t at, uint32_t count)
{
    struct compose *c = join->c;
    bool is_weighted = join->is_zset && join->way != JOIN_DIFF && join->result != JOIN_COUNT;

    for (uint32_t taken; at < c->count; at += taken) {
        struct slice word = c->args[at];
        uint32_t left = c->count - at - 1;

        taken = 2;
        if (is_weighted && left >= count && redis_word(word, "weights")) {
            taken = 1 + count;
            join->weights_at = at + 1;
            for (uint32_t i = 1; i < taken; i++)
                if (!redis_double(c->args[at + i], &(double){0}))
                    return compose_fail(c, "ERR weight value is not a float");
        } else if (is_weighted && left > 0 && redis_word(word, "aggregate")) {
            word = c->args[at + 1];
            join->pick = redis_word(word, "min") ? -1 : redis_word(word, "max") ? 1 : 0;
            if (join->pick == 0 && !redis_word(word, "sum"))
                return compose_fail(c, REPLY_SYNTAX);
        } else if (join->is_zset && join->result == JOIN_MEMBERS &&
                   redis_word(word, "withscores")) {
            taken = 1;
            join->has_scores = true;
        } else if (join->result == JOIN_COUNT && left > 0 && redis_word(word, "limit")) {
            if (!redis_integer(c->args[at + 1], &join->limit) || join->limit < 0)
                return compose_fail(c, "ERR LIMIT can't be negative");
        } else {
            return compose_fail(c, REPLY_SYNTAX);
        }
    }
    return true;
}

/* The smallest source comes first. Redis also adds scores in this order. */
static int join_compare(const void *a, const void *b)
{
    const struct job_cursor *left = a, *right = b;
    uint64_t x = left->head.count, y = right->head.count;

    return x != y ? (x > y) - (x < y)
                  : (left->key_at > right->key_at) - (left->key_at < right->key_at);
}

static bool join_is_far(const struct join *join, const struct job_cursor *source)
{
    return join->way != JOIN_UNION && source->head.count / FAR > join->job->cursors[0].head.count;
}

/* Creates the job, with a cursor for each key. */
static bool join_open(struct join *join, uint32_t first, uint32_t count)
{
    struct compose *c = join->c;

    for (uint32_t i = 0; i < count; i++)
        run_expect_key(c->run, c->args[first + i]);
    if (!(join->job = job_new(c)) || !job_reset(c, join->job, count))
        return false;
    for (uint32_t i = 0; i < count; i++) {
        struct job_cursor *source = &join->job->cursors[i];
        enum redis_type type;

        if (!job_cursor_open(c, source, first + i, 0))
            return false;
        type = source->head.type;
        if (type != REDIS_NONE && type != REDIS_SET && (type != REDIS_ZSET || !join->is_zset))
            return compose_fail(c, REPLY_WRONG_TYPE);
    }
    if (join->result == JOIN_STORE)
        PART(c, "exists", c->args[1]); /* checks its name before it gets any chunk */
    return !c->has_failed;
}

/* Weights the sources, and puts them in order. */
static bool join_prepare(const struct join *join)
{
    struct compose_job *job = join->job;
    uint64_t size = 0;

    for (uint32_t i = 0; i < job->count; i++)
        if (!join->weights_at ||
            !redis_double(join->c->args[join->weights_at + i], &job->cursors[i].weight))
            job->cursors[i].weight = 1;
    if (join->way != JOIN_DIFF)
        qsort(job->cursors, job->count, sizeof *job->cursors, join_compare);
    array_each (const struct job_cursor, source, job->cursors, job->count)
        size += join_is_far(join, source) ? 0 : source->head.weight;
    return size <= JOB_INPUT_MAX ||
           compose_fail(join->c, "ERR the input of a set operation is limited to 512 MiB");
}

/* --- merging */

static double join_number(double score)
{
    return isnan(score) ? 0 : score; /* zero times infinity */
}

/* A member of a set has the score 1. */
static double join_score(const struct job_cursor *source)
{
    return source->weight * (source->item.size == ZSET_SCORE_SIZE
                                 ? zset_score(bytes_load_u64(source->item.data))
                                 : 1);
}

static double join_aggregate(const struct join *join, double score, double other)
{
    if (join->pick < 0)
        return other < score ? other : score;
    if (join->pick > 0)
        return other > score ? other : score;
    return join_number(score + other);
}

static bool join_fits(const struct join *join)
{
    return join->job->members.size + join->job->runs.size <= RESULT_SIZE_MAX ||
           compose_fail(join->c, "ERR the result of a set operation is limited to 128 MiB");
}

/* Adds a member to the result, or only its score if it is the last one again. */
static bool join_add(const struct join *join, struct slice member, double score)
{
    struct compose_job *job = join->job;
    struct reader last = {.data = job->members.data, .size = job->members.size, .at = job->last_at};
    uint8_t order[ZSET_SCORE_SIZE];
    struct slice key, item;

    if (join->way == JOIN_UNION && redis_entry_take(&last, &key, &item).size > 0 &&
        slice_equal(key, member)) {
        if (join->is_zset)
            bytes_store_u64(
                job->members.data + job->members.size - ZSET_SCORE_SIZE,
                zset_order(join_aggregate(join, zset_score(bytes_load_u64(item.data)), score)));
        return true;
    }
    job->member_count++;
    job->last_at = job->members.size;
    bytes_store_u64(order, zset_order(score));
    if (join->result != JOIN_COUNT)
        redis_entry_put(&job->members, SLICE_NONE, member,
                        slice_of(order, join->is_zset ? sizeof order : 0));
    return join_fits(join);
}

/* Ends the work on the current entry of a cursor. False: the job is interrupted. */
static bool join_advance(const struct join *join, struct job_cursor *cursor)
{
    size_t size = cursor->entry.size;

    cursor->entry = SLICE_NONE;
    return job_pace(join->c, MEMBER_WORK + size / BYTES_PER_WORK);
}

static void join_union(const struct join *join)
{
    struct job_cursor *source;

    while ((source = job_merge_next(join->c, join->job)) &&
           join_add(join, source->key, join_number(join_score(source))) &&
           join_advance(join, source))
        ;
}

/* Looks for each member of the first source in the others. */
static void join_filter(const struct join *join)
{
    struct compose_job *job = join->job;
    struct job_cursor *first = job->cursors;
    uint64_t limit = join->limit > 0 ? (uint64_t)join->limit : UINT64_MAX;
    bool is_inter = join->way == JOIN_INTER;

    while (job->member_count < limit && job_cursor_read(join->c, first)) {
        double score = join_number(join_score(first));
        bool is_kept = true;

        for (struct job_cursor *other = first + 1; is_kept && other < first + job->count; other++) {
            is_kept =
                job_cursor_seek(join->c, other, first->key, join_is_far(join, other)) == is_inter;
            if (is_kept && is_inter)
                score = join_aggregate(join, score, join_score(other));
        }
        if (join->c->has_failed || (is_kept && !join_add(join, first->key, score)) ||
            !join_advance(join, first))
            return;
    }
}

/* --- the result */

/* Sorts the entries of the current run by member, and overwrites those that they point to. */
static void join_sort_members(struct compose_job *job, struct zset_entry *run, uint32_t count)
{
    buffer_auto sorted = {};

    zset_sort_by_member(run, count);
    array_each (const struct zset_entry, entry, run, count)
        zset_select(&sorted, *entry);
    memcpy(job->members.data + job->sorted_size, sorted.data, sorted.size);
}

/* Sorts the members that are left by score, one run at a time. */
static void join_sort(const struct join *join)
{
    struct compose_job *job = join->job;
    struct reader in = {
        .data = job->members.data, .size = job->members.size, .at = job->sorted_size};
    struct zset_entry *run =
        compose_alloc(join->c, instant_min(job->member_count, RUN_LENGTH) * sizeof *run);
    struct slice member, item;
    uint32_t count;

    while (run && reader_left(&in) > 0) {
        for (count = 0; count < RUN_LENGTH && redis_entry_take(&in, &member, &item).size > 0;
             count++)
            run[count] = (struct zset_entry){member, zset_score(bytes_load_u64(item.data))};
        zset_sort(run, count);
        array_each (const struct zset_entry, entry, run, count) {
            uint8_t order[ZSET_SCORE_SIZE];

            bytes_store_u64(order, zset_order(entry->score));
            redis_entry_put(&job->runs, slice_of(order, sizeof order), entry->member, SLICE_NONE);
        }
        if (job->is_unsorted)
            join_sort_members(job, run, count);
        job->sorted_size = in.at;
        if (!buffer_append(&job->run_ends, &(struct job_run_end){in.at, job->runs.size},
                           sizeof(struct job_run_end)))
            ensure_unreachable();
        if (!join_fits(join) || !job_pace(join->c, (uint64_t)count * SORT_WORK))
            return;
    }
}

/* Points the cursors at the result, as the current phase reads it. */
static void join_rewind(const struct join *join)
{
    struct compose_job *job = join->job;
    const struct job_run_end *ends = (const void *)job->run_ends.data;
    bool is_by_score = job->phase == PHASE_BY_SCORE, has_runs = is_by_score || job->is_unsorted;

    if (!job_reset(join->c, job, has_runs ? (uint32_t)(job->run_ends.size / sizeof *ends) : 1))
        return;
    for (uint32_t i = 0; i < job->count; i++) {
        struct reader *rest = &job->cursors[i].rest;

        *rest = reader_over(buffer_slice(is_by_score ? &job->runs : &job->members));
        if (has_runs)
            rest->size = is_by_score ? ends[i].by_score : ends[i].by_member;
        rest->at = i > 0 ? job->cursors[i - 1].rest.size : 0;
    }
}

/* Writes the members of the cursors to the job's reply. */
static void join_put_members(const struct join *join)
{
    struct redis_call out = {.reply = &join->job->reply, .is_resp3 = join->c->out.is_resp3};
    size_t skipped = join->is_zset ? ZSET_SCORE_SIZE : 0;

    for (struct job_cursor *cursor; (cursor = job_merge_next(join->c, join->job));) {
        if (join->has_scores && out.is_resp3)
            reply_list(&out, 2);
        reply_bulk(&out, slice_of(cursor->key.data + skipped, cursor->key.size - skipped));
        if (join->has_scores)
            reply_double(&out, zset_score(bytes_load_u64(cursor->key.data)));
        join->c->has_failed = !run_fits(join->c->run, !out.is_too_long);
        if (!join_advance(join, cursor))
            return;
    }
}

static void join_run_phase(const struct join *join)
{
    struct compose_job *job = join->job;
    uint32_t seq = job->phase == PHASE_BY_SCORE;

    if (job->phase == PHASE_MERGE) {
        (join->way == JOIN_UNION ? join_union : join_filter)(join);
    } else if (job->phase == PHASE_SORT) {
        if (join->is_zset)
            join_sort(join);
    } else if (join->result == JOIN_STORE) {
        job->output.has_chunks = job_wants_chunks(join->c, job->members.size + job->runs.size);
        (void)job_output_fill(join->c, job, join->key_at, seq);
    } else if (seq == join->is_zset) {
        join_put_members(join);
    }
}

static void join_reply(const struct join *join)
{
    struct compose *c = join->c;
    struct compose_job *job = join->job;
    uint64_t count = job->member_count;
    struct slice body;

    job->output.head = (struct redis_window){.type = join->type, .seq_count = 1u + join->is_zset};
    if (join->result == JOIN_STORE && count == 0)
        PART(c, "del", c->args[join->key_at]);
    else if (join->result == JOIN_STORE && job_output_finish(c, job, join->key_at, &body))
        job_output_store(c, join->key_at, body, slice_text("0"));
    if (join->result != JOIN_MEMBERS)
        reply_number(&c->out, (int64_t)count);
    else if (join->is_zset)
        reply_list(&c->out, join->has_scores && !c->out.is_resp3 ? 2 * count : count);
    else
        reply_members(&c->out, count);
    compose_put(c, buffer_slice(&job->reply));
}

static void join_continue(const struct join *join)
{
    join->c->is_untracked = true;
    while (join->job->phase < PHASE_END) {
        join_run_phase(join);
        if (join->c->has_failed)
            return;
        join->job->phase++;
        join_rewind(join);
    }
    join_reply(join);
}

void compose_join(struct compose *c, uint32_t first, uint32_t count)
{
    struct join join = join_of(c);
    bool is_new = !join.job;

    if ((is_new && !join_open(&join, first, count)) ||
        !join_read_options(&join, first + count, count) || (is_new && !join_prepare(&join))) {
        run_job_end(c->run);
        return;
    }
    join_continue(&join);
}

/* --- selections */

/* Creates a job whose only cursor has the size of the source. */
static bool selection_open(struct compose *c, uint32_t from_at, uint32_t key_at)
{
    struct compose_job *job;

    run_expect_key(c->run, c->args[from_at]);
    PART(c, "exists", c->args[key_at]); /* checks its name before it gets any chunk */
    if (c->has_failed || !(job = job_new(c)) || !job_reset(c, job, 1) ||
        !job_cursor_open(c, job->cursors, from_at, 0)) {
        run_job_end(c->run);
        return false;
    }
    job->reserved = instant_min(job->cursors->head.count * SELECTING_SIZE, SELECTING_SIZE_MAX);
    return true;
}

bool compose_select(struct compose *c, uint32_t from_at, uint32_t key_at)
{
    if (c->run->job)
        return c->run->job->phase == PHASE_MERGE;
    /* A sequencer that pauses with much memory announces that it may be silent for a while. */
    return selection_open(c, from_at, key_at) &&
           job_pace(c, c->run->job->reserved > WINDOW_SIZE_MAX ? SCRIPT_SLICE + 1 : 0);
}

void compose_store(struct compose *c, uint32_t key_at, enum redis_type type,
                   struct buffer *selection)
{
    struct compose_job *job = c->run->job;
    struct reader in = reader_over(buffer_slice(selection));
    struct slice key, item;

    if (selection->size > SELECTION_SIZE_MAX)
        (void)compose_fail(c, REPLY_SELECTION_TOO_LARGE);
    if (c->has_failed || (!job && !(job = job_new(c))))
        return;
    if (job->phase == PHASE_MERGE) {
        while (redis_entry_take(&in, &key, &item).size > 0)
            job->member_count++;
        job->phase = PHASE_SORT;
        job->reserved = 0;
        job->is_unsorted = type == REDIS_ZSET;
        job->members = *selection;
        *selection = (struct buffer){};
    }
    join_continue(&(struct join){.c = c,
                                 .job = job,
                                 .result = JOIN_STORE,
                                 .type = type,
                                 .key_at = key_at,
                                 .is_zset = type == REDIS_ZSET});
}
