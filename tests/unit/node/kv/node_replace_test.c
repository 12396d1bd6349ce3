/* node_replace_test.c: what `restore --replace` makes of one row. */
#include "gc_net.h"
#include "paxos/strong_net.h"
#include "net.h"
#include "rows.h"

static struct node *node;

FIXTURE(setup)
{
    node = calloc(1, sizeof(*node));
    return node ? 0 : -1;
}

FIXTURE(teardown)
{
    free(node);
    return 0;
}

/* One more value beside those that are there, by a client that has seen none of them. */
static void add(struct crdt_object *object, uint64_t actor, uint64_t stamp, const char *body)
{
    static const struct crdt_context nothing;
    const struct crdt_value value = {.kind = body ? CRDT_VALUE : CRDT_TOMBSTONE,
                                     .body = body ? slice_text(body) : SLICE_NONE,
                                     .body_size = body ? (uint32_t)strlen(body) : 0};

    assert_int_equal(crdt_object_write(object, &nothing, actor, stamp, &value), STATUS_OK);
}

/* What a client would see, winner first: "a b ". */
static const char *shown(void)
{
    static char text[64];
    uint16_t order[OBJECT_VALUES_MAX];
    uint16_t count = crdt_object_siblings(&node->object_a, order);
    int at = 0;

    text[0] = 0;
    for (uint16_t i = 0; i < count; i++) {
        const struct crdt_value *value = &node->object_a.values[order[i]];

        at += snprintf(text + at, sizeof(text) - (size_t)at, "%.*s ", (int)value->body.size,
                       (const char *)value->body.data);
    }
    return text;
}

TEST_ANEW(test_S8_the_archive_takes_the_place_of_what_is_there)
{
    add(&node->object_b, 9, 90, "b");
    add(&node->object_b, 7, 100, "a");
    add(&node->object_a, 7, 300, "x"); /* later than all of the archive */
    add(&node->object_a, 8, 400, "y");
    assert_int_equal(node_replace(node, 1), STATUS_OK);
    assert_string_equal(shown(), "a b ");
}

TEST_ANEW(test_S8_the_same_restore_again_changes_nothing)
{
    struct hash16 first, again;

    add(&node->object_b, 7, 100, "a");
    add(&node->object_a, 7, 300, "x");
    assert_int_equal(node_replace(node, 1), STATUS_OK);
    first = crdt_object_digest(&node->object_a);
    assert_int_equal(node_replace(node, 1), STATUS_OK);
    again = crdt_object_digest(&node->object_a);
    assert_memory_equal(&first, &again, sizeof(first));
    assert_int_equal(node_replace(node, 2), STATUS_OK); /* another one is a write of its own */
    again = crdt_object_digest(&node->object_a);
    assert_memory_not_equal(&first, &again, sizeof(first));
    assert_string_equal(shown(), "a ");
}

/* Beside a value a tombstone only says what was overwritten there. */
TEST_ANEW(test_S8_a_tombstone_comes_back_alone)
{
    add(&node->object_b, 7, 100, "a");
    add(&node->object_b, 9, 200, NULL);
    add(&node->object_a, 8, 300, "x");
    assert_int_equal(node_replace(node, 1), STATUS_OK);
    assert_int_equal(node->object_a.value_count, 1);
    assert_string_equal(shown(), "a ");
    crdt_object_clear(&node->object_b);
    add(&node->object_b, 9, 200, NULL);
    assert_int_equal(node_replace(node, 2), STATUS_OK);
    assert_int_equal(crdt_object_live_count(&node->object_a), 0);
    assert_int_equal(node->object_a.value_count, 1);
}

static struct slice encoded(const struct crdt_object *object, struct writer out)
{
    assert_int_equal(crdt_object_encode(object, &out), STATUS_OK);
    return writer_done(&out);
}

TEST_ANEW(test_S8_a_newer_archive_wins_by_last_writer_wins_with_history)
{
    struct restore_plan plan = {.stamp = 500, .has_history = true};
    struct net *net = net_formed(1, 1);
    uint8_t present[256], archived[256];

    node->fx = &net->fx;
    add(&node->object_a, 7, 100, "older");
    add(&node->object_b, 9, 200, "newer");
    plan.present = encoded(&node->object_a, writer_over(present, sizeof(present)));
    plan.archived = encoded(&node->object_b, writer_over(archived, sizeof(archived)));
    assert_int_equal(node_restore_plan(node, &plan), STATUS_OK);
    assert_int_equal(plan.step, RESTORE_WRITE);
    assert_int_equal(crdt_object_newest(&node->object_a), STATUS_OK);
    assert_string_equal(shown(), "newer ");
    net_delete(net);
}

