#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "test.h"
#include "os/host_notify.h"
#include "scratch.h"

TEST(test_one_datagram)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char scratch[SCRATCH_SIZE], room[64] = "";
    int fd = socket(AF_UNIX, SOCK_DGRAM, 0);

    scratch_make(scratch);
    snprintf(address.sun_path, sizeof address.sun_path, "%s/notify", scratch);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
    setenv("NOTIFY_SOCKET", address.sun_path, 1);
    host_notify("READY=1");
    assert_int_equal(recv(fd, room, sizeof room, MSG_DONTWAIT), 7);
    assert_string_equal(room, "READY=1");
    setenv("NOTIFY_SOCKET", "relative", 1);
    host_notify("READY=1");
    unsetenv("NOTIFY_SOCKET");
    host_notify("READY=1"); /* no supervisor: nothing happens */
    assert_int_equal(recv(fd, room, sizeof room, MSG_DONTWAIT), -1);
    close(fd);
    scratch_remove(scratch);
}
