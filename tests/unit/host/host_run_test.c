/* The whole daemon in this process, from settings to exit status. */
#include <pthread.h>
#include <signal.h>
#include <sodium.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "test.h"
#include "config/host_config.h"
#include "scratch.h"
#include "config/host_yaml.h"

static char scratch[SCRATCH_SIZE], socket_path[SCRATCH_SIZE + 16];
static int supervisor; /* what $NOTIFY_SOCKET reaches */

static void listen_for_words(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    (void)snprintf(address.sun_path, sizeof address.sun_path, "%s/notify", scratch);
    supervisor = socket(AF_UNIX, SOCK_DGRAM, 0);
    assert_int_equal(bind(supervisor, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(setenv("NOTIFY_SOCKET", address.sun_path, 1), 0);
}

static struct host_config *make_config(void)
{
    struct host_config *config = host_config_new();
    char listen[SCRATCH_SIZE + 32];

    snprintf(socket_path, sizeof socket_path, "%s/api.sock", scratch);
    snprintf(listen, sizeof listen, "unix:%s", socket_path);
    host_config_set(config, SETTING_STORAGE_DIR, scratch, "test");
    host_config_set(config, SETTING_STORAGE_ENGINE, "memory", "test");
    host_config_set(config, SETTING_MESH_LISTEN, "127.0.0.1:0", "test");
    host_config_set(config, SETTING_HTTP_LISTEN, listen, "test");
    host_config_set(config, SETTING_LOG_LEVEL, "error", "test");
    return config;
}

static int connect_path(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);

    memcpy(address.sun_path, socket_path, strlen(socket_path));
    if (connect(fd, (struct sockaddr *)&address, sizeof address) == 0)
        return fd;
    close(fd);
    return -1;
}

/* A supervisor that waits until the peer says it serves, asks whether that is so, and ends it. */
static void *client(void *context)
{
    static const char request[] = "GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n";
    char *answer = context, word[16] = "";
    int fd;

    if (recv(supervisor, word, sizeof word - 1, 0) < 0 || strcmp(word, "READY=1") != 0)
        return NULL;
    fd = connect_path();
    if (send(fd, request, sizeof request - 1, 0) > 0 && recv(fd, answer, 99, 0) < 0)
        answer[0] = 0;
    kill(getpid(), SIGTERM);
    close(fd);
    return NULL;
}

TEST(test_life)
{
    struct host_config *config;
    char answer[100] = "";
    pthread_t thread;

    scratch_make(scratch);
    config = make_config();
    listen_for_words();
    assert_int_equal(pthread_create(&thread, NULL, client, answer), 0);
    assert_int_equal(host_run(config), HOST_EXIT_OK);
    pthread_join(thread, NULL);
    close(supervisor);
    unsetenv("NOTIFY_SOCKET");
    assert_int_equal(strncmp(answer, "HTTP/1.1 200", 12), 0);
    host_config_delete(config);
    scratch_remove(scratch);
}

TEST(test_refusals)
{
    struct host_config *config;

    scratch_make(scratch);
    config = make_config();
    host_config_set(config, SETTING_MESH_SECRET_FILE, "/nonexistent/key", "test");
    assert_int_equal(host_run(config), HOST_EXIT_CONFIG);
    host_config_clear(config, SETTING_MESH_SECRET_FILE, NULL);
    host_config_set(config, SETTING_HTTP_LISTEN, "0.0.0.0:1", "test");
    assert_int_equal(host_run(config), HOST_EXIT_CONFIG);
    host_config_set(config, SETTING_HTTP_LISTEN, "127.0.0.1:0", "test");
    host_config_set(config, SETTING_STORAGE_DIR, "/dev/null/x", "test");
    assert_int_not_equal(host_run(config), HOST_EXIT_OK);
    host_config_delete(config);
    scratch_remove(scratch);
}
