/* Describes a finished command to its event triggers. */
#include <ctype.h>

#include "cluster/catalog_link.h"
#include "gateway/routine/event.h"
#include "gateway/schema/journal.h"
#include "gateway/system/address.h"
#include "sql/ast/ast_define.h"
#include "sql/ast/ast_grant.h"
#include "sql/bind/large_object.h"
#include "sql/bind/user_type.h"
#include "sql/routine/signature.h"

#define COMMAND_COLUMNS 9
#define DROPPED_COLUMNS 12

struct report {
	struct gw_portal *p;
	const struct gw_journal *journal;
	struct arena *scratch;
	struct gw_row_list *rows;
};

static struct val
text(const char *s)
{
	return gw_text_or_null(str_c(s));
}

static void
add_row(struct report *r, struct val *row)
{
	for (uint32_t i = 0; i < r->rows->width; i++)
		row[i] = val_copy(r->p->arena, row[i]);
	gw_row_list_add(r->p->arena, r->rows, row);
}

static const struct cl_object *
object_in(const struct cl_catalog *c, struct gw_journal_entry e)
{
	return c && e.oid ? gw_object_by_oid(c, e.kind, e.oid) : NULL;
}

static struct gw_addresses
addresses_now(struct report *r, const struct cl_object *o)
{
	return gw_addresses_of(r->scratch, &r->p->env, o);
}

/* ---- the subject ---- */

static const struct cl_object *
find_named(struct gw_portal *p, const struct sql_name *name, bool type)
{
	const struct cl_object *o;
	uint32_t oid;

	if (!type)
		return sql_find_relation(p->arena, &p->env, name, &o) ? NULL
								      : o;
	return sql_user_type_find(p->arena, &p->env, name, &oid)
		   ? NULL
		   : sql_type_object(p->env.catalog, oid);
}

static struct gw_target
renamed(struct gw_portal *p, const struct sql_rename *r)
{
	struct gw_target t = {.name = str_c(r->to)};

	if (r->object == SQL_OBJ_SCHEMA || r->object == SQL_OBJ_TRIGGER)
		return t;
	t.object = find_named(p, &r->name,
	    r->object == SQL_OBJ_TYPE || r->object == SQL_OBJ_DOMAIN ||
		r->holder == SQL_OBJ_TYPE);
	if (r->part)
		t.part = r->object == SQL_OBJ_COLUMN ? GW_TARGET_COLUMN
						     : GW_TARGET_CHECK;
	return t;
}

void
gw_event_find_subject(struct gw_portal *p)
{
	const struct sql_stmt *s = p->st->stmt;
	struct gw_target t = {0};
	const struct cl_routine *f;
	const char *built_in;

	if (s->kind == SQL_STMT_ALTER_TABLE)
		t.object = find_named(p, &s->u.alter_table.table,
		    s->u.alter_table.object == SQL_OBJ_TYPE);
	else if (s->kind == SQL_STMT_ALTER_TYPE)
		t.object = find_named(p, &s->u.alter_type->name, true);
	else if (s->kind == SQL_STMT_ALTER_SEQUENCE)
		t.object = find_named(p, &s->u.sequence.name, false);
	else if (s->kind == SQL_STMT_REFRESH)
		t.object = find_named(p, &s->u.refresh.view, false);
	else if (s->kind == SQL_STMT_RENAME)
		t = renamed(p, &s->u.rename);
	else if (s->kind == SQL_STMT_ALTER_FUNCTION &&
		 !sql_routine_find(p->arena, &p->env, s->u.routine->signatures,
		     s->u.routine->word, &f, &built_in) &&
		 f)
		t.object = cl_find(p->env.catalog, CL_ROUTINE, f->id);
	if (t.object)
		gw_journal_subject(&p->stmt, &t);
}

static const struct gw_address *
named_part(struct report *r, struct gw_journal_entry e)
{
	const struct gw_journal *j = r->journal;
	struct gw_addresses all =
	    addresses_now(r, object_in(r->p->env.catalog, e));

	for (uint32_t i = 0; i < all.n; i++) {
		const struct gw_address *x = &all.items[i];

		if (str_eq(x->label, j->part_name) &&
		    (j->part == GW_TARGET_COLUMN
			    ? x->attnum != 0
			    : x->catalog == GW_PG_CONSTRAINT))
			return x;
	}
	return NULL;
}

