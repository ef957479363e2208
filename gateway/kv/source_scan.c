/* Scans: one feed per leading node over the slots that it leads, pages pulled
 * one ahead of the reader, merged by key, be it the rows' or an index'.  A node
 * keeps nothing between pages, so a feed survives a restarted node; when slots
 * have moved or are led by others, or the node is away, what a feed had left is
 * shared out anew. */
#include "gateway/kv/entry_keys.h"
#include "gateway/kv/scan_int.h"

#include "base/fiber.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/resume.h"
#include "cluster/row.h"
#include "cluster/shape.h"
#include "expr/inverted/request.h"
#include "expr/pushdown/filter.h"
#include "expr/pushdown/program.h"
#include "expr/series/layout.h"
#include "gateway/kv/exchange.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/retained.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/kv/source_entries.h"
#include "gateway/kv/source_large.h"
#include "gateway/kv/trace.h"
#include "gateway/lock/tablelock.h"
#include "gateway/worker/worker.h"

/* While rows are at hand, replies are looked for after so many rows. */
#define TURN_ROWS 256u
/* Each next page of a scan that will probably stop early is so much larger. */
#define FEW_PAGE_GROWTH 8u
/* Hundreds of eager ones may be open at once, so their pages stay small. */
#define MERGED_PAGE_BYTES 32768u

/* ---- keys ---- */

/* What rows are in the order of: the primary key, or the key in the index, at
 * the end of which that is. */
struct str
gw_scan_row_order(const struct sql_scan *sc, struct str key)
{
	struct str rest = str_skip(key, CL_KEY_PREFIX);

	if (sc->what->index)
		rest.len -= 2;
	return rest;
}

static struct str
row_pk(const struct sql_scan *sc, struct str key)
{
	struct str order = gw_scan_row_order(sc, key);
	struct cur c = cur_of(str_skip(key, CL_KEY_PREFIX + order.len));

	return sc->what->index ? str_skip(order, order.len - cur_be16(&c))
			       : order;
}

/* Bytes from a node: a key of what is scanned. */
static bool
row_key_sound(const struct sql_scan *sc, struct str key, uint16_t *slot)
{
	const struct cl_index *index = sc->what->index;
	struct str rest;
	uint32_t id;
	struct cur c;

	if (!cl_key_split(key, &id, slot, &rest) ||
	    id != (index ? index->id : sc->what->table->id))
		return false;
	if (!index)
		return true;
	if (rest.len < 2)
		return false;
	c = cur_of(str_skip(rest, rest.len - 2));
	return cur_be16(&c) <= rest.len - 2;
}

/* ---- feeds ---- */

/* Says which arena a call's answer goes to, to that arena's cleanup. */
struct call_home {
	struct feed *feed;
	struct arena *arena;
};

/* A scan whose arena goes unclosed must not leave a call behind. By the time a
 * page is dropped the feed's call has another home. */
static void
call_cleanup(void *arg)
{
	struct call_home *home = arg;

	if (home->feed->call_arena == home->arena)
		gw_call_abandon(&home->feed->call, NULL);
}

static void
page_drop(struct page *p)
{
	arena_free(p->arena);
	*p = (struct page){0};
}

uint8_t
gw_scan_flags(const struct sql_scan *sc)
{
	static const uint8_t of[] = {[DIGESTS] = CL_SCAN_DIGEST,
	    [CHANGES] = CL_SCAN_CHANGES,
	    [COMPACTION] = EX_SERIES_SCAN_COMPACT};
	uint8_t flags = sc->what->ordered ? CL_SCAN_ORDERED : 0;

	if (sc->what->count_only && !sc->local_filter)
		return (uint8_t)(flags | CL_SCAN_COUNT | CL_SCAN_SOME |
				 of[sc->tally]);
	if (!sc->whole_rows && !gw_wants_stored(&sc->what->read) &&
	    !(sc->what->rewrites && sc->what->table->open))
		flags |= CL_SCAN_SOME;
	if (sc->what->reverse)
		flags |= CL_SCAN_REVERSE;
	return flags;
}

/* ---- pages ---- */

static void
feed_begin_plan(struct feed *st, struct gw_peer *peer, struct str resume)
{
	const struct sql_scan *sc = st->scan;
	const struct sql_scan_req *what = sc->what;
	struct buf scan;

	buf_init(&scan, st->call_arena);
	cl_msg_encode(&scan, CL_MSG_SCAN, &st->msg);
	st->plan = (struct cl_scan_plan){
	    .index = what->index ? what->index->id : 0,
	    .resume = resume,
	    .scan = buf_view(&scan),
	    .ranges = (struct cl_key_range *)(uintptr_t)what->among,
	    .n_ranges = what->n_among,
	    .candidates = (struct cl_index_range *)(uintptr_t)what->candidates,
	    .n_candidates = sc->n_candidates,
	    .program = st->program ? sc->program : STR_NONE};
	if (!sc->term_request.len) {
		if (st->program)
			gw_exchange_offer(what->program, st->leader, &st->plan);
		gw_source_call(sc->src->stmt, peer, &st->call, CL_MSG_SCAN_PLAN,
		    &st->plan);
		return;
	}
	st->terms = (struct cl_scan_terms){.index = what->inverted->id,
	    .resume = resume,
	    .scan = st->plan.scan,
	    .ranges = st->plan.ranges,
	    .n_ranges = st->plan.n_ranges,
	    .request = sc->term_request,
	    .program = st->plan.program};
	gw_source_call(
	    sc->src->stmt, peer, &st->call, CL_MSG_SCAN_TERMS, &st->terms);
}

