/* Joins a scanned row to the rows of another table that lie in the same group,
 * within the same engine transaction.
 *
 * A page can only end between two scanned rows. So a row with too many matches
 * is sent as it is, and the gateway joins it. */
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "cluster/shard_walk.h"
#include "expr/record/stored.h"
#include "storage/read/scan_int.h"
#include "storage/serving/lost_rows.h"

#define MATCHES_MAX     4096u
#define MATCH_BYTES_MAX (256u << 10)
/* So many steps of a cursor cost less than a seek. */
#define STEPS_MAX 6u

struct st_scan_join {
	const struct cl_table *table;
	const struct ex_reader *reader;
	const struct ex_filter *cond; /* or NULL */
	uint32_t width;               /* of a joined row */
	bool by_slot;                 /* both tables are hashed */
};

/* A cursor on the joined table, which the end of the slice closes. */
struct st_scan_matcher {
	struct kv_cur *cur;
	struct str key, value;
	bool live;
	struct buf passed; /* it has passed no key above this prefix */
};

struct matches {
	struct cl_row *rows;
	uint32_t n, cap;
	bool too_many;
};

struct err *
st_scan_join_refused(struct arena *a)
{
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "the tables cannot be joined at this node");
}

struct err *
st_scan_join_open(struct st_scan *s, const struct cl_catalog *c)
{
	const struct ex_program_join *j = &s->program->join;
	const struct cl_table *t = cl_catalog_table(c, j->table);
	const uint32_t *types = s->wanted.types + s->wanted.n;
	struct st_scan_join *out = NEW(s->arena, struct st_scan_join);

	if (!t || t->open || t->series.window_us ||
	    s->table->series.window_us || t->placement != s->m->placement ||
	    cl_table_placing(t) != cl_table_placing(s->table) ||
	    j->n_prefix < cl_table_placing(t))
		return st_scan_join_refused(s->arena);
	for (uint32_t i = 0; i < j->n_columns; i++) {
		const struct cl_column *col =
		    cl_table_column_id(t, j->columns[i]);

		if (!col || (types[i] && types[i] != col->type))
			return st_scan_join_refused(s->arena);
	}
	out->table = t;
	out->by_slot = !t->ordered && !s->table->ordered;
	out->reader = ex_reader_new(s->arena, ex_table_unconverted(s->arena, t),
	    j->columns, j->n_columns, types);
	out->cond = j->cond ? ex_filter_new(s->arena, j->cond) : NULL;
	out->width = s->wanted.n + j->n_columns;
	s->join = out;
	return NULL;
}

static bool
has_joined_table(
    const struct st_scan *s, const struct st_group *g, const struct cl_table *t)
{
	return !st_group_left(g, t->id) &&
	       !st_is_lost(g->node, g->gid, t->id) &&
	       (t->ordered || !s->table->ordered ||
		   cl_span_covers(st_group_span(g), CL_SPAN_ALL));
}

/* Shards that are only frozen are waited for, since a join at the gateway costs
 * far more. */
struct err *
st_scan_join_check(
    const struct st_scan *s, const struct st_serving *on, uint8_t *reason)
{
	const struct cl_catalog *c = s->node->catalog.snap;
	const struct cl_table *t = cl_catalog_table(c, s->join->table->id);

	for (size_t i = 0; i < on->n; i++)
		if (!t || !has_joined_table(s, on->groups[i], t))
			return st_scan_join_refused(s->arena);
	if (t && t->ordered && !mutate("joined_shards_unchecked"))
		*reason = (uint8_t)st_scan_check_shards(s, on, t->id);
	if (*reason &&
	    !cl_tables_are_aligned(
		c, cl_catalog_placement(c, s->m->placement), s->table, t))
		return st_scan_join_refused(s->arena);
	return NULL;
}

/* A scan by primary key asks for rising prefixes, as a merge join does. */
static struct st_scan_matcher *
move_to(struct st_scan *s, struct kv *kv, struct str prefix)
{
	struct st_scan_matcher *c = s->matcher;
	bool rising;

	if (!c) {
		c = s->matcher = NEW(s->slice, struct st_scan_matcher);
		c->cur = kv_open(kv, KV_ROWS);
		buf_init(&c->passed, s->slice);
	}
	rising = !s->index && c->passed.len &&
		 cl_key_cmp(buf_view(&c->passed), prefix) < 0;
	c->passed.len = 0;
	for (uint32_t i = 0; rising && c->live && i < STEPS_MAX; i++) {
		if (cl_key_cmp(c->key, prefix) >= 0)
			return c;
		c->live = kv_next(c->cur, &c->key, &c->value);
	}
	c->live = kv_seek(c->cur, prefix, &c->key, &c->value);
	return c;
}

