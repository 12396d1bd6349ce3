/* cli_compare.c: two texts line by line. The longest common subsequence, by the table that
 * everybody draws on paper: values are small. Of large texts only the beginning and the end are
 * compared.
 *
 *        milk     milk        milk | milk
 *        eggs     bread  -->  eggs | bread
 *        tea      tea         tea  | tea
 */
#include "cli_siblings.h"

#include <stdlib.h>

#define CELLS_MAX (16u << 20) /* of the table: 4,000 lines against 4,000 */

struct cli_lines cli_lines_of(struct slice text)
{
    struct cli_lines lines = {0};
    size_t count = 1;

    for (size_t i = 0; i < text.size; i++)
        count += text.data[i] == '\n';
    lines.items = calloc(count, sizeof(*lines.items));
    while (lines.items && text.size > 0)
        lines.items[lines.count++] = text_split(&text, '\n');
    return lines;
}

/* Two texts between their common beginning and end. */
struct compare {
    const struct slice *left, *right;
    unsigned left_count, right_count;
    unsigned before;  /* lines of the common beginning */
    uint16_t *common; /* [i][j]: lines that the rests behind i and j have in common */
    struct cli_pair *pairs;
    unsigned count;
};

static uint16_t *compare_at(const struct compare *c, unsigned i, unsigned j)
{
    return &c->common[(size_t)i * (c->right_count + 1) + j];
}

static void compare_fill(const struct compare *c)
{
    for (unsigned i = c->left_count; i-- > 0;)
        for (unsigned j = c->right_count; j-- > 0;) {
            uint16_t down = *compare_at(c, i + 1, j), right = *compare_at(c, i, j + 1);

            *compare_at(c, i, j) = slice_equal(c->left[i], c->right[j])
                                       ? (uint16_t)(*compare_at(c, i + 1, j + 1) + 1)
                                   : down > right ? down
                                                  : right;
        }
}

static void compare_add(struct compare *c, int left, int right, bool is_same)
{
    c->pairs[c->count++] = (struct cli_pair){left, right, is_same};
}

/* Lines that differ stand beside each other as far as both sides have some. */
static void compare_gap(struct compare *c, const unsigned from[2], const unsigned to[2])
{
    unsigned i = from[0], j = from[1];

    while (i < to[0] || j < to[1]) {
        compare_add(c, i < to[0] ? (int)(c->before + i) : -1, j < to[1] ? (int)(c->before + j) : -1,
                    false);
        i += i < to[0];
        j += j < to[1];
    }
}

static void compare_walk(struct compare *c)
{
    unsigned gap[2] = {0, 0}, at[2] = {0, 0};

    while (c->common && at[0] < c->left_count && at[1] < c->right_count) {
        if (slice_equal(c->left[at[0]], c->right[at[1]])) {
            compare_gap(c, gap, at);
            compare_add(c, (int)(c->before + at[0]), (int)(c->before + at[1]), true);
            gap[0] = ++at[0];
            gap[1] = ++at[1];
        } else if (*compare_at(c, at[0] + 1, at[1]) >= *compare_at(c, at[0], at[1] + 1)) {
            at[0]++;
        } else {
            at[1]++;
        }
    }
    compare_gap(c, gap, (const unsigned[]){c->left_count, c->right_count});
}

struct cli_pair *cli_compare(const struct cli_lines *left, const struct cli_lines *right,
                             unsigned *count)
{
    unsigned least = left->count < right->count ? left->count : right->count, after = 0;
    struct compare c = {.pairs = calloc(left->count + right->count + 1, sizeof(*c.pairs))};

    while (c.pairs && c.before < least &&
           slice_equal(left->items[c.before], right->items[c.before])) {
        compare_add(&c, (int)c.before, (int)c.before, true);
        c.before++;
    }
    while (after < least - c.before && slice_equal(left->items[left->count - 1 - after],
                                                   right->items[right->count - 1 - after]))
        after++;
    c.left = left->items + c.before;
    c.right = right->items + c.before;
    c.left_count = left->count - c.before - after;
    c.right_count = right->count - c.before - after;
    if ((uint64_t)(c.left_count + 1) * (c.right_count + 1) <= CELLS_MAX && least < UINT16_MAX)
        c.common = calloc((size_t)(c.left_count + 1) * (c.right_count + 1), sizeof(*c.common));
    if (c.common)
        compare_fill(&c);
    if (c.pairs)
        compare_walk(&c);
    for (unsigned i = 0; c.pairs && i < after; i++)
        compare_add(&c, (int)(left->count - after + i), (int)(right->count - after + i), true);
    free(c.common);
    *count = c.count;
    return c.pairs;
}
