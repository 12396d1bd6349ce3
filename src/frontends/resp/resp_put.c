/* resp_put.c: replies to Redis clients, in the older form of the protocol and the newer one. */
#include "resp.h"

void resp_put_bulk(struct edge_out *out, struct slice bytes)
{
    edge_put_number_header(out, "$", bytes.size);
    edge_put_slice(out, bytes);
    EDGE_PUT(out, "\r\n");
}

void resp_put_text(struct edge_out *out, const char *text)
{
    resp_put_bulk(out, slice_text(text));
}

void resp_put_number(struct edge_out *out, int64_t number)
{
    if (number < 0)
        edge_put_number_header(out, ":-", 0 - (uint64_t)number);
    else
        edge_put_number_header(out, ":", (uint64_t)number);
}

void resp_put_field(struct edge_out *out, const char *name, struct slice bytes)
{
    resp_put_text(out, name);
    resp_put_bulk(out, bytes);
}

void resp_put_number_field(struct edge_out *out, const char *name, int64_t number)
{
    resp_put_text(out, name);
    resp_put_number(out, number);
}

char *resp_number_text(char into[EDGE_NUMBER_TEXT], int64_t number)
{
    char *text = edge_text_number(into, number < 0 ? 0 - (uint64_t)number : (uint64_t)number);

    if (number < 0)
        *--text = '-';
    return text;
}

void resp_put_null(struct edge_out *out, const struct resp *resp)
{
    if (resp->is_resp3)
        EDGE_PUT(out, "_\r\n");
    else
        EDGE_PUT(out, "$-1\r\n");
}

void resp_put_count(struct edge_out *out, size_t count)
{
    edge_put_number_header(out, "*", count);
}

void resp_put_pairs(struct edge_out *out, const struct resp *resp, size_t count)
{
    if (resp->is_resp3)
        edge_put_number_header(out, "%", count);
    else
        edge_put_number_header(out, "*", 2 * count);
}

void resp_put_members(struct edge_out *out, const struct resp *resp, size_t count)
{
    if (resp->is_resp3)
        edge_put_number_header(out, "~", count);
    else
        edge_put_number_header(out, "*", count);
}

/* --- errors: the first word is for programs */

/* "-NOQUORUM stored-partial 1/2 ...": what is known of the write, and how many owners have it. */
static void put_quorum(struct edge_out *out, const struct result *result)
{
    static const char *const outcomes[] = {[OUTCOME_NONE] = "read",
                                           [OUTCOME_NOT_STORED] = "not-stored",
                                           [OUTCOME_PARTIAL] = "stored-partial",
                                           [OUTCOME_UNKNOWN] = "unknown"};

    edge_put_text(out, outcomes[result->outcome]);
    EDGE_PUT(out, " ");
    edge_put_number(out, result->acks);
    EDGE_PUT(out, "/");
    edge_put_number(out, result->required);
    EDGE_PUT(out, " ");
}

void resp_put_fault(struct edge_out *out, const struct edge_fault *fault,
                    const struct result *result)
{
    if (fault->problem == PROBLEM_NOT_READY && fault->detail[0] != '-') {
        /* Client libraries retry after this prefix. */
        EDGE_PUT(out, "-LOADING the peer is not ready: try again in a moment\r\n");
        return;
    }
    switch (fault->problem) {
    case PROBLEM_TYPE_MISMATCH:
        EDGE_PUT(out, "-WRONGTYPE ");
        break;
    case PROBLEM_UNAUTHENTICATED:
        EDGE_PUT(out, "-NOAUTH ");
        break;
    case PROBLEM_FORBIDDEN:
        EDGE_PUT(out, "-NOPERM ");
        break;
    case PROBLEM_OVERLOADED:
        EDGE_PUT(out, "-OVERLOADED ");
        break;
    case PROBLEM_QUOTA_EXCEEDED:
        EDGE_PUT(out, "-OOM command not allowed when used memory > 'maxmemory'. Quota: ");
        break;
    case PROBLEM_QUORUM_TIMEOUT:
    case PROBLEM_QUORUM_UNREACHABLE:
        EDGE_PUT(out, "-NOQUORUM ");
        if (result)
            put_quorum(out, result);
        break;
    default: /* what a program cannot act upon, unless the text brings a word of its own */
        if (fault->detail[0] != '-')
            EDGE_PUT(out, "-ERR ");
        break;
    }
    edge_put_text(out, fault->detail);
    EDGE_PUT(out, "\r\n");
}
