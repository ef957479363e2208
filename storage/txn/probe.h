/* Looks up many rows in one engine job. For keys in ascending order one cursor
 * replaces the searches: all keys in a gap between two stored rows cost one
 * seek together, and consecutive rows a step each. */
#ifndef STORAGE_TXN_PROBE_H
#define STORAGE_TXN_PROBE_H

#include "base/engine.h"

struct st_probe {
	struct kv *kv;
	struct kv_cur *cursor; /* NULL: each key is searched for */
	struct str asked;      /* the previous key; empty: none */
	/* The first stored row at or above that key, unless `ended`. */
	struct str key, value;
	bool ended;
};

/* Prepares for about `n` lookups. The cursor ends with the job. */
void st_probe_open(struct st_probe *p, struct kv *kv, uint32_t n);
/* As kv_get on KV_ROWS, for keys in any order. The key must stay valid, and the
 * value is valid, until the next call. */
bool st_probe_get(struct st_probe *p, struct str key, struct str *value);

#endif
