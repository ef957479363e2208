/* pg_trigger, pg_get_triggerdef, and the triggers in information_schema. */
#include "gateway/system/pg_catalog/triggers.h"

#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "cluster/privilege.h"
#include "expr/extension/moddatetime/moddatetime.h"
#include "gateway/system/acl.h"
#include "gateway/system/describing.h"
#include "gateway/system/information_schema/standard.h"
#include "sql/bind/extension.h"
#include "sql/bind/user_type.h"
#include "sql/constraint/deferred_trigger.h"
#include "sql/routine/signature.h"
#include "sql/routine/trigger_bind.h"

/* In the order in which definitions list them. */
static const struct {
	uint32_t bit;
	const char *name;
} events[] = {{CL_TRIGGER_INSERT, "INSERT"}, {CL_TRIGGER_DELETE, "DELETE"},
    {CL_TRIGGER_UPDATE, "UPDATE"}, {CL_TRIGGER_TRUNCATE, "TRUNCATE"}};

/* The table or view of a trigger, or NULL if the session does not see it. */
static const struct cl_object *
gw_trigger_relation(const struct sql_env *env, const struct cl_object *trigger)
{
	const struct cl_object *o =
	    cl_relation_by_oid(env->catalog, trigger->u.trigger.relation);

	return o && gw_schema_is_local(env, o->kind == CL_VIEW
						? o->u.view.schema
						: o->u.table.schema)
		   ? o
		   : NULL;
}

const char *
gw_trigger_constraint_text(const struct cl_catalog *c, uint32_t oid)
{
	const struct cl_object *o = cl_find(c, CL_TRIGGER, oid - 1);

	if (!o || !o->u.trigger.constraint)
		return NULL;
	if (o->u.trigger.initially_deferred)
		return "TRIGGER DEFERRABLE INITIALLY DEFERRED";
	return o->u.trigger.deferrable ? "TRIGGER DEFERRABLE" : "TRIGGER";
}

/* ---- definitions ---- */

static const char *
timing_of(const struct cl_trigger *t)
{
	return t->type & CL_TRIGGER_BEFORE    ? "BEFORE"
	       : t->type & CL_TRIGGER_INSTEAD ? "INSTEAD OF"
					      : "AFTER";
}

static const char *
level_of(const struct cl_trigger *t)
{
	return t->type & CL_TRIGGER_ROW ? "ROW" : "STATEMENT";
}

static const char *
action_of(const struct sql_print *p, const struct cl_trigger *t)
{
	const struct cl_catalog *c = p->env->catalog;
	const struct cl_object *o = cl_find(c, CL_ROUTINE, t->routine);
	const struct cl_routine *f = o ? &o->u.routine : NULL;
	struct buf b;

	buf_init(&b, p->arena);
	buf_printf(&b, "EXECUTE FUNCTION %s(",
	    t->extension ? sql_member_routine_name(
			       p->arena, p->env, EX_REGPROC, EX_FN_MODDATETIME)
	    : !f ? sql_builtin_trigger_name(t->routine)
	    : sql_routine_is_visible(p->env, f)
		? sql_print_ident(p->arena, f->name)
		: gw_qualified_name(p->arena, c, f->schema, f->name));
	for (uint32_t i = 0; i < t->n_args; i++)
		buf_printf(&b, "%s%s", i ? ", " : "",
		    sql_print_literal(p->arena, t->args[i]));
	buf_printf(&b, ")");
	return buf_cstr(&b);
}

static void
add_events(struct buf *b, struct arena *a, const struct cl_table *table,
    const struct cl_trigger *t)
{
	const char *separator = " ";

	for (size_t i = 0; i < sizeof events / sizeof *events; i++) {
		if (!(t->type & events[i].bit))
			continue;
		buf_printf(b, "%s%s", separator, events[i].name);
		separator = " OR ";
		for (uint32_t k = 0;
		     events[i].bit == CL_TRIGGER_UPDATE && k < t->n_columns;
		     k++)
			buf_printf(b, "%s%s", k ? ", " : " OF ",
			    sql_print_ident(
				a, cl_table_column_id(table, t->columns[k])
				       ->name));
	}
}

