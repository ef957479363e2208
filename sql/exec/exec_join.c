/* The hash join, and the lookup join as a hash join for each batch.
 *
 * A *pass* joins some outer rows with a table of inner rows. A hash join has
 * one pass. A lookup join has one for each batch of outer rows, and reads only
 * the inner rows with their keys. A table that exceeds work_mem sends both
 * sides of its pass to partitions on disk; each partition then gets one pass
 * for each piece of its inner rows that fits in memory. A batch needs no disk:
 * it gets one pass for each piece of its partners, as they arrive. */
#include <math.h>

#include "sql/exec/build.h"
#include "sql/exec/join_index.h"
#include "sql/exec/join_lookup.h"
#include "sql/exec/rescan.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/estimate.h"
#include "sql/plan/scan.h"

#define PARTITIONS       32u
#define FIRST_PIECE_ROWS 64u /* at least, if the rest may not be needed */
/* So many values beyond the estimate are looked up without asking their cost.
 */
#define VALUES_SLACK 16

struct batch {
	struct arena *arena;
	struct val **rows;
	uint32_t n, at, size;
	struct val *resume; /* the outer node's last row, as it left it */
	double spent;       /* on all batches */
};

/* The reading of a batch's partners. */
struct partners {
	struct sql_exec *run; /* NULL: all have been read */
	struct sql_node *node;
	bool in_pieces;
	size_t piece_rows;
	size_t keys;        /* a table with so many keys is complete */
	struct val *resume; /* the node's last row */
	uint8_t
	    *matched; /* a bit for each outer row; NULL: there is one piece */
	uint32_t n_matched;
};

struct partitions {
	struct sql_store *inner[PARTITIONS], *outer[PARTITIONS];
	uint32_t n, at;
	struct sql_reader *inner_reader, *outer_reader;
	uint8_t *matched; /* a bit for each outer row of the partition */
	bool last_piece;
};

enum phase { NEXT_PASS, NEXT_OUTER, MATCHES, UNMATCHED_INNER, DONE };

struct join {
	struct sql_node node;
	struct sql_join_spec spec;
	enum phase phase;
	struct sql_join_table table;
	struct sql_join_index *index; /* of the table, with spec.by_terms */
	struct batch batch;
	struct partners partners;
	struct arena *spill_arena;
	struct partitions *spilled; /* NULL: the pass is in memory */
	bool whole;                 /* the inner side is read without lookups */
	bool outer_done;            /* the outer node has ended */
	bool pending; /* the base row has an outer row that is still to join */
	bool matched;
	bool outer_once, inner_once; /* one match settles a row of that side */
	size_t n_settled;            /* rows of the table, with inner_once */
	bool one_per_key;            /* further inner rows change nothing */
	/* The next and the last row with the key of the outer row. */
	struct sql_join_row *at, *last;
	size_t
	    checked; /* the table's bytes when it was last within its limits */
	struct buf key;
	struct val *key_vals;
	struct val *row; /* room for the columns of either side */
};

/* ---- the table ---- */

/* Computes the key of a side; *null if it has a NULL, which equals nothing. */
static inline struct err *
key_of(struct join *j, const struct sql_side *side, struct sql_hashed_key *key,
    bool *null)
{
	const struct sql_join_spec *s = &j->spec;
	const struct val *v = j->key_vals;
	struct ex_ctx ctx;

	if (s->n_keys == 1 && side->keys[0]->node == EX_COLUMN) {
		v = &s->flat[side->keys[0]->u.col];
		*key = (struct sql_hashed_key){0};
		*null = v->null;
		if (!*null && !sql_hashes_as_int(v->type))
			return sql_hash_values(&j->key, v, 1, key);
		key->hash = *null ? 0 : sql_hash_int((uint64_t)v->u.i);
		return NULL;
	}
	ctx = sql_ctx(j->node.x, j->node.scratch, s->flat, s->query->width);
	arena_reset(j->node.scratch);
	*key = (struct sql_hashed_key){0};
	*null = false;
	for (uint32_t i = 0; i < s->n_keys && !*null; i++) {
		if (side->keys[i]->node == EX_COLUMN)
			j->key_vals[i] = s->flat[side->keys[i]->u.col];
		else
			TRY(ex_eval(&ctx, side->keys[i], &j->key_vals[i]));
		*null = v[i].null;
	}
	return *null ? NULL : sql_hash_values(&j->key, v, s->n_keys, key);
}

