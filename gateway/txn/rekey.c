/* A record leads from a row's committed key to its last one in the transaction.
 * An *arrival* leads back from there, so that the next change of the key finds
 * the record. It is an idle change, which COMMIT ignores, with the origin in
 * place of a stamp. */
#include "gateway/txn/rekey.h"

#include "base/mutate.h"
#include "cluster/journal.h"
#include "cluster/row.h"
#include "expr/outcome_row.h"
#include "gateway/kv/forward.h"
#include "gateway/txn/departure.h"
#include "gateway/worker/route.h"
#include "gateway/worker/worker.h"

/* Beyond so many records and arrivals, one record stands for a whole table. */
#define ENTRIES_MAX 512u

static const struct gw_forward unknown = {.fate = SQL_FATE_UNKNOWN};

static struct err *
put(struct gw_overlay_source *os, struct gw_row_change c)
{
	c.depth = os->rules.depth;
	c.table = gw_overlay_table(os->overlay, ex_outcomes.id);
	if (!c.table)
		c.table = gw_overlay_add_table(os->overlay, &ex_outcomes,
		    gw_catalog_now(os->src.stmt->worker->catalog));
	return gw_overlay_put(os->overlay, &c);
}

static struct err *
put_record(struct gw_overlay_source *os, struct arena *a, struct str key,
    const struct gw_forward *f)
{
	return put(os, (struct gw_row_change){
			   .key = key, .value = gw_forward_encode(a, f)});
}

static struct err *
put_arrival(struct gw_overlay_source *os, struct str key, uint64_t origin)
{
	return put(os, (struct gw_row_change){.key = key,
			   .cond = GW_IF_ABSENT,
			   .stamp = origin,
			   .idle = true});
}

static bool
moves(const struct sql_write *w)
{
	return w->moves_to.len || w->leaves;
}

static bool
replaces_committed(const struct gw_row_change *c)
{
	return c && (c->cond == GW_IF_STAMP || c->cond == GW_IF_ANY);
}

/* Whether w, whose departure has been noted, takes the committed row from its
 * key. That is the first one to leave it. */
static bool
takes_committed(const struct gw_overlay *o, const struct sql_write *w,
    const struct gw_row_change *c)
{
	const struct gw_departure *first =
	    gw_overlay_departure(o, w->table->id, w->key, 0);

	return replaces_committed(c) &&
	       !(first &&
		   gw_overlay_departure(o, w->table->id, w->key, first->time));
}

/* Records that w takes a row from its key. *origin remains 0 unless the row has
 * a record afterwards. */
static struct err *
depart(struct gw_overlay_source *os, struct arena *a, const struct sql_write *w,
    uint64_t *origin)
{
	struct gw_overlay *o = os->overlay;
	struct gw_forward f = {
	    .origin = gw_forward_origin(w->table->id, w->key)};
	struct str key = gw_forward_key(a, GW_FORWARD_ARRIVAL, f.origin);
	const struct gw_row_change *c = gw_overlay_any(o, ex_outcomes.id, key);
	bool arrived = c && c->stamp;

	if (arrived) {
		f.origin = c->stamp;
		TRY(put_arrival(os, key, 0));
	} else {
		c = gw_overlay_any(o, w->table->id, w->key);
		if (!moves(w))
			return NULL;
		/* No other transaction knows a row that this one inserted. */
		if (!takes_committed(o, w, c))
			return NULL;
		f.version = c->stamp;
	}
	key = gw_forward_key(a, GW_FORWARD_ROW, f.origin);
	c = gw_overlay_get(o, ex_outcomes.id, key);
	if (c) {
		struct gw_forward before = gw_forward_decode(c->value);

		if (before.origin != f.origin)
			return put_record(os, a, key, &unknown);
		f.version = before.version;
	}
	f.key = w->moves_to;
	f.fate = w->leaves   ? SQL_FATE_LEFT
		 : f.key.len ? SQL_FATE_REKEYED
			     : SQL_FATE_DELETED;
	*origin = f.origin;
	return put_record(os, a, key, &f);
}

/* Records that w's row gets its new key. If the transaction has deleted a row
 * there, that one gets a record too, or the newcomer would pass for its next
 * version. */
static struct err *
arrive(struct gw_overlay_source *os, struct arena *a, const struct sql_write *w,
    uint64_t origin)
{
	const struct gw_row_change *c =
	    gw_overlay_get(os->overlay, w->table->id, w->moves_to);
	struct gw_forward f = {.fate = SQL_FATE_DELETED,
	    .origin = gw_forward_origin(w->table->id, w->moves_to)};
	struct str key = gw_forward_key(a, GW_FORWARD_ROW, f.origin);

	if (origin)
		TRY(put_arrival(os,
		    gw_forward_key(a, GW_FORWARD_ARRIVAL, f.origin), origin));
	if (!replaces_committed(c) ||
	    gw_overlay_get(os->overlay, ex_outcomes.id, key))
		return NULL;
	f.version = c->stamp;
	return put_record(os, a, key, &f);
}

/* *covered: the transaction has a record for all of w's table. */
static struct err *
cover_table(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, bool full, bool *covered)
{
	struct str key = gw_forward_key(a, GW_FORWARD_TABLE, w->table->id);

	*covered = gw_overlay_get(os->overlay, ex_outcomes.id, key) != NULL;
	if (*covered || !full || !moves(w))
		return NULL;
	*covered = true;
	return put_record(os, a, key, &unknown);
}

