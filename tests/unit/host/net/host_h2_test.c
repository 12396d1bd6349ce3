/* host_h2_test.c: a client of the library at one end, and at the other a server of HTTP/1.1 that
 * says what each test wants. Nothing here waits: both are asked in turns. */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "net/host_h2_impl.h"

#define STREAMS_MAX 16u
#define BIG (1u << 20)
#define TURNS 400u /* enough for everything that can move to have moved */

/* What the client has of a stream. */
struct answer {
    unsigned status, hints; /* hints: answers before the answer */
    size_t size;            /* of the body */
    char end[32];           /* of the body */
    bool is_closed, has_trailer;
    uint32_t error;
};

static struct host host;
static struct host_h2 *h2;
static nghttp2_session *session;
static struct answer answers[2 * STREAMS_MAX];
static int client, lanes[STREAMS_MAX]; /* those of the server */
static unsigned lane_count, left_count;
static bool is_gone; /* the client's connection was closed */

/* --- the server */

static void serve(void *context, int fd, const struct host_h2_client *from)
{
    assert_ptr_equal(context, &host);
    assert_int_equal(from->from.port, 7);
    assert_true(lane_count < STREAMS_MAX);
    lanes[lane_count++] = fd;
}

static void left(void *context)
{
    assert_ptr_equal(context, &host);
    left_count++;
}

/* What a lane has got since the last time. */
static const char *heard(unsigned lane)
{
    static char text[8192];
    ssize_t size = recv(lanes[lane], text, sizeof text - 1, MSG_DONTWAIT);

    text[size > 0 ? size : 0] = 0;
    return size < 0 ? "nothing" : text;
}

static void say(unsigned lane, const char *text)
{
    assert_int_equal(send(lanes[lane], text, strlen(text), MSG_NOSIGNAL), strlen(text));
}

/* --- the client */

static int h2_on_header(nghttp2_session *of, const nghttp2_frame *frame, const uint8_t *name,
                        size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                        void *context)
{
    struct answer *answer = &answers[frame->hd.stream_id];

    (void)of;
    (void)value_size;
    (void)flags;
    (void)context;
    assert_null(memmem(name, name_size, "connection", 10));
    if (strcmp((const char *)name, ":status") == 0) {
        answer->hints += answer->status != 0;
        answer->status = (unsigned)strtoul((const char *)value, NULL, 10);
    }
    answer->has_trailer |= strcmp((const char *)name, "grpc-status") == 0;
    return 0;
}

static int h2_on_data(nghttp2_session *of, uint8_t flags, int32_t id, const uint8_t *bytes,
                      size_t size, void *context)
{
    struct answer *answer = &answers[id];
    size_t kept = size < sizeof answer->end - 1 ? size : sizeof answer->end - 1;

    (void)of;
    (void)flags;
    (void)context;
    answer->size += size;
    memcpy(answer->end, bytes + size - kept, kept);
    answer->end[kept] = 0;
    return 0;
}

static int h2_on_close(nghttp2_session *of, int32_t id, uint32_t error, void *context)
{
    (void)of;
    (void)context;
    answers[id].is_closed = true;
    answers[id].error = error;
    return 0;
}

/* A part of what the client sends: `source` counts what is left. */
static ssize_t h2_on_wanted(nghttp2_session *of, int32_t id, uint8_t *into, size_t max,
                            uint32_t *flags, nghttp2_data_source *source, void *context)
{
    size_t *more = source->ptr, size = *more < max ? *more : max;

    (void)of;
    (void)id;
    (void)context;
    if (*more == SIZE_MAX)
        return NGHTTP2_ERR_DEFERRED;
    memset(into, '#', size);
    *more -= size;
    *flags |= *more == 0 ? NGHTTP2_DATA_FLAG_EOF : 0;
    return (ssize_t)size;
}

static nghttp2_nv field(const char *name, const char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)(uintptr_t)name,
                        .value = (uint8_t *)(uintptr_t)value,
                        .namelen = strlen(name),
                        .valuelen = strlen(value)};
}

/* Begins a request with `*size` bytes of body; NULL: a GET. */
static int32_t ask(const char *path, size_t *size)
{
    const nghttp2_nv fields[] = {field(":method", size ? "POST" : "GET"), field(":scheme", "http"),
                                 field(":path", path), field(":authority", "a")};
    nghttp2_data_provider body = {.source = {.ptr = size}, .read_callback = h2_on_wanted};

    return nghttp2_submit_request(session, NULL, fields, 4, size ? &body : NULL, NULL);
}

