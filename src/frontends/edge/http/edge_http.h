/* edge_http.h: the interface of http: reading requests and writing responses, for every listener
 * that is an HTTP API. The route tables are defined elsewhere. */
#ifndef GOSSAMER_EDGE_HTTP_H
#define GOSSAMER_EDGE_HTTP_H

#include "edge_file.h"
#include "edge_policy.h"
#include "edge_state.h"
#include "text/edge_text.h"

/* --- edge_answer.c */
/* edge_conn_answer begins the response of a slot, or a part of it, with a body of about `size`
 * bytes. edge_conn_finish ends it, as the last part unless `is_more`. */
void edge_conn_answer(struct edge_conn *conn, uint32_t number, struct edge_answer *answer,
                      size_t size);
void edge_conn_finish(struct edge_conn *conn, struct edge_answer *answer, bool is_more);
void edge_conn_put_continue(struct edge_conn *conn);
/* edge_conn_continue sends the 100 Continue that is owed, unless earlier responses are missing. */
void edge_conn_continue(struct edge_conn *conn);
/* edge_conn_refuse answers a request with a problem, and stops reading if `is_closing`.
 * edge_conn_reject does so before there is a request, when the framing is lost. */
void edge_conn_refuse(struct edge_conn *conn, uint32_t number, const struct edge_fault *fault,
                      bool is_closing);
enum edge_step edge_conn_reject(struct edge_conn *conn, enum edge_problem problem,
                                const char *detail);

/* --- edge_render.c */
/* edge_answer_begin starts an answer in `buffer` with room for `size` bytes of body. */
void edge_answer_begin(struct edge_answer *answer, struct buffer *buffer, size_t size);
/* edge_answer_head writes the status line and the fields every reply has. */
void edge_answer_head(struct edge_answer *answer, unsigned status);
/* edge_answer_head_unsandboxed omits the sandbox policy: only for the web UI and for sites. */
void edge_answer_head_unsandboxed(struct edge_answer *answer, unsigned status);
/* edge_answer_route writes Gossamer-Route, and of a timed request Server-Timing; NULL or no hops:
 * only this peer. */
void edge_answer_route(struct edge_answer *answer, const struct result *result);
/* edge_answer_no_store writes Cache-Control: no-store. */
void edge_answer_no_store(struct edge_answer *answer);
/* edge_answer_uncached writes all three: the head, the route and no-store. */
void edge_answer_uncached(struct edge_answer *answer, unsigned status, const struct result *result);
/* edge_answer_acks writes Gossamer-Acks. */
void edge_answer_acks(struct edge_answer *answer, const struct result *result);
/* edge_put_methods writes a field that lists methods. */
void edge_put_methods(struct edge_out *out, const char *name, unsigned methods);
/* edge_answer_body ends the fields and writes the body, unless it is HEAD's. */
void edge_answer_body(struct edge_answer *answer, struct slice body);
/* edge_answer_empty ends the fields of 204, 304 and other replies without a body. */
void edge_answer_empty(struct edge_answer *answer);
/* edge_answer_no_content is a whole reply of 204 for a result. */
void edge_answer_no_content(struct edge_answer *answer, const struct result *result);
/* edge_answer_text is a whole local reply of `type`. */
void edge_answer_text(struct edge_answer *answer, unsigned status, const char *type,
                      struct slice body);
/* edge_answer_scratch is the same with a scratch text, which it frees. If that did not fit, the
 * connection is closed. */
void edge_answer_scratch(struct edge_answer *answer, unsigned status, const char *type,
                         struct edge_scratch *text);
/* edge_answer_fault is a whole problem reply; result may be NULL. */
void edge_answer_fault(struct edge_answer *answer, const struct edge_fault *fault,
                       const struct result *result);
/* edge_answer_refuse makes the fault of a result that is no success, and the reply. */
void edge_answer_refuse(struct edge_answer *answer, const struct result *result);
/* edge_answer_problem is edge_answer_fault for a fault with fixed texts; `hint` may be NULL. */
void edge_answer_problem(struct edge_answer *answer, const struct result *result,
                         enum edge_problem problem, const char *detail, const char *hint);
