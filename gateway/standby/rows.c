/* The rows get local commit stamps, so nodes treat them like any others. Each
 * stores the xmin that it has on the primary. */
#include "gateway/standby/rows.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/object_ids.h"
#include "cluster/shards.h"
#include "cluster/site.h"
#include "cluster/system_column.h"
#include "expr/outcome_row.h"
#include "expr/series/chunk.h"
#include "expr/series/layout.h"
#include "gateway/kv/transact.h"
#include "gateway/txn/outcome.h"
#include "gateway/worker/route.h"

#define FRAMING_BYTES 32u
#define BREATH_ROWS   1024u

struct part {
	struct gw_part p;
	uint32_t cap_conds, cap_writes;
	uint32_t table; /* of its last write */
};

struct commit {
	struct gw_stmt *stmt;
	struct arena *arena; /* for errors */
	const struct gw_version *versions;
	size_t n, next, bytes;
	const struct gw_site_position *at, *to;

	/* Of the present slice. */
	struct arena *slice;
	const struct cl_catalog *now;
	struct map *by_group;
	struct part **parts;
	uint32_t n_parts, cap_parts;
};

/* ---- parts ---- */

static void
add_cond(struct commit *c, struct part *x, struct cl_cond cond)
{
	x->p.conds = arena_more(
	    c->slice, x->p.conds, x->p.n_conds, &x->cap_conds, sizeof cond);
	x->p.conds[x->p.n_conds++] = cond;
}

static struct part *
part_of(struct commit *c, const struct cl_placement *p, struct str key)
{
	const uint32_t id[] = {p->id, cl_key_group(c->now, p, key)};
	struct part *x = map_get(c->by_group, MAP_KEY(&id));

	if (x)
		return x;
	x = NEW(c->slice, struct part);
	x->p = (struct gw_part){.placement = p->id, .slot = (uint16_t)id[1]};
	add_cond(c, x, cl_site_cond(c->at->era));
	map_put(c->by_group, MAP_KEY(&id), x);
	c->parts = arena_more(c->slice, c->parts, c->n_parts, &c->cap_parts,
	    sizeof(struct part *));
	c->parts[c->n_parts++] = x;
	return x;
}

/* The schema version makes each replica learn of the table's indexes. */
static void
add_write(struct commit *c, struct part *x, struct str key, struct str value)
{
	if (x->table != cl_key_table(key)) {
		const struct cl_table *t =
		    cl_catalog_table(c->now, cl_key_table(key));

		x->table = cl_key_table(key);
		if (t && t->version)
			add_cond(c, x,
			    (struct cl_cond){CL_COND_SCHEMA,
				str_of(key.p, sizeof(uint32_t)), t->version});
	}
	x->p.writes = arena_more(c->slice, x->p.writes, x->p.n_writes,
	    &x->cap_writes, sizeof *x->p.writes);
	x->p.writes[x->p.n_writes++] = (struct cl_write){
	    value.len ? CL_WRITE_PUT : CL_WRITE_DELETE, key, value};
}

static struct err *
add_position(struct commit *c)
{
	const struct cl_placement *p =
	    cl_catalog_placement(c->now, CL_PLACEMENT_DEFAULT);
	const uint8_t *id = cl_catalog_cluster(c->now)->id;
	struct buf key, note, row;
	struct gw_route to;
	struct part *x;
	struct str pk;

	TRY(ex_outcome_key(c->slice, id, &pk));
	if (!gw_route_row(c->now, &ex_outcomes, pk, &to))
		return gw_propose_stale(c->stmt, c->slice);
	buf_init(&key, c->slice);
	ex_table_row_key(&key, &ex_outcomes, to.key_slot, pk);
	buf_init(&note, c->slice);
	gw_site_position_put(&note, c->to);
	buf_init(&row, c->slice);
	TRY(gw_outcome_note_row(c->slice, id, buf_view(&note), &row));
	x = part_of(c, p, buf_view(&key));
	if (!mutate("replay_unconditioned"))
		add_cond(c, x,
		    (struct cl_cond){
			c->at->row_stamp ? CL_COND_STAMP : CL_COND_ABSENT,
			buf_view(&key), c->at->row_stamp});
	add_write(c, x, buf_view(&key), buf_view(&row));
	return NULL;
}