/* Plans the restore of object_b over object_a, and merges it as a replica would. */
static void restore(struct restore_plan plan)
{
    static uint8_t rows[2][512], turn;
    uint8_t present[512], archived[256];
    struct net *net = net_formed(1, 1);
    struct slice row;

    node->fx = &net->fx;
    node->place = net->peers[0].node->place;
    node->swim = net->peers[0].node->swim;
    plan.present = encoded(&node->object_a, writer_over(present, sizeof(present)));
    plan.archived = encoded(&node->object_b, writer_over(archived, sizeof(archived)));
    assert_int_equal(node_restore_plan(node, &plan), STATUS_OK);
    assert_int_equal(plan.step, RESTORE_WRITE);
    assert_int_equal(crdt_object_decode(plan.present, &node->object_b), STATUS_OK);
    assert_int_equal(crdt_object_merge(&node->object_a, &node->object_b), STATUS_OK);
    row = encoded(&node->object_a, writer_over(rows[turn++ % 2], sizeof(rows[0])));
    assert_int_equal(crdt_object_decode(row, &node->object_a), STATUS_OK);
    net_delete(net);
}

TEST_ANEW(test_S8_a_merge_with_history_adds_no_tombstone)
{
    add(&node->object_a, 7, 100, "older");
    add(&node->object_b, 9, 200, "newer");
    restore((struct restore_plan){.has_history = true});
    assert_string_equal(shown(), "newer older ");
}

/* A forgotten peer returns with the archived row. */
TEST_ANEW(test_S8_a_restored_counter_is_not_added_to_its_original)
{
    static const struct restore_plan plans[] = {
        {.epoch = 0}, {.has_history = true}, {.epoch = 1, .kept_ms = 1}};
    static struct crdt_object original;
    const struct crdt_value one = {
        .kind = CRDT_COUNTER, .body = slice_of("\1\0", 2), .body_size = 2};
    int64_t value;

    for (unsigned i = 0; i < 3; i++) {
        crdt_object_clear(&original);
        assert_int_equal(crdt_object_write(&original, NULL, 7, 100, &one), STATUS_OK);
        crdt_object_clear(&node->object_a);
        crdt_object_copy(&node->object_b, &original);
        restore(plans[i]);
        assert_int_equal(crdt_object_merge(&node->object_a, &original), STATUS_OK);
        assert_int_equal(crdt_counter_value(&node->object_a, &value), STATUS_OK);
        assert_int_equal(value, 1);
    }
}

TEST_ANEW(test_S8_a_value_that_was_restored_and_deleted_does_not_return_with_a_forgotten_peer)
{
    static const struct restore_plan plans[] = {{.replace = 1, .kept_ms = 1},
                                                {.epoch = 1, .kept_ms = 1, .is_moving = true},
                                                {.has_history = true, .kept_ms = 1}};
    const struct crdt_value tombstone = {.kind = CRDT_TOMBSTONE};
    static struct crdt_object original;

    crdt_object_clear(&original);
    add(&original, 7, 100, "a");
    for (unsigned i = 0; i < 3; i++) {
        crdt_object_clear(&node->object_a);
        crdt_object_copy(&node->object_b, &original);
        restore(plans[i]);
        assert_string_equal(shown(), "a ");
        assert_int_equal(crdt_object_write(&node->object_a, NULL, 8, 1u << 20, &tombstone),
                         STATUS_OK);
        assert_int_equal(crdt_object_merge(&node->object_a, &original), STATUS_OK);
        assert_int_equal(crdt_object_live_count(&node->object_a), 0);
    }
}

TEST_ANEW(test_S8_a_counter_with_too_many_writers_is_refused_while_a_peer_may_return)
{
    const struct crdt_value one = {
        .kind = CRDT_COUNTER, .body = slice_of("\1\0", 2), .body_size = 2};
    struct restore_plan plan = {.kept_ms = 1};
    static uint8_t archived[8192];

    for (unsigned actor = 1; actor <= 100; actor++) {
        crdt_object_clear(&node->object_c);
        assert_int_equal(crdt_object_write(&node->object_c, NULL, actor, 100, &one), STATUS_OK);
        assert_int_equal(crdt_object_merge(&node->object_b, &node->object_c), STATUS_OK);
    }
    plan.archived = encoded(&node->object_b, writer_over(archived, sizeof(archived)));
    assert_int_equal(node_restore_plan(node, &plan), STATUS_TOO_LARGE);
}

