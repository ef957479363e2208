#include "regress/sim/replicas.h"

#include <inttypes.h>
#include <xxhash.h>

#include "cluster/catalog.h"
#include "cluster/chunk.h"
#include "cluster/event_log.h"
#include "cluster/key.h"
#include "cluster/locks.h"
#include "cluster/row.h"
#include "cluster/shape.h"
#include "expr/index_cover.h"
#include "expr/table.h"
#include "regress/sim/stored_buckets.h"
#include "regress/sim/stored_chunks.h"
#include "regress/sim/stored_entries.h"
#include "storage/node.h"
#include "storage/raft/group.h"
#include "storage/rows/index_terms.h"

/* ---- the catalog, as the disks have it ---- */

/* Objects of two kinds, each from the disk that has it newest: a node that was
 * removed or is behind must not decide. */
struct view {
	struct arena *arena;
	struct cl_object *objects;
	uint32_t n, cap;
};

/* NULL: there is none. */
static struct cl_object *
object_find(const struct view *v, enum cl_kind kind, uint32_t id)
{
	for (size_t i = 0; i < v->n; i++)
		if (v->objects[i].kind == kind && v->objects[i].id == id)
			return v->objects[i].stamp && !v->objects[i].deleted
				   ? &v->objects[i]
				   : NULL;
	return NULL;
}

static struct cl_object *
object_of(struct view *v, enum cl_kind kind, uint32_t id)
{
	for (size_t i = 0; i < v->n; i++)
		if (v->objects[i].kind == kind && v->objects[i].id == id)
			return &v->objects[i];
	v->objects =
	    arena_more(v->arena, v->objects, v->n, &v->cap, sizeof *v->objects);
	v->objects[v->n] = (struct cl_object){.kind = kind, .id = id};
	return &v->objects[v->n++];
}

static bool
take_object(void *arg, struct str key, struct str val)
{
	struct view *v = arg;
	struct cl_object o = {.id = 0}, *known;
	struct cl_row_head h;
	enum cl_kind kind;
	struct err *e;
	uint32_t id;

	if (!cl_object_key_read(key, &kind, &id))
		return false; /* the next table begins */
	if ((kind != CL_PLACEMENT && kind != CL_TABLE && kind != CL_INDEX &&
		kind != CL_SEQUENCE && kind != CL_SHARDS &&
		kind != CL_ENTRY_TABLE) ||
	    !cl_row_head(val, &h))
		return true;
	known = object_of(v, kind, id);
	if (known->stamp >= h.stamp)
		return true;
	if (h.flags & CL_ROW_TOMBSTONE) {
		known->stamp = h.stamp;
		known->deleted = true;
		return true;
	}
	e = cl_object_row_read(
	    v->arena, arena_str(v->arena, key), arena_str(v->arena, val), &o);
	ASSERT(!e);
	*known = o;
	known->kind = kind;
	known->id = id;
	known->stamp = h.stamp;
	return true;
}

static const struct cl_shards *
shards_of(const struct view *v, uint32_t table)
{
	static const struct cl_shard all = {.group = 0};
	static const struct cl_shards whole = {.n = 1, .list = &all};
	const struct cl_object *o = object_find(v, CL_SHARDS, table);

	return o ? arena_dup(v->arena, &o->u.shards, sizeof whole) : &whole;
}

static struct cl_extent
extent_of(const struct view *v, const struct cl_placement *p, uint32_t group,
    uint32_t table)
{
	return (struct cl_extent){cl_group_span(p, (uint16_t)group),
	    shards_of(v, table), (uint16_t)group};
}

/* ---- one copy of one slot of one table ---- */

/* The rows of a table in the extent of one group. */
struct walk {
	struct str prefix;
	struct cl_extent extent;
	bool (*take)(void *arg, struct str key, struct str val);
	void *arg;
	struct arena *arena;
	struct str next; /* the start of the group's next shard; or empty */
};

static bool
walk_ev(void *arg, struct str key, struct str val)
{
	struct walk *w = arg;
	struct cl_key_range run;
	struct str pk;

	if (!cl_key_is_under(key, w->prefix))
		return false;
	if (st_extent_has(&w->extent, key))
		return w->take(w->arg, key, val);
	if (!cl_key_is_ordered(key))
		return true;
	pk = str_skip(key, CL_KEY_PREFIX);
	if (!st_extent_next(&w->extent, w->arena, pk, &run))
		return false;
	if (str_cmp(run.start, pk) > 0)
		w->next = run.start;
	return !w->next.len;
}

