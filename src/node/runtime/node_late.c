/* node_late.c: estimates how late the records of a link are. Each has its send time, by the
 * sender's clock. The offset between the clocks is unknown, but the smallest gap between sending
 * and receiving is close to it. The rest of a gap is delay: in the network, in a buffer, or because
 * this process was paused. The first record answers a message of ours, which bounds its delay too.
 *
 * The estimate of the offset rises only by the drift of the clocks. Larger gaps prove nothing,
 * however long they last, because they may all be delays. If the sender's clock has really stopped
 * for a while, all requests seem late. The link is then closed, and the next one measures again. */
#include "node_late.h"

#define LASTING_US INSTANT_S(10)

void node_late_heard(struct node_late *late, instant now, uint64_t sent)
{
    int64_t delay;

    if (!late->is_known) {
        late->is_known = true;
        late->gap = late->asked - sent;
        late->gap_at = late->asked;
    }
    delay = (int64_t)(now - sent - late->gap - (now - late->gap_at) * late->drift / 1000u);
    if (delay <= 0) {
        late->gap = now - sent;
        late->gap_at = now;
    }
    late->there = sent + (delay > 0 ? (uint64_t)delay : 0);
    late->heard = now;
}

uint32_t node_late_spell(instant deadline)
{
    uint32_t ms = (uint32_t)(deadline / 1000u);

    return ms ? ms : 1;
}

int32_t node_late_left(struct node_late *late, uint32_t deadline_ms)
{
    int32_t left = (int32_t)(deadline_ms - (uint32_t)((late->there + 999u) / 1000u));

    if (left > 0 || late->refused_since == 0)
        late->refused_since = left > 0 ? 0 : late->heard;
    late->is_lasting = left <= 0 && late->heard - late->refused_since >= LASTING_US;
    return left;
}
