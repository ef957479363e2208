#include "gateway/lock/registration.h"

#include "base/mutate.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/relay/relay.h"
#include "gateway/worker/retry.h"
#include "gateway/worker/worker.h"
#include "sql/partition/tree.h"

/* How long a slow worker can prolong the pause of all writers. */
#define SPREAD_US      250000u
#define SPREAD_POLL_US 1000u

/* Sends the letter once. Returns false if it has not reached every worker by
 * the deadline; otherwise *done says whether all have acknowledged it. */
static bool
ask_workers(struct gw_stmt *s, struct arena *a, uint64_t version,
    uint64_t deadline_us, bool *done)
{
	const struct cl_catalog_get m = {.since = version};
	const struct gw_letter letter = {
	    .kind = GW_LETTER_REGISTER, .msg = &m, .deadline_us = deadline_us};
	struct arena *own = arena_new(a, "registration");
	const struct cl_relay_sent *sent;
	bool relayed;

	ASSERT(s->worker->relay);
	sent = gw_relay_send(s->worker->relay, own, &letter);
	relayed = sent != NULL;
	*done = sent && !sent->n_answers;
	arena_free(own);
	return relayed;
}

/* A worker cannot wait while it handles a letter, so the sender asks again. */
struct err *
gw_registration_await(struct gw_stmt *s, struct arena *a)
{
	uint64_t version = gw_catalog_version(s->worker->catalog);

	for (unsigned tries = 1; !mutate("registration_unasked"); tries++) {
		bool done;

		if (!ask_workers(s, a, version, s->deadline_us, &done))
			return gw_relay_unreached(s, a);
		if (done)
			break;
		TRY(gw_retry(s, a, tries,
		    "A gateway did not register its open writers."));
	}
	gw_stmt_progress(s);
	return NULL;
}

void
gw_registration_spread(struct gw_stmt *s, struct arena *a)
{
	struct world *w = s->worker->world;
	uint64_t version = gw_catalog_version(s->worker->catalog);
	uint64_t until = world_mono_us(w) + SPREAD_US;
	bool done = mutate("change_unspread");

	while (!done && world_mono_us(w) < until &&
	       ask_workers(s, a, version, until, &done))
		if (!done &&
		    fiber_sleep(w, world_mono_us(w) + SPREAD_POLL_US) !=
			WAKE_DEADLINE)
			break;
	gw_stmt_progress(s);
}

/* A writer that starts later finds the pending record and registers itself. */
void
gw_registration_serve(
    struct gw_worker *w, const struct cl_catalog_get *m, struct buf *answer)
{
	bool registered =
	    gw_rowlocks_note_all(w) || mutate("registration_unanswered");
	bool current = gw_catalog_version(w->catalog) >= m->since;

	if (!registered || !current)
		buf_u8(answer, 1);
}

/* Returns the next parent whose referenced index has a copy, or 0. */
static uint32_t
next_reindexed(const struct cl_catalog *c, uint32_t table, size_t *at)
{
	const struct cl_foreign *f;

	while ((f = cl_foreign_of(c, table, at))) {
		const struct cl_index *key = cl_catalog_index(c, f->key), *x;
		size_t i = 0;

		while (key && (x = cl_index_each(c, f->parent, &i)))
			if (x->copy_of == cl_index_oid(key))
				return f->parent;
	}
	return 0;
}

/* Returns the ancestor of a partition that is being detached, or 0. */
static uint32_t
detaching_ancestor(const struct gw_stmt *s, struct arena *a, uint32_t table)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	const struct cl_table *t = cl_catalog_table(c, table);

	while (t && (t = sql_part_parent(c, t)))
		if (sql_part_is_detaching(a, c, t))
			return t->id;
	return 0;
}

bool
gw_table_child_must_register(
    const struct gw_stmt *s, struct arena *a, uint32_t table)
{
	size_t at = 0;

	return cl_pending_any_concurrent(gw_catalog_now(s->worker->catalog)) &&
	       (next_reindexed(s->catalog, table, &at) ||
		   detaching_ancestor(s, a, table));
}

struct err *
gw_table_register_child(struct gw_stmt *s, struct arena *a, uint32_t table)
{
	uint32_t parent;
	size_t at = 0;
	bool waited;

	if (!gw_table_child_must_register(s, a, table))
		return NULL;
	parent = detaching_ancestor(s, a, table);
	if (parent)
		TRY(gw_table_register_writer(s, a, parent, &waited));
	while ((parent = next_reindexed(s->catalog, table, &at)))
		TRY(gw_table_register_writer(s, a, parent, &waited));
	return NULL;
}
