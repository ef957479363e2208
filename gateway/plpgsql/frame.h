/* One run of a DO block or function. The interpreter walks the program's tree;
 * each SQL statement is a nested statement of the session.
 *
 * Functions take an arena for their results and errors, which lasts at least
 * for one PL/pgSQL statement that contains no others. An evaluated value may
 * point into a variable, and is then valid until that is assigned. */
#ifndef GATEWAY_PLPGSQL_FRAME_H
#define GATEWAY_PLPGSQL_FRAME_H

#include "gateway/plpgsql/call.h"
#include "gateway/session/cursor.h"
#include "gateway/session/layout.h"
#include "gateway/session/nested.h"
#include "gateway/session/speculate.h"
#include "sql/plpgsql/program.h"

struct pl_slot {
	struct sql_declared type;
	uint32_t collation;           /* of the column behind %TYPE */
	uint64_t epoch;               /* of the instance, when resolved */
	const struct ex_shape *shape; /* of an assigned `record` */
	uint32_t origin; /* the type of the row that a `record` was assigned */
	bool unassigned; /* it shows the value of pl_var.namesake */
	/* The fields of a composite type as of row_epoch, in row_arena. */
	struct ex_user_type row;
	struct arena *row_arena;
	uint64_t row_epoch;
	/* The buffer for values that have bytes; it may be NULL. */
	struct arena *arena;
	char *bytes;
	size_t room;
};

/* The prepared form of a pl_sql. */
struct pl_cached {
	struct gw_statement *statement;
	uint32_t *seen;                /* the types of its parameters */
	uint64_t types_version, epoch; /* of the instance, when last checked */
	/* Of an expression: the plan that holds `simple` and `cast`. */
	struct gw_plan *plan;
	struct pl_simple simple;
	bool direct;       /* it can be evaluated without a portal */
	struct expr *cast; /* to cast_to, or NULL */
	struct sql_declared cast_to;
};

/* What is known about speculation at a statement (pl_steps.c). */
struct pl_site {
	struct sql_pace pace;
	bool alone;   /* it is left out of runs */
	bool planned; /* the next two describe the run that it begins */
	uint32_t queries;
	const struct pl_stmt *last;
};

/* A parsed body with its variables and plans; one run at a time uses it. */
struct pl_instance {
	struct list link;
	struct arena *arena;
	uint32_t refs; /* the cache or the run, and each open cursor */
	struct pl_function function;
	struct pl_program *program;
	/* Of a stored routine: its id, its name in messages, its trigger. */
	uint32_t routine;
	struct str qualifier;
	struct pl_function declared;
	uint32_t trigger;
	/* The maintenance under whose settings it was compiled, or 0. */
	uint64_t maintenance;
	struct str old_table, new_table;
	struct pl_slot *slots;    /* by pl_var.index */
	struct val *values;       /* by pl_var.index */
	struct pl_cached *cached; /* by pl_sql.index */
	struct pl_site *sites;    /* by pl_sql.index */
	struct str schema;        /* current_schema, when last seen */
	struct pl_shape *shapes;  /* that its records have had */
	uint64_t types_version;   /* grows when a variable's type changes */
	/* What plans and types depend on, and how often that has changed. */
	uint64_t names;
	uint32_t role, statement_role;
	uint64_t epoch;
	size_t bytes; /* with its plans; out of date if `resized` */
	bool resized;
};

struct gw_pl_state {
	struct list idle; /* instances, least recently used first */
	uint32_t n_idle;
	size_t bytes;
	struct pl_frame *innermost; /* or NULL */
	uint32_t ticks;
	uint64_t unnamed_cursors;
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
	const uint32_t *domains; /* from gw_pl_domains */
	/* With `rest`: the layout of the rows, with a reference; or NULL. Other
	 * rows have that of the frame. */
	struct cl_catalog *layout;
	struct pl_row *first, *last;
	uint64_t n;         /* rows returned */
	uint64_t processed; /* ROW_COUNT */
	struct val *using;  /* the parameters of a dynamic statement */
	/* For a loop: receives the open query if it has more than `batch` rows,
	 * and it matters when they are computed. Else NULL. */
	struct pl_walk *rest;
	uint64_t batch;
	const struct pl_stmt *loop;
	bool predicted; /* the loop is expected to set no parameter */
	/* The query is open only because the loop may end early. */
	bool on_demand;
};

