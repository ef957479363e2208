#include "storage/rows/written.h"

#include <stdatomic.h>
#include <xxhash.h>

#include "base/buf.h"
#include "base/err.h"
#include "cluster/key.h"

/* Tables whose ids are equal modulo this are watched together. */
#define CLASSES 256u

struct st_written {
	uint32_t watches;
	_Atomic uint32_t by_class[CLASSES];
	_Atomic bool used; /* some bit may be set */
	size_t n_words;
	_Atomic uint64_t *words;
};

struct st_written *
st_written_new(struct arena *a, size_t bytes)
{
	struct st_written *w = NEW(a, struct st_written);

	w->n_words = bytes / sizeof *w->words + 1;
	w->words = NEW_N(a, _Atomic uint64_t, w->n_words);
	return w;
}

uint32_t
st_written_watch(struct st_written *w, uint32_t table)
{
	if (!w->watches && atomic_exchange(&w->used, false))
		for (size_t i = 0; i < w->n_words; i++)
			atomic_store_explicit(
			    &w->words[i], 0, memory_order_relaxed);
	atomic_fetch_add(&w->by_class[table % CLASSES], 1);
	return ++w->watches;
}

void
st_written_unwatch(struct st_written *w, uint32_t table)
{
	ASSERT(w->watches);
	atomic_fetch_sub(&w->by_class[table % CLASSES], 1);
	w->watches--;
}

/* A row has two bits in one word. */
static _Atomic uint64_t *
word_of(struct st_written *w, uint32_t table, struct str pk, uint64_t *bits)
{
	uint64_t hash = XXH3_64bits_withSeed(pk.p, pk.len, table);

	*bits = UINT64_C(1) << (hash & 63) | UINT64_C(1) << (hash >> 6 & 63);
	return &w->words[(hash >> 32) * w->n_words >> 32];
}

void
st_written_add(struct st_written *w, struct str key)
{
	struct cur prefix = cur_of(key);
	_Atomic uint64_t *word;
	uint32_t table;
	uint64_t bits;

	if (!w || key.len < CL_KEY_PREFIX)
		return;
	table = cur_be32(&prefix);
	if (!atomic_load(&w->by_class[table % CLASSES]))
		return;
	word = word_of(w, table, str_skip(key, CL_KEY_PREFIX), &bits);
	atomic_fetch_or(word, bits);
	if (!atomic_load(&w->used))
		atomic_store(&w->used, true);
}

bool
st_written_has(struct st_written *w, uint32_t table, struct str pk)
{
	_Atomic uint64_t *word;
	uint64_t bits;

	if (!atomic_load(&w->used))
		return false;
	word = word_of(w, table, pk, &bits);
	return (atomic_load(word) & bits) == bits;
}
