#include "storage/state/key_set.h"

#include "base/err.h"
#include "cluster/key.h"

#define CHUNK_ITEMS 512u

/* Items are numbered from 1 in the order of arrival. A bucket's chain begins
 * with its newest item, so a rollback only removes heads. */
struct item {
	uint64_t hash;
	uint32_t next; /* 0: none */
	uint32_t savepoint;
};

struct st_key_set {
	struct arena *arena;
	struct item **chunks;
	uint32_t n, n_chunks, cap_chunks;
	uint32_t *buckets;
	uint32_t n_buckets; /* a power of two */
	bool has_range;
	uint32_t range_savepoint;
	struct buf first, last;
};

struct st_key_set *
st_key_set_new(struct arena *parent)
{
	struct arena *a = arena_new(parent, "escalated locks");
	struct st_key_set *s = NEW(a, struct st_key_set);

	s->arena = a;
	s->n_buckets = 1;
	s->buckets = NEW(a, uint32_t);
	buf_init(&s->first, a);
	buf_init(&s->last, a);
	return s;
}

void
st_key_set_free(struct st_key_set *s)
{
	arena_free(s->arena);
}

static struct item *
item_at(const struct st_key_set *s, uint32_t number)
{
	return &s->chunks[(number - 1) / CHUNK_ITEMS]
			 [(number - 1) % CHUNK_ITEMS];
}

static uint32_t *
bucket_of(const struct st_key_set *s, uint64_t hash)
{
	return &s->buckets[hash & (s->n_buckets - 1)];
}

static void
link_item(struct st_key_set *s, uint32_t number)
{
	struct item *x = item_at(s, number);

	x->next = *bucket_of(s, x->hash);
	*bucket_of(s, x->hash) = number;
}

void
st_key_set_add(struct st_key_set *s, uint64_t hash, uint32_t savepoint)
{
	ASSERT(s->n < UINT32_MAX);
	if (s->n / CHUNK_ITEMS == s->n_chunks) {
		s->chunks = arena_more(s->arena, s->chunks, s->n_chunks,
		    &s->cap_chunks, sizeof(struct item *));
		s->chunks[s->n_chunks++] =
		    NEW_N(s->arena, struct item, CHUNK_ITEMS);
	}
	if (s->n / 2 >= s->n_buckets) {
		s->n_buckets *= 2;
		s->buckets = NEW_N(s->arena, uint32_t, s->n_buckets);
		for (uint32_t i = 1; i <= s->n; i++)
			link_item(s, i);
	}
	*item_at(s, ++s->n) = (struct item){hash, 0, savepoint};
	link_item(s, s->n);
}

static void
set_bound(struct buf *bound, struct str key)
{
	bound->len = 0;
	buf_str(bound, key);
}

void
st_key_set_widen(struct st_key_set *s, struct str key, uint32_t savepoint)
{
	if (!s->has_range || cl_key_cmp(key, buf_view(&s->first)) < 0)
		set_bound(&s->first, key);
	if (!s->has_range || cl_key_cmp(key, buf_view(&s->last)) > 0)
		set_bound(&s->last, key);
	if (!s->has_range)
		s->range_savepoint = savepoint;
	s->has_range = true;
}

void
st_key_set_rollback(struct st_key_set *s, uint32_t savepoint)
{
	for (; s->n && item_at(s, s->n)->savepoint >= savepoint; s->n--) {
		const struct item *x = item_at(s, s->n);

		ASSERT(*bucket_of(s, x->hash) == s->n);
		*bucket_of(s, x->hash) = x->next;
	}
	if (s->range_savepoint >= savepoint)
		s->has_range = false;
}

uint32_t
st_key_set_count(const struct st_key_set *s)
{
	return s->n;
}

uint64_t
st_key_set_at(
    const struct st_key_set *s, uint32_t position, uint32_t *savepoint)
{
	ASSERT(position < s->n);
	*savepoint = item_at(s, position + 1)->savepoint;
	return item_at(s, position + 1)->hash;
}

bool
st_key_set_range(
    const struct st_key_set *s, struct str bounds[2], uint32_t *savepoint)
{
	bounds[0] = buf_view(&s->first);
	bounds[1] = buf_view(&s->last);
	*savepoint = s->range_savepoint;
	return s->has_range;
}

bool
st_key_set_has(const struct st_key_set *s, uint64_t hash)
{
	uint32_t i = *bucket_of(s, hash);

	while (i && item_at(s, i)->hash != hash)
		i = item_at(s, i)->next;
	return i != 0;
}

bool
st_key_set_covers(const struct st_key_set *s, struct str key)
{
	return s->has_range && cl_key_cmp(key, buf_view(&s->first)) >= 0 &&
	       cl_key_cmp(key, buf_view(&s->last)) <= 0;
}
