/* Binding of data changes: what the files for INSERT, UPDATE, DELETE and MERGE
 * share, and the bound form of a change that joins.
 *
 * A change *joins* if other relations take part in finding its rows. Its query
 * then returns *joined rows*: the target's columns in table order, the columns
 * of the other relations, and last the key and the stamp of the target row.
 * Both are NULL where MERGE finds no target row. All expressions of the change
 * are over the joined row, so the query may be rewritten and planned freely. */
#ifndef SQL_BIND_CHANGE_H
#define SQL_BIND_CHANGE_H

#include "sql/bind/bind_int.h"

/* What becomes of a joined row. UPDATE and DELETE have one action. */
struct sql_action {
	enum sql_action_kind kind;
	bool matched;           /* it is for rows with a target row */
	bool lacks_source;      /* NOT MATCHED BY SOURCE */
	struct expr *condition; /* NULL: none */
	/* Its `set`; that of INSERT lists the values of all columns. */
	struct sql_change *change;
};

struct sql_joining {
	struct sql_rel *target;
	uint32_t width; /* of a joined row, without key and stamp */
	/* WHERE or ON, for a target row that has changed since it was read. */
	struct expr *match;
	struct sql_action *actions; /* the first that applies is taken */
	uint32_t n_actions;
	bool repeats; /* a target row may be in several joined rows */
	/* MERGE: whether a joined row has a source row, and a target row. NULL:
	 * it always has a source row; the key tells if it has a target row. */
	struct expr *has_source, *has_target;
	bool *of_source; /* by position in the joined row */
	/* 1 + the position of merge_action() in the joined row, or 0. */
	uint32_t action_pos;
};

/* ---- bind_change.c ---- */
/* Binds a data change of any kind. `w` is NULL unless rules apply to it. */
struct err *sql_bind_change(struct sql_bind *b, const struct sql_stmt *s,
    struct sql_rewriting *w, struct sql_change **out);
/* Binds the body of a WITH query that changes data. */
struct err *sql_bind_writing_cte(struct sql_bind *b, struct sql_bound_cte *cte);
/* The WITH clause at the top level of a statement, or NULL. */
const struct sql_with *sql_top_with(const struct sql_stmt *s);
/* Completes the changes of a statement whose queries have been rewritten. */
void sql_finish_changes(struct sql_bind *b, struct sql_plan *p);
/* Fills p->row_keys of a cursor's query: for the tables that it locks, or for
 * its only table if each result row comes from one row of that. */
void sql_add_row_keys(struct sql_bind *b, struct sql_prepared *p);

/* ---- bind_update.c ---- */
/* Finds the target of a change whose kind is set, and makes ch->query over its
 * columns. */
struct err *sql_bind_target(struct sql_bind *b, struct sql_change *ch,
    const struct sql_name *name, const char *alias);
/* Makes the change reach the partitions or children of its target. */
struct err *sql_expand_target(
    struct sql_bind *b, struct sql_change *ch, bool only);
/* Completes a plain query, so that it returns its base row. q->outs has room
 * for one more. */
struct err *sql_return_base_row(struct sql_bind *b, struct sql_query *q);
/* Completes an UPDATE, DELETE or MERGE whose clauses are all bound. */
struct err *sql_settle_change(struct sql_bind *b, struct sql_change *ch);

/* ---- bind_merge.c, bind_insert.c, bind_table.c ---- */
struct err *sql_bind_merge(
    struct sql_bind *b, const struct sql_merge *s, struct sql_change **out);
/* Binds the INSERT of a WHEN clause to ch->set. */
struct err *sql_bind_merge_insert(
    struct sql_ectx *c, const struct sql_when *w, struct sql_change *ch);
/* Binds RETURNING over the base row of q. */
struct err *sql_bind_returning_over(struct sql_bind *b, struct sql_change *ch,
    struct sql_query *q, const struct sql_targets *t);
/* Replaces *value by `old`, the value of column `index`, with *value assigned
 * to a->part. A NULL *value is DEFAULT, which is an error. */
struct err *sql_set_part(struct sql_ectx *c, const struct cl_table *t,
    uint32_t index, const struct sql_assign *a, struct expr *old,
    struct expr **value);
/* If e, a value for a column, is a constant that cannot be computed, each
 * execution fails, even without a row. PostgreSQL's planner has that effect. */
void sql_note_bad_constant(struct sql_bind *b, const struct expr *e);
/* 42703 for a column of the target. */
struct err *sql_no_such_column(struct sql_bind *b, const struct cl_table *t,
    const char *name, int position);

#endif