/* Sends for the next page: the first, or the one behind the resume key. */
static void
feed_begin(struct feed *st, struct gw_peer *peer)
{
	struct gw_stmt *stmt = st->scan->src->stmt;
	const struct cl_index *index = st->scan->what->index;
	struct str resume = st->resumed ? buf_view(&st->resume) : STR_NONE;
	struct buf scan;

	if (st->resumed) {
		uint64_t grown = (uint64_t)st->msg.bytes * FEW_PAGE_GROWTH;
		uint64_t full = stmt->worker->conf->page_bytes;

		if (st->scan->what->eager && st->scan->what->few &&
		    full > MERGED_PAGE_BYTES)
			full = MERGED_PAGE_BYTES;
		st->msg.bytes = (uint32_t)(grown < full ? grown : full);
	}
	if (st->scan->raw)
		gw_raw_prepare(st->scan->raw, &st->msg);
	if (st->scan->paced)
		gw_paced_request(st);
	st->msg.intent = gw_table_intent(stmt, &st->scan->what->read);
	st->program = st->program && st->scan->program.len;
	st->plan.exchange = 0;
	if (st->program || st->scan->n_candidates ||
	    st->scan->term_request.len) {
		feed_begin_plan(st, peer, resume);
		return;
	}
	if (!index && !st->resumed && !st->scan->what->n_among) {
		gw_source_call(stmt, peer, &st->call, CL_MSG_SCAN, &st->msg);
		return;
	}
	buf_init(&scan, st->call_arena);
	cl_msg_encode(&scan, CL_MSG_SCAN, &st->msg);
	if (st->scan->what->n_among) {
		st->among = (struct cl_scan_among){
		    .index = index ? index->id : 0,
		    .resume = resume,
		    .scan = buf_view(&scan),
		    .ranges =
			(struct cl_key_range *)(uintptr_t)st->scan->what->among,
		    .n_ranges = st->scan->what->n_among};
		gw_source_call(
		    stmt, peer, &st->call, CL_MSG_SCAN_AMONG, &st->among);
		return;
	}
	if (index) {
		st->by_index =
		    (struct cl_scan_index){index->id, resume, buf_view(&scan)};
		gw_source_call(
		    stmt, peer, &st->call, CL_MSG_SCAN_INDEX, &st->by_index);
		return;
	}
	st->more = (struct cl_scan_more){resume, buf_view(&scan)};
	gw_source_call(stmt, peer, &st->call, CL_MSG_SCAN_MORE, &st->more);
}

/* Returns whether the feed asks for one group. */
static bool
feed_group(const struct feed *st, struct gw_route *only)
{
	struct gw_route to;

	for (uint32_t i = 0; i < st->msg.n_slots; i++)
		if (!gw_scan_route(
			st->scan, st->msg.slots[i].slot, i ? &to : only) ||
		    (i && to.slot != only->slot))
			return false;
	return st->msg.n_slots > 0;
}

static void
feed_as_of(struct feed *st)
{
	const struct sql_scan *sc = st->scan;
	const struct gw_snapshot *snap = sc->src->stmt->snapshot;
	struct gw_route to = {.n = 0};
	struct gw_as_of as_of;

	if (!sc->as_of.snapshot)
		return;
	as_of = gw_snapshot_request(sc->src->stmt, sc->as_of, st->msg.placement,
	    feed_group(st, &to) ? to.slot : -1);
	st->msg.snapshot = as_of.snapshot;
	st->msg.strict = as_of.strict;
	st->msg.ceiling = as_of.ceiling;
	/* Samples expire also while nothing is written. */
	if (sc->what->table->series.retention_us && snap && !snap->past &&
	    !sc->raw && gw_has_level(sc->src->stmt, CL_FEATURE_SCAN_OPTIONS))
		st->msg.since = snap->created;
}

