/* sim_dialog.c: runs the dialogs (sim_dialog.h).
 *
 *   F26 a client that is alone on its keys gets the documented replies, at any peer
 *
 * After a failure that faults can cause, the client begins another dialog, with new keys. When the
 * faults have ended, every dialog must run to its end. */
#include "date.h"
#include "sim_dialog.h"
#include "sim_files.h"

#define STRONG_NS "talk"
#define EVENTUAL_NS "chat"
#define CAPTURES 3u
#define CAPTURE_SIZE 512u
#define PAUSE_US INSTANT_S(5)
#define FINAL_ATTEMPTS 5u

struct dialog {
    const struct dialog_step *step; /* the next one; NULL: no dialog is running */
    bool is_local, is_strong;
    uint32_t serial, session;
    uint64_t suspended_us; /* when it began */
    char time[25], captures[CAPTURES][CAPTURE_SIZE];
    uint8_t rows[FRONT_TEXT_SIZE];
    size_t rows_size;
};

static struct dialog *dialog_of(const struct front_client *client)
{
    return (struct dialog *)client->state + client->rank;
}

static const struct dialog_step *dialog_table(const struct front_client *client)
{
    static const struct dialog_step *const tables[] = {[FRONT_RESP] = DIALOGS_REDIS,
                                                       [FRONT_HTTP] = DIALOGS_HTTP,
                                                       [FRONT_CONSUL] = DIALOGS_CONSUL,
                                                       [FRONT_ETCD] = DIALOGS_ETCD,
                                                       [FRONT_S3] = DIALOGS_S3};

    return tables[client->workload->protocol];
}

/* Replaces the variables. Captures are kept in the pattern of a reply. */
static void dialog_expand(const struct front_client *client, const char *from, bool is_reply,
                          char *text)
{
    const struct dialog *dialog = dialog_of(client);

    for (const char *at = from; *at; at++) {
        if (*at != '$')
            front_add(text, "%c", *at == '\'' ? '"' : *at);
        else if (*++at == 's' || *at == 'e' || *at == 'n')
            front_add(text, "%s",
                      *at == 's' || (*at == 'n' && dialog->is_strong) ? STRONG_NS : EVENTUAL_NS);
        else if (*at == 'k')
            front_add(text, "d%u-%ux", client->index, dialog->serial);
        else if (*at == 'x')
            front_add(text, "1%07x%08x", client->index, dialog->serial);
        else if (*at == 'v')
            front_add(text, "v%0699u", 0);
        else if (*at == 't')
            front_add(text, "%s", dialog->time);
        else if (*at == 'g')
            front_add(text, "%.0u",
                      (unsigned)(client->front->sim->plan.wall_start_ms / 1000000000000u));
        else if (is_reply || *at == 'b')
            front_add(text, "$%c", *at);
        else
            front_add(text, "%s", dialog->captures[*at - '1']);
    }
}

static bool dialog_matches(struct dialog *dialog, const char *pattern, const char *text)
{
    bool is_capture;

    for (; *pattern && *pattern != '*' && *pattern != '$'; pattern++, text++)
        if (*pattern != *text)
            return false;
    if (!*pattern)
        return !*text;
    is_capture = *pattern == '$';
    for (int size = 0; size == 0 || text[size - 1]; size++) {
        if (!dialog_matches(dialog, pattern + 1 + is_capture, text + size))
            continue;
        if (is_capture)
            (void)snprintf(dialog->captures[pattern[1] - '1'], CAPTURE_SIZE, "%.*s", size, text);
        return true;
    }
    return false;
}

/* Returns a reply in the form of the patterns. The caller frees it. */
static char *dialog_reply_text(const struct front_reply *reply)
{
    size_t version = strlen("HTTP/1.1 ");
    char *text;

    if (!reply->status)
        return json_dumps(reply->value, JSON_COMPACT | JSON_ENCODE_ANY);
    ensure(asprintf(&text, "%.*s|%s", (int)(reply->head.size - version - 2),
                    reply->head.data + version, reply->body) > 0);
    for (size_t size = strlen(text); text[size - 1] == '\n' && text[size - 2] != '\r';)
        text[--size] = 0;
    return text;
}

/* Returns whether a documented cause outside the dialog has changed its course. */
static bool dialog_was_disturbed(const struct front_client *client, const struct front_reply *reply)
{
    const struct dialog *dialog = dialog_of(client);
    const struct sim *sim = client->front->sim;

    if (dialog->suspended_us != sim->suspended_us)
        return true; /* leases and idempotency keys have expired */
    if (json_object_get(reply->value, "repeated"))
        return !strstr(dialog->step->reply, "repeated"); /* a retry between peers has no results */
    if (reply->status == 202 && strstr(reply->body, "\"kind\":\"delete\""))
        return !strstr(dialog->step->reply, "202"); /* a slow delete continues as a job */
    if (reply->status == 409 && strstr(reply->body, "the snapshot of this backup has ended"))
        return true; /* another client has deleted a bucket */
    /* In the profile `all`, the collectors of another part may end an upload early. */
    return sim->part != 0 && strstr(dialog->step->request, "upload") &&
           (reply->status == 404 || (strstr(reply->body, "<ListMultipartUploadsResult") &&
                                     !strstr(reply->body, "<Upload>")));
}

