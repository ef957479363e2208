/* pg_description and pg_shdescription. Built-in objects have no comments. */
#include "cluster/catalog_kind.h"
#include "gateway/largeobject/tables.h"
#include "gateway/schema/not_null.h"
#include "gateway/session/context.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/triggers.h"
#include "sql/bind/user_type.h"

static struct err *
emit_comment(struct gw_fill *f, uint32_t catalog, uint32_t oid, uint32_t attnum,
    struct str text)
{
	if (!text.len)
		return NULL;
	gw_set_int(f, "objoid", oid);
	gw_set_int(f, "classoid", catalog);
	if (attnum)
		gw_set_int(f, "objsubid", attnum);
	gw_set_str(f, "description", text);
	return gw_emit(f);
}

static struct err *
emit_checks(struct gw_fill *f, const struct cl_object *o)
{
	uint32_t n;
	const struct cl_check *checks = cl_object_checks(o, &n);

	for (uint32_t i = 0; i < n; i++)
		TRY(emit_comment(f, GW_PG_CONSTRAINT, sql_check_oid(o, i), 0,
		    checks[i].comment));
	return NULL;
}

static struct err *
emit_derived_types(struct gw_fill *f, const struct cl_object *o)
{
	for (enum cl_derived_type d = 0; d < CL_DERIVED_TYPES; d++)
		TRY(emit_comment(f, GW_PG_TYPE, sql_derived_type(o, d), 0,
		    cl_type_comment(o, d)));
	return NULL;
}

static struct err *
emit_of_class(struct gw_fill *f, const struct gw_pg_class *c)
{
	const struct cl_table *t = c->table;
	uint32_t attnum = 0;

	if (c->kind == 'i') {
		TRY(emit_comment(f, GW_PG_CLASS, c->oid, 0,
		    c->index ? c->object->comment : t->pkey_index_comment));
		return emit_comment(f, GW_PG_CONSTRAINT, sql_key_oid(c->oid), 0,
		    c->index ? c->index->constraint_comment : t->pkey_comment);
	}
	if (c->object && c->kind != 'c') {
		TRY(emit_comment(
		    f, GW_PG_CLASS, c->oid, 0, c->object->comment));
		TRY(emit_derived_types(f, c->object));
	}
	for (uint32_t i = 0; i < c->n_columns; i++) {
		attnum += !(c->columns[i].flags & CL_COL_HIDDEN);
		if (!(c->columns[i].flags & (CL_COL_HIDDEN | CL_COL_DROPPED)))
			TRY(emit_comment(f, GW_PG_CLASS, c->oid, attnum,
			    c->columns[i].comment));
		if (t && f->env->postgres >= 18 && c->columns[i].not_null.len &&
		    cl_column_is_visible(&c->columns[i]))
			TRY(emit_comment(f, GW_PG_CONSTRAINT,
			    sql_not_null_oid(t, &c->columns[i], NULL), 0,
			    gw_not_null_detail(
				&c->columns[i], GW_NOT_NULL_COMMENT)));
	}
	return t ? emit_checks(f, c->object) : NULL;
}

static struct err *
emit_of_object(struct gw_fill *f, const struct cl_object *o)
{
	if (!cl_object_shown_in(f->catalog, o, f->env->database))
		return NULL;
	TRY(emit_comment(f, cl_kinds[o->kind].catalog,
	    o->kind == CL_TYPE ? sql_type_oid(o) : cl_object_oid(o), 0,
	    o->comment));
	if (o->kind == CL_TRIGGER)
		TRY(emit_comment(f, GW_PG_CONSTRAINT,
		    gw_trigger_constraint_oid(&o->u.trigger), 0,
		    o->u.trigger.constraint_comment));
	TRY(emit_derived_types(f, o));
	return emit_checks(f, o);
}

static struct err *
emit_of_large_object(void *fill, struct arena *a, const struct val *row)
{
	(void)a;
	return emit_comment(
	    fill, SQL_PG_LARGEOBJECT, (uint32_t)row[0].u.i, 0, row[1].u.s);
}

static struct err *
fill_description(struct gw_fill *f)
{
	struct gw_candidates list = gw_candidates(f);
	const struct cl_object *o;

	CL_EACH_KIND (k) {
		if (!cl_kinds[k].parent || cl_kinds[k].is_relation)
			continue;
		for (size_t at = 0;
		     (o = f->key ? gw_next_candidate(&list, k, &at)
				 : cl_each(f->catalog, k, &at));)
			TRY(emit_of_object(f, o));
	}
	TRY(gw_each_class_in(f, &list, emit_of_class));
	return gw_lo_scan(f->source, f->arena,
	    sql_lo_relation(gw_session_stmt(f->session)->catalog,
		f->env->database, "comments"),
	    f->key ? (uint32_t)f->key->value.u.i : 0, emit_of_large_object, f);
}

static struct err *
fill_shared(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_DATABASE, &at));)
		TRY(emit_comment(f, GW_PG_DATABASE, o->id, 0, o->comment));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_ROLE, &at));)
		TRY(emit_comment(f, GW_PG_AUTHID, o->id, 0, o->comment));
	return NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(2609, "pg_description", 10041, 10040), .fill = fill_description,
	.rows = 300,
	.columns = "objoid oid!*, classoid oid!, objsubid int4!, "
		   "description text!"},
    {GW_TABLE(2396, "pg_shdescription", 10062, 10061), .fill = fill_shared,
	.rows = 2, .shared = true,
	.columns = "objoid oid!, classoid oid!, description text!"},
};
GW_RELATIONS(description);
