/* resp_function.c: the FUNCTION command (docs/internals/scripts.md#functions).
 *
 * All libraries of an application are one strong key, whose value is called the row here:
 *
 *   libraries x (size u32 | description, as in script.h | size u32 | code)
 *
 * A change reads the row, replaces it if its revision is still the same, and then has all peers
 * discard their cached copies. */
#include <stdlib.h>
#include <strings.h>

#include "resp.h"
#include "script.h"

#define FUNCTION_TRIES 64u /* steps of a command; each attempt has two */
#define DUMP_MAGIC "GF1"   /* a dump: this | libraries x (size u32 | code) | hash of all that u64 */

/* The progress of a command, in resp.number. */
enum function_stage { STAGE_READ, STAGE_WRITE, STAGE_ANNOUNCE };

struct library {
    struct slice record; /* all its bytes in the row */
    struct slice name, code;
    struct reader functions;
};

/* --- rows */

static bool library_take(struct reader *in, struct library *library)
{
    size_t from = in->at;

    if (reader_left(in) == 0)
        return false;
    library->functions = reader_over(read_slice(in, read_u32(in)));
    library->name = read_slice(&library->functions, read_u16(&library->functions));
    library->code = read_slice(in, read_u32(in));
    library->record = slice_of(in->data + from, in->at - from);
    return !in->is_bad;
}

static bool function_take(struct library *library, struct resp_function *function)
{
    struct reader *in = &library->functions;
    bool is_described;

    if (reader_left(in) == 0)
        return false;
    function->code = library->code;
    function->name = read_slice(in, read_u16(in));
    function->flags = read_u8(in);
    is_described = read_u8(in);
    function->description = read_slice(in, read_u32(in));
    function->description.data =
        is_described ? in->data + in->at - function->description.size : NULL;
    return !in->is_bad && function->name.size > 0;
}

static size_t function_count(struct library library)
{
    struct resp_function function;
    size_t count = 0;

    while (function_take(&library, &function))
        count++;
    return count;
}

bool resp_function_find(struct slice row, struct slice name, struct resp_function *function)
{
    struct library library;

    for (struct reader in = reader_over(row); library_take(&in, &library);)
        while (function_take(&library, function))
            if (function->name.size == name.size &&
                strncasecmp((const char *)function->name.data, (const char *)name.data,
                            name.size) == 0)
                return true;
    return false;
}

static bool library_find(struct slice row, struct slice name, struct library *library)
{
    for (struct reader in = reader_over(row); library_take(&in, library);)
        if (slice_equal(library->name, name))
            return true;
    return false;
}

static bool function_append(struct buffer *to, struct slice bytes)
{
    struct writer out = buffer_writer(to, 4 + bytes.size);

    write_u32(&out, (uint32_t)bytes.size);
    write_slice(&out, bytes);
    to->size += out.size;
    return out.data;
}

/* --- subcommands that read */

static void function_put_library(struct resp_call *call, struct library library, bool has_code)
{
    static const char *const flags[] = {SCRIPT_FLAG_NAMES};
    const unsigned known = sizeof flags / sizeof *flags;
    struct resp_function function;

    resp_put_pairs(call->out, call->resp, 3u + has_code);
    resp_put_field(call->out, "library_name", library.name);
    resp_put_field(call->out, "engine", slice_text("LUA"));
    resp_put_text(call->out, "functions");
    resp_put_count(call->out, function_count(library));
    while (function_take(&library, &function)) {
        size_t count = 0;

        resp_put_pairs(call->out, call->resp, 3);
        resp_put_field(call->out, "name", function.name);
        resp_put_text(call->out, "description");
        if (function.description.data)
            resp_put_bulk(call->out, function.description);
        else
            resp_put_null(call->out, call->resp);
        resp_put_text(call->out, "flags");
        for (unsigned i = 0; i < known; i++)
            count += function.flags >> i & 1;
        resp_put_members(call->out, call->resp, count);
        for (unsigned i = 0; i < known; i++)
            if (function.flags >> i & 1)
                edge_put_texts(call->out, "+", flags[i], "\r\n", NULL);
    }
    if (has_code)
        resp_put_field(call->out, "library_code", library.code);
}

/* Copies a text in lower case. It is cut to KEY_SIZE_MAX bytes. */
static struct slice function_lower(struct slice text, uint8_t into[KEY_SIZE_MAX])
{
    text.size = text.size < KEY_SIZE_MAX ? text.size : KEY_SIZE_MAX;
    for (size_t i = 0; i < text.size; i++)
        into[i] = text.data[i] >= 'A' && text.data[i] <= 'Z' ? text.data[i] | 32 : text.data[i];
    return slice_of(into, text.size);
}

