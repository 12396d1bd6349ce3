/* node_strong_pages.c: pieces of large values of Redis' clients, beside the row of their key
 * (redis_seq.c). A push onto 100,000 elements writes the value, which is a list of pages then, and
 * now and then some pages.
 *
 *   change --a page is not at hand--> FETCH: read it from the owners --> change again
 *          --pages were made--------> PAGES: write them, a quorum each --> write the value
 *          --the value is chosen----> delete those that it does not name any more
 *
 * A page has a name that is never used again, and is never changed: so its row is an ordinary one,
 * `key 0 0 P name`, that spreads, moves and is mended by being copied, and any copy will do. A
 * value is written when its pages are at a quorum, and its pages are deleted when a quorum holds a
 * later value without them: whoever reads the last version finds all of it. Who does not find a
 * page has an older one.
 *
 * If a peer dies between two of these steps or a delete fails, unreferenced pages remain.
 * node_strong_orphans.c finds them. */
#include <stdlib.h>

#include "node_strong_impl.h"
#include "redis.h"

#define PAGES_INSIDE 32768u         /* bytes of boxes in a value itself */
#define PAGES_OPEN 32u              /* in work at once, for one key: a share of the tasks */
#define PAGES_GOING 16u             /* deletes in work at once */
#define PAGES_GOING_MAX (16u << 20) /* bytes of their names */
#define PAGES_US INSTANT_S(2)
#define PAGES_KEPT 256u              /* in memory, of all keys */
#define PAGE_GOES UINT32_MAX         /* a task deletes one */
#define PAGE_WARMS (UINT32_MAX - 2u) /* a task reads one into memory */
#define PAGE_LOOKS                                                                                 \
    (UINT32_MAX - 1u) /* a task checks whether the pages in its body are referenced */

enum page_state {
    PAGE_WANTED, /* it is not at hand, and will be read */
    PAGE_HERE,   /* it was read, for the tasks that wait */
    PAGE_MADE,   /* it is new */
    PAGE_STORED, /* and a quorum has it */
    PAGE_LEFT,   /* the value that is being written does not name it any more */
};

struct strong_page {
    uint8_t name[REDIS_PAGE_NAME];
    enum page_state state;
    struct blob *bytes;
};

/* The pages that a round has to do with. */
struct strong_pages {
    struct strong_page *all;
    uint32_t count, room;
    uint32_t last;         /* found last: they are mostly read in order */
    uint32_t next, open;   /* asked for up to here; in work */
    enum page_state asked; /* those in this state are */
    enum status status;    /* why one failed */
    bool is_running;
};

/* --- those of a round */

static struct strong_pages *pages_of(struct node_task *round)
{
    if (!round->round.pages)
        round->round.pages = calloc(1, sizeof(struct strong_pages));
    ensure(round->round.pages);
    return round->round.pages;
}

static struct strong_page *pages_find(struct strong_pages *pages, const uint8_t *name)
{
    for (uint32_t i = 0; pages && i < pages->count; i++) {
        uint32_t at = (pages->last + i) % pages->count;

        if (memcmp(pages->all[at].name, name, REDIS_PAGE_NAME) != 0)
            continue;
        pages->last = at;
        return &pages->all[at];
    }
    return NULL;
}

static struct strong_page *pages_add(struct strong_pages *pages, const uint8_t *name,
                                     enum page_state state)
{
    struct strong_page *page;

    if (pages->count == pages->room) {
        pages->room = 2 * pages->room + 16;
        pages->all = realloc(pages->all, pages->room * sizeof *pages->all);
        ensure(pages->all);
    }
    page = &pages->all[pages->count++];
    *page = (struct strong_page){.state = state};
    memcpy(page->name, name, REDIS_PAGE_NAME);
    return page;
}

void node_pages_end(struct node_task *round)
{
    struct strong_pages *pages = round->round.pages;

    for (uint32_t i = 0; pages && i < pages->count; i++)
        blob_drop(&pages->all[i].bytes);
    free(pages ? pages->all : NULL);
    free(pages);
    round->round.pages = NULL;
}

/* --- those used last: finding a place in a large value looks into many, and their rows would be
 * read and checked each time */

struct strong_kept {
    struct strong_page pages[PAGES_KEPT]; /* by name */
};

