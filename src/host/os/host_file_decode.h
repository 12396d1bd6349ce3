/* host_file_decode.h: the bytes of a text file as editors save it, made into UTF-8.
 *
 * Each byte that is no UTF-8 becomes the sign below: the YAML library would end a text without a
 * word there. In a comment it changes nothing; a key or a value that holds it is refused. */
#ifndef GOSSAMER_HOST_FILE_DECODE_H
#define GOSSAMER_HOST_FILE_DECODE_H

#include "types.h"

#define HOST_FILE_LOST "\xef\xbf\xbd" /* U+FFFD, the replacement character */

/* host_file_decode reads UTF-8, UTF-16 or UTF-32, told apart as YAML 1.2 says (5.2), and leaves out
 * byte-order marks; every end of a line becomes '\n'. The caller frees the text. NULL: it holds a
 * zero, so it is none. */
char *host_file_decode(struct slice bytes);

#endif