static void
feed_ask(struct feed *st)
{
	struct sql_scan *sc = st->scan;
	struct gw_worker *w = sc->src->stmt->worker;
	struct gw_peer *peer =
	    gw_peers_member(w->peers, gw_catalog_now(w->catalog), st->leader);
	bool lost = peer && st->others && gw_peer_lost(peer, CL_MSG_SCAN);
	struct call_home *home;

	st->call_arena = arena_new(sc->arena, "page");
	home = NEW(st->call_arena, struct call_home);
	*home = (struct call_home){st, st->call_arena};
	arena_cleanup(st->call_arena, call_cleanup, home);
	st->call = (struct gw_call){.arena = st->call_arena, .wake = &sc->wake};
	st->peer = peer;
	st->sent_us = world_mono_us(w->world);
	st->msg.placement = gw_scan_placement(sc);
	if (!peer || lost) {
		st->call.kind = CL_MSG_SCAN;
		st->call.state = GW_CALL_DONE;
		st->call.result = GW_NOT_SENT;
		st->call.why = lost
				   ? "cannot be reached"
				   : "the catalog assigns no node to the shard";
		return;
	}
	++*sc->src->base.round_trips;
	gw_feed_ask_containment(st);
	st->msg.unsent = sc->local_filter ? 0 : sc->what->unsent;
	gw_feed_ask_counts(st);
	feed_as_of(st);
	feed_begin(st, peer);
}

/* Whether the feed has all the pages that it is to have at hand: one ahead of
 * the reader, unless that will probably stop within the present one. */
static bool
feed_is_stocked(const struct feed *st)
{
	const struct sql_scan *sc = st->scan;

	return st->ahead.arena || st->parked ||
	       (st->cur.arena && sc->what->few &&
		   st->msg.bytes < sc->src->stmt->worker->conf->page_bytes);
}

static void
feed_pull(struct feed *st)
{
	struct world *w = st->scan->src->stmt->worker->world;

	if (st->done || st->call_arena || feed_is_stocked(st) ||
	    world_mono_us(w) < st->retry_us)
		return;
	if (st->failed && gw_feed_moved(st))
		gw_feed_reroute(st);
	else
		feed_ask(st);
}

/* The call is over and brought nothing: asks again at that time. */
static void
feed_retry(struct feed *st, const char *why, uint64_t retry_us)
{
	struct sql_scan *sc = st->scan;

	sc->why = gw_stmt_at_node(sc->arena, st->leader, why);
	st->failed = st->missed = true;
	st->retry_us = retry_us;
	gw_catalog_refresh(sc->src->stmt->worker->catalog);
	arena_free(st->call_arena);
	st->call_arena = NULL;
}

/* Another member may answer: one that is asked because it leads does not, when
 * it has yet to fill in the index. */
static bool
reason_elsewhere(const struct feed *st)
{
	const struct cl_page *in = st->call.reply;
	enum cl_refusal reason = (enum cl_refusal)in->reason;

	return gw_source_elsewhere(reason) ||
	       (reason == CL_REFUSE_INDEX && st->msg.consistency == CL_ONE);
}

/* What the end of a call says about slot i: false, when that one is to be asked
 * for after a pause. */
static bool
slot_missed(struct feed *st, uint32_t i, bool listed)
{
	struct sql_scan *sc = st->scan;
	struct gw_leaders *l = sc->src->stmt->worker->leaders;
	const struct cl_page *in = st->call.reply;
	uint16_t slot = st->msg.slots[i].slot;
	struct gw_aim *aim = &st->whom[i].aim;
	struct gw_route to;
	uint32_t hint;

	if (!gw_scan_route(sc, slot, &to)) {
		aim->rounds++;
		return false;
	}
	if (st->call.result != GW_OK)
		return gw_aim_missed(aim, l, &to,
		    !st->peer || gw_peer_lost(st->peer, CL_MSG_SCAN));
	if (!reason_elsewhere(st)) {
		gw_aim_wait(aim);
		return false;
	}
	if (gw_source_hint(in->elsewhere, in->n_elsewhere, &to, &hint) ||
	    !listed)
		return gw_aim_refused(aim, l, &to, hint);
	/* Others in the request are led elsewhere, this one is not. */
	return true;
}

/* The refusal names slots of this feed. */
static bool
feed_listed(const struct feed *st)
{
	const struct cl_page *in = st->call.reply;
	struct gw_route to;
	uint32_t hint;

	if (st->call.result != GW_OK)
		return false;
	for (uint32_t i = 0; i < st->msg.n_slots; i++) {
		if (gw_scan_route(st->scan, st->msg.slots[i].slot, &to) &&
		    gw_source_hint(in->elsewhere, in->n_elsewhere, &to, &hint))
			return true;
	}
	return false;
}

static bool
feed_away(const struct feed *st)
{
	const struct sql_scan *sc = st->scan;
	struct gw_route to;

	for (uint32_t i = 0; i < st->msg.n_slots; i++)
		if (gw_scan_route(sc, st->msg.slots[i].slot, &to) &&
		    gw_stmt_away(sc->src->stmt, &to, sc->what->table->id,
			st->whom[i].aim.rounds))
			return true;
	return false;
}

/* The node did not serve the feed: other nodes may, some of its slots at once
 * and some after a pause. */
