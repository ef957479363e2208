/* The loop that every catalog change runs in: decide, wait for what is in the
 * way, propose, and decide again if another change came first. */
#include "base/mutate.h"
#include "gateway/kv/propose.h"
#include "gateway/lock/registration.h"
#include "gateway/schema/blocked_change.h"
#include "gateway/schema/change_locks.h"
#include "gateway/schema/drop_fence.h"
#include "gateway/schema/event_log.h"
#include "gateway/schema/journal.h"
#include "gateway/schema/membership.h"
#include "gateway/schema/pending_change.h"
#include "gateway/schema/published.h"
#include "gateway/schema/rebind.h"
#include "gateway/schema/users.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/worker.h"
#include "sql/exec/modify/adopt.h"

/* How long a change that came first is waited for. */
#define NEWS_US 2000000u
/* How long a change may outlast statement_timeout. */
#define GRACE_US 5000000u
/* Tries during which a function may change the catalog. */
#define DISTURBED_MAX 2
#define PAUSES        4 /* before tries that follow a lost race */

/* What one try has come to. */
enum result { DONE, LOST_RACE, DECIDE_AGAIN, NOT_PROPOSABLE };

static void
apply_temp(struct gw_change *ch)
{
	size_t n;
	const struct cl_object **objects = cl_ddl_temp_objects(ch->ddl, &n);

	gw_temp_apply(ch->stmt->temp, objects, n);
}

static struct err *
propose(struct gw_change *ch, const struct cl_propose *m, bool *again)
{
	struct gw_proposal p = {.msg = *m};

	gw_propose_run(ch->stmt, ch->own, &p, 1);
	/* Only another catalog change can have locked a key of the catalog. */
	*again = p.outcome == GW_END_FALSE || gw_proposal_held(&p);
	if (*again)
		return NULL;
	if (p.err)
		return err_copy(ch->arena, p.err);
	ASSERT(p.outcome == GW_END_APPLIED);
	/* The next statement of this session sees it. A deadline that passes
	 * meanwhile does not undo it. */
	ch->unseen = !gw_catalog_wait(
	    ch->stmt->worker->catalog, p.answer->index, ch->stmt->deadline_us);
	gw_drop_fence(ch, m, p.answer->index);
	return NULL;
}

struct err *
gw_change_propose(struct gw_change *ch, struct cl_ddl *d, bool *again)
{
	struct cl_propose m = {.placement = 0};
	struct err *e = cl_ddl_propose(d, &m);

	return e ? err_copy(ch->arena, e) : propose(ch, &m, again);
}

/* `m` is the change without its event. */
static struct err *
propose_with_event(
    struct gw_change *ch, const struct cl_propose *m, bool *again)
{
	int64_t event = gw_event_attach(ch, ch->ddl);

	TRY(event ? gw_change_propose(ch, ch->ddl, again)
		  : propose(ch, m, again));
	if (!*again)
		gw_event_applied(ch, event);
	return NULL;
}

static bool
is_announced(const struct gw_stmt *s)
{
	return s->pending && s->pending->announced;
}

/* A change that has met rows may now copy them online, and so gives up all that
 * stops the table's users. */
static enum result
give_way(struct gw_change *ch, struct gw_change_locks *own)
{
	if (!ch->n_empty || !ch->found_rows)
		return LOST_RACE;
	if (own->of)
		gw_pending_unlock_readers(ch->stmt->pending, own->savepoint);
	gw_change_unlock(own);
	return DECIDE_AGAIN;
}

static struct err *
carry_out(struct gw_change *ch, struct gw_change_locks *own, bool losing,
    enum result *result)
{
	bool only_temp = cl_ddl_only_temp(ch->ddl), again = false, staged;
	bool reserved, excluded, announced;
	struct cl_propose m = {.placement = 0};
	struct gw_claims claims = {.dropped = map_new(ch->own)};
	struct gw_fenced_drops drops;
	struct cl_blocker blocker;
	struct err *e;

