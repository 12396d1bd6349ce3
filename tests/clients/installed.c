/* installed PORT CA_FILE OTHER_CA_FILE: uses the C client over TLS (packages.py). */
#undef NDEBUG
#include <assert.h>
#include <string.h>

#include "gossamer.h"

/* The first value comes from the listing. The second arrives through the stream, which is a
 * separate connection. */
static bool on_change(void *writer, const char *key, const struct gossamer_bytes *value)
{
    if (strcmp(value->data, "second") == 0)
        return false;
    assert(gossamer_put(writer, key, gossamer_text("second"), NULL) == GOSSAMER_OK);
    return true;
}

int main(int count, char **arguments)
{
    struct gossamer_options options = {.peers = arguments[1], .ca_file = arguments[2]};
    struct gossamer *store = gossamer_open("c", &options), *writer = gossamer_open("c", &options);

    assert(count == 4);
    assert(gossamer_put(writer, "key", gossamer_text("first"), NULL) == GOSSAMER_OK);
    assert(gossamer_watch(store, "", on_change, writer) == GOSSAMER_OK);
    gossamer_close(writer);
    gossamer_close(store);

    options.ca_file = arguments[3];
    options.patience_ms = 3600000; /* would outlast the test's time limit if it were retried */
    store = gossamer_open("c", &options);
    assert(gossamer_delete(store, "key") == GOSSAMER_SILENT);
    assert(strstr(gossamer_error(store), "certificate"));
    gossamer_close(store);
    return 0;
}
