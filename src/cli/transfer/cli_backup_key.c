/* cli_backup_key.c: reads the key with which backups are encrypted. No message shows the file's
 * content or even its name, because a user may have passed the key itself by mistake. */
#include "cli_backup.h"

#include <errno.h>
#include <sodium.h>

#define KEY_FILE_MAX 1024 /* bytes */
#define KEY_HINT "create a key with `gossamer backups keygen --save FILE`, and pass that file"

/* Editors may add white space and a byte order mark, or save the file as UTF-16. */
static bool key_parse(char *text, size_t size, uint8_t key[ARCHIVE_KEY_SIZE])
{
    bool is_utf16 = size >= 2 && (!memcmp(text, "\xFF\xFE", 2) || !memcmp(text, "\xFE\xFF", 2));
    size_t start = is_utf16 ? 2 : size >= 3 && !memcmp(text, "\xEF\xBB\xBF", 3) ? 3 : 0;
    size_t digits = 0;

    for (size_t i = start; i < size; i++)
        if (text[i] ? !strchr(" \t\r\n", text[i]) : !is_utf16)
            text[digits++] = text[i];
    return digits == 2 * ARCHIVE_KEY_SIZE &&
           sodium_hex2bin(key, ARCHIVE_KEY_SIZE, text, digits, NULL, NULL, NULL) == 0;
}

int cli_backup_key_read(const struct cli *cli, struct cli_backup_key *key)
{
    const char *path = cli->options[OPTION_KEY_FILE];
    char text[KEY_FILE_MAX];
    int code = CLI_DONE;
    size_t size;
    FILE *file;

    key->bytes = path ? key->buffer : NULL;
    if (sodium_init() < 0)
        return cli_fail(CLI_FAILURE, NULL, "cannot initialize libsodium");
    if (!path)
        return CLI_DONE;
    file = fopen(path, "rbe");
    size = file ? fread(text, 1, sizeof(text), file) : 0;
    if (!file || ferror(file))
        code = cli_fail(CLI_USAGE, "--key-file takes the name of a file",
                        "cannot read the key file: %s", strerror(errno));
    else if (size == sizeof(text) || !key_parse(text, size, key->buffer))
        code = cli_fail(CLI_USAGE, KEY_HINT,
                        "the key file must contain 64 hexadecimal digits and nothing else");
    if (file)
        fclose(file);
    sodium_memzero(text, sizeof(text));
    return code;
}

int cli_backup_keygen(struct cli *cli)
{
    char hex[2 * ARCHIVE_KEY_SIZE + 1];
    struct cli_backup_key key;
    int code = cli_backup_key_read(cli, &key);

    if (code != CLI_DONE)
        return code;
    randombytes_buf(key.buffer, sizeof(key.buffer));
    sodium_bin2hex(hex, sizeof(hex), key.buffer, sizeof(key.buffer));
    if (cli->is_json && !cli->options[OPTION_SAVE])
        return cli_put_json(json_pack("{s:s}", "key", hex));
    puts(hex);
    return CLI_DONE;
}