/* Copies the live rows whose keys begin with the prefix. */
static struct err *
find_matches(
    struct st_scan *s, struct kv *kv, struct str prefix, struct matches *m)
{
	struct st_scan_matcher *c = move_to(s, kv, prefix);
	struct cl_row_head h = {0};
	size_t bytes = 0, seen = 0;
	bool sound = true;

	for (; c->live && st_scan_same_walk(s, c->key, prefix) &&
	       str_has_prefix(str_skip(c->key, CL_KEY_PREFIX),
		   str_skip(prefix, CL_KEY_PREFIX));
	     c->live = kv_next(c->cur, &c->key, &c->value)) {
		struct str key = c->key, value = c->value;

		sound = cl_row_head(value, &h);
		bytes += key.len + value.len;
		m->too_many = ++seen > MATCHES_MAX || bytes > MATCH_BYTES_MAX;
		if (!sound || m->too_many)
			break;
		/* A row of another slot matches only if the prefix is not of
		 * the outer row's partition. */
		if (h.flags & CL_ROW_TOMBSTONE ||
		    (s->join->by_slot &&
			cl_key_slot_of(key) != cl_key_slot_of(prefix)))
			continue;
		m->rows =
		    arena_more(s->row, m->rows, m->n, &m->cap, sizeof *m->rows);
		m->rows[m->n++] = (struct cl_row){
		    arena_str(s->row, str_skip(key, CL_KEY_PREFIX)),
		    arena_str(s->row, value)};
	}
	buf_str(&c->passed, prefix);
	s->scanned += seen;
	return sound
		   ? NULL
		   : ERR(s->row, ERRCODE_DATA_CORRUPTED,
			 "a row of table %u is malformed", s->join->table->id);
}

static struct err *
join_matches(struct st_scan *s, const struct matches *m)
{
	const struct st_scan_join *j = s->join;
	struct ex_ctx ctx = {
	    .arena = s->row, .env = s->env, .row = s->vals, .n_row = j->width};
	struct val *inner = s->vals + s->wanted.n;
	bool any = false;

	for (uint32_t i = 0; i < m->n && s->bytes <= ST_SCAN_BYTES_MAX; i++) {
		bool yes = true;

		TRY(ex_reader_read(j->reader, s->row, m->rows[i].key,
		    m->rows[i].value, inner));
		if (j->cond)
			TRY(ex_filter_test(j->cond, &ctx, &yes));
		if (yes)
			TRY(st_scan_program_row(s, s->vals, j->width));
		any |= yes;
	}
	if (any || !s->program->join.left)
		return NULL;
	for (uint32_t i = s->wanted.n; i < j->width; i++)
		s->vals[i] = val_null(s->wanted.types[i]);
	return st_scan_program_row(s, s->vals, j->width);
}

struct err *
st_scan_join(struct st_scan *s, struct kv *kv, const struct st_scan_found *f)
{
	struct ex_ctx ctx = {.arena = s->row,
	    .env = s->env,
	    .row = s->vals,
	    .n_row = s->wanted.n};
	struct matches m = {0};
	struct buf prefix;
	bool null;

	buf_init(&prefix, s->row);
	cl_key_prefix(&prefix, s->join->table->id, cl_key_slot_of(f->key));
	TRY(ex_program_prefix(&s->program->join, &ctx, &prefix, &null));
	m.too_many =
	    s->bytes >= ST_SCAN_BYTES_MAX / 2 || s->n_rows >= ST_SCAN_ROWS_FULL;
	/* Only these keys of the joined table have been waited for. */
	m.too_many |= !null && !st_scan_owns(s,
				   str_skip(buf_view(&prefix), CL_KEY_PREFIX));
	if (!null && !m.too_many)
		TRY(find_matches(s, kv, buf_view(&prefix), &m));
	if (!m.too_many)
		return join_matches(s, &m);
	if (!st_scan_is_dry(s))
		st_scan_add(s, st_scan_page_row(s, s->job, f));
	return NULL;
}
