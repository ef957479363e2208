/* Announces the schema versions of tables to their groups.
 *
 * A node with an old catalog would accept writes that were planned with an old
 * definition.  So each group that holds them gets a proposal that changes no
 * row but leaves the versions in its log.  The current leader must know them to
 * accept it, and a later leader finds that its catalog lacks them
 * (storage/raft/elect.c). */
#include "base/fiber.h"
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/hierarchy.h"
#include "cluster/holders.h"
#include "cluster/journal.h"
#include "cluster/parent_name.h"
#include "cluster/shape.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/snapshot.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/pending_read.h"
#include "gateway/worker/worker.h"

struct telling {
	struct gw_stmt *stmt;
	struct arena *arena;
	const struct cl_catalog *catalog;
	const struct cl_table **tables; /* that are still there */
	uint32_t n;
	struct cl_ancestors renamed;        /* of those tables */
	const struct gw_replaced *replaced; /* or NULL */
	enum cl_announcement after;
	cl_stamp leased; /* out: the end of the tables' key leases */
};

static struct cl_cond
condition(const struct telling *x, enum cl_cond_kind kind,
    const struct cl_table *t, uint16_t key_slot)
{
	uint32_t duties = cl_schema_duties(x->catalog, t->id, UINT32_MAX);
	struct buf key;

	if (!duties)
		duties = cl_net_fence_of(x->catalog, t->id, UINT32_MAX);
	buf_init(&key, x->arena);
	if (kind == CL_COND_SCHEMA)
		buf_be32(&key, t->id);
	else
		cl_key_prefix(&key, t->id, key_slot);
	return (struct cl_cond){(uint8_t)kind, buf_view(&key),
	    kind == CL_COND_SCHEMA ? cl_schema_arg(t->version, duties) : 0};
}

/* No row has an empty key.  That such a one is absent is asked for so that a
 * leader who does not know the table waits for news of it. */
static void
tell_slot(const struct telling *x, const struct cl_table *first, uint32_t slot,
    struct cl_propose *m)
{
	struct cl_cond *conds =
	    NEW_N(x->arena, struct cl_cond, x->n + x->renamed.n + 1);
	struct cl_span span = cl_group_span(
	    cl_catalog_placement(x->catalog, first->placement), (uint16_t)slot);

	if (span.first > span.last)
		span.first = CL_SLOT_ORDERED;
	*m = (struct cl_propose){.placement = first->placement,
	    .slot = (uint16_t)slot,
	    .conds = conds};
	conds[m->n_conds++] = condition(x, CL_COND_ABSENT, first, span.first);
	conds->arg = x->after;
	for (uint32_t i = 0; i < x->n; i++)
		if (x->tables[i]->placement == first->placement)
			conds[m->n_conds++] = condition(
			    x, CL_COND_SCHEMA, x->tables[i], span.first);
	for (uint32_t i = 0; i < x->renamed.n; i++)
		conds[m->n_conds++] = condition(
		    x, CL_COND_SCHEMA, x->renamed.items[i], span.first);
}

/* A partitioned table has no rows, but writers of its partitions name it. */
static const bool *
groups_to_tell(const struct telling *x, const struct cl_placement *p)
{
	const struct gw_replaced *old = x->replaced;
	bool *held = NEW_N(x->arena, bool, p->n_slots);

	for (uint32_t i = 0; i < x->n; i++) {
		const struct cl_table *t = x->tables[i];

		if (t->placement != p->id)
			continue;
		cl_holders_of_table(x->catalog, p, t->id, held);
		for (uint32_t g = 0; t->partitioning.strategy && g < p->n_slots;
		     g++)
			held[g] |= !cl_group_is_spare(x->catalog, p, g);
	}
	for (uint32_t i = 0; old && i < old->n && !mutate("old_holders_untold");
	     i++)
		cl_holders_of_dropped(
		    old->catalog, x->catalog, p, old->ids[i], held);
	return held;
}

/* *again: a table was changed meanwhile. */
static struct err *
tell_placement(struct telling *x, const struct cl_table *first, bool *again)
{
	const struct cl_placement *p =
	    cl_catalog_placement(x->catalog, first->placement);
	struct gw_proposal *ps =
	    NEW_N(x->arena, struct gw_proposal, p->n_slots);
	const bool *held = groups_to_tell(x, p);
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->n_slots; i++)
		if (held[i])
			tell_slot(x, first, i, &ps[n++].msg);
	gw_propose_run(x->stmt, x->arena, ps, n);
	for (uint32_t i = 0; i < n; i++)
		if (ps[i].err && ps[i].outcome != GW_END_STALE)
			return ps[i].err;
	for (uint32_t i = 0; i < n; i++) {
		*again |= ps[i].outcome == GW_END_STALE;
		if (ps[i].outcome == GW_END_APPLIED)
			x->leased =
			    cl_stamp_max(x->leased, ps[i].answer->leased);
	}
	x->stmt->stale = false;
	return NULL;
}

static bool
is_first_of_placement(const struct telling *x, uint32_t i)
{
	for (uint32_t k = 0; k < i; k++)
		if (x->tables[k]->placement == x->tables[i]->placement)
			return false;
	return true;
}

/* A leader that knows such a version refuses the writes through the old name.
 */
