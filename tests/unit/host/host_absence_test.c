/* host_absence_test.c: a peer that was stopped for too long starts in recovery. */
#include <sys/stat.h>

#include "test.h"

#include "host_absence.h"
#include "host_members.h"
#include "scratch.h"
#include "config/host_yaml.h"

#define HOUR_MS UINT64_C(3600000)

static bool is_long(struct host *host)
{
    bool result;

    assert_int_equal(host_absence_check(host, &result), STATUS_OK);
    return result;
}

TEST(test_a_long_absence_counts_until_recovery_ends)
{
    static struct host host;
    char path[HOST_PATH_SIZE];
    FILE *nowhere = fopen("/dev/null", "w");

    scratch_make(host.directory.path);
    host_log_init(&host.log, nowhere, LEVEL_ERROR, HOST_LOG_LOGFMT);
    host.config = host_config_new();
    host_config_set(host.config, SETTING_SYNC_ABSENCE_MAX, "2h", "test");
    host.wall_ms = 1000 * HOUR_MS;
    assert_false(is_long(&host)); /* the first start */
    host_absence_note(&host);
    host.wall_ms -= 5 * HOUR_MS; /* the clock was set back */
    assert_false(is_long(&host));
    host.wall_ms += 7 * HOUR_MS;
    assert_false(is_long(&host));
    host.wall_ms++;
    assert_true(is_long(&host));
    host.is_recovering = true;
    host_absence_note(&host);
    assert_true(is_long(&host));
    host.is_recovering = false;
    host_absence_note(&host);
    assert_false(is_long(&host));
    host_config_delete(host.config);
    host.config = host_config_new(); /* not set */
    host.wall_ms += 1000 * HOUR_MS;
    assert_false(is_long(&host));
    host_config_set(host.config, SETTING_SYNC_ABSENCE_MAX, "2h", "test");
    assert_false(is_long(&host)); /* it ran in between, without recording that */
    /* Reading a directory fails with an error other than ENOENT. */
    assert_int_equal(mkdir(host_file_path(path, host.directory.path, "alive"), 0700), 0);
    assert_int_equal(host_absence_check(&host, &(bool){false}), STATUS_IO);
    assert_int_equal(mkdir(host_file_path(path, host.directory.path, "members"), 0700), 0);
    host.seeds = (char[]){""};
    assert_int_equal(host_members_load(&host), STATUS_IO);
    host_config_delete(host.config);
    scratch_remove(host.directory.path);
    fclose(nowhere);
}
