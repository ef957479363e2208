/* The syntax that the rule file and the user name map share: lines of fields,
 * each a list of tokens, with comments, quotes, continuation and @file. */
#ifndef GATEWAY_AUTH_LINES_H
#define GATEWAY_AUTH_LINES_H

#include "base/err.h"

struct gw_token {
	struct str text; /* valid UTF-8 */
	bool quoted;     /* it starts with a quote, so it is no keyword */
};

struct gw_field {
	struct gw_token *tokens; /* at least one */
	uint32_t n, cap;
};

struct gw_line {
	uint32_t number; /* of its first physical line */
	struct gw_field *fields;
	uint32_t n, cap;
	const char *error; /* NULL: there is at least one field */
};

struct gw_lines {
	struct gw_line *items;
	uint32_t n, cap;
};

typedef struct err *gw_file_reader(
    struct arena *a, const char *path, struct str *text);
/* Reads a regular file of at most 4 MB. */
gw_file_reader gw_lines_file;

/* Reads `path`, and the files that it names, through `reader`. Returns an error
 * only if `path` is unreadable; other errors are those of a line. */
struct err *gw_lines_read(struct arena *a, gw_file_reader *reader,
    const char *path, struct gw_lines *out);

bool gw_token_is(const struct gw_token *t, const char *keyword);

#endif
