/* runner.c: main() of every test program that has none of its own. The argument names the test file
 * to run; a program with only one needs no argument. */
#include <sodium.h>

#include "test.h"

int main(int argc, char **argv)
{
    return sodium_init() < 0 ? 2 : test_run(argc > 1 ? argv[1] : NULL);
}
