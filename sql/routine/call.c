/* Makes the expression that calls a stored routine. */
#include "expr/domain.h"
#include "expr/stored_func.h"
#include "sql/access/member.h"
#include "sql/bind/check.h"
#include "sql/bind/collate.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/locale.h"
#include "sql/bind/privilege.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_type.h"
#include "sql/routine/aggregate.h"
#include "sql/routine/callee.h"
#include "sql/routine/signature.h"

_Static_assert(offsetof(struct sql_callable, collation) ==
		       offsetof(struct ex_stored_func, collation) &&
		   offsetof(struct sql_callable, element_domain) ==
		       offsetof(struct ex_stored_func, element_domain),
    "a callable begins as an ex_stored_func");

/* The function id of a routine is its own id with this bit. */
#define STORED_ID       0x80000000u
#define EARLY_DEPTH_MAX 4

/* ---- running ---- */

static struct err *
check_runner(const struct ex_ctx *ctx)
{
	if (ctx->env && ctx->env->routines && ctx->env->routines->call)
		return NULL;
	return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "stored function %s cannot be called in this context",
	    ctx->call->u.func->name);
}

static struct err *
call_ev(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	const struct sql_call_results *ahead =
	    *sql_callable_of(ctx->call)->results;

	if (ahead && ahead->find(ahead, ctx, args, n, out))
		return NULL;
	TRY(check_runner(ctx));
	return ctx->env->routines->call(ctx, args, n, out);
}

struct running_set {
	const struct ex_set *set;
	void *state;
};

static struct err *
open_ev(
    const struct ex_ctx *ctx, const struct val *args, uint32_t n, void **state)
{
	struct running_set *r = *state = NEW(ctx->arena, struct running_set);

	TRY(check_runner(ctx));
	r->set = ctx->env->routines->set;
	return r->set->open(ctx, args, n, &r->state);
}

static struct err *
next_ev(const struct ex_ctx *ctx, void *state, struct val *out, bool *done)
{
	struct running_set *r = state;

	return r->set->next(ctx, r->state, out, done);
}

static void
close_ev(void *state)
{
	struct running_set *r = state;

	if (r->set->close)
		r->set->close(r->state);
}

static const struct ex_set set_of_rows = {open_ev, next_ev, close_ev};

/* ---- descriptions ---- */

static void
describe_outputs(struct arena *a, struct sql_callable *f)
{
	const struct cl_routine *r = f->routine;
	struct ex_field *fields = NEW_N(a, struct ex_field, r->n_args + 1);
	struct ex_shape shape = {0, fields, NULL};
	bool named = false;

	for (uint32_t k = 0; k < r->n_args; k++) {
		if (!cl_arg_is_output(&r->args[k]))
			continue;
		named = r->args[k].name.len > 0;
		fields[shape.n] = (struct ex_field){
		    named ? arena_cstr(a, r->args[k].name)
			  : arena_printf(a, "column%u", shape.n + 1),
		    f->args[k].type, f->args[k].typmod};
		shape.n++;
	}
	if (shape.n > 1 || (shape.n && r->form == CL_PROCEDURE))
		f->shape = arena_dup(a, &shape, sizeof shape);
	if (shape.n > 1 || (named && r->form != CL_PROCEDURE))
		f->func.columns = shape;
}

/* `types` has the type of each argument, and then that of the result. */
static struct sql_callable *
describe(struct arena *a, const struct sql_env *env, const struct cl_routine *r,
    const uint32_t *types)
{
	struct sql_declared *args =
	    NEW_N(a, struct sql_declared, r->n_args + 1);
	struct sql_callable *f = NEW(a, struct sql_callable);

	for (uint32_t k = 0; k <= r->n_args; k++)
		args[k] = sql_type_declared(env->catalog, types[k]);
	f->routine = r;
	f->results = NEW(a, const struct sql_call_results *);
	f->args = args;
	f->result = args[r->n_args];
	/* The arguments are coerced before the call is made. */
	f->func = (struct ex_func){.id = STORED_ID | r->id,
	    .name = arena_cstr(a, r->name),
	    .ret = f->result.type,
	    .n_args = 1,
	    .n_opt = 1,
	    .variadic = true,
	    .args = {EX_ANY},
	    .strict = r->strict,
	    .volatility = r->volatility == CL_IMMUTABLE ? EX_IMMUTABLE
			  : r->volatility == CL_STABLE  ? EX_STABLE
							: EX_VOLATILE,
	    .fn = r->returns_set ? NULL : call_ev,
	    .set = r->returns_set ? &set_of_rows : NULL,
	    .wants_call = true,
	    .stored = true};
	describe_outputs(a, f);
	return f;
}