enum pl_flow { PL_FLOW_NEXT, PL_FLOW_EXIT, PL_FLOW_CONTINUE, PL_FLOW_RETURN };

struct pl_running {
	const char *text; /* NULL: nothing */
	bool is_expression;
};

/* A variable with the fields that it had when it was assigned. */
struct pl_former {
	struct arena *arena; /* NULL: they are the same now */
	struct cl_catalog *layout;
	struct val value;
	struct val named; /* as a `record`; NULL unless it has a row type */
};

struct pl_frame {
	struct gw_session *session;
	const struct gw_activation *activation; /* may be NULL */
	const struct gw_pl_call *call;
	struct pl_instance *in;
	const struct pl_function *function; /* these four are those of `in` */
	struct pl_program *program;
	struct pl_slot *slots;
	struct val *values;
	struct arena *scratch; /* emptied now and then, between statements */
	/* Computed when first needed after gw_pl_invalidate. */
	struct ex_env ex;
	bool has_settings;
	struct pl_frame *outer;
	const struct pl_stmt *at;
	struct pl_running running;
	bool entered;
	bool has_arguments; /* no longer those of an earlier call */
	bool has_steps;     /* it outlasts any speculation that is running */
	uint32_t subtransactions;
	bool broken; /* a rollback has failed: no handler may run */
	enum pl_flow flow;
	const struct pl_stmt *leaves; /* of PL_FLOW_EXIT and _CONTINUE */
	uint64_t row_count;
	const struct err *handled; /* inside a handler: its error */
	bool located; /* the error being raised has this frame's context */
	struct arena *result_arena;
	struct val result;
	bool has_result;
	/* See pl_layout.c. All but the first are NULL until a type changes. */
	struct cl_catalog *layout; /* of the variables, with a reference */
	struct arena *refitted;
	struct pl_former *former; /* by pl_var.index */
	struct err *unfit;        /* why a variable could not be converted */
	/* See pl_outline.c. Both are NULL until a long value is searched. */
	struct arena *outlined;
	struct pl_outlines *outlines; /* by pl_var.index */
};

/* ---- pl_cache.c ---- */

struct gw_pl_state *gw_pl_state(struct gw_session *s);
bool gw_pl_setting_is(
    const struct gw_session *s, const char *name, const char *value);
/* Removes an idle instance that fits from the cache; NULL if there is none. */
struct pl_instance *gw_pl_take(struct gw_session *s,
    bool (*fits)(const struct pl_instance *in, const void *arg),
    const void *arg);
struct err *gw_pl_compile(struct gw_session *s, struct arena *a,
    const struct pl_function *fn, struct pl_instance **out);
/* One of these two ends the use of a taken or compiled instance. */
void gw_pl_put_back(struct gw_session *s, struct pl_instance *in);
void gw_pl_discard(struct pl_instance *in);
void gw_pl_unref_ev(void *instance);

/* ---- pl_variable.c ---- */

void gw_pl_load_settings(struct pl_frame *f);

static inline const struct ex_env *
gw_pl_settings(struct pl_frame *f)
{
	if (!f->has_settings)
		gw_pl_load_settings(f);
	return &f->ex;
}

/* Other bytes were lent to the variable, and outlive the frame. */
static inline bool
gw_pl_is_in_buffer(const struct pl_slot *slot, struct val v)
{
	return !v.null && slot->arena && val_has_bytes(v.type) &&
	       v.u.s.p == slot->bytes;
}