	if (!ch->apart)
		cl_ddl_in_turn(ch->ddl);
	e = cl_ddl_propose(ch->ddl, &m);
	if (e) {
		*result = NOT_PROPOSABLE;
		return err_copy(ch->arena, e);
	}
	if (only_temp) {
		apply_temp(ch);
		return NULL;
	}
	if (!ch->unchecked)
		claims = gw_claims_of(ch);
	blocker = gw_claims_blocker(ch, &claims);
	if (blocker.txn) {
		*result = DECIDE_AGAIN;
		gw_change_unlock(own);
		gw_pending_unreserve(ch->stmt->pending);
		return gw_blocked_change_await(ch, &claims, blocker);
	}
	excluded = gw_reservation(ch->stored, ch->stmt->pending, &reserved) &&
		   !reserved;
	if (excluded && claims.n && !ch->apart &&
	    !mutate("ddl_reservation_ignored")) {
		*result = DECIDE_AGAIN;
		gw_change_unlock(own);
		return gw_reservation_await(ch->stmt, ch->arena);
	}
	TRY(gw_rebind_check(ch, &claims));
	TRY(gw_stmt_settle(ch->stmt, ch->arena));
	claims.large = gw_pending_is_large(ch, &claims, losing);
	drops = gw_fenced_drops(ch, &claims);
	if (claims.large || drops.n || gw_claims_name_held_key(ch, &claims)) {
		ch->online = false;
		gw_stmt_progress(ch->stmt);
		TRY(gw_pending_begin(ch->stmt, ch->arena));
	}
	staged = gw_pending_takes(ch, &claims);
	announced = is_announced(ch->stmt);
	TRY(gw_change_lock(ch, &claims, staged, own));
	/* The change would lose the race against its own announcement. */
	if (announced != is_announced(ch->stmt)) {
		*result = DECIDE_AGAIN;
		return NULL;
	}
	/* Other DDL does not have to wait while this waits for writers. */
	if (claims.large && !reserved) {
		*result = DECIDE_AGAIN;
		return gw_pending_reserve(ch->stmt, ch->arena);
	}
	e = staged ? gw_pending_stage(ch, &m, &claims, &again)
		   : propose_with_event(ch, &m, &again);
	if (!again && !staged)
		gw_rebind_note_final(ch->stmt);
	if (!again)
		gw_gate_open(&own->gate);
	TRY(drops.n && !again ? gw_fence_before_drop(ch, drops, e) : e);
	if (again) {
		*result = give_way(ch, own);
		return NULL;
	}
	apply_temp(ch);
	return NULL;
}

/* Another gateway may have made or dropped what this one does not know of. */
static bool
is_behind(const struct gw_stmt *s, uint64_t version)
{
	struct gw_catalog *catalog = s->worker->catalog;

	return gw_catalog_confirm(catalog, gw_stmt_within(s, NEWS_US)) &&
	       gw_catalog_version(catalog) > version;
}

/* After several lost races it no longer pauses, since growing pauses would
 * favour newcomers. */
struct err *
gw_change_await_winner(
    struct gw_stmt *s, struct arena *a, unsigned tries, uint64_t version)
{
	struct gw_catalog *catalog = s->worker->catalog;

	TRY(gw_stmt_check(s, a));
	if (tries <= PAUSES)
		(void)gw_stmt_backoff(s, tries);
	else
		gw_catalog_refresh(catalog);
	(void)gw_catalog_wait(catalog, version + 1, gw_stmt_within(s, NEWS_US));
	return gw_stmt_check(s, a);
}

void
gw_change_pin(struct gw_stmt *s, struct gw_pinned_table *pin)
{
	if (!s->pending)
		return;
	pin->by = s;
	pin->outer = s->pending->view->pinned;
	s->pending->view->pinned = pin;
}

void
gw_change_unpin(struct gw_stmt *s, const struct gw_pinned_table *pin)
{
	if (!s->pending)
		return;
	ASSERT(s->pending->view->pinned == pin);
	s->pending->view->pinned = pin->outer;
}

/* The id of the table that the changed object is, or is an index of; or 0. */
static uint32_t
table_of(const struct gw_change *ch, const struct cl_object *o)
{
	const struct cl_index *old;

	if (o->kind != CL_INDEX)
		return o->kind == CL_TABLE ? o->id : 0;
	old = cl_catalog_index(ch->base, o->id);
	return old ? old->table : o->u.index.table;
}

static struct err *
check_unpinned(struct gw_change *ch, const struct gw_pinned_table *pin)
{
	const struct cl_table *t = cl_catalog_table(ch->base, pin->table);
	size_t n;
	const struct cl_object **changed = cl_ddl_objects(ch->ddl, &n);

	for (size_t i = 0; t && i < n; i++) {
		uint32_t id = table_of(ch, changed[i]);

		if (id && (id == pin->table || id == pin->copy))
			return sql_changed_in_use(ch->arena, t);
	}
	return NULL;
}

