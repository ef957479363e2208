/* Warming takes two rounds of reads. The first loads the rows. The second loads
 * the index entries that differ between their old and new versions. Inserts
 * have no old version, and need only one round. */
#include "storage/txn/warm.h"

#include "base/probe.h"
#include "cluster/chunk.h"
#include "storage/engine/prefetch.h"
#include "storage/rows/chunks.h"
#include "storage/rows/history_int.h"
#include "storage/rows/index.h"
#include "storage/rows/index_cost.h"
#include "storage/runtime/catalog.h"

/* Warmed pages must still be cached at the apply. That limits the writes. */
#define CACHE_PER_WRITE (512u << 10)
/* A bulk write may wait long for its commit, so only its apply prefetches. */
#define WRITES_MAX 255u
/* Small writes get their turn between the jobs of a large one. */
#define JOB_WRITES 128u

struct warming {
	struct arena *arena; /* emptied for each job */
	const struct cl_catalog *catalog;
	uint16_t group;
	const struct cl_write *writes; /* of the present job */
	uint32_t n;
	bool inserts; /* no old row is expected */
	bool indexed; /* set by rows_job: a second round is needed */
};

static bool
changes_row(const struct cl_write *w)
{
	return w->kind != CL_WRITE_LOCK && w->key.len >= CL_KEY_PREFIX;
}

/* The history of a table or index grows at its end. */
static void
prefetch_history(struct kv *kv, struct arena *a, uint32_t id)
{
	struct buf key;

	buf_init(&key, a);
	st_history_head(&key, id, UINT32_MAX, ST_HISTORY_CHANGES);
	kv_prefetch(kv, KV_HISTORY, buf_view(&key));
}

/* Empty if the row has no entry, or if that is costly to compute. */
static struct str
entry_key(struct st_indexes *x, const struct st_index *i, struct str key,
    struct str row)
{
	struct cl_row_head h;
	struct str entry, value;

	if (i->computed || !cl_row_head(row, &h) ||
	    h.flags & CL_ROW_TOMBSTONE || st_chunks_indexed(i->def, row) ||
	    (i->collated && (st_index_lacks_rules(i->def) ||
				st_collation_cost(x->catalog, key, row))) ||
	    st_index_entry(x, i, key, row, &entry, &value))
		return STR_NONE;
	return entry;
}

static void
prefetch_entries(struct kv *kv, struct st_indexes *x, const struct cl_write *w,
    struct str old)
{
	for (const struct st_index *i = x->list; i < x->list + x->n; i++) {
		struct str was, is;

		arena_reset(x->row);
		was = entry_key(x, i, w->key, old);
		is = entry_key(x, i, w->key, w->value);
		if (str_eq(was, is))
			continue;
		st_change_buffer_prefetch(kv, was, true);
		st_change_buffer_prefetch(kv, is, false);
		if (was.len)
			prefetch_history(kv, x->row, i->def->id);
	}
}

static void
entries_job(struct kv *kv, void *arg)
{
	struct warming *j = arg;
	struct st_indexes x = {.n = 0};
	uint32_t table = 0;

	/* The check or the apply reports a corrupt row. */
	kv->inspects = true;
	for (const struct cl_write *w = j->writes; w < j->writes + j->n; w++) {
		struct str old = STR_NONE;

		if ((w->kind != CL_WRITE_PUT && w->kind != CL_WRITE_DELETE) ||
		    !changes_row(w) || cl_key_is_chunk(w->key))
			continue;
		if (table != cl_key_table(w->key)) {
			table = cl_key_table(w->key);
			arena_reset(j->arena);
			st_indexes_open(
			    &x, j->arena, j->catalog, table, j->group);
		}
		if (!x.n)
			continue;
		if (!j->inserts)
			(void)kv_get(kv, KV_ROWS, w->key, &old);
		prefetch_entries(kv, &x, w, old);
	}
}

