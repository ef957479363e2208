/* A displaced primary becomes a standby. It saves the rows that it has changed
 * after the new owner's start, and sets them back in one transaction. */
#include "gateway/standby/driver.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/backup/reader.h"
#include "cluster/catalog_kind.h"
#include "cluster/chunk.h"
#include "cluster/publication.h"
#include "expr/outcome_row.h"
#include "gateway/backup/copy.h"
#include "gateway/standby/role.h"
#include "gateway/standby/rows.h"

#define RESTORE_HINT                                                           \
	"Save what you need from this cluster, and then restore it with "      \
	"--standby."

struct rejoin {
	struct gw_driver *d;
	struct arena *arena;
	cl_stamp since, until;
	struct cl_catalog *catalog; /* as of `since` */
	struct gw_spool *catalog_rows, *changes;
	/* The changed rows as of the two stamps, with their chunks. */
	struct gw_spool *before, *after;
	uint64_t user_rows; /* of tables, among the changed ones */
	const char *folder;
};

/* ---- definitions ---- */

static bool
has_other_objects(
    struct arena *a, const struct cl_catalog *x, const struct cl_catalog *y)
{
	struct arena *scratch = arena_new(a, "objects");
	const struct cl_object *o;
	bool differs = false;

	CL_EACH_KIND (kind)
		for (size_t at = 0; !differs && (o = cl_each(x, kind, &at));) {
			differs = cl_site_differs(
			    scratch, o, cl_find(y, kind, o->id));
			arena_reset(scratch);
		}
	arena_free(scratch);
	return differs;
}

/* Nodes treat a drop and the use of an id as final, so neither can be undone.
 */
static struct err *
check_definitions(struct rejoin *r)
{
	struct gw_raw_table tables[] = {
	    {CL_TABLE_OBJECTS, CL_PLACEMENT_CATALOG},
	    {CL_TABLE_NAMES, CL_PLACEMENT_CATALOG}};
	const struct cl_catalog *now = r->d->stmt.catalog;
	struct gw_copy copy = {.until = r->since};

	TRY(gw_copy_plan(r->d->job, r->arena, NULL, &copy));
	r->catalog = copy.catalog;
	if (has_other_objects(r->arena, now, r->catalog) ||
	    has_other_objects(r->arena, r->catalog, now))
		return ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the cluster cannot rejoin, because its definitions have "
		    "changed after %s",
		    cl_backup_time(r->arena, r->since));
	copy.tables = tables;
	copy.n_tables = 2;
	return gw_copy_rows(
	    r->d->job, r->arena, &copy, gw_spool_add_page, r->catalog_rows);
}

/* ---- rows ---- */

/* Each key comes with the version that its first change has replaced. */
static struct err *
read_changes(struct rejoin *r)
{
	struct gw_copy copy = {.since = r->since, .until = r->until};
	cl_stamp span = r->until - r->since;
	uint32_t n = 0;

	TRY(gw_copy_plan(r->d->job, r->arena, r->catalog, &copy));
	for (uint32_t i = 0; i < copy.n_tables; i++)
		if (copy.tables[i].placement != CL_PLACEMENT_CATALOG)
			copy.tables[n++] = copy.tables[i];
	copy.n_tables = n;
	copy.changes = true;
	while (copy.since < r->until) {
		struct err *e;

		copy.until = cl_stamp_min(r->until, copy.since + span);
		e = gw_copy_rows(
		    r->d->job, r->arena, &copy, gw_spool_add_page, r->changes);
		if (!e)
			copy.since = copy.until;
		else if (err_is(e, GW_COPY_TOO_MANY) && span > 1)
			span /= 2;
		else
			return e;
	}
	if (copy.exact_from)
		return ERR(
		    r->arena, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old");
	return NULL;
}

/* Adds a live version with the chunks that it has at that stamp. */
static struct err *
add_row(struct rejoin *r, struct gw_spool *to, const struct gw_version *v,
    cl_stamp stamp)
{
	struct str key = gw_version_key(v), value = gw_version_value(v);
	struct gw_raw_table t;
	struct gw_copy copy = {
	    .until = stamp, .tables = &t, .n_tables = 1, .catalog = r->catalog};
	struct buf start;
	struct arena *a;
	struct err *e;

	if (value.len)
		gw_spool_add(to, key, value);
	if (!cl_row_is_large(value) ||
	    !gw_raw_table_of(r->d->stmt.catalog, cl_key_table(key), &t))
		return NULL;
	a = arena_new(r->arena, "chunks");
	buf_init(&start, a);
	buf_str(&start, CL_CHUNKS_FROM);
	buf_str(&start, str_skip(key, CL_KEY_PREFIX));
	copy.start = buf_view(&start);
	copy.end = cl_key_after_prefix(a, copy.start);
	e = gw_copy_rows(r->d->job, a, &copy, gw_spool_add_page, to);
	e = e ? err_copy(r->arena, e) : NULL;
	arena_free(a);
	return e;
}

/* The publisher has been told of those commits, and will not repeat them. */
static struct err *
check_subscription(const struct rejoin *r, struct str key)
{
	const struct cl_object *o = NULL;
	uint8_t id[16];

	if (cl_key_table(key) == CL_TABLE_OUTCOMES &&
	    ex_outcome_id(r->arena, str_skip(key, CL_KEY_PREFIX), id))
		o = cl_find(r->catalog, CL_SUBSCRIPTION, cl_progress_owner(id));
	if (!o)
		return NULL;
	return ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "the cluster cannot rejoin, because subscription \"%.*s\" has "
	    "advanced after %s",
	    STR_FMT(o->u.subscription.name),
	    cl_backup_time(r->arena, r->since));
}

