/* The names of functions and operators, with and without argument types. */
#include "expr/agg/agg.h"
#include "expr/extension/extension.h"
#include "expr/register.h"
#include "expr/resolve_parts.h"
#include "expr/scalar/reg.h"
#include "expr/type_impl.h"

struct routine {
	uint32_t id;
	const char *name;
	uint32_t n; /* an operator always has 2; 0 stands for NONE */
	uint32_t args[EX_ARGS_MAX];
};

struct walk {
	bool operators;
	size_t next, next_agg;
};

static struct walk
walk_of(uint32_t reg)
{
	return (struct walk){
	    .operators = reg == EX_REGOPER || reg == EX_REGOPERATOR};
}

static bool
has_arguments(uint32_t reg)
{
	return reg == EX_REGPROCEDURE || reg == EX_REGOPERATOR;
}

/* Steps through all operators, or all functions and aggregates. */
static bool
next_routine(struct walk *w, struct routine *out)
{
	const struct ex_op *o = w->operators ? ex_op_at(w->next) : NULL;
	const struct ex_func *f = w->operators ? NULL : ex_func_at(w->next);
	const struct ex_agg *g =
	    w->operators || f ? NULL : ex_agg_at(w->next_agg++);

	w->next++;
	if (o) {
		*out = (struct routine){EX_OPERATOR_BASE + o->func, o->name, 2,
		    {o->left, o->right}};
	} else if (f) {
		*out = (struct routine){f->id, f->name, f->n_args, {0}};
		memcpy(out->args, f->args, f->n_args * sizeof *f->args);
	} else if (g) {
		*out = (struct routine){g->id, g->name, g->n_args, {0}};
		memcpy(out->args, g->args, g->n_args * sizeof *g->args);
	}
	return o || f || g;
}

/* Counts the routines with this name and, unless types is NULL, these argument
 * types.  *id is that of one of them.  Those that the search path of `session`
 * overrides are left out, unless it is NULL. */
static unsigned
count_matches(const struct ex_env *session, uint32_t reg, const char *name,
    const uint32_t *types, uint32_t n, uint32_t *id)
{
	struct walk w = walk_of(reg);
	unsigned count = 0;
	struct routine r;

	while (next_routine(&w, &r)) {
		if (strcmp(r.name, name) != 0 ||
		    (types && (r.n != n || memcmp(r.args, types,
					       n * sizeof *types) != 0)) ||
		    (session &&
			session->names->is_overridden(session->arg, reg, r.id)))
			continue;
		*id = r.id;
		count++;
	}
	return count;
}

unsigned
ex_routine_count(
    const char *name, const uint32_t *types, uint32_t n, uint32_t *id)
{
	return count_matches(NULL, EX_REGPROCEDURE, name, types, n, id);
}

/* ---- input ---- */

/* The length of s up to the first `c` outside quotes and brackets. */
static size_t
length_before(struct str s, char c)
{
	bool quoted = false;
	size_t n = 0;

	for (int depth = 0; n < s.len && (quoted || depth || s.p[n] != c);
	     n++) {
		if (s.p[n] == '"')
			quoted = !quoted;
		else if (!quoted)
			depth += (s.p[n] == '(' || s.p[n] == '[') -
				 (s.p[n] == ')' || s.p[n] == ']');
	}
	return n;
}

static struct err *
expected(struct arena *a, const char *what)
{
	return ERR(
	    a, ERRCODE_INVALID_TEXT_REPRESENTATION, "expected a %s", what);
}