static void
table_reset(struct join *j)
{
	arena_reset(j->table.arena);
	sql_join_table_init(&j->table, j->table.arena, j->spec.inner.n);
	if (j->spec.by_terms)
		j->index =
		    sql_join_index_new(j->table.arena, &j->node, &j->spec);
	j->checked = j->n_settled = 0;
}

/* Adds the inner row in the base row; *full if the table should spill now. */
static struct err *
table_add(struct join *j, bool *full)
{
	const struct sql_join_spec *s = &j->spec;
	struct sql_join_table *t = &j->table;
	struct sql_hashed_key key = {0};
	struct sql_temp *temp;
	bool null = false;

	*full = false;
	if (!j->index)
		TRY(key_of(j, &s->inner, &key, &null));
	if (null ? !s->keeps_inner
		 : j->one_per_key && sql_join_table_find(t, &key)->last)
		return NULL;
	sql_side_save(&s->inner, s->flat, j->row);
	sql_join_table_add(t, null || j->index ? NULL : &key, j->row);
	if (j->index)
		TRY(sql_join_index_add(j->index, t->last));
	if (arena_bytes(t->arena) == j->checked)
		return NULL;
	j->checked = arena_bytes(t->arena);
	temp = sql_temp_of(j->node.x);
	if (j->partners.in_pieces)
		*full = j->checked > sql_temp_work_mem(temp);
	else if (!s->in_order)
		*full = sql_temp_should_spill(
		    temp, j->checked / SQL_HASH_MEM_FACTOR);
	return sql_temp_check(temp, t->arena);
}

/* ---- outer rows ---- */

static struct err *
open_outer(struct join *j, struct expr *const *filters, uint32_t n)
{
	const struct sql_join_spec *s = &j->spec;
	struct sql_plan_node *plan;

	TRY(sql_plan_outer(s, filters, n, &plan));
	return sql_side_node(
	    j->node.x, s, s->path->outer->rels, plan, &j->node.left);
}

static struct err *
pull_outer(struct join *j, bool *more)
{
	*more = j->pending;
	j->pending = false;
	if (*more || j->outer_done)
		return NULL;
	j->node.left->wanted = j->node.wanted;
	TRY(sql_pull_side(&j->spec, &j->spec.outer, j->node.left, more));
	j->outer_done = !*more;
	return NULL;
}

/* Returns the rows of the batch, then those of the node if the inner side is
 * whole. The node expects its last row to be in place when it is pulled. */
static struct err *
next_unspilled(struct join *j, bool *more)
{
	struct batch *b = &j->batch;

	*more = b->at < b->n;
	if (*more) {
		sql_side_load(&j->spec.outer, b->rows[b->at++], j->spec.flat);
		return NULL;
	}
	if (j->partners.run && j->partners.in_pieces)
		return NULL;
	if (b->n)
		sql_side_load(&j->spec.outer, b->resume, j->spec.flat);
	b->n = b->at = 0;
	return j->whole ? pull_outer(j, more) : NULL;
}

static struct err *
next_outer(struct join *j, bool *more)
{
	struct val *row;

	if (!j->spilled)
		return next_unspilled(j, more);
	TRY(sql_reader_next(j->spilled->outer_reader, &row));
	*more = row != NULL;
	if (row)
		sql_side_load(&j->spec.outer, row, j->spec.flat);
	return NULL;
}

/* ---- partitions ---- */

