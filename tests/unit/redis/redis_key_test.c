/* redis_key_test.c: commands about a key of any type. */
#include "hash.h"
#include "redis_call.h"

TEST(test_ends)
{
    call_new();
    SAYS("expire k 10", ":0");
    SAYS("ttl k", ":-2");
    SAYS("hset k f v", ":1");
    SAYS("expire k 10 xx", ":0");
    SAYS("pexpire k 1500 nx", ":1");
    SAYS("pexpire k 1000 gt", ":0");
    SAYS("pexpire k 1000 lt", ":1");
    SAYS("pttl k", ":1000");
    SAYS("pexpiretime k", ":1001000");
    SAYS("persist k", ":1");
    SAYS("persist k", ":0");
    SAYS("ttl k", ":-1");
    SAYS("expire k 1 nx gt",
         "-ERR NX and XX, GT or LT options at the same time are not compatible");
    SAYS("expire k x soon", "-ERR Unsupported option soon");
    SAYS("expireat k 1", ":1");
    SAYS("exists k", ":0");
}

/* Bytes that DUMP gave make the same value; any others are refused. */
TEST(test_dump_and_restore)
{
    static uint8_t bytes[256];
    struct slice args[] = {slice_text("restore"), slice_text("k"), slice_text("500"), SLICE_NONE,
                           slice_text("replace")};
    const char *reply;
    size_t size;

    call_new();
    SAYS("dump k", "$-1");
    SAYS("hset k a 1 b 2", ":2");
    reply = call("dump k");
    size = strtoul(reply + 1, NULL, 10);
    assert_in_range(size, 10, sizeof bytes);
    memcpy(bytes, strchr(reply, ' ') + 1, size);
    args[3] = slice_of(bytes, size);
    assert_string_equal(call_bytes(args, 4), "-BUSYKEY Target key name already exists.");
    args[2] = slice_text("soon"); /* is not looked at before */
    assert_string_equal(call_bytes(args, 4), "-BUSYKEY Target key name already exists.");
    assert_string_equal(call_bytes(args, 5), "-ERR value is not an integer or out of range");
    args[2] = slice_text("500");
    SAYS("set k other", "+OK");
    assert_string_equal(call_bytes(args, 5), "+OK");
    SAYS("hgetall k", "*4 $1 a $1 1 $1 b $1 2");
    SAYS("pttl k", ":500");
    for (size_t i = 0; i < size; i++) {
        args[3] = slice_of(bytes, i);
        assert_string_equal(call_bytes(args, 5), "-ERR DUMP payload version or checksum are wrong");
    }
}

/* Runs a command, and restores the key after changing the first byte `from` of its payload. */
static const char *restore_changed(const char *command, uint8_t from, uint8_t to)
{
    static uint8_t bytes[512];
    static char result[64];
    struct slice args[] = {slice_text("restore"), slice_text("k"), slice_text("0"), SLICE_NONE};
    const char *reply;
    size_t size;

    (void)call(command);
    reply = call("dump k");
    size = strtoul(reply + 1, NULL, 10);
    assert_in_range(size, 10, sizeof bytes);
    memcpy(bytes, strchr(reply, ' ') + 1, size);
    *(uint8_t *)memchr(bytes, from, size) = to;
    bytes_store_u64(bytes + size - 8, hash_xxh64(0, bytes, size - 8));
    args[3] = slice_of(bytes, size);
    call_new();
    snprintf(result, sizeof result, "%s", call_bytes(args, 4));
    call_new();
    return result;
}

/* Such a value would list members that no lookup finds. */
TEST(test_restore_refuses_inconsistent_collections)
{
    static const char refusal[] = "-ERR DUMP payload version or checksum are wrong";

    call_new();
    assert_string_equal(restore_changed("sadd k b c", 'b', 'a'), "+OK");
    assert_string_equal(restore_changed("rpush k b c", 'b', 'd'), "+OK");
    assert_string_equal(restore_changed("sadd k b c", 'b', 'c'), refusal);
    assert_string_equal(restore_changed("hset k b 1 c 2", 'b', 'd'), refusal);
    assert_string_equal(restore_changed("zadd k 1 b 2 c", 'b', 'a'), refusal);
    assert_string_equal(restore_changed("zadd k 1 b 2 c", 0xf0, 0xf1), refusal);
    for (uint8_t id = 77; id <= 78; id++) { /* only the list of the group has the changed id */
        SAYS("xadd k 77-0 a b", "$4 77-0");
        SAYS("xgroup create k g 0", "+OK");
        (void)call("xreadgroupof k g c >");
        SAYS("xdel k 77-0", ":1");
        SAYS("xsetid k 99-0 maxdeletedid 88-0", "+OK");
        assert_string_equal(restore_changed("xgroup setid k g 0", 77, id),
                            id == 77 ? "+OK" : refusal);
    }
}

