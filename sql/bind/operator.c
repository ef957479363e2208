#include "sql/bind/operator.h"

#include "cluster/catalog_kind.h"
#include "expr/op.h"
#include "expr/scalar/reg.h"
#include "sql/access/need.h"
#include "sql/bind/extension.h"
#include "sql/bind/new_names.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/user_type.h"
#include "sql/routine/callee.h"

struct candidate {
	struct sql_operator op;
	uint32_t rank; /* as of sql_member_rank; a lower one hides a higher */
};

struct search {
	struct arena *arena;
	const struct sql_env *env;
	struct sql_op name;
	const struct sql_declared *operands; /* of a call, or NULL */
	struct candidate *list;              /* users' operators come first */
	uint32_t n, cap, n_users;
};

static struct sql_operator
of_user(const struct cl_operator *op)
{
	return (struct sql_operator){NULL, op, {op->args[0], op->args[1]}};
}

static struct sql_operator
of_built_in(const struct ex_op *op)
{
	return (struct sql_operator){op, NULL, {op->left, op->right}};
}

static bool
takes(const struct sql_operator *op, const uint32_t args[2])
{
	return op->args[0] == args[0] && op->args[1] == args[1];
}

/* ---- candidates ---- */

static void
add(struct search *s, struct sql_operator op, uint32_t rank)
{
	for (uint32_t i = 0; i < s->n_users; i++) {
		if (!takes(&s->list[i].op, op.args))
			continue;
		if (rank < s->list[i].rank)
			s->list[i] = (struct candidate){op, rank};
		return;
	}
	s->list = arena_more(s->arena, s->list, s->n, &s->cap, sizeof *s->list);
	s->list[s->n++] = (struct candidate){op, rank};
	s->n_users += op.user != NULL;
}

static bool
loses_to_implied(const struct search *s, const struct cl_operator *op)
{
	const uint32_t skip = !op->args[0];
	uint32_t given[2] = {op->args[0], op->args[1]};

	if (s->name.schema ||
	    (s->operands && !s->operands[0].type != !op->args[0]))
		return false;
	for (uint32_t i = skip; s->operands && i < 2; i++)
		given[i] = s->operands[i].domain ? s->operands[i].domain
						 : s->operands[i].type;
	/* An unknown literal first takes the other operand's type. */
	for (uint32_t i = 0; !skip && i < 2; i++)
		if (given[i] == EX_UNKNOWN && given[1 - i] == op->args[i])
			given[i] = op->args[i];
	return sql_loses_to_implied(
	    s->env, &(struct sql_rival){op->name, op->schema, op->owner,
			2 - skip, op->args + skip, given + skip});
}

/* An operator that a built-in hides must not hide one that precedes it. */
static bool
is_passed_over(const struct search *s, const struct cl_operator *op)
{
	const struct ex_op *same =
	    ex_op_exact(op->name, op->args[0], op->args[1]);

	if (same && ex_extension_of_op(same))
		return sql_member_schema(s->env, ex_extension_of_op(same)) ==
			   op->schema &&
		       !sql_counts_as_own(s->env, op->owner);
	return same && !s->name.schema &&
	       !sql_precedes_catalog(s->env, op->schema) &&
	       !sql_operator_precedes(s->env, op, same);
}

static void
add_schema(struct search *s, uint32_t schema, uint32_t rank)
{
	const struct cl_operator *op;
	size_t at = 0;

	while ((op = cl_operator_each(
		    s->env->catalog, schema, str_c(s->name.name), &at)))
		if (!loses_to_implied(s, op) && !is_passed_over(s, op))
			add(s, of_user(op), rank);
}

/* Stored SQL sees only the operators that it used when it was stored. They
 * were preferred to the built-in ones then. */
static void
add_noted(struct search *s, const struct sql_stored_names *stored)
{
	for (uint32_t i = 0; i < stored->n; i++) {
		const struct cl_reference *r = &stored->references[i];
		const struct cl_object *o;

		if (r->kind == CL_OPERATOR &&
		    str_eq(r->name, str_c(s->name.name)) &&
		    str_eq(r->qualifier, str_c(s->name.schema)) &&
		    (o = cl_find(s->env->catalog, CL_OPERATOR, r->id)))
			add(s, of_user(&o->u.op), 0);
	}
}

static uint32_t
named_schema(const struct search *s)
{
	return sql_schema_id(
	    s->env->catalog, s->env->database, str_c(s->name.schema));
}

static void
add_users(struct search *s)
{
	const struct sql_env *env = s->env;

	if (!cl_kind_count(env->catalog, CL_OPERATOR))
		return;
	if (env->stored && !env->stored->recording) {
		add_noted(s, env->stored);
	} else if (s->name.schema) {
		add_schema(s, named_schema(s), 0);
	} else {
		for (uint32_t i = 0; i < env->n_path; i++)
			if (env->path[i] != CL_SCHEMA_TEMP)
				add_schema(s, env->path[i], i + 2);
	}
}