static struct err *
check_pins(struct gw_change *ch)
{
	const struct gw_pending *p = ch->stmt->pending;

	for (struct gw_pinned_table *pin = p ? p->view->pinned : NULL; pin;
	     pin = pin->outer) {
		if (pin->by == ch->stmt)
			continue;
		TRY(check_unpinned(ch, pin));
		pin->nested_ddl = true;
	}
	return NULL;
}

/* `decide` may call a function that runs DDL, which outdates the try. */
static struct err *
decide_try(struct gw_change *ch,
    struct err *(*decide)(struct gw_change *ch, void *arg), void *arg,
    unsigned *disturbed)
{
	const struct gw_pending *p = ch->stmt->pending;
	uint32_t before = p ? p->changes : 0;

	TRY(decide(ch, arg));
	if (p && p->changes != before) {
		ch->waited = ++*disturbed <= DISTURBED_MAX;
		return ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a function that this statement evaluates cannot change "
		    "the catalog at every call");
	}
	if (ch->nothing)
		return NULL;
	TRY(check_pins(ch));
	gw_membership_adopt(ch);
	return gw_published_check(ch, ch->base);
}

static void
begin_try(struct gw_change *ch)
{
	struct gw_stmt *s = ch->stmt;

	ch->own = arena_new(ch->arena, "catalog change");
	ch->stored = gw_catalog_retain_now(s->worker->catalog, ch->own);
	ch->catalog = ch->base = gw_temp_newest(s);
	ch->ddl = cl_ddl_new(ch->own, ch->catalog);
	if (s->temp)
		cl_ddl_allow_temp(ch->ddl, gw_temp_ids(s->temp));
}

static struct err *
run(struct gw_stmt *s, struct arena *a, struct gw_change_locks *own,
    struct err *(*decide)(struct gw_change *ch, void *arg), void *arg)
{
	bool confirmed = false, was_valid = false, found_rows = false;
	unsigned disturbed = 0;

	for (unsigned tries = 1;; tries++) {
		uint64_t version = gw_catalog_version(s->worker->catalog);
		struct gw_change ch = {
		    .stmt = s, .arena = a, .found_rows = found_rows};
		enum result result = DONE;
		struct err *e;

		begin_try(&ch);
		e = decide_try(&ch, decide, arg, &disturbed);
		if (e && ch.waited) {
			arena_free(ch.own);
			TRY(gw_stmt_check(s, a));
			continue;
		}
		/* A proposal is refused if the snapshot is old. An answer
		 * without a proposal, or a commit before it, needs the newest
		 * one. */
		if (!confirmed &&
		    (e || (ch.nothing && !ch.held) ||
			(s->settle && !cl_ddl_only_temp(ch.ddl)))) {
			confirmed = true;
			if (is_behind(s, version)) {
				result = DECIDE_AGAIN;
				e = NULL;
			}
		}
		if (e && was_valid && !strncmp(e->sqlstate, "42", 2))
			e = gw_rebind_failed(&ch, e);
		was_valid |= result == DONE && !e;
		if (result == DONE && !e && !ch.nothing)
			e = carry_out(&ch, own, tries > PAUSES, &result);
		found_rows = ch.found_rows;
		/* The feature level, for one, may have risen since. */
		if (result == NOT_PROPOSABLE && !confirmed) {
			confirmed = true;
			if (is_behind(s, version))
				e = NULL;
		}
		if (result == DONE && !e && !ch.nothing) {
			gw_journal_change(&ch, ch.base);
			if (s->pending && !cl_ddl_only_temp(ch.ddl))
				s->pending->changes++;
		}
		arena_free(ch.own);
		if (e || result == DONE)
			return e;
		if (result == LOST_RACE)
			TRY(gw_change_await_winner(s, a, tries, version));
	}
}

struct err *
gw_change_run(struct gw_stmt *s, struct arena *a,
    struct err *(*decide)(struct gw_change *ch, void *arg), void *arg)
{
	struct gw_change_locks own = {0};
	struct err *e = run(s, a, &own, decide, arg);

	gw_pending_unreserve(s->pending);
	if (!s->alone)
		own.of = NULL;
	if (!e && own.of && is_announced(s))
		gw_registration_spread(s, a);
	gw_change_unlock(&own);
	return e;
}

uint64_t
gw_change_grace(const struct gw_stmt *s)
{
	return world_mono_us(s->worker->world) + GRACE_US;
}

void
gw_change_see(struct gw_change *ch)
{
	ch->catalog = cl_ddl_outcome(ch->ddl);
}