static void client_turn(void)
{
    static uint8_t room[65536];
    const uint8_t *bytes;
    ssize_t size;

    while ((size = nghttp2_session_mem_send(session, &bytes)) > 0)
        while (size > 0) { /* the peer always reads */
            ssize_t sent = send(client, bytes, (size_t)size, MSG_DONTWAIT | MSG_NOSIGNAL);

            if (sent < 0 && errno != EAGAIN)
                return;
            if (sent < 0)
                ev_run(host.loop, EVRUN_NOWAIT);
            bytes += sent > 0 ? sent : 0;
            size -= sent > 0 ? sent : 0;
        }
    while ((size = recv(client, room, sizeof room, MSG_DONTWAIT)) > 0)
        assert_int_equal(nghttp2_session_mem_recv(session, room, (size_t)size), size);
    is_gone |= size == 0;
}

static void move(void)
{
    for (unsigned i = 0; i < TURNS; i++) {
        client_turn();
        ev_run(host.loop, EVRUN_NOWAIT);
    }
}

/* Has the connections looked at some time later. */
static void pass(uint64_t us)
{
    host.now += us;
    ev_invoke(host.loop, &h2->look, EV_TIMER);
    move();
}

/* --- the two meet */

FIXTURE(setup)
{
    const struct host_h2_home home = {&host, serve, left};
    nghttp2_session_callbacks *callbacks;
    struct host_h2_client taken = {.from = {.family = 4, .port = 7}};
    int ends[2];

    memset(answers, 0, sizeof answers);
    lane_count = left_count = 0;
    is_gone = false;
    host.config = host_config_new();
    host.loop = ev_loop_new(EVFLAG_AUTO);
    host.now = 1000;
    h2 = host_h2_new(&host, &home);
    assert_non_null(h2);
    assert_int_equal(nghttp2_session_callbacks_new(&callbacks), 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, h2_on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, h2_on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, h2_on_close);
    assert_int_equal(nghttp2_session_client_new(&session, callbacks, NULL), 0);
    nghttp2_session_callbacks_del(callbacks);
    assert_int_equal(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, NULL, 0), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
    client = ends[1];
    taken.fd = ends[0];
    host_h2_take(h2, &taken, SLICE_NONE);
    return 0;
}

FIXTURE(teardown)
{
    host_h2_delete(h2);
    assert_int_equal(left_count, 1);
    for (unsigned i = 0; i < lane_count; i++)
        close(lanes[i]);
    close(client);
    nghttp2_session_del(session);
    ev_loop_destroy(host.loop);
    host_config_delete(host.config);
    return 0;
}

/* --- tests */

TEST(test_the_first_bytes_tell)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

    for (size_t i = 0; i < sizeof preface - 1; i++)
        assert_int_equal(host_h2_begins(slice_of(preface, i)), STATUS_INCOMPLETE);
    assert_int_equal(host_h2_begins(slice_text(preface)), STATUS_OK);
    assert_int_equal(host_h2_begins(slice_text("PUT / HTTP/1.1\r\n")), STATUS_BAD);
    assert_int_equal(host_h2_begins(slice_text("PRI * HTTP/1.1\r\n")), STATUS_BAD);
}

TEST_ANEW(test_each_stream_has_its_lane)
{
    int32_t one = ask("/1", NULL), two = ask("/2", NULL);

    move();
    assert_int_equal(lane_count, 2);
    assert_string_equal(heard(0), "GET /1 HTTP/1.1\r\nHost: a\r\n\r\n");
    assert_string_equal(heard(1), "GET /2 HTTP/1.1\r\nHost: a\r\n\r\n");
    say(1, "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\ntwo");
    move();
    assert_true(answers[two].is_closed && !answers[one].is_closed);
    assert_int_equal(answers[two].status, 200);
    assert_int_equal(answers[two].hints, 1);
    assert_string_equal(answers[two].end, "two");
    two = ask("/3", NULL);
    move();
    assert_int_equal(lane_count, 2); /* the free one is used again */
    assert_string_equal(heard(1), "GET /3 HTTP/1.1\r\nHost: a\r\n\r\n");
    say(0, "HTTP/1.1 200 OK\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
           "3\r\none\r\n0\r\nGrpc-Status: 0\r\n\r\n");
    say(1, "HTTP/1.1 204 No Content\r\n\r\n");
    move();
    assert_true(answers[one].has_trailer && answers[one].is_closed && answers[two].is_closed);
    assert_string_equal(answers[one].end, "one");
    assert_string_equal(heard(0), ""); /* whoever said that it closes is closed */
    assert_string_equal(heard(1), "nothing");
    pass(2 * H2_LANE_US);
    assert_string_equal(heard(1), "");
    assert_false(is_gone);
}