static uint32_t *
declared_types(struct arena *a, const struct cl_routine *r)
{
	uint32_t *types = NEW_N(a, uint32_t, r->n_args + 1);

	for (uint32_t k = 0; k < r->n_args; k++)
		types[k] = r->args[k].type;
	types[r->n_args] = r->returns;
	return types;
}

struct sql_callable *
sql_callable_plain(
    struct arena *a, const struct sql_env *env, const struct cl_routine *r)
{
	return describe(a, env, r, declared_types(a, r));
}

void
sql_routine_set_shape(struct expr *call)
{
	if (call->node == EX_CALL && call->u.func->stored)
		((struct sql_callable *)(uintptr_t)call->u.func)->shape =
		    call->shape;
}

/* ---- arguments ---- */

/* The arguments of a call, followed by the defaults that complete it. */
struct passed {
	struct expr **values;
	uint32_t *at, *declared; /* as in sql_match */
	uint32_t n;
};

static struct err *
bind_default(struct sql_bind *b, uint32_t schema, const struct cl_stored_sql *s,
    uint32_t declared, struct expr **out)
{
	struct sql_ectx c = {.b = b, .clause = "DEFAULT expressions"};
	uint32_t type = sql_type_declared(b->env->catalog, declared).type;
	const struct sql_env *env = b->env;
	const struct sql_expr *tree;
	struct err *e;

	TRY(sql_check_stack(b->arena, 0));
	TRY(sql_stored_expr(b->arena, s->text, &tree));
	b->env = sql_relation_env(b->arena, env, schema, s);
	e = sql_bind_expr(&c, tree, out);
	if (!e)
		sql_domain_input(
		    b, *out, sql_type_declared(env->catalog, declared).domain);
	if (!e && !ex_type_is_polymorphic(type) && type != EX_ANY)
		e = sql_coerce(b, *out, type, -1, EX_ASSIGNMENT, out);
	b->env = env;
	if (e)
		e->position = 0;
	return e;
}

static struct err *
complete(struct sql_bind *b, const struct sql_match *m, struct expr **args,
    uint32_t n, struct passed *p)
{
	const struct cl_routine *r = m->routine;
	bool given[CL_ROUTINE_ARGS_MAX] = {false};
	size_t room = n + r->n_args + 1;

	p->values = NEW_N(b->arena, struct expr *, room);
	p->at = NEW_N(b->arena, uint32_t, room);
	p->declared = NEW_N(b->arena, uint32_t, room);
	for (p->n = 0; p->n < n; p->n++) {
		p->values[p->n] = args[p->n];
		p->at[p->n] = m->at[p->n];
		p->declared[p->n] = m->declared[p->n];
		given[m->at[p->n]] = true;
	}
	for (uint32_t k = 0; k < r->n_args; k++) {
		if (given[k] || !cl_arg_is_input(&r->args[k]))
			continue;
		TRY(bind_default(b, r->schema, r->args[k].default_value,
		    r->args[k].type, &p->values[p->n]));
		p->at[p->n] = k;
		p->declared[p->n++] = r->args[k].type;
	}
	return NULL;
}

/* anyelement stands for a domain if all its arguments are of that domain. */
static uint32_t
element_domain(const struct passed *p)
{
	uint32_t domain = 0;

	for (uint32_t i = 0; i < p->n; i++) {
		if (!ex_type_is_polymorphic(p->declared[i]))
			continue;
		if (p->declared[i] != EX_ANYELEMENT || !p->values[i]->domain ||
		    (domain && domain != p->values[i]->domain))
			return 0;
		domain = p->values[i]->domain;
	}
	return domain;
}

