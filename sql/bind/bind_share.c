/* Making nodes, and computing a repeated operand only once. */
#include "sql/bind/compatibility.h"
#include "sql/bind/stored.h"
#include "sql/bind/value.h"

/* Repeating larger operands would make nested expressions grow exponentially.
 */
#define REPEATED_NODES_MAX 24

static struct expr **
copy_args(struct sql_bind *b, struct expr *const *args, uint32_t n)
{
	return n ? arena_dup(b->arena, args, n * sizeof *args) : NULL;
}

struct expr *
sql_node_of(struct sql_bind *b, enum ex_node node, uint32_t type,
    struct expr *const *args, uint32_t n, int position)
{
	struct expr *e = ex_op(b->arena, node, type, copy_args(b, args, n), n);

	e->position = position;
	return e;
}

struct expr *
sql_call_of(struct sql_bind *b, uint32_t func, uint32_t type,
    struct expr *const *args, uint32_t n, int position)
{
	struct expr *e =
	    ex_call(b->arena, ex_func(func), copy_args(b, args, n), n);

	e->type = type;
	e->position = position;
	return e;
}

bool
sql_mixes_domains(const struct sql_bind *b)
{
	const struct sql_stored_names *s = b->env->stored;

	return sql_written_for(
	    b->arena, s && s->recording ? s->session : b->env, SQL_RELEASE_10);
}

int32_t
sql_common_typmod(const struct sql_bind *b, struct expr *const *es, uint32_t n)
{
	for (uint32_t i = 1; i < n; i++)
		if (es[i]->typmod != es[0]->typmod ||
		    (es[i]->domain != es[0]->domain && !sql_mixes_domains(b)))
			return -1;
	return n ? es[0]->typmod : -1;
}

/* A subquery is a call that is not immutable and wants its call site. */
static bool
forbids_repeating(const struct expr *e, void *arg)
{
	unsigned *nodes = arg;

	if (++*nodes > REPEATED_NODES_MAX || e->node == EX_BOUND)
		return true;
	return e->node == EX_CALL && (e->u.func->volatility == EX_VOLATILE ||
					 (e->u.func->volatility == EX_STABLE &&
					     e->u.func->wants_call));
}

static struct expr *
share_one(struct sql_bind *b, struct sql_shared *s, struct expr *e)
{
	unsigned nodes = 0;
	struct expr *ref;

	if (!sql_expr_any(e, forbids_repeating, &nodes))
		return e;
	s->values =
	    arena_more(b->arena, s->values, s->n, &s->cap, sizeof *s->values);
	s->values[s->n] = e;
	ref = ex_bound(b->arena, s->n++, e->type, e->typmod);
	ref->shape = e->shape;
	ref->domain = e->domain;
	ref->collation = e->collation;
	ref->position = e->position;
	return ref;
}

struct expr *
sql_share(struct sql_bind *b, struct sql_shared *s, struct expr *e)
{
	if (!sql_is_row(e))
		return share_one(b, s, e);
	/* It stays a ROW(...), to be compared field by field. */
	e = arena_dup(b->arena, e, sizeof *e);
	e->args = copy_args(b, e->args, e->n_args);
	for (uint32_t i = 0; i < e->n_args; i++)
		e->args[i] = share_one(b, s, e->args[i]);
	return e;
}

struct expr *
sql_with_shared(struct sql_bind *b, struct sql_shared *s, struct expr *body)
{
	struct expr *e;

	if (!s->n)
		return body;
	s->values =
	    arena_more(b->arena, s->values, s->n, &s->cap, sizeof *s->values);
	s->values[s->n] = body;
	e = ex_op(b->arena, EX_LET, body->type, s->values, s->n + 1);
	e->typmod = body->typmod;
	e->shape = body->shape;
	e->position = body->position;
	return e;
}
