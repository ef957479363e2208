/* A tuple is one word for each value, two for a string, and a tail. An integer
 * or a short string is in its words. Any other value has its length there and
 * its bytes in the tail, after its position. A NULL has only its position in
 * the tail. */
#include "expr/pushdown/keymap.h"

#include <endian.h>
#include <xxhash.h>

#include "expr/pushdown/filter.h"

#define BUCKETS_MIN 32u
#define SHORT_MAX   15u
#define IN_TAIL     (UINT64_C(1) << 63)
#define MULTIPLIER  UINT64_C(0x9e3779b97f4a7c15)

enum form { FORM_INTEGER, FORM_BYTES, FORM_ENCODED };

struct bucket {
	uint32_t hash;
	uint32_t tuple; /* its number plus 1; 0: empty */
};

struct tuple {
	const struct str *tail; /* NULL: it is empty */
	uint64_t words[];
};

struct ex_keymap {
	struct arena *arena;
	uint32_t width, n_words;
	uint8_t *forms;
	struct bucket *buckets;
	uint32_t mask;
	char *tuples;
	uint32_t n, cap;
	uint64_t *words; /* of the tuple that is looked for */
	struct buf tail; /* of the tuple that is added */
};

bool
ex_is_bytewise(uint32_t type)
{
	return type == EX_TEXT || type == EX_VARCHAR || type == EX_UUID ||
	       type == EX_BYTEA;
}

static size_t
tuple_size(const struct ex_keymap *m)
{
	return sizeof(struct tuple) + m->n_words * sizeof(uint64_t);
}

static struct tuple *
tuple_at(const struct ex_keymap *m, uint32_t i)
{
	return (void *)(m->tuples + i * tuple_size(m));
}

struct ex_keymap *
ex_keymap_new(
    struct arena *a, const uint32_t *types, uint32_t n, uint32_t expected)
{
	struct ex_keymap *m = NEW(a, struct ex_keymap);

	m->arena = a;
	m->width = n;
	m->forms = NEW_N(a, uint8_t, n + 1);
	for (uint32_t i = 0; i < n; i++)
		m->forms[i] = ex_is_int_ordered(types[i]) ? FORM_INTEGER
			      : ex_is_bytewise(types[i])  ? FORM_BYTES
							  : FORM_ENCODED;
	for (uint32_t i = 0; i < n; i++)
		m->n_words += m->forms[i] == FORM_BYTES ? 2 : 1;
	for (m->mask = BUCKETS_MIN - 1; m->mask / 2 < expected;)
		m->mask = 2 * m->mask + 1;
	m->buckets = NEW_N(a, struct bucket, m->mask + 1);
	m->words = NEW_N(a, uint64_t, m->n_words + 1);
	buf_init(&m->tail, a);
	return m;
}

struct ex_keymap *
ex_keymap_share(struct arena *a, const struct ex_keymap *from)
{
	struct ex_keymap *m = arena_dup(a, from, sizeof *m);

	m->words = NEW_N(a, uint64_t, m->n_words + 1);
	return m;
}

/* Overlapping loads avoid a loop whose length cannot be predicted. */
static inline uint64_t
short_words(struct str s, uint64_t *second)
{
	const uint8_t *p = (const uint8_t *)s.p;
	uint64_t word = (uint64_t)s.len << 56;
	uint32_t first;

	if (s.len >= sizeof word) {
		uint64_t last;

		memcpy(second, p, sizeof *second);
		memcpy(&last, p + s.len - sizeof last, sizeof last);
		return word | le64toh(last) >> 8;
	}
	if (!s.len)
		return word;
	word |= (uint64_t)p[s.len - 1] << 48;
	if (s.len < sizeof first)
		return word | p[0] | (uint64_t)p[s.len / 2] << 8;
	memcpy(&first, p, sizeof first);
	return word | first | (uint64_t)p[s.len - 3] << 32 |
	       (uint64_t)p[s.len - 2] << 40;
}

static uint64_t
put_in_tail(const struct ex_keymap *m, uint32_t i, const struct val *v,
    struct buf *tail)
{
	size_t before = tail->len;

