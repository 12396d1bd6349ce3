/* purge_test.c: the package's postrm script, run on a scratch tree. */
#include "test.h"
#include "proc.h"
#include "scratch.h"

TEST(test_a_purge_empties_a_data_directory_that_is_on_another_disk)
{
    char root[SCRATCH_SIZE], log[SCRATCH_SIZE + 8];
    char script[] = "set -ex; export DPKG_ROOT=$1; postrm=$PWD/configs/debian/gossamer.postrm;"
                    "cd $1; mkdir -p disk/db disk/lost+found var/lib var/log/gossamer;"
                    "touch disk/identity.key disk/.hidden disk/db/1.sst var/log/gossamer/log;"
                    "ln -s $1/disk var/lib/gossamer;"
                    "sh $postrm remove; test -e disk/identity.key;"
                    "sh $postrm purge; test \"$(ls -A disk)\" = lost+found;"
                    "test ! -e var/log/gossamer; sh $postrm purge";

    scratch_make(root);
    (void)snprintf(log, sizeof log, "%s/log", root);
    assert_int_equal(
        proc_wait(proc_start((char *[]){"sh", "-c", script, "sh", root, NULL}, log), 20000), 0);
    scratch_remove(root);
}
