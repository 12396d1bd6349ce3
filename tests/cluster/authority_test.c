/* authority_test.c: the cluster's own CA, as a strict client sees it. The openssl program is the
 * client, and also makes a CA like those of earlier releases. */
#include "test.h"
#include "cluster.h"
#include "proc.h"

/* Runs a shell command in the directory of the certificates, and returns whether it succeeds. */
static bool succeeds(void *command)
{
    char log[SCRATCH_SIZE + 16], script[2048];

    (void)snprintf(log, sizeof log, "%s/shell.log", cluster.directory);
    (void)snprintf(script, sizeof script, "set -e; cd %s; %s", cluster.directory, (char *)command);
    return proc_wait(proc_start((char *[]){"sh", "-c", script, NULL}, log), 20000) == 0;
}

FIXTURE(setup)
{
    char file[SCRATCH_SIZE + 64], token[SCRATCH_SIZE + 64], http[SCRATCH_SIZE + 64];

    cluster_open(0);
    (void)snprintf(file, sizeof file, "http.tls.cert_file=%s/peer.pem", cluster.directory);
    (void)snprintf(token, sizeof token, "http.admin_token_file=%s/token", cluster.directory);
    (void)snprintf(http, sizeof http, "unix:%s/api.sock", cluster.directory);
    assert_true(succeeds((char[]){"umask 077; openssl rand -hex 24 >token"}));
    peer_start_with(cluster_add(), (const char *[]){"--set", "http.tls.managed=true", "--set", file,
                                                    "--set", token, "--http", http, NULL});
    cluster_await(succeeds, (char[]){"test -e ca.crt"}, 30, "the CA");
    return 0;
}

#define VERIFY "openssl verify -x509_strict -purpose sslserver "

TEST(test_certificates_do_not_depend_on_when_the_clock_said_they_were_made)
{
    assert_true(
        succeeds((char[]){VERIFY "-CAfile ca.crt peer.pem;" /* now */
                          VERIFY "-attime 600 -CAfile ca.crt peer.pem;"
                                 "openssl x509 -in ca.crt -noout -enddate | grep 9999;"
                                 "! openssl x509 -in ca.crt -text | grep 'Authority Key'"}));
}

/* Stores a CA that expires tomorrow, as a restore does, and waits until the peer uses its key. */
static void store_authority(const char *name)
{
    char command[1024];

    (void)snprintf(
        command, sizeof command,
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 "
        "-subj '/CN=%s' -addext keyUsage=critical,keyCertSign -keyout old.key -out old.crt;"
        "jq -n --rawfile chain old.crt --rawfile key old.key '{$chain, $key, authority: true}' |"
        "curl -f --unix-socket api.sock --json @- http://localhost/v1/certificates",
        name);
    assert_true(succeeds(command));
    cluster_await(succeeds, (char[]){VERIFY "-CAfile old.crt peer.pem"}, 30, "the stored CA");
}

TEST(test_a_generated_ca_that_expires_is_repaired_with_its_key)
{
    store_authority("Gossamer CA 0123abcd");
    cluster_await(succeeds, (char[]){"openssl x509 -in ca.crt -noout -checkend 999999999"}, 30,
                  "a CA that does not expire");
    assert_true(succeeds((char[]){VERIFY "-CAfile ca.crt peer.pem;" /* and for old clients: */
                                  VERIFY "-CAfile old.crt peer.pem"}));
}

TEST_FILE(setup, cluster_down);