TEST_ANEW(test_a_slow_stream_stops_only_itself)
{
    size_t size = BIG, got = 0;
    int32_t slow = ask("/slow", &size), quick;

    move();
    assert_true(size > 0); /* the server reads nothing, so the client must wait */
    quick = ask("/quick", NULL);
    move();
    assert_string_equal(heard(1), "GET /quick HTTP/1.1\r\nHost: a\r\n\r\n");
    say(1, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
    for (const char *text = heard(0); size > 0 || strcmp(text, "nothing") != 0; text = heard(0)) {
        for (; *text; text++)
            got += *text == '#';
        move();
    }
    assert_true(answers[quick].is_closed);
    assert_int_equal(got, BIG);
    say(0, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
    move();
    assert_true(answers[slow].is_closed);
}

TEST_ANEW(test_an_answer_waits_for_its_reader)
{
    static char body[65536];
    size_t sent = 0;
    int32_t id = ask("/", NULL);

    move();
    say(0, "HTTP/1.1 200 OK\r\nContent-Length: 1048576\r\n\r\n");
    memset(body, 'd', sizeof body);
    while (sent < BIG) {
        ssize_t size =
            send(lanes[0], body, BIG - sent < sizeof body ? BIG - sent : sizeof body, MSG_DONTWAIT);

        sent += size > 0 ? (size_t)size : 0;
        client_turn();
        ev_run(host.loop, EVRUN_NOWAIT);
    }
    move();
    assert_int_equal(answers[id].size, BIG);
    assert_true(answers[id].is_closed);
    assert_int_equal(answers[id].error, NGHTTP2_NO_ERROR);
}

TEST_ANEW(test_half_an_answer_does_not_look_whole)
{
    int32_t id = ask("/", NULL);

    move();
    say(0, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\none\r\n");
    shutdown(lanes[0], SHUT_WR);
    move();
    assert_string_equal(answers[id].end, "one");
    assert_int_equal(answers[id].error, NGHTTP2_INTERNAL_ERROR);
    id = ask("/", NULL);
    move();
    shutdown(lanes[1], SHUT_WR);
    move();
    assert_int_equal(answers[id].error, NGHTTP2_INTERNAL_ERROR);
}

TEST_ANEW(test_a_stream_that_is_reset_ends_its_request)
{
    size_t more = SIZE_MAX; /* it never comes */
    int32_t id = ask("/", &more), other = ask("/b", NULL);

    move();
    assert_string_equal(heard(0),
                        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
    (void)nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
    move();
    assert_string_equal(heard(0), "");
    (void)heard(1);
    say(1, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
    move();
    assert_int_equal(answers[other].status, 200);
}

TEST_ANEW(test_an_answer_may_come_before_the_end_of_the_request)
{
    size_t more = SIZE_MAX, size = BIG;
    int32_t id = ask("/", &more), other;

    move();
    say(0, "HTTP/1.1 413 Content Too Large\r\nContent-Length: 0\r\n\r\n");
    shutdown(lanes[0], SHUT_RDWR);
    move();
    assert_int_equal(answers[id].status, 413);
    pass(H2_REST_US - 1); /* a reset would have clients lose it */
    assert_false(answers[id].is_closed);
    pass(1);
    assert_true(answers[id].is_closed);
    assert_int_equal(answers[id].error, NGHTTP2_NO_ERROR);
    other = ask("/", &size);
    move();
    assert_true(size > 0);
    say(1, "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n");
    shutdown(lanes[1], SHUT_RDWR);
    move();
    assert_int_equal(size, 0); /* who does not cease to send gets rid of it */
    assert_true(answers[other].is_closed);
    assert_int_equal(answers[other].error, NGHTTP2_NO_ERROR);
    id = ask("/", &more);
    move();
    say(2, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
    move();
    assert_true(answers[id].is_closed);
    assert_int_equal(answers[id].error, NGHTTP2_NO_ERROR);
}

TEST_ANEW(test_a_head_that_is_too_large_is_answered)
{
    static char path[H2_HEAD_MAX + 1];
    size_t size = BIG;
    int32_t id;

    memset(path, '/', sizeof path - 1);
    id = ask(path, &size);
    move();
    assert_int_equal(answers[id].status, 431);
    assert_int_equal(size, 0);
    assert_true(answers[id].is_closed);
    assert_int_equal(answers[id].error, NGHTTP2_NO_ERROR);
}

TEST_ANEW(test_what_is_malformed_reaches_nobody)
{
    const nghttp2_nv fields[] = {field(":method", "GET"), field(":scheme", "http"),
                                 field(":path", "/ HTTP/1.1\r\n\r\nGET /b"),
                                 field(":authority", "a")};
    int32_t id = nghttp2_submit_request(session, NULL, fields, 4, NULL, NULL);

    move();
    assert_int_equal(answers[id].error, NGHTTP2_PROTOCOL_ERROR);
    assert_int_equal(lane_count, 0);
}

TEST_ANEW(test_a_stop_lets_answers_end)
{
    int32_t id = ask("/", NULL), late;

    move();
    host_h2_leave(h2);
    late = ask("/late", NULL); /* it was on its way */
    move();
    assert_string_equal(heard(1), "GET /late HTTP/1.1\r\nHost: a\r\n\r\n");
    pass(H2_NOTICE_US);
    say(0, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
    move();
    assert_false(is_gone);
    say(1, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
    move();
    assert_true(is_gone);
    assert_int_equal(answers[id].status, 200);
    assert_int_equal(answers[late].status, 200);
    pass(INSTANT_S(2));
    assert_int_equal(left_count, 1);
}

TEST_ANEW(test_who_asks_nothing_is_let_go)
{
    move();
    pass(INSTANT_S(59));
    assert_false(is_gone);
    pass(INSTANT_S(1));
    assert_true(is_gone);
    pass(INSTANT_S(2));
    assert_int_equal(left_count, 1);
    assert_false(host_h2_yield(h2));
}

TEST_ANEW(test_who_asks_nothing_gives_way)
{
    int32_t id = ask("/", NULL);

    move();
    assert_false(host_h2_yield(h2));
    say(0, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
    move();
    assert_true(answers[id].is_closed);
    assert_true(host_h2_yield(h2));
    assert_int_equal(left_count, 1);
}

static void window_set(uint32_t size)
{
    const nghttp2_settings_entry entry = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, size};

    assert_int_equal(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, &entry, 1), 0);
    move();
}

TEST_ANEW(test_a_stream_that_withholds_its_window_times_out)
{
    int32_t stalled, quiet;

    window_set(0);
    stalled = ask("/value", NULL);
    quiet = ask("/watch", NULL);
    move();
    say(0, "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nbody");
    say(1, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
    move();
    pass(INSTANT_S(29));
    assert_false(answers[stalled].is_closed);
    assert_int_equal(nghttp2_submit_ping(session, NGHTTP2_FLAG_NONE, NULL), 0);
    assert_int_equal(nghttp2_submit_window_update(session, NGHTTP2_FLAG_NONE, stalled, 1), 0);
    client_turn(); /* only once: the library would go on to open the window by itself */
    for (unsigned i = 0; i < TURNS; i++)
        ev_run(host.loop, EVRUN_NOWAIT);
    pass(INSTANT_S(2));
    assert_int_equal(answers[stalled].size, 1); /* too little to count as progress */
    assert_int_equal(answers[stalled].error, NGHTTP2_CANCEL);
    assert_int_equal(h2->lane_count, 1);
    assert_false(answers[quiet].is_closed); /* it has nothing to send */
}

TEST_ANEW(test_a_stalled_connection_gives_way)
{
    window_set(0);
    (void)ask("/", NULL);
    move();
    say(0, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
    move();
    assert_false(host_h2_yield(h2));
    pass(INSTANT_S(2));
    assert_true(h2_lanes_reclaim(&(struct h2_conn){.h2 = h2}));
    assert_int_equal(h2->lane_count, 0);
}

TEST_ANEW(test_an_incomplete_header_block_times_out)
{
    static const uint8_t frame[] = {0, 0, 1, NGHTTP2_HEADERS, 0, 0, 0, 0, 1, 0x82};

    move();
    assert_int_equal(send(client, frame, sizeof frame, MSG_NOSIGNAL), sizeof frame);
    move();
    pass(INSTANT_S(9));
    assert_false(is_gone);
    pass(INSTANT_S(2));
    assert_true(is_gone);
}

/* Opens a stream with any id, which the library's client would not do. */
static void send_get(uint8_t id)
{
    const uint8_t frame[] = {0, 0, 6, NGHTTP2_HEADERS, 5, 0, 0, 0, id, 0x82, 0x86, 0x84, 1, 1, 'a'};

    assert_int_equal(send(client, frame, sizeof frame, MSG_NOSIGNAL), sizeof frame);
    for (unsigned i = 0; i < TURNS; i++)
        ev_run(host.loop, EVRUN_NOWAIT);
}

TEST_ANEW(test_a_lower_stream_id_is_a_connection_error)
{
    uint8_t frame[256];

    move();
    send_get(5);
    assert_int_equal(recv(client, frame, sizeof frame, 0), -1);
    send_get(3);
    assert_true(recv(client, frame, sizeof frame, 0) >= 17);
    assert_int_equal(frame[3], NGHTTP2_GOAWAY);
    assert_int_equal(frame[16], NGHTTP2_PROTOCOL_ERROR);
    assert_int_equal(recv(client, frame, sizeof frame, 0), 0);
    assert_int_equal(lane_count, 1);
}