static void
walk(const struct fleet_node *n, struct arena *a, uint32_t id, struct walk w)
{
	struct buf from;

	w.arena = a;
	buf_init(&from, a);
	do {
		from.len = 0;
		cl_key_prefix(&from, id, st_span_prefix(w.extent.slots));
		buf_str(&from, w.next);
		w.prefix = str_of(from.p, CL_KEY_PREFIX);
		w.next = STR_NONE;
		engine_mem_each(
		    n->disk.disk, KV_ROWS, buf_view(&from), walk_ev, &w);
	} while (w.next.len);
}

struct digest {
	const struct view *view; /* the catalog; for versions */
	struct str prefix;
	uint64_t rows, hash;
};

static bool
take_row(void *arg, struct str key, struct str val)
{
	struct digest *d = arg;

	if (!str_has_prefix(key, d->prefix))
		return false;
	d->rows++;
	d->hash = XXH3_64bits_withSeed(key.p, key.len, d->hash);
	d->hash = XXH3_64bits_withSeed(val.p, val.len, d->hash);
	return true;
}

static void
digest_slot(struct digest *d, const struct fleet_node *n, struct arena *a,
    uint32_t table, struct cl_extent extent)
{
	*d = (struct digest){.rows = 0};
	walk(n, a, table,
	    (struct walk){.extent = extent, .take = take_row, .arg = d});
}

static const struct fleet_node *
node_of(const struct fleet *f, uint32_t member)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (f->nodes[i].node &&
		    st_node_member(f->nodes[i].node) == member)
			return &f->nodes[i];
	return NULL;
}

bool
replicas_was_removed(
    const struct fleet *f, const struct st_node *node, struct st_gid gid)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		struct st_node *n = f->nodes[i].node;
		const struct st_group *g = n ? st_group_exactly(n, gid) : NULL;

		if (g && g->state == ST_GROUP_LEADING && !node->witness)
			return st_group_rank(g, st_node_member(node)) ==
			       g->raft->n_members;
	}
	return false;
}

/* A group's i-th node; NULL if its disk was lost or a move removed it. */
static const struct fleet_node *
replica_at(const struct fleet *f, const struct cl_placement *p, uint32_t slot,
    unsigned i)
{
	const struct cl_slot_map *map = &p->slots[slot];
	const struct fleet_node *n = node_of(f, map->members[i]);
	struct st_gid gid = {p->id, (uint16_t)slot, map->epoch};

	return n && map->to && replicas_was_removed(f, n->node, gid) ? NULL : n;
}

/* In the catalog's group, by what is known so far. */
static bool
votes(const struct fleet *f, const struct view *v, const struct fleet_node *n)
{
	const struct cl_object *o =
	    object_find(v, CL_PLACEMENT, CL_PLACEMENT_CATALOG);
	const struct cl_slot_map *map = o ? o->u.placement.slots : NULL;

	for (unsigned i = 0; o && i < map->n; i++)
		if (node_of(f, map->members[i]) == n)
			return true;
	return false;
}

/* What is known of the catalog says whose disks have it: another may keep what
 * was dropped, and forgotten by all others, long ago. */
static void
view_read(struct view *v, const struct fleet *f, struct arena *a)
{
	struct view all = {.arena = a};
	struct buf from;

	*v = (struct view){.arena = a};
	buf_init(&from, a);
	cl_key_prefix(&from, CL_TABLE_OBJECTS, 0);
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		engine_mem_each(f->nodes[i].disk.disk, KV_ROWS, buf_view(&from),
		    take_object, &all);
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (votes(f, &all, &f->nodes[i]))
			engine_mem_each(f->nodes[i].disk.disk, KV_ROWS,
			    buf_view(&from), take_object, v);
}

struct slot {
	uint32_t table;
	const struct cl_placement *placement;
	uint16_t slot;
	struct cl_extent extent;
};

static const char *
slot_differs(const struct fleet *f, struct arena *a, const struct slot *s)
{
	const struct fleet_node *first = NULL;
	struct digest d0 = {.rows = 0}, d;

	for (unsigned i = 0; i < s->placement->slots[s->slot].n; i++) {
		const struct fleet_node *n =
		    replica_at(f, s->placement, s->slot, i);

		if (!n)
			continue;
		if (!first) {
			first = n;
			digest_slot(&d0, n, a, s->table, s->extent);
			continue;
		}
		digest_slot(&d, n, a, s->table, s->extent);
		if (d.rows != d0.rows || d.hash != d0.hash)
			return arena_printf(a,
			    "table %u, slot %u: node-%u has %" PRIu64
			    " rows and tombstones, node-%u has %" PRIu64 "%s",
			    s->table, s->slot, first->index + 1, d0.rows,
			    n->index + 1, d.rows,
			    d.rows == d0.rows ? ", different ones" : "");
	}
	return NULL;
}