/* Writes the row that one side has in the base row to its partition. */
static struct err *
spill_row(struct join *j, const struct sql_side *side, struct sql_store **to)
{
	struct sql_hashed_key key;
	bool null;

	TRY(sql_tick(j->node.x));
	TRY(key_of(j, side, &key, &null));
	/* The table of a partition uses the low bits. */
	to += (key.hash >> 48) % j->spilled->n;
	if (!*to)
		*to = sql_store_on_disk(
		    sql_temp_of(j->node.x), j->spill_arena, side->n);
	sql_side_save(side, j->spec.flat, j->row);
	return sql_store_add(*to, j->row);
}

/* Moves the table, the rest of `inner` and the outer rows of the pass to disk.
 */
static struct err *
spill(struct join *j, struct sql_node *inner)
{
	const struct sql_join_spec *s = &j->spec;
	struct partitions *p;
	struct val *resume;
	bool more = true;

	if (!j->spill_arena)
		j->spill_arena = arena_new(j->node.x->work, "join partitions");
	p = NEW(j->spill_arena, struct partitions);
	resume = NEW_N(j->spill_arena, struct val, s->inner.n + 1);
	p->n = s->n_keys ? PARTITIONS : 1;
	j->spilled = p;
	sql_side_save(&s->inner, s->flat, resume);
	for (const struct sql_join_row *k = j->table.first; k; k = k->next) {
		sql_side_load(&s->inner, k->vals, s->flat);
		TRY(spill_row(j, &s->inner, p->inner));
	}
	sql_side_load(&s->inner, resume, s->flat);
	table_reset(j);
	for (;;) {
		TRY(sql_pull_side(s, &s->inner, inner, &more));
		if (!more)
			break;
		TRY(spill_row(j, &s->inner, p->inner));
	}
	for (uint32_t i = 0; i < p->n; i++)
		if (p->inner[i])
			TRY(sql_store_flush(p->inner[i]));
	if (s->filters_outer)
		TRY(open_outer(j, NULL, 0));
	for (;;) {
		TRY(next_unspilled(j, &more));
		if (!more)
			return NULL;
		TRY(spill_row(j, &s->outer, p->outer));
	}
}

static void
open_partition(struct join *j)
{
	struct partitions *p = j->spilled;
	struct sql_temp *temp = sql_temp_of(j->node.x);

	if (!p->inner[p->at])
		p->inner[p->at] = sql_store_new(temp, j->spill_arena, 0);
	if (!p->outer[p->at])
		p->outer[p->at] = sql_store_new(temp, j->spill_arena, 0);
	p->inner_reader = sql_reader_new(p->inner[p->at]);
	p->outer_reader = sql_reader_new(p->outer[p->at]);
	p->matched = arena_alloc(
	    j->spill_arena, sql_store_count(p->outer[p->at]) / 8 + 1);
}

/* Loads the next piece of inner rows; j->spilled is NULL if none is left. */
static struct err *
load_piece(struct join *j)
{
	struct partitions *p = j->spilled;
	struct val *row;
	bool full;

	if (p->last_piece) {
		sql_store_free(p->inner[p->at]);
		sql_store_free(p->outer[p->at++]);
		p->inner_reader = NULL;
	}
	if (p->at == p->n) {
		arena_reset(j->spill_arena);
		j->spilled = NULL;
		return NULL;
	}
	if (!p->inner_reader)
		open_partition(j);
	sql_reader_seek(p->outer_reader, 0);
	table_reset(j);
	do {
		TRY(sql_tick(j->node.x));
		TRY(sql_reader_next(p->inner_reader, &row));
		p->last_piece = !row;
		if (!row)
			break;
		sql_side_load(&j->spec.inner, row, j->spec.flat);
		TRY(table_add(j, &full));
	} while (!full);
	return NULL;
}

/* ---- building ---- */

static struct err *
build(struct join *j, struct sql_node *inner)
{
	bool more, full = false;

	while (!full) {
		TRY(sql_pull_side(&j->spec, &j->spec.inner, inner, &more));
		if (!more)
			return NULL;
		TRY(table_add(j, &full));
	}
	TRY(spill(j, inner));
	return load_piece(j);
}

static struct err *
build_whole(struct join *j)
{
	j->whole = true;
	return build(j, j->node.right);
}

