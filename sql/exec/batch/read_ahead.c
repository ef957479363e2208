#include "sql/exec/batch/read_ahead.h"

#include "base/order.h"
#include "cluster/key.h"
#include "cluster/scan_hints.h"
#include "cluster/skip.h"
#include "expr/key_prefix.h"
#include "expr/pushdown/program.h"
#include "expr/table.h"
#include "sql/exec/batch/batch_int.h"
#include "sql/plan/estimate.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"

#define SITES_MAX     128u /* each partition has its own */
#define MEMORY_FACTOR 8u   /* all windows take so many times sql_batch_memory */
#define WHOLE_FACTOR  6u   /* the same for a window of a whole table */
#define RANGES_MAX    64u  /* a larger read is a batch already */
#define KEY_BYTES_MAX 1024u
#define STEPS_MIN     8u /* that fit a pattern, before the first window */
#define ROWS_FIRST    64u
#define ROWS_MAX      4096u
#define GROWTH        4u
/* A filter may reject so many first rows of a prefix without causing a miss. */
#define SPARE_ROWS 3u
/* The nodes test more rows than this faster than a window of all rows does. */
#define TESTED_MAX 256u
/* Costs, in rows of a scan. */
#define COST_TRIP INT64_C(48)
#define COST_LINK INT64_C(4)
#define COST_MISS 72.0 /* a trip, and the set-up of its scan */

struct pattern {
	uint64_t steps; /* consecutive reads that have fitted it */
	uint64_t delay; /* further ones that it needs, after wasted windows */
	uint32_t rows;  /* of its next window; 0: ROWS_FIRST */
};

/* The ranges and the rows are in ascending order. */
struct window {
	struct arena *arena;
	struct pattern *pattern; /* NULL: there is no window */
	int64_t gain;            /* what it has saved, less its cost */
	struct str place;        /* it lacks rows in other places; or empty */
	struct cl_key_range *ranges;
	struct sql_row *rows;
	uint32_t n_ranges, cap_ranges, n_rows, cap_rows;
};

struct site {
	struct arena *arena;
	const struct sql_boundary *boundary;
	struct sql_scan_req req; /* without bounds and filter */
	struct window window;
	bool hit;
	/* A *walk*: the keys move in one direction. */
	struct pattern walk;
	bool descends;
	struct buf first, last;
	struct buf place; /* of all its reads; or empty */
	/* A *chain*: a column of each row is the end of the next key. */
	struct pattern chain;
	uint32_t link;     /* the position of that column */
	struct buf *links; /* by position: the last row's value, as a key */
	/* The *whole* key: its steps are the misses that no pattern fits. */
	struct pattern whole;
};

struct sql_read_sites {
	struct arena *arena;
	struct site *items[SITES_MAX]; /* the most recently used one first */
	uint32_t n;
};

/* One read of a site. */
struct lookup {
	struct sql_exec *x;
	struct arena *arena;
	struct site *site;
	const struct sql_scan_req *req;
	const struct cl_key_range *ranges;
	const struct str *keys; /* of a get, one for each range; or NULL */
	uint32_t n;
	struct str place; /* of all its rows; or empty */
};

/* ---- sites ---- */

/* Returns the innermost subquery or iteration that x is part of, or NULL. */
static const struct sql_boundary *
repeated_by(const struct sql_exec *x)
{
	while (x && !x->boundary)
		x = x->parent;
	return x ? x->boundary : NULL;
}

static bool
is_eligible(const struct sql_exec *x, const struct sql_read *r, uint32_t n)
{
	return x->parent && n && n <= RANGES_MAX &&
	       !(x->env->disabled & SQL_METHOD_MATERIAL) && r->in_snapshot &&
	       !r->fresh && !r->rewrites && !r->n_carried && !r->table->open &&
	       !r->table->series.window_us && !cl_id_is_temp(r->table->id) &&
	       repeated_by(x);
}

static bool
is_site_of(const struct site *s, const struct sql_boundary *boundary,
    const struct sql_scan_req *r)
{
	return s->req.table == r->table && s->req.index == r->index &&
	       s->boundary == boundary &&
	       s->req.hints == (r->hints & CL_HINT_INDEX_ONLY) &&
	       s->req.n_columns == r->n_columns &&
	       memcmp(s->req.columns, r->columns,
		   r->n_columns * sizeof *r->columns) == 0;
}

