/* The hash join, and the lookup join as a hash join for each batch.
 *
 * A *pass* joins some outer rows with a table of inner rows. A hash join has
 * one pass. A lookup join has one for each batch of outer rows, and reads only
 * the inner rows with their keys. A table that exceeds work_mem sends both
 * sides of its pass to partitions on disk; each partition then gets one pass
 * for each piece of its inner rows that fits in memory. */
#include "sql/exec/join.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/condition.h"

#define PARTITIONS 32u
/* Lookups on several columns ask for all combinations of their values. */
#define COMBINATIONS_MAX 4096.0

struct kept {
	struct kept *same_key, *next;
	bool matched;
	struct val vals[];
};

struct chain {
	struct kept *first, *last;
};

struct table {
	struct arena *arena;
	struct map *chains;
	struct kept *first, *last;
};

struct batch {
	struct arena *arena;
	struct val **rows;
	uint32_t n, at, size;
	struct val *resume; /* the outer node's last row, as it left it */
	double lookups;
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
	struct table table;
	struct batch batch;
	struct arena *spill_arena;
	struct partitions *spilled; /* NULL: the pass is in memory */
	bool whole;                 /* the inner side is read without lookups */
	bool outer_done;            /* the outer node has ended */
	bool pending; /* the base row has an outer row that is still to join */
	bool matched;
	struct kept *at;
	struct buf key;
	struct val *row; /* room for the columns of either side */
};

/* ---- the table ---- */

static void
table_reset(struct table *t)
{
	arena_reset(t->arena);
	t->chains = map_new(t->arena);
	t->first = t->last = NULL;
}

/* Adds the inner row in the base row. A NULL key equals nothing. */
static struct err *
table_add(struct join *j)
{
	const struct sql_side *side = &j->spec.inner;
	struct table *t = &j->table;
	struct chain *c;
	struct kept *k;
	bool null;

	TRY(sql_side_key(&j->spec, side, &j->node, &j->key, &null));
	if (null && !j->spec.keeps_inner)
		return NULL;
	k = arena_alloc(t->arena, sizeof *k + side->n * sizeof *k->vals);
	for (uint32_t i = 0; i < side->n; i++)
		k->vals[i] = val_copy(t->arena, j->spec.flat[side->cols[i]]);
	*(t->last ? &t->last->next : &t->first) = k;
	t->last = k;
	if (!null) {
		c = map_get(t->chains, buf_view(&j->key));
		if (!c)
			map_put(t->chains, buf_view(&j->key),
			    c = NEW(t->arena, struct chain));
		*(c->last ? &c->last->same_key : &c->first) = k;
		c->last = k;
	}
	return sql_temp_check(sql_temp_of(j->node.x), t->arena);
}

static bool
table_is_full(struct join *j)
{
	return !j->spec.in_order &&
	       sql_temp_should_spill(
		   sql_temp_of(j->node.x), arena_bytes(j->table.arena));
}

/* ---- outer rows ---- */

static struct err *
pull_outer(struct join *j, bool *more)
{
	*more = j->pending;
	j->pending = false;
	if (*more || j->outer_done)
		return NULL;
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
	uint32_t hash = 0;
	bool null;

	TRY(sql_tick(j->node.x));
	TRY(sql_side_key(&j->spec, side, &j->node, &j->key, &null));
	for (size_t i = 0; i < j->key.len; i++)
		hash = (hash ^ j->key.p[i]) * 16777619u;
	to += (hash * 2654435761u >> 16) % j->spilled->n;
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
	struct partitions *p = NEW(j->spill_arena, struct partitions);
	struct val *resume = NEW_N(j->spill_arena, struct val, s->inner.n + 1);
	bool more = true;

	p->n = s->n_keys ? PARTITIONS : 1;
	j->spilled = p;
	sql_side_save(&s->inner, s->flat, resume);
	for (const struct kept *k = j->table.first; k; k = k->next) {
		sql_side_load(&s->inner, k->vals, s->flat);
		TRY(spill_row(j, &s->inner, p->inner));
	}
	sql_side_load(&s->inner, resume, s->flat);
	table_reset(&j->table);
	for (;;) {
		TRY(sql_pull_side(s, &s->inner, inner, &more));
		if (!more)
			break;
		TRY(spill_row(j, &s->inner, p->inner));
	}
	for (uint32_t i = 0; i < p->n; i++)
		if (p->inner[i])
			TRY(sql_store_flush(p->inner[i]));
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
	table_reset(&j->table);
	do {
		TRY(sql_tick(j->node.x));
		TRY(sql_reader_next(p->inner_reader, &row));
		p->last_piece = !row;
		if (!row)
			break;
		sql_side_load(&j->spec.inner, row, j->spec.flat);
		TRY(table_add(j));
	} while (!table_is_full(j));
	return NULL;
}

