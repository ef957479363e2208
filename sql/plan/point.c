#include "sql/plan/point.h"

#include "expr/table.h"
#include "sql/constraint/ahead.h"
#include "sql/plan/condition.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/scan.h"
#include "sql/value.h"

/* Larger statements gain little, and are left to the planner. */
#define RELS_MAX       4u
#define EQUALITIES_MAX 32u
#define DEPTH_MAX      8u

struct finding {
	const struct sql_query *query;
	const struct expr **values; /* by position in the base row, or NULL */
	uint32_t n_values;
	uint32_t pairs[EQUALITIES_MAX][2]; /* of equal positions */
	uint32_t n_pairs;
	bool more; /* there are other conditions */
};

static bool
needs_run(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_COLUMN || sql_sub_of(e) ||
	       (e->node == EX_CALL &&
		   (e->u.func->volatility != EX_IMMUTABLE ||
		       e->u.func->stored || e->u.func->set ||
		       e->u.func->wants_call || e->u.func->specialize));
}

static const struct expr *
column_in(const struct finding *f, const struct expr *e)
{
	const struct expr *inner = sql_behind_cast(e);

	e = inner ? inner : e;
	return e->node == EX_COLUMN && e->u.col < f->query->width ? e : NULL;
}

static bool
note_value(struct finding *f, const struct expr *column, const struct expr *e)
{
	if (!column || f->values[column->u.col] ||
	    !sql_types_share_keys(column->type, e->type) ||
	    sql_expr_any(e, needs_run, NULL))
		return false;
	f->values[column->u.col] = e;
	f->n_values++;
	return true;
}

static void
note_condition(struct finding *f, const struct expr *e, unsigned depth)
{
	const struct expr *x, *y;
	const char *op;

	if (e->node == EX_AND && depth < DEPTH_MAX) {
		for (uint32_t i = 0; i < e->n_args; i++)
			note_condition(f, e->args[i], depth + 1);
		return;
	}
	op = e->node == EX_CALL && e->n_args == 2 ? sql_op_name(e->u.func)
						  : NULL;
	if (!op || strcmp(op, "=") != 0) {
		f->more = true;
		return;
	}
	x = column_in(f, e->args[0]);
	y = column_in(f, e->args[1]);
	if (note_value(f, x, e->args[1]) || note_value(f, y, e->args[0]))
		return;
	f->more = true;
	if (x && y && sql_types_share_keys(x->type, y->type) &&
	    f->n_pairs < EQUALITIES_MAX) {
		f->pairs[f->n_pairs][0] = x->u.col;
		f->pairs[f->n_pairs++][1] = y->u.col;
	}
}

/* The keys of a join serve only to fetch rows early, so its kind does not
 * matter. */
static void
note_joins(struct finding *f, const struct sql_join_node *j)
{
	if (j->on)
		note_condition(f, j->on, 0);
	if (j->kind == SQL_FROM_REL)
		return;
	note_joins(f, j->left);
	note_joins(f, j->right);
}

static void
spread_values(struct finding *f)
{
	for (uint32_t round = 1; round < f->query->n_rels; round++)
		for (uint32_t i = 0; i < 2 * f->n_pairs; i++) {
			const uint32_t *pair = f->pairs[i / 2];

			if (!f->values[pair[i % 2]])
				f->values[pair[i % 2]] =
				    f->values[pair[1 - i % 2]];
		}
}

static bool
is_plain_table(const struct sql_rel *r)
{
	return r->kind == SQL_REL_TABLE && !r->partitions && !r->security &&
	       !r->secured && !r->mark.pos && !r->table->open &&
	       !r->table->series.window_us && cl_table_has_key(r->table);
}

static bool
find_key(struct arena *a, const struct finding *f, const struct sql_rel *r,
    struct sql_point *out)
{
	const struct cl_table *t = r->table;

	if (!is_plain_table(r))
		return false;
	out->table = t;
	out->values = NEW_N(a, const struct expr *, t->n_pkey);
	for (uint32_t k = 0; k < t->n_pkey; k++) {
		for (uint32_t i = 0; i < r->n_cols; i++)
			if (r->cols[i].id == t->pkey[k] && r->cols[i].pos)
				out->values[k] = f->values[r->cols[i].pos - 1];
		if (!out->values[k])
			return false;
	}
	return true;
}

static void
find_keys(struct arena *a, struct sql_points *p)
{
	const struct sql_query *q = p->query;
	struct finding f = {
	    .query = q, .values = NEW_N(a, const struct expr *, q->width + 1)};

	if (q->where)
		note_condition(&f, q->where, 0);
	if (q->from)
		note_joins(&f, q->from);
	spread_values(&f);
	p->items = NEW_N(a, struct sql_point, q->n_rels);
	for (uint32_t i = 0; i < q->n_rels; i++)
		p->n += find_key(a, &f, q->rels[i], &p->items[p->n]);
	p->complete &= p->n == q->n_rels;
	p->alone = q->n_rels == 1 && p->n && !f.more &&
		   f.n_values == p->items->table->n_pkey;
}