/* A table, or an index, whose entries may be a table. */
static bool
has_rows(const struct view *v, uint32_t id)
{
	for (size_t i = 0; i < v->n; i++)
		if (v->objects[i].id == id && !v->objects[i].deleted &&
		    (v->objects[i].kind == CL_TABLE ||
			v->objects[i].kind == CL_INDEX ||
			v->objects[i].kind == CL_ENTRY_TABLE))
			return true;
	return false;
}

/* Members forget those of tables that are gone when they like. */
static bool
take_version(void *arg, struct str key, struct str val)
{
	struct digest *d = arg;
	struct cur id = cur_of(str_skip(key, key.len - 4));
	uint32_t table = cur_be32(&id);

	if (!str_has_prefix(key, d->prefix))
		return false;
	return (table >= CL_ID_FIRST && !has_rows(d->view, table)) ||
	       take_row(arg, key, val);
}

/* What of a group is not rows: decisions, resolved ids, members, kept results,
 * schema versions, prepared parts. */
static void
digest_state(struct digest *d, const struct fleet_node *n, struct arena *a,
    struct st_gid gid)
{
	static const struct {
		char letter;
		bool (*take)(void *arg, struct str key, struct str val);
	} kinds[] = {{'D', take_row}, {'E', take_row}, {'M', take_row},
	    {'S', take_row}, {'V', take_version}, {'Y', take_row},
	    {'o', take_row}};

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
		struct buf prefix;

		buf_init(&prefix, a);
		buf_u8(&prefix, (uint8_t)kinds[i].letter);
		st_gid_put(&prefix, gid);
		d->prefix = buf_view(&prefix);
		engine_mem_each(
		    n->disk.disk, KV_META, d->prefix, kinds[i].take, d);
	}
}

static const char *
state_differs(const struct fleet *f, const struct view *v, struct arena *a,
    const struct cl_placement *p, uint32_t slot)
{
	const struct cl_slot_map *map = &p->slots[slot];
	struct st_gid gid = {p->id, (uint16_t)slot, map->epoch};
	const struct fleet_node *first = NULL;
	struct digest d0 = {.view = v}, d;

	for (unsigned i = 0; i < map->n; i++) {
		const struct fleet_node *n = replica_at(f, p, slot, i);

		if (!n)
			continue;
		d = (struct digest){.view = v};
		digest_state(first ? &d : &d0, n, a, gid);
		if (first && (d.rows != d0.rows || d.hash != d0.hash))
			return arena_printf(a,
			    "placement %u, slot %u: what node-%u and node-%u "
			    "keep beside rows differs",
			    gid.placement, gid.slot, first->index + 1,
			    n->index + 1);
		first = first ? first : n;
	}
	return NULL;
}

static bool
lists_lost_node(const struct fleet *f, const struct cl_placement *p)
{
	for (uint32_t i = 0; i < p->n_slots; i++)
		for (unsigned m = 0; m < p->slots[i].n; m++)
			if (!node_of(f, p->slots[i].members[m]))
				return true;
	return false;
}

/* A move waits for a lost node until an operator removes that. */
static const char *
moves_still(const struct fleet *f, struct arena *a, const struct cl_object *o)
{
	if (!o->deleted && o->u.placement.retired)
		return arena_printf(a, "placement %u is still there", o->id);
	return !o->deleted && cl_placement_moves(&o->u.placement) &&
		       !lists_lost_node(f, &o->u.placement)
		   ? arena_printf(a, "placement %u still moves", o->id)
		   : NULL;
}

struct leavings {
	const struct view *view;
	enum kv_file file;
	uint32_t placement; /* that is no more; 0: none was found */
};

static bool
find_leavings(void *arg, struct str key, struct str val)
{
	struct leavings *l = arg;
	struct cur c = cur_of(key);
	struct st_gid gid;

	(void)val;
	if (l->file == KV_META && !strchr(ST_GROUP_RECORDS, cur_u8(&c)))
		return true;
	if (st_gid_get(&c, &gid) &&
	    !object_find(l->view, CL_PLACEMENT, gid.placement))
		l->placement = gid.placement;
	return !l->placement;
}

