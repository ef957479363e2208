#include "storage/rows/probe.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "storage/engine/kv.h"

#define CURSOR_KEYS_MIN 16u
/* A seek costs about as much as these steps. */
#define STEPS_MAX   10u
#define MISSES_MIN  3u
#define BACKOFF_MAX 256u
/* The rows of the node's other groups lie between those of one span. */
#define SKIPS_MAX 128u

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
	if (!order)
		kv_need_row(p->kv, *value);
	p->misses = order ? p->misses + 1 : 0;
	return p->found = order == 0;
}

static bool
may_skip(const struct st_probe *p, struct cl_span span)
{
	struct cl_row_head h;

	return !cl_span_has(span, cl_key_slot_of(p->key)) ||
	       mutate("range_over_live_rows") ||
	       (!p->cursor->covered && cl_row_head(p->value, &h) &&
		   (h.flags & CL_ROW_TOMBSTONE));
}

bool
st_probe_next(
    struct st_probe *p, struct cl_span span, struct str key, struct str *value)
{
	int order = -1;

	if (!p->cursor || !p->found || p->pause || !p->asked.len ||
	    memcmp(p->asked.p, key.p, sizeof(uint32_t)) != 0 ||
	    cl_key_cmp(p->asked, key) >= 0)
		return false;
	for (uint32_t i = 0; order < 0 && i < SKIPS_MAX; i++) {
		p->ended = !kv_next(p->cursor, &p->key, &p->value);
		order = order_at(p, key);
		if (order < 0 && !may_skip(p, span))
			break;
	}
	p->found = order == 0;
	if (!p->found)
		return false;
	p->asked = key;
	p->written = false;
	p->misses = 0;
	*value = p->value;
	return true;
}

void
st_probe_outdate(struct st_probe *p)
{
	p->written = true;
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
