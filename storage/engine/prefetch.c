/* Requests for pages, and the read-ahead of cursors.
 *
 * The engine does not tell where its next pages begin. So a cursor reads its
 * keys as numbers, measures how fast they change over a sample of records, and
 * extrapolates. A wrong estimate wastes at most the requests of one sample. */
#include "storage/engine/prefetch.h"

#include "cluster/key.h"

/* The bytes of records between two requests: no more than a page. */
#define STRIDE_BYTES (6u << 10)
#define SAMPLE_BYTES (4 * STRIDE_BYTES)
/* A job may end after its first slow read, so the first sample is short. */
#define FIRST_SAMPLE_STEPS 32u
#define SAMPLE_REQUESTS    16u
/* A walk reads ahead by half of what it has passed, within these strides. */
#define DISTANCE_MIN 6u
#define DISTANCE_MAX 64u
/* A number includes so many unchanged bytes, to which it can carry. */
#define CARRY_BYTES 3u

struct short_key {
	size_t len;
	char bytes[KV_PREFETCH_KEY_MAX];
};

struct kv_walk {
	struct short_key first;    /* of the present sample */
	struct short_key frontier; /* requested last; or empty */
	uint64_t sampled, passed;  /* bytes: of the sample, and before it */
};

static void
keep(struct short_key *to, struct str key)
{
	to->len = key.len < sizeof to->bytes ? key.len : sizeof to->bytes;
	memcpy(to->bytes, key.p, to->len);
}

static struct str
view_of(const struct short_key *key)
{
	return str_of(key->bytes, key->len);
}

void
kv_prefetch(struct kv *kv, enum kv_file f, struct str key)
{
	struct short_key stored;

	ASSERT(f < KV_FILES);
	if (!key.len || !kv_is_disk_bound(kv))
		return;
	keep(&stored, key);
	if ((f == KV_ROWS || f == KV_INDEX) && cl_key_is_interleaved(key)) {
		stored.bytes[CL_KEY_PREFIX - 2] =
		    (char)(CL_SLOT_INTERLEAVED >> 8);
		stored.bytes[CL_KEY_PREFIX - 1] = 0;
	}
	kv->ops->prefetch(kv, f, view_of(&stored));
}

/* Maps the keys with a prefix to numbers that rise along the walk. */
struct axis {
	struct str prefix;
	uint64_t flip; /* all ones for a backward walk */
};

/* Returns 0 for a key without the prefix. */
static uint64_t
position_of(const struct axis *x, struct str key)
{
	uint64_t n = 0;

	if (!key.len || !str_has_prefix(key, x->prefix))
		return 0;
	for (size_t i = 0, at = x->prefix.len; i < sizeof n; i++, at++)
		n = n << 8 | (at < key.len ? (uint8_t)key.p[at] : 0);
	return n ^ x->flip;
}

static void
key_at(const struct axis *x, uint64_t position, struct short_key *out)
{
	keep(out, x->prefix);
	for (int shift = 56; shift >= 0; shift -= 8)
		out->bytes[out->len++] = (char)((position ^ x->flip) >> shift);
}

/* Returns false if the keys belong to two tables, or differ too late. */
static bool
find_prefix(struct str first, struct str last, struct str *prefix)
{
	size_t same = 0;

	while (same < first.len && same < last.len &&
	       first.p[same] == last.p[same])
		same++;
	if (same < CL_KEY_PREFIX ||
	    same + sizeof(uint64_t) > KV_PREFETCH_KEY_MAX)
		return false;
	*prefix = str_of(last.p, same < CL_KEY_PREFIX + CARRY_BYTES
				     ? CL_KEY_PREFIX
				     : same - CARRY_BYTES);
	return true;
}

/* At the end of a sample: moves the frontier up to `distance` strides ahead. */
static void
extrapolate(struct kv_cur *c, bool forward, struct str key, uint64_t distance)
{
	struct kv_walk *w = c->walk;
	struct axis x = {.flip = forward ? 0 : UINT64_MAX};
	uint64_t first, now, at, stride;

	if (!find_prefix(view_of(&w->first), key, &x.prefix))
		return;
	first = position_of(&x, view_of(&w->first));
	now = position_of(&x, key);
	if (now <= first ||
	    __builtin_mul_overflow(
		(now - first) / w->sampled, STRIDE_BYTES, &stride) ||
	    !stride)
		return;
	at = position_of(&x, view_of(&w->frontier));
	/* A gap in the keys may have thrown the frontier far ahead. */
	if (at < now || (at - now) / stride > 4 * distance)
		at = now;
	for (unsigned i = 0;
	     i < SAMPLE_REQUESTS && (at - now) / stride < distance; i++) {
		if (__builtin_add_overflow(at, stride, &at))
			return;
		key_at(&x, at, &w->frontier);
		c->kv->ops->prefetch(c->kv, c->file, view_of(&w->frontier));
	}
}

void
kv_read_ahead(struct kv_cur *c, bool forward, struct str key, size_t size)
{
	struct kv_walk *w;
	uint64_t distance;

	if (!c->walk)
		c->walk = NEW(kv_scratch(c->kv), struct kv_walk);
	w = c->walk;
	if (!c->steps++) {
		keep(&w->first, key);
		w->frontier.len = w->sampled = w->passed = 0;
		return;
	}
	w->sampled += size;
	if (w->sampled < SAMPLE_BYTES &&
	    (w->passed || c->steps < FIRST_SAMPLE_STEPS))
		return;
	w->passed += w->sampled;
	distance = w->passed / c->steps * (c->steps + c->kv->walked) / 2 /
		   STRIDE_BYTES;
	if (distance >= DISTANCE_MIN)
		extrapolate(c, forward, key,
		    distance < DISTANCE_MAX ? distance : DISTANCE_MAX);
	keep(&w->first, key);
	w->sampled = 0;
}