TEST(test_types)
{
    call_new();
    SAYS("TYPE k", "+none");
    SAYS("ZADD k 1 a", ":1");
    SAYS("TYPE k", "+zset");
    SAYS("DEL k", ":1");
    SAYS("SADD k a", ":1");
    SAYS("TYPE k", "+set");
}

TEST(test_memory_usage)
{
    call_new();
    SAYS("MEMORY USAGE k", "$-1");
    SAYS("SET k hello", "+OK");
    SAYS("MEMORY USAGE k", ":6");
    SAYS("MEMORY USAGE k SAMPLES 0", ":6");
    SAYS("MEMORY DOCTOR k", "-ERR syntax error");
    for (unsigned pages = 0; pages < 2; pages++) { /* also where most of it lies beside the value */
        char line[128];
        size_t size;

        call_new();
        if (pages)
            call_pages(0);
        for (unsigned i = 0; i < 50; i++) {
            snprintf(line, sizeof line, "RPUSH k %0100u", i);
            (void)call(line);
        }
        size = strtoul(call("MEMORY USAGE k") + 1, NULL, 10);
        assert_in_range(size, 5000, 6000);
    }
}

/* What an error quotes cannot end it: the client would take the rest for the next reply. */
TEST(test_an_error_is_one_line)
{
    call_new();
    SAYS("OBJECT a\r\n+OK k", "-ERR unknown subcommand 'a  +OK'. Try OBJECT HELP.");
    SAYS("XGROUP a\r\n+OK k", "-ERR unknown subcommand 'a  +OK'. Try XGROUP HELP.");
    SAYS("expire k 1 a\r\n+OK", "-ERR Unsupported option a  +OK");
}

static void encodes(const char *command, const char *encoding)
{
    char reply[32];

    snprintf(reply, sizeof(reply), "$%zu %s", strlen(encoding), encoding);
    (void)call("DEL k");
    (void)call(command);
    SAYS("OBJECT ENCODING k", reply);
}

TEST(test_object)
{
    char line[64];

    call_new();
    SAYS("OBJECT ENCODING k", "$-1");
    SAYS("OBJECT HEIGHT k", "-ERR unknown subcommand 'HEIGHT'. Try OBJECT HELP.");
    SAYS("OBJECT FREQ k x", "-ERR wrong number of arguments for 'object|freq' command");
    encodes("SET k 12", "int");
    SAYS("OBJECT REFCOUNT k", ":2147483647");
    encodes("SET k 012", "embstr");
    SAYS("OBJECT REFCOUNT k", ":1");
    SAYS("OBJECT IDLETIME k", "-ERR idle time not tracked: reads of a key are not recorded");
    encodes("SET k a-text-of-45-bytes-a-text-of-45-bytes-a-text.", "raw");
    encodes("SADD k 1 2 3", "intset");
    encodes("SADD k 1 2 x", "hashtable");
    encodes("HSET k a b", "listpack");
    encodes("ZADD k 1 a", "listpack");
    for (unsigned i = 0; i < 128; i++) {
        snprintf(line, sizeof(line), "ZADD k 1 member:%u", i);
        SAYS(line, ":1");
    }
    SAYS("OBJECT ENCODING k", "$8 skiplist");
}

/* Restores a string whose metadata is one content type, of `size` bytes with its framing. */
static const char *restore_with_meta(size_t size, bool has_checksum)
{
    static uint8_t bytes[2 * META_SIZE_MAX];
    struct writer out = writer_over(bytes, sizeof bytes);

    write_slice(&out, slice_text(has_checksum ? "G2\x86" : "G1\x86"));
    write_u16(&out, (uint16_t)size);
    write_u8(&out, 1);
    write_u16(&out, (uint16_t)(size - 3));
    for (size_t i = 3; i <= size; i++)
        write_u8(&out, 'a');
    if (has_checksum)
        write_u64(&out, hash_xxh64(0, out.data, out.size));
    call_new();
    return call_bytes((struct slice[]){slice_text("restore"), slice_text("k"), slice_text("0"),
                                       writer_done(&out)},
                      4);
}

TEST(test_restore_takes_only_metadata_that_fits_and_has_a_checksum)
{
    assert_string_equal(restore_with_meta(META_GIVEN_MAX, true), "+OK");
    SAYS("get k", "$1 a");
    assert_true(restore_with_meta(META_GIVEN_MAX + 1, true)[0] == '-');
    assert_true(restore_with_meta(10, false)[0] == '-');
}
