/* Removes secrets from the text that goes into a log or an event.
 *
 * A text is sensitive if anything in it, also in a string, a comment or a
 * function body, suggests a secret: a word such as PASSWORD, the connection of
 * a subscription, a user mapping, or a URL with credentials. The secret may
 * then be in any constant, for instance in a variable of a DO block.
 *
 * Any role can make its text sensitive. So only values are removed, and never
 * the commands of a DO block or routine. */
#ifndef SQL_PARSE_REDACT_H
#define SQL_PARSE_REDACT_H

#include "base/buf.h"
#include "base/err.h"

#define SQL_SECRET "<redacted>"
/* A longer text is sensitive, so that the search takes bounded time. */
#define SQL_SENSITIVE_SCAN (1u << 20)
/* As `max`, asks for the whole text, which takes time for each byte. */
#define SQL_REDACT_WHOLE (SIZE_MAX / 2)

bool sql_is_sensitive(struct str text);

enum sql_text_kind {
	/* If it is sensitive, it loses its string constants, its comments, and
	 * the values that it assigns to sensitive names. A body loses its
	 * numbers too. */
	SQL_TEXT_VALID,
	SQL_TEXT_SENSITIVE, /* the same, whatever it contains */
	SQL_TEXT_DYNAMIC,   /* a computed command: masked as a sensitive body */
	/* It has a syntax error, so its quotes may be misplaced or missing. It
	 * is also cut at the first sign of a secret, or at a role's unknown
	 * option. */
	SQL_TEXT_INVALID,
	SQL_TEXT_MESSAGE, /* no SQL: it is cut where a secret seems to begin */
	SQL_TEXT_VERBATIM /* it keeps its secrets */
};

/* Appends the text without its secrets. A result of more than `max` bytes may
 * be cut anywhere after that, so the caller has to shorten it. */
void sql_redact(
    struct buf *out, struct str text, enum sql_text_kind kind, size_t max);

/* Keeps only the scheme of each URL that has a user or a query. */
struct str sql_redact_urls(struct arena *a, struct str text);

/* The texts of an error without secrets. Each may be empty. */
struct sql_shown_error {
	struct str message, detail, hint, context;
};
/* An error can quote a constant, a parameter or a row. `statement` is its
 * statement after sql_redact, and `sensitive` says that the statement may have
 * a secret. Only the first SQL_ERROR_SHOWN bytes of each text count. */
#define SQL_ERROR_SHOWN 1024u
struct sql_shown_error sql_redact_error(
    struct arena *a, const struct err *e, struct str statement, bool sensitive);

#endif
