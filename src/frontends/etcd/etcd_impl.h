/* etcd_impl.h: what the files of etcd share. All keys of these clients are entries of one table
 * (table.h), so that revisions, transactions, leases and watches mean there what they mean in etcd.
 *
 *   request --> [mark the table] --> op --> [a further one] --> answer   (etcd_turn.c)
 *
 * A request is read field by field (etcd_field.c), becomes tests and acts (etcd_kv.c, etcd_txn.c,
 * etcd_lease.c) or a reading of the whole table (etcd_range.c, etcd_watch.c), and its answer is
 * spelled as etcd does: numbers are text, and what is zero is left out (etcd_reply.c). */
#ifndef GOSSAMER_ETCD_IMPL_H
#define GOSSAMER_ETCD_IMPL_H

#include "http/edge_http.h"
#include "table.h"

/* What all etcd connections of a peer share. */
struct etcd_peer {
    uint64_t born; /* when the table of etcd's clients was created; 0: it may be gone */
    uint64_t base; /* is subtracted from the table's revisions for clients (etcd_revision.c) */
};

static inline struct etcd_peer *etcd_peer(const struct edge *edge)
{
    return edge->states[LISTENER_ETCD];
}

#define ETCD_KEY "v3"            /* of the table */
#define ETCD_VERSION "3.4.0"     /* that clients are told */
#define ETCD_BODY_MAX (1u << 20) /* bytes: what a table holds in base64, and more */
#define MARK_TRIES_MAX 5u        /* attempts to read the mark (etcd_turn.c) */
#define ETCD_ASK_MS 2500u        /* clients ask another peer after 3 s */
#define ETCD_TTL_MIN_S 2         /* as in etcd */
#define ETCD_TTL_MAX_S (TABLE_TTL_MAX_MS / 1000)

/* How far a request is. The table is marked once, by an entry that no client sees: a table without
 * entries would be gone, and its last events with it. */
enum etcd_turn {
    TURN_READ,   /* the mark is read before a write */
    TURN_MARK,   /* the mark is put, unless it is there */
    TURN_STRONG, /* the namespace is made strong */
    TURN_ASK,    /* what the client wants */
};

/* How the entries of a range are shown. */
struct etcd_view {
    bool is_keys_only, is_count_only;
    uint8_t order, target;           /* as etcd numbers them */
    uint64_t limit;                  /* 0: all */
    uint64_t revision;               /* 0: as it is now */
    uint64_t changed[2], created[2]; /* from, to; 0: any */
};

/* One act of a request, as far as its answer needs it. */
struct etcd_act {
    enum table_op_kind verb;
    bool wants_old;
    struct etcd_view view; /* GET */
};

struct etcd_watch {
    uint64_t id, next; /* events from this revision on are to be told; 0: from now on */
    uint64_t seen;     /* the revision of the snapshot (etcd_watch.c); 0: there is none yet */
    bool skips_put, skips_delete, wants_old;
};

/* What a request says. Slices are in slot->base.body. */
struct etcd_ask {
    struct flow flow;
    struct edge *edge;
    enum etcd_turn turn;
    bool is_strong;       /* the namespace was made so by this very request */
    bool is_marked;       /* so was a table that somebody had deleted */
    bool keeps_revisions; /* a new mark must leave the revisions as they are */
    uint8_t mark_count;   /* attempts to put or read the mark */
    struct op op;         /* for TURN_ASK */
    flow_step *next;      /* what follows it; NULL: the answer */
    struct table_range range;
    struct etcd_view view;
    struct etcd_watch watch;
    uint64_t lease, ttl_s, revision;
    bool wants_keys;
    uint32_t compared[TABLE_OPS_MAX]; /* the offsets of revisions in the conditions of `op` */
    uint16_t compared_count, then_count, else_count;
    struct etcd_act acts[]; /* then those of `else` */
};

static inline struct etcd_ask *etcd_ask_of(const struct http_slot *slot)
{
    return slot->route_data;
}

/* --- etcd_field.c: fields of a request. Names come as in_words or inWords, numbers as such or as
 * text, words or their numbers; null is nothing. False: call->fault. */
struct etcd_in {
    struct edge_call *call;
    json_t *json;        /* owned; the body */
    struct buffer bytes; /* what was base64 */
};
/* etcd_in_open parses a body; an empty one is {}. False: call->fault. In either case, etcd_in_close
 * must follow, which a variable of the type etcd_in_auto does at the end of its scope. */