static struct err *
divide_changes(struct rejoin *r)
{
	struct gw_version *all = r->changes->items;
	struct str position;

	TRY(ex_outcome_key(r->arena, r->d->cluster->id, &position));
	gw_versions_sort_by_key(r->d->worker->world, all, r->changes->n);
	for (uint32_t first = 0, end; first < r->changes->n; first = end) {
		struct str key = gw_version_key(&all[first]);

		for (end = first + 1; end < r->changes->n &&
				      str_eq(gw_version_key(&all[end]), key);)
			end++;
		if (gw_is_local_row(position, key))
			continue;
		TRY(check_subscription(r, key));
		r->user_rows +=
		    cl_find(r->catalog, CL_TABLE, cl_key_table(key)) != NULL;
		TRY(add_row(r, r->after, &all[first], r->until));
		if (all[end - 1].stamp <= r->since)
			TRY(add_row(r, r->before, &all[end - 1], r->since));
		TRY(gw_stmt_breathe(&r->d->stmt, r->arena));
	}
	return NULL;
}

/* ---- saving ---- */

static struct err *
put_rows(struct cl_backup *b, struct arena *errors, const struct gw_spool *rows)
{
	for (uint32_t i = 0; i < rows->n; i++)
		TRY(cl_backup_put(b, errors, gw_version_key(&rows->items[i]),
		    gw_version_value(&rows->items[i])));
	return NULL;
}

static struct err *
save_one(const struct rejoin *r, struct arena *errors, const char *suffix,
    const struct gw_spool *rows, cl_stamp stamp)
{
	const struct cl_cluster *cluster = r->d->cluster;
	struct cl_backup_source source = {
	    .level = cluster->level, .stamp = stamp};
	struct filestore *store;
	struct cl_backup *b;
	struct err *e;

	memcpy(source.cluster, cluster->id, sizeof source.cluster);
	TRY(filestore_sub(r->d->store, errors,
	    arena_printf(errors, "%s-%s", r->folder, suffix), true, &store));
	TRY(cl_backup_begin(store, errors, &source, &b));
	e = put_rows(b, errors, r->catalog_rows);
	if (!e)
		e = put_rows(b, errors, rows);
	if (!e)
		e = cl_backup_finish(b, errors, NULL);
	cl_backup_free(b);
	return e;
}

static struct err *
save(void *arg, struct arena *errors)
{
	const struct rejoin *r = arg;

	TRY(save_one(r, errors, "before", r->before, r->since));
	return save_one(r, errors, "after", r->after, r->until);
}

/* ---- reverting ---- */

/* Deletes every row of `after`. A version of `before` is newer than such a
 * deletion, and so wins. */
