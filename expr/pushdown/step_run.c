/* Runs a step within a bounded amount of memory, without files of its own.
 *
 * A join hashes as much of its first input as fits, and reads the second input
 * once for each such part. A row of the first input meets all its partners in
 * one pass, so left, semi and anti joins keep nothing between passes. Groups
 * that do not fit are divided by further bits of their hash, with one pass for
 * each part. A sort writes a run whenever its memory is full. */
#include "base/mutate.h"
#include "base/sorter.h"
#include "expr/guarded.h"
#include "expr/pushdown/filter.h"
#include "expr/pushdown/groups.h"
#include "expr/pushdown/keymap.h"
#include "expr/pushdown/sandboxed.h"
#include "expr/pushdown/step.h"

#define MOVES_PER_CALL 65536u
#define HASH_BITS_MAX  24u

struct input {
	const struct ex_program *program;
	struct ex_records records;
	bool begun, ended;
	struct val *vals;
};

struct hashed_row {
	struct hashed_row *same_key, *earlier;
	bool matched;
	struct val vals[];
};

struct output {
	struct ex_block_writer writer;
	struct arena *table, *block;
	struct ex_groups *groups; /* NULL while there are none */
	struct sorter *sorter;    /* NULL unless the step sorts */
	bool pending, draining;   /* of these two */
	uint32_t drained, run;
	struct val *vals;
	struct buf key, row;
};

struct ex_step_run {
	const struct ex_step *step;
	struct ex_step_limits limits;
	struct ex_step_state state;
	struct ex_ctx ctx; /* its arena is emptied for each move */
	struct arena *arena, *table, *input_row;
	struct input inputs[2];
	struct val *row;
	const struct ex_filter *cond, *filter;
	enum { BUILDING, PROBING, EMITTING, ENDED } phase;
	struct output out;
	bool dry; /* a copy for a dry run, which changes nothing shared */

	struct ex_keymap *map; /* NULL: nothing is hashed */
	struct hashed_row **chains, *newest;
	struct hashed_row **next; /* the link to the next partner, or NULL */
	uint32_t n_chains, cap_chains;

	struct ex_groups *groups;
	uint32_t emitted;
	/* This pass takes the groups with this value in so many low bits. */
	uint32_t bits, part;
	struct buf hashed;
};

/* ---- the output ---- */

/* An output that collects rows shares the memory with the hash table. */
static size_t
share_of_memory(const struct ex_step_run *r)
{
	const struct ex_step *s = r->step;

	return s->kind != EX_STEP_COPY &&
		       (s->n_order || s->output->kind == EX_PROGRAM_GROUP)
		   ? r->limits.memory / 2
		   : r->limits.memory;
}

static struct err *
begin_draining(struct output *o)
{
	o->draining = true;
	o->drained = 0;
	return o->sorter ? sorter_finish(o->sorter, 2) : NULL;
}

static struct err *
emit_to_group(struct ex_step_run *r)
{
	struct output *o = &r->out;

	if (!o->groups)
		o->groups = ex_groups_new(o->table, r->step->output);
	o->pending = true;
	TRY(ex_groups_add(o->groups, &r->ctx));
	return ex_groups_bytes(o->groups) > share_of_memory(r)
		   ? begin_draining(o)
		   : NULL;
}

static struct err *
emit_to_sorter(struct ex_step_run *r)
{
	const struct ex_step *s = r->step;
	struct output *o = &r->out;

	o->key.len = 0;
	for (uint32_t i = 0; i < s->n_order; i++)
		ex_key_put(&o->key, CL_TAG_NONE, s->order[i].order,
		    o->vals[s->order[i].value]);
	if (!sorter_admits(o->sorter, buf_view(&o->key)))
		return NULL;
	ex_program_put_keys(&o->row, s->output, o->vals);
	o->pending = true;
	TRY(sorter_add(o->sorter, buf_view(&o->key), buf_view(&o->row)));
	return sorter_memory(o->sorter) > share_of_memory(r) ? begin_draining(o)
							     : NULL;
}

