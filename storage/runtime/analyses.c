/* A table has two records in KV_META. The head is a format byte and an encoded
 * ANALYSIS_PUT without a body; an unreadable one counts as absent. */
#include "storage/runtime/analyses.h"

#include <stdatomic.h>

#include "cluster/chunk.h"
#include "cluster/oid.h"

#define HEAD_FORMAT 1u
/* Both arrays are indexed by table id modulo their size. A collision only makes
 * an analysis happen earlier or later. */
#define COUNTERS     16384u
#define CLAIMS       64u
#define CLAIM_MAX_US 60000000u
#define DEPTH_MAX    64u

enum record { HEAD, BODY };

struct st_analyses {
	_Atomic uint32_t changes[COUNTERS];
	struct claim {
		uint32_t table;
		uint64_t until_us;
	} claims[CLAIMS];
};

struct job {
	struct arena *arena; /* a root */
	const struct cl_analyses_get *get;
	struct cl_analyses out;
	const struct cl_analysis_put *put;
	bool stored;
};

struct st_analyses *
st_analyses_new(struct arena *a)
{
	return NEW(a, struct st_analyses);
}

static void
add_changes(struct st_analyses *x, const struct cl_catalog *c, uint32_t table,
    uint32_t n)
{
	const struct cl_object *o = n ? cl_find(c, CL_TABLE, table) : NULL;

	for (uint32_t i = 0; o && o->kind == CL_TABLE && i < DEPTH_MAX; i++) {
		uint32_t parent = o->u.table.partitioning.parent;

		atomic_fetch_add_explicit(
		    &x->changes[o->id % COUNTERS], n, memory_order_relaxed);
		o = parent ? cl_relation_by_oid(c, parent) : NULL;
	}
}

void
st_analyses_count(struct st_analyses *x, const struct cl_catalog *c,
    const struct cl_write *writes, uint32_t n)
{
	uint32_t table = 0, run = 0;

	for (const struct cl_write *w = writes; n; w++, n--) {
		struct cur key = cur_of(w->key);
		uint32_t id = cur_be32(&key);

		if (id != table) {
			add_changes(x, c, table, run);
			table = id;
			run = 0;
		}
		run +=
		    (w->kind == CL_WRITE_PUT || w->kind == CL_WRITE_DELETE) &&
		    !cl_key_is_chunk(w->key);
	}
	add_changes(x, c, table, run);
}

static struct str
key_of(struct arena *a, uint32_t table, enum record which)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, 'F');
	buf_be32(&b, table);
	buf_u8(&b, (uint8_t)which);
	return buf_view(&b);
}

static struct cl_analysis
read_head(struct kv *kv, struct arena *a, uint32_t table)
{
	const struct cl_analysis_put *head = NULL;
	struct str v;
	void *msg;

	if (kv_get(kv, KV_META, key_of(a, table, HEAD), &v) && v.len &&
	    v.p[0] == HEAD_FORMAT &&
	    !cl_msg_decode(a, CL_MSG_ANALYSIS_PUT, str_skip(v, 1), &msg))
		head = msg;
	return head && head->n_analysis ? *head->analysis
					: (struct cl_analysis){.table = table};
}

static void
get_job(struct kv *kv, void *arg)
{
	struct job *j = arg;
	struct cl_analysis *heads = j->out.tables;
	struct str v;

	j->out.body = STR_NONE;
	for (uint32_t i = 0; i < j->get->n_tables; i++)
		heads[i] = read_head(kv, j->arena, j->get->tables[i].id);
	if (heads->version > j->get->known &&
	    kv_get(kv, KV_META, key_of(j->arena, heads->table, BODY), &v) &&
	    v.len <= CL_VALUE_MAX)
		j->out.body = arena_str(j->arena, v);
}

static bool
claim(struct st_node *n, uint32_t table, uint64_t for_us)
{
	struct claim *c = &n->analyses->claims[table % CLAIMS];
	uint64_t now = world_mono_us(n->world);

	if (!for_us || (c->table == table && now < c->until_us))
		return false;
	*c = (struct claim){
	    table, now + (for_us < CLAIM_MAX_US ? for_us : CLAIM_MAX_US)};
	return true;
}

static struct err *
check_request(struct st_request *r, uint32_t tables)
{
	if (!tables)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "a request about statistics names no table");
	if (r->node->state != ST_NODE_SERVING)
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node is not serving");
	return NULL;
}

struct err *
st_analyses_get(struct st_request *r, void *msg)
{
	struct st_node *n = r->node;
	struct job j = {.get = msg};
	struct st_scratch *scratch;

	TRY(check_request(r, j.get->n_tables));
	scratch = st_scratch_new(n, "statistics");
	j.arena = scratch->arena;
	j.out.n_tables = j.get->n_tables;
	j.out.tables = NEW_N(j.arena, struct cl_analysis, j.out.n_tables);
	engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ, get_job, &j);
	for (uint32_t i = 0; i < j.out.n_tables; i++)
		j.out.tables[i].changes =
		    n->analyses->changes[j.get->tables[i].id % COUNTERS];
	j.out.claimed = j.out.tables->version <= j.get->known &&
			claim(n, j.get->tables->id, j.get->claim_us);
	st_reply(r, CL_MSG_ANALYSES, &j.out);
	st_scratch_free(scratch);
	return NULL;
}

static void
put_job(struct kv *kv, void *arg)
{
	struct job *j = arg;
	struct cl_analysis_put head = {j->put->analysis, 1, STR_NONE};
	uint32_t table = head.analysis->table;
	struct buf b;

	j->stored =
	    read_head(kv, j->arena, table).version < head.analysis->version;
	if (!j->stored)
		return;
	buf_init(&b, j->arena);
	buf_u8(&b, HEAD_FORMAT);
	cl_msg_encode(&b, CL_MSG_ANALYSIS_PUT, &head);
	kv_put(kv, KV_META, key_of(j->arena, table, HEAD), buf_view(&b));
	kv_put(kv, KV_META, key_of(j->arena, table, BODY), j->put->body);
}

struct err *
st_analyses_put(struct st_request *r, void *msg)
{
	struct st_node *n = r->node;
	struct job j = {.put = msg};
	enum engine_result result = ENGINE_FULL;
	const struct cl_table *t;
	struct st_scratch *scratch;

	TRY(check_request(r, j.put->n_analysis));
	scratch = st_scratch_new(n, "statistics");
	j.arena = scratch->arena;
	if (engine_writable(n->engine))
		result = engine_run(
		    n->engine, ST_LANE_META, ENGINE_WRITE, put_job, &j);
	st_scratch_free(scratch);
	if (result != ENGINE_OK)
		return ERR(r->arena, ERRCODE_DISK_FULL,
		    "the node has no disk space for statistics");
	if (j.stored) {
		n->analyses->changes[j.put->analysis->table % COUNTERS] = 0;
		n->analyses->claims[j.put->analysis->table % CLAIMS].table = 0;
	}
	/* Many empty tables or partitions are not worth a flush each. The flush
	 * for the partitioned table follows. */
	t = cl_catalog_table(n->catalog.snap, j.put->analysis->table);
	if (j.put->analysis->rows && !(t && t->partitioning.parent))
		engine_sync(n->engine);
	st_reply(r, CL_MSG_PONG, &(struct cl_pong){0});
	return NULL;
}