/* edge_answer_failure answers with an error and returns true, unless the result is a success.
 * edge_answer_listed does the same, but takes the error from `table` if that has the status. */
bool edge_answer_failure(struct edge_answer *answer, const struct result *result);
bool edge_answer_listed(struct edge_answer *answer, const struct result *result,
                        const struct edge_refusal *table);
/* edge_put_problem appends the document of a problem. */
void edge_put_problem(struct edge_out *out, const struct edge_answer *answer,
                      const struct edge_fault *fault, const struct result *result);
/* edge_put_value_field writes `name`, with its colon and space, a value and CRLF if there is a
 * value that may stand in a header field. */
void edge_put_value_field(struct edge_out *out, const char *name, struct slice value);

/* --- edge_document.c */
/* edge_answer_json ends the fields and writes the document `body`, as JSON or msgpack, whichever
 * the client accepts; it gives the reference back. */
void edge_answer_json(struct edge_answer *answer, json_t *body);
/* edge_json_reply renders a whole reply with `body` and gives the reference back. */
void edge_json_reply(struct edge_answer *answer, unsigned status, const struct result *result,
                     json_t *body);
/* edge_json_read parses a request body: an object of at most EDGE_JSON_DEPTH_MAX levels without
 * repeated names. NULL: call->fault. */
json_t *edge_json_read(struct edge_call *call, struct slice body);
/* edge_json_unknown returns the first field of an object that is not among `names`, which are
 * separated by spaces, or NULL. */
const char *edge_json_unknown(const json_t *object, const char *names);

/* --- edge_stream.c: answers that go on, as events (the HTML standard, section 9.2) */
/* edge_accepts tells whether the client names a media type in Accept. */
bool edge_accepts(const struct edge_call *call, const char *type);
/* edge_stream_is_asked tells whether the client accepts text/event-stream. */
bool edge_stream_is_asked(const struct edge_call *call);
/* edge_stream_head writes the head of an answer in chunks, edge_stream_chunk one of them. To an
 * HTTP/1.0 client they go as they are, ended by the end of the connection. */
void edge_stream_head(struct edge_answer *answer, const struct result *result, const char *type);
void edge_stream_chunk(struct edge_answer *answer, struct slice text);
/* edge_stream_begin writes the head of a stream of events. */
void edge_stream_begin(struct edge_answer *answer, const struct result *result);
/* edge_stream_later is a whole stream that only says `fault`, and when to come again. */
void edge_stream_later(struct edge_answer *answer, const struct edge_fault *fault,
                       const struct result *result);
/* edge_stream_beat writes a comment: nothing happened, and we are still there. */
void edge_stream_beat(struct edge_answer *answer);

/* edge_stream_event writes one event of a stream; it takes over `data` and the text `id`, which may
 * be NULL. */
void edge_stream_event(struct edge_answer *answer, const char *name, json_t *id, json_t *data);
/* edge_stream_id tells the id alone, with a comment: no event. It takes over `id`. */
void edge_stream_id(struct edge_answer *answer, json_t *id);
/* edge_batch_chunk sends one element of the answer to a batch: an object, behind the first with a
 * comma; not is_good: there was no memory for it. edge_batch_fault is an operation's refusal. */
void edge_batch_chunk(struct edge_answer *answer, const struct buffer *text, bool is_good);
void edge_batch_fault(struct edge_answer *answer, const struct edge_fault *fault,
                      const struct result *result);

/* --- edge_coding.c */
/* edge_coding_asked reads Accept-Encoding. */
enum edge_coding edge_coding_asked(struct slice accept);
/* edge_coding_name gives "gzip" or "zstd", or "" for none. */
const char *edge_coding_name(enum edge_coding coding);
/* edge_coding_held tells in which coding the client holds the value with this tag, as If-None-Match
 * says; `now`: the one it would get. */
