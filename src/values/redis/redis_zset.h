/* redis_zset.h: a sorted set: its first sequence has the members in the order of their bytes, each
 * with its score, the second the same by score and then by member. Places on earth are one
 * (redis_geo.c). */
#ifndef GOSSAMER_REDIS_ZSET_H
#define GOSSAMER_REDIS_ZSET_H

#include "redis_room.h"

#define ZSET_SCORE_SIZE 8u

struct zset_entry {
    struct slice member;
    double score;
};

/* Entries of one of the two sequences by rank: from `from` on, up to `to`, which is not one. */
struct zset_span {
    const struct redis_seq *seq;
    uint64_t from, to;
};

/* --- redis_zset.c */
/* zset_order makes a number of a score that sorts as the score does. */
uint64_t zset_order(double score);
double zset_score(uint64_t order); /* the inverse */
/* zset_read is the entry behind a place of either sequence. */
struct zset_entry zset_read(const struct redis_parts *zset, const struct redis_seq *seq,
                            struct redis_at *at);
/* zset_is_sound looks at what zset_read relies on, of bytes from outside. */
bool zset_is_sound(const struct redis_parts *zset);
bool zset_find(const struct redis_parts *zset, struct slice member, double *score);
/* zset_put gives a member a score, and returns whether the member existed. */
bool zset_put(struct redis_parts *zset, struct slice member, double score);
/* zset_take_span removes the entries of a span, which is void then. */
void zset_take_span(struct redis_parts *zset, const struct zset_span *span);
/* zset_sort puts entries into the order that clients see: by score, then by member. */
void zset_sort(struct zset_entry *entries, uint64_t count);
void zset_sort_by_member(struct zset_entry *entries, uint64_t count);
/* Adds an entry to a selection (redis_room.h), encoded as in the first sequence. */
void zset_select(struct buffer *selection, struct zset_entry entry);

/* --- redis_zset_range.c */
/* zset_between finds the entries whose score is, as zset_order makes it, `from` or more, and less
 * than `to`. */
struct zset_span zset_between(const struct redis_parts *zset, uint64_t from, uint64_t to);

#endif
