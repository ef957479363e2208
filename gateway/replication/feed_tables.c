/* What the publications make of each table in one epoch. */
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/replication/feed_int.h"
#include "sql/bind/user_type.h"

/* ---- the epoch's user-defined types ---- */

static bool
describe_type(
    void *arg, struct arena *a, uint32_t oid, struct ex_user_type *out)
{
	return sql_user_type_describe(
	    a, &((struct gw_feed_epoch *)arg)->env, oid, out);
}

static struct err *
accept_domain(void *arg, struct arena *a, uint32_t domain, struct val v)
{
	(void)arg;
	(void)a;
	(void)domain;
	(void)v;
	return NULL;
}

static const struct cl_type *
find_enum(void *arg, uint32_t oid, bool newest)
{
	const struct cl_object *o =
	    sql_type_object(((struct gw_feed_epoch *)arg)->env.catalog, oid);

	(void)newest;
	return o ? &o->u.type : NULL;
}

static void
note_lost_label(void *arg, uint32_t oid)
{
	((struct gw_feed_epoch *)arg)->lost_label = oid;
}

/* ---- publications ---- */

static bool
same_columns(const struct cl_publication_entry *x,
    const struct cl_publication_entry *y, const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]) &&
		    !t->columns[i].generated &&
		    cl_entry_lists(x, t->columns[i].id) !=
			cl_entry_lists(y, t->columns[i].id))
			return false;
	return true;
}

static bool
has_stored_generated(const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].generated && !t->columns[i].is_virtual)
			return true;
	return false;
}

/* Only the publications that show the table as its highest ancestor count. */
static void
add_coverage(struct gw_feed_table *t, struct cl_coverage *best,
    const struct cl_coverage *c, const struct cl_publication *pub)
{
	const uint32_t operations = pub->operations;
	/* A column list names no generated column. */
	const bool generated =
	    pub->generated && !(c->entry && c->entry->n_columns);

	if (t->n_filters && c->depth < best->depth)
		return;
	if (!t->n_filters || c->depth > best->depth) {
		*best = *c;
		t->n_filters = t->operations = 0;
		t->refusal = NULL;
		t->shown.sends_generated = generated;
	}
	if (!same_columns(best->entry, c->entry, c->as) ||
	    (generated != t->shown.sends_generated &&
		has_stored_generated(c->as)))
		t->refusal = ERR(t->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot use different column lists for table \"%.*s\" in "
		    "different publications",
		    STR_FMT(c->as->name));
	t->operations |= operations;
	t->filters[t->n_filters++] = (struct gw_feed_filter){operations,
	    c->entry && !c->unfiltered ? c->entry->filter : NULL, NULL};
}

/* A publication that does not exist at that time publishes nothing. */
static bool
cover(struct gw_feed_table *t, const struct gw_output *o,
    const struct sql_env *env, struct cl_coverage *best)
{
	*best = (struct cl_coverage){.as = t->stored};
	if (!o->n_publications) {
		t->operations = CL_PUBLISH_ALL;
		return cl_is_publishable(env->catalog, t->stored);
	}
	for (uint32_t i = 0; i < o->n_publications; i++) {
		const struct cl_object *pub = cl_find_name(env->catalog,
		    CL_PUBLICATION, env->database, o->publications[i]);
		struct cl_coverage c;

		if (!pub || !cl_publishes(env->catalog, pub, t->stored, &c) ||
		    (t->stored->partitioning.strategy &&
			!pub->u.publication.via_root))
			continue;
		if (!t->filters)
			t->filters = NEW_N(
			    t->arena, struct gw_feed_filter, o->n_publications);
		add_coverage(t, best, &c, &pub->u.publication);
	}
	for (uint32_t i = 0; i < t->n_filters; i++)
		t->filtered |= t->filters[i].sql != NULL;
	return t->n_filters > 0;
}

/* ---- columns ---- */

static void
map_columns(struct gw_feed_table *t, const struct cl_publication_entry *entry)
{
	const struct cl_table *as = t->shown.table;

	t->ids = NEW_N(t->arena, uint32_t, as->n_columns + 1);
	t->positions = NEW_N(t->arena, uint32_t, as->n_columns + 1);
	t->shown.listed = NEW_N(t->arena, bool, as->n_columns + 1);
	t->shown.is_key = NEW_N(t->arena, bool, as->n_columns + 1);
	for (uint32_t i = 0; i < as->n_columns; i++) {
		const struct cl_column *c = &as->columns[i], *source = c;

		if (!sql_column_visible(c))
			continue;
		if (as != t->stored)
			source = cl_table_column(t->stored, c->name);
		if (!source)
			continue;
		t->shown.listed[i] =
		    cl_entry_lists(entry, c->id) && !c->is_virtual;
		t->ids[t->n_ids] = source->id;
		t->positions[t->n_ids++] = i;
	}
}

