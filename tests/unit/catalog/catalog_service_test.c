/* catalog_service_test.c: what was registered is read again, and nothing that was cut. */
#include "test.h"

#include "catalog.h"

#define ROOM 512

static size_t record_write(uint8_t record[ROOM])
{
    uint8_t checks[128];
    struct writer list = writer_over(checks, sizeof(checks)), out = writer_over(record, ROOM);

    service_check_write(&(struct service_check){.kind = CHECK_HTTP,
                                                .id = slice_text("up"),
                                                .target = slice_text("http://127.0.0.1:80/"),
                                                .interval_ms = 5000,
                                                .timeout_ms = 700,
                                                .passes = 1,
                                                .fails = 3,
                                                .gone_s = 60,
                                                .first = HEALTH_WARNING},
                        &list);
    service_write(&(struct service){.name = slice_text("web"),
                                    .address = slice_text("10.0.0.7"),
                                    .port = 8080,
                                    .weight = 3,
                                    .tags = slice_text("\4blue"),
                                    .checks = writer_done(&list)},
                  &out);
    assert_false(out.is_full || list.is_full);
    return out.size;
}

TEST(test_a_registration_is_read_as_it_was_written)
{
    uint8_t record[ROOM];
    struct service service;
    struct service_check check;
    struct reader checks;

    assert_true(service_read(slice_of(record, record_write(record)), &service));
    assert_true(slice_equal(service.name, slice_text("web")));
    assert_true(slice_equal(service.address, slice_text("10.0.0.7")));
    assert_int_equal(service.port, 8080);
    assert_int_equal(service.weight, 3);
    checks = reader_over(service.checks);
    assert_true(service_check_next(&checks, &check));
    assert_true(slice_equal(check.target, slice_text("http://127.0.0.1:80/")));
    assert_int_equal(check.kind, CHECK_HTTP);
    assert_int_equal(check.fails, 3);
    assert_int_equal(check.gone_s, 60);
    assert_int_equal(check.first, HEALTH_WARNING);
    assert_false(service_check_next(&checks, &check));
}

TEST(test_what_was_cut_or_lengthened_is_no_registration)
{
    uint8_t record[ROOM] = {0};
    size_t size = record_write(record);
    struct service service;

    for (size_t cut = 0; cut < size; cut++)
        assert_false(service_read(slice_of(record, cut), &service));
    assert_false(service_read(slice_of(record, size + 1), &service));
}

TEST(test_names_have_no_spaces_and_any_case)
{
    assert_true(service_name_is_good(slice_text("Ünicode-web")));
    assert_false(service_name_is_good(slice_text("")));
    assert_false(service_name_is_good(slice_text("a b")));
    assert_false(service_name_is_good(slice_text("a\n")));
    assert_int_equal(service_name_compare(slice_text("WEB"), slice_text("web")), 0);
    assert_true(service_name_compare(slice_text("web"), slice_text("web2")) < 0);
}

static bool speaks_http2(enum check_kind kind, const char *target)
{
    uint8_t room[128];
    struct writer checks = writer_over(room, sizeof(room));
    struct service service = {.port = 80};

    service_check_write(&(struct service_check){.kind = kind,
                                                .id = slice_text("a"),
                                                .target = slice_text(target),
                                                .interval_ms = 1,
                                                .passes = 1,
                                                .fails = 1},
                        &checks);
    service.checks = writer_done(&checks);
    return service_speaks_http2(&service);
}

TEST(test_a_check_by_grpc_tells_what_the_port_speaks)
{
    assert_true(speaks_http2(CHECK_GRPC, "/"));
    assert_true(speaks_http2(CHECK_GRPC, "http://127.0.0.1:80"));
    assert_true(speaks_http2(CHECK_GRPC, "http://127.0.0.1:80/shop.Cart"));
    assert_false(speaks_http2(CHECK_GRPC, "http://127.0.0.1:8080/"));
    assert_false(speaks_http2(CHECK_GRPC, "https://127.0.0.1:80/"));
    assert_false(speaks_http2(CHECK_HTTP, "/"));
}