/* ---- rows ---- */

/* Of two samples with one time, the later commit counts. So they keep the
 * stamps of the primary. `t` is NULL unless the row is one of a user's table.
 */
static struct str
replayed_row(
    struct arena *a, const struct cl_table *t, struct str key, struct str value)
{
	bool ordered = ex_is_series(t) && !mutate("replay_reorders_samples");
	struct str row = ordered ? ex_chunk_with_own_stamp(a, value) : STR_NONE;
	struct ex_chunk_head head;
	uint8_t *bytes;

	if (!row.len)
		row = !t || cl_key_is_chunk(key) || ex_chunk_head(value, &head)
			  ? arena_str(a, value)
			  : cl_row_for_replay(a, value, ordered);
	bytes = (uint8_t *)(uintptr_t)row.p;
	bytes[1] &= CL_ROW_LARGE | CL_ROW_NEWCOMER;
	cl_row_set_stamp(bytes, 0);
	cl_row_sign(row);
	return row;
}

static size_t
weight_of(const struct gw_version *v)
{
	bool deletes_chunk =
	    !v->value_len && cl_key_is_chunk(gw_version_key(v));

	return v->key_len + v->value_len + FRAMING_BYTES +
	       (deletes_chunk ? CL_CHUNK_DELETION_BYTES : 0);
}

static struct err *
add_rows(struct commit *c)
{
	size_t bytes = 0, most = c->stmt->worker->conf->staged_bytes;
	const struct cl_placement *p = NULL;
	const struct cl_object *o = NULL;
	uint32_t table = 0, placement;

	for (; c->next < c->n && bytes < most; c->next++) {
		const struct gw_version *v = &c->versions[c->next];
		struct str key = gw_version_key(v), row = STR_NONE;

		if (cl_key_table(key) != table) {
			table = cl_key_table(key);
			if (!cl_catalog_rows_of(c->now, table, &placement))
				return gw_propose_stale(c->stmt, c->slice);
			p = cl_catalog_placement(c->now, placement);
			o = cl_find(c->now, CL_TABLE, table);
		}
		if (cl_key_group(c->now, p, key) >= p->n_slots)
			return ERR(c->slice, ERRCODE_DATA_CORRUPTED,
			    "the archive has a row of table %u that belongs to "
			    "none of the table's shards",
			    table);
		if (v->value_len)
			row = replayed_row(c->slice, o ? &o->u.table : NULL,
			    key, gw_version_value(v));
		add_write(c, part_of(c, p, key), key, row);
		bytes += weight_of(v);
		if (c->next % BREATH_ROWS == BREATH_ROWS - 1)
			TRY(gw_stmt_breathe(c->stmt, c->slice));
	}
	return NULL;
}

/* The position's group comes first, and so decides the transaction. */
static struct err *
next_slice(void *arg, bool first, struct gw_transact *out, bool *more)
{
	struct commit *c = arg;
	struct gw_part *parts;
	struct err *e;

	arena_reset(c->slice);
	c->now = gw_catalog_retain_now(c->stmt->worker->catalog, c->slice);
	c->by_group = map_new(c->slice);
	c->parts = NULL;
	c->n_parts = c->cap_parts = 0;
	if (first)
		c->next = 0;
	e = first ? add_position(c) : NULL;
	if (e || (e = add_rows(c)))
		return err_copy(c->arena, e);
	out->parts = parts = NEW_N(c->slice, struct gw_part, c->n_parts);
	out->n_parts = c->n_parts;
	for (uint32_t i = 0; i < c->n_parts; i++)
		parts[i] = c->parts[i]->p;
	*more = c->next < c->n;
	return NULL;
}