static struct site *
site_new(struct arena *parent, const struct sql_boundary *boundary,
    const struct sql_scan_req *r)
{
	struct arena *a = arena_new(parent, "site");
	uint32_t *columns = NEW_N(a, uint32_t, r->n_columns + 1);
	struct site *s = NEW(a, struct site);

	memcpy(columns, r->columns, r->n_columns * sizeof *columns);
	s->arena = s->first.arena = s->last.arena = s->place.arena = a;
	s->boundary = boundary;
	s->req = (struct sql_scan_req){.table = r->table,
	    .columns = columns,
	    .n_columns = r->n_columns,
	    .in_snapshot = true,
	    .index = r->index,
	    .hints = r->hints & CL_HINT_INDEX_ONLY,
	    .ordered = true};
	s->links = NEW_N(a, struct buf, r->n_columns + 1);
	return s;
}

static struct site *
site_of(struct sql_exec *x, const struct sql_scan_req *r)
{
	const struct sql_boundary *boundary = repeated_by(x);
	struct sql_exec *top = sql_home(x, NULL);
	struct sql_read_sites *all = sql_states_of(top)->read_sites;
	struct site *s;
	uint32_t i = 0;

	if (!all) {
		all = top->states->read_sites =
		    NEW(top->arena, struct sql_read_sites);
		all->arena = arena_new(top->work, "read-ahead");
	}
	while (i < all->n && !is_site_of(all->items[i], boundary, r))
		i++;
	if (i == all->n)
		all->items[all->n++] = site_new(all->arena, boundary, r);
	for (s = all->items[i]; i > 0; i--)
		all->items[i] = all->items[i - 1];
	all->items[0] = s;
	while (all->n == SITES_MAX ||
	       (all->n > 1 && arena_bytes(all->arena) >
				  MEMORY_FACTOR * sql_batch_memory(x)))
		arena_free(all->items[--all->n]->arena);
	return s;
}

/* ---- answering from the window ---- */

static struct sql_row
row_copy(struct arena *a, struct sql_row row, uint32_t n_columns)
{
	row.key = arena_str(a, row.key);
	row.order = arena_str(a, row.order);
	row.vals = row.stored = sql_row_copy(a, row.vals, n_columns);
	row.computed = false;
	return row;
}

static uint32_t
rows_below(const struct window *w, struct str key)
{
	uint32_t at;

	BISECT(at, w->n_rows, str_cmp(w->rows[at].order, key) < 0);
	return at;
}

/* Cuts *r to the part that the window has, from the end at which a scan begins.
 * Returns false if there is no such part. */
static bool
known_part(const struct window *w, bool reverse, struct cl_key_range *r)
{
	uint32_t i =
	    cl_ranges_at(w->ranges, w->n_ranges, reverse ? r->end : r->start);
	struct cl_key_range part;

	if (reverse && !r->end.len)
		i = w->n_ranges - 1;
	else if (reverse && i && str_eq(w->ranges[i - 1].end, r->end))
		i--;
	if (i >= w->n_ranges)
		return false;
	part = cl_range_intersection(*r, w->ranges[i]);
	if (reverse ? !str_eq(part.end, r->end) : !str_eq(part.start, r->start))
		return false;
	*r = part;
	return true;
}

static bool
has_enough(const struct lookup *l, const struct sql_window_rows *out)
{
	return l->req->limit && out->n == l->req->limit;
}

/* min and max add IS NOT NULL, which rejects no row within their bounds. */
static uint32_t
spare_rows(const struct expr *filter)
{
	return filter && filter->node != EX_IS_NOT_NULL ? SPARE_ROWS : 0;
}

static bool
is_too_wide(const struct lookup *l, uint32_t rows)
{
	return l->site->window.pattern == &l->site->whole &&
	       rows > TESTED_MAX &&
	       (!l->req->limit || spare_rows(l->req->filter));
}