/* Passes r->row through the filter to the output. */
static struct err *
emit(struct ex_step_run *r)
{
	const struct ex_program *p = r->step->output;
	struct output *o = &r->out;
	bool passes = true;

	if (r->filter)
		TRY(ex_filter_test(r->filter, &r->ctx, &passes));
	if (!passes)
		return NULL;
	if (r->dry) {
		ex_sandbox_note_outputs(&r->ctx, p);
		return NULL;
	}
	if (p->kind == EX_PROGRAM_GROUP)
		return emit_to_group(r);
	for (uint32_t i = 0; i < p->n_keys; i++)
		TRY(ex_program_eval(&r->ctx, p->keys[i].e, &o->vals[i]));
	o->row.len = 0;
	if (o->sorter)
		return emit_to_sorter(r);
	ex_program_put_keys(&o->row, p, o->vals);
	return ex_block_add(&o->writer, r->ctx.arena, buf_view(&o->row));
}

static void
hand_over_block(struct ex_step_run *r)
{
	struct output *o = &r->out;

	arena_reset(o->block);
	r->state.need = EX_NEEDS_STORING;
	r->state.rows += o->writer.n_rows;
	r->state.block = ex_block_finish(&o->writer, o->block);
	r->state.block.first = o->run;
}

static struct err *
drain_group(struct ex_step_run *r)
{
	struct output *o = &r->out;
	struct buf row = {.arena = r->ctx.arena};

	TRY(ex_groups_put(o->groups, o->drained++, &row));
	if (o->drained == ex_groups_count(o->groups)) {
		arena_reset(o->table);
		o->groups = NULL;
		o->pending = o->draining = false;
	}
	return ex_block_add(&o->writer, r->ctx.arena, buf_view(&row));
}

static struct err *
drain_sorted(struct ex_step_run *r)
{
	struct output *o = &r->out;
	struct str key = STR_NONE, row = STR_NONE;

	if (!r->step->limit || o->drained++ < r->step->limit)
		TRY(sorter_next(o->sorter, &key, &row));
	if (key.len) {
		o->row.len = 0;
		buf_lenstr(&o->row, key);
		buf_str(&o->row, row);
		return ex_block_add(
		    &o->writer, r->ctx.arena, buf_view(&o->row));
	}
	if (o->writer.n_rows)
		hand_over_block(r);
	sorter_reset(o->sorter);
	o->pending = o->draining = false;
	o->run++;
	return NULL;
}

/* ---- the inputs ---- */

/* Decodes the next row of an input into its `vals`. If there is none, the input
 * has ended or the step needs more of it. With `keep`, the values live there.
 */
static struct err *
read_row(struct ex_step_run *r, uint32_t i, struct arena *keep, bool *found)
{
	struct input *in = &r->inputs[i];
	struct str row;

	*found = ex_records_next(&in->records, &row);
	if (*found) {
		arena_reset(r->input_row);
		return ex_program_get_row(keep ? keep : r->input_row,
		    in->program, keep ? arena_str(keep, row) : row, in->vals);
	}
	if (in->ended)
		return ex_records_end(&in->records, r->arena);
	r->state.need = EX_NEEDS_INPUT;
	r->state.input = i;
	r->state.rewind = !in->begun;
	in->begun = true;
	return NULL;
}

static void
rewind_input(struct input *in)
{
	in->records.at = in->records.bytes.len = 0;
	in->begun = in->ended = false;
}

void
ex_step_feed(struct ex_step_run *r, struct str records, bool last)
{
	struct input *in = &r->inputs[r->state.input];

	ASSERT(r->state.need == EX_NEEDS_INPUT);
	ex_records_add(&in->records, records);
	in->ended = last;
}

