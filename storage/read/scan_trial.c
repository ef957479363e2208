/* Trial runs (expr/pushdown/trial.h) for many rows at once. A scan that reads
 * consecutive rows looks ahead, and clears the rows of a batch that does not
 * crash. Any other row gets its own trial runs, which alone can fail the scan.
 */
#include "cluster/chunk.h"
#include "expr/pushdown/trial.h"
#include "storage/read/scan_int.h"

#define AHEAD_ROWS  256u
#define AHEAD_BYTES (256u << 10)
/* Batches start with one row, and grow while they take less than this. */
#define SHORT_US 50000u

struct st_scan_batch {
	struct arena *arena;
	struct map *rows; /* struct str by key: the value that was tried */
	bool passed;
};

/* Returns false for a row that cannot be part of a batch. */
static bool
add_row(const struct st_scan *s, struct arena *a, struct str key,
    struct str value, struct buf *request)
{
	struct val *vals = NEW_N(a, struct val, s->wanted.n + 1);
	struct ex_ctx ctx = {.arena = a, .row = vals, .n_row = s->wanted.n};
	const struct expr **all;
	struct cl_row_head h;
	uint32_t n = 0;

	if (!cl_row_head(value, &h) ||
	    h.flags & (CL_ROW_TOMBSTONE | CL_ROW_LARGE) ||
	    ex_reader_read(
		s->reader, a, str_skip(key, CL_KEY_PREFIX), value, vals))
		return false;
	if (s->filter_tree)
		ex_trial_add(request, &ctx, s->filter_tree, true);
	all = s->program ? ex_program_exprs(a, s->program, &n) : NULL;
	for (uint32_t i = 0; i < n; i++)
		if (ex_untrusted_calls(all[i]))
			ex_trial_add(request, &ctx, all[i], false);
	return true;
}

/* It reads the newest rows, because a snapshot's view notes what it passes. */
static struct st_scan_batch *
try_ahead(struct st_scan *s, struct kv *kv, struct str first)
{
	struct arena *a = arena_new(s->slice, "trial batch");
	struct arena *row = arena_new(a, "row");
	struct st_scan_batch *b = NEW(a, struct st_scan_batch);
	struct kv_cur *c = kv_open(st_view_below(kv), KV_ROWS);
	bool reverse = s->m->flags & CL_SCAN_REVERSE;
	struct buf request;
	struct str k, v;
	uint64_t begun_us = world_mono_us(s->node->world);
	size_t bytes = 0;
	bool more = kv_seek(c, first, &k, &v);

	*b = (struct st_scan_batch){.arena = a, .rows = map_new(a)};
	s->batch_left = 0;
	buf_init(&request, a);
	while (more && st_scan_same_walk(s, k, first) && !cl_key_is_chunk(k) &&
	       map_count(b->rows) <= s->batch_rows &&
	       bytes + request.len < AHEAD_BYTES) {
		struct str *tried = NEW(a, struct str);

		arena_reset(row);
		if (st_scan_asks_for(s, cl_key_slot_of(k)) &&
		    st_scan_owns(s, str_skip(k, CL_KEY_PREFIX)) &&
		    add_row(s, row, k, v, &request))
			*tried = arena_str(a, v);
		bytes += tried->len;
		s->batch_left += tried->len > 0;
		map_put(b->rows, k, tried);
		more = reverse ? kv_prev(c, &k, &v) : kv_next(c, &k, &v);
	}
	kv_close(c);
	b->passed = !ex_trial_batch(a, buf_view(&request));
	if (world_mono_us(s->node->world) - begun_us < SHORT_US &&
	    s->batch_rows + 1 < AHEAD_ROWS)
		s->batch_rows = 4 * s->batch_rows + 3;
	return b;
}

void
st_scan_trial_row(
    struct st_scan *s, struct kv *kv, const struct st_scan_found *f)
{
	const struct str *tried;

	if (!ex_trials || s->index || s->n_candidates || s->listed || s->join ||
	    s->sides || s->series ||
	    (s->n_walks > 1 && s->m->flags & CL_SCAN_ORDERED))
		return;
	if (!s->batch || !map_get(s->batch->rows, f->key)) {
		if (s->batch)
			arena_free(s->batch->arena);
		s->batch = try_ahead(s, kv, f->key);
	}
	s->batch_left -= s->batch_left > 0;
	tried = map_get(s->batch->rows, f->key);
	ex_trials->cleared =
	    s->batch->passed && tried && str_eq(*tried, f->value);
}
