#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "bytes.h"
#include "hash.h"
#include "net/host_socket.h"
#include "scratch.h"

static struct address parsed(const char *text)
{
    struct address address;

    assert_true(address_parse(slice_text(text), &address));
    return address;
}

static void round_trip(const char *text, int family)
{
    struct address address = parsed(text), back;
    struct sockaddr_storage storage;

    assert_true(host_socket_to(&address, family, &storage) > 0);
    assert_int_equal(storage.ss_family, family);
    back = host_socket_from(&storage);
    assert_true(address_equal(&address, &back));
}

TEST(test_conversions)
{
    struct sockaddr_storage storage = {.ss_family = AF_UNIX};
    struct address six = parsed("[2001:db8::1]:9"), none = {0};

    round_trip("10.1.2.3:4", AF_INET);
    round_trip("10.1.2.3:4", AF_INET6); /* mapped, and back */
    round_trip("[2001:db8::1]:65535", AF_INET6);
    assert_int_equal(host_socket_from(&storage).family, 0);
    assert_int_equal(host_socket_to(&six, AF_INET, &storage), 0);
    assert_int_equal(host_socket_to(&none, AF_INET6, &storage), 0);
}

TEST(test_kinds_of_addresses)
{
    struct address a = parsed("127.9.9.9:1"), b = parsed("[::1]:1"), c = parsed("0.0.0.0:1"),
                   d = parsed("[::]:1"), e = parsed("10.0.0.1:1");

    assert_true(address_is_loopback(&a) && address_is_loopback(&b));
    assert_false(address_is_loopback(&c) || address_is_loopback(&d));
    assert_false(address_is_loopback(&e));
    assert_true(host_socket_is_any(&c) && host_socket_is_any(&d));
    assert_false(host_socket_is_any(&a) || host_socket_is_any(&b));
}

TEST(test_advertise)
{
    struct address specific = parsed("10.0.0.1:5"), any = parsed("0.0.0.0:7"), found;

    found = host_socket_advertise(&specific);
    assert_true(address_equal(&found, &specific));
    found = host_socket_advertise(&any);
    assert_int_equal(found.family, 4);
    assert_int_equal(found.port, 7);
    assert_false(host_socket_is_any(&found));
}

TEST(test_listening)
{
    struct address any = parsed("127.0.0.1:0"), bound, again;
    int first = host_socket_open(&any, SOCK_STREAM, &bound);

    assert_true(first >= 0 && bound.port != 0);
    assert_int_equal(host_socket_open(&bound, SOCK_STREAM, &again), -1);
    assert_int_equal(errno, EADDRINUSE);
    close(first);
}

/* Begins to connect and tells whether that was done at once, as it is on one machine. */
static int begin_connection(const struct address *to, bool *is_done)
{
    struct sockaddr_storage storage;
    socklen_t size = host_socket_to(to, AF_INET, &storage);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    struct pollfd done = {.fd = fd, .events = POLLOUT};

    assert_true(fd >= 0);
    assert_true(connect(fd, (struct sockaddr *)&storage, size) == 0 || errno == EINPROGRESS);
    *is_done = poll(&done, 1, 0) == 1;
    return fd;
}

TEST(test_a_deaf_socket_keeps_who_waits)
{
    struct address any = parsed("127.0.0.1:0"), bound;
    int listener = host_socket_open(&any, SOCK_STREAM, &bound), before, after, accepted;
    bool is_done;

    before = begin_connection(&bound, &is_done);
    assert_true(is_done);
    host_socket_deafen(listener);
    after = begin_connection(&bound, &is_done);
    assert_false(is_done); /* nor refused */
    accepted = accept(listener, NULL, NULL);
    assert_true(accepted >= 0);
    assert_int_equal(accept(listener, NULL, NULL), -1);
    close(accepted);
    close(before);
    close(after);
    close(listener);
}

TEST(test_unix_sockets)
{
    char scratch[SCRATCH_SIZE], path[SCRATCH_SIZE + 8];
    struct stat info;
    int fd;

    scratch_make(scratch);
    snprintf(path, sizeof path, "%s/s", scratch);
    fd = host_socket_open_path(path);
    assert_true(fd >= 0);
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_mode & 0777, 0660);
    assert_int_equal(host_socket_open_path(path), -1); /* somebody answers there */
    assert_int_equal(errno, EADDRINUSE);
    close(fd);
    fd = host_socket_open_path(path); /* a stale one is replaced */
    assert_true(fd >= 0);
    close(fd);
    unlink(path);
    fclose(fopen(path, "w"));
    assert_int_equal(host_socket_open_path(path), -1); /* a file is not */
    scratch_remove(scratch);
}
