#include "storage/rows/probe.h"

#include "cluster/key.h"
#include "storage/engine/kv.h"

#define CURSOR_KEYS_MIN 16u
/* A seek costs about as much as these steps. */
#define STEPS_MAX   10u
#define MISSES_MIN  3u
#define BACKOFF_MAX 256u

void
st_probe_open(struct st_probe *p, struct kv *kv, uint32_t n)
{
	*p = (struct st_probe){.kv = kv};
	if (n >= CURSOR_KEYS_MIN)
		p->cursor = kv_open(kv, KV_ROWS);
}

/* The order of the cursor's row and the key. */
static int
order_at(const struct st_probe *p, struct str key)
{
	return p->ended ? 1 : cl_key_cmp(p->key, key);
}

/* Tables with interleaved keys and tables without are ordered differently. */
static bool
follows(const struct st_probe *p, struct str key)
{
	return p->asked.len &&
	       memcmp(p->asked.p, key.p, sizeof(uint32_t)) == 0 &&
	       cl_key_cmp(p->asked, key) < (p->written ? 0 : 1);
}

/* Steps towards the key while that pays, and returns order_at. */
static int
step_to(struct st_probe *p, struct str key)
{
	int order = order_at(p, key);

	if (order >= 0)
		return order;
	if (p->pause) {
		p->pause--;
		return order;
	}
	for (uint32_t i = 0; i < STEPS_MAX && order < 0; i++) {
		p->ended = !kv_next(p->cursor, &p->key, &p->value);
		order = order_at(p, key);
	}
	if (order >= 0) {
		p->backoff /= 2;
	} else {
		p->pause = p->backoff;
		if (p->backoff < BACKOFF_MAX)
			p->backoff = 4 * p->backoff + 1;
	}
	return order;
}

bool
st_probe_get(struct st_probe *p, struct str key, struct str *value)
{
	int order = p->cursor && follows(p, key) ? step_to(p, key) : -1;

	p->asked = key;
	p->written = false;
	if (!p->cursor)
		return kv_get(p->kv, KV_ROWS, key, value);
	if (order < 0) {
		p->ended = !kv_seek(p->cursor, key, &p->key, &p->value);
		order = order_at(p, key);
	}
	*value = p->value;
	p->misses = order ? p->misses + 1 : 0;
	return p->found = order == 0;
}

void
st_probe_put(struct st_probe *p, struct str value)
{
	p->written = true;
	if (!p->found) {
		kv_put(p->kv, KV_ROWS, p->asked, value);
		return;
	}
	kv_replace(p->cursor, p->asked, value);
	p->key = p->asked;
}

bool
st_probe_insert(struct st_probe *p, struct str key, struct str value)
{
	if (!p->cursor || p->misses < MISSES_MIN)
		return false;
	p->asked = STR_NONE;
	return kv_put_new(p->kv, KV_ROWS, key, value);
}

void
st_probe_close(struct st_probe *p)
{
	if (p->cursor)
		kv_close(p->cursor);
	p->cursor = NULL;
}
