/* peer_fuzz.c: the binary formats that a peer reads from other peers and from its disk, below the
 * level of messages and rows. The first byte of the input selects the format, and the function of
 * that name describes the rest. Checksums are computed here, so that the input gets past them. */
#include "fuzz.h"
#include "log/node_log_impl.h"
#include "net.h"
#include "scratch.h"
#include "storage/host_rocks_impl.h"
#include "store_log.h"

#define CLUSTER_USES 500u /* inputs that share a cluster, because forming one is slow */
#define SPACE "t"         /* its namespace with placement=together */
#define JOURNAL_END slice_text("\377\377\377\377\377\377\377\377\377\377\377\377\377\377\377\377")

/* Removes a part that is preceded by its size. */
static struct slice take_part(struct slice *input)
{
    size_t size = input->size > 0 ? input->data[0] : 0;
    struct slice rest = fuzz_after(*input, 1);

    *input = fuzz_after(rest, size);
    return slice_of(rest.data, size < rest.size ? size : rest.size);
}

/* --- messages and logs */

static struct net *cluster(void)
{
    static struct net *net;
    static unsigned uses;

    if (uses++ % CLUSTER_USES == 0) {
        const struct op op = {.kind = OP_SPACE_PUT,
                              .ns = slice_text(SPACE),
                              .space.settings.placement = PLACEMENT_TOGETHER};

        if (net)
            net_delete(net);
        net = net_formed(2, 2);
        ensure(net_do(net, 0, &op)->status == STATUS_OK);
        net_run(net, 3000);
    }
    return net;
}

/* Delivers what the first peer was made to send outside a step. */
static void cluster_flush(struct net *net, unsigned ms)
{
    net->peers[0].node->fx = NULL;
    net_step(net, &net->peers[0], &(struct event){.kind = EVENT_TIMER});
    net_run(net, ms);
}

/* The type and the body of a message, which one peer sends to the other if its handler parses some
 * of its bytes. Other messages are only decoded, because peers trust each other's requests. */
static void fuzz_message(struct slice input)
{
    static const uint8_t kinds[] = {MESSAGE_ENTRY, MESSAGE_LOG_DIGESTS, MESSAGE_CATALOG,
                                    MESSAGE_TABLE, MESSAGE_CENSUS,      MESSAGE_SPENT,
                                    MESSAGE_DRAIN, MESSAGE_MESH,        MESSAGE_AE_LEAF_GET};
    struct message message;
    struct node *sender;
    struct net *net;

    if (input.size == 0 ||
        wire_stream_decode(input.data[0], fuzz_after(input, 1), &message) != STATUS_OK ||
        !memchr(kinds, input.data[0], sizeof kinds))
        return;
    net = cluster();
    sender = net->peers[0].node;
    if (message.kind == MESSAGE_LOG_DIGESTS)
        message.log_digests.layout = place_layout(sender->place);
    sender->fx = &net->fx;
    (void)node_send_plain(sender, net->peers[1].node->self, &message);
    cluster_flush(net, 5);
}

/* A byte that selects a listing of namespaces, and the sizes that the other peer reports for it.
 * Every new task is sent that reply, so it arrives before the real one. */
static void fuzz_sizes(struct slice input)
{
    const struct op op = {.kind = OP_SPACE_LIST,
                          .consistency = CONSISTENCY_QUORUM,
                          .space.with_sizes = input.size > 0 && input.data[0] % 2};
    const struct message reply = {
        .kind = MESSAGE_MESH,
        .mesh = {.is_reply = true, .about = MESH_SIZES, .facts = fuzz_after(input, 1)}};
    struct net *net = cluster();
    struct node *asker = net->peers[1].node, *sender = net->peers[0].node;
    uint64_t id = (asker->serial + 1) * asker->tasks.capacity;
    ticket asked = net_ask(net, 1, &op);

    for (unsigned ms = 0; ms < 1000 && net->reply.ticket != asked; ms++) {
        sender->fx = &net->fx;
        for (uint64_t at = id; at < (asker->serial + 1) * asker->tasks.capacity; at++)
            if (node_task_find(asker, at))
                node_send_reply(sender, asker->self, at, &reply);
        cluster_flush(net, 1);
    }
}

