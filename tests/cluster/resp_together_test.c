/* resp_together_test.c: the tests of resp_strong_test.c in a namespace with placement=together. */
#define SETTINGS "\"placement\":\"together\""
#include "resp_strong_test.c"