/* Replaces the total of an actor, whose series has an id of its own. */
static void set_total(struct crdt_object *object, uint64_t actor, uint64_t stamp, uint8_t amount)
{
    static uint8_t bodies[16][12], next;
    uint8_t *body = bodies[next++ % 16];
    const struct crdt_value total = {
        .kind = CRDT_COUNTER, .body = slice_of(body, 12), .body_size = 12};

    memcpy(body, "\200\200\200\200\200\40\200\200\200\200\200\40", 12); /* twice 2^40 */
    body[0] |= amount;
    body[1] = body[7] = (uint8_t)(128 | actor);
    crdt_object_clear(object);
    assert_int_equal(crdt_object_write(object, NULL, actor, stamp, &total), STATUS_OK);
}

/* The archive has 10. The peer returns with that, or with 5 more. Meanwhile the key is absent, or a
 * client has counted 3. */
TEST_ANEW(test_S8_a_counter_that_was_replaced_is_not_added_to_its_original)
{
    static struct crdt_object returned;
    int64_t value;

    for (unsigned i = 0; i < 16; i++) {
        uint8_t more = i & 1 ? 5 : 0;

        crdt_object_clear(&node->object_a);
        if (i & 2)
            set_total(&node->object_a, 8, 900, 3);
        for (unsigned attempt = 0; attempt < (i & 8 ? 2 : 1); attempt++) {
            set_total(&node->object_b, 7, 100, 10);
            restore((struct restore_plan){.replace = 1, .has_history = i & 4});
        }
        set_total(&returned, 7, 100u + 2u * more, 10u + more);
        assert_int_equal(crdt_object_merge(&node->object_a, &returned), STATUS_OK);
        assert_int_equal(crdt_counter_value(&node->object_a, &value), STATUS_OK);
        assert_int_equal(value, 10 + more);
    }
}

static void delete_counter(struct crdt_object *object)
{
    static uint8_t body[256];
    struct writer out = writer_over(body, sizeof(body));
    struct crdt_value tombstone;

    assert_true(crdt_counter_removal(object, NULL, 0, &out));
    tombstone = crdt_value_of_removal(writer_done(&out));
    assert_int_equal(crdt_object_write(object, NULL, 6, 1000, &tombstone), STATUS_OK);
}

/* The peer returns with 15, in the archived total or in a sum that pruning has made. Or it has the
 * copy from an earlier restore. It also has an unrelated total of 3. */
TEST_ANEW(test_S8_a_lost_counter_is_not_added_to_the_totals_derived_from_it)
{
    static struct crdt_object returned, other;
    enum { CONTINUED, SUM, COPY, CASES };
    int64_t value;

    for (unsigned i = 0; i < 4 * CASES; i++) {
        unsigned kind = i % CASES;
        bool is_deleted = i / CASES == 3;

        crdt_object_clear(&node->object_a);
        for (unsigned attempt = 0; attempt <= i / CASES / 2; attempt++) {
            set_total(&node->object_b, 7, 100, 10);
            restore((struct restore_plan){.replace = i / CASES ? 1 + attempt : 0, .kept_ms = 1});
        }
        if (is_deleted)
            delete_counter(&node->object_a);
        set_total(&returned, 7, kind == COPY ? 100 : 110, kind == COPY ? 10 : 15);
        if (kind != CONTINUED)
            returned.entries[0].actor = returned.values[0].actor = 9;
        if (kind == SUM) /* twice 2^41 */
            returned.values[0].body =
                slice_of("\217\200\200\200\200\100\200\200\200\200\200\100", 12);
        set_total(&other, 8, 120, 3);
        assert_int_equal(crdt_object_merge(&returned, &other), STATUS_OK);
        assert_int_equal(crdt_object_merge(i & 1 ? &returned : &node->object_a,
                                           i & 1 ? &node->object_a : &returned),
                         STATUS_OK);
        assert_int_equal(crdt_counter_value(i & 1 ? &returned : &node->object_a, &value),
                         STATUS_OK);
        assert_int_equal(value, (kind == CONTINUED ? 18 : 13) - (is_deleted ? 10 : 0));
    }
}

