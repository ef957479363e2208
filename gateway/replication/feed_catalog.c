/* Divides an interval into epochs, from the versions of the catalog's own rows.
 *
 * A transaction that changes rows and definitions commits its rows, with its
 * outcome row, and publishes the definitions afterwards. Its rows need those
 * definitions. A record of the journal has them; for row versions they take
 * effect at the stamp of the outcome row. */
#include "base/mutate.h"
#include "cluster/pending.h"
#include "cluster/row.h"
#include "expr/outcome_row.h"
#include "gateway/backup/copy_catalog.h"
#include "gateway/replication/feed_int.h"

struct commit {
	cl_stamp stamp; /* 0: it has not committed within the interval */
};

struct planner {
	struct gw_feed_pass *pass;
	struct arena *reference; /* to pass->catalog */
	struct gw_catalog_versions versions;
	struct map *commits; /* struct commit, by outcome */
	struct map *tables;  /* struct gw_raw_table, by id */
};

/* ---- reading ---- */

/* Passes the verdicts of a scan on to the interval's own. */
static struct err *
merged(struct gw_feed_pass *p, const struct gw_copy *c, struct err *e)
{
	p->copy.too_old |= c->too_old;
	if (c->exact_from)
		p->copy.exact_from = c->exact_from;
	return e;
}

/* Takes over the caller's reference. It belongs to an arena and not to the
 * fiber, which may never resume. */
static void
set_catalog(struct planner *x, struct cl_catalog *c)
{
	arena_reset(x->reference);
	cl_catalog_keep(c, x->reference);
	x->pass->catalog = c;
}

static void
apply(struct planner *x, const struct cl_object *const *objects, uint32_t n,
    cl_stamp stamp)
{
	set_catalog(x, cl_catalog_apply(x->pass->catalog, stamp, objects, n));
}

static struct err *
read_catalog(struct planner *x)
{
	struct gw_feed_pass *p = x->pass;
	struct gw_copy start = {.until = p->copy.since};
	struct gw_copy changes = {
	    .since = p->copy.since, .until = p->copy.until};
	struct gw_job *job = p->feed->f.job;

	if (p->feed->catalog) {
		set_catalog(x, gw_copy_share_catalog(job, p->feed->catalog));
	} else {
		TRY(merged(p, &start, gw_copy_catalog(job, p->arena, &start)));
		set_catalog(x, cl_catalog_ref(start.catalog));
	}
	return merged(p, &changes,
	    gw_copy_catalog_versions(
		job, p->arena, &changes, p->arena, &x->versions));
}

static struct err *
take_outcome(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	static const uint32_t committed_column = 2;
	struct commit *c = arg;
	struct cl_row_head head;
	struct val committed;

	TRY(ex_table_read(a, &ex_outcomes,
	    str_skip(page->rows->key, CL_KEY_PREFIX), page->rows->value,
	    &committed_column, 1, &committed));
	if (!committed.null && committed.u.b &&
	    cl_row_head(page->rows->value, &head))
		c->stamp = head.stamp;
	return NULL;
}

static struct err *
read_outcome(struct gw_feed_pass *p, const struct cl_pending *record,
    cl_stamp as_of, struct commit *c)
{
	struct gw_raw_table outcomes = {
	    CL_TABLE_OUTCOMES, CL_PLACEMENT_DEFAULT};
	struct gw_copy copy = {.until = as_of,
	    .tables = &outcomes,
	    .n_tables = 1,
	    .names = p->copy.names};

	TRY(ex_outcome_key(p->arena, record->outcome, &copy.start));
	copy.end = cl_key_after(p->arena, copy.start);
	return merged(p, &copy,
	    gw_copy_rows(p->feed->f.job, p->arena, &copy, take_outcome, c));
}

/* An outcome row may expire once its record has been removed. So a long
 * interval may have the row only as of that removal. */
static struct err *
find_commit(struct planner *x, const struct cl_object *o)
{
	struct gw_feed_pass *p = x->pass;
	struct cl_pending record;
	struct commit *c;

	if (p->feed->journal || o->kind != CL_PENDING || o->deleted ||
	    !cl_pending_read(o, &record) || !record.committing ||
	    map_get(x->commits, MAP_KEY(&record.outcome)) ||
	    mutate("feed_definitions_late"))
		return NULL;
	c = NEW(p->arena, struct commit);
	map_put(x->commits, MAP_KEY(&record.outcome), c);
	TRY(read_outcome(p, &record, p->copy.until, c));
	for (uint32_t i = 0; !c->stamp && i < x->versions.n; i++) {
		const struct cl_object *v = x->versions.items[i];

		if (v->kind == CL_PENDING && v->id == o->id && v->deleted &&
		    v->stamp > o->stamp)
			return read_outcome(p, &record, v->stamp, c);
	}
	return NULL;
}

/* ---- epochs ---- */

/* The catalog that the rows with this stamp were written for. */
static struct cl_catalog *
view_at(struct planner *x, cl_stamp stamp)
{
	struct cl_catalog *c = cl_catalog_ref(x->pass->catalog), *next;
	const struct cl_object *o;
	struct cl_pending record;

	for (size_t at = 0; (o = cl_each(x->pass->catalog, CL_PENDING, &at));) {
		const struct commit *commit =
		    cl_pending_read(o, &record)
			? map_get(x->commits, MAP_KEY(&record.outcome))
			: NULL;
		struct cl_object published;

		if (!commit || !commit->stamp || commit->stamp > stamp)
			continue;
		record.decision = CL_PUBLISHED;
		published = cl_pending_object(x->pass->arena, &record);
		o = &published;
		next = cl_catalog_apply(c, cl_catalog_version(c) + 1, &o, 1);
		cl_catalog_unref(c);
		c = next;
	}
	next = cl_pending_view(c, 0);
	cl_catalog_unref(c);
	return next;
}

