/* cli_plain.c: text of others stays text. Keys, values, names and answers may hold anything; on a
 * terminal ESC gives orders, CR writes over what stands there and U+202E turns a line around. Such
 * characters, and bytes that are no UTF-8, are shown as numbers: \x1B. */
#include "cli_room.h"

#include <stdio.h>

/* The bytes of the UTF-8 character at `at`, its number in `code`; 0: it is none. */
static unsigned plain_char(const uint8_t *at, size_t left, uint32_t *code)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    unsigned size = *at < 0x80       ? 1
                    : *at >> 5 == 6  ? 2
                    : *at >> 4 == 14 ? 3
                    : *at >> 3 == 30 ? 4
                                     : 0;

    if (size == 0 || size > left)
        return 0;
    *code = size == 1 ? *at : *at & (0xFFu >> (size + 1));
    for (unsigned i = 1; i < size; i++) {
        if (at[i] >> 6 != 2)
            return 0;
        *code = *code << 6 | (at[i] & 0x3F);
    }
    return *code < least[size] || *code > 0x10FFFF || *code >> 11 == 0x1B ? 0 : size;
}

/* Tells whether a character only stands where it is written. */
static bool plain_is_still(uint32_t code)
{
    return code >= ' ' && !(code >= 0x7F && code < 0xA0) && /* C0, DEL, C1 */
           !(code >= 0x200E && code <= 0x200F) &&           /* marks of direction */
           !(code >= 0x2028 && code <= 0x202E) &&           /* line ends, embeddings, overrides */
           !(code >= 0x2066 && code <= 0x2069) && code != 0xFEFF; /* isolates */
}

size_t cli_plain_size(struct slice text)
{
    size_t at = 0;
    uint32_t code;

    while (at < text.size) {
        unsigned size = plain_char(text.data + at, text.size - at, &code);

        if (size == 0 || !plain_is_still(code))
            break;
        at += size;
    }
    return at;
}

void cli_plain(FILE *out, struct slice text, bool has_lines)
{
    while (text.size > 0) {
        size_t size = cli_plain_size(text);
        uint32_t code;
        unsigned bad;

        (void)fwrite(text.data, 1, size, out);
        text = slice_of(text.data + size, text.size - size);
        if (text.size == 0)
            return;
        bad = plain_char(text.data, text.size, &code);
        bad = bad ? bad : 1;
        if (has_lines && (*text.data == '\n' || *text.data == '\t'))
            fputc(*text.data, out);
        else if (*text.data == '\n')
            fputs("\\n", out);
        else
            for (unsigned i = 0; i < bad; i++)
                fprintf(out, "\\x%02X", text.data[i]);
        text = slice_of(text.data + bad, text.size - bad);
    }
}
