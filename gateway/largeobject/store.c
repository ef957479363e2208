#include "gateway/largeobject/store.h"

#include "base/guard.h"
#include "sql/access/need.h"

struct err *
gw_lo_run(struct gw_session *s, struct arena *a,
    struct err *(*action)(struct gw_lo *x, void *arg), void *arg)
{
	/* read_only makes the activation find the calling query. No statement
	 * can be writing the hidden tables around this one. */
	struct gw_lo x = {s, .act = {.read_only = true, .validates = true}};
	struct guard_frame *guard;
	struct err *e;

	TRY(gw_activation_begin(s, a, &x.act));
	/* A nested statement must not be abandoned halfway. */
	guard = guard_suspend();
	x.arena = arena_new(a, "large object");
	e = gw_nested_enter(s, x.arena);
	x.caller = x.act.reads_as;
	x.act.reads_as = NULL;
	if (!e)
		e = action(&x, arg);
	if (e) {
		e = err_copy(a, e);
		e->position = 0;
	}
	arena_free(x.arena);
	gw_activation_end(s, &x.act);
	guard_resume(guard);
	return e;
}

static struct err *
prepare(const struct gw_statement *st, struct arena *a,
    const struct sql_env *env, struct sql_prepared **out)
{
	TRY(sql_prepare(
	    a, sql_lo_env(a, env), st->stmt, st->given, st->n_given, out));
	for (struct sql_need *n = (struct sql_need *)(uintptr_t)(*out)->needs;
	     n; n = n->next) {
		/* A temporary table must not stand in for a missing one. */
		if (cl_id_is_temp(n->id))
			return ERR(a, ERRCODE_UNDEFINED_TABLE,
			    "the tables for large objects do not exist");
		n->role = CL_ROLE_POSTGRES;
	}
	return NULL;
}

static struct err *
statement_for(struct gw_lo *x, const char *sql, const struct val *params,
    uint32_t n, struct gw_statement **out)
{
	struct map *cache = gw_nested_statements(x->session);
	struct gw_statement *st = map_get(cache, str_c(sql));
	struct sql_stmt *trees;
	size_t n_trees;
	struct err *e;

	*out = st;
	if (st)
		return NULL;
	st = gw_statement_new(x->session);
	e = sql_parse(st->arena, str_c(sql), &trees, &n_trees);
	if (e) {
		e = err_copy(x->arena, e);
		gw_statement_unref(st);
		return e;
	}
	st->stmt = trees;
	st->prepare = prepare;
	st->given = NEW_N(st->arena, uint32_t, n);
	for (; st->n_given < n; st->n_given++)
		st->given[st->n_given] = params[st->n_given].type;
	map_put(cache, str_c(sql), st);
	*out = st;
	return NULL;
}

struct visitor {
	gw_lo_visit *visit;
	void *arg;
};

static struct err *
pass_row(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *row)
{
	const struct visitor *v = arg;

	(void)plan;
	return v->visit ? v->visit(v->arg, a, row) : NULL;
}

struct err *
gw_lo_execute(struct gw_lo *x, const char *sql, const struct val *params,
    uint32_t n, gw_lo_visit *visit, void *arg)
{
	const struct gw_sink sink = {
	    pass_row, &(struct visitor){visit, arg}, NULL};
	struct gw_statement *st;
	struct gw_portal *p;
	struct err *e;

	TRY(gw_stmt_breathe(gw_session_stmt(x->session), x->arena));
	TRY(statement_for(x, sql, params, n, &st));
	TRY(gw_statement_plan(x->session, st, x->arena));
	p = gw_portal_new(x->session, st);
	gw_portal_bind(p, params, n);
	e = gw_portal_run_nested(x->session, p, 0, &sink);
	if (e)
		e = err_copy(x->arena, e);
	gw_portal_free(p);
	return e;
}
