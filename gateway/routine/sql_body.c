/* Runs routines in LANGUAGE sql. A session keeps the parsed statements of each
 * body, with their plans, for each combination of types that it is called with.
 */
#include "gateway/routine/invocation.h"
#include "gateway/session/layout.h"
#include "gateway/settings/settings_checks.h"

#define BODIES_MAX 256u

struct body {
	struct arena *arena;
	uint32_t refs; /* the cache's, and those of running calls */
	struct str text;
	bool standard;
	struct sql_stmt *trees;
	struct gw_statement **statements;
	size_t n;
	/* That of the innermost running call; they differ only in lifetime. */
	const struct sql_callable *callable;
};

struct gw_bodies {
	struct arena *arena;
	struct map *by_key;
};

/* ---- the cache ---- */

static void
body_unref(struct body *b)
{
	if (!b || --b->refs)
		return;
	for (size_t i = 0; i < b->n; i++)
		gw_statement_unref(b->statements[i]);
	arena_free(b->arena);
}

static struct err *
prepare_ev(const struct gw_statement *st, struct arena *a,
    const struct sql_env *env, struct sql_prepared **out)
{
	const struct body *b = st->prepare_arg;
	struct sql_env with_params = *env;

	with_params.no_params = false;
	return sql_body_prepare(a, &with_params, b->callable, b->trees,
	    (size_t)(st->stmt - b->trees), b->n, out);
}

static struct err *
body_new(struct gw_session *s, struct arena *a, const struct cl_routine *r,
    struct body **out)
{
	struct arena *own =
	    arena_new(gw_session_caches(s)->arena, "SQL function");
	struct body *b = NEW(own, struct body);
	struct cl_routine copy = *r;
	struct err *e;

	/* The trees point into the text. */
	b->text = copy.body.text = arena_str(own, r->body.text);
	e = r->standard_body
		? NULL
		: gw_check_body_quotes(gw_session_settings(s), own, b->text);
	if (!e)
		e = sql_body_parse(own, &copy, &b->trees, &b->n);
	if (e) {
		e = err_copy(a, e);
		arena_free(own);
		return e;
	}
	b->arena = own;
	b->refs = 1;
	b->standard = r->standard_body;
	b->statements = NEW_N(own, struct gw_statement *, b->n + 1);
	for (size_t i = 0; i < b->n; i++) {
		struct gw_statement *st = gw_statement_new(s);

		st->stmt = &b->trees[i];
		st->no_params = true; /* so its columns may change */
		st->prepare = prepare_ev;
		st->prepare_arg = b;
		b->statements[i] = st;
	}
	*out = b;
	return NULL;
}

static struct str
key_of(struct arena *a, const struct sql_callable *f)
{
	struct buf key;

	buf_init(&key, a);
	buf_be32(&key, f->routine->id);
	buf_be32(&key, f->collation);
	buf_put(&key, &f->result, sizeof f->result);
	for (uint32_t i = 0; i < f->routine->n_args; i++)
		buf_put(&key, &f->args[i], sizeof f->args[i]);
	for (uint32_t i = 0; f->shape && i < f->shape->n; i++) {
		buf_be32(&key, f->shape->fields[i].type);
		buf_be32(&key, (uint32_t)f->shape->fields[i].typmod);
	}
	return buf_view(&key);
}

static void
forget_bodies(struct gw_session *s)
{
	struct gw_bodies *cache = gw_session_caches(s)->bodies;
	struct arena *a =
	    arena_new(gw_session_caches(s)->arena, "SQL functions");
	struct str key;
	void *value;
	size_t at = 0;

	while (cache && map_next(cache->by_key, &at, &key, &value))
		body_unref(value);
	if (cache)
		arena_free(cache->arena);
	gw_session_caches(s)->bodies = NEW(a, struct gw_bodies);
	*gw_session_caches(s)->bodies = (struct gw_bodies){a, map_new(a)};
}

/* *out has a reference for the caller. */
static struct err *
body_of(struct gw_session *s, struct arena *a, const struct sql_callable *f,
    struct body **out)
{
	const struct gw_bodies *cache = gw_session_caches(s)->bodies;
	struct str key = key_of(a, f);
	struct body *old = cache ? map_get(cache->by_key, key) : NULL;

	*out = old;
	if (!old || old->standard != f->routine->standard_body ||
	    !str_eq(old->text, f->routine->body.text)) {
		TRY(body_new(s, a, f->routine, out));
		if (!cache || (!old && map_count(cache->by_key) >= BODIES_MAX))
			forget_bodies(s);
		map_put(gw_session_caches(s)->bodies->by_key, key, *out);
		body_unref(old);
	}
	(*out)->refs++;
	return NULL;
}

/* ---- running ---- */

struct running {
	const struct gw_invocation *in;
	struct arena *arena;
	struct val *out;
	bool wanted; /* the statement's next row is a result */
};

static struct err *
row_ev(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *vals)
{
	struct running *r = arg;
	struct val v;

	if (!r->wanted)
		return NULL;
	TRY(sql_body_result(a, r->in->callable, plan->prepared, vals, &v));
	TRY(gw_layout_fit_result(
	    r->in->session, a, gw_plan_layout(plan), r->in->layout, &v));
	if (r->in->results)
		return gw_results_add(r->in->results, a, v);
	*r->out = val_copy(r->arena, v);
	r->wanted = false;
	return NULL;
}

