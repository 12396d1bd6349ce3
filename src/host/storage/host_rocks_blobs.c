/* host_rocks_blobs.c: a large value that was replaced stays in its blob file until all values in
 * there are, or until those still wanted are copied to a new file. The library would copy a quarter
 * of all files at each compaction, garbage or not, and so write 15 bytes for each that came into a
 * store of 2 GB (docs/internals/storage.md#large-values). Here it copies while there is much to
 * gain, and no more than it takes to keep up with the garbage. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "host_rocks_impl.h"

#define GARBAGE_MIN (64u << 20) /* bytes: less is not worth a copy */
#define GARBAGE_PART 3u         /* copying begins when one in so many bytes is garbage */
#define STEP_SIZE (128u << 20)  /* bytes of files that are copied at first */
#define STEP_GAIN 4u            /* more bytes of files for each further byte of garbage */
#define SHARE_ALL 10000u
#define SHARE_MAX (SHARE_ALL / 4)

unsigned host_rocks_blobs_share(uint64_t size, uint64_t garbage, uint64_t space)
{
    uint64_t step, share;

    if (garbage < GARBAGE_MIN || garbage < size / GARBAGE_PART)
        return 0;
    /* A file is freed only when compactions have passed over all keys. The more keys there are, the
     * longer that takes, and the more files must be freed each time. */
    step = STEP_SIZE + STEP_GAIN * (garbage - size / GARBAGE_PART);
    share = (space < step ? space : step) * SHARE_ALL / size;
    return share > SHARE_MAX ? SHARE_MAX : (unsigned)share + 1;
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
    if (error)
        rocksdb_free(error); /* the next look tries again */
    else
        rocks->blob_share = share;
}

void host_rocks_blobs_look(struct host_rocks *rocks, uint64_t space)
{
    rocksdb_column_family_handle_t *family = rocks->families[STORE_OBJ];
    unsigned had = rocks->blob_share, share;
    uint64_t size = 0, garbage = 0;

    if (rocksdb_property_int_cf(rocks->db, family, "rocksdb.live-blob-file-size", &size) != 0 ||
        rocksdb_property_int_cf(rocks->db, family, "rocksdb.live-blob-file-garbage-size",
                                &garbage) != 0)
        return;
    share = host_rocks_blobs_share(size, garbage, space);
    /* A change is written to the disk: a small one can wait. */
    if ((share == 0) != (had == 0) || share > had + had / 4 || 2 * share < had)
        host_rocks_blobs_allow(rocks, share);
}
