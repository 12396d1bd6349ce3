/* cli_ui.c: where the page for browsers is. It is opened where somebody sits at a terminal of a
 * desktop, or BROWSER names one, as xdg-open takes it; over SSH and in scripts the address is all
 * there is to say. */
#include "cli_room.h"

#include <stdlib.h>
#include <unistd.h>

static void ui_open(const char *url)
{
    static const char *const signs[] = {"DISPLAY", "WAYLAND_DISPLAY", "BROWSER"};
    bool has_browser = false;

    for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++)
        has_browser |= getenv(signs[i]) && getenv(signs[i])[0];
    if (!isatty(STDOUT_FILENO) || !has_browser)
        return;
    if (fork() == 0) {
        (void)setsid(); /* a browser outlives the terminal */
        if (freopen("/dev/null", "w", stdout) && freopen("/dev/null", "w", stderr))
            (void)execlp("xdg-open", "xdg-open", url, (char *)NULL);
        _exit(127);
    }
}

int cli_ui(struct cli *cli)
{
    struct cli_peer peers[CLI_ADDRESSES_MAX];
    static char address[300];
    struct cli remote = *cli;
    char url[300];

    cli_reach_peers(&remote);
    if (remote.token != cli->token) { /* `gossamer init` has set up this machine */
        json_auto_t *self = cli_get_quietly(cli, "/v1/self");
        const json_t *own = json_object_get(self, "addresses");
        const char *mesh = CLI_TEXT(own, "advertised"), *port = strrchr(mesh, ':');

        snprintf(address, sizeof(address), "https://%.*s:%s", port ? (int)(port - mesh) : 0, mesh,
                 CLI_TEXT(own, "http_port"));
        cli->addresses = port ? address : cli->addresses;
    }
    if (cli_peers_parse(cli->addresses, peers) == 0)
        return CLI_USAGE;
    if (peers[0].socket[0])
        return cli_fail(CLI_USAGE,
                        "pass --addr with the HTTP address that `gossamer members` shows, and "
                        "start it with https:// if the peer uses TLS",
                        "a browser cannot open %s", peers[0].socket);
    snprintf(url, sizeof(url), "%s/ui/", peers[0].base);
    if (cli->is_json)
        return cli_put_json(json_pack("{s:s}", "url", url));
    puts(url);
    fflush(stdout);
    ui_open(url);
    return CLI_DONE;
}
