#include "sql/define/bind_exclusion.h"

#include "expr/exclusion/footprint.h"
#include "expr/inverted/classes.h"
#include "expr/inverted/gist.h"
#include "expr/inverted/opclass.h"
#include "sql/bind/operator.h"
#include "sql/constraint/opclass.h"

static bool
is_one_of(struct str name, const char *const *list)
{
	while (*list && !str_eq(name, str_c(*list)))
		list++;
	return *list != NULL;
}

/* Whether PostgreSQL's operator family of the column has the operator. */
static bool
is_member(const struct cl_index *x, const struct cl_index_column *c)
{
	bool network = ex_type(c->type)->tag == CL_TAG_INET;
	bool gist = str_eq(x->method, STR("gist"));
	bool spgist = str_eq(x->method, STR("spgist"));
	bool inet_ops =
	    network &&
	    (spgist || (gist && str_eq(c->opclass, STR("inet_ops"))));

	switch (ex_exclusion_op(c->excludes, c->type)) {
	case EX_EXCLUDE_EQUAL:
		return !ex_is_spatial(c->type) || !ex_index_is_gist(x);
	case EX_EXCLUDE_UNEQUAL:
		return inet_ops || (gist && ex_gist_is_scalar(c->type));
	case EX_EXCLUDE_OVERLAP:
	case EX_EXCLUDE_ADJACENT:
		return network ? inet_ops : gist || spgist;
	case EX_EXCLUDE_NONE:
		return false;
	}
	UNREACHABLE();
}

static const char *
family_name(const struct cl_index *x, const struct cl_index_column *c)
{
	const struct sql_index_method *m = sql_index_method(x->method);
	const struct sql_opclass *class =
	    c->opclass.len ? sql_opclass_named(m, c->opclass, c->type)
			   : sql_default_opclass(m, c->type);

	return class ? class->family_name : m->name;
}

static struct err *
unfit(struct arena *a, const struct cl_index *x,
    const struct cl_index_column *c, const char *signature)
{
	static const char *const commutative[] = {
	    "=", "<>", "&&", "-|-", "+", "*", "&", "|", "<->", NULL};
	static const char *const unsupported[] = {
	    "=", "*=", "~=", "&&&", "~~=", "&/&", "~==", NULL};

	if (is_one_of(c->excludes, unsupported) ||
	    (str_eq(c->excludes, STR("&&")) &&
		(ex_is_shape(c->type) ||
		    ex_opclass_of(x, (uint32_t)(c - x->columns)))) ||
	    (str_eq(c->excludes, STR("%")) &&
		ex_type(c->type)->category == 'S'))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "operator %s is not supported in exclusion constraints",
		    signature);
	if (!is_one_of(c->excludes, commutative))
		return err_detail(
		    ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
			"operator %s is not commutative", signature),
		    "Only commutative operators can be used in exclusion "
		    "constraints.");
	return err_detail(
	    ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		"operator %s is not a member of operator family \"%s\"",
		signature, family_name(x, c)),
	    "The exclusion operator must be related to the index operator "
	    "class for the constraint.");
}

static struct err *
check_column(struct arena *a, const struct sql_env *env,
    const struct cl_index *x, const struct cl_index_column *c,
    const char *schema)
{
	const struct sql_declared types[2] = {
	    {c->type, -1, 0}, {c->type, -1, 0}};
	struct sql_operator op;

	TRY(sql_operator_find(a, env,
	    (struct sql_op){schema, arena_cstr(a, c->excludes)}, types, &op));
	return op.built_in && is_member(x, c)
		   ? NULL
		   : unfit(a, x, c, sql_operator_name(a, env, &op, true));
}

struct err *
sql_exclusion_check_operators(
    struct arena *a, const struct sql_env *env, const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (!is_member(x, &x->columns[i]))
			TRY(check_column(a, env, x, &x->columns[i], NULL));
	return NULL;
}

struct err *
sql_bind_exclusion(struct arena *a, const struct sql_env *env,
    const struct sql_constraint *c, struct cl_index *x)
{
	struct cl_index_column *columns =
	    arena_dup(a, x->columns, x->n_columns * sizeof *columns);

	x->columns = columns;
	x->exclusion = x->constraint = true;
	x->temporal = c->temporal;
	x->covering = false;
	x->deferrable = c->deferrable;
	x->initially_deferred = c->deferred;
	for (uint32_t i = 0; i < x->n_columns; i++) {
		columns[i].excludes = str_c(c->operators[i]->name);
		TRY(check_column(
		    a, env, x, &columns[i], c->operators[i]->schema));
	}
	return NULL;
}

const struct ex_func *
sql_exclusion_operator(struct arena *a, const struct cl_index_column *c)
{
	const struct ex_func *f;

	return ex_find_op(a, c->excludes, c->type, c->type, &f) ? NULL : f;
}
