#include "gateway/worker/stmt.h"

#include "base/fiber.h"
#include "base/memory.h"
#include "base/order.h"
#include "base/priority.h"
#include "gateway/worker/worker.h"

/* How long a statement in the foreground runs before others have a turn. */
#define TURN_US        2000u
#define CLOCK_AHEAD_US 500000u

void
gw_ops_init(struct gw_ops *ops, struct gw_worker *w)
{
	*ops = (struct gw_ops){0};
	world_random(w->world, ops->session, sizeof ops->session);
	/* It is a key in the lock log, and only a chunk's begins with 0xff. */
	if (ops->session[0] == 0xff)
		ops->session[0] = 0;
	ops->block_used = GW_HIDDEN_BLOCK;
}

void
gw_stmt_begin(struct gw_stmt *s, struct gw_worker *w, struct gw_ops *ops,
    const struct cl_catalog *catalog, uint64_t timeout_us)
{
	uint64_t now = world_mono_us(w->world);

	s->worker = w;
	s->ops = ops;
	s->catalog = catalog;
	s->begun_us = now;
	s->end_us = timeout_us ? now + timeout_us : WORLD_FOREVER;
	gw_stmt_progress(s);
	s->yield_us = now + TURN_US;
	s->consistency = CL_QUORUM;
	s->snapshot = NULL;
	s->trace = NULL;
	s->locks = NULL;
	s->settle = NULL;
	s->view = NULL;
	s->pending = NULL;
	s->event = NULL;
	s->atomic_locks = NULL;
	s->alone = false;
	s->needs = NULL;
	s->names_session = false;
	s->n_awaited = 0;
	s->away.n = 0;
	s->stale = s->again = s->remains = false;
	s->applied = 0;
	/* A block belongs to one statement, so that its rows meet. */
	ops->block_used = GW_HIDDEN_BLOCK;
}

void
gw_stmt_end_by(struct gw_stmt *s, uint64_t end_us)
{
	s->end_us = end_us;
	gw_stmt_progress(s);
}

void
gw_stmt_progress(struct gw_stmt *s)
{
	const struct gw_worker *w = s->worker;

	ASSERT(w->conf->statement_timeout_us > 0);
	s->deadline_us =
	    world_mono_us(w->world) + w->conf->statement_timeout_us;
	if (s->deadline_us > s->end_us)
		s->deadline_us = s->end_us;
}

uint64_t
gw_stmt_within(const struct gw_stmt *s, uint64_t us)
{
	return u64_min(world_mono_us(s->worker->world) + us, s->deadline_us);
}

void
gw_stmt_notice(
    const struct gw_stmt *s, enum err_severity severity, struct err *e)
{
	e->severity = severity;
	if (s->ops->notice)
		s->ops->notice(s->ops->notice_arg, e);
}

struct err *
gw_stmt_settle(struct gw_stmt *s, struct arena *a)
{
	struct err *(*settle)(struct gw_stmt * s, struct arena * a) = s->settle;
	struct err *e;

	if (!settle)
		return NULL;
	/* It may change the catalog itself, for new columns of open tables. */
	s->settle = NULL;
	e = settle(s, a);
	if (e)
		s->settle = settle;
	return e;
}

bool
gw_stmt_cancelled(const struct gw_stmt *s)
{
	const struct fiber *self = fiber_self();

	return (s->cancel && *s->cancel) || (self && fiber_cancelled(self));
}

static struct err *
cancelled_error(struct arena *a)
{
	return ERR(a, ERRCODE_QUERY_CANCELED,
	    "canceling statement due to user request");
}

static struct err *
timeout_error(struct arena *a)
{
	return ERR(a, ERRCODE_QUERY_CANCELED,
	    "canceling statement due to statement timeout");
}

/* A node refuses a request whose deadline has passed by its own clock, which
 * may be a little ahead. */
static bool
is_out_of_time(const struct gw_stmt *s)
{
	uint64_t ahead = s->away.n ? 0 : CLOCK_AHEAD_US;

	return world_mono_us(s->worker->world) + ahead >= s->end_us;
}

/* statement_timeout, or what the gateway allows. */
static struct err *
late_error(const struct gw_stmt *s, struct arena *a)
{
	uint64_t us = s->worker->conf->statement_timeout_us;

	if (world_mono_us(s->worker->world) >= s->end_us)
		return timeout_error(a);
	return ERR(a, ERRCODE_QUERY_CANCELED,
	    "canceling statement: it made no progress for %u seconds",
	    (unsigned)(us / 1000000));
}

struct err *
gw_stmt_check(struct gw_stmt *s, struct arena *a)
{
	if (gw_stmt_cancelled(s))
		return cancelled_error(a);
	if (world_mono_us(s->worker->world) >= s->deadline_us)
		return late_error(s, a);
	return NULL;
}

struct err *
gw_stmt_breathe(struct gw_stmt *s, struct arena *a)
{
	struct world *w = s->worker->world;
	uint64_t now_us = world_mono_us(w);
	bool yielded = priority_poll(now_us);

	if (yielded || now_us >= s->yield_us) {
		if (!yielded)
			fiber_yield(w);
		s->yield_us = world_mono_us(w) + TURN_US;
		if (memory_is_short())
			TRY(arena_check(a));
	}
	gw_stmt_progress(s);
	return gw_stmt_check(s, a);
}

struct err *
gw_stmt_breathe_ev(void *stmt, struct arena *a)
{
	return gw_stmt_breathe(stmt, a);
}

struct err *
gw_stmt_unreached(struct gw_stmt *s, struct arena *a, const char *why)
{
	if (gw_stmt_cancelled(s))
		return cancelled_error(a);
	if (is_out_of_time(s))
		return err_detail(timeout_error(a), "%s", why);
	return err_hint(
	    s->away.n
		? gw_stmt_away_error(s, a)
		: err_detail(ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
				 "could not reach the storage nodes in time"),
		      "%s", why),
	    "The failed request changed no data. Retry the statement.");
}

const char *
gw_stmt_at_node(struct arena *a, uint32_t member, const char *why)
{
	return member ? arena_printf(a, "Node %u: %s.", member, why)
		      : arena_strdup(a, why);
}

uint32_t
gw_level(const struct gw_worker *w)
{
	const struct cl_cluster *c =
	    cl_catalog_cluster(gw_catalog_now(w->catalog));

	return c ? c->level : 0;
}

bool
gw_has_level(const struct gw_stmt *s, uint32_t level)
{
	return gw_level(s->worker) >= level;
}

struct err *
gw_need_level(const struct gw_worker *w, struct arena *a, uint32_t level,
    const char *what)
{
	if (gw_level(w) >= level)
		return NULL;
	level = CL_RELEASED_LEVEL(level);
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "%s needs feature level %u", what, level),
	    "Upgrade all nodes, then use ALTER CLUSTER SET FEATURE LEVEL %d.",
	    CL_FEATURE_LEVEL);
}

static const struct {
	uint32_t level;
	const char *subject;
} refusals[] = {
#define REFUSAL(name, feature, subject) {CL_FEATURE_##feature, subject},
#include "gateway/worker/refusals.def"
#undef REFUSAL
};

struct err *
gw_need_for(const struct gw_worker *w, struct arena *a, enum gw_refusal r,
    const char *what)
{
	return gw_need_level(
	    w, a, refusals[r].level, what ? what : refusals[r].subject);
}