static const char *
groups_left(const struct fleet *f, const struct view *v, struct arena *a)
{
	for (uint32_t i = 0; i < f->conf.nodes * 2; i++) {
		struct leavings l = {
		    .view = v, .file = i % 2 ? KV_LOG : KV_META};

		engine_mem_each(f->nodes[i / 2].disk.disk, l.file, STR(""),
		    find_leavings, &l);
		if (l.placement)
			return arena_printf(a,
			    "node-%u keeps groups of placement %u", i / 2 + 1,
			    l.placement);
	}
	return NULL;
}

static const char *
states_differ(const struct fleet *f, const struct view *v, struct arena *a,
    const struct cl_object *o)
{
	const struct cl_placement *p = &o->u.placement;

	for (uint32_t i = 0; !o->deleted && i < p->n_slots; i++) {
		const char *why = state_differs(f, v, a, p, i);

		if (why)
			return why;
	}
	return NULL;
}

static struct stored_chunks
chunks_at(const struct fleet_node *n, struct arena *a, uint32_t table,
    struct cl_extent extent)
{
	struct stored_chunks x = {.arena = a};

	if (n)
		walk(n, a, table,
		    (struct walk){.extent = extent,
			.take = stored_chunks_take,
			.arg = &x});
	return x;
}

/* They count the rows that a node keeps of other groups too. */
static const char *
buckets_wrong(const struct fleet *f, struct arena *a, uint32_t table,
    const struct cl_index *search)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (f->nodes[i].node &&
		    !stored_buckets_are_right(
			f->nodes[i].disk.disk, a, table, search))
			return arena_printf(a,
			    "table or index %u: node-%u has wrong buckets",
			    search ? search->id : table, i + 1);
	return NULL;
}

static const char *
table_differs(const struct fleet *f, struct view *v, struct arena *a,
    uint32_t table, uint32_t placement)
{
	const struct cl_object *o = object_of(v, CL_PLACEMENT, placement);
	const struct cl_placement *p = &o->u.placement;

	if (o->deleted || o->stamp == 0)
		return NULL;
	for (uint32_t i = 0; i < p->n_slots; i++) {
		struct slot s = {
		    table, p, (uint16_t)i, extent_of(v, p, i, table)};
		const char *why = slot_differs(f, a, &s);
		struct stored_chunks chunks = chunks_at(replica_at(f, p, i, 0),
		    a, table, extent_of(v, p, i, table));

		if (!why)
			why = stored_chunks_wrong(&chunks);
		if (why)
			return why;
	}
	return buckets_wrong(f, a, table, NULL);
}

/* ---- unique indexes: of the cluster as a whole ---- */

/* Values and who has them, as a sum of digests: by the rows of the index'
 * table, and by the entries. */
struct values {
	struct arena *arena;
	const struct cl_table *entries;
	const struct ex_index *keys; /* NULL: these are the entries */
	struct stored_chunks chunks;
	uint64_t n, sum;
};

static void
add_value(struct values *x, struct str key, struct str owner)
{
	struct buf b;

	buf_init(&b, x->arena);
	buf_lenstr(&b, key);
	buf_str(&b, owner);
	x->n++;
	x->sum += XXH3_64bits(b.p, b.len);
}

static bool
take_value(void *arg, struct str key, struct str val)
{
	struct values *x = arg;
	uint32_t last = x->entries->n_columns;
	bool only_keys = x->entries->index->ordered; /* they name their rows */
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct cl_row_head h;
	struct ex_entry e;
	struct val owner;

	val = stored_chunks_fill(&x->chunks, key, val);
	if (!cl_row_head(val, &h) || (h.flags & CL_ROW_TOMBSTONE))
		return true;
	if (!x->keys && only_keys) {
		add_value(x, pk, STR_NONE);
	} else if (!x->keys) {
		if (!ex_table_read(
			x->arena, x->entries, pk, val, &last, 1, &owner))
			add_value(x, pk, owner.u.s);
	} else if (!ex_index_row_entry(x->arena, x->keys, pk, val, &e) &&
		   e.in) {
		add_value(x, e.key, only_keys ? STR_NONE : pk);
	}
	return true;
}