static void
rows_job(struct kv *kv, void *arg)
{
	struct warming *j = arg;
	uint32_t table = 0;

	j->indexed = false;
	arena_reset(j->arena);
	for (const struct cl_write *w = j->writes; w < j->writes + j->n; w++) {
		if (!changes_row(w))
			continue;
		kv_prefetch(kv, KV_ROWS, w->key);
		if (table == cl_key_table(w->key))
			continue;
		table = cl_key_table(w->key);
		prefetch_history(kv, j->arena, table);
		j->indexed |=
		    cl_index_each(j->catalog, table, &(size_t){0}) != NULL;
	}
	if (j->inserts)
		entries_job(kv, j);
}

static void
warm(
    struct st_group *g, const struct cl_write *writes, uint32_t n, bool inserts)
{
	struct engine *e = g->node->engine;
	struct st_scratch *s = st_scratch_new(g->node, "warming");
	struct warming j = {.arena = arena_new(s->arena, "warming job"),
	    .catalog = st_catalog_pin(g->node, s->arena),
	    .group = g->gid.slot,
	    .inserts = inserts};

	for (uint32_t at = 0; at < n && engine_is_disk_bound(e); at += j.n) {
		j.writes = writes + at;
		j.n = n - at < JOB_WRITES ? n - at : JOB_WRITES;
		engine_run_prefetch(e, rows_job, &j);
		if (j.indexed && !inserts)
			engine_run_prefetch(e, entries_job, &j);
	}
	st_scratch_free(s);
}

static bool
is_wanted(const struct st_group *g)
{
	return engine_is_disk_bound(g->node->engine) &&
	       g->gid.placement != CL_PLACEMENT_CATALOG &&
	       g->node->catalog.snap;
}

static uint32_t
writes_max(const struct st_group *g)
{
	uint64_t fit = g->node->conf.cache_bytes / CACHE_PER_WRITE;

	if (fit < KV_PREFETCH_WINDOW)
		return KV_PREFETCH_WINDOW;
	return fit < WRITES_MAX ? (uint32_t)fit : WRITES_MAX;
}

static bool
only_inserts(const struct cl_propose *m)
{
	uint32_t absent = 0, changed = 0;

	for (uint32_t i = 0; i < m->n_conds; i++)
		absent += m->conds[i].kind == CL_COND_ABSENT ||
			  m->conds[i].kind == CL_COND_VACANT;
	for (uint32_t i = 0; i < m->n_writes; i++)
		changed += changes_row(&m->writes[i]);
	return absent >= changed;
}

bool
st_warm_proposal(struct st_group *g, const struct cl_propose *m)
{
	if (!is_wanted(g) || !m->n_writes || m->n_writes > writes_max(g))
		return false;
	CODE_PROBE("proposal_warmed", true);
	warm(g, m->writes, m->n_writes, only_inserts(m));
	return true;
}

uint64_t
st_warm_entries(struct st_group *g, uint64_t upto)
{
	struct cl_write *writes = NULL;
	uint64_t last = g->raft->applied;
	uint32_t n = 0, cap = 0;
	struct st_scratch *s;

	/* The entries therefore stay in memory. */
	ASSERT(g->applying && upto <= g->raft->committed);
	/* A leader has warmed the entries of its own term. */
	if (!is_wanted(g) || g->state == ST_GROUP_LEADING)
		return 0;
	s = st_scratch_new(g->node, "writes to warm");
	for (; last < upto && n < writes_max(g); last++) {
		const struct st_entry *e =
		    &st_group_pending(g, last + 1)->entry;

		if (e->n_writes > writes_max(g))
			break;
		for (uint32_t i = 0; i < e->n_writes; i++) {
			writes = arena_more(
			    s->arena, writes, n, &cap, sizeof *writes);
			writes[n++] = e->writes[i];
		}
	}
	CODE_PROBE("entries_warmed", n);
	if (n)
		warm(g, writes, n, false);
	st_scratch_free(s);
	return n ? last : 0;
}