static struct strong_page *kept_slot(struct node *node, const uint8_t *name)
{
    if (!node->kept) {
        node->kept = calloc(1, sizeof(*node->kept));
        ensure(node->kept);
    }
    return &node->kept->pages[hash_xxh64(0, name, REDIS_PAGE_NAME) % PAGES_KEPT];
}

static void kept_put(struct node *node, const uint8_t *name, struct blob *bytes)
{
    struct strong_page *slot = kept_slot(node, name);

    blob_drop(&slot->bytes);
    memcpy(slot->name, name, REDIS_PAGE_NAME);
    slot->bytes = blob_take(bytes);
}

static void kept_close(struct node *node)
{
    for (uint32_t i = 0; node->kept && i < PAGES_KEPT; i++)
        blob_drop(&node->kept->pages[i].bytes);
    free(node->kept);
    node->kept = NULL;
}

/* --- for the commands */

/* The bytes in the row of a page. */
static bool page_open(struct slice bytes, struct slice *body)
{
    SCRATCH struct crdt_object object;

    if (crdt_object_decode(bytes, &object) != STATUS_OK)
        return false;
    for (uint16_t i = 0; i < object.value_count; i++) /* a restore may have raced with a delete */
        if (object.values[i].kind == CRDT_VALUE) {
            *body = object.values[i].body;
            return true;
        }
    return false;
}

static struct slice page_value(const struct crdt_object *object)
{
    return object->value_count == 1 && object->values[0].kind == CRDT_REDIS ? object->values[0].body
                                                                            : SLICE_NONE;
}

struct page_reader {
    struct node *node;
    struct node_task *round;
};

struct blob *node_pages_here(struct node *node, uint64_t hash_prefix, struct slice ns,
                             struct slice key, const uint8_t *name)
{
    const struct strong_page *kept = kept_slot(node, name);
    uint8_t row[REDIS_PAGE_ROW_MAX], room[STORE_KEY_SIZE_MAX];
    struct slice object, bytes;
    struct blob *page = NULL;

    if (kept->bytes && memcmp(kept->name, name, REDIS_PAGE_NAME) == 0)
        return blob_take(kept->bytes);
    if (node_row_get(node, store_key_obj(hash_prefix, ns, redis_page_row(key, name, row), room),
                     true, &object) == STATUS_OK &&
        page_open(object, &bytes) && (page = blob_copy(bytes)))
        kept_put(node, name, page);
    return page;
}

static bool page_read(void *context, const uint8_t name[REDIS_PAGE_NAME], struct slice *bytes)
{
    const struct page_reader *reader = context;
    struct node_task *round = reader->round;
    struct strong_page *page = pages_find(round->round.pages, name);

    if (!page) {
        page = pages_add(pages_of(round), name, PAGE_WANTED);
        page->bytes =
            node_pages_here(reader->node, round->hash_prefix, round->op.ns, round->op.key, name);
        page->state = page->bytes ? PAGE_HERE : PAGE_WANTED;
    }
    *bytes = page->bytes ? blob_slice(page->bytes) : SLICE_NONE;
    return page->bytes != NULL;
}

static void page_write(void *context, struct slice bytes, uint8_t name[REDIS_PAGE_NAME])
{
    const struct page_reader *reader = context;
    struct node *node = reader->node;
    struct blob *page = blob_copy(bytes);

    bytes_store_u64(name, node->actor);
    bytes_store_u64(name + 8, node_stamp(node));
    pages_add(pages_of(reader->round), name, PAGE_MADE)->bytes = page;
    kept_put(node, name, page);
}

struct redis_pages *node_pages_begin(struct node *node, struct node_task *round)
{
    struct redis_pages *pages = effects_alloc(node->fx, sizeof *pages);
    struct page_reader *reader = effects_alloc(node->fx, sizeof *reader);

    *reader = (struct page_reader){node, round};
    *pages = (struct redis_pages){
        .read = page_read,
        .write = page_write,
        .context = reader,
        .inside_max = node->config.pages_inside ? node->config.pages_inside : PAGES_INSIDE};
    return pages;
}

/* --- what a value names */

