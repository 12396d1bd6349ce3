/* resp_client.c: CLIENT, about the connection itself; of others see resp_clients.c. */
#include <stdlib.h>
#include "hash.h"
#include "resp_track.h"

#define NAME_MAX_SIZE 1024u

bool resp_client_name(struct resp_call *call, struct slice name)
{
    char *copy = NULL;

    for (size_t i = 0; i < name.size; i++) {
        if (name.data[i] > ' ' && name.data[i] < 0x7f && name.size <= NAME_MAX_SIZE)
            continue;
        (void)resp_fault(call, PROBLEM_BAD_REQUEST,
                         "Client names cannot contain spaces, newlines or special characters.");
        return false;
    }
    if (name.size > 0 && !(copy = calloc(1, name.size + 1))) {
        (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
        return false;
    }
    if (copy)
        memcpy(copy, name.data, name.size);
    free(call->resp->name);
    call->resp->name = copy;
    return true;
}

static void client_put_ok(struct resp_call *call)
{
    EDGE_PUT(call->out, "+OK\r\n");
}

static enum resp_verdict client_id(struct resp_call *call)
{
    resp_put_number(call->out, (int64_t)call->resp->number);
    return RESP_DONE;
}

static enum resp_verdict client_get_name(struct resp_call *call)
{
    if (call->resp->name)
        resp_put_text(call->out, call->resp->name);
    else
        resp_put_null(call->out, call->resp);
    return RESP_DONE;
}

static enum resp_verdict client_set_name(struct resp_call *call)
{
    if (!resp_client_name(call, call->args[2]))
        return RESP_FAULT;
    client_put_ok(call);
    return RESP_DONE;
}

/* What it may be asked for, but has no meaning here. */
static enum resp_verdict client_nod(struct resp_call *call)
{
    client_put_ok(call);
    return RESP_DONE;
}

static enum resp_verdict client_reply(struct resp_call *call)
{
    if (!resp_is_word(call->args[2], "on"))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED, "only CLIENT REPLY ON is supported");
    client_put_ok(call);
    return RESP_DONE;
}

static enum resp_verdict client_redirect(struct resp_call *call)
{
    resp_put_number(call->out, call->resp->track ? 0 : -1);
    return RESP_DONE;
}

static enum resp_verdict client_caching(struct resp_call *call)
{
    struct slice prefixes;
    unsigned modes = resp_track_modes(call->resp, &prefixes);
    bool is_yes = resp_is_word(call->args[2], "yes");

    if (!is_yes && !resp_is_word(call->args[2], "no"))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (!(modes & (is_yes ? TRACK_ASKED : TRACK_UNLESS)))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "CLIENT CACHING ", is_yes ? "YES" : "NO",
                          " is only valid when tracking is enabled in ",
                          is_yes ? "OPTIN" : "OPTOUT", " mode.");
    resp_track_caching(call->resp);
    client_put_ok(call);
    return RESP_DONE;
}

static enum resp_verdict client_tracking_info(struct resp_call *call)
{
    static const struct {
        unsigned mode;
        const char *word;
    } flags[] = {
        {TRACK_ON, "on"}, {TRACK_ALL, "bcast"}, {TRACK_ASKED, "optin"}, {TRACK_UNLESS, "optout"}};
    struct slice prefixes;
    unsigned modes = resp_track_modes(call->resp, &prefixes);
    struct reader in = reader_over(prefixes), ahead = in;
    size_t count = 0, modes_count = 0;

    for (unsigned left = modes; left; left &= left - 1)
        modes_count++;
    resp_put_pairs(call->out, call->resp, 3);
    resp_put_text(call->out, "flags");
    resp_put_members(call->out, call->resp, modes ? modes_count : 1);
    if (!modes)
        resp_put_text(call->out, "off");
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
        if (modes & flags[i].mode)
            resp_put_text(call->out, flags[i].word);
    resp_put_text(call->out, "redirect");
    resp_put_number(call->out, modes ? 0 : -1);
    resp_put_text(call->out, "prefixes");
    for (; reader_left(&ahead) > 0; count++)
        (void)read_slice(&ahead, read_u16(&ahead));
    resp_put_count(call->out, count);
    while (reader_left(&in) > 0)
        resp_put_bulk(call->out, read_slice(&in, read_u16(&in)));
    return RESP_DONE;
}

/* TRACKING OFF of a client that is not told anyway. */
static enum resp_verdict client_tracking(struct resp_call *call)
{
    client_put_ok(call);
    return RESP_DONE;
}

static const struct client_word {
    const char *word;
    uint32_t least, most; /* arguments */
    enum resp_verdict (*answer)(struct resp_call *call);
} client_words[] = {{"caching", 3, 3, client_caching},
                    {"getname", 2, 2, client_get_name},
                    {"getredir", 2, 2, client_redirect},
                    {"id", 2, 2, client_id},
                    {"info", 2, 2, resp_client_info},
                    {"kill", 3, UINT32_MAX, resp_clients_kill},
                    {"list", 2, UINT32_MAX, resp_clients_list},
                    {"no-evict", 3, 3, client_nod},
                    {"no-touch", 3, 3, client_nod},
                    {"reply", 3, 3, client_reply},
                    {"setinfo", 4, 4, client_nod},
                    {"setname", 3, 3, client_set_name},
                    {"tracking", 3, UINT32_MAX, client_tracking},
                    {"trackinginfo", 2, 2, client_tracking_info},
                    {"unblock", 3, 4, resp_clients_unblock},
                    {"unpause", 2, 2, client_nod}};

RESP_BUILD(resp_client_build)
{
    return resp_is_word(call->args[1], "tracking") ? resp_track(call) : RESP_DONE;
}

RESP_RENDER(resp_client)
{
    const struct client_word *row = client_words,
                             *end = row + sizeof client_words / sizeof client_words[0];

    if (result)
        return resp_tracked(call, result);
    while (row < end && !resp_is_word(call->args[1], row->word))
        row++;
    if (row == end)
        return resp_no_word(call);
    if (call->count < row->least || call->count > row->most)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "wrong number of arguments for 'client|",
                          row->word, "' command");
    return row->answer(call);
}