static struct err *
build_with_key_filters(struct join *j)
{
	const struct sql_join_spec *s = &j->spec;
	struct expr **conds = NEW_N(j->node.x->arena, struct expr *, s->n_keys);
	uint32_t n = 0;

	TRY(build_whole(j));
	if (j->spilled || !j->table.first)
		return NULL;
	for (uint32_t i = 0; i < s->n_keys; i++) {
		TRY(sql_key_filter(
		    &j->node, s, &j->table, i, s->filter_max[i], &conds[n]));
		n += conds[n] != NULL;
	}
	return open_outer(j, conds, n);
}

/* Whether reading ahead on the outer side would lock rows. */
static bool
outer_locks(const struct sql_join_spec *s)
{
	for (uint32_t i = 0; i < s->query->n_rels; i++) {
		const struct sql_rel *r = s->query->rels[i];
		const struct sql_query *q =
		    r->kind == SQL_REL_CTE ? r->with->query : r->query;

		if (q && s->path->outer->rels & sql_rel_bit(s->query, r) &&
		    sql_query_locks(q))
			return true;
	}
	return false;
}

static struct err *
fill_batch(struct join *j, struct sql_sought *sought)
{
	const struct sql_side *side = &j->spec.outer;
	size_t work_mem = sql_temp_work_mem(sql_temp_of(j->node.x));
	struct batch *b = &j->batch;
	uint32_t cap = 0;
	bool more;

	if (j->node.wanted && j->node.wanted < b->size && outer_locks(&j->spec))
		b->size = (uint32_t)j->node.wanted;
	arena_reset(b->arena);
	sql_sought_init(sought, j->node.x, b->arena, &j->spec);
	b->rows = NULL;
	do {
		TRY(pull_outer(j, &more));
		if (!more)
			break;
		sql_side_save(side, j->spec.flat, b->resume);
		b->rows =
		    arena_more(b->arena, b->rows, b->n, &cap, sizeof *b->rows);
		b->rows[b->n] =
		    arena_alloc_raw(b->arena, side->n * sizeof **b->rows);
		sql_copy_values(b->arena, b->rows[b->n++], b->resume, side->n);
		TRY(sql_sought_add(sought));
	} while (b->n < b->size && !sought->full &&
		 arena_bytes(b->arena) < work_mem);
	return NULL;
}

/* Batches grow, unless their partners must fit in memory and nearly fill it.
 */
static void
size_next_batch(struct join *j)
{
	double room = (double)sql_temp_work_mem(sql_temp_of(j->node.x));
	double growth = room / (double)arena_bytes(j->table.arena);
	struct batch *b = &j->batch;

	b->size = (uint32_t)fmin(SQL_LOOKUP_BATCH,
	    fmax(1, b->size * (j->partners.in_pieces ? 4 : fmin(4, growth))));
}

/* Decides whether to read the inner side whole instead of looking up a batch.
 */
static struct err *
weigh_batch(
    struct join *j, struct sql_exec *run, const struct sql_sought *sought)
{
	const struct sql_join_spec *s = &j->spec;
	double cost = 0;

	j->whole = sought->everything || (!s->looks_up && !j->outer_done);
	if (j->whole || isinf(s->budget) ||
	    (s->looks_up && j->outer_done && j->batch.spent == 0 &&
		j->batch.n <= 2 * s->expected_rows + VALUES_SLACK))
		return NULL;
	TRY(sql_price_batch(s, run, sought->n_values, &cost));
	j->batch.spent += cost;
	j->whole = j->batch.spent >= s->budget;
	return NULL;
}

static struct err *
end_partners(struct join *j, struct err *e)
{
	struct partners *p = &j->partners;
	struct sql_exec *run = p->run;

	/* The price knows neither the width of ranges nor skewed keys. */
	if (run && p->node)
		j->batch.spent += SQL_COST_ROW_SENT * (double)p->node->rows;
	p->run = NULL;
	return sql_nested_end(run, p->node, &j->node.right, e);
}

