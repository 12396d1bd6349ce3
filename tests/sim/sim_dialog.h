/* sim_dialog.h: the profile `dialogs`, which is also a part of `all`. A *dialog* is a fixed series
 * of requests on keys that no other client uses, so each request has one right reply.
 *
 *   sim_dialog         runs the dialogs
 *   sim_dialog_http    the dialogs of the HTTP API
 *   sim_dialog_redis   of Redis
 *   sim_dialog_compat  of Consul, etcd and S3
 *
 * An HTTP request is "METHOD TARGET", then header fields, each after a newline, and then a body
 * after "|". Its reply is the header section from the status on, "|" and the body. A Redis reply is
 * written as JSON. In both, an apostrophe stands for a quotation mark, and these are replaced:
 *
 *   $s $e  a strong and an eventual namespace, both with history; $n is one of them
 *   $k     a name that is new in each run of a dialog; $x is such a number, as 16 hex digits
 *   $v     a text of 700 bytes
 *   $t     the time in the middle of the latest DIALOG_PAUSE
 *   $g     the billions of the seconds since 1970; nothing if there are none
 *   $b     as a whole body: that of the latest reply with rows of a backup
 *   $1-$3  in a reply: any text, which later requests repeat under that name
 *   *      in a reply: any text */
#ifndef GOSSAMER_SIM_DIALOG_H
#define GOSSAMER_SIM_DIALOG_H

#include "sim_edge.h"

enum dialog_mark {
    DIALOG_REQUEST,
    DIALOG_STREAM, /* a request whose reply does not end; it is read up to its first "}" */
    DIALOG_PAUSE,  /* longer than the error of any clock */
    DIALOG_BEGIN,  /* the next dialog, whose client may change peers between two requests */
    DIALOG_LOCAL,  /* the next dialog, which uses one connection */
    DIALOG_END,    /* of the table */
};

struct dialog_step {
    const char *request, *reply;
    enum dialog_mark mark;
};

/* clang-format off */
#define ASK(request, reply) {request, reply, DIALOG_REQUEST}
#define STREAM(request, reply) {request, reply, DIALOG_STREAM}
#define MARK(name) {NULL, NULL, DIALOG_##name}
/* clang-format on */

extern const struct dialog_step DIALOGS_HTTP[], DIALOGS_REDIS[], DIALOGS_CONSUL[], DIALOGS_ETCD[],
    DIALOGS_S3[];

#endif