static void
feed_missed(struct feed *st, const char *why)
{
	struct sql_scan *sc = st->scan;
	struct gw_stmt *stmt = sc->src->stmt;
	uint64_t now = world_mono_us(stmt->worker->world);
	bool listed = feed_listed(st);
	uint32_t paused = 0;
	unsigned pace = 1;

	for (uint32_t i = 0; i < st->msg.n_slots; i++) {
		struct whom *whom = &st->whom[i];

		whom->paused = !slot_missed(st, i, listed);
		if (whom->paused && gw_aim_pace(&whom->aim) > pace)
			pace = gw_aim_pace(&whom->aim);
		paused += whom->paused;
	}
	if (paused == st->msg.n_slots) {
		for (uint32_t i = 0; i < st->msg.n_slots; i++)
			st->whom[i].paused = false;
		feed_retry(st, why, gw_stmt_retry_at(stmt, pace));
		/* The whole scan waits for it. */
		if (feed_away(st))
			stmt->deadline_us = now;
		return;
	}
	feed_retry(st, why, now);
	gw_feed_reroute(st);
}

/* The node answered for these slots. */
static void
feed_served(struct feed *st)
{
	struct sql_scan *sc = st->scan;
	struct gw_leaders *l = sc->src->stmt->worker->leaders;
	struct gw_route to;

	for (uint32_t i = 0; i < st->msg.n_slots; i++) {
		uint16_t slot = st->msg.slots[i].slot;

		if (gw_scan_route(sc, slot, &to))
			gw_aim_served(&st->whom[i].aim, l, &to);
	}
}

/* If a node cannot run the program, the feed goes on with plain rows. If it
 * does not know a function of the filter, rows are filtered here. */
static struct err *
feed_failed(struct feed *st)
{
	struct sql_scan *sc = st->scan;
	struct err *e = gw_source_failure(sc->arena, st->call.failure);

	if (st->program && err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED)) {
		sc->program = STR_NONE;
		feed_retry(st,
		    "a node could not run the part of the query that was "
		    "pushed down to it",
		    0);
		return NULL;
	}
	if (!st->msg.filter.len || !err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED))
		return e;
	sc->local_filter = true;
	st->msg.filter = STR_NONE;
	st->msg.limit = st->msg.skip = 0;
	st->msg.flags = gw_scan_flags(sc);
	feed_retry(st,
	    "a node could not evaluate the filter that was pushed down to it",
	    gw_stmt_retry_at(sc->src->stmt, 1));
	return NULL;
}

/* Whether its pages may have computed rows. */
static bool
feed_computes(const struct feed *st)
{
	return st->program || st->scan->statistics;
}

/* Whether its position is that of the resume key, and not of the last row. A
 * long count would never end if each moved shard made it start again. */
static bool
feed_reads_resume(const struct feed *st)
{
	return feed_computes(st) || st->scan->sharded;
}

static struct err *
page_check(const struct feed *st, struct arena *a, const struct cl_page *in)
{
	struct cl_resume at;

	for (uint32_t i = 0; i < in->n_rows; i++) {
		uint16_t slot;

		if (!in->rows[i].key.len && feed_computes(st) &&
		    (!st->program ||
			st->scan->what->program->kind != EX_PROGRAM_TOP))
			continue; /* computed */
		if (!row_key_sound(st->scan, in->rows[i].key, &slot) ||
		    (i + 1 == in->n_rows &&
			!gw_feed_has(
			    st, slot, row_pk(st->scan, in->rows[i].key))))
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "a node sent a row that was not asked for");
	}
	if (!in->done && (feed_reads_resume(st) ? !cl_resume_get(in->resume,
						      st->msg.n_slots, &at)
						: !in->resume.len))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "a node sent scan results without a valid position to "
		    "continue from");
	return NULL;
}

/* Of a page with rows. Unordered, it has those of its last slot up to some
 * primary key, in whatever order; in a ranged placement, in the order of these.
 */
static struct str
page_furthest(const struct sql_scan *sc, const struct cl_page *in)
{
	struct str best = in->rows[in->n_rows - 1].key;
	struct str slot = str_of(best.p, CL_KEY_PREFIX);

	if (sc->what->ordered || !sc->what->index || sc->ranged ||
	    mutate("resumed_by_last_entry"))
		return best;
	for (uint32_t i = in->n_rows;
	     i-- > 0 && str_has_prefix(in->rows[i].key, slot);)
		if (str_cmp(row_pk(sc, in->rows[i].key), row_pk(sc, best)) > 0)
			best = in->rows[i].key;
	return best;
}

/* Notes how far a page that is not the last has come. What a program returns
 * does not tell, so its page is taken to end where its resume key says. */
static void
feed_stand(struct feed *st, const struct cl_page *in)
{
	const struct sql_scan *sc = st->scan;
	struct cl_resume at;
	struct str key;

	if (feed_reads_resume(st) && !mutate("partial_page_counted_twice")) {
		ASSERT(cl_resume_get(in->resume, st->msg.n_slots, &at));
		st->slot = st->msg.slots[at.slot].slot;
		buf_set(&st->last, at.begun ? at.key : STR_NONE);
		st->advanced = true;
	} else if (!feed_computes(st) && in->n_rows) {
		key = page_furthest(sc, in);
		ASSERT(row_key_sound(sc, key, &st->slot));
		buf_set(&st->last, sc->what->ordered
				       ? gw_scan_row_order(sc, key)
				       : row_pk(sc, key));
		st->advanced = true;
	}
}

