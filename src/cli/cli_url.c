/* cli_url.c: builds the paths and queries of requests. */
#include "cli_room.h"

void cli_escape(struct writer *out, struct slice text, bool is_path)
{
    static const char digits[] = "0123456789ABCDEF";

    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                        (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_' || c == '~' ||
                        (is_path && c == '/');

        if (is_plain) {
            write_u8(out, c);
        } else {
            write_u8(out, '%');
            write_u8(out, (uint8_t)digits[c >> 4]);
            write_u8(out, (uint8_t)digits[c & 15]);
        }
    }
}

/* What does not fit fills the whole buffer, so that cli_url_is_full reports it. */
static void url_put(char url[CLI_URL_MAX], const char *text, struct slice value, bool is_path)
{
    struct writer out = writer_over(url, CLI_URL_MAX - 1);

    out.size = strlen(url);
    write_slice(&out, slice_text(text));
    cli_escape(&out, value, is_path);
    while (out.is_full && out.size < out.capacity)
        url[out.size++] = '_';
    url[out.size] = 0;
}

void cli_url_add(char url[CLI_URL_MAX], const char *text, struct slice value)
{
    url_put(url, text, value, false);
}

void cli_url_add_path(char url[CLI_URL_MAX], const char *text, struct slice value)
{
    url_put(url, text, value, true);
}

void cli_url_append(char url[CLI_URL_MAX], const char *text)
{
    cli_url_add(url, text, SLICE_NONE);
}

void cli_url(char url[CLI_URL_MAX], const char *route, struct slice name)
{
    url[0] = 0;
    cli_url_add(url, route, name);
}

void cli_url_key(char url[CLI_URL_MAX], const char *route, struct slice ns, struct slice key)
{
    cli_url(url, route, ns);
    cli_url_add_path(url, "/", key);
}

void cli_url_param(char url[CLI_URL_MAX], const char *name, const char *value)
{
    if (!value)
        return;
    cli_url_add(url, strchr(url, '?') ? "&" : "?", slice_text(name));
    cli_url_add(url, "=", slice_text(value));
}

bool cli_url_is_full(const char url[CLI_URL_MAX])
{
    return strlen(url) == CLI_URL_MAX - 1;
}
