/* Runs the slices of a page.
 *
 * A page begins where short reads run, which is usually the node's loop. If it
 * reads many interleaved rows and sends few, it goes on in the engine's
 * threads, each with a section of the keys ahead. The sections' bounds are
 * taken from the scan's ranges or key list, or else extrapolated from the keys
 * read so far. A poor estimate only costs time: the page ends in the first
 * section that is not read to its end, and later ones are dropped.
 *
 * While the node also has short work, a page gives way to it: the page leaves
 * the loop early, and goes on in short slices in the engine's background
 * threads. So neither the loop nor the lanes wait long, however many scans
 * there are.
 */
#include "base/fiber.h"
#include "base/mutate.h"
#include "expr/pushdown/groups.h"
#include "storage/engine/checksums.h"
#include "storage/engine/sizing.h"
#include "storage/read/scan_int.h"
#include "storage/read/scan_postings.h"
#include "storage/read/scan_series.h"

#define SLICE_ROWS 1000u
/* Of a scan that sends few of the rows that it reads. */
#define SLICE_ROWS_REDUCED 16000u
/* A page that finds nothing ends after this, so that its sender can look up. */
#define PAGE_ROWS 200000u
#define PAGE_US   200000u
/* A page is long once it has read one in so many of the rows that it may. */
#define LONG_SHARE 16u
/* A section of a shorter page is at least so many times its first slice. */
#define SECTION_SLICES 2u
/* Sections may fill a page twice. The rest allows for a poor estimate. */
#define SECTIONS_FILL 1.8
#define SECTIONS_MAX  ((uint32_t)ST_THREADS_MAX)
#define OFF_LOOP_US   1000000u
/* Pages give way for so long after short work. */
#define GIVE_WAY_US 20000u
/* More pages than this always do: short work would wait for a slice of each. */
#define LOOP_PAGES 3u
/* Such a page's time on the loop, and the lengths of its slices in a thread. */
#define BRIEF_LOOP_US      300u
#define BRIEF_SLICE_MIN_US 1000u
#define BRIEF_SLICE_MAX_US 5000u
/* A scan that ends within so many rows is short work itself. */
#define SHORT_ROWS 256u

struct section {
	struct st_scan *scan;
	struct sections *all;
	struct cl_scan m; /* with the section's end */
	struct str after; /* the key before its first */
	bool finished;
};

struct sections {
	struct section list[SECTIONS_MAX];
	uint32_t n, running;
	struct cond ended;
	uint64_t rows_max, until_us;
	bool dropped;  /* the first one was not read to its end */
	bool complete; /* they are expected to reach the end of the scan */
};

/* A program may never fill a page: it reads as many rows as a page has bytes.
 */
static uint64_t
page_rows(const struct st_scan *s)
{
	return s->program && s->m->bytes && s->m->bytes < PAGE_ROWS
		   ? s->m->bytes
		   : PAGE_ROWS;
}

static uint64_t
lane_of(const struct st_scan *s)
{
	bool evaluates = s->filter || s->program;

	return s->pooled || s->as_of.unapplied ||
		       (evaluates && s->slice_us < s->node->no_scans_until_us)
		   ? ENGINE_LANE_POOL
		   : ENGINE_LANE_ANY;
}

/* Whether the slice may wait for the sandbox, or evaluate an index's
 * expressions. It does the latter to check rows that may have changed. */
static bool
is_slow(const struct st_scan *s)
{
	if (s->sandbox)
		return true;
	if (s->terms)
		return s->pooled &&
		       s->terms->request.kind != EX_TERM_CANDIDATES;
	return s->computed_index &&
	       (s->pooled || !s->ranged ||
		   st_as_of_differs(&s->as_of, s->m->table));
}

static void
slow_slice(struct kv *kv, void *arg)
{
	struct st_scan *s = ((struct st_scan_slice *)arg)->scan;

	ex_sandbox = s->sandbox;
	st_scan_slice(kv, arg);
	ex_sandbox = NULL;
}

