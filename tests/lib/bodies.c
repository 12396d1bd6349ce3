#include "bodies.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "crdt.h"
#include "ensure.h"
#include "prng.h"

#define BLOCK 4096u

struct blob *bodies_record(struct slice row_key, uint64_t stamp, uint64_t seed, size_t size)
{
    struct crdt_object *object = calloc(1, sizeof(*object));
    uint8_t *body = malloc(size);
    struct crdt_value value = {.kind = CRDT_VALUE, .body = slice_of(body, size)};
    struct blob *record;
    struct writer out;
    struct prng prng;

    ensure(object && body);
    prng_init(&prng, seed);
    for (size_t i = 0; i < size; i++)
        body[i] = (uint8_t)prng_between(&prng, 1, UINT8_MAX);
    if (crdt_object_write(object, NULL, 1, stamp, &value) != STATUS_OK ||
        !(record = store_record_new(crdt_object_size(object), &out)) ||
        crdt_object_encode(object, &out) != STATUS_OK)
        ensure_unreachable();
    store_record_seal(STORE_OBJ, row_key, record);
    free(body);
    free(object);
    return record;
}

bool bodies_file(const char *directory, const char *suffix, unsigned index, char *path)
{
    struct dirent **files = NULL;
    unsigned matches = 0;
    int count;

    (void)snprintf(path, BODIES_PATH_SIZE, "%s/db", directory);
    count = scandir(path, &files, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        if (strstr(files[i]->d_name, suffix) && matches++ == index)
            (void)snprintf(path, BODIES_PATH_SIZE, "%s/db/%s", directory, files[i]->d_name);
        free(files[i]);
    }
    free(files);
    return matches > index;
}

uint64_t bodies_stored(const char *directory)
{
    static const uint8_t zeros[BLOCK];
    uint8_t block[BLOCK];
    uint64_t bytes = 0;
    char path[BODIES_PATH_SIZE];

    for (unsigned i = 0; bodies_file(directory, ".vol", i, path); i++) {
        FILE *file = fopen(path, "re");
        size_t size;

        while (file && (size = fread(block, 1, BLOCK, file)) > 0)
            bytes += memcmp(block, zeros, size) != 0 ? BLOCK : 0;
        if (file)
            (void)fclose(file);
    }
    return bytes;
}

bool bodies_await_length(const char *directory, uint64_t bytes)
{
    for (unsigned tries = 0; tries < 2000; tries++) {
        char path[BODIES_PATH_SIZE];
        uint64_t length = 0;
        struct stat info;

        for (unsigned i = 0; bodies_file(directory, ".vol", i, path); i++)
            length += stat(path, &info) == 0 ? (uint64_t)info.st_size : 0;
        if (length <= bytes)
            return true;
        (void)usleep(10000);
    }
    return false;
}

bool bodies_await(const char *directory, uint64_t bytes)
{
    for (unsigned tries = 0; tries < 2000; tries++) {
        if (bodies_stored(directory) == bytes)
            return true;
        (void)usleep(10000);
    }
    return false;
}