/* Replaces a polymorphic *type by what it stands for in this call. */
static struct err *
resolve_type(struct arena *a, const struct passed *p, uint32_t *type)
{
	uint32_t *declared, *actual;

	if (!ex_type_is_polymorphic(*type))
		return NULL;
	if (*type == EX_ANYELEMENT && element_domain(p)) {
		*type = element_domain(p);
		return NULL;
	}
	declared = arena_dup(a, p->declared, (p->n + 1) * sizeof *declared);
	actual = NEW_N(a, uint32_t, p->n + 1);
	for (uint32_t i = 0; i < p->n; i++)
		actual[i] = p->values[i]->type;
	return ex_polymorphic_resolve(a, declared, actual, p->n, type);
}

static struct err *
coerce(struct sql_bind *b, uint32_t declared, struct expr **e)
{
	struct sql_declared to = sql_type_declared(b->env->catalog, declared);
	bool tested = (*e)->domain == to.domain;

	if (to.type == EX_ANY)
		return sql_settle_text(b, *e, e);
	sql_domain_input(b, *e, to.domain);
	if (!ex_type_passes_as((*e)->type, to.type))
		TRY(sql_coerce(b, *e, to.type, to.typmod, EX_IMPLICIT, e));
	if (to.domain && !tested)
		*e = ex_domain_cast(b->arena, *e, to.domain);
	return NULL;
}

/* The value of argument k, of this type. */
static struct err *
argument(struct sql_bind *b, const struct passed *p, uint32_t k, uint32_t type,
    bool packs, bool collates, struct expr **out)
{
	struct expr **parts = NEW_N(b->arena, struct expr *, p->n);
	struct sql_expr array = {.kind = SQL_E_ARRAY};
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->n; i++)
		if (p->at[i] == k)
			parts[n++] = p->values[i];
	*out = parts[0];
	if (packs) {
		uint32_t base = sql_type_declared(b->env->catalog, type).type;

		for (uint32_t i = 0; i < n; i++)
			TRY(coerce(b, ex_type_elem(base), &parts[i]));
		array.position = parts[0]->position;
		TRY(sql_bind_array(b, &array, parts, n, base, -1, out));
		if (collates) {
			struct ex_collation c;

			TRY(sql_common_collation(b, parts, n, &c));
			*out = sql_with_collation(b, *out, c);
		}
	}
	return coerce(b, type, out);
}

/* A polymorphic result of type `record` has the fields of its argument. */
static const struct ex_shape *
result_shape(const struct sql_callable *f, const struct passed *p)
{
	if (f->shape || !ex_type_is_polymorphic(f->routine->returns))
		return f->shape;
	for (uint32_t i = 0; i < p->n; i++)
		if (ex_type_is_polymorphic(p->declared[i]) &&
		    p->values[i]->type == f->result.type)
			return p->values[i]->shape;
	return NULL;
}

bool
sql_routine_is_exact(const struct cl_routine *r)
{
	return sql_aggregate_number(r, SQL_ROUTINE_EXACT);
}

/* Gives the inputs that coerce() has cast to a domain their collations. */
static void
collate_casts(struct sql_bind *b, const struct passed *p, struct expr **inputs,
    uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		struct expr *e = inputs[i];
		bool implicit = ex_is_domain_cast(e);

		for (uint32_t k = 0; implicit && k < p->n; k++)
			implicit = p->values[k] != e;
		if (implicit)
			inputs[i] = sql_with_collation(
			    b, e, sql_cast_collation(b, e->args[0], e->domain));
	}
}

/* The collation that its names give a call whose arguments have no other, or 0.
 * An untyped literal has "C". An SQL body assumes that for a plain name anyway,
 * and could not be inlined under it. */
static uint32_t
collation_of_names(const struct sql_bind *b, const struct cl_routine *r,
    const struct passed *p, const uint32_t *types)
{
	uint32_t found = 0;

	for (uint32_t i = 0; i < p->n; i++) {
		struct sql_declared to =
		    sql_type_declared(b->env->catalog, types[p->at[i]]);
		struct ex_collation own = sql_type_collation(
		    b->env, to.type, (struct ex_collation){0});

		if (!own.id)
			continue;
		if (p->values[i]->type == EX_UNKNOWN)
			return to.domain || r->language != CL_LANGUAGE_SQL
				   ? own.id
				   : 0;
		found = SQL_FORCED_DEFAULT;
	}
	return found;
}

