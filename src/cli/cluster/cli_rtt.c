/* cli_rtt.c: round-trip times between peers. Each peer measures its own, so all are queried. */
#include "cli_room.h"

/* Returns one row for each pair of peers, given the responses of the peers by name. */
static json_t *rtt_rows(json_t *responses)
{
    json_auto_t *peers = json_array();
    json_t *rows = json_array(), *peer, *row;
    const char *name;
    size_t at, i;

    json_object_foreach (responses, name, peer)
        (void)json_array_append(peers, peer);
    (void)cli_by_name(peers, "peer");
    json_array_foreach (peers, at, peer) {
        json_array_foreach (json_object_get(peer, "to"), i, row) {
            json_object_set(row, "from", json_object_get(peer, "peer"));
            json_array_append(rows, row);
        }
    }
    return rows;
}

int cli_rtt(struct cli *cli)
{
    static const struct cli_column columns[] = {{"FROM", "from", false},
                                                {"TO", "peer", false},
                                                {"RTT MS", "rtt_ms", true},
                                                {"DEVIATION MS", "deviation_ms", true}};
    json_auto_t *responses = NULL;
    unsigned silent;
    int code = cli_each_peer(cli, "/v1/rtt", &responses, &silent);
    json_auto_t *rows = rtt_rows(responses);

    if (code == CLI_DONE)
        code = cli->is_json ? cli_put_json(json_incref(rows)) : cli_table(rows, COLUMNS(columns));
    return code == CLI_DONE ? cli_report_silent(silent) : code;
}
