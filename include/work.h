/* work.h: a long computation that the core passes to its driver (EFFECT_WORK). The daemon runs it
 * on a worker thread, and the simulator between two events. Until EVENT_WORKED, the struct that
 * contains it belongs to `run`, and the core only sets `is_cancelled`. */
#ifndef GOSSAMER_WORK_H
#define GOSSAMER_WORK_H

#include "store.h"

struct work {
    /* May call `get`, `release` and `scan` of the store, which wait for the disk. */
    void (*run)(struct work *work, const struct store *store);
    _Atomic bool is_cancelled; /* `run` should return soon; its result is not used */
};

#endif