/* LIST [WITHCODE] [LIBRARYNAME pattern] */
static enum resp_verdict function_list(struct resp_call *call, struct slice row)
{
    bool has_code = false, has_pattern = false;
    uint8_t lower[KEY_SIZE_MAX];
    struct library library;
    struct glob pattern;
    size_t count = 0;
    char word[64];

    glob_read(&pattern, slice_text("*"));
    for (uint32_t i = 2; i < call->count; i++) {
        if (!has_code && resp_is_word(call->args[i], "withcode")) {
            has_code = true;
            continue;
        }
        if (has_pattern || !resp_is_word(call->args[i], "libraryname"))
            return resp_fault(call, PROBLEM_BAD_REQUEST, "Unknown argument ",
                              edge_text_copy(word, sizeof word, call->args[i]));
        if (++i == call->count || call->args[i].size > KEY_SIZE_MAX)
            return resp_fault(call, PROBLEM_BAD_REQUEST,
                              "library name argument was not given, or is too long");
        has_pattern = true;
        glob_read(&pattern, function_lower(call->args[i], lower));
    }
    for (struct reader in = reader_over(row); library_take(&in, &library);)
        count += glob_fits(&pattern, function_lower(library.name, lower));
    resp_put_count(call->out, count);
    for (struct reader in = reader_over(row); library_take(&in, &library);)
        if (glob_fits(&pattern, function_lower(library.name, lower)))
            function_put_library(call, library, has_code);
    return RESP_DONE;
}

static enum resp_verdict function_stats(struct resp_call *call, struct slice row)
{
    int64_t libraries = 0, functions = 0;
    struct library library;

    for (struct reader in = reader_over(row); library_take(&in, &library); libraries++)
        functions += (int64_t)function_count(library);
    resp_put_pairs(call->out, call->resp, 2);
    resp_put_text(call->out, "running_script");
    resp_put_null(call->out, call->resp);
    resp_put_text(call->out, "engines");
    resp_put_pairs(call->out, call->resp, 1);
    resp_put_text(call->out, "LUA");
    resp_put_pairs(call->out, call->resp, 2);
    resp_put_number_field(call->out, "libraries_count", libraries);
    resp_put_number_field(call->out, "functions_count", functions);
    return RESP_DONE;
}

static enum resp_verdict function_dump(struct resp_call *call, struct slice row)
{
    buffer_auto dump = {.max = EDGE_REPLY_MAX};
    bool is_good = buffer_append(&dump, DUMP_MAGIC, strlen(DUMP_MAGIC));
    struct library library;
    uint8_t hash[8];

    for (struct reader in = reader_over(row); library_take(&in, &library);)
        is_good = is_good && function_append(&dump, library.code);
    bytes_store_u64(hash, hash_xxh64(0, dump.data, dump.size));
    return is_good && buffer_append(&dump, hash, sizeof hash)
               ? resp_reply_bulk(call, buffer_slice(&dump))
               : resp_too_large(call);
}

/* --- subcommands that write. Those that return bool: false, and call->fault */

static bool function_too_large(struct resp_call *call)
{
    return edge_refuse(call->fault, PROBLEM_TOO_LARGE, "all libraries together may have 1 MiB");
}

/* Runs the top level of a library, and appends the library to the row `added`. `work` is what the
 * command may still spend on that. */
static bool function_compile(struct resp_call *call, struct slice code, struct buffer *added,
                             uint64_t *work)
{
    const struct script_limits limits = {*work, RESP_SCRIPT_MEMORY};
    struct script *script;
    struct slice reply;
    char error[EDGE_DETAIL_MAX];
    bool is_good;

    if (code.size > RESP_FUNCTIONS_SIZE)
        return function_too_large(call);
    if (!(script = script_new(&(struct script_input){.text = code, .is_library = true}, &limits)))
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "no memory");
    (void)script_resume(script, SLICE_NONE);
    *work -= script_spent(script) < *work ? script_spent(script) : *work;
    reply = script_reply(script);
    if (script_is_aborted(script))
        is_good = edge_refuse(call->fault, PROBLEM_TOO_LARGE,
                              "FUNCTION LOAD timeout: the library exceeds the limits of a script");
    else if (reply.data[0] == '-')
        is_good =
            edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                        edge_text_copy(error, sizeof error, slice_of(reply.data, reply.size - 2)));
    else
        is_good = (function_append(added, reply) && function_append(added, code)) ||
                  function_too_large(call);
    script_delete(script);
    return is_good;
}

