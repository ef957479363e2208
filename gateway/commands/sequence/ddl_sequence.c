/* Sequences: making and changing them, and what goes with them. */
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/ddl_int.h"

/* ---- CREATE ---- */

/* The column that owns it must be there, and stay for as long as this takes. */
static struct err *
require_owner(struct gw_change *ch, uint32_t table, uint32_t column)
{
	const struct cl_table *t = cl_catalog_table(ch->catalog, table);

	if (!table)
		return NULL;
	if (!t || !cl_table_column_id(t, column))
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	cl_ddl_require(ch->ddl, CL_TABLE, table);
	return NULL;
}

struct create {
	const struct gw_sequence_def *def;
	bool created;
};

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	struct create *c = arg;
	const struct cl_sequence *q = c->def->q;
	struct cl_object o = {.kind = CL_SEQUENCE};

	c->created = false;
	if (!cl_find(ch->catalog, CL_SCHEMA, q->schema))
		return ERR(ch->arena, ERRCODE_INVALID_SCHEMA_NAME,
		    "the schema was dropped while the statement ran");
	if (gw_name_taken(ch, q->schema, q->name)) {
		ch->nothing = c->def->if_not_exists;
		return ch->nothing ? NULL : gw_taken_error(ch, q->name);
	}
	cl_ddl_require(ch->ddl, CL_SCHEMA, q->schema);
	TRY(require_owner(ch, q->table, q->column));
	if (!cl_id_is_temp(q->schema))
		TRY(gw_place_default(ch));
	o.u.sequence = *q;
	o.u.sequence.id = o.id = cl_ddl_ids_in(ch->ddl, q->schema, 1);
	gw_grant_initial(ch, &o);
	cl_ddl_create(ch->ddl, &o);
	c->created = true;
	return NULL;
}

struct err *
gw_ddl_create_sequence(struct gw_stmt *s, struct arena *a,
    const struct gw_sequence_def *def, bool *created)
{
	struct create c = {.def = def};
	struct err *e = gw_change_run(s, a, decide_create, &c);

	*created = c.created && !e;
	return e;
}

/* ---- ALTER ---- */

static struct err *
rename_to(struct gw_change *ch, struct cl_sequence *q, struct str name)
{
	if (!name.len || str_eq(name, q->name))
		return NULL;
	if (gw_name_taken(ch, q->schema, name))
		return gw_taken_error(ch, name);
	q->name = name;
	return NULL;
}

static struct err *
decide_alter(struct gw_change *ch, void *arg)
{
	const struct gw_sequence_change *c = arg;
	const struct cl_object *old = cl_find(ch->catalog, CL_SEQUENCE, c->id);
	struct cl_object o;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the sequence was dropped while the statement ran");
	o = *old;
	TRY(rename_to(ch, &o.u.sequence, c->rename));
	if (c->unlogged)
		o.u.sequence.unlogged = *c->unlogged;
	if (c->options) {
		TRY(gw_seq_options_apply(
		    ch->arena, c->options, false, &o.u.sequence));
		if (c->options->owned != GW_OWNED_KEEP) {
			TRY(require_owner(ch, c->table, c->column));
			o.u.sequence.table = c->table;
			o.u.sequence.column = c->column;
		}
	}
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_ddl_alter_sequence(
    struct gw_stmt *s, struct arena *a, const struct gw_sequence_change *change)
{
	struct gw_sequence_change c = *change;

	return gw_change_run(s, a, decide_alter, &c);
}