/* Names of pages, to look for one. */
struct page_names {
    const uint8_t **slots; /* NULL: they are counted */
    uint32_t count, mask;
};

static const uint8_t **names_slot(const struct page_names *names, const uint8_t *name)
{
    uint64_t at = bytes_load_u64(name + 8); /* a stamp: they are all different */

    for (at *= 0x9e3779b97f4a7c15u, at >>= 32;; at++) {
        const uint8_t **slot = &names->slots[at & names->mask];

        if (!*slot || memcmp(*slot, name, REDIS_PAGE_NAME) == 0)
            return slot;
    }
}

static void names_add(void *context, const uint8_t *name)
{
    struct page_names *names = context;

    names->count++;
    if (names->slots)
        *names_slot(names, name) = name;
}

static struct page_names names_of(struct node *node, const struct crdt_object *object)
{
    struct page_names names = {.mask = 1};

    redis_pages_of(page_value(object), names_add, &names);
    while (names.mask < 2 * names.count)
        names.mask = 2 * names.mask + 1;
    names.slots = effects_alloc(node->fx, (names.mask + 1) * sizeof *names.slots);
    redis_pages_of(page_value(object), names_add, &names);
    return names;
}

/* --- those that go */

/* Pages that are to be deleted. */
struct strong_going {
    struct buffer names; /* n x (hash prefix u64 | length u8 | ns | length u16 | row name) */
    size_t at;           /* up to here they are deleted, or in work: `open` */
    uint32_t open;
    bool is_running;
};

static struct strong_going *going_of(struct node *node)
{
    if (!node->going) {
        node->going = calloc(1, sizeof(*node->going));
        ensure(node->going);
        buffer_init(&node->going->names, PAGES_GOING_MAX);
    }
    return node->going;
}

void node_pages_close(struct node *node)
{
    kept_close(node);
    if (node->going)
        buffer_close(&node->going->names);
    free(node->going);
    node->going = NULL;
}

/* Begins an operation of its own. False: there is no room for it. */
static bool page_task(struct node *node, const struct op *op, uint64_t hash_prefix, uint64_t round,
                      uint32_t page)
{
    struct node_task *child = node_task_new(node, TASK_RECORD);

    if (!child || !node_task_keep(child, op)) {
        if (child)
            node_task_end(node, child);
        return false;
    }
    child->page = page;
    child->may_use_reserve = round != 0 && node_task_find(node, round)->may_use_reserve;
    child->request = round;
    child->hash_prefix = hash_prefix;
    child->deadline = node->now + PAGES_US;
    heap_set(&node->timers, &child->timer.in_timers, child->deadline + INSTANT_MS(50));
    node_task_begin(node, child);
    return true;
}

/* Deletes pages that nobody names any more, a few at once. */
static void going_run(struct node *node)
{
    struct strong_going *going = going_of(node);

    if (going->is_running)
        return;
    going->is_running = true;
    while (going->at < going->names.size && going->open < PAGES_GOING) {
        struct reader in = {.data = going->names.data, .size = going->names.size, .at = going->at};
        struct op op = {.kind = OP_DELETE,
                        .consistency = CONSISTENCY_QUORUM,
                        .sloppy = SLOPPY_NO,
                        .is_brief = true};
        uint64_t hash_prefix = read_u64(&in);

        op.ns = read_slice(&in, read_u8(&in));
        op.key = read_slice(&in, read_u16(&in));
        going->open++;
        if (!page_task(node, &op, hash_prefix, 0, PAGE_GOES)) {
            if (--going->open == 0) /* nothing would resume it: the rest is found as orphans */
                going->at = going->names.size;
            break;
        }
        going->at = in.at;
    }
    going->is_running = false;
    if (going->at == going->names.size) {
        buffer_clear(&going->names, going->names.max);
        going->at = 0;
    }
}

static void going_add(struct node *node, const struct node_task *round, const uint8_t *name)
{
    struct buffer *names = &going_of(node)->names;
    uint8_t row[REDIS_PAGE_ROW_MAX];
    struct slice key = redis_page_row(round->op.key, name, row);
    size_t size = 11 + round->op.ns.size + key.size;
    struct writer out = writer_over(buffer_reserve(names, size), size);

    if (!out.data)
        return; /* it is found later */
    write_u64(&out, round->hash_prefix);
    write_u8(&out, (uint8_t)round->op.ns.size);
    write_slice(&out, round->op.ns);
    write_u16(&out, (uint16_t)key.size);
    write_slice(&out, key);
    names->size += size;
}

