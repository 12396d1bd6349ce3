/* cli_apply.h: what the files of `gossamer apply` share (docs/reference/apply.md). The command
 * reads the file, plans every entry without changing anything, and only then carries out the plan.
 * Functions that return an exit code have printed the error. */
#ifndef GOSSAMER_CLI_APPLY_H
#define GOSSAMER_CLI_APPLY_H

#include "cli_room.h"

#define APPLY_USERS "basic_auth"        /* the field of a route that holds passwords */
#define APPLY_HEADERS "request_headers" /* may hold credentials for the backend */

enum apply_kind { APPLY_NAMESPACE, APPLY_ROUTE, APPLY_SITE };

/* A namespace, route or site, and what must happen to it. It owns all of its JSON values. */
struct apply_entry {
    enum apply_kind kind;
    unsigned line;  /* in the file; 0: it is only in the cluster, and --prune removes it */
    char name[300]; /* the namespace, the id of the route, or the host of the site */
    /* These three map the names of the fields in the file to: */
    json_t *fields;    /* their values */
    json_t *fallbacks; /* the same values with another type, such as "80" for 80 */
    json_t *lines;     /* their line numbers */
    /* The plan: */
    char id[300];           /* of the route, also for a site */
    json_t *before, *after; /* the state as the API shows it; NULL: it does not exist */
    char *folder;           /* owned: the path of a site's folder */
    json_t *files;          /* a site's differences, path to "+", "-" or "~"; NULL: not a site */
};

struct apply {
    const struct cli *cli;
    const char *path; /* of the file */
    struct apply_entry *entries;
    size_t count;
    json_t *routes; /* owned: those of the cluster by id, kept up to date during the changes */
};

/* --- cli_apply_entry.c */

/* cli_apply_add appends an entry. It invalidates pointers to the others. NULL: no memory. */
struct apply_entry *cli_apply_add(struct apply *apply, enum apply_kind kind, unsigned line);
void cli_apply_close(struct apply *apply);
/* cli_apply_fail prints an error about a line of the file, and returns CLI_USAGE. */
int cli_apply_fail(const struct apply *apply, unsigned line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* cli_apply_line returns the line of a field, or that of the entry if it has no such field. */
unsigned cli_apply_line(const struct apply_entry *entry, const char *field);
/* cli_apply_text returns a field as it was written. NULL: it is absent, or a list or mapping. */
const char *cli_apply_text(const struct apply_entry *entry, const char *field);
/* cli_apply_validate has the peer validate the entry's fields as the body of a PUT to `path`, and
 * gives them the types that it accepts. `shown` receives the response; free it with json_decref. */
int cli_apply_validate(const struct apply *apply, struct apply_entry *entry, const char *path,
                       json_t **shown);

/* --- cli_apply_read.c */

/* cli_apply_read adds the entries of a file's content. It does not contact the cluster. */
int cli_apply_read(struct apply *apply, struct slice bytes);

/* --- cli_apply_variable.c */

/* Where a text appears in the file. */
struct apply_place {
    unsigned line;
    bool is_secret; /* an empty variable is an error, like one that is not set */
};
/* cli_apply_expand replaces the environment variables in a text. The caller frees `expanded`, which
 * is a string, or NULL after an error. */
int cli_apply_expand(const struct apply *apply, struct apply_place place, const char *text,
                     json_t **expanded);

/* --- cli_apply_namespace.c */

int cli_apply_namespace_plan(const struct apply *apply, struct apply_entry *entry);
int cli_apply_namespace_run(const struct apply *apply, const struct apply_entry *entry);

/* --- cli_apply_route.c. Except for the first two, these functions also handle a site's route. */

/* cli_apply_routes_read fills apply->routes. */
int cli_apply_routes_read(struct apply *apply);
int cli_apply_route_plan(const struct apply *apply, struct apply_entry *entry);
/* cli_apply_route_find returns the cluster's route for the same requests as `route`, or NULL. */
json_t *cli_apply_route_find(const struct apply *apply, const json_t *route);
/* cli_apply_route_compare sets `before` and `after` of an entry that has its id. */
int cli_apply_route_compare(const struct apply *apply, struct apply_entry *entry);
/* cli_apply_routes_prune adds an entry for each route of the cluster that has none. */
int cli_apply_routes_prune(struct apply *apply);
/* cli_apply_route_check fails if the entry's route collides with another one that will exist. */
int cli_apply_route_check(const struct apply *apply, const struct apply_entry *entry);
/* cli_apply_route_put stores the entry's fields, and cli_apply_route_remove deletes a route. */
int cli_apply_route_put(const struct apply *apply, const struct apply_entry *entry);
int cli_apply_route_remove(const struct apply *apply, const char *id);

/* --- cli_apply_password.c */

/* cli_apply_passwords replaces the passwords of an entry that has its `before` by hashes. */
int cli_apply_passwords(const struct apply *apply, struct apply_entry *entry);

/* --- cli_apply_site.c */

int cli_apply_site_plan(const struct apply *apply, struct apply_entry *entry);
int cli_apply_site_run(const struct apply *apply, const struct apply_entry *entry);
/* cli_apply_site_offline records that a host has no live deployment any more. */
int cli_apply_site_offline(const struct apply *apply, const char *host);

/* --- cli_apply_show.c */

/* cli_apply_is_change returns whether the plan does anything to an entry. */
bool cli_apply_is_change(const struct apply_entry *entry);
/* cli_apply_kind returns "namespace", "route" or "site". */
const char *cli_apply_kind(const struct apply_entry *entry);
/* cli_apply_show prints the changes, and cli_apply_json returns them as a new array. */
void cli_apply_show(const struct apply *apply, FILE *out);
json_t *cli_apply_json(const struct apply *apply);

#endif