/* The base type and domain of a declared OID; 42704 if it was dropped. */
struct err *gw_pl_type(const struct pl_frame *f, struct arena *a, uint32_t oid,
    struct sql_declared *out);
struct err *gw_pl_convert(
    struct pl_frame *f, struct arena *a, uint32_t oid, struct val *v);
/* The text form of v, or `null` if v is NULL. */
const char *gw_pl_text(
    struct pl_frame *f, struct arena *a, struct val v, const char *null);
/* Resolves the variable's type, and makes it NULL without any check. */
struct err *gw_pl_declare(
    struct pl_frame *f, struct arena *a, const struct pl_var *var);
/* Declares a variable and gives it v, whose bytes must outlive the run. */
struct err *gw_pl_lend(struct pl_frame *f, struct arena *a,
    const struct pl_var *var, struct val v);
/* Assigns a value that has the variable's type already, and is no `record`. */
struct err *gw_pl_store(struct pl_frame *f, struct arena *a,
    const struct pl_var *var, struct val v);
struct err *gw_pl_set(struct pl_frame *f, struct arena *a,
    const struct pl_var *var, struct val v);
/* Gives variable i an earlier type and value. The bytes of v are copied if
 * was->arena is set. */
void gw_pl_reset_variable(
    struct pl_frame *f, uint32_t i, const struct pl_slot *was, struct val v);
void gw_pl_set_found(struct pl_frame *f, bool found);
struct err *gw_pl_assign(struct pl_frame *f, struct arena *a,
    const struct pl_target *t, struct val v);
/* Assigns a row to one record or to a list of targets; `vals` NULL is a row of
 * NULLs. */
struct err *gw_pl_assign_row(struct pl_frame *f, struct arena *a,
    const struct pl_target *t, const struct ex_shape *shape,
    const uint32_t *domains, const struct val *vals);

/* Sets the shape of a `record` variable to that of v, which is not NULL. */
void gw_pl_reshape(struct pl_frame *f, struct arena *a, uint32_t i,
    struct val v, const uint32_t *collations);

/* ---- pl_outline.c ---- */

/* Precedes any change of the bytes in the buffer of variable i. */
void gw_pl_forget_outlines(struct pl_frame *f, uint32_t i);
/* Whether gw_pl_put_element may work on the variable. */
bool gw_pl_owns_array(const struct pl_frame *f, const struct pl_var *var);
/* As ex_array_put, for a value that has the type of the elements. */
bool gw_pl_put_element(struct pl_frame *f, struct arena *a,
    const struct pl_var *var, const int64_t *subscripts, uint32_t n,
    struct val v);

/* ---- pl_layout.c ---- */

void gw_pl_layout_begin(struct pl_frame *f);
void gw_pl_layout_end(struct pl_frame *f);
/* Gives the variables the present layout. */
void gw_pl_follow_layout(struct pl_frame *f);
/* Convert values to the layout of the frame, and a result to the caller's. */
struct err *gw_pl_import(const struct pl_frame *f, struct arena *a,
    const struct cl_catalog *from, struct val *v);
struct err *gw_pl_import_row(const struct pl_frame *f, struct arena *a,
    const struct cl_catalog *from, uint32_t n, struct val **vals);
struct err *gw_pl_export(
    const struct pl_frame *f, struct arena *a, struct val *v);
/* Returns pl_former.named of variable i, or NULL. */
const struct val *gw_pl_former_fields(const struct pl_frame *f, uint32_t i);
/* Returns a copy in a new arena under `a`. */
struct pl_former gw_pl_former_copy(struct arena *a, struct pl_former x);
/* Takes over x, which may be zero. f->former must be set. */
void gw_pl_set_former(struct pl_frame *f, uint32_t i, struct pl_former x);
/* Follows an assignment to one field of variable i. If `by_former_name`, that
 * has gone to was.named, and otherwise to the variable. */
struct err *gw_pl_merge_former(struct pl_frame *f, struct arena *a, uint32_t i,
    struct pl_former was, bool by_former_name);