/* Returns the address that the command means of those that an object has. */
static const struct gw_address *
named_whole(struct report *r, struct gw_journal_entry e)
{
	const struct cl_object *o = object_in(r->p->env.catalog, e);
	const struct gw_addresses all = addresses_now(r, o);
	const struct sql_stmt *s = r->p->st->stmt;
	const struct gw_journal *j = r->journal;

	if (!all.n)
		return NULL;
	if (j->part == GW_TARGET_TYPE)
		return gw_address_in(
		    all, GW_PG_TYPE, sql_derived_type(o, j->derived), 0);
	if (o->kind == CL_TABLE && (j->part == GW_TARGET_KEY_INDEX ||
				       strcmp(sql_tag(s), "ALTER INDEX") == 0))
		return gw_address_in(all, GW_PG_CLASS, sql_pkey_oid(e.oid), 0);
	return s->kind == SQL_STMT_ALTER_TABLE
		   ? gw_address_in(all, GW_PG_CLASS, e.oid, 0)
		   : all.items;
}

/* Without a noted subject, it is the oldest changed object. A table does not
 * count if it has changed only for the sake of another object. */
static const struct gw_address *
subject_of(struct report *r)
{
	const struct gw_journal *j = r->journal;
	const bool part = j->part_name.len;
	const struct gw_address *x =
	    part ? named_part(r, j->subject) : named_whole(r, j->subject);
	const bool new_index = r->p->st->stmt->kind == SQL_STMT_CREATE_INDEX;

	for (uint32_t i = 0; !x && i < j->n; i++) {
		const struct gw_journal_entry e = j->entries[i];

		if (part)
			x = named_part(r, e);
		else if (new_index
			     ? !object_in(j->before, e)
			     : (e.kind != CL_TABLE && e.kind != CL_VIEW) ||
				   i + 1 == j->n)
			x = named_whole(r, e);
	}
	return x;
}

/* ---- commands ---- */

static void
add_command(struct report *r, const char *tag, const struct gw_address *x)
{
	struct val row[COMMAND_COLUMNS] = {val_int(EX_OID, x->catalog),
	    val_int(EX_OID, x->oid), val_int(EX_INT4, x->attnum), text(tag),
	    text(x->type), gw_text_or_null(gw_address_schema(x)),
	    text(x->identity), val_bool(r->p->stmt.ops->extension != 0),
	    val_null(GW_DDL_COMMAND_TYPE)};

	row[0].null = row[1].null = row[2].null = !x->oid;
	add_row(r, row);
}

static const char *
upper(struct arena *a, const char *first, const char *second)
{
	char *s = arena_printf(a, "%s%s", first, second);

	for (char *c = s; *c; c++)
		*c = (char)toupper((unsigned char)*c);
	return s;
}

static void
add_grant(struct report *r, const char *tag, const struct sql_grant *g)
{
	static const char *const nouns[SQL_OBJ_OTHER + 1] = {
	    [SQL_OBJ_TABLE] = "table",
	    [SQL_OBJ_SEQUENCE] = "sequence",
	    [SQL_OBJ_SCHEMA] = "schema",
	    [SQL_OBJ_TYPE] = "type",
	    [SQL_OBJ_DOMAIN] = "domain",
	    [SQL_OBJ_OTHER] = "large object"};
	const char *noun =
	    g->object == SQL_OBJ_FUNCTION ? g->routine : nouns[g->object];
	const struct gw_address x = {
	    .type = noun ? upper(r->scratch, noun,
			       g->target == SQL_GRANT_DEFAULTS ? "s" : "")
			 : NULL};

	add_command(r, tag, &x);
}

static struct err *
add_large_object(struct report *r, const char *tag, const char *name)
{
	struct gw_address x = {SQL_PG_LARGEOBJECT, .type = "large object"};
	struct val oid;

	TRY(ex_in(r->scratch, &r->p->ex, EX_OID, -1, str_c(name), &oid));
	x.oid = (uint32_t)oid.u.i;
	x.identity = arena_printf(r->scratch, "%u", x.oid);
	add_command(r, tag, &x);
	return NULL;
}

static bool
is_new(const struct report *r, const struct cl_object *o)
{
	return r->journal->before &&
	       !gw_object_by_oid(r->journal->before, o->kind, cl_object_oid(o));
}

/* Reports the new sequences or indexes of a table, except inherited ones. */
static void
add_linked(struct report *r, const char *tag, enum cl_link link,
    const struct cl_object *table)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(r->p->env.catalog, link, table->id, &at))) {
		struct gw_addresses all = addresses_now(r, o);

		if (all.n && is_new(r, o) &&
		    !(o->kind == CL_INDEX && o->u.index.inherited_from))
			add_command(r, tag, all.items);
	}
}

