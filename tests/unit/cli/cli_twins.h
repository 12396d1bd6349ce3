/* cli_twins.h: keys with several values, as the stub of cli_fixture.h answers them. */
#ifndef CLI_TWINS_H
#define CLI_TWINS_H

#include <stdio.h>
#include <string.h>

#define TWINS_TWO                                                                                  \
    "{\"context\":\"c2\",\"values\":[{\"type\":\"text/plain\",\"modified\":\"2026-01-02T\","       \
    "\"data\":\"milk\\neggs\\ntea\"},{\"modified\":\"2026-01-01T\","                               \
    "\"data\":\"milk\\nbread\\ntea\"}]}"
#define TWINS_MIXED                                                                                \
    "{\"context\":\"c3\",\"values\":[{\"type\":\"image/png\",\"data_b64\":\"AP9h\"},"              \
    "{\"tombstone\":true},{\"data\":\"\\u001b[2J\"}]}"

/* What a request gets, and its status; NULL: it is about something else. `head` is all of it before
 * the body. */
static inline const char *twins_answer(const char *path, const char *head, const char *body,
                                       const char **status)
{
    static char wrote[300];

    *status = "300 Multiple Choices";
    if (strcmp(path, "/v1/kv/app/split?siblings=all") == 0)
        return TWINS_TWO;
    if (strcmp(path, "/v1/kv/app/mixed?siblings=all") == 0)
        return TWINS_MIXED;
    *status = "200 OK";
    if (strcmp(path, "/v1/debug/conflicts") == 0)
        return "{\"peer\":\"peer-1\",\"keys\":[{\"ns\":\"app\",\"key\":\"split\",\"since\":\"now\"}"
               "]}";
    if (strcmp(path, "/v1/kv/app/split") != 0 && strcmp(path, "/v1/kv/app/mixed") != 0)
        return NULL;
    /* what was written, and in place of what */
    snprintf(wrote, sizeof(wrote), "{\"wrote\":\"%.6s %s %.*s\"}", head,
             strstr(head, "Gossamer-Context: c2")   ? "c2"
             : strstr(head, "Gossamer-Context: c3") ? "c3"
                                                    : "-",
             (int)strcspn(body, "\n"), body);
    return wrote;
}

#endif
