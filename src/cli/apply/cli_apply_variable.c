/* cli_apply_variable.c: environment variables in the values of a file
 * (docs/reference/apply.md#variables). Only ${NAME} is special, so the dollar signs of password
 * hashes need no escaping. */
#include "cli_apply.h"

#include <stdlib.h>

#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ_"
#define NAME_SIZE 256u

struct expansion {
    const struct apply *apply;
    struct apply_place place;
    FILE *out;
};

/* Returns the length of the variable name with which a text begins, or 0. */
static size_t variable_name_size(const char *text)
{
    size_t size = strspn(text, CAPITALS "abcdefghijklmnopqrstuvwxyz0123456789");

    return size < NAME_SIZE && (text[0] < '0' || text[0] > '9') ? size : 0;
}

/* Returns whether the last word of a text looks like the shell's $NAME. */
static bool variable_lacks_braces(const char *text)
{
    const char *word = strrchr(text, ' ') ? strrchr(text, ' ') + 1 : text;

    return word[0] == '$' && strspn(word + 1, CAPITALS) > 0 &&
           !word[1 + strspn(word + 1, CAPITALS "0123456789")];
}

static bool variable_is_one_line(const char *value)
{
    return !strpbrk(value, "\r\n") && cli_is_utf8(slice_text(value));
}

/* Writes the value of `reference`, which is the `size` bytes from "${" to "}". */
static int variable_put(const struct expansion *to, const char *reference, size_t size)
{
    size_t name_size = variable_name_size(reference + 2);
    const char *rest = reference + 2 + name_size, *end = reference + size - 1, *value;
    bool has_default = strncmp(rest, ":-", 2) == 0 && !memmem(rest, (size_t)(end - rest), "${", 2);
    char name[NAME_SIZE];

    if (name_size == 0 || (rest != end && !has_default))
        return cli_apply_fail(to->apply, to->place.line,
                              "a variable must be ${NAME} or ${NAME:-default}; "
                              "write $${ for a literal ${");
    (void)snprintf(name, sizeof(name), "%.*s", (int)name_size, reference + 2);
    value = getenv(name);
    if (value && !variable_is_one_line(value))
        return cli_apply_fail(to->apply, to->place.line,
                              "the variable %s contains a line break or invalid UTF-8", name);
    if (has_default && (!value || !value[0])) {
        fwrite(rest + 2, 1, (size_t)(end - rest - 2), to->out);
    } else if (to->place.is_secret && (!value || !value[0])) {
        return cli_apply_fail(to->apply, to->place.line,
                              "the environment variable %s is %s; export it, or write $${ for a "
                              "literal ${",
                              name, value ? "empty" : "not set");
    } else if (value) {
        fputs(value, to->out);
    } else {
        fprintf(stderr,
                "warning: %s:%u: the environment variable %s is not set, so ${%s} is used "
                "as written\n",
                to->apply->path, to->place.line, name, name);
        fwrite(reference, 1, size, to->out);
    }
    return CLI_DONE;
}

/* Reports "${NAME" without its closing brace. The name is not shown, as it may be a password. */
static int variable_report_unclosed(const struct expansion *to)
{
    static const char TEXT[] = "a variable lacks its closing brace; write $${ for a literal ${";

    if (to->place.is_secret)
        return cli_apply_fail(to->apply, to->place.line, "%s", TEXT);
    fprintf(stderr, "warning: %s:%u: %s\n", to->apply->path, to->place.line, TEXT);
    return CLI_DONE;
}

/* Outside secrets, braces that do not begin with a name, as in ${1}, are ordinary text. */
static int variable_put_all(const struct expansion *to, const char *text)
{
    int code = CLI_DONE;

    while (code == CLI_DONE && *text) {
        const char *end = strncmp(text, "${", 2) == 0 ? strchr(text, '}') : NULL;

        if (strncmp(text, "$${", 3) == 0) {
            fputs("${", to->out);
            text += 3;
        } else if (end && (to->place.is_secret || variable_name_size(text + 2) > 0)) {
            code = variable_put(to, text, (size_t)(end + 1 - text));
            text = end + 1;
        } else {
            if (strncmp(text, "${", 2) == 0 && variable_name_size(text + 2) > 0)
                code = variable_report_unclosed(to);
            fputc(*text++, to->out);
        }
    }
    return code;
}

int cli_apply_expand(const struct apply *apply, struct apply_place place, const char *text,
                     json_t **expanded)
{
    struct expansion to = {apply, place, NULL};
    char *bytes = NULL;
    size_t size = 0;
    int code;

    *expanded = NULL;
    if (place.is_secret && variable_lacks_braces(text))
        return cli_apply_fail(apply, place.line,
                              "a variable needs braces, as in ${NAME}; if the value itself has the "
                              "form $NAME, pass it in a variable");
    to.out = open_memstream(&bytes, &size);
    if (!to.out)
        return cli_fail(CLI_FAILURE, NULL, "out of memory");
    code = variable_put_all(&to, text);
    if (fclose(to.out) == 0 && code == CLI_DONE)
        *expanded = json_stringn(bytes, size);
    free(bytes);
    return code != CLI_DONE || *expanded ? code : cli_fail(CLI_FAILURE, NULL, "out of memory");
}
