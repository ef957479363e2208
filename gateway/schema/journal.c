#include "gateway/schema/journal.h"

#include <stdlib.h>

#include "cluster/oid.h"
#include "gateway/schema/ddl_int.h"
#include "sql/bind/system.h"

struct part_key {
	uint32_t oid, part, number;
};

struct gw_journal *
gw_journal_new(struct arena *a)
{
	struct gw_journal j = {a, .listed = map_new(a), .causes = map_new(a)};

	return arena_dup(a, &j, sizeof j);
}

static struct gw_journal *
journal_of(const struct gw_stmt *s)
{
	return s->ops ? s->ops->journal : NULL;
}

void
gw_journal_change(const struct gw_change *ch, struct cl_catalog *base)
{
	struct gw_journal *j = journal_of(ch->stmt);
	const struct cl_object **changed;
	size_t n;

	if (!j)
		return;
	changed = cl_ddl_objects(ch->ddl, &n);
	for (size_t i = 0; i < n; i++) {
		const struct cl_object *o = changed[i];
		struct gw_journal_entry e;

		if (o->deleted)
			o = cl_find(base, o->kind, o->id);
		if (!o || !cl_kinds[o->kind].parent)
			continue;
		e = (struct gw_journal_entry){o->kind, cl_object_oid(o)};
		if (map_get(j->listed, MAP_KEY(&e)))
			continue;
		map_put(j->listed, MAP_KEY(&e), j);
		j->entries =
		    arena_more(j->arena, j->entries, j->n, &j->cap, sizeof e);
		j->entries[j->n++] = e;
	}
	if (j->n && !j->before) {
		j->before = base;
		cl_catalog_keep(cl_catalog_ref(base), j->arena);
	}
}

static int
by_oid(const void *left, const void *right)
{
	const struct gw_journal_entry *x = left, *y = right;

	return (x->oid > y->oid) - (x->oid < y->oid);
}

void
gw_journal_sort(struct gw_journal *j)
{
	if (j->n)
		qsort(j->entries, j->n, sizeof *j->entries, by_oid);
}

/* An earlier change of the same command may have moved the part. */
static struct part_key
key_of(const struct cl_object *o, enum cl_subobject part, uint32_t index)
{
	struct part_key key = {cl_object_oid(o), part, 0};
	uint32_t n;

	if (part == CL_SUB_CHECK)
		key.number = sql_check_oid(o, index);
	else if (part != CL_SUB_WHOLE)
		key.number = cl_object_columns(o, &n)[index].id;
	return key;
}

void
gw_journal_drop(const struct gw_stmt *s, const struct gw_dependency *d)
{
	struct gw_journal *j = journal_of(s);
	struct part_key key;
	unsigned *causes;

	if (!j)
		return;
	key = key_of(d->object, d->part, d->index);
	causes = map_get(j->causes, MAP_KEY(&key));
	if (!causes)
		map_put(
		    j->causes, MAP_KEY(&key), causes = NEW(j->arena, unsigned));
	*causes |= !d->on     ? GW_DROPPED_BY_NAME
		   : d->owned ? GW_DROPPED_WITH_OWNER
			      : GW_DROPPED_BY_CASCADE;
}

unsigned
gw_journal_causes(const struct gw_journal *j, const struct cl_object *o,
    enum cl_subobject part, uint32_t index)
{
	const struct part_key key = key_of(o, part, index);
	const unsigned *causes = map_get(j->causes, MAP_KEY(&key));

	return causes ? *causes : 0;
}

void
gw_journal_subject(const struct gw_stmt *s, const struct gw_target *t)
{
	struct gw_journal *j = journal_of(s);
	const struct cl_object *o = t->object;

	if (!j)
		return;
	j->subject = (struct gw_journal_entry){o->kind, cl_object_oid(o)};
	j->part = t->part;
	j->derived = t->derived;
	j->part_name = STR_NONE;
	if (t->part == GW_TARGET_KEY)
		j->part_name = arena_str(j->arena, o->u.table.pkey_name);
	else if (t->part == GW_TARGET_CONSTRAINT)
		j->part_name = arena_str(j->arena, cl_object_label(o));
	else if (t->part == GW_TARGET_COLUMN || t->part == GW_TARGET_CHECK)
		j->part_name = arena_str(j->arena, t->name);
}
