/* certs_secret.c: encrypts private keys with the data key, and that with a cluster key.
 *
 * A rotation of the cluster keys thus rewrites one record. It may remove the old key before that
 * happens, so each peer also keeps the data key in a local file, as it does the cluster keys. */
#include <stdlib.h>

#include "certs_impl.h"
#include "seal.h"

#define BASE64 sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define OVERHEAD (crypto_secretbox_NONCEBYTES + crypto_secretbox_MACBYTES)

json_t *certs_base64(struct slice bytes)
{
    size_t size = sodium_base64_ENCODED_LEN(bytes.size, BASE64);
    char *text = malloc(size);
    json_t *string = NULL;

    if (text)
        string = json_string(sodium_bin2base64(
            text, size, bytes.size ? bytes.data : (const uint8_t *)"", bytes.size, BASE64));
    free(text);
    return string;
}

bool certs_unbase64(const char *text, struct buffer *out)
{
    size_t size = strlen(text);
    uint8_t *into;

    buffer_init(out, size + 1);
    into = buffer_reserve(out, size + 1);
    return into &&
           sodium_base642bin(into, size + 1, text, size, "= \r\n", &out->size, NULL,
                             text[strcspn(text, "+/")] ? sodium_base64_VARIANT_ORIGINAL_NO_PADDING
                                                       : BASE64) == 0;
}

void certs_wipe(struct buffer *plain)
{
    if (plain->data)
        sodium_memzero(plain->data, plain->size);
    buffer_close(plain);
}

static json_t *secret_seal(const struct certs *certs, const uint8_t *key, struct slice plain)
{
    uint8_t *box = malloc(OVERHEAD + plain.size);
    json_t *sealed;

    if (!box)
        return NULL;
    certs->config.crypto.random(box, crypto_secretbox_NONCEBYTES);
    (void)crypto_secretbox_easy(box + crypto_secretbox_NONCEBYTES, plain.data, plain.size, box,
                                key);
    sealed = certs_base64(slice_of(box, OVERHEAD + plain.size));
    free(box);
    return sealed;
}

static bool secret_open(const uint8_t *key, const char *sealed, struct buffer *plain)
{
    buffer_auto box = {0};
    bool is_open = certs_unbase64(sealed, &box) && box.size > OVERHEAD;

    buffer_init(plain, box.size);
    is_open =
        is_open && buffer_reserve(plain, box.size) &&
        crypto_secretbox_open_easy(plain->data, box.data + crypto_secretbox_NONCEBYTES,
                                   box.size - crypto_secretbox_NONCEBYTES, box.data, key) == 0;
    plain->size = is_open ? box.size - OVERHEAD : 0;
    return is_open;
}

json_t *certs_seal(const struct certs *certs, struct slice plain)
{
    return secret_seal(certs, certs->data_key, plain);
}

bool certs_open(const struct certs *certs, const char *sealed, struct buffer *plain)
{
    return secret_open(certs->data_key, certs->has_data_key ? sealed : "", plain);
}

/* --- the data key */

static void secret_derive(const struct certs *certs, unsigned index,
                          uint8_t key[crypto_secretbox_KEYBYTES])
{
    (void)crypto_kdf_derive_from_key(key, crypto_secretbox_KEYBYTES, 1, "gos-cert",
                                     certs->config.keyring->keys[index].key);
}

static json_t *secret_id(const uint8_t *data_key)
{
    uint8_t hash[16];

    (void)crypto_generichash(hash, sizeof hash, data_key, crypto_secretbox_KEYBYTES, NULL, 0);
    return certs_base64(slice_of(hash, sizeof hash));
}

bool certs_has_key(const struct certs *certs, const json_t *record)
{
    json_auto_t *id = secret_id(certs->data_key);

    return certs->has_data_key && json_equal(id, json_object_get(record, "id"));
}

void certs_save_key(struct certs *certs)
{
    json_auto_t *file = json_pack("{s:b, s:o}", "is_filled", certs->is_filled, "data_key",
                                  certs_base64(slice_of(certs->data_key, sizeof certs->data_key)));
    char text[128];

    certs->is_key_unsaved =
        !file ||
        !certs->config.save(certs->config.context, KEY_DATA,
                            slice_of(text, json_dumpb(file, text, sizeof text, JSON_COMPACT)));
}

static void secret_adopt(struct certs *certs, const uint8_t *data_key)
{
    memcpy(certs->data_key, data_key, sizeof certs->data_key);
    certs->has_data_key = true;
    certs_save_key(certs);
    certs_serve_all(certs);
}

bool certs_load_key(struct certs *certs, const json_t *file)
{
    struct buffer key;
    bool is_valid =
        certs_unbase64(cert_text(file, "data_key"), &key) && key.size == sizeof certs->data_key;

    if (is_valid) {
        memcpy(certs->data_key, key.data, key.size);
        certs->is_filled = json_is_true(json_object_get(file, "is_filled"));
        certs->has_data_key = true;
        certs_serve_all(certs);
    }
    certs_wipe(&key);
    return is_valid;
}

json_t *certs_wrap_key(struct certs *certs)
{
    uint8_t key[crypto_secretbox_KEYBYTES];
    json_t *sealed;

    if (!certs->has_data_key) {
        certs->config.crypto.random(key, sizeof key);
        secret_adopt(certs, key);
    }
    secret_derive(certs, 0, key);
    sealed = secret_seal(certs, key, slice_of(certs->data_key, sizeof certs->data_key));
    sodium_memzero(key, sizeof key);
    return json_pack("{s:o, s:i, s:o}", "id", secret_id(certs->data_key), "cluster_key",
                     (int)certs->config.keyring->keys[0].id, "key", sealed);
}

bool certs_unwrap_key(struct certs *certs, const json_t *record)
{
    for (unsigned i = 0; i < certs->config.keyring->count && !certs_has_key(certs, record); i++) {
        uint8_t key[crypto_secretbox_KEYBYTES];
        struct buffer plain;

        secret_derive(certs, i, key);
        if (secret_open(key, cert_text(record, "key"), &plain) && plain.size == sizeof key)
            secret_adopt(certs, plain.data);
        sodium_memzero(key, sizeof key);
        certs_wipe(&plain);
    }
    return certs_has_key(certs, record);
}

bool certs_must_rewrap(const struct certs *certs, const json_t *record)
{
    if (!record)
        return certs->has_data_key;
    return certs_has_key(certs, record) &&
           cert_number(record, "cluster_key") != certs->config.keyring->keys[0].id;
}
