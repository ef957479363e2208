/* CREATE and ALTER OPERATOR. */
#include "sql/bind/operator.h"
#include "expr/op.h"
#include "expr/resolve_parts.h"
#include "gateway/commands/define/kinds.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/journal.h"
#include "gateway/schema/membership.h"
#include "gateway/worker/access.h"
#include "sql/bind/extension.h"
#include "sql/bind/member_conflict.h"
#include "sql/bind/new_names.h"
#include "sql/routine/callee.h"

enum link { COMMUTATOR, NEGATOR, LINKS };

struct definition {
	struct gw_portal *p;
	struct cl_operator op;
	struct sql_define_object operands;
	const struct sql_typename *function, *links[LINKS];
};

static struct err *
invalid(struct gw_portal *p, const char *why)
{
	return ERR(p->arena, ERRCODE_INVALID_FUNCTION_DEFINITION, "%s", why);
}

static bool
look_up(struct arena *a, const struct sql_env *env, const struct sql_name *n,
    const uint32_t args[2], struct sql_operator *out)
{
	return sql_operator_count(
	    a, env, (struct sql_op){n->schema, n->name}, args, out);
}

static struct err *
find(struct gw_portal *p, const struct sql_define_object *n,
    const struct cl_object **out)
{
	struct arena *a = p->arena;
	const char *name = gw_written_name(a, &n->name);
	struct sql_operator op;
	uint32_t args[2];

	TRY(gw_define_types(p, n, args));
	if (!args[1])
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "postfix operators are not supported");
	if (!look_up(a, &p->env, &n->name, args, &op))
		return p->st->stmt->u.define->if_exists
			   ? ERR(a, ERRCODE_UNDEFINED_FUNCTION,
				 "operator %s does not exist", name)
			   : ERR(a, ERRCODE_UNDEFINED_FUNCTION,
				 "operator does not exist: %s",
				 ex_op_signature(
				     a, str_c(name), args[0], args[1]));
	if (!op.user)
		return gw_define_built_in(
		    p, arena_printf(a, "operator %s",
			   sql_operator_name(a, &p->env, &op, true)));
	*out = cl_find(p->env.catalog, CL_OPERATOR, op.user->id);
	return n->name.schema && !cl_id_is_temp(op.user->id)
		   ? gw_may(&p->stmt, a, CL_SCHEMA, op.user->schema, CL_USAGE)
		   : NULL;
}

/* ---- attributes ---- */

static bool
is(const struct sql_attribute *x, const char *name)
{
	return strcmp(x->option.name, name) == 0;
}

/* Returns the place of an attribute whose value is a name, or NULL. */
static const struct sql_typename **
place_of(struct definition *d, const struct sql_attribute *x)
{
	if (is(x, "leftarg") || is(x, "rightarg"))
		return &d->operands.types[is(x, "rightarg")];
	if (is(x, "commutator") || is(x, "negator"))
		return &d->links[is(x, "negator") ? NEGATOR : COMMUTATOR];
	return is(x, "function") || is(x, "procedure") ? &d->function : NULL;
}

static struct err *
read_estimator(
    struct gw_portal *p, const struct sql_attribute *x, struct cl_operator *op)
{
	const bool join = is(x, "join");
	const uint32_t types[] = {EX_INTERNAL, EX_OID, EX_INTERNAL,
	    join ? EX_INT2 : EX_INT4, EX_INTERNAL};
	struct ex_call_form form = {.types = types, .n = 4u + join};
	const struct ex_func *f = NULL;

	if (x->name) {
		struct err *e;

		form.name = str_c(x->name->name.name);
		e = sql_find_function(
		    p->arena, &p->env, x->name->name.schema, &form, &f);
		if (!e && f->args[0] != EX_INTERNAL)
			e = ex_call_missing(p->arena, &form);
		if (e)
			e->hint = NULL;
		TRY(e);
	}
	*(join ? &op->join : &op->restriction) = f ? f->id : 0;
	return NULL;
}

static struct err *
read_attribute(struct definition *d, const struct sql_attribute *x)
{
	const struct sql_typename **place = place_of(d, x);
	struct gw_portal *p = d->p;

	if (is(x, "restrict") || is(x, "join"))
		return read_estimator(p, x, &d->op);
	if (is(x, "hashes") || is(x, "merges"))
		return sql_option_bool(p->arena, &x->option,
		    is(x, "hashes") ? &d->op.hashes : &d->op.merges);
	if (place && !x->name)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "argument of %s must be a name", x->option.name);
	if (place && x->name->setof)
		return invalid(
		    p, "SETOF type not allowed for operator argument");
	if (place)
		*place = x->name;
	else if (is(x, "sort1") || is(x, "sort2") || is(x, "ltcmp") ||
		 is(x, "gtcmp"))
		d->op.merges = true;
	else
		gw_session_warn(p->session, p->arena, ERRCODE_SYNTAX_ERROR,
		    "operator attribute \"%s\" not recognized", x->option.name);
	return NULL;
}

