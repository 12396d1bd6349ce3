/* cli_services.h: what the peer of cli_fixture.h says of services and routes: there is one instance
 * of one service, and what changes it is answered if it is spelled like this. NULL: it is not. */
#ifndef CLI_SERVICES_H
#define CLI_SERVICES_H

#include <stdio.h>
#include <string.h>

static const char *const services_good[] = {
    ("PATCH /v1/services/web/web-80 {\"port\":80,\"tags\":[\"a\",\"b\"],\"checks\":[{\"http\":"
     "\"/health\",\"interval\":\"5s\"},{\"tcp\":true,\"interval\":\"5s\"},{\"ttl\":\"9s\"}]}"),
    "PATCH /v1/services/slow/slow-80 {\"port\":80,\"checks\":[{\"tcp\":true}]}",
    "PATCH /v1/services/web/one {\"port\":80,\"checks\":[]}",
    "POST /v1/services/web/web-80/drain?wait=5000ms ",
    "POST /v1/services/web/web-80/drain ",
    "DELETE /v1/services/web/web-80/drain ",
    "POST /v1/services/web/web-80/maintenance?reason=new%20disk&peer=peer-2 ",
    "DELETE /v1/services/web/web-80/maintenance ",
    "PUT /v1/services/web/web-80/health?state=warning&output=slow ",
    "PUT /v1/services/web/web-80/load?load=75 ",
    "DELETE /v1/services/web/web-80 ",
    "POST /v1/services/db/main/drain?wait=5000ms ",
    "POST /v1/services/db/main/maintenance ",
    "DELETE /v1/services/db/main/maintenance ",
    "DELETE /v1/services/db/main ",
    "POST /v1/services/shop/master/maintenance ",
    "DELETE /v1/services/web/d?peer=peer-1 ",
    "DELETE /v1/services/api/d?peer=peer-2 ",
    "PATCH /v1/routes/shop.example-api {\"host\":\"shop.example\",\"service\":\"shop\","
    "\"sticky\":true,\"path\":\"/api/\",\"policy\":\"latency\"}",
    "PATCH /v1/routes/any {\"host\":\"*\",\"service\":\"shop\"}",
    "PATCH /v1/routes/tcp-5432 {\"service\":\"postgres\",\"tcp\":5432}",
    "PATCH /v1/routes/tcp-5431 {\"service\":\"postgres\",\"tcp\":5431}",
    "PATCH /v1/routes/a-b {\"host\":\"A\",\"service\":\"a\",\"path\":\"/b\"}",
    "PATCH /v1/routes/a-b-2 {\"host\":\"a-b\",\"service\":\"b\"}",
    "PATCH /v1/routes/b {\"host\":\"b\",\"service\":\"b\",\"key\":\"X\"}",
    "DELETE /v1/routes/any "};

static inline const char *services_answer(const char *method, const char *path, const char *body)
{
    static const char *const shown[][2] = {
        {"/v1/routes", "{\"routes\":[{\"id\":\"s\",\"host\":\"shop.example\",\"rate\":\"100/s\"},"
                       "{\"id\":\"a-b\",\"host\":\"a\",\"path\":\"/b\",\"key\":\"K\","
                       "\"service\":\"shop\",\"writes\":\"master\"}]}"},
        {"/v1/services/db",
         "{\"name\":\"db\",\"instances\":[{\"draining\":true},{\"health\":\"critical\"}]}"},
        {"/v1/services/db/main/drain",
         "{\"health\":\"critical\",\"checks\":[{\"id\":\"tcp\",\"output\":\"refused\"}]}"},
        {"/v1/services/shop", "{\"name\":\"shop\",\"instances\":[{\"tags\":[\"copy\"]}]}"},
        {"/v1/services/web/web-80/drain?wait=2000ms", "{\"open_requests\":1}"},
        {"/v1/services/web/web-80/drain?wait=1500ms", "{}"},
        {"/v1/services/postgres", "{\"instances\":[]}"},
        {"/v1/services/web",
         "{\"healthy\":1,\"load\":95,\"instances\":[{\"id\":\"web-80\"},{\"id\":"
         "\"web-80\",\"peer\":\"peer-1\",\"health\":\"critical\",\"checks\":[{"
         "\"id\":\"http\",\"health\":\"critical\",\"output\":"
         "\"HTTP/1.1 500 Oh\"}]}]}"},
        {"/v1/services/again/web-80",
         "{\"id\":\"web-80\",\"peer\":\"peer-1\",\"checks\":[{\"output\":\"404\"}]}"},
        {"/v1/services/again",
         "{\"changed\":7,\"instances\":[{\"id\":\"web-80\",\"peer\":\"peer-1\","
         "\"health\":\"critical\",\"checks\":[{\"output\":\"404\"}]}]}"},
        {"/v1/services/again?wait=1s&since=7", "{\"changed\":8,\"instances\":[{\"id\":\"web-80\","
                                               "\"peer\":\"peer-1\",\"health\":\"passing\","
                                               "\"checks\":[{\"output\":\"200\"}]}]}"},
        {"/v1/services/remote", "{\"instances\":[],\"partial\":true}"},
        {"/v1/services/slow", "{\"changed\":7}"},
        {"/v1/services/slow?wait=1s&since=7", "{\"changed\":7}"},
        {"/v1/services",
         "{\"services\":[{\"name\":\"web\",\"instances\":[{\"service\":\"web\",\"id\":"
         "\"web-80\",\"peer\":\"peer-1\",\"address\":\"10.0.0.1\",\"port\":80,\"health\":"
         "\"critical\",\"tags\":[\"a\",\"b\"],\"checks\":[{\"id\":\"http\",\"health\":"
         "\"critical\",\"output\":\"HTTP/1.1 500 Oh\"}]},{\"id\":\"d\",\"peer\":\"peer-1\"}]},"
         "{\"name\":\"db\",\"instances\":[{\"id\":\"main\"}]},"
         "{\"name\":\"shop\",\"instances\":[{\"id\":\"master\"}]},"
         "{\"name\":\"api\",\"instances\":[{\"id\":\"d\",\"peer\":\"peer-2\"}]},"
         "{\"name\":\"app\",\"instances\":[{\"id\":\"e\",\"peer\":\"peer-2\"},{\"id\":\"e\","
         "\"peer\":\"peer-3\"}]}],\"changed\":7}"}};
    char asked[8192];

    snprintf(asked, sizeof(asked), "%s %s %s", method, path, body);
    for (unsigned i = 0; i < sizeof(services_good) / sizeof(services_good[0]); i++)
        if (strcmp(asked, services_good[i]) == 0)
            return strstr(body, "\"checks\":[{")
                       ? "{\"id\":\"web-80\",\"peer\":\"peer-1\",\"checks\":[{}]}"
                       : "{}";
    for (unsigned i = 0; i < sizeof(shown) / sizeof(shown[0]); i++)
        if (strcmp(path, shown[i][0]) == 0)
            return shown[i][1];
    return NULL;
}

#endif
