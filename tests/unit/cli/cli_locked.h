/* cli_locked.h: what the peer of cli_fixture.h says of locks: app/free is free, app/held somebody
 * else's; app/lost cannot be renewed, and of app/mute nobody knows. */
#ifndef CLI_LOCKED_H
#define CLI_LOCKED_H

#include <string.h>

/* The body of the answer, and its status line; NULL: it is no request for a lock. */
static inline const char *locked_answer(const char *method, const char *path, const char **status)
{
    *status = "200 OK";
    if (strncmp(path, "/v1/kv/lk?", 10) == 0 && !strstr(path, "&next=second"))
        return "{\"items\":[{\"key\":\"0\",\"type\":\"value\"}],\"next\":\"second\"}";
    if (strncmp(path, "/v1/kv/lk?", 10) == 0)
        return "{\"items\":[{\"key\":\"a\",\"type\":\"table\"},{\"key\":\"b\",\"type\":\"value\"}]"
               "}";
    if (strncmp(path, "/v1/locks/", 10) != 0)
        return NULL;
    if (strstr(path, "/none"))
        *status = "401 Refused";
    else if (strcmp(method, "GET") == 0)
        return "{\"holders\":[{\"token\":\"7\",\"since\":\"2026\",\"words\":\"host-7\"}],"
               "\"queue\":[{\"token\":\"8\",\"since\":\"2027\",\"words\":\"host-8\"}]}";
    else if (strcmp(method, "POST") == 0)
        *status = strstr(path, "/held") ? "423 Locked" : "201 Created";
    else if (strcmp(method, "PUT") == 0 && strstr(path, "/lost"))
        *status = "410 Gone";
    else if (strcmp(method, "PUT") == 0 && strstr(path, "/mute"))
        *status = "503 Failed";
    return "{\"token\":\"7\",\"detail\":\"held by token 6\"}";
}

#endif
