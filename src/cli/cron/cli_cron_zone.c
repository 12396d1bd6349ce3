/* cli_cron_zone.c: time zones from the system's database, through the C library. */
#include "cli_cron.h"

#include <stdlib.h>
#include <time.h>

/* The C library silently treats an unknown zone as UTC, so the file is checked first. Names start
 * with a capital, which excludes paths, `localtime` and the leap second zones in `right/`. */
bool cron_zone_select(const char *name)
{
    const char *folder = getenv("TZDIR");
    char value[CLI_URL_MAX] = "UTC0", magic[4];
    bool is_known = strcmp(name, "UTC") == 0;

    if (!is_known && name[0] >= 'A' && name[0] <= 'Z' && !strchr(name, '.')) {
        FILE *file;

        snprintf(value, sizeof(value), ":%s/%s",
                 folder && folder[0] == '/' ? folder : "/usr/share/zoneinfo", name);
        file = fopen(value + 1, "re");
        is_known = file && fread(magic, 4, 1, file) == 1 && memcmp(magic, "TZif", 4) == 0;
        if (file)
            (void)fclose(file);
    }
    if (!is_known || setenv("TZ", value, 1) != 0)
        return false;
    tzset();
    return true;
}

long cron_zone_offset(int64_t time)
{
    struct tm local;

    return localtime_r(&(time_t){time}, &local) ? local.tm_gmtoff : 0;
}