/* Appends a library to a row, unless one of its names is taken. */
static bool function_add(struct resp_call *call, struct buffer *row, struct library library)
{
    struct resp_function function, other;
    char name[SCRIPT_NAME_MAX + 1];
    struct library known;

    if (library_find(buffer_slice(row), library.name, &known)) {
        const char *quote = resp_is_word(call->args[1], "load") ? "'" : "";

        return edge_refuse(call->fault, PROBLEM_CONFLICT, "Library ", quote,
                           edge_text_copy(name, sizeof name, library.name), quote,
                           " already exists");
    }
    while (function_take(&library, &function))
        if (resp_function_find(buffer_slice(row), function.name, &other))
            return edge_refuse(call->fault, PROBLEM_CONFLICT, "Function ",
                               edge_text_copy(name, sizeof name, function.name), " already exists");
    return buffer_append(row, library.record.data, library.record.size) || function_too_large(call);
}

/* Makes `row` of the libraries in `old` and `added`. With `replaces`, the added ones win. */
static bool function_merge(struct resp_call *call, struct slice old, struct slice added,
                           bool replaces, struct buffer *row)
{
    struct library library, other;

    for (struct reader in = reader_over(old); library_take(&in, &library);)
        if (!(replaces && library_find(added, library.name, &other)) &&
            !buffer_append(row, library.record.data, library.record.size))
            return function_too_large(call);
    for (struct reader in = reader_over(added); library_take(&in, &library);)
        if (!function_add(call, row, library))
            return false;
    return true;
}

/* LOAD [REPLACE] code. The name of the library is kept for the reply. */
static bool function_load(struct resp_call *call, struct slice old, struct buffer *row)
{
    buffer_auto added = {.max = RESP_FUNCTIONS_SIZE};
    uint64_t work = RESP_SCRIPT_STEPS;
    struct library library = {0};
    struct reader in;
    char word[64];

    for (uint32_t i = 2; i + 1 < call->count; i++)
        if (!resp_is_word(call->args[i], "replace"))
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "Unknown option given: ",
                               edge_text_copy(word, sizeof word, call->args[i]));
    if (!function_compile(call, call->args[call->count - 1], &added, &work))
        return false;
    in = reader_over(buffer_slice(&added));
    free(call->slot->asked_for);
    if (!(call->slot->asked_for = malloc(SCRIPT_NAME_MAX + 1)) || !library_take(&in, &library))
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "no memory");
    edge_text_copy(call->slot->asked_for, SCRIPT_NAME_MAX + 1, library.name);
    return function_merge(call, old, buffer_slice(&added), call->count > 3, row);
}

/* RESTORE dump [APPEND | REPLACE | FLUSH] */
static bool function_restore(struct resp_call *call, struct slice old, struct buffer *row)
{
    struct slice dump = call->args[2],
                 policy = call->count > 3 ? call->args[3] : slice_text("append");
    bool replaces = resp_is_word(policy, "replace"), flushes = resp_is_word(policy, "flush");
    buffer_auto added = {.max = RESP_FUNCTIONS_SIZE};
    uint64_t work = RESP_SCRIPT_STEPS;
    struct reader in;

    if (!replaces && !flushes && !resp_is_word(policy, "append"))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "the policy must be APPEND, REPLACE or FLUSH");
    if (dump.size < strlen(DUMP_MAGIC) + 8 || !slice_has_prefix(dump, slice_text(DUMP_MAGIC)) ||
        bytes_load_u64(dump.data + dump.size - 8) != hash_xxh64(0, dump.data, dump.size - 8))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "DUMP payload version or checksum are wrong");
    in = reader_over(slice_of(dump.data + strlen(DUMP_MAGIC), dump.size - strlen(DUMP_MAGIC) - 8));
    while (reader_left(&in) > 0)
        if (!function_compile(call, read_slice(&in, read_u32(&in)), &added, &work))
            return false;
    return function_merge(call, flushes ? SLICE_NONE : old, buffer_slice(&added), replaces, row);
}

static bool function_delete(struct resp_call *call, struct slice old, struct buffer *row)
{
    struct library library;

    if (!library_find(old, call->args[2], &library))
        return edge_refuse(call->fault, PROBLEM_NOT_FOUND, "Library not found");
    for (struct reader in = reader_over(old); library_take(&in, &library);)
        if (!slice_equal(library.name, call->args[2]) &&
            !buffer_append(row, library.record.data, library.record.size))
            return function_too_large(call);
    return true;
}

static bool function_flush(struct resp_call *call, struct slice old, struct buffer *row)
{
    (void)old;
    (void)row;
    return call->count == 2 || resp_is_word(call->args[2], "sync") ||
           resp_is_word(call->args[2], "async") ||
           edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       "FUNCTION FLUSH only supports SYNC|ASYNC option");
}