enum edge_coding edge_coding_held(const struct http_slot *slot, uint64_t etag,
                                  enum edge_coding now);
/* edge_coding_may tells whether this value would leave compressed to a client that asks. */
bool edge_coding_may(const struct result_value *value);
/* edge_answer_coded ends the fields and writes the body in a coding that is not none. */
void edge_answer_coded(struct edge_answer *answer, enum edge_coding coding, struct slice body);
/* edge_answer_document is edge_answer_body for what this room made: compressed if asked. */
void edge_answer_document(struct edge_answer *answer, struct slice body);
/* edge_answer_buffer does the same with a buffer, and frees it. Unless `is_complete`, memory ran
 * out while it was written, and the connection is cut. */
void edge_answer_buffer(struct edge_answer *answer, struct buffer *body, bool is_complete);

/* --- edge_trace.c */
/* edge_trace_read takes the id out of a traceparent; one that is not valid is none. */
void edge_trace_read(struct http_slot *slot, struct slice parent);
/* edge_trace_make gives a request the id of a trace, unless one came in. */
void edge_trace_make(struct edge *edge, struct http_slot *slot);
/* edge_trace_times writes Server-Timing; result may be NULL. */
void edge_trace_times(struct edge_answer *answer, const struct result *result);
/* edge_metrics_count counts one answer, and how long the core took for it. */
void edge_metrics_count(const struct edge_answer *answer, const struct edge_listener *listener);

/* --- edge_auth.c */
/* edge_auth_host checks the name in Host or in an absolute target (H7, H9). */
bool edge_auth_host(const struct edge_call *call);
/* edge_auth_call checks scope, origin and place of the caller for call->route (H5, H6). */
bool edge_auth_call(struct edge_call *call);
/* edge_auth_is_admin tells whether the caller has the scope admin. */
bool edge_auth_is_admin(struct edge_call *call);
/* edge_auth_may_write returns whether the caller has the scope write. */
bool edge_auth_may_write(struct edge_call *call);
/* edge_auth_idempotency returns a copy of an Idempotency-Key that no other credential can send. */
struct slice edge_auth_idempotency(struct edge_call *call, struct slice key);
/* edge_auth_reach checks that a token of some keys is used for an op about them. */
enum edge_verdict edge_auth_reach(struct edge_call *call, enum edge_verdict verdict);

/* --- edge_cors.c */
/* edge_cors_read notes the origin of a page that may call. */
void edge_cors_read(struct edge_call *call);
/* edge_cors_put releases an answer to such a page; edge_cors_allow answers what it asks before. */
void edge_cors_put(struct edge_answer *answer);
void edge_cors_allow(struct edge_answer *answer);

/* --- edge_name.c */
/* edge_call_copy copies bytes into the slot's text, where they live until the answer. */
struct slice edge_call_copy(struct edge_call *call, struct slice bytes);
/* edge_call_state returns zeroed memory that lives as slot->route_data until the answer. NULL:
 * call->fault. */
void *edge_call_state(struct edge_call *call, size_t size);
/* edge_call_home has the op mean an instance of the peer with this id8. */
void edge_call_home(struct edge_call *call, uint64_t id8);
/* edge_call_has_port checks that the op registers no foreign port for an application. False:
 * call->fault. */
bool edge_call_has_port(struct edge_call *call);
/* edge_instance_has_moved returns true if `live`, at another peer, is the same server as the
 * instance `removed`: both registered the same port and the same address, which is not loopback. */
struct catalog_instance;
bool edge_instance_has_moved(const struct catalog_instance *removed,
                             const struct catalog_instance *live);
/* edge_sees_service returns whether a request may know of a service: an application has only its
 * own. edge_may_use_service also sets call->fault, and declares that the route makes this check. */