const struct sql_points *
sql_find_points(struct arena *a, const struct sql_prepared *pr)
{
	const struct sql_plan *plan = pr->plan;
	const struct sql_change *ch = plan->change;
	struct sql_points p = {.query = ch ? ch->query : plan->query,
	    .complete = !plan->nested.n_subs && !plan->nested.n_ctes &&
			!pr->calls_routines && !pr->fires_triggers};

	if (plan->explain || !p.query || (ch && (ch->joining || ch->views)))
		return NULL;
	if (ch && ch->kind == SQL_STMT_INSERT)
		p.complete &= p.query->kind == SQL_SELECT_VALUES &&
			      ch->conflict == SQL_DO_ERROR && !ch->n_returning;
	else if (p.query->kind == SQL_SELECT_PLAIN && p.query->n_rels &&
		 p.query->n_rels <= RELS_MAX)
		find_keys(a, &p);
	else
		return NULL;
	return p.n || p.complete ? arena_dup(a, &p, sizeof p) : NULL;
}

const struct sql_points *
sql_points_of(const struct sql_prepared *p)
{
	return p->plan ? p->plan->points : NULL;
}

bool
sql_reads_one_row(const struct sql_prepared *p)
{
	const struct sql_points *points = sql_points_of(p);

	if (!points || p->writes || p->plan->nested.n_subs ||
	    p->plan->nested.n_ctes)
		return false;
	if (p->calls_volatile)
		return points->alone && !points->query->limit &&
		       !points->query->offset;
	return points->n == 1 && points->query->n_rels == 1;
}

bool
sql_point_key(
    const struct ex_ctx *ctx, const struct sql_point *point, struct str *key)
{
	const struct cl_table *t = point->table;
	struct val *vals =
	    arena_alloc_raw(ctx->arena, t->n_pkey * sizeof *vals);
	struct buf b;

	for (uint32_t i = 0; i < t->n_pkey; i++) {
		uint32_t type = cl_table_column_id(t, t->pkey[i])->type;

		if (ex_eval(ctx, point->values[i], &vals[i]) ||
		    !sql_types_share_keys(vals[i].type, type) ||
		    !sql_value_as(type, &vals[i]) ||
		    (val_has_bytes(type) && vals[i].u.s.len > CL_KEY_MAX))
			return false;
	}
	buf_init(&b, ctx->arena);
	ex_table_key_prefix(&b, t, vals, t->n_pkey);
	*key = buf_view(&b);
	return true;
}

struct err *
sql_plan_point(struct sql_exec *x, const struct sql_query *q, struct val *flat,
    struct sql_plan_node **out)
{
	const struct sql_points *p = x->plan->points;
	struct sql_source *src = x->src;
	struct ex_ctx ctx;
	struct str *key;

	*out = NULL;
	if (!p || p->query != q || !p->alone || x->parent || x->trial || !src ||
	    x->env->disabled)
		return NULL;
	ctx = sql_ctx(x, x->arena, NULL, 0);
	key = NEW(x->arena, struct str);
	if (!sql_point_key(&ctx, p->items, key))
		return NULL;
	if (src->ops->reach && (!src->ignores_reach || q->rels[0]->table->open))
		TRY(src->ops->reach(src, x->arena,
		    &(struct sql_bounds){p->items->table, key, .n_keys = 1}));
	*out = sql_point_scan_plan(x, q, key, flat);
	return NULL;
}

static bool
is_inner(const struct sql_join_node *j)
{
	return j->kind == SQL_FROM_REL ||
	       (j->kind == SQL_FROM_INNER && is_inner(j->left) &&
		   is_inner(j->right));
}

bool
sql_is_point_join(const struct sql_exec *x)
{
	const struct sql_points *p = x->plan ? x->plan->points : NULL;

	return p && p->n > 1 && p->complete && !x->plan->change && !x->parent &&
	       !x->trial && !x->env->disabled && is_inner(p->query->from);
}

void
sql_announce_points(struct sql_exec *x)
{
	const struct sql_points *p = x->plan->points;
	struct sql_parent reads[RELS_MAX];
	struct ex_ctx ctx;

	if (!sql_is_point_join(x) || !x->src || !x->src->ops->ahead)
		return;
	ctx = sql_ctx(x, x->arena, NULL, 0);
	for (uint32_t i = 0; i < p->n; i++) {
		reads[i].table = p->items[i].table;
		if (p->query->rels[i]->lock ||
		    cl_id_is_temp(reads[i].table->id) ||
		    !sql_point_key(&ctx, &p->items[i], &reads[i].key))
			return;
	}
	x->src->ops->ahead(x->src, x->arena,
	    &(struct sql_ahead){.reads = reads, .n_reads = p->n});
}
