/* load_redis.c: any commands of Redis as requests of the load generator, and where their replies
 * end. A request is one or more commands that are sent together:
 *
 *   LPUSH <tab> list:% <tab> # <newline> WAIT <tab> 1 <tab> 0       %: the key, #: a new number */
#include <stdlib.h>
#include <string.h>

#include "load.h"

static size_t load_word(char *into, const char *word, size_t size, uint32_t key, uint32_t lot)
{
    char text[LOAD_VALUE_MAX];
    int length = 0;

    for (size_t i = 0; i < size && length < LOAD_VALUE_MAX - 16; i++)
        if (word[i] == '%' || word[i] == '#')
            length += snprintf(text + length, 16, "%u", word[i] == '%' ? key : lot);
        else
            text[length++] = word[i];
    return (size_t)snprintf(into, LOAD_VALUE_MAX + 16, "$%d\r\n%.*s\r\n", length, length, text);
}

static unsigned load_pieces(const char *text, size_t size, char between)
{
    unsigned count = 1;

    for (size_t i = 0; i < size; i++)
        count += text[i] == between;
    return count;
}

size_t load_commands(char *into, const char *request, uint32_t key, uint32_t lot)
{
    size_t at = 0;

    for (const char *word = request, *end = word; *end; word = end + 1) {
        if (word == request || word[-1] == '\n')
            at += (size_t)snprintf(into + at, 16, "*%u\r\n",
                                   load_pieces(word, strcspn(word, "\n"), '\t'));
        end = word + strcspn(word, "\t\n");
        at += load_word(into + at, word, (size_t)(end - word), key, lot);
    }
    return at;
}

bool load_replies(const char *input, size_t size, const char *request, struct load_reply *reply)
{
    long left = request ? load_pieces(request, strlen(request), '\n') : 1;

    *reply = (struct load_reply){.status = 200};
    while (left-- > 0) {
        const char *line = input + reply->size;
        const char *end = reply->size < size ? memchr(line, '\n', size - reply->size) : NULL;
        long number = end ? strtol(line + 1, NULL, 10) : 0;

        if (!end)
            return false;
        reply->size = (size_t)(end + 1 - input);
        if (*line == '-')
            reply->status = 500;
        else if ((*line == '$' || *line == '*') && number < 0)
            reply->status = 404;
        else if (*line == '$')
            reply->size += (size_t)number + 2;
        else if (*line == '*')
            left += number;
    }
    reply->is_miss = reply->status == 404;
    return reply->size <= size;
}
