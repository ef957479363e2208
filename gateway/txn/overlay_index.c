#include "gateway/txn/overlay_index.h"

#include "cluster/key.h"
#include "expr/index.h"
#include "expr/inverted/inverted.h"
#include "gateway/kv/source_large.h"
#include "gateway/worker/worker.h"

#define BREATHE_CHANGES 1024u
/* Building entries costs about as much as so many scans without them. */
#define SCANS_WITHOUT 4u
/* An index for hints may take this part of the session's memory. */
#define MEMORY_DIVISOR 8u
#define ENTRY_BYTES    160u /* besides its key and value */

struct gw_own_index {
	struct gw_stmt *stmt;
	const struct sql_scan_req *what;
	struct ex_index *index;
	struct arena *scratch;
	struct gw_overlay_view rows, entries;
	const struct gw_row_change *entry; /* the last one; NULL: none yet */
	uint32_t range;                    /* of the scan's, those done */
	struct cl_key_range rest; /* the keys that no seek has passed */
	size_t bytes_max; /* of the entries of a hint; 0 for other scans */
};

/* Empties the scratch arena, and may put the row there. */
static struct err *
row_of(struct gw_own_index *x, const struct gw_row_change *c, struct str *row)
{
	arena_reset(x->scratch);
	*row = c->value;
	return gw_large_for_index(
	    x->stmt, x->scratch, x->what->table, x->what->index, c->key, row);
}

/* Computes the index key of a row, in the scratch arena; *key is empty if the
 * index leaves the row out. */
static struct err *
key_of(struct gw_own_index *x, struct str pk, struct str row, struct str *key)
{
	struct buf b;
	bool in;

	*key = STR_NONE;
	buf_init(&b, x->scratch);
	TRY(ex_index_row_key(x->scratch, x->index, pk, row, &b, &in));
	if (in)
		*key = buf_view(&b);
	return NULL;
}

/* A row whose terms cannot be computed is a candidate of every query. */
static struct err *
add_postings(struct gw_own_index *x, struct gw_overlay_index *to,
    const struct gw_row_change *c, struct str row)
{
	struct gw_row_change entry = {.table = c->table, .value = c->key};
	struct ex_postings postings = {0};
	struct val *inputs;
	struct buf key;

	if (ex_index_read(x->scratch, x->index, c->key, row, &inputs) ||
	    ex_postings_of(x->scratch, x->index, inputs, &postings)) {
		postings.n = 0;
		ex_postings_always(x->scratch, &postings);
	}
	buf_init(&key, x->scratch);
	for (uint32_t i = 0; i < postings.n; i++) {
		buf_set(&key, postings.list[i].key);
		buf_str(&key, c->key);
		entry.key = buf_view(&key);
		TRY(gw_overlay_put(to->entries, &entry));
		to->bytes += ENTRY_BYTES + entry.key.len + entry.value.len;
	}
	return NULL;
}

/* A version that the view does not show may be older than the index, and have
 * no valid key. */
static struct err *
add_entry(struct gw_own_index *x, struct gw_overlay_index *to,
    const struct gw_row_change *c)
{
	struct gw_row_change entry = {.table = c->table, .value = c->key};
	struct str row;
	struct err *e;

	TRY(row_of(x, c, &row));
	if (x->what->index->inverted)
		return add_postings(x, to, c, row);
	e = key_of(x, c->key, row, &entry.key);
	if (e)
		return gw_overlay_find(x->rows, x->what->table->id, c->key) == c
			   ? e
			   : NULL;
	to->bytes += ENTRY_BYTES + entry.key.len + entry.value.len;
	return entry.key.len ? gw_overlay_put(to->entries, &entry) : NULL;
}

static bool
is_full(const struct gw_own_index *x, const struct gw_overlay_index *kept)
{
	return x->bytes_max && kept->bytes > x->bytes_max;
}

/* Leaves the entries incomplete if is_full becomes true. */
static struct err *
catch_up(struct gw_own_index *x, struct gw_stmt *s, struct gw_overlay *o,
    struct gw_overlay_index *to)
{
	const struct gw_row_change *newest = gw_overlay_newest(o);
	uint32_t n = 0;

