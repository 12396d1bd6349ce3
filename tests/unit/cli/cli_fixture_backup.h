/* cli_fixture_backup.h: the stub's answers to backups and restores; a part of cli_fixture.h. */
#ifndef TEST_CLI_FIXTURE_BACKUP_H
#define TEST_CLI_FIXTURE_BACKUP_H

#define FIRST_PAGE "Gossamer-Partitions: 3/8\r\nGossamer-Next: b1.AAAA\r\n"
static void (*stub_large)(int fd, const char *path);     /* answers for the namespace "large" */
static void (*stub_restored)(int fd, struct slice rows); /* replaces the next function */
static inline void stub_restore(int fd, const char *rows, size_t size)
{
    if (stub_restored)
        stub_restored(fd, slice_of(rows, size));
    else
        stub_json(fd, size == 10 ? "200 OK" : "400 Bad",
                  "{\"rows\":1,\"unchanged\":1,\"kept\":1,"
                  "\"kept_keys\":[{\"namespace\":\"n\",\"key\":\"a\"}]}");
}

/* Two pages of one row each; some namespaces do not go well. */
static inline void stub_backup(int fd, const char *path)
{
    static const char rows[2][15] = {"\1n\0\1a\0\0\0\1o", "\1m\0\1b\0\0\0\1o"};
    static unsigned later;

    if (strstr(path, "ns=nn")) /* nothing is there */
        stub_reply(fd, "200 OK", "Gossamer-Partitions: 8/8\r\n", NULL, 0);
    else if (strstr(path, "ns=large") || (stub_large && strstr(path, "degraded=true")))
        stub_large(fd, path);
    else if (strstr(path, "ns=locked"))
        stub_json(fd, "401 Refused", "{\"title\":\"No token\",\"status\":401}");
    else if (strstr(path, "ns=later") && later++ == 0)
        stub_json(fd, "503 Failed", "{\"title\":\"Too few owners\",\"status\":503}");
    else if (strstr(path, "ns=garbage"))
        stub_reply(fd, "200 OK", "Gossamer-Partitions: 8/8\r\n", "garbage", 7);
    else if (strstr(path, "after=b1.") && !strstr(path, "ns=circle"))
        stub_reply(fd, "200 OK", "Gossamer-Partitions: 8/8\r\n", rows[1], 10);
    else
        stub_reply(fd, "200 OK", FIRST_PAGE, rows[0], 10);
}

#endif
