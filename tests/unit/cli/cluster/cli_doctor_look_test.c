/* Machines, and the ways between them: each thing that can be wrong is found, and nothing else. */
#include "cli_fixture.h"
#include "cluster/cli_doctor.h"

static struct cli cli;
static struct doctor doctor;

FIXTURE(set_up)
{
    doctor = (struct doctor){.cli = &cli, .findings = json_array()};
    return 0;
}

FIXTURE(tear_down)
{
    json_decref(doctor.findings);
    return 0;
}

/* Fails unless exactly this was found since the last call. */
static void expect_found(const char *text)
{
    const char *found =
        json_string_value(json_object_get(json_array_get(doctor.findings, 0), "text"));

    assert_string_equal(found ? found : "", text);
    assert_true(json_array_size(doctor.findings) <= 1);
    json_array_clear(doctor.findings);
}

TEST_WITH(test_machines, set_up, tear_down)
{
    doctor_machine(&doctor, "a",
                   "gossamer_clock_wrong_seconds 0\ngossamer_files_max 20000\n"
                   "gossamer_disk_size_bytes 1000000000\ngossamer_disk_free_bytes 500000000\n"
                   "gossamer_store_commit_microseconds 900\n");
    expect_found("");
    doctor_machine(&doctor, "a", ""); /* it reports nothing */
    expect_found("");
    doctor_machine(&doctor, "a", "x 1\ngossamer_clock_wrong_seconds 7\n");
    expect_found("the clock of a is off by 7 s");
    doctor_find(&doctor, "warning", "", "the clock of a is 7 s ahead of that of most peers");
    doctor_machine(&doctor, "a", "x 1\ngossamer_clock_wrong_seconds 7\n");
    expect_found("the clock of a is 7 s ahead of that of most peers"); /* once is enough */
    doctor_machine(&doctor, "a", "gossamer_files_max 1024\n");
    expect_found("a can open only 1024 files and connections");
    doctor_machine(&doctor, "a",
                   "gossamer_disk_size_bytes 100000000000\ngossamer_disk_free_bytes 5000000000\n");
    expect_found("only 5.0 GB of 100.0 GB are free on the disk of a");
    doctor_machine(&doctor, "a", "gossamer_store_commit_microseconds 250000\n");
    expect_found("the disk of a takes 250 ms to commit a write");
}

static void look_at_pairs(const char *view_of_b)
{
    json_t *seen = json_pack("{s:{s:[]},s:{s:[{s:s,s:s,s:f}]}}", "a", "members", "b", "members",
                             "name", "a", "state", "alive", "rtt_ms", 1.0),
           *view = json_loads(view_of_b, 0, NULL);

    assert_non_null(view);
    json_object_set_new(json_object_get(seen, "a"), "members",
                        json_is_array(view) ? view : json_pack("[o]", view));
    doctor_pairs(&doctor, seen);
    json_decref(seen);
}

TEST_WITH(test_pairs, set_up, tear_down)
{
    look_at_pairs("{\"name\":\"b\",\"state\":\"alive\",\"rtt_ms\":0.5}");
    expect_found("");
    look_at_pairs("{\"name\":\"b\",\"state\":\"dead\"}");
    expect_found("a cannot reach b, which other peers can reach");
    look_at_pairs("{\"name\":\"b\",\"state\":\"alive\",\"rtt_ms\":1,\"blocked\":true}");
    expect_found("a blocks traffic from b");
    look_at_pairs("[{\"name\":\"b\",\"state\":\"dead\"}," /* it was replaced */
                  "{\"name\":\"b\",\"state\":\"alive\",\"blocked\":true}]");
    expect_found("a blocks traffic from b");
    look_at_pairs("{\"name\":\"b\",\"state\":\"alive\",\"since\":\"2026-01-01T00:00:00.0Z\"}");
    expect_found("a reaches b only through other peers");
    look_at_pairs("{\"name\":\"b\",\"state\":\"alive\",\"since\":\"2999-01-01T00:00:00.0Z\"}");
    expect_found(""); /* it has just come */
}

/* A cut between 25 peers and 25 others used to be 1250 lines. */
TEST_WITH(test_a_cut_is_a_line_for_each_peer, set_up, tear_down)
{
    json_t *seen =
        json_loads("{\"a\":{\"members\":[{\"name\":\"b\",\"blocked\":true},{\"name\":\"c\","
                   "\"blocked\":true}]},"
                   "\"b\":{\"members\":[{\"name\":\"a\",\"state\":\"alive\",\"rtt_ms\":1},"
                   "{\"name\":\"c\",\"state\":\"alive\",\"rtt_ms\":1}]},"
                   "\"c\":{\"members\":[{\"name\":\"a\",\"state\":\"alive\",\"rtt_ms\":1},"
                   "{\"name\":\"b\",\"state\":\"alive\",\"rtt_ms\":1}]}}",
                   0, NULL);

    doctor_pairs(&doctor, seen);
    expect_found("a blocks traffic from b, c");
    json_decref(seen);
}

/* A port that takes connections, and one that is ours and does not. */
TEST_WITH(test_ways_from_here, set_up, tear_down)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socklen_t size = sizeof(name);
    char mesh[40], text[120];
    json_t *members;

    assert_int_equal(bind(fd, (struct sockaddr *)&name, size), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&name, &size), 0);
    snprintf(mesh, sizeof(mesh), "127.0.0.1:%u", ntohs(name.sin_port));
    snprintf(text, sizeof(text), "a cannot be reached from here at %s: Connection refused", mesh);
    members = json_pack("[{s:s,s:s,s:s}]", "name", "a", "state", "alive", "mesh", mesh);
    doctor.members = members;
    doctor_network(&doctor);
    expect_found(text);
    assert_int_equal(listen(fd, 1), 0);
    doctor_network(&doctor);
    expect_found("");
    close(fd);
    json_decref(members);
}
