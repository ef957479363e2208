/* CREATE TIMESERIES TABLE, which the pre-pass turns into CREATE TABLE with the
 * options series_key, retention and ooo. */
#ifndef SQL_PARSE_SERIES_CLAUSES_H
#define SQL_PARSE_SERIES_CLAUSES_H

#include "sql/parse/prepass.h"

struct sql_series_clauses {
	bool found; /* the statement has the word TIMESERIES */
	struct sql_option options[3];
	uint32_t n;
};

/* Parses SERIES KEY, RETENTION and OOO. Blanks them and the word TIMESERIES in
 * `copy`, which has the bytes of the piece. */
struct err *sql_series_clauses_lift(struct arena *a, const struct sql_piece *p,
    char *copy, struct sql_series_clauses *out);
/* Gives the clauses to the statement that was parsed without them; 42601 if it
 * then has no series key. */
struct err *sql_series_clauses_attach(struct arena *a,
    const struct sql_series_clauses *clauses, struct sql_stmt *s);

#endif