/* One copy of each slot: they are equal. */
static void
sum_values(const struct fleet *f, const struct view *v, struct values *x,
    const struct cl_placement *p, uint32_t table)
{
	for (uint32_t i = 0; i < p->n_slots; i++) {
		const struct fleet_node *n = NULL;

		for (uint32_t m = 0; m < p->slots[i].n && !n; m++)
			n = replica_at(f, p, i, m);
		if (!n)
			continue;
		x->chunks =
		    chunks_at(n, x->arena, table, extent_of(v, p, i, table));
		walk(n, x->arena, table,
		    (struct walk){.extent = extent_of(v, p, i, table),
			.take = take_value,
			.arg = x});
	}
}

/* I6: a value has an entry, and an entry has its row. */
static const char *
values_wrong(const struct fleet *f, struct view *v, struct arena *a,
    const struct cl_table *t, const struct cl_index *def,
    const struct cl_placement *p)
{
	struct cl_index *x = arena_dup(a, def, sizeof *def);
	struct values is = {.arena = a}, should = {.arena = a};
	struct ex_index *keys;
	const char *why;

	x->entries = is.entries = should.entries = cl_index_entries(a, t, x);
	if (!x->entries || ex_index_open(a, t, x, &keys))
		return NULL;
	why = table_differs(f, v, a, def->id, t->placement);
	if (why)
		return why;
	should.keys = keys;
	sum_values(f, v, &is, p, def->id);
	sum_values(f, v, &should, p, def->table);
	if (is.n == should.n && is.sum == should.sum)
		return NULL;
	return arena_printf(a,
	    "index %u has %" PRIu64 " entries%s, its table's rows have "
	    "%" PRIu64 " values",
	    def->id, is.n, is.n == should.n ? ", different ones" : "",
	    should.n);
}

/* ---- indexes: of each copy by itself ---- */

/* Entries as a sum of their digests: of an index' own, and of those that its
 * rows say it should have. */
struct entries {
	struct stored_chunks chunks;
	struct arena *arena;
	const struct ex_index *keys;
	uint32_t index;
	uint64_t n, sum;
};

static void
add_entry(struct entries *x, struct str key)
{
	x->n++;
	x->sum += XXH3_64bits(key.p, key.len);
}

static void
add_projected(struct entries *x, struct str key, struct str projection)
{
	x->n++;
	x->sum += XXH3_64bits_withSeed(
	    key.p, key.len, XXH3_64bits(projection.p, projection.len));
}

/* Of the sums of a search index, the rows and the first column count. Those of
 * an ordered table are in buckets, which are compared with the rows' entries.
 */
static void
take_posting(struct entries *x, struct str key, struct str val)
{
	uint8_t kind = (uint8_t)key.p[CL_KEY_PREFIX];
	struct st_terms_sums sums = {{0}};

	if (kind == (cl_key_is_ordered(key) ? ST_TERMS_ROW : ST_TERMS_SUMS))
		st_terms_sums_add(&sums, val, 1);
	else if (kind != ST_TERMS_ROW)
		add_entry(x, key);
	x->sum += sums.n[0] + sums.n[1];
}

static void
take_entry(struct entries *x, struct str key, struct str val)
{
	size_t columns;

	if (ex_index_definition(x->keys)->inverted)
		take_posting(x, key, val);
	else if (st_index_value_get(key, val, &columns))
		add_projected(x, key, st_index_value_projection(val));
}

static void
add_postings(struct entries *x, struct str key, struct str row)
{
	const struct cl_index *def = ex_index_definition(x->keys);
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct ex_postings p;
	struct val *inputs;
	struct buf b;

	if (cl_key_is_chunk(key) ||
	    ex_index_read(x->arena, x->keys, pk, row, &inputs) ||
	    ex_postings_of(x->arena, x->keys, inputs, &p))
		return;
	buf_init(&b, x->arena);
	for (uint32_t i = 0; i < p.n; i++) {
		b.len = 0;
		cl_key_prefix(&b, x->index, cl_key_slot_of(key));
		buf_str(&b, p.list[i].key);
		buf_str(&b, pk);
		add_entry(x, buf_view(&b));
	}
	x->sum += ex_index_is_search(def) + (uint64_t)p.lengths[0];
}

