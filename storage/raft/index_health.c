#include "storage/raft/index_health.h"

#include "expr/index_libraries.h"
#include "storage/raft/catalog.h"
#include "storage/rows/folded.h"
#include "storage/rows/index_terms.h"

/* These bound the node's status. */
#define LISTED_MAX    1000u
#define FAILURE_BYTES 256u

struct finding {
	struct st_unusable_index what;
	struct st_gid gid;
};

struct job {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	struct finding *list; /* by index */
	uint32_t n, cap;
	bool has_folds;
};

/* Whether a node with other libraries has written rows without postings. */
static bool
is_unreliable(
    struct kv *kv, struct arena *a, uint32_t index, struct cl_span span)
{
	struct kv_cur *c = kv_open(kv, KV_INDEX);
	struct str k, v;
	struct buf from;
	bool found;

	buf_init(&from, a);
	cl_key_prefix(&from, index, st_span_prefix(span));
	buf_u8(&from, ST_TERMS_UNRELIABLE);
	found = kv_seek(c, buf_view(&from), &k, &v) && k.len > CL_KEY_PREFIX &&
		cl_key_is_under(k, str_of(from.p, CL_KEY_PREFIX)) &&
		(uint8_t)k.p[CL_KEY_PREFIX] == ST_TERMS_UNRELIABLE;
	kv_close(c);
	return found;
}

static struct str
library_failure(struct kv *kv, struct arena *a, const struct cl_index *x,
    struct cl_span span)
{
	const struct err *e = ex_index_check_libraries(a, x);

	if (e)
		return str_c(e->message);
	return x->inverted && is_unreliable(kv, a, x->id, span)
		   ? STR("rows were written with other library versions")
		   : STR_NONE;
}

static struct str
shortened(struct str text)
{
	size_t valid;

	if (text.len > FAILURE_BYTES)
		text.len = FAILURE_BYTES;
	return str_utf8(text, &valid) ? text : str_of(text.p, valid);
}

static void
check_record(
    struct kv *kv, struct job *j, struct cur key, struct st_index_record r)
{
	const struct cl_index *x = cl_catalog_index(j->catalog, cur_be32(&key));
	uint16_t group = cur_be16(&key);
	const struct cl_placement *p;
	const struct cl_table *t;

	if (!x || x->state != CL_INDEX_PUBLIC ||
	    (r.state == ST_INDEX_WHOLE && !x->term_libraries.len))
		return;
	t = cl_catalog_table(j->catalog, x->table);
	p = t ? cl_catalog_placement(j->catalog, t->placement) : NULL;
	if (!p || group >= p->n_slots)
		return;
	if (r.state != ST_INDEX_FAILED)
		r.text =
		    library_failure(kv, j->arena, x, cl_group_span(p, group));
	if (r.state == ST_INDEX_WHOLE && !r.text.len)
		return;
	j->list = arena_more(j->arena, j->list, j->n, &j->cap, sizeof *j->list);
	j->list[j->n++] =
	    (struct finding){{x->id, arena_str(j->arena, shortened(r.text))},
		{p->id, group, p->slots[group].epoch}};
}

static void
check_job(struct kv *kv, void *arg)
{
	struct kv_cur *c = kv_open(kv, KV_META);
	struct job *j = arg;
	struct st_index_record r;
	struct buf first;
	struct str k, v;

	j->n = 0;
	buf_init(&first, j->arena);
	st_key_index(&first, 0, 0);
	for (bool more = kv_seek(c, buf_view(&first), &k, &v);
	     more && str_has_prefix(k, str_of(first.p, 1));
	     more = kv_next(c, &k, &v))
		if (k.len == first.len && st_index_record_get(v, &r))
			check_record(kv, j, cur_of(str_skip(k, 1)), r);
		else
			j->has_folds |= st_is_fold_key(k);
	kv_close(c);
}

/* A follower's backfill is routine, for example after CREATE INDEX. */
static bool
matters(struct st_node *n, const struct finding *f)
{
	const struct st_group *g =
	    st_group_find(n, f->gid.placement, f->gid.slot);

	return st_catalog_is_member(n, f->gid) &&
	       (f->what.failure.len || (g && g->state == ST_GROUP_LEADING));
}

static void
publish(struct st_node *n, const struct job *j, uint64_t checked_us)
{
	struct arena *a = arena_new(n->arena, "index health");
	struct st_index_health *h = NEW(a, struct st_index_health);

	*h = (struct st_index_health){a, checked_us,
	    NEW_N(a, struct st_unusable_index, j->n + 1), 0, j->has_folds};
	for (uint32_t i = 0; i < j->n && h->n < LISTED_MAX; i++) {
		const struct finding *f = &j->list[i];

		if (!matters(n, f))
			continue;
		if (!h->n || h->list[h->n - 1].index != f->what.index)
			h->list[h->n++].index = f->what.index;
		if (!h->list[h->n - 1].failure.len)
			h->list[h->n - 1].failure =
			    arena_str(a, f->what.failure);
	}
	if (n->index_health)
		arena_free(n->index_health->arena);
	n->index_health = h;
}

void
st_index_health_check(struct st_node *n)
{
	struct st_scratch *s = st_scratch_new(n, "index health");
	struct job j = {s->arena, .catalog = st_catalog_pin(n, s->arena)};
	uint64_t begun_us = world_mono_us(n->world);

	if (cl_kind_count(j.catalog, CL_INDEX))
		engine_run(
		    n->engine, ENGINE_LANE_POOL, ENGINE_READ, check_job, &j);
	/* A check that began later may have ended first. */
	if (!n->index_health || n->index_health->checked_us <= begun_us)
		publish(n, &j, begun_us);
	st_scratch_free(s);
}

void
st_index_health_recheck(struct st_node *n, uint32_t index)
{
	const struct st_index_health *h = n->index_health;
	bool listed = false;

	for (uint32_t i = 0; h && i < h->n; i++)
		listed |= h->list[i].index == index;
	if (listed)
		st_index_health_check(n);
}
