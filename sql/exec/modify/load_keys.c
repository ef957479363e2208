/* No two rows may get the same key, so the values must ascend. That also keeps
 * the order of the rows. A restore promises no order, and records its values in
 * a set instead. */
#include "sql/exec/modify/load_keys.h"

#include <xxhash.h>

#include "base/arena_room.h"
#include "base/mutate.h"
#include "expr/load_key.h"
#include "expr/name_settings.h"
#include "sql/bind/new_refusal.h"

#define WORDS_MIN 1024u
#define WORDS_MAX (1u << 24)

/* Stands for 64 adjacent integers, or for the uuids with one hash. */
struct word {
	uint64_t number, bits; /* no bits: the slot is free */
};

struct sql_load_keys {
	struct sql_exec *x;
	uint32_t column, block, counter; /* positions in the row */
	uint32_t block_type;
	bool any_order, ended;
	struct val last; /* NULL before the first row */
	char last_uuid[16];
	struct arena *set_arena;
	struct word *words; /* by hash, with linear probing */
	uint32_t n_words, cap;
};

/* ---- distinct values ---- */

static struct word *
find_word(struct word *words, uint32_t cap, uint64_t number)
{
	uint64_t at = XXH3_64bits(&number, sizeof number) & (cap - 1);

	while (words[at].bits && words[at].number != number)
		at = (at + 1) & (cap - 1);
	return &words[at];
}

/* The load must not fail for the sake of its keys, so the set leaves the
 * session more memory than it takes. */
static bool
grow_set(struct sql_load_keys *k)
{
	uint32_t cap = k->cap ? 2 * k->cap : WORDS_MIN;
	struct arena *a = arena_new(k->x->arena, "load keys");
	struct word *words;

	if (cap > WORDS_MAX || arena_room(a, 3 * (size_t)cap * sizeof *words)) {
		arena_free(a);
		return false;
	}
	words = NEW_N(a, struct word, cap);
	for (const struct word *w = k->words; w && w < k->words + k->cap; w++)
		if (w->bits)
			*find_word(words, cap, w->number) = *w;
	arena_free(k->set_arena);
	k->set_arena = a;
	k->words = words;
	k->cap = cap;
	return true;
}

/* Returns false if the value may be in the set already, or the set is full. */
static bool
add_to_set(struct sql_load_keys *k, struct val v)
{
	bool hashed = v.type == EX_UUID;
	uint64_t number =
	    hashed ? XXH3_64bits(v.u.s.p, v.u.s.len) : (uint64_t)v.u.i / 64;
	uint64_t bit = UINT64_C(1) << (hashed ? 0 : (uint64_t)v.u.i % 64);
	struct word *w;

	if (k->n_words >= k->cap / 4 * 3 && !grow_set(k))
		return false;
	w = find_word(k->words, k->cap, number);
	if (w->bits & bit)
		return false;
	k->n_words += !w->bits;
	*w = (struct word){number, w->bits | bit};
	return true;
}

static bool
ascends(struct sql_load_keys *k, struct val v)
{
	if (!k->last.null &&
	    (v.type == EX_UUID ? str_cmp(v.u.s, k->last.u.s) <= 0
			       : v.u.i <= k->last.u.i))
		return false;
	k->last = v;
	if (v.type == EX_UUID)
		k->last.u.s.p =
		    memcpy(k->last_uuid, v.u.s.p, sizeof k->last_uuid);
	return true;
}

static void
end(struct sql_load_keys *k)
{
	k->ended = true;
	arena_free(k->set_arena);
	k->set_arena = NULL;
}

/* One ordinary key makes ADD PRIMARY KEY rewrite the table, so further load
 * keys would be of no use. */
static bool
admits(struct sql_load_keys *k, struct val v)
{
	if (!k->ended &&
	    (!ex_is_load_value(v) ||
		!(k->any_order ? add_to_set(k, v) : ascends(k, v))))
		end(k);
	return !k->ended;
}

/* ---- the rows ---- */

static void
set_key(const struct sql_load_keys *k, struct val *row)
{
	row[k->block] = row[k->column];
	row[k->block].type = k->block_type;
	row[k->counter] = val_int(EX_INT4, EX_NO_COUNTER);
}

bool
sql_load_keys_next(struct sql_load_keys *k, struct val *row)
{
	if (!admits(k, row[k->column]))
		return false;
	set_key(k, row);
	return true;
}

/* pg_restore and the scripts of pg_dump begin with these settings. */
static bool
is_restore(const struct sql_env *env)
{
	return env->refuses_policies &&
	       ex_setting_is(env->ex, "check_function_bodies", "off");
}

/* The source leaves the offered counter as it is if it grants load keys. */
static bool
is_granted(struct sql_source *src, const struct cl_table *t)
{
	uint32_t counter = (uint32_t)EX_NO_COUNTER;
	uint64_t block = 0;

	src->ops->hidden_key(src, t, &block, &counter);
	return counter == (uint32_t)EX_NO_COUNTER;
}

static uint32_t
position_of(const struct cl_table *t, uint32_t id)
{
	return (uint32_t)(cl_table_column_id(t, id) - t->columns);
}

struct err *
sql_load_keys_begin(struct sql_batch *b)
{
	const struct cl_table *t = b->table;
	const struct cl_column *c = ex_load_column(t);
	struct sql_source *src = b->x->src;
	struct sql_load_keys *k;

	if (!c || (t->load_key && !mutate("load_key_shared")) ||
	    b->ch->conflict != SQL_DO_ERROR ||
	    (src->ops->has_written && src->ops->has_written(src, t)))
		return NULL;
	/* Earlier programs expect ADD PRIMARY KEY to let writers continue. */
	if (sql_session_is_for_11(b->arena, b->x->env))
		return NULL;
	k = NEW(b->x->arena, struct sql_load_keys);
	*k = (struct sql_load_keys){.x = b->x,
	    .column = position_of(t, c->id),
	    .block = position_of(t, t->pkey[0]),
	    .counter = position_of(t, t->pkey[1]),
	    .block_type = cl_table_column_id(t, t->pkey[0])->type,
	    .any_order = is_restore(b->x->env),
	    .last = val_null(c->type)};
	for (uint32_t i = 0; i < b->n; i++)
		if (!admits(k, b->rows[i].next[k->column]))
			return NULL;
	if (!is_granted(src, t)) {
		end(k);
		return NULL;
	}
	b->load_keys = k;
	for (struct sql_edit *e = b->rows; e < b->rows + b->n; e++) {
		set_key(k, e->next);
		TRY(sql_row_key(b->x, t, e->next, b->arena, &e->key));
		e->next_key = e->given_key = e->key;
	}
	return NULL;
}
