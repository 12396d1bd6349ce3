/* proxy_dictionary.h: reads a Structured Field dictionary (RFC 8941 section 4.2.2). */
#ifndef GOSSAMER_PROXY_DICTIONARY_H
#define GOSSAMER_PROXY_DICTIONARY_H

#include "bytes.h"

/* A member without its parameters. */
struct proxy_member {
    struct slice key;
    struct slice value; /* as written; a member without a value has "?1" */
};

/* proxy_dictionary_next removes the first member and its comma from `text`. It returns false if the
 * text does not begin with a valid member, or ends with that comma. */
bool proxy_dictionary_next(struct slice *text, struct proxy_member *member);

#endif