static void
join_close(struct sql_node *n)
{
	end_partners((struct join *)(void *)n, NULL);
}

/* Reads the next piece of partners into the empty table. */
static struct err *
read_piece(struct join *j)
{
	const struct sql_join_spec *s = &j->spec;
	struct partners *p = &j->partners;
	bool more = !j->outer_once || p->n_matched < j->batch.n, full = false;
	struct err *e = NULL;

	j->batch.at = 0;
	if (p->resume)
		sql_side_load(&s->inner, p->resume, s->flat);
	while (!e && more && !full && j->table.n_rows < p->piece_rows) {
		e = sql_pull_side(s, &s->inner, p->node, &more);
		if (!e && more)
			e = table_add(j, &full);
		more &= j->table.n_keys < p->keys;
	}
	if (e || !more)
		return end_partners(j, e);
	if (!p->resume) {
		p->resume = NEW_N(j->batch.arena, struct val, s->inner.n + 1);
		p->matched = arena_alloc(j->batch.arena, j->batch.n / 8 + 1);
	}
	sql_side_save(&s->inner, s->flat, p->resume);
	p->piece_rows = 4 * j->table.n_rows;
	return NULL;
}

static struct err *
plan_partners(struct join *j, const struct sql_sought *sought)
{
	const struct sql_join_spec *s = &j->spec;
	struct partners *p = &j->partners;
	struct sql_plan_node *plan;
	struct expr *cond;

	TRY(weigh_batch(j, p->run, sought));
	if (j->whole && !s->looks_up)
		return NULL;
	if (!s->looks_up)
		j->node.right = NULL;
	if (j->whole == s->looks_up && p->run->plan->explain)
		sql_node_prop(&j->node, "Switched To",
		    j->whole ? "reading all rows" : "a lookup");
	cond = j->whole ? NULL : sql_sought_condition(sought, p->run);
	TRY(sql_plan_inner(s, p->run, cond, &plan));
	p->in_pieces = cond && (!s->in_order || s->any_order || j->outer_once ||
				   j->batch.n == 1);
	p->piece_rows = s->in_order || j->outer_once
			    ? FIRST_PIECE_ROWS + 4 * j->batch.n
			    : SIZE_MAX;
	p->keys = j->one_per_key && s->n_keys == 1 && sql_is_scan_plan(plan)
		      ? sought->n_values
		      : SIZE_MAX;
	if (p->in_pieces && s->in_order && j->batch.n <= VALUES_SLACK &&
	    sql_is_scan_plan(plan) && !s->query->n_locked)
		sql_scan_expect_few(plan);
	return sql_side_node(p->run, s, s->path->inner->rels, plan, &p->node);
}

/* Builds the first table for the next batch of a lookup join. */
static struct err *
look_up(struct join *j)
{
	struct partners *p = &j->partners;
	struct sql_sought sought;
	struct err *e;

	*p = (struct partners){0};
	TRY(fill_batch(j, &sought));
	if (!sought.n_values && !sought.everything)
		return NULL;
	p->run = sql_nested_open(j->node.x, NULL, NULL);
	e = plan_partners(j, &sought);
	if (!e && p->in_pieces)
		return read_piece(j);
	return end_partners(
	    j, e ? e : build(j, p->node ? p->node : j->node.right));
}

static struct err *
next_pass(struct join *j)
{
	const struct sql_join_spec *s = &j->spec;
	bool more;

	j->phase = NEXT_OUTER;
	if (j->spilled)
		TRY(load_piece(j));
	if (j->spilled)
		return NULL;
	if (j->partners.run) {
		table_reset(j);
		return read_piece(j);
	}
	if (j->whole || j->outer_done) {
		j->phase = DONE;
		return NULL;
	}
	table_reset(j);
	if (s->may_look_up) {
		TRY(look_up(j));
		size_next_batch(j);
	} else if (s->filters_outer) {
		TRY(build_with_key_filters(j));
	} else {
		/* Without outer rows the inner side need not be read. */
		TRY(pull_outer(j, &more));
		j->pending = more;
		if (more || s->keeps_inner)
			TRY(build_whole(j));
	}
	if (j->whole && !j->spilled && !j->table.first &&
	    sql_drops_outer(s->kind, s->keeps_inner))
		j->phase = DONE;
	return NULL;
}

