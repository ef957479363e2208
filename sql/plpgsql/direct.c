/* Simple expressions: those that the evaluator can compute without a query. */
#include "expr/property.h"
#include "sql/bind/bind_int.h"
#include "sql/plpgsql/program.h"
#include "sql/routine/effects.h"

struct rewriting {
	const struct pl_sql *sql;
	struct ex_ctx ctx;
	struct pl_simple *out;
	bool reads_settings;
};

static bool
is_plain(const struct sql_prepared *pr)
{
	const struct sql_query *q = pr->plan ? pr->plan->query : NULL;
	const struct sql_nested *nested = q ? &pr->plan->nested : NULL;

	return q && pr->stmt->kind == SQL_STMT_SELECT && !pr->writes &&
	       !pr->locks && !pr->as_of && !nested->n_slots &&
	       !nested->n_subs && !nested->n_ctes && !nested->n_searches &&
	       q->kind == SQL_SELECT_PLAIN && !q->n_rels && !q->from &&
	       !q->where && !q->grouped && !q->having && !q->windows &&
	       !q->returns_sets && !q->limit && !q->offset && q->n_outs == 1 &&
	       q->n_visible == 1;
}

static struct expr *
rewrite_ev(struct expr *e, void *arg)
{
	struct rewriting *r = arg;

	if (e->node == EX_PARAM) {
		e = arena_dup(r->ctx.arena, e, sizeof *e);
		e->node = EX_COLUMN;
		e->u.col = r->sql->params[e->u.param - 1].var->index;
	}
	if (e->node != EX_CALL)
		return e;
	if (e->u.func->stored || e->u.func->volatility != EX_IMMUTABLE) {
		r->reads_settings |= e->u.func->volatility == EX_STABLE;
		r->out->mutable = true;
		r->out->needs_snapshot |=
		    e->u.func->stored && e->u.func->volatility == EX_STABLE;
		r->out->has_effects |=
		    e->u.func->stored ||
		    (e->u.func->volatility == EX_VOLATILE &&
			!(e->u.func->properties & (EX_NO_EFFECT | EX_DRAWS)));
		return e;
	}
	for (uint32_t i = 0; i < e->n_args; i++)
		if (e->args[i]->node != EX_CONST)
			return e;
	return ex_fold(&r->ctx, e);
}

static struct err *
leaf_ev(struct expr *e, void *arg, struct expr **out)
{
	*out = e->n_args ? NULL : rewrite_ev(e, arg);
	return NULL;
}

struct pl_simple
sql_pl_simplify(struct arena *a, const struct ex_env *ex,
    const struct pl_sql *sql, const struct sql_prepared *pr)
{
	struct pl_simple simple = {.has_effects = pr->calls_routines};
	struct rewriting r = {sql, {.arena = a, .env = ex}, &simple, false};
	struct sql_rewrite how = {leaf_ev, rewrite_ev, &r};

	if (!is_plain(pr) || sql_expr_rewrite(a, pr->plan->query->outs[0].expr,
				 &how, &simple.expr))
		simple.expr = NULL;
	/* Only a query reloads the parameters in the middle of an expression.
	 */
	if (r.reads_settings && pr->plan->effects & SQL_SETS_CONFIG)
		simple.expr = NULL;
	return simple;
}

struct expr *
sql_pl_cast(struct arena *a, const struct ex_env *ex, struct expr *e,
    struct sql_declared to)
{
	const struct ex_func *cast;

	if (ex_type_is_record(to.type) || ex_type_is_record(e->type) ||
	    to.domain || e->type == EX_UNKNOWN ||
	    sql_pl_has_user_cast(e->type, to.type))
		return NULL;
	if (e->type == to.type && to.typmod < 0)
		return e;
	/* Other casts may depend on settings, and ex_coerce may apply them. */
	if (!ex_find_cast(e->type, to.type, EX_ASSIGNMENT, &cast) ||
	    (cast && cast->volatility != EX_IMMUTABLE) ||
	    ex_coerce(a, ex, e, to.type, to.typmod, EX_ASSIGNMENT, &e))
		return NULL;
	return e;
}
