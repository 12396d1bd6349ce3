/* host_services_test.c: what files register, and what becomes of it when they change. */
#include <sys/stat.h>

#include "hash.h"
#include "checks/host_services.h"
#include "core/host_flow.h"
#include "host_world.h"

static char directory[SCRATCH_SIZE + 16];
static char asked[1024]; /* "put web-80, remove db" */
static enum status answered;
static uint64_t stamp;

/* The node registers and takes out at once. */
static void answer(struct node *node, const struct event *event, struct effects *effects)
{
    const struct op *op = &event->request.op;
    const struct result result = {.kind = OP_SERVICE, .status = answered};
    struct message_service told = {.home = id_prefix(&world.directory.identity.id),
                                   .id = op->service.id,
                                   .stamp = ++stamp,
                                   .record = op->service.record};
    const struct catalog_instance *known;

    (void)node;
    (void)effects;
    if (event->kind != EVENT_REQUEST)
        return;
    snprintf(asked + strlen(asked), sizeof asked - strlen(asked), "%s%s %.*s", asked[0] ? ", " : "",
             op->service.step == SERVICE_PUT ? "put" : "remove", (int)op->service.id.size,
             op->service.id.data);
    if (op->service.step == SERVICE_REMOVE) {
        known = catalog_find(world_catalog, told.home, op->service.id);
        told.record = known->record;
        told.flags = SERVICE_GONE;
    }
    if (answered == STATUS_OK)
        assert_int_equal(catalog_take(world_catalog, &told), STATUS_OK);
    assert_true(host_flow_reply(&world, event->request.ticket, &result));
}

