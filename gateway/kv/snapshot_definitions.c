#include "gateway/kv/snapshot_definitions.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/pending.h"
#include "cluster/publication.h"
#include "expr/outcome_row.h"
#include "gateway/kv/catalog_read.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/kv/source_versions.h"

struct loading {
	struct gw_stmt stmt;
	struct arena *arena;
	cl_stamp stamp;
	const struct cl_catalog *catalog;
	const struct cl_object **changes; /* to be applied to it */
	uint32_t n, cap;
};

static void
add_change(struct loading *l, struct cl_object o)
{
	l->changes = arena_more(
	    l->arena, l->changes, l->n, &l->cap, sizeof(struct cl_object *));
	l->changes[l->n++] = arena_dup(l->arena, &o, sizeof o);
}

static void
set_catalog(struct loading *l, struct cl_catalog *c)
{
	cl_catalog_keep(c, l->arena);
	l->catalog = c;
}

static void
apply_changes(struct loading *l)
{
	set_catalog(l, cl_catalog_apply(l->catalog,
			   cl_catalog_version(l->catalog), l->changes, l->n));
	l->n = 0;
}

/* ---- the stored catalog ---- */

/* Takes a catalog with every change up to the stamp. After a read at the stamp,
 * the leader has applied those, and stamps further ones above it. */
static struct err *
catch_up(struct loading *l)
{
	struct gw_catalog *cache = l->stmt.worker->catalog;
	struct gw_catalog_read read = {.snapshot = l->stamp};
	struct buf key;

	buf_init(&key, l->arena);
	cl_object_key(&key, CL_COUNTER, 0);
	read.key = buf_view(&key);
	TRY(gw_read_catalog(&l->stmt, l->arena, &read));
	if (!gw_catalog_confirm(cache, l->stmt.deadline_us))
		return gw_stmt_unreached(&l->stmt, l->arena,
		    "The catalog leader could not be reached.");
	set_catalog(l, cl_catalog_ref(gw_catalog_now(cache)));
	return NULL;
}

/* Stamps rise with versions, so the changes from the counter's on suffice. */
static bool
has_later_change(const struct loading *l)
{
	const struct cl_object *counter = cl_find(l->catalog, CL_COUNTER, 0),
			       *o;

	if (!counter->version)
		return true;
	for (enum cl_kind kind = CL_COUNTER; kind <= CL_KIND_MAX; kind++)
		for (size_t at = 0; (o = cl_catalog_next_change(l->catalog,
					 kind, counter->version - 1, &at));)
			if (o->stamp > l->stamp)
				return true;
	return false;
}

/* Objects that have not changed stay shared with the cached catalog. */
static struct err *
take_row(struct loading *l, const struct cl_row *row, struct map *changed)
{
	const struct cl_object *now;
	struct cl_object o;
	uint32_t key[2];

	if (cl_object_key_read(row->key, &o.kind, &o.id) &&
	    o.kind <= CL_KIND_MAX &&
	    (now = cl_find(l->catalog, o.kind, o.id)) && now->stamp <= l->stamp)
		return NULL;
	TRY(cl_object_row_read(
	    l->arena, row->key, arena_str(l->arena, row->value), &o));
	key[0] = o.kind;
	key[1] = o.id;
	map_put(changed, MAP_KEY(&key), l);
	add_change(l, o);
	return arena_check(l->arena);
}

static void
remove_later_objects(struct loading *l, const struct map *changed)
{
	const struct cl_object *o;

	for (enum cl_kind kind = CL_COUNTER; kind <= CL_KIND_MAX; kind++)
		for (size_t at = 0; (o = cl_each(l->catalog, kind, &at));) {
			const uint32_t key[] = {kind, o->id};

			if (o->stamp > l->stamp &&
			    !map_get(changed, MAP_KEY(&key)))
				add_change(l, (struct cl_object){.kind = kind,
						  .id = o->id,
						  .deleted = true});
		}
}

