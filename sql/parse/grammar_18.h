/* The syntax that PostgreSQL 18 has added to the grammar of the library, which
 * is that of 17. A text that the grammar has refused is rewritten byte for
 * byte, and notes by offset say what was taken out. These files can go when the
 * library knows version 18. */
#ifndef SQL_PARSE_GRAMMAR_18_H
#define SQL_PARSE_GRAMMAR_18_H

#include "sql/parse/pgparse.h"

enum sql_note_kind {
	/* These are about the last constraint that begins before them. */
	SQL_NOTE_VIRTUAL,  /* it was given to the grammar as a check */
	SQL_NOTE_NOT_NULL, /* the same; `name` is the column */
	SQL_NOTE_NO_INHERIT,
	SQL_NOTE_DISINHERIT, /* NO INHERIT in ALTER CONSTRAINT */
	SQL_NOTE_INHERIT,
	SQL_NOTE_ENFORCED,
	SQL_NOTE_NOT_ENFORCED,
	SQL_NOTE_KEEPS_DEFERRAL, /* ALTER CONSTRAINT does not mention it */
	SQL_NOTE_WITHOUT_OVERLAPS,
	SQL_NOTE_PERIOD,
	SQL_NOTE_REFERENCED_PERIOD,
	/* These are about what begins at their offset. */
	SQL_NOTE_ONLY,
	SQL_NOTE_OLD_NAME,
	SQL_NOTE_NEW_NAME,
	SQL_NOTE_LARGE_OBJECTS
};

struct sql_notes {
	struct sql_note {
		enum sql_note_kind kind;
		size_t offset;
		const char *name;
		bool used;
	} * items; /* by offset */
	uint32_t n, cap;
	size_t first; /* the first byte that was rewritten */
};

/* Returns the text for the grammar, or NULL if it has no such syntax. */
const char *sql_grammar_18_lift(
    struct arena *a, const char *sql, struct sql_notes *out);
/* Returns the note at the offset and marks it as used, or returns NULL. */
const struct sql_note *sql_note_take(
    struct sql_notes *notes, enum sql_note_kind kind, int offset);
/* Applies the notes about constraints to the parsed statements. Returns
 * `refusal` if a note is left over. */
struct err *sql_grammar_18_apply(struct arena *a, const struct sql_pg_input *in,
    const struct sql_notes *notes, struct sql_stmt *stmts, size_t n,
    struct err *refusal);

#endif
