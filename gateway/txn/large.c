#include "gateway/txn/large.h"

#include "base/mutate.h"
#include "expr/exclusion/footprint.h"
#include "gateway/kv/commit_path.h"
#include "gateway/kv/source.h"
#include "gateway/txn/later_index.h"
#include "gateway/txn/stream.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/worker.h"

/* Children are searched for with their parents' keys locked, which takes far
 * longer than a write. A deleted key therefore counts as this many bytes. */
#define DELETION_BYTES 256u
/* A slice grows with the number of groups, so that parts do not get tiny. */
#define GROUPS_PER_SLICE 16u
#define SLICE_FACTOR_MAX 8u
/* A commit returns when its remaining rows take about this long to apply. */
#define UNAPPLIED_US 600000u
#define CHECK_KEYS   4096u

/* ---- slices ---- */

struct slicing {
	const struct gw_stmt *stmt;
	size_t end; /* a rank */
	size_t bytes, most;
	uint64_t sent_seq; /* as in struct gw_commit */
	const struct gw_row_change *last_write;
	bool matters; /* it has a change for COMMIT */
};

static bool
measure_ev(void *arg, const struct gw_row_change *c)
{
	struct slicing *x = arg;
	size_t bytes =
	    c->idle ? c->key.len + GW_CONDITION_BYTES
		    : gw_change_bytes(c) + (c->value.len ? 0 : DELETION_BYTES);

	x->end++;
	if ((x->sent_seq && c->seq <= x->sent_seq) ||
	    gw_entries_abandoned(x->stmt, c->table->held, c->table->t))
		return true;
	x->matters |= gw_change_matters(c);
	if (!c->idle)
		x->last_write = c;
	x->bytes += bytes;
	return x->bytes < x->most || !x->matters;
}

/* The first slice of the ranks in [first, end), if the previous one had that
 * many groups. */
static struct slicing
slice_at(const struct gw_commit *c, size_t first, size_t end, size_t groups)
{
	const struct gw_stmt *s = c->stmt;
	size_t factor = 1 + groups / GROUPS_PER_SLICE;
	struct slicing x = {.stmt = s,
	    .end = first,
	    .sent_seq = c->sent_seq,
	    .most = s->worker->conf->staged_bytes *
		    (factor < SLICE_FACTOR_MAX ? factor : SLICE_FACTOR_MAX)};

	gw_overlay_walk(c->view, first, end, measure_ev, &x);
	return x;
}

struct err *
gw_large_begin(struct gw_stmt *s, struct arena *a, struct gw_commit *c)
{
	return gw_commit_share(s, a, 0, slice_at(c, 0, SIZE_MAX, 0).end, c);
}

/* ---- committing ---- */

struct large {
	struct gw_stmt *stmt;
	struct gw_commit *commit;
	struct gw_overlay *overlay;
	size_t at; /* the rank at which the next slice begins */
	struct arena *arena;
	struct arena *slice; /* of the commit's parts */
	/* A written key of each slice of this attempt. */
	const struct gw_row_change **marks;
	uint32_t n_marks, cap_marks;
	/* What this attempt has sent from `at` on, as a stream. */
	const struct gw_stream_segment *sent;
	uint32_t n_sent;
};

static void
add_mark(struct large *l, const struct gw_row_change *c)
{
	l->marks = arena_more(l->arena, l->marks, l->n_marks, &l->cap_marks,
	    sizeof(const struct gw_row_change *));
	l->marks[l->n_marks++] = c;
}

static size_t
rank_of(const struct large *l, const struct gw_row_change *c)
{
	return gw_overlay_rank(l->commit->view, c->table->t->id, c->key);
}

/* Moves past the segments that were sent whole, and returns the rank at which
 * the next slice must end. In a segment that has gained keys since, the slice
 * has only those. */
static size_t
skip_sent(struct large *l)
{
	l->commit->sent_seq = 0;
	for (; l->n_sent; l->sent++, l->n_sent--) {
		size_t first = rank_of(l, l->sent->first);
		size_t end = rank_of(l, l->sent->last) + 1;

		if (l->at < first)
			return first;
		if (l->at < end && end - first > l->sent->n &&
		    !mutate("late_keys_unsent")) {
			l->commit->sent_seq = l->sent->seq;
			return end;
		}
		if (l->at < end)
			l->at = end;
	}
	return SIZE_MAX;
}

/* Replaces the commit's parts, routed by the newest catalog. */
static struct err *
load_slice(void *arg, bool first, struct gw_transact *out, bool *more)
{
	struct large *l = arg;
	struct gw_commit *c = l->commit;
	struct slicing x;
	size_t end;

	if (first)
		l->at = l->n_marks = l->n_sent = 0;
	end = skip_sent(l);
	x = slice_at(c, l->at, end, first ? 0 : c->n);
	arena_reset(l->slice);
	TRY(gw_commit_share(l->stmt, l->slice, l->at, x.end, c));
	gw_overlay_paged_in(l->overlay,
	    x.bytes + (x.end - l->at) * sizeof(struct gw_row_change));
	if (x.last_write)
		add_mark(l, x.last_write);
	*out = gw_commit_transact(l->stmt, l->slice, c, NULL);
	out->scattered = gw_keys_are_scattered(c->view, l->at, x.end);
	l->at = x.end;
	*more = l->at < gw_overlay_size(c->view);
	return NULL;
}

static void
count_writes(struct gw_stmt *s, struct gw_overlay_view v)
{
	size_t size = gw_overlay_size(v), n;

	for (size_t at = 0; at < size; at += n) {
		uint32_t table = gw_overlay_at(v, at)->table->t->id;

		n = gw_overlay_count(v, table, STR_NONE, STR_NONE);
		if (gw_overlay_from(v, table, STR_NONE, false))
			gw_stats_loaded(s, table, n);
	}
	s->applied += size;
}

