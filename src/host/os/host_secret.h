/* host_secret.h: randomness, files that only their owner may read, and sentences about files that
 * we may not touch. */
#ifndef GOSSAMER_HOST_SECRET_H
#define GOSSAMER_HOST_SECRET_H

#include "host_file.h"

#define HOST_IDENTITY_FILE "identity.key" /* in the data directory */

/* host_directory_is_used tells whether a peer has its identity there. */
bool host_directory_is_used(const char *path);
/* host_random fills bytes from the kernel's generator; it cannot fail once the system is up. */
void host_random(void *into, size_t size);
/* host_wipe clears secrets in a way the compiler does not drop. */
void host_wipe(void *bytes, size_t size);
/* host_secret_read reads a file that only its owner may read, or root and one group, at most
 * `size_max` bytes. `detail`
 * (HOST_DETAIL_SIZE bytes) explains anything but OK. OK; MISSING; PERMISSION: unreadable, of
 * another owner, or open to others; TOO_LARGE; IO. */
enum status host_secret_read(const char *path, void *into, size_t size_max, size_t *size,
                             char *detail) MUST_USE;
/* host_secret_text is the same for a text of less than `room` bytes, which ends with a zero: marks
 * and line ends that an editor added are left out. BAD: it is none. */
enum status host_secret_text(const char *path, char *into, size_t room, char *detail) MUST_USE;
/* host_explain writes "<what> <path>: ..." to `detail`; for PERMISSION also who owns the path and
 * the line that would change it. Returns the status, MISSING as IO. */
enum status host_explain(enum status status, const char *path, const char *what, char *detail);
/* host_fail writes a message into `detail`, and returns `status`. */
enum status host_fail(enum status status, char *detail, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* host_explain_open says why a file cannot be opened, by its errno. Returns the status. */
enum status host_explain_open(int error, const char *path, char *detail);

#endif
