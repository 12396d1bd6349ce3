/* cli_file_name.c: names of remote files, their URLs and their media types. */
#include "cli_file.h"

const char *cli_file_name_append(struct file_name *name, const char *text)
{
    size_t used = strlen(name->path);

    if (strlen(text) > KEY_SIZE_MAX - used)
        return "a path may have at most 1024 bytes";
    if (!text_is_utf8(slice_text(text)) || strchr(text, 1))
        return "a path must be UTF-8 without the byte 1";
    memcpy(name->path + used, text, strlen(text) + 1);
    return NULL;
}

const char *cli_file_name_parse(const char *text, struct file_name *name)
{
    size_t size = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");

    if (size == 0 || size > NS_SIZE_MAX || strchr("._-", text[0]) ||
        (text[size] && text[size] != '/'))
        return "a bucket name is a letter or digit followed by up to 63 of A-Z a-z 0-9 . _ -";
    snprintf(name->bucket, sizeof(name->bucket), "%.*s", (int)size, text);
    name->path[0] = 0;
    return cli_file_name_append(name, text + size + (text[size] == '/'));
}

const char *cli_file_name_folder(struct file_name *name)
{
    return cli_file_base(name->path)[0] ? cli_file_name_append(name, "/") : NULL;
}

bool cli_file_is_relative(const char *path)
{
    for (;;) {
        size_t size = strcspn(path, "/");

        if (size <= 2 && strspn(path, ".") == size)
            return false;
        if (!path[size])
            return true;
        path += size + 1;
    }
}

const char *cli_file_base(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash ? slash + 1 : path;
}

const char *cli_file_type(const char *path)
{
    static const char *const types[][2] = {
        {".atom", "application/atom+xml"},
        {".avif", "image/avif"},
        {".css", "text/css; charset=utf-8"},
        {".csv", "text/csv; charset=utf-8"},
        {".gif", "image/gif"},
        {".gz", "application/gzip"},
        {".htm", "text/html; charset=utf-8"},
        {".html", "text/html; charset=utf-8"},
        {".ico", "image/x-icon"},
        {".jpeg", "image/jpeg"},
        {".jpg", "image/jpeg"},
        {".js", "text/javascript; charset=utf-8"},
        {".json", "application/json"},
        {".map", "application/json"},
        {".md", "text/markdown; charset=utf-8"},
        {".mjs", "text/javascript; charset=utf-8"},
        {".mp3", "audio/mpeg"},
        {".mp4", "video/mp4"},
        {".ogg", "audio/ogg"},
        {".otf", "font/otf"},
        {".pdf", "application/pdf"},
        {".png", "image/png"},
        {".rss", "application/rss+xml"},
        {".svg", "image/svg+xml"},
        {".tar", "application/x-tar"},
        {".ttf", "font/ttf"},
        {".txt", "text/plain; charset=utf-8"},
        {".vtt", "text/vtt; charset=utf-8"},
        {".wasm", "application/wasm"},
        {".wav", "audio/wav"},
        {".webm", "video/webm"},
        {".webmanifest", "application/manifest+json"},
        {".webp", "image/webp"},
        {".woff", "font/woff"},
        {".woff2", "font/woff2"},
        {".xhtml", "application/xhtml+xml"},
        {".xml", "application/xml"},
        {".zip", "application/zip"},
        {".zst", "application/zstd"},
    };
    const char *extension = strrchr(path, '.');

    for (size_t i = 0; extension && i < sizeof(types) / sizeof(types[0]); i++)
        if (strcasecmp(extension, types[i][0]) == 0)
            return types[i][1];
    return NULL;
}

/* A URL holds at most two paths, and escaping triples their size. */
_Static_assert(6 * KEY_SIZE_MAX + 512 < CLI_URL_MAX, "the URL of a listing fits");

void cli_file_url(const struct file_name *name, char url[CLI_URL_MAX])
{
    cli_url(url, "/v1/files/", slice_text(name->bucket));
    /* Escaped slashes keep a proxy from resolving the dot segments between them. */
    if (cli_file_is_relative(name->path))
        cli_url_add_path(url, "/", slice_text(name->path));
    else
        cli_url_add(url, "/", slice_text(name->path));
}

void cli_file_list_url(const struct file_name *prefix, bool is_recursive, const char *after,
                       char url[CLI_URL_MAX])
{
    cli_url(url, "/v1/files/", slice_text(prefix->bucket));
    cli_url_add(url, "?limit=1000&prefix=", slice_text(prefix->path));
    cli_url_add(url,
                is_recursive ? "&start_after=" : "&delimiter=%2F&start_after=", slice_text(after));
}

const char *cli_file_text(const json_t *object, const char *member)
{
    const char *text = cli_string(object, member);

    return text ? text : "";
}

json_t *cli_file_rows(const json_t *page)
{
    json_t *files = json_object_get(page, "files"), *folders = json_object_get(page, "prefixes");
    json_t *rows = json_array();

    for (size_t next_file = 0, next_folder = 0;;) {
        json_t *file = json_array_get(files, next_file);
        const char *folder = json_string_value(json_array_get(folders, next_folder));

        if (file && (!folder || strcmp(cli_file_text(file, "path"), folder) < 0)) {
            (void)json_array_append(rows, file);
            next_file++;
        } else if (folder) {
            (void)json_array_append_new(rows, json_pack("{s:s}", "path", folder));
            next_folder++;
        } else {
            return rows;
        }
    }
}