static struct err *
revert(struct rejoin *r)
{
	struct gw_driver *d = r->d;
	struct gw_spool *all = r->before;

	for (uint32_t i = 0; i < r->after->n; i++) {
		all->items = arena_more(all->arena, all->items, all->n,
		    &all->cap, sizeof *all->items);
		all->items[all->n++] =
		    (struct gw_version){.bytes = r->after->items[i].bytes,
			.key_len = r->after->items[i].key_len};
	}
	return gw_replay_commit(&d->stmt, r->arena, all->items,
	    mutate("rejoin_keeps_writes") ? 0 : all->n, &d->position,
	    d->position);
}

static struct err *
collect(struct rejoin *r)
{
	struct gw_driver *d = r->d;

	if (!r->since)
		return ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the cluster cannot rejoin, because the new primary has "
		    "not "
		    "continued its archive");
	if (cl_tail_reach(&d->view, r->since) < d->view.whole_end)
		return cl_tail_check(d->store, r->arena, &d->view, r->since);
	TRY(check_definitions(r));
	TRY(read_changes(r));
	return divide_changes(r);
}

/* ---- the end ---- */

struct ending {
	const struct gw_driver *d;
	enum cl_site_role role;
	const struct err *outcome;
};

static struct err *
decide_end(struct gw_site_change *x, void *arg)
{
	const struct ending *end = arg;

	TRY(gw_site_expect(x, end->d->cluster->site.era, CL_SITE_REJOINING));
	gw_role_set(x, end->role);
	gw_role_set_outcome(x, end->outcome);
	return NULL;
}

static struct err *
refuse(struct rejoin *r, struct err *e)
{
	if (err_is(e, ERRCODE_SNAPSHOT_TOO_OLD) && !e->hint)
		e = ERR(r->arena, ERRCODE_SNAPSHOT_TOO_OLD,
		    "the cluster cannot rejoin, because it no longer has its "
		    "rows as of %s",
		    cl_backup_time(r->arena, r->since));
	return gw_site_change_run(&r->d->stmt, r->arena, decide_end,
	    &(struct ending){
		r->d, CL_SITE_DISPLACED, err_hint(e, RESTORE_HINT)});
}

static struct err *
summary(const struct rejoin *r)
{
	const char *time = cl_backup_time(r->arena, r->since);
	const char *path =
	    filestore_join(r->arena, filestore_path(r->d->store), r->folder);

	if (!r->user_rows)
		return ERR(r->arena, ERRCODE_SUCCESSFUL_COMPLETION,
		    "no row was changed after %s", time);
	return err_hint(ERR(r->arena, ERRCODE_WARNING,
			    "changes of %llu rows after %s were undone",
			    (unsigned long long)r->user_rows, time),
	    "The backups \"%s-before\" and \"%s-after\" have these rows.", path,
	    path);
}

/* A repetition finds the same changes, because the boundary stays. */
struct err *
gw_driver_rejoin(struct gw_driver *d, struct arena *a)
{
	const struct cl_site *site = &d->cluster->site;
	struct rejoin r = {d, a, (cl_stamp)site->position,
	    cl_stamp_max(
		(cl_stamp)site->boundary, (cl_stamp)site->position + 1),
	    .catalog_rows = gw_spool_new(d->worker, a),
	    .changes = gw_spool_new(d->worker, a),
	    .before = gw_spool_new(d->worker, a),
	    .after = gw_spool_new(d->worker, a)};
	const struct err *done;
	struct err *e;

	if (!site->boundary)
		return gw_driver_set_boundary(d, a);
	e = collect(&r);
	if (err_is(e, ERRCODE_SNAPSHOT_TOO_OLD) ||
	    err_is(e, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE))
		return refuse(&r, e);
	TRY(e);
	r.folder = arena_printf(a, "dropped-%.*s-%08x", STR_FMT(site->name),
	    (unsigned)world_random_u64(d->worker->world));
	if (r.user_rows)
		TRY(gw_job_offload(d->job, a, save, &r));
	TRY(revert(&r));
	done = summary(&r);
	LOG(d->worker->world, LOG_WARN, "standby", "rejoined",
	    "rows=%llu folder=%s", (unsigned long long)r.user_rows,
	    r.user_rows ? r.folder : "none");
	return gw_site_change_run(&d->stmt, a, decide_end,
	    &(struct ending){d, CL_SITE_STANDBY, done});
}