/* PostgreSQL splits a command on a table into several. */
static void
add_table(struct report *r, const char *tag, const struct cl_object *o)
{
	struct gw_addresses all = addresses_now(r, o);
	const struct gw_address *key =
	    gw_address_in(all, GW_PG_CLASS, sql_pkey_oid(cl_object_oid(o)), 0);
	const struct cl_foreign *f =
	    cl_foreign_of(r->p->env.catalog, o->id, &(size_t){0});

	if (!all.n)
		return;
	add_linked(r, "CREATE SEQUENCE", CL_LINK_SEQUENCES, o);
	add_command(r, tag, all.items);
	if (is_new(r, o)) {
		if (key && !o->u.table.partitioning.parent)
			add_command(r, "CREATE INDEX", key);
		add_linked(r, "CREATE INDEX", CL_LINK_INDEXES, o);
		if (f && !f->inherited_from)
			add_command(r, "ALTER TABLE", all.items);
	}
	add_linked(r, "ALTER SEQUENCE", CL_LINK_SEQUENCES, o);
}

/* Reports an object of CREATE TABLE or CREATE SCHEMA. */
static void
add_created(struct report *r, const struct cl_object *o)
{
	const struct sql_stmt *s = r->p->st->stmt;
	const bool schema = s->kind == SQL_STMT_CREATE_SCHEMA;
	struct gw_addresses all = addresses_now(r, o);

	if (!all.n || !is_new(r, o))
		return;
	if (o->kind == CL_TABLE)
		add_table(r, schema ? "CREATE TABLE" : sql_tag(s), o);
	else if (o->kind == CL_STATISTICS)
		add_command(r, "CREATE STATISTICS", all.items);
	else if (schema && o->kind != CL_INDEX && o->kind != CL_FOREIGN &&
		 !(o->kind == CL_SEQUENCE && o->u.sequence.table))
		add_command(r, upper(r->scratch, "create ", all.items->type),
		    all.items);
}

struct err *
gw_event_commands(struct gw_portal *p, const struct gw_journal *j,
    const struct gw_row_list **out)
{
	struct report r = {p, j, arena_new(p->arena, "addresses"),
	    gw_row_list_new(p->arena, COMMAND_COLUMNS)};
	const struct cl_object *o = object_in(p->env.catalog, j->subject);
	const struct sql_stmt *s = p->st->stmt;
	const char *tag = sql_tag(s);
	const struct gw_address *x;

	*out = r.rows;
	if (s->kind == SQL_STMT_GRANT) {
		add_grant(&r, tag, s->u.grant);
	} else if (s->kind == SQL_STMT_DEFINE &&
		   s->u.define->kind == SQL_DEF_LARGE_OBJECT) {
		TRY(add_large_object(&r, tag, s->u.define->objects->name.name));
	} else if (s->kind == SQL_STMT_CREATE_TABLE ||
		   s->kind == SQL_STMT_CREATE_SCHEMA) {
		for (uint32_t i = 0; i < j->n; i++) {
			TRY(gw_stmt_breathe(&p->stmt, p->arena));
			add_created(
			    &r, object_in(p->env.catalog, j->entries[i]));
			arena_reset(r.scratch);
		}
	} else if (s->kind == SQL_STMT_ALTER_TABLE && o &&
		   o->kind == CL_TABLE) {
		add_table(&r, tag, o);
	} else if (!str_has_prefix(str_c(tag), STR("DROP")) &&
		   (x = subject_of(&r))) {
		add_command(&r, tag, x);
	}
	arena_free(r.scratch);
	return NULL;
}

/* ---- dropped objects ---- */

/* Whether the command is an ALTER TABLE with such a step. A NULL name means
 * any. */
static bool
has_step(
    const struct report *r, enum sql_alter_kind kind, const struct str *name)
{
	const struct sql_stmt *s = r->p->st->stmt;

	if (s->kind != SQL_STMT_ALTER_TABLE)
		return false;
	for (uint32_t i = 0; i < s->u.alter_table.n_cmds; i++) {
		const struct sql_alter_cmd *c = &s->u.alter_table.cmds[i];

		if (c->kind == kind &&
		    (!name ||
			str_eq(*name, str_c(kind == SQL_ALTER_ADD_CONSTRAINT
						? c->constraint->using_index
						: c->name))))
			return true;
	}
	return false;
}