/* Records of a redo log. The changes of each are applied to an absent key, as far as they fit. */
static void fuzz_redo(struct slice input)
{
    struct net *net = cluster();
    struct node *node = net->peers[0].node;
    SCRATCH struct crdt_order order;
    struct log_record record;

    node->fx = &net->fx;
    for (struct reader in = reader_over(input); node_log_redo_take(&in, &record);) {
        struct reader changes = reader_over(record.bytes);
        struct log_change change;
        struct log_value value;

        node_log_value_open(&value, NULL, &order);
        while (node_log_change_take(&changes, &change) &&
               node_log_change_apply(node, &value, &change, SLICE_NONE))
            ensure(value.value.stamp == change.revision);
        node_log_value_close(node, &value);
    }
    node->fx = NULL;
    effects_reset(&net->fx);
}

/* The tail of a log, with its entries and recent records. The newest format has one encoding. */
static void fuzz_tail(struct slice input)
{
    struct log_tail tail;
    struct log_item item;
    struct blob *again;

    if (input.size == 0 || !node_log_tail_decode(input, &tail))
        return;
    again = node_log_tail_encode(&tail);
    ensure(input.data[0] < again->data[0] || slice_equal(blob_slice(again), input));
    blob_drop(&again);
    for (struct reader in = reader_over(tail.chosen); node_log_item_take(&in, &item);) {
        again = item.base ? node_log_delta_apply(tail.proposed, item.bytes) : NULL;
        blob_drop(&again);
    }
    fuzz_redo(tail.recent);
}