static bool
take_indexed(void *arg, struct str key, struct str val)
{
	struct entries *x = arg;
	struct cl_row_head h;
	struct buf b;
	bool in;

	val = stored_chunks_fill(&x->chunks, key, val);
	if (!cl_row_head(val, &h) || (h.flags & CL_ROW_TOMBSTONE))
		return true;
	if (ex_index_definition(x->keys)->inverted) {
		add_postings(x, key, val);
		return true;
	}
	buf_init(&b, x->arena);
	cl_key_prefix(&b, x->index, cl_key_slot_of(key));
	if (!ex_index_row_key(x->arena, x->keys, str_skip(key, CL_KEY_PREFIX),
		val, &b, &in) &&
	    in)
		add_projected(x, buf_view(&b),
		    ex_index_projection(
			x->arena, ex_index_definition(x->keys), val));
	return true;
}

struct record {
	struct str key;
	struct st_index_record r;
};

static bool
take_record(void *arg, struct str key, struct str val)
{
	struct record *x = arg;

	if (str_eq(key, x->key))
		st_index_record_get(val, &x->r);
	return false;
}

/* The entries of all groups lie together, so one pass sums them by group. */
struct stored_index {
	struct str prefix;
	uint32_t n_groups;
	bool ordered; /* the table */
	struct cl_extent *extents;
	struct entries *sums;
};

static bool
take_stored(void *arg, struct str key, struct str val)
{
	struct stored_index *x = arg;
	const struct cl_index *def = ex_index_definition(x->sums->keys);
	uint32_t first = 0, last = UINT32_MAX;
	struct str pk;

	if (!str_has_prefix(key, x->prefix))
		return false;
	if (cl_key_is_ordered(key) && st_index_entry_pk(def, key, val, &pk))
		first = last = cl_shards_group(x->extents->shards, pk);
	for (uint32_t i = first; i <= last && i < x->n_groups; i++) {
		struct cl_extent e = x->extents[i];

		if (x->ordered)
			e.slots = CL_SPAN_NONE;
		if (st_index_entry_is_in(&e, def, key, val))
			take_entry(&x->sums[i], key, val);
	}
	return true;
}

static const struct entries *
entries_by_group(const struct fleet_node *n, struct arena *a,
    struct stored_index x, const struct ex_index *keys)
{
	const uint32_t index = ex_index_definition(keys)->id;
	struct buf prefix;

	buf_init(&prefix, a);
	buf_be32(&prefix, index);
	x.prefix = buf_view(&prefix);
	x.sums = NEW_N(a, struct entries, x.n_groups);
	for (uint32_t i = 0; i < x.n_groups; i++)
		x.sums[i] =
		    (struct entries){.arena = a, .keys = keys, .index = index};
	stored_entries_each(n->disk.disk, a, index, take_stored, &x);
	return x.sums;
}

static const char *
entries_wrong(const struct fleet_node *n, struct arena *a,
    const struct cl_index *def, struct entries is, struct cl_extent extent)
{
	struct entries should = {.arena = a, .keys = is.keys, .index = def->id};
	struct record at = {.r.state = ST_INDEX_NONE};
	uint16_t slot = extent.group;
	struct buf key;

	should.chunks = chunks_at(n, a, def->table, extent);
	walk(n, a, def->table,
	    (struct walk){
		.extent = extent, .take = take_indexed, .arg = &should});
	buf_init(&key, a);
	st_key_index(&key, def->id, slot);
	at.key = buf_view(&key);
	engine_mem_each(n->disk.disk, KV_META, at.key, take_record, &at);
	if (is.n == should.n && is.sum == should.sum &&
	    at.r.state == ST_INDEX_WHOLE)
		return NULL;
	return arena_printf(a,
	    "index %u, slot %u: node-%u has %" PRIu64 " entries%s, its rows "
	    "%" PRIu64 ", the index is in state %u",
	    def->id, slot, n->index + 1, is.n,
	    is.n == should.n && is.sum != should.sum ? ", different ones" : "",
	    should.n, (unsigned)at.r.state);
}