	for (const struct gw_row_change *c = newest; c != to->newest;
	     c = c->older) {
		if (is_full(x, to))
			return NULL;
		if (c->table->t->id == x->what->table->id && c->value.len)
			TRY(add_entry(x, to, c));
		if (++n % BREATHE_CHANGES == 0)
			TRY(gw_stmt_breathe(s, x->scratch));
	}
	to->newest = newest;
	return NULL;
}

static struct err *
open_entries(struct gw_own_index *x, struct arena *a, struct gw_overlay *o,
    struct gw_overlay_index *kept)
{
	struct err *e;

	x->scratch = arena_new(a, "index key");
	TRY(ex_index_open(a, x->what->table, x->what->index, &x->index));
	e = catch_up(x, x->stmt, o, kept);
	x->entries = gw_overlay_now(kept->entries);
	return e ? err_copy(a, e) : NULL;
}

struct err *
gw_own_index_open(struct gw_stmt *s, struct arena *a, struct gw_overlay *o,
    struct gw_overlay_view v, const struct sql_scan_req *what,
    struct gw_own_index **out)
{
	*out = NEW(a, struct gw_own_index);
	**out = (struct gw_own_index){.stmt = s, .what = what, .rows = v};
	return open_entries(*out, a, o,
	    gw_overlay_index(o, what->index->id, what->table->version));
}

struct err *
gw_own_entries(struct gw_stmt *s, struct arena *a, struct gw_overlay *o,
    struct gw_overlay_view v, const struct cl_table *t,
    const struct cl_index *index, struct gw_overlay_view *entries, bool *has)
{
	struct gw_overlay_index *kept =
	    gw_overlay_index(o, index->id, t->version);
	const struct sql_scan_req what = {.table = t, .index = index};
	struct gw_own_index x = {.stmt = s,
	    .what = &what,
	    .rows = v,
	    .bytes_max = s->worker->conf->session_memory / MEMORY_DIVISOR};

	*has = false;
	if (is_full(&x, kept) ||
	    (!kept->newest && kept->asked++ < SCANS_WITHOUT))
		return NULL;
	TRY(open_entries(&x, a, o, kept));
	*entries = x.entries;
	*has = kept->newest == gw_overlay_newest(o);
	return NULL;
}

/* The next entry in the present range, or NULL. */
static const struct gw_row_change *
step(const struct gw_own_index *x)
{
	const struct sql_scan_req *what = x->what;
	struct cl_key_range r = {what->start, what->end};
	const struct gw_row_change *c = x->entry;

	if (what->n_among)
		r = what->among[what->reverse ? what->n_among - 1 - x->range
					      : x->range];
	r = cl_range_intersection(r, x->rest);
	if (what->reverse)
		c = gw_overlay_row_below(
		    x->entries, what->table->id, c ? c->key : r.end);
	else
		c = gw_overlay_row_from(x->entries, what->table->id,
		    c ? c->key : r.start, c != NULL);
	return c && str_cmp(c->key, r.start) >= 0 &&
		       (!r.end.len || str_cmp(c->key, r.end) < 0)
		   ? c
		   : NULL;
}

struct err *
gw_own_index_next(struct gw_own_index *x, struct arena *a,
    const struct gw_row_change **out, struct str *key)
{
	*out = NULL;
	while (x->range < (x->what->n_among ? x->what->n_among : 1)) {
		const struct gw_row_change *row;
		struct str value, now;
		struct err *e;

		x->entry = step(x);
		if (!x->entry) {
			x->range++;
			continue;
		}
		*key = x->entry->key;
		row = gw_overlay_find(
		    x->rows, x->what->table->id, x->entry->value);
		if (!row || !row->value.len)
			continue;
		e = row_of(x, row, &value);
		if (e)
			return err_copy(a, e);
		if (!key_of(x, row->key, value, &now) && str_eq(now, *key)) {
			*out = row;
			break;
		}
	}
	return NULL;
}

void
gw_own_index_seek(struct gw_own_index *x, struct str bound)
{
	x->entry = NULL;
	*(x->what->reverse ? &x->rest.end : &x->rest.start) = bound;
}