static struct err *
take_rows(const struct lookup *l, uint32_t lo, uint32_t hi,
    struct sql_window_rows *out)
{
	const struct window *w = &l->site->window;

	while (lo < hi && !has_enough(l, out)) {
		const struct sql_row *row =
		    &w->rows[l->req->reverse ? --hi : lo++];
		struct ex_ctx ctx =
		    sql_ctx(l->x, l->arena, row->vals, l->req->n_columns);
		bool passes = true;

		TRY(sql_tick(l->x));
		if (l->req->filter)
			TRY(ex_test(&ctx, l->req->filter, &passes));
		if (!passes)
			continue;
		out->items = arena_more(l->arena, out->items, out->n, &out->cap,
		    sizeof *out->items);
		out->items[out->n++] =
		    row_copy(l->arena, *row, l->req->n_columns);
	}
	return NULL;
}

/* An error of the filter is a miss: the source may not reach that row. */
static struct err *
answer(const struct lookup *l, struct sql_window_rows *out)
{
	struct window *w = &l->site->window;

	out->n = 0;
	out->hit = l->site->hit = false;
	if (w->place.len && !str_eq(w->place, l->place))
		return NULL;
	for (uint32_t i = 0; i < l->n && !has_enough(l, out); i++) {
		struct cl_key_range
		    all = l->ranges[l->req->reverse ? l->n - 1 - i : i],
		    part = all;
		uint32_t lo, hi;
		struct err *e;

		if (!known_part(w, l->req->reverse, &part))
			return NULL;
		lo = rows_below(w, part.start);
		hi = part.end.len ? rows_below(w, part.end) : w->n_rows;
		if (lo < hi && is_too_wide(l, hi - lo))
			return NULL;
		e = take_rows(l, lo, hi, out);
		if (e)
			return sql_is_local_error(e) ? NULL : e;
		if (!has_enough(l, out) && !(str_eq(part.start, all.start) &&
					       str_eq(part.end, all.end)))
			return NULL;
	}
	w->gain += COST_TRIP + out->n;
	out->hit = l->site->hit = true;
	return NULL;
}

/* ---- filling the window ---- */

static void
add_range(struct window *w, struct str start, struct str end)
{
	if (end.len && str_cmp(start, end) >= 0)
		return;
	w->ranges = arena_more(w->arena, w->ranges, w->n_ranges, &w->cap_ranges,
	    sizeof *w->ranges);
	w->ranges[w->n_ranges++] = (struct cl_key_range){
	    arena_str(w->arena, start), arena_str(w->arena, end)};
}

static void
add_row(struct site *s, struct sql_row row)
{
	struct window *w = &s->window;

	w->rows = arena_more(
	    w->arena, w->rows, w->n_rows, &w->cap_rows, sizeof *w->rows);
	w->rows[w->n_rows++] = row_copy(w->arena, row, s->req.n_columns);
}

static void
reverse_window(struct window *w)
{
	for (uint32_t i = 0, k = w->n_rows; i + 1 < k--; i++) {
		struct sql_row row = w->rows[i];

		w->rows[i] = w->rows[k];
		w->rows[k] = row;
	}
	for (uint32_t i = 0, k = w->n_ranges; i + 1 < k--; i++) {
		struct cl_key_range range = w->ranges[i];

		w->ranges[i] = w->ranges[k];
		w->ranges[k] = range;
	}
}

/* A window that has paid for itself is followed by a larger one. */
static void
drop_window(struct window *w)
{
	struct pattern *p = w->pattern;

	if (p && w->gain < 0)
		*p = (struct pattern){.delay = 2 * p->delay + STEPS_MIN};
	else if (p && p->rows < ROWS_MAX && w->n_rows >= p->rows)
		p->rows *= GROWTH;
	arena_free(w->arena);
	*w = (struct window){0};
}

static bool
begin_window(struct site *s, struct pattern *p)
{
	if (p->steps < STEPS_MIN + p->delay)
		return false;
	p->rows = p->rows ? p->rows : ROWS_FIRST;
	s->window = (struct window){
	    .arena = arena_new(s->arena, "window"), .pattern = p};
	return true;
}

/* ---- walks ---- */

