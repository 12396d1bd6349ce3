/* seal_invite.c: what lets a newcomer in that has no cluster key.
 *
 *   gossamer_ base64url( cluster id 16 | ticket 28 | secret 32 | seeds | check 8 )
 *   ticket    number 16 | expires u64 | uses u16 | key id u16
 *   secret    BLAKE2b, keyed with the cluster key of that id, over cluster id and ticket
 *
 * So every member that has the key can make the secret from the ticket it is shown: nothing is kept
 * when an invite is made, and no key can be read from one. Whoever changes the ticket has no secret
 * for it. The check finds letters lost on the way; it is no seal. */
#include "hash.h"
#include "seal_impl.h"
#include <sodium.h>

#define PREFIX "gossamer_" /* no host is called that: _ is not allowed in one */
#define CHECK_SIZE 8
#define FIXED_SIZE (CLUSTER_ID_SIZE + SEAL_TICKET_SIZE + SEAL_KEY_SIZE + CHECK_SIZE)
#define BYTES_MAX (FIXED_SIZE + SEAL_INVITE_SEEDS_MAX)

_Static_assert(sizeof PREFIX + (BYTES_MAX + 2) / 3 * 4 <= SEAL_INVITE_TEXT_MAX, "the longest fits");

void seal_ticket_write(const struct seal_ticket *ticket, struct writer *out)
{
    write_bytes(out, ticket->number, sizeof ticket->number);
    write_u64(out, ticket->expires);
    write_u16(out, ticket->uses);
    write_u16(out, ticket->key_id);
}

void seal_ticket_read(struct seal_ticket *ticket, struct reader *in)
{
    read_bytes(in, ticket->number, sizeof ticket->number);
    ticket->expires = read_u64(in);
    ticket->uses = read_u16(in);
    ticket->key_id = read_u16(in);
}

enum status seal_ticket_secret(const struct seal_keyring *ring, const struct seal_ticket *ticket,
                               uint8_t secret[SEAL_KEY_SIZE])
{
    static const char domain[] = "gossamer-invite-1";
    uint8_t text[sizeof domain + CLUSTER_ID_SIZE + SEAL_TICKET_SIZE];
    struct writer out = writer_over(text, sizeof text);
    int key = seal_keyring_find(ring, ticket->key_id);

    if (key < 0 || ticket->uses == 0)
        return STATUS_UNKNOWN_KEY;
    write_bytes(&out, domain, sizeof domain);
    write_bytes(&out, ring->cluster_id, CLUSTER_ID_SIZE);
    seal_ticket_write(ticket, &out);
    crypto_generichash(secret, SEAL_KEY_SIZE, text, out.size, ring->keys[key].key, SEAL_KEY_SIZE);
    return STATUS_OK;
}

bool seal_invite_is(struct slice text)
{
    return slice_has_prefix(text, slice_text(PREFIX));
}

static uint64_t invite_check(struct slice bytes)
{
    static const uint8_t key[HASH_SEED_SIZE] = "gossamer invite";

    return hash_sip64(key, bytes.data, bytes.size);
}

enum status seal_invite_write(const struct seal_keyring *ring, struct seal_ticket *ticket,
                              struct slice seeds, struct writer *out)
{
    uint8_t bytes[BYTES_MAX], secret[SEAL_KEY_SIZE];
    char text[SEAL_INVITE_TEXT_MAX];
    struct writer plain = writer_over(bytes, sizeof bytes);

    ticket->key_id = ring->keys[0].id;
    if (seal_ticket_secret(ring, ticket, secret) != STATUS_OK)
        return STATUS_UNKNOWN_KEY;
    write_bytes(&plain, ring->cluster_id, CLUSTER_ID_SIZE);
    seal_ticket_write(ticket, &plain);
    write_bytes(&plain, secret, sizeof secret);
    write_slice(&plain, seeds);
    write_u64(&plain, invite_check(slice_of(bytes, plain.size)));
    if (!plain.is_full) {
        sodium_bin2base64(text, sizeof text, bytes, plain.size,
                          sodium_base64_VARIANT_URLSAFE_NO_PADDING);
        write_slice(out, slice_text(PREFIX));
        write_slice(out, slice_text(text));
    }
    sodium_memzero(bytes, sizeof bytes);
    sodium_memzero(secret, sizeof secret);
    sodium_memzero(text, sizeof text);
    return plain.is_full || out->is_full ? STATUS_FULL : STATUS_OK;
}

enum status seal_invite_read(struct slice text, struct seal_keyring *guest,
                             char seeds[SEAL_INVITE_SEEDS_MAX + 1])
{
    size_t skip = sizeof PREFIX - 1, size = 0;
    uint8_t bytes[BYTES_MAX];
    struct seal_keyring ring = {.count = 0};
    enum status status = STATUS_BAD;
    struct reader in;

    if (!seal_invite_is(text) ||
        sodium_base642bin(bytes, sizeof bytes, (const char *)text.data + skip, text.size - skip,
                          NULL, &size, NULL, sodium_base64_VARIANT_URLSAFE_NO_PADDING) != 0 ||
        size < FIXED_SIZE)
        return STATUS_BAD;
    in = reader_over(slice_of(bytes, size));
    read_bytes(&in, ring.cluster_id, CLUSTER_ID_SIZE);
    seal_ticket_read(&ring.ticket, &in);
    if (bytes_load_u64(bytes + size - CHECK_SIZE) ==
            invite_check(slice_of(bytes, size - CHECK_SIZE)) &&
        ring.ticket.uses > 0)
        status = seal_keyring_add(&ring, read_slice(&in, SEAL_KEY_SIZE).data);
    if (status == STATUS_OK) {
        *guest = ring;
        memcpy(seeds, bytes + FIXED_SIZE - CHECK_SIZE, size - FIXED_SIZE);
        seeds[size - FIXED_SIZE] = 0;
    }
    sodium_memzero(bytes, sizeof bytes);
    seal_keyring_wipe(&ring);
    return status;
}
