/* LOOP, WHILE, FOR and FOREACH. */
#include "expr/array/array.h"
#include "expr/record/record.h"
#include "gateway/plpgsql/frame.h"
#include "gateway/session/misprediction.h"
#include "sql/plan/session_use.h"
#include "sql/routine/effects.h"

/* PostgreSQL reads so many rows ahead, except in a routine that may commit. */
#define FIRST_BATCH 10
#define LATER_BATCH 50
/* A query that is read on demand doubles its rows with each batch, up to this.
 */
#define DEMANDED_MAX 8192u

struct loop {
	const struct pl_stmt *stmt;
	int64_t at, end, step; /* FOR over integers */
	struct pl_rows rows;   /* FOR over a query; FOREACH uses its layout */
	struct pl_walk walk;   /* FOR over a cursor or a suspended query */
	struct ex_array array; /* FOREACH */
};

static struct err *
open_range(struct pl_frame *f, struct arena *a, struct loop *l)
{
	static const char *const names[] = {
	    "lower bound", "upper bound", "BY value"};
	const struct pl_stmt *s = l->stmt;
	int64_t values[] = {0, 0, 1};

	for (uint32_t i = 0; i < s->args.n && i < 3; i++) {
		struct val v;

		TRY(gw_pl_eval(f, a, s->args.items[i], EX_INT4, &v));
		if (v.null)
			return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "%s of FOR loop cannot be null", names[i]);
		values[i] = v.u.i;
	}
	if (values[2] <= 0)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "BY value of FOR loop must be greater than zero");
	TRY(gw_pl_declare(f, a, s->var));
	l->at = values[0];
	l->end = values[1];
	l->step = s->reverse ? -values[2] : values[2];
	return NULL;
}

static uint64_t
batch_size(const struct pl_frame *f, uint64_t usual)
{
	const struct gw_activation *routine = gw_nested_routine(f->session);

	return routine && routine->may_commit ? 1 : usual;
}

/* An open query may fail if another session rewrites its table, and tests
 * stable conditions in the gateway. So a query stays open only where it must.
 */
bool
gw_pl_loop_observes(
    struct pl_frame *f, struct pl_rows *rows, const struct gw_plan *query)
{
	const struct sql_prepared *pr = query->prepared;
	struct sql_env env = {0};
	struct ex_env ex = {0};
	uint32_t path[16];

	if (pr->calls_volatile || pr->locks)
		return true;
	if (!pr->calls_routines && !sql_reads_settings(pr->plan))
		return false;
	if (!gw_predicts(f->session))
		return true;
	gw_session_env(f->session, query->catalog, &ex, path, &env);
	if (pr->calls_routines &&
	    sql_routine_effects(f->scratch, &env, pr->needs))
		return true;
	if (sql_body_sets_config(f->scratch, &env, rows->loop->body_text))
		return true;
	rows->predicted = sql_reads_settings(pr->plan);
	return false;
}

/* The query runs to its end at once, unless the loop could notice that, or may
 * end early. */
static struct err *
open_query(struct pl_frame *f, struct arena *a, struct loop *l)
{
	l->rows = gw_pl_rows(f->session, a);
	l->rows.loop = l->stmt;
	l->rows.rest = &l->walk;
	l->rows.batch = batch_size(f, FIRST_BATCH);
	TRY(gw_pl_query(f, a, l->stmt, &l->rows));
	l->rows.batch = batch_size(f, LATER_BATCH);
	if (!l->rows.has_columns)
		return ERR(a, "42P11",
		    "cannot open a query that returns no data as cursor");
	if (l->rows.n)
		return NULL;
	return gw_pl_assign_row(
	    f, a, l->stmt->targets, &l->rows.shape, l->rows.domains, NULL);
}

