/* host_rocks_blobs.c: a large value that was replaced stays in its blob file until all values in
 * there are, or until those still wanted are copied to a new file. The library would copy a quarter
 * of all files at each compaction, garbage or not, and so write 15 bytes for each that came into a
 * store of 2 GB (docs/internals/storage.md#blob-files). Here it copies only when the reclaim
 * thread asks for it. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "host_rocks_impl.h"

#define GARBAGE_MIN (64u << 20) /* bytes: less is not worth a copy */
#define GARBAGE_PART 3u         /* collection begins when one in so many bytes is garbage */
#define ADDED_PART 16u /* and when this part is new, in case the last collection freed nothing */
#define SHARE_ALL 10000u

bool host_rocks_blobs_are_due(uint64_t size, uint64_t left, uint64_t added)
{
    return left + added >= GARBAGE_MIN && left + added >= size / GARBAGE_PART &&
           added >= size / ADDED_PART;
}

static int blobs_is_file(const struct dirent *file)
{
    const char *dot = strchr(file->d_name, '.');

    return dot && strcmp(dot, ".blob") == 0;
}

static uint64_t blobs_number(const struct dirent *file)
{
    return strtoull(file->d_name, NULL, 10);
}

static int blobs_compare(const struct dirent **a, const struct dirent **b)
{
    return (blobs_number(*a) > blobs_number(*b)) - (blobs_number(*a) < blobs_number(*b));
}

struct host_blob_files host_rocks_blobs_oldest(const struct host_rocks *rocks, uint64_t space)
{
    struct host_blob_files files = {0};
    struct dirent **all;
    int count = scandir(rocks->database, &all, blobs_is_file, blobs_compare);
    uint64_t chosen = 0, total = 0;

    if (count < 0)
        return files;
    for (int i = 0; i < count; i++) {
        char path[HOST_PATH_SIZE];
        struct stat info;

        if (host_file_path(path, rocks->database, all[i]->d_name) && stat(path, &info) == 0)
            total += (uint64_t)info.st_size;
        if (i == 0)
            files.oldest = blobs_number(all[i]);
        if (i == 0 || total <= space) {
            chosen++;
            files.size = total;
        }
        files.newest = blobs_number(all[i]);
        free(all[i]);
    }
    free(all);
    if (count > 0) /* RocksDB rounds the number of files down */
        files.share = chosen == (uint64_t)count
                          ? SHARE_ALL
                          : (unsigned)(chosen * SHARE_ALL / (uint64_t)count) + 1;
    return files;
}

void host_rocks_blobs_allow(struct host_rocks *rocks, unsigned share)
{
    static const char *const keys[] = {"blob_garbage_collection_age_cutoff"};
    char text[24];
    const char *const values[] = {text};
    char *error = NULL;

    snprintf(text, sizeof text, "%u.%04u", share / SHARE_ALL, share % SHARE_ALL);
    rocksdb_set_options_cf(rocks->db, rocks->families[STORE_OBJ], 1, keys, values, &error);
    rocksdb_free(error); /* the next write reports a failing disk */
}