static void dialog_on_reply(struct front_client *client, uint32_t tag,
                            const struct front_reply *reply)
{
    struct dialog *dialog = dialog_of(client);
    struct sim *sim = client->front->sim;
    char pattern[FRONT_TEXT_SIZE] = "", *text;

    (void)tag;
    client->must_close |= client->is_streaming;
    client->is_streaming = false;
    client->step = 0;
    if (reply->outcome != FRONT_DONE || dialog_was_disturbed(client, reply)) {
        client->must_close = true;
        dialog->step = NULL;
        return;
    }
    dialog_expand(client, dialog->step->reply, true, pattern);
    text = dialog_reply_text(reply);
    ensure(text);
    if (!dialog_matches(dialog, pattern, text))
        sim_fail(sim, "F26: d%u-%ux: %.80s got %.3s %s", client->index, dialog->serial,
                 dialog->step->request, reply->status ? text : "",
                 reply->status ? reply->body : text);
    if (strstr(text, "\r\nGossamer-Rows: ")) {
        ensure(reply->body_size <= sizeof(dialog->rows));
        memcpy(dialog->rows, reply->body, dialog->rows_size = reply->body_size);
    }
    free(text);
    client->successes++;
    client->step = 1;
    client->must_close |= !dialog->is_local && prng_chance(&client->front->rng, 1, 4);
    dialog->step++;
}

static void dialog_send_http(struct front_client *client, char *request)
{
    const struct dialog *dialog = dialog_of(client);
    char *target = strchr(request, ' '), *fields, *bar = strchr(request, '|');
    char head[2 * FRONT_TEXT_SIZE] = "";
    struct slice body = slice_text(bar ? bar + 1 : "");

    if (slice_equal(body, slice_text("$b")))
        body = slice_of(dialog->rows, dialog->rows_size);
    if (bar)
        *bar = 0;
    *target++ = 0;
    target = strtok_r(target, "\n", &fields);
    front_add(head, "%s %s HTTP/1.1\r\nHost: localhost\r\n", request, target);
    for (const char *field; (field = strtok_r(NULL, "\n", &fields));)
        front_add(head, "%s\r\n", field);
    if (client->workload->protocol == FRONT_S3 && !strstr(head, "multipart/form-data"))
        files_sign(client, head, request, target);
    if (!strstr(head, "Transfer-Encoding"))
        front_add(head, "Content-Length: %zu\r\n", body.size);
    front_add(head, "\r\n");
    request = mempcpy(head + strlen(head), body.data, body.size);
    client->is_streaming = dialog->step->mark == DIALOG_STREAM;
    front_send(client, FRONT_ON(dialog_on_reply, 0), slice_of(head, (size_t)(request - head)));
}

static void dialog_begin(struct front_client *client, const struct dialog_step *mark,
                         bool is_strong)
{
    struct dialog *dialog = dialog_of(client);

    *dialog = (struct dialog){.step = mark + 1,
                              .is_local = mark->mark == DIALOG_LOCAL,
                              .is_strong = is_strong,
                              .serial = dialog->serial + 1,
                              .session = client->session,
                              .suspended_us = client->front->sim->suspended_us};
}

static bool dialog_is_running(const struct front_client *client)
{
    const struct dialog *dialog = dialog_of(client);

    return dialog->step && dialog->step->mark < DIALOG_BEGIN &&
           (!dialog->is_local || dialog->session == client->session);
}

static void dialog_continue(struct front_client *client)
{
    struct dialog *dialog = dialog_of(client);
    const struct sim *sim = client->front->sim;
    char text[FRONT_TEXT_SIZE] = "";

    if (dialog->step->mark == DIALOG_PAUSE) {
        date_rfc3339(sim_true_ms(sim, sim->now + PAUSE_US / 2), dialog->time);
        client->rest_until = sim->now + PAUSE_US;
        dialog->step++;
        return;
    }
    dialog_expand(client, dialog->step->request, false, text);
    if (client->workload->protocol == FRONT_RESP)
        front_resp(client, FRONT_ON(dialog_on_reply, 0), "%s", text);
    else
        dialog_send_http(client, text);
}

static void dialog_next(struct front_client *client)
{
    struct prng *rng = &client->front->rng;
    uint32_t count = 0;

    if (!dialog_is_running(client)) {
        const struct dialog_step *mark = NULL;

        /* A connection that was left in a transaction or subscribed cannot be used again. */
        if (dialog_of(client)->step && dialog_of(client)->is_local &&
            dialog_of(client)->session == client->session) {
            dialog_of(client)->step = NULL;
            front_client_disconnect(client);
            return;
        }
        for (const struct dialog_step *at = dialog_table(client); at->mark != DIALOG_END; at++)
            if (at->mark >= DIALOG_BEGIN && prng_below(rng, ++count) == 0)
                mark = at;
        dialog_begin(client, mark, prng_chance(rng, 1, 2));
    }
    dialog_continue(client);
}