static struct err *
copy_row(struct ex_step_run *r)
{
	struct input *in = r->inputs;
	bool found;

	TRY(read_row(r, 0, NULL, &found));
	if (!found && in->ended)
		r->phase = ENDED;
	if (!found)
		return NULL;
	memcpy(r->row, in->vals, r->step->width * sizeof *r->row);
	return emit(r);
}

/* ---- joins ---- */

static bool
has_null_key(const struct ex_step_run *r, const struct val *keys)
{
	for (uint32_t i = 0; i < r->step->n_keys; i++)
		if (keys[i].null)
			return true;
	return false;
}

static bool
keeps_unmatched(const struct ex_step *s)
{
	return s->join == EX_SIDE_LEFT || s->join == EX_SIDE_ANTI;
}

/* Without `vals`, the input's columns become NULL. */
static void
place(struct ex_step_run *r, uint32_t input, const struct val *vals)
{
	const struct ex_program *p = r->inputs[input].program;

	for (uint32_t i = 0; i < p->n_keys; i++) {
		const struct expr *e = p->keys[i].e;

		if (e->node == EX_COLUMN)
			r->row[e->u.col] = vals ? vals[i] : val_null(e->type);
	}
}

static void
hash_row(struct ex_step_run *r, const struct input *in)
{
	size_t size = in->program->n_keys * sizeof *in->vals;
	struct hashed_row *h = arena_alloc(r->table, sizeof *h + size);
	uint32_t key;

	memcpy(h->vals, in->vals, size);
	h->earlier = r->newest;
	r->newest = h;
	if (has_null_key(r, h->vals))
		return;
	if (!r->map) {
		uint32_t *types = NEW_N(r->table, uint32_t, r->step->n_keys);

		for (uint32_t i = 0; i < r->step->n_keys; i++)
			types[i] = h->vals[i].type;
		r->map = ex_keymap_new(r->table, types, r->step->n_keys, 0);
	}
	key = ex_keymap_add(r->map, h->vals);
	if (key == r->n_chains)
		r->chains = arena_more(r->table, r->chains, r->n_chains++,
		    &r->cap_chains, sizeof(struct hashed_row *));
	h->same_key = r->chains[key];
	r->chains[key] = h;
}

static struct err *
build_join(struct ex_step_run *r)
{
	bool found;

	TRY(read_row(r, 0, r->table, &found));
	if (found)
		hash_row(r, r->inputs);
	if (found ? arena_bytes(r->table) <= share_of_memory(r)
		  : !r->inputs[0].ended)
		return NULL;
	if (!mutate("join_pass_not_rewound"))
		rewind_input(&r->inputs[1]);
	r->phase = r->map ? PROBING : EMITTING;
	return NULL;
}

static struct err *
look_up(struct ex_step_run *r)
{
	struct input *in = &r->inputs[1];
	uint32_t key;
	bool found;

	TRY(read_row(r, 1, NULL, &found));
	if (!found && in->ended)
		r->phase = EMITTING;
	if (!found || has_null_key(r, in->vals))
		return NULL;
	key = ex_keymap_find(r->map, r->ctx.arena, in->vals);
	if (key == EX_KEYMAP_NONE)
		return NULL;
	r->next = &r->chains[key];
	place(r, 1, in->vals);
	return NULL;
}

static struct err *
probe(struct ex_step_run *r)
{
	enum ex_side_kind join = r->step->join;
	struct hashed_row *h;
	bool matches = true;

	if (!r->next || !*r->next) {
		r->next = NULL;
		TRY(look_up(r));
	}
	h = r->next ? *r->next : NULL;
	if (!h)
		return NULL;
	place(r, 0, h->vals);
	if (r->cond)
		TRY(ex_filter_test(r->cond, &r->ctx, &matches));
	h->matched |= matches && !r->dry;
	/* One match decides these joins, so the row leaves its chain. */
	if (matches && !r->dry &&
	    (join == EX_SIDE_SEMI || join == EX_SIDE_ANTI))
		*r->next = h->same_key;
	else
		r->next = &h->same_key;
	return matches && join != EX_SIDE_ANTI ? emit(r) : NULL;
}