/* Readers and writers wait for prepared rows. So that they need not wait long
 * after the answer, the statement itself waits, by reading one row of each
 * slice. The commit stands even if a read fails. */
static void
await_applied(struct large *l)
{
	struct gw_stmt *s = l->stmt, saved = *s;
	struct arena *a = arena_new(l->arena, "applied");
	uint64_t begun = world_mono_us(s->worker->world);
	struct err *e = NULL;

	s->as_role = 0;
	s->consistency = CL_QUORUM;
	s->locks = NULL;
	for (uint32_t i = 0; i < l->n_marks && !e; i++) {
		struct sql_get_req what = {.table = l->marks[i]->table->t};
		struct sql_source *src = gw_source_new(a, s);
		struct sql_row row;
		uint64_t spent = world_mono_us(s->worker->world) - begun;
		bool found;

		if (i && spent / i * (l->n_marks - i) < UNAPPLIED_US)
			break;
		gw_stmt_progress(s);
		e = src->ops->get(
		    src, a, &what, &l->marks[i]->key, 1, &row, &found);
		arena_reset(a);
	}
	gw_stmt_progress(s);
	s->as_role = saved.as_role;
	s->consistency = saved.consistency;
	s->locks = saved.locks;
	s->stale = saved.stale;
	arena_free(a);
}

void
gw_large_run(struct gw_stmt *s, struct arena *a, struct gw_commit *c,
    struct gw_transact *t)
{
	struct large l = {.stmt = s,
	    .commit = c,
	    .overlay = gw_overlay_at(c->view, 0)->table->owner,
	    .arena = a,
	    .slice = arena_new(a, "slice")};
	const struct gw_stream *stream =
	    gw_stream_end(s, l.overlay, t->age, c->entry_tables);

	if (stream) {
		t->begun = gw_stream_attempt(stream);
		l.sent = gw_stream_segments(stream, &l.n_sent);
	}
	for (uint32_t i = 0; i < l.n_sent; i++)
		add_mark(&l, l.sent[i].last);
	t->slice = load_slice;
	t->arg = &l;
	t->looks_at += gw_overlay_view_bytes(c->view);
	gw_transact_run(s, a, t);
	t->arg = NULL;
	if (t->outcome != GW_END_APPLIED)
		return;
	await_applied(&l);
	/* Only now, because plans wait for the rows that this reports. */
	count_writes(s, c->view);
}

/* ---- finding the duplicate ---- */

struct check {
	const struct gw_row_change *changes[CHECK_KEYS]; /* of one table */
	struct str keys[CHECK_KEYS];
	struct sql_row rows[CHECK_KEYS];
	bool found[CHECK_KEYS];
	size_t n;
	size_t at; /* the rank of the next change */
	const struct gw_row_change *taken;
};

static bool
collect_ev(void *arg, const struct gw_row_change *c)
{
	struct check *k = arg;

	if (k->n == CHECK_KEYS || (k->n && k->changes[0]->table != c->table))
		return false;
	k->at++;
	if (!gw_change_matters(c) || ex_is_exclusion(c->table->t))
		return true;
	if (c->cond == GW_IF_STAMP || c->cond == GW_IF_STILL_ABSENT ||
	    (c->cond == GW_IF_ABSENT &&
		(!k->taken || c->seq < k->taken->seq))) {
		k->keys[k->n] = c->key;
		k->changes[k->n++] = c;
	}
	return true;
}

/* Returns false if a row has changed or could not be read. */
static bool
check_rows(struct gw_stmt *s, struct arena *a, struct check *k)
{
	struct sql_source *src = gw_source_new(a, s);
	struct sql_get_req what = {.table = k->changes[0]->table->t};

	if (gw_stmt_breathe(s, a) ||
	    src->ops->get(src, a, &what, k->keys, k->n, k->rows, k->found))
		return false;
	for (size_t i = 0; i < k->n; i++) {
		const struct gw_row_change *c = k->changes[i];

		if (c->cond == GW_IF_STAMP
			? k->found[i] && k->rows[i].stamp == c->stamp
			: !k->found[i])
			continue;
		if (c->cond != GW_IF_ABSENT)
			return false;
		if (!k->taken || c->seq < k->taken->seq)
			k->taken = c;
	}
	return true;
}

static bool
check_all(struct gw_stmt *s, struct arena *a, struct gw_overlay_view v,
    const struct gw_row_change **taken)
{
	struct arena *own = arena_new(a, "duplicates");
	struct arena *rows = arena_new(own, "rows");
	struct check *k = NEW(own, struct check);
	uint32_t role = s->as_role;
	bool unchanged = true;

	s->as_role = 0; /* the role may write without being allowed to read */
	while (unchanged && k->at < gw_overlay_size(v)) {
		k->n = 0;
		gw_overlay_walk(v, k->at, SIZE_MAX, collect_ev, k);
		unchanged = !k->n || check_rows(s, rows, k);
		arena_reset(rows);
	}
	s->as_role = role;
	*taken = k->taken;
	arena_free(own);
	return unchanged;
}

const struct gw_row_change *
gw_large_taken(struct gw_stmt *s, struct arena *a, struct gw_overlay_view v)
{
	const struct gw_row_change *taken;

	return check_all(s, a, v, &taken) ? taken : NULL;
}

bool
gw_rows_unchanged(struct gw_stmt *s, struct arena *a, struct gw_overlay_view v)
{
	const struct gw_row_change *taken;

	return check_all(s, a, v, &taken);
}