/* A delta from a fixed row. The delta that is made for its result must have the same result. */
static void fuzz_delta(struct slice input)
{
    static uint8_t bytes[2048], buffer[DELTA_SIZE_MAX];
    const struct slice base = slice_of(bytes, sizeof bytes);
    struct writer delta = writer_over(buffer, sizeof buffer);
    struct blob *value, *again;

    for (size_t i = 0; !bytes[sizeof bytes - 1] && i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(i < 1024 ? hash_xxh64(0, &i, sizeof i) : i);
    value = node_log_delta_apply(base, input);
    if (value && node_log_delta_put(&delta, base, blob_slice(value))) {
        again = node_log_delta_apply(base, writer_done(&delta));
        ensure(again && slice_equal(blob_slice(again), blob_slice(value)));
        blob_drop(&again);
    }
    blob_drop(&value);
}

static void catalog_dropped(void *context, const struct catalog_instance *instance)
{
    (void)context, (void)instance;
}

static struct catalog *catalog_of_cell(void)
{
    struct catalog *catalog = catalog_new();

    catalog_set_cell(catalog, (struct catalog_span){UINT64_C(1) << 63, 1}, catalog_dropped, NULL);
    return catalog;
}

/* Obsolete hashes, and the rows of another cell's catalog. A third cell must get the same rows. */
static void fuzz_catalog(struct slice input)
{
    static uint8_t rows[1u << 18];
    const struct catalog_span span = {0, 1};
    struct catalog *first = catalog_of_cell(), *second = catalog_of_cell();
    struct catalog_diff diff = {.rows = writer_over(rows, sizeof rows)};
    struct slice obsolete = take_part(&input);
    uint64_t sums[CATALOG_RANGES];

    if (catalog_import(first, span, input, obsolete) == STATUS_OK &&
        catalog_export(first, span, UINT64_MAX, SLICE_NONE, &diff) == STATUS_OK) {
        ensure(catalog_import(second, span, writer_done(&diff.rows), SLICE_NONE) == STATUS_OK);
        ensure(catalog_sums(first, span, sums) == catalog_sums(second, span, sums));
    }
    catalog_delete(first);
    catalog_delete(second);
}

/* --- the disk */

/* The checkpoint of the digests after its boot counter and number, and then the entries of the
 * journal after their numbers. A peer must start with them. */
static void fuzz_journal(struct slice input)
{
    static struct net *net;
    static unsigned uses;
    struct slice checkpoint = take_part(&input);
    struct writer key = writer_local(16), journal = writer_local(8192), out;
    struct blob *record = store_record_new(17 + checkpoint.size, &out);
    struct store_row rows[] = {{.family = STORE_SYS, .key = slice_text(NODE_SYS_SUMS "all")},
                               {.family = STORE_JOURNAL}};
    struct store memory;

    if (net && uses % CLUSTER_USES == 0)
        net_delete(net);
    if (uses++ % CLUSTER_USES == 0)
        net = net_formed(1, 1);
    net_kill(net, 0);
    write_u8(&out, 1); /* the format */
    write_u64(&out, net->peers[0].boots);
    write_u64(&out, 0);
    write_slice(&out, checkpoint);
    store_record_seal(STORE_SYS, rows[0].key, record);
    write_u64(&key, net->peers[0].boots);
    write_u64(&key, 1);
    for (uint32_t number = 1; input.size > 0; number++) {
        struct writer entry = writer_local(UINT8_MAX);

        write_u32(&entry, number);
        write_slice(&entry, take_part(&input));
        write_u8(&journal, (uint8_t)entry.size);
        write_u32(&journal, (uint32_t)hash_xxh64(STORE_JOURNAL, entry.data, entry.size));
        write_slice(&journal, slice_of(entry.data, entry.size));
    }
    rows[0].value = blob_slice(record);
    rows[1].key = writer_done(&key);
    rows[1].value = slice_of(journal.data, journal.size);
    memory = store_memory_ports(net->peers[0].memory);
    /* An entry of an earlier input would invalidate the journal. */
    ensure(memory.apply(
               memory.context,
               &(struct store_row){.family = STORE_JOURNAL, .is_delete = true, .key = JOURNAL_END},
               1) == STATUS_OK);
    ensure(memory.apply(memory.context, rows, journal.size > 0 ? 2 : 1) == STATUS_OK);
    blob_drop(&record);
    net_boot(net, 0);
    net_run(net, 20);
}

static enum store_log_state wal_scan(struct slice bytes, uint64_t *intact_size)
{
    struct store_log log;

    store_log_init(&log, UINT64_MAX);
    store_log_scan(&log, bytes);
    *intact_size = log.intact_size;
    return store_log_state(&log);
}

/* A number of fragments whose checksums are corrected, and a write-ahead log of RocksDB. The part
 * that is reported as intact must be intact by itself. */
static void fuzz_wal(struct slice input)
{
    static uint8_t bytes[STORE_LOG_BLOCK_SIZE];
    struct slice log = fuzz_after(input, 1);
    uint64_t intact, again;

    if (log.size == 0 || log.size > sizeof bytes)
        return;
    log.data = memcpy(bytes, log.data, log.size);
    for (size_t at = 0, end, left = input.data[0]; left-- > 0 && at + 7 <= log.size; at = end) {
        uint32_t crc = UINT32_MAX;

        end = at + 7 + bytes[at + 4] + 256u * bytes[at + 5];
        for (size_t bit = 8 * (at + 6); bit < 8 * end && bit < 8 * log.size; bit++)
            crc = crc >> 1 ^ ((crc ^ bytes[bit / 8] >> bit % 8) & 1 ? 0x82f63b78u : 0);
        crc = htole32((~crc >> 15 | ~crc << 17) + 0xa282ead8u);
        memcpy(bytes + at, &crc, sizeof crc);
    }
    ensure(wal_scan(log, &intact) != STORE_LOG_INTACT || intact == log.size);
    ensure(wal_scan(slice_of(bytes, intact), &again) == STORE_LOG_INTACT && again == intact);
}

static char directory[SCRATCH_SIZE];
static struct host_rocks *rocks;

static void rocks_close(void)
{
    host_rocks_close(rocks);
    scratch_remove(directory);
}

static void rocks_open(void)
{
    char detail[HOST_DETAIL_SIZE];
    bool is_recovering;

    if (rocks)
        return;
    scratch_make(directory);
    ensure(host_rocks_open(&rocks, directory, &(struct host_rocks_options){.cache_size = 1u << 20},
                           &is_recovering, detail) == STATUS_OK);
    ensure(atexit(rocks_close) == 0);
}

/* A stub. The input is also tried as an object, which must come back from its stub and volume. */
static void fuzz_stub(struct slice input)
{
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice key = store_key_obj(0, slice_text("n"), slice_text("k"), buffer), body;
    struct blob *record, *head, *value;
    struct host_stub stub;
    struct writer out;

    rocks_open();
    if (host_stub_decode(input, &stub)) {
        ensure((record = host_stub_load(directory, &stub)) && record->size == stub.size);
        blob_drop(&record);
    }
    record = store_record_new(input.size, &out);
    write_slice(&out, input);
    store_record_seal(STORE_OBJ, key, record);
    if ((head = store_record_split(key, blob_slice(record), &body))) {
        struct host_extent extent = {1, 0, (uint32_t)body.size};
        char path[SCRATCH_SIZE + 16];
        FILE *volume;

        ensure(!host_stub_decode(blob_slice(record), &stub));
        snprintf(path, sizeof path, "%s/000001.vol", directory);
        ensure((volume = fopen(path, "w")) && fwrite(body.data, body.size, 1, volume) == 1);
        ensure(fclose(volume) == 0);
        value = host_stub_new(blob_slice(record), body, extent, blob_slice(head));
        ensure(host_stub_decode(blob_slice(value), &stub));
        ensure(slice_equal(stub.head, blob_slice(head)));
        blob_drop(&head);
        head = host_stub_load(directory, &stub);
        ensure(slice_equal(blob_slice(head), blob_slice(record)));
        blob_drop(&head);
        blob_drop(&value);
    }
    blob_drop(&record);
}

/* The values of the ledger's rows: two volumes, extents to be freed, and the body of a row. */
static void fuzz_ledger(struct slice input)
{
    const struct slice keys[] = {slice_of("v\0\0\0\1", 5), slice_of("v\0\0\0\2", 5),
                                 slice_of("f\0\0\0\0\0\0\0\1", 9), slice_text("bk")};
    rocksdb_writeoptions_t *options = rocksdb_writeoptions_create();
    char detail[HOST_DETAIL_SIZE], *error = NULL;
    struct host_extent extent;
    uint32_t size;

    rocks_open();
    rocksdb_writeoptions_disable_WAL(options, 1);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        struct slice value = take_part(&input);

        rocksdb_put_cf(rocks->db, options, rocks->families[STORE_LEDGER],
                       (const char *)keys[i].data, keys[i].size, (const char *)value.data,
                       value.size, &error);
        ensure(!error);
    }
    rocksdb_writeoptions_destroy(options);
    host_ledger_close(rocks);
    ensure(host_ledger_open(rocks, detail) == STATUS_OK);
    ensure(host_ledger_set(rocks, slice_text("k"), SLICE_NONE, &extent, &size) == STATUS_OK);
    ensure(extent.size == 0 && host_ledger_prepare(rocks) == STATUS_OK);
    host_ledger_committed(rocks);
    rocksdb_writebatch_clear(rocks->settings.batch);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const formats[])(struct slice) = {
        fuzz_message, fuzz_tail, fuzz_delta,  fuzz_catalog, fuzz_journal,
        fuzz_wal,     fuzz_stub, fuzz_ledger, fuzz_sizes,   fuzz_redo};

    if (size > 0)
        formats[data[0] % (sizeof formats / sizeof *formats)](slice_of(data + 1, size - 1));
    return 0;
}
