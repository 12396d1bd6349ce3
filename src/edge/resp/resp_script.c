/* resp_script.c: EVAL and its kind. A script about one key is run by its owner, as one change
 * (redis_script.c); any other, or one that asks for more than it said, here (resp_run.c).
 *
 * Clients name a script by the SHA-1 of its text. That is remembered when the text has come, so a
 * client may have to send it again to another peer: NOSCRIPT tells it to. */
#include "blob.h"
#include "redis.h"
#include "resp.h"
#include "script.h"

#define TEXTS_MAX (EDGE_BUDGET / 8) /* bytes of all cached texts */

/* --- those that are known */

static void script_hex(const uint8_t sha[SHA1_SIZE], char text[2 * SHA1_SIZE + 1])
{
    for (unsigned i = 0; i < 2 * SHA1_SIZE; i++)
        text[i] = "0123456789abcdef"[sha[i / 2] >> (i % 2 ? 0 : 4) & 15];
    text[2 * SHA1_SIZE] = 0;
}

static struct edge_script *script_named(struct edge *edge, struct slice name)
{
    for (unsigned i = 0; i < RESP_SCRIPTS_MAX && i < resp_peer(edge)->script_next; i++)
        if (resp_peer(edge)->scripts[i].text && resp_is_word(name, resp_peer(edge)->scripts[i].sha))
            return &resp_peer(edge)->scripts[i];
    return NULL;
}

static void script_evict(struct edge *edge, struct edge_script *script)
{
    if (!script->text)
        return;
    resp_peer(edge)->script_bytes -= script->text->size;
    edge_hold(edge, script->text->size, 0);
    blob_drop(&script->text);
}

static struct edge_script *script_largest(struct edge *edge)
{
    struct edge_script *largest = resp_peer(edge)->scripts;

    for (unsigned i = 1; i < RESP_SCRIPTS_MAX; i++)
        if (resp_peer(edge)->scripts[i].text &&
            (!largest->text || resp_peer(edge)->scripts[i].text->size > largest->text->size))
            largest = &resp_peer(edge)->scripts[i];
    return largest;
}

/* Caches a text in place of the oldest. If memory is short it evicts the largest, so that huge
 * texts do not displace ordinary scripts. */
static struct edge_script *script_learn(struct edge *edge, struct slice text)
{
    struct edge_script *place =
        &resp_peer(edge)->scripts[resp_peer(edge)->script_next % RESP_SCRIPTS_MAX];
    uint8_t sha[SHA1_SIZE];

    for (unsigned i = 0; i < RESP_SCRIPTS_MAX && i < resp_peer(edge)->script_next; i++)
        if (resp_peer(edge)->scripts[i].text &&
            slice_equal(blob_slice(resp_peer(edge)->scripts[i].text), text))
            return &resp_peer(edge)->scripts[i];
    script_evict(edge, place);
    while (resp_peer(edge)->script_bytes > 0 &&
           resp_peer(edge)->script_bytes + text.size > TEXTS_MAX)
        script_evict(edge, script_largest(edge));
    *place = (struct edge_script){.text = blob_copy(text)};
    resp_peer(edge)->script_bytes += text.size;
    edge_hold(edge, 0, text.size);
    hash_sha1(text, sha);
    script_hex(sha, place->sha);
    resp_peer(edge)->script_next++;
    return place;
}

void resp_scripts_close(struct edge *edge)
{
    for (unsigned i = 0; i < RESP_SCRIPTS_MAX; i++)
        script_evict(edge, &resp_peer(edge)->scripts[i]);
    script_code_cache_delete(resp_peer(edge)->texts);
    resp_peer(edge)->texts = NULL;
}

/* Compiles a text without running it, and caches it if it is valid. */
static enum resp_verdict script_load(struct resp_call *call)
{
    static const struct script_limits bounds = {RESP_SCRIPT_STEPS, RESP_SCRIPT_MEMORY};
    const struct script_input input = {.text = call->args[2]};
    struct script *script = script_new(&input, &bounds);

    if (!script)
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    if (script_reply(script).size == 0)
        resp_put_text(call->out, script_learn(call->conn->edge, call->args[2])->sha);
    else
        edge_put_slice(call->out, script_reply(script));
    script_delete(script);
    return RESP_DONE;
}