/* --- those that were left behind */

void node_pages_check(struct node *node, const struct op *suspects, uint64_t hash_prefix)
{
    struct op op = *suspects;

    op.kind = OP_GET;
    op.consistency = CONSISTENCY_QUORUM;
    op.is_brief = true;
    (void)page_task(node, &op, hash_prefix, 0, PAGE_LOOKS); /* else a later GC round does */
}

/* A round has written the value anew. The rounds that made the suspects had their promises earlier,
 * so they are outbid: no later version can reference a page that this one does not. */
static void pages_looked(struct node *node, struct node_task *child,
                         const struct node_outcome *outcome)
{
    SCRATCH struct crdt_object object;
    struct page_names names;

    if ((outcome->status == STATUS_OK || outcome->status == STATUS_MISSING) &&
        crdt_object_decode(outcome->object, &object) == STATUS_OK) {
        names = names_of(node, &object);
        for (size_t at = 0; at < child->op.kv.body.size; at += REDIS_PAGE_NAME)
            if (!*names_slot(&names, child->op.kv.body.data + at))
                going_add(node, child, child->op.kv.body.data + at);
    }
    node_task_end(node, child);
    going_run(node);
}

/* --- reading and writing them */

void node_pages_warm(struct node *node, struct slice ns, struct slice key, const uint8_t *name)
{
    uint8_t row[REDIS_PAGE_ROW_MAX];
    struct op op = {.kind = OP_GET, .consistency = CONSISTENCY_QUORUM, .is_brief = true, .ns = ns};

    op.key = redis_page_row(key, name, row);
    op.kv.body = slice_of(name, REDIS_PAGE_NAME);
    (void)page_task(node, &op, node_key_prefix(node, ns, key), 0, PAGE_WARMS);
}

static bool page_ask(struct node *node, struct node_task *round, struct strong_page *page)
{
    uint8_t row[REDIS_PAGE_ROW_MAX];
    struct op op = {.kind = page->state == PAGE_WANTED ? OP_GET : OP_PUT,
                    .consistency = CONSISTENCY_QUORUM,
                    .sloppy = SLOPPY_NO,
                    .kv.ttl_ms = CRDT_EXPIRES_MAX, /* as long as the value names it */
                    .ns = round->op.ns,
                    .key = redis_page_row(round->op.key, page->name, row),
                    .is_brief = true};

    if (op.kind == OP_PUT)
        op.kv.body = blob_slice(page->bytes);
    round->round.pages->open++;
    if (page_task(node, &op, round->hash_prefix, round->id,
                  (uint32_t)(page - round->round.pages->all) + 1))
        return true;
    round->round.pages->open--;
    return false;
}

/* Asks for as many as may be in work. False: nothing is. A question that is answered at once comes
 * back here: the loop goes on. */
static bool pages_run(struct node *node, struct node_task *round)
{
    struct strong_pages *pages = round->round.pages;

    if (pages->is_running)
        return true;
    pages->is_running = true;
    while (pages->next < pages->count && pages->open < PAGES_OPEN && pages->status == STATUS_OK) {
        struct strong_page *page = &pages->all[pages->next++];

        if (page->state == pages->asked && !page_ask(node, round, page))
            pages->status = STATUS_OVERLOAD;
    }
    pages->is_running = false;
    return pages->open > 0;
}

static enum pages_way pages_begin(struct node *node, struct node_task *round, enum page_state asked)
{
    struct strong_pages *pages = round->round.pages;
    uint32_t first = 0;

    while (pages && first < pages->count && pages->all[first].state != asked)
        first++;
    if (!pages || first == pages->count)
        return PAGES_NONE;
    pages->asked = asked;
    pages->next = first;
    pages->open = 0;
    pages->status = STATUS_OK;
    node_task_go(round, STEP_READ);
    return pages_run(node, round) ? PAGES_WAIT : PAGES_READY;
}

enum pages_way node_pages_fetch(struct node *node, struct node_task *round)
{
    return pages_begin(node, round, PAGE_WANTED);
}