static struct err *
open_array(struct pl_frame *f, struct arena *a, struct loop *l)
{
	const struct pl_stmt *s = l->stmt;
	bool into_array =
	    ex_type_elem(f->slots[s->targets->var->index].type.type) != 0;
	struct val v;

	TRY(gw_pl_eval(f, a, s->sql, 0, &v));
	if (v.null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "FOREACH expression must not be null");
	if (!ex_type_elem(v.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "FOREACH expression must yield an array, not type %s",
		    ex_type_format(a, v.type, -1));
	l->array = ex_array_open(val_copy(a, v));
	l->rows.layout = cl_catalog_ref(f->layout);
	if (s->slice > (uint32_t)l->array.dims.n)
		return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "slice dimension (%u) is out of the valid range 0..%d",
		    s->slice, l->array.dims.n);
	if (!s->targets->path && into_array != (s->slice > 0))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH, "%s",
		    s->slice
			? "FOREACH ... SLICE loop variable must be of an array "
			  "type"
			: "FOREACH loop variable must not be of an array type");
	return NULL;
}

/* The next part of the array that has its last `slice` dimensions. */
static struct err *
next_slice(struct arena *a, struct loop *l, struct val *out)
{
	struct ex_dims dims = {.n = (int)l->stmt->slice};
	int outer = l->array.dims.n - dims.n;
	struct ex_array_builder b;
	uint32_t n;

	for (int i = 0; i < dims.n; i++) {
		dims.length[i] = l->array.dims.length[outer + i];
		dims.lower[i] = l->array.dims.lower[outer + i];
	}
	TRY(ex_dims_count(a, &dims, &n));
	ex_array_begin(&b, a, l->array.elem);
	do
		TRY(ex_array_add(&b, *out));
	while (b.n < n && ex_array_next(&l->array, out));
	return ex_array_finish(&b, a, &dims, out);
}

static struct err *
assign_element(struct pl_frame *f, struct arena *a, const struct pl_target *t,
    struct val v)
{
	struct ex_shape shape = {0};
	const struct val *fields = NULL;

