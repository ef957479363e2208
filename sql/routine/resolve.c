/* Overload resolution among stored routines and built-in functions. */
#include "sql/routine/resolve.h"

#include "expr/resolve_parts.h"
#include "sql/access/need.h"
#include "sql/bind/extension.h"
#include "sql/bind/member_conflict.h"
#include "sql/bind/new_names.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/user_type.h"
#include "sql/routine/signature.h"

struct search {
	struct sql_bind *b;
	const struct sql_call *call;
	struct expr *const *args;
	uint32_t n;
	uint32_t *types; /* of the arguments */
	uint32_t *given; /* the same with their domains */
	bool procedure;
	struct sql_match *matches;
	uint32_t n_matches, cap;
	/* The id of a built-in. Unless it is 0, the routines that the search
	 * path has after it count only if they precede it. */
	uint32_t only_before;
};

/* ---- messages ---- */

const char *
sql_call_signature(struct arena *a, const struct sql_expr *e,
    struct expr *const *args, uint32_t n)
{
	const struct sql_call *call = e->u.call;
	struct buf b;

	buf_init(&b, a);
	if (call->name.schema)
		buf_printf(&b, "%s.", call->name.schema);
	buf_printf(&b, "%s(", call->name.name);
	for (uint32_t i = 0; i < n; i++) {
		uint32_t type =
		    args[i]->domain ? args[i]->domain : args[i]->type;

		buf_str(&b, str_c(i ? ", " : ""));
		if (call->arg_names && call->arg_names[i])
			buf_printf(&b, "%s => ", call->arg_names[i]);
		buf_str(&b, str_c(ex_type_format(a, type, -1)));
	}
	buf_u8(&b, ')');
	return buf_cstr(&b);
}

struct err *
sql_no_routine(struct arena *a, const char *what, const struct sql_expr *e,
    struct expr *const *args, uint32_t n)
{
	return err_at(
	    err_hint(ERR(a, ERRCODE_UNDEFINED_FUNCTION, "%s %s does not exist",
			 what, sql_call_signature(a, e, args, n)),
		"No %s matches the given name and argument types. You might "
		"need to add explicit type casts.",
		what),
	    e->position);
}

static struct err *
not_unique(const struct search *s, const struct sql_expr *e)
{
	const char *what = s->procedure ? "procedure" : "function";
	struct arena *a = s->b->arena;

	return err_at(
	    err_hint(ERR(a, ERRCODE_AMBIGUOUS_FUNCTION, "%s %s is not unique",
			 what, sql_call_signature(a, e, s->args, s->n)),
		"Could not choose a best candidate %s. You might need to add "
		"explicit type casts.",
		what),
	    e->position);
}

/* ---- candidates ---- */

static uint32_t
variadic_element(uint32_t type)
{
	if (type == EX_ANYARRAY)
		return EX_ANYELEMENT;
	if (type == EX_ANYCOMPATIBLEARRAY)
		return EX_ANYCOMPATIBLE;
	if (ex_type_kind(type) == EX_KIND_DOMAIN)
		return type & ~EX_USER_ARRAY;
	return type == EX_ANY ? type : ex_type_elem(type);
}

static bool
is_passed(const struct search *s, const struct cl_routine_arg *arg)
{
	return s->procedure || cl_arg_is_input(arg);
}

static uint32_t
arg_named(const struct search *s, const struct cl_routine *r, const char *name)
{
	uint32_t k = 0;

	while (k < r->n_args && !(is_passed(s, &r->args[k]) &&
				    str_eq(r->args[k].name, str_c(name))))
		k++;
	return k;
}

/* Assigns the call's arguments to those of m->routine; false if it cannot be
 * called in this form. */
static bool
assign(const struct search *s, struct sql_match *m)
{
	const struct cl_routine *r = m->routine;
	const char *const *names = s->call->arg_names;
	bool given[CL_ROUTINE_ARGS_MAX] = {false};
	uint32_t next = 0;

	for (uint32_t i = 0; i < s->n; i++) {
		uint32_t k;

		while (next < r->n_args && !is_passed(s, &r->args[next]))
			next++;
		k = names && names[i] ? arg_named(s, r, names[i]) : next;
		if (k == r->n_args || (given[k] && !m->packs))
			return false;
		m->packs =
		    r->args[k].mode == CL_ARG_VARIADIC && !s->call->variadic;
		if (m->packs && names)
			return false;
		given[k] = true;
		next += !m->packs;
		m->at[i] = k;
		m->declared[i] = m->packs ? variadic_element(r->args[k].type)
					  : r->args[k].type;
	}
	for (uint32_t k = 0; k < r->n_args; k++)
		if (!given[k] && is_passed(s, &r->args[k]) &&
		    !r->args[k].default_value)
			return false;
	return true;
}