static enum engine_result
run_slow_slice(struct st_scan_slice *sl, bool background)
{
	struct st_scan *s = sl->scan;
	uint64_t lane = background && s->sandbox ? ENGINE_LANE_BACKGROUND
						 : ENGINE_LANE_POOL;
	enum engine_result result;

	do
		result = engine_run_slow(
		    s->node->engine, lane, ENGINE_READ, slow_slice, sl);
	while (st_scan_queue_overran(s));
	return result;
}

/* Some first slices keep their length. Without a snapshot, only the rows of one
 * slice are of one moment. And an unfinished walk of an index is thrown away.
 */
static bool
must_give_way(const struct st_scan *s, uint64_t now_us)
{
	return (now_us < s->node->short_work_us + GIVE_WAY_US ||
		   s->node->running_pages > LOOP_PAGES) &&
	       (s->run_us || (s->as_of.stamp && !s->uses_index));
}

/* Each slice passes through the loop, so those of a long page grow. */
static uint32_t
brief_slice_us(const struct st_scan *s)
{
	uint64_t us = BRIEF_SLICE_MIN_US + s->run_us;

	return us < BRIEF_SLICE_MAX_US ? (uint32_t)us : BRIEF_SLICE_MAX_US;
}

/* Returns whether the scan is at its end. */
static bool
run_slice(struct st_scan *s, uint64_t rows_max, bool probes)
{
	struct st_node *n = s->node;
	uint64_t now_us = world_mono_us(n->world);
	bool gives_way = must_give_way(s, now_us);
	bool moved = gives_way && s->run_us >= BRIEF_LOOP_US;
	bool background = moved || (gives_way && s->pooled);
	bool reduced =
	    s->entries_only || s->pooled || (moved && !s->index) ||
	    (!s->index && (s->program || s->m->flags & CL_SCAN_COUNT));
	struct st_scan_slice sl = {.scan = s,
	    .arena = s->slice,
	    .length_us = ST_SCAN_SLICE_US,
	    .moved = moved,
	    .probes = probes,
	    .rows_max = reduced ? SLICE_ROWS_REDUCED : SLICE_ROWS};
	enum engine_result result;

	if (sl.rows_max > rows_max)
		sl.rows_max = rows_max;
	if (gives_way)
		sl.length_us = background ? brief_slice_us(s) : BRIEF_LOOP_US;
	s->slice_us = now_us;
	s->late_checks = 0;
	s->slice_stamp = st_now(n);
	sl.before = *s;
	sl.slow = is_slow(s);
	if (sl.slow)
		result = run_slow_slice(&sl, background);
	else
		result = engine_run(n->engine,
		    background ? ENGINE_LANE_BACKGROUND : lane_of(s),
		    ENGINE_READ, st_scan_slice, &sl);
	if (result == ENGINE_CORRUPT)
		s->err = st_checksum_error(s->job);
	if (s->late_checks && !s->sandbox)
		n->no_scans_until_us = world_mono_us(n->world) + OFF_LOOP_US;
	return sl.finished || s->end;
}

/* The page's work so far, in rows that are read one by one. */
static uint64_t
work_done(const struct st_scan *s)
{
	return s->scanned - s->skimmed;
}

static bool
may_go_on(const struct st_scan *s, uint64_t rows_max, uint64_t until_us)
{
	return !st_scan_page_ends(s) && work_done(s) < rows_max &&
	       world_mono_us(s->node->world) < until_us;
}

/* ---- the bounds of sections ---- */

/* The first key of the page and the last of the scan. */
struct ends {
	const struct st_scan *scan;
	struct str start;
	struct str first, last;
};

static struct str
key_at(const struct st_scan *s, struct str pk)
{
	return st_key_of(s->row, s->m->table, st_scan_walk_slot(s, 0), pk);
}

static void
ends_job(struct kv *kv, void *arg)
{
	struct ends *e = arg;
	const struct st_scan *s = e->scan;
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str end = key_at(s, s->m->end), k, v;

	e->first = e->last = STR_NONE;
	if (kv_seek(c, key_at(s, e->start), &k, &v) &&
	    st_scan_same_walk(s, k, end))
		e->first = arena_str(s->job, str_skip(k, CL_KEY_PREFIX));
	if (kv_seek_before(c,
		s->m->end.len ? end : cl_key_after_prefix(s->row, end), &k,
		&v) &&
	    st_scan_same_walk(s, k, end))
		e->last = arena_str(s->job, str_skip(k, CL_KEY_PREFIX));
}