	if (!t->next)
		return gw_pl_assign(f, a, t, v);
	if (!ex_type_is_record(v.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "cannot assign non-composite value to a row variable");
	if (!v.null)
		fields = ex_record_values(a, v, &shape.n);
	return gw_pl_assign_row(f, a, t, &shape, NULL, fields);
}

static bool
has_unread_rows(const struct loop *l)
{
	return l->walk.portal && !l->walk.portal->done;
}

/* Sets the loop's variables for the next iteration, if there is one. */
static struct err *
advance(struct pl_frame *f, struct arena *a, struct loop *l, bool *more)
{
	const struct pl_stmt *s = l->stmt;
	const struct pl_row *row = l->rows.first;
	struct val v = val_int(EX_INT4, l->at), *vals;

	switch (s->kind) {
	case PL_FOR_INTEGER:
		*more = s->reverse ? l->at >= l->end : l->at <= l->end;
		l->at += l->step;
		f->values[s->var->index] = v;
		return NULL;
	case PL_FOR_CURSOR:
		TRY(gw_cursor_next(l->walk.portal, a, &vals));
		if (f->layout != gw_txn_catalog(f->session))
			gw_pl_invalidate(f);
		*more = vals != NULL;
		if (!vals)
			return NULL;
		return gw_pl_assign_row(
		    f, a, s->targets, &l->walk.shape, l->walk.domains, vals);
	case PL_FOR_QUERY:
		if (!row && has_unread_rows(l) && !l->rows.on_demand) {
			TRY(gw_pl_read_on(f, a, &l->rows));
			row = l->rows.first;
		}
		*more = row != NULL;
		if (!row)
			return NULL;
		l->rows.first = row->next;
		vals = row->vals;
		TRY(gw_pl_import_row(
		    f, a, l->rows.layout, l->rows.shape.n, &vals));
		return gw_pl_assign_row(
		    f, a, s->targets, &l->rows.shape, l->rows.domains, vals);
	case PL_FOREACH:
		*more = ex_array_next(&l->array, &v);
		if (*more && s->slice)
			TRY(next_slice(a, l, &v));
		if (*more)
			TRY(gw_pl_import(f, a, l->rows.layout, &v));
		return *more ? assign_element(f, a, s->targets, v) : NULL;
	default:
		*more = true;
		return s->sql ? gw_pl_test(f, a, s->sql, more) : NULL;
	}
}

/* `own` lasts for the whole loop. */
static struct err *
open_loop(struct pl_frame *f, struct arena *own, struct loop *l)
{
	switch (l->stmt->kind) {
	case PL_FOR_INTEGER:
		return open_range(f, f->scratch, l);
	case PL_FOR_QUERY:
		return open_query(f, own, l);
	case PL_FOR_CURSOR:
		TRY(gw_pl_declare(f, own, l->stmt->var));
		return gw_pl_walk_begin(f, own, l->stmt, &l->walk);
	case PL_FOREACH:
		return open_array(f, own, l);
	default:
		return NULL;
	}
}

struct iteration {
	struct pl_frame *frame;
	struct loop *loop;
	bool ran;
	/* For speculation. */
	struct pl_saved *saved;
	struct loop saved_loop;
	bool saved_ran;
};

static struct err *
step_ev(void *arg, bool *more)
{
	struct iteration *it = arg;
	struct pl_frame *f = it->frame;
	const struct pl_stmt *s = it->loop->stmt;

	f->at = s;
	TRY(advance(f, f->scratch, it->loop, more));
	if (!*more)
		return NULL;
	it->ran = true;
	TRY(s->body ? gw_pl_run(f, s->body) : gw_pl_tick(f));
	if (f->flow == PL_FLOW_CONTINUE && f->leaves == s)
		f->flow = PL_FLOW_NEXT;
	*more = f->flow == PL_FLOW_NEXT;
	return NULL;
}

static void
save_ev(void *arg, struct arena *a)
{
	struct iteration *it = arg;

	it->saved = gw_pl_save(it->frame, a);
	it->saved_loop = *it->loop;
	it->saved_ran = it->ran;
}

static void
restore_ev(void *arg)
{
	struct iteration *it = arg;

	gw_pl_restore(it->frame, it->saved);
	*it->loop = it->saved_loop;
	it->ran = it->saved_ran;
}

/* Returns the most iterations, or 0 if that is unknown. */
static uint64_t
count_iterations(const struct loop *l)
{
	int64_t steps;

	switch (l->stmt->kind) {
	case PL_FOR_INTEGER:
		steps = (l->end - l->at) / l->step;
		return steps > 0 ? (uint64_t)steps + 1 : 1;
	case PL_FOR_QUERY:
		return l->rows.n;
	case PL_FOREACH:
		return l->array.n;
	default:
		return 0;
	}
}

static struct err *
iterate(struct pl_frame *f, struct loop *l)
{
	const struct pl_stmt *s = l->stmt;
	struct iteration it = {.frame = f, .loop = l};
	struct pl_site *site = gw_pl_site(f, s);
	struct sql_pace pace = {0};
	struct sql_steps steps = {step_ev, save_ev, restore_ev, &it,
	    count_iterations(l), site ? &site->pace : &pace, false};
	bool in_memory = !l->walk.portal || l->rows.on_demand;

	/* An open query cannot go back, but the rows of one batch can. */
	for (bool more = !in_memory; more;)
		TRY(step_ev(&it, &more));
	if (in_memory)
		TRY(gw_pl_run_steps(f, &steps));
	while (in_memory && f->flow == PL_FLOW_NEXT && has_unread_rows(l)) {
		steps.count = l->rows.batch =
		    l->rows.n < DEMANDED_MAX ? l->rows.n : DEMANDED_MAX;
		f->at = s;
		TRY(gw_pl_read_on(f, f->scratch, &l->rows));
		TRY(gw_pl_run_steps(f, &steps));
	}
	if (s->kind != PL_LOOP)
		gw_pl_set_found(f, it.ran);
	return NULL;
}

struct err *
gw_pl_loop(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct arena *own =
	    s->kind > PL_FOR_INTEGER ? arena_new(f->in->arena, "loop") : NULL;
	struct loop l = {.stmt = s};
	struct err *e = open_loop(f, own, &l);
	/* PostgreSQL also computes the first batch before the body runs. */
	const bool early =
	    l.rows.predicted && l.rows.n > batch_size(f, FIRST_BATCH);

	if (early)
		gw_fix_settings(f->session, true);
	if (!e)
		e = iterate(f, &l);
	if (early)
		gw_fix_settings(f->session, false);
	if (e)
		e = err_copy(a, e);
	gw_pl_walk_end(f, s, &l.walk);
	cl_catalog_unref(l.rows.layout);
	arena_free(own);
	return e;
}