	buf_be16(tail, (uint16_t)(2 * i + v->null));
	if (v->null)
		return 0;
	if (m->forms[i] == FORM_BYTES)
		buf_str(tail, v->u.s);
	else
		ex_key_put(tail, CL_TAG_NONE, CL_KEY_ASC, *v);
	return IN_TAIL | (tail->len - before);
}

/* Fills m->words and the tail, and returns the hash. */
static inline uint32_t
encode(struct ex_keymap *m, const struct val *keys, struct buf *tail)
{
	uint64_t hash = 0, *words = m->words;

	for (uint32_t i = 0; i < m->width; i++) {
		const struct val *v = &keys[i];
		uint64_t word, second = 0;

		if (!v->null && m->forms[i] == FORM_INTEGER)
			word = (uint64_t)v->u.i;
		else if (!v->null && m->forms[i] == FORM_BYTES &&
			 v->u.s.len <= SHORT_MAX)
			word = short_words(v->u.s, &second);
		else
			word = put_in_tail(m, i, v, tail);
		*words++ = word;
		if (m->forms[i] == FORM_BYTES) {
			*words++ = second;
			hash += __builtin_bswap64(second * MULTIPLIER);
		}
		hash = (hash ^ word) * MULTIPLIER;
		hash ^= hash >> 32;
	}
	if (tail->len)
		hash ^= XXH3_64bits(tail->p, tail->len);
	return (uint32_t)(hash * MULTIPLIER >> 32);
}

/* Returns the tuple's bucket, or the empty one that it would take. */
static inline struct bucket *
probe(const struct ex_keymap *m, uint32_t hash, const struct buf *tail)
{
	for (uint32_t at = hash;; at++) {
		struct bucket *b = &m->buckets[at & m->mask];
		const struct tuple *t;
		uint64_t differs = 0;

		if (!b->tuple)
			return b;
		if (b->hash != hash)
			continue;
		t = tuple_at(m, b->tuple - 1);
		for (uint32_t i = 0; i < m->n_words; i++)
			differs |= t->words[i] ^ m->words[i];
		if (!differs &&
		    (t->tail ? str_eq(*t->tail, buf_view(tail)) : !tail->len))
			return b;
	}
}

uint32_t
ex_keymap_find(
    struct ex_keymap *m, struct arena *scratch, const struct val *keys)
{
	struct buf tail = {.arena = scratch};
	uint32_t hash = encode(m, keys, &tail);
	const struct bucket *b = probe(m, hash, &tail);

	return b->tuple ? b->tuple - 1 : EX_KEYMAP_NONE;
}

static void
grow(struct ex_keymap *m)
{
	uint32_t mask = 2 * m->mask + 1;
	struct bucket *buckets = NEW_N(m->arena, struct bucket, mask + 1);

	for (uint32_t i = 0; i <= m->mask; i++) {
		uint32_t at = m->buckets[i].hash & mask;

		if (!m->buckets[i].tuple)
			continue;
		while (buckets[at].tuple)
			at = (at + 1) & mask;
		buckets[at] = m->buckets[i];
	}
	m->buckets = buckets;
	m->mask = mask;
}

uint32_t
ex_keymap_add(struct ex_keymap *m, const struct val *keys)
{
	struct bucket *b;
	struct tuple *t;
	uint32_t hash;

	m->tail.len = 0;
	hash = encode(m, keys, &m->tail);
	b = probe(m, hash, &m->tail);
	if (b->tuple)
		return b->tuple - 1;
	m->tuples =
	    arena_more(m->arena, m->tuples, m->n, &m->cap, tuple_size(m));
	t = tuple_at(m, m->n);
	memcpy(t->words, m->words, m->n_words * sizeof *m->words);
	if (m->tail.len) {
		struct str tail = arena_str(m->arena, buf_view(&m->tail));

		t->tail = arena_dup(m->arena, &tail, sizeof tail);
	}
	*b = (struct bucket){hash, ++m->n};
	if (m->n > m->mask / 2)
		grow(m);
	return m->n - 1;
}