static struct sql_match
new_match(const struct search *s, const struct cl_routine *r, uint32_t rank)
{
	return (struct sql_match){.routine = r,
	    .at = NEW_N(s->b->arena, uint32_t, s->n + 1),
	    .declared = NEW_N(s->b->arena, uint32_t, s->n + 1),
	    .rank = rank};
}

static uint32_t
base_type(const struct search *s, uint32_t type)
{
	return sql_type_declared(s->b->env->catalog, type).type;
}

/* For how many arguments exactly these types are declared. */
static uint32_t
n_exact(
    const struct search *s, const struct sql_match *m, const uint32_t *types)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->n; i++)
		n += m->declared[i] == types[i];
	return n;
}

/* Of two candidates with the same base types only one stays: the one with the
 * better domains, then the earlier in the path, then the one that is not
 * variadic, then the one without other domains. */
static void
add(struct search *s, const struct sql_match *m)
{
	for (struct sql_match *x = s->matches; x < s->matches + s->n_matches;
	     x++) {
		uint32_t i = 0;
		int order;

		while (i < s->n && base_type(s, x->declared[i]) ==
				       base_type(s, m->declared[i]))
			i++;
		if (i < s->n)
			continue;
		order =
		    (int)n_exact(s, m, s->given) - (int)n_exact(s, x, s->given);
		order = order ? order : (int)x->rank - (int)m->rank;
		order = order ? order : x->packs - m->packs;
		if (!order && m->routine)
			order = (int)n_exact(s, m, s->types) -
				(int)n_exact(s, x, s->types);
		if (order > 0)
			*x = *m;
		x->ambiguous |=
		    order == 0 && (m->routine || !sql_routine_replaces_member(
						     s->b->env, x->routine));
		return;
	}
	s->matches = arena_more(
	    s->b->arena, s->matches, s->n_matches, &s->cap, sizeof *m);
	s->matches[s->n_matches++] = *m;
}

static bool
precedes(const struct search *s, const struct cl_routine *r)
{
	return sql_routine_precedes(
	    s->b->env, r, s->only_before, s->types, s->n);
}

static void
add_routine(struct search *s, const struct cl_routine *r, uint32_t rank)
{
	struct sql_match m = new_match(s, r, rank);

	if (!assign(s, &m) || (s->only_before && rank && !precedes(s, r) &&
				  !sql_precedes_catalog(s->b->env, r->schema)))
		return;
	if (!rank || s->call->name.schema ||
	    !sql_loses_to_implied(
		s->b->env, &(struct sql_rival){r->name, r->schema, r->owner,
			       s->n, m.declared, s->given}))
		add(s, &m);
}

static void
add_schema(struct search *s, uint32_t schema, uint32_t rank)
{
	const struct cl_routine *r;
	size_t at[2] = {0};

	while ((r = sql_routine_each(
		    s->b->env->catalog, schema, str_c(s->call->name.name), at)))
		add_routine(s, r, rank);
}

/* Stored SQL sees only the routines that it called when it was stored. They
 * were preferred to any built-in function then. */
static void
add_noted(struct search *s, const struct sql_stored_names *stored)
{
	for (uint32_t i = 0; i < stored->n; i++) {
		const struct cl_reference *r = &stored->references[i];
		const struct cl_object *o;

		if (r->kind != CL_ROUTINE ||
		    !str_eq(r->name, str_c(s->call->name.name)) ||
		    !str_eq(r->qualifier, str_c(s->call->name.schema)))
			continue;
		o = cl_find(s->b->env->catalog, CL_ROUTINE, r->id);
		if (o)
			add_routine(s, &o->u.routine, 0);
	}
}

static struct err *
add_routines(struct search *s)
{
	const struct sql_env *env = s->b->env;
	uint32_t schema;

	if (env->stored && !env->stored->recording) {
		add_noted(s, env->stored);
		return NULL;
	}
	if (!s->call->name.schema) {
		for (uint32_t i = 0; i < env->n_path; i++)
			if (env->path[i] != CL_SCHEMA_TEMP)
				add_schema(s, env->path[i], i + 2);
		return NULL;
	}
	schema = sql_schema_id(
	    env->catalog, env->database, str_c(s->call->name.schema));
	add_schema(s, schema, 2);
	if (!s->n_matches)
		return NULL;
	TRY(sql_check_database(s->b->arena, env, &s->call->name));
	return sql_require_schema(s->b->arena, env, schema);
}