struct err *
sql_routine_call(struct sql_bind *b, const struct sql_match *m,
    struct expr **args, uint32_t n, int position, struct expr **out)
{
	const struct cl_routine *r = m->routine;
	uint32_t *types = declared_types(b->arena, r), n_inputs = 0;
	struct expr **inputs = NEW_N(b->arena, struct expr *, r->n_args + 1);
	struct ex_collation collation;
	struct sql_callable *f;
	bool collates = sql_routine_is_exact(r);
	uint32_t of_names;
	struct passed p;

	TRY(complete(b, m, args, n, &p));
	for (uint32_t k = 0; k <= r->n_args; k++)
		TRY(resolve_type(b->arena, &p, &types[k]));
	of_names = collates ? collation_of_names(b, r, &p, types) : 0;
	for (uint32_t k = 0; k < r->n_args; k++) {
		struct expr *ignored;
		bool input = cl_arg_is_input(&r->args[k]);

		if (input || r->form == CL_PROCEDURE)
			TRY(argument(b, &p, k,
			    input ? types[k]
				  : sql_type_declared(b->env->catalog, types[k])
					.type,
			    m->packs && r->args[k].mode == CL_ARG_VARIADIC,
			    collates, input ? &inputs[n_inputs++] : &ignored));
	}
	f = describe(b->arena, b->env, r, types);
	if (collates)
		collate_casts(b, &p, inputs, n_inputs);
	TRY(sql_common_collation(b, inputs, n_inputs, &collation));
	for (uint32_t i = 0; !collation.id && i < n_inputs; i++)
		if (inputs[i]->domain && collates &&
		    sql_declared_collation(b, inputs[i]->domain, NULL).id)
			collation.id = SQL_FORCED_DEFAULT;
	if (!collation.id)
		collation.id = of_names;
	if (collation.id && !collation.rival &&
	    !sql_aggregate_number(r, SQL_ROUTINE_OWN_COLLATIONS))
		f->collation = collation.id;
	f->element_domain = element_domain(&p);
	sql_stored_note_result(b->env, f->result.type);
	for (uint32_t i = 0; f->shape && i < f->shape->n; i++)
		sql_stored_note_result(b->env, f->shape->fields[i].type);
	*out = ex_call(b->arena, &f->func, inputs, n_inputs);
	(*out)->position = position;
	(*out)->domain = f->result.domain;
	(*out)->shape = result_shape(f, &p);
	return NULL;
}

/* ---- calls ---- */

/* As in PostgreSQL, a view does not lend its owner's EXECUTE privilege. */
void
sql_routine_use(struct sql_bind *b, const struct sql_name *written,
    const struct cl_routine *r)
{
	sql_bind_need(b, CL_ROUTINE, r->id, CL_EXECUTE)->role = 0;
	sql_stored_note_routine(b->env, written, r);
}

/* Constraints, defaults and similar expressions have no list of privileges to
 * check, and cannot return sets. */
bool
sql_routine_deny(const struct sql_env *env, struct expr *call)
{
	const struct cl_routine *r = sql_callable_of(call)->routine;

	if (r->returns_set ||
	    cl_may(env->catalog, env->role, CL_ROUTINE, r->id, CL_EXECUTE))
		return false;
	((struct ex_func *)(uintptr_t)call->u.func)->fn = sql_denied_ev;
	return true;
}

struct expr *
sql_routine_planned(struct sql_bind *b, struct expr *call)
{
	struct expr *e = sql_inline(b, call);

	b->calls_routines |= e == call;
	if (e == call && call->u.func->volatility == EX_VOLATILE)
		sql_note_volatile(b);
	return e;
}

