/* test.h: what a file of tests begins with: cmocka, and the headers it wants before it.
 *
 *   TEST(test_what_must_hold)
 *   {
 *       assert_int_equal(1 + 1, 2);
 *   }
 *
 * A test registers itself. The tests of a file run in the order in which they are written, in a
 * process of their own (runner.c). */
#ifndef GOSSAMER_TEST_TEST_H
#define GOSSAMER_TEST_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* clang-analyzer does not see that a failed assertion ends the test. */
#ifdef __clang_analyzer__
#undef assert_true
#undef assert_false
#undef assert_non_null
#undef assert_int_equal
#undef fail_msg
#define assert_true(c) ((c) ? (void)0 : abort())
#define assert_false(c) assert_true(!(c))
#define assert_non_null(c) assert_true(c)
#define assert_int_equal(a, b) assert_true((a) == (b))
#define fail_msg(...) (print_error(__VA_ARGS__), abort())
#endif

/* Defines a test that runs between two fixtures; either may be NULL. */
#define TEST_WITH(name, setup, teardown)                                                           \
    static void name(void **state);                                                                \
    __attribute__((constructor)) static void name##_register(void)                                 \
    {                                                                                              \
        test_register(__BASE_FILE__, __COUNTER__,                                                  \
                      &(struct CMUnitTest){#name, name, setup, teardown, NULL});                   \
    }                                                                                              \
    static void name(void **state __attribute__((unused)))
#define TEST(name) TEST_WITH(name, NULL, NULL)
/* Defines a test that runs between the file's own setup() and teardown(). */
#define TEST_ANEW(name) TEST_WITH(name, setup, teardown)

/* Defines a function that runs before or after tests. It returns 0 on success. */
#define FIXTURE(name) static int name(void **state __attribute__((unused)))

/* Names the fixtures that run once, before and after all tests of this file. */
#define TEST_FILE(setup, teardown)                                                                 \
    __attribute__((constructor)) static void test_file_register(void)                              \
    {                                                                                              \
        test_register(__BASE_FILE__, 0, &(struct CMUnitTest){NULL, NULL, setup, teardown, NULL});  \
    }                                                                                              \
    _Static_assert(1, "a semicolon follows")

/* Called by the macros above. An entry without a function holds the fixtures of the file. */
void test_register(const char *path, unsigned position, const struct CMUnitTest *test);
/* Runs the tests of the file called `name`, without folder and ".c", or of the only file if that is
 * NULL. If TEST_ONLY is set, it runs those whose name contains it. Returns the exit status. Only a
 * program with its own main() calls this. */
int test_run(const char *name);

#endif
