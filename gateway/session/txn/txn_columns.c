/* New columns of open tables, and new types in them, that a block brings along.
 *
 * They are in the catalog for all when the block commits; until then the
 * session plans its statements with a snapshot of its own that has them
 * already. */
#include "base/guard.h"
#include "gateway/schema/ddl.h"
#include "gateway/session/misprediction.h"
#include "gateway/session/session_int.h"
#include "gateway/txn/commit.h"
#include "gateway/worker/view.h"

static void
forget(struct gw_txn_columns *c)
{
	if (c->own)
		arena_free(c->own);
	c->own = NULL;
	c->with = NULL;
}

static struct cl_catalog *
with_columns(struct gw_session *s)
{
	struct cl_catalog *now = gw_view_now(gw_pending_view(s->pending), s->w);
	struct gw_txn_columns *c = &s->columns;

	if (c->n == c->recorded)
		return now;
	/* An error in building the snapshot names types, and so comes back
	 * here. */
	if (c->own && !c->with)
		return now;
	if (c->with && cl_catalog_version(c->with) == cl_catalog_version(now))
		return c->with;
	forget(c);
	c->own = arena_new(gw_overlay_arena(s->overlay), "new columns");
	c->with = gw_ddl_with_columns(
	    now, c->items + c->recorded, c->n - c->recorded);
	cl_catalog_keep(c->with, c->own);
	return c->with;
}

struct cl_catalog *
gw_txn_catalog(struct gw_session *s)
{
	/* Expressions call this, and must not leave its caches half built. */
	struct guard_frame *guard = guard_suspend();
	struct cl_catalog *c = gw_kept_catalog(s);

	if (!c)
		c = gw_temp_catalog(s->temp, with_columns(s));
	guard_resume(guard);
	return c;
}

static void
changed(struct gw_txn_columns *c)
{
	c->version++;
	forget(c);
}

void
gw_txn_columns_recorded(struct gw_session *s, uint32_t n)
{
	if (s->columns.recorded == n)
		return;
	s->columns.recorded = n;
	changed(&s->columns);
}

void
gw_txn_columns_cut(struct gw_session *s, uint32_t n)
{
	if (s->columns.n <= n)
		return;
	s->columns.n = n;
	changed(&s->columns);
}

void
gw_txn_columns_end(struct gw_session *s)
{
	gw_txn_columns_recorded(s, 0);
	gw_txn_columns_cut(s, 0);
	s->columns.items = NULL;
	s->columns.cap = 0;
}

struct err *
gw_txn_columns_add(
    struct gw_session *s, struct gw_portal *p, const struct sql_prepared *pr)
{
	struct gw_txn_columns *c = &s->columns;
	struct arena *a;

	if (!s->overlay)
		return gw_ddl_register(
		    &p->stmt, p->arena, pr->new_columns, pr->n_new);
	TRY(gw_ddl_reserve(&p->stmt, p->arena, pr->new_columns, pr->n_new));
	a = gw_overlay_arena(s->overlay);
	for (uint32_t i = 0; i < pr->n_new; i++) {
		c->items =
		    arena_more(a, c->items, c->n, &c->cap, sizeof *c->items);
		c->items[c->n] = pr->new_columns[i];
		c->items[c->n++].name =
		    arena_strdup(a, pr->new_columns[i].name);
	}
	changed(c);
	return NULL;
}

struct err *
gw_txn_columns_commit(struct gw_session *s, struct gw_portal *p)
{
	const struct gw_txn_columns *c = &s->columns;
	struct err *e = NULL;

	if (c->n > c->recorded)
		e = gw_ddl_register(&p->stmt, p->arena, c->items + c->recorded,
		    c->n - c->recorded);
	/* Whether the columns are there or not, no row is. */
	if (err_is(e, ERRCODE_CANNOT_CONNECT_NOW) ||
	    err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN))
		return gw_commit_retry(p->arena, e->message, e->detail);
	return e;
}