static const char *
index_wrong(const struct fleet *f, struct view *v, struct arena *a,
    const struct cl_index *def)
{
	const struct cl_object *t = object_find(v, CL_TABLE, def->table);
	const struct cl_object *o =
	    t ? object_find(v, CL_PLACEMENT, t->u.table.placement) : NULL;
	const struct cl_placement *p = o ? &o->u.placement : NULL;
	const struct entries **sums =
	    NEW_N(a, const struct entries *, f->conf.nodes);
	struct stored_index x;
	struct ex_index *keys;
	const char *why = NULL;

	if (!p || def->state == CL_INDEX_FAILED ||
	    ex_index_open(a, &t->u.table, def, &keys))
		return NULL;
	if (cl_index_has_entries(def))
		why = values_wrong(f, v, a, &t->u.table, def, p);
	else if (ex_index_is_search(def))
		why = buckets_wrong(f, a, def->table, def);
	if (def->ordered)
		return why; /* an entry table has no local entries */
	x = (struct stored_index){.n_groups = p->n_slots,
	    .ordered = t->u.table.ordered,
	    .extents = NEW_N(a, struct cl_extent, p->n_slots)};
	for (uint32_t i = 0; i < p->n_slots; i++)
		x.extents[i] = extent_of(v, p, i, def->table);
	for (uint32_t i = 0; i < p->n_slots && !why; i++)
		for (uint32_t m = 0; m < p->slots[i].n && !why; m++) {
			const struct fleet_node *n = replica_at(f, p, i, m);

			if (!n)
				continue;
			if (!sums[n->index])
				sums[n->index] =
				    entries_by_group(n, a, x, keys);
			why = entries_wrong(
			    n, a, def, sums[n->index][i], x.extents[i]);
		}
	return why;
}

struct leftover {
	const struct view *view;
	uint32_t index;
};

static bool
take_leftover(void *arg, struct str key, struct str val)
{
	struct leftover *x = arg;
	uint32_t index;
	uint16_t slot;
	struct str rest;

	(void)val;
	if (cl_key_split(key, &index, &slot, &rest) &&
	    !object_find(x->view, CL_INDEX, index))
		x->index = index;
	return !x->index;
}

/* Rows of tables, and of indexes' entries, that are not there any more. */
static bool
take_leftover_row(void *arg, struct str key, struct str val)
{
	struct leftover *x = arg;
	const struct cl_object *o;
	uint32_t id;
	uint16_t slot;
	struct str rest;

	(void)val;
	if (!cl_key_split(key, &id, &slot, &rest) || id < CL_ID_FIRST ||
	    object_find(x->view, CL_TABLE, id) ||
	    object_find(x->view, CL_ENTRY_TABLE, id) ||
	    object_find(x->view, CL_SEQUENCE, id))
		return true;
	o = object_find(x->view, CL_INDEX, id);
	if (!o || o->u.index.state == CL_INDEX_FAILED)
		x->index = id;
	return !x->index;
}

static const char *
indexes_wrong(const struct fleet *f, struct view *v, struct arena *a)
{
	const char *why = NULL;

	for (size_t i = 0; i < v->n && !why; i++) {
		const struct cl_object *o = &v->objects[i];

		if (o->kind == CL_INDEX && o->stamp && !o->deleted)
			why = index_wrong(f, v, a, &o->u.index);
		if (o->kind == CL_ENTRY_TABLE && o->stamp && !o->deleted)
			why = o->u.entry_table.state == CL_ENTRIES_READY
				  ? index_wrong(f, v, a, &o->u.entry_table.def)
				  : "an entry table is not ready";
	}
	for (uint32_t i = 0; i < f->conf.nodes && !why; i++) {
		struct leftover x = {.view = v};

		engine_mem_each(f->nodes[i].disk.disk, KV_INDEX, STR_NONE,
		    take_leftover, &x);
		if (x.index)
			why = arena_printf(a,
			    "node-%u has entries of index %u, which is "
			    "dropped",
			    i + 1, x.index);
		engine_mem_each(f->nodes[i].disk.disk, KV_ROWS, STR_NONE,
		    take_leftover_row, &x);
		if (x.index && !why)
			why = arena_printf(a,
			    "node-%u has rows of table or index %u, which is "
			    "dropped",
			    i + 1, x.index);
	}
	return why;
}

const char *
replicas_differ(const struct fleet *f, struct arena *a)
{
	const char *why;
	struct view v;
	size_t n;

	view_read(&v, f, a);
	why = table_differs(f, &v, a, CL_TABLE_OBJECTS, CL_PLACEMENT_CATALOG);
	if (!why)
		why = table_differs(
		    f, &v, a, CL_TABLE_NAMES, CL_PLACEMENT_CATALOG);
	if (!why)
		why = table_differs(
		    f, &v, a, CL_TABLE_LOCK_LOG, CL_PLACEMENT_CATALOG);
	if (!why)
		why = table_differs(
		    f, &v, a, CL_TABLE_EVENTS, CL_PLACEMENT_CATALOG);
	if (!why)
		why = table_differs(
		    f, &v, a, CL_TABLE_OUTCOMES, CL_PLACEMENT_DEFAULT);
	n = v.n;
	for (size_t i = 0; i < n && !why; i++)
		if (v.objects[i].kind == CL_TABLE && !v.objects[i].deleted)
			why = table_differs(f, &v, a, v.objects[i].id,
			    v.objects[i].u.table.placement);
	for (size_t i = 0; i < n && !why; i++)
		if (v.objects[i].kind == CL_PLACEMENT && v.objects[i].stamp) {
			why = moves_still(f, a, &v.objects[i]);
			if (!why)
				why = states_differ(f, &v, a, &v.objects[i]);
		}
	if (!why)
		why = groups_left(f, &v, a);
	return why ? why : indexes_wrong(f, &v, a);
}

