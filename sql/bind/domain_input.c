#include "sql/bind/domain_input.h"

#include "expr/domain.h"
#include "expr/guarded.h"
#include "expr/input.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/literal.h"
#include "sql/bind/user_type.h"
#include "sql/routine/domains.h"

/* The coercion reports an invalid literal. */
static void
restate(struct sql_bind *b, struct expr *literal, struct sql_declared to)
{
	struct arena *a = b->arena;
	struct val plain, exact;
	struct buf text;

	if (ex_in_assigned(
		a, b->env->ex, to.type, to.typmod, literal->u.con.u.s, &exact))
		return;
	if (!ex_in(a, b->env->ex, to.type, -1, literal->u.con.u.s, &plain) &&
	    ex_type(to.type)->cmp(plain, exact) == 0)
		return;
	buf_init(&text, a);
	if (ex_output(&text, a, &ex_env_default, exact, false))
		return;
	if (b->literals)
		sql_literal_note(b, literal, ex_const(a, exact));
	literal->u.con.u.s = buf_view(&text);
}

/* `assigned`: the coercion applies the modifier, which suffices for all types
 * but intervals. */
static void
prepare(struct sql_bind *b, struct expr *e, uint32_t domain, bool assigned)
{
	struct sql_declared to;

	if (!domain || e->type != EX_UNKNOWN ||
	    !sql_domain_is_exact(b->env->catalog, domain))
		return;
	to = sql_type_declared(b->env->catalog, domain);
	if ((assigned ? ex_input_typmod(to.type, to.typmod) : to.typmod) < 0)
		return;
	if (e->node == EX_PARAM && e->u.param <= b->n_params)
		b->params[e->u.param - 1].inferred_domain = domain;
	else if (e->node == EX_CONST && !e->u.con.null &&
		 (to.type == EX_INTERVAL ||
		     sql_array_below(b->env->catalog, domain)))
		restate(b, e, to);
}

void
sql_domain_input(struct sql_bind *b, struct expr *e, uint32_t domain)
{
	prepare(b, e, domain, true);
}

/* An untyped operand beside a scalar domain gets the base type. */
void
sql_domain_operands(struct sql_bind *b, struct expr *const *es, uint32_t n)
{
	uint32_t domain = 0;

	for (uint32_t i = 0; i < n; i++) {
		if (es[i]->type == EX_UNKNOWN)
			continue;
		if (!es[i]->domain || (domain && es[i]->domain != domain))
			return;
		domain = es[i]->domain;
	}
	if (domain && sql_array_below(b->env->catalog, domain))
		for (uint32_t i = 0; i < n; i++)
			prepare(b, es[i], domain, false);
}

struct err *
sql_domain_from_text(struct sql_bind *b, struct expr **e, uint32_t domain)
{
	const struct ex_type *from = domain ? ex_type((*e)->type) : NULL;
	struct sql_declared to;

	if (!from || from->category != 'S' ||
	    !sql_array_below(b->env->catalog, domain))
		return NULL;
	to = sql_type_declared(b->env->catalog, domain);
	if (ex_input_typmod(to.type, to.typmod) < 0 ||
	    !sql_domain_is_exact(b->env->catalog, domain))
		return NULL;
	TRY(sql_coerce(b, *e, EX_TEXT, -1, EX_EXPLICIT, e));
	*e = ex_read_intervals(b->arena, *e, to.typmod);
	return NULL;
}

struct sql_declared *
sql_param_domains(struct sql_bind *b)
{
	struct sql_declared *all = NULL;

	for (uint32_t i = 0; i < b->n_params; i++) {
		const struct sql_param *p = &b->params[i];
		struct sql_declared t;

		if (!p->domain && !p->inferred_domain)
			continue;
		t = sql_type_declared(b->env->catalog,
		    p->domain ? p->domain : p->inferred_domain);
		if (t.typmod < 0 || t.type != p->type || b->env->body ||
		    !sql_domain_is_exact(b->env->catalog, t.domain) ||
		    ex_has_former_rules(NULL))
			continue;
		if (!all)
			all = NEW_N(b->arena, struct sql_declared, b->n_params);
		all[i] = t;
	}
	return all;
}
