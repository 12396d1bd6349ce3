#include "host_file_decode.h"

#include <stdlib.h>
#include <string.h>

#include "ensure.h"

#define LOST 0xfffdu /* what stands for bytes that mean nothing */
#define MARK 0xfeffu /* of byte order; elsewhere a space without width */

/* How wide a unit is, and which byte comes first. */
struct text_encoding {
    unsigned width;
    bool is_big;
};

/* The first character of a YAML text is a mark or ASCII: the zeros tell the encoding. */
static struct text_encoding text_encoding_of(struct slice bytes)
{
    uint8_t first[4] = {1, 1, 1, 1};

    memcpy(first, bytes.data, bytes.size < 4 ? bytes.size : 4);
    if (first[0] == 0 && first[1] == 0)
        return (struct text_encoding){4, true};
    if (first[2] == 0 && first[3] == 0 && (first[1] == 0 || first[1] == 0xfe))
        return (struct text_encoding){4, false};
    if (first[0] == 0 || (first[0] == 0xfe && first[1] == 0xff))
        return (struct text_encoding){2, true};
    return (struct text_encoding){first[1] == 0 || (first[0] == 0xff && first[1] == 0xfe) ? 2 : 1,
                                  false};
}

/* The next unit; LOST when the text ends within it. */
static uint32_t text_unit(struct slice bytes, size_t *at, struct text_encoding encoding)
{
    uint32_t unit = 0;

    if (bytes.size - *at < encoding.width) {
        *at = bytes.size;
        return LOST;
    }
    for (unsigned i = 0; i < encoding.width; i++)
        unit |= (uint32_t)bytes.data[*at + i] << 8 * (encoding.is_big ? encoding.width - 1 - i : i);
    *at += encoding.width;
    return unit;
}

/* One character of UTF-8 in its shortest form; else a single byte is passed over. */
static uint32_t text_utf8(struct slice bytes, size_t *at)
{
    static const uint32_t least[] = {0, 0x80, 0x800, 0x10000};
    const uint8_t *text = bytes.data + *at;
    unsigned more = text[0] < 0x80                      ? 0
                    : text[0] >= 0xc0 && text[0] < 0xe0 ? 1
                    : text[0] >= 0xe0 && text[0] < 0xf0 ? 2
                    : text[0] >= 0xf0 && text[0] < 0xf8 ? 3
                                                        : 4;
    uint32_t character = more == 0 ? text[0] : text[0] & (0x3fu >> more);

    *at += 1;
    if (more == 4 || bytes.size - *at < more)
        return LOST;
    for (unsigned i = 1; i <= more; i++) {
        if ((text[i] & 0xc0) != 0x80)
            return LOST;
        character = character << 6 | (text[i] & 0x3fu);
    }
    if (character < least[more])
        return LOST;
    *at += more;
    return character;
}

static uint32_t text_character(struct slice bytes, size_t *at, struct text_encoding encoding)
{
    size_t next;
    uint32_t character, low;

    if (encoding.width == 1)
        return text_utf8(bytes, at);
    character = text_unit(bytes, at, encoding);
    if (encoding.width == 4 || character < 0xd800 || character > 0xdbff)
        return character;
    next = *at;
    low = text_unit(bytes, &next, encoding);
    if (low < 0xdc00 || low > 0xdfff)
        return LOST;
    *at = next;
    return 0x10000 + ((character - 0xd800) << 10) + (low - 0xdc00);
}

/* At most four bytes; what is no character is LOST. */
static char *text_put(char *into, uint32_t character)
{
    static const uint8_t lead[] = {0, 0xc0, 0xe0, 0xf0};
    unsigned more;

    if ((character >= 0xd800 && character <= 0xdfff) || character > 0x10ffff)
        character = LOST;
    more = character < 0x80 ? 0 : character < 0x800 ? 1 : character < 0x10000 ? 2 : 3;
    *into++ = (char)(lead[more] | character >> 6 * more);
    while (more-- > 0)
        *into++ = (char)(0x80 | (character >> 6 * more & 0x3f));
    return into;
}

char *host_file_decode(struct slice bytes)
{
    struct text_encoding encoding = text_encoding_of(bytes);
    char *text = malloc(3 * bytes.size + 1), *into = text; /* a lost byte becomes three */
    uint32_t before = 0;

    ensure(text != NULL);
    for (size_t at = 0; at < bytes.size;) {
        uint32_t character = text_character(bytes, &at, encoding);

        if (character == 0) {
            free(text);
            return NULL;
        }
        if (character == '\r' || (character == '\n' && before != '\r'))
            *into++ = '\n';
        else if (character != '\n' && character != MARK)
            into = text_put(into, character);
        before = character;
    }
    *into = 0;
    return text;
}
