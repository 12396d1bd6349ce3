/* cli_file_pool.c: runs the requests for many files in several threads. */
#include "cli_file.h"

#include <pthread.h>
#include <stdatomic.h>

#define POOL_THREADS 8u /* a request mostly waits for the disks of the peers */

struct pool {
    struct file_client client;
    struct file_batch *batch;
    atomic_size_t next;
    atomic_int code;
    struct cli_bar bar;
};

/* Handles the next item. Returns false if there is none, or if an item has failed. */
static bool pool_step(struct pool *pool, struct file_client *client)
{
    struct file_batch *batch = pool->batch;
    const json_t *item = json_array_get(batch->items, pool->next++);
    int code;

    if (!item || pool->code != CLI_DONE)
        return false;
    code = batch->step(client, batch->context, item);
    if (code != CLI_DONE) {
        pool->code = code;
        return false;
    }
    flockfile(stderr);
    batch->done++;
    if (pool->bar.what)
        cli_bar_show(&pool->bar, batch->done,
                     batch->done == pool->bar.total && pool->bar.shown_s > pool->bar.started_s);
    funlockfile(stderr);
    return true;
}

/* Each thread fails over on its own, so it has a copy of the client. */
static void *pool_thread(void *context)
{
    struct pool *pool = context;
    struct file_client client = pool->client;
    struct cli plain = *client.cli;

    plain.is_json = false; /* the output must not have several error documents */
    client.cli = &plain;
    client.hides_progress = true;
    while (pool_step(pool, &client))
        continue;
    return NULL;
}

/* The first item runs alone, so that an error that concerns all of them is printed only once. */
int cli_file_batch(struct file_client *client, struct file_batch *batch)
{
    struct pool pool = {.batch = batch, .code = CLI_DONE};
    size_t count = json_array_size(batch->items), started = 0;
    pthread_t threads[POOL_THREADS - 1];

    cli_bar_begin(&pool.bar, batch->label, count);
    if (!pool_step(&pool, client))
        return pool.code;
    pool.client = *client;
    while (!batch->is_serial && started < POOL_THREADS - 1 && started + 2 < count &&
           pthread_create(&threads[started], NULL, pool_thread, &pool) == 0)
        started++;
    while (pool_step(&pool, client))
        continue;
    while (started > 0)
        (void)pthread_join(threads[--started], NULL);
    return pool.code;
}

int cli_file_delete_step(struct file_client *client, void *folder, const json_t *file)
{
    struct file_name name = *(const struct file_name *)folder;

    snprintf(name.path, sizeof(name.path), "%s", cli_file_text(file, "path"));
    return cli_file_delete(client, &name);
}