/* ---- tombstones ---- */

struct stones {
	cl_stamp before;
	const struct fleet *fleet;
	const struct view *view;
	const struct fleet_node *node;
	uint64_t n;
};

/* By the catalog. A node that was a member keeps its copy, which nobody asks
 * any more. */
static bool
is_member(const struct stones *s, uint32_t table, uint16_t slot, struct str pk)
{
	const struct cl_object *o = object_find(s->view, CL_INDEX, table);
	const struct cl_object *e = object_find(s->view, CL_ENTRY_TABLE, table);
	const struct cl_slot_map *map;

	/* Outcome rows belong to the default placement, not to the catalog. */
	if (table < CL_ID_FIRST && table != CL_TABLE_OUTCOMES)
		return votes(s->fleet, s->view, s->node);
	o = object_find(s->view, CL_TABLE,
	    o   ? o->u.index.table
	    : e ? e->u.entry_table.def.table
		: table);
	o = object_find(s->view, CL_PLACEMENT,
	    o ? o->u.table.placement : CL_PLACEMENT_DEFAULT);
	if (slot == CL_SLOT_ORDERED)
		slot = cl_shards_group(shards_of(s->view, table), pk);
	else if (o && o->u.placement.n_slots)
		slot = cl_slot_group(&o->u.placement, slot);
	map = o && slot < o->u.placement.n_slots ? &o->u.placement.slots[slot]
						 : NULL;
	for (unsigned i = 0; map && i < map->n; i++)
		if (node_of(s->fleet, map->members[i]) == s->node)
			return true;
	return false;
}

static bool
take_stone(void *arg, struct str key, struct str val)
{
	struct stones *s = arg;
	struct cl_row_head h;
	uint32_t table;
	uint16_t slot;
	struct str rest;

	if (!cl_key_split(key, &table, &slot, &rest) ||
	    !is_member(s, table, slot, rest))
		return true;
	s->n += cl_row_head(val, &h) && (h.flags & CL_ROW_TOMBSTONE) &&
		h.stamp < s->before;
	return true;
}

/* A node that was to become a voter of the catalog when its leader died, and
 * whose place another got, keeps its copy: it is no member, and nobody asks
 * it. */
uint64_t
replicas_tombstones(const struct fleet *f, cl_stamp before)
{
	struct arena *a = arena_new(NULL, "tombstones");
	struct view v;
	struct stones s = {.before = before, .fleet = f, .view = &v};

	view_read(&v, f, a);
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		s.node = &f->nodes[i];
		engine_mem_each(
		    f->nodes[i].disk.disk, KV_ROWS, STR_NONE, take_stone, &s);
	}
	arena_free(a);
	return s.n;
}

/* ---- history (storage/rows/history.h) ---- */

struct old_history {
	cl_stamp before;
	uint64_t n;
};

static bool
take_history(void *arg, struct str key, struct str val)
{
	struct old_history *h = arg;
	struct cur c = cur_of(key);

	(void)cur_be64(&c); /* id and epoch */
	switch (cur_u8(&c)) {
	case 'R':
		c = cur_of(str_of(key.p + key.len - 8, 8));
		break;
	case 'I':
		c = cur_of(val);
		(void)cur_be16(&c);
		break;
	case 'C':
	case 'P':
		break;
	default:
		return true;
	}
	h->n += cur_be64(&c) < h->before;
	return true;
}

uint64_t
replicas_history(const struct fleet *f, cl_stamp before)
{
	struct old_history h = {.before = before};

	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (f->nodes[i].ready)
			engine_mem_each(f->nodes[i].disk.disk, KV_HISTORY,
			    STR_NONE, take_history, &h);
	return h.n;
}
