#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>

#include "cert.h"
#include "host_world.h"
#include "net/host_tls.h"

static void raise_and_turn(int number)
{
    raise(number);
    for (unsigned i = 0; i < 3; i++)
        world_turn();
}

TEST_WITH(test_signals, world_open, world_close)
{
    host_signals_start(&world);
    world.log.level = LEVEL_ERROR;
    raise_and_turn(SIGHUP);
    assert_false(world.is_stopping);
    raise_and_turn(SIGPIPE); /* ignored */
    raise_and_turn(SIGXFSZ); /* same: the write that was too long fails */
    raise_and_turn(SIGTERM);
    assert_true(world.is_stopping);
    assert_int_equal(world.exit, HOST_EXIT_OK);
    host_signals_stop(&world);
}

TEST_WITH(test_sighup_reloads_the_certificates_of_the_proxy, world_open, world_close)
{
    char path[SCRATCH_SIZE + 8];

    cert_make(world_scratch, "a");
    snprintf(path, sizeof path, "%s/a.crt", world_scratch);
    host_config_set(world_config, SETTING_PROXY_TLS_LISTEN, "127.0.0.1:0", "test");
    host_config_set(world_config, SETTING_PROXY_CERTIFICATES, path, "test");
    assert_int_equal(host_setup_tls(&world), HOST_EXIT_OK);
    host_signals_start(&world);
    ev_timer_stop(world.loop, &world.look);
    assert_int_equal(
        utimensat(AT_FDCWD, path, (struct timespec[2]){{.tv_sec = 1}, {.tv_sec = 1}}, 0), 0);
    raise_and_turn(SIGHUP);
    (void)host_tls_has_changed(world.certs); /* a change counts once it is seen twice */
    assert_false(host_tls_has_changed(world.certs));
    host_signals_stop(&world);
    host_tls_close(world.certs);
    world.certs = NULL;
}
