/* Duration literals, such as 15m and 1h30m: numbers that are each directly
 * followed by a unit (us, ms, s, m, h, d, w, y). PostgreSQL's lexer refuses
 * them, so the grammar gets an empty string in the place of each. */
#ifndef SQL_PARSE_DURATION_H
#define SQL_PARSE_DURATION_H

#include "sql/parse/lex.h"

/* If a duration begins with the token t, which the lexer has just returned,
 * consumes it and returns it as input for the type interval. Otherwise NULL. */
const char *sql_duration_read(
    struct arena *a, struct sql_lexer *x, struct sql_token t);

struct sql_duration {
	size_t offset;
	const char *text;
	bool used;
};

struct sql_durations {
	struct sql_duration *items; /* by offset */
	uint32_t n;
	size_t text_len; /* of the text that has them */
};

/* Returns a copy of `sql` with the durations replaced, or NULL if it has none.
 */
const char *sql_durations_lift(
    struct arena *a, const char *sql, struct sql_durations *out);
/* Returns the text of the duration at this offset and marks it as used; NULL
 * if there is none. */
const char *sql_durations_take(struct sql_durations *all, size_t offset);

#endif
