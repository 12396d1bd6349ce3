/* catalog_path_test.c: equivalent spellings of a path have one normal form. */
#include "test.h"

#include "catalog.h"

static bool is_ambiguous;

static const char *normal(const char *target, bool keeps_parents)
{
    static char text[64];
    struct writer out = writer_over(text, strlen(target));

    is_ambiguous = route_path_normalize(slice_text(target), keeps_parents, &out);
    assert_false(out.is_full);
    text[out.size] = 0;
    return text;
}

TEST(test_equivalent_spellings)
{
    static const char *const same[] = {
        "/login",      "//login",      "/./login",        "/x/../login",     "/../../login",
        "/%6cogin",    "/%6Cogin",     "/x/%2e%2E/login", "/x%2f..%2Flogin", "/x\\..\\login",
        "/login;id=1", "/x/..;/login", "/;x/login",       "/login?/../x",    "/a/b/../../login"};

    for (unsigned i = 0; i < sizeof same / sizeof same[0]; i++)
        assert_string_equal(normal(same[i], false), "/login");
    assert_string_equal(normal("/a/b/..", false), "/a/");
    assert_string_equal(normal("/a/.", false), "/a/");
    assert_string_equal(normal("/..", false), "/");
    assert_string_equal(normal("*", false), "");
}

TEST(test_different_paths_stay_different)
{
    static const char *const kept[] = {"/",       "/a/", "/Login", "/...",
                                       "/..a/.b", "/%",  "/%6",    "/%6x"};

    for (unsigned i = 0; i < sizeof kept / sizeof kept[0]; i++)
        assert_string_equal(normal(kept[i], false), kept[i]);
    assert_string_equal(normal("/%256cogin", false), "/%6cogin"); /* decoded once */
    assert_string_equal(normal("/a%3Fb%3Bc", false), "/a?b;c");
}

TEST(test_a_parent_next_to_dialect_is_ambiguous)
{
    assert_string_equal(normal("/a//../b", true), "/a/b");
    assert_true(is_ambiguous);
    assert_string_equal(normal("/a/b%2Fc/../../d", false), "/a/d");
    assert_true(is_ambiguous);
    (void)normal("/a/../b", false);
    assert_false(is_ambiguous);
    (void)normal("//a;b%2Fc", false);
    assert_false(is_ambiguous);
}