/* The page's first key, its position and the scan's last key as numbers, after
 * the bytes that they share. */
struct scale {
	struct str prefix;
	bool integers; /* the numbers are a column's values, with a bias */
	uint64_t first, now, last;
};

#define BIAS (UINT64_C(1) << 63)

/* Reads the first column of these bytes, if it is encoded as an integer. */
static bool
read_integer(
    const struct st_scan *s, struct str bytes, uint32_t type, uint64_t *out)
{
	struct cur as_type = cur_of(bytes), c = as_type;
	struct cl_key_head head;
	struct val v;
	int64_t n;

	if (!ex_key_get(&as_type, CL_KEY_ASC, s->row, type, &v) ||
	    !cl_key_read_head(&c, CL_KEY_ASC, &head) ||
	    !cl_key_read_int(&c, CL_KEY_ASC, &n) || c.left != as_type.left)
		return false;
	*out = (uint64_t)n ^ BIAS;
	return true;
}

/* Integers have encodings of several lengths, so their bytes are no measure.
 * This takes the first column that has changed during the page. */
static bool
scale_by_column(const struct st_scan *s, const struct ends *e, struct scale *to)
{
	const struct cl_table *t = s->table;
	struct cur c = cur_of(e->first);

	for (uint32_t i = 0; !t->open && i < t->n_pkey; i++) {
		uint32_t type = cl_table_column_id(t, t->pkey[i])->type;
		size_t at = e->first.len - c.left;
		struct val v;

		if (!ex_key_get(&c, CL_KEY_ASC, s->row, type, &v))
			return false;
		if (str_has_prefix(
			s->at.key, str_of(e->first.p, e->first.len - c.left)))
			continue;
		*to = (struct scale){
		    str_of(e->first.p, at), true, .last = UINT64_MAX};
		return read_integer(
			   s, str_skip(e->first, at), type, &to->first) &&
		       read_integer(
			   s, str_skip(s->at.key, at), type, &to->now) &&
		       (!str_has_prefix(e->last, to->prefix) ||
			   read_integer(
			       s, str_skip(e->last, at), type, &to->last));
	}
	return false;
}

/* Eight bytes of a key from that offset on. */
static uint64_t
number_at(struct str key, size_t at)
{
	uint64_t n = 0;

	for (size_t i = at; i < at + sizeof n; i++)
		n = n << 8 | (i < key.len ? (uint8_t)key.p[i] : 0);
	return n;
}

static struct scale
scale_by_bytes(const struct st_scan *s, const struct ends *e)
{
	size_t same = 0;

	while (same < e->first.len && e->first.p[same] == e->last.p[same])
		same++;
	return (struct scale){str_of(e->first.p, same), false,
	    number_at(e->first, same), number_at(s->at.key, same),
	    number_at(e->last, same)};
}

/* Whether the page has room for so many times the rows that it has read. The
 * groups of a program need not grow with the rows. */
static bool
has_room_for(const struct st_scan *s, double times)
{
	return (double)s->bytes * times <= SECTIONS_FILL * s->bytes_max &&
	       (double)work_done(s) * times <= (double)page_rows(s);
}

/* Whatever the estimate, sections must neither overlap nor exceed the scan. */
static bool
are_in_order(
    const struct st_scan *s, const struct sections *all, struct str end)
{
	for (uint32_t i = 1; i < all->n; i++) {
		struct str after = all->list[i].after;

		if (str_cmp(after,
			i > 1 ? all->list[i - 1].after : s->at.key) <= 0 ||
		    (end.len && str_cmp(after, end) >= 0) ||
		    after.len > CL_KEY_MAX / 4 * 3)
			return false;
	}
	return all->n > 1;
}

