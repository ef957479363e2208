/* Checks what a scan request asks for, and prepares it for many rows. */
#include "cluster/scan_hints.h"
#include "expr/pushdown/sides.h"
#include "expr/record/stored.h"
#include "expr/series/layout.h"
#include "storage/read/scan_entry.h"
#include "storage/read/scan_series.h"
#include "storage/rows/index_cost.h"
#include "storage/runtime/suspects.h"

#define PAGE_BYTES_DEFAULT (256u << 10)
#define PAGE_BYTES_MIN     1024u
#define PAGE_BYTES_MAX     (768u << 10) /* and one row: still one frame */
#define PAGE_BYTES_FEW     (16u << 10)
#define BYTES_PER_ROW_READ 16u
/* As ST_SCAN_CALL_US, for a slice that holds up only a thread for slow jobs. */
#define SANDBOXED_CALL_US 1000000u

struct err *
st_scan_malformed(struct arena *a, const char *what)
{
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION, "malformed scan: %s", what);
}

static struct err *
note_column(struct st_scan *s, const struct expr *e, uint32_t width)
{
	struct st_scan_wanted *w = &s->wanted;

	if (e->u.col >= width)
		return st_scan_malformed(
		    s->arena, "an expression names an unknown column");
	if (w->types[e->u.col] && w->types[e->u.col] != e->type)
		return st_scan_malformed(
		    s->arena, "an expression gives a column two types");
	w->types[e->u.col] = e->type;
	return NULL;
}

/* Notes the types that an expression expects of the first `width` columns. Not
 * recursive: a request's stack is small, and an expression may be deep. */
static struct err *
note_columns(struct st_scan *s, const struct expr *root, uint32_t width)
{
	const struct expr **todo = NULL;
	size_t n = 0, cap = 0;

	for (const struct expr *e = root; e; e = n ? todo[--n] : NULL) {
		if (e->node == EX_PARAM)
			return st_scan_malformed(
			    s->arena, "an expression has a parameter");
		if (e->node == EX_COLUMN)
			TRY(note_column(s, e, width));
		if (n + e->n_args > cap) {
			size_t more = cap * 2 + e->n_args;

			todo = arena_grow(s->arena, todo, cap * sizeof *todo,
			    more * sizeof *todo);
			cap = more;
		}
		for (uint32_t i = 0; i < e->n_args; i++)
			if (e->args[i])
				todo[n++] = e->args[i];
	}
	return NULL;
}

static struct err *
read_columns(struct st_scan *s, uint32_t width, enum cl_refusal *why)
{
	struct st_scan_wanted *w = &s->wanted;

	w->n = s->m->n_columns;
	w->ids = NEW_N(s->arena, uint32_t, w->n + 1);
	w->types = NEW_N(s->arena, uint32_t, width + 1);
	for (uint32_t i = 0; i < w->n; i++) {
		uint32_t id = s->m->columns[i].id;

		if (id > CL_COLUMNS_MAX && !cl_is_system_column(id))
			return st_scan_malformed(s->arena, "a column id");
		w->ids[i] = id;
		if (i >= 64 || !(s->m->unsent >> i & 1)) {
			uint32_t sent =
			    cl_column_needs_xmin(id) ? CL_STORED_XMIN : id;

			w->bits[sent / 64] |= 1ull << (sent % 64);
			w->last_id = sent > w->last_id ? sent : w->last_id;
		}
		if (s->table && !cl_table_column_id(s->table, id))
			*why = CL_REFUSE_CATALOG;
	}
	return NULL;
}

/* Whether rows hold no column but wanted ones. The gateway ignores those that a
 * newer catalog adds. */
static bool
wants_all(const struct st_scan *s)
{
	const struct cl_table *t = s->table;

	if (!(s->m->flags & CL_SCAN_SOME))
		return true;
	if (!t || t->open || t->next_column != t->n_columns + 1)
		return false;
	for (uint32_t i = 0; i < t->n_columns; i++) {
		uint32_t id = t->columns[i].id;

		if (!(s->wanted.bits[id / 64] >> (id % 64) & 1) &&
		    !(t->columns[i].flags & CL_COL_HIDDEN))
			return false;
	}
	return true;
}

