/* host_proxy_client_test.c: a client and its requests. */
#include "host_proxy_world.h"

TEST(test_requests_follow_each_other)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, GET GET); /* the second before the first is answered */
    server = proxy_accept(instances[0]);
    assert_non_null(strstr(proxy_read(server, "\r\n\r\n"), "X-Forwarded-For: 127.0.0.1\r\n"));
    proxy_send(server, OK);
    assert_non_null(strstr(proxy_read(client, "ok"), "X-Served-By: one\r\n"));
    close(server);
    server = proxy_accept(instances[1]);
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(server, OK);
    (void)proxy_read(client, "ok");
    close(client);
    close(server);
}

TEST(test_what_smuggles_is_refused)
{
    int client = world_connect(&proxy_at, SOCK_STREAM);

    proxy_send(client, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n"
                       "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\nGET /admin HTTP/1.1\r\n\r\n");
    assert_non_null(strstr(proxy_read(client, "are present"), "HTTP/1.1 400 "));
    assert_string_equal(proxy_read(client, "HTTP"), ""); /* closed, and nothing more is said */
    close(client);
}

TEST(test_a_body_waits_for_whoever_takes_it)
{
    static char piece[65536];
    int client = world_connect(&proxy_at, SOCK_STREAM), server;
    size_t sent = 0, taken = 0;

    proxy_send(client, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 100000000\r\n\r\n");
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    for (unsigned quiet = 0; quiet < 20; quiet++) {
        ssize_t size = send(client, piece, sizeof piece, MSG_DONTWAIT | MSG_NOSIGNAL);

        sent += size > 0 ? (size_t)size : 0;
        quiet = size > 0 ? 0 : quiet;
        proxy_turn();
    }
    assert_true(sent < 100000000); /* the kernel is full, and we hold one buffer */
    while (taken < sent) {
        ssize_t size = recv(server, piece, sizeof piece, MSG_DONTWAIT);

        taken += size > 0 ? (size_t)size : 0;
        proxy_turn();
    }
    close(client);
    assert_string_equal(proxy_read(server, "never"), "");
    close(server);
}

TEST(test_two_go_on_in_another_protocol)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n");
    server = proxy_accept(instances[0]);
    assert_non_null(strstr(proxy_read(server, "\r\n\r\n"), "Upgrade: x\r\n"));
    proxy_send(server, "HTTP/1.1 101 Go\r\nUpgrade: x\r\nConnection: Upgrade\r\n\r\nhello");
    (void)proxy_read(client, "hello");
    proxy_send(client, "there");
    (void)proxy_read(server, "there");
    assert_int_equal(shutdown(client, SHUT_WR), 0);
    assert_string_equal(proxy_read(server, "never"), "");
    proxy_send(server, "bye");
    (void)proxy_read(client, "bye");
    close(server);
    assert_string_equal(proxy_read(client, "never"), "");
    close(client);
}

TEST(test_half_an_answer_is_no_answer)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, GET);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(server, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhel");
    (void)proxy_read(client, "hel");
    close(server);
    assert_string_equal(proxy_read(client, "0\r\n"), "");
    close(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {proxy_test(test_requests_follow_each_other),
                                       proxy_test(test_what_smuggles_is_refused),
                                       proxy_test(test_a_body_waits_for_whoever_takes_it),
                                       proxy_test(test_two_go_on_in_another_protocol),
                                       proxy_test(test_half_an_answer_is_no_answer)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
