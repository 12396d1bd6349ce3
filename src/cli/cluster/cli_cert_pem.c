/* cli_cert_pem.c: finds the PEM blocks (RFC 7468) in a user's file. Text between the blocks and
 * white space within them are ignored, so line endings, indentation and comments do not matter. */
#include "cli_cert.h"

#include <ctype.h>

#define PEM_BEGIN "-----BEGIN "
#define PEM_END "-----END "
#define PEM_DASHES "-----"
#define PEM_COLUMNS 64u
#define PEM_LABEL_MAX 40

/* One block of a file. */
struct pem_block {
    char label[PEM_LABEL_MAX + 1]; /* such as "CERTIFICATE" */
    const char *body, *end;        /* `end` points to the END line */
};

static int pem_fail(const char *path, const char *text, const char *at, const char *what)
{
    unsigned line = 1;

    for (; text < at; text++)
        line += *text == '\n';
    (void)cli_fail(CLI_USAGE, NULL, "%s, line %u: %s", path, line, what);
    return -1;
}

/* Parses the block whose BEGIN line is at `begin`; false if it has no matching END line. */
static bool pem_block(const char *begin, struct pem_block *block)
{
    const char *label = begin + strlen(PEM_BEGIN), *dashes = strstr(label, PEM_DASHES);
    char last[PEM_LABEL_MAX + sizeof PEM_END PEM_DASHES];

    if (!dashes || dashes - label > PEM_LABEL_MAX)
        return false;
    snprintf(block->label, sizeof block->label, "%.*s", (int)(dashes - label), label);
    snprintf(last, sizeof last, PEM_END "%s" PEM_DASHES, block->label);
    block->body = dashes + strlen(PEM_DASHES);
    block->end = strstr(block->body, PEM_DASHES);
    return block->end && strncmp(block->end, last, strlen(last)) == 0;
}

static bool pem_is_encrypted(const struct pem_block *block)
{
    return strstr(block->label, "ENCRYPTED") ||
           memmem(block->body, (size_t)(block->end - block->body), "4,ENCRYPTED", 11);
}

/* Returns the first character that does not belong into the block, or NULL. */
static const char *pem_stray(const struct pem_block *block)
{
    for (const char *at = block->body; at < block->end; at++)
        if (!isalnum((uint8_t)*at) && !isspace((uint8_t)*at) && !strchr("+/=", *at))
            return at;
    return NULL;
}

static bool pem_append_line(struct buffer *into, const char *start, const char *label)
{
    return buffer_append(into, start, strlen(start)) && buffer_append(into, label, strlen(label)) &&
           buffer_append(into, PEM_DASHES "\n", sizeof PEM_DASHES);
}

static bool pem_append(struct buffer *into, const struct pem_block *block)
{
    bool is_ok = pem_append_line(into, PEM_BEGIN, block->label);
    unsigned count = 0;

    for (const char *at = block->body; is_ok && at < block->end; at++) {
        if (isspace((uint8_t)*at))
            continue;
        if (count > 0 && count % PEM_COLUMNS == 0)
            is_ok = buffer_append(into, "\n", 1);
        is_ok = is_ok && buffer_append(into, at, 1);
        count++;
    }
    return is_ok && pem_append_line(into, "\n" PEM_END, block->label);
}

int cli_pem_extract(const char *path, const char *text, enum cli_pem_kind kind, struct buffer *into)
{
    struct pem_block block;
    int count = 0;

    for (const char *at = text;; at = block.end + strlen(PEM_END)) {
        const char *begin = strstr(at, PEM_BEGIN), *end = strstr(at, PEM_END);

        if (end && (!begin || end < begin))
            return pem_fail(path, text, end, "this END line has no BEGIN line");
        if (!begin)
            return count;
        if (!pem_block(begin, &block))
            return pem_fail(path, text, begin, "this BEGIN line has no matching END line");
        if (kind == CLI_PEM_KEY
                ? !strstr(block.label, "PRIVATE KEY")
                : !strstr(block.label, "CERTIFICATE") || strstr(block.label, "REQUEST"))
            continue;
        if (pem_is_encrypted(&block))
            return pem_fail(path, text, begin,
                            "the key is encrypted; decrypt it with `openssl pkey -in FILE`");
        if (pem_stray(&block))
            return pem_fail(path, text, pem_stray(&block), "a character is not valid in base64");
        if (!pem_append(into, &block))
            return pem_fail(path, text, begin, "the PEM data is too large");
        count++;
    }
}