/* ---- probing ---- */

static bool
has_pieces(const struct join *j)
{
	return j->spilled || j->partners.matched;
}

/* Returns the byte and the bit that say whether the outer row had a match in an
 * earlier piece. */
static uint8_t *
matched_bit(struct join *j, uint8_t *bit)
{
	const struct partitions *p = j->spilled;
	uint64_t i =
	    (p ? sql_reader_position(p->outer_reader) : j->batch.at) - 1;

	*bit = (uint8_t)(1u << i % 8);
	return (p ? p->matched : j->partners.matched) + i / 8;
}

/* To keep its order, a semi join returns rows only with the last piece. */
static bool
defers_matches(const struct join *j)
{
	return j->partners.matched && j->spec.kind == SQL_FROM_SEMI &&
	       j->spec.in_order && !j->spec.any_order;
}

/* Whether the outer row is returned alone, after its last candidate. */
static bool
returns_alone(const struct join *j)
{
	if (j->spilled ? !j->spilled->last_piece : j->partners.run != NULL)
		return false;
	return j->matched ? defers_matches(j)
			  : !sql_drops_outer(j->spec.kind, j->spec.keeps_inner);
}

static struct err *
find_key(struct join *j)
{
	struct sql_hashed_key key;
	bool null;

	TRY(key_of(j, &j->spec.outer, &key, &null));
	j->last = null ? NULL : sql_join_table_find(&j->table, &key)->last;
	j->at = j->last ? j->last->same_key : NULL;
	/* Settled rows leave the list, so that later probes do not visit them.
	 */
	while (j->inner_once && j->at != j->last && j->at->matched)
		j->at = j->last->same_key = j->at->same_key;
	return NULL;
}

static struct err *
start_outer(struct join *j)
{
	const struct sql_join_spec *s = &j->spec;
	uint8_t bit;
	bool more;

	/* No further outer row can change the result. */
	if (j->n_settled && j->n_settled == j->table.n_rows && j->whole &&
	    !j->spilled) {
		j->phase = DONE;
		return NULL;
	}
	TRY(next_outer(j, &more));
	if (!more) {
		j->phase = UNMATCHED_INNER;
		j->at = s->keeps_inner && s->kind != SQL_FROM_SEMI
			    ? j->table.first
			    : NULL;
		return NULL;
	}
	j->matched = has_pieces(j) && (*matched_bit(j, &bit) & bit);
	j->phase = MATCHES;
	return j->index ? sql_join_index_probe(j->index) : find_key(j);
}

static struct sql_join_row *
next_candidate(struct join *j, bool *passes)
{
	struct sql_join_row *row = j->at;

	if (j->outer_once && j->matched)
		return NULL;
	if (j->index)
		return sql_join_index_next(j->index, passes);
	j->at = row && row != j->last ? row->same_key : NULL;
	return row;
}

static struct err *
test(struct join *j, const struct expr *cond, bool *holds)
{
	struct ex_ctx ctx = sql_ctx(
	    j->node.x, j->node.scratch, j->spec.flat, j->spec.query->width);

	arena_reset(j->node.scratch);
	return ex_test(&ctx, cond, holds);
}

/* Tries one inner row against the outer row; *emit if a row results. */
static struct err *
try_match(struct join *j, bool *emit)
{
	const struct sql_join_spec *s = &j->spec;
	bool passes = false;
	struct sql_join_row *k = next_candidate(j, &passes);
	uint8_t bit, *byte;

	if (!k) {
		j->phase = NEXT_OUTER;
		*emit = returns_alone(j);
		if (*emit)
			sql_side_load(&s->inner, NULL, s->flat);
		return NULL;
	}
	if (j->inner_once && k->matched)
		return NULL;
	sql_side_load(&s->inner, k->vals, s->flat);
	*emit = true;
	if (s->key_cond)
		TRY(test(j, s->key_cond, emit));
	if (s->cond && *emit && !passes)
		TRY(test(j, s->cond, emit));
	if (!*emit)
		return NULL;
	if (has_pieces(j)) {
		byte = matched_bit(j, &bit);
		*byte |= bit;
		j->partners.n_matched += !j->matched;
	}
	j->matched = k->matched = true;
	j->n_settled += j->inner_once;
	*emit = s->kind != SQL_FROM_ANTI && !defers_matches(j);
	if (*emit && !j->index && !j->at)
		j->phase = NEXT_OUTER;
	return NULL;
}

