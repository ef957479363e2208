/* Looks up many rows in one engine job. For keys in ascending order one cursor
 * replaces the searches: all keys in a gap between two stored rows cost one
 * seek together, and nearby rows a few steps each. */
#ifndef STORAGE_ROWS_PROBE_H
#define STORAGE_ROWS_PROBE_H

#include "base/engine.h"
#include "cluster/shape.h"

struct st_probe {
	struct kv *kv;
	struct kv_cur *cursor; /* NULL: each key is searched for */
	struct str asked;      /* the previous key; empty: none */
	/* The first stored row at or above that key, unless `ended`. */
	struct str key, value;
	bool ended;
	bool found, written; /* the previous key */
	/* After steps that fell short, so many lookups seek at once. */
	uint32_t pause, backoff;
	uint32_t misses; /* of consecutive lookups */
};

/* Prepares for about `n` lookups. The cursor ends with the job, or with
 * st_probe_close. */
void st_probe_open(struct st_probe *p, struct kv *kv, uint32_t n);
/* As kv_get on KV_ROWS, for keys in any order. The key must stay valid, and the
 * value is valid, until the next call. */
bool st_probe_get(struct st_probe *p, struct str key, struct str *value);
/* As st_probe_get, but only if the key is the next one in the span after the
 * previous lookup, apart from stored tombstones. False tells nothing. */
bool st_probe_next(
    struct st_probe *p, struct cl_span span, struct str key, struct str *value);
/* The job changes the row of the previous lookup in another way. */
void st_probe_outdate(struct st_probe *p);
/* As kv_put for the key of the previous lookup. While a probe is open, its job
 * must write rows in no other way. */
void st_probe_put(struct st_probe *p, struct str value);
/* After several absent keys, stores the row without a lookup. Returns false,
 * and writes nothing, if the key is stored or is likely to be. */
bool st_probe_insert(struct st_probe *p, struct str key, struct str value);
void st_probe_close(struct st_probe *p);

#endif
