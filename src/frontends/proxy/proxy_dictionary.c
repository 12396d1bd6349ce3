/* proxy_dictionary.c: the syntax of a Structured Field dictionary. Each skip_ function advances the
 * text past one element of the grammar, and returns false if that element is not there. */
#include "proxy_dictionary.h"

#define DIGITS "0123456789"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define LETTERS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

static bool skip_one(struct slice *text, const char *set)
{
    if (text->size == 0 || text->data[0] == 0 || !strchr(set, text->data[0]))
        return false;
    *text = slice_of(text->data + 1, text->size - 1);
    return true;
}

/* Returns the number of characters that it has skipped. */
static size_t skip_all(struct slice *text, const char *set)
{
    size_t count = 0;

    while (skip_one(text, set))
        count++;
    return count;
}

static bool skip_key(struct slice *text)
{
    if (!skip_one(text, LOWER "*"))
        return false;
    (void)skip_all(text, LOWER DIGITS "_-.*");
    return true;
}

static bool skip_number(struct slice *text)
{
    size_t whole, fraction;

    (void)skip_one(text, "-");
    whole = skip_all(text, DIGITS);
    if (!skip_one(text, "."))
        return whole >= 1 && whole <= 15;
    fraction = skip_all(text, DIGITS);
    return whole >= 1 && whole <= 12 && fraction >= 1 && fraction <= 3;
}

/* The opening quote has been skipped. */
static bool skip_string(struct slice *text)
{
    while (!skip_one(text, "\"")) {
        if (skip_one(text, "\\")) {
            if (!skip_one(text, "\\\""))
                return false;
        } else if (text->size > 0 && text->data[0] >= ' ' && text->data[0] < 0x7f) {
            *text = slice_of(text->data + 1, text->size - 1);
        } else {
            return false;
        }
    }
    return true;
}

static bool skip_bare_item(struct slice *text)
{
    if (skip_one(text, "\""))
        return skip_string(text);
    if (skip_one(text, "?"))
        return skip_one(text, "01");
    if (skip_one(text, ":")) {
        (void)skip_all(text, LETTERS DIGITS "+/=");
        return skip_one(text, ":");
    }
    if (!skip_one(text, LETTERS "*"))
        return skip_number(text);
    (void)skip_all(text, LETTERS DIGITS "!#$%&'*+-.^_`|~:/");
    return true;
}

static bool skip_parameters(struct slice *text)
{
    while (skip_one(text, ";")) {
        (void)skip_all(text, " ");
        if (!skip_key(text) || (skip_one(text, "=") && !skip_bare_item(text)))
            return false;
    }
    return true;
}

/* A bare item, or an inner list. */
static bool skip_value(struct slice *text)
{
    if (!skip_one(text, "("))
        return skip_bare_item(text);
    (void)skip_all(text, " ");
    while (!skip_one(text, ")")) {
        if (!skip_bare_item(text) || !skip_parameters(text))
            return false;
        if (skip_all(text, " ") == 0)
            return skip_one(text, ")");
    }
    return true;
}

bool proxy_dictionary_next(struct slice *text, struct proxy_member *member)
{
    *member = (struct proxy_member){*text, slice_text("?1")};
    if (!skip_key(text))
        return false;
    member->key.size -= text->size;
    if (skip_one(text, "=")) {
        member->value = *text;
        if (!skip_value(text))
            return false;
        member->value.size -= text->size;
    }
    if (!skip_parameters(text))
        return false;
    (void)skip_all(text, " \t");
    if (!skip_one(text, ","))
        return text->size == 0;
    (void)skip_all(text, " \t");
    return text->size > 0;
}