static void
note_step(const struct lookup *l)
{
	struct site *s = l->site;
	struct str at =
	    l->req->reverse ? l->ranges[l->n - 1].end : l->ranges->start;
	int order = str_cmp(at, buf_view(&s->last));

	if (!order || !s->last.len ||
	    (s->walk.steps > 1 && s->descends != (order < 0)))
		s->walk.steps = s->walk.rows = 0;
	if (!s->walk.steps++) {
		buf_set(&s->first, at);
		buf_set(&s->place, l->place);
	} else if (!str_eq(l->place, buf_view(&s->place))) {
		s->place.len = 0;
	}
	s->descends = order < 0;
	buf_set(&s->last, at);
}

/* Continues the walk within the leading key columns that it has not changed.
 * Under a limit, it wants only the first rows of each value of its bound. */
static struct sql_scan_req
walk_request(const struct lookup *l)
{
	const struct site *s = l->site;
	struct str at = buf_view(&s->last), fixed = STR_NONE;
	struct sql_scan_req r = s->req;
	struct cl_key_range keys = {0};
	uint32_t columns = 0;
	size_t len;

	do {
		len = ex_key_prefix_length(
		    l->arena, r.table, r.index, at, ++columns);
		if (len &&
		    str_has_prefix(buf_view(&s->first), str_of(at.p, len)))
			fixed = str_of(at.p, len);
	} while (len && len < at.len);
	r.reverse = s->descends;
	if (r.reverse)
		keys.end = l->ranges[l->n - 1].end;
	else
		keys.start = l->ranges->start;
	if (fixed.len)
		keys = cl_range_intersection(
		    keys, (struct cl_key_range){
			      fixed, cl_key_after_prefix(l->arena, fixed)});
	r.start = keys.start;
	r.end = keys.end;
	r.places = &s->window.place;
	r.n_places = s->window.place.len > 0;
	if (l->req->limit && l->req->limit < ROWS_FIRST &&
	    l->req->reverse == r.reverse &&
	    columns < ex_key_width(r.table, r.index) &&
	    sql_network_of(l->x, r.table).takes_hints)
		r.skip =
		    cl_skip_pack((struct cl_skip){.columns = (uint8_t)columns,
			.rows = l->req->limit + spare_rows(l->req->filter)});
	/* A skip scan has no limit, so the size of its first page stands in. */
	r.few = r.skip != 0;
	r.limit = r.skip ? 0 : s->walk.rows;
	r.hints |= s->walk.rows / 16 * CL_HINT_PAGE_UNIT;
	return r;
}

/* A skip scan leaves a gap after the last wanted row of each prefix. Further
 * rows come from other nodes, and are dropped. */
static struct err *
read_walk(
    const struct lookup *l, const struct sql_scan_req *r, struct sql_scan *scan)
{
	struct cl_skip skip = cl_skip_unpack(r->skip);
	struct str prefix = STR_NONE;
	uint64_t n = 0; /* rows with that prefix */
	struct arena *a = arena_new(l->arena, "row");
	struct cl_key_range rest = {r->start, r->end};
	struct window *w = &l->site->window;
	size_t bytes_max = sql_batch_memory(l->x) *
			   (w->pattern == &l->site->whole ? WHOLE_FACTOR : 1);
	struct sql_row row;

	for (bool more = true; more; arena_reset(a)) {
		TRY(l->x->src->ops->scan_next(scan, a, &row, &more));
		if (!more) {
			add_range(w, rest.start, rest.end);
			break;
		}
		if (!prefix.len || !str_has_prefix(row.order, prefix)) {
			prefix = arena_str(l->arena,
			    str_of(row.order.p,
				ex_key_prefix_length(a, r->table, r->index,
				    row.order, skip.columns)));
			n = 0;
		}
		TRY(sql_tick(l->x));
		if (prefix.len && ++n > skip.rows)
			continue;
		add_row(l->site, row);
		more = w->n_rows < w->pattern->rows &&
		       arena_bytes(w->arena) < bytes_max;
		if (more && (!prefix.len || n < skip.rows))
			continue;
		if (r->reverse) {
			add_range(w, row.order, rest.end);
			rest.end = prefix;
		} else {
			add_range(w, rest.start, cl_key_after(a, row.order));
			rest.start = cl_key_after_prefix(l->arena, prefix);
			more &= rest.start.len > 0;
		}
	}
	return NULL;
}

