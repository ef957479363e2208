#include "gateway/kv/conflicts.h"

#include "base/map.h"
#include "cluster/key.h"
#include "expr/table.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/source_int.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/worker/retry.h"

/* Of all requests that are in flight together. */
#define ROUND_KEYS  4096u
#define ROUND_BYTES (1u << 20)
_Static_assert(ROUND_KEYS <= CL_POINTS_MAX, "a round fits one request");
/* Entries that a leader returns for one key, at first and when resuming. */
#define FIRST_LIMIT 4u
#define LATER_LIMIT 64u

struct progress {
	struct str after;  /* the entries up to this one are all ignored */
	uint32_t returned; /* in the latest reply */
	bool done;
};

struct finding {
	struct gw_stmt *stmt;
	struct arena *arena, *round;
	const struct gw_conflicts *what;
	struct progress *keys;
	size_t first;       /* the keys before it are done */
	uint32_t savepoint; /* before its claims */
	unsigned failures;  /* consecutive rounds with a refusal */
	struct gw_proposal *calls;
	uint32_t n_calls, cap_calls;
};

/* The keys of one Raft group. */
struct request {
	struct gw_errand errand;
	struct finding *finding;
	uint32_t call;
	struct cl_conflicts_get m;
	size_t *positions;
	uint32_t cap_keys, cap_positions;
};

/* ---- requests ---- */

static const void *
message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct request *r = CONTAINER(e, struct request, errand);
	const struct gw_proposal *call = &r->finding->calls[r->call];

	(void)now;
	r->m.epoch = p->epoch;
	if (r->m.mode == CL_CONFLICTS_CLAIM && call->peer)
		gw_rowlocks_at(r->finding->stmt->locks, call->aim.asked);
	return &r->m;
}

static bool
moved_ev(struct gw_errand *e, const struct cl_catalog *now)
{
	const struct request *r = CONTAINER(e, struct request, errand);

	for (uint32_t i = 0; i < r->m.n_keys; i++)
		if (gw_route_elsewhere(
			now, r->m.keys[i].key, r->m.placement, r->m.slot))
			return true;
	return !cl_catalog_table(now, r->finding->what->entries->id);
}

static struct request *
request_new(struct finding *f, const struct gw_route *to)
{
	struct request *r = NEW(f->round, struct request);
	const struct gw_stmt *s = f->stmt;

	r->errand = (struct gw_errand){.kind = CL_MSG_CONFLICTS_GET,
	    .what = "exclusion check",
	    .message = message_ev,
	    .moved = moved_ev,
	    .stage = true};
	r->finding = f;
	r->call = f->n_calls;
	r->m = (struct cl_conflicts_get){.placement = to->placement,
	    .slot = to->slot,
	    .session = str_of(s->ops->session, sizeof s->ops->session),
	    .age = s->locks ? gw_rowlocks_age(s->locks) : 0,
	    .savepoint = s->locks ? gw_rowlocks_savepoint_now(s->locks) : 0,
	    .mode = (uint8_t)f->what->mode,
	    .limit = FIRST_LIMIT};
	f->calls = arena_more(
	    f->round, f->calls, f->n_calls, &f->cap_calls, sizeof *f->calls);
	f->calls[f->n_calls++] = (struct gw_proposal){.errand = &r->errand,
	    .msg = {.placement = to->placement, .slot = to->slot}};
	return r;
}

static struct str
stored_key(const struct finding *f, const struct gw_route *to, struct str pk)
{
	struct buf key;

	buf_init(&key, f->round);
	if (pk.len)
		ex_table_row_key(&key, f->what->entries, to->key_slot, pk);
	return buf_view(&key);
}

static void
add_key(struct request *r, const struct gw_route *to, size_t i)
{
	struct finding *f = r->finding;
	uint32_t n = r->m.n_keys++;

	r->m.keys =
	    arena_more(f->round, r->m.keys, n, &r->cap_keys, sizeof *r->m.keys);
	r->positions =
	    arena_more(f->round, r->positions, n, &r->cap_positions, sizeof i);
	r->m.keys[n] = (struct cl_row){stored_key(f, to, f->what->keys[i]),
	    stored_key(f, to, f->keys[i].after)};
	r->positions[n] = i;
	f->keys[i].returned = 0;
	if (f->keys[i].after.len)
		r->m.limit = LATER_LIMIT;
}

static struct err *
make_requests(struct finding *f)
{
	const struct cl_catalog *now = gw_catalog_now(f->stmt->worker->catalog);
	const struct gw_conflicts *c = f->what;
	const struct cl_table *t = cl_catalog_table(now, c->entries->id);
	struct map *by_group = map_new(f->round);
	size_t bytes = 0, n = 0;

	f->calls = NULL;
	f->n_calls = f->cap_calls = 0;
	for (size_t i = f->first;
	     i < c->n && n < ROUND_KEYS && bytes < ROUND_BYTES; i++) {
		struct gw_route to;
		struct request *r;

		if (f->keys[i].done || c->found[i]) {
			f->first += f->first == i;
			continue;
		}
		if (!t || !gw_route_row(now, t, c->keys[i], &to))
			return gw_propose_stale(f->stmt, f->round);
		r = map_get(by_group, MAP_KEY(&to.slot));
		if (!r) {
			r = request_new(f, &to);
			map_put(by_group, MAP_KEY(&to.slot), r);
		}
		add_key(r, &to, i);
		bytes += c->keys[i].len + f->keys[i].after.len;
		n++;
	}
	return NULL;
}

