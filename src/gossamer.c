/* gossamer: the command line tool; everything is in the room cli. */
#include "cli.h"
#include "secret.h"

int main(int argc, char **argv)
{
    char **arguments = secret_hide_arguments(argc, argv);
    int code = arguments ? cli_run(argc, arguments) : EXIT_FAILURE;

    free(arguments);
    return code;
}