/* ---- pl_query.c ---- */

/* Rows that may be many: they go to disk beyond the spill limit. */
struct pl_rows gw_pl_rows(const struct gw_session *s, struct arena *a);
struct ex_shape gw_pl_shape(struct arena *a, const struct gw_plan *plan);
/* Returns the domain of each result column, or NULL if none has one. */
const uint32_t *gw_pl_domains(struct arena *a, const struct gw_plan *plan);
/* Refuses a planned statement that writes, in a non-volatile function. */
struct err *gw_pl_check_writes(
    struct pl_frame *f, struct arena *a, const struct gw_statement *st);
struct err *gw_pl_run_statement(struct pl_frame *f, struct arena *a,
    struct gw_statement *st, struct val *params, struct pl_rows *rows);
struct err *gw_pl_run_static(struct pl_frame *f, struct arena *a,
    const struct pl_sql *sql, struct pl_rows *rows);
/* Replaces the rows by the next batch of rows->rest. */
struct err *gw_pl_read_on(
    struct pl_frame *f, struct arena *a, struct pl_rows *rows);
/* Evaluates the query string and the USING values of s. */
struct err *gw_pl_dynamic_inputs(struct pl_frame *f, struct arena *a,
    const struct pl_stmt *s, const char **text, struct val **params);
/* Runs the static or dynamic query of s. */
struct err *gw_pl_query(struct pl_frame *f, struct arena *a,
    const struct pl_stmt *s, struct pl_rows *rows);
/* Runs PL_SQL or PL_PERFORM. */
struct err *gw_pl_sql(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);

/* ---- pl_eval.c ---- */

/* Called when settings, the role or the catalog may have changed. */
void gw_pl_invalidate(struct pl_frame *f);
void gw_pl_forget_plan(struct pl_cached *c);
/* A statement with the types of these parameters, and no tree yet. */
struct gw_statement *gw_pl_statement_new(
    struct pl_frame *f, const struct val *params, uint32_t n_params);
/* The instance's statement for the present types of the variables. */
struct gw_statement *gw_pl_statement(
    struct pl_frame *f, struct arena *a, const struct pl_sql *sql);
struct val *gw_pl_params(
    struct pl_frame *f, struct arena *a, const struct pl_sql *sql);
/* Evaluates an expression, and converts it to `type` unless that is 0. */
struct err *gw_pl_eval(struct pl_frame *f, struct arena *a,
    const struct pl_sql *sql, uint32_t type, struct val *out);
struct err *gw_pl_eval_into(struct pl_frame *f, struct arena *a,
    const struct pl_sql *sql, const struct pl_var *var);
/* NULL counts as false. */
struct err *gw_pl_test(
    struct pl_frame *f, struct arena *a, const struct pl_sql *sql, bool *out);

/* ---- pl_cursor.c ---- */

/* The value of a cursor variable; 22004 if it is NULL. */
struct err *gw_pl_cursor_name(struct pl_frame *f, struct arena *a,
    const struct pl_var *var, const char **out);
struct err *gw_pl_open(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);
struct err *gw_pl_fetch(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);
struct err *gw_pl_close(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);

/* FOR over a cursor; zeroed at first. gw_pl_walk_end is due after errors too.
 */
struct pl_walk {
	struct gw_portal *portal;
	struct str name;
	struct ex_shape shape;
	const uint32_t *domains; /* from gw_pl_domains */
	bool unnamed;
};
struct err *gw_pl_walk_begin(struct pl_frame *f, struct arena *a,
    const struct pl_stmt *s, struct pl_walk *w);
/* Makes a suspended query a cursor of the session, until gw_pl_walk_end. */
struct err *gw_pl_walk_adopt(struct pl_frame *f, struct arena *a,
    struct gw_portal *p, struct pl_walk *w);
/* Whether the loop could notice that its query runs to its end first. */
bool gw_pl_loop_observes(
    struct pl_frame *f, struct pl_rows *rows, const struct gw_plan *query);
