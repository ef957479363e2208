/* Bound forms of FROM, scopes, subqueries and WITH. */
#ifndef SQL_BIND_FROM_H
#define SQL_BIND_FROM_H

#include "expr/func.h"
#include "sql/sql.h"

struct sql_query;
struct sql_setop;
struct sql_bind;
struct sql_ectx;
struct sql_agg_call;

enum sql_rel_kind {
	SQL_REL_TABLE,
	SQL_REL_VIRTUAL,
	SQL_REL_QUERY,
	SQL_REL_SERIES /* generate_series() */
};

struct sql_rel_col {
	const char *name;
	uint32_t type;
	int32_t typmod;
	uint32_t id;  /* column id, in tables */
	uint32_t pos; /* 1 + position in the base row; 0 = not asked for */
	bool merged;  /* USING: only visible with the relation's name */
	bool mixed;   /* open table: values of several types, read as text */
};

struct sql_rel {
	enum sql_rel_kind kind;
	const char *name;   /* what it is called here */
	const char *schema; /* may qualify the name; NULL when aliased */
	bool aliased;
	const struct cl_table *table;
	const struct sql_virtual *virtual;
	struct sql_query *query;
	struct expr *series[3]; /* start, stop, step or NULL */
	uint32_t n_cols;
	struct sql_rel_col *cols;
	uint32_t n_used; /* columns asked for, in order of asking */
	uint32_t *used;  /* their indexes in cols */
	uint32_t used_cap;
	bool cte; /* a query by a name that WITH gave it, or part of one */
	/* FOR UPDATE and its like: the row's key and stamp are at lock_pos of
	 * the base row, and after it. */
	enum sql_row_lock lock;
	enum sql_row_wait lock_wait;
	uint32_t lock_pos;
};

/* A column of JOIN ... USING: one name for two. */
struct sql_merged {
	const char *name;
	struct expr *expr;
};

enum sql_join_kind { SQL_FROM_REL, SQL_FROM_INNER, SQL_FROM_LEFT };

/* The tree of joins. */
struct sql_join_node {
	enum sql_join_kind kind;
	struct sql_rel *rel;
	struct sql_join_node *left, *right;
	struct expr *on; /* over the base row; NULL: none */
};

/* A query inside an expression that does not depend on the row: it runs once,
 * when the statement starts, and its value becomes parameter `param`. */
enum sql_sub_kind { SQL_SUB_SCALAR, SQL_SUB_EXISTS, SQL_SUB_IN };
struct sql_sub {
	enum sql_sub_kind kind;
	struct sql_query *query;
	uint32_t param;
};

/* WITH: the queries that a name in FROM may mean, innermost first. */
struct sql_ctes {
	const struct sql_ctes *up;
	const struct sql_cte *items;
	uint32_t n; /* of a list being defined: those before this one */
};

struct sql_scope {
	struct sql_scope *outer;
	struct sql_query *query; /* whose rels are seen */
	uint32_t n_merged;
	struct sql_merged *merged;
	uint32_t first; /* rels before this one are not seen (JOIN ... ON) */
};

struct sql_items {
	struct sql_item *list;
};

struct sql_nested {
	uint32_t n_slots;
};

struct sql_nesting {
	bool volatile_;
	uint32_t n_slots;
};

/* Binds a WITH clause (NULL: none) and brings its names into sight. */
struct err *sql_bind_with(
    struct sql_bind *b, struct sql_scope *outer, const struct sql_with *with);
/* Called for each plain query once it is bound. */
struct err *sql_query_bound(struct sql_bind *b, struct sql_query *q);
/* Adds an aggregate to the query that it belongs to; 42803 where none may be.
 */
struct err *sql_place_aggregate(
    struct sql_ectx *c, struct sql_agg_call *call, struct expr **out);
/* Whether sql_bind_subquery binds e, with all its arguments. */
bool sql_is_subquery(const struct sql_expr *e);
struct err *sql_bind_subquery(
    struct sql_ectx *c, const struct sql_expr *e, struct expr **out);
/* Called for each call of a volatile function. */
void sql_note_volatile(struct sql_bind *b);

#endif
