#include "gateway/commands/restore/stale_oid.h"

#include "expr/array/array.h"
#include "expr/record/record.h"
#include "gateway/system/address.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/large_object.h"

struct old_oid {
	const struct cl_object *object; /* it or one of its parts has the OID */
	uint32_t table;                 /* that stores the OID, or 0 */
	bool is_large_object;
};

/* PostgreSQL also gives the database itself a new OID. */
static struct map *
list_oids(struct gw_restore *r)
{
	struct arena *scratch = arena_new(r->arena, "addresses");
	struct map *oids = map_new(r->arena);
	const struct gw_restore_item *item;
	struct sql_env env = r->portal->env;

	env.catalog = r->source;
	env.database = r->root->id;
	for (uint32_t at = 0; (item = gw_restore_next(r, &at));) {
		const struct old_oid entry = {.object = &item->def};
		struct gw_addresses all;

		if (!cl_kinds[item->def.kind].parent)
			continue;
		all = gw_addresses_of(scratch, &env, &item->def);
		for (uint32_t i = 0; i < all.n; i++)
			if (!all.items[i].attnum)
				map_put(oids, MAP_KEY(&all.items[i].oid),
				    arena_dup(r->arena, &entry, sizeof entry));
		arena_reset(scratch);
	}
	arena_free(scratch);
	return oids;
}

static void
note_oid(struct gw_stale_oids *s, const struct cl_table *t, uint32_t oid)
{
	struct old_oid *old;

	if (!s->objects)
		s->objects = list_oids(s->restore);
	old = map_get(s->objects, MAP_KEY(&oid));
	if (!old)
		return;
	if (sql_schema_is_hidden(
		cl_find(s->restore->source, CL_SCHEMA, t->schema)))
		old->is_large_object = true;
	else
		old->table = t->id;
}

/* The decoder of the row has limited its nesting. */
void
gw_stale_oids_note(struct gw_stale_oids *s, struct arena *scratch,
    const struct cl_table *t, const struct val *row, uint32_t n)
{
	for (const struct val *v = row; v < row + n; v++) {
		uint32_t element = ex_type_elem(v->type);

		if (v->null)
			continue;
		if (v->type == EX_OID) {
			note_oid(s, t, (uint32_t)v->u.i);
		} else if (element == EX_OID || ex_type_is_record(element)) {
			struct ex_array array = ex_array_open(*v);

			for (struct val each; ex_array_next(&array, &each);)
				gw_stale_oids_note(s, scratch, t, &each, 1);
		} else if (ex_type_is_record(v->type)) {
			uint32_t width;
			struct val *fields =
			    ex_record_values(scratch, *v, &width);

			gw_stale_oids_note(s, scratch, t, fields, width);
		}
	}
}

struct err *
gw_stale_oids_check(const struct gw_stale_oids *s)
{
	const struct gw_restore *r = s->restore;
	struct str key;
	void *value;

	for (size_t at = 0;
	     s->objects && map_next(s->objects, &at, &key, &value);) {
		const struct old_oid *old = value;
		struct err *e;

		if (!old->table || old->is_large_object)
			continue;
		e = ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot copy a database that stores OIDs of its own "
		    "objects");
		err_detail(e,
		    "A value of type oid in %s refers to %s, whose copy gets "
		    "another OID.",
		    gw_restore_describe(
			r, cl_find(r->source, CL_TABLE, old->table)),
		    gw_restore_describe(r, old->object));
		err_hint(e, "Use regclass or a similar type for "
			    "references, and bigint for numbers.");
		if (!sql_written_for(r->arena, &r->portal->env, SQL_RELEASE_9))
			return e;
		gw_session_warn(r->portal->session, r->arena, ERRCODE_WARNING,
		    "the copy keeps OIDs of the template's objects in %s",
		    gw_restore_describe(
			r, cl_find(r->source, CL_TABLE, old->table)));
		break;
	}
	return NULL;
}