static struct err *
fill_by_scan(const struct lookup *l)
{
	struct window *w = &l->site->window;
	struct sql_source *src = l->x->src;
	struct sql_scan_req r = l->site->req;
	struct sql_scan *scan;
	struct err *e;

	w->gain = -COST_TRIP;
	if (w->pattern == &l->site->walk) {
		w->place = arena_str(w->arena, buf_view(&l->site->place));
		r = walk_request(l);
	}
	if (r.end.len && str_cmp(r.start, r.end) >= 0)
		return NULL;
	/* BEGIN ATOMIC PARTITION has no rows for a range that leaves it. */
	if (!r.index && src->ops->reach)
		TRY(src->ops->reach(src, l->arena,
		    &(struct sql_bounds){r.table,
			.ranges = &(struct cl_key_range){r.start, r.end},
			.n_ranges = 1}));
	TRY(src->ops->scan_open(src, l->arena, &r, &scan));
	e = read_walk(l, &r, scan);
	if (e)
		e = err_copy(l->arena, e);
	src->ops->scan_close(scan);
	if (r.reverse)
		reverse_window(w);
	w->gain -= w->n_rows;
	return e;
}

/* ---- chains ---- */

/* Remembers the values that could be the last column of a key. */
static void
note_links(struct site *s, const struct sql_row *row)
{
	const struct cl_table *t = s->req.table;

	for (uint32_t i = 0; i < s->req.n_columns; i++) {
		s->links[i].arena = s->arena;
		s->links[i].len = 0;
		if (row && !cl_table_in_key(t, s->req.columns[i]))
			(void)ex_key_put_last(&s->links[i], t, row->vals[i]);
	}
}

static bool
leads_to(const struct buf *link, const struct lookup *l)
{
	for (const struct str *k = l->keys; link->len && k < l->keys + l->n;
	     k++)
		if (k->len >= link->len &&
		    str_eq(str_skip(*k, k->len - link->len), buf_view(link)))
			return true;
	return false;
}

static void
note_link(const struct lookup *l)
{
	struct site *s = l->site;

	if (leads_to(&s->links[s->link], l)) {
		s->chain.steps++;
		return;
	}
	s->chain.steps = s->chain.rows = 0;
	for (uint32_t i = 0; i < s->req.n_columns; i++)
		if (leads_to(&s->links[i], l)) {
			s->link = i;
			s->chain.steps = 1;
		}
}

static struct err *
fill_by_chain(const struct lookup *l)
{
	struct sql_source *src = l->x->src;
	struct site *s = l->site;
	uint32_t n = l->n + s->chain.rows;
	struct str *keys = NEW_N(l->arena, struct str, n);
	struct sql_links links = {s->req.table, s->req.columns[s->link],
	    l->keys, l->n, s->chain.rows, keys + l->n, 0};
	struct sql_row *rows;
	bool *found;

	memcpy(keys, l->keys, l->n * sizeof *keys);
	src->ops->follow(src, l->arena, &links);
	n = sql_distinct_keys(keys, l->n + links.n_keys);
	rows = NEW_N(l->arena, struct sql_row, n);
	found = NEW_N(l->arena, bool, n);
	s->window.gain = -2 * COST_TRIP - COST_LINK * n;
	TRY(src->ops->get(src, l->arena,
	    &(struct sql_get_req){.read = s->req.read}, keys, n, rows, found));
	for (uint32_t i = 0; i < n; i++) {
		add_range(&s->window, keys[i], cl_key_after(l->arena, keys[i]));
		rows[i].order = keys[i];
		if (found[i])
			add_row(s, rows[i]);
	}
	return NULL;
}

/* ---- reads ---- */