static bool
is_named_by_step(const struct report *r, const struct gw_address *x)
{
	if (x->catalog == GW_PG_ATTRDEF)
		return !has_step(r, SQL_ALTER_DROP_COLUMN, &x->label);
	if (x->attnum)
		return has_step(r, SQL_ALTER_DROP_COLUMN, &x->label);
	return x->catalog == GW_PG_CONSTRAINT &&
	       has_step(r, SQL_ALTER_DROP_CONSTRAINT, &x->label);
}

static bool
is_key(const struct cl_object *o, const struct gw_address *x)
{
	uint32_t index = sql_pkey_oid(cl_object_oid(o));

	return o->kind == CL_TABLE &&
	       x->oid == (x->catalog == GW_PG_CONSTRAINT ? sql_key_oid(index)
							 : index);
}

/* `left` has the addresses that remain of `o`. */
static bool
is_dropped(const struct report *r, const struct cl_object *o,
    const struct gw_address *x, struct gw_addresses left)
{
	/* A new primary key takes over the address of the old one. */
	if (is_key(o, x) && has_step(r, SQL_ALTER_DROP_CONSTRAINT, &x->label))
		return true;
	/* An index that becomes the primary key changes its address. */
	if (o->kind == CL_INDEX &&
	    has_step(r, SQL_ALTER_ADD_CONSTRAINT, &x->label))
		return false;
	if (o->kind == CL_EVENT_TRIGGER || (x->attnum && !left.n) ||
	    (o->kind == CL_SEQUENCE && o->u.sequence.identity &&
		has_step(r, SQL_ALTER_DROP_IDENTITY, NULL)))
		return false;
	return !gw_address_in(left, x->catalog, x->oid, x->attnum);
}

static unsigned
causes_of(const struct report *r, const struct cl_object *o,
    const struct gw_address *x, bool survives)
{
	const bool by_steps = r->p->st->stmt->kind == SQL_STMT_ALTER_TABLE;
	unsigned causes = gw_journal_causes(r->journal, o, x->part, x->index);

	if (x->internal)
		return x->catalog == GW_PG_REWRITE ? GW_DROPPED_BY_CASCADE
						   : GW_DROPPED_WITH_OWNER;
	if (by_steps && is_named_by_step(r, x))
		return GW_DROPPED_BY_NAME;
	if (is_key(o, x))
		return GW_DROPPED_WITH_OWNER;
	/* A check also depends on its columns in the ordinary way. */
	if ((o->kind == CL_TABLE && x->part == CL_SUB_CHECK) ||
	    (by_steps && causes & GW_DROPPED_BY_NAME))
		return GW_DROPPED_BY_CASCADE;
	if (causes)
		return causes;
	/* Some commands remove an object without following dependencies. */
	return by_steps || x->part == CL_SUB_DEFAULT ||
		       (!survives && x->part != CL_SUB_WHOLE)
		   ? GW_DROPPED_WITH_OWNER
		   : GW_DROPPED_BY_NAME;
}

static void
add_dropped(struct report *r, const struct gw_address *x, unsigned causes,
    bool temporary)
{
	struct val row[DROPPED_COLUMNS] = {val_int(EX_OID, x->catalog),
	    val_int(EX_OID, x->oid), val_int(EX_INT4, x->attnum),
	    val_bool(causes & GW_DROPPED_BY_NAME),
	    val_bool(causes & GW_DROPPED_BY_CASCADE), val_bool(temporary),
	    text(x->type), gw_text_or_null(x->schema),
	    gw_text_or_null(x->unique ? x->label : STR_NONE), text(x->identity),
	    x->names, x->args};

	add_row(r, row);
}

struct err *
gw_event_drops(struct gw_portal *p, const struct gw_journal *j,
    const struct gw_row_list **out)
{
	struct report r = {p, j, arena_new(p->arena, "addresses"),
	    gw_row_list_new(p->arena, DROPPED_COLUMNS)};
	struct sql_env before = p->env;

	*out = r.rows;
	before.catalog = j->before;
	for (uint32_t i = 0; i < j->n; i++) {
		const struct cl_object *o = object_in(j->before, j->entries[i]);
		struct gw_addresses all =
		    gw_addresses_of(r.scratch, &before, o);
		struct gw_addresses left =
		    addresses_now(&r, object_in(p->env.catalog, j->entries[i]));

		for (uint32_t k = 0; k < all.n; k++) {
			const struct gw_address *x = &all.items[k];

			if (is_dropped(&r, o, x, left))
				add_dropped(&r, x,
				    causes_of(&r, o, x, left.n > 0),
				    cl_id_is_temp(o->id));
		}
		arena_reset(r.scratch);
		TRY(gw_stmt_breathe(&p->stmt, p->arena));
	}
	arena_free(r.scratch);
	return NULL;
}
