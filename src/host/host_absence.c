#include "host_absence.h"

#include <fcntl.h>
#include <unistd.h>

#include "bytes.h"

#define ALIVE_NAME "alive"
#define ALIVE_EVERY_S 60.

enum status host_absence_check(struct host *host, bool *is_long)
{
    uint64_t max_ms = host_config_number(host->config, SETTING_SYNC_ABSENCE_MAX), then_ms;
    char path[HOST_PATH_SIZE];
    uint8_t bytes[8];
    enum status status;
    size_t size;

    *is_long = false;
    if (!host_file_path(path, host->directory.path, ALIVE_NAME))
        return STATUS_OK;
    if (max_ms == 0) {
        (void)unlink(path); /* it would be out of date when the setting comes back */
        return STATUS_OK;
    }
    status = host_file_read(path, bytes, sizeof bytes, &size);
    if (status != STATUS_OK && status != STATUS_MISSING && status != STATUS_TOO_LARGE) {
        host_log(&host->log, LEVEL_ERROR, "cannot read %s: %s", path, status_text(status));
        return status;
    }
    if (status != STATUS_OK || size != sizeof bytes)
        return STATUS_OK;
    then_ms = bytes_load_u64(bytes);
    if (host->wall_ms <= then_ms || host->wall_ms - then_ms <= max_ms)
        return STATUS_OK;
    host_log(&host->log, LEVEL_WARN,
             "this peer was stopped for %llu hours, longer than sync.absence_max; it will "
             "resynchronize its data before it serves reads",
             (unsigned long long)((host->wall_ms - then_ms) / 3600000u));
    *is_long = true;
    return STATUS_OK;
}

/* There is no fsync, which would block the loop. A lost write makes the absence look longer. */
void host_absence_note(struct host *host)
{
    char path[HOST_PATH_SIZE];
    uint8_t bytes[8];
    int fd;

    if (host_config_number(host->config, SETTING_SYNC_ABSENCE_MAX) == 0 || host->is_recovering ||
        !host_file_path(path, host->directory.path, ALIVE_NAME))
        return;
    bytes_store_u64(bytes, host->wall_ms);
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0 || write(fd, bytes, sizeof bytes) != (ssize_t)sizeof bytes)
        host_log(&host->log, LEVEL_WARN, "sync.absence_max: cannot write %s", path);
    if (fd >= 0)
        close(fd);
}

static void absence_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    (void)loop;
    (void)events;
    host_absence_note(watcher->data);
}

void host_absence_start(struct host *host)
{
    host_absence_note(host);
    ev_timer_init(&host->alive, absence_on_timer, ALIVE_EVERY_S, ALIVE_EVERY_S);
    host->alive.data = host;
    if (host_config_number(host->config, SETTING_SYNC_ABSENCE_MAX) > 0)
        ev_timer_start(host->loop, &host->alive);
}