/* SCRIPT LOAD text, SCRIPT EXISTS sha ..., SCRIPT FLUSH [ASYNC|SYNC] */
RESP_RENDER(resp_script)
{
    struct edge *edge = call->conn->edge;

    (void)result;
    if (resp_is_word(call->args[1], "load") && call->count == 3) {
        return script_load(call);
    } else if (resp_is_word(call->args[1], "exists") && call->count > 2) {
        resp_put_count(call->out, call->count - 2);
        for (uint32_t i = 2; i < call->count; i++)
            resp_put_number(call->out, script_named(edge, call->args[i]) != NULL);
    } else if (resp_is_word(call->args[1], "flush") && call->count <= 3) {
        if (call->count == 3 && !resp_is_word(call->args[2], "async") &&
            !resp_is_word(call->args[2], "sync"))
            return resp_fault(call, PROBLEM_BAD_REQUEST,
                              "SCRIPT FLUSH only support SYNC|ASYNC option");
        resp_scripts_close(edge);
        resp_peer(edge)->script_next = 0;
        EDGE_PUT(call->out, "+OK\r\n");
    } else {
        return resp_no_word(call);
    }
    return RESP_DONE;
}

/* --- carrying them out */

/* EVAL text number-of-keys key ... argument ... */
bool resp_script_input(struct resp_call *call, struct script_input *input)
{
    bool is_named = call->command->name[4] == 's';
    struct edge *edge = call->conn->edge;
    const struct edge_script *known;
    int64_t keys;

    if (call->count < 3)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "wrong number of arguments") == RESP_DONE;
    if (!resp_number(call, call->args[2], &keys))
        return false;
    if (keys < 0 || keys > (int64_t)call->count - 3)
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          keys < 0
                              ? "Number of keys can't be negative"
                              : "Number of keys can't be greater than number of args") == RESP_DONE;
    known = (is_named ? script_named : script_learn)(edge, call->args[1]);
    if (!known)
        return resp_fault(call, PROBLEM_NOT_FOUND,
                          "-NOSCRIPT No matching script. Please use EVAL.") == RESP_DONE;
    input->text = is_named ? blob_slice(known->text) : call->args[1];
    input->is_read_only = call->command->scope == SCOPE_READ;
    input->keys = call->args + 3;
    input->key_count = (uint32_t)keys;
    input->args = call->args + 3 + keys;
    input->arg_count = call->count - 3 - (uint32_t)keys;
    return true;
}

/* One step: the text, its key, and the arguments. */
static bool script_put(struct resp_call *call, const struct script_input *input,
                       struct buffer *text)
{
    struct slice *args =
        resp_peer(call->conn->edge)->args; /* the text takes the place of the number */
    bool is_good;

    args[2] = input->text;
    is_good = redis_step_put(text, EDIT_SCRIPT, call->resp->is_resp3, args + 2, call->count - 2);
    return is_good;
}

RESP_BUILD(resp_eval)
{
    struct buffer *text = &call->slot->base.text;
    struct script_input input = {.is_resp3 = call->resp->is_resp3};

    if (call->slot->resp.is_run)
        return resp_run(call);
    if (!resp_script_input(call, &input))
        return RESP_FAULT;
    if (!resp_is_ordered(call))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED,
                          "scripts need a namespace with conflict=strong");
    /* The owner of a key does not know the client's token, so it cannot refuse to read. */
    call->slot->resp.is_run =
        input.key_count != 1 || input.is_read_only || !resp_may_also(call, SCOPE_READ);
    if (call->slot->resp.is_run)
        return resp_run(call);
    if (!resp_key(call, call->args[3]))
        return RESP_FAULT;
    buffer_clear(text, EDGE_KEEP_MAX);
    text->max = VALUE_SIZE_MAX;
    if (!script_put(call, &input, text))
        return resp_fault(call, PROBLEM_TOO_LARGE, "the command exceeds the maximum size of 8 MiB");
    resp_edit_ask(call, slice_of(text->data, text->size));
    return RESP_OP;
}

RESP_RENDER(resp_evaled)
{
    struct reader in;

    if (call->slot->resp.is_run)
        return resp_ran(call, result);
    if (result->status == STATUS_OK && result->value_count > 0) {
        in = reader_over(result->values[0].body);
        call->slot->resp.is_run = edit_take_answer(&in).kind == ANSWER_NOT_LOCAL;
        if (call->slot->resp.is_run)
            return RESP_OP;
    }
    return resp_edited(call, result);
}
