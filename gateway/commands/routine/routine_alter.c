/* ALTER, COMMENT ON and DROP of functions, procedures and aggregates. */
#include "gateway/commands/define/define.h"
#include "gateway/commands/routine/routine.h"
#include "gateway/commands/table/alter.h"
#include "gateway/commands/target.h"
#include "gateway/worker/access.h"
#include "sql/bind/member_conflict.h"
#include "sql/bind/system.h"
#include "upgrade/gateway/upgrade.h"

struct err *
gw_routine_find(struct gw_portal *p, const struct sql_signature *sig,
    enum sql_routine_word word, const struct cl_object **out)
{
	const struct cl_routine *f;
	const char *built_in;

	TRY(sql_routine_find(p->arena, &p->env, sig, word, &f, &built_in));
	if (!f)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "function %s is built in and cannot be changed", built_in);
	*out = cl_find(p->env.catalog, CL_ROUTINE, f->id);
	return NULL;
}

static struct err *
must_own(struct gw_portal *p, const struct sql_signature *sig,
    const struct cl_routine *f)
{
	return gw_must_own(&p->stmt, p->arena, f->owner,
	    sql_routine_word(p->st->stmt->u.routine->word),
	    str_c(gw_written_name(p->arena, &sig->name)));
}

static struct err *
is_aggregate(struct gw_portal *p, const struct sql_signature *sig)
{
	return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
	    "\"%s\" is an aggregate function",
	    gw_written_name(p->arena, &sig->name));
}

/* ---- ALTER ---- */

struct alter {
	struct gw_portal *p;
	const struct sql_routine *tree;
	uint32_t id;
	uint32_t schema; /* of SET SCHEMA */
	bool warned;
};

static struct err *
check_name_free(struct gw_change *ch, const struct cl_routine *f)
{
	const char *comma = "";
	struct buf b;

	if (!cl_find_name(ch->catalog, CL_ROUTINE, f->schema, f->signature))
		return NULL;
	buf_init(&b, ch->own);
	for (uint32_t i = 0; i < f->n_args; i++) {
		if (!cl_arg_is_input(&f->args[i]))
			continue;
		buf_printf(&b, "%s%s", comma,
		    ex_type_format(ch->own, f->args[i].type, -1));
		comma = ", ";
	}
	return ERR(ch->arena, ERRCODE_DUPLICATE_FUNCTION,
	    "function %.*s(%s) already exists in schema \"%.*s\"",
	    STR_FMT(f->name), buf_cstr(&b),
	    STR_FMT(sql_schema_name(ch->catalog, f->schema)));
}

static struct err *
decide_alter(struct gw_change *ch, void *arg)
{
	struct alter *x = arg;
	const struct cl_object *old = cl_find(ch->catalog, CL_ROUTINE, x->id);
	struct cl_object o;
	struct cl_routine *f = &o.u.routine;

	if (!old || (x->schema && !cl_find(ch->catalog, CL_SCHEMA, x->schema)))
		return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "the %s was dropped while the statement ran",
		    old ? "schema" : "function");
	o = *old;
	if (x->tree->action == SQL_ROUTINE_OPTIONS) {
		TRY(gw_routine_read_options(x->p, x->tree, f));
		TRY(gw_upgrade_guard_clause(
		    x->p, ch->catalog, &old->u.routine, f, &x->warned));
	} else if (x->schema != f->schema) {
		if (x->schema)
			f->schema = x->schema;
		else
			f->name = str_c(x->tree->to);
		cl_routine_sign(ch->own, f);
		TRY(check_name_free(ch, f));
		TRY(sql_member_name_free(
		    ch->arena, &x->p->env, ch->catalog, &o));
	}
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
find_new_schema(struct alter *x, const struct cl_routine *f)
{
	struct gw_portal *p = x->p;
	const char *to = x->tree->to;

	if (f->schema == CL_SCHEMA_TEMP || strcmp(to, "pg_temp") == 0 ||
	    strcmp(to, SQL_TEMP_SCHEMA_NAME) == 0)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot move objects into or out of temporary schemas");
	return gw_creation_schema(p,
	    &(struct sql_name){
		.schema = to, .name = arena_cstr(p->arena, f->name)},
	    false, &x->schema);
}

static struct err *
set_owner(struct gw_portal *p, const struct sql_routine *tree,
    const struct cl_object *o)
{
	uint32_t role;

	TRY(gw_new_owner(p, tree->to, tree->special, &role));
	if (role == o->u.routine.owner)
		return NULL;
	TRY(gw_may_give(p, o, role));
	return gw_ddl_set_owner(&p->stmt, p->arena, o, role);
}

