/* CREATE TRIGGER: checks a definition against its relation and function. */
#include "cluster/oid.h"
#include "cluster/privilege.h"
#include "expr/extension/moddatetime/moddatetime.h"
#include "gateway/commands/routine/trigger.h"
#include "gateway/commands/target.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "sql/access/need.h"
#include "sql/bind/extension.h"
#include "sql/bind/new_names.h"
#include "sql/bind/system.h"
#include "sql/constraint/deferred_trigger.h"
#include "sql/routine/trigger_bind.h"

#define ROW_EVENTS (CL_TRIGGER_INSERT | CL_TRIGGER_UPDATE | CL_TRIGGER_DELETE)

struct creating {
	struct gw_portal *p;
	const struct sql_create_trigger *tree;
	/* Of one try. */
	struct arena *a;
	struct sql_env env;
	const struct cl_object *on;
	const struct cl_table *table;
	struct cl_trigger trigger;
};

static struct err *
unsupported(const struct creating *x, const char *message)
{
	return ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED, "%s", message);
}

static struct err *
invalid(const struct creating *x, const char *message)
{
	return ERR(x->a, ERRCODE_INVALID_OBJECT_DEFINITION, "%s", message);
}

static struct err *
wrong_kind(const struct creating *x, const char *kind, const char *detail)
{
	return err_detail(ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE, "\"%s\" is a %s",
			      x->tree->table.name, kind),
	    "%s", detail);
}

/* ---- the relation ---- */

static struct err *
check_relation(const struct creating *x)
{
	const struct cl_table *t = x->table;
	uint32_t type = x->tree->type;

	if (x->on->kind == CL_VIEW && type & CL_TRIGGER_ROW &&
	    !(type & CL_TRIGGER_INSTEAD))
		return wrong_kind(x, "view",
		    "Views cannot have row-level BEFORE or AFTER triggers.");
	if (x->on->kind == CL_VIEW && type & CL_TRIGGER_TRUNCATE)
		return wrong_kind(
		    x, "view", "Views cannot have TRUNCATE triggers.");
	if (x->on->kind == CL_TABLE && type & CL_TRIGGER_INSTEAD)
		return wrong_kind(
		    x, "table", "Tables cannot have INSTEAD OF triggers.");
	if (t->open)
		return unsupported(x, "open tables cannot have triggers");
	if (t->series.window_us)
		return unsupported(
		    x, "time-series tables cannot have triggers");
	return NULL;
}

static struct err *
find_relation(struct creating *x)
{
	const struct sql_create_trigger *tree = x->tree;
	const struct cl_object *other;

	TRY(gw_without_position(sql_find_command_relation(
	    x->a, &x->env, &tree->table, false, &x->on)));
	if (x->on->kind != CL_VIEW &&
	    (x->on->kind != CL_TABLE || x->on->u.table.query))
		return err_detail(ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
				      "relation \"%s\" cannot have triggers",
				      tree->table.name),
		    "This operation is not supported for %s.",
		    x->on->kind == CL_TABLE ? "materialized views"
					    : gw_kind_plural(x->on->kind));
	x->table = sql_trigger_relation(x->a, x->on);
	x->trigger.relation = cl_object_oid(x->on);
	TRY(check_relation(x));
	TRY(cl_require(x->a, x->env.catalog, x->env.role, x->on->kind,
	    x->on->id, CL_TRIGGER_PRIVILEGE));
	if (!tree->referenced.name)
		return NULL;
	TRY(gw_without_position(sql_find_command_relation(
	    x->a, &x->env, &tree->referenced, false, &other)));
	x->trigger.referenced = cl_object_oid(other);
	return cl_require(x->a, x->env.catalog, x->env.role, other->kind,
	    other->id, CL_TRIGGER_PRIVILEGE);
}

/* The trigger is copied to the partitions, where it runs on their rows. */
static struct err *
check_partitions(const struct creating *x, uint32_t oid)
{
	const struct cl_table *part;
	size_t at = 0;

	while (x->tree->type & CL_TRIGGER_ROW &&
	       (part = cl_partition_each(x->env.catalog, oid, &at))) {
		TRY(cl_require(x->a, x->env.catalog, x->env.role, CL_TABLE,
		    part->id, CL_TRIGGER_PRIVILEGE));
		TRY(check_partitions(x, cl_table_oid(part)));
	}
	return NULL;
}

/* ---- clauses ---- */

