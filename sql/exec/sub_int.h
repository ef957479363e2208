/* The state of a subquery, which exec_sub.c and sub_ahead.c share. */
#ifndef SQL_EXEC_SUB_INT_H
#define SQL_EXEC_SUB_INT_H

#include "sql/exec/nested.h"

struct sql_sub_state {
	struct sql_exec *home;
	const struct sql_sub *sub;
	struct expr *test; /* folded */
	struct val *pair;  /* the row that it computes over */
	struct arena *results;
	struct sql_memo *memo; /* with captures, unless it is volatile */
	struct val *value;     /* without arguments; NULL: it has not run */
	struct str left;       /* the memo key of what `value` has compared */
	uint64_t runs;
	struct sql_hashed_exists *hashed, *listed;
	struct err *failed;
	bool joined; /* see sql_note_joined */
	double cost_of_joins;
	/* The rows of a comparison without captures: */
	struct sql_store *rows;
	struct sql_reader *reader;
	bool hashable;           /* `keys` is set */
	struct sql_key_set *set; /* their keys; NULL: they are not hashed */
	bool set_has_null;
	struct expr **keys[2]; /* left and right sides of the equalities */
};

/* Returns the state in the subquery's home run, and creates it at first. */
struct sql_sub_state *sql_sub_state_of(
    struct sql_exec *x, const struct sql_sub *sub);
/* Fills `rows`, once. Later calls repeat the error of the first. */
struct err *sql_sub_load_rows(struct sql_sub_state *s, struct sql_exec *x);
/* As sql_sub_load_rows, and also fills `set` if the rows are hashable. */
struct err *sql_sub_load_set(struct sql_sub_state *s, struct sql_exec *x);

#endif