bool edge_sees_service(const struct http_slot *slot, struct slice name);
bool edge_may_use_service(struct edge_call *call, struct slice name);
#define SERVICE_ID_TAKEN "another service has an instance with this id at this peer"
/* edge_instance_missing sets a 404 for an id that only `other`, at another peer, has. */
void edge_instance_missing(struct edge_call *call, const char *what, struct slice id,
                           const struct catalog_instance *other);
/* edge_path_ns and edge_path_key check and copy a namespace and a key; false: call->fault. Keys are
 * any bytes; edge_call_key makes a decoded one the name that it has in rows (keyname.h). */
bool edge_path_ns(struct edge_call *call, struct slice raw, struct slice *ns);
bool edge_path_key(struct edge_call *call, struct slice raw, struct slice *key);
bool edge_call_key(struct edge_call *call, struct slice *key);
/* edge_call_ns makes the first part of the path the namespace of the slot and of the op. */
bool edge_call_ns(struct edge_call *call);
/* edge_consul_ns returns the namespace of Consul's keys; empty until the peer can know it. */
struct slice edge_consul_ns(const struct edge *edge);

/* --- edge_query.c */
/* edge_query_parse decodes the query into call->params; false: call->fault. */
bool edge_query_parse(struct edge_call *call);
/* edge_word_next takes the next word of a list separated by spaces; false at its end. */
bool edge_word_next(const char **list, struct slice *word);
/* edge_words_have tells whether `name` is in a list of words separated by spaces. */
bool edge_words_have(const char *list, struct slice name);
/* edge_query_get returns a parameter's value; false when it was not given. */
bool edge_query_get(const struct edge_call *call, const char *name, struct slice *value);
/* edge_query_choice reads a parameter that is one of `words` (separated by spaces): the index of
 * the word, -1 when absent, -2 when it is none of them (call->fault). */
int edge_query_choice(struct edge_call *call, const char *name, const char *words);
/* edge_query_flag reads a parameter that is true or false, and false when absent. It returns false
 * for any other value (call->fault). */
bool edge_query_flag(struct edge_call *call, const char *name, bool *is_true);
/* edge_query_bool is the same, except that the hint of its fault lists `false` first. */
bool edge_query_bool(struct edge_call *call, const char *name, bool *is_true);
/* edge_query_prefix reads the parameter `prefix` as the start of a row name; false: call->fault. */
bool edge_query_prefix(struct edge_call *call, struct slice *prefix);
/* edge_query_duration reads a duration between `low` and `high` ms; false: call->fault. Absent
 * leaves `ms` alone. */
bool edge_query_duration(struct edge_call *call, const char *name, const uint32_t range[2],
                         uint32_t *ms);
/* edge_duration_ms reads "250ms", "2s", "5m", "1h", "7d"; false on anything else. */
bool edge_duration_ms(struct slice text, uint64_t *ms);
/* edge_duration_text writes a duration in the largest unit that leaves no rest: "10ms", "7d". */
char *edge_duration_text(char into[EDGE_NUMBER_TEXT], uint64_t ms);
/* edge_history_text returns the value of the setting `history`, which it may write to `into`. */
const char *edge_history_text(char into[EDGE_NUMBER_TEXT], uint64_t ms);
/* edge_query_timeout reads the parameter `timeout` into the op; as above. */
bool edge_query_timeout(struct edge_call *call);
/* edge_query_ttl reads a time to live, TTL_MIN_MS to TTL_MAX_MS; without one `ms` stays. */
bool edge_query_ttl(struct edge_call *call, uint64_t *ms);
/* edge_query_number reads a number from 1 to `max`; as above. */
bool edge_query_number(struct edge_call *call, const char *name, uint32_t max, uint32_t *number);

/* --- edge_past.c. A function that returns false has set call->fault, unless it takes no call. */
/* edge_query_at reads the parameter `at` into op->at, and edge_query_version the parameter
 * `version` into an OP_GET. They run after `consistency` and `wait` have been read, and refuse
 * those that a read of the past cannot honor. edge_past_allows is that check alone. */
