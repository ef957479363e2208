#include "sql/exec/join_table.h"

#include "expr/scalar/tid.h"
#include "sql/exec/row_key.h"

#define SLOTS_MIN 8u
/* A larger array gets its own arena, so that growing frees the old one. */
#define SLOTS_SHARED_MAX 128u

uint64_t
sql_hash_bytes(struct str bytes)
{
	uint64_t hash = bytes.len, word;
	size_t at = 0;

	for (; at + sizeof word <= bytes.len; at += sizeof word) {
		memcpy(&word, bytes.p + at, sizeof word);
		hash = sql_hash_int(hash ^ word);
	}
	for (word = 0; at < bytes.len; at++)
		word = word << 8 | (uint8_t)bytes.p[at];
	return sql_hash_int(hash ^ word);
}

/* A single value needs no escaping to be told from the next. */
static struct err *
put_tid(struct buf *b, const struct val *v)
{
	buf_str(b, v->u.s);
	return ex_tid_check_known(b->arena, *v);
}

struct err *
sql_hash_values(struct buf *b, const struct val *vals, uint32_t n,
    struct sql_hashed_key *out)
{
	if (n == 1 && sql_hashes_as_int(vals->type)) {
		*out = (struct sql_hashed_key){
		    .hash = sql_hash_int((uint64_t)vals->u.i)};
		return NULL;
	}
	b->len = 0;
	for (uint32_t i = 0; i < n; i++) {
		if (sql_hashes_as_int(vals[i].type))
			buf_put(b, &vals[i].u.i, sizeof vals[i].u.i);
		else if (n == 1 && vals->type == EX_TID && !vals->null)
			TRY(put_tid(b, vals));
		else
			TRY(sql_hash_key(b, &vals[i], 1));
	}
	out->bytes = buf_view(b);
	out->hash = sql_hash_bytes(out->bytes);
	return NULL;
}

void
sql_join_table_init(struct sql_join_table *t, struct arena *a, uint32_t width)
{
	*t = (struct sql_join_table){.arena = a,
	    .width = width,
	    .slots = NEW_N(a, struct sql_join_slot, SLOTS_MIN),
	    .mask = SLOTS_MIN - 1};
}

static void
grow(struct sql_join_table *t)
{
	size_t n = (t->mask + 1) * (t->mask < SLOTS_SHARED_MAX ? 4 : 2);
	struct arena *own =
	    n > SLOTS_SHARED_MAX ? arena_new(t->arena, "join slots") : NULL;
	struct sql_join_slot *slots =
	    NEW_N(own ? own : t->arena, struct sql_join_slot, n);

	for (size_t i = 0; i <= t->mask; i++) {
		size_t at = t->slots[i].hash & (n - 1);

		if (!t->slots[i].last)
			continue;
		while (slots[at].last)
			at = (at + 1) & (n - 1);
		slots[at] = t->slots[i];
	}
	arena_free(t->slots_arena);
	t->slots_arena = own;
	t->slots = slots;
	t->mask = n - 1;
}

void
sql_join_table_add(struct sql_join_table *t, const struct sql_hashed_key *key,
    const struct val *vals)
{
	size_t len = key ? key->bytes.len : 0;
	struct sql_join_row *row = arena_alloc_raw(
	    t->arena, sizeof *row + t->width * sizeof *vals + len);
	struct sql_join_slot *slot;

	*row = (struct sql_join_row){.key_len = (uint32_t)len};
	sql_copy_values(t->arena, row->vals, vals, t->width);
	*(t->last ? &t->last->next : &t->first) = row;
	t->last = row;
	t->n_rows++;
	if (!key)
		return;
	if (len)
		memcpy(row->vals + t->width, key->bytes.p, len);
	slot = sql_join_table_find(t, key);
	row->same_key = slot->last ? slot->last->same_key : row;
	if (slot->last)
		slot->last->same_key = row;
	t->n_keys += !slot->last;
	*slot = (struct sql_join_slot){key->hash, row};
	if (t->n_keys * 8 > t->mask * 5)
		grow(t);
}
