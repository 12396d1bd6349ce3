/* sim_dialog_http.c: the dialogs of the HTTP API (sim_dialog.h). */
#include "sim_dialog.h"

#define KEY "/v1/kv/$n/$k"
#define CRDT "/v1/crdt/$e/$k"
#define TABLE "/v1/txn/$s/$k"
#define REDIS "/v1/redis/$s/$k"
#define ROLLBACK "POST /v1/rollback/$n|"
#define ONCE "\nIdempotency-Key: $k"
#define PUSH_TWO ASK("POST " REDIS "l|{'do':[['RPUSH','$v','$v']]}", "200*")
#define SERVICE "/v1/services/$k/$k-1"

const struct dialog_step DIALOGS_HTTP[] = {
    MARK(BEGIN), /* conditions, ranges and metadata */
    ASK("PUT " KEY "\nGossamer-Meta-A: b\nContent-MD5: XUFAKrxLKna5cZ2REBfFkg==|hello", "20*"),
    ASK("GET " KEY, "200*ETag: $1\r*|hello"),
    ASK("GET " KEY "?timing=true", "200*Server-Timing: *|hello"),
    ASK("GET " KEY "?consistency=all", "200*Gossamer-Meta-A: b\r*|hello"),
    ASK("GET " KEY "\nRange: bytes=1-2", "206*|el"),
    ASK("GET " KEY "\nRange: bytes=9-", "416*"),
    ASK("GET " KEY "\nRange: bytes=1-2\nIf-Range: 'other'", "200*|hello"),
    ASK("GET " KEY "\nIf-Match: 'other'", "412*"),
    ASK("GET " KEY "\nIf-Match: 'other'\nIf-Match: $1", "200*|hello"),
    ASK("GET " KEY "\nOrigin: http://web.example", "200*Allow-Origin: http://web.example\r*"),
    ASK("PUT " KEY "c\nTransfer-Encoding: chunked|2\r\nab\r\n1\r\nc\r\n0\r\n\r\n", "20*"),
    ASK("GET " KEY "c", "200*|abc"),
    ASK("DELETE " KEY "c", "204*"),
    ASK("PUT " KEY "\nIf-None-Match: *|other", "412*"),
    ASK("PUT " KEY "\nContent-MD5: XUFAKrxLKna5cZ2REBfFkg==|other", "400*"),
    ASK("GET " KEY "?siblings=all", "200*Gossamer-Context: $2\r*|*hello*"),
    ASK("PUT " KEY "?consistency=all&return=body\nGossamer-Context: $2|again", "200*|again"),
    ASK("GET " KEY "\nIf-None-Match: $1", "200*|again"),
    ASK("GET /v1/kv/$n?prefix=$k\nAccept: application/x-ndjson", "200*|{'key':'$k'*"),
    ASK("GET /v1/ring/lookup?ns=$n&key=$k&verify=true", "200*"),
    ASK("GET /v1/crdt/$n/$k", "409*type-mismatch*"),
    ASK("DELETE " KEY, "204*"),
    ASK("GET " KEY, "404*"),

    MARK(BEGIN), /* retries and sessions */
    ASK("PUT " KEY "?return=body" ONCE "\nGossamer-Session: new|first", "200*|first"),
    ASK("PUT " KEY "\nGossamer-Session: new|second", "20*Gossamer-Session: $1\r*"),
    ASK("PUT " KEY "?return=body" ONCE "\nGossamer-Session: $1|first", "20*"),
    ASK("PUT " KEY ONCE "|other", "409*idempotency-mismatch*"),
    ASK("GET " KEY "\nGossamer-Session: $1", "200*|second"),
    ASK("POST /v1/crdt/$n/$kc?add=2&return=body" ONCE "c", "20*'value':2*"),
    ASK("POST /v1/crdt/$n/$kc?add=2&return=body" ONCE "c", "20*'value':2*"),
    ASK("GET /v1/crdt/$n/$kc", "200*'value':2*"),
    ASK("POST /v1/txn/$s" ONCE "t|{'then':[{'put':'$ka','data':'1'},{'delete':'$kb'}]}", "200*"),
    ASK("POST /v1/txn/$s" ONCE "t|{'then':[{'put':'$ka','data':'1'},{'delete':'$kb'}]}",
        "200*'repeated':true*"),

    MARK(BEGIN), /* simple CRDTs */
    ASK("POST /v1/crdt/$n/$kc|{'counter':{'add':5}}", "20*"),
    ASK("POST /v1/crdt/$n/$kc|{'counter':{'add':-7}}", "20*"),
    ASK("POST /v1/crdt/$n/$kc|{'counter':{'set':1}}", "400*"),
    ASK("POST /v1/crdt/$n/$kc|{'flag':true}", "409*type-mismatch*"),
    ASK("GET /v1/crdt/$n/$kc", "200*'value':-2*"),
    ASK("DELETE /v1/crdt/$n/$kc", "204*"),
    ASK("POST /v1/crdt/$n/$kc?add=1&return=body", "20*'value':1*"),
    ASK("POST /v1/crdt/$n/$kf|{'flag':true}", "20*"),
    ASK("POST /v1/crdt/$n/$kf|{'flag':false}", "20*"),
    ASK("GET /v1/crdt/$n/$kf", "200*'value':false*"),
    ASK("POST /v1/crdt/$n/$kr|{'register':{'set':'a'}}", "20*"),
    ASK("POST /v1/crdt/$n/$kr|{'register':{'set':'b'}}", "20*"),
    ASK("GET /v1/crdt/$n/$kr", "200*'value':'b'*"),
    ASK("POST /v1/crdt/$n/$kh|{'hll':{'add':['a','b','a']}}", "20*"),
    ASK("GET /v1/crdt/$n/$kh", "200*'value':2*"),
    ASK("POST " CRDT "t?add=1&ttl=1000d", "20*"),
    ASK("POST " CRDT "t?ttl=none", "20*"),
    ASK("GET " CRDT "t", "200*'value':1,*"),

    MARK(BEGIN), /* sets and maps */
    ASK("POST " CRDT "|{'set':{'add':['a','b','c']}}", "20*"),
    ASK("GET " CRDT "?member=b\nGossamer-Session: new", "200*'present':true,'context':'$1'*"),
    ASK("POST " CRDT "\nGossamer-Context: $1|{'set':{'remove':['b']}}", "20*"),
    ASK("GET " CRDT, "200*'value':['a','c']*"),
    ASK("GET " CRDT "?field=a", "409*"),
    ASK("GET " CRDT, "200*'context':'$1'*"),
    ASK("POST " CRDT "?add_member=late", "20*"),
    ASK("DELETE " CRDT "\nGossamer-Context: $1", "204*"),
    ASK("GET /v1/kv/$e?prefix=$k", "200*'key':'$k'*"),
    ASK("GET " CRDT, "200*'value':[*'late']*"),
    ASK("POST " CRDT "m|{'map':{'update':{'n':{'counter':{'add':1}},'r':{'register':{'set':'x'}},"
        "'m':{'map':{'update':{'f':{'flag':true}}}}}}}",
        "20*"),
    ASK("POST " CRDT "m|{'map':{'remove':['r']}}", "20*"),
    ASK("GET " CRDT "m", "200*'value':{'m':*'f':*true*'n':*1*"),
    ASK("POST " CRDT "m|{'map':{'update':{'n':{'set':{'add':['a']}}}}}",
        "409*`n` holds a counter*"),
    ASK("GET " CRDT "m?field=n", "200*'value':1*"),
    ASK("POST " CRDT "m|{'map':{'update':{'m':{'flag':true},'n':{'register':{'set':'x'}}}}}",
        "20*"),
    ASK("GET " CRDT "m?limit=1", "200*'value':{'m':true},*"),
    ASK("POST /v1/sql|{'sql':'SELECT value FROM $e WHERE key = ?','params':['$km']}",
        "200*{\\'m\\':true,\\'n\\':\\'x\\'}*"),
    ASK("DELETE " CRDT "m", "204*"),
    ASK("GET " CRDT "m", "404*"),
    ASK("POST /v1/crdt/$s/$k?add_member=a", "409*one-order*"),

    MARK(BEGIN), /* tables and transactions */
    ASK("POST " TABLE "|{'then':[{'put':'a','data':'1'},{'grant':'1h'},"
        "{'put':'b','data':'2','lease':'new'}]}",
        "200*'revision':'$1'*'lease':'$2'*"),
    ASK("POST " TABLE "|{'if':[{'name':'a','data':'0','is':'>'},{'name':'b','version':1}],"
        "'then':[{'renew':'$2'},{'get':'b'}]}",
        "200*'succeeded':true*'data':'2'*"),
    ASK("POST " TABLE "|{'if':[{'name':'a','exists':false}],'then':[{'delete':'a'}],"
        "'else':[{'revoke':'$2'}]}",
        "200*'succeeded':false*"),
    ASK("POST " TABLE "|{'then':[{'rename':'a'}]}", "400*"),
    STREAM("GET /v1/watch/$s/$k?every=true&since=$1", "200*event: delete*'name':'b'*"),
    STREAM("GET /v1/watch/$s/$k?every=true", "200*event: reset*'name':'a','data':'1'*"),
    ASK("POST /v1/txn/$s|{'if':[{'table':'$k','name':'b','exists':false}],"
        "'then':[{'table':'$k','delete':'a'},{'put':'$kv','data':'1','ttl':'none'}]}",
        "200*'succeeded':true*"),
    ASK("GET " TABLE, "200*'entries':[]*"),
    ASK("POST " TABLE "v|{'then':[{'get':'a'}]}", "409*type-mismatch*"),
    ASK("GET /v1/watch/$e/$k?every=true", "409*no-order*"),
    ASK("POST /v1/txn/$s|{'then':[{'put':'$kv'}],'other':1}", "400*"),

    MARK(BEGIN), /* Redis commands and batches */
    ASK("POST " REDIS "|{'do':[['RPUSH','a',{'b64':'Yg=='}],['LLEN']]}", "20*{'results':[2,2]}"),
    ASK("POST " REDIS "|{'do':[['LPOP'],['RPUSH','c']],'expect':['b']}", "412*"),
    ASK("GET /v1/crdt/$s/$k", "200*'value':['a','b']*"),
    ASK("POST " REDIS "z|{'do':[['ZADD','1.5','a']]}", "20*{'results':[1]}"),
    ASK("GET /v1/crdt/$s/$kz", "200*'a'*1.5*"),
    ASK("POST " REDIS "|{'do':[['FLUSHALL']]}", "400*"),
    ASK("PUT /v1/kv/$s/$km\nContent-Type: a/b|1", "20*"),
    ASK("POST " REDIS "m|{'do':[['DUMP']]}", "200*{'b64':'$1'}*"),
    ASK("POST " REDIS "n|{'do':[['RESTORE','0',{'b64':'$1'}]]}", "20*"),
    ASK("GET /v1/kv/$s/$kn", "200*Content-Type: a/b\r*|1"),
    ASK("POST /v1/batch|{'ops':[{'op':'put','ns':'$n','key':'$kb','data':'1'},"
        "{'op':'get','ns':'$n','key':'$kb'},{'op':'delete','ns':'$n','key':'$kb'}]}",
        "200*'results':[*"),
    ASK("POST /v1/sql\nAccept: application/x-ndjson|{'sql':'SELECT 6 * 7 AS n'}", "200*42*"),

    MARK(BEGIN), /* versions */
    ASK("PUT " KEY "|first", "20*"),
    ASK("GET /v1/history/$n/$k", "200*'version':'$1'*"),
    ASK("PUT " KEY "|second", "20*"),
    ASK("GET " KEY "?version=$1", "200*|first"),
    ASK(ROLLBACK "{'key':'$k','version':'$1'}", "200*'overwritten':1*"),
    ASK("GET " KEY, "200*|first"),
    ASK(ROLLBACK "{'key':'$k'}", "400*"),
    ASK(ROLLBACK "{'key':'$kother','version':'$1'}", "404*"),

    MARK(BEGIN), /* a rollback of every kind of strong key */
    ASK("POST " REDIS "l|{'do':[['SETRANGE',70000,'end']]}", "20*"),
    ASK("POST " TABLE "t|{'then':[{'put':'a','data':'1'}]}", "200*"),
    ASK("PUT /v1/files/$s/$kf|$v", "201*"),
    MARK(PAUSE),
    ASK("POST " REDIS "l|{'do':[['SETRANGE',70000,'new']]}", "200*"),
    ASK("POST " TABLE "t|{'then':[{'put':'a','data':'2'}]}", "200*"),
    ASK("PUT /v1/files/$s/$kf|short", "20*"),
    ASK("PUT /v1/kv/$s/$kn|new", "201*"),
    ASK("GET /v1/kv/$s/$kl?at=$t\nRange: bytes=70000-", "206*|end"),
    ASK("GET /v1/files/$s/$kf?at=$t", "200*|$v"),
    ASK("POST /v1/rollback/$s|{'to':'$t','prefix':'$k','dry_run':true}",
        "200*'restored':0,'overwritten':3,'deleted':1,*"),
    ASK("POST /v1/rollback/$s|{'to':'$t','key':'$kl'}", "200*'overwritten':1*"),
    ASK("POST /v1/rollback/$s|{'to':'$t','key':'$kt'}", "200*'overwritten':1*"),
    ASK("POST /v1/rollback/$s|{'to':'$t','key':'$kf'}", "200*'overwritten':1*"),
    ASK("POST " REDIS "l|{'do':[['GETRANGE',70000,-1]]}", "200*{'results':['end']}"),
    ASK("GET " TABLE "t", "200*'data':'1'*"),
    ASK("GET /v1/files/$s/$kf", "200*|$v"),

    MARK(BEGIN), /* a list that is stored in chunks, and a file whose key changes its type */
    ASK("POST " REDIS "l|{'do':[['RPUSH','old','$v','$v']]}", "20*"),
    PUSH_TWO,
    PUSH_TWO,
    PUSH_TWO,
    PUSH_TWO,
    ASK("PUT /v1/files/$s/$kf|$v", "201*"),
    MARK(PAUSE),
    ASK("POST " REDIS "l|{'do':[['LSET',0,'new']]}", "200*"),
    ASK("DELETE /v1/files/$s/$kf", "204*"),
    ASK("POST " REDIS "f|{'do':[['RPUSH','a']]}", "20*"),
    ASK("GET /v1/crdt/$s/$kl?at=$t", "200*'value':['old',*"),
    ASK("POST /v1/rollback/$s|{'to':'$t','key':'$kl'}", "200*'overwritten':1*"),
    ASK("POST /v1/rollback/$s|{'to':'$t','key':'$kf'}", "200*"),
    ASK("POST " REDIS "l|{'do':[['LINDEX',0],['LLEN']]}", "200*{'results':['old',11]}"),
    ASK("GET /v1/files/$s/$kf", "200*|$v"),

    MARK(BEGIN), /* backups */
    ASK("POST /v1/crdt/$n/$k?add=3", "20*"),
    ASK("POST /v1/backup?ns=$n&row=$k", "200*Gossamer-Rows: 1\r*"),
    ASK("POST /v1/crdt/$n/$k?add=4", "20*"),
    ASK("POST /v1/restore?replace=$x|$b", "200*"),
    ASK("GET /v1/crdt/$n/$k", "200*'value':3*"),
    ASK("POST " TABLE "t|{'then':[{'put':'a','data':'1'}]}", "200*"),
    ASK("POST /v1/backup?ns=$s&row=$kt", "200*Gossamer-Rows: 1\r*"),
    ASK("DELETE /v1/kv/$s/$kt", "204*"),
    ASK("POST /v1/restore|$b", "200*"),
    ASK("GET " TABLE "t", "200*'data':'1'*"),
    ASK("POST /v1/restore|damaged", "400*"),

    MARK(BEGIN), /* a restored member needs a root of its type */
    ASK("POST " CRDT "?add_member=a", "20*"),
    ASK("POST /v1/backup?ns=$e&row=$k%00%03a", "200*Gossamer-Rows: 1\r*"),
    ASK("DELETE " CRDT, "204*"),
    ASK("PUT /v1/kv/$e/$k|plain", "20*"),
    ASK("POST /v1/restore|$b", "200*'kept':1*"),
    ASK("DELETE " CRDT, "204*"),
    ASK("GET " CRDT, "404*"),
    ASK("POST /v1/restore|$b", "200*'kept':0*"),
    ASK("GET /v1/kv/$e?prefix=$k", "200*'key':'$k'*"),

    MARK(LOCAL), /* snapshots */
    ASK("POST /v1/crdt/$s/$k?add=3", "20*"),
    ASK("PUT /v1/snapshots/$x", "200*'snapshot':'$1'*"),
    ASK("DELETE /v1/crdt/$s/$k", "204*"),
    ASK("POST /v1/snapshots/$x", "204*"),
    ASK("POST /v1/backup?ns=$s&row=$k&snapshot=$1", "200*Gossamer-Rows: 1\r*"),
    ASK("DELETE /v1/snapshots/$x", "204*"),
    ASK("POST /v1/restore|$b", "200*"),
    ASK("GET /v1/crdt/$s/$k", "200*'value':3*"),

    MARK(LOCAL), /* services and routes */
    ASK("PUT " SERVICE "|{'port':80,'address':'10.9.9.9','weight':2,'meta':{'a':'b'},"
        "'checks':[{'id':'beat','name':'heartbeat','ttl':'1h'}]}",
        "201*"),
    ASK("PUT " SERVICE "/health?state=warning&output=slow", "20*"),
    ASK("POST " SERVICE "/drain", "20*"),
    ASK("GET /v1/services/$k", "200*'$k-1'*'slow'*"),
    ASK("PUT " SERVICE "|{'port':'eighty'}", "400*"),
    ASK("DELETE " SERVICE, "204*"),
    ASK("PUT /v1/routes/$k?dry_run=true|{'host':'$k.example','service':'web','path':'/api',"
        "'allow':['10.0.0.0/8'],'response_headers':{'X-A':'b'},'rate':'10/s'}",
        "200*"),
    ASK("GET /v1/routes/$k", "404*"),

    MARK(LOCAL), /* tokens */
    ASK("POST /v1/tokens|{'name':'$k','scopes':['read'],'prefix':'$e/$k'}",
        "201*'id':'$1'*'token':'$2'*"),
    ASK("GET /v1/kv/$e/$k\nAuthorization: Bearer $2", "404*"),
    ASK("GET /v1/kv/$e/other\nAuthorization: Bearer $2", "403*"),
    ASK("DELETE /v1/kv/$e/$k\nAuthorization: Bearer $2", "403*"),
    ASK("DELETE /v1/tokens/$1", "204*"),
    ASK("GET /v1/kv/$e/$k\nAuthorization: Bearer $2", "401*"),

    MARK(BEGIN), /* pages, and requests that are refused */
    ASK("GET /", "200*"),
    ASK("GET /livez?verbose", "200*"),
    ASK("GET /version", "200*'version':*"),
    ASK("GET /problems", "200*not-found*"),
    ASK("GET /problems/not-found", "200*404*"),
    ASK("GET /v1/config", "200*"),
    ASK("GET /v1/debug/connections", "200*"),
    ASK("OPTIONS " KEY, "204*Allow: *PUT*"),
    ASK("PATCH " KEY, "405*"),
    ASK("GET " KEY "?consistensy=one", "400*unknown-parameter*"),
    ASK("GET " KEY "?timeout=soon", "400*"),
    ASK("GET " KEY "\nOrigin: http://other.example", "404*"),
    ASK("DELETE /v1/jobs/$k", "409*"),
    ASK("PATCH /v1/jobs/$k|{'state':'paused'}", "404*"),
    ASK("PUT /v1/members/$k/weight|{'weight':1}", "404*"),
    MARK(END)};
