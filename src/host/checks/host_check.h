/* host_check.h: looking whether the instances of services answer. */
#ifndef GOSSAMER_HOST_CHECK_H
#define GOSSAMER_HOST_CHECK_H

#include <ev.h>

#include "catalog.h"
#include "config/host_config.h"
#include "effect.h"

struct host_checks;
struct host_ports;

/* Hears what came of a check: exactly once for each that was begun, never during host_check_begin.
 */
typedef void host_checked(void *context, struct event *event);

struct host_check_config {
    struct ev_loop *loop;
    const struct catalog *catalog;    /* checks reach the machines of its peers; NULL: they reach
                                         everything, for only our own files say where */
    const struct host_config *config; /* services.check_networks, as it is at each check */
    struct host_ports *ports;         /* NULL: no check belongs to an application */
    host_checked *done;
    void *context;
};

/* host_checks_open; NULL without memory. host_checks_close ends what is under way, without a word.
 */
struct host_checks *host_checks_open(const struct host_check_config *config);
void host_checks_close(struct host_checks *checks);
/* host_check_begin performs an EFFECT_CHECK; a `body` is sent along by HTTP. */
void host_check_begin(struct host_checks *checks, const struct effect *effect, struct slice body);
/* host_check_post sends JSON to a URL, and reports the outcome like that of check `number`. */
void host_check_post(struct host_checks *checks, uint64_t number, const char *url,
                     const char *json);

#endif