/* The expiry of "a" was changed after the concurrent write of "b". */
TEST_ANEW(test_S8_siblings_keep_their_order_if_one_is_a_copy)
{
    for (unsigned i = 0; i < 4; i++) {
        struct crdt_object *archive = &node->object_b;
        uint8_t mark[CRDT_COPY_MARK_SIZE];
        struct writer meta = writer_over(mark, sizeof(mark));
        struct crdt_value copy = {.kind = CRDT_VALUE, .body = slice_text("a"), .body_size = 1};

        crdt_object_clear(&node->object_a);
        crdt_object_clear(archive);
        add(&node->object_a, 8, 900, "x");
        add(archive, 7, 100, "a");
        crdt_copy_mark(archive, archive->values, true, 7, &meta);
        copy.meta = writer_done(&meta);
        assert_int_equal(crdt_object_write(archive, NULL, 7, 300, &copy), STATUS_OK);
        crdt_object_clear(&node->object_c);
        add(&node->object_c, 9, i % 2 ? 200 : 50, "b");
        assert_int_equal(crdt_object_merge(archive, &node->object_c), STATUS_OK);
        restore((struct restore_plan){.replace = 1, .has_history = i / 2});
        assert_string_equal(shown(), i % 2 ? "b a " : "a b ");
    }
}

TEST(test_S8_a_value_that_replaces_a_set_removes_its_members)
{
    static const char member[] = "k\0\3m";
    const struct crdt_value value = {.kind = CRDT_VALUE, .body = slice_text("v"), .body_size = 1};
    struct net *net = net_formed(3, 3);
    struct op op = net_op(OP_UPDATE, "", NULL);
    struct row row = {.ns = op.ns, .name = slice_text("k")};
    static struct crdt_object object;
    uint8_t bytes[128], rows[256];
    struct writer out = writer_over(rows, sizeof(rows));

    op.key = slice_of(member, sizeof(member) - 1);
    op.kv.update = (uint8_t)TYPE_SET;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(crdt_object_write(&object, NULL, 7, 100, &value), STATUS_OK);
    row.object = encoded(&object, writer_over(bytes, sizeof(bytes)));
    row_write(&out, &row);
    assert_int_equal(net_do(net, 1,
                            &(struct op){.kind = OP_RESTORE,
                                         .restore = {.rows = writer_done(&out), .replace_id = 5}})
                         ->status,
                     STATUS_OK);
    assert_string_equal(net_value(net, 2, "k")->bodies[0], "v");
    op.kind = OP_GET;
    op.kv.update = 0;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_MISSING);
    net_delete(net);
}

/* A restore writes the archived elements of a map while it deletes the set that the key holds. */
TEST(test_S8_deleting_a_set_skips_the_fields_of_a_map)
{
    static const char member[] = "k\0\3m", field[] = "k\0\4f\0\6";
    const struct crdt_value flag = {.kind = CRDT_FLAG, .body = slice_of("\1", 1), .body_size = 1};
    struct net *net = net_formed(3, 3);
    struct op op = net_op(OP_UPDATE, "", NULL);
    struct row row = {.ns = op.ns, .name = slice_of(field, sizeof(field) - 1)};
    static struct crdt_object object;
    uint8_t bytes[128], rows[256];
    struct writer out = writer_over(rows, sizeof(rows));

    op.key = slice_of(member, sizeof(member) - 1);
    op.kv.update = UPDATE_ADD;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(crdt_object_write(&object, NULL, 7, 100, &flag), STATUS_OK);
    row.object = encoded(&object, writer_over(bytes, sizeof(bytes)));
    row_write(&out, &row);
    op = (struct op){.kind = OP_RESTORE, .restore = {.rows = writer_done(&out), .replace_id = 5}};
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    op = net_op(OP_DELETE, "k", NULL);
    op.kv = (struct op_kv){.only_type = TYPE_SET, .is_multi_row = true};
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    op = net_op(OP_GET, "", NULL);
    op.key = row.name;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    op.key = slice_of(member, sizeof(member) - 1);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_MISSING);
    net_delete(net);
}

/* Several peers can each write the root of a set, or add the same member. */
TEST_ANEW(test_equal_values_under_other_dots_are_not_reported_as_different)
{
    static struct crdt_object one, two;
    uint8_t buffers[2][256];

    add(&one, 7, 100, "a");
    add(&two, 7, 100, "a");
    add(&two, 8, 200, "a");
    struct restore_plan plan = {.present = encoded(&two, writer_over(buffers[0], 256)),
                                .archived = encoded(&one, writer_over(buffers[1], 256))};

    assert_int_equal(node_restore_plan(node, &plan), STATUS_OK);
    assert_int_equal(plan.step, RESTORE_SAME);
    add(&two, 9, 300, "b");
    plan.present = encoded(&two, writer_over(buffers[0], 256));
    assert_int_equal(node_restore_plan(node, &plan), STATUS_OK);
    assert_int_equal(plan.step, RESTORE_KEEP);
}
