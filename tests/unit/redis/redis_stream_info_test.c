/* redis_stream_info_test.c: XINFO, in the replies that redis-server 7.0 gives. */
#include "redis_call.h"

TEST(test_info)
{
    call_new();
    SAYS("XINFO STREAM s", "-ERR no such key");
    SAYS("XADD s 1-1 a 1", "$3 1-1");
    SAYS("XADD s 2-1 a 2", "$3 2-1");
    SAYS("XADD s 3-1 a 3", "$3 3-1");
    SAYS("XINFO STREAM s",
         "*20 $6 length :3 $15 radix-tree-keys :1 $16 radix-tree-nodes :2 $17 last-generated-id $3 "
         "3-1 $20 max-deleted-entry-id $3 0-0 $13 entries-added :3 $23 recorded-first-entry-id $3 "
         "1-1 $6 groups :0 $11 first-entry *2 $3 1-1 *2 $1 a $1 1 $10 last-entry *2 $3 3-1 *2 $1 a "
         "$1 3");
    SAYS("XINFO GROUPS s", "*0");
    SAYS("XGROUP CREATE s g 0", "+OK");
    SAYS("XGROUP CREATE s h 2-0", "+OK");
    SAYS("XREADGROUPOF s g bob COUNT 1 >", "*1 *2 $1 s *1 *2 $3 1-1 *2 $1 a $1 1");
    SAYS("XINFO GROUPS s",
         "*2 *12 $4 name $1 g $9 consumers :1 $7 pending :1 $17 last-delivered-id $3 1-1 $12 "
         "entries-read :1 $3 lag :2 *12 $4 name $1 h $9 consumers :0 $7 pending :0 $17 "
         "last-delivered-id $3 2-0 $12 entries-read $-1 $3 lag $-1");
    SAYS("XINFO CONSUMERS s g", "*1 *6 $4 name $3 bob $7 pending :1 $4 idle :0");
    SAYS("XINFO CONSUMERS s h", "*0");
    SAYS("XINFO CONSUMERS s x", "-NOGROUP No such consumer group 'x' for key name 's'");
    SAYS("XINFO STREAM s FULL COUNT 1",
         "*18 $6 length :3 $15 radix-tree-keys :1 $16 radix-tree-nodes :2 $17 last-generated-id $3 "
         "3-1 $20 max-deleted-entry-id $3 0-0 $13 entries-added :3 $23 recorded-first-entry-id $3 "
         "1-1 $7 entries *1 *2 $3 1-1 *2 $1 a $1 1 $6 groups *2 *14 $4 name $1 g $17 "
         "last-delivered-id $3 1-1 $12 entries-read :1 $3 lag :2 $9 pel-count :1 $7 pending *1 *4 "
         "$3 1-1 $3 bob :1000000 :1 $9 consumers *1 *8 $4 name $3 bob $9 seen-time :1000000 $9 "
         "pel-count :1 $7 pending *1 *3 $3 1-1 :1000000 :1 *14 $4 name $1 h $17 last-delivered-id "
         "$3 2-0 $12 entries-read $-1 $3 lag $-1 $9 pel-count :0 $7 pending *0 $9 consumers *0");
    SAYS("XINFO STREAM s FULL x",
         "-ERR unknown subcommand or wrong number of arguments for 'STREAM'. Try XINFO HELP.");
    SAYS("XINFO STREAM s FULL COUNT x", "-ERR value is not an integer or out of range");
    SAYS("XINFO FOO s", "-ERR unknown subcommand 'FOO'. Try XINFO HELP.");
    SAYS("XINFO GROUPS s x", "-ERR wrong number of arguments for 'xinfo|groups' command");
    SAYS("XDEL s 2-1", ":1");
    SAYS("XINFO GROUPS s",
         "*2 *12 $4 name $1 g $9 consumers :1 $7 pending :1 $17 last-delivered-id $3 1-1 $12 "
         "entries-read :1 $3 lag $-1 *12 $4 name $1 h $9 consumers :0 $7 pending :0 $17 "
         "last-delivered-id $3 2-0 $12 entries-read $-1 $3 lag $-1");
    SAYS("XDEL s 1-1 3-1", ":2");
    SAYS("XINFO STREAM s",
         "*20 $6 length :0 $15 radix-tree-keys :0 $16 radix-tree-nodes :1 $17 last-generated-id $3 "
         "3-1 $20 max-deleted-entry-id $3 3-1 $13 entries-added :3 $23 recorded-first-entry-id $3 "
         "0-0 $6 groups :2 $11 first-entry $-1 $10 last-entry $-1");
}