/* Marks the stored calls in an operand that does not branch. */
static void
mark_early(const struct expr *e, int depth)
{
	if (e->node != EX_CALL || depth == EARLY_DEPTH_MAX)
		return;
	if (e->u.func->stored)
		((struct ex_func *)(uintptr_t)e->u.func)->early = true;
	for (uint32_t i = 0; i < e->n_args; i++)
		mark_early(e->args[i], depth + 1);
}

/* Whether e has the usual form of a key: a, a::text, lower(a) or a ->> 'b'. */
static bool
starts_with_column(const struct expr *e)
{
	while (e->n_args)
		e = e->args[0];
	return e->node == EX_COLUMN;
}

void
sql_routines_in_condition(const struct expr *e, int depth)
{
	bool compares = e->node == EX_IN || e->node == EX_ANY_OF ||
			(e->node == EX_CALL && e->n_args == 2);
	bool has_column = false, by_rows = e->node == EX_OR;

	/* An arm without a column may be what ends a recursion. */
	for (uint32_t i = 0; by_rows && i < e->n_args; i++)
		by_rows = starts_with_column(e->args[i]);
	for (uint32_t i = 0; i < e->n_args; i++) {
		has_column |= starts_with_column(e->args[i]);
		if ((e->node == EX_AND || by_rows) && depth < EARLY_DEPTH_MAX)
			sql_routines_in_condition(e->args[i], depth + 1);
	}
	for (uint32_t i = 0; compares && has_column && i < e->n_args; i++)
		mark_early(e->args[i], 0);
}

static struct err *
wrong_form(struct sql_bind *b, const struct sql_expr *e, struct expr **args,
    uint32_t n, bool is_procedure)
{
	return err_at(err_hint(ERR(b->arena, ERRCODE_WRONG_OBJECT_TYPE,
				   "%s is %sa procedure",
				   sql_call_signature(b->arena, e, args, n),
				   is_procedure ? "" : "not "),
			  is_procedure ? "To call a procedure, use CALL."
				       : "To call a function, use SELECT."),
	    e->position);
}

struct err *
sql_bind_routine_call(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	const struct sql_match *m;

	*out = NULL;
	if (e->u.call->form != SQL_CALL_FUNCTION)
		return NULL;
	TRY(sql_routine_resolve(b, e, args, n, false, &m));
	if (!m)
		return NULL;
	if (m->routine->form == CL_PROCEDURE)
		return wrong_form(b, e, args, n, true);
	sql_routine_use(b, &e->u.call->name, m->routine);
	if (m->routine->form == CL_AGGREGATE)
		return sql_bind_stored_aggregate(c, e, m, args, n, out);
	TRY(sql_check_plain_call(c, e));
	if (m->routine->returns_set && !c->sets)
		return err_at(
		    ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"set-returning functions are not allowed in %s",
			c->clause),
		    e->position);
	TRY(sql_routine_call(b, m, args, n, e->position, out));
	if (!sql_routine_deny(b->env, *out))
		*out = sql_routine_planned(b, *out);
	return NULL;
}

struct err *
sql_bind_procedure(
    struct sql_bind *b, const struct sql_expr *e, struct expr **out)
{
	struct sql_ectx c = {.b = b, .clause = "CALL arguments"};
	struct expr **args = NEW_N(b->arena, struct expr *, e->n_args + 1);
	const struct sql_match *m;
	uint32_t n = e->n_args;
	struct expr *other;

	for (uint32_t i = 0; i < n; i++) {
		TRY(sql_check_self_contained(
		    b->arena, e->args[i], "CALL argument"));
		TRY(sql_bind_expr(&c, e->args[i], &args[i]));
	}
	TRY(sql_check_argument_names(b, e));
	TRY(sql_routine_resolve(b, e, args, n, true, &m));
	c.sets = true;
	if (m ? m->routine->form != CL_PROCEDURE
	      : !sql_bind_call(&c, e, args, n, &other))
		return wrong_form(b, e, args, n, false);
	if (!m)
		return sql_no_routine(b->arena, "procedure", e, args, n);
	TRY(sql_check_plain_call(&c, e));
	sql_routine_use(b, &e->u.call->name, m->routine);
	b->calls_routines = true;
	return sql_routine_call(b, m, args, n, e->position, out);
}