bool etcd_in_open(struct etcd_in *in, struct edge_call *call, struct slice body);
void etcd_in_close(struct etcd_in *in);
#define etcd_in_auto __attribute__((cleanup(etcd_in_close))) struct etcd_in
json_t *etcd_field(const json_t *object, const char *name);
bool etcd_field_bytes(struct etcd_in *in, const json_t *object, const char *name,
                      struct slice *value);
bool etcd_field_number(struct etcd_in *in, const json_t *object, const char *name,
                       uint64_t *number);
/* etcd_field_revision reads a revision or lower bound. As in etcd, a negative one counts as 0. */
bool etcd_field_revision(struct etcd_in *in, const json_t *object, const char *name,
                         uint64_t *revision);
/* etcd_field_is_list refuses a field that is present and is not a list. */
bool etcd_field_is_list(struct etcd_in *in, const json_t *object, const char *name);
bool etcd_field_flag(struct etcd_in *in, const json_t *object, const char *name, bool *is_set);
/* etcd_field_word reads one of `words`, which spaces separate, as its index. */
bool etcd_field_word(struct etcd_in *in, const json_t *value, const char *words, uint8_t *index);
/* etcd_field_range reads `key` and `range_end`; a key there must be. */
bool etcd_field_range(struct etcd_in *in, const json_t *object, struct table_range *range);
/* etcd_refuse sets call->fault. */
bool etcd_refuse(struct etcd_in *in, enum edge_problem problem, const char *why);

/* --- etcd_turn.c */
/* etcd_begin makes the op of a route that takes a body. */
enum edge_verdict etcd_begin(struct edge_call *call);
/* etcd_ask_new has the slot remember what is asked; NULL: call->fault. */
struct etcd_ask *etcd_ask_new(struct edge_call *call, unsigned act_count);
/* etcd_ask_read asks for the whole table, etcd_ask_change for what `ask` says. */
enum edge_verdict etcd_ask_read(struct edge_call *call);
enum edge_verdict etcd_ask_change(struct edge_call *call, struct table_builder *ask);
/* etcd_ask_act does so for a single act. */
enum edge_verdict etcd_ask_act(struct edge_call *call, const struct table_op *act);
/* etcd_ask_keep copies the range of the request to where it lives until the answer. */
bool etcd_ask_keep(struct edge_call *call, const struct table_range *range);
/* etcd_table reads the table of a result; false: it holds none. */
bool etcd_table(const struct result *result, struct table *table);

/* --- etcd_revision.c */
/* etcd_mark_take remembers what the table's mark says about this keyspace. */
void etcd_mark_take(struct edge *edge, const struct table_entry *mark);
/* etcd_revision sets a field to one of the table's revisions, as clients see it, unless it is 0. */
void etcd_revision(const struct edge *edge, json_t *object, const char *name, uint64_t revision);
/* etcd_revisions_resolve replaces the revisions in a request with those of the table. Calling it
 * again has no effect. */
void etcd_revisions_resolve(struct http_slot *slot);

/* --- etcd_reply.c */
enum etcd_error {
    ETCD_COMPACTED,
    ETCD_FUTURE,
    ETCD_LEASE_MISSING,
    ETCD_LEASE_EXISTS,
    ETCD_TTL_LARGE,
    ETCD_KEY_MISSING,
    ETCD_FULL,
    ETCD_NO_SPACE,
    ETCD_QUOTA,
    ETCD_NO_NAMESPACE,
    ETCD_OTHER_KEYS,
    ETCD_OTHER_TYPE,
    ETCD_NO_AUTH,
    ETCD_BAD_PASSWORD,
    ETCD_UNAVAILABLE,
    ETCD_LOST,
};
/* etcd_put_fault spells what edge_answer_fault is told; etcd_error answers with one of the above.
 */