enum pages_way node_pages_store(struct node *node, struct node_task *round)
{
    return pages_begin(node, round, PAGE_MADE);
}

enum status node_pages_status(const struct node_task *round)
{
    return round->round.pages->status;
}

/* What came of one. The answer to a try that was given up is for nobody. */
struct node_task *node_pages_heard(struct node *node, struct node_task *child,
                                   const struct node_outcome *outcome)
{
    struct node_task *round = node_task_find(node, child->request);
    struct strong_pages *pages = round ? round->round.pages : NULL;
    struct strong_page *page = pages ? &pages->all[child->page - 1] : NULL;
    enum status status = outcome->status;
    struct slice body;

    if (child->page == PAGE_LOOKS) {
        pages_looked(node, child, outcome);
        return NULL;
    }
    if (child->page == PAGE_GOES) {
        node_task_end(node, child);
        going_of(node)->open--;
        going_run(node);
        return NULL;
    }
    if (child->page == PAGE_WARMS && status == STATUS_OK && page_open(outcome->object, &body)) {
        struct blob *bytes = blob_copy(body);

        kept_put(node, child->op.kv.body.data, bytes);
        blob_drop(&bytes);
    }
    if (page && page->state == PAGE_WANTED && status == STATUS_OK) {
        status = page_open(outcome->object, &body) ? STATUS_OK : STATUS_MISSING;
        page->bytes = status == STATUS_OK ? blob_copy(body) : NULL;
    }
    node_task_end(node, child);
    if (!page)
        return NULL;
    if (status == STATUS_OK)
        page->state = page->state == PAGE_WANTED ? PAGE_HERE : PAGE_STORED;
    else
        pages->status = status;
    pages->open--;
    return pages_run(node, round) ? NULL : round;
}

/* --- the value that takes the place of another */

struct page_change {
    struct node_task *round;
    struct page_names now;
};

static void change_left(void *context, const uint8_t *name)
{
    const struct page_change *change = context;

    if (!*names_slot(&change->now, name))
        (void)pages_add(pages_of(change->round), name, PAGE_LEFT);
}

void node_pages_compare(struct node *node, struct node_task *round,
                        const struct crdt_object *before, const struct crdt_object *now)
{
    struct strong_pages *pages = round->round.pages;
    struct page_change change = {.round = round};

    if (!pages && !redis_is_paged(page_value(before)))
        return;
    change.now = names_of(node, now);
    for (uint32_t i = 0; pages && i < pages->count; i++)
        if (pages->all[i].state == PAGE_MADE && !*names_slot(&change.now, pages->all[i].name))
            pages->all[i].state = PAGE_HERE; /* one task has made it, and the next changed it */
    redis_pages_of(page_value(before), change_left, &change);
}

/* --- the end of a round */

bool node_pages_are_old(const struct node *node, const struct node_task *round)
{
    const struct strong_pages *pages = round->round.pages;

    for (uint32_t i = 0; pages && i < pages->count; i++)
        if (pages->all[i].state == PAGE_STORED)
            return node->wall_ms >=
                   crdt_stamp_ms(bytes_load_u64(pages->all[i].name + 8)) + PAGE_YOUNG_MS / 2;
    return false;
}

void node_pages_rest(struct node *node, struct node_task *round, enum page_rest rest)
{
    struct strong_pages *pages = round->round.pages;
    uint32_t kept = 0;

    for (uint32_t i = 0; pages && i < pages->count; i++) {
        struct strong_page *page = &pages->all[i];
        bool is_new = page->state == PAGE_MADE || page->state == PAGE_STORED;

        if (is_new || page->state == PAGE_LEFT)
            node_orphans_possible(node, round->hash_prefix);
        if (rest == PAGES_CHOSEN ? page->state == PAGE_LEFT : rest == PAGES_VOID && is_new)
            going_add(node, round, page->name);
        if (rest != PAGES_CHOSEN && (page->state == PAGE_HERE || page->state == PAGE_WANTED))
            pages->all[kept++] = *page;
        else
            blob_drop(&page->bytes);
    }
    if (pages)
        pages->count = kept;
    if (kept == 0)
        node_pages_end(round);
    going_run(node);
}
