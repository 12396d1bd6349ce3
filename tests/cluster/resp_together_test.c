/* resp_together_test.c: the tests of resp_strong_test.c in a namespace with placement=together. */
#define SETTINGS "\"placement\":\"together\""
#include "resp_strong_test.c"

TEST(test_a_reply_may_be_larger_than_a_message)
{
    static const char *const reads[] = {"EXISTS wide\r\nLRANGE wide 0 -1\r\n",
                                        "EXISTS wide\r\nLPOP wide 12\r\n"};
    static const char head[] = ":1\r\n*12\r\n";
    const size_t size = strlen(head) + 12 * (strlen("$1000000\r\n\r\n") + 1000000);
    char *reply = malloc(size);

    for (unsigned peer = 0; peer < 2; peer++) {
        int fd = redis_connect(ports[peer]);

        for (unsigned i = 0; peer == 0 && i < 12; i++)
            (void)redis_ask(fd, "EVAL redis.call('rpush',KEYS[1],('x'):rep(1e6)) 1 wide");
        assert_string_equal(redis_ask(fd, "EVAL return~#redis.call('lrange',KEYS[1],0,-1) 1 wide"),
                            ":12\r\n");
        redis_send(fd, reads[peer], strlen(reads[peer]));
        assert_int_equal(recv(fd, reply, strlen(head), MSG_WAITALL | MSG_PEEK), strlen(head));
        assert_memory_equal(reply, head, strlen(head));
        assert_int_equal(recv(fd, reply, size, MSG_WAITALL), size);
        assert_string_equal(redis_ask(fd, "LLEN wide"), peer == 0 ? ":12\r\n" : ":0\r\n");
        close(fd);
    }
    free(reply);
}

TEST(test_a_transaction_may_be_larger_than_a_tail)
{
    static const char set[] = "*3\r\n$3\r\nSET\r\n$5\r\nbig%02u\r\n$1000000\r\n";
    int fd = redis_connect(ports[1]);
    char *value = malloc(1000002), head[64];

    memset(value, 'v', 1000000);
    memcpy(value + 1000000, "\r\n", 2);
    redis_send(fd, "MULTI\r\n", 7);
    assert_int_equal(recv(fd, head, 5, MSG_WAITALL), 5);
    for (unsigned i = 0; i < 20; i++) {
        redis_send(fd, head, (size_t)snprintf(head, sizeof head, set, i));
        redis_send(fd, value, 1000002);
        assert_int_equal(recv(fd, head, 9, MSG_WAITALL), 9);
        assert_memory_equal(head, "+QUEUED\r\n", 9);
    }
    assert_memory_equal(redis_ask(fd, "EXEC"), "*20\r\n+OK\r\n", 10);
    close(fd);
    fd = redis_connect(ports[0]);
    assert_string_equal(redis_ask(fd, "STRLEN big00"), ":1000000\r\n");
    assert_string_equal(redis_ask(fd, "STRLEN big19"), ":1000000\r\n");
    close(fd);
    free(value);
}

TEST(test_a_string_may_be_larger_than_a_row)
{
    static const char set[] = "*3\r\n$3\r\nSET\r\n$4\r\nlong\r\n", head[] = "$9000000\r\n";
    const size_t size = strlen(head) + 9000000 + 2;
    char *value = malloc(size), *reply = malloc(size);
    int fd = redis_connect(ports[1]);

    for (size_t i = 0; i < size; i++)
        value[i] = i < strlen(head) ? head[i] : (char)('a' + i % 23);
    memcpy(value + size - 2, "\r\n", 2);
    redis_send(fd, set, strlen(set));
    redis_send(fd, value, size);
    assert_string_equal(redis_ask(fd, "RENAME long moved"), "+OK\r\n+OK\r\n");
    close(fd);
    fd = redis_connect(ports[0]);
    redis_send(fd, "GET moved\r\n", 11);
    assert_int_equal(recv(fd, reply, size, MSG_WAITALL), size);
    assert_memory_equal(reply, value, size);
    assert_string_equal(redis_ask(fd, "APPEND moved !"), ":9000001\r\n");
    assert_string_equal(redis_ask(fd, "TYPE moved"), "+string\r\n");
    assert_string_equal(redis_ask(fd, "DEL moved"), ":1\r\n");
    close(fd);
    free(reply);
    free(value);
}
