/* redis_stream_group_test.c: groups read a stream, in the replies that redis-server 7.0 gives. */
#include "redis_call.h"

TEST(test_groups)
{
    call_new();
    SAYS("XGROUP CREATE s g 0",
         "-ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want "
         "to use the MKSTREAM option to create an empty stream automatically.");
    SAYS("XGROUP CREATE s g 0 MKSTREAM", "+OK");
    SAYS("TYPE s", "+stream");
    SAYS("XGROUP CREATE s g 0", "-BUSYGROUP Consumer Group name already exists");
    SAYS("XGROUP CREATE s h x", "-ERR Invalid stream ID specified as stream command argument");
    SAYS("XGROUP CREATE s h 0 ENTRIESREAD -2", "-ERR value for ENTRIESREAD must be positive or -1");
    SAYS("XGROUP CREATE s h 0 y",
         "-ERR unknown subcommand or wrong number of arguments for 'CREATE'. Try XGROUP HELP.");
    SAYS("XGROUP CREATE s", "-ERR wrong number of arguments for 'xgroup|create' command");
    SAYS("XGROUP FOO s", "-ERR unknown subcommand 'FOO'. Try XGROUP HELP.");
    SAYS("XADD s 1-1 a 1", "$3 1-1");
    SAYS("XADD s 2-1 a 2", "$3 2-1");
    SAYS("XADD s 3-1 a 3", "$3 3-1");
    SAYS("XGROUP CREATE s h $", "+OK");
    SAYS("XREADGROUPOF s g bob COUNT 2 >",
         "*1 *2 $1 s *2 *2 $3 1-1 *2 $1 a $1 1 *2 $3 2-1 *2 $1 a $1 2");
    SAYS("XREADGROUPOF s g amy NOACK >", "*1 *2 $1 s *1 *2 $3 3-1 *2 $1 a $1 3");
    SAYS("XREADGROUPOF s g amy >", "*-1");
    SAYS("XREADGROUPOF s h amy >", "*-1");
    SAYS("XREADGROUPOF s x amy >",
         "-NOGROUP No such key 's' or consumer group 'x' in XREADGROUP with GROUP option");
    SAYS("XREADGROUPOF s g amy $",
         "-ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history "
         "of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ "
         "ID would just return an empty result set.");
    SAYS("XREADGROUPOF s g amy 0", "*1 *2 $1 s *0");
    SAYS("XREADGROUPOF s g bob 0", "*1 *2 $1 s *2 *2 $3 1-1 *2 $1 a $1 1 *2 $3 2-1 *2 $1 a $1 2");
    SAYS("XREADGROUPOF s g bob COUNT 1 1-1", "*1 *2 $1 s *1 *2 $3 2-1 *2 $1 a $1 2");
    SAYS("XDEL s 2-1", ":1");
    SAYS("XREADGROUPOF s g bob 1-1", "*1 *2 $1 s *1 *2 $3 2-1 *-1");
    SAYS("XPENDING s g", "*4 :2 $3 1-1 $3 2-1 *1 *2 $3 bob $1 2");
    SAYS("XPENDING s h", "*4 :0 $-1 $-1 *-1");
    SAYS("XPENDING s x", "-NOGROUP No such key 's' or consumer group 'x'");
    SAYS("XPENDING s g - + 10", "*2 *4 $3 1-1 $3 bob :0 :2 *4 $3 2-1 $3 bob :0 :3");
    SAYS("XPENDING s g (1-1 + 10 bob", "*1 *4 $3 2-1 $3 bob :0 :3");
    SAYS("XPENDING s g - + 10 amy", "*0");
    SAYS("XPENDING s g - + 10 eve", "*0");
    SAYS("XPENDING s g IDLE 9999 - + 10", "*0");
    SAYS("XPENDING s g -", "-ERR syntax error");
    SAYS("XACK s g 1-1 1-1 9-9", ":1");
    SAYS("XACK s g x", "-ERR Invalid stream ID specified as stream command argument");
    SAYS("XACK s x x", ":0");
    SAYS("XPENDING s g", "*4 :1 $3 2-1 $3 2-1 *1 *2 $3 bob $1 1");
    SAYS("XGROUP CREATECONSUMER s g bob", ":0");
    SAYS("XGROUP CREATECONSUMER s g eve", ":1");
    SAYS("XGROUP CREATECONSUMER s x eve", "-NOGROUP No such consumer group 'x' for key name 's'");
    SAYS("XGROUP DELCONSUMER s g bob", ":1");
    SAYS("XGROUP DELCONSUMER s g bob", ":0");
    SAYS("XPENDING s g", "*4 :0 $-1 $-1 *-1");
    SAYS("XGROUP SETID s g 1-1", "+OK");
    SAYS("XREADGROUPOF s g eve >", "*1 *2 $1 s *1 *2 $3 3-1 *2 $1 a $1 3");
    SAYS("XGROUP DESTROY s g", ":1");
    SAYS("XGROUP DESTROY s g", ":0");
    SAYS("XREADGROUPOF s g eve >",
         "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option");
    SAYS("XGROUP CREATE s g 0", "+OK");
    SAYS("XREADGROUPOF s g eve 0", "*1 *2 $1 s *0");
    SAYS("XPENDING s g", "*4 :0 $-1 $-1 *-1");
}