static struct err *
check_attributes(const struct definition *d)
{
	const struct cl_operator *op = &d->op;
	const struct {
		bool given, binary, boolean;
		const char *what;
	} rules[] = {{d->links[COMMUTATOR], true, false, "have commutators"},
	    {d->links[NEGATOR], false, true, "have negators"},
	    {op->restriction, false, true, "have restriction selectivity"},
	    {op->join, true, true, "have join selectivity"},
	    {op->merges, true, true, "merge join"},
	    {op->hashes, true, true, "hash"}};

	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
		const char *only = rules[i].binary && !op->args[0] ? "binary"
				   : rules[i].boolean && op->result != EX_BOOL
				       ? "boolean"
				       : NULL;

		if (rules[i].given && only)
			return invalid(d->p, arena_printf(d->p->arena,
						 "only %s operators can %s",
						 only, rules[i].what));
	}
	return NULL;
}

static struct err *
read_function(struct definition *d)
{
	const struct sql_typename **types = d->operands.types;
	struct sql_routine_arg args[] = {
	    {.type = types[0], .in = true}, {.type = types[1], .in = true}};
	struct sql_signature sig = {
	    .args = args + !types[0], .n_args = types[0] ? 2 : 1};
	struct gw_portal *p = d->p;
	struct sql_callee f;

	if (!d->function)
		return invalid(p, "operator function must be specified");
	if (!types[0] && !types[1])
		return invalid(p, "operator argument types must be specified");
	if (!types[1])
		return err_detail(
		    invalid(
			p, "operator right argument type must be specified"),
		    "Postfix operators are not supported.");
	TRY(gw_define_types(p, &d->operands, d->op.args));
	TRY(gw_define_use_types(p, d->op.args, 2));
	sig.name = d->function->name;
	TRY(sql_callee_find(p->arena, &p->env, &sig, &f));
	if (f.id.routine)
		TRY(gw_may(
		    &p->stmt, p->arena, CL_ROUTINE, f.id.routine, CL_EXECUTE));
	d->op.function = f.id;
	d->op.result = f.result;
	return gw_define_use_types(p, &f.result, 1);
}

/* ---- CREATE ---- */

/* Names reach this as identifiers or strings too, and are printed unquoted. */
static struct err *
check_name(struct arena *a, const char *name)
{
	size_t n = strlen(name);

	if (n && n < 64 && strspn(name, "~!@#^&|`?+-*/%<>=") == n &&
	    !strstr(name, "--") && !strstr(name, "/*") &&
	    strcmp(name, "!=") != 0 &&
	    (n == 1 || !strchr("+-", name[n - 1]) ||
		strpbrk(name, "~!@#^&|`?%")))
		return NULL;
	return ERR(a, ERRCODE_INVALID_NAME,
	    "\"%s\" is not a valid operator name", name);
}

static struct err *
store(struct gw_change *ch, struct cl_object *o)
{
	bool is_new = !o->id;

	if (is_new)
		o->id = cl_ddl_ids_in(ch->ddl, o->u.op.schema, 1);
	o->u.op.id = o->id;
	cl_operator_sign(ch->own, &o->u.op);
	TRY(gw_dependencies_check(ch->arena, ch->catalog, o));
	(is_new ? cl_ddl_create : cl_ddl_replace)(ch->ddl, o);
	gw_change_see(ch);
	return NULL;
}

static uint32_t *
link_of(struct cl_operator *op, enum link link)
{
	return link == NEGATOR ? &op->negator : &op->commutator;
}

/* Links `self` with its commutator or negator. One that does not exist yet is
 * created as a shell. */
static struct err *
add_link(struct gw_change *ch, const struct definition *d, enum link link,
    struct cl_operator *self)
{
	const struct sql_name *name = &d->links[link]->name;
	const bool swap = link == COMMUTATOR;
	struct cl_object other = {.kind = CL_OPERATOR,
	    .u.op = {.owner = self->owner,
		.name = str_c(name->name),
		.args = {self->args[swap], self->args[!swap]}}};
	struct sql_env env = d->p->env;
	struct sql_operator found;

	env.catalog = ch->catalog;
	if (look_up(ch->own, &env, name, other.u.op.args, &found)) {
		*link_of(self, link) = sql_operator_oid(&found);
		if (self->negator == self->id)
			return invalid(
			    d->p, "operator cannot be its own negator");
		if (!found.user || found.user->id == self->id)
			return NULL;
		other = *cl_find(ch->catalog, CL_OPERATOR, found.user->id);
		TRY(gw_target_must_own(
		    d->p, &(struct gw_target){.object = &other}));
	} else {
		TRY(check_name(ch->arena, name->name));
		TRY(gw_creation_schema(d->p, name, false, &other.u.op.schema));
	}
	if (cl_id_is_temp(other.u.op.schema) != cl_id_is_temp(self->schema))
		return ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot link a temporary operator with a permanent one");
	if (!sql_operator_by_oid(&env, *link_of(&other.u.op, link), &found))
		*link_of(&other.u.op, link) = self->id;
	TRY(store(ch, &other));
	*link_of(self, link) = other.id;
	return NULL;
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	const struct definition *d = arg;
	const struct cl_object *shell = cl_find_name(
	    ch->catalog, CL_OPERATOR, d->op.schema, d->op.signature);
	struct cl_object o = {.kind = CL_OPERATOR};