/* A restart of the statement is cheap only at the beginning of a long scan. */
static struct err *
feed_snapshot(struct feed *st, const struct cl_page *in)
{
	struct sql_scan *sc = st->scan;
	struct gw_route to = {.n = 0};

	if (st->msg.snapshot)
		TRY(gw_snapshot_replied(sc->src->stmt, sc->arena));
	if (st->msg.snapshot == CL_SNAPSHOT_NEW) {
		bool settled = feed_group(st, &to) && !in->unsettled;

		TRY(gw_snapshot_chosen(sc->src->stmt, sc->arena,
		    &(struct gw_anchor){st->msg.placement, to.slot, settled, 0},
		    in->snapshot));
	}
	return st->msg.snapshot && !in->done && !gw_feed_is_short(st)
		   ? gw_snapshot_seal(sc->src->stmt, sc->arena)
		   : NULL;
}

static struct err *
feed_take(struct feed *st, const struct cl_page *in)
{
	struct page page = {st->call_arena, in, 0, st->msg.filter.len > 0};

	TRY(page_check(st, st->scan->arena, in));
	TRY(feed_snapshot(st, in));
	metric_inc(M_GW_PAGES);
	gw_stmt_progress(st->scan->src->stmt);
	if (st->failed || !st->resumed)
		feed_served(st);
	st->call_arena = NULL;
	st->failed = st->missed = false;
	if (st->plan.exchange)
		gw_exchange_accept(
		    st->scan->what->program, st->leader, &st->plan, in);
	else
		st->count += in->count;
	gw_feed_count_unsent(st, in);
	st->tried += st->msg.suspect ? in->scanned : 0;
	st->done = in->done;
	st->resumed = true;
	buf_set(&st->resume, in->resume);
	if (!in->done)
		feed_stand(st, in);
	if (st->scan->paced)
		gw_paced_page(st, in);
	st->pages++;
	gw_waves_page(st);
	if (!in->n_rows)
		page_drop(&page);
	else if (st->cur.arena)
		st->ahead = page;
	else
		st->cur = page;
	return NULL;
}

static void
feed_trace(const struct feed *st)
{
	struct gw_span span = {.call = &st->call,
	    .begun_us = st->sent_us,
	    .node = st->leader,
	    .placement = st->msg.placement,
	    .n_slots = st->msg.n_slots};
	struct gw_trace *trace = st->scan->src->stmt->trace;
	struct gw_route to;

	if (trace && gw_scan_route(st->scan, st->msg.slots[0].slot, &to))
		span.slot = to.slot;
	gw_trace_add(trace, &span);
}

/* 40001, and the statement is stale, when the table or the index is not what
 * the statement was planned with. */
static struct err *
scan_fresh(struct sql_scan *sc)
{
	const struct cl_index *index = sc->what->index, *now;

	TRY(gw_source_fresh(sc->src, sc->arena, sc->what->table));
	/* A value has another type than the filter takes it for. That of a
	 * COMMIT's second look is older than the catalog that it goes with. */
	if (sc->what->table->open && sc->what->filter)
		return gw_source_stale(sc->src, sc->arena);
	if (!index)
		return NULL;
	now = cl_catalog_index(
	    gw_catalog_now(sc->src->stmt->worker->catalog), index->id);
	return now && now->state == CL_INDEX_PUBLIC
		   ? NULL
		   : gw_source_stale(sc->src, sc->arena);
}

/* A refusal of the page. */
static struct err *
feed_refused(struct feed *st, enum cl_refusal reason)
{
	struct sql_scan *sc = st->scan;

	if (!gw_source_elsewhere(reason))
		gw_scan_pass_on_suspicion(sc);
	if (reason == CL_REFUSE_DROPPED)
		return gw_source_dropped(sc->src, sc->arena, sc->what->table);
	if (reason == CL_REFUSE_TOO_OLD || reason == CL_REFUSE_UNCERTAIN)
		return gw_snapshot_refused(
		    sc->src->stmt, sc->arena, sc->what->table, reason);
	if (reason == CL_REFUSE_OLDER)
		return gw_source_older(sc->arena);
	/* A probe falls back on the local entries, which need no quorum. */
	if (reason == CL_REFUSE_INDEX && sc->what->table->index)
		return ERR(sc->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the replica may lack entries of index \"%.*s\"",
		    STR_FMT(sc->what->table->index->name));
	if (reason == CL_REFUSE_LOCKED)
		TRY(gw_table_await_read(sc->src->stmt, sc->arena,
		    &sc->what->read, gw_peer_member(st->peer)));
	if (reason == CL_REFUSE_CATALOG && !sc->raw)
		TRY(scan_fresh(sc));
	metric_inc(M_GW_REFUSED);
	feed_missed(st, gw_refusal_text(reason));
	return NULL;
}

