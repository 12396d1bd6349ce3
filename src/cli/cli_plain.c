/* cli_plain.c: text of others stays text. Keys, values, names and answers may hold anything; on a
 * terminal ESC gives orders, CR writes over what stands there and U+202E turns a line around. Such
 * characters, and bytes that are no UTF-8, are shown as numbers: \x1B. */
#include "cli_room.h"

/* The bytes of the UTF-8 character at `at`, its number in `code`; 0: it is none. */
static unsigned plain_char(const uint8_t *at, size_t left, uint32_t *code)
{
    unsigned size = (unsigned)text_character_size(at, left);

    *code = size == 1 ? *at : *at & (0xFFu >> (size + 1));
    for (unsigned i = 1; i < size; i++)
        *code = *code << 6 | (at[i] & 0x3F);
    return size;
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

void cli_plain_line(FILE *out, const char *before, struct slice text)
{
    fputs(before, out);
    cli_plain(out, text, false);
    fputc('\n', out);
}
