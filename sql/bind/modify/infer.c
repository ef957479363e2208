/* Which unique keys ON CONFLICT speaks of.  The target names a constraint, or
 * columns and expressions: then it is every unique index over just these, in
 * any order, that is not partial or whose predicate the target's WHERE
 * implies. */
#include "expr/corrected.h"
#include "expr/fold.h"
#include "expr/json/json_func.h"
#include "expr/text/retired.h"
#include "sql/bind/privilege.h"
#include "sql/bind/stored.h"
#include "sql/bind/text_object.h"
#include "sql/define/computed.h"
#include "sql/plan/plan_int.h"
#include "sql/rewrite/stored_target.h"
#include "sql/rewrite/target.h"

struct inferring {
	struct sql_bind *b;
	const struct cl_table *t;
	struct sql_need *need;
	const struct sql_on_conflict *oc;
	struct str constraint; /* the present name of oc->constraint */
	struct sql_scope scope;
	struct expr **targets;  /* over the table's columns */
	struct sql_conj *given; /* what WHERE says */
	uint32_t n_given;
	struct sql_exec exec; /* for proofs, which fold */
};

/* ---- the target ---- */

static struct err *
bind(struct inferring *x, const struct sql_expr *tree, const char *what,
    struct expr **out)
{
	struct sql_ectx c = {.b = x->b,
	    .scope = &x->scope,
	    .clause = arena_printf(x->b->arena, "%ss", what)};
	uint32_t before = x->b->n_subs;

	TRY(sql_bind_expr(&c, tree, out));
	if (x->b->n_subs != before)
		return err_at(ERR(x->b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "cannot use subquery in %s", what),
		    tree->position);
	return NULL;
}

static struct err *
bind_target(
    struct inferring *x, const struct sql_index_elem *el, struct expr **out)
{
	const char *name[1] = {el->column};
	struct sql_expr column = {
	    .kind = SQL_E_COLUMN, .position = x->oc->target_position};
	struct err *e;

	if (el->directed || el->nulls != SQL_NULLS_DEFAULT)
		return err_at(
		    ERR(x->b->arena, ERRCODE_INVALID_COLUMN_REFERENCE,
			"%s is not allowed in ON CONFLICT clause",
			el->directed ? "ASC/DESC" : "NULLS FIRST/LAST"),
		    x->oc->target_position);
	column.u.column.parts = name;
	column.u.column.n = 1;
	TRY(bind(x, el->column ? &column : el->expr, "index expression", out));
	TRY(sql_settle_text(x->b, *out, out));
	e = sql_plain_elem(x->b->arena, el, (*out)->type);
	if (!e)
		e = sql_check_collation(x->b->arena, x->b->env, el->collation,
		    (*out)->type, &(uint32_t){0});
	if (e)
		return err_at(e, x->oc->target_position);
	/* As the index has it; what is not immutable is in no index. */
	if (ex_may_be_stored(*out))
		*out = sql_fold(&x->exec, *out);
	return NULL;
}

static struct err *
bind_where(struct inferring *x)
{
	struct expr *e;
	uint32_t n;

	if (!x->oc->target_where)
		return NULL;
	TRY(bind(x, x->oc->target_where, "index predicate", &e));
	TRY(sql_coerce_bool(x->b, e, "WHERE", &e));
	n = e->node == EX_AND ? e->n_args : 1;
	x->given = NEW_N(x->b->arena, struct sql_conj, n);
	for (uint32_t i = 0; i < n; i++) {
		struct expr *part = e->node == EX_AND ? e->args[i] : e;

		/* What holds now only proves nothing. */
		if (ex_may_be_stored(part))
			x->given[x->n_given++].e = sql_fold(&x->exec, part);
	}
	return NULL;
}

/* ---- against an index ---- */

struct placing {
	const struct cl_table *t;
	const struct cl_index *index;
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct sql_exec *exec;
};