/* The expressions of a side may read no column of a later one. */
static struct err *
read_sides(struct st_scan *s)
{
	uint32_t width = s->wanted.n;

	for (uint32_t i = 0; i < s->program->n_sides; i++) {
		const struct ex_program_side *side = &s->program->sides[i];

		for (uint32_t k = 0; k < side->n_keys; k++)
			TRY(note_columns(s, side->keys[k], width));
		for (uint32_t k = 0; k < side->n_columns; k++)
			s->wanted.types[width++] = side->types[k];
		TRY(note_columns(s, side->cond, width));
		TRY(note_columns(s, side->filter, width));
	}
	return s->sides
		   ? NULL
		   : ex_sides_new(s->arena, s->program, s->wanted.n, &s->sides);
}

static struct err *
read_program(struct st_scan *s, const struct cl_catalog *c, uint32_t width)
{
	const struct ex_program_join *j = &s->program->join;
	uint32_t n;
	const struct expr **all = ex_program_exprs(s->arena, s->program, &n);

	if ((s->m->flags & ~CL_SCAN_SOME) || s->m->limit ||
	    (ex_is_series(s->table) ? s->program->n_sides || s->program->n_plain
				    : s->table->open))
		return st_scan_malformed(
		    s->arena, "a program does not fit the scan");
	if (s->program->n_sides)
		TRY(read_sides(s));
	for (uint32_t i = 0; i < n; i++) {
		TRY(note_columns(s, all[i], width));
		s->program_calls |= ex_untrusted_calls(all[i]);
	}
	for (uint32_t i = 0; i < j->n_prefix; i++)
		TRY(note_columns(s, j->prefix[i], s->wanted.n));
	return j->table ? st_scan_join_open(s, c) : NULL;
}

/* Returns 1 + the slot of a range that lies within one partition, else 0. */
static uint32_t
range_slot(struct arena *a, const struct cl_table *t, uint32_t n_slots,
    const struct cl_key_range *r)
{
	struct cur c = cur_of(r->start);
	struct str prefix, after;
	struct val v;

	for (uint32_t i = 0; i < cl_table_placing(t); i++)
		if (!ex_key_get(&c, CL_KEY_ASC, a,
			cl_table_column_id(t, t->pkey[i])->type, &v))
			return 0;
	prefix = str_of(r->start.p, r->start.len - c.left);
	after = cl_key_after_prefix(a, prefix);
	if (!r->end.len || !after.len || str_cmp(r->end, after) > 0)
		return 0;
	return 1u + ex_table_slot(t, n_slots, prefix);
}

/* A lookup join asks for many partitions at once. No slot is searched for those
 * of other slots. */
static void
place_ranges(struct st_scan *s, const struct cl_catalog *c)
{
	const struct cl_placement *p = cl_catalog_placement(c, s->m->placement);
	const struct cl_table *t = s->table;
	uint32_t *slots;

	if (s->index || !s->n_among || s->ranged || s->m->n_slots < 2 || !t ||
	    t->open || !cl_table_has_key(t) || !p || !p->n_slots)
		return;
	slots = NEW_N(s->arena, uint32_t, s->n_among);
	for (uint32_t i = 0; i < s->n_among; i++)
		slots[i] = range_slot(s->arena, t, p->n_slots, &s->among[i]);
	s->among_slots = slots;
}

/* A scan may run on the node's event loop, where one expensive call would hold
 * up heartbeats and all other requests. The gateway takes over on 0A000.
 * One late check is no proof: the thread may have had to wait for a processor.
 */
static struct err *
check_time(void *arg, struct arena *a)
{
	struct st_scan *s = arg;
	uint64_t limit_us = s->sandbox ? SANDBOXED_CALL_US : ST_SCAN_CALL_US;

	if ((s->sandbox && !s->sandbox->brief) ||
	    world_mono_us(s->node->world) < s->slice_us + limit_us ||
	    ++s->late_checks < 3)
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "the expression takes too long to evaluate on a storage node");
}

static void
prepare_decoding(struct st_scan *s, uint32_t width)
{
	const struct st_scan_wanted *w = &s->wanted;
	struct ex_env *env = NEW(s->arena, struct ex_env);

	*env = ex_env_default;
	env->breathe = check_time;
	env->arg = s;
	s->env = env;
	s->width = width;
	s->vals = NEW_N(s->arena, struct val, width + 1);
	s->reader = ex_reader_new(s->arena,
	    ex_table_unconverted(s->arena, s->table), w->ids, w->n, w->types);
	s->check_types = s->table->open;
	for (uint32_t i = 0; i < w->n; i++)
		s->check_types |=
		    w->types[i] &&
		    w->types[i] !=
			cl_table_column_id(s->table, w->ids[i])->type;
}

