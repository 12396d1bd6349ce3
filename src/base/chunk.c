/* chunk.c: the names of the rows that store chunks. */
#include "chunk.h"

#define CHUNK_MARK "\0\0P" /* between the key and the name of the chunk */
#define CHUNK_MARK_SIZE 3u

struct slice chunk_row(struct slice key, const uint8_t *name, uint8_t buffer[CHUNK_ROW_MAX])
{
    struct writer out = writer_over(buffer, CHUNK_ROW_MAX);

    write_slice(&out, key);
    write_bytes(&out, CHUNK_MARK, CHUNK_MARK_SIZE);
    write_bytes(&out, name, CHUNK_NAME_SIZE);
    return writer_done(&out);
}

const uint8_t *chunk_name_of_row(struct slice row)
{
    const uint8_t *mark = row.size > 0 ? memchr(row.data, 0, row.size) : NULL;

    return mark && row.data + row.size - mark == CHUNK_MARK_SIZE + CHUNK_NAME_SIZE &&
                   memcmp(mark, CHUNK_MARK, CHUNK_MARK_SIZE) == 0
               ? mark + CHUNK_MARK_SIZE
               : NULL;
}