static void
add_clauses(
    struct buf *b, const struct sql_print *p, const struct cl_trigger *t)
{
	const struct cl_catalog *c = p->env->catalog;
	const struct cl_object *from =
	    t->referenced ? cl_relation_by_oid(c, t->referenced) : NULL;

	if (from)
		buf_printf(
		    b, "FROM %s ", sql_object_name(p->arena, c, p->env, from));
	if (t->constraint)
		buf_printf(b, "%sDEFERRABLE INITIALLY %s ",
		    t->deferrable ? "" : "NOT ",
		    t->initially_deferred ? "DEFERRED" : "IMMEDIATE");
	if (t->old_table.len || t->new_table.len)
		buf_printf(b, "REFERENCING ");
	if (t->old_table.len)
		buf_printf(b, "OLD TABLE AS %s ",
		    sql_print_ident(p->arena, t->old_table));
	if (t->new_table.len)
		buf_printf(b, "NEW TABLE AS %s ",
		    sql_print_ident(p->arena, t->new_table));
}

DEFINITION_BODY(get_triggerdef)
{
	struct gw_caller call;
	struct sql_print p = {ctx->arena, &call.env, n == 2 && args[1].u.b};
	const struct cl_object *o, *on;
	const struct cl_table *table;
	const struct cl_trigger *t;
	struct str when;
	struct buf b;

	TRY(gw_caller_of(ctx, &call));
	o = cl_find(call.catalog, CL_TRIGGER, (uint32_t)args[0].u.i);
	on = o ? gw_trigger_relation(&call.env, o) : NULL;
	out->null = !on;
	if (!on)
		return NULL;
	t = &o->u.trigger;
	table = sql_trigger_relation(p.arena, on);
	buf_init(&b, p.arena);
	buf_printf(&b, "CREATE %sTRIGGER %s %s",
	    t->constraint ? "CONSTRAINT " : "",
	    sql_print_ident(p.arena, t->name), timing_of(t));
	add_events(&b, p.arena, table, t);
	buf_printf(&b, " ON %s ",
	    p.pretty ? sql_object_name(p.arena, call.catalog, &call.env, on)
		     : gw_qualified_name(
			   p.arena, call.catalog, table->schema, table->name));
	add_clauses(&b, &p, t);
	buf_printf(&b, "FOR EACH %s ", level_of(t));
	if (t->when) {
		TRY(sql_print_when(&p, table, t->when, &when));
		buf_printf(&b, "WHEN (%.*s) ", STR_FMT(when));
	}
	buf_printf(&b, "%s", action_of(&p, t));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

BODY(only_as_trigger)
{
	(void)args;
	(void)n;
	(void)out;
	return ERR(ctx->arena, ERRCODE_TRIGGER_PROTOCOL_VIOLATED,
	    "trigger functions can only be called as triggers");
}

static const struct ex_func funcs[] = {
    FN_STABLE(1662, "pg_get_triggerdef", get_triggerdef, EX_TEXT, EX_OID),
    FN_STABLE(
	2730, "pg_get_triggerdef", get_triggerdef, EX_TEXT, EX_OID, EX_BOOL),
    FN_STABLE(SQL_SUPPRESS_REDUNDANT_UPDATES,
	"suppress_redundant_updates_trigger", only_as_trigger, EX_TRIGGER),
    FN_STABLE(SQL_TSVECTOR_UPDATE, "tsvector_update_trigger", only_as_trigger,
	EX_TRIGGER),
    FN_STABLE(SQL_TSVECTOR_UPDATE_COLUMN, "tsvector_update_trigger_column",
	only_as_trigger, EX_TRIGGER),
};
GW_FUNCTIONS(triggers);

/* ---- relations ---- */

typedef struct err *trigger_fn(struct gw_fill *f, const struct cl_table *table,
    const struct cl_trigger *t);

static struct err *
visit_trigger(struct gw_fill *f, const struct cl_object *o, trigger_fn *fn)
{
	const struct cl_object *on = gw_trigger_relation(f->env, o);

	return on ? fn(f, sql_trigger_relation(f->arena, on), &o->u.trigger)
		  : NULL;
}

/* A key is the name or OID of the trigger's relation. */
static struct err *
each_trigger(struct gw_fill *f, trigger_fn *fn)
{
	struct gw_candidates list;
	const struct cl_object *o;

	if (!f->key && !f->schemas) {
		for (size_t at = 0; (o = cl_each(f->catalog, CL_TRIGGER, &at));)
			TRY(visit_trigger(f, o, fn));
		return NULL;
	}
	list = gw_candidates(f);
	for (uint32_t i = 0; i < list.n; i++)
		for (size_t at = 0; (o = cl_linked(f->catalog, CL_LINK_TRIGGERS,
					 cl_object_oid(list.items[i]), &at));)
			TRY(visit_trigger(f, o, fn));
	return NULL;
}

static struct err *
emit_trigger(
    struct gw_fill *f, const struct cl_table *table, const struct cl_trigger *t)
{
	uint32_t *attnums = NEW_N(f->scratch, uint32_t, t->n_columns + 1);
	struct buf args;

	buf_init(&args, f->scratch);
	for (uint32_t i = 0; i < t->n_args; i++) {
		buf_str(&args, t->args[i]);
		buf_u8(&args, 0);
	}
	for (uint32_t i = 0; i < t->n_columns; i++)
		attnums[i] = gw_attnum(table, t->columns[i]);
	gw_set_int(f, "oid", t->id);
	gw_set_int(f, "tgrelid", t->relation);
	gw_set_int(f, "tgparentid", t->inherited_from);
	gw_set_str(f, "tgname", t->name);
	gw_set_int(f, "tgfoid", t->extension ? EX_FN_MODDATETIME : t->routine);
	gw_set_int(f, "tgtype", t->type);
	gw_set_char(f, "tgenabled", t->enabled ? (char)t->enabled : 'O');
	gw_set_int(f, "tgconstrrelid", t->referenced);
	gw_set_int(f, "tgconstraint", gw_trigger_constraint_oid(t));
	gw_set_bool(f, "tgdeferrable", t->deferrable);
	gw_set_bool(f, "tginitdeferred", t->initially_deferred);
	gw_set_int(f, "tgnargs", t->n_args);
	gw_set_ints(f, "tgattr", attnums, t->n_columns);
	gw_set_str(f, "tgargs", buf_view(&args));
	if (t->when)
		gw_set_tree(f, "tgqual", "WHEN", t->id, 0);
	if (t->old_table.len)
		gw_set_str(f, "tgoldtable", t->old_table);
	if (t->new_table.len)
		gw_set_str(f, "tgnewtable", t->new_table);
	return gw_emit(f);
}

static struct err *
fill_trigger(struct gw_fill *f)
{
	return each_trigger(f, emit_trigger);
}

/* The standard views show a table's triggers to roles that may change it. */
static bool
may_change(const struct gw_fill *f, const struct cl_table *table)
{
	const struct cl_object *o = cl_relation_by_id(f->catalog, table->id);
	const uint32_t rights[] = {CL_INSERT, CL_UPDATE, CL_DELETE, CL_TRUNCATE,
	    CL_REFERENCES, CL_TRIGGER_PRIVILEGE};

	for (size_t i = 0; i < sizeof rights / sizeof *rights; i++)
		if (cl_may(f->catalog, f->env->role, o->kind, o->id, rights[i]))
			return true;
	return gw_acts_for(f->env, table->owner);
}

static void
set_names(
    struct gw_fill *f, const struct cl_table *table, const struct cl_trigger *t)
{
	static const char *const object[] = {"event_object_catalog",
	    "event_object_schema", "event_object_table"};

	GW_SET_NAME(f, "trigger", table->schema, t->name);
	gw_set_name(f, object, table->schema, table->name);
}

/* The place among the triggers of the same event, timing and level. */
static uint32_t
order_of(const struct cl_catalog *c, const struct cl_trigger *t, uint32_t event)
{
	const uint32_t like =
	    CL_TRIGGER_ROW | CL_TRIGGER_BEFORE | CL_TRIGGER_INSTEAD | event;
	const struct cl_trigger *other;
	uint32_t n = 0;

	for (size_t at = 0; (other = cl_trigger_each(c, t->relation, &at));)
		n += (other->type & like) == (t->type & like) &&
		     str_cmp(other->name, t->name) <= 0;
	return n;
}

static struct err *
emit_events(
    struct gw_fill *f, const struct cl_table *table, const struct cl_trigger *t)
{
	struct sql_print p = {f->scratch, f->env, false};
	struct str when;

	for (size_t i = 0; i < sizeof events / sizeof *events; i++) {
		if (!(t->type & events[i].bit & ~CL_TRIGGER_TRUNCATE) ||
		    !may_change(f, table))
			continue;
		set_names(f, table, t);
		gw_set_text(f, "event_manipulation", events[i].name);
		gw_set_int(
		    f, "action_order", order_of(f->catalog, t, events[i].bit));
		if (t->when && gw_acts_for(f->env, table->owner)) {
			TRY(sql_print_when(&p, table, t->when, &when));
			gw_set_str(f, "action_condition", when);
		}
		gw_set_text(f, "action_statement", action_of(&p, t));
		gw_set_text(f, "action_orientation", level_of(t));
		gw_set_text(f, "action_timing", timing_of(t));
		if (t->old_table.len)
			gw_set_str(
			    f, "action_reference_old_table", t->old_table);
		if (t->new_table.len)
			gw_set_str(
			    f, "action_reference_new_table", t->new_table);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_events(struct gw_fill *f)
{
	return each_trigger(f, emit_events);
}

static struct err *
emit_columns(
    struct gw_fill *f, const struct cl_table *table, const struct cl_trigger *t)
{
	for (uint32_t i = 0; i < t->n_columns && may_change(f, table); i++) {
		set_names(f, table, t);
		gw_set_str(f, "event_object_column",
		    cl_table_column_id(table, t->columns[i])->name);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_columns(struct gw_fill *f)
{
	return each_trigger(f, emit_columns);
}

#define EVENT_OBJECT                                                           \
	"event_object_catalog name, event_object_schema name@, "               \
	"event_object_table name*, "

static const struct gw_relation relations[] = {
    {GW_TABLE(GW_PG_TRIGGER, "pg_trigger", 10037, 10036), .fill = fill_trigger,
	.rows = 1000,
	.columns = "oid oid!, tgrelid oid!*, tgparentid oid!, tgname name!, "
		   "tgfoid oid!, tgtype int2!, tgenabled char!, "
		   "tgisinternal bool!, tgconstrrelid oid!, "
		   "tgconstrindid oid!, tgconstraint oid!, "
		   "tgdeferrable bool!, tginitdeferred bool!, tgnargs int2!, "
		   "tgattr int2vector!, tgargs bytea!, tgqual pg_node_tree, "
		   "tgoldtable name, tgnewtable name"},
    {.oid = 13435,
	.schema = INFORMATION,
	.name = "triggered_update_columns",
	.fill = fill_columns,
	.columns =
	    IN_SCHEMA("trigger") EVENT_OBJECT "event_object_column name"},
    {.oid = 13440,
	.schema = INFORMATION,
	.name = "triggers",
	.fill = fill_events,
	.columns = IN_SCHEMA(
	    "trigger") "event_manipulation varchar, " EVENT_OBJECT
		       "action_order int4, action_condition varchar, "
		       "action_statement varchar, action_orientation varchar, "
		       "action_timing varchar, action_reference_old_table "
		       "name, "
		       "action_reference_new_table name, "
		       "action_reference_old_row name, "
		       "action_reference_new_row name, created timestamptz"},
};
GW_RELATIONS(triggers);