struct err *
st_scan_open(
    struct st_scan *s, const struct cl_catalog *c, enum cl_refusal *why)
{
	const struct cl_scan *m = s->m;
	uint32_t width =
	    m->n_columns +
	    (s->program ? ex_program_joined_columns(s->program) : 0);
	struct expr *filter = NULL;

	*why = CL_REFUSE_NONE;
	/* In a scan of samples, `since` is the time that the retention counts
	 * from. */
	if (m->since && !(m->flags & CL_SCAN_VERSIONS) &&
	    !(s->table && ex_is_series(s->table)))
		return st_scan_malformed(
		    s->arena, "a lower bound without row versions");
	s->bytes_max = m->bytes ? m->bytes : PAGE_BYTES_DEFAULT;
	if (s->bytes_max < PAGE_BYTES_MIN)
		s->bytes_max = PAGE_BYTES_MIN;
	if (s->bytes_max > PAGE_BYTES_MAX)
		s->bytes_max = PAGE_BYTES_MAX;
	/* A small page is asked for when its first rows will probably do. */
	s->scanned_max = s->bytes_max <= PAGE_BYTES_FEW && !s->program &&
				 (!s->index || m->flags & CL_SCAN_ORDERED)
			     ? s->bytes_max / BYTES_PER_ROW_READ
			     : UINT64_MAX;
	TRY(read_columns(s, width, why));
	s->whole_rows = wants_all(s);
	s->computed_index = s->index && st_index_is_slow(s->index);
	s->entries_only =
	    s->ranged && s->index && !m->filter.len &&
	    (m->flags & (CL_SCAN_COUNT | CL_SCAN_DIGEST)) == CL_SCAN_COUNT;
	place_ranges(s, c);
	if (*why)
		return NULL;
	if (!m->filter.len && !s->program) {
		st_scan_series_open(s, NULL);
		return NULL;
	}
	if (!s->table)
		return ERR(s->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "filters on system tables are not supported");
	if (m->filter.len) {
		TRY(ex_filter_decode(s->arena, m->filter, &s->filter, &filter));
		TRY(note_columns(s, filter, m->n_columns));
		s->filter_tree = filter;
	}
	if (s->program)
		TRY(read_program(s, c, width));
	s->calls = s->program_calls | ex_untrusted_calls(filter);
	s->sandboxed = st_sandboxed_calls(
	    s->node, s->calls, m->suspect, m->hints & CL_HINT_FAN_OUT);
	prepare_decoding(s, width);
	st_scan_series_open(s, filter);
	return NULL;
}

void
st_scan_begin(struct st_scan *s, struct arena *job)
{
	s->job = job;
	s->row = arena_new(job, "row");
	s->slice = arena_new(job, "slice");
	st_scan_list_open(s);
	if (s->sandboxed)
		st_scan_queue_open(s);
}

struct st_scan *
st_scan_copy(const struct st_scan *s, struct arena *a, const struct cl_scan *m)
{
	struct st_scan *copy = NEW(a, struct st_scan);
	struct ex_program *program = NULL;
	enum cl_refusal why;
	struct err *e = NULL;

	if (s->program)
		e = ex_program_decode(a, s->program_bytes, &program);
	*copy = (struct st_scan){.node = s->node,
	    .arena = a,
	    .m = m,
	    .catalog = s->catalog,
	    .table = s->table,
	    .index = s->index,
	    .gids = s->gids,
	    .ranged = s->ranged,
	    .n_walks = s->n_walks,
	    .asked = s->asked,
	    .among = s->among,
	    .n_among = s->n_among,
	    .owned = s->owned,
	    .n_owned = s->n_owned,
	    .bounded = s->bounded,
	    .listed = s->listed,
	    .program = program,
	    .as_of = s->as_of,
	    .pooled = true};
	if (!e && s->sides)
		copy->sides = ex_sides_share(a, s->sides, program);
	if (!e)
		e = st_scan_open(copy, s->catalog, &why);
	ASSERT(!e && !why); /* it has succeeded for s */
	copy->entries = st_entry_reader_new(copy);
	st_scan_begin(copy, a);
	if (program)
		st_scan_program_begin(copy);
	return copy;
}