/* Takes note of what arrived. */
static struct err *
feed_poll(struct feed *st)
{
	const struct cl_page *in = st->call.reply;

	if (!st->call_arena || st->call.state != GW_CALL_DONE)
		return NULL;
	feed_trace(st);
	TRY(gw_source_there(
	    st->scan->src, st->scan->arena, st->scan->what->table));
	if (st->call.result == GW_FAILED)
		return feed_failed(st);
	if (st->call.result == GW_OK && st->call.reply_kind != CL_MSG_PAGE) {
		st->call.result = GW_UNKNOWN;
		st->call.why = "sent a reply of an unexpected type";
	}
	if (st->call.result != GW_OK) {
		gw_feed_suspect(st);
		feed_missed(st, st->call.why);
		return NULL;
	}
	if ((st->scan->raw || in->reason == CL_REFUSE_TOO_OLD) &&
	    gw_feed_needs_division(st, in)) {
		feed_retry(st, "lacks old row versions", 0);
		gw_feed_reroute(st);
		return NULL;
	}
	if (st->scan->raw)
		TRY(gw_raw_inspect(st->scan->raw, in));
	if (in->reason)
		return feed_refused(st, (enum cl_refusal)in->reason);
	TRY(gw_source_columns_there(
	    st->scan->src, st->scan->arena, &st->scan->what->read));
	return feed_take(st, in);
}

/* ---- the heap ---- */

static struct str
feed_key(const struct feed *st)
{
	return gw_scan_row_order(st->scan, st->cur.in->rows[st->cur.at].key);
}

static bool
before(const struct sql_scan *sc, const struct feed *x, const struct feed *y)
{
	int r;

	if (!sc->merges)
		return false;
	r = str_cmp(feed_key(x), feed_key(y));
	return sc->what->reverse ? r > 0 : r < 0;
}

static void
heap_down(struct sql_scan *sc, size_t i)
{
	for (;;) {
		size_t k = 2 * i + 1;
		struct feed *st = sc->heap[i];

		if (k + 1 < sc->n_heap &&
		    before(sc, sc->heap[k + 1], sc->heap[k]))
			k++;
		if (k >= sc->n_heap || !before(sc, sc->heap[k], st))
			return;
		sc->heap[i] = sc->heap[k];
		sc->heap[k] = st;
		i = k;
	}
}

static void
heap_push(struct sql_scan *sc, struct feed *st)
{
	size_t i = sc->n_heap++;

	sc->heap[i] = st;
	st->queued = true;
	while (i && before(sc, st, sc->heap[(i - 1) / 2])) {
		sc->heap[i] = sc->heap[(i - 1) / 2];
		i = (i - 1) / 2;
		sc->heap[i] = st;
	}
}

static void
heap_pop(struct sql_scan *sc)
{
	sc->heap[0]->queued = false;
	sc->heap[0] = sc->heap[--sc->n_heap];
	if (sc->n_heap)
		heap_down(sc, 0);
}

/* The row on top was given out. */
static void
feed_advance(struct feed *st)
{
	struct sql_scan *sc = st->scan;

	ASSERT(sc->heap[0] == st);
	if (++st->cur.at == st->cur.in->n_rows) {
		page_drop(&st->cur);
		st->cur = st->ahead;
		st->ahead = (struct page){0};
		sc->look = true;
	}
	if (!st->cur.arena)
		heap_pop(sc);
	else if (sc->merges)
		heap_down(sc, 0);
}

void
gw_scan_pass_page(struct sql_scan *sc)
{
	struct feed *st = sc->heap[0];

	st->cur.at = st->cur.in->n_rows - 1;
	feed_advance(st);
}

/* ---- the scan ---- */

static struct err *
turn_feeds(struct sql_scan *sc)
{
	sc->waiting = 0;
	sc->look = false;
	/* Rerouting adds feeds to the end. */
	for (size_t i = 0; i < sc->n; i++) {
		struct feed *st = sc->feeds[i];

		TRY(feed_poll(st));
		feed_pull(st);
		if (st->cur.arena && !st->queued)
			heap_push(sc, st);
		if (!st->cur.arena && !st->done)
			sc->waiting++;
	}
	return NULL;
}

struct err *
gw_scan_turn(struct sql_scan *sc)
{
	do
		TRY(turn_feeds(sc));
	while ((sc->paced && gw_paced_resume(sc)) ||
	       (!sc->waiting && !sc->n_heap && gw_waves_next(sc)));
	return NULL;
}

static uint64_t
scan_next_turn(const struct sql_scan *sc)
{
	uint64_t next = sc->src->stmt->deadline_us;

	for (size_t i = 0; i < sc->n; i++) {
		const struct feed *st = sc->feeds[i];

		/* It may have been over when it began. */
		if (st->call_arena && st->call.state == GW_CALL_DONE)
			return 0;
		if (!st->done && !st->call_arena && !feed_is_stocked(st) &&
		    st->retry_us < next)
			next = st->retry_us;
	}
	return next;
}