/* Returns 0 if op is not visible, or yields to a user's operator. */
static uint32_t
rank_of(const struct search *s, const struct ex_op *op)
{
	const uint32_t args[2] = {op->left, op->right};

	for (uint32_t i = 0; i < s->n_users; i++)
		if (s->list[i].op.user && takes(&s->list[i].op, args) &&
		    sql_operator_precedes(s->env, s->list[i].op.user, op))
			return 0;
	return sql_member_rank(s->env, ex_extension_of_op(op), s->name.schema);
}

static void
add_built_ins(struct search *s)
{
	const struct str name = str_c(s->name.name);

	for (const struct ex_op *op = NULL; (op = ex_op_next(name, op));) {
		uint32_t rank = rank_of(s, op);

		if (rank)
			add(s, of_built_in(op), rank);
	}
}

/* ---- choosing ---- */

static bool
find_exact(
    const struct search *s, const uint32_t args[2], struct sql_operator *out)
{
	const struct ex_op *op =
	    ex_op_exact(str_c(s->name.name), args[0], args[1]);
	uint32_t rank = op ? rank_of(s, op) : 0;

	for (uint32_t i = 0; i < s->n_users; i++)
		if (takes(&s->list[i].op, args) &&
		    (!rank || s->list[i].rank <= rank)) {
			*out = s->list[i].op;
			return true;
		}
	if (rank)
		*out = of_built_in(op);
	return rank != 0;
}

/* An unknown literal is first taken to have the other operand's type. */
static bool
find_alike(const struct search *s, const struct sql_declared operands[2],
    bool domains, struct sql_operator *out)
{
	uint32_t args[2];

	for (int i = 0; i < 2; i++) {
		const struct sql_declared *t = &operands[i];

		if (t->type == EX_UNKNOWN && operands[0].type)
			t = &operands[1 - i];
		args[i] = domains && t->domain ? t->domain : t->type;
	}
	return find_exact(s, args, out);
}

static struct sql_declared
declared(const struct sql_env *env, uint32_t type)
{
	return ex_type_kind(type) == EX_KIND_DOMAIN
		   ? sql_type_declared(env->catalog, type)
		   : (struct sql_declared){type, -1, 0};
}

/* Here domains count as their base types. An operator on a domain gives way to
 * the one on its base type. */
static enum ex_resolution
find_best(struct search *s, const uint32_t types[2], struct sql_operator *out)
{
	const uint32_t skip = !types[0], n = 2 - skip;
	struct ex_candidates list;
	enum ex_resolution r;

	add_built_ins(s);
	ex_candidates_init(&list, s->arena, n);
	list.casts = sql_user_casts(s->env);
	for (uint32_t i = 0; i < s->n; i++) {
		const struct sql_operator *op = &s->list[i].op;
		const uint32_t base[2] = {declared(s->env, op->args[0]).type,
		    declared(s->env, op->args[1]).type};

		if (!base[0] != !types[0] ||
		    (!takes(op, base) && find_exact(s, base, out)))
			continue;
		if (op->user || ex_func_admits(ex_func(op->built_in->func),
				    types + skip, n))
			memcpy(ex_candidate_add(&list, op), base + skip,
			    n * sizeof *base);
	}
	r = ex_resolve(&list, types + skip);
	if (r == EX_RESOLVED)
		*out = *(const struct sql_operator *)list.best;
	return r;
}

static struct str
written(struct arena *a, struct sql_op name)
{
	return str_c(name.schema
			 ? arena_printf(a, "%s.%s", name.schema, name.name)
			 : name.name);
}

struct err *
sql_operator_find(struct arena *a, const struct sql_env *env,
    struct sql_op name, const struct sql_declared operands[2],
    struct sql_operator *out)
{
	const uint32_t types[2] = {operands[0].type, operands[1].type};
	struct search s = {a, env, .name = name, .operands = operands};
	enum ex_resolution r = EX_RESOLVED;

	*out = (struct sql_operator){0};
	add_users(&s);
	if (!(s.n_users && find_alike(&s, operands, true, out)) &&
	    !find_alike(&s, operands, false, out))
		r = find_best(&s, types, out);
	if (r != EX_RESOLVED && name.schema && !named_schema(&s))
		return cl_undefined(a, CL_SCHEMA, str_c(name.schema));
	if (r != EX_RESOLVED)
		return (r == EX_AMBIGUOUS ? ex_op_ambiguous : ex_op_missing)(
		    a, written(a, name), types[0], types[1]);
	if (out->user && !out->user->result)
		return ERR(a, ERRCODE_UNDEFINED_FUNCTION,
		    "operator is only a shell: %s",
		    ex_op_signature(
			a, written(a, name), out->args[0], out->args[1]));
	return NULL;
}

unsigned
sql_operator_count(struct arena *a, const struct sql_env *env,
    struct sql_op name, const uint32_t *args, struct sql_operator *out)
{
	struct search s = {a, env, .name = name};

	add_users(&s);
	if (args)
		return find_exact(&s, args, out);
	add_built_ins(&s);
	if (s.n)
		*out = s.list[0].op;
	return s.n;
}

