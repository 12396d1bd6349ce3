/* file_tool_test.c: `gossamer file` and `gossamer s3 key` against three real peers. */
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

/* Runs a line of shell in the cluster's directory. Fails unless it exits with `code` and prints
 * `text`. */
static void expect(const char *line, int code, const char *text)
{
    char log[200], script[4096], output[8192], *argv[] = {"bash", "-c", script, NULL};
    FILE *file;
    int status;

    snprintf(log, sizeof log, "%s/output", cluster.directory);
    snprintf(script, sizeof script, "set -o pipefail; cd %s && %s", cluster.directory, line);
    (void)unlink(log);
    status = proc_wait(proc_start(argv, log), 60000);
    file = fopen(log, "r");
    assert_non_null(file);
    output[fread(output, 1, sizeof output - 1, file)] = 0;
    fclose(file);
    if (status != code || !strstr(output, text))
        fail_msg("%s: status %d, not %d with \"%s\": %s", line, status, code, text, output);
}

/* Starts the peers, and puts the `gossamer` that was built with the daemon on the PATH. */
FIXTURE(file_tool_up)
{
    char text[4096], *daemon = realpath(cluster_daemon(), NULL);

    assert_non_null(daemon);
    *strrchr(daemon, '/') = 0;
    snprintf(text, sizeof text, "%s:%s", daemon, getenv("PATH"));
    free(daemon);
    setenv("PATH", text, 1);
    cluster_open(3);
    snprintf(text, sizeof text, "%u,%u", cluster.peers[2].http, cluster.peers[0].http);
    setenv("GOSSAMER_ADDR", text, 1);
    snprintf(text, sizeof text, "http://127.0.0.1:%u/v1/files", cluster.peers[0].http);
    return setenv("FILES", text, 1);
}

TEST(test_put_and_get)
{
    expect("head -c 3000001 /dev/urandom >big.png && gossamer file put big.png media -o json | "
           "grep -c $(md5sum <big.png | cut -c-32)",
           0, "1");
    expect("curl -sI $FILES/media/big.png", 0, "Content-Type: image/png");
    expect("gossamer file get media/big.png copy && cmp big.png copy", 0, "(3000001 bytes)");
    expect("cat big.png | gossamer file put - media/piped && gossamer file get media/piped - | "
           "cmp - big.png",
           0, "uploaded media/piped");
    expect("gossamer file put - media/empty </dev/null && gossamer file get media/empty && "
           "wc -c empty",
           0, "0 empty");
    expect("gossamer file get media/none copy; echo $?; cmp big.png copy", 0, "(404)\n3");
    expect("gossamer file get media/big.png /dev/full", 1, "No space left");
    expect("gossamer file put copy media/a/../b", 2, "segment");
}

TEST(test_sync_and_rm)
{
    expect("mkdir -p up/a up/ab && echo 1 >'up/a/x %41?#+\xC3\xA4' && echo 2 >up/ab/y && "
           "echo 3 >up/z && gossamer file sync up tree/p",
           0, "3 uploaded, 0 deleted, 0 unchanged");
    expect("gossamer file ls tree/p/ | cut -d' ' -f1 | xargs", 0, "PATH p/a/ p/ab/ p/z\n");
    expect("gossamer completion bash file get tree/p/a | cut -f1 | xargs", 0,
           "tree/p/a/ tree/p/ab/\n");
    expect("gossamer file sync --download tree/p down && diff -r up down", 0, "3 downloaded");
    expect("echo 4 >up/z && rm -r up/ab && echo 5 >up/ab && "
           "gossamer file sync up tree/p --delete --dry-run",
           0, "upload ab\nupload z\ndelete ab/y\n");
    expect("gossamer file sync up tree/p --delete", 0, "2 uploaded, 1 deleted, 1 unchanged");
    expect("gossamer file sync --download tree/p down --delete && diff -r up down", 0,
           "2 downloaded, 1 deleted, 1 unchanged");
    expect("gossamer file sync --download tree/typo down --delete", 3, "nothing was changed");
    expect("mkdir void && gossamer file sync void tree/p --delete", 2, "--yes");
    expect("gossamer file rm -r tree/p/a", 2, "--yes");
    expect("gossamer file rm -r tree/p/a --yes", 0, "deleted 1 file ");
    expect("gossamer file rm tree/p/z && gossamer file rm tree/p/z", 3, "there is no file");
    expect("gossamer file ls -r tree | cut -d' ' -f1 | xargs", 0, "PATH p/ab\n");
}

