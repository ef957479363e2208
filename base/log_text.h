/* Log lines that carry a user's text, such as those of slow statements. */
#ifndef BASE_LOG_TEXT_H
#define BASE_LOG_TEXT_H

#include "base/buf.h"
#include "base/log.h"

/* Appends ` key="text"`. Quotes, backslashes and control characters are
 * escaped as in JSON, and bytes that are not UTF-8 become U+FFFD. A text whose
 * escaped form exceeds `max` bytes is cut between characters and ends in "...".
 */
void log_put_text(
    struct buf *fields, const char *key, struct str text, size_t max);
/* Appends ` key=time`, in the form of the field "t". */
void log_put_time(struct buf *fields, const char *key, uint64_t wall_us);

/* Writes the escaped form of the text's first character as a C string, and
 * returns the character's length in the text. */
#define LOG_ESCAPED_MAX 8
size_t log_escape(struct str text, char out[LOG_ESCAPED_MAX]);

/* Makes every line a JSON object. */
void log_set_json(bool on);
/* Appends a logfmt line as such an object, whose values are all strings. What
 * is no field goes into the member "text". */
void log_put_json(struct buf *out, struct str line);

/* Writes a line at level info, whatever the log level and the rate limit are:
 * the operator has asked for each such line. Each field starts with a space. */
void log_always(struct world *w, const char *area, const char *event,
    const struct buf *fields);

/* For log_queue.c. The first returns such a line in the arena of `fields`, and
 * the second writes it, which can block or fail. */
struct str log_format(struct world *w, enum log_level level, const char *area,
    const char *event, const struct buf *fields);
bool log_write(struct str line);
bool log_has_sink(void);

#endif