/* Flags the row that w has just written, if another row has left its key. */
static void
flag_newcomer(struct gw_overlay_source *os, const struct sql_write *w)
{
	const struct gw_row_change *c;

	if (w->kind == SQL_DELETE || w->result != SQL_WRITE_DONE ||
	    w->table->index || w->table->series.window_us ||
	    !gw_overlay_departure(os->overlay, w->table->id, w->key, 0))
		return;
	c = gw_overlay_get(os->overlay, w->table->id, w->key);
	if (c && c->value.len &&
	    gw_has_level(os->src.stmt, CL_FEATURE_KEY_FORWARDING))
		cl_row_set_newcomer(c->value, !mutate("newcomer_unflagged"));
}

struct err *
gw_rekey_note(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, size_t n)
{
	const struct cl_table *skipped = NULL;
	size_t entries = 0;
	uint64_t *origins;

	for (size_t i = 0; i < n; i++) {
		flag_newcomer(os, &w[i]);
		entries += moves(&w[i]) ? 2 : 0;
	}
	if (gw_overlay_table(os->overlay, ex_outcomes.id))
		entries += gw_overlay_count(gw_overlay_now(os->overlay),
		    ex_outcomes.id, STR_NONE, CL_JOURNAL_FROM);
	if (!entries || !gw_has_level(os->src.stmt, CL_FEATURE_KEY_FORWARDING))
		return NULL;
	if (os->rules.place_default)
		TRY(os->rules.place_default(os->src.stmt, a));
	origins = NEW_N(a, uint64_t, n + 1);
	for (size_t i = 0; i < n; i++) {
		bool covered;

		if (w[i].kind != SQL_DELETE || w[i].result != SQL_WRITE_DONE ||
		    w[i].table->index || w[i].table == skipped)
			continue;
		TRY(cover_table(os, a, &w[i], entries > ENTRIES_MAX, &covered));
		if (covered)
			skipped = w[i].table;
		else
			TRY(depart(os, a, &w[i], &origins[i]));
	}
	/* Rows may exchange keys, so all depart before the first arrives. */
	for (size_t i = 0; i < n; i++)
		if (w[i].moves_to.len && w[i].result == SQL_WRITE_DONE &&
		    w[i].table != skipped)
			TRY(arrive(os, a, &w[i], origins[i]));
	return NULL;
}

/* ---- a commit without records ---- */

/* Returns the rank of the first record, and sets that after the last one. */
static size_t
find_records(struct arena *a, struct gw_overlay_view v, size_t *end)
{
	*end = gw_overlay_rank(v, ex_outcomes.id, CL_JOURNAL_FROM);
	return gw_overlay_rank(
	    v, ex_outcomes.id, gw_forward_key(a, GW_FORWARD_TABLE, 0));
}

/* A commit that needed such a group would end with an unknown outcome. A false
 * alarm only makes waiting statements restart. */
static bool
lacks_quorum(const struct gw_stmt *s, struct str key)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	struct gw_route to;
	uint32_t lost = 0;

	if (!gw_route_row(c, &ex_outcomes, key, &to))
		return false;
	for (uint32_t i = 0; i < to.n; i++) {
		struct gw_peer *p =
		    gw_peers_member(s->worker->peers, c, to.members[i]);

		lost += !p || gw_peer_lost(p, CL_MSG_READ);
	}
	return 2 * lost >= to.n;
}

bool
gw_rekey_is_cut_off(struct gw_stmt *s, struct arena *a, struct gw_overlay *o)
{
	const struct gw_overlay_view v = gw_overlay_now(o);

	if (!gw_overlay_table(o, ex_outcomes.id))
		return false;
	for (size_t end, i = find_records(a, v, &end); i < end; i++)
		if (lacks_quorum(s, gw_overlay_at(v, i)->key))
			return gw_has_level(s, CL_FEATURE_OCCUPANTS);
	return false;
}

/* The first row that leaves a key is the committed one. */
static bool
needs_mark(const struct gw_overlay *o, const struct gw_row_change *c)
{
	const struct gw_departure *d =
	    gw_overlay_departure(o, c->table->t->id, c->key, 0);

	return d && d->fate != SQL_FATE_DELETED && !c->idle &&
	       !c->table->t->series.window_us;
}

static struct err *
put_marks(struct gw_stmt *s, struct arena *a, struct gw_overlay *o, bool *all)
{
	const struct gw_overlay_view v = gw_overlay_mark(o).view;
	struct arena *scratch = arena_new(a, "mark");

	*all = true;
	for (size_t i = 0; *all && i < gw_overlay_size(v); i++) {
		const struct gw_row_change *c = gw_overlay_at(v, i);

		TRY(gw_stmt_breathe(s, a));
		gw_overlay_paged_in(o, sizeof *c + c->key.len);
		if (!needs_mark(o, c))
			continue;
		arena_reset(scratch);
		*all = gw_forward_can_mark(c->key);
		if (*all)
			TRY(gw_overlay_put(
			    o, &(struct gw_row_change){.table = c->table,
				   .key = gw_forward_mark(scratch, c->key),
				   .unfenced = true}));
	}
	return NULL;
}

struct err *
gw_rekey_drop_records(struct gw_stmt *s, struct arena *a, struct gw_overlay *o)
{
	bool marked;

	TRY(put_marks(s, a, o, &marked));
	if (!marked)
		return NULL;
	for (size_t end, i = find_records(a, gw_overlay_now(o), &end); i < end;
	     i++) {
		const struct gw_row_change *c =
		    gw_overlay_at(gw_overlay_now(o), i);

		TRY(gw_overlay_put(o, &(struct gw_row_change){.table = c->table,
					  .key = c->key,
					  .cond = GW_IF_ABSENT,
					  .idle = true}));
	}
	return NULL;
}
