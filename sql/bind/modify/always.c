#include "sql/bind/modify/always.h"

#include "sql/bind/new_refusal.h"
#include "sql/partition/tree.h"

bool
sql_is_always(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c)
{
	return sql_shown_identity(a, env, t, c) & CL_COL_ALWAYS;
}

static struct err *
with_reason(struct err *e, const struct cl_column *c)
{
	return err_detail(e, "Column \"%.*s\" is %s.", STR_FMT(c->name),
	    c->generated ? "a generated column"
			 : "an identity column defined as GENERATED ALWAYS");
}

/* Release 0.5.0 protected only a column's own identity. */
static struct err *
refuse(struct arena *a, const struct sql_env *env, const struct cl_column *c,
    struct err *e)
{
	return c->generated || c->flags & CL_COL_ALWAYS
		   ? e
		   : sql_refuse_or_warn(a, env, e);
}

struct err *
sql_may_set(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c)
{
	if (!c->generated && !sql_is_always(a, env, t, c))
		return NULL;
	return refuse(a, env, c,
	    with_reason(ERR(a, ERRCODE_GENERATED_ALWAYS,
			    "column \"%.*s\" can only be updated to DEFAULT",
			    STR_FMT(c->name)),
		c));
}

static struct err *
insert_error(struct arena *a, const struct cl_column *c)
{
	struct err *e = with_reason(
	    ERR(a, ERRCODE_GENERATED_ALWAYS,
		"cannot insert a non-DEFAULT value into column \"%.*s\"",
		STR_FMT(c->name)),
	    c);

	return c->generated
		   ? e
		   : err_hint(e, "Use OVERRIDING SYSTEM VALUE to override.");
}

struct err *
sql_may_insert(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c,
    enum sql_overriding overriding)
{
	if (!c->generated &&
	    (overriding != SQL_OVERRIDING_NONE || !sql_is_always(a, env, t, c)))
		return NULL;
	return refuse(a, env, c, insert_error(a, c));
}

struct err *
sql_may_take_view_default(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c,
    enum sql_overriding overriding)
{
	if (overriding != SQL_OVERRIDING_NONE || !sql_is_always(a, env, t, c))
		return NULL;
	return sql_refuse_or_warn(a, env, insert_error(a, c));
}
