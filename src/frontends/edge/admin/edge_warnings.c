/* edge_warnings.c: see edge_warnings.h. */
#include "edge_warnings.h"

#include <stdarg.h>
#include <stdio.h>

#include "certs.h"
#include "date.h"

#define SAME_MAX 5 /* warnings with the same code */
#define TEXT_MAX 1600
#define BACKUP_OLD_MS (36 * UINT64_C(3600000))
#define TEXT_OF(slice) (int)(slice).size, (const char *)(slice).data

void edge_warnings_add(json_t *warnings, const char *code, const char *next, const char *format,
                       ...)
{
    char text[TEXT_MAX];
    json_t *warning;
    size_t same = 0, at;
    va_list arguments;

    json_array_foreach (warnings, at, warning)
        same += slice_equal(edge_json_field(warning, "code"), slice_text(code));
    if (same > SAME_MAX)
        return;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (same == SAME_MAX)
        (void)snprintf(text, sizeof text, "there are more warnings of the kind %s", code);
    warning = json_string(text);
    for (char *byte = text; !warning && *byte; byte++) /* a name need not be UTF-8 */
        *byte = *byte & 0x80 ? '?' : *byte;
    edge_json_add(warnings, EDGE_JSON({"code", json_string(code)},
                                      {"text", warning ? warning : json_string(text)},
                                      {"next", json_string(next)}));
}
