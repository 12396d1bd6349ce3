/* secret.h: keeps the secrets of both programs from the other users of a machine. These functions
 * make system calls, so they are inline and the deterministic core must not use them. */
#ifndef GOSSAMER_SECRET_H
#define GOSSAMER_SECRET_H

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SECRET_SIZE_MIN 40 /* characters of an invite or a token, with its prefix */

/* secret_mode returns the mode that a file needs to hold a secret: 0600, or 0640 if the user has
 * closed it to others and given it to another group, such as that of the service which reads it. */
static inline mode_t secret_mode(const struct stat *file)
{
    bool is_shared = file->st_gid != getegid() && (file->st_mode & (S_IRGRP | S_IRWXO)) == S_IRGRP;

    return is_shared ? 0640 : 0600;
}

/* secret_protect gives a regular file that mode, before a secret is written to it. It returns
 * false, with errno set, if all users can still read the file. */
static inline bool secret_protect(int fd)
{
    struct stat file;

    return fstat(fd, &file) != 0 || !S_ISREG(file.st_mode) || fchmod(fd, secret_mode(&file)) == 0 ||
           !(file.st_mode & S_IROTH);
}

/* secret_find returns the first invite or API token in a text, or NULL. */
static inline char *secret_find(char *text)
{
    for (char *at = text; (at = strstr(at, "gos")); at++) {
        size_t size = 0;

        while (isalnum((unsigned char)at[size]) || at[size] == '-' || at[size] == '_')
            size++;
        if (size >= SECRET_SIZE_MIN && (at == text || at[-1] == '=' || at[-1] == ' ') &&
            (strncmp(at, "gos_", 4) == 0 || strncmp(at, "gossamer_", 9) == 0))
            return at;
    }
    return NULL;
}

/* Overwrites an invite, a token, the credentials of a URL, or the value of an option that may hold
 * a password. `previous` is the argument before this one. */
static inline void secret_mask(char *word, const char *previous)
{
    static const char *const options[] = {"--basic-auth", "--request-header", "--set-header",
                                          "--data", "-d"};
    char *start = secret_find(word), *url = strstr(word, "://"), *host = strrchr(word, '@');

    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        size_t size = strlen(options[i]);
        bool is_next = strcmp(previous, options[i]) == 0;

        if (is_next || (strncmp(word, options[i], size) == 0 && word[size] == '=')) {
            char *value = is_next ? word : word + size + 1;

            /* `gossamerd --data` names a directory. */
            start = strcmp(options[i], "--data") != 0 || value[0] == '{' ? value : start;
        }
    }
    if (url && host && host > url)
        memset(url + 3, 'x', (size_t)(host - url - 3));
    if (start)
        memset(start, 'x', strlen(start));
}

/* secret_hide_arguments removes the secrets from the command line that `ps` shows. It returns a
 * copy of the original arguments in one allocation, or NULL if there is no memory. */
static inline char **secret_hide_arguments(int argc, char **argv)
{
    size_t table = ((size_t)argc + 1) * sizeof *argv, size = table;
    char **copy, *text;

    for (int i = 0; i < argc; i++)
        size += strlen(argv[i]) + 1;
    if (!(copy = calloc(1, size)))
        return NULL;
    text = (char *)copy + table;
    for (int i = 0; i < argc; i++) {
        copy[i] = memcpy(text, argv[i], strlen(argv[i]));
        text += strlen(argv[i]) + 1;
        if (i > 0)
            secret_mask(argv[i], copy[i - 1]);
    }
    return copy;
}

#endif