/* Reads "(type, ...)". */
static struct err *
read_types(struct arena *a, const struct ex_env *env, uint32_t reg,
    struct str s, uint32_t *types, uint32_t *n)
{
	if (!s.len)
		return expected(a, "left parenthesis");
	if (s.len < 2 || s.p[s.len - 1] != ')')
		return expected(a, "right parenthesis");
	s = ex_trim(str_of(s.p + 1, s.len - 2));
	while (s.len) {
		size_t len = length_before(s, ',');
		struct str item = ex_trim(str_of(s.p, len));

		if (*n == EX_CALL_ARGS_MAX)
			return ERR(a, ERRCODE_TOO_MANY_ARGUMENTS,
			    "too many arguments");
		if (len + 1 == s.len)
			return expected(a, "type name");
		types[*n] = 0;
		if (reg != EX_REGOPERATOR || !str_ieq(item, STR("none")))
			TRY(env->names->find(
			    env->arg, a, EX_REGTYPE, item, &types[*n]));
		++*n;
		s = str_skip(s, len + 1);
	}
	if (reg != EX_REGOPERATOR || *n == 2)
		return NULL;
	if (*n == 1)
		return err_hint(
		    ERR(a, ERRCODE_UNDEFINED_PARAMETER, "missing argument"),
		    "Use NONE to denote the missing argument of a unary "
		    "operator.");
	return err_hint(
	    ERR(a, ERRCODE_TOO_MANY_ARGUMENTS, "too many arguments"),
	    "Provide two argument types for operator.");
}

struct err *
ex_routine_find(struct arena *a, const struct ex_env *env, uint32_t reg,
    struct str text, uint32_t *id)
{
	size_t len = has_arguments(reg) ? length_before(text, '(') : text.len;
	bool is_operator = walk_of(reg).operators;
	uint32_t types[EX_CALL_ARGS_MAX], n = 0;
	const char *schema, *name;
	unsigned count = 0;

	if (has_arguments(reg))
		TRY(read_types(
		    a, env, reg, ex_trim(str_skip(text, len)), types, &n));
	TRY(env->names->split(
	    env->arg, a, str_of(text.p, len), &schema, &name));
	if (is_operator)
		count = env->names->operators(env->arg, a, schema, name,
		    has_arguments(reg) ? types : NULL, id);
	else if (!schema || strcmp(schema, "pg_catalog") == 0)
		count = count_matches(schema ? NULL : env, reg, name,
		    has_arguments(reg) ? types : NULL, n, id);
	else if (strcmp(schema, "skaidb") == 0)
		count =
		    count_matches(NULL, reg, arena_printf(a, "skaidb.%s", name),
			has_arguments(reg) ? types : NULL, n, id);
	if (!is_operator && (!count || !has_arguments(reg)))
		count += env->names->in_schemas(env->arg, a, schema, name,
		    has_arguments(reg) ? types : NULL, n, id);
	if (count > 1)
		return ERR(a, ERRCODE_AMBIGUOUS_FUNCTION,
		    is_operator ? "more than one operator named %.*s"
				: "more than one function named \"%.*s\"",
		    STR_FMT(text));
	if (!count)
		return ERR(a, ERRCODE_UNDEFINED_FUNCTION,
		    is_operator ? "operator does not exist: %.*s"
				: "function \"%.*s\" does not exist",
		    STR_FMT(text));
	return NULL;
}

/* ---- output ---- */

void
ex_routine_put(struct buf *b, uint32_t reg, uint32_t id)
{
	struct walk w = walk_of(reg);
	const struct ex_func *f = reg == EX_REGPROC ? ex_func(id) : NULL;
	struct routine r;

	/* pg_type has several such values in each row. */
	if (f && !strchr(f->name, '.') && ex_func_count(str_c(f->name)) == 1 &&
	    !ex_agg_exists(str_c(f->name))) {
		ex_put_ident(b, str_c(f->name));
		return;
	}
	do {
		if (!next_routine(&w, &r))
			return;
	} while (r.id != id);
	if (!has_arguments(reg) && !ex_extension_of_name(r.name) &&
	    count_matches(NULL, reg, r.name, NULL, 0, &id) > 1)
		buf_str(b, STR("pg_catalog."));
	if (w.operators || str_has_prefix(str_c(r.name), STR("skaidb.")))
		buf_str(b, str_c(r.name));
	else
		ex_put_ident(b, str_c(ex_member_name(r.name)));
	if (!has_arguments(reg))
		return;
	buf_u8(b, '(');
	for (uint32_t i = 0; i < r.n; i++)
		buf_printf(b, "%s%s", i ? "," : "",
		    r.args[i] ? ex_type_format(b->arena, r.args[i], -1)
			      : "NONE");
	buf_u8(b, ')');
}
