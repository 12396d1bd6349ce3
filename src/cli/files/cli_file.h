/* cli_file.h: what the `gossamer file` commands share. Functions that return an exit code have
 * printed the error. */
#ifndef GOSSAMER_CLI_FILE_H
#define GOSSAMER_CLI_FILE_H

#include "digest.h"
#include "bounds.h"
#include "cli_room.h"

#define FILE_MD5_SIZE 33 /* bytes: hex digits and a NUL */

/* BUCKET/PATH. The path may be empty, or a prefix. */
struct file_name {
    char bucket[NS_SIZE_MAX + 1], path[KEY_SIZE_MAX + 1];
};

/* The peers of --addr. Requests go to the one that last worked. */
struct file_client {
    const struct cli *cli;
    struct cli_peer peers[CLI_ADDRESSES_MAX];
    unsigned count, at;
    const char *type;    /* of uploads whose remote path has no known extension; may be NULL */
    bool hides_progress; /* only one of several threads may draw a progress bar */
};

/* --- cli_file_name.c */

/* cli_file_name_parse and cli_file_name_append return NULL, or why the name is invalid. */
const char *cli_file_name_parse(const char *text, struct file_name *name);
const char *cli_file_name_append(struct file_name *name, const char *text);
/* cli_file_name_folder appends a slash to a path that is not empty and has none at its end. */
const char *cli_file_name_folder(struct file_name *name);
/* cli_file_is_relative returns whether no segment of a path is empty, "." or "..". */
bool cli_file_is_relative(const char *path);
/* cli_file_base returns what follows the last slash. */
const char *cli_file_base(const char *path);
/* cli_file_type returns the media type for the extension of a path, or NULL. */
const char *cli_file_type(const char *path);
void cli_file_url(const struct file_name *name, char url[CLI_URL_MAX]);
void cli_file_list_url(const struct file_name *prefix, bool is_recursive, const char *after,
                       char url[CLI_URL_MAX]);
/* cli_file_rows merges the files and folders of one page in byte order; free with json_decref. */
json_t *cli_file_rows(const json_t *page);
/* cli_file_text returns a string member of an object, or "". */
const char *cli_file_text(const json_t *object, const char *member);

/* --- cli_file_client.c */

/* cli_file_begin reads the addresses and the remote name `text`. */
int cli_file_begin(struct file_client *client, const struct cli *cli, const char *text,
                   struct file_name *name);
/* cli_file_upload stores the rest of `fd`. It is retried at other peers if `fd` is a regular file.
 * `file` receives the peer's description of the file; free it with json_decref. */
int cli_file_upload(struct file_client *client, const struct file_name *name, int fd,
                    json_t **file);
/* cli_file_download writes a file to `fd` and verifies it. `file` is as above. */
int cli_file_download(struct file_client *client, const struct file_name *name, int fd,
                      json_t **file);
/* cli_file_ask sends a request whose body, if any, is in memory. Besides a success, it accepts the
 * status `expected`, which CLI_FILE_412_OR extends by 412. The caller closes `reply`. */
#define CLI_FILE_412_OR(status) (-(status))
int cli_file_ask(struct file_client *client, const struct cli_request *request,
                 struct cli_reply *reply, long expected);
/* cli_file_try sends a request, and prints nothing. It returns the status, or 0 if
 * no complete response has arrived. The caller closes `reply`. */
long cli_file_try(struct file_client *client, const struct cli_request *request,
                  struct cli_reply *reply);
/* cli_file_is_missing returns true if a peer replies that the file does not exist. */
bool cli_file_is_missing(struct file_client *client, const struct file_name *name);
/* cli_file_delete also succeeds if the file does not exist. */
int cli_file_delete(struct file_client *client, const struct file_name *name);
/* A listing, which calls `visit` for each page until that returns an error. */
struct file_listing {
    bool is_recursive;
    bool is_bucket_optional; /* a missing bucket counts as empty */
    int (*visit)(void *context, json_t *page);
    void *context;
};
int cli_file_list(struct file_client *client, const struct file_name *prefix,
                  const struct file_listing *listing);
/* cli_file_collect is a visitor that appends the files of a page to the array `files`. */
int cli_file_collect(void *files, json_t *page);

/* --- cli_file_pool.c */

typedef int file_step(struct file_client *client, void *context, const json_t *item);
/* Work for several threads, which call `step` for each item until it returns an error. */
struct file_batch {
    const json_t *items; /* an array */
    file_step *step;
    void *context;
    const char *label; /* of the progress bar; NULL: there is none */
    bool is_serial;    /* one thread handles the items in order */
    size_t done;       /* the items that have succeeded */
};
int cli_file_batch(struct file_client *client, struct file_batch *batch);
/* cli_file_delete_step deletes an entry of a listing. `folder` is a file_name in its bucket. */
int cli_file_delete_step(struct file_client *client, void *folder, const json_t *file);

/* --- cli_file_local.c */

/* cli_file_parent opens the directory that contains `path` below `root`, without following symbolic
 * links. It returns -1 and sets errno on failure, and if the path is not relative. */
int cli_file_parent(int root, const char *path, bool creates);
/* cli_file_open opens a file below `root` for reading in the same way. */
int cli_file_open(int root, const char *path);
/* cli_file_save downloads to a temporary file in `directory` and renames it to `base`. */
int cli_file_save(struct file_client *client, const struct file_name *name, int directory,
                  const char *base, json_t **file);
/* cli_file_md5 initializes `md5` and adds `size` bytes from the offset `at` of an open file. */
bool cli_file_md5(int fd, uint64_t at, uint64_t size, MD5_CTX *md5);
/* cli_file_md5_text finishes an MD5, and returns it in hexadecimal in `text`. */
const char *cli_file_md5_text(MD5_CTX *md5, char text[FILE_MD5_SIZE]);
/* cli_file_walk adds a member to `found` for everything below `root` except directories: its path,
 * and whether it is a regular file. */
int cli_file_walk(int root, json_t *found);

#endif