/* Why the scan cannot go on at its deadline. */
static struct err *
scan_late(struct sql_scan *sc, struct arena *a)
{
	for (size_t i = 0; i < sc->n && sc->why; i++) {
		const struct feed *st = sc->feeds[i];

		if (!st->done && st->missed)
			return gw_stmt_unreached(sc->src->stmt, a, sc->why);
	}
	return gw_stmt_check(sc->src->stmt, a);
}

struct err *
gw_scan_wait(struct sql_scan *sc, struct arena *a)
{
	struct gw_stmt *stmt = sc->src->stmt;

	if (gw_stmt_cancelled(stmt))
		return gw_stmt_check(stmt, a);
	if (cond_wait(&sc->wake, scan_next_turn(sc)) == WAKE_CANCEL)
		return gw_stmt_check(stmt, a);
	if (world_mono_us(stmt->worker->world) >= stmt->deadline_us)
		return scan_late(sc, a);
	return NULL;
}

/* Encodes what the nodes are to evaluate. */
static void
scan_prepare(struct sql_scan *sc)
{
	const struct sql_scan_req *what = sc->what;
	const struct cl_table *t = what->table;
	bool plans =
	    !what->ordered && gw_source_runs_programs(&sc->src->base, t);
	struct buf b;

	if (what->filter) {
		buf_init(&b, sc->arena);
		/* Searches and time series need the whole condition as a tree.
		 */
		if (what->terms || t->series.window_us ||
		    !gw_has_level(sc->src->stmt, CL_FEATURE_SCAN_OPTIONS))
			ex_encode(&b, what->filter);
		else
			ex_filter_encode(&b, what->filter);
		sc->filter = buf_view(&b);
		sc->local_filter = sc->filter.len > CL_EXPR_MAX / 2;
	}
	if (plans && !what->index && !gw_names_outdated_index(sc->src, what))
		sc->n_candidates = what->n_candidates;
	if (what->terms && !what->reverse && !what->index) {
		buf_init(&b, sc->arena);
		ex_term_request_encode(
		    &b, &(struct ex_term_request){
			    EX_TERM_CANDIDATES, .query = *what->terms});
		sc->term_request = buf_view(&b);
	}
	if (plans && what->program) {
		ASSERT(!what->limit && !what->count_only);
		buf_init(&b, sc->arena);
		ex_program_encode(&b, what->program);
		sc->program = buf_view(&b);
	}
	if (!t->open && !what->count_only)
		sc->reader = ex_reader_new(
		    sc->arena, t, what->columns, what->n_columns, NULL);
}

/* Nodes read a joined table at the scan's timestamp. That is wrong if either
 * table has been created or replaced since a block's snapshot. */
static bool
can_join_at_nodes(const struct sql_scan *sc)
{
	const struct ex_program_join *join = &sc->what->program->join;
	struct gw_stmt *s = sc->src->stmt;
	struct sql_read inner = {.columns = join->columns,
	    .n_columns = join->n_columns,
	    .in_snapshot = true};
	bool own, hidden;

	if (!join->table || !s->snapshot || !sc->what->in_snapshot)
		return true;
	inner.table = cl_catalog_table(s->catalog, join->table);
	if (inner.table &&
	    (gw_snapshot_hides(s, sc->arena, &inner, &hidden) || hidden))
		return false;
	return !s->snapshot->lasting ||
	       (sc->as_of.snapshot && inner.table &&
		   !gw_snapshot_check_table(s, sc->arena, &inner, &own) &&
		   !own);
}

static struct err *
scan_new(struct gw_source *src, struct arena *a, struct gw_raw_scan *raw,
    const struct sql_scan_req *what, uint32_t stride, struct sql_scan **out)
{
	const struct cl_catalog *now =
	    gw_catalog_now(src->stmt->worker->catalog);
	const struct cl_placement *p =
	    cl_catalog_placement(now, gw_route_placement(now, what->table));
	struct arena *own = arena_new(a, "scan");
	struct sql_scan *sc = NEW(own, struct sql_scan);
	struct gw_route only;
	bool one_group;

	*out = sc;
	sc->src = src;
	sc->arena = own;
	sc->what = what;
	sc->raw = raw;
	sc->look = true;
	cond_init(&sc->wake, src->stmt->worker->world);
	gw_stmt_progress(src->stmt);
	scan_prepare(sc);
	sc->suspect = gw_scan_inherits_suspicion(sc);
	TRY(gw_source_there(src, a, what->table));
	if (!p)
		return gw_stmt_unreached(src->stmt, a,
		    "The table has not been assigned to nodes yet.");
	sc->ranged = p->ranged;
	sc->retained = gw_retained_for_scan(src, what, &sc->whole_rows);
	sc->merges = what->ordered;
	if (what->table->ordered)
		gw_waves_begin(sc, now);
	else
		gw_scan_share_all(sc, now, p, stride);
	one_group = sc->n == 1 && feed_group(sc->feeds[0], &only);
	if (!one_group)
		gw_snapshot_before_scan(src->stmt, what);
	TRY(gw_snapshot_read(
	    src->stmt, a, &what->read, one_group ? &only : NULL, &sc->as_of));
	if (!sc->as_of.snapshot)
		sc->retained = NULL;
	if (sc->program.len && !can_join_at_nodes(sc))
		sc->program = STR_NONE;
	return NULL;
}

