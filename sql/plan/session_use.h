/* Finds the session state that a bound statement uses: parameters and
 * sequences. Such a statement can observe the order in which its calls run. */
#ifndef SQL_PLAN_SESSION_USE_H
#define SQL_PLAN_SESSION_USE_H

#include "sql/sql.h"

struct sql_query;

/* Whether a call in the statement may depend on a parameter. */
bool sql_reads_settings(const struct sql_plan *p);
/* Whether it may look up an object in the catalog by an OID or a computed name,
 * as to_regclass(), has_table_privilege() and the reg* casts do. */
bool sql_looks_up_objects(const struct sql_plan *p);
/* The same for one query, apart from the subqueries in its expressions. */
bool sql_query_reads_settings(const struct sql_query *q);
/* Whether its calls or triggers can tell in which order its parts run. */
bool sql_observes_own_effects(const struct sql_plan *p);
/* Whether RETURNING, or a reader of its rows, may draw from a sequence. */
bool sql_returning_may_draw(const struct sql_plan *p);
/* Whether a change and a reader of its RETURNING rows may use one sequence. */
bool sql_parts_share_sequence(struct arena *a, const struct sql_plan *p);
struct sql_reading {
	double fraction; /* of the rows, that the reader is expected to fetch */
	bool pauses;     /* it runs other statements between them */
	bool sets_config; /* those may set parameters */
	bool is_cursor;
	bool reads_ahead; /* the input is stored at the first fetch, if it may
			     be */
};
/* Returns the form of a query that suits such a reader. It refers to pr. */
const struct sql_prepared *sql_for_reader(
    struct arena *a, const struct sql_prepared *pr, struct sql_reading how);
/* Whether it matters when the FROM and WHERE clauses of q are computed. */
bool sql_input_varies(const struct sql_plan *p, const struct sql_query *q);
/* Whether q waits for row locks while it holds those of earlier fetches. */
bool sql_locks_in_steps(const struct sql_plan *p, const struct sql_query *q);

#endif