static void put(const char *name, const char *text)
{
    char path[SCRATCH_SIZE + 64];
    FILE *file;

    snprintf(path, sizeof path, "%s/%s", directory, name);
    file = fopen(path, "we");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void drop(const char *name)
{
    char path[SCRATCH_SIZE + 64];

    snprintf(path, sizeof path, "%s/%s", directory, name);
    assert_int_equal(unlink(path), 0);
}

static void expect(const char *wanted)
{
    asked[0] = 0;
    host_services_read(world.services);
    assert_string_equal(asked, wanted);
}

FIXTURE(services_open)
{
    world_catalog = catalog_new();
    world_open(state);
    answered = STATUS_OK;
    snprintf(directory, sizeof directory, "%s/services.d", world_scratch);
    assert_int_equal(mkdir(directory, 0700), 0);
    host_config_set(world_config, SETTING_SERVICES_DIR, directory, "test");
    world_node.answer = answer;
    world.services = host_services_open(&world);
    return 0;
}

FIXTURE(services_close)
{
    host_services_close(world.services);
    world_close(state);
    catalog_delete(world_catalog);
    return 0;
}

TEST_WITH(test_what_files_say_is_registered_and_goes_with_them, services_open, services_close)
{
    put("web.yaml", "name: web\nport: 80\nchecks:\n  - http: /health\n    interval: 5s\n");
    put("two.json", "{\"services\":[{\"name\":\"db\"},{\"name\":\"mq\",\"port\":5672}]}");
    put("notes.txt", "name: none\n");
    expect("put db, put mq-5672, put web-80");
    expect("");
    put("two.json", "[{\"name\":\"db\",\"tags\":[\"new\"]}]");
    expect("put db, remove mq-5672");
    drop("web.yaml");
    expect("remove web-80");
}

TEST_WITH(test_a_mistake_takes_nothing_out, services_open, services_close)
{
    put("web.yaml", "name: web\nport: 80\n");
    put("db.yaml", "name: db\n");
    expect("put db, put web-80");
    put("web.yaml", "name: web\nprt: 80\n");
    drop("db.yaml");
    expect("remove db");
    put("web.yaml", "name: [\n");
    expect("");
    put("web.yaml", "name: web\nport: 80\n");
    expect("");
}

TEST_WITH(test_files_are_read_as_people_save_them, services_open, services_close)
{
    char path[SCRATCH_SIZE + 64];

    put("a.YML", "name: one\n---\n# nothing\n---\nname: two\n");
    expect("put one, put two");
    assert_string_equal(host_services_problem(world.services), "");
    put("a.YML", "# later\n"); /* it names none any more */
    expect("remove two, remove one");
    put("b.yaml", "name: web\nmeta: {owner: M\xfcller}\n");
    expect("");
    assert_non_null(
        strstr(host_services_problem(world.services), "not valid UTF-8: save it as UTF-8"));
    drop("b.yaml");
    put("web.yaml.txt", "name: web\n");
    expect("");
    assert_non_null(strstr(host_services_problem(world.services), "web.yaml.txt was ignored"));
    drop("web.yaml.txt");
    snprintf(path, sizeof path, "%s/pipe.yaml", directory);
    assert_int_equal(mkfifo(path, 0600), 0);
    expect(""); /* and does not wait for somebody who writes */
    assert_non_null(strstr(host_services_problem(world.services), "not a regular file"));
    drop("pipe.yaml");
    put("c.json", "[{\"name\":\"x\"},{\"name\":\"y\",\"port\":\"http\"}]");
    expect("");
    assert_non_null(strstr(host_services_problem(world.services), "service 2 of the list: "));
}

static void expect_problem(const char *text, const char *wanted)
{
    put("web.yaml", text);
    expect("");
    if (!strstr(host_services_problem(world.services), wanted))
        fail_msg("%s", host_services_problem(world.services));
}

TEST_WITH(test_quotes_make_no_difference, services_open, services_close)
{
    put("web.yaml", "name: 80\nport: \"8080\"\nweight: '2'\ntags: [1, true]\n"
                    "meta: {port: 1, version: 1.10}\nchecks: [{tcp: \"true\", fails: \"3\"}]\n");
    expect("put 80-8080");
    put("web.yaml", "name: \"80\"\nport: 8080\nweight: 2\ntags: [\"1\", \"true\"]\n"
                    "meta: {port: \"1\", version: \"1.10\"}\nchecks: [{tcp: true, fails: 3}]\n");
    expect(""); /* the same registration */
    assert_string_equal(host_services_problem(world.services), "");
}

TEST_WITH(test_mistakes_are_named, services_open, services_close)
{
    put("web.yaml", "name: web\n");
    expect("put web");
    expect_problem("", "the file is empty");
    expect_problem("name: web\nchecks:\n\t- tcp: true\n", "line 3 begins with a tab");
    expect_problem("name: \xe2\x80\x9cweb\xe2\x80\x9d\n", "has curly quotes: write it without");
    expect_problem("// web\n{\"name\": \"web\"}\n", "line 1 begins with //");
    expect_problem("name:\xc2\xa0web\nport: 80\n", "line 1 has a no-break space");
    expect_problem("name: web 1\n", "the name \"web 1\" has a space");
    expect_problem("name:\nport: 8080\n", "the name is empty");
    expect_problem("- {name: \"\"}\n", "the name is empty");
    expect_problem("name: web\nport: \"80x\"\n", "a number from 0 to 65535");
    expect_problem("- name: a\n- name: web 1\n", "the name \"web 1\" has a space");
    expect_problem("services:\n  - {name: web 1}\n", "the name \"web 1\" has a space");
    expect_problem("name: web\nport: [\n", "line 3, column 1");
}

TEST_WITH(test_each_file_with_a_mistake_is_named, services_open, services_close)
{
    char name[16];

    for (unsigned i = 10; i < 21; i++) {
        snprintf(name, sizeof name, "%u.yaml", i);
        put(name, "name: web\nprt: 80\n");
    }
    expect("");
    assert_non_null(strstr(host_services_problem(world.services), "10.yaml: unknown field"));
    for (unsigned i = 11; i < 21; i++) {
        snprintf(name, sizeof name, " %u.yaml", i);
        assert_non_null(strstr(host_services_problem(world.services), name));
    }
    for (unsigned i = 21; i < 100; i++) {
        snprintf(name, sizeof name, "%u.yaml", i);
        put(name, "name: web\nprt: 80\n");
    }
    expect("");
    assert_non_null(strstr(host_services_problem(world.services), " ..."));
}

/* A folder may be away for a moment: not mounted, or just being replaced. */
TEST_WITH(test_a_folder_that_is_away_takes_nothing_out, services_open, services_close)
{
    char other[SCRATCH_SIZE + 64];

    put("web.yaml", "name: web\n");
    expect("put web");
    snprintf(other, sizeof other, "%s/off", world_scratch);
    assert_int_equal(rename(directory, other), 0);
    expect("");
    assert_non_null(
        strstr(host_services_problem(world.services), "its existing registrations are unchanged"));
    assert_int_equal(rename(other, directory), 0);
    expect("");
}

TEST_WITH(test_two_files_with_one_id, services_open, services_close)
{
    put("a.yaml", "name: web\nport: 80\ntags: [a]\n");
    put("b.yaml", "name: web\nport: 80\ntags: [b]\n");
    expect("put web-80");
    expect("");
    drop("a.yaml");
    expect("put web-80");
    put("a.yaml", "name: other\nid: web-80\n"); /* it was there first, whatever the order */
    expect("");
    assert_non_null(strstr(host_services_problem(world.services), "a.yaml has the id web-80 that"));
}

TEST_WITH(test_files_are_checked_without_registering, services_open, services_close)
{
    asked[0] = 0;
    put("a.yaml", "name: web\nport: 80\n");
    assert_true(host_services_check(&world));
    put("b.yaml", "name: web\nport: 80\n"); /* has the same id */
    assert_false(host_services_check(&world));
    drop("b.yaml");
    put("c.yaml", "name: x\nprt: 80\n");
    assert_false(host_services_check(&world));
    assert_string_equal(asked, "");
    drop("c.yaml");
    put("a.yaml~", "what an editor leaves");
    put("README", "");
    put("notes.txt", ""); /* is named, and no mistake */
    assert_true(host_services_check(&world));
    expect("put web-80");
    assert_non_null(strstr(host_services_problem(world.services), "notes.txt was ignored"));
}

TEST_WITH(test_what_was_refused_is_tried_again, services_open, services_close)
{
    put("a.yaml", "name: web\n");
    answered = STATUS_READ_ONLY;
    expect("put web");
    answered = STATUS_OK;
    expect("put web");
    expect("");
}
