/* file_rule.c: how lifecycle rules are stored, and what they delete.
 *
 *   rule   size u16 | prefix | size u16 | tags | 7 x u64, as in struct file_rule | 2 x u8 */
#include "files_impl.h"
#include "text.h"

#define RULE_FIXED (2u + 2u + 7u * 8u + 2u) /* bytes */

void file_rule_put(struct buffer *out, const struct file_rule *rule)
{
    const uint64_t numbers[] = {rule->size_least, rule->size_below,      rule->days,
                                rule->date_ms,    rule->noncurrent_days, rule->kept_versions,
                                rule->upload_days};
    struct writer to =
        writer_over(buffer_reserve(out, RULE_FIXED + rule->prefix.size + rule->tags.size),
                    RULE_FIXED + rule->prefix.size + rule->tags.size);

    ensure(to.data && rule->prefix.size <= UINT16_MAX && rule->tags.size <= UINT16_MAX);
    write_u16(&to, (uint16_t)rule->prefix.size);
    write_slice(&to, rule->prefix);
    write_u16(&to, (uint16_t)rule->tags.size);
    write_slice(&to, rule->tags);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        write_u64(&to, numbers[i]);
    write_u8(&to, rule->removes_markers);
    write_u8(&to, rule->may_erase);
    out->size += to.size;
}

bool file_rule_take(struct reader *in, struct file_rule *rule)
{
    uint64_t *const numbers[] = {&rule->size_least, &rule->size_below,      &rule->days,
                                 &rule->date_ms,    &rule->noncurrent_days, &rule->kept_versions,
                                 &rule->upload_days};

    rule->prefix = read_slice(in, read_u16(in));
    rule->tags = read_slice(in, read_u16(in));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        *numbers[i] = read_u64(in);
    rule->removes_markers = read_u8(in) != 0;
    rule->may_erase = read_u8(in) != 0;
    return !in->is_bad && rule->prefix.size <= KEY_SIZE_MAX;
}

static bool rule_has_tags(struct slice wanted, struct slice tags)
{
    while (wanted.size > 0) {
        struct slice tag = text_split(&wanted, '&'), rest = tags;
        bool is_found = false;

        while (!is_found && rest.size > 0)
            is_found = slice_equal(text_split(&rest, '&'), tag);
        if (!is_found)
            return false;
    }
    return true;
}

/* As in Amazon S3, a period ends at the first midnight UTC after its last day. */
static bool rule_has_passed(const struct file_flow *flow, uint64_t since_ms, uint64_t days)
{
    return days > 0 &&
           since_ms / flow->config.day_ms + days < file_now_ms(flow) / flow->config.day_ms;
}

static bool rule_is_due(const struct file_rule *rule, const struct file_flow *flow,
                        const struct file_subject *subject)
{
    switch (subject->kind) {
    case SUBJECT_CURRENT:
        return rule_has_passed(flow, subject->since_ms, rule->days) ||
               (rule->date_ms > 0 && rule->date_ms <= file_now_ms(flow));
    case SUBJECT_NONCURRENT:
        return subject->newer >= rule->kept_versions &&
               rule_has_passed(flow, subject->since_ms, rule->noncurrent_days);
    case SUBJECT_LONE_MARKER:
        return rule->removes_markers || rule_has_passed(flow, subject->since_ms, rule->days);
    case SUBJECT_UPLOAD:
        return rule_has_passed(flow, subject->since_ms, rule->upload_days);
    }
    return false;
}

bool file_rules_expire(struct slice rules, const struct file_flow *flow,
                       const struct file_subject *subject)
{
    struct file_rule rule;

    for (struct reader in = reader_over(rules); file_rule_take(&in, &rule);)
        if (slice_has_prefix(flow->path, rule.prefix) && rule_is_due(&rule, flow, subject) &&
            subject->size >= rule.size_least &&
            (rule.size_below == 0 || subject->size < rule.size_below) &&
            (!subject->tags || rule_has_tags(rule.tags, *subject->tags)))
            return true;
    return false;
}