static struct err *
check_type(const struct creating *x)
{
	const struct sql_create_trigger *tree = x->tree;

	if (tree->type & CL_TRIGGER_TRUNCATE && tree->type & CL_TRIGGER_ROW)
		return unsupported(
		    x, "TRUNCATE FOR EACH ROW triggers are not supported");
	if (tree->n_args > CL_TRIGGER_ARGS_MAX)
		return ERR(x->a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "a trigger can have at most %u arguments",
		    CL_TRIGGER_ARGS_MAX);
	if (!(tree->type & CL_TRIGGER_INSTEAD))
		return NULL;
	if (!(tree->type & CL_TRIGGER_ROW))
		return unsupported(
		    x, "INSTEAD OF triggers must be FOR EACH ROW");
	if (tree->when)
		return unsupported(
		    x, "INSTEAD OF triggers cannot have WHEN conditions");
	if (tree->n_columns)
		return unsupported(
		    x, "INSTEAD OF triggers cannot have column lists");
	return NULL;
}

static struct err *
check_has_transitions(const struct creating *x)
{
	uint32_t type = x->tree->type, events = type & ROW_EVENTS;

	if (x->on->kind == CL_VIEW)
		return wrong_kind(x, "view",
		    "Triggers on views cannot have transition tables.");
	if (type & CL_TRIGGER_ROW && x->table->partitioning.strategy)
		return err_detail(
		    ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
			"\"%s\" is a partitioned table", x->tree->table.name),
		    "ROW triggers with transition tables are not supported on "
		    "partitioned tables.");
	if (type & CL_TRIGGER_ROW && x->table->partitioning.parent)
		return unsupported(x, "ROW triggers with transition tables are "
				      "not supported on partitions");
	if (type & CL_TRIGGER_ROW && x->table->n_parents)
		return unsupported(x, "ROW triggers with transition tables are "
				      "not supported on inheritance children");
	if (type & CL_TRIGGER_BEFORE)
		return invalid(x, "transition table name can only be specified "
				  "for an AFTER trigger");
	if (type & CL_TRIGGER_TRUNCATE)
		return unsupported(x,
		    "TRUNCATE triggers with transition tables "
		    "are not supported");
	if (events & (events - 1))
		return unsupported(x, "transition tables cannot be specified "
				      "for triggers with more than one event");
	if (x->tree->n_columns)
		return unsupported(x, "transition tables cannot be specified "
				      "for triggers with column lists");
	return NULL;
}

static struct err *
read_transition(struct creating *x, const struct sql_transition *r)
{
	struct cl_trigger *t = &x->trigger;
	struct str *name = r->is_new ? &t->new_table : &t->old_table;
	const char *word = r->is_new ? "NEW" : "OLD";

	if (!r->is_table)
		return err_hint(unsupported(x, "ROW variable naming in the "
					       "REFERENCING clause is not "
					       "supported"),
		    "Use OLD TABLE or NEW TABLE for naming transition tables.");
	TRY(check_has_transitions(x));
	if (t->type & (r->is_new ? CL_TRIGGER_DELETE : CL_TRIGGER_INSERT))
		return invalid(
		    x, arena_printf(x->a,
			   "%s TABLE can only be specified for %s or UPDATE "
			   "trigger",
			   word, r->is_new ? "an INSERT" : "a DELETE"));
	if (name->len)
		return invalid(x, arena_printf(x->a,
				      "%s TABLE cannot be specified multiple "
				      "times",
				      word));
	*name = str_c(r->name);
	if (str_eq(t->old_table, t->new_table))
		return invalid(
		    x, "OLD TABLE name and NEW TABLE name cannot be the same");
	return NULL;
}

static struct err *
read_columns(struct creating *x)
{
	const struct sql_create_trigger *tree = x->tree;
	uint32_t *ids = NEW_N(x->a, uint32_t, tree->n_columns + 1);

	for (uint32_t i = 0; i < tree->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column(x->table, str_c(tree->columns[i]));

		if (!c)
			return ERR(x->a, ERRCODE_UNDEFINED_COLUMN,
			    "column \"%s\" of relation \"%s\" does not exist",
			    tree->columns[i], tree->table.name);
		for (uint32_t k = 0; k < i; k++)
			if (ids[k] == c->id)
				return ERR(x->a, ERRCODE_DUPLICATE_COLUMN,
				    "column \"%s\" specified more than once",
				    tree->columns[i]);
		ids[i] = c->id;
	}
	x->trigger.columns = ids;
	x->trigger.n_columns = tree->n_columns;
	return NULL;
}

/* ---- the function ---- */

static const struct cl_routine *
without_inputs(const struct cl_catalog *c, uint32_t schema, const char *name)
{
	const struct cl_routine *f;
	size_t at = 0;

	while ((f = cl_routine_each(c, schema, str_c(name), &at))) {
		uint32_t inputs = 0;

		for (uint32_t i = 0; i < f->n_args; i++)
			inputs += cl_arg_is_input(&f->args[i]);
		if (!inputs)
			break;
	}
	return f;
}

