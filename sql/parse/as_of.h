/* The clause AS OF SYSTEM TIME, which the pre-pass takes out of a statement
 * before PostgreSQL's grammar parses the rest. */
#ifndef SQL_PARSE_AS_OF_H
#define SQL_PARSE_AS_OF_H

#include "sql/parse/prepass.h"

struct sql_as_of {
	struct sql_expr *time; /* NULL: the statement has no such clause */
	uint32_t n_params;     /* the highest $n in `time` */
	size_t start, end;     /* byte offsets of the whole clause */
	size_t depth;          /* parentheses around it */
	bool found;            /* also set when the clause has an error */
	/* Text that the grammar accepts in its place, and that changes
	 * nothing. */
	const char *filler;
};

/* Finds and parses the clause. */
struct err *sql_as_of_find(
    struct arena *a, const struct sql_piece *p, struct sql_as_of *out);
/* Gives the clause to the statement that was parsed without it. A statement
 * that cannot have one becomes SQL_STMT_UNSUPPORTED. */
void sql_as_of_attach(struct arena *a, const struct sql_piece *p,
    const struct sql_as_of *clause, struct sql_stmt *s);

#endif
