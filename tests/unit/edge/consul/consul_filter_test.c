/* consul_filter_test.c: filters as Traefik, Prometheus and people write them. */
#include "consul/consul_impl.h"
#include "test.h"

static const char fields[] = "ServiceName:s ServiceTags:l ServicePort:n ServiceMeta:m "
                             "Checks:l Checks.Status:s ServiceWeights.Passing:n";

static json_t *row;

FIXTURE(setup)
{
    row = json_loads("{\"ServiceName\":\"web\",\"ServiceTags\":[\"v1\",\"a b\"],"
                     "\"ServicePort\":8080,\"ServiceMeta\":{\"env\":\"prod\",\"a-b.c\":\"1\"},"
                     "\"ServiceWeights\":{\"Passing\":3},"
                     "\"Checks\":[{\"Status\":\"passing\"},{\"Status\":\"critical\"}]}",
                     0, NULL);
    return row == NULL;
}

FIXTURE(teardown)
{
    json_decref(row);
    return 0;
}

static bool fits(const char *text)
{
    struct edge_fault fault;

    if (!consul_filter_check(&fault, slice_text(text), fields))
        fail_msg("%s: %s", text, fault.detail);
    return consul_filter_fits(slice_text(text), row);
}

TEST_ANEW(test_what_fits)
{
    static const char *const yes[] = {
        "",
        "ServiceName == web",
        "ServiceName == \"web\"",
        "ServiceName!=`db`",
        "ServicePort == 8080",
        "ServiceWeights.Passing == \"3\"",
        "ServiceTags contains \"v1\"",
        "\"a b\" in ServiceTags",
        "v2 not in ServiceTags",
        "ServiceTags not contains v2",
        "ServiceTags is not empty",
        "ServiceMeta.env == prod",
        "ServiceMeta[\"a-b.c\"] == \"1\"",
        "ServiceMeta contains env",
        "ServiceMeta.other != x",
        "ServiceMeta.other is empty",
        "ServiceName contains \"e\"",
        "not ServiceTags is empty",
        "Checks.Status == critical",
        "Checks.Status != critical", /* one of them is not */
        "ServiceName == db or ServicePort == 8080 and ServiceTags contains v1",
        "(ServiceName == db or ServicePort == 8080) and not (ServiceTags contains v2)",
        "not ServiceName == db and ServiceName == web",
    };
    static const char *const no[] = {
        "ServiceName == db",
        "ServiceName == \"web \"",
        "ServiceMeta.other == x",
        "v1 not in ServiceTags",
        "not (ServiceName == web or ServiceName == db)",
        "(ServiceName == web or ServiceName == db) and ServicePort == 1",
        "ServiceName == web and ServicePort == 1",
        "Checks.Status == warning",
    };

    for (size_t i = 0; i < sizeof yes / sizeof yes[0]; i++)
        if (!fits(yes[i]))
            fail_msg("does not fit: %s", yes[i]);
    for (size_t i = 0; i < sizeof no / sizeof no[0]; i++)
        if (fits(no[i]))
            fail_msg("fits: %s", no[i]);
}

TEST(test_what_is_refused)
{
    static const char *const bad[][2] = {
        {"ServiceNam == web", "no field ServiceNam"},
        {"ServiceName", "operator"},
        {"ServiceName ==", "value is missing"},
        {"ServiceName = web", "=="},
        {"ServiceName == \"web", "quote"},
        {"ServiceName == web and", "is incomplete"},
        {"(ServiceName == web", "parenthesis"},
        {"ServiceName == web)", "after the expression"},
        {"ServiceName == web ServiceName == web", "after the expression"},
        {"ServiceName matches \"w.*\"", "regular expressions"},
        {"ServiceName not matches \"w.*\"", "regular expressions"},
        {"ServiceTags == v1", "does not apply"},
        {"ServicePort contains 8", "does not apply"},
        {"ServiceName is full", "empty"},
        {"\"web\" == ServiceName", "before the operator"},
        {"ServiceMeta[\"a == 1", "bracket"},
        {"ServiceName == web; x", "after the expression"},
        {"; x", "unexpected character"},
        {"((((((((((((((((((((((((((((((((((((ServiceName == web", "nested"},
    };
    struct edge_fault fault;

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        if (consul_filter_check(&fault, slice_text(bad[i][0]), fields))
            fail_msg("not refused: %s", bad[i][0]);
        assert_int_equal(fault.problem, PROBLEM_BAD_REQUEST);
        if (!strstr(fault.detail, bad[i][1]))
            fail_msg("%s: %s", bad[i][0], fault.detail);
    }
}

/* Whatever is cut off or changed: it is refused or evaluated, and nothing is read beyond it. */
TEST_ANEW(test_damaged_filters)
{
    static const char text[] = "(ServiceMeta[\"a\"] == \"x\\n\" or not `v` in ServiceTags) and "
                               "ServicePort != 1";
    struct edge_fault fault;

    for (size_t size = 0; size < sizeof text; size++)
        for (size_t at = 0; at <= size; at++) {
            char *copy = malloc(size + 1);

            memcpy(copy, text, size);
            if (at < size)
                copy[at] = "()\"`[]!= n\\"[(at + size) % 11];
            if (consul_filter_check(&fault, slice_of(copy, size), fields))
                (void)consul_filter_fits(slice_of(copy, size), row);
            free(copy);
        }
}

TEST_ANEW(test_literals_are_evaluated_as_in_consul_or_refused)
{
    static const char *const refused[] = {
        "ServiceName == \"\\x77eb\"", "ServicePort == \"0x50\"", "ServiceMeta[`env`] == prod",
        "ServiceMeta[ \"env\"] == prod", "ServiceMeta[\"\\x65nv\"] == prod"};
    struct edge_fault fault;

    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_false(consul_filter_check(&fault, slice_text(refused[i]), fields));
    json_object_set_new(row, "Flag", json_false());
    assert_true(consul_filter_fits(slice_text("Flag == False and Flag == 0 and Flag != T"), row));
}
