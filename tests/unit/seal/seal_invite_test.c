/* Invites: a text that admits without a cluster key, and nothing else does. */
#include "pair.h"

static const char SEEDS[] = "10.0.0.1:7440,[fe80::1]:7440";

static struct seal_ticket make(const struct seal_keyring *ring, char text[SEAL_INVITE_TEXT_MAX])
{
    struct seal_ticket ticket = {.number = {1, 2, 3}, .expires = 1790000000000u, .uses = 3};
    struct writer out = writer_over(text, SEAL_INVITE_TEXT_MAX - 1);

    assert_int_equal(seal_invite_write(ring, &ticket, slice_text(SEEDS), &out), STATUS_OK);
    text[out.size] = 0;
    return ticket;
}

TEST(read_back)
{
    struct seal_keyring ring = test_ring(1), guest;
    char text[SEAL_INVITE_TEXT_MAX], seeds[SEAL_INVITE_SEEDS_MAX + 1];
    struct seal_ticket ticket = make(&ring, text);

    assert_int_equal(seal_invite_read(slice_text(text), &guest, seeds), STATUS_OK);
    assert_string_equal(seeds, SEEDS);
    assert_memory_equal(guest.cluster_id, ring.cluster_id, CLUSTER_ID_SIZE);
    assert_memory_equal(guest.ticket.number, ticket.number, sizeof ticket.number);
    assert_true(guest.ticket.expires == ticket.expires && guest.ticket.uses == 3);
    assert_int_equal(guest.ticket.key_id, ring.keys[0].id);
    assert_int_equal(guest.count, 1);
    assert_memory_not_equal(guest.keys[0].key, ring.keys[0].key, SEAL_KEY_SIZE);
}

/* What an invite of version 1 looks like for ever: members and newcomers may differ in age. */
TEST(spelled_as_ever)
{
    struct seal_keyring ring = {.cluster_id = {9}};
    char text[SEAL_INVITE_TEXT_MAX];

    assert_int_equal(seal_keyring_add(&ring, (const uint8_t[SEAL_KEY_SIZE]){7}), STATUS_OK);
    (void)make(&ring, text);
    assert_string_equal(
        text, "gossamer_CQAAAAAAAAAAAAAAAAAAAAECAwAAAAAAAAAAAAAAAAAAAAGgxFBsAAADvP_CLnRILV"
              "7bKiA6EPrTvPxNw6pTituan_4XxS2e0lN8fTEwLjAuMC4xOjc0NDAsW2ZlODA6OjFd"
              "Ojc0NDDcJUmRmCB8Tw");
}

TEST(damage_is_seen)
{
    struct seal_keyring ring = test_ring(1), guest = test_ring(2), before = guest;
    char text[SEAL_INVITE_TEXT_MAX], seeds[SEAL_INVITE_SEEDS_MAX + 1] = "as before";
    size_t size;

    (void)make(&ring, text);
    size = strlen(text);
    for (size_t i = 0; i < size; i++) {
        char letter = text[i];

        assert_int_equal(seal_invite_read(slice_of(text, i), &guest, seeds), STATUS_BAD);
        text[i] = letter == 'x' ? 'y' : 'x';
        assert_int_equal(seal_invite_read(slice_of(text, size), &guest, seeds), STATUS_BAD);
        text[i] = letter;
    }
    assert_memory_equal(&guest, &before, sizeof guest);
    assert_string_equal(seeds, "as before");
    assert_false(seal_invite_is(slice_text("gossamer.example.org:7440")));
}

TEST(too_much_is_refused)
{
    struct seal_keyring ring = test_ring(1);
    struct seal_ticket ticket = {.uses = 1};
    uint8_t room[SEAL_INVITE_TEXT_MAX], seeds[SEAL_INVITE_SEEDS_MAX + 1] = {0};
    struct writer out = writer_over(room, sizeof room), small = writer_over(room, 50);

    assert_int_equal(seal_invite_write(&ring, &ticket, slice_of(seeds, sizeof seeds), &out),
                     STATUS_FULL);
    assert_int_equal(seal_invite_write(&ring, &ticket, SLICE_NONE, &small), STATUS_FULL);
    assert_int_equal(seal_invite_write(&ring, &ticket, slice_of(seeds, sizeof seeds - 1), &out),
                     STATUS_OK);
}
