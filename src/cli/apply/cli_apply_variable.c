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

/* Returns the length of the ${NAME} or ${NAME:-default} with which a text begins, or 0. */
static size_t variable_reference_size(const char *text)
{
    size_t name_size = strncmp(text, "${", 2) == 0 ? variable_name_size(text + 2) : 0;
    const char *rest = name_size > 0 ? text + 2 + name_size : "", *end = strchr(rest, '}');

    if (!end || (rest != end &&
                 (strncmp(rest, ":-", 2) != 0 || memmem(rest, (size_t)(end - rest), "${", 2))))
        return 0;
    return (size_t)(end + 1 - text);
}

/* Returns NAME if the last word of a text looks like the shell's $NAME, and otherwise NULL. */
static const char *variable_without_braces(const char *text)
{
    const char *word = strrchr(text, ' ') ? strrchr(text, ' ') + 1 : text;

    return word[0] == '$' && strspn(word + 1, CAPITALS) > 0 &&
                   !word[1 + strspn(word + 1, CAPITALS "0123456789")]
               ? word + 1
               : NULL;
}

static bool variable_is_one_line(const char *value)
{
    return !strpbrk(value, "\r\n") && text_is_utf8(slice_text(value));
}

/* Writes the value of `reference`, which is the `size` bytes from "${" to "}". */
static int variable_put(const struct expansion *to, const char *reference, size_t size)
{
    size_t name_size = variable_name_size(reference + 2);
    const char *rest = reference + 2 + name_size, *end = reference + size - 1, *value;
    char name[NAME_SIZE];

    (void)snprintf(name, sizeof(name), "%.*s", (int)name_size, reference + 2);
    value = getenv(name);
    if (value && !variable_is_one_line(value))
        return cli_apply_fail(to->apply, to->place.line,
                              "the variable %s contains a line break or invalid UTF-8", name);
    if (rest != end && (!value || !value[0])) {
        fwrite(rest + 2, 1, (size_t)(end - rest - 2), to->out);
    } else if (!value || (to->place.is_secret && !value[0])) {
        return cli_apply_fail(to->apply, to->place.line,
                              "the environment variable %s is %s; export it, or write $${ for a "
                              "literal ${",
                              name, value ? "empty" : "not set");
    } else {
        fputs(value, to->out);
    }
    return CLI_DONE;
}

/* Reports text that only resembles a variable. It is not shown, because it may be a password. */
static int variable_report_form(const struct expansion *to, bool is_error)
{
    static const char FORMS[] = "a variable must be ${NAME} or ${NAME:-default}";

    if (is_error)
        return cli_apply_fail(to->apply, to->place.line,
                              "%s; pass a secret that looks like one in a variable", FORMS);
    fprintf(stderr, "warning: %s:%u: %s, so the text is used as written\n", to->apply->path,
            to->place.line, FORMS);
    return CLI_DONE;
}

/* A generated password may contain "${" anywhere, but hardly begins with it. */
static int variable_put_all(const struct expansion *to, const char *text)
{
    int code = CLI_DONE;

    for (const char *at = text; code == CLI_DONE && *at;) {
        size_t size = variable_reference_size(at);
        bool is_error = to->place.is_secret && (at == text || at[-1] == ' ');

        if (strncmp(at, "$${", 3) == 0) {
            fputs("${", to->out);
            at += 3;
        } else if (size > 0) {
            code = variable_put(to, at, size);
            at += size;
        } else {
            if (strncmp(at, "${", 2) == 0 && (is_error || variable_name_size(at + 2) > 0))
                code = variable_report_form(to, is_error);
            fputc(*at++, to->out);
        }
    }
    return code;
}

int cli_apply_expand(const struct apply *apply, struct apply_place place, const char *text,
                     json_t **expanded)
{
    struct expansion to = {apply, place, NULL};
    const char *bare = place.is_secret ? variable_without_braces(text) : NULL;
    char *bytes = NULL;
    size_t size = 0;
    int code;

    *expanded = NULL;
    if (bare && (code = variable_report_form(&to, getenv(bare) != NULL)) != CLI_DONE)
        return code;
    to.out = open_memstream(&bytes, &size);
    if (!to.out)
        return cli_out_of_memory();
    code = variable_put_all(&to, text);
    if (fclose(to.out) == 0 && code == CLI_DONE)
        *expanded = json_stringn(bytes, size);
    free(bytes);
    return code != CLI_DONE || *expanded ? code : cli_out_of_memory();
}