/* ---- calls ---- */

struct err *
sql_operator_types(struct arena *a, const struct sql_env *env,
    const struct sql_operator *op, struct sql_declared operands[2],
    uint32_t *result)
{
	const struct ex_func *f = op->user ? NULL : ex_func(op->built_in->func);
	const uint32_t actual[2] = {operands[0].type, operands[1].type};
	uint32_t skip = !actual[0], args[2] = {0};

	for (uint32_t i = skip; i < 2; i++)
		args[i] = op->user ? op->args[i] : ex_func_arg(f, i - skip);
	*result = op->user ? declared(env, op->user->result).type : f->ret;
	TRY(ex_polymorphic_resolve(
	    a, args + skip, actual + skip, 2 - skip, result));
	for (uint32_t i = skip; i < 2; i++)
		operands[i] = declared(env, args[i]);
	return NULL;
}

/* Concatenation with text casts the other operand, also with a user's cast. */
static struct err *
cast_concatenated(
    struct sql_bind *b, const struct ex_op *op, struct expr **args)
{
	struct expr **other = &args[op->left == EX_TEXT];

	if (!cl_kind_count(b->env->catalog, CL_CAST) ||
	    strcmp(op->name, "||") != 0 ||
	    (op->left != EX_TEXT && op->right != EX_TEXT) ||
	    ex_func(op->func)->ret != EX_TEXT ||
	    !sql_user_cast(b->env, (*other)->type, EX_TEXT, EX_EXPLICIT))
		return NULL;
	return sql_coerce(b, *other, EX_TEXT, -1, EX_EXPLICIT, other);
}

struct err *
sql_operator_call(struct sql_bind *b, const struct sql_operator *op,
    struct sql_op name, struct expr **args, int position, struct expr **out)
{
	const struct sql_env *env = b->env;
	uint32_t n = op->args[0] ? 2 : 1;
	struct err *e = NULL;

	if (op->built_in) {
		TRY(sql_member_use(b->arena, env,
		    ex_extension_of_op(op->built_in), name.schema));
		TRY(cast_concatenated(b, op->built_in, args));
		return sql_make_call(
		    b, ex_func(op->built_in->func), args, n, position, out);
	}
	if (name.schema && (!env->stored || env->stored->recording))
		e = sql_require_schema(b->arena, env, op->user->schema);
	if (e)
		return err_at(e, position);
	sql_stored_note_use(env, CL_OPERATOR, op->user->id, name);
	return sql_callee_call(b, &op->user->function, args, n, position, out);
}

/* ---- OIDs and names ---- */

static uint32_t
schema_of(const struct sql_env *env, const struct sql_operator *op)
{
	return op->user
		   ? op->user->schema
		   : sql_member_schema(env, ex_extension_of_op(op->built_in));
}

static const char *
bare_name(struct arena *a, const struct sql_operator *op)
{
	return op->user ? arena_cstr(a, op->user->name) : op->built_in->name;
}

bool
sql_operator_by_oid(
    const struct sql_env *env, uint32_t oid, struct sql_operator *out)
{
	const struct cl_object *o = cl_find(env->catalog, CL_OPERATOR, oid);
	const struct ex_func *f =
	    oid > EX_OPERATOR_BASE ? ex_func(oid - EX_OPERATOR_BASE) : NULL;

	if (cl_object_shown_in(env->catalog, o, env->database))
		*out = of_user(&o->u.op);
	else if (f && ex_op_of(f))
		*out = of_built_in(ex_op_of(f));
	else
		return false;
	return schema_of(env, out) != 0;
}

uint32_t
sql_operator_oid(const struct sql_operator *op)
{
	return op->user ? op->user->id : EX_OPERATOR_BASE + op->built_in->func;
}

bool
sql_operator_is_visible(struct arena *a, const struct sql_env *env,
    const struct sql_operator *op, bool with_types)
{
	struct sql_operator found;

	return sql_operator_count(a, env,
		   (struct sql_op){NULL, bare_name(a, op)},
		   with_types ? op->args : NULL, &found) == 1 &&
	       sql_operator_oid(&found) == sql_operator_oid(op);
}

const char *
sql_operator_qualified(
    struct arena *a, const struct sql_env *env, const struct sql_operator *op)
{
	struct buf b;

	buf_init(&b, a);
	ex_put_ident(&b, sql_schema_name(env->catalog, schema_of(env, op)));
	return arena_printf(a, "%s.%s", buf_cstr(&b), bare_name(a, op));
}

const char *
sql_operator_name(struct arena *a, const struct sql_env *env,
    const struct sql_operator *op, bool with_types)
{
	const char *name = sql_operator_is_visible(a, env, op, with_types)
			       ? bare_name(a, op)
			       : sql_operator_qualified(a, env, op);

	if (!with_types)
		return name;
	return arena_printf(a, "%s(%s,%s)", name,
	    op->args[0] ? sql_type_name_in(a, env, op->args[0]) : "NONE",
	    sql_type_name_in(a, env, op->args[1]));
}