/* ---- building ---- */

static struct err *
build(struct join *j, struct sql_node *inner)
{
	bool more;

	while (!table_is_full(j)) {
		TRY(sql_pull_side(&j->spec, &j->spec.inner, inner, &more));
		if (!more)
			return NULL;
		TRY(table_add(j));
	}
	TRY(spill(j, inner));
	return load_piece(j);
}

/* The distinct values of one lookup key in a batch: key IN (args...). */
struct value_list {
	struct map *seen;
	struct expr **args;
	uint32_t n, cap;
};

static void
list_add(struct arena *a, struct value_list *l, struct expr *e)
{
	l->args = arena_more(a, l->args, l->n, &l->cap, sizeof *l->args);
	l->args[l->n++] = e;
}

/* Notes the keys of the outer row; *combinations is their number so far. */
static struct err *
note_keys(struct join *j, struct value_list *lists, double *combinations)
{
	const struct sql_join_spec *s = &j->spec;
	struct arena *a = j->batch.arena;
	struct ex_ctx ctx = sql_ctx(j->node.x, a, s->flat, s->query->width);
	struct val v;

	*combinations = 1;
	for (uint32_t i = 0; i < s->n_lookup; i++) {
		TRY(ex_eval(&ctx, s->outer.keys[i], &v));
		j->key.len = 0;
		TRY(sql_hash_key(&j->key, &v, 1));
		if (sql_value_as(s->inner.keys[i]->type, &v) &&
		    !map_get(lists[i].seen, buf_view(&j->key))) {
			map_put(lists[i].seen, buf_view(&j->key), j);
			list_add(a, &lists[i], ex_const(a, val_copy(a, v)));
		}
		*combinations *= lists[i].n - 1;
	}
	return NULL;
}

static struct err *
fill_batch(struct join *j, struct value_list *lists, double *combinations)
{
	const struct sql_side *side = &j->spec.outer;
	size_t work_mem = sql_temp_work_mem(sql_temp_of(j->node.x));
	struct batch *b = &j->batch;
	bool more;

	b->rows = NEW_N(b->arena, struct val *, b->size);
	do {
		TRY(pull_outer(j, &more));
		if (!more)
			break;
		sql_side_save(side, j->spec.flat, b->resume);
		b->rows[b->n++] = sql_row_copy(b->arena, b->resume, side->n);
		TRY(note_keys(j, lists, combinations));
	} while (b->n < b->size && *combinations < COMBINATIONS_MAX &&
		 arena_bytes(b->arena) < work_mem);
	b->size =
	    b->size < SQL_LOOKUP_BATCH / 4 ? 4 * b->size : SQL_LOOKUP_BATCH;
	return NULL;
}

/* Builds the table for the next batch of a lookup join. */
static struct err *
look_up(struct join *j)
{
	const struct sql_join_spec *s = &j->spec;
	struct arena *a = j->batch.arena;
	struct value_list *lists;
	struct sql_node *inner = NULL;
	struct expr **conds;
	struct sql_exec *run;
	double combinations = 0;
	struct err *e;

	arena_reset(a);
	lists = NEW_N(a, struct value_list, s->n_lookup);
	conds = NEW_N(a, struct expr *, s->n_lookup);
	for (uint32_t i = 0; i < s->n_lookup; i++) {
		lists[i].seen = map_new(a);
		list_add(a, &lists[i], s->inner.keys[i]);
	}
	TRY(fill_batch(j, lists, &combinations));
	if (combinations == 0)
		return NULL;
	j->batch.lookups += combinations;
	j->whole = j->batch.lookups > s->lookups_max;
	for (uint32_t i = 0; i < s->n_lookup; i++)
		conds[i] = ex_op(a, EX_IN, EX_BOOL, lists[i].args, lists[i].n);
	run = sql_nested_open(j->node.x, NULL, NULL);
	e = s->plan_inner(
	    s->arg, run, conds, j->whole ? 0 : s->n_lookup, &inner);
	if (!e)
		e = build(j, inner);
	return sql_nested_end(run, inner, &j->node.right, e);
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
	if (j->whole || j->outer_done) {
		j->phase = DONE;
		return NULL;
	}
	table_reset(&j->table);
	if (s->n_lookup) {
		TRY(look_up(j));
	} else {
		/* Without outer rows the inner side need not be read. */
		j->whole = true;
		TRY(pull_outer(j, &more));
		j->pending = more;
		if (more || s->keeps_inner)
			TRY(build(j, j->node.right));
	}
	if (j->whole && !j->spilled && !j->table.first &&
	    (s->kind == SQL_FROM_INNER || s->kind == SQL_FROM_SEMI))
		j->phase = DONE;
	return NULL;
}

