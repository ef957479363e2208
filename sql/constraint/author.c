#include "sql/constraint/author.h"

#include "cluster/catalog_kind.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/roles.h"
#include "expr/property.h"
#include "expr/routines.h"
#include "sql/constraint/deferred_trigger.h"

/* ---- finding the author ---- */

static bool
has_authors(const struct sql_env *env)
{
	return env->ex && env->ex->routines && env->ex->routines->as_owners;
}

static uint32_t
role_for(const struct sql_env *env, uint32_t owner)
{
	return env->ex->routines->authors->role_for(env->ex->arg, owner);
}

static uint32_t
unless_current(const struct sql_env *env, uint32_t owner)
{
	uint32_t role = role_for(env, owner);

	return role == role_for(env, 0) ? 0 : role;
}

uint32_t
sql_key_author(const struct sql_env *env, const struct cl_table *t)
{
	return has_authors(env) ? unless_current(env, t->owner) : 0;
}

static uint32_t
trigger_owner(const struct cl_catalog *c, const struct cl_trigger *g)
{
	const struct cl_object *o =
	    cl_find(c, CL_TRIGGER, sql_trigger_constraint(c, g));

	o = cl_relation_by_oid(c, o ? o->u.trigger.relation : g->relation);
	return o ? cl_object_owner(c, o) : 0;
}

uint32_t
sql_trigger_author(const struct sql_env *env, const struct cl_trigger *g)
{
	return has_authors(env)
		   ? unless_current(env, trigger_owner(env->catalog, g))
		   : 0;
}

uint32_t
sql_deferring_role(const struct sql_env *env, const struct cl_trigger *g)
{
	if (has_authors(env))
		return role_for(env, trigger_owner(env->catalog, g));
	return env->postgres >= 18 && env->ex && env->ex->routines &&
		       env->ex->routines->authors
		   ? role_for(env, 0)
		   : 0;
}

uint32_t
sql_index_author(const struct sql_env *env, const struct cl_index *x)
{
	const struct cl_object *o;
	const struct cl_table *t;

	if (!has_authors(env))
		return 0;
	while (x->inherited_from &&
	       (o = cl_relation_by_oid(env->catalog, x->inherited_from)))
		x = &o->u.index;
	t = cl_catalog_table(env->catalog, x->table);
	return t ? unless_current(env, t->owner) : 0;
}

static const struct cl_table *
partitioned_parent(const struct cl_catalog *c, const struct cl_table *t)
{
	return t->partitioning.parent
		   ? cl_table_by_oid(c, t->partitioning.parent)
		   : NULL;
}

static bool
has_check(const struct cl_table *t, struct str name)
{
	for (uint32_t i = 0; i < t->n_checks; i++)
		if (str_eq(t->checks[i].name, name))
			return true;
	return false;
}

uint32_t
sql_check_author(
    const struct sql_env *env, const struct cl_table *t, struct str name)
{
	const struct cl_table *parent;

	if (!has_authors(env))
		return 0;
	while ((parent = partitioned_parent(env->catalog, t)) &&
	       has_check(parent, name))
		t = parent;
	return unless_current(env, t->owner);
}

static bool
has_reference(const struct cl_stored_sql *sql, const struct cl_reference *r)
{
	for (uint32_t i = 0; i < sql->n_references; i++)
		if (sql->references[i].kind == r->kind &&
		    sql->references[i].id == r->id)
			return true;
	return false;
}

/* A partition may have its own expression, and the same text may name other
 * routines there. */
static bool
generates_alike(const struct cl_column *above, const struct cl_stored_sql *own)
{
	if (!above || !above->generated ||
	    !str_eq(above->generated->text, own->text))
		return false;
	for (uint32_t i = 0; i < own->n_references; i++)
		if (own->references[i].kind != CL_TABLE &&
		    !has_reference(above->generated, &own->references[i]))
			return false;
	return true;
}

uint32_t
sql_generated_author(const struct sql_env *env, const struct cl_table *t,
    const struct cl_column *column)
{
	const struct cl_table *parent;

	/* The column that stands for an index's expression has no id. */
	if (!has_authors(env) || !column->id)
		return 0;
	while ((parent = partitioned_parent(env->catalog, t)) &&
	       generates_alike(
		   cl_table_column(parent, column->name), column->generated))
		t = parent;
	return unless_current(env, t->owner);
}

/* ---- acting as the author ---- */

const struct sql_env *
sql_author_env(struct arena *a, const struct sql_env *env, uint32_t author)
{
	struct sql_env *own;

	if (!author)
		return env;
	own = arena_dup(a, env, sizeof *env);
	own->role = cl_role_is_superuser(env->catalog, author) ? 0 : author;
	return own;
}

struct ex_role_switch *
sql_author_enter(struct arena *a, const struct ex_env *env, uint32_t author)
{
	return author ? env->routines->authors->enter(env->arg, a, author)
		      : NULL;
}

void
sql_author_leave(const struct ex_env *env, struct ex_role_switch *entered)
{
	if (entered)
		env->routines->authors->leave(env->arg, entered);
}

/* The arguments of the call are the columns that `body` reads. */
struct authored {
	struct ex_func func; /* first */
	const struct expr *body;
	uint32_t author, width;
	const struct expr **columns; /* by position; NULL if it is not read */
};

static struct err *
run_authored(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	const struct authored *f = (const void *)ctx->call->u.func;
	struct val *row = NEW_N(ctx->arena, struct val, f->width + 1);
	struct ex_ctx inner = *ctx;
	struct ex_role_switch *entered;
	struct ex_env env;
	struct err *e;

	if (!ctx->env || !ctx->env->routines || !ctx->env->routines->as_owners)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "another role's code cannot run in this context");
	for (uint32_t i = f->width; i-- > 0;)
		if (f->columns[i])
			row[i] = args[--n];
	entered = sql_author_enter(ctx->arena, ctx->env, f->author);
	env = *ctx->env;
	env.user = env.routines->authors->user(env.arg);
	inner.env = &env;
	inner.row = row;
	inner.n_row = f->width;
	e = ex_eval(&inner, f->body, out);
	sql_author_leave(ctx->env, entered);
	return e;
}

static bool
note_argument_ev(const struct expr *e, void *arg)
{
	const struct authored *f = arg;

	if (e->node == EX_COLUMN) {
		ASSERT(e->u.col < f->width);
		f->columns[e->u.col] = e;
	}
	return false;
}

/* What nodes can evaluate does not depend on a role. The call is volatile, so
 * that it is not folded. */
struct expr *
sql_authored(struct arena *a, struct expr *e, uint32_t width, uint32_t author)
{
	struct expr **args, *call;
	struct authored *f;
	uint32_t n = 0;

	if (!author || e->node == EX_COLUMN || ex_can_travel(e))
		return e;
	f = NEW(a, struct authored);
	*f = (struct authored){.func = {.name = "as_author",
				   .ret = e->type,
				   .n_args = 1,
				   .variadic = true,
				   .args = {EX_ANY},
				   .volatility = EX_VOLATILE,
				   .fn = run_authored,
				   .wants_call = true},
	    .body = e,
	    .author = author,
	    .width = width,
	    .columns = NEW_N(a, const struct expr *, width + 1)};
	(void)ex_any_node(e, note_argument_ev, f);
	args = NEW_N(a, struct expr *, width + 1);
	for (uint32_t i = 0; i < width; i++)
		if (f->columns[i])
			args[n++] = arena_dup(a, f->columns[i], sizeof *e);
	call = ex_call(a, &f->func, args, n);
	call->typmod = e->typmod;
	call->collation = e->collation;
	return call;
}
