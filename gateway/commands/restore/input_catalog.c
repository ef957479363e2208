/* The catalog of a backup. Schema changes that were pending at its time count
 * only if their transaction had committed (doc/internals/schema-changes.md). */
#include "cluster/pending.h"
#include "expr/outcome_row.h"
#include "gateway/commands/restore/input.h"

struct reading {
	struct arena *arena;
	struct gw_backup_input *in;
	struct cl_catalog *catalog;
	const struct cl_object **changes;
	uint32_t n, cap;
	struct map *committing; /* outcome key -> struct cl_pending */
};

static void
change(struct reading *r, struct cl_object o)
{
	r->changes = arena_more(
	    r->arena, r->changes, r->n, &r->cap, sizeof(struct cl_object *));
	r->changes[r->n++] = arena_dup(r->arena, &o, sizeof o);
}

static void
apply_changes(struct reading *r)
{
	r->catalog = cl_catalog_apply(r->catalog, 1, r->changes, r->n);
	cl_catalog_keep(r->catalog, r->arena);
	r->n = 0;
}

static struct err *
read_table(struct reading *r, struct cl_table t, gw_input_visit *visit)
{
	struct map *tables = map_new(r->arena);

	map_put(tables, MAP_KEY(&t.id), &t);
	return gw_input_rows(r->in, tables, visit, r);
}

static struct err *
take_object(void *arg, struct str key, struct str value)
{
	struct reading *r = arg;
	struct cl_object o;

	TRY(cl_object_row_read(r->arena, key, value, &o));
	change(r, o);
	return arena_check(r->arena);
}

static struct err *
take_outcome(void *arg, struct str key, struct str value)
{
	struct reading *r = arg;
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct cl_pending *txn = map_get(r->committing, pk);
	struct val committed;

	if (!txn)
		return NULL;
	TRY(ex_table_read(r->arena, &ex_outcomes, pk, value,
	    &ex_outcomes.columns[1].id, 1, &committed));
	txn->decision =
	    !committed.null && committed.u.b ? CL_PUBLISHED : CL_UNDONE;
	change(r, cl_pending_object(r->arena, txn));
	return NULL;
}

/* The outcome rows cost another pass, but are rarely needed. */
static struct err *
decide_pending(struct reading *r)
{
	const struct cl_object *o;
	struct cl_pending txn;
	struct str key;

	for (size_t at = 0; (o = cl_each(r->catalog, CL_PENDING, &at));) {
		if (!cl_pending_read(o, &txn) || !txn.committing ||
		    txn.decision)
			continue;
		TRY(ex_outcome_key(r->arena, txn.outcome, &key));
		map_put(
		    r->committing, key, arena_dup(r->arena, &txn, sizeof txn));
	}
	return map_count(r->committing)
		   ? read_table(r, ex_outcomes, take_outcome)
		   : NULL;
}

struct err *
gw_input_catalog(struct gw_portal *p, struct gw_backup_input *in,
    const struct cl_catalog **out)
{
	const struct cl_table objects = {
	    .id = CL_TABLE_OBJECTS, .name = STR("catalog")};
	struct arena *a = arena_new(p->arena, "backup catalog");
	struct reading r = {.arena = a,
	    .in = in,
	    .catalog = cl_catalog_new(),
	    .committing = map_new(a)};
	struct cl_catalog *view;

	cl_catalog_keep(r.catalog, a);
	TRY(read_table(&r, objects, take_object));
	apply_changes(&r);
	if (!cl_catalog_cluster(r.catalog))
		return gw_input_malformed(a, &objects);
	TRY(decide_pending(&r));
	apply_changes(&r);
	*out = view = cl_committed_view(r.catalog);
	cl_catalog_keep(view, p->arena);
	arena_free(a);
	return NULL;
}