static bool
is_of_large_objects(struct str name)
{
	return str_has_prefix(name, STR("lo_")) ||
	       str_eq(name, STR("loread")) || str_eq(name, STR("lowrite"));
}

/* Describes the best built-in function or member of an extension in m. Returns
 * its id, or 0 if none takes the arguments. */
static uint32_t
find_built_in(const struct search *s, struct sql_match *m)
{
	const struct ex_call_form form = {str_c(s->call->name.name), s->types,
	    s->n, s->call->arg_names, s->call->variadic};
	const char *schema = s->call->name.schema;
	const struct sql_env *env = s->b->env;
	struct arena *a = s->b->arena;
	const struct ex_func *f;
	const struct ex_agg *g;

	*m = new_match(s, NULL, 0);
	if (ex_agg_exists(form.name) && s->n <= EX_AGG_ARGS_MAX &&
	    !sql_find_agg(a, env, schema, &form, &g)) {
		m->rank =
		    sql_member_rank(env, ex_extension_of_name(g->name), schema);
		memcpy(m->declared, g->args, s->n * sizeof *g->args);
		return g->id;
	}
	if (sql_find_function(a, env, schema, &form, &f))
		return 0;
	m->rank =
	    is_of_large_objects(form.name) && sql_prefers_user_objects(env)
		? INT32_MAX
		: sql_member_rank(env, sql_extension_of(f), schema);
	for (uint32_t i = 0; i < s->n; i++)
		m->declared[i] =
		    ex_func_arg(f, form.names && form.names[i]
				       ? ex_func_arg_named(f, form.names[i])
				       : i);
	return f->id;
}

/* ---- choosing ---- */

static enum ex_resolution
choose(const struct search *s, const struct sql_match **best)
{
	struct ex_candidates list;
	enum ex_resolution found;

	ex_candidates_init(&list, s->b->arena, s->n);
	list.casts = sql_user_casts(s->b->env);
	for (uint32_t k = 0; k < s->n_matches; k++) {
		uint32_t *types = ex_candidate_add(&list, &s->matches[k]);

		for (uint32_t i = 0; i < s->n; i++)
			types[i] = base_type(s, s->matches[k].declared[i]);
	}
	found = s->n_matches ? ex_resolve(&list, s->types) : EX_NO_MATCH;
	*best = found == EX_RESOLVED ? list.best : NULL;
	return found;
}

/* Chooses among the routines to which the built-in yields. Other routines have
 * no effect on that, and compete with the built-in if these all fail. */
static enum ex_resolution
choose_preceding(
    const struct search *all, uint32_t id, const struct sql_match **best)
{
	const struct str name = str_c(all->call->name.name);
	struct search s = *all;
	enum ex_resolution found;
	bool any = false;

	s.matches = NULL;
	s.n_matches = s.cap = 0;
	s.only_before = id;
	if (!ex_new_name(EX_NAME_OF_ROUTINE, name, id) || add_routines(&s))
		return EX_NO_MATCH;
	found = choose(&s, best);
	for (uint32_t k = 0; k < s.n_matches; k++)
		any |= (!*best || *best == &s.matches[k]) &&
		       precedes(&s, s.matches[k].routine);
	return sql_call_yields(
		   s.b->arena, s.b->env, name, id, s.types, s.n, any)
		   ? found
		   : EX_NO_MATCH;
}

struct err *
sql_routine_resolve(struct sql_bind *b, const struct sql_expr *e,
    struct expr *const *args, uint32_t n, bool procedure,
    const struct sql_match **out)
{
	struct search s = {b, e->u.call, args, n, .procedure = procedure};
	const struct sql_match *best = NULL;
	struct sql_match built_in;
	enum ex_resolution found;
	uint32_t id;

	*out = NULL;
	if (n > CL_ROUTINE_ARGS_MAX)
		return NULL;
	s.types = NEW_N(b->arena, uint32_t, n + 1);
	s.given = NEW_N(b->arena, uint32_t, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		s.types[i] = args[i]->type;
		s.given[i] = args[i]->domain ? args[i]->domain : args[i]->type;
	}
	TRY(add_routines(&s));
	if (!s.n_matches)
		return NULL;
	id = find_built_in(&s, &built_in);
	found = id ? choose_preceding(&s, id, &best) : EX_NO_MATCH;
	if (found == EX_NO_MATCH) {
		if (id)
			add(&s, &built_in);
		found = choose(&s, &best);
	}
	if (found == EX_NO_MATCH)
		return NULL;
	if (found == EX_AMBIGUOUS || best->ambiguous)
		return not_unique(&s, e);
	*out = best->routine ? best : NULL;
	return NULL;
}
