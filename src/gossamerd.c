/* gossamerd: arguments -> configuration -> one peer, or one process that watches over several. */
#include <jansson.h>
#include <sodium.h>
#include <unistd.h>

#include "host.h"
#include "secret.h"

int main(int argc, char **argv)
{
    char **arguments = secret_hide_arguments(argc, argv);
    struct host_config *config = host_config_new();
    int status = HOST_EXIT_FAILURE;

    if (arguments && config && sodium_init() >= 0) {
        /* The hash of JSON objects would otherwise seed itself at a time of its own choosing. */
        json_object_seed(randombytes_random() | 1u);
        status = host_config_load(config, argc, arguments, environ);
        if (status == HOST_RUN)
            status = host_super_run(config, argc, arguments);
        if (status == HOST_RUN)
            status = host_run(config);
    }
    host_config_delete(config);
    free(arguments);
    return status;
}