static struct err *
check_statement(
    struct arena *a, const struct cl_routine *r, const struct sql_prepared *pr)
{
	const struct sql_stmt *stmt = pr->stmt;
	const char *alone = gw_txn_runs_alone(stmt);

	if (alone)
		return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "%s cannot be executed from a function", alone);
	if (stmt->kind == SQL_STMT_COPY)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot COPY to/from client in an SQL function");
	if (stmt->kind == SQL_STMT_TRANSACTION || stmt->kind == SQL_STMT_USE)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not allowed in an SQL function", sql_tag(stmt));
	if (r->volatility != CL_VOLATILE && (pr->utility || pr->verb))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not allowed in a non-volatile function",
		    pr->verb ? pr->verb : sql_tag(stmt));
	return NULL;
}

static struct body *
body_of_portal(const struct gw_portal *p)
{
	return (struct body *)(uintptr_t)p->st->prepare_arg;
}

void
gw_sql_body_close(struct gw_results *r)
{
	struct gw_portal *p = r->rest;
	struct body *b;

	if (!p)
		return;
	r->rest = NULL;
	b = body_of_portal(p);
	gw_portal_release(p);
	body_unref(b);
}

static struct err *
run_statement(struct running *r, struct gw_statement *st)
{
	struct gw_session *s = r->in->session;
	struct gw_sink sink = {row_ev, r, NULL};
	const struct sql_prepared *pr;
	struct gw_portal *p;
	struct err *e;
	bool one_row;

	TRY(gw_stmt_breathe(gw_session_stmt(s), r->arena));
	TRY(gw_statement_plan(s, st, r->arena));
	pr = st->plan->prepared;
	TRY(check_statement(r->arena, r->in->routine, pr));
	if (r->in->callable->result.type == EX_VOID)
		r->wanted &=
		    pr->n_columns == 1 && pr->columns[0].type == EX_VOID;
	p = gw_portal_new(s, st);
	p->n_params = pr->n_params;
	p->params = NEW_N(p->arena, struct val, p->n_params + 1);
	for (uint32_t i = 0; i < p->n_params; i++)
		p->params[i] = r->in->args[i];
	gw_layout_of_params(p, r->in->layout, true);
	/* A statement that writes runs to its end, however few rows matter. */
	one_row = r->wanted && !pr->writes && !pr->utility &&
		  (!r->in->results || r->in->callable->in_select_list);
	p->pauses = one_row && r->in->results;
	e = gw_portal_run_nested(s, p, one_row, &sink);
	if (e)
		e = err_copy(r->arena, e);
	if (!e && p->pauses && !p->done) {
		body_of_portal(p)->refs++;
		r->in->results->rest = p;
		gw_portal_suspend(p);
	}
	gw_portal_free(p);
	return e;
}

/* Statements count from 1; 0 stands for the time before the first. */
static struct err *
in_function(struct err *e, const struct cl_routine *r, size_t statement)
{
	if (!e)
		return NULL;
	/* The position counts in the body, which the client has not sent. */
	e->position = 0;
	/* Runaway recursion would copy a longer text at each level. */
	if (e->context && strlen(e->context) > 4096)
		return e;
	return err_context(e, "%s%sSQL function \"%.*s\" %s",
	    e->context ? e->context : "", e->context ? "\n" : "",
	    STR_FMT(r->name),
	    statement ? arena_printf(e->arena, "statement %zu", statement)
		      : "during startup");
}

static struct err *
check_empty(const struct gw_invocation *in, struct arena *a)
{
	struct gw_portal *p = gw_nested_portal(in->session);
	struct sql_prepared *none;

	return sql_body_prepare(a, &p->env, in->callable, NULL, 0, 0, &none);
}

static struct err *
resume(struct running *r)
{
	struct gw_portal *p = r->in->results->rest;
	struct gw_sink sink = {row_ev, r, NULL};
	struct err *e;

	if (p->failed)
		return ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "function \"%.*s\" cannot continue after the changes that "
		    "it reads were rolled back",
		    STR_FMT(r->in->routine->name));
	r->wanted = true;
	gw_activation_at(
	    p->session, r->in->routine->name, body_of_portal(p)->n);
	e = gw_portal_run_nested(p->session, p, 1, &sink);
	if (e)
		e = in_function(err_copy(r->arena, e), r->in->routine,
		    body_of_portal(p)->n);
	if (e || p->done)
		gw_sql_body_close(r->in->results);
	return e;
}

struct err *
gw_sql_body_run(
    const struct gw_invocation *in, struct arena *a, struct val *out)
{
	const struct sql_callable *f = in->callable, *outer;
	struct running r = {.in = in, .arena = a, .out = out};
	struct body *b;
	struct err *e = NULL;

	if (!f)
		return ERR(
		    a, "42P13", "SQL functions cannot return type trigger");
	*out = val_null(f->result.type);
	TRY(gw_nested_enter(in->session, a));
	if (in->results && in->results->rest)
		return resume(&r);
	TRY(in_function(body_of(in->session, a, f, &b), f->routine, 0));
	outer = b->callable;
	b->callable = f;
	if (!b->n)
		e = in_function(check_empty(in, a), f->routine, 0);
	for (size_t i = 0; i < b->n && !e; i++) {
		r.wanted = i + 1 == b->n;
		gw_activation_at(in->session, f->routine->name, i + 1);
		e = in_function(
		    run_statement(&r, b->statements[i]), f->routine, i + 1);
	}
	b->callable = outer;
	body_unref(b);
	return e;
}
