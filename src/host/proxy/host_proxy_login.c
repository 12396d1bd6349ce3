/* host_proxy_login.c: verifies passwords outside the event loop. Only one check runs at a time, so
 * password guessing can occupy at most one core. The queue is the list of waiting clients: after
 * each check they all try again, and the first one without a result starts the next check. */
#include <pthread.h>
#include <stdlib.h>

#include "host_proxy.h"

#define LOGIN_WAITERS_MAX 256u /* limits the work after each check */

struct host_proxy_verifier {
    ev_async finished;
    struct ev_loop *loop;
    pthread_t thread;
    struct proxy_login login;
    enum status result;
};

static void *login_thread(void *context)
{
    struct host_proxy_verifier *verifier = context;
    const struct proxy_login *login = &verifier->login;

    verifier->result = route_password_verify(slice_of(login->hash, login->hash_size),
                                             slice_of(login->password, login->password_size));
    ev_async_send(verifier->loop, &verifier->finished);
    return NULL;
}

static void login_free(struct host_proxy_verifier *verifier)
{
    ev_async_stop(verifier->loop, &verifier->finished);
    explicit_bzero(&verifier->login, sizeof verifier->login);
    free(verifier);
}

void host_proxy_login_close(struct host_proxy *proxy)
{
    struct host_proxy_verifier *verifier = proxy->verifier;

    if (!verifier)
        return;
    (void)pthread_join(verifier->thread, NULL);
    if (verifier->result != STATUS_MEMORY)
        proxy_login_remember(proxy->table, &verifier->login, verifier->result == STATUS_OK);
    proxy->verifier = NULL;
    login_free(verifier);
}

static void login_on_finished(struct ev_loop *loop, ev_async *watcher, int events)
{
    struct host_proxy *proxy = watcher->data;

    (void)loop;
    (void)events;
    host_proxy_login_close(proxy);
    list_each_safe (struct host_proxy_client, client, &proxy->waits[PROXY_WAIT_LOGIN],
                    timed.in_waits)
        host_proxy_client_turn(client);
}

static bool login_start(struct host_proxy *proxy, const struct proxy_login *login)
{
    struct host_proxy_verifier *verifier = calloc(1, sizeof *verifier);

    if (!verifier)
        return false;
    verifier->loop = proxy->host->loop;
    verifier->login = *login;
    ev_async_init(&verifier->finished, login_on_finished);
    verifier->finished.data = proxy;
    ev_async_start(verifier->loop, &verifier->finished);
    if (pthread_create(&verifier->thread, NULL, login_thread, verifier) != 0) {
        login_free(verifier);
        return false;
    }
    proxy->verifier = verifier;
    return true;
}

bool host_proxy_login_wait(struct host_proxy_client *client, const struct proxy_login *login)
{
    struct host_proxy *proxy = client->proxy;
    bool is_waiting = client->timed.wait == PROXY_WAIT_LOGIN;
    bool is_running = /* this very check, which ends the wait of all who share it */
        proxy->verifier && memcmp(proxy->verifier->login.key, login->key, sizeof login->key) == 0;

    if (client->is_login_late ||
        (!is_waiting && !is_running &&
         list_count(&proxy->waits[PROXY_WAIT_LOGIN]) >= LOGIN_WAITERS_MAX) ||
        (!proxy->verifier && !login_start(proxy, login)))
        return false;
    if (!is_waiting)
        host_proxy_wait(proxy, &client->timed, PROXY_WAIT_LOGIN);
    return true;
}
