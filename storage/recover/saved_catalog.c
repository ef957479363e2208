#include "storage/recover/saved_catalog.h"

#include "base/mutate.h"
#include "cluster/row.h"
#include "storage/raft/config.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/record.h"

#define FORMAT    1u
#define JOB_BYTES (1u << 20)
#define RETRY_US  1000000u

void
st_saved_head_put(struct buf *b, uint64_t version)
{
	buf_u8(b, FORMAT);
	buf_le64(b, version);
}

uint64_t
st_saved_head_get(struct str bytes)
{
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c);
	uint64_t version = cur_le64(&c);

	return format == FORMAT && cur_done(&c) ? version : 0;
}

void
st_saved_key_put(struct buf *b, enum cl_kind kind, uint32_t id)
{
	buf_str(b, ST_SAVED_HEAD);
	buf_u8(b, (uint8_t)kind);
	buf_be32(b, id);
}

struct position {
	unsigned kind;
	size_t id;
};

struct saving {
	const struct cl_catalog *catalog;
	uint64_t since; /* 0: all objects are replaced */
	struct position from, next;
	struct buf key, value;
};

static void
save_object(struct kv *kv, struct saving *s, const struct cl_object *o)
{
	s->key.len = s->value.len = 0;
	st_saved_key_put(&s->key, o->kind, o->id);
	if (o->deleted) {
		kv_del(kv, KV_META, buf_view(&s->key));
		return;
	}
	cl_object_row(&s->value, o);
	cl_row_set_stamp(s->value.p, o->stamp);
	kv_put(kv, KV_META, buf_view(&s->key), buf_view(&s->value));
}

static void
save_job(struct kv *kv, void *arg)
{
	struct saving *s = arg;
	struct position *at = &s->next;
	const struct cl_object *o;
	size_t bytes = 0;

	if (!s->since && !s->from.kind)
		kv_del_range(kv, KV_META, ST_SAVED_FROM, ST_SAVED_END);
	for (*at = s->from; at->kind <= CL_KIND_MAX; at->kind++, at->id = 0)
		while ((o = cl_catalog_next_change(
			    s->catalog, at->kind, s->since, &at->id))) {
			save_object(kv, s, o);
			bytes += s->key.len + s->value.len;
			if (bytes < JOB_BYTES)
				continue;
			kv_del(kv, KV_META, ST_SAVED_HEAD);
			return;
		}
	s->value.len = 0;
	st_saved_head_put(&s->value, cl_catalog_version(s->catalog));
	kv_put(kv, KV_META, ST_SAVED_HEAD, buf_view(&s->value));
}

/* Returns the version that is saved now, or 0 after a failure. */
static uint64_t
save(struct st_node *n, uint64_t saved)
{
	struct st_scratch *scratch = st_scratch_new(n, "saved catalog");
	struct saving s = {.catalog = st_catalog_pin(n, scratch->arena)};

	if (saved >= cl_catalog_floor(s.catalog))
		s.since = saved;
	buf_init(&s.key, scratch->arena);
	buf_init(&s.value, scratch->arena);
	saved = cl_catalog_version(s.catalog);
	for (; saved && s.from.kind <= CL_KIND_MAX; s.from = s.next)
		if (engine_run(n->engine, ST_LANE_META, ENGINE_WRITE, save_job,
			&s) != ENGINE_OK)
			saved = 0;
	st_scratch_free(scratch);
	engine_sync(n->engine);
	return saved;
}

static bool
is_due(struct st_node *n, uint64_t saved)
{
	const struct st_group *g = st_group_exactly(n, st_catalog_gid);
	const struct cl_catalog *c = n->catalog.snap;
	const struct cl_placement *p =
	    cl_catalog_placement(c, CL_PLACEMENT_CATALOG);

	/* A witness has a replica, and its snapshot hides some placements. */
	if (!p || n->witness || cl_catalog_version(c) <= saved ||
	    !cl_has_level(c, CL_FEATURE_SAVED_CATALOGS) ||
	    mutate("catalog_not_saved"))
		return false;
	return !g || !st_group_complete(g) ||
	       !cl_placement_has(p, n->id.member);
}

static void
saving_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	uint64_t saved = 0;
	struct str head;

	if (st_record_get(n, ST_SAVED_HEAD, n->arena, &head))
		saved = st_saved_head_get(head);
	while (n->state <= ST_NODE_SERVING)
		if (!is_due(n, saved) || !(saved = save(n, saved)))
			cond_wait(&n->catalog.changed,
			    world_mono_us(n->world) + RETRY_US);
	st_background_end(n);
}

void
st_saved_catalog_start(struct st_node *n)
{
	st_background(n, "saved catalog", saving_fiber, n);
}