static void
limit_sections(struct sections *all, double most)
{
	if (most < all->n)
		all->n = (uint32_t)most;
}

static bool
reads_list(const struct st_scan *s)
{
	return s->index && !(s->m->flags & CL_SCAN_ORDERED);
}

static bool
divide_list(struct st_scan *s, struct sections *all)
{
	const struct st_scan_list *l = s->list;

	if (s->at.by_rows || !st_scan_list_goes_on(s) || l->partial ||
	    !has_room_for(s, (double)l->n / ST_SCAN_PROBE_ROWS))
		return false;
	limit_sections(all, (double)l->n / ST_SCAN_SECTION_KEYS);
	/* The list may be freed before the resume key is written. */
	for (uint32_t i = 1; i < all->n; i++)
		all->list[i].after = arena_str(s->arena,
		    str_skip(l->keys[l->n / all->n * i], CL_KEY_PREFIX));
	return are_in_order(s, all, STR_NONE);
}

static bool
divide_ranges(struct st_scan *s, struct str start, struct sections *all)
{
	uint32_t first = cl_ranges_at(s->among, s->n_among, start);
	uint32_t now = cl_ranges_at(s->among, s->n_among, s->at.key);
	uint32_t left = s->n_among - now;

	if (now <= first || !has_room_for(s, (double)left / (now - first)))
		return false;
	limit_sections(all, (double)left / ST_SCAN_SECTION_KEYS);
	for (uint32_t i = 1; i < all->n; i++)
		all->list[i].after = s->among[now + left / all->n * i].start;
	return are_in_order(s, all, s->m->end);
}

/* The rows that a section can read in a page's time, at the pace so far. One
 * that does not finish wastes the work of all later ones. */
static double
section_rows(const struct st_scan *s, const struct sections *all)
{
	uint64_t spent_us =
	    world_mono_us(s->node->world) - (all->until_us - PAGE_US);
	double in_time =
	    (double)work_done(s) * PAGE_US / (double)(spent_us + 1);
	double most = (double)page_rows(s);

	return (in_time < most ? in_time : most) / 2;
}

/* Sets `after` of all sections but the first; false if the keys that are left
 * are too few, or cannot be divided. */
static bool
place_sections(struct st_scan *s, struct str start, struct sections *all)
{
	struct ends e = {.scan = s, .start = start};
	struct scale x;
	uint64_t width;
	double for_rows;

	engine_run(s->node->engine, lane_of(s), ENGINE_READ, ends_job, &e);
	if (!s->table || !e.first.len || str_cmp(e.first, s->at.key) >= 0 ||
	    str_cmp(s->at.key, e.last) >= 0)
		return false;
	if (!scale_by_column(s, &e, &x))
		x = scale_by_bytes(s, &e);
	if (all->complete) {
		double times =
		    (double)(x.last - x.now) / ((double)(x.now - x.first) + 1);

		limit_sections(all, times / SECTION_SLICES);
		if (all->n < 2 || !has_room_for(s, times))
			return false;
	}
	width = (x.last - x.now) / all->n;
	for_rows = (double)(x.now - x.first) / (double)work_done(s) *
		   section_rows(s, all);
	if (for_rows < (double)width)
		width = (uint64_t)for_rows;
	if (!width || width < (x.now - x.first) / 4 ||
	    x.prefix.len > CL_KEY_MAX / 2)
		return false;
	for (uint32_t i = 1; i < all->n; i++) {
		uint64_t bound = x.now + i * width;
		struct buf b;

		buf_init(&b, s->arena);
		buf_str(&b, x.prefix);
		if (x.integers)
			cl_key_int(&b, CL_TAG_NONE, CL_KEY_ASC,
			    (int64_t)(bound ^ BIAS));
		else
			buf_be64(&b, bound);
		all->list[i].after = buf_view(&b);
	}
	return are_in_order(s, all, e.last);
}

/* ---- sections ---- */

