/* file_equal.c: recognizes the value of a file, also after file_revert has written it again. */
#include "files_impl.h"

bool file_value_is_file(struct slice meta)
{
    struct file_info info;

    return file_info_decode(&(struct result_value){.meta = meta}, &info).size < meta.size;
}

bool file_value_is_manifest(struct slice meta)
{
    struct file_info info;

    if (meta.size == 0)
        return false;
    (void)file_info_decode(&(struct result_value){.meta = meta}, &info);
    return info.is_chunked;
}

bool file_values_equal(const struct result_value *a, const struct result_value *b)
{
    struct file_info a_info, b_info;
    struct manifest a_content = {.attributes = file_info_decode(a, &a_info)};
    struct manifest b_content = {.attributes = file_info_decode(b, &b_info)};

    if (a_info.size != b_info.size || a_info.parts != b_info.parts ||
        a_info.is_chunked != b_info.is_chunked ||
        memcmp(a_info.md5, b_info.md5, FILE_MD5_SIZE) != 0)
        return false;
    if (a_info.is_chunked
            ? !manifest_decode(a->body, &a_content) || !manifest_decode(b->body, &b_content)
            : !slice_equal(a->body, b->body))
        return false;
    return slice_equal(a_content.attributes, b_content.attributes);
}
