#include "storage/txn/probe.h"

#include "cluster/key.h"

#define CURSOR_KEYS_MIN 16u

void
st_probe_open(struct st_probe *p, struct kv *kv, uint32_t n)
{
	*p = (struct st_probe){.kv = kv};
	if (n >= CURSOR_KEYS_MIN)
		p->cursor = kv_open(kv, KV_ROWS);
}

static bool
is_behind(const struct st_probe *p, struct str key)
{
	return !p->ended && cl_key_cmp(p->key, key) < 0;
}

/* Tables with interleaved keys and tables without are ordered differently. */
static bool
follows(const struct st_probe *p, struct str key)
{
	return p->asked.len &&
	       memcmp(p->asked.p, key.p, sizeof(uint32_t)) == 0 &&
	       cl_key_cmp(p->asked, key) <= 0;
}

bool
st_probe_get(struct st_probe *p, struct str key, struct str *value)
{
	bool ascends;

	if (!p->cursor)
		return kv_get(p->kv, KV_ROWS, key, value);
	ascends = follows(p, key);
	/* Only after a hit is the next row likely to be the one wanted. */
	if (ascends && is_behind(p, key) && str_eq(p->key, p->asked))
		p->ended = !kv_next(p->cursor, &p->key, &p->value);
	if (!ascends || is_behind(p, key))
		p->ended = !kv_seek(p->cursor, key, &p->key, &p->value);
	p->asked = key;
	*value = p->value;
	return !p->ended && cl_key_cmp(p->key, key) == 0;
}