bool edge_query_at(struct edge_call *call);
bool edge_query_version(struct edge_call *call);
bool edge_past_allows(struct edge_call *call);
/* edge_time_read reads an RFC 3339 time for op.at. `name` is its parameter or field. */
bool edge_time_read(struct edge_call *call, const char *name, struct slice text, uint64_t *at);
/* edge_json_version encodes the id of a version, and edge_version_read decodes it. */
json_t *edge_json_version(struct dot id);
bool edge_version_read(struct slice text, struct dot *id);

/* --- edge_condition.c */
/* edge_condition_parse reads If-Match and If-None-Match into op; false: call->fault. */
bool edge_condition_parse(struct edge_call *call);

/* --- edge_since.c */
/* edge_since_parse reads If-Modified-Since and If-Unmodified-Since into the slot. */
void edge_since_parse(struct edge_call *call);
/* edge_since_fails: If-Unmodified-Since does not hold for a value of this age. edge_since_is_known:
 * If-Modified-Since says that the client has it. */
bool edge_since_fails(const struct http_slot *slot, const struct result_value *value);
bool edge_since_is_known(const struct http_slot *slot, const struct result_value *value);

/* --- edge_meta.c */
/* edge_meta_encode copies the stored header fields of a PUT; false: call->fault. */
bool edge_meta_encode(struct edge_call *call, struct slice *meta);
/* edge_meta_next takes the next field off `meta`; false at the end or if the rest is malformed. */
bool edge_meta_next(struct slice *meta, unsigned *tag, struct slice *value);
/* edge_meta_find returns the first field with `tag`, or an empty slice. */
struct slice edge_meta_find(struct slice meta, enum meta_tag tag);
/* edge_meta_cache writes Cache-Control as it was stored, or no-store. */
void edge_meta_cache(struct edge_out *out, struct slice meta);
/* edge_meta_put writes the stored fields as header lines. edge_meta_describe omits Cache-Control.
 */
void edge_meta_describe(struct edge_out *out, struct slice meta);
void edge_meta_put(struct edge_out *out, struct slice meta);

/* --- edge_range.c */
/* edge_range_cut cuts `body`, a value with this entity tag, to the range the slot asks for, which
 * begins at `first`. Returns 206; 200: all of it is sent; 416: it has no such bytes. */
unsigned edge_range_cut(const struct http_slot *slot, uint64_t etag, struct slice *body,
                        uint64_t *first);
/* edge_range_select narrows the bytes from 0 to `end` to a Range header, with the same results. */
unsigned edge_range_select(struct slice range, uint64_t *first, uint64_t *end);
/* edge_put_content_range writes that header for the bytes from `first` up to `end`, of `size`. */
void edge_put_content_range(struct edge_out *out, uint64_t first, uint64_t end, uint64_t size);
/* edge_range_is_whole tells whether a Content-Range is of all bytes there are. */
bool edge_range_is_whole(struct slice text);

/* --- edge_certs.c: the handlers of the routes under /v1/certificates */

enum edge_verdict edge_certs_list(struct edge_call *call);
void edge_certs_list_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_certs_add(struct edge_call *call);
enum edge_verdict edge_certs_add_body(struct edge_call *call, struct slice body);
/* edge_certs_add_audit appends the certificate's names to the target of the audit entry. */
void edge_certs_add_audit(struct edge_conn *conn, const struct http_slot *slot);
void edge_certs_add_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_certs_remove(struct edge_call *call);
void edge_certs_remove_reply(struct edge_answer *answer, const struct result *result);

/* edge_kv_kind sets the kind of a request's op. */
static inline void edge_kv_kind(struct edge_call *call, enum op_kind kind)
{
    call->op->kind = call->slot->kind = kind;
}

/* --- edge_ready.c */
edge_render edge_ready_reply;
/* edge_is_ready judges the result of OP_READY, without the check that is named `excluded`. */
bool edge_is_ready(const struct edge *edge, const struct result *result, struct slice excluded);

#endif