unsigned etcd_put_fault(struct edge_out *out, const struct edge_fault *fault);
void etcd_error(struct edge_answer *answer, enum etcd_error error);
/* etcd_error_text returns the words of an error. */
const char *etcd_error_text(enum etcd_error error);
/* etcd_number sets a field to a signed number as text, unless it is 0; etcd_id also then. */
void etcd_number(json_t *object, const char *name, uint64_t number);
/* etcd_append takes over an item for the list `name`. A list without items does not appear. */
void etcd_append(json_t *object, const char *name, json_t *item);
void etcd_id(json_t *object, const char *name, uint64_t id);
/* etcd_document begins a reply: an object with the header; revision 0: none. */
json_t *etcd_document(const struct edge *edge, uint64_t revision);
/* etcd_entry makes a key with its value. */
json_t *etcd_entry(const struct edge *edge, const struct table_entry *entry, bool has_value);
/* etcd_send answers 200 with a document, and takes it over. */
void etcd_send(struct edge_answer *answer, json_t *body);
/* etcd_has_failed answers a request that could not be done; false: it could. */
bool etcd_has_failed(struct edge_answer *answer, const struct result *result);
/* etcd_failure tells which error a result stands for; false: none. */
bool etcd_failure(const struct http_slot *slot, const struct result *result,
                  enum etcd_error *error);

/* --- etcd_range.c */
enum edge_verdict etcd_range(struct edge_call *call, struct slice body);
void etcd_range_reply(struct edge_answer *answer, const struct result *result);
/* etcd_view_read reads how a range is to be shown. */
bool etcd_view_read(struct etcd_in *in, const json_t *object, struct etcd_view *view);
/* etcd_view_show adds entries, which it sorts, to a document. */
void etcd_view_show(const struct edge *edge, const struct etcd_view *view,
                    struct table_entry *entries, uint32_t count, json_t *into);

/* --- etcd_kv.c: puts and deletions, alone and in a transaction */
enum edge_verdict etcd_put(struct edge_call *call, struct slice body);
enum edge_verdict etcd_delete(struct edge_call *call, struct slice body);
enum edge_verdict etcd_compact(struct edge_call *call, struct slice body);
void etcd_change_reply(struct edge_answer *answer, const struct result *result);
void etcd_compact_reply(struct edge_answer *answer, const struct result *result);
/* etcd_put_read and etcd_delete_read make the act, and note what its answer needs. */
bool etcd_put_read(struct etcd_in *in, const json_t *object, struct table_op *act);
bool etcd_delete_read(struct etcd_in *in, const json_t *object, struct table_op *act);
/* etcd_act_show adds the next result of a reply to a document. */
void etcd_act_show(const struct edge *edge, const struct etcd_act *act, struct table_reply *reply,
                   json_t *into);
/* etcd_reply_open reads what a change came to; false: the client was told that it came to nothing.
 */
bool etcd_reply_open(struct edge_answer *answer, const struct result *result,
                     struct table_reply *reply);

/* --- etcd_txn.c */
enum edge_verdict etcd_txn(struct edge_call *call, struct slice body);
void etcd_txn_reply(struct edge_answer *answer, const struct result *result);

/* --- etcd_lease.c */
enum edge_verdict etcd_grant(struct edge_call *call, struct slice body);
enum edge_verdict etcd_renew(struct edge_call *call, struct slice body);
enum edge_verdict etcd_revoke(struct edge_call *call, struct slice body);
enum edge_verdict etcd_lease(struct edge_call *call, struct slice body);
enum edge_verdict etcd_remaining(struct edge_call *call, struct slice body);
void etcd_grant_reply(struct edge_answer *answer, const struct result *result);
void etcd_renew_reply(struct edge_answer *answer, const struct result *result);
void etcd_revoke_reply(struct edge_answer *answer, const struct result *result);
void etcd_lease_reply(struct edge_answer *answer, const struct result *result);
void etcd_leases_reply(struct edge_answer *answer, const struct result *result);

/* --- etcd_watch.c */
enum edge_verdict etcd_watch(struct edge_call *call, struct slice body);
void etcd_watch_reply(struct edge_answer *answer, const struct result *result);

/* --- etcd_member.c: what a peer says of itself and others */
enum edge_verdict etcd_local(struct edge_call *call);
enum edge_verdict etcd_members(struct edge_call *call);
/* etcd_health asks the owners of the table: without a majority of them nothing can be done. */
enum edge_verdict etcd_health(struct edge_call *call);
enum edge_verdict etcd_self(struct edge_call *call, struct slice body);
enum edge_verdict etcd_login(struct edge_call *call, struct slice body);
void etcd_version_reply(struct edge_answer *answer, const struct result *result);
void etcd_health_reply(struct edge_answer *answer, const struct result *result);
void etcd_members_reply(struct edge_answer *answer, const struct result *result);
void etcd_self_reply(struct edge_answer *answer, const struct result *result);
void etcd_login_reply(struct edge_answer *answer, const struct result *result);

#endif