/* ---- replies ---- */

static struct err *
take_reply(struct request *r, const struct cl_proposed *in)
{
	struct finding *f = r->finding;
	const struct gw_conflicts *c = f->what;

	for (uint32_t k = 0; k < in->n_rows; k++) {
		struct cur value = cur_of(in->rows[k].value);
		uint64_t at = cur_varint(&value), stamp = cur_varint(&value);
		struct str key = in->rows[k].key;
		size_t i;

		if (at >= r->m.n_keys || key.len <= CL_KEY_PREFIX)
			return ERR(f->round, ERRCODE_PROTOCOL_VIOLATION,
			    "a node sent a malformed list of conflicts");
		i = r->positions[at];
		key = str_skip(key, CL_KEY_PREFIX);
		if (++f->keys[i].returned == r->m.limit)
			f->keys[i].after = arena_str(f->arena, key);
		if (c->found[i] ||
		    (c->ignores && c->ignores(c->arg, c->entries->id, key)))
			continue;
		c->found[i] = true;
		c->rows[i] = (struct sql_row){
		    .key = arena_str(f->arena, key), .stamp = stamp};
	}
	for (uint32_t k = 0; k < in->failed && k < r->m.n_keys; k++) {
		struct progress *p = &f->keys[r->positions[k]];

		p->done = p->returned < r->m.limit;
	}
	return NULL;
}

/* The search waits without its claims, so that two statements on the same rows
 * do not deadlock. It keeps no lock either, and then starts again. */
static struct err *
await_holder(struct finding *f, const struct cl_proposed *held)
{
	const struct gw_conflicts *c = f->what;
	size_t open = f->first;
	struct gw_stmt waiter = *f->stmt;
	struct gw_rowlocks *locks = gw_rowlocks_of(&waiter);
	struct err *e;

	ASSERT(locks);
	while (open < c->n && (f->keys[open].done || c->found[open]))
		open++;
	if (open < c->n && c->before_wait) {
		TRY(c->before_wait(c, open));
		if (c->found[open])
			return NULL;
	}
	if (f->what->mode == CL_CONFLICTS_CLAIM) {
		gw_rowlocks_back(locks, f->savepoint);
		memset(f->keys, 0, f->what->n * sizeof *f->keys);
		f->first = 0;
	}
	f->savepoint = gw_rowlocks_savepoint(locks);
	/* A deferred check has no snapshot of the catalog of its own. */
	waiter.catalog = gw_catalog_now(waiter.worker->catalog);
	cl_catalog_keep(
	    cl_catalog_ref(gw_catalog_now(waiter.worker->catalog)), f->round);
	e = gw_rowlocks_await(&waiter, f->round, held, NULL);
	gw_rowlocks_back(locks, f->savepoint);
	f->savepoint = gw_rowlocks_savepoint(locks);
	f->stmt->stale = waiter.stale;
	f->stmt->again = waiter.again;
	gw_stmt_progress(f->stmt);
	return e;
}

/* One failure ends the other requests of its round too. */
static struct err *
run_round(struct finding *f)
{
	const struct gw_proposal *failed = NULL;
	const struct cl_proposed *held = NULL;
	struct gw_stmt *s = f->stmt;
	bool stale = s->stale;

	TRY(gw_stmt_check(s, f->round));
	gw_propose_run(s, f->round, f->calls, f->n_calls);
	s->stale = stale;
	for (struct gw_proposal *p = f->calls; p < f->calls + f->n_calls; p++) {
		if (p->outcome == GW_END_APPLIED)
			TRY(take_reply(
			    CONTAINER(p->errand, struct request, errand),
			    p->answer));
		else if (gw_proposal_held(p))
			held = p->answer;
		else if (p->away)
			return p->err;
		else
			failed = p;
	}
	f->failures = held || failed ? f->failures + 1 : 0;
	if (held)
		TRY(await_holder(f, held));
	else if (!failed)
		gw_stmt_progress(s);
	if (f->failures < 2)
		return NULL;
	return gw_retry(s, f->round, held ? 1 : f->failures - 1,
	    "The leader of a shard could not check an exclusion constraint.");
}

struct err *
gw_conflicts_find(
    struct gw_stmt *s, struct arena *a, const struct gw_conflicts *c)
{
	struct finding f = {.stmt = s,
	    .arena = a,
	    .round = arena_new(a, "conflicts"),
	    .what = c,
	    .keys = NEW_N(a, struct progress, c->n + 1)};
	struct err *e;

	if (c->mode == CL_CONFLICTS_CLAIM)
		f.savepoint = gw_rowlocks_savepoint(s->locks);
	gw_stmt_progress(s);
	while (!(e = make_requests(&f)) && f.n_calls && !(e = run_round(&f)))
		arena_reset(f.round);
	e = e ? err_copy(a, e) : NULL;
	arena_free(f.round);
	return e;
}
