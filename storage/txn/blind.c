#include "storage/txn/blind.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/site.h"
#include "storage/engine/prefetch.h"
#include "storage/rows/history.h"

#define ANSWER_KEYS_MAX 64u

struct blind {
	struct str *keys;
	uint32_t n;
	struct cl_row *large; /* ANSWER_KEYS_MAX at most */
	uint32_t n_large;
};

static bool
may_meet_chunks(const struct cl_catalog *c, const struct cl_write *w)
{
	struct cur key = cur_of(w->key);
	const struct cl_object *o;

	if ((w->kind != CL_WRITE_PUT && w->kind != CL_WRITE_DELETE) ||
	    cl_key_is_chunk(w->key))
		return false;
	o = cl_find(c, CL_TABLE, cur_be32(&key));
	return o && !o->u.table.series.window_us;
}

static struct map *
conditioned_keys(struct st_prop *p)
{
	struct map *keys = map_new(p->arena);

	for (uint32_t i = 0; i < p->m->n_conds; i++)
		if (p->m->conds[i].kind == CL_COND_STAMP ||
		    p->m->conds[i].kind == CL_COND_ABSENT)
			map_put(keys, p->m->conds[i].key, p);
	return keys;
}

/* Most proposals have their preconditions in the order of their writes. */
static void
find_blind(struct st_prop *p, struct blind *b)
{
	const struct cl_propose *m = p->m;
	const struct cl_cond *c = m->conds;
	uint32_t at = 0;
	struct map *conditioned = NULL;

	for (uint32_t i = 0; i < m->n_writes; i++) {
		const struct cl_write *w = &m->writes[i];

		while (at < m->n_conds && c[at].kind != CL_COND_STAMP &&
		       c[at].kind != CL_COND_ABSENT)
			at++;
		if (at < m->n_conds && str_eq(c[at].key, w->key)) {
			at++;
			continue;
		}
		if (!may_meet_chunks(p->node->catalog.snap, w))
			continue;
		if (!conditioned) {
			conditioned = conditioned_keys(p);
			b->keys = NEW_N(p->arena, struct str, m->n_writes);
		}
		if (!map_get(conditioned, w->key))
			b->keys[b->n++] = w->key;
	}
}

/* Runs on an engine thread. */
static void
blind_job(struct kv *kv, void *arg)
{
	struct blind *b = arg;
	struct str row;

	b->n_large = 0;
	for (uint32_t i = 0, ahead = 0;
	     i < b->n && b->n_large < ANSWER_KEYS_MAX; i++) {
		while (kv_look_ahead(kv, &ahead, i, b->n))
			kv_prefetch(kv, KV_ROWS, b->keys[ahead]);
		if (kv_get(kv, KV_ROWS, b->keys[i], &row) &&
		    cl_row_is_large(row))
			b->large[b->n_large++].key = b->keys[i];
	}
}

bool
st_blind_writes_hold(struct st_prop *p)
{
	struct blind b = {.n = 0};

	/* A restore of lost shards deletes the replaced chunks itself, and a
	 * standby replays their deletion. */
	if ((p->m->n_conds && p->m->conds->kind == CL_COND_LOST) ||
	    cl_propose_site_cond(p->m))
		return true;
	if (!st_history_has_large(p->node->history) ||
	    mutate("blind_write_unchecked"))
		return true;
	find_blind(p, &b);
	if (!b.n)
		return true;
	b.large = NEW_N(p->arena, struct cl_row, ANSWER_KEYS_MAX);
	engine_run(
	    p->node->engine, ENGINE_LANE_ANY, ENGINE_READ, blind_job, &b);
	if (!b.n_large)
		return true;
	p->out->rows = b.large;
	p->out->n_rows = b.n_large;
	return false;
}
