/* chunk.c: the names of the rows that store chunks. */
#include "chunk.h"

#define CHUNK_MARK "\0\0P" /* between the key and the name of the chunk */
#define CHUNK_MARK_SIZE 3u

struct slice redis_page_row(struct slice key, const uint8_t *name,
                            uint8_t buffer[REDIS_PAGE_ROW_MAX])
{
    struct writer out = writer_over(buffer, REDIS_PAGE_ROW_MAX);

    write_slice(&out, key);
    write_bytes(&out, CHUNK_MARK, CHUNK_MARK_SIZE);
    write_bytes(&out, name, REDIS_PAGE_NAME);
    return writer_done(&out);
}

const uint8_t *redis_page_of_row(struct slice row)
{
    const uint8_t *mark = row.size > 0 ? memchr(row.data, 0, row.size) : NULL;

    return mark && row.data + row.size - mark == CHUNK_MARK_SIZE + REDIS_PAGE_NAME &&
                   memcmp(mark, CHUNK_MARK, CHUNK_MARK_SIZE) == 0
               ? mark + CHUNK_MARK_SIZE
               : NULL;
}