void gw_pl_walk_end(
    struct pl_frame *f, const struct pl_stmt *s, struct pl_walk *w);

/* ---- pl_context.c ---- */

/* These append the frame's line unless the error, which may be NULL, has it.
 * `s` may be NULL and `line` 0. */
struct err *gw_pl_at(
    struct pl_frame *f, struct err *e, const struct pl_stmt *s);
struct err *gw_pl_during(
    struct pl_frame *f, struct err *e, int line, const char *what);
struct err *gw_pl_in_sql(struct err *e, struct pl_running sql);
/* The call stack from f outward. `innermost`, if given, replaces f's line. */
const char *gw_pl_stack(
    const struct pl_frame *f, struct arena *a, const char *innermost);

/* ---- pl_raise.c ---- */

/* Reports e as plpgsql.extra_errors and plpgsql.extra_warnings ask for the
 * named check: returns it, sends it as a warning, or ignores it. */
struct err *gw_pl_extra_check(
    struct pl_frame *f, const char *check, struct err *e);
bool gw_pl_has_extra_check(const struct pl_frame *f, const char *check);
struct err *gw_pl_raise(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);
struct err *gw_pl_assert(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);
struct err *gw_pl_diagnostics(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);

/* ---- pl_call.c ---- */

void gw_pl_frame_init(struct pl_frame *f, struct gw_session *s,
    struct pl_instance *in, const struct gw_pl_call *call);
/* Runs the instance as gw_pl_call does; call->routine is not used. */
struct err *gw_pl_invoke(struct gw_session *s, struct arena *a,
    struct pl_instance *in, const struct gw_pl_call *call, struct val *out);
/* Must precede a nested statement or a subtransaction. */
struct err *gw_pl_enter(struct pl_frame *f, struct arena *a);

/* ---- pl_routine.c ---- */

struct err *gw_pl_trigger_variables(struct pl_frame *f, struct arena *a);

/* ---- pl_result.c ---- */

/* Adds the value of RETURN or RETURN NEXT to the results: `sql`, or the OUT
 * arguments if it is NULL. */
struct err *gw_pl_return(
    struct pl_frame *f, struct arena *a, const struct pl_sql *sql);
struct err *gw_pl_return_query(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);

/* ---- pl_steps.c ---- */

/* The variables and the control flow of a frame. */
struct pl_saved *gw_pl_save(const struct pl_frame *f, struct arena *a);
void gw_pl_restore(struct pl_frame *f, const struct pl_saved *saved);
/* Returns NULL for a statement without SQL of its own. */
struct pl_site *gw_pl_site(const struct pl_frame *f, const struct pl_stmt *s);
struct err *gw_pl_run_steps(struct pl_frame *f, const struct sql_steps *steps);
/* Gives up any speculation before a statement that cannot be undone. */
struct err *gw_pl_admit(struct pl_frame *f, const struct pl_stmt *s);
/* Returns the last statement of the run of queries that s begins, or NULL if
 * that is too short for speculation. */
const struct pl_stmt *gw_pl_run_end(
    struct pl_frame *f, const struct pl_stmt *s);
struct err *gw_pl_run_together(struct pl_frame *f, const struct pl_stmt *first,
    const struct pl_stmt *last);

/* ---- pl_define.c ---- */

/* Refuses every language but PL/pgSQL. */
/* ---- pl_exec.c, pl_loop.c ---- */

/* Runs a statement and those that follow it. An error is in f->scratch. */
struct err *gw_pl_run(struct pl_frame *f, const struct pl_stmt *s);
struct err *gw_pl_run_one(struct pl_frame *f, const struct pl_stmt *s);
/* Comes between statements and between iterations. Now and then it empties
 * f->scratch, yields, and checks for a cancel, the deadline and the memory
 * limit. */
struct err *gw_pl_tick(struct pl_frame *f);
struct err *gw_pl_loop(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);

#endif