TEST(test_sync_stays_in_its_directory)
{
    expect(
        "for p in ..%2Foutside%2Fa x%2F..%2F..%2Foutside%2Fb link/c leaf good; do "
        "curl -sf -XPUT -d new $FILES/odd/$p || exit; done; mkdir inside outside && "
        "echo old >outside/d && ln -s ../outside inside/link && ln -s ../outside/d inside/leaf && "
        "gossamer file sync --download odd inside --delete",
        8, "1 downloaded, 0 deleted, 0 unchanged, 4 skipped");
    expect("curl -sf -XPUT -d new $FILES/binary/a && curl -sf -XPUT -d new "
           "${FILES%files}kv/binary/%01 && gossamer file sync --download "
           "binary b",
           0, "1 downloaded, 0 deleted, 0 unchanged, 0 skipped");
    expect("echo $(ls -A outside) $(cat outside/d inside/good)", 0, "d old new\n");
    expect("gossamer file sync inside odd --delete", 8,
           "0 uploaded, 2 deleted, 1 unchanged, 2 skipped");
}

TEST(test_sync_keeps_scheduled_jobs)
{
    expect(
        "mkdir jobs && echo 1 >jobs/a && for p in .cron/j x/.cron/j; do "
        "gossamer file put jobs/a mixed/$p || exit; done; gossamer file sync jobs mixed --delete",
        0, "kept .cron/j");
    expect("gossamer file ls -r mixed | cut -d' ' -f1 | xargs", 0, "PATH .cron/j a\n");
}

TEST(test_sync_keeps_keys_that_are_not_files)
{
    expect("mkdir only && echo 1 >only/a && gossamer file put only/a shared/old && "
           "gossamer set shared/setting on && gossamer file sync only shared --delete",
           0, "kept setting, because it is a key");
    expect("gossamer file ls shared | cut -d' ' -f1 | xargs", 0, "PATH a setting\n");
}

TEST(test_a_pipe_that_shrinks_a_file_gets_a_warning)
{
    expect("seq 100 | gossamer file put - dumps/db 2>&1 | grep -c warning", 1, "0\n");
    expect("seq 90 | gossamer file put - dumps/db 2>&1 | grep -c warning", 1, "0\n");
    expect("echo 1 | gossamer file put - dumps/db", 0, "warning: 2 bytes replaced a file of 261");
    expect("true | gossamer file put - dumps/db", 2, "the pipe is empty");
    expect("gossamer file get dumps/db -", 0, "1\n");
}

TEST(test_sync_suggests_no_retry_after_a_permanent_error)
{
    expect("gossamer namespaces set brief conflict=strong ttl=1h && mkdir large && "
           "head -c 2M /dev/urandom >large/f && gossamer file sync large brief 2>&1 | tail -1",
           4, "sync stopped at f");
}

TEST(test_put_refuses_a_file_above_the_quota)
{
    expect("gossamer namespaces set tight conflict=strong quota_bytes=3000000 && "
           "head -c 9000000 /dev/urandom >huge && gossamer file put huge tight",
           1, "the file is larger than the bucket's quota");
    expect("head -c 2000000 huge >fits && gossamer file put fits tight", 0, "uploaded");
}

TEST(test_s3_keys)
{
    expect("gossamer s3 key add app --bucket media --read-only >keys && . ./keys && "
           "echo ${#AWS_ACCESS_KEY_ID} ${#AWS_SECRET_ACCESS_KEY}",
           0, "20 40");
    expect("gossamer s3 key add other -o json", 0, "\"secret_access_key\":\"");
    expect(". ./keys && gossamer s3 key list | grep $AWS_ACCESS_KEY_ID | xargs", 0,
           " app media yes ");
    expect(". ./keys && gossamer s3 key rm $AWS_ACCESS_KEY_ID && gossamer s3 key rm "
           "$AWS_ACCESS_KEY_ID",
           3, "revoked");
}

/* This test comes last, because it kills a peer. */
TEST(test_fails_over)
{
    peer_kill(&cluster.peers[2]);
    expect("echo still here | gossamer file put - media/late && gossamer file get media/late -", 0,
           "still here");
}

TEST_FILE(file_tool_up, cluster_down);
