#include "storage/read/links.h"

#include "cluster/chunk.h"
#include "cluster/row.h"
#include "expr/key_prefix.h"
#include "expr/table.h"
#include "storage/engine/kv.h"
#include "storage/node.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/conn.h"

/* The gateway will hold all these rows at once. */
#define ROW_BYTES_MAX (1u << 20)

struct job {
	struct arena *arena; /* a root */
	const struct cl_links_get *m;
	const struct cl_table *table;
	const struct cl_placement *placement;
	uint32_t slots;
	struct cl_link_key *found;
	uint32_t n_found;
	size_t bytes;
};

/* Reads the row of a primary key, and sets *next to the key that it leads to.
 */
static bool
read_link(struct kv *kv, struct job *j, struct str pk, struct str *next)
{
	const struct cl_table *t = j->table;
	struct buf key = {.arena = j->arena};
	struct cl_row_head head;
	struct str row;
	struct val v;

	if (!pk.len || pk.len > CL_KEY_MAX - CL_KEY_PREFIX || cl_is_chunk(pk))
		return false;
	ex_table_row_key(
	    &key, t, ex_table_key_slot(t, j->placement, j->slots, pk), pk);
	if (!kv_get(kv, KV_ROWS, buf_view(&key), &row) ||
	    !cl_row_head(row, &head) || head.flags & CL_ROW_TOMBSTONE ||
	    cl_row_is_large(row))
		return false;
	j->bytes += pk.len + row.len;
	if (j->bytes > ROW_BYTES_MAX ||
	    ex_table_read(j->arena, t, pk, row, &j->m->column, 1, &v))
		return false;
	key.len = 0;
	buf_put(&key, pk.p,
	    ex_key_prefix_length(j->arena, t, NULL, pk, t->n_pkey - 1));
	*next = ex_key_put_last(&key, t, v) && !str_eq(buf_view(&key), pk)
		    ? buf_view(&key)
		    : STR_NONE;
	return true;
}

/* Runs on an engine thread. The chains advance in turn. */
static void
follow_job(struct kv *kv, void *arg)
{
	struct job *j = arg;
	struct str *next = NEW_N(j->arena, struct str, j->m->n_from + 1);
	uint32_t n = 0;

	kv->cached.serves_gets = true;
	j->bytes = j->n_found = 0;
	for (uint32_t i = 0; i < j->m->n_from; i++)
		n += read_link(kv, j, j->m->from[i].key, &next[n]);
	while (n && j->n_found < j->m->most && !kv_failed(kv)) {
		struct str *at = &next[j->n_found % n], pk = *at;

		if (read_link(kv, j, pk, at))
			j->found[j->n_found++].key = pk;
		else
			*at = next[--n];
	}
}

struct err *
st_links_serve(struct st_request *r, void *msg)
{
	const struct cl_catalog *c = st_catalog_pin(r->node, r->arena);
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	struct job j = {.m = msg};
	struct st_scratch *s;

	if (j.m->most > CL_LINKS_MAX)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed request: too many links");
	s = st_scratch_new(r->node, "links");
	j.arena = s->arena;
	j.found = NEW_N(j.arena, struct cl_link_key, j.m->most + 1);
	j.table = cl_catalog_table(c, j.m->table);
	if (cluster && j.table && !j.table->open &&
	    !j.table->series.window_us &&
	    cl_table_column_id(j.table, j.m->column)) {
		j.slots = cluster->slots;
		j.placement = cl_catalog_placement(c, j.table->placement);
	}
	if (j.placement)
		engine_run(r->node->engine, ENGINE_LANE_ANY, ENGINE_READ,
		    follow_job, &j);
	st_reply(r, CL_MSG_LINKS,
	    &(struct cl_links){.keys = j.found, .n_keys = j.n_found});
	st_scratch_free(s);
	return NULL;
}
