/* redis_stream_entry_test.c: entries are added, read and removed, in the replies that
 * redis-server 7.0 gives. */
#include "redis_call.h"

TEST(test_entries)
{
    call_new();
    SAYS("XLEN s", ":0");
    SAYS("XADD s NOMKSTREAM 1-1 a 1", "$-1");
    SAYS("XADD s 1-1 a 1 b ''", "$3 1-1");
    SAYS("XADD s 1-1 a 1",
         "-ERR The ID specified in XADD is equal or smaller than the target stream top item");
    SAYS("XADD s 0-0 a 1", "-ERR The ID specified in XADD must be greater than 0-0");
    SAYS("XADD s 1-* a 2", "$3 1-2");
    SAYS("XADD s 3 a 3", "$3 3-0");
    SAYS("XADD s x a 1", "-ERR Invalid stream ID specified as stream command argument");
    SAYS("XADD s 5-5 a 4", "$3 5-5");
    SAYS("XLEN s", ":4");
    SAYS("TYPE s", "+stream");
    SAYS("XRANGE s - +", "*4 *2 $3 1-1 *4 $1 a $1 1 $1 b $0  *2 $3 1-2 *2 $1 a $1 2 *2 $3 3-0 *2 "
                         "$1 a $1 3 *2 $3 5-5 *2 $1 a $1 4");
    SAYS("XRANGE s (1-1 (5-5", "*2 *2 $3 1-2 *2 $1 a $1 2 *2 $3 3-0 *2 $1 a $1 3");
    SAYS("XRANGE s 1 3 COUNT 1", "*1 *2 $3 1-1 *4 $1 a $1 1 $1 b $0 ");
    SAYS("XRANGE s 9 1", "*0");
    SAYS("XRANGE s - + COUNT 0", "*-1");
    SAYS("XRANGE s (18446744073709551615-18446744073709551615 +",
         "-ERR invalid start ID for the interval");
    SAYS("XREVRANGE s + 3", "*2 *2 $3 5-5 *2 $1 a $1 4 *2 $3 3-0 *2 $1 a $1 3");
    SAYS("XREVRANGE s + - COUNT 1", "*1 *2 $3 5-5 *2 $1 a $1 4");
    SAYS("XREADOF s COUNT 1 1-1", "*1 *2 $1 s *1 *2 $3 1-2 *2 $1 a $1 2");
    SAYS("XREADOF s $", "*-1");
    SAYS("XREADOF s 3", "*1 *2 $1 s *1 *2 $3 5-5 *2 $1 a $1 4");
    SAYS("XREADOF s >",
         "-ERR The > ID can be specified only when calling XREADGROUP using the GROUP "
         "<group> <consumer> option.");
    SAYS("XDEL s 3 9-9 x", "-ERR Invalid stream ID specified as stream command argument");
    SAYS("XDEL s 3 9-9", ":1");
    SAYS("XLEN s", ":3");
    SAYS("XTRIM s MAXLEN 1", ":2");
    SAYS("XTRIM s MINID 9", ":1");
    SAYS("XLEN s", ":0");
    SAYS("TYPE s", "+stream");
    SAYS("XADD s 4-1 a 1",
         "-ERR The ID specified in XADD is equal or smaller than the target stream top item");
}

TEST(test_trimming)
{
    call_new();
    SAYS("XADD s 1-1 a 1", "$3 1-1");
    SAYS("XADD s 2-1 a 1", "$3 2-1");
    SAYS("XADD s MAXLEN = 2 3-1 a 1", "$3 3-1");
    SAYS("XRANGE s - + COUNT 1", "*1 *2 $3 2-1 *2 $1 a $1 1");
    SAYS("XADD s MINID 3 4-1 a 1", "$3 4-1");
    SAYS("XRANGE s - + COUNT 1", "*1 *2 $3 3-1 *2 $1 a $1 1");
    SAYS("XTRIM s MAXLEN ~ 1", ":0");
    SAYS("XTRIM s MAXLEN 1 LIMIT 1",
         "-ERR syntax error, LIMIT cannot be used without the special ~ option");
    SAYS("XTRIM s LIMIT 1",
         "-ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    SAYS("XTRIM s MAXLEN -1", "-ERR The MAXLEN argument must be >= 0.");
    SAYS("XTRIM s MAXLEN 1 MINID 1",
         "-ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    SAYS("XTRIM s MAXLEN ~ 0", ":2");
    SAYS("XLEN s", ":0");
}

TEST(test_setid)
{
    call_new();
    SAYS("XSETID s 5-1", "-ERR no such key");
    SAYS("XADD s 5-1 a 1", "$3 5-1");
    SAYS("XSETID s 4-1",
         "-ERR The ID specified in XSETID is smaller than the target stream top item");
    SAYS("XSETID s 9-9 ENTRIESADDED 7 MAXDELETEDID 3-3", "+OK");
    SAYS("XSETID s 9-9 ENTRIESADDED 0",
         "-ERR The entries_added specified in XSETID is smaller than the target stream length");
    SAYS("XSETID s 9-9 ENTRIESADDED -1", "-ERR entries_added must be positive");
    SAYS("XSETID s 9-9 MAXDELETEDID 10-1",
         "-ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
    SAYS("XSETID s 9-9 x", "-ERR syntax error");
    SAYS("XSETID s 3-2", "-ERR The ID specified in XSETID is smaller than that of a deleted entry");
    SAYS("XINFO STREAM s",
         "*20 $6 length :1 $15 radix-tree-keys :1 $16 radix-tree-nodes :2 $17 last-generated-id $3 "
         "9-9 $20 max-deleted-entry-id $3 3-3 $13 entries-added :7 $23 recorded-first-entry-id $3 "
         "5-1 $6 groups :0 $11 first-entry *2 $3 5-1 *2 $1 a $1 1 $10 last-entry *2 $3 5-1 *2 $1 a "
         "$1 1");
    SAYS("XADD s 9-9 a 1",
         "-ERR The ID specified in XADD is equal or smaller than the target stream top item");
    SAYS("XADD s 18446744073709551615-18446744073709551615 a 1",
         "$41 18446744073709551615-18446744073709551615");
    SAYS("XADD s * a 1",
         "-ERR The stream has exhausted the last possible ID, unable to add more items");
}

TEST(test_plus_reads_the_last_entry)
{
    call_new();
    SAYS("xreadof k +", "*-1");
    SAYS("xadd k 1-0 a 1", "$3 1-0");
    SAYS("xadd k 2-0 b 2", "$3 2-0");
    SAYS("xreadof k count 5 +", "*1 *2 $1 k *1 *2 $3 2-0 *2 $1 b $1 2");
    SAYS("xdel k 2-0", ":1");
    SAYS("xreadof k +", "*1 *2 $1 k *1 *2 $3 1-0 *2 $1 a $1 1");
}
