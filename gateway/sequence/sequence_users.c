/* ALTER SEQUENCE waits for the open transactions that have drawn values. Only
 * their gateways know them, because a draw takes no lock. So the statement asks
 * all workers until none has a user. In between it waits at the nodes, where
 * the workers register their users, and so takes part in deadlock detection. */
#include "base/mutate.h"
#include "gateway/lock/objlocks.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/relay/relay.h"
#include "gateway/sequence/sequence.h"

/* One wait at the nodes; long enough for a deadlock search. */
#define WAIT_US 1200000u
/* How long the second attempt of an exclusive wait delays draws. */
#define PAUSE_US 20000u

struct waiting {
	struct gw_stmt *stmt;
	struct arena *arena;
	uint32_t oid;
	uint64_t timeout_at_us;
	bool used; /* out: users remain */
};

static uint64_t
now_us(const struct waiting *w)
{
	return world_mono_us(w->stmt->worker->world);
}

/* Asks for the users from before `begun_us`, and waits once for them. */
static struct err *
wait_once(
    struct waiting *w, struct arena *a, uint64_t begun_us, uint64_t until_us)
{
	struct gw_stmt *s = w->stmt;
	const struct cl_sequence_users m = {
	    str_of(s->ops->session, sizeof s->ops->session), w->oid,
	    now_us(w) - begun_us};
	const struct gw_letter letter = {.kind = CL_MSG_SEQUENCE_USERS,
	    .msg = &m,
	    .deadline_us = s->deadline_us};
	const struct cl_relay_sent *sent =
	    gw_relay_send(s->worker->relay, a, &letter);
	uint64_t now = now_us(w);

	if (!sent)
		return gw_relay_unreached(s, a);
	w->used = sent->n_answers > 0;
	if (w->used && now >= w->timeout_at_us)
		return gw_lock_timeout_error(a);
	if (w->timeout_at_us < until_us)
		until_us = w->timeout_at_us;
	if (!w->used || now >= until_us)
		return NULL;
	return gw_table_await_writers(
	    s, a, w->oid, until_us - now < WAIT_US ? until_us - now : WAIT_US);
}

/* Waits for the present users. Later ones do not count, so they cannot starve
 * the statement. */
static struct err *
await_present(struct waiting *w, uint64_t until_us)
{
	uint64_t begun_us = now_us(w);

	for (unsigned tries = 1;; tries++) {
		struct arena *a = arena_new(w->arena, "sequence users");
		struct err *e;

		gw_stmt_progress(w->stmt);
		e = wait_once(w, a, begun_us, until_us);
		if (e)
			e = err_copy(w->arena, e);
		arena_free(a);
		if (e || !w->used || now_us(w) >= until_us)
			return e;
		(void)gw_stmt_backoff(w->stmt, tries < 3 ? tries : 3);
		TRY(gw_stmt_check(w->stmt, w->arena));
	}
}

/* A user may need another value before it ends. So the row stays locked only
 * for a pause, which grows until it suffices or ends in a deadlock. */
struct err *
gw_sequence_await_users(struct gw_stmt *s, struct arena *a,
    const struct cl_sequence *q, bool exclusive)
{
	struct waiting w = {.stmt = s,
	    .arena = a,
	    .oid = q->oid ? q->oid : q->id,
	    .timeout_at_us = gw_lock_timeout_at(s)};

	if (cl_id_is_temp(q->id) || mutate("sequence_users_ignored"))
		return NULL;
	if (!exclusive || !s->locks)
		return await_present(&w, WORLD_FOREVER);
	for (uint64_t pause_us = 0;; pause_us += pause_us / 2 + PAUSE_US) {
		uint32_t before = gw_rowlocks_savepoint(s->locks);

		TRY(gw_sequence_lock(s, a, q));
		TRY(await_present(&w, now_us(&w) + pause_us));
		if (!w.used)
			return NULL;
		gw_rowlocks_back(s->locks, before);
		TRY(await_present(&w, WORLD_FOREVER));
	}
}
