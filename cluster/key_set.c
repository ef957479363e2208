#include "cluster/key_set.h"

#include "base/err.h"
#include "cluster/key.h"

#define CHUNK_ITEMS 512u

/* Items are numbered from 1 in the order of arrival. A bucket's chain begins
 * with its newest item, so a rollback usually only removes heads. */
struct cl_key_set {
	struct arena *arena;
	struct cl_hashed_key **chunks;
	uint32_t n, n_chunks, cap_chunks;
	uint32_t *buckets;
	uint32_t n_buckets; /* a power of two */
	/* No item with a higher savepoint precedes one with a lower. Copies
	 * from other nodes arrive in any order. */
	uint32_t buried;
	bool has_range;
	uint32_t range_savepoint;
	struct buf first, last;
};

struct cl_key_set *
cl_key_set_new(struct arena *parent)
{
	struct arena *a = arena_new(parent, "escalated locks");
	struct cl_key_set *s = NEW(a, struct cl_key_set);

	s->arena = a;
	s->n_buckets = 1;
	s->buckets = NEW(a, uint32_t);
	buf_init(&s->first, a);
	buf_init(&s->last, a);
	return s;
}

void
cl_key_set_free(struct cl_key_set *s)
{
	arena_free(s->arena);
}

struct arena *
cl_key_set_arena(const struct cl_key_set *s)
{
	return s->arena;
}

static struct cl_hashed_key *
item_at(const struct cl_key_set *s, uint32_t number)
{
	return &s->chunks[(number - 1) / CHUNK_ITEMS]
			 [(number - 1) % CHUNK_ITEMS];
}

static uint32_t *
bucket_of(const struct cl_key_set *s, uint64_t hash)
{
	return &s->buckets[hash & (s->n_buckets - 1)];
}

static void
link_item(struct cl_key_set *s, uint32_t number)
{
	struct cl_hashed_key *x = item_at(s, number);

	x->next = *bucket_of(s, x->hash);
	*bucket_of(s, x->hash) = number;
}

static struct cl_hashed_key *
item_of(const struct cl_key_set *s, uint64_t hash)
{
	uint32_t i = *bucket_of(s, hash);

	while (i && item_at(s, i)->hash != hash)
		i = item_at(s, i)->next;
	return i ? item_at(s, i) : NULL;
}

uint64_t *
cl_key_set_add(struct cl_key_set *s, uint64_t hash, uint32_t savepoint)
{
	uint32_t last = s->n ? item_at(s, s->n)->savepoint : 0;
	struct cl_hashed_key *x = item_of(s, hash);

	if (x && x->savepoint <= savepoint)
		return &x->label;
	if (last > savepoint && last > s->buried)
		s->buried = last;
	if (x) {
		x->savepoint = savepoint;
		return &x->label;
	}
	ASSERT(s->n < UINT32_MAX);
	if (s->n / CHUNK_ITEMS == s->n_chunks) {
		s->chunks = arena_more(s->arena, s->chunks, s->n_chunks,
		    &s->cap_chunks, sizeof(struct cl_hashed_key *));
		s->chunks[s->n_chunks++] =
		    NEW_N(s->arena, struct cl_hashed_key, CHUNK_ITEMS);
	}
	if (s->n / 2 >= s->n_buckets) {
		s->n_buckets *= 2;
		s->buckets = NEW_N(s->arena, uint32_t, s->n_buckets);
		for (uint32_t i = 1; i <= s->n; i++)
			link_item(s, i);
	}
	*item_at(s, ++s->n) =
	    (struct cl_hashed_key){.hash = hash, .savepoint = savepoint};
	link_item(s, s->n);
	return &item_at(s, s->n)->label;
}

void
cl_key_set_widen(struct cl_key_set *s, struct str key, uint32_t savepoint)
{
	if (!s->has_range || cl_key_cmp(key, buf_view(&s->first)) < 0)
		buf_set(&s->first, key);
	if (!s->has_range || cl_key_cmp(key, buf_view(&s->last)) > 0)
		buf_set(&s->last, key);
	if (!s->has_range || savepoint < s->range_savepoint)
		s->range_savepoint = savepoint;
	s->has_range = true;
}

static void
remove_buried(struct cl_key_set *s, uint32_t savepoint)
{
	uint32_t n = s->n;

	memset(s->buckets, 0, s->n_buckets * sizeof *s->buckets);
	s->n = 0;
	for (uint32_t i = 1; i <= n; i++)
		if (item_at(s, i)->savepoint < savepoint) {
			s->n++;
			*item_at(s, s->n) = *item_at(s, i);
			link_item(s, s->n);
		}
	s->buried = savepoint - 1;
}

void
cl_key_set_rollback(struct cl_key_set *s, uint32_t savepoint)
{
	if (savepoint && savepoint <= s->buried)
		remove_buried(s, savepoint);
	for (; s->n && item_at(s, s->n)->savepoint >= savepoint; s->n--) {
		const struct cl_hashed_key *x = item_at(s, s->n);

		ASSERT(*bucket_of(s, x->hash) == s->n);
		*bucket_of(s, x->hash) = x->next;
	}
	if (s->range_savepoint >= savepoint)
		s->has_range = false;
}

uint32_t
cl_key_set_count(const struct cl_key_set *s)
{
	return s->n;
}

const struct cl_hashed_key *
cl_key_set_at(const struct cl_key_set *s, uint32_t position)
{
	ASSERT(position < s->n);
	return item_at(s, position + 1);
}

uint64_t *
cl_key_set_label(const struct cl_key_set *s, uint64_t hash)
{
	struct cl_hashed_key *x = item_of(s, hash);

	return x ? &x->label : NULL;
}

bool
cl_key_set_range(
    const struct cl_key_set *s, struct str bounds[2], uint32_t *savepoint)
{
	bounds[0] = buf_view(&s->first);
	bounds[1] = buf_view(&s->last);
	*savepoint = s->range_savepoint;
	return s->has_range;
}

bool
cl_key_set_has(const struct cl_key_set *s, uint64_t hash)
{
	return item_of(s, hash) != NULL;
}

bool
cl_key_set_covers(const struct cl_key_set *s, struct str key)
{
	return s->has_range && cl_key_cmp(key, buf_view(&s->first)) >= 0 &&
	       cl_key_cmp(key, buf_view(&s->last)) <= 0;
}
