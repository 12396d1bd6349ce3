/* cli_doctor.h: what gossamer doctor looks at, and what it finds. */
#ifndef GOSSAMER_CLI_DOCTOR_H
#define GOSSAMER_CLI_DOCTOR_H

#include "cli_room.h"

struct doctor {
    const struct cli *cli;
    const json_t *members; /* as the peer that is asked sees them */
    json_t *findings;
    json_t *suggestions; /* strings, which do not affect the exit code */
};

/* doctor_find notes a finding: `level` is "problem" where keys or peers are out of reach, else
 * "warning"; `next` says what to do. */
void doctor_find(const struct doctor *doctor, const char *level, const char *next,
                 const char *format, ...) __attribute__((format(printf, 4, 5)));
/* doctor_network looks from this machine at the way to each peer: TCP, and how large packets may
 * be.
 */
void doctor_network(const struct doctor *doctor);
/* doctor_pairs looks whether all peers reach each other; `seen` are the members as each sees
 * them, by name. */
void doctor_pairs(const struct doctor *doctor, const json_t *seen);
/* doctor_machine judges what a peer tells of its machine in its metrics. */
void doctor_machine(const struct doctor *doctor, const char *peer, const char *metrics);

#endif