static struct err *
place_column(struct expr *e, void *arg, struct expr **out)
{
	const struct placing *p = arg;
	const struct cl_column *c;
	uint32_t id;

	*out = NULL;
	/* The tree was decoded for this comparison alone. */
	if (e->node == EX_CALL) {
		e->u.func = ex_successor(e->u.func);
		ex_correct_call(p->catalog, e);
		ex_json_renew_path(p->arena, e);
	}
	if (e->node != EX_COLUMN)
		return NULL;
	id = e->u.col < p->index->n_inputs ? p->index->inputs[e->u.col] : 0;
	TRY(sql_computed_bind(p->arena, p->exec->env, p->t, id, out));
	if (*out) {
		*out = sql_fold(p->exec, *out);
		return NULL;
	}
	c = cl_table_column_id(p->t, id);
	*out = arena_dup(p->arena, e, sizeof *e);
	(*out)->u.col = c ? (uint32_t)(c - p->t->columns) : UINT32_MAX;
	return NULL;
}

/* A tree of the index over the table's columns. */
static struct err *
placed(struct inferring *x, const struct cl_index *index, struct str tree,
    struct expr **out)
{
	struct placing p = {
	    x->t, index, x->b->arena, x->b->env->catalog, &x->exec};
	struct sql_rewrite how = {.before = place_column, .arg = &p};

	TRY(ex_decode(x->b->arena, tree, out));
	return sql_expr_rewrite(x->b->arena, *out, &how, out);
}

static struct err *
columns_of(struct inferring *x, const struct cl_index *index, struct expr **out)
{
	for (uint32_t i = 0; i < index->n_columns; i++) {
		const struct cl_index_column *c = &index->columns[i];
		const struct cl_column *of =
		    cl_table_column_id(x->t, c->column);

		if (c->column)
			out[i] = ex_column(x->b->arena,
			    (uint32_t)(of - x->t->columns), of->type,
			    of->typmod);
		else
			TRY(placed(x, index, c->expr, &out[i]));
	}
	return NULL;
}

static bool
is_same(const struct expr *x, const struct expr *y)
{
	if (x->node == EX_COLUMN && y->node == EX_COLUMN)
		return x->u.col == y->u.col;
	return ex_equal(x, y);
}

/* Whether each of xs is among ys. */
static bool
all_among(
    struct expr *const *xs, uint32_t n, struct expr *const *ys, uint32_t n_ys)
{
	for (uint32_t i = 0; i < n; i++) {
		uint32_t k = 0;

		while (k < n_ys && !is_same(xs[i], ys[k]))
			k++;
		if (k == n_ys)
			return false;
	}
	return true;
}

static bool
is_target(const struct inferring *x, struct expr *const *columns, uint32_t n)
{
	uint32_t n_target = x->oc->n_target;

	return all_among(columns, n, x->targets, n_target) &&
	       all_among(x->targets, n_target, columns, n);
}

/* Whether a COLLATE in the target asks for the equality that a key has. */
static bool
collations_fit(const struct inferring *x, struct expr *const *columns,
    const struct cl_index *index)
{
	for (uint32_t i = 0; i < x->oc->n_target; i++) {
		const struct sql_name *name = x->oc->target[i].collation;
		uint32_t number = 0;
		struct str locale;

		if (!name)
			continue;
		(void)sql_check_collation(
		    x->b->arena, x->b->env, name, EX_TEXT, &number);
		locale = sql_equality_locale(
		    x->b->arena, x->b->env->catalog, number);
		if (!index && locale.len)
			return false;
		for (uint32_t k = 0; index && k < index->n_columns; k++)
			if (is_same(columns[k], x->targets[i]) &&
			    !str_eq(locale, index->columns[k].locale))
				return false;
	}
	return true;
}

static bool
is_pkey(struct inferring *x)
{
	struct expr *columns[CL_KEY_COLUMNS_MAX];

	for (uint32_t i = 0; i < x->t->n_pkey; i++) {
		const struct cl_column *c =
		    cl_table_column_id(x->t, x->t->pkey[i]);

		columns[i] = ex_column(x->b->arena,
		    (uint32_t)(c - x->t->columns), c->type, c->typmod);
	}
	return is_target(x, columns, x->t->n_pkey) &&
	       collations_fit(x, columns, NULL);
}

static struct err *
where_implied(struct inferring *x, const struct cl_index *index, bool *yes)
{
	struct expr *where;
	uint32_t n;

	*yes = true;
	if (!index->where.len)
		return NULL;
	TRY(placed(x, index, index->where, &where));
	n = where->node == EX_AND ? where->n_args : 1;
	for (uint32_t i = 0; i < n && *yes; i++)
		*yes = sql_implied(&x->exec,
		    where->node == EX_AND ? where->args[i] : where, x->given,
		    x->n_given);
	return NULL;
}