	if (shell && shell->u.op.result)
		return ERR(ch->arena, ERRCODE_DUPLICATE_FUNCTION,
		    "operator %.*s already exists", STR_FMT(d->op.name));
	if (shell) {
		TRY(gw_target_must_own(
		    d->p, &(struct gw_target){.object = shell}));
		TRY(gw_membership_may_replace(ch, shell));
		o = *shell;
	}
	o.u.op = d->op;
	if (!sql_prefers_user_objects(&d->p->env))
		TRY(sql_member_name_free(
		    ch->arena, &d->p->env, ch->catalog, &o));
	TRY(store(ch, &o));
	for (enum link link = COMMUTATOR; link < LINKS; link++)
		if (d->links[link])
			TRY(add_link(ch, d, link, &o.u.op));
	gw_journal_subject(ch->stmt, &(struct gw_target){.object = &o});
	return store(ch, &o);
}

static struct err *
create(struct gw_portal *p, const struct sql_define *stmt)
{
	const struct sql_name *name = &stmt->objects->name;
	struct definition d = {
	    p, .op = {.owner = gw_session_info(p->session).role,
		   .name = str_c(name->name)}};

	TRY(gw_creation_schema(p, name, false, &d.op.schema));
	for (uint32_t i = 0; i < stmt->n_attributes; i++)
		TRY(read_attribute(&d, &stmt->attributes[i]));
	TRY(read_function(&d));
	TRY(check_attributes(&d));
	cl_operator_sign(p->arena, &d.op);
	return gw_change_run(&p->stmt, p->arena, decide_create, &d);
}

/* ---- ALTER ... SET ---- */

static struct err *
already_set(struct arena *a, const char *attribute)
{
	return ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
	    "operator attribute \"%s\" cannot be changed if it has already "
	    "been "
	    "set",
	    attribute);
}

static struct err *
alter_attribute(struct definition *d, const struct sql_attribute *x)
{
	if (is(x, "restrict") || is(x, "join") || is(x, "hashes") ||
	    is(x, "merges") || is(x, "commutator") || is(x, "negator"))
		return read_attribute(d, x);
	return ERR(d->p->arena, ERRCODE_SYNTAX_ERROR,
	    "operator attribute \"%s\" %s", x->option.name,
	    place_of(d, x) ? "cannot be changed" : "not recognized");
}

/* Unlike CREATE OPERATOR, this makes no shell. */
static struct err *
alter_link(struct gw_change *ch, const struct definition *d, enum link link,
    struct cl_operator *self)
{
	const struct sql_name *name = &d->links[link]->name;
	const bool swap = link == COMMUTATOR;
	const uint32_t args[] = {self->args[swap], self->args[!swap]};
	const uint32_t was = *link_of(self, link);
	struct sql_operator other;

	if (!look_up(ch->own, &d->p->env, name, args, &other))
		return ERR(ch->arena, ERRCODE_UNDEFINED_FUNCTION,
		    "operator does not exist: %s",
		    ex_op_signature(
			ch->arena, str_c(name->name), args[0], args[1]));
	if (was != sql_operator_oid(&other) &&
	    sql_operator_by_oid(&d->p->env, was, &other))
		return already_set(ch->arena, swap ? "commutator" : "negator");
	return add_link(ch, d, link, self);
}

static struct err *
decide_alter(struct gw_change *ch, void *arg)
{
	struct definition d = *(const struct definition *)arg;
	const struct sql_define *stmt = d.p->st->stmt->u.define;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_OPERATOR, d.op.id);
	struct cl_object o;

	if (!old)
		return cl_undefined(ch->arena, CL_OPERATOR, d.op.name);
	o = *old;
	d.op = o.u.op;
	for (uint32_t i = 0; i < stmt->n_attributes; i++)
		TRY(alter_attribute(&d, &stmt->attributes[i]));
	if (o.u.op.merges > d.op.merges)
		return already_set(ch->arena, "merges");
	if (o.u.op.hashes > d.op.hashes)
		return already_set(ch->arena, "hashes");
	TRY(check_attributes(&d));
	o.u.op = d.op;
	for (enum link link = COMMUTATOR; link < LINKS; link++)
		if (d.links[link])
			TRY(alter_link(ch, &d, link, &o.u.op));
	return store(ch, &o);
}

static struct err *
alter(struct gw_portal *p, const struct sql_define *stmt)
{
	const struct cl_object *o;

	(void)stmt;
	TRY(gw_define_find(p, &o));
	return gw_change_run(&p->stmt, p->arena, decide_alter,
	    &(struct definition){p, .op = o->u.op});
}

const struct gw_definable gw_operators = {
    CL_OPERATOR, find, create, .alter = alter};