/* ---- probing ---- */

/* Returns the byte and the bit that say whether the outer row had a match in an
 * earlier piece of its partition. */
static uint8_t *
matched_bit(struct join *j, uint8_t *bit)
{
	uint64_t i = sql_reader_position(j->spilled->outer_reader) - 1;

	*bit = (uint8_t)(1u << i % 8);
	return &j->spilled->matched[i / 8];
}

static struct err *
start_outer(struct join *j)
{
	const struct sql_join_spec *s = &j->spec;
	const struct chain *c;
	bool more, null;
	uint8_t bit;

	TRY(next_outer(j, &more));
	if (!more) {
		j->phase = UNMATCHED_INNER;
		j->at = s->keeps_inner ? j->table.first : NULL;
		return NULL;
	}
	TRY(sql_side_key(s, &s->outer, &j->node, &j->key, &null));
	c = null ? NULL : map_get(j->table.chains, buf_view(&j->key));
	j->at = c ? c->first : NULL;
	j->matched = j->spilled && (*matched_bit(j, &bit) & bit);
	j->phase = MATCHES;
	return NULL;
}

/* Tries one inner row against the outer row; *emit if a row results. */
static struct err *
try_match(struct join *j, bool *emit)
{
	const struct sql_join_spec *s = &j->spec;
	bool once = s->kind == SQL_FROM_SEMI || s->kind == SQL_FROM_ANTI;
	struct kept *k = j->at;
	struct ex_ctx ctx;
	uint8_t bit, *byte;

	if (!k || (once && j->matched)) {
		j->phase = NEXT_OUTER;
		*emit = !j->matched &&
			(!j->spilled || j->spilled->last_piece) &&
			(s->kind == SQL_FROM_LEFT || s->kind == SQL_FROM_ANTI);
		if (*emit)
			sql_side_load(&s->inner, NULL, s->flat);
		return NULL;
	}
	j->at = k->same_key;
	sql_side_load(&s->inner, k->vals, s->flat);
	*emit = true;
	if (s->cond) {
		arena_reset(j->node.scratch);
		ctx = sql_ctx(
		    j->node.x, j->node.scratch, s->flat, s->query->width);
		TRY(ex_test(&ctx, s->cond, emit));
	}
	if (!*emit)
		return NULL;
	j->matched = k->matched = true;
	if (j->spilled) {
		byte = matched_bit(j, &bit);
		*byte |= bit;
	}
	*emit = s->kind != SQL_FROM_ANTI;
	return NULL;
}

static bool
next_unmatched_inner(struct join *j)
{
	const struct kept *k = j->at;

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
			break;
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

/* The plan of one lookup, for EXPLAIN without ANALYZE. */
static struct err *
plan_sample(struct join *j)
{
	const struct sql_join_spec *s = &j->spec;
	struct sql_exec *x = j->node.x;
	struct expr **conds = NEW_N(x->arena, struct expr *, s->n_lookup);

	for (uint32_t i = 0; i < s->n_lookup; i++)
		conds[i] = sql_sample_condition(x, s->inner.keys[i]);
	return s->plan_inner(s->arg, x, conds, s->n_lookup, &j->node.right);
}

struct err *
sql_hash_join_node(struct sql_exec *x, struct sql_node *outer,
    const struct sql_join_spec *spec, struct sql_node **out)
{
	struct join *j = sql_node_new(x, sizeof *j, "Join", join_next);

	ASSERT(spec->n_lookup <= spec->n_keys);
	ASSERT(!spec->n_lookup || !spec->keeps_inner);
	*out = &j->node;
	j->node.left = outer;
	j->spec = *spec;
	j->table.arena = arena_new(x->work, "join");
	j->batch.arena = arena_new(x->work, "join batch");
	j->spill_arena = arena_new(x->work, "join partitions");
	j->batch.size = spec->first_batch;
	j->batch.resume = NEW_N(x->arena, struct val, spec->outer.n + 1);
	j->row = NEW_N(x->arena, struct val, spec->outer.n + spec->inner.n + 1);
	buf_init(&j->key, x->arena);
	sql_explain_join(&j->node, spec);
	if (!spec->n_lookup)
		return spec->plan_inner(spec->arg, x, NULL, 0, &j->node.right);
	return x->explain ? plan_sample(j) : NULL;
}
