/* cli_apply_password.c: passwords in the field `basic_auth`, for which the API accepts only hashes.
 * A hash has a random salt, so the stored one is kept for as long as it matches the password. */
#include "cli_apply.h"

#include <stdlib.h>

#include "catalog.h"
#include "files/cli_file.h"

/* Adds the hash of a user's password to `hashes`. */
static int password_hash(json_t *hashes, const char *user, const char *password, const char *stored)
{
    char *pair;
    int code;

    if (route_password_verify(slice_text(stored), slice_text(password)) == STATUS_OK)
        return json_object_set_new(hashes, user, json_string(stored)) == 0 ? CLI_DONE : CLI_FAILURE;
    if (asprintf(&pair, "%s:%s", user, password) < 0)
        return cli_out_of_memory();
    code = cli_route_user_add(hashes, slice_text(pair));
    free(pair);
    return code;
}

int cli_apply_passwords(const struct apply *apply, struct apply_entry *entry)
{
    json_t *users = json_object_get(entry->fields, APPLY_USERS), *value;
    const json_t *stored = json_object_get(entry->before, APPLY_USERS);
    unsigned line = cli_apply_line(entry, APPLY_USERS);
    json_auto_t *hashes = json_object();
    int code = CLI_DONE;
    const char *user;

    json_object_foreach (users, user, value) {
        const char *password = cli_file_text(users, user);

        if (code != CLI_DONE || route_is_password_hash(slice_text(password)) ||
            !route_is_user(slice_text(user)))
            continue; /* the peer reports an invalid name */
        if (password_hash(hashes, user, password, cli_file_text(stored, user)) != CLI_DONE)
            code = cli_apply_fail(apply, line, "cannot use the password of \"%s\"", user);
    }
    (void)json_object_update(users, hashes);
    return code;
}