static struct err *
is_meant(struct inferring *x, const struct cl_index *index, bool *yes)
{
	struct expr *columns[CL_INDEX_COLUMNS_MAX];

	*yes = false;
	if (!(index->unique || (index->exclusion && x->oc->constraint)) ||
	    index->state != CL_INDEX_PUBLIC)
		return NULL;
	if (x->oc->constraint) {
		*yes = index->constraint && str_eq(index->name, x->constraint);
		return NULL;
	}
	TRY(columns_of(x, index, columns));
	return is_target(x, columns, index->n_columns) &&
		       collations_fit(x, columns, index)
		   ? where_implied(x, index, yes)
		   : NULL;
}

/* ---- all of them ---- */

static struct err *
find_indexes(struct inferring *x, struct sql_arbiters *out)
{
	const struct cl_catalog *c = x->b->env->catalog;
	const struct cl_index *index;
	uint32_t cap = 0;
	size_t at = 0;

	while ((index = cl_index_each(c, x->t->id, &at)) != NULL) {
		bool yes;

		TRY(is_meant(x, index, &yes));
		if (!yes)
			continue;
		out->indexes = arena_more(x->b->arena, out->indexes, out->n,
		    &cap, sizeof *out->indexes);
		out->indexes[out->n++] = index;
	}
	return NULL;
}

static struct err *
find_constraint(struct inferring *x, struct sql_arbiters *out)
{
	x->constraint =
	    str_c(sql_stored_constraint(x->b->env, x->t, x->oc->constraint));
	out->pkey = str_eq(x->t->pkey_name, x->constraint) ||
		    str_eq(x->t->pkey_alias, x->constraint);
	if (!out->pkey)
		TRY(find_indexes(x, out));
	if (!out->pkey && !out->n && !sql_needs_arbiter(x->b->env))
		return NULL;
	if (!out->pkey && !out->n)
		return ERR(x->b->arena, ERRCODE_UNDEFINED_OBJECT,
		    "constraint \"%s\" for table \"%.*s\" does not exist",
		    x->oc->constraint, STR_FMT(x->t->name));
	sql_need_key(x->need, x->t, out->pkey ? NULL : out->indexes[0]);
	return NULL;
}

static struct err *
find_arbiters(struct sql_bind *b, const struct sql_change *ch,
    const struct sql_insert *s, struct sql_arbiters *out)
{
	static const struct sql_plan no_plan;
	const struct sql_on_conflict *oc = &s->conflict;
	struct inferring x = {
	    .b = b, .t = ch->table, .need = ch->need, .oc = oc};

	*out = (struct sql_arbiters){.all = !oc->n_target && !oc->constraint};
	if (out->all)
		return NULL;
	if (oc->constraint)
		return find_constraint(&x, out);
	x.exec = (struct sql_exec){
	    .arena = b->arena, .env = b->env, .plan = &no_plan};
	x.targets = NEW_N(b->arena, struct expr *, oc->n_target);
	TRY(sql_target_query(b, ch, s->alias, &x.scope.query));
	for (uint32_t i = 0; i < oc->n_target; i++)
		TRY(bind_target(&x, &oc->target[i], &x.targets[i]));
	TRY(bind_where(&x));
	/* Who has the primary key in common has all of any other index over
	 * the same columns in common. */
	out->pkey = is_pkey(&x);
	return out->pkey ? NULL : find_indexes(&x, out);
}

struct err *
sql_infer(struct sql_bind *b, const struct sql_change *ch,
    const struct sql_insert *s, struct sql_arbiters *out)
{
	const struct cl_index *index;
	size_t at = 0;

	TRY(find_arbiters(b, ch, s, out));
	if (!sql_needs_arbiter(b->env))
		return NULL;
	if (out->n && out->indexes[0]->exclusion &&
	    s->conflict.action == SQL_CONFLICT_UPDATE)
		return ERR(b->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "ON CONFLICT DO UPDATE not supported with exclusion "
		    "constraints");
	while ((index = cl_index_each(b->env->catalog, ch->table->id, &at)))
		if (index->deferrable && sql_is_arbiter(out, index))
			return ERR(b->arena,
			    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "ON CONFLICT does not support deferrable unique "
			    "constraints/exclusion constraints as arbiters");
	return NULL;
}
