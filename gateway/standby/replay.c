/* Reads the next part of the archive, and cuts it at each change of a
 * definition. The rows between two such changes are one transaction, or several
 * that end between two commits of the primary. */
#include "gateway/standby/driver.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "gateway/standby/definitions.h"
#include "gateway/standby/origins.h"
#include "gateway/standby/rows.h"

struct batch {
	struct gw_driver *d;
	struct gw_spool *spool;
	struct cl_tail_result read;
};

static struct err *
read_archive(void *arg, struct arena *errors)
{
	struct batch *b = arg;
	struct gw_driver *d = b->d;

	return cl_tail_read(d->store, errors,
	    &(struct cl_tail_request){&d->view, &d->cursor, d->position.stamp,
		2 * d->conf.stretch_bytes, gw_spool_add, b->spool},
	    &b->read);
}

static bool
is_definition(const struct gw_version *v)
{
	return cl_key_is_catalog(gw_version_key(v));
}

/* A pause takes effect between two transactions. */
static struct err *
check_paused(struct gw_driver *d, struct arena *a)
{
	if (!cl_site_of(gw_catalog_now(d->worker->catalog))->paused)
		return NULL;
	return ERR(a, ERRCODE_OBJECT_IN_USE, "the replay is paused");
}

static struct err *
commit_rows(struct gw_driver *d, struct arena *a, struct gw_version *rows,
    size_t n, cl_stamp upto)
{
	struct arena *own = arena_new(a, "replayed rows");
	struct gw_site_position next = d->position;
	struct err *e;

	for (size_t i = 0; i < n; i++)
		ASSERT(
		    d->position.stamp < rows[i].stamp && rows[i].stamp <= upto);
	next.stamp = upto;
	e = gw_replay_commit(&d->stmt, own, rows, n, &d->position, next);
	if (!e)
		e = gw_definitions_publish(d, own);
	e = e ? err_copy(a, e) : NULL;
	arena_free(own);
	TRY(e);
	d->job->status.as_of = upto;
	d->job->status.rows += n;
	metric_add(M_GW_STANDBY_VERSIONS, n);
	return check_paused(d, a);
}

/* Versions in the order of their stamps. The rows that wait for a transaction
 * are moved to the front. */
struct cutting {
	struct gw_driver *d;
	struct gw_version *all;
	size_t n, next, waiting;
	uint64_t bytes;
};

static struct err *
flush(struct cutting *c, struct arena *a, cl_stamp upto)
{
	size_t n = c->waiting;

	c->waiting = c->bytes = 0;
	return n ? commit_rows(c->d, a, c->all, n, upto) : NULL;
}

/* Most changes of the primary's catalog concern only its own layout, and end no
 * transaction. */
static struct err *
take_definitions(struct cutting *c, struct arena *a, bool changes_owner)
{
	struct gw_definitions defs = {.versions = &c->all[c->next],
	    .stamp = c->all[c->next].stamp,
	    .whole = changes_owner};
	bool matter;

	while (c->next < c->n && c->all[c->next].stamp == defs.stamp &&
	       is_definition(&c->all[c->next]))
		c->next++;
	defs.n = gw_versions_keep_newest(c->d->worker->world, defs.versions,
	    (size_t)(&c->all[c->next] - defs.versions));
	TRY(gw_definitions_matter(c->d, a, &defs, &matter));
	if (!matter)
		return NULL;
	if (!mutate("replay_definition_first"))
		TRY(flush(c, a, defs.stamp - 1));
	ASSERT(!c->waiting);
	return gw_definitions_apply(c->d, a, &defs);
}

static struct err *
apply_exact(struct batch *b, struct arena *a)
{
	struct gw_driver *d = b->d;
	struct cutting c = {d, b->spool->items, .n = b->spool->n};
	cl_stamp last = 0;

	gw_versions_sort_by_stamp(d->worker->world, c.all, c.n);
	while (c.next < c.n) {
		const struct gw_version v = c.all[c.next];

		if (c.bytes >= d->conf.stretch_bytes &&
		    (v.stamp != last || mutate("replay_cuts_commit")))
			TRY(flush(&c, a, v.stamp - 1));
		last = v.stamp;
		if (is_definition(&v)) {
			TRY(take_definitions(&c, a,
			    b->read.changes_owner && v.stamp == b->read.until));
			continue;
		}
		c.all[c.waiting++] = c.all[c.next++];
		c.bytes += v.key_len + v.value_len;
	}
	return commit_rows(d, a, c.all, c.waiting, b->read.until);
}

/* Only the net changes are known. The definitions go first, and queries are
 * refused until the rows have followed. */
static struct err *
apply_inexact(struct batch *b, struct arena *a)
{
	struct gw_driver *d = b->d;
	struct gw_definitions defs = {
	    .versions = b->spool->items, .stamp = b->read.until, .ahead = true};
	size_t n = gw_versions_keep_newest(
	    d->worker->world, b->spool->items, b->spool->n);

	while (defs.n < n && is_definition(&defs.versions[defs.n]))
		defs.n++;
	TRY(gw_definitions_apply(d, a, &defs));
	return commit_rows(
	    d, a, n ? defs.versions + defs.n : NULL, n - defs.n, b->read.until);
}

struct err *
gw_driver_replay(struct gw_driver *d, struct arena *a)
{
	struct batch b = {d, .spool = gw_spool_new(d->worker, a)};

	TRY(gw_driver_check_origin(d, a));
	TRY(gw_definitions_settle(d, a));
	gw_origins_move_tables(d, a);
	TRY(gw_job_offload(d->job, a, read_archive, &b));
	if (b.read.until == d->position.stamp)
		return NULL;
	TRY(b.read.inexact ? apply_inexact(&b, a) : apply_exact(&b, a));
	d->has_more = b.read.until < d->view.end;
	return gw_definitions_settle(d, a);
}