/* Some peers may have left. */
static void dialog_connect(struct front_client *client)
{
    struct sim *sim = client->front->sim;

    while (!sim->failure[0] && !front_client_connect(client))
        sim_run(sim, sim->now + INSTANT_MS(1));
}

/* Runs one dialog while the other clients rest. Returns whether it has reached its end. */
static bool dialog_finishes(struct front_client *client, const struct dialog_step *mark,
                            bool is_strong)
{
    struct sim *sim = client->front->sim;
    const struct dialog *dialog = dialog_of(client);

    front_client_disconnect(client);
    dialog_connect(client);
    dialog_begin(client, mark, is_strong);
    for (; !sim->failure[0] && dialog_is_running(client); dialog_connect(client)) {
        instant end = sim->now + INSTANT_S(60);

        dialog_continue(client);
        if (client->head == client->tail)
            sim_samples(sim, client->rest_until);
        while (client->head != client->tail && !sim->failure[0] && sim->now < end)
            sim_run(sim, sim->now + INSTANT_MS(1));
        if (client->head != client->tail)
            sim_fail(sim, "F9: %.80s is never answered", dialog->step->request);
    }
    return dialog->step && dialog->step->mark >= DIALOG_BEGIN;
}

static void dialog_set_history(struct front_client *client, uint32_t tag)
{
    front_http(client, FRONT_ON(front_keep, 0),
               tag / 2 ? "{\"history\":\"forever\"}" : "{\"history\":\"off\"}",
               "PATCH /v1/namespaces/%s", tag % 2 ? STRONG_NS : EVENTUAL_NS);
}

static void dialog_audit(struct front_client *client)
{
    struct sim *sim = client->front->sim;
    bool is_strong = prng_chance(&client->front->rng, 1, 2);

    for (const struct dialog_step *at = dialog_table(client); at->mark != DIALOG_END; at++)
        for (uint32_t attempt = 1; at->mark >= DIALOG_BEGIN && !sim->failure[0] &&
                                   !dialog_finishes(client, at, is_strong);
             attempt++) {
            sim_samples(sim, sim->now + INSTANT_S(2));
            if (attempt == FINAL_ATTEMPTS)
                sim_fail(sim, "F9: the dialog that begins with %.80s keeps failing", at[1].request);
        }
    /* The final checks of `all` require that no retained version is left. */
    for (uint32_t tag = 0; client->workload->protocol == FRONT_HTTP && tag < 2; tag++)
        (void)front_await(client, dialog_set_history, tag);
    front_client_disconnect(client);
}

/* --- the profile */

#define DIALOG_CLIENTS 3u
#define WORKLOAD(name, protocol)                                                                   \
    {name, protocol, DIALOG_CLIENTS * sizeof(struct dialog), dialog_next, dialog_audit}
static const struct front_workload WORKLOADS[] = {
    WORKLOAD("http-dialogs", FRONT_HTTP), WORKLOAD("redis-dialogs", FRONT_RESP),
    WORKLOAD("consul-dialogs", FRONT_CONSUL), WORKLOAD("etcd-dialogs", FRONT_ETCD),
    WORKLOAD("s3-dialogs", FRONT_S3)};

static void dialogs_create_token(struct front_client *client, uint32_t tag)
{
    front_http(client, FRONT_ON(front_keep, tag), "{\"name\":\"all\",\"scopes\":[\"admin\"]}",
               "POST /v1/tokens");
}

static void dialogs_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed << 3 | 6, plan); /* no plan that is meant for a certain workload */
    plan->skew = 0;
    plan->has_equal_clocks = plan->keeps_disks = true;
}

static void dialogs_start(struct sim *sim)
{
    static const char *const strong[] = {FRONT_NS, STRONG_NS, "db7", NULL};
    struct front *front = front_open(sim);
    const struct front_reply *reply;

    front->strong = strong;
    front->is_clustered = false;
    front->has_dialogs = true;
    front->files_config = &FILES_CONFIG;
    for (uint32_t i = 0; i < FRONT_COUNT(WORKLOADS); i++)
        front_add_clients(front, &WORKLOADS[i], i < 2 ? DIALOG_CLIENTS : 1);
    front_make_strong(front);
    files_add_key(sim);
    for (uint32_t tag = 2; tag < 4; tag++)
        (void)front_await(front->clients, dialog_set_history, tag);
    if ((reply = front_await(front->clients, dialogs_create_token, 0)))
        (void)snprintf(sim->token, sizeof(sim->token), "%s",
                       front_text(json_object_get(reply->value, "token")));
    sim_samples(sim, sim->now + INSTANT_S(3));
}

const struct sim_profile SIM_DIALOGS = {.name = "dialogs",
                                        .draw = dialogs_draw,
                                        .start = dialogs_start,
                                        .run = front_run,
                                        .act = front_act,
                                        .reply = front_reply,
                                        .lost = front_lost,
                                        .close = front_close};