/* A table that is listed already gets its later placement. */
static void
add_epoch(struct planner *x, struct gw_feed_epoch *epoch)
{
	struct gw_feed_pass *p = x->pass;
	struct str id;
	void *value;

	p->epochs = arena_more(p->arena, p->epochs, p->n_epochs, &p->cap_epochs,
	    sizeof(struct gw_feed_epoch *));
	p->epochs[p->n_epochs++] = epoch;
	for (size_t at = 0;
	     !p->feed->journal && map_next(epoch->tables, &at, &id, &value);) {
		const struct cl_table *t =
		    ((struct gw_feed_table *)value)->stored;
		struct gw_raw_table *raw = map_get(x->tables, id);

		if (t->partitioning.strategy)
			continue;
		if (!raw) {
			map_put(x->tables, id,
			    raw = NEW(p->arena, struct gw_raw_table));
			map_put(
			    p->copy.names, id, arena_cstr(p->arena, t->name));
		}
		*raw = (struct gw_raw_table){t->id, t->placement};
	}
}

/* The lowest stamp of a commit above `after`; UINT64_MAX if there is none. */
static cl_stamp
next_commit(const struct planner *x, cl_stamp after)
{
	cl_stamp next = UINT64_MAX;
	struct str key;
	void *value;

	for (size_t at = 0; map_next(x->commits, &at, &key, &value);) {
		const struct commit *c = value;

		if (c->stamp > after && c->stamp < next)
			next = c->stamp;
	}
	return next;
}

static bool
affects_decoding(const struct cl_object *o)
{
	return o->kind > CL_ROLE && o->kind != CL_SUBSCRIPTION &&
	       o->kind != CL_REPLICATION_SLOT && o->kind != CL_SHARDS &&
	       o->kind != CL_ENTRY_TABLE && o->kind != CL_TASK;
}

static struct err *
replay(struct planner *x)
{
	struct gw_feed_pass *p = x->pass;
	const struct cl_object **v = x->versions.items;
	cl_stamp stamp = p->copy.since;

	for (uint32_t first = 0, end = 0;; first = end) {
		cl_stamp commit = next_commit(x, stamp);
		bool affected;

		stamp = first < x->versions.n && v[first]->stamp < commit
			    ? v[first]->stamp
			    : commit;
		if (stamp == UINT64_MAX)
			return NULL;
		if (p->n_epochs >= GW_FEED_EPOCHS && !p->feed->restarts) {
			p->copy.until = stamp - 1;
			return NULL;
		}
		affected = stamp == commit;
		for (; end < x->versions.n && v[end]->stamp == stamp; end++)
			affected |= affects_decoding(v[end]);
		if (end > first)
			apply(x, v + first, end - first, stamp);
		if (affected)
			add_epoch(
			    x, gw_feed_epoch_new(p->feed, view_at(x, stamp),
				   stamp, p->epochs[p->n_epochs - 1]));
		TRY(gw_stmt_breathe(p->feed->f.job->stmt, p->arena));
	}
}

/* A dropped table is read from its last placement. It can still move between
 * the commit that drops it, after which no epoch has it, and the publishing. */
static void
follow_moves(struct planner *x)
{
	for (uint32_t i = 0; i < x->versions.n; i++) {
		const struct cl_object *o = x->versions.items[i];
		struct gw_raw_table *raw = map_get(x->tables, MAP_KEY(&o->id));

		if (o->kind == CL_TABLE && !o->deleted && raw)
			raw->placement = o->u.table.placement;
	}
}

struct err *
gw_feed_plan(struct gw_feed_pass *p)
{
	struct planner x = {.pass = p,
	    .reference = arena_new(p->arena, "catalog"),
	    .commits = map_new(p->arena),
	    .tables = map_new(p->arena)};
	const struct cl_object *o;
	struct str id;
	void *raw;

	p->copy.names = map_new(p->arena);
	TRY(read_catalog(&x));
	for (size_t at = 0; (o = cl_each(p->catalog, CL_PENDING, &at));)
		TRY(find_commit(&x, o));
	for (uint32_t i = 0; i < x.versions.n; i++)
		TRY(find_commit(&x, x.versions.items[i]));
	add_epoch(&x, p->feed->epoch
			  ? p->feed->epoch
			  : gw_feed_epoch_new(
				p->feed, view_at(&x, p->copy.since), 0, NULL));
	TRY(replay(&x));
	follow_moves(&x);
	p->copy.tables =
	    NEW_N(p->arena, struct gw_raw_table, map_count(x.tables) + 1);
	for (size_t at = 0; map_next(x.tables, &at, &id, &raw);)
		p->copy.tables[p->copy.n_tables++] =
		    *(struct gw_raw_table *)raw;
	return NULL;
}

struct gw_feed_epoch *
gw_feed_epoch_at(const struct gw_feed_pass *p, cl_stamp stamp)
{
	uint32_t i = p->n_epochs - 1;

	while (i && p->epochs[i]->from > stamp)
		i--;
	return p->epochs[i];
}
