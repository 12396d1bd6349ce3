/* list.h: an intrusive doubly linked circular list. The link is a field named in_<list>; a head is
 * a link of its own. No allocation, removal in O(1). */
#ifndef GOSSAMER_LIST_H
#define GOSSAMER_LIST_H

#include <stdbool.h>
#include <stddef.h>

struct list {
    struct list *next, *prev; /* both self when empty or not linked */
};

/* list_init makes an empty head, or a link that is in no list. */
static inline void list_init(struct list *list)
{
    list->next = list->prev = list;
}
/* list_is_empty tells whether a head has no elements, or a link is in no list. */
static inline bool list_is_empty(const struct list *list)
{
    return list->next == list;
}
static inline size_t list_count(const struct list *head)
{
    size_t count = 0;

    for (const struct list *link = head->next; link != head; link = link->next)
        count++;
    return count;
}
/* list_push_back and list_push_front insert a link that is in no list. */
static inline void list_push_back(struct list *head, struct list *link)
{
    link->prev = head->prev;
    link->next = head;
    head->prev->next = link;
    head->prev = link;
}
static inline void list_push_front(struct list *head, struct list *link)
{
    list_push_back(head->next, link);
}
/* list_remove takes a link out of whatever list it is in; harmless if it is in none. */
static inline void list_remove(struct list *link)
{
    link->prev->next = link->next;
    link->next->prev = link->prev;
    list_init(link);
}
/* list_pop_front removes and returns the first link, NULL when empty. */
static inline struct list *list_pop_front(struct list *head)
{
    struct list *link = head->next;

    if (link == head)
        return NULL;
    head->next = link->next;
    head->next->prev = head;
    list_init(link);
    return link;
}

/* list_move_all appends all links of `from` to `into`. */
static inline void list_move_all(struct list *into, struct list *from)
{
    for (struct list *link; (link = list_pop_front(from));)
        list_push_back(into, link);
}

/* list_take_all moves all links of `from` into `into`, which need not be initialised: what is done
 * with them may add to `from` again. */
static inline void list_take_all(struct list *into, struct list *from)
{
    list_push_back(from, into);
    list_remove(from);
}

/* list_entry gives the struct that holds `link` as its field `member`. */
#define list_entry(link, type, member) ((type *)(void *)((char *)(link) - offsetof(type, member)))

/* Returns the item that a link is part of, or NULL for the head. */
static inline void *list_item(const struct list *head, struct list *link, size_t offset)
{
    return link == head ? NULL : (char *)link - offset;
}

/* list_each visits the items that are linked by `member`. Only with list_each_safe may the body
 * remove the current item. */
#define list_after(head, link, type, member) list_item(head, (link)->next, offsetof(type, member))
#define list_each(type, item, head, member)                                                        \
    for (type *item = list_after(head, head, type, member); item;                                  \
         item = list_after(head, &item->member, type, member))
#define list_each_safe(type, item, head, member)                                                   \
    for (type *item = list_after(head, head, type, member), *item##_next = NULL;                   \
         item && (item##_next = list_after(head, &item->member, type, member), true);              \
         item = item##_next)
/* list_drain removes each item before the body sees it, until the list is empty. */
#define list_drain(type, item, head, member)                                                       \
    for (type *item = NULL; (item = list_after(head, head, type, member)) && list_pop_front(head);)

#endif