struct err *
gw_util_alter_routine(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_routine *tree = p->st->stmt->u.routine;
	struct alter x = {.p = p, .tree = tree};
	const struct cl_object *o = NULL;
	const struct cl_routine *f;

	(void)s;
	TRY(gw_routine_find(p, tree->signatures, tree->word, &o));
	f = &o->u.routine;
	x.id = o->id;
	TRY(must_own(p, tree->signatures, f));
	switch (tree->action) {
	case SQL_ROUTINE_COMMENT:
		return gw_ddl_comment(&p->stmt, p->arena,
		    &(struct gw_target){.object = o},
		    tree->to ? str_c(tree->to) : STR_NONE);
	case SQL_ROUTINE_OWNER:
		return set_owner(p, tree, o);
	case SQL_ROUTINE_SCHEMA:
		TRY(find_new_schema(&x, f));
		break;
	case SQL_ROUTINE_RENAME:
		if (f->schema != CL_SCHEMA_TEMP)
			TRY(gw_may(&p->stmt, p->arena, CL_SCHEMA, f->schema,
			    CL_CREATE));
		break;
	case SQL_ROUTINE_OPTIONS:
		if (f->form == CL_AGGREGATE)
			return is_aggregate(p, tree->signatures);
		break;
	}
	return gw_change_run(&p->stmt, p->arena, decide_alter, &x);
}

/* ---- DROP ---- */

/* PostgreSQL repeats the types as the grammar spells them. */
static void
notice_skipped(
    struct gw_portal *p, const struct sql_signature *sig, const struct err *e)
{
	const char *comma = "";
	struct buf b;

	if (!err_is(e, ERRCODE_UNDEFINED_FUNCTION)) {
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION, "%s, skipping",
		    e->message);
		return;
	}
	buf_init(&b, p->arena);
	for (uint32_t i = 0; i < sig->n_args; i++) {
		const struct sql_typename *t = sig->args[i].type;

		if (!sig->args[i].in)
			continue;
		buf_printf(&b, "%s%s%s", comma,
		    gw_written_name(p->arena, &t->name), t->dims ? "[]" : "");
		comma = ",";
	}
	gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "%s %s(%s) does not exist, skipping",
	    sql_routine_word(p->st->stmt->u.routine->word),
	    gw_written_name(p->arena, &sig->name), buf_cstr(&b));
}

/* *out is NULL if IF EXISTS skips the routine. */
static struct err *
find_dropped(struct gw_portal *p, const struct sql_signature *sig,
    const struct cl_routine **out)
{
	const struct sql_routine *tree = p->st->stmt->u.routine;
	const struct cl_object *schema;
	const char *built_in;
	struct err *e = sql_routine_find(
	    p->arena, &p->env, sig, tree->word, out, &built_in);

	if (e && tree->if_exists &&
	    (err_is(e, ERRCODE_UNDEFINED_FUNCTION) ||
		err_is(e, ERRCODE_UNDEFINED_OBJECT) ||
		err_is(e, ERRCODE_INVALID_SCHEMA_NAME))) {
		notice_skipped(p, sig, e);
		return NULL;
	}
	TRY(e);
	if (!*out)
		return ERR(p->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		    "cannot drop function %s because it is required by the "
		    "database system",
		    built_in);
	if (tree->word == SQL_WORD_FUNCTION && (*out)->form == CL_AGGREGATE)
		return err_hint(is_aggregate(p, sig),
		    "Use DROP AGGREGATE to drop aggregate functions.");
	schema = cl_find(p->env.catalog, CL_SCHEMA, (*out)->schema);
	return schema && !cl_id_is_temp(schema->id) && gw_target_owns(p, schema)
		   ? NULL
		   : must_own(p, sig, *out);
}

struct err *
gw_util_drop_routine(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_routine *tree = p->st->stmt->u.routine;
	uint32_t *ids = NEW_N(p->arena, uint32_t, tree->n_signatures);
	struct str *names = NEW_N(p->arena, struct str, tree->n_signatures);
	struct err *notice = NULL;
	struct gw_drop d = {.kind = CL_ROUTINE,
	    .env = &p->env,
	    .ids = ids,
	    .names = names,
	    .if_exists = tree->if_exists,
	    .cascade = tree->cascade,
	    .notice = &notice};

	for (uint32_t i = 0; i < tree->n_signatures; i++) {
		const struct cl_routine *f;

		TRY(find_dropped(p, &tree->signatures[i], &f));
		if (!f)
			continue;
		ids[d.n] = f->id;
		names[d.n++] = f->name;
	}
	if (d.n)
		TRY(gw_drop_and_rebuild(p, d));
	if (notice)
		gw_session_notice(s, notice);
	return NULL;
}