/* --- the steps */

static const struct function_word {
    const char *word;
    uint32_t least, most; /* arguments */
    enum resp_verdict (*reply)(struct resp_call *call, struct slice row);
    bool (*change)(struct resp_call *call, struct slice old, struct buffer *row);
} FUNCTION_WORDS[] = {
    {"delete", 3, 3, NULL, function_delete},      {"dump", 2, 2, function_dump, NULL},
    {"flush", 2, 3, NULL, function_flush},        {"list", 2, UINT32_MAX, function_list, NULL},
    {"load", 3, UINT32_MAX, NULL, function_load}, {"restore", 3, 4, NULL, function_restore},
    {"stats", 2, 2, function_stats, NULL}};

static const struct function_word *function_word(const struct resp_call *call)
{
    for (size_t i = 0; i < sizeof FUNCTION_WORDS / sizeof *FUNCTION_WORDS; i++)
        if (resp_is_word(call->args[1], FUNCTION_WORDS[i].word))
            return &FUNCTION_WORDS[i];
    return NULL;
}

RESP_BUILD(resp_function_build)
{
    const struct function_word *word = function_word(call);

    if (!word || call->slot->resp.shared.last_op == SHARED_ANNOUNCE)
        return RESP_DONE;
    if (call->slot->resp.number == STAGE_ANNOUNCE) {
        resp_shared_announce(call);
        return RESP_OP;
    }
    if (call->count < word->least || call->count > word->most)
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "unknown subcommand or wrong number of arguments for '", word->word,
                          "'. Try FUNCTION HELP.");
    if (!resp_may_listen(call, word->change ? SCOPE_WRITE : SCOPE_READ))
        return RESP_FAULT;
    if (!resp_is_ordered(call))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED,
                          "functions need a namespace with conflict=strong");
    if ((word->change == function_load || word->change == function_restore) &&
        resp_is_full(call->resp))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "-" REDIS_OOM);
    resp_shared_name_functions(call);
    if (call->slot->resp.number == STAGE_WRITE) {
        call->op->kv.is_fresh = false;
        resp_edit_ask(call, buffer_slice(&call->slot->base.text));
    }
    return RESP_OP;
}

/* Prepares the steps that replace the row of `revision`. They override a default TTL. */
static enum resp_verdict function_change(struct resp_call *call, struct slice old,
                                         uint64_t revision)
{
    buffer_auto row = {.max = RESP_FUNCTIONS_SIZE};
    struct buffer *steps = &call->slot->base.text;

    if (!function_word(call)->change(call, old, &row))
        return RESP_FAULT;
    call->slot->resp.number = slice_equal(old, buffer_slice(&row)) ? STAGE_ANNOUNCE : STAGE_WRITE;
    resp_steps_clear(steps);
    return edit_append(steps,
                       &(struct edit_step){.kind = EDIT_IF_REVISION,
                                           .number = revision > 1 ? (int64_t)revision : 0}) &&
                   edit_append(steps, &(struct edit_step){.kind = row.size ? EDIT_SET : EDIT_DELETE,
                                                          .text = buffer_slice(&row)}) &&
                   edit_append(steps, &(struct edit_step){.kind = EDIT_META, .flags = EDIT_EXPIRY})
               ? RESP_OP
               : resp_fault(call, PROBLEM_OVERLOADED, "no memory");
}

RESP_RENDER(resp_function)
{
    struct edge_resp_work *work = &call->slot->resp;
    const struct function_word *word;
    struct reader in;

    resp_args(call);
    word = function_word(call);
    if (!word && resp_is_word(call->args[1], "kill"))
        return resp_fault(call, PROBLEM_BAD_REQUEST, RESP_NOT_BUSY);
    if (!word)
        return resp_no_word(call);
    if (!result)
        return word->change == function_load
                   ? resp_reply_bulk(call, slice_text(call->slot->asked_for))
                   : resp_ok(call);
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    in = reader_over(result->status == STATUS_OK && result->value_count > 0 ? result->values[0].body
                                                                            : SLICE_NONE);
    if (work->number == STAGE_READ)
        return word->reply ? word->reply(call, slice_of(in.data, in.size))
                           : function_change(call, slice_of(in.data, in.size), result->revision);
    if (in.size == 0)
        return resp_no_reply(call);
    work->number = edit_take_answer(&in).kind == ANSWER_STOP ? STAGE_READ : STAGE_ANNOUNCE;
    if (work->number == STAGE_READ && work->step >= FUNCTION_TRIES)
        return resp_fault(call, PROBLEM_OVERLOADED,
                          "other clients keep changing the functions: try again");
    return RESP_OP;
}
