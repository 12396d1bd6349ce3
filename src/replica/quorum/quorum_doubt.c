/* The keys of a listing that are in doubt: the peers are asked for them by name (quorum_list.c). */
#include "quorum_room.h"

bool quorum_doubt_is_rare(const struct quorum_listing *listing, struct slice key)
{
    unsigned copies = 0;
    bool may_know = listing->has_epochs;

    for (unsigned i = 0; i < listing->peer_count && copies < listing->copies_min; i++) {
        const struct quorum_page *page = &listing->pages[i];

        if (page->has_row && slice_equal(page->key, key))
            copies++;
        else
            may_know |= page->bytes && page->has_passed;
    }
    return may_know && copies < listing->copies_min;
}

bool quorum_doubt_is_mixed(const struct quorum_listing *listing, struct slice key)
{
    struct slice first = SLICE_NONE;

    for (unsigned i = 0; listing->has_epochs && i < listing->peer_count; i++) {
        const struct quorum_page *page = &listing->pages[i];

        if (!page->has_row || !slice_equal(page->key, key))
            continue;
        if (first.size > 0 && !slice_equal(page->object, first))
            return true;
        first = page->object;
    }
    return false;
}

bool quorum_doubt_add(struct quorum_listing *listing, struct slice key)
{
    struct buffer *doubts = &listing->doubts;
    uint8_t size[2] = {(uint8_t)(key.size >> 8), (uint8_t)key.size};

    return !listing->is_checked && doubts->size + 2 + key.size <= LIST_DOUBTS_MAX &&
           buffer_append(doubts, size, 2) && buffer_append(doubts, key.data, key.size);
}

bool quorum_doubt_was_asked(struct quorum_listing *listing, struct quorum_asked *asked,
                            struct slice key)
{
    while (slice_compare(asked->key, key) < 0 && reader_left(&asked->keys) > 0) {
        asked->key = read_slice(&asked->keys, read_u16(&asked->keys));
        asked->count++;
    }
    if (!slice_equal(asked->key, key))
        return false;
    array_each (struct quorum_page, page, listing->pages, listing->peer_count) {
        struct reader in = reader_over(blob_slice(page->epochs));

        (void)read_slice(&in, (asked->count - 1) * LIST_EPOCH_SIZE);
        if (read_u8(&in) && page->has_row && slice_equal(page->key, key))
            quorum_page_next(page); /* the peer has dropped the row since it listed it */
        page->gc = read_u32(&in);
    }
    return true;
}