static struct err *
emit_unmatched(struct ex_step_run *r)
{
	const struct hashed_row *h = r->newest;
	const struct input *in = r->inputs;

	if (h && keeps_unmatched(r->step)) {
		r->newest = h->earlier;
		if (h->matched)
			return NULL;
		place(r, 0, h->vals);
		place(r, 1, NULL);
		return emit(r);
	}
	arena_reset(r->table);
	r->map = NULL;
	r->chains = r->next = NULL;
	r->newest = NULL;
	r->n_chains = r->cap_chains = 0;
	r->phase = in->ended && in->records.at == in->records.bytes.len
		       ? ENDED
		       : BUILDING;
	return NULL;
}

/* ---- groups ---- */

static void
begin_pass(struct ex_step_run *r)
{
	arena_reset(r->table);
	r->groups = ex_groups_new(r->table, r->step->inputs[0]);
	r->emitted = 0;
	r->phase = BUILDING;
	rewind_input(r->inputs);
}

static struct err *
combine_row(struct ex_step_run *r)
{
	const struct input *in = r->inputs;
	uint64_t mask = (UINT64_C(1) << r->bits) - 1;
	bool found;

	TRY(read_row(r, 0, NULL, &found));
	if (!found && in->ended)
		r->phase = EMITTING;
	if (!found ||
	    (mask && (ex_keys_hash(&r->hashed, in->vals, r->step->n_keys) &
			 mask) != r->part))
		return NULL;
	TRY(ex_groups_combine(r->groups, &r->ctx, in->vals));
	if (ex_groups_bytes(r->groups) > share_of_memory(r) &&
	    ex_groups_count(r->groups) > 1 && r->bits < HASH_BITS_MAX) {
		r->bits++;
		begin_pass(r);
	}
	return NULL;
}

/* The parts are the leaves of a binary tree, which is walked depth first. */
static struct err *
emit_group(struct ex_step_run *r)
{
	if (r->emitted < ex_groups_count(r->groups)) {
		TRY(ex_groups_finish(r->groups, r->emitted++, &r->ctx, r->row));
		return emit(r);
	}
	while (r->bits && r->part >> (r->bits - 1))
		r->part ^= 1u << --r->bits;
	if (!r->bits) {
		r->phase = ENDED;
		return NULL;
	}
	r->part |= 1u << (r->bits - 1);
	begin_pass(r);
	return NULL;
}

/* ---- the run ---- */

static struct err *
end_output(struct ex_step_run *r)
{
	if (r->out.pending)
		return begin_draining(&r->out);
	if (r->out.writer.n_rows)
		hand_over_block(r);
	else
		r->state.need = EX_NEEDS_NO_MORE;
	return NULL;
}

/* A move handles at most one row, or one pair of rows. */
static struct err *
move(struct ex_step_run *r)
{
	if (r->out.writer.records.len >= r->limits.block_bytes) {
		hand_over_block(r);
		return NULL;
	}
	if (r->out.draining)
		return r->out.sorter ? drain_sorted(r) : drain_group(r);
	if (r->phase == ENDED)
		return end_output(r);
	if (r->step->kind == EX_STEP_COPY)
		return copy_row(r);
	if (r->step->kind == EX_STEP_COMBINE)
		return r->phase == BUILDING ? combine_row(r) : emit_group(r);
	if (r->phase == BUILDING)
		return build_join(r);
	return r->phase == PROBING ? probe(r) : emit_unmatched(r);
}

