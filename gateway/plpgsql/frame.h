/* One run of a DO block or function. The interpreter walks the program's tree;
 * each expression and SQL statement is a nested statement of the session.
 *
 * Functions take an arena for their results and errors, which lasts for one
 * PL/pgSQL statement. A variable keeps its value in an arena of its own. */
#ifndef GATEWAY_PLPGSQL_FRAME_H
#define GATEWAY_PLPGSQL_FRAME_H

#include "gateway/session/nested.h"
#include "sql/plpgsql/program.h"

struct pl_slot {
	struct sql_declared type;
	struct val value;
	struct arena *arena;          /* of the value, or NULL */
	const struct ex_shape *shape; /* of an assigned `record` */
	uint64_t version;             /* grows when type or shape changes */
};

/* The prepared form of a pl_sql, and the sum of its variables' versions. */
struct pl_cached {
	struct gw_statement *statement;
	uint64_t versions;
};

struct pl_row {
	struct val *vals;
	struct pl_row *next;
};

/* The result of a statement. */
struct pl_rows {
	struct arena *arena;
	uint64_t limit; /* rows that the caller needs; 0: all */
	bool discard;   /* only count them */
	bool has_columns;
	struct ex_shape shape;
	struct pl_row *first, *last;
	uint64_t n;         /* rows returned */
	uint64_t processed; /* ROW_COUNT */
};

enum pl_flow { PL_FLOW_NEXT, PL_FLOW_EXIT, PL_FLOW_CONTINUE, PL_FLOW_RETURN };

struct pl_frame {
	struct arena *arena;
	struct gw_session *session;
	const struct pl_function *function;
	struct pl_program *program;
	struct pl_slot *slots;    /* by pl_var.index */
	struct pl_cached *cached; /* by pl_sql.index */
	bool broken; /* a rollback has failed: no handler may run */
	enum pl_flow flow;
	const struct pl_stmt *leaves; /* of PL_FLOW_EXIT and _CONTINUE */
	uint64_t row_count;
	const struct err *handled; /* inside a handler: its error */
	bool located; /* the error being raised has this frame's context */
	struct pl_rows *results; /* each row is one value of `returns` */
};

/* The session's current settings and catalog; valid until the next wait. */
struct pl_env {
	struct sql_env sql;
	struct ex_env ex;
	uint32_t path[16];
};

/* ---- pl_variable.c ---- */

void gw_pl_env(const struct pl_frame *f, struct pl_env *env);
/* The base type and domain of a declared OID; 42704 if it was dropped. */
struct err *gw_pl_type(const struct pl_frame *f, struct arena *a, uint32_t oid,
    struct sql_declared *out);
struct err *gw_pl_convert(
    const struct pl_frame *f, struct arena *a, uint32_t oid, struct val *v);
/* The text form of v, or `null` if v is NULL. */
const char *gw_pl_text(
    const struct pl_frame *f, struct arena *a, struct val v, const char *null);
/* Resolves the variable's type, and makes it NULL without any check. */
struct err *gw_pl_declare(
    struct pl_frame *f, struct arena *a, const struct pl_var *var);
struct err *gw_pl_set(struct pl_frame *f, struct arena *a,
    const struct pl_var *var, struct val v);
void gw_pl_set_found(struct pl_frame *f, bool found);
struct err *gw_pl_assign(struct pl_frame *f, struct arena *a,
    const struct pl_target *t, struct val v);
/* Assigns a row to one record or to a list of targets; `vals` NULL is a row of
 * NULLs. */
struct err *gw_pl_assign_row(struct pl_frame *f, struct arena *a,
    const struct pl_target *t, const struct ex_shape *shape,
    const struct val *vals);

/* ---- pl_query.c ---- */

/* Rows that may be many: they go to disk beyond the spill limit. */
struct pl_rows gw_pl_rows(const struct gw_session *s, struct arena *a);
struct err *gw_pl_rows_add(
    struct pl_rows *r, struct arena *a, const struct val *vals, uint32_t n);
/* Evaluates an expression, and converts it to `type` unless that is 0. */
struct err *gw_pl_eval(struct pl_frame *f, struct arena *a,
    const struct pl_sql *sql, uint32_t type, struct val *out);
/* NULL counts as false. */
struct err *gw_pl_test(
    struct pl_frame *f, struct arena *a, const struct pl_sql *sql, bool *out);
/* Runs the static or dynamic query of s. */
struct err *gw_pl_query(struct pl_frame *f, struct arena *a,
    const struct pl_stmt *s, struct pl_rows *rows);
/* Runs PL_SQL or PL_PERFORM. */
struct err *gw_pl_sql(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);
void gw_pl_forget_plans(struct pl_frame *f);

/* ---- pl_raise.c ---- */

/* Appends a line to the error's CONTEXT. */
struct err *gw_pl_context(struct err *e, const char *line);
struct err *gw_pl_raise(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);
struct err *gw_pl_assert(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);
struct err *gw_pl_diagnostics(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);

/* ---- pl_call.c ---- */

/* Adds the value of RETURN or RETURN NEXT to the results: `sql`, or the OUT
 * arguments if it is NULL. */
struct err *gw_pl_return(
    struct pl_frame *f, struct arena *a, const struct pl_sql *sql);
struct err *gw_pl_return_query(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);
/* "name(integer,text)", with the input types. */
const char *gw_pl_signature(struct arena *a, const struct pl_function *fn);

/* ---- pl_define.c ---- */

/* Refuses every language but PL/pgSQL. */
struct err *gw_pl_check_language(
    struct arena *a, const char *language, bool inline_code);

/* ---- pl_exec.c ---- */

/* Runs a statement and those that follow it. */
struct err *gw_pl_run(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);

#endif
