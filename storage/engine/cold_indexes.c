#include "storage/engine/cold_indexes.h"

#include <stdatomic.h>

#include "base/mutate.h"
#include "storage/engine/kv.h"

/* Indexes whose ids agree modulo this number share a score. */
#define SCORES 4093u
/* A prime, so that a repeated transaction has all its entries sampled. */
#define SAMPLE_EVERY 31u

/* The score rises if more than a fifth of the additions miss the cache. It
 * falls if more than a third of the writes are removals. Those read their pages
 * anyway, and leave deleted keys in the buffer for readers to step over. */
enum {
	FOR_MISS = 4,
	FOR_HIT = -1,
	FOR_REMOVAL = -8,
	COLD = 32,
	SCORE_MAX = 64
};

/* Of two concurrent changes one may be lost, which does no harm. */
struct st_cold_indexes {
	_Atomic uint8_t scores[SCORES];
	_Atomic uint8_t skips[SCORES]; /* writes before the next sample */
};

struct st_cold_indexes *
st_cold_indexes_new(struct arena *a)
{
	return NEW(a, struct st_cold_indexes);
}

static uint32_t
position_of(struct str entry)
{
	struct cur id = cur_of(entry);

	return cur_be32(&id) % SCORES;
}

static int
load(const _Atomic uint8_t *from)
{
	return atomic_load_explicit(from, memory_order_relaxed);
}

static void
store(_Atomic uint8_t *to, int value)
{
	atomic_store_explicit(to, (uint8_t)value, memory_order_relaxed);
}

static int
sample(struct kv *kv, struct str entry, bool removal)
{
	uint64_t before;
	struct str value;

	if (removal && !mutate("removals_keep_index_cold"))
		return FOR_REMOVAL;
	before = kv->ops->bytes_read(kv);
	(void)kv_get(kv, KV_INDEX, entry, &value);
	return kv->ops->bytes_read(kv) > before ? FOR_MISS : FOR_HIT;
}

bool
st_cold_indexes_note(
    struct st_cold_indexes *c, struct kv *kv, struct str entry, bool removal)
{
	uint32_t at = position_of(entry);
	int skips = load(&c->skips[at]), points, score;

	if (skips) {
		store(&c->skips[at], skips - 1);
		return false;
	}
	store(&c->skips[at], SAMPLE_EVERY - 1);
	points = sample(kv, entry, removal);
	score = load(&c->scores[at]) + points;
	store(&c->scores[at], score < 0           ? 0
			      : score < SCORE_MAX ? score
						  : SCORE_MAX);
	/* An index that keeps missing the cache becomes cold at once. */
	if (points == FOR_MISS && score < COLD)
		store(&c->skips[at], 0);
	return points == FOR_MISS;
}

bool
st_cold_indexes_have(const struct st_cold_indexes *c, struct str entry)
{
	return load(&c->scores[position_of(entry)]) >= COLD;
}
