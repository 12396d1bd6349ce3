/* blob_test.c: counts, and that the last drop frees (the leak check of the build watches). */
#include "test.h"
#include "blob.h"
#include "bytes.h"

TEST(test_copy_holds_the_bytes)
{
    char text[] = "value";
    struct blob *blob = blob_copy(slice_text(text));

    text[0] = 'X';
    assert_true(slice_equal(blob_slice(blob), slice_text("value")));
    blob_drop(&blob);
    assert_null(blob);
}

TEST(test_last_drop_frees)
{
    struct blob *first = blob_new(4), *second = blob_take(first);

    assert_ptr_equal(first, second);
    assert_int_equal(first->references, 2);
    blob_drop(&first);
    assert_null(first);
    assert_int_equal(second->references, 1);
    second->data[3] = 1;
    blob_drop(&second);
}

TEST(test_nothing_is_a_blob_too)
{
    struct blob *none = NULL, *empty = blob_copy(SLICE_NONE);

    assert_null(blob_take(NULL));
    blob_drop(&none);
    assert_int_equal(blob_slice(NULL).size, 0);
    assert_int_equal(blob_slice(empty).size, 0);
    blob_drop(&empty);
}

TEST(test_impossible_size_is_refused)
{
    assert_null(blob_new(SIZE_MAX));
}