/* Whether the next move only passes a row on. */
static bool
streams(const struct ex_step_run *r)
{
	if (r->state.need || r->phase == ENDED || r->out.draining ||
	    r->out.writer.records.len >= r->limits.block_bytes)
		return false;
	if (r->step->kind == EX_STEP_COPY || r->phase == PROBING)
		return true;
	return r->phase == EMITTING &&
	       (r->step->kind == EX_STEP_COMBINE
		       ? r->emitted < ex_groups_count(r->groups)
		       : r->newest && keeps_unmatched(r->step));
}

static void
dry_run(void *arg)
{
	const struct ex_step_run *real = arg;
	struct arena *a = arena_new(real->arena, "dry run");
	struct ex_step_run r = *real;

	r.dry = true;
	r.input_row = arena_new(a, "row");
	r.ctx.row = r.row =
	    arena_dup(a, r.row, (r.step->width + 1) * sizeof *r.row);
	for (uint32_t i = 0;
	     i < EX_PREFETCH_ROWS && r.phase == real->phase && streams(&r);
	     i++) {
		arena_reset(r.ctx.arena);
		if (move(&r))
			break;
	}
	arena_free(a);
}

static struct err *
make_moves(void *arg)
{
	struct ex_step_run *r = arg;

	r->state.need = EX_NEEDS_NOTHING;
	for (uint32_t i = 0; i < MOVES_PER_CALL && !r->state.need; i++) {
		guard_poll();
		if (ex_sandbox_wants_prefetch() && streams(r))
			ex_sandbox_prefetch(dry_run, r);
		arena_reset(r->ctx.arena);
		TRY(move(r));
	}
	return NULL;
}

struct err *
ex_step_advance(struct ex_step_run *r, struct ex_step_state *out)
{
	TRY(ex_guarded(r->arena, r->ctx.env, make_moves, r));
	*out = r->state;
	return arena_check(r->arena);
}

static struct err *
begin_output(struct ex_step_run *r)
{
	/* The sorter never spills. */
	static const struct sorter_ops no_files;
	const struct ex_step *s = r->step;
	struct output *o = &r->out;
	struct arena *a = r->arena;

	o->table = arena_new(a, "partial groups");
	o->block = arena_new(a, "block");
	o->vals = NEW_N(a, struct val, s->output->n_keys + 1);
	buf_init(&o->key, a);
	buf_init(&o->row, a);
	if (s->n_order)
		o->sorter = sorter_new(a, &no_files, NULL, s->limit);
	return ex_block_writer_init(&o->writer, a, s->output,
	    s->n_order ? 0 : r->limits.n_keys,
	    s->n_order ? 1 : r->limits.n_buckets);
}

struct err *
ex_step_begin(struct arena *a, const struct ex_env *env,
    const struct ex_step *s, const struct ex_step_limits *limits,
    struct ex_step_run **out)
{
	struct ex_step_run *r = *out = NEW(a, struct ex_step_run);

	*r = (struct ex_step_run){.step = s,
	    .limits = *limits,
	    .arena = a,
	    .table = arena_new(a, "hash table"),
	    .input_row = arena_new(a, "row"),
	    .row = NEW_N(a, struct val, s->width + 1),
	    .cond = s->cond ? ex_filter_new(a, s->cond) : NULL,
	    .filter = s->filter ? ex_filter_new(a, s->filter) : NULL,
	    .hashed.arena = a};
	r->ctx = (struct ex_ctx){.arena = arena_new(a, "row"),
	    .env = env,
	    .row = r->row,
	    .n_row = s->width};
	for (uint32_t i = 0; i < s->width; i++)
		r->row[i] = val_null(EX_BOOL);
	for (uint32_t i = 0; i < 2 && s->inputs[i]; i++)
		r->inputs[i] = (struct input){s->inputs[i], {.bytes.arena = a},
		    .vals = NEW_N(a, struct val,
			s->inputs[i]->n_keys + s->inputs[i]->n_aggs + 1)};
	if (s->kind == EX_STEP_COMBINE)
		begin_pass(r);
	return begin_output(r);
}
