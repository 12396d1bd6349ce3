/* host_sources_test.c: warnings about settings that are valid, but have a surprising effect. */
#include "test.h"
#include "config/host_sources.h"
#include "scratch.h"

/* Reads a file of settings, and returns the warnings. */
static const char *warnings_of(const char *yaml)
{
    static char warnings[2000], path[SCRATCH_SIZE + 20];
    static struct host_args args = {.config = path};
    struct host_config *config = host_config_new();
    char directory[SCRATCH_SIZE];
    FILE *file;

    scratch_make(directory);
    snprintf(path, sizeof path, "%s/gossamer.yaml", directory);
    file = fopen(path, "w");
    assert_non_null(file);
    fputs(yaml, file);
    fclose(file);
    host_config_read(config, &args, (char *[]){NULL});
    assert_int_equal(config->problems.errors, 0);
    snprintf(warnings, sizeof warnings, "%s", host_problems_text(&config->problems));
    host_config_delete(config);
    scratch_remove(directory);
    return warnings;
}

TEST(test_decimal_units)
{
    assert_non_null(strstr(warnings_of("http.value_max: 64 kb\n"), "kb means KiB"));
    assert_string_equal(warnings_of("http.value_max: 64KiB\n"), "");
    assert_string_equal(warnings_of("http.value_max: 65536B\n"), "");
}

TEST(test_tags_that_displace_the_etcd_address)
{
    char yaml[400];

    snprintf(yaml, sizeof yaml, "node.tags: [a=%0110d, b=%0110d]\netcd.listen: :2379\n", 0, 0);
    assert_non_null(strstr(warnings_of(yaml), "etcd's member list"));
    *strstr(yaml, "etcd") = 0;
    assert_string_equal(warnings_of(yaml), "");
    assert_string_equal(warnings_of("node.tags: [a=b]\netcd.listen: :2379\n"), "");
}

TEST(test_dns_on_a_public_address)
{
    assert_non_null(strstr(warnings_of("dns.listen: 192.0.2.1:53\n"), "amplify"));
    assert_non_null(strstr(warnings_of("dns.listen: :53\n"), "amplify"));
    assert_string_equal(warnings_of("dns.listen: [10.0.0.1:53, 127.0.0.1:53]\n"), "");
}
