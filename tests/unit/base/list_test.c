/* list_test.c: insertion, removal and walking of the header-only list. */
#include "test.h"
#include "list.h"

struct item {
    int number;
    struct list in_items;
};

static int digits(struct list *head)
{
    int result = 0;

    list_each (struct item, item, head, in_items)
        result = result * 10 + item->number;
    return result;
}

TEST(test_order_and_removal)
{
    struct list head;
    struct item items[4] = {{.number = 1}, {.number = 2}, {.number = 3}, {.number = 4}};

    list_init(&head);
    assert_true(list_is_empty(&head));
    assert_null(list_pop_front(&head));
    list_push_back(&head, &items[1].in_items);
    list_push_back(&head, &items[2].in_items);
    list_push_front(&head, &items[0].in_items);
    list_push_back(&head, &items[3].in_items);
    assert_int_equal(digits(&head), 1234);
    list_remove(&items[2].in_items);
    list_remove(&items[2].in_items);
    assert_true(list_is_empty(&items[2].in_items));
    assert_int_equal(digits(&head), 124);
    assert_ptr_equal(list_pop_front(&head), &items[0].in_items);
    assert_int_equal(digits(&head), 24);
}

TEST(test_safe_walk_may_remove)
{
    struct list head;
    struct item items[5];

    list_init(&head);
    for (int i = 0; i < 5; i++) {
        items[i].number = i + 1;
        list_push_back(&head, &items[i].in_items);
    }
    list_each_safe (struct item, item, &head, in_items)
        if (item->number % 2)
            list_remove(&item->in_items);
    assert_int_equal(digits(&head), 24);
}

TEST(test_take_moves_all_in_order)
{
    struct list head, taken;
    struct item items[2] = {{.number = 1}, {.number = 2}};

    list_init(&head);
    list_take_all(&taken, &head);
    assert_true(list_is_empty(&taken));
    list_push_back(&head, &items[0].in_items);
    list_push_back(&head, &items[1].in_items);
    list_take_all(&taken, &head);
    assert_true(list_is_empty(&head));
    assert_int_equal(digits(&taken), 12);
}