static void
run_section(struct section *sec)
{
	struct sections *all = sec->all;
	bool last = sec == &all->list[all->n - 1];
	/* The work of later sections counts only if this one finishes. */
	uint64_t until_us = all->until_us + (last ? 0 : PAGE_US);

	/* The last one has no bound, so it may have to end with the others. */
	do
		sec->finished =
		    run_slice(sec->scan, all->rows_max / LONG_SHARE, false);
	while (!sec->finished && !all->dropped &&
	       !(last && all->running == 1 && !all->complete) &&
	       may_go_on(sec->scan, all->rows_max, until_us));
	all->dropped |= sec == all->list && !sec->finished;
	all->running--;
	cond_broadcast(&all->ended);
}

static void
section_fiber(void *arg)
{
	run_section(arg);
}

/* The rows that the end of the program will add to the page. */
static uint32_t
own_groups(const struct st_scan *s)
{
	const struct ex_groups *g =
	    s->program ? st_scan_program_groups(s) : NULL;

	return g ? ex_groups_count(g) : 0;
}

/* Adds a section's result to the page, if it fits. */
static bool
take_section(struct st_scan *s, struct st_scan *more)
{
	struct err *e = more->err;

	if (!e && more->program && !more->mismatch && !more->spoiled)
		e = st_scan_program_end(more);
	if (s->bytes + more->bytes > 2 * (uint64_t)s->bytes_max ||
	    s->n_rows + more->n_rows + own_groups(s) >= ST_SCAN_ROWS_FULL)
		return false;
	for (uint32_t i = 0; i < more->n_rows; i++)
		st_scan_add(s, more->rows[i]);
	s->count += more->count;
	s->removed += more->removed;
	s->taken += more->taken;
	s->joined += more->joined;
	more->at.returned += s->at.returned;
	s->at = more->at;
	s->err = e;
	s->mismatch = more->mismatch;
	s->spoiled = more->spoiled;
	s->unready = more->unready;
	s->as_of.why = more->as_of.why;
	return true;
}

/* Returns whether the scan is at its end. */
static bool
join_sections(struct st_scan *s, const struct sections *all)
{
	for (uint32_t i = 1; i < all->n; i++) {
		const struct section *sec = &all->list[i];

		if (!sec[-1].finished && !mutate("section_taken_past_hole"))
			return false;
		if (s->err || s->mismatch || s->spoiled || s->as_of.why)
			return false;
		/* A skip scan counts by prefix, and may return extra rows. */
		s->at = (struct cl_resume){
		    .returned = s->m->skip ? 0 : s->at.returned,
		    .begun = true,
		    .key = sec->after};
		if (!take_section(s, sec->scan))
			return false;
	}
	return all->list[all->n - 1].finished;
}

/* Returns whether the scan is at its end. */
static bool
run_sections(struct st_scan *s, struct sections *all)
{
	struct st_scratch *scratch[SECTIONS_MAX];
	const struct cl_scan *whole = s->m;
	const struct st_scan_list keys = *s->list;
	bool finished;

	s->pooled = true;
	all->running = all->n;
	cond_init(&all->ended, s->node->world);
	for (uint32_t i = all->n; i-- > 0;) {
		struct section *sec = &all->list[i];

		sec->all = all;
		sec->m = *whole;
		if (i + 1 < all->n && !reads_list(s))
			sec->m.end = cl_key_after(s->arena, sec[1].after);
		if (!i)
			break;
		scratch[i] = st_scratch_new(s->node, "section");
		sec->scan = st_scan_copy(s, scratch[i]->arena, &sec->m);
		sec->scan->at =
		    (struct cl_resume){.begun = true, .key = sec->after};
		if (reads_list(s))
			st_scan_list_divide(s, sec->scan);
		fiber_spawn(s->node->world, "scan", FIBER_STACK_NODE,
		    section_fiber, sec);
	}
	all->list[0].scan = s;
	s->m = &all->list[0].m;
	run_section(all->list);
	while (all->running)
		cond_wait_hard(&all->ended);
	s->m = whole;
	for (uint32_t i = 1; i < all->n; i++) {
		s->scanned += all->list[i].scan->scanned;
		s->passed += all->list[i].scan->passed;
		s->astray += all->list[i].scan->astray;
		list_del(&scratch[i]->link);
		arena_adopt(s->arena, scratch[i]->arena);
	}
	finished = join_sections(s, all);
	if (reads_list(s))
		st_scan_list_unite(s, &keys);
	return finished;
}

