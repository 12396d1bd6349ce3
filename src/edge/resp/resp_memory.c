/* resp_memory.c: MEMORY, about the process of the peer that is asked. What a key takes is told in
 * resp_around.c. */
#include "resp.h"

struct edge_memory resp_memory_now(const struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;
    struct edge_memory memory = {0};

    if (config->memory)
        memory = config->memory(config->context);
    if (memory.most < memory.now) /* the kernel counts the peak less exactly */
        memory.most = memory.now;
    return memory;
}

static void memory_stats(struct resp_call *call)
{
    struct edge_memory memory = resp_memory_now(call);

    resp_put_pairs(call->out, call->resp, 2);
    resp_put_text(call->out, "peak.allocated");
    resp_put_number(call->out, (int64_t)memory.most);
    resp_put_text(call->out, "total.allocated");
    resp_put_number(call->out, (int64_t)memory.now);
}

static void memory_doctor(struct resp_call *call)
{
    struct edge_memory memory = resp_memory_now(call);
    char text[160];

    (void)snprintf(text, sizeof text, "This peer uses %llu MiB of memory. Its peak was %llu MiB.",
                   (unsigned long long)memory.now >> 20, (unsigned long long)memory.most >> 20);
    resp_put_text(call->out, text);
}

enum resp_verdict resp_memory_tell(struct resp_call *call)
{
    if (call->count != 2)
        return resp_no_word(call);
    if (resp_is_word(call->args[1], "stats"))
        memory_stats(call);
    else if (resp_is_word(call->args[1], "doctor"))
        memory_doctor(call);
    else if (resp_is_word(call->args[1], "purge")) /* nothing is held back */
        EDGE_PUT(call->out, "+OK\r\n");
    else if (resp_is_word(call->args[1], "malloc-stats"))
        resp_put_text(call->out, "Stats not supported for the current allocator");
    else
        return resp_no_word(call);
    return RESP_DONE;
}