/* Takes the catalog back to the stamp, by the history of its rows. */
static struct err *
rewind_catalog(struct loading *l)
{
	const struct gw_raw_request what = {
	    .table = {CL_TABLE_OBJECTS, CL_PLACEMENT_CATALOG},
	    .until = l->stamp};
	struct map *changed = map_new(l->arena);
	struct gw_raw_scan *scan;
	struct gw_raw_page page;

	TRY(gw_raw_open(&l->stmt, l->arena, &what, &scan));
	do {
		TRY(gw_raw_next(scan, l->arena, &page));
		for (uint32_t i = 0; i < page.n_rows; i++)
			TRY(take_row(l, &page.rows[i], changed));
	} while (page.status == GW_RAW_ROWS);
	if (page.status != GW_RAW_END)
		return gw_snapshot_refused(&l->stmt, l->arena,
		    &(struct cl_table){.name = STR("pg_catalog")},
		    CL_REFUSE_TOO_OLD);
	remove_later_objects(l, changed);
	apply_changes(l);
	return NULL;
}

/* Whether a change of the catalog above the stamp may have been acknowledged
 * before the snapshot was taken. The exporter answers for an imported one. */
static bool
may_be_too_early(const struct gw_snapshot *snap)
{
	if (cl_ids_have(
		snap->uncovered, snap->n_uncovered, CL_PLACEMENT_CATALOG))
		return true;
	return snap->capped && !snap->past;
}

static struct err *
find_stored(struct loading *l)
{
	const struct gw_snapshot *snap = l->stmt.snapshot;

	if (snap->catalog_is_complete)
		l->catalog = snap->catalog;
	else
		TRY(catch_up(l));
	if (!has_later_change(l) || mutate("definitions_of_the_present"))
		return NULL;
	return may_be_too_early(snap) ? gw_snapshot_refused(&l->stmt, l->arena,
					    NULL, CL_REFUSE_UNCERTAIN)
				      : rewind_catalog(l);
}

/* ---- transactions that were open ---- */

/* A transaction commits its rows before it publishes its definitions. These
 * count as soon as its outcome row is in the snapshot. */
static struct err *
decide_record(struct loading *l, struct cl_pending *record)
{
	struct sql_source *src = gw_source_new(l->arena, &l->stmt);
	const struct sql_get_req what = {.table = &ex_outcomes,
	    .columns = &ex_outcomes.columns[1].id,
	    .n_columns = 1,
	    .in_snapshot = true};
	struct sql_row row = {0};
	struct str key;
	bool found;

	TRY(ex_outcome_key(l->arena, record->outcome, &key));
	TRY(src->ops->get(src, l->arena, &what, &key, 1, &row, &found));
	if (found && !row.vals[0].null && row.vals[0].u.b &&
	    !mutate("definitions_lack_commit")) {
		record->decision = CL_PUBLISHED;
		add_change(l, cl_pending_object(l->arena, record));
	}
	return NULL;
}

static struct err *
load(struct loading *l)
{
	struct gw_snapshot *snap = l->stmt.snapshot;
	const struct cl_object *o;
	struct cl_pending record;

	TRY(find_stored(l));
	for (size_t at = 0; (o = cl_each(l->catalog, CL_PENDING, &at));)
		if (cl_pending_read(o, &record) && record.committing &&
		    !record.decision)
			TRY(decide_record(l, &record));
	apply_changes(l);
	snap->definitions = cl_committed_view(l->catalog);
	cl_catalog_keep(snap->definitions, snap->arena);
	return NULL;
}

struct err *
gw_snapshot_load_definitions(struct gw_stmt *s, struct arena *a)
{
	struct loading l;
	struct err *e;

	ASSERT(!s->snapshot->lazy && s->snapshot->kept.stamp);
	if (s->snapshot->definitions)
		return NULL;
	gw_stmt_progress(s);
	l = (struct loading){.stmt = *s,
	    .arena = arena_new(a, "definitions"),
	    .stamp = s->snapshot->kept.stamp};
	l.stmt.as_role = 0;
	l.stmt.locks = NULL;
	l.stmt.needs = NULL;
	e = load(&l);
	if (e)
		e = err_copy(a, e);
	arena_free(l.arena);
	gw_stmt_progress(s);
	return e;
}