/* The identity is that of the table with the rows. If the columns that are sent
 * do not have it, the whole row stands in. Row versions have it even for a
 * table without an identity.
 */
static void
choose_identity(struct gw_feed_table *t, const struct gw_feed_state *feed)
{
	bool sends_generated =
	    !feed->f.output.n_publications || t->shown.sends_generated;
	struct cl_replica_identity id =
	    cl_replica_identity(t->shown.env->catalog, t->stored);
	struct gw_shown_table *shown = &t->shown;
	uint32_t found = 0;

	for (uint32_t i = 0; i < t->n_ids; i++)
		found += shown->is_key[t->positions[i]] =
		    shown->listed[t->positions[i]] &&
		    (sends_generated ||
			!shown->table->columns[t->positions[i]].generated) &&
		    cl_ids_have(id.columns, id.n, t->ids[i]);
	shown->has_identity = id.full || id.n;
	shown->full_identity =
	    id.full || found < id.n || (!id.n && !feed->journal);
	for (uint32_t i = 0; shown->full_identity && i < t->n_ids; i++)
		shown->is_key[t->positions[i]] = shown->listed[t->positions[i]];
}

static void
open_uniques(struct gw_feed_table *t)
{
	const struct cl_index *x;
	struct ex_index *opened;
	uint32_t cap = 0;

	for (size_t at = 0;
	     (x = cl_index_each(t->shown.env->catalog, t->stored->id, &at));) {
		if (!x->unique || x->deferrable || !x->entries ||
		    ex_index_open(t->arena, t->stored, x, &opened))
			continue;
		t->uniques = arena_more(t->arena, t->uniques, t->n_uniques,
		    &cap, sizeof(struct ex_index *));
		t->uniques[t->n_uniques++] = opened;
	}
}

static void
compare_with(struct gw_feed_table *t, const struct gw_feed_epoch *before)
{
	const struct cl_table *was =
	    cl_table_by_oid(before->env.catalog, cl_table_oid(t->stored));

	t->fresh =
	    !was || cl_table_generation(was) != cl_table_generation(t->stored);
	t->truncated = was && t->fresh && t->shown.table == t->stored &&
		       t->operations & CL_PUBLISH_TRUNCATE;
}

static struct gw_feed_table *
describe_table(struct gw_feed_state *feed, struct gw_feed_epoch *epoch,
    const struct cl_object *o)
{
	struct gw_feed_table t = {.arena = epoch->arena};
	struct cl_coverage c;

	if (!o || o->unnamed || o->u.table.database != epoch->env.database)
		return NULL;
	t.stored = &o->u.table;
	if (!cover(&t, &feed->f.output, &epoch->env, &c))
		return NULL;
	t.shown.env = &epoch->env;
	t.shown.table = c.as;
	map_columns(&t, c.entry);
	choose_identity(&t, feed);
	return arena_dup(epoch->arena, &t, sizeof t);
}

struct gw_feed_epoch *
gw_feed_epoch_new(struct gw_feed_state *feed, struct cl_catalog *view,
    cl_stamp from, const struct gw_feed_epoch *before)
{
	struct arena *a = arena_new(feed->arena, "epoch");
	struct gw_feed_epoch *epoch = NEW(a, struct gw_feed_epoch);
	const struct cl_object *o;

	cl_catalog_keep(view, a);
	*epoch = (struct gw_feed_epoch){.arena = a,
	    .from = from,
	    .env = feed->env.sql,
	    .types = {.describe = describe_type,
		.check_domain = accept_domain,
		.arg = epoch,
		.enum_type = find_enum,
		.label_lost = note_lost_label},
	    .tables = map_new(a)};
	epoch->env.catalog = view;
	epoch->env.partitions = NULL;
	for (size_t at = 0;
	     !feed->journal && (o = cl_each(view, CL_TABLE, &at));) {
		struct gw_feed_table *t = describe_table(feed, epoch, o);

		if (!t)
			continue;
		open_uniques(t);
		if (before)
			compare_with(t, before);
		map_put(epoch->tables, MAP_KEY(&o->id), t);
	}
	return epoch;
}

/* The epoch itself stands for a table that is not published. */
struct gw_feed_table *
gw_feed_table_of(
    struct gw_feed_state *feed, struct gw_feed_epoch *epoch, uint32_t id)
{
	void *t = map_get(epoch->tables, MAP_KEY(&id));

	if (!t) {
		t = describe_table(
		    feed, epoch, cl_find(epoch->env.catalog, CL_TABLE, id));
		t = t ? t : epoch;
		map_put(epoch->tables, MAP_KEY(&id), t);
	}
	return t == epoch ? NULL : t;
}
