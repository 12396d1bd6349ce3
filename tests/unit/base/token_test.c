#include "test.h"
#include "bytes.h"
#include "token.h"

static struct token token_of(uint64_t id)
{
    struct token token = {.scopes = TOKEN_READ};

    bytes_store_u64(token.hash, id);
    return token;
}

TEST(test_a_secret_is_found_by_its_text)
{
    const uint8_t secret[TOKEN_HASH_SIZE] = {0xab, 1};
    struct tokens *tokens = tokens_new();
    struct token token = {.expires_ms = 1000};
    char text[TOKEN_TEXT_SIZE];

    token_text(secret, text);
    assert_int_equal(strlen(text), TOKEN_TEXT_SIZE - 1);
    assert_memory_equal(text, "gos_ab01", 8);
    token_hash(slice_text(text), token.hash);
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    assert_non_null(tokens_find(tokens, slice_text(text), 999));
    assert_null(tokens_find(tokens, slice_text(text), 1000)); /* its time is over */
    assert_true(tokens_are_asked(tokens));                    /* and opens no door */
    text[TOKEN_TEXT_SIZE - 2] ^= 1;
    assert_null(tokens_find(tokens, slice_text(text), 0));
    text[TOKEN_TEXT_SIZE - 2] ^= 1;
    token.is_revoked = true;
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    assert_null(tokens_find(tokens, slice_text(text), 0));
    tokens_delete(tokens);
}

/* A token and its revocation, in any order and any number of times. */
TEST(test_lists_merge_alike_in_any_order)
{
    struct tokens *a = tokens_new(), *b = tokens_new();
    struct token one = token_of(1), two = token_of(2), gone = one;

    gone.is_revoked = true;
    assert_int_equal(tokens_merge(a, &one), STATUS_OK);
    assert_int_equal(tokens_merge(a, &one), STATUS_STALE);
    assert_int_equal(tokens_merge(a, &two), STATUS_OK);
    assert_true(tokens_digest(a) != tokens_digest(b));
    assert_int_equal(tokens_merge(a, &gone), STATUS_OK);
    assert_int_equal(tokens_merge(a, &one), STATUS_STALE);
    assert_int_equal(tokens_merge(b, &gone), STATUS_OK);
    assert_true(tokens_are_asked(b));
    assert_int_equal(tokens_merge(b, &one), STATUS_STALE);
    assert_int_equal(tokens_merge(b, &two), STATUS_OK);
    assert_true(tokens_digest(a) == tokens_digest(b));
    assert_int_equal(tokens_count(a), 2);
    assert_true(tokens_find_id(a, 1)->is_revoked && !tokens_at(a, 1)->is_revoked);
    assert_null(tokens_find_id(a, 3));
    tokens_delete(a);
    tokens_delete(b);
}

TEST(test_a_full_list_still_revokes)
{
    struct tokens *tokens = tokens_new();
    struct token token;

    for (uint64_t i = TOKENS_MAX; i > 0; i--) {
        token = token_of(i);
        assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    }
    token = token_of(TOKENS_MAX + 1);
    assert_int_equal(tokens_merge(tokens, &token), STATUS_FULL);
    token = token_of(7);
    token.is_revoked = true;
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    tokens_delete(tokens);
}

static bool covers(const char *prefix, const char *ns, const char *key)
{
    struct token token = {.prefix_size = (uint8_t)strlen(prefix)};

    memcpy(token.prefix, prefix, token.prefix_size);
    return token_covers(&token, slice_text(ns), slice_text(key));
}

TEST(test_how_far_a_token_reaches)
{
    assert_true(covers("", "app", "k") && covers("", "", ""));
    assert_true(covers("app", "app", "k") && covers("app", "app", ""));
    assert_false(covers("app", "apple", "k") || covers("app", "ap", "k") || covers("app", "", ""));
    assert_true(covers("app/img/", "app", "img/7") && covers("app/img/", "app", "img/"));
    assert_false(covers("app/img/", "app", "img") || covers("app/img/", "app", ""));
    assert_true(covers("app/", "app", "k"));
}