static struct err *
find_function(struct creating *x)
{
	const struct sql_name *n = &x->tree->function;
	const struct cl_catalog *c = x->env.catalog;
	const char *written =
	    n->schema ? arena_printf(x->a, "%s.%s", n->schema, n->name)
		      : n->name;
	uint32_t schema =
	    n->schema ? sql_schema_id(c, x->env.database, str_c(n->schema)) : 0;
	const uint32_t built_in = sql_builtin_trigger_oid(n->name);
	const struct ex_extension *extension =
	    strcmp(n->name, "moddatetime") == 0
		? sql_extension_of(ex_func(EX_FN_MODDATETIME))
		: NULL;
	uint32_t rank = built_in || extension
			    ? sql_member_rank(&x->env, extension, n->schema)
			    : 0;
	const struct cl_routine *f = NULL;

	TRY(sql_check_database(x->a, &x->env, n));
	if (n->schema && !schema)
		return ERR(x->a, ERRCODE_INVALID_SCHEMA_NAME,
		    "schema \"%s\" does not exist", n->schema);
	if (schema) {
		TRY(sql_require_schema(x->a, &x->env, schema));
		f = without_inputs(c, schema, n->name);
	}
	if (rank && sql_function_yields(&x->env, str_c(n->name), built_in,
			(const uint32_t[1]){0}, 0))
		rank = UINT32_MAX;
	for (uint32_t i = 0; !schema && !f && i < x->env.n_path; i++)
		if (x->env.path[i] != CL_SCHEMA_TEMP &&
		    (!rank || i + 2 <= rank))
			f = without_inputs(c, x->env.path[i], n->name);
	if (f && rank && extension &&
	    f->schema == sql_member_schema(&x->env, extension) &&
	    !sql_counts_as_own(&x->env, f->owner))
		f = NULL;
	if (!f && rank && !extension) {
		x->trigger.routine = built_in;
		return NULL;
	}
	if (!f && rank) {
		x->trigger.routine = EX_MODDATETIME_ROUTINE;
		x->trigger.extension =
		    sql_extension_installed(&x->env, extension)->id;
		return NULL;
	}
	if (!f)
		return ERR(x->a, ERRCODE_UNDEFINED_FUNCTION,
		    "function %s() does not exist", written);
	TRY(cl_require(x->a, c, x->env.role, CL_ROUTINE, f->id, CL_EXECUTE));
	x->trigger.routine = f->id;
	return f->returns == EX_TRIGGER && !f->returns_set
		   ? NULL
		   : invalid(x,
			 arena_printf(x->a,
			     "function %s must return type trigger", written));
}

/* ---- the statement ---- */

static struct err *
define(struct creating *x)
{
	const struct sql_create_trigger *tree = x->tree;
	struct str *args = NEW_N(x->a, struct str, tree->n_args + 1);
	struct cl_stored_sql *when = NEW(x->a, struct cl_stored_sql);

	for (uint32_t i = 0; i < tree->n_args; i++)
		args[i] = str_c(tree->args[i]);
	x->trigger = (struct cl_trigger){.name = str_c(tree->name),
	    .type = tree->type,
	    .n_args = tree->n_args,
	    .args = args,
	    .when = tree->when ? when : NULL,
	    .constraint = tree->constraint,
	    .deferrable = tree->deferrable,
	    .initially_deferred = tree->initially_deferred};
	TRY(find_relation(x));
	TRY(check_partitions(x, x->trigger.relation));
	TRY(check_type(x));
	for (uint32_t i = 0; i < tree->n_transitions; i++)
		TRY(read_transition(x, &tree->transitions[i]));
	if (tree->when)
		TRY(sql_when_define(
		    x->a, &x->env, x->table, tree->type, tree->when, when));
	TRY(find_function(x));
	return read_columns(x);
}

/* The definition is checked against the snapshot of each try. */
static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct creating *x = arg;
	struct cl_object o = {.kind = CL_TRIGGER};

	x->env = x->p->env;
	x->env.catalog = ch->catalog;
	TRY(define(x));
	o.id = cl_id_is_temp(x->on->id) ? CL_ID_TEMP_END - 1 : 0;
	o.u.trigger = x->trigger;
	TRY(gw_dependencies_check(x->a, ch->catalog, &o));
	return gw_trigger_store(ch, &x->trigger, x->tree->replace);
}

struct err *
gw_util_create_trigger(struct gw_session *s, struct gw_portal *p)
{
	struct creating x = {
	    .p = p, .tree = p->st->stmt->u.create_trigger, .a = p->arena};

	(void)s;
	return gw_change_run(&p->stmt, p->arena, decide, &x);
}