/* ---- the transaction ---- */

/* A commit may follow the drop of its table, but never precedes its creation.
 */
static struct err *
select_rows(struct commit *c, struct gw_version *versions)
{
	const struct cl_catalog *now =
	    gw_catalog_retain_now(c->stmt->worker->catalog, c->slice);
	uint32_t table = 0, placement;
	struct str position;
	bool exists = false;
	size_t n = c->n;

	TRY(ex_outcome_key(c->arena, cl_catalog_cluster(now)->id, &position));
	c->n = 0;
	for (size_t i = 0; i < n; i++) {
		struct str key = gw_version_key(&versions[i]);

		if (cl_key_table(key) != table) {
			table = cl_key_table(key);
			exists = cl_catalog_rows_of(now, table, &placement);
			if (!exists && !cl_id_is_assigned(now, table))
				return ERR(c->arena, ERRCODE_DATA_CORRUPTED,
				    "the archive has rows of table %u before "
				    "its definition",
				    table);
		}
		if (exists && !gw_is_local_row(position, key)) {
			c->bytes += weight_of(&versions[i]);
			versions[c->n++] = versions[i];
		}
		if (i % (64 * BREATH_ROWS) == 64 * BREATH_ROWS - 1)
			TRY(gw_stmt_breathe(c->stmt, c->arena));
	}
	return NULL;
}

static struct err *
attempt(struct commit *c, struct arena *a)
{
	struct gw_transact t = {.arg = c};
	bool more;

	gw_stmt_progress(c->stmt);
	TRY(next_slice(c, true, &t, &more));
	if (more) {
		t.slice = next_slice;
		t.looks_at = c->bytes;
	}
	gw_transact_run(c->stmt, a, &t);
	if (t.outcome == GW_END_FALSE)
		return ERR(c->arena, ERRCODE_SERIALIZATION_FAILURE,
		    "another gateway has moved the standby's position");
	return t.outcome == GW_END_APPLIED ? NULL : err_copy(c->arena, t.err);
}

/* Shards move meanwhile, which makes an attempt stale. */
static struct err *
commit(struct commit *c)
{
	uint64_t until_us = c->stmt->deadline_us;

	for (unsigned tries = 1;; tries++) {
		struct arena *a = arena_new(c->arena, "replay attempt");
		struct err *e = attempt(c, a);
		bool stale = c->stmt->stale;

		arena_free(a);
		c->stmt->stale = false;
		if (!e || !stale ||
		    world_mono_us(c->stmt->worker->world) >= until_us ||
		    !gw_stmt_backoff(c->stmt, tries))
			return e;
	}
}

struct err *
gw_replay_commit(struct gw_stmt *s, struct arena *a,
    struct gw_version *versions, size_t n, struct gw_site_position *at,
    struct gw_site_position next)
{
	struct commit c = {.stmt = s,
	    .arena = a,
	    .versions = versions,
	    .n = gw_versions_keep_newest(s->worker->world, versions, n),
	    .at = at,
	    .to = &next,
	    .slice = arena_new(a, "replay slice")};
	struct gw_site_position stored;
	struct err *e;

	ASSERT(next.era == at->era && next.stamp >= at->stamp && !at->ended_at);
	/* Later local writes must outrank the samples that keep their stamps.
	 */
	if (!mutate("write_below_takeover"))
		s->ops->seen = cl_stamp_max(s->ops->seen, next.stamp);
	gw_stmt_progress(s);
	e = select_rows(&c, versions);
	if (!e)
		e = commit(&c);
	arena_free(c.slice);
	TRY(e);
	gw_stmt_progress(s);
	TRY(gw_site_position_read(
	    s, a, gw_catalog_retain_now(s->worker->catalog, a), &stored));
	if (stored.era != next.era || stored.stamp != next.stamp ||
	    stored.driver != next.driver || stored.ended_at != next.ended_at)
		return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		    "another gateway has moved the standby's position");
	*at = stored;
	return NULL;
}