static void
find_renamed(struct telling *x)
{
	struct cl_ancestors all = {0};

	for (uint32_t i = 0; i < x->n; i++)
		cl_ancestors_add(x->arena, x->catalog, x->tables[i], &all);
	x->renamed = (struct cl_ancestors){.items = all.items};
	for (uint32_t i = 0; i < all.n; i++)
		if (cl_table_renamer(x->catalog, all.items[i]->id))
			all.items[x->renamed.n++] = all.items[i];
}

static struct err *
tell_once(struct telling *x, const uint32_t *ids, uint32_t n, bool *again)
{
	*again = false;
	x->n = 0;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_table *t = cl_catalog_table(x->catalog, ids[i]);

		if (t)
			x->tables[x->n++] = t;
	}
	find_renamed(x);
	for (uint32_t i = 0; i < x->n; i++)
		if (is_first_of_placement(x, i))
			TRY(tell_placement(x, x->tables[i], again));
	return NULL;
}

/* The caller sets x->stmt, and may set x->replaced and x->after. */
static struct err *
tell(struct telling *x, struct arena *a, const uint32_t *ids, uint32_t n)
{
	struct err *e = NULL;
	bool again = true;

	while (again && !e) {
		struct cl_catalog *held =
		    cl_catalog_ref(gw_catalog_now(x->stmt->worker->catalog));

		x->arena = arena_new(a, "news");
		x->catalog = held;
		cl_catalog_keep(held, x->arena);
		x->tables = NEW_N(x->arena, const struct cl_table *, n + 1);
		e = tell_once(x, ids, n, &again);
		if (e)
			e = err_copy(a, e);
		arena_free(x->arena);
	}
	return e;
}

struct err *
gw_tell_groups(
    struct gw_stmt *s, struct arena *a, const uint32_t *ids, uint32_t n)
{
	return gw_tell_replacement(s, a, ids, n, NULL);
}

struct err *
gw_tell_replacement(struct gw_stmt *s, struct arena *a, const uint32_t *ids,
    uint32_t n, const struct gw_replaced *old)
{
	return tell(&(struct telling){.stmt = s, .replaced = old}, a, ids, n);
}

/* An announcement changes no row, so a lost reply is a plain failure. */
static struct err *
unconfirmed(struct gw_stmt *s, struct arena *a, struct err *e)
{
	if (!e || !err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN))
		return e;
	TRY(gw_stmt_check(s, a));
	return gw_stmt_unreached(
	    s, a, "a shard's leader did not confirm the new constraint");
}

/* Outside a block the hold may have been exposed before, so other sessions may
 * know the version that was announced. */
static bool
may_have_writers(const struct gw_stmt *s, uint32_t table)
{
	return !gw_pending_is_new(s, table) &&
	       !(gw_pending_in_block(s) && gw_pending_is_drained(s, table));
}

struct err *
gw_await_writes_of(
    struct gw_stmt *s, struct arena *a, const uint32_t *ids, uint32_t n)
{
	uint32_t *shared = NEW_N(a, uint32_t, n + 1), n_shared = 0;
	struct err *e;

	for (uint32_t i = 0; i < n; i++)
		if (may_have_writers(s, ids[i]))
			shared[n_shared++] = ids[i];
	e = gw_tell_groups(s, a, shared, n_shared);
	for (uint32_t i = 0; !e && i < n_shared; i++)
		gw_pending_note_drained(s, shared[i]);
	return unconfirmed(s, a, e);
}

struct err *
gw_await_old_writes(struct gw_stmt *s, struct arena *a, uint32_t id)
{
	return gw_await_writes_of(s, a, &id, 1);
}

/* The session's later entries then have timestamps above the leases. The pause
 * only keeps those from running ahead of the clocks. */
static struct err *
outlast_references(struct gw_stmt *s, struct arena *a, uint32_t table)
{
	struct telling x = {.stmt = s, .after = CL_AFTER_LOCKS};
	struct gw_worker *w = s->worker;
	cl_stamp now;

	TRY(unconfirmed(s, a, tell(&x, a, &table, 1)));
	now = gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world));
	if (x.leased > now)
		(void)fiber_sleep(
		    w->world, world_mono_us(w->world) +
				  (CL_STAMP_MS(x.leased - now < CL_KEY_LEASE
						   ? x.leased - now
						   : CL_KEY_LEASE) +
				      1) *
				      1000);
	gw_stmt_saw(s, x.leased);
	gw_stmt_progress(s);
	return gw_stmt_check(s, a);
}

/* The writers that go on may have prepared parts for a long time, so the second
 * announcement does not wait for writes. See model key_hold.pml. */
struct err *
gw_await_partners(struct gw_stmt *s, struct arena *a, uint32_t table,
    const uint32_t *partners, uint32_t n)
{
	struct telling x = {.stmt = s, .after = CL_AFTER_REMOVALS};
	uint32_t *stopped = NEW_N(a, uint32_t, n + 1), n_stopped = 0;
	uint32_t *passing = NEW_N(a, uint32_t, n + 1), n_passing = 0;
	size_t at = 0;

	for (uint32_t i = 0; i < n; i++)
		if (gw_pending_excludes_writers(s, partners[i]))
			stopped[n_stopped++] = partners[i];
		else
			passing[n_passing++] = partners[i];
	TRY(gw_await_writes_of(s, a, stopped, n_stopped));
	if (n_passing && !gw_pending_is_new(s, table) &&
	    cl_foreign_to_rows(gw_catalog_now(s->worker->catalog), table, &at))
		TRY(outlast_references(s, a, table));
	return unconfirmed(s, a, tell(&x, a, passing, n_passing));
}