static bool
next_unmatched_inner(struct join *j)
{
	const struct sql_join_row *k = j->at;

	if (!k) {
		j->phase = NEXT_PASS;
		return false;
	}
	j->at = k->next;
	if (k->matched)
		return false;
	sql_side_load(&j->spec.outer, NULL, j->spec.flat);
	sql_side_load(&j->spec.inner, k->vals, j->spec.flat);
	return true;
}

static struct err *
join_next(struct sql_node *n, struct val **row)
{
	struct join *j = (struct join *)(void *)n;
	bool emit = false;

	*row = NULL;
	while (!emit) {
		TRY(sql_tick(n->x));
		switch (j->phase) {
		case NEXT_PASS:
			TRY(sql_check_stack(n->x->arena, 0));
			TRY(next_pass(j));
			break;
		case NEXT_OUTER:
			TRY(start_outer(j));
			if (j->phase != MATCHES)
				break;
			/* FALLTHROUGH */
		case MATCHES:
			TRY(try_match(j, &emit));
			break;
		case UNMATCHED_INNER:
			emit = next_unmatched_inner(j);
			break;
		case DONE:
			return NULL;
		}
	}
	*row = j->spec.flat;
	return NULL;
}

/* A table of the whole inner side is kept. Lookups get a new budget, because
 * batch/read_ahead.c weighs those of all iterations. */
bool
sql_join_rescan(struct sql_node *n)
{
	struct join *j = (struct join *)(void *)n;

	if (n->next != join_next || !j->outer_done || j->spill_arena ||
	    j->spec.keeps_inner || j->spec.filters_outer ||
	    !(j->whole || j->spec.looks_up))
		return false;
	j->phase = j->whole ? NEXT_OUTER : NEXT_PASS;
	j->outer_done = false;
	j->batch.spent = 0;
	return true;
}

struct err *
sql_build_join(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_join_spec *spec = plan->u.join;
	struct join *j = sql_node_new(x, sizeof *j, "Join", join_next);
	bool once = spec->kind == SQL_FROM_SEMI || spec->kind == SQL_FROM_ANTI;

	ASSERT(
	    !spec->may_look_up || (!spec->keeps_inner && !spec->filters_outer));
	ASSERT(spec->arms.n || (!spec->may_look_up && !spec->by_terms));
	*out = &j->node;
	j->node.close = join_close;
	j->spec = *spec;
	j->outer_once = once && !spec->keeps_inner;
	j->inner_once = once && spec->keeps_inner;
	j->one_per_key = j->outer_once && !spec->cond && !spec->by_terms;
	j->table.arena = arena_new(x->work, "join");
	if (spec->may_look_up)
		j->batch.arena = arena_new(x->work, "join batch");
	j->batch.size = spec->first_batch;
	j->batch.resume = NEW_N(x->arena, struct val, spec->outer.n + 1);
	j->row = NEW_N(x->arena, struct val, spec->outer.n + spec->inner.n + 1);
	j->key_vals = NEW_N(x->arena, struct val, spec->n_keys + 1);
	buf_init(&j->key, x->arena);
	sql_explain_join(&j->node, spec);
	if (plan->left)
		TRY(sql_side_node(x, spec, spec->path->outer->rels, plan->left,
		    &j->node.left));
	return plan->right ? sql_side_node(x, spec, spec->path->inner->rels,
				 plan->right, &j->node.right)
			   : NULL;
}