/* Reads all rows once the misses have cost as much, if they probably fit. */
static bool
begin_whole(const struct lookup *l)
{
	struct site *s = l->site;
	size_t row_bytes =
	    3 * sizeof(struct sql_row) + s->req.n_columns * sizeof(struct val);
	double rows;

	if (++s->whole.steps < STEPS_MIN)
		return false;
	rows = sql_table_rows(l->x, s->req.table);
	if (rows > COST_MISS * (double)s->whole.steps ||
	    rows * (double)row_bytes >
		WHOLE_FACTOR * (double)sql_batch_memory(l->x))
		return false;
	s->whole.rows = UINT32_MAX;
	return begin_window(s, &s->whole);
}

static struct err *
look_up(const struct lookup *l, struct sql_window_rows *out)
{
	struct site *s = l->site;
	struct lookup filling = *l;
	struct err *e;

	s->hit = false;
	for (uint32_t i = 0; i < l->n; i++)
		if (l->ranges[i].start.len > KEY_BYTES_MAX ||
		    l->ranges[i].end.len > KEY_BYTES_MAX)
			return NULL;
	note_step(l);
	TRY(answer(l, out));
	if (out->hit || s->window.pattern == &s->whole)
		return NULL;
	drop_window(&s->window);
	if (!begin_window(s, &s->walk) &&
	    !(l->keys && l->x->src->ops->follow &&
		begin_window(s, &s->chain)) &&
	    !begin_whole(l))
		return NULL;
	filling.arena = arena_new(l->arena, "next window");
	e = s->window.pattern == &s->chain ? fill_by_chain(&filling)
					   : fill_by_scan(&filling);
	if (e)
		drop_window(&s->window);
	if (e && !sql_is_local_error(e) &&
	    !err_has_reason(e, ERR_REASON_KEY_REUSED))
		return e;
	arena_free(filling.arena);
	return answer(l, out);
}

struct err *
sql_read_ahead_scan(struct sql_exec *x, const struct sql_scan_req *req,
    const struct cl_key_range *ranges, uint32_t n, struct sql_window_rows *out)
{
	const struct ex_program *p = req->program;
	struct lookup l = {x, x->arena, .req = req, .ranges = ranges, .n = n};

	if (!is_eligible(x, &req->read, n))
		return NULL;
	if (req->n_candidates || req->terms || req->skip ||
	    (p && (p->join.table || p->n_sides)))
		return NULL;
	l.site = site_of(x, req);
	if (req->n_places == 1)
		l.place = req->places[0];
	return look_up(&l, out);
}

static struct err *
get_from_window(struct lookup *l, struct sql_row *rows, bool *found)
{
	struct cl_key_range *ranges =
	    NEW_N(l->arena, struct cl_key_range, l->n);
	const struct cl_table *t = l->req->table;
	struct sql_window_rows got = {0};

	l->ranges = ranges;
	if (t->n_distribute)
		l->place = ex_table_placement_key(l->arena, t, l->keys[0]);
	for (uint32_t i = 0; i < l->n; i++) {
		ranges[i] = (struct cl_key_range){
		    l->keys[i], cl_key_after(l->arena, l->keys[i])};
		if (!str_has_prefix(l->keys[i], l->place))
			l->place = STR_NONE;
	}
	note_link(l);
	TRY(look_up(l, &got));
	for (uint32_t i = 0, k = 0; got.hit && i < l->n; i++) {
		found[i] = k < got.n && str_eq(got.items[k].key, l->keys[i]);
		if (found[i])
			rows[i] = got.items[k++];
	}
	return NULL;
}

struct err *
sql_read_ahead_get(struct sql_exec *x, struct arena *a,
    const struct sql_get_req *req, const struct str *keys, uint32_t n,
    struct sql_row *rows, bool *found)
{
	struct lookup l;

	if (req->lock.strength || req->reused || !is_eligible(x, &req->read, n))
		return x->src->ops->get(x->src, a, req, keys, n, rows, found);
	l = (struct lookup){x, a,
	    .req = &(struct sql_scan_req){.read = req->read}, .keys = keys,
	    .n = n};
	l.site = site_of(x, l.req);
	TRY(get_from_window(&l, rows, found));
	if (!l.site->hit)
		TRY(x->src->ops->get(x->src, a, req, keys, n, rows, found));
	note_links(l.site, found[0] ? rows : NULL);
	return NULL;
}