static bool
may_be_long(const struct st_scan *s)
{
	return s->ranged && !s->index && !s->n_candidates && !s->m->skip &&
	       !(s->n_among && s->series) && !s->m->limit &&
	       !(s->m->flags & CL_SCAN_REVERSE);
}

/* Whether the page will probably not be full before it has read its rows. */
static bool
sends_little(const struct st_scan *s)
{
	return s->bytes * LONG_SHARE <= s->bytes_max &&
	       !(s->program && st_scan_program_is_large(s));
}

static bool
has_many_ranges(const struct st_scan *s)
{
	return s->listed && s->n_among > 2 * ST_SCAN_SECTION_KEYS;
}

/* Returns the rows of a first slice after which the rest of the scan may be
 * divided, or 0. Only a snapshot makes further slices invisible to the reader.
 */
static uint64_t
rows_to_probe(const struct st_scan *s)
{
	if (s->node->conf.engine_threads < 2 || !s->as_of.stamp || !s->ranged ||
	    s->n_candidates || s->series || s->entries_only || s->m->limit ||
	    s->scanned_max != UINT64_MAX ||
	    s->m->flags & (CL_SCAN_REVERSE | CL_SCAN_VERSIONS))
		return 0;
	if (reads_list(s))
		return page_rows(s);
	if (has_many_ranges(s))
		return ST_SCAN_PROBE_ROWS;
	return may_be_long(s) && !s->n_among && page_rows(s) > SLICE_ROWS
		   ? SLICE_ROWS
		   : 0;
}

/* Divides all the rest of a scan, if that will probably fit into the page. */
static bool
divide_rest(struct st_scan *s, struct str start, struct sections *all)
{
	all->complete = true;
	if (reads_list(s))
		return divide_list(s, all);
	if (has_many_ranges(s))
		return divide_ranges(s, start, all);
	/* Many groups that do not recur will soon fill the page. */
	return !s->cached &&
	       (own_groups(s) < SLICE_ROWS / LONG_SHARE ||
		   ex_groups_recur(st_scan_program_groups(s))) &&
	       place_sections(s, start, all);
}

static struct sections *
new_sections(const struct st_scan *s, uint64_t until_us)
{
	struct sections *all = NEW(s->arena, struct sections);

	all->n = SECTIONS_MAX;
	limit_sections(all, s->node->conf.engine_threads);
	all->rows_max = page_rows(s);
	all->until_us = until_us;
	return all;
}

static bool
run_page(struct st_scan *s)
{
	uint64_t until_us = world_mono_us(s->node->world) + PAGE_US;
	struct str start = s->at.begun ? s->at.key : s->m->start;
	uint64_t rows_max = page_rows(s), probe = rows_to_probe(s);
	struct sections *all;

	for (;;) {
		bool pooled = s->pooled;

		if (run_slice(s, probe ? probe : rows_max, probe > 0)) {
			if (s->scanned <= SHORT_ROWS && !s->pooled)
				s->node->short_work_us = s->slice_us;
			return true;
		}
		/* It has only found that it needs a thread. */
		if (s->pooled != pooled)
			continue;
		if (!may_go_on(s, rows_max, until_us))
			return false;
		if (probe && s->at.begun) {
			all = new_sections(s, until_us);
			if (divide_rest(s, start, all))
				return run_sections(s, all);
		}
		probe = 0;
		if (s->pooled || !may_be_long(s) ||
		    work_done(s) < rows_max / LONG_SHARE)
			continue;
		s->pooled = true;
		all = new_sections(s, until_us);
		if (all->n > 1 && sends_little(s) &&
		    place_sections(s, start, all))
			return run_sections(s, all);
	}
}

bool
st_scan_run(struct st_scan *s)
{
	bool ended;

	s->node->running_pages++;
	ended = run_page(s);
	s->node->running_pages--;
	return ended;
}