struct err *
gw_scan_open_some(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint32_t stride, struct sql_scan **out)
{
	struct err *e;
	bool hidden;

	*out = NULL;
	TRY(gw_snapshot_hides(gw_source_of(s)->stmt, a, &what->read, &hidden));
	/* The nodes are still asked, since they may take part in an exchange.
	 */
	if (hidden) {
		struct sql_scan_req *none = arena_dup(a, what, sizeof *what);

		none->filter = ex_const(a, val_bool(false));
		what = none;
	}
	e = scan_new(gw_source_of(s), a, NULL, what, stride, out);
	if (e) {
		gw_scan_close(*out);
		*out = NULL;
	}
	return e;
}

struct err *
gw_scan_open_raw(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct gw_raw_scan *raw,
    struct sql_scan **out)
{
	return scan_new(gw_source_of(s), a, raw, what, 1, out);
}

struct err *
gw_scan_open(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out)
{
	TRY(gw_scan_open_some(s, a, what, 1, out));
	/* Only one request at a time may choose the snapshot. */
	if (what->eager && (*out)->as_of.snapshot != CL_SNAPSHOT_NEW)
		for (size_t i = 0; i < (*out)->n; i++)
			feed_pull((*out)->feeds[i]);
	return NULL;
}

void
gw_scan_close(struct sql_scan *sc)
{
	arena_free(sc->arena);
}

static struct err *
emit_computed(struct sql_scan *sc, struct arena *a, const struct cl_row *in,
    struct sql_row *row)
{
	const struct ex_program *p = sc->what->program;

	if (sc->statistics) {
		*row = (struct sql_row){
		    .key = arena_str(a, in->value), .computed = true};
		return NULL;
	}
	*row = (struct sql_row){.computed = true,
	    .vals = NEW_N(a, struct val, p->n_keys + p->n_aggs + 1)};
	return ex_program_get_row(a, p, arena_str(a, in->value), row->vals);
}

static struct err *
emit_stored(struct sql_scan *sc, struct arena *a, const struct cl_row *in,
    bool filtered, struct sql_row *row, bool *found)
{
	struct str order = gw_scan_row_order(sc, in->key);
	struct gw_row_in copy = {&sc->what->read,
	    sc->what->index ? row_pk(sc, in->key) : order, in->value,
	    filtered ? NULL : sc->what->filter, sc->reader,
	    .by_index = sc->what->index != NULL};

	if (sc->retained &&
	    gw_retained_add(sc->retained, &copy.key, &copy.value)) {
		row->order = sc->what->index ? arena_str(a, order) : copy.key;
	} else {
		row->order = arena_str(a, order);
		copy.key = str_skip(row->order, order.len - copy.key.len);
		copy.value = arena_str(a, in->value);
	}
	return gw_source_row(sc->src, a, &copy, row, found);
}

/* Gives out the row on top, whose page goes on living only until the next. */
static struct err *
scan_emit(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *found)
{
	struct feed *st = sc->heap[0];
	const struct cl_row *in = &st->cur.in->rows[st->cur.at];

	*found = true;
	TRY(in->key.len ? emit_stored(sc, a, in, st->cur.filtered, row, found)
			: emit_computed(sc, a, in, row));
	if (*found && ++sc->emitted % TURN_ROWS == 0 && sc->waiting)
		sc->look = true;
	feed_advance(st);
	return NULL;
}

static bool
scan_has_row(const struct sql_scan *sc)
{
	return sc->n_heap &&
	       (!sc->merges || !sc->waiting || gw_paced_allows_top(sc));
}

static struct err *
small_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	while (!*more && sc->small_at < sc->n_small) {
		const struct small_row *next = &sc->small[sc->small_at++];

		TRY(emit_stored(sc, a, next->row, next->filtered, row, more));
	}
	return NULL;
}

struct err *
gw_scan_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	uint64_t limit = sc->what->limit;

	if (sc->by_entries)
		return gw_entry_scan_next(sc->by_entries, a, row, more);
	*more = false;
	/* The caller may have computed for long. */
	if (sc->look || !scan_has_row(sc))
		gw_stmt_progress(sc->src->stmt);
	if (sc->size == SIZE_UNKNOWN)
		TRY(gw_scan_gather_small(sc, a));
	if (sc->size == SIZE_SMALL)
		return small_next(sc, a, row, more);
	while (!*more && !(limit && sc->emitted >= limit)) {
		struct err *e = NULL;

		if (sc->look || !scan_has_row(sc))
			e = gw_scan_turn(sc);
		if (!e && !sc->n_heap && !sc->waiting)
			return NULL;
		if (!e && scan_has_row(sc))
			e = scan_emit(sc, a, row, more);
		else if (!e)
			e = gw_scan_wait(sc, a);
		/* The scan's memory goes before the error is read. */
		if (e)
			return err_copy(a, e);
	}
	return NULL;
}
